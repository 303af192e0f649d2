/* What a name must satisfy when it is first given, beyond what a vault demands of it. */
#ifndef PL_PRIVATE_NEW_NAME_H
#define PL_PRIVATE_NEW_NAME_H

#include "private/key.h"

static inline bool pl_may_be_new_name(const char *name) { return name[0] != '-'; }

/* POLICY_NAME for a name that a command line would take for an option. Never apply it to a name
 * that exists, which must stay reachable. */
pl_err pl_check_new_name(const char *name);

#endif
