#include "integrations/locksmith/custodian.h"
#include "integrations/locksmith/pgp.h"

#include <string.h>

/* Anybody can append a subkey to a certificate, so it counts only with a valid binding. */
static bool may_sign(const struct pl_pgp_cert *cert, size_t i)
{
    return cert->key[i].signs && cert->key[i].valid_until_s > 0;
}

/* Reads no other certificate of the keyring. */
static pl_err load(struct pl_pgp_cert *cert, struct pl_span keyring, const char *fingerprint)
{
    struct pl_wr binary PL_CLEANUP(pl_wr_free) = {0};
    struct pl_span bytes;
    PL_TRY(pl_pgp_dearmor(&binary, keyring));
    PL_TRY(pl_pgp_find_cert(&bytes, pl_wr_span(&binary), fingerprint));
    PL_TRY(pl_pgp_cert_load(cert, bytes));
    PL_REQUIRE(strcmp(cert->key[0].fingerprint, fingerprint) == 0, CUSTODIAN_UNKNOWN);
    return PL_OK;
}

pl_err pl_ls_custodian_verify(struct pl_bytes keyring, const char *fingerprint,
                              struct pl_bytes text, struct pl_bytes signature)
{
    struct pl_pgp_cert cert PL_CLEANUP(pl_pgp_cert_free) = {0};
    const bool found = load(&cert, pl_span(keyring.p, keyring.n), fingerprint) == PL_OK;
    bool verified = false;
    for (size_t i = 0; found && !verified && i < cert.keys; i++)
        verified = may_sign(&cert, i) &&
                   pl_pgp_verify_detached(&cert, i, pl_span(text.p, text.n),
                                          pl_span(signature.p, signature.n)) == PL_OK;
    pl_failure_clear();
    PL_REQUIRE(found, CUSTODIAN_UNKNOWN);
    PL_REQUIRE(verified, CUSTODIAN_SIGNATURE);
    return PL_OK;
}
