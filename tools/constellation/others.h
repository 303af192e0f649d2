/* Telling a change's signers what it does to owners outside the team. The sentences go into the
 * request's reason, so that `pleiad approve` and the console show them too. */
#ifndef PL_TOOLS_CONSTELLATION_OTHERS_H
#define PL_TOOLS_CONSTELLATION_OTHERS_H

#include "tools/constellation/constellation.h"

/* Appends a sentence to c->team.caveat. A sole owner has no signers, and gets a warning instead. */
void others_tell(struct constellation *c, const char *format, ...)
    __attribute__((format(printf, 2, 3)));

/* The other owners that the present configuration lets create keys. */
struct others {
    size_t creators;
    char named[64]; /* the starts of the first keys' digests */
};
struct others others_allowed(const struct constellation *c);

/* For a new configuration. `freezes_all`: it changes which machines the vaults trust. */
void others_tell_configuration(struct constellation *c, const struct others *before,
                               bool freezes_all);
/* For a new build in the present vaults. `inventory` is NULL if none could be taken. */
void others_tell_update(struct constellation *c, const struct pl_health *inventory);
/* For data owners' keys that will lack replicas. It says nothing if there are none. */
void others_tell_stranded(struct constellation *c, size_t keys);

#endif
