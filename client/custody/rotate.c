/* Rotation of a key with replicas. As a rule each vault derives the same version from a secret that
 * only the replicas hold, so the loop only has to bring them all to the same number. */
#include "client/custody/fresh.h"
#include "client/custody/missed.h"
#include "client/custody/threshold.h"
#include "client/hsm/verdict.h"
#include "client/records/kinds/kv_entry.h"
#include "platform/retry.h"
#include "private/access.h"
#include "private/rotation.h"

#include <stdio.h>
#include <string.h>

bool pl_custody_rotates(const struct pl_hsm_key *key, uint32_t min_version)
{
    return pl_hsm_key_follow(key, true)->replicas > 1 || pl_kv_is_key_name(key->name) ||
           (key->path && pl_hsm_manages(key->hsm) &&
            (min_version || pl_store_has(key->path, PL_STORE_WANTED)));
}

/* ---- What adding and retiring share ---------------------------------------------------------- */

/* For a caller who may rotate the key but not describe it. The first vault tells the number. */
static pl_err send_unseen(uint32_t *out_version, struct pl_custody *c, uint32_t min_version)
{
    const enum pl_action_kind kind = min_version ? PL_DO_SET_MIN_VERSION : PL_DO_ROTATE;
    if (pl_plan_staying(&c->plan) == 0)
        return pl_hsm_explain(PL_FAIL(REPLICA_FEW),
                              "none of the key's vaults remains; `pleiad status` says whether a "
                              "repair or a backup can bring it back");
    PL_TRY(pl_custody_hold(c, false));
    c->plan.min_version = min_version;
    PL_EACH_COPY(copy, &c->plan) {
        if (!pl_copy_stays(copy))
            continue;
        copy->version = *out_version ? *out_version - 1 : 0;
        const pl_err e =
            pl_custody_send_rotation(out_version, c, (struct pl_action){kind, .at = copy});
        if (e != PL_OK && *out_version)
            return pl_hsm_explain(
                PL_FAIL(REPLICA_LAGS), "the key is at version %u; behind: %s [%s]",
                (unsigned)*out_version, pl_short_id_of(copy->vault_id).text, pl_error_name(e));
        PL_TRY(e);
    }
    return PL_OK;
}

static bool lags(const struct pl_plan *p, const struct pl_copy *copy)
{
    return pl_copy_stays(copy) &&
           (copy->versions_due || (copy->version && copy->version < pl_plan_newest(p)));
}

static bool may_leave_behind(const struct pl_custody *c)
{
    return c->record && c->records && !c->order.approvals && !c->plan.sets_min_version &&
           !c->wanted.m.min_version;
}

/* Whether a routine rotation has succeeded without the replicas that lag. The team's record names
 * them, so readers avoid them, and agents and repairs give them the version. */
static bool most_have_version(const struct pl_custody *c)
{
    unsigned current = 0, behind = 0;
    PL_EACH_COPY(copy, &c->plan) {
        behind += lags(&c->plan, copy);
        current += pl_copy_stays(copy) && copy->version && !lags(&c->plan, copy);
    }
    return may_leave_behind(c) && current > behind;
}

/* Explains and returns the failure of a request, or else why a replica was not asked. */
static pl_err first_cause(const struct pl_custody *c, const struct pl_copy *copy)
{
    const struct pl_failure *f =
        &c->failure[c->failure[c->order.approved].error ? c->order.approved : PL_DO_ROTATE];
    const struct pl_observed *seen = &pl_location_of(c, copy)->seen;
    if (f->error)
        return pl_failure_restore(f);
    if (seen->error != PL_OK)
        return pl_hsm_explain(seen->error, "%s", seen->detail);
    return pl_hsm_explain(copy->pending ? PL_FAIL(KEYS_PENDING) : PL_FAIL(STATE),
                          "it is %s in vault %s", seen->key.state,
                          pl_short_id_of(copy->vault_id).text);
}

struct lag {
    pl_err error; /* explained; success if every replica has the change */
    bool all;     /* no replica has the change */
    bool away;    /* those that lack it have refused nothing */
};

static pl_err judge_lag(struct lag *out, const struct pl_custody *c)
{
    char behind[PL_VAULTS_MAX * sizeof(", 01234567")] = "";
    const struct pl_copy *first = NULL;
    size_t n = 0;
    *out = (struct lag){.all = true};
    PL_EACH_COPY(copy, &c->plan) {
        out->all &= !pl_copy_stays(copy) || lags(&c->plan, copy);
        if (!lags(&c->plan, copy))
            continue;
        first = first ? first : copy;
        n += (size_t)snprintf(behind + n, sizeof(behind) - n, "%s%s", n ? ", " : "",
                              pl_short_id_of(copy->vault_id).text);
    }
    if (!first && !out->all)
        return PL_OK;
    const pl_err e = first_cause(c, first ? first : c->plan.copy);
    out->away = !pl_has_declined(pl_standing_of(e)) || (first && pl_custody_is_away(c, first));
    if (out->all)
        return e;
    return pl_hsm_explain(PL_FAIL(REPLICA_LAGS), "the key is at version %u; behind: %s; %s [%s]",
                          (unsigned)pl_plan_newest(&c->plan), behind, pl_hsm_detail(),
                          pl_error_name(e));
}

static pl_err require_same_material(const struct pl_custody *c)
{
    PL_EACH_COPY(copy, &c->plan)
        if (pl_copy_stays(copy) && copy->differs)
            return pl_hsm_explain(PL_FAIL(REPLICA_DIFFERS), "vault %s and another",
                                  pl_short_id_of(copy->vault_id).text);
    return PL_OK;
}

/* A change that no vault has made, and none can have made unseen, is withdrawn. */
static pl_err withdraw(struct pl_custody *c, uint32_t version)
{
    PL_EACH_COPY(copy, &c->plan)
        if (copy->failed && copy->state == PL_COPY_UNKNOWN)
            return PL_OK;
    PL_EACH_COPY(copy, &c->plan)
        copy->versions_due = false;
    pl_fresh_set(&c->plan.fresh, version + 1, false);
    c->plan.version = version;
    c->plan.min_version = 0;
    return pl_custody_record(c);
}

/* A recorded rotation that has reached enough replicas may have been acknowledged, so another
 * follows it. Approvals, however, may be the ones that it has spent. */
static bool is_unfinished(const struct pl_custody *c)
{
    bool lagging = false;
    PL_EACH_COPY(copy, &c->plan)
        lagging |= lags(&c->plan, copy);
    return (lagging && !most_have_version(c)) ||
           (c->order.approvals && c->wanted.m.versions_due.n && !c->wanted.m.min_version);
}

/* Records the versions as wanted, and takes the lease if that is still to do. */
static pl_err begin(struct pl_custody *c, uint32_t version, uint32_t min_version)
{
    pl_plan_want_versions(&c->plan, version, min_version);
    pl_plan_observe(&c->plan);
    PL_TRY(pl_custody_record(c));
    PL_TRY(pl_custody_hold(c, false));
    c->order.lazy = false;
    return PL_OK;
}

static pl_err confirm(struct pl_custody *c)
{
    if (!c->advanced_alike)
        PL_TRY(pl_custody_survey(c));
    return require_same_material(c);
}

static bool lags_while_pending(const struct pl_plan *p)
{
    PL_EACH_COPY(copy, p)
        if (copy->pending && copy->state != PL_COPY_UNKNOWN && lags(p, copy))
            return true;
    return false;
}

/* A replica may have the version from an interrupted call, and still be writing it to its log. */
static pl_err await_durable(struct pl_custody *c)
{
    enum { DURABLE_MS = 2000, PAUSE_MS = 200 };
    const unsigned limit_ms = c->order.deadline_ms;
    struct pl_retry retry =
        pl_retry_within(limit_ms && limit_ms < DURABLE_MS ? limit_ms : DURABLE_MS, PAUSE_MS);
    while (lags_while_pending(&c->plan) && pl_retry_pause(&retry)) {
        PL_TRY(pl_custody_survey(c));
        PL_TRY(pl_custody_settle(c));
    }
    return PL_OK;
}

/* Sends the change. `newest` is the version that the key had before it. */
static pl_err settle(struct lag *out, struct pl_custody *c, uint32_t newest, bool unfinished)
{
    PL_TRY(pl_custody_settle(c));
    if (unfinished)
        PL_TRY(await_durable(c));
    out->error = judge_lag(out, c);
    return out->all && !unfinished ? withdraw(c, newest) : PL_OK;
}

/* The vaults tell a member of a team if the policy does not name them at all. */
static pl_err require_principal(const struct pl_custody *c)
{
    struct pl_standings answers = {.of_team = true};
    const struct pl_observed *hidden = NULL;
    PL_EACH_COPY(copy, &c->plan) {
        const struct pl_observed *seen = &pl_location_of(c, copy)->seen;
        const bool denies =
            seen->cause == PL_API_CAUSE_HIDDEN || seen->cause == PL_API_CAUSE_ABSENT;
        if (!pl_copy_stays(copy) || answers.n == PL_VAULTS_MAX)
            continue;
        hidden = denies ? seen : hidden;
        pl_standings_add(&answers,
                         pl_judge(denies || copy->state == PL_COPY_UNKNOWN ? seen->error : PL_OK, 0,
                                  copy->successor));
    }
    const struct pl_round_verdict v = pl_verdict_of(&answers, 1);
    return c->plan.of_team && hidden && v.kind == PL_VERDICT_REFUSED
               ? pl_hsm_explain(v.error, "%s", hidden->detail)
               : PL_OK;
}

static bool shows_version(const struct pl_custody *c)
{
    PL_EACH_COPY(copy, &c->plan)
        if (copy->role == PL_ROLE_HOLDER && copy->version)
            return true;
    return false;
}

/* A change without a number is only for a caller who may not describe the key. It is not sent while
 * no replica answers. */
static pl_err allow_unseen(const struct pl_custody *c)
{
    const struct pl_copy *silent = NULL;
    bool answered = false;
    PL_EACH_COPY(copy, &c->plan) {
        answered |= pl_copy_stays(copy) && copy->state != PL_COPY_UNKNOWN;
        silent = pl_copy_stays(copy) && !silent ? copy : silent;
    }
    if (!answered && silent)
        return first_cause(c, silent);
    return silent && silent->state == PL_COPY_UNKNOWN ? require_principal(c) : PL_OK;
}

/* Tells the handle of the wanted version if a replica has it, even if the change has failed. */
static void note_version(struct pl_hsm_key *key, const struct pl_custody *c)
{
    PL_EACH_COPY(copy, &c->plan)
        if (pl_copy_stays(copy) && copy->version == c->plan.version)
            pl_hsm_key_saw_version(key, copy->version);
}

static struct pl_custody_order order_for(struct pl_hsm_key *key, const struct pl_hsm_options *o,
                                         enum pl_action_kind action)
{
    return (struct pl_custody_order){.key = key->path,
                                     .text = pl_wr_span(&pl_hsm_key_follow(key, false)->descriptor),
                                     .mode = PL_CUSTODY_PATIENT,
                                     .only_versions = true,
                                     .goals = PL_GOAL_VERSIONS,
                                     .insists = true,
                                     .approval = o->approval,
                                     .approvals = o->approvals,
                                     .approved = action,
                                     .deadline_ms = o->deadline_ms};
}

/* ---- Adding a version ------------------------------------------------------------------------ */

/* What the attempts of one call share. */
struct call {
    struct pl_hsm_key *key;
    const struct pl_hsm_options *options;
    struct pl_rotated *rotated;
    /* Its lease keeps others from taking the number of a version that the call has begun to add. */
    struct pl_sync *record;
    bool lazy;    /* one write is to take the lease and to record the intent */
    bool is_last; /* a further attempt could not tell what this one has done */
};

static void call_end(struct call *call) { pl_sync_close(&call->record); }

/* Without a record, a retry could not tell that the last rotation has missed a silent replica. */
static pl_err require_record(const struct pl_custody *c)
{
    PL_EACH_COPY(copy, &c->plan)
        if (!c->records && pl_copy_stays(copy) && copy->state == PL_COPY_UNKNOWN)
            return pl_hsm_explain(PL_FAIL(REPLICA_LAGS),
                                  "no version was added, since only the owner can rotate while "
                                  "vault %s does not answer",
                                  pl_short_id_of(copy->vault_id).text);
    return PL_OK;
}

/* The record has the intent, so the outcome can wait for the write that ends the lease. */
static pl_err advance_replicas(struct pl_custody *c)
{
    struct pl_copy *deriving[PL_VAULTS_MAX];
    size_t n = 0;
    if (pl_plan_next(&c->plan).kind != PL_DO_ROTATE)
        return PL_OK;
    PL_EACH_COPY(copy, &c->plan)
        if (pl_copy_stays(copy) && copy->derives && n < PL_VAULTS_MAX)
            deriving[n++] = copy;
    PL_TRY(pl_custody_advance(c, deriving, n, c->plan.version));
    pl_sync_defer(c->record, !pl_plan_next(&c->plan).kind);
    return PL_OK;
}

static void report_rotation(bool has_effect)
{
    if (pl_change_report())
        pl_change_report()->rotated |= has_effect;
}

static bool derives_versions(const struct pl_custody *c)
{
    bool derives = c->stored.d.m.vaults.n > 1;
    PL_EACH_COPY(copy, &c->plan)
        derives |= copy->derives;
    return derives;
}

/* Each rotation of a key with a single copy is fresh by itself. */
static bool needs_fresh_version(const struct pl_custody *c, const struct call *call)
{
    return derives_versions(c) && (call->options->fresh || pl_fresh_is_due(c));
}

static pl_err begin_version(struct pl_custody *c, struct call *call, uint32_t version)
{
    const bool is_fresh = needs_fresh_version(c, call);
    PL_TRY(require_record(c));
    PL_REQUIRE(version <= PL_KEY_VERSIONS_MAX, KEY_VERSIONS_FULL);
    if (is_fresh)
        PL_TRY(pl_fresh_prepare(c, version, may_leave_behind(c)));
    PL_TRY(begin(c, version, 0));
    call->is_last = c->order.approvals;
    call->rotated->begun = version;
    return is_fresh ? PL_OK : advance_replicas(c);
}

static pl_err add_to_replicas(struct pl_custody *c, struct call *call)
{
    PL_TRY(pl_fresh_forget_lost(c));
    struct pl_rotated *rotated = call->rotated;
    const uint32_t newest = pl_plan_newest(&c->plan);
    const bool adds = rotated->begun ? newest < rotated->begun : !is_unfinished(c);
    struct lag lag;
    PL_TRY(require_same_material(c));
    PL_TRY(adds ? begin_version(c, call, newest + 1) : begin(c, newest, 0));
    call->is_last = c->order.approvals;
    PL_TRY(settle(&lag, c, newest, !adds));
    report_rotation(rotated->begun && !lag.all);
    /* A server tells its client of a replica that lags, so it gets the error beside its report. */
    if (!lag.away || !most_have_version(c) || pl_change_report())
        PL_TRY(lag.error);
    PL_TRY(confirm(c));
    rotated->version = c->plan.version;
    rotated->resumed = !rotated->begun;
    rotated->fresh = pl_fresh_has(&c->plan.fresh, rotated->version);
    PL_EACH_COPY(copy, &c->plan)
        if (lags(&c->plan, copy))
            rotated->lagging = pl_short_id_of(copy->vault_id);
    return PL_OK;
}

static pl_err add_to_members(struct pl_custody *c, struct call *call)
{
    const struct pl_rotated *rotated = call->rotated;
    const pl_err e = pl_members_rotate(call->rotated, c, call->options->fresh);
    call->is_last = c->order.approvals && !c->order.lazy;
    report_rotation(rotated->derived);
    PL_TRY(e);
    pl_hsm_key_saw_version(call->key, rotated->version);
    if (!rotated->resumed || rotated->version > c->plan.version)
        c->plan.version = rotated->version; /* a repair then notices if a restore has lost it */
    (void)!pl_custody_record(c);
    return PL_OK;
}

static pl_err add_to_copies(struct pl_custody *c, struct call *call)
{
    if (pl_plan_has_members(&c->plan))
        return add_to_members(c, call);
    if (shows_version(c)) {
        const pl_err e = add_to_replicas(c, call);
        note_version(call->key, c);
        return e;
    }
    PL_TRY(allow_unseen(c));
    if (needs_fresh_version(c, call))
        return pl_hsm_explain(PL_FAIL(DENIED),
                              "the next version must be fresh, which takes the right to describe "
                              "the key; have its owner rotate it");
    if (c->wanted.m.versions_due.n && pl_fresh_after(&c->plan.fresh, 0))
        return pl_hsm_explain(
            PL_FAIL(REPLICA_LAGS),
            "no version was added, since a replica may lack a fresh one; have the "
            "key's owner run `pleiad repair`");
    if (call->rotated->begun) /* an earlier attempt may have added it */
        return pl_hsm_explain(PL_FAIL(REPLICA_LAGS), "no replica shows whether it has version %u",
                              (unsigned)call->rotated->begun);
    call->is_last = true;
    const pl_err e = send_unseen(&call->rotated->version, c, 0);
    pl_hsm_key_saw_version(call->key, call->rotated->version);
    return e;
}

struct surveying {
    struct pl_custody *c;
    pl_err error;
};

static void survey_meanwhile(void *arg)
{
    struct surveying *s = arg;
    s->error = pl_custody_survey(s->c);
}

/* Surveys the key that the folder describes while the record is read and promised. If the record
 * brings no news, a rotation since that survey would have to void the promise first. */
static pl_err open_and_survey(struct pl_custody *c, struct pl_run *run,
                              struct pl_custody_order order, struct pl_sync *record)
{
    struct surveying s = {c, PL_OK};
    bool changed = true;
    order.unread = record && order.lazy;
    if (order.unread && pl_custody_open(c, run, &order) == PL_OK && c->record) {
        const struct pl_meanwhile surveying = {survey_meanwhile, &s};
        order.unread = pl_sync_pull_to_write(&changed, record, surveying) == PL_OK &&
                       pl_sync_is_current(record);
        if (order.unread && !changed && c->records == pl_sync_is_writable(record))
            return s.error;
    } else {
        order.unread = false;
    }
    pl_custody_close(c);
    pl_hsm_enter();
    PL_TRY(pl_custody_open(c, run, &order));
    return pl_custody_survey(c);
}

struct describing {
    struct pl_hsm_key *key;
    const struct pl_custody *c;
};

/* The request follows the rotation on its connection, so it usually shows the new version. */
static void describe_meanwhile(void *arg)
{
    const struct describing *d = arg;
    const size_t needed = d->key->threshold ? d->key->threshold : 1;
    struct pl_replica replica[PL_MEMBERS_MAX];
    size_t n = 0;
    PL_EACH_COPY(copy, &d->c->plan)
        if (pl_copy_stays(copy) && copy->state == PL_COPY_ACTIVE && n < PL_MEMBERS_MAX)
            replica[n++] = pl_location_of(d->c, copy)->replica;
    if (n >= needed && needed >= d->c->stored.d.m.k)
        pl_change_report_describe(d->key, replica);
}

/* Any other desk could conclude from the record and the vaults what the last write will say. A
 * threshold key's record has no intent, so its write must precede the response. */
static void leave_to_report(struct pl_sync **record, const struct pl_custody *c, pl_err e)
{
    struct pl_hsm_change_report *report = pl_change_report();
    if (!report)
        return;
    if (report->description && (e != PL_OK || report->description->version != c->plan.version)) {
        pl_hsm_result_free(report->description);
        report->description = NULL;
    }
    if (e == PL_OK && c->advanced_alike && !report->unfinished && !pl_plan_has_members(&c->plan)) {
        report->unfinished = *record;
        *record = NULL;
    }
}

static pl_err try_adding(struct call *call)
{
    struct pl_hsm_key *key = call->key;
    struct pl_run run PL_CLEANUP(pl_run_end) = {0};
    struct pl_custody c PL_CLEANUP(pl_custody_close) = {0};
    struct describing describing = {key, &c};
    struct pl_custody_order order = order_for(key, call->options, PL_DO_ROTATE);
    order.lazy = call->lazy;
    call->lazy = false;
    pl_run_begin(&run, key->hsm);
    if (call->record)
        pl_sync_restart(call->record);
    else
        PL_TRY(pl_sync_open(&call->record, key->hsm, key->path, PL_CUSTODY_PATIENCE_MS));
    pl_sync_hurry(call->record, order.deadline_ms);
    PL_TRY(open_and_survey(&c, &run, order, call->record));
    c.while_advancing = (struct pl_meanwhile){describe_meanwhile, &describing};
    const pl_err e = add_to_copies(&c, call);
    leave_to_report(&call->record, &c, e);
    return e;
}

/* A server reports a rotation that enough copies have, whatever the others do. */
static bool may_repeat(const struct call *call)
{
    return !call->is_last && !(pl_change_report() && pl_change_report()->rotated);
}

static pl_err add_version(struct pl_rotated *out, struct pl_hsm_key *key,
                          const struct pl_hsm_options *options)
{
    struct pl_attempts attempts PL_CLEANUP(pl_attempts_end);
    struct call call PL_CLEANUP(call_end) = {key, options, out, .lazy = true};
    pl_err e;
    pl_attempts_begin(&attempts, options->deadline_ms);
    do {
        e = try_adding(&call);
        if (!out->begun)
            call_end(&call);
    } while (may_repeat(&call) && pl_try_again(&attempts, key->hsm, &e));
    return e;
}

/* ---- Retiring versions ----------------------------------------------------------------------- */

struct retirement {
    uint32_t newest; /* of the key's versions */
    bool is_sent;    /* so no further attempt may follow */
    struct pl_warning warning;
};

static bool excuses_lagging(const struct pl_custody *c)
{
    bool all = true;
    PL_EACH_COPY(copy, &c->plan)
        if (lags(&c->plan, copy))
            all &= pl_custody_excuse(c, copy, false);
    return all;
}

/* The oldest version that a holder lists. A threshold key may have dropped those before it. */
static uint32_t oldest_kept(const struct pl_custody *c)
{
    uint64_t oldest = 1;
    PL_EACH_COPY(copy, &c->plan) {
        const struct pl_observed *seen = &pl_location_of(c, copy)->seen;
        const size_t n = pl_copy_stays(copy) && seen->error == PL_OK ? seen->key.versions.n : 0;
        if (n && seen->key.versions.v[n - 1].version > oldest)
            oldest = seen->key.versions.v[n - 1].version;
    }
    return (uint32_t)oldest;
}

static pl_err retire_seen(struct retirement *out, struct pl_custody *c, uint32_t min_version)
{
    const uint32_t newest = pl_plan_newest(&c->plan);
    const bool unfinished = is_unfinished(c);
    struct lag lag;
    PL_TRY(require_same_material(c));
    if (min_version > newest)
        return pl_hsm_explain(PL_FAIL(KEY_VERSION), "the newest is %u", (unsigned)newest);
    if (min_version < oldest_kept(c)) /* the record must not ask for what no vault can do */
        return pl_hsm_explain(PL_FAIL(KEY_VERSION),
                              "the oldest versions were dropped to make room; choose a minimum "
                              "version of at least %u",
                              (unsigned)oldest_kept(c));
    PL_TRY(begin(c, newest, min_version));
    out->is_sent = true;
    PL_TRY(settle(&lag, c, newest, unfinished));
    if (!lag.away || lag.all || !excuses_lagging(c))
        PL_TRY(lag.error);
    pl_failure_clear(); /* a hold excuses the lag, and brings a warning of its own */
    PL_TRY(confirm(c));
    PL_TRY(pl_custody_search(c, PL_DO_SET_MIN_VERSION));
    out->newest = c->plan.version;
    return pl_custody_require_searched(&out->warning, c, PL_DO_SET_MIN_VERSION);
}

static pl_err try_retiring(struct retirement *out, struct pl_hsm_key *key,
                           const struct pl_hsm_options *options)
{
    const uint32_t min_version = options->min_version;
    struct pl_sync *record PL_CLEANUP(pl_sync_close) = NULL;
    struct pl_run run PL_CLEANUP(pl_run_end) = {0};
    struct pl_custody c PL_CLEANUP(pl_custody_close) = {0};
    struct pl_missed missed PL_CLEANUP(pl_missed_free) = {
        .result = {.subject = PL_API_HOLD_MIN_VERSION, .min_version = min_version}};
    struct pl_custody_order order = order_for(key, options, PL_DO_SET_MIN_VERSION);
    order.restricts = min_version > 1;
    order.only_versions = !order.restricts; /* a hold must also name the former copies */
    PL_TRY(pl_kv_require_unneeded(key->hsm, key->name, min_version));
    pl_run_begin(&run, key->hsm);
    run.missed = order.restricts ? &missed : NULL;
    PL_TRY(pl_sync_open(&record, key->hsm, key->path, PL_CUSTODY_PATIENCE_MS));
    pl_sync_hurry(record, order.deadline_ms);
    PL_TRY(open_and_survey(&c, &run, order, record));
    pl_err e;
    if (shows_version(&c)) {
        if (order.restricts)
            PL_TRY(pl_custody_repeat_min_version(&c, min_version));
        e = retire_seen(out, &c, min_version);
        note_version(key, &c);
    } else {
        PL_TRY(allow_unseen(&c));
        out->is_sent = true;
        e = send_unseen(&out->newest, &c, min_version);
        pl_hsm_key_saw_version(key, out->newest);
    }
    return pl_missed_conclude(&out->warning, &missed, key->hsm, e);
}

static pl_err retire_versions(struct retirement *out, struct pl_hsm_key *key,
                              const struct pl_hsm_options *options)
{
    struct pl_attempts attempts PL_CLEANUP(pl_attempts_end);
    pl_err e;
    pl_attempts_begin(&attempts, options->deadline_ms);
    if (options->fresh)
        return pl_hsm_explain(PL_FAIL(CALL_ARGUMENT),
                              "--min-version adds no version; rotate with --fresh first, and "
                              "retire the old versions afterwards");
    do
        e = try_retiring(out, key, options);
    while (!out->is_sent && pl_try_again(&attempts, key->hsm, &e));
    return e;
}

/* ---- The released call ----------------------------------------------------------------------- */

/* Unlike the other changes, a rotation has a second effect if its caller repeats it. */
static pl_err explain_doubt(pl_err e)
{
    const char *where = pl_hsm_detail();
    if (pl_err_outlook(e) != PL_OUTLOOK_UNKNOWN || !pl_err_is_about(e, PL_TOPIC_NETWORK))
        return e;
    return pl_hsm_explain(e,
                          "the rotation was not confirmed, but may have taken effect; see `pleiad "
                          "key status` before you try again%s%s%s",
                          *where ? " (" : "", where, *where ? ")" : "");
}

pl_err pl_custody_rotate(struct pl_hsm_key *key, const struct pl_hsm_options *options,
                         struct pl_hsm_result **out)
{
    struct retirement retired = {0};
    struct pl_rotated added = {0};
    if (options->min_version) {
        PL_TRY(explain_doubt(retire_versions(&retired, key, options)));
        return pl_warning_publish(
            &retired.warning, pl_result_deliver(out, pl_result_new(PL_LIT(""), retired.newest)));
    }
    PL_TRY(explain_doubt(add_version(&added, key, options)));
    struct pl_hsm_result *result =
        pl_result_new(pl_span_str(added.resumed ? PL_HSM_CAUGHT_UP : ""), added.version);
    if (result->error == PL_OK) {
        result->fresh = added.fresh;
        memcpy(result->lagging, added.lagging.text, sizeof(result->lagging));
    }
    return pl_warning_publish(&(struct pl_warning){0}, pl_result_deliver(out, result));
}

const char *pl_rotation_lagging(const struct pl_hsm_result *r)
{
    return *r->lagging ? r->lagging : NULL;
}
