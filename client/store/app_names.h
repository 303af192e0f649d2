/* The key KEY of the application NAME is NAME/KEY to people, and KEY to that application. Its
 * descriptor and its record call it app.NAME..KEY, which every release accepts as a name. */
#ifndef PL_CLIENT_STORE_APP_NAMES_H
#define PL_CLIENT_STORE_APP_NAMES_H

#include "client/store/store.h"

/* The stored name. False if it would be too long, or would not split into the same two names. */
bool pl_app_name_join(char out[static PL_HSM_NAME_MAX + 1], struct pl_span application,
                      const char *key);
/* Returns the KEY of a stored name, or NULL for any other name. `out_application` may be NULL. */
const char *pl_app_name_split(struct pl_span *out_application, const char *stored);
/* Turns NAME/KEY into the stored name. Returns any other text unchanged. */
const char *pl_app_name_stored(char buffer[static PL_HSM_NAME_MAX + 1], const char *given);
/* pl_team_key_name() for a message. The text lasts until the end of the enclosing block. */
#define PL_KEY_SHOWN(stored) pl_team_key_name((char[PL_HSM_NAME_MAX + 1]){0}, stored)
/* Whether `given` is one of the names of the key whose descriptor says `stored`. */
bool pl_name_matches(const char *given, const char *stored);
/* paths.c: creates the folder DESCRIPTOR.record if it is missing, and resolves its path. */
PL_CHECKED pl_err pl_store_own_cache(char out[static PATH_MAX], const char *descriptor);

#endif
