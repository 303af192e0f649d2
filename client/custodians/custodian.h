/* A custodian inside the library. private/custodian.h describes it. */
#ifndef PL_CLIENT_CUSTODIANS_CUSTODIAN_H
#define PL_CLIENT_CUSTODIANS_CUSTODIAN_H

#include "client/team/team.h"
#include "private/custodian.h"
#include "policy/backup/unlock.h"

struct pl_custodian {
    struct pl_team *team;
    const struct pl_openpgp *openpgp;
    char fingerprint[65];
    struct pl_locked secrets;
};

/* A row of a vault that has not been asked yet. It borrows from `vault`. */
struct pl_custodian_vault pl_custodian_row(const struct pl_api_team_vault *vault);

/* Appends a team_custodian with a new seed, which the custodian signs. */
PL_CHECKED pl_err pl_custodian_generate(struct pl_wr *out, const struct pl_team *team,
                                        struct pl_custodian_name who,
                                        const struct pl_openpgp *openpgp);
/* Verifies the entry's signature, if it has one. CUSTODIAN_SIGNATURE. */
PL_CHECKED pl_err pl_custodian_verify(const struct pl_team *team,
                                      const struct pl_api_team_custodian *entry,
                                      const struct pl_openpgp *openpgp);
/* The same for an entry that has one, with a certificate of `keyring`. CUSTODIAN_UNKNOWN too. */
PL_CHECKED pl_err pl_custodian_verify_with(const uint8_t team[static 32],
                                           const struct pl_api_team_custodian *entry,
                                           struct pl_bytes keyring, pl_keyring_verify_fn *verify);

/* The private keys of one of the custodian's entries, in locked memory, valid until the next call.
 * The seed is decrypted again only for another entry. Errors: CUSTODIAN_KEY, and OpenPGP's. */
PL_CHECKED pl_err pl_custodian_entry_keys(const struct pl_holder_keys **out, struct pl_custodian *c,
                                          const struct pl_api_team_custodian *entry);
/* The custodian's part, under their present recovery key or an earlier one; NULL if there is none.
 * It decrypts nothing. */
const struct pl_api_root_part *pl_custodian_part(const struct pl_custodian *c,
                                                 const struct pl_parts *parts);
/* Opens that part against its hash. Errors: UNLOCK_HOLDER, and those of pl_custodian_entry_keys()
 * and pl_part_open(). */
PL_CHECKED pl_err pl_custodian_check(struct pl_custodian *c, const struct pl_parts *parts);
/* The same, and appends an unlock_part for `key`, which the caller has verified. `not_after_s` is
 * as in struct pl_part_target. */
PL_CHECKED pl_err pl_custodian_send(struct pl_wr *out, struct pl_custodian *c,
                                    const struct pl_parts *parts, const struct pl_hpke_public *key,
                                    int64_t not_after_s);

#endif
