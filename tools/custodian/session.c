/* Finding out which custodian is at this desk. */
#include "tools/custodian/custodian.h"

void tool_pgp_close(struct tool_pgp **pgp)
{
    if (*pgp)
        (*pgp)->close(*pgp);
    *pgp = NULL;
}

int tool_custodian_begin(struct tool *t, struct tool_custodian *out)
{
    struct pl_custodian_info first;
    int code = tool_pgp_open(&out->pgp, t);
    if (code < 0)
        code = tool_team_begin(t, &out->team);
    if (code >= 0)
        return code;
    if (!pl_custodian_at(out->team.team, 0, &first)) {
        tool_fail_as(t, out->team.h.dir, PL_FAIL(CUSTODIAN_UNKNOWN),
                     "the newest roster that this folder knows has no custodians; see `pleiad team "
                     "custodians`");
        return TOOL_REFUSED;
    }
    code = out->pgp->identify(out->pgp, out->team.team);
    if (code >= 0)
        return code;
    const struct pl_custodian_name *who = &out->pgp->who[0];
    const pl_err e =
        pl_custodian_open(&out->custodian, out->team.team, who->fingerprint, &out->pgp->openpgp);
    return e == PL_OK ? -1 : tool_use_fail(t, who->name, e);
}

void tool_custodian_close(struct tool_custodian *c)
{
    pl_custodian_close(c->custodian);
    tool_team_close(&c->team);
    tool_pgp_close(&c->pgp);
}
