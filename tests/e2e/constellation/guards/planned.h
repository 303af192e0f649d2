/* A planned change of a team's vaults, in memory. The tests are linked with all of `pleiad`, and
 * take the place of its main(). */
#ifndef PL_TESTS_E2E_CONSTELLATION_GUARDS_PLANNED_H
#define PL_TESTS_E2E_CONSTELLATION_GUARDS_PLANNED_H

#include "tools/constellation/constellation.h"

#include "deployment/team/rules/rows.h"

#define PRESENT_ROOT HEX("cc")

/* Starts again, with a letter for each vault:
 *
 *     s  stays            d  stays, but is down      o  stays, with another configuration
 *     r  leaves and runs  l  leaves and is down      j  joins
 *
 * Two witnesses are needed. The first byte of a vault's id is its position. */
struct constellation *planned_change(const char *vaults);
bool planned_is_down(size_t vault);
/* Gives the command this option. */
void planned_option(const char *name, const char *value);
/* These copy the text. */
void planned_roster(struct pl_span statement);
void set_evidence(struct member *m, struct pl_span evidence);

#endif
