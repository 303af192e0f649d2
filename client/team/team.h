/* A team inside the library. pleiad/team.h describes it. */
#ifndef PL_CLIENT_TEAM_TEAM_H
#define PL_CLIENT_TEAM_TEAM_H

#include "client/vault_list/team.h"

/* ---- draft.c, publish.c ---------------------------------------------------------------------- */

struct pl_team {
    struct pl_app *app;
    char folder[PL_HSM_PATH_SIZE];
    struct pl_anchor *anchor;
    struct pl_team_info info;
    struct pl_roster_draft *draft; /* NULL: nothing was changed */
};
void pl_roster_draft_free(struct pl_roster_draft **d);

enum { PL_RIVALS_MAX = 7 };
/* The digests of other rosters that vaults have under this one's serial. */
PL_CHECKED pl_err pl_team_rivals(uint8_t out[static PL_RIVALS_MAX][32], size_t *out_n,
                                 const struct pl_team *team);
/* Sets team->info from the anchor. */
PL_CHECKED pl_err pl_team_inform(struct pl_team *team);

#endif
