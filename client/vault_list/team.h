/* A team as its anchor shows it: verified rosters, the caller's role, and default policies. */
#ifndef PL_CLIENT_VAULT_LIST_TEAM_H
#define PL_CLIENT_VAULT_LIST_TEAM_H

#include "client/hsm/hsm.h"
#include "client/vault_list/list.h"
#include "private/team.h"
#include "private/team_state.h"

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
/* Reads such a file. */
PL_CHECKED pl_err pl_team_list_load(struct pl_vault_list **out, struct pl_crypto *c,
                                    const uint8_t *team, const char *path);
/* Stores the chain, unless the file has a later roster. */
PL_CHECKED pl_err pl_team_list_save(const struct pl_vault_list *list, struct pl_crypto *c,
                                    const char *folder);
/* Reads the folder's anchor without asking any vault. */
PL_CHECKED pl_err pl_team_anchor_text(struct pl_wr *out, const char *folder);
/* The chain in a member's folder, without asking any vault. */
PL_CHECKED pl_err pl_team_folder_list(struct pl_vault_list **out, struct pl_crypto *c,
                                      const char *folder);

/* pl_vault_list_of_team(), by default with the folder's profiles. */
PL_CHECKED pl_err pl_folder_list_of_team(struct pl_wr *out, struct pl_app *app, const char *folder,
                                         const struct pl_vault_list_spec *spec,
                                         const struct pl_vault_list *previous);

/* The member whose key the app has, or NULL. */
const struct pl_roster_member *pl_anchor_member(const struct pl_anchor *a,
                                                const struct pl_app *app);
/* Whether that member exists and is an administrator. */
bool pl_anchor_is_administrator(const struct pl_anchor *a, const struct pl_app *app);
/* Whether the caller creates keys and looks after their copies: a sole owner, or a team's creator.
 */
bool pl_manages(const struct pl_anchor *a, const struct pl_app *app);
static inline bool pl_hsm_manages(const struct pl_hsm *hsm)
{
    return pl_manages(hsm->anchor, hsm->app);
}
/* Whether the anchor has a team whose quorum is more than one administrator. */
static inline bool pl_needs_cosigners(const struct pl_anchor *a)
{
    return pl_anchor_roster(a) && pl_anchor_roster(a)->m.quorum > 1;
}
/* If the anchor's team can open this vault, the number of vaults that suffices; otherwise 0.
 * Whoever breaks so many, and has the disks of the others, has every share of a split secret. */
unsigned pl_opened_by_peers(const struct pl_anchor *a, struct pl_crypto *c,
                            const uint8_t operator_id[static 32]);
/* NULL if the roster has no custodian with this fingerprint. */
const struct pl_api_team_custodian *pl_roster_custodian(const struct pl_api_roster *roster,
                                                        const char *fingerprint);
/* The entry of the member with this name, or NULL. */
const struct pl_api_team_member *pl_roster_entry(const struct pl_roster *r, const char *name);
/* The index of the policy with this name and digest, or all.n. */
size_t pl_approved_find(struct pl_approved_policies all, const struct pl_api_team_policy *one);
/* How many of the policies have this name. */
size_t pl_approved_count(struct pl_approved_policies all, const char *name);

/* ---- team_folder.c --------------------------------------------------------------------------- */

/* Appends an anchor like `a` with the present addresses and administrators. */
PL_CHECKED pl_err pl_team_anchor_write(struct pl_wr *out, const struct pl_anchor *a, unsigned k);
/* Reads the file `name`, which starts with a slash. *out_line has no white space around it, and
 * borrows from *out, which the caller frees in any case. */
PL_CHECKED pl_err pl_folder_read_line(struct pl_span *out_line, struct pl_wr *out,
                                      const char *folder, const char *name);

/* ---- team_policy.c --------------------------------------------------------------------------- */

/* Appends the canonical policy of a new key of the team. An empty template, or a sole owner's
 * default, gives the team's default for this caller. */
PL_CHECKED pl_err pl_team_policy(struct pl_wr *out, const struct pl_anchor *a,
                                 const struct pl_app *app, struct pl_span template,
                                 enum pl_key_type type, bool exportable);
/* Appends the team's default, under which this caller may perform a set of operations. */
PL_CHECKED pl_err pl_team_policy_allowing(struct pl_wr *out, const struct pl_anchor *a,
                                          const struct pl_app *app, uint64_t ops);
/* Appends the team's default for a secret that only the application's listed builds may read, as
 * apps/PRINCIPAL. */
PL_CHECKED pl_err pl_team_policy_for_builds(struct pl_wr *out, struct pl_crypto *c,
                                            const struct pl_roster *r, const char *application,
                                            const char *principal);
/* Appends a template with the team's id where it has zeros, and with the team in place of an owner
 * whose key is zeros. */
PL_CHECKED pl_err pl_team_fill(struct pl_wr *out, struct pl_span template,
                               const uint8_t team[static 32]);

#endif
