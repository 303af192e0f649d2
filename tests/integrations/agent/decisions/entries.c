/* What the record of a KV path protects: its name, its mount's state, and the keys that it needs.
 */
#include "rows.h"

#include "client/kv/wrapped.h"
#include "client/vault_list/team.h"

static uint64_t era;
#define pl_kv_era(anchor) era
#include "client/kv/mount.c" // NOLINT(bugprone-suspicious-include)

static struct pl_roster roster;
static typeof(pl_guarded_edit) edit_in_attempts;
#define pl_guarded_edit          edit_in_attempts
#define pl_anchor_roster(anchor) ((void)(anchor), &roster)
#include "client/kv/writer.c" // NOLINT(bugprone-suspicious-include)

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

TEST(settings_are_foreign_under_another_policy_or_before_their_migration)
{
    static const struct {
        const char *name;
        struct pl_kv_entry settings;
        uint8_t method;
        bool foreign;
    } rows[] = {
        {"the same policy", {.policy = "kv", .metadata.n = 1}, PL_KV_WRAPPED, false},
        {"a longer name", {.policy = "kv2", .metadata.n = 1}, PL_KV_WRAPPED, true},
        {"a shorter name", {.policy = "k"}, PL_KV_SPLIT, true},
        {"removed", {.policy = "kv2", .cell.value.removed = true}, PL_KV_WRAPPED, false},
        {"not migrated", {.metadata.n = 1}, PL_KV_WRAPPED, true},
        {"empty", {.metadata.n = 0}, PL_KV_WRAPPED, false},
        {"an old mount", {.metadata.n = 1}, PL_KV_SPLIT, false},
    };
    static typeof(*roster.approved.v) approved = {.name = "kv"};
    static struct pl_hsm hsm;
    struct pl_kv kv = {.hsm = &hsm};
    struct pl_kv_entry e = {.kv = &kv};
    roster.approved = (struct pl_approved_policies){.v = &approved, .n = 1};
    CHECK(!pl_kv_beside_is_foreign(&e));
    for (EACH_ROW(row, rows)) {
        e.beside = &row->settings;
        e.adding = &(struct pl_sealed){.method = row->method};
        CHECK_ROW(row, pl_kv_beside_is_foreign(&e) == row->foreign);
    }
    e.beside = &rows[0].settings;
    kv.own.digest[PL_SHA256_BYTES - 1] = 1;
    CHECK(pl_kv_beside_is_foreign(&e));
    roster.approved.n = 0;
}

static struct contest {
    const char *name;
    unsigned last, effective;
    unsigned failing_step; /* counted from 1 */
    unsigned code;
    bool keeps_parts;
    unsigned steps, reported, removals;
    char removed[PL_HSM_NAME_MAX + 1];
} contest;

/* The record has one value in one part, and the version is also its id. */
static struct pl_value record_with(unsigned version)
{
    struct pl_kv_entry *e PL_CLEANUP(pl_kv_entry_cleanup) = new_entry();
    add_value(e, "a", 1);
    e->slots.at->version = version;
    e->slots.at->sealed = (struct pl_sealed){PL_KV_WRAPPED, 1, {(uint8_t)version}};
    return record_of(e);
}

/* Attempt i finds version i + 1. */
static pl_err edit_in_attempts(struct pl_register *reg, struct pl_cell *cell, struct pl_edit *edit)
{
    (void)reg;
    if (edit->apply == set_part) {
        contest.removals++;
        memcpy(contest.removed, cell->name, sizeof(contest.removed));
        return PL_OK;
    }
    for (unsigned i = 0; i <= contest.last; i++) {
        struct pl_value now PL_CLEANUP(pl_value_free) = record_with(i + 1);
        struct pl_wr next PL_CLEANUP(pl_wr_free) = pl_wr_heap(1024);
        const pl_err e = edit->apply(edit->arg, &next, &now, i);
        PL_TRY(i == contest.effective ? e : PL_OK);
    }
    edit->effective = contest.effective;
    cell->value = record_with(contest.keeps_parts ? contest.effective + 1 : UINT8_MAX);
    return PL_OK;
}

static pl_err report_version(void *arg, struct pl_kv_entry *e)
{
    struct contest *c = arg;
    c->steps++;
    PL_REQUIRE(c->steps != c->failing_step, STATE);
    c->reported = e->slots.at->version;
    return PL_OK;
}

TEST(an_update_reports_and_tidies_the_attempt_that_took_effect)
{
    static const struct contest rows[] = {
        {"the only attempt", .last = 0},
        {"the first of two", .last = 1},
        {"the second of three", .last = 2, .effective = 1},
        {"the last of three", .last = 2, .effective = 2},
        {"the first of all", .last = PL_EDIT_ATTEMPTS - 1},
        {"the parts stay in use", .last = 1, .keeps_parts = true},
        {"a later attempt is refused", .last = 1, .failing_step = 2},
        {"the repetition fails", .last = 1, .failing_step = 3, .code = PL_E_RECORD_OUTCOME},
        {"the edit fails", .failing_step = 1, .code = PL_E_STATE},
    };
    for (EACH_ROW(row, rows)) {
        struct pl_kv_entry *e PL_CLEANUP(pl_kv_entry_cleanup) = new_entry();
        const struct pl_kv_update update = {.step = report_version, .arg = &contest};
        const uint8_t id[PL_KV_ID_BYTES] = {(uint8_t)(row->effective + 1)};
        char part[PL_HSM_NAME_MAX + 1];
        contest = *row;
        CHECK_CODE(row, pl_kv_update(&(struct pl_kv_writer){.kv = e->kv}, e, update));
        CHECK_ROW(row, contest.removals == (!row->code && !row->keeps_parts));
        if (row->code)
            continue;
        CHECK_ROW(row, contest.reported == row->effective + 1);
        CHECK_ROW(row, contest.steps == row->last + 1 + (row->effective != row->last));
        pl_kv_part_name(part, e->cell.name, id, 0);
        CHECK_ROW(row, row->keeps_parts || strcmp(contest.removed, part) == 0);
    }
}
