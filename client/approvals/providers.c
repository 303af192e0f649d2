/* One administrator can have a share rebuilt at its vault's successor, or hand it over there.
 * Vaults do not know whether the team accepts a provider with k shares, so the signers of the
 * succession decide that. */
#include "private/providers.h"
#include "attest/tpm/personal.h"
#include "attest/tpm/provider.h"
#include "client/approvals/approval.h"
#include "client/approvals/roster_display.h"
#include "client/inventory/providers.h"

#include <stdio.h>
#include <string.h>

struct check {
    const struct pl_roster *current, *next;
    const struct pl_anchor *anchor;
    const struct pl_health *hosts; /* the vaults of the next roster, without any items */
    const struct pl_hosts *recorded;
};

static bool is_new_succession(const struct pl_roster *current, const struct pl_roster *next,
                              size_t i)
{
    return !pl_roster_succeeds(current, next->m.successors.v[i].from, next->m.successors.v[i].to);
}

/* Only the certificate of an enrolled TPM can name a provider. */
static bool concerns_providers(const struct pl_roster_request *r)
{
    bool succeeds = false, enrols = false;
    for (size_t i = 0; r->next && i < r->next->m.successors.n; i++)
        succeeds |= is_new_succession(r->current, r->next, i);
    for (size_t i = 0; succeeds && i < r->next->m.vault_profiles.n; i++)
        enrols |= pl_profile_may_be_enrolled(r->next->m.vault_profiles.v[i]);
    return enrols;
}

bool pl_approval_concerns_providers(const struct pl_approval *a)
{
    return concerns_providers(&a->content->roster);
}

/* Nothing can be read from the lost vaults, so only people can count their shares. */
void pl_display_providers(struct pl_wr *w, const struct pl_roster_request *r)
{
    if (concerns_providers(r) && pl_roster_awaits_restore(r->next))
        pl_display_line(w, "Shares on the lost vaults' disks stay valid. If a new vault's provider "
                           "hosted another lost vault, reshare the secrets after the restore.");
}

/* ---- Where the vaults are -------------------------------------------------------------------- */

static pl_err take_answer(void *arg, struct pl_health_vault *v, const struct pl_hsm_result *r)
{
    (void)arg;
    (void)v;
    return r->error;
}

static pl_err inspect(struct pl_health **out, struct pl_hsm *hsm, const struct pl_roster *roster)
{
    PL_TRY(pl_health_new(out, hsm, pl_round_ms(hsm, 0)));
    for (size_t i = 0; i < roster->m.vaults.n; i++) {
        struct pl_health_vault *v;
        const struct pl_place place = pl_roster_place(&roster->m.vaults.v[i]);
        PL_TRY(pl_health_vault(&v, *out, &place));
        v->inspected = true;
        (void)snprintf(v->path, sizeof(v->path), "/v1/status");
    }
    return pl_health_ask(*out, take_answer, NULL);
}

static enum pl_tri is_at(const struct pl_health_vault *v, const char *provider)
{
    if (v && !v->vendor)
        return PL_UNKNOWN;
    return v && strcmp(v->vendor, provider) == 0 ? PL_TRUE : PL_FALSE;
}

static bool may_host_any(const struct pl_health *hosts, const char *provider)
{
    for (size_t i = 0; i < hosts->vaults; i++)
        if (is_at(hosts->vault[i], provider) != PL_FALSE)
            return true;
    return false;
}

/* ---- Where the shares can go ----------------------------------------------------------------- */

/* A rebuild goes to the successor of a share's first vault, which may have left long ago. */
static bool descends_from(const struct check *ck, const uint8_t *vault, const uint8_t *ancestor)
{
    const struct pl_chain *chain = &ck->anchor->list->chain;
    for (size_t i = 0; i < chain->n; i++)
        if (pl_roster_succeeds(chain->roster[i], ancestor, vault))
            return true;
    return memcmp(vault, ancestor, PL_ID_BYTES) == 0;
}

/* Whether this vault has a successor at the provider; with `only_new`, one that the request adds.
 */
static enum pl_tri moves_to(const struct check *ck, const uint8_t *vault, const char *provider,
                            bool only_new)
{
    enum pl_tri moves = PL_FALSE;
    for (size_t i = 0; moves != PL_TRUE && i < ck->next->m.successors.n; i++) {
        const enum pl_tri at =
            is_at(pl_health_vault_of(ck->hosts, ck->next->m.successors.v[i].to), provider);
        if (at != PL_FALSE && (!only_new || is_new_succession(ck->current, ck->next, i)) &&
            descends_from(ck, vault, ck->next->m.successors.v[i].from))
            moves = at;
    }
    return moves;
}

/* A successor counts before it has its share, since an earlier quorum has accepted it. A vault that
 * is down or has left counts too, because its share stays valid. */
static enum pl_tri exposes(const struct check *ck, const struct pl_health_entry *e,
                           const char *provider)
{
    const unsigned k = e->need.to_survive;
    unsigned before = 0, certain = 0, possible = 0;
    bool gains = false;
    struct pl_exposure x;
    pl_entry_exposure(&x, ck->recorded, e);
    PL_EACH_HOLDER(c, e) {
        const uint8_t *id = c->vault->place.vault_id;
        const enum pl_tri stays = is_at(pl_health_vault_of(ck->hosts, id), provider);
        const enum pl_tri moves = moves_to(ck, id, provider, false);
        const bool had = is_at(c->vault, provider) == PL_TRUE ||
                         pl_exposure_has(&x, (size_t)(c - e->copy), provider);
        before += had;
        gains |= !had && moves_to(ck, id, provider, true) != PL_FALSE;
        certain += had || stays == PL_TRUE || moves == PL_TRUE;
        possible += had || stays != PL_FALSE || moves != PL_FALSE;
    }
    if (!gains || before >= k || possible < k)
        return PL_FALSE;
    return certain >= k ? PL_TRUE : PL_UNKNOWN;
}

static pl_err check_item(const struct check *ck, const struct pl_health_entry *item,
                         const char *provider)
{
    PL_EACH_PART(e, item) {
        if (e->need.to_survive < 2 || e->ended || e->superseded ||
            e->key.verdict == PL_VERDICT_LOST)
            continue;
        const enum pl_tri exposed = exposes(ck, e, provider);
        if (exposed != PL_FALSE)
            return pl_hsm_explain(PL_FAIL(APPROVAL_REFUSED),
                                  "after this change, %s could get enough shares to %s %.200s%s",
                                  provider, e->kind == PL_KIND_SPLIT ? "read" : "use",
                                  item->key.name,
                                  exposed == PL_TRUE ? "; ask for a successor at another provider"
                                                     : ", if it hosts the vaults that could not be "
                                                       "verified; find out who hosts them");
    }
    return PL_OK;
}

static pl_err take_inventory(struct pl_health **out, struct pl_hsm *hsm)
{
    PL_TRY(pl_inventory_take(out, hsm, NULL));
    PL_REQUIRE(!(*out)->summary.records_unread, RECORD_FEW);
    return pl_health_read_hosts(*out);
}

pl_err pl_approval_check_providers(const struct pl_approval *a, struct pl_hsm *hsm)
{
    struct pl_health *hosts PL_CLEANUP(pl_health_cleanup) = NULL;
    struct pl_health *inventory PL_CLEANUP(pl_health_cleanup) = NULL;
    const struct pl_roster_request *r = &a->content->roster;
    pl_hsm_enter();
    PL_TRY(inspect(&hosts, hsm, r->next));
    for (enum pl_provider one = PL_PROVIDER_NONE + 1; one < PL_PROVIDER_COUNT; one++) {
        if (!may_host_any(hosts, pl_provider_text(one)))
            continue;
        if (!inventory)
            PL_TRY(take_inventory(&inventory, hsm));
        const struct check ck = {r->current, r->next, hsm->anchor, hosts, inventory->hosts};
        for (size_t i = 0; i < inventory->entries; i++)
            PL_TRY(check_item(&ck, inventory->entry[i], pl_provider_text(one)));
    }
    return PL_OK;
}
