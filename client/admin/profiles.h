/* Finishing a promotion that has reached only some vaults. */
#ifndef PL_CLIENT_ADMIN_PROFILES_H
#define PL_CLIENT_ADMIN_PROFILES_H

#include "client/admin/admin.h"

/* pl_admin_plan_promote() with the document of an earlier plan, which may be empty. A vault forgets
 * a proposal when it promotes it. If none has it any more, this document takes its place, provided
 * that it has this name or id and that k vaults have promoted it. */
PL_CHECKED pl_err pl_admin_plan_reviewed(struct pl_admin *admin, const char *name_or_id,
                                         struct pl_span document);

/* Appends the message `staged`. It is canonical, so that the same input is the same proposal at
 * every vault. */
PL_CHECKED pl_err pl_staged_compose(struct pl_wr *out, const struct pl_stage_spec *spec);

#endif
