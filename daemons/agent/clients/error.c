/* Errors: their details, and what clients are told. */
#include "daemons/agent/clients/clients.h"

#include <stdarg.h>
#include <stdio.h>
#include <string.h>

static _Thread_local char thread_detail[AGENT_DETAIL_SIZE];

void agent_detail_set(const char *format, ...)
{
    char text[AGENT_DETAIL_SIZE]; /* an argument may be the present detail */
    va_list ap;
    va_start(ap, format);
    vsnprintf(text, sizeof(text), format, ap);
    va_end(ap);
    for (char *p = text; *p; p++)
        if (*p < ' ' || *p > '~')
            *p = '?';
    memcpy(thread_detail, text, strlen(text) + 1);
}

const char *agent_detail(void) { return thread_detail; }

void agent_detail_clear(void) { thread_detail[0] = '\0'; }

enum pl_agent_status agent_status(pl_err e)
{
    static const struct {
        enum pl_code code;
        enum pl_agent_status status;
    } by_code[] = {
        {PL_E_OK, PL_AGENT_OK},
        {PL_E_SIGNATURE, PL_AGENT_MISMATCH},
        {PL_E_MAC_MISMATCH, PL_AGENT_MISMATCH},
        {PL_E_BLOB_CONTEXT, PL_AGENT_MISMATCH},
        {PL_E_DESCRIPTOR_KIND, PL_AGENT_UNSUPPORTED},
        {PL_E_KEY_TYPE, PL_AGENT_UNSUPPORTED},
        {PL_E_KEY_TYPE_OP, PL_AGENT_UNSUPPORTED},
        {PL_E_KEY_THRESHOLD, PL_AGENT_UNSUPPORTED},
        {PL_E_METHOD, PL_AGENT_UNSUPPORTED},
        {PL_E_INPUT_SIZE, PL_AGENT_TOO_LARGE},
        {PL_E_NAME_UNKNOWN, PL_AGENT_NO_KEY},
        {PL_E_NAME_TAKEN, PL_AGENT_EXISTS},
        {PL_E_NOT_A_MEMBER, PL_AGENT_UNAVAILABLE},
        {PL_E_STATE, PL_AGENT_DENIED},
    };
    const enum pl_class kind = pl_err_class(e);
    if (pl_err_may_pass(e))
        return PL_AGENT_UNAVAILABLE;
    for (size_t i = 0; i < sizeof(by_code) / sizeof(*by_code); i++)
        if (by_code[i].code == pl_err_code(e))
            return by_code[i].status;
    /* A vault that the agent does not trust, or not yet, says nothing about the client's rights. */
    if (kind == PL_C_DENIED)
        return pl_err_is_about(e, PL_TOPIC_PROFILE) ? PL_AGENT_UNAVAILABLE : PL_AGENT_DENIED;
    if (kind == PL_C_PEER || kind == PL_C_LOCKED || pl_code_retry(pl_err_code(e)))
        return PL_AGENT_UNAVAILABLE;
    return kind == PL_C_INVALID || kind == PL_C_LIMIT ? PL_AGENT_INVALID : PL_AGENT_FAILED;
}

void agent_message(char out[static AGENT_DETAIL_SIZE], pl_err e)
{
    const enum pl_code code = pl_err_code(e);
    if (code == PL_E_STATE && pl_err_may_pass(e))
        snprintf(out, AGENT_DETAIL_SIZE,
                 "the key is not ready in enough of its vaults; try again shortly [%s]",
                 pl_error_name(e));
    else if (code == PL_E_STATE) /* only a client with the right to ask gets that far */
        snprintf(out, AGENT_DETAIL_SIZE,
                 "permission denied: the key that this needs is frozen, deleted or not yet active; "
                 "the administrators bring it back with `pleiad key unfreeze` or `pleiad key "
                 "restore` [%s]",
                 pl_error_name(e));
    else if (code == PL_E_TEAM_ROLE && !pl_err_may_pass(e) && *thread_detail) /* likewise */
        snprintf(out, AGENT_DETAIL_SIZE, "permission denied: %.900s [%s]", thread_detail,
                 pl_error_name(e));
    else if (agent_status(e) == PL_AGENT_DENIED && code != PL_E_KEY_VERSION_RETIRED)
        snprintf(out, AGENT_DETAIL_SIZE, "permission denied");
    else if (code == PL_E_NOT_A_MEMBER) /* the agent has tried the newest descriptor already */
        snprintf(out, AGENT_DETAIL_SIZE,
                 "the key needs new shares, because its vaults were replaced or restored; try "
                 "again after an administrator has run `pleiad repair --all` [%s]",
                 pl_error_name(e));
    else if (code == PL_E_CALL_ARGUMENT && *thread_detail)
        snprintf(out, AGENT_DETAIL_SIZE, "%s", thread_detail);
    else
        snprintf(out, AGENT_DETAIL_SIZE, "%.900s [%s]", pl_error_message(e, thread_detail),
                 pl_error_name(e));
}
