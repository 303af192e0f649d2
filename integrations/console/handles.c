/* The console's pl_hsm, which all threads share. It keeps the anchor and the roots that it was
 * opened with, and is therefore replaced when the folder changes. */
#include "integrations/console/vaults.h"
#include "platform/stamp.h"
#include "private/team.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

enum { PATIENCE_MAX_MS = 5000 };

struct handles {
    pthread_mutex_t lock;
    struct pl_signing_key *owner, *identity;
    char own_key[PL_HSM_PATH_SIZE];
    struct handle *current;
    uint64_t stamp; /* of the folder, when that was opened */
    json_t *down;   /* as vaults_down() last found it */
    _Atomic uint64_t changes;
};

static thread_local const json_t *only, *not_awaited;

/* The folder's own time covers the files that are added, removed or replaced. */
static uint64_t folder_stamp(const struct console *c)
{
    static const char *const names[] = {".", "vaults", "vault-list.json", "vaults.profile"};
    char path[PATH_MAX];
    uint64_t stamp = c->config->hsm.anchor ? pl_file_stamp(c->config->hsm.anchor) : 0;
    for (size_t i = 0; i < sizeof(names) / sizeof(names[0]); i++) {
        snprintf(path, sizeof(path), "%s/%s", c->config->hsm.folder, names[i]);
        stamp = 31 * stamp + pl_file_stamp(path);
    }
    return stamp;
}

void vaults_only(const json_t *vaults) { only = vaults; }

void vaults_not_awaited(const json_t *vaults) { not_awaited = vaults; }

bool vault_is_overdue(const struct pl_place *vault, unsigned waited_ms)
{
    return waited_ms && json_object_get(not_awaited, vault->endpoint);
}

static bool is_left_out(void *unused, const struct pl_place *vault, unsigned waited_ms)
{
    char id[2 * PL_ID_BYTES + 1];
    (void)unused;
    pl_hex(id, PL_ARR(vault->vault_id));
    return (only && !json_object_get(only, id)) || vault_is_overdue(vault, waited_ms);
}

struct pl_hsm_config hsm_config(const struct console *c)
{
    struct pl_hsm_config config = c->config->hsm;
    const unsigned quarter_ms = config.deadline_ms / 4;
    config.patience_ms = quarter_ms < PATIENCE_MAX_MS ? quarter_ms : PATIENCE_MAX_MS;
    return config;
}

static pl_err open_hsm(struct pl_hsm **out, const struct console *c)
{
    struct pl_hsm_config config = hsm_config(c);
    struct pl_app_config app = *config.app;
    if (c->handles->own_key[0])
        app.client_key = c->handles->own_key;
    app.no_tee = true;
    config.app = &app;
    config.give_up = is_left_out;
    return pl_hsm_open_as(out, &config, c->handles->owner);
}

void handle_release(struct handle **handle)
{
    if (*handle && --(*handle)->users == 0) {
        pl_hsm_close((*handle)->hsm);
        free(*handle);
    }
    *handle = NULL;
}

static pl_err renew(const struct console *c)
{
    struct handle *fresh PL_CLEANUP(handle_release) = calloc(1, sizeof(*fresh));
    PL_REQUIRE(fresh, NO_MEMORY);
    fresh->users = 1;
    PL_TRY(open_hsm(&fresh->hsm, c));
    handle_release(&c->handles->current);
    fresh->users++;
    c->handles->current = fresh;
    return PL_OK;
}

/* If the folder has become unusable, the old handle stays in use. */
struct handle *handle_take(const struct console *c)
{
    struct handles *all = c->handles;
    pthread_mutex_lock(&all->lock);
    const uint64_t stamp = folder_stamp(c);
    const pl_err e = stamp == all->stamp ? PL_OK : renew(c);
    if (e != PL_OK)
        pl_event_error("folder-unusable", pl_hsm_detail(), e);
    all->stamp = stamp;
    struct handle *h = all->current;
    h->users++;
    pthread_mutex_unlock(&all->lock);
    return h;
}

static void log_missing(json_t *these, const json_t *in, enum pl_level level, const char *event)
{
    const char *endpoint;
    json_t *unused;
    json_object_foreach(these, endpoint, unused)
    {
        if (!json_object_get(in, endpoint))
            pl_event(level, event, "endpoint", endpoint, NULL);
    }
}

json_t *vaults_down(const struct console *c)
{
    struct handles *all = c->handles;
    struct pl_report report;
    json_t *down = json_object();
    pthread_mutex_lock(&all->lock);
    pl_hsm_unreachable(all->current->hsm, &report);
    for (size_t i = 0; i < report.vaults; i++)
        json_object_set_new(down, report.vault[i].endpoint,
                            json_string(pl_error_name(report.vault[i].why)));
    if (!json_equal(down, all->down)) {
        log_missing(down, all->down, PL_LOG_WARN, "vault-down");
        log_missing(all->down, down, PL_LOG_INFO, "vault-back");
        json_decref(all->down);
        all->down = json_deep_copy(down);
        all->changes++;
    }
    pthread_mutex_unlock(&all->lock);
    return down;
}

uint64_t vaults_stamp(const struct console *c)
{
    json_decref(vaults_down(c));
    return folder_stamp(c) + c->handles->changes;
}

/* The keys stay open, so that no passphrase or PIN is needed later. A team has no owner's key:
 * the console connects as the folder's member. */
static pl_err read_keys(struct console *c)
{
    const struct pl_hsm_config *config = &c->config->hsm;
    struct handles *all = c->handles;
    char path[PL_HSM_PATH_SIZE];
    const bool in_team = pl_team_is_folder(config->folder);
    const char *identity = config->app->client_key;
    PL_TRY(pl_hsm_explain(pl_folder_key_name(path, config->folder), "%s", config->folder));
    if (in_team && !identity)
        identity = memcpy(all->own_key, path, sizeof(path));
    if (config->as_owner && !in_team)
        PL_TRY(pl_hsm_explain(pl_signing_key_open(&all->owner, path), "%s", path));
    if (identity)
        PL_TRY(pl_signing_key_open(&all->identity, identity));
    c->config->keys_read();
    return identity ? PL_OK : state_make_identity(all->own_key, c);
}

pl_err handles_start(struct console *c)
{
    struct handles *all = c->handles = calloc(1, sizeof(*all));
    PL_REQUIRE(all, NO_MEMORY);
    pthread_mutex_init(&all->lock, NULL);
    all->down = json_object();
    PL_TRY(read_keys(c));
    all->stamp = folder_stamp(c);
    return renew(c);
}

void handles_stop(struct console *c)
{
    struct handles *all = c->handles;
    if (!all)
        return;
    handle_release(&all->current);
    json_decref(all->down);
    pl_signing_key_close(all->owner);
    pl_signing_key_close(all->identity);
    free(all);
}
