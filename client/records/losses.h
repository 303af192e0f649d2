/* The loss report of pleiad/restore.h: its record, and what it says about a failed call. */
#ifndef PL_CLIENT_RECORDS_LOSSES_H
#define PL_CLIENT_RECORDS_LOSSES_H

#include "client/records/register.h"
#include "pleiad/restore.h"

/* The kinds of a loss_item. */
#define PL_LOSS_LOST      "lost"
#define PL_LOSS_BEHIND    "behind"   /* a repair derives these versions again */
#define PL_LOSS_REVERTED  "reverted" /* a KV secret has the backup's values in place of these */
#define PL_LOSS_REMOVED   "removed"  /* the backup has it, but the team's records no longer do */
#define PL_LOSS_OWNERS    "owners"   /* `last` keys of an application's data owners remain */
#define PL_LOSS_RENAMED   "renamed"  /* another key has its name; it is tracked with this suffix: */
#define PL_RENAMED_SUFFIX "@restored"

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
/* The report of the last confirmed restore, which lives as long as `hsm`. NULL if there is none, or
 * if it cannot be read. It blocks once for each roster, and may change the thread's detail. */
const struct pl_losses *pl_losses_confirmed(struct pl_hsm *hsm);

struct pl_loss_versions {
    char text[48]; /* "version 2" or "versions 2 to 5" */
};
struct pl_loss_versions pl_loss_versions(const struct pl_api_loss_item *item);

/* Both take the result of a blocking call, and return it with a better detail if a loss explains
 * it, or RESTORE_AWAITED. The first is for opening a key, and the second for using it. */
PL_CHECKED pl_err pl_losses_explain_name(pl_err e, struct pl_hsm *hsm, const char *name);
PL_CHECKED pl_err pl_losses_explain_key(pl_err e, const struct pl_hsm_key *key);

#endif
