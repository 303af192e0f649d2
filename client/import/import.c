/* Importing a key, in one step or through files that are carried to another machine.
 *
 * The owner signs all terms of an offer, because a key that was sealed under a policy or flags of
 * somebody else's choosing would be theirs to export. HPKE's associated data then holds the vault
 * to the same terms. */
#include "client/import/offline.h"
#include "client/earlier/gate.h"
#include "client/import/certificates.h"
#include "client/hsm/attempts.h"
#include "client/creation/create.h"
#include "client/identity/signing_key.h"
#include "client/vault_list/team.h"
#include "crypto/hpke.h"
#include "policy/team/generation.h"
#include "policy/params.h"

#include <stdlib.h>
#include <string.h>

enum { SEALED_BYTES = 5120, CONSENT_BYTES = 2048, REPORT_MAX = 1024 * 1024 };
static const char consent_typ[] = "pleiad-import-consent-1";

/* ---- Sealing --------------------------------------------------------------------------------- */

/* `key` points into `memory`. */
struct import_key {
    struct pl_parsed memory;
    struct pl_api_import_key key;
};

static pl_err read_import_key(struct import_key *out, struct pl_crypto *c, struct pl_span carrier,
                              const struct pl_pub *attestation_key,
                              const uint8_t vault_id[static 32])
{
    struct pl_span text;
    struct pl_pub signer;
    pl_parsed_free(&out->memory);
    PL_TRY(pl_signed_read(c, &text, &signer, "pleiad-import-key-1", carrier));
    PL_TRY(pl_parse(&out->memory, PL_API_import_key, &out->key, text));
    PL_REQUIRE(pl_same_key(&signer, attestation_key), VAULT_OTHER);
    PL_REQUIRE(memcmp(out->key.vault_id, vault_id, 32) == 0, VAULT_OTHER);
    return PL_OK;
}

static pl_err choose_recipient(struct pl_hpke_public *out, struct pl_crypto *c,
                               const struct pl_api_import_key *to)
{
    pl_hpke_choose(c, out, to->public_key, to->hybrid_key);
    PL_REQUIRE(out->kem == PL_HPKE_HYBRID || !to->hybrid_only, HYBRID_REQUIRED);
    return PL_OK;
}

/* Appends the sealed_key for this request, whose policy is canonical. */
static pl_err seal(struct pl_wr *out, struct pl_crypto *c, const struct pl_api_import_key *to,
                   const struct pl_api_create *request, const struct pl_import_key *key)
{
    uint8_t ciphertext[PL_KEY_SECRET_MAX + PL_HPKE_OVERHEAD_MAX], seed[PL_HPKE_ENTROPY_BYTES],
        policy[32];
    struct pl_hpke_public recipient;
    PL_TRY(choose_recipient(&recipient, c, to));
    struct pl_api_sealed_key m = {.ciphertext =
                                      pl_span(ciphertext, key->n + pl_hpke_overhead(recipient.kem)),
                                  .has_hybrid = recipient.kem == PL_HPKE_HYBRID,
                                  .hybrid = recipient.kem == PL_HPKE_HYBRID,
                                  .not_after = to->not_after};
    struct pl_import_binding bound;
    PL_TRY(pl_entropy(m.import_id, sizeof(m.import_id)));
    PL_TRY(pl_sha256_one(c, policy, request->policy));
    pl_import_bind(&bound, to->vault_id, &m, request, policy);
    const struct pl_hpke_binding binding = {PL_ARR(bound.info), pl_span(bound.aad, bound.aad_n)};
    pl_err e = pl_entropy(seed, sizeof(seed));
    if (e == PL_OK)
        e = pl_hpke_seal(c, ciphertext, &recipient, seed, &binding, pl_span(key->raw, key->n));
    pl_wipe(seed, sizeof(seed));
    PL_TRY(e);
    return pl_api_write_sealed_key(out, &m);
}

static pl_err require_type(const struct pl_import_key *key, const char *type)
{
    const char *has = pl_key_type_word(key->type);
    if (type && strcmp(has, type) == 0)
        return PL_OK;
    return pl_hsm_explain(PL_FAIL(IMPORT_KEY_TYPE), "it is %s, not %s", has, type ? type : "NULL");
}

/* ---- With the vault -------------------------------------------------------------------------- */

/* A vault's offer, and the new key's place at that vault. */
struct target {
    struct pl_hsm_key_spec spec;
    struct pl_placement placement;
    struct pl_hsm_result *offer;
    struct import_key to;
};

static void free_target(struct target *t)
{
    pl_placement_free(&t->placement);
    pl_hsm_result_free(t->offer);
    pl_parsed_free(&t->to.memory);
}

static pl_err ask_offer(struct pl_hsm_result **out, struct pl_pub *out_signer, struct pl_hsm *hsm,
                        const struct pl_replica *vault)
{
    struct pl_exchange x = {
        .replica = vault, .replicas = 1, .method = "GET", .path = "/v1/import-key?hybrid"};
    pl_hsm_enter();
    PL_TRY(pl_hsm_exchange(hsm, &x, out));
    *out_signer = x.signer;
    return PL_OK;
}

/* The attested channel vouches for the attestation key, and that for the import key. */
static pl_err fetch_offer(struct target *t, struct pl_hsm *hsm, const struct pl_place *place)
{
    struct pl_parsed parsed PL_CLEANUP(pl_parsed_free) = {0};
    struct pl_hsm_result *r PL_CLEANUP(pl_result_cleanup) = NULL;
    const struct pl_replica vault = {.place = *place};
    struct pl_pub signer;
    struct pl_api_import_offer m;
    PL_TRY(ask_offer(&r, &signer, hsm, &vault));
    PL_TRY(pl_parse(&parsed, PL_API_import_offer, &m, pl_result_span(r)));
    struct pl_app *app = pl_hsm_lock(hsm);
    PL_TRY(pl_hsm_unlock(
        hsm, read_import_key(&t->to, app->crypto, m.import_key, &signer, place->vault_id)));
    const struct pl_type_row *row = pl_type_row(pl_key_type_of(pl_span_str(t->spec.type)));
    PL_REQUIRE(row->family != PL_FAMILY_ML_DSA || t->to.key.has_hybrid_key, NO_POST_QUANTUM);
    t->offer = r;
    r = NULL;
    return PL_OK;
}

static pl_err find_target(struct target *t, struct pl_hsm *hsm)
{
    struct pl_place *place PL_CLEANUP(pl_heap_cleanup) = calloc(PL_VAULTS_MAX, sizeof(*place));
    size_t n;
    PL_REQUIRE(place, NO_MEMORY);
    if (pl_key_type_of(pl_span_str(t->spec.type)) == PL_KEY_WRAPPED_BLOB)
        return pl_hsm_explain(PL_FAIL(KEY_TYPE), "wrapped_blob cannot be imported");
    PL_TRY(pl_hsm_candidates(place, &n, hsm, &t->spec));
    pl_err e = PL_FAIL(BUG);
    for (size_t i = 0; i < n; i++) {
        pl_hsm_enter();
        e = fetch_offer(t, hsm, &place[i]);
        if (e == PL_OK)
            return pl_hsm_place(&t->placement, hsm, &t->spec, &place[i]);
    }
    return e;
}

static pl_err import_once(struct pl_hsm_key **out, struct pl_hsm *hsm,
                          const struct pl_hsm_key_spec *spec, const struct pl_import_key *key)
{
    struct target t PL_CLEANUP(free_target) = {.spec = *spec};
    struct pl_wr sealed PL_CLEANUP(pl_wr_free) = pl_wr_heap(SEALED_BYTES);
    if (spec->threshold)
        return pl_threshold_create(out, hsm, spec, pl_span(key->raw, key->n), NULL);
    PL_TRY(find_target(&t, hsm));
    struct pl_api_create request = pl_placement_request(&t.placement, spec);
    struct pl_app *app = pl_hsm_lock(hsm);
    PL_TRY(pl_hsm_unlock(hsm, seal(&sealed, app->crypto, &t.to.key, &request, key)));
    request.has_import = true;
    request.import = pl_wr_span(&sealed);
    return pl_hsm_create_at(out, hsm, spec, &t.placement, &request, !spec->vault);
}

pl_err pl_hsm_key_import(struct pl_hsm_key **out, struct pl_hsm *hsm,
                         const struct pl_hsm_key_spec *spec, const struct pl_import_key *key)
{
    struct pl_attempts attempts PL_CLEANUP(pl_attempts_end);
    struct pl_hsm_key_spec s;
    pl_err e;
    pl_attempts_begin(&attempts, 0);
    *out = NULL;
    pl_hsm_enter();
    PL_TRY(pl_hsm_copy_sized(&s, sizeof(s), spec));
    PL_TRY(pl_hsm_require_protected(hsm));
    PL_TRY(require_type(key, s.type));
    const char *why_whole;
    PL_TRY(pl_hsm_choose_custody(&s, &why_whole, hsm,
                                 key->is_public ? PL_SOURCE_PUBLIC : PL_SOURCE_IMPORTED));
    do /* STATE: the import seems to have lapsed, but a second one could leave copies behind */
        e = import_once(out, hsm, &s, key);
    while (pl_err_code(e) != PL_E_STATE && pl_try_again(&attempts, hsm, &e));
    PL_TRY(e);
    (*out)->why_whole = why_whole;
    pl_import_store_certificates(*out, s.descriptor, pl_wr_span(&key->certificates));
    return PL_OK;
}

/* ---- The file -------------------------------------------------------------------------------- */

static pl_err deliver_file(struct pl_hsm_result **out, const struct pl_api_import_file *m)
{
    struct pl_wr text PL_CLEANUP(pl_wr_free) = pl_wr_heap(PL_IMPORT_DOCUMENT_MAX);
    PL_TRY(pl_api_write_import_file(&text, m));
    return pl_result_of(out, &text, 0);
}

/* Finds, before the offline ceremony, a policy under which the vaults will refuse this member's
 * import. Only a vault can tell whether a token or certificate makes them a client. */
static pl_err check_importer(struct pl_app *app, const struct pl_anchor *anchor,
                             struct pl_span policy)
{
    struct pl_policy *p PL_CLEANUP(pl_policy_cleanup) = NULL;
    const struct pl_roster *roster = pl_anchor_roster(anchor);
    struct pl_facts facts;
    if (!anchor->team)
        return PL_OK;
    PL_TRY(pl_policy_load(&p, app->crypto, policy, NULL));
    pl_policy_facts(&facts, p,
                    &(struct pl_caller){.client_spki_sha256 = app->spki_sha256,
                                        .roster = roster,
                                        .now = pl_app_now()});
    const uint64_t owner = pl_policy_team_owner(p, roster->team);
    const uint64_t users = pl_policy_group(p, PL_GROUP_APPS) | pl_policy_group(p, PL_GROUP_CLIENTS);
    for (size_t i = 0; i < pl_policy_principals(p); i++) {
        const struct pl_principal *who = pl_policy_principal(p, i);
        facts.is |= (uint64_t)(who->kind != PL_KIND_TEE && who->kind != PL_KIND_TEAM) << i;
    }
    if (!owner || (facts.is & (owner | users)) || pl_policy_is_teams_alone(p, roster->team))
        return PL_OK;
    return pl_hsm_explain(PL_FAIL(TEAM_CONSENT),
                          "the policy must name you as a client; or import without --policy, and "
                          "then have the quorum run `pleiad policy set`");
}

static pl_err write_offer(struct pl_hsm_result **out, struct pl_app *app,
                          const struct pl_priv *signer, const struct target *t)
{
    struct pl_wr offer PL_CLEANUP(pl_wr_free) = pl_wr_heap(PL_IMPORT_DOCUMENT_MAX);
    struct pl_wr terms PL_CLEANUP(pl_wr_free) = pl_wr_heap(PL_IMPORT_DOCUMENT_MAX);
    struct pl_wr statement PL_CLEANUP(pl_wr_free) = pl_wr_heap(CONSENT_BYTES);
    struct pl_wr carrier PL_CLEANUP(pl_wr_free) = pl_wr_heap(CONSENT_BYTES);
    struct pl_api_import_consent consent;
    PL_TRY(pl_jcs(&offer, pl_result_span(t->offer)));
    const struct pl_api_import_terms m = {.exportable = t->spec.exportable,
                                          .fault_check = t->spec.fault_check,
                                          .name = t->spec.name,
                                          .offer = pl_wr_span(&offer),
                                          .policy = pl_wr_span(&t->placement.policy),
                                          .type = t->spec.type};
    PL_TRY(pl_api_write_import_terms(&terms, &m));
    memcpy(consent.key_id, t->placement.key_id, sizeof(consent.key_id));
    PL_TRY(pl_sha256_one(app->crypto, consent.terms_sha256, pl_wr_span(&terms)));
    PL_TRY(pl_api_write_import_consent(&statement, &consent));
    PL_TRY(pl_any_signed_make(app->crypto, &carrier, signer, consent_typ, pl_wr_span(&statement)));
    return deliver_file(out, &(struct pl_api_import_file){.consent = pl_wr_span(&carrier),
                                                          .terms = pl_wr_span(&terms)});
}

/* NULL unless the caller may sign an offer. */
static const struct pl_priv *offer_signer(const struct pl_anchor *anchor, const struct pl_app *app)
{
    if (!anchor->team)
        return app->owner;
    return pl_member_creates(pl_anchor_member(anchor, app)) ? app->key : NULL;
}

pl_err pl_hsm_import_prepare(struct pl_hsm_result **out, struct pl_hsm *hsm,
                             const struct pl_hsm_key_spec *spec)
{
    struct target t PL_CLEANUP(free_target) = {0};
    *out = NULL;
    pl_hsm_enter();
    PL_TRY(pl_hsm_copy_sized(&t.spec, sizeof(t.spec), spec));
    if (t.spec.threshold > 1)
        return pl_hsm_explain(PL_FAIL(KEY_THRESHOLD),
                              "a threshold key cannot be imported offline; use `pleiad key import` "
                              "on a machine that reaches the vaults");
    const struct pl_priv *signer = offer_signer(hsm->anchor, hsm->app);
    if (t.spec.grant.n || !signer)
        return pl_hsm_explain(PL_FAIL(CALL_ARGUMENT), "only %s prepares an offline import",
                              hsm->anchor->team ? "an administrator or a creator" : "the owner");
    PL_TRY(pl_hsm_require_protected(hsm));
    PL_TRY(pl_hsm_choose_custody(&t.spec, &(const char *){NULL}, hsm, PL_SOURCE_SEALED));
    PL_TRY(find_target(&t, hsm));
    struct pl_app *app = pl_hsm_lock(hsm);
    const pl_err e = check_importer(app, hsm->anchor, pl_wr_span(&t.placement.policy));
    return pl_hsm_unlock(hsm, e == PL_OK ? write_offer(out, app, signer, &t) : e);
}

/* An import file that the anchor's owner signed, or a creator of its team. */
struct import {
    const struct pl_roster_member *preparer; /* NULL: the owner */
    struct pl_document document;
    struct pl_parsed terms_memory, offer_memory;
    struct pl_api_import_file file;
    struct pl_api_import_consent consent;
    struct pl_api_import_terms terms;
    struct pl_api_import_offer offer;
    struct import_key to;
    struct pl_offline_vault vault;
};

static void free_import(struct import *m)
{
    pl_parsed_free(&m->to.memory);
    pl_parsed_free(&m->offer_memory);
    pl_parsed_free(&m->terms_memory);
    pl_document_free(&m->document);
}

static pl_err check_signer(struct import *m, struct pl_crypto *c, const struct pl_anchor *anchor,
                           const struct pl_pub *signer)
{
    uint8_t digest[32];
    if (pl_same_key(signer, &anchor->owner))
        return PL_OK;
    if (!anchor->team)
        return pl_hsm_explain(PL_FAIL(IMPORT_ALTERED), "another key signed it");
    PL_TRY(pl_pub_sha256(c, digest, signer));
    m->preparer = pl_roster_by_key(pl_anchor_roster(anchor), digest);
    if (!pl_member_creates(m->preparer))
        return pl_hsm_explain(PL_FAIL(IMPORT_ALTERED),
                              "the team's roster does not let its signer create keys");
    return PL_OK;
}

static pl_err verify_consent(struct import *m, struct pl_crypto *c, const struct pl_anchor *anchor)
{
    struct pl_parsed parsed PL_CLEANUP(pl_parsed_free) = {0};
    struct pl_span text;
    struct pl_pub signer;
    uint8_t digest[32];
    if (pl_signed_read(c, &text, &signer, consent_typ, m->file.consent) != PL_OK)
        return pl_hsm_explain(PL_FAIL(IMPORT_ALTERED), "its signature does not verify");
    PL_TRY(check_signer(m, c, anchor, &signer));
    PL_TRY(pl_parse(&parsed, PL_API_import_consent, &m->consent, text));
    PL_TRY(pl_sha256_one(c, digest, m->file.terms));
    if (memcmp(digest, m->consent.terms_sha256, sizeof(digest)) != 0)
        return pl_hsm_explain(PL_FAIL(IMPORT_ALTERED), "its terms are not those that were signed");
    return PL_OK;
}

static pl_err read_import(struct import *m, struct pl_crypto *c, const struct pl_anchor *anchor,
                          struct pl_bytes file)
{
    PL_TRY(
        pl_document_read(&m->document, PL_API_import_file, &m->file, file, PL_FAIL(IMPORT_FILE)));
    PL_TRY(verify_consent(m, c, anchor));
    PL_TRY(pl_parse(&m->terms_memory, PL_API_import_terms, &m->terms, m->file.terms));
    PL_TRY(pl_parse(&m->offer_memory, PL_API_import_offer, &m->offer, m->terms.offer));
    return pl_anchor_key(c, anchor, m->terms.name, m->consent.key_id);
}

/* ---- Without a network ----------------------------------------------------------------------- */

static pl_err verify_offer(struct import *m, struct pl_app *app, const struct pl_anchor *anchor,
                           struct pl_bytes file)
{
    const struct pl_session_profiles profiles = {anchor->profile, anchor->profiles};
    const struct pl_vault_self *self = &m->vault.self;
    PL_TRY(read_import(m, app->crypto, anchor, file));
    const pl_err e = pl_offline_vault_verify(&m->vault, app, m->offer.certificate, profiles, 0);
    if (pl_err_code(e) == PL_E_PROFILE_CONFIG_ROOT)
        return pl_hsm_explain(e, "the vault's evidence; if the vaults have changed since the "
                                 "offer, prepare the import again, and otherwise ask the vault's "
                                 "operator what changed");
    PL_TRY(e);
    PL_TRY(pl_offline_vault_admits(&m->vault, app->crypto, m->terms.policy));
    PL_TRY(read_import_key(&m->to, app->crypto, m->offer.import_key, &self->use[PL_USE_ATTESTATION],
                           self->vault_id));
    PL_TRY(pl_roster_accepts_generation(pl_anchor_roster(anchor), &m->vault.claims));
    if (m->vault.claims.pleiad.generation.number)
        PL_TRY(pl_generation_check_offer(app->crypto, &m->vault.claims, &m->to.key));
    if (pl_time_before(pl_app_now(), m->to.key.not_after) == PL_TRUE)
        return PL_OK;
    return pl_hsm_explain(PL_FAIL(IMPORT_EXPIRED), "it was valid until %s",
                          pl_date(m->to.key.not_after).text);
}

/* Whether the key was sealed to the hybrid key, or else would be on this machine. */
static bool is_hybrid(const struct import *m, struct pl_crypto *c)
{
    if (m->file.has_sealed)
        return pl_span_is(pl_json_member(m->file.sealed, "hybrid"), "true");
    return m->to.key.has_hybrid_key && pl_has_post_quantum(c);
}

pl_err pl_import_review(struct pl_hsm_result **out, struct pl_app *app,
                        const struct pl_anchor *anchor, struct pl_bytes offer)
{
    struct import m PL_CLEANUP(free_import) = {0};
    struct pl_wr report PL_CLEANUP(pl_wr_free) = pl_wr_heap(REPORT_MAX);
    struct pl_jw j = pl_jw(&report);
    *out = NULL;
    pl_hsm_enter();
    PL_TRY(verify_offer(&m, app, anchor, offer));
    pl_jw_open(&j, '{');
    pl_jw_put_text(&j, "name", m.terms.name);
    pl_jw_put_text(&j, "type", m.terms.type);
    pl_jw_put_bool(&j, "exportable", m.terms.exportable);
    const struct pl_hsm_key_spec spec = {.type = m.terms.type, .exportable = m.terms.exportable};
    pl_jw_put_text(&j, "whole_because", pl_why_never_shared(&spec, PL_SOURCE_SEALED));
    pl_jw_put_hex(&j, "owner_sha256", PL_ARR(anchor->owner_sha256));
    if (m.preparer)
        pl_jw_put_text(&j, "prepared_by", m.preparer->name);
    pl_jw_put_time(&j, "not_after", m.to.key.not_after);
    pl_jw_put_bool(&j, "sealed", m.file.has_sealed);
    pl_jw_put_bool(&j, "hybrid", is_hybrid(&m, app->crypto));
    pl_report_offline_vault(&j, &m.vault);
    PL_TRY(pl_report_policy(&j, app->crypto, m.terms.policy, m.terms.exportable,
                            pl_anchor_roster(anchor)));
    pl_jw_close(&j, '}');
    return pl_result_of(out, &report, 0);
}

pl_err pl_import_seal(struct pl_hsm_result **out, struct pl_app *app,
                      const struct pl_anchor *anchor, struct pl_bytes offer,
                      const struct pl_import_key *key)
{
    struct import m PL_CLEANUP(free_import) = {0};
    struct pl_wr sealed PL_CLEANUP(pl_wr_free) = pl_wr_heap(SEALED_BYTES);
    *out = NULL;
    pl_hsm_enter();
    PL_TRY(verify_offer(&m, app, anchor, offer));
    if (m.file.has_sealed)
        return pl_hsm_explain(PL_FAIL(IMPORT_FILE), "it holds a sealed key already");
    PL_TRY(require_type(key, m.terms.type));
    struct pl_api_create request = {.has_commitment = true,
                                    .has_exportable = m.terms.exportable,
                                    .exportable = m.terms.exportable,
                                    .has_fault_check = m.terms.fault_check,
                                    .fault_check = m.terms.fault_check,
                                    .policy = m.terms.policy,
                                    .type = m.terms.type};
    PL_TRY(pl_name_commitment(app->crypto, request.commitment, m.consent.key_id));
    PL_TRY(seal(&sealed, app->crypto, &m.to.key, &request, key));
    m.file.has_sealed = true;
    m.file.sealed = pl_wr_span(&sealed);
    m.file.certificates = pl_wr_span(&key->certificates);
    m.file.has_certificates = m.file.certificates.n > 0;
    return deliver_file(out, &m.file);
}

/* ---- Loading --------------------------------------------------------------------------------- */

/* The owner's signature covers the import key, and the channel attests the vault again. */
static pl_err read_sealed(struct import *m, struct pl_app *app, const struct pl_anchor *anchor,
                          struct pl_bytes file)
{
    PL_TRY(read_import(m, app->crypto, anchor, file));
    if (m->preparer && m->preparer != pl_anchor_member(anchor, app))
        return pl_hsm_explain(PL_FAIL(IMPORT_FILE), "%s prepared this import, and must load it",
                              m->preparer->name);
    if (!m->file.has_sealed)
        return pl_hsm_explain(PL_FAIL(IMPORT_FILE), "it is an offer, which holds no key yet");
    return pl_parse(&m->to.memory, PL_API_import_key, &m->to.key,
                    pl_json_member(m->offer.import_key, "statement"));
}

pl_err pl_hsm_import_load(struct pl_hsm_key **out, struct pl_hsm *hsm, struct pl_bytes sealed,
                          const char *descriptor)
{
    struct import m PL_CLEANUP(free_import) = {0};
    struct pl_placement placement PL_CLEANUP(pl_placement_free) = {0};
    struct pl_place *place PL_CLEANUP(pl_heap_cleanup) = calloc(PL_VAULTS_MAX, sizeof(*place));
    size_t n;
    *out = NULL;
    pl_hsm_enter();
    PL_REQUIRE(place, NO_MEMORY);
    PL_TRY(pl_hsm_require_protected(hsm));
    struct pl_app *app = pl_hsm_lock(hsm);
    PL_TRY(pl_hsm_unlock(hsm, read_sealed(&m, app, hsm->anchor, sealed)));
    const struct pl_hex32 vault = pl_hex32(m.to.key.vault_id);
    struct pl_hsm_key_spec spec =
        PL_HSM_KEY_SPEC(.name = m.terms.name, .type = m.terms.type, .descriptor = descriptor,
                        .policy = {m.terms.policy.p, m.terms.policy.n},
                        .exportable = m.terms.exportable, .fault_check = m.terms.fault_check);
    const char *why_whole;
    spec.threshold = 1; /* whoever prepared the import has accepted a whole key */
    /* The policy is sealed with the key, so it cannot be given a number of replicas now. */
    if (!hsm->anchor->team &&
        !pl_json_member(pl_json_member(m.terms.policy, "lifecycle"), "replicas").n)
        spec.replicas = 1;
    PL_TRY(pl_hsm_choose_custody(&spec, &why_whole, hsm, PL_SOURCE_SEALED));
    spec.vault = vault.text;
    PL_TRY(pl_hsm_candidates(place, &n, hsm, &spec));
    PL_TRY(pl_hsm_place_exactly(&placement, hsm, spec.name, place, m.terms.policy));
    struct pl_api_create request = pl_placement_request(&placement, &spec);
    request.has_import = true;
    request.import = m.file.sealed;
    PL_TRY(pl_hsm_create_at(out, hsm, &spec, &placement, &request, false));
    (*out)->why_whole = why_whole;
    pl_import_store_certificates(*out, descriptor, m.file.certificates);
    return PL_OK;
}
