#include "tools/cli/rivals.h"
#include "platform/failure.h"
#include "private/cleanup.h"
#include "tools/home.h"

#include <string.h>

enum { DEADLINE_MS = 2000 };

/* The id of a request that is also about keys does not show its roster. */
static bool is_rival(struct pl_waiting *w, struct pl_hsm *hsm, const struct pl_team *team,
                     const struct pl_approval *roster)
{
    const struct pl_waiting_info *info = pl_waiting_about(w);
    if (info->error != PL_OK || info->parts || info->serial != pl_team_about(team)->serial)
        return false;
    if (info->keys && (pl_waiting_load(w, hsm, team) != PL_OK || !pl_waiting_roster(w)))
        return false;
    const uint8_t *next =
        info->keys ? pl_approval_about(pl_waiting_roster(w))->challenge : info->id;
    return memcmp(next, pl_approval_about(roster)->challenge, sizeof(info->id)) != 0;
}

/* A folder forgets most rosters after two further ones, and would then call their requests void. */
static void remove_completed(const struct pl_waiting_list *all, struct pl_hsm *hsm,
                             const struct pl_team *team)
{
    for (size_t i = 0; i < all->n; i++) {
        const struct pl_waiting_info *info = pl_waiting_about(all->at[i]);
        if (pl_err_code(info->error) == PL_E_ROSTER_STALE &&
            info->serial < pl_team_about(team)->serial &&
            !pl_waiting_is_overtaken(all->at[i], team))
            (void)!pl_waiting_remove(all->at[i], hsm);
    }
}

static const struct pl_waiting_info *find_own(const struct pl_waiting_list *all,
                                              const struct pl_approval *roster)
{
    for (size_t i = 0; i < all->n; i++) {
        const struct pl_waiting_info *info = pl_waiting_about(all->at[i]);
        if (memcmp(info->id, pl_approval_about(roster)->challenge, sizeof(info->id)) == 0)
            return info;
    }
    return NULL;
}

static pl_err list_requests(struct pl_waiting_list *out, struct pl_hsm **out_hsm,
                            const char *folder)
{
    PL_TRY(pl_hsm_open(out_hsm, &PL_HSM_CONFIG(.folder = folder, .as_owner = true, .connections = 1,
                                               .deadline_ms = DEADLINE_MS)));
    return pl_waiting_list(out, *out_hsm);
}

void tool_rivals_find(struct tool_rivals *out, const char *folder, const struct pl_team *team,
                      const struct pl_approval *roster)
{
    struct pl_hsm *hsm PL_CLEANUP(pl_hsm_cleanup) = NULL;
    struct pl_waiting_list all PL_CLEANUP(pl_waiting_list_free) = {0};
    const pl_err e = list_requests(&all, &hsm, folder);
    const struct pl_waiting_info *own = e == PL_OK ? find_own(&all, roster) : NULL;
    out->n = out->joint.parts = 0;
    for (size_t i = 0; e == PL_OK && i < all.n; i++) {
        const struct pl_waiting_info *other = pl_waiting_about(all.at[i]);
        if (own && pl_waiting_joins(other, own))
            out->joint = *other;
        if (!(own && pl_waiting_joins(own, other)) && is_rival(all.at[i], hsm, team, roster))
            out->at[out->n++] = *other;
    }
    if (e == PL_OK)
        remove_completed(&all, hsm, team);
    pl_failure_clear();
}

void tool_rivals_tell(const struct tool *t, const struct tool_rivals *rivals)
{
    for (const struct pl_waiting_info *r = rivals->at; r < rivals->at + rivals->n; r++)
        tool_note(t, "request %s from %s is now overtaken; `pleiad approve` offers to renew it",
                  r->code, r->requester);
}

void tool_warn_of_rivals(const struct tool *t, const struct pl_team *team,
                         const struct pl_approval *roster)
{
    struct tool_rivals rivals;
    tool_rivals_find(&rivals, tool_home_name(t), team, roster);
    if (rivals.joint.parts)
        tool_note(t, "this is one of %zu changes by %s, which `pleiad approve %s` approves at once",
                  rivals.joint.parts, rivals.joint.requester, rivals.joint.code);
    for (const struct pl_waiting_info *r = rivals.at; r < rivals.at + rivals.n; r++)
        if (!pl_waiting_joins(&rivals.joint, r))
            tool_note(t,
                      "%s's request %s also changes the team, so whichever of the two is approved "
                      "second must be signed again",
                      r->requester, r->code);
}

void tool_warn_of_own_requests(const struct tool *t, const struct pl_team *team, const char *member)
{
    struct pl_hsm *hsm PL_CLEANUP(pl_hsm_cleanup) = NULL;
    struct pl_waiting_list all PL_CLEANUP(pl_waiting_list_free) = {0};
    const pl_err e = list_requests(&all, &hsm, tool_home_name(t));
    for (size_t i = 0; e == PL_OK && i < all.n; i++) {
        const struct pl_waiting_info *r = pl_waiting_about(all.at[i]);
        const bool waits = r->error == PL_OK ? r->serial && !r->in_force
                                             : pl_waiting_is_overtaken(all.at[i], team);
        if (waits && !r->parts && strcmp(r->requester, member) == 0)
            tool_note(t,
                      "warning: this changes nothing, and your earlier change of the team still "
                      "waits for approval; `pleiad approve --decline %s` withdraws it",
                      r->code);
    }
    pl_failure_clear();
}
