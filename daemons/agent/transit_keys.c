/* Transit's routes below keys/: list, read, create, rotate and config. */
#include "daemons/agent/transit.h"

#include <string.h>

enum { NOT_FOUND = 404, KEY_BYTES = 32 };

pl_err transit_list(struct transit_exchange *x)
{
    struct agent_keys keys PL_CLEANUP(agent_keys_free) = {0};
    struct agent_matches all PL_CLEANUP(agent_matches_free) = {0};
    json_auto_t *names = json_array();
    PL_TRY(agent_catalog_find(&all, x->client, AGENT_ALL, PL_LIT("")));
    PL_TRY(agent_keys_list(&keys, x->client, &all));
    for (size_t i = 0; i < keys.n; i++)
        PL_REQUIRE(json_array_append_new(names, json_string(keys.key[i]->name)) == 0, NO_MEMORY);
    if (keys.n == 0)
        x->status = NOT_FOUND;
    else
        x->data = json_pack("{sO}", "keys", names);
    return PL_OK;
}

/* A version of a symmetric key is only its time of creation. */
static pl_err add_version(json_t *versions, struct agent_key *key, uint32_t version,
                          const char *created)
{
    struct pl_hsm_result *public_key PL_CLEANUP(agent_result_free) = NULL;
    int64_t created_s = 0;
    json_t *entry;
    PL_TRY(pl_time_parse(&created_s, pl_span_str(created)));
    const bool ecdsa = pl_type_is_ecdsa(key->type), pem = key->type->family != PL_FAMILY_OKP;
    if (key->type->public_n) {
        PL_TRY(agent_key_public(&public_key, key, version, pem ? PL_HSM_PEM : PL_HSM_RAW));
        json_t *text = pem ? json_string(pl_hsm_result_bytes(public_key, NULL))
                           : transit_encode(agent_result_span(public_key), 0, false);
        entry =
            json_pack("{ss ss ss so}", "certificate_chain", "", "creation_time", created, "name",
                      ecdsa ? key->type->curve : key->type->transit, "public_key", text);
    } else {
        entry = json_integer(created_s);
    }
    PL_REQUIRE(json_object_set_new(versions, pl_num(version), entry) == 0, NO_MEMORY);
    return PL_OK;
}

static pl_err describe(struct transit_exchange *x, struct agent_key *key)
{
    json_auto_t *description = NULL;
    json_auto_t *versions = json_object();
    const bool cipher = pl_type_has(key->type, PL_OP_WRAP);
    PL_TRY(agent_key_describe(&description, key));
    const json_t *listed = json_object_get(description, "versions");
    const json_int_t oldest = json_integer_value(json_object_get(description, "min_version"));
    const char *origin = json_string_value(json_object_get(description, "origin"));
    for (size_t i = json_array_size(listed); i-- > 0;) {
        const json_t *entry = json_array_get(listed, i);
        const json_int_t version = json_integer_value(json_object_get(entry, "version"));
        if (version >= oldest)
            PL_TRY(add_version(versions, key, (uint32_t)version,
                               json_string_value(json_object_get(entry, "created"))));
    }
    x->data =
        json_pack("{ss ss sO sI sI si si si sb sb sb sb sb sb sb sb sb}", "name", key->name, "type",
                  key->type->transit, "keys", versions, "latest_version", (json_int_t)key->newest,
                  "min_decryption_version", oldest ? oldest : 1, "min_available_version", 0,
                  "min_encryption_version", 0, "auto_rotate_period", 0, "allow_plaintext_backup",
                  false, "deletion_allowed", false, "derived", false, "exportable",
                  (int)key->exportable, "imported_key", origin && strcmp(origin, "imported") == 0,
                  "supports_decryption", cipher, "supports_derivation", false,
                  "supports_encryption", cipher, "supports_signing", key->type->public_n > 0);
    return PL_OK;
}

pl_err transit_read(struct transit_exchange *x)
{
    struct agent_key *key PL_CLEANUP(agent_key_put) = NULL;
    const pl_err e = agent_key_get(&key, x->client, x->request.name);
    if (agent_status(e) != PL_AGENT_NO_KEY)
        return e == PL_OK ? describe(x, key) : e;
    x->status = NOT_FOUND;
    return PL_OK;
}

/* Refuses the settings that the agent cannot honour, unless they have Vault's default. */
static pl_err refuse_settings(const json_t *body)
{
    static const char *const flags[] = {"derived", "convergent_encryption",
                                        "allow_plaintext_backup", "deletion_allowed"};
    static const char *const numbers[] = {"auto_rotate_period", "min_encryption_version"};
    for (size_t i = 0; i < sizeof(flags) / sizeof(*flags); i++) {
        bool set = false;
        if (transit_flag(&set, body, flags[i]) != PL_OK || set)
            return agent_explain(PL_FAIL(CALL_ARGUMENT), "%s is not supported", flags[i]);
    }
    for (size_t i = 0; i < sizeof(numbers) / sizeof(*numbers); i++) {
        const char *text = json_string_value(json_object_get(body, numbers[i]));
        uint32_t n = 0;
        if (pl_span_is(pl_span_str(text), "0s"))
            continue;
        if (transit_number(&n, body, numbers[i]) != PL_OK || n)
            return agent_explain(PL_FAIL(CALL_ARGUMENT), "%s is not supported", numbers[i]);
    }
    return PL_OK;
}

static pl_err find_type(const struct pl_type_row **out, const char *wanted)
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

static pl_err read_type(const struct pl_type_row **out, const struct transit_request *request)
{
    const char *wanted = "aes256-gcm96";
    uint32_t bytes = 0;
    PL_TRY(transit_text(&wanted, request->body, "type"));
    PL_TRY(transit_number(&bytes, request->body, "key_size"));
    PL_TRY(find_type(out, wanted));
    if (request->op == TRANSIT_ENCRYPT && !pl_type_has(*out, PL_OP_WRAP))
        return agent_explain(PL_FAIL(CALL_ARGUMENT), "key type %s does not support encrypt",
                             wanted);
    if (bytes && bytes != KEY_BYTES)
        return agent_explain(PL_FAIL(CALL_ARGUMENT), "key_size must be %d", KEY_BYTES);
    return PL_OK;
}

pl_err transit_key_ensure(struct agent_key **out, struct transit_exchange *x)
{
    const struct pl_type_row *type = NULL;
    bool exportable = false;
    PL_TRY(agent_key_check_manager(x->client, x->request.name));
    PL_TRY(refuse_settings(x->request.body));
    PL_TRY(read_type(&type, &x->request));
    if (x->request.op == TRANSIT_CREATE) /* as in Vault, encrypting makes no exportable key */
        PL_TRY(transit_flag(&exportable, x->request.body, "exportable"));
    const pl_err e = agent_key_create(out, x->client, x->request.name, type, exportable);
    if (agent_status(e) != PL_AGENT_EXISTS)
        return e;
    agent_detail_clear();
    return agent_key_get(out, x->client, x->request.name);
}

/* A change has succeeded even if the key cannot be described afterwards. */
static pl_err describe_changed(struct transit_exchange *x, struct agent_key *key)
{
    if (describe(x, key) != PL_OK)
        x->data = json_pack("{ss ss}", "name", key->name, "type", key->type->transit);
    return PL_OK;
}

pl_err transit_create(struct transit_exchange *x)
{
    struct agent_key *key PL_CLEANUP(agent_key_put) = NULL;
    PL_TRY(transit_key_ensure(&key, x));
    return describe_changed(x, key);
}

/* Adds a version, or retires those below `min_version` if that is not 0. */
static pl_err rotate(struct transit_exchange *x, uint32_t min_version)
{
    struct agent_key *key PL_CLEANUP(agent_key_put) = NULL;
    struct pl_hsm_result *result PL_CLEANUP(agent_result_free) = NULL;
    struct pl_hsm_result *again PL_CLEANUP(agent_result_free) = NULL;
    const struct pl_hsm_call call = {.op = PL_HSM_ROTATE,
                                     .options = &PL_HSM_OPTIONS(.min_version = min_version)};
    PL_TRY(agent_key_check_manager(x->client, x->request.name));
    PL_TRY(agent_key_get(&key, x->client, x->request.name));
    PL_TRY(agent_call(&result, x->client, key, &call, 1));
    /* That call may only have finished an earlier rotation, which a replica had missed. */
    if (pl_span_is(agent_result_span(result), PL_HSM_CAUGHT_UP))
        PL_TRY(agent_call(&again, x->client, key, &call, 1));
    agent_file_touch(x->client->agent, key->name);
    return describe_changed(x, key);
}

pl_err transit_rotate(struct transit_exchange *x) { return rotate(x, 0); }

pl_err transit_configure(struct transit_exchange *x)
{
    const uint32_t absent = UINT32_MAX;
    uint32_t min_version = absent;
    bool exportable = false;
    PL_TRY(refuse_settings(x->request.body));
    PL_TRY(transit_flag(&exportable, x->request.body, "exportable"));
    if (exportable)
        return agent_explain(PL_FAIL(CALL_ARGUMENT), "exportable is fixed when a key is created");
    PL_TRY(transit_number(&min_version, x->request.body, "min_decryption_version"));
    if (min_version == absent)
        return transit_read(x);
    return rotate(x, min_version ? min_version : 1); /* Vault takes 0 for 1 */
}
