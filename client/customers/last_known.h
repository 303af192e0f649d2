/* The last policy and state of a customer's secret. The vaults lose them with the shares, and a
 * recovery needs them, so the customer's folder keeps them in last-known/SPLIT-HANDLE.json:
 *
 *     {"former": [DIGEST, ...], "policy": POLICY, "state": STATE, "typ": "pleiad-last-known-1"}
 *
 * An application chooses the ids of its splits, so the name also has the first share's handle.
 * `former` has the pl_policy_common() digests of earlier policies. They show whether a share with
 * another policy has missed a change, or has one that the folder has missed. */
#ifndef PL_CLIENT_CUSTOMERS_LAST_KNOWN_H
#define PL_CLIENT_CUSTOMERS_LAST_KNOWN_H

#include "client/internal.h"

enum pl_last_state { PL_LAST_UNKNOWN, PL_LAST_ACTIVE, PL_LAST_FROZEN, PL_LAST_DELETED };
enum { PL_LAST_FORMER_MAX = 64 };

struct pl_last_known {
    enum pl_last_state state;
    struct pl_wr policy; /* canonical; empty: not known */
    uint8_t digest[PL_SHA256_BYTES];
    uint8_t former[PL_LAST_FORMER_MAX][PL_SHA256_BYTES]; /* the oldest first */
    size_t formers;

    struct pl_crypto *crypto;
    char path[PL_HSM_PATH_SIZE];
    struct pl_wr stored;
    int lock;
};

/* Locks and reads the file. One that is missing or damaged gives no policy and no state. Close a
 * zeroed *out in any case, and do not open another before that. */
PL_CHECKED pl_err pl_last_known_open(struct pl_last_known *out, const char *folder,
                                     const uint8_t split_id[static 16],
                                     const uint8_t handle[static 16]);
void pl_last_known_close(struct pl_last_known *k);
/* Sets a zeroed *k from the file's text, or returns false and leaves it without policy and state.
 */
bool pl_last_known_parse(struct pl_last_known *k, struct pl_span text);

bool pl_last_known_is_former(const struct pl_last_known *k, const uint8_t digest[static 32]);
/* Does nothing for the present policy's digest. */
void pl_last_known_add_former(struct pl_last_known *k, const uint8_t digest[static 32]);
/* The present policy becomes a former one. */
PL_CHECKED pl_err pl_last_known_set_policy(struct pl_last_known *k, struct pl_span policy);
/* Writes the file durably, if it has changed. */
PL_CHECKED pl_err pl_last_known_store(const struct pl_last_known *k);

/* All of that for one change to the secret with this descriptor. An empty policy and
 * PL_LAST_UNKNOWN leave the present ones. `was` is the policy that the change replaces, or is
 * empty. It does nothing unless the app works in a customer's folder. */
PL_CHECKED pl_err pl_last_known_note(const struct pl_app *app, struct pl_span descriptor,
                                     struct pl_span was, struct pl_span policy,
                                     enum pl_last_state state);

#endif
