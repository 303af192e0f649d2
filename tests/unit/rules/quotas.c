/* How the target of a rebuild limits the dates of the counts that it receives, and how replicas
 * divide a quota. */
#include "vault/quota.c" // NOLINT(bugprone-suspicious-include)

#include "team_world.h"

#define TWO_QUOTAS \
    "'quotas':[{'id':'a','ops':['unwrap'],'max':9,'per':'1h','by':'key'}," \
    "{'id':'b','ops':['unwrap'],'max':9,'per':'2h','by':'principal'}],'mutability'"

/* Clang's analyzer does not follow calls through these pointers. In pl_code_uses it would assume
 * that a call into code.c can turn a reading coder into a writing one, and report null pointers. */
static typeof(pl_code_uses) *volatile code_uses = pl_code_uses;
static typeof(pl_uses_limit) *volatile uses_limit = pl_uses_limit;

/* Each window of the policy begins at `begin_s`. A passkey's counter follows them. */
static struct pl_wr counts_from(const struct pl_policy *p, int64_t begin_s)
{
    struct uses *u = row_memory(sizeof(*u) + (PL_POLICY_PRINCIPALS + 2) * sizeof(struct window));
    struct pl_wr out = row_buffer();
    uint8_t id[WINDOW_ID];
    *u = (struct uses){.seen_s = EARLIEST};
    memset(id, 0xff, sizeof(id));
    charge(u, id, INT64_MAX, 7);
    for (size_t i = 0; begin_s && i <= pl_policy_principals(p); i++) {
        const struct pl_quota *q = pl_policy_quota(p, i > 0);
        CHECK_OK(window_id(env.crypto, id, q, i ? pl_policy_principal(p, i - 1) : NULL));
        charge(u, id, begin_s + q->per_s, 0);
    }
    code_uses(&(struct coder){.w = &out}, (void *)&u);
    return out;
}

/* With the time 0 there are no windows. */
static bool is_limited_to(int64_t given_s, int64_t expected_s)
{
    begin_row();
    const struct pl_policy *p = policy_with("'mutability'", TWO_QUOTAS)->policy;
    struct pl_wr given = counts_from(p, given_s), expected = counts_from(p, expected_s);
    return uses_limit(&given, &env, p) == PL_OK &&
           pl_span_eq(pl_wr_span(&given), pl_wr_span(&expected));
}

TEST(every_received_window_has_begun_by_now_and_keeps_its_count)
{
    rows_of(NULL, NULL);
    CHECK(is_limited_to(0, 0));
    CHECK(is_limited_to(LATEST - 1, LATEST - 1));
    CHECK(is_limited_to(LATEST, LATEST));
    CHECK(is_limited_to(LATEST + 1, LATEST));
    CHECK(is_limited_to(INT64_MAX / 2, LATEST));
}

static void has_second_replica(void)
{
    memcpy(copy->sealed + copy->sealed_n, ID_OF(PEER), HOLDER_BYTES);
    copy->holders_n = HOLDER_BYTES;
}

static bool serves_half(void) { return part_of(v, &t, 8) == 4; }

TEST(replicas_divide_a_quota_of_uses_or_exports)
{
    answers_of(has_second_replica, serves_half);
    YES(asks(PL_OP_UNWRAP));
    YES(asks(PL_OP_EXPORT));
    NO(asks(PL_OP_ROTATE));
}
