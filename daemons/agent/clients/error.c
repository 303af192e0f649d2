/* Errors: their details, and what clients are told. */
#include "daemons/agent/clients/clients.h"
#include "platform/failure.h"

#include <stdarg.h>
#include <stdio.h>
#include <string.h>

static thread_local char thread_detail[AGENT_DETAIL_SIZE];
static const char *folder = "/";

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

const char *agent_own_trouble(pl_err e)
{
    const enum pl_code code = pl_err_code(e);
    if (pl_err_is_about(e, PL_TOPIC_FILES))
        return "the agent cannot use its own files";
    if (code == PL_E_DISK_FULL && !pl_failure_diagnosis(e).at_vault)
        return "the agent's disk is full";
    if (code == PL_E_NET_SYSTEM)
        return "the agent has no file descriptor or thread left";
    if (code == PL_E_SUSPENDED)
        return "the team has suspended this agent, or all of its keys and secrets";
    return code == PL_E_TEAM_MEMBER ? "this agent is not a member of the team" : NULL;
}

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
        {PL_E_CRL_FORMAT, PL_AGENT_UNAVAILABLE}, /* these three are the agent's collateral */
        {PL_E_TCB_INFO_FORMAT, PL_AGENT_UNAVAILABLE},
        {PL_E_QE_IDENTITY_FORMAT, PL_AGENT_UNAVAILABLE},
        {PL_E_NO_SPACE, PL_AGENT_INVALID},
        {PL_E_TEAM_UPGRADE, PL_AGENT_INVALID},
        {PL_E_STATE, PL_AGENT_DENIED},
    };
    const enum pl_class kind = pl_err_class(e);
    if (pl_err_may_pass(e) || agent_own_trouble(e))
        return PL_AGENT_UNAVAILABLE;
    for (size_t i = 0; i < sizeof(by_code) / sizeof(*by_code); i++)
        if (by_code[i].code == pl_err_code(e))
            return by_code[i].status;
    /* Whatever its class, no client has caused a failure of the TEE or of locked memory. */
    if (pl_code_http(pl_err_code(e)) == 500 && !pl_code_retry(pl_err_code(e)))
        return PL_AGENT_FAILED;
    /* A vault that the agent does not trust, or not yet, says nothing about the client's rights. */
    if (kind == PL_C_DENIED)
        return pl_err_is_about(e, PL_TOPIC_PROFILE) ? PL_AGENT_UNAVAILABLE : PL_AGENT_DENIED;
    if (kind == PL_C_PEER || kind == PL_C_LOCKED || pl_code_retry(pl_err_code(e)))
        return PL_AGENT_UNAVAILABLE;
    return kind == PL_C_INVALID || kind == PL_C_LIMIT ? PL_AGENT_INVALID : PL_AGENT_FAILED;
}

void agent_hide_folder(const char *path) { folder = path; }

/* Reduces each path in the folder, and with `absolute` each absolute one, to its last part. */
static void drop_directories(char *text, bool absolute)
{
    const size_t n = strlen(folder);
    for (char *p = text; *p; p++) {
        const bool in_folder = strncmp(p, folder, n) == 0 && (p[n] == '/' || *p == '/');
        if ((p > text && !strchr(" ('\"`", p[-1])) || !(in_folder || (absolute && *p == '/')))
            continue;
        const size_t known = in_folder ? n : 0;
        const char *last = memrchr(p, '/', known + strcspn(p + known, " "));
        if (last && last[1] && last[1] != ' ')
            memmove(p, last + 1, strlen(last));
    }
}

static void describe_own_trouble(char out[static AGENT_DETAIL_SIZE], pl_err e)
{
    const char *file = pl_err_is_about(e, PL_TOPIC_FILES) ? thread_detail : "";
    snprintf(out, AGENT_DETAIL_SIZE, "%s%s%.900s; use another agent, or tell its operator [%s]",
             agent_own_trouble(e), *file ? ": " : "", file, pl_error_name(e));
}

void agent_message(char out[static AGENT_DETAIL_SIZE], pl_err e)
{
    const enum pl_code code = pl_err_code(e);
    if (agent_own_trouble(e))
        describe_own_trouble(out, e);
    else if (code == PL_E_STATE && pl_err_may_pass(e))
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
    /* These quote the client's own addresses, or a place in its JSON. */
    const bool quotes = code == PL_E_CALL_ARGUMENT || pl_err_is_about(e, PL_TOPIC_JSON);
    drop_directories(out, !quotes);
}
