/* How the review of a restore gathers numbered holds, and what it concludes from them. */
#include "client/backup/later.h"
#include "client/inventory/health.h"

#include "deployment/team/rules/team_world.h"

#include <string.h>

static pl_err gather(size_t *out_holds, struct behaviour vaults)
{
    struct pl_later later PL_CLEANUP(pl_later_free) = {0};
    world_start(NULL, SPEC(0));
    world.vaults = vaults;
    struct pl_health *inventory = world_alloc(sizeof(*inventory));
    inventory->summary.members = 4;
    for (unsigned i = 0; i < inventory->summary.members; i++) {
        struct pl_health_vault *v = inventory->vault[i] = world_alloc(sizeof(*v));
        memcpy(v->place.vault_id, id_of_vault(i), PL_ID_BYTES);
        v->answered = i != 3;
        v->error = v->answered ? PL_OK : PL_FAIL(NET_CONNECT);
    }
    const pl_err e = pl_later_gather(&later, hsm_of('1'), inventory);
    *out_holds = later.vaults.n;
    return e;
}

TEST(a_review_needs_all_holds_of_each_vault_that_answers)
{
    size_t n = 0;
    CHECK(gather(&n, (struct behaviour){0}) == PL_OK && n == (size_t)4 * WORLD_PAGES);
    CHECK(gather(&n, (struct behaviour){.silent = 1 << 3}) == PL_OK &&
          n == (size_t)3 * WORLD_PAGES);
    CHECK(pl_err_code(gather(&n, (struct behaviour){.silent = 1 << 2})) == PL_E_KEYS_SOME);
    CHECK(pl_err_code(gather(&n, (struct behaviour){.withholding = 1 << 1})) == PL_E_KEYS_SOME);
}

/* A positive argument is the number of a freeze, and a negative one that of an unfreeze. */
static struct pl_numbered_set set_of(struct pl_numbered *room, int decision)
{
    *room = (struct pl_numbered){.subject = PL_NUMBERED_FROZEN,
                                 .number = (uint64_t)(decision < 0 ? -decision : decision),
                                 .result = {[3] = decision > 0}};
    return (struct pl_numbered_set){room, decision != 0};
}

static bool stays_frozen(int in_vaults, int stored)
{
    static const uint8_t handle[PL_HANDLE_BYTES];
    struct pl_numbered room[2];
    const struct pl_later later = {.vaults = set_of(&room[0], in_vaults),
                                   .stored = set_of(&room[1], stored)};
    return pl_review_by_numbers(&later, PL_ARR(handle), &(struct pl_copy){0}) != NULL;
}

TEST(a_missed_minimum_version_is_at_most_the_newest_of_the_copy)
{
    static const uint8_t handle[PL_HANDLE_BYTES];
    struct pl_numbered hold = {.subject = PL_NUMBERED_MIN_VERSION, .number = 1, .result = {0xff}};
    const struct pl_later later = {.stored = {&hold, 1}};
    const struct pl_copy copy = {.version = 3, .min_version = 1};
    CHECK(pl_later_freeze(&later, PL_ARR(handle), &copy, 0).missed_min_version == 3);
}

TEST(a_stored_hold_can_add_a_restriction_but_end_none)
{
    CHECK(!stays_frozen(0, 0));
    CHECK(stays_frozen(0, 1));
    CHECK(stays_frozen(-1, 2));
    CHECK(stays_frozen(-1, 1));
    CHECK(!stays_frozen(-2, 1));
    CHECK(stays_frozen(1, -2));
}
