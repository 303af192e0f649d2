/* The public keys of all types as X.509 encodes them (RFC 3279, RFC 5480, RFC 8410). */
#include "key/key.h"

#define EC_PUBLIC_KEY  "\x06\x07\x2a\x86\x48\xce\x3d\x02\x01"
#define RSA_ENCRYPTION "\x06\x09\x2a\x86\x48\x86\xf7\x0d\x01\x01\x01\x05\x00"

enum { UNCOMPRESSED = 0x04, ALGORITHM_MAX = 32 };

static struct pl_span without_zeros(struct pl_span number)
{
    while (number.n && number.p[0] == 0)
        number = pl_span_sub(number, 1, number.n - 1);
    return number;
}

struct pl_rsa_public pl_public_to_rsa(const struct pl_type_row *row, const uint8_t *pub)
{
    const size_t n = row->public_n - PL_RSA_EXPONENT_BYTES;
    return (struct pl_rsa_public){pl_span(pub, n),
                                  without_zeros(pl_span(pub + n, PL_RSA_EXPONENT_BYTES))};
}

bool pl_public_from_rsa(uint8_t *out_pub, const struct pl_type_row *row, struct pl_rsa_public key)
{
    const struct pl_span n = without_zeros(key.n), e = without_zeros(key.e);
    struct pl_wr w = pl_wr_fixed(out_pub, row->public_n);
    if (n.n != row->public_n - PL_RSA_EXPONENT_BYTES || e.n < 3 || e.n > PL_RSA_EXPONENT_BYTES)
        return false;
    pl_wr_bytes(&w, n);
    pl_wr_zeros(&w, PL_RSA_EXPONENT_BYTES - e.n);
    pl_wr_bytes(&w, e);
    return n.p[0] >= 0x80 && (n.p[n.n - 1] & e.p[e.n - 1] & 1);
}

static void put_rsa(struct pl_wr *out, struct pl_rsa_public key)
{
    const size_t sequence = pl_der_open(out, PL_DER_SEQ);
    pl_der_put_uint(out, key.n);
    pl_der_put_uint(out, key.e);
    pl_der_close(out, sequence);
}

static bool read_rsa(uint8_t *out_pub, const struct pl_type_row *row, struct pl_span raw)
{
    struct pl_rd all = pl_rd(raw), numbers = pl_rd(pl_der(&all, PL_DER_SEQ));
    const struct pl_span n = pl_der_uint(&numbers), e = pl_der_uint(&numbers);
    return pl_rd_end(&all) == PL_OK && pl_rd_end(&numbers) == PL_OK &&
           pl_public_from_rsa(out_pub, row, (struct pl_rsa_public){n, e});
}

struct pl_span pl_type_oid(const struct pl_type_row *row)
{
    return pl_span(row->oid, row->oid ? 2 + (size_t)row->oid[1] : 0);
}

void pl_public_to_raw(struct pl_wr *out, const struct pl_type_row *row, const uint8_t *pub)
{
    if (row->family == PL_FAMILY_EC)
        pl_wr_u8(out, UNCOMPRESSED);
    if (row->family == PL_FAMILY_RSA)
        put_rsa(out, pl_public_to_rsa(row, pub));
    else
        pl_wr_bytes(out, pl_span(pub, row->public_n));
}

bool pl_public_from_raw(uint8_t *out_pub, const struct pl_type_row *row, struct pl_span raw)
{
    struct pl_rd r = pl_rd(raw);
    if (row->family == PL_FAMILY_RSA)
        return read_rsa(out_pub, row, raw);
    if (row->family == PL_FAMILY_EC && pl_rd_u8(&r) != UNCOMPRESSED)
        return false;
    pl_rd_copy(&r, out_pub, row->public_n);
    return row->family != PL_FAMILY_NONE && pl_rd_end(&r) == PL_OK;
}

/* The contents of the AlgorithmIdentifier. */
static void put_algorithm(struct pl_wr *out, const struct pl_type_row *row)
{
    if (row->family == PL_FAMILY_EC)
        pl_wr_bytes(out, PL_LIT(EC_PUBLIC_KEY));
    pl_wr_bytes(out, row->family == PL_FAMILY_RSA ? PL_LIT(RSA_ENCRYPTION) : pl_type_oid(row));
}

void pl_public_raw_to_spki(struct pl_wr *out, const struct pl_type_row *row, struct pl_span raw)
{
    const size_t info = pl_der_open(out, PL_DER_SEQ), algorithm = pl_der_open(out, PL_DER_SEQ);
    put_algorithm(out, row);
    pl_der_close(out, algorithm);
    const size_t bits = pl_der_open(out, PL_DER_BITS);
    pl_wr_u8(out, 0);
    pl_wr_bytes(out, raw);
    pl_der_close(out, bits);
    pl_der_close(out, info);
}

pl_err pl_public_to_spki(struct pl_wr *out, const struct pl_type_row *row, struct pl_span pub)
{
    uint8_t mem[PL_KEY_SPKI_MAX];
    struct pl_wr raw = pl_wr_fixed(mem, sizeof(mem));
    PL_REQUIRE(row->family != PL_FAMILY_NONE && pub.n >= row->public_n, KEY_SIZE);
    pl_public_to_raw(&raw, row, pub.p);
    pl_public_raw_to_spki(out, row, pl_wr_span(&raw));
    return pl_wr_end(out);
}

pl_err pl_public_from_spki(uint8_t *out_pub, const struct pl_type_row *row, struct pl_span spki)
{
    uint8_t mem[ALGORITHM_MAX];
    struct pl_wr expected = pl_wr_fixed(mem, sizeof(mem));
    struct pl_rd all = pl_rd(spki), info = pl_rd(pl_der(&all, PL_DER_SEQ));
    const struct pl_span algorithm = pl_der(&info, PL_DER_SEQ), bits = pl_der(&info, PL_DER_BITS);
    PL_REQUIRE(pl_rd_end(&all) == PL_OK && pl_rd_end(&info) == PL_OK && bits.n > 1, KEY_SIZE);
    put_algorithm(&expected, row);
    PL_REQUIRE(pl_span_eq(algorithm, pl_wr_span(&expected)) && bits.p[0] == 0, KEY_VALUE);
    PL_REQUIRE(pl_public_from_raw(out_pub, row, pl_span_sub(bits, 1, bits.n - 1)), KEY_VALUE);
    return PL_OK;
}
