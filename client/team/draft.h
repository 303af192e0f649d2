/* What draft.c and draft_annex.c share. */
#ifndef PL_CLIENT_TEAM_DRAFT_H
#define PL_CLIENT_TEAM_DRAFT_H

#include "client/team/documents.h"
#include "private/custodian.h"

enum { PL_DRAFT_DOCUMENTS = PL_ROSTER_LIST + PL_CUSTODIANS_MAX };

struct pl_roster_draft {
    /* It borrows from the present roster, and from `kept`. Its list of policies is the whole one.
     */
    struct pl_api_roster m;
    struct pl_api_team_member member[PL_ROSTER_MEMBERS];
    struct pl_api_team_passkey passkey[PL_ROSTER_LIST];
    struct pl_api_team_group group[PL_ROSTER_LIST];
    struct pl_span in_group[PL_ROSTER_LIST][PL_ROSTER_MEMBERS];
    struct pl_api_team_policy policy[PL_ROSTER_POLICIES]; /* any annex is in the first 64 */
    struct pl_api_team_vault vault[PL_VAULTS_MAX];
    struct pl_api_team_custodian custodian[PL_CUSTODIANS_MAX];
    struct pl_span lost[PL_VAULTS_MAX];
    struct pl_api_team_restore restore[PL_VAULTS_MAX];
    /* Then come the lists of holds, the retirements that end, and both annexes. */
    struct pl_span document[PL_DRAFT_DOCUMENTS + PL_VAULTS_MAX + PL_ENDED_RETIREMENTS + 2];
    struct pl_span config[2];
    size_t documents, configs;
    struct pl_span annex;                      /* empty: it stays as it is */
    struct pl_span supplement[PL_ANNEX_PARTS]; /* empty: there is none */
    bool new_basis, has_passed_gate;
    struct pl_wr kept; /* pointers to free */
};

/* ---- draft.c --------------------------------------------------------------------------------- */

/* Makes team->draft from the present roster, unless there is one. */
PL_CHECKED pl_err pl_draft_open(struct pl_team *team);
/* The same for a change that only an upgraded team makes (client/earlier/gate.h). TEAM_UPGRADE. */
PL_CHECKED pl_err pl_draft_begin(struct pl_team *team);
/* A copy with a NUL that is not counted, which lasts as long as the draft. An error shows in
 * d->kept. */
struct pl_span pl_draft_keep(struct pl_roster_draft *d, struct pl_span s);
/* Adds a document for the signers. TEAM_CHANGE. */
PL_CHECKED pl_err pl_draft_add_document(struct pl_roster_draft *d, struct pl_span text);

/* ---- draft_annex.c --------------------------------------------------------------------------- */

/* Has the annex name a supplement with the policies for which the roster has no room, or none. */
PL_CHECKED pl_err pl_draft_supplement_policies(struct pl_team *team);

#endif
