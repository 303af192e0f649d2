/* The operator's side: inviting, admitting and removing customers. */
#include "client/team/customers/admission.h"
#include "client/team/documents.h"
#include "client/team/draft.h"
#include "client/team/state.h"
#include "private/founding.h"
#include "policy/customer.h"
#include "policy/team/annex.h"
#include "private/new_name.h"
#include "private/unlock.h"
#include "private/upgrade.h"

#include <stdio.h>
#include <string.h>

#define REFUSE(...) pl_hsm_explain(PL_FAIL(TEAM_CHANGE), __VA_ARGS__)

/* The operator's own roots, such as TPM authorities, would let it forge evidence. The simulator's
 * root satisfies only profiles of simulated hardware. */
bool pl_customer_takes_file(const char *relative)
{
    return pl_is_collateral_path(relative) || strcmp(relative, "/authority/root.pem") == 0;
}

static pl_err check_sealed(const struct pl_team *team, const struct pl_api_team_vault *vault)
{
    struct pl_unlock_info info = (struct pl_unlock_info){};
    PL_TRY(pl_hsm_explain(pl_unlock_status(&info, team, vault->vault_id), "the vault at %s",
                          vault->endpoint));
    if (info.unlockable)
        return REFUSE("the team can open the vault at %s with any build, and could so read a "
                      "customer's shares; customers need vaults that were started as sealed",
                      vault->endpoint);
    return PL_OK;
}

static pl_err check_vaults(const struct pl_team *team)
{
    struct pl_wr builds PL_CLEANUP(pl_wr_free) = pl_wr_heap(PL_POLICY_BYTES);
    const struct pl_roster *roster = pl_anchor_roster(team->anchor);
    PL_TRY(pl_team_require_protected(team));
    if (roster->m.vaults.n < 3)
        return REFUSE("a customer's secret needs at least three vaults; add more with `pleiad "
                      "constellation add`");
    PL_TRY(pl_customer_builds(&builds, roster));
    PL_TRY(pl_customer_check_vault_builds(team->app->crypto, pl_wr_span(&builds)));
    for (size_t i = 0; i < roster->m.vaults.n; i++)
        PL_TRY(check_sealed(team, &roster->m.vaults.v[i]));
    return PL_OK;
}

/* ---- Inviting -------------------------------------------------------------------------------- */

static pl_err put_file(void *files, const char *relative, struct pl_span content)
{
    return pl_customer_takes_file(relative) ? pl_invitation_put_file(files, relative, content)
                                            : PL_OK;
}

pl_err pl_customer_invite(const struct pl_team *team, const char *const *endpoint, size_t n,
                          struct pl_hsm_result **out)
{
    struct pl_wr w PL_CLEANUP(pl_wr_free) = pl_wr_heap(PL_INVITATION_BYTES);
    struct pl_wr files PL_CLEANUP(pl_wr_free) = pl_wr_heap(PL_INVITATION_BYTES);
    const struct pl_api_roster *roster = &pl_anchor_roster(team->anchor)->m;
    struct pl_jw j = pl_jw(&w);
    *out = NULL;
    pl_hsm_enter();
    PL_TRY(check_vaults(team));
    pl_wr_u8(&files, '[');
    PL_TRY(pl_folder_each_trusted(team->folder, put_file, &files));
    pl_wr_u8(&files, ']');
    PL_TRY(pl_wr_end(&files));
    pl_jw_open(&j, '{');
    pl_jw_put_raw(&j, "chain", pl_wr_span(&team->anchor->list->text));
    pl_jw_put_raw(&j, "files", pl_wr_span(&files));
    pl_jw_put_open(&j, "sources", '[');
    for (size_t i = 0; i < (n ? n : roster->vaults.n) && i < PL_HOSTS_MAX; i++)
        pl_jw_text(&j, n ? endpoint[i] : roster->vaults.v[i].endpoint);
    pl_jw_close(&j, ']');
    pl_jw_put_hex(&j, "team", PL_ARR(team->info.id));
    pl_jw_put_text(&j, "typ", PL_CUSTOMER_INVITATION_TYP);
    pl_jw_close(&j, '}');
    return pl_result_of(out, &w, 0);
}

/* ---- The list in the annex ------------------------------------------------------------------- */

bool pl_team_customer(const struct pl_team *team, size_t i, struct pl_listed_customer *out)
{
    struct pl_customers each;
    pl_customers_begin(&each, pl_anchor_roster(team->anchor)->customers);
    for (size_t n = 0; n <= i; n++)
        if (!pl_customers_next(&each))
            return false;
    (void)snprintf(out->name, sizeof(out->name), "%.*s", (int)each.name.n,
                   (const char *)each.name.p);
    memcpy(out->key_sha256, each.key, sizeof(each.key));
    return true;
}

bool pl_team_has_customers(const struct pl_team *team)
{
    return pl_team_customer(team, 0, &(struct pl_listed_customer){0});
}

static struct pl_span drafted_customers(const struct pl_team *team)
{
    return pl_json_member(pl_team_draft_annex(team), PL_ANNEX_CUSTOMERS);
}

static void put_customer(struct pl_jw *j, struct pl_span name, const uint8_t key[static 32])
{
    pl_jw_open(j, '{');
    pl_jw_put_hex(j, "key", pl_span(key, 32));
    pl_jw_key(j, "name");
    pl_jw_str(j, name);
    pl_jw_close(j, '}');
}

/* Drafts the list without this name, and then with this key under it, unless that is NULL. */
static pl_err replace(struct pl_team *team, const char *name, const uint8_t *key)
{
    struct pl_wr list PL_CLEANUP(pl_wr_free) = pl_wr_heap(PL_ANNEX_BYTES);
    struct pl_jw j = pl_jw(&list);
    struct pl_customers each;
    pl_jw_open(&j, '[');
    for (pl_customers_begin(&each, drafted_customers(team)); pl_customers_next(&each);)
        if (!pl_span_is(each.name, name))
            put_customer(&j, each.name, each.key);
    if (key)
        put_customer(&j, pl_span_str(name), key);
    pl_jw_close(&j, ']');
    PL_TRY(pl_wr_end(&list));
    /* An empty list stays, since a vault of an older release could not read the earlier rosters. */
    return pl_team_draft_annex_member(team, PL_ANNEX_CUSTOMERS, pl_wr_span(&list));
}

static pl_err check_outsider(const struct pl_roster *roster, const char *name,
                             const uint8_t key[static 32])
{
    const struct pl_roster_member *member = pl_roster_by_key(roster, key);
    if (member)
        return REFUSE("this key is that of the member %s, and a customer is no member; its sender "
                      "must join in an empty folder",
                      member->name);
    if (pl_roster_named(roster, pl_span_str(name)) ||
        pl_roster_has_group(roster, pl_span_str(name)) || pl_approved_count(roster->approved, name))
        return REFUSE("the team has a member, group or policy called %s; have the customer repeat "
                      "`pleiad join` with another --name",
                      name);
    return pl_check_new_name(name);
}

pl_err pl_team_admit_customer(struct pl_team *team, const char *name, const uint8_t key_sha256[32])
{
    struct pl_customers each;
    size_t n = 0;
    pl_hsm_enter();
    PL_TRY(pl_team_require_annex(team));
    for (pl_customers_begin(&each, drafted_customers(team)); pl_customers_next(&each); n++) {
        const bool same_key = memcmp(each.key, key_sha256, sizeof(each.key)) == 0;
        if (same_key && pl_span_is(each.name, name))
            return PL_OK;
        if (same_key)
            return REFUSE("this key is that of the customer %.*s, who needs no second admission",
                          (int)each.name.n, (const char *)each.name.p);
        if (pl_span_is(each.name, name))
            return REFUSE("the customer %s has another key, and its secrets belong to that key; "
                          "have the sender repeat `pleiad join` with another --name",
                          name);
    }
    if (n >= PL_LIMIT_CUSTOMERS)
        return REFUSE("a team has at most 64 customers; remove one with `pleiad team remove`");
    PL_TRY(check_outsider(pl_anchor_roster(team->anchor), name, key_sha256));
    PL_TRY(check_vaults(team));
    return replace(team, name, key_sha256);
}

pl_err pl_team_remove_customer(struct pl_team *team, const char *name)
{
    pl_hsm_enter();
    PL_TRY(pl_team_require_annex(team));
    return replace(team, name, NULL);
}
