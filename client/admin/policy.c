/* Reading and replacing a key's policy, and applying a plan.
 *
 * The request to each vault follows from the new document and the policy that the vault has, so an
 * interrupted change can be repeated. The key's wanted state keeps the document meanwhile. */
#include "client/custody/custody.h"
#include "client/admin/admin.h"
#include "client/admin/last_known.h"
#include "client/admin/revocation.h"
#include "client/base/whole_item.h"
#include "client/custody/item.h"
#include "client/earlier/gate.h"
#include "client/hsm/verdict.h"
#include "client/records/sync/sync.h"
#include "client/records/kinds/wanted.h"
#include "client/split.h"
#include "client/store/stored.h"
#include "client/vault_list/team.h"
#include "policy/backup/backup.h"
#include "policy/change.h"

#include <string.h>

pl_err pl_admin_read_policy(struct pl_admin *admin)
{
    PL_TRY(pl_admin_begin(admin));
    return pl_admin_leave(admin, pl_admin_read(admin));
}

static pl_err read_wanted(struct pl_wanted *out, struct pl_admin *a)
{
    struct pl_descriptor d PL_CLEANUP(pl_descriptor_free) = {0};
    PL_TRY(pl_descriptor_read(&d, NULL, pl_span(a->key.descriptor, a->key.descriptor_bytes)));
    const pl_err e = pl_wanted_read(out, a->app->crypto, a->app, a->key.anchor, a->path,
                                    pl_span(pl_wanted_id(&d), 16));
    pl_app_say(a->app, e == PL_OK ? "" : pl_hsm_detail(), "");
    return e;
}

static pl_err find_journal(struct pl_admin *a, bool *out)
{
    struct pl_wanted w PL_CLEANUP(pl_wanted_free) = {0};
    struct pl_update u = {0};
    PL_TRY(pl_update_begin(&u, a->app, &a->key));
    PL_TRY(read_wanted(&w, a));
    *out = pl_update_is_recorded(&u, &w);
    return PL_OK;
}

pl_err pl_admin_unfinished(struct pl_admin *admin, bool *out)
{
    *out = false;
    PL_TRY(pl_admin_enter(admin));
    return pl_admin_leave(admin, find_journal(admin, out));
}

/* ---- Recording a change ---------------------------------------------------------------------- */

/* The policy that the plan gives to at least k vaults; NULL if there is none. */
static const struct pl_policy *result_of(uint8_t out[static 32], const struct pl_admin *a)
{
    uint8_t digest[PL_VAULTS_MAX][32];
    for (size_t i = 0; i < a->update.vaults; i++) {
        const struct pl_policy *next = a->update.at[i].next;
        size_t agreeing = 1;
        if (!next || pl_policy_common(a->app->crypto, digest[i], pl_policy_text(next)) != PL_OK)
            continue;
        for (size_t j = 0; j < i; j++)
            agreeing += a->update.at[j].next && memcmp(digest[i], digest[j], 32) == 0;
        memcpy(out, digest[i], 32);
        if (agreeing >= a->update.k || a->update.op == PL_OP_UPDATE_POLICY)
            return next;
    }
    return NULL;
}

static bool is_due(const struct pl_update *u)
{
    for (size_t i = 0; i < u->vaults; i++)
        if (pl_update_due(&u->at[i]))
            return true;
    return false;
}

static bool has_begun(const struct pl_update *u)
{
    for (size_t i = 0; i < u->vaults; i++)
        if (u->at[i].next && !pl_update_due(&u->at[i]))
            return true;
    return false;
}

/* A promotion or a retirement is recorded as the policy that results from it. */
static pl_err document_of(struct pl_wr *out, const struct pl_admin *a, const struct pl_policy *next)
{
    const char *owner;
    if (a->update.op == PL_OP_UPDATE_POLICY)
        pl_wr_bytes(out, pl_wr_span(&a->document));
    else if (pl_update_owner(&owner, &a->update, a->app, next) == PL_OK)
        PL_TRY(pl_change_update(out, owner, pl_policy_text(next)));
    return pl_wr_end(out);
}

static bool has_digest(const struct pl_admin *a, const struct pl_policy *p,
                       const uint8_t digest[static 32])
{
    uint8_t own[32];
    return p && pl_policy_common(a->app->crypto, own, pl_policy_text(p)) == PL_OK &&
           memcmp(own, digest, sizeof(own)) == 0;
}

/* Each vault applies a promotion or a retirement to the policy that it has. The result must not
 * become the wanted policy if that may be one which a lagging or restored vault has kept. */
static bool starts_from_wanted(const struct pl_admin *a, const struct pl_wanted *w,
                               const uint8_t result[static 32])
{
    size_t answering = 0, current = 0;
    for (size_t i = 0; i < a->update.vaults; i++) {
        const struct pl_update_seat *s = &a->update.at[i];
        if (s->next && !has_digest(a, s->next, result))
            return false;
        answering += s->next && !pl_roster_may_have_restored(pl_anchor_roster(a->key.anchor),
                                                             s->vault_id, s->successor);
        current += has_digest(a, s->was, w->m.policy) || has_digest(a, s->next, w->m.policy);
    }
    return current > 0 || (!w->m.has_change && (!w->m.has_policy || answering > 1));
}

static bool is_derived(const struct pl_admin *a)
{
    return a->derived || a->update.op != PL_OP_UPDATE_POLICY;
}

enum stage { BEFORE, UNFINISHED, FINISHED };

/* A change that every vault has refused is kept for a person to resume, but not for a repair. */
static pl_err record(struct pl_admin *a, struct pl_sync *team, enum stage stage)
{
    struct pl_wanted w PL_CLEANUP(pl_wanted_free) = {0};
    struct pl_wr document PL_CLEANUP(pl_wr_free) = pl_wr_heap(PL_DOCUMENT_BYTES);
    char path[PL_HSM_PATH_SIZE];
    uint8_t digest[32];
    const struct pl_policy *next = result_of(digest, a);
    if (a->lock < 0 || !next)
        return PL_OK;
    PL_TRY(read_wanted(&w, a));
    w.record = team;
    if (is_derived(a) && !starts_from_wanted(a, &w, digest))
        return PL_OK;
    const bool refused = stage == UNFINISHED && !has_begun(&a->update);
    if (stage != FINISHED && (!refused || a->update.op == PL_OP_UPDATE_POLICY))
        PL_TRY(document_of(&document, a, next));
    PL_TRY(document.n ? pl_update_keep(&a->update, pl_wr_span(&document), &w)
                      : pl_wanted_set_change(&w, (struct pl_span){0}));
    w.m.reviewed = w.m.has_change && !refused;
    w.m.has_policy = !refused;
    memcpy(w.m.policy, digest, sizeof(digest));
    PL_TRY(pl_wanted_write(&w));
    /* This lists the folder, so a change of many keys leaves it to a repair. */
    if (stage == FINISHED && a->update.op == PL_OP_UPDATE_POLICY &&
        pl_store_beside(path, a->path, PL_STORE_WANTED) == PL_OK)
        pl_file_drop_torn(path);
    a->plan.resumable = w.m.has_change && pl_wanted_is_writable(&w);
    return PL_OK;
}

static bool may_restrict(const struct pl_admin *a)
{
    return !a->widens && (a->update.op == PL_OP_UPDATE_POLICY || a->update.op == PL_OP_RETIRE);
}

/* Leaves out->record NULL for a key that has no record, or one that the caller cannot write. It
 * waits for the maintainer, which writes the record soon after a key's creation. */
static pl_err take_lease(struct pl_app_sync *out, struct pl_admin *a, bool patient)
{
    enum { PATIENCE_MS = 5000, HURRIED_MS = 2 * PL_SYNC_URGENT_MS };
    pl_err e = pl_app_sync_open(out, a->app, a->key.anchor, a->path);
    pl_sync_hurry(out->record, patient ? 0 : PL_SYNC_URGENT_MS);
    if (may_restrict(a))
        pl_sync_restrict(out->record);
    if (e == PL_OK && pl_sync_is_writable(out->record))
        e = pl_sync_pull_patiently(out->record);
    if (!pl_sync_is_writable(out->record))
        pl_sync_close(&out->record);
    if (e == PL_OK)
        e = patient || may_restrict(a)
                ? pl_sync_take(out->record, patient ? PATIENCE_MS : HURRIED_MS)
                : pl_sync_keep(out->record);
    if (e == PL_OK && out->record)
        e = pl_admin_follow_key(a);
    if (e != PL_OK && patient)
        pl_app_say(a->app, pl_hsm_detail(), "");
    return e;
}

/* A refusal is routine where changes need a quorum, and other desks would take its record for an
 * unfinished change. Nobody resumes a derived one. */
static bool leaves_no_record(const struct pl_admin *a)
{
    return pl_report_is_refused(&a->report, a->report.vaults, a->key.anchor) &&
           !has_begun(&a->update) && (a->derived || a->key.anchor->team);
}

static pl_err restore(struct pl_admin *a, struct pl_sync *team, const struct pl_wanted *before)
{
    struct pl_wanted w PL_CLEANUP(pl_wanted_free) = {0};
    PL_TRY(read_wanted(&w, a));
    w.record = team;
    PL_TRY(pl_wanted_set_change(&w, before->m.has_change ? before->m.change : (struct pl_span){0}));
    w.m.reviewed = before->m.reviewed;
    w.m.has_policy = before->m.has_policy;
    memcpy(w.m.policy, before->m.policy, sizeof(w.m.policy));
    a->plan.resumable = false;
    return pl_wanted_write(&w);
}

static void try_lock(struct pl_admin *a)
{
    if (a->lock < 0 && a->path && pl_update_lock(&a->lock, a->path) != PL_OK)
        pl_admin_unlock(a);
}

/* If the progress cannot be recorded, the record from before still allows resuming. Retiring a
 * build waits neither for the lock nor for a disk. */
static pl_err apply_recorded(struct pl_admin *a, struct pl_sync *team,
                             const struct pl_admin_options *o)
{
    const bool required = a->update.op == PL_OP_UPDATE_POLICY;
    struct pl_wanted earlier PL_CLEANUP(pl_wanted_free) = {0};
    const bool due = is_due(&a->update);
    try_lock(a);
    const bool known = due && a->lock >= 0 && read_wanted(&earlier, a) == PL_OK;
    const pl_err before = due ? record(a, team, BEFORE) : PL_OK;
    PL_TRY(required ? before : PL_OK);
    const pl_err e = pl_admin_conclude(a, a->apply(a, o));
    if (e != PL_OK && known && leaves_no_record(a))
        (void)!restore(a, team, &earlier);
    else if (e == PL_OK || due || has_begun(&a->update))
        (void)!record(a, team, e == PL_OK ? FINISHED : UNFINISHED);
    return e;
}

/* Nor does it wait for a team's record for long. */
static pl_err apply_leased(struct pl_admin *a, const struct pl_admin_options *o)
{
    struct pl_app_sync team PL_CLEANUP(pl_app_sync_close) = {0};
    const bool required = a->update.op == PL_OP_UPDATE_POLICY;
    const pl_err leased = take_lease(&team, a, required);
    PL_TRY(required ? leased : PL_OK);
    /* A repetition finds the new members in the record, once their reshare has ended. */
    const pl_err e = pl_admin_check_members(a);
    PL_TRY(team.record && pl_err_code(e) == PL_E_NOT_A_MEMBER ? pl_for_now(e) : e);
    return leased == PL_OK ? apply_recorded(a, team.record, o)
                           : pl_admin_conclude(a, a->apply(a, o));
}

/* ---- Applying a new policy ------------------------------------------------------------------- */

static pl_err change_vaults(struct pl_admin *a, const struct pl_admin_options *o)
{
    const struct pl_recover_order order = pl_admin_order(a, o);
    return pl_update_run(&a->update, a->app, &order, &a->report);
}

/* No vault that answered needs a request. */
static pl_err confirm_vaults(struct pl_admin *a)
{
    bool all = true;
    for (size_t i = 0; i < a->update.vaults; i++) {
        const struct pl_update_seat *s = &a->update.at[i];
        const pl_err e = !s->next && s->why ? s->why : pl_update_rests(s);
        all = all && s->next && e == PL_OK;
        if (e != PL_OK)
            a->report.vault[i].why = e;
    }
    return all ? PL_OK : PL_FAIL(KEYS_SOME);
}

static pl_err apply_policy(struct pl_admin *a, const struct pl_admin_options *o)
{
    const bool due = is_due(&a->update);
    const pl_err e = due ? change_vaults(a, o) : confirm_vaults(a);
    uint64_t unchanged = 0;
    for (size_t i = 0; i < a->update.vaults; i++) {
        const struct pl_update_seat *s = &a->update.at[i];
        if (s->next && !pl_update_due(s))
            a->view[i].outcome = s->changed ? PL_ADMIN_CHANGED : PL_ADMIN_ALREADY;
        unchanged |= (uint64_t)(a->view[i].outcome == PL_ADMIN_ALREADY) << i;
    }
    if (a->revokes && (due || !o->resume))
        PL_TRY(pl_admin_revoke_approvals(a, unchanged, o));
    return e;
}

/* ---- Planning a new policy ------------------------------------------------------------------- */

static pl_err plan_from_journal(struct pl_admin *a)
{
    struct pl_wanted w PL_CLEANUP(pl_wanted_free) = {0};
    PL_TRY(read_wanted(&w, a));
    if (!pl_update_is_recorded(&a->update, &w))
        return pl_admin_refuse(a->app, PL_FAIL(FILE_MISSING),
                               "no change of its policy is unfinished");
    pl_wr_bytes(&a->document, w.change.document);
    PL_TRY(pl_wr_end(&a->document));
    PL_TRY(pl_admin_compute(a, PL_OP_UPDATE_POLICY));
    return pl_update_overtaken(&a->update, &w);
}

/* A policy that was edited from an older copy would restore what was removed since. */
static pl_err check_seen(struct pl_admin *a, const char *seen)
{
    bool other[PL_VAULTS_MAX] = {false};
    char now[65];
    for (size_t i = 0; seen && i < a->update.vaults; i++) {
        if (!pl_update_due(&a->update.at[i]))
            continue;
        PL_TRY(pl_admin_digest(now, a->app->crypto, a->update.at[i].was));
        other[i] = strcmp(now, seen) != 0;
    }
    const pl_err e = pl_update_pass(&a->update, other, PL_FAIL(POLICY_VERSION));
    if (e != PL_OK)
        pl_app_say(a->app, "", "begin with what `pleiad policy render` shows now");
    return e;
}

static struct pl_span migration_rule(const struct pl_policy *p)
{
    return pl_json_member(pl_json_member(pl_policy_text(p), "lifecycle"),
                          "auto_migrate_to_next_attestation_profile");
}

/* Whether the new policy changes who may let builds in without the owner, or on which terms. */
static bool changes_migration(const struct pl_policy *was, const struct pl_policy *next)
{
    const uint64_t by = pl_policy_lifecycle(next)->release.by;
    for (size_t i = 0; i < pl_policy_principals(next); i++) {
        const struct pl_principal *who = pl_policy_principal(next, i);
        if ((by >> i & 1) && !pl_span_eq(pl_principal_json(was, who), pl_principal_json(next, who)))
            return true;
    }
    return by && !pl_span_eq(migration_rule(was), migration_rule(next));
}

static void offer_plan(struct pl_admin *a)
{
    a->plan.op = pl_op_row(PL_OP_UPDATE_POLICY)->word;
    a->plan.document = pl_bytes_of(pl_wr_span(&a->document));
    a->apply = apply_policy;
}

static pl_err plan_policy(struct pl_admin *a, const struct pl_policy_spec *spec)
{
    PL_TRY(pl_admin_lock(a));
    PL_TRY(pl_admin_read(a));
    if (spec->policy.n) {
        struct pl_wr policy PL_CLEANUP(pl_wr_free) = pl_wr_heap((size_t)2 * PL_POLICY_BYTES);
        PL_TRY(pl_admin_keep_profiles(&policy, a, pl_without_bom(pl_span_of(spec->policy))));
        PL_TRY(pl_change_update(&a->document, spec->owner_name ? spec->owner_name : "me",
                                pl_wr_span(&policy)));
        PL_TRY(pl_admin_compute(a, PL_OP_UPDATE_POLICY));
    } else {
        PL_TRY(plan_from_journal(a));
    }
    PL_TRY(check_seen(a, spec->seen));
    for (size_t i = 0; !spec->auto_migrate && i < a->update.vaults; i++) {
        const struct pl_update_seat *s = &a->update.at[i];
        PL_REQUIRE(!pl_update_due(s) || !changes_migration(s->was, s->next), POLICY_MIGRATES);
    }
    a->revokes = spec->policy.n && !is_due(&a->update);
    offer_plan(a);
    return PL_OK;
}

pl_err pl_admin_plan_derived(struct pl_admin *a, const char *owner, struct pl_span policy)
{
    PL_TRY(pl_change_update(&a->document, owner, policy));
    PL_TRY(pl_admin_compute(a, PL_OP_UPDATE_POLICY));
    a->derived = true;
    offer_plan(a);
    return PL_OK;
}

static pl_err plan_document(struct pl_admin *a, struct pl_span document)
{
    PL_TRY(pl_admin_lock(a));
    PL_TRY(pl_admin_read(a));
    pl_wr_bytes(&a->document, document);
    PL_TRY(pl_wr_end(&a->document));
    PL_TRY(pl_admin_compute(a, PL_OP_UPDATE_POLICY));
    offer_plan(a);
    return PL_OK;
}

pl_err pl_admin_plan_document(struct pl_admin *a, struct pl_span document)
{
    PL_TRY(pl_admin_begin(a));
    return pl_admin_leave(a, plan_document(a, document));
}

pl_err pl_admin_plan_policy(struct pl_admin *admin, const struct pl_policy_spec *spec)
{
    struct pl_policy_spec s = PL_OR_DEFAULTS(spec);
    PL_TRY(pl_admin_begin(admin));
    return pl_admin_leave(admin, plan_policy(admin, &s));
}

/* ---- Any plan -------------------------------------------------------------------------------- */

const struct pl_admin_plan *pl_admin_planned(const struct pl_admin *admin)
{
    return admin->plan.op ? &admin->plan : NULL;
}

/* Leaves the handle. A hold may stand in for a vault that has missed the change. */
static pl_err reach_other_copies(struct pl_warning *out, struct pl_admin *a, pl_err applied)
{
    uint8_t digest[32];
    const bool has_result = !a->widens && has_begun(&a->update) && result_of(digest, a);
    const struct pl_policy_order order = {.key = &a->key,
                                          .path = a->path,
                                          .restricted = !a->widens,
                                          .result = has_result ? digest : NULL,
                                          .report = &a->report};
    pl_err e = pl_admin_leave(a, applied);
    if ((a->update.op != PL_OP_UPDATE_POLICY && a->update.op != PL_OP_RETIRE) ||
        (e != PL_OK && pl_err_code(e) != PL_E_KEYS_SOME))
        return e;
    e = pl_custody_policy_changed(out, a->hsm, a->app, &order, e);
    if (e != PL_OK && !a->hsm)
        pl_app_say(a->app, pl_hsm_detail(), "");
    return e;
}

pl_err pl_admin_apply(struct pl_admin *admin, const struct pl_admin_options *options)
{
    struct pl_admin_options o = PL_OR_DEFAULTS(options);
    struct pl_warning warning = {0};
    if (!admin->apply)
        return pl_hsm_explain(PL_FAIL(CALL_ARGUMENT), "there is no plan, or it was applied");
    PL_TRY(pl_admin_enter(admin));
    PL_TRY(pl_admin_leave(admin, pl_anchor_require_protected(admin->app, admin->key.anchor)));
    /* A retirement is recorded first, because its repetition no longer finds the profile. */
    const bool retires = admin->update.op == PL_OP_RETIRE;
    bool noted = retires && pl_admin_note_template(admin) == PL_OK;
    PL_TRY(pl_admin_enter(admin));
    pl_mean_whole_item(may_restrict(admin) && pl_is_whole_item(admin->path, &admin->key));
    pl_err e = apply_leased(admin, &o);
    e = pl_admin_save_policy(admin, e);
    pl_mean_whole_item(false);
    admin->apply = NULL;
    PL_TRY(reach_other_copies(&warning, admin, e));
    if (admin->remains) {
        pl_app_say(admin->app, "", admin->summary);
        return pl_hsm_explain(PL_FAIL(ACCESS_REMAINS), "%s", admin->summary);
    }
    noted = noted || pl_admin_note_template(admin) == PL_OK;
    if (noted || !pl_admin_removes_build(admin))
        return pl_warning_publish(&warning, PL_OK);
    e = pl_hsm_explain(PL_FAIL(RECORD_FEW),
                       "the build has lost this key, but its retirement may not be recorded, "
                       "so it may still write the application's records; follow `pleiad "
                       "status`, and then retire it from another key");
    if (!admin->hsm)
        pl_app_say(admin->app, pl_hsm_detail(), "");
    return e;
}
