/* Joins what vaults list, one item for each share or replica, with the health of named keys. */
#ifndef PL_TOOLS_KEY_ROWS_H
#define PL_TOOLS_KEY_ROWS_H

#include "private/drill.h"
#include "tools/job.h"

struct tool_key_row {
    const struct pl_key_health *key;
    const struct pl_key_info *first; /* NULL: no vault has listed it */
    size_t listed;                   /* the vaults that have listed it */
    bool mixed, pending;             /* their states differ; one of them is pending */
    bool frozen_by_hold; /* only on a terminal: a hold stops the copies that missed a freeze */
};

struct tool_key_rows {
    struct pl_health *health;  /* NULL: no key has a name */
    struct pl_health *tracked; /* may be NULL */
    const struct pl_key_info *item;
    size_t items;
    size_t *row_of; /* for each item: 1 + the index of its row, or 0 when it has no name */
    size_t *sorted; /* the items' indexes, by handle */
    struct tool_key_row *row;
    size_t rows;
};

/* Names the items from r->health; the rest of *r is zeroed. A file in the folder that cannot be
 * read is reported and skipped. Free *r in any case. */
PL_CHECKED pl_err tool_key_rows(struct tool_key_rows *r, const struct tool *t,
                                const struct pl_key_info *item, size_t items);
/* Then names the team's disks and other tracked items, if any item is left without a name. */
PL_CHECKED pl_err tool_key_rows_add_tracked(struct tool_key_rows *r, const struct tool *t);
void tool_key_rows_free(struct tool_key_rows *r);
/* NULL: the item has no name. */
const struct pl_key_health *tool_key_rows_find(const struct tool_key_rows *r, size_t item);
/* "ok", "at_risk", "degraded" or "unavailable". */
const char *tool_key_health_word(const struct pl_key_health *k);
/* One row for each named key, then one for each item without a name. */
PL_CHECKED pl_err tool_key_rows_print(const struct tool *t, const struct tool_key_rows *r);

#endif
