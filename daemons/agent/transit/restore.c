/* Transit's route `restore`: takes over a key from Vault, with its versions and their numbers.
 *
 * An encryption key becomes a newly generated key, whose first version follows Vault's last. It
 * wraps Vault's versions. A signing or HMAC key must stay the same for those who verify, so its
 * last version is imported under its name, and each older one as a key of its own. So is the
 * HMAC key that each version of a backup has besides.
 *
 * The settings mark the key as unfinished until all of that is done. It serves no Transit request
 * meanwhile, and the same request continues an interrupted one. */
#include "api/api.h"
#include "daemons/agent/transit/transit.h"
#include "private/cleanup.h"
#include "private/replicas.h"

#include <openssl/evp.h>
#include <stdio.h>
#include <string.h>
#include <time.h>

enum { FINGERPRINT_BYTES = 8 };

struct restore {
    struct transit_exchange *x;
    struct transit_backup backup;
    char fingerprint[2 * FINGERPRINT_BYTES + 1];      /* tells this backup from any other */
    char hmac_fingerprint[2 * FINGERPRINT_BYTES + 1]; /* "" if no HMAC keys are restored */
    struct agent_key *key;
};

static void restore_free(struct restore *r)
{
    transit_backup_free(&r->backup);
    agent_key_put(&r->key);
}

static pl_err take_fingerprint(struct restore *r, bool of_hmac_keys)
{
    struct pl_wr all PL_CLEANUP(pl_wr_free) = pl_wr_heap(2 * (size_t)TRANSIT_BODY_MAX);
    uint8_t digest[EVP_MAX_MD_SIZE];
    pl_wr_str(&all, of_hmac_keys ? "pleiad transit hmac 1" : "pleiad transit restore 1");
    for (uint32_t i = 0; i < r->backup.versions; i++) {
        const struct transit_version *v = &r->backup.version[i];
        pl_wr_vec(&all, pl_wr_span(of_hmac_keys ? &v->hmac_key : &v->key));
    }
    PL_REQUIRE(!all.bad && EVP_Digest(all.p, all.n, digest, NULL, EVP_sha256(), NULL), NO_MEMORY);
    pl_hex(of_hmac_keys ? r->hmac_fingerprint : r->fingerprint, pl_span(digest, FINGERPRINT_BYTES));
    return PL_OK;
}

static pl_err read_material(struct pl_import_key **out, const struct restore *r, uint32_t version)
{
    const struct transit_version *v = &r->backup.version[version - 1];
    const pl_err e = pl_import_key_read(
        out, r->backup.type->word, agent_bytes(pl_wr_span(&v->key)),
        &(struct pl_import_options){.format = v->is_pem ? PL_IMPORT_DETECT : PL_IMPORT_RAW});
    return agent_explain(e, "version %u: %s", version, pl_hsm_detail());
}

size_t transit_part_name_bytes(size_t name_n, uint32_t version)
{
    return name_n + strlen(TRANSIT_OLDER_INFIX "-") + strlen(pl_num(version)) +
           (size_t)2 * FINGERPRINT_BYTES;
}

/* Each version has the name of its HMAC key, and either a blob or the name of a signing key. */
bool transit_versions_fit(size_t versions, size_t name_n, bool signs)
{
    enum { ENTRY_BYTES = 210, OTHER_FILES_BYTES = 16 * 1024 };
    return versions * (ENTRY_BYTES + (signs ? 2 : 1) * name_n) <=
           PL_LIMIT_RECORD_BYTES - OTHER_FILES_BYTES;
}

static pl_err older_name(char out[static PL_HSM_NAME_MAX + 1], const struct restore *r,
                         uint32_t version)
{
    const int n = snprintf(out, PL_HSM_NAME_MAX + 1, "%s" TRANSIT_OLDER_INFIX "%u-%s",
                           r->x->request.name, version, r->fingerprint);
    return n <= PL_HSM_NAME_MAX ? PL_OK : TRANSIT_INVALID("restore the key under a shorter name");
}

static bool hmac_name(char out[static PL_HSM_NAME_MAX + 1], const struct restore *r,
                      uint32_t version)
{
    return snprintf(out, PL_HSM_NAME_MAX + 1, "%s" TRANSIT_OLDER_INFIX "%u-%s", r->x->request.name,
                    version, r->hmac_fingerprint) <= PL_HSM_NAME_MAX;
}

static pl_err read_hmac_material(struct pl_import_key **out, const struct restore *r,
                                 uint32_t version)
{
    const pl_err e =
        pl_import_key_read(out, pl_type_row(PL_KEY_HMAC_SHA256)->word,
                           agent_bytes(pl_wr_span(&r->backup.version[version - 1].hmac_key)),
                           &(struct pl_import_options){.format = PL_IMPORT_RAW});
    return agent_explain(e, "the HMAC key of version %u: %s", version, pl_hsm_detail());
}

/* Decides whether the HMAC keys come along, and warns if they cannot. */
static pl_err plan_hmac_keys(struct restore *r)
{
    struct transit_exchange *x = r->x;
    char name[PL_HSM_NAME_MAX + 1];
    bool wanted = true;
    PL_TRY(transit_flag(&wanted, x->request.body, "hmac_keys"));
    if (!wanted || r->backup.type->type == PL_KEY_HMAC_SHA256)
        return PL_OK;
    if (!r->backup.version[r->backup.versions - 1].hmac_key.n) {
        x->warning[2] = "the key's HMAC keys are left behind, because only a backup has them";
        return PL_OK;
    }
    PL_TRY(take_fingerprint(r, true));
    if (!hmac_name(name, r, r->backup.versions)) {
        x->warning[2] = "the key's HMAC keys are left behind, because its name is too long";
        *r->hmac_fingerprint = '\0';
    }
    for (uint32_t v = 1; *r->hmac_fingerprint && v <= r->backup.versions; v++) {
        struct pl_import_key *material PL_CLEANUP(pl_import_key_cleanup) = NULL;
        if (r->backup.version[v - 1].hmac_key.n)
            PL_TRY(read_hmac_material(&material, r, v));
    }
    return PL_OK;
}

/* Finds what can fail without a vault, before anything is changed. */
static pl_err check_versions(const struct restore *r)
{
    char name[PL_HSM_NAME_MAX + 1];
    for (uint32_t v = 1; !r->backup.cipher && v <= r->backup.versions; v++) {
        struct pl_import_key *material PL_CLEANUP(pl_import_key_cleanup) = NULL;
        if (r->backup.version[v - 1].key.n)
            PL_TRY(read_material(&material, r, v));
        if (v < r->backup.versions)
            PL_TRY(older_name(name, r, v));
    }
    return PL_OK;
}

static pl_err decrypt_sample(const struct restore *r, const struct transit_item *item)
{
    struct pl_wr plaintext PL_CLEANUP(pl_wr_free) = {0};
    json_auto_t *file = json_pack("{ss}", "cipher", r->backup.cipher);
    const struct transit_settings s = {.derived = r->backup.settings.derived, .file = file};
    PL_REQUIRE(item->version <= r->backup.versions, KEY_VERSION);
    return transit_older_decrypt(&plaintext, &s,
                                 pl_wr_span(&r->backup.version[item->version - 1].key), item);
}

/* An export says neither what its keys are for nor whether they are derived or convergent. */
static pl_err check_sample(const struct restore *r)
{
    struct transit_exchange *x = r->x;
    struct transit_request sample = {.op = TRANSIT_DECRYPT, .body = x->request.body};
    struct transit_items items PL_CLEANUP(transit_items_free) = {0};
    const bool given = json_object_get(sample.body, "ciphertext");
    if (r->backup.cipher && json_object_get(sample.body, "export")) {
        x->warning[0] = given ? NULL
                              : "no ciphertext was given, so the export is unchecked; decrypt one "
                                "before you encrypt or switch Vault off";
        if (r->backup.settings.derived)
            x->warning[!given] = "if the key was convergent in Vault, it no longer is: equal "
                                 "plaintexts now give different ciphertexts";
    }
    if (!given)
        return PL_OK;
    if (!r->backup.cipher || json_object_get(sample.body, "batch_input"))
        return TRANSIT_INVALID("a restore checks only one ciphertext, of an AES or ChaCha20 key");
    PL_TRY(transit_items_read(&items, &sample, r->backup.type));
    if (decrypt_sample(r, items.item) != PL_OK)
        return TRANSIT_INVALID(
            "the ciphertext does not decrypt, so nothing was restored; check that the export is of "
            "encryption-key, and derived, context and associated_data");
    return PL_OK;
}

static pl_err check_unfinished(const struct restore *r)
{
    if (pl_span_is(pl_span_str(r->x->settings.unfinished), r->fingerprint))
        return PL_OK;
    return TRANSIT_INVALID("the key %s already exists, and a restore never replaces one",
                           r->x->request.name);
}

static pl_err begin(struct restore *r)
{
    struct transit_exchange *x = r->x;
    PL_TRY(agent_key_sync(x->request.name));
    const bool exists = agent_key_exists(x->client->agent, x->request.name);
    PL_TRY(transit_settings_read(x));
    PL_TRY(exists ? check_unfinished(r) : PL_OK);
    transit_settings_free(&x->settings);
    x->settings = r->backup.settings;
    x->settings.file = json_pack("{ss}", "unfinished", r->fingerprint);
    PL_REQUIRE(x->settings.file, NO_MEMORY);
    return transit_settings_write(x);
}

static uint32_t older_versions(const struct restore *r)
{
    return r->backup.versions - !r->backup.cipher;
}

static pl_err import(const struct restore *r, const char *name, uint32_t version)
{
    struct pl_import_key *material PL_CLEANUP(pl_import_key_cleanup) = NULL;
    PL_TRY(read_material(&material, r, version));
    const struct agent_key_order order = {
        name, r->backup.type, AGENT_DEFAULT_CUSTODY,
        .prior_versions = version == r->backup.versions ? older_versions(r) : 0,
        .out_caveat = version == r->backup.versions ? r->x->caveat : NULL};
    return agent_key_import(r->x->client, &order, material);
}

/* A key from an earlier attempt may still lack replicas. */
static pl_err finish_import(const char *name)
{
    struct agent_session *session PL_CLEANUP(agent_session_put) = agent_session_get();
    const struct pl_replicate_order order = {.replicas = session->new_key.replicas,
                                             .update_policy = true};
    return order.replicas < 2
               ? PL_OK
               : agent_sdk(pl_hsm_key_replicate(NULL, agent_hsm_for(session, name), name, &order));
}

static pl_err keep_older(json_t **out, const struct restore *r, uint32_t version)
{
    const struct transit_version *v = &r->backup.version[version - 1];
    struct pl_hsm_result *blob PL_CLEANUP(pl_result_cleanup) = NULL;
    char name[PL_HSM_NAME_MAX + 1], created[PL_TIME_LEN + 1];
    pl_time_format(created, v->created_s ? v->created_s : time(NULL));
    if (v->key.n == 0) {
        *out = json_null();
    } else if (r->backup.cipher) {
        PL_TRY(transit_older_call(&blob, r->x, r->key, PL_HSM_WRAP, version, pl_wr_span(&v->key)));
        *out = json_pack("{ss so}", "created", created, "blob",
                         transit_encode(agent_result_span(blob), 0, false));
    } else {
        PL_TRY(older_name(name, r, version));
        const pl_err e = import(r, name, version);
        PL_TRY(pl_err_code(e) == PL_E_NAME_TAKEN ? finish_import(name) : e);
        *out = json_pack("{ss ss}", "created", created, "key", name);
    }
    return PL_OK;
}

/* Appends the name of the version's HMAC key, or null. */
static pl_err keep_hmac_key(json_t *names, const struct restore *r, uint32_t version)
{
    struct pl_import_key *material PL_CLEANUP(pl_import_key_cleanup) = NULL;
    char name[PL_HSM_NAME_MAX + 1];
    const bool exists = r->backup.version[version - 1].hmac_key.n && hmac_name(name, r, version);
    PL_REQUIRE(json_array_append_new(names, exists ? json_string(name) : json_null()) == 0,
               NO_MEMORY);
    if (!exists)
        return PL_OK;
    PL_TRY(read_hmac_material(&material, r, version));
    const struct agent_key_order order = {name, pl_type_row(PL_KEY_HMAC_SHA256),
                                          .custody = AGENT_DEFAULT_CUSTODY};
    const pl_err e = agent_key_import(r->x->client, &order, material);
    return pl_err_code(e) == PL_E_NAME_TAKEN ? finish_import(name) : e;
}

/* The key is that of an earlier attempt, unless somebody has created it since the first one began.
 * Any AES key will do that has served no Transit request, which the mark in its settings ensures.
 */
static pl_err take_existing(struct restore *r)
{
    struct transit_exchange *x = r->x;
    json_auto_t *description = NULL;
    PL_TRY(transit_settings_read(x));
    PL_TRY(check_unfinished(r));
    agent_key_put(&r->key);
    agent_key_expire(x->request.name);
    PL_TRY(agent_key_get(&r->key, x->client, x->request.name));
    PL_TRY(r->backup.cipher ? PL_OK : agent_key_describe(&description, r->key));
    const char *origin = json_string_value(json_object_get(description, "origin"));
    const bool imported = pl_span_is(pl_span_str(origin), "imported") && r->key->newest == 1;
    if (r->key->type != r->backup.type || (!r->backup.cipher && !imported))
        return TRANSIT_INVALID(
            "another key has taken the name %s since the restore began; write {} "
            "into keys/%s.transit, and restore under another name",
            x->request.name, x->request.name);
    return r->backup.cipher ? PL_OK : finish_import(x->request.name);
}

/* A threshold key's blobs are larger, and those of all older versions must fit in one record. */
static const char *why_whole(const struct restore *r)
{
    return r->backup.cipher && older_versions(r) > 100
               ? AGENT_WHOLE("it had more than 100 versions")
               : NULL;
}

static pl_err create_key(struct restore *r)
{
    const struct transit_exchange *x = r->x;
    const char *name = x->request.name;
    const struct agent_key_order order = {name,
                                          r->backup.type,
                                          AGENT_DEFAULT_CUSTODY,
                                          .prior_versions = older_versions(r),
                                          .why_whole = why_whole(r),
                                          .out_caveat = r->x->caveat};
    const pl_err e = r->backup.cipher ? agent_key_generate(&r->key, x->client, &order)
                                      : import(r, name, r->backup.versions);
    /* Creation also succeeds if it finds a matching key with replicas, or another desk's. */
    const bool may_exist = agent_status(e) == PL_AGENT_EXISTS || (e == PL_OK && r->backup.cipher);
    PL_TRY(may_exist ? take_existing(r) : e);
    agent_detail_clear();
    return r->key ? PL_OK : agent_key_get(&r->key, x->client, name);
}

static pl_err perform(struct restore *r)
{
    struct transit_exchange *x = r->x;
    const uint32_t older = older_versions(r);
    json_auto_t *list = json_array();
    json_auto_t *hmac = *r->hmac_fingerprint ? json_array() : NULL;
    PL_TRY(begin(r));
    PL_TRY(create_key(r));
    for (uint32_t v = 1; v <= older; v++) {
        json_t *entry = NULL;
        PL_TRY(keep_older(&entry, r, v));
        PL_REQUIRE(json_array_append_new(list, entry) == 0, NO_MEMORY);
    }
    for (uint32_t v = 1; *r->hmac_fingerprint && v <= r->backup.versions; v++)
        PL_TRY(keep_hmac_key(hmac, r, v));
    json_decref(x->settings.file);
    x->settings.file =
        json_pack("{ss* sO sO*}", "cipher", r->backup.cipher, "older", list, "hmac", hmac);
    x->settings.older = older;
    PL_REQUIRE(x->settings.file, NO_MEMORY);
    return transit_settings_write(x);
}

pl_err transit_restore(struct transit_exchange *x)
{
    struct restore r PL_CLEANUP(restore_free) = {.x = x};
    PL_TRY(transit_backup_read(&r.backup, x->request.body));
    if (!json_object_get(x->request.body, "export")) /* a backup has its own */
        transit_field_ignore(x->ignored, x->request.body, "derived");
    if (!*x->request.name)
        PL_TRY(transit_name_key(x, r.backup.name));
    PL_TRY(agent_key_check_manager(x->client, x->request.name));
    PL_TRY(take_fingerprint(&r, false));
    PL_TRY(check_versions(&r));
    PL_TRY(check_sample(&r));
    PL_TRY(plan_hmac_keys(&r));
    transit_exclusively(x);
    PL_TRY(perform(&r));
    pl_event(PL_LOG_INFO, "key-restored", "key", x->request.name, "versions",
             pl_num(r.backup.versions), "uid", pl_num(x->client->user), NULL);
    return transit_describe_changed(x, r.key);
}
