/* Rules, quotas and staging of a policy's document. */
#include "policy/internal.h"

#include <string.h>

/* ---- Rules ---------------------------------------------------------------------------------- */

/* Why an operation cannot be allowed by a rule. */
static const char *const elsewhere[PL_RULED_COUNT] = {
    [PL_RULED_BIRTH] = "the owners' consent",
    [PL_RULED_CHANGED] = "mutability, field by field",
    [PL_RULED_STAGING] = "staging",
    [PL_RULED_PROFILES] = "mutability.profiles",
    [PL_RULED_THAW] = "mutability.profiles",
    [PL_RULED_NARROW] = "mutability.narrow",
    [PL_RULED_VAULT_PROFILES] = "mutability.transfer or mutability.vault_profiles",
    [PL_RULED_LIFECYCLE] = "mutability.lifecycle_acts",
};

static void load_ops(struct load *l, struct pl_json *j, struct rule *r)
{
    struct names list = NO_NAMES;
    struct pl_span word;
    for (pl_json_array(j); pl_load_next(l, j, &list, &word);) {
        enum pl_op op = pl_op_of(word);
        const char *other = elsewhere[pl_op_row(op)->ruled];
        if (op == PL_OP_NONE)
            pl_load_refuse(l->why, j, PL_FAIL(POLICY_NAME), "there is no operation `%s`",
                           pl_shown(word).text);
        else if (!r->deny && other)
            pl_load_refuse(l->why, j, PL_FAIL(POLICY_VALUE),
                           "`%s` is governed by %s, so an allow rule cannot grant it",
                           pl_op_row(op)->word, other);
        else if (r->deny && op == PL_OP_READ_POLICY)
            pl_load_refuse(l->why, j, PL_FAIL(POLICY_VALUE),
                           "`read_policy` cannot be denied, because those who authorise changes "
                           "must be able to read the policy");
        r->ops |= PL_OP_BIT(op);
    }
}

static void load_id(struct load *l, struct pl_json *j, struct rule *r)
{
    struct pl_span s;
    pl_json_plain(j, &s);
    pl_load_name(l->why, j, s, r->id);
    for (const struct rule *other = l->rule; other < r; other++) {
        if (pl_span_is(s, other->id))
            pl_load_refuse(
                l->why, j, PL_FAIL(POLICY_TWICE),
                "two rules have the id `%s`: give each a unique id, which the log records", r->id);
    }
}

enum { HAS_ID = 1, HAS_OPS = 2, HAS_TO = 4, HAS_ALL = 7 };

static unsigned load_rule_member(struct load *l, struct pl_json *j, struct pl_span key,
                                 struct rule *r)
{
    if (pl_span_is(key, "id")) {
        load_id(l, j, r);
        return HAS_ID;
    }
    if (pl_span_is(key, "allow") || pl_span_is(key, "deny")) {
        load_ops(l, j, r);
        return HAS_OPS;
    }
    if (pl_span_is(key, "to")) {
        if (!pl_load_refs(l, j, false, &r->to) && r->deny)
            pl_load_refuse(l->why, j, PL_FAIL(POLICY_VALUE),
                           "a deny rule applies to everybody (\"to\": [\"*\"]): to exclude one "
                           "principal, leave it out of the allow rules");
        return HAS_TO;
    }
    if (pl_span_is(key, "when")) {
        r->when = l->p.nodes;
        pl_load_condition(l, j, (struct place){.plain = !r->deny});
        r->end = l->p.nodes;
    } else {
        pl_load_unknown(l->why, j, key, "a rule takes id, allow or deny, to and when");
    }
    return 0;
}

/* Is it an allow or a deny? Asked first, because it decides how the rest is read. */
static void load_effect(struct load *l, struct pl_json *j, struct rule *r)
{
    struct pl_json ahead = *j;
    struct pl_span key;
    bool allow = false, deny = false;
    for (pl_json_object(&ahead); pl_json_key(&ahead, &key);) {
        allow = allow || pl_span_is(key, "allow");
        deny = deny || pl_span_is(key, "deny");
        pl_json_skip(&ahead);
    }
    r->deny = deny;
    if (allow == deny)
        pl_load_refuse(l->why, j, PL_FAIL(POLICY_VALUE),
                       "a rule needs either `allow` or `deny`, with a list of operations");
}

void pl_load_rules(struct load *l, struct pl_json *j)
{
    for (pl_json_array(j); pl_json_item(j);) {
        if (l->p.rules == PL_POLICY_RULES) {
            pl_load_refuse(l->why, j, PL_FAIL(POLICY_LIMIT), "more than %u rules", PL_POLICY_RULES);
            return;
        }
        struct rule *r = &l->rule[l->p.rules++];
        load_effect(l, j, r);
        unsigned has = 0;
        struct pl_span key;
        for (pl_json_object(j); pl_json_key(j, &key);)
            has |= load_rule_member(l, j, key, r);
        if (has != HAS_ALL)
            pl_load_refuse(l->why, j, PL_FAIL(JSON_MISSING),
                           "a rule needs id, allow or deny, and to");
    }
}

/* ---- Quotas --------------------------------------------------------------------------------- */

/* What a quota can count: what rules allow, one key at a time. */
static void load_quota_ops(struct load *l, struct pl_json *j, struct pl_quota *q)
{
    for (pl_json_array(j); pl_json_item(j);) {
        struct pl_span word;
        pl_json_plain(j, &word);
        enum pl_op op = pl_op_of(word);
        if (op == PL_OP_NONE)
            pl_load_refuse(l->why, j, PL_FAIL(POLICY_NAME), "there is no operation `%s`",
                           pl_shown(word).text);
        else if (pl_op_row(op)->ruled != PL_RULED_OPERATIONS || op == PL_OP_LIST)
            pl_load_refuse(
                l->why, j, PL_FAIL(POLICY_VALUE),
                "a quota cannot count `%s`: it counts operations that rules allow, except list",
                pl_op_row(op)->word);
        q->ops |= PL_OP_BIT(op);
    }
    if (q->ops == 0)
        pl_load_refuse(l->why, j, PL_FAIL(POLICY_VALUE),
                       "a quota needs at least one operation in `ops`");
}

static void load_quota_id(struct load *l, struct pl_json *j, struct pl_quota *q)
{
    struct pl_span s;
    pl_json_plain(j, &s);
    pl_load_name(l->why, j, s, q->id);
    for (const struct pl_quota *other = l->quota; other < q; other++) {
        if (pl_span_is(s, other->id))
            pl_load_refuse(
                l->why, j, PL_FAIL(POLICY_TWICE),
                "two quotas have the id `%s`: give each a unique id, which the log records", q->id);
    }
}

static void load_quota_max(struct load *l, struct pl_json *j, struct pl_quota *q)
{
    uint64_t n;
    pl_json_u53(j, UINT32_MAX, &n);
    if (n == 0)
        pl_load_refuse(l->why, j, PL_FAIL(POLICY_VALUE),
                       "a quota of 0 allows nothing: write 1 or more, or a deny rule");
    q->max = (uint32_t)n;
}

static void load_quota_per(struct load *l, struct pl_json *j, struct pl_quota *q)
{
    pl_load_duration(l->why, j, &q->per_s);
    if (q->per_s > 366 * 86400)
        pl_load_refuse(l->why, j, PL_FAIL(POLICY_VALUE), "a quota's `per` must be 1s to 366d");
}

static void load_quota_by(struct load *l, struct pl_json *j, struct pl_quota *q)
{
    struct pl_span s;
    pl_json_plain(j, &s);
    q->by_principal = pl_span_is(s, "principal");
    if (!q->by_principal && !pl_span_is(s, "key"))
        pl_load_refuse(l->why, j, PL_FAIL(POLICY_VALUE),
                       "by must be \"key\" (all uses together) or \"principal\"");
}

static const struct {
    const char *word;
    void (*load)(struct load *l, struct pl_json *j, struct pl_quota *q);
} quota_members[] = {{"id", load_quota_id},
                     {"ops", load_quota_ops},
                     {"max", load_quota_max},
                     {"per", load_quota_per},
                     {"by", load_quota_by}};
enum { QUOTA_MEMBERS = sizeof(quota_members) / sizeof(quota_members[0]) };

void pl_load_quotas(struct load *l, struct pl_json *j)
{
    for (pl_json_array(j); pl_json_item(j);) {
        if (l->p.quotas == PL_POLICY_QUOTAS) {
            pl_load_refuse(l->why, j, PL_FAIL(POLICY_LIMIT), "more than %u quotas",
                           PL_POLICY_QUOTAS);
            return;
        }
        struct pl_quota *q = &l->quota[l->p.quotas++];
        unsigned has = 0;
        struct pl_span key;
        for (pl_json_object(j); pl_json_key(j, &key);) {
            unsigned m = 0;
            while (m < QUOTA_MEMBERS && !pl_span_is(key, quota_members[m].word))
                m++;
            if (m == QUOTA_MEMBERS)
                pl_load_unknown(l->why, j, key, "a quota takes id, ops, max, per and by");
            else
                quota_members[m].load(l, j, q);
            has |= 1u << m;
        }
        if (has != (1u << QUOTA_MEMBERS) - 1)
            pl_load_refuse(l->why, j, PL_FAIL(JSON_MISSING),
                           "a quota needs id, ops, max, per and by");
    }
}

/* ---- Staging -------------------------------------------------------------------------------- */

void pl_load_staging(struct load *l, struct pl_json *j)
{
    bool by = false;
    struct pl_span key;
    for (pl_json_object(j); pl_json_key(j, &key); by = true) {
        if (!pl_span_is(key, "by"))
            pl_load_unknown(l->why, j, key, "`staging` takes only by");
        else if (pl_load_refs(l, j, true, &l->p.staging))
            pl_load_refuse(l->why, j, PL_FAIL(POLICY_WEAK),
                           "\"*\" is not allowed in staging: name the principals");
    }
    if (!by)
        pl_load_refuse(l->why, j, PL_FAIL(JSON_MISSING), "staging needs `by`");
}
