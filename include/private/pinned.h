/* The version of a key that others know by its public key; see "Versions" in docs/CONCEPTS.md. */
#ifndef PL_PRIVATE_PINNED_H
#define PL_PRIVATE_PINNED_H

#include "private/key.h"

struct pl_usable_versions {
    uint32_t oldest; /* that is not retired */
    /* What a PKCS#11 label, an SSH key or an OpenPGP key means. It is the oldest, except that a
     * folder from release 0.5.0 or earlier keeps the version that it has meant by them. */
    uint32_t pinned;
};

/* Reads them from a result of pl_hsm_describe(). Both are 0 for a key without versions. */
pl_err pl_hsm_usable_versions(struct pl_usable_versions *out, const struct pl_hsm_key *key,
                              const struct pl_hsm_result *description);
/* Notes in a folder of an earlier release that later rotations move no pinned version. Call it
 * before the folder's keys can be rotated. Returns false if the folder is read-only; its pinned
 * versions then remain the newest. */
bool pl_hsm_begin_pinning(const struct pl_hsm *hsm);

#endif
