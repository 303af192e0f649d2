/* Listing: what the caller may see, at most a page at a time while the mutex is held. */
#include "policy/change.h"
#include "vault/customer.h"
#include "vault/data_owner.h"
#include "vault/team/holdings.h"
#include "vault/member/member.h"

#include <string.h>

static bool allows(const struct record *r, struct pl_facts *f, enum pl_op op)
{
    f->op = op;
    return pl_policy_evaluate(r->policy->policy, f, NULL).verdict == PL_ALLOW;
}

/* Decides whether the holdings show the copy, and returns whether they show its item. */
static bool consider_holding(struct pl_turn *t, struct pl_facts *f, size_t i)
{
    const struct record *r = t->look[i];
    const bool may_list = allows(r, f, PL_OP_LIST);
    if (!may_list && !pl_holdings_reveal(t, r))
        return false;
    t->holdings.shown[i] = pl_record_is_held(r);
    t->holdings.copies += t->holdings.shown[i];
    return t->call.details && (may_list || allows(r, f, PL_OP_DESCRIBE));
}

static void consider(struct pl_turn *t, const struct pl_env *env, size_t i)
{
    struct record *r = t->look[i];
    struct pl_facts f;
    struct pl_caller who = pl_turn_caller(t, env);
    if (r->state == PL_STATE_PREPARED || pl_record_lapsed(r, env->now))
        return;
    if (pl_record_grant(r) && !t->call.holdings && !t->call.details)
        return; /* data owners' keys would crowd out the team's own */
    who.born_under = pl_copy_born_under(r);
    pl_policy_facts(&f, r->policy->policy, &who);
    if (t->call.holdings ? !consider_holding(t, &f, i) : !allows(r, &f, PL_OP_LIST))
        return;
    if (t->call.details)
        t->list_facts[t->listed] =
            (struct list_facts){.may_describe = allows(r, &f, PL_OP_DESCRIBE),
                                .may_read_policy = allows(r, &f, PL_OP_READ_POLICY),
                                .expires_s = pl_policy_lifecycle(r->policy->policy)->expires_s};
    t->list[t->listed++] = r;
}

/* The next PL_LIST_PAGE keys, not the next that match: the time under the mutex is the same for
 * everybody. Pages go by creation, which changes for no key: whatever is made or destroyed between
 * two pages, each key that stays is on exactly one. next_page is 0 at the end. */
void pl_begin_list(struct pl_vault *v, struct pl_turn *t)
{
    struct record *next;
    if (t->call.history)
        return;
    t->holdings.milestones = v->milestones;
    t->looked = pl_order_from(&v->order, t->look, PL_LIST_PAGE, t->call.page);
    for (size_t i = 0; i < t->looked; i++)
        pl_record_get(t->look[i]);
    if (t->looked && pl_order_from(&v->order, &next, 1, t->look[t->looked - 1]->born + 1))
        t->next_page = next->born;
}

bool pl_turn_is_inventory(const struct pl_turn *t)
{
    if (t->call.op != PL_OP_LIST || t->call.history || !(t->call.holdings || t->call.details) ||
        !pl_team_manages(t))
        return false;
    const struct pl_roster_member *caller = pl_roster_by_key(t->roster, t->peer.spki_sha256);
    return caller->admin_bit || pl_member_maintains(caller);
}

pl_err pl_prepare_list(struct pl_turn *t, const struct pl_env *env)
{
    PL_TRY(t->call.holdings ? pl_holdings_admit(t, env->crypto) : PL_OK);
    for (size_t i = 0; i < t->looked; i++)
        consider(t, env, i);
    return PL_OK;
}

/* A wrapped_blob has the handle of its key-encryption key in place of a public key. */
static void find_kek(struct list_facts *out, const struct pl_vault *v, const struct record *blob)
{
    struct key_version first;
    const bool named = pl_version_find(&first, pl_span(blob->sealed, blob->sealed_n), 1) == PL_OK &&
                       first.pub.n == PL_HANDLE_BYTES;
    const struct record *kek = named ? pl_vault_find(v, first.pub.p) : NULL;
    out->kek_state = kek ? pl_record_state(kek, v->since) : PL_STATE_DESTROYED;
    if (kek && pl_policy_lifecycle(kek->policy->policy)->expires_s < out->expires_s)
        out->expires_s = pl_policy_lifecycle(kek->policy->policy)->expires_s;
}

pl_err pl_commit_list(struct pl_vault *v, struct pl_turn *t, const struct pl_log *log,
                      uint64_t *out_wait)
{
    struct change *ch = &t->change;
    PL_REQUIRE(t->peer.has_key || t->peer.claims, DENIED);
    t->permit = (struct permit){true, PL_OP_LIST, NULL, 0, 0};
    /* nothing was shown: whoever has a certificate writes no log with it */
    if (t->listed == 0 && !t->call.holdings) {
        v->strangers++;
        return PL_OK;
    }
    for (size_t i = 0; i < t->listed; i++)
        if (t->list_facts[i].may_describe && t->list[i]->birth.type == PL_KEY_WRAPPED_BLOB)
            find_kek(&t->list_facts[i], v, t->list[i]);
    for (size_t i = 0; i < t->looked; i++)
        t->holdings.held[i] = t->holdings.shown[i] && pl_copy_lags(v, t->look[i]);
    ch->kind = PL_ENTRY_LIST;
    ch->count = t->call.holdings ? t->holdings.copies : t->listed;
    if (t->call.holdings)
        ch->rule = t->call.history ? PL_LIT("audit") : PL_LIT("holdings");
    t->entry.n = 0;
    PL_TRY(pl_change_write(&t->entry, ch));
    PL_TRY(log->room(log->ctx, 1, t->entry.n));
    t->permit.index = log->append(log->ctx, ch->kind, pl_wr_span(&t->entry));
    *out_wait = t->permit.index + 1;
    return PL_OK;
}

pl_err pl_list_details(struct pl_api_key_item *item, const struct pl_turn *t, size_t i)
{
    const struct record *r = t->list[i];
    const struct list_facts *facts = &t->list_facts[i];
    if (!facts->may_describe)
        return PL_OK;
    const struct pl_customer *customer = pl_policy_customer(r->policy->policy);
    item->has_customer = customer != NULL;
    if (item->has_customer)
        memcpy(item->customer, customer->key, sizeof(item->customer));
    item->has_expires = facts->expires_s != INT64_MAX;
    item->expires = facts->expires_s;
    item->has_frozen_by = pl_record_state(r, t->since) == PL_STATE_FROZEN;
    item->frozen_by = pl_record_frozen_by(r);
    item->has_kek_state = r->birth.type == PL_KEY_WRAPPED_BLOB;
    item->kek_state = pl_state_word(facts->kek_state);
    item->has_version = item->has_min_version = r->birth.type != PL_KEY_RAW_SHARE;
    item->version = r->birth.typed.versions;
    item->min_version = r->birth.typed.min_version;
    PL_TRY(r->birth.typed.threshold ? pl_member_list(item, r) : PL_OK);
    item->has_policy_common = facts->may_read_policy;
    if (!facts->may_read_policy)
        return PL_OK;
    memcpy(item->policy_common, r->policy->common, sizeof(item->policy_common));
    return PL_OK;
}
