#include "crypto/internal.h"
#include "crypto/verified.h"

#include <stdatomic.h>
#include <stdlib.h>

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

static bool slot_holds(const _Atomic uint64_t slot[static 4], const uint64_t digest[static 4])
{
    for (size_t i = 0; i < 4; i++)
        if (atomic_load_explicit(&slot[i], memory_order_relaxed) != digest[i])
            return false;
    return true;
}

pl_err pl_verify_once(struct pl_crypto *c, const struct pl_signed *s,
                      pl_err (*verify)(struct pl_crypto *c, const struct pl_signed *s))
{
    if (!c->verified)
        return verify(c, s);
    const uint64_t head[] = {s->alg, s->key.n, s->sig.n};
    const struct pl_span parts[] = {pl_span(head, sizeof(head)), s->key, s->sig, s->message};
    uint64_t digest[4];
    PL_TRY(pl_sha256(c, (uint8_t *)digest, parts, sizeof(parts) / sizeof(*parts)));
    _Atomic uint64_t(*set)[4] = c->verified->slot[digest[0] % PL_VERIFIED_SETS];
    size_t way = 0;
    for (; way < PL_VERIFIED_WAYS && atomic_load_explicit(set[way], memory_order_relaxed); way++)
        if (slot_holds(set[way], digest))
            return PL_OK;
    PL_TRY(verify(c, s));
    if (way == PL_VERIFIED_WAYS)
        way = digest[1] % PL_VERIFIED_WAYS;
    for (size_t i = 0; i < 4; i++)
        atomic_store_explicit(&set[way][i], digest[i], memory_order_relaxed);
    return PL_OK;
}
