/* The named claims of an SGX report, a TD quote body and a PCK certificate. */
#include "attest/intel/intel.h"

#include <string.h>

enum { SGX_DEBUG = 0x02, TD_REGISTER = 48, TD_MIGRATABLE_BIT = 29 };

struct field {
    enum pl_claim claim;
    size_t at; /* its length is that of the claim */
};

/* Fields past the end belong to a later version of the body. */
static pl_err put_fields(struct pl_claims *out, struct pl_span body, const struct field *f)
{
    for (; f->claim != PL_CLAIM_NONE; f++) {
        const struct pl_claim_info *info = pl_claim_info(f->claim);
        if (info->type == PL_CLAIM_NUMBER)
            PL_TRY(pl_claim_put_number(out, f->claim, pl_report_u16(body, f->at)));
        else if (f->at < body.n)
            PL_TRY(pl_claim_put(out, f->claim, pl_span_sub(body, f->at, info->most)));
    }
    return PL_OK;
}

static pl_err enclave_claims(struct pl_claims *out, struct pl_span r)
{
    static const struct field fields[] = {
        {PL_CLAIM_MRENCLAVE, PL_REPORT_MRENCLAVE},   {PL_CLAIM_MRSIGNER, PL_REPORT_MRSIGNER},
        {PL_CLAIM_ISV_PROD_ID, PL_REPORT_PROD_ID},   {PL_CLAIM_ISV_SVN, PL_REPORT_SVN},
        {PL_CLAIM_ATTRIBUTES, PL_REPORT_ATTRIBUTES}, {PL_CLAIM_MISC_SELECT, PL_REPORT_MISC_SELECT},
        {PL_CLAIM_CONFIG_ID, PL_REPORT_CONFIG_ID},   {PL_CLAIM_CONFIG_SVN, PL_REPORT_CONFIG_SVN},
        {PL_CLAIM_FAMILY_ID, PL_REPORT_FAMILY_ID},   {PL_CLAIM_EXT_PROD_ID, PL_REPORT_EXT_PROD_ID},
        {PL_CLAIM_CPU_SVN, PL_REPORT_CPU_SVN},       {PL_CLAIM_NONE, 0},
    };
    memcpy(out->report_data, r.p + PL_REPORT_DATA, sizeof(out->report_data));
    out->svn = pl_report_u16(r, PL_REPORT_SVN);
    out->debug = (r.p[PL_REPORT_ATTRIBUTES] & SGX_DEBUG) != 0;
    return put_fields(out, r, fields);
}

static pl_err td_claims(struct pl_crypto *c, struct pl_claims *out, struct pl_span r)
{
    static const struct field fields[] = {
        {PL_CLAIM_MRTD, PL_TD_MRTD},
        {PL_CLAIM_RTMR0, PL_TD_RTMR},
        {PL_CLAIM_RTMR1, PL_TD_RTMR + TD_REGISTER},
        {PL_CLAIM_RTMR2, PL_TD_RTMR + 2 * TD_REGISTER},
        {PL_CLAIM_RTMR3, PL_TD_RTMR + 3 * TD_REGISTER},
        {PL_CLAIM_MR_CONFIG_ID, PL_TD_MR_CONFIG_ID},
        {PL_CLAIM_MR_OWNER, PL_TD_MR_OWNER},
        {PL_CLAIM_MR_OWNER_CONFIG, PL_TD_MR_OWNER_CONFIG},
        {PL_CLAIM_MR_SEAM, PL_TD_MR_SEAM},
        {PL_CLAIM_MR_SERVICE_TD, PL_TD_MR_SERVICE_TD},
        {PL_CLAIM_TD_ATTRIBUTES, PL_TD_ATTRIBUTES},
        {PL_CLAIM_XFAM, PL_TD_XFAM},
        {PL_CLAIM_TEE_TCB_SVN, PL_TD_TCB_SVN},
        {PL_CLAIM_TEE_TCB_SVN2, PL_TD_TCB_SVN2},
        {PL_CLAIM_NONE, 0},
    };
    const uint8_t *attributes = r.p + PL_TD_ATTRIBUTES;
    const struct pl_span program[] = {pl_span_sub(r, PL_TD_MRTD, TD_REGISTER),
                                      pl_span_sub(r, PL_TD_RTMR, (size_t)4 * TD_REGISTER),
                                      pl_span_sub(r, PL_TD_MR_CONFIG_ID, TD_REGISTER)};
    uint8_t digest[PL_SHA256_BYTES];
    memcpy(out->report_data, r.p + PL_TD_REPORT_DATA, sizeof(out->report_data));
    out->debug = attributes[0] != 0; /* every bit of this byte lets the host observe the TD */
    PL_TRY(pl_sha256(c, digest, program, 3));
    PL_TRY(pl_claim_put(out, PL_CLAIM_TD_DIGEST, PL_ARR(digest)));
    PL_TRY(pl_claim_put_number(out, PL_CLAIM_MIGRATABLE,
                               attributes[TD_MIGRATABLE_BIT / 8] >> TD_MIGRATABLE_BIT % 8 & 1));
    return put_fields(out, r, fields);
}

pl_err pl_quote_claims(struct pl_crypto *c, struct pl_claims *out, const struct pl_quote *q)
{
    out->tee = q->tee;
    out->memory = PL_MEMORY_ENCRYPTED;
    return q->tee == PL_TEE_SGX ? enclave_claims(out, q->report) : td_claims(c, out, q->report);
}

pl_err pl_pck_claims(struct pl_claims *out, const struct pl_pck *pck)
{
    out->platform_id_n = sizeof(pck->ppid);
    memcpy(out->platform_id, pck->ppid, sizeof(pck->ppid));
    PL_TRY(pl_claim_put(out, PL_CLAIM_FMSPC, PL_ARR(pck->fmspc)));
    PL_TRY(pl_claim_put(out, PL_CLAIM_PCE_ID, PL_ARR(pck->pce_id)));
    PL_TRY(pl_claim_put_number(out, PL_CLAIM_PCE_SVN, pck->pce_svn));
    PL_TRY(pl_claim_put(out, PL_CLAIM_TCB_COMPONENTS, PL_ARR(pck->components)));
    if (pck->has_instance_id)
        PL_TRY(pl_claim_put(out, PL_CLAIM_INSTANCE_ID, PL_ARR(pck->instance_id)));
    if (!pck->has_configuration)
        return PL_OK;
    PL_TRY(pl_claim_put_number(out, PL_CLAIM_DYNAMIC_PLATFORM, pck->dynamic_platform));
    PL_TRY(pl_claim_put_number(out, PL_CLAIM_CACHED_KEYS, pck->cached_keys));
    return pl_claim_put_number(out, PL_CLAIM_SMT, pck->smt);
}
