/* What holds forbid. A request needs the permission of the copy's policy, and no hold against it.
 *
 * Holds never stop the description or the audit of a key, and never keep an administrator or a
 * maintainer from restoring copies in the team's vaults. */
#include "vault/data_owner.h"
#include "vault/member/ceremony.h"
#include "vault/records/register_state.h"

#include <string.h>

bool pl_copy_can_be_held(const struct record *r)
{
    return r && !pl_record_grant(r) && pl_record_is_authoritys(r);
}

struct pl_span pl_copy_born_under(const struct record *r)
{
    const struct provenance *p = &r->birth.provenance;
    const char *end = memchr(p->policy, 0, sizeof(p->policy));
    const size_t n = end ? (size_t)(end - p->policy) : sizeof(p->policy);
    return pl_span(p->policy, p->by == BY_KV_WRITER ? 0 : n);
}

/* ---- Holds on keys --------------------------------------------------------------------------- */

/* A copy that only a restore, a configuration or a hand-over has frozen can serve again without
 * anybody deciding to unfreeze the key. */
bool pl_copy_satisfies(const struct record *r, const struct pl_hold *hold)
{
    const struct pl_api_hold *m = &hold->m;
    if (m->subject == PL_API_HOLD_POLICY)
        return memcmp(r->policy->common, m->policy, sizeof(m->policy)) == 0;
    if (m->subject == PL_API_HOLD_MIN_VERSION)
        return r->birth.typed.min_version >= m->min_version;
    return r->state == PL_STATE_DELETED ||
           (m->subject == PL_API_HOLD_FROZEN && r->state == PL_STATE_FROZEN &&
            !r->birth.awaits_confirmation);
}

bool pl_obeyed_applies(const struct obeyed *o, const struct record *r)
{
    const ptrdiff_t at = pl_hold_find(o->hold, r->handle);
    return at >= 0 && o->freed[at] != r->born && pl_copy_can_be_held(r) &&
           !pl_copy_satisfies(r, o->hold);
}

/* What the holds that name one copy say about it. */
struct named {
    const struct pl_hold *applying; /* NULL: none. It asks for a deletion only if all of them do. */
    int64_t since_s;                /* of the newest, even if it has ended or no longer applies */
    int64_t narrowed_s;             /* likewise, of the newest that asks for a policy */
};

static const struct named unnamed = {.since_s = INT64_MIN, .narrowed_s = INT64_MIN};

static int64_t later_of(int64_t since_s, const struct obeyed *o)
{
    return o->since_s > since_s ? o->since_s : since_s;
}

static struct named find_named(const struct holds *h, const struct record *r)
{
    struct named found = unnamed;
    for (size_t i = 0; pl_holds_may_name(h, r) && i < h->n + h->ended; i++) {
        const struct obeyed *o = h->at[i];
        if (pl_hold_find(o->hold, r->handle) < 0)
            continue;
        found.since_s = later_of(found.since_s, o);
        if (o->hold->m.subject == PL_API_HOLD_POLICY)
            found.narrowed_s = later_of(found.narrowed_s, o);
        if (i < h->n && pl_obeyed_applies(o, r) &&
            (!found.applying || found.applying->m.subject == PL_API_HOLD_DELETED))
            found.applying = o->hold;
    }
    return found;
}

bool pl_copy_lags(const struct pl_vault *v, const struct record *r)
{
    return find_named(&v->holds, r).applying != NULL;
}

static bool stops_every_copy(const struct holds *h)
{
    return h->everything || h->incomplete || h->unlisted;
}

bool pl_copy_is_stopped(const struct pl_vault *v, const struct record *r)
{
    return pl_copy_can_be_held(r) && (stops_every_copy(&v->holds) || pl_copy_lags(v, r));
}

/* ---- Suspended members ----------------------------------------------------------------------- */

static const struct pl_roster_member *find_suspended(const struct pl_vault *v, const uint8_t *spki)
{
    const struct pl_roster_member *who = NULL;
    for (size_t i = 0; v->holds.members && !who && i < v->holds.n; i++)
        who = pl_hold_suspends(v->holds.at[i]->hold, pl_chain_head(&v->rosters), spki);
    return who;
}

bool pl_peer_is_suspended(const struct pl_vault *v, const struct pl_peer *peer)
{
    return peer->has_key && find_suspended(v, peer->spki_sha256);
}

static pl_err refuse(struct pl_turn *t, pl_err e, const char *start, const char *end)
{
    struct pl_wr w = pl_wr_fixed(t->why.text, sizeof(t->why.text) - 1);
    pl_wr_str(&w, start);
    pl_wr_str(&w, end);
    t->why.text[w.n] = '\0';
    t->cause = PL_API_CAUSE_HELD;
    return e;
}

/* A denied deletion could be taken for a sign that the copy is gone. */
static bool is_removal(const struct pl_turn *t)
{
    return t->asked == PL_OP_DELETE || t->asked == PL_OP_DESTROY;
}

static pl_err check_members(const struct pl_vault *v, struct pl_turn *t)
{
    const struct pl_roster_member *who =
        t->peer.has_key ? find_suspended(v, t->peer.spki_sha256) : NULL;
    for (unsigned i = 0; !who && i < t->statements; i++)
        who = find_suspended(v, t->proofs->statement[i].signer.authenticator);
    return who ? refuse(t, is_removal(t) ? PL_FAIL(TEAM_ROLE) : PL_FAIL(SUSPENDED), who->name,
                        " is suspended until the quorum runs `pleiad team resume`")
               : PL_OK;
}

/* ---- Requests about keys --------------------------------------------------------------------- */

bool pl_turn_is_repairers(const struct pl_turn *t)
{
    const struct pl_roster_member *who =
        t->peer.has_key ? pl_roster_by_key(t->roster, t->peer.spki_sha256) : NULL;
    return t->facts.admins > 0 || (who && (who->admin_bit || who->maintains));
}

static bool has_result(const struct pl_turn *t, const struct pl_api_hold *m)
{
    if (m->subject == PL_API_HOLD_POLICY)
        return t->asked == PL_OP_UPDATE_POLICY && t->next && t->facts.narrows &&
               memcmp(t->next->common, m->policy, sizeof(m->policy)) == 0;
    return m->subject == PL_API_HOLD_MIN_VERSION && t->asked == PL_OP_ROTATE &&
           t->version == m->min_version;
}

bool pl_maintainer_obeys_hold(const struct pl_vault *v, const struct pl_turn *t)
{
    const struct holds *h = &v->holds;
    for (size_t i = 0; t->facts.maintainer && t->record && i < h->n; i++)
        if (has_result(t, &h->at[i]->hold->m) && pl_obeyed_applies(h->at[i], t->record))
            return true;
    return false;
}

/* With another owner, a copy is out of the reach of holds. */
static bool changes_owner(const struct pl_turn *t)
{
    if (t->next)
        return !pl_policy_can_be_held(t->next->policy, t->roster);
    return pl_op_row(t->asked)->binds == PL_BINDS_TARGET && !t->call.explain &&
           *t->transfer.owner_name;
}

/* A ceremony that is past its dealings must be able to finish. */
static bool deals_outside_team(const struct pl_turn *t)
{
    const struct ceremony *c = t->ceremony;
    for (size_t i = 0; c->m.step <= PL_API_STEP_DEAL && i < c->terms.m.participants.n; i++) {
        const struct pl_api_participant *p = &c->terms.m.participants.v[i];
        if (!p->dealer && !pl_roster_vault(t->roster, p->vault_id))
            return true;
    }
    return false;
}

/* Held members and shares go on dealing and helping, and copies move among the team's vaults. */
static bool is_upkeep(const struct pl_turn *t)
{
    if (t->ceremony)
        return !deals_outside_team(t);
    if (t->rebuild)
        return true;
    if (changes_owner(t))
        return false;
    if (pl_op_row(t->asked)->binds == PL_BINDS_TARGET && !t->call.explain)
        return pl_roster_vault(t->roster, t->act.params.to_vault) != NULL;
    return pl_op_row(t->asked)->event != PL_EVENT_USE;
}

/* `obeys`: every hold on the copy asks for its deletion. */
static bool passes(const struct pl_turn *t, bool obeys)
{
    const enum pl_op op = t->asked;
    if (op == PL_OP_FREEZE || op == PL_OP_ACTIVATE ||
        (op == PL_OP_DELETE && (obeys || t->record->state == PL_STATE_PREPARED)))
        return true;
    if (is_removal(t))
        return (t->facts.is & pl_policy_group(t->policy->policy, PL_GROUP_OWNER)) != 0;
    if (op == PL_OP_CREATE)
        return t->received && pl_turn_is_repairers(t);
    return pl_turn_is_repairers(t) && is_upkeep(t);
}

static const char *missed_change(const struct pl_hold *hold)
{
    static const char *const text[] = {
        [PL_API_HOLD_FROZEN] = "this copy has missed a freeze",
        [PL_API_HOLD_DELETED] = "this copy has missed a deletion",
        [PL_API_HOLD_POLICY] = "this copy has missed a change of its policy",
        [PL_API_HOLD_MIN_VERSION] = "this copy has missed the retirement of old versions",
    };
    return text[hold->m.subject];
}

/* Released clients try another replica after REPLICA_LAGS, and not after STATE. */
static pl_err refuse_held(const struct holds *h, struct pl_turn *t, const struct pl_hold *applying)
{
    const pl_err lags = is_removal(t) ? PL_FAIL(TEAM_ROLE) : PL_FAIL(REPLICA_LAGS);
    if (h->everything)
        return refuse(t, is_removal(t) ? lags : PL_FAIL(SUSPENDED), "the team's keys are suspended",
                      " until the quorum runs `pleiad team resume --all`");
    if (applying)
        return refuse(t, lags, missed_change(applying), "; `pleiad status` gives the remedy");
    return refuse(t, lags,
                  h->unlisted ? "this vault has left the team"
                              : "this vault lacks a restriction that the roster keeps in force",
                  "; `pleiad status` gives the remedy");
}

static int64_t find_newest_suspension(const struct holds *h, int64_t since_s)
{
    for (size_t i = 0; i < h->n; i++)
        if (h->at[i]->hold->m.subject == PL_API_HOLD_MEMBER)
            since_s = later_of(since_s, h->at[i]);
    return since_s;
}

/* The date of the newest hold that this request could undo; INT64_MIN if there is none. A wider
 * policy may let one person undo what a lagging copy has missed, and another owner would end every
 * suspension for this key. */
static int64_t find_undone(const struct holds *h, const struct pl_turn *t,
                           const struct named *named)
{
    if (changes_owner(t))
        return find_newest_suspension(h, named->since_s);
    if (t->next && !t->facts.narrows && !pl_op_row(t->asked)->narrows)
        return named->applying ? named->since_s : named->narrowed_s;
    const bool revives =
        t->asked == PL_OP_ROTATE && t->version && t->version < t->record->birth.typed.min_version;
    return revives || t->asked == PL_OP_UNFREEZE || t->asked == PL_OP_RESTORE ? named->since_s
                                                                              : INT64_MIN;
}

/* An approval is spent at each vault by itself. A copy that was away may therefore have an unspent
 * one from before the restriction. */
static pl_err check_approvals(const struct holds *h, const struct pl_turn *t,
                              const struct named *named)
{
    const int64_t since_s = find_undone(h, t, named);
    PL_REQUIRE(since_s == INT64_MIN || pl_signed_after(t, since_s - 1), STATEMENT_FROZEN);
    return PL_OK;
}

/* A vault that awaited its witnesses' time when it adopted a hold has only the signer's date. One
 * in the future would void fresh approvals, or hide the dates of other holds. It becomes the time
 * of the first request with approvals, which voids the older ones but no later one. */
static void bound_dates(const struct holds *h, int64_t now_s)
{
    for (size_t i = 0; i < h->n + h->ended; i++)
        if (h->at[i]->since_s > now_s)
            h->at[i]->since_s = now_s;
}

/* A narrowing can remove the principal or the reference by which a key belongs to an application,
 * and leave a retired build to another principal. */
static pl_err check_retirements(const struct holds *h, struct pl_turn *t)
{
    if (!t->next || !h->retired ||
        (t->facts.is & pl_policy_group(t->policy->policy, PL_GROUP_OWNER)))
        return PL_OK;
    const struct pl_span born_under = pl_copy_born_under(t->record);
    for (const struct pl_build_id *b = h->retired->at; b < h->retired->at + h->retired->n; b++)
        if (pl_policy_has_literal(t->policy->policy, b, born_under) &&
            pl_policy_profiles_with(t->next->policy, b->sha256) &&
            !pl_policy_has_literal(t->next->policy, b, born_under))
            return refuse(t, PL_FAIL(TEAM_ROLE), b->name,
                          " is retired and would get the key back; remove its profile too");
    return PL_OK;
}

static bool concerns_team(const struct pl_turn *t)
{
    if (t->asked != PL_OP_CREATE)
        return pl_copy_can_be_held(t->record) && pl_op_row(t->asked)->event != PL_EVENT_LOOK;
    return pl_policy_can_be_held(t->policy->policy, t->roster);
}

pl_err pl_holds_check(const struct pl_vault *v, struct pl_turn *t)
{
    const struct holds *h = &v->holds;
    /* A hold may have arrived since the wrapped blob's own turn. */
    const struct record *blob = t->call.has_via ? pl_vault_find(v, t->call.via) : NULL;
    if (blob && pl_copy_is_stopped(v, blob))
        return refuse_held(h, t, find_named(h, blob).applying);
    if ((h->n + h->ended == 0 && !stops_every_copy(h)) || !concerns_team(t))
        return PL_OK;
    PL_TRY(check_members(v, t));
    PL_TRY(check_retirements(h, t));
    if (t->statements && t->config->time != PL_TIME_HOST)
        bound_dates(h, t->change.now.latest_s);
    const struct named named = t->asked == PL_OP_CREATE ? unnamed : find_named(h, t->record);
    PL_TRY(check_approvals(h, t, &named));
    if (!stops_every_copy(h) && !named.applying)
        return PL_OK;
    const bool obeys = !stops_every_copy(h) && named.applying->m.subject == PL_API_HOLD_DELETED;
    return passes(t, obeys) ? PL_OK : refuse_held(h, t, named.applying);
}

void pl_holds_begin_turn(const struct pl_vault *v, struct pl_turn *t)
{
    if (t->call.op != PL_OP_ROTATE && t->call.op != PL_OP_CEREMONY)
        return;
    t->suspended = pl_copy_can_be_held(t->record) && pl_peer_is_suspended(v, &t->peer);
    t->stopped = pl_copy_is_stopped(v, t->record);
}

bool pl_holds_foresee_refusal(const struct pl_turn *t)
{
    return t->suspended || (t->stopped && !passes(t, false));
}

/* ---- Requests about records ------------------------------------------------------------------ */

/* A suspended member cannot even list secrets. Administrators and maintainers go on writing the
 * records of keys, and copying those of secrets. */
pl_err pl_holds_check_record(const struct pl_vault *v, const struct pl_register_call *call)
{
    const bool changes_secret = call->m.has_id && call->op != PL_REGISTER_PREPARE &&
                                (call->op == PL_REGISTER_DROP || !call->rights.copies);
    PL_REQUIRE(!pl_peer_is_suspended(v, call->peer), SUSPENDED);
    if (call->op < PL_REGISTER_PREPARE || (call->by.admin && !changes_secret))
        return PL_OK;
    PL_REQUIRE(!v->holds.everything, SUSPENDED);
    PL_REQUIRE(!v->holds.incomplete, REPLICA_LAGS);
    return PL_OK;
}
