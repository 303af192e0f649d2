#include "attest/issued.h"
#include "attest/x509.h"

#define OID(s)                                                                                     \
    {                                                                                              \
        (const uint8_t *)(s), sizeof(s) - 1                                                        \
    }
static const struct pl_span known[] = {OID("\x55\x1d\x11"), OID("\x55\x1d\x25")};
static const struct pl_span *const oid_san = &known[0], *const oid_purposes = &known[1];
static const struct pl_span oid_name_constraints = OID("\x55\x1d\x1e");
static const struct pl_span oid_client = OID("\x2b\x06\x01\x05\x05\x07\x03\x02");

/* Purposes that leave out clients are for others, also of a CA. */
static bool for_clients(const struct pl_cert *cert, bool without)
{
    struct pl_span value;
    bool client = false;
    if (!pl_cert_extension(cert, *oid_purposes, &value))
        return without;
    struct pl_rd all = pl_rd(value), r = pl_rd(pl_der(&all, PL_DER_SEQ));
    while (pl_rd_left(&r) > 0)
        client |= pl_span_eq(pl_der(&r, PL_DER_OID), oid_client);
    return client && pl_rd_end(&r) == PL_OK && pl_rd_end(&all) == PL_OK;
}

static pl_err parse(struct pl_cert *out, struct pl_span der, bool leaf)
{
    struct pl_span value;
    PL_TRY(pl_cert_parse(out, der, PL_CERT_MAX, known, sizeof(known) / sizeof(*known)));
    PL_REQUIRE(!pl_cert_extension(out, oid_name_constraints, &value), X509_CRITICAL);
    PL_REQUIRE(for_clients(out, !leaf), X509_KEY_USAGE);
    /* Unlike a vendor's, these certificates may omit the key usage, which then restricts nothing
     * (RFC 5280 6.1.4), and their CAs need not sign revocation lists. */
    if (!out->has_usage)
        out->usage = leaf ? PL_KU_DIGITAL_SIGNATURE : PL_KU_KEY_CERT_SIGN;
    out->usage |= PL_KU_CRL_SIGN;
    out->has_usage = true;
    return leaf ? pl_cert_is_leaf(out) : PL_OK;
}

static struct pl_span vector24(struct pl_rd *r)
{
    const size_t high = pl_rd_u8(r);
    return pl_rd_bytes(r, high << 16 | pl_rd_be16(r));
}

static bool few_extensions(struct pl_rd *tbs)
{
    if (pl_rd_left(tbs) == 0)
        return true;
    struct pl_rd tagged = pl_rd(pl_der(tbs, PL_DER_CTX | 3));
    struct pl_rd list = pl_rd(pl_der(&tagged, PL_DER_SEQ));
    for (unsigned i = 0; i < PL_CERT_EXTENSIONS && pl_rd_left(&list) > 0; i++)
        pl_der(&list, PL_DER_SEQ);
    return pl_rd_end(&tagged) == PL_OK && pl_rd_end(&list) == PL_OK;
}

/* The shape of RFC 5280 4.1, and none of its rules: the chain of a witness is of anybody's making.
 */
static bool is_cheap(struct pl_span der)
{
    struct pl_rd all = pl_rd(der), cert = pl_rd(pl_der(&all, PL_DER_SEQ));
    struct pl_rd tbs = pl_rd(pl_der(&cert, PL_DER_SEQ));
    struct pl_span spki = {0};
    uint8_t tag;
    if (pl_der_next_is(&tbs, PL_DER_CTX))
        pl_der(&tbs, PL_DER_CTX);
    pl_der(&tbs, PL_DER_INT);
    bool small = true;
    for (int i = 0; i < 4; i++) /* signature, issuer, validity, subject */
        small &= pl_der(&tbs, PL_DER_SEQ).n <= PL_ISSUED_NAME_BYTES;
    pl_der_any(&tbs, &tag, &spki);
    return small && pl_spki_known(spki) && few_extensions(&tbs);
}

pl_err pl_issued_screen(struct pl_span message, size_t most)
{
    struct pl_rd r = pl_rd(message);
    PL_REQUIRE(pl_rd_u8(&r) == 0, TLS_CERTIFICATE); /* no request's context */
    struct pl_rd list = pl_rd(vector24(&r));
    for (size_t n = 0; pl_rd_left(&list) > 0; n++) {
        PL_REQUIRE(n < most && is_cheap(vector24(&list)), TLS_CERTIFICATE);
        pl_rd_bytes(&list, pl_rd_be16(&list)); /* extensions */
    }
    PL_REQUIRE(pl_rd_end(&list) == PL_OK && pl_rd_end(&r) == PL_OK, TLS_CERTIFICATE);
    return PL_OK;
}

pl_err pl_issued_leaf(struct pl_pub *out_key, struct pl_period *out_valid, struct pl_span leaf)
{
    struct pl_cert cert;
    PL_TRY(pl_cert_parse(&cert, leaf, PL_CERT_MAX, known, sizeof(known) / sizeof(*known)));
    *out_valid = cert.valid;
    return pl_pub_from_spki(out_key, cert.spki);
}

/* Printable and without blanks: what a policy can say. */
static bool plain(struct pl_span s)
{
    for (size_t i = 0; i < s.n; i++)
        if (s.p[i] <= ' ' || s.p[i] > '~')
            return false;
    return s.n > 0;
}

/* SubjectAltName ::= SEQUENCE OF GeneralName (RFC 5280 4.2.1.6); other kinds are passed over. */
static pl_err read_names(struct pl_issued *out, const struct pl_cert *leaf)
{
    static const struct {
        uint8_t tag;
        const char *kind;
    } kinds[] = {{0x81, "email:"}, {0x82, "dns:"}, {0x86, "uri:"}};
    struct pl_wr w = pl_wr_fixed(out->text, sizeof(out->text));
    struct pl_span value;
    if (!pl_cert_extension(leaf, *oid_san, &value))
        return PL_OK;
    struct pl_rd all = pl_rd(value), r = pl_rd(pl_der(&all, PL_DER_SEQ));
    while (pl_rd_left(&r) > 0) {
        uint8_t tag = 0;
        size_t from = w.n, kind = 0;
        struct pl_span name = pl_der_any(&r, &tag, NULL);
        while (kind < 3 && kinds[kind].tag != tag)
            kind++;
        if (r.bad || kind == 3)
            continue;
        PL_REQUIRE(plain(name), X509_FORMAT);
        pl_wr_str(&w, kinds[kind].kind);
        pl_wr_bytes(&w, name);
        PL_REQUIRE(!w.bad && out->names < PL_ISSUED_NAMES, X509_SIZE);
        out->name[out->names++] = pl_span(out->text + from, w.n - from);
    }
    PL_REQUIRE(pl_rd_end(&r) == PL_OK && pl_rd_end(&all) == PL_OK, X509_FORMAT);
    return PL_OK;
}

/* One link: the next certificate's key signed this one, the last one's its own. What that says
 * counts for nothing: its key does. */
static pl_err check_link(struct pl_issued *out, struct pl_crypto *c, const struct pl_cert *cert,
                         const struct pl_cert *by)
{
    PL_REQUIRE(pl_span_eq(cert->issuer, by->subject), X509_ISSUER);
    if (cert != by) {
        PL_REQUIRE(cert->alg != PL_SIG_RSA_SHA1, X509_ALGORITHM); /* two names, one signature */
        PL_TRY(pl_cert_may_issue(by, (unsigned)out->cas));
        PL_TRY(pl_sha256_one(c, out->ca_sha256[out->cas++], by->spki));
    }
    return pl_cert_signed_by(c, cert, by->spki);
}

pl_err pl_issued_verify(struct pl_issued *out, struct pl_crypto *c, const struct pl_span *chain,
                        size_t n, struct pl_interval now)
{
    struct pl_cert cert[PL_ISSUED_CERTS];
    out->cas = out->names = 0;
    out->valid = (struct pl_period){INT64_MIN, INT64_MAX};
    PL_REQUIRE(n >= 2 && n <= PL_ISSUED_CERTS, X509_SIZE);
    for (size_t i = 0; i < n; i++) {
        PL_TRY(parse(&cert[i], chain[i], i == 0));
        out->valid = pl_period_both(out->valid, cert[i].valid);
    }
    PL_REQUIRE(pl_period_holds(now, out->valid) == PL_TRUE, TLS_LEAF_TIME);
    for (size_t i = 0; i < n; i++)
        PL_TRY(check_link(out, c, &cert[i], &cert[i + 1 < n ? i + 1 : i]));
    return read_names(out, &cert[0]);
}
