/* The versions of a typed key, as a record's `sealed` bytes hold them: newest first, each
 *
 *     be32 number, be64 time of creation, 16 salt, 16 seed, the length of the public bytes and
 * those, be32 length and the secret under AES-256-GCM, with its tag
 *
 * The length of the public bytes is one byte if it is below 255, and else 255 and a be16.
 *
 * The sealing key is HMAC(record key, label || handle || number || salt) and the nonce is zero. The
 * salt is random, so no key seals twice, not even when a rolled-back vault makes a version number
 * again. Everything before the secret's length is associated data.
 *
 * A key that can be rotated ends with version 0, a secret that only its replicas share. A new
 * version of a replicated key follows from that secret, or from the last fresh version
 * (ops/fresh.h), and from the version's seed, which is otherwise zero. So every replica makes a
 * routine rotation by itself, and no material passes between them.
 */
#ifndef PL_VAULT_VERSIONS_H
#define PL_VAULT_VERSIONS_H

#include "vault/version_limits.h"
#include "vault/vault.h"

enum {
    VERSION_SALT_BYTES = 16,
    VERSION_SEED_BYTES = 16,
    REPLICA_SECRET = 0, /* its number */
    REPLICA_SECRET_BYTES = 32,
    SEALED_MAX = 256 * 1024, /* the material of one record: a share, or all versions of a key */
};

/* Spans borrow the record. */
struct key_version {
    uint32_t number;
    int64_t created_s;
    const uint8_t *salt, *seed; /* to seal, a NULL seed is zeros */
    struct pl_span pub, header, sealed;
};

/* Reads the next version; false after the last. */
bool pl_version_next(struct pl_rd *in, struct key_version *out);
/* KEY_VERSION if `all` has no version of this number. */
PL_CHECKED pl_err pl_version_find(struct key_version *out, struct pl_span all, uint32_t number);
size_t pl_version_secret_bytes(const struct key_version *v);

/* Where a version is sealed. */
struct version_seal {
    struct pl_crypto *crypto;
    const struct pl_vault_keys *keys;
    const uint8_t *handle;
};
/* Appends a version with the number, time, salt and public bytes of `v`. */
PL_CHECKED pl_err pl_version_seal(struct pl_wr *out, const struct version_seal *at,
                                  const struct key_version *v, struct pl_span secret);
/* `out` holds pl_version_secret_bytes(v). */
PL_CHECKED pl_err pl_version_open(uint8_t *out, const struct version_seal *at,
                                  const struct key_version *v);
/* Appends all versions, sealed for another vault. `secrets` is scratch space. */
PL_CHECKED pl_err pl_versions_reseal(struct pl_wr *out, const struct version_seal *to,
                                     const struct version_seal *from, struct pl_span all,
                                     struct pl_arena *secrets);

#endif
