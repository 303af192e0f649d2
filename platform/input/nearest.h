/* The word that somebody probably meant by one that is unknown. */
#ifndef PL_PLATFORM_INPUT_NEAREST_H
#define PL_PLATFORM_INPUT_NEAREST_H

#include "base/base.h"

/* Set `typed`, leave the rest zero, and offer every valid word. */
struct pl_nearest {
    struct pl_span typed;
    struct pl_span best; /* empty while no word is near enough; it borrows from that word */
    size_t distance;
    char hint[96];
};

/* Keeps the word if it is the first of the nearest. It is near enough if `typed` is its beginning,
 * or differs by one slip of the fingers, or by two in a long word. Case does not count. */
void pl_nearest_offer(struct pl_nearest *n, struct pl_span word);
/* Returns " (did you mean PREFIXWORD?)" in n->hint, or "" if no word was near enough. */
const char *pl_nearest_hint(struct pl_nearest *n, const char *prefix);

#endif
