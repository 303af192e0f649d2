/* pleiad team show: the roster, for people. */
#include "api/api.h"
#include "policy/team/annex.h"
#include "private/builds.h"
#include "private/holds.h"
#include "private/roster_warnings.h"
#include "private/team_state.h"
#include "private/templates.h"
#include "tools/cli/screen.h"
#include "tools/custodian/custodian.h"
#include "tools/team/customers.h"

#include <stdlib.h>
#include <string.h>

struct page {
    const struct tool *t;
    const struct pl_team *team;
    struct pl_api_roster m;
    struct pl_crypto *c;
    void *scratch;
};

static void page_free(struct page *p)
{
    pl_crypto_free(p->c);
    free(p->scratch);
}

/* Returns whether they include that of the maintainers. */
static bool put_groups(struct pl_wr *w, const struct pl_api_roster *m, const char *member)
{
    bool maintains = false;
    for (size_t g = 0; g < m->groups.n; g++)
        for (size_t i = 0; i < m->groups.v[g].members.n; i++)
            if (pl_span_is(m->groups.v[g].members.v[i], member)) {
                pl_wr_str(w, w->n ? "," : "");
                pl_wr_str(w, m->groups.v[g].name);
                maintains |= strcmp(m->groups.v[g].name, PL_GROUP_MAINTAINERS) == 0;
            }
    pl_wr_u8(w, 0);
    return maintains;
}

static pl_err print_members(const struct page *p)
{
    static const char *const heads[] = {"MEMBER", "ROLE", "KEY", "PASSKEYS", "GROUPS"};
    struct tool_table table = tool_table(5, heads);
    pl_err e = PL_OK;
    for (size_t i = 0; e == PL_OK && i < p->m.members.n; i++) {
        const struct pl_api_team_member *m = &p->m.members.v[i];
        char groups[64 * 32 + 1], key[17], suspension[PL_HOLD_TEXT_SIZE];
        struct pl_wr w = pl_wr_fixed(groups, sizeof(groups));
        uint8_t digest[32] = {0};
        size_t passkeys = 0;
        e = pl_sha256_one(p->c, digest, m->key);
        pl_hex(key, pl_span(digest, 8));
        const bool maintains = put_groups(&w, &p->m, m->name) && m->role == PL_API_ROLE_USER;
        for (size_t k = 0; k < p->m.passkeys.n; k++)
            passkeys += strcmp(p->m.passkeys.v[k].member, m->name) == 0;
        tool_cell(&table, m->name);
        const bool marks = tool_columns() && pl_team_suspension(suspension, p->team, m->name);
        tool_cellf(&table, "%s%s", maintains ? PL_ROLE_MAINTAINER : pl_api_role_word(m->role),
                   marks ? ", SUSPENDED" : "");
        tool_cell(&table, m->has_key ? key : "-");
        tool_cellf(&table, "%zu", passkeys);
        tool_cell(&table, *groups ? groups : "-");
    }
    const pl_err printed = tool_table_print(p->t, &table);
    return e == PL_OK ? printed : e;
}

static pl_err print_vaults(const struct page *p)
{
    static const char *const heads[] = {"VAULT", "ADDRESS"};
    struct tool_table table = tool_table(2, heads);
    char id[17];
    for (size_t i = 0; i < p->m.vaults.n; i++) {
        pl_hex(id, pl_span(p->m.vaults.v[i].vault_id, 8));
        tool_cell(&table, id);
        tool_cell(&table, p->m.vaults.v[i].endpoint);
    }
    putchar('\n');
    return tool_table_print(p->t, &table);
}

/* A name with several policies gets one line, at its first. */
static void print_policy(const struct pl_team *team, size_t at, const char *name)
{
    const size_t versions = pl_team_versions_of(team, name);
    struct pl_template earlier;
    for (size_t i = 0; versions > 1 && i < at && pl_team_approved(team, i, &earlier); i++)
        if (strcmp(earlier.name, name) == 0)
            return;
    printf("policy  %s is approved", name);
    if (versions > 1)
        printf(", in %zu versions", versions);
    putchar('\n');
}

static void print_builds(const struct page *p)
{
    for (size_t i = 0; i < p->m.vault_profiles.n; i++) {
        const struct pl_span profile = p->m.vault_profiles.v[i];
        const struct pl_span tee = pl_json_member(profile, "tee");
        const struct pl_span measurements = pl_json_member(profile, "measurements");
        printf("%sbuild   %.*s %.*s\n", i ? "" : "\n", (int)tee.n, (const char *)tee.p,
               (int)measurements.n, (const char *)measurements.p);
    }
    struct pl_template policy;
    for (size_t i = 0; pl_team_approved(p->team, i, &policy); i++)
        print_policy(p->team, i, policy.name);
}

static void print_applications(const struct pl_team *team)
{
    const char *application, *name;
    for (size_t i = 0; pl_team_listed_build(team, i, &application, &name); i++)
        printf("app     %s lists the build %s%s\n", application, name,
               pl_team_has_retired(team, i) ? ", which is RETIRED" : "");
}

static void tell_suspensions(const struct page *p)
{
    char text[PL_HOLD_TEXT_SIZE];
    for (size_t i = 0; !tool_columns() && i < p->m.members.n; i++)
        if (pl_team_suspension(text, p->team, p->m.members.v[i].name))
            tool_note(p->t, "%s", text);
    if (pl_team_suspension(text, p->team, NULL))
        tool_note(p->t, "%s", text);
}

static size_t count_admins(const struct pl_api_roster *m)
{
    size_t n = 0;
    for (size_t i = 0; i < m->members.n; i++)
        n += m->members.v[i].role == PL_API_ROLE_ADMIN;
    return n;
}

static pl_err read_page(struct page *p, const struct pl_team_info *info)
{
    const size_t size = pl_api_scratch(PL_API_roster) + 64;
    p->scratch = malloc(size);
    PL_REQUIRE(p->scratch, NO_MEMORY);
    PL_TRY(pl_team_require_policies(p->team));
    struct pl_arena scratch = pl_arena(p->scratch, size);
    struct pl_api_in in = {.body = pl_span(info->roster.p, info->roster.n), .scratch = &scratch};
    PL_TRY(pl_api_read_roster(&p->m, &in));
    return pl_crypto_new(&p->c);
}

static pl_err print_page(const struct page *p, const struct pl_team_info *info)
{
    char id[65], digest[17];
    pl_hex(id, PL_ARR(info->id));
    pl_hex(digest, pl_span(info->roster_sha256, 8));
    (void)!pl_team_read_holds(p->team); /* if too few vaults answer, the command says so */
    fputs("team    ", stdout);
    tool_put(stdout, info->name);
    printf(
        ", %s\nroster  %llu (%s)\nquorum  %u of %zu administrators\ncopies  %u of each new typed "
        "key\n",
        id, (unsigned long long)info->serial, digest, info->quorum, count_admins(&p->m),
        (unsigned)p->m.replicas);
    tool_default_threshold_print((unsigned)p->m.threshold, p->m.vaults.n);
    if (p->m.has_threshold && pl_team_shares_p256(p->team))
        puts("New p256 keys are threshold keys too, which is experimental. Three members sign.");
    putchar('\n');
    PL_TRY(print_members(p));
    PL_TRY(p->m.vaults.n ? print_vaults(p) : PL_OK);
    print_builds(p);
    print_applications(p->team);
    tool_customers_print(p->team);
    tell_suspensions(p);
    return PL_OK;
}

/* The roster's own list has at most 63 of them. */
static void put_policies(struct pl_jw *j, const struct pl_team *team)
{
    struct pl_template policy;
    pl_jw_put_open(j, "policies", '[');
    for (size_t i = 0; pl_team_approved(team, i, &policy); i++) {
        pl_jw_open(j, '{');
        pl_jw_put_text(j, "name", policy.name);
        pl_jw_put_hex(j, "sha256", PL_ARR(policy.sha256));
        pl_jw_close(j, '}');
    }
    pl_jw_close(j, ']');
}

static pl_err print_json(const struct tool *t, const struct pl_team *team)
{
    const struct pl_team_info *info = pl_team_about(team);
    struct pl_wr w PL_CLEANUP(pl_wr_free) = pl_wr_heap((size_t)2 * PL_ROSTER_BYTES);
    struct pl_jw j = pl_jw(&w);
    pl_jw_open(&j, '{');
    pl_jw_put_bool(&j, "confirmed", info->confirmed);
    tool_customers_put(&j, team);
    put_policies(&j, team);
    pl_jw_put_raw(&j, "roster", pl_span(info->roster.p, info->roster.n));
    pl_jw_put_hex(&j, "roster_sha256", PL_ARR(info->roster_sha256));
    pl_jw_put_hex(&j, "team", PL_ARR(info->id));
    pl_jw_close(&j, '}');
    PL_TRY(pl_wr_end(&w));
    return tool_json(t, pl_wr_span(&w));
}

static bool lists_name(struct pl_span list, const char *name)
{
    struct pl_span item;
    struct pl_json j;
    pl_json_init(&j, list);
    for (pl_json_array(&j); pl_json_item(&j) && pl_json_raw(&j, &item);) {
        const struct pl_span quoted = pl_json_member(item, "name");
        if (pl_span_is(pl_span_sub(quoted, 1, quoted.n - 2), name))
            return true;
    }
    return false;
}

const char *tool_team_kind(const struct tool_team *team, const char *name)
{
    const struct pl_span roster = tool_roster(team);
    if (lists_name(pl_json_member(roster, "members"), name))
        return "member";
    const bool built_in = strcmp(name, "admins") == 0 || strcmp(name, "creators") == 0;
    return built_in || lists_name(pl_json_member(roster, "groups"), name) ? "group" : NULL;
}

int tool_team_print(const struct tool *t, const struct tool_team *team, bool whole)
{
    struct page p PL_CLEANUP(page_free) = {.t = t, .team = team->team};
    const struct pl_team_info *info = pl_team_about(team->team);
    pl_err e = read_page(&p, info);
    if (e == PL_OK && (t->json || whole))
        e = t->json ? print_json(t, team->team) : print_page(&p, info);
    else if (e == PL_OK)
        printf("roster %llu is in force\n", (unsigned long long)info->serial);
    if (e == PL_OK && whole && !t->json)
        e = tool_custodians_print(t, team->team);
    if (e != PL_OK)
        return tool_use_fail(t, "roster", e);
    if (whole)
        tool_custodians_warn(t, team->team);
    if (!info->confirmed && p.m.vaults.n)
        tool_note(t, "too few vaults answer to confirm that this is the newest roster");
    const char *no_spare = pl_spare_admin_warning(&p.m);
    if (no_spare)
        tool_note(t, "%s", no_spare);
    else if (info->quorum == 1)
        tool_note(t, "any one administrator can extract the team's keys; raise the quorum with "
                     "`pleiad team set --quorum 2`");
    return TOOL_DONE;
}
