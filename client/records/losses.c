/* The report is the labels file of a bundle without a key, which every release ignores. */
#include "client/records/losses.h"
#include "client/records/bundle.h"
#include "client/records/kv_entry.h"
#include "client/vault_list/team.h"
#include "pleiad/team.h"

#include <stdatomic.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#define RECORD "pleiad.losses"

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
pl_err pl_losses_read(struct pl_losses *out, struct pl_hsm *hsm)
{
    struct pl_register reg PL_CLEANUP(pl_register_close) = {0};
    struct pl_cell cell PL_CLEANUP(pl_cell_free) = {.name = RECORD};
    PL_TRY(pl_register_open(&reg, hsm, 0));
    PL_TRY(pl_register_read(&reg, &cell));
    PL_REQUIRE(cell.newest, RECORD_FEW);
    const pl_err e = pl_losses_parse(out, pl_payload_file(cell.value.payload, PL_STORE_LABELS));
    if (e != PL_OK || !cell.value.vouched)
        pl_losses_free(out);
    return pl_err_code(e) == PL_E_NO_MEMORY ? e : PL_OK;
}

pl_err pl_losses_store(struct pl_hsm *hsm, struct pl_span text)
{
    struct pl_register reg PL_CLEANUP(pl_register_close) = {0};
    struct pl_cell cell PL_CLEANUP(pl_cell_free) = {.name = RECORD};
    struct pl_bundle b PL_CLEANUP(pl_bundle_free) = {.version = 1};
    struct pl_wr payload PL_CLEANUP(pl_wr_free) = pl_wr_heap(PL_LIMIT_RECORD_BYTES);
    struct pl_value next = {.vouched = true, .hold_s = PL_HOLD_FOREVER};
    PL_TRY(pl_register_open(&reg, hsm, 0));
    PL_TRY(pl_register_read(&reg, &cell));
    if (pl_payload_file(cell.value.payload, PL_STORE_KEY).n)
        return pl_hsm_explain(PL_FAIL(NAME_TAKEN), "a key is called " RECORD);
    PL_TRY(pl_bundle_put(&b, reg.crypto, pl_store_row(PL_STORE_LABELS)->suffix, text));
    PL_TRY(pl_bundle_write(&payload, &b));
    PL_TRY(pl_entropy(next.id, sizeof(next.id)));
    memcpy(next.maker, reg.by.maker, sizeof(next.maker));
    next.payload = pl_wr_span(&payload);
    return pl_register_swap(&reg, &cell, &next);
}

/* ---- What a pl_hsm remembers ----------------------------------------------------------------- */

struct pl_known_losses {
    struct pl_known_losses *older;
    _Atomic uint64_t serial; /* of the roster under which it was last read */
    struct pl_losses report;
};

static void free_known(struct pl_known_losses *list)
{
    for (struct pl_known_losses *older; list; list = older) {
        older = list->older;
        pl_losses_free(&list->report);
        free(list);
    }
}

bool pl_anchor_has_losses(const struct pl_anchor *anchor)
{
    const struct pl_roster *roster = anchor ? pl_anchor_roster(anchor) : NULL;
    return roster && roster->m.has_restored;
}

/* A report is stored before its roster is signed, so one read under each roster is enough. *out is
 * NULL if the team has never confirmed a restore, or awaits one. */
static pl_err recall(const struct pl_losses **out, struct pl_hsm *hsm)
{
    struct pl_losses report PL_CLEANUP(pl_losses_free) = {0};
    const struct pl_roster *roster = roster_of(hsm);
    struct pl_known_losses *known = hsm->losses;
    *out = NULL;
    if (!roster || !roster->m.has_restored || pl_roster_awaits_restore(roster))
        return PL_OK;
    if (known && known->serial == roster->m.serial) {
        *out = &known->report;
        return PL_OK;
    }
    PL_TRY(pl_losses_read(&report, hsm));
    if (!known || !pl_span_eq(pl_wr_span(&known->report.text), pl_wr_span(&report.text))) {
        known = calloc(1, sizeof(*known));
        PL_REQUIRE(known, NO_MEMORY);
        known->report = report;
        report = (struct pl_losses){0};
        hsm->free_losses = free_known;
        known->older = atomic_exchange(&hsm->losses, known);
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

/* One administrator can write the record, so its time counts only up to the signed roster's. */
pl_err pl_kv_renumber_time(int64_t *out_s, const struct pl_kv_entry *entry)
{
    const struct pl_losses *l;
    *out_s = 0;
    PL_TRY(recall(&l, entry->hsm));
    if (l && l->m.has_renumber) {
        const int64_t signed_s = roster_of(entry->hsm)->m.date;
        *out_s = l->m.renumber < signed_s ? l->m.renumber : signed_s;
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

/* The first loss of this name that includes the version, or with 0 any. `l` may be NULL. */
static const struct pl_api_loss_item *find(const struct pl_losses *l, const char *name, bool path,
                                           uint32_t version)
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

static pl_err say_lost(pl_err e, const struct pl_losses *l, const struct pl_api_loss_item *item)
{
    char date[PL_TIME_LEN + 1];
    pl_time_format(date, l->m.date);
    return pl_hsm_explain(e,
                          "%s%s%.600s %s lost with the vaults before %s; `pleiad status` lists the "
                          "losses",
                          item->first ? pl_loss_versions(item).text : "", item->first ? " of " : "",
                          item->name, item->first == item->last ? "was" : "were", date);
}

static pl_err say_awaited(pl_err e, const char *name)
{
    char shown[PL_HSM_NAME_MAX + 1];
    return pl_hsm_explain(e,
                          "the vaults of %s were lost, and a backup may have it; `pleiad status` "
                          "says how to restore that",
                          pl_team_key_name(shown, name));
}

pl_err pl_kv_check_lost(const struct pl_kv_entry *entry, uint32_t version, bool skipped)
{
    char date[PL_TIME_LEN + 1];
    if (pl_roster_awaits_restore(roster_of(entry->hsm))) /* the entry was read, so that has ended */
        pl_hsm_refresh_now(entry->hsm);
    const struct pl_losses *l = pl_losses_confirmed(entry->hsm);
    const struct pl_api_loss_item *item = find(l, entry->path, true, version);
    if (item && (version || !item->first))
        return say_lost(PL_FAIL(RESTORE_LOST), l, item);
    if (!l || !skipped)
        return PL_OK;
    pl_time_format(date, l->m.date);
    return pl_hsm_explain(PL_FAIL(RESTORE_LOST),
                          "if %.600s had a version %u, that was lost with the vaults before %s",
                          entry->path, (unsigned)version, date);
}

pl_err pl_descriptor_check_lost(struct pl_hsm *hsm, struct pl_bytes descriptor)
{
    struct pl_descriptor d PL_CLEANUP(pl_descriptor_free) = {0};
    size_t remaining = 0;
    if (pl_descriptor_read(&d, NULL, pl_span_of(descriptor)) != PL_OK)
        return PL_OK;
    for (size_t i = 0; i < d.m.vaults.n; i++)
        remaining += pl_roster_vault(roster_of(hsm), d.m.vaults.v[i].vault_id) != NULL;
    if (remaining < d.m.k && pl_hsm_awaits_restore(hsm))
        return say_awaited(PL_FAIL(RESTORE_AWAITED), d.m.name);
    const struct pl_losses *l = remaining < d.m.k ? pl_losses_confirmed(hsm) : NULL;
    const struct pl_api_loss_item *item = find(l, d.m.name, false, 0);
    return item && !item->first ? say_lost(PL_FAIL(RESTORE_LOST), l, item) : PL_OK;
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
    const struct pl_api_loss_item *item = find(l, name, false, 0);
    return item && !item->first ? say_lost(e, l, item) : pl_hsm_explain(e, "%s", detail);
}

/* Whether too few of the vaults that its descriptor names remain to use the key. */
static bool has_lost_its_vaults(const struct pl_hsm_key *key, bool wraps)
{
    const struct pl_hsm_key *now = key->opened->newer ? key->opened->newer : key->opened;
    unsigned remaining = 0;
    for (size_t i = 0; i < now->replicas; i++)
        remaining += !now->replica[i].successor &&
                     pl_roster_vault(roster_of(key->hsm), now->replica[i].place.vault_id);
    return remaining < (now->threshold ? now->threshold + wraps : 1);
}

static pl_err explain_awaited(pl_err e, const struct pl_hsm_key *key, const char *detail)
{
    if (key->hsm->waits_for_restore)
        return pl_hsm_explain(PL_FAIL(RESTORE_AWAITED), "the key %s needs that restore", key->name);
    if (pl_err_code(e) == PL_E_STATE)
        return pl_hsm_explain(e, "%s", detail);
    return say_awaited(e, key->name);
}

static bool may_be_newer(const struct pl_hsm_key *key, int64_t backup_s)
{
    struct pl_descriptor d PL_CLEANUP(pl_descriptor_free) = {0};
    struct pl_parsed memory PL_CLEANUP(pl_parsed_free) = {0};
    struct pl_api_key_statement m;
    return pl_descriptor_read(&d, NULL, pl_wr_span(&key->descriptor)) == PL_OK &&
           pl_parse(&memory, PL_API_key_statement, &m,
                    pl_json_member(d.m.vaults.v->statement, "statement")) == PL_OK &&
           m.has_created_latest && m.created_latest >= backup_s;
}

/* A vault that lacks a key answers as it does to a caller without rights. */
static pl_err explain_unusable(pl_err e, const struct pl_hsm_key *key, const char *detail)
{
    char date[PL_TIME_LEN + 1], shown[PL_HSM_NAME_MAX + 1];
    if (pl_hsm_awaits_restore(key->hsm))
        return explain_awaited(e, key, detail);
    const struct pl_losses *l = pl_losses_confirmed(key->hsm);
    const struct pl_api_loss_item *item = find(l, key->name, false, 0);
    if (item && !item->first)
        return say_lost(key->hsm->waits_for_restore ? PL_FAIL(RESTORE_LOST) : e, l, item);
    if (!l && pl_err_code(e) == PL_E_DENIED)
        return pl_hsm_explain(
            e,
            "%s no longer in the team, and either no copy remains or this "
            "caller is refused; `pleiad status` shows a loss, which only a "
            "backup can undo (%.600s)",
            key->replicas == 1 ? "the key's only vault is" : "the key's vaults are", detail);
    if (!l || !l->m.has_backup || pl_err_code(e) == PL_E_STATE)
        return pl_hsm_explain(e, "%s", detail);
    pl_time_format(date, l->m.backup);
    /* An agent passes on no detail of a denial. */
    if (key->hsm->waits_for_restore && pl_err_code(e) == PL_E_DENIED &&
        may_be_newer(key, l->m.backup))
        e = PL_FAIL(RESTORE_LOST);
    return pl_hsm_explain(e, "%s was lost if it is newer than the restored backup of %s%s%.600s",
                          pl_team_key_name(shown, key->name), date, *detail ? "; otherwise: " : "",
                          detail);
}

/* No report names a data owner's key, and its name may also be that of one of the team's. */
static pl_err explain_owned(pl_err e, const struct pl_hsm_key *key, const char *detail)
{
    if (pl_err_code(e) != PL_E_DENIED || !has_lost_its_vaults(key, false))
        return e;
    if (pl_hsm_awaits_restore(key->hsm))
        return explain_awaited(e, key, detail);
    return pl_hsm_explain(
        e,
        "the key's first vaults have left the team, and either it was lost with them or this "
        "caller is refused; `pleiad grant apply` tells whether a copy remains (%.600s)",
        detail);
}

pl_err pl_losses_explain_key(pl_err e, const struct pl_hsm_key *key)
{
    const enum pl_code code = pl_err_code(e);
    char detail[PL_DETAIL_SIZE];
    if (e == PL_OK || !roster_of(key->hsm))
        return e;
    (void)snprintf(detail, sizeof(detail), "%s", pl_hsm_detail());
    if (key->grant)
        return explain_owned(e, key, detail);
    if (code == PL_E_KEY_VERSION || code == PL_E_BLOB_CONTEXT || code == PL_E_SIGNATURE) {
        const struct pl_losses *l = pl_losses_confirmed(key->hsm);
        const struct pl_api_loss_item *item = find(l, key->name, false, 0);
        return item && item->first ? say_lost(e, l, item) : pl_hsm_explain(e, "%s", detail);
    }
    const bool lacking = code == PL_E_DENIED || code == PL_E_STATE || code == PL_E_NOT_A_MEMBER ||
                         code == PL_E_REPLICA_FEW || pl_err_class(e) == PL_C_NOT_FOUND;
    return lacking && has_lost_its_vaults(key, code == PL_E_NOT_A_MEMBER)
               ? explain_unusable(e, key, detail)
               : e;
}
