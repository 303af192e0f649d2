/* Ed25519 clients, and keys that are held elsewhere. */
#include "tls_pair.h"

static struct leaf vault, app, other;
static struct ends e;

static bool leaves(void)
{
    pair_now = (struct pl_interval){T0, T0};
    return leaf_make(&vault, 1, T0 - 60, T0 + 3600, (struct pl_span){0}) &&
           leaf_make(&app, 2, T0 - 60, T0 + 3600, (struct pl_span){0}) &&
           leaf_make(&other, 3, T0 - 60, T0 + 3600, (struct pl_span){0});
}

static bool make_ed25519(struct leaf *l, struct pl_span extensions)
{
    const struct pl_ratls_new n = {
        .name = "test", .valid = {T0 - 60, T0 + 3600}, .extensions = extensions};
    struct pl_wr w = pl_wr_fixed(l->der, sizeof(l->der));
    l->key.type = PL_PUB_ED25519;
    const bool made = CHECK_OK(pl_ratls_make(pair_crypto, &w, &l->key, &n));
    l->n = w.n;
    return made;
}

static void shake_hands(struct pl_tls_ctx *client, pl_err *out_client, bool *out_present)
{
    struct pl_tls_ctx *s = pair_ctx(true, &vault);
    NEED(ends_make(&e, s, client, NULL));
    ends_handshake(&e, 0);
    *out_client = e.client_err;
    *out_present = pl_tls_state(e.server) == PL_TLS_VERDICT && pl_tls_peer(e.server)->present;
    ends_free(&e);
    pl_tls_ctx_free(s);
    pl_tls_ctx_free(client);
}

static pl_err sign_elsewhere(void *key, uint8_t out[static 64], struct pl_span message)
{
    PL_REQUIRE(key, SSH_AGENT);
    return pl_priv_sign(pair_crypto, out, key, message);
}

TEST(a_signer_proves_its_own_key_only_and_its_error_is_kept)
{
    NEED(leaves());
    for (int ed25519 = 0; ed25519 < 2; ed25519++) {
        NEED(!ed25519 || (make_ed25519(&app, PL_LIT("")) && make_ed25519(&other, PL_LIT(""))));
        struct pl_priv *const keys[] = {&app.key, &other.key, NULL};
        for (size_t i = 0; i < 3; i++) {
            struct pl_tls_signer signer = {.sign = sign_elsewhere, .arg = keys[i]};
            pl_err client = PL_OK;
            bool present = false;
            CHECK_OK(pl_priv_public(pair_crypto, &signer.pub, &app.key));
            shake_hands(
                pair_ctx_of(&(struct pl_tls_config){.leaf = leaf_der(&app), .signer = &signer}),
                &client, &present);
            CHECK(present == (keys[i] == &app.key));
            CHECK((pl_err_code(client) == PL_E_SSH_AGENT) == !keys[i]);
        }
    }
}

TEST(an_ed25519_client_learns_that_a_server_takes_only_p256)
{
    struct raw r;
    struct pl_tls *t;
    NEED(leaves() && make_ed25519(&app, PL_LIT("")));
    struct pl_tls_ctx *c = pair_ctx(false, &app);
    NEED(raw_make(&r, true) && raw_identity(&r, leaf_der(&vault), raw_key(&vault.key, &vault.key)));
    SSL_CTX_set_verify(r.ctx, SSL_VERIFY_PEER, NULL);
    CHECK(SSL_CTX_set1_client_sigalgs_list(r.ctx, "ecdsa_secp256r1_sha256") == 1);
    raw_start(&r);
    NEED(CHECK_OK(pl_tls_new(&t, c, pair_crypto, NULL)));
    CHECK(pl_err_code(raw_handshake(&r, t)) == PL_E_TLS_ED25519);
    pl_tls_free(t);
    raw_free(&r);
    pl_tls_ctx_free(c);
}

static struct pl_interval time_of_test(void *unused)
{
    (void)unused;
    return pair_now;
}

TEST(an_ed25519_leaf_carries_no_evidence_and_serves_no_server)
{
    uint8_t claims_mem[64], extension_mem[256];
    struct pl_wr claims = pl_wr_fixed(claims_mem, sizeof(claims_mem));
    struct pl_wr extension = pl_wr_fixed(extension_mem, sizeof(extension_mem));
    struct pl_tls_ctx *s = NULL;
    struct pl_ratls cert;
    NEED(leaves() && make_ed25519(&app, PL_LIT("")));
    const struct pl_tls_config server = {
        .server = true, .leaf = leaf_der(&app), .key = &app.key, .now = time_of_test};
    CHECK(pl_err_code(pl_tls_ctx_new(&s, pair_crypto, &server)) == PL_E_TLS_LEAF);
    pl_ratls_claims(&claims, app.spki_sha256, NULL);
    pl_ratls_put_evidence(&extension, PL_LIT("quote"), pl_wr_span(&claims));
    NEED(make_ed25519(&app, pl_wr_span(&extension)));
    CHECK(pl_err_code(pl_ratls_parse(pair_crypto, &cert, leaf_der(&app), PL_RATLS_CHANNEL)) ==
          PL_E_X509_KEY);
}

TEST_MAIN()
