#include "tools/cli/retired.h"
#include "platform/platform.h"
#include "private/key.h"
#include "tools/client.h"

#include <dirent.h>
#include <errno.h>
#include <fnmatch.h>
#include <libgen.h>
#include <stdlib.h>
#include <string.h>

static bool is_retired(const char *file)
{
    return fnmatch("?*.key.retired-????????", file, 0) == 0 ||
           fnmatch("?*.key.removed-????????", file, 0) == 0;
}

/* The length of the key's name in such a file's name. */
static size_t name_length(const char *file)
{
    const char *last = strrchr(file, '.');
    return last ? (size_t)(last - file) - strlen(".key") : 0;
}

static pl_err add(struct tool_retired *list, const char *directory, const char *file)
{
    char path[PATH_MAX];
    PL_REQUIRE(snprintf(path, sizeof(path), "%s/%s", directory, file) < PATH_MAX, FILE_KIND);
    struct tool_retired_file *more = reallocarray(list->file, list->n + 1, sizeof(*more));
    PL_REQUIRE(more, NO_MEMORY);
    list->file = more;
    struct tool_retired_file *added = &more[list->n++];
    *added = (struct tool_retired_file){strndup(file, name_length(file)), strdup(path)};
    PL_REQUIRE(added->key && added->path, NO_MEMORY);
    return PL_OK;
}

pl_err tool_retired_list(struct tool_retired *out, const struct tool *t)
{
    char any_key[PL_HSM_PATH_SIZE];
    pl_err e = PL_OK;
    tool_retired_free(out);
    PL_TRY(pl_hsm_folder_file(any_key, tool_home_name(t), "any", "key"));
    const char *directory = dirname(any_key);
    DIR *dir = opendir(directory);
    if (!dir)
        return errno == ENOENT ? PL_OK : pl_file_err(errno);
    for (const struct dirent *file; e == PL_OK && (file = readdir(dir));)
        e = is_retired(file->d_name) ? add(out, directory, file->d_name) : PL_OK;
    closedir(dir);
    return e;
}

void tool_retired_free(struct tool_retired *list)
{
    for (size_t i = 0; i < list->n; i++) {
        free(list->file[i].key);
        free(list->file[i].path);
    }
    free(list->file);
    *list = (struct tool_retired){0};
}
