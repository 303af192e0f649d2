/* Beginning a generation (policy/team/generation.h) in a vault's directory, while the vault runs.
 *
 * The state is written as a snapshot under a new log secret, and the log continues under that
 * secret. Replacing root.sealed is the one step that decides: before it, a start ignores the new
 * snapshot, and after it, a start loads nothing earlier. No sealed root ever has the new secret
 * without that restriction, since it could then be run on a forged log. */
#ifndef PL_STORE_GENERATION_H
#define PL_STORE_GENERATION_H

#include "platform/store/store.h"

struct pl_store_generation {
    struct pl_vault_root *root; /* the store's own, which is changed */
    const uint8_t *seal_key;
    const char *sealer;
    uint64_t flags; /* PL_GENERATION_* */
    uint64_t roster_serial;
    const uint8_t *roster_basis;
    int64_t now_s;
    pl_store_pull *pull;
    /* Called once the root is sealed, and before the log uses its new secret. */
    pl_err (*sealed)(void *ctx);
    void *ctx;
};

/* Makes readers of closed files wait, because they use the root's secrets. Call it before taking
 * the vault's mutex, which such a reader may need. */
void pl_store_pause_readers(struct pl_store *s);
void pl_store_resume_readers(struct pl_store *s);

/* Under the vault's mutex, with readers paused, the log thread running and no snapshot in progress.
 * An entry must have been appended since the start and since the last snapshot. After an error the
 * root may be ahead of the disk, so the caller must lock the log. */
PL_CHECKED pl_err pl_store_begin_generation(struct pl_store *s,
                                            const struct pl_store_generation *how);
/* Nothing that is appended from now on becomes durable. */
void pl_store_lock(struct pl_store *s, pl_err why);

#endif
