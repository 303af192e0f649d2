#include "tools/cli/fetch.h"

#include <unistd.h>

enum { WAIT_MAX_S = 120, THROTTLED_S = 15 };

/* AMD sends 429 without Retry-After, and can throttle for more than two minutes. */
static int wait_before_retry(const struct pl_http_call *call, unsigned tried)
{
    if (call->retry_after_s > 0)
        return (int)call->retry_after_s;
    if (call->status == 429)
        return THROTTLED_S << (tried < 3 ? tried : 3);
    return 1 << (tried < 6 ? tried : 6);
}

static pl_err attempt(struct tool_fetcher *f, struct pl_http_call *call)
{
    const pl_err e = pl_http_send(f->http, call);
    snprintf(f->detail, sizeof(f->detail), "%s", pl_http_detail(f->http));
    PL_TRY(e);
    snprintf(f->detail, sizeof(f->detail), "HTTP status %ld", call->status);
    PL_REQUIRE(call->status != 408 && call->status != 429 && call->status < 500, FETCH_UNREACHABLE);
    PL_REQUIRE(call->status == 200, FETCH_REFUSED);
    snprintf(f->detail, sizeof(f->detail), "the body or the issuer chain is missing");
    PL_REQUIRE(call->body->n > 0 && (!call->header || call->header->n > 0), FETCH_ANSWER);
    f->detail[0] = '\0';
    return PL_OK;
}

pl_err tool_fetch(struct tool_fetcher *f, struct pl_http_call call)
{
    for (unsigned tried = 0;; tried++) {
        const pl_err e = attempt(f, &call);
        if (pl_err_code(e) != PL_E_FETCH_UNREACHABLE || tried == f->retries)
            return e;
        if (call.retry_after_s > WAIT_MAX_S) {
            snprintf(f->detail, sizeof(f->detail), "it asks to wait %lld seconds",
                     call.retry_after_s);
            return e;
        }
        const int wait_s = wait_before_retry(&call, tried);
        tool_note(f->t, "%s: %s; trying again in %d s", call.url, f->detail, wait_s);
        sleep((unsigned)wait_s);
    }
}
