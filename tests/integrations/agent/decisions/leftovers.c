/* Which parts of KV values a repair or an agent destroys. The two files that decide it are
 * compiled here with doubles for what they read and destroy. */
#include "rows.h"

#include "client/custody/custody.h"
#include "client/kv/wrapped.h"

static const struct situation {
    const char *name;
    bool is_destroyed;
    bool is_guarded, is_removed, is_uncommitted, is_dry_run, was_abandoned;
    enum { UNLISTED, NUMBERED, ANNOUNCED, EXPIRED, NUMBERED_MEANWHILE } slot;
    struct pl_copy second_copy;
} *now;

static const struct pl_sealed sealed = {PL_KV_SPLIT, 1, {1}};
static bool has_destroyed;

static pl_err read_entry(struct pl_kv_entry *e, bool again)
{
    const bool has_number = now->slot == NUMBERED || (again && now->slot == NUMBERED_MEANWHILE);
    const struct pl_kv_slot slot = {has_number, START_S - (now->slot != ANNOUNCED),
                                    .sealed = sealed};
    e->policy[0] = now->is_guarded ? 'p' : '\0';
    e->cell.value.name[0] = 'a';
    e->cell.value.removed = now->is_removed;
    e->cell.committed = !now->is_uncommitted;
    e->slots.n = 0;
    return now->slot == UNLISTED ? PL_OK : pl_kv_slots_add(&e->slots, slot);
}

static pl_err survey_copies(struct pl_custody *c)
{
    static struct pl_copy copies[2];
    c->plan.copy = copies;
    c->plan.copy[0] = (struct pl_copy){.role = PL_ROLE_HOLDER, .state = PL_COPY_ACTIVE};
    c->plan.copy[1] = now->second_copy;
    c->plan.n = 2;
    return PL_OK;
}

static void close_nothing(const struct pl_custody *c) { (void)c; }

static pl_err destroy_part(void)
{
    has_destroyed = true;
    return PL_OK;
}

#define pl_kv_entry_read(e)         read_entry(e, false)
#define pl_kv_entry_load(e)         read_entry(e, true)
#define pl_kv_entry_store(e)        PL_OK
#define pl_custody_open(c, run, ...) ((void)(run), (void)(__VA_ARGS__), PL_OK)
#define pl_custody_survey           survey_copies
#define pl_custody_close            close_nothing
#define pl_sealed_discard_part(...) destroy_part()
#define pl_kv_part_write(...)       destroy_part()
#include "client/kv/compat/collect.c" // NOLINT(bugprone-suspicious-include)
#include "client/kv/tidy.c"           // NOLINT(bugprone-suspicious-include)

/* Returns the name of the part. */
static const char *enter(const struct situation *situation)
{
    char name[PL_HSM_NAME_MAX + 1];
    now = situation;
    has_destroyed = false;
    rows_reset_date();
    pl_kv_part_name(name, rows_text("kv-%040d", 0), sealed.id, 0);
    return rows_text("%s", name);
}

TEST(a_repair_destroys_only_a_split_value_that_its_writer_has_given_up)
{
    static const struct situation rows[] = {
        {"in use", false, .slot = NUMBERED},
        {"being written", false, .slot = ANNOUNCED},
        {"expired", true, .slot = EXPIRED},
        {"finished during the repair", false, .slot = NUMBERED_MEANWHILE},
        {"finished after the listing", false, .slot = NUMBERED, .was_abandoned = true},
        {"abandoned", true, .was_abandoned = true},
        {"abandoned at a minority", false, .was_abandoned = true, .is_uncommitted = true},
        {"abandoned, in a dry run", false, .was_abandoned = true, .is_dry_run = true},
        {"converted", true, .slot = EXPIRED, .is_guarded = true},
        {"converted, in a dry run", false, .slot = EXPIRED, .is_guarded = true, .is_dry_run = true},
        {"not converted", false, .is_guarded = true},
        {"a silent holder", false, .second_copy.role = PL_ROLE_HOLDER},
        {"frozen", false, .second_copy = {.role = PL_ROLE_HOLDER, .state = PL_COPY_FROZEN}},
        {"deleted", true, .second_copy = {.role = PL_ROLE_HOLDER, .state = PL_COPY_DELETED}},
        {"absent", true, .second_copy = {.role = PL_ROLE_HOLDER, .state = PL_COPY_ABSENT}},
        {"absent elsewhere", false,
         .second_copy = {.role = PL_ROLE_FORMER, .state = PL_COPY_ABSENT}},
    };
    struct agent_session *session PL_CLEANUP(agent_session_put) = agent_session_get();
    struct pl_run run = {.hsm = session->hsm};
    for (EACH_ROW(row, rows)) {
        const struct pl_kv_slots abandoned = {&(struct pl_kv_slot){.sealed = sealed},
                                              row->was_abandoned};
        enum pl_kv_part verdict;
        CHECK_NAMED_CODE(
            row->name, pl_kv_collect_part(&verdict, &run, enter(row), &abandoned, row->is_dry_run),
            row->is_uncommitted ? PL_E_RECORD_FEW : PL_E_OK);
        CHECK_NAMED(row->name, has_destroyed == row->is_destroyed);
    }
}

TEST(an_agent_removes_only_a_part_that_no_entry_can_need)
{
    static const struct situation rows[] = {
        {"in use", false, .is_guarded = true, .slot = NUMBERED},
        {"being written", false, .is_guarded = true, .slot = ANNOUNCED},
        {"being converted", false, .is_guarded = false},
        {"dropped", true, .is_guarded = true},
        {"removed", true, .is_removed = true},
    };
    struct agent_session *session PL_CLEANUP(agent_session_put) = agent_session_get();
    for (EACH_ROW(row, rows)) {
        CHECK_OK(tidy_record(&(struct pl_kv_writer){.kv = session->kv}, enter(row)));
        CHECK_NAMED(row->name, has_destroyed == row->is_destroyed);
    }
}
