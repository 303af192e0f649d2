#include "generation.h"
#include "platform/input/input.h"
#include "platform/memory_limit.h"
#include "routes.h"

#include "api/api.h"
#include <poll.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <sysexits.h>
#include <unistd.h>

enum {
    STOP_GRACE_MS = 3000,
    TRUST_WITHOUT_SIGHUP_MS = 60000, /* Gramine delivers no SIGHUP to ask for a reload with */
};

static struct pl_dopt opts[] = {
    {"dir", "DIR", "the vault's directory; created at the first start", NULL, true},
    {"listen", "HOST:PORT", "numeric address to serve on", "127.0.0.1:8443", false},
    {"operator", "DIGEST",
     "at the first start: the digest of the operator who signs configurations, from `pleiad vault "
     "operator`",
     NULL, false},
    {"config", "FILE", "the signed configuration to initialise with, or to apply at a restart",
     NULL, false},
    {"erase", "VAULT-ID", "permanently erase this vault, if its configuration retires it", NULL,
     false},
    {"restore", "DIR",
     "adopt the keys from this copy of another vault's directory, if the configuration allows it",
     NULL, false},
    {"collateral", "DIR", "collateral for verifying callers' evidence", NULL, false},
    {"tee", "NAME", "gramine, snp or tpm; the first that is present when not given", NULL, false},
    {"insecure-sealing", NULL, "create a vault even if others could derive its sealing key", NULL,
     false},
    {"workers", "N", "the number of server threads (default: one for each core, 2 to 16)", NULL,
     false},
    {"allowed-rate", "N", "uses and changes that policies allow, a second from one address",
     "200000", false},
    {"rate", "N", "all other requests, a second from one address", "10000", false},
    {"work-rate", "UNITS",
     "processor time for refusals, metadata and evidence, in 0.2 ms a second from one address",
     "512", false},
    {"snapshot-every", "ENTRIES", "log entries from one snapshot to the next, for each 50,000 keys",
     "10000", false},
    {"reseal-every", "DAYS", "at startup, rotate the log and snapshot keys if they are this old",
     "90", false},
    {"metrics", "HOST:PORT", "loopback address of the metrics page", NULL, false},
    {"metrics-from", "ADDRESS,...", "serve that page on any address, but only to these", NULL,
     false},
    {"advertise", "HOST:PORT,...", "where clients reach this vault: writes DIR/entry.json", NULL,
     false},
    {"label", "NAME=VALUE,...", "a label in the vault's registry entry, for searching", NULL,
     false},
    {"registry", "HOST:PORT", "a registry to send the entry to", NULL, false},
    PL_SERVICE_OPTS,
    {NULL, NULL, NULL, NULL, false},
};

static const struct pl_service_default service_defaults[] = {
    {"dir", PL_IN_STATE, ""},
    {"config", PL_IN_ETC, "config.json"},
    {"collateral", PL_IN_ETC, "collateral"},
    {"listen", PL_NO_FOLDER, "0.0.0.0:8443"},
    {"metrics", PL_NO_FOLDER, "127.0.0.1:9443"},
    {NULL, PL_NO_FOLDER, NULL},
};
static const struct pl_service_info info = {"pleiad-vaultd", "a Pleiad vault", "vaultd.conf",
                                            service_defaults};

/* Each worker locks memory, and half of the limit is left to the rest of the vault. */
static unsigned default_workers(void)
{
    enum { FEWEST = 2 };
    const unsigned n = pl_threads_fitting(1, 2 * (size_t)WORKER_ARENA_BYTES);
    return n < FEWEST ? FEWEST : n < WORKERS_MAX ? n : WORKERS_MAX;
}

static bool read_options(struct options *o)
{
    bool ok = true;
    *o = (struct options){
        .dir = pl_daemon_opt(opts, "dir"),
        .listen = pl_daemon_opt(opts, "listen"),
        .tee = pl_daemon_opt(opts, "tee"),
        .config = pl_daemon_opt(opts, "config"),
        .operator_id = pl_daemon_opt(opts, "operator"),
        .erase = pl_daemon_opt(opts, "erase"),
        .restore = pl_daemon_opt(opts, "restore"),
        .collateral = pl_daemon_opt(opts, "collateral"),
        .metrics = pl_daemon_opt(opts, "metrics"),
        .advertise = pl_daemon_opt(opts, "advertise"),
        .label = pl_daemon_opt(opts, "label"),
        .registry = pl_daemon_opt(opts, "registry"),
        .system = pl_daemon_opt(opts, "system") != NULL,
        .insecure_sealing = pl_daemon_opt(opts, "insecure-sealing") != NULL,
        .workers = pl_daemon_opt(opts, "workers")
                       ? (unsigned)pl_daemon_number(opts, "workers", 1, WORKERS_MAX, &ok)
                       : default_workers(),
        .allowed_rate = (unsigned)pl_daemon_number(opts, "allowed-rate", 10, RATE_MAX, &ok),
        .rate = (unsigned)pl_daemon_number(opts, "rate", 100, RATE_MAX, &ok),
        .work_rate = (unsigned)pl_daemon_number(opts, "work-rate", 64, RATE_MAX, &ok),
        .snapshot_every = pl_daemon_number(opts, "snapshot-every", 16, 1000000000, &ok),
        .reseal_days = (unsigned)pl_daemon_number(opts, "reseal-every", 1, 36500, &ok),
    };
    return ok && pl_metrics_allow(pl_daemon_opt(opts, "metrics-from"));
}

static bool is_digest(const char *text)
{
    uint8_t digest[PL_SHA256_BYTES];
    return pl_unhex(digest, sizeof(digest), pl_span_str(text)) == PL_OK;
}

static bool has_tee(const char *name)
{
    struct pl_span item;
    for (const char *rest = pl_tee_names(); pl_text_item(&item, &rest, ", ");)
        if (item.n && pl_span_is(item, name))
            return true;
    return false;
}

static bool check_options(const struct options *o)
{
    if (o->tee && !has_tee(o->tee))
        return pl_service_refuse("tee", "this build has no such TEE; --version lists its TEEs");
    if (o->operator_id && !is_digest(o->operator_id))
        return pl_service_refuse("operator", "write the 64 digits of `pleiad vault operator`");
    if (o->erase && !is_digest(o->erase))
        return pl_service_refuse("erase", "write all 64 digits of the vault's id");
    return true;
}

static pl_err serve(struct vaultd *vd)
{
    pthread_mutex_lock(&vd->quote_mutex); /* a roster from a witness may already renew the leaf */
    const struct pl_server_config cfg = {
        .address = vd->opt.listen,
        .workers = vd->opt.workers,
        .tls = vd->leaf.ctx,
        .handler = &vaultd_handler,
        .arg = vd,
        .names_protocol = true,
        .large_path = route_path(serve_new_roster),
        .requests_per_s = vd->opt.rate,
        .requests_burst = vd->opt.rate / 5,
        .pace_ms = PACE_MS,
        .allowed_per_s = vd->opt.allowed_rate,
        .work_per_s = vd->opt.work_rate,
    };
    pl_err e = confirm_start(vd);
    if (e == PL_OK)
        e = pl_server_start(&vd->server, &cfg);
    pthread_mutex_unlock(&vd->quote_mutex);
    if (e != PL_OK) {
        pl_event_error("listen", vd->opt.listen, e);
        return e;
    }
    if (vd->opt.metrics)
        e = pl_metrics_start(vd->opt.metrics, vaultd_metrics, vd);
    if (e != PL_OK)
        pl_event_error("metrics", vd->opt.metrics, e);
    return e;
}

static void say_ready(const struct vaultd *vd)
{
    char id[65], root[65], log[LOG_KEY_TEXT];
    heads_key(vd, log);
    pl_hex(id, PL_ARR(vd->self.vault_id));
    pl_hex(root, PL_ARR(vd->config_root));
    pl_event(PL_LOG_INFO, "ready", "vault_id", id, "state", vd->config ? "serving" : "unborn",
             "config_root", root, "log_key", log, "port", pl_num(pl_server_port(vd->server)), "tee",
             pl_tee_self(vd->tee)->tee, "version", PL_VERSION, NULL);
    pl_notify(vd->config ? "STATUS=Serving" : "STATUS=Waiting for its first configuration");
}

/* Connections from now on use the newest certificate. Is it another? */
static bool use_leaf(struct vaultd *vd)
{
    pthread_mutex_lock(&vd->quote_mutex);
    bool changed = vd->leaf_changed;
    vd->leaf_changed = false;
    if (changed)
        pl_server_set_tls(vd->server, vd->leaf.ctx);
    pthread_mutex_unlock(&vd->quote_mutex);
    return changed;
}

static void take_new_leaf(struct vaultd *vd)
{
    uint64_t n;
    if (read(vd->wake_fd, &n, sizeof(n)) < 0)
        return;
    bool changed = use_leaf(vd);
    if (changed)
        pl_event(PL_LOG_INFO, "leaf-renewed", NULL);
    if (!vd->open)
        return;
    advertise_upkeep(vd);
    if (changed && advertise_renew(vd) != PL_OK)
        pl_event(PL_LOG_WARN, "entry", "what", "retrying with the next certificate", NULL);
}

/* A vault that is retired stays a witness of the others until somebody says that they need none. */
static pl_err go_over(struct vaultd *vd)
{
    char id[65];
    pl_hex(id, PL_ARR(vd->self.vault_id));
    if (!pl_vault_retires(vd->vault, vd->next)) {
        vd->again = true;
        return vaultd_succeed(vd);
    }
    vd->retired = vd->opt.erase && strcmp(vd->opt.erase, id) == 0;
    if (!vd->retired && !vd->retires)
        pl_event(PL_LOG_WARN, "retires", "vault_id", id, "text",
                 "it serves no keys but is still a witness; once the other vaults have the new "
                 "configuration, start it with --erase and its id",
                 NULL);
    pl_notify("STATUS=Retired; only a witness for the other vaults");
    vd->retires = true;
    return vd->retired ? vaultd_retire(vd) : PL_OK;
}

/* For all requests, once witnesses agree. */
static pl_err open_up(struct vaultd *vd)
{
    if (vd->open || witnesses_cosigned(vd) == 0)
        return PL_OK;
    if (vd->next) /* they saw the entry that says so: it is older than that of this start */
        return go_over(vd);
    collateral_log(vd);
    PL_TRY(evidence_start(vd));
    use_leaf(vd);
    PL_TRY(history_start(vd));
    PL_TRY(generator_start(vd));
    atomic_store(&vd->open, true);
    job_queue_wake(&vd->history); /* for the parts of the root */
    PL_TRY(advertise_start(vd));
    say_ready(vd);
    return PL_OK;
}

static bool is_over(const struct vaultd *vd)
{
    return vd->again || vd->delivered || vd->retired || vd->witnesses.over;
}

/* Until a signal to end. A failure of poll itself ends the vault too: it could not be stopped
 * otherwise. Before witnesses agree it only is one itself: all may have started at once.
 */
static pl_err loop(struct vaultd *vd, int signals)
{
    const int64_t trust_ms = pl_library_os() ? TRUST_WITHOUT_SIGHUP_MS : TRUST_MS;
    int64_t upkeep_at = pl_clock_mono_ms() + UPKEEP_MS, trust_at = upkeep_at + trust_ms;
    vd->snapshot_at_ms = upkeep_at + SNAPSHOT_MS;
    struct pollfd fds[] = {{.fd = signals, .events = POLLIN},
                           {.fd = pl_server_fd(vd->server), .events = POLLIN},
                           {.fd = vd->wake_fd, .events = POLLIN}};
    for (;;) {
        PL_TRY(open_up(vd));
        if (is_over(vd))
            return PL_OK;
        int64_t left = upkeep_at - pl_clock_mono_ms();
        if (pl_daemon_poll(fds, 3, left) < 0)
            return PL_OK;
        if (fds[0].revents && pl_daemon_ends(signals))
            return PL_OK;
        if (fds[0].revents)
            vaultd_reload(vd);
        if (fds[0].revents || pl_clock_mono_ms() >= trust_at) {
            if (vd->config && vd->opt.collateral)
                pl_daemon_trust(&vd->trust, vd->crypto, vd->opt.collateral, vaultd_now(vd));
            collateral_log(vd);
            trust_at = pl_clock_mono_ms() + trust_ms;
        }
        if (fds[1].revents)
            pl_server_accept(vd->server);
        if (fds[2].revents)
            take_new_leaf(vd);
        if (pl_clock_mono_ms() >= upkeep_at) {
            upkeep(vd);
            upkeep_at = pl_clock_mono_ms() + UPKEEP_MS;
        }
    }
}

/* A service manager must not repeat a start that only an operator can fix. Each start of an older
 * copy would also lengthen its log. */
static int exit_status(const struct vaultd *vd, pl_err e)
{
    if (vd->opt.system && (vd->witnesses.lost || pl_err_code(e) == PL_E_CONFIG_OPERATOR_NEEDED))
        return EX_CONFIG;
    return e != PL_OK || vd->witnesses.over ? 1 : vd->again || vd->delivered ? EX_TEMPFAIL : 0;
}

static int run(struct vaultd *vd, int signals)
{
    vd->signals = signals;
    pl_err e = vaultd_start(vd);
    if (e == PL_OK)
        e = evidence_leaf(vd);
    if (e == PL_OK)
        e = generation_start(vd);
    if (e == PL_OK) {
        e = lines_start(vd);
        e = e == PL_OK ? witnesses_start(vd) : e;
        if (e != PL_OK)
            pl_event_error("witnesses", NULL, e);
    }
    if (e == PL_OK)
        e = serve(vd);
    if (e == PL_OK) {
        /* Ready before the witnesses answer: they may be vaults that are started after this one. */
        pl_notify("READY=1\nSTATUS=Waiting for witnesses");
        e = loop(vd, signals);
        pl_notify("STOPPING=1");
        pl_event(PL_LOG_INFO, "stopping", NULL);
    }
    pl_metrics_stop();
    pl_server_stop(vd->server, STOP_GRACE_MS);
    vd->server = NULL;
    upkeep_end(vd);
    confirm_stop(vd);
    witnesses_stop(vd);
    advertise_stop(vd);
    evidence_stop(vd);
    job_queue_stop(&vd->history);
    job_queue_stop(&vd->generator);
    lines_stop(vd);
    verdicts_free(vd);
    vaultd_stop(vd);
    return !vd->opened && pl_err_code(e) == PL_E_NET_CANCELLED ? 0 : exit_status(vd, e);
}

int main(int argc, char **argv)
{
    static struct vaultd vd = {.wake_fd = -1};
    if (argc == 2 && strcmp(argv[1], "--version") == 0)
        return printf("pleiad-vaultd %s (TEE: %s)\n", PL_VERSION, pl_tee_names()) < 0;
    int done = pl_service_args(opts, &info, argc, argv);
    if (done >= 0)
        return done;
    if (!read_options(&vd.opt))
        return 2;
    if (pl_daemon_opt(opts, "check"))
        return check_options(&vd.opt) ? pl_service_check(opts) : 2;
    umask(077);
    int signals = pl_daemon_signals();
    if (signals < 0) {
        fprintf(stderr, "pleiad-vaultd: cannot create a signal descriptor\n");
        return 1;
    }
    pthread_mutex_init(&vd.mutex, NULL);
    pthread_mutex_init(&vd.roster_mutex, NULL);
    pthread_mutex_init(&vd.tee_mutex, NULL);
    sem_init(&vd.files, 0, 1);
    pthread_mutex_init(&vd.quote_mutex, NULL);
    pthread_mutex_init(&vd.verdict_mutex, NULL);
    pthread_mutex_init(&vd.wake_mutex, NULL);
    pthread_mutex_init(&vd.restore.mutex, NULL);
    pthread_mutex_init(&vd.advert.mutex, NULL);
    pthread_mutex_init(&vd.heads.mutex, NULL);
    pthread_mutex_init(&vd.parts.mutex, NULL);
    pthread_mutex_init(&vd.history.mutex, NULL);
    pthread_cond_init(&vd.history.cond, NULL);
    pthread_mutex_init(&vd.generator.mutex, NULL);
    pthread_cond_init(&vd.generator.cond, NULL);
    return run(&vd, signals);
}
