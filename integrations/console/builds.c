/* The applications' lists of builds. A route that acts on a build gets its `application`, `name`
 * and `sha256` as the page has shown them, so that it never acts on another one.
 *
 * A promotion is a request for a roster, which the console's own key never approves. If it waits in
 * the team's records, STATE/promotions/BUILD has its id as `request`. Without an administrator's
 * key, the console has a passkey sign a retirement, and only hides a discarded proposal. */
#include "integrations/console/builds.h"
#include "integrations/console/waiting.h"
#include "private/builds.h"
#include "private/cleanup.h"

#include <stdio.h>
#include <string.h>

static const char kind[] = "promotions";

struct lists {
    struct console *console;
    struct reading reading;
    struct handle *handle;
    struct pl_builds *builds;
};

static void lists_close(struct lists *l)
{
    pl_builds_free(l->builds);
    handle_release(&l->handle);
    reading_close(&l->reading);
}

/* The reading brings the newest roster into the folder, from which the handle takes it. */
static pl_err lists_open(struct lists *l, struct console *c, enum pl_builds_scope scope)
{
    l->console = c;
    PL_REQUIRE(c->roster, TEAM_FOLDER);
    PL_TRY(reading_open(&l->reading, c));
    l->handle = handle_take(c);
    return pl_builds_read(&l->builds, l->handle->hsm, NULL, scope);
}

static bool acts_as_administrator(const struct lists *l)
{
    return roster_rights(l->console, &l->reading) == RIGHTS_ADMINISTRATOR;
}

/* Identifies a build of an application, whatever its name. */
static void id_of(char out[static ID_SIZE], const struct pl_build *b)
{
    char text[ID_SIZE + PL_BUILD_NAME_SIZE];
    pl_hex(text, PL_ARR(b->sha256));
    memcpy(text + ID_SIZE - 1, b->application, strlen(b->application) + 1);
    console_digest(out, pl_span_str(text));
}

/* ---- Hidden proposals and waiting promotions ------------------------------------------------- */

static bool is_hidden(const struct console *c, const struct pl_build *b)
{
    char id[ID_SIZE];
    id_of(id, b);
    return b->state == PL_BUILD_STAGED && discarded_has(c, id, b->date_s);
}

static pl_err hide(const struct console *c, const struct pl_build *b)
{
    char id[ID_SIZE];
    id_of(id, b);
    return discarded_add(c, id, b->date_s);
}

/* The id of the console's request for this build's promotion, as a JSON string; NULL if none waits.
 */
static json_t *find_promotion(struct console *c, const struct pl_build *b)
{
    char id[ID_SIZE];
    id_of(id, b);
    json_auto_t *record = record_read(c, kind, id);
    if (record && waiting_is_open(c, text_of(record, "request")))
        return json_incref(json_object_get(record, "request"));
    return inbox_find_own(c, "build", id);
}

static pl_err withdraw_promotion(struct console *c, const struct pl_build *b)
{
    char id[ID_SIZE];
    id_of(id, b);
    json_auto_t *record = record_read(c, kind, id), *local = inbox_find_own(c, "build", id);
    if (local)
        json_decref(inbox_settle(c, json_string_value(local), "withdrawn", "").body);
    if (record)
        PL_TRY(waiting_withdraw(c, text_of(record, "request")));
    (void)record_remove(c, kind, id);
    return PL_OK;
}

static struct reply ask_for_promotion(struct console *c, struct pl_approval *request,
                                      const struct pl_build *b)
{
    char id[ID_SIZE];
    const pl_err e = withdraw_promotion(c, b);
    if (e != PL_OK)
        return reply_error(e, pl_hsm_detail());
    id_of(id, b);
    json_auto_t *change = json_pack("{ss}", "build", id);
    const struct reply r = ask_for_approval(c, request, NULL, change);
    json_auto_t *record = json_pack("{ss}", "request", text_of(r.body, "id"));
    if (r.status == 200)
        (void)!record_write(c, kind, id, record); /* without it, only the card lacks a link */
    return r;
}

/* ---- The list -------------------------------------------------------------------------------- */

static json_t *describe(const struct lists *l)
{
    struct pl_hsm_result *text = NULL;
    json_auto_t *all = pl_builds_json(&text, l->builds) == PL_OK ? json_of(text) : NULL;
    json_t *shown = all ? json_array() : NULL;
    const struct pl_build *b;
    for (size_t i = 0; shown && (b = pl_builds_at(l->builds, i)); i++) {
        if (is_hidden(l->console, b))
            continue;
        if (b->state != PL_BUILD_LISTED)
            json_object_set_new(json_array_get(all, i), "request", find_promotion(l->console, b));
        json_array_append(shown, json_array_get(all, i));
    }
    return shown;
}

/* A build can be retired while the proposals cannot be read. */
struct reply build_list(const struct call *call)
{
    struct lists l PL_CLEANUP(lists_close) = {0};
    pl_err e = lists_open(&l, call->console, PL_BUILDS_AND_PROPOSALS);
    if (!call->console->roster || pl_err_code(e) == PL_E_TEAM_UPGRADE)
        return reply_ok(json_pack("{s[]}", "builds"));
    json_auto_t *error = e == PL_OK ? NULL : json_string(pl_error_message(e, pl_hsm_detail()));
    if (e != PL_OK && l.handle) {
        pl_builds_free(l.builds);
        e = pl_builds_read(&l.builds, l.handle->hsm, NULL, PL_BUILDS_IN_FORCE);
    }
    if (e != PL_OK)
        return reply_error(e, pl_hsm_detail());
    return reply_ok(json_pack("{so,sb,sO*}", "builds", describe(&l), "administrator",
                              acts_as_administrator(&l), "error", error));
}

/* ---- Acting on one build --------------------------------------------------------------------- */

static const struct pl_build *find_shown(const struct lists *l, const struct call *call,
                                         enum pl_build_state state)
{
    const struct pl_build *b;
    char digest[ID_SIZE];
    for (size_t i = 0; (b = pl_builds_at(l->builds, i)); i++) {
        pl_hex(digest, PL_ARR(b->sha256));
        if (b->state == state && strcmp(digest, text_of(call->json, "sha256")) == 0 &&
            strcmp(b->application, text_of(call->json, "application")) == 0 &&
            strcmp(b->name, text_of(call->json, "name")) == 0 && !is_hidden(l->console, b))
            return b;
    }
    return NULL;
}

static struct reply refuse_changed(void)
{
    return reply_refuse(409, "REVIEW",
                        "This build has changed since it was shown. Load the page again.");
}

static void log_change(const struct call *call, const struct pl_build *b, const char *action)
{
    pl_event(PL_LOG_INFO, "build", "application", b->application, "name", b->name, "action", action,
             "by", call->person, NULL);
}

static bool is_retired(const struct pl_build *b)
{
    return b->state == PL_BUILD_RETIRED || b->was_retired;
}

static pl_err draft_promotion(struct pl_approval **out, struct pl_team *team,
                              const struct pl_build *b)
{
    PL_TRY(pl_team_admit(team, b->application, b->name, b->profile, NULL));
    PL_TRY(is_retired(b) ? pl_team_readmit(team, b->application, b->sha256) : PL_OK);
    return pl_team_request(team, b->note, out);
}

/* It undoes a retirement only with `retired`, by which the page says that it has shown one. */
struct reply build_promote(const struct call *call)
{
    struct pl_approval *request PL_CLEANUP(pl_approval_cleanup) = NULL;
    struct lists l PL_CLEANUP(lists_close) = {0};
    pl_err e = lists_open(&l, call->console, PL_BUILDS_AND_PROPOSALS);
    if (e != PL_OK)
        return reply_error(e, pl_hsm_detail());
    const struct pl_build *b = find_shown(&l, call, PL_BUILD_STAGED);
    b = b ? b : find_shown(&l, call, PL_BUILD_RETIRED);
    if (!b || !b->profile.n ||
        is_retired(b) != json_is_true(json_object_get(call->json, "retired")))
        return refuse_changed();
    e = draft_promotion(&request, l.reading.team, b);
    if (e != PL_OK || !request)
        return e == PL_OK ? refuse_changed() : reply_error(e, pl_hsm_detail());
    log_change(call, b, "promote");
    return ask_for_promotion(call->console, request, b);
}

struct reply build_discard(const struct call *call)
{
    struct lists l PL_CLEANUP(lists_close) = {0};
    pl_err e = lists_open(&l, call->console, PL_BUILDS_AND_PROPOSALS);
    if (e != PL_OK)
        return reply_error(e, pl_hsm_detail());
    const struct pl_build *b = find_shown(&l, call, PL_BUILD_STAGED);
    if (!b)
        return refuse_changed();
    e = acts_as_administrator(&l) ? pl_build_revoke(l.handle->hsm, b->application, b->sha256)
                                  : hide(call->console, b);
    if (e == PL_OK)
        e = withdraw_promotion(call->console, b);
    if (e != PL_OK)
        return reply_error(e, pl_hsm_detail());
    log_change(call, b, "discard");
    return reply_ok(json_object());
}

/* An earlier retirement may have reached too few vaults, so a retired build counts too. */
static const struct pl_build *find_promoted(const struct lists *l, const struct call *call)
{
    const struct pl_build *listed = find_shown(l, call, PL_BUILD_LISTED);
    return listed ? listed : find_shown(l, call, PL_BUILD_RETIRED);
}

struct reply build_draft_retirement(const struct call *call)
{
    struct lists l PL_CLEANUP(lists_close) = {0};
    struct pl_hsm_result *drafts = NULL;
    pl_err e = lists_open(&l, call->console, PL_BUILDS_IN_FORCE);
    if (e != PL_OK)
        return reply_error(e, pl_hsm_detail());
    const struct pl_build *b = find_promoted(&l, call);
    if (!b)
        return refuse_changed();
    e = pl_build_draft_retirements(&drafts, l.handle->hsm, b);
    return e == PL_OK ? reply_ok(json_pack("{so}", "drafts", json_of(drafts)))
                      : reply_error(e, pl_hsm_detail());
}

static pl_err retire(const struct lists *l, const struct pl_build *b, const json_t *body)
{
    const char *statement = text_of(body, "statement");
    struct assertion a;
    if (acts_as_administrator(l))
        return pl_hsm_retire_build(l->handle->hsm, b->application, b->name, b->sha256);
    if (!*statement || !assertion_read(&a, body))
        return pl_hsm_explain(PL_FAIL(HOLD_FORGED),
                              "this console needs an administrator's passkey");
    return pl_build_retire_by_passkey(l->handle->hsm, b,
                                      (struct pl_bytes){statement, strlen(statement)}, &a.parts);
}

/* The reply's `note` names a vault that has not confirmed it. */
struct reply build_retire(const struct call *call)
{
    struct lists l PL_CLEANUP(lists_close) = {0};
    pl_err e = lists_open(&l, call->console, PL_BUILDS_IN_FORCE);
    if (e != PL_OK)
        return reply_error(e, pl_hsm_detail());
    const struct pl_build *b = find_promoted(&l, call);
    if (!b)
        return refuse_changed();
    e = retire(&l, b, call->json);
    if (e != PL_OK)
        return reply_error(e, pl_hsm_detail());
    json_t *answer = json_pack("{ss}", "note", pl_hsm_detail());
    log_change(call, b, "retire");
    return reply_ok(answer);
}
