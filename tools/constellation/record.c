/* Reading and writing the record of a constellation. */
#include "attest/entry.h"
#include "base/message.h"
#include "platform/platform.h"
#include "private/admin.h"
#include "policy/config.h"
#include "policy/backup/unlock.h"
#include "tools/constellation/ssh.h"

#include <stdlib.h>
#include <string.h>
#include <strings.h>
#include <unistd.h>

enum { ID_DIGITS_MIN = 8, WAIT_S = 120 };

static const char typ[] = "pleiad-constellation-1";

static void put_config(struct pl_config **config) { pl_config_put(*config); }

pl_err record_set_config(struct record *r, struct pl_span config)
{
    struct pl_crypto *crypto PL_CLEANUP(pl_crypto_cleanup) = NULL;
    struct pl_config *loaded PL_CLEANUP(put_config) = NULL;
    uint8_t digest[PL_SHA256_BYTES];
    PL_TRY(pl_crypto_new(&crypto));
    PL_TRY(pl_config_load(&loaded, crypto, config, NULL));
    pl_hex(r->root, PL_ARR(loaded->root));
    pl_hex(r->replaces, PL_ARR(loaded->replaces));
    r->no_witnesses = loaded->vaults == 0;
    r->witnesses_needed = r->no_witnesses ? 0 : loaded->quorum.w;
    for (size_t i = 0; i < loaded->roots.n; i++)
        if (loaded->roots.root[i].trust == PL_TRUST_DEV) {
            PL_TRY(pl_sha256_one(crypto, digest, loaded->roots.root[i].spki));
            pl_hex(r->development_root, PL_ARR(digest));
        }
    r->open_creation =
        loaded->anyone && strcmp(r->name, DEVELOPMENT_NAME) == 0 && *r->development_root;
    pl_wr_free(&r->config);
    r->config = pl_wr_heap(PL_CONFIG_BYTES);
    pl_wr_bytes(&r->config, config);
    return pl_wr_end(&r->config);
}

struct pl_span record_setting(const struct record *r, const char *name)
{
    return pl_json_member(pl_json_member(pl_wr_span(&r->config), "config"), name);
}

/* ---- Reading --------------------------------------------------------------------------------- */

static bool is_true(struct pl_span object, const char *name)
{
    return pl_span_is(pl_json_member(object, name), "true");
}

static pl_err read_member(struct member *m, struct pl_span text)
{
    const struct pl_span evidence = pl_json_member(text, "evidence");
    tool_json_text(m->endpoint, sizeof(m->endpoint), text, "endpoint");
    tool_json_text(m->successor, sizeof(m->successor), text, "successor");
    tool_json_text(m->id, sizeof(m->id), evidence, "vault_id");
    PL_REQUIRE(*m->endpoint && strlen(m->id) == HEX_SIZE - 1, JSON_MISSING);
    PL_REQUIRE(evidence.n < sizeof(m->evidence), JSON_LENGTH);
    memcpy(m->evidence, evidence.p, evidence.n);
    m->joins = is_true(text, "joins");
    m->leaves = is_true(text, "leaves");
    m->retires = is_true(text, "retires");
    return PL_OK;
}

static pl_err read_lists(struct record *r, struct pl_span text)
{
    struct pl_json j;
    struct pl_span item;
    pl_json_init(&j, pl_json_member(text, "creators"));
    for (pl_json_array(&j); pl_json_item(&j);) {
        PL_REQUIRE(r->creators < CREATORS_MAX, JSON_LENGTH);
        pl_json_str(&j, r->creator[r->creators++], HEX_SIZE, HEX_SIZE - 1, NULL);
    }
    PL_TRY(pl_json_end(&j));
    pl_json_init(&j, pl_json_member(text, "vaults"));
    for (pl_json_array(&j); pl_json_item(&j) && pl_json_raw(&j, &item);) {
        PL_REQUIRE(r->members < sizeof(r->member) / sizeof(*r->member), JSON_LENGTH);
        PL_TRY(read_member(&r->member[r->members++], item));
    }
    return pl_json_end(&j);
}

static pl_err read_record(struct record *r, const char *path)
{
    struct pl_wr file PL_CLEANUP(pl_wr_free) = {0};
    struct pl_wr canonical PL_CLEANUP(pl_wr_free) = pl_wr_heap(RECORD_BYTES);
    char found[sizeof(typ)];
    PL_TRY(tool_read(&file, path, RECORD_BYTES));
    PL_TRY(pl_jcs(&canonical, pl_wr_span(&file)));
    const struct pl_span text = pl_wr_span(&canonical), config = pl_json_member(text, "config");
    tool_json_text(found, sizeof(found), text, "typ");
    tool_json_text(r->name, sizeof(r->name), text, "name");
    PL_REQUIRE(strcmp(found, typ) == 0 && *r->name, JSON_MISSING);
    r->pin_witnesses = is_true(text, "pin_witnesses");
    PL_TRY(read_lists(r, text));
    PL_TRY(tcb_read(r, pl_json_member(text, "tcb")));
    PL_TRY(min_tcb_read(r, pl_json_member(text, "min_tcb")));
    return config.n ? record_set_config(r, config) : PL_OK;
}

static int open_for_team(struct constellation *c)
{
    const int code = ssh_is_wanted(c->t) ? ssh_prepare(c->t, &c->h) : -1;
    if (code >= 0)
        return code;
    pl_err e = tool_team_open(&c->team, &c->h);
    if (e != PL_OK)
        return c->team.app ? tool_use_fail(c->t, c->h.dir, e)
                           : tool_app_fail(c->t, NULL, c->h.dir, e);
    c->app = c->team.app;
    c->team.cosigner = c->order.cosigner;
    pl_app_redial(c->app, !c->order.unattended);
    e = derive_record(c);
    return e == PL_OK ? -1 : tool_fail(c->t, "the team's configuration", e);
}

static int open_for_owner(struct constellation *c)
{
    char path[PATH_MAX];
    const int code = ssh_is_wanted(c->t) ? ssh_prepare(c->t, &c->h) : -1;
    if (code >= 0)
        return code;
    tool_path(path, &c->h, PENDING_FILE);
    c->pending = tool_exists(path);
    tool_path(path, &c->h, c->pending ? PENDING_FILE : RECORD_FILE);
    const bool is_stored = c->pending || !c->derived;
    pl_err e = is_stored ? read_record(&c->r, path) : PL_OK;
    if (e != PL_OK)
        return tool_fail(c->t, path, e);
    e = tool_sole_owner(&c->app, &c->h);
    if (e != PL_OK)
        return tool_app_fail(c->t, NULL, c->h.dir, e);
    pl_app_redial(c->app, !c->order.unattended);
    e = is_stored ? derive_owners_terms(c, path) : derive_owners_record(c, path);
    return e == PL_OK ? -1 : tool_fail(c->t, path, e);
}

static int refuse_team_options(struct tool *t)
{
    static const char *const names[] = {"sign-with",          "reason",   "out", "succeeds",
                                        "withdraw-authority", "list-tpms"};
    for (size_t i = 0; i < sizeof(names) / sizeof(*names); i++)
        if (tool_takes(t, names[i]) && tool_nth(t, names[i], 0))
            return tool_usage(t, "--%s is for a team's folder", names[i]);
    return -1;
}

static int find_folder(struct constellation **out, struct tool *t, bool of_team)
{
    char path[PATH_MAX];
    struct constellation *c = *out = calloc(1, sizeof(*c));
    if (!c) {
        (void)tool_fail(t, NULL, PL_FAIL(NO_MEMORY));
        return TOOL_REFUSED;
    }
    c->t = t;
    c->lock = -1;
    const pl_err e = tool_home(&c->h, t, false);
    if (e == PL_OK)
        tool_path(path, &c->h, RECORD_FILE);
    c->derived = e == PL_OK && !of_team && !tool_exists(path);
    if (pl_err_code(e) == PL_E_DEV_NONE || (c->derived && !tool_is_development(&c->h)))
        return tool_usage(t, "%s is not a constellation's folder; run: pleiad constellation init",
                          tool_home_name(t));
    return e == PL_OK ? -1 : tool_fail(t, tool_home_name(t), e);
}

int constellation_open_with(struct constellation **out, struct tool *t, const struct order *order,
                            bool of_team)
{
    const int code = find_folder(out, t, of_team);
    if (code >= 0)
        return code;
    (*out)->order = *order;
    return of_team ? open_for_team(*out) : open_for_owner(*out);
}

static int open_as(struct constellation **out, struct tool *t, bool of_team, bool only_reports)
{
    int code = find_folder(out, t, of_team);
    if (code >= 0)
        return code;
    struct constellation *c = *out;
    c->only_reports = only_reports;
    c->order = (struct order){
        .force = tool_nth_if_taken(t, "force", 0) != NULL,
        .accept_unaccounted = tool_nth_if_taken(t, "accept-unaccounted", 0) != NULL,
        .wait_s = tool_takes(t, "wait") ? (unsigned)tool_number(t, "wait", WAIT_S) : WAIT_S};
    const pl_err e = tool_home_lock(&c->lock, &c->h);
    if (e != PL_OK)
        return tool_fail(t, tool_home_name(t), e);
    code = of_team ? open_for_team(c) : refuse_team_options(t);
    return of_team || code >= 0 ? code : open_for_owner(c);
}

int constellation_open(struct constellation **out, struct tool *t)
{
    return open_as(out, t, pl_team_is_folder(tool_home_name(t)), false);
}

int constellation_open_to_report(struct constellation **out, struct tool *t)
{
    return open_as(out, t, pl_team_is_folder(tool_home_name(t)), true);
}

int constellation_open_record(struct constellation **out, struct tool *t)
{
    return open_as(out, t, false, false);
}

void constellation_close(struct constellation **c)
{
    if (!*c)
        return;
    if ((*c)->app != (*c)->team.app)
        pl_app_close((*c)->app);
    tool_team_close(&(*c)->team);
    pl_wr_free(&(*c)->r.config);
    pl_wr_free(&(*c)->list);
    pl_wr_free(&(*c)->roots);
    if ((*c)->lock >= 0)
        close((*c)->lock);
    free(*c);
    *c = NULL;
}

/* ---- Writing --------------------------------------------------------------------------------- */

static void put_flag(struct pl_jw *j, const char *name, bool value)
{
    if (!value)
        return;
    pl_jw_put_bool(j, name, true);
}

static void put_member(struct pl_jw *j, const struct member *m)
{
    pl_jw_open(j, '{');
    pl_jw_put_text(j, "endpoint", m->endpoint);
    pl_jw_key(j, "evidence");
    if (m->unseen) { /* it leaves a derived record */
        pl_jw_open(j, '{');
        pl_jw_put_text(j, "vault_id", m->id);
        pl_jw_close(j, '}');
    } else {
        pl_jw_raw(j, pl_span_str(m->evidence));
    }
    put_flag(j, "joins", m->joins);
    put_flag(j, "leaves", m->leaves);
    put_flag(j, "retires", m->retires);
    if (*m->successor)
        pl_jw_put_text(j, "successor", m->successor);
    pl_jw_close(j, '}');
}

pl_err record_write(const struct record *r, const struct tool_home *h, const char *file)
{
    char path[PATH_MAX];
    struct pl_wr w PL_CLEANUP(pl_wr_free) = pl_wr_heap(RECORD_BYTES);
    struct pl_jw j = pl_jw(&w);
    pl_jw_open(&j, '{');
    pl_jw_put_text(&j, "typ", typ);
    pl_jw_put_text(&j, "name", r->name);
    put_flag(&j, "pin_witnesses", r->pin_witnesses);
    tcb_put(&j, r);
    min_tcb_put(&j, r);
    pl_jw_put_open(&j, "creators", '[');
    for (size_t i = 0; i < r->creators; i++)
        pl_jw_text(&j, r->creator[i]);
    pl_jw_close(&j, ']');
    pl_jw_put_open(&j, "vaults", '[');
    for (size_t i = 0; i < r->members; i++)
        put_member(&j, &r->member[i]);
    pl_jw_close(&j, ']');
    if (r->config.n)
        pl_jw_put_raw(&j, "config", pl_wr_span(&r->config));
    pl_jw_close(&j, '}');
    pl_wr_u8(&w, '\n');
    PL_TRY(pl_wr_end(&w));
    tool_path(path, h, "%s", file);
    return pl_file_write(path, pl_wr_span(&w), 0600, PL_FILE_REPLACE);
}

/* ---- Members --------------------------------------------------------------------------------- */

void record_settle(struct record *r)
{
    size_t kept = 0;
    for (size_t i = 0; i < r->members; i++) {
        r->member[i].joins = false;
        if (!r->member[i].leaves)
            memmove(&r->member[kept++], &r->member[i], sizeof(*r->member));
    }
    r->members = kept;
}

size_t record_staying(const struct record *r)
{
    size_t n = 0;
    for (size_t i = 0; i < r->members; i++)
        n += !r->member[i].leaves;
    return n;
}

size_t record_creator(const struct record *r, const char *hash)
{
    size_t i = 0;
    while (i < r->creators && strcmp(r->creator[i], hash) != 0)
        i++;
    return i;
}

bool endpoint_of(char out[static 128], const char *address)
{
    static const char scheme[] = "https://";
    if (strncmp(address, scheme, sizeof(scheme) - 1) == 0)
        address += sizeof(scheme) - 1;
    size_t n = strlen(address);
    n -= n > 0 && address[n - 1] == '/';
    if (n > 120)
        return false;
    const bool has_port = pl_endpoint_ok(pl_span(address, n));
    snprintf(out, 128, "%.*s%s", (int)n, address, has_port ? "" : ":8443");
    return pl_endpoint_ok(pl_span_str(out));
}

struct member *record_find(struct record *r, const char *name)
{
    char endpoint[128];
    struct member *found = NULL;
    if (!endpoint_of(endpoint, name))
        *endpoint = '\0';
    for (struct member *m = r->member; m < r->member + r->members; m++) {
        const bool by_id =
            strlen(name) >= ID_DIGITS_MIN && strncasecmp(m->id, name, strlen(name)) == 0;
        if (by_id && found)
            return NULL;
        if (!found && (by_id || strcasecmp(m->endpoint, endpoint) == 0))
            found = m;
    }
    return found;
}

pl_err member_inspect(struct member *m, struct pl_app *app, bool waiting)
{
    char *json PL_CLEANUP(tool_text_free) = NULL;
    PL_TRY((waiting ? pl_vault_inspect : pl_vault_show)(app, m->endpoint, &json));
    PL_REQUIRE(strlen(json) < sizeof(m->evidence), VAULT_ANSWER);
    snprintf(m->evidence, sizeof(m->evidence), "%s", json);
    tool_json_text(m->id, sizeof(m->id), pl_span_str(json), "vault_id");
    return PL_OK;
}

bool member_has_root(const struct member *m, const char *root)
{
    char shown[HEX_SIZE];
    tool_json_text(shown, sizeof(shown), pl_span_str(m->evidence), "config_root");
    return *shown && strcmp(shown, root) == 0;
}

bool member_is_sealed(const struct member *m)
{
    char hex[HEX_SIZE];
    uint8_t id[PL_ID_BYTES];
    tool_json_text(hex, sizeof(hex), pl_span_str(m->evidence), "operator");
    return pl_unhex(id, sizeof(id), pl_span_str(hex)) == PL_OK && !pl_operator_unlocks(id);
}

int member_must_answer(const struct constellation *c, const struct member *m, pl_err why)
{
    return tool_fail_with(c->t, m->endpoint, why,
                          "every vault that stays must answer; start it, or remove it too");
}

void constellation_has_waited(const struct constellation *c, pl_err failure)
{
    if (c->only_reports && pl_code_is_silence(pl_err_code(failure)))
        pl_app_redial(c->app, false);
}

struct health member_health(const struct constellation *c, const struct member *m)
{
    char *json PL_CLEANUP(tool_text_free) = NULL;
    char id[HEX_SIZE];
    struct health h = {.error = pl_vault_health(c->app, m->endpoint, &json)};
    constellation_has_waited(c, h.error);
    if (h.error != PL_OK)
        return h;
    const struct pl_span evidence = pl_json_member(pl_span_str(json), "evidence");
    tool_json_text(id, sizeof(id), evidence, "vault_id");
    if (strcmp(id, m->id) != 0)
        return (struct health){.error = PL_FAIL(VAULT_OTHER)};
    tool_json_text(h.root, sizeof(h.root), evidence, "config_root");
    snprintf(h.evidence, sizeof(h.evidence), "%.*s", (int)evidence.n, (const char *)evidence.p);
    (void)!pl_undecimal(&h.epoch, pl_json_member(evidence, "epoch"));
    tool_json_text(h.tcb, sizeof(h.tcb), evidence, "tcb");
    tool_json_text(h.state, sizeof(h.state), pl_json_member(pl_span_str(json), "status"), "state");
    return h;
}

bool health_serves(const struct health *h)
{
    return strcmp(h->state, "serving") == 0 || strcmp(h->state, "draining") == 0;
}
