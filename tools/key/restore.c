/* pleiad key restore. A key from Vault has further keys for its older versions and its HMAC keys,
 * which an agent deletes with it. */
#include "private/cleanup.h"
#include "private/deletions.h"
#include "tools/cli/from_backup.h"
#include "tools/key/custody.h"

#include <glob.h>
#include <string.h>

#define ARCHIVED ".key.deleted-"

enum { NAMES_BYTES = 1 << 20 };

/* A folder's archived files do not show which of them were deleted together. */
static void warn_of_archived(const struct tool *t, const char *path)
{
    const char *end = strstr(path, ARCHIVED);
    char pattern[PATH_MAX];
    glob_t found;
    if (!end)
        return;
    (void)snprintf(pattern, sizeof(pattern), "%.*s" TRANSIT_OLDER_INFIX "*" ARCHIVED "*[0-9]",
                   (int)(end - path), path);
    if (glob(pattern, 0, NULL, &found) != 0)
        return;
    tool_note(t, "warning: the key's versions from Vault are keys of their own; also restore %s",
              pattern);
    globfree(&found);
}

/* A full inventory first updates the folder, which may still have the files of the deleted keys. */
static pl_err take_inventory(struct pl_health **out, const struct tool *t)
{
    struct pl_hsm *hsm PL_CLEANUP(pl_hsm_cleanup) = NULL;
    PL_TRY(pl_hsm_open(
        &hsm, &PL_HSM_CONFIG(.folder = tool_home_name(t), .as_owner = true, .connections = 1)));
    PL_TRY(pl_inventory_take(out, hsm, NULL));
    PL_REQUIRE(!pl_inventory_summary(*out)->records_unread, RECORD_FEW);
    return PL_OK;
}

/* The folder has the key's files if an earlier run has restored only the key itself. */
static pl_err add_versions(struct pl_wr *names, struct pl_health **inventory, const struct tool *t,
                           const char *name)
{
    struct pl_wr transit PL_CLEANUP(pl_wr_free) = {0};
    char path[PL_HSM_PATH_SIZE];
    if (!pl_team_is_folder(tool_home_name(t)) || tool_key_is_pattern(name) || tool_exists(name) ||
        tool_job_who(t, TOOL_OWNER) != TOOL_OWNER)
        return PL_OK;
    PL_TRY(*inventory ? PL_OK : take_inventory(inventory, t));
    if (pl_hsm_folder_file(path, tool_home_name(t), name, "transit") == PL_OK && tool_exists(path))
        PL_TRY(tool_read(&transit, path, TOOL_FILE_MAX));
    return pl_inventory_deleted_versions(names, *inventory, name,
                                         (struct pl_bytes){transit.p, transit.n});
}

/* Writes their names as a value of --key. */
static pl_err find_versions(struct pl_wr *names, const struct tool *t)
{
    struct tool_key_items items PL_CLEANUP(tool_key_items_free) = {0};
    struct pl_health *inventory PL_CLEANUP(pl_health_cleanup) = NULL;
    PL_TRY(tool_key_items_read(&items, t));
    for (size_t i = 0; i < items.n; i++) {
        warn_of_archived(t, items.item[i]);
        PL_TRY(add_versions(names, &inventory, t, items.item[i]));
    }
    pl_wr_u8(names, 0);
    return pl_wr_end(names);
}

static bool is_for_one_key(const struct tool *t)
{
    const char *approval = tool_text(t, "approval");
    return (approval && !tool_is_folder(approval)) || tool_nth_if_taken(t, "name", 0);
}

static int restore_from_backup(struct tool *t)
{
    struct tool_key_items items PL_CLEANUP(tool_key_items_free) = {0};
    const pl_err e = tool_key_items_read(&items, t);
    if (e != PL_OK)
        return tool_fail(t, "--key", e);
    if (!pl_team_is_folder(tool_home_name(t)))
        return tool_fail_with(t, tool_home_name(t), PL_FAIL(TEAM_FOLDER),
                              "only a team has backups");
    return restore_items(t, tool_text(t, "from"), (const char *const *)items.item, items.n);
}

static int restore_from_vaults(struct tool *t)
{
    struct pl_wr found PL_CLEANUP(pl_wr_free) = pl_wr_heap(NAMES_BYTES);
    const pl_err e = find_versions(&found, t);
    const char *names = e == PL_OK ? (const char *)found.p : "";
    int code = -1;
    if (e != PL_OK) {
        tool_note(t,
                  "warning: it is unknown whether further keys have versions from Vault of this "
                  "one; `pleiad status` lists the keys that stay deleted [%s]",
                  pl_error_name(e));
    } else if (*names && is_for_one_key(t)) {
        tool_note(t, "warning: the versions from Vault stay deleted; restore them with --key %s",
                  names);
    } else if (*names) {
        tool_note(t,
                  "this includes the keys of the versions from Vault; afterwards, unfreeze those "
                  "too, with --key %s",
                  names);
        code = tool_add_value(t, "key", names);
    }
    return code < 0 ? tool_key_change_state(t, PL_HSM_RESTORE) : code;
}

int tool_key_restore(struct tool *t)
{
    if (tool_text(t, "from"))
        return restore_from_backup(t);
    if (tool_flag(t, "force") || tool_text(t, "sign-with"))
        return tool_usage(t, "--force and --sign-with go with --from");
    const int code = restore_from_vaults(t);
    if (code == TOOL_REFUSED && !t->request_waits && !tool_text(t, "approval") &&
        pl_team_is_folder(tool_home_name(t)))
        tool_note(
            t, "if the vaults no longer have the key, take it out of a backup with --from BACKUPS");
    return code;
}
