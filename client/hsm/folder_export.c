/* Copying the public part of a constellation's folder, for a program that is not its owner. */
#include "client/hsm/hsm.h"
#include "client/vault_list/team.h"
#include "platform/input/input.h"

#include <dirent.h>
#include <errno.h>
#include <fnmatch.h>
#include <stdio.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

enum { FILE_MAX = 4 << 20, DEPTH_MAX = 4 };

/* What is copied, relative to the folder. A directory must be listed to be entered. The first
 * TRUSTED_PATHS say which hardware is trusted. */
static const char *const public_paths[] = {
    "/roots",
    "/roots/*",
    "/collateral",
    "/collateral/*",
    "/authority",
    "/authority/root.pem",
    "/authority/collateral",
    "/authority/collateral/*",
    "/instance",
    "/registry",
    "/replicas",
    "/threshold",
    "/vaults",
    "/vault-list.json",
    PL_STORE_DIRECTORY,
    (PL_STORE_DESCRIPTORS),
    (PL_STORE_PINNED_SINCE),
    "/vaults*.profile",
};
enum { TRUSTED_PATHS = 8, PUBLIC_PATHS = sizeof(public_paths) / sizeof(*public_paths) };

struct copy {
    const char *from, *to;
    pl_trusted_file_fn *found; /* takes the trusted files, if there is no `to` */
    void *arg;
};
typedef pl_err visitor(const struct copy *c, const char *relative, unsigned depth);

static bool is_among(const char *relative, size_t paths)
{
    for (size_t i = 0; i < paths; i++)
        if (fnmatch(public_paths[i], relative, 0) == 0)
            return true;
    return false;
}

bool pl_folder_is_trusted_path(const char *relative)
{
    return is_among(relative, TRUSTED_PATHS) && !strstr(relative, "/.");
}

static pl_err file_error(const char *path)
{
    return pl_hsm_explain(pl_file_err(errno), "%s", path);
}

/* Visits the public entries of the directory ROOT/relative. */
static pl_err walk(const struct copy *c, const char *root, const char *relative, unsigned depth,
                   visitor *visit)
{
    char path[PL_HSM_PATH_SIZE], child[PL_HSM_PATH_SIZE];
    PL_TRY(pl_hsm_join(path, root, relative));
    if (depth > DEPTH_MAX)
        return pl_hsm_explain(PL_FAIL(FILE_KIND), "%s is nested too deeply", path);
    DIR *dir PL_CLEANUP(pl_dir_cleanup) = opendir(path);
    if (!dir)
        return file_error(path);
    for (const struct dirent *entry; (entry = readdir(dir));) {
        snprintf(child, sizeof(child), "%.2048s/%s", relative, entry->d_name);
        if (entry->d_name[0] != '.' && is_among(child, c->to ? PUBLIC_PATHS : TRUSTED_PATHS))
            PL_TRY(visit(c, child, depth + 1));
    }
    return PL_OK;
}

static bool has_contents(const char *path, struct pl_span contents)
{
    struct pl_wr old PL_CLEANUP(pl_wr_free) = pl_wr_heap(FILE_MAX);
    return pl_file_read(&old, path, FILE_MAX) == PL_OK && pl_span_eq(pl_wr_span(&old), contents);
}

static pl_err write_if_changed(const char *path, struct pl_span contents)
{
    if (has_contents(path, contents))
        return PL_OK;
    return pl_hsm_explain(pl_file_write(path, contents, 0600, PL_FILE_REPLACE), "%s", path);
}

pl_err pl_folder_write_trusted(const char *folder, const char *relative, struct pl_span content)
{
    char path[PL_HSM_PATH_SIZE];
    PL_TRY(pl_hsm_join(path, folder, relative));
    for (char *slash = path + strlen(folder); (slash = strchr(slash + 1, '/'));) {
        *slash = '\0';
        if (mkdir(path, 0700) != 0 && errno != EEXIST)
            return file_error(path);
        *slash = '/';
    }
    return write_if_changed(path, content);
}

/* An operator may keep the key of a custom root beside its certificate. */
static pl_err copy_file(const struct copy *c, const char *relative, const char *from)
{
    struct pl_wr bytes PL_CLEANUP(pl_wr_free) = pl_wr_heap(FILE_MAX);
    PL_TRY(pl_hsm_explain(pl_file_read(&bytes, from, FILE_MAX), "%s", from));
    if (pl_text_from(pl_wr_span(&bytes), "PRIVATE KEY-----").n)
        return PL_OK;
    return c->to ? pl_folder_write_trusted(c->to, relative, pl_wr_span(&bytes))
                 : c->found(c->arg, relative, pl_wr_span(&bytes));
}

static pl_err copy_entry(const struct copy *c, const char *relative, unsigned depth)
{
    char from[PL_HSM_PATH_SIZE], to[PL_HSM_PATH_SIZE];
    struct stat st;
    PL_TRY(pl_hsm_join(from, c->from, relative));
    PL_TRY(pl_hsm_join(to, c->to ? c->to : "", relative));
    if (stat(from, &st) != 0)
        return file_error(from);
    if (!S_ISDIR(st.st_mode))
        return copy_file(c, relative, from);
    if (c->to && mkdir(to, 0700) != 0 && errno != EEXIST)
        return file_error(to);
    return walk(c, c->from, relative, depth, copy_entry);
}

pl_err pl_folder_each_trusted(const char *folder, pl_trusted_file_fn *found, void *arg)
{
    return walk(&(struct copy){.from = folder, .found = found, .arg = arg}, folder, "", 0,
                copy_entry);
}

/* A root or a profile that the owner has removed must not stay trusted. A descriptor stays, since
 * it may be the last copy. */
static pl_err prune_entry(const struct copy *c, const char *relative, unsigned depth)
{
    char from[PL_HSM_PATH_SIZE], to[PL_HSM_PATH_SIZE];
    struct stat st;
    PL_TRY(pl_hsm_join(from, c->from, relative));
    PL_TRY(pl_hsm_join(to, c->to, relative));
    if (strcmp(relative, PL_STORE_DIRECTORY) == 0 || lstat(to, &st) != 0)
        return PL_OK;
    if (S_ISDIR(st.st_mode))
        return walk(c, c->to, relative, depth, prune_entry);
    return pl_file_there(from) || unlink(to) == 0 ? PL_OK : file_error(to);
}

static bool is_empty(const char *path)
{
    DIR *dir PL_CLEANUP(pl_dir_cleanup) = opendir(path);
    for (const struct dirent *entry; dir && (entry = readdir(dir));)
        if (strcmp(entry->d_name, ".") != 0 && strcmp(entry->d_name, "..") != 0)
            return false;
    return dir != NULL;
}

static pl_err write_owner(const char *to, const struct pl_pub *owner)
{
    char pem[512], public_key[PL_HSM_PATH_SIZE], private_key[PL_HSM_PATH_SIZE];
    uint8_t spki[PL_SPKI_MAX];
    struct pl_wr w = pl_wr_fixed(pem, sizeof(pem));
    pl_wr_pem(&w, pl_span(spki, pl_pub_to_spki(spki, owner)), "PUBLIC KEY");
    PL_TRY(pl_wr_end(&w));
    PL_TRY(pl_hsm_join(public_key, to, "/owner.pub"));
    PL_TRY(pl_hsm_join(private_key, to, "/owner.pem"));
    if (mkdir(to, 0700) != 0 && errno != EEXIST)
        return file_error(to);
    if (!is_empty(to) && (pl_file_there(private_key) || !has_contents(public_key, pl_wr_span(&w))))
        return pl_hsm_explain(PL_FAIL(FILE_EXISTS),
                              "%s is neither empty nor an earlier export of this folder", to);
    return write_if_changed(public_key, pl_wr_span(&w));
}

pl_err pl_hsm_folder_export(struct pl_hsm *hsm, const char *to)
{
    const struct copy c = {.from = hsm->folder, .to = to};
    pl_hsm_enter();
    if (!hsm->folder || !to)
        return pl_hsm_explain(PL_FAIL(CALL_ARGUMENT), "an export needs two folders");
    if (hsm->anchor->team)
        return pl_hsm_explain(PL_FAIL(TEAM_FOLDER), "a team's folder is not exported; use `pleiad "
                                                    "team invite` and `pleiad join`");
    PL_TRY(write_owner(to, &hsm->anchor->owner));
    PL_TRY(walk(&c, c.from, "", 0, copy_entry));
    return walk(&c, c.to, "", 0, prune_entry);
}
