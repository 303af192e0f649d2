/* Restrictions that are later than a request. A page may have been loaded before one was made, so
 * the first approval after that is refused with its name. A thief could sign restrictions without
 * end, so that happens at most twice for each request and passkey. */
#include "integrations/console/roster.h"
#include "integrations/console/vaults.h"
#include "private/access.h"
#include "private/overtaken.h"
#include "private/roster_warnings.h"

#include <string.h>

enum { SIGNERS = 256, REFUSALS_MAX = 2, CREDENTIAL_PREFIX = 64 };

struct signer {
    uint8_t request[32], credential[CREDENTIAL_PREFIX];
};

static pthread_mutex_t lock = PTHREAD_MUTEX_INITIALIZER;
static struct told {
    struct signer signer;
    size_t holds;
    unsigned refusals;
} told[SIGNERS];

/* Returns whether the signer has yet to be told of these holds. */
static bool is_news(const struct pl_approval *request, struct pl_bytes credential, size_t holds)
{
    static size_t oldest;
    struct signer signer = {0};
    size_t i = 0;
    memcpy(signer.request, pl_approval_about(request)->challenge, sizeof(signer.request));
    memcpy(signer.credential, credential.p,
           credential.n < CREDENTIAL_PREFIX ? credential.n : CREDENTIAL_PREFIX);
    pthread_mutex_lock(&lock);
    while (i < SIGNERS && memcmp(&told[i].signer, &signer, sizeof(signer)) != 0)
        i++;
    if (i == SIGNERS) {
        i = oldest++ % SIGNERS;
        told[i] = (struct told){.signer = signer};
    }
    const bool news = holds > told[i].holds && told[i].refusals < REFUSALS_MAX;
    told[i].refusals += news;
    told[i].holds = holds;
    pthread_mutex_unlock(&lock);
    return news;
}

pl_err approval_check_later_holds(const struct pl_approval *request,
                                  const struct pl_passkey_assertion *verified)
{
    struct pl_later_hold first = {0};
    const size_t holds = pl_later_holds(request);
    if (!pl_later_hold_next(&first, request) || !is_news(request, verified->credential_id, holds))
        return PL_OK;
    return pl_hsm_explain(PL_FAIL(APPROVAL_OP),
                          "this request ends a later restriction: %s%s; to accept that, approve it "
                          "again, and to keep a restriction, run `pleiad approve` at a terminal",
                          first.text, holds > 1 ? ", and the page lists more when reloaded" : "");
}

pl_err approval_check_overtaken(struct console *c, struct pl_approval *request,
                                const struct pl_passkey_assertion *assertion)
{
    if (is_roster_request(request)) {
        PL_TRY(roster_check(c, request));
        PL_TRY(pl_approval_add_passkey(request, assertion));
        return approval_check_later_holds(request, assertion);
    }
    struct handle *handle PL_CLEANUP(handle_release) = handle_take(c);
    (void)!pl_approval_resolve_key(request, handle->hsm); /* the page warns of a false name */
    return pl_approval_check_overtaken(request, handle->hsm);
}
