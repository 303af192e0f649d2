/* An SEV-SNP attestation report (AMD 56860) and the extensions of its VCEK (AMD 57230). */
#include "daemons/simd/fx_vendors.h"

#include <string.h>

#define AMD_ARC "\x2b\x06\x01\x04\x01\x9c\x78\x01"
enum { POLICY_DEFAULT = 0x30000, SIGNED_BYTES = 0x2a0, SCALAR = 48, SCALAR_FIELD = 72 };

/* Boot loader, TEE, SNP firmware and microcode: their bytes in a TCB version, and their arcs. */
static const struct {
    uint8_t at, arc;
} components[] = {{0, 1}, {1, 2}, {6, 3}, {7, 8}};
enum { COMPONENTS = sizeof(components) / sizeof(*components) };

pl_err pl_fx_snp_init(struct pl_fx_world *w, struct pl_fx_snp *out)
{
    const struct pl_span id[] = {PL_LIT("chip id"), PL_ARR(w->platform.ppid)};
    *out = (struct pl_fx_snp){.certified.product = "Genoa",
                              .version = 3,
                              .policy = POLICY_DEFAULT,
                              .cpuid = {0x19, 0x11, 1}};
    PL_TRY(pl_sha512(w->c, out->chip_id, id, 2));
    for (size_t i = 0; i < COMPONENTS; i++)
        out->tcb[components[i].at] = w->platform.components[0];
    memcpy(out->certified.chip_id, out->chip_id, sizeof(out->chip_id));
    memcpy(out->certified.tcb, out->tcb, sizeof(out->tcb));
    return pl_fx_chain_init(w, &out->chain, "SEV-Genoa", "SEV-VCEK");
}

static void extension(struct pl_wr *w, struct pl_span oid, struct pl_span value)
{
    const size_t seq = pl_der_open(w, PL_DER_SEQ);
    pl_der_put(w, PL_DER_OID, oid);
    pl_der_put(w, PL_DER_OCTETS, value);
    pl_der_close(w, seq);
}

static void text_extension(struct pl_wr *w, struct pl_span oid, const char *text)
{
    uint8_t der[128];
    struct pl_wr value = pl_wr_fixed(der, sizeof(der));
    pl_der_put(&value, PL_DER_IA5, pl_span_str(text));
    extension(w, oid, pl_wr_span(&value));
}

pl_err pl_fx_snp_certify(struct pl_fx_world *w, struct pl_fx_snp *snp)
{
    uint8_t all[512], oid[] = AMD_ARC "\x03";
    struct pl_wr list = pl_wr_fixed(all, sizeof(all));
    extension(&list, PL_LIT(AMD_ARC "\x01"), PL_LIT("\x02\x01\x00"));
    text_extension(&list, PL_LIT(AMD_ARC "\x02"), snp->certified.product);
    for (size_t i = 0; i < COMPONENTS; i++) {
        uint8_t der[16];
        struct pl_wr value = pl_wr_fixed(der, sizeof(der));
        pl_der_put_u64(&value, snp->certified.tcb[components[i].at]);
        oid[sizeof(oid) - 1] = components[i].arc;
        extension(&list, PL_ARR(oid), pl_wr_span(&value));
    }
    if (snp->certified.csp_id)
        text_extension(&list, PL_LIT(AMD_ARC "\x05"), snp->certified.csp_id);
    else
        extension(&list, PL_LIT(AMD_ARC "\x04"), PL_ARR(snp->certified.chip_id));
    PL_TRY(pl_wr_end(&list));
    snp->chain.leaf.extension = pl_wr_span(&list);
    const pl_err e = pl_fx_chain_certify(w, &snp->chain);
    snp->chain.leaf.extension = pl_span(NULL, 0);
    return e;
}

static void signed_part(struct pl_wr *w, const struct pl_fx_snp *s)
{
    pl_wr_le32(w, s->version);
    pl_wr_le32(w, s->guest_svn);
    pl_wr_le32(w, s->policy);
    pl_wr_zeros(w, 4 + 16 + 16); /* the rest of POLICY, FAMILY_ID, IMAGE_ID */
    pl_wr_le32(w, s->vmpl);
    pl_wr_le32(w, 1);               /* ECDSA P-384 with SHA-384 */
    pl_wr_bytes(w, PL_ARR(s->tcb)); /* CURRENT_TCB */
    pl_wr_zeros(w, 8);              /* PLATFORM_INFO */
    pl_wr_le32(w, s->key_info);
    pl_wr_zeros(w, 4);
    pl_wr_bytes(w, PL_ARR(s->report_data));
    pl_wr_bytes(w, PL_ARR(s->measurement));
    pl_wr_bytes(w, PL_ARR(s->host_data));
    pl_wr_zeros(w, 48 + 48); /* ID_KEY_DIGEST, AUTHOR_KEY_DIGEST */
    pl_wr_bytes(w, PL_ARR(s->report_id));
    for (size_t i = 0; i < 32; i++) /* REPORT_ID_MA: no migration agent */
        pl_wr_u8(w, 0xff);
    pl_wr_bytes(w, PL_ARR(s->tcb)); /* REPORTED_TCB */
    pl_wr_bytes(w, PL_ARR(s->cpuid));
    pl_wr_zeros(w, 21);
    pl_wr_bytes(w, PL_ARR(s->chip_id));
    pl_wr_bytes(w, PL_ARR(s->tcb));                             /* COMMITTED_TCB */
    pl_wr_bytes(w, PL_LIT("\x00\x37\x01\x00\x00\x37\x01\x00")); /* firmware 1.55, twice */
    pl_wr_bytes(w, PL_ARR(s->tcb));                             /* LAUNCH_TCB */
    pl_wr_bytes(w, pl_span(s->mitigations, sizeof(s->mitigations)));
    pl_wr_zeros(w, 24);
    pl_wr_bytes(w, PL_ARR(s->extended));
}

pl_err pl_fx_snp_report(struct pl_fx_world *w, uint8_t out[static PL_SNP_REPORT_BYTES],
                        const struct pl_fx_snp *snp)
{
    uint8_t sig[PL_P384_SIG_BYTES];
    struct pl_wr body = pl_wr_fixed(out, SIGNED_BYTES);
    memset(out, 0, PL_SNP_REPORT_BYTES);
    signed_part(&body, snp);
    PL_TRY(pl_wr_end(&body));
    PL_TRY(pl_p384_sign(w->c, sig, snp->chain.seed, pl_span(out, SIGNED_BYTES)));
    for (size_t i = 0; i < SCALAR; i++) { /* r and s, little endian */
        out[SIGNED_BYTES + i] = sig[SCALAR - 1 - i];
        out[SIGNED_BYTES + SCALAR_FIELD + i] = sig[2 * SCALAR - 1 - i];
    }
    return PL_OK;
}

pl_err pl_fx_snp_evidence(struct pl_fx_world *w, struct pl_wr *out, const struct pl_fx_snp *snp)
{
    uint8_t report[PL_SNP_REPORT_BYTES];
    const struct pl_span certificates[] = {pl_span(snp->chain.leaf_der.p, snp->chain.leaf_der.n),
                                           pl_span(snp->chain.ca_der.p, snp->chain.ca_der.n),
                                           pl_span(w->der.root.p, w->der.root.n)};
    PL_TRY(pl_fx_snp_report(w, report, snp));
    return pl_snp_evidence(out, PL_ARR(report), pl_span(NULL, 0), certificates, 3);
}
