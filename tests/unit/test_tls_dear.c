/* Handshakes that cost their sender little, and the TLS library much time or memory: they are
 * refused before it decodes them. */
#include "tls_pair.h"

#include <openssl/ocsp.h>

static struct leaf ours, theirs;
static unsigned decoded;

/* Stands in for the library's own, also where libssl calls it. */
__attribute__((visibility("default"))) X509 *d2i_X509(X509 **x, const unsigned char **in, long n)
{
    decoded++;
    return (X509 *)ASN1_item_d2i((ASN1_VALUE **)x, in, n, ASN1_ITEM_rptr(X509));
}

static void begin(struct raw *r, bool server)
{
    pair_now = (struct pl_interval){T0, T0};
    PL_ASSERT(leaf_make(&ours, 1, T0 - 60, T0 + 3600, (struct pl_span){0}) &&
              leaf_make(&theirs, 2, T0 - 60, T0 + 3600, (struct pl_span){0}));
    PL_ASSERT(raw_make(r, server) &&
              raw_identity(r, leaf_der(&theirs), raw_key(&theirs.key, &theirs.key)));
    raw_start(r);
}

/* What our end says to it; `decoded` is how many certificates that end decoded. */
static pl_err meet(struct raw *r, bool server)
{
    struct pl_tls *t;
    const struct pl_tls_config cfg = {.server = server,
                                      .ask_certificate = server,
                                      .issued = true,
                                      .leaf = leaf_der(&ours),
                                      .key = &ours.key};
    struct pl_tls_ctx *ctx = pair_ctx_of(&cfg);
    PL_ASSERT(pl_tls_new(&t, ctx, pair_crypto, NULL) == PL_OK);
    decoded = 0;
    const pl_err e = raw_handshake(r, t);
    decoded -= SSL_get0_peer_certificate(r->ssl) != NULL;
    pl_tls_free(t);
    pl_tls_ctx_free(ctx);
    raw_free(r);
    return e;
}

/* What follows a good leaf. */
struct chain {
    const char *curve, *encoding;
    unsigned certificates, names, extensions;
};

static X509 *certificate(const struct chain *c)
{
    EVP_PKEY *k;
    X509 *x = raw_foreign_leaf("EC", c->curve, &k);
    BASIC_CONSTRAINTS constraints = {0};
    for (unsigned i = 0; i < c->names; i++) /* 12 bytes each */
        CHECK(X509_NAME_add_entry_by_txt(X509_get_subject_name(x), "CN", MBSTRING_ASC,
                                         (const uint8_t *)"a", 1, -1, 0) == 1);
    for (unsigned i = 0; i < c->extensions; i++)
        CHECK(X509_add1_ext_i2d(x, NID_basic_constraints, &constraints, 0, X509V3_ADD_APPEND) == 1);
    CHECK(EVP_PKEY_set_utf8_string_param(k, "encoding", c->encoding) == 1);
    CHECK(X509_set_pubkey(x, k) == 1 && X509_sign(x, k, EVP_sha256()) > 0);
    EVP_PKEY_free(k);
    return x;
}

/* By a server and by a client. */
static void is_taken(struct chain c, bool taken)
{
    X509 *x = certificate(&c);
    for (int server = 0; server < 2; server++) {
        struct raw r;
        begin(&r, !server);
        for (unsigned i = 0; i < c.certificates; i++)
            CHECK(SSL_add1_chain_cert(r.ssl, x) == 1);
        CHECK(pl_err_code(meet(&r, server)) == (taken ? PL_E_OK : PL_E_TLS_CERTIFICATE));
        CHECK(decoded == (taken ? 1 + c.certificates : 0));
    }
    X509_free(x);
}

TEST(attack_keys_that_are_dear_to_decode)
{
    is_taken((struct chain){"P-384", "named_curve", .certificates = 3}, true);
    is_taken((struct chain){"P-384", "named_curve", .certificates = 4}, false);
    is_taken((struct chain){"P-384", "explicit", .certificates = 1}, false);
    is_taken((struct chain){"P-224", "named_curve", .certificates = 1}, false);
}

TEST(attack_certificates_that_unfold)
{
    is_taken((struct chain){"P-256", "named_curve", 1, .names = 42, .extensions = 32}, true);
    is_taken((struct chain){"P-256", "named_curve", 1, .names = 43}, false);
    is_taken((struct chain){"P-256", "named_curve", 1, .extensions = 33}, false);
}

static pl_err hello_with(unsigned names, unsigned responders)
{
    struct raw r;
    X509 *x = certificate(&(struct chain){"P-256", "named_curve", .names = 1});
    STACK_OF(OCSP_RESPID) *ids = sk_OCSP_RESPID_new_null();
    begin(&r, false);
    for (unsigned i = 0; i < names; i++)
        CHECK(SSL_add1_to_CA_list(r.ssl, x) == 1);
    for (unsigned i = 0; i < responders; i++) {
        OCSP_RESPID *id = OCSP_RESPID_new();
        CHECK(OCSP_RESPID_set_by_name(id, x) == 1 && sk_OCSP_RESPID_push(ids, id) > 0);
    }
    SSL_set_tlsext_status_type(r.ssl, TLSEXT_STATUSTYPE_ocsp);
    SSL_set_tlsext_status_ids(r.ssl, ids);
    X509_free(x);
    return meet(&r, true);
}

/* A hello that names one suite so many times, as no library would. */
static pl_err hello_of(size_t suites)
{
    static struct pipe said, made;
    enum { SUITES_AT = 5 + 4 + 2 + 32 + 1 + 32 }; /* record, message, version, random, session */
    struct raw r;
    begin(&r, false);
    SSL_do_handshake(r.ssl);
    said.n = 0;
    raw_drain(&r, &said);
    const size_t rest = SUITES_AT + 2 + (size_t)(said.p[SUITES_AT] << 8 | said.p[SUITES_AT + 1]);
    const size_t message = SUITES_AT - 9 + 2 + 2 * suites + said.n - rest;
    struct pl_wr w = pl_wr_fixed(made.p, sizeof(made.p));
    pl_wr_bytes(&w, pl_span(said.p, 3));
    pl_wr_be16(&w, (uint16_t)(4 + message));
    pl_wr_be32(&w, SSL3_MT_CLIENT_HELLO << 24 | (uint32_t)message);
    pl_wr_bytes(&w, pl_span(said.p + 9, SUITES_AT - 9));
    pl_wr_be16(&w, (uint16_t)(2 * suites));
    for (size_t i = 0; i < suites; i++)
        pl_wr_be16(&w, TLS1_3_CK_AES_256_GCM_SHA384 & 0xffff);
    pl_wr_bytes(&w, pl_span(said.p + rest, said.n - rest));
    CHECK(BIO_write(r.out, w.p, (int)w.n) == (int)w.n);
    return meet(&r, true);
}

TEST(attack_a_hello_of_many_suites)
{
    CHECK(pl_err_code(hello_of(PL_TLS_HELLO_SUITES_MAX)) != PL_E_TLS_MESSAGE_SIZE);
    CHECK_ERR(hello_of(PL_TLS_HELLO_SUITES_MAX + 1), TLS_MESSAGE_SIZE);
}

TEST(attack_a_hello_that_unfolds)
{
    CHECK_OK(hello_with(1, 1));
    CHECK_ERR(hello_with(100, 0), TLS_MESSAGE_SIZE);
    CHECK_ERR(hello_with(0, 100), TLS_MESSAGE_SIZE);
}

TEST_MAIN()
