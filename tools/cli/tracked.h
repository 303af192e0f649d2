/* Giving --key the name under which a team tracks a disk or another outside descriptor. */
#ifndef PL_TOOLS_CLI_TRACKED_H
#define PL_TOOLS_CLI_TRACKED_H

#include "pleiad/inventory.h"
#include "tools/tool.h"

#include <limits.h>

/* Whether the command may work on a copy of such a descriptor. */
bool tool_takes_tracked(const struct tool *t);
/* The tracked item of this name, or NULL. The name may omit the id that an application's own record
 * appends, if no other item then fits. */
const struct pl_key_health *tool_tracked_find(const struct tool *t, const struct pl_health *h,
                                              const char *name);
/* Stores its descriptor in the folder. That of a former generation reaches only its own shares. */
PL_CHECKED pl_err tool_tracked_store(char out[static PATH_MAX], const struct tool *t,
                                     const struct pl_key_health *item, bool former);
/* Both, as the folder's member. NAME_UNKNOWN. */
PL_CHECKED pl_err tool_tracked_fetch(char out[static PATH_MAX], const struct tool *t,
                                     const char *name);
/* key/name.c. Gives --descriptor this path, which must stay valid. */
void tool_replace_descriptor(struct tool *t, const char *path);
/* pl_inventory_of_keys() as the member whose folder this is. */
PL_CHECKED pl_err tool_tracked_inventory(struct pl_health **out, const struct tool *t,
                                         unsigned deadline_ms);

#endif
