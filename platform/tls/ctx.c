#include "platform/tls/internal.h"

#include <openssl/ec.h>
#include <openssl/err.h>
#include <stdlib.h>
#include <string.h>

static void free_pkey_ctx(EVP_PKEY_CTX **k) { EVP_PKEY_CTX_free(*k); }

/* OpenSSL's form of the leaf's key, made from its numbers: the DER decoders of OpenSSL 3.0 cost
 * several times as much. OSSL_PARAM takes an integer in the machine's byte order. */
static pl_err load_p256(EVP_PKEY **out, const struct pl_priv *priv, const struct pl_pub *pub)
{
    char group[] = SN_X9_62_prime256v1;
    uint8_t scalar[PL_P256_PRIV_BYTES],
        point[1 + PL_P256_PUB_BYTES] = {POINT_CONVERSION_UNCOMPRESSED};
    for (size_t i = 0; i < sizeof(scalar); i++)
        scalar[i] = priv->raw[__BYTE_ORDER__ == __ORDER_BIG_ENDIAN__ ? i : sizeof(scalar) - 1 - i];
    memcpy(point + 1, pub->raw, PL_P256_PUB_BYTES);
    OSSL_PARAM params[] = {
        OSSL_PARAM_construct_utf8_string("group", group, 0),
        OSSL_PARAM_construct_octet_string("pub", point, sizeof(point)),
        OSSL_PARAM_construct_BN("priv", scalar, sizeof(scalar)),
        OSSL_PARAM_construct_end(),
    };
    EVP_PKEY_CTX *ec PL_CLEANUP(free_pkey_ctx) = EVP_PKEY_CTX_new_from_name(NULL, "EC", NULL);
    const bool made = ec && EVP_PKEY_fromdata_init(ec) == 1 &&
                      EVP_PKEY_fromdata(ec, out, EVP_PKEY_KEYPAIR, params) == 1;
    pl_wipe(scalar, sizeof(scalar));
    PL_REQUIRE(made, TLS_INIT);
    return PL_OK;
}

static pl_err load_key(EVP_PKEY **out, const struct pl_priv *priv, const struct pl_pub *pub)
{
    if (priv->type == PL_PUB_P256)
        return load_p256(out, priv, pub);
    *out = EVP_PKEY_new_raw_private_key(EVP_PKEY_ED25519, NULL, priv->raw, sizeof(priv->raw));
    PL_REQUIRE(*out, TLS_INIT);
    return PL_OK;
}

static pl_err load_certificates(struct pl_tls_ctx *ctx)
{
    const uint8_t *p = ctx->cfg.leaf.p, *end = p ? p + ctx->cfg.leaf.n : NULL;
    ctx->leaf = p ? d2i_X509(NULL, &p, end - p) : NULL;
    if (!ctx->leaf || p == end || ctx->cfg.server)
        return PL_OK; /* read_self_signed() names any defect */
    ctx->issuers = sk_X509_new_reserve(NULL, PL_TLS_CHAIN_MAX);
    PL_REQUIRE(ctx->issuers, NO_MEMORY);
    for (int n = 1; p < end; n++) {
        X509 *x = n < PL_TLS_CHAIN_MAX ? d2i_X509(NULL, &p, end - p) : NULL;
        PL_REQUIRE(x && sk_X509_push(ctx->issuers, x), TLS_LEAF);
    }
    return PL_OK;
}

static pl_err read_self_signed(struct pl_tls_ctx *ctx, struct pl_crypto *c, struct pl_span spki)
{
    struct pl_ratls cert;
    PL_TRY(pl_ratls_parse(c, &cert, ctx->cfg.leaf, PL_RATLS_CHANNEL));
    PL_REQUIRE(ctx->leaf && pl_span_eq(cert.spki, spki), TLS_LEAF);
    memcpy(ctx->spki_sha256, cert.spki_sha256, sizeof(ctx->spki_sha256));
    memcpy(ctx->claims_sha256, cert.claims_sha256, sizeof(ctx->claims_sha256));
    return PL_OK;
}

static pl_err load_leaf(struct pl_tls_ctx *ctx, struct pl_crypto *c)
{
    const struct pl_tls_config *cfg = &ctx->cfg;
    struct pl_pub pub;
    uint8_t spki[PL_SPKI_MAX];
    PL_REQUIRE(cfg->signer || (cfg->key && (cfg->key->type == PL_PUB_P256 || !cfg->server)),
               TLS_LEAF);
    if (cfg->signer)
        pub = cfg->signer->pub;
    else
        PL_TRY(pl_priv_public(c, &pub, cfg->key));
    size_t n = pl_pub_to_spki(spki, &pub);
    PL_TRY(load_certificates(ctx));
    PL_TRY(ctx->issuers ? pl_sha256_one(c, ctx->spki_sha256, pl_span(spki, n))
                        : read_self_signed(ctx, c, pl_span(spki, n)));
    PL_TRY(cfg->signer ? pl_tls_signer_key(&ctx->key, cfg->signer)
                       : load_key(&ctx->key, cfg->key, &pub));
    PL_REQUIRE(!cfg->server || (SSL_CTX_use_certificate(ctx->ssl, ctx->leaf) == 1 &&
                                SSL_CTX_use_PrivateKey(ctx->ssl, ctx->key) == 1),
               TLS_LEAF);
    return PL_OK;
}

/* The OpenSSL at run time may be newer than these headers. Before 3.2 this option means nothing. */
#define NO_RX_CERTIFICATE_COMPRESSION SSL_OP_BIT(33)

/* OpenSSL 3.5 prefers the hybrid group, and a client sends a share for X25519 as well, so that an
 * older server needs no further round trip. Older versions refuse the first list. */
static bool set_groups(SSL_CTX *s)
{
    if (SSL_CTX_set1_groups_list(s, "*X25519MLKEM768/*X25519:P-256") == 1)
        return true;
    ERR_clear_error();
    return SSL_CTX_set1_groups_list(s, "X25519:P-256") == 1;
}

/* What both sides speak, and nothing else. */
static bool set_rules(SSL_CTX *s)
{
    SSL_CTX_set_options(s, SSL_OP_NO_COMPRESSION | SSL_OP_NO_RENEGOTIATION | SSL_OP_NO_TICKET |
                               SSL_OP_CIPHER_SERVER_PREFERENCE | SSL_OP_CLEANSE_PLAINTEXT);
    SSL_CTX_set_options(s, NO_RX_CERTIFICATE_COMPRESSION); /* it would pass screen() unseen */
    SSL_CTX_clear_options(s, SSL_OP_ENABLE_MIDDLEBOX_COMPAT | SSL_OP_ALLOW_NO_DHE_KEX);
    SSL_CTX_set_mode(s, SSL_MODE_RELEASE_BUFFERS | SSL_MODE_AUTO_RETRY);
    SSL_CTX_set_read_ahead(s, 1);
    SSL_CTX_set_max_cert_list(s, PL_TLS_CERT_MAX);
    return SSL_CTX_set_min_proto_version(s, TLS1_3_VERSION) == 1 &&
           SSL_CTX_set_max_proto_version(s, TLS1_3_VERSION) == 1 &&
           SSL_CTX_set_ciphersuites(s, "TLS_AES_256_GCM_SHA384:TLS_CHACHA20_POLY1305_SHA256") ==
               1 &&
           set_groups(s) && SSL_CTX_set1_sigalgs_list(s, "ecdsa_secp256r1_sha256") == 1 &&
           SSL_CTX_set1_client_sigalgs_list(s, "ecdsa_secp256r1_sha256:ed25519") == 1 &&
           SSL_CTX_set_max_early_data(s, 0) == 1 && SSL_CTX_set_recv_max_early_data(s, 0) == 1;
}

static bool set_server(SSL_CTX *s, bool ask)
{
    static const uint8_t scope[] = "pleiad";
    SSL_CTX_set_alpn_select_cb(s, pl_tls_alpn_cb, NULL);
    SSL_CTX_set_verify(s, ask ? SSL_VERIFY_PEER : SSL_VERIFY_NONE, NULL);
    /* Sessions live in our own table: bounded, without certificates, with the verdict. */
    SSL_CTX_set_session_cache_mode(s, SSL_SESS_CACHE_SERVER | SSL_SESS_CACHE_NO_INTERNAL);
    SSL_CTX_sess_set_new_cb(s, pl_tls_new_session_cb);
    SSL_CTX_sess_set_get_cb(s, pl_tls_get_session_cb);
    SSL_CTX_set_client_hello_cb(s, pl_tls_hello_cb, NULL);
    SSL_CTX_set_timeout(s, PL_TLS_RESUME_S);
    /* None at the end of the handshake: the verdict comes first (pl_tls_open). */
    return SSL_CTX_set_num_tickets(s, 0) == 1 &&
           SSL_CTX_set_session_id_context(s, scope, sizeof(scope) - 1) == 1;
}

static bool set_client(SSL_CTX *s)
{
    static const uint8_t alpn[] = {2, 'h', '2'};
    SSL_CTX_set_verify(s, SSL_VERIFY_PEER, NULL);
    SSL_CTX_set_session_cache_mode(s, SSL_SESS_CACHE_CLIENT | SSL_SESS_CACHE_NO_INTERNAL);
    SSL_CTX_sess_set_new_cb(s, pl_tls_new_session_cb);
    SSL_CTX_set_post_handshake_auth(s, 0);
    return SSL_CTX_set_alpn_protos(s, alpn, sizeof(alpn)) == 0;
}

/* What servers with WebPKI certificates need in addition (RFC 8446 9.1). */
static bool allow_web_algorithms(SSL_CTX *s)
{
    return SSL_CTX_set_ciphersuites(s, "TLS_AES_256_GCM_SHA384:TLS_CHACHA20_POLY1305_SHA256:"
                                       "TLS_AES_128_GCM_SHA256") == 1 &&
           SSL_CTX_set1_groups_list(s, "X25519:P-256:P-384") == 1 &&
           SSL_CTX_set1_sigalgs_list(s, "ecdsa_secp256r1_sha256:ecdsa_secp384r1_sha384:"
                                        "ecdsa_secp521r1_sha512:ed25519:rsa_pss_rsae_sha256:"
                                        "rsa_pss_rsae_sha384:rsa_pss_rsae_sha512:rsa_pkcs1_sha256:"
                                        "rsa_pkcs1_sha384:rsa_pkcs1_sha512") == 1;
}

static pl_err make_settings(struct pl_tls_ctx *ctx)
{
    ctx->ssl = SSL_CTX_new(ctx->cfg.server ? TLS_server_method() : TLS_client_method());
    PL_REQUIRE(ctx->ssl && set_rules(ctx->ssl), TLS_INIT);
    PL_REQUIRE(ctx->cfg.server ? set_server(ctx->ssl, ctx->cfg.ask_certificate)
                               : set_client(ctx->ssl),
               TLS_INIT);
    PL_REQUIRE(!ctx->cfg.insecure_any_server || allow_web_algorithms(ctx->ssl), TLS_INIT);
    SSL_CTX_set_cert_verify_callback(ctx->ssl, pl_tls_verify_cb, NULL);
    SSL_CTX_set_msg_callback(ctx->ssl, pl_tls_message_cb);
    return PL_OK;
}

static pl_err share_settings(struct pl_tls_ctx *ctx, const struct pl_tls_ctx *from)
{
    PL_ASSERT(!ctx->cfg.server && !from->cfg.server && !from->leaf);
    PL_ASSERT(ctx->cfg.insecure_any_server == from->cfg.insecure_any_server);
    PL_REQUIRE(SSL_CTX_up_ref(from->ssl) == 1, TLS_INIT);
    ctx->ssl = from->ssl;
    return PL_OK;
}

static pl_err setup(struct pl_tls_ctx *ctx, struct pl_crypto *c)
{
    PL_TRY(ctx->cfg.settings ? share_settings(ctx, ctx->cfg.settings) : make_settings(ctx));
    PL_TRY(pl_tls_bio_new(&ctx->bio));
    if (ctx->cfg.server)
        PL_TRY(pl_tls_cache_init(&ctx->cache));
    if (ctx->cfg.leaf.n || ctx->cfg.server)
        PL_TRY(load_leaf(ctx, c));
    return PL_OK;
}

pl_err pl_tls_ctx_new(struct pl_tls_ctx **out, struct pl_crypto *c, const struct pl_tls_config *cfg)
{
    *out = NULL;
    PL_ASSERT(cfg->now || !cfg->server);
    PL_ASSERT(!cfg->insecure_any_server || !(cfg->server || cfg->leaf.n));
    struct pl_tls_ctx *ctx = calloc(1, sizeof(*ctx));
    PL_REQUIRE(ctx, NO_MEMORY);
    ctx->cfg = *cfg;
    ctx->refs = 1;
    pl_err e = setup(ctx, c);
    ctx->cfg.leaf = (struct pl_span){0};
    ctx->cfg.key = NULL;
    ctx->cfg.settings = NULL;
    ERR_clear_error();
    if (e == PL_OK)
        *out = ctx;
    else
        pl_tls_ctx_free(ctx);
    return e;
}

void pl_tls_ctx_ref(struct pl_tls_ctx *ctx) { __atomic_add_fetch(&ctx->refs, 1, __ATOMIC_RELAXED); }

void pl_tls_ctx_free(struct pl_tls_ctx *ctx)
{
    if (!ctx || __atomic_sub_fetch(&ctx->refs, 1, __ATOMIC_ACQ_REL) != 0)
        return;
    SSL_CTX_free(ctx->ssl);
    X509_free(ctx->leaf);
    sk_X509_pop_free(ctx->issuers, X509_free);
    EVP_PKEY_free(ctx->key);
    BIO_meth_free(ctx->bio);
    pl_tls_cache_free(&ctx->cache);
    free(ctx);
}
