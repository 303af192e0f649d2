/* Which vaults get a member's parts of a data key. A machine that has held one member's subkeys
 * must never get another member's parts, since two members together have all of them.
 *
 * The vaults see to that when they give a successor its place, and the descriptor names it only
 * then. A successor that has restored the member's backup has those subkeys already, so it learns
 * nothing from the parts that it could not learn from the ciphertext. */
#ifndef PL_CLIENT_HSM_RECIPIENTS_H
#define PL_CLIENT_HSM_RECIPIENTS_H

#include "client/hsm/engine.h"
#include "policy/team/roster.h"

/* Whether the vault `to` directly replaced `from`, and the quorum has confirmed that it restored a
 * whole backup that is no older than `created_s`, when `from` got the key. 0 is an unknown time. */
bool pl_successor_has_share(const struct pl_chain *chain, const uint8_t from[static PL_ID_BYTES],
                            const uint8_t to[static PL_ID_BYTES], int64_t created_s);

/* A wrap needs k + 1 members. If that many have survived, they may have an epoch that the backup
 * lacks, and a successor must not see the parts of its data keys. */
static inline bool pl_needs_successors(size_t survivors, size_t k) { return survivors <= k; }

/* Whether member m of a k-of-n key gets parts for a wrap. */
bool pl_member_gets_parts(const struct pl_replica *member, size_t n, size_t k, size_t m);

#endif
