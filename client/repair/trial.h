/* The part of a drill that uses a threshold key. */
#ifndef PL_CLIENT_REPAIR_TRIAL_H
#define PL_CLIENT_REPAIR_TRIAL_H

#include "client/inventory/health.h"

/* Uses the key with each member that is still ready, and fails those with which that goes wrong. */
PL_CHECKED pl_err pl_health_exercise_members(struct pl_health *h, struct pl_health_entry *e,
                                             const struct pl_survey *s, struct pl_span descriptor);

#endif
