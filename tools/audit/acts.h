/* Prints the acts of a history: as sentences on a terminal, and otherwise as a table or JSON. */
#ifndef PL_TOOLS_AUDIT_ACTS_H
#define PL_TOOLS_AUDIT_ACTS_H

#include "private/history.h"
#include "tools/tool.h"

/* Merges, prints, and empties the list. */
PL_CHECKED pl_err audit_events_print(struct pl_audit_events *all,
                                     const struct pl_history_paths *paths, const struct tool *t,
                                     bool json);

/* Writes a member of an object, unless `text` is NULL. */
void audit_put_text(struct pl_jw *j, const char *name, const char *text);

#endif
