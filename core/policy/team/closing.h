/* Ending what an approval has replaced. docs/review/protocols/roster.md gives the rules.
 *
 * During a change, a roster accepts the replaced builds, machines and configuration beside the new
 * ones. A *closing roster* withdraws them afterwards. It differs from its predecessor only in its
 * place in the chain and by narrower vault profiles, so one administrator or maintainer may sign
 * it. */
#ifndef PL_POLICY_TEAM_CLOSING_H
#define PL_POLICY_TEAM_CLOSING_H

#include "policy/team/roster.h"

/* The annex's lists of measurements and of machines that the quorum has replaced. */
#define PL_REPLACED_BUILDS   "replaced_builds"
#define PL_REPLACED_MACHINES "replaced_machines"

/* One of those lists, as a JSON array; empty if there is none, or if the roster lacks its annex. */
struct pl_span pl_roster_replaced(const struct pl_roster *r, const char *list);
/* Whether its profiles accept another configuration than the one that it names. */
bool pl_roster_accepts_former_config(const struct pl_roster *r);

/* Appends a canonical profile without the measurements, machines and configurations in the JSON
 * array `values`, and without debug mode unless `keeps_debug`. It appends nothing if the profile
 * would accept no vault. */
PL_CHECKED pl_err pl_profile_without(struct pl_wr *out, struct pl_span profile,
                                     struct pl_span values, bool keeps_debug);

/* Whether `next`, which descends from `now`, has the form and the signature of a closing roster.
 * This needs no annex, so every verifier of a chain can check it. */
bool pl_roster_closes(const struct pl_roster *now, const struct pl_roster *next);
/* What a vault also requires of such a roster: the team is upgraded, the quorum has signed `now`,
 * and `next` withdraws only what `now` has replaced. ROSTER_QUORUM, NO_MEMORY. */
PL_CHECKED pl_err pl_closing_check(const struct pl_roster *now, const struct pl_roster *next);

/* Whether fewer than the quorum have signed this roster, which a chain has accepted. */
bool pl_roster_is_closing(const struct pl_roster *r);
bool pl_chain_ends_closing(const struct pl_chain *chain);
/* The length of the chain without the closing rosters at its end. */
size_t pl_chain_decided(const struct pl_chain *chain);
/* Sets the serial and digest under which the team's records are written: those of the last roster
 * that the quorum has signed. A closing roster changes no vault or member, so it ends no ballot,
 * and a proposer need not know of it. An empty chain sets nothing. */
void pl_chain_fence(uint64_t *out_serial, uint8_t out_sha256[static 32],
                    const struct pl_chain *chain);

#endif
