/* What a backup's index and ledger may claim about the copies that it has. */
#include "shelf.h"
#include "client/inventory/sources.h"

/* A key with three copies, of which it needs two. The numbers count the copies with each fault. */
struct item {
    unsigned left_out, voted, frozen;
    bool lost, damaged, needs_absent_vault, frozen_on_request, awaits_reshares, ended;
};

static struct item given;
static const struct pl_named named_key = {.name = "key"};

#define pl_inventory_judge(...)                                                                    \
    ((struct pl_key_health){.verdict = given.needs_absent_vault ? PL_VERDICT_LOST : PL_VERDICT_OK})
#define pl_sources_find(...) (&named_key)
#define pl_entry_reach(e)    ((struct pl_reach){.held = 5, .derivable = 9})
#include "client/inventory/saved.c" // NOLINT(bugprone-suspicious-include)

static enum pl_backup_lack indexed;
static struct pl_saved_material entered; /* zeroed if the ledger has no entry */

static void on_item(void *arg, const struct pl_backup_item *item)
{
    (void)arg;
    indexed = item->lack;
}

static void on_material(void *arg, const struct pl_saved_material *m)
{
    (void)arg;
    entered = *m;
}

/* Whether two judgements of the same copies have these results. */
static bool is_judged(struct item facts, enum pl_backup_lack first, enum pl_backup_lack second)
{
    static struct pl_kv_entry reader;
    struct pl_copy_health copy[3];
    struct pl_saved s = {.reader = &reader};
    const struct pl_saved_order order = {
        .awaits_reshares = facts.awaits_reshares, .each = on_item, .material = on_material};
    const struct pl_health_entry e = {
        .key = {.name = "key",
                .holders = 3,
                .verdict = facts.lost ? PL_VERDICT_LOST : PL_VERDICT_OK},
        .copy = copy,
        .need = {.to_survive = 2, .to_use = 3},
        .lineage.id = {8},
        .damaged = facts.damaged,
        .ended = facts.ended,
        .plan.state = facts.frozen_on_request ? PL_HSM_FREEZE : 0};
    bool agrees = true;
    given = facts;
    reader.reg.crypto = shelf.team.app->crypto;
    pl_map_init(&s.gaps, sizeof(uint64_t), (uint64_t[]){1, 2});
    struct pl_copy listed[3];
    for (unsigned i = 0; i < 3; i++) {
        listed[i] = (struct pl_copy){.state = i < facts.frozen ? PL_COPY_FROZEN : PL_COPY_ACTIVE,
                                     .min_version = 1 + i % 2,
                                     .share.voted = i < facts.voted};
        copy[i] = (struct pl_copy_health){
            .is = &listed[i], .recoverable = i >= facts.left_out, .undescribed = i > 0};
    }
    for (s.judgements = 1; s.judgements <= 2; s.judgements++) {
        indexed = PL_LACK_NONE;
        entered = (struct pl_saved_material){0};
        CHECK_OK(judge_item(&s, &(struct pl_sources){0}, &e, &order));
        agrees &= indexed == (s.judgements == 1 ? first : second);
        agrees &= (entered.name != NULL) == (indexed == PL_LACK_NONE && !facts.ended);
    }
    pl_map_free(&s.gaps);
    return agrees;
}
#define LACKS(first, second, ...)                                                                  \
    CHECK(is_judged((struct item){__VA_ARGS__}, PL_LACK_##first, PL_LACK_##second))

TEST(the_ledger_lists_only_keys_that_the_backup_restores)
{
    SHELF({0});
    LACKS(NONE, NONE, .left_out = 1, .voted = 1, .frozen = 1);
    CHECK(entered.subject[0] == 8 && entered.oldest == 2 && entered.newest == 5);
    LACKS(NONE, NONE, .ended = true);
    LACKS(UNRECOVERABLE, UNRECOVERABLE, .left_out = 2);
    LACKS(CHANGING, LOST, .lost = true);
    LACKS(CHANGING, LOST, .damaged = true);
    LACKS(CHANGING, VAULTS, .needs_absent_vault = true);
    LACKS(CHANGING, RESHARING, .voted = 2);
    LACKS(CHANGING, CHANGING, .voted = 2, .awaits_reshares = true);
    LACKS(CHANGING, NONE, .frozen = 2);
    LACKS(NONE, NONE, .frozen = 3, .frozen_on_request = true);
}

static struct pl_saved_material secret_with(uint64_t created_us, uint8_t values, struct gaps gaps)
{
    static struct pl_kv_slot slot = {.version = 3};
    const struct pl_named path = {.path = "db",
                                  .version = 3,
                                  .created_us = created_us,
                                  .values = {values},
                                  .slots = {.at = &slot, .n = 1}};
    CHECK_OK(report_secret(shelf.team.app->crypto, &path, gaps,
                           &(struct pl_saved_order){.material = on_material}));
    return entered;
}

TEST(the_ledger_tells_the_states_of_a_secret_apart)
{
    SHELF({0});
    const struct pl_saved_material whole = secret_with(1, 1, (struct gaps){0});
    CHECK(memcmp(whole.subject, secret_with(2, 1, (struct gaps){0}).subject, 16) != 0);
    CHECK(memcmp(whole.subject, secret_with(1, 2, (struct gaps){0}).subject, 16) == 0);
    CHECK(memcmp(whole.values, secret_with(1, 2, (struct gaps){0}).values, 16) != 0);
    CHECK(memcmp(whole.values, secret_with(1, 1, (struct gaps){1, 2}).values, 16) != 0);
    CHECK(secret_with(1, 1, (struct gaps){1, 2}).newest == 3);
    CHECK(secret_with(1, 1, (struct gaps){1, 3}).newest == 0);
}
