#include "private/signer_checks.h"
#include "base/message.h"
#include "client/approvals/approval.h"
#include "client/hsm/hsm.h"
#include "client/team/credentials.h"
#include "client/vault_list/team.h"
#include "platform/retry.h"
#include "policy/team/closing.h"
#include "private/access.h"
#include "private/changes.h"
#include "private/cleanup.h"
#include "private/overtaken.h"
#include "private/providers.h"

#include <string.h>

enum { RESTART_MS = 4000, PAUSE_MS = 1500 };

/* What the checks of one call have learnt. */
struct signer {
    struct pl_hsm *hsm;
    struct pl_health *inventory;
    bool has_reached_vaults;
};

static void signer_free(struct signer *s) { pl_health_free(s->inventory); }

/* ---- Which checks apply ---------------------------------------------------------------------- */

static bool is_of_team(const struct pl_approval *a)
{
    const struct pl_approval_file *f = &a->content->file;
    for (size_t i = 0; i < f->vaults; i++) {
        const struct pl_policy *p = f->at[i].policy;
        for (uint64_t owners = pl_policy_group(p, PL_GROUP_OWNER); owners; owners &= owners - 1)
            if (pl_policy_principal(p, (size_t)__builtin_ctzll(owners))->kind == PL_KIND_TEAM)
                return true;
    }
    return a->content->roster.next != NULL;
}

static bool has_unconfirmed_name(const struct pl_approval *a)
{
    return pl_approval_about(a)->targets && !*pl_approval_about(a)->known_key;
}

static bool may_end_restriction(const struct pl_approval *a)
{
    const struct pl_roster_request *r = &a->content->roster;
    return r->next ? pl_roster_may_end_suspension(r->current, r->next)
                   : pl_approval_undoes_restriction(a);
}

/* Returns how many vaults the request removes without declaring them lost. */
static size_t find_leaving(struct pl_place out[static PL_VAULTS_MAX], const struct pl_approval *a)
{
    const struct pl_roster_request *r = &a->content->roster;
    size_t n = 0;
    for (size_t i = 0; r->next && i < r->current->m.vaults.n; i++) {
        const uint8_t *id = r->current->m.vaults.v[i].vault_id;
        if (!pl_roster_vault(r->next, id) && !pl_roster_has_lost(r->next, id))
            out[n++] = pl_roster_place(&r->current->m.vaults.v[i]);
    }
    return n;
}

static bool removes_vault(const struct pl_approval *a)
{
    struct pl_place leaving[PL_VAULTS_MAX];
    return find_leaving(leaving, a) > 0;
}

/* The vaults serve while fewer than a third of them are down. During a change of the configuration,
 * the witnesses include vaults that the roster no longer lists. */
static bool loses_witnesses(const struct pl_roster_request *r)
{
    size_t lost = 0;
    for (size_t i = 0; i < r->current->m.vaults.n; i++)
        lost += pl_roster_has_lost(r->next, r->current->m.vaults.v[i].vault_id);
    return lost &&
           (3 * lost >= r->current->m.vaults.n || pl_roster_accepts_former_config(r->current));
}

/* Returns whether the vaults cannot answer until this change, or the restore that it belongs to, is
 * complete. */
static bool is_recovery(const struct signer *s, const struct pl_approval *a)
{
    const struct pl_roster_request *r = &a->content->roster;
    if (!r->next)
        return s->hsm && pl_roster_awaits_restore(pl_anchor_roster(s->hsm->anchor));
    return r->current->m.vaults.n == 0 || loses_witnesses(r) ||
           pl_roster_awaits_restore(r->current) || pl_roster_awaits_restore(r->next);
}

/* ---- The checks ------------------------------------------------------------------------------ */

static bool is_member(const struct signer *s)
{
    return s->hsm && s->hsm->anchor->team && pl_anchor_member(s->hsm->anchor, s->hsm->app);
}

/* A restriction has succeeded only if most vaults have it, so half of them cannot all lack it. */
static pl_err reach_vaults(struct signer *s)
{
    struct pl_changes now;
    size_t serving = 0;
    PL_REQUIRE(is_member(s), TEAM_MEMBER);
    if (s->has_reached_vaults)
        return PL_OK;
    PL_TRY(pl_hsm_changes(&now, s->hsm));
    for (size_t i = 0; i < now.vaults; i++)
        serving += now.vault[i].starts > 0;
    PL_REQUIRE(2 * serving >= now.vaults, RECORD_FEW);
    s->has_reached_vaults = true;
    return PL_OK;
}

static pl_err take_inventory(struct signer *s)
{
    PL_REQUIRE(is_member(s), TEAM_MEMBER);
    if (!s->inventory)
        PL_TRY(pl_inventory_take(&s->inventory, s->hsm, NULL));
    PL_REQUIRE(!pl_inventory_summary(s->inventory)->records_unread, RECORD_FEW);
    return PL_OK;
}

/* The vaults show names and logs to members only. An approver from outside the team signs for the
 * handles in the request, and the vaults refuse it if the key has been restricted since. */
static pl_err check_answers(struct signer *s, const struct pl_approval *a)
{
    return is_member(s) || a->content->roster.next ? reach_vaults(s) : PL_OK;
}

/* Waits for a holder that is restarting. */
static pl_err check_pins(struct signer *s, const struct pl_approval *a)
{
    for (struct pl_retry retry = pl_retry_within(RESTART_MS, PAUSE_MS);;) {
        PL_TRY(take_inventory(s));
        const pl_err e = pl_approval_check_pins(a, s->inventory);
        if (!pl_err_may_pass(e) || !pl_retry_pause(&retry))
            return e;
        pl_health_free(s->inventory);
        s->inventory = NULL;
    }
}

static pl_err check_providers(struct signer *s, const struct pl_approval *a)
{
    PL_TRY(reach_vaults(s));
    return pl_approval_check_providers(a, s->hsm);
}

static const struct pl_inventory_vault *find_vault(const struct pl_inventory_summary *all,
                                                   const struct pl_place *place)
{
    for (size_t i = 0; i < all->vaults; i++)
        if (memcmp(all->vault[i]->place->vault_id, place->vault_id, PL_ID_BYTES) == 0)
            return all->vault[i];
    return NULL;
}

static pl_err check_removal(struct signer *s, const struct pl_approval *a)
{
    struct pl_place leaving[PL_VAULTS_MAX];
    const size_t n = find_leaving(leaving, a);
    const struct pl_key_health *item;
    PL_TRY(take_inventory(s));
    for (size_t i = 0; (item = pl_health_key(s->inventory, i)); i++)
        if (pl_inventory_judge(s->inventory, item, leaving, n, true).loses)
            return pl_hsm_explain(PL_FAIL(APPROVAL_REFUSED),
                                  "%.200s would be lost with this change; first do what `pleiad "
                                  "status` advises",
                                  item->name);
    const struct pl_inventory_summary *all = pl_inventory_summary(s->inventory);
    for (size_t i = 0; i < n; i++)
        if (pl_unaccounted_at_stake(all, find_vault(all, &leaving[i])))
            return pl_hsm_explain(PL_FAIL(APPROVAL_REFUSED),
                                  "not every copy is accounted for; first name each disk and "
                                  "descriptor with `pleiad key track FILE`");
    return PL_OK;
}

static const struct row {
    enum pl_signer_check check;
    const char *question;
    bool (*applies)(const struct pl_approval *a);
    pl_err (*run)(struct signer *s, const struct pl_approval *a);
} rows[] = {
    {PL_CHECK_NAME, "which key this request is about", has_unconfirmed_name, check_answers},
    {PL_CHECK_LATER, "whether this request ends a later restriction", may_end_restriction,
     check_answers},
    {PL_CHECK_PROVIDERS, "which shares each cloud provider would get",
     pl_approval_concerns_providers, check_providers},
    {PL_CHECK_PINS, "whether a name or a KV secret needs the copies that this request ends",
     pl_approval_ends_pins, check_pins},
    {PL_CHECK_REMOVAL, "what would be lost", removes_vault, check_removal},
};
enum { ROWS = sizeof(rows) / sizeof(*rows) };

/* ---- The rule -------------------------------------------------------------------------------- */

static bool applies(const struct row *row, const struct pl_approval *a, unsigned checks)
{
    return (row->check & checks) && is_of_team(a) && row->applies(a);
}

static pl_err run(struct signer *s, const struct row *row, const struct pl_approval *a)
{
    const pl_err e = row->run(s, a);
    if (e == PL_OK || pl_err_code(e) == PL_E_APPROVAL_REFUSED)
        return e;
    pl_hsm_enter();
    if (is_recovery(s, a))
        return PL_OK;
    if (!is_member(s))
        return pl_hsm_explain(e, "only a member can check %s; sign it in a member's folder",
                              row->question);
    return pl_hsm_explain(e,
                          "it is unknown %s, because the vaults or their records could not be "
                          "read; sign it once `pleiad status` shows all items",
                          row->question);
}

bool pl_signer_has_checks(struct pl_approval *const *request, size_t n, unsigned checks)
{
    for (const struct row *row = rows; row < rows + ROWS; row++)
        for (size_t i = 0; i < n; i++)
            if (applies(row, request[i], checks))
                return true;
    return false;
}

pl_err pl_signer_check(struct pl_approval *const *request, size_t n, struct pl_hsm *hsm,
                       unsigned checks)
{
    struct signer s PL_CLEANUP(signer_free) = {.hsm = hsm};
    pl_hsm_enter();
    for (const struct row *row = rows; row < rows + ROWS; row++)
        for (size_t i = 0; i < n; i++)
            if (applies(row, request[i], checks))
                PL_TRY(run(&s, row, request[i]));
    return PL_OK;
}
