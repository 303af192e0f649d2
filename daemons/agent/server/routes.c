/* The routes of Vault's API outside KV, and the parameters that each takes. */
#include "daemons/agent/server/server.h"

#include <string.h>

/* In a pattern, `@` is the key's name, `*` the argument and `#` all the rest. PUT stands for POST
 * too. */
static const struct route {
    const char *method, *pattern, *operation;
    enum transit_op op;
} routes[] = {
    {"PUT", "transit/encrypt/@", "encrypt", TRANSIT_ENCRYPT},
    {"PUT", "transit/decrypt/@", "decrypt", TRANSIT_DECRYPT},
    {"PUT", "transit/sign/@", "sign", TRANSIT_SIGN},
    {"PUT", "transit/sign/@/*", "sign", TRANSIT_SIGN},
    {"PUT", "transit/verify/@", "verify", TRANSIT_VERIFY},
    {"PUT", "transit/verify/@/*", "verify", TRANSIT_VERIFY},
    {"PUT", "transit/hmac/@", "hmac", TRANSIT_HMAC},
    {"PUT", "transit/hmac/@/*", "hmac", TRANSIT_HMAC},
    {"PUT", "transit/rewrap/@", "rewrap", TRANSIT_REWRAP},
    {"PUT", "transit/datakey/*/@", "datakey", TRANSIT_DATAKEY},
    {"LIST", "transit/keys", "list", TRANSIT_LIST},
    {"GET", "transit/keys/@", "read", TRANSIT_READ},
    {"PUT", "transit/keys/@", "create", TRANSIT_CREATE},
    {"PUT", "transit/keys/@/rotate", "rotate", TRANSIT_ROTATE},
    {"PUT", "transit/keys/@/config", "configure", TRANSIT_CONFIGURE},
    {"PUT", "transit/keys/@/csr", "sign", TRANSIT_CSR},
    {"PUT", "transit/keys/@/set-certificate", "configure", TRANSIT_SET_CERTIFICATE},
    {"GET", "transit/export/public-key/@", "read", TRANSIT_EXPORT_PUBLIC},
    {"GET", "transit/export/public-key/@/*", "read", TRANSIT_EXPORT_PUBLIC},
    {"GET", "transit/export/certificate-chain/@", "read", TRANSIT_EXPORT_CHAIN},
    {"GET", "transit/export/certificate-chain/@/*", "read", TRANSIT_EXPORT_CHAIN},
    {"DELETE", "transit/keys/@", "delete", TRANSIT_DELETE},
    {"PUT", "transit/restore", "restore", TRANSIT_RESTORE},
    {"PUT", "transit/restore/@", "restore", TRANSIT_RESTORE},
    {"PUT", "transit/random", "random", TRANSIT_RANDOM},
    {"PUT", "transit/random/*", "random", TRANSIT_RANDOM},
    {"PUT", "transit/random/platform/*", "random", TRANSIT_RANDOM},
    {"PUT", "transit/hash", "hash", TRANSIT_HASH},
    {"PUT", "transit/hash/*", "hash", TRANSIT_HASH},
    {"GET", "sys/init", "init", TRANSIT_INIT},
    {"GET", "sys/mounts", "mounts", TRANSIT_MOUNTS},
    {"GET", "sys/mounts/#", "mounts", TRANSIT_READ_MOUNT},
    {"PUT", "sys/mounts/#", "mounts", TRANSIT_ENABLE},
    {"GET", "sys/internal/ui/mounts/#", "mounts", TRANSIT_FIND_MOUNT},
    {"GET", "sys/health", "health", TRANSIT_HEALTH},
    {"HEAD", "sys/health", "health", TRANSIT_HEALTH},
    {"GET", "sys/seal-status", "seal-status", TRANSIT_SEAL_STATUS},
    {"GET", "sys/leader", "leader", TRANSIT_LEADER},
    {"GET", "auth/token/lookup-self", "token", TRANSIT_TOKEN_LOOKUP},
    {"PUT", "auth/cert/login", "login", TRANSIT_LOGIN},
    {"PUT", "auth/token/renew-self", "token", TRANSIT_TOKEN_RENEW},
    {"PUT", "auth/token/create", "token", TRANSIT_TOKEN_CREATE},
    {"PUT", "auth/token/revoke-self", "token", TRANSIT_TOKEN_REVOKE},
};

static bool matches(const char *pattern, const char *path, struct pl_span *name,
                    struct pl_span *argument)
{
    for (; *pattern; pattern++) {
        if (*pattern == '#')
            return *path != '\0';
        const bool variable = *pattern == '@' || *pattern == '*';
        const size_t n = variable ? strcspn(path, "/") : *path == *pattern;
        if (n == 0)
            return false;
        if (variable)
            *(*pattern == '@' ? name : argument) = pl_span(path, n);
        path += n;
    }
    return path[strspn(path, "/")] == '\0';
}

pl_err transit_route_read(struct transit_request *out, const char *method, const char *path)
{
    const char *verb = strcmp(method, "POST") == 0 ? "PUT" : method;
    bool known_path = false;
    *out = (struct transit_request){.operation = "unknown"};
    const bool versioned = strncmp(path, "/v1/", 4) == 0;
    for (size_t i = 0; versioned && i < sizeof(routes) / sizeof(*routes); i++) {
        struct pl_span name = {0}, argument = {0};
        if (!matches(routes[i].pattern, path + 4, &name, &argument) ||
            argument.n >= sizeof(out->argument))
            continue;
        known_path = true;
        if (strcmp(verb, routes[i].method) != 0)
            continue;
        out->op = routes[i].op;
        out->operation = routes[i].operation;
        if (argument.n)
            memcpy(out->argument, argument.p, argument.n);
        return name.n ? agent_name_read(out->name, name) : PL_OK;
    }
    return agent_explain(known_path ? PL_FAIL(METHOD) : PL_FAIL(NO_ROUTE), "%.16s %.200s", method,
                         path);
}

#define CIPHER_ITEM "context associated_data nonce reference "
#define SIGNATURE   "batch_input hash_algorithm marshaling_algorithm prehashed signature_algorithm "

static const struct transit_fields of_op[TRANSIT_HMAC + 1] = {
    /* The agent is never a standby or uninitialised, so only two of these codes can apply. */
    [TRANSIT_HEALTH] = {.query = "activecode sealedcode standbyok perfstandbyok standbycode "
                                 "drsecondarycode performancestandbycode uninitcode removedcode "
                                 "haunhealthycode"},
    [TRANSIT_ENABLE] = {.body = "type options", .inner = "options", .members = "version"},
    [TRANSIT_RANDOM] = {.body = "bytes format source"},
    [TRANSIT_HASH] = {.body = "input algorithm format"},
    [TRANSIT_TOKEN_RENEW] = {.body = "increment"},
    [TRANSIT_TOKEN_CREATE] = {.body = "ttl explicit_max_ttl lease renewable no_default_policy "
                                      "type=batch",
                              .refused = "id policies no_parent num_uses period entity_alias"},
    [TRANSIT_LIST] = {.query = "after limit"},
    [TRANSIT_CREATE] = {.body = "type key_size parameter_set derived exportable auto_rotate_period "
                                "deletion_allowed min_encryption_version",
                        .refused = "managed_key_name managed_key_id"},
    [TRANSIT_ROTATE] = {.refused = "managed_key_name managed_key_id"},
    [TRANSIT_CONFIGURE] = {.body = "min_decryption_version min_encryption_version exportable "
                                   "deletion_allowed auto_rotate_period"},
    [TRANSIT_DELETE] = {.refused = "version versions key_version"},
    [TRANSIT_RESTORE] = {.body = "backup export derived hmac_keys force ciphertext context "
                                 "associated_data"},
    [TRANSIT_CSR] = {.body = "csr version"},
    [TRANSIT_SET_CERTIFICATE] = {.body = "certificate_chain version"},
    [TRANSIT_ENCRYPT] = {.body = "batch_input partial_failure_response_code type key_size "
                                 "key_version padding_scheme",
                         .inner = "batch_input",
                         .members = CIPHER_ITEM "plaintext key_version padding_scheme",
                         .refused = "iv"},
    [TRANSIT_DECRYPT] = {.body = "batch_input partial_failure_response_code padding_scheme",
                         .inner = "batch_input",
                         .members = CIPHER_ITEM "ciphertext padding_scheme"},
    [TRANSIT_REWRAP] = {.body = "batch_input key_version decrypt_padding_scheme "
                                "encrypt_padding_scheme",
                        .inner = "batch_input",
                        .members = CIPHER_ITEM "ciphertext key_version decrypt_padding_scheme "
                                               "encrypt_padding_scheme"},
    [TRANSIT_DATAKEY] = {.body = "bits context associated_data nonce key_version padding_scheme"},
    [TRANSIT_SIGN] = {.body = SIGNATURE "key_version salt_length",
                      .inner = "batch_input",
                      .members = "input key_version signature_context reference"},
    [TRANSIT_VERIFY] = {.body = SIGNATURE "algorithm salt_length",
                        .inner = "batch_input",
                        .members = "input signature hmac signature_context reference",
                        .refused = "cmac mac_length"},
    [TRANSIT_HMAC] = {.body = "batch_input algorithm hash_algorithm key_version",
                      .inner = "batch_input",
                      .members = "input key_version reference"},
};

const struct transit_fields *transit_fields_of(enum transit_op op) { return &of_op[op]; }
