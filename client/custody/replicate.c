/* The commands that decide how many replicas a typed key has, and where. */
#include "client/custody/first_replicas.h"
#include "client/hsm/verdict.h"
#include "client/vault_list/team.h"
#include "pleiad/replicas.h"

#include <stdio.h>
#include <string.h>

enum { RETRY_MS = 1000 };

size_t pl_hsm_key_replicas(const struct pl_hsm_key *key) { return key->replicas; }

const struct pl_place *pl_hsm_key_replica(const struct pl_hsm_key *key, size_t i)
{
    return i < key->replicas ? &key->replica[i].place : NULL;
}

/* A holder that does not answer keeps its place, and is no reason to fail. */
static pl_err outcome(struct pl_custody *c)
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
    if ((order->to && !pl_is_id_prefix(order->to)) ||
        (order->replace && !pl_is_id_prefix(order->replace)))
        return pl_hsm_explain(PL_FAIL(CALL_ARGUMENT),
                              "a vault is named by 8 to 64 digits of its id");
    return PL_OK;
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
    PL_TRY(pl_hsm_copy_sized(&r->order, sizeof(r->order), given));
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
                              "it is %u, and %u are requested; add --update-policy", p->limit,
                              p->copies);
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
    const pl_err e = outcome(&r.c);
    struct pl_copy *kept = pl_custody_holder(&r.c, r.order.replace);
    if (kept &&
        !pl_plan_find(&r.c.plan, PL_ROLE_INCOMING)) { /* a later repair must not remove it */
        kept->leaving = false;
        r.c.plan.copies = (unsigned)r.c.stored.d.m.vaults.n;
        PL_TRY(pl_custody_record(&r.c));
    }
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

/* ---- Creation -------------------------------------------------------------------------------- */

static pl_err read_wanted(struct pl_wanted *out, struct pl_crypto **crypto,
                          const struct pl_hsm_key *key, const char *path)
{
    PL_TRY(pl_crypto_new(crypto));
    return pl_wanted_read(out, *crypto, key->hsm->app, key->anchor, path, PL_ARR(key->handle));
}

pl_err pl_custody_announce(const struct pl_hsm_key *key, struct pl_sync *record, const char *path,
                           size_t copies)
{
    struct pl_crypto *crypto PL_CLEANUP(pl_crypto_cleanup) = NULL;
    struct pl_wanted w PL_CLEANUP(pl_wanted_free) = {0};
    PL_TRY(read_wanted(&w, &crypto, key, path));
    w.m.copies = copies;
    w.m.creating = true;
    w.record = record;
    w.precedes_key = true;
    return pl_wanted_write(&w);
}

/* Whether only a replica on its way is missing, and the key already survives the loss of a vault.
 * Its next use or a repair then adds the replica. */
static bool only_awaits_target(const struct pl_plan *p)
{
    const unsigned have = pl_plan_staying(p);
    return pl_plan_awaits_target(p) && have >= 2 && have + 1 == p->copies;
}

static pl_err complete(struct pl_custody *c, size_t copies, struct pl_first_replicas *first,
                       bool is_creation)
{
    if (!c->creating && !c->order.pending)
        return pl_hsm_explain(PL_FAIL(NAME_TAKEN), "%s", c->path);
    c->plan.copies = copies ? (unsigned)copies : c->plan.copies;
    c->creating = true;
    if (pl_plan_staying(&c->plan) >= c->plan.copies)
        return pl_custody_record(c);
    PL_TRY(pl_first_replicas_adopt(c, first));
    if (!c->surveyed)
        return pl_custody_record(c);
    PL_TRY(pl_custody_settle(c));
    return is_creation && only_awaits_target(&c->plan) ? PL_OK : outcome(c);
}

static pl_err open_and_complete(struct pl_hsm *hsm, const char *path, size_t copies,
                                enum pl_creation_stage stage, struct pl_first_replicas *first,
                                enum pl_custody_mode mode)
{
    const bool pending = stage == PL_CREATION_PENDING;
    struct pl_run run PL_CLEANUP(pl_run_end) = {0};
    struct pl_custody c PL_CLEANUP(pl_custody_close) = {0};
    const struct pl_custody_order order = {.key = path,
                                           .mode = mode,
                                           .pending = pending,
                                           .goals = PL_GOAL_ALL & ~(unsigned)PL_GOAL_FORMERS,
                                           .insists = true,
                                           .as = PL_AS_OWNER};
    pl_run_begin(&run, hsm);
    PL_TRY(pl_custody_open(&c, &run, &order));
    const pl_err e = complete(&c, copies, first, stage != PL_CREATION_LATER);
    const struct pl_meanwhile describe = {first ? pl_first_replicas_describe : NULL, first};
    pl_sync_defer(c.record, false);
    if (e != PL_OK && first && first->has_alternative && !pl_copy_is_known(c.plan.copy))
        return e; /* nobody can use a pending key, so its creator may still abandon it */
    if (pending)
        PL_TRY(pl_hsm_explain(pl_file_move(c.file, c.path), "%s", c.path));
    if (pending)
        PL_TRY(copies ? pl_sync_finish_with(c.record, describe) : pl_sync_keep(c.record));
    return e;
}

pl_err pl_custody_complete(struct pl_hsm *hsm, const char *path, size_t copies,
                           enum pl_creation_stage stage, struct pl_first_replicas *first)
{
    return open_and_complete(hsm, path, copies, stage, first,
                             stage == PL_CREATION_PENDING ? PL_CUSTODY_LOCKED : PL_CUSTODY_PATIENT);
}

/* A record that cannot be read is for the commands that change the key to report. */
void pl_custody_inform(struct pl_hsm_key *key)
{
    struct pl_crypto *crypto PL_CLEANUP(pl_crypto_cleanup) = NULL;
    struct pl_wanted w PL_CLEANUP(pl_wanted_free) = {0};
    if (!key->path)
        return;
    key->incomplete = pl_store_has(key->path, PL_STORE_REPLICATE);
    if (pl_store_has(key->path, PL_STORE_WANTED) &&
        read_wanted(&w, &crypto, key, key->path) == PL_OK) {
        key->incomplete = key->incomplete || w.m.creating;
        if (w.m.versions_due.n < key->replicas)
            pl_hsm_key_saw_version(key, (uint32_t)w.m.version);
    }
    key->incomplete = key->incomplete && pl_hsm_manages(key->hsm);
    pl_hsm_enter();
}

/* The key is used with fewer replicas only while no vault can take another. One that survives the
 * loss of a vault does not wait for another command either, since that may have died. */
pl_err pl_custody_before_use(struct pl_hsm_key *key)
{
    if (!key->incomplete || pl_now_ms() < key->complete_after_ms)
        return PL_OK;
    const bool waits = pl_hsm_key_follow(key, true)->replicas < 2;
    const pl_err e = open_and_complete(key->hsm, key->path, 0, PL_CREATION_LATER, NULL,
                                       waits ? PL_CUSTODY_PATIENT : PL_CUSTODY_LOCKED);
    if (waits && pl_err_code(e) == PL_E_DESCRIPTOR_BUSY)
        return e;
    key->incomplete = e != PL_OK && pl_err_code(e) != PL_E_NAME_TAKEN;
    key->complete_after_ms = pl_now_ms() + RETRY_MS;
    pl_hsm_key_follow(key, true);
    pl_hsm_enter();
    return PL_OK;
}
