/* Private keys that are in memory or held elsewhere. */
#ifndef PL_CLIENT_IDENTITY_SIGNING_KEY_H
#define PL_CLIENT_IDENTITY_SIGNING_KEY_H

#include "crypto/crypto.h"
#include "platform/platform.h"
#include "platform/tls/tls.h"
#include "private/signer.h"

#include <sys/types.h>

/* What signs for a key that is not in memory. */
struct pl_key_holder {
    /* `input` is the message, or for P-256 its SHA-256 unless the holder `hashes` by itself. */
    pl_err (*sign)(void *state, uint8_t out[static 64], struct pl_span input);
    void (*close)(void *state); /* may be NULL */
    void *state;
    bool hashes;
};

struct pl_signing_key {
    struct pl_locked locked;     /* holds a struct pl_priv: the key, or a reference to `signer` */
    struct pl_tls_signer signer; /* the public half, and the way to `holder` */
    struct pl_key_holder holder;
    uint8_t spki[PL_SPKI_MAX], sha256[32];
    size_t spki_n;
    struct pl_wr certificates; /* those in the key's file, in PEM */
    _Atomic bool failed;       /* the holder's last signature */
    /* For sharing, under the lock of client/identity/key.c. */
    struct pl_signing_key *next;
    uint8_t source[32];
    unsigned references;
    pid_t process;
    bool kept;
};

/* pl_signing_key_open(). With `in_memory`, KEY_NOT_IN_FILE for a key in an agent or a token. */
PL_CHECKED pl_err pl_identity_open(struct pl_signing_key **out, struct pl_crypto *c,
                                   const char *name, bool in_memory);

/* The same for a key that is open already, or in a file without a passphrase. For any other key it
 * asks nobody, and fails with IMPORT_PASSPHRASE. */
PL_CHECKED pl_err pl_identity_open_unlocked(struct pl_signing_key **out, struct pl_crypto *c,
                                            const char *name);

/* What `raw` of a reference holds. */
struct pl_key_reference {
    struct pl_tls_signer *signer;
};

/* The key in the form that the functions below take, valid until it is closed. If held elsewhere it
 * is a reference: its type is PL_PUB_NONE, which the functions of crypto/crypto.h refuse. */
const struct pl_priv *pl_signing_priv(const struct pl_signing_key *key);

static inline bool pl_is_reference(const struct pl_priv *key) { return key->type == PL_PUB_NONE; }

/* What a reference refers to; NULL for a key in memory. */
struct pl_tls_signer *pl_signer_of(const struct pl_priv *key);

/* These extend pl_priv_public(), pl_priv_sign() and pl_signed_make() to references. */
PL_CHECKED pl_err pl_any_public(struct pl_crypto *c, struct pl_pub *out, const struct pl_priv *key);
PL_CHECKED pl_err pl_any_sign(struct pl_crypto *c, uint8_t out[static 64],
                              const struct pl_priv *key, struct pl_span message);
PL_CHECKED pl_err pl_any_signed_make(struct pl_crypto *c, struct pl_wr *out,
                                     const struct pl_priv *key, const char *typ,
                                     struct pl_span statement);

#endif
