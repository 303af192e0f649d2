/* Opening and closing a pl_hsm: who the caller is, what it trusts, and where the vaults are. */
#include "client/hsm/pool.h"
#include "client/hsm/silence.h"
#include "client/vault_list/team.h"
#include "private/data_owner.h"
#include "private/folder.h"
#include "private/signer.h"
#include "private/vault_list.h"

#include <libgen.h>
#include <stdlib.h>
#include <string.h>

enum { CONNECTIONS = 4, CONNECTIONS_MAX = 64, DEADLINE_MS = 15000, ANCHOR_BYTES = 256 * 1024 };
enum { RECENT_RECORDS_BYTES = 32 << 20 };

struct pl_app *pl_hsm_lock(struct pl_hsm *hsm)
{
    pthread_mutex_lock(&hsm->lock);
    pl_app_say(hsm->app, "", "");
    hsm->lock_depth++;
    hsm->app->locked_in = hsm;
    return hsm->app;
}

pl_err pl_hsm_unlock(struct pl_hsm *hsm, pl_err e)
{
    if (hsm->app->detail[0])
        pl_hsm_explain(e, "%s", hsm->app->detail);
    if (--hsm->lock_depth == 0)
        hsm->app->locked_in = NULL;
    pthread_mutex_unlock(&hsm->lock);
    return e;
}

/* The folder decides which roots are trusted, so nobody else may be able to write to it. */
static pl_err open_folder(struct pl_hsm *hsm, const char *folder)
{
    PL_TRY(pl_folder_require_own(folder));
    hsm->folder = realpath(folder, NULL);
    PL_REQUIRE(hsm->folder, DEV_NONE);
    return PL_OK;
}

static pl_err open_app(struct pl_app **out, const struct pl_app_config *cfg, const char *folder)
{
    const pl_err e = folder ? pl_hsm_folder_app(out, cfg, folder) : pl_app_open(out, cfg);
    return pl_hsm_explain(e, "%s", pl_app_detail(NULL));
}

/* Opens a further app, which shares the TEE and the connections of the first. */
static pl_err open_borrower(struct pl_app **out, const struct pl_app_config *cfg,
                            const struct pl_hsm *hsm)
{
    PL_TRY(open_app(out, cfg, hsm->folder));
    const pl_err e = pl_pool_join(*out, hsm->app);
    PL_ASSERT(e == PL_OK); /* that pool exists */
    (*out)->tee = hsm->app->tee;
    return PL_OK;
}

static pl_err open_spare_apps(struct pl_hsm *hsm, const struct pl_app_config *cfg, unsigned n)
{
    struct pl_spare_apps *s = &hsm->spare;
    if (n > PL_SPARE_APPS_MAX)
        return pl_hsm_explain(PL_FAIL(CALL_ARGUMENT), "at most %d parallel values",
                              PL_SPARE_APPS_MAX);
    *s = (struct pl_spare_apps){.lock = PTHREAD_MUTEX_INITIALIZER,
                                .returned = PTHREAD_COND_INITIALIZER};
    for (; s->n < n; s->idle = ++s->n)
        PL_TRY(open_borrower(&s->app[s->n], cfg, hsm));
    return PL_OK;
}

static void close_borrower(struct pl_app *app)
{
    if (app)
        app->tee = NULL;
    pl_app_close(app);
}

static pl_err open_apps(struct pl_hsm *hsm, const struct pl_hsm_config *config,
                        const struct pl_signing_key *root_key)
{
    char owner[PL_HSM_PATH_SIZE];
    struct pl_app_config cfg = config->app ? *config->app : (struct pl_app_config){0};
    if (config->as_owner && !cfg.owner_key && !root_key) {
        if (!hsm->folder)
            return pl_hsm_explain(PL_FAIL(CALL_ARGUMENT), "as_owner needs a folder or owner_key");
        PL_TRY(pl_folder_key_name(owner, hsm->folder));
        if (!pl_team_is_folder(hsm->folder))
            cfg.owner_key = owner;
        else if (!cfg.client_key)
            cfg.client_key = owner;
    }
    cfg.no_tee |= config->as_owner || root_key;
    PL_TRY(open_app(&hsm->app, &cfg, hsm->folder));
    cfg.no_tee = true;
    cfg.must_attest = false;
    PL_TRY(open_borrower(&hsm->io_app, &cfg, hsm));
    PL_TRY(open_spare_apps(hsm, &cfg, config->parallel_values));
    hsm->app->give_up = config->give_up;
    hsm->app->give_up_arg = config->give_up_arg;
    if (!root_key)
        return PL_OK;
    PL_TRY(pl_hsm_explain(pl_app_set_owner(hsm->app, root_key),
                          "the owner's key must be a P-256 key, and excludes `owner_key`"));
    return pl_app_set_owner(hsm->io_app, root_key);
}

static pl_err read_anchor_text(struct pl_hsm *hsm, const char *path, bool must_be_measured)
{
    const char *slash = strrchr(path, '/'), *name = slash ? slash + 1 : path;
    const struct pl_span measured = pl_tee_file(&hsm->app->measured, name);
    hsm->anchor_text = pl_wr_heap(ANCHOR_BYTES);
    hsm->anchor_measured = measured.p != NULL;
    if (!measured.p && must_be_measured)
        return pl_hsm_explain(PL_FAIL(FILE_MISSING), "%s: not in this process's measured input",
                              name);
    if (!measured.p) {
        PL_TRY(pl_require_irreplaceable(path));
        return pl_file_read(&hsm->anchor_text, path, ANCHOR_BYTES);
    }
    PL_REQUIRE(measured.n <= ANCHOR_BYTES, ANCHOR_FORM);
    pl_wr_bytes(&hsm->anchor_text, measured);
    return pl_wr_end(&hsm->anchor_text);
}

/* A data owner's grant says which key and vaults to trust. The folder only finds the vaults. */
static pl_err use_grant_as_anchor(struct pl_hsm *hsm)
{
    char path[PL_HSM_PATH_SIZE];
    if (!hsm->folder)
        return pl_hsm_explain(PL_FAIL(CALL_ARGUMENT), "a grant names no vaults; give a folder too");
    hsm->grant = hsm->anchor_text;
    hsm->anchor_text = pl_wr_heap(ANCHOR_BYTES);
    hsm->has_anchor_file = !pl_team_is_folder(hsm->folder);
    if (!hsm->has_anchor_file)
        return PL_OK;
    PL_TRY(pl_hsm_join(path, hsm->folder, "/anchor.json"));
    return pl_hsm_explain(pl_file_read(&hsm->anchor_text, path, ANCHOR_BYTES), "%s", path);
}

/* Without a folder, the newest vault list is saved beside the anchor. */
static pl_err open_anchor_file(struct pl_hsm *hsm, const struct pl_hsm_config *config)
{
    char path[PL_HSM_PATH_SIZE];
    hsm->has_anchor_file = true;
    PL_TRY(read_anchor_text(hsm, config->anchor, config->measured_anchor));
    if (pl_is_data_owners((struct pl_bytes){hsm->anchor_text.p, hsm->anchor_text.n}))
        PL_TRY(use_grant_as_anchor(hsm));
    if (!hsm->folder && pl_hsm_join(path, config->anchor, "") == PL_OK)
        hsm->app->list_folder = realpath(dirname(path), NULL);
    return pl_hsm_read_view(hsm);
}

static pl_err open_view(struct pl_hsm *hsm, const struct pl_hsm_config *config)
{
    PL_REQUIRE(config->places <= PL_VAULTS_MAX, PLACE_FORM);
    for (; hsm->given_places < config->places; hsm->given_places++)
        hsm->given_place[hsm->given_places] = config->place[hsm->given_places];
    if (config->anchor)
        return pl_explain_at(open_anchor_file(hsm, config), config->anchor);
    if (!hsm->folder || config->measured_anchor)
        return pl_hsm_explain(PL_FAIL(CALL_ARGUMENT), "no anchor is given");
    return pl_hsm_read_view(hsm);
}

static pl_err open_hsm(struct pl_hsm *hsm, const struct pl_hsm_config *given,
                       const struct pl_signing_key *owner)
{
    struct pl_hsm_config config;
    PL_TRY(pl_hsm_copy_sized(&config, sizeof(config), given));
    if (config.connections > CONNECTIONS_MAX)
        return pl_hsm_explain(PL_FAIL(CALL_ARGUMENT), "at most %d connections", CONNECTIONS_MAX);
    if (config.folder)
        PL_TRY(pl_explain_at(open_folder(hsm, config.folder), config.folder));
    hsm->deadline_ms = config.deadline_ms ? config.deadline_ms : DEADLINE_MS;
    hsm->default_deadline = config.deadline_ms == 0;
    hsm->patience_ms = config.patience_ms;
    hsm->records = pl_recent_new(RECENT_RECORDS_BYTES);
    PL_REQUIRE(hsm->records, NO_MEMORY);
    PL_TRY(open_apps(hsm, &config, owner));
    PL_TRY(open_view(hsm, &config));
    return pl_engine_start(&hsm->engine, hsm,
                           config.connections ? config.connections : CONNECTIONS);
}

pl_err pl_hsm_open(struct pl_hsm **out, const struct pl_hsm_config *config)
{
    return pl_hsm_open_as(out, config, NULL);
}

pl_err pl_hsm_open_as(struct pl_hsm **out, const struct pl_hsm_config *config,
                      const struct pl_signing_key *owner)
{
    *out = NULL;
    pl_hsm_enter();
    struct pl_hsm *hsm PL_CLEANUP(pl_hsm_cleanup) = calloc(1, sizeof(*hsm));
    PL_REQUIRE(hsm, NO_MEMORY);
    hsm->lock = (pthread_mutex_t)PTHREAD_RECURSIVE_MUTEX_INITIALIZER_NP;
    PL_TRY(open_hsm(hsm, config, owner));
    *out = hsm;
    hsm = NULL;
    return PL_OK;
}

pl_err pl_hsm_borrow(struct pl_hsm **out, struct pl_app *app, const struct pl_anchor *anchor,
                     const struct pl_place *place, size_t places)
{
    *out = NULL;
    PL_REQUIRE(!app->busy, WORK_BUSY);
    PL_REQUIRE(places <= PL_VAULTS_MAX, PLACE_FORM);
    struct pl_hsm *hsm PL_CLEANUP(pl_hsm_cleanup) = calloc(1, sizeof(*hsm));
    PL_REQUIRE(hsm, NO_MEMORY);
    hsm->lock = (pthread_mutex_t)PTHREAD_RECURSIVE_MUTEX_INITIALIZER_NP;
    hsm->borrowed = true;
    hsm->app = app;
    hsm->anchor = (struct pl_anchor *)(uintptr_t)anchor; /* it is only read */
    hsm->deadline_ms = PL_RECOVER_MS;
    hsm->place = hsm->given_place;
    for (; hsm->places < places; hsm->places++)
        hsm->place[hsm->places] = place[hsm->places];
    PL_TRY(pl_engine_borrow(&hsm->engine, hsm));
    *out = hsm;
    hsm = NULL;
    return PL_OK;
}

void pl_hsm_close(struct pl_hsm *hsm)
{
    if (!hsm)
        return;
    pl_engine_stop(hsm->engine);
    pl_hsm_views_free(hsm);
    close_borrower(hsm->io_app);
    for (size_t i = 0; i < hsm->spare.n; i++)
        close_borrower(hsm->spare.app[i]);
    pl_wr_free(&hsm->anchor_text);
    pl_wr_free(&hsm->grant);
    if (!hsm->borrowed)
        pl_app_close(hsm->app);
    if (hsm->losses)
        hsm->free_losses(hsm->losses);
    pl_silence_free(hsm);
    pl_recent_free(hsm->records);
    free(hsm->busy_choice);
    pthread_mutex_destroy(&hsm->lock);
    free(hsm->folder);
    free(hsm);
}

bool pl_hsm_anchor_measured(const struct pl_hsm *hsm) { return hsm->anchor_measured; }

bool pl_hsm_attested(const struct pl_hsm *hsm) { return pl_app_attested(hsm->app); }
