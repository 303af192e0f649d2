/* What an exchange learns from the replicas that fail it: whether to try them all again, and what
 * to tell the caller. These run in the I/O thread. */
#ifndef PL_CLIENT_HSM_REDIAL_H
#define PL_CLIENT_HSM_REDIAL_H

#include "client/hsm/hsm.h"

/* Records that the replica in use has certainly not performed the request. */
void pl_redial_note(struct pl_exchange *x, const struct pl_report_vault *seen);
/* After every replica has failed: is there reason to expect more from another round? */
bool pl_redial_is_due(struct pl_hsm *hsm, struct pl_exchange *x);
/* Writes a detail about all replicas if they are down or have lost their quorum. */
bool pl_redial_explain(char out[static PL_DETAIL_SIZE], const struct pl_exchange *x, pl_err why);

#endif
