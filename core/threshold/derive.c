#include "threshold/derive.h"
#include "threshold/internal.h"

#include <string.h>

static struct pl_span encode(uint8_t out[static sizeof(uint32_t)], uint32_t version)
{
    struct pl_wr w = pl_wr_fixed(out, sizeof(version));
    pl_wr_be32(&w, version);
    return pl_wr_span(&w);
}

static struct pl_scalar tweak(const struct pl_point *epoch, struct pl_derivation d)
{
    uint8_t number[sizeof(d.version)];
    const struct pl_span version = encode(number, d.version);
    struct pl_scalar t;
    pl_scalar_hash(&t, PL_PARTS(PL_LIT("pleiad share version 1"),
                                pl_span(d.origin, PL_SHA256_BYTES), PL_ARR(epoch->bytes), version));
    return t;
}

void pl_derive_public_key(struct pl_point *out, const struct pl_point *epoch,
                          struct pl_derivation d)
{
    const struct pl_scalar t = tweak(epoch, d);
    struct pl_point offset;
    pl_point_base(&offset, &t);
    pl_point_add(out, epoch, &offset);
}

void pl_derive_share(struct pl_scalar *share, const struct pl_point *epoch, struct pl_derivation d)
{
    PL_CLEAR_STACK_ON_RETURN;
    const struct pl_scalar t = tweak(epoch, d);
    pl_scalar_add(share, share, &t);
}

pl_err pl_derive_seed(struct pl_crypto *c, uint8_t seed[static PL_SHA256_BYTES],
                      struct pl_derivation d)
{
    PL_CLEAR_STACK_ON_RETURN;
    uint8_t number[sizeof(d.version)], derived[PL_SHA256_BYTES] = {0};
    const struct pl_span version = encode(number, d.version);
    const pl_err e = pl_hmac(
        c, derived, pl_span(seed, PL_SHA256_BYTES),
        PL_PARTS(PL_LIT("pleiad subkey version 1"), pl_span(d.origin, PL_SHA256_BYTES), version));
    memcpy(seed, derived, sizeof(derived));
    pl_wipe(derived, sizeof(derived));
    return e;
}
