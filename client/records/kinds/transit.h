/* The part of NAME.transit that belongs to the key itself: the versions that came from HashiCorp
 * Vault, their cipher and HMAC keys, and whether keys are derived. It never changes, and
 * ciphertexts are lost without it, so pins protect it as they do the descriptor. An empty span is
 * an absent file. */
#ifndef PL_CLIENT_RECORDS_KINDS_TRANSIT_H
#define PL_CLIENT_RECORDS_KINDS_TRANSIT_H

#include "base/base.h"

/* Whether two files differ at most in settings that may change. */
bool pl_transit_is_same(struct pl_span a, struct pl_span b);
/* The same for the files in two payloads. */
bool pl_transit_is_kept(struct pl_span payload, struct pl_span later);
/* Whether the file gives this name to the key of an older version, or to an HMAC key. */
bool pl_transit_names_key(struct pl_span file, const char *name);
/* False while a restore has not stored all versions. A pin would keep them out for good. */
bool pl_transit_is_complete(struct pl_span payload);

#endif
