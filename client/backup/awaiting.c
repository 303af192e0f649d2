/* The listed copies that await the quorum's confirmation: see listed.h. */
#include "client/backup/listed.h"
#include "client/backup/unrecorded.h"
#include "client/custody/owners_repair.h"
#include "client/inventory/owners.h"
#include "client/vault_list/team.h"
#include "private/cleanup.h"

#include <string.h>

static bool awaits(const struct pl_listed_vaults *all, const struct pl_copy_health *c)
{
    return pl_listed_awaits(all, c->vault->place.vault_id, c->holder.handle);
}

static bool has_awaiting(const struct pl_listed_vaults *all, const struct pl_copy_health *c)
{
    const struct pl_api_team_vault *v = pl_roster_vault(all->roster, c->vault->place.vault_id);
    return v && all->at[v - all->roster->m.vaults.v].m.has_awaiting;
}

size_t pl_listed_count_awaiting(const struct pl_listed_vaults *all,
                                const struct pl_health_entry *item)
{
    size_t n = 0;
    PL_EACH_PART(e, item)
        PL_EACH_HOLDER(c, e) {
            if (!e->cohort)
                n += awaits(all, c);
            else if (c->is->frozen_by == PL_FROZEN_BY_RESTORE && has_awaiting(all, c))
                n += e->cohort->keys;
        }
    return n;
}

pl_err pl_listed_hold_back(struct pl_hsm *hsm, const struct pl_place *place,
                           const uint8_t handle[static 16])
{
    struct pl_replica copy = {.place = *place};
    pl_key_prefix(copy.prefix, handle, NULL);
    return pl_review_freeze(hsm, &copy);
}

/* ---- Later restrictions ---------------------------------------------------------------------- */

/* Why a restored copy stays frozen, or NULL. Its deletion is what the restore is to undo. */
static const char *judge(const struct pl_listed_vaults *all, const struct pl_health_entry *e,
                         const struct pl_copy *copy)
{
    PL_EACH_HOLDER(other, e) {
        struct pl_copy shown = *other->is;
        if (awaits(all, other)) /* it may be a deleted copy that has returned, and so be newer */
            shown.state = PL_COPY_ACTIVE;
        const char *why = pl_copy_is_live(&shown) ? pl_review_by_survivor(&shown, copy) : NULL;
        if (why)
            return why;
    }
    return pl_review_by_record(e->plan.state, e->plan.policy, e->plan.min_version, copy);
}

static pl_err review_part(const char **out_why, const struct pl_listed_vaults *all,
                          const struct pl_health_entry *e)
{
    const char *why = NULL;
    PL_EACH_HOLDER(c, e)
        if (!why && awaits(all, c))
            why = judge(all, e, c->is);
    PL_EACH_HOLDER(c, e)
        if (why && awaits(all, c))
            PL_TRY(pl_listed_hold_back(all->hsm, &c->vault->place, c->holder.handle));
    PL_EACH_HOLDER(c, e)
        if (!why && c->is->held)
            why = "comes back, but a hold still stops it; afterwards, the quorum ends that with "
                  "`pleiad team resume --keys`";
    *out_why = why ? why : *out_why;
    return PL_OK;
}

/* The confirmation gives a data owner's key the state of its grant, so that must be the newest. */
static pl_err review_item(const char **out_why, const struct pl_listed_vaults *all,
                          const struct pl_health *h, const struct pl_health_entry *item)
{
    struct pl_owners_repair order = {.only_grants = true, .survivors = all->answered};
    if (item->cohort)
        return pl_owners_repair(&order, h, item);
    PL_EACH_PART(e, item)
        PL_TRY(review_part(out_why, all, e));
    return PL_OK;
}

static size_t count_all(const struct pl_listed_vaults *all)
{
    size_t n = 0;
    PL_EACH_IN_SET(i, all->answered)
        n += all->at[i].m.awaiting.n / PL_HANDLE_BYTES;
    return n;
}

pl_err pl_restore_review_listed(size_t *out_unnamed, struct pl_hsm *hsm,
                                void (*tell)(void *arg, const char *name, const char *why),
                                void *arg)
{
    struct pl_listed_vaults *all PL_CLEANUP(pl_listed_vaults_free) = NULL;
    struct pl_health *h PL_CLEANUP(pl_health_cleanup) = NULL;
    pl_hsm_enter();
    PL_TRY(pl_inventory_take(&h, hsm, NULL));
    PL_REQUIRE(!h->summary.records_unread, RECORD_FEW);
    PL_TRY(pl_listed_ask(&all, hsm));
    *out_unnamed = count_all(all);
    for (size_t i = 0; i < h->entries; i++) {
        const size_t n = pl_listed_count_awaiting(all, h->entry[i]);
        const char *why = NULL;
        if (!n)
            continue;
        *out_unnamed -= n < *out_unnamed ? n : *out_unnamed;
        PL_TRY(review_item(&why, all, h, h->entry[i]));
        tell(arg, h->entry[i]->key.name, why);
    }
    return PL_OK;
}

bool pl_restore_is_confirmed(const struct pl_hsm *hsm, const struct pl_restored *vault)
{
    const struct pl_api_team_restore *said =
        pl_roster_restored(pl_anchor_roster(hsm->anchor), vault->vault_id);
    return said && said->log_size == vault->log_size;
}

pl_err pl_restore_awaiting(struct pl_hsm *hsm, struct pl_restored out[PL_VAULTS_MAX], size_t *out_n)
{
    struct pl_listed_vaults *all PL_CLEANUP(pl_listed_vaults_free) = NULL;
    *out_n = 0;
    pl_hsm_enter();
    PL_TRY(pl_listed_ask(&all, hsm));
    PL_EACH_IN_SET(i, all->answered) {
        const struct pl_api_listed_status *m = &all->at[i].m;
        if (!m->has_awaiting || !m->has_log_size)
            continue;
        out[*out_n] = (struct pl_restored){
            .date_s = m->date, .log_size = m->log_size, .keys = m->awaiting.n / PL_HANDLE_BYTES};
        memcpy(out[(*out_n)++].vault_id, all->replica[i].place.vault_id, PL_ID_BYTES);
    }
    return PL_OK;
}
