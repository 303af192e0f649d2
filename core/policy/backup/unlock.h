/* Opening a vault's root, or a backup, without the vault's seal.
 *
 * A vault splits a 32-byte key to its peers and, separately, to its team's custodians, and seals
 * each share with HPKE. It signs these *parts* in a public statement, root_parts of api.def. A
 * holder opens their own part and sends the share on to a vault whose evidence they have verified.
 * That vault combines the shares. Each share has its hash in the statement, so a wrong one is
 * refused when it arrives.
 *
 * Everything here is pure. Keys, shares and entropy belong in locked memory. */
#ifndef PL_POLICY_BACKUP_UNLOCK_H
#define PL_POLICY_BACKUP_UNLOCK_H

#include "attest/identity.h"
#include "crypto/hpke.h"
#include "policy/team/roster.h"

#define PL_PARTS_TYP      "pleiad-root-parts-1"
#define PL_UNLOCK_KEY_TYP "pleiad-unlock-key-1"

enum {
    PL_PART_BYTES = 32, /* of the key, and of each share */
    PL_PARTS_PEERS = 12,
    PL_PARTS_HOLDERS = 16, /* of one kind */
    PL_PARTS_BYTES = 96 * 1024,
    PL_PARTS_SCRATCH = 8192, /* of the arena, while a function runs */
};

/* The `operator` of a team's vault that peers and custodians can open. It is sealed with the
 * vault's keys before they are first shown, so no configuration can change the ways to its root. */
PL_CHECKED pl_err pl_unlock_operator(struct pl_crypto *c, uint8_t out[static 32],
                                     const uint8_t team_operator[static 32]);
/* Whether operator_id is that value for this team. */
bool pl_team_unlocks(struct pl_crypto *c, const uint8_t team[static 32],
                     const uint8_t operator_id[static 32]);
/* Such an operator ends with a mark. Whoever opens a root can rewrite the log and sign as the
 * vault, so only the sealed operator, and the evidence that repeats it, can say that. */
bool pl_operator_unlocks(const uint8_t operator_id[static 32]);
/* Refuses a vault whose evidence shows a team that the policy does not accept. UNLOCK_POLICY. */
PL_CHECKED pl_err pl_policy_check_unlock(struct pl_crypto *c, const struct pl_policy *p,
                                         const struct pl_claims *vault);
/* Whether the policy lets a key be in such a vault of this team: it says so in `lifecycle.unlock`,
 * or the team can already hand the key over to its builds without anybody else. */
bool pl_policy_accepts_unlock(const struct pl_policy *p, const uint8_t team[static 32]);
/* How many peers open a vault: a majority of the roster's vaults. Fewer never have a quorum of
 * witnesses, so a lower number would not make an update more available. */
unsigned pl_peer_quorum(size_t vaults);

/* Identifies a machine, whatever it runs. */
PL_CHECKED pl_err pl_machine_digest(struct pl_crypto *c, uint8_t out[static 32],
                                    const struct pl_claims *claims);

/* ---- The statement --------------------------------------------------------------------------- */

/* A vault that is to hold a part, with one of its import keys. */
struct pl_parts_peer {
    uint8_t vault_id[32];
    int64_t not_after_s;
    struct pl_hpke_public key;
};

struct pl_parts_order {
    const struct pl_vault_self *self;
    const struct pl_priv *attestation;
    struct pl_span key_list;
    const struct pl_roster *roster; /* it names the custodians, and lists every peer */
    const uint8_t *config_root;
    const uint8_t *machine; /* pl_machine_digest(); NULL: the parts are a backup's */
    const struct pl_parts_peer *peer;
    size_t peers; /* at most PL_PARTS_PEERS */
    uint64_t log_size;
    int64_t date_s;
    uint8_t salt[32];       /* fresh and public */
    const uint8_t *key;     /* PL_PART_BYTES */
    const uint8_t *entropy; /* 32 fresh and secret bytes */
};
/* Appends a signed_parts. */
PL_CHECKED pl_err pl_parts_make(struct pl_wr *out, struct pl_crypto *c,
                                const struct pl_parts_order *order, struct pl_arena *secrets);

/* A verified signed_parts. A zeroed one may be freed. */
struct pl_parts {
    struct pl_api_root_parts m;
    struct pl_vault_self self; /* of the vault that signed it */
    struct pl_span text;       /* canonical */
    uint8_t sha256[32];        /* of the statement */
    void *memory;
};
/* Verifies that the vault which it names signed it. Free *out in any case. UNLOCK_PARTS. */
PL_CHECKED pl_err pl_parts_load(struct pl_parts *out, struct pl_crypto *c, struct pl_span text);
void pl_parts_free(struct pl_parts *parts);
/* The part of a vault, by its id, or of a custodian, by their `key`; NULL if there is none. */
const struct pl_api_root_part *pl_parts_find(const struct pl_parts *parts,
                                             const uint8_t holder[static 32]);
/* Whether exactly the roster's custodians hold parts, with its quorum. */
bool pl_parts_fit_custodians(const struct pl_parts *parts, const struct pl_roster *roster);
/* How many of the roster's vaults hold a part. */
unsigned pl_parts_listed_peers(const struct pl_parts *parts, const struct pl_roster *roster);

/* ---- Holders --------------------------------------------------------------------------------- */

/* The private keys of a custodian, or the one-time keys of a locked vault. `hybrid` and
 * `hybrid_public` are set only if pl_has_post_quantum(). */
struct pl_holder_keys {
    struct pl_hpke_private x25519, hybrid;
    struct pl_hpke_public x25519_public, hybrid_public;
    bool has_hybrid;
    struct pl_priv signing; /* Ed25519 */
    struct pl_pub signing_public;
};
PL_CHECKED pl_err pl_custodian_keys(struct pl_holder_keys *out, struct pl_crypto *c,
                                    const uint8_t seed[static 32]);

/* Opens a part and checks its hash. `key` must be of the KEM that part->hybrid says. UNLOCK_PART,
 * NO_POST_QUANTUM. */
PL_CHECKED pl_err pl_part_open(uint8_t out[static PL_PART_BYTES], struct pl_crypto *c,
                               const struct pl_parts *parts, const struct pl_api_root_part *part,
                               const struct pl_hpke_private *key);

/* Where a share is sent. */
struct pl_part_target {
    struct pl_hpke_public key;
    int64_t not_after_s; /* if that is a vault's import key; otherwise 0 */
    uint8_t entropy[PL_HPKE_ENTROPY_BYTES];
};
/* Appends an unlock_part. */
PL_CHECKED pl_err pl_part_send(struct pl_wr *out, struct pl_crypto *c, const struct pl_parts *parts,
                               const struct pl_api_root_part *part,
                               const uint8_t share[static PL_PART_BYTES],
                               const struct pl_part_target *to);

/* A locked vault's request, verified apart from what a roster says. A zeroed one may be freed. */
struct pl_unlock_request {
    struct pl_parts parts;
    struct pl_claims claims;
    struct pl_hpke_public key; /* only the program that the claims describe has its private half */
};
/* Reads an unlock_request. Free out->parts in any case. Errors: UNLOCK_REQUEST, UNLOCK_PARTS, and
 * those of pl_ratls_verify(). */
PL_CHECKED pl_err pl_unlock_request_read(struct pl_unlock_request *out, const struct pl_verifier *v,
                                         struct pl_span text);
/* What a holder checks before they send a share to request->key. Errors: ROSTER_TEAM,
 * UNLOCK_UNLISTED, UNLOCK_MACHINE, UNLOCK_BUILD. */
PL_CHECKED pl_err pl_unlock_check(struct pl_crypto *c, const struct pl_unlock_request *request,
                                  const struct pl_roster *roster, struct pl_interval now);

/* ---- Custodians' drills ---------------------------------------------------------------------- */

#define PL_DRILL_TYP   "pleiad-custodian-drill-1"
#define PL_DRILLS_PATH "/v1/team/drills"

/* The newest custodian_drill of each custodian of one roster, in its order. Zeroed: none. */
struct pl_drills {
    struct pl_drill_of {
        struct pl_span envelope; /* borrowed */
        int64_t date_s;
        unsigned vaults; /* those of the roster that it names */
    } of[PL_PARTS_HOLDERS];
};
/* An older drill changes nothing. CUSTODIAN_DRILL unless one of the roster's custodians signed it,
 * with a date of at most latest_s. */
PL_CHECKED pl_err pl_drills_add(struct pl_drills *drills, struct pl_crypto *c,
                                const struct pl_roster *roster, struct pl_span envelope,
                                int64_t latest_s);
/* Adds those of a custodian_drills, and skips whatever is not valid. */
void pl_drills_merge(struct pl_drills *drills, struct pl_crypto *c, const struct pl_roster *roster,
                     struct pl_span list, int64_t latest_s);
PL_CHECKED pl_err pl_drills_write(struct pl_wr *out, const struct pl_drills *drills);

/* ---- The vault that receives shares ---------------------------------------------------------- */

/* The shares of one statement that have arrived. Zeroed: none. */
struct pl_shares {
    struct pl_share_set {
        uint32_t have; /* a bit for each holder */
        uint8_t y[PL_PARTS_HOLDERS][PL_PART_BYTES];
    } peers, custodians;
};
/* `key` must be of the KEM that sent->hybrid says. A repeated share changes nothing. UNLOCK_PART.
 */
PL_CHECKED pl_err pl_shares_take(struct pl_shares *shares, struct pl_crypto *c,
                                 const struct pl_parts *parts,
                                 const struct pl_api_unlock_part *sent,
                                 const struct pl_hpke_private *key);
/* The way whose quorum has arrived; 0 if there is none yet. */
enum pl_api_unlock pl_shares_suffice(const struct pl_shares *shares, const struct pl_parts *parts);
/* SHARE_FEW unless they suffice. */
PL_CHECKED pl_err pl_shares_combine(uint8_t out[static PL_PART_BYTES],
                                    const struct pl_shares *shares, const struct pl_parts *parts,
                                    struct pl_arena *secrets);

#endif
