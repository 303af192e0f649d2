/* Repair: the custody loop with every goal, and no new intent. The inventory says whose each item
 * is, what the loop cannot reach, and afterwards whether anything is still missing. */
#include "client/custody/generations.h"
#include "client/custody/owners_repair.h"
#include "client/custody/recall.h"
#include "client/creation/create.h"
#include "client/inventory/providers.h"
#include "client/inventory/deletions.h"
#include "client/inventory/holds.h"
#include "client/shares/rebuild.h"
#include "client/repair/tracked.h"
#include "client/split.h"
#include "client/store/kv_names.h"
#include "client/team/team.h"
#include "client/vault_list/team.h"
#include "private/custody.h"
#include "private/inventory.h"
#include "private/owners.h"
#include "private/team.h"

#include <stdatomic.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#define COPIES_RECORDS "give the team's records to the vaults that lack them"

static void repair_free(struct repair *r)
{
    pl_run_end(&r->run);
    pl_health_free(r->inventory);
    pl_surveyed_free(&r->surveyed);
}

static int by_source(const void *a, const void *b)
{
    return strcmp((*(struct pl_health_entry *const *)a)->source,
                  (*(struct pl_health_entry *const *)b)->source);
}

static const struct pl_health_entry *find_item(const struct pl_health *h, const char *key,
                                               bool is_value)
{
    char source[PL_HSM_NAME_MAX + 1];
    const struct pl_health_entry wanted = {.source = source}, *e = &wanted;
    if (!h || !h->entries)
        return NULL;
    (void)snprintf(source, sizeof(source), "%.*s", is_value ? PL_KV_ENTRY_NAME : PL_HSM_NAME_MAX,
                   key);
    struct pl_health_entry **found =
        (struct pl_health_entry **)bsearch((const void *)&e, (void *)h->entry, h->entries,
                                           sizeof(struct pl_health_entry *), by_source);
    return found ? *found : NULL;
}

static void read_role(struct repair *r)
{
    const struct pl_roster_member *member = pl_anchor_member(r->run.hsm->anchor, r->run.hsm->app);
    r->is_member = member != NULL;
    r->is_admin = member && member->admin_bit;
    r->maintains = r->is_admin || (member && pl_member_maintains(member));
}

/* Only an administrator or maintainer may write another member's record. What a former member has
 * left is everybody's concern. */
static bool is_out_of_reach(const struct repair *r, const struct pl_health_entry *item)
{
    return pl_other_maker(r->inventory, item) && *item->key.maker && !r->maintains &&
           (item->hidden || item->key.is_path || item->key.outside);
}

/* Only the split itself can go on, since nobody else has its secret. */
static pl_err report_split(struct job *j, const char *path)
{
    char journal[PL_HSM_PATH_SIZE];
    PL_TRY(pl_store_beside(journal, path, PL_STORE_JOURNAL));
    PL_REQUIRE(pl_file_there(journal), NAME_UNKNOWN);
    if (!j->repair->order.changes_only)
        pl_job_leave(
            j, PL_FAIL(KEYS_SOME),
            "its split has not finished, and vaults may hold shares of it; unless the split is "
            "still running, repeat `pleiad key split`");
    return PL_OK;
}

static pl_err finish_creation(bool *out_exists, struct job *j, const char *name)
{
    struct pl_hsm *hsm = j->repair->run.hsm;
    char path[PL_HSM_PATH_SIZE], pending[PL_HSM_PATH_SIZE];
    bool named;
    const pl_err found = pl_hsm_key_find(path, &named, hsm, name);
    PL_TRY(pl_err_code(found) == PL_E_NAME_UNKNOWN ? PL_OK : found);
    *out_exists = found == PL_OK;
    if (*out_exists && (named || j->repair->order.key))
        return PL_OK;
    PL_REQUIRE(hsm->folder && pl_hsm_folder_new_key(path, hsm->folder, name) == PL_OK,
               NAME_UNKNOWN);
    PL_TRY(pl_store_beside(pending, path, PL_STORE_PENDING));
    if (!pl_file_there(pending))
        return report_split(j, path);
    if (!pl_hsm_manages(hsm)) /* a refusal would be taken for a creation that has lapsed */
        return pl_hsm_explain(PL_FAIL(DENIED), "only the owner finishes an interrupted creation");
    const pl_err e = j->repair->order.dry_run ? PL_OK : pl_hsm_resume_creation(hsm, path, name);
    *out_exists = pl_file_there(path);
    PL_TRY(*out_exists ? PL_OK : e);
    pl_job_did(j, "create", "finish or discard an interrupted creation");
    return PL_OK;
}

static pl_err spread_record(struct job *j, struct pl_custody *c)
{
    uint8_t room[PL_VAULTS_MAX * PL_ID_BYTES];
    struct pl_wr holding = pl_wr_fixed(room, sizeof(room));
    bool written;
    PL_EACH_COPY(copy, &c->plan)
        if ((copy->role == PL_ROLE_HOLDER || copy->successor) && !copy->gone &&
            (pl_copy_is_live(copy) || (copy->state == PL_COPY_HIDDEN && !copy->prepared)))
            pl_wr_bytes(&holding, PL_ARR(copy->vault_id));
    PL_TRY(pl_sync_spread(&written, c->record, pl_wr_span(&holding)));
    if (written)
        pl_job_did(j, "record", COPIES_RECORDS);
    return PL_OK;
}

static pl_err report_claimed(void *arg, const char *path, bool temporary)
{
    const struct pl_custody *c = &((struct job *)arg)->custody;
    if (temporary || pl_store_former_kind(path) != PL_STORE_CLAIMED ||
        pl_custody_has_set_aside(c, path) || pl_custody_names_present_share(c, path) ||
        pl_generation_is_absent(c, path))
        return PL_OK;
    pl_job_leave(
        arg, PL_FAIL(KEYS_SOME),
        "no administrator recorded these former copies; check them, have the quorum delete "
        "them with `pleiad key delete --descriptor %s --out FOLDER`, and remove that file",
        path);
    return PL_OK;
}

/* Nothing is garbage until the confirmation has chosen between the survivors and the backup.
 * Nor is anything copied, because a survivor's stale copy would take the place of the backup's. */
static bool awaits_restore(const struct repair *r)
{
    return pl_roster_awaits_restore(pl_anchor_roster(r->run.hsm->anchor));
}

/* The part of the job's item that has this descriptor, or NULL. */
static const struct pl_health_entry *find_part(const struct job *j, const struct pl_descriptor *d)
{
    if (j->item)
        PL_EACH_PART(e, j->item)
            if (e->key.holders && memcmp(e->copy->holder.handle, d->m.vaults.v->handle, 16) == 0)
                return e;
    return NULL;
}

/* A repair of one key has no inventory, and so cannot tell whether this is needed or possible. */
void pl_job_exchange_cards(struct job *j, const struct pl_descriptor *d)
{
    const struct repair *r = j->repair;
    const struct pl_health_entry *part = find_part(j, d);
    if (r->order.changes_only || !(r->order.key || (part && pl_entry_wants_cards(part))))
        return;
    const pl_err e = r->order.dry_run ? PL_OK : pl_shares_exchange_cards(r->run.hsm, d);
    if (part && e == PL_OK)
        pl_job_did(j, "cards", "prepare the vaults to rebuild a lost share");
    else if (part && part->copy->cards.rebuildable && r->maintains)
        pl_job_report_failure(j, "cannot prepare the vaults to rebuild a lost share: ", e);
    pl_hsm_enter();
}

/* An application of an earlier release makes one copy, whatever its template says. A repair adds
 * none, because the application would not find them without the new descriptor. */
static void report_single_copy(struct job *j, const struct pl_custody *c)
{
    const struct pl_plan *p = &c->plan;
    if (!p->of_team || pl_store_is_named(c->path, c->name) || j->repair->order.changes_only ||
        pl_is_removal(p->state) || p->kind != PL_KIND_REPLICAS || p->copies != 1 || p->limit <= 1 ||
        j->event.left)
        return;
    pl_job_leave(
        j, PL_FAIL(REPLICA_LAGS),
        "it has 1 of the %u replicas in its policy; run `pleiad key replicate`, and give its "
        "user the new descriptor",
        p->limit);
}

static pl_err settle_key(struct job *j, struct pl_run *run, const struct pl_custody_order *order)
{
    struct pl_custody *c = &j->custody;
    const pl_err e = pl_custody_open(c, run, order);
    if (pl_err_code(e) == PL_E_ANCHOR_BOUND) /* new shares would not reach the disk's header */
        return pl_hsm_explain(e, "a disk's key is repaired with `pleiad luks reshare`");
    PL_TRY(e);
    PL_TRY(pl_custody_survey_current(c));
    PL_TRY(spread_record(j, c));
    const struct pl_health_entry *part = find_part(j, &c->stored.d);
    if (part && j->repair->maintains && j->repair->inventory->holds.roster)
        PL_TRY(pl_custody_recall(c, part));
    PL_EACH_COPY(copy, &c->plan)
        copy->serves_blob = c->stored.d.type == PL_KEY_AES256_GCM && copy->role == PL_ROLE_FORMER &&
                            pl_copy_is_live(copy) && pl_run_has_blob(c->run, copy->vault_id);
    return pl_custody_settle(c);
}

/* The failure of an action, or of a vault that was asked, unless that is final. */
static pl_err find_setback(struct pl_custody *c)
{
    struct pl_left left;
    for (unsigned part = 0; part < PL_PLAN_PARTS; part++)
        if (pl_custody_left(&left, c, part) && pl_err_outlook(left.error) != PL_OUTLOOK_FINAL &&
            (left.failed || left.obstacle == PL_LEFT_PENDING || left.error->for_now))
            return left.error;
    return PL_OK;
}

static void close_key(void *job) { pl_custody_close(&((struct job *)job)->custody); }

/* All keys together wait for the vaults only once, but each waits for its own lease. */
static int64_t start_of_waiting(struct repair *r, pl_err e, int64_t own_ms)
{
    int64_t first_ms = 0;
    if (e == PL_OK || pl_err_code(e) == PL_E_DESCRIPTOR_BUSY)
        return own_ms;
    return atomic_compare_exchange_strong(&r->troubled_ms, &first_ms, own_ms) ? own_ms : first_ms;
}

pl_err pl_job_settle(struct job *j, const struct pl_custody_order *order)
{
    struct pl_attempts attempts PL_CLEANUP(pl_attempts_end);
    struct pl_hsm *hsm = j->repair->run.hsm;
    pl_attempts_begin(&attempts, 0);
    attempts.let_go = (struct pl_meanwhile){close_key, j};
    const int64_t own_ms = attempts.start_ms;
    for (struct pl_run *run = &j->repair->run;; run = &j->renewed) {
        const pl_err settled = settle_key(j, run, order);
        pl_err e = settled == PL_OK ? find_setback(&j->custody) : settled;
        attempts.start_ms = start_of_waiting(j->repair, e, own_ms);
        if (order->dry_run || !pl_try_again(&attempts, hsm, &e))
            return settled == PL_OK ? PL_OK : e;
        close_key(j);
        pl_run_end(&j->renewed);
        pl_run_begin(&j->renewed, hsm);
    }
}

/* Only a read of the record shows where a pin can be added. The inventory does not check the pins
 * of copies that are hidden from the caller. */
static bool may_lack_pin(const struct job *j)
{
    const struct pl_health_entry *e = j->item;
    return e && !e->key.is_path && (e->key.unpinned || e->partly_pinned || e->hidden) &&
           !awaits_restore(j->repair);
}

static pl_err repair_key(struct job *j, const char *key)
{
    static const uint8_t unbound[32];
    struct pl_custody *c = &j->custody;
    const bool dry_run = j->repair->order.dry_run, all = !j->repair->order.changes_only;
    const unsigned goals = awaits_restore(j->repair) || (j->item && j->item->forecast.rests)
                               ? PL_GOAL_POLICY | PL_GOAL_VERSIONS
                               : PL_GOAL_ALL;
    const struct pl_custody_order order = {.key = key,
                                           .bound = all ? unbound : NULL,
                                           .mode =
                                               dry_run ? PL_CUSTODY_READING : PL_CUSTODY_PATIENT,
                                           .goals = all ? goals : PL_GOAL_POLICY,
                                           .lazy = true,
                                           .rereads = may_lack_pin(j),
                                           .concludes = true,
                                           .searches = all,
                                           .rebuilds = j->repair->maintains,
                                           .as = PL_AS_OWNER,
                                           .acted = pl_job_on_action,
                                           .arg = j,
                                           .dry_run = dry_run};
    bool exists, removed;
    PL_TRY(finish_creation(&exists, j, key));
    if (!exists)
        return PL_OK;
    PL_TRY(pl_job_settle(j, &order));
    if (!pl_is_removal(c->plan.state))
        pl_job_exchange_cards(j, &c->stored.d);
    /* Any other descriptor may be outdated, and the further copy the only one in use. */
    PL_TRY(c->record ? pl_custody_freeze_further(c) : PL_OK);
    if (awaits_restore(j->repair)) {
        pl_job_report_left(j, c);
        return PL_OK;
    }
    PL_TRY(pl_custody_remove_files(c, all));
    PL_TRY(pl_custody_forget(&removed, c));
    if (removed)
        pl_job_did(j, "record", "free the name of a destroyed key");
    else
        pl_job_report_left(j, c);
    report_single_copy(j, c);
    return removed ? PL_OK : pl_store_leftovers(&c->run->files, c->path, report_claimed, j);
}

static pl_err repair_unless_unchanged(struct job *j, const char *key)
{
    struct pl_surveyed *surveyed = &j->repair->surveyed;
    const struct pl_fingerprint now = pl_surveyed_fingerprint(surveyed, j->item);
    PL_TRY(pl_surveyed_has(surveyed, now) ? PL_OK : repair_key(j, key));
    if (!j->event.actions && !j->event.left)
        pl_surveyed_add(surveyed, now);
    return PL_OK;
}

static pl_err run_job(struct pl_each_key *each, const char *key)
{
    char shown[PL_HSM_NAME_MAX + 1];
    struct job j = {.repair = each->arg,
                    .event = {.key = pl_team_key_name(shown, key), .keys = each->total}};
    const bool is_value = pl_kv_name_kind(pl_span_str(key)) == PL_KV_PART;
    j.item = find_item(j.repair->inventory, key, is_value);
    if (is_out_of_reach(j.repair, j.item))
        return PL_OK;
    if (j.item && is_value)
        j.event.key = j.item->key.name;
    const pl_err e = is_value ? repair_key(&j, key) : repair_unless_unchanged(&j, key);
    pl_custody_close(&j.custody);
    pl_run_end(&j.renewed);
    if (pl_err_code(e) == PL_E_NAME_UNKNOWN && j.repair->order.key)
        return e;
    pl_job_report_failure(&j, "", e);
    pl_job_finish(&j);
    return PL_OK;
}

/* Returns whether something is left. It belongs to no key, so no PL_REPAIR_FINISHED follows. */
static bool repair_records(struct repair *r)
{
    struct job j = {.repair = r, .event.key = "(records)"};
    struct pl_steps steps = {.progress = r->order.progress, .arg = r->order.arg};
    struct pl_sync_order order = {.fills = true,
                                  .counts_pins = true,
                                  .before_repair = !awaits_restore(r),
                                  .steps = &steps,
                                  .accept_loss = r->order.accept_loss,
                                  .dry_run = r->order.dry_run,
                                  .values = !r->order.records_only};
    struct pl_left failure = {.error = pl_sync_all(r->run.hsm, &order)};
    r->run.synced = failure.error == PL_OK;
    if (r->run.synced && !r->order.dry_run && !awaits_restore(r))
        failure.error = pl_repair_agent_policies(r->run.hsm);
    snprintf(failure.text, sizeof(failure.text), "%s", pl_hsm_detail());
    if (order.pinned)
        pl_job_did(&j, "record", "pin names to their keys");
    if (order.filled.copied)
        pl_job_did(&j, "record", COPIES_RECORDS);
    if (failure.error != PL_OK)
        pl_job_report_error(&j, "", &failure);
    if (order.filled.unreadable)
        pl_job_leave(
            &j, PL_FAIL(RECORD_ALTERED),
            "a vault has values that are no records of this team; --accept-loss removes them");
    return j.event.left > 0;
}

static bool needs_repair(const struct pl_health_entry *e)
{
    return !e->ended && !e->superseded && !e->is_abandoned_key && !e->cohort &&
           (e->damaged || e->lacks_copy || e->key.verdict == PL_VERDICT_LOST);
}

/* Counts the items, outside or not, that still need a repair. With `reports` it says why. */
static size_t review(struct repair *r, bool outside, bool reports)
{
    size_t found = 0;
    for (size_t i = 0; i < r->inventory->entries; i++) {
        const struct pl_health_entry *item = r->inventory->entry[i], *worst = NULL;
        struct job j = {.repair = r, .event.key = item->key.name};
        struct pl_problem p;
        PL_EACH_PART(e, item)
            worst = needs_repair(e) ? e : worst;
        if (!worst || item->key.outside != outside || is_out_of_reach(r, item))
            continue;
        found++;
        if (!reports || !pl_problem_of(&p, worst))
            continue;
        pl_job_leave(&j, PL_FAIL(RECOVER_FEW), *p.command ? "%s; run `%s`" : "%s%s", p.text,
                     p.command);
        pl_job_finish(&j);
    }
    return found;
}

static void report_keys(struct job *j, const char *action, const char *doing, size_t keys)
{
    if (keys)
        pl_job_did(j, action, "%s %zu %s", doing, keys, keys == 1 ? "key" : "keys");
}

/* Returns whether the item stands for data owners' keys, which are reported together. */
static bool repair_owners(bool *copied, struct repair *r, const struct pl_health_entry *item)
{
    struct job j = {.repair = r, .event.key = item->key.name};
    struct pl_owners_repair order = {.dry_run = r->order.dry_run,
                                     .jobs = r->order.jobs,
                                     .progress = r->order.progress,
                                     .arg = r->order.arg};
    struct pl_problem p;
    const struct pl_health_entry *lost = NULL;
    bool silent = false, awaits_owners = false;
    if (!item->cohort)
        return false;
    pl_job_report_failure(&j, "", pl_owners_repair(&order, r->inventory, item));
    *copied |= order.copied > 0;
    report_keys(&j, "grant", "relay the owner's newest grant for", order.relayed);
    report_keys(&j, pl_action_word(PL_DO_TRANSFER), "make the missing replicas of", order.copied);
    PL_EACH_PART(part, item) {
        silent |= part->cohort->unseen != 0;
        lost = part->key.verdict == PL_VERDICT_LOST ? part : lost;
        awaits_owners |= pl_cohort_awaits_owners(&p, part->cohort);
    }
    if (silent)
        pl_job_leave(
            &j, PL_FAIL(REPLICA_FEW),
            "a vault that may have some of their copies does not serve; repair again when it "
            "does, and run `pleiad status` for the cause if that lasts");
    if (awaits_owners)
        pl_job_leave(&j, PL_FAIL(GRANT_VAULT), "%s", p.text);
    if (lost && pl_problem_of(&p, lost))
        pl_job_leave(&j, PL_FAIL(RECOVER_FEW), "%s", p.text);
    pl_job_finish(&j);
    return true;
}

static pl_err take_inventory(struct repair *r)
{
    pl_health_free(r->inventory);
    PL_TRY(pl_inventory_take(
        &r->inventory, r->run.hsm,
        &(struct pl_inventory_order){.progress = r->order.progress, .arg = r->order.arg}));
    PL_TRY(r->inventory->summary.serving ? pl_inventory_require_holds(r->inventory) : PL_OK);
    if (r->inventory->entries)
        qsort((void *)r->inventory->entry, r->inventory->entries, sizeof(struct pl_health_entry *),
              by_source);
    return PL_OK;
}

/* Repairs the data owners' keys, and records their holders as they are afterwards. */
static pl_err keep_owners(struct repair *r, struct pl_each_key *each)
{
    struct job j = {.repair = r, .event.key = "(data owners)"};
    bool copied = false;
    for (size_t i = 0; i < r->inventory->entries; i++)
        each->total += repair_owners(&copied, r, r->inventory->entry[i]);
    if (r->order.dry_run)
        return PL_OK;
    if (copied)
        PL_TRY(take_inventory(r));
    const pl_err e = pl_inventory_remember_owners(r->inventory, r->run.hsm);
    if (e == PL_OK)
        return PL_OK;
    pl_job_report_failure(&j, "cannot record which vaults have their keys: ", e);
    pl_job_finish(&j);
    each->total++;
    return PL_OK;
}

/* After a failure, the next repair does this. */
static void update_memos(const struct repair *r)
{
    if (r->maintains)
        (void)!pl_health_remember_hosts(r->inventory, r->run.hsm);
    pl_deletions_expire(r->run.hsm, r->inventory);
}

static pl_err repair_keys(struct repair *r, struct pl_each_key *each)
{
    if (r->order.records_only)
        return PL_OK;
    PL_TRY(r->order.changes_only ? PL_OK : take_inventory(r));
    if (r->inventory && !r->order.dry_run)
        pl_surveyed_open(&r->surveyed, &r->run, r->inventory);
    PL_TRY(pl_each_key_run(each));
    pl_surveyed_save(&r->surveyed);
    if (!r->order.dry_run)
        pl_store_remove_temporary(&r->run.files);
    if (!r->inventory || awaits_restore(r))
        return PL_OK;
    const bool verifies = !r->left && !r->order.dry_run && review(r, false, false);
    if (pl_repair_track_restored(r) || verifies)
        PL_TRY(take_inventory(r));
    if (verifies)
        (void)review(r, false, true);
    each->total += pl_repair_tracked(r);
    each->total += review(r, true, true);
    pl_repair_untrack_deleted(r);
    if (!r->order.dry_run)
        update_memos(r);
    return keep_owners(r, each);
}

static pl_err refuse_copies(struct repair *r)
{
    struct job j = {.repair = r, .event.key = "(copies)"};
    pl_job_leave(&j, PL_FAIL(RESTORE_AWAITED),
                 "no lost copy is replaced while a restore is awaited; repair again after `pleiad "
                 "constellation confirm`, with --no-restore if there is no backup");
    return pl_hsm_explain(PL_FAIL(KEYS_SOME), "the team awaits a restore");
}

pl_err pl_hsm_repair(struct pl_hsm *hsm, const struct pl_repair_order *order)
{
    struct repair r PL_CLEANUP(repair_free) = {.lock = PTHREAD_MUTEX_INITIALIZER};
    struct pl_each_key each = {.run = &r.run, .with_pending = true, .job = run_job, .arg = &r};
    PL_REQUIRE(!pl_engine_is_current(hsm->engine), CALL_BLOCKING);
    pl_run_begin(&r.run, hsm);
    pl_hsm_enter();
    r.order = PL_OR_DEFAULTS(order);
    each.jobs = r.order.jobs;
    each.total = r.order.key != NULL;
    if (r.order.accept_loss && (r.order.key || r.order.dry_run))
        return pl_hsm_explain(PL_FAIL(CALL_ARGUMENT),
                              "a loss is accepted for all keys, and for real");
    const bool records_left = !r.order.key && repair_records(&r);
    read_role(&r);
    PL_TRY(r.order.key && r.maintains && !r.order.dry_run ? pl_hsm_spread_holds(hsm) : PL_OK);
    PL_TRY(r.order.key ? run_job(&each, r.order.key) : repair_keys(&r, &each));
    pl_hsm_enter();
    if (awaits_restore(&r) && !r.order.records_only && !r.order.changes_only)
        return refuse_copies(&r);
    if (records_left && !r.left)
        return pl_hsm_explain(PL_FAIL(KEYS_SOME), "the team's records are not as wanted");
    return r.left ? pl_hsm_explain(PL_FAIL(KEYS_SOME), "%zu of %zu keys are not as wanted", r.left,
                                   each.total)
                  : PL_OK;
}
