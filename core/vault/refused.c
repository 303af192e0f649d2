/* Refusals. A principal's is an entry of the log, up to a number of them in a while from one
 * source; further ones and those of strangers are counted by key and source, and told together once
 * the while is over. A key that is not there is treated like one that is: what the log grows by
 * tells nobody whether there is one. So what finds no place in the table is counted with its key,
 * and told only when the log of that key is asked for. */
#include "policy/denial.h"
#include "vault/internal.h"

#include <string.h>

enum {
    TOLD_MAX = 60,      /* entries of their own */
    SOURCE_PLACES = 16, /* of the table, for one source */
};

/* Where this refusal counts; NULL: there is no place for it. Whether there is such a key has no say
 * in that: whoever reads the log of his own key sees who got a place. */
static struct refused *place(struct pl_vault *v, const struct pl_turn *t)
{
    struct refused *spare = NULL;
    unsigned taken = 0;
    for (struct refused *r = v->refusals; r < v->refusals + REFUSALS; r++) {
        const bool his = r->used && memcmp(r->source, t->peer.source, sizeof(r->source)) == 0;
        if (his && memcmp(r->handle, t->call.handle, sizeof(r->handle)) == 0)
            return r;
        taken += his;
        spare = r->used ? spare : r;
    }
    if (!spare || taken == SOURCE_PLACES)
        return NULL;
    *spare = (struct refused){.used = true};
    memcpy(spare->handle, t->call.handle, sizeof(spare->handle));
    memcpy(spare->source, t->peer.source, sizeof(spare->source));
    return spare;
}

/* An entry that says why not; it uses nothing up. */
static pl_err write_down(struct pl_turn *t, const struct pl_log *log, enum pl_entry_kind kind,
                         pl_err why, uint64_t *out_wait)
{
    struct change *ch = &t->change;
    ch->kind = kind;
    ch->error = pl_err_code(why);
    ch->spends = 0;
    ch->has_grant = ch->has_idem = false;
    ch->charges.n = 0;
    t->entry.n = 0;
    PL_TRY(pl_change_write(&t->entry, ch));
    PL_TRY(log->room(log->ctx, 1, t->entry.n));
    *out_wait = 1 + log->append(log->ctx, kind, pl_wr_span(&t->entry));
    return PL_OK;
}

/* What the entry that allowed it used up stays so: the key may have been used. */
pl_err pl_turn_failed(struct pl_turn *t, const struct pl_log *log, pl_err why, uint64_t *out_wait)
{
    t->change.index = t->permit.index;
    return write_down(t, log, PL_ENTRY_FAILED, why, out_wait);
}

/* The causes of a DENIED, from what the decision left in the turn. */
static uint64_t denial_of(const struct pl_turn *t)
{
    uint64_t denial = 0;
    if (!t->record || (t->record->state == PL_STATE_PREPARED && !t->creator))
        return PL_DENIAL_BIT(NO_KEY);
    if (t->decided)
        denial = pl_policy_denial(t->policy->policy, &t->facts);
    else if (!t->principal)
        denial = pl_policy_denial_of_caller(t->policy->policy, &t->facts, t->change.attested);
    return denial ? denial : PL_DENIAL_BIT(OTHER);
}

/* False: it is to be an entry of its own. */
static bool count(struct tally *n, const struct pl_turn *t)
{
    if (t->principal && n->told < TOLD_MAX) {
        n->told++;
        return false;
    }
    n->times += n->times < UINT32_MAX;
    n->op = t->call.op;
    n->causes |= t->change.denial ? t->change.denial & PL_DENIAL_CAUSES : PL_DENIAL_BIT(OTHER);
    return true;
}

static bool count_placed(struct refused *r, const struct pl_turn *t)
{
    const bool is_first = r->n.times == 0;
    if (!count(&r->n, t))
        return false;
    if (is_first)
        memcpy(r->caller, t->peer.spki_sha256, sizeof(r->caller));
    r->of_member = (is_first || r->of_member) && t->peer.has_key &&
                   memcmp(r->caller, t->peer.spki_sha256, sizeof(r->caller)) == 0 &&
                   pl_roster_by_key(t->roster, r->caller);
    return true;
}

static bool count_unplaced(struct pl_vault *v, const struct pl_turn *t)
{
    struct record *key = pl_vault_find(v, t->call.handle);
    struct tally *others = &v->refusals[REFUSALS].n;
    if (key && key->minute != v->minute) {
        key->minute = v->minute;
        key->unplaced.told = 0;
    }
    if (key && !count(&key->unplaced, t))
        return false;
    others->times++;
    return true;
}

/* The refusal stands either way: when the log has no room it only goes unrecorded. */
void pl_turn_refused(struct pl_vault *v, struct pl_turn *t, const struct pl_log *log, pl_err why,
                     uint64_t *out_wait)
{
    struct refused *r = place(v, t);
    *out_wait = 0;
    v->refused++;
    v->strangers += !t->principal;
    t->change.denial = pl_err_code(why) == PL_E_DENIED ? denial_of(t) : 0;
    if (r ? count_placed(r, t) : count_unplaced(v, t))
        return;
    pl_note_rule(t);
    t->change.has_handle = t->call.has_handle;
    memcpy(t->change.handle, t->call.handle, sizeof(t->change.handle));
    (void)!write_down(t, log, PL_ENTRY_REFUSED, why, out_wait);
}

/* PL_OK: told, or there is nothing to tell. */
static pl_err tell(const struct refused *r, const struct pl_log *log, struct pl_interval now)
{
    static const uint8_t none[PL_HANDLE_BYTES];
    uint8_t body[512];
    struct pl_wr w = pl_wr_fixed(body, sizeof(body));
    struct change ch = {.kind = PL_ENTRY_REFUSALS,
                        .op = r->n.op,
                        .now = now,
                        .error = PL_E_DENIED,
                        .denial = r->n.causes,
                        .count = r->n.times,
                        .has_key = r->of_member,
                        .has_handle = memcmp(r->handle, none, sizeof(none)) != 0};
    if (r->n.times == 0)
        return PL_OK;
    memcpy(ch.handle, r->handle, sizeof(ch.handle));
    memcpy(ch.source, r->source, sizeof(ch.source));
    memcpy(ch.caller, r->caller, sizeof(ch.caller));
    PL_TRY(pl_change_write(&w, &ch));
    PL_TRY(log->room(log->ctx, 1, w.n));
    log->append(log->ctx, ch.kind, pl_wr_span(&w));
    return PL_OK;
}

void pl_vault_refusals(struct pl_vault *v, const struct pl_log *log, struct pl_interval now)
{
    for (size_t i = 0; i <= REFUSALS; i++)
        if (tell(&v->refusals[i], log, now) == PL_OK)
            v->refusals[i] = (struct refused){.used = false};
    v->minute++;
}

void pl_tell_unplaced(struct record *key, const struct pl_log *log, struct pl_interval now)
{
    struct refused r = {.n = key->unplaced};
    memcpy(r.handle, key->handle, sizeof(r.handle));
    if (tell(&r, log, now) == PL_OK)
        key->unplaced = (struct tally){.told = key->unplaced.told};
}
