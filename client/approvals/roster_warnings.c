#include "private/roster_warnings.h"
#include "client/approvals/approval.h"
#include "client/approvals/roster_display.h"
#include "client/holds/holds.h"

#include <stdio.h>
#include <string.h>

/* ---- No administrator to spare --------------------------------------------------------------- */

static void warn_of_no_spare(struct pl_wr *w, const struct pl_roster_request *r)
{
    const char *warning = pl_spare_admin_warning(&r->next->m);
    if (warning && r->current && !pl_roster_same_admins(r->current, r->next))
        pl_display_line(w, "WARNING: this leaves NO ADMINISTRATOR TO SPARE, so %s.", warning);
}

/* ---- Later holds ----------------------------------------------------------------------------- */

bool pl_later_hold_next(struct pl_later_hold *later, const struct pl_approval *request)
{
    const struct pl_span all = pl_wr_span(&request->later_holds);
    if (later->end >= all.n)
        return false;
    struct pl_rd in = pl_rd(pl_span_sub(all, later->end, all.n - later->end));
    later->text = (const char *)pl_rd_vec(&in, all.n).p;
    later->hold = pl_bytes_of(pl_rd_vec(&in, all.n));
    later->end = all.n - pl_rd_left(&in);
    return !in.bad;
}

size_t pl_later_holds(const struct pl_approval *request)
{
    size_t n = 0;
    for (struct pl_later_hold later = {0}; pl_later_hold_next(&later, request);)
        n++;
    return n;
}

void pl_later_holds_foresee(struct pl_approval *request, enum pl_later_fate fate)
{
    request->later_fate = fate;
}

static void tell_how_to_end(struct pl_wr *w, const struct pl_approval *a, struct pl_bytes text)
{
    struct pl_hold *hold PL_CLEANUP(pl_hold_cleanup) = NULL;
    if (pl_hold_load(&hold, a->crypto, pl_span_of(text)) != PL_OK)
        return;
    const struct pl_roster_member *who = pl_hold_member(hold, a->content->roster.current);
    if (who || hold->m.subject == PL_API_HOLD_EVERYTHING)
        pl_display_line(w, "    To end it afterwards, run `pleiad team resume %s`.",
                        who ? who->name : "--all");
    else if (hold->m.subject == PL_API_HOLD_BUILD)
        pl_display_line(w, "    To end it afterwards, run `pleiad profile promote` for the build.");
    else
        pl_display_line(w, "    To end it afterwards, undo the key's change, for example with "
                           "`pleiad key unfreeze`.");
}

static void warn_of_later_holds(struct pl_wr *w, const struct pl_approval *request)
{
    static const char *const outcome[] = {
        [PL_LATER_ENDS] = ", and this request ENDS THAT",
        [PL_LATER_IS_ASKED] = (". Approving KEEPS THAT in force, unless you choose to end it when "
                               "you are asked"),
        [PL_LATER_IS_KEPT] = ". Approving KEEPS THAT in force, in your name"};
    const enum pl_later_fate fate =
        pl_later_holds(request) > PL_LATER_CHOICES_MAX ? PL_LATER_ENDS : request->later_fate;
    for (struct pl_later_hold later = {0}; pl_later_hold_next(&later, request);) {
        pl_display_line(w, "WARNING: %s%s.", later.text, outcome[fate]);
        if (fate != PL_LATER_ENDS)
            tell_how_to_end(w, request, later.hold);
    }
}

/* ---- Administrators who take no part in a restore -------------------------------------------- */

static void warn_of_absent(struct pl_wr *w, const struct pl_roster_request *r,
                           const uint8_t *reader)
{
    const bool begins = pl_roster_awaits_restore(r->next) && !pl_roster_awaits_restore(r->current);
    if (!begins && !pl_json_member(pl_losses_among(r->m.policies), "backup").n)
        return;
    const struct pl_roster_member *self = reader ? pl_roster_by_key(r->current, reader) : NULL;
    const uint32_t present = pl_roster_signers(r->next, r->current) | (self ? self->admin_bit : 0);
    char text[sizeof(r->unsigned_admins)] = "";
    struct pl_wr names = pl_wr_fixed(text, sizeof(text) - 1);
    for (size_t i = 0; i < r->current->m.members.n; i++) {
        if (!(r->current->member[i].admin_bit & ~present))
            continue;
        pl_wr_str(&names, names.n ? ", " : "");
        pl_wr_str(&names, r->current->member[i].name);
    }
    if (!names.n)
        return;
    pl_display_line(w, "WARNING: a restore UNDOES each suspension, retirement and freeze that only "
                       "an absent administrator knows of.");
    pl_display_line(w, "    Have %s run `pleiad status` %sbefore the restore is confirmed.", text,
                    begins ? "once the new vaults serve, and " : "");
}

/* Says which of a restore's doubts should keep a signer from approving it. */
static void tell_when_to_stop(struct pl_wr *w, const struct pl_roster_request *r)
{
    const struct pl_span report = pl_losses_among(r->m.policies);
    if (pl_roster_awaits_restore(r->next) && !pl_roster_awaits_restore(r->current))
        pl_display_line(w, "STOP only if a vault that is declared lost still runs, or if you do "
                           "not expect a new vault, build or authority. The other notes are usual "
                           "in a restore.");
    if (!pl_json_member(report, "backup").n)
        return;
    if (pl_span_is(pl_json_member(report, "unread"), "true"))
        pl_display_line(w, "STOP, because the report is UNCHECKED in part. Have the leader repeat "
                           "`pleiad restore` once all vaults answer.");
    pl_display_line(w,
                    "STOP if there is a newer backup, or a later restriction that the new vaults "
                    "have not got. Lost and unknown items are otherwise no reason to stop, "
                    "because refusing does not bring them back.");
}

void pl_roster_warnings(struct pl_wr *out, const struct pl_approval *request, const uint8_t *reader)
{
    if (!request->content->roster.next)
        return;
    warn_of_no_spare(out, &request->content->roster);
    warn_of_later_holds(out, request);
    warn_of_absent(out, &request->content->roster, reader);
    tell_when_to_stop(out, &request->content->roster);
}
