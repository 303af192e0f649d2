/* The TPM enrolment authorities that a roster names. A profile pins the digest of an authority's
 * key, and TPM evidence carries the key itself. A client that follows the roster therefore needs no
 * new file when the team replaces its authority. */
#ifndef PL_ATTEST_TPM_AUTHORITY_H
#define PL_ATTEST_TPM_AUTHORITY_H

#include "attest/attest.h"

#define PL_CUSTOM_TEE "custom-" /* followed by a root's label */

struct pl_authority {
    char label[PL_LABEL_MAX + 1];
    uint8_t spki_sha256[PL_SHA256_BYTES];
};

/* Zeroed: empty. */
struct pl_authorities {
    struct pl_authority one[PL_ROOTS_MAX];
    size_t n;
    /* Also accepts every other authority. This is only for fetching signed documents. */
    bool insecure_any;
};

/* Returns NULL if the set has no authority with this key. */
const struct pl_authority *pl_authorities_find(const struct pl_authorities *set,
                                               const uint8_t spki_sha256[static 32]);
/* Adds an authority, or renames the one with its key. A full set forgets its oldest one. */
void pl_authorities_add(struct pl_authorities *set, const struct pl_authority *one);
/* Adds the authorities of the vault profiles in a roster's canonical statement. */
void pl_authorities_of_roster(struct pl_authorities *set, struct pl_span statement);

/* Sets *out, which borrows `spki`, and returns true if v->authorities gives this key a name that
 * v->roots does not. It returns false unless v->roots has some enrolment authority, so a roster can
 * replace one, but cannot introduce the first. */
bool pl_authority_root(struct pl_root *out, const struct pl_verifier *v, struct pl_span spki);

#endif
