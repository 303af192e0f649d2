/* Descriptors that are kept outside the folder: in the records of a team, and in disks. */
#ifndef PL_TOOLS_CLI_TRACKED_H
#define PL_TOOLS_CLI_TRACKED_H

#include "private/luks.h"
#include "tools/cli/name.h"

/* Whether the folder is a member's or a customer's. */
bool tool_follows_rosters(const struct tool *t);
/* Whether the command may work on a copy of such a descriptor. */
bool tool_takes_tracked(const struct tool *t);
/* Whether this pattern includes tracked items; NULL stands for --all. A restriction or a new build
 * must not pass over a disk. Other commands need a pattern for an application or for generations.
 */
bool tool_selects_tracked(const struct tool *t, const char *pattern);
/* The tracked item of this name, or NULL. The name may omit the id that an application's own record
 * appends, if no other item then fits. */
const struct pl_key_health *tool_tracked_find(const struct tool *t, const struct pl_health *h,
                                              const char *name);
/* Whether the item is only the earlier shares of a key, which this command must not take for it. */
bool tool_tracked_needs_own_name(const struct tool *t, const struct pl_key_health *item);
/* Writes a copy of a descriptor to this file in the folder's disks/, unless that has it. The name
 * must be the same each time, since an unfinished policy change is recorded beside it. */
PL_CHECKED pl_err tool_copy_store(char out[static PATH_MAX], const struct tool *t, const char *file,
                                  struct pl_span text);
/* Stores an item's descriptor there. That of a former generation reaches only its own shares. */
PL_CHECKED pl_err tool_tracked_store(char out[static PATH_MAX], const struct tool *t,
                                     const struct pl_key_health *item, bool former);
/* pl_inventory_of_keys() as the member whose folder this is. */
PL_CHECKED pl_err tool_tracked_inventory(struct pl_health **out, const struct tool *t,
                                         unsigned deadline_ms);

/* disk.c. It loads libcryptsetup, which changes this process's measurement: open the caller first.
 */
struct tool_container {
    struct pl_app *app;
    struct pl_luks *luks;
    struct pl_bytes descriptor;
};
/* Reads the descriptor of a LUKS2 container's only key, or of the one with this name. End a zeroed
 * *out in any case. */
PL_CHECKED pl_err tool_container_read(struct tool_container *out, const char *path,
                                      const char *name);
void tool_container_end(struct tool_container *c);

/* Copies the descriptor of the container key->given to a file, and sets key->path. */
PL_CHECKED pl_err tool_container_copy(struct tool_found *key, const struct tool *t);

#endif
