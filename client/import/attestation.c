/* Key attestations: evidence -> vault id -> key list -> statement about the key -> policy. */
#include "client/import/offline.h"

#include <string.h>

enum { REPORT_MAX = 1024 * 1024, PEM_BYTES = 1024 };

/* ---- Making one ------------------------------------------------------------------------------ */

struct response {
    struct pl_hsm_result *body;
    struct pl_parsed parsed;
};

static void free_response(struct response *r)
{
    pl_parsed_free(&r->parsed);
    pl_hsm_result_free(r->body);
}

static pl_err get(struct response *r, struct pl_hsm *hsm, const struct pl_replica *vault,
                  const char *path, enum pl_api_msg kind, void *out_message)
{
    struct pl_exchange x = {.replica = vault, .replicas = 1, .method = "GET", .path = path};
    PL_TRY(pl_hsm_exchange(hsm, &x, &r->body));
    return pl_parse(&r->parsed, kind, out_message, pl_span(r->body->bytes, r->body->n));
}

/* An older vault knows no such query. */
static pl_err describe(struct response *r, struct pl_hsm *hsm, const struct pl_replica *vault,
                       struct pl_api_key *out)
{
    const pl_err e = get(r, hsm, vault, "?copies", PL_API_key, out);
    if (pl_err_code(e) != PL_E_PATH_QUERY)
        return e;
    free_response(r);
    *r = (struct response){0};
    pl_hsm_enter();
    return get(r, hsm, vault, "", PL_API_key, out);
}

static pl_err attest_at(struct pl_hsm_result **out, struct pl_hsm_key *key,
                        const struct pl_descriptor *d, size_t i)
{
    struct response described PL_CLEANUP(free_response) = {0};
    struct response policy_read PL_CLEANUP(free_response) = {0};
    struct response attested PL_CLEANUP(free_response) = {0};
    struct pl_wr text PL_CLEANUP(pl_wr_free) = pl_wr_heap(PL_IMPORT_DOCUMENT_MAX);
    const struct pl_replica *replica = &key->replica[i];
    const struct pl_replica vault = {.place = replica->place, .signer = replica->signer};
    struct pl_api_key state;
    struct pl_api_policy policy;
    struct pl_api_attestation evidence;
    PL_TRY(describe(&described, key->hsm, replica, &state));
    PL_TRY(get(&policy_read, key->hsm, replica, "/policy", PL_API_policy, &policy));
    PL_TRY(get(&attested, key->hsm, &vault, "/v1/attestation", PL_API_attestation, &evidence));
    PL_REQUIRE(!state.pending && memcmp(state.policy_sha256, policy.policy_sha256, 32) == 0,
               KEYS_PENDING);
    struct pl_api_key_attestation m = {.certificate = evidence.certificate,
                                       .name = key->name,
                                       .owner_certificate = d->m.vaults.v[i].certificate,
                                       .policy = policy.policy,
                                       .statement = state.statement};
    memcpy(m.key_id, d->m.key_id, sizeof(m.key_id));
    PL_TRY(pl_api_write_key_attestation(&text, &m));
    return pl_result_of(out, &text, 0);
}

pl_err pl_hsm_key_attest(struct pl_hsm_key *key, struct pl_hsm_result **out)
{
    struct pl_descriptor d PL_CLEANUP(pl_descriptor_free) = {0};
    *out = NULL;
    key = pl_hsm_key_follow(key, true);
    PL_TRY(pl_descriptor_read(&d, NULL, pl_wr_span(&key->descriptor)));
    pl_err e = PL_FAIL(BUG);
    for (size_t i = 0; e != PL_OK && i < key->replicas; i++) {
        pl_hsm_enter();
        e = attest_at(out, key, &d, i);
    }
    return e;
}

/* ---- Verifying one --------------------------------------------------------------------------- */

struct attestation {
    struct pl_document document;
    struct pl_parsed statement_memory;
    struct pl_api_key_attestation file;
    struct pl_api_key_statement statement;
    struct pl_offline_vault vault;
    struct pl_wr spki; /* empty for a symmetric key */
};

static void free_attestation(struct attestation *a)
{
    pl_wr_free(&a->spki);
    pl_parsed_free(&a->statement_memory);
    pl_document_free(&a->document);
}

static pl_err mismatch(const char *what)
{
    return pl_hsm_explain(PL_FAIL(ATTESTATION_MISMATCH), "%s", what);
}

static pl_err verify_vault(struct attestation *a, struct pl_app *app,
                           const struct pl_attestation_options *o)
{
    struct pl_profile profile;
    struct pl_session_profiles profiles = {&profile, 1};
    struct pl_refusal why = {0};
    uint8_t digest[32];
    if (!o->anchor == !o->vault_profile.n)
        return pl_hsm_explain(PL_FAIL(CALL_ARGUMENT), "give either an anchor or a vault profile");
    if (o->anchor) {
        profiles = (struct pl_session_profiles){o->anchor->profile, o->anchor->profiles};
    } else {
        const struct pl_span text = pl_without_bom(pl_span_of(o->vault_profile));
        const pl_err e = pl_profile_load(&profile, digest, app->crypto, text, &why);
        PL_TRY(pl_hsm_explain(e, "the vault profile%s%s: %s", why.pointer[0] ? " at " : "",
                              why.pointer, why.text));
        PL_REQUIRE(profile.config_roots > 0, ANCHOR_CONFIG);
    }
    PL_TRY(pl_offline_vault_verify(&a->vault, app, a->file.certificate, profiles, o->at_s));
    return pl_offline_vault_admits(&a->vault, app->crypto, a->file.policy);
}

static pl_err verify_statement(struct attestation *a, struct pl_crypto *c)
{
    const struct pl_api_key_statement *s = &a->statement;
    struct pl_span text;
    struct pl_pub signer;
    uint8_t digest[32];
    if (pl_signed_read(c, &text, &signer, "pleiad-key-1", a->file.statement) != PL_OK)
        return mismatch("the statement's signature does not verify");
    PL_TRY(pl_parse(&a->statement_memory, PL_API_key_statement, &a->statement, text));
    if (!pl_same_key(&signer, &a->vault.self.use[PL_USE_ATTESTATION]) ||
        memcmp(s->vault_id, a->vault.self.vault_id, 32) != 0)
        return mismatch("the statement is not from the vault that the evidence names");
    if (!s->has_origin || !s->has_exportable || !s->has_custody || !s->has_version)
        return mismatch("the statement is not about a typed key");
    PL_TRY(pl_sha256_one(c, digest, a->file.policy));
    if (memcmp(digest, s->policy_sha256, sizeof(digest)) != 0)
        return mismatch("the policy is not the one in the statement");
    return PL_OK;
}

/* Anybody may create a key with this commitment, so the owner must be the anchor's too. */
static pl_err verify_name(const struct attestation *a, struct pl_crypto *c,
                          const struct pl_anchor *anchor)
{
    const struct pl_api_key_statement *s = &a->statement;
    struct pl_commit key = {0};
    struct pl_owner_cert cert;
    uint8_t commitment[32];
    memcpy(key.vault_id, s->vault_id, sizeof(key.vault_id));
    memcpy(key.key_id, a->file.key_id, sizeof(key.key_id));
    PL_TRY(pl_anchor_key(c, anchor, a->file.name, key.key_id));
    PL_TRY(pl_anchor_cert(c, anchor, &cert, a->file.owner_certificate, &key, a->file.name));
    PL_TRY(pl_name_commitment(c, commitment, key.key_id));
    if (!s->has_commitment || memcmp(commitment, s->commitment, sizeof(commitment)) != 0)
        return mismatch("the statement is about a key of another name");
    if (cert.has_handle && memcmp(cert.handle, s->handle, sizeof(cert.handle)) != 0)
        return mismatch("the owner's certificate is for another key");
    for (size_t i = 0; i < s->owners.n; i++)
        if (pl_span_eq(s->owners.v[i], PL_ARR(cert.owner_sha256)))
            return PL_OK;
    return mismatch("the anchor's owner is not an owner of the key");
}

static pl_err write_spki(struct attestation *a)
{
    const struct pl_type_row *row = pl_type_row(pl_key_type_of(pl_span_str(a->statement.type)));
    a->spki = pl_wr_heap(PL_KEY_SPKI_MAX);
    if (!a->statement.has_public_key)
        return PL_OK;
    return pl_public_to_spki(&a->spki, row, a->statement.public_key);
}

static pl_err unmet(const char *what, const char *word)
{
    return pl_hsm_explain(PL_FAIL(ATTESTATION_UNMET), "%s%s", what, word);
}

static pl_err require_public_key(const struct attestation *a, struct pl_bytes file)
{
    struct pl_import_key *given PL_CLEANUP(pl_material_cleanup) = NULL;
    const char *type = a->statement.type;
    if (!a->spki.n)
        return unmet("it has no public key, since its type is ", type);
    const pl_err e =
        pl_import_key_read(&given, strcmp(type, "bip32_seed") ? type : "secp256k1", file, NULL);
    if (e != PL_OK && pl_err_code(e) != PL_E_IMPORT_KEY_TYPE)
        return pl_hsm_explain(e, "the expected public key: %s", pl_hsm_detail());
    if (e != PL_OK || !pl_span_eq(pl_span(given->raw, given->n), pl_wr_span(&a->spki)))
        return unmet("it has another public key", "");
    return PL_OK;
}

static bool can_derive(const struct pl_api_key_statement *s)
{
    return pl_key_type_of(pl_span_str(s->type)) == PL_KEY_BIP32_SEED;
}

/* A vault does not hear of children that are kept from another copy of the key. */
static enum pl_api_so children_kept(const struct pl_api_key_statement *s)
{
    const bool only_copy =
        s->custody == PL_API_CUSTODY_IN_VAULT && s->origin != PL_API_ORIGIN_HANDED_OVER;
    return s->children_kept ? PL_API_SO_YES : only_copy ? PL_API_SO_NO : PL_API_SO_UNKNOWN;
}

static pl_err check_requirements(const struct attestation *a,
                                 const struct pl_attestation_options *o)
{
    if (o->require_generated && a->statement.origin != PL_API_ORIGIN_GENERATED)
        return unmet("its origin is ", pl_api_origin_word(a->statement.origin));
    if (o->require_generated && a->statement.exportable)
        return unmet("it is exportable", "");
    if (o->require_generated && a->statement.children_kept)
        return unmet("a key that was derived from it was kept as a key of its own", "");
    if (o->require_generated && a->statement.custody != PL_API_CUSTODY_IN_VAULT)
        return unmet("it has replicas in other vaults",
                     can_derive(&a->statement) ? ", or kept children" : "");
    return o->public_key.n ? require_public_key(a, o->public_key) : PL_OK;
}

static void report_key(struct pl_jw *j, const struct attestation *a)
{
    const struct pl_api_key_statement *s = &a->statement;
    uint8_t mem[PEM_BYTES];
    struct pl_wr pem = pl_wr_fixed(mem, sizeof(mem));
    pl_jw_key(j, "type");
    pl_jw_text(j, s->type);
    pl_jw_key(j, "version");
    pl_jw_u64(j, s->version);
    pl_jw_key(j, "origin");
    pl_jw_text(j, pl_api_origin_word(s->origin));
    pl_jw_key(j, "exportable");
    pl_jw_bool(j, s->exportable);
    pl_jw_key(j, "custody");
    pl_jw_text(j, pl_api_custody_word(s->custody));
    if (can_derive(s)) {
        pl_jw_key(j, "children_kept");
        pl_jw_text(j, pl_api_so_word(children_kept(s)));
    }
    pl_jw_key(j, "handle");
    pl_jw_b64u(j, PL_ARR(s->handle));
    pl_jw_key(j, "policy_version");
    pl_jw_u64(j, s->policy_version);
    if (s->has_created_latest) {
        pl_jw_key(j, "created_latest");
        pl_jw_time(j, s->created_latest);
    }
    if (a->spki.n) {
        pl_wr_pem(&pem, pl_wr_span(&a->spki), "PUBLIC KEY");
        pl_jw_key(j, "public_key");
        pl_jw_str(j, pl_wr_span(&pem));
    }
}

static pl_err report(struct pl_hsm_result **out, const struct attestation *a, struct pl_crypto *c,
                     const struct pl_anchor *anchor)
{
    struct pl_wr text PL_CLEANUP(pl_wr_free) = pl_wr_heap(REPORT_MAX);
    struct pl_jw j = pl_jw(&text);
    pl_jw_open(&j, '{');
    if (anchor) {
        pl_jw_key(&j, "name");
        pl_jw_text(&j, a->file.name);
        pl_jw_key(&j, "owner_sha256");
        pl_jw_hex(&j, PL_ARR(anchor->owner_sha256));
    }
    report_key(&j, a);
    pl_report_offline_vault(&j, &a->vault);
    PL_TRY(pl_report_policy(&j, c, a->file.policy, a->statement.exportable,
                            anchor ? pl_anchor_roster(anchor) : NULL));
    pl_jw_close(&j, '}');
    return pl_result_of(out, &text, (uint32_t)a->statement.version);
}

pl_err pl_attestation_verify(struct pl_hsm_result **out, struct pl_app *app,
                             struct pl_bytes attestation,
                             const struct pl_attestation_options *options)
{
    struct attestation a PL_CLEANUP(free_attestation) = {0};
    struct pl_attestation_options o;
    *out = NULL;
    pl_hsm_enter();
    PL_TRY(pl_hsm_copy_sized(&o, sizeof(o), options));
    PL_TRY(pl_document_read(&a.document, PL_API_key_attestation, &a.file, attestation,
                            PL_FAIL(ATTESTATION_FILE)));
    PL_TRY(verify_vault(&a, app, &o));
    PL_TRY(verify_statement(&a, app->crypto));
    if (o.anchor)
        PL_TRY(verify_name(&a, app->crypto, o.anchor));
    PL_TRY(write_spki(&a));
    PL_TRY(check_requirements(&a, &o));
    return report(out, &a, app->crypto, o.anchor);
}
