#include "tools/approval/names.h"
#include "private/access.h"
#include "policy/params.h"
#include "tools/cli/retired.h"
#include "tools/client.h"
#include "tools/seats.h"

#include <string.h>

static pl_err open_folder(struct tool_names *names, const struct tool *t)
{
    struct tool_home home;
    if (!pl_team_is_folder(tool_home_name(t))) {
        names->synced = true;
        return pl_app_open(&names->app, &(struct pl_app_config){.no_tee = true});
    }
    PL_TRY(tool_home(&home, t, false));
    PL_TRY(tool_reader(&names->app, &home));
    PL_TRY(pl_team_open(&names->team, names->app, home.dir));
    names->synced = !pl_team_about(names->team)->confirmed;
    return pl_hsm_folder_anchor(&names->anchor, names->app, home.dir);
}

/* Fetches the record of one name, or with NULL all records. */
static void fetch(struct tool_names *names, const struct tool *t, const char *name)
{
    const struct pl_hsm_config config =
        PL_HSM_CONFIG(.folder = tool_home_name(t), .as_owner = true, .connections = 1);
    pl_err e = names->hsm ? PL_OK : pl_hsm_open(&names->hsm, &config);
    struct tool_home home;
    if (e == PL_OK && !names->member && tool_home(&home, t, false) == PL_OK)
        e = tool_caller(&names->member, &home, true, (struct pl_app_config){0});
    if (e == PL_OK)
        e = pl_hsm_sync(names->hsm, name);
    names->offline |= e != PL_OK;
    names->synced = !name || !names->hsm;
    if (e != PL_OK && names->synced)
        tool_note(t, "the team's names were not fetched: %s", pl_error_message(e, pl_hsm_detail()));
}

/* Fetching a new name first spares a search of the whole folder. */
static bool fetch_if_new(struct tool_names *names, const struct tool *t,
                         const struct pl_approval_info *info)
{
    char path[PL_HSM_PATH_SIZE];
    if (!info->targets || names->synced ||
        pl_hsm_folder_file(path, tool_home_name(t), info->key, "key") != PL_OK || tool_exists(path))
        return false;
    fetch(names, t, info->key);
    return true;
}

pl_err tool_names_check_team(struct tool_names *names, const struct tool *t,
                             struct pl_approval *request)
{
    if (!names->app)
        PL_TRY(open_folder(names, t));
    return names->team ? pl_team_check(names->team, request) : PL_OK;
}

/* A cached descriptor that matches needs no record, since its vaults are asked about it. */
pl_err tool_names_check(struct tool_names *names, const struct tool *t, struct pl_approval *request)
{
    if (!tool_takes(t, "dir") || !tool_exists(tool_home_name(t)))
        return PL_OK;
    PL_TRY(tool_names_check_team(names, t, request));
    const struct pl_approval_info *info = pl_approval_about(request);
    const bool online = names->team && pl_team_about(names->team)->confirmed;
    for (const char *name = fetch_if_new(names, t, info) ? NULL : info->key;; name = NULL) {
        PL_TRY((online ? pl_approval_confirm_key : pl_approval_find_key)(
            request, names->member ? names->member : names->app, names->anchor, tool_home_name(t)));
        if (*info->known_key || !info->targets || names->synced)
            return PL_OK;
        fetch(names, t, name);
    }
}

static pl_err read_key(struct pl_descriptor_info *out, const struct tool_names *names,
                       const char *path, const char *name)
{
    struct pl_wr text PL_CLEANUP(pl_wr_free) = {0};
    PL_TRY(tool_read(&text, path, TOOL_FILE_MAX));
    const struct pl_recover_order order = {
        .descriptor = text.p, .descriptor_bytes = text.n, .anchor = names->anchor, .name = name};
    return pl_descriptor_verify(out, names->app, &order);
}

/* A share keeps its handle when it moves to another vault. */
static size_t count_targets(const struct pl_approval *request, const struct pl_descriptor_info *key)
{
    const struct pl_approval_target *target;
    size_t n = 0;
    for (size_t i = 0; (target = pl_approval_target_at(request, i)); i++) {
        bool found = false;
        for (size_t k = 0; k < key->vaults; k++)
            found |= memcmp(key->vault[k].handle, target->handle, sizeof(target->handle)) == 0;
        n += found;
    }
    return n;
}

/* A member can invent a descriptor, so enough vaults must confirm the later shares. */
static bool has_shares(const struct tool_names *names, const char *name)
{
    struct pl_admin *admin;
    size_t confirmed = 0;
    if (!names->hsm || pl_admin_open(&admin, names->hsm, name) != PL_OK)
        return false;
    (void)!pl_admin_status(admin); /* the rows have its errors */
    for (size_t i = 0; i < pl_admin_report(admin)->vaults; i++)
        confirmed += !pl_admin_report(admin)->vault[i].why;
    const bool enough = confirmed >= pl_admin_key(admin)->k;
    pl_admin_close(admin);
    return enough;
}

/* Whether the request acts only on the shares in this file, which are older than those of `now`. */
static bool is_earlier(const struct tool_names *names, const struct pl_approval *request,
                       const char *path, const struct pl_descriptor_info *now)
{
    const struct pl_approval_info *info = pl_approval_about(request);
    struct pl_descriptor_info old;
    return read_key(&old, names, path, info->known_key) == PL_OK &&
           old.generation < now->generation && count_targets(request, &old) == info->targets;
}

bool tool_names_retired(struct tool_names *names, const struct tool *t,
                        const struct pl_approval *request)
{
    struct tool_retired retired PL_CLEANUP(tool_retired_free) = {0};
    const struct pl_approval_info *info = pl_approval_about(request);
    const char *name = info->known_key;
    struct pl_descriptor_info now;
    char path[PL_HSM_PATH_SIZE];
    if (!names->anchor || !*name || pl_op_is_use(pl_op_of(pl_span_str(info->op))) ||
        pl_hsm_folder_file(path, tool_home_name(t), name, "key") != PL_OK ||
        read_key(&now, names, path, name) != PL_OK || now.k < 2)
        return false;
    if (!names->synced && !names->offline) /* the folder may have missed a reshare */
        fetch(names, t, name);
    if (read_key(&now, names, path, name) != PL_OK || count_targets(request, &now) ||
        tool_retired_list(&retired, t) != PL_OK)
        return false;
    for (size_t i = 0; i < retired.n; i++)
        if (strcmp(retired.file[i].key, name) == 0 &&
            is_earlier(names, request, retired.file[i].path, &now))
            return has_shares(names, name);
    return false;
}

void tool_names_close(struct tool_names *names)
{
    pl_app_close(names->member);
    pl_hsm_close(names->hsm);
    pl_anchor_free(names->anchor);
    pl_team_close(names->team);
    pl_app_close(names->app);
}
