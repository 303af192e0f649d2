/* Why a KV value that has left its record needs the team's quorum to be read again.
 *
 * Each value has a random *pass*, and its data key is wrapped with the pass's digest, its *lock*:
 *
 *     context = 32 bytes that name the value, lock[, pass]
 *
 * The pass is no part of the associated data. A vault unwraps a locked value only for a reader who
 * appends the pass, or who has the quorum's approval. The pass is only at the end of the live
 * record, which a vault blanks in the values that it gives out of its log, and which clients leave
 * out of backups. Writing an old record back therefore brings no pass back.
 *
 * A value from before the team's upgrade has no lock, and agents encrypt it again. Once a vault has
 * no unlocked record of a policy, it needs the quorum for such values too, and takes no new one. */
#ifndef PL_VAULT_RECORDS_KV_LOCK_H
#define PL_VAULT_RECORDS_KV_LOCK_H

#include "crypto/crypto.h"

#include <string.h>

struct pl_turn;
struct pl_vault;

enum {
    PL_KV_PASS_BYTES = 16,
    PL_KV_LOCK_BYTES = 16,
    PL_KV_CONTEXT_BYTES = 32,
    PL_KV_CONTEXT_LOCKED = PL_KV_CONTEXT_BYTES + PL_KV_LOCK_BYTES,
    PL_KV_CONTEXT_WITH_PASS = PL_KV_CONTEXT_LOCKED + PL_KV_PASS_BYTES,
};

PL_CHECKED static inline pl_err pl_kv_lock_for(uint8_t out[static PL_KV_LOCK_BYTES],
                                               struct pl_crypto *c, struct pl_span pass)
{
    uint8_t digest[PL_SHA256_BYTES];
    PL_TRY(pl_sha256(c, digest, (struct pl_span[]){PL_LIT("pleiad kv lock 1"), pass}, 2));
    memcpy(out, digest, PL_KV_LOCK_BYTES);
    return PL_OK;
}

static inline bool pl_kv_pass_fits(struct pl_crypto *c, struct pl_span pass, struct pl_span lock)
{
    uint8_t own[PL_KV_LOCK_BYTES];
    return lock.n == sizeof(own) && pl_kv_lock_for(own, c, pass) == PL_OK &&
           pl_ct_eq(own, lock.p, sizeof(own));
}

/* The associated data in the context of a KV key's use. */
static inline struct pl_span pl_kv_without_pass(struct pl_span context)
{
    return context.n == PL_KV_CONTEXT_WITH_PASS ? pl_span(context.p, PL_KV_CONTEXT_LOCKED)
                                                : context;
}

/* ---- In a vault ------------------------------------------------------------------------------ */

/* BLOB_CONTEXT if the context has a pass that does not fit its lock. */
PL_CHECKED pl_err pl_kv_check_pass(struct pl_crypto *c, struct pl_span context);
/* Under the mutex, for any request that its key's policy allows. TEAM_ROLE if it unwraps a KV value
 * without its pass, and lacks the quorum. */
PL_CHECKED pl_err pl_kv_check_unwrap(const struct pl_vault *v, struct pl_turn *t);
/* Under the mutex. Whether the policy with this name, or with NULL any, may still have live values
 * without a lock. */
bool pl_kv_allows_unlocked(const struct pl_vault *v, const char *policy);

#endif
