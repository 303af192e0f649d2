/* Vault lists inside the library. private/vault_list.h describes them. */
#ifndef PL_CLIENT_VAULT_LIST_LIST_H
#define PL_CLIENT_VAULT_LIST_LIST_H

#include "client/internal.h"
#include "private/vault_list.h"
#include "policy/team/roster.h"

#define PL_VAULT_LIST_TYP  "pleiad-vault-list-1"
#define PL_VAULT_LIST_FILE "vault-list.json"

/* A list whose signature was verified. */
struct pl_vault_list {
    struct pl_api_vault_list m;
    struct pl_wr text; /* the canonical carrier, and a NUL that is not counted */
    struct pl_span statement;
    struct pl_pub signer;
    void *scratch;
    struct pl_chain chain; /* of a team: `m` is made from its newest roster, and `text` is all */
};

/* Reads a list that `owner` signed, or with NULL that anybody signed. VAULT_LIST_FORM. */
PL_CHECKED pl_err pl_vault_list_read(struct pl_vault_list **out, struct pl_crypto *c,
                                     const struct pl_pub *owner, struct pl_span text);
/* The same from a file. *out is NULL if there is no such file. */
PL_CHECKED pl_err pl_vault_list_load(struct pl_vault_list **out, struct pl_crypto *c,
                                     const struct pl_pub *owner, const char *path);
void pl_vault_list_free(struct pl_vault_list **list);
/* NULL if the vault is not listed, or if `list` is NULL. */
const struct pl_api_listed_vault *pl_vault_list_find(const struct pl_vault_list *list,
                                                     const uint8_t vault_id[static 32]);
/* The listed vault that succeeds this one, or NULL. */
const struct pl_api_listed_vault *pl_vault_list_successor(const struct pl_vault_list *list,
                                                          const uint8_t vault_id[static 32]);
void pl_listed_place(struct pl_place *out, const struct pl_api_listed_vault *v);
struct pl_place pl_roster_place(const struct pl_api_team_vault *v);

/* Makes an anchor follow a list, which it takes over even on error. */
PL_CHECKED pl_err pl_anchor_follow(struct pl_anchor *a, struct pl_app *app,
                                   struct pl_vault_list *list);
struct pl_list_terms {
    struct pl_spans sources;
    uint64_t min_serial;
    const uint8_t *roster; /* the digest of one that the chain must contain; may be NULL */
    struct pl_span
        given; /* a list that the caller trusts to be current, so that no vault is asked */
};
/* Obtains and confirms the current list of an anchor that has only its owner or team so far. */
PL_CHECKED pl_err pl_vault_list_obtain(struct pl_anchor *a, struct pl_app *app,
                                       const struct pl_list_terms *terms);
/* Reads what a vault or a file has for this anchor: its owner's list, or rosters that continue the
 * anchor's. */
PL_CHECKED pl_err pl_anchor_read_list(struct pl_vault_list **out, struct pl_crypto *c,
                                      const struct pl_anchor *a, struct pl_span text);
/* Appends the unsigned vault_list that follows a team's. */
PL_CHECKED pl_err pl_vault_list_of_team(struct pl_wr *out, struct pl_app *app,
                                        const struct pl_vault_list_spec *spec,
                                        const struct pl_vault_list *previous);
/* "/v1/vault-lists/OWNER". */
void pl_vault_list_path(char out[static 96], const uint8_t owner_sha256[static 32]);

/* Where entry i of a descriptor is now: at the listed address of its vault, or at the successor of
 * that vault. Returns the successor, or NULL if the key is still where the descriptor says. */
const struct pl_api_listed_vault *pl_anchor_locate(struct pl_place *out, const struct pl_anchor *a,
                                                   const struct pl_descriptor *d, size_t i);
const struct pl_api_listed_vault *pl_anchor_locate_info(struct pl_place *out,
                                                        const struct pl_anchor *a,
                                                        const struct pl_descriptor_info *info,
                                                        size_t i);
/* "/v1/keys/HANDLE", qualified by the owner if the key is at a `successor`. */
enum { PL_KEY_PREFIX_SIZE = 64 };
void pl_key_prefix(char out[static PL_KEY_PREFIX_SIZE], const uint8_t handle[static 16],
                   const struct pl_api_listed_vault *successor);
/* The same for a holder that a descriptor names. Anybody can write a customer's descriptor, so this
 * path finds only a share of that customer. `d` may be NULL if the anchor's owner has the key. */
void pl_holder_prefix(char out[static PL_KEY_PREFIX_SIZE], const struct pl_anchor *a,
                      const struct pl_descriptor *d, const uint8_t handle[static 16],
                      const struct pl_api_listed_vault *successor);

#endif
