/* Shared by the key types. */
#ifndef PL_KEY_INTERNAL_H
#define PL_KEY_INTERNAL_H

#include "crypto/secp256k1.h"
#include "key/type.h"

/* The file of each type in type.def defines pl_functions_NAME. */
#define PL_KEY_TYPE(name, ...) extern const struct pl_type_functions pl_functions_##name;
#include "key/type.def"
#undef PL_KEY_TYPE

/* A type's view of the open key's cache, which starts zeroed. Views consist of bytes only. */
#define PL_KEY_CACHE(view, k)                                                                      \
    (__extension__({                                                                               \
        static_assert(sizeof(view) <= sizeof((k)->cache) && alignof(view) == 1, "cache view");   \
        (view *)(k)->cache;                                                                        \
    }))

void pl_material_set(struct pl_key_material *out, struct pl_span secret, struct pl_span pub);
/* Makes a key that only verifies, without validating its point. KEY_SIZE unless `raw` is a
 * SubjectPublicKeyInfo, KEY_VALUE if that names another curve. */
PL_CHECKED pl_err pl_material_from_spki(struct pl_key_material *out, struct pl_span raw);
/* The export function of types whose secret is what they import. */
PL_CHECKED pl_err pl_export_secret(struct pl_open_key *k, struct pl_wr *out);
/* The given digest, or the SHA-2 hash of the message; either has n bytes. */
PL_CHECKED pl_err pl_signed_digest(struct pl_crypto *c, uint8_t *out, size_t n,
                                   const struct pl_sign_input *in);

/* The schemes of secp256k1, which bip32_seed applies to its children. */
struct pl_bip340_cache {
    uint8_t ready, pair[PL_BIP340_PAIR_BYTES];
};
PL_CHECKED pl_err pl_secp256k1_sign_input(struct pl_crypto *c, uint8_t *out, const uint8_t *priv,
                                          struct pl_bip340_cache *cache,
                                          const struct pl_sign_input *in);
PL_CHECKED pl_err pl_secp256k1_verify_input(struct pl_crypto *c, const uint8_t *pub,
                                            const struct pl_sign_input *in, const uint8_t *sig);

#endif
