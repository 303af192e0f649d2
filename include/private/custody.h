/* Moving keys between vaults. The conventions of pleiad/sdk.h apply. A vault is named by
 * its id in hex, or by the first 8 or more digits. */
#ifndef PL_PRIVATE_CUSTODY_H
#define PL_PRIVATE_CUSTODY_H

#include "private/key.h"

/* A descriptor that is stored elsewhere than in a file, such as in a LUKS2 token. */
struct pl_descriptor_slot {
    const void *descriptor; /* as it is stored now */
    size_t descriptor_bytes;
    /* Replaces it atomically and durably, unless somebody else has changed it. It may be called
     * again with the same bytes. */
    pl_err (*save)(void *arg, const void *descriptor, size_t bytes);
    void *arg;
};

/* ---- Resharing ------------------------------------------------------------------------------- */

struct pl_reshare_order {
    /* The descriptor's file. With `slot` it is neither read nor written, and only gives its name to
     * the files beside it. */
    const char *descriptor;
    const struct pl_descriptor_slot *slot;
    const struct pl_anchor *anchor;
    const uint8_t *bound; /* 32 bytes that the key must be bound to; NULL: zeros */
    const char *name;     /* that the key must have; NULL: any that the anchor covers */
    unsigned k, n;        /* of the new shares; 0: as now */
    /* Vaults that get no new share. */
    const char *const *replace;
    size_t replaced;
    /* Members of `place` that get one first. If there are any, no other vault joins. */
    const char *const *add;
    size_t added;
    const struct pl_place *place; /* further vaults, and newer endpoints of the present ones */
    size_t places;
    /* The owner's grant; without one the caller must be the owner. POLICY_VERSION if its policy is
     * not the one in force; pleiad-key(1) says how they are compared. */
    const void *grant;
    size_t grant_bytes;
    struct pl_app *exporter;         /* the caller who recovers the secret; NULL: `app` */
    const struct pl_bytes *approval; /* approval files for that export */
    size_t approvals;
    unsigned vendors;     /* the new shares' TEEs are of at least so many vendors; 0: any */
    unsigned deadline_ms; /* of each step; 0: the defaults of pl_recover() and pl_split() */
};

/* Initialise it with (struct pl_reshare_outcome){}. */
struct pl_reshare_outcome {
    uint64_t generation; /* of the descriptor that is now in place */
    unsigned k, n;
    bool changed; /* false: no vault in `replace` held a share, so no new ones were made */
    bool resumed; /* an interrupted call was completed */
    /* Shares of earlier generations that are not known to be deleted, and how many of those are
     * frozen. */
    unsigned old_left, old_frozen;
    /* Enough shares of one earlier generation may still be active to recover the secret. */
    bool old_recoverable;
};

/* Recovers a split key, splits the same secret again, replaces the descriptor, and then deletes the
 * old shares, or freezes them if the caller may only do that. Present vaults keep a share unless
 * they are replaced or do not answer. Old and new shares do not combine.
 *
 * The stored descriptor recovers the key at every moment, and the same call completes an
 * interrupted one from DESCRIPTOR.next*. The old descriptor stays in DESCRIPTOR.retired-ID until
 * all its shares are deleted. Shares that are left are no error; see also pl_hsm_repair().
 *
 * Errors are those of pl_recover() and pl_split(), and CHANGE_ALONE when the vaults that stay do
 * not agree on the policy. pl_app_detail() says more. `report`, which may be NULL, is of the step
 * that failed, or else of the new shares. */
[[nodiscard]] pl_err pl_reshare(struct pl_app *app, const struct pl_reshare_order *order,
                                struct pl_reshare_outcome *out, struct pl_report *report);
/* Only the last step: deletes the shares that earlier calls left. RECOVER_FEW, and nothing is
 * deleted, unless k shares of the present descriptor are active. */
[[nodiscard]] pl_err pl_reshare_retire(struct pl_app *app, const struct pl_reshare_order *order,
                                       struct pl_reshare_outcome *out, struct pl_report *report);

/* ---- Handing over ---------------------------------------------------------------------------- */

enum pl_handed_over {
    PL_HANDED_OVER_ABSENT = 0, /* the action does not apply to this key; nothing was done */
    PL_HANDED_OVER_ALREADY,    /* the descriptor names the target and not the source */
    PL_HANDED_OVER_MOVED,
    PL_HANDED_OVER_ABORTED,
    PL_HANDED_OVER_SOURCE_DELETED, /* the source destroys its copy after seven days */
    PL_HANDED_OVER_SOURCE_DESTROYED,
};

enum pl_hand_over_action {
    /* Moves a typed key, or one share of a split key, and rewrites its descriptor. The target must
     * satisfy the anchor and one of the key's vault profiles. The source keeps a frozen copy.
     * After an interruption, the same call or pl_hsm_repair() finishes the move.
     * PLATFORM_TWICE if the target is on the machine of another share. */
    PL_HAND_OVER_MOVE = 0,
    /* Gives up an unfinished move: the source serves the key again. KEY_EXISTS if the target
     * answers and has it. A target that does not answer may keep a copy. */
    PL_HAND_OVER_ABORT,
    /* Deletes and destroys the copy at `from` of a key whose descriptor names `to` and not `from`,
     * provided that the key is active at `to`. A copy that is still active is only deleted. With
     * approvals, each call takes one of the two steps. */
    PL_HAND_OVER_DESTROY_SOURCE,
};

struct pl_hand_over_order {
    const char *from, *to; /* `to` is one of the places of the pl_hsm */
    enum pl_hand_over_action action;
    const struct pl_bytes *approval; /* signed files of pl_hsm_hand_over_request() */
    size_t approvals;
    /* 32 bytes that the key must be bound to, such as a disk; NULL: zeros. With `any_bound` it may
     * be bound to anything, and the caller must carry the new descriptor there. */
    const uint8_t *bound;
    bool any_bound;
    /* Skip the comparison of machines for holders of other shares that do not answer. */
    bool allow_unreachable;
    /* With a slot, the key's path only gives its name to the files beside it. */
    const struct pl_descriptor_slot *slot;
    unsigned jobs;  /* pl_hsm_hand_over_all(): keys in progress at a time, up to 256; 0: 32 */
    int64_t life_s; /* pl_hsm_hand_over_request(): as in pl_approval_order */
};

/* Performs the order for one key. The caller must be its only owner, and be allowed `describe`. */
[[nodiscard]] pl_err pl_hsm_hand_over_key(enum pl_handed_over *out, struct pl_hsm *hsm,
                                          const char *name_or_path,
                                          const struct pl_hand_over_order *order);

/* Reports one of `total` keys. Calls come from several threads, one at a time, and may use
 * pl_hsm_detail(). */
typedef void pl_hand_over_done(void *arg, const char *name, pl_err e, enum pl_handed_over how,
                               size_t total);
/* Performs the order for every key in the folder, in constant memory. A key's failure goes to
 * `done` only. If a vault is unreachable, locked or full, no further key is started and that error
 * is also returned. */
[[nodiscard]] pl_err pl_hsm_hand_over_all(struct pl_hsm *hsm,
                                          const struct pl_hand_over_order *order,
                                          pl_hand_over_done *done, void *arg);

/* Makes the approval file for the order's next step: hand_over, unfreeze, delete or destroy. It is
 * valid only for this key at this source, and for a move only to this target. */
[[nodiscard]] pl_err pl_hsm_hand_over_request(struct pl_hsm_result **out, struct pl_hsm *hsm,
                                              const char *name_or_path,
                                              const struct pl_hand_over_order *order);

#endif
