#include "policy/config_internal.h"
#include "policy/statement.h"
#include "policy/backup/unlock.h"

#include <stdlib.h>
#include <string.h>

static const char sign_label[] = "pleiad config 1"; /* signed with its NUL */
static const char root_label[] = "pleiad config root 1";

/* ---- reading the members ---- */

void pl_config_refuse(struct pl_json *j, pl_err e)
{
    if (e != PL_OK)
        pl_json_refuse(j, e);
}

static void read_key(struct pl_json *j, struct pl_pub *out)
{
    uint8_t spki[PL_SPKI_MAX];
    size_t n = 0;
    if (pl_json_b64u(j, spki, sizeof(spki), &n))
        pl_config_refuse(j, pl_pub_from_spki(out, pl_span(spki, n)));
}

static bool same_key(const struct pl_pub *a, const struct pl_pub *b)
{
    return a->type == b->type && memcmp(a->raw, b->raw, sizeof(a->raw)) == 0;
}

static void read_authority_keys(struct pl_json *j, struct pl_config_authority *a)
{
    for (pl_json_array(j); pl_json_item(j);) {
        struct pl_pub key;
        if (a->n == PL_CONFIG_AUTHORITY_MAX) {
            pl_json_refuse(j, PL_FAIL(CONFIG_VALUE));
            return;
        }
        key = (struct pl_pub){0};
        read_key(j, &key);
        for (unsigned i = 0; i < a->n; i++)
            if (same_key(&a->key[i], &key))
                pl_json_refuse(j, PL_FAIL(CONFIG_VALUE)); /* one key must not count twice */
        a->key[a->n++] = key;
    }
}

static void read_authority(struct pl_json *j, struct loading *l)
{
    struct pl_config_authority *a = &l->cfg->authority;
    uint64_t at_least = 0;
    struct pl_span key;
    for (pl_json_object(j); pl_json_key(j, &key);) {
        if (pl_span_is(key, "at_least"))
            pl_json_u53(j, PL_CONFIG_AUTHORITY_MAX, &at_least);
        else if (pl_span_is(key, "keys"))
            read_authority_keys(j, a);
        else if (pl_span_is(key, "team"))
            a->is_team = pl_statement_hex(j, a->team);
        else
            pl_json_refuse(j, PL_FAIL(JSON_UNKNOWN));
    }
    a->at_least = (unsigned)at_least;
    if (a->is_team ? at_least || a->n : at_least == 0 || at_least > a->n)
        pl_json_refuse(j, PL_FAIL(CONFIG_VALUE));
}

/* Puts the last hash where it belongs; the list is short and read once. */
static void keep_ascending(struct pl_config *cfg)
{
    uint8_t last[32];
    unsigned at = cfg->allowed - 1;
    memcpy(last, cfg->allow[at], sizeof(last));
    for (; at > 0 && memcmp(cfg->allow[at - 1], last, sizeof(last)) > 0; at--)
        memcpy(cfg->allow[at], cfg->allow[at - 1], sizeof(last));
    memcpy(cfg->allow[at], last, sizeof(last));
}

/* {"kind":"key","spki_sha256":HEX} or {"kind":"anyone"} */
static void read_allow_one(struct pl_json *j, struct pl_config *cfg)
{
    struct pl_span key, kind = {0};
    uint8_t spki[32];
    bool has_spki = false;
    for (pl_json_object(j); pl_json_key(j, &key);) {
        if (pl_span_is(key, "kind"))
            pl_json_plain(j, &kind);
        else if (pl_span_is(key, "spki_sha256"))
            has_spki = pl_json_hex_exact(j, spki, sizeof(spki));
        else
            pl_json_refuse(j, PL_FAIL(JSON_UNKNOWN));
    }
    if (pl_span_is(kind, "anyone") && !has_spki) {
        cfg->anyone = true;
    } else if (pl_span_is(kind, "key") && has_spki && cfg->allowed < PL_CONFIG_ALLOW_MAX) {
        memcpy(cfg->allow[cfg->allowed++], spki, sizeof(spki));
        keep_ascending(cfg);
    } else {
        pl_json_refuse(j, PL_FAIL(CONFIG_VALUE));
    }
}

static void read_create(struct pl_json *j, struct loading *l)
{
    struct pl_span key;
    bool has_allow = false;
    for (pl_json_object(j); pl_json_key(j, &key);) {
        if (pl_span_is(key, "allow")) {
            has_allow = true;
            for (pl_json_array(j); pl_json_item(j);)
                read_allow_one(j, l->cfg);
        } else if (pl_span_is(key, "keys_per_owner")) {
            pl_json_u53(j, UINT32_MAX, &l->cfg->keys_per_owner);
        } else if (pl_span_is(key, "keys_of_anyone")) {
            pl_json_u53(j, UINT32_MAX, &l->cfg->anyone_keys);
        } else {
            pl_json_refuse(j, PL_FAIL(JSON_UNKNOWN));
        }
    }
    if (!has_allow)
        pl_json_refuse(j, PL_FAIL(JSON_MISSING));
}

static void read_serial(struct pl_json *j, struct loading *l)
{
    pl_json_u53(j, (UINT64_C(1) << 53) - 1, &l->cfg->serial);
}

static void read_replaces(struct pl_json *j, struct loading *l)
{
    pl_json_hex_exact(j, l->cfg->replaces, sizeof(l->cfg->replaces));
}

static void read_version(struct pl_json *j, struct loading *l)
{
    uint64_t v = 0;
    (void)l;
    if (pl_json_u53(j, 1, &v) && v != 1)
        pl_json_refuse(j, PL_FAIL(CONFIG_VALUE));
}

static void read_name(struct pl_json *j, struct loading *l)
{
    pl_json_str(j, l->cfg->name, sizeof(l->cfg->name), 1, NULL);
}

static void read_post_quantum(struct pl_json *j, struct loading *l)
{
    pl_json_bool(j, &l->cfg->post_quantum);
}

static void read_time(struct pl_json *j, struct loading *l)
{
    struct pl_span word = {0};
    if (!pl_json_plain(j, &word))
        return;
    if (pl_span_is(word, "host"))
        l->cfg->time = PL_TIME_HOST;
    else if (pl_span_is(word, "witnessed"))
        l->cfg->time = PL_TIME_WITNESSED;
    else
        pl_json_refuse(j, PL_FAIL(CONFIG_BUILD));
}

static void read_limits(struct pl_json *j, struct loading *l)
{
    struct pl_span key;
    for (pl_json_object(j); pl_json_key(j, &key);) {
        if (pl_span_is(key, "keys"))
            pl_json_u53(j, PL_CONFIG_KEYS_MAX, &l->cfg->keys_max);
        else if (pl_span_is(key, "log_days"))
            pl_json_u53(j, PL_CONFIG_LOG_DAYS, &l->cfg->log_days);
        else if (pl_span_is(key, "archive_days"))
            pl_json_u53(j, PL_CONFIG_LOG_DAYS, &l->cfg->archive_days);
        else if (pl_span_is(key, "reseal_days"))
            pl_json_u53(j, PL_CONFIG_LOG_DAYS, &l->cfg->reseal_days);
        else
            pl_json_refuse(j, PL_FAIL(JSON_UNKNOWN));
    }
}

struct root_text {
    char label[PL_LABEL_MAX + 1];
    struct pl_span tee, trust;
    uint8_t cert[PL_CERT_MAX];
    size_t cert_n;
};

static void read_root_members(struct pl_json *j, struct root_text *r)
{
    struct pl_span key;
    for (pl_json_object(j); pl_json_key(j, &key);) {
        if (pl_span_is(key, "label"))
            pl_json_str(j, r->label, sizeof(r->label), 1, NULL);
        else if (pl_span_is(key, "tee"))
            pl_json_plain(j, &r->tee);
        else if (pl_span_is(key, "trust"))
            pl_json_plain(j, &r->trust);
        else if (pl_span_is(key, "cert"))
            pl_json_b64u(j, r->cert, sizeof(r->cert), &r->cert_n);
        else
            pl_json_refuse(j, PL_FAIL(JSON_UNKNOWN));
    }
}

/* pl_roots borrows its keys, so each certificate is copied into memory of the configuration. */
static void read_root(struct pl_json *j, struct loading *l)
{
    struct root_text r = {.cert_n = 0};
    read_root_members(j, &r);
    enum pl_trust trust = pl_span_is(r.trust, "dev")      ? PL_TRUST_DEV
                          : pl_span_is(r.trust, "custom") ? PL_TRUST_CUSTOM
                                                          : PL_TRUST_NONE;
    enum pl_tee tee = pl_tee_parse(r.tee);
    if (!pl_tee_supported(tee) || trust == PL_TRUST_NONE) {
        pl_json_refuse(j, PL_FAIL(CONFIG_VALUE));
        return;
    }
    if (l->cfg->certs == PL_ROOTS_MAX) {
        pl_json_refuse(j, PL_FAIL(CONFIG_VALUE));
        return;
    }
    uint8_t *copy = malloc(r.cert_n ? r.cert_n : 1);
    if (!copy) {
        pl_json_refuse(j, PL_FAIL(NO_MEMORY));
        return;
    }
    memcpy(copy, r.cert, r.cert_n);
    l->cfg->cert[l->cfg->certs++] = copy;
    pl_config_refuse(
        j, pl_roots_add_cert(l->c, &l->cfg->roots, tee, trust, r.label, pl_span(copy, r.cert_n)));
}

static void read_roots(struct pl_json *j, struct loading *l)
{
    for (pl_json_array(j); pl_json_item(j);)
        read_root(j, l);
}

static void read_issuers(struct pl_json *j, struct loading *l)
{
    pl_issuers_read(j, l->c, &l->cfg->issuers);
}

static void read_issuer_keys(struct pl_json *j, struct loading *l)
{
    struct pl_span word = {0};
    pl_json_plain(j, &word);
    l->cfg->issuer_keys_rotate = pl_span_is(word, "rotating");
    if (!l->cfg->issuer_keys_rotate && !pl_span_is(word, "pinned"))
        pl_json_refuse(j, PL_FAIL(CONFIG_VALUE));
}

static void read_vault_witnesses(struct pl_json *j, struct loading *l)
{
    struct pl_span word = {0};
    pl_json_plain(j, &word);
    l->cfg->vault_witnesses_rotate = pl_span_is(word, "rotating");
    if (!l->cfg->vault_witnesses_rotate && !pl_span_is(word, "pinned"))
        pl_json_refuse(j, PL_FAIL(CONFIG_VALUE));
}

/* As a policy may ask for them. */
static void read_labels(struct pl_json *j, struct loading *l)
{
    for (pl_json_array(j); pl_json_item(j);) {
        struct pl_span s = {0};
        if (!pl_json_plain(j, &s))
            return;
        if (!pl_policy_label(s) || l->cfg->labels == PL_CONFIG_LABELS)
            pl_json_refuse(j, PL_FAIL(CONFIG_VALUE));
        else
            l->cfg->label[l->cfg->labels++] = s;
    }
}

/* belief: what it says in whom or what a vault believes. Of the witnesses only who they are and how
 * many decide: see say_witnesses. */
static const struct {
    const char *name;
    void (*read)(struct pl_json *j, struct loading *l);
    bool optional;
    enum pl_belief belief;
} members[] = {
    {"pleiad_config", read_version, false, PL_BELIEFS},
    {"serial", read_serial, false, PL_BELIEFS},
    {"name", read_name, false, PL_BELIEFS},
    {"replaces", read_replaces, true, PL_BELIEFS},
    {"authority", read_authority, false, PL_BELIEFS},
    {"create", read_create, false, PL_BELIEFS},
    {"time", read_time, false, PL_BELIEF_MACHINES},
    {"witnesses", pl_config_read_witnesses, false, PL_BELIEFS},
    {"vault_witnesses", read_vault_witnesses, true, PL_BELIEFS},
    {"draining", pl_config_read_draining, true, PL_BELIEFS},
    {"retired", pl_config_read_retired, true, PL_BELIEFS},
    {"backups", pl_config_read_backups, true, PL_BELIEFS},
    {"survivors", pl_config_read_survivors, true, PL_BELIEF_MACHINES},
    {"roots", read_roots, true, PL_BELIEF_MACHINES},
    {"limits", read_limits, true, PL_BELIEFS},
    {"issuers", read_issuers, true, PL_BELIEF_ISSUERS},
    {"issuer_keys", read_issuer_keys, true, PL_BELIEFS},
    {"labels", read_labels, true, PL_BELIEF_LABELS},
    {"post_quantum", read_post_quantum, true, PL_BELIEFS},
};
enum { MEMBERS = sizeof(members) / sizeof(*members) };

static unsigned member(struct pl_span key)
{
    unsigned i = 0;
    while (i < MEMBERS && !pl_span_is(key, members[i].name))
        i++;
    return i;
}

static void read_member(struct pl_json *j, struct pl_span key, struct loading *l)
{
    unsigned i = member(key);
    if (i == MEMBERS) {
        pl_json_refuse(j, PL_FAIL(JSON_UNKNOWN));
        return;
    }
    members[i].read(j, l);
    l->seen |= 1u << i;
}

/* The rules that concern several members. */
static pl_err check_together(const struct pl_config *cfg)
{
    PL_REQUIRE(cfg->time != PL_TIME_WITNESSED || cfg->quorum.n > 0, CONFIG_TIME);
    PL_REQUIRE(cfg->survivors == 0 || cfg->authority.is_team, CONFIG_VALUE);
    /* a vault that may still serve must not have a second life */
    for (unsigned i = 0; i < cfg->backups; i++)
        PL_REQUIRE(pl_config_retires(cfg, cfg->backup[i].log), CONFIG_BACKUP);
    return PL_OK;
}

static pl_err read_config(struct loading *l, struct pl_span text, char *out_pointer)
{
    struct pl_json j;
    struct pl_span key;
    pl_json_init(&j, text);
    for (pl_json_object(&j); pl_json_key(&j, &key);)
        read_member(&j, key, l);
    pl_err e = pl_json_end(&j);
    if (e != PL_OK && out_pointer)
        pl_json_pointer(&j, out_pointer, PL_JSON_POINTER_MAX);
    for (unsigned i = 0; e == PL_OK && i < MEMBERS; i++)
        if (!members[i].optional && !(l->seen >> i & 1))
            e = PL_FAIL(JSON_MISSING);
    return e == PL_OK ? check_together(l->cfg) : e;
}

/* ---- signatures ---- */

static pl_err signed_text(struct pl_wr *w, struct pl_span config)
{
    pl_wr_bytes(w, pl_span(sign_label, sizeof(sign_label)));
    pl_wr_bytes(w, config);
    return pl_wr_end(w);
}

struct signature {
    struct pl_pub key;
    uint8_t sig[64];
};

struct signed_doc {
    struct pl_span config;
    unsigned n;
    struct signature signature[PL_CONFIG_SIGNATURES];
};

static void read_signature(struct pl_json *j, struct signature *s)
{
    struct pl_span key;
    for (pl_json_object(j); pl_json_key(j, &key);) {
        if (pl_span_is(key, "spki"))
            read_key(j, &s->key);
        else if (pl_span_is(key, "signature"))
            pl_json_b64u_exact(j, s->sig, sizeof(s->sig));
        else
            pl_json_refuse(j, PL_FAIL(JSON_UNKNOWN));
    }
}

static pl_err read_signed(struct signed_doc *d, struct pl_span text, char *out_pointer)
{
    struct pl_json j;
    struct pl_span key;
    pl_json_init(&j, text);
    for (pl_json_object(&j); pl_json_key(&j, &key);) {
        if (pl_span_is(key, "config")) {
            pl_json_raw(&j, &d->config);
        } else if (pl_span_is(key, "signatures")) {
            for (pl_json_array(&j); pl_json_item(&j);)
                if (d->n < PL_CONFIG_SIGNATURES)
                    read_signature(&j, &d->signature[d->n++]);
                else
                    pl_json_refuse(&j, PL_FAIL(CONFIG_VALUE));
        } else {
            pl_json_refuse(&j, PL_FAIL(JSON_UNKNOWN));
        }
    }
    pl_err e = pl_json_end(&j);
    if (e != PL_OK && out_pointer)
        pl_json_pointer(&j, out_pointer, PL_JSON_POINTER_MAX);
    return e;
}

static bool signed_by(struct pl_crypto *c, const struct signed_doc *d, const struct pl_pub *key,
                      struct pl_span text)
{
    for (unsigned i = 0; i < d->n; i++)
        if (same_key(&d->signature[i].key, key) &&
            pl_pub_verify(c, key, text, d->signature[i].sig) == PL_OK)
            return true;
    return false;
}

/* Distinct keys of the authority, however many signatures there are of each; `why` when they are
 * too few. */
static pl_err check_signatures(struct pl_crypto *c, const struct signed_doc *d,
                               const struct pl_config_authority *a, struct pl_span canon,
                               pl_err why)
{
    unsigned good = 0;
    struct pl_wr text PL_CLEANUP(pl_wr_free) = pl_wr_heap(PL_CONFIG_BYTES + sizeof(sign_label));
    PL_TRY(signed_text(&text, canon));
    for (unsigned i = 0; i < a->n; i++)
        good += signed_by(c, d, &a->key[i], pl_wr_span(&text));
    return good >= a->at_least ? PL_OK : why;
}

/* ---- the root ---- */

pl_err pl_config_root(struct pl_crypto *c, uint8_t out[static 32], struct pl_span config)
{
    struct pl_wr canon PL_CLEANUP(pl_wr_free) = pl_wr_heap(2 * PL_CONFIG_BYTES);
    struct pl_wr leaves PL_CLEANUP(pl_wr_free) = pl_wr_heap(MEMBERS * 128);
    struct pl_json j;
    struct pl_span key, value;
    PL_TRY(pl_jcs(&canon, config));
    pl_wr_bytes(&leaves, pl_span(root_label, sizeof(root_label)));
    pl_json_init(&j, pl_wr_span(&canon));
    for (pl_json_object(&j); pl_json_key(&j, &key);) {
        uint8_t digest[32];
        pl_wr_u8(&leaves, (uint8_t)key.n);
        pl_wr_bytes(&leaves, key);
        if (!pl_json_raw(&j, &value))
            break;
        PL_TRY(pl_sha256_one(c, digest, value));
        pl_wr_bytes(&leaves, PL_ARR(digest));
    }
    PL_TRY(pl_json_end(&j));
    PL_TRY(pl_wr_end(&leaves));
    return pl_sha256_one(c, out, pl_wr_span(&leaves));
}

/* New witnesses must not be able to set the time, or to outvote an external witness. */
bool pl_config_pins_witnesses(const struct pl_config *cfg)
{
    return !cfg->vault_witnesses_rotate || cfg->time != PL_TIME_HOST ||
           cfg->vaults != cfg->witnesses;
}

/* Another address of a witness changes nobody's trust. */
static void say_witnesses(struct pl_wr *w, const struct pl_config *cfg)
{
    const bool rotate = !pl_config_pins_witnesses(cfg);
    /* No pinned quorum has f = 255, so the two forms always differ. */
    pl_wr_u8(w, rotate ? UINT8_MAX : (uint8_t)cfg->quorum.f);
    pl_wr_u8(w, rotate ? (uint8_t)(cfg->quorum.n > 0) : (uint8_t)cfg->quorum.w);
    for (unsigned i = 0; !rotate && i < cfg->witnesses; i++) {
        const struct pl_config_witness *one = &cfg->witness[i];
        pl_wr_vec(w, one->key.name);
        pl_wr_bytes(w, PL_ARR(one->key.pub));
        pl_wr_vec(w, one->log.name);
        pl_wr_bytes(w, PL_ARR(one->log.pub));
    }
}

/* The issuers without their keys. The leading zero distinguishes this from the pinned form. */
static void say_issuers(struct pl_wr *w, const struct pl_issuers *all)
{
    for (unsigned i = 0; i < all->n; i++) {
        const struct pl_issuer *one = all->issuer[i];
        pl_wr_u8(w, 0);
        pl_wr_vec(w, pl_span_str(one->issuer));
        pl_wr_vec(w, pl_span_str(one->audience));
        pl_wr_vec(w, pl_span_str(one->roles_claim));
        pl_wr_vec(w, pl_span_str(one->nonce_claim));
    }
}

static pl_err digest_belief(struct pl_crypto *c, struct pl_config *cfg, struct pl_span canon,
                            enum pl_belief belief)
{
    struct pl_wr w PL_CLEANUP(pl_wr_free) = pl_wr_heap(4 * PL_CONFIG_BYTES);
    struct pl_json j;
    struct pl_span key, value;
    pl_json_init(&j, canon);
    for (pl_json_object(&j); pl_json_key(&j, &key);) {
        const unsigned i = member(key);
        if (!pl_json_raw(&j, &value) || members[i].belief != belief)
            continue;
        pl_wr_u8(&w, (uint8_t)key.n);
        pl_wr_bytes(&w, key);
        pl_wr_vec(&w, value);
    }
    PL_TRY(pl_json_end(&j));
    if (belief == PL_BELIEF_MACHINES)
        say_witnesses(&w, cfg);
    if (belief == PL_BELIEF_ISSUERS && cfg->issuer_keys_rotate) {
        w.n = 0;
        say_issuers(&w, &cfg->issuers);
    }
    PL_TRY(pl_wr_end(&w));
    return pl_sha256_one(c, cfg->belief[belief], pl_wr_span(&w));
}

/* ---- the whole ---- */

static void move(struct pl_span *s, const uint8_t *from, const uint8_t *to)
{
    s->p = s->p ? to + (s->p - from) : NULL;
}

static pl_err load(struct loading *l, struct pl_span signed_doc, char *out_pointer)
{
    struct signed_doc d = {0};
    struct pl_wr canon PL_CLEANUP(pl_wr_free) = pl_wr_heap(2 * PL_CONFIG_BYTES);
    PL_REQUIRE(signed_doc.n <= PL_CONFIG_BYTES, CONFIG_VALUE);
    PL_TRY(read_signed(&d, signed_doc, out_pointer));
    PL_REQUIRE(d.config.n, JSON_MISSING);
    PL_TRY(read_config(l, d.config, out_pointer));
    PL_TRY(pl_jcs(&canon, d.config));
    PL_TRY(check_signatures(l->c, &d, &l->cfg->authority, pl_wr_span(&canon),
                            PL_FAIL(CONFIG_SIGNATURES)));
    PL_TRY(
        pl_sha256_one(l->c, l->cfg->operator_id, pl_json_member(pl_wr_span(&canon), "authority")));
    PL_TRY(pl_unlock_operator(l->c, l->cfg->unlock_id, l->cfg->operator_id));
    for (unsigned i = 0; i < PL_BELIEFS; i++)
        PL_TRY(digest_belief(l->c, l->cfg, pl_wr_span(&canon), (enum pl_belief)i));
    uint8_t *text = malloc(signed_doc.n);
    PL_REQUIRE(text, NO_MEMORY);
    memcpy(text, signed_doc.p, signed_doc.n);
    l->cfg->text = pl_span(text, signed_doc.n);
    l->cfg->text_owned = text;
    for (unsigned i = 0; i < l->cfg->labels; i++)
        move(&l->cfg->label[i], signed_doc.p, text);
    for (unsigned i = 0; i < l->cfg->gone; i++)
        move(&l->cfg->retired[i].name, signed_doc.p, text);
    for (unsigned i = 0; i < l->cfg->witnesses; i++) {
        struct pl_config_witness *w = &l->cfg->witness[i];
        struct pl_span *const in_text[] = {&w->at, &w->path, &w->key.name, &w->log.name};
        for (size_t k = 0; k < sizeof(in_text) / sizeof(*in_text); k++)
            move(in_text[k], signed_doc.p, text);
    }
    return pl_config_root(l->c, l->cfg->root, pl_wr_span(&canon));
}

pl_err pl_config_load(struct pl_config **out, struct pl_crypto *c, struct pl_span signed_doc,
                      char *out_pointer)
{
    *out = NULL;
    if (out_pointer)
        *out_pointer = 0;
    struct pl_config *cfg = calloc(1, sizeof(*cfg));
    PL_REQUIRE(cfg, NO_MEMORY);
    cfg->refs = 1;
    cfg->roots = *pl_roots_builtin();
    cfg->keys_max = PL_CONFIG_KEYS_MAX;
    cfg->keys_per_owner = PL_CONFIG_OWNER_KEYS;
    cfg->anyone_keys = PL_CONFIG_ANYONE_KEYS;
    struct loading *l = calloc(1, sizeof(*l));
    if (l)
        *l = (struct loading){.c = c, .cfg = cfg};
    pl_err e = l ? load(l, signed_doc, out_pointer) : PL_FAIL(NO_MEMORY);
    free(l);
    if (e != PL_OK) {
        pl_config_put(cfg);
        return e;
    }
    *out = cfg;
    return PL_OK;
}

pl_err pl_config_signed(struct pl_crypto *c, const struct pl_config *by,
                        const struct pl_config *cfg)
{
    struct signed_doc d = {0};
    struct pl_wr canon PL_CLEANUP(pl_wr_free) = pl_wr_heap(2 * PL_CONFIG_BYTES);
    PL_REQUIRE(!by->authority.is_team, CONFIG_AUTHORITY);
    PL_TRY(read_signed(&d, cfg->text, NULL));
    PL_TRY(pl_jcs(&canon, d.config));
    return check_signatures(c, &d, &by->authority, pl_wr_span(&canon), PL_FAIL(CONFIG_AUTHORITY));
}

pl_err pl_config_follows(struct pl_crypto *c, const struct pl_config *now,
                         const struct pl_config *next)
{
    PL_REQUIRE(memcmp(next->replaces, now->root, sizeof(now->root)) == 0, CONFIG_OTHER);
    PL_REQUIRE(next->serial > now->serial, CONFIG_SERIAL);
    if (!now->authority.is_team)
        return pl_config_signed(c, now, next);
    PL_REQUIRE(memcmp(next->operator_id, now->operator_id, sizeof(now->operator_id)) == 0,
               CONFIG_AUTHORITY);
    return PL_OK;
}

bool pl_config_unlocks(const struct pl_config *cfg, const struct pl_vault_self *self)
{
    return cfg && cfg->authority.is_team && memcmp(cfg->unlock_id, self->operator_id, 32) == 0;
}

void pl_config_get(struct pl_config *cfg) { cfg->refs++; }

void pl_config_put(struct pl_config *cfg)
{
    if (!cfg || --cfg->refs)
        return;
    for (unsigned i = 0; i < cfg->certs; i++)
        free(cfg->cert[i]);
    pl_issuers_free(&cfg->issuers);
    free(cfg->text_owned);
    free(cfg);
}

const struct pl_note_key *pl_config_log(const struct pl_config *cfg, struct pl_span origin)
{
    const struct pl_config_witness *w = pl_config_vault(cfg, origin);
    for (unsigned i = 0; !w && i < cfg->gone; i++)
        if (pl_span_eq(cfg->retired[i].name, origin))
            return &cfg->retired[i];
    return w ? &w->log : NULL;
}

const struct pl_config_witness *pl_config_vault(const struct pl_config *cfg, struct pl_span origin)
{
    for (unsigned i = 0; i < cfg->witnesses; i++)
        if (cfg->witness[i].log.kind && pl_span_eq(cfg->witness[i].log.name, origin))
            return &cfg->witness[i];
    return NULL;
}

bool pl_config_retires(const struct pl_config *cfg, const uint8_t log[static PL_ED25519_PUB_BYTES])
{
    for (unsigned i = 0; i < cfg->gone; i++)
        if (memcmp(cfg->retired[i].pub, log, sizeof(cfg->retired[i].pub)) == 0)
            return true;
    return false;
}

const struct pl_config_backup *pl_config_backup(const struct pl_config *cfg,
                                                const uint8_t log[static PL_ED25519_PUB_BYTES])
{
    for (unsigned i = 0; i < cfg->backups; i++)
        if (memcmp(cfg->backup[i].log, log, sizeof(cfg->backup[i].log)) == 0)
            return &cfg->backup[i];
    return NULL;
}

bool pl_config_lists(const struct pl_config *cfg, const uint8_t spki_sha256[static 32])
{
    unsigned lo = 0, hi = cfg->allowed;
    while (lo < hi) {
        unsigned mid = lo + (hi - lo) / 2;
        int c = memcmp(cfg->allow[mid], spki_sha256, 32);
        if (c == 0)
            return true;
        lo = c < 0 ? mid + 1 : lo;
        hi = c < 0 ? hi : mid;
    }
    return false;
}

static void put_signature(struct pl_jw *j, const struct signature *s)
{
    uint8_t spki[PL_SPKI_MAX];
    pl_jw_open(j, '{');
    pl_jw_key(j, "signature");
    pl_jw_b64u(j, PL_ARR(s->sig));
    pl_jw_key(j, "spki");
    pl_jw_b64u(j, pl_span(spki, pl_pub_to_spki(spki, &s->key)));
    pl_jw_close(j, '}');
}

/* With the signatures that it has, and one of each key. */
static pl_err sign(struct pl_crypto *c, struct pl_wr *out, const struct signed_doc *d,
                   const struct pl_priv *keys, size_t n)
{
    struct pl_wr canon PL_CLEANUP(pl_wr_free) = pl_wr_heap(2 * PL_CONFIG_BYTES);
    struct pl_wr text PL_CLEANUP(pl_wr_free) = pl_wr_heap(PL_CONFIG_BYTES + sizeof(sign_label));
    PL_TRY(pl_jcs(&canon, d->config));
    PL_TRY(signed_text(&text, pl_wr_span(&canon)));
    struct pl_jw j = pl_jw(out);
    pl_jw_open(&j, '{');
    pl_jw_key(&j, "config");
    pl_jw_raw(&j, pl_wr_span(&canon));
    pl_jw_key(&j, "signatures");
    pl_jw_open(&j, '[');
    for (unsigned i = 0; i < d->n; i++)
        put_signature(&j, &d->signature[i]);
    for (size_t i = 0; i < n; i++) {
        struct signature s;
        PL_TRY(pl_priv_public(c, &s.key, &keys[i]));
        PL_TRY(pl_priv_sign(c, s.sig, &keys[i], pl_wr_span(&text)));
        put_signature(&j, &s);
    }
    pl_jw_close(&j, ']');
    pl_jw_close(&j, '}');
    return pl_wr_end(out);
}

pl_err pl_config_sign(struct pl_crypto *c, struct pl_wr *out, struct pl_span config,
                      const struct pl_priv *keys, size_t n)
{
    const struct signed_doc d = {.config = config};
    return sign(c, out, &d, keys, n);
}

pl_err pl_config_sign_too(struct pl_crypto *c, struct pl_wr *out, struct pl_span signed_doc,
                          const struct pl_priv *key)
{
    struct signed_doc d = {0};
    PL_TRY(read_signed(&d, signed_doc, NULL));
    PL_REQUIRE(d.config.n, JSON_MISSING);
    PL_REQUIRE(d.n < PL_CONFIG_SIGNATURES, CONFIG_VALUE);
    return sign(c, out, &d, key, 1);
}
