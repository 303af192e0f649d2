/* Certificate files and raw ECDSA signatures, as the evidence of several vendors has them. */
#include "attest/path.h"

#include <string.h>

struct pl_span pl_certs_next(struct pl_rd *r)
{
    uint8_t tag = 0;
    struct pl_span whole = {0};
    pl_der_any(r, &tag, &whole);
    r->bad |= tag != PL_DER_SEQ;
    return r->bad ? pl_span(NULL, 0) : whole;
}

/* Moves *text to the next certificate's first line; false when there is none. */
static bool seek_pem(struct pl_span *text)
{
    const struct pl_span mark = PL_LIT("-----BEGIN CERTIFICATE-----");
    for (; text->n >= mark.n; text->p++, text->n--)
        if (text->p[0] == '-' && memcmp(text->p, mark.p, mark.n) == 0)
            return true;
    return false;
}

pl_err pl_certs_der(struct pl_wr *out, struct pl_span file)
{
    uint8_t der[PL_CERT_MAX];
    if (file.n >= 2 && file.p[0] == PL_DER_SEQ && file.p[1] > 0x80) {
        struct pl_rd r = pl_rd(file);
        while (!r.bad && !pl_span_zero(pl_span(r.p, pl_rd_left(&r))))
            pl_wr_bytes(out, pl_certs_next(&r));
        PL_REQUIRE(!r.bad, X509_FORMAT);
        return pl_wr_end(out);
    }
    size_t total = 0;
    while (seek_pem(&file)) {
        size_t n = 0;
        PL_REQUIRE(pl_unpem(der, sizeof(der), &n, &file, "CERTIFICATE") == PL_OK, X509_FORMAT);
        pl_wr_bytes(out, pl_span(der, n));
        total += n;
    }
    PL_REQUIRE(total > 0, X509_FORMAT);
    return pl_wr_end(out);
}

pl_err pl_ecdsa_verify_raw(struct pl_crypto *c, struct pl_span spki, enum pl_sig_alg alg,
                           struct pl_span message, struct pl_span r, struct pl_span s)
{
    uint8_t der[160];
    struct pl_wr w = pl_wr_fixed(der, sizeof(der));
    PL_REQUIRE(r.n > 0 && r.n <= 66 && s.n > 0 && s.n <= 66, SIGNATURE);
    const size_t seq = pl_der_open(&w, PL_DER_SEQ);
    pl_der_put_uint(&w, r);
    pl_der_put_uint(&w, s);
    pl_der_close(&w, seq);
    PL_TRY(pl_wr_end(&w));
    return pl_spki_verify(c, spki, alg, message, pl_wr_span(&w));
}

bool pl_spki_is_p384(struct pl_span spki)
{
    const struct pl_span prefix = PL_LIT(PL_P384_SPKI_PREFIX);
    return spki.n == PL_P384_SPKI_BYTES && memcmp(spki.p, prefix.p, prefix.n) == 0;
}
