/* The steps of a ceremony. Each is logged, and answered only when that entry is witnessed.
 *
 *   open     The policy decides. The vault verifies every participant, and offers a fresh key.
 *   deal     A dealer checks the offers, and records that it may vote only for this ceremony.
 *   certify  A new member checks the dealings, and stores its share beside any present one.
 *   vote     A dealer checks that all members have certified. It then deals for no successor but
 *            this one, and refuses its share if a reshare replaces it. A member that does not deal
 *            votes only to show that it is frozen (frozen.c), and no commit counts that vote.
 *   commit   With a quorum of votes, a member switches to its new share, and old ones are erased.
 *
 * A key stays usable until a dealer votes, and after that anybody can finish the ceremony with what
 * that dealer has stored. A member drops a certified share only for that of a later ceremony. A
 * quorum has dealt in the later one, and so cannot vote for the earlier. */
#ifndef PL_VAULT_MEMBER_CEREMONY_H
#define PL_VAULT_MEMBER_CEREMONY_H

#include "threshold/terms.h"
#include "vault/member/member.h"

/* One step. It lies in the locked arena from prepare until finish. */
struct ceremony {
    struct pl_api_ceremony m;
    struct pl_terms terms;
    const struct pl_api_participant *self;
    struct member member;     /* as the record has it */
    struct round round;       /* the key's open ceremony; `used` once this vault has dealt */
    bool forced;              /* the terms leave out members that the owners have not given up */
    bool drops_early;         /* they drop an epoch that was retired less than seven days ago */
    bool closes;              /* this step ends that */
    uint8_t session[32];      /* from deal on */
    uint8_t id[32];           /* likewise: SHA-256 of the terms' digest and the session */
    uint8_t outcome[32];      /* from certify on */
    struct pl_membership old; /* in certify; zero for a new key */
    struct pl_offer_parts offer[PL_PARTICIPANTS_MAX]; /* in deal and certify */
    struct pl_span signers;                           /* of this ceremony; only until the commit */
    const struct pl_priv *signer;                     /* this vault's key among them */
    uint8_t offered[32];                              /* what an offer's signature covers */
    struct pl_key_material *whole; /* in the deal of the vault that generates an RSA key */
};

/* ---- ceremony.c ----------------------------------------------------------------------------- */

/* Verifies the signature at the end of participant i's contribution, to a step.
 * CEREMONY_SIGNATURE. */
PL_CHECKED pl_err pl_contribution_verify(struct pl_turn *t, const struct pl_env *env,
                                         enum pl_api_step step, size_t i,
                                         struct pl_span contribution);
/* Names participant i in the refusal's detail, unless `e` is success. Returns `e`. */
pl_err pl_ceremony_blame(struct pl_turn *t, size_t i, pl_err e);
static inline struct pl_span pl_without_signature(struct pl_span contribution)
{
    return pl_span_sub(contribution, 0, contribution.n - PL_CONTRIBUTION_SIGNATURE_BYTES);
}

/* ---- signers.c ------------------------------------------------------------------------------ */

/* Sets c->signers, c->signer and c->offered for this step, from c->member. CEREMONY_CLOSED,
 * GENERATION_STALE. */
PL_CHECKED pl_err pl_signers_choose(struct pl_turn *t, const struct pl_env *env);
/* The key with which participant i signs. */
PL_CHECKED pl_err pl_signers_key(struct pl_pub *out, const struct ceremony *c, size_t i);

/* ---- frozen.c ------------------------------------------------------------------------------- */

/* Whether the step is allowed, given the state of this copy and of the dealers. STATE. */
PL_CHECKED pl_err pl_ceremony_check_freeze(const struct pl_turn *t);
/* Before a dealer votes. If it is frozen and the terms do not say so, the threshold must not fall,
 * and the request must have the vote of each member that does not deal. STATE, CEREMONY_SIGNATURE.
 */
PL_CHECKED pl_err pl_ceremony_check_members_frozen(struct pl_turn *t, const struct pl_env *env);

/* ---- open.c --------------------------------------------------------------------------------- */

PL_CHECKED pl_err pl_ceremony_open(struct pl_turn *t, const struct pl_env *env);
/* The key's policy is the one that the terms name for this vault, if any. CEREMONY_POLICY. */
PL_CHECKED pl_err pl_ceremony_check_policy(const struct pl_turn *t, const struct pl_env *env);
/* Whether the terms fit the membership that they replace. */
PL_CHECKED pl_err pl_ceremony_fits(const struct pl_terms *terms, const struct pl_membership *old);
/* A dealer has retired the epochs that the terms drop. Sets c->drops_early if that was too recently
 * for anybody but the owners, who can approve only a rotation. THRESHOLD_VERSIONS. */
PL_CHECKED pl_err pl_ceremony_check_room(struct pl_turn *t, struct pl_interval now);
/* The refusal of such a ceremony. */
pl_err pl_ceremony_refuse_early_drop(struct pl_turn *t);
/* A dealer's newest version is the one that the terms assume, or a later one if they are forced.
 * CEREMONY_STATE. */
PL_CHECKED pl_err pl_ceremony_check_latest(const struct pl_turn *t);
/* That version, and the one that a rotation adds. */
static inline uint32_t pl_terms_latest(const struct pl_terms *terms,
                                       const struct pl_membership *old)
{
    return terms->m.has_latest ? (uint32_t)terms->m.latest : old->epochs;
}
static inline uint32_t pl_terms_next(const struct pl_terms *terms, const struct pl_membership *old)
{
    return terms->m.has_first ? (uint32_t)terms->m.first : pl_terms_latest(terms, old) + 1;
}
/* A dealer's state is the one that the terms replace. CEREMONY_STATE, RESHARE_UNFINISHED. */
PL_CHECKED pl_err pl_ceremony_may_deal(const struct ceremony *c);
void pl_line_of(uint8_t out[static PL_LINE_BYTES], const struct pl_api_participant *member);

/* ---- certify.c, commit.c -------------------------------------------------------------------- */

PL_CHECKED pl_err pl_ceremony_certify(struct pl_turn *t, const struct pl_env *env);
PL_CHECKED pl_err pl_ceremony_vote(struct pl_turn *t, const struct pl_env *env);
PL_CHECKED pl_err pl_ceremony_commit(struct pl_turn *t, const struct pl_env *env);

/* ---- shares.c, subkeys.c, rsa.c, ecdsa_ceremony.c: what differs between the types of keys ---- */

/* What a member takes from the dealings. Both are appended to, for epochs in ascending order. */
struct received {
    struct pl_wr body;    /* of the next membership */
    struct pl_wr secrets; /* in the arena */
};
struct scheme {
    /* Appends the offer's keys. */
    pl_err (*offer)(struct pl_wr *out, const struct ceremony *c, const struct pl_env *env);
    /* Appends the dealing, under a permit. */
    pl_err (*deal)(struct pl_wr *out, const struct pl_turn *t, const struct pl_env *env);
    /* The dealings' signatures have been verified. */
    pl_err (*receive)(struct received *out, struct pl_turn *t, const struct pl_env *env);
    /* Optional: what `deal` needs before the step is decided. */
    pl_err (*prepare)(struct pl_turn *t, const struct pl_env *env);
};
const struct scheme *pl_rsa_scheme(const struct pl_terms *terms);
const struct scheme *pl_ecdsa_scheme(const struct pl_terms *terms);
extern const struct scheme pl_scheme_shares, pl_scheme_imported, pl_scheme_subkeys;
const struct scheme *pl_ceremony_scheme(const struct pl_terms *terms);

/* From the secret of a version. */
PL_CHECKED pl_err pl_share_load(struct pl_threshold_share *out, const struct member *member,
                                struct pl_span secret);
PL_CHECKED pl_err pl_subkeys_load(struct pl_subkeys *out, const struct pl_subkey_layout *layout,
                                  unsigned member, struct pl_span secret);

/* ---- channel.c: HPKE to the key of an offer -------------------------------------------------- */

PL_CHECKED pl_err pl_channel_offer(struct pl_wr *out, const struct ceremony *c,
                                   const struct pl_env *env);
/* Appends u8 KEM and the sealed text, from this dealer to that member. */
PL_CHECKED pl_err pl_channel_seal(struct pl_wr *out, const struct pl_turn *t,
                                  const struct pl_env *env, unsigned member, struct pl_span plain);
/* Appends the same as a vec. */
PL_CHECKED pl_err pl_channel_seal_vec(struct pl_wr *out, const struct pl_turn *t,
                                      const struct pl_env *env, unsigned member,
                                      struct pl_span plain);
/* Reads one such vec for each member that is present, and returns this vault's. */
struct pl_span pl_channel_own_vec(struct pl_rd *in, const struct ceremony *c);
/* Opens a sealed text into the arena. DKG_SHARE, HYBRID_REQUIRED. */
PL_CHECKED pl_err pl_channel_open(struct pl_span *out, const struct pl_turn *t,
                                  const struct pl_env *env, unsigned dealer, struct pl_span sealed);

#endif
