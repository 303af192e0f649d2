/* What changes a key that exists: freezing, another policy. */
#include "vault_world.h"
#include "policy/change.h"
#include "vault/internal.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

static struct world w;

/* A policy as the tests alter it: members of `mutability` with commas between them, a rule more,
 * and managers before `it`, who is `other`. The owner is `owner`. */
struct doc {
    uint8_t salt;
    const char *mutability, *rules, *life, *managers;
};

static const char *policy_of(const struct doc *d)
{
    static char text[8192];
    uint8_t salt[16];
    char salted[32], owner[65], other[65], app[65];
    memset(salt, d->salt, sizeof(salt));
    pl_b64u(salted, PL_ARR(salt));
    pl_hex(owner, PL_ARR(w.owner_spki));
    pl_hex(other, PL_ARR(w.other_spki));
    pl_hex(app, pl_claim_get(&w.app_claims, PL_CLAIM_MRENCLAVE));
    snprintf(text, sizeof(text),
             "{\"pleiad_policy\":1,\"salt\":\"%s\",\"principals\":{\"owner\":{\"me\":{\"kind\":"
             "\"key\",\"spki_sha256\":\"%s\"}},\"managers\":{%s\"it\":{\"kind\":\"key\","
             "\"spki_sha256\":\"%s\"}},\"apps\":{\"app\":{\"kind\":\"tee\",\"profiles\":[\"v1\"]}}"
             "},\"profiles\":{\"v1\":{\"tee\":\"sim-sgx\",\"measurements\":{\"mrenclave\":[\"%s\"]}"
             ",\"platforms\":\"any\"}},\"operations\":[{\"id\":\"boot\",\"allow\":[\"export\"],"
             "\"to\":[\"apps/app\"]},{\"id\":\"look\",\"allow\":[\"describe\",\"list\","
             "\"read_policy\"],\"to\":[\"owner/*\",\"managers/*\"]}%s],\"mutability\":{%s},"
             "\"lifecycle\":{%s}}",
             salted, owner, d->managers ? d->managers : "", other, app, d->rules ? d->rules : "",
             d->mutability, d->life ? d->life : "");
    return text;
}

static const char narrow_by_all[] = "\"operations\":{\"by\":[\"owner/*\"]},"
                                    "\"narrow\":{\"by\":[\"owner/*\",\"managers/*\"]}";

/* What creates a key under it. */
static const char *birth_of(const struct doc *d)
{
    static char body[16 * 1024];
    uint8_t fill[40];
    char share[64], tag[64];
    memset(fill, d->salt, sizeof(fill));
    pl_b64u(share, PL_ARR(fill));
    pl_b64u(tag, pl_span(fill, 32));
    snprintf(body, sizeof(body),
             "{\"commitment\":\"%s\",\"generation\":1,\"policy\":%s,\"share\":\"%s\",\"tag\":"
             "\"%s\",\"type\":\"raw_share\"}",
             tag, policy_of(d), share, tag);
    return body;
}

/* Creates and activates a key under it, as the owner; its path. */
static const char *key_under(const struct doc *d)
{
    static char path[64];
    struct pl_peer owner = world_peer(&w, &w.owner, NULL);
    CHECK_OK(world_call(&w, &owner, "POST", "/v1/keys", birth_of(d), NULL));
    snprintf(path, sizeof(path), "%s", world_path(&w, ""));
    CHECK_OK(world_call(&w, &owner, "POST", world_join(path, "/activate"), NULL, NULL));
    return path;
}

static pl_err ask(const struct pl_peer *who, const char *path, const char *what)
{
    return world_call(&w, who, "POST", world_join(path, what), NULL, NULL);
}

static void same_state(struct pl_vault *a, struct pl_vault *b)
{
    struct pl_span x = world_state(a), y = world_state(b);
    CHECK_BYTES(x, y);
    free((void *)(uintptr_t)x.p), free((void *)(uintptr_t)y.p);
}

/* The state by replay and by snapshot is the state. */
static void comes_back(void)
{
    struct pl_vault *again = world_replay(&w), *loaded = NULL;
    struct pl_span state = world_state(w.vault);
    CHECK_OK(pl_vault_new(&loaded, &w.self, (const uint8_t[16]){1}));
    CHECK_OK(pl_vault_load(loaded, w.c, state, true));
    same_state(w.vault, again);
    same_state(w.vault, loaded);
    free((void *)(uintptr_t)state.p);
    pl_vault_free(again);
    pl_vault_free(loaded);
}

TEST(a_frozen_key_serves_nobody_until_it_is_unfrozen)
{
    world_open(&w);
    const char *path = key_under(&(struct doc){.salt = 1, .mutability = narrow_by_all});
    struct pl_peer owner = world_peer(&w, &w.owner, NULL), manager = world_peer(&w, &w.other, NULL);
    struct pl_peer app = world_peer(&w, &w.app, &w.app_claims);
    CHECK_ERR(ask(&app, path, "/freeze"), DENIED);
    CHECK_OK(ask(&manager, path, "/freeze"));
    CHECK(w.entry[w.entries - 1].kind == PL_ENTRY_FREEZE);
    CHECK(memmem(w.body.p, w.body.n, "\"frozen\"", 8) != NULL);
    CHECK_ERR(ask(&app, path, "/export"), STATE);
    CHECK(w.body.n == 0);
    CHECK(strcmp(w.told.detail, "it is frozen") == 0);
    CHECK_ERR(ask(&owner, path, "/restore"), STATE);
    CHECK(strcmp(w.told.detail, "it is frozen; run `pleiad key unfreeze` as owner/me") == 0);
    CHECK_OK(world_call(&w, &owner, "GET", path, NULL, NULL));
    CHECK_OK(world_call(&w, &owner, "GET", world_join(path, "/policy"), NULL, NULL));
    CHECK_OK(ask(&owner, path, "/freeze")); /* twice is once */
    comes_back();
    CHECK_ERR(ask(&manager, path, "/unfreeze"), DENIED); /* who may narrow may not widen */
    CHECK_OK(ask(&owner, path, "/unfreeze"));
    CHECK(w.entry[w.entries - 1].kind == PL_ENTRY_UNFREEZE);
    CHECK_OK(ask(&owner, path, "/unfreeze"));
    CHECK_OK(ask(&app, path, "/export"));
    CHECK_OK(ask(&owner, path, "/freeze"));
    CHECK_OK(world_call(&w, &owner, "DELETE", path, NULL, NULL));
    CHECK_ERR(ask(&owner, path, "/unfreeze"), STATE);
    comes_back();
    world_close(&w);
}

TEST(a_prepared_key_cannot_be_frozen)
{
    world_open(&w);
    struct pl_peer owner = world_peer(&w, &w.owner, NULL);
    CHECK_OK(world_call(&w, &owner, "POST", "/v1/keys", world_create_body(&w, 9, 40, NULL), NULL));
    const char *path = world_path(&w, "");
    CHECK_ERR(ask(&owner, path, "/freeze"), STATE);
    CHECK_OK(ask(&owner, path, "/activate"));
    world_close(&w);
}

TEST(a_locked_log_still_lets_a_key_be_frozen_but_not_unfrozen)
{
    world_open(&w);
    const char *path = world_active(&w, 5, 40);
    struct pl_peer owner = world_peer(&w, &w.owner, NULL);
    struct pl_peer app = world_peer(&w, &w.app, &w.app_claims);
    size_t entries = w.entries;
    w.room = PL_FAIL(LOG_LOCKED);
    CHECK_OK(ask(&owner, path, "/freeze"));
    CHECK(w.status == 202 && w.entries == entries);
    CHECK(memmem(w.body.p, w.body.n, "\"pending\":true", 14) != NULL);
    CHECK_ERR(ask(&app, path, "/export"), STATE);
    CHECK_ERR(ask(&owner, path, "/unfreeze"), LOG_LOCKED);
    CHECK_ERR(ask(&app, path, "/export"), STATE);
    w.room = PL_OK;
    world_close(&w);
}

TEST(an_expired_key_can_be_frozen_deleted_and_destroyed)
{
    world_open(&w);
    char until[PL_TIME_LEN + 1], life[64];
    pl_time_format(until, w.now_s + 5000);
    snprintf(life, sizeof(life), "\"expires\":\"%s\"", until);
    const char *path =
        key_under(&(struct doc){.salt = 1, .mutability = narrow_by_all, .life = life});
    struct pl_peer owner = world_peer(&w, &w.owner, NULL);
    w.now_s += 10000;
    CHECK_OK(ask(&owner, path, "/freeze"));
    CHECK_ERR(ask(&owner, path, "/unfreeze"), KEY_EXPIRED);
    CHECK_OK(world_call(&w, &owner, "DELETE", path, NULL, NULL));
    CHECK_ERR(ask(&owner, path, "/restore"), KEY_EXPIRED);
    CHECK_OK(ask(&owner, path, "/destroy"));
    world_close(&w);
}

/* At this key, as it is now. */
static const struct pl_policy *locate(struct pl_act *act, const char *path)
{
    struct record *r;
    CHECK_OK(pl_unb64u_exact(act->handle, 16, pl_span_str(path + strlen("/v1/keys/"))));
    r = pl_vault_find(w.vault, act->handle);
    if (!CHECK(r != NULL))
        return NULL;
    memcpy(act->vault_id, w.self.vault_id, 32);
    act->policy_version = r->policy_version;
    memcpy(act->policy_sha256, pl_policy_sha256(r->policy->policy), 32);
    return r->policy->policy;
}

/* Deleted is not gone: who deletes may take it back for a week, and then it is frozen. */
TEST(a_deleted_key_comes_back_frozen_within_the_week)
{
    world_open(&w);
    const char *path = key_under(&(struct doc){.salt = 1, .mutability = narrow_by_all});
    struct pl_peer owner = world_peer(&w, &w.owner, NULL), manager = world_peer(&w, &w.other, NULL);
    struct pl_peer app = world_peer(&w, &w.app, &w.app_claims);
    CHECK_ERR(ask(&owner, path, "/restore"), STATE);
    CHECK_OK(world_call(&w, &owner, "DELETE", path, NULL, NULL));
    CHECK_ERR(ask(&manager, path, "/restore"), DENIED);
    CHECK_OK(ask(&owner, path, "/restore"));
    CHECK(w.entry[w.entries - 1].kind == PL_ENTRY_RESTORE);
    CHECK_ERR(ask(&app, path, "/export"), STATE);
    CHECK_OK(ask(&owner, path, "/unfreeze"));
    CHECK_OK(ask(&app, path, "/export"));
    comes_back();
    CHECK_OK(world_call(&w, &owner, "DELETE", path, NULL, NULL));
    w.now_s += 8 * 86400;
    CHECK_ERR(ask(&owner, path, "/restore"), DENIED);
    world_close(&w);
}

/* Only what was deleted can be destroyed, by who may delete, and no restart brings it back. */
TEST(a_destroyed_key_is_gone_for_ever)
{
    world_open(&w);
    const char *path = key_under(&(struct doc){.salt = 1, .mutability = narrow_by_all});
    struct pl_peer owner = world_peer(&w, &w.owner, NULL), manager = world_peer(&w, &w.other, NULL);
    CHECK_ERR(ask(&owner, path, "/destroy"), STATE);
    CHECK_OK(world_call(&w, &owner, "DELETE", path, NULL, NULL));
    CHECK_ERR(ask(&manager, path, "/destroy"), DENIED);
    CHECK_OK(world_call(&w, &owner, "POST", world_join(path, "/destroy"), NULL, "once"));
    CHECK(w.entry[w.entries - 1].kind == PL_ENTRY_DESTROY);
    CHECK(memmem(w.body.p, w.body.n, "\"destroyed\"", 11) != NULL);
    CHECK_OK(world_call(&w, &owner, "POST", world_join(path, "/destroy"), NULL, "once"));
    CHECK_ERR(ask(&owner, path, "/restore"), DENIED);
    CHECK_ERR(world_call(&w, &owner, "GET", path, NULL, NULL), DENIED);
    comes_back();
    struct pl_vault *again = world_replay(&w);
    CHECK_ERR(world_on(&w, again, &owner, "GET", path, NULL, NULL), DENIED);
    pl_vault_free(again);
    world_close(&w);
}

/* The owner's request for this act at this key, as a body; static. */
static const char *requested(struct pl_act *act, const char *path, const uint8_t requester[32])
{
    static char body[PL_STATEMENT_BYTES + 64];
    (void)locate(act, path);
    snprintf(body, sizeof(body), "{\"statements\":[%s]}", world_request(&w, act, requester));
    return body;
}

TEST(a_relay_carries_the_owners_request_to_freeze_once)
{
    world_open(&w);
    const char *path = world_active(&w, 5, 40);
    struct pl_act act = {.op = PL_OP_FREEZE};
    struct pl_peer relay = world_peer(&w, &w.app, NULL), owner = world_peer(&w, &w.owner, NULL);
    const char *body = requested(&act, path, w.owner_spki);
    CHECK_ERR(ask(&relay, path, "/freeze"), DENIED);
    CHECK_ERR(world_call(&w, &relay, "POST", world_join(path, "/unfreeze"), body, NULL),
              STATEMENT_OP);
    CHECK_OK(world_call(&w, &relay, "POST", world_join(path, "/freeze"), body, NULL));
    CHECK_OK(ask(&owner, path, "/unfreeze"));
    CHECK_ERR(world_call(&w, &relay, "POST", world_join(path, "/freeze"), body, NULL),
              STATEMENT_SPENT);
    struct pl_vault *again = world_replay(&w);
    CHECK_ERR(world_on(&w, again, &relay, "POST", world_join(path, "/freeze"), body, NULL),
              STATEMENT_SPENT);
    pl_vault_free(again);
    world_close(&w);
}

/* ---- another policy ---- */

static pl_err put_by(const struct pl_peer *who, const char *path, const char *body,
                     const char *version, const char *idem)
{
    w.if_match = version;
    pl_err e = world_call(&w, who, "PUT", world_join(path, "/policy"), body, idem);
    w.if_match = NULL;
    return e;
}

static const char *as_update(const char *policy, const char *statements)
{
    static char body[32 * 1024];
    snprintf(body, sizeof(body), "{\"policy\":%s%s%s}", policy,
             statements ? ",\"statements\":" : "", statements ? statements : "");
    return body;
}

/* A statement about giving the key this policy, as a list; static. */
static const char *agreed(enum pl_typ typ, const char *path, const char *policy,
                          const uint8_t requester[32], const struct pl_priv *signer)
{
    static char list[PL_STATEMENT_BYTES + 16];
    struct pl_act act = {.op = PL_OP_UPDATE_POLICY};
    struct pl_policy *p = NULL;
    CHECK_OK(pl_policy_load(&p, w.c, pl_span_str(policy), NULL));
    memcpy(act.params.policy_sha256, pl_policy_sha256(p), 32);
    CHECK_OK(pl_policy_common(w.c, act.params.document_sha256, pl_policy_text(p)));
    w.was = locate(&act, path);
    w.next = p;
    snprintf(list, sizeof(list), "[%s]", world_signed(&w, typ, &act, requester, signer));
    w.was = w.next = NULL;
    pl_policy_free(p);
    return list;
}

static const char more[] = ",{\"id\":\"more\",\"allow\":[\"export\"],\"to\":[\"managers/it\"]}";
static const struct doc doc_old = {.salt = 1, .mutability = narrow_by_all},
                        doc_new = {.salt = 1, .mutability = narrow_by_all, .rules = more};

static const struct record *record_at(const char *path)
{
    uint8_t handle[16];
    CHECK_OK(pl_unb64u_exact(handle, 16, pl_span_str(path + strlen("/v1/keys/"))));
    return pl_vault_find(w.vault, handle);
}

TEST(the_old_policy_decides_about_the_new_one)
{
    world_open(&w);
    const char *path = key_under(&doc_old), *body = as_update(policy_of(&doc_new), NULL);
    struct pl_peer owner = world_peer(&w, &w.owner, NULL), manager = world_peer(&w, &w.other, NULL);
    struct pl_peer app = world_peer(&w, &w.app, &w.app_claims), none = world_peer(&w, &w.app, NULL);
    CHECK_ERR(ask(&manager, path, "/export"), DENIED);
    CHECK_ERR(put_by(&app, path, body, "1", NULL), DENIED);
    CHECK_ERR(put_by(&none, path, body, "1", NULL), DENIED);
    CHECK(w.told.code == PL_E_DENIED && *w.told.detail == 0);
    CHECK_ERR(put_by(&manager, path, body, "1", NULL), DENIED); /* it widens: not for `narrow` */
    CHECK_ERR(ask(&manager, path, "/export"), DENIED);
    CHECK_OK(put_by(&owner, path, body, "\"1\"", NULL));
    CHECK(w.entry[w.entries - 1].kind == PL_ENTRY_UPDATE_POLICY);
    CHECK(memmem(w.body.p, w.body.n, "\"version\":2", 11) != NULL);
    CHECK(record_at(path)->policy_version == 2 && w.vault->policies.n == 1);
    CHECK_OK(ask(&manager, path, "/export"));
    comes_back();
    CHECK_OK(world_call(&w, &owner, "GET", world_join(path, "/policy"), NULL, NULL));
    CHECK(memmem(w.body.p, w.body.n, "\"more\"", 6) != NULL);
    body = as_update(policy_of(&doc_old), NULL); /* a rule less: he may narrow himself away */
    CHECK_OK(put_by(&manager, path, body, "2", NULL));
    CHECK_ERR(ask(&manager, path, "/export"), DENIED);
    CHECK_OK(ask(&app, path, "/export"));
    CHECK_OK(world_call(&w, &owner, "DELETE", path, NULL, NULL));
    CHECK_ERR(put_by(&owner, path, as_update(policy_of(&doc_new), NULL), "3", NULL), STATE);
    world_close(&w);
}

#define RULE_WITH(when)                                                                            \
    ",{\"id\":\"more\",\"allow\":[\"export\"],\"to\":[\"managers/it\"],\"when\":" when "}"
#define APPROVED(period)                                                                           \
    "{\"approvals\":{\"of\":[\"managers/it\"],\"at_least\":1,\"fresh_for\":\"" period "\"}}"

/* Time is the host's here, known to 300 seconds. */
TEST(what_wants_a_better_clock_than_this_vaults_is_refused)
{
    static const struct {
        const char *rules, *life;
        enum pl_code want;
    } rows[] = {
        {NULL, "\"time\":\"witnessed\"", PL_E_CREATE_TIME},
        {RULE_WITH("{\"step_up\":{\"fresh_for\":\"5m\"}}"), NULL, PL_E_CREATE_FRESH},
        {RULE_WITH("{\"any\":[" APPROVED("1s") "," APPROVED("1h") "]}"), NULL, PL_E_CREATE_FRESH},
        {RULE_WITH("{\"any\":[" APPROVED("1h") "," APPROVED("300s") "]}"), NULL, PL_E_CREATE_FRESH},
        {RULE_WITH(APPROVED("301s")), "\"time\":\"host\"", PL_E_OK},
    };
    static const char both[] =
        "\"operations\":{\"by\":[\"owner/*\"]},\"lifecycle\":{\"by\":[\"owner/*\"]}";
    world_open(&w);
    struct pl_peer owner = world_peer(&w, &w.owner, NULL);
    const char *path = key_under(&(struct doc){.salt = 1, .mutability = both});
    for (size_t i = 0; i < sizeof(rows) / sizeof(rows[0]); i++) {
        struct doc d = {1, both, rows[i].rules, rows[i].life, NULL};
        pl_err birth = world_call(&w, &owner, "POST", "/v1/keys", birth_of(&d), NULL);
        pl_err update = put_by(&owner, path, as_update(policy_of(&d), NULL), "1", NULL);
        CHECK(pl_err_code(birth) == rows[i].want);
        CHECK(pl_err_code(update) == rows[i].want);
    }
    world_close(&w);
}

TEST(an_update_names_the_version_that_it_replaces)
{
    world_open(&w);
    const char *path = key_under(&doc_old), *body = as_update(policy_of(&doc_new), NULL);
    struct pl_peer owner = world_peer(&w, &w.owner, NULL), app = world_peer(&w, &w.app, NULL);
    static const char *const bad[] = {NULL, "", "*", "x", "\"1", "1234567890123456"};
    for (size_t i = 0; i < sizeof(bad) / sizeof(bad[0]); i++)
        CHECK_ERR(put_by(&owner, path, body, bad[i], NULL), IF_MATCH);
    CHECK_ERR(put_by(&owner, path, body, "2", NULL), POLICY_VERSION);
    CHECK(w.told.code == PL_E_POLICY_VERSION && strstr(w.detail, "version is 1"));
    CHECK_ERR(put_by(&app, path, body, "2", NULL), DENIED);
    CHECK_ERR(put_by(&owner, path, as_update(policy_of(&doc_old), NULL), "1", NULL), POLICY_SAME);
    body = as_update("{\"pleiad_policy\":2}", NULL);
    CHECK(put_by(&owner, path, body, "1", NULL) != PL_OK);
    CHECK(strncmp(w.told.pointer, "/policy", 7) == 0);
    CHECK(put_by(&owner, path, "", "1", NULL) != PL_OK);
    CHECK(record_at(path)->policy_version == 1);
    world_close(&w);
}

TEST(an_update_repeated_by_its_key_is_done_once)
{
    world_open(&w);
    const char *path = key_under(&doc_old), *body = as_update(policy_of(&doc_new), NULL);
    struct pl_peer owner = world_peer(&w, &w.owner, NULL);
    for (int i = 0; i < 3; i++) {
        CHECK_OK(put_by(&owner, path, body, "1", "once"));
        CHECK(memmem(w.body.p, w.body.n, "\"version\":2", 11) != NULL);
    }
    CHECK(record_at(path)->policy_version == 2);
    comes_back();
    world_close(&w);
}

/* `other` may change rules, and later only look at nothing. */
TEST(an_update_repeated_later_tells_nothing_of_what_came_since)
{
    static const char both[] = "\"operations\":{\"by\":[\"owner/*\",\"managers/*\"]}";
    static const char third[] = ",{\"id\":\"third\",\"allow\":[\"export\"],\"to\":[\"owner/*\"]}";
    world_open(&w);
    const struct doc was = {.salt = 1, .mutability = both},
                     is = {.salt = 1, .mutability = both, .rules = more},
                     since = {.salt = 1, .mutability = both, .rules = third};
    struct pl_peer owner = world_peer(&w, &w.owner, NULL), other = world_peer(&w, &w.other, NULL);
    const char *path = key_under(&was);
    char digest[65];
    CHECK_OK(put_by(&other, path, as_update(policy_of(&is), NULL), "1", "once"));
    CHECK_OK(put_by(&other, path, as_update(policy_of(&is), NULL), "1", "once"));
    CHECK_ERR(put_by(&other, path, as_update(policy_of(&is), NULL), "2", "once"), POLICY_VERSION);
    CHECK_OK(put_by(&owner, path, as_update(policy_of(&since), NULL), "2", NULL));
    pl_hex(digest, pl_span(pl_policy_sha256(record_at(path)->policy->policy), 32));
    w.body.n = 0;
    CHECK_ERR(put_by(&other, path, as_update(policy_of(&is), NULL), "1", "once"), POLICY_VERSION);
    CHECK(!memmem(w.body.p, w.body.n, digest, 64) && !strstr(w.detail, digest));
    /* gone on and back: the policy is his, the version is not */
    CHECK_OK(put_by(&owner, path, as_update(policy_of(&is), NULL), "3", NULL));
    CHECK_ERR(put_by(&other, path, as_update(policy_of(&is), NULL), "1", "once"), POLICY_VERSION);
    world_close(&w);
}

#define SOMEBODY "0707070707070707070707070707070707070707070707070707070707070707"

TEST(who_narrows_himself_away_is_told_so_again)
{
    static char his[8192];
    world_open(&w);
    const struct doc two = {.salt = 1,
                            .mutability = "\"principals.managers\":{\"by\":[\"owner/*\"]},"
                                          "\"narrow\":{\"by\":[\"owner/*\",\"managers/*\"]}",
                            .managers =
                                "\"hr\":{\"kind\":\"key\",\"spki_sha256\":\"" SOMEBODY "\"},"};
    const char *path = key_under(&two);
    struct pl_peer owner = world_peer(&w, &w.owner, NULL), manager = world_peer(&w, &w.other, NULL);
    snprintf(his, sizeof(his), "%s", policy_of(&two));
    char *at = strstr(his, ",\"it\":{"), *end = at ? strchr(at, '}') + 1 : NULL;
    NEED(CHECK(at != NULL));
    memmove(at, end, strlen(end) + 1);
    const char *body = as_update(his, NULL);
    CHECK_OK(put_by(&manager, path, body, "1", "once"));
    const size_t entries = w.entries;
    CHECK_OK(put_by(&manager, path, body, "1", "once"));
    CHECK(memmem(w.body.p, w.body.n, "\"version\":2", 11) != NULL && w.entries == entries);
    CHECK_ERR(put_by(&manager, path, body, "1", "twice"), DENIED);
    CHECK_OK(ask(&owner, path, "/freeze")); /* what came since is not his to know */
    CHECK_ERR(put_by(&manager, path, body, "1", "once"), IDEMPOTENCY_GONE);
    CHECK(w.body.n == 0 && *w.told.detail == 0);
    world_close(&w);
}

TEST(a_statement_is_for_one_policy_and_one_version_of_it)
{
    world_open(&w);
    const char *path = key_under(&doc_old);
    struct pl_peer relay = world_peer(&w, &w.app, NULL), owner = world_peer(&w, &w.owner, NULL);
    struct pl_act freeze = {.op = PL_OP_FREEZE};
    char carrier[PL_STATEMENT_BYTES + 16], old_freeze[PL_STATEMENT_BYTES + 64];
    snprintf(carrier, sizeof(carrier), "%s",
             agreed(PL_TYP_REQUEST, path, policy_of(&doc_new), w.owner_spki, &w.owner));
    snprintf(old_freeze, sizeof(old_freeze), "%s", requested(&freeze, path, w.owner_spki));
    const struct doc third = {
        .salt = 1, .mutability = narrow_by_all, .rules = more, .life = "\"recoverable\":true"};
    CHECK_ERR(put_by(&relay, path, as_update(policy_of(&third), carrier), "1", NULL),
              STATEMENT_PARAMS);
    CHECK_OK(put_by(&relay, path, as_update(policy_of(&doc_new), carrier), "1", NULL));
    CHECK_OK(put_by(&owner, path, as_update(policy_of(&doc_old), NULL), "2", NULL));
    CHECK_ERR(put_by(&relay, path, as_update(policy_of(&doc_new), carrier), "3", NULL),
              STATEMENT_TARGET); /* the same policy again, but it is no longer version 1 */
    CHECK_ERR(world_call(&w, &relay, "POST", world_join(path, "/freeze"), old_freeze, NULL),
              STATEMENT_TARGET);
    comes_back();
    world_close(&w);
}

/* `operations` may be changed by the owner, if `other` approves. */
static const char approved_only[] =
    "\"operations\":{\"by\":[\"owner/*\"],\"approvals\":{\"of\":[\"managers/*\"],\"at_least\":1,"
    "\"fresh_for\":\"1h\"}}";

TEST(an_approval_is_for_one_new_policy_at_one_key_once)
{
    world_open(&w);
    const struct doc was = {.salt = 1, .mutability = approved_only},
                     is = {.salt = 1, .mutability = approved_only, .rules = more},
                     others = {.salt = 1,
                               .mutability = approved_only,
                               .rules = ",{\"id\":\"more\",\"allow\":[\"export\"],\"to\":[\"*\"]}"};
    char path[64], other_key[64], list[PL_STATEMENT_BYTES + 16];
    struct pl_peer owner = world_peer(&w, &w.owner, NULL), app = world_peer(&w, &w.app, NULL);
    snprintf(path, sizeof(path), "%s", key_under(&was));
    snprintf(other_key, sizeof(other_key), "%s", key_under(&was));
    CHECK_ERR(put_by(&owner, path, as_update(policy_of(&is), NULL), "1", NULL), DENIED);
    snprintf(list, sizeof(list), "%s",
             agreed(PL_TYP_APPROVAL, path, policy_of(&is), w.owner_spki, &w.other));
    CHECK(strstr(list, "update_policy this key as its mutability allows") != NULL);
    CHECK(strstr(list, " It WIDENS /operations/more. [more] managers/it may export.\"") != NULL);
    CHECK_ERR(put_by(&owner, path, as_update(policy_of(&others), list), "1", NULL),
              STATEMENT_PARAMS);
    CHECK_ERR(put_by(&owner, other_key, as_update(policy_of(&is), list), "1", NULL),
              STATEMENT_TARGET);
    CHECK_ERR(put_by(&app, path, as_update(policy_of(&is), list), "1", NULL), STATEMENT_REQUESTER);
    CHECK_ERR(put_by(&owner, path, as_update(policy_of(&is), list), "2", NULL), POLICY_VERSION);
    CHECK_OK(put_by(&owner, path, as_update(policy_of(&is), list), "1", NULL));
    CHECK_ERR(put_by(&owner, path, as_update(policy_of(&is), list), "2", NULL), STATEMENT_TARGET);
    CHECK(record_at(path)->policy_version == 2 && record_at(other_key)->policy_version == 1);
    comes_back();
    world_close(&w);
}

/* What an approver of this change reads: from `was` to `is`, rules behind those that stay. */
static const char *words_of(const char *was, const char *is)
{
    static char text[8192];
    struct pl_wr w_ = pl_wr_fixed(text, sizeof(text) - 1);
    struct pl_policy *a = NULL, *b = NULL;
    const struct doc one = {.salt = 1, .mutability = approved_only, .rules = was},
                     two = {.salt = 1, .mutability = approved_only, .rules = is};
    CHECK_OK(pl_policy_load(&a, w.c, pl_span_str(policy_of(&one)), NULL));
    CHECK_OK(pl_policy_load(&b, w.c, pl_span_str(policy_of(&two)), NULL));
    CHECK_OK(pl_policy_say_change(&w_, a, b));
    text[w_.n] = 0;
    pl_policy_free(a);
    pl_policy_free(b);
    return text;
}

#define ROLE(role)                                                                                 \
    ",{\"id\":\"more\",\"allow\":[\"export\"],\"to\":[\"managers/it\"],\"when\":{\"role\":{"       \
    "\"issuer\":\"https://id\",\"oidc\":[\"" role "\"]}}}"

TEST(an_approver_reads_what_no_longer_holds_back_and_no_two_names_alike)
{
    char plain[8192];
    world_open(&w);
    CHECK(strstr(words_of(",{\"id\":\"x\",\"deny\":[\"export\"],\"to\":[\"*\"]}", NULL),
                 " It WIDENS /operations/x. Gone: [x] NOBODY may export") != NULL);
    snprintf(plain, sizeof(plain), "%s", words_of(NULL, ROLE("night shift")));
    CHECK(strstr(plain, "\"night%20shift\"") != NULL);
    CHECK(strcmp(plain, words_of(NULL, ROLE("night%20shift"))) != 0);
    CHECK(strcmp(plain, words_of(NULL, ROLE("night/x20shift"))) != 0);
    world_close(&w);
}

/* Who signed read of a smaller change: of the one that is asked for he was shown nothing. */
TEST(what_an_approver_of_an_update_read_is_rendered_again)
{
    world_open(&w);
    const struct doc was = {.salt = 1, .mutability = approved_only},
                     is = {.salt = 1, .mutability = approved_only, .rules = more};
    struct pl_peer owner = world_peer(&w, &w.owner, NULL);
    const char *path = key_under(&was);
    char list[PL_STATEMENT_BYTES + 16], lie[PL_STATEMENT_BYTES + 16], *end = NULL;
    snprintf(list, sizeof(list), "%s",
             agreed(PL_TYP_APPROVAL, path, policy_of(&is), w.owner_spki, NULL));
    const char *from = strstr(list, " It WIDENS"); /* the bare statement, signed without it */
    end = strstr(list, "\",\"exp\"");
    NEED(CHECK(from != NULL && end != NULL));
    struct pl_wr out = pl_wr_fixed(lie, sizeof(lie) - 2);
    char text[PL_STATEMENT_BYTES];
    snprintf(text, sizeof(text), "%.*s%.*s", (int)(from - list - 1), list + 1,
             (int)(strlen(end) - 1), end);
    pl_wr_str(&out, "[");
    CHECK_OK(pl_statement_sign(&out, w.c, pl_span_str(text), &w.other));
    pl_wr_str(&out, "]");
    lie[out.n] = 0;
    CHECK_ERR(put_by(&owner, path, as_update(policy_of(&is), lie), "1", NULL), STATEMENT_DISPLAY);
    CHECK(record_at(path)->policy_version == 1);
    world_close(&w);
}

TEST(an_update_in_between_is_decided_again)
{
    world_open(&w);
    const char *path = key_under(&doc_new);
    struct pl_peer owner = world_peer(&w, &w.owner, NULL), manager = world_peer(&w, &w.other, NULL);
    struct pl_env env = {.crypto = w.c,
                         .keys = &w.keys,
                         .self = &w.self,
                         .secrets = &w.secrets,
                         .now = {w.now_s, w.now_s}};
    struct pl_call call = {0};
    struct pl_turn *mine = NULL;
    uint64_t wait;
    CHECK_OK(pl_turn_new(&mine));
    CHECK_OK(pl_call_route(&call, PL_LIT("POST"), pl_span_str(world_join(path, "/export"))));
    pl_turn_begin(w.vault, mine, &call, &manager);
    CHECK_OK(pl_turn_prepare(mine, &env));
    CHECK_OK(put_by(&owner, path, as_update(policy_of(&doc_old), NULL), "1", NULL));
    CHECK_ERR(pl_turn_commit(w.vault, mine, &w.log, &wait), TURN_AGAIN);
    pl_turn_end(w.vault, mine);
    pl_turn_free(mine);
    world_close(&w);
}

/* The policy with `other` in the place of the owner, or beside him. */
static const char *owned(const char *policy, bool beside)
{
    static char text[8192];
    char he[65], me[65];
    pl_hex(he, PL_ARR(w.app_spki));
    pl_hex(me, PL_ARR(w.owner_spki));
    const char *at = strstr(policy, "\"me\":");
    if (!CHECK(at != NULL))
        return policy;
    const char *rest = strchr(at, '}') + 1;
    snprintf(text, sizeof(text), "%.*s\"he\":{\"kind\":\"key\",\"spki_sha256\":\"%s\"}%s%.*s%s",
             (int)(at - policy), policy, he, beside ? "," : "", beside ? (int)(rest - at) : 0, at,
             rest);
    return text;
}

TEST(keys_of_an_owner_are_counted_where_the_owner_changes)
{
    static const char open[] = "\"principals.owner\":{\"by\":[\"owner/*\"]}";
    world_open(&w);
    const struct doc d = {.salt = 1, .mutability = open};
    struct pl_peer owner = world_peer(&w, &w.owner, NULL), he = world_peer(&w, &w.app, NULL);
    const char *path = key_under(&d);
    w.vault->config->keys_per_owner = 1;
    char given[8192];
    snprintf(given, sizeof(given), "%s", owned(policy_of(&d), false));
    /* who gives a key away does not get room for another */
    CHECK_ERR(put_by(&owner, path, as_update(given, NULL), "1", NULL), OWNER_CONSENT);
    CHECK_OK(put_by(&owner, path, as_update(owned(policy_of(&d), true), NULL), "1", NULL));
    CHECK(w.vault->owners.n == 1 && pl_map_get(&w.vault->owners, w.owner_spki));
    comes_back();
    /* two owners, both must agree: he asks, the first owner signed */
    CHECK_ERR(put_by(&he, path, as_update(given, NULL), "2", NULL), DENIED);
    const char *carrier = agreed(PL_TYP_REQUEST, path, given, w.app_spki, &w.owner);
    CHECK_OK(put_by(&he, path, as_update(given, carrier), "2", NULL));
    CHECK(w.vault->owners.n == 2 && pl_map_get(&w.vault->owners, w.app_spki));
    /* he may have invented the other */
    CHECK_ERR(world_call(&w, &owner, "POST", "/v1/keys", birth_of(&d), NULL), OWNER_KEYS);
    comes_back();
    CHECK_OK(world_call(&w, &he, "DELETE", path, NULL, NULL));
    world_close(&w);
}

TEST(keys_of_one_policy_part_when_one_gets_another)
{
    world_open(&w);
    struct pl_peer owner = world_peer(&w, &w.owner, NULL);
    char first[64], second[64];
    snprintf(first, sizeof(first), "%s", key_under(&doc_old));
    snprintf(second, sizeof(second), "%s", key_under(&doc_old));
    CHECK(w.vault->policies.n == 1);
    CHECK_OK(put_by(&owner, first, as_update(policy_of(&doc_new), NULL), "1", NULL));
    CHECK(w.vault->policies.n == 2);
    CHECK_OK(put_by(&owner, second, as_update(policy_of(&doc_new), NULL), "1", NULL));
    CHECK(w.vault->policies.n == 1 && record_at(first)->policy == record_at(second)->policy);
    comes_back();
    world_close(&w);
}

TEST(a_locked_log_changes_no_policy)
{
    world_open(&w);
    const char *path = key_under(&doc_new);
    struct pl_peer owner = world_peer(&w, &w.owner, NULL);
    w.room = PL_FAIL(LOG_LOCKED);
    CHECK_ERR(put_by(&owner, path, as_update(policy_of(&doc_old), NULL), "1", NULL), LOG_LOCKED);
    CHECK(record_at(path)->policy_version == 1);
    w.room = PL_OK;
    world_close(&w);
}

/* Else one manager could freeze a key and hide what every approval of its unfreezing has to name.
 */
TEST(who_may_narrow_hides_no_policy_from_those_who_could_change_it_back)
{
    static char his[8192];
    world_open(&w);
    const char *path = key_under(&(struct doc){.salt = 1, .mutability = narrow_by_all});
    struct pl_peer owner = world_peer(&w, &w.owner, NULL), manager = world_peer(&w, &w.other, NULL);
    snprintf(his, sizeof(his), "%s",
             policy_of(&(struct doc){.salt = 99, .mutability = narrow_by_all}));
    char *at = strstr(his, "\"to\":[\"owner/*\",\"managers/*\"]");
    NEED(CHECK(at != NULL));
    memmove(at + 6, at + 6 + strlen("\"owner/*\","), strlen(at + 6 + strlen("\"owner/*\",")) + 1);
    CHECK_OK(put_by(&manager, path, as_update(his, NULL), "1", NULL));
    CHECK_OK(ask(&manager, path, "/freeze"));
    CHECK_ERR(world_call(&w, &owner, "GET", path, NULL, NULL), DENIED);
    CHECK_OK(world_call(&w, &owner, "GET", world_join(path, "/policy"), NULL, NULL));
    CHECK(memmem(w.body.p, w.body.n, "\"version\":2", 11) != NULL);
    struct pl_peer app = world_peer(&w, &w.app, &w.app_claims);
    CHECK_ERR(world_call(&w, &app, "GET", world_join(path, "/policy"), NULL, NULL), DENIED);
    CHECK_OK(ask(&owner, path, "/unfreeze"));
    world_close(&w);
}

/* ---- another policy for a frozen key ---- */

TEST(who_keeps_freezing_a_key_is_taken_out_of_it)
{
    static const char by[] =
        "\"mutability\":{\"by\":[\"owner/*\"]},\"narrow\":{\"by\":[\"managers/it\"]}";
    const struct doc without = {.salt = 1, .mutability = "\"mutability\":{\"by\":[\"owner/*\"]}"};
    world_open(&w);
    const char *path = key_under(&(struct doc){.salt = 1, .mutability = by});
    struct pl_peer owner = world_peer(&w, &w.owner, NULL), manager = world_peer(&w, &w.other, NULL);
    struct pl_env env = {.crypto = w.c,
                         .keys = &w.keys,
                         .self = &w.self,
                         .secrets = &w.secrets,
                         .now = {w.now_s, w.now_s}};
    struct pl_call call = {.body = pl_span_str(as_update(policy_of(&without), NULL)),
                           .if_match = PL_LIT("1")};
    struct pl_turn *turn[2];
    uint64_t wait;
    CHECK_OK(ask(&manager, path, "/freeze"));
    CHECK_OK(pl_call_route(&call, PL_LIT("PUT"), pl_span_str(world_join(path, "/policy"))));
    for (size_t i = 0; i < 2; i++) {
        CHECK_OK(pl_turn_new(&turn[i]));
        pl_turn_begin(w.vault, turn[i], &call, &owner);
        CHECK_OK(pl_turn_prepare(turn[i], &env));
    }
    CHECK_OK(ask(&manager, path, "/freeze"));
    CHECK_OK(pl_turn_commit(w.vault, turn[0], &w.log, &wait));
    CHECK_ERR(pl_turn_commit(w.vault, turn[1], &w.log, &wait), TURN_AGAIN); /* a real change */
    for (size_t i = 0; i < 2; i++) {
        pl_turn_end(w.vault, turn[i]);
        pl_turn_free(turn[i]);
    }
    CHECK(record_at(path)->state == PL_STATE_FROZEN);
    comes_back();
    CHECK_OK(ask(&owner, path, "/unfreeze"));
    CHECK_ERR(ask(&manager, path, "/freeze"), DENIED);
    world_close(&w);
}

TEST(a_freeze_stops_a_change_that_was_approved_before)
{
    const struct doc was = {.salt = 1, .mutability = approved_only},
                     is = {.salt = 1, .mutability = approved_only, .rules = more};
    world_open(&w);
    const char *path = key_under(&was);
    struct pl_peer owner = world_peer(&w, &w.owner, NULL);
    w.now_s += 3600;
    const char *approval = agreed(PL_TYP_APPROVAL, path, policy_of(&is), w.owner_spki, &w.other);
    CHECK_OK(ask(&owner, path, "/freeze"));
    CHECK_ERR(put_by(&owner, path, as_update(policy_of(&is), approval), "1", NULL),
              STATEMENT_FROZEN);
    world_close(&w);
}

/* Here unfreezing takes the manager's approval, because a rule asks for it. */
TEST(nobody_rewrites_what_keeps_a_key_frozen)
{
    static const char guarded[] = ",{\"id\":\"two\",\"allow\":[\"export\"],\"to\":[\"owner/"
                                  "*\"],\"when\":{\"approvals\":{\"of\":[\"managers/"
                                  "it\"],\"at_least\":1,\"fresh_for\":\"1h\"}}}";
    char both[512];
    snprintf(both, sizeof(both), "%s%s", guarded, more);
    struct doc d = {.salt = 1, .mutability = narrow_by_all, .rules = both};
    world_open(&w);
    const char *path = key_under(&d);
    struct pl_peer owner = world_peer(&w, &w.owner, NULL), manager = world_peer(&w, &w.other, NULL);
    CHECK_OK(ask(&manager, path, "/freeze"));
    d.rules = guarded; /* only takes away */
    CHECK_ERR(put_by(&manager, path, as_update(policy_of(&d), NULL), "1", NULL), STATE);
    CHECK_OK(put_by(&owner, path, as_update(policy_of(&d), NULL), "1", NULL));
    const char *lax = policy_of(&doc_old);
    CHECK_ERR(put_by(&owner, path, as_update(lax, NULL), "2", NULL), STATE);
    CHECK_ERR(ask(&owner, path, "/unfreeze"), DENIED);
    const char *approval = agreed(PL_TYP_APPROVAL, path, lax, w.owner_spki, &w.other);
    CHECK_ERR(put_by(&owner, path, as_update(lax, approval), "2", NULL), STATEMENT_FROZEN);
    w.now_s += PL_TIME_HOST_SKEW_S + 1;
    approval = agreed(PL_TYP_APPROVAL, path, lax, w.owner_spki, &w.other);
    CHECK_OK(ask(&manager, path, "/freeze")); /* once more: that voids nothing */
    CHECK_OK(put_by(&owner, path, as_update(lax, approval), "2", NULL));
    comes_back();
    world_close(&w);
}

TEST_MAIN()
