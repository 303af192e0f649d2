/* A customer's machine may boot long after its own collateral has expired, and the vaults may have
 * moved to other platforms and builds. It therefore asks each vault for collateral and for the
 * customer's acceptance, over a connection that it cannot verify yet. It sends nothing secret, and
 * trusts only the signatures of the vendors and of the customer. Afterwards it verifies these
 * connections, and leaves them in the pool for the calls that follow. */
#include "client/customers/customer.h"
#include "client/hsm/pool.h"
#include "client/vault_list/list.h"
#include "policy/customer.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

enum {
    SOURCES = 2 * PL_VAULTS_MAX, /* the anchor's and the roster's */
    SEARCHES = 4,
    STEP_MS = 50,
};

struct source {
    struct pl_vc vc; /* first */
    struct fetch *fetch;
    enum { UNASKED = 0, ASKED, FAILED, ANSWERED } state;
    uint32_t acceptance, collateral; /* the streams of those requests */
    struct pl_wr session; /* the response to a request that an earlier call has left open */
    unsigned responses;
    bool awaits_session, has_collateral;
};

struct fetch {
    struct pl_anchor *anchor;
    struct pl_app *app;
    struct pl_fan fan;
    size_t n;
    struct source source[SOURCES];
};

/* ---- Answers --------------------------------------------------------------------------------- */

static pl_err take(const struct source *s, struct pl_span collateral)
{
    const struct pl_ratls *cert = pl_link_peer(s->vc.link)->cert;
    PL_REQUIRE(cert && cert->evidences > 0, RATLS_NO_EVIDENCE);
    return pl_served_keep(s->fetch->anchor, s->fetch->app,
                          (struct pl_served){cert->evidence[0].evidence, collateral});
}

static pl_err take_acceptance(const struct fetch *f, struct pl_span text)
{
    struct pl_parsed memory PL_CLEANUP(pl_parsed_free) = {0};
    struct pl_api_acceptance m;
    struct pl_customer customer;
    memcpy(customer.key, f->anchor->owner_sha256, sizeof(customer.key));
    memcpy(customer.team, f->anchor->team_id, sizeof(customer.team));
    PL_TRY(pl_parse(&memory, PL_API_acceptance, &m, text));
    const struct pl_span builds = pl_json_member(text, "vault_profiles"); /* as it is verified */
    if (pl_span_is(builds, f->anchor->vault_profiles))
        return PL_OK;
    PL_TRY(pl_acceptance_verify(f->app->crypto, &customer, text));
    PL_EACH_FIELD(profile, builds)
        PL_TRY(pl_anchor_add_profile(f->anchor, f->app, profile.value));
    return PL_OK;
}

/* ---- Asking ---------------------------------------------------------------------------------- */

static pl_err on_established(struct pl_link *link)
{
    struct source *s = pl_link_user(link);
    const struct pl_request r = {.method = PL_LIT("GET"), .path = PL_LIT("/v1/collateral")};
    char path[96];
    (void)snprintf(path, sizeof(path), "/v1/acceptances/%s",
                   pl_hex32(s->fetch->anchor->owner_sha256).text);
    PL_TRY(pl_link_request(link, &s->acceptance,
                           &(struct pl_request){.method = r.method, .path = pl_span_str(path)},
                           PL_RECOVER_MS));
    return pl_link_request(link, &s->collateral, &r, PL_RECOVER_MS);
}

static void conclude(struct source *s)
{
    if (s->responses == 2 && !s->awaits_session)
        s->state = s->has_collateral ? ANSWERED : FAILED;
}

static void on_response(struct pl_link *link, uint32_t stream, const struct pl_response *r,
                        pl_err why)
{
    struct source *s = pl_link_user(link);
    const bool has_body = r && r->status == 200;
    (void)why;
    if (stream != s->acceptance && stream != s->collateral) {
        if (has_body)
            pl_wr_bytes(&s->session, r->body);
        s->awaits_session = false;
        conclude(s);
        return;
    }
    if (stream == s->collateral)
        s->has_collateral = has_body && take(s, r->body) == PL_OK;
    else if (has_body)
        (void)!take_acceptance(s->fetch, r->body); /* otherwise that vault stays unverified */
    s->responses++;
    conclude(s);
}

static void on_closed(struct pl_link *link, pl_err why)
{
    struct source *s = pl_link_user(link);
    (void)why;
    if (s->state == ASKED)
        s->state = FAILED;
    s->vc.link = NULL;
}

static void ask(struct source *s)
{
    static const struct pl_link_events events = {on_established, on_response, on_closed};
    struct pl_vc *vc = &s->vc;
    *s = (struct source){.vc = {.fan = &s->fetch->fan, .place = vc->place},
                         .fetch = s->fetch,
                         .state = ASKED,
                         .session = pl_wr_heap(PL_NET_RESPONSE_MAX)};
    pl_err e = pl_vc_open_unverified(vc, &events);
    s->awaits_session = vc->state == PL_VC_BINDING;
    if (e == PL_OK && vc->state != PL_VC_CONNECTING)
        e = on_established(vc->link);
    if (e != PL_OK)
        s->state = FAILED;
}

/* The collateral of all sources has come by now. */
static void leave(struct source *s)
{
    struct pl_vc *vc = &s->vc;
    if (vc->link && s->state == ANSWERED && pl_vc_verify_late(vc, pl_wr_span(&s->session)) == PL_OK)
        pl_pool_put(vc);
    if (vc->link) {
        pl_link_close(vc->link);
        pl_link_step(vc->link);
    }
    pl_wr_free(&s->session);
}

static size_t count(const struct fetch *f, unsigned state)
{
    size_t n = 0;
    for (size_t i = 0; i < f->n; i++)
        n += f->source[i].state == state;
    return n;
}

/* Whether any of the first n sources has answered. */
static bool has_answered(const struct fetch *f, size_t n)
{
    for (size_t i = 0; i < n; i++)
        if (f->source[i].responses > 0)
            return true;
    return false;
}

static bool is_settled(void *f) { return count(f, ASKED) == 0; }

/* A silent source gets only a short time once most of the others have answered. */
static void await(struct fetch *f)
{
    const int64_t start_ms = pl_now_ms();
    while (!is_settled(f)) {
        const unsigned waited_ms = (unsigned)(pl_now_ms() - start_ms);
        const bool enough = count(f, ANSWERED) > count(f, ASKED);
        if (waited_ms >= (enough ? PL_HEDGE_MS : PL_RECOVER_MS) ||
            (f->app->refreshing && f->app->closing))
            return;
        pl_client_run(f->app->loop, is_settled, f, STEP_MS);
    }
}

/* Asks the new sources, and with `again` also those that have failed. */
static void ask_sources(struct fetch *f, bool again)
{
    f->fan = (struct pl_fan){.app = f->app,
                             .by_client_key = f->app->own_key && !f->app->owner_connects,
                             .verifies_later = true,
                             .deadline_ms = pl_now_ms() + PL_RECOVER_MS};
    for (size_t i = 0; i < f->n; i++)
        if (f->source[i].state == UNASKED || (again && f->source[i].state == FAILED))
            ask(&f->source[i]);
    await(f);
    for (size_t i = 0; i < f->n; i++)
        leave(&f->source[i]);
}

static void add_source(struct fetch *f, struct pl_span address)
{
    for (size_t i = 0; i < f->n; i++)
        if (pl_span_is(address, f->source[i].vc.place.endpoint))
            return;
    if (f->n == SOURCES)
        return;
    struct source *s = &f->source[f->n++];
    s->fetch = f;
    snprintf(s->vc.place.endpoint, sizeof(s->vc.place.endpoint), "%.*s", (int)address.n,
             (const char *)address.p);
}

/* A search may find vaults whose collateral it needed, or a vault may have started meanwhile. */
static pl_err search(struct fetch *f, const struct pl_list_terms *terms, bool *out_again)
{
    struct pl_anchor *a = f->anchor;
    const pl_err e = pl_vault_list_obtain(a, f->app, terms);
    const bool confirmed = e == PL_OK && !a->unconfirmed;
    const uint64_t before = f->app->trust->generation;
    const unsigned accepted = a->accepted;
    for (size_t i = 0; a->list && i < a->list->m.vaults.n; i++)
        add_source(f, pl_span_str(a->list->m.vaults.v[i].endpoint));
    ask_sources(f, !confirmed);
    *out_again = !confirmed && (f->app->trust->generation != before || a->accepted != accepted);
    return e;
}

pl_err pl_customer_obtain(struct pl_anchor *a, struct pl_app *app,
                          const struct pl_list_terms *terms)
{
    if (terms->given.n || !app->loop)
        return pl_vault_list_obtain(a, app, terms);
    struct fetch *f PL_CLEANUP(pl_heap_cleanup) = calloc(1, sizeof(*f));
    PL_REQUIRE(f, NO_MEMORY);
    f->anchor = a;
    f->app = app;
    a->served = pl_wr_heap(PL_SERVED_BYTES);
    for (size_t i = 0; i < terms->sources.n; i++)
        add_source(f, terms->sources.v[i]);
    const size_t own = f->n;
    pl_app_renew(app); /* otherwise the search would replace what the vaults have served */
    ask_sources(f, false);
    for (unsigned i = 1;; i++) {
        bool again = false;
        const pl_err e = search(f, terms, &again);
        a->lacks_source = !has_answered(f, own);
        if (!again || i == SEARCHES)
            return e;
    }
}
