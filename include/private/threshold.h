/* Threshold keys, which are whole in no process. The conventions of pleiad/sdk.h apply.
 *
 * pl_hsm_key_spec.threshold creates or imports one, and the calls of private/key.h then use it like
 * any other key. private/repair.h replaces lost members and finishes an interrupted reshare. */
#ifndef PL_PRIVATE_THRESHOLD_H
#define PL_PRIVATE_THRESHOLD_H

#include "private/key.h"

enum { PL_HSM_MEMBERS_MAX = 16 };

/* How many members can use the key; 0 unless it is a threshold key. pl_hsm_key_replica() lists the
 * members. */
size_t pl_hsm_key_threshold(const struct pl_hsm_key *key);
/* How many bytes longer than its plaintext a blob of this AES key is: 36 for a whole key, and 345
 * for one that is 2 of 4. It never changes. */
size_t pl_hsm_key_blob_overhead(const struct pl_hsm_key *key);
/* Whether pl_hsm_rotate() has added a version that no earlier backup can derive. */
bool pl_hsm_result_is_fresh(const struct pl_hsm_result *r);

/* Whether threshold keys are the default, as they are unless the owner or the team has chosen whole
 * keys. Keys whose uses need approval then get a size at which one approval is one use, if the
 * vaults allow it. */
bool pl_hsm_prefers_threshold(const struct pl_hsm *hsm);
/* One line for the creator of a key, or NULL in *out if there is nothing to say: that the key is
 * whole although threshold keys are the default, that it needs all its members, that one
 * approval can be spent more than once, or that an import has not stored some certificates. `key`
 * is the handle that the creation returned, and `spec` what created it, or NULL. Contacts no vault.
 */
[[nodiscard]] pl_err pl_hsm_key_caveat(const struct pl_hsm_key *key,
                                       const struct pl_hsm_key_spec *spec,
                                       struct pl_hsm_result **out);

/* Hears of a member that has sent a wrong part, and was passed over. It may run in any thread, and
 * must not block or call this library. */
typedef void pl_hsm_faulty(void *arg, const char *key_name, const struct pl_place *member);
/* Call it before the first operation. */
void pl_hsm_on_faulty(struct pl_hsm *hsm, pl_hsm_faulty *faulty, void *arg);
/* A wrong part of a P-256 signature does not always show its sender. This callback hears that one
 * of these n members has sent one, and that the signature has succeeded. It has the same rules. */
typedef void pl_hsm_suspected(void *arg, const char *key_name, const struct pl_place *members,
                              size_t n);
void pl_hsm_on_suspected(struct pl_hsm *hsm, pl_hsm_suspected *suspected, void *arg);

struct pl_threshold_order {
    size_t threshold, members; /* 0: as now. An encryption key keeps both */
    /* Vaults are named by 8 or more hex digits of their ids. */
    const char *const *replace; /* members that leave */
    size_t replaced;
    const char *const *add; /* vaults that join; default: successors, or any listed vaults */
    size_t added;
    size_t vendors; /* the members run on TEEs of at least so many vendors */
    /* Go on although too few members take part to rule out that the others still use the key. The
     * key's owners must consent. */
    bool force;
    const struct pl_bytes *approval; /* signed files of pl_hsm_key_reshare_request() */
    size_t approvals;
    int64_t life_s; /* pl_hsm_key_reshare_request(): as in struct pl_approval_order */
};

struct pl_threshold_outcome {
    bool changed; /* false: the key had these members already */
    bool resumed; /* an interrupted ceremony was finished */
    size_t threshold, members;
    uint64_t generation;
    bool forced;
    /* Former members that took no part, and may still have a share. */
    size_t absent;
    uint8_t absent_id[PL_HSM_MEMBERS_MAX][PL_ID_BYTES];
};

/* Gives a signing key's members new shares, or changes a key's members or threshold, and rewrites
 * its descriptor. Public keys and blobs stay valid. Blocks. The caller must be the owner, and the
 * policy must allow hand_over. All new members must answer. `order` and `out` may be NULL.
 *
 * After an interruption, the same call or pl_hsm_repair() finishes the work.
 * Errors: RESHARE_QUORUM, THRESHOLD_*, SUBKEY_*, CEREMONY_*, SPLIT_FEW, DESCRIPTOR_BUSY, NET_*, and
 * a vault's refusal. */
[[nodiscard]] pl_err pl_hsm_key_reshare(struct pl_threshold_outcome *out, struct pl_hsm *hsm,
                                        const char *name_or_path,
                                        const struct pl_threshold_order *order);
/* Makes the file that approvers sign for that call. It names the threshold, the new members and any
 * absent ones. Blocks, and changes nothing. */
[[nodiscard]] pl_err pl_hsm_key_reshare_request(struct pl_hsm_result **out, struct pl_hsm *hsm,
                                                const char *name_or_path,
                                                const struct pl_threshold_order *order);

#endif
