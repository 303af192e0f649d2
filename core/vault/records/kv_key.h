/* The KV key: the AES key that wraps the data keys of a team's secrets. Its policy was written for
 * one split key for each value, and applies to it as follows:
 *
 *  - Whoever may `export` may unwrap a live value (kv_lock.h). The key itself is never exported.
 *  - Writers, who are the creators and administrators among the policy's clients, may wrap. They
 *    may also replicate a key that is less than an hour old, and `replicas` does not limit it.
 *  - Whoever may freeze it may add a version. Only the team's quorum deletes it or retires
 *    versions.
 *
 * The flag is a value of the key's provenance, so it follows parcels, ceremonies and backups. */
#ifndef PL_VAULT_RECORDS_KV_KEY_H
#define PL_VAULT_RECORDS_KV_KEY_H

#include "vault/internal.h"

static inline bool pl_is_kv_key(const struct record *r)
{
    return r && r->birth.provenance.by == BY_KV_WRITER;
}

/* How many vaults may hold a replica of a key of any kind. */
static inline uint32_t pl_record_replicas(const struct record *r)
{
    return pl_is_kv_key(r) ? PL_REPLICAS_MAX : pl_policy_lifecycle(r->policy->policy)->replicas;
}

/* For a request with `kv`. `approved` is the roster's digest of the policy, or NULL. USE_MEMBER
 * unless the vaults generate an AES key that cannot be exported; TEAM_CONSENT. */
PL_CHECKED pl_err pl_kv_key_mark(struct pl_turn *t, const uint8_t *approved);
/* The operation whose rules and quotas apply to `op` on the turn's key. */
enum pl_op pl_turn_ruling_op(const struct pl_turn *t, enum pl_op op);
/* Decides `op` on the turn's key, which may be of any kind. `trace` may be NULL. */
struct pl_decision pl_turn_decide(const struct pl_turn *t, const struct pl_facts *facts,
                                  enum pl_op op, struct pl_trace *trace);
/* What the item's context binds to a blob of this key, which may be of any kind. */
struct pl_span pl_use_associated_data(const struct record *r, const struct pl_api_use *item);
/* Makes the item fail if its pass is wrong. Its logged input is the part of the context that names
 * the value, or the SHA-256 of a context that has another form. */
PL_CHECKED pl_err pl_kv_key_prepare_use(struct use_state *s, struct pl_crypto *c,
                                        struct pl_span context);

#endif
