#include "witnessd.h"

#include <stdio.h>
#include <sys/stat.h>
#include <unistd.h>

static struct pl_dopt opts[] = {
    {"dir", "DIR", "the folder for its key and latest checkpoints; created at the first start",
     NULL, true},
    {"logs", "FILE",
     "the logs whose checkpoints it cosigns, one on each line, as name+id+key [ORIGIN]", NULL,
     true},
    {"name", "NAME", "at the first start: the name of its key, such as witness.example/w1", NULL,
     false},
    {"listen", "HOST:PORT", "numeric address to serve on", "127.0.0.1:8445", false},
    {"rate", "N", "the most requests a second from one address", "1000", false},
    {"workers", "N", "the number of server threads", "4", false},
    {"metrics", "HOST:PORT", "loopback address of the metrics page", NULL, false},
    PL_SERVICE_OPTS,
    {NULL, NULL, NULL, NULL, false},
};

static const struct pl_service_default service_defaults[] = {
    {"dir", PL_IN_STATE, ""},
    {"logs", PL_IN_ETC, "logs"},
    {"listen", PL_NO_FOLDER, "0.0.0.0:8445"},
    {"metrics", PL_NO_FOLDER, "127.0.0.1:9445"},
    {NULL, PL_NO_FOLDER, NULL},
};
static const struct pl_service_info info = {"pleiad-witnessd",
                                            "a witness that cosigns append-only logs",
                                            "witnessd.conf", service_defaults};

static struct witnessd daemon_state = {.logs_lock = PTHREAD_RWLOCK_INITIALIZER};

/* ---- whose logs ------------------------------------------------------------------------------ */

static pl_err read_logs(struct pl_crypto *c, struct witness_logs **out)
{
    unsigned line;
    char what[4200];
    const char *path = pl_daemon_opt(opts, "logs");
    if (!daemon_state.logs || daemon_state.logs->n == 0) /* a new service has no list yet */
        path = pl_service_absent(path) ? "/dev/null" : path;
    pl_err e = logs_read(out, c, path, &line);
    snprintf(what, sizeof(what), line ? "%s, line %u" : "%s", path, line);
    if (e != PL_OK)
        pl_event_error("logs", what, e);
    return e;
}

/* What was read before goes on until the file is good again. */
static void renew_logs(struct witnessd *d, struct pl_crypto *c)
{
    struct witness_logs *fresh, *old = d->logs;
    if (read_logs(c, &fresh) != PL_OK)
        return;
    if (pl_span_eq(pl_wr_span(&fresh->text), pl_wr_span(&old->text))) {
        logs_free(fresh);
        return;
    }
    pthread_rwlock_wrlock(&d->logs_lock);
    d->logs = fresh;
    pthread_rwlock_unlock(&d->logs_lock);
    logs_free(old);
    pl_event(PL_LOG_INFO, "logs-renewed", "keys", pl_num(fresh->n), NULL);
}

/* ---- upkeep, metrics ------------------------------------------------------------------------- */

static void look_at_clock(const struct witnessd *d)
{
    int64_t now_s;
    uint64_t newest_s = atomic_load(&d->newest_s);
    if (pl_clock_wall(&now_s) == PL_OK && now_s > 0 &&
        (uint64_t)now_s + WITNESS_CLOCK_BEHIND_S < newest_s)
        pl_event(PL_LOG_WARN, "clock-behind", "seconds", pl_num(newest_s - (uint64_t)now_s), "what",
                 "an earlier cosignature has a later timestamp; check the clock", NULL);
}

static void upkeep(void *arg, struct pl_crypto *c)
{
    renew_logs(arg, c);
    look_at_clock(arg);
}

static void write_metrics(void *arg, struct pl_wr *w)
{
    struct witnessd *d = arg;
    pl_metric(w, "pleiad_witness_cosigned_total", "counter", "checkpoints cosigned",
              atomic_load(&d->cosigned));
    pl_metric(w, "pleiad_witness_refused_total", "counter", "checkpoints refused",
              atomic_load(&d->refused));
    pl_metric_disk(w, pl_daemon_opt(opts, "dir"));
}

/* ---- start ----------------------------------------------------------------------------------- */

static struct pl_service service = {
    .name = "pleiad witness",
    .http1 = true,
    .handler = &witnessd_handler,
    .upkeep = upkeep,
    .write_metrics = write_metrics,
    .arg = &daemon_state,
};

static pl_err fail(const char *event, const char *what, pl_err e)
{
    pl_event_error(event, what, e);
    return e;
}

/* A new system service names its key after the host, unless it is given a name. */
static const char *key_name(bool first)
{
    static char host[WITNESS_NAME_MAX + 1];
    const char *name = pl_daemon_opt(opts, "name");
    if (name || !first || !pl_daemon_opt(opts, "system"))
        return name;
    return gethostname(host, sizeof(host) - 1) == 0 ? host : NULL;
}

static pl_err open_state(struct witnessd *d, struct pl_crypto *c)
{
    uint64_t newest_s;
    const char *dir = pl_daemon_opt(opts, "dir");
    pl_err e = heads_open(&d->heads, dir);
    if (e != PL_OK)
        return fail("directory", dir, e);
    e = self_open(&d->self, c, dir, key_name(d->heads.empty), d->heads.empty);
    if (e != PL_OK)
        return fail("key", "witness.key", e);
    e = heads_check(&d->heads, c, &d->self.key, &newest_s);
    atomic_store(&d->newest_s, newest_s);
    return e == PL_OK ? e : fail("heads", d->heads.bad, e);
}

static pl_err run(struct witnessd *d, struct pl_crypto *c, int signals)
{
    char key[WITNESS_NAME_MAX + 64];
    struct pl_wr w = pl_wr_fixed(key, sizeof(key));
    PL_TRY(open_state(d, c));
    PL_TRY(read_logs(c, &d->logs));
    look_at_clock(d);
    PL_TRY(pl_service_start(&service, c));
    pl_note_key_write(&w, &d->self.key);
    pl_wr_u8(&w, 0);
    pl_event(PL_LOG_INFO, "ready", "port", pl_num(pl_server_port(service.server)), "key", key,
             "first", d->heads.empty ? "yes" : "no", "keys", pl_num(d->logs->n), "version",
             PL_VERSION, NULL);
    pl_service_run(&service, c, signals);
    pl_event(PL_LOG_INFO, "stopping", NULL);
    return PL_OK;
}

int main(int argc, char **argv)
{
    struct witnessd *d = &daemon_state;
    struct pl_crypto *c = NULL;
    int done = pl_service_args(opts, &info, argc, argv);
    if (done >= 0)
        return done;
    if (!pl_service_options(&service, opts))
        return 2;
    if (pl_daemon_opt(opts, "check"))
        return pl_service_check(opts);
    umask(077);
    int signals = pl_daemon_signals();
    pl_err e = signals < 0 ? PL_FAIL(DAEMON_START) : pl_process_harden();
    if (e == PL_OK)
        e = pl_crypto_new(&c);
    if (e == PL_OK)
        e = run(d, c, signals);
    else
        pl_event_error("start", NULL, e);
    pl_service_stop(&service);
    self_close(&d->self);
    heads_close(&d->heads);
    logs_free(d->logs);
    pl_crypto_free(c);
    return e == PL_OK ? 0 : 1;
}
