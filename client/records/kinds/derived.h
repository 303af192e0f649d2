/* The derived versions of a threshold key, as its wanted state notes them. They tell a repair after
 * a restore which versions it can derive again. */
#ifndef PL_CLIENT_RECORDS_KINDS_DERIVED_H
#define PL_CLIENT_RECORDS_KINDS_DERIVED_H

#include <stdint.h>

enum { PL_DERIVED_EPOCHS = 2 };

/* The last epochs that have derived versions, newest first; unused entries are zero. An epoch is
 * named by its first version. */
struct pl_derived {
    struct pl_derived_range {
        uint32_t epoch, last;
    } range[PL_DERIVED_EPOCHS];
};

/* The highest version that was derived from this epoch, or 0. */
static inline uint32_t pl_derived_last(const struct pl_derived *d, uint32_t epoch)
{
    for (unsigned i = 0; i < PL_DERIVED_EPOCHS; i++)
        if (d->range[i].epoch == epoch)
            return d->range[i].last;
    return 0;
}

/* Notes that this version was derived from that epoch, unless a higher one is noted. */
static inline void pl_derived_note(struct pl_derived *d, uint32_t epoch, uint32_t version)
{
    if (version <= epoch || version <= d->range[0].last)
        return;
    for (unsigned i = PL_DERIVED_EPOCHS - 1; i > 0 && d->range[0].epoch != epoch; i--)
        d->range[i] = d->range[i - 1];
    d->range[0] = (struct pl_derived_range){epoch, version};
}

#endif
