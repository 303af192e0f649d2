/* When the inventory gives up a disk's earlier shares, or the descriptor of a deleted key. */
#include "client/inventory/deletions.h"
#include "private/inventory.h"
#include "client/inventory/origin.h"
#include "client/records/kinds/deleted.h"
#include "deployment/inventory/report.h"
#include "private/deletions.h"

#include <string.h>

/* ---- Generations ----------------------------------------------------------------------------- */

static struct pl_health_entry *earlier;
static struct pl_origin origin[2];
static bool is_forged;

MOCK(pl_err, pl_tracked_verify, (struct pl_hsm * hsm, struct pl_bytes descriptor))
{
    (void)hsm, (void)descriptor;
    return is_forged ? PL_FAIL(ANCHOR_STATEMENT) : PL_OK;
}

MOCK(pl_err, pl_origin_of,
     (struct pl_origin * out, struct pl_hsm *hsm, const struct pl_descriptor *d))
{
    (void)hsm;
    *out = origin[d->m.generation];
    return PL_OK;
}

static void track(uint64_t generation)
{
    char name[PL_HSM_NAME_MAX + 1];
    draft_make_other_key(&described);
    described.m.generation = generation;
    described.m.bound[0] = 1;
    report_next();
    pl_tracked_name(name, &(struct pl_descriptor){.type = described.type, .m = described.m});
    entry->source = pl_health_text(report, "%s", name);
    entry->label = "disk";
    entry->key.outside = true;
    origin[generation] =
        (struct pl_origin){.described = true, .approved_policy = "shop", .generation = generation};
}

/* `entry` has replaced `earlier`, whose shares are frozen in these vaults. */
static void reshared_with(unsigned frozen)
{
    report_begin(PL_KEY_RAW_SHARE, 2, 3);
    is_forged = false;
    track(0);
    freeze(frozen, "request");
    report_assess();
    earlier = entry;
    track(1);
    memcpy(entry->history.origin, earlier->lineage.id, PL_TRACKED_ID);
    memcpy(entry->history.replaces, earlier->lineage.id, PL_TRACKED_ID);
}

static void reshared(void) { reshared_with(A | B | C); }

static const struct pl_health_entry *arranged(void)
{
    report_assess();
    pl_health_arrange(report);
    return earlier;
}

TEST(earlier_shares_may_go_only_after_a_genuine_reshare_with_a_backup)
{
    ROW(reshared(), arranged()->key.deletable);
    ROW(reshared(), AT(A | B, held[i].backed_up = false), !arranged()->key.deletable);
    ROW(reshared(), entry->history.replaces[0] = 9, !arranged()->key.deletable);
    ROW(reshared(), earlier->history.stage = PL_SPLIT_ABANDONED, !arranged()->key.deletable);
    ROW(reshared_with(A | B), !arranged()->superseded && earlier->replaced);
    ROW(reshared(), empty(A | B), !arranged()->reshared);
    ROW(reshared(), delete_at(A | B | C), !arranged()->reshared && entry->is_outlasted);
    ROW(reshared(), is_forged = true, !arranged()->reshared);
    ROW(reshared(), entry->history.stage = PL_SPLIT_UNFINISHED, !arranged()->reshared);
    ROW(reshared(), entry->history.stage = PL_SPLIT_ABANDONED, !arranged()->reshared);
    ROW(reshared(), entry->history.origin[0] = 9, !arranged()->reshared);
    ROW(reshared(), entry->lineage.bound[31] = 9, !pl_entries_share_secret(entry, earlier));
    ROW(reshared(), entry->lineage.key_id[31] ^= 1, !pl_entries_share_secret(entry, earlier));
    ROW(reshared(), earlier->lineage.generation = 1, !arranged()->reshared);
    ROW(reshared(), entry->maker[0] = 9, !arranged()->reshared);
    ROW(reshared(), entry->maker[0] = 9, earlier->by_admin = true, !arranged()->reshared);
    ROW(reshared(), entry->maker[0] = 9, entry->by_admin = true, arranged()->reshared);
    ROW(reshared(), origin[1].approved_policy[0] = 'c', !arranged()->reshared);
    ROW(reshared(), origin[1].generation = 0, !arranged()->reshared);
    ROW(reshared(), origin[0] = (struct pl_origin){0}, !arranged()->reshared);
}

static bool is_last_resort(void)
{
    arranged();
    return pl_inventory_last_resort(report, entry->key.descriptor) != NULL;
}

TEST(a_deletion_spares_the_only_shares_that_are_left)
{
    ROW(reshared(), empty(A), !is_last_resort());
    ROW(reshared(), empty(A | B), is_last_resort());
    ROW(reshared(), empty(A), silence(B), is_last_resort());
}

static bool may_be_prepared_after(int64_t age_s)
{
    const struct pl_health_entry e = {
        .history = {PL_SPLIT_UNFINISHED, .recorded_s = NOW_S - PL_CLOCK_SKEW_S - age_s}};
    client_reset();
    return pl_entry_may_be_prepared(&e);
}

TEST(an_unfinished_split_may_have_prepared_shares_for_seventy_minutes)
{
    CHECK(may_be_prepared_after(4199));
    CHECK(!may_be_prepared_after(4200));
}

/* ---- Deleted keys ---------------------------------------------------------------------------- */

static bool is_removed;

MOCK(pl_err, pl_deleted_remove, (struct pl_hsm * hsm, const char *name))
{
    (void)hsm;
    is_removed = strcmp(name, "deleted-01") == 0;
    return PL_OK;
}

/* A threshold key that an agent has deleted eight days and one second ago. */
static void deleted(void)
{
    struct pl_bundle memo PL_CLEANUP(pl_bundle_free) = {.version = NOW_S - 8 * ONE_DAY_S - 1};
    report_begin(PL_KEY_ED25519, 2, 3);
    delete_at(A | B | C);
    CHECK_OK(pl_bundle_put(&memo, report->crypto, "key.claimed-00000000", draft_text(&described)));
    pl_deletions_take(report, "deleted-01", &memo);
}

static bool is_forgotten(void)
{
    is_removed = false;
    report_list();
    pl_deletions_expire(&client.hsm, report);
    return is_removed;
}

TEST(a_deleted_keys_descriptor_stays_eight_days_and_while_a_vault_may_have_it)
{
    ROW(deleted(), empty(A | B | C), is_forgotten());
    ROW(deleted(), empty(A | B | C), client.now_s--, !is_forgotten());
    ROW(deleted(), empty(A | B), !is_forgotten());
    ROW(deleted(), empty(A | B), item[2].state = "frozen", !is_forgotten());
    ROW(deleted(), empty(A | B), silence(C), !is_forgotten());
    ROW(deleted(), report_list(), pl_inventory_deleted(report, "db").n);
    ROW(deleted(), !pl_inventory_deleted(report, "db").n);
    ROW(deleted(), report_assess(), !pl_inventory_deleted(report, "db").n);
}

enum fate { RESTORABLE, ENDS_AVOIDABLY, ENDS_ANYWAY };

static void note_fate(void *fate, const char *name, bool is_avoidable)
{
    (void)name;
    *(enum fate *)fate = is_avoidable ? ENDS_AVOIDABLY : ENDS_ANYWAY;
}

static enum fate fate_without(unsigned vaults)
{
    struct pl_place place[LISTED];
    const size_t n = places_of(place, vaults);
    enum fate fate = RESTORABLE;
    if (report->deletions)
        report_list();
    else
        report_assess();
    pl_inventory_each_unrestorable(report, place, n, note_fate, &fate);
    return fate;
}

TEST(a_removal_names_the_deleted_keys_that_it_ends)
{
    ROW(deleted(), fate_without(A) == RESTORABLE);
    ROW(deleted(), fate_without(A | B) == ENDS_AVOIDABLY);
    ROW(deleted(), report->deletions = NULL, fate_without(A | B) == ENDS_AVOIDABLY);
    ROW(deleted(), empty(C), fate_without(A) == ENDS_AVOIDABLY);
    ROW(deleted(), silence(C), fate_without(A) == ENDS_AVOIDABLY);
    ROW(deleted(), silence(A), fate_without(A | B) == ENDS_AVOIDABLY);
    ROW(deleted(), silence(A | B), fate_without(A | B) == ENDS_ANYWAY);
    ROW(deleted(), empty(A | B), AT(A | B, vault[i]->unwitnessed = true),
        fate_without(C) == ENDS_AVOIDABLY);
}
