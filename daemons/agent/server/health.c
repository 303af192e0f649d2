/* Whether the agent can serve: it has its folder and its logins, reaches enough vaults, and is
 * neither suspended nor removed. It tries all that itself, since an agent that a load balancer has
 * dropped gets no other request from which it could learn that its trouble has passed. */
#include "daemons/agent/server/server.h"
#include "daemons/agent/auth/auth.h"
#include "private/admin.h"
#include "private/cleanup.h"

enum { VERDICT_MS = 2000 }; /* anybody may ask for the health, so a verdict is kept this long */

static pl_err ask(struct pl_hsm *hsm, const struct pl_place *vault)
{
    struct pl_hsm_result *result PL_CLEANUP(pl_result_cleanup) = NULL;
    PL_TRY(pl_hsm_vault_status(hsm, vault, &result));
    const struct pl_span text = agent_result_span(result);
    json_auto_t *json = json_loadb((const char *)text.p, text.n, 0, NULL);
    const struct pl_span state =
        pl_span_str(json_string_value(json_object_get(json_object_get(json, "status"), "state")));
    PL_REQUIRE(json_is_true(json_object_get(json, "trusted")) &&
                   (pl_span_is(state, "serving") || pl_span_is(state, "draining")),
               STATE);
    return PL_OK;
}

/* A key needs one vault, and KV a majority. Those that failed the last time are asked last, because
 * a silent one takes seconds. One thread runs this at a time. */
static bool enough_vaults_serve(void)
{
    static bool failed[PL_VAULTS_MAX];
    struct agent_session *session PL_CLEANUP(agent_session_put) = agent_session_get();
    const struct pl_place *vault[PL_VAULTS_MAX];
    bool asked[PL_VAULTS_MAX] = {false};
    size_t n = 0, serving = 0;
    while (n < PL_VAULTS_MAX && (vault[n] = pl_hsm_vault_at(session->hsm, n)))
        n++;
    const size_t needed = session->kv ? n / 2 + 1 : n > 0; /* without a list, none can be asked */
    for (size_t turn = 0; turn < 2 * n && serving < needed; turn++) {
        const size_t i = turn % n;
        if (asked[i] || (turn < n && failed[i]))
            continue;
        asked[i] = true;
        failed[i] = ask(session->hsm, vault[i]) != PL_OK;
        serving += !failed[i];
    }
    return serving >= needed;
}

static pl_err examine(const struct agent *agent)
{
    PL_TRY(agent_check_folder(agent));
    PL_REQUIRE(enough_vaults_serve(), NET_CONNECT);
    return agent_check_standing();
}

static void log_change(pl_err verdict)
{
    if (verdict == PL_OK)
        pl_event(PL_LOG_INFO, "healthy", NULL);
    else if (pl_err_code(verdict) == PL_E_NET_CONNECT)
        pl_event(PL_LOG_WARN, "too-few-vaults", NULL);
    else
        pl_event_error("unhealthy", agent_detail(), verdict);
}

static pl_err judge_health(const void *agent, pl_err previous)
{
    const pl_err verdict = examine(agent);
    if (pl_err_code(verdict) != pl_err_code(previous))
        log_change(verdict);
    agent_session_note(verdict); /* the vaults may have been replaced */
    return verdict;
}

bool agent_is_healthy(const struct agent *agent)
{
    static struct agent_verdict health = {VERDICT_MS, judge_health, .last = PL_OK};
    return agent_verdict_get(&health, agent) == PL_OK && agent_logins_are_confirmed();
}
