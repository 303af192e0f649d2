#include "client/approvals/roster_display.h"
#include "policy/team/annex.h"

void pl_display_rules(struct pl_wr *w, const struct pl_roster *was, const struct pl_roster *is)
{
    if (pl_roster_takes_holds(is) && !pl_roster_takes_holds(was))
        pl_display_line(w, "Let any one administrator suspend members or all keys, and have the "
                           "vaults pass restrictions on. This cannot be undone.");
    if (is->strict && !was->strict)
        pl_display_line(w, "Let only the quorum destroy a key before its seven days are over, or "
                           "bring back a retired version. Let no single vault vouch for an "
                           "application. This cannot be undone.");
    if (is->numbered_holds && !was->numbered_holds)
        pl_display_line(w, "Have the vaults apply each restriction to later copies, and refuse "
                           "approvals from before it. This cannot be undone.");
    if (is->safe_defaults && !was->safe_defaults)
        pl_display_line(w, "Give the team the safe defaults of a new team. Agents of release 0.6.0 "
                           "then cannot read KV secrets. This cannot be undone.");
}
