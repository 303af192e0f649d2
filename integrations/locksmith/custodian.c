#include "integrations/locksmith/custodian.h"
#include "integrations/locksmith/holders.h"

/* Anybody can append a subkey to a certificate, so it counts only with a valid binding. */
static bool may_sign(const struct pl_pgp_cert *cert, size_t i)
{
    return cert->key[i].signs && cert->key[i].valid_until_s > 0;
}

pl_err pl_ls_custodian_verify(struct pl_bytes keyring, const char *fingerprint,
                              struct pl_bytes text, struct pl_bytes signature)
{
    struct pl_ls_holders holders PL_CLEANUP(pl_ls_holders_free) = {0};
    const bool readable = pl_ls_holders_add(&holders, pl_span(keyring.p, keyring.n)) == PL_OK;
    const struct pl_ls_holder *h = readable ? pl_ls_holders_find(&holders, fingerprint) : NULL;
    bool verified = false;
    for (size_t i = 0; h && !verified && i < h->cert.keys; i++)
        verified = may_sign(&h->cert, i) &&
                   pl_pgp_verify_detached(&h->cert, i, pl_span(text.p, text.n),
                                          pl_span(signature.p, signature.n)) == PL_OK;
    pl_failure_clear();
    PL_REQUIRE(h, CUSTODIAN_UNKNOWN);
    PL_REQUIRE(verified, CUSTODIAN_SIGNATURE);
    return PL_OK;
}
