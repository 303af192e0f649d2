/* Dispatches requests of Vault's HTTP API, and puts results and errors into its envelopes. */
#include "daemons/agent/transit.h"

#include <string.h>

/* What clients ask before they use a key. The agent has no seal, no cluster and no leases. */
static json_t *status_document(enum transit_op op)
{
    if (op == TRANSIT_HEALTH)
        return json_pack("{sb sb sb ss}", "initialized", true, "sealed", false, "standby", false,
                         "version", pl_library_version());
    if (op == TRANSIT_SEAL_STATUS)
        return json_pack("{ss sb sb ss ss}", "type", "pleiad", "initialized", true, "sealed", false,
                         "storage_type", "pleiad", "version", pl_library_version());
    return json_pack("{sb sb}", "ha_enabled", false, "is_self", false);
}

static pl_err look_up_token(struct transit_exchange *x)
{
    x->data = json_pack("{ss+ sn s[] sb si}", "display_name", "uid-", pl_num(x->client->user),
                        "expire_time", "policies", "renewable", false, "ttl", 0);
    return PL_OK;
}

/* Vault answers so for a token that does not expire, and its clients then stop renewing. */
static struct transit_response not_renewable(void)
{
    return transit_failure(agent_explain(PL_FAIL(CALL_ARGUMENT), "lease is not renewable"));
}

struct transit_response transit_failure(pl_err e)
{
    static const unsigned statuses[] = {
        [PL_AGENT_DENIED] = 403, [PL_AGENT_UNAVAILABLE] = 503, [PL_AGENT_FAILED] = 500};
    static const struct {
        enum pl_code code;
        unsigned status;
        const char *message; /* NULL: the agent's own */
    } special[] = {
        {PL_E_NO_ROUTE, 404, "unsupported path"},
        {PL_E_METHOD, 405, "unsupported operation"},
        {PL_E_NET_REQUEST_SIZE, 413, TRANSIT_TOO_LARGE},
        {PL_E_NAME_UNKNOWN, 400, "key not found"},
        {PL_E_BLOB_CONTEXT, 400, "cipher: message authentication failed"},
        {PL_E_KEY_VERSION_RETIRED, 400, NULL},
    };
    char text[AGENT_DETAIL_SIZE];
    const char *message = text;
    unsigned status = statuses[agent_status(e)];
    agent_message(text, e);
    for (size_t i = 0; i < sizeof(special) / sizeof(*special); i++)
        if (special[i].code == pl_err_code(e)) {
            status = special[i].status;
            message = special[i].message ? special[i].message : text;
        }
    return (struct transit_response){status ? status : 400, json_pack("{s[s]}", "errors", message)};
}

bool transit_is_public(const char *path) { return strncmp(path, "/v1/sys/", 8) == 0; }

static pl_err perform(struct transit_exchange *x, struct pl_span body)
{
    static pl_err (*const handlers[])(struct transit_exchange *) = {
        [TRANSIT_TOKEN_LOOKUP] = look_up_token, [TRANSIT_LIST] = transit_list,
        [TRANSIT_READ] = transit_read,          [TRANSIT_CREATE] = transit_create,
        [TRANSIT_ROTATE] = transit_rotate,      [TRANSIT_CONFIGURE] = transit_configure,
    };
    const enum transit_op op = x->request.op;
    PL_TRY(transit_body_read(&x->request, body));
    PL_TRY(op >= TRANSIT_ENCRYPT ? transit_use(x) : handlers[op](x));
    PL_REQUIRE(x->data || x->status, NO_MEMORY);
    return PL_OK;
}

struct transit_response transit_respond(struct agent_client *c, const char *method,
                                        const char *path, struct pl_span body)
{
    struct transit_exchange x = {.client = c};
    agent_detail_clear();
    pl_err e = transit_route_read(&x.request, method, path);
    if (e == PL_OK && transit_is_public(path))
        return (struct transit_response){.body = status_document(x.request.op)};
    if (e == PL_OK && x.request.op == TRANSIT_TOKEN_RENEW)
        return not_renewable();
    if (e == PL_OK)
        e = perform(&x, body);
    json_decref(x.request.body);
    if (e != PL_OK) {
        json_decref(x.data);
        agent_log_failure(c, x.request.operation, x.request.name, e);
        return transit_failure(e);
    }
    if (!x.data)
        return (struct transit_response){x.status, json_pack("{s[]}", "errors")};
    return (struct transit_response){x.status,
                                     json_pack("{ss ss sb si so sn sn sn}", "request_id", "",
                                               "lease_id", "", "renewable", false, "lease_duration",
                                               0, "data", x.data, "wrap_info", "warnings", "auth")};
}
