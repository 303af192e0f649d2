/* The totals of an inventory. */
#include "client/inventory/aftermath.h"
#include "client/inventory/customers.h"
#include "client/records/kinds/losses.h"
#include "client/vault_list/team.h"
#include "policy/backup/unlock.h"
#include "private/customers.h"
#include "private/holds.h"
#include "private/inventory.h"

#include <limits.h>
#include <string.h>

static int least(int a, int b) { return a < b ? a : b; }

static const char *copy_losses(struct pl_health *h)
{
    const struct pl_losses *l = pl_losses_confirmed(h->hsm);
    char *text = l ? pl_health_alloc(h, l->text.n + 1) : NULL;
    return text ? memcpy(text, l->text.p, l->text.n) : "";
}

static void describe_team(struct pl_health *h)
{
    struct pl_inventory_summary *s = &h->summary;
    const struct pl_anchor *anchor = h->hsm->anchor;
    const struct pl_roster *roster = pl_anchor_roster(anchor);
    const struct pl_roster_member *caller = pl_anchor_member(anchor, h->hsm->app);
    s->team = roster ? pl_health_text(h, "%s", roster->m.name) : "";
    s->member = caller ? pl_health_text(h, "%s", caller->name) : "";
    s->role = !caller             ? ""
              : caller->maintains ? PL_ROLE_MAINTAINER
                                  : pl_api_role_word(caller->role);
    if (h->customers.caller && h->customers.caller->is_listed) {
        s->member = h->customers.caller->name;
        s->role = PL_REPLY_CUSTOMER;
    }
    s->quorum = roster ? (unsigned)roster->m.quorum : 0;
    s->custodians = roster ? (unsigned)roster->m.custodians.n : 0;
    s->awaiting_restore = pl_roster_awaits_restore(roster);
    s->losses = caller && !h->records.too_few ? copy_losses(h) : "";
    for (size_t i = 0; roster && i < roster->m.members.n; i++)
        s->administrators += roster->member[i].admin_bit != 0;
}

/* A vault that answers without serving may still be a witness, but nothing proves that. */
static pl_err describe_vaults(struct pl_health *h)
{
    struct pl_inventory_summary *s = &h->summary;
    const struct pl_inventory_vault **shown = (const struct pl_inventory_vault **)pl_health_alloc(
        h, s->vaults * sizeof(struct pl_inventory_vault *));
    PL_REQUIRE(shown, NO_MEMORY);
    s->vault = shown;
    s->witness_margin = h->witness_margin;
    for (size_t i = 0; i < s->vaults; i++) {
        struct pl_health_vault *v = h->vault[i];
        v->shown.place = &v->place;
        v->shown.error = v->error == PL_OK ? NULL : v->error;
        shown[i] = &v->shown;
        if (i >= s->members)
            continue;
        s->serving += v->error == PL_OK;
        s->backup_s = v->backup_s > s->backup_s ? v->backup_s : s->backup_s;
        if (s->witness_margin > 0 && s->witness_margin != INT_MAX)
            s->witness_margin -= v->answered && v->error != PL_OK;
    }
    return PL_OK;
}

static bool is_successor(const struct pl_roster *roster, const struct pl_health_vault *v)
{
    for (size_t i = 0; i < roster->m.successors.n; i++)
        if (memcmp(roster->m.successors.v[i].to, v->place.vault_id, PL_ID_BYTES) == 0)
            return true;
    return false;
}

/* A successor does not inherit the receipts of its predecessor. */
static void describe_backups(struct pl_health *h)
{
    struct pl_inventory_summary *s = &h->summary;
    const struct pl_roster *roster = pl_anchor_roster(h->hsm->anchor);
    unsigned told = 0, successors = 0;
    for (size_t i = 0; roster && i < s->members; i++) {
        const struct pl_health_vault *v = h->vault[i];
        told += pl_vault_hides_nothing(v);
        successors += is_successor(roster, v);
        s->sealed += v->vendor && !pl_operator_unlocks(v->operator_id);
    }
    s->backup_unknown =
        s->custodians && s->members && !s->backup_s && (told < s->members || successors == told);
}

/* How many vaults may fail before something that the entry can do now stops. */
static int tolerance_of(const struct pl_health_entry *e)
{
    const struct pl_tally t = pl_tally(e);
    const unsigned usable = t.ready + t.hidden;
    if (e->is_abandoned_key) /* no name leads to it, so nobody uses it */
        return INT_MAX;
    if (usable >= e->need.to_use)
        return (int)(usable - e->need.to_use);
    return e->key.threshold && usable >= e->need.to_survive ? 0 : INT_MAX;
}

pl_err pl_health_summarise(struct pl_health *h)
{
    struct pl_inventory_summary *s = &h->summary;
    pl_aftermath_supply(h);
    describe_team(h);
    PL_TRY(describe_vaults(h));
    describe_backups(h);
    int may_fail = least(least((int)s->serving - 1, s->witness_margin), h->records.margin);
    const bool outsider = *s->team && !*s->member;
    s->records_unread = outsider || h->records.too_few;
    s->unreadable = outsider             ? "you are no member of the team"
                    : h->records.too_few ? "too few vaults show the team's records"
                    : h->records.altered ? "a vault has a damaged record"
                                         : "";
    if (pl_inventory_caller_is_suspended(h))
        s->unreadable = "you are suspended";
    for (size_t i = 0; i < h->entries; i++) {
        const struct pl_key_health *item = &h->entry[i]->key;
        s->count[item->item_class][item->verdict]++;
        s->not_backed_up += item->not_backed_up;
        PL_EACH_PART(e, h->entry[i]) {
            may_fail = least(may_fail, tolerance_of(e));
            if (e->damaged && !*s->unreadable)
                s->unreadable = pl_health_text(h, "%s: %s", item->name, e->key.warning);
        }
    }
    /* Nobody knows the margin of what is unreadable, or of unaccounted copies that a vault left. */
    s->may_fail = may_fail < 0 || s->stale || *s->unreadable ? 0 : (unsigned)may_fail;
    return pl_health_advise(h);
}

const struct pl_inventory_summary *pl_inventory_summary(const struct pl_health *h)
{
    return h->summary.vault ? &h->summary : NULL;
}

bool pl_inventory_has_lost_records(const struct pl_health *h) { return h->records.lost; }
