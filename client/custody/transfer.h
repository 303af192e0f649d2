/* Moving or copying one key from one vault to another, as its owner. The client carries a parcel
 * that only the target can open. Nothing here writes a file. */
#ifndef PL_CLIENT_CUSTODY_TRANSFER_H
#define PL_CLIENT_CUSTODY_TRANSFER_H

#include "client/hsm/hsm.h"

enum { PL_TRANSFER_IDS = 48 };

struct pl_transfer {
    /* Set by the caller. */
    struct pl_hsm *hsm;
    enum pl_op op;                                /* PL_OP_HAND_OVER or PL_OP_REPLICATE */
    const uint8_t *key_id;                        /* 32 bytes */
    const struct pl_api_descriptor_vault *source; /* of a verified descriptor */
    struct pl_place target;
    struct pl_spans statements; /* requests and approvals for the source; may be empty */
    /* Optional, for the source's count of replicas: former holders that the owner declares gone,
     * and the present ones. If `holders` is set and the source refuses with REPLICA_LIMIT, any
     * other vault that it counts is declared gone if it is no longer listed or has no active copy.
     */
    const uint8_t (*replaces)[PL_ID_BYTES], (*holders)[PL_ID_BYTES];
    size_t replaces_n, holders_n; /* at most PL_TRANSFER_IDS each */

    /* The target's entry for the descriptor. It borrows from this struct. Verify the descriptor
     * that contains it before storing it. */
    struct pl_api_descriptor_vault entry;
    bool sent; /* the source may have acted on a request */
    struct pl_wr statement, certificate;
    struct pl_span endpoint;
};
void pl_transfer_free(struct pl_transfer *t);

/* Has the source seal the key, creates it at the target and sets `entry`. KEY_EXISTS when the
 * target holds the key already. */
PL_CHECKED pl_err pl_transfer_run(struct pl_transfer *t);
/* Asks the target whether it holds the key, and sets `entry` if so. KEY_EXISTS when the key there
 * is neither active nor frozen. */
PL_CHECKED pl_err pl_transfer_find(bool *out_found, struct pl_transfer *t);

/* What a vault holds of the key. NONE also if the caller may not describe it. */
enum pl_copy {
    PL_COPY_NONE = 0,
    PL_COPY_ACTIVE,
    PL_COPY_FROZEN,
    PL_COPY_HANDED_OVER, /* frozen by a hand-over only */
    PL_COPY_DELETED,
    PL_COPY_DESTROYED,
};
/* KEYS_PENDING while the vault's operator can still undo its last change. */
PL_CHECKED pl_err pl_transfer_source_copy(enum pl_copy *out, const struct pl_transfer *t);
PL_CHECKED pl_err pl_transfer_target_copy(enum pl_copy *out, const struct pl_transfer *t);
/* Unfreezes, deletes or destroys the key at the source, with `statements`. */
PL_CHECKED pl_err pl_transfer_change_source(const struct pl_transfer *t, enum pl_op op);

/* A response, with the memory behind the message that was read from it. */
struct pl_transfer_reply {
    struct pl_hsm_result *result;
    struct pl_parsed parsed;
    struct pl_pub signer;
};
void pl_transfer_reply_free(struct pl_transfer_reply *r);
/* *out borrows from `r`. Free a zeroed *r in any case. */
PL_CHECKED pl_err pl_transfer_source_policy(struct pl_api_policy *out, struct pl_transfer_reply *r,
                                            const struct pl_transfer *t);

#endif
