/* What the files behind include/private/logins.h share. A document stays in its canonical text. */
#ifndef PL_CLIENT_LOGINS_LOGINS_H
#define PL_CLIENT_LOGINS_LOGINS_H

#include "client/base/common.h"
#include "policy/jose.h"
#include "private/logins.h"

#include <pthread.h>

enum {
    LOGIN_NAME_SIZE = 64,
    LOGIN_TEXT_SIZE = 256,
    LOGIN_MOUNTS_MAX = 32,
    LOGIN_DEFAULT_TTL_S = 3600,
    LOGIN_ANCESTORS_MAX = 8,
};

#define LOGIN_REFUSED(...) pl_hsm_explain(PL_FAIL(DENIED), __VA_ARGS__)

#define LOGIN_WORD_CHARACTERS "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789._-"

struct login_listener {
    pl_logins_warning *warn; /* may be NULL */
    void *arg;
};

struct login_keys {
    struct login_key *key;
    size_t n;
    bool has_private; /* an entry that was skipped has a private key */
};

struct login_jwt {
    const struct login_algorithm *algorithm;
    char kid[LOGIN_TEXT_SIZE];
    struct pl_span input;  /* what is signed; borrowed from the JWT's text */
    struct pl_span claims; /* a valid JSON object in `room` */
    size_t signature_n;
    uint8_t signature[PL_RSA_BYTES_MAX], room[PL_TOKEN_TEXT];
};

/* The members of an object, sorted by a key. Zeroed: empty. */
struct login_index {
    struct login_entry {
        char *key;
        char name[LOGIN_NAME_SIZE];
        struct pl_span value;
    } *entry;
    size_t n;
};

struct login_mount {
    char name[LOGIN_NAME_SIZE];
    struct pl_span text;      /* which has no roles, so that reading it takes no longer with many */
    struct pl_wr settings;    /* holds `text` */
    struct login_index roles; /* by name */
    struct login_index by_login; /* the same by their role_id, or by name if they have none */
    struct login_keys keys;      /* under the lock of pl_logins; none until they are fetched */
    int64_t fetched_ms;          /* likewise */
    pthread_mutex_t fetching;    /* is taken before that lock */
    int64_t fetch_after_ms;      /* under `fetching` */
    uint8_t set_sha256[32];      /* likewise, of the text that was fetched last */
};

struct pl_logins {
    pthread_mutex_t lock; /* guards `crypto` */
    struct pl_crypto *crypto;
    uint8_t team[32];
    char name[LOGIN_NAME_SIZE];
    struct pl_wr approved; /* the document as the roster has it */
    struct pl_wr document; /* without the escapes of platform/marks.h */
    unsigned version;      /* of the document */
    struct login_listener listener;
    struct pl_wr agents;       /* a vec with the SubjectPublicKeyInfo of each */
    struct pl_wr suspended;    /* likewise, each followed by a vec that names its suspension */
    const struct pl_priv *key; /* of this agent */
    struct pl_pub pub;
    struct pl_locked random_key; /* holds `key` if there is no team */
    struct login_mount mount[LOGIN_MOUNTS_MAX];
    size_t mounts;
};

struct login_token {
    char mount[LOGIN_NAME_SIZE], role[LOGIN_NAME_SIZE]; /* "": `subject` names a parent */
    char subject[LOGIN_TEXT_SIZE];
    uint8_t conditions[32], accessor[8];
    int64_t issued_s, expires_s;
    /* Digests of the keys of the other agents that signed its ancestors. */
    uint8_t ancestor[LOGIN_ANCESTORS_MAX][32];
    size_t ancestors;
    uint8_t signer[32]; /* the same digest of its own signer, once it has been read */
};

/* ---- document.c ------------------------------------------------------------------------------ */

/* JSON_VALUE, with the place and the cause. */
PL_CHECKED pl_err pl_logins_validate(struct pl_crypto *c, struct pl_span document);
bool pl_login_is_name(const char *name);
/* Decodes a JSON string, and returns `out`. Anything else, or a longer one, gives "". */
const char *pl_login_text(char out[static LOGIN_TEXT_SIZE], struct pl_span value);
/* The same for a member that may be absent or null. False if it is anything else. */
bool pl_login_optional_text(char out[static LOGIN_TEXT_SIZE], struct pl_span object,
                            const char *member);
/* The document's version; 0 if this release does not read it. */
unsigned pl_login_version(struct pl_span document);
/* A role's `ttl`; 0 if it is invalid. */
int64_t pl_login_ttl_s(struct pl_span value);

/* ---- index.c --------------------------------------------------------------------------------- */

/* Indexes an object, which may be empty or invalid. The key of each value is its member `by`, or
 * its name if `by` is NULL or that is no string. *out borrows from the object. Free it in any case.
 */
PL_CHECKED pl_err pl_login_index(struct login_index *out, struct pl_span object, const char *by);
void pl_login_index_free(struct login_index *index);
const struct login_entry *pl_login_find(const struct login_index *index, struct pl_span key);
bool pl_login_is_repeated(const struct login_index *index, struct pl_span key);
/* Appends the object with this member, or without it if the value is empty. An object without
 * members is written as nothing. */
PL_CHECKED pl_err pl_login_with_member(struct pl_wr *out, struct pl_span object, const char *name,
                                       struct pl_span value);

/* ---- patterns.c ------------------------------------------------------------------------------ */

/* Why version 2 has no such pattern of keys or paths, or NULL. It has at most 255 bytes. */
const char *pl_login_pattern_fault(const char *pattern, bool is_path);

/* ---- keys.c ---------------------------------------------------------------------------------- */

const struct login_algorithm *pl_login_algorithm(const char *name); /* or NULL */
bool pl_login_is_public_key(struct pl_span jwk);
/* Adds the usable keys of a JWK Set, or of its array, to *out, and tells the listener of the other
 * entries. It reads the mount's name and text. Free *out in any case. JSON_*. */
PL_CHECKED pl_err pl_login_keys_read(struct login_keys *out, struct pl_crypto *c,
                                     const struct login_mount *m, struct pl_span set,
                                     struct login_listener listener);
void pl_login_keys_free(struct login_keys *keys);
/* Tries the keys that have the JWT's kid, or all if it has none. JWT_KEY, JWT_ALG, JWT_SIGNATURE.
 */
PL_CHECKED pl_err pl_login_keys_verify(const struct login_keys *keys, struct pl_crypto *c,
                                       const struct login_jwt *jwt);

/* ---- jwt.c ----------------------------------------------------------------------------------- */

/* Decodes a JWT for a document of this version, and checks its header. It verifies nothing. */
PL_CHECKED pl_err pl_login_jwt_read(struct login_jwt *out, struct pl_span text, unsigned version);
PL_CHECKED pl_err pl_login_jwt_check_time(const struct login_jwt *jwt, int64_t now_s);
bool pl_login_jwt_is_for(const struct login_jwt *jwt, const char *audience);
/* Gives the subject of a bearer token. JWT_HOLDER, JWT_CLAIM. */
PL_CHECKED pl_err pl_login_jwt_subject(char out[static LOGIN_TEXT_SIZE],
                                       const struct login_jwt *jwt);

/* ---- claims.c -------------------------------------------------------------------------------- */

/* Matches a JWT's claims with those of the token's role. DENIED. */
PL_CHECKED pl_err pl_login_match_claims(const struct login_token *t, struct pl_span bound,
                                        struct pl_span claims, unsigned version);
/* Shortens the token's subject to NAMESPACE/NAME, and matches it with the role's list. DENIED. */
PL_CHECKED pl_err pl_login_match_account(struct login_token *t, struct pl_span accounts);

/* ---- roster.c -------------------------------------------------------------------------------- */

/* Gives logins that were opened without a team a document. */
PL_CHECKED pl_err pl_logins_load(struct pl_logins *l, struct pl_span document);

/* ---- issuer.c -------------------------------------------------------------------------------- */

/* Verifies a JWT's signature with the mount's keys, which it may fetch. Call it without the lock.
 */
PL_CHECKED pl_err pl_login_verify(struct pl_logins *l, struct login_mount *m,
                                  const struct login_jwt *jwt);

/* ---- token.c --------------------------------------------------------------------------------- */

struct login_mount *pl_login_mount(struct pl_logins *l, const char *name); /* or NULL */
/* The entry of a role's `secret_ids` whose member has this text; empty if there is none. */
struct pl_span pl_login_secret_entry(struct pl_span role, const char *member, const char *text);
/* Completes a token whose names are set, and signs it. It ends after ttl_s, or at t->expires_s if
 * that is earlier. Call it without the lock. */
PL_CHECKED pl_err pl_login_issue(struct pl_hsm_result **out, struct pl_logins *l,
                                 struct login_token *t, int64_t ttl_s);

#endif
