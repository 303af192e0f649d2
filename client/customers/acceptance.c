/* The vault builds that a customer accepts: those of the roster when it joins, and later ones. */
#include "client/admin/access.h"
#include "client/change.h"
#include "client/customers/customer.h"
#include "client/identity/signing_key.h"
#include "platform/input/input.h"
#include "policy/customer.h"
#include "policy/say.h"
#include "private/cleanup.h"

#include <string.h>

/* ---- Comparing builds ------------------------------------------------------------------------ */

static bool lists_value(struct pl_span profiles, struct pl_span tee, const char *claim,
                        struct pl_span value)
{
    PL_EACH_ELEMENT(profile, profiles) {
        if (!pl_span_eq(pl_json_member(profile.value, "tee"), tee))
            continue;
        PL_EACH_ELEMENT(one, pl_json_member(pl_json_member(profile.value, "measurements"), claim))
            if (pl_span_eq(one.value, value))
                return true;
    }
    return false;
}

/* A replacement of a host writes out the default `"memory": "encrypted"`. */
static bool has_terms_of(struct pl_span a, struct pl_span b)
{
    PL_EACH_FIELD(field, b)
        if (strcmp(field.name, "measurements") != 0 &&
            !(strcmp(field.name, "memory") == 0 && pl_span_is(field.value, "\"encrypted\"")) &&
            !pl_span_eq(field.value, pl_json_member(a, field.name)))
            return false;
    PL_EACH_FIELD(claim, pl_json_member(b, "measurements"))
        if (!pl_json_member(pl_json_member(a, "measurements"), claim.name).n)
            return false;
    return true;
}

/* A roster has one profile for all builds of a TEE, so a build is a value in that profile. */
static bool covers(struct pl_span profiles, struct pl_span wanted)
{
    bool has_terms = false;
    PL_EACH_ELEMENT(profile, profiles)
        has_terms |= has_terms_of(profile.value, wanted) && has_terms_of(wanted, profile.value);
    PL_EACH_FIELD(claim, pl_json_member(wanted, "measurements"))
        PL_EACH_ELEMENT(one, claim.value)
            if (!lists_value(profiles, pl_json_member(wanted, "tee"), claim.name, one.value))
                return false;
    return has_terms;
}

static pl_err put_profile(struct pl_jw *array, struct pl_span text)
{
    struct pl_wr canonical PL_CLEANUP(pl_wr_free) = pl_wr_heap(PL_POLICY_BYTES);
    PL_TRY(pl_json_with(&canonical, text, "config_root", PL_LIT("")));
    pl_jw_raw(array, pl_wr_span(&canonical));
    return PL_OK;
}

/* Each of `more` is a further profile or an array of them, as people have written it. */
static pl_err list_profiles(struct pl_wr *out, struct pl_span named, const struct pl_bytes *more,
                            size_t n)
{
    struct pl_jw array = pl_jw(out);
    pl_jw_open(&array, '[');
    PL_EACH_FIELD(profile, named)
        pl_jw_raw(&array, profile.value);
    for (size_t i = 0; i < n; i++) {
        const struct pl_span file = pl_span_of(more[i]);
        if (pl_json_member(file, "tee").n)
            PL_TRY(put_profile(&array, file));
        PL_EACH_ELEMENT(profile, file)
            PL_TRY(put_profile(&array, profile.value));
    }
    pl_jw_close(&array, ']');
    return pl_wr_end(out);
}

static bool covers_all(struct pl_span accepted, const struct pl_bytes *more, size_t n,
                       struct pl_span announced)
{
    struct pl_wr profiles PL_CLEANUP(pl_wr_free) = pl_wr_heap((n + 1) * PL_POLICY_BYTES);
    if (list_profiles(&profiles, accepted, more, n) != PL_OK)
        return false;
    PL_EACH_FIELD(profile, announced)
        if (!covers(pl_wr_span(&profiles), profile.value))
            return false;
    return true;
}

bool pl_builds_cover(struct pl_span accepted, struct pl_span announced)
{
    return covers_all(accepted, NULL, 0, announced);
}

/* ---- Signing --------------------------------------------------------------------------------- */

pl_err pl_acceptance_sign(struct pl_wr *out, struct pl_crypto *c, const struct pl_priv *key,
                          const uint8_t team[static 32], struct pl_span builds)
{
    struct pl_wr envelope PL_CLEANUP(pl_wr_free) = pl_wr_heap(PL_CARRIER_MAX);
    struct pl_acceptance acceptance;
    PL_TRY(pl_acceptance_of(&acceptance, c, team, builds));
    PL_TRY(pl_any_signed_make(c, &envelope, key, PL_ACCEPTANCE_TYP, pl_span_str(acceptance.text)));
    pl_wr_bytes(out, pl_json_member(pl_wr_span(&envelope), "proof"));
    return pl_wr_end(out);
}

static pl_err announced_builds(struct pl_wr *out, struct pl_hsm *hsm)
{
    PL_TRY(pl_customer_builds(out, pl_anchor_hosts(hsm->anchor)));
    if (pl_span_contains(pl_wr_span(out), "\"sim-") && !strstr(hsm->anchor->vault_profiles, "\"sim-"))
        return pl_hsm_explain(PL_FAIL(TEAM_CHANGE),
                              "the team has announced a build on simulated hardware, which would "
                              "let it read your secrets");
    return pl_customer_check_vault_builds(hsm->app->crypto, pl_wr_span(out));
}

pl_err pl_customer_announced(struct pl_hsm_result **out, struct pl_hsm *hsm)
{
    struct pl_wr builds PL_CLEANUP(pl_wr_free) = pl_wr_heap(PL_POLICY_BYTES);
    *out = NULL;
    pl_hsm_enter();
    PL_REQUIRE(pl_anchor_is_customers(hsm->anchor), CALL_ARGUMENT);
    PL_TRY(announced_builds(&builds, hsm));
    return pl_result_of(out, &builds, 0);
}

bool pl_customer_expects(const struct pl_hsm *hsm, const char *builds,
                         const struct pl_bytes *profile, size_t n)
{
    return covers_all(pl_span_str(hsm->anchor->vault_profiles), profile, n, pl_span_str(builds));
}

pl_err pl_customer_accept(struct pl_hsm *hsm, const char *builds)
{
    struct pl_wr proof PL_CLEANUP(pl_wr_free) = pl_wr_heap(PL_CARRIER_MAX);
    pl_hsm_enter();
    PL_REQUIRE(hsm->app->owner && pl_anchor_is_customers(hsm->anchor), CALL_ARGUMENT);
    PL_TRY(pl_acceptance_sign(&proof, hsm->app->crypto, hsm->app->owner, hsm->anchor->team_id,
                              pl_span_str(builds)));
    return pl_customer_store_acceptance(hsm->folder, pl_wr_span(&proof), pl_span_str(builds));
}

/* ---- Policies -------------------------------------------------------------------------------- */

pl_err pl_policy_with_acceptance(struct pl_wr *out, struct pl_span policy, struct pl_span proof,
                                 struct pl_span builds)
{
    struct pl_wr field PL_CLEANUP(pl_wr_free) = pl_wr_heap(PL_CARRIER_MAX);
    struct pl_wr half PL_CLEANUP(pl_wr_free) = pl_wr_heap(PL_POLICY_BYTES);
    PL_TRY(pl_json_with(&field, pl_json_member(policy, "customer"), "acceptance", proof));
    PL_TRY(pl_json_with(&half, policy, "customer", pl_wr_span(&field)));
    return pl_json_with(out, pl_wr_span(&half), "vault_profiles", builds);
}

/* Builds that the roster has dropped stay, so that such a change needs nobody's approval. */
static pl_err accept_in_policy(struct pl_access_edit *e)
{
    struct pl_wr text PL_CLEANUP(pl_wr_free) = pl_wr_heap(PL_POLICY_BYTES);
    const struct pl_span builds = pl_span_str(e->anchor->vault_profiles);
    const struct pl_span was = pl_policy_text(e->policy);
    pl_wr_str(&e->summary, "Let the accepted vault builds hold the shares of these secrets.");
    if (pl_span_eq(pl_json_member(was, "vault_profiles"), builds))
        return PL_OK;
    PL_TRY(pl_policy_with_acceptance(&text, was, pl_span_str(e->anchor->acceptance), builds));
    pl_policy_free(e->policy);
    e->policy = NULL;
    return pl_policy_load(&e->policy, e->app->crypto, pl_wr_span(&text), NULL);
}

pl_err pl_admin_plan_acceptance(struct pl_admin *admin)
{
    PL_TRY(pl_admin_begin(admin));
    struct pl_access_edit order = {.app = admin->app, .anchor = admin->key.anchor};
    return pl_admin_leave(admin, pl_admin_plan_edit(admin, order, accept_in_policy));
}
