/* The documents that a roster names by their digests: its annex and the vaults' configuration. */
#ifndef PL_CLIENT_TEAM_DOCUMENTS_H
#define PL_CLIENT_TEAM_DOCUMENTS_H

#include "client/team/team.h"
#include "client/vault_list/documents.h"

/* draft_annex.c. The annex of the next roster; empty if there is none, or if its text is not known.
 */
struct pl_span pl_team_draft_annex(const struct pl_team *team);
PL_CHECKED pl_err pl_team_draft_set_annex(struct pl_team *team, struct pl_span canonical);
/* The object with its logins documents, as in pl_roster_logins(). It needs an annex. */
struct pl_span pl_team_draft_logins(const struct pl_team *team);
PL_CHECKED pl_err pl_team_draft_set_logins(struct pl_team *team, struct pl_span canonical);

struct pl_document_sources pl_team_sources(const struct pl_team *team);
void pl_config_file_name(char out[static PL_DOCUMENT_NAME_SIZE], const struct pl_roster *of);
/* Leaves *out empty if no source has the configuration. Free it in any case. */
PL_CHECKED pl_err pl_config_obtain(struct pl_wr *out, struct pl_document_sources from,
                                   const struct pl_roster *of);
/* Gives the team's rosters the parts of their annexes that can be found, and keeps those in the
 * folder. The file of the rosters cannot have them, because released programs read it. */
PL_CHECKED pl_err pl_team_keep_annexes(const struct pl_team *team);
/* Gives the newest roster all parts of its annex, if it names one, and waits for vaults that are
 * restarting. Fails like pl_annex_obtain(), or with ROSTER_STALE. */
PL_CHECKED pl_err pl_team_require_annex(const struct pl_team *team);

/* publish.c. pl_team_apply() for a roster that no request carries. */
PL_CHECKED pl_err pl_team_publish(struct pl_team *team, struct pl_roster *next);

#endif
