/* pleiad constellation drill, and its age in pleiad constellation status. */
#include "platform/platform.h"
#include "platform/name.h"
#include "tools/constellation/constellation.h"
#include "tools/custodian/custodian.h"

#include <string.h>

enum { DAY_S = 86400 };

const struct tool_opt tool_custodian_drill_opts[] = {TOOL_HOME_OPT, TOOL_CUSTODIAN_OPT, {0}};

static bool has_renewed(const struct tool_custodian *c)
{
    struct pl_custodian_info info;
    for (size_t i = 0; pl_custodian_at(c->team.team, i, &info); i++)
        if (strcmp(info.who.fingerprint, c->pgp->who[0].fingerprint) == 0)
            return info.renewed;
    return false;
}

int tool_custodian_drill(struct tool *t)
{
    struct tool_custodian c PL_CLEANUP(tool_custodian_close) = {0};
    struct pl_custodian_vault vault[PL_VAULTS_MAX];
    size_t n = 0;
    int code = tool_custodian_begin(t, &c);
    if (code >= 0)
        return code;
    parts_await(&c.team);
    const pl_err e = pl_custodian_drill(c.custodian, vault, &n);
    const int failure = e == PL_OK ? TOOL_DONE : c.pgp->fail(c.pgp, c.pgp->who[0].name, e);
    code = n ? tool_custodian_report(t, vault, n, true) : TOOL_DONE;
    const bool is_revoked = c.pgp->warn_if_revoked(c.pgp);
    if (e != PL_OK)
        return code == TOOL_DONE ? failure : code;
    if (is_revoked)
        tool_note(t, "the drill is recorded");
    else if (has_renewed(&c))
        tool_note(t, "the drill is recorded; your own signature is on your recovery key");
    else
        tool_note(t, "the drill is recorded. An administrator generated your recovery key, and "
                     "could have kept it; replace it with `pleiad team custodians --renew`");
    return code;
}

/* ---- In the status --------------------------------------------------------------------------- */

struct drills {
    struct pl_custodian_drilled of[PL_CUSTODIANS_MAX];
    bool known; /* a vault has answered */
    int64_t now_s;
};

static bool ask(struct drills *out, const struct pl_team *team)
{
    if (!team || !pl_custodian_quorum(team))
        return false;
    out->known = pl_custodian_drills(team, out->of) == PL_OK && pl_clock_wall(&out->now_s) == PL_OK;
    return true;
}

static uint64_t age_s(const struct drills *d, size_t i)
{
    return d->now_s > d->of[i].date_s ? (uint64_t)(d->now_s - d->of[i].date_s) : 0;
}

void tool_drills_put(struct pl_jw *j, const struct pl_team *team)
{
    struct pl_custodian_info c;
    struct drills d;
    if (!ask(&d, team))
        return;
    pl_jw_put_u64(j, "custodian_quorum", pl_custodian_quorum(team));
    pl_jw_put_open(j, "custodians", '[');
    for (size_t i = 0; pl_custodian_at(team, i, &c) && !c.former; i++) {
        pl_jw_open(j, '{');
        pl_jw_put_text(j, "name", PL_NAME_SHOWN(c.who.name));
        pl_jw_put_text(j, "fingerprint", c.who.fingerprint);
        pl_jw_put_bool(j, "renewed", c.renewed);
        if (d.known && d.of[i].date_s)
            pl_jw_put_u64(j, "drill_age_s", age_s(&d, i));
        if (d.known)
            pl_jw_put_u64(j, "drill_vaults", d.of[i].vaults);
        pl_jw_close(j, '}');
    }
    pl_jw_close(j, ']');
}

pl_err tool_drills_print(const struct tool *t, const struct pl_team *team)
{
    static const char *const heads[] = {"CUSTODIAN", "LAST DRILL", "VAULTS CHECKED"};
    struct pl_custodian_info c;
    struct drills d;
    if (!ask(&d, team))
        return PL_OK;
    struct tool_table table = tool_table(3, heads);
    for (size_t i = 0; pl_custodian_at(team, i, &c) && !c.former; i++) {
        const bool drilled = d.known && d.of[i].date_s;
        const unsigned long long days = drilled ? age_s(&d, i) / DAY_S : 0;
        tool_cell(&table, PL_NAME_SHOWN(c.who.name));
        if (days)
            tool_cellf(&table, "%llu %s ago", days, days == 1 ? "day" : "days");
        else
            tool_cell(&table, drilled ? "within a day" : d.known ? "never" : "unknown");
        if (drilled)
            tool_cellf(&table, "%u", d.of[i].vaults);
        else
            tool_cell(&table, "-");
    }
    putchar('\n');
    return tool_table_print(t, &table);
}
