/* The warnings of what a quorum does not protect, and of limits that are nearly reached. */
#include "client/inventory/exposure.c" /* NOLINT(bugprone-suspicious-include) */
#include "client/vault_list/team.h"
#include "tests/deployment/inventory/report.h"

#include <stdarg.h>
#include <stdio.h>

static struct pl_api_roster former;
static struct pl_api_team_member admin[2];
static struct pl_api_team_custodian custodian[2];

static const char *sought;

/* NOLINTBEGIN(bugprone-reserved-identifier,cert-dcl37-c,cert-dcl51-cpp): the linker's name */
typeof(pl_health_note) __wrap_pl_health_note;
void __wrap_pl_health_note(const struct pl_health *h, const char *name, const char *format, ...)
/* NOLINTEND(bugprone-reserved-identifier,cert-dcl37-c,cert-dcl51-cpp) */
{
    char text[PL_DETAIL_SIZE];
    va_list args;
    (void)h;
    (void)name;
    va_start(args, format);
    (void)vsnprintf(text, sizeof(text), format, args);
    va_end(args);
    if (sought && strstr(text, sought))
        sought = NULL;
}

static bool warns(typeof(pl_health_limits) *source, const char *of)
{
    sought = of;
    source(report);
    return !sought;
}

static void unchanged(void)
{
    struct pl_api_roster *now = &client.roster.m;
    client_reset();
    AT(A | B, (admin[i] = (struct pl_api_team_member){.name = "ann", .role = PL_API_ROLE_ADMIN}));
    AT(A | B, custodian[i] = (struct pl_api_team_custodian){0});
    now->members.v = admin;
    now->members.n = now->custodian_quorum = 1;
    now->custodians.v = custodian;
    former = *now;
    former.members.v++;
    former.custodians.v++;
}

static bool is_exposed(void) { return has_former_quorum(&former, &client.roster); }

TEST(a_departure_or_a_higher_quorum_leaves_a_former_quorum)
{
    ROW(unchanged(), !is_exposed());
    ROW(unchanged(), former.quorum--, is_exposed());
    ROW(unchanged(), admin->role = PL_API_ROLE_CREATOR, is_exposed());
    ROW(unchanged(), admin->name = "bob", is_exposed());
    ROW(former.quorum++, !is_exposed());
    ROW(unchanged(), client.roster.m.custodian_quorum++, is_exposed());
    ROW(former.custodians.n = 0, !is_exposed());
    ROW(unchanged(), custodian->key[31]++, is_exposed());
    ROW(unchanged(), client.roster.m.custodians.n = client.roster.m.custodian_quorum = 0,
        is_exposed());
}

TEST(a_single_administrator_and_an_unprotected_vault_are_named)
{
    report_begin(PL_KEY_RAW_SHARE, 2, 3);
    AT(A | B | C | D, vault[i]->witnesses = 1);
    ROW(!warns(pl_health_exposures, ""));
    ROW(client.roster.m.quorum = 1, warns(pl_health_exposures, "the quorum is 1"));
    ROW(vault[3]->host_readable = true, warns(pl_health_exposures, "root on the host"));
    ROW(vault[3]->witnesses = 0, warns(pl_health_exposures, "no witnesses"));
    ROW(vault[3]->answered = false, !warns(pl_health_exposures, "no witnesses"));
}

#define WARNS_AT_FOUR_FIFTHS(count, limit, of) \
    CHECK(((count) = (4 * (limit) + 4) / 5, warns(pl_health_limits, of)) && ((count)--, !warns(pl_health_limits, of)))

TEST(a_limit_is_named_from_four_fifths_on)
{
    report_begin(PL_KEY_RAW_SHARE, 2, 3);
    client.roster.annex_sha256 = NULL;
    WARNS_AT_FOUR_FIFTHS(client.roster.m.members.n, PL_ROSTER_MEMBERS, "members");
    WARNS_AT_FOUR_FIFTHS(client.roster.m.groups.n, PL_ROSTER_LIST, "groups");
    WARNS_AT_FOUR_FIFTHS(client.roster.m.passkeys.n, PL_ROSTER_LIST, "passkeys");
    WARNS_AT_FOUR_FIFTHS(client.roster.m.vault_profiles.n, PL_ROSTER_BUILDS, "accepted builds");
    WARNS_AT_FOUR_FIFTHS(client.roster.approved.n, PL_LIMIT_APPROVED_POLICIES, "approved policies");
    WARNS_AT_FOUR_FIFTHS(report->summary.administrators, PL_ROSTER_ADMINS, "administrators");
    WARNS_AT_FOUR_FIFTHS(report->records.plain, PL_LIMIT_RECORDS / 4 * 3, "records of keys");
    WARNS_AT_FOUR_FIFTHS(report->records.secrets_percent, 100, "KV secrets");
}
