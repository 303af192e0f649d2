#include "vault/customer.h"
#include "vault/data_owner.h"
#include "vault/team/superseded.h"
#include "api/api.h"
#include "vault/member/member.h"
#include "vault/rebuild/rebuild.h"

#include <stdlib.h>
#include <string.h>

pl_err pl_turn_new(struct pl_turn **out)
{
    struct pl_turn *t = calloc(1, sizeof(*t));
    *out = NULL;
    PL_REQUIRE(t, NO_MEMORY);
    t->entry = pl_wr_heap(PL_ENTRY_BODY_MAX);
    t->proofs = calloc(1, sizeof(*t->proofs));
    if (!t->proofs) {
        pl_turn_free(t);
        return PL_FAIL(NO_MEMORY);
    }
    *out = t;
    return PL_OK;
}

void pl_turn_free(struct pl_turn *t)
{
    if (!t)
        return;
    pl_wr_free(&t->entry);
    free(t->proofs);
    free(t);
}

pl_err pl_peer_claims(struct pl_crypto *c, struct pl_peer *peer, const struct pl_claims *claims)
{
    peer->claims = claims;
    return pl_claims_digest(c, peer->claims_sha256, claims);
}

static bool is_owned_by(const struct record *r, const struct pl_call *call)
{
    const struct pl_policy *p = r->policy->policy;
    const struct pl_customer *customer = pl_policy_customer(p);
    const uint8_t *owner = call->owner;
    bool found = false;
    if (call->of_customer) /* no such share exists without its owner's consent */
        return customer && pl_ct_eq(customer->key, owner, PL_HANDLE_BYTES);
    if (pl_record_grant(r))
        return pl_ct_eq(pl_record_grant(r)->key_id, owner, PL_HANDLE_BYTES);
    for (size_t i = 0; i < pl_policy_principals(p); i++) {
        const struct pl_principal *who = pl_policy_principal(p, i);
        const bool by_grant = r->birth.has_subject && who->kind != PL_KIND_TEAM;
        found |= (r->birth.consents >> i & 1) && !by_grant && pl_is_known_owner(who) &&
                 memcmp(who->spki_sha256, owner, PL_HANDLE_BYTES) == 0;
    }
    return found;
}

struct record *pl_vault_find_called(const struct pl_vault *v, const struct pl_call *call)
{
    struct record *r = pl_vault_find(v, call->handle);
    return r && call->has_owner && !is_owned_by(r, call) ? NULL : r;
}

void pl_turn_begin(struct pl_vault *v, struct pl_turn *t, const struct pl_call *call,
                   const struct pl_peer *peer)
{
    struct pl_wr entry = t->entry;
    entry.n = 0;
    entry.bad = false;
    *t = (struct pl_turn){
        .call = *call, .asked = call->op, .peer = *peer, .entry = entry, .proofs = t->proofs};
    t->unfit = t->misfit = PL_OK;
    v->turns++;
    t->config = v->config;
    t->roster = pl_vault_roster(v);
    t->retired = pl_vault_retired(v);
    memcpy(t->since, v->since, sizeof(t->since));
    t->believed_s = v->believed_s;
    if (t->config)
        pl_config_get(t->config);
    if (call->op == PL_OP_LIST)
        pl_begin_list(v, t);
    if (call->op == PL_OP_CREATE && v->order.chunks) {
        const struct chunk *newest = v->order.chunk[v->order.chunks - 1];
        t->recent = newest->at[newest->n - 1]->policy;
        t->recent->refs++;
    }
    if (!call->has_handle)
        return;
    pl_owned_resolve(v, &t->call);
    t->record = pl_vault_find_called(v, &t->call);
    if (t->record)
        pl_record_get(t->record);
    pl_note_search(v, t);
    if (t->record && (call->rebuild || call->op == PL_OP_HAND_OVER))
        t->imitation = pl_is_team_share(t->record) &&
                       pl_oldest_share(v, t->record->birth.commitment) != t->record;
    if (call->op == PL_OP_CEREMONY)
        pl_open_rounds_get_ceremony(&t->opened, v, call->handle);
    pl_holds_begin_turn(v, t);
    t->policy = t->record ? t->record->policy : pl_vault_decoy(v, call->handle);
    if (t->policy)
        t->policy->refs++;
}

/* A replica serves alone, so by default it must first learn from its witnesses whether it has missed
 * a restriction. A host must not be able to erase a use from a quota either. */
static uint32_t allowance_of(const struct pl_turn *t)
{
    const struct pl_lifecycle *life = pl_policy_lifecycle(t->record->policy->policy);
    const bool waits =
        pl_op_is_use(t->call.op) && (!t->record->birth.typed.threshold || t->counted);
    return waits && !life->has_unwitnessed_max ? 0 : life->unwitnessed_max;
}

uint32_t pl_turn_ahead(const struct pl_turn *t)
{
    uint32_t most = t->record ? allowance_of(t) : PL_UNWITNESSED_MAX;
    most = t->change.spends ? 0 : most; /* what is good once is not good again */
    /* Only a round of witnesses confirms the time by which such a use was decided. */
    if (pl_op_is_use(t->call.op) && t->record && t->config->time != PL_TIME_HOST &&
        pl_policy_by_time(t->record->policy))
        most = 0;
    for (size_t i = 0; i < t->listed; i++) {
        const struct pl_lifecycle *life = pl_policy_lifecycle(t->list[i]->policy->policy);
        most = life->unwitnessed_max < most ? life->unwitnessed_max : most;
    }
    return most;
}

/* Each replica has its own part of a quota, and a condition on the vault may exclude some of them. */
uint32_t pl_turn_spread(const struct pl_turn *t)
{
    if (!t->record)
        return 0;
    const struct pl_policy *p = t->record->policy->policy;
    if (t->call.op == PL_OP_EXPORT && t->record->birth.type == PL_KEY_RAW_SHARE)
        return t->counted == 0;
    if (!pl_op_is_use(t->call.op))
        return 0;
    const struct typed *typed = &t->record->birth.typed;
    if (!typed->replicated || pl_policy_quotas(p) || pl_policy_hangs_on(p, PL_BELIEF_LABELS))
        return 0;
    return typed->min_version * 10000 + typed->versions;
}

bool pl_call_rereads(const struct pl_call *call)
{
    return call->explain || call->profiles || call->op == PL_OP_PROMOTE ||
           call->op == PL_OP_RETIRE || call->op == PL_OP_CEREMONY ||
           pl_op_row(call->op)->binds == PL_BINDS_TARGET;
}

bool pl_turn_known(const struct pl_turn *t)
{
    return t->principal || t->call.op == PL_OP_LIST || t->call.op == PL_OP_CREATE;
}

bool pl_turn_is_from_manager(const struct pl_turn *t) { return t->roster && pl_team_manages(t); }

bool pl_turn_made(const struct pl_turn *t)
{
    return !t->answered && pl_op_row(t->call.op)->changes;
}

void pl_release_uses(struct pl_turn *t)
{
    if (t->use.arena)
        pl_arena_release(t->use.arena, t->use.mark);
    t->use.arena = NULL;
    t->ceremony = NULL;
    t->rebuild = NULL;
}

void pl_turn_end(struct pl_vault *v, struct pl_turn *t)
{
    (void)v;
    for (size_t i = 0; i < t->looked; i++)
        pl_record_put(t->look[i]);
    t->looked = t->listed = 0;
    t->permit.valid = false;
    pl_record_put(t->record);
    t->record = NULL;
    pl_policy_put(t->policy);
    pl_policy_put(t->next);
    pl_policy_put(t->recent);
    t->policy = t->next = t->recent = NULL;
    pl_config_put(t->config);
    t->config = NULL;
    pl_roster_put(t->roster);
    t->roster = NULL;
    pl_retired_builds_put(t->retired);
    t->retired = NULL;
    pl_wr_free(&t->sealed);
    pl_wr_free(&t->transfer.uses);
    pl_wr_free(&t->transfer.siblings);
    pl_release_uses(t);
    pl_wr_free(&t->document);
    pl_wipe(t->arrival.question.mac, sizeof(t->arrival.question.mac));
    pl_wipe(&t->opened, sizeof(t->opened));
}

/* Codes that tell only what the caller itself sent, or what is the same for everybody. */
static bool about_the_request(enum pl_code code)
{
    enum pl_class k = pl_code_class(code);
    return k == PL_C_INVALID || k == PL_C_LIMIT || k == PL_C_LOCKED || k == PL_C_AGAIN ||
           k == PL_C_BUG || k == PL_C_CRYPTO || k == PL_C_STORAGE;
}

/* Holds are public, and the caller has proved to be this build. */
static void explain_retirement(struct pl_turn *t)
{
    const struct pl_build_id *build = t->facts.retired;
    struct pl_wr why = pl_wr_fixed(t->why.text, sizeof(t->why.text) - 1);
    pl_wr_str(&why, "an administrator has retired the build ");
    pl_wr_str(&why, build->name);
    pl_wr_str(&why, " of ");
    pl_wr_str(&why, build->application);
    pl_wr_str(&why, "; run a newer build, or have the quorum promote this one again");
    t->why.text[why.n] = 0;
}

/* Whoever the policy refuses is told what would satisfy it. What was logged is copied by now. */
static void explain_refusal(struct pl_turn *t, struct pl_told *told)
{
    const struct pl_policy *p = t->policy->policy;
    uint64_t view = pl_policy_view(p, &t->facts);
    struct pl_wr why = pl_wr_fixed(t->why.text, sizeof(t->why.text) - 1);
    const bool unexportable =
        view == UINT64_MAX && t->record &&
        pl_err_code(pl_record_fits(t->record, t->asked)) == PL_E_KEY_NOT_EXPORTABLE;
    if (unexportable) /* no change of the policy would help */
        pl_wr_str(&why, pl_code_text(PL_E_KEY_NOT_EXPORTABLE));
    if (unexportable || pl_tell_quota(&told->retry_after_s, &why, t))
        t->why.text[why.n] = 0;
    else if (t->facts.retired && !t->facts.build)
        explain_retirement(t);
    else
        pl_policy_advice(t->why.text, p, &t->facts, &t->trace);
    told->approvable = !unexportable && pl_policy_is_approvable(p, &t->facts, view);
    t->entry.n = 0;
    uint8_t *room = pl_wr_take(&t->entry, TRACE_MAX);
    struct pl_wr w = pl_wr_fixed(room, room ? TRACE_MAX : 0);
    if (pl_policy_explained(&w, p, &t->facts, &t->trace, view, told->code) == PL_OK)
        told->trace = pl_wr_span(&w);
}

static bool is_late_freeze(const struct pl_turn *t)
{
    return t->record->state == PL_STATE_DELETED && t->asked == PL_OP_FREEZE &&
           pl_roster_takes_holds(t->roster);
}

static void explain_state(struct pl_turn *t)
{
    struct pl_wr why = pl_wr_fixed(t->why.text, sizeof(t->why.text) - 1);
    const enum pl_state s = pl_record_state(t->record, t->since);
    const bool stale = pl_record_stale(t->record, t->since);
    pl_wr_str(&why, "it is ");
    pl_wr_str(&why, pl_state_word(s));
    if (t->record->state == PL_STATE_HANDED_OVER)
        pl_wr_str(&why, " because it was handed over to another vault; use it there, "
                        "or repeat an interrupted `pleiad key hand-over` or `pleiad luks "
                        "hand-over`");
    if (is_late_freeze(t))
        pl_wr_str(&why, "; if a member has deleted it wrongly, stop them with `pleiad team suspend "
                        "NAME`, and then restore it");
    if (t->record->birth.awaits_confirmation)
        pl_wr_str(&why, " because it was restored from a backup; `pleiad constellation confirm` "
                        "unfreezes the team's keys, and other owners unfreeze their own");
    else if (s == PL_STATE_FROZEN && t->record->accepted == 0 &&
             pl_policy_names_team(t->policy->policy))
        pl_wr_str(&why, ", and has not been unfrozen since it was restored");
    else if (s == PL_STATE_FROZEN && stale)
        pl_wr_str(&why, "; the vault's trust settings changed, and an owner accepts the change "
                        "by unfreezing the key");
    if (s == PL_STATE_FROZEN && t->record->birth.superseded)
        pl_wr_str(&why, ", because a reshare has replaced it; use the newer descriptor or header");
    else if (s == PL_STATE_FROZEN && s == t->record->state && !t->record->birth.awaits_confirmation)
        pl_policy_say_thaw(&why, t->policy->policy, &t->facts);
    t->why.text[why.n] = 0;
}

static enum pl_api_cause cause_of_state(const struct record *r)
{
    if (r->state == PL_STATE_PREPARED)
        return PL_API_CAUSE_PREPARED;
    return pl_record_has_moved(r) && !pl_record_grant(r) ? PL_API_CAUSE_HANDED_OVER : 0;
}

static void explain(struct pl_turn *t, struct pl_told *told)
{
    if (t->cause == PL_API_CAUSE_HELD) /* the refusal has its own text */
        return;
    const bool denied = t->decided && told->code == PL_E_DENIED && !t->call.explain;
    if (denied && pl_facts_exceed_role(&t->facts))
        told->detail = "a maintainer may only inspect keys and restore their copies";
    else if (denied)
        explain_refusal(t, told);
    if (told->code == PL_E_STATE && pl_record_grant(t->record))
        told->detail = pl_owned_explain_state(t->record);
    else if (told->code == PL_E_STATE)
        explain_state(t);
    if (told->code == PL_E_STATE)
        told->cause = cause_of_state(t->record);
}

/* The signer cannot see whose clock is wrong, and the vault's time is public. */
static void explain_date(struct pl_turn *t, enum pl_code code)
{
    const struct pl_interval now = t->change.now;
    struct pl_wr why = pl_wr_fixed(t->why.text, sizeof(t->why.text) - 1);
    char time[PL_TIME_LEN + 1];
    if ((code != PL_E_STATEMENT_EXPIRED && code != PL_E_STATEMENT_EARLY) || *t->why.text ||
        now.earliest_s <= 0 || now.latest_s == INT64_MAX)
        return;
    pl_time_format(time, now.earliest_s + (now.latest_s - now.earliest_s) / 2);
    pl_wr_str(&why, "the vault's clock says ");
    pl_wr_str(&why, time);
    pl_wr_str(&why, code == PL_E_STATEMENT_EXPIRED
                        ? "; sign a new one if that is right, and otherwise correct that clock"
                        : "; correct that clock or the signer's");
    t->why.text[why.n] = 0;
}

static void explain_creation(struct pl_turn *t, enum pl_code code)
{
    if (t->call.op == PL_OP_CREATE && code == PL_E_TEAM_CONSENT && t->facts.retired)
        explain_retirement(t);
}

pl_err pl_turn_refuse(struct pl_turn *t, pl_err e, const char *cause)
{
    struct pl_wr w = pl_wr_fixed(t->why.text, sizeof(t->why.text) - 1);
    pl_wr_str(&w, cause);
    t->why.text[w.n] = 0;
    t->has_culprit = false;
    return e;
}

/* Those who repair a team's keys must not take one that excludes them for one that is gone. Nor is
 * a prepared one gone, since its creator can still activate it. To everybody else it is absent. */
static struct pl_told tell_non_principal(struct pl_turn *t, bool hidden)
{
    struct pl_told told = {.code = PL_E_DENIED,
                           .pointer = "",
                           .detail = "",
                           .hidden = hidden,
                           .cause = PL_API_CAUSE_ABSENT};
    if (t->record && t->facts.retired) {
        explain_retirement(t);
        told.detail = t->why.text;
        told.cause = PL_API_CAUSE_HELD;
        return told;
    }
    if (!t->record || !pl_team_manages(t))
        return told;
    const bool prepared = t->record->state == PL_STATE_PREPARED;
    told.cause = prepared ? PL_API_CAUSE_PREPARED : PL_API_CAUSE_HIDDEN;
    told.detail = prepared ? "it is prepared" : "the key's policy does not name you";
    return told;
}

struct pl_told pl_turn_problem(struct pl_turn *t, pl_err e)
{
    enum pl_code code = pl_err_code(e);
    bool birth = t->call.op == PL_OP_CREATE;
    bool hidden = t->call.has_handle && !t->principal;
    /* Somebody changes it, or a statement fits it but for the time: so there is one. */
    bool shows = hidden && (code == PL_E_TURN_AGAIN || code == PL_E_STATEMENT_TIME);
    struct pl_told told = {.code = code,
                           .pointer = t->why.pointer,
                           .detail = t->why.text,
                           .hidden = hidden,
                           .cause = t->cause};
    explain_date(t, code);
    explain_creation(t, code);
    if (t->principal && t->courier)
        told.pointer = told.detail = "";
    else if (t->principal)
        explain(t, &told);
    told.culprit = t->has_culprit && *told.detail ? t->culprit : NULL;
    if (t->principal || (birth && t->peer.has_key) || (about_the_request(code) && !shows))
        return told;
    if (code == PL_E_GRANT_OUTDATED) /* the caller knows the key's whole id */
        return told;
    return tell_non_principal(t, hidden);
}
