#include "crypto/internal.h"
#include "crypto/verified.h"

#include <stdlib.h>
#include <string.h>

void pl_crypto_remember_in(struct pl_crypto *c, struct pl_verified *set) { c->verified = set; }

pl_err pl_crypto_remembering(struct pl_crypto *c, struct pl_crypto **out)
{
    *out = c;
    if (c->verified)
        return PL_OK;
    if (!c->remembering)
        PL_TRY(pl_crypto_new(&c->remembering));
    if (!c->own_verified)
        c->own_verified = calloc(1, sizeof(*c->own_verified));
    PL_REQUIRE(c->own_verified, NO_MEMORY);
    pl_crypto_remember_in(c->remembering, c->own_verified);
    *out = c->remembering;
    return PL_OK;
}

static bool recall(struct pl_verified_row *row, const uint8_t digest[static PL_SHA256_BYTES])
{
    bool is_found = false;
    if (__atomic_exchange_n(&row->is_in_use, true, __ATOMIC_ACQUIRE))
        return false;
    for (size_t i = 0; i < row->added && i < PL_VERIFIED_WAYS; i++)
        is_found |= memcmp(row->digest[i], digest, PL_SHA256_BYTES) == 0;
    __atomic_store_n(&row->is_in_use, false, __ATOMIC_RELEASE);
    return is_found;
}

static void remember(struct pl_verified_row *row, const uint8_t digest[static PL_SHA256_BYTES])
{
    if (__atomic_exchange_n(&row->is_in_use, true, __ATOMIC_ACQUIRE))
        return;
    memcpy(row->digest[row->added++ % PL_VERIFIED_WAYS], digest, PL_SHA256_BYTES);
    __atomic_store_n(&row->is_in_use, false, __ATOMIC_RELEASE);
}

pl_err pl_verify_once(struct pl_crypto *c, const struct pl_signed *s,
                      pl_err (*verify)(struct pl_crypto *c, const struct pl_signed *s))
{
    if (!c->verified)
        return verify(c, s);
    const uint64_t head[] = {s->alg, s->key.n, s->sig.n};
    const struct pl_span parts[] = {pl_span(head, sizeof(head)), s->key, s->sig, s->message};
    uint8_t digest[PL_SHA256_BYTES];
    PL_TRY(pl_sha256(c, digest, parts, sizeof(parts) / sizeof(*parts)));
    struct pl_verified_row *row =
        &c->verified->row[(digest[0] << 8 | digest[1]) % PL_VERIFIED_ROWS];
    if (recall(row, digest))
        return PL_OK;
    PL_TRY(verify(c, s));
    remember(row, digest);
    return PL_OK;
}
