/* Downloading a public document, with further attempts of which the user is told. */
#ifndef PL_TOOLS_CLI_FETCH_H
#define PL_TOOLS_CLI_FETCH_H

#include "platform/http.h"
#include "tools/tool.h"

struct tool_fetcher {
    const struct tool *t;
    struct pl_http *http;
    unsigned retries;
    char detail[256]; /* of the last error */
};

/* Makes the call until it has the status 200, a body, and the header that the call names. It tries
 * again after a network error, 408, 429 or 5xx, and waits 1, 2, 4, ... seconds (15, 30, 60, 120
 * after 429) or as long as Retry-After asks. If that is more than two minutes, it gives up.
 * FETCH_UNREACHABLE, FETCH_REFUSED or FETCH_ANSWER. */
PL_CHECKED pl_err tool_fetch(struct tool_fetcher *f, struct pl_http_call call);

#endif
