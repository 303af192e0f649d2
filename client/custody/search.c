/* The search for further copies of a team's key, after its holders have lost some access.
 *
 * One administrator can deliver a parcel without recording the new copy. The quorum's approvals
 * name only the recorded vaults, but freezing needs none, and only the quorum can undo it. So a
 * further copy that lacks the change is frozen. core/vault/confirm.h explains why none can arrive
 * later. */
#include "client/custody/generations.h"
#include "client/custody/missed.h"
#include "client/plan/shared.h"
#include "client/split.h"
#include "client/store/app_names.h"
#include "client/store/kv_names.h"
#include "private/team.h"

#include <stdio.h>
#include <stdlib.h>

/* A former descriptor exists to reach its own copies, and no others. */
bool pl_custody_binds_all(const struct pl_custody *c)
{
    const struct pl_roster *roster = pl_anchor_roster(c->run->anchor);
    return pl_roster_has_annex(roster) &&
           (!c->order.key || pl_store_former_kind(c->order.key) == PL_STORE_OTHER);
}

static bool is_further(const struct pl_custody *c, const struct pl_copy *copy)
{
    return !is_holder(copy) && !pl_plan_is_superseded(&c->plan, copy);
}

static bool is_refused_with_cause(const struct pl_observed *o)
{
    return o->error != PL_OK && o->cause != PL_API_CAUSE_ABSENT;
}

/* A copy that was handed over can repeat that. */
static bool is_open(const struct pl_custody *c, const struct pl_copy *copy)
{
    return copy->state == PL_COPY_ACTIVE || copy->state == PL_COPY_HANDED_OVER ||
           (copy->state == PL_COPY_HIDDEN && is_refused_with_cause(&pl_location_of(c, copy)->seen));
}

/* Whether the key is frozen or deleted, or no holder has the copy's policy or its old versions. */
static bool lags(const struct pl_plan *p, const struct pl_copy *copy)
{
    bool compared = false;
    if (pl_plan_is_stopped(p))
        return true;
    PL_EACH_COPY(h, p) {
        if (!is_holder(h) || !is_set(h->policy))
            continue;
        if (equal(h->policy, copy->policy) &&
            (!copy->min_version || copy->min_version >= h->min_version))
            return false;
        compared = true;
    }
    return compared;
}

/* Whether every vault is asked for every handle. That would be too slow for a KV value, since each
 * write destroys one, and it would link the shares of an unlinkable secret. Successors and recorded
 * former copies are asked in any case. */
static bool asks_every_vault(const struct pl_custody *c)
{
    return pl_kv_name_kind(pl_span_str(c->name)) != PL_KV_PART &&
           !pl_descriptor_is_unlinkable(&c->stored.d);
}

static pl_err add_every_vault(struct pl_custody *c)
{
    const struct pl_api_descriptor *d = &c->stored.d.m;
    const size_t before = c->plan.n;
    struct pl_copy *copy;
    for (size_t place = 0; place < c->run->places; place++)
        for (size_t i = 0; i < d->vaults.n; i++)
            PL_TRY(pl_custody_add(&copy, c, &c->run->place[place], d->vaults.v[i].handle));
    c->surveyed &= c->plan.n == before;
    return PL_OK;
}

/* Returns how many further copies exist that lag, whether or not they were frozen already. */
static pl_err freeze_lagging(size_t *out_found, struct pl_custody *c)
{
    *out_found = 0;
    PL_EACH_COPY(copy, &c->plan) {
        if (!is_further(c, copy) || !lags(&c->plan, copy))
            continue;
        *out_found += is_open(c, copy) || pl_copy_exists(copy);
        if (!is_open(c, copy) || pl_location_of(c, copy)->lagged)
            continue;
        pl_location_of(c, copy)->lagged = true;
        PL_TRY(pl_custody_perform(c, (struct pl_action){PL_DO_FREEZE, .at = copy}));
    }
    return PL_OK;
}

/* Until it was frozen, a copy could be replicated to a vault that had answered already. So the
 * search ends only with a survey that shows nothing new. */
pl_err pl_custody_freeze_further(struct pl_custody *c)
{
    size_t known = 0, found = 0;
    bool any = false;
    PL_EACH_COPY(copy, &c->plan)
        any |= is_further(c, copy);
    if (!any || !pl_custody_binds_all(c))
        return PL_OK;
    do {
        PL_TRY(c->surveyed || c->order.dry_run ? PL_OK : pl_custody_survey(c));
        PL_TRY(freeze_lagging(&found, c));
        c->surveyed &= found <= known;
        known = found > known ? found : known;
    } while (!c->surveyed && !c->order.dry_run);
    return PL_OK;
}

static pl_err name_copy(const struct pl_custody *c, const struct pl_copy *copy, bool frozen)
{
    const struct pl_short_id id = pl_short_id_of(copy->vault_id);
    struct pl_short_id holder = {""};
    PL_EACH_COPY(h, &c->plan)
        if (is_holder(h) && same_handle(h, copy))
            holder = pl_short_id_of(h->vault_id);
    if (!frozen)
        return pl_hsm_explain(PL_FAIL(KEYS_SOME),
                              "vault %s holds a further copy, which lacks the change and could not "
                              "be frozen; have an administrator repeat the command",
                              id.text);
    return pl_hsm_explain(PL_FAIL(KEYS_SOME),
                          "vault %s holds a further copy, which was frozen instead; unless this "
                          "descriptor is outdated, remove it with `pleiad key hand-over --key %s "
                          "--from %s --to %s --destroy-source`",
                          id.text, PL_KEY_SHOWN(c->name), id.text, holder.text);
}

pl_err pl_custody_search(struct pl_custody *c, enum pl_action_kind change)
{
    if (!pl_custody_binds_all(c))
        return PL_OK;
    if (asks_every_vault(c))
        PL_TRY(add_every_vault(c));
    if (pl_custody_freeze_further(c) != PL_OK)
        return pl_hsm_explain(PL_FAIL(KEYS_SOME),
                              "the search for further copies was cut short; run `pleiad repair`");
    const bool removes = change == PL_DO_DELETE || change == PL_DO_DESTROY;
    PL_EACH_COPY(copy, &c->plan) {
        const bool lagged = pl_location_of(c, copy)->lagged;
        if (lagged && has_failed(copy, PL_DO_FREEZE))
            return name_copy(c, copy, false);
        if (copy->role == PL_ROLE_UNRECORDED && change != PL_DO_FREEZE &&
            (lagged || (removes && pl_copy_is_live(copy))))
            return name_copy(c, copy, true);
    }
    return PL_OK;
}

static bool is_silent(const struct pl_copy *copy)
{
    return copy->role == PL_ROLE_UNRECORDED && copy->state == PL_COPY_UNKNOWN && !copy->gone;
}

static const struct pl_copy *find_silent(const struct pl_custody *c)
{
    PL_EACH_COPY(copy, &c->plan)
        if (is_silent(copy) && pl_custody_binds_all(c))
            return copy;
    return NULL;
}

const struct pl_copy *pl_custody_unsearched(const struct pl_custody *c)
{
    return pl_plan_has_own_handles(&c->plan) ? NULL : find_silent(c);
}

static bool names_silent_vault(const struct pl_copy **out, const struct pl_custody *c,
                               const struct pl_observed *o)
{
    for (size_t i = 0; o->error == PL_OK && i < o->key.holders.n; i++)
        PL_EACH_COPY(copy, &c->plan)
            if (is_silent(copy) && pl_span_eq(o->key.holders.v[i], PL_ARR(copy->vault_id))) {
                *out = copy;
                return true;
            }
    return false;
}

/* Whether a vault counts a silent one among the holders of a replica, which is then *out. */
static bool find_suspect(const struct pl_copy **out, const struct pl_custody *c)
{
    struct pl_replica *replica PL_CLEANUP(pl_heap_cleanup) =
        calloc(PL_VAULTS_MAX, sizeof(*replica));
    struct pl_survey s PL_CLEANUP(pl_survey_free) = {
        .hsm = c->run->hsm, .replica = replica, .as = PL_AS_OWNER, .joint = true};
    size_t n = 0;
    PL_EACH_COPY(copy, &c->plan)
        if (replica && n < PL_VAULTS_MAX && pl_copy_exists(copy))
            replica[n++] = pl_location_of(c, copy)->replica;
    if (!replica || (n && pl_survey_describe(&s, n, c->order.deadline_ms) != PL_OK))
        return true;
    for (size_t i = 0; i < n; i++)
        if (names_silent_vault(out, c, &s.at[i]))
            return true;
    return false;
}

/* A vault that is down must not make every change fail, since a repair asks it later. A destruction
 * is not complete before that, because it frees the name. A repair does not look for further shares
 * of a split secret, which only the quorum can move to such a vault. */
pl_err pl_custody_require_searched(struct pl_warning *out, const struct pl_custody *c,
                                   enum pl_action_kind change)
{
    char text[PL_DETAIL_SIZE];
    const struct pl_copy *silent = find_silent(c);
    if (!silent || pl_kv_name_kind(pl_span_str(c->name)) == PL_KV_PART ||
        pl_custody_excuse(c, silent, false))
        return PL_OK;
    const bool is_due = pl_custody_unsearched(c) != NULL;
    const bool fails = is_due && (change == PL_DO_DESTROY || find_suspect(&silent, c));
    (void)snprintf(text, sizeof(text),
                   "the recorded copies have the change, but vault %s could not be asked for a "
                   "further copy; %s when it is back",
                   pl_short_id_of(silent->vault_id).text,
                   is_due ? "run `pleiad repair`" : "repeat the command");
    if (fails)
        return pl_failure_set(PL_FAIL(KEYS_SOME), text,
                              (struct pl_diagnosis){.caveat = PL_CAVEAT_UNSEARCHED});
    pl_warning_add(out, PL_CAVEAT_UNSEARCHED, "%s", text);
    return PL_OK;
}

static pl_err search_after(struct pl_warning *out, struct pl_custody *c,
                           const struct pl_policy_order *o, pl_err applied)
{
    if (applied != PL_OK && !pl_custody_excuse_rows(c, o->report))
        return applied;
    pl_hsm_enter();
    pl_err e = pl_custody_search(c, PL_DO_SET_POLICY);
    if (!o->restricted)
        return e;
    if (e == PL_OK)
        e = pl_custody_require_searched(out, c, PL_DO_SET_POLICY);
    return pl_generations_reach(out, c, PL_DO_SET_POLICY, e);
}

pl_err pl_custody_policy_changed(struct pl_warning *out, struct pl_hsm *hsm, struct pl_app *app,
                                 const struct pl_policy_order *o, pl_err applied)
{
    struct pl_hsm *borrowed PL_CLEANUP(pl_hsm_cleanup) = NULL;
    struct pl_run run PL_CLEANUP(pl_run_end) = {0};
    struct pl_custody c PL_CLEANUP(pl_custody_close) = {0};
    struct pl_missed missed PL_CLEANUP(pl_missed_free) = {.result.subject = PL_API_HOLD_POLICY};
    const struct pl_recover_order *key = o->key;
    const struct pl_custody_order order = {.key = o->path,
                                           .text = pl_span(key->descriptor, key->descriptor_bytes),
                                           .name = key->name,
                                           .mode = PL_CUSTODY_READING,
                                           .urgent = true,
                                           .as = PL_AS_OWNER,
                                           .deadline_ms = key->deadline_ms};
    struct pl_failure failure;
    pl_failure_keep(&failure, applied);
    if (!pl_anchor_roster(key->anchor) || (applied != PL_OK && !o->result))
        return applied;
    if (!hsm)
        PL_TRY(pl_hsm_borrow(&borrowed, app, key->anchor, key->place,
                             key->places < PL_VAULTS_MAX ? key->places : PL_VAULTS_MAX));
    pl_run_begin(&run, hsm ? hsm : borrowed);
    if (o->result) {
        memcpy(missed.result.policy, o->result, sizeof(missed.result.policy));
        run.missed = &missed;
    }
    pl_err e = pl_custody_open(&c, &run, &order);
    if (e == PL_OK)
        e = search_after(out, &c, o, applied);
    if (applied != PL_OK && e != PL_OK && (e == applied || !*missed.vault))
        e = pl_failure_restore(&failure);
    return pl_missed_conclude(out, &missed, run.hsm, e);
}
