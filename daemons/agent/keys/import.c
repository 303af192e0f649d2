/* Keys whose material a client supplies. */
#include "daemons/agent/keys/keys.h"
#include "private/replicas.h"

pl_err agent_key_import(const struct agent_client *c, const struct agent_key_order *order,
                        const struct pl_import_key *material)
{
    const char *name = order->name;
    const struct pl_type_row *type = order->type;
    struct agent_session *session PL_CLEANUP(agent_session_put) = agent_session_get();
    struct pl_hsm_key_spec spec = session->new_key;
    const struct pl_replicate_order replicate = {.replicas = spec.replicas, .update_policy = true};
    struct pl_hsm_key *handle = NULL;
    spec.name = name;
    spec.type = type->word;
    spec.exportable = order->custody == AGENT_EXPORTABLE;
    spec.prior_versions = order->prior_versions;
    spec.unwrap_pkcs1 = order->unwrap_pkcs1;
    spec.replicas = 0;
    spec.threshold = replicate.replicas ? 1 : 0;
    PL_TRY(agent_key_check_custody(order, session));
    const pl_err e =
        agent_sdk(pl_hsm_key_import(&handle, agent_hsm_for(session, name), &spec, material));
    agent_key_tell_caveat(handle, &spec, order);
    pl_hsm_key_close(handle);
    PL_TRY(e);
    pl_event(PL_LOG_INFO, "key-imported", "key", name, "type", type->word, "uid", pl_num(c->user),
             NULL);
    agent_key_expire(name);
    if (replicate.replicas < 2)
        return PL_OK;
    return agent_sdk(pl_hsm_key_replicate(NULL, agent_hsm_for(session, name), name, &replicate));
}
