/* When a KV secret of the old format returns to the backup's value. */
#include "shelf.h"
#include "client/backup/restore_report.h"
#include "client/records/kinds/kv_entry.h"

/* The survivors' entry. That of the backup was written at the time 5. */
static struct survivors {
    int written;
    bool guarded, removed, all_lost, same_value, part_removed, part_rewritten;
    bool has_untouched_part; /* a second one */
    unsigned writes;         /* of the backup's records */
} given;

static pl_err describe(struct pl_kv_entry *e, int written, uint8_t value)
{
    static struct pl_kv_slot slot[] = {{.version = 1}, {.version = 2, .sealed.id = {1}}};
    static char metadata[10][32];
    const int n = snprintf(metadata[written], sizeof(*metadata), "{\"updated\":%d}", written);
    e->metadata = (struct pl_wr){.p = (uint8_t *)metadata[written], .n = (size_t)n};
    e->slots = (struct pl_kv_slots){&slot[value], 1};
    *e->policy = given.guarded ? 'p' : '\0';
    e->cell.value.removed = given.removed;
    return PL_OK;
}

static void leave(void *unowned) { (void)unowned; }

static struct pl_kv_entry present;
static struct pl_listed present_part, untouched_part;

#define pl_inherited_read(...)        PL_OK
#define pl_inherited_write(...)       (given.writes++, PL_OK)
#define pl_inherited_next(l, at)      (&(l)->inherited[(*(at))++])
#define pl_listing_find(l, name)      ((name)[1] ? &untouched_part : &present_part)
#define pl_kv_part_id(out, name)      (pl_wipe(out, PL_KV_ID_BYTES), PL_OK)
#define pl_kv_entry_new(out, ...)     (*(out) = &present, PL_OK)
#define pl_kv_entry_cleanup           leave
#define pl_kv_entry_parse(e, value)   describe(e, 5, 0)
#define pl_kv_entry_read(e)           describe(e, given.written, !given.same_value)
#define pl_inventory_find(...)        ((void *)&given)
#define pl_secret_is_all_lost(secret) given.all_lost
#include "client/backup/restore_entries.c" // NOLINT(bugprone-suspicious-include)

/* Returns the kind of loss that the report gets, or "". */
static const char *review(struct survivors facts)
{
    static struct pl_kv_entry saved;
    struct pl_loss_list list PL_CLEANUP(pl_loss_list_free) = {0};
    struct pl_inherited record[3] = {{.end = &record[1]}}; /* the entry and its values */
    record[2].name[1] = 1;
    given = facts;
    present_part = (struct pl_listed){.removed = facts.part_removed,
                                      .id = {facts.part_removed || facts.part_rewritten}};
    const struct pl_listing l = {.inherited = record,
                                 .inheritances = 2u + facts.has_untouched_part};
    CHECK_OK(
        review_entry(&(struct entries){.list = &list, .saved = &saved, .listing = &l}, record));
    CHECK(!list.n || list.item->path);
    CHECK(!list.n || !facts.all_lost || (list.item->first == 2 && list.item->last == 2));
    return list.n ? list.item->kind : "";
}
#define WRITES(records, loss, ...)                                                                 \
    CHECK(strcmp(review((struct survivors){__VA_ARGS__}), loss) == 0 && given.writes == (records))

TEST(the_backup_replaces_only_an_older_or_lost_value)
{
    WRITES(1, "", .written = 4);
    WRITES(2, "", .written = 4, .part_removed = true);
    WRITES(0, "", .written = 4, .guarded = true);
    WRITES(0, "", .written = 5);
    WRITES(0, "", .written = 6);
    WRITES(1, "reverted", .written = 6, .all_lost = true);
    WRITES(0, "", .written = 6, .all_lost = true, .same_value = true);
    WRITES(1, "", .written = 0);
    WRITES(0, "", .removed = true, .guarded = true);
    WRITES(0, "removed", .removed = true, .part_removed = true, .has_untouched_part = true);
    WRITES(1, "", .removed = true, .part_rewritten = true, .has_untouched_part = true);
    WRITES(1, "", .removed = true);
    WRITES(0, "removed", .removed = true, .part_removed = true);
    WRITES(0, "removed", .removed = true, .part_rewritten = true);
}
