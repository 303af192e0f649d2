/* What happens inside the handshake: the callbacks of the TLS library, and its end. */
#include "attest/issued.h"
#include "platform/tls/internal.h"

#include <openssl/err.h>
#include <openssl/x509.h>
#include <stdlib.h>
#include <string.h>
#include <time.h>

enum { HELLO = 1, HANDSHAKE = 22, HELLO_MAX = 16 * 1024 };

/* The head of a record is there, or that of the message that begins in it (RFC 8446 4, 5.1). A
 * ClientHello may go on in more records, and nothing follows it in its last. */
static pl_err read_head(struct tls_clear *c)
{
    const uint8_t *p = c->head;
    size_t record = (size_t)p[3] << 8 | p[4], message = c->message;
    if (c->n == 5 && p[0] == HANDSHAKE && message == 0) {
        PL_REQUIRE(record >= 4, TLS_MESSAGE_SIZE);
        return PL_OK;
    }
    if (c->n == sizeof(c->head)) {
        record -= 4;
        message = (size_t)p[6] << 16 | (size_t)p[7] << 8 | p[8];
        PL_REQUIRE(p[5] == HELLO && message <= HELLO_MAX, TLS_MESSAGE_SIZE);
    }
    PL_REQUIRE(p[0] != HANDSHAKE || message >= record, TLS_MESSAGE_SIZE);
    c->message = p[0] == HANDSHAKE ? message - record : message;
    c->record = record;
    c->n = 0;
    return PL_OK;
}

pl_err pl_tls_clear(struct tls_clear *c, struct pl_span in)
{
    for (size_t i = 0; i < in.n;) {
        size_t skip = c->record < in.n - i ? c->record : in.n - i;
        c->record -= skip;
        i += skip;
        if (i == in.n)
            break;
        c->head[c->n++] = in.p[i++];
        if (c->n == 5 || c->n == sizeof(c->head))
            PL_TRY(read_head(c));
    }
    return PL_OK;
}

/* Two lists that nobody here reads, and that the library would unfold to fifty times their size and
 * keep with the connection; and the cipher suites, of which it keeps a pointer for each. */
int pl_tls_hello_cb(SSL *ssl, int *alert, void *arg)
{
    (void)arg;
    const unsigned char *p;
    size_t names = 0, responders = 0;
    SSL_client_hello_get0_ext(ssl, TLSEXT_TYPE_certificate_authorities, &p, &names);
    SSL_client_hello_get0_ext(ssl, TLSEXT_TYPE_status_request, &p, &responders);
    if (names + responders <= PL_TLS_HELLO_LIST_MAX &&
        SSL_client_hello_get0_ciphers(ssl, &p) <= 2 * PL_TLS_HELLO_SUITES_MAX)
        return SSL_CLIENT_HELLO_SUCCESS;
    pl_tls_of(ssl)->err = PL_FAIL(TLS_MESSAGE_SIZE);
    *alert = SSL_AD_ILLEGAL_PARAMETER;
    return SSL_CLIENT_HELLO_ERROR;
}

/* The leaf's bytes, and what they parse to, into t. */
static pl_err take_leaf(struct pl_tls *t, X509 *x)
{
    int n = i2d_X509(x, NULL);
    PL_REQUIRE(n > 0 && n <= PL_RATLS_MAX, TLS_CERTIFICATE);
    PL_REQUIRE(!t->leaf && !t->cert, TLS_CERTIFICATE);
    t->leaf = malloc((size_t)n);
    t->cert = calloc(1, sizeof(*t->cert));
    PL_REQUIRE(t->leaf && t->cert, NO_MEMORY);
    uint8_t *p = t->leaf;
    PL_REQUIRE(i2d_X509(x, &p) == n, TLS_CERTIFICATE);
    struct pl_tls_peer *peer = &t->peer;
    peer->leaf = pl_span(t->leaf, (size_t)n);
    const struct pl_tls_config *cfg = &t->ctx->cfg;
    PL_TRY(pl_sha256_one(t->crypto, peer->leaf_sha256, peer->leaf));
    bool known = cfg->known && cfg->known(cfg->arg, peer->leaf_sha256);
    PL_TRY(
        pl_ratls_parse(t->crypto, t->cert, peer->leaf, known ? PL_RATLS_KNOWN : PL_RATLS_CHANNEL));
    PL_TRY(pl_pub_from_spki(&peer->key, t->cert->spki));
    PL_REQUIRE(peer->key.type == PL_PUB_P256 || cfg->server, TLS_CERTIFICATE);
    memcpy(peer->spki_sha256, t->cert->spki_sha256, PL_SHA256_BYTES);
    memcpy(peer->claims_sha256, t->cert->claims_sha256, PL_SHA256_BYTES);
    peer->evidence = t->cert->evidences == 1;
    peer->not_before_s = t->cert->valid.from_s;
    peer->not_after_s = t->cert->valid.to_s;
    peer->cert = t->cert;
    return PL_OK;
}

/* A leaf that others signed: its key, which the peer has yet to prove, and the bytes of the rest.
 */
static pl_err take_issued(struct pl_tls *t, const STACK_OF(X509) * chain)
{
    struct pl_tls_peer *peer = &t->peer;
    struct pl_period valid;
    int n = sk_X509_num(chain);
    PL_REQUIRE(n <= PL_TLS_CHAIN_MAX && !t->leaf && !t->cert, TLS_CERTIFICATE);
    t->leaf = malloc(PL_TLS_CHAIN_MAX * PL_CERT_MAX);
    PL_REQUIRE(t->leaf, NO_MEMORY);
    for (uint8_t *p = t->leaf; peer->chained < (size_t)n; peer->chained++) {
        X509 *x = sk_X509_value(chain, (int)peer->chained);
        int bytes = i2d_X509(x, NULL);
        PL_REQUIRE(bytes > 0 && bytes <= PL_CERT_MAX && i2d_X509(x, &p) == bytes, TLS_CERTIFICATE);
        t->chain[peer->chained] = pl_span(p - bytes, (size_t)bytes);
    }
    peer->chain = t->chain;
    peer->leaf = t->chain[0];
    PL_TRY(pl_issued_leaf(&peer->key, &valid, peer->leaf));
    PL_REQUIRE(peer->key.type == PL_PUB_P256, TLS_CERTIFICATE);
    peer->not_before_s = valid.from_s;
    peer->not_after_s = valid.to_s;
    uint8_t spki[PL_SPKI_MAX];
    PL_TRY(pl_sha256_one(t->crypto, peer->spki_sha256,
                         pl_span(spki, pl_pub_to_spki(spki, &peer->key))));
    return pl_sha256_one(t->crypto, peer->leaf_sha256, peer->leaf);
}

/* Only parsing and the leaf's own signature: who has not proven the key costs nothing more. */
int pl_tls_verify_cb(X509_STORE_CTX *x, void *arg)
{
    (void)arg;
    SSL *ssl = X509_STORE_CTX_get_ex_data(x, SSL_get_ex_data_X509_STORE_CTX_idx());
    struct pl_tls *t = pl_tls_of(ssl);
    if (t->ctx->cfg.insecure_any_server)
        return 1;
    X509 *leaf = X509_STORE_CTX_get0_cert(x);
    const STACK_OF(X509) *chain = X509_STORE_CTX_get0_untrusted(x);
    bool alone = leaf && sk_X509_num(chain) == 1;
    bool issued = leaf && sk_X509_num(chain) > 1 && t->ctx->cfg.issued;
    t->err = alone ? take_leaf(t, leaf) : issued ? take_issued(t, chain) : PL_FAIL(TLS_CERTIFICATE);
    X509_STORE_CTX_set_error(x, t->err == PL_OK ? X509_V_OK : X509_V_ERR_CERT_REJECTED);
    return t->err == PL_OK;
}

int pl_tls_alpn_cb(SSL *ssl, const unsigned char **out, unsigned char *out_n,
                   const unsigned char *in, unsigned int in_n, void *arg)
{
    (void)arg;
    static const unsigned char ours[] = "\x02h2\x08http/1.1";
    const unsigned n = pl_tls_of(ssl)->ctx->cfg.http1 ? sizeof(ours) - 1 : 3;
    unsigned char *chosen;
    if (SSL_select_next_proto(&chosen, out_n, ours, n, in, in_n) != OPENSSL_NPN_NEGOTIATED)
        return SSL_TLSEXT_ERR_ALERT_FATAL;
    *out = chosen;
    return SSL_TLSEXT_ERR_OK;
}

/* A server's session is remembered by our table; a client's is kept for pl_tls_session_take. */
int pl_tls_new_session_cb(SSL *ssl, SSL_SESSION *s)
{
    struct pl_tls *t = pl_tls_of(ssl);
    if (!t->ctx->cfg.server) {
        SSL_SESSION_free(t->ticket);
        t->ticket = s;
        return 1; /* its reference is ours */
    }
    struct tls_memory m = {t->ctx->cfg.now(t->ctx->cfg.arg).earliest_s, t->peer};
    m.peer.leaf = (struct pl_span){0};
    m.peer.cert = NULL;
    pl_tls_cache_put(&t->ctx->cache, s, &m);
    return 0;
}

/* What is remembered still holds: 10 minutes, the leaf's dates, the caller's verdict. */
static bool may_resume(const struct pl_tls_ctx *ctx, const struct tls_memory *m)
{
    struct pl_interval now = ctx->cfg.now(ctx->cfg.arg);
    if (pl_time_before(now, m->made_s + PL_TLS_RESUME_S) != PL_TRUE)
        return false;
    if (m->peer.present && pl_tls_leaf_current(ctx, &m->peer) != PL_OK)
        return false;
    return !ctx->cfg.known || !m->peer.evidence ||
           ctx->cfg.known(ctx->cfg.arg, m->peer.leaf_sha256);
}

static bool set_time_now(SSL_SESSION *s)
{
#if OPENSSL_VERSION_NUMBER >= 0x30300000L
    return SSL_SESSION_set_time_ex(s, time(NULL)) != 0;
#else
    return SSL_SESSION_set_time(s, (long)time(NULL)) != 0;
#endif
}

/* The memory travels inside the session, so that the one whose binder was checked is the one that
 * counts, whatever else was looked up on the way. */
static SSL_SESSION *session_of(const SSL *ssl, const struct tls_slot *slot)
{
    static const uint8_t scope[] = "pleiad";
    (void)ssl;
    SSL_SESSION *s = SSL_SESSION_new();
    if (s && SSL_SESSION_set1_id(s, slot->id, sizeof(slot->id)) == 1 &&
        SSL_SESSION_set1_id_context(s, scope, sizeof(scope) - 1) == 1 &&
        SSL_SESSION_set1_master_key(s, slot->psk, slot->psk_n) == 1 &&
        SSL_SESSION_set_cipher(s, slot->cipher) == 1 &&
        SSL_SESSION_set_protocol_version(s, TLS1_3_VERSION) == 1 && set_time_now(s) &&
        SSL_SESSION_set_timeout(s, PL_TLS_RESUME_S) == 1 &&
        SSL_SESSION_set1_ticket_appdata(s, &slot->memory, sizeof(slot->memory)) == 1)
        return s;
    SSL_SESSION_free(s);
    return NULL;
}

SSL_SESSION *pl_tls_get_session_cb(SSL *ssl, const unsigned char *id, int n, int *copy)
{
    struct pl_tls_ctx *ctx = pl_tls_of(ssl)->ctx;
    struct tls_slot slot;
    *copy = 0;
    if (n != TLS_ID_BYTES || !pl_tls_cache_get(&ctx->cache, &slot, id))
        return NULL;
    SSL_SESSION *s = may_resume(ctx, &slot.memory) ? session_of(ssl, &slot) : NULL;
    pl_wipe(&slot, sizeof(slot));
    return s;
}

/* The library decodes every key of a Certificate message before pl_tls_verify_cb is asked: 20 KB
 * can take 19 seconds. Only its message callback comes earlier, and that cannot say no. So a
 * message that is refused gets a request context, in the library's own buffer, at which it stops
 * reading. */
static void screen(struct pl_tls *t, uint8_t *message, size_t n)
{
    if (n <= SSL3_HM_HEADER_LENGTH || message[0] != SSL3_MT_CERTIFICATE)
        return;
    uint8_t *body = message + SSL3_HM_HEADER_LENGTH;
    const struct pl_tls_config *cfg = &t->ctx->cfg;
    const size_t most = cfg->insecure_any_server ? PL_TLS_WEB_CHAIN_MAX
                        : cfg->issued            ? PL_TLS_CHAIN_MAX
                                                 : 1;
    t->err = pl_issued_screen(pl_span(body, n - SSL3_HM_HEADER_LENGTH), most);
    if (t->err != PL_OK)
        body[0] = 0xff;
}

/* Messages after the handshake cost the receiver work and the sender 27 bytes: counted. */
void pl_tls_message_cb(int write_p, int version, int type, const void *buf, size_t n, SSL *ssl,
                       void *arg)
{
    (void)version, (void)arg;
    struct pl_tls *t = pl_tls_of(ssl);
    if (write_p || type != SSL3_RT_HANDSHAKE)
        return;
    screen(t, (uint8_t *)(uintptr_t)buf, n);
    if (t->state == PL_TLS_OPEN)
        t->flooded = ++t->messages > PL_TLS_POST_HANDSHAKE_MAX;
}

pl_err pl_tls_leaf_current(const struct pl_tls_ctx *ctx, const struct pl_tls_peer *peer)
{
    if (!ctx->cfg.now)
        return PL_OK;
    struct pl_interval now = ctx->cfg.now(ctx->cfg.arg);
    PL_REQUIRE(peer->chained || peer->not_after_s - peer->not_before_s <= PL_TLS_LEAF_MAX_S,
               TLS_LEAF_TIME);
    PL_REQUIRE(pl_time_reached(now, peer->not_before_s) == PL_TRUE, TLS_LEAF_TIME);
    PL_REQUIRE(pl_time_before(now, peer->not_after_s) == PL_TRUE, TLS_LEAF_TIME);
    return PL_OK;
}

/* The peer of a resumed session, from the session itself. */
static pl_err inherit(struct pl_tls *t)
{
    struct tls_memory m = t->offer;
    if (t->ctx->cfg.server) {
        void *data = NULL;
        size_t n = 0;
        PL_REQUIRE(SSL_SESSION_get0_ticket_appdata(SSL_get_session(t->ssl), &data, &n) == 1,
                   TLS_HANDSHAKE);
        PL_REQUIRE(data && n == sizeof(m), TLS_HANDSHAKE);
        memcpy(&m, data, sizeof(m));
    }
    t->peer = m.peer;
    t->peer.resumed = true;
    return PL_OK;
}

/* A group from a provider has no NID, so OpenSSL returns its number in TLS. */
static bool is_post_quantum(SSL *ssl)
{
    enum { X25519MLKEM768 = 0x11ec };
    return SSL_get_negotiated_group(ssl) == (TLSEXT_nid_unknown | X25519MLKEM768);
}

/* OpenSSL sends no certificate to a server that asks for other algorithms. The client would go on
 * anonymously, and be denied for a reason that hides this one. */
static bool own_key_was_refused(const struct pl_tls *t)
{
    if (t->ctx->cfg.server || !t->ctx->key || !EVP_PKEY_is_a(t->ctx->key, "ED25519"))
        return false;
    const int offered = SSL_get_sigalgs(t->ssl, -1, NULL, NULL, NULL, NULL, NULL);
    for (int i = 0; i < offered; i++) {
        int algorithm = NID_undef;
        if (SSL_get_sigalgs(t->ssl, i, &algorithm, NULL, NULL, NULL, NULL) &&
            algorithm == NID_ED25519)
            return false;
    }
    return offered > 0;
}

pl_err pl_tls_finish(struct pl_tls *t)
{
    PL_REQUIRE(SSL_version(t->ssl) == TLS1_3_VERSION, TLS_VERSION);
    PL_REQUIRE(pl_tls_is_h2(t) || t->ctx->cfg.http1, TLS_ALPN);
    if (t->ctx->cfg.insecure_any_server)
        return PL_OK;
    PL_REQUIRE(!own_key_was_refused(t), TLS_ED25519);
    if (SSL_session_reused(t->ssl))
        PL_TRY(inherit(t));
    else
        t->peer.present = t->leaf != NULL;
    t->peer.post_quantum = is_post_quantum(t->ssl);
    PL_REQUIRE(t->peer.present || t->ctx->cfg.server, TLS_CERTIFICATE);
    if (t->peer.present)
        PL_TRY(pl_tls_leaf_current(t->ctx, &t->peer));
    return PL_OK;
}
