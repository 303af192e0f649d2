/* AMD's CRLs that a set keeps after they have left the folder. They follow its endorsements under
 * the name "revoked.der", by which they only revoke, and neither date the collateral nor expire. */
#include "attest/x509.h"
#include "platform/trust/internal.h"

#include <stdlib.h>
#include <string.h>

bool pl_trust_crl_at(struct pl_crl *out, const struct pl_trust_set *t, struct pl_crypto *c,
                     size_t i)
{
    const struct pl_endorsement one = t->endorsement[i];
    struct pl_period valid;
    return strcmp(one.name, "crl.der") == 0 && pl_crl_parse(out, one.bytes) == PL_OK &&
           pl_root_crl_period(c, &valid, &t->roots, PL_TEE_SNP, one.bytes) == PL_OK;
}

bool pl_trust_newest_crl(struct pl_crl *out, const struct pl_trust_set *t, struct pl_crypto *c,
                         struct pl_span issuer)
{
    bool found = false;
    for (size_t i = 0; i < t->endorsements; i++) {
        struct pl_crl crl;
        if (!pl_trust_crl_at(&crl, t, c, i) || !pl_span_eq(crl.issuer, issuer))
            continue;
        if (!found || crl.valid.from_s > out->valid.from_s)
            *out = crl;
        found = true;
    }
    return found;
}

static bool is_kept(const struct pl_trust_set *t, const struct pl_crl *crl)
{
    struct pl_crl kept;
    for (size_t i = 0; i < t->revocations; i++)
        if (pl_crl_parse(&kept, t->endorsement[t->endorsements + i].bytes) == PL_OK &&
            pl_span_eq(kept.issuer, crl->issuer) && pl_span_eq(kept.revoked, crl->revoked))
            return true;
    return false;
}

pl_err pl_trust_keep_revocation(struct pl_trust_set *t, struct pl_crypto *c, struct pl_span der)
{
    const size_t n = t->endorsements + t->revocations;
    struct pl_period valid;
    struct pl_crl crl;
    if (pl_crl_parse(&crl, der) != PL_OK || crl.revoked.n == 0 || is_kept(t, &crl) ||
        pl_root_crl_period(c, &valid, &t->roots, PL_TEE_SNP, der) != PL_OK)
        return PL_OK;
    struct pl_endorsement *more = reallocarray(t->endorsement, n + 1, sizeof(*more));
    PL_REQUIRE(more, NO_MEMORY);
    t->endorsement = more;
    if (!t->revocations)
        t->revocation_bytes = pl_wr_heap((size_t)16 * PL_CRL_MAX);
    pl_wr_vec(&t->revocation_bytes, der);
    PL_TRY(pl_wr_end(&t->revocation_bytes));
    t->revocations++;
    struct pl_rd all = pl_rd(pl_wr_span(&t->revocation_bytes)); /* they may have moved */
    for (size_t i = t->endorsements; i <= n; i++)
        more[i] = (struct pl_endorsement){"revoked.der", pl_rd_vec(&all, PL_CRL_MAX)};
    return PL_OK;
}

/* Those that were kept before come first, so that a reissued list does not change the set's items.
 */
pl_err pl_trust_keep_revocations(struct pl_trust_set *t, struct pl_crypto *c,
                                 const struct pl_trust_set *from)
{
    for (size_t i = from->endorsements + from->revocations; i-- > 0;)
        if (i >= from->endorsements || strcmp(from->endorsement[i].name, "crl.der") == 0)
            PL_TRY(pl_trust_keep_revocation(t, c, from->endorsement[i].bytes));
    return PL_OK;
}
