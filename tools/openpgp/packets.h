/* Writes the few OpenPGP packets (RFC 9580) of a version 4 signing key and its signatures. The
 * libraries for OpenPGP cannot sign with a key that they do not hold. Nothing here reads packets.
 */
#ifndef PL_TOOLS_OPENPGP_PACKETS_H
#define PL_TOOLS_OPENPGP_PACKETS_H

#include "crypto/crypto.h"
#include "key/key.h"

/* The time of creation is part of a fingerprint, and replicas do not agree on one. Every key
 * that did not come from OpenPGP therefore claims this time, 2024-01-01T00:00:00Z, and so does its
 * self-signature. */
#define OPENPGP_CREATED_S UINT32_C(1704067200)

enum openpgp_kind { OPENPGP_BINARY = 0x00, OPENPGP_TEXT = 0x01, OPENPGP_USER_ID = 0x13 };

/* One signature while it is made. */
struct openpgp {
    const struct pl_type_row *row;
    struct pl_wr key;    /* the body of the public key's packet */
    struct pl_wr hashed; /* the part of the signature's packet that is signed */
    uint8_t fingerprint[PL_SHA1_BYTES], digest[PL_SHA512_BYTES];
    uint32_t created_s;
    size_t digest_n;
    struct pl_hash *hash; /* feed it the signed data */
};

/* `raw` is the public key as PL_HSM_RAW. FORMAT_TYPE for a type that OpenPGP lacks. */
PL_CHECKED pl_err openpgp_begin(struct openpgp *s, const struct pl_type_row *row,
                                struct pl_span raw, uint32_t created_s);
/* Hashes the key and a user id, as the data of a self-signature. */
PL_CHECKED pl_err openpgp_hash_user_id(struct openpgp *s, struct pl_span user_id);
/* Ends the data and sets s->digest. Ed25519 signs that as its message. */
PL_CHECKED pl_err openpgp_digest(struct openpgp *s, enum openpgp_kind kind, uint32_t time_s);
/* Appends the packets of the key and the user id. */
void openpgp_write_key(struct pl_wr *out, const struct openpgp *s, struct pl_span user_id);
/* Appends the signature's packet. */
void openpgp_write_signature(struct pl_wr *out, const struct openpgp *s, struct pl_span raw);
void openpgp_armor(struct pl_wr *out, const char *label, struct pl_span packets);
void openpgp_free(struct openpgp *s);

#endif
