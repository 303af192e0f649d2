/* pleiad dev: a constellation of simulated machines on this one, and a registry, for development
 * and tests. */
#include "tools/dev/dev.h"
#include "platform/input/input.h"
#include "platform/platform.h"
#include "policy/jwt.h"
#include "tools/cli/screen.h"
#include "tools/team/team.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

enum { FOLDER_MAX = 3000 }; /* bytes of its path, which leaves room for the files in it */
enum { VAULTS = 4, REPORT_MAX = 256 * 1024, ISSUERS_MAX = 64 * 1024 };

static void end(struct dev **d)
{
    if (*d)
        pl_crypto_free((*d)->c);
    free(*d);
    *d = NULL;
}

static pl_err open_dev(struct dev **out, struct tool *t, bool make, int *fd)
{
    struct dev *d = *out = calloc(1, sizeof(*d));
    PL_REQUIRE(d, NO_MEMORY);
    d->t = t;
    snprintf(d->failed, sizeof(d->failed), "%s", tool_home_name(t));
    PL_TRY(tool_home(&d->h, t, make));
    PL_REQUIRE(strlen(d->h.dir) <= FOLDER_MAX, SOCKET_PATH);
    PL_TRY(tool_home_lock(fd, &d->h));
    pl_err e = tool_dev_members_read(d);
    if (pl_err_code(e) == PL_E_FILE_MISSING && make)
        e = PL_OK;
    else if (pl_err_code(e) == PL_E_FILE_MISSING)
        e = PL_FAIL(DEV_NONE);
    PL_TRY(e);
    d->team = pl_team_is_folder(d->h.dir);
    tool_dev_follow(d);
    PL_TRY(tool_registry_read(&d->h, d->registry));
    PL_TRY(tool_dev_tees_read(d));
    return pl_crypto_new(&d->c);
}

/* ---- what is shown ---- */

static pid_t running(const struct dev *d, const char *kind, unsigned i)
{
    char path[PATH_MAX];
    tool_dev_pid(path, d, kind, i);
    return tool_proc_find(path).pid;
}

static void machine_json(const struct dev *d, struct pl_jw *j, unsigned i)
{
    pl_jw_open(j, '{');
    pl_jw_put_u64(j, "number", i);
    pl_jw_put_text(j, "vault_id", d->v[i - 1].id);
    pl_jw_put_text(j, "endpoint", d->v[i - 1].endpoint);
    pl_jw_put_text(j, "tee", pl_sim_tees[d->tee[i <= TOOL_DEV_VAULTS_MAX ? i : 0]].name);
    pl_jw_put_i64(j, "vault_pid", running(d, "vault", i));
    pl_jw_put_i64(j, "machine_pid", running(d, "machine", i));
    if (i <= TOOL_DEV_VAULTS_MAX && *d->build[i].resealed_from)
        pl_jw_put_text(j, "resealed_from", d->build[i].resealed_from);
    pl_jw_close(j, '}');
}

static void machines_json(const struct dev *d, struct pl_jw *j, const char *name, bool spare)
{
    pl_jw_put_open(j, name, '[');
    for (unsigned i = 1; i <= d->n; i++)
        if (!d->dropped[i] && (d->role[i] == TOOL_DEV_SPARE) == spare)
            machine_json(d, j, i);
    pl_jw_close(j, ']');
}

static pl_err show_json(const struct dev *d)
{
    struct pl_wr w PL_CLEANUP(pl_wr_free) = pl_wr_heap(REPORT_MAX);
    struct pl_jw j = pl_jw(&w);
    pl_jw_open(&j, '{');
    pl_jw_put_text(&j, "dir", d->h.dir);
    pl_jw_put_open(&j, "registry", '{');
    pl_jw_put_text(&j, "endpoint", d->registry);
    pl_jw_put_i64(&j, "pid", running(d, "registry", 0));
    pl_jw_close(&j, '}');
    machines_json(d, &j, "vaults", false);
    machines_json(d, &j, "spares", true);
    pl_jw_close(&j, '}');
    PL_TRY(pl_wr_end(&w));
    return tool_json(d->t, pl_wr_span(&w));
}

static void process_cell(const struct dev *d, struct tool_table *tab, const char *kind, unsigned i)
{
    pid_t pid = running(d, kind, i);
    if (pid)
        tool_cellf(tab, "running, pid %d", (int)pid);
    else
        tool_cell(tab, "not running");
}

static pl_err show(const struct dev *d)
{
    static const char *const heads[] = {"NAME", "ID", "ENDPOINT", "PROCESS", "MACHINE"};
    if (d->t->json)
        return show_json(d);
    struct tool_table tab = tool_table(5, heads);
    for (unsigned i = 1; i <= d->n; i++) {
        if (d->dropped[i])
            continue;
        tool_cellf(&tab, "vault-%u%s", i, d->role[i] == TOOL_DEV_SPARE ? " (spare)" : "");
        tool_cellf(&tab, "%.16s", d->v[i - 1].id);
        tool_cell(&tab, d->v[i - 1].endpoint);
        process_cell(d, &tab, "vault", i);
        process_cell(d, &tab, "machine", i);
    }
    tool_cell(&tab, "registry");
    tool_cell(&tab, "");
    tool_cell(&tab, d->registry);
    process_cell(d, &tab, "registry", 0);
    tool_cell(&tab, "");
    return tool_table_print(d->t, &tab);
}

/* ---- the verbs ---- */

/* --program I=FILE: remembered in the folder, for this and every later start. */
static pl_err programs(struct dev *d)
{
    const char *value;
    for (unsigned i = 0; (value = tool_nth(d->t, "program", i)); i++) {
        char *end, path[PATH_MAX], real[PATH_MAX], name[16] = "registry";
        unsigned long at = strtoul(value, &end, 10);
        snprintf(d->failed, sizeof(d->failed), "--program %s", value);
        if (strncmp(value, "registry=", 9) == 0) {
            end = strchr(value, '=');
        } else {
            PL_REQUIRE(at >= 1 && at <= d->n && *end == '=', DEV_PROGRAM);
            snprintf(name, sizeof(name), "%lu", at);
        }
        PL_REQUIRE(realpath(end + 1, real), DEV_PROGRAM);
        tool_path(path, &d->h, "program-%s", name);
        PL_TRY(pl_file_write(path, pl_span_str(real), 0600, PL_FILE_REPLACE));
    }
    return PL_OK;
}

/* Refuses a mistake before the folder keeps a copy, which every later start would read. */
static pl_err check_issuers(struct dev *d, const char *file, struct pl_span text)
{
    struct pl_wr canonical PL_CLEANUP(pl_wr_free) = pl_wr_heap(text.n + 1);
    struct pl_issuers all = {0};
    char pointer[PL_JSON_POINTER_MAX];
    struct pl_json j;
    PL_TRY(pl_input_json_check(text, file));
    PL_TRY(pl_input_json_strict(text, file));
    pl_wr_bytes(&canonical, text);
    pl_input_canonical(&canonical);
    PL_TRY(pl_wr_end(&canonical));
    pl_json_init(&j, pl_wr_span(&canonical));
    pl_issuers_read(&j, d->c, &all);
    pl_issuers_free(&all);
    const pl_err e = pl_json_end(&j);
    if (e == PL_OK)
        return e;
    pl_json_pointer(&j, pointer, sizeof(pointer));
    return pl_input_blame_at(e, file, text, pointer, "");
}

/* --issuers FILE: of the configuration that the vaults are born under, so at the first start only.
 */
static pl_err issuers(struct dev *d)
{
    const char *file = tool_text(d->t, "issuers");
    char path[PATH_MAX];
    struct pl_wr text PL_CLEANUP(pl_wr_free) = {0};
    if (!file)
        return PL_OK;
    snprintf(d->failed, sizeof(d->failed), "--issuers %s", file);
    tool_path(path, &d->h, "config.json");
    PL_REQUIRE(!tool_exists(path), CONFIG_BORN);
    PL_TRY(tool_read(&text, file, ISSUERS_MAX));
    if (text.n)
        PL_TRY(check_issuers(d, file, pl_wr_span(&text)));
    tool_path(path, &d->h, "issuers.json");
    return pl_file_write(path, pl_wr_span(&text), 0600, PL_FILE_REPLACE);
}

/* --label, --witnesses: likewise of the configuration (tool_dev_up). */
static pl_err of_birth(struct dev *d)
{
    char path[PATH_MAX];
    const char *first = tool_nth(d->t, "label", 0);
    bool witnesses = tool_flag(d->t, "witnesses");
    tool_path(path, &d->h, "config.json");
    snprintf(d->failed, sizeof(d->failed), first ? "--label %s" : "--witnesses", first);
    PL_REQUIRE(!(first || witnesses) || !tool_exists(path), CONFIG_BORN);
    return PL_OK;
}

static void tell_resealed(const struct dev *d)
{
    unsigned n = 0;
    for (unsigned i = 1; i <= d->n; i++)
        n += *d->build[i].resealed_from != '\0';
    if (n && !d->t->json)
        printf("\nMoved %u vault%s from another build to this one, with all keys.\n"
               "Descriptors stay valid. Anchors that pin the build must be written again: "
               "pleiad identity anchor\n",
               n, n == 1 ? "" : "s");
}

/* The text of DEV_START speaks of a timeout, so the program's own reason replaces it. */
int tool_dev_report(const struct dev *d, pl_err e)
{
    if (e == PL_OK)
        return -1;
    tool_progress_end(d->t);
    if (pl_err_code(e) != PL_E_DEV_START || !*d->reason)
        return tool_fail(d->t, d->failed, e);
    tool_note(d->t, "%s: %s [%s]", d->failed, d->reason, pl_code_name(PL_E_DEV_START));
    return tool_exit_of(PL_E_DEV_START);
}

static pl_err keep_settings(struct dev *d)
{
    PL_TRY(programs(d));
    PL_TRY(issuers(d));
    PL_TRY(of_birth(d));
    return tool_dev_about(d, d->h.dir, tool_defaults_write(&d->h, d->t));
}

/* A folder may list more vaults than a struct dev has builds for. */
static int refuse_too_many(const struct dev *d)
{
    return tool_fail_with(d->t, d->h.dir, PL_FAIL(DEV_LIST), "a folder runs at most %d vaults",
                          (int)TOOL_DEV_VAULTS_MAX);
}

static int choose_spares(struct dev *d)
{
    const unsigned spares = (unsigned)tool_number(d->t, "spare", 0);
    if (d->n + spares > TOOL_DEV_VAULTS_MAX)
        return tool_usage(d->t, "a folder runs at most %d vaults", (int)TOOL_DEV_VAULTS_MAX);
    for (unsigned i = 0; i < spares; i++)
        d->role[++d->n] = TOOL_DEV_SPARE;
    return 0;
}

static int choose_vaults(struct dev *d)
{
    struct tool *t = d->t;
    if (d->n == 0 && d->team && tool_dev_lists_vaults(d))
        return tool_usage(t,
                          "the team's vaults were not started from %s; name their folder with "
                          "--dir, or change them with pleiad constellation",
                          d->h.dir);
    unsigned want = (unsigned)tool_number(t, "vaults", d->n ? d->n : VAULTS);
    if (d->n && want != d->n)
        return tool_usage(t, "there are %u vaults in %s already; use another --dir", d->n,
                          d->h.dir);
    if (want > TOOL_DEV_VAULTS_MAX)
        return refuse_too_many(d);
    d->n = want + (unsigned)tool_number(t, "add", 0);
    if (d->n > TOOL_DEV_VAULTS_MAX)
        return tool_usage(t, "a folder runs at most %d vaults", (int)TOOL_DEV_VAULTS_MAX);
    int code = tool_dev_members_choose(d);
    if (code == 0 && tool_defaults_check(t, tool_dev_members(d)) >= 0)
        code = TOOL_USAGE;
    if (code == 0)
        code = choose_spares(d);
    if (code == 0)
        code = tool_dev_tees_choose(d);
    return code ? code : -1;
}

/* Spares are listed, because their addresses are needed next. */
static bool is_brief(const struct dev *d)
{
    return tool_is_brief(d->t) && !tool_number(d->t, "spare", 0) && tool_dev_members(d);
}

static void show_briefly(const struct dev *d)
{
    const unsigned n = tool_dev_members(d);
    tool_line_end(tool_line(0),
                  "%u simulated vault%s running; simulated hardware protects no real secret.", n,
                  n == 1 ? " is" : "s are");
    if (d->founds)
        tool_line_end(tool_line(0),
                      "You are ann, one of three administrators of the team acme. Ben and Cy have "
                      "folders in %s.",
                      tool_home_name(d->t));
    tell_resealed(d);
}

static int up(struct tool *t)
{
    struct dev *d PL_CLEANUP(end) = NULL;
    int fd PL_CLEANUP(pl_fd_cleanup) = -1;
    pl_err e = open_dev(&d, t, true, &fd);
    if (e != PL_OK)
        return tool_fail(t, d ? d->failed : NULL, e);
    int code = tool_dev_team_choose(d);
    if (code < 0)
        code = choose_vaults(d);
    if (code < 0)
        code = tool_dev_report(d, keep_settings(d));
    if (code < 0)
        code = tool_dev_report(d, tool_dev_team_begin(d));
    if (code < 0)
        code = tool_dev_up(d);
    tool_progress_end(t);
    if (code >= 0)
        return code;
    if (is_brief(d)) {
        show_briefly(d);
        return TOOL_DONE;
    }
    e = show(d);
    if (e != PL_OK)
        return tool_fail(t, "standard output", e);
    tell_resealed(d);
    if (!t->json)
        tool_dev_team_print(d);
    if (!t->json)
        printf(
            "\n%sSimulated hardware: nothing here protects a real secret.%s\nKeys, vault list and "
            "vault profile: %s\nRegistry: pleiad vault list --registry %s\nRun an app on a "
            "simulated machine: pleiad sim run --as NAME -- CMD\nStop: pleiad dev down --dir %s\n",
            tool_tint(t, TOOL_WARN), tool_tint(t, TOOL_PLAIN), d->h.dir, d->registry,
            tool_home_name(t));
    return TOOL_DONE;
}

static int status(struct tool *t)
{
    struct dev *d PL_CLEANUP(end) = NULL;
    int fd PL_CLEANUP(pl_fd_cleanup) = -1;
    pl_err e = open_dev(&d, t, false, &fd);
    if (pl_err_code(e) == PL_E_DEV_NONE)
        return tool_fail_with(
            t, tool_home_name(t), e,
            "there is no development constellation here; create one with `pleiad dev up`");
    if (e != PL_OK)
        return tool_fail(t, d ? d->failed : NULL, e);
    bool all = running(d, "registry", 0);
    for (unsigned i = 1; i <= d->n; i++)
        all = all && (d->dropped[i] || d->role[i] == TOOL_DEV_SPARE || running(d, "vault", i));
    e = show(d);
    if (e != PL_OK)
        return tool_fail(t, "standard output", e);
    return all ? TOOL_DONE : TOOL_UNREACHABLE;
}

static int down(struct tool *t)
{
    struct dev *d PL_CLEANUP(end) = NULL;
    int fd PL_CLEANUP(pl_fd_cleanup) = -1;
    unsigned stopped = 0;
    pl_err e = open_dev(&d, t, false, &fd);
    /* Where it never came fully up there is no list; its processes have pid files all the same. */
    if (e != PL_OK && !(pl_err_code(e) == PL_E_DEV_NONE && d && *d->h.dir))
        return tool_fail(t, d ? d->failed : NULL, e);
    tool_dev_team_stop(d);
    e = tool_dev_stop_all(d, &stopped);
    if (e != PL_OK)
        return tool_fail(t, d->failed, e);
    if (t->json)
        printf("{\"stopped\":%u}\n", stopped);
    else
        printf("%u process%s ended; keys and vaults are kept in %s\n", stopped,
               stopped == 1 ? "" : "es", d->h.dir);
    return TOOL_DONE;
}

static int build(struct tool *t)
{
    struct dev *d PL_CLEANUP(end) = NULL;
    struct pl_wr profiles PL_CLEANUP(pl_wr_free) = {0};
    int fd PL_CLEANUP(pl_fd_cleanup) = -1;
    pl_err e = open_dev(&d, t, false, &fd);
    if (e == PL_OK && d->n > TOOL_DEV_VAULTS_MAX)
        return refuse_too_many(d);
    if (e == PL_OK && !d->team)
        return tool_usage(t, "only a team's vaults survive an update; begin with pleiad team init");
    if (e == PL_OK)
        e = tool_dev_build(d, &profiles);
    if (e == PL_OK)
        e = tool_dev_about(d, "standard output", pl_fd_write(STDOUT_FILENO, pl_wr_span(&profiles)));
    return e == PL_OK ? TOOL_DONE : d ? tool_dev_report(d, e) : tool_fail(t, NULL, e);
}

static unsigned vault_named(const struct dev *d, const char *name)
{
    for (unsigned i = 1; i <= d->n; i++) {
        char number[16];
        snprintf(number, sizeof(number), "%u", i);
        if (!d->dropped[i] &&
            (strcmp(name, number) == 0 || strcmp(name, d->v[i - 1].endpoint) == 0))
            return i;
    }
    return 0;
}

static int change_hosts(struct tool *t, bool loses)
{
    struct dev *d PL_CLEANUP(end) = NULL;
    int fd PL_CLEANUP(pl_fd_cleanup) = -1;
    bool chosen[TOOL_DEV_VAULTS_MAX + 1] = {false};
    pl_err e = open_dev(&d, t, false, &fd);
    if (e != PL_OK)
        return tool_fail(t, d ? d->failed : NULL, e);
    if (d->n > TOOL_DEV_VAULTS_MAX)
        return refuse_too_many(d);
    if (loses && !d->team)
        return tool_usage(t, "only a team restores lost vaults; use `pleiad dev up --replace`");
    if (!loses && !tool_dev_has_updates(d))
        return tool_usage(t, "there is no new build; make one with pleiad dev build");
    for (unsigned i = 0; i < t->n_args; i++) {
        chosen[vault_named(d, t->args[i])] = true;
        if (chosen[0])
            return tool_usage(t, "%s: no vault has this number or address", t->args[i]);
    }
    e = loses ? tool_dev_lose(d, chosen) : tool_dev_update(d, chosen);
    if (e == PL_OK && loses)
        e = show(d);
    return e == PL_OK ? TOOL_DONE : tool_dev_report(d, e);
}

static int update(struct tool *t) { return change_hosts(t, false); }

static int lose(struct tool *t) { return change_hosts(t, true); }

static const struct tool_opt build_opts[] = {
    TOOL_HOME_OPT,
    {.name = "program",
     .arg = TOOL_FILE,
     .meta = "FILE",
     .help = "use this program (default: a copy of pleiad-vaultd-sim with another measurement)"},
    {0},
};
static const struct tool_opt up_opts[] = {
    TOOL_HOME_OPT,
    {.name = "team",
     .arg = TOOL_FLAG,
     .help = "found a team with witnesses, custodians and agents (the default in a new folder)"},
    {.name = "sole-owner",
     .arg = TOOL_FLAG,
     .help = "at the first start: give the vaults a sole owner instead of a team"},
    {.name = "no-maintainer",
     .arg = TOOL_FLAG,
     .help = "do not run the team's maintainer, until --team is given without this option"},
    {.name = "vaults",
     .letter = 'n',
     .arg = TOOL_NUMBER,
     .meta = "N",
     .min = 1,
     .max = TOOL_DEV_VAULTS_MAX,
     .help = "the number of vaults, each on its own simulated machine (default 4)"},
    {.name = "add",
     .arg = TOOL_NUMBER,
     .meta = "N",
     .min = 1,
     .max = TOOL_DEV_VAULTS_MAX,
     .help = "add this many vaults; --program gives them another build"},
    {.name = "spare",
     .arg = TOOL_NUMBER,
     .meta = "N",
     .min = 1,
     .max = TOOL_DEV_VAULTS_MAX,
     .help = "start this many empty vaults, for `pleiad constellation add`"},
    {.name = "drop",
     .arg = TOOL_TEXT,
     .meta = "I",
     .repeats = true,
     .help = "stop vault I for good and remove it from the vault list"},
    {.name = "replace",
     .arg = TOOL_TEXT,
     .meta = "I",
     .repeats = true,
     .help = "destroy vault I and its machine, and add an empty vault as its successor"},
    {.name = "successor",
     .arg = TOOL_TEXT,
     .meta = "I=J",
     .repeats = true,
     .help = "drop vault I, whose keys were handed over to vault J"},
    TOOL_DEFAULT_REPLICAS_OPT,
    TOOL_DEFAULT_THRESHOLD_OPT,
    {.name = "tee",
     .arg = TOOL_TEXT,
     .meta = "LIST",
     .help = "at the first start: the vaults' TEEs in turn, from sgx, tdx, snp and nitro (default "
             "sgx)"},
    {.name = "program",
     .arg = TOOL_TEXT,
     .meta = "I=FILE",
     .repeats = true,
     .help =
         "run this program as vault I, or as the registry (registry=FILE), to test another build"},
    {.name = "label",
     .arg = TOOL_TEXT,
     .meta = "NAME=VALUE",
     .repeats = true,
     .help = "at the first start: a vault label that policies can require"},
    {.name = "witnesses",
     .arg = TOOL_FLAG,
     .help = "at the first start: make the vaults cosign each other's logs, to detect rollback"},
    {.name = "sealed",
     .arg = TOOL_FLAG,
     .help = "give a team new vaults that neither peers nor custodians can open"},
    TOOL_SIGN_WITH_OPT,
    {.name = "issuers",
     .arg = TOOL_FILE,
     .meta = "FILE",
     .help =
         "at the first start: the OpenID Connect issuers that the vaults trust, with their keys"},
    {0},
};
static const struct tool_opt dir_opts[] = {TOOL_HOME_OPT, {0}};

const struct tool_cmd tool_dev[] = {
    {.verb = "up",
     .summary = "found a team on simulated machines, or restart those of the folder",
     .args = "",
     .opts = up_opts,
     .example = "pleiad dev up",
     .run = up},
    {.verb = "build",
     .summary = "make a new build for a team's vaults, and print its profiles",
     .args = "",
     .opts = build_opts,
     .example = "pleiad dev build > next.profile",
     .run = build},
    {.verb = "update",
     .summary = "reboot these vaults into the new build, as an update of their hosts would",
     .args = "VAULT...",
     .min_args = 1,
     .max_args = TOOL_DEV_VAULTS_MAX,
     .opts = dir_opts,
     .example = "pleiad dev update 2",
     .run = update},
    {.verb = "lose",
     .summary = "destroy these vaults of a team, and start empty ones at their addresses",
     .args = "VAULT...",
     .min_args = 1,
     .max_args = TOOL_DEV_VAULTS_MAX,
     .opts = dir_opts,
     .example = "pleiad dev lose 1 2 3 4",
     .run = lose},
    {.verb = "status",
     .summary = "show the vaults, registry and processes; exit 3 if one is not running",
     .args = "",
     .opts = dir_opts,
     .example = "pleiad dev status",
     .run = status},
    {.verb = "down",
     .summary = "stop the processes, and keep the keys and vaults",
     .args = "",
     .opts = dir_opts,
     .example = "pleiad dev down",
     .run = down},
    {0},
};
