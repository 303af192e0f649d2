/* The encoding is
 *
 *     32 sha256, i64 created, u8 type, u8 k, u8 vacancies, 32 key id, u8 n,
 *     and for each vault {32 vault id, 16 handle, i64 got key, vec first endpoint with a zero byte}
 */
#include "client/records/register/abridged.h"
#include "client/records/sync/bundle.h"
#include "client/records/sync/lineage.h"

#include <stdlib.h>
#include <string.h>

static void write_descriptor(struct pl_wr *w, const struct pl_descriptor *d,
                             const uint8_t sha256[static PL_SHA256_BYTES])
{
    const struct pl_creation first = pl_creation_of(d->m.vaults.v);
    pl_wr_bytes(w, pl_span(sha256, PL_SHA256_BYTES));
    pl_wr_be64(w, (uint64_t)first.likely_s);
    pl_wr_u8(w, (uint8_t)d->type);
    pl_wr_u8(w, (uint8_t)d->m.k);
    pl_wr_u8(w, (uint8_t)d->vacancies);
    pl_wr_bytes(w, PL_ARR(d->m.key_id));
    pl_wr_u8(w, (uint8_t)d->m.vaults.n);
    for (size_t i = 0; i < d->m.vaults.n; i++) {
        const struct pl_api_descriptor_vault *v = &d->m.vaults.v[i];
        const char *endpoint = v->endpoints.n ? (const char *)v->endpoints.v->p : "";
        pl_wr_bytes(w, PL_ARR(v->vault_id));
        pl_wr_bytes(w, PL_ARR(v->handle));
        pl_wr_be64(w, (uint64_t)(i ? pl_creation_of(v) : first).earliest_s);
        pl_wr_vec(w, pl_span(endpoint, strlen(endpoint) + 1));
    }
}

pl_err pl_abridge(struct pl_wr *out, struct pl_crypto *c, const struct pl_value *v)
{
    struct pl_bundle b PL_CLEANUP(pl_bundle_free) = {0};
    struct pl_descriptor d PL_CLEANUP(pl_descriptor_free) = {0};
    PL_TRY(pl_bundle_parse(&b, c, v->payload));
    struct pl_bundled *key = pl_bundle_file(&b, PL_STORE_KEY);
    PL_REQUIRE(key, DESCRIPTOR_FORM);
    PL_TRY(pl_descriptor_read(&d, NULL, pl_wr_span(&key->bytes)));
    PL_REQUIRE(d.type != PL_KEY_RAW_SHARE && !d.prior_versions && strcmp(d.m.name, v->name) == 0,
               DESCRIPTOR_KIND);
    key->bytes.n = 0;
    write_descriptor(&key->bytes, &d, key->sha256);
    PL_TRY(pl_wr_end(&key->bytes));
    return pl_bundle_write(out, &b);
}

pl_err pl_abridged_read(struct pl_descriptor *out, struct pl_abridged *out_rest, const char *name,
                        struct pl_span file)
{
    struct pl_rd r = pl_rd(file);
    pl_rd_copy(&r, out_rest->sha256, sizeof(out_rest->sha256));
    out_rest->created_s = (int64_t)pl_rd_be64(&r);
    out->type = (enum pl_key_type)pl_rd_u8(&r);
    out->m.name = name;
    out->m.k = pl_rd_u8(&r);
    out->vacancies = pl_rd_u8(&r);
    pl_rd_copy(&r, out->m.key_id, sizeof(out->m.key_id));
    const size_t n = out->m.n = out->m.vaults.n = pl_rd_u8(&r);
    PL_REQUIRE(out->m.k > 0 && out->m.k <= n && n <= PL_VAULTS_MAX && out->type < PL_KEY_TYPE_COUNT,
               RECORD_ALTERED);
    struct pl_api_descriptor_vault *vault = calloc(n, sizeof(*vault) + sizeof(struct pl_span));
    PL_REQUIRE(vault, NO_MEMORY);
    struct pl_span *endpoint = (void *)(vault + n);
    out->origin = out->m.vaults.v = out->scratch = vault;
    for (size_t i = 0; i < n; i++) {
        pl_rd_copy(&r, vault[i].vault_id, sizeof(vault[i].vault_id));
        pl_rd_copy(&r, vault[i].handle, sizeof(vault[i].handle));
        out_rest->got_key_s[i] = (int64_t)pl_rd_be64(&r);
        const struct pl_span text = pl_rd_vec(&r, pl_rd_left(&r));
        PL_REQUIRE(text.n && text.p[text.n - 1] == '\0', RECORD_ALTERED);
        endpoint[i] = pl_span(text.p, text.n - 1);
        vault[i].endpoints = (struct pl_spans){.v = &endpoint[i], .n = text.n > 1};
    }
    return PL_OK;
}
