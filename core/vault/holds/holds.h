/* The holds that a vault obeys (policy/holds/hold.h). They never change a copy, and never travel
 * with one. Every function here needs the vault's mutex. */
#ifndef PL_VAULT_HOLDS_HOLDS_H
#define PL_VAULT_HOLDS_HOLDS_H

#include "policy/holds/hold.h"
#include "vault/vault.h"

/* ---- holds.c --------------------------------------------------------------------------------- */

enum pl_hold_from {
    PL_HOLD_FROM_SIGNER = 1, /* it must name the present roster, and be within the signer's limit */
    PL_HOLD_FROM_EXCHANGE,
};
/* Logs a hold, and then takes it over and clears *h. One that the vault has already is no error.
 * HOLD_FORGED, HOLD_STALE, HOLD_LIMIT, ROSTER_ANNEX, and the log's errors. */
PL_CHECKED pl_err pl_vault_adopt_hold(struct pl_vault *v, const struct pl_log *log,
                                      struct pl_hold **h, enum pl_hold_from from,
                                      struct pl_interval now);
/* A number above 0 that changes whenever the vault adopts a hold. */
uint64_t pl_vault_holds_mark(const struct pl_vault *v);
/* The builds that holds retire, or NULL. Release them with pl_retired_builds_put(). */
struct pl_retired_builds *pl_vault_retired(struct pl_vault *v);
/* The newest roster and every hold are in the log once this many entries are. */
uint64_t pl_vault_holds_wait(const struct pl_vault *v);

/* ---- numbered_table.c ------------------------------------------------------------------------ */

/* The page of numbered holds that begins at `from`. out->holds borrows from `holds`. DENIED unless
 * the caller is an administrator or a maintainer. */
PL_CHECKED pl_err pl_vault_list_numbered(struct pl_api_numbered_page *out, struct pl_wr *holds,
                                         const struct pl_vault *v, const struct pl_peer *peer,
                                         uint64_t from);

/* ---- share.c: what a vault tells others; all but the last need a roster ---------------------- */

/* What claims between witnesses cover: the roster's digest, together with the holds in force if it
 * has a manifest. */
PL_CHECKED pl_err pl_vault_claimed(uint8_t out[static 32], struct pl_vault *v, struct pl_crypto *c);
/* How many of the roster's vaults must acknowledge a hold. */
unsigned pl_vault_holds_enough(const struct pl_vault *v);
/* Sets all of *out but its date. out->holds borrows from `items`. *out_steps is the work that this
 * has taken, in units of about one binary search. */
PL_CHECKED pl_err pl_vault_list_holds(struct pl_api_hold_list *out, struct pl_wr *items,
                                      size_t *out_steps, const struct pl_vault *v);
/* Appends a hold_exchange with about `bytes` of the holds that `other` lacks, and counts those.
 * `other` and `sha256` may be NULL. ROSTER_ANNEX if the roster has no manifest. */
PL_CHECKED pl_err pl_vault_offer_holds(struct pl_wr *out, size_t *out_offered,
                                       const struct pl_vault *v,
                                       const struct pl_api_hold_exchange *other, size_t bytes,
                                       const uint8_t *sha256);

#endif
