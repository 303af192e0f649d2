/* The TPMs that a team's roster lists. The profile of each enrolment authority lists the TPMs of
 * all vaults, so that a host can get a certificate from another authority without a new roster. */
#ifndef PL_TOOLS_CONSTELLATION_TPMS_H
#define PL_TOOLS_CONSTELLATION_TPMS_H

#include "tools/constellation/constellation.h"

#define LIST_TPMS_OPT                                                                              \
    {                                                                                              \
        .name = "list-tpms", .arg = TOOL_FLAG,                                                     \
        .help = "list the vaults' TPMs in a team's roster, so that any administrator can enrol"    \
    }

/* False with a sealed vault: data owners' grants copy the profiles, and would refuse every
 * replacement. */
bool tpms_can_be_listed(const struct record *r);
/* Whether the next roster lists them: because the present one does, because it has no TPM yet, or
 * on request. */
bool tpms_are_listed(const struct constellation *c);
/* Sets c->new_tpms, once the members are planned. Returns -1, or an exit code. */
int tpms_plan(struct constellation *c);
/* Puts the list into each profile of an enrolment authority. A vault that leaves is listed until it
 * is retired. It changes nothing unless every vault that stays has shown its evidence. */
PL_CHECKED pl_err tpms_put(struct profiles *profiles, const struct constellation *c);
/* Whether a profile in the roster's canonical statement lists the TPM with this hex digest. */
bool tpms_has(struct pl_span statement, const char *digest);

#endif
