/* The request lines of a vault and of a registry, two more things that a vault's clients send, the
 * files that a vault and a witness read from their directories, and the registry's client of etcd.
 * The first byte selects the parser. */
#include "curl_double.h"
#include "only_file.h"

#include "api/api.h"
#include "daemons/registryd/etcd.h"
#include "daemons/registryd/registryd.h"
#include "daemons/vaultd/unlock.h"
#include "daemons/witnessd/witnessd.h"
#include "platform/store/archive.c" // NOLINT(bugprone-suspicious-include)
#include "vault/internal.h"

enum { NOW_S = 1800000000 };

static struct pl_crypto *crypto;

/* ---- A connection, which is its own worker --------------------------------------------------- */

static void *worker_arg;
static bool has_budget;
static int status;

FUZZ_DOUBLE(struct pl_worker *, pl_conn_worker, (const struct pl_conn *c))
{
    (void)c;
    return NULL;
}

FUZZ_DOUBLE(pl_conn_id, pl_conn_id_of, (const struct pl_conn *c)) { return c != NULL; }

FUZZ_DOUBLE(void *, pl_conn_user, (const struct pl_conn *c))
{
    static struct client anonymous;
    (void)c;
    return &anonymous;
}

FUZZ_DOUBLE(bool, pl_conn_budget, (struct pl_conn * c, unsigned cost))
{
    (void)c, (void)cost;
    return has_budget;
}

FUZZ_DOUBLE(void *, pl_worker_arg, (const struct pl_worker *w))
{
    (void)w;
    return worker_arg;
}

FUZZ_DOUBLE(struct pl_crypto *, pl_worker_crypto, (const struct pl_worker *w))
{
    (void)w;
    return crypto;
}

FUZZ_DOUBLE(void, pl_answer,
            (struct pl_worker * w, pl_conn_id conn, uint32_t stream, const struct pl_response *r))
{
    (void)w, (void)conn, (void)stream;
    FUZZ_CHECK(!status && r->status >= 200 && r->status < 600);
    status = r->status;
}

FUZZ_DOUBLE(void, pl_event, (enum pl_level level, const char *event, ...))
{
    (void)level, (void)event;
}

FUZZ_DOUBLE(void, pl_event_error, (const char *event, const char *what, pl_err e))
{
    (void)event, (void)what, (void)e;
}

/* Takes the line "METHOD PATH". Bodies are left to the targets of their formats. */
static struct pl_request request_line(struct pl_span *in)
{
    struct pl_span line = fuzz_until(in, PL_LIT("\n"));
    const struct pl_span method = fuzz_until(&line, PL_LIT(" "));
    return (struct pl_request){.method = method, .path = line};
}

/* ---- A vault --------------------------------------------------------------------------------- */

static struct pl_config config = {.authority.is_team = true};
static struct pl_vault_keys keys;
static struct vaultd vd = {.opt.dir = "/dev/null", .keys = &keys, .config = &config};

#define KNOWN_LOG "cdcdcdcdcdcdcdcdcdcdcdcdcdcdcdcdcdcdcdcdcdcdcdcdcdcdcdcdcdcdcdcd"

/* Makes a vault that has cosigned a checkpoint of one log, whose id is KNOWN_LOG. */
static void make_vault(void)
{
    static const struct pl_vault_self self;
    struct pl_wr body PL_CLEANUP(pl_wr_free) = pl_wr_heap(PL_ENTRY_BODY_MAX);
    struct change cosigned = {.kind = PL_ENTRY_COSIGNED,
                              .now = PL_TIME_UNKNOWN,
                              .page = PL_LIT("log\n1\nAAAA\n\n\u2014 witness AAAA\n")};
    FUZZ_CHECK(pl_unhex(cosigned.log, sizeof(cosigned.log), PL_LIT(KNOWN_LOG)) == PL_OK);
    FUZZ_CHECK(pl_change_write(&body, &cosigned) == PL_OK);
    const struct pl_entry entry = {.kind = cosigned.kind, .body = pl_wr_span(&body)};
    FUZZ_CHECK(pl_vault_new(&vd.vault, &self, (const uint8_t[16]){1}) == PL_OK);
    FUZZ_CHECK(pl_vault_replay(vd.vault, crypto, &entry) == PL_OK);
}

/* Finds any request's route, and serves those that read their path and need no keys. */
static void read_vault_route(struct pl_span in)
{
    static struct worker w = {.vd = &vd};
    const struct pl_request r = request_line(&in);
    struct routed q = {.w = &w, .r = &r};
    struct parked p = {.status = 200, .body = pl_wr_heap(PL_NET_RESPONSE_MAX)};
    if (!vd.vault)
        make_vault();
    w.env.crypto = crypto;
    worker_arg = &w;
    has_budget = true;
    only_file = in;
    const struct route route = route_find(&q);
    route_handler *const serve = route.serve;
    FUZZ_CHECK(!route.path || pl_span_is(r.method, route.method));
    if (serve == serve_cosigned && pl_span_is(q.argument, KNOWN_LOG "/checkpoint"))
        FUZZ_CHECK(serve(&q, &p) == PL_OK && p.status == 200);
    else if (serve == serve_cosign || serve == serve_cosigned)
        FUZZ_CHECK(serve(&q, &p) == PL_OK && p.status >= 400 && p.status < 600);
    else if (!route.path || serve == serve_rosters || serve == serve_survivor ||
             serve == serve_generation || serve == serve_new_vault_list)
        FUZZ_CHECK(serve(&q, &p) != PL_OK);
    else if (serve == serve_vault_list || serve == serve_annex)
        FUZZ_CHECK(serve(&q, &p) != PL_OK || q.argument.n == 64);
    pl_wr_free(&p.body);
}

static void read_root_parts(struct pl_span in)
{
    only_file = in;
    vd.crypto = crypto;
    vd.parts = (struct parts){0};
    parts_load(&vd);
    const struct pl_span root = vd.parts.root;
    FUZZ_CHECK(!vd.parts.now.memory ||
               (root.n <= PL_ROOT_BLOB_MAX && root.p + root.n == vd.parts.file.p + in.n));
    parts_free(&vd);
}

/* A client's certificate. The seeds of fuzz_ratls.c lack the form that SEV-SNP, Nitro and TPM
 * evidence has. */
static void read_client_certificate(struct pl_span in)
{
    struct pl_ratls certificate;
    if (pl_ratls_parse(crypto, &certificate, in, PL_RATLS_KNOWN) == PL_OK)
        FUZZ_CHECK(certificate.evidences <= 1 &&
                   pl_err_code(pl_ratls_binding(crypto, &certificate)) != PL_E_BUG);
}

/* The input is what a refusal number decrypts to. Any that opens can be explained. */
static void read_refusal_number(struct pl_span in)
{
    static const uint8_t handle[PL_HANDLE_BYTES];
    const struct pl_env env = {.crypto = crypto, .keys = &keys};
    struct pl_wr text PL_CLEANUP(pl_wr_free) = pl_wr_heap(PL_NET_RESPONSE_MAX);
    uint8_t block[PL_NUMBER_BYTES];
    struct number number;
    if (in.n < sizeof(block))
        return;
    FUZZ_CHECK(pl_aes_block(crypto, block, keys.number, in.p, false) == PL_OK);
    if (pl_number_open(&number, &env, block, handle) == PL_OK)
        FUZZ_CHECK(pl_err_code(pl_number_said(&text, &number)) != PL_E_BUG);
}

/* A file of the log has only one name. */
static void read_log_name(struct pl_span in)
{
    char *name = fuzz_string(in), again[NAME_BYTES];
    struct log_file file;
    if (pl_log_file(&file, name)) {
        pl_log_name(again, &file);
        FUZZ_CHECK(strcmp(name, again) == 0);
    }
    uint64_t date = 0;
    FUZZ_CHECK(!archived_until(&date, name) || date <= 99999999);
    free(name);
}

/* ---- A witness ------------------------------------------------------------------------------- */

static void read_witness_key(struct pl_span in)
{
    struct witness_self self;
    only_file = in;
    if (self_open(&self, crypto, "/dev/null", NULL, false) == PL_OK)
        FUZZ_CHECK(*self.name && pl_span_contains(in, self.name));
    self_close(&self);
}

/* ---- A registry on etcd ---------------------------------------------------------------------- */

/* The double has these names here. */
#define AS_CURL(type, name, parameters)                                                            \
    type __wrap_curl_easy_##name parameters __attribute__((alias("double_" #name)))
AS_CURL(CURL *, init, (void));
AS_CURL(void, cleanup, (CURL *));
AS_CURL(CURLcode, setopt, (CURL *, CURLoption, ...));
AS_CURL(CURLcode, getinfo, (CURL *, CURLINFO, ...));
AS_CURL(CURLcode, perform, (CURL *));

/* The client does not pause between its attempts. */
int __real_poll(struct pollfd *fds, nfds_t n, int timeout_ms);
FUZZ_DOUBLE(int, poll, (struct pollfd * fds, nfds_t n, int timeout_ms))
{
    return n ? __real_poll(fds, n, timeout_ms) : 0;
}

FUZZ_DOUBLE(pl_err, pl_clock_wall, (int64_t *out_s))
{
    *out_s = NOW_S;
    return PL_OK;
}

struct pl_interval registryd_now(void) { return (struct pl_interval){NOW_S, NOW_S}; }

static const struct etcd_options cluster = {.member = {"localhost:1"}, .members = 1, .prefix = "/"};

/* The request's line, then etcd's answers. Only a GET is within the caller's budget. */
static void read_registry_route(struct pl_span in)
{
    static struct registryd registry = {.etcd = &cluster, .max = 300};
    const struct pl_request r = request_line(&in);
    curl_answers = in;
    has_budget = false;
    status = 0;
    FUZZ_CHECK(registryd_handler.on_start(&registry, NULL, &worker_arg) == PL_OK);
    registryd_handler.on_request(NULL, 1, &r);
    FUZZ_CHECK(status >= 400 || (status >= 200 && pl_span_is(r.method, "GET")));
    registryd_handler.on_stop(NULL);
}

/* A letter for what a verified request does to the list, then etcd's answers. */
static void read_etcd(struct pl_span in)
{
    static const uint8_t id[PL_SHA256_BYTES];
    struct pl_span label = PL_LIT("a=b");
    const struct listing entry = {.vault_id = id,
                                  .serial = 5,
                                  .expires_s = NOW_S + 60,
                                  .tee = "snp",
                                  .measurement = "aa",
                                  .platform = PL_LIT("p"),
                                  .labels = {&label, 1},
                                  .carrier = PL_LIT("{}")};
    const struct pl_span action = fuzz_until(&in, PL_LIT("\n"));
    struct store *st = NULL;
    struct pl_pub key;
    curl_answers = in;
    FUZZ_CHECK(store_open_etcd(&st, &cluster, 300) == PL_OK);
    const pl_err e = pl_span_is(action, "p")   ? store_put(st, &entry, NOW_S, &(bool){false})
                     : pl_span_is(action, "l") ? store_leave(st, id, entry.serial, NOW_S)
                     : pl_span_is(action, "k") ? store_key(st, id, NOW_S, &key)
                                               : store_sweep(st, NOW_S, &(uint64_t){0});
    FUZZ_CHECK(pl_err_code(e) != PL_E_BUG);
    store_close(st);
}

static void read_etcd_url(struct pl_span in)
{
    static struct etcd_options o;
    char *url = fuzz_string(in);
    if (!etcd_parse_url(&o, url)) {
        FUZZ_CHECK(o.members >= 1 && o.members <= ETCD_MEMBERS_MAX);
        FUZZ_CHECK(*o.prefix == '/' && o.prefix[strlen(o.prefix) - 1] == '/');
        for (size_t i = 0; i < o.members; i++)
            FUZZ_CHECK(strchr(o.member[i], ':') && !strpbrk(o.member[i], "/@?#, "));
    }
    free(url);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    static const struct fuzz_parser parsers[] = {
        {'v', read_vault_route},    {'c', read_client_certificate},
        {'x', read_refusal_number}, {'p', read_root_parts},
        {'n', read_log_name},       {'w', read_witness_key},
        {'r', read_registry_route}, {'e', read_etcd},
        {'u', read_etcd_url},       {0}};
    FUZZ_CHECK(crypto || pl_crypto_new(&crypto) == PL_OK);
    return fuzz_one_of(parsers, data, size);
}
