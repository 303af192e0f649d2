#include "tools/config.h"
#include "platform/input/input.h"
#include "platform/platform.h"
#include "tools/cli/passphrase.h"
#include "tools/roots.h"
#include "policy/config.h"
#include "tools/team/team.h"

#include <stdio.h>
#include <string.h>

/* ---- witnesses ---- */

pl_err tool_witness_of(struct tool_witness *w, const char *endpoint, struct pl_span evidence)
{
    const struct {
        const char *name;
        char *out;
        size_t n;
    } want[] = {{"log_key", w->log, sizeof(w->log)},
                {"witness_key", w->key, sizeof(w->key)},
                {"config_root", w->root, sizeof(w->root)},
                {"operator", w->operator_id, sizeof(w->operator_id)},
                {"main_measurement", w->program, sizeof(w->program)},
                {"vault_id", w->id, sizeof(w->id)}};
    struct pl_json j;
    PL_REQUIRE(strlen(endpoint) < sizeof(w->at), CONFIG_VALUE);
    *w = (struct tool_witness){.at = ""};
    memcpy(w->at, endpoint, strlen(endpoint) + 1);
    for (size_t i = 0; i < sizeof(want) / sizeof(*want); i++) {
        pl_json_init(&j, pl_json_member(evidence, want[i].name));
        pl_json_str(&j, want[i].out, want[i].n, 1, NULL);
        PL_TRY(pl_json_end(&j));
    }
    return PL_OK;
}

/* The least w that holds for them. */
static struct pl_quorum quorum(unsigned n, unsigned f)
{
    unsigned w = (n + f) / 2 + 1;
    return (struct pl_quorum){.n = n, .f = f, .w = w > 2 * f ? w : 2 * f + 1};
}

pl_err tool_witnesses_count(struct tool_witnesses *ws, int f)
{
    unsigned n = ws->n - (ws->vaults > 0), most = 0;
    if (n == 0) /* one vault, and nobody else */
        return PL_OK;
    while (quorum(n, most + 1).w < n)
        most++;
    ws->quorum = quorum(n, f < 0 ? most : (unsigned)f);
    return pl_quorum_check(&ws->quorum);
}

/* ---- the document ---- */

static void write_witness(struct pl_jw *j, const struct tool_witness *w)
{
    char url[160];
    bool vault = *w->log;
    snprintf(url, sizeof(url), vault ? "https://%s/witness" : "%s", w->at);
    pl_jw_open(j, '{');
    pl_jw_key(j, "key");
    pl_jw_text(j, w->key);
    if (vault) {
        pl_jw_key(j, "log");
        pl_jw_text(j, w->log);
    }
    pl_jw_key(j, "url");
    pl_jw_text(j, url);
    pl_jw_close(j, '}');
}

static void write_witnesses(struct pl_jw *j, const struct tool_witnesses *ws)
{
    pl_jw_key(j, "witnesses");
    pl_jw_open(j, '{');
    pl_jw_key(j, "f");
    pl_jw_u64(j, ws->quorum.f);
    pl_jw_key(j, "w");
    pl_jw_u64(j, ws->quorum.w);
    pl_jw_key(j, "list");
    pl_jw_open(j, '[');
    for (unsigned i = 0; i < ws->n; i++)
        write_witness(j, &ws->of[i]);
    pl_jw_close(j, ']');
    pl_jw_close(j, '}');
}

static pl_err write_root(struct pl_jw *j, const struct pl_root_path *r, const char *trust)
{
    struct pl_wr der PL_CLEANUP(pl_wr_free) = {0};
    PL_TRY(tool_root_read(&der, r->path));
    pl_jw_open(j, '{');
    pl_jw_key(j, "label");
    pl_jw_text(j, r->label);
    pl_jw_key(j, "tee");
    pl_jw_text(j, pl_tee_text(r->tee));
    pl_jw_key(j, "trust");
    pl_jw_text(j, trust);
    pl_jw_key(j, "cert");
    pl_jw_b64u(j, pl_wr_span(&der));
    pl_jw_close(j, '}');
    return PL_OK;
}

pl_err tool_config_write_root(struct pl_jw *j, const struct pl_root_path *r)
{
    return write_root(j, r, "custom");
}

/* What is being made, and from what. */
struct making {
    const struct tool *t;
    const struct pl_config *old; /* that it replaces; NULL: it is a first one */
    struct pl_span changes, defaults;
    bool *out_freezes, *out_freezes_all;
    bool quiet;
    const struct tool_home *h;
    struct tool_witnesses *ws;
    struct pl_crypto *c;
    char *failed; /* PATH_MAX */
};

/* The whole of a file of the home, remembered as what an error is about; empty: there is none. */
static pl_err read_file(const struct making *m, struct pl_wr *out, const char *name, size_t max)
{
    tool_path(m->failed, m->h, "%s", name);
    return tool_exists(m->failed) ? tool_read(out, m->failed, max) : PL_OK;
}

/* The development authority's and the home's custom roots. The vendors' roots always count. */
static pl_err write_roots(const struct making *m, struct pl_jw *j)
{
    struct pl_root_path dev = {.label = "dev", .tee = PL_TEE_SGX};
    struct pl_root_paths custom = {0};
    tool_path(dev.path, m->h, "authority/root.pem");
    tool_path(m->failed, m->h, "roots");
    PL_TRY(pl_root_paths_of_folder(&custom, m->h->dir));
    if (!tool_exists(dev.path) && custom.n == 0)
        return PL_OK;
    pl_jw_key(j, "roots");
    pl_jw_open(j, '[');
    memcpy(m->failed, dev.path, PATH_MAX);
    if (tool_exists(dev.path))
        PL_TRY(write_root(j, &dev, "dev"));
    for (size_t i = 0; i < custom.n; i++) {
        memcpy(m->failed, custom.root[i].path, PATH_MAX);
        PL_TRY(write_root(j, &custom.root[i], "custom"));
    }
    pl_jw_close(j, ']');
    return PL_OK;
}

/* Issuers of OpenID Connect, as `dev up --issuers` left them here; mostly nobody. */
static pl_err write_issuers(const struct making *m, struct pl_jw *j)
{
    struct pl_wr text PL_CLEANUP(pl_wr_free) = {0};
    struct pl_json in;
    struct pl_span list;
    PL_TRY(read_file(m, &text, "issuers.json", PL_CONFIG_BYTES / 2));
    if (text.n == 0)
        return PL_OK;
    pl_json_init(&in, pl_wr_span(&text));
    pl_json_raw(&in, &list);
    PL_TRY(pl_json_end(&in));
    pl_jw_key(j, "issuers");
    pl_jw_raw(j, list);
    pl_jw_key(j, "issuer_keys");
    pl_jw_text(j, "rotating");
    return PL_OK;
}

static void write_labels(const struct tool *t, struct pl_jw *j)
{
    const char *label;
    pl_jw_key(j, "labels");
    pl_jw_open(j, '[');
    for (unsigned i = 0; (label = tool_nth_if_taken(t, "label", i)); i++)
        pl_jw_text(j, label);
    pl_jw_close(j, ']');
}

/* Canonical. */
static void write_authority(struct pl_jw *j, struct pl_span spki)
{
    pl_jw_open(j, '{');
    pl_jw_key(j, "at_least");
    pl_jw_u64(j, 1);
    pl_jw_key(j, "keys");
    pl_jw_open(j, '[');
    pl_jw_b64u(j, spki);
    pl_jw_close(j, ']');
    pl_jw_close(j, '}');
}

/* Anyone may create: a list of one owner's keys would tell each vault which belong together. */
static pl_err write_operator(const struct making *m, struct pl_jw *j, const struct pl_priv *key)
{
    uint8_t spki[PL_SPKI_MAX];
    struct pl_pub pub;
    PL_TRY(pl_priv_public(m->c, &pub, key));
    pl_jw_key(j, "authority");
    write_authority(j, pl_span(spki, pl_pub_to_spki(spki, &pub)));
    pl_jw_key(j, "create");
    pl_jw_raw(j, pl_span_str("{\"allow\":[{\"kind\":\"anyone\"}]}"));
    return PL_OK;
}

/* Only the team's creators may create. */
static pl_err write_team(const struct making *m, struct pl_jw *j)
{
    uint8_t id[PL_ID_BYTES], operator_id[32];
    snprintf(m->failed, PATH_MAX, "%s", m->h->dir);
    PL_TRY(tool_team_identify(id, operator_id, m->h));
    pl_jw_key(j, "authority");
    pl_jw_open(j, '{');
    pl_jw_key(j, "team");
    pl_jw_hex(j, PL_ARR(id));
    pl_jw_close(j, '}');
    pl_jw_key(j, "create");
    pl_jw_raw(j, pl_span_str("{\"allow\":[]}"));
    return PL_OK;
}

/* `key` is NULL for a team. */
static pl_err write_config(const struct making *m, struct pl_wr *w, const struct pl_priv *key)
{
    struct pl_jw j = pl_jw(w);
    pl_jw_open(&j, '{');
    pl_jw_key(&j, "pleiad_config");
    pl_jw_u64(&j, 1);
    pl_jw_key(&j, "serial");
    pl_jw_u64(&j, 1);
    pl_jw_key(&j, "name");
    pl_jw_text(&j, "development");
    pl_jw_key(&j, "time");
    pl_jw_text(&j, "host");
    write_witnesses(&j, m->ws);
    PL_TRY(key ? write_operator(m, &j, key) : write_team(m, &j));
    PL_TRY(write_roots(m, &j));
    write_labels(m->t, &j);
    PL_TRY(write_issuers(m, &j));
    pl_jw_close(&j, '}');
    return pl_wr_end(w);
}

/* ---- one that follows another ---- */

static struct pl_span member(struct pl_span object, const char *name)
{
    struct pl_json j;
    struct pl_span key, value = {0};
    pl_json_init(&j, object);
    for (pl_json_object(&j); pl_json_key(&j, &key);)
        if (pl_span_is(key, name))
            pl_json_raw(&j, &value);
        else
            pl_json_skip(&j);
    return value;
}

/* The members of source[i] but those that a source before it has; null only hides. */
static pl_err copy_members(struct pl_jw *out, const struct pl_span *source, unsigned i)
{
    struct pl_json j;
    struct pl_span key, value;
    pl_json_init(&j, source[i]);
    for (pl_json_object(&j); pl_json_key(&j, &key);) {
        char name[64];
        bool hidden = false;
        snprintf(name, sizeof(name), "%.*s", (int)key.n, (const char *)key.p);
        for (unsigned k = 0; k < i; k++)
            hidden |= member(source[k], name).n > 0;
        if (!pl_json_raw(&j, &value) || hidden || pl_span_is(value, "null"))
            continue;
        pl_jw_key(out, name);
        pl_jw_raw(out, value);
    }
    return pl_json_end(&j);
}

/* A change of pinned issuers freezes keys anyway. Unless the operator chose otherwise, it is made
 * the last such change that a rotation of their keys causes. */
static bool starts_rotation(const struct making *m)
{
    struct pl_wr is PL_CLEANUP(pl_wr_free) = pl_wr_heap(2 * PL_CONFIG_BYTES);
    struct pl_wr was PL_CLEANUP(pl_wr_free) = pl_wr_heap(2 * PL_CONFIG_BYTES);
    const struct pl_span old = member(m->old->text, "config");
    const struct pl_span issuers = member(m->changes, "issuers");
    if (!issuers.n || issuers.p[0] != '[' || member(m->changes, "issuer_keys").n ||
        member(old, "issuer_keys").n)
        return false;
    return pl_jcs(&is, issuers) != PL_OK || pl_jcs(&was, member(old, "issuers")) != PL_OK ||
           !pl_span_eq(pl_wr_span(&is), pl_wr_span(&was));
}

/* What it must say, and what the vaults said that were asked. */
static pl_err write_own(const struct making *m, struct pl_wr *w)
{
    struct pl_jw j = pl_jw(w);
    pl_jw_open(&j, '{');
    pl_jw_key(&j, "serial");
    pl_jw_u64(&j, m->old->serial + 1);
    pl_jw_key(&j, "replaces");
    pl_jw_hex(&j, PL_ARR(m->old->root));
    if (m->ws->n)
        write_witnesses(&j, m->ws);
    if (tool_nth_if_taken(m->t, "label", 0))
        write_labels(m->t, &j);
    if (starts_rotation(m)) {
        pl_jw_key(&j, "issuer_keys");
        pl_jw_text(&j, "rotating");
    }
    pl_jw_close(&j, '}');
    return pl_wr_end(w);
}

/* Each member comes from the first source that has it. */
static pl_err merge(struct pl_wr *w, const struct pl_span *source, unsigned sources)
{
    struct pl_jw j = pl_jw(w);
    pl_jw_open(&j, '{');
    for (unsigned i = 0; i < sources; i++)
        if (source[i].n)
            PL_TRY(copy_members(&j, source, i));
    pl_jw_close(&j, '}');
    return pl_wr_end(w);
}

static pl_err write_first(const struct making *m, struct pl_wr *w, const struct pl_priv *key)
{
    struct pl_wr own PL_CLEANUP(pl_wr_free) = pl_wr_heap(PL_CONFIG_BYTES);
    PL_TRY(write_config(m, &own, key));
    return merge(w, (const struct pl_span[]){m->defaults, pl_wr_span(&own)}, 2);
}

static pl_err write_next(const struct making *m, struct pl_wr *w)
{
    struct pl_wr own PL_CLEANUP(pl_wr_free) = pl_wr_heap(PL_CONFIG_BYTES);
    PL_TRY(write_own(m, &own));
    const struct pl_span source[] = {pl_wr_span(&own), m->changes, m->defaults,
                                     member(m->old->text, "config")};
    return merge(w, source, 4);
}

/* What comes of it, for those who have to be told. */
static void tell_next(const struct making *m, const struct pl_config *next)
{
    const struct tool *t = m->t;
    const struct pl_config *old = m->old;
    static const char *const keys[PL_BELIEFS] = {
        [PL_BELIEF_MACHINES] = "all keys",
        [PL_BELIEF_ISSUERS] = "keys whose policies name token issuers",
        [PL_BELIEF_LABELS] = "keys whose policies require vault labels",
    };
    char root[65];
    if (m->quiet)
        return;
    pl_hex(root, PL_ARR(next->root));
    if (!m->out_freezes)
        tool_note(t, "configuration root, for profiles that pin it: %s", root);
    for (unsigned i = 0; i < PL_BELIEFS; i++)
        if (memcmp(old->belief[i], next->belief[i], 32) != 0) {
            tool_note(t, "%s will be frozen until their owners unfreeze them%s", keys[i],
                      old->authority.is_team ? ", except those that the team alone owns" : "");
            if (m->out_freezes)
                *m->out_freezes = true;
            if (m->out_freezes_all && i == PL_BELIEF_MACHINES)
                *m->out_freezes_all = true;
        }
    if (next->issuer_keys_rotate && !old->issuer_keys_rotate)
        tool_note(t,
                  "from now on, the authority can add and drop an issuer's keys without freezing "
                  "any key (\"issuer_keys\": \"rotating\")");
}

/* Of a document that may still lack signatures. */
static pl_err digest_signers(struct pl_crypto *c, uint8_t out[static 32], struct pl_span text)
{
    struct pl_wr canon PL_CLEANUP(pl_wr_free) = pl_wr_heap(PL_CONFIG_BYTES);
    PL_TRY(pl_jcs(&canon, member(member(text, "config"), "authority")));
    return pl_sha256_one(c, out, pl_wr_span(&canon));
}

/* A vault that was made for somebody else has keys that may speak for his configuration, too. One
 * that has the last configuration was born for whoever began the line of these. */
static pl_err check_operators(const struct making *m, struct pl_span text)
{
    char hex[65], last[65] = "";
    uint8_t digest[32];
    PL_TRY(digest_signers(m->c, digest, text));
    pl_hex(hex, PL_ARR(digest));
    if (m->old)
        pl_hex(last, PL_ARR(m->old->root));
    for (unsigned i = 0; i < m->ws->n; i++) {
        const struct tool_witness *w = &m->ws->of[i];
        if (*w->operator_id && strcmp(w->root, last) != 0 &&
            !tool_operator_fits(w->operator_id, hex)) {
            snprintf(m->failed, PATH_MAX, "%s", w->at);
            return PL_FAIL(CONFIG_OPERATOR);
        }
    }
    return PL_OK;
}

/* Nothing is given out that a vault would not take, but for signatures that it lacks. */
static pl_err check(const struct making *m, struct pl_span text)
{
    char at[PL_JSON_POINTER_MAX];
    struct pl_config *cfg = NULL;
    PL_TRY(check_operators(m, text));
    pl_err e = pl_config_load(&cfg, m->c, text, at);
    if (e == PL_OK && m->old)
        e = pl_config_follows(m->c, m->old, cfg);
    if (e == PL_OK && m->old)
        tell_next(m, cfg);
    pl_config_put(cfg);
    const enum pl_code code = pl_err_code(e);
    if (code == PL_E_CONFIG_SIGNATURES || code == PL_E_CONFIG_AUTHORITY) {
        tool_note(m->t, "vaults will not accept it yet: %s",
                  pl_code_text(code));
        return PL_OK;
    }
    if (e != PL_OK)
        snprintf(m->failed, PATH_MAX, "%s%s%s",
                 m->old ? "the resulting configuration" : "config.json", *at ? " at " : "", at);
    return e;
}

/* Where the operator's key is, made there if it may be. */
static pl_err operator_path(char *out, const struct tool_home *h, bool make)
{
    tool_path(out, h, "operator.pem");
    return make && !tool_exists(out) ? tool_further_key_new(out, h->dir) : PL_OK;
}

static pl_err digest_operator(struct pl_crypto *c, uint8_t out[static 32],
                              const struct tool_home *h, char *path)
{
    uint8_t spki[PL_SPKI_MAX];
    size_t n;
    struct pl_wr text PL_CLEANUP(pl_wr_free) = pl_wr_heap(4 * PL_SPKI_MAX);
    struct pl_jw j = pl_jw(&text);
    if (pl_team_is_folder(h->dir))
        return tool_team_identify(spki, out, h);
    PL_TRY(operator_path(path, h, true));
    PL_TRY(tool_key_public(c, spki, &n, path));
    write_authority(&j, pl_span(spki, n));
    PL_TRY(pl_wr_end(&text));
    return pl_sha256_one(c, out, pl_wr_span(&text));
}

pl_err tool_operator(char out[static 65], const struct tool_home *h, const char *config,
                     char out_failed[static PATH_MAX])
{
    struct pl_crypto *c;
    uint8_t digest[32] = {0};
    struct pl_wr text PL_CLEANUP(pl_wr_free) = {0};
    if (config) {
        snprintf(out_failed, PATH_MAX, "%s", config);
        PL_TRY(tool_read(&text, config, PL_CONFIG_BYTES));
    }
    PL_TRY(pl_crypto_new(&c));
    pl_err e = config ? digest_signers(c, digest, pl_wr_span(&text))
                      : digest_operator(c, digest, h, out_failed);
    pl_hex(out, PL_ARR(digest));
    pl_crypto_free(c);
    return e;
}

static pl_err make(const struct making *m, struct pl_priv *key, struct pl_wr *out)
{
    struct pl_wr plain PL_CLEANUP(pl_wr_free) = pl_wr_heap(PL_CONFIG_BYTES);
    if (m->old ? m->old->authority.is_team : pl_team_is_folder(m->h->dir)) {
        PL_TRY(m->old ? write_next(m, &plain) : write_first(m, &plain, NULL));
        PL_TRY(pl_config_sign(m->c, out, pl_wr_span(&plain), NULL, 0));
        return check(m, pl_wr_span(out));
    }
    PL_TRY(operator_path(m->failed, m->h, !m->old));
    PL_TRY(tool_key_read(m->c, key, m->failed));
    PL_TRY(m->old ? write_next(m, &plain) : write_first(m, &plain, key));
    PL_TRY(pl_config_sign(m->c, out, pl_wr_span(&plain), key, 1));
    return check(m, pl_wr_span(out));
}

/* The whole of an object in a file; nothing without a file. */
static pl_err read_object(const struct making *m, struct pl_wr *out, const char *file)
{
    struct pl_json j;
    struct pl_span key;
    if (!file)
        return PL_OK;
    snprintf(m->failed, PATH_MAX, "%s", file);
    PL_TRY(tool_read(out, file, PL_CONFIG_BYTES));
    pl_json_init(&j, pl_wr_span(out));
    for (pl_json_object(&j); pl_json_key(&j, &key);)
        pl_json_skip(&j);
    return pl_json_end(&j);
}

struct given {
    struct pl_wr changes;
    struct pl_config *config; /* old */
};

static pl_err read_given(struct making *m, struct given *g, const struct tool_config_files *files)
{
    static const char *const own[] = {"serial", "replaces"}; /* they follow from the last one */
    PL_TRY(read_object(m, &g->changes, files->with));
    m->changes = pl_wr_span(&g->changes);
    for (unsigned i = 0; i < 2; i++)
        if (g->changes.n && member(m->changes, own[i]).n) {
            snprintf(m->failed, PATH_MAX, "%s at /%s", files->with, own[i]);
            return PL_FAIL(JSON_UNKNOWN);
        }
    if (files->previous.n)
        PL_TRY(pl_config_load(&g->config, m->c, files->previous, NULL));
    m->defaults = files->defaults;
    m->out_freezes = files->out_freezes;
    m->out_freezes_all = files->out_freezes_all;
    m->quiet = files->quiet;
    m->old = g->config;
    return PL_OK;
}

pl_err tool_config_make(const struct tool *t, const struct tool_home *h, struct tool_witnesses *ws,
                        const struct tool_config_files *files, struct pl_wr *out,
                        char out_failed[static PATH_MAX])
{
    struct pl_locked locked PL_CLEANUP(pl_locked_unmap) = {0};
    struct given g = {0};
    struct making m = {.t = t, .h = h, .ws = ws, .failed = out_failed};
    PL_TRY(pl_crypto_new(&m.c));
    pl_err e = read_given(&m, &g, files);
    if (e == PL_OK)
        e = pl_locked_map(&locked, sizeof(struct pl_priv));
    if (e == PL_OK)
        e = make(&m, (struct pl_priv *)(void *)locked.base, out);
    pl_wr_free(&g.changes);
    pl_config_put(g.config);
    pl_crypto_free(m.c);
    return e;
}

pl_err tool_config_for_team(const struct tool *t, const struct tool_home *h,
                            struct pl_span previous, struct pl_wr *out,
                            char out_failed[static PATH_MAX])
{
    static struct tool_witnesses unchanged;
    uint8_t id[PL_ID_BYTES], operator_id[32];
    char hex[65], change[128];
    bool freezes = false;
    PL_TRY(tool_team_identify(id, operator_id, h));
    pl_hex(hex, PL_ARR(id));
    snprintf(change, sizeof(change), "{\"authority\":{\"team\":\"%s\"}}", hex);
    const struct tool_config_files files = {
        .previous = previous, .defaults = pl_span_str(change), .out_freezes = &freezes};
    return tool_config_make(t, h, &unchanged, &files, out, out_failed);
}
