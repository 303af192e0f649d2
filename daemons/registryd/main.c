#include "etcd.h"
#include "registryd.h"
#include "platform/input/input.h"

#include <stdio.h>
#include <stdlib.h>
#include <sys/stat.h>
#include <unistd.h>

static struct pl_dopt opts[] = {
    {"db", "FILE", "the SQLite file of the entries; created at the first start", NULL, false},
    {"store", "URL", "etcd://HOST,HOST.../PREFIX: keep the entries in etcd instead", NULL, false},
    {"store-ca", "FILE", "PEM certificates that etcd's certificate must chain to", NULL, false},
    {"store-cert", "FILE", "PEM client certificate for etcd", NULL, false},
    {"store-key", "FILE", "PEM private key of that certificate", NULL, false},
    {"collateral", "DIR", "collateral for verifying the evidence in entries", NULL, true},
    {"listen", "HOST:PORT", "numeric address to serve on", "127.0.0.1:8444", false},
    {"dev-root", "FILE", "PEM certificate: also trust simulated hardware under this root", NULL,
     false},
    {"max-entries", "N", "the most vaults that may be listed", "10000", false},
    {"rate", "N", "the most requests a second from one address", "50", false},
    {"workers", "N", "the number of server threads", "2", false},
    {"metrics", "HOST:PORT", "loopback address of the metrics page", NULL, false},
    PL_SERVICE_OPTS,
    {NULL, NULL, NULL, NULL, false},
};

static const struct pl_service_default service_defaults[] = {
    {"db", PL_IN_STATE, "entries.db"},
    {"collateral", PL_IN_ETC, "collateral"},
    {"listen", PL_NO_FOLDER, "0.0.0.0:8444"},
    {"metrics", PL_NO_FOLDER, "127.0.0.1:9444"},
    {NULL, PL_NO_FOLDER, NULL},
};
static const struct pl_service_info info = {"pleiad-registryd", "a list of Pleiad vaults",
                                            "registryd.conf", service_defaults};

static struct registryd reg;
static struct store *store;           /* the main thread's */
static uint8_t dev_root[PL_CERT_MAX]; /* as long as the trust that borrows it */

struct pl_interval registryd_now(void) { return pl_clock_about(REGISTRY_SKEW_S); }

/* ---- trust ---- */

static pl_err add_dev_root(struct pl_crypto *c, struct pl_roots *roots, const char *path)
{
    struct pl_wr text PL_CLEANUP(pl_wr_free) = pl_wr_heap(2 * PL_CERT_MAX);
    size_t n = 0;
    PL_TRY(pl_file_read(&text, path, 2 * PL_CERT_MAX));
    pl_input_pem(&text, "CERTIFICATE");
    struct pl_span pem = pl_wr_span(&text);
    PL_TRY(pl_unpem(dev_root, sizeof(dev_root), &n, &pem, "CERTIFICATE"));
    return pl_roots_add_cert(c, roots, PL_TEE_SGX, PL_TRUST_DEV, "dev", pl_span(dev_root, n));
}

static pl_err load_trust(struct pl_crypto *c)
{
    struct pl_roots roots = *pl_roots_builtin();
    const char *path = pl_daemon_opt(opts, "dev-root"), *bad = "";
    pl_err e = path ? add_dev_root(c, &roots, path) : PL_OK;
    if (e != PL_OK) {
        pl_event_error("dev-root", path, e);
        return e;
    }
    struct pl_trust_set *trust;
    e = pl_daemon_trust_load(&trust, c, &roots, pl_daemon_opt(opts, "collateral"), &bad);
    if (e != PL_OK)
        pl_event_error("collateral", bad, e);
    reg.trust = trust;
    return e;
}

/* ---- upkeep, metrics ---- */

static pl_err sweep(void)
{
    int64_t now_s;
    uint64_t listed;
    pl_err e = pl_clock_wall(&now_s);
    if (e == PL_OK)
        e = store_sweep(store, now_s, &listed);
    if (e == PL_OK)
        atomic_store(&reg.listed, listed);
    else
        pl_event_error("sweep", NULL, e);
    return e;
}

static void upkeep(void *arg, struct pl_crypto *c)
{
    (void)arg;
    (void)sweep();
    pl_daemon_trust(&reg.trust, c, pl_daemon_opt(opts, "collateral"), registryd_now());
}

static void write_metrics(void *arg, struct pl_wr *w)
{
    const struct {
        const char *name, *kind, *help;
        uint64_t v;
    } rows[] = {
        {"pleiad_registry_listed", "gauge", "vaults listed", atomic_load(&reg.listed)},
        {"pleiad_registry_accepted_total", "counter", "entries verified and listed",
         atomic_load(&reg.accepted)},
        {"pleiad_registry_left_total", "counter", "entries withdrawn by their vault",
         atomic_load(&reg.left)},
        {"pleiad_registry_refused_total", "counter", "changes refused", atomic_load(&reg.refused)},
    };
    (void)arg;
    for (size_t i = 0; i < sizeof(rows) / sizeof(*rows); i++)
        pl_metric(w, rows[i].name, rows[i].kind, rows[i].help, rows[i].v);
    if (!reg.etcd)
        pl_metric_disk(w, reg.db);
    pl_metric_collateral(w, pl_trust_dates(&reg.trust, pl_daemon_opt(opts, "collateral")));
}

/* ---- start ---- */

static struct pl_service service = {
    .name = "pleiad registry",
    .handler = &registryd_handler,
    .upkeep = upkeep,
    .write_metrics = write_metrics,
    .arg = &reg,
};

static pl_err run(struct pl_crypto *c, int signals)
{
    PL_TRY(load_trust(c));
    pl_err e = registryd_open_store(&store, &reg);
    if (e == PL_OK) {
        const pl_err swept = sweep();
        e = reg.etcd ? swept : PL_OK; /* the sweep is the first contact with etcd */
    }
    if (e != PL_OK) {
        pl_event_error("store", reg.etcd ? pl_daemon_opt(opts, "store") : reg.db, e);
        return e;
    }
    PL_TRY(pl_service_start(&service, c));
    pl_event(PL_LOG_INFO, "ready", "port", pl_num(pl_server_port(service.server)), "listed",
             pl_num(atomic_load(&reg.listed)), "version", PL_VERSION, NULL);
    pl_service_run(&service, c, signals);
    pl_event(PL_LOG_INFO, "stopping", NULL);
    return PL_OK;
}

/* Returns NULL, or what is wrong with the options that choose the store. */
static const char *choose_store(void)
{
    static struct etcd_options etcd;
    const char *url = pl_daemon_opt(opts, "store");
    etcd.ca = pl_daemon_opt(opts, "store-ca");
    etcd.cert = pl_daemon_opt(opts, "store-cert");
    etcd.key = pl_daemon_opt(opts, "store-key");
    reg.db = pl_daemon_opt(opts, "db");
    if (!url && (etcd.ca || etcd.cert || etcd.key))
        return "it is missing, and --store-ca, --store-cert and --store-key need it";
    if (!url)
        return reg.db ? NULL : "give either this option or --db FILE";
    if (!etcd.cert != !etcd.key)
        return "give --store-cert and --store-key together";
    reg.etcd = &etcd;
    return etcd_parse_url(&etcd, url);
}

int main(int argc, char **argv)
{
    struct pl_crypto *c = NULL;
    bool ok = true;
    int done = pl_service_args(opts, &info, argc, argv);
    if (done >= 0)
        return done;
    const char *wrong = choose_store();
    if (wrong) {
        (void)fprintf(stderr, "pleiad-registryd: --store: %s\n", wrong);
        return 2;
    }
    reg.max = pl_daemon_number(opts, "max-entries", 1, 1000000, &ok);
    if (!pl_service_options(&service, opts) || !ok)
        return 2;
    if (pl_daemon_opt(opts, "check"))
        return pl_service_check(opts);
    umask(077);
    int signals = pl_daemon_signals();
    pl_err e = signals < 0 ? PL_FAIL(DAEMON_START) : pl_crypto_new(&c);
    if (e == PL_OK)
        e = run(c, signals);
    else
        pl_event_error("start", NULL, e);
    pl_service_stop(&service);
    store_close(store);
    pl_trust_free(reg.trust);
    pl_crypto_free(c);
    return e == PL_OK ? 0 : 1;
}
