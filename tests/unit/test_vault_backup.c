/* Keys out of a copy of another vault's directory: which come, as what, and once. */
#include "vault_world.h"
#include "policy/backup/unlock.h"
#include "vault/internal.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

static struct world old, new;
static struct pl_vault_keys old_keys;
static struct pl_peer owner, app;

/* Behind the rules of world_policy. */
#define ROOT             "0707070707070707070707070707070707070707070707070707070707070707"
#define RECOVERABLE(yes) "],\"lifecycle\":{\"recoverable\":" yes "},\"quotas\":["
#define TWICE            "{\"id\":\"q\",\"ops\":[\"export\"],\"max\":2,\"per\":\"1d\",\"by\":\"key\"}"

static const char *new_key(uint8_t fill, const char *rules)
{
    static char path[8][64];
    static unsigned n;
    char *out = path[n++ % 8];
    old.rules = rules;
    snprintf(out, 64, "%s", world_active(&old, fill, 40));
    return out;
}

/* A vault of its own, under a configuration by this authority that says this of the old one's log.
 */
static void open_under(const struct pl_priv *authority, const char *audience, const char *backups,
                       uint64_t size)
{
    static char more[1024];
    char key[256], origin[PL_ORIGIN_LEN + 1];
    uint8_t root[32];
    struct pl_note_key log;
    struct pl_wr w = pl_wr_fixed(key, sizeof(key) - 1);
    world_make(&new);
    memset(root, WORLD_ROOT + 1, sizeof(root));
    CHECK_OK(pl_vault_keys(new.c, &new.keys, &new.self, root));
    world_made_for(&new, authority);
    pl_vault_origin(origin, old.self.vault_id);
    CHECK_OK(
        pl_note_key(new.c, &log, PL_NOTE_SIGN, pl_span_str(origin), old.self.use[PL_USE_LOG].raw));
    pl_note_key_write(&w, &log);
    key[w.n] = 0;
    snprintf(more, sizeof(more), backups, key, key, (unsigned long long)size);
    const struct world_config d = {authority, audience, more};
    struct pl_config *cfg = world_config(&new, NULL, &d);
    CHECK_OK(pl_vault_adopt(new.vault, new.c, &new.log, cfg, PL_TIME_UNKNOWN));
    pl_config_put(cfg);
    owner = world_peer(&new, &new.owner, NULL);
    app = world_peer(&new, &new.app, &new.app_claims);
}

static void open_new(const char *audience, const char *backups, uint64_t size)
{
    open_under(&new.owner, audience, backups, size);
}
#define NAMED                                                                                      \
    ",\"retired\":[\"%s\"],\"backups\":[{\"log\":\"%s\",\"size\":%llu,\"root\":\"" ROOT "\"}]"

/* The copy's log has this size; that it grows is no matter here. */
static struct pl_config *said;
static pl_err restore(uint64_t size)
{
    const struct pl_proof grown = {.n = 0};
    struct pl_restore r = {.from = old.vault,
                           .from_keys = &old_keys,
                           .keys = &new.keys,
                           .said = said,
                           .secrets = &new.secrets,
                           .head = {.size = size},
                           .grown = &grown,
                           .now = {new.now_s, new.now_s}};
    memset(r.head.root.v, 7, sizeof(r.head.root.v));
    return pl_vault_restore(new.vault, new.c, &new.log, &r);
}

static void open_old(void)
{
    world_open(&old);
    old_keys = old.keys;
    owner = world_peer(&old, &old.owner, NULL);
    app = world_peer(&old, &old.app, &old.app_claims);
}

static pl_err ask(struct world *w, const struct pl_peer *who, const char *path, const char *op)
{
    return world_call(w, who, "POST", world_join(path, op), NULL, NULL);
}

/* The state by replay and by snapshot is the state. */
static void comes_back(void)
{
    struct pl_vault *again = world_replay(&new), *loaded = NULL;
    struct pl_span is = world_state(new.vault), replayed = world_state(again);
    CHECK_OK(pl_vault_new(&loaded, &new.self, (const uint8_t[16]){1}));
    CHECK_OK(pl_vault_load(loaded, new.c, is, true));
    struct pl_span kept = world_state(loaded);
    CHECK(pl_span_eq(is, replayed) && pl_span_eq(is, kept));
    free((void *)(uintptr_t)is.p), free((void *)(uintptr_t)replayed.p);
    free((void *)(uintptr_t)kept.p);
    pl_vault_free(again);
    pl_vault_free(loaded);
}

static void close_both(void)
{
    world_close(&new);
    world_close(&old);
}

TEST(every_version_of_a_typed_key_comes_along)
{
    static char body[8192], tags[2][128];
    char key[64];
    open_old();
    old.rules =
        ",{\"id\":\"use\",\"allow\":[\"mac\",\"rotate\"],\"to\":[\"owner/*\"]}" RECOVERABLE("true");
    snprintf(body, sizeof(body), "{\"policy\":%s,\"type\":\"hmac_sha256\"}", world_policy(&old, 5));
    CHECK_OK(world_call(&old, &owner, "POST", "/v1/keys", body, NULL));
    snprintf(key, sizeof(key), "%s", world_path(&old, ""));
    CHECK_OK(ask(&old, &owner, key, "/activate"));
    CHECK_OK(ask(&old, &owner, key, "/rotate"));
    for (int moved = 0; moved < 2; moved++) {
        struct world *w = moved ? &new : &old;
        for (int i = 0; i < 2; i++) {
            snprintf(body, sizeof(body), "{\"data\":\"\",\"version\":%d}", i + 1);
            CHECK_OK(world_call(w, &owner, "POST", world_join(key, "/mac"), body, NULL));
            if (!moved)
                memcpy(tags[i], w->body.p, 52); /* {"data":"TAG */
            CHECK(memcmp(tags[i], w->body.p, 52) == 0);
        }
        if (moved)
            break;
        open_new("pleiad", NAMED, old.entries);
        CHECK_OK(restore(old.entries));
        CHECK_OK(ask(&new, &owner, key, "/unfreeze"));
    }
    comes_back();
    close_both();
}

TEST(the_directory_of_an_unlockable_vault_is_refused)
{
    open_old();
    new_key(5, RECOVERABLE("true"));
    open_new("pleiad", NAMED, old.entries);
    CHECK_OK(pl_unlock_operator(old.c, old.vault->self.operator_id, old.self.operator_id));
    CHECK_ERR(restore(old.entries), BACKUP_AUTHORITY);
    CHECK(new.vault->records.n == 0);
    close_both();
}

TEST(what_may_be_in_backups_comes_frozen_with_its_quotas)
{
    open_old();
    const char *used = new_key(5, RECOVERABLE("true") TWICE),
               *cold = new_key(6, RECOVERABLE("true")), *kept = new_key(7, RECOVERABLE("false")),
               *gone = new_key(8, RECOVERABLE("true"));
    CHECK_OK(ask(&old, &app, used, "/export"));
    CHECK_OK(ask(&old, &owner, cold, "/freeze"));
    CHECK_OK(world_call(&old, &owner, "DELETE", gone, NULL, NULL));
    CHECK_OK(
        world_call(&old, &owner, "POST", "/v1/keys", world_create_body(&old, 9, 40, NULL), NULL));
    open_new("pleiad", NAMED, old.entries);
    CHECK_OK(restore(old.entries));
    CHECK(new.vault->records.n == 2 && new.vault->backup.left == 0);
    CHECK_ERR(world_call(&new, &owner, "GET", kept, NULL, NULL), DENIED);
    CHECK_ERR(world_call(&new, &owner, "GET", gone, NULL, NULL), DENIED);
    CHECK_ERR(ask(&new, &app, used, "/export"), STATE);
    comes_back();
    CHECK_ERR(ask(&new, &app, used, "/unfreeze"), KEY_ACCEPT);
    CHECK_OK(ask(&new, &owner, used, "/unfreeze"));
    CHECK_OK(ask(&new, &app, used, "/export"));
    CHECK(memmem(new.body.p, new.body.n, "BQUFBQUF", 8) != NULL); /* 40 bytes of 5 */
    CHECK_ERR(ask(&new, &app, used, "/export"), DENIED); /* one of the two was at the other */
    comes_back();
    close_both();
}

/* A key comes with its policy, and with all that its quotas and passkeys counted. */
TEST(the_largest_entry_of_a_key_can_be_shown)
{
    uint8_t *fill = calloc(1, PL_ENTRY_BODY_MAX);
    char text[PRINCIPALS_TEXT];
    memset(text, 'a', sizeof(text));
    const struct pl_span names = pl_span(text, sizeof(text));
    struct change ch = {
        .kind = PL_ENTRY_RETURNED,
        .op = PL_OP_RECEIVE,
        .has_key = true,
        .attested = true,
        .rule = pl_span(text, 64),
        .principals = names,
        .approvers = names,
        .back = names,
        .has_handle = true,
        .has_idem = true,
        .spends = PL_STATEMENTS_MAX,
        .has_grant = true,
        .birth = {.type = PL_KEY_RAW_SHARE, .has_sponsor = true, .has_subject = true},
        .policy = pl_span(fill, PL_POLICY_BYTES),
        .uses = pl_span(fill, USES_BYTES)};
    struct pl_wr payload = pl_wr_heap(PL_ENTRY_BODY_MAX), page = pl_wr_heap(1 << 20);
    pl_wr_be16(&payload, PL_ENTRY_RETURNED);
    CHECK_OK(pl_change_write(&payload, &ch));
    const struct pl_api_key_log_entry entry = {
        .kind = "RETURNED", .op = "receive", .payload = pl_wr_span(&payload)};
    CHECK_OK(pl_api_write_key_log(&page, &(struct pl_api_key_log){.entries = {&entry, 1}}));
    pl_wr_free(&payload), pl_wr_free(&page);
    free(fill);
}

TEST(a_backup_is_restored_once)
{
    open_old();
    const char *path = new_key(5, RECOVERABLE("true"));
    open_new("pleiad", NAMED, old.entries);
    CHECK_OK(restore(old.entries));
    CHECK_OK(world_call(&new, &owner, "DELETE", path, NULL, NULL));
    CHECK_OK(ask(&new, &owner, path, "/destroy"));
    CHECK_OK(restore(old.entries));
    CHECK(new.vault->records.n == 0);
    CHECK_ERR(restore(old.entries + 1), BACKUP_OLD);
    close_both();
}

/* The log of `new`, which takes so many pairs of entries more. */
static unsigned pairs;
static pl_err some_room(void *ctx, size_t entries, size_t body_bytes)
{
    (void)ctx, (void)body_bytes;
    return entries == 2 && pairs-- == 0 ? PL_FAIL(LOG_FULL) : PL_OK;
}

TEST(an_interrupted_one_goes_on_with_the_same_copy)
{
    struct pl_vault_status s;
    open_old();
    for (uint8_t i = 0; i < 5; i++)
        new_key(i, RECOVERABLE("true"));
    open_new("pleiad", NAMED, old.entries);
    new.log.room = some_room;
    pairs = 2;
    CHECK_ERR(restore(old.entries), LOG_FULL);
    comes_back();
    struct pl_vault *again = world_replay(&new); /* a power cut */
    pl_vault_free(new.vault);
    new.vault = again;
    pl_vault_status(new.vault, &s);
    CHECK(s.backup.left == 5 && s.keys == 2);
    new.vault->backup.size++;
    CHECK_ERR(restore(old.entries), BACKUP_OTHER);
    new.vault->backup.size--;
    pairs = 100;
    CHECK_OK(restore(old.entries));
    pl_vault_status(new.vault, &s);
    CHECK(s.backup.left == 0 && s.keys == 5 && s.backup.size == old.entries);
    comes_back();
    close_both();
}

TEST(the_operator_says_which_log_and_how_old_a_copy)
{
    open_old();
    new_key(5, RECOVERABLE("true"));
    open_new("pleiad", "", 1);
    CHECK_ERR(restore(old.entries), BACKUP_UNNAMED);
    world_close(&new);
    open_new("pleiad", NAMED, old.entries + 1);
    CHECK_ERR(restore(old.entries), BACKUP_OLD);
    CHECK(new.vault->backup.size == 0);
    close_both();
}

/* A host has a copy of the directory, and can start a vault under what he wrote himself. */
TEST(the_operator_is_the_one_whom_the_old_vault_obeyed)
{
    open_old();
    new_key(5, RECOVERABLE("true"));
    open_under(&new.other, "pleiad", NAMED, old.entries);
    CHECK_ERR(restore(old.entries), BACKUP_AUTHORITY);
    CHECK(new.vault->records.n == 0 && new.vault->backup.size == 0);

    /* It was another's when the copy was made, who signs the same document, too. */
    struct pl_wr both PL_CLEANUP(pl_wr_free) = pl_wr_heap(PL_CONFIG_BYTES);
    CHECK_OK(pl_config_sign_too(new.c, &both, new.vault->config->text, &new.owner));
    CHECK_OK(pl_config_load(&said, new.c, pl_wr_span(&both), NULL));
    CHECK_OK(restore(old.entries));
    CHECK(new.vault->records.n == 1);
    pl_config_put(said);
    said = NULL;
    close_both();
}

TEST(one_can_do_without_the_rest)
{
    struct pl_vault_status s;
    open_old();
    for (uint8_t i = 0; i < 3; i++)
        new_key(i, RECOVERABLE("true"));
    open_new("pleiad", NAMED, old.entries);
    new.log.room = some_room;
    pairs = 2;
    CHECK_ERR(restore(old.entries), LOG_FULL);
    CHECK_OK(pl_vault_restored(new.vault, &new.log, PL_TIME_UNKNOWN));
    CHECK_OK(restore(old.entries));
    pl_vault_status(new.vault, &s);
    CHECK(s.backup.left == 0 && s.keys == 2);
    comes_back();
    close_both();
}

/* The new vault believes others than the old one did, its configuration says. */
TEST(only_owners_known_without_it_accept_whom_the_new_vault_believes)
{
    char claims[512], vault[65], leaf[PL_B64U_LEN(32) + 1];
    open_old();
    old.principals =
        ",\"managers\":{\"alice\":{\"kind\":\"oidc\",\"issuer\":\"https://id.example\","
        "\"sub\":\"alice\"}}";
    const char *path = new_key(5, "],\"mutability\":{\"profiles\":{\"by\":[\"managers/*\"]}},"
                                  "\"lifecycle\":{\"recoverable\":true},\"quotas\":[");
    old.principals = NULL;
    open_new("others", NAMED, old.entries);
    CHECK_OK(restore(old.entries));
    struct pl_peer alice = world_peer(&new, &new.other, NULL);
    pl_hex(vault, PL_ARR(new.self.vault_id));
    pl_b64u(leaf, PL_ARR(alice.leaf_sha256));
    snprintf(claims, sizeof(claims),
             "\"sub\":\"alice\",\"aud\":\"%s\",\"cnf\":{\"x5t#S256\":\"%s\"}", vault, leaf);
    new.authorization = world_bearer(&new, &new.issuer, claims);
    CHECK_ERR(ask(&new, &alice, path, "/unfreeze"), KEY_ACCEPT);
    new.authorization = NULL;
    CHECK_ERR(ask(&new, &owner, path, "/unfreeze"), DENIED); /* alone he accepts, not more */
    close_both();
}

TEST(a_key_that_needs_witnesses_for_the_time_is_not_served_by_a_hosts_clock)
{
    open_old();
    old.vault->config->time = PL_TIME_WITNESSED;
    const char *path = new_key(5, "],\"lifecycle\":{\"recoverable\":true,\"time\":\"witnessed\"},"
                                  "\"quotas\":[");
    open_new("pleiad", NAMED, old.entries);
    CHECK_OK(restore(old.entries));
    CHECK_ERR(ask(&new, &owner, path, "/unfreeze"), CREATE_TIME);
    close_both();
}

TEST(a_key_from_a_backup_gets_no_other_policy_before_it_is_unfrozen)
{
    char body[4200];
    open_old();
    const char *path = new_key(5, RECOVERABLE("true"));
    open_new("pleiad", NAMED, old.entries);
    CHECK_OK(restore(old.entries));
    snprintf(body, sizeof(body), "{\"policy\":%s}", world_policy(&new, 5));
    new.if_match = "1";
    CHECK_ERR(world_call(&new, &owner, "PUT", world_join(path, "/policy"), body, NULL), STATE);
    close_both();
}

TEST_MAIN()
