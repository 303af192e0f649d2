/* Bringing a constellation up. Everything is kept, so that a second `up` is a reboot of it all. */
#include "platform/platform.h"
#include "policy/config.h"
#include "tools/config.h"
#include "tools/constellation/constellation.h"
#include "tools/dev.h"
#include "tools/team/team.h"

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

enum { PROFILE_MAX = 64 * 1024, LISTED_MS = 20 };

void tool_dev_pid(char out[static PATH_MAX], const struct dev *d, const char *kind, unsigned i)
{
    tool_path(out, &d->h, "run/%s-%u.pid", kind, i);
}

static pl_err folder(struct dev *d, const char *name)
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
    PL_TRY(folder(d, name));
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
    PL_TRY(folder(d, "registryd"));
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

/* The vault of machine i. Without a configuration it only shows its evidence. */
static pl_err run_vault(struct dev *d, unsigned i, bool configured)
{
    char self[PATH_MAX], vaultd[PATH_MAX], sock[PATH_MAX], dir[PATH_MAX], config[PATH_MAX],
        collateral[PATH_MAX], log[PATH_MAX], pid[PATH_MAX];
    struct tool_vault *v = &d->v[i - 1];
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
                          configured ? "--config" : "--operator",
                          configured ? config : d->operator_id,
                          NULL};
    const struct tool_proc_start how = {
        .argv = argv, .log = log, .pid_file = pid, .vault_id = v->id};
    PL_TRY(tool_dev_record_running(d, i));
    pl_err e = tool_dev_start(d, &d->started[TOOL_DEV_VAULT][i], &how);
    const bool unsealed = e == PL_OK ? tool_dev_was_locked(d, i)
                                     : strcmp(d->reason_code, pl_code_name(PL_E_ROOT_SEAL)) == 0;
    unsigned stopped = 0;
    if (!unsealed || tool_dev_has_updates(d))
        return e;
    PL_TRY(tool_dev_stop(d, TOOL_DEV_VAULT, i, &stopped));
    PL_TRY(tool_dev_reseal(d, i));
    return tool_dev_start(d, &d->started[TOOL_DEV_VAULT][i], &how);
}

/* ---- what the vaults must be ---- */

/* What the profiles pin, besides the program. */
struct pins {
    uint8_t root[2][32]; /* of the configuration, and of the one before while vaults change over */
    size_t roots;
    uint8_t authority_key[1][32];
};

static void pin_list(struct pl_jw *j, const char *name, const uint8_t (*digest)[32], size_t n)
{
    pl_jw_key(j, name);
    pl_jw_open(j, '[');
    for (size_t i = 0; i < n; i++)
        pl_jw_hex(j, pl_span(digest[i], 32));
    pl_jw_close(j, ']');
}

/* The profile that `sim measure` prints, with the configuration and the root of evidence pinned:
 * whoever can point an app to another development authority gains nothing by it. */
static pl_err pin(struct pl_wr *out, struct pl_span measured, const struct pins *pins)
{
    struct pl_json in;
    struct pl_span name, value;
    struct pl_jw j = pl_jw(out);
    pl_json_init(&in, measured);
    pl_jw_open(&j, '{');
    for (pl_json_object(&in); pl_json_key(&in, &name);) {
        char text[64];
        snprintf(text, sizeof(text), "%.*s", (int)name.n, (const char *)name.p);
        pl_jw_key(&j, text);
        pl_jw_raw(&j, pl_json_raw(&in, &value) ? value : pl_span_str("null"));
    }
    PL_TRY(pl_json_end(&in));
    pin_list(&j, "config_root", pins->root, pins->roots);
    pin_list(&j, "roots", pins->authority_key, 1);
    pl_jw_close(&j, '}');
    pl_wr_u8(out, '\n');
    return pl_wr_end(out);
}

static pl_err read_pins(struct dev *d, struct pins *out, struct pl_span config)
{
    pl_err e = PL_FAIL(AUTHORITY);
    struct pl_config *cfg = NULL;
    PL_TRY(pl_config_load(&cfg, d->c, config, NULL));
    memcpy(out->root[0], cfg->root, sizeof(cfg->root));
    memcpy(out->root[1], cfg->replaces, sizeof(cfg->root));
    for (size_t i = 0; i < cfg->roots.n; i++)
        if (cfg->roots.root[i].trust == PL_TRUST_DEV)
            e = pl_sha256_one(d->c, out->authority_key[0], cfg->roots.root[i].spki);
    pl_config_put(cfg);
    return e;
}

static pl_err profile(struct dev *d, const struct tool_dev_build *build, const char *name,
                      const struct pins *pins)
{
    char path[PATH_MAX];
    struct pl_wr text PL_CLEANUP(pl_wr_free) = pl_wr_heap(PROFILE_MAX);
    tool_path(path, &d->h, "%s", name);
    PL_TRY(tool_dev_about(d, path, pin(&text, pl_span_str(build->profile), pins)));
    return tool_dev_about(d, path, pl_file_write(path, pl_wr_span(&text), 0600, PL_FILE_REPLACE));
}

/* Whether the owner has accepted this profile by copying it. The copy then follows the original. */
static bool is_next_profile(const struct dev *d, const char *name)
{
    char path[PATH_MAX], next_path[PATH_MAX];
    struct pl_wr text PL_CLEANUP(pl_wr_free) = pl_wr_heap(PROFILE_MAX);
    struct pl_wr next PL_CLEANUP(pl_wr_free) = pl_wr_heap(PROFILE_MAX);
    tool_path(path, &d->h, "%s", name);
    tool_path(next_path, &d->h, "vaults-next.profile");
    return pl_file_read(&text, path, PROFILE_MAX) == PL_OK &&
           pl_file_read(&next, next_path, PROFILE_MAX) == PL_OK &&
           pl_span_eq(pl_wr_span(&text), pl_wr_span(&next));
}

/* vaults.profile is for the TEE of vault 1, and vaults-TEE.profile for each other one. In
 * `transition` they accept the previous configuration too. */
static pl_err profiles_for(struct dev *d, struct pl_span config, bool transition)
{
    char name[32];
    struct pins pins = {.roots = transition ? 2 : 1};
    PL_TRY(tool_dev_about(d, "configuration", read_pins(d, &pins, config)));
    PL_TRY(profile(d, &d->genuine[d->tee[0]], "vaults.profile", &pins));
    for (unsigned tee = 0; tee < PL_SIM_TEES; tee++) {
        snprintf(name, sizeof(name), "vaults-%s.profile", pl_sim_tees[tee].format);
        if (tee != d->tee[0] && *d->genuine[tee].profile)
            PL_TRY(profile(d, &d->genuine[tee], name, &pins));
    }
    for (unsigned i = 1; i <= d->n; i++) {
        snprintf(name, sizeof(name), "vault-%u.profile", i);
        if (!d->build[i].chosen)
            continue;
        if (is_next_profile(d, name))
            PL_TRY(profile(d, &d->build[i], "vaults-next.profile", &pins));
        PL_TRY(profile(d, &d->build[i], name, &pins));
    }
    return PL_OK;
}

static pl_err profiles(struct dev *d)
{
    char path[PATH_MAX];
    struct pl_wr config PL_CLEANUP(pl_wr_free) = {0};
    tool_path(path, &d->h, "config.json");
    PL_TRY(tool_dev_about(d, path, tool_read(&config, path, PL_CONFIG_BYTES)));
    return profiles_for(d, pl_wr_span(&config), false);
}

/* ---- the configuration ---- */

static pl_err find_operator(struct dev *d)
{
    PL_TRY(tool_operator(d->operator_id, &d->h, NULL, d->failed));
    const bool sealed = !d->team || (tool_takes(d->t, "sealed") && tool_flag(d->t, "sealed"));
    return sealed ? PL_OK : tool_operator_unlockable(d->operator_id);
}

/* A new vault starts once without one, and shows the keys that it will have as a witness. */
static pl_err ask_witness(struct dev *d, struct tool_witnesses *ws, struct pl_app *app, unsigned i)
{
    struct tool_proc *p = &d->started[TOOL_DEV_VAULT][i].proc;
    const char *endpoint = d->v[i - 1].endpoint;
    char pid[PATH_MAX];
    if (d->unconfigured[i])
        return tool_dev_about(d, endpoint, tool_witness_ask(ws, app, endpoint, false));
    tool_dev_pid(pid, d, "vault", i);
    pl_err e = run_vault(d, i, false);
    if (e == PL_OK)
        e = tool_dev_about(d, endpoint, tool_witness_ask(ws, app, endpoint, false));
    const pl_err stopped = tool_proc_stop(*p, pid);
    p->pid = 0;
    return e == PL_OK ? stopped : e;
}

/* *out_changed: they are not the vaults of `old`, which may be NULL. */
static pl_err gather_witnesses(struct dev *d, struct tool_witnesses *ws,
                               const struct pl_config *old, bool *out_changed)
{
    struct pl_app *app PL_CLEANUP(tool_app_close) = NULL;
    PL_TRY(find_operator(d));
    PL_TRY(tool_app(&app, &d->h, false));
    *out_changed = !old || old->vaults != tool_dev_members(d);
    for (unsigned i = 1; i <= d->n; i++) {
        const bool is_new = !old || (d->quorum_lost && d->unconfigured[i]);
        if (d->dropped[i] || (!is_new && tool_witness_keep(ws, old, d->v[i - 1].endpoint)))
            continue;
        *out_changed = true;
        PL_TRY(ask_witness(d, ws, app, i));
    }
    return tool_witnesses_count(ws, -1);
}

/* The owner of development vaults creates keys as `anyone`, and gets a listed owner's limit. */
#define DEV_CREATE   "\"create\":{\"allow\":[{\"kind\":\"anyone\"}],\"keys_of_anyone\":200000}"
#define DEV_ROTATING "\"vault_witnesses\":\"rotating\""

static pl_err first_config(struct dev *d, const char *path)
{
    static struct tool_witnesses ws;
    struct tool_config_files files = {.defaults = PL_LIT("{" DEV_CREATE "}")};
    struct pl_wr text PL_CLEANUP(pl_wr_free) = pl_wr_heap(PL_CONFIG_BYTES);
    bool changed;
    if (d->team)
        files.defaults = (struct pl_span){0};
    if (tool_flag(d->t, "witnesses")) {
        files.defaults =
            d->team ? PL_LIT("{" DEV_ROTATING "}") : PL_LIT("{" DEV_CREATE "," DEV_ROTATING "}");
        PL_TRY(gather_witnesses(d, &ws, NULL, &changed));
    }
    PL_TRY(tool_config_make(d->t, &d->h, &ws, &files, &text, d->failed));
    return tool_dev_about(d, path, pl_file_write(path, pl_wr_span(&text), 0600, PL_FILE_NEW));
}

/* Vaults that witness each other need a new configuration when one joins or leaves, and adopt it at
 * a restart. Those that leave keep running, as witnesses of that change. */
static pl_err next_config(struct dev *d, const char *path, const struct pl_config *old)
{
    static struct tool_witnesses ws;
    struct pl_wr text PL_CLEANUP(pl_wr_free) = pl_wr_heap(PL_CONFIG_BYTES);
    bool changed = false, freezes = false;
    struct pl_wr survivors PL_CLEANUP(pl_wr_free) = pl_wr_heap(PL_CONFIG_BYTES);
    unsigned stopped = 0;
    if (old->vaults)
        PL_TRY(gather_witnesses(d, &ws, old, &changed));
    if (!changed)
        return PL_OK;
    PL_TRY(d->quorum_lost ? tool_dev_survivors(d, &survivors) : PL_OK);
    const struct tool_config_files files = {
        .previous = old->text, .defaults = pl_wr_span(&survivors), .out_freezes = &freezes};
    PL_TRY(tool_config_make(d->t, &d->h, &ws, &files, &text, d->failed));
    /* Applications accept the new configuration before they can meet it. */
    PL_TRY(profiles_for(d, pl_wr_span(&text), !d->quorum_lost));
    PL_TRY(d->team ? tool_dev_sign_roster(d, false, pl_wr_span(&text), old->text) : PL_OK);
    PL_TRY(tool_dev_sign_list(d, false));
    memset(d->unconfigured, 0, sizeof(d->unconfigured));
    for (unsigned i = 1; i <= d->n; i++)
        if (!d->dropped[i])
            PL_TRY(tool_dev_stop(d, TOOL_DEV_VAULT, i, &stopped));
    PL_TRY(tool_dev_members_write(d));
    return tool_dev_about(d, path, pl_file_write(path, pl_wr_span(&text), 0600, PL_FILE_REPLACE));
}

static pl_err config(struct dev *d)
{
    char path[PATH_MAX];
    struct pl_config *old = NULL;
    struct pl_wr text PL_CLEANUP(pl_wr_free) = {0};
    tool_path(path, &d->h, "config.json");
    if (!tool_exists(path))
        return first_config(d, path);
    if (!d->members_change)
        return PL_OK;
    PL_TRY(tool_dev_about(d, path, tool_read(&text, path, PL_CONFIG_BYTES)));
    PL_TRY(tool_dev_about(d, path, pl_config_load(&old, d->c, pl_wr_span(&text), NULL)));
    const pl_err e = next_config(d, path, old);
    pl_config_put(old);
    return e;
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
        for (size_t k = 0; !d->dropped[i + 1] && k < l->n; k++) {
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

static pl_err vaults(struct dev *d)
{
    for (unsigned i = 1; i <= d->n; i++) {
        char pid[PATH_MAX];
        tool_dev_pid(pid, d, "vault", i);
        if (d->dropped[i] || tool_proc_find(pid).pid)
            continue;
        tool_progress(d->t, "starting vaults", i, d->n);
        PL_TRY(tool_dev_may_restart(d, i));
        PL_TRY(run_vault(d, i, true));
    }
    return PL_OK;
}

/* Vaults list themselves once they serve; a constellation is up when all have. One that ends to go
 * on under another configuration is started again. */
static pl_err all_listed(struct dev *d)
{
    char log[PATH_MAX];
    struct pl_app *app PL_CLEANUP(tool_app_close) = NULL;
    const struct pl_registry_order o = {.url = d->registry};
    int64_t until = pl_clock_mono_ms() + TOOL_READY_MS;
    tool_path(log, &d->h, "log/registry.log");
    PL_TRY(tool_dev_about(d, log, tool_app(&app, &d->h, false)));
    const unsigned members = tool_dev_members(d);
    for (unsigned n = 0; n < members && pl_clock_mono_ms() < until;) {
        struct pl_registry_list l;
        tool_progress(d->t, "waiting for the registry", n, members);
        pl_err e = pl_registry_read(app, &o, &l);
        if (e != PL_OK)
            return tool_dev_registry_failed(d, log, e);
        n = listed(d, &l);
        pl_registry_free(&l);
        if (n == members)
            return PL_OK;
        PL_TRY(vaults(d));
        (void)poll(NULL, 0, LISTED_MS);
    }
    snprintf(d->reason, sizeof(d->reason), "not every vault was listed at the registry in time");
    return tool_dev_about(d, log, PL_FAIL(DEV_START));
}

/* ---- a team's vaults ---- */

/* The vaults that exist decide on the next roster. A new one must have that roster before it can
 * adopt the configuration that it names. */
static pl_err start_for_roster(struct dev *d)
{
    PL_TRY(find_operator(d));
    for (unsigned i = 1; i <= d->n; i++) {
        char pid[PATH_MAX];
        tool_dev_pid(pid, d, "vault", i);
        if (d->dropped[i] || tool_proc_find(pid).pid)
            continue;
        d->unconfigured[i] = *d->v[i - 1].id == '\0';
        PL_TRY(run_vault(d, i, !d->unconfigured[i]));
    }
    return PL_OK;
}

/* The vaults of an adopted folder restart under a configuration that names the team. */
static pl_err hand_to_team(struct dev *d)
{
    struct pl_wr old PL_CLEANUP(pl_wr_free) = {0};
    struct pl_wr next PL_CLEANUP(pl_wr_free) = pl_wr_heap(PL_CONFIG_BYTES);
    char path[PATH_MAX];
    unsigned stopped = 0;
    tool_path(path, &d->h, "config.json");
    if (!d->team || !tool_exists(path))
        return PL_OK;
    PL_TRY(tool_dev_about(d, path, tool_read(&old, path, PL_CONFIG_BYTES)));
    const struct pl_span config = pl_json_member(pl_wr_span(&old), "config");
    if (pl_json_member(pl_json_member(config, "authority"), "team").n)
        return PL_OK;
    PL_TRY(tool_config_for_team(d->t, &d->h, pl_wr_span(&old), &next, d->failed));
    for (unsigned i = 1; i <= d->n; i++)
        PL_TRY(tool_dev_stop(d, TOOL_DEV_VAULT, i, &stopped));
    return tool_dev_about(d, path, pl_file_write(path, pl_wr_span(&next), 0600, PL_FILE_REPLACE));
}

static pl_err sign_roster(struct dev *d, bool final)
{
    char path[PATH_MAX];
    struct pl_wr text PL_CLEANUP(pl_wr_free) = {0};
    tool_path(path, &d->h, "config.json");
    PL_TRY(tool_dev_about(d, path, tool_read(&text, path, PL_CONFIG_BYTES)));
    return tool_dev_sign_roster(d, final, pl_wr_span(&text), (struct pl_span){0});
}

static pl_err await_parts(struct dev *d)
{
    struct tool_team team PL_CLEANUP(tool_team_close) = {0};
    PL_TRY(tool_team_open(&team, &d->h));
    parts_await(&team);
    return PL_OK;
}

static pl_err enrol(struct dev *d)
{
    unsigned stopped = 0;
    if (!memchr(d->unconfigured, true, sizeof(d->unconfigured)))
        return PL_OK;
    PL_TRY(profiles(d));
    PL_TRY(sign_roster(d, false));
    for (unsigned i = 1; i <= d->n; i++)
        if (d->unconfigured[i])
            PL_TRY(tool_dev_stop(d, TOOL_DEV_VAULT, i, &stopped));
    return tool_dev_members_write(d);
}

/* ---- all of it ---- */

static pl_err folders_and_keys(struct dev *d)
{
    PL_TRY(folder(d, "log"));
    PL_TRY(folder(d, "run"));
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
    for (unsigned i = 1; i <= d->n; i++)
        PL_TRY(*d->v[i - 1].id ? PL_OK : tool_dev_stop(d, TOOL_DEV_VAULT, i, &stopped));
    return PL_OK;
}

static pl_err start_all(struct dev *d)
{
    PL_TRY(stop_unlisted(d));
    for (unsigned i = 0; i <= d->n; i++) { /* 0: the apps' */
        tool_progress(d->t, "starting machines", i, d->n);
        if (!d->dropped[i])
            PL_TRY(machine(d, i));
    }
    PL_TRY(registry(d));
    PL_TRY(hand_to_team(d));
    PL_TRY(d->team ? start_for_roster(d) : PL_OK);
    const bool vaults_change =
        d->members_change || memchr(d->unconfigured, true, sizeof(d->unconfigured));
    PL_TRY(config(d));
    PL_TRY(enrol(d));
    PL_TRY(vaults(d));
    PL_TRY(tool_dev_members_write(d));
    if (has_locked_vault(d))
        return PL_OK;
    PL_TRY(all_listed(d));
    if (tool_dev_is_updating(d)) /* the roster has to keep both builds */
        return PL_OK;
    PL_TRY(profiles(d));
    PL_TRY(d->team ? sign_roster(d, true) : PL_OK);
    PL_TRY(tool_dev_sign_list(d, true));
    if (d->team && vaults_change)
        tool_team_fill_vaults(d->t, &d->h);
    PL_TRY(d->team ? await_parts(d) : PL_OK);
    return tool_dev_stop_dropped(d);
}

pl_err tool_dev_start_vaults(struct dev *d, const bool chosen[static TOOL_DEV_VAULTS_MAX + 1])
{
    PL_TRY(measure_programs(d));
    for (unsigned i = 1; i <= d->n; i++) {
        PL_TRY(chosen[i] ? machine(d, i) : PL_OK);
        PL_TRY(chosen[i] ? run_vault(d, i, true) : PL_OK);
    }
    return PL_OK;
}

pl_err tool_dev_up(struct dev *d)
{
    d->team = pl_team_is_folder(d->h.dir);
    PL_TRY(folders_and_keys(d));
    PL_TRY(measure_programs(d));
    PL_TRY(tool_dev_record_builds(d));
    if (tool_dev_is_updating(d) && d->members_change)
        return tool_dev_about(d, "an update is unfinished", PL_FAIL(UNLOCK_UNSAFE));
    PL_TRY(tool_dev_find_lost(d));
    PL_TRY(tool_dev_has_updates(d) ? PL_OK : tool_dev_stop_outdated(d));
    pl_err e = start_all(d);
    if (e != PL_OK)
        tool_dev_stop_started(d);
    return e;
}
