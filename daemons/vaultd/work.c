#include "work.h"
#include "vault/team/holdings.h"

/* Statements, tokens and policies are read before anybody knows whether the caller may do anything;
 * if not, this is what his address pays. A small body is nothing. */
unsigned work_of(size_t n) { return n < 512 ? 0 : (unsigned)(1 + n / 2048); }

unsigned work_sent(const struct pl_call *call)
{
    unsigned list = call->op == PL_OP_LIST; /* looks at 256 policies */
    return work_of(call->body.n + call->authorization.n) + list;
}

/* A manager's request that waits pays for its size only if it is refused afterwards, or else the
 * budget would pace every ceremony. Others pay at once, since they could leave meanwhile. */
static bool pays_for_size(const struct worker *w, const struct pl_call *call, struct pass pass)
{
    if (pass.shown)
        return call->explain;
    return !pass.later || !pl_turn_is_from_manager(w->turn);
}

/* What came of nothing is paid by its size, or by the time that it took, if that is more. What made
 * or changed something is free; all else that was answered pays beyond the time of a plain request:
 * a long policy, or many of them, make a short request dear, and so does one that was answered
 * before. */
static void pay(struct pl_conn *c, const struct worker *w, const struct pl_call *call,
                struct pass pass)
{
    const bool shown = pass.shown;
    if (shown && (pl_op_is_use(call->op) || call->op == PL_OP_EXPORT || pl_turn_made(w->turn)))
        pl_conn_allowed(c);
    if (shown && (pl_op_is_use(call->op) || pl_turn_is_inventory(w->turn)))
        return; /* the work that the vault is there for */
    const bool timed = shown ? !pl_turn_made(w->turn) : pl_turn_known(w->turn);
    const unsigned sent = pays_for_size(w, call, pass) ? work_sent(call) : 0;
    struct client *cl = pl_conn_user(c);
    const int64_t took_ns = timed ? pl_clock_cpu_ns() - w->began_ns : 0,
                  free_ns = pass.refused ? 0 : PL_WORK_NS;
    cl->used_ns += took_ns > free_ns ? took_ns - free_ns : 0;
    const unsigned used = (unsigned)(cl->used_ns / PL_WORK_NS);
    cl->used_ns %= PL_WORK_NS;
    pl_conn_budget(c, used > sent ? used : sent);
}

/* A genuine parcel that waits for its source does not pay for the time that opening it took. */
void pay_for_pass(struct pl_conn *c, const struct worker *w, const struct pl_call *call,
                  struct pass pass)
{
    if (!pass.shown && pass.later && pl_confirm_is_due(w->turn))
        pl_conn_budget(c, 1);
    else
        pay(c, w, call, pass);
}
