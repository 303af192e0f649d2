/* The proofs with which a cloud provider vouches for a rented machine at its enrolment.
 *
 * A request is a nonce, followed by the provider's name. A proof is a 16-bit length, that many
 * bytes of Azure's runtime data, and evidence whose report data is pl_proof_binding():
 *
 *   aws     a NitroTPM document, which names the instance
 *   google  a quote by the key that is being enrolled; the endorsement certificate names the
 *           instance, and a credential challenge ties the key to it
 *   azure   a quote by the paravisor's key, with that key's certificate
 *
 * Any program on a machine can choose the report data. On AWS and Azure, a proof therefore says
 * nothing about the key or the runtime data unless its PCRs are those of the vault image. */
#ifndef PL_ATTEST_TPM_PROVIDER_H
#define PL_ATTEST_TPM_PROVIDER_H

#include "attest/path.h"

enum pl_provider {
    PL_PROVIDER_NONE = 0,
    PL_PROVIDER_AWS,
    PL_PROVIDER_GOOGLE,
    PL_PROVIDER_AZURE,
    PL_PROVIDER_COUNT
};
enum { PL_PROOF_NONCE_BYTES = 32, PL_MACHINE_SIZE = 160 };

/* An enrolment certificate's organizational unit is this text and the provider's name. */
#define PL_PROVIDER_UNIT "pleiad provider "

const char *pl_provider_text(enum pl_provider provider); /* "aws" */
enum pl_provider pl_provider_parse(struct pl_span text); /* NONE when unknown */
/* The provider that an enrolment certificate names, or NONE. */
enum pl_provider pl_provider_of(const struct pl_cert *certificate);
/* The same for the first of these concatenated DER certificates. Nothing is verified. */
enum pl_provider pl_provider_of_chain(struct pl_span certificates);

/* The spans are borrowed. */
struct pl_provider_proof {
    enum pl_provider provider;
    uint8_t nonce[PL_PROOF_NONCE_BYTES];
    struct pl_span spki; /* of the key that is being enrolled */
    struct pl_span runtime_data, evidence;
};

/* Sets the provider and the nonce from a request. TPM_FORMAT. */
PL_CHECKED pl_err pl_proof_read_request(struct pl_provider_proof *proof, struct pl_span request);
/* Sets the runtime data and the evidence from a response. Nothing is verified. TPM_FORMAT, or
 * EVIDENCE_UNKNOWN if the evidence is not of the provider's kind. */
PL_CHECKED pl_err pl_proof_read_response(struct pl_provider_proof *proof, struct pl_span response);
/* The report data, which covers the nonce, the key and the runtime data. */
PL_CHECKED pl_err pl_proof_binding(struct pl_crypto *c, uint8_t out[static PL_REPORT_DATA_BYTES],
                                   const struct pl_provider_proof *proof);

/* Verifies the path of Google's endorsement key or of Azure's attestation key, and that the leaf
 * has that purpose. Of the built-in roots, only the provider's own count. Returns the errors of
 * pl_path_claims, X509_KEY_USAGE, or PROFILE_TEE for an Azure VM that is not confidential. */
PL_CHECKED pl_err pl_provider_path(const struct pl_verifier *v, enum pl_provider provider,
                                   const struct pl_path *path);
/* Finds the nth address (from 0) at which a certificate says that its issuer is published. The
 * certificate is not yet trusted, so addresses outside the providers' own hosts are skipped. */
bool pl_provider_issuer_url(struct pl_span *out_origin, struct pl_span *out_path,
                            const struct pl_cert *certificate, unsigned nth);

/* Writes "PROJECT/INSTANCE_ID" in printable ASCII. X509_FORMAT, or PROFILE_DEBUG unless Google
 * marks the TPM as a production one. */
PL_CHECKED pl_err pl_google_machine(char out[static PL_MACHINE_SIZE], const struct pl_cert *leaf);
/* Writes the VM's id in printable ASCII. AZURE_FORMAT, or TEE_NO_SEALING if its TPM does not keep
 * its state. */
PL_CHECKED pl_err pl_azure_machine(char out[static PL_MACHINE_SIZE], struct pl_span runtime_data);

#endif
