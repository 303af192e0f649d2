/* Pleiad's tokens in a LUKS2 header.
 *
 * A token of type "pleiad" holds the descriptor as base64url, in "descriptor". The default header
 * of cryptsetup has only 12 KiB for all its JSON, so there the descriptor is compressed (RFC 1950)
 * and stored in "descriptor_zlib". */
#include "integrations/luks/internal.h"

#include <stdio.h>
#include <string.h>

#define KEY_TYPE    "pleiad"
#define MARKER_TYPE "pleiad-unfinished"

/* Bytes of a token, with room for long names and addresses. */
enum { TOKEN_BASE = 700, PLAIN_PER_VAULT = 2700, COMPRESSED_PER_VAULT = 850 };

static pl_err need_zlib(const struct pl_zlib **out)
{
    *out = pl_zlib();
    return *out ? PL_OK : pl_volume_explain(PL_FAIL(LIBRARY_MISSING), "libz.so.1");
}

/* ---- Reading ---- */

static void read_bytes(struct pl_wr *out, struct pl_json *j)
{
    size_t n = 0;
    out->n = 0;
    uint8_t *room = pl_wr_take(out, PL_VOLUME_DESCRIPTOR_MAX);
    if (room)
        pl_json_b64u(j, room, PL_VOLUME_DESCRIPTOR_MAX, &n);
    else
        pl_json_refuse(j, PL_FAIL(NO_MEMORY));
    out->n = n;
}

static pl_err decompress(struct pl_wr *out, struct pl_span in)
{
    const struct pl_zlib *z = NULL;
    uLongf n = PL_VOLUME_DESCRIPTOR_MAX;
    PL_TRY(need_zlib(&z));
    out->n = 0;
    uint8_t *room = pl_wr_take(out, n);
    PL_REQUIRE(room, NO_MEMORY);
    PL_REQUIRE(z->uncompress(room, &n, in.p, in.n) == Z_OK, DESCRIPTOR_FORM);
    out->n = n;
    return PL_OK;
}

static pl_err parse(struct pl_volume_token *t, const char *json)
{
    struct pl_wr compressed PL_CLEANUP(pl_wr_free) = pl_wr_heap(PL_VOLUME_DESCRIPTOR_MAX);
    struct pl_json j;
    struct pl_span key;
    pl_json_init(&j, pl_span_str(json));
    for (pl_json_object(&j); pl_json_key(&j, &key);) {
        if (pl_span_is(key, "descriptor"))
            read_bytes(&t->descriptor, &j);
        else if (pl_span_is(key, "descriptor_zlib"))
            read_bytes(&compressed, &j);
        else if (pl_span_is(key, "uuid"))
            pl_json_str(&j, t->uuid, sizeof(t->uuid), 0, NULL);
        else if (pl_span_is(key, "name"))
            pl_json_str(&j, t->name, sizeof(t->name), 0, NULL);
        else if (pl_span_is(key, "nonce"))
            t->has_nonce = pl_json_b64u_exact(&j, t->nonce, sizeof(t->nonce));
        else if (pl_span_is(key, "file_sha256"))
            pl_json_b64u_exact(&j, t->file_sha256, sizeof(t->file_sha256));
        else
            pl_json_skip(&j);
    }
    if (t->uuid[strspn(t->uuid, "0123456789abcdef-")]) /* it is quoted in a suggested command */
        t->uuid[0] = '\0';
    PL_TRY(pl_json_end(&j));
    if (compressed.n)
        PL_TRY(decompress(&t->descriptor, pl_wr_span(&compressed)));
    PL_REQUIRE(t->descriptor.n > 0 || t->kind == PL_VOLUME_TOKEN_MARKER, LUKS_TOKEN);
    return PL_OK;
}

/* crypt_token_status would load the plugin of every type that it meets. */
static enum pl_volume_token_kind kind_of(const struct pl_volume *v, unsigned id,
                                         const char **out_json)
{
    if (v->lib->crypt_token_json_get(v->cd, (int)id, out_json) < 0)
        return PL_VOLUME_TOKEN_NONE;
    const struct pl_span type = pl_volume_member(*out_json, "type");
    if (pl_span_is(type, "\"" KEY_TYPE "\""))
        return PL_VOLUME_TOKEN_KEY;
    return pl_span_is(type, "\"" MARKER_TYPE "\"") ? PL_VOLUME_TOKEN_MARKER
                                                   : PL_VOLUME_TOKEN_FOREIGN;
}

void pl_volume_token_read(struct pl_volume_token *out, const struct pl_volume *v, unsigned id)
{
    const char *json = NULL;
    *out = (struct pl_volume_token){.kind = kind_of(v, id, &json),
                                    .error = PL_OK,
                                    .descriptor = pl_wr_heap(PL_VOLUME_DESCRIPTOR_MAX)};
    if (out->kind == PL_VOLUME_TOKEN_KEY || out->kind == PL_VOLUME_TOKEN_MARKER)
        out->error = parse(out, json);
    if (out->error != PL_OK || out->kind != PL_VOLUME_TOKEN_KEY)
        out->descriptor.n = 0;
    for (unsigned i = 0; out->kind != PL_VOLUME_TOKEN_NONE && i < PL_LUKS_KEYSLOTS; i++)
        if (v->lib->crypt_token_is_assigned(v->cd, (int)id, (int)i) == 0)
            out->keyslots |= pl_bit(i);
}

void pl_volume_token_free(struct pl_volume_token *t) { pl_wr_free(&t->descriptor); }

/* ---- Writing ---- */

static bool is_small(const struct pl_volume *v)
{
    uint64_t metadata = 0;
    return v->lib->crypt_get_metadata_size(v->cd, &metadata, NULL) == 0 &&
           metadata < PL_VOLUME_METADATA;
}

size_t pl_volume_token_size(const struct pl_volume *v, unsigned vaults)
{
    return TOKEN_BASE + (size_t)vaults * (is_small(v) ? COMPRESSED_PER_VAULT : PLAIN_PER_VAULT);
}

static pl_err put_compressed(struct pl_jw *j, struct pl_span descriptor)
{
    const struct pl_zlib *z = NULL;
    uLongf n = PL_VOLUME_DESCRIPTOR_MAX;
    struct pl_wr w PL_CLEANUP(pl_wr_free) = pl_wr_heap(n);
    uint8_t *room = pl_wr_take(&w, n);
    PL_REQUIRE(room, NO_MEMORY);
    PL_TRY(need_zlib(&z));
    PL_REQUIRE(z->compress2(room, &n, descriptor.p, descriptor.n, Z_BEST_COMPRESSION) == Z_OK,
               LUKS_SPACE);
    pl_jw_put_b64u(j, "descriptor_zlib", pl_span(room, n));
    return PL_OK;
}

static pl_err put_key(struct pl_jw *j, const struct pl_volume *v, const struct pl_volume_token *t)
{
    if (t->uuid[0])
        pl_jw_put_text(j, "uuid", t->uuid);
    if (is_small(v))
        return put_compressed(j, pl_wr_span(&t->descriptor));
    pl_jw_put_b64u(j, "descriptor", pl_wr_span(&t->descriptor));
    return PL_OK;
}

static pl_err put_marker(struct pl_jw *j, const struct pl_volume_token *t, size_t reserve)
{
    struct pl_wr padding PL_CLEANUP(pl_wr_free) = pl_wr_heap(PL_VOLUME_METADATA);
    pl_jw_put_text(j, "name", t->name);
    if (!t->has_nonce)
        return PL_OK;
    pl_jw_put_b64u(j, "nonce", PL_ARR(t->nonce));
    pl_jw_put_b64u(j, "file_sha256", PL_ARR(t->file_sha256));
    while (reserve--)
        pl_wr_u8(&padding, '.');
    pl_jw_put_str(j, "reserved", pl_wr_span(&padding));
    return pl_wr_end(&padding);
}

static bool has_free_id(const struct pl_volume *v)
{
    const char *json = NULL;
    for (unsigned i = 0; i < PL_LUKS_TOKENS; i++)
        if (kind_of(v, i, &json) == PL_VOLUME_TOKEN_NONE)
            return true;
    return false;
}

pl_err pl_volume_token_write(struct pl_volume *v, int *id, const struct pl_volume_token *t,
                             size_t reserve)
{
    struct pl_wr w PL_CLEANUP(pl_wr_free) = pl_wr_heap(PL_VOLUME_METADATA);
    struct pl_jw j = pl_jw(&w);
    const bool key = t->kind == PL_VOLUME_TOKEN_KEY;
    PL_REQUIRE(*id != CRYPT_ANY_TOKEN || has_free_id(v), LUKS_SPACE);
    pl_jw_open(&j, '{');
    pl_jw_put_text(&j, "type", key ? KEY_TYPE : MARKER_TYPE);
    pl_jw_put_open(&j, "keyslots", '[');
    for (unsigned i = 0; i < PL_LUKS_KEYSLOTS; i++) {
        char number[4];
        (void)snprintf(number, sizeof(number), "%u", i);
        if (t->keyslots & pl_bit(i))
            pl_jw_text(&j, number);
    }
    pl_jw_close(&j, ']');
    PL_TRY(key ? put_key(&j, v, t) : put_marker(&j, t, reserve));
    pl_jw_close(&j, '}');
    pl_wr_u8(&w, 0);
    PL_TRY(pl_wr_end(&w));
    const int result = v->lib->crypt_token_json_set(v->cd, *id, (const char *)w.p);
    PL_TRY(pl_volume_written(result));
    *id = result;
    return PL_OK;
}

pl_err pl_volume_token_write_key(struct pl_volume *v, int id, uint32_t keyslots,
                                 struct pl_span descriptor)
{
    struct pl_volume_token t PL_CLEANUP(pl_volume_token_free) = {
        .kind = PL_VOLUME_TOKEN_KEY,
        .keyslots = keyslots,
        .descriptor = pl_wr_heap(PL_VOLUME_DESCRIPTOR_MAX)};
    PL_REQUIRE(descriptor.n <= PL_VOLUME_DESCRIPTOR_MAX, LUKS_SPACE);
    pl_wr_bytes(&t.descriptor, descriptor);
    PL_TRY(pl_wr_end(&t.descriptor));
    (void)snprintf(t.uuid, sizeof(t.uuid), "%s", v->lib->crypt_get_uuid(v->cd));
    return pl_volume_token_write(v, &id, &t, 0);
}

/* ---- The one token of a format ---- */

static int first_key(const struct pl_volume *v)
{
    const char *json = NULL;
    for (unsigned i = 0; i < PL_LUKS_TOKENS; i++)
        if (kind_of(v, i, &json) == PL_VOLUME_TOKEN_KEY)
            return (int)i;
    return CRYPT_ANY_TOKEN;
}

pl_err pl_volume_set_descriptor(struct pl_volume *v, struct pl_span descriptor)
{
    return pl_volume_token_write_key(v, first_key(v), pl_bit(0), descriptor);
}

pl_err pl_volume_descriptor(struct pl_volume *v, struct pl_wr *out)
{
    struct pl_volume_token t PL_CLEANUP(pl_volume_token_free) = {0};
    const int id = first_key(v);
    PL_REQUIRE(id >= 0, LUKS_TOKEN);
    pl_volume_token_read(&t, v, (unsigned)id);
    PL_TRY(t.error);
    pl_wr_bytes(out, pl_wr_span(&t.descriptor));
    return pl_wr_end(out);
}
