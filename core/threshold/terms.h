/* The terms of a ceremony, and the sizes that a threshold key may have. Vaults and clients check
 * them with the same functions. */
#ifndef PL_THRESHOLD_TERMS_H
#define PL_THRESHOLD_TERMS_H

#include "api/api.h"
#include "key/key.h"
#include "threshold/ecdsa_sharing.h"
#include "threshold/rsa.h"

enum { PL_PARTICIPANTS_MAX = 2 * PL_MEMBERS_MAX, PL_CONTRIBUTION_SIGNATURE_BYTES = 64 };

/* Whether a threshold key of this type is a Shamir sharing. The others have replicated subkeys. */
static inline bool pl_type_has_shares(enum pl_key_type type)
{
    return type == PL_KEY_ED25519 || type == PL_KEY_X25519 || type == PL_KEY_P256;
}
static inline bool pl_type_has_threshold(enum pl_key_type type)
{
    return pl_type_has_shares(type) || type == PL_KEY_AES256_GCM || pl_type_is_rsa(type);
}
/* Whether it can have derived versions. Only these types fit a membership of format 1. */
static inline bool pl_type_derives(enum pl_key_type type)
{
    return type == PL_KEY_ED25519 || type == PL_KEY_AES256_GCM;
}
/* THRESHOLD_TYPE, THRESHOLD_PARAMS, SUBKEY_PARAMS. */
PL_CHECKED pl_err pl_threshold_check(enum pl_key_type type, uint64_t k, uint64_t n);
/* The limit on epochs, so that one request holds the dealings for all. The sizes must be valid. */
uint32_t pl_threshold_versions_max(enum pl_key_type type, unsigned k, unsigned n);
/* The version below which the epochs of `old` must be dropped, so that a key of these sizes has
 * room for `added` more. It is 0 if none must, and UINT32_MAX if even the newest would have to go.
 */
struct pl_membership;
uint32_t pl_threshold_oldest_with_room(const struct pl_membership *old, unsigned k, unsigned n,
                                       uint32_t added);
/* How long an epoch must have been retired before a full key drops it without its owners. */
enum { PL_EPOCH_AGED_S = 7 * 24 * 3600 };
/* How many members a new key may lack. The others suffice to wrap, and to reshare without force. */
unsigned pl_threshold_vacancies_max(unsigned k, unsigned n);

struct pl_terms {
    struct pl_api_terms m;
    struct pl_span text;
    uint8_t sha256[32];
    enum pl_key_type type;
    unsigned k, n;
    unsigned present; /* the members that take part; the remaining numbers are vacancies */
    pl_member_set dealers;
    /* The position among the participants of each member, and of each dealer. */
    uint8_t member_at[PL_MEMBERS_MAX], dealer_at[PL_MEMBERS_MAX];
};

/* Checks all that needs no key: the members are numbered 1 to n, no number, vault or machine occurs
 * twice, and the kind has the members that it needs. CEREMONY_TERMS, PLATFORM_TWICE, JSON_*, and
 * the errors of pl_threshold_check(). *out borrows from `in`. */
PL_CHECKED pl_err pl_terms_read(struct pl_terms *out, struct pl_crypto *c, struct pl_api_in *in);

static inline bool pl_terms_are_new(const struct pl_terms *terms)
{
    return terms->m.kind == PL_API_CEREMONY_GENERATE || terms->m.kind == PL_API_CEREMONY_IMPORT;
}
/* The format of the membership that results, unless it lacks version 1 and so has format 3. */
static inline unsigned pl_terms_format(const struct pl_terms *terms)
{
    const struct pl_api_terms *m = &terms->m;
    return m->has_latest || m->has_vacancies || m->has_vendors || !pl_type_derives(terms->type) ? 2
                                                                                                : 1;
}
/* The number is at most terms->present. */
static inline const struct pl_api_participant *pl_terms_member(const struct pl_terms *terms,
                                                               unsigned number)
{
    return &terms->m.participants.v[terms->member_at[number - 1]];
}
static inline const struct pl_api_participant *pl_terms_dealer(const struct pl_terms *terms,
                                                               unsigned number)
{
    return &terms->m.participants.v[terms->dealer_at[number - 1]];
}

/* An offer is a vec of its keys, a vec of lines (membership.h), and a signature. The key is a
 * ceremony key of dkg.h if the ceremony generates or reshares an Ed25519 or X25519 key. Otherwise
 * it is an X25519 key for HPKE, followed by a hybrid one if the vault has ML-KEM. For a P-256 key,
 * two fields of 32 bytes precede it: an X25519 key for the pair keys, and a promise or zeros. */
struct pl_offer_parts {
    struct pl_span keys; /* the whole vec, in which the next three lie */
    struct pl_span pair_public, promise, key;
    struct pl_span lines;
};
static inline bool pl_terms_use_dkg(const struct pl_terms *terms)
{
    return (terms->type == PL_KEY_ED25519 || terms->type == PL_KEY_X25519) &&
           terms->m.kind != PL_API_CEREMONY_IMPORT;
}
/* Does not verify the signature. CEREMONY_SIGNATURE. */
PL_CHECKED pl_err pl_offer_read(struct pl_offer_parts *out, const struct pl_terms *terms,
                                struct pl_span offer);
/* The digest of all offers, which makes one run of the terms unique. */
PL_CHECKED pl_err pl_ceremony_session(struct pl_crypto *c, uint8_t out[static 32],
                                      struct pl_spans offers);

/* HPKE's info for a secret from a dealer to a member. An importing machine is dealer 0. */
enum { PL_DEALING_INFO_BYTES = 16 + 32 + 32 + 2 };
struct pl_span pl_dealing_info(uint8_t out[static PL_DEALING_INFO_BYTES],
                               const struct pl_terms *terms, const uint8_t session[static 32],
                               unsigned dealer, unsigned member);

#endif
