/* Shared inside core/attest/tpm only. */
#ifndef PL_ATTEST_TPM_INTERNAL_H
#define PL_ATTEST_TPM_INTERNAL_H

#include "attest/tpm/tpm.h"

#define PL_TPM_MAGIC     "\x82\x63tpm"
#define PL_TPM_NO_EXPIRY 253402300799 /* the last second of the year 9999 */

/* Verifies the quote under a trusted AK, then the PCR values, the report data and the event log
 * against the quote. If parts->ak is present, it must be that key. */
PL_CHECKED pl_err pl_tpm_quote_verify(struct pl_crypto *c, struct pl_tpm_quote *out,
                                      const struct pl_tpm_parts *parts, struct pl_span ak_spki);
/* Sets the report data, and adds the nonce, the quoted PCRs and their digest. */
PL_CHECKED pl_err pl_tpm_claims_add(struct pl_crypto *c, struct pl_claims *out,
                                    const struct pl_tpm_parts *parts,
                                    const struct pl_tpm_quote *quote);
/* Appends the key that Azure's runtime data names as the signer of quotes. AZURE_FORMAT, TPM_KEY.
 */
PL_CHECKED pl_err pl_azure_attestation_key(struct pl_wr *out_spki, struct pl_span runtime_data);

#endif
