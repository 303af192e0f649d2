/* The decision. Everything here runs under the vault's mutex: no I/O, no public-key operation, no
 * sealing. */
#include "vault/customer.h"
#include "vault/team/application.h"
#include "vault/data_owner.h"
#include "vault/holds/numbered.h"
#include "vault/records/kv_key.h"
#include "vault/records/kv_lock.h"
#include "vault/member/member.h"
#include "vault/ops/fresh.h"
#include "vault/rebuild/rebuild.h"
#include "vault/team/reserved.h"
#include "vault/team/superseded.h"
#include "vault/backup/unlock.h"
#include "vault/team/policy_voucher.h"

#include <stdlib.h>
#include <string.h>

/* ---- what must hold beside the policy ---- */

/* What was forgotten was below the floor, so whatever ends there counts as spent. The statement is
 * current by the vault's clock, so that must have been set back. */
static pl_err check_floor(const struct pl_vault *v, struct pl_turn *t, int64_t exp_s)
{
    char floor[PL_TIME_LEN + 1], text[sizeof(t->why.text)];
    struct pl_wr w = pl_wr_fixed(text, sizeof(text) - 1);
    if (exp_s > v->floor_s)
        return PL_OK;
    pl_time_format(floor, v->floor_s);
    pl_wr_str(&w, "the vault's clock was ahead earlier, so it refuses whatever expires by ");
    pl_wr_str(&w, floor);
    pl_wr_str(&w, "; write a request that is valid for longer, or wait until then");
    text[w.n] = '\0';
    return pl_turn_refuse(t, PL_FAIL(STATEMENT_EXPIRED), text);
}

static pl_err check_spent(const struct pl_vault *v, struct pl_turn *t)
{
    const struct change *ch = &t->change;
    for (unsigned i = 0; i < ch->spends; i++) {
        PL_TRY(check_floor(v, t, ch->spent[i].exp_s));
        PL_REQUIRE(!pl_map_get(&v->spent, ch->spent[i].sha256), STATEMENT_SPENT);
    }
    return PL_OK;
}

static pl_err check_grant(const struct pl_vault *v, struct pl_turn *t)
{
    if (!t->grant)
        return PL_OK;
    const struct grant_value *g = pl_map_get(&v->grants, t->change.grant);
    PL_TRY(check_floor(v, t, t->change.grant_exp_s));
    PL_REQUIRE((g ? g->used : 0) < t->grant->count, GRANT_USED);
    return PL_OK;
}

/* Of several that are listed, the last. */
static void note_sponsor(struct pl_turn *t, const uint8_t key[static 32])
{
    if (!pl_config_lists(t->config, key))
        return;
    t->change.birth.has_sponsor = true;
    memcpy(t->change.birth.sponsor, key, 32);
}

/* Who may create at all is configuration: the connection, or whoever signed for this creation.
 * Owners cost nothing to invent, so a key counts against the listed one who let it be made, too.
 * Keys that `anyone` alone lets be made have a bound of their own. */
static pl_err check_creator(const struct pl_vault *v, struct pl_turn *t)
{
    if (pl_policy_data_owner(t->policy->policy) || pl_policy_customer(t->policy->policy))
        return PL_OK; /* pl_owned_consent() or pl_customer_consent() has decided */
    note_sponsor(t, t->peer.spki_sha256);
    for (unsigned i = 0; i < t->requests; i++)
        if (t->proofs->request[i].form == PL_PROOF_JWS)
            note_sponsor(t, t->proofs->request[i].authenticator);
    for (unsigned i = 0; i < t->consents; i++)
        note_sponsor(t, t->consent[i]);
    if (t->team_consents) {
        t->change.birth.has_sponsor = true;
        memcpy(t->change.birth.sponsor, t->roster->team, sizeof(t->roster->team));
    }
    const bool listed = t->change.birth.has_sponsor;
    t->change.birth.by_anyone = !listed;
    if (!listed && !t->config->anyone && pl_customer_asks(t))
        return pl_turn_refuse(t, PL_FAIL(CREATE_DENIED),
                              "a customer has only split secrets, under a policy with `customer`; "
                              "write one with `pleiad policy new` in the customer's folder");
    PL_REQUIRE(listed || t->config->anyone, CREATE_DENIED);
    PL_REQUIRE(listed || t->answered || v->by_anyone < t->config->anyone_keys, VAULT_FULL);
    return PL_OK;
}

/* Owners who ask for this birth, signed the grant, or approved. */
static uint64_t who_agree(const struct pl_turn *t)
{
    uint64_t agree = t->facts.is | t->facts.consent;
    for (unsigned i = 0; i < t->facts.approvals; i++)
        agree |= t->facts.approval[i].who;
    return agree & pl_policy_group(t->policy->policy, PL_GROUP_OWNER);
}

/* Those who agree: nobody else can use up what an owner may have by naming him. */
static pl_err check_owners(const struct pl_vault *v, const struct pl_turn *t)
{
    const struct pl_policy *p = t->policy->policy;
    const uint64_t agree = who_agree(t);
    const uint64_t *sponsored = pl_map_get(&v->owners, t->change.birth.sponsor);
    PL_REQUIRE(!sponsored || *sponsored < t->config->keys_per_owner, OWNER_KEYS);
    for (size_t i = 0; i < pl_policy_principals(p); i++) {
        const struct pl_principal *who = pl_policy_principal(p, i);
        if (!(agree >> i & 1) || who->kind != PL_KIND_KEY)
            continue;
        const uint64_t *n = pl_map_get(&v->owners, who->spki_sha256);
        PL_REQUIRE(!n || *n < t->config->keys_per_owner, OWNER_KEYS);
    }
    return PL_OK;
}

static pl_err check_birth(const struct pl_vault *v, struct pl_turn *t)
{
    PL_TRY(check_creator(v, t));
    PL_REQUIRE(t->decision.verdict == PL_ALLOW, CREATE_CONSENT);
    PL_TRY(pl_check_time(t, t->policy->policy));
    if (t->answered)
        return PL_OK;
    PL_REQUIRE(!pl_vault_drains(v), CREATE_DRAINING);
    PL_REQUIRE(v->records.n < t->config->keys_max, VAULT_FULL);
    if (pl_vault_find(v, t->handle) && !pl_replaced_copy(v, t))
        return t->received || t->ceremony ? PL_FAIL(KEY_EXISTS) : PL_FAIL(TURN_AGAIN);
    PL_TRY(pl_application_confirm_key(v, t));
    PL_TRY(pl_check_siblings(v, t));
    PL_TRY(check_owners(v, t));
    PL_TRY(pl_check_source(v, t));
    return check_grant(v, t);
}

bool pl_signed_after(const struct pl_turn *t, int64_t s)
{
    bool newer = true;
    const int64_t since_s = pl_never_came(s, t->change.now) ? INT64_MIN : s;
    for (unsigned i = 0; i < t->requests; i++)
        newer &= t->proofs->request[i].iat_s > since_s;
    for (unsigned i = 0; i < t->approvals; i++)
        newer &= t->proofs->approval[i].iat_s > since_s;
    return newer;
}

/* Unfreezing a stale key accepts whom the vault believes now, so it takes owners who are known
 * without that, and signed since. They alone are enough where nobody froze it. */
static pl_err check_accepts(const struct pl_turn *t)
{
    const struct record *r = t->record;
    const bool allowed = t->decision.verdict == PL_ALLOW;
    if (t->asked != PL_OP_UNFREEZE)
        return allowed ? PL_OK : PL_FAIL(DENIED);
    const enum pl_tri accepts = pl_policy_accepts(r->policy->policy, &t->facts);
    if (pl_record_stale(r, t->since)) {
        PL_REQUIRE(accepts != PL_FALSE && pl_signed_after(t, t->believed_s), KEY_ACCEPT);
        PL_TRY(pl_check_time(t, r->policy->policy));
    }
    const bool alone = r->state == PL_STATE_ACTIVE && t->trace.denied == PL_FALSE;
    return allowed || (accepts == PL_TRUE && alone) ? PL_OK : PL_FAIL(DENIED);
}

/* A frozen copy adds only a version that another holder already has. */
static pl_err check_state(const struct pl_turn *t)
{
    enum pl_state next;
    const struct record *r = t->record;
    if (t->asked == PL_OP_ROTATE && r->state == PL_STATE_FROZEN)
        PL_REQUIRE(t->facts.restores && !pl_record_stale(r, t->since), STATE);
    return pl_record_next(&next, r, t->since, t->asked);
}

/* State, expiry and type are looked at only after the policy said yes. */
static pl_err check_key(const struct pl_turn *t)
{
    const struct record *r = t->record;
    bool drops = t->creator && t->asked == PL_OP_DELETE;
    const bool relays = t->asked == PL_OP_CEREMONY && (t->ceremony || t->rebuild) && t->principal;
    PL_REQUIRE(drops || !t->only_prepared, DENIED);
    if (!drops && !relays)
        PL_TRY(check_accepts(t));
    PL_TRY(t->rebuild ? PL_OK : pl_record_fits(r, t->asked));
    PL_REQUIRE(!pl_record_lapsed(r, t->change.now), DENIED);
    PL_TRY(t->answered ? PL_OK : check_state(t));
    const struct pl_op_row *row = pl_op_row(t->asked);
    bool harmless = row->event == PL_EVENT_LOOK || row->narrows || t->asked == PL_OP_DESTROY;
    PL_REQUIRE(harmless || pl_policy_expired(r->policy->policy, t->change.now) == PL_FALSE,
               KEY_EXPIRED);
    return PL_OK;
}

/* Replicas count on their own, so each has its part of the limit. */
static pl_err check_wraps(const struct pl_turn *t)
{
    const uint64_t most = WRAPS_MAX / pl_record_replicas(t->record);
    PL_REQUIRE(t->record->birth.typed.wraps + t->use.items <= most, KEY_WRAP_LIMIT);
    return PL_OK;
}

static pl_err check_all(const struct pl_vault *v, struct pl_turn *t)
{
    PL_TRY(t->asked == PL_OP_CREATE ? check_birth(v, t) : check_key(t));
    if (t->next && t->asked == PL_OP_UPDATE_POLICY)
        PL_TRY(pl_check_update(v, t));
    if (t->answered)
        return PL_OK;
    PL_TRY(pl_holds_check(v, t));
    PL_TRY(pl_numbered_check(v, t));
    if (t->asked == PL_OP_CREATE || t->next)
        PL_REQUIRE(pl_vault_admits(v, (t->next ? t->next : t->policy)->policy), UNLOCK_POLICY);
    PL_TRY(pl_check_further(t));
    PL_TRY(pl_owned_check_new(v, t));
    PL_TRY(pl_customer_check_request(v, t));
    PL_TRY(t->unfit);
    PL_TRY(pl_reserved_check(t));
    PL_TRY(pl_kv_check_unwrap(v, t));
    if (t->call.op == PL_OP_WRAP && !t->record->birth.typed.threshold)
        PL_TRY(check_wraps(t));
    if (pl_op_row(t->call.op)->binds == PL_BINDS_TARGET)
        PL_TRY(pl_check_transfer(v, t));
    return check_spent(v, t);
}

/* What the request would get is told, and nothing of it happens: it is a look at the policy. */
static pl_err only_explain(struct pl_turn *t, pl_err e)
{
    t->outcome = pl_err_code(e) == PL_E_SUSPENDED ? PL_E_DENIED : pl_err_code(e);
    t->change.spends = 0;
    t->change.has_grant = false;
    pl_policy_put(t->next);
    t->next = NULL;
    PL_REQUIRE(!pl_record_lapsed(t->record, t->change.now), DENIED);
    return PL_OK;
}

/* If no rule allows or denies the request, the right to a `stronger` operation is enough. */
static struct pl_decision ask_policy(const struct pl_turn *t, const struct pl_facts *facts,
                                     enum pl_op stronger, struct pl_trace *trace)
{
    const struct pl_decision own = pl_turn_decide(t, facts, t->asked, trace);
    if (own.basis != PL_BASIS_NOTHING || stronger == PL_OP_NONE)
        return own;
    struct pl_facts instead = *facts;
    instead.op = stronger;
    const struct pl_decision d = pl_turn_decide(t, &instead, stronger, NULL);
    return d.verdict == PL_ALLOW ? d : own;
}

/* Whoever may replicate a team's key may also give a copy the versions that another copy has. */
static enum pl_op stronger_than_rotation(const struct pl_turn *t)
{
    const bool passes_on = t->call.op == PL_OP_ROTATE && t->facts.restores;
    return passes_on && pl_copy_can_be_held(t->record) ? PL_OP_REPLICATE : PL_OP_NONE;
}

static enum pl_op stronger_operation(const struct pl_vault *v, const struct pl_turn *t)
{
    if (t->call.op == PL_OP_REPLICATE && t->version) /* only a holder can open that parcel */
        return PL_OP_ROTATE;
    /* Whoever may delete a key, or retire its versions, may also repeat that. */
    if (t->call.op == PL_OP_REVOKE && t->record && pl_span_zero(PL_ARR(t->call.staged)))
        return t->record->state == PL_STATE_DELETED ? PL_OP_DELETE : PL_OP_ROTATE;
    return pl_freeze_may_replace_deletion(v, t) ? PL_OP_DELETE : stronger_than_rotation(t);
}

static struct pl_decision allowed_by(const char *rule)
{
    return (struct pl_decision){
        .verdict = PL_ALLOW, .value = PL_TRUE, .basis = PL_BASIS_RULE, .rule = rule};
}

/* The vault itself allows two requests about which the policy is silent. */
static struct pl_decision ask_policy_and_vault(const struct pl_vault *v, struct pl_turn *t)
{
    const struct pl_decision d = ask_policy(t, &t->facts, stronger_operation(v, t), &t->trace);
    if (d.basis != PL_BASIS_NOTHING)
        return d;
    if (t->transfer.by_application)
        return allowed_by("first-replicas");
    return pl_ends_superseded_copy(v, t) ? allowed_by(PL_RULE_SUPERSEDED) : d;
}

static pl_err decide(const struct pl_vault *v, struct pl_turn *t)
{
    bool birth = t->call.op == PL_OP_CREATE;
    /* A missing key and a stranger take the same way to the same answer, which the rules of no
     * policy delay: without a principal or a consent they would allow nothing. */
    PL_REQUIRE(birth || t->principal || (t->facts.consent && !t->call.explain), DENIED);
    bool update = t->next && t->asked == PL_OP_UPDATE_POLICY;
    if (update && t->answered)
        return pl_check_repeated(t);
    if (update)
        PL_TRY(pl_check_version(t));
    /* The same statement once more is no news of the passkey that signed it: what was answered is
     * told again, what is spent is refused for that. */
    if (!birth && !t->answered && t->use.round < 2 && check_spent(v, t) == PL_OK)
        pl_ask_counters(v, t);
    pl_ask_quotas(v, t);
    t->facts.restores |= pl_maintainer_obeys_hold(v, t);
    t->decision = ask_policy_and_vault(v, t);
    t->decided = true;
    pl_err e = check_all(v, t);
    return t->call.explain ? only_explain(t, e) : e;
}

/* ---- the same checks during prepare, without the mutex ---- */

static bool never_counts_on(void *arg, const struct pl_principal *who, uint32_t sign_count)
{
    (void)arg, (void)who, (void)sign_count;
    return false;
}

/* Whether decide() could allow the request. Only the state has the quotas and the passkeys'
 * counters. Every quota therefore counts as open here, and the policy counts as allowing the
 * request if a strict counter could change the facts. */
static bool could_be_allowed(struct pl_turn *t)
{
    struct pl_facts facts = t->facts;
    memset(facts.room_is, 0xff, sizeof(facts.room_is));
    pl_facts_doubt(&facts, t->policy->policy, never_counts_on, NULL);
    t->decision = ask_policy(t, &facts, stronger_than_rotation(t), NULL);
    if (facts.copied)
        t->decision.verdict = PL_ALLOW;
    const bool allowed = check_key(t) == PL_OK && !pl_holds_foresee_refusal(t);
    t->decision = (struct pl_decision){0};
    return allowed;
}

pl_err pl_turn_unseal(struct pl_span *out, struct pl_turn *t, const struct pl_env *env,
                      const struct key_version *version)
{
    PL_REQUIRE(could_be_allowed(t), TURN_AGAIN);
    if (version)
        return pl_member_open(out, env, t->record, version);
    return pl_record_share(out, env, t->record);
}

pl_err pl_turn_unseal_root(struct pl_span *out, struct pl_turn *t, const struct pl_env *env,
                           const struct key_version *base)
{
    PL_REQUIRE(could_be_allowed(t), TURN_AGAIN);
    return pl_version_root(out, env, t->record, base);
}

/* ---- repeated requests ---- */

/* A request that was answered before: its outcome, which is told if it is allowed still. */
static pl_err find_answered(struct pl_vault *v, struct pl_turn *t, uint64_t *out_index)
{
    const struct idem_value *i = t->change.has_idem ? pl_map_get(&v->idem, t->change.idem) : NULL;
    if (!i || t->change.now.earliest_s > i->ends_s) {
        const uint64_t *n = t->change.has_idem ? pl_map_get(&v->callers, t->change.caller) : NULL;
        PL_REQUIRE(!n || *n < PL_IDEMPOTENCY_PER_CALLER, IDEMPOTENCY_FULL);
        return PL_OK;
    }
    PL_REQUIRE(pl_ct_eq(i->request, t->change.request, 32), IDEMPOTENCY_OTHER);
    struct record *r = pl_vault_find(v, i->handle);
    PL_REQUIRE(r || t->call.op == PL_OP_DELETE || t->call.op == PL_OP_DESTROY, IDEMPOTENCY_GONE);
    if (t->call.op == PL_OP_CREATE) {
        PL_REQUIRE(memcmp(r->creator, t->peer.spki_sha256, 32) == 0, IDEMPOTENCY_OTHER);
        /* Who made a key may not be one who may look at it: he sees what he made, or nothing. */
        PL_REQUIRE(r->policy_version == 1 && r->state <= PL_STATE_ACTIVE, IDEMPOTENCY_GONE);
    }
    if (r)
        pl_record_get(r);
    pl_record_put(t->record);
    t->record = r;
    t->answered = true;
    t->pending = i->index == 0; /* entry 0 is the first start: this one is in memory only */
    *out_index = i->index;
    return PL_OK;
}

/* Nothing happens again, nor is there an entry: the same proposal twice, an activation told once
 * more. */
static bool is_done(const struct pl_turn *t)
{
    return t->staged ||
           (t->call.op == PL_OP_ACTIVATE && t->record && t->record->state == PL_STATE_ACTIVE);
}

/* The entry that did it, or an older one: nothing is told that came since. */
static uint64_t done_by(const struct pl_turn *t)
{
    const struct record *r = t->record;
    return t->staged || r->version == 2 ? r->last : r->born;
}

/* Who was told of his change is told again while nobody has gone on from there, or when the key is
 * gone: the change itself may have taken his right to it, or what his statements fit. Else the
 * policy is asked, or for an update the version; but what happened is never told as refused. */
static pl_err decide_again(const struct pl_vault *v, struct pl_turn *t, uint64_t index)
{
    if (t->call.op != PL_OP_CREATE && !t->next && (!t->record || t->record->last == index))
        return PL_OK;
    pl_err e = t->misfit == PL_OK ? decide(v, t) : PL_FAIL(DENIED);
    return pl_err_code(e) == PL_E_DENIED ? PL_FAIL(IDEMPOTENCY_GONE) : e;
}

/* PL_OK: it may be done, or, where it was answered, told. last: what its answer shows hangs on that
 * entry, too. */
static pl_err judge(struct pl_vault *v, struct pl_turn *t, uint64_t *index, uint64_t *last)
{
    PL_TRY(find_answered(v, t, index));
    if (t->answered)
        return decide_again(v, t, *index);
    PL_TRY(t->misfit);
    PL_TRY(pl_owned_check_destroyed(v, t));
    if (is_done(t)) {
        t->answered = true;
        *index = done_by(t);
        *last = t->record->last; /* what it is now, nobody may undo */
    }
    return t->next && pl_turn_relays_grant(t) ? pl_decide_relayed(t) : decide(v, t);
}

/* ---- writing it down ---- */

void pl_note_rule(struct pl_turn *t)
{
    static const char *const basis[] = {
        [PL_BASIS_NOTHING] = "",
        [PL_BASIS_RULE] = "",
        [PL_BASIS_CONSENT] = "consent",
        [PL_BASIS_GUARD] = "mutability",
        [PL_BASIS_RELEASE] = "auto_migrate",
    };
    const char *rule = t->decision.rule ? t->decision.rule : basis[t->decision.basis];
    rule = t->call.explain ? "explain" : rule;
    struct pl_wr w = pl_wr_fixed(t->rule, sizeof(t->rule) - 1);
    pl_wr_str(&w, rule);
    t->rule[w.n] = 0;
    t->change.rule = pl_wr_span(&w);
}

static pl_err write_entry(const struct pl_vault *v, struct pl_turn *t, size_t item)
{
    struct change *ch = &t->change;
    const bool typed_export = t->call.op == PL_OP_EXPORT && ch->use.version;
    ch->kind = typed_export  ? PL_ENTRY_USE
               : t->received ? PL_ENTRY_RECEIVED
                             : pl_change_kind(t->call.op);
    if (t->use.items)
        ch->use = t->use.state[item].logged;
    ch->has_handle = t->call.op != PL_OP_LIST;
    memcpy(ch->handle, t->call.op == PL_OP_CREATE ? t->handle : t->call.handle, sizeof(ch->handle));
    pl_note_rule(t);
    PL_TRY(pl_charge_quotas(v, t));
    if (t->call.op == PL_OP_CREATE)
        ch->birth.consents = who_agree(t);
    t->entry.n = 0;
    return pl_change_write(&t->entry, ch);
}

static pl_err next_record(struct pl_vault *v, struct pl_turn *t, struct record **out)
{
    if (t->call.op != PL_OP_CREATE)
        return pl_vault_next_record(v, out, &t->change, 0, t->next);
    *out = pl_record_new(&t->change, t->policy, 0);
    PL_REQUIRE(*out, NO_MEMORY);
    t->policy->refs++;
    return PL_OK;
}

/* There is room for MATERIAL and CREATE, or neither is written; replay drops a MATERIAL that a
 * crash left alone. A locked log still lets a change happen that only takes away. It is told as
 * pending, and is lost with a restart unless the log has resumed before that. */
static pl_err append(struct pl_turn *t, const struct pl_log *log, uint64_t *out_index)
{
    if (t->sealed.n == 0) {
        pl_err e = log->room(log->ctx, 1, t->entry.n);
        t->pending = pl_err_class(e) == PL_C_LOCKED && pl_op_row(t->call.op)->narrows;
        if (t->pending && !pl_log_defers(log, t->entry.n))
            return PL_OK;
        PL_TRY(t->pending ? PL_OK : e);
        *out_index = log->append(log->ctx, t->change.kind, pl_wr_span(&t->entry));
        return PL_OK;
    }
    struct pl_wr m PL_CLEANUP(pl_wr_free) = pl_wr_heap(PL_ENTRY_BODY_MAX);
    PL_TRY(pl_material_write(&m, t->change.handle, t->change.sealed));
    PL_TRY(log->room(log->ctx, 2, m.n + t->entry.n));
    (void)log->append(log->ctx, PL_ENTRY_MATERIAL, pl_wr_span(&m));
    *out_index = log->append(log->ctx, t->change.kind, pl_wr_span(&t->entry));
    return PL_OK;
}

/* Whether the request can take a copy away from what a hold asks for. A freeze or a deletion
 * cannot, and must work even if the log is locked. */
static bool may_undo(const struct pl_turn *t)
{
    const enum pl_op op = t->call.op;
    return t->record && pl_op_row(op)->changes && op != PL_OP_FREEZE && op != PL_OP_DELETE &&
           op != PL_OP_DESTROY && op != PL_OP_REVOKE;
}

static pl_err perform(struct pl_vault *v, struct pl_turn *t, const struct pl_log *log, size_t item,
                      uint64_t *out_index)
{
    uint64_t index = 0;
    struct record *fresh = NULL;
    if (t->call.op == PL_OP_AUDIT)
        pl_tell_unplaced(t->record, log, t->change.now);
    if (t->has_parent && t->change.birth.typed.origin == PL_API_ORIGIN_DERIVED)
        PL_TRY(pl_mark_parent(v, t, log));
    PL_TRY(t->ceremony ? pl_check_ceremony(v, t) : pl_check_arrival(v, t));
    PL_TRY(pl_end_replaced_copy(v, t, log));
    PL_TRY(may_undo(t) ? pl_holds_note_freed(v, log, t->record, t->change.now) : PL_OK);
    PL_TRY(pl_numbered_note(v, t, log));
    PL_TRY(write_entry(v, t, item));
    PL_TRY(next_record(v, t, &fresh));
    pl_err e = pl_vault_reserve(v, &t->change, fresh);
    if (e == PL_OK)
        e = append(t, log, &index);
    if (e != PL_OK) {
        pl_record_put(fresh);
        return e;
    }
    if (fresh) {
        pl_record_date(fresh, &t->change, index);
        pl_record_get(fresh);
        pl_record_put(t->record);
        t->record = fresh;
    }
    pl_vault_apply(v, &t->change, index, fresh);
    *out_index = index;
    if (t->change.kind == PL_ENTRY_TRANSFER || t->rebuild)
        pl_commit_transfer(v, t);
    if (t->ceremony)
        pl_commit_ceremony(v, t);
    return PL_OK;
}

/* Between the items of a batch, nothing but the quotas can change the decision. */
static pl_err decide_item(const struct pl_vault *v, struct pl_turn *t)
{
    if (t->counted == 0)
        return PL_OK;
    memset(t->facts.room_is, 0, sizeof(t->facts.room_is));
    memset(t->facts.room_maybe, 0xff, sizeof(t->facts.room_maybe));
    pl_ask_quotas(v, t);
    t->decision = pl_turn_decide(t, &t->facts, t->asked, NULL);
    return t->decision.verdict == PL_ALLOW ? pl_check_further(t) : PL_FAIL(DENIED);
}

static bool is_logged_alike(const struct logged_use *a, const struct logged_use *b)
{
    return a->version == b->version && !a->has_input && !b->has_input && !a->has_operation &&
           !b->has_operation;
}

/* Without quotas, wraps and MACs have the entry of the item before them, which is not encoded
 * again. The first item's entry differs, because it spends the statements. */
static pl_err perform_item(struct pl_vault *v, struct pl_turn *t, const struct pl_log *log,
                           size_t item)
{
    struct use_state *s = &t->use.state[item];
    if (item == 1 || t->counted || !is_logged_alike(&s->logged, &t->change.use))
        return perform(v, t, log, item, &s->index);
    PL_TRY(append(t, log, &s->index));
    pl_vault_apply(v, &t->change, s->index, NULL);
    return PL_OK;
}

/* The first item of a use has been allowed and logged, and has spent the statements. Decides and
 * logs the others, until one is refused. Returns how many were allowed. */
static size_t perform_items(struct pl_vault *v, struct pl_turn *t, const struct pl_log *log,
                            uint64_t first, uint64_t *out_last)
{
    const unsigned spends = t->change.spends;
    size_t n = 1;
    uint64_t wait = 0;
    t->use.state[0].index = first;
    t->change.spends = t->taps = 0;
    for (; n < t->use.items; n++) {
        t->use.refusal = decide_item(v, t);
        if (t->use.refusal == PL_OK)
            t->use.refusal = perform_item(v, t, log, n);
        if (t->use.refusal != PL_OK)
            break;
    }
    if (n < t->use.items)
        pl_turn_refused(v, t, log, t->use.refusal, &wait);
    t->change.spends = spends;
    if (t->use.round == 1)
        pl_open_rounds_begin(v, t, n);
    *out_last = wait ? wait - 1 : t->use.state[n - 1].index;
    return n;
}

/* One policy is held once, however many keys it has. */
static void share_policy(const struct pl_vault *v, struct policy_ref **mine, struct change *ch)
{
    struct policy_ref *same = *mine ? pl_vault_policy(v, pl_policy_sha256((*mine)->policy)) : NULL;
    if (!same)
        return;
    same->refs++;
    pl_policy_put(*mine);
    *mine = same;
    ch->policy = pl_policy_text(same->policy);
}

/* A member's next state is computed from the record. An approved unfreeze or widening must not undo
 * a later freeze. */
static bool needs_same_record(const struct pl_turn *t)
{
    return t->ceremony || t->call.op == PL_OP_ROTATE || t->naming_restrictions ||
           (t->call.op == PL_OP_UNFREEZE && t->statements);
}

/* Does what was prepared still hold? It does for a frozen key that was only frozen again: else
 * whoever may freeze could make everybody start over for ever. */
static bool catch_up(struct pl_turn *t, struct record *is)
{
    struct record *was = t->record;
    if (needs_same_record(t))
        return was == is;
    if (was && is && was->state == PL_STATE_FROZEN && is->state == PL_STATE_FROZEN &&
        was->policy_version == is->policy_version && was->accepted == is->accepted &&
        was->staged_n == is->staged_n && pl_span_eq(pl_record_cards(was), pl_record_cards(is)) &&
        pl_span_eq(pl_record_holders(was), pl_record_holders(is))) {
        pl_record_get(is);
        pl_record_put(was);
        t->record = is;
    }
    return t->record == is;
}

static bool is_no_refusal(pl_err e)
{
    return pl_err_class(e) == PL_C_AGAIN || pl_err_class(e) == PL_C_LOCKED;
}

static pl_err commit_key(struct pl_vault *v, struct pl_turn *t, const struct pl_log *log,
                         uint64_t *out_wait)
{
    uint64_t index = 0, last = 0;
    share_policy(v, t->call.has_handle ? &t->next : &t->policy, &t->change);
    pl_err e = judge(v, t, &index, &last);
    if (e == PL_OK && t->use.round >= 2) { /* the entries of round one stand for it */
        t->permit =
            (struct permit){true, t->call.op, t->record, pl_open_rounds_take(v, t), t->use.items};
        return PL_OK;
    }
    if (e == PL_OK && !t->answered) {
        PL_REQUIRE(!t->lacks_key, KEY_GENERATING);
        e = perform(v, t, log, 0, &index);
        if (is_no_refusal(e))
            return e;
    }
    if (e == PL_OK) {
        const size_t items = t->use.items ? perform_items(v, t, log, index, &last) : 0;
        t->permit = (struct permit){true, t->call.op, t->record, index, items};
        *out_wait = t->pending ? 0 : (last > index ? last : index) + 1;
        return PL_OK;
    }
    if (pl_err_code(e) != PL_E_TURN_AGAIN)
        pl_turn_refused(v, t, log, e, out_wait);
    return e;
}

pl_err pl_turn_commit(struct pl_vault *v, struct pl_turn *t, const struct pl_log *log,
                      uint64_t *out_wait)
{
    *out_wait = 0;
    t->holds = pl_vault_holds_mark(v);
    PL_REQUIRE(v->config == t->config && pl_chain_head(&v->rosters) == t->roster, TURN_AGAIN);
    PL_REQUIRE(v->holds.retired == t->retired || !t->peer.claims, TURN_AGAIN);
    PL_REQUIRE(v->config, UNBORN);
    if (t->call.op == PL_OP_LIST)
        return pl_commit_list(v, t, log, out_wait);
    if (t->call.has_handle)
        PL_REQUIRE(catch_up(t, pl_vault_find_called(v, &t->call)), TURN_AGAIN);
    if (pl_rebuild_tells_absence(t) && !pl_vault_find(v, t->call.handle))
        return pl_commit_absence(t, log, out_wait);
    t->call.voucher = t->call.voucher && !pl_policy_voucher_is_barred(v, t) &&
                      !pl_copy_is_stopped(v, t->record);
    return commit_key(v, t, log, out_wait);
}
