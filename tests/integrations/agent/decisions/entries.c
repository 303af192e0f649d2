/* What the record of a KV path protects: its name, its mount's state, and the keys that it needs.
 */
#include "rows.h"

#include "client/kv/wrapped.h"

static uint64_t era;
#define pl_kv_era(anchor) era
#include "client/kv/mount.c" // NOLINT(bugprone-suspicious-include)

static struct pl_kv_entry *new_entry(void)
{
    struct agent_session *session PL_CLEANUP(agent_session_put) = agent_session_get();
    struct pl_kv_entry *e = NULL;
    FUZZ_CHECK(pl_kv_entry_open(&e, session->kv, "kv/a", NULL) == PL_OK);
    return e;
}

static void add_value(struct pl_kv_entry *e, const char *key, uint16_t key_version)
{
    const struct pl_kv_slot slot = {.version = (uint32_t)e->slots.n + 1,
                                    .sealed.method = PL_KV_WRAPPED,
                                    .key = pl_span_str(key),
                                    .key_version = key_version};
    CHECK_OK(pl_kv_slots_add(&e->slots, slot));
}

static struct pl_value record_of(const struct pl_kv_entry *e)
{
    struct pl_value v = {.ballot = {1, 1}, .policy = "kv", .plain = pl_wr_heap(1024)};
    memcpy(v.name, e->cell.name, sizeof(v.name));
    CHECK_OK(pl_kv_entry_write_guarded(&v.plain, e));
    v.payload = pl_wr_span(&v.plain);
    return v;
}

TEST(a_record_serves_only_its_own_path_and_format)
{
    struct pl_kv_entry *e PL_CLEANUP(pl_kv_entry_cleanup) = new_entry();
    add_value(e, "a", 1);
    struct pl_value own PL_CLEANUP(pl_value_free) = record_of(e);
    e->path[3] = 'b';
    struct pl_value moved PL_CLEANUP(pl_value_free) = record_of(e);
    CHECK_OK(pl_kv_entry_parse(e, &own));
    CHECK_ERR(pl_kv_entry_parse(e, &moved), RECORD_ALTERED);
    own.plain.p[0] = 1;
    CHECK_ERR(pl_kv_entry_parse(e, &own), RECORD_ALTERED);
}

/* The lowest version of the key that the value needs among four vaults, or 0. */
static uint32_t lowest_needed(const struct pl_value *v, const struct pl_listed *newest,
                              const char *key)
{
    struct pl_kv_entry *reader PL_CLEANUP(pl_kv_entry_cleanup) = new_entry();
    struct pl_wr noted PL_CLEANUP(pl_wr_free) = pl_wr_heap(1024);
    static const struct pl_register reg = {.n = 4};
    struct pl_kv_need need = {0};
    uint32_t lowest = 0;
    pl_kv_needs_note(&noted, reader, newest, v);
    for (struct pl_rd r = pl_rd(pl_wr_span(&noted)); pl_kv_needs_next(&need, &r, &reg);)
        if (strcmp(need.key, key) == 0 && (!lowest || need.version < lowest))
            lowest = need.version;
    return lowest;
}

TEST(a_secret_needs_the_keys_of_all_its_values_until_a_majority_has_replaced_it)
{
    static const struct pl_listed replaced = {.ballot = {1, 2}, .holders = 7};
    static const struct pl_listed rows[] = {
        {"the newest", .ballot = {1, 1}, .holders = 7},
        {"half", .ballot = {1, 2}, .holders = 3},
        {"doubted", .ballot = {1, 2}, .holders = 7, .doubted = true},
        {"joint", .ballot = {1, 2}, .holders = 7, .joint = true},
    };
    struct pl_kv_entry *e PL_CLEANUP(pl_kv_entry_cleanup) = new_entry();
    CHECK_OK(pl_kv_entry_announce(e, &(struct pl_sealed){.method = PL_KV_WRAPPED}));
    add_value(e, "a", 3);
    add_value(e, "a", 4);
    add_value(e, "a", 2);
    add_value(e, "b", 5);
    struct pl_value v PL_CLEANUP(pl_value_free) = record_of(e);
    CHECK(lowest_needed(&v, &replaced, "a") == 0);
    for (EACH_ROW(row, rows))
        CHECK_NAMED(row->name,
                    lowest_needed(&v, row, "a") == 2 && lowest_needed(&v, row, "b") == 5);
}

TEST(an_announcement_lasts_five_minutes)
{
    struct pl_kv_entry *e PL_CLEANUP(pl_kv_entry_cleanup) = new_entry();
    rows_reset_date();
    add_value(e, "a", 1);
    CHECK_OK(pl_kv_entry_announce(e, &(struct pl_sealed){.method = PL_KV_WRAPPED}));
    CHECK_OK(pl_kv_entry_announce(e, &(struct pl_sealed){.method = PL_KV_SPLIT}));
    rows_wait_s(300);
    CHECK(!pl_kv_entry_expire_parts(e) && !pl_kv_entry_expire(e) && !pl_kv_slot_of(e, 0));
    rows_wait_s(1);
    CHECK(pl_kv_entry_expire_parts(e) && e->slots.n == 2);
    CHECK(pl_kv_entry_expire(e) && e->slots.n == 1 && pl_kv_slot_of(e, 1));
}

TEST(a_version_is_never_added_twice)
{
    struct pl_kv_entry *e PL_CLEANUP(pl_kv_entry_cleanup) = new_entry();
    add_value(e, "a", 1);
    e->adding = &(struct pl_sealed){.method = PL_KV_WRAPPED};
    CHECK_ERR(pl_kv_add(e, 0), CALL_ARGUMENT);
    CHECK_ERR(pl_kv_add(e, 1), CALL_ARGUMENT);
    CHECK_OK(pl_kv_add(e, 2));
    CHECK_ERR(pl_kv_add(e, 3), CALL_ARGUMENT);
}

TEST(a_mounts_state_never_goes_back_and_hides_no_old_secret)
{
    struct pl_kv_entry *e PL_CLEANUP(pl_kv_entry_cleanup) = new_entry();
    struct pl_kv_mount_terms terms = {.state = PL_KV_MIGRATING};
    const struct pl_kv_slot split = {.version = 1, .sealed.method = PL_KV_SPLIT};
    const struct pl_kv_mount mount = {.state = PL_KV_NEW, .policy = "other"};
    e->mount.state = PL_KV_NEW;
    CHECK(set_mount(&terms, e) == PL_OK && e->mount.state == PL_KV_NEW);
    CHECK_OK(pl_kv_mount_discard_plain(&mount, e));
    CHECK_OK(pl_kv_slots_add(&e->slots, split));
    CHECK_ERR(set_mount(&terms, e), STATE);
    CHECK_ERR(pl_kv_mount_discard_plain(&mount, e), CALL_ARGUMENT);
    e->slots.n = 0;
    CHECK_OK(pl_kv_set_metadata(e, (struct pl_bytes){"{}", 2}));
    CHECK_ERR(pl_kv_mount_discard_plain(&mount, e), CALL_ARGUMENT);
}

TEST(a_mounts_cached_state_ends_with_its_age_or_a_restore)
{
    struct pl_kv kv = {.caches = PTHREAD_MUTEX_INITIALIZER};
    struct pl_kv_entry own = {.path = "kv/", .policy = "p", .mount.state = PL_KV_NEW};
    const struct pl_kv_entry secret = {.path = "kv/a"};
    struct pl_kv_mount m;
    for (era = 0; era < 2; era++) {
        const char *key = era ? "second" : "first";
        CHECK(!pl_kv_mount_recall(&m, &kv, "kv/a", INT64_MAX) && !m.state);
        own.mount.key = pl_span_str(key);
        pl_kv_mount_note(&kv, &own);
        CHECK(!pl_kv_mount_recall(&m, &kv, "kv/a", -1));
        rows_wait_ms(10);
        pl_kv_mount_note(&kv, &secret);
        CHECK(!pl_kv_mount_recall(&m, &kv, "k/a", 10) && !pl_kv_mount_recall(&m, &kv, "kv2/a", 10));
        CHECK(pl_kv_mount_recall(&m, &kv, "kv/a", 10) && m.state == PL_KV_NEW);
        CHECK(strcmp(m.key, key) == 0 && strcmp(m.policy, "p") == 0);
        CHECK(!pl_kv_mount_recall(&m, &kv, "kv/a", 9));
    }
    era = 0;
    pl_kv_mounts_free(&kv);
}
