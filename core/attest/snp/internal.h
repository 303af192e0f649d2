/* Shared inside core/attest/snp only. */
#ifndef PL_ATTEST_SNP_INTERNAL_H
#define PL_ATTEST_SNP_INTERNAL_H

#include "attest/path.h"
#include "attest/snp/snp.h"

enum { /* offsets in the report */
       PL_SNP_GUEST_SVN = 0x004,
       PL_SNP_POLICY = 0x008,
       PL_SNP_FAMILY_ID = 0x010,
       PL_SNP_IMAGE_ID = 0x020,
       PL_SNP_VMPL = 0x030,
       PL_SNP_SIGNATURE_ALGO = 0x034,
       PL_SNP_PLATFORM_INFO = 0x040,
       PL_SNP_KEY_INFO = 0x048,
       PL_SNP_REPORT_DATA = 0x050,
       PL_SNP_MEASUREMENT = 0x090,
       PL_SNP_HOST_DATA = 0x0c0,
       PL_SNP_ID_KEY_DIGEST = 0x0e0,
       PL_SNP_AUTHOR_KEY_DIGEST = 0x110,
       PL_SNP_REPORT_ID = 0x140,
       PL_SNP_REPORTED_TCB = 0x180,
       PL_SNP_CPUID = 0x188,
       PL_SNP_CHIP_ID = 0x1a0,
       PL_SNP_COMMITTED_TCB = 0x1e0,
       PL_SNP_LAUNCH_TCB = 0x1f0,
       PL_SNP_LAUNCH_MITIGATIONS = 0x1f8,
       PL_SNP_CURRENT_MITIGATIONS = 0x200,
       PL_SNP_SIGNATURE = 0x2a0,
};

enum { PL_SNP_POLICY_RESERVED_ONE = 1 << 17 };

struct pl_snp_product {
    const char *name;
    size_t chip_id_bytes;
    /* For each byte of a TCB_VERSION: the last arc of its certificate extension; 0 if reserved. */
    uint8_t tcb_arc[8];
};
const struct pl_snp_product *pl_snp_product_named(struct pl_span name); /* NULL: unknown */

struct pl_snp_report {
    const uint8_t *bytes; /* PL_SNP_REPORT_BYTES, borrowed */
    uint32_t guest_svn;
    bool vlek, debug, migratable, has_mitigations;
    const struct pl_snp_product *product; /* NULL in version 2 */
    enum pl_line line;                    /* known if the product is */
};
/* Checks the form of the report at the start of `evidence`. */
PL_CHECKED pl_err pl_snp_report_parse(struct pl_snp_report *out, struct pl_span evidence);

enum { PL_SNP_LEAF, PL_SNP_ISSUER, PL_SNP_ARK, PL_SNP_CHAIN };
/* The chain's entries in a certificate table, PEM or DER, borrowed; empty where there is none. */
PL_CHECKED pl_err pl_snp_table_parse(struct pl_span out[static PL_SNP_CHAIN], struct pl_span table,
                                     bool vlek);

/* AMD's published certificates (DER) for the issuer of this common name: its own and its ARK's.
 * False when there is no such issuer. */
bool pl_snp_amd_issuers(struct pl_span out[static PL_SNP_CHAIN], struct pl_span issuer_name);

struct pl_snp_chain {
    struct pl_path path; /* borrows from `der` and from static memory */
    uint8_t der[PL_SNP_CHAIN][2 * PL_CERT_MAX];
};
/* Takes each certificate from the table, or else from the verifier's endorsements. AMD's published
 * issuers are used only if neither has a chain. Verifies no signature. */
PL_CHECKED pl_err pl_snp_chain_find(struct pl_snp_chain *out, const struct pl_verifier *v,
                                    const struct pl_snp_report *report, struct pl_span table);

struct pl_snp_key {
    const struct pl_snp_product *product;
    uint8_t chip_id[64];   /* zero under a VLEK if the host masks it */
    struct pl_span csp_id; /* VLEK only; borrowed */
};
/* Checks that a VCEK or VLEK is the one for this report's kind of key, product, chip and TCB. */
PL_CHECKED pl_err pl_snp_key_match(struct pl_snp_key *out, const struct pl_cert *leaf,
                                   const struct pl_snp_report *report);

#endif
