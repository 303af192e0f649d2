/* A restore retires a build again whose retirement has lapsed, if a restored key admits it. */
#include "shelf.h"
#include "client/backup/restore_report.h"
#include "client/inventory/holds.h"
#include "client/vault_list/team.h"

/* The last vault has two copies with different policies. The second policy admits the build of the
 * second lapsed hold. */
static struct lapse {
    bool survived, deleted, hides_policy, other_build, still_retired, by_former_admin, by_outsider;
    unsigned issued, questions;
} given;

static struct pl_roster first_roster;

static pl_err show_policy(struct pl_survey *s)
{
    static struct pl_observed seen;
    seen.policy = given.hides_policy ? NULL : (void *)&given;
    s->at = &seen;
    return PL_OK;
}

static void leave_survey(struct pl_survey *s) { (void)s; }

static uint8_t surveyed;

#define pl_key_prefix(out, handle, next)   (surveyed = *(handle))
#define pl_survey_describe(...)            PL_OK
#define pl_survey_policies                 show_policy
#define pl_survey_free                     leave_survey
#define pl_policy_profiles_with(p, build)  (surveyed == 2 && *(build) == 2 && !given.other_build)
#define pl_hold_set_retirement(set, build) given.still_retired
#define pl_hold_signer(hold, roster)                                                               \
    (!given.by_outsider && ((roster) == &first_roster) == given.by_former_admin)
#define pl_hold_issue(...)        (given.issued++, PL_OK)
#define pl_hsm_lock(hsm)          ((void)0)
#define pl_hsm_unlock(hsm, error) PL_OK
#include "client/backup/restore_holds.c" // NOLINT(bugprone-suspicious-include)

static void count_question(void *arg, const char *key, const char *text, pl_err e)
{
    (void)arg, (void)key, (void)text;
    given.questions += e != NULL;
}

static pl_err review(struct lapse facts)
{
    static struct pl_roster *chain[] = {&first_roster, &shelf.roster};
    struct pl_hold hold[2], *lapsed[] = {hold, hold + 1};
    struct pl_api_key_item item[2];
    struct pl_held held[2];
    struct pl_health_vault empty = {0}, last = {.place.vault_id = {11}};
    given = facts;
    SHELF({0});
    shelf.anchor.list->chain = (struct pl_chain){chain, 2, 2};
    for (uint8_t n = 1; n <= 2; n++) {
        hold[n - 1] = (struct pl_hold){
            .m = {
                .subject = PL_API_HOLD_BUILD, .application = "app", .build = "v1", .profile = {n}}};
        item[n - 1] = (struct pl_api_key_item){
            .handle = {n}, .has_policy_common = true, .policy_common = {[31] = n}};
        held[n - 1] = (struct pl_held){.item = &item[n - 1], .live = !facts.deleted};
    }
    last.held = (struct pl_wr){.p = (uint8_t *)held, .n = sizeof(held)};
    struct pl_health h = {.vault = {&empty, &last},
                          .vaults = 2,
                          .holds = {.roster = &shelf.roster, .lapsed = lapsed, .lapses = 2}};
    const struct pl_restored restored = {.vault_id = {11 + facts.survived}};
    return pl_review_retirements(
        &shelf.hsm, &h,
        &(struct pl_review_order){.vault = &restored, .vaults = 1, .report = count_question});
}
#define RETIRES(holds, asked, ...)                                                                 \
    (CHECK_OK(review((struct lapse){__VA_ARGS__})),                                                \
     CHECK(given.issued == (holds) && given.questions == (asked)))

TEST(a_lapsed_retirement_returns_with_the_keys_that_admit_the_build)
{
    RETIRES(1, 0, .survived = false);
    RETIRES(0, 0, .survived = true);
    RETIRES(0, 0, .deleted = true);
    RETIRES(0, 0, .other_build = true);
    RETIRES(0, 0, .still_retired = true);
    RETIRES(0, 0, .by_outsider = true);
    RETIRES(0, 1, .by_former_admin = true);
    CHECK_ERR(review((struct lapse){.hides_policy = true}), KEYS_SOME);
}

static uint64_t restrictions_with(struct pl_api_key_item item, const char *frozen_by, size_t holds,
                                  unsigned amendments)
{
    struct pl_held held = {.digest = {1}, .item = &item, .frozen_by = frozen_by};
    struct pl_hold hold = {.id = {1}}, *at = &hold;
    struct pl_health_vault empty = {0}, last = {.held = {.p = (uint8_t *)&held, .n = sizeof(held)}};
    return pl_inventory_restrictions(&(struct pl_health){.vault = {&empty, &last},
                                                         .vaults = 2,
                                                         .holds = {.at = &at, .n = holds},
                                                         .owned.amendments = amendments});
}
#define ACTIVE(...) ((struct pl_api_key_item){.state = "active", __VA_ARGS__})

TEST(each_restriction_makes_a_backup_urgent)
{
    CHECK(!restrictions_with(ACTIVE(.version = 9, .min_version = 1, .policy_version = 1), NULL, 0,
                             0));
    CHECK(restrictions_with(ACTIVE(.min_version = 2), NULL, 0, 0));
    CHECK(restrictions_with(ACTIVE(.policy_version = 2), NULL, 0, 0));
    CHECK(restrictions_with((struct pl_api_key_item){.state = "deleted"}, NULL, 0, 0));
    CHECK(restrictions_with(ACTIVE(), "request", 0, 0));
    CHECK(restrictions_with(ACTIVE(), NULL, 1, 0));
    CHECK(restrictions_with(ACTIVE(), NULL, 0, 1));
}
