/* The vaults, and a record of all that the honest ones say and hold. */
#include "relay.h"
#include "vault/member/ceremony.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

struct world vault[VAULTS];
struct pl_claims evidence[VAULTS];
struct pl_peer owner, manager, app, *caller;
uint8_t handle[PL_HANDLE_BYTES];

enum { SECRET_BYTES = 32, BUILD = 0xab };

static alignas(16) uint8_t memory[128 << 20];
static struct pl_arena pool;
static struct pl_wr heard, honest_secrets, broken_secrets;

struct pl_span kept(struct pl_span bytes)
{
    uint8_t *copy = pl_arena_take(&pool, bytes.n + 1);
    PL_ASSERT(copy);
    if (bytes.n)
        memcpy(copy, bytes.p, bytes.n);
    copy[bytes.n] = 0;
    return pl_span(copy, bytes.n);
}

/* ---- The policy ----------------------------------------------------------------------------- */

#define BY_OWNER       "{\"by\":[\"owner/*\"]}"
#define ROTATION_QUOTA "{\"id\":\"q\",\"ops\":[\"rotate\"],\"max\":9,\"per\":\"1d\",\"by\":\"key\"}"
#define SIGNING_QUOTA  "{\"id\":\"q\",\"ops\":[\"sign\"],\"max\":2,\"per\":\"1d\",\"by\":\"key\"}"

void choose_policy(enum policy policy)
{
    static char rules[2048], managers[256];
    char hex[65], zeros[65];
    uint8_t build[32];
    const bool counts = policy == COUNTED_ROTATION;
    const char *quota = policy == TWO_SIGNATURES ? SIGNING_QUOTA : "";
    pl_hex(hex, PL_ARR(vault->other_spki));
    CHECK(snprintf(managers, sizeof(managers),
                   ",\"managers\":{\"m\":{\"kind\":\"key\",\"spki_sha256\":\"%s\"}}", hex) > 0);
    memset(build, BUILD + (policy == OTHER_BUILD), sizeof(build));
    pl_hex(hex, PL_ARR(build));
    pl_hex(zeros, PL_ARR((uint8_t[32]){0}));
    CHECK(snprintf(rules, sizeof(rules),
                   ",{\"id\":\"use\",\"allow\":[%s\"verify\",\"wrap\",\"unwrap\",\"rotate\","
                   "\"export\",\"derive\",\"keep\",\"mac\",\"agree\"],\"to\":[\"owner/*\"]},"
                   "{\"id\":\"read\",\"allow\":[%s\"unwrap\"],\"to\":[\"managers/m\"]},"
                   "{\"id\":\"app\",\"allow\":[\"sign\",\"unwrap\"],\"to\":[\"apps/app\"],"
                   "\"when\":{\"approvals\":{\"at_least\":1,\"fresh_for\":\"1h\","
                   "\"of\":[\"managers/m\"]}}}],"
                   "\"mutability\":{\"narrow\":" BY_OWNER ",\"operations\":" BY_OWNER
                   ",\"profiles\":" BY_OWNER ",\"vault_profiles\":" BY_OWNER
                   ",\"transfer\":{\"by\":[\"owner/*\",\"managers/m\"]}},"
                   "\"vault_profiles\":{\"v\":{\"tee\":\"sim-sgx\",\"platforms\":\"any\","
                   "\"measurements\":{\"mrenclave\":[\"%s\"]},\"config_root\":[\"%s\"]}},"
                   "\"quotas\":[%s",
                   policy == NO_SIGNING ? "" : "\"sign\",", counts ? "\"rotate\"," : "", hex, zeros,
                   counts ? ROTATION_QUOTA : quota) < (int)sizeof(rules));
    for (unsigned v = 0; v < VAULTS; v++) {
        vault[v].rules = rules;
        vault[v].principals = managers;
    }
}

const char *other_policy;

const char *policy_at(unsigned v)
{
    return other_policy ? other_policy : world_policy(&vault[v], 1);
}

pl_err update_policy(unsigned v, enum policy policy)
{
    char body[8192];
    choose_policy(policy);
    CHECK(snprintf(body, sizeof(body), "{\"policy\":%s}", world_policy(&vault[v], 1)) > 0);
    choose_policy(USUAL);
    vault[v].if_match = "1";
    const pl_err e = call(v, "PUT", key_path("/policy"), body);
    vault[v].if_match = NULL;
    return e;
}

/* ---- Secrets -------------------------------------------------------------------------------- */

static bool contains(const struct pl_wr *w, struct pl_span part)
{
    return w->n && memmem(w->p, w->n, part.p, part.n);
}

/* Base64 may begin at any of three offsets before the secret. */
bool was_revealed(struct pl_span secret)
{
    char text[2 * SECRET_BYTES + 1];
    pl_hex(text, secret);
    bool found = contains(&heard, secret) || contains(&heard, pl_span_str(text));
    for (size_t skipped = 0; skipped < 3; skipped++) {
        pl_b64u(text, pl_span_sub(secret, skipped, SECRET_BYTES - 2));
        found |= contains(&heard, pl_span_str(text));
    }
    return found;
}

static struct pl_span open_version(unsigned v, const struct key_version *version)
{
    const struct version_seal at = {vault[v].c, &vault[v].keys, handle};
    const size_t n = pl_version_secret_bytes(version);
    uint8_t *secret = pl_arena_take(&pool, n + 1);
    CHECK_OK(pl_version_open(secret, &at, version));
    return pl_span(secret, n);
}

static struct pl_span versions_at(unsigned v)
{
    const struct record *r = pl_vault_find(vault[v].vault, handle);
    return r ? pl_span(r->sealed, r->sealed_n) : (struct pl_span){0};
}

static void note_secret(struct pl_wr *list, struct pl_span secret)
{
    for (size_t at = 0; at < secret.n; at += SECRET_BYTES)
        if (!contains(list, pl_span_sub(secret, at, SECRET_BYTES)))
            pl_wr_bytes(list, pl_span_sub(secret, at, SECRET_BYTES));
}

/* Shares and seeds, committed or not. Each seed also gives a subkey. */
static void note_secrets(unsigned v)
{
    static const struct pl_subkey_layout one = {.count = 1, .holders = {1}};
    struct pl_wr *list = v == BROKEN ? &broken_secrets : &honest_secrets;
    const struct record *r = pl_vault_find(vault[v].vault, handle);
    const bool has_seeds = r && !pl_type_has_shares(r->birth.type);
    struct key_version version;
    struct pl_subkeys keys;
    for (struct pl_rd in = pl_rd(versions_at(v)); pl_version_next(&in, &version);) {
        const struct pl_span secret = open_version(v, &version);
        note_secret(list, secret);
        for (size_t at = 0; has_seeds && at < secret.n; at += SECRET_BYTES) {
            CHECK_OK(pl_subkeys_load(&keys, &one, 1, pl_span_sub(secret, at, SECRET_BYTES)));
            note_secret(list, PL_ARR(keys.subkey[0]));
        }
    }
}

struct pl_span stored_secret_of(unsigned v, uint32_t number)
{
    struct key_version version;
    if (!CHECK_OK(pl_version_find(&version, versions_at(v), number)))
        return (struct pl_span){0};
    return open_version(v, &version);
}

struct pl_span stored_secret(unsigned v) { return stored_secret_of(v, 1); }

void overwrite_version(unsigned v, uint32_t number, struct pl_span pub, struct pl_span secret)
{
    struct pl_wr sealed PL_CLEANUP(pl_wr_free) = pl_wr_heap(SEALED_MAX);
    const struct version_seal at = {vault[v].c, &vault[v].keys, handle};
    struct record *r = pl_vault_find(vault[v].vault, handle);
    struct key_version version;
    NEED(CHECK_OK(pl_version_find(&version, versions_at(v), number)));
    NEED(
        CHECK((!pub.n || pub.n == version.pub.n) && secret.n == pl_version_secret_bytes(&version)));
    if (pub.n)
        version.pub = pub;
    NEED(CHECK_OK(pl_version_seal(&sealed, &at, &version, secret)));
    memcpy(r->sealed + (version.header.p - r->sealed), sealed.p, sealed.n);
}

void corrupt_broken_vault(void)
{
    struct pl_wr secret PL_CLEANUP(pl_wr_free) = pl_wr_heap(SEALED_MAX);
    pl_wr_bytes(&secret, stored_secret(BROKEN));
    for (size_t i = 0; i < secret.n; i += SECRET_BYTES)
        secret.p[i] ^= 1;
    overwrite_version(BROKEN, 1, PL_LIT(""), pl_wr_span(&secret));
}

/* ---- Starting and stopping ------------------------------------------------------------------ */

/* A certificate is the vault's index. */
static pl_err claims_of(void *arg, struct pl_claims *out, struct pl_span certificate)
{
    (void)arg;
    *out = evidence[certificate.p[0]];
    return PL_OK;
}

static void start_vault(unsigned v)
{
    struct world *w = &vault[v];
    uint8_t root[32];
    world_make(w);
    memset(root, (int)(WORLD_ROOT + v), sizeof(root));
    CHECK_OK(pl_vault_keys(w->c, &w->keys, &w->self, root));
    world_made_for(w, &w->owner);
    world_birth(w);
    w->seed = (uint64_t)v << 32;
    w->vault_claims = claims_of;
    evidence[v] = w->changed_claims;
    evidence[v].has_pleiad = true;
    evidence[v].pleiad.epoch = 1;
    evidence[v].platform_id[0] = (uint8_t)v;
    memcpy(evidence[v].pleiad.vault_id, w->self.vault_id, sizeof(w->self.vault_id));
}

void start(void)
{
    pool = pl_arena(memory, sizeof(memory));
    heard = pl_wr_heap(64 << 20);
    honest_secrets = pl_wr_heap(1 << 20);
    broken_secrets = pl_wr_heap(1 << 20);
    for (unsigned v = 0; v < VAULTS; v++)
        start_vault(v);
    choose_policy(USUAL);
    owner = world_peer(vault, &vault->owner, NULL);
    manager = world_peer(vault, &vault->other, NULL);
    app = world_peer(vault, &vault->app, &vault->app_claims);
    caller = &owner;
}

void cut_log(unsigned v, size_t entries)
{
    struct world *w = &vault[v];
    for (; w->entries > entries; w->entries--) {
        const struct pl_span body = w->entry[w->entries - 1].body;
        pl_wr_bytes(&heard, body);
        free((void *)(uintptr_t)body.p); // NOLINT(performance-no-int-to-ptr): the span owns it
    }
}

void stop(void)
{
    for (unsigned v = 0; v < VAULTS; v++) {
        cut_log(v, 0);
        world_close(&vault[v]);
    }
    for (size_t at = 0; at < honest_secrets.n; at += SECRET_BYTES) {
        const struct pl_span secret = pl_span(honest_secrets.p + at, SECRET_BYTES);
        CHECK(contains(&broken_secrets, secret) || !was_revealed(secret));
    }
    CHECK_OK(pl_wr_end(&heard));
    pl_wr_free(&heard);
    pl_wr_free(&honest_secrets);
    pl_wr_free(&broken_secrets);
    pl_arena_release(&pool, 0);
    other_policy = NULL;
}

void restart(unsigned v, size_t entries)
{
    cut_log(v, entries);
    struct pl_vault *replayed = world_replay(&vault[v]);
    pl_vault_free(vault[v].vault);
    vault[v].vault = replayed;
}

void pass_time(int64_t seconds)
{
    for (unsigned v = 0; v < VAULTS; v++)
        vault[v].now_s += seconds;
}

/* ---- Requests ------------------------------------------------------------------------------- */

const char *key_path(const char *tail)
{
    static char path[96];
    char text[PL_B64U_LEN(PL_HANDLE_BYTES) + 1];
    pl_b64u(text, PL_ARR(handle));
    CHECK(snprintf(path, sizeof(path), "/v1/keys/%s%s", text, tail) > 0);
    return path;
}

pl_err call(unsigned v, const char *method, const char *path, const char *body)
{
    const pl_err e = world_call(&vault[v], caller, method, path, body, NULL);
    pl_wr_bytes(&heard, pl_wr_span(&vault[v].body));
    pl_wr_str(&heard, vault[v].told.detail);
    if (strstr(path, "/ceremony"))
        note_secrets(v);
    return e;
}

pl_err post(unsigned v, const char *tail, const char *body)
{
    return call(v, "POST", key_path(tail), body);
}

const char *text_of(enum pl_api_msg kind, const void *m)
{
    struct pl_wr w PL_CLEANUP(pl_wr_free) = pl_wr_heap(PL_LIMIT_BODY_BYTES);
    CHECK_OK(pl_api_write(kind, &w, m));
    return (const char *)kept(pl_wr_span(&w)).p;
}

void answer_of(unsigned v, enum pl_api_msg kind, void *out)
{
    struct pl_api_in in = {.body = kept(pl_wr_span(&vault[v].body)), .scratch = &pool};
    CHECK_OK(pl_api_read(kind, out, &in));
}

bool blames(unsigned v, unsigned culprit)
{
    char id[9];
    pl_hex(id, pl_span(vault[culprit].self.vault_id, 4));
    return strstr(vault[v].told.detail, id) != NULL;
}
