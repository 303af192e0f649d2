/* Vault's Transit secrets engine. */
#ifndef PL_DAEMONS_AGENT_TRANSIT_H
#define PL_DAEMONS_AGENT_TRANSIT_H

#include "daemons/agent/http/http.h"
#include "daemons/agent/keys/keys.h"
#include "private/deletions.h"

enum { TRANSIT_PLAINTEXT_MAX = 760 * 1024 }; /* so that a request can also hold its ciphertext */
/* Starts, with its NUL, the context of a blob that is not only a request's associated data. */
#define TRANSIT_CONTEXT_MARKER "\0transit context"

static inline bool transit_is_aes(const struct pl_type_row *type)
{
    return pl_type_has(type, PL_OP_WRAP) && !type->public_n;
}

/* ---- request.c: parsing, without I/O. Errors set the thread's detail. ------------------------ */

/* OpenSSL's name of a hash; NULL if Transit has none of this name. */
const char *transit_hash_find(const char *name);

/* One use of a key, as the SDK takes it. */
struct transit_item {
    struct pl_wr data, proof, context;
    struct pl_span derivation, associated;   /* the parts of `context` */
    struct pl_wr envelope, envelope_context; /* of a large text; `data` is then its data key */
    bool older;                              /* it needs a version that came from Vault */
    uint32_t version;     /* of the key; for decryption the one that the ciphertext names */
    uint32_t new_version; /* rewrap */
    bool digest;          /* data is a digest */
    json_t *reference;    /* the client's, which the response repeats */
    pl_err error;         /* unless this is success, `output` is final */
    json_t *output;       /* what the response says of this item */
};

struct transit_items {
    struct transit_item *item;
    size_t n;
    bool batch, jws;
    const char *scheme;      /* of an RSA signature; otherwise NULL */
    const char *hash;        /* OpenSSL's name of that scheme's hash */
    uint32_t salt_bytes;     /* that a PSS signature must have to be valid; 0: any number */
    uint32_t partial_status; /* of a batch in which only some items fail */
};

/* Reads the body of a use of a key of this type. An invalid item of a batch has its own error. Free
 * *out in any case. Parsed JSON is several times larger than its text, so the body of a batch is
 * emptied as it is read. */
PL_CHECKED pl_err transit_items_read(struct transit_items *out, struct transit_request *request,
                                     const struct pl_type_row *type);
/* Frees what an item no longer needs once it has its output. */
void transit_item_drop_input(struct transit_item *item);
/* Records an item's failure with the thread's detail. */
void transit_item_fail(struct transit_item *item, pl_err e);
void transit_items_free(struct transit_items *items);

/* ---- settings.c ------------------------------------------------------------------------------ */

struct transit_settings {
    bool derived, deletion_allowed;
    uint32_t min_encryption_version, rotation_period_s;
    /* Versions 1 to `older` came from Vault and are kept apart. Version v at the key's vaults is
     * version v + older for Transit. */
    uint32_t older;
    uint32_t min_decryption_version; /* for those; the vaults retire the others */
    const char *unfinished; /* the fingerprint of a restore that is; borrowed from `file` */
    json_t *file;           /* NULL if there is none */
};

struct transit_exchange {
    struct agent_client *client;
    const struct transit_http *http;
    struct transit_request request; /* its name is that in the folder, with the prefix */
    const char *prefix;             /* of the mount */
    struct transit_settings settings;
    struct agent_name_lock exclusion;
    unsigned status;
    json_t *data, *auth;            /* the response's members of these names */
    const char *warning[3];         /* static texts, or NULL */
    char caveat[AGENT_CAVEAT_SIZE]; /* a further warning, about a new key; may be "" */
    char ignored[TRANSIT_IGNORED_SIZE];
};

/* Sets the request's name from a name in its mount. NAME_FORM. */
PL_CHECKED pl_err transit_name_key(struct transit_exchange *x, const char *name);
/* Waits until no other request of this agent changes the key's settings, and keeps them out until
 * transit_end_exclusion() or the end of this request. */
void transit_exclusively(struct transit_exchange *x);
void transit_end_exclusion(struct transit_exchange *x);
void transit_settings_free(struct transit_settings *s);
/* Applies deletion_allowed, min_encryption_version and auto_rotate_period, where they are given. */
PL_CHECKED pl_err transit_settings_change(struct transit_settings *s, const json_t *body);
/* x->settings, for the request's key. */
PL_CHECKED pl_err transit_settings_read(struct transit_exchange *x);
PL_CHECKED pl_err transit_settings_write(struct transit_exchange *x);
/* Opens the request's key and reads its settings. Put *out in any case. */
PL_CHECKED pl_err transit_key_open(struct agent_key **out, struct transit_exchange *x);
/* The first and the last step of that, without the check of the key's record between them. */
PL_CHECKED pl_err transit_key_find(struct agent_key **out, const struct transit_exchange *x);
PL_CHECKED pl_err transit_settings_open(struct transit_exchange *x, const struct agent_key *key);
/* Its members are `created`, and `blob` or `key`. NULL unless Vault handed the version over. */
const json_t *transit_older_version(const struct transit_settings *s, uint32_t version);
PL_CHECKED pl_err transit_older_key(struct agent_key **out, const struct transit_exchange *x,
                                    uint32_t version);
/* Rotates the key if its newest version is older than its period. A failure is only logged. */
void transit_rotate_when_due(const struct transit_exchange *x, struct agent_key *key);

/* ---- backup.c -------------------------------------------------------------------------------- */

struct transit_version {
    struct pl_wr key;      /* empty if the version is missing */
    bool is_pem;           /* and not raw */
    struct pl_wr hmac_key; /* empty in an export, and for the type hmac */
    int64_t created_s;
};

struct transit_backup {
    const char *name;
    const struct pl_type_row *type;   /* that the key gets */
    const char *cipher;               /* Vault's type, if it is one that encrypts */
    struct transit_settings settings; /* without a file */
    struct transit_version *version;  /* from version 1 */
    uint32_t versions;
    json_t *document; /* what the texts borrow from */
};

/* Reads the field `backup` or `export` of a body. Free *out in any case. */
PL_CHECKED pl_err transit_backup_read(struct transit_backup *out, const json_t *body);
void transit_backup_free(struct transit_backup *b);

/* ---- restore.c ------------------------------------------------------------------------------- */

/* The length of the name of a key that holds this version, or its HMAC key, for a restored key
 * whose own name has `name_n` bytes. */
size_t transit_part_name_bytes(size_t name_n, uint32_t version);
/* Whether a team's record surely has room for such a key's NAME.transit with so many versions. */
bool transit_versions_fit(size_t versions, size_t name_n, bool signs);

/* ---- hmac.c: the HMAC keys that came from Vault with a key of another type ------------------- */

/* Whether the request is for them. This and the following need x->settings. */
bool transit_hmac_is_wanted(const struct transit_exchange *x);
/* Refuses the HMAC keys of a key that is frozen or deleted, within five seconds of that. */
PL_CHECKED pl_err transit_hmac_check_state(struct agent_key *key);
/* Warns that a change has left the HMAC key in use, if the key has one from Vault. */
void transit_hmac_warn(struct transit_exchange *x);
/* Checks the item's version, and replaces 0 by the last that has an HMAC key. */
PL_CHECKED pl_err transit_hmac_choose(struct transit_item *item, const struct transit_exchange *x);
PL_CHECKED pl_err transit_hmac_key(struct agent_key **out, const struct transit_exchange *x,
                                   uint32_t version);

/* ---- cipher.c. A writer `out` of a function that can fail is set to a new one. --------------- */

size_t transit_cipher_key_bytes(const char *name); /* 0 unless it is one of Vault's ciphers */
/* Encrypts the item's data into its envelope, and replaces it by the data key. */
PL_CHECKED pl_err transit_envelope_seal(struct transit_item *item);
/* Appends the item's ciphertext, given the blob of its data. */
void transit_envelope_join(struct pl_wr *out, const struct transit_item *item, struct pl_span blob);
/* The reverse: leaves only the blob in the item's data. */
PL_CHECKED pl_err transit_envelope_split(struct transit_item *item, const struct agent_key *key);
/* Decrypts the item's envelope, and removes it. */
PL_CHECKED pl_err transit_envelope_open(struct pl_wr *out, struct transit_item *item,
                                        struct pl_span key);
/* Wraps or unwraps the key of an older version. */
PL_CHECKED pl_err transit_older_call(struct pl_hsm_result **out, const struct transit_exchange *x,
                                     struct agent_key *key, enum pl_hsm_op op, uint32_t version,
                                     struct pl_span data);
PL_CHECKED pl_err transit_older_decrypt(struct pl_wr *out, const struct transit_settings *s,
                                        struct pl_span key, const struct transit_item *item);

/* ---- The routes ------------------------------------------------------------------------------ */

/* Finishes what this thread's request has left until its response was sent. It may block. */
void transit_after_response(void);
PL_CHECKED pl_err transit_list(struct transit_exchange *x);
PL_CHECKED pl_err transit_read(struct transit_exchange *x);
PL_CHECKED pl_err transit_create(struct transit_exchange *x);
PL_CHECKED pl_err transit_rotate(struct transit_exchange *x);
PL_CHECKED pl_err transit_configure(struct transit_exchange *x);
PL_CHECKED pl_err transit_delete(struct transit_exchange *x);
PL_CHECKED pl_err transit_restore(struct transit_exchange *x);
PL_CHECKED pl_err transit_export(struct transit_exchange *x);
PL_CHECKED pl_err transit_csr(struct transit_exchange *x);
PL_CHECKED pl_err transit_set_certificate(struct transit_exchange *x);
/* Puts each version's certificate chain into its entry of `versions`. */
PL_CHECKED pl_err transit_show_chain(json_t *versions, const struct transit_exchange *x,
                                     struct agent_key *key);
/* Sets x->data to the description of an open key, whose settings have been read. */
PL_CHECKED pl_err transit_describe(struct transit_exchange *x, struct agent_key *key);
PL_CHECKED pl_err transit_random(struct transit_exchange *x);
PL_CHECKED pl_err transit_hash(struct transit_exchange *x);
PL_CHECKED pl_err transit_describe_changed(struct transit_exchange *x, struct agent_key *key);
PL_CHECKED pl_err transit_type_find(const struct pl_type_row **out, const char *wanted);
PL_CHECKED pl_err transit_use(struct transit_exchange *x);
/* The same with an open key, whose settings have been read. It empties the request's body. */
PL_CHECKED pl_err transit_use_key(struct transit_exchange *x, struct agent_key *key);
/* Opens the request's key, after creating it as the body says if it does not exist. */
PL_CHECKED pl_err transit_key_ensure(struct agent_key **out, struct transit_exchange *x);
/* A JSON string of the bytes in base64, after "vault:vN:" unless the version is 0. */
json_t *transit_encode(struct pl_span bytes, uint32_t version, bool url_safe);

#endif
