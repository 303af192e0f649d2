/* The page of --metrics: when each thing that the agent depends on expires. */
#include "daemons/agent/server/server.h"
#include "daemons/agent/auth/auth.h"
#include "daemons/common/expiry.h"
#include "private/expiry.h"

static void write_page(void *unused, struct pl_wr *page)
{
    struct agent_session *session PL_CLEANUP(agent_session_put) = agent_session_get();
    const struct pl_expiries expiries = {.collateral = pl_hsm_collateral_dates(session->hsm),
                                         .certificate_s = agent_tls_expiry(),
                                         .secret_id_s = agent_secret_id_expiry(),
                                         .grant_s = pl_grant_expiry(session->new_key.grant)};
    (void)unused;
    pl_metric_expiries(page, expiries);
    pl_metric_callers(page);
}

pl_err agent_metrics_start(const struct agent_config *config)
{
    if (!config->metrics)
        return PL_OK;
    return agent_explain(pl_metrics_start_public(config->metrics, write_page, NULL), "--metrics %s",
                         config->metrics);
}
