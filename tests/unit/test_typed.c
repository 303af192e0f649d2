/* Typed keys through the vault's request pipeline: versions, batches, approvals, imports, tickets.
 */
#include "vault_world.h"
#include "crypto/hpke.h"
#include "policy/params.h"
#include "vault/ops/ops.h"
#include "vault/wait.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#define USES                                                                                       \
    "\"sign\",\"verify\",\"wrap\",\"unwrap\",\"mac\",\"mac_verify\",\"agree\",\"derive\","         \
    "\"rotate\","                                                                                  \
    "\"export\""
#define OWNER_USES ",{\"id\":\"use\",\"allow\":[" USES "],\"to\":[\"owner/*\"]}"

static struct world w;
static struct pl_peer owner, app;
static char text[256 * 1024];
static uint8_t scratch[512 * 1024];

#define TEXT(...) (CHECK(snprintf(text, sizeof(text), __VA_ARGS__) > 0), text)

static void start(const char *rules)
{
    world_open(&w);
    w.rules = rules;
    owner = world_peer(&w, &w.owner, NULL);
    app = world_peer(&w, &w.app, &w.app_claims);
}

static pl_err post_as(const struct pl_peer *who, const char *key, const char *op, const char *body)
{
    return world_call(&w, who, "POST", world_join(key, op), body, NULL);
}
#define post(...) post_as(&owner, __VA_ARGS__)

static pl_err create(const char *type, const char *more)
{
    static char body[128 * 1024];
    CHECK(snprintf(body, sizeof(body), "{\"policy\":%s,\"type\":\"%s\"%s}", world_policy(&w, 1),
                   type, more) > 0);
    return world_call(&w, &owner, "POST", "/v1/keys", body, NULL);
}

/* Activates the key that was just created, and returns its path. */
static const char *activate(void)
{
    static char paths[16][64];
    static unsigned n;
    char *path = paths[n++ % 16];
    CHECK(snprintf(path, 64, "%s", world_path(&w, "")) > 0);
    CHECK_OK(post(path, "/activate", NULL));
    return path;
}

static const char *new_key(const char *type, const char *more)
{
    CHECK_OK(create(type, more));
    return activate();
}

static void read_answer(enum pl_api_msg kind, void *out)
{
    struct pl_arena arena = pl_arena(scratch, sizeof(scratch));
    struct pl_api_in in = {.body = pl_wr_span(&w.body), .scratch = &arena};
    CHECK_OK(pl_api_read(kind, out, &in));
}

static struct pl_api_used used(void)
{
    struct pl_api_used m;
    read_answer(PL_API_used, &m);
    return m;
}

static const char *b64(struct pl_span bytes)
{
    static char out[4][1024];
    static unsigned n;
    char *at = out[n++ % 4];
    pl_b64u(at, bytes);
    return at;
}

static struct record *record_of(const char *path)
{
    return pl_vault_find(w.vault, world_act(&w, path, PL_OP_SIGN, 1).handle);
}

TEST(a_key_does_what_its_type_and_policy_allow)
{
    start(OWNER_USES);
    const char *key = new_key("ed25519", "");
    struct pl_api_key described;
    uint8_t pub[32];
    CHECK_OK(world_call(&w, &owner, "GET", key, NULL, NULL));
    read_answer(PL_API_key, &described);
    CHECK(described.custody == PL_API_CUSTODY_IN_VAULT && !described.exportable);
    NEED(CHECK(described.origin == PL_API_ORIGIN_GENERATED && described.versions.n == 1));
    for (size_t i = 0; i < described.allowed.n; i++)
        CHECK(!pl_span_is(described.allowed.v[i], "export"));
    memcpy(pub, described.versions.v[0].public_key.p, sizeof(pub));
    CHECK_OK(post(key, "/sign", "{\"data\":\"aGk\"}"));
    CHECK_OK(pl_ed25519_verify(pub, PL_LIT("hi"), used().data.p));
    CHECK_ERR(post_as(&app, key, "/sign", "{\"data\":\"aGk\"}"), DENIED);
    CHECK_ERR(post(key, "/mac", "{\"data\":\"aGk\"}"), KEY_TYPE_OP);
    CHECK_ERR(post(key, "/export", NULL), KEY_NOT_EXPORTABLE);
    CHECK_ERR(post_as(&app, key, "/export", NULL), KEY_NOT_EXPORTABLE);
    CHECK_ERR(post(key, "/sign", "{\"context\":\"\",\"data\":\"aGk\"}"), USE_MEMBER);
    CHECK(strcmp(w.told.pointer, "/context") == 0);
    CHECK_ERR(post(key, "/sign", "{}"), JSON_MISSING);
    CHECK_ERR(post(key, "/batch/freeze", "{}"), NO_ROUTE);
    CHECK_OK(post(key, "/freeze", NULL));
    CHECK_ERR(post(key, "/sign", "{\"data\":\"aGk\"}"), STATE);
    CHECK_ERR(post(key, "/rotate", NULL), STATE);
    CHECK_ERR(create("ed25519", ",\"share\":\"AAAA\""), USE_MEMBER);
    CHECK_ERR(create("wrapped_blob", ""), JSON_MISSING);
    CHECK(w.secrets.used == 0);
    world_close(&w);
}

TEST(an_exportable_key_is_exported_and_shares_no_bytes_with_its_handle)
{
    start(OWNER_USES);
    const char *key = new_key("aes256_gcm", ",\"exportable\":true");
    CHECK_OK(post(key, "/export", NULL));
    const struct pl_span secret = used().data;
    NEED(CHECK(secret.n == 32));
    CHECK(!memmem(secret.p, secret.n, record_of(key)->handle, 8));
    for (size_t i = 0; i < w.entries; i++)
        CHECK(!memmem(w.entry[i].body.p, w.entry[i].body.n, secret.p, 16));
    CHECK_ERR(post(key, "/export", "{\"version\":2}"), KEY_VERSION);
    world_close(&w);
}

static void check_versions(struct pl_vault *v, const char *key, const char *first,
                           const char *second)
{
    const char *path = world_join(key, "/unwrap");
    CHECK_ERR(world_on(&w, v, &owner, "POST", path, TEXT("{\"data\":\"%s\"}", first), NULL),
              KEY_VERSION_RETIRED);
    CHECK_OK(world_on(&w, v, &owner, "POST", path, TEXT("{\"data\":\"%s\"}", second), NULL));
    CHECK(used().version == 2 && pl_span_is(used().data, "two"));
    CHECK(pl_vault_find(v, record_of(key)->handle)->birth.typed.wraps == 1);
}

TEST(versions_survive_replay_and_snapshots)
{
    start(OWNER_USES);
    const char *key = new_key("aes256_gcm", "");
    CHECK_OK(post(key, "/wrap", "{\"data\":\"b25l\"}"));
    const char *first = b64(used().data);
    for (int i = 0; i < 2; i++) /* the second is a retry, and adds no version */
        CHECK_OK(world_call(&w, &owner, "POST", world_join(key, "/rotate"), NULL, "once"));
    CHECK_OK(post(key, "/wrap", "{\"data\":\"dHdv\"}"));
    const char *second = b64(used().data);
    CHECK_OK(post(key, "/unwrap", TEXT("{\"data\":\"%s\"}", first)));
    CHECK(used().version == 1 && pl_span_is(used().data, "one"));
    CHECK_ERR(post(key, "/unwrap", TEXT("{\"context\":\"eA\",\"data\":\"%s\"}", first)),
              BLOB_CONTEXT);
    CHECK_ERR(post(key, "/rotate", "{\"min_version\":3}"), KEY_VERSION);
    CHECK_OK(post(key, "/rotate", "{\"min_version\":2}"));

    struct pl_vault *replayed = world_replay(&w), *loaded = NULL;
    struct pl_span state = world_state(w.vault);
    CHECK_OK(pl_vault_new(&loaded, &w.self, (const uint8_t[16]){1}));
    CHECK_OK(pl_vault_load(loaded, w.c, state, true));
    check_versions(w.vault, key, first, second);
    check_versions(replayed, key, first, second);
    check_versions(loaded, key, first, second);
    CHECK_OK(post(key, "/rotate", "{\"min_version\":1}"));
    CHECK_OK(post(key, "/unwrap", TEXT("{\"data\":\"%s\"}", first)));
    pl_vault_free(replayed);
    pl_vault_free(loaded);
    free((void *)(uintptr_t)state.p); // NOLINT(performance-no-int-to-ptr): the span owns it
    world_close(&w);
}

TEST(a_version_made_twice_is_sealed_under_two_keys)
{
    start(OWNER_USES);
    const char *key = new_key("hmac_sha256", "");
    struct pl_vault *rolled_back = world_replay(&w);
    struct key_version a, b;
    CHECK_OK(post(key, "/rotate", NULL));
    CHECK_OK(world_on(&w, rolled_back, &owner, "POST", world_join(key, "/rotate"), NULL, NULL));
    const struct record *x = record_of(key), *y = pl_vault_find(rolled_back, x->handle);
    CHECK_OK(pl_version_find(&a, pl_span(x->sealed, x->sealed_n), 2));
    CHECK_OK(pl_version_find(&b, pl_span(y->sealed, y->sealed_n), 2));
    CHECK(memcmp(a.salt, b.salt, VERSION_SALT_BYTES) != 0);
    pl_vault_free(rolled_back);
    world_close(&w);
}

TEST(a_tag_verifies_under_any_version_that_is_not_retired)
{
    start(OWNER_USES);
    const char *key = new_key("hmac_sha256", "");
    CHECK_OK(post(key, "/mac", "{\"data\":\"aGk\"}"));
    const char *tag = b64(used().data);
    CHECK_OK(post(key, "/rotate", NULL));
    CHECK_OK(post(key, "/mac_verify", TEXT("{\"data\":\"aGk\",\"signature\":\"%s\"}", tag)));
    CHECK(used().valid && used().version == 1);
    CHECK_OK(post(key, "/mac_verify",
                  TEXT("{\"data\":\"aGk\",\"signature\":\"%s\",\"version\":2}", tag)));
    CHECK(used().has_valid && !used().valid);
    CHECK_OK(post(key, "/rotate", "{\"min_version\":2}"));
    CHECK_OK(post(key, "/mac_verify", TEXT("{\"data\":\"aGk\",\"signature\":\"%s\"}", tag)));
    CHECK(!used().valid);
    world_close(&w);
}

TEST(limits_on_versions_and_wraps_are_enforced)
{
    start(OWNER_USES);
    const char *key = new_key("aes256_gcm", "");
    record_of(key)->birth.typed.wraps = WRAPS_MAX - 1;
    CHECK_ERR(post(key, "/batch/wrap", "{\"items\":[{\"data\":\"\"},{\"data\":\"\"}]}"),
              KEY_WRAP_LIMIT);
    CHECK_OK(post(key, "/wrap", "{\"data\":\"\"}"));
    CHECK_ERR(post(key, "/wrap", "{\"data\":\"\"}"), KEY_WRAP_LIMIT);
    for (int i = 1; i < VERSIONS_MAX; i++)
        CHECK_OK(post(key, "/rotate", NULL));
    CHECK_ERR(post(key, "/rotate", NULL), KEY_VERSIONS_FULL);
    CHECK_OK(post(key, "/wrap", "{\"data\":\"\"}"));
    CHECK_OK(world_call(&w, &owner, "GET", key, NULL, NULL));
    CHECK_ERR(post(key, "/wrap", TEXT("{\"data\":\"%0*d\"}", 87384, 0)), USE_TOO_LONG);
    world_close(&w);
}

TEST(each_item_of_a_batch_is_logged_and_counted)
{
    start(OWNER_USES "],\"quotas\":[{\"id\":\"q\",\"ops\":[\"sign\"],\"max\":3,\"per\":\"1d\","
                     "\"by\":\"key\"}");
    const char *key = new_key("p256", "");
    struct pl_api_batch_used m;
    const size_t before = w.entries;
    CHECK_OK(post(key, "/batch/sign",
                  "{\"items\":[{\"data\":\"YQ\"},{\"data\":\"Yg\",\"version\":9},{\"data\":\"Yw\"},"
                  "{\"data\":\"ZA\"},{\"data\":\"ZQ\"}]}"));
    read_answer(PL_API_batch_used, &m);
    NEED(CHECK(m.items.n == 5 && w.entries == before + 4 && w.waited == w.entries));
    CHECK(m.items.v[0].data.n == 64 && m.items.v[2].data.n == 64);
    CHECK(strcmp(m.items.v[1].error, "key-version") == 0);
    for (size_t i = 3; i < 5; i++)
        CHECK(!m.items.v[i].has_data && strcmp(m.items.v[i].error, "denied") == 0);
    CHECK(w.entry[before + 3].kind == PL_ENTRY_REFUSED);

    struct pl_entry_said said;
    uint8_t digest[32];
    const size_t at = m.items.v[2].index;
    CHECK(pl_entry_about(&said, &(struct pl_entry){at, w.entry[at].kind, w.entry[at].body},
                         record_of(key)->handle));
    CHECK_OK(pl_sha256_one(w.c, digest, PL_LIT("c")));
    CHECK(said.version == 1 && said.has_input && memcmp(said.input, digest, 32) == 0);
    CHECK_ERR(post(key, "/sign", "{\"data\":\"YQ\"}"), DENIED);
    CHECK_ERR(post(key, "/batch/sign", "{\"items\":[]}"), JSON_LENGTH);
    world_close(&w);
}

TEST(equal_items_of_a_batch_have_their_own_entries)
{
    static const uint32_t versions[] = {2, 2, 2, 1, 1, 2};
    struct pl_api_batch_used m;
    start(OWNER_USES);
    const char *key = new_key("hmac_sha256", "");
    CHECK_OK(post(key, "/rotate", "{}"));
    const size_t before = w.entries;
    const char *any = "{\"data\":\"YQ\"}", *old = "{\"data\":\"YQ\",\"version\":1}";
    CHECK_OK(post(key, "/batch/mac",
                  TEXT("{\"items\":[%s,%s,%s,%s,%s,%s]}", any, any, any, old, old, any)));
    read_answer(PL_API_batch_used, &m);
    NEED(CHECK(m.items.n == 6 && w.entries == before + 6 && w.waited == w.entries));
    for (size_t i = 0, at = before; i < m.items.n; i++, at++) {
        struct pl_entry_said said;
        CHECK(pl_entry_about(&said, &(struct pl_entry){at, w.entry[at].kind, w.entry[at].body},
                             record_of(key)->handle));
        CHECK(m.items.v[i].index == at && said.version == versions[i]);
        CHECK(pl_span_eq(m.items.v[i].data, m.items.v[0].data) == (versions[i] == 2));
    }
    key = new_key("aes256_gcm", "");
    CHECK_OK(post(key, "/batch/wrap", TEXT("{\"items\":[%s,%s,%s,%s]}", any, any, any, any)));
    CHECK(record_of(key)->birth.typed.wraps == 4);
    world_close(&w);
}

TEST(uses_run_ahead_of_witnesses_as_far_as_the_policy_allows)
{
    static struct pl_looks looks;
    const struct pl_known known = {.durable = 100, .cosigned = 1};
    struct pl_wait on;
    start(OWNER_USES "],\"lifecycle\":{\"unwitnessed_max\":3},\"quotas\":[");
    const char *key = new_key("hmac_sha256", "");
    struct pl_env env = {.crypto = w.c,
                         .keys = &w.keys,
                         .self = &w.self,
                         .secrets = &w.secrets,
                         .now = {w.now_s, w.now_s}};
    struct pl_call call = {.body = PL_LIT("{\"items\":[{\"data\":\"\"},{\"data\":\"\"}]}")};
    CHECK_OK(pl_call_route(&call, PL_LIT("POST"), pl_span_str(world_join(key, "/batch/mac"))));
    for (int second = 0; second < 2; second++) {
        CHECK_OK(pl_wait_begin(&on, call.op, false));
        pl_turn_begin(w.vault, w.turn, &call, &owner);
        CHECK_OK(pl_turn_prepare(w.turn, &env));
        CHECK_OK(pl_turn_commit(w.vault, w.turn, &w.log, &on.size));
        CHECK_OK(pl_wait_show(&on, &looks, w.turn, &known));
        CHECK(on.witnessed == second);
        pl_turn_end(w.vault, w.turn);
    }
    world_close(&w);
}

TEST(only_a_result_leaves_ahead_of_witnesses)
{
    for (enum pl_op op = 1; op < PL_OP_COUNT; op++) {
        const bool result = pl_op_row(op)->gives == PL_GIVES_RESULT;
        struct pl_wait on;
        CHECK_OK(pl_wait_begin(&on, op, false));
        CHECK(on.witnessed == !result && on.looks == result);
        if (pl_op_row(op)->gives == PL_GIVES_MATERIAL)
            CHECK_ERR(pl_wait_begin(&on, op, true), WITNESSES_AWAY);
    }
}

/* ---- Approvals ------------------------------------------------------------------------------ */

#define SIG "\"signature\":\"AAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAA\""
static const struct {
    enum pl_op op;
    const char *type, *approved, *others[4];
} bound[] = {
    {PL_OP_SIGN,
     "bip32_seed",
     "\"data\":\"YQ\",\"path\":\"m/0\"",
     {"\"data\":\"Yg\",\"path\":\"m/0\"", "\"data\":\"YQ\",\"path\":\"m/1\"",
      "\"data\":\"YQ\",\"path\":\"m/0\",\"scheme\":\"bip340\"",
      "\"data\":\"YQ\",\"path\":\"m/0\",\"version\":1"}},
    {PL_OP_VERIFY, "ed25519", "\"data\":\"YQ\"," SIG, {"\"data\":\"Yg\"," SIG}},
    {PL_OP_WRAP,
     "aes256_gcm",
     "\"data\":\"YQ\"",
     {"\"data\":\"Yg\"", "\"data\":\"YQ\",\"raw\":true", "\"context\":\"YQ\",\"data\":\"\""}},
    {PL_OP_UNWRAP,
     "aes256_gcm",
     "\"data\":\"YQ\",\"iv\":\"YQ\"",
     {"\"data\":\"Yg\",\"iv\":\"YQ\"", "\"data\":\"YQ\",\"iv\":\"Yg\""}},
    {PL_OP_MAC, "hmac_sha256", "\"data\":\"YQ\"", {"\"data\":\"Yg\""}},
    {PL_OP_MAC_VERIFY,
     "hmac_sha256",
     "\"data\":\"YQ\"," SIG,
     {"\"data\":\"YQ\",\"signature\":\"\""}},
    {PL_OP_DERIVE,
     "bip32_seed",
     "\"path\":\"m/0\"",
     {"\"path\":\"m/1\"", "\"keep\":\"secp256k1\",\"path\":\"m/0\""}},
    {PL_OP_AGREE,
     "x25519",
     "\"data\":\"YQ\"",
     {"\"data\":\"Yg\"", "\"data\":\"YQ\",\"version\":1"}},
    {PL_OP_EXPORT, "p256", "\"version\":1", {"\"version\":2", "\"prepared\":false"}},
    {PL_OP_ROTATE, "p256", "\"min_version\":1", {"\"min_version\":2"}},
};

static const char *approval_of(const char *key, enum pl_op op, const char *members)
{
    struct pl_act act = world_act(&w, key, op, 1);
    struct pl_api_use item;
    struct pl_arena arena = pl_arena(scratch, sizeof(scratch));
    struct pl_api_in in = {.body = pl_span_str(TEXT("{%s}", members)), .scratch = &arena};
    if (pl_op_is_use(op)) {
        CHECK_OK(pl_api_read_use(&item, &in));
        CHECK_OK(pl_params_of_use(w.c, &act.params, &item, 1));
    } else {
        CHECK_OK(pl_params_of_version(w.c, &act.params, op, 1));
    }
    return world_signed(&w, PL_TYP_APPROVAL, &act, w.app_spki, &w.other);
}

static pl_err post_approved(const char *key, enum pl_op op, const char *members,
                            const char *approval)
{
    char route[32];
    CHECK(snprintf(route, sizeof(route), "/%s", pl_op_row(op)->word) > 0);
    return post_as(&app, key, route, TEXT("{%s,\"statements\":[%s]}", members, approval));
}

#define APP_WITH_APPROVAL                                                                          \
    ",{\"id\":\"use\",\"allow\":[" USES "],\"to\":[\"apps/app\"],\"when\":{\"approvals\":{"        \
    "\"at_least\":1,\"fresh_for\":\"1h\",\"of\":[\"managers/m\"]}}}"

static void start_with_manager(void)
{
    static char managers[256];
    char hex[65];
    start(APP_WITH_APPROVAL);
    pl_hex(hex, PL_ARR(w.other_spki));
    CHECK(snprintf(managers, sizeof(managers),
                   ",\"managers\":{\"m\":{\"kind\":\"key\",\"spki_sha256\":\"%s\"}}", hex) > 0);
    w.principals = managers;
}

TEST(an_approval_covers_the_parameters_of_every_operation)
{
    uint64_t tested = 0, binding = 0;
    start_with_manager();
    for (size_t i = 0; i < sizeof(bound) / sizeof(*bound); i++) {
        const enum pl_op op = bound[i].op;
        const char *key = new_key(bound[i].type, ",\"exportable\":true");
        const char *approval = approval_of(key, op, bound[i].approved);
        for (size_t k = 0; k < 4 && bound[i].others[k]; k++)
            CHECK_ERR(post_approved(key, op, bound[i].others[k], approval), STATEMENT_PARAMS);
        const size_t spent = w.vault->spent.n;
        const enum pl_code got = pl_err_code(post_approved(key, op, bound[i].approved, approval));
        CHECK(got == PL_E_OK || got == PL_E_SIGNATURE_SIZE || got == PL_E_BLOB_FORMAT ||
              got == PL_E_AGREE_PEER);
        CHECK(w.vault->spent.n == spent + 1);
        CHECK_ERR(post_approved(key, op, bound[i].approved, approval), STATEMENT_SPENT);
        tested |= PL_OP_BIT(op);
    }
    for (unsigned op = 1; op < PL_OP_COUNT; op++) {
        const enum pl_binds binds = pl_op_row((enum pl_op)op)->binds;
        binding |= binds == PL_BINDS_USE || binds == PL_BINDS_VERSION ? PL_OP_BIT(op) : 0;
    }
    CHECK(tested == binding);
    world_close(&w);
}

TEST(an_approver_reads_the_digest_and_approves_no_other_batch)
{
    uint8_t digest[32];
    start_with_manager();
    const char *key = new_key("ed25519", "");
    const char *approval = approval_of(key, PL_OP_SIGN, "\"data\":\"YQ\"");
    CHECK(strstr(approval, "ca978112ca1bbdcafac231b39a23dc4da786eff8147c4e72b9807785afee48bb"));
    CHECK_ERR(post_as(&app, key, "/sign", "{\"data\":\"YQ\"}"), DENIED);
    CHECK_ERR(post_as(&app, key, "/batch/sign",
                      TEXT("{\"items\":[{\"data\":\"YQ\"},{\"data\":\"Yg\"}],\"statements\":[%s]}",
                           approval)),
              STATEMENT_PARAMS);
    CHECK_ERR(pl_params_sha256(w.c, digest, PL_OP_SIGN, &(struct pl_params){.generation = 0}),
              STATEMENT_PARAMS);
    world_close(&w);
}

TEST(the_list_that_an_approver_reads_is_that_of_the_batch)
{
    const struct pl_api_use items[] = {{.has_data = true, .data = PL_LIT("a")},
                                       {.has_data = true, .data = PL_LIT("b")}};
    enum { HONEST, WITHOUT_LIST, FALSE_LIST };
    start_with_manager();
    const char *key = new_key("ed25519", "");
    for (int kind = HONEST; kind <= FALSE_LIST; kind++) {
        struct pl_act act = world_act(&w, key, PL_OP_SIGN, 1);
        struct pl_batch_list list = {.n = 0};
        char line[PL_BATCH_LINE];
        CHECK_OK(pl_params_of_use(w.c, &act.params, items, 2));
        for (size_t i = 0; i < 2; i++) {
            CHECK_OK(pl_batch_line(w.c, line, &items[kind == FALSE_LIST ? 0 : i]));
            CHECK_OK(pl_batch_list_add(w.c, &list, line));
        }
        CHECK_OK(pl_batch_summarize(&act.params, &list));
        if (kind == WITHOUT_LIST) {
            char hex[65];
            pl_hex(hex, PL_ARR(act.params.document_sha256));
            CHECK(snprintf(act.params.summary, sizeof(act.params.summary),
                           "a batch of 2 items, parameter digest %s", hex) > 0);
        }
        const char *approval = world_signed(&w, PL_TYP_APPROVAL, &act, w.app_spki, &w.other);
        const pl_err e =
            post_as(&app, key, "/batch/sign",
                    TEXT("{\"items\":[{\"data\":\"YQ\"},{\"data\":\"Yg\"}],\"statements\":[%s]}",
                         approval));
        CHECK(pl_err_code(e) == (kind == HONEST ? PL_E_OK : PL_E_STATEMENT_DISPLAY));
    }
    world_close(&w);
}

TEST(a_signed_request_to_create_covers_the_export_flag)
{
    start(OWNER_USES);
    struct pl_act act = world_create_act(&w, 1);
    memset(act.params.commitment, 0, 32);
    memset(act.params.tag, 0, 32);
    act.params.type = PL_KEY_P256;
    act.params.generation = 0;
    CHECK_OK(pl_params_of_create(w.c, &act.params, &(struct pl_api_create){.type = "p256"}));
    const char *request = world_request(&w, &act, w.app_spki);
    owner = app;
    CHECK_ERR(create("p256", TEXT(",\"exportable\":true,\"statements\":[%s]", request)),
              STATEMENT_PARAMS);
    CHECK_OK(create("p256", TEXT(",\"statements\":[%s]", request)));
    world_close(&w);
}

/* ---- Imports and tickets -------------------------------------------------------------------- */

/* The member `import` for these bytes as a key of this type that is not exportable. */
static const char *sealed_import(const char *type, struct pl_span raw)
{
    static char member[1024];
    uint8_t bytes[PL_KEY_SECRET_MAX + PL_HPKE_OVERHEAD_MAX], seed[PL_HPKE_ENTROPY_BYTES];
    struct pl_hpke_public recipient;
    struct pl_wr signed_key PL_CLEANUP(pl_wr_free) = pl_wr_heap(4096);
    const struct pl_env env = {.crypto = w.c,
                               .keys = &w.keys,
                               .self = &w.self,
                               .secrets = &w.secrets,
                               .now = {w.now_s, w.now_s}};
    struct pl_carrier carrier;
    struct pl_api_import_key key;
    struct pl_import_binding b;
    struct pl_arena arena = pl_arena(scratch, sizeof(scratch));
    CHECK_OK(pl_import_key(&signed_key, &env, PL_OFFER_X25519));
    CHECK_OK(pl_statement_unpack(w.c, &carrier, pl_wr_span(&signed_key)));
    CHECK_OK(pl_api_read_import_key(
        &key, &(struct pl_api_in){.body = carrier.statement, .scratch = &arena}));
    struct pl_api_sealed_key m = {.ciphertext =
                                      pl_span(bytes, raw.n + pl_hpke_overhead(PL_HPKE_X25519)),
                                  .not_after = key.not_after};
    test_fill(m.import_id, sizeof(m.import_id), ++w.seed);
    test_fill(seed, sizeof(seed), ++w.seed);
    pl_import_bind(&b, w.self.vault_id, &m, &(struct pl_api_create){.type = type},
                   world_create_act(&w, 1).params.policy_sha256);
    pl_hpke_choose(w.c, &recipient, key.public_key, key.hybrid_key);
    CHECK_OK(pl_hpke_seal(w.c, bytes, &recipient, seed,
                          &(struct pl_hpke_binding){PL_ARR(b.info), pl_span(b.aad, b.aad_n)}, raw));
    struct pl_wr out = pl_wr_fixed(member, sizeof(member));
    pl_wr_str(&out, ",\"import\":");
    CHECK_OK(pl_api_write_sealed_key(&out, &m));
    pl_wr_u8(&out, 0);
    return member;
}

TEST(an_import_is_bound_to_its_request_and_works_once)
{
    const struct pl_span raw = PL_LIT("0123456789abcdef0123456789abcdef");
    start(OWNER_USES);
    const char *import = sealed_import("aes256_gcm", raw);
    CHECK_ERR(create("hmac_sha256", import), HPKE_OPEN);
    CHECK_ERR(create("aes256_gcm", TEXT(",\"exportable\":true%s", import)), HPKE_OPEN);
    w.rules = NULL;
    CHECK_ERR(create("aes256_gcm", import), HPKE_OPEN);
    w.rules = OWNER_USES;
    const char *key = new_key("aes256_gcm", import);
    CHECK(record_of(key)->birth.typed.origin == PL_API_ORIGIN_IMPORTED);
    CHECK_ERR(create("aes256_gcm", import), IMPORT_USED);

    CHECK_OK(post(key, "/wrap", "{\"data\":\"b25l\"}"));
    const char *blob = b64(used().data);
    const char *again = new_key("aes256_gcm", sealed_import("aes256_gcm", raw));
    CHECK_OK(post(again, "/unwrap", TEXT("{\"data\":\"%s\"}", blob)));

    CHECK_ERR(create("aes256_gcm", sealed_import("aes256_gcm", PL_LIT("short"))), KEY_SIZE);
    import = sealed_import("aes256_gcm", raw);
    w.now_s += IMPORT_KEY_S + 600;
    CHECK_ERR(create("aes256_gcm", import), IMPORT_EXPIRED);
    w.rules = OWNER_USES ",{\"id\":\"no\",\"deny\":[\"import\"],\"to\":[\"*\"]}";
    CHECK_ERR(create("aes256_gcm", sealed_import("aes256_gcm", raw)), DENIED);
    world_close(&w);
}

static const char *ticket_member(void)
{
    static char member[1100];
    CHECK(!used().has_data);
    CHECK(snprintf(member, sizeof(member), ",\"ticket\":\"%s\"", b64(used().ticket)) > 0);
    return member;
}

TEST(a_child_inherits_policy_and_flags)
{
    static const char keep[] = "{\"keep\":\"secp256k1\",\"path\":\"m/0'/1\"}";
    start(OWNER_USES ",{\"id\":\"app\",\"allow\":[\"derive\"],\"to\":[\"apps/app\"]}");
    const char *parent = new_key("bip32_seed", ""), *rules = w.rules;
    CHECK_OK(post(parent, "/derive", keep));
    const char *ticket = ticket_member();
    CHECK_ERR(create("p256", ticket), TICKET);
    CHECK_ERR(create("secp256k1", TEXT(",\"exportable\":true%s", ticket)), TICKET_PARENT);
    w.rules = OWNER_USES;
    CHECK_ERR(create("secp256k1", ticket), TICKET_PARENT);
    w.rules = rules;
    const char *child = new_key("secp256k1", ticket);
    CHECK_ERR(create("secp256k1", ticket), IMPORT_USED);
    CHECK_OK(post(child, "/sign", "{\"data\":\"aGk\"}"));
    CHECK_OK(post(
        parent, "/verify",
        TEXT("{\"data\":\"aGk\",\"path\":\"m/0'/1\",\"signature\":\"%s\"}", b64(used().data))));
    CHECK(used().valid);

    CHECK_OK(post_as(&app, parent, "/derive", keep));
    CHECK_ERR(create("secp256k1", ticket_member()), TICKET);
    CHECK_OK(post(parent, "/derive", keep));
    ticket = ticket_member();
    w.now_s += TICKET_S + 601;
    CHECK_ERR(create("secp256k1", ticket), TICKET);
    CHECK_OK(post(parent, "/derive", keep));
    ticket = ticket_member();
    CHECK_OK(post(parent, "/freeze", NULL));
    CHECK_ERR(create("secp256k1", ticket), TICKET_PARENT);
    world_close(&w);
}

#define KEEP_RULE     ",{\"id\":\"keep\",\"allow\":[\"keep\"],\"to\":[\"owner/*\"]}"
#define ONE_A_DAY(op) "{\"id\":\"q\",\"ops\":[\"" op "\"],\"max\":1,\"per\":\"1d\",\"by\":\"key\"}"
#define QUOTA(op)     "],\"quotas\":[" ONE_A_DAY(op)
#define FIELDS(text)  "]," text ",\"quotas\":["
#define GUARD(field)  "\"mutability\":{\"" field "\":{\"by\":[\"owner/*\"]}}"
#define TWO_REPLICAS  "\"lifecycle\":{\"replicas\":2}"
#define SEALED        FIELDS("\"lifecycle\":{\"sealed\":true},\"mutability\":{}")
#define FIXED_QUOTA   FIELDS(GUARD("operations")) ONE_A_DAY("sign")
static const char keep_root[] = "{\"keep\":\"bip32_seed\",\"path\":\"m\"}";

TEST(derive_includes_keep_only_where_that_evades_nothing)
{
    static const struct {
        const char *rules, *refusal;
    } policies[] = {
        {OWNER_USES, NULL},
        {OWNER_USES FIELDS(GUARD("profiles")), NULL},
        {OWNER_USES FIELDS(TWO_REPLICAS), NULL},
        {OWNER_USES KEEP_RULE SEALED, NULL},
        {OWNER_USES KEEP_RULE QUOTA("sign"), NULL},
        {OWNER_USES SEALED, "its seal"},
        {OWNER_USES QUOTA("sign"), "its quotas"},
        {OWNER_USES FIELDS(TWO_REPLICAS "," GUARD("profiles")), "its limit on replicas"},
        {OWNER_USES FIELDS("\"mutability\":{\"profiles\":{\"by\":[\"owner/*\"]},"
                           "\"narrow\":{\"by\":[\"owner/*\",\"apps/app\"]}}"),
         "may freeze"},
        {OWNER_USES ",{\"id\":\"no\",\"deny\":[\"keep\"],\"to\":[\"*\"]}", "nobody may keep"},
        {OWNER_USES ",{\"id\":\"app\",\"allow\":[\"keep\"],\"to\":[\"apps/app\"]}", "may keep"},
    };
    for (size_t i = 0; i < sizeof(policies) / sizeof(*policies); i++) {
        start(policies[i].rules);
        const char *key = new_key("bip32_seed", ""), *refusal = policies[i].refusal;
        CHECK(pl_err_code(post(key, "/derive", keep_root)) == (refusal ? PL_E_DENIED : PL_E_OK));
        CHECK(!refusal || strstr(w.told.detail, refusal));
        CHECK_OK(post(key, "/derive", "{\"path\":\"m\"}"));
        world_close(&w);
    }
}

TEST(keep_needs_derive_and_has_its_own_quota)
{
    start(KEEP_RULE);
    CHECK_ERR(post(new_key("bip32_seed", ""), "/derive", keep_root), DENIED);
    w.rules = OWNER_USES KEEP_RULE QUOTA("keep");
    const char *key = new_key("bip32_seed", "");
    CHECK_OK(post(key, "/derive", "{\"path\":\"m\"}"));
    CHECK_OK(post(key, "/derive", keep_root));
    CHECK_ERR(post(key, "/derive", keep_root), DENIED);
    CHECK_OK(post(key, "/derive", "{\"path\":\"m\"}"));
    world_close(&w);
}

#define PKCS1_RULE ",{\"id\":\"padding\",\"allow\":[\"unwrap_pkcs1\"],\"to\":[\"owner/*\"]}"
#define PKCS1_ITEM "{\"data\":\"YQ\",\"scheme\":\"pkcs1\",\"version\":1}"

/* The policy decides before the key's type or the ciphertext matters, and AES keys are quick. */
TEST(pkcs1_needs_both_operations_for_every_item_of_a_batch)
{
    static const char mixed[] = "{\"items\":[{\"data\":\"YQ\"}," PKCS1_ITEM "]}";
    struct pl_api_batch_used m;
    start(OWNER_USES);
    CHECK_ERR(post(new_key("aes256_gcm", ""), "/batch/unwrap", mixed), DENIED);
    w.rules = PKCS1_RULE;
    CHECK_ERR(post(new_key("aes256_gcm", ""), "/unwrap", PKCS1_ITEM), DENIED);
    w.rules = OWNER_USES PKCS1_RULE QUOTA("unwrap_pkcs1");
    const char *key = new_key("aes256_gcm", "");
    CHECK_ERR(post(key, "/unwrap", "{\"data\":\"YQ\",\"scheme\":\"pkcs1\"}"), JSON_MISSING);
    CHECK_OK(post(key, "/batch/unwrap", "{\"items\":[" PKCS1_ITEM "," PKCS1_ITEM "]}"));
    read_answer(PL_API_batch_used, &m);
    CHECK(m.items.n == 2 && m.items.v[0].has_index && !m.items.v[1].has_index);
    world_close(&w);
}

TEST(where_approvals_are_required_only_an_approved_derive_keeps)
{
    static const char members[] = "\"keep\":\"secp256k1\",\"path\":\"m/0\"";
    start_with_manager();
    w.rules = OWNER_USES ",{\"id\":\"app\",\"allow\":[\"derive\"],\"to\":[\"apps/app\"],"
                         "\"when\":{\"approvals\":{\"at_least\":1,\"fresh_for\":\"1h\","
                         "\"of\":[\"managers/m\"]}}}";
    const char *key = new_key("bip32_seed", "");
    CHECK_ERR(post(key, "/derive", keep_root), DENIED);
    CHECK(strstr(w.told.detail, "its approvals"));
    CHECK_OK(post_approved(key, PL_OP_DERIVE, members, approval_of(key, PL_OP_DERIVE, members)));
    world_close(&w);
}

TEST(a_rule_for_keep_cannot_be_added_past_an_unchangeable_quota)
{
    for (int changeable = 0; changeable < 2; changeable++) {
        start(changeable ? OWNER_USES QUOTA("sign") : OWNER_USES FIXED_QUOTA);
        const char *key = new_key("bip32_seed", "");
        w.rules =
            changeable ? OWNER_USES KEEP_RULE QUOTA("sign") : OWNER_USES KEEP_RULE FIXED_QUOTA;
        w.if_match = "1";
        const pl_err e = world_call(&w, &owner, "PUT", world_join(key, "/policy"),
                                    TEXT("{\"policy\":%s}", world_policy(&w, 1)), NULL);
        CHECK(pl_err_code(e) == (changeable ? PL_E_OK : PL_E_DENIED));
        world_close(&w);
    }
}

static bool states(struct pl_vault *v, const char *key, const char *query, const char *member)
{
    CHECK_OK(world_on(&w, v, &owner, "GET", world_join(key, query), NULL, NULL));
    const struct pl_span statement = pl_json_member(pl_wr_span(&w.body), "statement");
    return memmem(statement.p, statement.n, member, strlen(member)) != NULL;
}

TEST(a_kept_child_marks_its_parent_permanently)
{
    struct pl_entry_said said;
    start(OWNER_USES);
    const char *parent = new_key("bip32_seed", "");
    CHECK_OK(post(parent, "/derive", keep_root));
    const char *ticket = ticket_member();
    CHECK_ERR(create("secp256k1", ticket), TICKET);
    CHECK(!states(w.vault, parent, "?copies", "children_kept"));
    const size_t at = w.entries;
    new_key("bip32_seed", ticket);
    NEED(CHECK(pl_entry_about(&said, &(struct pl_entry){at, w.entry[at].kind, w.entry[at].body},
                              record_of(parent)->handle)));
    CHECK(strcmp(said.kind, "KEEP") == 0 && strcmp(said.op, "keep") == 0);
    CHECK_OK(post(parent, "/rotate", NULL));

    struct pl_vault *replayed = world_replay(&w), *loaded = NULL;
    const struct pl_span state = world_state(w.vault);
    CHECK_OK(pl_vault_new(&loaded, &w.self, (const uint8_t[16]){1}));
    CHECK_OK(pl_vault_load(loaded, w.c, state, true));
    struct pl_vault *const vaults[] = {w.vault, replayed, loaded};
    for (size_t i = 0; i < 3; i++) {
        CHECK(states(vaults[i], parent, "?copies", "\"children_kept\":true"));
        CHECK(states(vaults[i], parent, "", "\"custody\":\"replicated\""));
        CHECK(!states(vaults[i], parent, "", "children_kept"));
    }
    pl_vault_free(replayed);
    pl_vault_free(loaded);
    free((void *)(uintptr_t)state.p); // NOLINT(performance-no-int-to-ptr): the span owns it
    world_close(&w);
}

TEST(a_stored_blob_needs_its_own_policy_and_that_of_its_key)
{
    start(OWNER_USES);
    const char *kek = new_key("aes256_gcm", "");
    CHECK_OK(post(kek, "/wrap", "{\"context\":\"eA\",\"data\":\"b25l\"}"));
    const char *blob = b64(used().data);
    CHECK_ERR(post(kek, "/unwrap", TEXT("{\"data\":\"%s\",\"keep\":\"wrapped_blob\"}", blob)),
              BLOB_CONTEXT);
    CHECK_OK(post(kek, "/unwrap",
                  TEXT("{\"context\":\"eA\",\"data\":\"%s\",\"keep\":\"wrapped_blob\"}", blob)));
    w.rules = OWNER_USES ",{\"id\":\"app\",\"allow\":[\"unwrap\"],\"to\":[\"apps/app\"]}";
    const char *stored = new_key("wrapped_blob", ticket_member());
    CHECK_OK(post(stored, "/unwrap", NULL));
    CHECK(pl_span_is(used().data, "one"));
    CHECK_ERR(post_as(&app, stored, "/unwrap", NULL), DENIED);
    CHECK_ERR(post(stored, "/batch/unwrap", "{\"items\":[{}]}"), KEY_TYPE_OP);
    CHECK_OK(post(stored, "/freeze", NULL));
    CHECK_ERR(post(stored, "/unwrap", NULL), STATE);
    CHECK_OK(post(stored, "/unfreeze", NULL));
    CHECK_OK(world_call(&w, &owner, "DELETE", kek, NULL, NULL));
    CHECK_ERR(post(stored, "/unwrap", NULL), STATE);
    world_close(&w);
}

TEST_MAIN()
