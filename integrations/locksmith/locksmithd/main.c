/* pleiad-locksmithd: collects shards inside an enclave, and then serves derived keys. */
#include "integrations/locksmith/locksmithd/locksmithd.h"

#include <errno.h>
#include <signal.h>
#include <string.h>
#include <sys/prctl.h>
#include <sys/stat.h>
#include <unistd.h>

struct daemon {
    const struct pl_dopt *opts;
    struct pl_locked locked;
    struct locksmith *l;
    struct listeners fds;
    struct pl_ls_address address;
    const char *socket_path; /* set once this process has created the socket */
};

static void daemon_free(struct daemon *d)
{
    if (d->socket_path)
        (void)unlink(d->socket_path);
    pl_ls_close(&d->fds.shards);
    pl_ls_close(&d->fds.more_shards);
    pl_ls_close(&d->fds.keys);
    pl_ls_close(&d->fds.signals);
    if (d->l) {
        pl_ls_bundle_free(&d->l->bundle);
        pl_tee_close(d->l->tee);
    }
    pl_locked_unmap(&d->locked);
}

/* If the TEE measured a file of this name, those bytes are used instead of the path. */
static pl_err read_input(struct pl_wr *out, struct pl_tee_device *tee, const char *path)
{
    struct pl_tee_files files PL_CLEANUP(pl_tee_files_free) = {0};
    const char *slash = strrchr(path, '/');
    PL_TRY(pl_tee_measured(tee, &files));
    struct pl_span measured = pl_tee_file(&files, slash ? slash + 1 : path);
    return measured.p ? pl_ls_normalize(out, measured)
                      : pl_ls_read_text(out, path, PL_LIMIT_BUNDLE_BYTES);
}

static pl_err load_bundle(struct locksmith *l, const char *path)
{
    struct pl_wr text PL_CLEANUP(pl_wr_free) = {0};
    PL_TRY(read_input(&text, l->tee, path));
    PL_TRY(pl_ls_bundle_parse(&l->bundle, pl_wr_span(&text)));
    l->unlock.bundle = l->rotation.bundle = l->bundle;
    l->remaining = l->bundle->threshold;
    return PL_OK;
}

static pl_err refresh_holders(struct locksmith *l, const char *path)
{
    struct pl_wr text PL_CLEANUP(pl_wr_free) = {0};
    PL_TRY(read_input(&text, l->tee, path));
    return pl_ls_holders_refresh(&l->bundle->holders, pl_wr_span(&text));
}

static void warn_of_defects(const struct pl_ls_holders *holders)
{
    int64_t now_s = pl_clock_about(0).latest_s;
    for (size_t i = 0; i < holders->n; i++) {
        const char *defect = pl_ls_holder_defect(holders->at[i], now_s);
        if (defect)
            pl_event(PL_LOG_WARN, "holder-certificate", "holder", holders->at[i]->name, "text",
                     defect, NULL);
    }
}

/* Removes a socket that a daemon left behind when it was killed. */
static void remove_stale(const char *path)
{
    int fd PL_CLEANUP(pl_ls_close) = -1;
    struct stat st;
    if (lstat(path, &st) == 0 && S_ISSOCK(st.st_mode) && pl_ls_connect_unix(&fd, path) != PL_OK &&
        errno == ECONNREFUSED)
        (void)unlink(path);
}

static pl_err listen_for_keys(struct daemon *d, const char *path)
{
    bool shared = false;
    for (size_t i = 0; i < d->l->grants; i++)
        shared |= d->l->grant[i].uid != geteuid();
    remove_stale(path);
    mode_t before = umask(shared ? 0111 : 0177);
    pl_err e = pl_ls_listen_unix(&d->fds.keys, path);
    umask(before);
    PL_TRY(e);
    d->socket_path = path;
    return PL_OK;
}

static pl_err listen_for_shards(struct daemon *d, const char *address)
{
    PL_TRY(pl_ls_address_parse(&d->address, address));
    return pl_ls_listen(&d->fds.shards, &d->address);
}

/* The kernel also gives this port to outgoing connections, so the daemon starts without it. */
static void listen_for_caution(struct daemon *d)
{
    static const char text[] = "0.0.0.0:" PL_LS_CAUTION_PORT;
    struct pl_ls_address address;
    if (pl_ls_address_parse(&address, text) == PL_OK &&
        pl_ls_listen(&d->fds.more_shards, &address) == PL_OK)
        return;
    pl_ls_close(&d->fds.more_shards);
    pl_event(PL_LOG_WARN, "not-listening", "address", text, NULL);
}

static pl_err load(struct daemon *d)
{
    const char *bundle = pl_daemon_opt(d->opts, "bundle"), *allow = pl_daemon_opt(d->opts, "allow");
    const char *refresh = pl_daemon_opt(d->opts, "refresh");
    PL_TRY(pl_locked_map(&d->locked, sizeof(*d->l)));
    d->l = (struct locksmith *)(void *)d->locked.base;
    PL_TRY(keys_allow(d->l, PL_LS_QUORUM_PATH));
    if (allow)
        PL_TRY(PL_LS_EXPLAIN(keys_allow(d->l, allow), "--allow"));
    PL_TRY(pl_tee_open(&d->l->tee, pl_daemon_opt(d->opts, "tee")));
    PL_TRY(pl_process_harden()); /* after the TEE has measured this process */
    PL_TRY(pl_ls_protect_memory());
    PL_TRY(PL_LS_EXPLAIN(load_bundle(d->l, bundle), "%s", bundle));
    if (refresh)
        PL_TRY(PL_LS_EXPLAIN(refresh_holders(d->l, refresh), "%s", refresh));
    warn_of_defects(&d->l->bundle->holders);
    return PL_OK;
}

static pl_err run(const struct pl_dopt *opts)
{
    struct daemon d PL_CLEANUP(daemon_free) = {.opts = opts, .fds = {-1, -1, -1, -1}};
    const char *given = pl_daemon_opt(opts, "listen"), *path = pl_daemon_opt(opts, "socket");
    const char *address = given ? given : "0.0.0.0:" PL_LS_PORT;
    char listening[PL_LS_ADDRESS_TEXT];
    PL_TRY(load(&d));
    d.fds.signals = pl_daemon_signals();
    PL_REQUIRE(d.fds.signals >= 0, NET_SYSTEM);
    PL_TRY(PL_LS_EXPLAIN(listen_for_shards(&d, address), "%s", address));
    if (!given)
        listen_for_caution(&d);
    PL_TRY(PL_LS_EXPLAIN(listen_for_keys(&d, path), "%s", path));
    pl_ls_address_format(listening, &d.address);
    pl_event(PL_LOG_INFO, "ready", "listen", listening, "socket", path, "tee",
             pl_tee_self(d.l->tee)->tee, "public_key", d.l->bundle->fingerprint, "holders",
             pl_num(d.l->bundle->holders.n), NULL);
    return server_run(d.l, &d.fds);
}

int main(int argc, char **argv)
{
    struct pl_dopt opts[] = {
        {"bundle", "FILE", "the quorum bundle", "/etc/caution/bundle.json", false},
        {"listen", "ADDRESS",
         "for shards: HOST:PORT or vsock:any:PORT; without it, ports " PL_LS_PORT
         " and " PL_LS_CAUTION_PORT,
         NULL, false},
        {"socket", "PATH", "the Unix socket for key derivation", PL_LS_KEY_SOCKET, false},
        {"allow", "PATH[=UID],...", "further derivation paths, and who may use each", NULL, false},
        {"refresh", "FILE", "newer copies of the holders' certificates", NULL, false},
        {"tee", "NAME", "the TEE back end; without it, the first that is present", NULL, false},
        {"parent", "PID", "exit when this parent process does", "0", false},
        {0},
    };
    bool ok = true;
    int code = pl_daemon_options(opts, "pleiad-locksmithd",
                                 "collects shards from their holders and derives keys", argc, argv);
    if (code >= 0)
        return code;
    pid_t parent = (pid_t)pl_daemon_number(opts, "parent", 0, INT32_MAX, &ok);
    if (!ok)
        return 2;
    if (parent && (prctl(PR_SET_PDEATHSIG, (unsigned long)SIGTERM) != 0 || getppid() != parent)) {
        pl_event(PL_LOG_ERROR, "failed", "text", "--parent does not name the parent process", NULL);
        return 1;
    }
    pl_err e = run(opts);
    if (e != PL_OK)
        pl_event(PL_LOG_ERROR, "failed", "code", pl_code_name(pl_err_code(e)), "text",
                 pl_ls_message(e), NULL);
    return e == PL_OK ? 0 : 1;
}
