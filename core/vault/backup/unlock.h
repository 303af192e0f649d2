/* A vault that peers and custodians can open, and a vault as such a peer: see
 * policy/backup/unlock.h. */
#ifndef PL_VAULT_BACKUP_UNLOCK_H
#define PL_VAULT_BACKUP_UNLOCK_H

#include "policy/backup/unlock.h"
#include "vault/vault.h"

/* Whether a key with this policy may be in this vault. Whoever has the root could rewrite any
 * policy, so every key must accept the ways to it. Under the mutex. */
bool pl_vault_admits(const struct pl_vault *v, const struct pl_policy *p);

/* Verifies a peer's import_offer, and that the roster accepts that vault as it runs now. */
PL_CHECKED pl_err pl_peer_read(struct pl_parts_peer *out, const struct pl_env *env,
                               const struct pl_roster *roster, const uint8_t vault_id[static 32],
                               struct pl_span offer);

/* Appends this vault's share for a locked one, as an unlock_part. It may be sent only after
 * pl_vault_released(), once witnesses have cosigned that entry under the same roster. Errors:
 * UNLOCK_HOLDER, and those of pl_unlock_check(). */
PL_CHECKED pl_err pl_peer_release(struct pl_wr *out, const struct pl_env *env,
                                  const struct pl_roster *roster,
                                  const struct pl_unlock_request *request);
/* Under the mutex. *out_wait entries include the one that says so. */
PL_CHECKED pl_err pl_vault_released(struct pl_vault *v, const struct pl_log *log,
                                    const struct pl_env *env,
                                    const struct pl_unlock_request *request, uint64_t *out_wait);

#endif
