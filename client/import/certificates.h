/* The certificates that come with an imported key. */
#ifndef PL_CLIENT_IMPORT_CERTIFICATES_H
#define PL_CLIENT_IMPORT_CERTIFICATES_H

#include "client/base/common.h"

/* Writes the key's own certificate, and then its issuers, to keys/NAME.crt and to a team's record.
 * `der` has X.509 certificates one after another, in any order, and may be empty. `descriptor` is
 * the key's file, or NULL if that is in the folder. The key exists by now, so whatever is not
 * stored becomes a warning of pl_hsm_key_caveat(). */
void pl_import_store_certificates(struct pl_hsm_key *key, const char *descriptor,
                                  struct pl_span der);

#endif
