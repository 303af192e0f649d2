/* KV values that have left their records; see core/vault/records/kv_lock.h. */
#include "record_world.h"

static bool shows_no_pass(void)
{
    static const uint8_t blank[3];
    page = pl_wr_heap(PL_VALUES_PAGE_BYTES);
    const bool hides = CHECK(adds_last_entry() && page.n > 4) && page.p[page.n - 4] == 'b' &&
                       memcmp(page.p + page.n - 3, blank, sizeof(blank)) == 0;
    pl_wr_free(&page);
    return hides;
}

TEST(a_logged_value_lacks_its_passes)
{
    answers_of(write_secret, shows_no_pass);
    YES(header.pass_bytes = 3, encode(), done());
    NO(done());
    rows_of(write_secret, perform);
    ROW(RECORD_FORM, header.pass_bytes = 4, encode());
}

static void with_locks(enum pl_record_locks locks)
{
    header.locks = locks;
    encode();
}

static void upgraded(void)
{
    roster->safe_defaults = true;
    mark();
}

/* The vault gets an unlocked record under this policy, and is then upgraded. */
static void had_unlocked(const char *policy, enum pl_record_locks locks)
{
    const struct pl_register_call before = call;
    const struct pl_record_header own = header;
    call.rights.policy[0] = policy;
    CLEAR(header.policy);
    memcpy(header.policy, policy, strlen(policy));
    call.m.id[0] = header.id[0] = 9;
    call.m.address[0] = 9;
    roster->safe_defaults = false;
    with_locks(locks);
    CHECK(is_granted());
    roster->safe_defaults = true;
    call = before;
    header = own;
}

static void write_unlocked(void)
{
    write_secret();
    upgraded();
    with_locks(PL_LOCKS_NONE);
}

TEST(a_writer_cannot_bring_unlocked_records_back)
{
    rows_of(write_unlocked, perform);
    ROW(RECORD_WRITER, UNCHANGED);
    ROW(RECORD_WRITER, with_locks(PL_LOCKS_MIXED));
    ROW(RECORD_WRITER, had_unlocked("other", PL_LOCKS_NONE));
    ROW(OK, had_unlocked("billing", PL_LOCKS_NONE));
    ROW(OK, with_locks(PL_LOCKS_ALL));
    ROW(OK, removes());
    ROW(OK, copies());
    ROW(OK, roster->safe_defaults = false);
}

static struct pl_api_use unwrapped[2];
static uint8_t kv_context[PL_KV_CONTEXT_WITH_PASS];

static void context_has(size_t bytes) { unwrapped[1].context = pl_span(kv_context, bytes); }

/* The first item always has its pass. */
static void unwrap_values(void)
{
    write_secret();
    upgraded();
    add_kv_key(PL_STATE_ACTIVE);
    t.record = copy;
    kv_context[PL_KV_CONTEXT_LOCKED] = 1;
    CHECK_OK(pl_kv_lock_for(kv_context + PL_KV_CONTEXT_BYTES, w.c,
                            pl_span(kv_context + PL_KV_CONTEXT_LOCKED, PL_KV_PASS_BYTES)));
    unwrapped[0] = unwrapped[1] = (struct pl_api_use){.context = PL_ARR(kv_context)};
    t.use.item = unwrapped;
    t.use.items = 2;
}

static pl_err check_unwrap(void)
{
    struct use_state s = {.error = PL_OK};
    PL_TRY(pl_kv_key_prepare_use(&s, w.c, unwrapped[1].context));
    PL_TRY(s.error);
    return pl_kv_check_unwrap(v, &t);
}

static void approved_by(enum person who) { signed_by(who, PL_TYP_APPROVAL, EARLIEST); }

static void converts_unlocked(void)
{
    call.m.id[0] = header.id[0] = 9;
    call.m.round += 2;
    with_locks(PL_LOCKS_ALL);
    CHECK(is_granted());
}

TEST(a_value_without_its_pass_needs_the_quorum)
{
    rows_of(unwrap_values, check_unwrap);
    ROW(OK, UNCHANGED);
    ROW(BLOB_CONTEXT, ALTER(kv_context));
    ROW(BLOB_CONTEXT, kv_context[PL_KV_CONTEXT_LOCKED - 1] ^= 1);
    ROW(TEAM_ROLE, unwrapped[1].has_iv = true);
    for (size_t n = PL_KV_CONTEXT_BYTES; n <= PL_KV_CONTEXT_LOCKED; n += PL_KV_LOCK_BYTES) {
        ROW(TEAM_ROLE, context_has(n));
        ROW(TEAM_ROLE, context_has(n), as(ADMIN));
        ROW(TEAM_ROLE, context_has(n), as(ADMIN), approved_by(ADMIN));
        ROW(TEAM_ROLE, context_has(n), approved_by(ADMIN), approved_by(MAINTAINER));
        ROW(TEAM_ROLE, context_has(n), approved_by(ADMIN), approved_by(CREATOR));
        ROW(OK, context_has(n), approved_by(ADMIN), approved_by(OTHER_ADMIN));
        ROW(OK, context_has(n), as(ADMIN), approved_by(OTHER_ADMIN));
        ROW(OK, context_has(n), asks(PL_OP_WRAP));
    }
    ROW(TEAM_ROLE, context_has(PL_KV_CONTEXT_LOCKED), roster->safe_defaults = false);
    ROW(TEAM_ROLE, context_has(PL_KV_CONTEXT_LOCKED), had_unlocked("billing", PL_LOCKS_NONE));
}

static void unwrap_unlocked(void)
{
    unwrap_values();
    context_has(PL_KV_CONTEXT_BYTES);
}

TEST(an_unlocked_value_needs_the_quorum_once_its_policy_has_no_live_one)
{
    rows_of(unwrap_unlocked, check_unwrap);
    ROW(OK, roster->safe_defaults = false);
    ROW(OK, had_unlocked("billing", PL_LOCKS_NONE));
    ROW(OK, had_unlocked("billing", PL_LOCKS_MIXED));
    ROW(TEAM_ROLE, had_unlocked("billing", PL_LOCKS_NONE), converts_unlocked());
    ROW(TEAM_ROLE, had_unlocked("other", PL_LOCKS_NONE));
    ROW(OK, had_unlocked("other", PL_LOCKS_NONE), ALTER(copy->birth.provenance.policy));
}
