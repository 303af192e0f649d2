/* Chains of client certificates (u16 length and DER each, leaf first): what holds names its CAs,
 * and texts inside itself. */
#include "attest/issued.h"
#include "attest/x509.h"
#include "fuzz.h"

static void check(const struct pl_issued *i, size_t n)
{
    FUZZ_CHECK(i->cas == n - 1 && i->names <= PL_ISSUED_NAMES);
    FUZZ_CHECK(i->valid.from_s <= i->valid.to_s);
    for (size_t k = 0; k < i->names; k++) {
        FUZZ_CHECK(i->name[k].p >= i->text && i->name[k].n > 4);
        FUZZ_CHECK(i->name[k].p + i->name[k].n <= i->text + sizeof(i->text));
    }
}

static void put_length(struct pl_wr *w, size_t n)
{
    pl_wr_u8(w, (uint8_t)(n >> 16));
    pl_wr_be16(w, (uint16_t)n);
}

/* As a TLS Certificate message: no more pass than are allowed, and none with an unknown key. */
static void screened(const struct pl_span *chain, size_t n)
{
    struct pl_wr w PL_CLEANUP(pl_wr_free) = pl_wr_heap(1 << 20);
    size_t bytes = 0, known = 0, unknown = 0;
    for (size_t i = 0; i < n; i++)
        bytes += 5 + chain[i].n;
    pl_wr_u8(&w, 0);
    put_length(&w, bytes);
    for (size_t i = 0; i < n; i++) {
        struct pl_cert cert;
        put_length(&w, chain[i].n);
        pl_wr_bytes(&w, chain[i]);
        pl_wr_be16(&w, 0);
        if (pl_cert_parse(&cert, chain[i], PL_CERT_MAX, NULL, 0) != PL_OK)
            continue;
        unknown += !pl_spki_known(cert.spki);
        known += pl_spki_known(cert.spki) && cert.issuer.n + cert.subject.n <= PL_ISSUED_NAME_BYTES;
    }
    FUZZ_CHECK(pl_issued_screen(pl_wr_span(&w), n) == PL_OK ? unknown == 0 : known < n);
    FUZZ_CHECK(n == 0 || pl_issued_screen(pl_wr_span(&w), n - 1) != PL_OK);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    static struct pl_crypto *c;
    static struct pl_issued out;
    const struct pl_interval now = {1797500000, 1797500600}; /* 2026-12-17 */
    struct pl_span chain[PL_ISSUED_CERTS + 1];
    struct pl_period valid;
    struct pl_pub key;
    size_t n = 0;
    if (!c)
        FUZZ_CHECK(pl_crypto_new(&c) == PL_OK);
    for (struct pl_rd r = pl_rd(pl_span(data, size)); pl_rd_left(&r) && n <= PL_ISSUED_CERTS; n++)
        chain[n] = pl_rd_bytes(&r, pl_rd_be16(&r));
    screened(chain, n);
    FUZZ_CHECK(pl_issued_screen(pl_span(data, size), PL_ISSUED_CERTS) != PL_OK || size >= 4);
    if (pl_issued_verify(&out, c, chain, n, now) == PL_OK) {
        check(&out, n);
        pl_err e = pl_issued_leaf(&key, &valid, chain[0]);
        FUZZ_CHECK(e == PL_OK || pl_err_code(e) == PL_E_KEY_FORMAT);
        FUZZ_CHECK(valid.from_s <= out.valid.from_s && valid.to_s >= out.valid.to_s);
    }
    return 0;
}
