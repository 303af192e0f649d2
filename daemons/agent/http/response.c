/* Puts results and errors into the envelopes of Vault's API. */
#include "daemons/agent/http/http.h"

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
        {PL_E_RESTORE_LOST, 404, NULL},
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
    return (struct transit_response){.status = status ? status : 400,
                                     .body = json_pack("{s[s]}", "errors", message)};
}

void transit_write_or_null(struct pl_wr *out, const json_t *value)
{
    if (!value)
        pl_wr_str(out, "null");
    else if (!transit_json_write(out, value))
        out->bad = true;
}

void transit_write_before_data(struct pl_wr *out, uint64_t lease_s)
{
    pl_wr_str(out,
              "{\"request_id\":\"\",\"lease_id\":\"\",\"renewable\":false,\"lease_duration\":");
    pl_wr_decimal(out, lease_s);
    pl_wr_str(out, ",\"data\":");
}

void transit_write_after_data(struct pl_wr *out, const json_t *warnings, const json_t *auth)
{
    pl_wr_str(out, ",\"wrap_info\":null,\"warnings\":");
    transit_write_or_null(out, json_array_size(warnings) ? warnings : NULL);
    pl_wr_str(out, ",\"auth\":");
    transit_write_or_null(out, auth);
}
