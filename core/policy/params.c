#include "policy/params.h"

#include <string.h>

static struct pl_wr summary_of(struct pl_params *p)
{
    memset(p->summary, 0, sizeof(p->summary));
    return pl_wr_fixed(p->summary, sizeof(p->summary) - 1);
}

static void say_digest(struct pl_wr *w, const char *before, const uint8_t digest[static 32])
{
    char hex[65];
    pl_hex(hex, pl_span(digest, 32));
    pl_wr_str(w, before);
    pl_wr_str(w, hex);
}

/* A path or a type name. Other characters could imitate the surrounding sentence. */
static void say_word(struct pl_wr *w, const char *before, const char *word)
{
    pl_wr_str(w, before);
    for (; *word; word++) {
        const char ch = *word;
        const bool plain = (ch >= '0' && ch <= '9') || (ch >= 'a' && ch <= 'z') || ch == 'H' ||
                           ch == '/' || ch == '\'' || ch == '_';
        pl_wr_u8(w, plain ? (uint8_t)ch : '?');
    }
}

pl_err pl_use_input_sha256(struct pl_crypto *c, uint8_t out[static 32],
                           const struct pl_api_use *item)
{
    if (!item->has_digest)
        return pl_sha256_one(c, out, item->data);
    PL_REQUIRE(item->digest.n == 32, JSON_LENGTH);
    memcpy(out, item->digest.p, 32);
    return PL_OK;
}

/* chain = SHA-256(chain || head || members). The head has each member's presence and length. */
static pl_err chain_item(struct pl_crypto *c, uint8_t chain[static 32], const struct pl_api_use *u)
{
    enum { MEMBERS = 7 };
    uint8_t before[32], head[5 * MEMBERS + 10];
    const bool present[MEMBERS] = {u->has_context, u->has_data, u->has_digest,   u->has_iv,
                                   u->has_keep,    u->has_path, u->has_signature};
    struct pl_span parts[2 + MEMBERS] = {
        PL_ARR(before), PL_ARR(head),         u->context,           u->data,     u->digest,
        u->iv,          pl_span_str(u->keep), pl_span_str(u->path), u->signature};
    struct pl_wr w = pl_wr_fixed(head, sizeof(head));
    memcpy(before, chain, sizeof(before));
    for (size_t i = 0; i < MEMBERS; i++) {
        parts[2 + i].n = present[i] ? parts[2 + i].n : 0;
        pl_wr_u8(&w, present[i]);
        pl_wr_be32(&w, (uint32_t)parts[2 + i].n);
    }
    pl_wr_u8(&w, u->has_raw && u->raw);
    pl_wr_u8(&w, u->has_scheme ? (uint8_t)u->scheme : 0);
    pl_wr_be64(&w, u->has_version ? u->version : 0);
    return pl_sha256(c, chain, parts, 2 + MEMBERS);
}

static pl_err say_item(struct pl_crypto *c, struct pl_wr *w, const struct pl_api_use *u)
{
    uint8_t input[32];
    PL_TRY(pl_use_input_sha256(c, input, u));
    if (u->has_data || u->has_digest)
        say_digest(w, u->has_digest ? "the digest " : "data with SHA-256 ", input);
    else
        pl_wr_str(w, "no data");
    if (u->has_path)
        say_word(w, ", path ", u->path);
    if (u->has_scheme)
        say_word(w, ", scheme ", pl_api_scheme_word(u->scheme));
    if (u->has_version) {
        pl_wr_str(w, ", version ");
        pl_wr_decimal(w, u->version);
    }
    if (u->has_keep)
        say_word(w, ", kept as a new key of type ", u->keep);
    return PL_OK;
}

pl_err pl_params_of_use(struct pl_crypto *c, struct pl_params *out, const struct pl_api_use *items,
                        size_t n)
{
    struct pl_wr w = summary_of(out);
    PL_TRY(pl_sha256_one(c, out->document_sha256, PL_LIT("pleiad use 1")));
    for (size_t i = 0; i < n; i++)
        PL_TRY(chain_item(c, out->document_sha256, &items[i]));
    if (n == 1) {
        PL_TRY(say_item(c, &w, items));
    } else {
        pl_wr_str(&w, "a batch of ");
        pl_wr_decimal(&w, n);
        pl_wr_str(&w, " items");
    }
    say_digest(&w, ", parameter digest ", out->document_sha256);
    return pl_wr_end(&w);
}

pl_err pl_params_of_version(struct pl_crypto *c, struct pl_params *out, enum pl_op op,
                            uint64_t version)
{
    struct pl_wr w = summary_of(out);
    if (version == 0)
        return PL_OK;
    pl_wr_str(&w, op == PL_OP_ROTATE ? "retire the versions below " : "version ");
    pl_wr_decimal(&w, version);
    return pl_sha256_one(c, out->document_sha256, pl_wr_span(&w));
}

pl_err pl_params_of_create(struct pl_crypto *c, struct pl_params *out,
                           const struct pl_api_create *m)
{
    uint8_t source[32];
    struct pl_wr w = summary_of(out);
    if (m->has_parcel) {
        PL_TRY(pl_sha256_one(c, source, m->parcel));
        say_digest(&w, "received from another vault in parcel ", source);
        return pl_sha256_one(c, out->document_sha256, pl_wr_span(&w));
    }
    PL_TRY(pl_sha256_one(c, source, m->has_import ? m->import : m->ticket));
    if (m->has_import || m->has_ticket)
        say_digest(&w, m->has_import ? "imported from sealed key " : "made from ticket ", source);
    else
        pl_wr_str(&w, "generated in the vault");
    pl_wr_str(&w, m->exportable ? ", exportable" : ", not exportable");
    pl_wr_str(&w, m->fault_check ? ", with fault check" : "");
    return pl_sha256_one(c, out->document_sha256, pl_wr_span(&w));
}

void pl_import_bind(struct pl_import_binding *out, const uint8_t vault_id[static 32],
                    const struct pl_api_sealed_key *sealed, const struct pl_api_create *m,
                    const uint8_t policy_sha256[static 32])
{
    struct pl_wr info = pl_wr_fixed(out->info, sizeof(out->info));
    pl_wr_str(&info, "pleiad import 1");
    pl_wr_bytes(&info, pl_span(vault_id, 32));
    pl_wr_be64(&info, (uint64_t)sealed->not_after);
    struct pl_wr aad = pl_wr_fixed(out->aad, sizeof(out->aad));
    pl_wr_bytes(&aad, PL_ARR(sealed->import_id));
    pl_wr_bytes(&aad, pl_span(policy_sha256, 32));
    pl_wr_bytes(&aad, PL_ARR(m->commitment));
    pl_wr_u8(&aad, m->exportable);
    pl_wr_u8(&aad, m->fault_check);
    pl_wr_str(&aad, m->type);
    out->aad_n = aad.n;
}
