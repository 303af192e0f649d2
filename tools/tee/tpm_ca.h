/* The certificate authorities for TPM attestation keys that a home folder keeps: the shared one,
 * and an administrator's personal one (attest/tpm/personal.h). */
#ifndef PL_TOOLS_TEE_TPM_CA_H
#define PL_TOOLS_TEE_TPM_CA_H

#include "attest/tpm/provider.h"
#include "tools/home.h"

/* The authority's certificate. Commands trust it as the root of `custom-tpm` evidence. */
#define TOOL_TPM_CA_LABEL "tpm"
#define TOOL_TPM_CA       "roots/tpm/" TOOL_TPM_CA_LABEL ".pem"
/* Its private key, followed by the certificate. */
#define TOOL_TPM_CA_KEY "tpm-ca.key"
/* The same for the personal authority, whose certificate is in roots/tpm under its label. */
#define TOOL_TPM_PERSONAL_KEY "personal-ca.key"
/* What to tell somebody whose folder lacks that file. */
#define TOOL_TPM_CA_ELSEWHERE                                                                      \
    "the enrolment key is in the folder that prepared the first host; run the command there, or "  \
    "use another authority as pleiad-tpm(1) describes"

enum { TOOL_TPM_DAYS = 3650 }; /* the default and longest validity of a certificate */

/* Creates the authority unless the home has one; *out_created says which. A home that has only the
 * certificate trusts an authority kept elsewhere, and gives FILE_MISSING. */
PL_CHECKED pl_err tool_tpm_ca_open(const struct tool_home *h, bool *out_created);
/* Appends a PEM certificate for an attestation key, then the authority's certificate. `name` has 1
 * to 64 bytes. The certificate names the provider, unless that is NONE. Returns TPM_CA if the key
 * file is damaged. */
PL_CHECKED pl_err tool_tpm_ca_certify(const struct tool_home *h, struct pl_wr *out,
                                      struct pl_span spki, const char *name,
                                      enum pl_provider provider, int64_t days);
/* Computes the SHA-256 of the authority's key. FILE_MISSING if the home lacks the private key. */
PL_CHECKED pl_err tool_tpm_ca_identify(uint8_t out_sha256[static PL_SHA256_BYTES],
                                       const struct tool_home *h);

/* Like tool_tpm_ca_open() and tool_tpm_ca_certify(), for the personal authority. */
PL_CHECKED pl_err tool_tpm_personal_open(const struct tool_home *h);
PL_CHECKED pl_err tool_tpm_personal_certify(const struct tool_home *h, struct pl_wr *out,
                                            struct pl_span spki, const char *name, int64_t days);

/* Writes the hex digest of an attestation key, under which profiles list its TPM. */
PL_CHECKED pl_err tool_tpm_digest(char out[static 65], struct pl_span spki);

/* Tests whether TPM evidence carries the certificate of such an authority, and if so computes the
 * SHA-256 of its key. Nothing is verified. */
PL_CHECKED pl_err tool_tpm_ca_of(bool *out_found, uint8_t out_sha256[static PL_SHA256_BYTES],
                                 struct pl_span evidence);

/* Writes the TEE name of the machines that this authority certified. Its label is that of its file
 * in the folder's roots/tpm, or without one TOOL_TPM_CA_LABEL. */
void tool_tpm_ca_put_tee(struct pl_jw *j, const char *folder,
                         const uint8_t sha256[static PL_SHA256_BYTES]);

/* Skips what precedes the first PEM block, such as a byte order mark or a login banner. */
struct pl_span tool_from_pem(struct pl_span text);

#endif
