/* What is surprising in a logins document, for its author, its signers and its agents. */
#ifndef PL_CLIENT_APPROVALS_LOGINS_WARNINGS_H
#define PL_CLIENT_APPROVALS_LOGINS_WARNINGS_H

#include "client/base/common.h"
#include "private/logins.h"

/* Warns of rules and mounts that may not do what their author expects. The document is spelled as
 * in a roster, and need not be valid. NO_MEMORY. */
PL_CHECKED pl_err pl_logins_warn(struct pl_span document, pl_logins_warning *warn, void *arg);
/* The same after pl_input_marks_unescape(). */
PL_CHECKED pl_err pl_logins_warn_unescaped(struct pl_span document, pl_logins_warning *warn,
                                           void *arg);
/* Whether any inner segment of the path is a route of Vault's KV engine, as in secret/data/db. */
bool pl_logins_names_route(const char *path);

#endif
