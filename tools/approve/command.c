/* pleiad approve: finding a waiting request, showing it, and signing it. */
#include "platform/platform.h"
#include "private/builds.h"
#include "private/cleanup.h"
#include "private/explain.h"
#include "private/holds.h"
#include "private/revocation.h"
#include "private/uses.h"
#include "tools/approval/names.h"
#include "tools/approval_show.h"
#include "tools/approve/approve.h"
#include "tools/team/team.h"
#include "tools/cli/joint.h"
#include "tools/cli/later.h"
#include "tools/cli/rivals.h"
#include "tools/constellation/tpm_check.h"
#include "tools/custodian/custodian.h"
#include "tools/restore/restore.h"
#include "tools/seats.h"

#include <ctype.h>
#include <string.h>
#include <time.h>
#include <unistd.h>

enum { JSON_BYTES = 64 * 1024, ID_SIZE = 2 * PL_SHA256_BYTES + 1 };

static struct review review_of(struct tool_requests *r, struct pl_waiting *w, const char *path)
{
    struct review v = {.r = r, .w = w, .path = path};
    const char *code = pl_waiting_about(w)->code;
    (void)snprintf(v.subject, sizeof(v.subject), "%s%s",
                   path    ? path
                   : *code ? "request "
                           : "a request",
                   path ? "" : code);
    return v;
}

static void discard(const struct review *v)
{
    const pl_err e = pl_waiting_remove(v->w, v->r->keys.hsm);
    if (e != PL_OK)
        tool_note(v->r->t, "%s stays in the list of waiting requests: %s", v->subject,
                  pl_error_message(e, pl_hsm_detail()));
}

/* An overtaken request stays in the records, and so in the status, until its requester knows. */
static bool awaits_requester(const struct review *v)
{
    return pl_waiting_is_overtaken(v->w, v->r->team) &&
           strcmp(pl_waiting_about(v->w)->requester, tool_requests_member(v->r)) != 0;
}

static int refuse(const struct review *v, pl_err e)
{
    const int code = tool_request_fail(v->r->t, v->subject, e);
    if (!v->r->t->n_args && tool_request_is_void(e) && awaits_requester(v))
        return TOOL_DONE;
    if (tool_request_is_void(e) && !awaits_requester(v) && !pl_waiting_about(v->w)->parts)
        discard(v);
    return code;
}

/* ---- Signing --------------------------------------------------------------------------------- */

static const char *id_of(char out[static ID_SIZE], const struct pl_waiting_info *info)
{
    pl_hex(out, PL_ARR(info->id));
    return out;
}

/* A requester can make two requests with one code, so only the id names one for --yes. */
static int ask(const struct review *v, const char *question)
{
    struct tool *t = v->r->t;
    char id[ID_SIZE];
    const char *exact = v->path ? v->path : id_of(id, pl_waiting_about(v->w));
    if (tool_flag(t, "yes") ? strcasecmp(t->args[0], exact) != 0 : !isatty(STDIN_FILENO)) {
        tool_note(t,
                  "nothing was signed; approve it at a terminal, or with `pleiad approve %s --yes`",
                  exact);
        return TOOL_REFUSED;
    }
    if (tool_agreed(t, question))
        return -1;
    tool_note(t, "nothing was signed%s",
              v->path ? "" : "; the request still waits, unless you remove it with --decline");
    return TOOL_REFUSED;
}

/* A roster that has its quorum needs no further signature, and anybody may deliver it. */
static pl_err sign(const struct review *v)
{
    size_t n;
    struct pl_approval *const *item = pl_waiting_items(v->w, &n);
    const size_t before = pl_waiting_missing(v->w);
    for (size_t i = 0; i < n; i++) {
        if (item[i] == pl_waiting_roster(v->w) && !pl_team_missing(item[i], NULL))
            continue;
        tool_progress(v->r->t, "signing", i, n);
        const pl_err e = pl_approval_sign(item[i], v->r->key);
        PL_TRY(pl_err_code(e) == PL_E_APPROVAL_TWICE ? PL_OK : e);
    }
    tool_progress_end(v->r->t);
    if (before && pl_waiting_missing(v->w) == before)
        return pl_hsm_explain(PL_FAIL(APPROVAL_OP),
                              "your signature does not count towards it, so nothing was stored");
    return PL_OK;
}

static pl_err write_file(const struct review *v, const struct pl_waiting *w)
{
    struct pl_wr text PL_CLEANUP(pl_wr_free) = pl_wr_heap(PL_WAITING_FILE_BYTES);
    if (v->r->restore)
        return restore_write(v->r->t, v->path, pl_waiting_roster(w),
                             tool_span(pl_team_state_about(v->r->restore)->backup));
    PL_TRY(pl_waiting_write(&text, w));
    return pl_file_write(v->path, pl_wr_span(&text), 0644, PL_FILE_REPLACE);
}

/* Keeps the signatures where the next person finds them. */
static int store(const struct review *v)
{
    bool gone = false;
    pl_err e = v->path ? write_file(v, v->w) : pl_waiting_store(&gone, v->w, v->r->keys.hsm);
    if (e == PL_OK && gone)
        e = pl_hsm_explain(PL_FAIL(STATEMENT_SPENT),
                           "it was completed, renewed or withdrawn meanwhile, so your signature "
                           "was not stored; `pleiad approve` shows what waits now");
    return e == PL_OK ? -1 : tool_request_fail(v->r->t, v->subject, e);
}

static void say_what_is_left(const struct review *v, const struct pl_waiting *w)
{
    const struct pl_waiting_info *info = pl_waiting_about(w);
    const size_t missing = pl_waiting_missing(w);
    char whom[TOOL_AWAITED_SIZE];
    if (!missing)
        tool_note(v->r->t,
                  "request %s is approved; %s's command now carries it out, or does so "
                  "when it is repeated",
                  info->code, info->requester);
    else if (info->is_use)
        tool_note(v->r->t, "request %s from %s waits for %s", info->code, info->requester,
                  tool_request_awaited(whom, w));
    else
        tool_note(v->r->t, "request %s waits for %zu more approval%s%s%s", info->code, missing,
                  missing == 1 ? "" : "s", v->path ? "; pass on " : "", v->path ? v->path : "");
}

/* ---- Completing ------------------------------------------------------------------------------ */

static bool has_roster_in_force(const struct review *v)
{
    const struct pl_approval *roster = pl_waiting_roster(v->w);
    return roster && memcmp(pl_team_about(v->r->team)->roster_sha256,
                            pl_approval_about(roster)->challenge, PL_SHA256_BYTES) == 0;
}

/* The approvals of keys are not stored first, since a stored one could outlast a refusal. */
static int complete_keys(const struct review *v)
{
    struct tool_requests *r = v->r;
    bool gone = false;
    const pl_err e = v->path ? PL_OK : pl_waiting_refresh(&gone, v->w, r->keys.hsm);
    if (e != PL_OK)
        return tool_request_fail(r->t, v->subject, e);
    if (gone)
        return tool_request_fail(r->t, v->subject,
                                 pl_hsm_explain(PL_FAIL(STATEMENT_SPENT),
                                                "it was completed, renewed or withdrawn meanwhile; "
                                                "`pleiad approve` shows what waits now"));
    const int code = approve_complete_keys(r, v->w);
    if (code < 0)
        return code;
    if (has_roster_in_force(v)) {
        tool_note(r->t,
                  "the builds are listed, and the keys that have failed keep working with their "
                  "own; follow `pleiad status`, or have %s repeat the command",
                  pl_waiting_about(v->w)->requester);
        discard(v);
        return code;
    }
    const bool denied = !r->keys.unreachable && !r->keys.incomplete;
    const pl_err why = tool_requests_examine(r, v->w);
    if (why == PL_OK && tool_requests_are_done(r) && !pl_waiting_roster(v->w)) {
        tool_note(r->t,
                  "the change IS IN FORCE at the copies that the request names, but another lacks "
                  "it; follow `pleiad "
                  "status`, or have %s repeat the command",
                  pl_waiting_about(v->w)->requester);
        discard(v);
    } else if (tool_request_is_void(why)) {
        (void)tool_request_fail(r->t, "the request", why);
        discard(v);
    } else if (denied && store(v) < 0) {
        tool_note(r->t, "your approval is stored, in case the key's policy asks for further ones");
    } else if (!denied) {
        tool_note(r->t, "the request still waits; the same command does what is left");
    }
    return code;
}

/* What is left once the keys have their change. It needs nobody's further consent. */
static int finish(const struct review *v)
{
    const struct pl_waiting_info *info = pl_waiting_about(v->w);
    const bool has_roster =
        pl_waiting_roster(v->w) && !(pl_waiting_roster_is_first(v->w) && has_roster_in_force(v));
    int code = has_roster && !info->in_force ? store(v) : -1;
    if (code >= 0)
        return code;
    code = has_roster ? approve_complete_roster(v->r, v->w) : -1;
    if (code >= 0) {
        tool_note(v->r->t,
                  "the quorum has signed %s, but the change is unfinished; the same "
                  "command does what is left",
                  v->subject);
        return code;
    }
    discard(v);
    if (info->has_lost_roster)
        tool_warn_of_holds(v->r->t);
    printf("request %s is complete\n", info->code);
    return TOOL_DONE;
}

static bool can_complete(const struct pl_waiting *w)
{
    return pl_waiting_is_portable(w) && !pl_waiting_missing(w);
}

static int complete_or_pass_on(const struct review *v)
{
    if (!can_complete(v->w)) {
        say_what_is_left(v, v->w);
        return TOOL_DONE;
    }
    const int code = pl_waiting_about(v->w)->keys ? complete_keys(v) : -1;
    return code < 0 ? finish(v) : code;
}

/* ---- One request ----------------------------------------------------------------------------- */

static void warn_of_unstaged(void *tool, const char *application, const char *name)
{
    tool_note(tool,
              "warning: the build %s of %s is NOT STAGED; unless the requester has promoted it "
              "from a file, its proposal was revoked or has expired",
              name, application);
}

/* Warns of what only the team's records show. Returns the exit code if they cannot be read. */
static int compare_with_records(const struct review *v, const struct pl_approval *roster)
{
    struct tool_requests *r = v->r;
    tool_warn_of_rivals(r->t, r->team, roster);
    if (pl_waiting_about(v->w)->keys ||
        !r->keys.hsm) /* builds that come from keys are never staged */
        return -1;
    const pl_err e = pl_builds_each_unstaged(r->keys.hsm, roster, warn_of_unstaged, r->t);
    if (e == PL_OK || tool_flag(r->t, "force"))
        return -1;
    tool_fail_as(r->t, v->subject, e,
                 "it is unknown whether the build is still staged, because the records could not "
                 "be read; sign it once `pleiad status` shows all items");
    return tool_exit_for(e);
}

static void warn_of_requester(const struct review *v)
{
    char text[PL_HOLD_TEXT_SIZE];
    const char *requester = pl_waiting_about(v->w)->requester;
    if (*requester && v->r->keys.hsm && pl_hsm_suspension(text, v->r->keys.hsm, requester))
        tool_note(v->r->t, "warning: %s, so A THIEF MAY HAVE MADE THIS REQUEST", text);
}

static int sign_and_pass_on(const struct review *v)
{
    struct pl_approval *roster = pl_waiting_roster(v->w);
    int code = approve_present(v, v->w);
    if (code < 0 && roster && !v->r->restore)
        code = compare_with_records(v, roster);
    if (code < 0 && !v->r->restore)
        warn_of_requester(v);
    if (code < 0)
        code = ask(v, "Approve this request?");
    if (code < 0 && roster)
        code = tool_settle_later_holds(v->r->t, roster);
    if (code >= 0)
        return code;
    const pl_err e = sign(v);
    if (e != PL_OK)
        return tool_request_fail(v->r->t, v->subject, e);
    /* Storing also takes what others have signed meanwhile. */
    code = can_complete(v->w) ? -1 : store(v);
    return code < 0 ? complete_or_pass_on(v) : code;
}

static int ask_to_take_over(const struct review *v, const struct pl_waiting *next, bool overtaken)
{
    struct tool_requests *r = v->r;
    if (overtaken)
        tool_note(r->t,
                  "another change of the team has overtaken %s [ROSTER_STALE]. You can ask for "
                  "the same change again, and a colleague then completes it with `pleiad approve`.",
                  v->subject);
    else
        tool_note(r->t,
                  "%s's signature on %s has expired [STATEMENT_EXPIRED]. You can ask for the same "
                  "change yourself, and a colleague then completes it with `pleiad approve`.",
                  pl_waiting_about(v->w)->requester, v->subject);
    const struct pl_approval *roster = pl_waiting_roster(next);
    int code = approve_present(v, next);
    if (code < 0 && roster)
        code = compare_with_records(v, roster);
    if (code >= 0)
        return code;
    warn_of_requester(v);
    return ask(v, "Ask for this change in your own name?");
}

static pl_err replace(const struct review *v, struct pl_waiting *next, bool overtaken)
{
    struct tool_requests *r = v->r;
    if (overtaken && pl_waiting_roster(next))
        PL_TRY(tool_requests_sign_roster(r, pl_waiting_roster(next)));
    if (!v->path)
        return tool_requests_replace(r, v->w, next);
    PL_TRY(pl_waiting_seal(next, r->keys.hsm, r->key));
    return write_file(v, next);
}

/* The approver becomes the requester, and any other administrator can then complete it. */
static int take_over(const struct review *v, bool overtaken)
{
    struct pl_waiting *next PL_CLEANUP(pl_waiting_cleanup) = NULL;
    struct tool_requests *r = v->r;
    pl_err e = tool_requests_renew(&next, r, v->w, overtaken);
    if (e != PL_OK)
        return refuse(v, e);
    if (!next) {
        tool_note(r->t, "%s is removed, because it would no longer change anything", v->subject);
        discard(v);
        return r->t->n_args ? TOOL_REFUSED : TOOL_DONE;
    }
    int code = ask_to_take_over(v, next, overtaken);
    if (code < 0 && overtaken && pl_waiting_roster(next))
        code = tool_settle_later_holds(r->t, pl_waiting_roster(next));
    if (code >= 0)
        return code;
    e = replace(v, next, overtaken);
    if (e != PL_OK)
        return tool_request_fail(r->t, v->subject, e);
    const struct review renewed = review_of(r, next, v->path);
    if (can_complete(next))
        return complete_or_pass_on(&renewed);
    if (overtaken)
        tool_join_requests(r, next);
    say_what_is_left(v, next);
    return TOOL_DONE;
}

/* A renewal signs another roster than the request's, which only a person can agree to. */
static pl_err refuse_to_renew(const struct review *v)
{
    const struct pl_waiting_info *info = pl_waiting_about(v->w);
    return pl_hsm_explain(PL_FAIL(ROSTER_STALE),
                          "another change of the team has overtaken it, so %s must repeat the "
                          "command%s",
                          info->requester,
                          awaits_requester(v) ? ", unless you renew it with `pleiad approve` at a "
                                                "terminal"
                                              : "");
}

/* Only the original command can plan again the keys that depend on a roster. */
static int review_overtaken(const struct review *v)
{
    const struct pl_waiting_info *info = pl_waiting_about(v->w);
    if (tool_flag(v->r->t, "yes") || !isatty(STDIN_FILENO))
        return refuse(v, refuse_to_renew(v));
    pl_err e = pl_waiting_load_overtaken(v->w, v->r->keys.hsm, v->r->team);
    if (e == PL_OK && info->keys &&
        (pl_waiting_roster_is_first(v->w) || !pl_waiting_is_portable(v->w) ||
         time(NULL) > info->lapses_s))
        e = pl_hsm_explain(PL_FAIL(ROSTER_STALE),
                           "another change of the team has overtaken it, so %s must repeat the "
                           "command",
                           info->requester);
    return e == PL_OK ? take_over(v, true) : refuse(v, e);
}

static bool has_expired(const struct pl_waiting *w)
{
    return pl_waiting_valid_until(w) - time(NULL) < TOOL_REQUEST_MARGIN_S;
}

/* Whether a use needs this member's signature. With `self`, a policy counts the requester's too. */
static bool awaits_member(const struct review *v)
{
    size_t n;
    return pl_waiting_about(v->w)->is_use && pl_waiting_missing(v->w) &&
           pl_approval_awaits(pl_waiting_items(v->w, &n)[0], tool_requests_member(v->r));
}

/* Without an argument, the command passes over a use to which this member can add nothing. Jobs
 * leave such requests all the time, so one that has expired is no failure. */
static bool passes_over_use(const struct review *v)
{
    const struct pl_waiting_info *info = pl_waiting_about(v->w);
    if (!info->is_use)
        return false;
    const pl_err e = pl_waiting_load(v->w, v->r->keys.hsm, v->r->team);
    if (pl_err_code(e) == PL_E_STATEMENT_EXPIRED || (e == PL_OK && has_expired(v->w))) {
        tool_note(v->r->t, "request %s from %s has expired", info->code, info->requester);
        if (e != PL_OK)
            discard(v);
        return true;
    }
    if (e != PL_OK || awaits_member(v))
        return false;
    say_what_is_left(v, v->w);
    return true;
}

static int review(const struct review *v)
{
    struct tool_requests *r = v->r;
    const struct pl_waiting_info *info = pl_waiting_about(v->w);
    if (pl_waiting_is_overtaken(v->w, r->team))
        return review_overtaken(v);
    if (pl_err_code(info->error) == PL_E_ROSTER_STALE && !r->t->n_args) {
        discard(v); /* it was completed from its file */
        return TOOL_DONE;
    }
    pl_err e = pl_waiting_load(v->w, r->keys.hsm, r->team);
    if (e == PL_OK)
        e = tool_requests_examine(r, v->w);
    if (e != PL_OK)
        return refuse(v, e);
    const bool keys_done = tool_requests_are_done(r), portable = pl_waiting_is_portable(v->w);
    const bool has_signed = pl_waiting_has_signed(v->w, tool_requests_member(r));
    if (keys_done && (!info->serial || info->in_force))
        return finish(v);
    if (has_expired(v->w) && !keys_done) {
        if (portable && strcmp(info->requester, tool_requests_member(r)) != 0)
            return take_over(v, false);
        return tool_request_fail(r->t, v->subject,
                                 pl_hsm_explain(PL_FAIL(STATEMENT_EXPIRED),
                                                "its requester's signature has expired, so %s must "
                                                "repeat the command",
                                                info->requester));
    }
    return has_signed && !awaits_member(v) ? complete_or_pass_on(v) : sign_and_pass_on(v);
}

static int decline(const struct review *v)
{
    const struct pl_waiting_info *info = pl_waiting_about(v->w);
    if (info->in_force)
        return tool_usage(v->r->t, "%s is in force already; approve it, to finish the change",
                          v->subject);
    bool is_void = false;
    pl_err e = tool_never_join(v->r, info);
    if (e == PL_OK)
        e = pl_waiting_revoke(&is_void, v->w, v->r->keys.hsm, v->r->team);
    if (e == PL_OK)
        e = pl_waiting_remove(v->w, v->r->keys.hsm);
    if (e != PL_OK)
        return tool_use_fail(v->r->t, v->subject, e);
    printf("request %s is removed\n", info->code);
    if (!info->keys && strcmp(info->requester, tool_requests_member(v->r)) == 0)
        tool_join_requests(v->r, NULL);
    if (!is_void)
        tool_note(v->r->t, "a copy of the request stays valid %s",
                  info->keys ? "for up to an hour" : "until the team's next change");
    return TOOL_DONE;
}

/* ---- Finding requests ------------------------------------------------------------------------ */

/* People may type a code in lower case, without hyphens, and with O, I or L for a digit. */
static bool is_called(const struct pl_waiting_info *info, const char *given)
{
    char id[ID_SIZE];
    const char *code = info->code;
    if (*code && strcasecmp(id_of(id, info), given) == 0)
        return true;
    for (; *given; given++) {
        const int typed = toupper((unsigned char)*given);
        if (typed == '-' || typed == ' ')
            continue;
        code += *code == '-';
        if (*code++ != (typed == 'O' ? '0' : typed == 'I' || typed == 'L' ? '1' : typed))
            return false;
    }
    return *info->code && !*code;
}

static int approve_text(struct tool_requests *r, const char *path, struct pl_span text)
{
    struct pl_waiting *w PL_CLEANUP(pl_waiting_cleanup) = NULL;
    struct pl_approval *request PL_CLEANUP(pl_approval_cleanup) = NULL;
    const pl_err e = pl_waiting_open(&w, r->team, text);
    if (e == PL_OK) {
        const struct review v = review_of(r, w, path);
        return review(&v);
    }
    const int code = tool_request_fail(r->t, path, e);
    if (pl_approval_open(&request, text.p, text.n) == PL_OK)
        restore_export_if_newer(r->t, r->team, request, e);
    return code;
}

/* The vaults are lost, so the folder learns from a restore file what it has missed. */
static int approve_restore(struct tool_requests *r, const char *path, struct pl_span text)
{
    struct pl_team_state *file PL_CLEANUP(pl_team_state_free) = NULL;
    struct tool_requests again PL_CLEANUP(tool_requests_end) = {0};
    pl_err e = pl_team_state_parse(&file, text);
    const int code = e == PL_OK ? restore_follow(r->t, path, file) : tool_use_fail(r->t, path, e);
    if (code >= 0)
        return code;
    const struct pl_approval *request = pl_team_state_about(file)->request;
    if (!request) {
        tool_fail_as(r->t, path, PL_FAIL(APPROVAL_FILE),
                     "this copy has nothing to approve, and may be old; ask the restore's leader "
                     "to repeat `pleiad restore` and to send you theirs");
        return tool_exit_of(PL_E_APPROVAL_FILE);
    }
    again.restore = file;
    again.key = r->key;
    r->key = NULL;
    e = tool_requests_begin(&again, r->t);
    return e == PL_OK ? approve_text(&again, path, tool_span(pl_approval_bytes(request)))
                      : tool_use_fail(r->t, tool_home_name(r->t), e);
}

static int approve_file(struct tool_requests *r, const char *path)
{
    struct pl_wr text PL_CLEANUP(pl_wr_free) = {0};
    if (tool_flag(r->t, "decline"))
        return tool_usage(r->t, "--decline takes the code of a waiting request; delete a file");
    if (tool_is_folder(path))
        return tool_usage(r->t,
                          "only their requester can carry out the requests in a folder; sign "
                          "them with `pleiad approval sign %s`",
                          path);
    const pl_err e = tool_read(&text, path, PL_WAITING_FILE_BYTES);
    if (e != PL_OK)
        return tool_fail(r->t, path, e);
    const struct pl_span file = pl_wr_span(&text);
    return pl_is_restore_file(file) ? approve_restore(r, path, file) : approve_text(r, path, file);
}

static int approve_named(struct tool_requests *r, const struct pl_waiting_list *all,
                         const char *given)
{
    struct pl_waiting *found = NULL;
    for (size_t i = 0; i < all->n; i++)
        if (is_called(pl_waiting_about(all->at[i]), given) &&
            (!found || pl_waiting_about(found)->error != PL_OK))
            found = all->at[i];
    if (found) {
        const struct review v = review_of(r, found, NULL);
        return tool_flag(r->t, "decline") ? decline(&v) : review(&v);
    }
    tool_fail_as(
        r->t, given, PL_FAIL(NAME_UNKNOWN),
        "this is neither a file nor the code of a waiting request; it may have been "
        "completed, removed or replaced by a newer one, and `pleiad approve` shows what waits now");
    return TOOL_REFUSED;
}

/* Returns the set of the requests that a joint one stands for; empty if it cannot be approved. */
static uint32_t parts_of(struct tool_requests *r, const struct pl_waiting_list *all,
                         struct pl_waiting *joint)
{
    uint32_t set = 0;
    if (pl_waiting_is_overtaken(joint, r->team) ||
        pl_waiting_load(joint, r->keys.hsm, r->team) != PL_OK)
        return 0;
    for (size_t i = 0; i < all->n; i++)
        if (pl_waiting_joins(pl_waiting_about(joint), pl_waiting_about(all->at[i])))
            set |= 1U << i;
    return set;
}

/* A new roster overtakes the other requests for the team, so each is judged when its turn comes.
 * The member's own come in a second pass, which can then renew them. */
static int approve_each(struct tool_requests *r, const struct pl_waiting_list *all)
{
    int worst = TOOL_DONE;
    uint32_t joined = 0;
    for (size_t turn = 0, shown = 0; turn < 2 * all->n; turn++) {
        const size_t i = turn % all->n;
        const struct review v = review_of(r, all->at[i], NULL);
        const struct pl_waiting_info *info = pl_waiting_about(v.w);
        const bool is_own = strcmp(info->requester, tool_requests_member(r)) == 0;
        if (is_own != (turn >= all->n) || joined >> i & 1)
            continue;
        const uint32_t parts = info->parts ? parts_of(r, all, v.w) : 0;
        if (info->parts && !parts && !info->in_force)
            continue;
        joined |= parts;
        (void)fflush(stdout);
        (void)fputs(shown++ ? "\n" : "", stderr);
        const int code = passes_over_use(&v) ? TOOL_DONE : review(&v);
        worst = code > worst ? code : worst;
    }
    if (!all->n)
        puts("no request waits for approval");
    return worst;
}

static void put_joint(struct pl_jw *j, const struct pl_waiting_list *all,
                      const struct pl_waiting_info *part)
{
    for (size_t i = 0; i < all->n; i++) {
        if (!pl_waiting_joins(pl_waiting_about(all->at[i]), part))
            continue;
        pl_jw_put_open(j, "joint", '{');
        pl_waiting_put(j, pl_waiting_about(all->at[i]));
        pl_jw_close(j, '}');
        return;
    }
}

/* Scripts count and approve the entries, so a joint request is one only while it is unfinished. */
static int print_list(const struct tool *t, const struct pl_waiting_list *all)
{
    struct pl_wr w PL_CLEANUP(pl_wr_free) = pl_wr_heap(JSON_BYTES);
    struct pl_jw j = pl_jw(&w);
    pl_jw_open(&j, '[');
    for (size_t i = 0; i < all->n; i++) {
        const struct pl_waiting_info *info = pl_waiting_about(all->at[i]);
        if (info->parts && !info->in_force)
            continue;
        pl_jw_open(&j, '{');
        pl_waiting_put(&j, info);
        put_joint(&j, all, info);
        pl_jw_put_text(&j, "error", info->error == PL_OK ? "" : pl_error_name(info->error));
        pl_jw_put_text(&j, "cause", info->cause);
        pl_jw_close(&j, '}');
    }
    pl_jw_close(&j, ']');
    pl_err e = pl_wr_end(&w);
    if (e == PL_OK)
        e = tool_json(t, pl_wr_span(&w));
    return e == PL_OK ? TOOL_DONE : tool_fail(t, "standard output", e);
}

static bool names_restore_file(const struct tool *t)
{
    struct pl_wr text PL_CLEANUP(pl_wr_free) = {0};
    return t->n_args && tool_exists(t->args[0]) &&
           tool_read(&text, t->args[0], PL_WAITING_FILE_BYTES) == PL_OK &&
           pl_is_restore_file(pl_wr_span(&text));
}

static int check_usage(const struct tool *t)
{
    if (t->json && (t->n_args || tool_flag(t, "yes") || tool_flag(t, "decline")))
        return tool_usage(t, "--json only lists the waiting requests");
    /* Any administrator can put another request in the place of the one that is expected. */
    if (!t->n_args && tool_flag(t, "yes"))
        return tool_usage(t, "--yes needs the request's id, which `pleiad approve --json` lists");
    if (!t->n_args && tool_flag(t, "decline"))
        return tool_usage(t, "--decline needs the request's code, which `pleiad status` lists");
    if (!pl_team_is_folder(tool_home_name(t)) && names_restore_file(t))
        return tool_fail_with(
            t, tool_home_name(t), PL_FAIL(TEAM_FOLDER),
            "this is no team's folder yet; make it with `pleiad join %s --identity KEY`, and "
            "compare the team's id with your own notes or a colleague's",
            t->args[0]);
    if (tool_exists(tool_home_name(t)) && !pl_team_is_folder(tool_home_name(t)))
        return tool_fail_with(t, tool_home_name(t), PL_FAIL(TEAM_FOLDER),
                              "requests wait only in a team; sign a sole owner's with `pleiad "
                              "approval sign`");
    return -1;
}

static int approve(struct tool *t)
{
    struct tool_requests r PL_CLEANUP(tool_requests_end) = {0};
    struct pl_waiting_list all PL_CLEANUP(pl_waiting_list_free) = {0};
    const char *given = t->n_args ? t->args[0] : NULL;
    const int code = check_usage(t);
    if (code >= 0)
        return code;
    tool_approval_choose_details(t);
    pl_err e = tool_requests_begin(&r, t);
    if (e == PL_OK)
        e = tool_requests_key(&r);
    if (e != PL_OK)
        return tool_use_fail(t, tool_home_name(t), e);
    if (given && (tool_exists(given) || strpbrk(given, "./")))
        return approve_file(&r, given);
    e = pl_waiting_list(&all, r.keys.hsm);
    if (pl_err_code(e) == PL_E_RECORD_FEW) {
        tool_fail_as(t, "the waiting requests", e,
                     "too few vaults answer; until they do, a change of the team travels as a "
                     "file, for `pleiad approve FILE`. If all vaults have moved to new addresses, "
                     "run `pleiad join` with a new invitation");
        return tool_exit_for(e);
    }
    if (e != PL_OK)
        return tool_use_fail(t, "the waiting requests", e);
    if (t->json)
        return print_list(t, &all);
    return given ? approve_named(&r, &all, given) : approve_each(&r, &all);
}

static const struct tool_opt approve_opts[] = {
    TOOL_DETAILS_OPT,
    {.name = "decline", .arg = TOOL_FLAG, .help = "remove the request instead, or withdraw yours"},
    {.name = "yes", .arg = TOOL_FLAG, .help = "do not ask for confirmation; needs ID or FILE"},
    TOOL_TPM_OPT,
    TOOL_CERTIFICATES_OPT,
    {.name = "force",
     .arg = TOOL_FLAG,
     .help = "approve although a check fails or cannot be run, or a restriction would end"},
    {.name = "accept-unaccounted",
     .arg = TOOL_FLAG,
     .help = "remove a vault although it may hold copies that no descriptor explains"},
    {.name = "wait",
     .arg = TOOL_NUMBER,
     .meta = "SECONDS",
     .max = 3600,
     .help = "how long to wait for the vaults to restart (default 120)"},
    TOOL_HOME_OPT,
    {0},
};

const struct tool_cmd tool_approve[] = {
    {.verb = "",
     .summary = "read and sign the requests of your colleagues; the last signer completes each",
     .args = "[CODE|ID|FILE]",
     .max_args = 1,
     .opts = approve_opts,
     .example = "pleiad approve",
     .run = approve},
    {0},
};
