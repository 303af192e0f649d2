#include "vault/team/survivor.h"
#include "vault/internal.h"

#include <string.h>

pl_err pl_own_tree_root(struct pl_crypto *c, struct pl_hash *out, const struct pl_own_tree *tree,
                        uint64_t size)
{
    struct pl_head earlier = {.size = size};
    struct pl_proof proof;
    PL_REQUIRE(size > 0 && size <= tree->head.size, CONFIG_SURVIVOR);
    PL_TRY(pl_prove_growth(c, &proof, &tree->tiles, size, tree->head.size));
    PL_TRY(pl_tree_root(c, &earlier.root, &tree->tiles, size));
    PL_REQUIRE(pl_check_growth(c, &proof, &earlier, &tree->head) == PL_OK, STORE_TREE);
    *out = earlier.root;
    return PL_OK;
}

static const struct pl_head *listed_in(const struct pl_vault *v, const struct pl_config *config)
{
    return pl_config_survivor(config, v->self.use[PL_USE_LOG].raw);
}

bool pl_vault_is_survivor(const struct pl_vault *v, const struct pl_config *config)
{
    const struct pl_head *is = listed_in(v, config);
    if (!v->config || !is)
        return false;
    const struct pl_head *was = listed_in(v, v->config);
    return !was || was->size != is->size || memcmp(&was->root, &is->root, sizeof(is->root)) != 0;
}

pl_err pl_vault_may_survive(const struct pl_vault *v)
{
    const struct pl_config *now = v->config;
    PL_REQUIRE(now && now->authority.is_team, CONFIG_AUTHORITY);
    PL_REQUIRE(!pl_config_pins_witnesses(now), CONFIG_PINNED);
    PL_REQUIRE(!v->next || !pl_vault_retires(v, v->next), CONFIG_VAULTS);
    return PL_OK;
}

pl_err pl_vault_may_recover(const struct pl_vault *v, struct pl_crypto *c,
                            const struct pl_config *config, const struct pl_own_tree *tree)
{
    const struct pl_head *listed = listed_in(v, config);
    struct pl_hash root;
    PL_ASSERT(v->config && listed);
    PL_TRY(pl_vault_may_survive(v));
    PL_REQUIRE(memcmp(config->operator_id, v->config->operator_id, 32) == 0 &&
                   pl_vault_roster_names(v, config),
               CONFIG_AUTHORITY);
    PL_REQUIRE(config->serial > v->config->serial, CONFIG_SERIAL);
    PL_REQUIRE(pl_vault_is_listed(v, config), CONFIG_VAULTS);
    PL_TRY(pl_own_tree_root(c, &root, tree, listed->size));
    PL_REQUIRE(memcmp(&root, &listed->root, sizeof(root)) == 0, CONFIG_SURVIVOR);
    return PL_OK;
}

pl_err pl_vault_recover(struct pl_vault *v, struct pl_crypto *c, const struct pl_log *log,
                        struct pl_config *config, const struct pl_own_tree *tree,
                        struct pl_interval now)
{
    struct change ch = {.kind = PL_ENTRY_CONFIG, .now = now, .config = config->text};
    PL_TRY(pl_vault_may_recover(v, c, config, tree));
    PL_TRY(pl_vault_write(v, log, &ch));
    pl_config_get(config);
    pl_vault_believe(v, config, v->applied - 1, now);
    return PL_OK;
}
