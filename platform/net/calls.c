#include "platform/net/calls.h"

static void tell(struct pl_calls_one *one, const struct pl_response *a, pl_err e)
{
    if (!one->told)
        one->all->answered(one->all->arg, (size_t)(one - one->all->call), a, e);
    one->told = true;
}

static pl_err on_established(struct pl_link *l)
{
    const struct pl_calls_one *one = pl_link_user(l);
    uint32_t stream;
    return pl_link_request(l, &stream, &one->all->request, PL_CALL_MS);
}

static void on_response(struct pl_link *l, uint32_t stream, const struct pl_response *a, pl_err why)
{
    (void)stream;
    tell(pl_link_user(l), a, why);
    pl_link_close(l);
}

static void on_closed(struct pl_link *l, pl_err why)
{
    struct pl_calls_one *one = pl_link_user(l);
    tell(one, NULL, why == PL_OK ? PL_FAIL(NET_CLOSED) : why);
    one->busy = false;
}

pl_err pl_calls_open(struct pl_calls *k, struct pl_crypto *c)
{
    PL_TRY(pl_client_new(&k->client, c));
    return pl_tls_ctx_new(&k->tls, c, &(struct pl_tls_config){.insecure_any_server = true});
}

void pl_calls_start(struct pl_calls *k, size_t i, const char *address)
{
    static const struct pl_link_events events = {on_established, on_response, on_closed};
    struct pl_calls_one *one = &k->call[i];
    struct pl_link *link;
    if (one->busy)
        return;
    *one = (struct pl_calls_one){.all = k};
    const struct pl_link_config cfg = {.address = address,
                                       .tls = k->tls,
                                       .events = &events,
                                       .user = one,
                                       .connect_ms = PL_CALL_CONNECT_MS};
    const pl_err e = pl_link_open(k->client, &link, &cfg);
    one->busy = e == PL_OK;
    if (e != PL_OK)
        tell(one, NULL, e);
}

void pl_calls_close(struct pl_calls *k)
{
    for (size_t i = 0; i < PL_CALLS_MAX; i++)
        k->call[i].told = true;
    pl_client_free(k->client);
    pl_tls_ctx_free(k->tls);
}
