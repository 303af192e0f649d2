/* lifecycle.replicas: which vaults count as holders after a transfer, and whether that is too many.
 *
 * A vault cannot know that another one is lost, so an owner declares it. A hand-over is never
 * refused here, because its target takes the place of its source.
 */
#include "vault/data_owner.h"
#include "vault/records/kv_key.h"
#include "vault/ops/ops.h"

#include <string.h>

static bool lists(struct pl_spans ids, const uint8_t id[static HOLDER_BYTES])
{
    for (size_t i = 0; i < ids.n; i++)
        if (memcmp(ids.v[i].p, id, HOLDER_BYTES) == 0)
            return true;
    return false;
}

/* The source may be the replica that is being replaced. The target never is. */
static void find_gone(struct pl_turn *t, const uint8_t self[static HOLDER_BYTES])
{
    struct transfer_request *x = &t->transfer;
    struct pl_wr gone = pl_wr_fixed(x->gone, sizeof(x->gone));
    const struct pl_span known = pl_record_holders(t->record);
    for (size_t at = 0; at < known.n; at += HOLDER_BYTES)
        if (lists(x->replaces, known.p + at) &&
            memcmp(known.p + at, t->change.to_vault, HOLDER_BYTES) != 0)
            pl_wr_bytes(&gone, pl_span(known.p + at, HOLDER_BYTES));
    if (t->call.op == PL_OP_REPLICATE && lists(x->replaces, self))
        pl_wr_bytes(&gone, pl_span(self, HOLDER_BYTES));
    t->change.gone = pl_wr_span(&gone);
}

/* A team's quorum has declared a vault lost by taking it out of the roster. A frozen copy, such as
 * the source of a hand-over, serves again only if the quorum unfreezes it. */
static bool may_declare(const struct pl_turn *t, const struct pl_env *env)
{
    const struct pl_policy *p = t->policy->policy;
    const struct pl_span gone = t->change.gone;
    bool unlisted = t->roster && pl_policy_team_owner(p, t->roster->team);
    for (size_t at = 0; unlisted && at < gone.n; at += HOLDER_BYTES)
        unlisted =
            !pl_roster_vault(t->roster, gone.p + at) || pl_is_shown_frozen(t, env, gone.p + at);
    return !gone.n || unlisted || (t->facts.is & pl_policy_group(p, PL_GROUP_OWNER));
}

/* Takes at most `room` of the holders that the request names and the record does not know. False if
 * there are more. */
static bool find_named(struct pl_turn *t, const uint8_t self[static HOLDER_BYTES], size_t room)
{
    struct transfer_request *x = &t->transfer;
    bool all = true;
    for (size_t i = 0; i < x->holders.n; i++) {
        const uint8_t *id = x->holders.v[i].p;
        if (memcmp(id, self, HOLDER_BYTES) == 0 ||
            memcmp(id, t->change.to_vault, HOLDER_BYTES) == 0 || lists(x->replaces, id) ||
            pl_holders_have(pl_record_holders(t->record), id) ||
            pl_holders_have(pl_holders_span(&x->named), id))
            continue;
        if (x->named.n < room)
            pl_holders_add(&x->named, id);
        else
            all = false;
    }
    t->change.named = pl_holders_span(&x->named);
    return all;
}

static pl_err refuse(struct pl_turn *t, size_t limit)
{
    struct pl_wr w = pl_wr_fixed(t->why.text, sizeof(t->why.text) - 1);
    const struct pl_span known = pl_record_holders(t->record);
    pl_wr_str(&w, "the limit is ");
    pl_wr_decimal(&w, limit);
    pl_wr_str(&w, known.n ? ", and this vault knows of replicas at" : "");
    for (size_t at = 0; at < known.n; at += HOLDER_BYTES) {
        char id[9];
        pl_hex(id, pl_span(known.p + at, 4));
        pl_wr_str(&w, at ? ", " : " ");
        pl_wr_str(&w, id);
    }
    t->why.text[w.n] = 0;
    return PL_FAIL(REPLICA_LIMIT);
}

pl_err pl_prepare_holders(struct pl_turn *t, const struct pl_env *env)
{
    const uint8_t *self = env->self->vault_id;
    const struct pl_span known = pl_record_holders(t->record);
    const size_t limit = pl_record_replicas(t->record);
    const bool replicates = t->call.op == PL_OP_REPLICATE;
    const bool repeated = pl_holders_have(known, t->change.to_vault);
    PL_REQUIRE(!replicates || limit > 1, TRANSFER_REPLICAS);
    if (pl_record_grant(t->record)) /* any listed vault may hold it, since grants reach them all */
        return PL_OK;
    find_gone(t, self);
    PL_REQUIRE(may_declare(t, env), REPLICA_DECLARATION);
    const size_t count =
        (known.n / HOLDER_BYTES) + replicates + !repeated - t->change.gone.n / HOLDER_BYTES;
    /* A transfer to a known holder is free, so naming one must never exceed the limit either. */
    const bool fits = find_named(t, self, count < limit ? limit - count : 0) && count <= limit;
    if (replicates && !repeated && !fits)
        return refuse(t, limit);

    struct holders next, *there = &t->transfer.there;
    pl_holders_next(&next, t->record, &t->change);
    pl_holders_add_all(there, pl_holders_span(&next), PL_ARR(t->change.to_vault));
    if (replicates)
        pl_holders_add_all(there, pl_span(self, HOLDER_BYTES), t->change.gone);
    return PL_OK;
}
