/* Locked vaults inside the library. private/unlock.h describes them. */
#ifndef PL_CLIENT_CUSTODIANS_UNLOCK_H
#define PL_CLIENT_CUSTODIANS_UNLOCK_H

#include "client/team/team.h"
#include "private/unlock.h"
#include "policy/backup/unlock.h"

/* GET, or with a body POST, to a server that is NOT authenticated. Appends the answer to `out`. A
 * refusal is returned as the vault's error. */
PL_CHECKED pl_err pl_unlock_call(struct pl_wr *out, struct pl_app *app, const char *endpoint,
                                 const char *path, struct pl_span body);

/* A vault's answer to GET /v1/unlock. A zeroed one may be freed. */
struct pl_unlock_view {
    struct pl_api_unlock_status m;
    /* `parts` is verified and that vault's, if it has any. The rest is set if m.has_request. */
    struct pl_unlock_request request;
    struct pl_wr text;
    struct pl_parsed parsed;
};
PL_CHECKED pl_err pl_unlock_look(struct pl_unlock_view *out, struct pl_app *app,
                                 const struct pl_api_team_vault *vault);
void pl_unlock_view_free(struct pl_unlock_view *view);
void pl_unlock_view_cleanup(struct pl_unlock_view **view); /* for PL_CLEANUP of an allocated one */

#endif
