/* Which cloud providers host a team's vaults, for those who propose or sign a change of them. */
#ifndef PL_TOOLS_CONSTELLATION_PROVIDERS_H
#define PL_TOOLS_CONSTELLATION_PROVIDERS_H

#include "private/approval.h"
#include "tools/tool.h"

struct constellation;

/* Refuses a planned change that gives one provider a majority, unless it is forced. Returns -1 to
 * go on, or the exit code of the error that it has reported. */
int providers_check(const struct constellation *c);
/* Appends the new vaults' providers, and a warning of any that hosts too many, to c->team.caveat.
 * Signers who cannot ask the vaults, as in the console, see only this claim. */
void providers_tell_signers(struct constellation *c);
/* For a request that adds or removes vaults of a team with TPMs, asks the vaults themselves, and
 * prints each new one's provider and those warnings. It says so if it cannot verify a vault. */
void providers_show(FILE *out, const struct tool *t, const struct pl_approval *request);

#endif
