/* The firmware's TPM event log. The vault image serves it while it waits for enrolment or is
 * locked, so that an administrator can see why its PCRs differ from the prediction. */
#ifndef PL_DAEMONS_COMMON_BOOT_EVENTS_H
#define PL_DAEMONS_COMMON_BOOT_EVENTS_H

#include "base/base.h"

#define PL_BOOT_EVENTS_PATH "/v1/enrolment/events"

enum { PL_BOOT_EVENTS_BYTES = 256 * 1024 };

/* Appends the file that PLEIAD_TPM_EVENT_LOG names. NO_ROUTE without that variable or a TPM log. */
PL_CHECKED pl_err pl_boot_events(struct pl_wr *out);

#endif
