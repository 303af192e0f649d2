/* Signed documents that reach a vault over the network: its next configuration, and the vault lists
 * of owners. Both are public and are stored unsealed in the vault's directory. They arrive rarely,
 * so a worker writes them itself. */
#include "routes.h"

#include "api/api.h"

#include <errno.h>
#include <glob.h>
#include <limits.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/eventfd.h>
#include <unistd.h>

enum { LISTS_MAX = 256, DELIVERY_WORK = 16 };

static pthread_mutex_t files = PTHREAD_MUTEX_INITIALIZER; /* orders the writers */

/* ---- Configurations -------------------------------------------------------------------------- */

static void config_path(char out[static PATH_MAX], const struct vaultd *vd)
{
    snprintf(out, PATH_MAX, "%s/delivered-config.json", vd->opt.dir);
}

static bool has_own_file(const struct vaultd *vd)
{
    return vd->opt.config && !pl_service_absent(vd->opt.config);
}

static pl_err check_config(bool *out_new, struct worker *w, const struct pl_config *config)
{
    struct vaultd *vd = w->vd;
    *out_new = survivor_is_listed(vd, config);
    if (*out_new)
        return survivor_check(vd, w->env.crypto, config);
    PL_REQUIRE(vd->open, WITNESSES_AWAITED);
    pthread_mutex_lock(&vd->mutex);
    const pl_err e = pl_vault_may_adopt(out_new, vd->vault, w->env.crypto, config);
    pthread_mutex_unlock(&vd->mutex);
    return e;
}

static pl_err store_config(struct worker *w, const struct pl_config *config)
{
    struct vaultd *vd = w->vd;
    char path[PATH_MAX];
    bool is_new;
    const pl_err e = check_config(&is_new, w, config);
    if (e != PL_OK || !is_new)
        return e;
    PL_REQUIRE(!has_own_file(vd), CONFIG_FROM_FILE);
    config_path(path, vd);
    PL_TRY(pl_file_write(path, config->text, 0600, PL_FILE_REPLACE));
    pl_event(PL_LOG_INFO, "configuration-delivered", "serial", pl_num(config->serial), NULL);
    atomic_store(&vd->delivered, true);
    return eventfd_write(vd->wake_fd, 1) == 0 ? PL_OK : pl_file_err(errno);
}

static pl_err put_config(struct worker *w, struct pl_span body)
{
    struct pl_config *config;
    PL_TRY(pl_config_load(&config, w->env.crypto, body, NULL));
    const pl_err e = store_config(w, config);
    pl_config_put(config);
    return e;
}

const char *delivery_config_file(const struct vaultd *vd)
{
    static char path[PATH_MAX];
    if (has_own_file(vd))
        return vd->opt.config;
    config_path(path, vd);
    return access(path, F_OK) == 0 ? path : NULL;
}

bool delivery_has_config(const struct vaultd *vd)
{
    return !has_own_file(vd) && delivery_config_file(vd);
}

void delivery_forget_config(const struct vaultd *vd)
{
    char path[PATH_MAX];
    config_path(path, vd);
    (void)unlink(path);
}

/* ---- Vault lists ----------------------------------------------------------------------------- */

struct list {
    struct pl_api_vault_list m;
    uint8_t signer_sha256[32];
    void *scratch;
};

static void list_free(struct list *l) { free(l->scratch); }

static pl_err read_list(struct list *out, struct pl_crypto *c, struct pl_span carrier)
{
    const size_t size = pl_api_scratch(PL_API_vault_list) + 64;
    uint8_t spki[PL_SPKI_MAX];
    struct pl_span text;
    struct pl_pub signer;
    PL_TRY(pl_signed_read(c, &text, &signer, "pleiad-vault-list-1", carrier));
    PL_TRY(pl_sha256_one(c, out->signer_sha256, pl_span(spki, pl_pub_to_spki(spki, &signer))));
    out->scratch = malloc(size);
    PL_REQUIRE(out->scratch, NO_MEMORY);
    struct pl_arena scratch = pl_arena(out->scratch, size);
    struct pl_api_in in = {.body = text, .scratch = &scratch};
    return pl_api_read_vault_list(&out->m, &in);
}

static bool is_adopted(struct worker *w, const uint8_t owner[static 32])
{
    uint8_t digest[32];
    pthread_mutex_lock(&w->vd->mutex);
    const struct pl_roster *r = pl_chain_head(pl_vault_rosters(w->vd->vault));
    const bool known =
        r && r->m.has_adopted && pl_sha256_one(w->env.crypto, digest, r->m.adopted) == PL_OK;
    pthread_mutex_unlock(&w->vd->mutex);
    return known && memcmp(digest, owner, sizeof(digest)) == 0;
}

/* The caller must be the list's owner at this vault. That owner must be allowed to create keys
 * here, or have been adopted by the vault's team. */
static pl_err check_caller(struct worker *w, const struct pl_peer *peer, const struct list *list)
{
    const struct vaultd *vd = w->vd;
    const struct pl_api_vault_list *m = &list->m;
    bool is_owner = false;
    for (size_t i = 0; i < m->vaults.n; i++)
        is_owner |= memcmp(m->vaults.v[i].vault_id, vd->self.vault_id, 32) == 0 &&
                    memcmp(m->vaults.v[i].owner, peer->spki_sha256, 32) == 0;
    PL_REQUIRE(peer->has_key && is_owner && vd->config, DENIED);
    PL_REQUIRE(vd->config->anyone || pl_config_lists(vd->config, peer->spki_sha256) ||
                   is_adopted(w, list->signer_sha256),
               DENIED);
    return PL_OK;
}

static pl_err check_room(const struct vaultd *vd)
{
    char pattern[PATH_MAX];
    glob_t found = {0};
    snprintf(pattern, sizeof(pattern), "%s/vault-list.*", vd->opt.dir);
    const size_t n = glob(pattern, GLOB_NOSORT, NULL, &found) == 0 ? found.gl_pathc : 0;
    globfree(&found);
    PL_REQUIRE(n < LISTS_MAX, VAULT_FULL);
    return PL_OK;
}

/* A stored list that cannot be read is replaced. */
static pl_err check_newer(struct worker *w, const char *path, uint64_t serial, struct pl_span body)
{
    struct pl_wr text PL_CLEANUP(pl_wr_free) = pl_wr_heap(PL_CARRIER_MAX);
    struct list stored PL_CLEANUP(list_free) = {0};
    if (access(path, F_OK) != 0)
        return check_room(w->vd);
    if (pl_file_read(&text, path, PL_CARRIER_MAX) != PL_OK ||
        read_list(&stored, w->env.crypto, pl_wr_span(&text)) != PL_OK)
        return PL_OK;
    PL_REQUIRE(serial > stored.m.serial || pl_span_eq(body, pl_wr_span(&text)), VAULT_LIST_OLD);
    return PL_OK;
}

static pl_err put_list(struct pl_conn *c, const char *path, const uint8_t owner[static 32],
                       struct pl_span body)
{
    struct worker *w = pl_worker_arg(pl_conn_worker(c));
    const struct client *client = pl_conn_user(c);
    struct list list PL_CLEANUP(list_free) = {0};
    PL_TRY(read_list(&list, w->env.crypto, body));
    PL_REQUIRE(memcmp(list.signer_sha256, owner, 32) == 0, VAULT_LIST_FORM);
    PL_TRY(check_caller(w, &client->peer, &list));
    PL_TRY(check_newer(w, path, list.m.serial, body));
    return pl_file_write(path, body, 0600, PL_FILE_REPLACE);
}

static pl_err list_path(char out[static PATH_MAX], uint8_t owner[static 32],
                        const struct vaultd *vd, struct pl_span owner_hex)
{
    char hex[65];
    PL_REQUIRE(pl_unhex(owner, 32, owner_hex) == PL_OK, NO_ROUTE);
    pl_hex(hex, pl_span(owner, 32));
    snprintf(out, PATH_MAX, "%s/vault-list.%s", vd->opt.dir, hex);
    return PL_OK;
}

/* ---- Requests -------------------------------------------------------------------------------- */

pl_err serve_vault_list(const struct routed *q, struct parked *p)
{
    char path[PATH_MAX];
    uint8_t owner[32];
    PL_TRY(list_path(path, owner, q->w->vd, q->argument));
    const pl_err e = pl_file_read(&p->body, path, PL_CARRIER_MAX);
    return pl_err_code(e) == PL_E_FILE_MISSING ? PL_FAIL(VAULT_LIST_NONE) : e;
}

pl_err serve_new_vault_list(const struct routed *q, struct parked *p)
{
    char path[PATH_MAX];
    uint8_t owner[32];
    PL_TRY(list_path(path, owner, q->w->vd, q->argument));
    PL_REQUIRE(pl_conn_budget(q->c, DELIVERY_WORK), PEER_BUDGET);
    pl_wr_str(&p->body, "{}");
    pthread_mutex_lock(&files);
    const pl_err e = put_list(q->c, path, owner, q->r->body);
    pthread_mutex_unlock(&files);
    return e;
}

pl_err serve_new_config(const struct routed *q, struct parked *p)
{
    PL_REQUIRE(pl_conn_budget(q->c, DELIVERY_WORK), PEER_BUDGET);
    pl_wr_str(&p->body, "{}");
    pthread_mutex_lock(&files);
    const pl_err e = put_config(q->w, q->r->body);
    pthread_mutex_unlock(&files);
    return e;
}
