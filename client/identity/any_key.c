/* Signing with a key in memory or through a reference to one that is held elsewhere. */
#include "attest/carrier.h"
#include "client/identity/signing_key.h"

#include <string.h>

struct pl_tls_signer *pl_signer_of(const struct pl_priv *key)
{
    struct pl_key_reference r = {NULL};
    if (pl_is_reference(key))
        memcpy(&r, key->raw, sizeof(r));
    return r.signer;
}

pl_err pl_any_public(struct pl_crypto *c, struct pl_pub *out, const struct pl_priv *key)
{
    const struct pl_tls_signer *signer = pl_signer_of(key);
    if (!signer)
        return pl_priv_public(c, out, key);
    *out = signer->pub;
    return PL_OK;
}

pl_err pl_any_sign(struct pl_crypto *c, uint8_t out[static 64], const struct pl_priv *key,
                   struct pl_span message)
{
    const struct pl_tls_signer *signer = pl_signer_of(key);
    return signer ? signer->sign(signer->arg, out, message) : pl_priv_sign(c, out, key, message);
}

pl_err pl_any_signed_make(struct pl_crypto *c, struct pl_wr *out, const struct pl_priv *key,
                          const char *typ, struct pl_span statement)
{
    struct pl_wr input PL_CLEANUP(pl_wr_free) = pl_wr_heap((size_t)2 * PL_CARRIER_MAX);
    uint8_t signature[PL_P256_SIG_BYTES];
    struct pl_pub pub;
    PL_TRY(pl_any_public(c, &pub, key));
    pl_carrier_input(&input, pub.type, typ, statement);
    PL_TRY(pl_wr_end(&input));
    PL_TRY(pl_any_sign(c, signature, key, pl_wr_span(&input)));
    pl_carrier_put(out, &pub, typ, statement, signature);
    return pl_wr_end(out);
}
