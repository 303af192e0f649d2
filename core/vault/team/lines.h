/* What a vault knows of the other vaults' generations (policy/team/generation.h).
 *
 * Evidence alone does not tell a vault from an old copy of it that has started a generation of its
 * own. Each generation therefore signs its successor, and a peer logs one such *line* for each
 * vault. Where vaults witness each other, only the key of that line gets or gives a cosignature,
 * vouches for a parcel, or receives a secret.
 *
 * A line is stored as be64 number, 65 key, and the 65 bytes of the key of this vault's generation
 * when it verified the evidence. Nobody can predict that last key, so a forged log has no verified
 * lines, and each new generation verifies its peers again.
 *
 * An outdated disk that is started by mistake also begins a generation, before it finds out. So a
 * new key is provisional until this vault has cosigned a checkpoint under it. Until then the line
 * ends with the previous settled key, from which the right disk can still continue. */
#ifndef PL_VAULT_TEAM_LINES_H
#define PL_VAULT_TEAM_LINES_H

#include "vault/team/generation.h"

enum { PL_REPORT_NONCE_BYTES = 16, PL_REPORTED_LINE_BYTES = 32 + PL_P256_PUB_BYTES };

struct pl_vault_line {
    bool followed; /* the vaults witness each other, so they keep each other's lines current */
    bool known;
    bool verified; /* by this vault's present generation */
    uint64_t number;
    uint8_t key[PL_P256_PUB_BYTES];
    uint8_t settled[PL_P256_PUB_BYTES]; /* zeros: any generation of a known vault is accepted */
};

/* These three need the vault's mutex. */
void pl_vault_line(struct pl_vault_line *out, const struct pl_vault *v,
                   const struct pl_vault_keys *keys, const uint8_t vault_id[static 32]);
/* Logs a generation that `by` has verified. If both are NULL, the vault becomes known without one.
 */
PL_CHECKED pl_err pl_vault_set_line(struct pl_vault *v, const struct pl_log *log,
                                    const uint8_t vault_id[static 32],
                                    const struct pl_generation_claim *theirs,
                                    const struct pl_own_generation *by);
/* Before a new checkpoint of that vault is cosigned. */
PL_CHECKED pl_err pl_vault_settle_line(struct pl_vault *v, const struct pl_log *log,
                                       const uint8_t vault_id[static 32]);

/* Whether a generation with accepted evidence continues the line, or may begin one. `outvoted` says
 * that most of the other vaults follow it. GENERATION_FORK, GENERATION_ORIGIN. */
PL_CHECKED pl_err pl_line_accepts(struct pl_crypto *c, const struct pl_vault_line *line,
                                  const struct pl_generation_claim *theirs, struct pl_span links,
                                  bool outvoted);

#endif
