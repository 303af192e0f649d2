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
       PL_SNP_SIGNATURE = 0x2a0,
};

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
    bool vlek, debug, migratable;
    const struct pl_snp_product *product; /* NULL in version 2 */
};
/* Checks the form of the report at the start of `evidence`. */
PL_CHECKED pl_err pl_snp_report_parse(struct pl_snp_report *out, struct pl_span evidence);

enum { PL_SNP_LEAF, PL_SNP_ISSUER, PL_SNP_ARK, PL_SNP_CHAIN };
/* The chain's entries in a certificate table, PEM or DER, borrowed; empty where there is none. */
PL_CHECKED pl_err pl_snp_table_parse(struct pl_span out[static PL_SNP_CHAIN], struct pl_span table,
                                     bool vlek);

#endif
