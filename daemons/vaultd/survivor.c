/* This vault as a survivor of a lost quorum (vault/team/survivor.h). It does all of this before it
 * serves, too. */
#include "routes.h"
#include "vault/team/survivor.h"

#include <string.h>

enum { SURVEY_WORK = 4 };

bool survivor_is_listed(struct vaultd *vd, const struct pl_config *config)
{
    pthread_mutex_lock(&vd->mutex);
    const bool listed = pl_vault_is_survivor(vd->vault, config);
    pthread_mutex_unlock(&vd->mutex);
    return listed;
}

pl_err survivor_check(struct vaultd *vd, struct pl_crypto *c, const struct pl_config *config)
{
    struct pl_store_view view;
    PL_TRY(pl_store_view(vd->store, &view, c));
    const struct pl_own_tree tree = {view.head, pl_store_tiles(&view)};
    pthread_mutex_lock(&vd->mutex);
    const pl_err e = pl_vault_may_recover(vd->vault, c, config, &tree);
    pthread_mutex_unlock(&vd->mutex);
    return e;
}

pl_err survivor_adopt(struct vaultd *vd, struct pl_config *config)
{
    struct pl_store_view view;
    char root[65];
    PL_TRY(pl_store_view_opened(vd->store, &view, vd->crypto));
    const struct pl_own_tree tree = {view.head, pl_store_tiles(&view)};
    PL_TRY(pl_vault_recover(vd->vault, vd->crypto, &vd->log, config, &tree, vaultd_now(vd)));
    pl_config_put(vd->config);
    vd->config = pl_vault_config(vd->vault);
    pl_hex(root, PL_ARR(config->root));
    pl_event(PL_LOG_WARN, "quorum-recovered", "config_root", root, "text",
             "the administrators have declared the quorum lost, so this configuration is in force "
             "without the earlier witnesses",
             NULL);
    return PL_OK;
}

/* What this vault has cosigned for each of the others. `pages` holds the texts. */
static pl_err read_cosigned(const struct routed *q, struct pl_wr *pages,
                            struct pl_span page[static PL_WITNESSES_MAX], size_t *out_n)
{
    struct worker *w = q->w;
    const struct pl_config *config = w->vd->config;
    for (unsigned i = 0; i < config->witnesses; i++) {
        const size_t at = pages->n;
        uint8_t id[PL_SHA256_BYTES];
        uint64_t wait;
        PL_TRY(pl_sha256_one(w->env.crypto, id, config->witness[i].log.name));
        PL_TRY(cosign_read_page(q, id, pages, &wait));
        /* A cosignature counts only once it is durable. */
        if (pages->n > at && wait <= pl_store_durable(w->vd->store))
            page[(*out_n)++] = pl_span(pages->p + at, pages->n - at);
    }
    return pl_wr_end(pages);
}

/* The vault's own checkpoint is not signed, because an older copy must give nobody one that could
 * be taken to the witnesses. Their pages show anybody as much of this log already. */
pl_err serve_survivor(const struct routed *q, struct parked *p)
{
    struct worker *w = q->w;
    struct vaultd *vd = w->vd;
    uint8_t memory[PL_WITNESSES_MAX * PL_WITNESS_PAGE_MAX];
    struct pl_wr pages = pl_wr_fixed(memory, sizeof(memory));
    struct pl_span page[PL_WITNESSES_MAX];
    struct pl_api_survivor_status m = {.cosigned = {page, 0}};
    struct pl_store_view view;
    struct pl_hash earlier = {{0}};
    uint64_t size;
    PL_REQUIRE(pl_undecimal(&size, q->argument) == PL_OK, NO_ROUTE);
    PL_REQUIRE(pl_conn_budget(q->c, SURVEY_WORK), PEER_BUDGET);
    pthread_mutex_lock(&vd->mutex);
    const pl_err e = pl_vault_may_survive(vd->vault);
    pthread_mutex_unlock(&vd->mutex);
    PL_TRY(e);
    PL_TRY(pl_store_view(vd->store, &view, w->env.crypto));
    const struct pl_own_tree tree = {view.head, pl_store_tiles(&view)};
    m.has_earlier_root = size > 0 && size <= view.head.size;
    PL_TRY(m.has_earlier_root ? pl_own_tree_root(w->env.crypto, &earlier, &tree, size) : PL_OK);
    PL_TRY(read_cosigned(q, &pages, page, &m.cosigned.n));
    memcpy(m.earlier_root, earlier.v, sizeof(m.earlier_root));
    memcpy(m.root, view.head.root.v, sizeof(m.root));
    m.size = view.head.size;
    return pl_api_write_survivor_status(&p->body, &m);
}
