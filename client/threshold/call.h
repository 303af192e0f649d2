/* A use of a threshold key: requests to its members, and a result from the first that suffice.
 * Only the I/O thread touches a call once it has started. */
#ifndef PL_CLIENT_THRESHOLD_CALL_H
#define PL_CLIENT_THRESHOLD_CALL_H

#include "client/threshold/joint.h"
#include "threshold/ecdsa.h"
#include "threshold/frost.h"
#include "threshold/subkeys.h"

/* Sets of members have one bit for each vault of the descriptor. */

/* What one member has said about one item. */
struct answer {
    pl_err error;
    uint32_t version;
    unsigned number; /* that it claims to have */
    bool valid;
    bool fresh; /* the nonce or salt of its ticket is unused */
    bool has_group_commitment;
    uint8_t ticket[16], group_commitment[PL_POINT_BYTES];
    uint8_t part[sizeof(struct pl_ecdsa_tagged_points)]; /* from a later round of a signature */
    size_t part_n;                                       /* 0 if that was too long */
    struct pl_span data, sharing;                        /* in `bytes` */
    size_t n;
    uint8_t bytes[];
};

/* What the signers of a P-256 signature are asked for. In between, their points wait to be sent. */
enum ecdsa_stage { STAGE_POINTS = 0, STAGE_RELAYED, STAGE_PARTS };

struct item {
    struct pl_api_use use;        /* as all members get it */
    struct pl_hsm_result *result; /* NULL while it is open */
    struct answer *answer[PL_MEMBERS_MAX];
    pl_member_set signers;  /* those that have been asked for a part of a signature */
    pl_member_set suspects; /* one of these has spoilt each failed attempt at a P-256 signature */
    enum ecdsa_stage stage;
    struct pl_ecdsa_relay relay;
    struct pl_blob_job *job;
    /* What a P-256 key signs, or what stands for the blob in the approvals of an unwrap. */
    uint8_t digest[PL_SHA256_BYTES];
    uint8_t *blob; /* of a wrap */
    size_t blob_n;
    struct pl_point peer; /* of an agreement */
};

/* ERRAND_SIGN is round two of a signature, and ERRAND_COMPLETE is round three with a P-256 key. */
enum errand { ERRAND_ASK = 1, ERRAND_SIGN, ERRAND_COMPLETE, ERRAND_RENEW };
static inline bool pl_errand_signs(enum errand errand)
{
    return errand == ERRAND_SIGN || errand == ERRAND_COMPLETE;
}

struct member {
    struct pl_exchange x; /* first */
    struct joint *call;
    struct pl_wr body;
    enum errand errand;
    pl_err error; /* of its last request; NULL: none */
    char *detail;
    unsigned failures;
    struct pl_statements *statements; /* NULL: none */
};

struct joint {
    struct pl_exchange timer; /* first; starts the call in the I/O thread, and ends a pause */
    struct pl_hsm_key *key, *located;
    struct pl_crypto *crypto;
    const struct joint_kind *kind;
    struct pl_encoded request; /* without items */
    struct pl_wr input;        /* what the items' spans borrow */
    char on_behalf_of[PL_LIMIT_ON_BEHALF_BYTES + 1];
    int64_t deadline_ms, redial_until_ms;
    pl_hsm_done *done; /* NULL once the result is delivered */
    void *arg;
    unsigned needed, attempts;
    pl_member_set busy, faulty, unasked;
    pl_member_set fastest; /* the first `needed` to answer */
    bool shared;           /* its items borrow their input, job and blob from other calls */
    bool lingers;          /* the result waits for every member that answers */
    struct member *member; /* one for each vault of `located` */

    /* For busy.c. */
    int64_t begun_ms;
    bool narrowed; /* it began with only some members, and they were not late */
    struct alarm *alarm;
    struct joint *next_in_batch;
    struct joint *next_gathering, *last_in_batch; /* these three are set in a batch's first call */
    size_t gathered;

    size_t items;
    struct item item[];
};

/* What differs between the operations. Only `decide` is required. */
struct joint_kind {
    unsigned spare;            /* members that it needs beyond the threshold */
    size_t ticket_value_bytes; /* see tickets.h */
    pl_err (*begin)(struct joint *j, struct item *item);
    /* Completes the item for one member. `room` has PL_ITEM_ROOM bytes for it to borrow. */
    void (*write)(struct pl_api_use *out, struct pl_wr *room, const struct joint *j,
                  const struct item *item, size_t member);
    /* Sets item->result if the answers so far allow that. */
    void (*decide)(struct joint *j, struct item *item);
    /* Sends further requests for the open items. Returns false if none would help. */
    bool (*proceed)(struct joint *j);
};
enum { PL_ITEM_ROOM = 1024 };
extern const struct joint_kind pl_joint_sign, pl_joint_sign_ecdsa, pl_joint_sign_rsa, pl_joint_wrap,
    pl_joint_unwrap, pl_joint_verify, pl_joint_describe, pl_joint_agree;

/* ---- call.c --------------------------------------------------------------------------------- */

/* Asks these members first, and takes the call to its end. It may be freed on return. */
void pl_joint_run(struct joint *j, pl_member_set members);
void pl_joint_ask_others(struct joint *j);
/* A call with the items of the calls that `first` has gathered, which must outlast its result.
 * `done` gets `first` as its argument. NULL without memory. */
struct joint *pl_joint_batch_of(struct joint *first, pl_hsm_done *done);
void pl_joint_send(struct joint *j, pl_member_set members, enum errand errand);
/* The member's answer, or NULL if it has none that counts. */
const struct answer *pl_joint_answer(const struct joint *j, const struct item *item, size_t member);
/* These have sent a wrong part. */
void pl_joint_blame(struct joint *j, pl_member_set faulty);
static inline size_t pl_joint_members(const struct joint *j) { return j->located->replicas; }
static inline pl_member_set pl_bit(size_t member) { return (pl_member_set)1 << member; }
static inline pl_member_set pl_joint_all(const struct joint *j)
{
    return pl_members_all((unsigned)pl_joint_members(j));
}

/* ---- busy.c --------------------------------------------------------------------------------- */

/* Runs a call whose items have begun, alone or in a batch with others. It may be freed on return.
 */
void pl_busy_begin(struct joint *j);
/* Learns from a call whose items all have their results. */
void pl_busy_end(struct joint *j);

/* ---- outcome.c ------------------------------------------------------------------------------ */

/* When nothing is in flight: the members that may do better if they are asked again. */
pl_member_set pl_joint_worth_asking(struct joint *j);
/* Whether a member has given up its share for a reshare that is not committed. */
bool pl_joint_awaits_commit(const struct joint *j);
/* Whether so many have refused the item that the others cannot complete it. */
bool pl_joint_is_refused(const struct joint *j, const struct item *item);
struct pl_hsm_result *pl_joint_failure(const struct joint *j, const struct item *item);
/* The vaults of these members, and their number. */
size_t pl_joint_places(struct pl_place out[static PL_MEMBERS_MAX], const struct joint *j,
                       pl_member_set members);
/* The failure of a signature whose parts do not show which of these members is wrong. */
struct pl_hsm_result *pl_joint_no_signature(const struct joint *j, pl_member_set members);

#endif
