/* The survey: what each vault holds of a key, in the terms of the plan. */
#include "client/change.h"
#include "client/custody/fresh.h"
#include "client/custody/threshold.h"
#include "client/plan/shared.h"
#include "client/store/kv_names.h"
#include "policy/change.h"
#include "policy/transfer.h"

#include <stdlib.h>
#include <string.h>

static bool is_listed(const struct pl_custody *c, const struct pl_copy *copy)
{
    return c->run->places == 0 || pl_run_find(c->run, copy->vault_id) < c->run->places;
}

void pl_custody_lose(struct pl_custody *c, struct pl_copy *copy, pl_err e, const char *detail)
{
    struct pl_location *location = pl_location_of(c, copy);
    struct pl_hsm_result *failure = pl_result_failed(e, detail);
    pl_observed_free(&location->seen);
    location->seen = (struct pl_observed){
        .error = e, .detail = pl_hsm_result_detail(failure), .answer = failure};
    location->skipped = true;
    pl_copy_forget(copy, PL_COPY_UNKNOWN);
    copy->gone = !is_listed(c, copy);
}

/* ---- Asking ---------------------------------------------------------------------------------- */

/* A vault explains a refusal to the owner, unless it does not have the key. A prepared copy may yet
 * be activated, but nobody does that for a KV value once its write has ended. */
static enum pl_copy_state state_after_failure(const struct pl_observed *o, const struct pl_plan *p)
{
    const enum pl_code code = pl_err_code(o->error);
    const bool absent = (code == PL_E_DENIED && o->cause == PL_API_CAUSE_ABSENT) ||
                        (o->cause == PL_API_CAUSE_PREPARED && p->is_value);
    if (code == PL_E_DENIED || code == PL_E_STATE)
        return p->owner && absent ? PL_COPY_ABSENT : PL_COPY_HIDDEN;
    return PL_COPY_UNKNOWN;
}

/* Any administrator can put another key's handle into a team's record, for a member who may delete
 * that key. Only its vault can say under which name a copy was created. */
static bool is_of_this_name(const struct pl_custody *c, const struct pl_observed *o)
{
    const struct pl_span own = pl_stated_commitment(o->key.statement);
    return own.n && c->commitments.n && memmem(c->commitments.p, c->commitments.n, own.p, own.n);
}

void pl_copy_observe(struct pl_copy *copy, const struct pl_plan *p, const struct pl_observed *o)
{
    const bool described = o->error == PL_OK;
    if (described)
        pl_copy_describe(copy, &o->key);
    else
        pl_copy_forget(copy, state_after_failure(o, p));
    copy->prepared = copy->state == PL_COPY_HIDDEN && o->cause == PL_API_CAUSE_PREPARED;
    copy->pending = described && o->key.pending;
    copy->derives = described && o->key.custody == PL_API_CUSTODY_REPLICATED;
    copy->amended = described && o->key.policy_version > 1;
    memset(copy->policy, 0, sizeof(copy->policy));
    copy->has_quota = described && o->policy && pl_policy_quotas(o->policy);
    if (described && o->policy)
        memcpy(copy->policy, o->common, sizeof(copy->policy));
}

static void take(struct pl_custody *c, struct pl_copy *copy, struct pl_observed *fresh)
{
    struct pl_observed *o = &pl_location_of(c, copy)->seen;
    pl_observed_free(o);
    *o = *fresh;
    *fresh = (struct pl_observed){0};
    pl_copy_observe(copy, &c->plan, o);
    if (copy->derives && copy->role == PL_ROLE_HOLDER)
        pl_fresh_observe(&c->plan.fresh, &o->key);
    copy->gone = copy->state == PL_COPY_UNKNOWN && !is_listed(c, copy);
    copy->unproven = o->error == PL_OK && c->plan.of_team && !is_of_this_name(c, o);
}

static bool only_adds_version(const struct pl_custody *c)
{
    return c->order.goals == PL_GOAL_VERSIONS && c->order.approved == PL_DO_ROTATE &&
           !c->plan.changing && !pl_plan_has_members(&c->plan);
}

/* Whether the vaults are to say which others they count as members or holders. */
static bool needs_holders(const struct pl_custody *c)
{
    return pl_plan_has_members(&c->plan) || c->plan.observes_placement ||
           (c->record && c->creating);
}

static pl_err ask_some(struct pl_custody *c, struct pl_copy *const *copy, size_t n)
{
    struct pl_replica *replica PL_CLEANUP(pl_heap_cleanup) = calloc(n + 1, sizeof(*replica));
    struct pl_survey s PL_CLEANUP(pl_survey_free) = {
        .hsm = c->run->hsm, .replica = replica, .as = PL_AS_OWNER, .joint = needs_holders(c)};
    uint64_t policies = 0;
    PL_REQUIRE(replica, NO_MEMORY);
    for (size_t i = 0; i < n; i++)
        replica[i] = pl_location_of(c, copy[i])->replica;
    PL_TRY(pl_survey_describe(&s, n, c->order.deadline_ms));
    for (size_t i = 0; i < n; i++) {
        const bool matters = in_use(copy[i]) || copy[i]->successor || c->order.insists || s.joint ||
                             pl_custody_binds_all(c);
        policies |= (uint64_t)(matters && s.at[i].error == PL_OK) << i;
    }
    PL_TRY(only_adds_version(c) ? PL_OK : pl_survey_policies_of(&s, policies));
    for (size_t i = 0; i < n; i++)
        take(c, copy[i], &s.at[i]);
    return PL_OK;
}

static pl_err ask(struct pl_custody *c,
                  bool (*selects)(const struct pl_custody *, struct pl_copy *))
{
    struct pl_copy *some[PL_VAULTS_MAX];
    size_t n = 0;
    PL_EACH_COPY(copy, &c->plan) {
        if (!pl_location_of(c, copy)->skipped && selects(c, copy))
            some[n++] = copy;
        if (n && (n == PL_VAULTS_MAX || copy + 1 == c->plan.copy + c->plan.n)) {
            PL_TRY(ask_some(c, some, n));
            n = 0;
        }
    }
    return PL_OK;
}

/* ---- Successors ------------------------------------------------------------------------------ */

/* The copy at the vault that the vault list names as this holder's successor, or NULL. */
static struct pl_copy *successor_of(const struct pl_custody *c, const struct pl_copy *holder)
{
    PL_EACH_COPY(copy, &c->plan)
        if (copy->successor && copy->role == PL_ROLE_UNRECORDED && holder->role == PL_ROLE_HOLDER &&
            memcmp(pl_location_of(c, copy)->entry, holder->vault_id, PL_ID_BYTES) == 0)
            return copy;
    return NULL;
}

static bool is_succeeded(const struct pl_custody *c, struct pl_copy *copy)
{
    return successor_of(c, copy) != NULL;
}

static bool is_asked_first(const struct pl_custody *c, struct pl_copy *copy)
{
    return !is_succeeded(c, copy);
}

static void follow_successors(struct pl_custody *c)
{
    PL_EACH_COPY(holder, &c->plan) {
        struct pl_copy *next = successor_of(c, holder);
        if (next && pl_plan_follow_successor(&c->plan, holder, next))
            pl_custody_lose(c, holder, PL_FAIL(NET_CONNECT), "");
    }
}

/* ---- Comparing ------------------------------------------------------------------------------- */

static void compare_material(struct pl_custody *c)
{
    PL_EACH_COPY(copy, &c->plan) {
        copy->differs = false;
        PL_EACH_COPY(holder, &c->plan)
            copy->differs |= pl_copy_stays(holder) || (holder->leaving && c->plan.moves)
                                 ? pl_observed_differ(&pl_location_of(c, copy)->seen,
                                                      &pl_location_of(c, holder)->seen)
                                 : false;
    }
}

static void note_counted(struct pl_custody *c)
{
    PL_EACH_COPY(copy, &c->plan) {
        copy->counted = false;
        PL_EACH_COPY(holder, &c->plan) {
            const struct pl_observed *seen = &pl_location_of(c, holder)->seen;
            const bool counts = pl_copy_stays(holder) && pl_copy_is_live(holder);
            for (size_t i = 0; counts && seen->error == PL_OK && i < seen->key.holders.n; i++)
                copy->counted |= pl_span_eq(seen->key.holders.v[i], PL_ARR(copy->vault_id));
        }
    }
}

static pl_err compare_policies(struct pl_custody *c)
{
    const struct pl_api_change_journal *change = &c->wanted.change;
    uint8_t result[32];
    if (!c->plan.changing)
        return PL_OK;
    PL_TRY(pl_policy_common(c->crypto, result, pl_json_member(change->document, "policy")));
    PL_EACH_COPY(copy, &c->plan) {
        const struct pl_location *location = pl_location_of(c, copy);
        const uint8_t *id = copy->role == PL_ROLE_HOLDER ? location->entry : copy->vault_id;
        if (location->seen.policy)
            copy->policy_due = memcmp(copy->policy, result, sizeof(result)) != 0 &&
                               pl_change_replaces(change, pl_change_noted(change, id, copy->handle),
                                                  location->seen.policy_version, copy->policy);
    }
    return PL_OK;
}

/* ---- The vaults ------------------------------------------------------------------------------ */

static bool accepts(const struct pl_run *run, const struct pl_policy *p, size_t place)
{
    return p && pl_policy_accepts_vault(p, pl_anchor_roster(run->anchor), &run->claims[place],
                                        pl_app_now()) == PL_OK;
}

static bool may_be_chosen(const struct pl_custody *c, const struct pl_copy *copy)
{
    const struct pl_custody_order *o = &c->order;
    if (pl_plan_has_own_handles(&c->plan))
        return copy->role == PL_ROLE_HOLDER || pl_span_zero(PL_ARR(copy->handle));
    return (!o->target || pl_id_starts_with(copy->vault_id, o->target) ||
            copy->role == PL_ROLE_INCOMING) &&
           (!o->leaving || !pl_id_starts_with(copy->vault_id, o->leaving));
}

static const struct pl_policy *policy_of(const struct pl_custody *c)
{
    const struct pl_copy *source = pl_plan_source(&c->plan);
    PL_EACH_COPY(copy, &c->plan)
        if (!source && copy->role == PL_ROLE_HOLDER && pl_location_of(c, copy)->seen.policy)
            source = copy;
    return source ? pl_location_of(c, source)->seen.policy : NULL;
}

static bool has_profiles(const struct pl_policy *p)
{
    return p && pl_json_member(pl_policy_text(p), "vault_profiles").n > strlen("{}");
}

static bool can_change_profiles(const struct pl_policy *p)
{
    const struct pl_span text = pl_policy_text(p);
    return !pl_policy_lifecycle(p)->sealed && has_profiles(p) &&
           pl_json_member(pl_json_member(text, "mutability"), "vault_profiles").n;
}

static bool is_same_build(const struct pl_claims *a, const struct pl_claims *b)
{
    bool same = strcmp(a->name, b->name) == 0;
    for (unsigned claim = 1; claim < PL_CLAIM_COUNT; claim++)
        same &= !pl_claim_is_measurement(claim) ||
                pl_span_eq(pl_claim_get(a, claim), pl_claim_get(b, claim));
    return same;
}

/* Shares are made without a vault profile, so a policy need not name the builds that have them. */
static bool suits_a_share(const struct pl_custody *c, const struct pl_policy *policy, size_t place)
{
    const struct pl_run *run = c->run;
    PL_EACH_COPY(copy, &c->plan) {
        const size_t i = pl_run_find(run, copy->vault_id);
        if (copy->role == PL_ROLE_HOLDER && i < run->places && run->vault[i].answered &&
            is_same_build(&run->claims[i], &run->claims[place]))
            return true;
    }
    return !has_profiles(policy);
}

/* The roster does that for a team. */
static bool follows_vaults(const struct pl_policy *policy)
{
    return policy && !pl_policy_names_team(policy) && can_change_profiles(policy);
}

pl_err pl_custody_assess(struct pl_custody *c)
{
    struct pl_policy *updated PL_CLEANUP(pl_policy_cleanup) = NULL;
    const struct pl_policy *policy = policy_of(c);
    const struct pl_run *run = c->run;
    if (!(c->plan.goals & PL_GOAL_COPIES))
        return PL_OK;
    pl_wr_free(&c->profiles);
    c->profiles = pl_wr_heap((size_t)2 * PL_POLICY_BYTES);
    c->plan.profiles_gone = false;
    c->plan.limit = policy ? pl_policy_lifecycle(policy)->replicas : 0;
    if (pl_kv_is_key_name(c->name))
        c->plan.limit = PL_REPLICAS_MAX;
    if (follows_vaults(policy))
        PL_TRY(pl_policy_follow_vaults(&c->profiles, &c->plan.profiles_gone, c->crypto,
                                       pl_policy_text(policy), run));
    if (c->profiles.n && !pl_span_eq(pl_wr_span(&c->profiles), pl_policy_text(policy)) &&
        pl_policy_load(&updated, c->crypto, pl_wr_span(&c->profiles), NULL) != PL_OK)
        c->plan.profiles_gone = false;
    PL_EACH_COPY(copy, &c->plan) {
        const size_t i = pl_run_find(run, copy->vault_id);
        copy->eligible = i < run->places && !run->vault[i].refusal && may_be_chosen(c, copy);
        copy->accepted = copy->eligible && accepts(run, policy, i);
        copy->acceptable = copy->eligible && accepts(run, updated, i);
        if (pl_plan_has_own_handles(&c->plan) && copy->eligible)
            copy->accepted |= copy->acceptable || suits_a_share(c, policy, i);
    }
    return PL_OK;
}

/* Leaves out the vaults that have failed the probe, and the former copies in those that have left.
 */
static pl_err use_probe(struct pl_custody *c, struct pl_copy *copy)
{
    const struct pl_run *run = c->run;
    const size_t i = pl_run_find(run, copy->vault_id);
    const bool probed = (c->plan.goals & PL_GOAL_MOVE) && i < run->places;
    if (probed && run->vault[i].answered)
        PL_TRY(pl_sha256_one(c->crypto, copy->machine,
                             pl_span(run->claims[i].platform_id, run->claims[i].platform_id_n)));
    if (probed && !run->vault[i].answered) {
        pl_custody_lose(c, copy, run->vault[i].refusal, run->vault[i].detail);
    } else if (pl_span_zero(PL_ARR(copy->handle))) {
        copy->state = PL_COPY_ABSENT;
        pl_location_of(c, copy)->skipped = true;
    } else if (!is_listed(c, copy) && copy->role != PL_ROLE_HOLDER &&
               (!c->plan.insists || !(c->plan.goals & PL_GOAL_FORMERS) ||
                !*pl_location_of(c, copy)->replica.place.endpoint)) {
        pl_custody_lose(c, copy, PL_FAIL(NET_CONNECT), "");
    }
    return PL_OK;
}

static pl_err conclude(struct pl_custody *c)
{
    compare_material(c);
    note_counted(c);
    if (pl_plan_has_members(&c->plan))
        pl_members_observe(c);
    PL_TRY(compare_policies(c));
    pl_plan_observe(&c->plan);
    return PL_OK;
}

pl_err pl_custody_survey(struct pl_custody *c)
{
    if (c->plan.goals & PL_GOAL_MOVE)
        PL_TRY(pl_run_probe(c->run));
    PL_EACH_COPY(copy, &c->plan)
        PL_TRY(use_probe(c, copy));
    PL_TRY(ask(c, is_asked_first));
    follow_successors(c);
    PL_TRY(ask(c, is_succeeded));
    if (!c->doubted) /* later, the loop itself may have chosen a holder to leave */
        pl_plan_doubt_departure(&c->plan);
    c->doubted = true;
    PL_EACH_COPY(copy, &c->plan)
        copy->leaving |= is_succeeded(c, copy) && !copy->gone && !c->plan.moves &&
                         !c->plan.insists && (c->plan.goals & PL_GOAL_COPIES);
    PL_TRY(conclude(c));
    pl_custody_doubt_rotation(c);
    c->surveyed = true;
    return pl_custody_assess(c);
}

pl_err pl_custody_survey_pair(struct pl_custody *c, struct pl_copy *a, struct pl_copy *b)
{
    struct pl_copy *pair[2];
    size_t n = 0;
    if (!pl_location_of(c, a)->skipped)
        pair[n++] = a;
    if (!pl_location_of(c, b)->skipped)
        pair[n++] = b;
    PL_TRY(ask_some(c, pair, n));
    return conclude(c);
}
