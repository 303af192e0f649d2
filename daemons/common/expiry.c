#include "daemons/common/expiry.h"

#include "platform/metrics.h"

#include <openssl/err.h>
#include <openssl/pem.h>
#include <time.h>

int64_t pl_earlier_expiry(int64_t a_s, int64_t b_s)
{
    return !a_s || (b_s && b_s < a_s) ? b_s : a_s;
}

int64_t pl_certificates_expiry(struct pl_span pem)
{
    BIO *text = BIO_new_mem_buf(pem.p, (int)pem.n);
    int64_t first_s = 0;
    for (X509 *one; text && (one = PEM_read_bio_X509(text, NULL, NULL, NULL)); X509_free(one)) {
        struct tm end;
        if (ASN1_TIME_to_tm(X509_get0_notAfter(one), &end) == 1)
            first_s = pl_earlier_expiry(first_s, timegm(&end));
    }
    BIO_free(text);
    ERR_clear_error(); /* the end of the text counts as one */
    return first_s;
}

static void put_time(struct pl_wr *w, const char *name, const char *help, int64_t at_s)
{
    if (at_s > 0)
        pl_metric(w, name, "gauge", help, (uint64_t)at_s);
}

void pl_metric_expiries(struct pl_wr *w, struct pl_expiries e)
{
    put_time(w, "pleiad_collateral_expiry_timestamp_seconds",
             "when the first of the collateral in use expires", e.collateral_s);
    put_time(w, "pleiad_certificate_expiry_timestamp_seconds",
             "when the first of the TLS certificates in use expires", e.certificate_s);
    put_time(w, "pleiad_secret_id_expiry_timestamp_seconds",
             "when the next secret id of the logins expires", e.secret_id_s);
    put_time(w, "pleiad_grant_expiry_timestamp_seconds", "when the grant for new keys expires",
             e.grant_s);
}
