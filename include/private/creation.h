/* The defaults of a new key, and what its creator is told. All texts are for people. */
#ifndef PL_PRIVATE_CREATION_H
#define PL_PRIVATE_CREATION_H

#include "private/import.h"
#include "private/rights.h"

/* The custody of a new key, unless the roster or a sole owner's folder has other numbers. */
enum { PL_DEFAULT_THRESHOLD = 2, PL_DEFAULT_REPLICAS = 3 };

/* Writes a sole owner's defaults into the policy of a grant, since the application has no other way
 * to learn them. A threshold key gets the folder's vault profiles, by which its members verify each
 * other. A whole key gets lifecycle.replicas if the owner has chosen single copies. */
[[nodiscard]] pl_err pl_grant_follow_defaults(struct pl_wr *policy, struct pl_app *app,
                                              const char *folder, const char *type);

/* Whether an offline import of this key departs from a default of threshold keys. If so, `out` has
 * the warning. */
bool pl_hsm_offer_caveat(char out[static PL_CAVEAT_BYTES], const struct pl_hsm *hsm,
                         const struct pl_hsm_key_spec *spec);

bool pl_import_key_has_certificates(const struct pl_import_key *key);
/* Lists what else the key's file contains, and no import keeps. It is "" if there is nothing, and
 * valid until the key is freed. */
const char *pl_import_key_left_out(const struct pl_import_key *key);

#endif
