/* Whether the agent can serve: it has its logins, and reaches enough vaults. It asks those itself,
 * since an agent that a load balancer has dropped gets no other request from which it could learn
 * of their return. */
#include "daemons/agent/server/server.h"
#include "daemons/agent/auth/auth.h"
#include "pleiad/admin.h"
#include "private/cleanup.h"

#include <stdatomic.h>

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

bool agent_is_healthy(void)
{
    static _Atomic int64_t due_ms;
    static _Atomic bool cut_off;
    int64_t due = due_ms;
    if (pl_clock_mono_ms() < due || !atomic_compare_exchange_strong(&due_ms, &due, INT64_MAX))
        return !cut_off && agent_logins_are_confirmed();
    const bool healthy = enough_vaults_serve();
    if (atomic_exchange(&cut_off, !healthy) == healthy)
        pl_event(healthy ? PL_LOG_INFO : PL_LOG_WARN, healthy ? "healthy" : "too-few-vaults", NULL);
    if (!healthy) /* they may have been replaced */
        agent_session_note(PL_FAIL(NET_CONNECT));
    due_ms = pl_clock_mono_ms() + VERDICT_MS;
    return healthy && agent_logins_are_confirmed();
}
