/* Sending a response or a problem document. */
#include "vaultd.h"

#include "api/api.h"
#include "daemons/common/service.h"

#include <string.h>

struct pl_response response_of(int status, bool problem, struct pl_span body)
{
    return (struct pl_response){
        .status = status,
        .content_type = problem ? PL_LIT("application/problem+json") : PL_LIT("application/json"),
        .retry_after_s = status == 429 || status == 503 ? 1 : 0,
        .body = body,
    };
}

void send_body(struct worker *w, pl_conn_id conn, uint32_t stream, int status, bool problem,
               struct pl_span body)
{
    const struct pl_response r = response_of(status, problem, body);
    pl_answer(w->w, conn, stream, &r);
}

struct pl_told told_compatibly(struct pl_told told)
{
    if (told.code == PL_E_SUSPENDED) {
        told.cause = PL_API_CAUSE_SUSPENDED;
        told.detail = told.detail && *told.detail ? told.detail : pl_code_text(told.code);
        told.code = PL_E_DENIED;
    }
    if (told.code == PL_E_CLIENT_RELEASE) /* such a client lacks the code, and prints the detail */
        told.detail = pl_code_text(told.code);
    if (told.code != PL_E_GENERATION_AWAITED && told.code != PL_E_GENERATION_STALE)
        return told;
    const bool stale = told.code == PL_E_GENERATION_STALE;
    told.cause = stale ? PL_API_CAUSE_GENERATION_STALE : PL_API_CAUSE_GENERATION_AWAITED;
    told.detail = pl_code_text(told.code);
    told.code = stale ? PL_E_TRANSFER_TARGET : PL_E_QUOTE_QUEUE_FULL;
    told.culprit = NULL;
    return told;
}

static void put_causes(struct pl_api_problem *p, const struct pl_told *told)
{
    p->has_approvable = p->approvable = told->approvable;
    p->has_retry_after = told->retry_after_s != 0;
    p->retry_after = told->retry_after_s;
    p->has_cause = told->cause != 0;
    p->cause = told->cause;
    p->has_culprit = told->culprit != NULL;
    if (told->culprit)
        memcpy(p->culprit, told->culprit, sizeof(p->culprit));
}

pl_err write_problem(struct pl_wr *out, struct pl_told told, const uint64_t *index)
{
    struct pl_api_problem p;
    struct pl_problem_text text;
    pl_api_problem(&p, &text, told.code);
    p.has_request_id = true;
    if (told.numbered)
        memcpy(p.request_id, told.number, sizeof(p.request_id));
    else
        PL_TRY(pl_entropy(p.request_id, sizeof(p.request_id)));
    p.has_detail = told.detail && *told.detail;
    p.detail = told.detail;
    p.has_pointer = told.pointer && *told.pointer;
    p.pointer = told.pointer;
    p.has_trace = told.trace.n > 0;
    p.trace = told.trace;
    p.has_index = index != NULL;
    p.index = index ? *index : 0;
    put_causes(&p, &told);
    return pl_api_write_problem(out, &p);
}

void send_problem(struct worker *w, pl_conn_id conn, uint32_t stream, struct pl_told told,
                  const uint64_t *index)
{
    struct pl_wr body PL_CLEANUP(pl_wr_free) = pl_wr_heap(PL_NET_REQUEST_MAX);
    told = told_compatibly(told);
    pl_err e = write_problem(&body, told, index);
    if (e != PL_OK)
        pl_event_error("problem", NULL, e);
    send_body(w, conn, stream, pl_code_http(told.code), true, pl_wr_span(&body));
}

void answer_error(struct worker *w, pl_conn_id conn, uint32_t stream, pl_err e)
{
    send_problem(w, conn, stream, (struct pl_told){.code = pl_err_code(e)}, NULL);
}
