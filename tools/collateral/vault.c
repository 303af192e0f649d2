/* A vault's TLS certificate, whose evidence says which collateral its verifiers need. */
#include "tools/collateral/collateral.h"

#include "platform/net/net.h"

struct visit {
    struct pl_wr *certificate;
    pl_err error;
    bool done;
};

/* Nothing is trusted or sent: the evidence only selects what to download, which is signed. */
static pl_err on_established(struct pl_link *link)
{
    struct visit *v = pl_link_user(link);
    pl_wr_bytes(v->certificate, pl_link_peer(link)->leaf);
    v->done = true;
    return PL_OK;
}

static void on_closed(struct pl_link *link, pl_err why)
{
    struct visit *v = pl_link_user(link);
    if (!v->done && why != PL_OK)
        v->error = why;
}

static bool is_done(void *arg) { return ((struct visit *)arg)->done; }

pl_err collateral_vault_certificate(struct collateral_job *j, struct pl_wr *out,
                                    const char *endpoint, unsigned timeout_ms)
{
    static const struct pl_link_events events = {.on_established = on_established,
                                                 .on_closed = on_closed};
    struct visit v = {.certificate = out, .error = PL_FAIL(NET_DEADLINE)};
    struct pl_link_config config = {
        .address = endpoint, .events = &events, .user = &v, .connect_ms = timeout_ms};
    struct pl_client *client = NULL;
    struct pl_link *link = NULL;
    PL_TRY(pl_tls_ctx_new(&config.tls, j->crypto, &(struct pl_tls_config){0}));
    pl_err e = pl_client_new(&client, j->crypto);
    if (e == PL_OK)
        e = pl_link_open(client, &link, &config);
    if (e == PL_OK) {
        pl_client_run(client, is_done, &v, timeout_ms);
        e = v.done ? pl_wr_end(out) : v.error;
    }
    pl_client_free(client);
    pl_tls_ctx_free(config.tls);
    return e;
}
