/* The commands that move a key or a share from one vault to another, and remove the old copy. */
#include "client/custody/apart.h"
#include "client/custody/threshold.h"

#include <string.h>

/* What the keys of one call have in common. */
struct mover {
    struct pl_run run;
    struct pl_hand_over_order o;
    const struct pl_place *target; /* NULL only for PL_HAND_OVER_ABORT */
    pl_hand_over_done *done;
    void *arg;
    pthread_mutex_t lock;      /* guards calls of `done` */
    _Atomic bool source_named; /* by some descriptor */
};

static void mover_free(struct mover *m) { pl_run_end(&m->run); }

static pl_err mover_init(struct mover *m, struct pl_hsm *hsm,
                         const struct pl_hand_over_order *order)
{
    const struct pl_hand_over_order *o = &m->o;
    pl_run_begin(&m->run, hsm);
    pl_hsm_enter();
    m->o = PL_OR_DEFAULTS(order);
    PL_REQUIRE((unsigned)o->action <= PL_HAND_OVER_DESTROY_SOURCE, CALL_ARGUMENT);
    PL_TRY(pl_require_id_prefixes((const char *[]){o->from, o->to}, 2));
    m->target = pl_find_place(m->run.place, m->run.places, o->to);
    if (!m->target && o->action != PL_HAND_OVER_ABORT)
        return pl_hsm_explain(PL_FAIL(CALL_ARGUMENT),
                              "exactly one listed vault must have an id that starts with %s",
                              o->to);
    if (m->target && pl_id_starts_with(m->target->vault_id, o->from))
        return pl_hsm_explain(PL_FAIL(CALL_ARGUMENT), "the source and the target are the same");
    return PL_OK;
}

static pl_err open_key(struct pl_custody *c, struct mover *m, const char *key,
                       enum pl_custody_mode mode)
{
    static const uint8_t unbound[32];
    const struct pl_hand_over_order *o = &m->o;
    const bool destroys = o->action == PL_HAND_OVER_DESTROY_SOURCE;
    const struct pl_custody_order order = {
        .key = key,
        .slot = o->slot,
        .bound = o->any_bound ? NULL
                 : o->bound   ? o->bound
                              : unbound,
        .mode = mode,
        .goals = destroys ? PL_GOAL_FORMERS : PL_GOAL_MOVE,
        .insists = true,
        .searches = o->action == PL_HAND_OVER_MOVE,
        .target = o->to,
        .as = PL_AS_OWNER,
        .approval = o->approval,
        .approvals = o->approvals,
        .approved = o->action == PL_HAND_OVER_ABORT ? PL_DO_UNFREEZE : PL_DO_TRANSFER};
    PL_TRY(pl_custody_open(c, &m->run, &order));
    PL_REQUIRE(c->plan.owner, TRANSFER_OWNER);
    c->plan.allow_unreachable = o->allow_unreachable;
    return PL_OK;
}

/* Whether the recorded hand-over is the one that the order names. */
static bool is_recorded(const struct pl_custody *c, const struct pl_hand_over_order *o)
{
    const struct pl_copy *source = pl_custody_holder(c, o->from);
    return c->plan.moves && source && source->leaving &&
           pl_id_starts_with(pl_plan_find(&c->plan, PL_ROLE_INCOMING)->vault_id, o->to);
}

static pl_err failure_of(const struct pl_custody *c, const struct pl_copy *copy)
{
    const struct pl_observed *seen = &pl_location_of(c, copy)->seen;
    return pl_hsm_explain(seen->error, "%s", seen->detail);
}

/* A command for all keys leaves out those that are deleted at the source. A destroyed key cannot be
 * told from a hidden one, except by the record. */
static bool is_left_out(const struct pl_custody *c, const struct mover *m)
{
    const struct pl_copy *source = pl_custody_holder(c, m->o.from);
    const bool removed = pl_is_removal(c->plan.state);
    return m->done && source &&
           (source->state == PL_COPY_DELETED ||
            (removed && source->state != PL_COPY_UNKNOWN && !pl_copy_exists(source)));
}

/* ---- Moving ---------------------------------------------------------------------------------- */

static pl_err refuse_other_transfer(const struct pl_custody *c)
{
    char from[9] = "", to[9];
    pl_hex(to, pl_span(pl_plan_find(&c->plan, PL_ROLE_INCOMING)->vault_id, 4));
    PL_EACH_COPY(copy, &c->plan)
        if (copy->leaving)
            pl_hex(from, pl_span(copy->vault_id, 4));
    if (!c->plan.moves)
        return pl_hsm_explain(PL_FAIL(DESCRIPTOR_BUSY),
                              "a replica in vault %s is unfinished; first run `pleiad repair`", to);
    return pl_hsm_explain(
        PL_FAIL(DESCRIPTOR_BUSY),
        "a hand-over is unfinished; first repeat the hand-over --from %s --to %s, or --abort it",
        from, to);
}

/* Whatever can be refused is refused before the hand-over is recorded. */
static pl_err start(struct pl_custody *c, struct pl_copy *source, struct pl_copy *target)
{
    struct pl_left left;
    if (target->state == PL_COPY_UNKNOWN || source->state == PL_COPY_UNKNOWN)
        return failure_of(c, target->state == PL_COPY_UNKNOWN ? target : source);
    if (target->state == PL_COPY_DELETED || target->state == PL_COPY_HANDED_OVER)
        return pl_hsm_explain(PL_FAIL(STATE),
                              "the target still has a former copy; remove that with "
                              "--destroy-source, with --from and --to exchanged");
    if (target->state != PL_COPY_ABSENT)
        return pl_hsm_explain(PL_FAIL(KEY_EXISTS), "the target's copy may be outdated");
    if (!pl_copy_exists(source)) /* an interrupted move could be neither finished nor aborted */
        return pl_hsm_explain(PL_FAIL(DENIED),
                              "the source does not let you describe the key, or has destroyed it; "
                              "remove the descriptor of a destroyed key");
    if (source->state == PL_COPY_DELETED)
        return pl_hsm_explain(PL_FAIL(STATE), "the key is deleted; restore it first");
    /* This descriptor is an outdated copy, and a second move would fork the key. */
    if (source->state == PL_COPY_HANDED_OVER)
        return pl_hsm_explain(PL_FAIL(STATE), "the source has handed the key over already; use the "
                                              "newer descriptor, or unfreeze the key first");
    target->role = PL_ROLE_INCOMING;
    c->plan.moves = true;
    if (pl_custody_left(&left, c, PL_PART_TRANSFER) && left.obstacle)
        return pl_left_fail(&left);
    PL_TRY(pl_custody_check_provider(c, source, &pl_location_of(c, target)->replica.place));
    return pl_custody_note_machines(c, source, target);
}

static pl_err explain_unmoved(struct pl_custody *c, pl_err e)
{
    const struct pl_failure *f = &c->failure[PL_DO_TRANSFER];
    if (e == PL_OK && f->error)
        e = pl_failure_restore(f);
    if (e == PL_OK)
        e = pl_custody_outcome(c, 1U << PL_PART_TRANSFER);
    if (e == PL_OK)
        return pl_hsm_explain(
            PL_FAIL(KEY_EXISTS),
            "the key has changed at the source since the target received it, so "
            "it stays there; remove the target's copy with --destroy-source, with "
            "--from and --to exchanged");
    if (!c->marked)
        return e;
    return pl_hsm_explain(e,
                          "%s%sthe source may have frozen the key: repeat the command, or --abort",
                          pl_hsm_detail(), *pl_hsm_detail() ? "; " : "");
}

/* The descriptor may have been stored just before an interruption. */
static pl_err confirm(struct pl_custody *c)
{
    if (!c->marked || c->plan.moves)
        return PL_OK;
    PL_TRY(c->was_finished ? pl_stored_confirm(&c->stored) : PL_OK);
    PL_TRY(pl_custody_record(c));
    return pl_custody_remove_files(c, false);
}

static struct pl_threshold_order as_reshare(const struct pl_hand_over_order *o)
{
    return (struct pl_threshold_order){.replace = &o->from,
                                       .replaced = 1,
                                       .add = &o->to,
                                       .added = 1,
                                       .approval = o->approval,
                                       .approvals = o->approvals,
                                       .life_s = o->life_s};
}

/* A member's share does not travel; the members deal the target a new one. */
static pl_err move_member(enum pl_handed_over *out, struct pl_custody *c, const struct mover *m)
{
    const struct pl_threshold_order order = as_reshare(&m->o);
    struct pl_threshold_outcome outcome = {};
    struct pl_run *run = c->run;
    const char *key = c->order.key;
    PL_TRY(pl_custody_check_provider(c, pl_custody_holder(c, m->o.from), m->target));
    pl_custody_close(c);
    PL_TRY(pl_threshold_reshare(&outcome, run, key, &order));
    *out = PL_HANDED_OVER_MOVED;
    return PL_OK;
}

/* The plan deletes the source's copy once the descriptor names the target. If the key could not do
 * without the target, that vault's word is not enough, and a later repair deletes the copy. */
static void end_source_with_move(struct pl_custody *c, struct pl_copy *source)
{
    unsigned others = 0;
    PL_EACH_COPY(copy, &c->plan)
        others += pl_copy_stays(copy) && pl_state_is_kept(copy->state) && !copy->pending &&
                  !copy->differs && copy->version >= source->version;
    if (others < c->plan.needed)
        return;
    c->plan.goals |= PL_GOAL_FORMERS;
    PL_EACH_COPY(copy, &c->plan)
        copy->spared = copy != source;
    source->serves_blob =
        c->stored.d.type == PL_KEY_AES256_GCM && pl_run_has_blob(c->run, source->vault_id);
}

static pl_err move(enum pl_handed_over *out, struct pl_custody *c, const struct mover *m)
{
    struct pl_copy *source = pl_custody_holder(c, m->o.from), *target;
    const bool at_target = pl_custody_holder(c, m->o.to), resumes = is_recorded(c, &m->o);
    uint8_t handle[16];
    if (!source) {
        *out = at_target ? PL_HANDED_OVER_ALREADY : PL_HANDED_OVER_ABSENT;
        return confirm(c);
    }
    if (at_target)
        return pl_hsm_explain(PL_FAIL(CALL_ARGUMENT), "the target is one of the key's vaults");
    if (pl_plan_has_members(&c->plan))
        return move_member(out, c, m);
    if (!resumes && pl_plan_find(&c->plan, PL_ROLE_INCOMING))
        return refuse_other_transfer(c);
    PL_EACH_COPY(copy, &c->plan)
        copy->leaving = copy == source;
    memcpy(handle, source->handle, sizeof(handle));
    PL_TRY(pl_custody_add(&target, c, m->target, handle));
    PL_TRY(pl_custody_survey(c));
    if (!resumes && is_left_out(c, m))
        return PL_OK;
    PL_TRY(resumes ? PL_OK : start(c, pl_custody_holder(c, m->o.from), target));
    end_source_with_move(c, pl_custody_holder(c, m->o.from));
    const pl_err e = pl_custody_settle(c);
    if (e != PL_OK || target->role != PL_ROLE_HOLDER)
        return explain_unmoved(c, e);
    *out = PL_HANDED_OVER_MOVED;
    return pl_custody_remove_files(c, false);
}

static pl_err abort_move(enum pl_handed_over *out, struct pl_custody *c, const struct mover *m)
{
    if (c->marked && c->was_finished && pl_custody_holder(c, m->o.to))
        return pl_hsm_explain(PL_FAIL(STATE), "the key has moved; repeat the hand-over to finish");
    if (c->marked && !c->plan.moves) /* its source was replaced meanwhile, and stays frozen */
        *out = PL_HANDED_OVER_ABORTED;
    if (!is_recorded(c, &m->o))
        return confirm(c);
    c->plan.aborts = true;
    PL_TRY(pl_custody_survey(c));
    PL_TRY(pl_custody_settle(c));
    PL_TRY(pl_custody_outcome(c, 1U << PL_PART_TRANSFER));
    *out = PL_HANDED_OVER_ABORTED;
    return PL_OK;
}

/* ---- Destroying the source ------------------------------------------------------------------- */

/* Finds the copy that the source keeps, whether or not it is recorded; NULL if there is none. */
static pl_err find_former(struct pl_copy **out, struct pl_custody *c, const struct mover *m)
{
    const struct pl_copy *held = pl_custody_holder(c, m->o.to);
    const struct pl_place *from = pl_find_place(m->run.place, m->run.places, m->o.from);
    uint8_t handle[16];
    *out = NULL;
    if (pl_custody_holder(c, m->o.from) || c->plan.moves)
        return pl_hsm_explain(PL_FAIL(STATE), "the key's hand-over is not complete; run it first");
    if (!from)
        return pl_hsm_explain(PL_FAIL(CALL_ARGUMENT), "no vault %s is listed", m->o.from);
    if (!held)
        return PL_OK;
    memcpy(handle, held->handle, sizeof(handle));
    PL_TRY(pl_custody_add(out, c, from, handle));
    PL_TRY(pl_custody_survey(c));
    return (*out)->state == PL_COPY_UNKNOWN ? failure_of(c, *out) : PL_OK;
}

static pl_err require_superseded(const struct pl_copy *source, const struct pl_copy *target)
{
    if (target->state != PL_COPY_ACTIVE)
        return pl_hsm_explain(PL_FAIL(STATE),
                              "the key is not active at the target, so the source's "
                              "copy is kept; unfreeze or delete the key first");
    if (source->differs || source->version > target->version)
        return pl_hsm_explain(
            PL_FAIL(REPLICA_DIFFERS),
            "the source has a version that the target lacks, so its copy is kept");
    return PL_OK;
}

static pl_err destroy_source(enum pl_handed_over *out, struct pl_custody *c, const struct mover *m)
{
    struct pl_copy *source;
    PL_TRY(find_former(&source, c, m));
    if (!source || !pl_copy_exists(source))
        return source ? pl_custody_record(c) : PL_OK;
    const struct pl_copy *target = pl_custody_holder(c, m->o.to);
    if (target->state == PL_COPY_UNKNOWN)
        return failure_of(c, target);
    const bool removed = pl_is_removal(c->plan.state);
    if (!removed || pl_copy_is_live(target)) /* otherwise the copy shares the key's fate */
        PL_TRY(require_superseded(source, target));
    PL_EACH_COPY(copy, &c->plan)
        copy->spared = copy != source;
    source->role = PL_ROLE_FORMER;
    source->condemned = true;
    /* An approval covers one step. A copy that was in use can be restored for seven days. */
    c->order.approved = source->state == PL_COPY_DELETED ? PL_DO_DESTROY : PL_DO_DELETE;
    c->plan.destroys = source->state == PL_COPY_DELETED ||
                       (source->state != PL_COPY_ACTIVE && !c->order.approvals);
    PL_TRY(pl_custody_settle(c));
    if (!pl_copy_is_live(source))
        *out = pl_copy_exists(source) ? PL_HANDED_OVER_SOURCE_DELETED
                                      : PL_HANDED_OVER_SOURCE_DESTROYED;
    PL_TRY(pl_custody_outcome(c, 1U << PL_PART_FORMERS));
    PL_REQUIRE(!source->pending, KEYS_PENDING);
    return pl_custody_remove_files(c, false);
}

/* ---- The calls ------------------------------------------------------------------------------- */

static pl_err run_key(enum pl_handed_over *out, struct mover *m, const char *key)
{
    static pl_err (*const actions[])(enum pl_handed_over *, struct pl_custody *,
                                     const struct mover *) = {[PL_HAND_OVER_MOVE] = move,
                                                              [PL_HAND_OVER_ABORT] = abort_move,
                                                              [PL_HAND_OVER_DESTROY_SOURCE] =
                                                                  destroy_source};
    struct pl_custody c PL_CLEANUP(pl_custody_close) = {0};
    *out = PL_HANDED_OVER_ABSENT;
    PL_TRY(open_key(&c, m, key, PL_CUSTODY_LOCKED));
    PL_EACH_COPY(copy, &c.plan)
        if (copy->role != PL_ROLE_UNRECORDED && pl_id_starts_with(copy->vault_id, m->o.from))
            m->source_named = true;
    const bool reshares = pl_plan_has_members(&c.plan) && m->o.action == PL_HAND_OVER_MOVE;
    if (m->done && pl_custody_holder(&c, m->o.from) &&
        (reshares || m->o.action == PL_HAND_OVER_DESTROY_SOURCE)) {
        PL_TRY(pl_custody_survey(&c)); /* move() surveys once it has added the target */
        if (is_left_out(&c, m))
            return PL_OK;
    }
    return actions[m->o.action](out, &c, m);
}

pl_err pl_hsm_hand_over_key(enum pl_handed_over *out, struct pl_hsm *hsm, const char *name_or_path,
                            const struct pl_hand_over_order *order)
{
    struct mover m PL_CLEANUP(mover_free) = {0};
    *out = PL_HANDED_OVER_ABSENT;
    PL_TRY(mover_init(&m, hsm, order));
    return run_key(out, &m, name_or_path);
}

/* After these errors every further key would wait for its deadline, or be frozen for nothing. */
static pl_err run_job(struct pl_each_key *each, const char *name)
{
    struct mover *m = each->arg;
    enum pl_handed_over how;
    const pl_err e = run_key(&how, m, name);
    const enum pl_code code = pl_err_code(e);
    pthread_mutex_lock(&m->lock);
    m->done(m->arg, name, e, how, each->total);
    pthread_mutex_unlock(&m->lock);
    return code == PL_E_NET_CONNECT || code == PL_E_NET_DEADLINE || pl_refuses_all_keys(e) ? e
                                                                                           : PL_OK;
}

pl_err pl_hsm_hand_over_all(struct pl_hsm *hsm, const struct pl_hand_over_order *order,
                            pl_hand_over_done *done, void *arg)
{
    struct mover m PL_CLEANUP(mover_free) = {
        .done = done, .arg = arg, .lock = PTHREAD_MUTEX_INITIALIZER};
    PL_TRY(mover_init(&m, hsm, order));
    PL_REQUIRE(done, CALL_ARGUMENT);
    if (m.o.slot || m.o.approvals)
        return pl_hsm_explain(PL_FAIL(CALL_ARGUMENT), "a slot or an approval is for one key");
    PL_TRY(pl_sync_all(hsm, &(struct pl_sync_order){.values = true}));
    PL_TRY(pl_each_key_run(
        &(struct pl_each_key){.run = &m.run, .jobs = m.o.jobs, .job = run_job, .arg = &m}));
    if (m.source_named || pl_find_place(m.run.place, m.run.places, m.o.from))
        return PL_OK;
    return pl_hsm_explain(PL_FAIL(CALL_ARGUMENT), "no vault %s is listed or holds a key", m.o.from);
}

pl_err pl_hsm_hand_over_request(struct pl_hsm_result **out, struct pl_hsm *hsm,
                                const char *name_or_path, const struct pl_hand_over_order *order)
{
    struct mover m PL_CLEANUP(mover_free) = {0};
    struct pl_custody c PL_CLEANUP(pl_custody_close) = {0};
    *out = NULL;
    PL_TRY(mover_init(&m, hsm, order));
    PL_TRY(open_key(&c, &m, name_or_path, PL_CUSTODY_READING));
    if (pl_plan_has_members(&c.plan) && m.o.action == PL_HAND_OVER_MOVE) {
        const struct pl_threshold_order reshare = as_reshare(&m.o);
        return pl_hsm_key_reshare_request(out, hsm, name_or_path, &reshare);
    }
    struct pl_copy *source = pl_custody_holder(&c, m.o.from);
    enum pl_op op = m.o.action == PL_HAND_OVER_ABORT ? PL_OP_UNFREEZE : PL_OP_HAND_OVER;
    if (m.o.action == PL_HAND_OVER_DESTROY_SOURCE) {
        PL_TRY(find_former(&source, &c, &m));
        op = source && source->state == PL_COPY_DELETED ? PL_OP_DESTROY : PL_OP_DELETE;
    } else if (source) {
        PL_TRY(pl_custody_survey_pair(&c, source, source));
    }
    if (!source)
        return pl_hsm_explain(PL_FAIL(CALL_ARGUMENT), "the source does not hold the key");
    return pl_custody_request(out, &c, op, source,
                              op == PL_OP_HAND_OVER ? m.target->vault_id : NULL, m.o.life_s);
}
