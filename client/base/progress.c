#include "private/progress.h"

static thread_local struct {
    pl_progress_watcher *hear;
    void *arg;
} watching;

void pl_progress_watch(pl_progress_watcher *watcher, void *arg)
{
    watching.hear = watcher;
    watching.arg = arg;
}

bool pl_progress_tell(const char *doing, uint64_t done, uint64_t total)
{
    if (watching.hear)
        watching.hear(watching.arg, doing, done, total);
    return watching.hear;
}
