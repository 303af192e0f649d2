#include "vault/records/kv_key.h"
#include "vault/records/kv_lock.h"

#include <string.h>

static bool is_writer(const struct pl_turn *t)
{
    return t->roster && pl_team_manages(t) && !t->facts.maintainer &&
           (t->facts.is & pl_policy_group(t->policy->policy, PL_GROUP_CLIENTS));
}

pl_err pl_kv_key_mark(struct pl_turn *t, const uint8_t *approved)
{
    struct birth *b = &t->change.birth;
    PL_REQUIRE(b->type == PL_KEY_AES256_GCM && b->typed.origin == PL_API_ORIGIN_GENERATED &&
                   !b->typed.exportable && !t->received,
               USE_MEMBER);
    PL_REQUIRE(approved && is_writer(t), TEAM_CONSENT);
    b->provenance = (struct provenance){.by = BY_KV_WRITER};
    memcpy(b->provenance.policy, approved, sizeof(b->provenance.policy));
    return PL_OK;
}

enum pl_op pl_turn_ruling_op(const struct pl_turn *t, enum pl_op op)
{
    if (!pl_is_kv_key(t->record))
        return op;
    if (op == PL_OP_ROTATE)
        return t->version ? PL_OP_DELETE : PL_OP_FREEZE;
    return op == PL_OP_UNWRAP ? PL_OP_EXPORT : op;
}

static bool is_for_writers(const struct pl_turn *t, enum pl_op op)
{
    return op == PL_OP_WRAP ||
           (op == PL_OP_REPLICATE &&
            t->change.now.earliest_s <= pl_ends_after(t->record->created, PL_PREPARED_S));
}

struct pl_decision pl_turn_decide(const struct pl_turn *t, const struct pl_facts *facts,
                                  enum pl_op op, struct pl_trace *trace)
{
    const struct pl_policy *p = t->policy->policy;
    if (!pl_is_kv_key(t->record))
        return pl_policy_evaluate(p, facts, trace);
    struct pl_facts f = *facts;
    f.op = pl_turn_ruling_op(t, op);
    f.maintainer &= op != PL_OP_ROTATE || !f.restores; /* it only passes a version on */
    if (pl_op_row(f.op)->ruled == PL_RULED_LIFECYCLE)
        f.is &= pl_policy_group(p, PL_GROUP_OWNER);
    const struct pl_decision d = pl_policy_evaluate(p, &f, trace);
    if (d.basis != PL_BASIS_NOTHING || !is_for_writers(t, op) || !is_writer(t))
        return d;
    return (struct pl_decision){
        .verdict = PL_ALLOW, .value = PL_TRUE, .basis = PL_BASIS_RULE, .rule = "kv-writer"};
}

struct pl_span pl_use_associated_data(const struct record *r, const struct pl_api_use *item)
{
    return pl_is_kv_key(r) ? pl_kv_without_pass(item->context) : item->context;
}

pl_err pl_kv_key_prepare_use(struct use_state *s, struct pl_crypto *c, struct pl_span context)
{
    static_assert(sizeof(s->logged.input) == PL_KV_CONTEXT_BYTES);
    const size_t n = pl_kv_without_pass(context).n;
    if (s->error == PL_OK)
        s->error = pl_kv_check_pass(c, context);
    s->logged.has_input = true;
    if (n != PL_KV_CONTEXT_BYTES && n != PL_KV_CONTEXT_LOCKED)
        return pl_sha256_one(c, s->logged.input, context);
    memcpy(s->logged.input, context.p, PL_KV_CONTEXT_BYTES);
    return PL_OK;
}
