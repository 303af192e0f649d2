/* Bringing keys back to their wanted state. The conventions of pleiad/sdk.h apply.
 *
 * The owner's commands record what they intend in DESCRIPTOR.wanted before they act. A repair asks
 * the vaults what they hold and does what is missing: it replaces copies whose vaults have left the
 * constellation, catches up copies that missed a change, finishes interrupted commands, deletes
 * former copies and removes vault profiles of builds that no vault runs. It has only its caller's
 * rights, and leaves to a person whatever is not safe to decide. */
#ifndef PL_PRIVATE_REPAIR_H
#define PL_PRIVATE_REPAIR_H

#include "private/key.h"

enum pl_repair_news {
    PL_REPAIR_ACTION = 1, /* an action was taken, or in a dry run would be */
    PL_REPAIR_LEFT,       /* something is still not as it is wanted */
    PL_REPAIR_FINISHED,   /* the last event of a key */
};

/* It is valid during the callback. */
struct pl_repair_event {
    enum pl_repair_news news;
    const char *key; /* for a value of a KV secret, that secret's path */
    /* The action that was taken, or that failed, such as "transfer"; otherwise "". pleiad-repair(1)
     * lists them. */
    const char *action;
    const uint8_t *vault_id; /* the vault concerned; may be NULL */
    /* For people. PL_REPAIR_LEFT gives the cause and what to do; KEY stands for the key's name. */
    const char *text;
    pl_err error;         /* PL_REPAIR_LEFT: its cause; otherwise NULL */
    unsigned actions;     /* of this key so far */
    unsigned left;        /* likewise */
    size_t keys;          /* that the call covers */
    bool replaces_shares; /* PL_REPAIR_ACTION: earlier descriptors no longer recover the secret */
};

struct pl_repair_order {
    const char *key;   /* a name in the folder, or the path of a descriptor; NULL: every key */
    bool dry_run;      /* change nothing, and report the actions that would be tried */
    bool changes_only; /* only finish changes of state and policy; move and remove no copy */
    unsigned jobs;     /* keys in progress at a time, up to 256; default 32 */
    /* Calls come from several threads, one at a time, and must not use the pl_hsm. May be NULL. */
    void (*report)(void *arg, const struct pl_repair_event *event);
    void *arg;
    /* For an administrator and every key: if most of the vaults that kept a team's records are
     * lost, go on from the newest copies in the others and in the folder. Later changes may be
     * lost. */
    bool accept_loss;
    bool records_only; /* without `key`: only give the team's records to vaults that lack them */
    /* Hears of the work before and after the keys, with `arg`, in the caller's thread. May be NULL.
     */
    void (*progress)(void *arg, const char *doing, uint64_t done);
};

/* Repairs one key, or every item of the inventory (private/inventory.h). A member who is no
 * administrator leaves out other members' KV secrets, and their keys if those are hidden. Blocks.
 * It may be interrupted and repeated, and applications can use the keys meanwhile. Errors:
 * KEYS_SOME if something is left of any key, NAME_UNKNOWN, CALL_ARGUMENT, and FILE_* of the folder.
 */
[[nodiscard]] pl_err pl_hsm_repair(struct pl_hsm *hsm, const struct pl_repair_order *order);

#endif
