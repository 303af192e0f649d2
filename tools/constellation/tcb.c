/* The TCB statuses that a constellation accepts for its vaults. Intel rates a platform again with
 * each TCB recovery, so a member's status changes although nothing on its host has. */
#include "attest/attest.h"
#include "tools/constellation/constellation.h"

bool tcb_accepted(const struct record *r, const char *status)
{
    const enum pl_tcb tcb = pl_tcb_parse(pl_span_str(status));
    return tcb == PL_TCB_NOT_RATED || ((PL_TCB_FLOOR | r->tcb) & PL_TCB_BIT(tcb));
}

pl_err tcb_read(struct record *r, struct pl_span list)
{
    struct pl_json j;
    struct pl_span text;
    if (list.n == 0)
        return PL_OK;
    pl_json_init(&j, list);
    for (pl_json_array(&j); pl_json_item(&j) && pl_json_plain(&j, &text);) {
        PL_REQUIRE(pl_tcb_nameable(pl_tcb_parse(text)), POLICY_NAME);
        r->tcb |= PL_TCB_BIT(pl_tcb_parse(text)) & ~PL_TCB_FLOOR;
    }
    return pl_json_end(&j);
}

void tcb_put(struct pl_jw *j, const struct record *r)
{
    if (!r->tcb)
        return;
    pl_jw_key(j, "tcb");
    pl_jw_open(j, '[');
    for (unsigned tcb = 0; tcb < PL_TCB_COUNT; tcb++)
        if ((PL_TCB_FLOOR | r->tcb) & PL_TCB_BIT(tcb))
            pl_jw_text(j, pl_tcb_text((enum pl_tcb)tcb));
    pl_jw_close(j, ']');
}

int tcb_choose(struct constellation *c)
{
    const char *status;
    for (unsigned i = 0; tool_takes(c->t, "tcb") && (status = tool_nth(c->t, "tcb", i)); i++) {
        const enum pl_tcb tcb = pl_tcb_parse(pl_span_str(status));
        if (!pl_tcb_nameable(tcb))
            return tool_usage(c->t, "--tcb takes a status other than Revoked, such as OutOfDate");
        c->r.tcb = (i ? c->r.tcb : 0) | (PL_TCB_BIT(tcb) & ~PL_TCB_FLOOR);
    }
    return -1;
}

int tcb_check(const struct constellation *c)
{
    for (const struct member *m = c->r.member; m < c->r.member + c->r.members; m++) {
        if (m->leaves)
            continue;
        const struct health h = member_health(c, m);
        if (h.error != PL_OK || tcb_accepted(&c->r, h.tcb))
            continue;
        if (!pl_tcb_nameable(pl_tcb_parse(pl_span_str(h.tcb))))
            return tool_fail(c->t, m->endpoint, PL_FAIL(PROFILE_REVOKED));
        return tool_fail_with(c->t, m->endpoint, PL_FAIL(PROFILE_TCB),
                              "it is %s; to accept this vault, give --tcb %s to add or set", h.tcb,
                              h.tcb);
    }
    return -1;
}
