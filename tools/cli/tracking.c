#include "tools/cli/tracking.h"
#include "private/tracking.h"
#include "tools/home.h"
#include "tools/job.h"

bool tool_has_record_cache(const char *path)
{
    char cache[PL_HSM_PATH_SIZE];
    (void)snprintf(cache, sizeof(cache), "%s.record", path);
    return tool_exists(cache);
}

void tool_advise_tracking(const struct tool *t, const char *path)
{
    if (path && !t->json)
        tool_note(
            t, "to have its copies monitored, give %s to `pleiad key track` in the owner's folder",
            path);
}

void tool_advise_tracking_split(const struct tool *t, const struct tool_job *j, const char *path)
{
    if (!pl_app_tracks(j->app, j->anchor))
        tool_advise_tracking(t, path);
}
