/* The library's side of private/new_key.h. */
#ifndef PL_CLIENT_CUSTODY_NEW_KEY_H
#define PL_CLIENT_CUSTODY_NEW_KEY_H

#include "base/span.h"
#include "private/new_key.h"

/* Fills in the thread's note, if it has one. `statement` is the envelope that a vault has signed
 * when it made the key, and has been verified. */
void pl_new_key_note(const struct pl_hsm_key *key, struct pl_span statement);
/* Whether the note is about this key, and its caller needs no description of it. */
bool pl_new_key_is_trusted(const struct pl_hsm_key *key);

#endif
