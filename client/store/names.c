/* The names of a folder's keys: keys/NAME.key. */
#include "client/hsm/hsm.h"
#include "client/split.h"
#include "client/store/kv_names.h"

#include <dirent.h>
#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>

#define ALPHANUMERIC "ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789"
static const char suffix[] = ".key";

static bool is_name(const char *name, size_t n)
{
    return n > 0 && n <= PL_HSM_NAME_MAX && strspn(name, ALPHANUMERIC) > 0 &&
           strspn(name, ALPHANUMERIC "._-") >= n;
}

pl_err pl_hsm_check_name(const char *name)
{
    PL_REQUIRE(name && is_name(name, strlen(name)), NAME_FORM);
    return PL_OK;
}

pl_err pl_hsm_join(char out[static PL_HSM_PATH_SIZE], const char *first, const char *second)
{
    const int n = snprintf(out, PL_HSM_PATH_SIZE, "%s%s", first, second);
    PL_REQUIRE(n > 0 && n < PL_HSM_PATH_SIZE, FILE_KIND);
    return PL_OK;
}

bool pl_hsm_has_file(const char *first, const char *second)
{
    char path[PL_HSM_PATH_SIZE];
    return pl_hsm_join(path, first, second) == PL_OK && pl_file_there(path);
}

pl_err pl_hsm_key_path(char out[static PL_HSM_PATH_SIZE], const char *folder, const char *name)
{
    char file[sizeof("/keys/") + PL_HSM_NAME_MAX + sizeof(suffix)];
    PL_TRY(pl_hsm_check_name(name));
    snprintf(file, sizeof(file), "/keys/%s%s", name, suffix);
    return pl_hsm_join(out, folder, file);
}

pl_err pl_hsm_folder_find(char out[PL_HSM_PATH_SIZE], bool *out_named, const char *folder,
                          const char *name_or_path)
{
    pl_hsm_enter();
    *out_named =
        folder && pl_hsm_key_path(out, folder, name_or_path) == PL_OK && pl_file_there(out);
    if (*out_named)
        return PL_OK;
    out[0] = '\0';
    PL_REQUIRE(pl_file_there(name_or_path), NAME_UNKNOWN);
    return pl_hsm_join(out, name_or_path, "");
}

pl_err pl_hsm_folder_new_key(char out[PL_HSM_PATH_SIZE], const char *folder, const char *name)
{
    char keys[PL_HSM_PATH_SIZE];
    pl_hsm_enter();
    PL_TRY(pl_hsm_key_path(out, folder, name));
    if (pl_file_there(out))
        return pl_hsm_explain(PL_FAIL(NAME_TAKEN), "%s", out);
    PL_TRY(pl_hsm_join(keys, folder, "/keys"));
    if (mkdir(keys, 0700) == 0)
        return pl_folder_sync(keys);
    return errno == EEXIST ? PL_OK : pl_hsm_explain(pl_file_err(errno), "%s", keys);
}

/* ---- Listing --------------------------------------------------------------------------------- */

/* The key's name in the name of a file; empty for any other file. */
static struct pl_span name_in(const struct dirent *entry)
{
    const size_t n = strlen(entry->d_name), tail = sizeof(suffix) - 1;
    const bool is_key = n > tail && strcmp(entry->d_name + n - tail, suffix) == 0 &&
                        is_name(entry->d_name, n - tail);
    return pl_span(entry->d_name, is_key ? n - tail : 0);
}

static int is_key_file(const struct dirent *entry)
{
    const struct pl_span name = name_in(entry);
    return name.n > 0 && pl_kv_name_kind(name) == PL_KV_OTHER;
}

static int by_name(const struct dirent **a, const struct dirent **b)
{
    const struct pl_span x = name_in(*a), y = name_in(*b);
    const int order = memcmp(x.p, y.p, x.n < y.n ? x.n : y.n);
    return order ? order : (x.n > y.n) - (x.n < y.n);
}

pl_err pl_hsm_folder_list(struct pl_hsm_result **out, const char *folder)
{
    char keys[PL_HSM_PATH_SIZE];
    struct dirent **found = NULL;
    *out = NULL;
    pl_hsm_enter();
    PL_TRY(pl_hsm_join(keys, folder, "/keys"));
    const int n = scandir(keys, &found, is_key_file, by_name);
    if (n < 0 && errno != ENOENT)
        return pl_hsm_explain(pl_file_err(errno), "%s", keys);
    struct pl_hsm_result *list = pl_result_list(n > 0 ? (size_t)n : 0);
    for (size_t i = 0; i < list->items; i++) {
        list->item[i] = pl_result_new(name_in(found[i]), 0);
        if (list->item[i]->error != PL_OK)
            list->error = list->item[i]->error;
    }
    for (int i = 0; i < n; i++)
        free(found[i]);
    free(found);
    return pl_result_deliver(out, list);
}
