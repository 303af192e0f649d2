#include "client/records/kinds/followers.h"
#include "client/vault_list/agents.h"
#include "client/records/kinds/losses.h"
#include "client/vault_list/team.h"

#include <stdio.h>
#include <string.h>

#define PREFIX "pleiad.r." /* it leaves room for 132 bits of the digest */

bool pl_is_restore_group(const char *name)
{
    return strlen(name) == PL_POLICY_NAME && strncmp(name, PREFIX, strlen(PREFIX)) == 0;
}

const struct pl_api_team_group *pl_restore_group(const struct pl_roster *roster)
{
    for (size_t i = 0; roster && roster->m.has_restored && i < roster->m.groups.n; i++)
        if (pl_is_restore_group(roster->m.groups.v[i].name))
            return &roster->m.groups.v[i];
    return NULL;
}

pl_err pl_restore_group_name(char out[static PL_POLICY_NAME + 1], struct pl_crypto *c,
                             struct pl_span report)
{
    struct pl_wr canonical PL_CLEANUP(pl_wr_free) = pl_wr_heap(PL_LOSSES_BYTES);
    uint8_t digest[PL_SHA256_BYTES];
    char text[PL_B64U_LEN(PL_SHA256_BYTES) + 1];
    PL_TRY(pl_jcs(&canonical, report));
    PL_TRY(pl_sha256_one(c, digest, pl_wr_span(&canonical)));
    pl_b64u(text, PL_ARR(digest));
    (void)snprintf(out, PL_POLICY_NAME + 1, PREFIX "%.*s", (int)(PL_POLICY_NAME - strlen(PREFIX)),
                   text);
    return PL_OK;
}

bool pl_restore_group_covers(const struct pl_api_team_group *group, struct pl_crypto *c,
                             struct pl_span report)
{
    char name[PL_POLICY_NAME + 1];
    return report.n && pl_restore_group_name(name, c, report) == PL_OK &&
           strcmp(name, group->name) == 0;
}

bool pl_member_must_follow(const struct pl_roster *roster, size_t i)
{
    const struct pl_roster_member *who = &roster->member[i];
    const bool is_agent = pl_member_creates(who) && pl_roster_is_agent(roster, who);
    return roster->m.members.v[i].key.n && (who->admin_bit || who->maintains || is_agent);
}

pl_err pl_followed_path(char out[static PL_HSM_PATH_SIZE], const char *folder,
                        const struct pl_api_team_group *group)
{
    char file[PL_POLICY_NAME + sizeof("/.json")];
    (void)snprintf(file, sizeof(file), "/%s.json", group->name);
    return pl_hsm_join(out, folder, file);
}

bool pl_folder_must_follow(const char *folder, const struct pl_anchor *anchor)
{
    const struct pl_roster *roster = anchor ? pl_anchor_roster(anchor) : NULL;
    const struct pl_api_team_group *group = pl_restore_group(roster);
    char path[PL_HSM_PATH_SIZE];
    return folder && group && !pl_roster_awaits_restore(roster) &&
           pl_followed_path(path, folder, group) == PL_OK && !pl_file_there(path);
}
