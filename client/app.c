/* This process: the TEE it runs in, what it believes, its key and certificate on the channel. */
#include "client/approval.h"
#include "client/base/common.h"
#include "client/hsm/pool.h"
#include "client/identity/chain.h"
#include "crypto/verified.h"
#include "platform/input/input.h"
#include "client/internal.h"
#include "client/identity/signing_key.h"
#include "platform/memory_limit.h"
#include "private/approval.h"
#include "policy/team/roster.h"
#include "private/connections.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

enum { PEM_BYTES = 16 * 1024 };

static _Thread_local char open_detail[512];

/* A client meets the same rosters, collateral and statements in many contexts. */
struct pl_verified pl_verified_by_client;

/* A container often cannot raise its limit of locked memory, so every program that has the library
 * goes on if no swap can expose its secrets. A vault does not link the library, and refuses to start. */
__attribute__((constructor)) static void tolerate_memory_limit(void)
{
    pl_locked_tolerate_limit();
}

struct pl_interval pl_app_now(void) { return pl_clock_about(PL_CLOCK_SKEW_S); }

struct pl_interval pl_app_tls_now(void *arg)
{
    (void)arg;
    return pl_app_now();
}

const char *pl_app_detail(const struct pl_app *app) { return app ? app->detail : open_detail; }

/* ---- files of keys and roots ---- */

static pl_err open_named_key(struct pl_app *app, struct pl_signing_key **out, const char *name,
                             bool in_memory)
{
    const pl_err e = pl_identity_open(out, app->crypto, name, in_memory);
    pl_app_say(app, e == PL_OK ? "" : pl_hsm_detail(), "");
    return e;
}

pl_err pl_key_file(struct pl_app *app, struct pl_priv *out, const char *path)
{
    struct pl_signing_key *key = NULL;
    PL_TRY(open_named_key(app, &key, path, true));
    *out = *pl_signing_priv(key);
    pl_signing_key_close(key);
    return PL_OK;
}

/* PEM or DER; the DER stays in app->root_mem for as long as the app lives. */
static pl_err add_root(struct pl_app *app, const struct pl_root_file *r, struct pl_wr *mem)
{
    struct pl_wr file PL_CLEANUP(pl_wr_free) = {0};
    pl_app_say(app, r->path, "");
    const enum pl_tee tee = pl_tee_parse(pl_span_str(r->tee));
    PL_REQUIRE(tee != PL_TEE_NONE, TEE_NONE);
    PL_TRY(pl_input_read(&file, r->path, PEM_BYTES));
    pl_input_pem(&file, "CERTIFICATE");
    struct pl_span in = pl_wr_span(&file);
    *mem = pl_wr_heap(PEM_BYTES);
    uint8_t *der = pl_wr_take(mem, in.n);
    PL_REQUIRE(der, NO_MEMORY);
    size_t n = in.n;
    if (in.n && in.p[0] == 0x30)
        memcpy(der, in.p, in.n);
    else
        PL_TRY(pl_unpem(der, in.n, &n, &in, "CERTIFICATE"));
    PL_TRY(pl_roots_add_cert(app->crypto, &app->roots, tee,
                             r->development ? PL_TRUST_DEV : PL_TRUST_CUSTOM, r->label,
                             pl_span(der, n)));
    pl_app_say(app, "", "");
    return PL_OK;
}

static pl_err load_trust(struct pl_app *app, const struct pl_app_config *cfg)
{
    const char *bad = "";
    struct pl_trust_set *trust;
    app->roots = *pl_roots_builtin();
    if (cfg->collateral) {
        app->collateral = strdup(cfg->collateral);
        PL_REQUIRE(app->collateral, NO_MEMORY);
        app->collateral_mark = pl_trust_mark(app->collateral);
    }
    PL_REQUIRE(cfg->roots <= PL_ROOTS_MAX, ROOTS_FULL);
    for (size_t i = 0; i < cfg->roots; i++)
        PL_TRY(add_root(app, &cfg->root[i], &app->root_mem[i]));
    pl_err e = pl_trust_load(&trust, app->crypto, &app->roots, cfg->collateral, &bad);
    app->trust = trust;
    if (e != PL_OK)
        pl_app_say(app, bad ? bad : "", "");
    return e;
}

void pl_app_learn_authorities(struct pl_app *app, const struct pl_roster *roster)
{
    if (!roster || memcmp(app->last_learned, roster->sha256, sizeof(roster->sha256)) == 0)
        return;
    const struct pl_authorities before = app->authorities;
    memcpy(app->last_learned, roster->sha256, sizeof(roster->sha256));
    pl_authorities_of_roster(&app->authorities, roster->statement);
    /* A cached chain may have the name of the authority's file instead of the roster's. */
    if (memcmp(before.one, app->authorities.one, sizeof(before.one)) != 0)
        app->chains = (struct pl_chain_cache){0};
}

struct pl_verifier pl_app_vault_verifier(struct pl_app *app, struct pl_interval now)
{
    struct pl_verifier v = pl_trust_verifier(app->trust, app->crypto, &app->chains, now);
    v.authorities = &app->authorities;
    return v;
}

/* ---- the channel's keys and certificates ----
 *
 * Each vault gets a key and a certificate of its own, so that two vaults see nothing in common.
 * No evidence is in them: that would cost a quote more, and what the session's evidence says, of
 * this key and of this very connection, says it all. */

pl_err pl_app_make_key(struct pl_app *app, struct pl_priv *out)
{
    uint8_t seed[PL_P256_SEED_BYTES], pub[PL_P256_PUB_BYTES];
    pl_err e = pl_entropy(seed, sizeof(seed));
    if (e == PL_OK)
        e = pl_p256_make(app->crypto, out->raw, pub, seed);
    out->type = e == PL_OK ? PL_PUB_P256 : PL_PUB_NONE;
    pl_wipe(seed, sizeof(seed));
    return e;
}

static pl_err make_certificate(struct pl_app *app, struct pl_wr *out, const struct pl_priv *key)
{
    int64_t now_s;
    struct pl_pub pub;
    struct pl_ratls_new n = {.name = "pleiad client"};
    PL_TRY(pl_clock_wall(&now_s));
    PL_TRY(pl_entropy(n.serial, sizeof(n.serial)));
    n.valid.from_s = now_s - PL_LEAF_BACK_S;
    n.valid.to_s = n.valid.from_s + PL_TLS_LEAF_MAX_S - 1;
    PL_TRY(pl_any_public(app->crypto, &pub, key));
    return pl_ratls_make_with(app->crypto, out, key, &pub, pl_any_sign, &n);
}

static pl_err make_leaf(struct pl_app *app, struct pl_tls_ctx **out, const struct pl_priv *key)
{
    struct pl_wr der PL_CLEANUP(pl_wr_free) = pl_wr_heap(PL_RATLS_MAX);
    const bool from_file = key == app->key && app->leaf.n;
    if (!from_file)
        PL_TRY(make_certificate(app, &der, key));
    else if (pl_time_before(pl_app_now(), app->leaf_to_s) != PL_TRUE)
        return PL_FAIL(LEAF_OVER);
    if (!app->tls_settings)
        PL_TRY(pl_tls_ctx_new(&app->tls_settings, app->crypto, &(struct pl_tls_config){0}));
    const struct pl_tls_config cfg = {.leaf = pl_wr_span(from_file ? &app->leaf : &der),
                                      .key = key,
                                      .signer = pl_signer_of(key),
                                      .now = pl_app_tls_now,
                                      .settings = app->tls_settings};
    return pl_tls_ctx_new(out, app->crypto, &cfg);
}

/* A vault recognises the creator of a prepared key, and a repeated request, by the key of the
 * connection. An attested caller therefore keeps one key for each vault, which tells that vault no
 * more than the caller's evidence does. */
static pl_err choose_key(struct pl_priv *out, struct pl_app *app, const struct pl_link_key *caller)
{
    if (caller->key == PL_KEY_OF_OWNER)
        return pl_app_owner_at(out, app, caller->salt);
    if (caller->key == PL_KEY_OF_ATTESTED)
        return pl_pool_attested_key(out, app, caller->salt);
    return pl_app_make_key(app, out);
}

pl_err pl_leaf_new(struct pl_app *app, const struct pl_link_key *caller, struct pl_tls_ctx **out)
{
    if (caller->key == PL_KEY_OF_CLIENT)
        return make_leaf(app, out, app->key);
    struct pl_priv *key = &app->key[1];
    pl_err e = choose_key(key, app, caller);
    if (e == PL_OK)
        e = make_leaf(app, out, key);
    pl_wipe(key, sizeof(*key)); /* TLS keeps its own copy */
    return e;
}

pl_err pl_app_make_client_key(struct pl_app *app)
{
    struct pl_pub pub;
    if (app->own_key)
        return PL_OK;
    PL_REQUIRE(!app->busy, WORK_BUSY);
    PL_ASSERT(!app->opened_client);
    PL_TRY(pl_app_make_key(app, app->key));
    PL_TRY(pl_priv_public(app->crypto, &pub, app->key));
    PL_TRY(pl_pub_sha256(app->crypto, app->spki_sha256, &pub));
    app->own_key = true;
    return PL_OK;
}

/* ---- open and close ---- */

static pl_err open_tee(struct pl_app *app, const struct pl_app_config *cfg)
{
    if (cfg->no_tee) {
        PL_REQUIRE(!cfg->must_attest, TEE_NONE);
        return PL_OK;
    }
    pl_err e = pl_tee_open(&app->tee, cfg->tee);
    bool optional = !cfg->tee && !cfg->must_attest && pl_err_code(e) == PL_E_TEE_NONE;
    if (e != PL_OK && !optional)
        pl_app_say(app, cfg->tee ? cfg->tee : pl_tee_names(), pl_tee_detail());
    if (optional)
        pl_failure_clear();
    if (e != PL_OK)
        return optional ? PL_OK : e;
    e = pl_tee_measured(app->tee, &app->measured);
    if (e != PL_OK)
        pl_app_say(app, "measured input", pl_tee_detail());
    return e;
}

static pl_err use_opened_key(struct pl_app *app)
{
    *app->key = *pl_signing_priv(app->opened_client);
    memcpy(app->spki_sha256, app->opened_client->sha256, sizeof(app->spki_sha256));
    app->leaf = pl_wr_heap(PL_TLS_CHAIN_MAX * PEM_BYTES);
    return pl_identity_chain(&app->leaf, &app->leaf_to_s, app->crypto, app->opened_client,
                             pl_app_now());
}

static pl_err open_key(struct pl_app *app, const char *path)
{
    if (!path)
        return PL_OK;
    PL_TRY(open_named_key(app, &app->opened_client, path, false));
    app->own_key = true;
    const pl_err e = use_opened_key(app);
    if (e != PL_OK)
        pl_app_say(app, path, pl_hsm_detail());
    return e;
}

void pl_app_present_key(struct pl_app *app, const char *key_name)
{
    PL_ASSERT(!app->own_key && !app->opened_client);
    app->presents_key =
        pl_identity_open_unlocked(&app->opened_client, app->crypto, key_name) == PL_OK &&
        use_opened_key(app) == PL_OK;
    pl_failure_clear();
}

/* The channel speaks with the owner's key of each vault, which is of the root's type. */
static pl_err open_owner(struct pl_app *app, const char *path)
{
    if (!path)
        return PL_OK;
    app->owner = (struct pl_priv *)(void *)pl_arena_take(&app->secrets, sizeof(*app->owner));
    app->owner_file = strdup(path);
    PL_REQUIRE(app->owner && app->owner_file, NO_MEMORY);
    PL_TRY(open_named_key(app, &app->opened_owner, path, true));
    *app->owner = *pl_signing_priv(app->opened_owner);
    memcpy(app->owner_sha256, app->opened_owner->sha256, sizeof(app->owner_sha256));
    pl_app_say(app, path, "a sole owner's key must be P-256");
    PL_REQUIRE(app->owner->type == PL_PUB_P256, KEY_FORMAT);
    pl_app_say(app, "", "");
    return PL_OK;
}

pl_err pl_app_set_owner(struct pl_app *app, const struct pl_signing_key *key)
{
    pl_app_say(app, "", app->owner ? "it already has an owner" : "");
    PL_REQUIRE(key && !app->owner && !app->busy, CALL_ARGUMENT);
    PL_REQUIRE(!key->holder.sign, KEY_NOT_IN_FILE);
    PL_REQUIRE(key->signer.pub.type == PL_PUB_P256, KEY_FORMAT);
    app->owner = (struct pl_priv *)(void *)pl_arena_take(&app->secrets, sizeof(*app->owner));
    PL_REQUIRE(app->owner, NO_MEMORY);
    *app->owner = *pl_signing_priv(key);
    memcpy(app->owner_sha256, key->sha256, sizeof(app->owner_sha256));
    return PL_OK;
}

static pl_err open_app(struct pl_app *app, const struct pl_app_config *cfg)
{
    PL_TRY(open_tee(app, cfg));
    PL_TRY(pl_crypto_new(&app->crypto));
    PL_TRY(pl_locked_map(&app->locked, PL_APP_SECRETS + 4096));
    app->secrets = pl_locked_arena(&app->locked);
    app->key = (struct pl_priv *)(void *)pl_arena_take(&app->secrets, 2 * sizeof(*app->key));
    PL_ASSERT(app->key);
    PL_TRY(load_trust(app, cfg));
    PL_TRY(open_key(app, cfg->client_key));
    PL_TRY(open_owner(app, cfg->owner_key));
    if (cfg->token)
        PL_TRY(pl_tokens_read(app, cfg->token));
    PL_TRY(pl_pool_join(app, NULL));
    return pl_client_new(&app->loop, app->crypto);
}

pl_err pl_app_open(struct pl_app **out, const struct pl_app_config *cfg)
{
    *out = NULL;
    open_detail[0] = 0;
    struct pl_app *app = calloc(1, sizeof(*app));
    PL_REQUIRE(app, NO_MEMORY);
    pl_err e = open_app(app, cfg);
    if (e == PL_OK) {
        *out = app;
        return PL_OK;
    }
    memcpy(open_detail, app->detail, sizeof(open_detail));
    pl_app_close(app);
    return e;
}

void pl_app_close(struct pl_app *app)
{
    if (!app)
        return;
    pl_client_free(app->loop);
    pl_pool_leave(app);
    pl_tls_ctx_free(app->tls_settings);
    pl_trust_free(app->trust);
    for (size_t i = 0; i < PL_ROOTS_MAX; i++)
        pl_wr_free(&app->root_mem[i]);
    pl_wr_free(&app->tokens);
    pl_wr_free(&app->leaf);
    pl_tee_files_free(&app->measured);
    pl_tee_close(app->tee);
    pl_crypto_free(app->crypto);
    pl_locked_unmap(&app->locked);
    for (size_t i = 0; i < app->list_sources; i++)
        free(app->list_source[i]);
    free(app->list_folder);
    free(app->owner_file);
    pl_signing_key_close(app->opened_client);
    pl_signing_key_close(app->opened_owner);
    free(app->collateral);
    free(app);
}

bool pl_app_attested(const struct pl_app *app) { return app->tee != NULL; }

pl_err pl_app_certificate(char **out_pem, struct pl_app *app)
{
    struct pl_wr der PL_CLEANUP(pl_wr_free) = pl_wr_heap(PL_RATLS_MAX);
    struct pl_wr pem PL_CLEANUP(pl_wr_free) = pl_wr_heap(2 * PL_RATLS_MAX);
    *out_pem = NULL;
    PL_REQUIRE(app->own_key, KEY_FORMAT);
    PL_TRY(make_certificate(app, &der, app->key));
    pl_wr_pem(&pem, pl_wr_span(&der), "CERTIFICATE");
    pl_wr_u8(&pem, 0);
    PL_TRY(pl_wr_end(&pem));
    *out_pem = strdup((const char *)pem.p);
    PL_REQUIRE(*out_pem, NO_MEMORY);
    return PL_OK;
}

bool pl_app_measured(struct pl_app *app, const char *name, const void **out, size_t *out_n)
{
    struct pl_span s = pl_tee_file(&app->measured, name);
    *out = s.p;
    *out_n = s.n;
    return s.p != NULL;
}
