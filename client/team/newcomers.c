#include "client/team/newcomers.h"
#include "client/store/store.h"
#include "client/vault_list/agents.h"
#include "policy/team/annex.h"
#include "policy/team/withdrawn.h"
#include "private/agent_policies.h"

#include <dirent.h>
#include <stdio.h>
#include <string.h>

#define FOLDER      "/withdrawn"
#define REFUSE(...) pl_hsm_explain(PL_FAIL(TEAM_CHANGE), __VA_ARGS__)

/* ---- What a folder knows --------------------------------------------------------------------- */

void pl_team_remember_withdrawn(const struct pl_team *team, const struct pl_roster *now,
                                const struct pl_roster *next)
{
    struct pl_wr ids PL_CLEANUP(pl_wr_free) = pl_wr_heap(PL_WITHDRAWN_ROOM);
    char directory[PL_HSM_PATH_SIZE], path[PL_HSM_PATH_SIZE], name[96];
    if (pl_roster_is_upgraded(next))
        return;
    pl_withdrawn_add_between(&ids, now, next);
    (void)snprintf(name, sizeof(name), "/%s.json", pl_hex32(now->sha256).text);
    if (!ids.n || pl_hsm_join(directory, team->folder, FOLDER) != PL_OK ||
        pl_hsm_join(path, directory, name) != PL_OK || pl_file_there(path))
        return;
    if (pl_store_make_dir(directory) == PL_OK)
        (void)!pl_file_write(path, now->text, 0644, PL_FILE_REPLACE);
}

/* A file that is no earlier roster of this team says nothing. */
static void add_remembered(struct pl_wr *ids, struct pl_crypto *c, const char *path,
                           const struct pl_roster *now)
{
    struct pl_wr text PL_CLEANUP(pl_wr_free) = pl_wr_heap(PL_ROSTER_BYTES);
    struct pl_roster *kept PL_CLEANUP(pl_roster_cleanup) = NULL;
    if (pl_file_read(&text, path, PL_ROSTER_BYTES) != PL_OK ||
        pl_roster_load(&kept, c, pl_wr_span(&text), NULL) != PL_OK)
        return;
    if (memcmp(kept->team, now->team, sizeof(now->team)) == 0 && kept->m.serial < now->m.serial)
        pl_withdrawn_add_between(ids, kept, now);
}

/* Adds what was withdrawn before `now`, by the chain, by the folder's files, and by the policies
 * that agents have left behind. */
static pl_err add_history(struct pl_wr *ids, const struct pl_team *team,
                          const struct pl_roster *now)
{
    const struct pl_chain *chain = &team->anchor->list->chain;
    char directory[PL_HSM_PATH_SIZE], path[PL_HSM_PATH_SIZE + NAME_MAX + 1];
    for (size_t i = 0; i < pl_chain_from(chain, now->m.serial); i++)
        pl_withdrawn_add_between(ids, chain->roster[i], now);
    PL_TRY(pl_hsm_join(directory, team->folder, FOLDER));
    DIR *files PL_CLEANUP(pl_dir_cleanup) = opendir(directory);
    for (const struct dirent *file; files && (file = readdir(files));) {
        (void)snprintf(path, sizeof(path), "%s/%s", directory, file->d_name);
        if (file->d_name[0] != '.')
            add_remembered(ids, team->app->crypto, path, now);
    }
    for (size_t i = 0; i < now->approved.n; i++) {
        const struct pl_span owner =
            pl_span_str(pl_roster_policy_agent(now, now->approved.v[i].name));
        if (owner.n && !pl_roster_named(now, owner) && !pl_roster_has_group(now, owner))
            pl_withdrawn_add(ids, PL_WITHDRAWN_NAME, owner);
    }
    return pl_wr_end(ids);
}

/* ---- Checking a roster ----------------------------------------------------------------------- */

static pl_err refuse_return(struct pl_return found)
{
    if (found.kind == PL_WITHDRAWN_KEY)
        return REFUSE("the team has withdrawn the key or passkey that %s would get, and never "
                      "accepts it again; get a new key from `pleiad join` in an empty folder, or "
                      "register a new passkey",
                      found.name);
    if (found.kind == PL_WITHDRAWN_APPLICATION)
        return REFUSE("the team has withdrawn the policy %s, and an application of that name would "
                      "inherit its keys; choose another name",
                      found.name);
    return REFUSE("the team has removed a member or group called %s, whose rights a newcomer would "
                  "inherit; choose another name",
                  found.name);
}

/* An agent serves the keys of one owner, so it would lose either its own or the group's. */
static pl_err check_agent_stays(const struct pl_roster *now, const struct pl_roster *next,
                                const struct pl_roster_member *was)
{
    const struct pl_roster_member *is = pl_roster_named(next, pl_span_str(was->name));
    const char *owner = pl_roster_keys_owner(now, was);
    for (size_t i = 0; owner && is && i < next->m.groups.n; i++) {
        const char *name = next->m.groups.v[i].name;
        const struct pl_span group = pl_span_str(name);
        const bool joins =
            pl_roster_in_group(next, is, group) && !pl_roster_in_group(now, was, group);
        if (joins && strcmp(name, owner) != 0 && pl_roster_is_agents_group(next, name))
            return REFUSE("the agent %s has other keys than the group %s, and cannot join it; add "
                          "a new agent to that group",
                          was->name, name);
    }
    return PL_OK;
}

pl_err pl_team_check_newcomers(const struct pl_team *team, const struct pl_roster *now,
                               const struct pl_roster *next)
{
    struct pl_wr ids PL_CLEANUP(pl_wr_free) = pl_wr_heap(PL_WITHDRAWN_ROOM);
    struct pl_return found;
    PL_TRY(pl_withdrawn_read(&ids, now->annex));
    pl_withdrawn_add_between(&ids, now, next);
    PL_TRY(add_history(&ids, team, now));
    if (pl_withdrawn_returns(&found, pl_wr_span(&ids), now, next))
        return refuse_return(found);
    for (size_t i = 0; i < now->m.members.n; i++)
        PL_TRY(check_agent_stays(now, next, &now->member[i]));
    return PL_OK;
}

/* ---- The draft ------------------------------------------------------------------------------- */

pl_err pl_draft_list_withdrawn(struct pl_team *team, const struct pl_roster *next)
{
    struct pl_wr ids PL_CLEANUP(pl_wr_free) = pl_wr_heap(PL_WITHDRAWN_ROOM);
    struct pl_wr value PL_CLEANUP(pl_wr_free) = pl_wr_heap(PL_ANNEX_BYTES);
    const struct pl_roster *now = pl_anchor_roster(team->anchor);
    struct pl_jw j = pl_jw(&value);
    if (!pl_roster_is_upgraded(next))
        return PL_OK;
    if (pl_roster_is_upgraded(now))
        PL_TRY(pl_withdrawn_read(&ids, now->annex));
    else
        PL_TRY(add_history(&ids, team, now));
    pl_withdrawn_add_between(&ids, now, next);
    PL_TRY(pl_wr_end(&ids));
    if (ids.n)
        pl_jw_b64u(&j, pl_withdrawn_kept(pl_wr_span(&ids)));
    PL_TRY(pl_wr_end(&value));
    if (pl_span_eq(pl_wr_span(&value), pl_json_member(next->annex, PL_ANNEX_WITHDRAWN)))
        return PL_OK;
    return pl_team_draft_annex_member(team, PL_ANNEX_WITHDRAWN, pl_wr_span(&value));
}
