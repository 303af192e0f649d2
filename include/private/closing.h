/* Ending the vault builds and the configuration that a team's quorum has replaced; see
 * core/policy/team/closing.h. */
#ifndef PL_PRIVATE_CLOSING_H
#define PL_PRIVATE_CLOSING_H

#include "private/team.h"

/* Sets *out to the JSON array of what the roster marks as replaced in this list of its annex. It is
 * empty if there is nothing, and borrows from the roster. ROSTER_ANNEX. */
[[nodiscard]] pl_err pl_team_replaced(struct pl_bytes *out, const struct pl_team *team,
                                      const char *list);
/* Has the next roster mark these instead, which needs a team that is or will then be upgraded. */
[[nodiscard]] pl_err pl_team_mark_replaced(struct pl_team *team, const char *list,
                                           struct pl_bytes array);
/* What the roster accepts, and a closing roster may withdraw without a mark. */
struct pl_leftovers {
    bool former_config, debug;
    bool needs_quorum; /* to withdraw anything more, because this is a closing roster itself */
};
struct pl_leftovers pl_team_leftovers(const struct pl_team *team);
/* Signs the closing roster that has these canonical profiles, and brings it into force. TEAM_ROLE
 * if the key is neither an administrator's nor a maintainer's, or is a quorum by itself.
 * ROSTER_QUORUM if only the quorum may make this change, and the errors of pl_team_apply(). */
[[nodiscard]] pl_err pl_team_end_replaced(struct pl_team *team, const char *const *profile,
                                          size_t profiles, const struct pl_signing_key *key);

#endif
