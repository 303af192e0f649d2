#include "client/import/certificates.h"
#include "base/message.h"
#include "client/hsm/hsm.h"
#include "client/records/sync/sync.h"
#include "client/store/store.h"
#include "private/import.h"

#include <openssl/err.h>
#include <openssl/x509.h>
#include <stdio.h>
#include <string.h>

enum { CHAIN_MAX = 16 }; /* the most that an agent serves */

struct chain {
    STACK_OF(X509) * unused;
    size_t damaged;
    struct pl_wr pem;
};

static void chain_free(struct chain *c)
{
    sk_X509_pop_free(c->unused, X509_free);
    pl_wr_free(&c->pem);
    ERR_clear_error();
}

static void free_x509(X509 **certificate) { X509_free(*certificate); }
static void free_public(X509_PUBKEY **key) { X509_PUBKEY_free(*key); }

/* The stack's comparison, by which a repeated certificate is found. */
static int compare(const X509 *const *a, const X509 *const *b) { return X509_cmp(*a, *b); }

static void decode_all(struct chain *c, struct pl_span der)
{
    for (struct pl_rd r = pl_rd(der); !r.bad && pl_rd_left(&r) > 0;) {
        const size_t left = pl_rd_left(&r);
        const uint8_t *at = der.p + der.n - left;
        (void)pl_der(&r, PL_DER_SEQ);
        X509 *certificate = d2i_X509(NULL, &at, (long)left);
        const bool repeated = certificate && sk_X509_find(c->unused, certificate) >= 0;
        if (certificate && !repeated && sk_X509_push(c->unused, certificate) > 0)
            continue;
        c->damaged += !repeated;
        X509_free(certificate);
    }
}

/* OpenSSL compares keys whose points are encoded differently. The bits are compared too, because a
 * certificate may label an RSA key as one for PSS, or use an algorithm that OpenSSL lacks. */
static bool certifies(const X509 *certificate, const X509_PUBKEY *key)
{
    const ASN1_BIT_STRING *subject = X509_get0_pubkey_bitstr(certificate);
    const uint8_t *bits = NULL;
    int n = 0;
    if (X509_PUBKEY_eq(X509_get_X509_PUBKEY(certificate), key) == 1)
        return true;
    return X509_PUBKEY_get0_param(NULL, &bits, &n, NULL, key) == 1 &&
           pl_span_eq(pl_span(bits, (size_t)n),
                      pl_span(ASN1_STRING_get0_data(subject), (size_t)ASN1_STRING_length(subject)));
}

/* Takes the certificate of `key` if `child` is NULL, and otherwise that of the child's issuer. Of
 * several, it takes the one that expires last. */
static X509 *take_next(struct chain *c, const X509_PUBKEY *key, X509 *child)
{
    X509 *best = NULL;
    for (int i = 0; i < sk_X509_num(c->unused); i++) {
        X509 *other = sk_X509_value(c->unused, i);
        const bool fits =
            child ? X509_NAME_cmp(X509_get_subject_name(other), X509_get_issuer_name(child)) == 0 &&
                        X509_verify(child, X509_get0_pubkey(other)) == 1 && !certifies(other, key)
                  : certifies(other, key);
        if (fits &&
            (!best || ASN1_TIME_compare(X509_get0_notAfter(other), X509_get0_notAfter(best)) > 0))
            best = other;
    }
    return best ? sk_X509_delete_ptr(c->unused, best) : NULL;
}

static pl_err append(struct chain *c, const X509 *certificate)
{
    uint8_t *der = NULL;
    const int n = i2d_X509(certificate, &der);
    PL_REQUIRE(n > 0, NO_MEMORY);
    pl_wr_pem(&c->pem, pl_span(der, (size_t)n), "CERTIFICATE");
    OPENSSL_free(der);
    return pl_wr_end(&c->pem);
}

static pl_err build(struct chain *c, struct pl_hsm_key *key)
{
    struct pl_hsm_result *spki PL_CLEANUP(pl_result_cleanup) = NULL;
    X509 *last PL_CLEANUP(free_x509) = NULL;
    PL_TRY(pl_hsm_public_key(key, PL_HSM_DER, &PL_HSM_OPTIONS(.version = 1), &spki));
    X509_PUBKEY *own PL_CLEANUP(free_public) =
        d2i_X509_PUBKEY(NULL, &(const uint8_t *){spki->bytes}, (long)spki->n);
    PL_REQUIRE(own, ENCODING);
    for (size_t i = 0; i < CHAIN_MAX; i++) {
        X509 *next = take_next(c, own, last);
        if (!next)
            break;
        X509_free(last);
        last = next;
        PL_TRY(append(c, last));
    }
    return PL_OK;
}

/* A file that the record can never take must not stay, since it would fail every later write. */
static pl_err store(struct pl_hsm_key *key, const char *descriptor, struct pl_span pem)
{
    struct pl_sync *record PL_CLEANUP(pl_sync_close) = NULL;
    char own[PL_HSM_PATH_SIZE], path[PL_HSM_PATH_SIZE], folder[PATH_MAX], name[PL_HSM_NAME_MAX + 1];
    if (!descriptor)
        PL_TRY(pl_store_path(own, key->hsm->folder, key->name, PL_STORE_KEY));
    descriptor = descriptor ? descriptor : own;
    if (!pl_store_locate(folder, name, descriptor))
        return pl_hsm_explain(PL_FAIL(CALL_ARGUMENT),
                              "only a key in a folder has certificates; keep their file");
    PL_TRY(pl_store_path(path, folder, name, PL_STORE_CERTIFICATE));
    PL_TRY(pl_sync_open(&record, key->hsm, descriptor, key->hsm->deadline_ms));
    PL_TRY(pl_sync_take(record, key->hsm->deadline_ms));
    const unsigned mode = pl_store_row(PL_STORE_CERTIFICATE)->mode;
    PL_TRY(pl_hsm_explain(pl_file_write(path, pem, mode, PL_FILE_REPLACE), "%s", path));
    const pl_err e = pl_sync_finish(record);
    if (e != PL_OK && pl_err_outlook(e) == PL_OUTLOOK_FINAL)
        PL_TRY(pl_remove_file(path));
    return e;
}

void pl_import_store_certificates(struct pl_hsm_key *key, const char *descriptor,
                                  struct pl_span der)
{
    char cause[PL_MESSAGE_SIZE], text[2 * PL_MESSAGE_SIZE];
    if (!der.n)
        return;
    struct chain c PL_CLEANUP(chain_free) = {.unused = sk_X509_new(compare),
                                             .pem = pl_wr_heap(PL_IMPORT_DOCUMENT_MAX)};
    decode_all(&c, der);
    pl_err e = c.unused ? build(&c, key) : PL_FAIL(NO_MEMORY);
    if (e == PL_OK && c.pem.n)
        e = store(key, descriptor, pl_wr_span(&c.pem));
    const size_t left = c.damaged + (size_t)sk_X509_num(c.unused);
    if (e != PL_OK) {
        pl_message(cause, sizeof(cause), pl_err_code(e), pl_hsm_detail());
        snprintf(text, sizeof(text), "the key's certificates were not stored: %s", cause);
    } else {
        snprintf(text, sizeof(text),
                 "the import left out %zu certificate%s that %s damaged or not in this key's chain",
                 left, left == 1 ? "" : "s", left == 1 ? "is" : "are");
    }
    if (e != PL_OK || left)
        key->import_warning = strdup(text);
    pl_hsm_enter();
}
