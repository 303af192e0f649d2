/* Generations keep a former quorum away from everything that is made after its time.
 *
 * Such a quorum could have opened every root. It must therefore be assumed to know all keys that
 * derive from a root, to forge old logs, and to run the accepted build on them. The roots cannot be
 * replaced, because descriptors and configurations pin their keys.
 *
 * Once the roster has an annex, a vault keeps a second, random secret beside its root. It generates
 * a new one for each basis of the roster, and whenever its root was opened without the seal. Its
 * evidence names that secret's public keys and the basis (struct pl_generation_claim). An accepted
 * build makes this claim only for a secret that it generated and sealed itself, and it gives that
 * secret only to the custodians of that basis and to peers with the same kind of evidence. An old
 * disk can be given the public rosters and then shows such evidence too, but only for a secret
 * that its keeper cannot read.
 *
 * This header has the checks that vaults and clients share. vault/team/generation.h has a vault's
 * own keys, and vault/team/lines.h says how vaults tell each other from such old disks. */
#ifndef PL_POLICY_TEAM_GENERATION_H
#define PL_POLICY_TEAM_GENERATION_H

#include "policy/team/roster.h"

/* Fills in the chain's newest bases, as evidence lists them. */
void pl_chain_bases(uint8_t out[static PL_GENERATION_BASES][32], const struct pl_chain *chain);

/* GENERATION_STALE if the roster has an annex, unless the evidence shows a generation of its basis
 * or of one that descends from it. The caller checks the build. The roster may be NULL. */
PL_CHECKED pl_err pl_roster_accepts_generation(const struct pl_roster *r,
                                               const struct pl_claims *claims);

/* Whether the roster names this configuration, or accepts a build that runs under it. */
bool pl_roster_accepts_config(const struct pl_roster *r, const uint8_t root[static 32]);
/* As pl_roster_accepts_vault(), but also for a vault that is leaving or has an earlier
 * configuration. Such a vault still needs witnesses, and is one. */
PL_CHECKED pl_err pl_roster_accepts_witness(const struct pl_roster *r,
                                            const struct pl_claims *claims, struct pl_interval now);

/* What evidence says of one import key. */
PL_CHECKED pl_err pl_offer_digest(struct pl_crypto *c, uint8_t out[static 32], struct pl_span key,
                                  int64_t not_after_s);
/* GENERATION_STALE unless the evidence names every key of the offer. */
PL_CHECKED pl_err pl_generation_check_offer(struct pl_crypto *c, const struct pl_claims *claims,
                                            const struct pl_api_import_key *offer);

#endif
