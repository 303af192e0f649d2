/* A customer's machine may boot long after its own collateral has expired, and the vaults may have
 * moved to other platforms and builds. It therefore asks each vault for collateral and for the
 * customer's acceptance, over a connection that it cannot verify yet. It sends nothing secret, and
 * trusts only the signatures of the vendors and of the customer. */
#include "client/customers/customer.h"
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
    struct fetch *fetch;
    struct pl_place place;
    enum { UNASKED = 0, ASKED, FAILED, ANSWERED } state;
    struct pl_wr certificate;
    uint32_t acceptance; /* the stream of that request */
    unsigned responses;
    bool has_collateral;
};

struct fetch {
    struct pl_anchor *anchor;
    struct pl_app *app;
    size_t n;
    struct source source[SOURCES];
};

/* ---- Answers --------------------------------------------------------------------------------- */

static pl_err take(const struct source *s, struct pl_span collateral)
{
    struct pl_app *app = s->fetch->app;
    struct pl_ratls cert;
    PL_TRY(pl_ratls_parse(app->crypto, &cert, pl_wr_span(&s->certificate), PL_RATLS_KNOWN));
    PL_REQUIRE(cert.evidences > 0, RATLS_NO_EVIDENCE);
    return pl_served_keep(s->fetch->anchor, app,
                          (struct pl_served){cert.evidence[0].evidence, collateral});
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
    uint32_t stream;
    (void)snprintf(path, sizeof(path), "/v1/acceptances/%s",
                   pl_hex32(s->fetch->anchor->owner_sha256).text);
    pl_wr_bytes(&s->certificate, pl_link_peer(link)->leaf);
    PL_TRY(pl_wr_end(&s->certificate));
    PL_TRY(pl_link_request(link, &s->acceptance,
                           &(struct pl_request){.method = r.method, .path = pl_span_str(path)},
                           PL_RECOVER_MS));
    return pl_link_request(link, &stream, &r, PL_RECOVER_MS);
}

static void on_response(struct pl_link *link, uint32_t stream, const struct pl_response *r,
                        pl_err why)
{
    struct source *s = pl_link_user(link);
    const bool has_body = r && r->status == 200;
    (void)why;
    if (stream != s->acceptance)
        s->has_collateral = has_body && take(s, r->body) == PL_OK;
    else if (has_body)
        (void)!take_acceptance(s->fetch, r->body); /* otherwise that vault stays unverified */
    if (++s->responses == 2)
        s->state = s->has_collateral ? ANSWERED : FAILED;
}

static void on_closed(struct pl_link *link, pl_err why)
{
    struct source *s = pl_link_user(link);
    (void)why;
    if (s->state == ASKED)
        s->state = FAILED;
    pl_wr_free(&s->certificate);
}

static void ask(struct source *s, struct pl_client *loop, struct pl_tls_ctx *tls)
{
    static const struct pl_link_events events = {on_established, on_response, on_closed};
    const struct pl_link_config config = {
        .address = s->place.endpoint, .tls = tls, .events = &events, .user = s};
    struct pl_link *link;
    s->certificate = pl_wr_heap(PL_RATLS_MAX);
    s->responses = 0;
    s->state = pl_link_open(loop, &link, &config) == PL_OK ? ASKED : FAILED;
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
static void await(struct fetch *f, struct pl_client *loop)
{
    const int64_t start_ms = pl_now_ms();
    while (!is_settled(f)) {
        const unsigned waited_ms = (unsigned)(pl_now_ms() - start_ms);
        const bool enough = count(f, ANSWERED) > count(f, ASKED);
        if (waited_ms >= (enough ? PL_HEDGE_MS : PL_RECOVER_MS) ||
            (f->app->refreshing && f->app->closing))
            return;
        pl_client_run(loop, is_settled, f, STEP_MS);
    }
}

/* Asks the new sources, and with `again` also those that have failed. The app's own loop may have
 * connections of other calls. */
static pl_err ask_sources(struct fetch *f, bool again)
{
    struct pl_tls_ctx *tls = NULL;
    struct pl_client *loop = NULL;
    if (count(f, UNASKED) == 0 && !(again && count(f, FAILED) > 0))
        return PL_OK;
    PL_TRY(pl_leaf_new(f->app, false, NULL, &tls));
    const pl_err e = pl_client_new(&loop, f->app->crypto);
    for (size_t i = 0; e == PL_OK && i < f->n; i++)
        if (f->source[i].state == UNASKED || (again && f->source[i].state == FAILED))
            ask(&f->source[i], loop, tls);
    await(f, loop);
    pl_client_free(loop);
    pl_tls_ctx_free(tls);
    return e;
}

static void add_source(struct fetch *f, struct pl_span address)
{
    for (size_t i = 0; i < f->n; i++)
        if (pl_span_is(address, f->source[i].place.endpoint))
            return;
    if (f->n == SOURCES)
        return;
    struct source *s = &f->source[f->n++];
    s->fetch = f;
    snprintf(s->place.endpoint, sizeof(s->place.endpoint), "%.*s", (int)address.n,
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
    PL_TRY(ask_sources(f, !confirmed));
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
    PL_TRY(ask_sources(f, false));
    for (unsigned i = 1;; i++) {
        bool again = false;
        const pl_err e = search(f, terms, &again);
        a->lacks_source = !has_answered(f, own);
        if (!again || i == SEARCHES)
            return e;
    }
}
