#include "client/base/ssh.h"

#include <string.h>

enum { SSHSIG_VERSION = 1, BLOB_MAX = 576 };

#define MAGIC PL_LIT("SSHSIG")
static const char label[] = "SSH SIGNATURE";

/* RFC 5656 section 6.2: the algorithm's name ends with that of the curve. */
static const char *curve_name(const struct pl_type_row *row) { return strrchr(row->ssh, '-') + 1; }

const char *pl_ssh_algorithm(const struct pl_type_row *row, enum pl_scheme scheme)
{
    if (row->family != PL_FAMILY_RSA)
        return row->ssh;
    return pl_scheme_row(pl_scheme_for(row, PL_OP_SIGN, scheme))->ssh;
}

/* ---- Writing --------------------------------------------------------------------------------- */

/* RFC 4251 section 5: no leading zero bytes, except one before a high bit. */
static void write_mpint(struct pl_wr *w, const uint8_t *scalar, size_t n)
{
    for (; n && *scalar == 0; n--)
        scalar++;
    const size_t pad = n && *scalar >= 0x80;
    pl_wr_be32(w, (uint32_t)(pad + n));
    pl_wr_zeros(w, pad);
    pl_wr_bytes(w, pl_span(scalar, n));
}

void pl_ssh_write_key(struct pl_wr *w, const struct pl_type_row *row, const uint8_t *pub)
{
    uint8_t mem[BLOB_MAX];
    struct pl_wr raw = pl_wr_fixed(mem, sizeof(mem));
    pl_wr_vec(w, pl_span_str(row->ssh));
    if (row->family == PL_FAMILY_RSA) {
        const struct pl_rsa_public key = pl_public_to_rsa(row, pub);
        write_mpint(w, key.e.p, key.e.n);
        write_mpint(w, key.n.p, key.n.n);
        return;
    }
    if (row->family == PL_FAMILY_EC)
        pl_wr_vec(w, pl_span_str(curve_name(row)));
    pl_public_to_raw(&raw, row, pub);
    pl_wr_vec(w, pl_wr_span(&raw));
}

void pl_ssh_write_signature(struct pl_wr *w, const struct pl_type_row *row, enum pl_scheme scheme,
                            const uint8_t *signature)
{
    uint8_t mem[BLOB_MAX];
    struct pl_wr value = pl_wr_fixed(mem, sizeof(mem));
    const size_t half = row->signature_n / 2;
    if (row->family == PL_FAMILY_EC) {
        write_mpint(&value, signature, half);
        write_mpint(&value, signature + half, half);
    } else {
        pl_wr_bytes(&value, pl_span(signature, row->signature_n));
    }
    pl_wr_vec(w, pl_span_str(pl_ssh_algorithm(row, scheme)));
    pl_wr_vec(w, pl_wr_span(&value));
}

static void write_scope(struct pl_wr *w, const struct pl_sshsig *s)
{
    pl_wr_vec(w, s->name_space);
    pl_wr_be32(w, 0); /* reserved */
    pl_wr_vec(w, pl_span_str(s->sha512 ? "sha512" : "sha256"));
}

static size_t hash_bytes(const struct pl_sshsig *s)
{
    return s->sha512 ? PL_SHA512_BYTES : PL_SHA256_BYTES;
}

void pl_sshsig_write_signed(struct pl_wr *w, const struct pl_sshsig *s, const uint8_t *hash)
{
    pl_wr_bytes(w, MAGIC);
    write_scope(w, s);
    pl_wr_vec(w, pl_span(hash, hash_bytes(s)));
}

void pl_sshsig_write(struct pl_wr *w, const struct pl_type_row *row, const struct pl_sshsig *s)
{
    uint8_t key_mem[BLOB_MAX], signature_mem[BLOB_MAX], mem[PL_SSHSIG_MAX];
    struct pl_wr key = pl_wr_fixed(key_mem, sizeof(key_mem));
    struct pl_wr signature = pl_wr_fixed(signature_mem, sizeof(signature_mem));
    struct pl_wr blob = pl_wr_fixed(mem, sizeof(mem));
    pl_ssh_write_key(&key, row, s->pub);
    pl_ssh_write_signature(&signature, row, s->scheme, s->signature);
    pl_wr_bytes(&blob, MAGIC);
    pl_wr_be32(&blob, SSHSIG_VERSION);
    pl_wr_vec(&blob, pl_wr_span(&key));
    write_scope(&blob, s);
    pl_wr_vec(&blob, pl_wr_span(&signature));
    PL_ASSERT(!blob.bad);
    pl_wr_pem(w, pl_wr_span(&blob), label);
}

/* ---- Reading --------------------------------------------------------------------------------- */

static struct pl_span read_string(struct pl_rd *r) { return pl_rd_vec(r, PL_SSHSIG_MAX); }

static bool read_scope(struct pl_sshsig *out, struct pl_rd *r)
{
    out->name_space = read_string(r);
    const struct pl_span reserved = read_string(r), hash = read_string(r);
    out->sha512 = pl_span_is(hash, "sha512");
    return reserved.n == 0 && out->name_space.n <= PL_SSH_NAMESPACE_MAX &&
           (out->sha512 || pl_span_is(hash, "sha256"));
}

bool pl_sshsig_read_signed(struct pl_sshsig *out, struct pl_span *out_hash, struct pl_span in)
{
    struct pl_rd r = pl_rd(in);
    if (!pl_span_eq(pl_rd_bytes(&r, MAGIC.n), MAGIC) || !read_scope(out, &r))
        return false;
    *out_hash = read_string(&r);
    return pl_rd_end(&r) == PL_OK && out_hash->n == hash_bytes(out);
}

pl_err pl_ssh_read_key(uint8_t *out, const struct pl_type_row *row, struct pl_span blob)
{
    struct pl_rd r = pl_rd(blob);
    const bool ecdsa = row->family == PL_FAMILY_EC;
    PL_REQUIRE(pl_span_is(read_string(&r), row->ssh), SIGNATURE_SIGNER);
    if (row->family == PL_FAMILY_RSA) {
        const struct pl_span e = read_string(&r), n = read_string(&r);
        PL_REQUIRE(pl_rd_end(&r) == PL_OK, SIGNATURE_FORM);
        PL_REQUIRE(pl_public_from_rsa(out, row, (struct pl_rsa_public){n, e}), SIGNATURE_SIGNER);
        return PL_OK;
    }
    PL_REQUIRE(!ecdsa || pl_span_is(read_string(&r), curve_name(row)), SIGNATURE_FORM);
    PL_REQUIRE(pl_public_from_raw(out, row, read_string(&r)) && pl_rd_end(&r) == PL_OK,
               SIGNATURE_FORM);
    return PL_OK;
}

/* `out` is zeroed. */
static bool read_mpint(uint8_t *out, size_t n, struct pl_rd *r)
{
    struct pl_span v = read_string(r);
    if (v.n == 0 || v.p[0] >= 0x80)
        return false;
    if (v.p[0] == 0)
        v = pl_span_sub(v, 1, v.n - 1);
    if (v.n > n)
        return false;
    memcpy(out + n - v.n, v.p, v.n);
    return true;
}

pl_err pl_ssh_read_signature(struct pl_sshsig *s, const struct pl_type_row *row,
                             struct pl_span blob)
{
    struct pl_rd r = pl_rd(blob);
    uint8_t *out = s->signature;
    const struct pl_span algorithm = read_string(&r);
    if (row->family == PL_FAMILY_RSA &&
        pl_span_is(algorithm, pl_ssh_algorithm(row, PL_SCHEME_PKCS1_SHA512)))
        s->scheme = PL_SCHEME_PKCS1_SHA512;
    PL_REQUIRE(pl_span_is(algorithm, pl_ssh_algorithm(row, s->scheme)), SIGNATURE_FORM);
    struct pl_rd value = pl_rd(read_string(&r));
    const size_t half = row->signature_n / 2;
    if (row->family == PL_FAMILY_EC)
        PL_REQUIRE(read_mpint(out, half, &value) && read_mpint(out + half, half, &value),
                   SIGNATURE_FORM);
    else
        pl_rd_copy(&value, out, row->signature_n);
    PL_REQUIRE(pl_rd_end(&value) == PL_OK && pl_rd_end(&r) == PL_OK, SIGNATURE_FORM);
    return PL_OK;
}

/* Accepts any line length and line ending. */
static pl_err unarmor(struct pl_span *out, uint8_t buffer[static PL_SSHSIG_MAX],
                      struct pl_span text)
{
    const struct pl_span begin = PL_LIT("-----BEGINSSHSIGNATURE-----");
    const struct pl_span end = PL_LIT("-----ENDSSHSIGNATURE-----");
    uint8_t mem[2 * PL_SSHSIG_MAX];
    struct pl_wr w = pl_wr_fixed(mem, sizeof(mem));
    for (size_t i = 0; i < text.n; i++)
        if (text.p[i] > ' ')
            pl_wr_u8(&w, text.p[i]);
    PL_REQUIRE(!w.bad && w.n > begin.n + end.n, SIGNATURE_FORM);
    PL_REQUIRE(pl_span_eq(pl_span(mem, begin.n), begin), SIGNATURE_FORM);
    PL_REQUIRE(pl_span_eq(pl_span(mem + w.n - end.n, end.n), end), SIGNATURE_FORM);
    const struct pl_span base64 = pl_span(mem + begin.n, w.n - begin.n - end.n);
    out->p = buffer;
    PL_REQUIRE(pl_unb64(buffer, PL_SSHSIG_MAX, &out->n, base64) == PL_OK, SIGNATURE_FORM);
    return PL_OK;
}

pl_err pl_sshsig_read(struct pl_sshsig *out, uint8_t buffer[static PL_SSHSIG_MAX],
                      const struct pl_type_row *row, struct pl_span text)
{
    struct pl_span blob;
    *out = (struct pl_sshsig){0};
    PL_TRY(unarmor(&blob, buffer, text));
    struct pl_rd r = pl_rd(blob);
    PL_REQUIRE(pl_span_eq(pl_rd_bytes(&r, MAGIC.n), MAGIC), SIGNATURE_FORM);
    PL_REQUIRE(pl_rd_be32(&r) == SSHSIG_VERSION, SIGNATURE_FORM);
    const struct pl_span key = read_string(&r);
    PL_REQUIRE(read_scope(out, &r), SIGNATURE_FORM);
    const struct pl_span signature = read_string(&r);
    PL_REQUIRE(pl_rd_end(&r) == PL_OK, SIGNATURE_FORM);
    PL_TRY(pl_ssh_read_key(out->pub, row, key));
    return pl_ssh_read_signature(out, row, signature);
}
