#include "vault/versions.h"

enum { LONG_LENGTH = 255 };

static const uint8_t zero_iv[PL_GCM_IV_BYTES], no_seed[VERSION_SEED_BYTES];

bool pl_version_next(struct pl_rd *in, struct key_version *out)
{
    const uint8_t *from = in->p;
    if (pl_rd_left(in) == 0)
        return false;
    out->number = pl_rd_be32(in);
    out->created_s = (int64_t)pl_rd_be64(in);
    out->salt = pl_rd_bytes(in, VERSION_SALT_BYTES).p;
    out->seed = pl_rd_bytes(in, VERSION_SEED_BYTES).p;
    const size_t pub_n = pl_rd_u8(in);
    out->pub = pl_rd_bytes(in, pub_n == LONG_LENGTH ? pl_rd_be16(in) : pub_n);
    out->header = pl_span(from, (size_t)(in->p - from));
    out->sealed = pl_rd_vec(in, SEALED_MAX);
    return !in->bad && out->sealed.n >= PL_GCM_TAG_BYTES;
}

pl_err pl_version_find(struct key_version *out, struct pl_span all, uint32_t number)
{
    for (struct pl_rd in = pl_rd(all); pl_version_next(&in, out);)
        if (out->number == number)
            return PL_OK;
    return PL_FAIL(KEY_VERSION);
}

size_t pl_version_secret_bytes(const struct key_version *v)
{
    return v->sealed.n - PL_GCM_TAG_BYTES;
}

static pl_err version_key(uint8_t out[static 32], const struct version_seal *at,
                          const struct key_version *v)
{
    uint8_t number[4];
    struct pl_wr w = pl_wr_fixed(number, sizeof(number));
    pl_wr_be32(&w, v->number);
    const struct pl_span parts[] = {PL_LIT("pleiad version 1"),
                                    pl_span(at->handle, PL_HANDLE_BYTES), PL_ARR(number),
                                    pl_span(v->salt, VERSION_SALT_BYTES)};
    return pl_hmac(at->crypto, out, PL_ARR(at->keys->record), parts, 4);
}

pl_err pl_version_seal(struct pl_wr *out, const struct version_seal *at,
                       const struct key_version *v, struct pl_span secret)
{
    uint8_t key[32];
    const size_t from = out->n;
    pl_wr_be32(out, v->number);
    pl_wr_be64(out, (uint64_t)v->created_s);
    pl_wr_bytes(out, pl_span(v->salt, VERSION_SALT_BYTES));
    pl_wr_bytes(out, pl_span(v->seed ? v->seed : no_seed, VERSION_SEED_BYTES));
    PL_ASSERT(v->pub.n <= UINT16_MAX);
    pl_wr_u8(out, v->pub.n < LONG_LENGTH ? (uint8_t)v->pub.n : LONG_LENGTH);
    if (v->pub.n >= LONG_LENGTH)
        pl_wr_be16(out, (uint16_t)v->pub.n);
    pl_wr_bytes(out, v->pub);
    const size_t header_n = out->n - from;
    pl_wr_be32(out, (uint32_t)(secret.n + PL_GCM_TAG_BYTES));
    uint8_t *sealed = pl_wr_take(out, secret.n + PL_GCM_TAG_BYTES);
    PL_REQUIRE(sealed, NO_MEMORY);
    pl_err e = version_key(key, at, v);
    if (e == PL_OK)
        e = pl_gcm_seal(at->crypto, sealed, key, zero_iv, pl_span(out->p + from, header_n), secret);
    pl_wipe(key, sizeof(key));
    return e;
}

pl_err pl_version_open(uint8_t *out, const struct version_seal *at, const struct key_version *v)
{
    uint8_t key[32];
    pl_err e = version_key(key, at, v);
    if (e == PL_OK)
        e = pl_gcm_open(at->crypto, out, key, zero_iv, v->header, v->sealed);
    pl_wipe(key, sizeof(key));
    return e;
}

pl_err pl_versions_reseal(struct pl_wr *out, const struct version_seal *to,
                          const struct version_seal *from, struct pl_span all,
                          struct pl_arena *secrets)
{
    struct key_version v;
    pl_err e = PL_OK;
    for (struct pl_rd in = pl_rd(all); e == PL_OK && pl_version_next(&in, &v);) {
        const size_t n = pl_version_secret_bytes(&v), mark = pl_arena_mark(secrets);
        uint8_t *secret = pl_arena_take(secrets, n + 1);
        e = secret ? pl_version_open(secret, from, &v) : PL_FAIL(NO_MEMORY);
        if (e == PL_OK)
            e = pl_version_seal(out, to, &v, pl_span(secret, n));
        pl_arena_release(secrets, mark);
    }
    return e;
}
