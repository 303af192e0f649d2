/* The reminder that a sole owner's inventory does not know what an application has created. */
#ifndef PL_TOOLS_CLI_TRACKING_H
#define PL_TOOLS_CLI_TRACKING_H

#include "tools/tool.h"

/* Prints it for a disk or descriptor that has just got new copies, unless `path` is NULL. */
void tool_advise_tracking(const struct tool *t, const char *path);
/* The same after a split, unless the job's caller has tracked it. */
struct tool_job;
void tool_advise_tracking_split(const struct tool *t, const struct tool_job *j, const char *path);
/* Whether an application's descriptor has the cache of its record beside it. */
bool tool_has_record_cache(const char *path);

#endif
