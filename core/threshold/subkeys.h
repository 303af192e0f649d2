/* Threshold encryption with replicated subkeys.
 *
 * For each set of k - 1 members there is one subkey, which all the other members hold. Any k
 * members therefore hold every subkey, and fewer do not. The client encrypts under a fresh data
 * key, splits that key by XOR into one part for each subkey, and has the holders wrap the parts.
 *
 *   blob = "PLT" 0x01 || be32(version) || count || count times SHA-256(part)
 *          || count times wrapped part || AES-256-GCM ciphertext || tag
 *
 * The hashes commit to the data key, and identify a member that returns a wrong part. A request to
 * a member, and its answer, have one part for each subkey that it holds, in order. */
#ifndef PL_THRESHOLD_SUBKEYS_H
#define PL_THRESHOLD_SUBKEYS_H

#include "crypto/aead.h"
#include "threshold/threshold.h"

enum {
    PL_SUBKEYS_MAX = 20,
    PL_SUBKEY_BYTES = PL_SIV_KEY_BYTES,
    PL_SUBKEY_SEED_BYTES = 32,
    PL_KEY_PART_BYTES = PL_AES_KEY_BYTES,
    PL_WRAPPED_PART_BYTES = PL_KEY_PART_BYTES + PL_AEAD_TAG_BYTES,
};

struct pl_subkey_layout {
    unsigned count;
    pl_member_set holders[PL_SUBKEYS_MAX];
};

/* How many subkeys there are, and how many of them each member holds; 1 <= k <= n <= 16. */
unsigned pl_subkey_count(unsigned k, unsigned n);
static inline unsigned pl_subkeys_held(unsigned k, unsigned n) { return pl_subkey_count(k, n - 1); }

/* SUBKEY_PARAMS unless 2 <= k < n <= PL_MEMBERS_MAX and there are at most PL_SUBKEYS_MAX subkeys.
 * With k = n, no part would have the two holders that wrapping needs. */
PL_CHECKED pl_err pl_subkey_layout(struct pl_subkey_layout *out, unsigned k, unsigned n);

/* What a wrapped part is bound to, besides its subkey. */
struct pl_subkey_binding {
    uint8_t key_id[PL_SHA256_BYTES];
    uint32_t version;
    struct pl_span context;
    uint8_t commitment[PL_SHA256_BYTES]; /* SHA-256 of the hashes of the parts */
    uint8_t digest[PL_SHA256_BYTES];     /* SHA-256 of the ciphertext and tag */
};

/* The member's side */

/* Secret. A subkey is PL_SUBKEY_BYTES of entropy; those that the member does not hold are zero. */
struct pl_subkeys {
    struct pl_subkey_layout layout;
    unsigned member;
    uint8_t subkey[PL_SUBKEYS_MAX][PL_SUBKEY_BYTES];
    struct pl_siv_schedule *schedule[PL_SUBKEYS_MAX]; /* each may be NULL */
};

/* Makes many uses of the subkeys faster. Release them before they change or go out of use. */
void pl_subkeys_prepare(struct pl_crypto *c, struct pl_subkeys *keys);
void pl_subkeys_release(struct pl_subkeys *keys);

/* The public hash by which members confirm that they hold the same subkey. */
PL_CHECKED pl_err pl_subkey_hash(struct pl_crypto *c, uint8_t out[static PL_SHA256_BYTES],
                                 const uint8_t subkey[static PL_SUBKEY_BYTES]);

/* A subkey travels and is stored as a seed. The second function gives the hash of its subkey. */
void pl_subkey_expand(uint8_t out[static PL_SUBKEY_BYTES], const uint8_t *seed);
PL_CHECKED pl_err pl_subkey_seed_hash(struct pl_crypto *c, uint8_t out[static PL_SHA256_BYTES],
                                      const uint8_t *seed);

/* These append the answer to a request, or nothing: TRUNCATED, TRAILING, NO_SPACE, or BLOB_CONTEXT
 * for a part that was wrapped with another binding. The answer to an unwrap is secret. */
PL_CHECKED pl_err pl_subkeys_wrap(struct pl_crypto *c, struct pl_wr *out,
                                  const struct pl_subkeys *keys,
                                  const struct pl_subkey_binding *binding, struct pl_span request);
PL_CHECKED pl_err pl_subkeys_unwrap(struct pl_crypto *c, struct pl_wr *out,
                                    const struct pl_subkeys *keys,
                                    const struct pl_subkey_binding *binding,
                                    struct pl_span request);

/* The client's side */

/* Secret. One wrap or unwrap. Start with zeros, and set the layout and the binding's context. The
 * calls below fill in what else a client needs, except that a wrap gets its version from the
 * members: set it before finishing. */
struct pl_blob_job {
    struct pl_subkey_layout layout;
    struct pl_subkey_binding binding;
    uint8_t part[PL_SUBKEYS_MAX][PL_KEY_PART_BYTES];
    struct pl_span hashes, wrapped, ciphertext; /* borrowed from the blob */
};

/* A blob is this much longer than its plaintext. */
size_t pl_blob_overhead(const struct pl_subkey_layout *layout);

/* Writes the blob, except for its wrapped parts. */
PL_CHECKED pl_err pl_blob_wrap_start(struct pl_crypto *c, struct pl_blob_job *job, uint8_t *blob,
                                     struct pl_span plaintext,
                                     const uint8_t entropy[static PL_THRESHOLD_ENTROPY_BYTES]);
/* Appends the secret request to one member. */
void pl_blob_wrap_request(struct pl_wr *out, const struct pl_blob_job *job, unsigned member);

/* Reads a blob (BLOB_FORMAT) and computes its binding. Never take a binding from elsewhere: whoever
 * may unwrap a blob knows its data key, and could replace the ciphertext. */
PL_CHECKED pl_err pl_blob_unwrap_start(struct pl_crypto *c, struct pl_blob_job *job,
                                       struct pl_span blob);
void pl_blob_unwrap_request(struct pl_wr *out, const struct pl_blob_job *job, unsigned member);

/* The last two calls take the answers so far, with an empty span for a member that has not
 * answered. After THRESHOLD_FEW, call again with more. `faulty` receives the members known to have
 * answered wrongly, also on success. */

/* Completes the blob once two holders agree on each part, which takes k + 1 members. THRESHOLD_PART
 * if two pairs of holders contradict each other. */
PL_CHECKED pl_err pl_blob_wrap_finish(uint8_t *blob, pl_member_set *faulty,
                                      const struct pl_blob_job *job,
                                      const struct pl_span answers[static PL_MEMBERS_MAX]);
/* Decrypts once k members have answered correctly. BLOB_CONTEXT if the ciphertext is not
 * authentic. */
PL_CHECKED pl_err pl_blob_unwrap_finish(struct pl_crypto *c, uint8_t *plaintext,
                                        pl_member_set *faulty, struct pl_blob_job *job,
                                        const struct pl_span answers[static PL_MEMBERS_MAX]);

#endif
