/* The subset of HashiCorp Vault's HTTP API that the agent serves. */
#ifndef PL_DAEMONS_AGENT_TRANSIT_H
#define PL_DAEMONS_AGENT_TRANSIT_H

#include "daemons/agent/internal.h"

enum {
    TRANSIT_BODY_MAX = 1 << 20,
    TRANSIT_ITEMS_MAX = 4096,
    /* A parsed value takes a hundred times as much memory as its shortest text, and more if it is
     * an object or an array. */
    TRANSIT_VALUES_MAX = 8 * TRANSIT_ITEMS_MAX,
    TRANSIT_CONTAINERS_MAX = TRANSIT_ITEMS_MAX + 64,
};
#define TRANSIT_TOO_LARGE "the request body is larger than 1 MiB"

enum transit_op {
    TRANSIT_UNKNOWN,
    TRANSIT_HEALTH,
    TRANSIT_SEAL_STATUS,
    TRANSIT_LEADER,
    TRANSIT_TOKEN_LOOKUP,
    TRANSIT_TOKEN_RENEW,
    TRANSIT_LIST,
    TRANSIT_READ,
    TRANSIT_CREATE,
    TRANSIT_ROTATE,
    TRANSIT_CONFIGURE,
    TRANSIT_ENCRYPT,
    TRANSIT_DECRYPT,
    TRANSIT_REWRAP,
    TRANSIT_DATAKEY,
    TRANSIT_SIGN,
    TRANSIT_VERIFY,
    TRANSIT_HMAC,
};

/* ---- transit_request.c: parsing, without I/O. Errors set the thread's detail. ---------------- */

struct transit_request {
    enum transit_op op;
    const char *operation;          /* for the log */
    char name[PL_HSM_NAME_MAX + 1]; /* of the key; "" for a route without one */
    char argument[32];              /* a further segment of the path: a hash, or a datakey's kind */
    json_t *body;                   /* an object; NULL when the request has none */
};

/* `method` is "LIST" for a GET with ?list=true. NO_ROUTE, METHOD, NAME_FORM. */
PL_CHECKED pl_err transit_route_read(struct transit_request *out, const char *method,
                                     const char *path);
PL_CHECKED pl_err transit_body_read(struct transit_request *request, struct pl_span text);

/* Fields of an object. They leave *out as it is when the field is absent, null or "". Numbers and
 * booleans may be strings, as the `vault` command sends them. */
PL_CHECKED pl_err transit_text(const char **out, const json_t *object, const char *field);
PL_CHECKED pl_err transit_number(uint32_t *out, const json_t *object, const char *field);
PL_CHECKED pl_err transit_flag(bool *out, const json_t *object, const char *field);

/* One use of a key, as the SDK takes it. */
struct transit_item {
    struct pl_wr data, proof, context;
    uint32_t version;     /* of the key; for decryption the one that the ciphertext names */
    uint32_t new_version; /* rewrap */
    bool digest;          /* data is a digest */
    json_t *reference;    /* borrowed from the body */
    pl_err error;         /* unless this is success, `output` is final */
    json_t *output;       /* what the response says of this item */
};

struct transit_items {
    struct transit_item *item;
    size_t n;
    bool batch, jws;
    const char *scheme;      /* of an RSA signature; otherwise NULL */
    uint32_t partial_status; /* of a batch in which only some items fail */
};

/* Reads the body of a use of a key of this type. An invalid item of a batch has its own error. Free
 * *out in any case. */
PL_CHECKED pl_err transit_items_read(struct transit_items *out,
                                     const struct transit_request *request,
                                     const struct pl_type_row *type);
/* Records an item's failure with the thread's detail. */
void transit_item_fail(struct transit_item *item, pl_err e);
void transit_items_free(struct transit_items *items);

/* ---- transit.c, transit_keys.c, transit_use.c ------------------------------------------------ */

struct transit_response {
    unsigned status; /* 0: 200 */
    json_t *body;
};

struct transit_exchange {
    struct agent_client *client;
    struct transit_request request;
    unsigned status;
    json_t *data; /* the response's member `data` */
};

/* Whether a request is for sys/, which needs no token. */
bool transit_is_public(const char *path);
struct transit_response transit_respond(struct agent_client *c, const char *method,
                                        const char *path, struct pl_span body);
/* The response for an error with the thread's detail. */
struct transit_response transit_failure(pl_err e);

PL_CHECKED pl_err transit_list(struct transit_exchange *x);
PL_CHECKED pl_err transit_read(struct transit_exchange *x);
PL_CHECKED pl_err transit_create(struct transit_exchange *x);
PL_CHECKED pl_err transit_rotate(struct transit_exchange *x);
PL_CHECKED pl_err transit_configure(struct transit_exchange *x);
PL_CHECKED pl_err transit_use(struct transit_exchange *x);
/* Opens the request's key, after creating it as the body says if it does not exist. */
PL_CHECKED pl_err transit_key_ensure(struct agent_key **out, struct transit_exchange *x);
/* A JSON string of the bytes in base64, after "vault:vN:" unless the version is 0. */
json_t *transit_encode(struct pl_span bytes, uint32_t version, bool url_safe);

#endif
