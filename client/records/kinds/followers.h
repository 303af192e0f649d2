/* What a roster and the records say about the last confirmed restore.
 *
 * The confirming roster gets a group whose name has the digest of the loss report, so the quorum's
 * signatures cover that report. It is a group because survivors of every release accept one. The
 * record with the same name has the report. Each member of the group is to *follow* the restore:
 * their folder gives the vaults what it remembers, and then writes the group's name into the record
 * pleiad.followed.MEMBER. A folder that has followed keeps the report as GROUP.json. */
#ifndef PL_CLIENT_RECORDS_KINDS_FOLLOWERS_H
#define PL_CLIENT_RECORDS_KINDS_FOLLOWERS_H

#include "client/records/register/register.h"
#include "policy/team/roster.h"

#define PL_FOLLOWED_RECORD "pleiad.followed."
#define PL_POSITION_SUFFIX ".position" /* see client/backup/position.h */

bool pl_is_restore_group(const char *name);
/* NULL if the roster is NULL or has no such group. */
const struct pl_api_team_group *pl_restore_group(const struct pl_roster *roster);
/* The group's name for a report. JSON_*. */
PL_CHECKED pl_err pl_restore_group_name(char out[static PL_POLICY_NAME + 1], struct pl_crypto *c,
                                        struct pl_span report);
bool pl_restore_group_covers(const struct pl_api_team_group *group, struct pl_crypto *c,
                             struct pl_span report);
/* Whether member i is an administrator with a key, a maintainer or an agent. */
bool pl_member_must_follow(const struct pl_roster *roster, size_t i);

PL_CHECKED pl_err pl_followed_path(char out[static PL_HSM_PATH_SIZE], const char *folder,
                                   const struct pl_api_team_group *group);
/* Whether a restore is confirmed that this folder has not followed. Both may be NULL. */
bool pl_folder_must_follow(const char *folder, const struct pl_anchor *anchor);

#endif
