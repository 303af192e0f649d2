/* The keys whose logs `pleiad audit read` and `follow` merge. */
#ifndef PL_TOOLS_AUDIT_SOURCES_H
#define PL_TOOLS_AUDIT_SOURCES_H

#include "private/history.h"
#include "tools/cli/keys.h"

/* Lists the keys that `items` select now, or without any all keys. After an error, the list may
 * lack some keys but can be used. */
PL_CHECKED pl_err audit_list_sources(struct pl_history_sources *s,
                                     const struct tool_key_items *items, const struct tool *t,
                                     struct pl_hsm *hsm);

#endif
