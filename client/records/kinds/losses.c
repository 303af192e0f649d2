/* The report is the labels file of a bundle without a key, which every release ignores. */
#include "client/records/kinds/losses.h"
#include "client/records/sync/bundle.h"
#include "client/records/kinds/followers.h"
#include "client/records/kinds/kv_entry.h"
#include "client/records/kinds/tracked.h"
#include "client/vault_list/team.h"
#include "private/team.h"
#include "policy/backup/backup.h"

#include <stdatomic.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#define RECORD "pleiad.losses"

enum { FATE_MS = 30000 };

/* ---- Waiting --------------------------------------------------------------------------------- */

void pl_hsm_wait_for_restore(struct pl_hsm *hsm) { hsm->waits_for_restore = true; }

static const struct pl_roster *roster_of(const struct pl_hsm *hsm)
{
    return pl_register_exists(hsm) ? pl_anchor_roster(hsm->anchor) : NULL;
}

bool pl_hsm_awaits_restore(struct pl_hsm *hsm)
{
    if (pl_roster_awaits_restore(roster_of(hsm)) && !pl_engine_is_current(hsm->engine))
        pl_hsm_refresh_urgently(hsm);
    return pl_roster_awaits_restore(roster_of(hsm));
}

/* ---- The record ------------------------------------------------------------------------------ */

void pl_losses_free(struct pl_losses *l)
{
    pl_parsed_free(&l->memory);
    pl_wr_free(&l->text);
    *l = (struct pl_losses){0};
}

pl_err pl_losses_parse(struct pl_losses *out, struct pl_span text)
{
    PL_REQUIRE(text.n <= PL_LOSSES_BYTES, JSON_LENGTH);
    out->text = pl_wr_heap(PL_LOSSES_BYTES);
    pl_wr_bytes(&out->text, text);
    PL_TRY(pl_wr_end(&out->text));
    return pl_parse(&out->memory, PL_API_loss_report, &out->m, pl_wr_span(&out->text));
}

/* A value that no administrator wrote, or that is no report, must not stop anybody's writes. */
static pl_err read_record(struct pl_losses *out, struct pl_hsm *hsm, const char *name)
{
    struct pl_register reg PL_CLEANUP(pl_register_close) = {0};
    struct pl_cell cell PL_CLEANUP(pl_cell_free) = pl_cell_named(name);
    PL_TRY(pl_register_open(&reg, hsm, 0));
    PL_TRY(pl_register_read(&reg, &cell));
    PL_REQUIRE(cell.newest, RECORD_FEW);
    const pl_err e = pl_losses_parse(out, pl_payload_file(cell.value.payload, PL_STORE_LABELS));
    if (e != PL_OK || !cell.value.vouched)
        pl_losses_free(out);
    return pl_err_code(e) == PL_E_NO_MEMORY ? e : PL_OK;
}

static pl_err store_record(struct pl_hsm *hsm, const char *name, struct pl_span text)
{
    struct pl_register reg PL_CLEANUP(pl_register_close) = {0};
    struct pl_cell cell PL_CLEANUP(pl_cell_free) = pl_cell_named(name);
    struct pl_bundle b PL_CLEANUP(pl_bundle_free) = {.version = 1};
    struct pl_wr payload PL_CLEANUP(pl_wr_free) = pl_wr_heap(PL_LIMIT_RECORD_BYTES);
    PL_TRY(pl_register_open(&reg, hsm, 0));
    PL_TRY(pl_register_read_to_write(&reg, &cell));
    if (pl_payload_file(cell.value.payload, PL_STORE_KEY).n)
        return pl_hsm_explain(PL_FAIL(NAME_TAKEN), "a key is called %s", name);
    PL_TRY(pl_bundle_put(&b, reg.crypto, pl_store_row(PL_STORE_LABELS)->suffix, text));
    PL_TRY(pl_bundle_write(&payload, &b));
    cell.committed &= pl_register_is_maker(&reg.by, cell.value.maker); /* the maker counts too */
    return pl_memo_store(&reg, &cell, pl_wr_span(&payload));
}

pl_err pl_losses_read(struct pl_losses *out, struct pl_hsm *hsm)
{
    return read_record(out, hsm, RECORD);
}

pl_err pl_losses_store(struct pl_hsm *hsm, struct pl_span text)
{
    return store_record(hsm, RECORD, text);
}

/* ---- The signed report ----------------------------------------------------------------------- */

pl_err pl_losses_store_signed(struct pl_hsm *hsm, struct pl_span text)
{
    struct pl_crypto *c PL_CLEANUP(pl_crypto_cleanup) = NULL;
    char name[PL_POLICY_NAME + 1];
    PL_TRY(pl_crypto_new(&c));
    PL_TRY(pl_restore_group_name(name, c, text));
    return store_record(hsm, name, text);
}

pl_err pl_losses_read_signed(struct pl_losses *out, struct pl_hsm *hsm,
                             const struct pl_api_team_group *group)
{
    struct pl_crypto *c PL_CLEANUP(pl_crypto_cleanup) = NULL;
    struct pl_wr kept PL_CLEANUP(pl_wr_free) = pl_wr_heap(PL_LOSSES_BYTES);
    char path[PL_HSM_PATH_SIZE];
    PL_TRY(pl_crypto_new(&c));
    if (hsm->folder && pl_followed_path(path, hsm->folder, group) == PL_OK &&
        pl_file_read(&kept, path, PL_LOSSES_BYTES) == PL_OK &&
        pl_restore_group_covers(group, c, pl_wr_span(&kept)))
        return pl_losses_parse(out, pl_wr_span(&kept));
    PL_TRY(read_record(out, hsm, group->name));
    if (!pl_restore_group_covers(group, c, pl_wr_span(&out->text)))
        pl_losses_free(out);
    return PL_OK;
}

pl_err pl_losses_acknowledge(bool *out_stored, struct pl_hsm *hsm, const char *group)
{
    const struct pl_roster_member *self = pl_anchor_member(hsm->anchor, hsm->app);
    char name[PL_HSM_NAME_MAX + 1];
    PL_REQUIRE(self, TEAM_MEMBER);
    (void)snprintf(name, sizeof(name), PL_FOLLOWED_RECORD "%s", self->name);
    const pl_err e = store_record(hsm, name, pl_span_str(group));
    const enum pl_code code = pl_err_code(e);
    if (out_stored)
        *out_stored = e == PL_OK;
    return code == PL_E_NAME_TAKEN || code == PL_E_RECORD_DENIED ? PL_OK : e;
}

bool pl_losses_include(const struct pl_api_loss_report *m, const struct pl_api_loss_item *item)
{
    for (size_t i = 0; i < m->items.n; i++) {
        const struct pl_api_loss_item *listed = &m->items.v[i];
        if (listed->path == item->path && listed->first <= item->first &&
            listed->last >= item->last && strcmp(listed->name, item->name) == 0 &&
            strcmp(listed->kind, item->kind) == 0)
            return true;
    }
    return false;
}

static bool only_adds(const struct pl_api_loss_report *m, const struct pl_api_loss_report *to)
{
    bool kept = m->backup == to->backup && m->has_backup == to->has_backup && m->date == to->date &&
                m->renumber == to->renumber && m->serial == to->serial && m->keys == to->keys &&
                m->secrets == to->secrets && m->disks == to->disks && m->unread == to->unread &&
                m->omitted >= to->omitted;
    for (size_t i = 0; kept && i < to->items.n; i++)
        kept = pl_losses_include(m, &to->items.v[i]);
    return kept;
}

/* Signers add the losses that only they know to RECORD, which counts while it has all that the
 * quorum has signed. */
static pl_err read_confirmed(struct pl_losses *out, struct pl_hsm *hsm,
                             const struct pl_api_team_group *group)
{
    struct pl_losses covered PL_CLEANUP(pl_losses_free) = {0};
    PL_TRY(pl_losses_read(out, hsm));
    PL_TRY(group ? pl_losses_read_signed(&covered, hsm, group) : PL_OK);
    if (!group || only_adds(&out->m, &covered.m))
        return PL_OK;
    pl_losses_free(out);
    *out = covered;
    covered = (struct pl_losses){0};
    return PL_OK;
}

/* ---- What a pl_hsm remembers ----------------------------------------------------------------- */

/* A report, or the fate of one item. */
struct pl_known_losses {
    struct pl_known_losses *older;
    _Atomic uint64_t serial; /* of the roster under which it was last read */
    struct pl_losses report;
    uint8_t item[16]; /* zeros for a report */
    _Atomic enum pl_fate fate;
    _Atomic int64_t until_ms;
};

static void free_known(struct pl_known_losses *list)
{
    for (struct pl_known_losses *older; list; list = older) {
        older = list->older;
        pl_losses_free(&list->report);
        free(list);
    }
}

static struct pl_known_losses *newest_known(const struct pl_hsm *hsm, const uint8_t item[static 16])
{
    struct pl_known_losses *known = hsm->losses;
    while (known && memcmp(known->item, item, sizeof(known->item)) != 0)
        known = known->older;
    return known;
}

static void add_known(struct pl_hsm *hsm, struct pl_known_losses *known)
{
    hsm->free_losses = free_known;
    known->older = hsm->losses;
    while (!atomic_compare_exchange_weak(&hsm->losses, &known->older, known))
        ;
}

bool pl_fate_recall(enum pl_fate *out, const struct pl_hsm *hsm, const uint8_t item[static 16])
{
    const struct pl_known_losses *known = newest_known(hsm, item);
    if (!known || known->serial != roster_of(hsm)->m.serial || known->until_ms <= pl_now_ms())
        return false;
    *out = known->fate;
    return true;
}

void pl_fate_remember(struct pl_hsm *hsm, const uint8_t item[static 16], enum pl_fate fate)
{
    struct pl_known_losses *known = newest_known(hsm, item);
    if (!known) {
        known = calloc(1, sizeof(*known));
        if (!known)
            return;
        memcpy(known->item, item, sizeof(known->item));
        add_known(hsm, known);
    }
    known->fate = fate;
    known->until_ms = pl_now_ms() + FATE_MS;
    known->serial = roster_of(hsm)->m.serial;
}

bool pl_anchor_has_losses(const struct pl_anchor *anchor)
{
    const struct pl_roster *roster = anchor ? pl_anchor_roster(anchor) : NULL;
    if (!roster || !roster->m.has_restored)
        return false;
    for (size_t i = 0; i < roster->m.restored.n; i++)
        if (!pl_restore_is_listed(&roster->m.restored.v[i]))
            return true;
    return !roster->m.restored.n || pl_restore_group(roster); /* it went on without a backup */
}

/* A report is stored before its roster is signed, so one read under each roster is enough. *out is
 * NULL if the team has never confirmed a restore, or awaits one. */
static pl_err recall(const struct pl_losses **out, struct pl_hsm *hsm)
{
    struct pl_losses report PL_CLEANUP(pl_losses_free) = {0};
    const struct pl_roster *roster = roster_of(hsm);
    struct pl_known_losses *known = newest_known(hsm, (const uint8_t[16]){0});
    *out = NULL;
    if (!pl_anchor_has_losses(hsm->anchor) || pl_roster_awaits_restore(roster))
        return PL_OK;
    if (known && known->serial == roster->m.serial) {
        *out = &known->report;
        return PL_OK;
    }
    PL_TRY(read_confirmed(&report, hsm, pl_restore_group(roster)));
    if (!known || !pl_span_eq(pl_wr_span(&known->report.text), pl_wr_span(&report.text))) {
        known = calloc(1, sizeof(*known));
        PL_REQUIRE(known, NO_MEMORY);
        known->report = report;
        report = (struct pl_losses){0};
        add_known(hsm, known);
    }
    known->serial = roster->m.serial;
    *out = &known->report;
    return PL_OK;
}

const struct pl_losses *pl_losses_confirmed(struct pl_hsm *hsm)
{
    const struct pl_losses *l;
    if (pl_engine_is_current(hsm->engine) || recall(&l, hsm) != PL_OK || !l || !l->text.n)
        return NULL;
    return l->m.serial <= roster_of(hsm)->m.serial ? l : NULL;
}

/* An earlier release's report is not signed, so its time counts only up to the roster's. That time
 * also stands in for a signed report that somebody has removed. */
pl_err pl_kv_renumber_time(int64_t *out_s, const struct pl_kv_entry *entry)
{
    const struct pl_losses *l;
    *out_s = 0;
    PL_TRY(recall(&l, entry->hsm));
    if (l && l->m.has_renumber) {
        const int64_t signed_s = roster_of(entry->hsm)->m.date;
        *out_s = l->m.renumber < signed_s ? l->m.renumber : signed_s;
    } else if (l && !l->text.n && pl_restore_group(roster_of(entry->hsm))) {
        *out_s = roster_of(entry->hsm)->m.date;
    }
    return PL_OK;
}

/* ---- Explaining ------------------------------------------------------------------------------ */

struct pl_loss_versions pl_loss_versions(const struct pl_api_loss_item *item)
{
    struct pl_loss_versions v;
    if (item->first == item->last)
        (void)snprintf(v.text, sizeof(v.text), "version %u", (unsigned)item->first);
    else
        (void)snprintf(v.text, sizeof(v.text), "versions %u to %u", (unsigned)item->first,
                       (unsigned)item->last);
    return v;
}

const struct pl_api_loss_item *pl_losses_find(const struct pl_losses *l, const char *name,
                                              bool path, uint32_t version)
{
    char shown[PL_HSM_NAME_MAX + 1];
    name = path ? name : pl_team_key_name(shown, name);
    for (size_t i = 0; l && name && i < l->m.items.n; i++) {
        const struct pl_api_loss_item *item = &l->m.items.v[i];
        const bool gone =
            strcmp(item->kind, PL_LOSS_LOST) == 0 || strcmp(item->kind, PL_LOSS_REVERTED) == 0;
        if (gone && item->path == path && strcmp(item->name, name) == 0 &&
            (!version || (item->first <= version && version <= item->last)))
            return item;
    }
    return NULL;
}

pl_err pl_losses_say(pl_err e, const struct pl_losses *l, const struct pl_api_loss_item *item)
{
    return pl_hsm_explain(e,
                          "%s%s%.600s %s lost with the vaults before %s; `pleiad status` lists the "
                          "losses",
                          item->first ? pl_loss_versions(item).text : "", item->first ? " of " : "",
                          item->name, item->first == item->last ? "was" : "were",
                          pl_date(l->m.date).text);
}

/* The report cannot name what only the lost vaults knew, so the roster decides.
 * A path whose removal is still recorded was not lost. */
static pl_err check_unused(const struct pl_kv_entry *entry, const struct pl_losses *l)
{
    if (!pl_anchor_has_losses(entry->hsm->anchor) || *entry->cell.value.name)
        return PL_OK;
    const int64_t date_s = l ? l->m.date : roster_of(entry->hsm)->m.date;
    return pl_hsm_explain(PL_FAIL(RESTORE_LOST),
                          "there is no secret at %.600s; if one was written after the restored "
                          "backup, it was lost with the vaults before %s",
                          entry->path, pl_date(date_s).text);
}

pl_err pl_kv_check_lost(const struct pl_kv_entry *entry, uint32_t version, bool skipped)
{
    if (pl_roster_awaits_restore(roster_of(entry->hsm))) /* the entry was read, so that has ended */
        pl_hsm_refresh_now(entry->hsm);
    const struct pl_losses *l = pl_losses_confirmed(entry->hsm);
    const struct pl_api_loss_item *item = pl_losses_find(l, entry->path, true, version);
    if (item && (version || !item->first))
        return pl_losses_say(PL_FAIL(RESTORE_LOST), l, item);
    if (skipped && !version)
        return check_unused(entry, l);
    if (!l || !skipped)
        return PL_OK;
    return pl_hsm_explain(PL_FAIL(RESTORE_LOST),
                          "if %.600s had a version %u, that was lost with the vaults before %s",
                          entry->path, (unsigned)version, pl_date(l->m.date).text);
}

pl_err pl_losses_explain_name(pl_err e, struct pl_hsm *hsm, const char *name)
{
    char detail[PL_DETAIL_SIZE];
    if (pl_err_code(e) != PL_E_NAME_UNKNOWN || strchr(name, '/'))
        return e;
    (void)snprintf(detail, sizeof(detail), "%s", pl_hsm_detail());
    if (pl_hsm_awaits_restore(hsm))
        return pl_hsm_explain(PL_FAIL(RESTORE_AWAITED), "a backup may have a key of this name");
    const struct pl_losses *l = pl_losses_confirmed(hsm);
    const struct pl_api_loss_item *item = pl_losses_find(l, name, false, 0);
    return item && !item->first ? pl_losses_say(e, l, item) : pl_hsm_explain(e, "%s", detail);
}
