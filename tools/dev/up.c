/* Bringing a constellation up. Everything is kept, so that a second `up` is a reboot of it all. */
#include "platform/platform.h"
#include "tools/config.h"
#include "tools/dev/dev.h"

#include <errno.h>
#include <netinet/in.h>
#include <poll.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>
#include <sys/stat.h>
#include <unistd.h>

#define READY_FD_TEXT "9"
_Static_assert(TOOL_READY_FD == 9, "as in READY_FD_TEXT");

enum { LISTED_MS = 20 };

void tool_dev_pid(char out[static PATH_MAX], const struct dev *d, const char *kind, unsigned i)
{
    tool_path(out, &d->h, "run/%s-%u.pid", kind, i);
}

pl_err tool_dev_folder(struct dev *d, const char *name)
{
    char path[PATH_MAX];
    tool_path(path, &d->h, "%s", name);
    if (mkdir(path, 0700) != 0 && errno != EEXIST)
        return tool_dev_about(d, path, pl_file_err(errno));
    return PL_OK;
}

static pl_err program(struct dev *d, char out[static PATH_MAX], const char *name)
{
    return tool_dev_about(d, name, tool_program(out, name));
}

/* ---- keys and the authority ---- */

static pl_err authority(struct dev *d)
{
    char dir[PATH_MAX], simd[PATH_MAX], log[PATH_MAX];
    tool_path(dir, &d->h, "authority");
    tool_path(log, &d->h, "log/authority.log");
    if (tool_exists(dir))
        return PL_OK;
    PL_TRY(program(d, simd, "pleiad-simd"));
    const char *argv[] = {simd, "--new-authority", dir, NULL};
    return tool_dev_run(d, argv, NULL, log);
}

static pl_err key(struct dev *d, const char *name)
{
    char path[PATH_MAX];
    tool_path(path, &d->h, "%s", name);
    return tool_exists(path) ? PL_OK : tool_dev_about(d, path, tool_key_new(path));
}

/* ---- machines and vaults ---- */

static pl_err machine(struct dev *d, unsigned i)
{
    char dir[PATH_MAX], name[32], authority_dir[PATH_MAX], log[PATH_MAX], pid[PATH_MAX],
        simd[PATH_MAX];
    tool_dev_pid(pid, d, "machine", i);
    if (tool_proc_find(pid).pid)
        return PL_OK;
    snprintf(name, sizeof(name), "machine-%u", i);
    PL_TRY(tool_dev_folder(d, name));
    tool_path(dir, &d->h, "%s", name);
    tool_path(authority_dir, &d->h, "authority");
    tool_path(log, &d->h, "log/%s.log", name);
    PL_TRY(program(d, simd, "pleiad-simd"));
    const char *argv[] = {simd,          "--dir",      dir,           "--authority",
                          authority_dir, "--ready-fd", READY_FD_TEXT, NULL};
    const struct tool_proc_start how = {
        .argv = argv, .log = log, .pid_file = pid, .ready_fd = true};
    return tool_dev_start(d, &d->started[TOOL_DEV_MACHINE][i], &how);
}

/* What runs as vault i, or as the registry: the genuine one, or what a `program-NAME` in the folder
 * says. */
static pl_err chosen_program(struct dev *d, const char *name, const char *genuine,
                             char out[static PATH_MAX])
{
    char path[PATH_MAX];
    struct pl_wr w PL_CLEANUP(pl_wr_free) = {0};
    tool_path(path, &d->h, "program-%s", name);
    if (!tool_exists(path))
        return program(d, out, genuine);
    PL_TRY(tool_dev_about(d, path, tool_read(&w, path, PATH_MAX - 1)));
    memcpy(out, w.p, w.n + 1);
    return PL_OK;
}

static pl_err vault_program(struct dev *d, unsigned i, char out[static PATH_MAX])
{
    char name[16], path[PATH_MAX];
    snprintf(name, sizeof(name), "%u", i);
    tool_path(path, &d->h, "program-%u", i);
    return chosen_program(d, tool_exists(path) ? name : "vault", "pleiad-vaultd-sim", out);
}

/* Whether the port is free. If so, a closed connection keeps it in TIME_WAIT for a minute. During
 * that time another folder's probe fails, but a daemon, which sets SO_REUSEADDR, can listen. */
static bool reserve_port(unsigned port)
{
    const struct sockaddr_in a = {.sin_family = AF_INET,
                                  .sin_port = htons((uint16_t)port),
                                  .sin_addr = {htonl(INADDR_LOOPBACK)}};
    const int on = 1;
    const int listener = socket(AF_INET, SOCK_STREAM | SOCK_CLOEXEC, 0);
    if (listener < 0)
        return false;
    const bool is_free = bind(listener, (const struct sockaddr *)&a, sizeof(a)) == 0 &&
                         setsockopt(listener, SOL_SOCKET, SO_REUSEADDR, &on, sizeof(on)) == 0 &&
                         listen(listener, 1) == 0;
    const int client = is_free ? socket(AF_INET, SOCK_STREAM | SOCK_CLOEXEC, 0) : -1;
    if (client >= 0 && connect(client, (const struct sockaddr *)&a, sizeof(a)) == 0) {
        const int accepted = accept4(listener, NULL, NULL, SOCK_CLOEXEC);
        if (accepted >= 0)
            close(accepted); /* the side that closes first enters TIME_WAIT */
    }
    if (client >= 0)
        close(client);
    close(listener);
    return is_free;
}

/* An address of its own from then on: below the ports that outgoing connections take, so that it is
 * free each time. One after the other: a vault that waits for its birth does not hold its port. */
static pl_err choose_endpoint(struct dev *d, char *at, size_t size)
{
    if (d->port == 0) {
        PL_TRY(pl_entropy(&d->port, sizeof(d->port)));
        d->port = 20000u + d->port % 10000u;
    }
    for (unsigned tries = 0; *at == '\0'; tries++) {
        PL_REQUIRE(tries < 100, NET_SYSTEM);
        if (reserve_port(++d->port))
            snprintf(at, size, "127.0.0.1:%u", d->port);
    }
    return PL_OK;
}

/* At the address that it had before, if it ever ran. */
static pl_err registry(struct dev *d)
{
    char registryd[PATH_MAX], db[PATH_MAX], collateral[PATH_MAX], root[PATH_MAX], log[PATH_MAX],
        pid[PATH_MAX], path[PATH_MAX];
    tool_dev_pid(pid, d, "registry", 0);
    if (tool_proc_find(pid).pid)
        return PL_OK;
    PL_TRY(chosen_program(d, "registry", "pleiad-registryd", registryd));
    PL_TRY(tool_dev_folder(d, "registryd"));
    tool_path(db, &d->h, "registryd/entries.db");
    tool_path(collateral, &d->h, "authority/collateral");
    tool_path(root, &d->h, "authority/root.pem");
    tool_path(log, &d->h, "log/registry.log");
    PL_TRY(tool_dev_about(d, log, choose_endpoint(d, d->registry, sizeof(d->registry))));
    const char *argv[] = {registryd, "--db",      db,  "--collateral", collateral,  "--dev-root",
                          root,      "--workers", "1", "--listen",     d->registry, NULL};
    const struct tool_proc_start how = {.argv = argv, .log = log, .pid_file = pid};
    PL_TRY(tool_dev_start(d, &d->started[TOOL_DEV_REGISTRY][0], &how));
    tool_path(path, &d->h, "registry");
    return tool_dev_about(d, path,
                          pl_file_write(path, pl_span_str(d->registry), 0600, PL_FILE_REPLACE));
}

static pl_err find_operator(struct dev *d)
{
    PL_TRY(tool_operator(d->operator_id, &d->h, NULL, d->failed));
    /* In a reference deployment that was founded with sealed vaults, successors are sealed too. */
    char marker[PATH_MAX];
    tool_path(marker, &d->h, "sealed");
    const bool asked = tool_takes(d->t, "sealed") && tool_flag(d->t, "sealed");
    if (asked && d->founds)
        PL_TRY(pl_file_write(marker, PL_LIT("\n"), 0644, PL_FILE_REPLACE));
    const bool sealed =
        !d->team || asked || (tool_nth_if_taken(d->t, "replace", 0) && tool_exists(marker));
    return sealed ? PL_OK : tool_operator_unlockable(d->operator_id);
}

/* Starts the vault of machine i under a service, which restarts it for a new configuration. */
static pl_err run_vault(struct dev *d, unsigned i, bool configured)
{
    char self[PATH_MAX], vaultd[PATH_MAX], sock[PATH_MAX], dir[PATH_MAX], config[PATH_MAX],
        collateral[PATH_MAX], log[PATH_MAX], pid[PATH_MAX], service[PATH_MAX];
    struct tool_vault *v = &d->v[i - 1];
    const bool is_empty = !configured && d->role[i] != TOOL_DEV_MEMBER;
    PL_TRY(is_empty && !*d->operator_id ? find_operator(d) : PL_OK);
    tool_dev_pid(service, d, "service", i);
    tool_dev_pid(pid, d, "vault", i);
    tool_path(sock, &d->h, "machine-%u/simd.sock", i);
    tool_path(dir, &d->h, "vault-%u", i);
    tool_path(log, &d->h, "log/vault-%u.log", i);
    tool_path(config, &d->h, "config.json");
    tool_path(collateral, &d->h, "authority/collateral");
    PL_TRY(program(d, self, "pleiad"));
    PL_TRY(vault_program(d, i, vaultd));
    PL_TRY(tool_dev_about(d, log, choose_endpoint(d, v->endpoint, sizeof(v->endpoint))));
    const char *argv[] = {self,
                          "sim",
                          "run",
                          "--tee",
                          pl_sim_tees[d->tee[i]].format,
                          "--as",
                          "vault",
                          "--socket",
                          sock,
                          "--restart",
                          pid,
                          "--",
                          vaultd,
                          "--dir",
                          dir,
                          "--listen",
                          v->endpoint,
                          "--workers",
                          "1",
                          "--collateral",
                          collateral,
                          "--advertise",
                          v->endpoint,
                          "--registry",
                          d->registry,
                          configured ? "--config"
                          : is_empty ? "--operator"
                                     : NULL,
                          configured ? config : d->operator_id,
                          NULL};
    const struct tool_proc_start how = {
        .argv = argv, .log = log, .pid_file = service, .vault_id = v->id};
    PL_TRY(tool_dev_record_running(d, i));
    pl_err e = tool_dev_start(d, &d->started[TOOL_DEV_VAULT][i], &how);
    const bool unsealed = e == PL_OK ? tool_dev_was_locked(d, i)
                                     : strcmp(d->reason_code, pl_code_name(PL_E_ROOT_SEAL)) == 0;
    unsigned stopped = 0;
    if (!unsealed || (tool_dev_has_updates(d) && !is_empty))
        return e;
    PL_TRY(tool_dev_stop(d, TOOL_DEV_VAULT, i, &stopped));
    /* After an update no machine reseals, so a spare starts over. */
    PL_TRY(tool_dev_has_updates(d) ? tool_dev_remove(d, strrchr(dir, '/') + 1)
                                   : tool_dev_reseal(d, i));
    return tool_dev_start(d, &d->started[TOOL_DEV_VAULT][i], &how);
}

/* A team's vault keeps its configuration itself, and a sole owner's reads config.json. */
static pl_err restart_vault(struct dev *d, unsigned i)
{
    return run_vault(d, i, !d->team && d->role[i] == TOOL_DEV_MEMBER);
}

pl_err tool_dev_start_new(struct dev *d, enum tool_dev_role role, bool configured)
{
    for (unsigned i = 1; i <= d->n; i++) {
        if (!tool_dev_is(d, i, role) || *d->v[i - 1].id)
            continue;
        tool_progress(d->t, "starting vaults", i, d->n);
        PL_TRY(run_vault(d, i, configured));
    }
    return tool_dev_hosts_write(d);
}

/* ---- the programs ---- */

static pl_err measure_programs(struct dev *d)
{
    char path[PATH_MAX];
    for (unsigned i = 1; i <= d->n; i++) {
        struct tool_dev_build *genuine = &d->genuine[d->tee[i]];
        if (!*genuine->profile) {
            PL_TRY(vault_program(d, 0, path));
            PL_TRY(tool_dev_measure(d, genuine, path, d->tee[i]));
        }
        d->build[i] = *genuine;
        tool_path(path, &d->h, "program-%u", i);
        if (d->dropped[i] || !tool_exists(path))
            continue;
        d->build[i].chosen = true;
        PL_TRY(vault_program(d, i, path));
        PL_TRY(tool_dev_measure(d, &d->build[i], path, d->tee[i]));
    }
    return PL_OK;
}

/* ---- listed ---- */

static unsigned listed(const struct dev *d, const struct pl_registry_list *l)
{
    unsigned n = 0;
    for (unsigned i = 0; i < d->n; i++)
        for (size_t k = 0; tool_dev_is(d, i + 1, TOOL_DEV_MEMBER) && k < l->n; k++) {
            char id[65];
            pl_hex(id, PL_ARR(l->entry[k].place.vault_id));
            /* The entry of an earlier start stays listed if that vault was killed. */
            const struct tool_dev_build *build = &d->build[i + 1];
            const bool outdated =
                *build->resealed_from && !tool_dev_is_build(d, i + 1, l->entry[k].measurement);
            n += strcmp(id, d->v[i].id) == 0 && !outdated && !tool_dev_is_starting(d, i + 1);
        }
    return n;
}

/* Starts the vaults in this role that have run before. */
static pl_err vaults(struct dev *d, enum tool_dev_role role)
{
    for (unsigned i = 1; i <= d->n; i++) {
        if (!tool_dev_is(d, i, role) || !*d->v[i - 1].id || tool_dev_is_running(d, i))
            continue;
        tool_progress(d->t, "starting vaults", i, d->n);
        PL_TRY(tool_dev_may_restart(d, i));
        PL_TRY(restart_vault(d, i));
    }
    return PL_OK;
}

enum { LISTING_MS = 20000 }; /* they have read their logs by then, and a locked one never serves */

/* Vaults list themselves once they serve. */
pl_err tool_dev_await_members(struct dev *d)
{
    char log[PATH_MAX];
    struct pl_app *app PL_CLEANUP(tool_app_close) = NULL;
    const struct pl_registry_order o = {.url = d->registry};
    int64_t until = pl_clock_mono_ms() + LISTING_MS;
    tool_path(log, &d->h, "log/registry.log");
    PL_TRY(tool_dev_about(d, log, tool_reader(&app, &d->h)));
    unsigned members = 0;
    for (unsigned i = 1; i <= d->n; i++)
        members += tool_dev_is(d, i, TOOL_DEV_MEMBER);
    for (unsigned n = 0; pl_clock_mono_ms() < until;) {
        struct pl_registry_list l;
        tool_progress(d->t, "waiting for the registry", n, members);
        pl_err e = pl_registry_read(app, &o, &l);
        if (e != PL_OK)
            return tool_dev_registry_failed(d, log, e);
        n = listed(d, &l);
        pl_registry_free(&l);
        if (n == members)
            return PL_OK;
        PL_TRY(vaults(d, TOOL_DEV_MEMBER));
        (void)poll(NULL, 0, LISTED_MS);
    }
    snprintf(d->reason, sizeof(d->reason), "not every vault was listed at the registry in time");
    return tool_dev_about(d, log, PL_FAIL(DEV_START));
}

/* ---- all of it ---- */

static pl_err keys(struct dev *d)
{
    PL_TRY(authority(d));
    PL_TRY(d->team ? PL_OK : key(d, "operator.pem"));
    return tool_dev_about(d, d->h.dir, tool_owner_ensure(&d->h));
}

static bool has_locked_vault(const struct dev *d)
{
    unsigned i = 1;
    while (i <= d->n && !tool_dev_was_locked(d, i))
        i++;
    if (i <= d->n)
        tool_note(d->t, "vault-%u has started locked; see `pleiad constellation status`", i);
    return i <= d->n;
}

/* An interrupted command may have started a vault without listing it. A vault tells its id and
 * address only when it starts. */
static pl_err stop_unlisted(struct dev *d)
{
    unsigned stopped = 0;
    for (unsigned i = 1; i <= TOOL_DEV_VAULTS_MAX; i++)
        PL_TRY(*d->v[i - 1].id ? PL_OK : tool_dev_stop(d, TOOL_DEV_VAULT, i, &stopped));
    return PL_OK;
}

static pl_err start_existing(struct dev *d)
{
    PL_TRY(stop_unlisted(d));
    for (unsigned i = 0; i <= d->n; i++) { /* 0: the apps' */
        tool_progress(d->t, "starting machines", i, d->n);
        if (!d->dropped[i])
            PL_TRY(machine(d, i));
    }
    PL_TRY(registry(d));
    return vaults(d, TOOL_DEV_MEMBER);
}

static pl_err start_spares(struct dev *d)
{
    PL_TRY(vaults(d, TOOL_DEV_SPARE));
    return tool_dev_start_new(d, TOOL_DEV_SPARE, false);
}

static int start_all(struct dev *d)
{
    int code = tool_dev_report(d, start_existing(d));
    if (code >= 0)
        return code;
    /* If every member is lost, the spares wait for a restore. */
    if (tool_dev_members(d) && (!has_locked_vault(d) || d->members_change))
        code = tool_dev_is_updating(d) /* the roster has to keep both builds */
                   ? tool_dev_report(d, tool_dev_await_members(d))
                   : tool_dev_change(d);
    if (code < 0)
        code = tool_dev_team_complete(d);
    if (code < 0)
        code = tool_dev_report(d, tool_dev_team_maintain(d));
    return code < 0 ? tool_dev_report(d, start_spares(d)) : code;
}

pl_err tool_dev_start_vaults(struct dev *d, const bool chosen[static TOOL_DEV_VAULTS_MAX + 1])
{
    PL_TRY(measure_programs(d));
    for (unsigned i = 1; i <= d->n; i++) {
        PL_TRY(chosen[i] ? machine(d, i) : PL_OK);
        PL_TRY(chosen[i] ? restart_vault(d, i) : PL_OK);
    }
    return PL_OK;
}

pl_err tool_dev_lose(struct dev *d, const bool chosen[static TOOL_DEV_VAULTS_MAX + 1])
{
    bool spare[TOOL_DEV_VAULTS_MAX + 1] = {false};
    for (unsigned i = 1; i <= TOOL_DEV_VAULTS_MAX; i++) {
        if (!chosen[i])
            continue;
        PL_REQUIRE(d->n < TOOL_DEV_VAULTS_MAX, DEV_LIST);
        const unsigned next = d->replaced_by[i] = ++d->n;
        d->dropped[i] = spare[next] = true;
        d->role[next] = TOOL_DEV_SPARE;
        memcpy(d->v[next - 1].endpoint, d->v[i - 1].endpoint, sizeof(d->v->endpoint));
    }
    PL_TRY(tool_dev_dropped_write(d));
    PL_TRY(tool_dev_stop_dropped(d));
    PL_TRY(tool_dev_start_vaults(d, spare));
    return tool_dev_hosts_write(d);
}

static pl_err prepare(struct dev *d)
{
    PL_TRY(keys(d));
    PL_TRY(measure_programs(d));
    PL_TRY(tool_dev_record_builds(d));
    if (tool_dev_is_updating(d) && d->members_change)
        return tool_dev_about(d, "an update is unfinished", PL_FAIL(UNLOCK_UNSAFE));
    return tool_dev_has_updates(d) ? PL_OK : tool_dev_stop_outdated(d);
}

int tool_dev_up(struct dev *d)
{
    const pl_err e = tool_dev_folder(d, "log");
    int code = tool_dev_report(d, e == PL_OK ? tool_dev_folder(d, "run") : e);
    if (code < 0)
        code = tool_dev_team_found(d);
    if (code < 0)
        code = tool_dev_report(d, prepare(d));
    if (code < 0)
        code = start_all(d);
    if (code < 0)
        code = tool_dev_report(d, tool_dev_team_start(d));
    if (code >= 0)
        tool_dev_stop_started(d);
    return code;
}
