/* Bringing single items back from a backup while the vaults serve. The leader
 *
 *  1. chooses the items and a backup that has them (listed_choice.c),
 *  2. has each vault open that backup, and reads its records (listed_passes.c),
 *  3. lists the items' copies, which the vaults take as frozen ones,
 *  4. gives each item its name (listed.c), and
 *  5. asks the quorum to confirm the copies that await that (awaiting.c). */
#ifndef PL_CLIENT_BACKUP_LISTED_H
#define PL_CLIENT_BACKUP_LISTED_H

#include "client/backup/backup.h"
#include "client/inventory/owners.h"
#include "client/records/register/pins.h"
#include "private/restoring.h"

/* ---- listed_passes.c: vaults are numbered as in the team's roster -----------------------------
 */

struct pl_listed_vaults {
    struct pl_hsm *hsm;
    const struct pl_roster *roster;
    struct pl_replica *replica;
    uint64_t answered;
    struct pl_listed_vault {
        struct pl_api_listed_status m;
        struct pl_parsed memory;
        struct pl_hsm_result *answer;
    } at[PL_VAULTS_MAX];
};
/* Asks each vault for its status. One that fails is no error. Free *out in any case. */
PL_CHECKED pl_err pl_listed_ask(struct pl_listed_vaults **out, struct pl_hsm *hsm);
void pl_listed_vaults_free(struct pl_listed_vaults **all);
/* The error of the first of these vaults that has not answered. */
PL_CHECKED pl_err pl_listed_require(const struct pl_listed_vaults *all, uint64_t vaults);
/* Whether this vault's status lists the copy as one that awaits a confirmation. */
bool pl_listed_awaits(const struct pl_listed_vaults *all, const uint8_t vault_id[static 32],
                      const uint8_t handle[static 16]);
/* Makes the vaults forget the backup that they have open. They do that within a day anyway. */
void pl_listed_close_all(const struct pl_listed_vaults *all);

/* A backup, and the file that each vault gets of it: its own, or else a predecessor's. */
struct pl_listed_source {
    struct pl_backup_set set;
    uint64_t vaults;
    const uint8_t *from[PL_VAULTS_MAX];
    struct pl_parts parts[PL_VAULTS_MAX];
};
/* Free *out in any case. */
PL_CHECKED pl_err pl_listed_source_open(struct pl_listed_source **out,
                                        const struct pl_roster *roster, const char *path);
void pl_listed_source_free(struct pl_listed_source **source);
/* The vaults that have a custodian's share of this backup, or its key. */
uint64_t pl_listed_begun(const struct pl_listed_vaults *all, const struct pl_listed_source *source);

/* One pass over the pages, which lists `handles` and `application`, or else reads the records. */
struct pl_listed_pass {
    uint64_t vaults;
    struct pl_span handles;
    const char *application; /* may be NULL */
    /* Gets each unguarded record that opens, and may take *value over. */
    pl_err (*record)(void *arg, struct pl_value *value);
    /* Gets each pin that a vault's file has for a name, and may take *pin over. */
    pl_err (*pin)(void *arg, size_t vault, const char *name, struct pl_shown_pin *pin);
    void *arg;
};
enum { PL_LISTED_PASS_BYTES = 8192 * 16 }; /* of handles */
PL_CHECKED pl_err pl_listed_run(const struct pl_listed_vaults *all,
                                const struct pl_listed_source *source,
                                const struct pl_listed_pass *pass);

/* ---- listed_choice.c ------------------------------------------------------------------------- */

struct pl_wanted_item {
    const char *name;
    /* What the team still has under that name, unless that is another item; may be NULL. */
    const struct pl_health_entry *entry;
    struct pl_span file;     /* a descriptor that the user has named, which no record may have */
    const char *application; /* whose data owners' keys are meant; otherwise NULL */
    /* The id of the key or split; zeros if any will do that has this name and is not in use. */
    uint8_t subject[16];
    size_t digits;    /* that the user has given of the subject, after NAME.deleted- */
    bool is_begun;    /* its copies await a confirmation */
    bool was_deleted; /* it seems lost, but a backup shows that it was deleted */
    bool is_saved;    /* the chosen backup has it, or may have it */

    struct pl_value record; /* the backup's; see listed.c */
    unsigned rank;
    struct pl_backup_pins {
        char name[PL_HSM_NAME_MAX + 1]; /* of their record */
        struct pl_shown_pin at[PL_VAULTS_MAX];
    } *pins; /* of its name in the backup; may be NULL */
};

struct pl_listed_choice {
    struct pl_health *inventory;
    const struct pl_listed_vaults *vaults;
    struct pl_wanted_item *item;
    size_t n;
    char path[PL_HSM_PATH_SIZE]; /* of the backup; "" if none has an item that is not begun */
};
/* For order->name, or else for all lost items. Set the first two members. */
PL_CHECKED pl_err pl_listed_choose(struct pl_listed_choice *c, const struct pl_listed_order *order);
void pl_listed_choice_free(struct pl_listed_choice *c);
/* Whether a backup beside the chosen one is later, and has this item too. */
bool pl_listed_has_later(char out[static PL_HSM_PATH_SIZE], const struct pl_listed_choice *c,
                         const struct pl_wanted_item *item);
/* The error for an item that no backup has. */
PL_CHECKED pl_err pl_listed_explain_missing(const struct pl_listed_choice *c,
                                            const struct pl_wanted_item *item);
/* The item with this id if it works or is frozen on request; otherwise NULL. */
const struct pl_health_entry *pl_listed_living(const struct pl_listed_choice *c,
                                               const uint8_t subject[static 16]);

/* ---- awaiting.c ------------------------------------------------------------------------------ */

/* How many copies of this item or part await a confirmation. */
size_t pl_listed_count_awaiting(const struct pl_listed_vaults *all,
                                const struct pl_health_entry *item);
/* Keeps one copy frozen although the quorum confirms its restore, with pl_review_freeze(). */
PL_CHECKED pl_err pl_listed_hold_back(struct pl_hsm *hsm, const struct pl_place *place,
                                      const uint8_t handle[static 16],
                                      const struct pl_api_operation *freeze);

#endif
