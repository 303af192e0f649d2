/* What the verifiers of all vendors share. Private to core/attest. */
#ifndef PL_ATTEST_INTERNAL_H
#define PL_ATTEST_INTERNAL_H

#include "attest/x509.h"

/* A TEE brings one of these, its line in tee.def, its claims in claim.def and its keys in roots.c.
 * `out` arrives zeroed, and the caller zeroes it again after an error. */
struct pl_tee_ops {
    /* Checks everything but the report data, which the caller compares. Sets the trust
     * (pl_claims_set_root), debug, memory, report_data, platform_id, tcb.status, earliest_s,
     * latest_s, firm_s and the named claims, the TEE's main measurement among them. */
    pl_err (*verify)(const struct pl_verifier *v, struct pl_claims *out, struct pl_span evidence);
    /* Verifies nothing. Sets debug, report_data and the named claims that need no certificate. */
    pl_err (*stated)(struct pl_crypto *c, struct pl_claims *out, struct pl_span evidence);
    bool (*is_mine)(struct pl_span evidence); /* by magic values alone */
};
extern const struct pl_tee_ops pl_tee_sgx, pl_tee_tdx, pl_tee_snp, pl_tee_nitro, pl_tee_tpm,
    pl_tee_azure_snp, pl_tee_azure_tdx, pl_tee_nitro_tpm;
const struct pl_tee_ops *pl_tee_ops(enum pl_tee tee); /* NULL: not in this build */

/* The trusted root with this key that serves this TEE; NULL when there is none. */
const struct pl_root *pl_root_find(const struct pl_roots *roots, enum pl_tee tee,
                                   struct pl_span spki);
/* Sets tee, trust, name, root_label and root_spki_sha256 from the root that the evidence led to. */
PL_CHECKED pl_err pl_claims_set_root(struct pl_crypto *c, struct pl_claims *out, enum pl_tee tee,
                                     const struct pl_root *root);
/* Changes tee and name and keeps the trust: for evidence that wraps another TEE's. */
void pl_claims_set_tee(struct pl_claims *out, enum pl_tee tee);

/* Copies the n bytes remembered under `key`; false when there are none or cache is NULL. */
bool pl_cache_get(const struct pl_chain_cache *cache, const uint8_t key[static PL_SHA256_BYTES],
                  void *out, size_t n);
/* Remembers at most PL_CHAIN_CACHE_BYTES, in place of the same key or the oldest entry. */
void pl_cache_put(struct pl_chain_cache *cache, const uint8_t key[static PL_SHA256_BYTES],
                  const void *value, size_t n);

/* Intel SGX Root CA; its key is the same in every chain Intel has issued. */
extern const uint8_t pl_sgx_root_spki[PL_P256_SPKI_BYTES];
/* The other vendors' roots. AMD's are whole certificates, with their keys at the same offset. */
enum {
    PL_AMD_ARK_BYTES = 1639,
    PL_AMD_ARK_SPKI_AT = 372,
    PL_AMD_ARK_SPKI_BYTES = 550,
    PL_GOOGLE_VTPM_SPKI_BYTES = 550,
    PL_AZURE_VTPM_SPKI_BYTES = 550,
};
extern const uint8_t pl_amd_ark_milan[PL_AMD_ARK_BYTES + 1], pl_amd_ark_genoa[PL_AMD_ARK_BYTES + 1],
    pl_amd_ark_turin[PL_AMD_ARK_BYTES + 1];
extern const uint8_t pl_aws_nitro_root_spki[PL_P384_SPKI_BYTES];
extern const uint8_t pl_google_vtpm_root_spki[PL_GOOGLE_VTPM_SPKI_BYTES];
extern const uint8_t pl_google_ek_ak_root_spki[PL_GOOGLE_VTPM_SPKI_BYTES];
extern const uint8_t pl_azure_vtpm_root_spki[PL_AZURE_VTPM_SPKI_BYTES];

#endif
