/* Every operation of key/op.def, allowed and refused: a refused request opens no stored key. */
#include "relay.h"
#include "policy/params.h"
#include "vault/member/ceremony.h"

#include <stdio.h>
#include <string.h>

#include "table.h"

enum { HERE = 1, THERE = 4 };

/* ---- Counting ------------------------------------------------------------------------------- */

static unsigned unsealed;

static bool lies_in(const void *p, const void *start, size_t n)
{
    return (uintptr_t)p - (uintptr_t)start < n;
}

// NOLINTBEGIN(bugprone-reserved-identifier,cert-dcl37-c,cert-dcl51-cpp): the linker's names
typeof(pl_gcm_open) __real_pl_gcm_open, __wrap_pl_gcm_open;

/* Counts what the vault decrypts from the key's record. The relay uses other memory. */
pl_err __wrap_pl_gcm_open(struct pl_crypto *c, uint8_t *out,
                          const uint8_t key[static PL_AES_KEY_BYTES],
                          const uint8_t iv[static PL_GCM_IV_BYTES], struct pl_span aad,
                          struct pl_span in)
{
    const struct world *w = &vault[HERE];
    if (lies_in(out, w->secrets.base, w->secrets.size)) {
        const struct record *r = pl_vault_find(w->vault, handle);
        unsealed += r && lies_in(in.p, r->sealed, r->sealed_n);
    }
    return __real_pl_gcm_open(c, out, key, iv, aad, in);
}
// NOLINTEND(bugprone-reserved-identifier,cert-dcl37-c,cert-dcl51-cpp)

/* ---- Requests ------------------------------------------------------------------------------- */

static char text[16384];
#define TEXT(...)                                                                                  \
    (CHECK(snprintf(text, sizeof(text), __VA_ARGS__) < (int)sizeof(text)),                         \
     (const char *)kept(pl_span_str(text)).p)

#define DIGEST(b) b b b b b b b b b b b b b b b b b b b b b b b b b b b b b b b b
#define PROGRAM(b)                                                                                 \
    "\"measurements\":{\"mrenclave\":[\"" DIGEST(b) "\"]},\"platforms\":\"any\",\"tee\":\"sim-sgx\""
#define BY_OWNER "{\"by\":[\"owner/*\"]}"
#define USES                                                                                       \
    "\"export\",\"sign\",\"verify\",\"wrap\",\"unwrap\",\"unwrap_pkcs1\",\"mac\",\"mac_verify\","  \
    "\"derive\",\"keep\",\"agree\",\"rotate\",\"audit\""

/* The owner may do everything. The manager is a principal whom no rule names.
 */
static const char rules[] =
    ",{\"id\":\"use\",\"allow\":[" USES "],\"to\":[\"owner/*\"]}],"
    "\"mutability\":{\"narrow\":" BY_OWNER ",\"operations\":" BY_OWNER ",\"profiles\":" BY_OWNER
    ",\"vault_profiles\":" BY_OWNER "},\"staging\":" BY_OWNER ",\"lifecycle\":{\"replicas\":2},"
    "\"vault_profiles\":{\"v\":{\"config_root\":[\"" DIGEST("00") "\"]," PROGRAM(
        "ab") "}},"
              "\"quotas\":[{\"id\":\"q\",\"ops\":[\"rotate\"],\"max\":1,\"per\":\"1d\",\"by\":"
              "\"key\"}";

static struct {
    const char *method, *path, *body;
} request;
static struct relay ceremony;

static pl_err send_request(void)
{
    if (!request.method)
        return step(&ceremony, COMMIT, HERE);
    return call(HERE, request.method, request.path, request.body);
}

static void asks(const char *method, const char *tail, const char *body)
{
    request.method = method;
    request.path = TEXT("%s", key_path(tail));
    request.body = body;
}

static void creates(struct pl_api_create m)
{
    if (!m.has_parcel)
        m.policy = pl_span_str(policy_at(HERE));
    asks("POST", "", text_of(PL_API_create, &m));
    request.path = "/v1/keys";
}

static void create_at(unsigned v, const char *type)
{
    creates((struct pl_api_create){.has_exportable = true, .exportable = true, .type = type});
    CHECK_OK(call(v, "POST", request.path, request.body));
    const char *path = world_path(&vault[v], "");
    CHECK_OK(pl_unb64u_exact(handle, sizeof(handle), pl_span_str(strrchr(path, '/') + 1)));
}

/* A field of the last answer, as JSON. */
static const char *answered(const char *field)
{
    return (const char *)kept(pl_json_member(pl_wr_span(&vault[HERE].body), field)).p;
}

static const char *transfer_to(unsigned v)
{
    struct pl_api_transfer m = {.offer = import_offer(v)};
    memcpy(m.vault_id, vault[v].self.vault_id, sizeof(m.vault_id));
    return text_of(PL_API_transfer, &m);
}

/* ---- The requests that need preparation ----------------------------------------------------- */

#define DATA "{\"data\":\"AA\"}"
#define STAGED                                                                                     \
    "{\"document\":{\"app\":\"app\",\"name\":\"v2\",\"profile\":{" PROGRAM("cd") "},"              \
    "\"typ\":\"pleiad-staged-1\"}}"

static void create(void) { creates((struct pl_api_create){.type = "ed25519"}); }
static void activate(void) { create_at(HERE, "ed25519"), asks("POST", "/activate", NULL); }
static void list(void) { asks("GET", "", NULL), request.path = "/v1/keys"; }
static void replicate(void) { asks("POST", "/replicate", transfer_to(THERE)); }
static void hand_over(void) { asks("POST", "/hand_over", transfer_to(THERE)); }
static void freeze(void) { CHECK_OK(post(HERE, "/freeze", NULL)); }
static void delete_key(void) { CHECK_OK(call(HERE, "DELETE", key_path(""), NULL)); }
static void add_replica(void) { CHECK_OK(post(HERE, "/replicate", transfer_to(THERE))); }

static void import(void)
{
    uint8_t raw[32] = {1}, seed[PL_HPKE_ENTROPY_BYTES] = {2}, box[32 + PL_HPKE_OVERHEAD_MAX];
    struct pl_arena scratch = pl_arena(text, sizeof(text));
    struct pl_carrier signed_key;
    struct pl_api_import_key key;
    struct pl_import_binding b;
    struct pl_hpke_public to;
    CHECK_OK(pl_statement_unpack(vault->c, &signed_key,
                                 pl_json_member(import_offer(HERE), "import_key")));
    CHECK_OK(pl_api_read_import_key(
        &key, &(struct pl_api_in){.body = signed_key.statement, .scratch = &scratch}));
    pl_hpke_choose(vault->c, &to, key.public_key, key.hybrid_key);
    const struct pl_api_sealed_key m = {.ciphertext =
                                            pl_span(box, sizeof(raw) + pl_hpke_overhead(to.kem)),
                                        .has_hybrid = to.kem == PL_HPKE_HYBRID,
                                        .hybrid = to.kem == PL_HPKE_HYBRID,
                                        .not_after = key.not_after};
    struct pl_api_create c = {.has_import = true, .type = "ed25519"};
    pl_import_bind(&b, vault[HERE].self.vault_id, &m, &c,
                   world_create_act(&vault[HERE], 1).params.policy_sha256);
    CHECK_OK(pl_hpke_seal(vault->c, box, &to, seed,
                          &(struct pl_hpke_binding){PL_ARR(b.info), pl_span(b.aad, b.aad_n)},
                          PL_ARR(raw)));
    c.import = pl_span_str(text_of(PL_API_sealed_key, &m));
    creates(c);
}

static void receive(void)
{
    struct pl_api_transferred m;
    create_at(THERE, "ed25519");
    CHECK_OK(post(THERE, "/activate", NULL));
    CHECK_OK(post(THERE, "/hand_over", transfer_to(HERE)));
    answer_of(THERE, PL_API_transferred, &m);
    creates((struct pl_api_create){
        .has_parcel = true, .parcel = m.parcel, .policy = m.policy, .type = m.type});
}

static void check_result(const char *made_by, const char *checked_by)
{
    CHECK_OK(post(HERE, made_by, DATA));
    asks("POST", checked_by, TEXT("{\"data\":\"AA\",\"signature\":%s}", answered("data")));
}

static void verify(void) { check_result("/sign", "/verify"); }
static void mac_verify(void) { check_result("/mac", "/mac_verify"); }

static void unwrap(void)
{
    CHECK_OK(post(HERE, "/wrap", DATA));
    asks("POST", "/unwrap", TEXT("{\"data\":%s}", answered("data")));
}

/* With this padding, every number below the modulus gives some plaintext. */
static void unwrap_pkcs1(void)
{
    const uint8_t block[256] = {1};
    char data[PL_B64U_LEN(sizeof(block)) + 1];
    pl_b64u(data, PL_ARR(block));
    asks("POST", "/unwrap", TEXT("{\"data\":\"%s\",\"scheme\":\"pkcs1\",\"version\":1}", data));
}

static void keep(void) { asks("POST", "/derive", "{\"keep\":\"secp256k1\",\"path\":\"m/0\"}"); }

static void update(void)
{
    vault[HERE].rules =
        TEXT(",{\"id\":\"more\",\"allow\":[\"mac\"],\"to\":[\"apps/app\"]}%s", rules);
    asks("PUT", "/policy", TEXT("{\"policy\":%s}", policy_at(HERE)));
    vault[HERE].rules = rules;
}

static void asks_about_staged(const char *method, const char *tail)
{
    char id[PL_B64U_LEN(32) + 1];
    struct pl_api_receipt m;
    CHECK_OK(post(HERE, "/profiles", STAGED));
    answer_of(HERE, PL_API_receipt, &m);
    pl_b64u(id, PL_ARR(m.id));
    asks(method, TEXT("/profiles/%s%s", id, tail), NULL);
}

static void promote(void) { asks_about_staged("POST", "/promote"); }
static void revoke(void) { asks_about_staged("DELETE", ""); }

static void retire(void)
{
    promote();
    CHECK_OK(send_request());
    vault[HERE].if_match = "2";
    asks("POST", "/retire", "{\"profile\":\"v2\"}");
}

static void commit_reshare(void)
{
    plan_key(&ceremony, "ed25519", 2, "0123");
    CHECK_OK(run_all(&ceremony));
    plan_reshare(&ceremony, 2, "0123", "0123");
    CHECK_OK(run(&ceremony, OPEN, VOTE));
}

/* ---- The table ------------------------------------------------------------------------------ */

static const struct row {
    const char *type;        /* of the active key that exists first */
    void (*prepare)(void);   /* may set the request */
    const char *body;        /* of a request that takes the operation's route */
    bool unseals;            /* when the owner sends it */
    enum pl_code of_manager; /* the result when the manager sends it */
} rows[PL_OP_COUNT] = {
    [PL_OP_CREATE] = {"ed25519", create, NULL, false, PL_E_CREATE_DENIED},
    [PL_OP_ACTIVATE] = {"ed25519", activate, NULL, false, PL_E_DENIED},
    [PL_OP_IMPORT] = {"ed25519", import, NULL, false, PL_E_CREATE_DENIED},
    [PL_OP_EXPORT] = {"ed25519", NULL, NULL, true, PL_E_DENIED},
    [PL_OP_SIGN] = {"ed25519", NULL, DATA, true, PL_E_DENIED},
    [PL_OP_VERIFY] = {"ed25519", verify, NULL, true, PL_E_DENIED},
    [PL_OP_WRAP] = {"aes256_gcm", NULL, DATA, true, PL_E_DENIED},
    [PL_OP_UNWRAP] = {"aes256_gcm", unwrap, NULL, true, PL_E_DENIED},
    [PL_OP_MAC] = {"hmac_sha256", NULL, DATA, true, PL_E_DENIED},
    [PL_OP_MAC_VERIFY] = {"hmac_sha256", mac_verify, NULL, true, PL_E_DENIED},
    [PL_OP_DERIVE] = {"bip32_seed", NULL, "{\"path\":\"m/0\"}", true, PL_E_DENIED},
    [PL_OP_DESCRIBE] = {"ed25519", NULL, NULL, false, PL_E_DENIED},
    [PL_OP_LIST] = {"ed25519", list, NULL, false, PL_E_OK}, /* the list is empty */
    [PL_OP_READ_POLICY] = {"ed25519", NULL, NULL, false, PL_E_DENIED},
    [PL_OP_UPDATE_POLICY] = {"ed25519", update, NULL, false, PL_E_DENIED},
    [PL_OP_STAGE] = {"ed25519", NULL, STAGED, false, PL_E_DENIED},
    [PL_OP_PROMOTE] = {"ed25519", promote, NULL, false, PL_E_DENIED},
    [PL_OP_RETIRE] = {"ed25519", retire, NULL, false, PL_E_DENIED},
    [PL_OP_REVOKE] = {"ed25519", revoke, NULL, false, PL_E_DENIED},
    [PL_OP_ROTATE] = {"ed25519", add_replica, NULL, true, PL_E_DENIED},
    [PL_OP_REPLICATE] = {"ed25519", replicate, NULL, true, PL_E_DENIED},
    [PL_OP_HAND_OVER] = {"ed25519", hand_over, NULL, true, PL_E_DENIED},
    [PL_OP_RECEIVE] = {"ed25519", receive, NULL, false, PL_E_CREATE_DENIED},
    [PL_OP_FREEZE] = {"ed25519", NULL, NULL, false, PL_E_DENIED},
    [PL_OP_UNFREEZE] = {"ed25519", freeze, NULL, false, PL_E_DENIED},
    [PL_OP_DELETE] = {"ed25519", NULL, NULL, false, PL_E_DENIED},
    [PL_OP_RESTORE] = {"ed25519", delete_key, NULL, false, PL_E_DENIED},
    [PL_OP_DESTROY] = {"ed25519", delete_key, NULL, false, PL_E_DENIED},
    [PL_OP_AUDIT] = {"ed25519", NULL, NULL, false, PL_E_DENIED},
    [PL_OP_KEEP] = {"bip32_seed", keep, NULL, true, PL_E_DENIED},
    [PL_OP_AGREE] = {"x25519", NULL, "{\"data\":\"CQAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAA\"}",
                     true, PL_E_DENIED},
    [PL_OP_CEREMONY] = {"ed25519", commit_reshare, NULL, true, PL_E_OK}, /* any principal relays */
    [PL_OP_UNWRAP_PKCS1] = {"rsa2048", unwrap_pkcs1, NULL, true, PL_E_DENIED},
};

static const struct {
    const char *method, *path;
} routes[PL_OP_COUNT] = {
#define PL_OP(name, word, scope, usage, gives, changes, narrows, event, audit, ruled, binds,       \
              method, path, entry, reader, finisher)                                               \
    [PL_OP_##name] = {method, path},
#include "key/op.def"
#undef PL_OP
};

static void set_up(enum pl_op op)
{
    const struct row *row = &rows[op];
    vault[HERE].if_match = "1";
    create_at(HERE, row->type);
    CHECK_OK(post(HERE, "/activate", NULL));
    request.method = NULL;
    if (row->prepare)
        row->prepare();
    if (!request.method && op != PL_OP_CEREMONY)
        asks(routes[op].method, TEXT("%s%s", *routes[op].path ? "/" : "", routes[op].path),
             row->body);
}

static void expect(enum pl_op op, const char *situation, struct pl_peer *who, enum pl_code code)
{
    const char *name = TEXT("%s, %s", pl_op_row(op)->word, situation);
    caller = who;
    unsealed = 0;
    CHECK_NAMED_CODE(name, send_request(), code);
    CHECK_NAMED(name, (unsealed > 0) == (code == PL_E_OK && rows[op].unseals));
    caller = &owner;
}

static void try_operation(enum pl_op op)
{
    const struct row *row = &rows[op];
    struct pl_peer outsider = world_peer(vault, &vault->app, NULL);
    set_up(op);
    expect(op, "by the manager", &manager, row->of_manager);
    if (row->of_manager == PL_E_OK)
        set_up(op);
    if (row->unseals)
        expect(op, "by an outsider", &outsider, PL_E_DENIED);
    expect(op, "by the owner", &owner, PL_E_OK);
    if (!row->unseals)
        return;
    set_up(op);
    freeze();
    if (op != PL_OP_HAND_OVER) /* a frozen key can still move */
        expect(op, "frozen", &owner, PL_E_STATE);
    delete_key();
    expect(op, "deleted", &owner, PL_E_STATE);
}

TEST(only_an_allowed_request_unseals_a_stored_key)
{
    start();
    for (unsigned v = 0; v < VAULTS; v++)
        vault[v].rules = rules;
    for (enum pl_op op = PL_OP_NONE + 1; op < PL_OP_COUNT; op++)
        if (CHECK_NAMED(pl_op_row(op)->word, rows[op].type != NULL))
            try_operation(op);
    stop();
}

/* The vault compares a statement's text after the point at which it would unseal the key. */
TEST(a_refused_rotation_still_reports_a_statement_with_a_false_text)
{
    struct pl_wr statement PL_CLEANUP(pl_wr_free) = pl_wr_heap(PL_STATEMENT_BYTES);
    struct world *w = &vault[HERE];
    start();
    w->rules = vault[THERE].rules = rules;
    set_up(PL_OP_ROTATE);
    struct pl_act act = world_act(w, key_path(""), PL_OP_ROTATE, 1);
    CHECK_OK(pl_params_of_version(w->c, &act.params, PL_OP_ROTATE, 0));
    const struct pl_span draft =
        pl_span_str(TEXT("%s", world_signed(w, PL_TYP_APPROVAL, &act, manager.spki_sha256, NULL)));
    for (int is_false = 0; is_false <= 1; is_false++) {
        memcpy(text, draft.p, draft.n);
        text[pl_json_member(draft, "display").p - draft.p + 1] ^= (char)(is_false ? ' ' : 0);
        statement.n = 0;
        CHECK_OK(pl_statement_sign(&statement, w->c, pl_span(text, draft.n), &w->other));
        request.body = TEXT("{\"statements\":[%.*s]}", (int)statement.n, statement.p);
        expect(PL_OP_ROTATE, "approved", &manager, is_false ? PL_E_STATEMENT_DISPLAY : PL_E_DENIED);
    }
    stop();
}
