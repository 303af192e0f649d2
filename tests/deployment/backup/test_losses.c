/* What the report of a restore calls lost, and which backup brings a lost item back. */
#include "shelf.h"
#include "client/backup/restore_report.h"
#include "private/cleanup.h"

static struct pl_health signers_inventory;

static void leave_inventory(struct pl_health **unowned) { (void)unowned; }

#define pl_inventory_take(out, ...) (*(out) = &signers_inventory, PL_OK)
#define pl_health_cleanup leave_inventory
/* The key has the versions up to 3, and can derive those up to 5. */
#define pl_entry_reach(e) ((struct pl_reach){.held = 3, .derivable = 5})
#include "client/backup/listed_choice.c"  // NOLINT(bugprone-suspicious-include)
#include "client/backup/restore_report.c" // NOLINT(bugprone-suspicious-include)

struct item {
    enum pl_item_verdict verdict;
    enum pl_hsm_change wanted_state;
    uint32_t wanted_version, lost_value;
    bool is_path, ended, has_no_record;
    /* In a backup's index. */
    uint32_t indexed_version;
    enum pl_backup_lack lack;
    bool index_is_newer;
};

static void reports(const char *expected, struct item item)
{
    struct pl_loss_list list PL_CLEANUP(pl_loss_list_free) = {0};
    struct pl_health_entry lost = {.key.verdict = PL_VERDICT_LOST,
                                   .value_version = item.lost_value};
    struct pl_health_entry kept = {.value_version = 1, .next = &lost};
    struct pl_health_entry e = {
        .key = {.name = "item", .verdict = item.verdict, .is_path = item.is_path},
        .plan = {.state = item.wanted_state, .version = item.wanted_version},
        .ended = item.ended,
        .last_value = item.is_path ? 3 : 0,
        .parts = item.lost_value ? &kept : NULL};
    const struct pl_health h = {.entry = (struct pl_health_entry *[]){&e},
                                .entries = !item.has_no_record};
    const struct pl_backup_item saved = {.name = "item",
                                         .is_path = item.is_path,
                                         .version = item.indexed_version,
                                         .lack = item.lack},
                                *at = &saved;
    char text[128] = "";
    CHECK_OK(add_inventory(&list, &h));
    CHECK_OK(add_index(&list, &h, &(struct pl_backup_index){.item = &at, .items = 1},
                       !item.index_is_newer));
    condense(&list);
    for (size_t i = 0; i < list.n; i++)
        (void)snprintf(text + strlen(text), sizeof(text) - strlen(text), "%s %d-%d;",
                       list.item[i].kind, (int)list.item[i].first, (int)list.item[i].last);
    if (!CHECK(strcmp(text, expected) == 0))
        printf("# \"%s\" instead of \"%s\"\n", text, expected);
}
#define REPORTS(text, ...) reports(text, (struct item){__VA_ARGS__})

TEST(the_report_names_each_lost_item_and_version)
{
    REPORTS("", .wanted_version = 3, .indexed_version = 3);
    REPORTS("behind 4-4;", .wanted_version = 4);
    REPORTS("behind 4-5;lost 6-6;", .wanted_version = 6);
    REPORTS("behind 4-5;lost 6-8;", .wanted_version = 6, .indexed_version = 8);
    REPORTS("lost 0-0;", .verdict = PL_VERDICT_LOST);
    REPORTS("lost 0-0;", .verdict = PL_VERDICT_LOST, .wanted_state = PL_HSM_FREEZE);
    REPORTS("", .verdict = PL_VERDICT_LOST, .wanted_state = PL_HSM_DELETE);
    REPORTS("", .verdict = PL_VERDICT_LOST, .ended = true);
    REPORTS("removed 0-0;", .has_no_record = true);
    REPORTS("lost 0-0;", .has_no_record = true, .index_is_newer = true);
    REPORTS("lost 0-0;", .has_no_record = true, .lack = PL_LACK_UNRECOVERABLE);
    REPORTS("lost 0-3;", .is_path = true, .verdict = PL_VERDICT_LOST);
    REPORTS("lost 1-1;", .is_path = true, .lost_value = 1);
    REPORTS("lost 2-2;", .is_path = true, .verdict = PL_VERDICT_LOST, .lost_value = 2);
    REPORTS("lost 2-2;lost 4-4;", .is_path = true, .lost_value = 2, .indexed_version = 4,
            .index_is_newer = true);
    REPORTS("lost 3-4;", .is_path = true, .lost_value = 3, .indexed_version = 4,
            .index_is_newer = true);
}

/* The items 1 and 2 were lost with vault 1. Returns the chosen backup, or '-' if there
 * is none. */
static int backup_for_lost(void)
{
    struct pl_copy_health copy = {.is = &(struct pl_copy){0},
                                  .vault = &(struct pl_health_vault){.place.vault_id = {11}}};
    struct pl_health_entry e[2], *entry[] = {e, e + 1};
    for (uint8_t n = 1; n <= 2; n++)
        e[n - 1] = (struct pl_health_entry){
            .key = {.name = "key", .holders = 1, .verdict = PL_VERDICT_LOST},
            .copy = &copy,
            .lineage.id = {[15] = n}};
    shelf_lose(2);
    struct pl_listed_choice c = {
        .inventory = &(struct pl_health){.entry = entry, .entries = 2},
        .vaults = &(struct pl_listed_vaults){.hsm = &shelf.hsm, .roster = &shelf.roster}};
    CHECK_OK(pl_listed_choose(&c, &(struct pl_listed_order){.folder = "backups"}));
    free(c.item);
    if (!*c.path)
        return '-';
    return strcmp(c.path, shelf_path('a')) == 0 ? 'a' : 'b';
}
#define TAKES(backup, ...) (SHELF(__VA_ARGS__), CHECK(backup_for_lost() == (backup)))
#define BOTH               .has = {{1, 1, 2, 0}, {2, 1, 2, 0}}

TEST(lost_items_come_from_the_newest_backup_that_has_one)
{
    TAKES('a', {BOTH}, {BOTH});
    shelf_confirm('a', 1);
    CHECK(backup_for_lost() == 'a');
    TAKES('b', {.has = {{3, 1, 2, 0}}}, {BOTH});
    TAKES('a', {.has = {{2, 1, 2, 0}}}, {BOTH});
    TAKES('a', {.no_ledger = true}, {.no_ledger = true});
    TAKES('b', {.no_ledger = true}, {BOTH});
    TAKES('b', {0}, {.no_ledger = true});
    TAKES('-', {0}, {0});
}

TEST(a_signer_who_cannot_read_the_records_does_not_vouch_for_the_report)
{
    struct pl_wr lines = {0};
    CHECK_OK(add_own_losses(&lines, &shelf.hsm, &(struct pl_api_loss_report){0}));
    signers_inventory.summary.records_unread = true;
    CHECK_ERR(add_own_losses(&lines, &shelf.hsm, &(struct pl_api_loss_report){0}), RECORD_FEW);
}
