/* The parts of OpenPGP (RFC 4880) that neither librnp nor GPGME offers: packet boundaries, armor
 * without a checksum, keys made from a given seed, and changes to unauthenticated key ids. With one
 * exception below, those libraries do all cryptography on messages. Malformed input gives
 * PGP_FORMAT. */
#ifndef PL_LOCKSMITH_PACKETS_H
#define PL_LOCKSMITH_PACKETS_H

#include "integrations/locksmith/derive.h"

enum pl_pgp_tag {
    PL_PGP_PKESK = 1,
    PL_PGP_SIGNATURE = 2,
    PL_PGP_SECRET_KEY = 5,
    PL_PGP_PUBLIC_KEY = 6,
    PL_PGP_SECRET_SUBKEY = 7,
    PL_PGP_USER_ID = 13,
    PL_PGP_PUBLIC_SUBKEY = 14,
    PL_PGP_USER_ATTRIBUTE = 17,
    PL_PGP_SEIPD = 18,
};
enum { PL_PGP_KEY_ID_BYTES = 8, PL_PGP_FINGERPRINT_BYTES = 20, PL_PGP_FINGERPRINT_TEXT = 41 };

struct pl_pgp_packet {
    unsigned tag;
    struct pl_span whole; /* with its header */
    struct pl_span body;  /* only the first part if the packet has partial lengths */
};

/* Removes the first packet from *rest. */
PL_CHECKED pl_err pl_pgp_packet(struct pl_pgp_packet *out, struct pl_span *rest);
void pl_pgp_put_packet(struct pl_wr *out, enum pl_pgp_tag tag, struct pl_span body);
/* Removes the first certificate from *rest. HOLDER_CERT if it contains a secret key. */
PL_CHECKED pl_err pl_pgp_next_cert(struct pl_span *out, struct pl_span *rest);
/* The first certificate of a binary keyring whose primary key has this fingerprint, in
 * hex; empty if there is none. Of the other certificates, only the packet boundaries are read. */
PL_CHECKED pl_err pl_pgp_find_cert(struct pl_span *out, struct pl_span keyring,
                                   const char *fingerprint);
/* The fingerprint of a key packet's body, as version 4 defines it. False if the body is too long.
 */
bool pl_pgp_fingerprint(uint8_t out[static PL_PGP_FINGERPRINT_BYTES], struct pl_span key);
/* The value of the last subpacket of this type in a signature's area, or an empty span. */
struct pl_span pl_pgp_subpacket(struct pl_span area, unsigned type);

/* Whether `packet` can be read after the packet `primary`, which is empty for a primary key. */
typedef bool pl_pgp_readable_fn(struct pl_span primary, struct pl_span packet);
/* Copies one certificate into a new writer, which the caller frees. It leaves out other people's
 * certifications, photos, unknown packets and subkeys that are not readable or not of version 4.
 * *out_unsupported counts those subkeys. PGP_FORMAT, with the owner's name, for such a primary key
 * and for an unreadable signature that may revoke a remaining key or make it expire. (prune.c) */
PL_CHECKED pl_err pl_pgp_prune(struct pl_wr *out, size_t *out_unsupported, struct pl_span cert,
                               pl_pgp_readable_fn *readable);
/* Whether this primary key or subkey has a revocation that names one of the certificate's
 * designated revokers as its issuer. The revocation is not verified, because the certificate lacks
 * the revoker's key. (prune.c) */
bool pl_pgp_is_revoked_by_revoker(struct pl_span cert,
                                  const uint8_t key_id[static PL_PGP_KEY_ID_BYTES]);

/* Removes the first encrypted message from *rest: session key packets, then one SEIPD packet. */
PL_CHECKED pl_err pl_pgp_next_message(struct pl_span *out, struct pl_span *rest);

/* Decodes all armored blocks of `in`, concatenated, into a new writer that the caller frees. Text
 * around the blocks is ignored. Binary input is copied. */
PL_CHECKED pl_err pl_pgp_dearmor(struct pl_wr *out, struct pl_span in);

/* A key that may be the hidden recipient or the signer. */
struct pl_pgp_key_id {
    uint8_t id[PL_PGP_KEY_ID_BYTES];
    uint8_t algorithm;
};
/* Appends `message` with the key id of every recipient set to zero. */
PL_CHECKED pl_err pl_pgp_hide_recipients(struct pl_wr *out, struct pl_span message);
/* Appends `message` with each anonymous session key packet addressed to each of the n keys that
 * has its algorithm. The packets are rotated so that number `first`, counted from 0, leads. */
PL_CHECKED pl_err pl_pgp_name_recipients(struct pl_wr *out, struct pl_span message,
                                         const struct pl_pgp_key_id *keys, size_t n, size_t first);
/* What a signature says about itself. Unverified. */
struct pl_pgp_issuer {
    int64_t created_s;
    char key_id[2 * PL_PGP_KEY_ID_BYTES + 1]; /* upper-case hex; "" if it names none */
    bool is_signed;                           /* the id is in the signature's hashed part */
};
/* `signature` must be a single v4 signature of a binary or text document. */
PL_CHECKED pl_err pl_pgp_issuer(struct pl_pgp_issuer *out, struct pl_span signature);
/* Appends the single v4 document signature `signature`, with `key` as its unhashed issuer. */
PL_CHECKED pl_err pl_pgp_set_issuer(struct pl_wr *out, struct pl_span signature,
                                    const struct pl_pgp_key_id *key);

/* Whether the Ed25519 key of `cert` with this id made the binary document signature, with SHA-256
 * or SHA-512. It judges nothing else; librnp cannot verify a signature made after the key's expiry.
 */
bool pl_pgp_ed25519_verifies(struct pl_span cert, const struct pl_pgp_key_id *key,
                             struct pl_span data, struct pl_span signature);

/* Derived keys (derived_key.c). The children of `account` are v4 keys with creation time 1. */
enum pl_pgp_role {
    PL_PGP_QUORUM_KEY = 1, /* certify, with subkeys to sign, encrypt and authenticate */
    PL_PGP_SHARD_SIGNER,   /* one key that certifies and signs */
};
enum { PL_PGP_DERIVED_MAX = 4096 };
/* Appends the binary certificate, or with `secret` the unprotected secret key. */
PL_CHECKED pl_err pl_pgp_derived_key(struct pl_wr *out, const struct pl_ls_node *account,
                                     enum pl_pgp_role role, bool secret);
/* The fingerprint of child `index`, in upper-case hex. Child 0 is the primary key. */
PL_CHECKED pl_err pl_pgp_derived_fingerprint(char out[static PL_PGP_FINGERPRINT_TEXT],
                                             const struct pl_ls_node *account, uint32_t index);

#endif
