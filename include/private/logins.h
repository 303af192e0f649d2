/* What the agent and the command line share with the library about logins documents. */
#ifndef PL_PRIVATE_LOGINS_H
#define PL_PRIVATE_LOGINS_H

#include "pleiad/logins.h"

/* The words of rules in version 2. */
#define PL_LOGIN_DENY               "deny"
#define PL_LOGIN_TEMPLATE_NAMESPACE "{{service_account_namespace}}"
#define PL_LOGIN_TEMPLATE_ACCOUNT   "{{service_account_name}}"
/* What Kubernetes allows in the name of a namespace or of a service account. */
#define PL_LOGIN_ACCOUNT_CHARACTERS "abcdefghijklmnopqrstuvwxyz0123456789.-"

/* Fails if pl_team_logins() would miss some, because neither the folder nor a vault has them. */
pl_err pl_team_require_logins(const struct pl_team *team);

/* Receives one sentence. It may quote a document or an issuer, so escape it for display. */
typedef void pl_logins_warning(void *arg, const char *text);

/* Warns of each part of a valid document that may not do what its author expects. The document is
 * spelled as in a roster. */
pl_err pl_logins_review(struct pl_bytes document, pl_logins_warning *warn, void *arg);
/* Names who is told of the unusable entries of each new key set that a login fetches. Call it
 * before other threads use the handle. `warn` must not use the handle. */
void pl_logins_set_warning(struct pl_logins *logins, pl_logins_warning *warn, void *arg);

#endif
