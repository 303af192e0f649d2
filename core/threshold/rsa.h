/* Threshold RSA signatures. The private exponent is the sum of integer parts, less a public
 * remainder D. There is one part for each subkey of subkeys.h, with the same holders, so any k
 * members have all parts. A member raises the encoded message to each of its parts, and the client
 * multiplies the powers. docs/review/SOUNDNESS.md gives the sources and the argument.
 *
 *     part          HKDF-SHA-256(the subkey's seed, no salt, "pleiad rsa part 1"), 16 bytes longer
 *                   than N, with its highest bit set
 *     sharing       N || be32(e) || D, which is 17 bytes longer than N
 *     public bytes  sharing || the dealer's vault id, or zeros || the hash of each subkey
 *     announcement  public bytes || g to the power of each part
 *     g             0x00 || HKDF-SHA-256(public bytes, no salt, "pleiad rsa check 1"), as long as N
 *
 * Numbers are big endian. The dealer has the whole key while it deals. */
#ifndef PL_THRESHOLD_RSA_H
#define PL_THRESHOLD_RSA_H

#include "key/type.h"
#include "threshold/subkeys.h"

enum {
    PL_RSA_DEALER_BYTES = 32,
    PL_RSA_OPERATION_BYTES = 16,
    PL_RSA_POWERS_MAX = PL_SUBKEYS_MAX * PL_RSA_BYTES_MAX, /* bytes in a member's answer */
    PL_RSA_COMMITMENT_BYTES = 2 + PL_SHA512_BYTES,
};

static inline bool pl_type_is_rsa(enum pl_key_type type)
{
    return pl_type_row(type)->family == PL_FAMILY_RSA;
}

/* The sizes of one key, and who holds which part. */
struct pl_rsa_shape {
    const struct pl_type_row *row;
    unsigned k, n;
    struct pl_subkey_layout layout;
};
/* THRESHOLD_TYPE, SUBKEY_PARAMS. */
PL_CHECKED pl_err pl_rsa_shape(struct pl_rsa_shape *out, enum pl_key_type type, unsigned k,
                               unsigned n);

size_t pl_rsa_sharing_bytes(const struct pl_type_row *row);
size_t pl_rsa_public_bytes(const struct pl_type_row *row, unsigned subkeys);
size_t pl_rsa_announcement_bytes(const struct pl_rsa_shape *s);

/* ---- Dealing -------------------------------------------------------------------------------- */

/* Appends the announcement for an RSAPrivateKey. `seeds` is secret, and has PL_SUBKEY_SEED_BYTES of
 * fresh entropy for each subkey. KEY_VALUE if the key is not of this type, or cannot sign. */
PL_CHECKED pl_err pl_rsa_deal(struct pl_crypto *c, struct pl_wr *out, const struct pl_rsa_shape *s,
                              struct pl_span private_key, const uint8_t *seeds,
                              const uint8_t dealer[static PL_RSA_DEALER_BYTES]);
/* Appends those of all the seeds that a member holds. */
void pl_rsa_seeds_of(struct pl_wr *out, const struct pl_rsa_shape *s, const uint8_t *seeds,
                     unsigned member);
/* What the terms of an import say of its announcement: k, n and the SHA-512. */
PL_CHECKED pl_err pl_rsa_commit(struct pl_crypto *c, uint8_t out[static PL_RSA_COMMITMENT_BYTES],
                                const struct pl_rsa_shape *s, struct pl_span announcement);
/* A member's check. DKG_DEALING unless the announcement names this dealer and its powers combine to
 * the e-th root of g. DKG_SHARE unless the member's seeds give their hashes and powers. */
PL_CHECKED pl_err pl_rsa_accept(struct pl_crypto *c, const struct pl_rsa_shape *s,
                                struct pl_span announcement,
                                const uint8_t dealer[static PL_RSA_DEALER_BYTES], unsigned member,
                                struct pl_span seeds);

/* ---- Signing -------------------------------------------------------------------------------- */

/* Encodes a message or digest into row->signature_n bytes (RFC 8017, 9.1.1 and 9.2). All members
 * need the same PSS salt, so it is the start of h1 || h2 || ..., where h1 is the scheme's hash of
 * "pleiad pss salt 1" || operation || digest, and each further block is the hash of the one before.
 * SIGN_SCHEME, DIGEST_SIZE. */
PL_CHECKED pl_err pl_rsa_encode_input(struct pl_crypto *c, uint8_t *out,
                                      const struct pl_type_row *row, const struct pl_sign_input *in,
                                      const uint8_t operation[static PL_RSA_OPERATION_BYTES]);

/* Appends `encoded` to the power of each seed's part. A member must have computed `encoded` itself,
 * and must take the modulus from its own record: otherwise it would decrypt, or reveal its parts.
 */
PL_CHECKED pl_err pl_rsa_powers(struct pl_crypto *c, struct pl_wr *out, struct pl_span modulus,
                                const uint8_t *encoded, struct pl_span seeds);

/* Makes a signature from the members' powers, with an empty span for one that has not answered. It
 * looks for k members that agree on the parts that they share, and whose signature verifies.
 * `faulty` then receives the members that differ from them. That is exact unless two of those k
 * collude. THRESHOLD_FEW with fewer than k answers, and THRESHOLD_PART if no k of them will do. */
PL_CHECKED pl_err pl_rsa_combine(uint8_t *signature, pl_member_set *faulty,
                                 const struct pl_rsa_shape *s, struct pl_span sharing,
                                 const uint8_t *encoded,
                                 const struct pl_span answers[static PL_MEMBERS_MAX]);

#endif
