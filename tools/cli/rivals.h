/* Every request for a roster replaces the one in force, so the first that is completed overtakes
 * the others. Those who request, sign and complete it are told. */
#ifndef PL_TOOLS_CLI_RIVALS_H
#define PL_TOOLS_CLI_RIVALS_H

#include "private/requests.h"
#include "tools/tool.h"

struct tool_rivals {
    struct pl_waiting_info at[PL_WAITING_SLOTS];
    size_t n;
    struct pl_waiting_info joint; /* the one that has this roster as a part, or zeros */
};

/* Finds the other requests for the next roster that wait in the records of this folder's team. It
 * finds none if the records cannot be read, since that must not prevent a change of the team.
 * It also removes the requests whose rosters have been in force, and are replaced by now. */
void tool_rivals_find(struct tool_rivals *out, const char *folder, const struct pl_team *team,
                      const struct pl_approval *roster);
/* Says that they are overtaken, once that roster is in force. */
void tool_rivals_tell(const struct tool *t, const struct tool_rivals *rivals);
/* Finds them in the command's folder, and says what will become of them. */
void tool_warn_of_rivals(const struct tool *t, const struct pl_team *team,
                         const struct pl_approval *roster);
/* For a command that has found nothing to change: says which changes of the team that this
 * member has requested still wait, and how to withdraw them. */
void tool_warn_of_own_requests(const struct tool *t, const struct pl_team *team,
                               const char *member);

#endif
