/* An administrator's personal enrolment authority, and the lists of TPMs that make it harmless.
 *
 * A TPM's platform id is the digest of its attestation key. Under a profile that lists platforms,
 * an authority therefore cannot make up evidence. Vaults enforce such a list like any other. Only
 * the signers tell a personal authority from a shared one, and they do so by its label. */
#ifndef PL_ATTEST_TPM_PERSONAL_H
#define PL_ATTEST_TPM_PERSONAL_H

#include "attest/tpm/authority.h"

/* A personal authority's label is this prefix and the first hex digits of its key's digest. */
#define PL_PERSONAL_LABEL "personal-"
enum { PL_PERSONAL_DIGITS = 12 };

bool pl_label_is_personal(const char *label);

/* These take a profile as canonical JSON. */
bool pl_profile_is_personal(struct pl_span profile);
/* Whether it is a vault's profile for TPMs under any enrolment authority. */
bool pl_profile_is_enrolled(struct pl_span profile);
/* The same for any profile that such a TPM might satisfy, such as one that names its registers. */
bool pl_profile_may_be_enrolled(struct pl_span profile);
bool pl_profile_lists_platforms(struct pl_span profile);

enum pl_tpm_rule {
    PL_TPMS_NONE,  /* no profile has an enrolment authority */
    PL_TPMS_ANY,   /* an authority alone admits a TPM */
    PL_TPMS_LISTED /* every such profile lists its TPMs */
};
/* Which TPMs the vault profiles in a roster's canonical statement accept. */
enum pl_tpm_rule pl_tpm_rule_of_roster(struct pl_span statement);

#endif
