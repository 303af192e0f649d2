/* Key attestations: evidence -> vault id -> key list -> statement about the key -> policy. That of
 * a threshold key is one such chain for each member. */
#include "client/import/offline.h"
#include "policy/change.h"
#include "client/inventory/vendors.h"
#include "threshold/threshold.h"

#include <stdlib.h>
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
    return pl_parse(&r->parsed, kind, out_message, pl_result_span(r->body));
}

/* What one vault has said. `m` and `state` borrow from the responses. */
struct testimony {
    struct response described, policy_read, attested;
    struct pl_api_key state;
    struct pl_api_key_attestation m;
    uint8_t policy_common[32];
};

static void free_testimony(struct testimony *t)
{
    free_response(&t->described);
    free_response(&t->policy_read);
    free_response(&t->attested);
}

static pl_err ask_vault(struct testimony *t, struct pl_hsm_key *key, const struct pl_descriptor *d,
                        size_t i)
{
    const struct pl_replica *replica = &key->replica[i];
    const struct pl_replica vault = {.place = replica->place, .signer = replica->signer};
    struct pl_api_policy policy;
    struct pl_api_attestation evidence;
    pl_hsm_enter();
    PL_TRY(get(&t->described, key->hsm, replica, "?copies", PL_API_key, &t->state));
    PL_TRY(get(&t->policy_read, key->hsm, replica, "/policy", PL_API_policy, &policy));
    PL_TRY(get(&t->attested, key->hsm, &vault, "/v1/attestation", PL_API_attestation, &evidence));
    PL_REQUIRE(!t->state.pending && memcmp(t->state.policy_sha256, policy.policy_sha256, 32) == 0,
               KEYS_PENDING);
    t->m = (struct pl_api_key_attestation){.certificate = evidence.certificate,
                                           .name = key->name,
                                           .owner_certificate = d->m.vaults.v[i].certificate,
                                           .policy = policy.policy,
                                           .statement = t->state.statement};
    memcpy(t->m.key_id, d->m.key_id, sizeof(t->m.key_id));
    return PL_OK;
}

static pl_err attest_at(struct pl_hsm_result **out, struct pl_hsm_key *key,
                        const struct pl_descriptor *d, size_t i)
{
    struct testimony t PL_CLEANUP(free_testimony) = {0};
    struct pl_wr text PL_CLEANUP(pl_wr_free) = pl_wr_heap(PL_IMPORT_DOCUMENT_MAX);
    PL_TRY(ask_vault(&t, key, d, i));
    PL_TRY(pl_api_write_key_attestation(&text, &t.m));
    return pl_result_of(out, &text, 0);
}

struct testimonies {
    struct pl_crypto *crypto;
    struct testimony member[PL_MEMBERS_MAX];
};

static void free_testimonies(struct testimonies **all)
{
    if (!*all)
        return;
    for (size_t i = 0; i < PL_MEMBERS_MAX; i++)
        free_testimony(&(*all)->member[i]);
    pl_crypto_free((*all)->crypto);
    free(*all);
}

/* Refuses what a verifier would refuse, with the remedy that only the owner has. */
static pl_err ask_member(struct testimonies *all, struct pl_hsm_key *key,
                         const struct pl_descriptor *d, size_t i)
{
    struct testimony *t = &all->member[i];
    const struct testimony *first = all->member;
    PL_TRY(ask_vault(t, key, d, i));
    PL_REQUIRE(t->state.has_member, NOT_A_MEMBER);
    PL_REQUIRE(t->state.member == i + 1 && t->state.members.n == key->replicas &&
                   pl_span_eq(t->state.members.v[i], PL_ARR(key->replica[i].place.vault_id)) &&
                   memcmp(t->state.membership, first->state.membership, 32) == 0,
               CEREMONY_STATE);
    PL_TRY(pl_policy_common(all->crypto, t->policy_common, t->m.policy));
    PL_REQUIRE(memcmp(t->policy_common, first->policy_common, 32) == 0, CEREMONY_POLICY);
    return PL_OK;
}

static pl_err explain_member(pl_err e, size_t i)
{
    const char *detail = pl_hsm_detail();
    return pl_hsm_explain(e, "member %zu%s%s", i + 1, *detail ? ": " : "", detail);
}

static pl_err attest_members(struct pl_hsm_result **out, struct pl_hsm_key *key,
                             const struct pl_descriptor *d)
{
    struct testimonies *all PL_CLEANUP(free_testimonies) = calloc(1, sizeof(*all));
    struct pl_wr text PL_CLEANUP(pl_wr_free) = pl_wr_heap(PL_IMPORT_DOCUMENT_MAX);
    struct pl_api_key_attestation member[PL_MEMBERS_MAX];
    PL_REQUIRE(all, NO_MEMORY);
    PL_TRY(pl_crypto_new(&all->crypto));
    for (size_t i = 0; i < key->replicas; i++) {
        const pl_err e = explain_member(ask_member(all, key, d, i), i);
        PL_TRY(pl_hsm_explain(e, "an attestation needs every member; %s", pl_hsm_detail()));
        member[i] = all->member[i].m;
    }
    const struct pl_api_threshold_attestation m = {.members = {member, key->replicas}};
    PL_TRY(pl_hsm_explain(pl_api_write_threshold_attestation(&text, &m),
                          "the members' evidence and policies must fit into 512 KiB"));
    return pl_result_of(out, &text, 0);
}

pl_err pl_hsm_key_attest(struct pl_hsm_key *key, struct pl_hsm_result **out)
{
    struct pl_descriptor d PL_CLEANUP(pl_descriptor_free) = {0};
    *out = NULL;
    key = pl_hsm_key_follow(key, true);
    PL_TRY(pl_descriptor_read(&d, NULL, pl_wr_span(&key->descriptor)));
    if (key->threshold)
        return attest_members(out, key, &d);
    pl_err e = PL_FAIL(BUG);
    for (size_t i = 0; e != PL_OK && i < key->replicas; i++)
        e = attest_at(out, key, &d, i);
    return e;
}

/* ---- Verifying one --------------------------------------------------------------------------- */

/* One vault's part. */
struct attestation {
    struct pl_parsed statement_memory;
    struct pl_api_key_attestation file;
    struct pl_api_key_statement statement;
    struct pl_offline_vault vault;
    struct pl_wr spki; /* empty for a symmetric key */
};

struct attestations {
    struct pl_document document;
    bool joint; /* they are those of a threshold key's members */
    struct attestation *of;
    size_t n;
};

static void free_attestations(struct attestations *all)
{
    for (size_t i = 0; i < all->n; i++) {
        pl_wr_free(&all->of[i].spki);
        pl_parsed_free(&all->of[i].statement_memory);
    }
    free(all->of);
    pl_document_free(&all->document);
}

static pl_err read_file(struct attestations *all, struct pl_bytes file)
{
    struct pl_api_key_attestation one;
    struct pl_api_threshold_attestation m = {.members = {&one, 1}};
    const pl_err malformed = PL_FAIL(ATTESTATION_FILE);
    pl_err e = pl_document_read(&all->document, PL_API_key_attestation, &one, file, malformed);
    all->joint = e != PL_OK && pl_span_is(pl_json_member(pl_wr_span(&all->document.text), "typ"),
                                          "\"pleiad-threshold-attestation-1\"");
    if (all->joint) {
        pl_document_free(&all->document);
        all->document = (struct pl_document){0};
        pl_hsm_enter();
        e = pl_document_read(&all->document, PL_API_threshold_attestation, &m, file, malformed);
    }
    PL_TRY(e);
    if (m.members.n == 0)
        return pl_hsm_explain(malformed, "it lists no member");
    all->of = calloc(m.members.n, sizeof(*all->of));
    PL_REQUIRE(all->of, NO_MEMORY);
    for (; all->n < m.members.n; all->n++)
        all->of[all->n].file = m.members.v[all->n];
    return PL_OK;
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
    if (!pl_spans_have(s->owners, PL_ARR(cert.owner_sha256)))
        return mismatch("the anchor's owner is not an owner of the key");
    return PL_OK;
}

static pl_err write_spki(struct attestation *a)
{
    const struct pl_type_row *row = pl_type_row(pl_key_type_of(pl_span_str(a->statement.type)));
    a->spki = pl_wr_heap(PL_KEY_SPKI_MAX);
    if (!a->statement.has_public_key)
        return PL_OK;
    return pl_public_to_spki(&a->spki, row, a->statement.public_key);
}

static pl_err verify_one(struct attestation *a, bool joint, struct pl_app *app,
                         const struct pl_attestation_options *o)
{
    const struct pl_api_key_statement *s = &a->statement;
    PL_TRY(verify_vault(a, app, o));
    PL_TRY(verify_statement(a, app->crypto));
    if (o->anchor)
        PL_TRY(verify_name(a, app->crypto, o->anchor));
    if (!joint && s->custody == PL_API_CUSTODY_THRESHOLD)
        return mismatch("it is one member's statement about a threshold key, which shows nothing "
                        "about the other members");
    if (joint && s->custody != PL_API_CUSTODY_THRESHOLD)
        return mismatch("the statement is not about a threshold key");
    if (joint && !(s->has_member && s->has_threshold && s->has_membership && s->has_generation))
        return mismatch("its vault holds no share of the key");
    return write_spki(a);
}

/* ---- The members of a threshold key ---------------------------------------------------------- */

static struct pl_span machine_of(const struct attestation *a)
{
    return pl_span(a->vault.claims.platform_id, a->vault.claims.platform_id_n);
}

static bool same_members(const struct pl_api_key_statement *a, const struct pl_api_key_statement *b)
{
    bool same = a->threshold == b->threshold && a->members.n == b->members.n;
    for (size_t i = 0; same && i < a->members.n; i++)
        same = pl_span_eq(a->members.v[i], b->members.v[i]);
    return same;
}

/* The membership's digest covers most of this, but only for a vault that states it truthfully. */
static pl_err compare_member(const struct attestation *one, const struct attestation *first,
                             struct pl_crypto *c)
{
    const struct pl_api_key_statement *a = &one->statement, *b = &first->statement;
    uint8_t policy[2][32];
    if (memcmp(a->handle, b->handle, sizeof(a->handle)) != 0 || strcmp(a->type, b->type) != 0 ||
        memcmp(a->commitment, b->commitment, sizeof(a->commitment)) != 0)
        return mismatch("its statement is about another key than that of member 1");
    if (a->generation != b->generation ||
        memcmp(a->membership, b->membership, sizeof(a->membership)) != 0)
        return mismatch("its statement is about another generation than that of member 1");
    if (!same_members(a, b) || a->version != b->version ||
        (a->origin == PL_API_ORIGIN_IMPORTED) != (b->origin == PL_API_ORIGIN_IMPORTED) ||
        a->has_dealer != b->has_dealer || memcmp(a->dealer, b->dealer, sizeof(a->dealer)) != 0 ||
        a->exportable != b->exportable || !pl_span_eq(a->public_key, b->public_key))
        return mismatch("it describes the key differently from member 1");
    PL_TRY(pl_policy_common(c, policy[0], one->file.policy));
    PL_TRY(pl_policy_common(c, policy[1], first->file.policy));
    if (memcmp(policy[0], policy[1], sizeof(policy[0])) != 0)
        return mismatch("its policy differs from that of member 1");
    return PL_OK;
}

static pl_err verify_member(const struct attestations *all, size_t i, struct pl_crypto *c)
{
    const struct attestation *a = &all->of[i];
    const struct pl_api_key_statement *s = &a->statement;
    for (size_t other = 0; other < i; other++)
        if (pl_span_eq(machine_of(a), machine_of(&all->of[other])))
            return pl_hsm_explain(PL_FAIL(ATTESTATION_MISMATCH),
                                  "its evidence is from the same machine as that of member %zu",
                                  other + 1);
    PL_TRY(compare_member(a, all->of, c));
    if (s->member != i + 1 || !pl_span_eq(s->members.v[i], PL_ARR(s->vault_id)))
        return mismatch("the statement is not from the vault that has this number");
    return PL_OK;
}

static pl_err verify_members(struct attestations *all, struct pl_app *app,
                             const struct pl_attestation_options *o)
{
    for (size_t i = 0; i < all->n; i++)
        PL_TRY(explain_member(verify_one(&all->of[i], true, app, o), i));
    if (all->of->statement.members.n != all->n)
        return pl_hsm_explain(PL_FAIL(ATTESTATION_MISMATCH),
                              "the key has %zu members, but the file has statements of %zu",
                              all->of->statement.members.n, all->n);
    for (size_t i = 0; i < all->n; i++)
        PL_TRY(explain_member(verify_member(all, i, app->crypto), i));
    /* A member that has joined later cannot tell a generated key from one that its dealers chose.
     */
    for (size_t i = 0; i < all->n; i++)
        if (all->of[i].statement.origin == PL_API_ORIGIN_GENERATED)
            all->of->statement.origin = PL_API_ORIGIN_GENERATED;
    return PL_OK;
}

/* ---- Requirements and the report ------------------------------------------------------------- */

static pl_err unmet(const char *what, const char *word)
{
    return pl_hsm_explain(PL_FAIL(ATTESTATION_UNMET), "%s%s", what, word);
}

static pl_err require_public_key(const struct attestation *a, struct pl_bytes file)
{
    struct pl_import_key *given PL_CLEANUP(pl_import_key_cleanup) = NULL;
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

static pl_err require_threshold(const struct pl_api_key_statement *s, size_t k)
{
    if (s->custody != PL_API_CUSTODY_THRESHOLD)
        return k > 1 ? unmet("it is not a threshold key: a vault has it whole", "") : PL_OK;
    if (s->threshold >= k)
        return PL_OK;
    return pl_hsm_explain(PL_FAIL(ATTESTATION_UNMET), "%u of its members can use it",
                          (unsigned)s->threshold);
}

/* No version of a threshold RSA key is generated jointly. */
static bool was_dealt(const struct pl_api_key_statement *s)
{
    return s->has_dealer && s->origin == PL_API_ORIGIN_GENERATED;
}

static pl_err require_origin(const struct pl_api_key_statement *s, bool joint)
{
    if (was_dealt(s))
        return unmet("one vault had it whole while it generated the key", "");
    if (s->origin == PL_API_ORIGIN_GENERATED)
        return PL_OK;
    if (joint && s->origin == PL_API_ORIGIN_HANDED_OVER)
        return unmet("no present member took part in generating this version", "");
    return unmet(joint ? "one machine had it whole, since its origin is " : "its origin is ",
                 pl_api_origin_word(s->origin));
}

static pl_err check_requirements(const struct attestation *a,
                                 const struct pl_attestation_options *o)
{
    const bool joint = a->statement.custody == PL_API_CUSTODY_THRESHOLD;
    PL_TRY(require_threshold(&a->statement, o->require_threshold));
    PL_TRY(o->require_generated ? require_origin(&a->statement, joint) : PL_OK);
    if (o->require_generated && a->statement.exportable)
        return unmet("it is exportable", "");
    if (o->require_generated && a->statement.children_kept)
        return unmet("a key that was derived from it was kept as a key of its own", "");
    if (o->require_generated && !joint && a->statement.custody != PL_API_CUSTODY_IN_VAULT)
        return unmet("it has replicas in other vaults",
                     can_derive(&a->statement) ? ", or kept children" : "");
    return o->public_key.n ? require_public_key(a, o->public_key) : PL_OK;
}

static void report_key(struct pl_jw *j, const struct attestation *a)
{
    const struct pl_api_key_statement *s = &a->statement;
    uint8_t mem[PEM_BYTES];
    struct pl_wr pem = pl_wr_fixed(mem, sizeof(mem));
    pl_jw_put_text(j, "type", s->type);
    pl_jw_put_u64(j, "version", s->version);
    pl_jw_put_text(j, "origin", was_dealt(s) ? "dealt" : pl_api_origin_word(s->origin));
    if (s->has_dealer)
        pl_jw_put_hex(j, "dealer", PL_ARR(s->dealer));
    pl_jw_put_bool(j, "exportable", s->exportable);
    pl_jw_put_text(j, "custody", pl_api_custody_word(s->custody));
    if (can_derive(s))
        pl_jw_put_text(j, "children_kept", pl_api_so_word(children_kept(s)));
    pl_jw_put_b64u(j, "handle", PL_ARR(s->handle));
    pl_jw_put_u64(j, "policy_version", s->policy_version);
    if (s->has_created_latest)
        pl_jw_put_time(j, "created_latest", s->created_latest);
    if (a->spki.n) {
        pl_wr_pem(&pem, pl_wr_span(&a->spki), "PUBLIC KEY");
        pl_jw_put_str(j, "public_key", pl_wr_span(&pem));
    }
}

static void report_members(struct pl_jw *j, const struct attestations *all)
{
    const struct pl_api_key_statement *s = &all->of->statement;
    pl_jw_put_u64(j, "threshold", s->threshold);
    pl_jw_put_u64(j, "generation", s->generation);
    pl_jw_put_hex(j, "membership", PL_ARR(s->membership));
    pl_jw_put_open(j, "members", '[');
    for (const struct attestation *a = all->of; a < all->of + all->n; a++) {
        pl_jw_open(j, '{');
        pl_jw_put_u64(j, "member", a->statement.member);
        pl_jw_put_hex(j, "policy_sha256", PL_ARR(a->statement.policy_sha256));
        pl_report_offline_vault(j, &a->vault);
        pl_jw_close(j, '}');
    }
    pl_jw_close(j, ']');
}

/* The file has no evidence of the team's other vaults, so their vendors stay unknown. */
static void report_vendors(struct pl_jw *j, const struct attestations *all, struct pl_crypto *c,
                           const struct pl_anchor *anchor)
{
    struct pl_vendors v = {.threshold = (unsigned)all->of->statement.threshold,
                           .members = all->n,
                           .to_open =
                               pl_opened_by_peers(anchor, c, all->of->vault.self.operator_id)};
    char text[PL_VENDORS_TEXT_SIZE];
    v.vaults = v.to_open ? pl_anchor_roster(anchor)->m.vaults.n : 0;
    PL_ASSERT(v.members <= PL_HSM_MEMBERS_MAX && v.vaults <= PL_VAULTS_MAX);
    for (size_t i = 0; i < all->n; i++)
        v.member[i] = v.vault[i] = pl_claims_vendor(&all->of[i].vault.claims);
    pl_vendors_describe(text, &v);
    pl_jw_put_text(j, "vendors", text);
}

static pl_err report(struct pl_hsm_result **out, const struct attestations *all,
                     struct pl_crypto *c, const struct pl_anchor *anchor)
{
    const struct attestation *a = all->of;
    struct pl_wr text PL_CLEANUP(pl_wr_free) = pl_wr_heap(REPORT_MAX);
    struct pl_jw j = pl_jw(&text);
    pl_jw_open(&j, '{');
    if (anchor) {
        pl_jw_put_text(&j, "name", a->file.name);
        pl_jw_put_hex(&j, "owner_sha256", PL_ARR(anchor->owner_sha256));
    }
    report_key(&j, a);
    if (all->joint) {
        report_members(&j, all);
        report_vendors(&j, all, c, anchor);
    } else {
        pl_report_offline_vault(&j, &a->vault);
    }
    PL_TRY(pl_report_policy(&j, c, a->file.policy, a->statement.exportable,
                            anchor ? pl_anchor_roster(anchor) : NULL));
    pl_jw_close(&j, '}');
    return pl_result_of(out, &text, (uint32_t)a->statement.version);
}

pl_err pl_attestation_verify(struct pl_hsm_result **out, struct pl_app *app,
                             struct pl_bytes attestation,
                             const struct pl_attestation_options *options)
{
    struct attestations all PL_CLEANUP(free_attestations) = {0};
    struct pl_attestation_options o = PL_OR_DEFAULTS(options);
    *out = NULL;
    pl_hsm_enter();
    PL_TRY(read_file(&all, attestation));
    PL_TRY(all.joint ? verify_members(&all, app, &o) : verify_one(all.of, false, app, &o));
    PL_TRY(check_requirements(all.of, &o));
    return report(out, &all, app->crypto, o.anchor);
}
