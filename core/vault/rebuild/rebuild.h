/* Rebuilding a lost share of a team's split secret at its vault's successor. An untrusted client
 * relays the steps, and vaults keep no session between them.
 *
 * Only its vault knows a share's x, and a share at another point would be a further share. So the
 * holders first exchange *cards*:
 *
 *   open     A holder signs an offer with its card.
 *   certify  It verifies the offers and each vault's machine, and stores the cards.
 *
 * Later, k of them are *helpers*, and each step is decided as a hand-over:
 *
 *   open     Every holder verifies the target and logs its machine. A helper's offer also has a
 *            seed for each other helper, sealed to that one's import key. A successor
 *            without a share signs that it has none.
 *   deal     A helper returns its Lagrange term under one mask that it shares with each other
 *            helper, and one more whose key is in a note for the target. The relay adds the
 *            terms, and the last helper seals the sum and the notes in a parcel.
 *
 * The relay delivers the parcel with the offers, which authenticate its cards, policy and state.
 * The helpers' mutual masks cancel. The target removes the others, and checks the card's tag. */
#ifndef PL_VAULT_REBUILD_REBUILD_H
#define PL_VAULT_REBUILD_REBUILD_H

#include "vault/internal.h"

/* ---- steps.c --------------------------------------------------------------------------------- */

/* Reads a request into t->rebuild, and sets what is asked. */
PL_CHECKED pl_err pl_read_rebuild(struct pl_turn *t, const struct pl_env *env,
                                  struct pl_api_in *in);
/* For a principal: checks the step, and seals its effect. An error is for t->unfit. */
PL_CHECKED pl_err pl_prepare_rebuild(struct pl_turn *t, const struct pl_env *env);
/* Whether an administrator or maintainer asks for the offer of a share that was not found. */
bool pl_rebuild_tells_absence(const struct pl_turn *t);
/* Under the mutex: permits that answer. It is logged as an empty list and awaits the witnesses, so
 * that a second instance of the vault cannot give it from an old state. */
PL_CHECKED pl_err pl_commit_absence(struct pl_turn *t, const struct pl_log *log,
                                    uint64_t *out_wait);
PL_CHECKED pl_err pl_finish_rebuild(const struct pl_turn *t, const struct pl_env *env,
                                    const struct permit *p, struct pl_wr *body);

/* ---- target.c -------------------------------------------------------------------------------- */

/* Seals the share of a parcel into t->sealed. `rest` has its cards and any notes. `run` is the
 * relay's `rebuild` message, and is empty in a hand-over. PARCEL, or SHARE_TAG if a contribution
 * was wrong. */
PL_CHECKED pl_err pl_receive_with_cards(struct pl_turn *t, const struct pl_env *env,
                                        struct pl_span share, struct pl_rd *rest,
                                        struct pl_span run);

/* ---- cards.c --------------------------------------------------------------------------------- */

/* Whether it is a share whose policy names a team. Only those are in pl_vault.shares. */
bool pl_is_team_share(const struct record *r);
/* Any creator can copy a commitment, so only the oldest share counts. NULL if there is none. */
const struct record *pl_oldest_share(const struct pl_vault *v, const uint8_t commitment[static 32]);
/* Empty if it has none. */
struct pl_span pl_record_cards(const struct record *r);
/* Whether the vault has another live share of the split that this share's cards describe. */
PL_CHECKED pl_err pl_has_sibling(bool *out, const struct pl_vault *v, struct pl_crypto *crypto,
                                 const struct record *share);
/* Whether its cards show that it comes from no reshare. */
bool pl_is_share_of_first_split(const struct record *r);
/* Appends the descriptor of a customer's share. SHARE_CARDS for any other key. */
PL_CHECKED pl_err pl_cards_write_descriptor(struct pl_wr *out, const struct record *r);
/* Sets `cards`, `machines` and `rebuildable`. */
void pl_cards_describe(struct pl_api_holding *out, const struct pl_turn *t,
                       const struct pl_env *env, const struct record *r);
/* PLATFORM_TWICE if the target's machine is known to have had another share. */
PL_CHECKED pl_err pl_cards_check_hand_over(struct pl_turn *t);
/* Appends any cards to a parcel, with the target's machine. */
PL_CHECKED pl_err pl_cards_hand_over(struct pl_wr *out, const struct pl_turn *t,
                                     const struct record *r);
/* Under the mutex: PLATFORM_TWICE if this vault has received another share of the one that arrives.
 */
PL_CHECKED pl_err pl_check_siblings(const struct pl_vault *v, const struct pl_turn *t);

#endif
