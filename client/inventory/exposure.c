/* What a team's quorum does not protect, as far as an inventory can see it. A team may have chosen
 * each of these, so they are warnings, which do not change the status. */
#include "client/inventory/builds.h"
#include "client/vault_list/team.h"

#include <string.h>

/* Whether some set of administrators, or of custodians, was a quorum then and is none now. The
 * weakest such set includes everybody who has left. */
static bool has_former_quorum(const struct pl_api_roster *then, const struct pl_roster *now)
{
    size_t admins_left = 0, custodians_left = 0;
    for (size_t i = 0; i < then->members.n; i++)
        admins_left += then->members.v[i].role == PL_API_ROLE_ADMIN &&
                       !pl_is_still_admin(&then->members.v[i], now);
    for (size_t i = 0; i < then->custodians.n; i++) {
        bool stays = false;
        for (size_t k = 0; k < now->m.custodians.n; k++)
            stays |= memcmp(then->custodians.v[i].key, now->m.custodians.v[k].key, 32) == 0;
        custodians_left += !stays;
    }
    return then->quorum < now->m.quorum + admins_left ||
           (then->custodians.n &&
            (!now->m.custodians.n ||
             then->custodian_quorum < now->m.custodian_quorum + custodians_left));
}

/* The index of the roster that ended the last former quorum's time, or else added the annex. */
static size_t first_protected(const struct pl_chain *chain)
{
    size_t i = chain->n - 1;
    while (i > 0 && pl_roster_has_annex(chain->roster[i - 1]) &&
           !has_former_quorum(&chain->roster[i - 1]->m, pl_chain_head(chain)))
        i--;
    return i;
}

/* Returns whether one of the first n rosters lists a vault. */
static bool had_vaults(const struct pl_chain *chain, size_t n)
{
    for (size_t i = 0; i < n; i++)
        if (chain->roster[i]->m.vaults.n)
            return true;
    return false;
}

static void warn_of_old_material(struct pl_health *h)
{
    const struct pl_chain *chain = &h->hsm->anchor->list->chain;
    const size_t first = first_protected(chain);
    const int64_t date_s = chain->roster[first]->m.date;
    const struct pl_date when = pl_date(date_s);
    if (!first)
        return;
    const bool is_change = pl_roster_has_annex(chain->roster[first - 1]);
    const char *text = pl_health_text(
        h,
        "made before %s at %s, so a former quorum that kept a vault's disk could read it; "
        "replace it with a new key if that matters",
        is_change ? "the administrators or custodians changed" : "the team was upgraded",
        when.text);
    /* A quorum that ended before the first vaults joined has had no disk to keep. A team that got
     * its annex with its first vaults has nothing older either. */
    bool has_past = is_change && had_vaults(chain, first), has_undated = false;
    for (size_t i = 0; i < h->entries; i++) {
        const struct pl_health_entry *e = h->entry[i];
        has_undated |= e->key.item_class != PL_ITEM_KEY;
        if (!e->created_s || e->created_s >= date_s)
            continue;
        pl_health_note(h, e->key.name, "%s", text);
        has_past = true;
    }
    if (has_past && has_undated)
        pl_health_note(h, NULL,
                       "a former quorum that kept the vaults' disks could read any secret or "
                       "disk key that was first stored before %s",
                       when.text);
}

void pl_health_exposures(struct pl_health *h)
{
    const struct pl_roster *roster = pl_anchor_roster(h->hsm->anchor);
    if (!roster || !roster->m.vaults.n)
        return;
    pl_builds_warn(h);
    if (roster->m.quorum == 1)
        pl_health_note(
            h, NULL,
            "the quorum is 1, so one administrator can change any key's policy; raise it with "
            "`pleiad team add --role admin --quorum 2 NAME=KEY`");
    if (pl_roster_has_annex(roster))
        warn_of_old_material(h);
    for (size_t i = 0; i < h->summary.members; i++) {
        const struct pl_health_vault *v = h->vault[i];
        if (v->host_readable)
            pl_health_note(
                h, v->place.endpoint,
                "root on the host can read the vault's memory, whatever the quorum is; give no "
                "one person root on several hosts, and prefer threshold keys");
        if (v->answered && !v->witnesses)
            pl_health_note(
                h, v->place.endpoint,
                "no witnesses, so an old disk or a kept copy in transit can undo a freeze or a "
                "deletion; pleiad-constellation(1) says when vaults witness each other");
    }
}
