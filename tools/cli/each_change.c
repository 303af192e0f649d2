#include "tools/cli/each_change.h"
#include "base/message.h"
#include "platform/failure.h"
#include "platform/platform.h"
#include "private/cleanup.h"
#include "private/policy.h"
#include "private/repairers.h"
#include "private/team.h"
#include "tools/cli/each_run.h"
#include "tools/cli/keys.h"

#include <dirent.h>
#include <fcntl.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>

pl_err tool_change_set(const struct tool_changing *k, enum tool_outcome outcome, const char *text)
{
    return tool_each_set(k->each, k->key, outcome, text);
}

pl_err tool_change_file(char out[static PL_HSM_PATH_SIZE], const struct tool_changing *k)
{
    bool named;
    if (!k->key->descriptor)
        return pl_hsm_folder_find(out, &named, tool_home_name(k->each->t), k->path);
    (void)snprintf(out, PL_HSM_PATH_SIZE, "%s", k->key->descriptor);
    return PL_OK;
}

bool tool_plan_is_due(const struct pl_admin *admin)
{
    const struct pl_admin_vault *v;
    bool due = false;
    for (size_t i = 0; (v = pl_admin_vault_at(admin, i)); i++)
        due |= v->due;
    return due;
}

pl_err tool_change_confirm(const struct tool_changing *k)
{
    const struct tool *t = k->each->t;
    const bool has_files = tool_use_option(t, "approval") || tool_use_option(t, "out");
    return pl_admin_apply(k->admin, &(struct pl_admin_options){.resume = has_files});
}

/* ---- Applying -------------------------------------------------------------------------------- */

/* A list counts a vault that has made the change before as done. For one key it is a refusal. */
struct pl_admin_options tool_change_options(const struct tool_changing *k)
{
    return (struct pl_admin_options){.approval = k->approvals->file,
                                     .approvals = k->approvals->n,
                                     .client_key = tool_text(k->each->t, "identity") != NULL,
                                     .resume = !k->each->alone};
}

/* What the files of --approval hold for one key. */
struct found {
    size_t signatures;
    char mark[PATH_MAX]; /* the file that says that this request was applied; "" without a folder */
};

static pl_err read_approval(struct found *found, struct tool_approvals *all, const char *path,
                            const char *folder)
{
    struct pl_approval *a PL_CLEANUP(pl_approval_cleanup) = NULL;
    struct pl_wr *text = &all->text[all->n];
    PL_TRY(tool_read(text, path, PL_APPROVAL_BYTES_MAX));
    PL_TRY(pl_approval_open(&a, text->p, text->n));
    all->file[all->n++] = (struct pl_bytes){text->p, text->n};
    found->signatures += pl_approval_about(a)->signatures;
    if (folder && !*found->mark)
        (void)snprintf(found->mark, sizeof(found->mark), "%s/%s.applied", folder,
                       pl_approval_about(a)->code);
    return PL_OK;
}

/* The key fails if one of its files is damaged. */
static pl_err read_approvals(struct found *found, struct tool_approvals *all,
                             const struct tool_changing *k)
{
    const char *given;
    for (unsigned i = 0;
         i < TOOL_APPROVALS && (given = tool_nth_if_taken(k->each->t, "approval", i)); i++) {
        const char *folder = tool_is_folder(given) ? given : NULL;
        char path[PATH_MAX];
        PL_TRY(folder ? tool_request_path(path, folder, k) : PL_OK);
        if (folder && !tool_exists(path))
            continue;
        const pl_err why = read_approval(found, all, folder ? path : given, folder);
        if (why != PL_OK)
            return tool_change_fail_at_file(k, folder ? path : given, why);
    }
    return PL_OK;
}

/* An agent on the folder describes a key again once its descriptor has a new time. */
static void touch_descriptor(const struct tool_changing *k)
{
    char path[PL_HSM_PATH_SIZE];
    if (tool_change_file(path, k) == PL_OK)
        utimensat(AT_FDCWD, path, NULL, 0);
}

static void tell_warning(const struct tool_changing *k)
{
    if (k->key->warning)
        tool_note(k->each->t, "%s", k->key->warning);
    k->key->warning = NULL;
}

/* This precedes the question, and any request for approvals. */
static void warn_of_plan(const struct tool_changing *k)
{
    const bool is_planned = k->admin && k->error == PL_OK;
    const char *why = is_planned ? pl_admin_plan_loses_repairer(k->admin) : NULL;
    tell_warning(k);
    if (why)
        tool_warn_of_repairer(k->each->t, k->subject, why);
}

static pl_err send_change(const struct tool_change *c, const struct tool_changing *k)
{
    if (c->apply)
        return c->apply(k);
    const struct pl_admin_options options = tool_change_options(k);
    return tool_note_unsearched(k->each->t, pl_admin_apply(k->admin, &options));
}

static bool has_unknown_signer(struct pl_approval *request, const struct tool *t)
{
    struct pl_app *app PL_CLEANUP(tool_app_close) = NULL;
    struct pl_team *team PL_CLEANUP(pl_team_cleanup) = NULL;
    const struct pl_approval_signature *by;
    struct tool_home home;
    if (tool_home(&home, t, false) != PL_OK || tool_reader(&app, &home) != PL_OK ||
        pl_team_open(&team, app, tool_home_name(t)) != PL_OK ||
        pl_team_check(team, request) != PL_OK)
        return false;
    for (size_t i = 0; (by = pl_approval_signature_at(request, i)); i++)
        if (!*by->principal && !*by->iss)
            return true;
    return false;
}

static bool was_refused(const struct pl_admin *admin, pl_err why, enum pl_code code)
{
    const struct pl_report *report = admin ? pl_admin_report(admin) : NULL;
    for (size_t i = 0; report && i < report->vaults; i++)
        if (report->vault[i].why && pl_err_code(report->vault[i].why) == code)
            return true;
    return pl_err_code(why) == code;
}

static bool is_signed_by_requester(const struct pl_approval *request)
{
    const struct pl_approval_signature *by;
    for (size_t i = 0; (by = pl_approval_signature_at(request, i)); i++)
        if (memcmp(by->authenticator, pl_approval_about(request)->requester, 32) == 0)
            return true;
    return false;
}

/* A vault names the cause of a denial that no approval would avoid, such as a suspension. */
static const char *stated_cause(const struct pl_admin *admin)
{
    const struct pl_report *report = pl_admin_report(admin);
    for (size_t i = 0; i < report->vaults; i++) {
        const struct pl_report_vault *row = &report->vault[i];
        const struct pl_admin_vault *view = pl_admin_vault_at(admin, i);
        if (row->why && pl_err_code(row->why) == PL_E_DENIED && *row->detail &&
            !(view && view->approvable))
            return row->detail;
    }
    return NULL;
}

/* Vaults give no cause for other denials, but the request may show one. NULL: the error says
 * enough. */
static const char *cause_of(const struct tool_change *c, const struct tool_changing *k, pl_err why)
{
    struct pl_approval *a PL_CLEANUP(pl_approval_cleanup) = NULL;
    if (!k->approvals->n || k->key->retired ||
        pl_approval_open(&a, k->approvals->file[0].p, k->approvals->file[0].n) != PL_OK)
        return NULL;
    if (c->leaves_no_state && was_refused(k->admin, why, PL_E_STATEMENT_SPENT))
        return "an earlier run has used this approval, so the key probably has the change; run "
               "`pleiad repair`, and check the key before you request it again [STATEMENT_SPENT]";
    if (was_refused(k->admin, why, PL_E_STATEMENT_TARGET) &&
        tool_request_omits_vault(a, k->admin, false))
        return "the request omits a vault, which may have been down when it was written; write a "
               "new one with --out [STATEMENT_TARGET]";
    if (!was_refused(k->admin, why, PL_E_DENIED))
        return NULL;
    if (has_unknown_signer(a, k->each->t))
        return "a signer has left the team, or is unknown to the key's policy; have a present "
               "approver sign [DENIED]";
    return is_signed_by_requester(a)
               ? "the requester's own signature adds nothing; have another approver sign [DENIED]"
               : "the request may need more signatures; `pleiad audit read` shows the vault's "
                 "reason [DENIED]";
}

/* Whether the call that has just failed lacks only approvals, for which colleagues can be asked. */
static bool lacks_approvals(const struct tool_change *c, const struct tool_changing *k, pl_err why)
{
    const struct pl_admin_vault *v;
    /* The plan counts the policy's approvals, but only a vault knows what it reserves for a quorum.
     */
    const bool may_write = c->counts_approvals && tool_use_option(k->each->t, "out");
    if (why == PL_OK || c->needs_files || k->approvals->n ||
        !(may_write || tool_may_ask(k->each->t)))
        return false;
    k->key->reserved =
        was_refused(k->admin, why, PL_E_TEAM_ROLE) || was_refused(k->admin, why, PL_E_KEY_ACCEPT);
    bool approvable = k->key->reserved || pl_failure_last()->diagnosis.approvable;
    for (size_t i = 0; k->admin && (v = pl_admin_vault_at(k->admin, i)); i++)
        approvable |= v->approvable;
    return approvable;
}

static void explain_refusal(const struct tool_change *c, const struct tool_changing *k, pl_err why)
{
    const bool approvable = lacks_approvals(c, k, why);
    k->key->plan = k->key->text;
    tool_each_fail(k->each, k->key, k->admin, why);
    k->key->denial = approvable ? k->key->text : NULL;
    char stated[1024];
    const char *cause = stated_cause(k->admin);
    if (cause)
        (void)snprintf(stated, sizeof(stated), "%s [DENIED]", cause);
    cause = cause ? stated : cause_of(c, k, why);
    if (cause)
        tool_change_set(k, TOOL_KEY_FAILED, cause);
}

static pl_err apply(const struct tool_change *c, const struct tool_changing *k,
                    struct tool_approvals *approvals, bool needs_others)
{
    struct found found = {0};
    PL_TRY(read_approvals(&found, approvals, k));
    if (k->key->outcome != TOOL_KEY_PLANNED)
        return PL_OK;
    if (needs_others && tool_use_option(k->each->t, "approval") && !found.signatures)
        return tool_change_set(k, TOOL_KEY_FAILED,
                               k->approvals->n
                                   ? "nobody has signed the request; use `pleiad approval sign`"
                                   : "the folder has no request for the key; write one with --out");
    const bool marks = (c->leaves_no_state || c->removes) && *found.mark;
    if (marks && (c->leaves_no_state || k->key->has_it) && tool_exists(found.mark))
        return tool_change_set(k, TOOL_KEY_ALREADY, "");
    const pl_err why = send_change(c, k);
    if (why != PL_OK)
        explain_refusal(c, k, why);
    tell_warning(k);
    touch_descriptor(k); /* some vaults may have the change even after a failure */
    if (k->key->outcome != TOOL_KEY_PLANNED)
        return PL_OK;
    k->key->outcome = TOOL_KEY_CHANGED;
    if (marks) /* without the mark, a repetition is refused because its approval is spent */
        (void)!pl_file_write(found.mark, PL_LIT(""), 0600, PL_FILE_NEW);
    return PL_OK;
}

/* ---- A list ---------------------------------------------------------------------------------- */

static bool is_approved(const struct tool *t)
{
    return tool_use_option(t, "approval") || tool_use_option(t, "console");
}

static bool only_requests(const struct tool *t, const struct tool_change *c)
{
    return tool_use_option(t, "out") && !is_approved(t) && !c->counts_approvals;
}

static struct tool_changing changing(struct tool_each *e, struct tool_each_key *key,
                                     struct pl_admin *admin, const struct tool_change *c)
{
    static const struct tool_approvals none;
    const uint64_t minutes = e->alone ? TOOL_REQUEST_MINUTES : TOOL_LIST_MINUTES;
    e->t->about = e->alone || tool_each_names_one(e) ? NULL : key->health->name;
    return (struct tool_changing){
        .each = e,
        .key = key,
        .admin = admin,
        .seats = c->one.seats,
        .path = tool_each_path(key),
        .subject = e->alone ? tool_key_given(e->t) : key->health->name,
        .life_s =
            tool_takes(e->t, "minutes") ? 60 * (int64_t)tool_number(e->t, "minutes", minutes) : 0,
        .approvals = &none,
        .error = PL_OK,
        .arg = c->arg};
}

static void changing_end(struct tool_changing *k) { k->each->t->about = NULL; }

static pl_err plan_and_sort(const struct tool_change *c, struct tool_changing *k)
{
    k->error = c->plan ? c->plan(k) : PL_OK;
    return c->list.sort(k);
}

/* A key may be given both by its name and by a file, and must be changed only once. The name is
 * kept, because a copy of a descriptor has no record. Only retired keys precede the named ones. */
static void skip_repetition(struct tool_each *e, struct tool_each_key *key,
                            const struct pl_admin *admin)
{
    const struct pl_descriptor_place *first = pl_admin_key(admin)->vault;
    memcpy(key->vault_id, first->place.vault_id, sizeof(key->vault_id));
    memcpy(key->handle, first->handle, sizeof(key->handle));
    for (struct tool_each_key *other = e->key;
         !key->retired && other < key && (other->named || other->retired); other++)
        if (!other->retired && memcmp(other->handle, key->handle, sizeof(key->handle)) == 0 &&
            memcmp(other->vault_id, key->vault_id, sizeof(key->vault_id)) == 0)
            tool_each_set(e, other->by_file ? other : key, TOOL_KEY_SKIPPED,
                          "the list has this key twice");
}

static pl_err plan_key(struct tool_each *e, struct tool_each_key *key, struct pl_admin *admin,
                       void *arg)
{
    const struct tool_run *r = arg;
    skip_repetition(e, key, admin);
    if (key->outcome == TOOL_KEY_SKIPPED)
        return PL_OK;
    struct tool_changing k PL_CLEANUP(changing_end) = changing(e, key, admin, r->change);
    const pl_err why = plan_and_sort(r->change, &k);
    warn_of_plan(&k);
    return why;
}

void tool_change_plan(struct tool_each *e, const struct tool_change *change)
{
    tool_each_run(e, "reading keys", TOOL_KEY_OPEN, plan_key, &(struct tool_run){.change = change});
}

static bool is_as_confirmed(const struct tool_run *r, const struct tool_changing *k)
{
    const struct pl_admin_plan *plan = pl_admin_planned(k->admin);
    return !r->confirmed || !plan ||
           pl_span_eq(tool_span(plan->document), pl_wr_span(r->confirmed));
}

pl_err tool_run_carry_out(struct tool_each *e, struct tool_each_key *key, struct pl_admin *admin,
                          void *arg)
{
    struct tool_run *r = arg;
    const struct tool_change *c = r->change;
    const char *shown = key->text;
    struct tool_approvals approvals PL_CLEANUP(tool_approvals_end) = {0};
    struct tool_changing k PL_CLEANUP(changing_end) = changing(e, key, admin, c);
    k.approvals = &approvals;
    tool_run_take_approvals(&approvals, r, key);
    PL_TRY(c->plan ? plan_and_sort(c, &k) : PL_OK);
    key->warning = NULL; /* it was shown with the plan */
    if (key->outcome != TOOL_KEY_PLANNED)
        return PL_OK;
    if (key->text != shown || !is_as_confirmed(r, &k))
        return tool_each_set(e, key, TOOL_KEY_FAILED,
                             "the key has changed since its plan was shown; repeat the command");
    const bool is_denied = key->denial || (key->retired && tool_may_ask(e->t));
    if (only_requests(e->t, c) || (key->approvals && !is_approved(e->t)) ||
        (is_denied && !approvals.n))
        return tool_run_request(r, &k);
    return apply(c, &k, &approvals, key->approvals || !(c->counts_approvals || key->has_it));
}

/* Approvers would sign an earlier command's requests together with the new ones. */
static bool has_requests(const char *folder)
{
    DIR *dir = opendir(folder);
    bool found = false;
    for (const struct dirent *file; dir && !found && (file = readdir(dir));)
        found = tool_is_request_file(file);
    if (dir)
        closedir(dir);
    return found;
}

static int check_files(const struct tool *t, const struct tool_change *c)
{
    const char *path;
    for (unsigned i = 0; (path = tool_nth_if_taken(t, "approval", i)); i++) {
        if (i == TOOL_APPROVALS)
            return tool_usage(t, "at most %d times --approval", (int)TOOL_APPROVALS);
        if (!tool_exists(path))
            return tool_fail(t, path, PL_FAIL(FILE_MISSING));
    }
    if (only_requests(t, c) && has_requests(tool_use_option(t, "out")))
        return tool_fail_with(t, tool_use_option(t, "out"), PL_FAIL(FILE_EXISTS),
                              "the folder has requests already; name a new one");
    return -1;
}

static int confirm(struct tool_each *e, const struct tool_change *c)
{
    const bool unnamed = !e->items.n || e->items.has_pattern;
    const bool asks = c->always_asks || (unnamed && !is_approved(e->t));
    tool_each_show(e, TOOL_KEY_PLANNED);
    (void)fflush(stdout);
    if (!asks || c->never_asks || only_requests(e->t, c) || !tool_each_count(e, TOOL_KEY_PLANNED))
        return -1;
    const int code = tool_confirm(e->t, c->list.question);
    if (code >= 0 || !c->answered || tool_flag(e->t, "yes"))
        return code;
    const pl_err why = c->answered(e);
    return why == PL_OK ? -1 : tool_use_fail(e->t, tool_home_name(e->t), why);
}

static void advise(const struct tool_run *r, const struct tool_each *e, int code)
{
    const struct tool *t = e->t;
    if (tool_each_count(e, TOOL_KEY_REQUESTED))
        tool_run_say_next(r, t);
    else if (e->denied && tool_takes(t, "out") && !r->change->counts_approvals && !is_approved(t) &&
             !tool_use_option(t, "out") && !r->asking.request)
        tool_note(t, "if others must approve this, write the requests with --out FOLDER");
    else if (e->items.n && code == TOOL_UNREACHABLE && tool_use_option(t, "approval"))
        tool_note(t, "when the vaults answer, the same command does what is left, until the "
                     "requests expire");
}

int tool_change_planned(struct tool_each *e, const struct tool_change *change)
{
    const struct tool *t = e->t;
    struct tool_run r PL_CLEANUP(tool_run_end) = {
        .change = change,
        .one_file = !e->items.has_pattern && tool_each_to_request(e) == 1,
        .writes_files = !tool_may_ask(t) || (change->counts_approvals && !tool_is_typed(t))};
    if (tool_use_option(t, "out"))
        (void)snprintf(r.requests, sizeof(r.requests), "%s", tool_use_option(t, "out"));
    int code = check_files(t, change);
    if (code < 0)
        code = confirm(e, change);
    if (code < 0 && change->begin)
        code = change->begin(e, change->arg);
    if (code >= 0)
        return code;
    tool_each_run(e, only_requests(t, change) ? "writing requests" : "changing keys",
                  TOOL_KEY_PLANNED, tool_run_carry_out, &r);
    code = tool_run_ask_for_list(&r, e);
    if (code >= 0)
        return code;
    e->t->request_waits = r.asking.state == TOOL_ASKED;
    code = tool_each_finish(e, change->list.done);
    (void)fflush(stdout);
    advise(&r, e, code);
    return tool_run_exit(&r, code);
}

static int survey(struct tool_each *e, const struct tool_change *c)
{
    const struct tool *t = e->t;
    for (size_t i = 0; c->with_deleted && i < e->keys; i++)
        if (e->key[i].deleted)
            e->key[i].outcome = TOOL_KEY_OPEN;
    tool_change_plan(e, c);
    if (!c->removes || !pl_team_is_folder(tool_home_name(t)) ||
        !(tool_text(t, "out") || is_approved(t)))
        return -1;
    const pl_err why = tool_each_add_retired(e);
    if (why != PL_OK)
        return tool_fail(t, tool_home_name(t), why);
    tool_change_plan(e, c);
    return -1;
}

static int change_list(struct tool_each *e, const struct tool_change *c, bool as_owner)
{
    const struct tool *t = e->t;
    const char *approval = tool_use_option(t, "approval");
    if (c->usage)
        return tool_usage(t, "%s", c->usage);
    if (tool_use_option(t, "resume") && !tool_each_names_one(e))
        return tool_usage(t, "--resume is for one key; for several, give the policy again");
    if (tool_use_option(t, "request"))
        return tool_usage(t, "--request is for one key; give --out FOLDER instead");
    if (approval && tool_exists(approval) && !tool_is_folder(approval))
        return tool_usage(t, "an approval file is for one key; give the folder that --out wrote");
    if (e->name && !tool_each_names_one(e))
        return tool_usage(t, "--name goes with --key, for one key");
    int code = tool_each_open(e, as_owner, tool_use_option(t, "identity"));
    if (code < 0)
        code = (c->survey ? c->survey : survey)(e, c);
    return code >= 0 ? code : tool_change_planned(e, c);
}

/* ---- One key --------------------------------------------------------------------------------- */

static int open_one(struct tool_each *e, const struct tool_change *c, bool as_owner)
{
    struct pl_admin *admin PL_CLEANUP(pl_admin_cleanup) = NULL;
    struct tool *t = e->t;
    if (!c->one.seats && !c->has_caller) {
        e->give_up = NULL; /* no earlier key has found a vault down */
        const int code = tool_each_open(e, as_owner, tool_use_option(t, "identity"));
        const pl_err why = code < 0 && e->name ? tool_each_admin(&admin, e, e->key) : PL_OK;
        return why == PL_OK ? code : tool_use_fail(t, tool_key_given(t), why);
    }
    if (c->one.seats) {
        c->one.seats->name = e->name;
        c->one.seats->otherwise = c->caller;
        const int code = tool_seats_begin(t, c->one.seats);
        if (code >= 0)
            return code;
    }
    e->key->descriptor = strdup(tool_text(t, "descriptor"));
    return e->key->descriptor ? -1 : tool_fail(t, tool_key_given(t), PL_FAIL(NO_MEMORY));
}

/* Returns -1 if the printer is to report k->error. */
static int send_one(struct tool_run *r, struct tool_changing *k, struct tool_approvals *approvals)
{
    k->error = send_change(r->change, k);
    const bool asks = lacks_approvals(r->change, k, k->error);
    const int code = asks ? tool_run_ask_for_one(r, k) : -1;
    if (asks && !r->asking.request && k->each->keys == 1 && k->key->outcome == TOOL_KEY_ALREADY) {
        tool_note(k->each->t, "%s has this change already, so nobody is asked", k->subject);
        return TOOL_DONE;
    }
    if (r->asking.state == TOOL_COMPLETED) {
        printf("request %s is complete\n", pl_waiting_about(r->asking.request)->code);
        return TOOL_DONE;
    }
    if (r->asking.state != TOOL_APPROVED)
        return code;
    tool_run_take_approvals(approvals, r, k->key);
    k->approvals = approvals;
    k->error = send_change(r->change, k);
    const struct pl_failure result = *pl_failure_last();
    tool_asking_close(&r->asking);
    (void)pl_failure_restore(&result);
    return -1;
}

static bool has_changed_any_vault(const struct tool_changing *k)
{
    const struct pl_report *report = k->admin ? pl_admin_report(k->admin) : NULL;
    for (size_t i = 0; report && i < report->vaults; i++)
        if (!report->vault[i].why)
            return true;
    return false;
}

/* A denial that has led to a request is no failure, so only those who ask for the vaults' answers
 * get them. */
static int print_one(const struct tool_run *r, const struct tool_changing *k)
{
    struct tool *t = k->each->t;
    const bool wants_answers = t->json || t->verbose || tool_use_option(t, "report");
    t->request_waits = r->asking.state == TOOL_ASKED;
    const bool is_quiet = t->request_waits && !wants_answers && !has_changed_any_vault(k);
    const int code = is_quiet ? TOOL_REFUSED : r->change->one.print(k);
    (void)fflush(stdout);
    if (t->request_waits)
        tool_run_say_next(r, t);
    return code;
}

/* The handle stays open during the prompt, so it applies the plan that was shown. */
static int change_one(struct tool_each *e, const struct tool_change *c, bool as_owner)
{
    struct pl_hsm_result *text PL_CLEANUP(pl_result_cleanup) = NULL;
    struct tool_approvals approvals PL_CLEANUP(tool_approvals_end) = {0};
    struct tool_run r PL_CLEANUP(tool_run_end) = {.change = c};
    int code = open_one(e, c, as_owner);
    if (code < 0 && !c->one.seats)
        code = tool_approvals_read(e->t, &approvals);
    if (code >= 0)
        return code;
    struct tool_changing k = changing(e, e->key, c->one.seats ? c->one.seats->admin : NULL, c);
    k.approvals = c->one.seats ? &c->one.seats->approvals : &approvals;
    k.error = c->plan ? c->plan(&k) : PL_OK;
    warn_of_plan(&k);
    code = c->one.show ? c->one.show(&k) : -1;
    if (code >= 0)
        return code;
    if (tool_use_option(e->t, "request")) {
        k.text = &text;
        k.error = c->request(&k);
        return tool_request_save(e->t, k.subject, k.error, text);
    }
    code = send_one(&r, &k, &approvals);
    if (code < 0)
        code = print_one(&r, &k);
    tell_warning(&k);
    touch_descriptor(&k);
    return tool_run_exit(&r, code);
}

/* ---- The command ----------------------------------------------------------------------------- */

int tool_change_run(struct tool_each *e, struct tool *t, const struct tool_change *change)
{
    const enum tool_who usual = tool_use_option(t, "identity") ? TOOL_APP : TOOL_OWNER;
    const int code = tool_each_begin(e, t);
    if (code >= 0)
        return code;
    e->name = tool_takes(t, "app") ? NULL : tool_use_option(t, "name"); /* not that of a profile */
    e->alone = e->items.n && !tool_many_keys(t) && (change->one.show || change->one.print);
    e->selects_more = change->selects_more;
    const bool as_owner =
        tool_job_who(t, e->alone && change->caller ? change->caller : usual) == TOOL_OWNER;
    return e->alone ? change_one(e, change, as_owner) : change_list(e, change, as_owner);
}

int tool_change_keys(struct tool *t, const struct tool_change *change)
{
    struct tool_each e PL_CLEANUP(tool_each_end) = {0};
    return tool_change_run(&e, t, change);
}
