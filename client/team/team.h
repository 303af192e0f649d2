/* A team inside the library. private/team.h describes it. */
#ifndef PL_CLIENT_TEAM_TEAM_H
#define PL_CLIENT_TEAM_TEAM_H

#include "client/vault_list/team.h"
#include "policy/holds/hold.h"
#include "policy/team/builds.h"

/* ---- draft.c, draft_annex.c, publish.c ------------------------------------------------------- */

enum { PL_ENDED_RETIREMENTS = 32 }; /* whose holds one request carries for its signers */
/* The holds that the next roster is to end; see private/holds.h. */
struct pl_resumption {
    bool any, all, keys;
    bool undone; /* a change that goes with the roster undoes the result of a hold on keys */
    bool member[PL_ROSTER_MEMBERS]; /* in the order of the present roster */
    struct pl_build_id build[PL_ENDED_RETIREMENTS];
    size_t builds;
    uint8_t id[PL_MANIFEST_IDS][PL_HOLD_ID]; /* of further holds */
    size_t ids;
};

struct pl_team {
    struct pl_app *app;
    char folder[PL_HSM_PATH_SIZE];
    struct pl_anchor *anchor;
    struct pl_team_info info;
    struct pl_roster_draft *draft; /* NULL: nothing was changed */
    struct pl_resumption resumed;
    struct pl_hold_set *holds; /* empty until pl_team_read_holds() */
};
void pl_roster_draft_free(struct pl_roster_draft **d);
/* Replaces *r, which may be NULL, by the draft under the present serial. */
PL_CHECKED pl_err pl_roster_draft_load(struct pl_roster **r, struct pl_team *team);
/* The approved policies of the next roster, as far as it is drafted. */
struct pl_approved_policies pl_team_draft_policies(const struct pl_team *team);
/* Sets a member of the next roster's annex. An empty value removes it. */
PL_CHECKED pl_err pl_team_draft_annex_member(struct pl_team *team, const char *name,
                                             struct pl_span value);
/* Inserts an approved policy into its list, with the text that the signers see. TEAM_CHANGE. */
PL_CHECKED pl_err pl_team_draft_policy(struct pl_team *team, size_t at,
                                       const struct pl_api_team_policy *entry, struct pl_span text);
PL_CHECKED pl_err pl_team_draft_withdrawal(struct pl_team *team, size_t at); /* from that list */
/* policies.c: replaces or withdraws all policies of the change's name. */
PL_CHECKED pl_err pl_team_change_policy(struct pl_team *team, const struct pl_team_change *c);
/* The policies and certificates that the draft has added for its signers. */
struct pl_spans pl_team_draft_documents(const struct pl_team *team);
/* Adds a team_custodian, in place of one with that fingerprint, and the certificate with which the
 * signers verify it. */
PL_CHECKED pl_err pl_team_draft_custodian(struct pl_team *team, struct pl_span entry,
                                          struct pl_bytes certificate);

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
/* manifest.c: rewrites the draft's manifest of holds, and drops retired builds, and appends a vec
 * for each list and hold that the signers need. `next` is the draft. *out_resumes: it ends a hold
 * that team->resumed names. */
PL_CHECKED pl_err pl_team_draft_manifest(bool *out_resumes, struct pl_wr *documents,
                                         struct pl_team *team, const struct pl_roster *next);
/* Gives the vaults the holds that the folder has, and those of a backup unless that is NULL. *out
 * then shows which vaults have them. Free a zeroed *out in any case. */
struct pl_hold_set;
PL_CHECKED pl_err pl_team_give_holds(struct pl_hold_set *out, const struct pl_team *team,
                                     const char *backup);
/* later_holds.c: appends two vecs for each hold that the request ends or bypasses without saying
 * so: its description with a NUL, and its text. `out` may be NULL. CHANGE_OVERTAKEN if a later
 * suspension forbids the request. */
PL_CHECKED pl_err pl_team_find_later_holds(struct pl_wr *out, const struct pl_team *team,
                                           const struct pl_approval *request);
/* later_holds.c: CHANGE_OVERTAKEN if `redraft` bypasses a suspension of a member whom one of these
 * requests has changed without listing that suspension. */
PL_CHECKED pl_err pl_team_check_redraft(const struct pl_team *team,
                                        const struct pl_approval *redraft,
                                        struct pl_approval *const *request, size_t n);
/* later_holds.c: has the next roster end those holds that the request says it ends. TEAM_CHANGE if
 * it may also end holds that it does not list. */
PL_CHECKED pl_err pl_team_end_same_holds(struct pl_team *team, const struct pl_approval *request);
/* Sets team->info from the anchor. */
PL_CHECKED pl_err pl_team_inform(struct pl_team *team);

/* ---- folder.c: what members' and customers' invitations share -------------------------------- */

enum { PL_INVITATION_BYTES = 48 << 20 };
/* A pl_trusted_file_fn that appends an item to the array in a struct pl_wr. */
pl_err pl_invitation_put_file(void *arg, const char *relative, struct pl_span content);
/* Stores an invitation's files, except for collateral that the folder has renewed. */
PL_CHECKED pl_err pl_invitation_write_files(const char *folder,
                                            const struct pl_api_invitation_file *files,
                                            size_t count);
PL_CHECKED pl_err pl_folder_write_line(const char *folder, const char *name, struct pl_span text);

/* ---- agent_policies.c ------------------------------------------------------------------------ */

/* For an administrator: gives the records the agents' policies that only the folder has. */
PL_CHECKED pl_err pl_repair_agent_policies(struct pl_hsm *hsm);

#endif
