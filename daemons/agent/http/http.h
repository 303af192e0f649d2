/* What Transit, KV and the logins share of HashiCorp Vault's HTTP API. */
#ifndef PL_DAEMONS_AGENT_HTTP_H
#define PL_DAEMONS_AGENT_HTTP_H

#include "daemons/agent/clients/clients.h"

enum {
    TRANSIT_BODY_MAX = 1 << 20,
    TRANSIT_RESPONSE_MAX = 16 << 20,
    TRANSIT_NO_CONTENT = 204,
    TRANSIT_IGNORED_SIZE = 256,
    TRANSIT_ITEMS_MAX = 4096,
    /* A parsed value takes a hundred times as much memory as its shortest text, and more if it is
     * an object or an array. */
    TRANSIT_VALUES_MAX = 8 * TRANSIT_ITEMS_MAX,
    TRANSIT_CONTAINERS_MAX = TRANSIT_ITEMS_MAX + 64,
};
#define TRANSIT_TOO_LARGE    "the request body is larger than 1 MiB, or for a login 16 KiB"
#define TRANSIT_INVALID(...) agent_explain(PL_FAIL(CALL_ARGUMENT), __VA_ARGS__)

enum transit_op {
    TRANSIT_UNKNOWN,
    TRANSIT_HEALTH,
    TRANSIT_SEAL_STATUS,
    TRANSIT_LEADER,
    TRANSIT_INIT,
    TRANSIT_MOUNTS,
    TRANSIT_READ_MOUNT,
    TRANSIT_FIND_MOUNT,
    TRANSIT_ENABLE,
    TRANSIT_RANDOM,
    TRANSIT_HASH,
    TRANSIT_TOKEN_LOOKUP,
    TRANSIT_TOKEN_RENEW,
    TRANSIT_TOKEN_CREATE,
    TRANSIT_TOKEN_REVOKE,
    TRANSIT_LOGIN,
    TRANSIT_LIST,
    TRANSIT_READ,
    TRANSIT_CREATE,
    TRANSIT_ROTATE,
    TRANSIT_CONFIGURE,
    TRANSIT_DELETE,
    TRANSIT_RESTORE,
    TRANSIT_EXPORT_PUBLIC,
    TRANSIT_EXPORT_CHAIN,
    TRANSIT_CSR,
    TRANSIT_SET_CERTIFICATE,
    TRANSIT_ENCRYPT,
    TRANSIT_DECRYPT,
    TRANSIT_REWRAP,
    TRANSIT_DATAKEY,
    TRANSIT_SIGN,
    TRANSIT_VERIFY,
    TRANSIT_HMAC,
};

struct transit_http {
    const char *method, *path; /* the path is percent-decoded */
    const char *name_space;    /* NULL if absent; routes see "" or a prefix such as "prod/" */
    const char *token;         /* "" if absent */
    const char *after, *limit, *version, *depth; /* from the query; NULL if absent */
    const char *content_type;                    /* likewise, of the header */
    json_t *query; /* NULL, or its parameters as strings; null for one with conflicting values */
    struct pl_span body;
};

struct transit_response {
    unsigned status; /* 0: 200 */
    json_t *body;
    struct pl_wr text; /* instead of `body`, if that is NULL */
};

struct transit_request {
    enum transit_op op;
    const char *operation;          /* for the log */
    char name[PL_HSM_NAME_MAX + 1]; /* of the key; "" for a route without one */
    char argument[32];              /* in the path: a hash, a datakey's kind, or a version */
    json_t *body;                   /* an object; NULL when the request has none */
};

/* ---- json.c. Errors set the thread's detail. ------------------------------------------------- */

PL_CHECKED pl_err transit_body_read(struct transit_request *request, struct pl_span text);
/* A body without its byte order mark and the space around it. */
struct pl_span transit_json_text(struct pl_span body);
/* Parses a body with these further flags of jansson's. *out stays NULL if it is empty. */
PL_CHECKED pl_err transit_json_read(json_t **out, struct pl_span body, size_t flags);
/* Appends compact JSON. False if it does not fit. */
bool transit_json_write(struct pl_wr *out, const json_t *value);

/* A field of an object; NULL if it is absent, null or "". */
const json_t *transit_field(const json_t *object, const char *field);
/* Fields of an object. They leave *out as it is when the field is absent, null or "". Numbers and
 * booleans may be strings, as the `vault` command sends them, and a boolean may be 0 or 1. */
PL_CHECKED pl_err transit_text(const char **out, const json_t *object, const char *field);
PL_CHECKED pl_err transit_number(uint32_t *out, const json_t *object, const char *field);
PL_CHECKED pl_err transit_flag(bool *out, const json_t *object, const char *field);
/* Seconds, or a text such as "36h" or "1h30m". */
PL_CHECKED pl_err transit_duration(uint32_t *out_s, const json_t *object, const char *field);
/* Base64, into a new writer unless it is empty. */
PL_CHECKED pl_err transit_bytes(struct pl_wr *out, const json_t *object, const char *field,
                                bool required);
PL_CHECKED pl_err transit_decode(struct pl_wr *out, const char *text, const char *field,
                                 bool url_safe);
/* Refuses a JSON text that would take too much memory to parse. */
PL_CHECKED pl_err transit_check_value_count(struct pl_span json);

/* ---- response.c ------------------------------------------------------------------------------ */

/* Appends compact JSON, or null for NULL. */
void transit_write_or_null(struct pl_wr *out, const json_t *value);
/* Write a successful response around the value of `data`, except for its closing brace. The
 * warnings and `auth` may be NULL. */
void transit_write_before_data(struct pl_wr *out, uint64_t lease_s);
void transit_write_after_data(struct pl_wr *out, const json_t *warnings, const json_t *auth);
/* The response for an error with the thread's detail. */
struct transit_response transit_failure(pl_err e);

/* ---- fields.c -------------------------------------------------------------------------------- */

/* The parameters of a route, as names with spaces between them. NAME=VALUE stands only for that
 * value, and * for every name. */
struct transit_fields {
    const char *query, *body;
    /* A field that is an object or a list of objects, and their members. The members of
     * `batch_input` are fields of a body that lacks it. */
    const char *inner, *members;
    const char *refused; /* anywhere in the request, because ignoring them changes its meaning */
};

/* Refuses a request, or lists the names of the parameters that its route will ignore. A parameter
 * that is empty, zero or false counts as absent. */
PL_CHECKED pl_err transit_fields_check(char ignored[static TRANSIT_IGNORED_SIZE],
                                       const struct transit_fields *f,
                                       const struct transit_http *http, json_t *body);
/* Adds a field of the body to that list, unless it counts as absent. */
void transit_field_ignore(char ignored[static TRANSIT_IGNORED_SIZE], json_t *body,
                          const char *name);
/* A response's warning about that list; NULL if it is empty. */
json_t *transit_ignored_warning(const char *ignored);
/* For a response without a body. No other list is logged: a name may be a misplaced secret. */
void transit_log_ignored(const struct agent_client *c, const char *operation, const char *ignored);

#endif
