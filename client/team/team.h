/* A team inside the library. pleiad/team.h describes it. */
#ifndef PL_CLIENT_TEAM_TEAM_H
#define PL_CLIENT_TEAM_TEAM_H

#include "client/hsm/hsm.h"
#include "client/vault_list/list.h"
#include "pleiad/team.h"

#define PL_TEAM_FILE "/team.json"
enum { PL_CHAIN_BYTES = 32 << 20 };

/* ---- chain.c: rosters as a vault list -------------------------------------------------------- */

/* Verifies a roster_chain that continues `known`, or with NULL one that starts with the first
 * roster. Rosters that are older than the newest of `known` are skipped. ROSTER_*. */
PL_CHECKED pl_err pl_team_list_read(struct pl_vault_list **out, struct pl_crypto *c,
                                    const uint8_t team[static 32],
                                    const struct pl_vault_list *known, struct pl_span text);
/* The same for one roster. */
PL_CHECKED pl_err pl_team_list_extend(struct pl_vault_list **out, const struct pl_vault_list *known,
                                      struct pl_roster *next);
/* "FOLDER/rosters.TEAM.json" */
PL_CHECKED pl_err pl_team_chain_path(char out[static PL_HSM_PATH_SIZE], const char *folder,
                                     const uint8_t team[static 32]);
/* Stores the chain, unless the file has a later roster. */
PL_CHECKED pl_err pl_team_list_save(const struct pl_vault_list *list, struct pl_crypto *c,
                                    const char *folder);
/* The chain in a member's folder, without asking any vault. */
PL_CHECKED pl_err pl_team_folder_list(struct pl_vault_list **out, struct pl_crypto *c,
                                      const char *folder);

/* pl_vault_list_of_team(), by default with the folder's profiles. */
PL_CHECKED pl_err pl_folder_list_of_team(struct pl_wr *out, struct pl_app *app, const char *folder,
                                         const struct pl_vault_list_spec *spec,
                                         const struct pl_vault_list *previous);

/* NULL unless the anchor is a team's. */
const struct pl_roster *pl_anchor_roster(const struct pl_anchor *a);
/* The member whose key the app has, or NULL. */
const struct pl_roster_member *pl_anchor_member(const struct pl_anchor *a,
                                                const struct pl_app *app);
/* Whether the caller creates keys and looks after their copies: a sole owner, or a team's creator.
 */
bool pl_manages(const struct pl_anchor *a, const struct pl_app *app);
static inline bool pl_hsm_manages(const struct pl_hsm *hsm)
{
    return pl_manages(hsm->anchor, hsm->app);
}

/* ---- policy.c -------------------------------------------------------------------------------- */

/* Appends the canonical policy of a new key of the team. An empty template, or a sole owner's
 * default, gives the team's default for this caller. */
PL_CHECKED pl_err pl_team_policy(struct pl_wr *out, const struct pl_anchor *a,
                                 const struct pl_app *app, struct pl_span template,
                                 enum pl_key_type type, bool exportable);
/* Appends a template with the team's id where it has zeros, and with the team in place of an owner
 * whose key is zeros. */
PL_CHECKED pl_err pl_team_fill(struct pl_wr *out, struct pl_span template,
                               const uint8_t team[static 32]);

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
/* Reads the folder's anchor without asking any vault. */
PL_CHECKED pl_err pl_team_anchor_text(struct pl_wr *out, const char *folder);
/* Appends an anchor like `a` with the present addresses and administrators. */
PL_CHECKED pl_err pl_team_anchor_write(struct pl_wr *out, const struct pl_anchor *a, unsigned k);
/* Sets team->info from the anchor. */
PL_CHECKED pl_err pl_team_inform(struct pl_team *team);

#endif
