/* Making a change that the quorum has approved. */
#include "private/cleanup.h"
#include "private/deletions.h"
#include "private/explain.h"
#include "private/repair.h"
#include "private/restore.h"
#include "tools/team/restore.h"
#include "tools/approve/approve.h"
#include "tools/constellation/backup.h"
#include "tools/constellation/constellation.h"

#include <string.h>

/* ---- Keys ------------------------------------------------------------------------------------ */

static pl_err change_key(struct tool_each *e, struct tool_each_key *key, struct pl_admin *admin,
                         void *request)
{
    const struct pl_waiting *w = *(const struct pl_waiting **)request;
    bool named;
    PL_TRY(tool_note_unsearched(e->t, pl_waiting_apply(w, key->item - 1, admin)));
    if (strcmp(pl_waiting_about(w)->op, "restore") != 0)
        return tool_each_set(e, key, TOOL_KEY_CHANGED, "");
    const pl_err renamed = pl_hsm_regain_name(&named, e->hsm, admin);
    if (pl_err_code(renamed) == PL_E_NAME_TAKEN)
        return tool_each_set(e, key, TOOL_KEY_CHANGED, pl_hsm_detail());
    PL_TRY(renamed);
    return tool_each_set(e, key, TOOL_KEY_CHANGED, "");
}

/* A list only skips retired shares that refuse their change, so this looks at them again. */
static int check_retired(struct tool_requests *r, const struct pl_waiting *w)
{
    const struct tool_each *e = &r->keys;
    pl_err why = tool_requests_examine(r, w);
    for (const struct tool_each_key *key = e->key; why == PL_OK && key < e->key + e->keys; key++)
        if (key->retired && key->outcome != TOOL_KEY_ALREADY && !key->has_it)
            why = pl_hsm_explain(PL_FAIL(KEYS_SOME), "retired shares of %s lack the change",
                                 TOOL_KEY_SHOWN(key->health->name));
    if (why == PL_OK && !tool_requests_are_done(r))
        why = pl_hsm_explain(PL_FAIL(KEYS_SOME), "a vault has not confirmed the change");
    return why == PL_OK ? -1 : tool_request_fail(r->t, "the request", why);
}

/* The vaults count the caller's connection as an approval, so only a signer may present a request.
 * The keys are examined again, because somebody may have frozen one while the question was open. */
int approve_complete_keys(struct tool_requests *r, const struct pl_waiting *w)
{
    const pl_err why = pl_waiting_has_signed(w, tool_requests_member(r))
                           ? tool_requests_examine(r, w)
                           : pl_hsm_explain(PL_FAIL(APPROVAL_OP),
                                            "you have not signed it, so nothing was changed");
    if (why != PL_OK)
        return tool_request_fail(r->t, "the request", why);
    const int failure = pl_waiting_roster_is_first(w) ? approve_complete_roster(r, w) : -1;
    if (failure >= 0)
        return failure;
    tool_each_run(&r->keys, "changing keys", TOOL_KEY_PLANNED, change_key, (void *)&w);
    const int code = tool_each_finish(&r->keys, "changed");
    if (code != TOOL_DONE)
        return code;
    return tool_each_count(&r->keys, TOOL_KEY_SKIPPED) ? check_retired(r, w) : -1;
}

/* ---- The roster ------------------------------------------------------------------------------ */

static bool changes(const struct pl_approval *request, const char *member)
{
    const struct pl_bytes text = pl_approval_bytes(request);
    const struct pl_span file = pl_span(text.p, text.n);
    const struct pl_span was = pl_json_member(pl_json_member(file, "current"), "roster");
    const struct pl_span is = pl_json_member(pl_json_member(file, "next"), "roster");
    return !pl_span_eq(pl_json_member(was, member), pl_json_member(is, member));
}

/* The vaults get a roster that is in force from the folder, which has all its signatures. */
static int publish(const struct tool_requests *r, struct pl_approval *request)
{
    struct tool_team team PL_CLEANUP(tool_team_close) = {.is_maintainer = r->is_maintainer};
    struct tool *t = r->t;
    const int code = tool_team_begin(t, &team);
    if (code >= 0)
        return code;
    if (memcmp(pl_team_about(team.team)->roster_sha256, pl_approval_about(request)->challenge,
               PL_SHA256_BYTES) != 0)
        return tool_team_enact(t, &team, request);
    tool_team_share_policies(t, &team, request);
    const pl_err e = tool_keep_configs(&team.h, request);
    return e == PL_OK ? tool_team_apply(t, &team, NULL) : tool_fail(t, team.h.dir, e);
}

static int configure(struct tool *t, bool restores)
{
    struct constellation *c PL_CLEANUP(constellation_close) = NULL;
    int code = constellation_open(&c, t);
    if (code < 0)
        code = roster_check(c);
    if (code >= 0)
        return code;
    c->order.repairs = true;
    c->order.restores = restores;
    code = apply(c);
    if (code < 0)
        tool_note(t, "all %zu vaults serve under the new roster", c->r.members);
    return code;
}

struct tally {
    struct tool *t;
    size_t keys, repaired;
};

static void count(void *arg, const struct pl_repair_event *event)
{
    struct tally *tally = arg;
    if (event->news != PL_REPAIR_FINISHED)
        return;
    tally->repaired += event->actions > 0 && event->left == 0;
    tool_progress(tally->t, "repairing keys", ++tally->keys, event->keys);
}

/* Some keys may need a person whatever the roster says, so those do not fail the change. */
int approve_repair(struct tool *t)
{
    struct pl_hsm *hsm PL_CLEANUP(pl_hsm_cleanup) = NULL;
    struct tally tally = {.t = t};
    pl_err e = pl_hsm_open(&hsm, &PL_HSM_CONFIG(.folder = tool_home_name(t), .as_owner = true));
    if (e == PL_OK && pl_hsm_awaits_restore(hsm))
        return -1;
    if (e == PL_OK)
        e = pl_hsm_repair(hsm, &(struct pl_repair_order){.report = count, .arg = &tally});
    tool_progress_end(t);
    if (e != PL_OK && pl_err_code(e) != PL_E_KEYS_SOME)
        return tool_use_fail(t, "the repair", e);
    if (tally.repaired)
        tool_note(t, "%zu key%s repaired", tally.repaired, tally.repaired == 1 ? " is" : "s are");
    if (e != PL_OK)
        tool_note(t, "the repair has left something; `pleiad status` says what to do");
    return -1;
}

static void tell_restore(const struct tool *t, bool was_in_force)
{
    if (was_in_force)
        tool_note(t,
                  "the new vaults were already approved, so you have signed nothing, and the "
                  "restore is NOT confirmed. If the custodians have opened the backup, this copy "
                  "of %s is old, and you need the leader's",
                  t->args[0]);
    else
        tool_note(t, "pass %s on to the custodians, for `pleiad restore --open %s`", t->args[0],
                  t->args[0]);
}

int approve_complete_roster(struct tool_requests *r, const struct pl_waiting *w)
{
    struct pl_approval *request = pl_waiting_roster(w);
    const bool of_vaults = changes(request, "config") || changes(request, "vaults");
    const bool confirms = tool_confirms_restore(request);
    const bool had_annex = pl_team_about(r->team)->has_annex;
    int code = publish(r, request);
    if (code < 0 && of_vaults)
        code = configure(r->t, r->restore != NULL);
    if (code < 0 && confirms)
        code = tool_await_confirmation(r->t);
    if (code >= 0)
        return code;
    const pl_err e = tool_requests_reopen(r);
    if (e != PL_OK)
        return tool_use_fail(r->t, "roster", e);
    if (r->restore && !confirms) {
        tell_restore(r->t, pl_waiting_about(w)->in_force);
        return -1;
    }
    const bool upgrades = pl_team_about(r->team)->has_annex != had_annex;
    return of_vaults || confirms || upgrades ? approve_repair(r->t) : -1;
}
