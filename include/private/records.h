/* For servers that keep a team's keys open. */
#ifndef PL_PRIVATE_RECORDS_H
#define PL_PRIVATE_RECORDS_H

#include "private/key.h"

enum pl_record_check {
    PL_RECORD_UNCHECKED = 0, /* the vaults were not asked, and `meanwhile` has not run */
    PL_RECORD_CHANGED,       /* or the vaults could not confirm that it has not */
    PL_RECORD_UNCHANGED,     /* pl_hsm_sync() would have nothing to do */
};

/* Asks the vaults whether the record of a key is as this pl_hsm has last read or written it. That
 * takes one round trip and no lock, and the answers carry no descriptor. `meanwhile`, which may be
 * NULL, runs in the caller's thread during that round trip, and may contact vaults. */
enum pl_record_check pl_hsm_check_record(struct pl_hsm *hsm, const char *name,
                                         void (*meanwhile)(void *arg), void *arg);

/* What the vaults have said about changes of records. Threads may share it. NULL without memory. */
struct pl_record_feed;
struct pl_record_feed *pl_record_feed_new(void);
void pl_record_feed_free(struct pl_record_feed *feed);
/* Asks each vault what has changed since the last poll, which takes one or two round trips. Only
 * one thread may poll. A poll that fails leaves the feed as it was. */
void pl_record_feed_poll(struct pl_record_feed *feed, struct pl_hsm *hsm);

/* pl_hsm_check_record() without a request: how long ago the feed has last shown that the record is
 * unchanged. The age is unknown unless it is below `most_ms`. */
enum { PL_RECORD_AGE_UNKNOWN = -1 };
int64_t pl_hsm_record_age_ms(struct pl_hsm *hsm, struct pl_record_feed *feed, const char *name,
                             int64_t most_ms);

#endif
