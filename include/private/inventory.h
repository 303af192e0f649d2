/* Everything that a constellation holds, and whether it is safe. An inventory is a
 * report of private/drill.h, whose conventions apply. Its "keys" are items: named keys and split
 * secrets, KV secrets by path, tracked disks and descriptors, and one item for all data owners'
 * keys of each application. */
#ifndef PL_PRIVATE_INVENTORY_H
#define PL_PRIVATE_INVENTORY_H

#include "private/drill.h"

struct pl_inventory_order {
    unsigned deadline_ms; /* of each request; default: a third of that of the pl_hsm */
    /* Further vaults to ask, such as one that has left the list and is about to be retired. */
    const struct pl_place *place;
    size_t places;
    /* Hears how many records or copies have been read, in the caller's thread. May be NULL. */
    void (*progress)(void *arg, const char *doing, uint64_t done);
    void *arg;
    /* A sole owner sees only the copies that their key may list. With the file of the operator's
     * key, the vaults show all. May be NULL. */
    const char *operator_key;
};

/* Compares the team's records and the folder's descriptors with the copies in the vaults, in both
 * directions. A silent vault or a damaged descriptor is no error: the report names it, and counts
 * nothing as absent because of it. Blocks. `order` may be NULL. Free *out with pl_health_free().
 * Errors: CALL_ARGUMENT without a folder, FILE_*. */
[[nodiscard]] pl_err pl_inventory_take(struct pl_health **out, struct pl_hsm *hsm,
                                       const struct pl_inventory_order *order);
/* A quicker one for finding tracked items: it needs no folder, may lack KV secrets, and has no
 * summary. deadline_ms is that of each request, or 0. RECORD_FEW if a record may have been missed.
 */
[[nodiscard]] pl_err pl_inventory_of_keys(struct pl_health **out, struct pl_hsm *hsm,
                                          unsigned deadline_ms);

struct pl_inventory_vault {
    const struct pl_place *place;
    pl_err error; /* why it does not serve; NULL if it does */
    bool listed;  /* it has shown the caller some or all of its copies */
    /* It has shown all of them. Only administrators see everything. */
    bool complete;
    /* Live copies that no descriptor explains, including former copies of an item that is lost. */
    size_t unaccounted;
};

/* What a piece of advice asks for. */
enum pl_advice_kind {
    PL_ADVICE_OTHER = 0,
    PL_ADVICE_NAME,    /* one administrator could give, or has given, a key's name to another key */
    PL_ADVICE_SILENT,  /* a vault does not answer: start it, or wait for it */
    PL_ADVICE_RESTART, /* a vault serves again only after a restart */
    PL_ADVICE_REPEAT,  /* a change is unfinished, and its own command may have to be repeated */
    PL_ADVICE_TRACK,   /* copies are unaccounted until their disk or descriptor is tracked */
};

/* One problem, which may concern many items, and its remedy. */
struct pl_advice {
    /* What it means for the whole: PL_HEALTH_OK if it is only a warning. */
    enum pl_health_status status;
    const char *text;
    const char *command; /* words in capitals are for the user to fill in; may be "" */
    const char *as;      /* the member who must run it; "" if the text says, or anybody may */
    enum pl_advice_kind kind;
    bool repairs; /* `command` is a plain repair of everything, which a maintainer can run */
};

struct pl_inventory_summary {
    const char *team, *member, *role; /* the team's name and the caller; "" if there is none */
    unsigned administrators, quorum, custodians;
    enum pl_health_status status; /* the worst of the advice */

    size_t vaults; /* those of the constellation, and then those of the order */
    const struct pl_inventory_vault *const *vault;
    unsigned members, serving; /* of the constellation's vaults */
    int witness_margin;        /* how many more may fail as witnesses; INT_MAX without any */
    unsigned may_fail;         /* how many more may fail while all that works keeps working */

    size_t count[PL_ITEM_CLASSES][PL_VERDICTS];
    size_t unaccounted; /* copies */
    size_t stale;       /* those of the team, from before a vault left: they may lack siblings */
    /* What could not be read, so that items may be missing from the report; "" if nothing. */
    const char *unreadable;
    bool records_unread; /* any item may be missing: too few vaults answer, or the caller is no
                            member */

    int64_t backup_s;     /* when the last stored backup began; 0: none is known */
    size_t not_backed_up; /* items */

    size_t pieces; /* of advice, the most serious first */
    const struct pl_advice *const *advice;

    bool awaiting_restore; /* most vaults were lost, and the quorum has not confirmed a restore */
    const char *losses;    /* the last restore's report as JSON (private/restore.h); "" if none */

    /* No vault has shown a backup's receipt, but one that is silent or has left may have had one.
     */
    bool backup_unknown;
    unsigned sealed; /* vaults that are known to refuse backups */
};
/* NULL unless the report is from pl_inventory_take(). */
const struct pl_inventory_summary *pl_inventory_summary(const struct pl_health *h);
/* The summary as the JSON object of pleiad-status(1), with or without its member "items". */
[[nodiscard]] pl_err pl_inventory_json(struct pl_hsm_result **out, const struct pl_health *h,
                                       bool with_items);

struct pl_judgement {
    enum pl_item_verdict verdict;
    int margin;
    bool affected; /* one of the vaults that were left out has a copy of it, or may have */
    bool loses;    /* without them it is lost, or a further version of a KV secret is */
    /* It can still decrypt, but it needs a further member to encrypt. */
    bool only_unwraps;
    size_t owners_lost; /* how many data owners' keys it `loses` */
};
/* Judges an item of the report as if these n vaults were gone for good, and with `and_silent` also
 * those that did not answer. It does no I/O. Whether the remaining vaults can witness each other
 * depends on their next configuration: see pl_witness_margin(). */
struct pl_judgement pl_inventory_judge(const struct pl_health *h, const struct pl_key_health *item,
                                       const struct pl_place *without, size_t n, bool and_silent);

/* Whether this item of an inventory is a split secret whose lost shares the vaults can rebuild
 * without a reader. */
bool pl_inventory_is_rebuildable(const struct pl_key_health *item);

struct pl_owners_keys {
    const char *application; /* NULL unless the item stands for data owners' keys */
    const size_t *count;     /* of the keys with each verdict */
};
struct pl_owners_keys pl_inventory_owners(const struct pl_key_health *item);

/* A planned change of the vaults. One that is updated both leaves and joins. */
struct pl_vaults_change {
    const struct pl_place *leaves;
    size_t leaving;
    unsigned joining;
    /* How many of those that join fit this JSON array of vault profiles, and are sealed if needed.
     */
    unsigned (*accepted)(const void *arg, const char *profiles, bool sealed);
    const void *arg;
};
/* How many data owners' keys of this item would lose a replica that only a new grant of their owner
 * could bring back. It does no I/O. */
size_t pl_inventory_stranded(const struct pl_health *h, const struct pl_key_health *item,
                             const struct pl_vaults_change *change);

/* How many more of `serving` vaults may fail, if each needs `needed` others to cosign its log. It
 * is negative if they have lost that quorum. */
static inline int pl_witness_margin(size_t serving, unsigned needed)
{
    return (int)serving - 1 - (int)needed;
}

/* Verifies a descriptor that is kept outside the folder, such as a disk's, and records it in the
 * team's vaults or a sole owner's folder. Inventories then judge it under `label`, which has 1 to
 * 255 bytes. Blocks. Errors: NAME_TAKEN if another item has that name, DESCRIPTOR_FORM, ANCHOR_*,
 * RECORD_*, CALL_ARGUMENT, FILE_*. */
[[nodiscard]] pl_err pl_inventory_track(struct pl_hsm *hsm, struct pl_bytes descriptor,
                                        const char *label);
/* Whether the caller is an application of an upgraded team, whose pl_split() and pl_reshare() track
 * their descriptors themselves. pl_split_start() does not. */
bool pl_app_tracks_splits(const struct pl_app *app, const struct pl_anchor *anchor);
/* Whether this item of the inventory has earlier or abandoned shares of the descriptor's secret. */
bool pl_inventory_is_earlier(const struct pl_key_health *item, const struct pl_health *h,
                             struct pl_bytes descriptor);
/* Stops tracking every descriptor with this label. Its copies stay. Blocks. NAME_UNKNOWN. */
[[nodiscard]] pl_err pl_inventory_untrack(struct pl_hsm *hsm, const char *label);
/* The same for a team's lost item, by its name in the inventory, and for its lost earlier shares.
 * Blocks. Errors: NAME_UNKNOWN, TEAM_ROLE unless the caller is an administrator, RESTORE_AWAITED,
 * RECORD_*, and STATE if a vault has a copy or may have one. */
[[nodiscard]] pl_err pl_inventory_give_up(struct pl_hsm *hsm, const char *name);

/* If the item is the earlier shares of a tracked secret whose later ones are lost or deleted, the
 * name of that secret. Otherwise NULL. */
const char *pl_inventory_outlasted_name(const struct pl_key_health *item);
/* If the vaults show too few of this tracked descriptor's shares, and earlier ones remain, the name
 * of those. Otherwise NULL. */
const char *pl_inventory_last_resort(const struct pl_health *h, struct pl_bytes descriptor);
/* Whether it is tracked, and only its user can give it new replicas or reshare it. */
bool pl_inventory_is_users(const struct pl_key_health *item);
/* Whether the pins of some name are contested or forged. */
bool pl_inventory_has_wrong_pin(const struct pl_health *inventory);
/* Whether its record says that its first split has never succeeded, and a vault that was to get a
 * share confirms that it has none. */
bool pl_inventory_is_unfinished_split(const struct pl_key_health *item);
/* Whether most of the vaults that kept the team's records have left. */
bool pl_inventory_has_lost_records(const struct pl_health *h);
/* Whether the item, or the KV key that it needs, was deleted on request. */
bool pl_inventory_is_deleted(const struct pl_key_health *item);
/* How many data owners' keys of this item their owners have deleted. */
size_t pl_inventory_owners_deleted(const struct pl_key_health *item);

/* The vendor or cloud provider of all vaults, or of enough vaults to open the others. It could use
 * every key, whatever that key's threshold. */
struct pl_dominant_vendor {
    const char *name;          /* as from pl_claims_vendor(); NULL if there is none */
    unsigned vaults, answered; /* its own vaults, and all whose vendor is known */
};
struct pl_dominant_vendor pl_inventory_dominant_vendor(const struct pl_health *h);
/* One line that says how many members each vendor has, and which vendors could use the key alone.
 * *out is NULL for a whole key, or if there is a dominant vendor. Blocks while it asks the vaults.
 */
pl_err pl_key_own_vendors(struct pl_hsm_key *key, struct pl_hsm_result **out);

#endif
