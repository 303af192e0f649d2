/* What somebody knows of a team while its vaults cannot tell: the rosters, the documents that those
 * name, and the holds. It comes from a member's folder, a backup, an invitation or a restore file.
 * No source is trusted, because the rosters prove themselves from the team's id.
 *
 * A *restore file* is such a state, which may also carry a request and the parts of a backup. No
 * function here asks a vault. The conventions of pleiad/sdk.h apply. */
#ifndef PL_PRIVATE_TEAM_STATE_H
#define PL_PRIVATE_TEAM_STATE_H

#include "private/team.h"

enum { PL_TEAM_STATE_BYTES = 64 << 20 };

struct pl_span;
struct pl_team_state;
struct pl_wr;

struct pl_team_state_info {
    uint8_t team[32];
    uint64_t serial; /* of its newest roster */
    uint8_t roster_sha256[32];
    bool is_restore_file;
    struct pl_approval *request; /* for the roster after that one; may be NULL */
    struct pl_bytes backup;      /* as in struct pl_restore_plan; may be empty */
};

bool pl_is_restore_file(struct pl_span text);
/* Parses a restore file or an invitation. Free *out in any case. TEAM_INVITATION, ROSTER_*. */
pl_err pl_team_state_parse(struct pl_team_state **out, struct pl_span text);
/* The same for a file or a member's folder, and for a backup unless `team` is NULL. ROSTER_TEAM if
 * it is not of that team; FILE_*. */
pl_err pl_team_state_read(struct pl_team_state **out, const char *path, const uint8_t *team);
void pl_team_state_free(struct pl_team_state **state);
const struct pl_team_state_info *pl_team_state_about(const struct pl_team_state *state);

/* Appends a restore file. `request` may be NULL, and `backup` empty. With `for_members` the file
 * has the instance id, if the state has, and is then as confidential as an invitation. */
pl_err pl_team_state_write(struct pl_wr *out, const struct pl_team_state *state,
                           const struct pl_approval *request, struct pl_span backup,
                           bool for_members);

/* Adds to a folder what it lacks. A directory that is no team's folder becomes one, and trusts the
 * roots of the team's configuration. ROSTER_FORK, before any change, if the folder and the state
 * have different histories; a request counts for that once its quorum has signed. TEAM_FOLDER if
 * they have different teams or instance ids. */
pl_err pl_team_state_learn(const char *folder, const struct pl_team_state *state);
/* Appends a line for each change that a member with the state `own` would see under `other`. */
pl_err pl_team_state_compare(struct pl_wr *out, const struct pl_team_state *own,
                             const struct pl_team_state *other);
/* Replaces the folder's rosters by the state's, and keeps them as abandoned.DIGEST.json. */
pl_err pl_team_state_abandon(const char *folder, const struct pl_team_state *state);

/* Saves the rosters that the team was opened with, even if too few vaults have confirmed them. */
pl_err pl_team_keep_rosters(const struct pl_team *team);
/* TEAM_FOLDER for a folder that was made from a state without the instance id. Such a folder can
 * change the vaults, but can neither read the team's records nor invite anybody. */
pl_err pl_team_require_instance(const char *folder);

/* Has the next roster say whether the team's default of threshold keys covers new P-256 keys. For
 * that, the draft needs such a default, and every vault must answer and support it: TEAM_CHANGE. */
pl_err pl_team_choose_p256(struct pl_team *team, bool threshold);
bool pl_team_shares_p256(const struct pl_team *team);

struct pl_roster;
/* NULL unless the anchor is a team's. */
const struct pl_roster *pl_anchor_roster(const struct pl_anchor *a);
/* The roster that lists the anchor's vaults. A customer's anchor believes nothing else in it. */
const struct pl_roster *pl_anchor_hosts(const struct pl_anchor *a);

#endif
