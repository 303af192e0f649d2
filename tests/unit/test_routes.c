/* The vault's table of routes: which row a request gets, and when a row is refused. */
#include "daemons/vaultd/routes.h"
#include "test.h"

#include <stdio.h>
#include <string.h>

#define KEY "/v1/keys/AAAAAAAAAAAAAAAAAAAAAA"

static struct pl_config config;
static struct vaultd vd = {.config = &config};
static struct worker worker = {.vd = &vd};
static struct client client;
static struct pl_request request;
static struct routed q;

void *__wrap_pl_conn_user(const struct pl_conn *c); // NOLINT(bugprone-reserved-identifier)
void *__wrap_pl_conn_user(const struct pl_conn *c)  // NOLINT(bugprone-reserved-identifier)
{
    (void)c;
    return &client;
}

static struct route find(bool locked, const char *method, const char *path)
{
    request = (struct pl_request){
        .method = pl_span_str(method), .path = pl_span_str(path), .has_user_agent = true};
    q = (struct routed){
        .w = locked ? NULL : &worker, .locked = locked ? (void *)&vd : NULL, .r = &request};
    return route_find(&q);
}

static pl_err admit(bool locked, const char *method, const char *path)
{
    const struct route route = find(locked, method, path);
    return route_admit(&route, &q);
}

static const struct {
    const char *method, *path;
    route_handler *serve;
} table[] = {
#define PL_ROUTE(method, path, suffix, when, session, reply, handler, ...)                         \
    {method, path, serve_##handler},
#include "api/route.def"
#undef PL_ROUTE
};
enum { ROWS = sizeof(table) / sizeof(*table) };

/* A placeholder's own text is a segment like any other. */
TEST(no_row_hides_another)
{
    for (size_t i = 0; i < ROWS; i++) {
        const struct route route = find(true, table[i].method, table[i].path);
        CHECK(route.serve == table[i].serve && route.path &&
              strcmp(route.path, table[i].path) == 0);
    }
}

TEST(every_operation_on_a_key_has_a_row)
{
    static const char *const operations[][3] = {
#define PL_OP(name, word, scope, usage, gives, changes, narrows, event, audit, ruled, binds,       \
              method, path, ...)                                                                   \
    {method, path, #name},
#include "key/op.def"
#undef PL_OP
    };
    for (size_t i = 0; i < sizeof(operations) / sizeof(*operations); i++) {
        const char *word = operations[i][1], *name = operations[i][2];
        char path[128] = "/v1/keys";
        if (strcmp(name, "CREATE") != 0 && strcmp(name, "LIST") != 0)
            snprintf(path, sizeof(path), KEY "%s%s%s", *word == '/' ? "/profiles/ID" : "",
                     *word && *word != '/' ? "/" : "", strcmp(word, "/") == 0 ? "" : word);
        CHECK(!*operations[i][0] || find(false, operations[i][0], path).serve == serve_key);
    }
}

TEST(a_handler_gets_the_argument_and_the_query)
{
    CHECK(find(false, "GET", "/v1/team/rosters/17").serve == serve_rosters);
    CHECK(pl_span_is(q.argument, "17") && !q.query.n);
    CHECK(find(false, "GET", "/log/tile/0/x001/234.p/5").serve == serve_tile);
    CHECK(pl_span_is(q.argument, "0/x001/234.p/5"));
    CHECK(find(false, "GET", "/witness/ab/checkpoint?x=/y").serve == serve_cosigned);
    CHECK(pl_span_is(q.argument, "ab/checkpoint") && pl_span_is(q.query, "?x=/y"));
    CHECK(find(false, "GET", "/v1/status?post_quantum").serve == serve_status && q.query.n);
    CHECK(find(false, "DELETE", KEY "/profiles/ID/").serve == serve_key);
    CHECK(pl_span_is(route_path(serve_generation), "/v1/team/generation/"));
}

/* Clients tell an older vault by NO_ROUTE, also for a query that it does not know. */
TEST(a_request_without_a_row_is_refused)
{
    static const char *const refused[][3] = {{"GET", "", "NO_ROUTE"},
                                             {"GET", "/v1/statu", "NO_ROUTE"},
                                             {"GET", "/v1/status/", "NO_ROUTE"},
                                             {"GET", "/v1/status?hybrid", "NO_ROUTE"},
                                             {"GET", "/v1/identity?", "NO_ROUTE"},
                                             {"GET", "/v1/team/rosters/", "NO_ROUTE"},
                                             {"GET", "/v1/team/rosters/1/2", "NO_ROUTE"},
                                             {"GET", "/witness//checkpoint", "NO_ROUTE"},
                                             {"POST", "/v1/team/records/steal", "NO_ROUTE"},
                                             {"POST", "/v1/unlock/part", "NO_ROUTE"},
                                             {"GET", "/v1/vaults", "NO_ROUTE"},
                                             {"POST", KEY "/steal", "NO_ROUTE"},
                                             {"GET", "/v1/keys/", "PATH_HANDLE"},
                                             {"POST", "/v1/status", "METHOD"},
                                             {"GET", "/witness/add-checkpoint", "METHOD"},
                                             {"GET", KEY "/sign", "METHOD"},
                                             {"DELETE", "/v1/config", "METHOD"}};
    for (size_t i = 0; i < sizeof(refused) / sizeof(*refused); i++) {
        const struct route route = find(false, refused[i][0], refused[i][1]);
        if (!CHECK(!route.path &&
                   strcmp(pl_code_name(pl_err_code(route.serve(&q, NULL))), refused[i][2]) == 0))
            printf("# %s %s\n", refused[i][0], refused[i][1]);
    }
}

static bool is_listed(const char *const *list, size_t row)
{
    char line[128];
    snprintf(line, sizeof(line), "%s %s", table[row].method, table[row].path);
    while (*list && strcmp(*list, line) != 0)
        list++;
    return *list != NULL;
}

/* These lists repeat the table on purpose: widening one must be a decision. */
TEST(a_locked_vault_serves_three_routes)
{
    static const char *const served[] = {"GET /v1/unlock", "POST /v1/unlock/part",
                                         "GET /v1/enrolment/events", NULL};
    for (size_t i = 0; i < ROWS; i++)
        CHECK(pl_err_code(admit(true, table[i].method, table[i].path)) ==
              (is_listed(served, i) ? PL_E_OK : PL_E_VAULT_LOCKED));
    CHECK_ERR(admit(true, "GET", "/nothing"), VAULT_LOCKED);
}

TEST(no_key_or_record_is_served_before_the_witnesses_have_answered)
{
    static const char *const served[] = {"GET /v1/status",
                                         "GET /v1/identity",
                                         "GET /v1/attestation",
                                         "GET /v1/import-key",
                                         "GET /v1/openapi.json",
                                         "GET /v1/unlock",
                                         "POST /witness/add-checkpoint",
                                         "GET /witness/{log}/checkpoint",
                                         "GET /v1/config",
                                         "GET /v1/collateral",
                                         "GET /v1/acceptances/{sha256}",
                                         "GET /v1/team/rosters/{serial}",
                                         "PUT /v1/team/roster",
                                         "GET /v1/team/annexes/{sha256}",
                                         "PUT /v1/team/holds",
                                         "POST /v1/team/holds/exchange",
                                         "GET /v1/team/drills",
                                         "PUT /v1/team/drills",
                                         "GET /v1/team/survivor/{size}",
                                         "GET /v1/team/generation/{nonce}",
                                         "POST /v1/team/verify",
                                         NULL};
    vd.open = false;
    config.authority.is_team = false;
    for (size_t i = 0; i < ROWS; i++)
        CHECK(pl_err_code(admit(false, table[i].method, table[i].path)) ==
              (is_listed(served, i) ? PL_E_OK : PL_E_WITNESSES_AWAITED));
    config.authority.is_team = true;
    CHECK_OK(admit(false, "PUT", "/v1/config"));
}

TEST(a_session_ends_with_the_collateral_that_verified_it)
{
    static struct pl_claims claims;
    static struct pl_trust_set earlier;
    vd.open = true;
    client.peer.claims = &claims;
    CHECK_OK(admit(false, "POST", KEY "/sign"));
    client.trust = &earlier;
    for (size_t i = 0; i < ROWS; i++) {
        const struct route route = find(false, table[i].method, table[i].path);
        const bool is_public = route.serve == serve_new_hold || route.serve == serve_holds;
        if (route.serve == serve_key || (route.reply == REPLY_SETTLED && !is_public) ||
            route.serve == serve_reissue || route.serve == serve_new_vault_list)
            CHECK_ERR(route_admit(&route, &q), SESSION_EXPIRED);
    }
    CHECK_OK(admit(false, "GET", "/log/checkpoint"));
    client = (struct client){0};
}

TEST(a_body_in_a_session_must_be_json)
{
    vd.open = true;
    const struct route route = find(false, "POST", KEY "/sign");
    request.body = PL_LIT("{}");
    request.content_type = PL_LIT("text/plain");
    CHECK_ERR(route_admit(&route, &q), CONTENT_TYPE);
    request.content_type = PL_LIT("application/json; charset=utf-8");
    CHECK_OK(route_admit(&route, &q));
}

TEST_MAIN()
