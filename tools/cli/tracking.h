/* The reminder that the inventory does not know a descriptor outside the folder. */
#ifndef PL_TOOLS_CLI_TRACKING_H
#define PL_TOOLS_CLI_TRACKING_H

#include "tools/tool.h"

/* Prints it for a disk or descriptor that has just got new copies, unless `path` is NULL or the
 * descriptor of one of the folder's named keys. */
void tool_advise_tracking(const struct tool *t, const char *path);
/* Whether an application's descriptor has the cache of its record beside it. */
bool tool_has_record_cache(const char *path);
/* The same after a split, which a team's application tracks itself. */
struct tool_job;
void tool_advise_tracking_split(const struct tool *t, const struct tool_job *j, const char *path);

#endif
