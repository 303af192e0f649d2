/* pl_backup_restore() in steps, so that only the administrator who leads a restore needs the
 * backups. Each step can be repeated. The conventions of private/backup.h apply. */
#ifndef PL_PRIVATE_RESTORING_H
#define PL_PRIVATE_RESTORING_H

#include "private/backup.h"

struct pl_span;
struct pl_wr;

struct pl_backup_source {
    char path[PL_HSM_PATH_SIZE];
    bool lacks_vaults;  /* they were down, and no recorded item needs them */
    uint64_t serial;    /* of the newest roster that one of its vaults says it had */
    uint8_t config[32]; /* the root that its roster names */
};
/* Verifies the newest backup in order->folder, without a vault. If that is faulty or is not this
 * team's, the detail names the fault and the newest whole backup. With order->force, only another
 * team's backup is an error. BACKUP_*, ROSTER_TEAM, FILE_*. */
pl_err pl_backup_examine(struct pl_backup_source *out, const struct pl_backup_order *order,
                         const uint8_t team[static 32]);
/* pl_team_state_learn() from the backups in order->folder, or from one backup and those beside it.
 * Unreadable rosters are skipped. ROSTER_FORK if the first has another history than the folder;
 * for any other backup, that is only reported as an event. */
pl_err pl_backup_learn(const char *folder, const struct pl_backup_order *order,
                       const uint8_t team[static 32]);

/* Whether the roster has replaced lost vaults, and confirms no restore of them. */
bool pl_restore_is_due(const struct pl_team *team);
/* Whether the vaults' signatures show that this backup was taken after the other one. */
bool pl_backup_is_later(const char *backup, const char *than);
/* Whether this backup has a lost vault whose successor has a confirmed restore of another one. */
bool pl_restore_has_passed_over(const struct pl_team *team, const char *backup);
/* Whether the roster confirms a restore of this backup, or of one in this folder of backups. */
bool pl_restore_has_used(const struct pl_team *team, const char *backups);

struct pl_restore_plan {
    char path[PL_HSM_PATH_SIZE]; /* of the backup that is restored */
    bool has_index, has_instance;
    struct pl_wr *backup; /* the caller's; it gets public JSON with all that the custodians need */
};
/* Chooses and verifies the backup for the successors that this request names. No vault is asked. */
pl_err pl_restore_plan(struct pl_restore_plan *out, struct pl_team *team,
                       const struct pl_approval *request, const struct pl_backup_order *order);
/* The same for the roster in force, but a backup that the custodians have begun to open is
 * preferred. It also sends the pages to each successor that has enough parts, and reports an event
 * for each successor. */
pl_err pl_restore_upload(struct pl_restore_plan *out, struct pl_team *team,
                         const struct pl_backup_order *order);
/* Sends the custodian's parts of a plan's backup, and gives their folder the instance id if it
 * lacks that. order->folder only names the plan in events, which have no numbers of keys. An event
 * has as many shares as its quorum once the successor has opened the backup. */
pl_err pl_restore_open(struct pl_custodian *custodian, struct pl_span backup,
                       const struct pl_backup_order *order);
/* TEAM_ROLE unless the caller may confirm a restore. */
pl_err pl_restore_require_admin(const struct pl_hsm *hsm);
/* Nobody vouches for the instance id in a backup or a restore file, and a review under a false one
 * would drop the team's records as unreadable. TEAM_FOLDER if some records do not open with the
 * folder's id, and no restored one does. */
pl_err pl_restore_check_instance(struct pl_hsm *hsm);

/* ---- Single items, for a team whose vaults have their quorum ----------------------------------
 */

struct pl_listed_order {
    const char *folder;      /* of backups, or one backup */
    const char *const *name; /* of items, or paths of descriptors and disks */
    size_t names;            /* 0: all lost items */
    bool force;              /* leave out a vault that does not answer, and a damaged file */
    void (*tell)(void *arg, const char *name, const char *text); /* `name` may be NULL */
    pl_err (*read)(struct pl_wr *out, const char *path); /* the descriptor of a file or a disk */
    void *arg;
};
struct pl_listed_outcome {
    enum {
        PL_LISTED_NOTHING, /* is lost */
        PL_LISTED_OPEN,    /* further custodians must open the backup */
        PL_LISTED_CONFIRM, /* the items have their names, and await the quorum's confirmation */
        PL_LISTED_WHOLE,   /* a whole restore has begun, or the vaults can do no other */
    } next;
    unsigned missing;            /* custodians */
    char path[PL_HSM_PATH_SIZE]; /* of the chosen backup; may be "" */
    struct pl_wr *plan;          /* the caller's; it gets the JSON for pl_restore_open() */
};
/* Takes each step that needs nobody else. It changes no other item, and can be repeated. Set
 * out->plan first. BACKUP_SUCCESSOR or NAME_UNKNOWN if no backup has an item, and STATE if the
 * item works. */
pl_err pl_restore_listed(struct pl_listed_outcome *out, struct pl_hsm *hsm,
                         const struct pl_listed_order *order);
/* The vaults that have copies from such a restore, as a roster confirms them, and so without a
 * date. A vault that does not answer is left out. */
pl_err pl_restore_awaiting(struct pl_hsm *hsm, struct pl_restored out[PL_VAULTS_MAX],
                           size_t *out_n);
/* Whether the newest roster confirms all that this vault reports. */
bool pl_restore_is_confirmed(const struct pl_hsm *hsm, const struct pl_restored *vault);
struct pl_listed_review {
    bool force; /* go on without a holder that has no restored copy and does not answer */
    void (*tell)(void *arg, const char *name, const char *news, bool returns);
    void *arg;
    size_t unnamed; /* out: the copies that belong to no item */
};
/* Names each item with such copies. If another copy or the item's record shows a later restriction,
 * the item stays frozen, and `news` says why. KEYS_SOME if a holder does not answer. */
pl_err pl_restore_review_listed(struct pl_listed_review *review, struct pl_hsm *hsm);
/* Whether the request adds the confirmation of a whole backup, or of listed copies. */
bool pl_restore_is_requested(const struct pl_approval *request);
/* For a signer of such a request, after pl_team_check(): CHANGE_OVERTAKEN unless the vaults report
 * the restores that the request confirms. It then reviews the listed copies, and names their items
 * in the request's text. Nobody can sign for such copies without this. */
pl_err pl_restore_check_request(struct pl_approval *request, const char *folder, bool force);

#endif
