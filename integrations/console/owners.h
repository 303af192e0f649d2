/* Data owners: people who decide on the builds that may use their own keys, and see nothing else.
 */
#ifndef PL_INTEGRATIONS_CONSOLE_OWNERS_H
#define PL_INTEGRATIONS_CONSOLE_OWNERS_H

#include "integrations/console/internal.h"

/* ---- owners.c -------------------------------------------------------------------------------- */

/* Prepares the directory of --data-owners, if there is one, and the client key for their keys. */
PL_CHECKED pl_err owners_start(const struct console *c);

#define KEY_SUFFIX      ".key"
#define GRANT_SUFFIX    ".grant"
#define TEMPLATE_SUFFIX ".template"
#define DESCRIPTION_SUFFIX ".description"
#define DECLINED_SUFFIX ".declined"
#define VAULTS_DECLINED_SUFFIX ".vaults-declined"
void person_path(char out[static PATH_MAX], const struct call *call, const char *file,
                 const char *suffix);
/* The details of a local error name the operator's files, so they go only to the log. */
struct reply own_error(const struct call *call, pl_err e);

struct own_key {
    struct pl_hsm *hsm;
    struct pl_admin *admin;
};
/* Opens the caller's key that the path names. Close the zeroed `out` also after an error. */
PL_CHECKED pl_err own_key_open(struct own_key *out, const struct call *call);
void own_key_close(struct own_key *key);
struct reply own_key_error(const struct own_key *key, const struct call *call, pl_err e);
handler own_show, own_passkey_add, own_key_show;

/* ---- consent.c ------------------------------------------------------------------------------- */

/* A person's one begun decision. Keeping takes it over, and forgets those that have expired. */
void keep_pending(const struct call *call, json_t *decision);
json_t *take_pending(const struct call *call);
handler consent_begin, consent_finish;

/* ---- grants.c -------------------------------------------------------------------------------- */

handler grant_deliver, grant_decline, grant_begin, grant_finish;

#endif
