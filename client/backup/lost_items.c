/* The backup from which vaults that still run get back what was lost with their predecessors. */
#include "client/backup/backup.h"
#include "client/vault_list/team.h"
#include "platform/name.h"
#include "private/cleanup.h"
#include "private/restoring.h"

#include <stdlib.h>
#include <string.h>

/* A copy that an unconfirmed restore has frozen shows that this restore is to be finished. */
static bool needs_backup(const struct pl_roster *roster, const struct pl_health_entry *e)
{
    PL_EACH_HOLDER(c, e)
        if (c->is->frozen_by == PL_FROZEN_BY_RESTORE &&
            !pl_roster_restored(roster, c->vault->place.vault_id))
            return true;
    return e->key.verdict == PL_VERDICT_LOST && !e->ended && !e->key.former;
}

/* Whether the backup has the file of a holder whose successor can still restore one. */
static bool has_lost_holder(const char *backup, const struct pl_roster *roster,
                            const struct pl_health_entry *e)
{
    for (size_t i = 0; i < roster->m.successors.n; i++) {
        const struct pl_api_succession *s = &roster->m.successors.v[i];
        if (pl_roster_vault(roster, s->from) || !pl_roster_vault(roster, s->to) ||
            pl_roster_restored(roster, s->to) || !pl_backup_has_vault(backup, s->from))
            continue;
        PL_EACH_HOLDER(c, e)
            if (memcmp(c->vault->place.vault_id, s->to, PL_ID_BYTES) == 0)
                return true;
    }
    return false;
}

/* Another key or secret may have had the item's name. */
static bool ledger_has(struct pl_span ledger, const struct pl_health *h,
                       const struct pl_health_entry *item, const struct pl_health_entry *part)
{
    struct pl_saved_material m;
    uint8_t subject[sizeof(m.subject)];
    memcpy(subject, item->lineage.id, sizeof(subject));
    if (item->key.is_path &&
        pl_saved_secret_subject(subject, h->crypto, item->key.name, item->created_us) != PL_OK)
        return false;
    for (struct pl_rd r = pl_rd(ledger); pl_ledger_next(&m, &r);)
        if (memcmp(m.subject, subject, sizeof(subject)) == 0 && m.newest >= part->value_version)
            return true;
    return false;
}

/* Sets has[i] for each lost item i that the backup brings back. PL_UNKNOWN: it has a lost holder's
 * file, but no readable ledger. */
static enum pl_tri find_items(bool *has, const char *backup, const struct pl_health *h)
{
    const struct pl_roster *roster = pl_anchor_roster(h->hsm->anchor);
    struct pl_backup_set set PL_CLEANUP(pl_backup_close) = {0};
    struct pl_wr ledger PL_CLEANUP(pl_wr_free) = {0};
    struct pl_index_head head;
    enum pl_tri found = PL_FALSE;
    const bool has_ledger = pl_backup_open(&set, backup) == PL_OK &&
                            pl_sealed_read(&ledger, &head, PL_SEALED_LEDGER, &set, h->hsm) == PL_OK;
    for (size_t i = 0; i < h->entries; i++) {
        has[i] = false;
        PL_EACH_PART(e, h->entry[i]) {
            if (!needs_backup(roster, e) || !has_lost_holder(backup, roster, e))
                continue;
            if (!has_ledger)
                return PL_UNKNOWN;
            has[i] |= ledger_has(pl_wr_span(&ledger), h, h->entry[i], e);
        }
        found = has[i] ? PL_TRUE : found;
    }
    return found;
}

static const char *find_needy(const struct pl_health *h)
{
    for (size_t i = 0; i < h->entries; i++)
        PL_EACH_PART(e, h->entry[i])
            if (needs_backup(pl_anchor_roster(h->hsm->anchor), e))
                return h->entry[i]->key.name;
    return NULL;
}

/* Takes the newest backup that has a lost item, unless an older one has another. If none is known
 * to have one, it takes the newest that may. */
static pl_err choose(char out[static PL_HSM_PATH_SIZE], const struct pl_backup_list *list,
                     const struct pl_health *h)
{
    bool *chosen PL_CLEANUP(pl_heap_cleanup) = calloc(2 * h->entries, sizeof(*chosen));
    char path[PL_HSM_PATH_SIZE], unknown[PL_HSM_PATH_SIZE] = "";
    PL_REQUIRE(chosen, NO_MEMORY);
    for (size_t at = 0; at < list->n; at++) {
        bool *has = *out ? chosen + h->entries : chosen;
        PL_TRY(pl_backup_list_path(path, list, at));
        const enum pl_tri found = find_items(has, path, h);
        char *first = found == PL_TRUE ? out : unknown;
        if (found != PL_FALSE && !*first)
            memcpy(first, path, sizeof(path));
        for (size_t i = 0; found == PL_TRUE && i < h->entries; i++)
            if (has[i] && !chosen[i])
                return pl_hsm_explain(PL_FAIL(CALL_ARGUMENT),
                                      "%s is newer, but only %s has %s, and a vault restores only "
                                      "one backup; name one of them",
                                      out, path, PL_NAME_SHOWN(h->entry[i]->key.name));
    }
    if (!*out)
        memcpy(out, unknown, sizeof(unknown));
    return PL_OK;
}

pl_err pl_restore_find_lost(char out[static PL_HSM_PATH_SIZE], struct pl_hsm *hsm,
                            const char *folder)
{
    struct pl_health *h PL_CLEANUP(pl_health_cleanup) = NULL;
    struct pl_backup_list list PL_CLEANUP(pl_backup_list_free) = {0};
    *out = '\0';
    PL_TRY(pl_inventory_take(&h, hsm, NULL));
    const char *lost = find_needy(h);
    if (!lost)
        return PL_OK;
    PL_TRY(pl_backup_list(&list, folder));
    const pl_err e = choose(out, &list, h);
    if (e != PL_OK)
        *out = '\0';
    if (e != PL_OK || *out)
        return e;
    return pl_hsm_explain(PL_FAIL(BACKUP_SUCCESSOR),
                          "%s is lost, but no backup there has it for a vault that can still take "
                          "a restore; name a backup from before the loss",
                          PL_NAME_SHOWN(lost));
}
