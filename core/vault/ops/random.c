/* Random bytes for one request. Its entropy starts with the public handle of a new key and ends
 * with the random part of a refusal's number; the seed lies between them. */
#include "vault/ops/ops.h"

#include <string.h>

enum { SEED_BYTES = 32 };
static_assert(PL_HANDLE_BYTES + SEED_BYTES + PL_NUMBER_BYTES <= PL_TURN_ENTROPY,
              "the seed overlaps neither");

static struct pl_span seed_of(const struct pl_env *env)
{
    return pl_span(env->entropy + PL_HANDLE_BYTES, SEED_BYTES);
}

/* The seed lies in ordinary memory, so a key in locked memory is mixed in. */
pl_err pl_random_secret(uint8_t *out, size_t n, const struct pl_env *env, const char *label)
{
    uint8_t block[PL_SHA256_BYTES];
    pl_err e = PL_OK;
    for (size_t at = 0; e == PL_OK && at < n; at += sizeof(block)) {
        const uint8_t counter = (uint8_t)(at / sizeof(block));
        const struct pl_span parts[] = {PL_LIT("pleiad random 1"), seed_of(env),
                                        pl_span(&counter, 1), pl_span_str(label)};
        e = pl_hmac(env->crypto, block, PL_ARR(env->keys->record), parts, 4);
        memcpy(out + at, block, n - at < sizeof(block) ? n - at : sizeof(block));
    }
    pl_wipe(block, sizeof(block));
    return e;
}

pl_err pl_random_public(uint8_t *out, size_t n, const struct pl_env *env, uint64_t counter)
{
    uint8_t number[8], digest[PL_SHA256_BYTES];
    struct pl_wr w = pl_wr_fixed(number, sizeof(number));
    PL_ASSERT(n <= sizeof(digest));
    pl_wr_be64(&w, counter);
    const struct pl_span parts[] = {PL_LIT("pleiad iv 1"), seed_of(env), PL_ARR(number)};
    PL_TRY(pl_sha256(env->crypto, digest, parts, 3));
    memcpy(out, digest, n);
    return PL_OK;
}
