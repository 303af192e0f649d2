#include "client/repair/trial.h"
#include "policy/rights.h"
#include "threshold/threshold.h"

/* No protocol gives this text a meaning, and the signature is discarded. */
static const char sample[] = "pleiad drill";
/* The secret that an X25519 key shares with the base point is its own public key. */
static const uint8_t base_point[PL_X25519_BYTES] = {9};

struct trial {
    struct pl_health *report;
    struct pl_health_entry *entry;
    struct pl_hsm_key *key;
    enum pl_hsm_op op;
    struct pl_hsm_result *blob; /* from the first wrap that succeeded */
};

static void trial_end(struct trial *t)
{
    pl_hsm_result_free(t->blob);
    pl_hsm_key_close(t->key);
}

static struct pl_bytes input_of(const struct trial *t)
{
    if (t->op == PL_HSM_AGREE)
        return (struct pl_bytes){base_point, sizeof(base_point)};
    return t->op == PL_HSM_UNWRAP ? (struct pl_bytes){t->blob->bytes, t->blob->n}
                                  : (struct pl_bytes){sample, sizeof(sample) - 1};
}

/* The call verifies each part and the result, and marks a member whose part is wrong. */
static bool succeeds(struct trial *t, pl_member_set group)
{
    const struct pl_hsm_options options = PL_HSM_OPTIONS(.deadline_ms = t->report->deadline_ms);
    const struct pl_hsm_call call = {.op = t->op, .data = input_of(t), .options = &options};
    struct pl_hsm_result *r = NULL;
    t->key->excluded = ~group;
    t->key->lagging = 0;
    const bool correct = pl_hsm_run(t->key, &call, &r) == PL_OK && !t->key->lagging;
    if (correct && t->op == PL_HSM_WRAP && !t->blob)
        t->blob = r;
    else
        pl_hsm_result_free(r);
    return correct;
}

/* Member `first`, and the next ones of `from` in a circle. */
static pl_member_set group_of(size_t first, pl_member_set from, unsigned size)
{
    pl_member_set group = (pl_member_set)1 << first;
    for (size_t i = 1; i < PL_MEMBERS_MAX && pl_members_count(group) < size; i++)
        group |= from & (pl_member_set)1 << (first + i) % PL_MEMBERS_MAX;
    return group;
}

/* Each group is just large enough, so its success proves all of its members. One that has not been
 * in a successful group is then tried with proven ones, where a failure is its own. */
static void try_members(struct trial *t, enum pl_hsm_op op, pl_member_set members, unsigned size)
{
    pl_member_set proven = 0;
    t->op = op;
    if (pl_members_count(members) < size)
        return;
    for (int pass = 0; pass < 2; pass++)
        for (size_t i = 0; i < t->entry->key.holders; i++) {
            const pl_member_set group = group_of(i, pass ? proven : members, size);
            if (((members & ~proven) >> i & 1) && pl_members_count(group) == size &&
                succeeds(t, group))
                proven |= group;
        }
    for (size_t i = 0; i < t->entry->key.holders; i++) {
        struct pl_holder_health *v = &t->entry->copy[i].holder;
        if (!(members >> i & 1))
            continue;
        v->exercised = proven >> i & 1;
        if (!v->exercised)
            pl_holder_fail(v, PL_FAIL(THRESHOLD_PART),
                           proven ? "a trial use fails with it, and succeeds without it"
                                  : "a trial use fails with every group of members that was tried");
    }
}

/* The ready members at which the caller may do this, and no quota would count it. */
static pl_member_set free_to_use(const struct pl_health_entry *e, const struct pl_survey *s,
                                 enum pl_op op)
{
    pl_member_set members = 0;
    for (size_t i = 0; i < s->n; i++)
        if (e->copy[i].holder.ready && pl_observed_allows(&s->at[i], pl_op_row(op)->word) &&
            s->at[i].policy && !(pl_policy_counted_ops(s->at[i].policy) & PL_OP_BIT(op)))
            members |= (pl_member_set)1 << i;
    return members;
}

pl_err pl_health_exercise_members(struct pl_health *h, struct pl_health_entry *e,
                                  const struct pl_survey *s, struct pl_span descriptor)
{
    struct trial t PL_CLEANUP(trial_end) = {.report = h, .entry = e};
    const unsigned k = e->key.threshold;
    PL_TRY(pl_hsm_key_load(&t.key, h->hsm, descriptor.p, descriptor.n, NULL));
    if (pl_type_has(pl_hsm_row(t.key), PL_OP_SIGN))
        try_members(&t, PL_HSM_SIGN, free_to_use(e, s, PL_OP_SIGN), e->need.to_use);
    else if (t.key->type == PL_KEY_X25519)
        try_members(&t, PL_HSM_AGREE, free_to_use(e, s, PL_OP_AGREE), k);
    else
        try_members(&t, PL_HSM_WRAP, free_to_use(e, s, PL_OP_WRAP), k + 1);
    if (t.blob)
        try_members(&t, PL_HSM_UNWRAP, free_to_use(e, s, PL_OP_UNWRAP), k);
    pl_hsm_enter();
    return PL_OK;
}
