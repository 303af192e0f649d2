/* GET /v1/holdings and receipts for backups: who sees which copy, and what a restart keeps. */
#include "vault_world.h"
#include "vault/backup/backup.h"
#include "vault/team/holdings.h"
#include "vault/internal.h"
#include "vault/wait.h"

#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#define HOLDINGS "/v1/holdings"
#define ZEROS    "0000000000000000000000000000000000000000000000000000000000000000"
#define DETAILS  "/v1/holdings?details=1"

static struct world w;
static struct pl_peer ann, ben, outsider; /* in a team: an administrator, a user, and neither */
static struct pl_api_holdings_page page;
static char team[65];

/* Formats JSON that is written with apostrophes. The last 16 results stay valid. */
__attribute__((format(printf, 1, 2))) static char *json(const char *format, ...)
{
    static char ring[16][8192];
    static unsigned next;
    char *out = ring[next++ % 16];
    va_list args;
    va_start(args, format);
    (void)vsnprintf(out, sizeof(*ring), format, args);
    va_end(args);
    for (char *at = out; (at = strchr(at, '\''));)
        *at = '"';
    return out;
}

static const char *hex(const uint8_t *digest)
{
    char text[65];
    pl_hex(text, pl_span(digest, 32));
    return json("%s", text);
}

static const char *spki(const struct pl_priv *key)
{
    uint8_t der[PL_SPKI_MAX];
    char text[PL_B64U_LEN(PL_SPKI_MAX) + 1];
    struct pl_pub pub;
    CHECK_OK(pl_priv_public(w.c, &pub, key));
    pl_b64u(text, pl_span(der, pl_pub_to_spki(der, &pub)));
    return json("%s", text);
}

static void make_callers(void)
{
    ann = world_peer(&w, &w.owner, NULL);
    ben = world_peer(&w, &w.other, NULL);
    outsider = world_peer(&w, &w.app, &w.app_claims);
}

/* ---- A team's vault -------------------------------------------------------------------------- */

static const char *custodian(int n)
{
    return json("{'fingerprint':'%040d','key':'%d9%062d','name':'c','sealed':'AA',"
                "'signing_key':'%064d'}",
                n, n, 0, n);
}

static struct pl_roster *sign_roster(const char *links, bool lists_vault, bool lists_ben)
{
    struct pl_wr canonical PL_CLEANUP(pl_wr_free) = pl_wr_heap(PL_ROSTER_BYTES);
    struct pl_wr envelope PL_CLEANUP(pl_wr_free) = pl_wr_heap(PL_ROSTER_BYTES);
    struct pl_roster *r = NULL;
    const char *text = json(
        "{%s,'typ':'pleiad-roster-1','name':'t','date':'2026-01-01T00:00:00Z','quorum':1,"
        "'replicas':1,'policies':[],'successors':[],'groups':[],'passkeys':[],"
        "'vault_profiles':[{'tee':'sim-sgx','platforms':'any','config_root':['" ZEROS "'],"
        "'measurements':{'mrenclave':['" ZEROS "']}}],"
        "'custodian_quorum':2,'custodians':[%s,%s],'vaults':[%s],"
        "'members':[{'name':'ann','role':'admin','key':'%s'}%s]}",
        links, custodian(1), custodian(2),
        lists_vault ? json("{'endpoint':'vault:1','vault_id':'%s'}", hex(w.self.vault_id)) : "",
        spki(&w.owner),
        lists_ben ? json(",{'name':'ben','role':'user','key':'%s'}", spki(&w.other)) : "");
    CHECK_OK(pl_jcs(&canonical, pl_span_str(text)));
    CHECK_OK(pl_signed_make(w.c, &envelope, &w.owner, PL_ROSTER_TYP, pl_wr_span(&canonical)));
    const struct pl_span proof = pl_json_member(pl_wr_span(&envelope), "proof");
    text = json("{'proofs':[%.*s],'roster':%s}", (int)proof.n, (const char *)proof.p, text);
    if (!CHECK_OK(pl_roster_load(&r, w.c, pl_span_str(text), NULL)))
        abort();
    return r;
}

static void next_roster(const struct pl_config *config, bool lists_vault, bool lists_ben)
{
    const struct pl_roster *now = pl_chain_head(&w.vault->rosters);
    struct pl_roster *r PL_CLEANUP(pl_roster_cleanup) =
        sign_roster(json("'serial':%d,'new_basis':false,'previous':['%s'],'team':'%s','basis':'%s',"
                         "'config':'%s'",
                         (int)now->m.serial + 1, hex(now->sha256), team, team, hex(config->root)),
                    lists_vault, lists_ben);
    CHECK_OK(pl_vault_adopt_roster(w.vault, w.c, &w.log, r, PL_TIME_UNKNOWN));
}

static void open_team(void)
{
    struct pl_config *config = NULL;
    world_make(&w);
    make_callers();
    struct pl_roster *first PL_CLEANUP(pl_roster_cleanup) =
        sign_roster("'serial':1,'new_basis':true,'previous':[]", false, true);
    pl_hex(team, PL_ARR(first->team));
    const char *text = json("{'config':{'pleiad_config':1,'serial':1,'name':'t','time':'host',"
                            "'authority':{'team':'%s'},'create':{'allow':[{'kind':'anyone'}]},"
                            "'witnesses':{'f':0,'list':[]}},'signatures':[]}",
                            team);
    NEED(CHECK_OK(pl_config_load(&config, w.c, pl_span_str(text), NULL)));
    memcpy(w.self.operator_id, config->unlock_id, sizeof(config->unlock_id));
    w.vault->self = w.self;
    CHECK_OK(pl_vault_boot(w.vault, &w.log, &(struct pl_boot){.now = {1, 2}}));
    CHECK_OK(pl_vault_adopt_roster(w.vault, w.c, &w.log, first, PL_TIME_UNKNOWN));
    next_roster(config, true, true);
    CHECK_OK(pl_vault_adopt(w.vault, w.c, &w.log, config, PL_TIME_UNKNOWN));
    pl_config_put(config);
}

/* ---- Keys ------------------------------------------------------------------------------------ */

struct key {
    char path[64];
};

/* Ann's keys belong to the team, and the outsider's to the outsider. Ben may do one thing. */
static const char *policy(const struct pl_peer *by, const char *ben_may, bool recoverable)
{
    return json("{'pleiad_policy':1,'salt':'AAAAAAAAAAAAAAAAAAAAAA','principals':{'owner':{'o':%s},"
                "'clients':{'ben':{'kind':'key','spki_sha256':'%s'}}},'operations':["
                "{'id':'a','allow':['rotate'],'to':['owner/*']},"
                "{'id':'b','allow':['%s'],'to':['clients/ben']}],"
                "'mutability':{'lifecycle':{'by':['owner/*']}},"
                "'lifecycle':{'recoverable':%s,'unlock':{'team':'%s'}}}",
                by == &ann ? json("{'kind':'team','team':'%s'}", team)
                           : json("{'kind':'key','spki_sha256':'%s'}", hex(by->spki_sha256)),
                hex(ben.spki_sha256), ben_may, recoverable ? "true" : "false", team);
}

static struct key prepare(const struct pl_peer *by, const char *ben_may, bool recoverable)
{
    struct key k;
    const char *body = json("{'policy':%s,'type':'hmac_sha256'}", policy(by, ben_may, recoverable));
    CHECK_OK(world_call(&w, by, "POST", "/v1/keys", body, NULL));
    (void)snprintf(k.path, sizeof(k.path), "%s", world_path(&w, ""));
    return k;
}

static struct key create(const struct pl_peer *by, const char *ben_may)
{
    const struct key k = prepare(by, ben_may, true);
    CHECK_OK(world_call(&w, by, "POST", world_join(k.path, "/activate"), NULL, NULL));
    return k;
}

/* An empty operation deletes the key. */
static void act(struct key k, const char *op)
{
    CHECK_OK(world_call(&w, &ann, *op ? "POST" : "DELETE", world_join(k.path, op), NULL, NULL));
}

static pl_err ask(const struct pl_peer *who, const char *path)
{
    static alignas(max_align_t) uint8_t memory[1 << 20];
    struct pl_arena scratch = pl_arena(memory, sizeof(memory));
    page = (struct pl_api_holdings_page){0};
    PL_TRY(world_call(&w, who, "GET", path, NULL, NULL));
    return pl_api_read_holdings_page(
        &page, &(struct pl_api_in){.body = pl_wr_span(&w.body), .scratch = &scratch});
}

static const struct pl_api_holding *find(struct key k)
{
    uint8_t handle[PL_HANDLE_BYTES], digest[32];
    CHECK_OK(pl_unb64u_exact(handle, sizeof(handle), pl_span_str(strrchr(k.path, '/') + 1)));
    CHECK_OK(pl_holding_digest(w.c, digest, w.self.vault_id, handle));
    for (size_t i = 0; i < page.copies.n; i++)
        if (memcmp(page.copies.v[i].digest, digest, sizeof(digest)) == 0)
            return &page.copies.v[i];
    return NULL;
}

static struct pl_api_holding held(struct key k)
{
    const struct pl_api_holding *found = find(k);
    if (!found) {
        CHECK(found != NULL);
        abort();
    }
    return *found;
}

static struct pl_vault *from_snapshot(void)
{
    struct pl_vault *v = NULL;
    const struct pl_span state = world_state(w.vault);
    CHECK_OK(pl_vault_new(&v, &w.self, (const uint8_t[16]){1}));
    CHECK_OK(pl_vault_load(v, w.c, state, true));
    free((void *)(uintptr_t)state.p);
    return v;
}

static void restarts_change_nothing(void)
{
    struct pl_vault *again[] = {world_replay(&w), from_snapshot()};
    CHECK_OK(ask(&ann, HOLDINGS));
    const char *before = json("%.*s", (int)w.body.n, (const char *)w.body.p);
    for (size_t i = 0; i < 2; i++) {
        CHECK_OK(world_on(&w, again[i], &ann, "GET", HOLDINGS, NULL, NULL));
        CHECK(pl_span_is(pl_wr_span(&w.body), before));
        pl_vault_free(again[i]);
    }
}

/* ---- Holdings -------------------------------------------------------------------------------- */

TEST(administrators_see_every_copy_and_other_members_what_concerns_them)
{
    open_team();
    const struct key hidden = create(&ann, "mac"), described = create(&ann, "describe"),
                     listed = create(&outsider, "list"), foreign = create(&outsider, "describe");
    CHECK_OK(ask(&ann, DETAILS));
    CHECK(page.all && page.copies.n == 4 && held(hidden).team && !held(foreign).team);
    CHECK(!memmem(w.body.p, w.body.n, "handle", 6));
    CHECK_OK(ask(&ben, DETAILS));
    CHECK(!page.all && page.copies.n == 3 && !find(foreign) && page.ended.n == 0);
    CHECK(held(hidden).key.n == 0);
    CHECK(held(described).key.n == 1 && held(described).key.v->has_version);
    CHECK(held(listed).key.n == 1 && !held(listed).key.v->has_version);
    CHECK_OK(ask(&ben, HOLDINGS));
    CHECK(page.copies.n == 3 && !memmem(w.body.p, w.body.n, "handle", 6));
    world_close(&w);
}

TEST(every_answer_is_logged_and_nobody_outside_the_roster_gets_one)
{
    struct change ch;
    open_team();
    create(&outsider, "list");
    const size_t n = w.entries;
    CHECK_ERR(ask(&outsider, HOLDINGS), DENIED);
    CHECK_ERR(ask(&(struct pl_peer){0}, HOLDINGS), DENIED);
    CHECK_ERR(ask(&ann, HOLDINGS "?page=x"), PATH_QUERY);
    CHECK_ERR(ask(&ann, HOLDINGS "/AAAAAAAAAAAAAAAAAAAAAA"), NO_ROUTE);
    CHECK_ERR(world_call(&w, &ann, "POST", HOLDINGS, "{}", NULL), METHOD);
    w.room = PL_FAIL(LOG_FULL);
    CHECK_ERR(ask(&ann, HOLDINGS), LOG_FULL);
    w.room = PL_OK;
    CHECK_OK(ask(&ben, HOLDINGS));
    NEED(CHECK(w.entries == n + 1 && w.waited == n + 1 && w.entry[n].kind == PL_ENTRY_LIST));
    CHECK_OK(
        pl_change_read(&ch, &(struct pl_entry){.kind = PL_ENTRY_LIST, .body = w.entry[n].body}));
    CHECK(pl_span_is(ch.rule, "holdings") && ch.count == 1 &&
          memcmp(ch.caller, ben.spki_sha256, 32) == 0);
    next_roster(w.vault->config, true, false);
    CHECK_ERR(ask(&ben, HOLDINGS), DENIED);
    world_close(&w);
}

TEST(an_operator_sees_them_only_if_their_signature_is_enough)
{
    world_make(&w);
    make_callers();
    CHECK_ERR(ask(&ann, HOLDINGS), UNBORN);
    world_birth(&w);
    world_active(&w, 1, 40);
    CHECK_OK(ask(&ann, HOLDINGS));
    CHECK(page.all && page.copies.n == 1 && !page.copies.v->team && !page.has_backup);
    CHECK_ERR(ask(&ben, HOLDINGS), DENIED);
    w.vault->config->authority.at_least = 2;
    CHECK_ERR(ask(&ann, HOLDINGS), DENIED);
    world_close(&w);
}

static bool is_inventory(const struct pl_peer *who, struct pl_call call)
{
    pl_turn_begin(w.vault, w.turn, &call, who);
    const bool is = pl_turn_is_inventory(w.turn);
    pl_turn_end(w.vault, w.turn);
    return is;
}

TEST(only_those_who_manage_keys_take_an_uncharged_inventory)
{
    const struct pl_call holdings = {.op = PL_OP_LIST, .holdings = true};
    open_team();
    CHECK(is_inventory(&ann, holdings));
    CHECK(!is_inventory(&ben, holdings) && !is_inventory(&outsider, holdings));
    CHECK(!is_inventory(&ann, (struct pl_call){.op = PL_OP_LIST}));
    world_close(&w);
}

TEST(only_live_copies_are_held)
{
    open_team();
    prepare(&ann, "list", true);
    act(create(&ann, "list"), "");
    act(create(&ann, "mac"), "");
    const struct key frozen = create(&ann, "list");
    act(frozen, "/freeze");
    CHECK_OK(ask(&ben, DETAILS));
    CHECK(page.copies.n == 1 && held(frozen).key.n == 1 &&
          strcmp(held(frozen).key.v->state, "frozen") == 0);
    CHECK(page.ended.n == 1 && strcmp(page.ended.v->state, "deleted") == 0);
    CHECK_OK(ask(&ann, HOLDINGS));
    CHECK(held(frozen).has_frozen_by && strcmp(held(frozen).frozen_by, "request") == 0);
    world_close(&w);
}

TEST(changes_between_pages_hide_no_copy_that_stays)
{
    static struct key keys[PL_LIST_PAGE + 3];
    open_team();
    for (size_t i = 0; i < PL_LIST_PAGE + 3; i++)
        keys[i] = create(&ann, "describe");
    CHECK_OK(ask(&ben, DETAILS));
    CHECK(page.copies.n == PL_LIST_PAGE && page.has_next && find(keys[PL_LIST_PAGE - 1]));
    for (size_t i = PL_LIST_PAGE - 2; i <= PL_LIST_PAGE; i++) { /* the cursor names the last */
        act(keys[i], "");
        act(keys[i], "/destroy");
    }
    act(keys[0], "/rotate");
    act(keys[PL_LIST_PAGE + 1], "/rotate");
    CHECK_OK(ask(&ben, json(DETAILS "&page=%d", (int)page.next)));
    CHECK(page.copies.n == 2 && !page.has_next && find(keys[PL_LIST_PAGE + 1]) &&
          find(keys[PL_LIST_PAGE + 2]));
    world_close(&w);
}

TEST(a_vault_that_the_roster_drops_still_answers_and_marks_older_copies)
{
    open_team();
    const struct key older = create(&ann, "mac");
    next_roster(w.vault->config, true, false);
    CHECK_OK(ask(&ann, HOLDINGS));
    CHECK(!held(older).vault_left);
    next_roster(w.vault->config, false, true);
    CHECK_OK(ask(&ann, HOLDINGS));
    CHECK(held(older).vault_left);
    next_roster(w.vault->config, true, true); /* the chain forgets the roster before */
    const struct key newer = create(&ann, "mac");
    CHECK_OK(ask(&ann, HOLDINGS));
    CHECK(held(older).vault_left && !held(newer).vault_left);
    restarts_change_nothing();
    world_close(&w);
}

/* Puts the operator's next configuration into force, which lists one retired vault. */
static void configure_retirement(void)
{
    char text[256] = "", origin[PL_ORIGIN_LEN + 1];
    struct pl_wr out = pl_wr_fixed(text, sizeof(text) - 1);
    struct pl_note_key log;
    pl_vault_origin(origin, w.other_spki);
    CHECK_OK(
        pl_note_key(w.c, &log, PL_NOTE_SIGN, pl_span_str(origin), w.self.use[PL_USE_WITNESS].raw));
    pl_note_key_write(&out, &log);
    const struct world_config next = {&w.owner, "pleiad", json(",'retired':['%s']", text)};
    struct pl_config *config = world_config(&w, w.vault->config, &next);
    NEED(config);
    CHECK_OK(pl_vault_adopt(w.vault, w.c, &w.log, config, PL_TIME_UNKNOWN));
    CHECK_OK(pl_vault_succeed(w.vault, &w.log, PL_TIME_UNKNOWN));
    pl_config_put(config);
}

TEST(without_a_team_a_vault_leaves_when_a_configuration_first_retires_it)
{
    world_open(&w);
    make_callers();
    world_active(&w, 1, 40);
    configure_retirement();
    world_active(&w, 2, 40);
    configure_retirement();
    CHECK_OK(ask(&ann, HOLDINGS));
    CHECK(page.copies.n == 2 && page.copies.v[0].vault_left && !page.copies.v[1].vault_left);
    restarts_change_nothing();

    /* A snapshot of release 0.2.0 lacks the second item, which says when the vault left. */
    const struct pl_span state = world_state(w.vault);
    struct pl_rd items = pl_rd(state);
    pl_rd_bytes(&items, pl_rd_be32(&items) + 1);
    const struct pl_span head = pl_span(state.p, state.n - pl_rd_left(&items));
    pl_rd_bytes(&items, pl_rd_be32(&items) + 1);
    pl_vault_free(w.vault);
    CHECK_OK(pl_vault_new(&w.vault, &w.self, (const uint8_t[16]){1}));
    CHECK_OK(pl_vault_load(w.vault, w.c, head, false));
    CHECK_OK(pl_vault_load(w.vault, w.c, pl_rd_bytes(&items, pl_rd_left(&items)), true));
    free((void *)(uintptr_t)state.p);
    world_active(&w, 3, 40);
    CHECK_OK(ask(&ann, HOLDINGS));
    CHECK(page.copies.n == 3 && page.copies.v[1].vault_left && !page.copies.v[2].vault_left);
    world_close(&w);
}

/* Whether Ben's request is answered by a vault whose witnesses have long been silent. */
static pl_err ask_without_witnesses(const char *path)
{
    static struct pl_looks looks;
    const struct pl_known known = {.away = true, .alone_ms = PL_UNWITNESSED_MS + 1};
    const struct pl_env env = {
        .crypto = w.c, .keys = &w.keys, .self = &w.self, .secrets = &w.secrets};
    struct pl_call call = {0};
    struct pl_wait wait;
    PL_TRY(pl_call_route(&call, PL_LIT("GET"), pl_span_str(path)));
    PL_TRY(pl_wait_begin(&wait, call.op, true));
    pl_turn_begin(w.vault, w.turn, &call, &ben);
    CHECK_OK(pl_turn_prepare(w.turn, &env));
    CHECK_OK(pl_turn_commit(w.vault, w.turn, &w.log, &wait.size));
    const pl_err e = pl_wait_show(&wait, &looks, w.turn, &known);
    pl_turn_end(w.vault, w.turn);
    return e;
}

TEST(without_witnesses_only_the_details_are_withheld)
{
    open_team();
    create(&ann, "list");
    CHECK_ERR(ask_without_witnesses(DETAILS), WITNESSES_AWAY);
    CHECK_OK(ask_without_witnesses(HOLDINGS));
    world_close(&w);
}

/* ---- Receipts -------------------------------------------------------------------------------- */

struct backup {
    char parts[8192], header[2048];
};

static struct pl_env env_now(void)
{
    struct pl_env env = {.crypto = w.c, .keys = &w.keys, .self = &w.self, .secrets = &w.secrets};
    test_fill(env.entropy, sizeof(env.entropy), ++w.seed);
    return env;
}

/* Ben begins the backup, or fetches its next batch. The second call completes a small one. */
static void fetch(struct backup *b)
{
    struct pl_wr key_list PL_CLEANUP(pl_wr_free) = pl_wr_heap(PL_KEY_LIST_BYTES);
    const struct pl_env env = env_now();
    const struct pl_api_backup_request m = {
        .has_after = *b->header, .after = pl_span_str(b->header), .has_manifest = !*b->header};
    CHECK_OK(pl_key_list_make(w.c, &key_list, &w.self, &w.keys.identity));
    struct pl_backup_call call = {.env = &env,
                                  .peer = &ben,
                                  .m = &m,
                                  .log_secret = (const uint8_t[32]){1},
                                  .key_list = pl_wr_span(&key_list),
                                  .now_s = w.now_s};
    w.body.n = 0;
    CHECK_OK(pl_backup_prepare(&call));
    CHECK_OK(pl_backup_collect(&call, w.vault));
    NEED(CHECK_OK(pl_backup_end(&call, w.vault, &w.log, pl_backup_write(&call, &w.body))));
    const struct pl_span pages = pl_json_member(pl_wr_span(&w.body), "pages"),
                         parts = pl_json_member(pl_wr_span(&w.body), "parts"),
                         header = pl_json_member(pl_span_sub(pages, 1, pages.n - 2), "header");
    (void)snprintf(b->header, sizeof(b->header), "%.*s", (int)header.n, (const char *)header.p);
    if (parts.n)
        (void)snprintf(b->parts, sizeof(b->parts), "%.*s", (int)parts.n, (const char *)parts.p);
}

static pl_err give_receipt(const struct pl_peer *by, const char *header, const char *parts)
{
    const struct pl_env env = env_now();
    const struct pl_api_backup_receipt m = {.header = pl_span_str(header),
                                            .parts = pl_span_str(parts)};
    struct pl_stored_backup stored;
    PL_TRY(pl_backup_receipt_read(&stored, &env, by, &m));
    return pl_backup_receipt_log(&w.waited, w.vault, &w.log, &stored, PL_TIME_UNKNOWN);
}

TEST(a_copy_is_backed_up_only_if_the_stored_backup_has_its_newest_material)
{
    struct backup b = {0};
    open_team();
    const struct key frozen = create(&ann, "mac"), rotated = create(&ann, "mac"),
                     deleted = create(&ann, "mac"), prepared = prepare(&ann, "mac", true),
                     excluded = prepare(&ann, "mac", false), included = prepare(&ann, "mac", false);
    act(excluded, "/activate");
    act(included, "/activate");
    const struct key last = create(&ann, "mac");
    const int64_t began_s = w.now_s;
    fetch(&b);
    act(deleted, "");
    w.now_s += 60;
    fetch(&b);
    act(frozen, "/freeze");
    act(rotated, "/rotate");
    act(deleted, "/restore");
    act(prepared, "/activate");
    w.if_match = "1";
    CHECK_OK(world_call(&w, &ann, "PUT", world_join(included.path, "/policy"),
                        json("{'policy':%s}", policy(&ann, "mac", true)), NULL));
    w.if_match = NULL;
    const struct key later = create(&ann, "mac");
    CHECK_OK(ask(&ann, HOLDINGS));
    CHECK(!page.has_backup && !held(last).backed_up);

    CHECK_OK(give_receipt(&ben, b.header, b.parts));
    CHECK(w.waited == w.entries);
    CHECK_OK(ask(&ann, HOLDINGS));
    CHECK(page.has_backup && page.backup == began_s);
    CHECK(held(last).backed_up && held(frozen).backed_up);
    CHECK(!held(rotated).backed_up && !held(later).backed_up);
    CHECK(!held(deleted).backed_up && !held(prepared).backed_up);
    CHECK(!held(excluded).backed_up && !held(excluded).recoverable);
    CHECK(!held(included).backed_up && held(included).recoverable);
    restarts_change_nothing();
    world_close(&w);
}

TEST(a_receipt_needs_the_last_header_of_the_members_own_backup)
{
    struct backup older = {0}, b = {0};
    open_team();
    struct pl_vault *set_back = from_snapshot();
    fetch(&older);
    fetch(&older);
    w.now_s += 60;
    fetch(&b);
    const size_t entries = w.entries;
    CHECK_ERR(give_receipt(&ben, b.header, b.parts), BACKUP_PARTIAL);
    fetch(&b);
    CHECK_ERR(give_receipt(&ann, b.header, b.parts), DENIED);
    CHECK_ERR(give_receipt(&(struct pl_peer){0}, b.header, b.parts), DENIED);
    CHECK_ERR(give_receipt(&ben, older.header, b.parts), BACKUP_MIXED);
    CHECK_ERR(give_receipt(&ben, b.header, "{}"), BACKUP_DAMAGED);
    CHECK_ERR(give_receipt(&ben, "{}", b.parts), BACKUP_DAMAGED);
    world_swap(&w, set_back);
    CHECK_ERR(world_swapped(&w, give_receipt(&ben, b.header, b.parts)), BACKUP_EXPIRED);
    pl_vault_free(set_back);
    CHECK(w.entries == entries);

    CHECK_OK(give_receipt(&ben, b.header, b.parts));
    CHECK_OK(give_receipt(&ben, b.header, b.parts));
    CHECK_OK(give_receipt(&ben, older.header, older.parts));
    CHECK(w.entries == entries + 1);
    CHECK_OK(ask(&ann, HOLDINGS));
    CHECK(page.backup == w.now_s);
    next_roster(w.vault->config, true, false);
    CHECK_ERR(give_receipt(&ben, b.header, b.parts), DENIED);
    world_close(&w);
}

TEST(in_an_upgraded_team_only_administrators_and_maintainers_give_receipts)
{
    static const struct {
        enum pl_api_role role;
        bool maintains, counts;
    } rows[] = {{PL_API_ROLE_USER, false, false},
                {PL_API_ROLE_CREATOR, false, false},
                {PL_API_ROLE_USER, true, true},
                {PL_API_ROLE_ADMIN, false, true}};
    for (size_t i = 0; i < sizeof(rows) / sizeof(*rows); i++) {
        struct backup b = {0};
        open_team();
        const struct key key = create(&ann, "mac");
        fetch(&b);
        fetch(&b);
        struct pl_roster *roster = pl_chain_head(&w.vault->rosters);
        roster->manifest.exists = true;
        roster->member[1].role = rows[i].role;
        roster->member[1].maintains = rows[i].maintains;
        if (rows[i].counts)
            CHECK_OK(give_receipt(&ben, b.header, b.parts));
        else
            CHECK_ERR(give_receipt(&ben, b.header, b.parts), DENIED);
        CHECK_OK(ask(&ann, HOLDINGS));
        CHECK(held(key).backed_up == rows[i].counts);
        world_close(&w);
    }
}

TEST_MAIN()
