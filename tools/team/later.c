#include "tools/cli/later.h"
#include "private/cleanup.h"
#include "private/holds.h"
#include "private/overtaken.h"
#include "private/roster_warnings.h"
#include "tools/cli/requests.h"
#include "tools/seats.h"
#include "tools/team/team.h"

#include <string.h>
#include <unistd.h>

int tool_check_overtaken(struct tool *t, struct pl_approval *const *request, size_t n,
                         const char *subject)
{
    struct pl_hsm *hsm PL_CLEANUP(pl_hsm_cleanup) = NULL;
    for (size_t i = 0; i < n && pl_team_is_folder(tool_home_name(t)); i++) {
        /* Without the vaults, tool_check_as_signer() has refused, unless it was forced. */
        if (!pl_approval_undoes_restriction(request[i]) ||
            (!hsm && tool_member_hsm(&hsm, t) != PL_OK))
            continue;
        const pl_err e = pl_approval_check_overtaken(request[i], hsm);
        if (e != PL_OK)
            return tool_request_fail(t, subject, e);
    }
    return -1;
}

static bool has_flag(const struct tool *t, const char *name)
{
    return tool_takes(t, name) && tool_flag(t, name);
}

/* Without a person's answer, only --force ends a restriction. */
enum pl_later_fate tool_later_fate(const struct tool *t)
{
    if (has_flag(t, "force"))
        return PL_LATER_ENDS;
    return has_flag(t, "yes") || !isatty(STDIN_FILENO) ? PL_LATER_IS_KEPT : PL_LATER_IS_ASKED;
}

static bool agrees_to_end(const struct tool *t, const char *question)
{
    char answer[8] = "";
    const enum pl_later_fate fate = tool_later_fate(t);
    if (fate != PL_LATER_IS_ASKED)
        return fate == PL_LATER_ENDS;
    (void)fprintf(stderr, "%s Type yes: ", question);
    return fgets(answer, sizeof(answer), stdin) && strcmp(answer, "yes\n") == 0;
}

static int keep(struct tool *t, const struct pl_approval *request,
                const struct pl_later_hold *later)
{
    struct pl_hsm *hsm PL_CLEANUP(pl_hsm_cleanup) = NULL;
    pl_err e = tool_member_hsm(&hsm, t);
    if (e == PL_OK)
        e = pl_later_hold_keep(hsm, request, later);
    if (e == PL_OK) {
        tool_note(t, "%s; you have signed that again, so it stays in force", later->text);
        return -1;
    }
    tool_fail_as(t, NULL, e,
                 "%s, and you cannot keep that: %s; to end it with this request, give --force",
                 later->text, pl_error_message(e, pl_hsm_detail()));
    return tool_exit_for(e);
}

static int end(struct tool *t, struct pl_approval *request, const struct pl_later_hold *later)
{
    const pl_err e = pl_later_hold_accept(request, later);
    return e == PL_OK ? -1 : tool_use_fail(t, "roster", e);
}

static int choose_each(struct tool *t, struct pl_approval *request)
{
    char question[512];
    struct pl_later_hold later = {0};
    int code = -1;
    while (code < 0 && pl_later_hold_next(&later, request)) {
        (void)snprintf(question, sizeof(question),
                       "%s. End that with this request? Any other answer keeps it.", later.text);
        if (!agrees_to_end(t, question)) {
            code = keep(t, request, &later);
            continue;
        }
        tool_note(t, "%s; that ends with this request", later.text);
        code = end(t, request, &later);
    }
    return code;
}

static int end_all(struct tool *t, struct pl_approval *request, size_t n)
{
    char question[128];
    struct pl_later_hold later = {0};
    int code = -1;
    (void)snprintf(question, sizeof(question), "End all %zu later restrictions?", n);
    if (!agrees_to_end(t, question)) {
        tool_fail_as(t, NULL, PL_FAIL(CHANGE_OVERTAKEN),
                     "the request ends %zu later restrictions, which are too many to keep; give "
                     "--force, and then repeat those that you need",
                     n);
        return TOOL_REFUSED;
    }
    while (code < 0 && pl_later_hold_next(&later, request))
        code = end(t, request, &later);
    return code;
}

int tool_settle_later_holds(struct tool *t, struct pl_approval *request)
{
    if (pl_approval_about(request)->targets)
        return -1;
    const pl_err e = tool_team_check(t, request);
    if (e != PL_OK)
        return tool_request_fail(t, "roster", e);
    const size_t n = pl_later_holds(request);
    return n > PL_LATER_CHOICES_MAX ? end_all(t, request, n) : choose_each(t, request);
}

static pl_err find_holds(bool *out_any, struct tool_team *team, const struct tool *t,
                         struct pl_approval *const *request, size_t n)
{
    struct tool_home home;
    PL_TRY(tool_home(&home, t, false));
    PL_TRY(tool_team_open(team, &home));
    return pl_team_end_holds_on(out_any, team->team, request, n);
}

static void warn_of_holds(const struct tool *t)
{
    tool_note(t,
              "warning: a restriction has left a hold in force, which can stop its key again; once "
              "every vault serves, end it with `pleiad team resume --keys`");
}

void tool_warn_of_holds(const struct tool *t)
{
    struct tool_team team PL_CLEANUP(tool_team_close) = {0};
    bool is_held = false;
    if (pl_team_is_folder(tool_home_name(t)) && find_holds(&is_held, &team, t, NULL, 0) == PL_OK &&
        is_held)
        warn_of_holds(t);
}

/* The keys' change does not depend on the roster, so it goes ahead if that cannot be drafted. */
pl_err tool_request_end_of_holds(struct pl_approval **out, struct tool *t,
                                 const struct pl_waiting *keys, void *arg)
{
    struct tool_team team PL_CLEANUP(tool_team_close) = {0};
    bool is_held = false;
    size_t n;
    struct pl_approval *const *item = pl_waiting_items(keys, &n);
    (void)arg;
    *out = NULL;
    if (find_holds(&is_held, &team, t, item, n) != PL_OK || !is_held)
        return PL_OK;
    if (tool_team_show_and_sign(out, t, &team) != PL_OK) {
        pl_approval_cleanup(out);
        *out = NULL;
    }
    if (*out)
        tool_note(t, "the request includes that roster, since the restriction has left a hold");
    else
        warn_of_holds(t);
    return PL_OK;
}
