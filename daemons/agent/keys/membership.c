/* An agent that takes its policies from the team: fetching them, and waiting until it can. */
#include "daemons/agent/keys/keys.h"
#include "private/agent_policies.h"
#include "private/cleanup.h"

#include <stdio.h>
#include <string.h>

enum { RETRY_MS = 3000 };

pl_err agent_policies_fetch(struct agent_policies *out, struct pl_hsm *hsm,
                            const struct agent_config *config)
{
    if (config->fetches_policies && !config->new_key.policy.n && !config->grant_file)
        PL_TRY(agent_sdk(pl_hsm_approved_policy(hsm, PL_POLICY_TRANSIT, &out->transit)));
    if (config->fetches_policies && !config->kv_policy.n && config->hsm.parallel_values)
        PL_TRY(agent_sdk(pl_hsm_approved_policy(hsm, PL_POLICY_KV, &out->kv)));
    return PL_OK;
}

void agent_policies_free(struct agent_policies *p)
{
    pl_hsm_result_free(p->transit);
    pl_hsm_result_free(p->kv);
    *p = (struct agent_policies){0};
}

/* Returns what the agent waits for. A folder that cannot be opened is left to the start, which
 * reports it. */
static pl_err obstacle(const struct agent_config *config)
{
    struct pl_hsm *hsm PL_CLEANUP(pl_hsm_cleanup) = NULL;
    struct agent_policies policies PL_CLEANUP(agent_policies_free) = {0};
    agent_detail_clear();
    if (pl_hsm_open(&hsm, &config->hsm) != PL_OK)
        return PL_OK;
    PL_TRY(agent_sdk(pl_hsm_check_member(hsm)));
    return agent_policies_fetch(&policies, hsm, config);
}

/* The wait has no end, so the service manager must not count it as part of the start. */
static void announce(pl_err why)
{
    char state[AGENT_DETAIL_SIZE];
    const char *text = pl_err_code(why) == PL_E_TEAM_MEMBER
                           ? "the team has not added this agent yet"
                           : pl_error_message(why, agent_detail());
    pl_event(PL_LOG_INFO, "waiting", "text", text, NULL);
    (void)snprintf(state, sizeof(state), "READY=1\nSTATUS=waiting: %s", text);
    pl_notify(state);
}

bool agent_await_team(const struct agent_config *config, int signals)
{
    struct pollfd signal = {.fd = signals, .events = POLLIN};
    enum pl_code announced = PL_E_OK;
    for (pl_err why; config->fetches_policies && (why = obstacle(config)) != PL_OK;) {
        if (pl_err_code(why) != announced)
            announce(why);
        announced = pl_err_code(why);
        if (pl_daemon_poll(&signal, 1, RETRY_MS) > 0 && pl_daemon_ends(signals))
            return false;
    }
    if (announced != PL_E_OK)
        pl_notify("STATUS=serving");
    return true;
}
