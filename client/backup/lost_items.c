/* The backup from which vaults that still run get back what was lost with their predecessors. */
#include "client/backup/backup.h"
#include "client/vault_list/team.h"
#include "platform/name.h"
#include "private/cleanup.h"
#include "private/restoring.h"

#include <string.h>

/* A copy that a restore has frozen shows that the restore has begun, and is to be finished. */
static bool needs_backup(const struct pl_health_entry *e)
{
    PL_EACH_HOLDER(c, e)
        if (strcmp(c->holder.frozen_by, "restore") == 0)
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

static bool index_has(const struct pl_index *index, const struct pl_health_entry *item)
{
    for (size_t i = 0; i < index->shown.items; i++)
        if (strcmp(index->item[i].record, item->source) == 0)
            return index->item[i].lack == PL_LACK_NONE;
    return false;
}

static bool brings_back(const char *backup, const struct pl_health *h, struct pl_hsm *hsm)
{
    struct pl_backup_set set PL_CLEANUP(pl_backup_close) = {0};
    struct pl_index *index PL_CLEANUP(pl_index_free) = NULL;
    /* A backup without a readable index may have the item. */
    const bool is_indexed =
        pl_backup_open(&set, backup) == PL_OK && pl_index_open(&index, &set, hsm) == PL_OK;
    for (size_t i = 0; i < h->entries; i++)
        PL_EACH_PART(e, h->entry[i])
            if (needs_backup(e) && has_lost_holder(backup, pl_anchor_roster(hsm->anchor), e) &&
                (!is_indexed || (h->entry[i]->source && index_has(index, h->entry[i]))))
                return true;
    return false;
}

static const char *find_needy(const struct pl_health *h)
{
    for (size_t i = 0; i < h->entries; i++)
        PL_EACH_PART(e, h->entry[i])
            if (needs_backup(e))
                return h->entry[i]->key.name;
    return NULL;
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
    for (size_t i = 0; i < list.n; i++) {
        PL_TRY(pl_backup_list_path(out, &list, i));
        if (brings_back(out, h, hsm))
            return PL_OK;
    }
    *out = '\0';
    return pl_hsm_explain(PL_FAIL(BACKUP_SUCCESSOR),
                          "%s is lost, but no backup there has it for a vault that can still take "
                          "a restore; name a backup from before the loss",
                          PL_NAME_SHOWN(lost));
}
