/* pleiad maintain. Only the backups outlive the process, so it may be killed at any time. */
#ifndef PL_TOOLS_MAINTAIN_MAINTAIN_H
#define PL_TOOLS_MAINTAIN_MAINTAIN_H

#include "pleiad/backup.h"
#include "pleiad/changes.h"
#include "tools/status/status.h"

enum { HOUR_S = 3600, DAY_S = 24 * HOUR_S };

/* What can fail. Each is a label of the metrics. */
enum step {
    STEP_VAULTS,
    STEP_REPAIR,
    STEP_BACKUP,
    STEP_REHEARSAL,
    STEP_UPLOAD,
    STEP_VERIFY,
    STEP_INVENTORY,
    STEP_REQUESTS,
    STEPS,
};

/* Work that recurs. */
struct chore {
    bool wanted;
    unsigned failures; /* in a row */
    int64_t done_s;    /* when it last ran, by the wall clock; 0: never */
    /* Monotonic times. It runs again only after both: the first limits its share of the time, and
     * the second is the pause after a failure. */
    int64_t rested_ms, retry_ms;
};

struct maintainer {
    struct tool *t;
    struct tool_use use;
    const char *folder; /* of the backups; NULL: none are taken */
    int64_t interval_ms;
    struct pl_changes now;
    struct pl_good_backup good; /* the newest; date_s is 0 if there is none */
    struct chore repair, backup, verify, inventory, requests;
    /* The monotonic time at which it could again take a full burst of backups; see pass.c. */
    int64_t refilled_ms;
    int64_t reserve_refilled_ms; /* the same for the further backups that restrictions may cause */
    uint64_t restrictions;       /* pl_inventory_restrictions() of the last inventory */
    bool has_restriction;        /* that has changed, and no backup has followed */
    bool is_limiting;            /* it has said that backups wait for that */
    int64_t keys_read_s;         /* when the keys of waiting requests were last read */
    bool has_requests;           /* the last inventory has shown a waiting request */

    bool failing[STEPS];
    uint64_t failures[STEPS];
    size_t lines;        /* that the present step has reported about single items */
    struct pl_wr totals; /* the metrics of the last inventory; may be empty */
    struct pl_wr advice; /* what that inventory advised */
};

/* pass.c: does whatever is due. */
void maintain_pass(struct maintainer *m);

/* backups.c: each returns whether it has succeeded. */
bool maintain_back_up(struct maintainer *m);
bool maintain_verify(struct maintainer *m);
/* Updates m->good, and compares it with m->now. */
bool maintain_backup_is_due(struct maintainer *m);

/* report.c */
/* Prints one line. `e` is NULL unless it is about a failure. */
void maintain_say(struct maintainer *m, const char *event, pl_err e, const char *format, ...)
    __attribute__((format(printf, 4, 5)));
/* Records how a step has ended, prints a failure with its detail, and returns whether e is PL_OK.
 */
bool maintain_outcome(struct maintainer *m, enum step step, pl_err e, const char *detail);
/* Keeps an inventory's metrics, and prints the advice that the previous one did not give. */
PL_CHECKED pl_err maintain_report_inventory(struct maintainer *m, const struct pl_health *h);
PL_CHECKED pl_err maintain_write_metrics(const struct maintainer *m, const char *path);

/* Whether so many seconds have passed since `then_s`, or the clock has been set back. */
bool maintain_is_older(int64_t then_s, int64_t seconds);

#endif
