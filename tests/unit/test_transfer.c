/* Hand-over and replication between two vaults in memory. The target's evidence is a double: the
 * test supplies the claims that a verifier would return. */
#include "vault_world.h"
#include "policy/transfer.h"
#include "vault/ops/parcel.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#define ZEROS "0000000000000000000000000000000000000000000000000000000000000000"
#define USES  ",{\"id\":\"use\",\"allow\":[\"mac\",\"sign\",\"rotate\"],\"to\":[\"owner/*\"]}"
#define MUTABLE                                                                                    \
    "],\"mutability\":{\"vault_profiles\":{\"by\":[\"owner/*\"]}},\"staging\":{\"by\":[\"owner/"   \
    "*\"]}"
#define REPLICAS ",\"lifecycle\":{\"replicas\":2}"
#define TWICE                                                                                      \
    ",\"quotas\":[{\"id\":\"q\",\"ops\":[\"export\"],\"max\":2,\"per\":\"1d\",\"by\":\"key\"}"
#define NO_QUOTA ",\"quotas\":["

static struct world source, target;
static struct pl_peer owner, app;
static struct pl_claims target_claims;
static char key[64], text[256 * 1024], offer[8192], create_body[256 * 1024];
static uint8_t scratch[512 * 1024];

#define TEXT(...) (CHECK(snprintf(text, sizeof(text), __VA_ARGS__) > 0), text)

static const char *hex(const uint8_t *digest)
{
    static char out[4][65];
    static unsigned n;
    char *at = out[n++ % 4];
    pl_hex(at, pl_span(digest, 32));
    return at;
}

static void read_answer(const struct world *w, enum pl_api_msg kind, void *out)
{
    struct pl_arena arena = pl_arena(scratch, sizeof(scratch));
    CHECK_OK(pl_api_read(kind, out,
                         &(struct pl_api_in){.body = pl_wr_span(&w->body), .scratch = &arena}));
}

static pl_err post(struct world *w, const struct pl_peer *who, const char *op, const char *body)
{
    return world_call(w, who, "POST", world_join(key, op), body, NULL);
}

/* The key list is that of `at`; `signer` signs the import key. */
static void make_offer_at(char to[static sizeof(offer)], struct world *at,
                          const struct world *signer, enum pl_offer kind)
{
    struct pl_wr list PL_CLEANUP(pl_wr_free) = pl_wr_heap(4096);
    struct pl_wr import_key PL_CLEANUP(pl_wr_free) = pl_wr_heap(4096);
    struct pl_wr out = pl_wr_fixed(to, sizeof(offer));
    const struct pl_env env = {.crypto = at->c,
                               .keys = &signer->keys,
                               .self = &at->self,
                               .secrets = &at->secrets,
                               .now = {at->now_s, at->now_s}};
    CHECK_OK(pl_key_list_make(at->c, &list, &at->self, &at->keys.identity));
    CHECK_OK(pl_import_key(&import_key, &env, kind));
    CHECK_OK(pl_api_write_import_offer(&out, &(struct pl_api_import_offer){
                                                 .certificate = PL_LIT("double"),
                                                 .import_key = pl_wr_span(&import_key),
                                                 .key_list = pl_wr_span(&list),
                                             }));
    pl_wr_u8(&out, 0);
}

static void make_offer_of(const struct world *signer, enum pl_offer kind)
{
    make_offer_at(offer, &target, signer, kind);
}

/* It is hybrid when keytypes/post_quantum.py runs these tests with OpenSSL 3.5. */
static void make_offer(const struct world *signer) { make_offer_of(signer, PL_OFFER_HYBRID); }

/* Each number is another vault. */
static void open_target(int number)
{
    uint8_t root[32];
    world_make(&target);
    memset(root, WORLD_ROOT + number, sizeof(root));
    CHECK_OK(pl_vault_keys(target.c, &target.keys, &target.self, root));
    world_made_for(&target, &target.owner);
    world_birth(&target);
    target_claims = source.changed_claims;
    target_claims.has_pleiad = true;
    target_claims.pleiad.epoch = 1;
    memcpy(target_claims.pleiad.vault_id, target.self.vault_id, 32);
    source.other_vault = &target_claims;
    make_offer(&target);
}

static void start(const char *rules)
{
    world_open(&source);
    source.rules = rules;
    owner = world_peer(&source, &source.owner, NULL);
    app = world_peer(&source, &source.app, &source.app_claims);
    open_target(1);
}

static void stop(void)
{
    world_close(&target);
    world_close(&source);
}

static void new_share(size_t n)
{
    CHECK(snprintf(key, sizeof(key), "%s", world_active(&source, 1, n)) > 0);
}

static void new_typed(const char *type)
{
    CHECK_OK(world_call(&source, &owner, "POST", "/v1/keys",
                        TEXT("{\"policy\":%s,\"type\":\"%s\"}", world_policy(&source, 1), type),
                        NULL));
    CHECK(snprintf(key, sizeof(key), "%s", world_path(&source, "")) > 0);
    CHECK_OK(post(&source, &owner, "/activate", NULL));
}

/* Stages the target's profile, and returns the path that promotes it. */
static const char *stage_target(void)
{
    static char path[80];
    char id[44];
    struct pl_api_receipt m;
    CHECK_OK(
        post(&source, &owner, "/profiles",
             TEXT("{\"document\":{\"app\":\"" PL_STAGED_VAULT "\",\"name\":\"next\",\"profile\":{"
                  "\"config_root\":[\"" ZEROS "\"],\"measurements\":{\"mrenclave\":[\"%s\"]},"
                  "\"platforms\":\"any\",\"tee\":\"sim-sgx\"},\"typ\":\"pleiad-staged-1\"}}",
                  hex(pl_claims_measurement(&source.changed_claims).p))));
    read_answer(&source, PL_API_receipt, &m);
    pl_b64u(id, PL_ARR(m.id));
    CHECK(snprintf(path, sizeof(path), "/profiles/%s/promote", id) > 0);
    source.if_match = "1";
    return path;
}

static void approve_target(void) { CHECK_OK(post(&source, &owner, stage_target(), NULL)); }

/* On success, create_body is the request for the target. */
static pl_err send_as(const struct pl_peer *who, const char *op, const char *more)
{
    struct pl_api_transferred m;
    PL_TRY(
        post(&source, who, op,
             TEXT("{\"offer\":%s,\"vault_id\":\"%s\"%s}", offer, hex(target.self.vault_id), more)));
    read_answer(&source, PL_API_transferred, &m);
    struct pl_wr out = pl_wr_fixed(create_body, sizeof(create_body));
    CHECK_OK(pl_api_write_create(
        &out, &(struct pl_api_create){
                  .has_parcel = true, .parcel = m.parcel, .policy = m.policy, .type = m.type}));
    pl_wr_u8(&out, 0);
    return PL_OK;
}
#define send(op) send_as(&owner, op, "")

static pl_err receive(struct world *w)
{
    return world_call(w, &owner, "POST", "/v1/keys", create_body, NULL);
}

static struct pl_api_key described(struct world *w)
{
    struct pl_api_key m;
    CHECK_OK(world_call(w, &owner, "GET", key, NULL, NULL));
    read_answer(w, PL_API_key, &m);
    return m;
}

/* Goes on with the state that a restart would load from the log, and then from a snapshot. */
static void restart(struct world *w)
{
    struct pl_vault *replayed = world_replay(w), *loaded = NULL;
    const struct pl_span state = world_state(replayed);
    CHECK_OK(pl_vault_new(&loaded, &w->self, (const uint8_t[16]){1}));
    CHECK_OK(pl_vault_load(loaded, w->c, state, true));
    free((void *)(uintptr_t)state.p); // NOLINT(performance-no-int-to-ptr): the span owns it
    pl_vault_free(replayed);
    pl_vault_free(w->vault);
    w->vault = loaded;
}

TEST(a_share_moves_with_its_quota_and_leaves_the_source_frozen)
{
    struct pl_api_released m;
    start(MUTABLE TWICE);
    new_share(PL_SHARE_MAX);
    CHECK_OK(post(&source, &app, "/export", NULL));
    approve_target();
    CHECK_OK(send("/hand_over"));
    restart(&source);
    CHECK(described(&source).handed_over && strcmp(described(&source).state, "frozen") == 0);
    CHECK_ERR(post(&source, &app, "/export", NULL), STATE);
    CHECK_OK(send("/hand_over")); /* the first answer was lost */
    CHECK_OK(receive(&target));
    restart(&target);
    CHECK(described(&target).origin == PL_API_ORIGIN_HANDED_OVER);
    CHECK_OK(post(&target, &app, "/export", NULL));
    read_answer(&target, PL_API_released, &m);
    CHECK(m.share.n == PL_SHARE_MAX && m.share.p[0] == 1 && m.share.p[m.share.n - 1] == 1);
    CHECK(m.commitment[0] == 1 && m.tag[31] == 1 && m.generation == 1);
    CHECK_ERR(post(&target, &app, "/export", NULL), DENIED);
    CHECK_ERR(receive(&target), KEY_EXISTS);
    CHECK_OK(world_call(&target, &owner, "DELETE", key, NULL, NULL));
    CHECK_OK(post(&target, &owner, "/destroy", NULL));
    CHECK_ERR(receive(&target), IMPORT_USED);
    CHECK_OK(post(&source, &owner, "/unfreeze", NULL));
    CHECK_OK(post(&source, &app, "/export", NULL));
    stop();
}

static pl_err export_qualified(const struct pl_peer *by)
{
    char qualifier[PL_B64U_LEN(PL_HANDLE_BYTES) + 1];
    pl_b64u(qualifier, pl_span(by->spki_sha256, PL_HANDLE_BYTES));
    return world_call(&target, &app, "POST", TEXT("%s.%s/export", key, qualifier), NULL, NULL);
}

TEST(a_qualified_handle_finds_only_a_key_of_that_owner)
{
    start(MUTABLE NO_QUOTA);
    new_share(40);
    approve_target();
    CHECK_OK(send("/hand_over"));
    CHECK_OK(receive(&target));
    CHECK_OK(export_qualified(&owner));
    CHECK_ERR(export_qualified(&app), DENIED);
    CHECK_ERR(post(&target, &app, ".short/export", NULL), PATH_HANDLE);
    stop();
}

TEST(only_a_promoted_vault_gets_a_key)
{
    start(MUTABLE NO_QUOTA);
    new_share(40);
    CHECK_ERR(send("/hand_over"), TRANSFER_PROFILE);
    const char *promote = stage_target();
    CHECK_ERR(send("/hand_over"), TRANSFER_PROFILE);
    CHECK_ERR(post(&source, &app, promote, NULL), DENIED);
    CHECK_OK(post(&source, &owner, promote, NULL));
    CHECK_ERR(send_as(&app, "/hand_over", ""), DENIED);
    CHECK_ERR(send("/replicate"), KEY_TYPE_OP);
    target_claims.pleiad.config_root[0] = 1;
    CHECK_ERR(send("/hand_over"), TRANSFER_PROFILE);
    target_claims.pleiad.config_root[0] = 0;
    target_claims.pleiad.vault_id[0] ^= 1;
    CHECK_ERR(send("/hand_over"), TRANSFER_TARGET);
    target_claims.pleiad.vault_id[0] ^= 1;
    target_claims.pleiad.epoch = 0; /* locked */
    CHECK_ERR(send("/hand_over"), TRANSFER_TARGET);
    target_claims.pleiad.epoch = 1;
    make_offer(&source); /* a relay substitutes its own import key */
    CHECK_ERR(send("/hand_over"), TRANSFER_TARGET);
    make_offer(&target);
    source.now_s += IMPORT_KEY_S + 600;
    CHECK(send("/hand_over") != PL_OK);
    CHECK(strcmp(described(&source).state, "active") == 0);
    stop();
}

TEST(who_may_promote_an_application_may_not_promote_a_vault)
{
    start("],\"mutability\":{\"profiles\":{\"by\":[\"owner/*\"]}},\"staging\":{\"by\":[\"owner/"
          "*\"]}" NO_QUOTA);
    new_share(40);
    CHECK_ERR(post(&source, &owner, stage_target(), NULL), DENIED);
    CHECK_ERR(send("/hand_over"), DENIED);
    stop();
}

TEST(a_parcel_is_valid_only_unaltered_at_its_target_and_with_the_owner)
{
    start(MUTABLE NO_QUOTA);
    new_share(40);
    approve_target();
    CHECK_OK(send("/hand_over"));
    CHECK_ERR(receive(&source), PARCEL);
    CHECK_ERR(world_call(&target, &app, "POST", "/v1/keys", create_body, NULL), CREATE_DENIED);
    char *const places[] = {create_body + 60, strstr(create_body, "\"salt\":\"") + 9};
    for (size_t i = 0; i < 2; i++) {
        const char was = *places[i];
        *places[i] = was == 'A' ? 'B' : 'A';
        CHECK_ERR(receive(&target), PARCEL);
        *places[i] = was;
    }
    CHECK_OK(receive(&target));
    stop();
}

TEST(a_frozen_key_arrives_frozen)
{
    start(MUTABLE NO_QUOTA);
    new_share(40);
    approve_target();
    CHECK_OK(send("/hand_over"));
    CHECK_OK(post(&source, &owner, "/freeze", NULL));
    CHECK_OK(send("/hand_over"));
    CHECK_OK(receive(&target));
    restart(&target);
    CHECK_ERR(post(&target, &app, "/export", NULL), STATE);
    stop();
}

/* The owner's request for a hand-over, which the app carries. */
static const char *relayed_request(void)
{
    struct pl_api_policy policy;
    struct pl_act act = world_act(&source, key, PL_OP_HAND_OVER, 1);
    CHECK_OK(world_call(&source, &owner, "GET", world_join(key, "/policy"), NULL, NULL));
    read_answer(&source, PL_API_policy, &policy);
    act.policy_version = policy.version;
    memcpy(act.policy_sha256, policy.policy_sha256, 32);
    memcpy(act.params.to_vault, target.self.vault_id, 32);
    memcpy(act.params.to_owner, source.other_spki, 32);
    return world_request(&source, &act, source.app_spki);
}

static enum pl_hpke_kem sent_kem(void)
{
    struct pl_api_transferred m;
    read_answer(&source, PL_API_transferred, &m);
    return (enum pl_hpke_kem)m.parcel.p[0];
}

TEST(a_relay_cannot_strip_the_hybrid_key_from_an_offer)
{
    char more[8192];
    start(MUTABLE NO_QUOTA);
    const bool can = pl_has_post_quantum(source.c);
    new_share(40);
    approve_target();
    CHECK(snprintf(more, sizeof(more),
                   ",\"owner\":\"%s\",\"owner_name\":\"me\",\"statements\":[%s]",
                   hex(source.other_spki), relayed_request()) > 0);
    if (can) {
        char *member = strstr(offer, "\"hybrid_key\""), *next = strstr(member, "\"not_after\"");
        memmove(member, next, strlen(next) + 1);
        CHECK_ERR(send_as(&app, "/hand_over", more), SIGNATURE);
        CHECK(strcmp(described(&source).state, "active") == 0);
        make_offer(&target);
    }
    NEED(CHECK_OK(send_as(&app, "/hand_over", more)));
    CHECK(sent_kem() == (can ? PL_HPKE_HYBRID : PL_HPKE_X25519));
    make_offer_of(&target, PL_OFFER_X25519); /* as an owner's client of an earlier release does */
    NEED(CHECK_OK(send("/hand_over")));
    CHECK(sent_kem() == PL_HPKE_X25519);
    CHECK_OK(receive(&target));
    stop();
}

/* The file is a create request for this target, with the share of new_share(40) in its parcel. */
static void start_with_parcel(const char *path)
{
    const struct pl_span file = test_file(path);
    start(MUTABLE NO_QUOTA);
    CHECK(snprintf(create_body, sizeof(create_body), "%.*s", (int)file.n, (const char *)file.p) >
          0);
}

/* One of the two exports that its policy allows was made at the source. */
TEST(a_parcel_of_release_5eb86461_opens_with_its_quota)
{
    struct pl_api_released m;
    start_with_parcel(PL_SOURCE_ROOT "/tests/compat/0.1.0/parcel.json");
    NEED(CHECK_OK(receive(&target)));
    CHECK(snprintf(key, sizeof(key), "%s", world_path(&target, "")) > 0);
    CHECK_OK(post(&target, &app, "/export", NULL));
    read_answer(&target, PL_API_released, &m);
    CHECK(m.share.n == 40 && m.share.p[39] == 1);
    CHECK_ERR(post(&target, &app, "/export", NULL), DENIED);
    stop();
}

TEST(a_hybrid_parcel_of_commit_70870e05_opens)
{
    struct pl_api_released m;
    start_with_parcel(PL_SOURCE_ROOT "/tests/compat/0.2.0/hybrid-parcel.json");
    if (!pl_has_post_quantum(target.c)) {
        CHECK_ERR(receive(&target), NO_POST_QUANTUM);
    } else if (CHECK_OK(receive(&target))) {
        CHECK_OK(world_call(&target, &app, "POST", world_path(&target, "/export"), NULL, NULL));
        read_answer(&target, PL_API_released, &m);
        CHECK(m.share.n == 40 && m.share.p[39] == 1);
    }
    stop();
}

static void require_post_quantum(struct world *w)
{
    struct pl_config *before = pl_vault_config(w->vault);
    struct pl_config *next = world_config(
        w, before, &(struct world_config){&w->owner, "pleiad", ",\"post_quantum\":true"});
    CHECK_OK(pl_vault_adopt(w->vault, w->c, &w->log, next, PL_TIME_UNKNOWN));
    CHECK_OK(pl_vault_succeed(w->vault, &w->log, PL_TIME_UNKNOWN));
    pl_config_put(next);
    pl_config_put(before);
}

TEST(either_configuration_can_require_a_hybrid_parcel)
{
    start(MUTABLE NO_QUOTA);
    const bool can = pl_has_post_quantum(source.c);
    owner.post_quantum = true;
    new_share(40);
    approve_target();
    make_offer_of(&target, PL_OFFER_X25519);
    CHECK_OK(send("/hand_over"));
    require_post_quantum(&target);
    CHECK_ERR(receive(&target), HYBRID_REQUIRED);
    make_offer_of(&target, PL_OFFER_HYBRID_ONLY);
    CHECK(pl_err_code(send("/hand_over")) == (can ? PL_E_OK : PL_E_HYBRID_REQUIRED));
    CHECK(pl_err_code(receive(&target)) == (can ? PL_E_OK : PL_E_HYBRID_REQUIRED));
    require_post_quantum(&source);
    make_offer_of(&target, PL_OFFER_X25519);
    CHECK(pl_err_code(send("/hand_over")) ==
          (can ? PL_E_TRANSFER_DOWNGRADE : PL_E_TRANSFER_POST_QUANTUM));
    stop();
}

TEST(an_owner_replaces_only_their_own_key_and_statements_cover_the_target)
{
    char more[8192];
    start(MUTABLE NO_QUOTA);
    new_share(40);
    approve_target();
    CHECK(snprintf(more, sizeof(more), ",\"owner\":\"%s\",\"owner_name\":\"app\"",
                   hex(source.other_spki)) > 0);
    CHECK_ERR(send_as(&owner, "/hand_over", more), TRANSFER_OWNER);

    const char *request = relayed_request();
    for (int right = 0; right < 2; right++) {
        CHECK(snprintf(more, sizeof(more),
                       ",\"owner\":\"%s\",\"owner_name\":\"me\",\"statements\":[%s]",
                       hex(right ? source.other_spki : source.app_spki), request) > 0);
        CHECK(pl_err_code(send_as(&app, "/hand_over", more)) ==
              (right ? PL_E_OK : PL_E_STATEMENT_TARGET));
    }
    CHECK(strstr(create_body, hex(source.other_spki)) &&
          !strstr(create_body, hex(source.owner_spki)));
    CHECK(!strstr(create_body, "\"salt\":\"AQEBAQEBAQEBAQEBAQEBAQ\""));
    stop();
}

TEST(every_type_keeps_its_versions)
{
    static const char *const types[] = {"ed25519",     "p256",       "secp256k1", "bip32_seed",
                                        "hmac_sha256", "aes256_gcm", "p384",      "x25519",
                                        "p256_ecdh",   "p384_ecdh"};
    for (size_t i = 0; i < sizeof(types) / sizeof(*types); i++) {
        uint8_t secrets[2][2][PL_KEY_SECRET_MAX] = {0};
        start(USES MUTABLE NO_QUOTA);
        new_typed(types[i]);
        CHECK_OK(post(&source, &owner, "/rotate", NULL));
        approve_target();
        CHECK_ERR(send("/replicate"), TRANSFER_REPLICAS);
        CHECK_OK(send("/hand_over"));
        CHECK_OK(receive(&target));
        CHECK(described(&source).origin == PL_API_ORIGIN_HANDED_OVER);
        CHECK(!described(&target).exportable && described(&target).versions.n == 2);
        for (int at = 0; at < 2; at++) {
            struct world *w = at ? &target : &source;
            const struct record *r =
                pl_vault_find(w->vault, world_act(&source, key, PL_OP_SIGN, 1).handle);
            for (uint32_t number = 1; number <= 2; number++) {
                struct key_version v;
                CHECK_OK(pl_version_find(&v, pl_span(r->sealed, r->sealed_n), number));
                CHECK_OK(pl_version_open(secrets[at][number - 1],
                                         &(struct version_seal){w->c, &w->keys, r->handle}, &v));
            }
        }
        CHECK_BYTES(PL_ARR(secrets[0]), PL_ARR(secrets[1]));
        stop();
    }
}

TEST(a_key_with_the_most_versions_still_moves)
{
    start(USES MUTABLE NO_QUOTA);
    new_typed("p384_ecdh");
    for (uint32_t version = 1; version < VERSIONS_MAX; version++)
        NEED(CHECK_OK(post(&source, &owner, "/rotate", NULL)));
    approve_target();
    NEED(CHECK_OK(send("/hand_over")));
    CHECK_OK(receive(&target));
    restart(&target);
    CHECK(pl_vault_find(target.vault, world_act(&source, key, PL_OP_SIGN, 1).handle)
              ->birth.typed.versions == VERSIONS_MAX);
    stop();
}

static void tag_of(uint8_t out[static 32], struct world *w)
{
    struct pl_api_used m;
    CHECK_OK(post(w, &owner, "/mac", "{\"data\":\"\"}"));
    read_answer(w, PL_API_used, &m);
    memcpy(out, m.data.p, 32);
}

TEST(replicas_rotate_to_the_same_key)
{
    uint8_t first[32], here[32], there[32];
    char seed[23];
    struct pl_api_rotated m;
    start(USES MUTABLE REPLICAS NO_QUOTA);
    new_typed("hmac_sha256");
    CHECK_ERR(
        post(&source, &owner, "/rotate", "{\"seed\":\"AQEBAQEBAQEBAQEBAQEBAQ\",\"version\":2}"),
        USE_MEMBER);
    approve_target();
    CHECK_OK(send("/replicate"));
    CHECK_OK(receive(&target));
    restart(&source);
    restart(&target);
    CHECK(described(&source).custody == PL_API_CUSTODY_REPLICATED);
    CHECK(described(&target).custody == PL_API_CUSTODY_REPLICATED);
    tag_of(first, &source);
    CHECK_OK(post(&target, &owner, "/rotate", NULL));
    read_answer(&target, PL_API_rotated, &m);
    pl_b64u(seed, PL_ARR(m.seed));
    CHECK_ERR(post(&source, &owner, "/rotate", TEXT("{\"seed\":\"%s\",\"version\":3}", seed)),
              ROTATE_VERSION);
    CHECK_ERR(
        post(&source, &owner, "/rotate", "{\"seed\":\"AQEBAQEBAQEBAQEBAQEBAQ\",\"version\":2}"),
        USE_MEMBER);
    CHECK_OK(post(&source, &owner, "/rotate", TEXT("{\"seed\":\"%s\",\"version\":2}", seed)));
    tag_of(here, &source);
    tag_of(there, &target);
    CHECK(memcmp(here, there, 32) == 0 && memcmp(here, first, 32) != 0);
    stop();
}

/* What the target needs to take a version from the source. */
struct version_delivery {
    struct pl_api_rotate m;
    struct pl_claims claims;
    char offer[sizeof(offer)];
    uint8_t parcel[2048];
};

static pl_err seal_version(struct version_delivery *d, const struct pl_peer *who, unsigned version)
{
    char more[32];
    struct pl_api_transferred sealed;
    CHECK(snprintf(more, sizeof(more), ",\"version\":%u", version) > 0);
    PL_TRY(send_as(who, "/replicate", more));
    read_answer(&source, PL_API_transferred, &sealed);
    PL_REQUIRE(sealed.parcel.n <= sizeof(d->parcel), NO_SPACE);
    memcpy(d->parcel, sealed.parcel.p, sealed.parcel.n);
    make_offer_at(d->offer, &source, &source, PL_OFFER_X25519);
    d->claims = target_claims;
    memcpy(d->claims.pleiad.vault_id, source.self.vault_id, 32);
    target.other_vault = &d->claims;
    d->m = (struct pl_api_rotate){.has_offer = true,
                                  .offer = pl_span_str(d->offer),
                                  .has_parcel = true,
                                  .parcel = pl_span(d->parcel, sealed.parcel.n),
                                  .has_vault_id = true,
                                  .has_version = true,
                                  .version = version};
    memcpy(d->m.vault_id, source.self.vault_id, 32);
    return PL_OK;
}

static pl_err deliver_version(const struct version_delivery *d)
{
    struct pl_wr out = pl_wr_fixed(text, sizeof(text));
    PL_TRY(pl_api_write_rotate(&out, &d->m));
    pl_wr_u8(&out, 0);
    return post(&target, &owner, "/rotate", text);
}

TEST(a_fresh_version_passes_only_between_accepted_holders)
{
    static const char fresh[] = "{\"fresh\":true,\"version\":2}";
    static struct version_delivery d;
    uint8_t here[32], there[32];
    start(USES MUTABLE REPLICAS NO_QUOTA);
    new_typed("hmac_sha256");
    CHECK_ERR(post(&source, &owner, "/rotate", fresh), USE_MEMBER);
    approve_target();
    CHECK_OK(send("/replicate"));
    CHECK_OK(receive(&target));
    CHECK_ERR(post(&source, &owner, "/rotate", "{\"fresh\":true}"), JSON_MISSING);
    CHECK_ERR(seal_version(&d, &owner, 2), KEY_VERSION);
    CHECK_OK(post(&source, &owner, "/rotate", fresh));
    CHECK_ERR(send_as(&owner, "/hand_over", ",\"version\":2"), USE_MEMBER);
    CHECK_ERR(seal_version(&d, &app, 2), DENIED);
    NEED(CHECK_OK(seal_version(&d, &owner, 2)));

    d.parcel[d.m.parcel.n - 1] ^= 1;
    CHECK_ERR(deliver_version(&d), PARCEL);
    d.parcel[d.m.parcel.n - 1] ^= 1;
    const struct pl_claims accepted = d.claims;
    d.claims = source.app_claims;
    d.claims.has_pleiad = true;
    d.claims.pleiad = accepted.pleiad;
    CHECK_ERR(deliver_version(&d), TRANSFER_PROFILE);
    d.claims = accepted;
    CHECK_OK(deliver_version(&d));
    CHECK_ERR(deliver_version(&d), ROTATE_VERSION);

    restart(&target);
    CHECK_OK(post(&source, &owner, "/rotate", NULL));
    CHECK_OK(post(&source, &owner, "/rotate", NULL));
    NEED(CHECK_OK(seal_version(&d, &owner, 3)));
    CHECK_OK(deliver_version(&d)); /* a derived version may travel too */
    CHECK_OK(post(&target, &owner, "/rotate", NULL));
    tag_of(here, &source);
    tag_of(there, &target);
    CHECK(memcmp(here, there, 32) == 0);

    /* A vault with other material cannot open the parcel. */
    CHECK_OK(post(&target, &owner, "/rotate", "{\"fresh\":true,\"version\":5}"));
    CHECK_OK(post(&source, &owner, "/rotate", "{\"fresh\":true,\"version\":5}"));
    CHECK_OK(post(&source, &owner, "/rotate", "{\"fresh\":true,\"version\":6}"));
    NEED(CHECK_OK(seal_version(&d, &owner, 6)));
    CHECK_ERR(deliver_version(&d), PARCEL);
    stop();
}

TEST(a_parcel_says_that_a_child_was_kept)
{
    start(USES MUTABLE NO_QUOTA);
    new_typed("bip32_seed");
    approve_target();
    const struct pl_act act = world_act(&source, key, PL_OP_SIGN, 1);
    pl_vault_find(source.vault, act.handle)->kept = true;
    CHECK_OK(send("/hand_over"));
    CHECK_OK(receive(&target));
    restart(&target);
    CHECK(pl_vault_find(target.vault, act.handle)->kept);
    stop();
}

/* ---- lifecycle.replicas --------------------------------------------------------------------- */

static char ids[8][65]; /* of the source, and of each target by its number */

static void aim_at(int number)
{
    world_close(&target);
    open_target(number);
    pl_hex(ids[number], PL_ARR(target.self.vault_id));
}

static void start_replicas(const char *rules)
{
    start(rules);
    new_typed("hmac_sha256");
    approve_target();
    pl_hex(ids[0], PL_ARR(source.self.vault_id));
    for (int number = 7; number > 0; number--)
        aim_at(number);
}

/* A JSON array of the vaults with these numbers, such as "02". */
static const char *id_list(const char *numbers)
{
    static char lists[4][1024];
    static unsigned n;
    struct pl_wr w = pl_wr_fixed(lists[n++ % 4], sizeof(*lists));
    struct pl_jw j = pl_jw(&w);
    pl_jw_open(&j, '[');
    for (; *numbers; numbers++)
        pl_jw_text(&j, ids[*numbers - '0']);
    pl_jw_close(&j, ']');
    pl_wr_u8(&w, 0);
    return (const char *)w.p;
}

static pl_err send_to(int number, const char *op, const char *replaces, const char *holders)
{
    char more[4096];
    CHECK(snprintf(more, sizeof(more), ",\"holders\":%s,\"replaces\":%s", id_list(holders),
                   id_list(replaces)) > 0);
    aim_at(number);
    return send_as(&owner, op, more);
}

static bool counts(struct world *w, const char *numbers)
{
    restart(w);
    CHECK(!described(w).has_holders);
    CHECK_OK(world_call(w, &owner, "GET", world_join(key, "?copies"), NULL, NULL));
    return pl_span_is(pl_json_member(pl_wr_span(&w->body), "holders"), id_list(numbers));
}

TEST(a_replica_beyond_the_limit_is_refused_and_a_repeated_one_is_free)
{
    start_replicas(USES MUTABLE REPLICAS NO_QUOTA);
    CHECK_OK(send("/replicate"));
    CHECK_OK(send("/replicate"));
    CHECK_OK(receive(&target));
    CHECK_OK(post(&source, &owner, "/rotate", NULL));
    CHECK(counts(&source, "1") && counts(&target, "0"));
    CHECK_ERR(send_to(2, "/replicate", "", ""), REPLICA_LIMIT);
    CHECK(memmem(source.told.detail, strlen(source.told.detail), ids[1], 8));
    CHECK_ERR(send_to(2, "/replicate", "234", ""), REPLICA_LIMIT);
    /* A repeated transfer must not make room for a later one by naming its target. */
    CHECK_OK(send_to(1, "/replicate", "", "2"));
    CHECK_ERR(send_to(2, "/replicate", "", "2"), REPLICA_LIMIT);
    CHECK(counts(&source, "1"));
    stop();
}

TEST(a_declaration_frees_a_place_and_is_logged)
{
    struct pl_entry_said said;
    start_replicas(USES MUTABLE REPLICAS NO_QUOTA);
    CHECK_OK(send("/replicate"));
    CHECK_OK(send_to(2, "/replicate", "117", "1"));
    const size_t at = source.entries - 1;
    CHECK(pl_entry_about(&said,
                         &(struct pl_entry){at, source.entry[at].kind, source.entry[at].body},
                         world_act(&source, key, PL_OP_SIGN, 1).handle));
    NEED(CHECK(said.gone.n == 32 && said.has_target));
    CHECK(strcmp(hex(said.gone.p), ids[1]) == 0 && strcmp(hex(said.target), ids[2]) == 0);
    CHECK(counts(&source, "2"));
    CHECK_ERR(send_to(3, "/replicate", "1", ""), REPLICA_LIMIT);
    CHECK_OK(send_to(3, "/replicate", "0", "")); /* the source itself is replaced */
    CHECK_OK(receive(&target));
    CHECK(counts(&target, "2"));
    CHECK_ERR(send_to(4, "/replicate", "0", ""), REPLICA_LIMIT);
    stop();
}

TEST(only_an_owner_declares_a_replica_gone)
{
    char more[128];
    start_replicas(USES "],\"mutability\":{\"vault_profiles\":{\"by\":[\"owner/*\",\"apps/app\"]}},"
                        "\"staging\":{\"by\":[\"owner/*\"]}" REPLICAS NO_QUOTA);
    CHECK_OK(send_as(&app, "/replicate", ""));
    aim_at(2);
    CHECK(snprintf(more, sizeof(more), ",\"replaces\":%s", id_list("1")) > 0);
    CHECK_ERR(send_as(&app, "/replicate", more), REPLICA_DECLARATION);
    CHECK_OK(send_as(&owner, "/replicate", more));
    stop();
}

TEST(named_holders_count_and_a_hand_over_takes_the_place_of_its_source)
{
    start_replicas(USES MUTABLE ",\"lifecycle\":{\"replicas\":3}" NO_QUOTA);
    CHECK_ERR(send_to(1, "/replicate", "", "23"), REPLICA_LIMIT);
    CHECK_OK(send_to(1, "/replicate", "", "0122"));
    CHECK_OK(receive(&target));
    CHECK(counts(&source, "21") && counts(&target, "20"));
    CHECK_OK(send_to(4, "/hand_over", "", "567"));
    CHECK_OK(receive(&target));
    CHECK(counts(&target, "21"));
    stop();
}

TEST_MAIN()
