/* The wire form of AMD SEV-SNP evidence, for back ends and tools that assemble it: the attestation
 * report (SEV-SNP ABI, AMD 56860), then the certificate table of an extended guest request (GHCB,
 * AMD 56421) with the VCEK or VLEK, its issuer and the ARK. Verify it with pl_evidence_verify. */
#ifndef PL_ATTEST_SNP_SNP_H
#define PL_ATTEST_SNP_SNP_H

#include "attest/attest.h"
#include "attest/snp/launch.h"

#define PL_SNP_KDS "https://kdsintf.amd.com" /* AMD's key distribution service */

enum { PL_SNP_REPORT_BYTES = 1184, PL_SNP_KDS_PATH_MAX = 256, PL_SNP_FOLDER_MAX = 64 };

/* Appends the evidence for a report. `table` is the host's certificate table and may be empty.
 * `files` are n files of certificates, PEM or DER, in any order; they supply what the table lacks.
 * Without any root among them, AMD's published ASK or ASVK and ARK are used.
 * SNP_CERTIFICATES when one of the three is still missing; SNP_TABLE, SNP_FORMAT, X509_*. */
PL_CHECKED pl_err pl_snp_evidence(struct pl_wr *out, struct pl_span report, struct pl_span table,
                                  const struct pl_span *files, size_t n);
/* Whether this result of pl_snp_evidence has a VCEK or VLEK for another TCB version or chip than
 * its report, as after a firmware update. Every verifier refuses such evidence. */
bool pl_snp_evidence_is_stale(struct pl_span evidence);

/* The path at which AMD's key distribution service has the report's VCEK, such as
 * "/vcek/v1/Milan/<chip id>?blSPL=...". *product is "Milan", "Genoa" or "Turin". It is read only
 * for a version 2 report, which does not name its processor, and is otherwise set. SNP_PRODUCT;
 * SNP_CERTIFICATES, with *product set, when a VLEK signed the report or its chip id is masked. */
PL_CHECKED pl_err pl_snp_kds_path(char out[static PL_SNP_KDS_PATH_MAX], struct pl_span report,
                                  const char **product);
/* The name of the folder in a collateral folder that holds the VCEK at this path. */
PL_CHECKED pl_err pl_snp_vcek_folder(struct pl_crypto *c, char out[static PL_SNP_FOLDER_MAX],
                                     const char *kds_path, const char *product);
/* Whether this is a well-formed report that a VLEK signed. */
bool pl_snp_signed_by_vlek(struct pl_span report);

#endif
