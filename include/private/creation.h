/* What the creator of a key is told, beyond the public headers. All texts are for people. */
#ifndef PL_PRIVATE_CREATION_H
#define PL_PRIVATE_CREATION_H

#include "private/import.h"
#include "private/rights.h"

/* For a caller that has itself decided to ask for a whole key. pl_hsm_key_caveat() then gives the
 * static text `why` as the reason, unless the key would have been whole anyway. `key` may be NULL.
 */
void pl_hsm_key_explain_whole(struct pl_hsm_key *key, const char *why);
/* Whether an offline import of this key departs from a default of threshold keys. If so, `out` has
 * the warning. */
bool pl_hsm_offer_caveat(char out[static PL_CAVEAT_BYTES], const struct pl_hsm *hsm,
                         const struct pl_hsm_key_spec *spec);

bool pl_import_key_has_certificates(const struct pl_import_key *key);
/* Lists what else the key's file contains, and no import keeps. It is "" if there is nothing, and
 * valid until the key is freed. */
const char *pl_import_key_left_out(const struct pl_import_key *key);

#endif
