#include "vault/internal.h"

#include <string.h>

/* A route below /v1/keys. */
struct route {
    const char *method;
    const char *word; /* what follows the handle. With a slash it follows a profile's id */
    enum pl_op op;
};

static const struct route routes[] = {
#define PL_OP(name, word, scope, usage, gives, changes, narrows, event, audit, ruled, binds,       \
              method, path, entry, reader, finisher)                                               \
    {method, path, PL_OP_##name},
#include "key/op.def"
#undef PL_OP
    /* Other views of the policy. */
    {"POST", "policy/explain", PL_OP_READ_POLICY},
    {"GET", "profiles", PL_OP_READ_POLICY},
    /* Another view of the key. */
    {"GET", "ceremony", PL_OP_DESCRIBE},
    /* Without a profile's id, it revokes the approvals so far. */
    {"DELETE", "approvals", PL_OP_REVOKE},
    /* The ceremony of a split secret. */
    {"POST", "rebuild", PL_OP_CEREMONY},
};

static bool takes_handle(enum pl_op op) { return op != PL_OP_CREATE && op != PL_OP_LIST; }

/* Takes `prefix` from the front of *s. */
static bool take(struct pl_span *s, const char *prefix)
{
    size_t n = strlen(prefix);
    if (s->n < n || memcmp(s->p, prefix, n) != 0)
        return false;
    *s = pl_span(s->p + n, s->n - n);
    return true;
}

/* "?page=N" or nothing; a list also takes "?details=D" and "?details=D&page=N", D being 1 or 2. */
static pl_err read_query(struct pl_call *out, struct pl_span q)
{
    out->grants = out->op == PL_OP_LIST && take(&q, "?details=2");
    out->details = out->grants || (out->op == PL_OP_LIST && take(&q, "?details=1"));
    if (q.n == 0)
        return PL_OK;
    PL_REQUIRE(take(&q, out->details ? "&page=" : "?page=") && q.n > 0 && q.n <= 15, PATH_QUERY);
    for (size_t i = 0; i < q.n; i++) {
        PL_REQUIRE(q.p[i] >= '0' && q.p[i] <= '9', PATH_QUERY);
        out->page = out->page * 10 + (uint64_t)(q.p[i] - '0');
    }
    return PL_OK;
}

static struct pl_span until(struct pl_span *s, uint8_t stop)
{
    size_t n = 0;
    while (n < s->n && s->p[n] != stop)
        n++;
    struct pl_span part = pl_span(s->p, n);
    *s = pl_span(s->p + n, s->n - n);
    return part;
}

/* profiles/ID and what follows: that alone is left of *word. */
static pl_err read_staged(struct pl_call *out, struct pl_span *word)
{
    if (!take(word, "profiles/")) {
        PL_REQUIRE(word->n == 0 || *word->p != '/', NO_ROUTE);
        return PL_OK;
    }
    struct pl_span id = until(word, '/');
    PL_REQUIRE(pl_unb64u_exact(out->staged, sizeof(out->staged), id) == PL_OK, PATH_HANDLE);
    if (!word->n)
        *word = PL_LIT("/");
    return PL_OK;
}

static pl_err match(struct pl_call *out, struct pl_span method, struct pl_span word)
{
    bool known = false;
    for (size_t i = 0; i < sizeof(routes) / sizeof(*routes); i++) {
        const struct route *r = &routes[i];
        if (!*r->method || takes_handle(r->op) != out->has_handle || !pl_span_is(word, r->word) ||
            (out->batch && !pl_op_is_use(r->op)))
            continue;
        known = true;
        if (!pl_span_is(method, r->method))
            continue;
        out->op = r->op;
        out->explain = r->op == PL_OP_READ_POLICY && pl_span_is(method, "POST");
        return PL_OK;
    }
    return known ? PL_FAIL(METHOD) : PL_FAIL(NO_ROUTE);
}

static pl_err read_handle(struct pl_call *out, struct pl_span text)
{
    const struct pl_span handle = until(&text, pl_span_contains(text, "~") ? '~' : '.');
    PL_REQUIRE(pl_unb64u_exact(out->handle, sizeof(out->handle), handle) == PL_OK, PATH_HANDLE);
    out->of_customer = take(&text, "~");
    out->has_owner = out->of_customer || take(&text, ".");
    PL_REQUIRE(!out->has_owner || pl_unb64u_exact(out->owner, sizeof(out->owner), text) == PL_OK,
               PATH_HANDLE);
    out->has_handle = true;
    return PL_OK;
}

static pl_err read_collection(struct pl_call *out, struct pl_span *path)
{
    out->history = pl_span_is(*path, "/v1/audit");
    out->holdings = out->history || pl_span_is(*path, "/v1/holdings");
    if (out->holdings)
        path->n = 0;
    PL_REQUIRE(out->holdings || take(path, "/v1/keys"), NO_ROUTE);
    return PL_OK;
}

static pl_err read_view(struct pl_call *out, struct pl_span *query)
{
    out->copies = out->op == PL_OP_DESCRIBE && take(query, "?copies");
    out->descriptor = out->op == PL_OP_DESCRIBE && take(query, "?descriptor");
    out->provenance = out->op == PL_OP_DESCRIBE && take(query, "?provenance");
    out->frozen = out->op == PL_OP_DESCRIBE && take(query, "?frozen");
    out->has_challenge = out->frozen && take(query, "=");
    if (out->has_challenge)
        PL_REQUIRE(pl_unb64u_exact(out->challenge, sizeof(out->challenge), until(query, '&')) ==
                       PL_OK,
                   PATH_QUERY);
    if (out->ceremony && out->op == PL_OP_DESCRIBE)
        (void)take(query, "?epochs"); /* clients send it, and it changes nothing */
    out->voucher = out->op == PL_OP_READ_POLICY && take(query, "?voucher");
    return PL_OK;
}

pl_err pl_call_route(struct pl_call *out, struct pl_span method, struct pl_span path)
{
    struct pl_span query = path, word = {0};
    out->op = PL_OP_NONE;
    out->has_handle = out->has_owner = out->of_customer = false;
    out->page = 0;
    memset(out->staged, 0, sizeof(out->staged));
    struct pl_span rest = until(&query, '?');
    PL_TRY(read_collection(out, &rest));
    PL_REQUIRE(!out->holdings || pl_span_is(method, "GET"), METHOD);
    if (rest.n) {
        PL_REQUIRE(take(&rest, "/"), NO_ROUTE);
        PL_TRY(read_handle(out, until(&rest, '/')));
        if (take(&rest, "/")) {
            PL_REQUIRE(rest.n, NO_ROUTE);
            word = rest;
        }
    }
    out->profiles = pl_span_is(word, "profiles");
    out->ceremony = pl_span_is(word, "ceremony");
    out->rebuild = pl_span_is(word, "rebuild");
    out->batch = take(&word, "batch/");
    PL_TRY(read_staged(out, &word));
    PL_TRY(match(out, method, word));
    PL_TRY(read_view(out, &query));
    PL_REQUIRE(query.n == 0 || out->op == PL_OP_LIST || out->op == PL_OP_AUDIT, PATH_QUERY);
    return read_query(out, query);
}
