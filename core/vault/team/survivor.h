/* A team's vault whose quorum of witnesses is lost. A configuration may list `survivors`, each with
 * a checkpoint of its log (policy/config.h). A vault that it lists with a new checkpoint puts it in
 * force at once: the administrators' quorum has signed that checkpoint in place of the witnesses.
 *
 * The functions that take a vault need its mutex. */
#ifndef PL_VAULT_TEAM_SURVIVOR_H
#define PL_VAULT_TEAM_SURVIVOR_H

#include "vault/vault.h"

/* The vault's own tree: a checkpoint that it trusts, and tiles that its host could have altered. */
struct pl_own_tree {
    struct pl_head head;
    struct pl_tiles tiles;
};
/* The root at an earlier size. CONFIG_SURVIVOR if the tree is smaller; STORE_TREE. */
PL_CHECKED pl_err pl_own_tree_root(struct pl_crypto *c, struct pl_hash *out,
                                   const struct pl_own_tree *tree, uint64_t size);

/* Whether the configuration lists this vault as a survivor, other than the one in force does. */
bool pl_vault_is_survivor(const struct pl_vault *v, const struct pl_config *config);
/* Whether the configuration in force allows this at all: CONFIG_PINNED, CONFIG_VAULTS. */
PL_CHECKED pl_err pl_vault_may_survive(const struct pl_vault *v);
/* For a survivor: the checks of pl_vault_recover(), without the change. */
PL_CHECKED pl_err pl_vault_may_recover(const struct pl_vault *v, struct pl_crypto *c,
                                       const struct pl_config *config,
                                       const struct pl_own_tree *tree);
/* For a survivor: logs the configuration, which is then in force, and drops a pending one. It need
 * not name the one in force in `replaces`, since survivors may have different ones. CONFIG_*. */
PL_CHECKED pl_err pl_vault_recover(struct pl_vault *v, struct pl_crypto *c,
                                   const struct pl_log *log, struct pl_config *config,
                                   const struct pl_own_tree *tree, struct pl_interval now);

#endif
