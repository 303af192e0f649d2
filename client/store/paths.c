/* The paths of a folder's files, by the name of their key. */
#include "client/store/stored.h"
#include "client/store/app_names.h"

#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>

pl_err pl_hsm_folder_file(char out[PL_HSM_PATH_SIZE], const char *folder, const char *name,
                          const char *suffix)
{
    char stored[PL_HSM_NAME_MAX + 1];
    name = pl_app_name_stored(stored, name);
    PL_REQUIRE(folder, CALL_ARGUMENT);
    if (!name && !suffix)
        return pl_hsm_join(out, folder, PL_STORE_DIRECTORY);
    PL_TRY(pl_hsm_check_name(name));
    PL_REQUIRE(suffix && pl_store_kind_of(suffix) != PL_STORE_OTHER, CALL_ARGUMENT);
    const int n =
        snprintf(out, PL_HSM_PATH_SIZE, "%s" PL_STORE_DIRECTORY "/%s.%s", folder, name, suffix);
    PL_REQUIRE(n > 0 && n < PL_HSM_PATH_SIZE, FILE_KIND);
    return PL_OK;
}

pl_err pl_store_path(char out[static PL_HSM_PATH_SIZE], const char *folder, const char *name,
                     enum pl_store_kind kind)
{
    return pl_hsm_folder_file(out, folder, name, pl_store_row(kind)->suffix);
}

pl_err pl_store_cache_path(char out[static PL_HSM_PATH_SIZE], const char *folder,
                           enum pl_cache_file file, const char *name)
{
    static const char *const prefix[] = {
        [PL_CACHE_DIRECTORY] = "",        [PL_CACHE_RECORD] = "/",
        [PL_CACHE_LOCK] = "/+",           [PL_CACHE_CURSORS] = "/.cursors",
        [PL_CACHE_FOLDER_ID] = "/.desk",  [PL_CACHE_PLAIN] = "/.plain",
        [PL_CACHE_GUARDED] = "/.guarded", [PL_CACHE_SURVEYED] = "/.surveyed",
    };
    const int n = snprintf(out, PL_HSM_PATH_SIZE, "%s" PL_STORE_DIRECTORY "/.records%s%s", folder,
                           prefix[file], name);
    PL_REQUIRE(n > 0 && n < PL_HSM_PATH_SIZE, FILE_KIND);
    return PL_OK;
}

bool pl_store_cache_has(const char *folder, enum pl_cache_file file, const char *name)
{
    char path[PL_HSM_PATH_SIZE];
    return pl_store_cache_path(path, folder, file, name) == PL_OK && pl_file_there(path);
}

/* ---- Finding --------------------------------------------------------------------------------- */

pl_err pl_hsm_folder_find(char out[PL_HSM_PATH_SIZE], bool *out_named, const char *folder,
                          const char *name_or_path)
{
    pl_hsm_enter();
    struct stat file;
    const bool is_path = name_or_path && strchr(name_or_path, '/') &&
                         stat(name_or_path, &file) == 0 && !S_ISDIR(file.st_mode);
    *out_named = folder && !is_path &&
                 pl_store_path(out, folder, name_or_path, PL_STORE_KEY) == PL_OK &&
                 pl_file_there(out);
    if (*out_named)
        return PL_OK;
    out[0] = '\0';
    PL_REQUIRE(pl_file_there(name_or_path), NAME_UNKNOWN);
    return pl_hsm_join(out, name_or_path, "");
}

static const char *file_in(const char *path)
{
    const char *slash = strrchr(path, '/');
    return slash ? slash + 1 : path;
}

bool pl_store_is_named(const char *descriptor, const char *name)
{
    const char *file = file_in(descriptor);
    const size_t n = strlen(name);
    return strncmp(file, name, n) == 0 && file[n] == '.' &&
           pl_store_kind_of(file + n + 1) == PL_STORE_KEY;
}

/* Turns FOLDER/keys into FOLDER. */
static bool strip_directory(char *path)
{
    char *slash = strrchr(path, '/');
    if (!slash || strcmp(slash, PL_STORE_DIRECTORY) != 0)
        return false;
    *slash = '\0';
    return true;
}

/* keys/ may be a symbolic link, so the path is resolved only if it does not name that directory. */
bool pl_store_locate(char out_folder[static PATH_MAX], char out_name[static PL_HSM_NAME_MAX + 1],
                     const char *descriptor)
{
    char dir[PL_HSM_PATH_SIZE], resolved[PATH_MAX];
    const char *file = file_in(descriptor);
    if (pl_store_parse(out_name, file) != PL_STORE_KEY)
        return false;
    snprintf(dir, sizeof(dir), "%s%.*s", *descriptor == '/' ? "" : "./",
             file == descriptor ? 0 : (int)(file - 1 - descriptor), descriptor);
    if (strip_directory(dir))
        return realpath(dir, out_folder) != NULL;
    return realpath(dir, resolved) && strip_directory(resolved) && realpath(resolved, out_folder);
}

/* ---- Creating -------------------------------------------------------------------------------- */

pl_err pl_store_make_dir(const char *path)
{
    if (mkdir(path, 0700) == 0)
        return pl_folder_sync(path);
    return errno == EEXIST ? PL_OK : pl_hsm_explain(pl_file_err(errno), "%s", path);
}

pl_err pl_store_begin_pinning(char out[static PL_HSM_PATH_SIZE], const char *folder,
                              int64_t since_s)
{
    char text[32];
    PL_TRY(pl_hsm_join(out, folder, PL_STORE_PINNED_SINCE));
    (void)snprintf(text, sizeof(text), "%lld\n", (long long)since_s);
    return pl_file_there(out) ? PL_OK
                              : pl_file_write(out, pl_span_str(text), 0644, PL_FILE_REPLACE);
}

pl_err pl_store_create(const char *folder, bool cache)
{
    char path[PL_HSM_PATH_SIZE];
    PL_TRY(pl_hsm_join(path, folder, PL_STORE_DIRECTORY));
    const bool is_new = !pl_file_there(path);
    PL_TRY(pl_store_make_dir(path));
    if (is_new)
        PL_TRY(pl_store_begin_pinning(path, folder, 0));
    if (!cache)
        return PL_OK;
    PL_TRY(pl_store_cache_path(path, folder, PL_CACHE_DIRECTORY, ""));
    return pl_store_make_dir(path);
}

pl_err pl_store_own_cache(char out[static PATH_MAX], const char *descriptor)
{
    char path[PL_HSM_PATH_SIZE];
    PL_TRY(pl_hsm_join(path, descriptor, ".record"));
    PL_TRY(pl_store_make_dir(path));
    return realpath(path, out) ? PL_OK : pl_hsm_explain(pl_file_err(errno), "%s", path);
}

pl_err pl_hsm_folder_new_key(char out[PL_HSM_PATH_SIZE], const char *folder, const char *name)
{
    pl_hsm_enter();
    PL_TRY(pl_hsm_check_name(name));
    PL_TRY(pl_store_path(out, folder, name, PL_STORE_KEY));
    if (pl_file_there(out))
        return pl_hsm_explain(PL_FAIL(NAME_TAKEN), "%s", out);
    return pl_store_create(folder, false);
}

static pl_err path_of(char out[static PL_HSM_PATH_SIZE], const char *folder, const char *name,
                      const char *suffix, const uint8_t *kept_digest)
{
    char own[PL_HSM_PATH_SIZE], kept[PL_SUFFIX_SIZE] = ".kept-";
    if (kept_digest)
        pl_hex(kept + strlen(kept), pl_span(kept_digest, PL_STORE_ID_BYTES));
    PL_TRY(pl_hsm_folder_file(own, folder, name, suffix));
    return pl_hsm_join(out, own, kept_digest ? kept : "");
}

bool pl_store_has_kept(const char *folder, const char *name, const char *suffix,
                       const uint8_t *digest)
{
    char path[PL_HSM_PATH_SIZE];
    return path_of(path, folder, name, suffix, digest) == PL_OK && pl_file_there(path);
}

pl_err pl_store_write(const char *folder, const char *name, const char *suffix,
                      const uint8_t *kept_digest, struct pl_span contents)
{
    char path[PL_HSM_PATH_SIZE];
    PL_TRY(path_of(path, folder, name, suffix, kept_digest));
    const unsigned mode = pl_store_row(pl_store_kind_of(suffix))->mode;
    return pl_hsm_explain(pl_file_write(path, contents, mode, PL_FILE_REPLACE), "%s", path);
}
