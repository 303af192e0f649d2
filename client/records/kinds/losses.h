/* The loss report of private/restore.h: its record, and what it says about a failed call. */
#ifndef PL_CLIENT_RECORDS_KINDS_LOSSES_H
#define PL_CLIENT_RECORDS_KINDS_LOSSES_H

#include "client/records/kinds/tracked.h"
#include "private/restore.h"

/* The kinds of a loss_item. */
#define PL_LOSS_LOST      "lost"
#define PL_LOSS_BEHIND    "behind"   /* a repair derives these versions again */
#define PL_LOSS_REVERTED  "reverted" /* a KV secret has the backup's values in place of these */
#define PL_LOSS_REMOVED   "removed"  /* the backup has it, but the team's records no longer do */
#define PL_LOSS_DELETED   "deleted"  /* its deletion had become final, and an older backup has it */
#define PL_LOSS_OWNERS    "owners"   /* `last` keys of an application's data owners remain */
#define PL_LOSS_RENAMED   "renamed"  /* another key has its name, so it is tracked */

enum { PL_LOSSES_BYTES = 64 * 1024, PL_LOSSES_ITEMS = 1024 };

/* A report; zeroed if there is none. */
struct pl_losses {
    struct pl_api_loss_report m;
    struct pl_wr text;
    struct pl_parsed memory;
};
void pl_losses_free(struct pl_losses *l);
/* Free a zeroed *out in any case. JSON_*. */
PL_CHECKED pl_err pl_losses_parse(struct pl_losses *out, struct pl_span text);

/* Reads the record, whose report may still await its roster. Free a zeroed *out in any case. */
PL_CHECKED pl_err pl_losses_read(struct pl_losses *out, struct pl_hsm *hsm);
PL_CHECKED pl_err pl_losses_store(struct pl_hsm *hsm, struct pl_span text);
/* Stores a report in the record that is named by its digest; see followers.h. */
PL_CHECKED pl_err pl_losses_store_signed(struct pl_hsm *hsm, struct pl_span text);
/* Reads the report that the group covers, from the folder or the records. A zeroed *out stays empty
 * if neither has it. Free it in any case. */
PL_CHECKED pl_err pl_losses_read_signed(struct pl_losses *out, struct pl_hsm *hsm,
                                        const struct pl_api_team_group *group);
/* Records that the caller has followed the restore with this group. Any creator can occupy that
 * record, so that is no error; the member then needs to be excused. `out_stored` may be NULL. */
PL_CHECKED pl_err pl_losses_acknowledge(bool *out_stored, struct pl_hsm *hsm, const char *group);
/* Whether the report has this loss already. */
bool pl_losses_include(const struct pl_api_loss_report *m, const struct pl_api_loss_item *item);
/* The report of the last confirmed restore, which lives as long as `hsm`. NULL if there is none, or
 * if it cannot be read. It blocks once for each roster, and may change the thread's detail. */
const struct pl_losses *pl_losses_confirmed(struct pl_hsm *hsm);

struct pl_loss_versions {
    char text[48]; /* "version 2" or "versions 2 to 5" */
};
struct pl_loss_versions pl_loss_versions(const struct pl_api_loss_item *item);

/* The first loss of this name that includes the version, or with 0 any. `l` may be NULL. */
const struct pl_api_loss_item *pl_losses_find(const struct pl_losses *l, const char *name,
                                              bool path, uint32_t version);
/* Returns `e` with that loss as its detail. */
PL_CHECKED pl_err pl_losses_say(pl_err e, const struct pl_losses *l,
                                const struct pl_api_loss_item *item);
/* Takes the result of opening a key, and returns it with a better detail if a loss explains it, or
 * RESTORE_AWAITED. Blocks. */
PL_CHECKED pl_err pl_losses_explain_name(pl_err e, struct pl_hsm *hsm, const char *name);

/* What the vaults have shown of an item; see client/inventory/lost.h. */
enum pl_fate {
    PL_FATE_UNKNOWN = 0,
    PL_FATE_LOST,
    PL_FATE_SILENT, /* it is lost unless a vault that does not answer has it */
    PL_FATE_NOT_LOST,
};
/* A team's pl_hsm remembers that for a while under each roster, so that a client which repeats a
 * failing call does not make the vaults list their copies each time. `item` is not all zeros. */
bool pl_fate_recall(enum pl_fate *out, const struct pl_hsm *hsm, const uint8_t item[static 16]);
void pl_fate_remember(struct pl_hsm *hsm, const uint8_t item[static 16], enum pl_fate fate);

#endif
