/* A key on its way from one vault to another:
 *
 *     u8 enum pl_hpke_kem, be56 expiry of the target's import key,
 *     then sealed to that key with HPKE:
 *     u8 1, or u8 2, vec stamp and vec secret (vault/confirm.h); then
 *     32 id, 16 handle, the key's fixed facts (pl_code_birth), its time of creation,
 *     flag frozen, its copies, quota windows and passkey counters (pl_code_annex), then per version
 *     u32 number, i64 time of creation, 16 seed, vec its material
 *
 * The first byte has 16 added if a version is fresh (fresh.h), so that a vault which would derive
 * the next one from the replica secret refuses the key.
 *
 * A share may be followed by its cards, and a rebuilt one then by notes (vault/rebuild/rebuild.h).
 *
 * HPKE's info names the target, and its associated data is the digest of the policy there.
 */
#ifndef PL_VAULT_OPS_PARCEL_H
#define PL_VAULT_OPS_PARCEL_H

#include "crypto/hpke.h"
#include "vault/ops/ops.h"

enum {
    PARCEL_BYTES = 160 * 1024, /* with the policy, so that both fit one request */
    PARCEL_HEAD_BYTES = 512, /* the most that everything but holders, windows and material takes */
    PARCEL_VERSION_BYTES = 4 + 8 + VERSION_SEED_BYTES + 4, /* besides its material */
    PARCEL_KEM_SHIFT = 56,
    PARCEL_SECRET_BYTES = 32,
    PARCEL_FRESH = 16,
};

struct parcel {
    uint8_t id[32], handle[PL_HANDLE_BYTES];
    struct birth birth;
    struct pl_interval created;
    bool frozen, has_fresh_version;
    struct copies copies;
    struct pl_span uses;
    struct pl_span stamp, secret; /* both empty in version 1 */
};
void pl_code_parcel(struct coder *k, struct parcel *p);
/* At the source: sets the stamp and the secret, in the arena, if the target may need them. */
PL_CHECKED pl_err pl_parcel_stamp(struct parcel *p, const struct pl_turn *t,
                                  const struct pl_env *env, const struct record *r);
/* At the target: prepares the question for the source, and takes env->confirmation. */
PL_CHECKED pl_err pl_arrival_prepare(struct pl_turn *t, const struct pl_env *env,
                                     const struct parcel *p);

struct parcel_version {
    uint32_t number;
    int64_t created_s;
    uint8_t seed[VERSION_SEED_BYTES];
    struct pl_span material;
};
void pl_code_parcel_version(struct coder *k, struct parcel_version *v);

/* `hpke` points into the struct and to the digest. */
struct parcel_binding {
    struct pl_hpke_binding hpke;
    uint8_t info[15 + 32];
};
void pl_parcel_bind(struct parcel_binding *out, const uint8_t target[static 32],
                    const uint8_t policy_sha256[static 32]);

/* Under a permit: appends one version of the record. */
PL_CHECKED pl_err pl_parcel_put_version(struct pl_wr *out, const struct pl_env *env,
                                        const struct record *r, const struct key_version *v);
/* Appends a parcel for the target that pl_transfer_verify_target() has verified. */
PL_CHECKED pl_err pl_parcel_seal(struct pl_wr *out, const struct pl_turn *t,
                                 const struct pl_env *env, const struct parcel_binding *bound,
                                 struct pl_span plain);
/* The plaintext is in the arena. PARCEL, IMPORT_EXPIRED. */
PL_CHECKED pl_err pl_parcel_open(struct pl_span *out, const struct pl_turn *t,
                                 const struct pl_env *env, const struct parcel_binding *bound,
                                 struct pl_span parcel);

/* Verifies t->transfer.offer against the key's policy, and sets the target's key and machine. */
PL_CHECKED pl_err pl_transfer_verify_target(struct pl_turn *t, const struct pl_env *env);
/* Seals a parcel to that target, for the policy t->document, and appends the answer. */
PL_CHECKED pl_err pl_parcel_send(const struct pl_turn *t, const struct pl_env *env,
                                 const struct permit *p, struct pl_span plain, struct pl_wr *body);

/* Whether the target of this transfer will ask for a confirmation, unless the quorum delivers it.
 */
bool pl_parcel_needs_confirmation(const struct pl_turn *t);

#endif
