/* The loop, and its actions. Each may be interrupted or repeated. */
#include "client/change.h"
#include "client/custody/fresh.h"
#include "client/custody/shown.h"
#include "client/custody/threshold.h"
#include "client/holds/revocation.h"
#include "client/hsm/verdict.h"
#include "client/shares/rebuild.h"
#include "policy/change.h"

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

bool pl_refuses_all_keys(pl_err e)
{
    const enum pl_code code = pl_err_code(e);
    return code == PL_E_VAULT_FULL || code == PL_E_OWNER_KEYS || code == PL_E_CREATE_DRAINING ||
           code == PL_E_CREATE_DENIED || code == PL_E_IDEMPOTENCY_FULL ||
           pl_err_class(e) == PL_C_LOCKED;
}

/* ---- Requests to one vault ------------------------------------------------------------------- */

/* A request, and the memory behind its answer. */
struct reply {
    struct pl_round round;
    struct pl_parsed memory;
    struct pl_wr body;
};

static void reply_free(struct reply *r)
{
    pl_round_free(&r->round);
    pl_parsed_free(&r->memory);
    pl_wr_free(&r->body);
}

static pl_err exchange(void *out, enum pl_api_msg kind, struct reply *r, const struct pl_custody *c,
                       const struct pl_copy *copy, const struct pl_statements *s)
{
    r->round.replica = &pl_location_of(c, copy)->replica;
    r->round.vaults = 1;
    r->round.body = pl_wr_span(&r->body);
    r->round.as = s && s->n ? PL_AS_CALLER : c->order.as;
    r->round.deadline_ms = c->order.deadline_ms;
    PL_TRY(pl_wr_end(&r->body));
    PL_TRY(pl_round_run(&r->round, c->run->hsm));
    return pl_parse_answer(&r->memory, kind, out, r->round.answer[0]);
}

/* A sole owner's source asks for no proof, so the word of any active copy will do. */
static bool states_succession(const struct pl_custody *c, struct pl_span envelope,
                              const struct pl_copy *source)
{
    struct pl_parsed memory PL_CLEANUP(pl_parsed_free) = {};
    struct pl_api_key_statement m;
    if (pl_key_statement_read(&m, &memory, NULL, c->crypto, envelope) != PL_OK || !m.active)
        return false;
    return !c->plan.of_team || memcmp(m.predecessor, source->vault_id, sizeof(m.predecessor)) == 0;
}

/* With the word of the vault that has taken its place, a team's source needs no approval to delete
 * its copy. Without that word, the request is left to the key's policy. */
static void show_successor(struct pl_jw *j, const struct pl_custody *c,
                           const struct pl_copy *source)
{
    struct pl_shown shown PL_CLEANUP(pl_shown_free) = {};
    PL_EACH_COPY(copy, &c->plan) {
        if (!pl_copy_stays(copy) || copy->state != PL_COPY_ACTIVE ||
            memcmp(copy->handle, source->handle, sizeof(copy->handle)) != 0 ||
            pl_shown_obtain(&shown, c, source, copy) != PL_OK ||
            !states_succession(c, shown.statement, source))
            continue;
        pl_jw_put_raw(j, "shown", shown.statement);
        pl_jw_put_raw(j, "shown_by", shown.key_list);
        return;
    }
}

/* These do no harm when they are repeated, so only approvals need an idempotency key. */
static pl_err send_state(struct pl_custody *c, struct pl_action a, bool shows)
{
    struct pl_statements s PL_CLEANUP(pl_statements_free) = {0};
    struct reply r PL_CLEANUP(reply_free) = {.body = pl_wr_heap(PL_NET_REQUEST_MAX)};
    struct pl_jw j = pl_jw(&r.body);
    struct pl_api_receipt m;
    char path[16];
    PL_TRY(pl_custody_statements(&s, c, a.at, a.kind));
    pl_jw_open(&j, '{');
    if (shows)
        show_successor(&j, c, a.at);
    pl_jw_put_open(&j, "statements", '[');
    for (size_t i = 0; i < s.n; i++)
        pl_jw_raw(&j, s.carrier[i]);
    pl_jw_close(&j, ']');
    pl_jw_close(&j, '}');
    snprintf(path, sizeof(path), "/%s", pl_action_word(a.kind));
    r.round.method = a.kind == PL_DO_DELETE ? "DELETE" : "POST";
    r.round.path = a.kind == PL_DO_DELETE ? "" : path;
    r.round.repeatable = s.n == 0;
    const pl_err e = exchange(&m, PL_API_receipt, &r, c, a.at, &s);
    const bool reserved = pl_err_code(e) == PL_E_TEAM_ROLE;
    const bool denied = pl_err_code(e) == PL_E_DENIED && a.kind == PL_DO_DELETE;
    a.at->retained |= (reserved || denied) && c->plan.of_team && s.n == 0 && !c->plan.insists;
    a.at->replaceable |= reserved && a.kind == PL_DO_DESTROY;
    PL_TRY(e);
    a.at->pending = m.pending;
    return PL_OK;
}

/* A vault that refuses the successor's word is too old to pass the callers of a deleted source on
 * to the other replicas. A sole owner's callers rely on that, so the hand-over leaves its copy. */
static pl_err change_state(struct pl_custody *c, struct pl_action a)
{
    const struct pl_plan *p = &c->plan;
    const bool is_hand_over = p->insists && (p->goals & PL_GOAL_MOVE);
    if (a.kind != PL_DO_DELETE || a.at->state != PL_COPY_HANDED_OVER || a.at->condemned ||
        !(p->of_team || is_hand_over))
        return send_state(c, a, false);
    const pl_err e = send_state(c, a, true);
    return e == PL_OK || !p->of_team ? e : send_state(c, a, false);
}

static const struct pl_copy *find_newer_holder(const struct pl_custody *c, uint64_t version)
{
    const struct pl_copy *holder = NULL;
    PL_EACH_COPY(copy, &c->plan)
        if (pl_copy_stays(copy) && !copy->unusable &&
            pl_observed_version(&pl_location_of(c, copy)->seen) >= version)
            holder = copy;
    return holder;
}

/* Proves that another holder has the version already. */
static pl_err show_version(struct pl_api_rotate *m, struct reply *r, const struct pl_custody *c)
{
    struct pl_api_identity identity;
    const struct pl_copy *holder = find_newer_holder(c, m->version);
    if (!m->has_version || !c->plan.of_team || !holder)
        return PL_OK;
    r->round = (struct pl_round){.vaults = 1, .path = "/v1/identity", .as = c->order.as};
    PL_TRY(pl_round_get(&r->round, c->run->hsm, &pl_location_of(c, holder)->replica.place, 1));
    PL_TRY(pl_parse_answer(&r->memory, PL_API_identity, &identity, r->round.answer[0]));
    m->has_shown = m->has_shown_by = true;
    m->shown = pl_location_of(c, holder)->seen.key.statement;
    m->shown_by = identity.key_list;
    return PL_OK;
}

static pl_err send_rotation(uint32_t *out_version, struct pl_custody *c, struct pl_action a,
                            bool shows)
{
    struct pl_statements s PL_CLEANUP(pl_statements_free) = {0};
    struct reply r PL_CLEANUP(reply_free) = {.round = {.method = "POST", .path = "/rotate"},
                                             .body = pl_wr_heap(PL_NET_REQUEST_MAX)};
    struct reply identity PL_CLEANUP(reply_free) = {0};
    struct pl_version_parcel parcel PL_CLEANUP(pl_version_parcel_free) = {};
    struct pl_api_rotated rotated;
    const bool adds = a.kind == PL_DO_ROTATE;
    PL_TRY(pl_custody_statements(&s, c, a.at, a.kind));
    struct pl_api_rotate m = {.has_min_version = !adds,
                              .min_version = c->plan.min_version,
                              .has_statements = s.n > 0,
                              .statements = {s.carrier, s.n},
                              .has_version = adds && a.at->version,
                              .version = a.at->version + 1};
    if (shows)
        PL_TRY(show_version(&m, &identity, c));
    PL_TRY(pl_fresh_complete_request(&m, &parcel, c, a.at));
    PL_TRY(pl_api_write_rotate(&r.body, &m));
    PL_TRY(exchange(&rotated, PL_API_rotated, &r, c, a.at, &s));
    *out_version = (uint32_t)rotated.version;
    return PL_OK;
}

/* A maintainer cannot rotate a key, nobody can rotate a frozen one, and an administrator may need
 * approvals. All of them can pass on a version that another holder has. */
pl_err pl_custody_send_rotation(uint32_t *out_version, struct pl_custody *c, struct pl_action a)
{
    const bool shows = a.at->state == PL_COPY_FROZEN || c->plan.maintains;
    const pl_err e = send_rotation(out_version, c, a, shows);
    if (shows || pl_err_code(e) != PL_E_DENIED || a.kind != PL_DO_ROTATE ||
        !pl_run_is_administrator(c->run) || !find_newer_holder(c, a.at->version + 1))
        return e;
    return send_rotation(out_version, c, a, true);
}

pl_err pl_custody_repeat_min_version(struct pl_custody *c, uint32_t min_version)
{
    PL_EACH_COPY(copy, &c->plan) {
        struct reply r PL_CLEANUP(reply_free) = {
            .round = {.method = "DELETE", .path = PL_APPROVALS_ROUTE}};
        struct pl_api_receipt m;
        if (c->order.approvals || !pl_copy_stays(copy) || copy->min_version != min_version)
            continue;
        const pl_err e = exchange(&m, PL_API_receipt, &r, c, copy, NULL);
        if (pl_revocation_has_failed(e))
            return e;
    }
    return PL_OK;
}

static pl_err change_versions(struct pl_custody *c, struct pl_action a)
{
    uint32_t version;
    return pl_custody_send_rotation(&version, c, a);
}

/* ---- Policies -------------------------------------------------------------------------------- */

static pl_err set_policy(struct pl_custody *c, struct pl_action a)
{
    struct pl_observed *seen = &pl_location_of(c, a.at)->seen;
    struct pl_policy *next PL_CLEANUP(pl_policy_cleanup) = NULL;
    struct pl_act act = {.op = PL_OP_UPDATE_POLICY};
    struct pl_api_updated updated;
    char version[24];
    struct reply r PL_CLEANUP(reply_free) = {
        .round = {.method = "PUT", .path = "/policy", .if_match = version},
        .body = pl_wr_heap(PL_NET_REQUEST_MAX)};
    PL_TRY(pl_change_next(&next, c->crypto, &act, c->wanted.change.document, seen->policy, NULL));
    PL_REQUIRE(memcmp(act.params.document_sha256, c->plan.policy, 32) == 0, CHANGE_OVERTAKEN);
    snprintf(version, sizeof(version), "%" PRIu64, seen->policy_version);
    PL_TRY(pl_api_write_update(&r.body, &(struct pl_api_update){.policy = pl_policy_text(next)}));
    PL_TRY(exchange(&updated, PL_API_updated, &r, c, a.at, NULL));
    pl_policy_free(seen->policy);
    seen->policy = next;
    seen->policy_version = updated.version;
    next = NULL;
    return PL_OK;
}

pl_err pl_custody_want_policy(struct pl_custody *c, const struct pl_copy *first,
                              struct pl_span policy)
{
    struct pl_wr document PL_CLEANUP(pl_wr_free) = pl_wr_heap(PL_DOCUMENT_BYTES);
    struct pl_wr text PL_CLEANUP(pl_wr_free) = pl_wr_heap((size_t)2 * PL_DOCUMENT_BYTES);
    struct pl_api_change_vault noted[PL_VAULTS_MAX];
    const struct pl_span replaced = PL_ARR(first->policy);
    struct pl_api_change_journal m = {.replaced = {&replaced, 1}, .vaults = {noted, 0}};
    const char *owner;
    PL_TRY(pl_custody_owner_name(&owner, c, first));
    PL_TRY(pl_change_update(&document, owner, policy));
    m.document = pl_wr_span(&document);
    PL_EACH_COPY(copy, &c->plan) {
        const bool same = memcmp(copy->policy, first->policy, sizeof(copy->policy)) == 0;
        copy->policy_due = copy->role == PL_ROLE_HOLDER && (same || !pl_copy_is_known(copy));
        if (!copy->policy_due || !same)
            continue;
        struct pl_api_change_vault *v = &noted[m.vaults.n++];
        v->policy_version = pl_location_of(c, copy)->seen.policy_version;
        memcpy(v->handle, copy->handle, sizeof(v->handle));
        memcpy(v->vault_id, pl_location_of(c, copy)->entry, sizeof(v->vault_id));
    }
    PL_TRY(pl_api_write_change_journal(&text, &m));
    PL_TRY(pl_wanted_set_change(&c->wanted, pl_wr_span(&text)));
    c->plan.changing = c->plan.reviewed = true;
    return pl_policy_common(c->crypto, c->plan.policy, policy);
}

pl_err pl_custody_change_policy(struct pl_custody *c, struct pl_copy *first, struct pl_span policy)
{
    const struct pl_action a = {PL_DO_SET_POLICY, .at = first};
    uint8_t before[sizeof(c->plan.policy)];
    memcpy(before, c->plan.policy, sizeof(before));
    pl_err e = pl_custody_want_policy(c, first, policy);
    if (e == PL_OK)
        e = pl_custody_record(c);
    const bool sent = e == PL_OK;
    if (sent)
        e = set_policy(c, a);
    if (e == PL_OK) {
        pl_plan_apply(&c->plan, a);
    } else if (!sent || pl_has_declined(pl_standing_of(e))) {
        struct pl_failure f;
        memcpy(c->plan.policy, before, sizeof(before));
        c->plan.changing = false;
        PL_EACH_COPY(copy, &c->plan)
            copy->policy_due = false;
        pl_failure_keep(&f, e);
        (void)!pl_custody_record(c); /* or else the end of the loop does it */
        return pl_failure_restore(&f);
    }
    return e;
}

static pl_err update_profiles(struct pl_custody *c, struct pl_action a)
{
    return pl_custody_change_policy(c, a.at, pl_wr_span(&c->profiles));
}

/* ---- The descriptor -------------------------------------------------------------------------- */

/* A share keeps its position, and so does a replica that is handed over. */
static pl_err rewrite(struct pl_custody *c, const struct pl_copy *added,
                      const struct pl_copy *removed)
{
    struct pl_wr text PL_CLEANUP(pl_wr_free) = pl_wr_heap(PL_DESCRIPTOR_MAX);
    struct pl_entry_memory memory PL_CLEANUP(pl_entry_memory_free) = {0};
    struct pl_api_descriptor_vault vaults[PL_VAULTS_MAX + 1], entry;
    const struct pl_descriptor *d = &c->stored.d;
    size_t n = 0;
    if (added)
        PL_TRY(pl_transfer_entry(&entry, &memory, c, added));
    for (size_t i = 0; i < d->m.vaults.n; i++) {
        const struct pl_api_descriptor_vault *v = &d->m.vaults.v[i];
        if (!removed || memcmp(v->vault_id, pl_location_of(c, removed)->entry, PL_ID_BYTES) != 0)
            vaults[n++] = *v;
        else if (added && c->plan.moves)
            vaults[n++] = entry;
    }
    if (added && !c->plan.moves)
        vaults[n++] = entry;
    PL_TRY(pl_descriptor_write(&text, d, vaults, n));
    PL_TRY(pl_custody_verify(c, pl_wr_span(&text)));
    PL_TRY(c->gathers ? pl_stored_set(&c->stored, pl_wr_span(&text)) : pl_custody_record(c));
    PL_TRY(c->gathers ? PL_OK : pl_custody_replace(c, pl_wr_span(&text)));
    if (added)
        memcpy(pl_location_of(c, added)->entry, added->vault_id, PL_ID_BYTES);
    return PL_OK;
}

/* The source of a team's replica stays until the quorum deletes it, and has part of the history. A
 * command for all keys empties a vault that is about to leave. */
static bool source_stays(const struct pl_custody *c, const struct pl_copy *source)
{
    return c->record && !pl_plan_has_own_handles(&c->plan) && !c->run->files.directory &&
           pl_run_find(c->run, pl_location_of(c, source)->entry) < c->run->places;
}

/* A person who names a replica to replace gets a descriptor of it. */
static pl_err describe_removed(struct pl_custody *c, const struct pl_copy *removed)
{
    struct pl_wr text PL_CLEANUP(pl_wr_free) = pl_wr_heap(PL_DESCRIPTOR_MAX);
    if (!removed || (c->plan.moves ? !source_stays(c, removed)
                                   : removed != pl_custody_holder(c, c->order.leaving)))
        return PL_OK;
    const struct pl_api_descriptor_vault *v = c->stored.d.m.vaults.v;
    while (memcmp(v->vault_id, pl_location_of(c, removed)->entry, PL_ID_BYTES) != 0)
        v++;
    PL_TRY(pl_descriptor_write(&text, &c->stored.d, v, 1));
    return pl_custody_keep_descriptor(c, PL_STORE_REMOVED, v->vault_id, pl_wr_span(&text));
}

static pl_err change_holders(struct pl_custody *c, struct pl_action a)
{
    const struct pl_copy *removed = a.kind == PL_DO_ADOPT ? a.other : a.at;
    PL_TRY(describe_removed(c, removed));
    return rewrite(c, a.kind == PL_DO_ADOPT ? a.at : NULL, removed);
}

/* ---- The loop -------------------------------------------------------------------------------- */

/* A refusal explains more than a vault that does not answer. */
static void fail(struct pl_custody *c, enum pl_action_kind kind, struct pl_copy *copy, pl_err e)
{
    struct pl_failure *f = &c->failure[kind];
    const bool has_declined = pl_has_declined(pl_standing_of(e));
    copy->failed |= 1U << kind;
    if (!f->error || (has_declined && !pl_has_declined(pl_standing_of(f->error))))
        pl_failure_keep(f, e);
    if (!has_declined)
        pl_custody_lose(c, copy, e, pl_hsm_detail());
}

static void tell(const struct pl_custody *c, struct pl_action a)
{
    if (c->order.acted && a.kind != PL_DO_CHOOSE && a.kind != PL_DO_ADOPT &&
        (a.kind != PL_DO_ABANDON || a.at->state != PL_COPY_ABSENT))
        c->order.acted(c->order.arg, a);
}

/* Both vaults are asked again: the copy is adopted only if it has what the source has now. */
static pl_err transfer(struct pl_custody *c, struct pl_action a)
{
    struct pl_copy *blamed;
    PL_TRY(pl_custody_record(c));
    const pl_err e = pl_transfer(&blamed, c, a.other, a.at);
    const size_t place = pl_run_find(c->run, a.at->vault_id);
    if (e != PL_OK)
        fail(c, a.kind, blamed, e);
    if (blamed == a.at && pl_refuses_all_keys(e) && place < c->run->places)
        c->run->vault[place].refusal = e;
    a.at->state_due = a.other->state_due;
    a.at->versions_due = a.other->versions_due;
    PL_TRY(pl_custody_survey_pair(c, a.at, a.other));
    if (e == PL_OK && !pl_copy_exists(a.at) && pl_copy_is_known(a.at))
        fail(c, a.kind, a.at, pl_hsm_explain(PL_FAIL(VAULT_ANSWER), "the target denies the key"));
    if (e == PL_OK) {
        a.at->failed |= 1U << a.kind; /* a vault is tried once */
        tell(c, a);
    }
    return PL_OK;
}

static unsigned count_stopped(const struct pl_plan *p)
{
    unsigned n = 0;
    PL_EACH_COPY(copy, p)
        n += copy->role == PL_ROLE_HOLDER && pl_copy_exists(copy) && copy->state != PL_COPY_ACTIVE;
    return n;
}

static pl_err reshare(struct pl_custody *c, struct pl_action a)
{
    const unsigned stopped = count_stopped(&c->plan);
    bool is_surveyed = false;
    struct pl_failure failure = {.error = pl_plan_has_members(&c->plan)
                                              ? pl_members_repair(&is_surveyed, c)
                                              : pl_custody_reshare(c)};
    snprintf(failure.detail, sizeof(failure.detail), "%s", pl_hsm_detail());
    if (failure.error == PL_OK)
        tell(c, a);
    if (!is_surveyed) {
        PL_TRY(pl_custody_load(c));
        PL_TRY(pl_custody_survey(c));
    }
    c->plan.copy->failed |= 1U << a.kind;
    /* A freeze waits for no lease, so it can overtake the survey. The next attempt plans for it. */
    if (pl_err_code(failure.error) == PL_E_STATE && count_stopped(&c->plan) > stopped)
        failure.error = pl_for_now(failure.error);
    if (failure.error != PL_OK)
        c->failure[a.kind] = failure;
    return PL_OK;
}

/* If the vaults can never do it, the plan goes on to a reshare, and explains only that. */
static pl_err rebuild(struct pl_custody *c, struct pl_action a)
{
    const pl_err e = pl_share_rebuild(&c->rebuild_warning, c->run->hsm, &c->stored.d, a.at->handle);
    a.at->failed |= 1U << a.kind;
    if (e != PL_OK) {
        pl_failure_keep(&c->failure[a.kind], e);
        c->plan.rebuilds = pl_err_code(e) != PL_E_SHARE_CARDS && pl_err_code(e) != PL_E_DENIED;
        return PL_OK;
    }
    tell(c, a);
    pl_plan_apply(&c->plan, a);
    pl_custody_lose(c, a.other, PL_FAIL(NET_CONNECT), "");
    return pl_custody_survey(c);
}

/* The vault refuses this if somebody has activated the member in the meantime. */
static pl_err drop_prepared(struct pl_custody *c, struct pl_action a)
{
    struct reply r PL_CLEANUP(reply_free) = {.round = {.method = "DELETE", .path = ""},
                                             .body = pl_wr_heap(PL_NET_REQUEST_MAX)};
    struct pl_api_receipt m;
    pl_wr_str(&r.body, "{\"prepared\":true}");
    return exchange(&m, PL_API_receipt, &r, c, a.at, NULL);
}

static pl_err settle_prepared(struct pl_custody *c, struct pl_action a)
{
    pl_err e = a.kind == PL_DO_DROP ? drop_prepared(c, a) : change_state(c, a);
    if (pl_err_code(e) == PL_E_DENIED)
        e = pl_hsm_explain(PL_FAIL(STATE), PL_NEVER_ACTIVATED, pl_short_id_of(a.at->vault_id).text);
    if (e != PL_OK) {
        fail(c, a.kind, a.at, e);
        return PL_OK;
    }
    tell(c, a);
    a.at->failed = 1U << a.kind; /* what failed while it was hidden may succeed now */
    return pl_custody_survey(c);
}

/* A file that cannot be written ends the loop, since nothing is done without a record. */
static bool is_local(pl_err e)
{
    return pl_err_is_about(e, PL_TOPIC_FILES) || pl_err_code(e) == PL_E_NO_MEMORY ||
           (pl_err_code(e) == PL_E_DISK_FULL && !pl_failure_diagnosis(e).at_vault);
}

static pl_err hold(struct pl_custody *c, struct pl_action a, bool rewrites)
{
    if (c->order.dry_run || (a.kind == PL_DO_FREEZE && c->order.urgent))
        return PL_OK;
    /* The write that announces a transfer also takes the lease. */
    if (c->record && a.kind == PL_DO_CHOOSE)
        return PL_OK;
    PL_TRY(c->record && a.kind == PL_DO_TRANSFER ? pl_custody_record(c) : PL_OK);
    return pl_custody_hold(c, rewrites || a.kind == PL_DO_TRANSFER || a.kind == PL_DO_RESHARE);
}

pl_err pl_custody_perform(struct pl_custody *c, struct pl_action a)
{
    static pl_err (*const actions[PL_DO_KINDS])(struct pl_custody *, struct pl_action) = {
        [PL_DO_FREEZE] = change_state,    [PL_DO_UNFREEZE] = change_state,
        [PL_DO_DELETE] = change_state,    [PL_DO_RESTORE] = change_state,
        [PL_DO_DESTROY] = change_state,   [PL_DO_SET_POLICY] = set_policy,
        [PL_DO_ROTATE] = change_versions, [PL_DO_SET_MIN_VERSION] = change_versions,
        [PL_DO_ADOPT] = change_holders,   [PL_DO_UPDATE_PROFILES] = update_profiles,
        [PL_DO_RELEASE] = change_holders};
    /* These learn their effect from the vaults. */
    static pl_err (*const surveying[PL_DO_KINDS])(struct pl_custody *, struct pl_action) = {
        [PL_DO_TRANSFER] = transfer,
        [PL_DO_RESHARE] = reshare,
        [PL_DO_REBUILD] = rebuild,
        [PL_DO_ACTIVATE] = settle_prepared,
        [PL_DO_DROP] = settle_prepared};
    const bool rewrites = actions[a.kind] == change_holders;
    PL_TRY(hold(c, a, rewrites));
    pl_hsm_enter();
    if (!c->order.dry_run && surveying[a.kind])
        return surveying[a.kind](c, a);
    const pl_err e = actions[a.kind] && !c->order.dry_run ? actions[a.kind](c, a) : PL_OK;
    if (e == PL_OK) {
        tell(c, a);
        c->surveyed &= !pl_action_may_narrow(a.kind);
        pl_plan_apply(&c->plan, a);
        return a.kind == PL_DO_SET_POLICY && !c->order.dry_run ? pl_custody_assess(c) : PL_OK;
    }
    const bool forged = a.kind == PL_DO_ADOPT && pl_err_is_about(e, PL_TOPIC_ANCHOR);
    if ((rewrites && !forged) || is_local(e))
        return e;
    fail(c, a.kind, a.at, e);
    return PL_OK;
}

/* Appends what all replicas must have in common: the number, the seed and any public key. */
static pl_err read_rotated(struct pl_wr *out, const struct pl_hsm_result *answer)
{
    struct pl_parsed memory PL_CLEANUP(pl_parsed_free) = {0};
    struct pl_api_rotated m;
    PL_TRY(pl_parse_answer(&memory, PL_API_rotated, &m, answer));
    pl_wr_be64(out, m.version);
    pl_wr_bytes(out, pl_span(m.seed, m.has_seed ? sizeof(m.seed) : 0));
    pl_wr_bytes(out, pl_json_member(pl_json_member(m.statement, "statement"), "public_key"));
    return PL_OK;
}

static void take_rotations(struct pl_custody *c, struct pl_copy *const *copy, size_t n,
                           const struct pl_round *round)
{
    struct pl_wr first PL_CLEANUP(pl_wr_free) = pl_wr_heap(PL_NET_RESPONSE_MAX);
    size_t alike = 0;
    for (size_t i = 0; i < n; i++) {
        struct pl_wr shown PL_CLEANUP(pl_wr_free) = pl_wr_heap(PL_NET_RESPONSE_MAX);
        if (!copy[i] || !round->answer[i])
            continue;
        const pl_err e = read_rotated(&shown, round->answer[i]);
        if (e != PL_OK) {
            fail(c, PL_DO_ROTATE, copy[i], e);
            continue;
        }
        pl_plan_apply(&c->plan, (struct pl_action){PL_DO_ROTATE, .at = copy[i]});
        if (!first.n)
            pl_wr_bytes(&first, pl_wr_span(&shown));
        alike += !shown.bad && pl_span_eq(pl_wr_span(&first), pl_wr_span(&shown));
    }
    c->advanced_alike = alike == pl_plan_staying(&c->plan);
}

pl_err pl_custody_advance(struct pl_custody *c, struct pl_copy *const *copy, size_t n,
                          uint32_t version)
{
    struct pl_replica *replica PL_CLEANUP(pl_heap_cleanup) = calloc(n + 1, sizeof(*replica));
    struct reply r PL_CLEANUP(reply_free) = {.round = {.replica = replica,
                                                       .method = "POST",
                                                       .path = "/rotate",
                                                       .as = c->order.as,
                                                       .deadline_ms = c->order.deadline_ms},
                                             .body = pl_wr_heap(PL_NET_REQUEST_MAX)};
    PL_REQUIRE(replica, NO_MEMORY);
    for (size_t i = 0; i < n && !c->order.approvals; i++) {
        if (!copy[i] || copy[i]->state != PL_COPY_ACTIVE || copy[i]->version + 1 != version)
            continue;
        replica[i] = pl_location_of(c, copy[i])->replica;
        r.round.vaults |= UINT64_C(1) << i;
    }
    PL_TRY(pl_api_write_rotate(&r.body,
                               &(struct pl_api_rotate){.has_version = true, .version = version}));
    r.round.body = pl_wr_span(&r.body);
    PL_TRY(pl_custody_hold(c, false));
    r.round.meanwhile = c->while_advancing;
    PL_TRY(pl_round_run(&r.round, c->run->hsm));
    take_rotations(c, copy, n, &r.round);
    pl_hsm_enter();
    return PL_OK;
}

/* If an action that defers the record's writes is the last, one write has its result and ends the
 * lease. */
static pl_err perform_and_conclude(struct pl_custody *c, struct pl_action a)
{
    /* The record names the incoming copy already, so another desk would adopt it too. */
    if (a.kind == PL_DO_ADOPT) {
        PL_TRY(pl_custody_record(c));
        pl_sync_defer(c->record, true);
    }
    pl_err e = pl_custody_perform(c, a);
    const bool is_last = e == PL_OK && !pl_plan_next(&c->plan).kind;
    if (is_last)
        e = pl_custody_record(c);
    pl_sync_defer(c->record, false);
    PL_TRY(e);
    return is_last ? pl_sync_finish(c->record) : pl_sync_keep(c->record);
}

pl_err pl_custody_settle(struct pl_custody *c)
{
    for (struct pl_action a; (a = pl_plan_next(&c->plan)).kind;) {
        const bool may_defer =
            a.kind == PL_DO_ADOPT || (a.kind == PL_DO_RESHARE && pl_plan_has_members(&c->plan));
        if (may_defer && c->order.concludes && c->record)
            PL_TRY(perform_and_conclude(c, a));
        else
            PL_TRY(pl_custody_perform(c, a));
    }
    if (c->plan.goals & (PL_GOAL_COPIES | PL_GOAL_MOVE))
        pl_introduce_holders(c);
    pl_hsm_enter();
    return pl_custody_record(c);
}
