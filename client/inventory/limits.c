/* The warnings that a team has used four fifths of a limit. */
#include "client/inventory/health.h"
#include "client/vault_list/team.h"
#include "policy/builds.h"
#include "private/requests.h"

#include <string.h>

enum { NEARLY_FULL_PERCENT = 80, CREATORS_RECORDS = PL_LIMIT_RECORDS / 4 * 3 };

struct usage {
    size_t used, limit;
    const char *what, *remedy;
};

static void check(struct pl_health *h, const char *name, struct usage u, pl_health_warning *warn,
                  void *arg)
{
    if (100 * u.used >= NEARLY_FULL_PERCENT * u.limit)
        warn(arg, name,
             pl_health_text(h, "the team has %zu %s, and the limit is %zu; %s", u.used, u.what,
                            u.limit, u.remedy));
}

static size_t count_requests(const struct pl_health *h)
{
    size_t n = 0;
    while (pl_inventory_request(h, n))
        n++;
    return n;
}

static void check_lists(struct pl_health *h, const struct pl_roster *r, pl_health_warning *warn,
                        void *arg)
{
    const struct pl_listed_build *first;
    for (size_t i = 0, n = 0; i < r->listed.n; i += n) {
        const char *application = r->listed.at[i].id.application;
        n = pl_roster_builds(&first, r, application);
        check(h, pl_health_text(h, "%s", application),
              (struct usage){n, PL_LIMIT_APPLICATION_BUILDS, "builds in this application's list",
                             "retire old ones with `pleiad profile retire --app`"},
              warn, arg);
    }
}

void pl_health_limits(struct pl_health *h, pl_health_warning *warn, void *arg)
{
    static const char remove[] = "remove unused ones with `pleiad team remove`";
    const struct pl_roster *r = h->holds.roster ?: pl_anchor_roster(h->hsm->anchor);
    if (!r)
        return;
    const struct usage all[] = {
        {r->m.members.n, PL_ROSTER_MEMBERS, "members", remove},
        {h->summary.administrators, PL_ROSTER_ADMINS, "administrators", remove},
        {r->m.groups.n, PL_ROSTER_LIST, "groups",
         "a restore needs room for its own, so remove unused ones with `pleiad team remove GROUP`; "
         "`pleiad team show --json` also lists the empty ones"},
        {r->m.passkeys.n, PL_ROSTER_LIST, "passkeys", remove},
        {r->m.policies.n - pl_roster_has_annex(r), PL_ROSTER_LIST - 1, "approved policies", remove},
        {r->m.vault_profiles.n, PL_ROSTER_BUILDS, "accepted builds of the vault",
         "run the same build on all hosts"},
        {pl_json_member(r->annex, "logins").n, PL_LIMIT_LOGINS_BYTES, "bytes of logins documents",
         "remove unused roles, or use patterns and jwks_url"},
        {pl_json_member(r->annex, PL_ANNEX_BUILDS).n, PL_LIMIT_BUILD_LISTS_BYTES,
         "bytes in its lists of builds", "retire old builds with `pleiad profile retire --app`"},
        {count_requests(h), PL_WAITING_SLOTS, "waiting requests",
         "`pleiad approve` lists them, and withdraws those that are no longer wanted"},
        {h->records.plain, CREATORS_RECORDS, "records of keys",
         "destroy unused keys, or deploy a further constellation"},
    };
    for (size_t i = 0; i < sizeof(all) / sizeof(*all); i++)
        check(h, NULL, all[i], warn, arg);
    check_lists(h, r, warn, arg);
    if (h->records.secrets_percent >= NEARLY_FULL_PERCENT)
        warn(
            arg, NULL,
            pl_health_text(h,
                           "KV secrets take %u%% of their room in the vaults, and writes fail once "
                           "it is full; remove unused secrets with `pleiad kv delete --all`, or "
                           "lower max_versions",
                           h->records.secrets_percent));
}
