/* What a maintainer needs beyond pleiad/changes.h. */
#ifndef PL_PRIVATE_CHANGES_H
#define PL_PRIVATE_CHANGES_H

#include "pleiad/changes.h"

/* For each vault of a struct pl_changes: its `changed`, but without the writes of KV secrets. A
 * vault of release 0.3.0 counts those too. */
struct pl_key_changes {
    uint64_t changed[PL_VAULTS_MAX];
};
/* pl_hsm_changes() with that addition. */
pl_err pl_hsm_key_changes(struct pl_changes *out, struct pl_key_changes *out_keys,
                          struct pl_hsm *hsm);

#endif
