/* Which restored copies without a record stay frozen because of a surviving vault's list. */
#include "shelf.h"
#include "client/backup/unrecorded.c" // NOLINT(bugprone-suspicious-include)

/* How the survivor's copy differs from the restored one. */
struct survivor {
    const char *state, *frozen_by;
    int later_policy, later_minimum, later_generation;
    int lower_minimum, lower_policy;      /* subtracted from version 2 in both copies */
    int64_t created_later_s, uncertain_s; /* the second lengthens both times of creation */
    bool share, other_handle, other_policy, unreadable_policy, unreadable_own_policy;
    bool has_unchanged_twin, freeze_is_pending;
    struct pl_numbered hold; /* of a later backup, about the restored copy */
};

static bool is_pending, is_frozen;
static char told[200]; /* the body of the freeze */

static pl_err respond(struct pl_wr *out, struct pl_round *round, size_t i)
{
    (void)i;
    is_frozen = strcmp(round->path, "/freeze") == 0 && round->replica->place.vault_id[0] == 11;
    (void)snprintf(told, sizeof(told), "%.*s", (int)round->body.n, (const char *)round->body.p);
    pl_wr_str(out, is_pending ? "{\"pending\":true}" : "{\"pending\":false}");
    return PL_OK;
}

static void ignore(void *arg, const char *key, const char *text, pl_err e)
{
    (void)arg, (void)key, (void)text, (void)e;
}

static pl_err review_beside(struct survivor s)
{
    const struct pl_replica restored = {.place.vault_id = {11}},
                            surviving = {.place.vault_id = {4}};
    const struct pl_review_order order = {
        .vault = &(struct pl_restored){.vault_id = {11}}, .vaults = 1, .report = ignore};
    s.hold.tag[0] = 5;
    const struct pl_later later = {.stored = {&s.hold, s.hold.number}, .vaults_remember = true};
    struct lists l PL_CLEANUP(lists_free) = {.order = &order,
                                             .later = &later,
                                             .recorded = &(struct pl_wr){0},
                                             .memory = pl_wr_heap(4096)};
    const struct pl_api_key_item own = {.handle = {5},
                                        .type = s.share ? "raw_share" : "ed25519",
                                        .state = "frozen",
                                        .has_frozen_by = true,
                                        .frozen_by = "restore",
                                        .has_policy_common = !s.unreadable_own_policy,
                                        .policy_common = {1},
                                        .policy_version = (uint64_t)(2 - s.lower_policy),
                                        .version = 4,
                                        .min_version = (uint64_t)(2 - s.lower_minimum)};
    struct pl_api_key_item other = own, twin = own;
    other.handle[0] = s.share || s.other_handle ? 4 : 5;
    other.state = s.state ? s.state : "active";
    other.frozen_by = s.frozen_by;
    other.has_policy_common = !s.unreadable_policy;
    other.policy_common[31] = s.other_policy;
    other.policy_version += (uint64_t)s.later_policy;
    other.min_version += (uint64_t)s.later_minimum;
    twin.handle[0]++;
    twin.state = "active";
    add_copy(&l, &surviving, &other);
    add_copy(&l, &restored, &own);
    add_copy(&l, &surviving, &twin);
    l.copy = (void *)l.memory.p;
    l.copies = 2u + s.has_unchanged_twin;
    l.copy[0].described = l.copy[1].described = l.copy[2].described = true;
    l.copy[0].generation = (uint64_t)s.later_generation;
    l.copy[0].earliest_s = l.copy[0].latest_s = s.created_later_s;
    l.copy[0].latest_s += s.uncertain_s;
    l.copy[1].latest_s += s.uncertain_s;
    shelf.answer = respond;
    is_pending = s.freeze_is_pending;
    is_frozen = false;
    CHECK(l.copy[1].awaits && !l.copy[0].awaits);
    return review_copy(&l, &l.copy[1], "key");
}
#define REVIEW(...)       review_beside((struct survivor){__VA_ARGS__})
#define STAYS_FROZEN(...) CHECK(REVIEW(__VA_ARGS__) == PL_OK && is_frozen)
#define SERVES(...)       CHECK(REVIEW(__VA_ARGS__) == PL_OK && !is_frozen)

TEST(an_unrecorded_replica_follows_the_survivor)
{
    SERVES(.state = "active");
    STAYS_FROZEN(.state = "deleted");
    STAYS_FROZEN(.state = "frozen");
    STAYS_FROZEN(.state = "frozen", .frozen_by = "request");
    SERVES(.state = "frozen", .frozen_by = "restore");
    SERVES(.state = "frozen", .other_handle = true);
    STAYS_FROZEN(.other_policy = true);
    STAYS_FROZEN(.unreadable_policy = true, .later_policy = 1);
    SERVES(.unreadable_policy = true);
    STAYS_FROZEN(.later_minimum = 1);
    SERVES(.later_minimum = -1);
    CHECK_ERR(REVIEW(.state = "frozen", .freeze_is_pending = true), WITNESSES_AWAY);
}

#define HOLD(about, ...) .hold = {.subject = PL_NUMBERED_##about, .number = 1, .result = {__VA_ARGS__}}

TEST(an_unrecorded_copy_follows_the_numbered_holds)
{
    for (int share = 0; share < 2; share++) {
        STAYS_FROZEN(.share = share, HOLD(FROZEN, [3] = 1));
        SERVES(.share = share, HOLD(FROZEN, 0));
        STAYS_FROZEN(.share = share, HOLD(DELETED, [3] = 1));
        SERVES(.share = share, HOLD(POLICY, 1));
        STAYS_FROZEN(.share = share, HOLD(POLICY, 2));
        CHECK(strstr(told, "\"missed_policy\":\"02"));
    }
    SERVES(HOLD(MIN_VERSION, [3] = 2));
    STAYS_FROZEN(HOLD(MIN_VERSION, [3] = 3));
    CHECK(strstr(told, "\"missed_min_version\":3"));
}

TEST(the_vault_is_told_of_the_versions_that_a_survivor_has_retired)
{
    STAYS_FROZEN(.later_minimum = 1);
    CHECK(strstr(told, "\"missed_min_version\":3"));
    STAYS_FROZEN(.state = "frozen");
    CHECK(!strstr(told, "missed"));
}

#define FROZEN_SHARE .share = true, .state = "frozen"

TEST(an_unrecorded_share_follows_those_that_are_alike)
{
    SERVES(.share = true);
    STAYS_FROZEN(FROZEN_SHARE, .created_later_s = 120);
    STAYS_FROZEN(FROZEN_SHARE, .created_later_s = -120);
    SERVES(FROZEN_SHARE, .created_later_s = 121);
    SERVES(FROZEN_SHARE, .created_later_s = -121);
    STAYS_FROZEN(FROZEN_SHARE, .created_later_s = 130, .uncertain_s = 10);
    STAYS_FROZEN(FROZEN_SHARE, .created_later_s = -130, .uncertain_s = 10);
    STAYS_FROZEN(FROZEN_SHARE, .other_policy = true, .later_policy = -1);
    SERVES(FROZEN_SHARE, .later_generation = 1);
    SERVES(FROZEN_SHARE, .other_policy = true);
    STAYS_FROZEN(.share = true, .other_policy = true, .later_policy = 1);
    SERVES(.share = true, .other_policy = true, .later_policy = -1);
    CHECK_ERR(REVIEW(FROZEN_SHARE, .has_unchanged_twin = true), KEYS_SOME);
}

TEST(the_first_restriction_of_an_unrecorded_copy_counts)
{
    for (int share = 0; share < 2; share++) {
        SERVES(.share = share, .lower_minimum = 1, .lower_policy = 1);
        STAYS_FROZEN(.share = share, .lower_minimum = 1, .later_minimum = 1);
        SERVES(.share = share, .lower_minimum = 2, .later_minimum = 2);
        SERVES(.share = share, .later_minimum = -2);
        STAYS_FROZEN(.share = share, .lower_policy = 1, .later_policy = 1, .other_policy = true);
        STAYS_FROZEN(.share = share, .lower_policy = 1, .later_policy = 1,
                     .unreadable_policy = true);
        STAYS_FROZEN(.share = share, .lower_policy = 1, .later_policy = 1,
                     .unreadable_own_policy = true);
        SERVES(.share = share, .unreadable_own_policy = true);
        SERVES(.share = share, .later_policy = 1);
        STAYS_FROZEN(.share = share, .lower_minimum = 2, .state = "deleted");
        STAYS_FROZEN(.share = share, .lower_minimum = 2, .state = "frozen");
    }
}

TEST(a_changed_replica_is_found_at_any_place_in_the_list)
{
    for (size_t own = 0; own < 4; own++)
        for (size_t changed = 0; changed < 4; changed++) {
            struct copy copy[4] = {0};
            copy[own].restored = copy[changed].frozen = true;
            CHECK(changed_replica(&(struct lists){.copy = copy, .copies = 4}, &copy[own]) ==
                  (own == changed ? NULL : &copy[changed]));
        }
}
