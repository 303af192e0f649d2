#ifndef PL_TOOLS_KEY_EXPIRY_H
#define PL_TOOLS_KEY_EXPIRY_H

#include "tools/job.h"

/* Warns on stderr if the owner's vault list is about to expire, and about each vault of the
 * descriptor whose registry entry is missing or no longer renewed. The registry is that of
 * --registry, or else the folder's. */
void tool_warn_of_expiry(struct tool *t, const struct tool_job *job);

#endif
