/* The routes that use or release a whole key. A whole key is the control. */
#include "relay.h"

#include <stdio.h>
#include <string.h>

#define BYTES_12 "AAAAAAAAAAAAAAAA"
#define BYTES_32 "CQAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAA"

static const struct {
    const char *type, *tail, *body;
    enum pl_code refusal;
    bool whole_key_accepts;
} routes[] = {
    {"ed25519", "/export", NULL, PL_E_KEY_NOT_EXPORTABLE, true},
    {"ed25519", "/sign", "{\"data\":\"AA\"}", PL_E_KEY_THRESHOLD, true},
    {"ed25519", "/batch/sign", "{\"items\":[{\"data\":\"AA\"}]}", PL_E_KEY_THRESHOLD, true},
    {"ed25519", "/rotate", NULL, PL_E_KEY_THRESHOLD, true},
    {"ed25519", "/derive", "{\"keep\":\"secp256k1\",\"path\":\"m/0\"}", PL_E_KEY_TYPE_OP, false},
    {"ed25519", "/agree", "{\"data\":\"" BYTES_32 "\"}", PL_E_KEY_TYPE_OP, false},
    {"aes256_gcm", "/export", NULL, PL_E_KEY_NOT_EXPORTABLE, true},
    {"aes256_gcm", "/wrap", "{\"data\":\"AA\"}", PL_E_KEY_THRESHOLD, true},
    {"aes256_gcm", "/wrap", "{\"data\":\"AA\",\"raw\":true}", PL_E_KEY_THRESHOLD, true},
    {"aes256_gcm", "/batch/wrap", "{\"items\":[{\"data\":\"AA\"}]}", PL_E_KEY_THRESHOLD, true},
    {"aes256_gcm", "/rotate", NULL, PL_E_KEY_THRESHOLD, true},
    {"aes256_gcm", "/unwrap", "{\"data\":\"" BYTES_32 "\",\"iv\":\"" BYTES_12 "\"}",
     PL_E_KEY_THRESHOLD, false},
    {"aes256_gcm", "/unwrap", "{\"data\":\"" BYTES_32 "\",\"keep\":\"wrapped_blob\"}",
     PL_E_KEY_THRESHOLD, false},
    {"aes256_gcm", "/mac", "{\"data\":\"AA\"}", PL_E_KEY_TYPE_OP, false},
};

static void create_whole(const char *type)
{
    const struct pl_api_create m = {.has_exportable = true,
                                    .exportable = true,
                                    .policy = pl_span_str(world_policy(&vault[1], 1)),
                                    .type = type};
    CHECK_OK(call(1, "POST", "/v1/keys", text_of(PL_API_create, &m)));
    const char *path = world_path(&vault[1], "");
    CHECK_OK(pl_unb64u_exact(handle, sizeof(handle), pl_span_str(strrchr(path, '/') + 1)));
    CHECK_OK(post(1, "/activate", NULL));
}

static pl_err transfer(const char *tail)
{
    struct pl_api_transfer m = {.offer = import_offer(4)};
    memcpy(m.vault_id, vault[4].self.vault_id, sizeof(m.vault_id));
    return post(1, tail, text_of(PL_API_transfer, &m));
}

static void try_routes(const char *type)
{
    start_with_key(type);
    for (size_t i = 0; i < sizeof(routes) / sizeof(*routes); i++)
        if (strcmp(routes[i].type, type) == 0)
            test_err(post(1, routes[i].tail, routes[i].body), routes[i].refusal, routes[i].tail,
                     __FILE_NAME__, __LINE__);
    CHECK_ERR(transfer("/replicate"), KEY_THRESHOLD);
    CHECK_ERR(transfer("/hand_over"), KEY_THRESHOLD);
    create_whole(type);
    for (size_t i = 0; i < sizeof(routes) / sizeof(*routes); i++)
        if (strcmp(routes[i].type, type) == 0 && routes[i].whole_key_accepts)
            CHECK_OK(post(1, routes[i].tail, routes[i].body));
    CHECK_OK(transfer("/hand_over"));
    stop();
}

TEST(no_route_for_whole_keys_uses_or_releases_a_share) { try_routes("ed25519"); }

TEST(no_route_for_whole_keys_uses_or_releases_a_subkey) { try_routes("aes256_gcm"); }

TEST(a_batch_of_rounds_takes_no_plain_item)
{
    start_with_key("ed25519");
    CHECK_ERR(post(1, "/batch/sign",
                   "{\"items\":[{\"data\":\"AA\",\"operation\":\"" BYTES_12 "AAAAAA\",\"round\":1},"
                   "{\"data\":\"AA\"}]}"),
              JSON_MISSING);
    stop();
}

TEST(a_threshold_key_cannot_be_made_exportable)
{
    start();
    const struct pl_api_create m = {.has_ceremony = true,
                                    .ceremony = PL_LIT("{}"),
                                    .has_commitment = true,
                                    .has_exportable = true,
                                    .exportable = true,
                                    .policy = pl_span_str(world_policy(vault, 1)),
                                    .type = "ed25519"};
    CHECK_ERR(call(1, "POST", "/v1/keys", text_of(PL_API_create, &m)), KEY_THRESHOLD);
    stop();
}

/* The control for the search that ends every test. */
TEST(the_search_of_the_answers_finds_an_exported_key)
{
    start();
    create_whole("aes256_gcm");
    const struct pl_span key = pl_span_sub(stored_secret(1), 0, 32);
    CHECK(!was_revealed(key));
    CHECK_OK(post(1, "/export", NULL));
    CHECK(was_revealed(key));
    stop();
}

static void check_hidden(pl_err e)
{
    const struct pl_told *told = &vault[1].told;
    CHECK(e != PL_OK && told->hidden && told->code == PL_E_DENIED && !*told->detail);
}

TEST(a_ceremony_does_not_show_a_stranger_that_the_key_exists)
{
    struct relay r;
    start_with_key("ed25519");
    struct pl_peer stranger = manager;
    stranger.spki_sha256[0] ^= 1;
    plan_reshare(&r, 2, "0123", "0123");
    CHECK_OK(run(&r, OPEN, CERTIFY));
    caller = &stranger;
    for (unsigned missing = 0; missing < 2; missing++) {
        /* At a vault without the key, the relay would open with a creation. */
        for (unsigned which = missing ? DEAL : OPEN; which <= COMMIT; which++)
            check_hidden(step(&r, (enum pl_api_step)which, 1));
        r.m.handle[0] ^= 1;
    }
    caller = &owner;
    CHECK_OK(run(&r, VOTE, COMMIT));
    stop();
}
