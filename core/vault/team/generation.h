/* A vault's own generations (policy/team/generation.h), and what it demands of another vault's
 * before it sends a secret there or believes its signature. */
#ifndef PL_VAULT_TEAM_GENERATION_H
#define PL_VAULT_TEAM_GENERATION_H

#include "policy/team/generation.h"
#include "vault/vault.h"

enum { PL_GENERATION_SIGNATURE_BYTES = 64 };

struct pl_own_generation {
    uint8_t secret[PL_ROOT_KEY_BYTES]; /* import, ticket and backup keys derive from it */
    struct pl_priv key;
    uint8_t link[PL_GENERATION_SIGNATURE_BYTES]; /* the previous key's signature of this one */
    /* Without `offer`. Those from before this start have only a number and a key. */
    struct pl_generation_claim claim;
    bool accepted; /* PL_GENERATION_ACCEPTED */
};

/* Secret: in locked memory. Zeroed: there is no generation. Any thread reads it without a lock,
 * because a slot is filled before `newest` names it, and reused only after it has dropped out. */
struct pl_lineage {
    _Atomic uint64_t newest;
    struct pl_own_generation slot[2 * PL_GENERATIONS_KEPT];
};
/* Adds the root's generations that it lacks. The newest must be this program's own, and of the
 * chain's basis. Under the vault's mutex. */
PL_CHECKED pl_err pl_lineage_follow(struct pl_lineage *l, struct pl_crypto *c,
                                    const struct pl_vault_root *root, const struct pl_chain *chain);
/* The newest generation, and the one before another that is still kept; or NULL. */
const struct pl_own_generation *pl_generation_newest(const struct pl_vault_keys *keys);
const struct pl_own_generation *pl_generation_before(const struct pl_vault_keys *keys,
                                                     const struct pl_own_generation *g);
/* The parent of keys that a former quorum must not know. If `g` is NULL, it is the root's. */
struct pl_span pl_generation_secret(const struct pl_vault_keys *keys,
                                    const struct pl_own_generation *g);

/* Logs that the next entry is the first of a new generation. Under the vault's mutex. */
PL_CHECKED pl_err pl_vault_end_generation(struct pl_vault *v, const struct pl_log *log,
                                          struct pl_interval now);

/* A signature of `text` for one purpose, which `label` names. SIGNATURE. */
PL_CHECKED pl_err pl_generation_sign(struct pl_crypto *c,
                                     uint8_t out[static PL_GENERATION_SIGNATURE_BYTES],
                                     const struct pl_own_generation *g, const char *label,
                                     struct pl_span text);
PL_CHECKED pl_err pl_generation_verify(
    struct pl_crypto *c, const uint8_t key[static PL_P256_PUB_BYTES], const char *label,
    struct pl_span text, const uint8_t signature[static PL_GENERATION_SIGNATURE_BYTES]);

/* Appends the `links` of a generation_report. */
void pl_generation_links(struct pl_wr *out, const struct pl_vault_keys *keys,
                         const struct pl_own_generation *g);
/* Whether the keys are equal, or the links lead from the earlier to the later. */
bool pl_generation_descends(struct pl_crypto *c, const uint8_t earlier[static PL_P256_PUB_BYTES],
                            const uint8_t later[static PL_P256_PUB_BYTES], struct pl_span links);

/* The import keys that one certificate names. */
struct pl_offered {
    const struct pl_own_generation *generation; /* NULL: they derive from the root */
    int64_t not_after_s;
};
/* For a certificate that is made at now_s. The claim is zeroed if there is no generation. */
PL_CHECKED pl_err pl_generation_claim(struct pl_generation_claim *out, struct pl_offered *out_keys,
                                      const struct pl_env *env, int64_t now_s);
/* As pl_import_key(), for the keys of a certificate. */
PL_CHECKED pl_err pl_import_key_of(struct pl_wr *out, const struct pl_env *env, enum pl_offer offer,
                                   struct pl_offered keys);

/* What a vault checks before it sends a secret to the owner of this offer, in addition to its
 * build. A vault that the team neither lists nor can open needs no generation. Errors:
 * GENERATION_STALE, GENERATION_AWAITED, GENERATION_ORIGIN. */
PL_CHECKED pl_err pl_generation_check_target(const struct pl_env *env,
                                             const struct pl_roster *roster,
                                             const struct pl_claims *claims,
                                             const struct pl_api_import_key *offer);

#endif
