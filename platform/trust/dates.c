/* The dates by which collateral is monitored. */
#include "platform/trust/internal.h"

int64_t pl_trust_warning(enum pl_tee tee, int64_t to_s)
{
    return to_s - (tee == PL_TEE_SNP ? PL_AMD_CRL_WARNING_S : PL_EXPIRY_WARNING_S);
}

static void add_part(struct pl_collateral_dates *dates, enum pl_tee tee, int64_t to_s)
{
    const int64_t warning_s = pl_trust_warning(tee, to_s);
    if (!dates->expiry_s || to_s < dates->expiry_s)
        dates->expiry_s = to_s;
    if (!dates->warning_s || warning_s < dates->warning_s)
        dates->warning_s = warning_s;
}

/* AMD's certificates last for years, so its CRLs are what expires. Verifiers use the newest. */
static void add_amd(struct pl_collateral_dates *dates, const struct pl_trust_set *t)
{
    struct pl_crypto *c = NULL;
    if (t->endorsements == 0 || pl_crypto_new(&c) != PL_OK)
        return;
    for (size_t i = 0; i < t->endorsements; i++) {
        struct pl_crl crl;
        if (pl_trust_crl_at(&crl, t, c, i) && pl_trust_newest_crl(&crl, t, c, crl.issuer))
            add_part(dates, PL_TEE_SNP, crl.valid.to_s);
    }
    pl_crypto_free(c);
}

struct pl_collateral_dates pl_trust_dates(struct pl_trust_set *_Atomic *set, const char *dir)
{
    struct pl_trust_set *t = pl_trust_hold(set);
    struct pl_collateral_dates dates = {.renewed_s = dir ? pl_trust_renewed(dir) : 0};
    for (size_t i = 0; i < t->n; i++) {
        const struct pl_collateral *c = t->in_force[i]->collateral;
        add_part(&dates, pl_collateral_info(c).tee, pl_collateral_period(c).to_s);
    }
    add_amd(&dates, t);
    pl_trust_free(t);
    return dates;
}
