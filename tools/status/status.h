/* The commands that show or extend the inventory: status, drill and key track. */
#ifndef PL_TOOLS_STATUS_STATUS_H
#define PL_TOOLS_STATUS_STATUS_H

#include "private/inventory.h"
#include "tools/use/use.h"

/* Takes an inventory, and shows its progress. */
PL_CHECKED pl_err tool_inventory(struct pl_health **out, struct tool *t, struct pl_hsm *hsm);
/* Sets *out, which the caller frees, and which is empty after an error. */
PL_CHECKED pl_err tool_metrics_text(struct pl_wr *out, const struct pl_health *h);
PL_CHECKED pl_err tool_metrics_write(const char *path, const struct pl_health *h);

/* Whether it is a KV secret whose shares the vaults do not show. */
static inline bool tool_is_hidden_path(const struct pl_key_health *k)
{
    return k->is_path && k->verdict == PL_VERDICT_UNKNOWN;
}

int tool_key_track(struct tool *t);
extern const struct tool_opt tool_key_track_opts[];

#endif
