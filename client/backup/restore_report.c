/* Compiling a loss report. The inventory already judges what the survivors and this folder know
 * against what the vaults hold, so the report is mostly its list of lost items and versions. */
#include "client/backup/restore_report.h"
#include "client/approvals/roster_display.h"
#include "client/backup/backup.h"
#include "client/custody/custody.h"
#include "client/records/kinds/followers.h"
#include "client/vault_list/team.h"
#include "private/team.h"

#include <stdlib.h>
#include <string.h>

enum { LINES_BYTES = 1 << 28 };

/* ---- The list -------------------------------------------------------------------------------- */

void pl_loss_list_free(struct pl_loss_list *list)
{
    for (size_t i = 0; i < list->n; i++)
        free((void *)(uintptr_t)list->item[i].name);
    free(list->item);
}

static pl_err append(struct pl_loss_list *list, struct pl_api_loss_item item)
{
    struct pl_api_loss_item *more = pl_array_grow(list->item, list->n, sizeof(*more));
    PL_REQUIRE(more, NO_MEMORY);
    list->item = more;
    char shown[PL_HSM_NAME_MAX + 1];
    char *name = strdup(item.path ? item.name : pl_team_key_name(shown, item.name));
    PL_REQUIRE(name, NO_MEMORY);
    item.name = pl_health_make_text(name);
    list->item[list->n++] = item;
    return PL_OK;
}

pl_err pl_loss_list_add(struct pl_loss_list *list, struct pl_api_loss_item item)
{
    pthread_mutex_lock(&list->lock);
    const pl_err e = append(list, item);
    pthread_mutex_unlock(&list->lock);
    return e;
}

pl_err pl_loss_list_resume(struct pl_loss_list *list, struct pl_hsm *hsm)
{
    struct pl_losses stored PL_CLEANUP(pl_losses_free) = {0};
    PL_TRY(pl_losses_read(&stored, hsm));
    list->renumber_s = stored.m.has_renumber ? stored.m.renumber : 0;
    if (stored.m.serial <= pl_anchor_roster(hsm->anchor)->m.serial)
        return PL_OK;
    for (size_t i = 0; i < stored.m.items.n; i++) {
        struct pl_api_loss_item item = stored.m.items.v[i];
        if (strcmp(item.kind, PL_LOSS_REVERTED) != 0)
            continue;
        item.kind = PL_LOSS_REVERTED;
        PL_TRY(pl_loss_list_add(list, item));
    }
    return PL_OK;
}

static int in_order(const void *left, const void *right)
{
    const struct pl_api_loss_item *a = left, *b = right;
    const int order = a->path != b->path ? a->path - b->path : strcmp(a->name, b->name);
    return order ? order : (a->first > b->first) - (a->first < b->first);
}

/* Sorts the list, and joins the ranges that touch. */
static void condense(struct pl_loss_list *list)
{
    size_t n = 0;
    if (list->n)
        qsort(list->item, list->n, sizeof(*list->item), in_order);
    for (size_t i = 0; i < list->n; i++) {
        const struct pl_api_loss_item next = list->item[i];
        struct pl_api_loss_item *last = n ? &list->item[n - 1] : NULL;
        if (!last || last->path != next.path || strcmp(last->name, next.name) != 0 ||
            strcmp(last->kind, next.kind) != 0 || next.first > last->last + 1) {
            list->item[n++] = next;
            continue;
        }
        last->last = next.last > last->last ? next.last : last->last;
        free((void *)(uintptr_t)next.name);
    }
    list->n = n;
}

/* ---- The inventory --------------------------------------------------------------------------- */

const struct pl_health_entry *pl_inventory_find(const struct pl_health *h, const char *name,
                                                bool is_path)
{
    char shown[PL_HSM_NAME_MAX + 1];
    size_t at = 0;
    name = is_path ? name : pl_team_key_name(shown, name);
    for (size_t end = h->entries; at < end;) {
        const size_t middle = at + (end - at) / 2;
        if (strcmp(h->entry[middle]->key.name, name) < 0)
            at = middle + 1;
        else
            end = middle;
    }
    for (; at < h->entries && strcmp(h->entry[at]->key.name, name) == 0; at++)
        if (h->entry[at]->key.is_path == is_path)
            return h->entry[at];
    return NULL;
}

bool pl_secret_is_all_lost(const struct pl_health_entry *secret)
{
    PL_EACH_PART(part, secret) {
        bool lost = part->kind == PL_KIND_RECORD || part->key.verdict == PL_VERDICT_LOST;
        PL_EACH_PART(other, secret)
            lost |= part->value_version && other->value_version == part->value_version &&
                    other->key.verdict == PL_VERDICT_LOST;
        if (!lost)
            return false;
    }
    return true;
}

static bool is_all_lost(const struct pl_health_entry *e)
{
    return e->key.verdict == PL_VERDICT_LOST && (!e->key.is_path || pl_secret_is_all_lost(e));
}

/* An empty range adds nothing. */
static pl_err add(struct pl_loss_list *list, const struct pl_health_entry *e, const char *kind,
                  uint64_t first, uint64_t last)
{
    const struct pl_api_loss_item item = {
        .first = first, .kind = kind, .last = last, .name = e->key.name, .path = e->key.is_path};
    return first <= last ? pl_loss_list_add(list, item) : PL_OK;
}

/* Adds the versions up to `known` that a key lacks. */
static pl_err add_versions(struct pl_loss_list *list, const struct pl_health_entry *e,
                           uint32_t known)
{
    const struct pl_reach reach = pl_entry_reach(e);
    if (!reach.held)
        return PL_OK;
    PL_TRY(add(list, e, PL_LOSS_BEHIND, (uint64_t)reach.held + 1,
               known < reach.derivable ? known : reach.derivable));
    return add(list, e, PL_LOSS_LOST, (uint64_t)reach.derivable + 1, known);
}

/* The inventory gives no version to a share that too few others match, such as a survivor's. */
static pl_err raise_to_held(uint32_t *version, const struct pl_health *h,
                            const struct pl_health_entry *e)
{
    PL_EACH_HOLDER(c, e) {
        struct pl_held *held;
        PL_TRY(pl_held_find(&held, h, c->vault, c->holder.handle));
        if (held && held->item && held->item->version > *version)
            *version = (uint32_t)held->item->version;
    }
    return PL_OK;
}

static pl_err add_item(struct pl_loss_list *list, const struct pl_health *h,
                       const struct pl_health_entry *e)
{
    uint32_t known = e->plan.version;
    if (is_all_lost(e))
        return add(list, e, PL_LOSS_LOST, 0, e->last_value);
    for (const struct pl_health_entry *part = e->parts; part; part = part->next)
        if (part->key.verdict == PL_VERDICT_LOST && part->kind != PL_KIND_RECORD) {
            const uint32_t version = part->value_version ? part->value_version : e->last_value;
            PL_TRY(add(list, e, PL_LOSS_LOST, version, version));
        }
    if (e->key.is_path)
        return PL_OK;
    PL_TRY(raise_to_held(&known, h, e));
    return add_versions(list, e, known);
}

static bool was_removed(const struct pl_health_entry *e)
{
    return e->ended || pl_is_removal(e->plan.state);
}

static pl_err add_inventory(struct pl_loss_list *list, const struct pl_health *h)
{
    for (size_t i = 0; i < h->entries; i++)
        PL_TRY(was_removed(h->entry[i]) ? PL_OK : add_item(list, h, h->entry[i]));
    return PL_OK;
}

/* Only an application knows which data owners it had, so it needs the number that remain. */
static pl_err add_owners(struct pl_loss_list *list, const struct pl_health *h)
{
    for (size_t i = 0; i < h->entries; i++) {
        const struct pl_owners_keys keys = pl_inventory_owners(&h->entry[i]->key);
        uint64_t found = 0;
        for (size_t verdict = 0; keys.count && verdict < PL_VERDICTS; verdict++)
            found += verdict == PL_VERDICT_LOST ? 0 : keys.count[verdict];
        PL_TRY(found ? add(list, h->entry[i], PL_LOSS_OWNERS, 0, found) : PL_OK);
    }
    return PL_OK;
}

/* What the restored backup has, and the team has not, was normally removed on purpose. Only a
 * person can tell. */
static pl_err add_index(struct pl_loss_list *list, const struct pl_health *h,
                        const struct pl_backup_index *index, bool is_restored)
{
    for (size_t i = 0; i < index->items; i++) {
        const struct pl_backup_item *item = index->item[i];
        const struct pl_health_entry *e = pl_inventory_find(h, item->name, item->is_path);
        const char *kind =
            is_restored && item->lack == PL_LACK_NONE ? PL_LOSS_REMOVED : PL_LOSS_LOST;
        const struct pl_api_loss_item whole = {
            .kind = kind, .name = item->name, .path = item->is_path};
        if (e && (is_all_lost(e) || was_removed(e)))
            continue;
        if (!e)
            PL_TRY(pl_loss_list_add(list, whole));
        else if (item->is_path)
            PL_TRY(add(list, e, kind, (uint64_t)e->last_value + 1, item->version));
        else
            PL_TRY(add_versions(list, e, item->version));
    }
    return PL_OK;
}

/* ---- Keys whose deletion had become final ---------------------------------------------------- */

static bool has_no_copy(const struct pl_health_entry *e)
{
    const struct pl_tally copies = pl_tally(e);
    return !e->cohort && !e->key.outside && !copies.possible && !copies.deleted;
}

/* A repair then frees the name, and no signer takes the key for a lost one. */
static pl_err record_deletion(struct pl_run *run, const char *name)
{
    struct pl_custody c PL_CLEANUP(pl_custody_close) = {0};
    const struct pl_custody_order order = {
        .key = name, .mode = PL_CUSTODY_PATIENT, .as = PL_AS_OWNER};
    PL_TRY(pl_custody_open(&c, run, &order));
    c.plan.state = PL_HSM_DELETE;
    return pl_custody_record(&c);
}

/* `seen` has the keys that a later backup has decided on. */
static pl_err add_ledger(struct pl_loss_list *list, struct pl_wr *seen, struct pl_run *run,
                         const struct pl_health *h, struct pl_span ledger)
{
    struct pl_saved_material m;
    for (struct pl_rd r = pl_rd(ledger); pl_ledger_next(&m, &r);) {
        const struct pl_health_entry *e = pl_inventory_find(h, m.name, false);
        if (!e || !has_no_copy(e) || memcmp(m.subject, e->lineage.id, sizeof(m.subject)) != 0 ||
            (seen->n && memmem(seen->p, seen->n, m.subject, sizeof(m.subject))))
            continue;
        pl_wr_bytes(seen, PL_ARR(m.subject));
        if (!pl_saved_is_deleted(&m))
            continue;
        PL_TRY(add(list, e, PL_LOSS_DELETED, 0, 0));
        if (!was_removed(e))
            PL_TRY(record_deletion(run, e->key.name));
    }
    return pl_wr_end(seen);
}

/* A folder that has missed a deletion gives the team the key's descriptor again. The last backup
 * that has the key then shows that it was deleted, and not lost. */
static pl_err add_deleted(struct pl_loss_list *list, struct pl_hsm *hsm, const struct pl_health *h,
                          const char *backup)
{
    struct pl_backup_list backups PL_CLEANUP(pl_backup_list_free) = {0};
    struct pl_wr seen PL_CLEANUP(pl_wr_free) = pl_wr_heap(LINES_BYTES);
    struct pl_run run PL_CLEANUP(pl_run_end);
    char folder[PL_HSM_PATH_SIZE], path[PL_HSM_PATH_SIZE];
    bool is_needed = false;
    pl_run_begin(&run, hsm);
    for (size_t i = 0; i < h->entries; i++)
        is_needed |= !h->entry[i]->key.is_path && has_no_copy(h->entry[i]);
    if (!is_needed || pl_hsm_join(folder, backup, "/..") != PL_OK ||
        pl_backup_list(&backups, folder) != PL_OK)
        return PL_OK;
    for (size_t at = 0; at < backups.n; at++) {
        struct pl_wr ledger PL_CLEANUP(pl_wr_free) = {0};
        pl_ledger_read(&ledger, path, hsm, &backups, at);
        PL_TRY(add_ledger(list, &seen, &run, h, pl_wr_span(&ledger)));
    }
    return PL_OK;
}

/* ---- The report ------------------------------------------------------------------------------ */

static void summarise(struct pl_api_loss_report *m, const struct pl_health *h,
                      const struct pl_review_order *order)
{
    uint64_t remain[PL_ITEM_CLASSES] = {0};
    for (size_t i = 0; i < h->entries; i++)
        remain[h->entry[i]->key.item_class] +=
            !h->entry[i]->cohort && !was_removed(h->entry[i]) && !is_all_lost(h->entry[i]);
    m->keys = remain[PL_ITEM_KEY];
    m->secrets = remain[PL_ITEM_SECRET];
    m->disks = remain[PL_ITEM_DISK];
    m->unread = *h->summary.unreadable || h->summary.serving < h->summary.members;
    m->has_backup = order->vaults > 0;
    for (size_t i = 0; i < order->vaults; i++)
        if (i == 0 || order->vault[i].date_s < m->backup)
            m->backup = order->vault[i].date_s;
}

/* Sets m->items to as many as fit. */
static pl_err write_report(struct pl_wr *out, struct pl_api_loss_report *m,
                           const struct pl_loss_list *list)
{
    m->items.v = list->item;
    for (m->items.n = list->n < PL_LOSSES_ITEMS ? list->n : PL_LOSSES_ITEMS;;
         m->items.n = m->items.n * 7 / 8) {
        m->omitted = list->n - m->items.n;
        pl_wr_free(out);
        *out = pl_wr_heap(PL_LOSSES_BYTES);
        const pl_err e = pl_api_write_loss_report(out, m);
        if (pl_err_code(e) != PL_E_NO_SPACE || !m->items.n)
            return e;
    }
}

static pl_err tell_omitted(const struct pl_review_order *order, const struct pl_api_loss_item *item)
{
    struct pl_wr line PL_CLEANUP(pl_wr_free) = pl_wr_heap(PL_LOSSES_BYTES);
    pl_display_loss(&line, item);
    pl_wr_u8(&line, 0);
    PL_TRY(pl_wr_end(&line));
    order->report(order->arg, "(beyond the report)", (const char *)line.p, NULL);
    return PL_OK;
}

pl_err pl_loss_list_finish(struct pl_wr *out, struct pl_loss_list *list, struct pl_hsm *hsm,
                           const struct pl_review_order *order)
{
    const struct pl_backup_index *index = order->index;
    struct pl_health *h PL_CLEANUP(pl_health_cleanup) = NULL;
    struct pl_api_loss_report m = {.serial = pl_anchor_roster(hsm->anchor)->m.serial + 1};
    PL_TRY(pl_clock_wall(&m.date));
    PL_TRY(pl_inventory_take(&h, hsm, NULL));
    const size_t known = list->n;
    if (index)
        PL_TRY(add_deleted(list, hsm, h, index->path));
    if (list->n > known) {
        pl_health_cleanup(&h);
        PL_TRY(pl_inventory_take(&h, hsm, NULL));
    }
    summarise(&m, h, order);
    m.renumber = h->summary.awaiting_restore ? m.date : list->renumber_s;
    m.has_renumber = m.renumber > 0;
    PL_TRY(add_inventory(list, h));
    PL_TRY(add_owners(list, h));
    PL_TRY(index ? add_index(list, h, index, index->date_s <= m.backup) : PL_OK);
    condense(list);
    PL_TRY(write_report(out, &m, list));
    for (size_t i = m.items.n; i < list->n; i++)
        PL_TRY(tell_omitted(order, &list->item[i]));
    return PL_OK;
}

pl_err pl_review_conclude(struct pl_hsm *hsm, struct pl_span report, bool complete)
{
    struct pl_crypto *c PL_CLEANUP(pl_crypto_cleanup) = NULL;
    char group[PL_POLICY_NAME + 1];
    PL_TRY(pl_crypto_new(&c));
    PL_TRY(pl_restore_group_name(group, c, report));
    PL_TRY(pl_losses_store_signed(hsm, report));
    return complete ? pl_losses_acknowledge(NULL, hsm, group) : PL_OK;
}

/* ---- A signer's own findings ----------------------------------------------------------------- */

/* Only a report that still awaits its roster changes, and a full one has no room. */
static pl_err add_to_stored(struct pl_loss_list *own, struct pl_hsm *hsm)
{
    struct pl_losses stored PL_CLEANUP(pl_losses_free) = {0};
    struct pl_wr text PL_CLEANUP(pl_wr_free) = {0};
    PL_TRY(pl_losses_read(&stored, hsm));
    if (stored.m.serial <= pl_anchor_roster(hsm->anchor)->m.serial || stored.m.omitted)
        return PL_OK;
    for (size_t i = 0; i < stored.m.items.n; i++)
        PL_TRY(pl_loss_list_add(own, stored.m.items.v[i]));
    condense(own);
    PL_TRY(write_report(&text, &stored.m, own));
    return pl_losses_store(hsm, pl_wr_span(&text));
}

struct findings {
    struct pl_wr lines;
    bool unchecked; /* something could not be compared */
};

static void findings_free(struct findings *f) { pl_wr_free(&f->lines); }

static void show_change(void *findings, const char *key, const char *text, pl_err e)
{
    struct findings *f = findings;
    char shown[PL_HSM_NAME_MAX + 1];
    key = pl_team_key_name(shown, key);
    f->unchecked |= e != NULL;
    if (e)
        pl_display_line(&f->lines, "UNCHECKED %s: %s", key, pl_error_message(e, text));
    else
        pl_display_line(&f->lines, "CHANGED   %s %s", key, text);
}

static pl_err add_own_losses(struct pl_wr *lines, struct pl_hsm *hsm,
                             const struct pl_api_loss_report *claimed)
{
    struct pl_health *h PL_CLEANUP(pl_health_cleanup) = NULL;
    struct pl_loss_list own PL_CLEANUP(pl_loss_list_free) = {0};
    struct pl_loss_list further PL_CLEANUP(pl_loss_list_free) = {0};
    PL_TRY(pl_inventory_take(&h, hsm, NULL));
    PL_REQUIRE(!h->summary.records_unread, RECORD_FEW);
    PL_TRY(add_inventory(&own, h));
    condense(&own);
    for (size_t i = 0; i < own.n; i++) {
        if (pl_losses_include(claimed, &own.item[i]))
            continue;
        pl_display_loss(lines, &own.item[i]);
        PL_TRY(pl_loss_list_add(&further, own.item[i]));
    }
    return further.n ? add_to_stored(&further, hsm) : PL_OK;
}

pl_err pl_losses_beyond(struct pl_hsm_result **out, struct pl_hsm *hsm, struct pl_bytes report)
{
    struct pl_losses claimed PL_CLEANUP(pl_losses_free) = {0};
    struct findings f PL_CLEANUP(findings_free) = {.lines = pl_wr_heap(LINES_BYTES)};
    *out = NULL;
    PL_REQUIRE(!pl_engine_is_current(hsm->engine), CALL_BLOCKING);
    PL_REQUIRE(hsm->folder && pl_register_exists(hsm), TEAM_FOLDER);
    PL_TRY(pl_losses_parse(&claimed, pl_span_of(report)));
    pl_err e = pl_review_as_signer(hsm, (struct pl_review_order){.report = show_change, .arg = &f},
                                   &claimed.m);
    if (e == PL_OK)
        e = add_own_losses(&f.lines, hsm, &claimed.m);
    if (e == PL_OK && claimed.m.serial > pl_anchor_roster(hsm->anchor)->m.serial)
        e = pl_review_conclude(hsm, pl_span_of(report), !f.unchecked);
    PL_TRY(f.lines.n ? PL_OK : e);
    if (e != PL_OK)
        show_change(&f, "the stored report", pl_hsm_detail(), e);
    PL_TRY(pl_result_of(out, &f.lines, 0));
    pl_failure_qualify(f.unchecked ? PL_CAVEAT_UNSEARCHED : PL_CAVEAT_NONE);
    return PL_OK;
}
