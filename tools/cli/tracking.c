#include "tools/cli/tracking.h"
#include "private/customers.h"
#include "private/inventory.h"
#include "private/key.h"
#include "tools/home.h"
#include "tools/job.h"

#include <string.h>
#include <sys/stat.h>

static bool is_named(const struct tool *t, const char *path)
{
    char name[PL_HSM_NAME_MAX + 1], own[PL_HSM_PATH_SIZE];
    const char *slash = strrchr(path, '/'), *file = slash ? slash + 1 : path;
    const char *dot = strrchr(file, '.');
    struct stat given, named;
    (void)snprintf(name, sizeof(name), "%.*s", dot ? (int)(dot - file) : 0, file);
    return pl_hsm_folder_file(own, tool_home_name(t), name, "key") == PL_OK &&
           stat(own, &named) == 0 && stat(path, &given) == 0 && given.st_dev == named.st_dev &&
           given.st_ino == named.st_ino;
}

bool tool_has_record_cache(const char *path)
{
    char cache[PL_HSM_PATH_SIZE];
    (void)snprintf(cache, sizeof(cache), "%s.record", path);
    return tool_exists(cache);
}

void tool_advise_tracking(const struct tool *t, const char *path)
{
    if (path && !t->json && !is_named(t, path) && !tool_has_record_cache(path))
        tool_note(t,
                  "to have its copies monitored, give %s to `pleiad key track` in the folder of an "
                  "administrator or the owner",
                  path);
}

void tool_advise_tracking_split(const struct tool *t, const struct tool_job *j, const char *path)
{
    if (!pl_app_tracks_splits(j->app, j->anchor) && !pl_anchor_is_customers(j->anchor))
        tool_advise_tracking(t, path);
}
