/* One vault's signed statement on its copy, which another vault takes as proof. */
#ifndef PL_CLIENT_CUSTODY_SHOWN_H
#define PL_CLIENT_CUSTODY_SHOWN_H

#include "client/custody/custody.h"

/* Zero it first, and free it in any case. */
struct pl_shown {
    struct pl_span statement, key_list; /* the fields `shown` and `shown_by` of a request */
    struct pl_shown_answer {
        struct pl_hsm_result *result;
        struct pl_parsed parsed;
    } challenge, key, identity;
};
void pl_shown_free(struct pl_shown *s);
/* Has the vault of `shows` answer the challenge of the copy `verifies`. Blocks. */
PL_CHECKED pl_err pl_shown_obtain(struct pl_shown *out, const struct pl_custody *c,
                                  const struct pl_copy *verifies, const struct pl_copy *shows);

#endif
