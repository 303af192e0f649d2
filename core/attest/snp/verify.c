/* From an SEV-SNP report and its certificates to claims. */
#include "api/api.h"
#include "attest/internal.h"
#include "attest/snp/internal.h"

#include <string.h>

static pl_err put_mitigations(struct pl_claims *out, enum pl_claim claim, const uint8_t *vector)
{
    struct pl_rd r = pl_rd(pl_span(vector, sizeof(uint64_t)));
    const uint64_t low = pl_rd_le32(&r);
    const uint64_t high = pl_rd_le32(&r);
    return pl_claim_put_number(out, claim, (high << 32 | low) & PL_U53_MAX);
}

/* Older reports get none of these claims, so that they fail a profile that asks for one. */
static pl_err put_later_fields(struct pl_claims *out, const struct pl_snp_report *report)
{
    const uint8_t *p = report->bytes;
    if (report->product)
        PL_TRY(pl_claim_put(out, PL_CLAIM_LINE, pl_span_str(pl_line_text(report->line))));
    if (!report->has_mitigations)
        return PL_OK;
    PL_TRY(put_mitigations(out, PL_CLAIM_LAUNCH_MITIGATIONS, p + PL_SNP_LAUNCH_MITIGATIONS));
    return put_mitigations(out, PL_CLAIM_CURRENT_MITIGATIONS, p + PL_SNP_CURRENT_MITIGATIONS);
}

static pl_err put_report(struct pl_claims *out, const struct pl_snp_report *report)
{
    static const struct {
        enum pl_claim claim;
        size_t offset;
    } fields[] = {
        {PL_CLAIM_MEASUREMENT, PL_SNP_MEASUREMENT},
        {PL_CLAIM_HOST_DATA, PL_SNP_HOST_DATA},
        {PL_CLAIM_ID_KEY_DIGEST, PL_SNP_ID_KEY_DIGEST},
        {PL_CLAIM_AUTHOR_KEY_DIGEST, PL_SNP_AUTHOR_KEY_DIGEST},
        {PL_CLAIM_SNP_FAMILY_ID, PL_SNP_FAMILY_ID},
        {PL_CLAIM_SNP_IMAGE_ID, PL_SNP_IMAGE_ID},
        {PL_CLAIM_REPORT_ID, PL_SNP_REPORT_ID},
        {PL_CLAIM_POLICY, PL_SNP_POLICY},
        {PL_CLAIM_PLATFORM_INFO, PL_SNP_PLATFORM_INFO},
        {PL_CLAIM_REPORTED_TCB, PL_SNP_REPORTED_TCB},
        {PL_CLAIM_COMMITTED_TCB, PL_SNP_COMMITTED_TCB},
        {PL_CLAIM_LAUNCH_TCB, PL_SNP_LAUNCH_TCB},
    };
    const uint8_t *p = report->bytes;
    out->debug = report->debug;
    out->svn = report->guest_svn;
    memcpy(out->report_data, p + PL_SNP_REPORT_DATA, sizeof(out->report_data));
    for (size_t i = 0; i < sizeof(fields) / sizeof(*fields); i++)
        PL_TRY(pl_claim_put(out, fields[i].claim,
                            pl_span(p + fields[i].offset, pl_claim_info(fields[i].claim)->most)));
    PL_TRY(pl_claim_put_number(out, PL_CLAIM_VMPL, p[PL_SNP_VMPL]));
    PL_TRY(pl_claim_put_number(out, PL_CLAIM_SMT, p[PL_SNP_PLATFORM_INFO] & 1));
    PL_TRY(pl_claim_put_number(out, PL_CLAIM_MIGRATABLE, report->migratable));
    PL_TRY(put_later_fields(out, report));
    return pl_claim_put(out, PL_CLAIM_SIGNING_KEY, pl_span_str(report->vlek ? "VLEK" : "VCEK"));
}

static pl_err put_key(struct pl_claims *out, const struct pl_snp_key *key, const uint8_t *tcb)
{
    static const enum pl_claim of_arc[] = {[1] = PL_CLAIM_TCB_BOOTLOADER,
                                           [2] = PL_CLAIM_TCB_TEE,
                                           [3] = PL_CLAIM_TCB_SNP,
                                           [8] = PL_CLAIM_TCB_MICROCODE,
                                           [9] = PL_CLAIM_TCB_FMC};
    out->platform_id_n = sizeof(key->chip_id);
    memcpy(out->platform_id, key->chip_id, sizeof(key->chip_id));
    for (size_t i = 0; i < sizeof(key->product->tcb_arc); i++)
        if (key->product->tcb_arc[i] != 0)
            PL_TRY(pl_claim_put_number(out, of_arc[key->product->tcb_arc[i]], tcb[i]));
    if (key->csp_id.n > 0)
        PL_TRY(pl_claim_put(out, PL_CLAIM_CSP_ID, key->csp_id));
    return pl_claim_put(out, PL_CLAIM_PRODUCT, pl_span_str(key->product->name));
}

/* r and s are little endian, in fields of 72 bytes. */
static pl_err check_signature(struct pl_crypto *c, const uint8_t *report, struct pl_span spki)
{
    enum { SCALAR = 48, FIELD = 72 };
    uint8_t r[SCALAR], s[SCALAR];
    for (size_t i = 0; i < SCALAR; i++) {
        r[SCALAR - 1 - i] = report[PL_SNP_SIGNATURE + i];
        s[SCALAR - 1 - i] = report[PL_SNP_SIGNATURE + FIELD + i];
    }
    PL_REQUIRE(pl_ecdsa_verify_raw(c, spki, PL_SIG_ECDSA_SHA384, pl_span(report, PL_SNP_SIGNATURE),
                                   PL_ARR(r), PL_ARR(s)) == PL_OK,
               SNP_SIGNATURE);
    return PL_OK;
}

/* For a CRL that the verifier remembers from earlier collateral, whatever its dates. */
static bool revokes(const struct pl_verifier *v, const struct pl_path *path, struct pl_span der)
{
    struct pl_crl crl;
    return pl_crl_parse(&crl, der) == PL_OK &&
           pl_crl_lists(&crl, path->cert[PL_SNP_ISSUER].serial) &&
           pl_crl_verify(v, &crl, der, path->cert[PL_SNP_ARK].spki) == PL_OK;
}

/* Every list of this ARK may revoke the ASK or ASVK; *out_valid is the period of the newest. AMD
 * revokes no VCEK. */
static pl_err check_crls(const struct pl_verifier *v, const struct pl_path *path,
                         struct pl_period *out_valid)
{
    const struct pl_cert *ark = &path->cert[PL_SNP_ARK];
    for (size_t i = 0; i < v->endorsements; i++) {
        const struct pl_span der = v->endorsement[i].bytes;
        struct pl_crl crl;
        if (strcmp(v->endorsement[i].name, "revoked.der") == 0)
            PL_REQUIRE(!revokes(v, path, der), SNP_REVOKED);
        if (strcmp(v->endorsement[i].name, "crl.der") != 0)
            continue;
        PL_TRY(pl_crl_parse(&crl, der));
        if (!pl_span_eq(crl.issuer, ark->subject))
            continue;
        PL_TRY(pl_crl_verify(v, &crl, der, ark->spki));
        PL_REQUIRE(!pl_crl_lists(&crl, path->cert[PL_SNP_ISSUER].serial), SNP_REVOKED);
        if (crl.valid.from_s > out_valid->from_s &&
            pl_time_reached(v->now, crl.valid.from_s) == PL_TRUE)
            *out_valid = crl.valid;
    }
    return PL_OK;
}

/* Without a CRL the collateral has no date, so a profile with `collateral_max_age` requires one. */
static pl_err check_revocation(const struct pl_verifier *v, struct pl_claims *out,
                               const struct pl_path *path)
{
    struct pl_period valid = {0};
    PL_TRY(check_crls(v, path, &valid));
    if (valid.to_s == 0)
        return PL_OK;
    PL_HOLDS(v->now, ((struct pl_period){valid.from_s, valid.to_s + v->grace_s}), ROOT_CRL_EXPIRED);
    out->collateral.issued_s = valid.from_s;
    out->collateral.next_update_s = valid.to_s;
    out->collateral.stale = out->collateral.crl_stale = pl_period_holds(v->now, valid) != PL_TRUE;
    pl_claims_narrow(out, valid, out->firm_s);
    return PL_OK;
}

static pl_err verify(const struct pl_verifier *v, struct pl_claims *out, struct pl_span evidence)
{
    struct pl_snp_report report;
    struct pl_snp_chain chain;
    struct pl_snp_key key;
    PL_TRY(pl_snp_report_parse(&report, evidence));
    const struct pl_span table =
        pl_span_sub(evidence, PL_SNP_REPORT_BYTES, evidence.n - PL_SNP_REPORT_BYTES);
    PL_TRY(pl_snp_chain_find(&chain, v, &report, table));
    PL_TRY(pl_path_claims(v, out, PL_TEE_SNP, &chain.path));
    PL_TRY(check_revocation(v, out, &chain.path));
    PL_TRY(pl_snp_key_match(&key, &chain.path.cert[PL_SNP_LEAF], &report));
    PL_TRY(check_signature(v->crypto, report.bytes, chain.path.cert[PL_SNP_LEAF].spki));
    out->memory = PL_MEMORY_ENCRYPTED;
    PL_TRY(put_report(out, &report));
    return put_key(out, &key, report.bytes + PL_SNP_REPORTED_TCB);
}

static pl_err stated(struct pl_crypto *c, struct pl_claims *out, struct pl_span evidence)
{
    struct pl_snp_report report;
    (void)c;
    PL_TRY(pl_snp_report_parse(&report, evidence));
    return put_report(out, &report);
}

/* A small 32-bit version. In Intel's quotes, the key type makes the same word large. */
static bool is_mine(struct pl_span evidence)
{
    struct pl_rd r = pl_rd(evidence);
    const uint32_t version = pl_rd_le32(&r);
    pl_rd_le32(&r);
    return version >= 1 && version <= UINT8_MAX && pl_rd_le32(&r) & PL_SNP_POLICY_RESERVED_ONE;
}

const struct pl_tee_ops pl_tee_snp = {verify, stated, is_mine};
