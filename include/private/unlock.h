/* Whether a team's vaults would survive their update, and what a locked one waits for.
 *
 * A vault's root is sealed to its build and machine. An *unlockable* vault also keeps it encrypted
 * under a key whose parts its peers and the team's custodians hold. After an update it is locked
 * until a quorum of either has sent their parts. The conventions of pleiad/sdk.h apply. */
#ifndef PL_PRIVATE_UNLOCK_H
#define PL_PRIVATE_UNLOCK_H

#include "private/team.h"

struct pl_unlock_holders {
    unsigned holding;  /* of the roster's vaults or custodians, those that have a part */
    unsigned quorum;   /* how many must send theirs; 0: none can */
    unsigned received; /* by a locked vault, on its own word */
    bool current;      /* all whom the roster names have a part, and nobody else */
};

struct pl_unlock_info {
    bool unlockable, locked;
    struct pl_unlock_holders peers, custodians;
    /* What the vault says has last kept it locked, or kept it from renewing its parts; or NULL. */
    pl_err problem;
    /* Only for a locked vault. `verdict` is success if the roster lets holders send their parts,
     * and otherwise UNLOCK_BUILD or UNLOCK_MACHINE. `evidence` is verified, and has the form of
     * pl_vault_show(). */
    pl_err verdict;
    char evidence[8192];
};

/* Asks one of the roster's vaults. Errors: UNLOCK_UNLISTED, VAULT_OTHER, UNLOCK_PARTS, and those of
 * the network and of evidence. */
[[nodiscard]] pl_err pl_unlock_status(struct pl_unlock_info *out, const struct pl_team *team,
                                      const uint8_t vault_id[PL_ID_BYTES]);
/* Explains why one of the roster's vaults has no witnesses. It fails if most of the other vaults
 * say that they refuse it: GENERATION_FORK, GENERATION_ORIGIN, TRANSFER_PROFILE for its build, or
 * an error of its evidence. Success proves nothing, since silent vaults are not counted. */
[[nodiscard]] pl_err pl_team_peers_accept(const struct pl_team *team,
                                          const uint8_t vault_id[PL_ID_BYTES]);

#endif
