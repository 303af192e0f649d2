/* The vault builds that a customer accepts: those of the roster when it joins, and later ones. */
#include "client/change.h"
#include "client/customers/customer.h"
#include "client/hsm/hsm.h"
#include "client/identity/signing_key.h"
#include "policy/customer.h"
#include "private/cleanup.h"

#include <string.h>

/* ---- Comparing builds ------------------------------------------------------------------------ */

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

/* Whether a profile that asks for no more than `wanted` has this value. */
static bool lists_value(struct pl_span profiles, struct pl_span wanted, const char *claim,
                        struct pl_span value)
{
    PL_EACH_ELEMENT(profile, profiles) {
        if (!pl_json_member(profile.value, "tee").n || !has_terms_of(wanted, profile.value))
            continue;
        PL_EACH_ELEMENT(one, pl_json_member(pl_json_member(profile.value, "measurements"), claim))
            if (pl_span_eq(one.value, value))
                return true;
    }
    return false;
}

/* A roster has one profile for all builds of a TEE, so a build is a value in that profile. */
static bool covers(struct pl_span profiles, struct pl_span wanted)
{
    bool has_terms = false;
    PL_EACH_ELEMENT(profile, profiles)
        has_terms |= has_terms_of(profile.value, wanted) && has_terms_of(wanted, profile.value);
    PL_EACH_FIELD(claim, pl_json_member(wanted, "measurements"))
        PL_EACH_ELEMENT(one, claim.value)
            if (!lists_value(profiles, wanted, claim.name, one.value))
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

bool pl_customer_expects(const struct pl_hsm *hsm, const char *builds,
                         const struct pl_bytes *profile, size_t n)
{
    return covers_all(pl_span_str(hsm->anchor->vault_profiles), profile, n, pl_span_str(builds));
}

bool pl_customer_has_accepted(const struct pl_hsm *hsm, struct pl_bytes profile)
{
    struct pl_wr given PL_CLEANUP(pl_wr_free) = pl_wr_heap(PL_POLICY_BYTES);
    const struct pl_span accepted = pl_span_str(hsm->anchor->vault_profiles);
    bool has_all = list_profiles(&given, PL_LIT("{}"), &profile, 1) == PL_OK;
    PL_EACH_ELEMENT(each, pl_wr_span(&given))
        PL_EACH_FIELD(claim, pl_json_member(each.value, "measurements"))
            PL_EACH_ELEMENT(one, claim.value)
                has_all &= memmem(accepted.p, accepted.n, one.value.p, one.value.n) != NULL;
    return has_all;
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
