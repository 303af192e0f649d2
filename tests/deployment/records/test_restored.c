/* Which records and wanted states prevail after a restore. */
#include "client/records/sync/restored.c" /* NOLINT(bugprone-suspicious-include) */
#include "tests/client/rows.h"

enum { EARLIER = 4, EQUAL, LATER };

static struct side recorded, known;
static struct pl_api_wanted result;

/* The record's wanted state, and a folder's with this serial. */
static void sides(uint64_t serial)
{
    static struct draft d;
    client_reset();
    draft_begin(&d, "db", PL_KEY_RAW_SHARE, 2, 3);
    recorded = known = (struct side){.key = draft_text(&d),
                                     .has_wanted = true,
                                     .m = {.serial = EQUAL, .version = 5, .min_version = 2}};
    known.m.serial = serial;
}

static void states(uint64_t serial, const char *in_record, const char *in_folder)
{
    sides(serial);
    recorded.m.has_state = (recorded.m.state = in_record) != NULL;
    known.m.has_state = (known.m.state = in_folder) != NULL;
}

/* Checks the merged state after the restore's confirmation and before it, and keeps the latter. */
static bool gives(enum stop before, enum stop after)
{
    const struct pl_api_wanted confirmed = merged(&recorded, &known, true);
    result = merged(&recorded, &known, false);
    return stop_of(&result) == before && stop_of(&confirmed) == after;
}

static void new_policy(struct side *s)
{
    s->m.has_policy = true;
    s->m.policy[31] = s == &known ? 2 : 1;
}

TEST(a_restore_undoes_a_restriction_only_by_a_later_decision)
{
    for (uint64_t serial = EARLIER; serial <= LATER; serial++) {
        ROW(sides(serial), gives(RUNNING, RUNNING));
        ROW(states(serial, NULL, "freeze"), gives(FROZEN, FROZEN));
        ROW(states(serial, NULL, "delete"), gives(REMOVED, REMOVED));
        ROW(states(serial, NULL, "destroy"), gives(REMOVED, REMOVED));
        ROW(states(serial, "delete", NULL), new_policy(&known),
            gives(REMOVED, REMOVED) && result.has_policy);
        ROW(sides(serial), known.m.min_version++,
            gives(RUNNING, FROZEN) && result.min_version == 3);
        ROW(sides(serial), recorded.m.min_version++,
            gives(RUNNING, RUNNING) && result.min_version == 3);
        ROW(sides(serial), known.m.version++, gives(RUNNING, RUNNING) && result.version == 6);
        ROW(sides(serial), recorded.m.version++, gives(RUNNING, RUNNING) && result.version == 6);
    }
    ROW(states(LATER, "freeze", "unfreeze"), gives(RUNNING, FROZEN) && result.serial == LATER);
    ROW(states(EQUAL, "freeze", "unfreeze"), gives(FROZEN, FROZEN));
    ROW(states(EARLIER, "freeze", "unfreeze"), gives(FROZEN, FROZEN));
    ROW(states(EARLIER, "restore", "delete"), gives(RUNNING, RUNNING));
    ROW(sides(LATER), new_policy(&recorded), gives(RUNNING, RUNNING) && result.serial == EQUAL);
    ROW(new_policy(&known), gives(RUNNING, FROZEN) && result.policy[31] == 2);
    ROW(known.m.serial = EQUAL, gives(RUNNING, RUNNING) && result.policy[31] == 1);
    ROW(known.m.serial = EARLIER, gives(RUNNING, RUNNING) && result.policy[31] == 1);
}

TEST(the_deletion_of_another_key_of_the_same_name_is_not_merged)
{
    static struct draft d;
    states(LATER, NULL, "delete");
    draft_begin(&d, "db", PL_KEY_RAW_SHARE, 2, 3);
    draft_make_other_key(&d);
    ROW(known.key = draft_text(&d), gives(RUNNING, RUNNING));
}

static struct pl_inherited inherited[2], *const newer = inherited, *const older = inherited + 1;

/* Two vaults have restored values of one name from different makers. */
static void rivals(void)
{
    *newer =
        (struct pl_inherited){.name = "db", .ballot.round = 2, .maker[PL_RECORD_MAKER - 1] = 1};
    *older = (struct pl_inherited){.name = "db", .ballot.round = 1};
}

static const struct pl_inherited *prevailing(void)
{
    struct pl_listing l = {.inherited = inherited, .inheritances = 2};
    pl_inherited_sort(&l);
    return pl_inherited_next(&l, &(size_t){0});
}

TEST(a_creators_restored_value_displaces_only_its_own_or_a_claim)
{
    ROW(rivals(), prevailing()->ballot.round == 1 && !prevailing()->doubted);
    ROW(rivals(), older->admin = newer->claim = true, prevailing()->ballot.round == 1);
    ROW(rivals(), newer->admin = true, prevailing()->ballot.round == 2);
    ROW(rivals(), older->claim = true, prevailing()->ballot.round == 2);
    ROW(rivals(), newer->maker[PL_RECORD_MAKER - 1] = 0, prevailing()->ballot.round == 2);
    ROW(rivals(), newer->doubted = true, prevailing()->doubted);
    ROW(rivals(), newer->admin = older->doubted = true, prevailing()->doubted);
}
