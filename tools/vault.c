/* pleiad vault: which vaults there are, and what their evidence says. */
#include "policy/config.h"
#include "tools/job.h"
#include "tools/config.h"
#include "tools/constellation/vault_list.h"
#include "tools/registry.h"

#include <string.h>

enum { CONFIG_MAX = PL_CONFIG_BYTES, ANSWER_MAX = 64 * 1024, LIST_MAX = 16 << 20 };

/* ---- list ---- */

static pl_err list_json(struct tool *t, const struct tool_vault *v, size_t n)
{
    struct pl_wr w PL_CLEANUP(pl_wr_free) = pl_wr_heap(ANSWER_MAX);
    struct pl_jw j = pl_jw(&w);
    pl_jw_open(&j, '[');
    for (size_t i = 0; i < n; i++) {
        pl_jw_open(&j, '{');
        pl_jw_key(&j, "endpoint");
        pl_jw_text(&j, v[i].endpoint);
        pl_jw_key(&j, "vault_id");
        pl_jw_text(&j, v[i].id);
        pl_jw_close(&j, '}');
    }
    pl_jw_close(&j, ']');
    PL_TRY(pl_wr_end(&w));
    return tool_json(t, pl_wr_span(&w));
}

/* Keeps the vaults at HOST or HOST:PORT, and returns their number. */
static size_t keep_at(struct tool_vault *v, size_t n, const char *address)
{
    const size_t length = strlen(address);
    size_t kept = 0;
    for (size_t i = 0; i < n; i++) {
        const char *at = v[i].endpoint;
        if (strncasecmp(at, address, length) == 0 && (!at[length] || at + length == strrchr(at, ':')))
            v[kept++] = v[i];
    }
    return kept;
}

static int list_own(struct tool *t, const struct tool_home *h)
{
    static const char *const heads[] = {"VAULT", "ENDPOINT"};
    struct tool_vault v[TOOL_VAULTS_MAX];
    size_t n = 0;
    pl_err e = tool_vaults_read(h, v, &n);
    if (e != PL_OK)
        return tool_fail(t, tool_home_name(t), e);
    if (t->n_args)
        n = keep_at(v, n, t->args[0]);
    if (t->n_args && n == 0)
        return tool_usage(t, "none of the folder's vaults is at %s", t->args[0]);
    if (t->json) {
        e = list_json(t, v, n);
    } else {
        struct tool_table tab = tool_table(2, heads);
        for (size_t i = 0; i < n; i++) {
            tool_cell(&tab, v[i].id);
            tool_cell(&tab, v[i].endpoint);
        }
        e = tool_table_print(t, &tab);
    }
    return e == PL_OK ? TOOL_DONE : tool_fail(t, "standard output", e);
}

static bool is_host_readable(const struct pl_registry_entry *e)
{
    return strcmp(e->tee, "tpm") == 0;
}

static void entry_json(struct pl_jw *j, const struct pl_registry_entry *e)
{
    const struct {
        const char *name, *value;
    } text[] = {{"endpoint", e->place.endpoint},
                {"tee", e->tee},
                {"memory", is_host_readable(e) ? "host_readable" : "encrypted"},
                {"measurement", e->measurement},
                {"labels", e->labels}};
    pl_jw_open(j, '{');
    pl_jw_key(j, "vault_id");
    pl_jw_hex(j, PL_ARR(e->place.vault_id));
    for (size_t i = 0; i < sizeof(text) / sizeof(*text); i++) {
        pl_jw_key(j, text[i].name);
        pl_jw_text(j, text[i].value);
    }
    pl_jw_key(j, "config_root");
    pl_jw_hex(j, PL_ARR(e->config_root));
    pl_jw_key(j, "serial");
    pl_jw_u64(j, e->serial);
    pl_jw_key(j, "not_before");
    pl_jw_time(j, e->not_before_s);
    pl_jw_key(j, "not_after");
    pl_jw_time(j, e->not_after_s);
    pl_jw_key(j, "listed");
    pl_jw_bool(j, e->listed);
    pl_jw_close(j, '}');
}

static pl_err entries_json(struct tool *t, const struct pl_registry_list *l)
{
    const struct {
        const char *name;
        size_t n;
    } count[] = {
        {"bad", l->bad}, {"expired", l->expired}, {"older", l->older}, {"other", l->other}};
    struct pl_wr w PL_CLEANUP(pl_wr_free) = pl_wr_heap(LIST_MAX);
    struct pl_jw j = pl_jw(&w);
    pl_jw_open(&j, '{');
    pl_jw_key(&j, "entries");
    pl_jw_open(&j, '[');
    for (size_t i = 0; i < l->n; i++)
        entry_json(&j, &l->entry[i]);
    pl_jw_close(&j, ']');
    for (size_t i = 0; i < sizeof(count) / sizeof(*count); i++) {
        pl_jw_key(&j, count[i].name);
        pl_jw_u64(&j, count[i].n);
    }
    pl_jw_close(&j, '}');
    PL_TRY(pl_wr_end(&w));
    return tool_json(t, pl_wr_span(&w));
}

static pl_err print_entries(const struct tool *t, const struct pl_registry_list *l)
{
    static const char *const heads[] = {"VAULT",       "ENDPOINT",    "TEE",
                                        "MEASUREMENT", "VALID UNTIL", "LABELS"};
    struct tool_table tab = tool_table(6, heads);
    for (size_t i = 0; i < l->n; i++) {
        const struct pl_registry_entry *e = &l->entry[i];
        char id[2 * PL_ID_BYTES + 1], until[PL_TIME_LEN + 1];
        pl_hex(id, PL_ARR(e->place.vault_id));
        pl_time_format(until, e->not_after_s);
        tool_cell(&tab, id);
        tool_cell(&tab, e->place.endpoint);
        tool_cellf(&tab, "%s%s", e->tee, is_host_readable(e) ? " (host_readable)" : "");
        tool_cellf(&tab, "%.16s", e->measurement);
        tool_cellf(&tab, "%s%s", until, e->listed ? "" : " (seen earlier)");
        tool_cell(&tab, e->labels);
    }
    return tool_table_print(t, &tab);
}

static int list_entries(struct tool *t, const struct tool_home *h)
{
    struct pl_registry_list l = {0};
    struct pl_app *app PL_CLEANUP(tool_app_close) = NULL;
    const char *from = tool_text(t, "registry") ? tool_text(t, "registry") : tool_text(t, "file");
    pl_err e = tool_app(&app, h, false);
    if (e != PL_OK)
        return tool_app_fail(t, NULL, h->dir, e);
    e = tool_registry(t, app, h, NULL, &l);
    if (e != PL_OK)
        return tool_app_fail(t, app, from, e);
    e = t->json ? entries_json(t, &l) : print_entries(t, &l);
    pl_registry_free(&l);
    return e == PL_OK ? TOOL_DONE : tool_fail(t, "standard output", e);
}

static int list(struct tool *t)
{
    struct tool_home h;
    bool registry = tool_text(t, "registry"), file = tool_text(t, "file");
    bool narrow = tool_text(t, "tee") || tool_text(t, "measurement") || tool_text(t, "label");
    const bool is_signed = tool_flag(t, "signed") || tool_text(t, "anchor");
    if (registry && file)
        return tool_usage(t, "give --registry or --file, not both");
    if ((registry || file) + is_signed + (t->n_args > 0) > 1)
        return tool_usage(t, "give only one of HOST, --registry or --file, and --signed or --anchor");
    if (narrow && !registry && !file)
        return tool_usage(t, "--tee, --measurement and --label go with --registry or --file");
    if (is_signed)
        return tool_print_signed_list(t);
    pl_err e = tool_home(&h, t, false);
    if (e != PL_OK)
        return tool_fail(t, tool_home_name(t), e);
    return registry || file ? list_entries(t, &h) : list_own(t, &h);
}

/* ---- status ---- */

/* The configuration root that the evidence carries must be that of the file. */
static pl_err check_config(struct tool *t, const char *path, struct pl_span evidence)
{
    struct pl_wr text PL_CLEANUP(pl_wr_free) = {0};
    struct pl_crypto *c = NULL;
    struct pl_config *cfg = NULL;
    char hex[65];
    PL_TRY(tool_read(&text, path, CONFIG_MAX));
    PL_TRY(pl_crypto_new(&c));
    pl_err e = pl_config_load(&cfg, c, pl_wr_span(&text), NULL);
    if (e == PL_OK) {
        pl_hex(hex, PL_ARR(cfg->root));
        struct pl_span root = pl_json_member(evidence, "config_root");
        if (root.n != sizeof(hex) + 1 || !pl_span_is(pl_span_sub(root, 1, root.n - 2), hex))
            e = PL_FAIL(VAULT_CONFIG);
        else if (cfg->time == PL_TIME_HOST)
            tool_note(t, "this configuration trusts the clock of the vault's host (time: host), so "
                         "the host controls every time condition");
    }
    pl_config_put(cfg);
    pl_crypto_free(c);
    return e;
}

/* What the members of the library's JSON are, in words. */
static const struct {
    const char *name, *text;
} fact[] = {
    {"tee", "TEE"},
    {"root", "root of trust"},
    {"root_spki_sha256", "  key hash"},
    {"platform", "platform"},
    {"advisories", "  security advisories"},
    {"collateral_next_update", "  collateral valid until"},
    {"tcb", "  overall TCB status"},
    {"tcb_platform", "  microcode and firmware"},
    {"tcb_qe", "  quoting enclave"},
    {"fmspc", "  family"},
    {"mrenclave", "program"},
    {"main_measurement", "  main measurement"},
    {"mrsigner", "  signer"},
    {"svn", "  security version"},
    {"debug", "  debug mode"},
    {"config_root", "configuration root"},
    {"epoch", "starts"},
    {"vault_id", "vault id"},
    {"not_after", "  certificate expires"},
    {"operator", "  operator"},
    {"log_key", "  log key"},
    {"witness_key", "  witness key"},
    {"post_quantum", "post-quantum key exchange"},
    {"post_quantum_keys", "ML-DSA keys and hybrid sealing"},
    {"post_quantum_required", "  hybrid required"},
    {"state", "state"},
    {"time", "time source"},
    {"now_earliest", "  not before"},
    {"now_latest", "  not after"},
    {"log_size", "durable log entries"},
    {"cosigned_size", "  cosigned by witnesses"},
    {"witnesses", "witnesses"},
    {"witnesses_needed", "  cosignatures required"},
    {"witnesses_lying", "  faulty witnesses tolerated"},
    {"sealed_at", "storage keys last rotated"},
    {"memory", "memory"},
    {"unlock", "root key unlocked by"},
    {"sim", "simulated: proves nothing"},
    {"version", "build"},
};

static const char *fact_text(struct pl_span name)
{
    for (size_t i = 0; i < sizeof(fact) / sizeof(*fact); i++)
        if (pl_span_is(name, fact[i].name))
            return fact[i].text;
    return NULL;
}

/* One line a fact, from the root down; objects in it are gone into. */
static void put_facts(struct tool_table *tab, struct pl_json *j)
{
    struct pl_span key, value;
    for (pl_json_object(j); pl_json_key(j, &key);) {
        if (pl_json_peek(j) == PL_JSON_OBJECT) {
            put_facts(tab, j);
            continue;
        }
        const char *words = fact_text(key);
        if (words)
            tool_cell(tab, words);
        else
            tool_cellf(tab, "%.*s", (int)key.n, (const char *)key.p);
        bool text = pl_json_peek(j) == PL_JSON_STRING;
        if (!(text ? pl_json_plain(j, &value) : pl_json_raw(j, &value)))
            value = pl_span(NULL, 0);
        tool_cellf(tab, "%.*s", (int)value.n, (const char *)value.p);
    }
}

static pl_err print_facts(const struct tool *t, const char *endpoint, const char *json)
{
    const char *const heads[] = {"VAULT AT", endpoint};
    struct tool_table tab = tool_table(2, heads);
    struct pl_json j;
    pl_json_init(&j, pl_span_str(json));
    put_facts(&tab, &j);
    PL_TRY(tool_table_print(t, &tab));
    return pl_json_end(&j);
}

/* Does the vault that is listed there answer? id: NULL where none is. */
static pl_err check_id(struct pl_span evidence, const uint8_t *id)
{
    char want[2 * PL_ID_BYTES + 3] = "\"";
    if (!id || pl_span_zero(pl_span(id, PL_ID_BYTES)))
        return PL_OK;
    pl_hex(want + 1, pl_span(id, PL_ID_BYTES));
    want[sizeof(want) - 2] = '"';
    PL_REQUIRE(pl_span_is(pl_json_member(evidence, "vault_id"), want), VAULT_OTHER);
    return PL_OK;
}

/* Compares the vault's main measurement with those of --measurement. Returns an exit code. */
static int check_measurement(const struct tool *t, const char *endpoint, struct pl_span evidence)
{
    const struct pl_span quoted = pl_json_member(evidence, "main_measurement");
    const struct pl_span has = quoted.n >= 2 ? pl_span_sub(quoted, 1, quoted.n - 2) : quoted;
    const char *expected;
    unsigned i = 0;
    for (; (expected = tool_nth(t, "measurement", i)); i++)
        if (has.n && pl_span_is(has, expected))
            return TOOL_DONE;
    return i == 0 ? TOOL_DONE
                  : tool_fail_with(t, endpoint, PL_FAIL(CONFIG_PROGRAM), "its measurement is %.*s",
                                   (int)has.n, (const char *)has.p);
}

static int status_one(struct tool *t, struct pl_app *app, const char *endpoint, const uint8_t *id)
{
    char *json PL_CLEANUP(tool_text_free) = NULL;
    const char *config = tool_text(t, "config");
    pl_err e =
        pl_vault_health_within(app, endpoint, (unsigned)tool_number(t, "deadline", 0), &json);
    if (e != PL_OK)
        return tool_app_fail(t, app, endpoint, e);
    const struct pl_span evidence = pl_json_member(pl_span_str(json), "evidence");
    e = check_id(evidence, id);
    if (e != PL_OK)
        return tool_app_fail(t, app, endpoint, e);
    e = t->json ? tool_json(t, pl_span_str(json)) : print_facts(t, endpoint, json);
    if (e != PL_OK)
        return tool_fail(t, "standard output", e);
    e = config ? check_config(t, config, evidence) : PL_OK;
    return e == PL_OK ? check_measurement(t, endpoint, evidence) : tool_fail(t, config, e);
}

/* The worst of all exit codes, so that one bad vault is not hidden by a good one. */
static int status(struct tool *t)
{
    static struct pl_place place[TOOL_IDS_MAX];
    struct tool_home h;
    size_t n = 0;
    int worst = TOOL_DONE;
    struct pl_app *app PL_CLEANUP(tool_app_close) = NULL;
    pl_err e = tool_home(&h, t, false);
    if (e != PL_OK)
        return tool_fail(t, tool_home_name(t), e);
    e = tool_app(&app, &h, false);
    if (e != PL_OK)
        return tool_app_fail(t, NULL, h.dir, e);
    if (t->n_args)
        return status_one(t, app, t->args[0], NULL);
    e = tool_places_all(t, app, &h, place, &n);
    if (e != PL_OK)
        return tool_app_fail(t, app, h.dir, e);
    for (size_t i = 0; i < n; i++) {
        int code = status_one(t, app, place[i].endpoint, place[i].vault_id);
        worst = code > worst ? code : worst;
    }
    return worst;
}

static const struct tool_opt list_opts[] = {
    TOOL_HOME_OPT,
    {.name = "signed", .arg = TOOL_FLAG, .help = "print a sole owner's signed vault list"},
    {.name = "anchor",
     .arg = TOOL_FILE,
     .meta = "FILE",
     .help = "obtain and confirm that list as an application with this anchor does"},
    TOOL_REGISTRY_OPT,
    {.name = "file",
     .arg = TOOL_FILE,
     .meta = "FILE",
     .help = "a file of signed entries in place of a registry"},
    {.name = "tee", .arg = TOOL_TEXT, .meta = "NAME", .help = "list only vaults on this TEE"},
    {.name = "measurement",
     .arg = TOOL_TEXT,
     .meta = "HEX",
     .help = "list only vaults with this main measurement"},
    {.name = "label",
     .arg = TOOL_TEXT,
     .meta = "NAME=VALUE",
     .help = "list only vaults with this label, which their operator sets"},
    {.name = "deadline",
     .arg = TOOL_NUMBER,
     .meta = "MS",
     .min = 100,
     .max = 600000,
     .help = "the time limit for the registry (default 15000)"},
    {0},
};
static const struct tool_opt status_opts[] = {
    TOOL_HOME_OPT,
    TOOL_REGISTRY_OPT,
    TOOL_DEADLINE_OPT,
    {.name = "config",
     .arg = TOOL_FILE,
     .meta = "FILE",
     .help = "fail unless the vaults run under this signed configuration"},
    {.name = "measurement",
     .arg = TOOL_TEXT,
     .meta = "HEX",
     .repeats = true,
     .help = "fail unless the main measurement is this one"},
    {0},
};

static const struct tool_opt operator_opts[] = {
    TOOL_HOME_OPT,
    {.name = "config",
     .arg = TOOL_FILE,
     .meta = "FILE",
     .help = "for a vault that joins an existing configuration: use its current authority"},
    {.name = "sealed",
     .arg = TOOL_FLAG,
     .help = "for a team's vault that neither peers nor custodians can open"},
    {0},
};

const struct tool_cmd tool_vault[] = {
    {.verb = "list",
     .summary = "list the vaults of the folder, of its signed list, of a registry or of a file",
     .args = "[HOST[:PORT]]",
     .max_args = 1,
     .opts = list_opts,
     .example = "pleiad vault list --registry https://127.0.0.1:8444",
     .run = list},
    {.verb = "status",
     .summary = "connect to a vault, verify its evidence, and print its claims and status",
     .args = "[ENDPOINT]",
     .max_args = 1,
     .opts = status_opts,
     .example = "pleiad vault status --json",
     .run = status},
    {.verb = "operator",
     .summary = "print the operator digest that a vault needs at its first start",
     .args = "",
     .opts = operator_opts,
     .example = "pleiad vault operator",
     .run = tool_vault_operator},
    {.verb = "backup",
     .summary = "copy the directory of a vault, which may be running",
     .args = "DIR COPY",
     .min_args = 2,
     .max_args = 2,
     .example = "pleiad vault backup /var/lib/pleiad-vaultd /backup/vault",
     .run = tool_vault_backup},
    {0},
};
