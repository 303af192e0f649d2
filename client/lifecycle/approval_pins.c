/* One administrator can move a key's copies without pinning its name at the new holders. The former
 * holders keep their pins until the quorum removes them or deletes their copies. Vaults cannot read
 * a pin, so it is the signers of those requests who check that the new holders have one. */
#include "client/inventory/health.h"
#include "client/lifecycle/approval.h"
#include "pleiad/access.h"

#include <string.h>

static bool is_declared_lost(const struct pl_roster *roster, const uint8_t *vault_id)
{
    for (size_t i = 0; i < roster->m.lost.n; i++)
        if (pl_span_eq(roster->m.lost.v[i], pl_span(vault_id, PL_ID_BYTES)))
            return true;
    return false;
}

/* Vaults that are declared lost have no pins left to lose. */
bool pl_approval_ends_pins(const struct pl_approval *a)
{
    const struct pl_roster_request *r = &a->content->roster;
    if (!r->next)
        return strcmp(pl_approval_about(a)->op, "delete") == 0 &&
               (!a->team || pl_roster_has_annex(a->team));
    for (size_t i = 0; pl_roster_has_annex(r->current) && i < r->current->m.vaults.n; i++) {
        const uint8_t *id = r->current->m.vaults.v[i].vault_id;
        if (!pl_roster_vault(r->next, id) && !is_declared_lost(r->next, id))
            return true;
    }
    return false;
}

/* Whether the request acts on copies of this key, but not on exactly its present holders. */
static bool deletes_part(const struct pl_approval *a, const struct pl_health_entry *e)
{
    bool concerned = false, whole = true;
    PL_EACH_HOLDER(c, e) {
        const struct pl_approval_target *target;
        bool deleted = false;
        for (size_t i = 0; (target = pl_approval_target_at(a, i)); i++) {
            const bool same = memcmp(c->holder.handle, target->handle, sizeof(target->handle)) == 0;
            concerned |= same;
            deleted |= same && memcmp(c->vault->place.vault_id, target->vault_id, PL_ID_BYTES) == 0;
        }
        whole &= deleted && c->presence == PL_HELD;
    }
    return concerned && !whole;
}

/* Whether all recorded holders leave, and a copy that the record does not name stays. */
static pl_err strands_copy(bool *out, const struct pl_roster *next, const struct pl_health *h,
                           const struct pl_health_entry *e)
{
    bool leaves = false;
    *out = false;
    PL_EACH_HOLDER(c, e) {
        if (c->presence != PL_HELD && c->presence != PL_SILENT)
            continue;
        if (pl_roster_vault(next, c->vault->place.vault_id))
            return PL_OK;
        leaves = !e->key.outside;
    }
    for (size_t i = 0; leaves && i < h->vaults; i++)
        PL_EACH_HOLDER(c, e) {
            struct pl_held *held;
            PL_TRY(pl_held_find(&held, h, h->vault[i], c->holder.handle));
            *out |= held && held->live && pl_roster_vault(next, h->vault[i]->place.vault_id);
        }
    return PL_OK;
}

static pl_err refuse(const struct pl_health_entry *e, const char *remedy)
{
    return pl_hsm_explain(PL_FAIL(APPROVAL_REFUSED),
                          "after this change, one administrator might give the name %s to another "
                          "key; first %s",
                          e->key.name, remedy);
}

pl_err pl_approval_check_pins(const struct pl_approval *a, const struct pl_health *inventory)
{
    const struct pl_roster *next = a ? a->content->roster.next : NULL;
    pl_hsm_enter();
    if (a && !pl_approval_ends_pins(a))
        return PL_OK;
    for (size_t i = 0; i < inventory->entries; i++) {
        const struct pl_health_entry *e = inventory->entry[i];
        bool stranded = false;
        if ((e->contest || e->partly_pinned) && (!a || next || deletes_part(a, e)))
            return refuse(e, e->contest ? "do what `pleiad status` advises"
                                        : "run `pleiad repair --all`, which pins it");
        if (next)
            PL_TRY(strands_copy(&stranded, next, inventory, e));
        if (stranded)
            return refuse(e, "hand that key over to a vault that stays");
    }
    return PL_OK;
}
