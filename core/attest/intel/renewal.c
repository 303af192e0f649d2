/* Comparing two sets of Intel collateral, for a process that replaces one by the other. */
#include "attest/intel/intel.h"

#include <string.h>

static bool same_root(const struct pl_collateral *a, const struct pl_collateral *b)
{
    return memcmp(a->root_spki_sha256, b->root_spki_sha256, sizeof(a->root_spki_sha256)) == 0;
}

bool pl_collateral_same_platform(const struct pl_collateral *a, const struct pl_collateral *b)
{
    return a->tee == b->tee && memcmp(a->fmspc, b->fmspc, sizeof(a->fmspc)) == 0 &&
           memcmp(a->pce_id, b->pce_id, sizeof(a->pce_id)) == 0 &&
           a->platform_ca == b->platform_ca && same_root(a, b);
}

bool pl_collateral_is_older(const struct pl_collateral *c, const struct pl_collateral *than)
{
    return (c->numbers.tcb_eval < than->numbers.tcb_eval &&
            c->tcb_info.from_s <= than->tcb_info.from_s) ||
           (c->numbers.qe_eval < than->numbers.qe_eval &&
            c->qe_identity.from_s <= than->qe_identity.from_s);
}

bool pl_collateral_crl_verifies(struct pl_crypto *c, const struct pl_collateral *coll,
                                struct pl_span issuer_pem)
{
    struct pl_cert cert[2];
    struct pl_crl crl;
    uint8_t der[2][PL_CERT_MAX], root[PL_SPKI_MAX];
    const struct pl_span root_spki = pl_span(root, pl_pub_to_spki(root, &coll->root_key));
    return pl_chain_parse(cert, der, 2, issuer_pem, PL_FAIL(PCK_CHAIN_LEN)) == PL_OK &&
           pl_crl_parse(&crl, coll->pck_crl_der) == PL_OK &&
           pl_span_eq(crl.issuer, cert[0].subject) && pl_cert_may_issue(&cert[0], 0) == PL_OK &&
           pl_cert_signed_by(c, &cert[0], root_spki) == PL_OK &&
           pl_crl_signed_by(c, &crl, cert[0].spki) == PL_OK;
}

/* Whether every serial number of `b` is in `a`. Both were parsed before. */
static bool lists_all(const struct pl_crl *a, const struct pl_crl *b)
{
    if (pl_span_eq(a->revoked, b->revoked))
        return true;
    for (struct pl_rd r = pl_rd(b->revoked); pl_rd_left(&r) > 0;) {
        struct pl_rd entry = pl_rd(pl_der(&r, PL_DER_SEQ));
        const struct pl_span serial = pl_der_uint(&entry);
        if (r.bad || entry.bad || !pl_crl_lists(a, serial))
            return false;
    }
    return true;
}

bool pl_collateral_root_crl_covers(const struct pl_collateral *by, const struct pl_collateral *old)
{
    struct pl_crl a, b;
    return pl_crl_parse(&a, by->root_crl_der) == PL_OK &&
           pl_crl_parse(&b, old->root_crl_der) == PL_OK &&
           (b.revoked.n == 0 || (same_root(by, old) && lists_all(&a, &b)));
}

bool pl_collateral_pck_crl_covers(const struct pl_collateral *by, bool by_verified,
                                  const struct pl_collateral *old, int64_t since_s)
{
    struct pl_crl a, b;
    if (pl_crl_parse(&a, by->pck_crl_der) != PL_OK || pl_crl_parse(&b, old->pck_crl_der) != PL_OK)
        return false;
    if (b.revoked.n == 0 || b.valid.to_s < since_s)
        return true;
    return same_root(by, old) && (pl_span_eq(by->pck_crl_der, old->pck_crl_der) ||
                                  (by_verified && pl_span_eq(a.issuer, b.issuer) &&
                                   a.valid.to_s >= b.valid.to_s && lists_all(&a, &b)));
}
