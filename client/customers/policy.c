/* The policies of a customer's secrets, and what is checked before one of them is split. */
#include "client/change.h"
#include "client/customers/customer.h"
#include "client/hsm/hsm.h"
#include "policy/rights.h"
#include "policy/customer.h"
#include "policy/team/roster.h"

#include <stdio.h>
#include <string.h>

/* ---- Writing --------------------------------------------------------------------------------- */

/* A customer relies on no configuration, so the profiles lose theirs. */
pl_err pl_customer_builds(struct pl_wr *out, const struct pl_roster *roster)
{
    struct pl_wr all PL_CLEANUP(pl_wr_free) = pl_wr_heap(PL_POLICY_BYTES);
    pl_wr_u8(&all, '{');
    for (size_t i = 0; i < roster->m.vault_profiles.n; i++) {
        char name[40];
        (void)snprintf(name, sizeof(name), "%s\"vault-%zu\":", i ? "," : "", i + 1);
        pl_wr_str(&all, name);
        PL_TRY(pl_json_with(&all, roster->m.vault_profiles.v[i], "config_root", PL_LIT("")));
    }
    pl_wr_u8(&all, '}');
    PL_TRY(pl_wr_end(&all));
    return pl_jcs(out, pl_wr_span(&all));
}

static void put_between(struct pl_wr *out, const char *before, const char *value, const char *after)
{
    pl_wr_str(out, before);
    pl_wr_str(out, value);
    pl_wr_str(out, after);
}

/* The owner has zeros for a key, as in every template. */
static pl_err write_default(struct pl_wr *out, const uint8_t team[static 32],
                            struct pl_span acceptance, struct pl_span builds)
{
    pl_wr_str(out, "{\"customer\":{\"acceptance\":");
    pl_wr_bytes(out, acceptance);
    put_between(out, ",\"team\":\"", pl_hex32(team).text, "\"},\"mutability\":{");
    for (enum pl_guard g = PL_GUARD_OWNER; g <= PL_GUARD_MUTABILITY; g++)
        put_between(out, "\"", pl_guard_word(g), "\":{\"by\":[\"owner/*\"]},");
    pl_wr_str(out, "\"lifecycle_acts\":{\"by\":[\"owner/*\"]},\"narrow\":{\"by\":[\"owner/*\"]},"
                   "\"transfer\":{\"by\":[\"auditors/operator\"]}},\"operations\":["
                   "{\"id\":\"use\",\"allow\":[\"export\",\"describe\",\"list\",\"read_policy\","
                   "\"audit\"],\"to\":[\"owner/*\"]},"
                   "{\"id\":\"upkeep\",\"allow\":[\"describe\",\"list\",\"read_policy\"],"
                   "\"to\":[\"auditors/operator\"]}],\"owner_quorum\":1,\"pleiad_policy\":1,");
    put_between(
        out,
        "\"principals\":{\"auditors\":{\"operator\":{\"group\":\"admins\",\"kind\":\"team\","
        "\"team\":\"",
        pl_hex32(team).text, "\"}},");
    put_between(out, "\"owner\":{\"me\":{\"kind\":\"key\",\"spki_sha256\":\"",
                pl_hex32((const uint8_t[32]){0}).text, "\"}}},");
    pl_wr_str(out, "\"salt\":\"AAAAAAAAAAAAAAAAAAAAAA\",\"vault_profiles\":");
    pl_wr_bytes(out, builds);
    pl_wr_u8(out, '}');
    return pl_wr_end(out);
}

pl_err pl_customer_default_policy(struct pl_wr *out, const struct pl_anchor *a)
{
    return write_default(out, a->team_id, pl_span_str(a->acceptance),
                         pl_span_str(a->vault_profiles));
}

/* ---- Checking -------------------------------------------------------------------------------- */

pl_err pl_customer_check_vault_builds(struct pl_crypto *c, struct pl_span builds)
{
    static const uint8_t any_team[32] = {1};
    struct pl_wr text PL_CLEANUP(pl_wr_free) = pl_wr_heap(PL_POLICY_BYTES);
    struct pl_policy *p PL_CLEANUP(pl_policy_cleanup) = NULL;
    struct pl_refusal why = {.pointer = ""};
    PL_TRY(write_default(&text, any_team, PL_LIT("{}"), builds));
    pl_err e = pl_policy_load(&p, c, pl_wr_span(&text), &why);
    if (e == PL_OK)
        e = pl_customer_check_builds(p, &why);
    if (e == PL_OK || pl_err_code(e) == PL_E_NO_MEMORY)
        return e;
    return pl_hsm_explain(PL_FAIL(TEAM_CHANGE),
                          "the team's vault builds cannot serve customers: %s", why.text);
}

static pl_err check_filled(struct pl_crypto *c, struct pl_span template, const char *owner_name,
                           const struct pl_customer *customer, struct pl_refusal *why)
{
    static const uint8_t any_salt[PL_SALT_BYTES];
    struct pl_wr text PL_CLEANUP(pl_wr_free) = pl_wr_heap(PL_POLICY_BYTES);
    struct pl_policy *p PL_CLEANUP(pl_policy_cleanup) = NULL;
    PL_TRY(pl_grant_policy(&text, template, owner_name, any_salt, customer->key));
    PL_TRY(pl_policy_load(&p, c, pl_wr_span(&text), why));
    if (pl_same_customer(pl_policy_customer(p), customer))
        return pl_customer_check(c, p, why);
    (void)snprintf(
        why->text, sizeof(why->text),
        "this is not a policy of this customer and operator; write one with `pleiad policy "
        "new` in the customer's folder");
    return PL_FAIL(POLICY_WEAK);
}

pl_err pl_customer_check_template(struct pl_crypto *c, const struct pl_api_customer_anchor *anchor,
                                  struct pl_span template, const char *owner_name)
{
    struct pl_refusal why = {.pointer = ""};
    struct pl_customer customer;
    memcpy(customer.team, anchor->team, sizeof(customer.team));
    PL_TRY(pl_sha256_one(c, customer.key, anchor->owner));
    const pl_err e = check_filled(c, template, owner_name, &customer, &why);
    return pl_hsm_explain(e, "%s", why.text);
}

static pl_err check_for_anchor(struct pl_app *app, const struct pl_anchor *a,
                               struct pl_span template, const char *owner_name)
{
    struct pl_refusal why = {.pointer = ""};
    struct pl_customer customer;
    memcpy(customer.key, a->owner_sha256, sizeof(customer.key));
    memcpy(customer.team, a->team_id, sizeof(customer.team));
    const pl_err e = check_filled(app->crypto, template, owner_name, &customer, &why);
    pl_app_say(app, why.pointer, why.text);
    return e;
}

static pl_err refuse(struct pl_app *app, pl_err e, const char *cause)
{
    pl_app_say(app, cause, "");
    return e;
}

pl_err pl_customer_check_split(struct pl_app *app, const struct pl_split_order *o, bool unlinkable)
{
    if (!o->anchor->customer)
        return PL_OK;
    if (unlinkable)
        return refuse(app, PL_FAIL(CALL_ARGUMENT),
                      "the vaults rebuild a customer's lost shares, so its secret cannot be "
                      "unlinkable");
    if (o->n <= o->k || o->n > PL_LIMIT_CUSTOMER_SPLIT)
        return refuse(app, PL_FAIL(SHARE_PARAMS),
                      "a customer's secret has at most 8 shares, and needs one to spare; give an "
                      "-n that exceeds -k");
    if (o->secret->n > PL_LIMIT_CUSTOMER_SECRET_BYTES)
        return refuse(app, PL_FAIL(CALL_ARGUMENT),
                      "a customer's secret has at most 1 KiB; split a key, and encrypt the data "
                      "with it");
    if (!o->policy || !o->owner_name)
        return PL_OK;
    return check_for_anchor(app, o->anchor, pl_span(o->policy, o->policy_bytes), o->owner_name);
}

pl_err pl_customer_check_grant(struct pl_app *app, const struct pl_anchor *a,
                               const struct pl_grant_file *grant)
{
    if (!a->customer && pl_json_member(grant->policy, "customer").n)
        return refuse(app, PL_FAIL(SPLIT_GRANT),
                      "a customer's policy needs that customer's anchor");
    if (!a->customer)
        return PL_OK;
    PL_TRY(check_for_anchor(app, a, grant->policy, grant->owner_name));
    for (size_t i = 0; i < grant->candidates; i++)
        PL_REQUIRE(memcmp(grant->candidate[i].owner_sha256, a->owner_sha256, 32) == 0, SPLIT_GRANT);
    return PL_OK;
}
