/* The wire form of TPM 2.0 evidence, for back ends and tools that assemble it: the CBOR array
 * ["tpm", {name: bytes}], whose names are the members of pl_tpm_parts in this order. Verify it with
 * pl_evidence_verify. Structures are those of the TPM 2.0 Library, part 2. */
#ifndef PL_ATTEST_TPM_TPM_H
#define PL_ATTEST_TPM_TPM_H

#include "attest/path.h"
#include "attest/tpm/eventlog.h"

/* Borrowed; an empty part is absent. The attestation key (AK) is trusted through `runtime_data` if
 * that is present, else through `certificates`, else because `ak` itself is a root. */
struct pl_tpm_parts {
    struct pl_span quote;        /* TPMS_ATTEST over one PCR bank */
    struct pl_span signature;    /* TPMT_SIGNATURE: ECDSA, RSASSA or RSAPSS; not with SHA-1 */
    struct pl_span pcrs;         /* the selected values, concatenated in ascending order */
    struct pl_span report_data;  /* 64 bytes; if absent, the quote's extraData padded with zeros */
    struct pl_span ak;           /* TPMT_PUBLIC of a restricted signing key */
    struct pl_span certificates; /* concatenated DER: the AK's, then its issuers */
    struct pl_span event_log;    /* must replay to every quoted PCR that it extends */
    struct pl_span runtime_data; /* Azure: the JSON of the HCL report */
    struct pl_span hardware;     /* Azure: SEV-SNP evidence or a TDX quote over that JSON */
};

/* Appends the evidence. EVIDENCE_SIZE past PL_EVIDENCE_MAX. */
PL_CHECKED pl_err pl_tpm_evidence(struct pl_wr *out, const struct pl_tpm_parts *parts);
/* The reverse; nothing is verified. TPM_FORMAT. */
PL_CHECKED pl_err pl_tpm_parts_parse(struct pl_tpm_parts *out, struct pl_span evidence);

/* The qualifyingData of a quote for this report data; most TPMs cannot take 64 bytes. */
PL_CHECKED pl_err pl_tpm_qualifying_data(struct pl_crypto *c, uint8_t out[static PL_SHA256_BYTES],
                                         const uint8_t report_data[static PL_REPORT_DATA_BYTES]);
/* The claim `pcr_digest`: SHA-256(be16 bank || be32 mask || values); bit i of mask is PCR i. */
PL_CHECKED pl_err pl_tpm_pcr_digest(struct pl_crypto *c, uint8_t out[static PL_SHA256_BYTES],
                                    uint16_t bank, uint32_t mask, struct pl_span values);

/* What a TPMS_ATTEST of type quote states; nothing is verified. TPM_QUOTE, TPM_SELECTION. */
struct pl_tpm_quote {
    struct pl_span extra_data, digest; /* borrowed */
    uint16_t bank;
    uint32_t mask;
};
PL_CHECKED pl_err pl_tpm_quote_parse(struct pl_tpm_quote *out, struct pl_span attest);

/* Appends the SubjectPublicKeyInfo of a TPMT_PUBLIC, at most PL_RSA_SPKI_MAX bytes. TPM_KEY unless
 * it is RSA, P-256 or P-384; TPM_KEY_ATTRIBUTES unless it is a restricted signing key that was
 * generated in the TPM and cannot leave it. */
PL_CHECKED pl_err pl_tpm_ak_spki(struct pl_wr *out, struct pl_span public_area);

/* Splits Azure's HCL report (NV index 0x01400001). *out_snp_report is empty on TDX, where the
 * report must first be exchanged for a quote. Both borrow. AZURE_FORMAT. */
PL_CHECKED pl_err pl_hcl_parse(struct pl_span *out_snp_report, struct pl_span *out_runtime_data,
                               struct pl_span hcl);

#endif
