/* Requests to Vault and to the agent. */
#include "platform/input/input.h"
#include "platform/http.h"
#include "platform/unix.h"
#include "tools/move/move.h"

#include <fcntl.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

/* The agent imports a key for each version before it answers a restore. */
enum {
    VAULT_TIMEOUT_S = 60,
    AGENT_TIMEOUT_S = 900,
    ATTEMPTS = 4,
    FAILURES_MAX = 3,
    TOKEN_MAX = 8192,
    URL_MAX = 8 * MOVE_PATH_SIZE,
};

static pl_err set_header(struct pl_wr *out, const char *start, struct pl_span value)
{
    *out = pl_wr_heap((size_t)2 * TOKEN_MAX);
    PL_REQUIRE(value.n > 0, ENCODING);
    for (size_t i = 0; i < value.n; i++)
        PL_REQUIRE(value.p[i] > ' ' && value.p[i] <= '~', ENCODING);
    pl_wr_str(out, start);
    pl_wr_bytes(out, value);
    pl_wr_u8(out, 0);
    return pl_wr_end(out);
}

/* The message omits the file's name, which may be a token that was given in its place. */
static pl_err read_token(struct move *m)
{
    struct pl_wr token PL_CLEANUP(pl_wr_free) = {0};
    char usual[PATH_MAX];
    snprintf(usual, sizeof(usual), "%s/.vault-token", getenv("HOME") ?: ".");
    if (pl_input_read_token(&token, tool_text(m->t, "token-file") ?: usual, TOKEN_MAX) == PL_OK &&
        set_header(&m->vault.token_header, "X-Vault-Token: ", pl_wr_span(&token)) == PL_OK)
        return PL_OK;
    return TRANSIT_INVALID("%s cannot be read, or does not hold one token; give --token-file a "
                           "file that does, or run `vault login`",
                           tool_text(m->t, "token-file") ? "the file of --token-file"
                                                         : "~/.vault-token");
}

static pl_err read_address(bool *out_local, struct move *m)
{
    const char *url = tool_text(m->t, "from");
    const size_t scheme = strncmp(url, "https://", 8) == 0  ? 8
                          : strncmp(url, "http://", 7) == 0 ? 7
                                                            : 0;
    const char *host = url + scheme;
    size_t n = strlen(url);
    while (n > scheme && url[n - 1] == '/')
        n--;
    if (!scheme || n == scheme || n >= sizeof(m->vault.base) || strpbrk(url, "@?#\\ "))
        return TRANSIT_INVALID("--from takes a URL, such as https://vault.example.org:8200");
    const struct pl_span name = pl_span(host, strcspn(host, ":/"));
    *out_local = pl_span_is(name, "localhost") || pl_span_is(name, "127.0.0.1") ||
                 strncmp(host, "[::1]", 5) == 0;
    if (scheme == 7 && !*out_local)
        return TRANSIT_INVALID(
            "http:// would send the token and the secrets unencrypted; use https:// or localhost");
    snprintf(m->vault.base, sizeof(m->vault.base), "%.*s", (int)n, url);
    return PL_OK;
}

static pl_err open_server(struct move_server *s, struct pl_http_options options)
{
    const char *name_space = tool_text(s->move->t, "namespace");
    if (name_space &&
        set_header(&s->namespace_header, "X-Vault-Namespace: ", pl_span_str(name_space)) != PL_OK)
        return TRANSIT_INVALID("--namespace takes a path without spaces, such as prod");
    return pl_http_open(&s->http, options);
}

/* Whoever listens there gets every secret, so the directory must be one that the agent itself would
 * accept from this user. It stays open, so that no later connection can be led to another one. */
static pl_err find_socket(char out[static PL_UNIX_PATH_MAX + 1], struct move *m)
{
    const char *given = tool_text(m->t, "socket-dir");
    struct stat dir, socket;
    m->socket_dir = open(given, O_PATH | O_DIRECTORY | O_CLOEXEC);
    if (m->socket_dir < 0 || fstat(m->socket_dir, &dir) != 0 ||
        fstatat(m->socket_dir, "transit.sock", &socket, AT_SYMLINK_NOFOLLOW) != 0 ||
        !S_ISSOCK(socket.st_mode))
        return TRANSIT_INVALID("there is no socket %s/transit.sock; start `pleiad agent` with the "
                               "same --socket-dir",
                               given);
    if (dir.st_uid != geteuid() || socket.st_uid != geteuid() || dir.st_mode & (S_IWGRP | S_IWOTH))
        return TRANSIT_INVALID("another user may be listening in %s; run the command as the "
                               "agent's user, and let nobody else write to that directory",
                               given);
    pl_unix_path_in(out, m->socket_dir, "transit.sock");
    return PL_OK;
}

pl_err move_connect(struct move *m)
{
    char socket[PL_UNIX_PATH_MAX + 1];
    bool local = false;
    m->vault = (struct move_server){.move = m, "Vault"};
    m->agent = (struct move_server){.move = m, "the agent", .base = "http://localhost"};
    PL_TRY(read_address(&local, m));
    PL_TRY(read_token(m));
    PL_TRY(find_socket(socket, m));
    PL_TRY(open_server(&m->vault, (struct pl_http_options){.ca_file = tool_text(m->t, "ca-file"),
                                                           .timeout_s = VAULT_TIMEOUT_S,
                                                           .direct = local}));
    return open_server(
        &m->agent,
        (struct pl_http_options){.timeout_s = AGENT_TIMEOUT_S, .socket = socket, .direct = true});
}

static void close_server(struct move_server *s)
{
    pl_http_close(s->http);
    pl_wr_free(&s->token_header);
    pl_wr_free(&s->namespace_header);
}

void move_disconnect(struct move *m)
{
    close_server(&m->vault);
    close_server(&m->agent);
    if (m->socket_dir >= 0)
        close(m->socket_dir);
}

const char *move_target(const struct move *m, const char *mount)
{
    return json_string_value(json_object_get(m->renamed, mount)) ?: mount;
}

static void put_encoded(struct pl_wr *url, const char *text)
{
    static const char plain[] =
        "/-._~0123456789abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ";
    for (const char *p = text ?: ""; *p; p++) {
        char escape[4];
        snprintf(escape, sizeof(escape), "%%%02X", (uint8_t)*p);
        pl_wr_bytes(url, strchr(plain, *p) ? pl_span(p, 1) : pl_span_str(escape));
    }
}

/* FETCH_UNREACHABLE if another attempt may succeed. */
static pl_err attempt(struct move_answer *out, struct move_server *s, char *url,
                      struct pl_span body)
{
    move_answer_free(out);
    out->text = pl_wr_heap(MOVE_ANSWER_MAX);
    struct pl_http_call call = {.url = url,
                                .json = body,
                                .line = {(char *)s->token_header.p, (char *)s->namespace_header.p},
                                .body = &out->text};
    const pl_err sent = pl_http_send(s->http, &call);
    out->status = call.status;
    if (sent != PL_OK && !out->text.bad) /* libcurl would name a host and port for the socket */
        return agent_explain(sent, "%s",
                             s == &s->move->agent && !out->status ? "its socket gives no answer"
                                                                  : pl_http_detail(s->http));
    const pl_err e = move_answer_parse(out);
    const bool busy = out->status == 412 || out->status == 429 || out->status > 501;
    return e != PL_OK && busy ? PL_FAIL(FETCH_UNREACHABLE) : e;
}

static pl_err explain(pl_err e, long status, const struct move_server *s, struct move_address a,
                      bool updates)
{
    if (status == 403)
        return agent_explain(
            e, "%s refused to %s %s%s%s%s: %s%s", s->name, updates ? "update" : "read", a.mount,
            a.route ?: "", a.name ?: "", a.suffix ?: "", agent_detail(),
            s == &s->move->agent ? "; see its log, and check that the team has added it" : "");
    return agent_explain(e, "%s %s: %s", s->name, status ? "answered" : "cannot be reached",
                         agent_detail());
}

pl_err move_call(struct move_answer *out, struct move_server *s, struct move_address a,
                 struct pl_span body)
{
    struct pl_wr url PL_CLEANUP(pl_wr_free) = pl_wr_heap(URL_MAX);
    PL_REQUIRE(!s->move->stopped, FETCH_UNREACHABLE);
    if (s == &s->move->agent)
        a.mount = move_target(s->move, a.mount);
    pl_wr_str(&url, s->base);
    pl_wr_str(&url, "/v1/");
    put_encoded(&url, a.mount);
    put_encoded(&url, a.route);
    put_encoded(&url, a.name);
    pl_wr_str(&url, a.suffix ?: "");
    pl_wr_u8(&url, 0);
    if (url.bad)
        return TRANSIT_INVALID("its path is too long");
    pl_err e = attempt(out, s, (char *)url.p, body);
    for (unsigned n = 1; n < ATTEMPTS && pl_err_code(e) == PL_E_FETCH_UNREACHABLE; n++) {
        sleep(n);
        e = attempt(out, s, (char *)url.p, body);
    }
    /* One key or secret may be unavailable while others are not, so one failure does not end the
     * run. */
    s->failures = pl_err_code(e) == PL_E_FETCH_UNREACHABLE ? s->failures + 1 : 0;
    s->move->stopped = e != PL_OK && (!out->status || s->failures >= FAILURES_MAX);
    return explain(e, out->status, s, a, body.n > 0);
}

pl_err move_get(struct move_answer *out, struct move_server *s, struct move_address a)
{
    return move_call(out, s, a, (struct pl_span){0});
}

/* Appends the names that are not in `seen` from the page that follows `after`, which may be NULL. A
 * limit of 0 asks OpenBao for as many as the token's policy allows. */
static pl_err read_page(json_t *names, json_t *seen, struct move_server *s, struct move_address a,
                        const char *after)
{
    struct move_answer page PL_CLEANUP(move_answer_free) = {0};
    struct pl_wr query PL_CLEANUP(pl_wr_free) = pl_wr_heap(URL_MAX);
    const json_t *listed = NULL;
    pl_wr_str(&query, after ? "?list=true&limit=0&after=" : "?list=true&limit=0");
    put_encoded(&query, after);
    pl_wr_u8(&query, 0);
    if (query.bad)
        return TRANSIT_INVALID("its listing has a name that is too long");
    a.suffix = (const char *)query.p;
    const pl_err e = move_get(&page, s, a);
    PL_TRY(e != PL_OK && page.status == KV_NOT_FOUND ? PL_FAIL(NO_ROUTE) : e);
    PL_TRY(move_answer_names(&listed, &page));
    for (size_t i = 0; i < json_array_size(listed); i++) {
        json_t *name = json_array_get(listed, i);
        if (!json_object_get(seen, json_string_value(name)))
            PL_REQUIRE(json_object_set(seen, json_string_value(name), json_true()) == 0 &&
                           json_array_append(names, name) == 0,
                       NO_MEMORY);
    }
    return PL_OK;
}

/* OpenBao may shorten a listing without saying so, and Vault ignores `after`. For both, the end is
 * a page without a new name. The agent's listings are whole. */
pl_err move_list(json_t **out, struct move_server *s, struct move_address a)
{
    json_auto_t *seen = json_object(), *names = json_array();
    size_t n = 0;
    PL_TRY(read_page(names, seen, s, a, NULL));
    while (s == &s->move->vault && json_array_size(names) > n) {
        n = json_array_size(names);
        if (n > MOVE_VALUES_MAX)
            return TRANSIT_INVALID("its listing has more than %d names", MOVE_VALUES_MAX);
        PL_TRY(read_page(names, seen, s, a, json_string_value(json_array_get(names, n - 1))));
    }
    *out = json_incref(names);
    return PL_OK;
}

pl_err move_post(struct move_answer *out, struct move_server *s, struct move_address a,
                 json_t *body)
{
    struct pl_wr text PL_CLEANUP(pl_wr_free) = pl_wr_heap(MOVE_ANSWER_MAX);
    json_auto_t *own = body;
    PL_REQUIRE(own && transit_json_write(&text, own), NO_MEMORY);
    return move_call(out, s, a, pl_wr_span(&text));
}
