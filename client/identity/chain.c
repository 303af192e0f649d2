/* A vault refuses a chain during the handshake, where it can give no reason. The client therefore
 * orders the chain, and runs the vault's check on it first. */
#include "client/identity/chain.h"
#include "attest/issued.h"
#include "client/identity/identity.h"
#include "private/expiry.h"

#include <openssl/err.h>
#include <openssl/x509v3.h>
#include <time.h>

enum { NAME_BYTES = 160, DER_BYTES = 16 * 1024 };

typedef STACK_OF(X509) certificates;

static void free_certificates(certificates **all)
{
    sk_X509_pop_free(*all, X509_free);
    ERR_clear_error();
}

static pl_err decode(certificates *out, struct pl_span pem)
{
    uint8_t der[DER_BYTES];
    size_t n;
    PL_REQUIRE(out, NO_MEMORY);
    while ((pem = pl_text_from(pem, "-----BEGIN CERTIFICATE-----")).n) {
        const uint8_t *p = der;
        X509 *x = pl_unpem(der, sizeof(der), &n, &pem, "CERTIFICATE") == PL_OK
                      ? d2i_X509(NULL, &p, (long)n)
                      : NULL;
        if (!x || !sk_X509_push(out, x)) {
            X509_free(x);
            return pl_hsm_explain(PL_FAIL(ENCODING), "certificate %d", sk_X509_num(out) + 1);
        }
    }
    return PL_OK;
}

static bool is_root(X509 *x) { return X509_self_signed(x, 1) == 1; }

/* A file may still hold what a renewal replaced, or a CA's cross-signed certificate. */
static int rank(X509 *x, bool as_issuer)
{
    if (!x)
        return -1;
    const bool is_current = ASN1_TIME_cmp_time_t(X509_get0_notAfter(x), time(NULL)) > 0;
    return 2 * is_current + (as_issuer && is_root(x));
}

static bool certifies(X509 *x, const struct pl_pub *key)
{
    uint8_t spki[PL_SPKI_MAX], *its = NULL;
    const int n = i2d_X509_PUBKEY(X509_get_X509_PUBKEY(x), &its);
    const bool same =
        n > 0 && pl_span_eq(pl_span(its, (size_t)n), pl_span(spki, pl_pub_to_spki(spki, key)));
    OPENSSL_free(its);
    return same;
}

static bool has_issued(X509 *issuer, X509 *x)
{
    return X509_NAME_cmp(X509_get_subject_name(issuer), X509_get_issuer_name(x)) == 0 &&
           X509_verify(x, X509_get0_pubkey(issuer)) == 1;
}

/* Finds the issuer of `below`, or without it the key's certificate. Among equals the last wins. */
static X509 *find(certificates *all, const struct pl_pub *key, X509 *below)
{
    X509 *best = NULL;
    for (int i = 0; i < sk_X509_num(all); i++) {
        X509 *x = sk_X509_value(all, i);
        if ((below ? has_issued(x, below) : certifies(x, key)) &&
            rank(x, below) >= rank(best, below))
            best = x;
    }
    return best;
}

static pl_err refuse_missing(X509 *below)
{
    char name[NAME_BYTES] = "";
    if (!below)
        return pl_hsm_explain(PL_FAIL(KEY_FORMAT),
                              "the certificate in the key file is for another key");
    X509_NAME_oneline(X509_get_issuer_name(below), name, sizeof(name));
    return pl_hsm_explain(PL_FAIL(CLIENT_CHAIN), "the certificate of the CA %s is missing", name);
}

static pl_err append(struct pl_wr *out, size_t *out_n, X509 *x)
{
    const int n = i2d_X509(x, NULL);
    uint8_t *p = n > 0 ? pl_wr_take(out, (size_t)n) : NULL;
    PL_REQUIRE(p && i2d_X509(x, &p) == n, NO_MEMORY);
    *out_n = (size_t)n;
    return PL_OK;
}

static const char *cause_of(pl_err e)
{
    switch ((int)pl_err_code(e)) {
    case PL_E_X509_KEY_USAGE:
        return "a key usage does not allow clientAuth and digitalSignature, or for a CA "
               "keyCertSign";
    case PL_E_X509_CRITICAL:
        return "a certificate has name constraints, or an unknown critical extension";
    case PL_E_X509_VERSION:
        return "a certificate is not of X.509 version 3, and so has no extensions";
    case PL_E_X509_IS_CA:
        return "the client's certificate is marked as a CA";
    case PL_E_X509_NOT_CA:
    case PL_E_X509_PATHLEN:
        return "an issuer's basic constraints do not allow this chain";
    case PL_E_X509_ALGORITHM:
        return "a certificate is signed with an algorithm that vaults do not accept";
    case PL_E_X509_SIZE:
        return "a certificate has more than 4 KiB, or more than eight alternative names";
    default:
        return pl_error_name(e);
    }
}

static pl_err check_issued(int64_t *out_until_s, struct pl_crypto *c, struct pl_spans chain,
                           struct pl_interval now)
{
    struct pl_issued issued;
    const pl_err e = pl_issued_verify(&issued, c, chain.v, chain.n, now);
    *out_until_s = issued.valid.to_s;
    if (pl_err_code(e) != PL_E_TLS_LEAF_TIME)
        return e == PL_OK ? e : pl_hsm_explain(PL_FAIL(CLIENT_CHAIN), "%s", cause_of(e));
    return pl_hsm_explain(PL_FAIL(CLIENT_CHAIN),
                          "the chain is valid from %s to %s, and cannot be used in its first and "
                          "last five minutes",
                          pl_date(issued.valid.from_s).text, pl_date(issued.valid.to_s).text);
}

static pl_err check_self_signed(int64_t *out_until_s, struct pl_crypto *c, struct pl_span der)
{
    struct pl_ratls cert;
    PL_TRY(pl_hsm_explain(
        pl_ratls_parse(c, &cert, der, PL_RATLS_CHANNEL),
        "a self-signed certificate must come from `pleiad identity show --certificate`"));
    *out_until_s = cert.valid.to_s;
    return PL_OK;
}

pl_err pl_identity_chain(struct pl_wr *out, int64_t *out_until_s, struct pl_crypto *c,
                         const struct pl_signing_key *key, struct pl_interval now)
{
    struct pl_span der[PL_ISSUED_CERTS] = {0};
    size_t n = 0, at = out->n;
    if (!key->certificates.n)
        return PL_OK;
    certificates *all PL_CLEANUP(free_certificates) = sk_X509_new_null();
    PL_TRY(decode(all, pl_wr_span(&key->certificates)));
    for (X509 *below = NULL; !below || !is_root(below); n++) {
        X509 *x = find(all, &key->signer.pub, below);
        if (!x)
            return refuse_missing(below);
        if (n == PL_ISSUED_CERTS)
            return pl_hsm_explain(PL_FAIL(CLIENT_CHAIN), "the chain has more than %d certificates",
                                  PL_ISSUED_CERTS);
        PL_TRY(append(out, &der[n].n, x));
        below = x;
    }
    for (size_t i = 0; i < n; at += der[i++].n) /* `out` may have moved while it grew */
        der[i].p = out->p + at;
    if (n == 1)
        return check_self_signed(out_until_s, c, der[0]);
    if (key->signer.pub.type != PL_PUB_P256)
        return pl_hsm_explain(PL_FAIL(CLIENT_CHAIN), "the key is Ed25519");
    return check_issued(out_until_s, c, (struct pl_spans){der, n}, now);
}

int64_t pl_certificates_expiry(struct pl_bytes pem)
{
    certificates *all PL_CLEANUP(free_certificates) = sk_X509_new_null();
    int64_t first_s = 0;
    struct tm end;
    (void)!decode(all, pl_span(pem.p, pem.n)); /* it keeps those before a damaged one */
    for (int i = 0; i < sk_X509_num(all); i++)
        if (ASN1_TIME_to_tm(X509_get0_notAfter(sk_X509_value(all, i)), &end) == 1)
            first_s = pl_earlier_expiry(first_s, timegm(&end));
    return first_s;
}
