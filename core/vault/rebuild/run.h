/* Shared by the files of this folder. */
#ifndef PL_VAULT_REBUILD_RUN_H
#define PL_VAULT_REBUILD_RUN_H

#include "shamir/commitment.h"
#include "threshold/membership.h"
#include "vault/ops/parcel.h"
#include "vault/rebuild/rebuild.h"

enum {
    CARD_LINES_BYTES = 256 * PL_LINE_BYTES,
    CARDS_BYTES = 4096 + CARD_LINES_BYTES, /* without a descriptor */
    DESCRIPTOR_BYTES = 16384,
    CARDS_MAX = CARDS_BYTES + DESCRIPTOR_BYTES,
    MASK_KEY_BYTES = PL_AES_KEY_BYTES,
};

/* It is stored and sent as these bytes, and never changes. */
struct card {
    uint8_t x, handle[PL_HANDLE_BYTES], tag[PL_SHARE_TAG_BYTES];
};

/* What a holder knows of its split. It is encoded as
 *
 *     u8 1, the split's terms, n cards, u8 own position, n * 32 holder, vec lines
 *
 * A customer's cards begin with u8 2, and have a vec with the descriptor after the n cards. */
struct cards {
    struct pl_split_terms split;
    struct card card[PL_CARDS_MAX];
    struct pl_span descriptor; /* borrowed; empty unless the share is a customer's */
    uint8_t own;
    uint8_t holder[PL_CARDS_MAX][HOLDER_BYTES]; /* the vault that last showed each share */
    size_t lines_n;
    uint8_t lines[CARD_LINES_BYTES]; /* each position with every machine that may have had it */
};

/* One step. It lies in the locked arena from prepare until finish. */
struct rebuild {
    struct pl_api_rebuild m;
    struct cards cards;
    bool had_cards;
    bool frozen;       /* this share is, or one in an offer */
    uint8_t terms[32]; /* a digest of what all holders must agree on */
    /* From the offers: */
    unsigned holders; /* that have made one; the next two arrays have as many elements */
    struct pl_interval created[PL_CARDS_MAX];
    struct provenance provenance[PL_CARDS_MAX];
    uint8_t session[32];                        /* their digest */
    uint8_t nonce[32];                          /* of this vault's */
    uint8_t seed[PL_CARDS_MAX][MASK_KEY_BYTES]; /* from each other helper */
};

static inline bool pl_rebuild_helps(const struct rebuild *b, unsigned position)
{
    return (b->m.helpers >> position & 1) != 0;
}

/* Whether this vault and the one at that position exchange seeds. */
static inline bool pl_rebuild_pairs_with(const struct rebuild *b, unsigned position)
{
    return position != b->cards.own && pl_rebuild_helps(b, position) &&
           pl_rebuild_helps(b, b->cards.own);
}

/* ---- cards.c --------------------------------------------------------------------------------- */

/* SHARE_CARDS if the text is empty or malformed. */
PL_CHECKED pl_err pl_cards_read(struct cards *out, struct pl_span text);
/* Appends the encoding as a vec. */
PL_CHECKED pl_err pl_cards_put(struct pl_wr *out, const struct cards *c);
/* The digest of the terms and the cards, which all holders have in common. */
PL_CHECKED pl_err pl_cards_sha256(struct pl_crypto *crypto, uint8_t out[static 32],
                                  const struct cards *c);
/* Makes t->sealed this share with these cards, unless t->record has them already. */
PL_CHECKED pl_err pl_cards_seal(struct pl_turn *t, const struct pl_env *env, const struct cards *c,
                                struct pl_span share);
/* Whether a team with an annex alone owns this share, or a customer of that team. */
bool pl_cards_apply(const struct pl_turn *t, const struct record *r);
/* The vault that clients ask for a position: its origin, or that one's successor. May be NULL. */
const uint8_t *pl_cards_vault(const struct cards *c, const struct pl_roster *roster,
                              unsigned position);
/* `machine` is the digest of a platform id, or its start. SHARE_CARDS if there are too many. */
PL_CHECKED pl_err pl_cards_add_line(struct cards *c, unsigned position, const uint8_t *machine);
/* The same for the target of t->transfer. PLATFORM_TWICE if its machine has another position. */
PL_CHECKED pl_err pl_cards_add_target(struct cards *c, struct pl_turn *t, unsigned position);
/* Gives the refusal a detail, after the id of `vault` unless that is NULL. Returns `e`. */
pl_err pl_rebuild_refuse(struct pl_turn *t, pl_err e, const uint8_t *vault, const char *why);

/* ---- descriptor.c ---------------------------------------------------------------------------- */

/* For new cards: a customer's must have their descriptor, and others none. */
PL_CHECKED pl_err pl_cards_check_descriptor(struct pl_turn *t, const struct cards *c);

/* ---- offers.c -------------------------------------------------------------------------------- */

/* Verifies the request's evidence for the vault at this position. A customer's policy decides which
 * vaults are acceptable, and otherwise the roster does. */
PL_CHECKED pl_err pl_share_holder_claims(struct pl_claims *out, const struct pl_turn *t,
                                         const struct pl_env *env, unsigned position,
                                         const uint8_t vault[static HOLDER_BYTES]);
/* Whether this position's successor has shown evidence that a customer's policy does not accept. It
 * can have no share, so a run goes on without it. */
bool pl_share_is_barred(const struct pl_turn *t, const struct pl_env *env, unsigned position);
/* Sets t->rebuild->terms. */
PL_CHECKED pl_err pl_share_terms_digest(struct pl_turn *t, const struct pl_env *env);
/* Appends this vault's offer, or its statement that it has no share. */
PL_CHECKED pl_err pl_share_offer_write(struct pl_wr *out, const struct pl_turn *t,
                                       const struct pl_env *env);
/* Verifies the request's offers, and takes their contents into t->rebuild. */
PL_CHECKED pl_err pl_share_offers_take(struct pl_turn *t, const struct pl_env *env);
/* The seed that this vault's offer with that nonce has for another helper. */
PL_CHECKED pl_err pl_share_offer_seed(uint8_t out[static MASK_KEY_BYTES], const struct pl_env *env,
                                      const uint8_t nonce[static 32], unsigned position);

/* Where a secret goes. `binding` has 32 bytes. */
struct recipient {
    const struct pl_hpke_public *key;
    int64_t not_after_s;
    unsigned position;
    const uint8_t *binding;
};
/* Appends a vec of u8 KEM, be64 expiry of the import key, and the sealed text. A turn may seal once
 * to each position. */
PL_CHECKED pl_err pl_rebuild_seal(struct pl_wr *out, const struct pl_env *env, struct recipient to,
                                  struct pl_span plain);
/* Opens the contents of such a vec into the arena. */
PL_CHECKED pl_err pl_rebuild_open(struct pl_span *out, const struct pl_turn *t,
                                  const struct pl_env *env, const uint8_t binding[static 32],
                                  struct pl_span sealed);

/* ---- masks.c --------------------------------------------------------------------------------- */

/* Appends the answer to `deal`. */
PL_CHECKED pl_err pl_rebuild_deal(const struct pl_turn *t, const struct pl_env *env,
                                  const struct permit *p, struct pl_wr *body);
/* At the target: removes the masks of the k notes in `in`, and takes their state. */
PL_CHECKED pl_err pl_rebuild_unmask(struct pl_span *share, struct cards *c, struct pl_turn *t,
                                    const struct pl_env *env, struct pl_rd *in);

#endif
