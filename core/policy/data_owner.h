/* The policy of a data owner's key, which has the field `data_owner`.
 *
 * In a template, that field names only the team and the application, and the owner is blank. A
 * grant adds the owner, the key's name and state, a serial and the owner's signature over all of
 * that. Since the grant is the key's policy, every log entry, parcel and backup carries it.
 *
 * Loading a policy does not verify its signature; pl_data_owner_verify() does. */
#ifndef PL_POLICY_DATA_OWNER_H
#define PL_POLICY_DATA_OWNER_H

#include "policy/policy.h"

#define PL_DATA_GRANT_TYP "pleiad-data-grant-1"
enum { PL_DATA_OWNER_NAME = 128 };

struct pl_data_owner {
    uint8_t team[32];
    char app[PL_POLICY_NAME + 1];
    bool sealed; /* no vault that the team can open may hold the key */

    /* The rest is zero in a template. */
    uint64_t serial;
    char name[PL_DATA_OWNER_NAME + 1];
    enum pl_key_type type;
    enum pl_state state;
    uint8_t nonce[16];
    int64_t accepted_s; /* the owner accepts the trust settings that the vaults had by then */
    int64_t create_until_s;
    uint8_t key_id[32]; /* a digest of what all grants of one key have in common */
};

/* NONE unless the word is "active", "frozen" or "deleted". */
enum pl_state pl_data_owner_state(struct pl_span word);
/* NULL for any other policy. It borrows from p. */
const struct pl_data_owner *pl_policy_data_owner(const struct pl_policy *p);

/* The functions below take only a policy that has the field. */

/* Parts of the canonical text: the owner's principal, and the proof, which is {} in a draft. */
struct pl_span pl_data_owner_principal(const struct pl_policy *p);
struct pl_span pl_data_owner_proof(const struct pl_policy *p);

/* Appends p's text with these terms, this owner and this proof. */
PL_CHECKED pl_err pl_data_owner_compose(struct pl_wr *out, const struct pl_policy *p,
                                        const struct pl_data_owner *terms, struct pl_span owner,
                                        struct pl_span proof);
/* Appends the template of a grant, and computes the digest by which a roster approves that. */
PL_CHECKED pl_err pl_data_owner_template(struct pl_wr *out, const struct pl_policy *p);
PL_CHECKED pl_err pl_data_owner_template_sha256(struct pl_crypto *c, uint8_t out[static 32],
                                                const struct pl_policy *p);

/* What the owner signs: {"policy_sha256":H,"typ":PL_DATA_GRANT_TYP}, where H covers the canonical
 * grant with "" for its salt and its proof. */
struct pl_data_statement {
    char text[128];
    uint8_t sha256[32];
};
/* GRANT_OWNER for a template. */
PL_CHECKED pl_err pl_data_owner_statement(struct pl_data_statement *out, struct pl_crypto *c,
                                          const struct pl_policy *p);
/* GRANT_OWNER unless its owner has signed it; also SIGNATURE, PASSKEY_* and STATEMENT_FORM. */
PL_CHECKED pl_err pl_data_owner_verify(struct pl_crypto *c, const struct pl_policy *p);

/* GRANT_VAULT unless a vault with this evidence may hold the key, or an error of class AGAIN. For
 * a key of sealed vaults, the roster has no part in that. It also takes a customer's policy. */
PL_CHECKED pl_err pl_data_owner_accepts_vault(struct pl_crypto *c, const struct pl_policy *p,
                                              const struct pl_roster *roster,
                                              const struct pl_claims *vault,
                                              struct pl_interval now);

/* A vault may have several keys from one grant, which it numbers from 0 without gaps. A request
 * without a handle names key n by this id: the key id, XOR n as a big-endian number. */
struct pl_owned_slot {
    uint8_t id[32];
};
struct pl_owned_slot pl_owned_slot(const uint8_t key_id[static 32], uint32_t n);

#endif
