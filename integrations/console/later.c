/* Restrictions that are later than a request. A page may have been loaded before one was made, so
 * the first approval after that is refused with its name. A thief could sign restrictions without
 * end, so that happens at most twice for each request. */
#include "integrations/console/roster.h"
#include "integrations/console/vaults.h"
#include "pleiad/access.h"
#include "private/overtaken.h"
#include "private/roster_warnings.h"

#include <string.h>

enum { REQUESTS = 64, REFUSALS_MAX = 2 };

static pthread_mutex_t lock = PTHREAD_MUTEX_INITIALIZER;
static struct told {
    uint8_t request[32];
    size_t holds;
    unsigned refusals;
} told[REQUESTS];

/* Returns whether the signer has yet to be told of these holds. */
static bool is_news(const uint8_t request[static 32], size_t holds)
{
    static size_t oldest;
    size_t i = 0;
    pthread_mutex_lock(&lock);
    while (i < REQUESTS && memcmp(told[i].request, request, sizeof(told[i].request)) != 0)
        i++;
    if (i == REQUESTS) {
        i = oldest++ % REQUESTS;
        told[i] = (struct told){0};
        memcpy(told[i].request, request, sizeof(told[i].request));
    }
    const bool news = holds > told[i].holds && told[i].refusals < REFUSALS_MAX;
    told[i].refusals += news;
    told[i].holds = holds;
    pthread_mutex_unlock(&lock);
    return news;
}

pl_err approval_check_later_holds(const struct pl_approval *request)
{
    struct pl_later_hold first = {0};
    const size_t holds = pl_later_holds(request);
    if (!pl_later_hold_next(&first, request) ||
        !is_news(pl_approval_about(request)->challenge, holds))
        return PL_OK;
    return pl_hsm_explain(PL_FAIL(APPROVAL_OP),
                          "this request ends a later restriction: %s%s; to accept that, approve it "
                          "again, and to keep a restriction, run `pleiad approve` at a terminal",
                          first.text, holds > 1 ? ", and the page lists more when reloaded" : "");
}

pl_err approval_check_overtaken(struct console *c, struct pl_approval *request)
{
    if (is_roster_request(request)) {
        PL_TRY(roster_check(c, request));
        return approval_check_later_holds(request);
    }
    struct handle *handle PL_CLEANUP(handle_release) = handle_take(c);
    (void)!pl_approval_resolve_key(request, handle->hsm); /* the page warns of a false name */
    return pl_approval_check_overtaken(request, handle->hsm);
}
