/* For servers that keep a team's keys open. */
#ifndef PL_PRIVATE_RECORDS_H
#define PL_PRIVATE_RECORDS_H

#include "pleiad/key.h"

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

#endif
