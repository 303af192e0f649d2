/* The warnings that a team has used four fifths of a limit. */
#include "client/holds/holds.h"
#include "client/hsm/silence.h"
#include "client/inventory/health.h"
#include "client/vault_list/team.h"
#include "policy/team/builds.h"
#include "private/requests.h"
#include "vault/records/register.h"

#include <string.h>

enum { NEARLY_FULL_PERCENT = 80, CREATORS_RECORDS = PL_LIMIT_RECORDS / 4 * PL_CREATOR_QUARTERS };
enum { BACKUP_FILES = 256 }; /* PL_MANIFEST_FILES, less those that every backup has */

struct usage {
    size_t used, limit;
    const char *what, *remedy;
};

static void check(struct pl_health *h, const char *name, struct usage u)
{
    if (100 * u.used >= NEARLY_FULL_PERCENT * u.limit)
        pl_health_note(h, name, "the team has %zu %s, and the limit is %zu; %s", u.used, u.what,
                       u.limit, u.remedy);
}

static size_t count_requests(const struct pl_health *h)
{
    size_t n = 0;
    while (pl_inventory_request(h, n))
        n++;
    return n;
}

static void check_lists(struct pl_health *h, const struct pl_roster *r)
{
    const struct pl_listed_build *first;
    for (size_t i = 0, n = 0; i < r->listed.n; i += n) {
        const char *application = r->listed.at[i].id.application;
        n = pl_roster_builds(&first, r, application);
        check(h, pl_health_text(h, "%s", application),
              (struct usage){n, PL_LIMIT_APPLICATION_BUILDS, "builds in this application's list",
                             "retire old ones with `pleiad profile retire --app`"});
    }
}

/* Leaves *out empty if the roster names no annex, or if no source has it. The inventory has then
 * reported that it lacks the holds. */
static void read_annex(struct pl_wr *out, struct pl_hsm *hsm, const struct pl_roster *r)
{
    if (!pl_roster_has_annex(r))
        return;
    pl_hsm_lock(hsm);
    if (pl_hsm_unlock(hsm, pl_annex_obtain(out, pl_hsm_sources(hsm), r)) != PL_OK)
        pl_failure_clear();
}

/* Each roster of the chain is taken to have as many parts as the newest. */
static size_t count_annex_files(const struct pl_health *h, struct pl_span annex)
{
    size_t parts = annex.n > 0;
    for (enum pl_annex_part part = PL_PART_POLICIES; part < PL_ANNEX_PARTS; part++)
        parts += pl_json_member(annex, pl_supplement_member(part)).n > 0;
    return parts * h->hsm->anchor->list->chain.n;
}

static void check_annex(struct pl_health *h, const struct pl_roster *r)
{
    struct pl_wr text PL_CLEANUP(pl_wr_free) = {0};
    read_annex(&text, h->hsm, r);
    const struct pl_span annex = pl_wr_span(&text);
    const struct usage policies = {
        r->approved.n - pl_roster_has_annex(r), PL_LIMIT_APPROVED_POLICIES, "approved policies",
        "remove unused ones with `pleiad team remove --policy`, or deploy a further constellation"};
    const struct usage logins = {pl_annex_logins_bytes(annex), PL_LIMIT_LOGINS_BYTES,
                                 "bytes of logins documents",
                                 "remove unused roles, or use patterns and jwks_url"};
    check(h, NULL, policies);
    check(h, NULL, logins);
    check(h, NULL,
          (struct usage){count_annex_files(h, annex), BACKUP_FILES,
                         "files of rosters for a backup, at most",
                         "each change of administrators, custodians or authorities adds some, so "
                         "make several such changes in one request"});
    check(h, NULL,
          (struct usage){pl_json_member(annex, PL_ANNEX_BUILDS).n, PL_LIMIT_BUILD_LISTS_BYTES,
                         "bytes in its lists of builds",
                         "retire old builds with `pleiad profile retire --app`"});
}

void pl_health_limits(struct pl_health *h)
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
        {r->m.vault_profiles.n, PL_ROSTER_BUILDS, "accepted builds of the vault",
         "run the same build on all hosts"},
        {count_requests(h), PL_WAITING_SLOTS, "waiting requests",
         "`pleiad approve` lists them, and withdraws those that are no longer wanted"},
        {h->records.plain, CREATORS_RECORDS, "records of keys",
         "destroy unused keys, or deploy a further constellation"},
    };
    for (size_t i = 0; i < sizeof(all) / sizeof(*all); i++)
        check(h, NULL, all[i]);
    check_annex(h, r);
    check_lists(h, r);
    if (h->records.secrets_percent >= NEARLY_FULL_PERCENT)
        pl_health_note(h, NULL,
                       "KV secrets take %u%% of their room in the vaults, and writes fail once "
                       "it is full; remove unused secrets with `pleiad kv delete --all`, or "
                       "lower max_versions",
                       h->records.secrets_percent);
}
