/* What the files behind include/pleiad/logins.h share. A document stays in its canonical text. */
#ifndef PL_CLIENT_LOGINS_LOGINS_H
#define PL_CLIENT_LOGINS_LOGINS_H

#include "client/base/common.h"
#include "pleiad/logins.h"
#include "policy/jwt.h"

#include <pthread.h>

enum {
    LOGIN_NAME_SIZE = 64,
    LOGIN_TEXT_SIZE = 256,
    LOGIN_MOUNTS_MAX = 32,
    LOGIN_DEFAULT_TTL_S = 3600,
    LOGIN_ANCESTORS_MAX = 8,
};

#define LOGIN_REFUSED(...) pl_hsm_explain(PL_FAIL(DENIED), __VA_ARGS__)

struct login_mount {
    char name[LOGIN_NAME_SIZE];
    struct pl_span text;
    struct pl_issuers keys;   /* under the lock of pl_logins; none until they are fetched */
    int64_t fetched_ms;       /* likewise */
    pthread_mutex_t fetching; /* is taken before that lock */
    int64_t fetch_after_ms;   /* under `fetching` */
};

struct pl_logins {
    pthread_mutex_t lock; /* guards `crypto` */
    struct pl_crypto *crypto;
    uint8_t team[32];
    char name[LOGIN_NAME_SIZE];
    struct pl_wr approved;     /* the document as the roster has it */
    struct pl_wr document;     /* without the escapes of platform/marks.h */
    struct pl_wr agents;       /* a vec with the SubjectPublicKeyInfo of each */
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
/* A role's `ttl`; 0 if it is invalid. */
int64_t pl_login_ttl_s(struct pl_span value);
/* Reads a JWK Set, or its array, as that of the mount's issuer. Free *out in any case. */
PL_CHECKED pl_err pl_login_keys_read(struct pl_issuers *out, struct pl_crypto *c,
                                     struct pl_span mount, struct pl_span keys);

/* ---- roster.c -------------------------------------------------------------------------------- */

/* Gives logins that were opened without a team a document. */
PL_CHECKED pl_err pl_logins_load(struct pl_logins *l, struct pl_span document);

/* ---- issuer.c -------------------------------------------------------------------------------- */

/* Verifies a JWT's signature, issuer, audience and times. Call it without the lock. */
PL_CHECKED pl_err pl_login_verify(struct pl_logins *l, struct login_mount *m, const char *audience,
                                  struct pl_span jwt);

/* ---- token.c --------------------------------------------------------------------------------- */

struct login_mount *pl_login_mount(struct pl_logins *l, const char *name); /* or NULL */
/* The entry of a role's `secret_ids` whose member has this text; empty if there is none. */
struct pl_span pl_login_secret_entry(struct pl_span role, const char *member, const char *text);
/* Completes a token whose names are set, and signs it. It ends after ttl_s, or at t->expires_s if
 * that is earlier. Call it without the lock. */
PL_CHECKED pl_err pl_login_issue(struct pl_hsm_result **out, struct pl_logins *l,
                                 struct login_token *t, int64_t ttl_s);

#endif
