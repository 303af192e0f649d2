/* Ed25519 and X25519 keys shared among n members, any k of whom can use them: Shamir's sharing with
 * Feldman's commitments (RFC 9591, appendix C). frost.h signs with such a key, agree.h computes
 * shared secrets with it, and dkg.h generates and reshares it.
 *
 * In this folder, members are numbered from 1 to n, and arrays are indexed by that number minus 1.
 * Nothing keeps state of its own. The caller supplies fresh entropy, and keeps structs that are
 * marked secret in locked memory; copies on the stack are wiped before a call returns. Spans and
 * byte arrays may come from anyone and are checked. Structs are trusted, so fill them only through
 * these headers. */
#ifndef PL_THRESHOLD_THRESHOLD_H
#define PL_THRESHOLD_THRESHOLD_H

#include "crypto/edwards.h"

enum {
    PL_MEMBERS_MAX = 16,
    PL_THRESHOLD_ENTROPY_BYTES = 64,
    PL_THRESHOLD_KEY_MAX = 2 + PL_MEMBERS_MAX * PL_POINT_BYTES, /* when encoded */
};

/* A set of members, as a bit mask. */
typedef uint32_t pl_member_set;
static inline pl_member_set pl_member(unsigned number) { return (pl_member_set)1 << (number - 1); }
static inline pl_member_set pl_members_all(unsigned n) { return ((pl_member_set)1 << n) - 1; }
unsigned pl_members_count(pl_member_set set);

/* The public side of one sharing. The commitments determine each member's verification share. */
struct pl_threshold_key {
    unsigned k, n;
    struct pl_point commitment[PL_MEMBERS_MAX]; /* k of them; the first is the public key */
};

/* Secret. */
struct pl_threshold_share {
    unsigned member;
    struct pl_scalar secret;
};

/* The encoding is k and n, one byte each, and then the k commitments. Reading returns
 * THRESHOLD_PARAMS, GROUP_ELEMENT, TRUNCATED or TRAILING on failure. */
void pl_threshold_key_write(struct pl_wr *w, const struct pl_threshold_key *key);
PL_CHECKED pl_err pl_threshold_key_read(struct pl_threshold_key *out, struct pl_span in);

/* For commitments that were checked before they were stored: 2 to n points. */
void pl_threshold_key_load(struct pl_threshold_key *out, unsigned n, struct pl_span commitments);

/* Accepts the bytes of a dealt or stored share. THRESHOLD_SHARE, and zeros in `out`, unless they
 * are that member's share of `key`. */
PL_CHECKED pl_err pl_threshold_share_read(struct pl_threshold_share *out,
                                          const struct pl_threshold_key *key, unsigned member,
                                          const uint8_t in[static PL_SCALAR_BYTES]);

/* Deals an existing Ed25519 private key into n shares. THRESHOLD_PARAMS unless
 * 2 <= k <= n <= PL_MEMBERS_MAX. The members must confirm that they all received the same `key`,
 * with the k and n that were approved. */
PL_CHECKED pl_err pl_threshold_deal(struct pl_threshold_key *key, struct pl_threshold_share *shares,
                                    unsigned k, unsigned n,
                                    const uint8_t seed[static PL_ED25519_SEED_BYTES],
                                    const uint8_t entropy[static PL_THRESHOLD_ENTROPY_BYTES]);
/* The same for an X25519 private key. */
PL_CHECKED pl_err
pl_threshold_deal_x25519(struct pl_threshold_key *key, struct pl_threshold_share *shares,
                         unsigned k, unsigned n, const uint8_t private_key[static PL_SCALAR_BYTES],
                         const uint8_t entropy[static PL_THRESHOLD_ENTROPY_BYTES]);

#endif
