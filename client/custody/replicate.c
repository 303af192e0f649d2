/* The commands that decide how many replicas a typed key has, and where. */
#include "client/custody/custody.h"
#include "client/hsm/verdict.h"
#include "client/vault_list/team.h"
#include "private/replicas.h"

#include <string.h>

size_t pl_hsm_key_replicas(const struct pl_hsm_key *key) { return key->replicas; }

const struct pl_place *pl_hsm_key_replica(const struct pl_hsm_key *key, size_t i)
{
    return i < key->replicas ? &key->replica[i].place : NULL;
}

pl_err pl_custody_require_replicas(struct pl_custody *c)
{
    static const enum pl_plan_part parts[] = {PL_PART_AGREEMENT, PL_PART_TRANSFER, PL_PART_COPIES,
                                              PL_PART_VERSIONS, PL_PART_POLICY};
    const unsigned have = pl_plan_staying(&c->plan);
    struct pl_left left, stray;
    for (size_t i = 0; i < sizeof(parts) / sizeof(*parts); i++) {
        if (!pl_custody_left(&left, c, parts[i]) || left.obstacle == PL_LEFT_UNREVIEWED ||
            (parts[i] == PL_PART_AGREEMENT && left.obstacle <= PL_LEFT_PENDING))
            continue;
        if (left.obstacle == PL_LEFT_NO_VAULT && pl_custody_left(&stray, c, PL_PART_FORMERS))
            left = stray;
        if (have >= c->plan.copies && left.obstacle == PL_LEFT_SILENT)
            return pl_hsm_explain(PL_FAIL(REPLICA_FEW), "the replica is kept, since %s", left.text);
        if (have >= c->plan.copies || parts[i] == PL_PART_AGREEMENT)
            return pl_left_fail(&left);
        return pl_hsm_explain(pl_has_declined(pl_standing_of(left.error)) ? pl_left_fail(&left)
                                                                          : PL_FAIL(REPLICA_FEW),
                              "%u of %u replicas exist; %s", have, c->plan.copies, left.text);
    }
    return PL_OK;
}

/* ---- pl_hsm_key_replicate() ------------------------------------------------------------------ */

struct replication {
    struct pl_run run;
    struct pl_custody c;
    struct pl_replicate_order order;
    const struct pl_place *target; /* of order.to, unless that holds the key */
};

static void replication_free(struct replication *r)
{
    pl_custody_close(&r->c);
    pl_run_end(&r->run);
}

static pl_err check_order(const struct pl_hsm *hsm, const struct pl_replicate_order *order)
{
    if (order->replicas > PL_HSM_REPLICAS_MAX)
        return pl_hsm_explain(PL_FAIL(CALL_ARGUMENT), "at most %d replicas", PL_HSM_REPLICAS_MAX);
    if (!pl_hsm_manages(hsm))
        return pl_hsm_explain(PL_FAIL(CALL_ARGUMENT), "only the owner makes replicas");
    if (order->approvals && !order->to)
        return pl_hsm_explain(PL_FAIL(CALL_ARGUMENT),
                              "an approval is for the vault given with --to");
    PL_TRY(pl_require_id_prefixes(&order->to, order->to != NULL));
    return pl_require_id_prefixes(&order->replace, order->replace != NULL);
}

/* The vault to replace may have been replaced already, or be the target of an interrupted call. */
static pl_err mark_replaced(struct replication *r)
{
    struct pl_copy *holder = pl_custody_holder(&r->c, r->order.replace);
    bool known = holder || !r->order.replace;
    PL_EACH_COPY(copy, &r->c.plan) {
        copy->leaving = holder ? copy == holder : copy->leaving;
        if (known || copy->role == PL_ROLE_UNRECORDED || copy->role == PL_ROLE_HOLDER ||
            !pl_id_starts_with(copy->vault_id, r->order.replace))
            continue;
        known = true;
        copy->role = PL_ROLE_FORMER;
    }
    return known
               ? PL_OK
               : pl_hsm_explain(PL_FAIL(CALL_ARGUMENT),
                                "0 of the key's vaults have an id that starts with %s, or several",
                                r->order.replace);
}

/* Only the quorum could bring the frozen copy back, or delete it to make room. */
static pl_err check_not_fewer(const struct replication *r)
{
    const struct pl_roster *roster = pl_anchor_roster(r->run.anchor);
    const struct pl_copy *holder = pl_custody_holder(&r->c, r->order.replace);
    if (!holder || !pl_roster_vault(roster, holder->vault_id) || roster->m.quorum == 1 ||
        !r->order.replicas || r->order.replicas > pl_plan_staying(&r->c.plan))
        return PL_OK;
    return pl_hsm_explain(PL_FAIL(TEAM_ROLE),
                          "one administrator does not give up a replica in a vault "
                          "of the roster; move it with `pleiad key hand-over`");
}

/* A hand-over is settled first, unless its source is being given up. */
static pl_err check_no_move(struct replication *r)
{
    struct pl_plan *p = &r->c.plan;
    const struct pl_copy *holder = pl_custody_holder(&r->c, r->order.replace);
    if (p->moves && (!holder || !holder->leaving))
        return pl_hsm_explain(PL_FAIL(DESCRIPTOR_BUSY),
                              "a hand-over is unfinished; first run `pleiad repair`");
    if (p->moves)
        pl_plan_apply(p,
                      (struct pl_action){PL_DO_ABANDON, .at = pl_plan_find(p, PL_ROLE_INCOMING)});
    return PL_OK;
}

static pl_err begin(struct replication *r, struct pl_hsm *hsm, const char *key,
                    const struct pl_replicate_order *given, enum pl_custody_mode mode)
{
    const struct pl_replicate_order *o = &r->order;
    pl_run_begin(&r->run, hsm);
    pl_hsm_enter();
    r->order = PL_OR_DEFAULTS(given);
    PL_TRY(check_order(hsm, o));
    const struct pl_custody_order order = {.key = key,
                                           .mode = mode,
                                           .goals = PL_GOAL_ALL & ~(unsigned)PL_GOAL_FORMERS,
                                           .insists = true,
                                           .target = o->to,
                                           .leaving = o->replace,
                                           .as = PL_AS_OWNER,
                                           .approval = o->approval,
                                           .approvals = o->approvals,
                                           .approved = PL_DO_TRANSFER};
    PL_TRY(pl_custody_open(&r->c, &r->run, &order));
    if (pl_plan_has_own_handles(&r->c.plan))
        return pl_hsm_explain(PL_FAIL(DESCRIPTOR_KIND), "it is a split key, which is reshared");
    if (pl_plan_has_members(&r->c.plan))
        return pl_hsm_explain(PL_FAIL(KEY_THRESHOLD),
                              "a threshold key has members instead of replicas; change them with "
                              "`pleiad key reshare`");
    if (r->c.stored.d.type == PL_KEY_WRAPPED_BLOB)
        return pl_hsm_explain(PL_FAIL(DESCRIPTOR_KIND), "a wrapped_blob has no replicas");
    if (o->to && !pl_custody_holder(&r->c, o->to) &&
        !(r->target = pl_find_place(r->run.place, r->run.places, o->to)))
        return pl_hsm_explain(PL_FAIL(CALL_ARGUMENT),
                              "exactly one listed vault must have an id that starts with %s",
                              o->to);
    PL_TRY(check_no_move(r));
    PL_TRY(mark_replaced(r));
    PL_TRY(check_not_fewer(r));
    return pl_custody_survey(&r->c);
}

static pl_err count_replicas(struct replication *r)
{
    struct pl_plan *p = &r->c.plan;
    const unsigned stay = pl_plan_staying(p), now = (unsigned)r->c.stored.d.m.vaults.n;
    const struct pl_replicate_order *o = &r->order;
    if (o->replicas && o->replicas < stay)
        return pl_hsm_explain(PL_FAIL(CALL_ARGUMENT),
                              "the key has %u replicas; name one to remove with --replace", now);
    if (o->replicas)
        p->copies = (unsigned)o->replicas;
    else if (o->to || o->replace)
        p->copies = r->target && p->copies <= stay ? stay + 1 : p->copies;
    else if (p->copies <= now && p->limit > now)
        p->copies = p->limit;
    return PL_OK;
}

static pl_err check_limit(const struct pl_plan *p, const struct pl_replicate_order *o)
{
    if (p->limit == 1 && p->copies == 1 && !o->replicas && !o->replace)
        return pl_hsm_explain(PL_FAIL(TRANSFER_REPLICAS),
                              "lifecycle.replicas is 1; use --replicas N --update-policy");
    if (p->copies > pl_plan_staying(p) && p->limit && (p->copies > p->limit || p->limit == 1) &&
        !o->update_policy)
        return pl_hsm_explain(PL_FAIL(TRANSFER_REPLICAS),
                              "its limit is %u, and %u are requested; add --update-policy",
                              p->limit, p->copies);
    return PL_OK;
}

/* The holders are first brought to one policy, which is then extended. */
static pl_err update_policy(struct replication *r)
{
    struct pl_wr next PL_CLEANUP(pl_wr_free) = pl_wr_heap((size_t)2 * PL_POLICY_BYTES);
    struct pl_custody *c = &r->c;
    const unsigned goals = c->plan.goals, copies = c->plan.copies;
    c->plan.goals = PL_GOAL_POLICY;
    c->plan.copies = (unsigned)c->stored.d.m.vaults.n;
    PL_TRY(pl_custody_settle(c));
    c->plan.goals = goals;
    struct pl_copy *source = pl_plan_source(&c->plan);
    const struct pl_policy *policy = source ? pl_location_of(c, source)->seen.policy : NULL;
    if (policy && pl_plan_part(&c->plan, PL_PART_AGREEMENT).obstacle <= PL_LEFT_PENDING) {
        const bool fixed = !pl_policy_guard_is_open(policy, PL_GUARD_VAULT_PROFILES);
        PL_TRY(
            pl_policy_with_replicas(&next, pl_policy_text(policy), r->run.anchor, copies, fixed));
        if (!pl_span_eq(pl_wr_span(&next), pl_policy_text(policy)))
            PL_TRY(pl_custody_change_policy(c, source, pl_wr_span(&next)));
    }
    c->plan.copies = copies;
    return pl_custody_assess(c);
}

/* An approval names its source, so no other is tried. */
static pl_err keep_to_approved(struct pl_custody *c)
{
    PL_EACH_COPY(copy, &c->plan) {
        struct pl_statements s PL_CLEANUP(pl_statements_free) = {0};
        if (copy->role != PL_ROLE_HOLDER || !c->order.approvals)
            continue;
        PL_TRY(pl_custody_statements(&s, c, copy, PL_DO_TRANSFER));
        if (memcmp(s.file->at->act.vault_id, copy->vault_id, PL_ID_BYTES) != 0)
            copy->failed |= 1U << PL_DO_TRANSFER;
    }
    return PL_OK;
}

pl_err pl_custody_replicate(char out_path[static PL_HSM_PATH_SIZE], struct pl_hsm *hsm,
                            const char *name_or_path, const struct pl_replicate_order *order)
{
    struct replication r PL_CLEANUP(replication_free) = {0};
    PL_TRY(begin(&r, hsm, name_or_path, order, PL_CUSTODY_LOCKED));
    PL_TRY(count_replicas(&r));
    PL_TRY(check_limit(&r.c.plan, &r.order));
    if (r.order.update_policy && r.c.plan.copies > 1)
        PL_TRY(update_policy(&r));
    PL_TRY(keep_to_approved(&r.c));
    PL_TRY(pl_custody_settle(&r.c));
    PL_TRY(pl_custody_remove_files(&r.c, false));
    const pl_err e = pl_custody_require_replicas(&r.c);
    struct pl_copy *kept = pl_custody_holder(&r.c, r.order.replace);
    const bool is_counted = kept && r.c.plan.of_team && pl_err_code(e) == PL_E_REPLICA_LIMIT;
    if (kept &&
        !pl_plan_find(&r.c.plan, PL_ROLE_INCOMING)) { /* a later repair must not remove it */
        kept->leaving = false;
        r.c.plan.copies = (unsigned)r.c.stored.d.m.vaults.n;
        PL_TRY(pl_custody_record(&r.c));
    }
    if (is_counted)
        return pl_hsm_explain(PL_FAIL(STATE),
                              "the replica in a vault of the roster counts against the policy's "
                              "limit; move it with `pleiad key hand-over --from %s --to VAULT`",
                              r.order.replace);
    return e == PL_OK ? pl_hsm_join(out_path, r.c.path, "") : e;
}

pl_err pl_hsm_key_replicate_request(struct pl_hsm_result **out, struct pl_hsm *hsm,
                                    const char *name_or_path,
                                    const struct pl_replicate_order *order)
{
    struct replication r PL_CLEANUP(replication_free) = {0};
    *out = NULL;
    PL_TRY(begin(&r, hsm, name_or_path, order, PL_CUSTODY_READING));
    if (!r.target)
        return pl_hsm_explain(PL_FAIL(CALL_ARGUMENT), "name a target that lacks the key with --to");
    const struct pl_copy *source = pl_plan_source(&r.c.plan);
    return pl_custody_request(out, &r.c, PL_OP_REPLICATE, source ? source : r.c.plan.copy,
                              r.target->vault_id, r.order.life_s);
}
