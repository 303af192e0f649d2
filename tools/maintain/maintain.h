/* pleiad maintain. Only the backups, the archive and the list of announced requests outlive the
 * process, so it may be killed at any time. */
#ifndef PL_TOOLS_MAINTAIN_MAINTAIN_H
#define PL_TOOLS_MAINTAIN_MAINTAIN_H

#include "private/archive.h"
#include "private/backup.h"
#include "private/changes.h"
#include "tools/status/status.h"

#include <pthread.h>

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
    STEP_ARCHIVE,
    STEP_REPLACED,
    STEP_WEBHOOK,
    STEP_CLOSING,
    STEPS,
};

/* How often a chore may run, besides resting for nine times as long as it has worked. */
struct pace {
    /* After a success it rests at most this long, or as long as it has worked. 0: no such bound. */
    int64_t rest_max_ms;
    /* After so many runs in quick succession, it runs once in each period. 0: no such limit. */
    int64_t burst, period_ms;
    int64_t refilled_ms;         /* the monotonic time at which a full burst is possible again */
    int64_t reserve_refilled_ms; /* the same for a second allowance, which only urgent work uses */
    bool is_urgent;
    bool is_limiting; /* work has had to wait since the first was last full */
};

/* Work that recurs. */
struct chore {
    bool wanted;
    unsigned failures; /* in a row */
    int64_t done_s;    /* when it last ran, by the wall clock; 0: never */
    /* Monotonic times. It runs again only after both: the first limits its share of the time, and
     * the second is the pause after a failure. */
    int64_t rested_ms, retry_ms;
    struct pace pace;
};

struct archive {
    const char *folder; /* NULL: none is kept */
    unsigned days;      /* for which it keeps entries; 0: for ever */
    int64_t pruned_s;
    struct chore chore;
    struct pl_hsm *hsm; /* with the auditor's key */
    uint64_t serial;    /* of the roster under which that was opened */
    uint8_t key_sha256[32];
    struct pl_departures departures;
    bool is_current;    /* no record has changed since `departures` was read */
    bool has_names;     /* no key has changed since the descriptors were stored */
    bool is_behind;     /* a vault has more entries than the last run took */
    bool has_caught_up; /* that run took all proved entries of the vaults that serve */
    /* For each vault of `hsm`, where its log ended when a request was first seen. */
    struct goal {
        uint32_t asked;
        uint64_t end; /* 0: not known yet */
    } goal[PL_VAULTS_MAX];
};

struct maintainer {
    struct tool *t;
    struct tool_use use;
    const char *folder; /* of the backups; NULL: none are taken */
    int64_t interval_ms;
    struct pl_changes now;
    struct pl_key_changes keys; /* of the vaults in `now` */
    struct pl_good_backup good; /* the newest; date_s is 0 if there is none */
    struct chore repair, backup, verify, inventory, requests, webhook, closing;
    struct watch { /* the thread that repairs during a backup */
        pthread_t thread;
        int ended; /* an eventfd, which is written once the backup has ended; -1: no thread */
    } watch;
    struct archive archive;
    struct room {
        bool is_known;
        uint64_t backups; /* how many more of the newest one's size fit on the disk */
        uint64_t times_full;
    } room;
    uint64_t restrictions; /* pl_inventory_restrictions() of the last inventory */
    int64_t keys_read_s;   /* when the keys of waiting requests were last read */
    bool has_requests;     /* the last inventory has shown a waiting request */

    bool failing[STEPS];
    uint64_t failures[STEPS];
    size_t lines;        /* that the present step has reported about single items */
    struct pl_wr totals; /* the metrics of the last inventory; may be empty */
    struct pl_wr advice; /* what that inventory advised */
};

/* pass.c */
void maintain_begin(struct maintainer *m);
/* Does whatever is due. */
void maintain_pass(struct maintainer *m);

/* backups.c: each returns whether it has succeeded. */
bool maintain_back_up(struct maintainer *m);
bool maintain_verify(struct maintainer *m);
/* Updates m->good, and compares it with m->now. */
bool maintain_backup_is_due(struct maintainer *m);
/* Updates m->room, and warns when it becomes scarce. */
void maintain_measure_room(struct maintainer *m);

/* archive.c */
bool maintain_archive(struct maintainer *m); /* returns whether it has succeeded */
/* Whether an administrator waits to remove a vault. */
bool maintain_archive_is_awaited(struct maintainer *m);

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
