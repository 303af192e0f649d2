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
/* Replaces *r, which may be NULL, by the draft under the present serial. */
PL_CHECKED pl_err pl_roster_draft_load(struct pl_roster **r, const struct pl_team *team);

enum { PL_RIVALS_MAX = 7 };
/* Other rosters that vaults have under this one's serial. */
struct pl_rivals {
    uint8_t sha256[PL_RIVALS_MAX][32];
    size_t n;
    bool has_annex; /* one of them has */
};
PL_CHECKED pl_err pl_team_rivals(struct pl_rivals *out, const struct pl_team *team);
/* peers.c: fails if the vaults that answer would not accept each other under `next`. */
PL_CHECKED pl_err pl_team_check_peers(const struct pl_team *team, const struct pl_roster *next);
/* Sets team->info from the anchor. */
PL_CHECKED pl_err pl_team_inform(struct pl_team *team);

#endif
