#include "private/roster_warnings.h"
#include "tools/approve/attend.h"
#include "private/explain.h"
#include "tools/approve/approve.h"

#include <stdlib.h>
#include <time.h>

enum { SIGNERS_TURN_S = 90 }; /* for so long, the last signer is probably still at work */

/* *out_done says what has become of the request, and stays NULL if it still waits. */
static pl_err attend(const char **out_done, struct tool_requests *r, struct pl_waiting *w)
{
    const struct pl_waiting_info *info = pl_waiting_about(w);
    if (llabs(time(NULL) - info->last_written_s) < SIGNERS_TURN_S ||
        pl_waiting_load(w, r->keys.hsm, r->team) != PL_OK)
        return PL_OK; /* the next approver is told why a request is refused */
    if (info->keys && (tool_requests_examine(r, w) != PL_OK || !tool_requests_are_done(r)))
        return PL_OK;
    const struct pl_approval *roster = pl_waiting_roster(w);
    /* Only a person decides whether a later restriction ends. */
    if (roster && !info->in_force && (pl_team_missing(roster, NULL) || pl_later_holds(roster)))
        return PL_OK;
    if (roster && approve_complete_roster(r, w) >= 0)
        return pl_hsm_explain(PL_FAIL(KEYS_SOME), "the approved request %s is still unfinished",
                              info->code);
    *out_done = roster ? "the approved change is finished" : "its change has been made";
    return pl_waiting_remove(w, r->keys.hsm);
}

pl_err tool_attend_requests(struct tool *t, bool reads_keys,
                            void (*report)(void *arg, const char *code, const char *text),
                            void *arg)
{
    struct tool_requests r PL_CLEANUP(tool_requests_end) = {.is_maintainer = true};
    struct pl_waiting_list all PL_CLEANUP(pl_waiting_list_free) = {0};
    PL_TRY(tool_requests_begin(&r, t));
    PL_TRY(pl_waiting_list(&all, r.keys.hsm));
    for (size_t i = 0; i < all.n; i++) {
        const char *done = NULL;
        if (reads_keys || !pl_waiting_about(all.at[i])->keys)
            PL_TRY(attend(&done, &r, all.at[i]));
        if (done)
            report(arg, pl_waiting_about(all.at[i])->code, done);
    }
    return PL_OK;
}
