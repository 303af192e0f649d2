/* One administrator can move a key's copies without pinning its name at the new holders. The former
 * holders keep their pins until the quorum removes them or deletes their copies. Vaults cannot read
 * a pin, so it is the signers of those requests who check that the new holders have one. */
#include "client/inventory/health.h"
#include "client/approvals/approval.h"
#include "private/access.h"
#include "policy/params.h"
#include "private/inventory.h"
#include "vault/version_limits.h"

#include <string.h>

/* Vaults that are declared lost have no pins left to lose. */
static bool ends_pins(const struct pl_approval *a)
{
    const struct pl_roster_request *r = &a->content->roster;
    if (!r->next)
        return strcmp(pl_approval_about(a)->op, "delete") == 0 &&
               (!a->team || pl_roster_has_annex(a->team));
    for (size_t i = 0; pl_roster_has_annex(r->current) && i < r->current->m.vaults.n; i++) {
        const uint8_t *id = r->current->m.vaults.v[i].vault_id;
        if (!pl_roster_vault(r->next, id) && !pl_roster_has_lost(r->next, id))
            return true;
    }
    return false;
}

/* A statement has only the digest of a minimum version, so each possible one is tried. */
uint32_t pl_approval_ends_versions_below(const struct pl_approval *a)
{
    const struct pl_act *act = &a->content->file.at[0].act;
    if (act->op == PL_OP_DELETE || act->op == PL_OP_DESTROY)
        return UINT32_MAX;
    if (act->op != PL_OP_ROTATE || !*act->params.summary)
        return 0;
    for (uint32_t version = 2; version <= VERSIONS_MAX; version++) {
        struct pl_params p = {0};
        if (pl_params_of_version(a->crypto, &p, PL_OP_ROTATE, version) != PL_OK)
            return UINT32_MAX;
        if (memcmp(p.document_sha256, act->params.document_sha256, sizeof(p.document_sha256)) == 0)
            return version;
    }
    return 0;
}

bool pl_approval_ends_pins(const struct pl_approval *a)
{
    return ends_pins(a) || pl_approval_ends_versions_below(a) > 0;
}

/* Whether the request names this copy's handle, and with `at_vault` also its vault. */
static bool names_copy(const struct pl_approval *a, const struct pl_copy_health *c, bool at_vault)
{
    const struct pl_approval_target *target;
    for (size_t i = 0; (target = pl_approval_target_at(a, i)); i++)
        if (memcmp(c->holder.handle, target->handle, sizeof(target->handle)) == 0 &&
            (!at_vault || memcmp(c->vault->place.vault_id, target->vault_id, PL_ID_BYTES) == 0))
            return true;
    return false;
}

/* Whether the request acts on copies of this key, but not on exactly its present holders. In a team
 * that takes holds, a key is deleted as a whole although a minority of its holders is silent. */
static bool deletes_part(const struct pl_approval *a, const struct pl_health *h,
                         const struct pl_health_entry *e)
{
    bool concerned = false, whole = true;
    unsigned named = 0, silent = 0;
    PL_EACH_HOLDER(c, e) {
        const bool is_deleted = names_copy(a, c, true) && pl_holder_is_current(c);
        concerned |= names_copy(a, c, false);
        named += is_deleted;
        silent += pl_holder_is_silent(c);
        whole &= is_deleted || (pl_holder_is_silent(c) && h->holds.roster);
    }
    return concerned && !(whole && named > silent);
}

/* Whether all recorded holders leave, and a copy that the record does not name stays. */
static pl_err strands_copy(bool *out, const struct pl_roster *next, const struct pl_health *h,
                           const struct pl_health_entry *e)
{
    bool leaves = false;
    *out = false;
    PL_EACH_HOLDER(c, e) {
        if (!pl_holder_is_current(c) && !pl_holder_is_silent(c))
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

/* A vault that does not answer shows no pin, so the name is as safe without it. */
static bool drops_shown_pin(const struct pl_roster_request *r, const struct pl_health_entry *e)
{
    for (size_t i = 0; i < r->current->m.vaults.n; i++)
        if ((e->pinned >> i & 1) && !pl_roster_vault(r->next, r->current->m.vaults.v[i].vault_id))
            return true;
    return false;
}

/* Whether the request ends a pin, and leaves the name to a holder whose pin could not be read. */
static bool relies_on_silent(const struct pl_approval *a, const struct pl_health *h,
                             const struct pl_health_entry *e)
{
    const struct pl_roster_request *r = &a->content->roster;
    bool stays = false;
    PL_EACH_HOLDER(c, e)
        stays |=
            c->pin_unknown && (r->next ? pl_roster_vault(r->next, c->vault->place.vault_id) != NULL
                                       : !names_copy(a, c, true));
    return stays && (r->next ? drops_shown_pin(r, e) : deletes_part(a, h, e));
}

static pl_err refuse(const struct pl_health_entry *e, const char *remedy)
{
    return pl_hsm_explain(PL_FAIL(APPROVAL_REFUSED),
                          "after this change, the name `%s` would not be pinned, so one "
                          "administrator could give it to another key; first %s",
                          e->key.name, remedy);
}

static pl_err check_name(const struct pl_approval *a, const struct pl_health *h,
                         const struct pl_health_entry *e)
{
    const struct pl_roster *next = a ? a->content->roster.next : NULL;
    const bool wrong = e->contest || e->forged_pin;
    bool stranded = false;
    const bool is_concerned = !a || next || deletes_part(a, h, e);
    if (is_concerned &&
        (wrong || (e->partly_pinned && (!next || drops_shown_pin(&a->content->roster, e)))))
        return refuse(e, wrong ? "do what `pleiad status` advises"
                               : "run `pleiad repair --all`, which pins it");
    PL_TRY(next ? strands_copy(&stranded, next, h, e) : PL_OK);
    if (stranded)
        return refuse(e, "hand that key over to a vault that stays");
    if (a && relies_on_silent(a, h, e))
        return pl_for_now(refuse(e, "start or replace its holder that does not answer"));
    return PL_OK;
}

/* Nor can vaults see which secrets need a KV key. */
static pl_err check_needed_key(const struct pl_approval *a, const struct pl_needed_key *n,
                               uint32_t below)
{
    const bool retires = below != UINT32_MAX;
    unsigned named = 0, left = 0;
    PL_EACH_HOLDER(c, n->key) {
        named += names_copy(a, c, true);
        left += !names_copy(a, c, true) && pl_holder_is_current(c);
    }
    if (n->version >= below || !named || (!retires && left >= n->key->need.to_use))
        return PL_OK;
    return pl_hsm_explain(PL_FAIL(APPROVAL_REFUSED),
                          "the secret %.200s still needs %sthe key %s; first %sremove the secret, "
                          "or have a writer run `pleiad kv migrate`",
                          n->path, retires ? "one of those versions of " : "", n->key->key.name,
                          n->key->ended ? "restore and unfreeze the key, and then " : "");
}

bool pl_inventory_has_wrong_pin(const struct pl_health *inventory)
{
    for (size_t i = 0; i < inventory->entries; i++)
        if (inventory->entry[i]->contest || inventory->entry[i]->forged_pin)
            return true;
    return false;
}

pl_err pl_approval_check_pins(const struct pl_approval *a, const struct pl_health *inventory)
{
    pl_hsm_enter();
    const bool checks_names = !a || ends_pins(a);
    const uint32_t below = a ? pl_approval_ends_versions_below(a) : 0;
    for (size_t i = 0; checks_names && i < inventory->entries; i++)
        PL_TRY(check_name(a, inventory, inventory->entry[i]));
    for (const struct pl_needed_key *n = inventory->needed_keys; below && n; n = n->next)
        PL_TRY(check_needed_key(a, n, below));
    return PL_OK;
}
