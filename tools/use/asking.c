/* Running the use of a typed key, for which colleagues may have to be asked. */
#include "private/cleanup.h"
#include "private/uses.h"
#include "tools/cli/asking.h"
#include "tools/use/use.h"

static pl_err attempt(void *arg, const struct pl_bytes *approval)
{
    struct tool_use *u = arg;
    if (approval) {
        u->options.approval = approval;
        u->options.approvals = 1;
    }
    if (approval && u->message)
        pl_hsm_message_present(u->message, approval);
    if (u->message)
        return pl_hsm_message_finish(u->message, &u->result);
    if (u->call.op == PL_HSM_MAC_VERIFY)
        return pl_hsm_verify_any(u->key, &u->call, &u->result);
    return pl_hsm_run(u->key, &u->call, &u->result);
}

static pl_err request(struct pl_approval **out, void *arg)
{
    struct pl_hsm_result *text PL_CLEANUP(pl_result_cleanup) = NULL;
    const struct tool_use *u = arg;
    size_t n;
    PL_TRY(pl_hsm_approval_request(u->key, &u->call, 1, NULL, 0, &text));
    const void *bytes = pl_hsm_result_bytes(text, &n);
    return pl_approval_open(out, bytes, n);
}

/* Why no request for the call may wait in the records; NULL if one may. */
static const char *find_obstacle(const struct tool *t, const struct tool_use *u)
{
    const bool is_dated_now =
        tool_is_openpgp(t) && tool_takes(t, "signed-at") && !tool_text(t, "signed-at");
    if (u->call.op == PL_HSM_WRAP || u->call.op == PL_HSM_MAC || u->call.op == PL_HSM_MAC_VERIFY)
        return "every member could test guesses of the plaintext against its digest; send a file "
               "from `pleiad approval request` instead";
    if (is_dated_now && !tool_use_wait_s(t))
        return "a repeated command would sign another time; give --wait or --signed-at";
    return NULL;
}

int tool_use_run(pl_err *out_error, struct tool *t, struct tool_use *u)
{
    const struct tool_attempt use = {
        .run = attempt, .request = request, .arg = u, .obstacle = find_obstacle(t, u)};
    return tool_attempt_use(out_error, t, &use);
}
