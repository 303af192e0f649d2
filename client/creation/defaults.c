/* Whether a new key is a threshold key, its size or number of copies, and what its creator is told
 * about that. */
#include "client/creation/create.h"
#include "client/holds/holds.h"
#include "client/shares/kinds.h"
#include "client/vault_list/team.h"
#include "policy/rights.h"
#include "policy/transfer.h"
#include "private/creation.h"
#include "threshold/counting.h"
#include "threshold/terms.h"

#include <stdio.h>

enum {
    SPARE_MEMBERS = 2,
    VAULTS_MIN = 3,   /* for a threshold key that survives the loss of one */
    FAILURES_MAX = 5, /* what 16 vaults tolerate; each further member makes every blob longer */
};

static size_t least(size_t a, size_t b) { return a < b ? a : b; }
static size_t most(size_t a, size_t b) { return a > b ? a : b; }

static enum pl_key_type type_of(const struct pl_hsm_key_spec *spec)
{
    return pl_key_type_of(pl_span_str(spec->type));
}

bool pl_is_shared_by_default(enum pl_key_type type)
{
    return type == PL_KEY_ED25519 || type == PL_KEY_X25519 || type == PL_KEY_AES256_GCM;
}

/* The policy that the caller brings, by itself or in a grant; empty for the default policy. */
static struct pl_span given_policy(const struct pl_hsm *hsm, const struct pl_hsm_key_spec *spec)
{
    const struct pl_span text =
        pl_without_bom(pl_span_of(spec->policy.n ? spec->policy : spec->grant));
    return text.n && !spec->policy.n && !hsm->anchor->team ? pl_json_member(text, "policy") : text;
}

/* A policy that does not load is reported when the key is placed. */
static bool has_counted_uses(struct pl_hsm *hsm, const struct pl_hsm_key_spec *spec)
{
    struct pl_policy *policy PL_CLEANUP(pl_policy_cleanup) = NULL;
    const struct pl_span text = given_policy(hsm, spec);
    if (!text.n)
        return false;
    const pl_err e = pl_policy_load(&policy, pl_hsm_lock(hsm)->crypto, text, NULL);
    pl_hsm_unlock(hsm, PL_OK);
    return e == PL_OK && ((pl_policy_approved_ops(policy) | pl_policy_counted_ops(policy)) &
                          pl_type_row(type_of(spec))->uses);
}

/* ---- Size ------------------------------------------------------------------------------------ */

/* How many members beyond its threshold a key needs to tolerate as many failures as vaults that
 * witness each other do. Wrapping and ECDSA take one member more than the threshold. */
static size_t spares_needed(enum pl_key_type type, size_t vaults)
{
    const size_t failures = vaults ? least((vaults - 1) / 3, FAILURES_MAX) : 0;
    return failures + (type == PL_KEY_AES256_GCM || type == PL_KEY_P256);
}

/* Returns a number of members that can all serve the uses under an approval or a quota. It is 0 if
 * the policy has neither, or if that key would tolerate fewer failures than its vaults. */
static size_t members_for_counting(struct pl_hsm *hsm, const struct pl_hsm_key_spec *spec, size_t k)
{
    const size_t spares = spares_needed(type_of(spec), hsm->places);
    const size_t wanted = least(k + most(spares, SPARE_MEMBERS), hsm->places);
    const size_t n = least(pl_counting_members(type_of(spec), k), wanted);
    const bool fits =
        n >= k + spares && n >= spec->vendors && pl_threshold_check(type_of(spec), k, n) == PL_OK;
    return fits && pl_hsm_prefers_threshold(hsm) && has_counted_uses(hsm, spec) ? n : 0;
}

size_t pl_threshold_members(struct pl_hsm *hsm, const struct pl_hsm_key_spec *spec)
{
    const enum pl_key_type type = type_of(spec);
    const size_t k = spec->threshold, vaults = hsm->places;
    size_t n = spec->members ? spec->members : members_for_counting(hsm, spec, k);
    if (n)
        return n;
    n = least(k + SPARE_MEMBERS, vaults);
    while ((type == PL_KEY_AES256_GCM || type == PL_KEY_P256) &&
           n < least(k + spares_needed(type, vaults), vaults) &&
           pl_threshold_check(type, k, n + 1) == PL_OK)
        n++;
    return n;
}

/* ---- Kind ------------------------------------------------------------------------------------ */

/* Members verify each other by the vault profiles, which nobody can add to a grant or to an
 * approved template. */
static bool grant_lacks_vaults(const struct pl_hsm *hsm, const struct pl_hsm_key_spec *spec)
{
    if (!spec->grant.n)
        return false;
    const struct pl_span profiles = pl_json_member(given_policy(hsm, spec), "vault_profiles");
    return !(profiles.n && memchr(profiles.p, '"', profiles.n));
}

const char *pl_why_never_shared(const struct pl_hsm_key_spec *spec, enum pl_key_source source)
{
    if (spec->exportable)
        return "it is exportable";
    if (!pl_type_has_threshold(type_of(spec)))
        return "its type has no threshold form";
    if (source == PL_SOURCE_KEPT)
        return "it was made inside one vault, from another key";
    if (source == PL_SOURCE_PUBLIC)
        return "it is only a public key";
    if (source != PL_SOURCE_GENERATED && type_of(spec) == PL_KEY_AES256_GCM)
        return "an imported AES key cannot be split into shares";
    return source == PL_SOURCE_SEALED ? "an offline import cannot split it into shares" : NULL;
}

static struct pl_span stated_replicas(struct pl_span policy)
{
    return pl_json_member(pl_json_member(policy, "lifecycle"), "replicas");
}

static bool grants_single_copy(const struct pl_hsm *hsm, const struct pl_hsm_key_spec *spec)
{
    return spec->grant.n && !hsm->anchor->team &&
           pl_span_is(stated_replicas(given_policy(hsm, spec)), "1");
}

/* Returns how the caller or its deployment has asked for a whole key, or NULL if neither has. */
static const char *why_wanted_whole(const struct pl_hsm *hsm, const struct pl_hsm_key_spec *spec)
{
    if (spec->exportable)
        return "it is exportable";
    if (spec->threshold)
        return "a whole key was requested";
    if (spec->replicas)
        return "a whole key was requested with --replicas";
    if (spec->vault)
        return "a whole key was requested with --vault";
    if (grants_single_copy(hsm, spec) && grant_lacks_vaults(hsm, spec))
        return "its grant asks for a single copy";
    if (spec->fault_check && type_of(spec) == PL_KEY_P256)
        return "only a whole P-256 key can check its signatures for faults";
    return pl_hsm_prefers_threshold(hsm) ? NULL : "whole keys are the default here";
}

/* Sets *out_why_whole unless the default of threshold keys covers this type. A team can extend it
 * to P-256, and while that setting is unknown, no such key is created. */
static pl_err check_type(const char **out_why_whole, struct pl_hsm *hsm, enum pl_key_type type)
{
    struct pl_wr annex PL_CLEANUP(pl_wr_free) = {0};
    if (pl_is_shared_by_default(type))
        return PL_OK;
    if (type != PL_KEY_P256 || !hsm->anchor->team) {
        *out_why_whole = "its type makes threshold keys only with --threshold";
        return PL_OK;
    }
    PL_TRY(pl_annex_await(&annex, &(struct pl_annex_search){.hsm = hsm}));
    if (!pl_span_is(pl_json_member(pl_wr_span(&annex), PL_ANNEX_P256), "true"))
        *out_why_whole = "its type makes threshold keys only with --threshold, or after `pleiad "
                         "team set --p256 threshold`";
    return PL_OK;
}

/* Refuses a key that the default would make a threshold key, but that can only be whole. */
static pl_err require_shareable(const struct pl_hsm *hsm, const struct pl_hsm_key_spec *spec,
                                enum pl_key_source source)
{
    const char *why = pl_why_never_shared(spec, source);
    if (!why && hsm->places < VAULTS_MIN)
        why = "threshold keys need three vaults";
    if (!why && grant_lacks_vaults(hsm, spec))
        why = hsm->anchor->team ? "its template has no vault_profiles"
                                : "its grant has no vault_profiles";
    if (!why)
        return PL_OK;
    return pl_hsm_explain(PL_FAIL(KEY_THRESHOLD),
                          "this key would be whole in each of its vaults, because %s; to accept "
                          "that, give --threshold 1",
                          why);
}

static size_t default_threshold(struct pl_hsm *hsm, const struct pl_hsm_key_spec *spec)
{
    const size_t k = hsm->default_threshold;
    const size_t raised = spares_needed(type_of(spec), hsm->places) + 1;
    return raised > k && !spec->members && members_for_counting(hsm, spec, raised) ? raised : k;
}

/* Decides a request for no threshold above 1: sets either spec->threshold or *out_why_whole. */
static pl_err decide(struct pl_hsm_key_spec *spec, const char **out_why_whole, struct pl_hsm *hsm,
                     enum pl_key_source source)
{
    const char *never = pl_why_never_shared(spec, source), *why = why_wanted_whole(hsm, spec);
    if (!why && (source == PL_SOURCE_PUBLIC || !pl_type_has_threshold(type_of(spec))))
        why = never;
    if (!why)
        PL_TRY(check_type(&why, hsm, type_of(spec)));
    if (why) {
        *out_why_whole = never ? never : why;
        return PL_OK;
    }
    PL_TRY(require_shareable(hsm, spec, source));
    spec->threshold =
        type_of(spec) == PL_KEY_P256 ? PL_ECDSA_THRESHOLD : default_threshold(hsm, spec);
    return PL_OK;
}

static pl_err check_options(const struct pl_hsm_key_spec *spec)
{
    if (spec->exportable)
        return pl_hsm_explain(
            PL_FAIL(KEY_THRESHOLD),
            "a threshold key cannot be exportable; leave out --exportable, or give --threshold 1");
    if (spec->fault_check && type_of(spec) == PL_KEY_P256)
        return pl_hsm_explain(PL_FAIL(KEY_THRESHOLD),
                              "no member can verify its part of a P-256 signature, so the client "
                              "verifies each result; leave out --fault-check, or give "
                              "--threshold 1");
    if (spec->replicas || spec->vault)
        return pl_hsm_explain(PL_FAIL(CALL_ARGUMENT),
                              "a threshold key has members instead of replicas or one vault; give "
                              "their number with -n");
    return PL_OK;
}

pl_err pl_threshold_defaults(struct pl_hsm_key_spec *spec, const char **out_why_whole,
                             struct pl_hsm *hsm, enum pl_key_source source)
{
    const enum pl_key_type type = type_of(spec);
    const bool possible =
        pl_type_has_threshold(type) && (source == PL_SOURCE_GENERATED || type != PL_KEY_AES256_GCM);
    *out_why_whole = NULL;
    if (spec->threshold <= 1)
        PL_TRY(decide(spec, out_why_whole, hsm, source));
    if (*out_why_whole) {
        spec->threshold = 0;
        return spec->members || spec->vendors
                   ? pl_hsm_explain(PL_FAIL(CALL_ARGUMENT),
                                    "only a threshold key has members; add --threshold")
                   : PL_OK;
    }
    PL_REQUIRE(possible, THRESHOLD_TYPE);
    PL_TRY(check_options(spec));
    const size_t n = pl_threshold_members(hsm, spec);
    const pl_err e = pl_threshold_check(type, spec->threshold, n);
    if (type == PL_KEY_P256)
        return pl_hsm_explain(e,
                              "a p256 key needs k = 2 and 3 <= n <= 8, not %zu of %zu; give "
                              "--threshold 2 with 3 to 8 members, or --threshold 1 for a whole key",
                              spec->threshold, n);
    return pl_hsm_explain(e, "%zu of %zu", spec->threshold, n);
}

/* ---- Copies ---------------------------------------------------------------------------------- */

static pl_err refuse_single_copy(const char *why)
{
    return pl_hsm_explain(PL_FAIL(CALL_ARGUMENT),
                          "this key would have only one copy, and be lost with its vault, because "
                          "%s; to accept that, give --replicas 1",
                          why);
}

/* A team has approved the text of its policies, so only a sole owner's can get a number. */
static pl_err replicate_under(struct pl_hsm_key_spec *spec, struct pl_span policy, size_t wanted,
                              bool is_sole_owners)
{
    const struct pl_span transfer = pl_policy_transfer_entry(policy);
    const struct pl_span stated = stated_replicas(policy);
    uint64_t allowed = is_sole_owners ? wanted : 0;
    if (stated.n)
        (void)!pl_undecimal(&allowed, stated); /* a mistake is reported when the key is placed */
    if (transfer.n && !(is_sole_owners && pl_json_member(transfer, "approvals").n))
        spec->replicas = least(allowed, wanted);
    else if (is_sole_owners && allowed > 1)
        return refuse_single_copy("its policy lets nobody copy it without approvals, which `pleiad "
                                  "key replicate` can request later");
    return PL_OK;
}

pl_err pl_replica_defaults(struct pl_hsm_key_spec *spec, const struct pl_hsm *hsm)
{
    const size_t wanted = hsm->default_replicas;
    const bool is_sole_owners = !hsm->anchor->team;
    if (spec->replicas || spec->threshold || spec->vault || wanted <= 1 ||
        grants_single_copy(hsm, spec))
        return PL_OK;
    if (pl_acting_now())
        return replicate_under(spec, pl_wr_span(&pl_acting_now()->policy), wanted, false);
    if (spec->grant.n)
        return is_sole_owners ? refuse_single_copy("only the owner can replicate it") : PL_OK;
    if (!pl_hsm_manages(hsm))
        return PL_OK;
    if (spec->policy.n)
        return replicate_under(spec, given_policy(hsm, spec), wanted, is_sole_owners);
    spec->replicas = wanted;
    return PL_OK;
}

/* ---- What the creator is told ---------------------------------------------------------------- */

bool pl_hsm_offer_caveat(char out[static PL_CAVEAT_BYTES], const struct pl_hsm *hsm,
                         const struct pl_hsm_key_spec *spec)
{
    snprintf(out, PL_CAVEAT_BYTES, "this key will be whole in each of its vaults, because %s",
             pl_why_never_shared(spec, PL_SOURCE_SEALED));
    return pl_hsm_prefers_threshold(hsm);
}

/* A handle that has only opened the key has no reason to give. */
static void say_whole(char out[static PL_CAVEAT_BYTES], const struct pl_hsm_key *key)
{
    const char *why = key->why_whole ? key->why_whole : "it already existed as a whole key";
    if (key->replicas == 1)
        snprintf(out, PL_CAVEAT_BYTES, "this key is whole in its vault, because %s", why);
    else
        snprintf(out, PL_CAVEAT_BYTES, "this key is whole in each of its %zu vaults, because %s",
                 key->replicas, why);
}

static void say_shared(char out[static PL_CAVEAT_BYTES], const struct pl_hsm_key *key)
{
    const unsigned k = key->threshold, n = (unsigned)key->replicas + key->vacancies;
    const unsigned needed = pl_kind_row(pl_kind_of(key->type, k))->need(k, n).to_use;
    if (needed == n)
        snprintf(out, PL_CAVEAT_BYTES,
                 "this key needs all %u of its members%s; it takes a key with %u members, on as "
                 "many vaults, to tolerate a failure",
                 n, key->type == PL_KEY_AES256_GCM ? " to encrypt" : "", n + 1);
}

pl_err pl_hsm_key_caveat(const struct pl_hsm_key *key, const struct pl_hsm_key_spec *spec,
                         struct pl_hsm_result **out)
{
    struct pl_hsm_key_spec s = PL_HSM_KEY_SPEC(.name = key->name);
    struct pl_warning all = {0};
    char text[PL_CAVEAT_BYTES] = "";
    *out = NULL;
    pl_hsm_enter();
    PL_TRY(spec ? pl_hsm_copy_sized(&s, sizeof(s), spec) : PL_OK);
    if (key->threshold)
        say_shared(text, key);
    else if (pl_hsm_prefers_threshold(key->hsm))
        say_whole(text, key);
    if (key->threshold && key->type == PL_KEY_P256)
        pl_warning_add(
            &all, PL_CAVEAT_NONE,
            "threshold P-256 is experimental: its protocol has no published proof and no "
            "outside review");
    pl_warning_add(&all, PL_CAVEAT_NONE, "%s", text);
    if (key->vacancies)
        pl_warning_add(
            &all, PL_CAVEAT_NONE,
            "this key has only %zu of its %zu members, because too few vaults could take "
            "part; run `pleiad repair --all` once they serve again",
            key->replicas, key->replicas + key->vacancies);
    if (s.grant.n && !key->grant && pl_is_application(key->hsm->app, key->hsm->anchor) &&
        !pl_app_name_split(NULL, key->name))
        pl_warning_add(&all, PL_CAVEAT_NONE,
                       "the team has no record of this key, so nobody repairs it; give its "
                       "descriptor to `pleiad key track`");
    if (key->import_warning)
        pl_warning_add(&all, PL_CAVEAT_NONE, "%s", key->import_warning);
    return *all.text ? pl_result_deliver(out, pl_result_new(pl_span_str(all.text), 0)) : PL_OK;
}
