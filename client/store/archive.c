/* Renaming the files of a deleted key, so that its name can be used again. */
#include "client/store/store.h"

#include <dirent.h>
#include <inttypes.h>
#include <stdio.h>
#include <string.h>
#include <time.h>
#include <unistd.h>

#define ARCHIVED ".deleted-"

enum { SAME_SECOND_MAX = 100 };

static pl_err archived_path(char out[static PL_HSM_PATH_SIZE], const char *path, uint64_t number)
{
    char ending[32];
    snprintf(ending, sizeof(ending), ARCHIVED "%" PRIu64, number);
    return pl_hsm_join(out, path, ending);
}

static pl_err move_if_present(const char *from, const char *to)
{
    return pl_file_there(from) ? pl_hsm_explain(pl_file_move(from, to), "%s", from) : PL_OK;
}

/* The descriptor follows the agent's files, so that a later key never inherits those. The wanted
 * state is named after its descriptor's file. */
pl_err pl_hsm_folder_archive(char out[PL_HSM_PATH_SIZE], const char *folder, const char *name)
{
    static const enum pl_store_kind kinds[] = {PL_STORE_CERTIFICATE, PL_STORE_ID, PL_STORE_LABELS,
                                               PL_STORE_TRANSIT, PL_STORE_KEY};
    const uint64_t now_s = (uint64_t)time(NULL);
    uint64_t number = now_s - 1;
    char from[PL_HSM_PATH_SIZE], to[PL_HSM_PATH_SIZE];
    pl_hsm_enter();
    PL_TRY(pl_store_path(from, folder, name, PL_STORE_KEY));
    do
        PL_TRY(archived_path(out, from, ++number));
    while (access(out, F_OK) == 0 && number < now_s + SAME_SECOND_MAX);
    for (size_t i = 0; i < sizeof(kinds) / sizeof(*kinds); i++) {
        PL_TRY(pl_store_path(from, folder, name, kinds[i]));
        PL_TRY(archived_path(to, from, number));
        PL_TRY(move_if_present(from, to));
    }
    PL_TRY(pl_store_path(from, folder, name, PL_STORE_WANTED));
    PL_TRY(pl_store_beside(to, out, PL_STORE_WANTED));
    return move_if_present(from, to);
}

pl_err pl_store_each_archived(const char *folder, const char *name,
                              pl_err (*visit)(void *arg, const char *path), void *arg)
{
    char directory[PL_HSM_PATH_SIZE], path[PL_HSM_PATH_SIZE], start[PL_HSM_PATH_SIZE];
    PL_TRY(pl_hsm_join(directory, folder, PL_STORE_DIRECTORY "/"));
    PL_TRY(pl_hsm_join(start, name, ".key" ARCHIVED));
    const size_t n = strlen(start);
    DIR *d PL_CLEANUP(pl_dir_cleanup) = opendir(directory);
    for (const struct dirent *file; d && (file = readdir(d));) {
        if (strncmp(file->d_name, start, n) != 0 || strchr(file->d_name + n, '.'))
            continue;
        PL_TRY(pl_hsm_join(path, directory, file->d_name));
        PL_TRY(visit(arg, path));
    }
    return PL_OK;
}
