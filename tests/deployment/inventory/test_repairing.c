/* Which items a repair freezes, passes over or forgets. */
#define pl_roster_has_group has_awaiting_group
#define pl_sync_all sync_records
#include "client/repair/repair.c"  /* NOLINT(bugprone-suspicious-include) */
#include "client/repair/tracked.c" /* NOLINT(bugprone-suspicious-include) */
#include "tests/deployment/inventory/report.h"

static struct repair dry;
static unsigned actions;

static void count_action(void *arg, const struct pl_repair_event *event)
{
    (void)arg;
    actions += event->news == PL_REPAIR_ACTION;
}

/* An administrator's dry run over one tracked secret, whose shares these vaults have deleted. */
static void tracking(unsigned deleted, unsigned silent)
{
    report_begin(PL_KEY_RAW_SHARE, 2, 3);
    delete_at(deleted);
    silence(silent);
    report_assess();
    dry = (struct repair){.order = {.dry_run = true, .report = count_action},
                          .lock = PTHREAD_MUTEX_INITIALIZER,
                          .inventory = report,
                          .is_admin = true,
                          .maintains = true};
}

static bool freezes(void) { return pl_repair_tracked(&dry) && entry->superseded; }

static bool forgets(void)
{
    actions = 0;
    report->obsolete = entry;
    pl_repair_untrack_deleted(&dry);
    return actions > 0;
}

TEST(only_an_administrators_repair_freezes_shares_and_only_replaced_ones)
{
    ROW(tracking(0, 0), entry->replaced = true, freezes());
    ROW(tracking(0, 0), entry->reshared = true, !freezes());
    ROW(tracking(0, 0), entry->replaced = true, dry.is_admin = false, !freezes());
    ROW(tracking(A | B, 0), entry->replaced = true, freezes());
    ROW(tracking(A | B | C, 0), entry->replaced = true, !freezes());
}

TEST(a_descriptor_is_tracked_while_any_vault_may_have_a_share)
{
    ROW(tracking(A | B, 0), !forgets());
    ROW(tracking(A | B, C), !forgets());
    ROW(tracking(A | B | C, 0), forgets());
    ROW(entry->history.stage = PL_SPLIT_UNFINISHED, entry->history.recorded_s = NOW_S, !forgets());
    ROW(tracking(A | B | C, 0), entry->is_outlasted = true, !forgets());
}

TEST(a_repair_passes_over_only_a_present_members_item_that_the_caller_cannot_write)
{
    tracking(0, 0);
    report->summary.member = "ann";
    entry->key.maker = "bob";
    ROW(entry->hidden = true, !is_out_of_reach(&dry, entry));
    ROW(dry.maintains = false, is_out_of_reach(&dry, entry));
    ROW(entry->key.maker = "ann", !is_out_of_reach(&dry, entry));
    ROW(entry->key.maker = "", !is_out_of_reach(&dry, entry));
}

static bool is_awaiting;
static struct pl_sync_order synced;

bool has_awaiting_group(const struct pl_roster *r, struct pl_span name)
{
    return r && is_awaiting && pl_span_is(name, PL_GROUP_AWAITING);
}

pl_err sync_records(struct pl_hsm *hsm, struct pl_sync_order *order)
{
    (void)hsm;
    synced = *order;
    return PL_OK;
}

TEST(the_records_are_not_prepared_for_a_repair_while_a_restore_is_awaited)
{
    tracking(0, 0);
    dry.run.hsm = &client.hsm;
    is_awaiting = true;
    ROW(!repair_records(&dry) && !synced.before_repair);
    is_awaiting = false;
    ROW(!repair_records(&dry) && synced.before_repair && synced.dry_run && !synced.accept_loss);
}
