/* The roster of the team that is a vault's authority (policy/team/roster.h). A vault logs each
 * roster that follows its own, and judges the next request by it.
 *
 * A host could keep a new roster from its vault. So vaults cosign only for a vault that claims the
 * roster and the holds that they have themselves, and one that is left behind stops with its
 * unwitnessed uses. */
#ifndef PL_VAULT_TEAM_TEAM_H
#define PL_VAULT_TEAM_TEAM_H

#include "policy/team/roster.h"
#include "vault/vault.h"

/* These five need the vault's mutex, and so does pl_roster_put() for a roster that it has. */

struct pl_roster *pl_vault_roster(struct pl_vault *v); /* counted; NULL: none */
const struct pl_chain *pl_vault_rosters(const struct pl_vault *v);
/* The newest roster is durable once this many entries are. */
uint64_t pl_vault_roster_wait(const struct pl_vault *v);
/* The answer to GET /v1/team/changes. DENIED unless the caller is a member. */
PL_CHECKED pl_err pl_vault_changes(struct pl_api_changes *out, const struct pl_vault *v,
                                   const struct pl_peer *peer);
/* Keeps the field `replaced` of a receipt that the vault has accepted from `caller`. */
void pl_vault_note_replaced(struct pl_vault *v, const uint8_t caller[static 32],
                            enum pl_api_replaced_fault fault);
/* Logs a roster and takes a reference. The vault's own is no error. ROSTER_*, and the log's. */
PL_CHECKED pl_err pl_vault_adopt_roster(struct pl_vault *v, struct pl_crypto *c,
                                        const struct pl_log *log, struct pl_roster *r,
                                        struct pl_interval now);
/* Keeps a supplement of the log or of a snapshot for the roster that follows it there. */
PL_CHECKED pl_err pl_vault_load_supplement(struct pl_vault *v, struct pl_span text);

/* A signature over pl_vault_claimed() and a checkpoint, by the generation's key, or else the log's.
 * A host cannot replay it for a vault that it has rolled back. */
enum { PL_ROSTER_CLAIM_BYTES = 64 };
PL_CHECKED pl_err pl_roster_claim_sign(struct pl_crypto *c,
                                       uint8_t out[static PL_ROSTER_CLAIM_BYTES],
                                       const struct pl_priv *key,
                                       const uint8_t roster_sha256[static 32],
                                       const struct pl_head *head);
bool pl_roster_claim_holds(struct pl_crypto *c, const uint8_t claim[static PL_ROSTER_CLAIM_BYTES],
                           const struct pl_pub *key, const uint8_t roster_sha256[static 32],
                           const struct pl_head *head);

#endif
