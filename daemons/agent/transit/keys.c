/* Transit's routes below keys/: list, read, create, rotate, config and delete. */
#include "daemons/agent/transit/transit.h"
#include "private/access.h"
#include "private/cleanup.h"
#include "private/restore.h"

#include <stdlib.h>
#include <string.h>

enum { NOT_FOUND = 404, KEY_BYTES = 32 };
#define ML_DSA_PARAMETER_SET "65"

/* The creation or rotation of this thread's request, until its response has been sent. */
static thread_local struct {
    struct pl_hsm_change_report report;
    struct agent_key *key; /* keeps the session open for the report */
    int64_t created_s;     /* of the key that the request has generated; 0: none */
} change;

void transit_after_response(void)
{
    pl_hsm_change_finish(&change.report);
    agent_key_put(&change.key);
    change.created_s = 0;
}

/* What transit_describe() needs to know of a key that has just been generated. */
static pl_err describe_new_key(json_t **out)
{
    char created[PL_TIME_LEN + 1];
    pl_time_format(created, change.created_s);
    *out = json_pack("{s[{si ss}]}", "versions", "version", 1, "created", created);
    PL_REQUIRE(*out, NO_MEMORY);
    return PL_OK;
}

static pl_err describe_at_vaults(json_t **out, struct agent_key *key)
{
    if (!change.report.description)
        return change.created_s && key->newest == 1 ? describe_new_key(out)
                                                    : agent_key_describe(out, key);
    const pl_err e = agent_key_learn(out, key, change.report.description);
    pl_result_cleanup(&change.report.description);
    change.report.description = NULL;
    return e;
}

/* Keeps the keys of this mount that follow the name `after`. */
static void narrow(struct agent_matches *all, const struct transit_exchange *x, const char *after)
{
    const size_t prefix_n = strlen(x->prefix);
    size_t kept = 0;
    for (size_t i = 0; i < all->n; i++) {
        const char *name = all->at[i]->name;
        if (strncmp(name, x->prefix, prefix_n) == 0 && strcmp(name + prefix_n, after) > 0 &&
            !strstr(name, TRANSIT_OLDER_INFIX))
            all->at[kept++] = all->at[i];
        else
            free(all->at[i]);
    }
    all->n = kept;
}

/* Vaults are asked only about as many keys as the page needs. */
pl_err transit_list(struct transit_exchange *x)
{
    struct agent_matches all PL_CLEANUP(agent_matches_free) = {0};
    json_auto_t *query = json_pack("{ss*}", "limit", x->http->limit), *names = json_array();
    uint32_t limit = 0;
    PL_TRY(transit_number(&limit, query, "limit"));
    PL_TRY(agent_catalog_find(&all, x->client, AGENT_ALL, PL_LIT("")));
    narrow(&all, x, x->http->after ? x->http->after : "");
    for (size_t at = 0, wanted = limit ? limit : all.n; at < all.n && wanted > 0;) {
        struct agent_keys keys PL_CLEANUP(agent_keys_free) = {0};
        const struct agent_matches page = {all.at + at, wanted < all.n - at ? wanted : all.n - at,
                                           0};
        PL_TRY(agent_keys_list(&keys, x->client, &page));
        for (size_t i = 0; i < keys.n; i++) {
            const char *name = keys.key[i]->name + strlen(x->prefix);
            if (!keys.key[i]->type->transit)
                continue;
            PL_REQUIRE(json_array_append_new(names, json_string(name)) == 0, NO_MEMORY);
            wanted--;
        }
        at += page.n;
    }
    struct agent_session *session PL_CLEANUP(agent_session_put) = agent_session_get();
    PL_REQUIRE(!pl_hsm_awaits_restore(session->hsm), RESTORE_AWAITED); /* keys may be missing */
    if (json_array_size(names) == 0)
        x->status = NOT_FOUND;
    else
        x->data = json_pack("{sO}", "keys", names);
    return PL_OK;
}

static const char *version_name(const struct pl_type_row *type)
{
    if (type->family == PL_FAMILY_ML_DSA)
        return "ml-dsa-" ML_DSA_PARAMETER_SET;
    return pl_type_is_ecdsa(type) ? type->curve : type->transit;
}

/* A version of a symmetric key is only its time of creation. */
static pl_err add_version(json_t *versions, struct agent_key *key, uint32_t version,
                          uint32_t offset, const json_t *listed)
{
    const char *created = json_string_value(json_object_get(listed, "created"));
    struct pl_hsm_result *public_key PL_CLEANUP(pl_result_cleanup) = NULL;
    int64_t created_s = 0;
    json_t *entry;
    PL_TRY(pl_time_parse(&created_s, pl_span_str(created)));
    const bool pem = pl_type_is_ecdsa(key->type) || key->type->family == PL_FAMILY_RSA;
    if (key->type->public_n) {
        PL_TRY(agent_key_public(&public_key, key, version, pem ? PL_HSM_PEM : PL_HSM_RAW));
        json_t *text = pem ? json_string(pl_hsm_result_bytes(public_key, NULL))
                           : transit_encode(agent_result_span(public_key), 0, false);
        entry = json_pack("{ss ss ss so}", "certificate_chain", "", "creation_time", created,
                          "name", version_name(key->type), "public_key", text);
    } else {
        entry = json_integer(created_s);
    }
    PL_REQUIRE(json_object_set_new(versions, pl_num(version + offset), entry) == 0, NO_MEMORY);
    return PL_OK;
}

static pl_err add_older_versions(json_t *versions, const struct transit_exchange *x,
                                 struct agent_key *key, uint32_t oldest)
{
    for (uint32_t v = oldest; v <= x->settings.older; v++) {
        struct agent_key *own PL_CLEANUP(agent_key_put) = NULL;
        const json_t *listed = transit_older_version(&x->settings, v);
        if (listed && key->type->public_n)
            PL_TRY(transit_older_key(&own, x, v));
        if (listed)
            PL_TRY(add_version(versions, own ? own : key, 1, v - 1, listed));
    }
    return PL_OK;
}

/* Transit's min_decryption_version, given the oldest version that the vaults use. */
static uint32_t oldest_version(const struct transit_settings *s, uint32_t at_vaults)
{
    if (at_vaults > 1 || s->min_decryption_version > s->older)
        return s->older + (at_vaults ? at_vaults : 1);
    return s->min_decryption_version ? s->min_decryption_version : 1;
}

pl_err transit_describe(struct transit_exchange *x, struct agent_key *key)
{
    json_auto_t *description = NULL;
    json_auto_t *versions = json_object();
    const struct transit_settings *s = &x->settings;
    const bool cipher = pl_type_has(key->type, PL_OP_WRAP) &&
                        !(key->type->family == PL_FAMILY_RSA && pl_hsm_key_threshold(key->handle));
    PL_TRY(describe_at_vaults(&description, key));
    const json_t *listed = json_object_get(description, "versions");
    const uint32_t oldest = oldest_version(
        s, (uint32_t)json_integer_value(json_object_get(description, "min_version")));
    const char *origin = json_string_value(json_object_get(description, "origin"));
    PL_TRY(add_older_versions(versions, x, key, oldest));
    for (size_t i = json_array_size(listed); i-- > 0;) {
        const json_t *entry = json_array_get(listed, i);
        const uint32_t version = (uint32_t)json_integer_value(json_object_get(entry, "version"));
        if (version + s->older >= oldest)
            PL_TRY(add_version(versions, key, version, s->older, entry));
    }
    if (key->type->public_n && transit_show_chain(versions, x, key) != PL_OK) {
        x->warning[2] =
            x->warning[2] ?: "the certificate chain cannot be read; check keys/NAME.crt";
        agent_detail_clear();
    }
    json_decref(x->data);
    x->data =
        json_pack("{ss ss sO sI sI si sI sI sb sb sb sb sb sb sb sb sb}", "name",
                  key->name + strlen(x->prefix), "type", key->type->transit, "keys", versions,
                  "latest_version", (json_int_t)key->newest + s->older, "min_decryption_version",
                  (json_int_t)oldest, "min_available_version", 0, "min_encryption_version",
                  (json_int_t)s->min_encryption_version, "auto_rotate_period",
                  (json_int_t)s->rotation_period_s, "allow_plaintext_backup", false,
                  "deletion_allowed", s->deletion_allowed, "derived", s->derived, "exportable",
                  (int)key->exportable, "imported_key", origin && strcmp(origin, "imported") == 0,
                  "supports_decryption", cipher, "supports_derivation", transit_is_aes(key->type),
                  "supports_encryption", cipher, "supports_signing", key->type->public_n > 0);
    if (key->type->family == PL_FAMILY_ML_DSA)
        json_object_set_new(x->data, "parameter_set", json_string(ML_DSA_PARAMETER_SET));
    if (key->type->slow && s->rotation_period_s)
        x->warning[x->warning[0] != NULL] =
            "automatic rotation ends at version 60 of an rsa-2048 key, 41 of rsa-3072, and 32 of "
            "rsa-4096 or ML-DSA; create a new key before then";
    return PL_OK;
}

pl_err transit_read(struct transit_exchange *x)
{
    struct agent_key *key PL_CLEANUP(agent_key_put) = NULL;
    const pl_err e = transit_key_open(&key, x);
    if (agent_status(e) != PL_AGENT_NO_KEY)
        return e == PL_OK ? transit_describe(x, key) : e;
    x->status = NOT_FOUND;
    return PL_OK;
}

/* Refuses the settings that the agent cannot honour, unless they have Vault's default. */
static pl_err refuse_settings(const json_t *body)
{
    static const char *const flags[] = {"convergent_encryption", "allow_plaintext_backup"};
    for (size_t i = 0; i < sizeof(flags) / sizeof(*flags); i++) {
        bool set = false;
        if (transit_flag(&set, body, flags[i]) != PL_OK || set)
            return TRANSIT_INVALID("%s is not supported", flags[i]);
    }
    return PL_OK;
}

pl_err transit_type_find(const struct pl_type_row **out, const char *wanted)
{
    char text[AGENT_DETAIL_SIZE] = "";
    struct pl_wr known = pl_wr_fixed(text, sizeof(text) - 1);
    for (enum pl_key_type t = PL_KEY_NONE; t < PL_KEY_TYPE_COUNT; t++) {
        *out = pl_type_row(t);
        if (!(*out)->transit || (*out)->caller_iv)
            continue;
        if (strcmp((*out)->transit, wanted) == 0)
            return PL_OK;
        pl_wr_str(&known, known.n ? ", " : "");
        pl_wr_str(&known, (*out)->transit);
    }
    return agent_explain(PL_FAIL(CALL_ARGUMENT), "unknown key type %.32s; use one of %s", wanted,
                         text);
}

static pl_err check_parameter_set(const json_t *body)
{
    uint32_t set = 0;
    if (transit_number(&set, body, "parameter_set") == PL_OK &&
        strcmp(pl_num(set), ML_DSA_PARAMETER_SET) == 0)
        return PL_OK;
    return TRANSIT_INVALID("parameter_set must be " ML_DSA_PARAMETER_SET);
}

static pl_err read_type(const struct pl_type_row **out, const struct transit_request *request)
{
    const char *wanted = "aes256-gcm96";
    uint32_t bytes = 0;
    PL_TRY(transit_text(&wanted, request->body, "type"));
    PL_TRY(transit_number(&bytes, request->body, "key_size"));
    PL_TRY(transit_type_find(out, wanted));
    if (request->op == TRANSIT_ENCRYPT && !pl_type_has(*out, PL_OP_WRAP))
        return agent_explain(PL_FAIL(CALL_ARGUMENT), "key type %s does not support encrypt",
                             wanted);
    if (bytes && bytes != KEY_BYTES)
        return agent_explain(PL_FAIL(CALL_ARGUMENT), "key_size must be %d", KEY_BYTES);
    return (*out)->family == PL_FAMILY_ML_DSA ? check_parameter_set(request->body) : PL_OK;
}

/* Whether neither the request nor the folder has settings. Whether the key exists is then left to
 * its creation to find out. */
static bool has_no_settings(struct transit_exchange *x)
{
    struct transit_settings wanted = {0};
    const bool none = transit_settings_read(x) == PL_OK && !x->settings.file &&
                      transit_flag(&wanted.derived, x->request.body, "derived") == PL_OK &&
                      transit_settings_change(&wanted, x->request.body) == PL_OK &&
                      !wanted.derived && !wanted.deletion_allowed &&
                      !wanted.min_encryption_version && !wanted.min_decryption_version &&
                      !wanted.rotation_period_s;
    agent_detail_clear();
    return none;
}

/* The settings come first, so that no request finds the key without them. */
static pl_err prepare_settings(struct transit_exchange *x, const struct pl_type_row *type)
{
    struct transit_settings *s = &x->settings;
    if (has_no_settings(x) || agent_key_exists(x->client->agent, x->request.name))
        return PL_OK;
    PL_TRY(transit_settings_read(x));
    if (s->unfinished || s->older)
        return TRANSIT_INVALID(
            "keys/%s.transit is from a restore; repeat that, or move the file away",
            x->request.name);
    if (!s->file && x->request.op != TRANSIT_CREATE) /* another agent may be writing one */
        return PL_OK;
    transit_settings_free(s);
    if (x->request.op == TRANSIT_CREATE) {
        PL_TRY(transit_flag(&s->derived, x->request.body, "derived"));
        PL_TRY(transit_settings_change(s, x->request.body));
    }
    if (s->derived && !transit_is_aes(type))
        return TRANSIT_INVALID("only an AES key can be derived");
    return transit_settings_write(x);
}

pl_err transit_key_ensure(struct agent_key **out, struct transit_exchange *x)
{
    const struct pl_type_row *type = NULL;
    bool exportable = false;
    PL_TRY(agent_key_check_manager(x->client, x->request.name));
    PL_TRY(refuse_settings(x->request.body));
    PL_TRY(read_type(&type, &x->request));
    if (type->family != PL_FAMILY_ML_DSA)
        transit_field_ignore(x->ignored, x->request.body, "parameter_set");
    if (type->public_n)
        transit_field_ignore(x->ignored, x->request.body, "key_size");
    if (x->request.op == TRANSIT_CREATE) /* as in Vault, encrypting makes no exportable key */
        PL_TRY(transit_flag(&exportable, x->request.body, "exportable"));
    transit_exclusively(x);
    PL_TRY(prepare_settings(x, type));
    const struct agent_key_order order = {
        x->request.name, type, .custody = exportable ? AGENT_EXPORTABLE : AGENT_DEFAULT_CUSTODY,
        .out_created_s = &change.created_s, .out_caveat = x->caveat};
    const pl_err e = agent_key_generate(out, x->client, &order);
    transit_end_exclusion(x);
    PL_TRY(agent_status(e) == PL_AGENT_EXISTS ? PL_OK : e);
    /* As in Vault, creating a key that exists succeeds and changes nothing. */
    if (e != PL_OK && x->request.op == TRANSIT_CREATE)
        x->warning[0] = "the key already existed, and keeps its type and settings";
    agent_detail_clear();
    struct agent_key *made PL_CLEANUP(agent_key_put) = *out;
    PL_TRY(transit_key_open(out, x));
    change.created_s = *out == made ? change.created_s : 0;
    return PL_OK;
}

/* A change has succeeded even if the key cannot be described afterwards. */
pl_err transit_describe_changed(struct transit_exchange *x, struct agent_key *key)
{
    if (transit_describe(x, key) != PL_OK && !x->data)
        x->data =
            json_pack("{ss ss}", "name", key->name + strlen(x->prefix), "type", key->type->transit);
    return PL_OK;
}

pl_err transit_create(struct transit_exchange *x)
{
    struct agent_key *key PL_CLEANUP(agent_key_put) = NULL;
    pl_hsm_report_changes(&change.report);
    const pl_err e = transit_key_ensure(&key, x);
    pl_hsm_report_changes(NULL);
    return e == PL_OK ? transit_describe_changed(x, key) : e;
}

/* Vault's clients repeat a request after a 503, so a rotation that has added a version succeeds
 * although a replica lacks it. */
static pl_err call_rotate(struct pl_hsm_result **out, struct transit_exchange *x,
                          struct agent_key *key, const struct pl_hsm_call *call)
{
    const bool adds = !call->options->min_version;
    agent_detail_clear();
    if (adds && !change.key) {
        change.key = key;
        key->references++;
    }
    pl_hsm_report_changes(adds ? &change.report : NULL);
    const pl_err e = agent_call(out, x->client, key, call, 1);
    pl_hsm_report_changes(NULL);
    if (e != PL_OK || call->options->min_version)
        key->synced_ms = 0;
    if (pl_err_code(e) != PL_E_REPLICA_LAGS)
        return e;
    if (x->settings.older)
        agent_detail_set("%s; Transit's version numbers are higher by %u", agent_detail(),
                         x->settings.older);
    if (!change.report.rotated)
        return e;
    agent_log_failure(x->client, x->request.operation, key->name, e);
    x->warning[0] = "a replica lacks the new version; run `pleiad repair` once its vault is back";
    return PL_OK;
}

/* A rotation reads the key's record itself, which is all that a key without older versions from
 * Vault needs. */
static pl_err open_to_rotate(struct agent_key **out, struct transit_exchange *x)
{
    PL_TRY(agent_key_get(out, x->client, x->request.name));
    if ((*out)->type->transit && !(*out)->prior_versions && transit_settings_read(x) == PL_OK &&
        !x->settings.older && !x->settings.unfinished)
        return PL_OK;
    agent_key_put(out);
    return transit_key_open(out, x);
}

/* Adds a version, or retires those below `min_version` if that is not 0. */
static pl_err rotate(struct transit_exchange *x, uint32_t min_version)
{
    struct agent_key *key PL_CLEANUP(agent_key_put) = NULL;
    struct pl_hsm_result *result PL_CLEANUP(pl_result_cleanup) = NULL;
    struct pl_hsm_result *again PL_CLEANUP(pl_result_cleanup) = NULL;
    const struct pl_hsm_call call = {.op = PL_HSM_ROTATE,
                                     .options = &PL_HSM_OPTIONS(.min_version = min_version)};
    PL_TRY(agent_key_check_manager(x->client, x->request.name));
    PL_TRY(min_version ? transit_key_open(&key, x) : open_to_rotate(&key, x));
    PL_TRY(call_rotate(&result, x, key, &call));
    /* That call may only have finished an earlier rotation, which a replica had missed. */
    if (result && pl_span_is(agent_result_span(result), PL_HSM_CAUGHT_UP))
        PL_TRY(call_rotate(&again, x, key, &call));
    agent_file_touch(x->client->agent, key->name);
    if (!min_version && !key->prior_versions) /* the record may have brought other settings */
        (void)!transit_settings_read(x);
    transit_hmac_warn(x);
    return transit_describe_changed(x, key);
}

pl_err transit_rotate(struct transit_exchange *x) { return rotate(x, 0); }

/* Terraform repeats `exportable` after it has created a key. */
static pl_err check_configuration(struct transit_exchange *x, struct agent_key *key)
{
    json_auto_t *description = NULL;
    bool exportable = false;
    PL_TRY(refuse_settings(x->request.body));
    PL_TRY(transit_flag(&exportable, x->request.body, "exportable"));
    PL_TRY(transit_settings_change(&x->settings, x->request.body));
    if (exportable || x->settings.min_encryption_version)
        PL_TRY(agent_key_describe(&description, key));
    if (exportable && !key->exportable)
        return TRANSIT_INVALID("exportable is fixed when a key is created");
    if (x->settings.min_encryption_version > key->newest + x->settings.older)
        return TRANSIT_INVALID("min_encryption_version is above the latest version");
    return PL_OK;
}

static pl_err retire_below(struct transit_exchange *x, uint32_t version)
{
    const uint32_t older = x->settings.older;
    PL_TRY(rotate(x, version > older ? version - older : 1)); /* Vault takes 0 for 1 */
    x->settings.min_decryption_version = older ? version : 0;
    return transit_settings_change(&x->settings, x->request.body); /* they were read again */
}

pl_err transit_configure(struct transit_exchange *x)
{
    struct agent_key *key PL_CLEANUP(agent_key_put) = NULL;
    const uint32_t absent = UINT32_MAX;
    uint32_t min_version = absent;
    PL_TRY(agent_key_check_manager(x->client, x->request.name));
    transit_exclusively(x);
    PL_TRY(agent_key_sync(x->request.name));
    PL_TRY(transit_key_open(&key, x));
    PL_TRY(check_configuration(x, key));
    PL_TRY(transit_number(&min_version, x->request.body, "min_decryption_version"));
    if (min_version != absent)
        PL_TRY(retire_below(x, min_version));
    PL_TRY(transit_settings_write(x));
    agent_file_touch(x->client->agent, key->name);
    return transit_describe_changed(x, key);
}

/* Deletes the keys that a list of NAME.transit has for the versions from Vault. An earlier attempt
 * may have deleted some of them. */
static pl_err delete_listed(const struct transit_exchange *x, const char *list,
                            pl_err (*open_key)(struct agent_key **, const struct transit_exchange *,
                                               uint32_t version))
{
    const json_t *versions = json_object_get(x->settings.file, list);
    for (uint32_t v = 1; v <= json_array_size(versions); v++) {
        struct agent_key *key PL_CLEANUP(agent_key_put) = NULL;
        if (json_is_null(json_array_get(versions, v - 1)))
            continue;
        const pl_err e = open_key(&key, x, v);
        if (pl_err_code(e) != PL_E_NAME_UNKNOWN)
            PL_TRY(e == PL_OK ? agent_key_delete(x->client, key) : e);
    }
    return PL_OK;
}

/* The keys of older versions stay if the vaults refuse to delete the key itself, which may be
 * frozen. Its name goes last, so that a failure leaves the file that names the rest. */
pl_err transit_delete(struct transit_exchange *x)
{
    struct agent_key *key PL_CLEANUP(agent_key_put) = NULL;
    PL_TRY(agent_key_check_manager(x->client, x->request.name));
    transit_exclusively(x);
    PL_TRY(agent_key_sync(x->request.name));
    agent_key_expire(x->request.name);
    PL_TRY(transit_key_open(&key, x));
    if (!x->settings.deletion_allowed)
        return TRANSIT_INVALID("deletion is not allowed for this key; set deletion_allowed");
    PL_TRY(agent_key_delete_copies(x->client, key));
    PL_TRY(transit_is_aes(key->type) ? PL_OK : delete_listed(x, "older", transit_older_key));
    PL_TRY(delete_listed(x, "hmac", transit_hmac_key));
    x->status = TRANSIT_NO_CONTENT;
    return agent_key_free_name(x->client, key);
}
