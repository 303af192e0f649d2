#include "routes.h"
#include "api/protocol.h"

#include <string.h>

static const struct route routes[] = {
#define PL_ROUTE(method, path, suffix, when, session, reply, handler, ...)                         \
    {method, path, suffix, WHEN_##when, ROUTE_##session, REPLY_##reply, serve_##handler},
#include "api/route.def"
#undef PL_ROUTE
};
enum { ROUTES = sizeof(routes) / sizeof(*routes) };

/* ---- Finding a row --------------------------------------------------------------------------- */

static size_t length_before(struct pl_span s, char stop)
{
    const uint8_t *at = s.n ? memchr(s.p, stop, s.n) : NULL;
    return at ? (size_t)(at - s.p) : s.n;
}

static struct pl_span from(struct pl_span s, size_t at) { return pl_span_sub(s, at, s.n - at); }

/* Whether the path starts with the pattern, in which a placeholder stands for one segment that is
 * not empty. *out_used is then the length of that start. */
static bool starts_with(size_t *out_used, struct pl_span path, const char *pattern)
{
    size_t at = 0;
    for (; *pattern; pattern++) {
        if (at == path.n)
            return false;
        if (*pattern == '{' && path.p[at] != '/') {
            at += length_before(from(path, at), '/');
            pattern = strchr(pattern, '}');
        } else if (*pattern == '{' || path.p[at++] != (uint8_t)*pattern) {
            return false;
        }
    }
    *out_used = at;
    return true;
}

static bool takes(const struct route *route, struct pl_span path, struct pl_span query)
{
    size_t used = 0;
    if (!starts_with(&used, path, route->path))
        return false;
    if (strcmp(route->suffix, "/*") == 0)
        return !query.n;
    return used == path.n &&
           (!query.n || strcmp(route->suffix, "?*") == 0 || pl_span_is(query, route->suffix));
}

static pl_err refuse_method(const struct routed *q, struct parked *p)
{
    (void)q, (void)p;
    return PL_FAIL(METHOD);
}

/* Below /v1/keys, the caller learns what is wrong with the path. */
static pl_err refuse_path(const struct routed *q, struct parked *p)
{
    struct pl_call call = {0};
    (void)p;
    PL_TRY(pl_call_route(&call, q->r->method, q->r->path));
    return PL_FAIL(NO_ROUTE);
}

struct route route_find(struct routed *q)
{
    const struct pl_span path = pl_span_sub(q->r->path, 0, length_before(q->r->path, '?'));
    struct route refusal = {
        .when = WHEN_WITNESSED, .session = ROUTE_SESSION, .reply = REPLY_OWN, .serve = refuse_path};
    q->query = from(q->r->path, path.n);
    for (const struct route *route = routes; route < routes + ROUTES; route++) {
        if ((route->when == WHEN_LOCKED && !q->locked) || !takes(route, path, q->query))
            continue;
        if (pl_span_is(q->r->method, route->method)) {
            q->argument = from(path, strcspn(route->path, "{"));
            return *route;
        }
        if (refusal.serve == refuse_path)
            refusal = (struct route){.when = route->when,
                                     .session = route->session,
                                     .reply = REPLY_OWN,
                                     .serve = refuse_method};
    }
    return refusal;
}

struct pl_span route_path(route_handler *handler)
{
    size_t i = 0;
    while (i < ROUTES && routes[i].serve != handler)
        i++;
    PL_ASSERT(i < ROUTES);
    return pl_span(routes[i].path, strcspn(routes[i].path, "{"));
}

/* ---- Admitting a request --------------------------------------------------------------------- */

static bool awaits_witnesses(const struct route *route, const struct vaultd *vd)
{
    const bool is_team = vd->config && vd->config->authority.is_team;
    const bool early = route->when == WHEN_ALWAYS || route->when == WHEN_EARLY ||
                       (route->when == WHEN_TEAM_EARLY && is_team);
    return !early && !vd->open;
}

/* A connection may outlive the certificate that it was made with, or the collateral with which its
 * evidence was verified. */
static bool has_ended(const struct client *cl, const struct vaultd *vd)
{
    return (cl->peer.claims && cl->trust != vd->trust) ||
           (cl->peer.has_key && pl_time_before(vaultd_now(vd), cl->not_after_s) != PL_TRUE);
}

static bool is_json(struct pl_span content_type)
{
    const struct pl_span json = PL_LIT("application/json");
    return content_type.n >= json.n && memcmp(content_type.p, json.p, json.n) == 0;
}

/* Releases 0.4.0 and 0.5.0 name an older protocol. Earlier ones name none, but they begin each
 * connection with a session, and differ from other HTTP clients by sending no user-agent. */
static bool is_older_client(const struct route *route, const struct pl_request *r)
{
    if (r->protocol.n)
        return !pl_protocol_is_current(r->protocol);
    return route->serve == serve_session && !r->has_user_agent;
}

pl_err route_admit(const struct route *route, const struct routed *q)
{
    if (q->locked) {
        PL_REQUIRE(route->when == WHEN_LOCKED || route->when == WHEN_ALWAYS, VAULT_LOCKED);
        return PL_OK;
    }
    PL_REQUIRE(!is_older_client(route, q->r), CLIENT_RELEASE);
    PL_REQUIRE(!awaits_witnesses(route, q->w->vd), WITNESSES_AWAITED);
    if (route->session == ROUTE_NO_SESSION)
        return PL_OK;
    PL_REQUIRE(!has_ended(pl_conn_user(q->c), q->w->vd), SESSION_EXPIRED);
    PL_REQUIRE(!q->r->body.n || is_json(q->r->content_type), CONTENT_TYPE);
    return PL_OK;
}
