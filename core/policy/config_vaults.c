/* What a configuration says of vaults: who witnesses whom, who makes no more keys, who has ended.
 */
#include "attest/entry.h"
#include "policy/config_internal.h"

#include <string.h>

/* A host name or numeric address, with a port or without. */
static bool is_authority(struct pl_span at)
{
    uint8_t text[PL_CONFIG_URL_MAX + 4];
    struct pl_wr w = pl_wr_fixed(text, sizeof(text));
    pl_wr_bytes(&w, at);
    pl_wr_str(&w, ":443");
    return pl_endpoint_ok(at) || pl_endpoint_ok(pl_wr_span(&w));
}

/* The submission prefix of a witness: "https://", host[:port], and optionally a path. */
static bool read_url(struct pl_config_witness *w, struct pl_span url)
{
    static const char scheme[] = "https://";
    const size_t n = sizeof(scheme) - 1;
    if (url.n <= n || url.n > PL_CONFIG_URL_MAX || memcmp(url.p, scheme, n) != 0)
        return false;
    for (size_t i = n; i < url.n; i++)
        if (url.p[i] <= ' ' || url.p[i] >= 0x7f || url.p[i] == '?' || url.p[i] == '#')
            return false;
    const uint8_t *path = memchr(url.p + n, '/', url.n - n);
    size_t host = path ? (size_t)(path - url.p) : url.n;
    w->at = pl_span_sub(url, n, host - n);
    w->path = pl_span_sub(url, host, url.n - host - (url.p[url.n - 1] == '/'));
    return is_authority(w->at);
}

/* One key must not count twice, nor must a log. */
static bool is_new(const struct pl_config *cfg, const struct pl_config_witness *w)
{
    for (unsigned i = 0; i < cfg->witnesses; i++)
        if (memcmp(cfg->witness[i].key.pub, w->key.pub, sizeof(w->key.pub)) == 0)
            return false;
    return !w->log.kind || !pl_config_log(cfg, w->log.name);
}

static bool read_log_key(const struct loading *l, struct pl_note_key *out, struct pl_span text)
{
    return pl_note_key_read(l->c, out, text) == PL_OK && out->kind == PL_NOTE_SIGN;
}

/* Without `log` it is no vault. */
static bool take_witness(struct loading *l, struct pl_config_witness *w, struct pl_span key,
                         struct pl_span log, struct pl_span url)
{
    struct pl_config *cfg = l->cfg;
    if (pl_note_key_read(l->c, &w->key, key) != PL_OK || w->key.kind != PL_NOTE_COSIGN ||
        (log.p && !read_log_key(l, &w->log, log)))
        return false;
    if (w->key.name.n > PL_NOTE_NAME_MAX || w->log.name.n > PL_NOTE_NAME_MAX ||
        cfg->witnesses == PL_WITNESSES_MAX || !read_url(w, url) || !is_new(cfg, w))
        return false;
    cfg->witness[cfg->witnesses++] = *w;
    cfg->vaults += w->log.kind != PL_NOTE_NONE;
    return true;
}

static void read_witness(struct pl_json *j, struct loading *l)
{
    struct pl_config_witness w = {0};
    struct pl_span name, key = {0}, log = {0}, url = {0};
    for (pl_json_object(j); pl_json_key(j, &name);) {
        if (pl_span_is(name, "key"))
            pl_json_plain(j, &key);
        else if (pl_span_is(name, "log"))
            pl_json_plain(j, &log);
        else if (pl_span_is(name, "url"))
            pl_json_plain(j, &url);
        else
            pl_json_refuse(j, PL_FAIL(JSON_UNKNOWN));
    }
    if (!take_witness(l, &w, key, log, url))
        pl_json_refuse(j, PL_FAIL(CONFIG_VALUE));
}

/* None at all, or enough that any two quorums have an honest one in common. */
void pl_config_read_witnesses(struct pl_json *j, struct loading *l)
{
    struct pl_quorum *q = &l->cfg->quorum;
    struct pl_span key;
    uint64_t f = 0, w = 0;
    for (pl_json_object(j); pl_json_key(j, &key);) {
        if (pl_span_is(key, "f"))
            pl_json_u53(j, PL_WITNESSES_MAX, &f);
        else if (pl_span_is(key, "w"))
            pl_json_u53(j, PL_WITNESSES_MAX, &w);
        else if (pl_span_is(key, "list"))
            for (pl_json_array(j); pl_json_item(j);)
                read_witness(j, l);
        else
            pl_json_refuse(j, PL_FAIL(JSON_UNKNOWN));
    }
    q->n = l->cfg->witnesses - (l->cfg->vaults > 0); /* no vault is a witness of its own log */
    q->f = (unsigned)f;
    q->w = (unsigned)w;
    if (q->n || q->f || q->w)
        pl_config_refuse(j, pl_quorum_check(q));
}

/* A vault that ends still has to be witnessed by the others. */
void pl_config_read_retired(struct pl_json *j, struct loading *l)
{
    struct pl_config *cfg = l->cfg;
    for (pl_json_array(j); pl_json_item(j);) {
        struct pl_span text;
        struct pl_note_key key;
        if (!pl_json_plain(j, &text))
            return;
        if (cfg->gone == PL_WITNESSES_MAX || !read_log_key(l, &key, text) ||
            pl_config_log(cfg, key.name))
            pl_json_refuse(j, PL_FAIL(CONFIG_VALUE));
        else
            cfg->retired[cfg->gone++] = key;
    }
}

void pl_config_read_draining(struct pl_json *j, struct loading *l)
{
    struct pl_config *cfg = l->cfg;
    for (pl_json_array(j); pl_json_item(j);) {
        struct pl_span text;
        struct pl_note_key key;
        if (!pl_json_plain(j, &text))
            return;
        if (cfg->drained == PL_WITNESSES_MAX || !read_log_key(l, &key, text))
            pl_json_refuse(j, PL_FAIL(CONFIG_VALUE));
        else
            memcpy(cfg->draining[cfg->drained++], key.pub, sizeof(key.pub));
    }
}

/* Appends {"log":KEY,"size":N,"root":HEX} to a list of *n. */
static void read_checkpoint(struct pl_json *j, const struct loading *l,
                            struct pl_config_backup list[static PL_WITNESSES_MAX], unsigned *n)
{
    struct pl_config_backup *b = &list[*n];
    struct pl_note_key key;
    struct pl_span name, log = {0};
    bool has_root = false;
    if (*n == PL_WITNESSES_MAX) {
        pl_json_refuse(j, PL_FAIL(CONFIG_VALUE));
        return;
    }
    for (pl_json_object(j); pl_json_key(j, &name);) {
        if (pl_span_is(name, "log"))
            pl_json_plain(j, &log);
        else if (pl_span_is(name, "size"))
            pl_json_u53(j, (UINT64_C(1) << 53) - 1, &b->head.size);
        else if (pl_span_is(name, "root"))
            has_root = pl_json_hex_exact(j, b->head.root.v, sizeof(b->head.root.v));
        else
            pl_json_refuse(j, PL_FAIL(JSON_UNKNOWN));
    }
    if (b->head.size == 0 || !has_root || !read_log_key(l, &key, log))
        pl_json_refuse(j, PL_FAIL(CONFIG_VALUE));
    else
        memcpy(b->log, key.pub, sizeof(b->log));
    ++*n;
}

void pl_config_read_backups(struct pl_json *j, struct loading *l)
{
    for (pl_json_array(j); pl_json_item(j);)
        read_checkpoint(j, l, l->cfg->backup, &l->cfg->backups);
}

const struct pl_head *pl_config_survivor(const struct pl_config *cfg,
                                         const uint8_t log[static PL_ED25519_PUB_BYTES])
{
    for (unsigned i = 0; i < cfg->survivors; i++)
        if (memcmp(cfg->survivor[i].log, log, sizeof(cfg->survivor[i].log)) == 0)
            return &cfg->survivor[i].head;
    return NULL;
}

/* A log is listed once, so that administrators sign the checkpoint that counts. */
void pl_config_read_survivors(struct pl_json *j, struct loading *l)
{
    struct pl_config *cfg = l->cfg;
    for (pl_json_array(j); pl_json_item(j);) {
        read_checkpoint(j, l, cfg->survivor, &cfg->survivors);
        const struct pl_config_backup *last = &cfg->survivor[cfg->survivors - 1];
        if (pl_config_survivor(cfg, last->log) != &last->head)
            pl_json_refuse(j, PL_FAIL(CONFIG_VALUE));
    }
}
