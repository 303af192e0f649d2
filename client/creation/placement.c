/* Where a new key may go, and its policy and owner certificate there. */
#include "client/custody/custody.h"
#include "client/hsm/silence.h"
#include "client/creation/create.h"
#include "client/identity/signing_key.h"
#include "client/shares/choice.h"
#include "client/store/kv_names.h"
#include "client/vault_list/team.h"
#include "private/creation.h"
#include "private/expiry.h"

#include <stdlib.h>
#include <string.h>

void pl_placement_free(struct pl_placement *p)
{
    pl_wr_free(&p->policy);
    pl_wr_free(&p->certificate);
    pl_wr_free(&p->grant);
}

static pl_err begin(struct pl_placement *out, struct pl_app *app, const struct pl_anchor *anchor,
                    const char *name, const struct pl_place *place)
{
    *out = (struct pl_placement){.place = *place,
                                 .policy = pl_wr_heap(PL_POLICY_BYTES),
                                 .certificate = pl_wr_heap(PL_STATEMENT_BYTES),
                                 .grant = pl_wr_heap(PL_STATEMENT_BYTES)};
    memcpy(out->key_id, anchor->id, sizeof(out->key_id));
    if (anchor->has_instance)
        PL_TRY(pl_key_id(app->crypto, out->key_id, anchor->id, pl_span_str(name)));
    return pl_name_commitment(app->crypto, out->commitment, out->key_id);
}

/* ---- As the owner ---------------------------------------------------------------------------- */

static pl_err require_owner(struct pl_app *app, const struct pl_anchor *anchor)
{
    struct pl_pub root;
    uint8_t root_sha256[32];
    if (anchor->team) /* the vault decides, since an application may have an approved policy */
        return PL_OK;
    if (!app->owner)
        return pl_hsm_explain(PL_FAIL(CALL_ARGUMENT),
                              "only the owner, or a caller with the owner's grant, creates keys");
    PL_TRY(pl_any_public(app->crypto, &root, app->owner));
    PL_TRY(pl_pub_sha256(app->crypto, root_sha256, &root));
    PL_REQUIRE(memcmp(root_sha256, anchor->owner_sha256, 32) == 0, ANCHOR_OWNER);
    return PL_OK;
}

static pl_err certify(struct pl_placement *p, struct pl_app *app, const struct pl_anchor *anchor)
{
    struct pl_owner_cert cert = {.is_key = true};
    PL_TRY(pl_wr_end(&p->policy));
    if (anchor->team) {
        pl_wr_str(&p->certificate, anchor->certificate);
        return pl_wr_end(&p->certificate);
    }
    memcpy(cert.id, p->key_id, sizeof(cert.id));
    memcpy(cert.vault_id, p->place.vault_id, sizeof(cert.vault_id));
    PL_TRY(pl_owner_sha256_at(cert.owner_sha256, app, p->place.vault_id));
    PL_TRY(pl_sha256_one(app->crypto, cert.policy_sha256, pl_wr_span(&p->policy)));
    return pl_owner_cert_sign(&p->certificate, app->crypto, &cert, app->owner);
}

/* *template is the caller's, or empty; it may then borrow from `memory`. */
static pl_err choose_template(struct pl_span *template, struct pl_wr *memory, struct pl_app *app,
                              const struct pl_anchor *anchor, const struct pl_hsm_key_spec *spec)
{
    const enum pl_key_type type = pl_key_type_of(pl_span_str(spec->type));
    if (!anchor->team && template->n)
        return PL_OK;
    const bool pkcs1 = spec->unwrap_pkcs1 && pl_op_fits(PL_OP_UNWRAP_PKCS1, type);
    const uint64_t ops =
        pl_type_operations(type, spec->exportable) | (pkcs1 ? PL_OP_BIT(PL_OP_UNWRAP_PKCS1) : 0);
    PL_REQUIRE(pl_type_row(type)->uses, KEY_TYPE);
    PL_TRY(template->n    ? pl_team_policy(memory, anchor, app, *template, type, spec->exportable)
           : anchor->team ? pl_team_policy_allowing(memory, anchor, app, ops)
                          : pl_owner_policy_allowing(memory, ops));
    *template = pl_wr_span(memory);
    return PL_OK;
}

/* Keys with the default policy have one salt at each vault, as those of one grant do, so that the
 * vault compiles and holds that policy once. */
static pl_err choose_salt(uint8_t out[static PL_SHA256_BYTES], const struct pl_placement *p,
                          struct pl_app *app, const struct pl_anchor *anchor, bool is_default)
{
    const struct pl_span parts[] = {PL_LIT("pleiad default policy salt 1"),
                                    PL_ARR(p->place.vault_id)};
    if (!is_default || !anchor->has_instance)
        return pl_entropy(out, PL_SALT_BYTES);
    return pl_hmac(app->crypto, out, PL_ARR(anchor->id), parts, 2);
}

/* The vaults of a replicated or threshold key verify each other, for which the latter needs only
 * vault profiles. Any addition would make a policy differ from the one that the team approved. */
static bool needs_additions(const struct pl_policy *policy, const struct pl_anchor *anchor,
                            const struct pl_hsm_key_spec *spec)
{
    const bool has_profiles =
        pl_json_member(pl_policy_text(policy), "vault_profiles").n > strlen("{}");
    if (pl_kv_is_key_name(spec->name) || (has_profiles && pl_acting_now()))
        return false;
    return spec->replicas > 1 ||
           (spec->threshold > 1 && !(anchor->team && spec->policy.n && has_profiles));
}

static pl_err place_as_owner(struct pl_placement *p, struct pl_app *app,
                             const struct pl_anchor *anchor, const struct pl_hsm_key_spec *spec)
{
    struct pl_wr fallback PL_CLEANUP(pl_wr_free) = pl_wr_heap(PL_POLICY_BYTES);
    struct pl_wr replicated PL_CLEANUP(pl_wr_free) = pl_wr_heap((size_t)2 * PL_POLICY_BYTES);
    struct pl_policy *policy PL_CLEANUP(pl_policy_cleanup) = NULL;
    struct pl_span template = pl_without_bom(pl_span_of(spec->policy));
    const char *owner_name = spec->policy.n && spec->owner_name ? spec->owner_name : "me";
    struct pl_refusal why = {0};
    uint8_t salt[PL_SHA256_BYTES], owner[32] = {0};
    PL_TRY(choose_template(&template, &fallback, app, anchor, spec));
    /* The template is loaded first because the loader says where a mistake is. */
    pl_err e = pl_policy_load(&policy, app->crypto, template, &why);
    const bool is_kv = pl_kv_is_key_name(spec->name);
    if (e == PL_OK && !is_kv)
        e = pl_policy_check_new(
            policy, NULL,
            pl_type_operations(pl_key_type_of(pl_span_str(spec->type)), spec->exportable), &why);
    PL_TRY(
        pl_hsm_explain(e, "policy%s%s: %s", why.pointer[0] ? " at " : "", why.pointer, why.text));
    PL_REQUIRE(spec->auto_migrate || !pl_policy_lifecycle(policy)->release.by, POLICY_MIGRATES);
    if (spec->replicas > 1 && !is_kv)
        PL_TRY(pl_policy_permits_replicas(pl_policy_text(policy), policy, spec->replicas));
    if (needs_additions(policy, anchor, spec)) {
        PL_TRY(pl_policy_with_replicas(&replicated, template, anchor,
                                       spec->replicas ? spec->replicas : 1, true));
        template = pl_wr_span(&replicated);
    }
    PL_TRY(choose_salt(salt, p, app, anchor, spec->policy.n == 0));
    PL_TRY(anchor->team ? PL_OK : pl_owner_sha256_at(owner, app, p->place.vault_id));
    PL_TRY(pl_hsm_explain(
        pl_grant_policy(&p->policy, template, anchor->team ? NULL : owner_name, salt, owner),
        "the policy has no key at principals.owner.%s; give your own entry that name", owner_name));
    return certify(p, app, anchor);
}

/* ---- With a grant ---------------------------------------------------------------------------- */

int64_t pl_grant_expiry(struct pl_bytes grant)
{
    struct pl_crypto *c PL_CLEANUP(pl_crypto_cleanup) = NULL;
    struct pl_grant_file *file PL_CLEANUP(pl_heap_cleanup) = malloc(sizeof(*file));
    if (!file || !grant.n || pl_crypto_new(&c) != PL_OK ||
        pl_grant_read(c, file, pl_without_bom(pl_span_of(grant))) != PL_OK)
        return 0;
    return file->candidate[0].exp_s; /* one command has issued them all */
}

static pl_err state_single_copy(struct pl_wr *out, struct pl_span policy)
{
    struct pl_wr canonical PL_CLEANUP(pl_wr_free) = pl_wr_heap(PL_POLICY_BYTES);
    struct pl_wr lifecycle PL_CLEANUP(pl_wr_free) = pl_wr_heap(PL_POLICY_BYTES);
    PL_TRY(pl_jcs(&canonical, policy));
    const struct pl_span given = pl_json_member(pl_wr_span(&canonical), "lifecycle");
    const struct pl_span stated = pl_json_member(given, "replicas");
    PL_TRY(pl_json_with(&lifecycle, given, "replicas", stated.n ? stated : PL_LIT("1")));
    return pl_json_with(out, pl_wr_span(&canonical), "lifecycle", pl_wr_span(&lifecycle));
}

pl_err pl_grant_follow_defaults(struct pl_wr *policy, struct pl_app *app, const char *folder,
                                const char *type)
{
    struct pl_anchor *anchor = NULL;
    unsigned replicas, threshold;
    const enum pl_key_type parsed = pl_key_type_of(pl_span_str(type));
    PL_TRY(pl_hsm_folder_number(&replicas, folder, "/replicas"));
    PL_TRY(pl_hsm_folder_number(&threshold, folder, "/threshold"));
    const bool is_shared = pl_is_shared_by_default(parsed) && threshold != 1;
    if (parsed == PL_KEY_RAW_SHARE || (!is_shared && replicas != 1))
        return PL_OK;
    struct pl_wr given PL_CLEANUP(pl_wr_free) = *policy;
    *policy = pl_wr_heap((size_t)2 * PL_POLICY_BYTES);
    if (!is_shared)
        return state_single_copy(policy, pl_wr_span(&given));
    PL_TRY(pl_hsm_folder_anchor(&anchor, app, folder));
    const pl_err e = pl_policy_with_replicas(policy, pl_wr_span(&given), anchor, 1, true);
    pl_anchor_free(anchor);
    return e;
}

static pl_err read_grant(struct pl_grant_file **out, struct pl_app *app,
                         const struct pl_anchor *anchor, struct pl_bytes text)
{
    struct pl_grant_file *g = *out = malloc(sizeof(*g));
    PL_REQUIRE(g, NO_MEMORY);
    PL_TRY(
        pl_hsm_explain(pl_grant_read(app->crypto, g, pl_without_bom(pl_span_of(text))), "grant"));
    PL_REQUIRE(memcmp(g->owner_sha256, anchor->owner_sha256, 32) == 0, SPLIT_GRANT);
    PL_REQUIRE(anchor->has_instance && memcmp(g->instance_id, anchor->id, 32) == 0, SPLIT_GRANT);
    return PL_OK;
}

static pl_err check_granted_type(struct pl_crypto *c, struct pl_span carrier, const char *type)
{
    struct pl_statement grant;
    PL_TRY(pl_statement_verify(c, &grant, carrier, NULL));
    if (strcmp(pl_key_type_word(grant.type), type) == 0)
        return PL_OK;
    return pl_hsm_explain(PL_FAIL(SPLIT_GRANT), "the grant is for keys of type %s",
                          pl_key_type_word(grant.type));
}

static pl_err place_by_grant(struct pl_placement *p, struct pl_app *app,
                             const struct pl_anchor *anchor, const struct pl_hsm_key_spec *spec)
{
    struct pl_grant_file *g PL_CLEANUP(pl_heap_cleanup) = NULL;
    if (spec->policy.n)
        return pl_hsm_explain(PL_FAIL(CALL_ARGUMENT), "a grant brings its own policy");
    if (anchor->team) { /* a policy that the roster approves takes the place of a grant */
        struct pl_hsm_key_spec approved = *spec;
        approved.policy = spec->grant;
        approved.auto_migrate = true;
        return place_as_owner(p, app, anchor, &approved);
    }
    PL_TRY(read_grant(&g, app, anchor, spec->grant));
    const struct pl_grant_candidate *c = pl_grant_for_vault(g, p->place.vault_id);
    PL_REQUIRE(c, SPLIT_GRANT);
    PL_TRY(check_granted_type(app->crypto, c->grant, spec->type));
    PL_TRY(pl_grant_policy(&p->policy, g->policy, g->owner_name, c->salt, c->owner_sha256));
    pl_wr_bytes(&p->certificate, c->certificate);
    pl_wr_bytes(&p->grant, c->grant);
    PL_TRY(pl_wr_end(&p->certificate));
    return pl_wr_end(&p->grant);
}

/* ---- Both ------------------------------------------------------------------------------------ */

pl_err pl_hsm_place(struct pl_placement *out, struct pl_hsm *hsm,
                    const struct pl_hsm_key_spec *spec, const struct pl_place *place)
{
    struct pl_app *app = pl_hsm_lock(hsm);
    pl_err e = begin(out, app, hsm->anchor, spec->name, place);
    if (e == PL_OK && !spec->grant.n)
        e = require_owner(app, hsm->anchor);
    if (e == PL_OK)
        e = spec->grant.n ? place_by_grant(out, app, hsm->anchor, spec)
                          : place_as_owner(out, app, hsm->anchor, spec);
    return pl_hsm_unlock(hsm, e);
}

pl_err pl_hsm_place_exactly(struct pl_placement *out, struct pl_hsm *hsm, const char *name,
                            const struct pl_place *place, struct pl_span policy)
{
    struct pl_app *app = pl_hsm_lock(hsm);
    pl_err e = begin(out, app, hsm->anchor, name, place);
    pl_wr_bytes(&out->policy, policy);
    if (e == PL_OK)
        e = require_owner(app, hsm->anchor);
    if (e == PL_OK)
        e = certify(out, app, hsm->anchor);
    return pl_hsm_unlock(hsm, e);
}

pl_err pl_hsm_allowed_vaults(struct pl_place out[static PL_VAULTS_MAX], size_t *out_n,
                             struct pl_hsm *hsm, const struct pl_hsm_key_spec *spec)
{
    struct pl_grant_file *g PL_CLEANUP(pl_heap_cleanup) = NULL;
    uint32_t first;
    *out_n = 0;
    if (spec->grant.n && !hsm->anchor->team) {
        struct pl_app *app = pl_hsm_lock(hsm);
        PL_TRY(pl_hsm_unlock(hsm, read_grant(&g, app, hsm->anchor, spec->grant)));
    }
    PL_TRY(pl_entropy(&first, sizeof(first))); /* spreads keys over the vaults */
    const size_t places = hsm->places;
    const struct pl_place *place = hsm->place;
    struct pl_choice c = {.rule = {.n = places, .start = first}, .candidates = places};
    for (size_t i = 0; i < places; i++) {
        const bool named = !spec->vault || pl_id_starts_with(place[i].vault_id, spec->vault);
        c.candidate[i].usable = named && (!g || pl_grant_for_vault(g, place[i].vault_id));
        c.candidate[i].rank = pl_silence_is_down(hsm, &place[i]);
    }
    pl_choose_vaults(&c);
    for (; *out_n < c.n; ++*out_n)
        out[*out_n] = place[c.chosen[*out_n]];
    if (*out_n)
        return PL_OK;
    return pl_hsm_explain(PL_FAIL(CALL_ARGUMENT), "none of the %zu listed vaults %s", hsm->places,
                          spec->vault ? "has this id" : "can take the key");
}

struct pl_api_create pl_placement_request(const struct pl_placement *p,
                                          const struct pl_hsm_key_spec *spec)
{
    struct pl_api_create m = {.has_commitment = true,
                              .has_exportable = spec->exportable,
                              .exportable = spec->exportable,
                              .has_fault_check = spec->fault_check,
                              .fault_check = spec->fault_check,
                              .policy = pl_wr_span(&p->policy),
                              .type = spec->type};
    m.has_kv = m.kv = pl_kv_is_key_name(spec->name);
    memcpy(m.commitment, p->commitment, sizeof(m.commitment));
    return m;
}
