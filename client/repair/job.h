/* The state of a repair and of its job for one item, and what a job reports to the caller. */
#ifndef PL_CLIENT_REPAIR_JOB_H
#define PL_CLIENT_REPAIR_JOB_H

#include "client/repair/surveyed.h"
#include "private/repair.h"

struct repair {
    struct pl_run run;
    struct pl_repair_order order;
    pthread_mutex_t lock;        /* guards `left`, and calls of order.report */
    size_t left;                 /* keys with something left */
    struct pl_health *inventory; /* its items are sorted by_source; NULL for one key */
    struct pl_surveyed surveyed;

    _Atomic int64_t troubled_ms;         /* when a vault first failed an action; 0: none has */
    bool is_member, is_admin, maintains; /* the caller; an administrator also maintains */
};

struct job {
    struct repair *repair;
    struct pl_repair_event event;
    struct pl_custody custody;          /* of its key */
    struct pl_run renewed;              /* the vaults as a further attempt sees them */
    const struct pl_health_entry *item; /* that the key is, or is a value of; may be NULL */
};

/* The other member who made the item's record; NULL if it is the caller's, or has no record. */
const char *pl_other_maker(const struct pl_health *h, const struct pl_health_entry *item);

/* These count an event, and pass it to the caller: an action, something that is left, and the end
 * of the job. */
void pl_job_did(struct job *j, const char *action, const char *format, ...)
    __attribute__((format(printf, 3, 4)));
void pl_job_leave(struct job *j, pl_err e, const char *format, ...)
    __attribute__((format(printf, 3, 4)));
void pl_job_finish(struct job *j);
/* The `acted` of a custody order whose argument is the job. */
void pl_job_on_action(void *arg, struct pl_action a);
/* Reports that something is left. The text begins with `what`. */
void pl_job_report_error(struct job *j, const char *what, const struct pl_left *left);
/* The same for the thread's failure, unless `e` is success. */
void pl_job_report_failure(struct job *j, const char *what, pl_err e);
/* Reports everything that the custody loop has left. */
void pl_job_report_left(struct job *j, struct pl_custody *c);

/* repair.c. Opens and settles a key, and waits for vaults that are restarting. It leaves the key
 * open, with whatever the last attempt has left. */
PL_CHECKED pl_err pl_job_settle(struct job *j, const struct pl_custody_order *order);
void pl_job_exchange_cards(struct job *j, const struct pl_descriptor *d);

#endif
