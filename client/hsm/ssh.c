#include "client/hsm/ssh.h"

#include <string.h>

enum { SCALAR = 32, SSHSIG_VERSION = 1, BLOB_MAX = 256 };

#define MAGIC PL_LIT("SSHSIG")
static const char label[] = "SSH SIGNATURE";

const char *pl_ssh_algorithm(enum pl_curve curve)
{
    if (curve == PL_CURVE_ED25519)
        return "ssh-ed25519";
    return curve == PL_CURVE_P256 ? "ecdsa-sha2-nistp256" : NULL;
}

/* ---- Writing --------------------------------------------------------------------------------- */

void pl_ssh_write_key(struct pl_wr *w, enum pl_curve curve, const uint8_t *point)
{
    pl_wr_vec(w, pl_span_str(pl_ssh_algorithm(curve)));
    if (curve == PL_CURVE_ED25519) {
        pl_wr_vec(w, pl_span(point, PL_ED25519_PUB_BYTES));
        return;
    }
    pl_wr_vec(w, PL_LIT("nistp256"));
    pl_wr_be32(w, 1 + PL_P256_PUB_BYTES);
    pl_wr_u8(w, 0x04);
    pl_wr_bytes(w, pl_span(point, PL_P256_PUB_BYTES));
}

/* RFC 4251 section 5: no leading zero bytes, except one before a high bit. */
static void write_mpint(struct pl_wr *w, const uint8_t *scalar)
{
    size_t n = SCALAR;
    for (; n && *scalar == 0; n--)
        scalar++;
    const size_t pad = n && *scalar >= 0x80;
    pl_wr_be32(w, (uint32_t)(pad + n));
    pl_wr_zeros(w, pad);
    pl_wr_bytes(w, pl_span(scalar, n));
}

void pl_ssh_write_signature(struct pl_wr *w, enum pl_curve curve, const uint8_t *signature)
{
    uint8_t mem[BLOB_MAX];
    struct pl_wr value = pl_wr_fixed(mem, sizeof(mem));
    if (curve == PL_CURVE_ED25519) {
        pl_wr_bytes(&value, pl_span(signature, PL_ED25519_SIG_BYTES));
    } else {
        write_mpint(&value, signature);
        write_mpint(&value, signature + SCALAR);
    }
    pl_wr_vec(w, pl_span_str(pl_ssh_algorithm(curve)));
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

void pl_sshsig_write(struct pl_wr *w, enum pl_curve curve, const struct pl_sshsig *s)
{
    uint8_t key_mem[BLOB_MAX], signature_mem[BLOB_MAX], mem[PL_SSHSIG_MAX];
    struct pl_wr key = pl_wr_fixed(key_mem, sizeof(key_mem));
    struct pl_wr signature = pl_wr_fixed(signature_mem, sizeof(signature_mem));
    struct pl_wr blob = pl_wr_fixed(mem, sizeof(mem));
    pl_ssh_write_key(&key, curve, s->point);
    pl_ssh_write_signature(&signature, curve, s->signature);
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

static pl_err read_key(uint8_t *out, enum pl_curve curve, struct pl_span blob)
{
    struct pl_rd r = pl_rd(blob);
    const bool ecdsa = curve != PL_CURVE_ED25519;
    PL_REQUIRE(pl_span_is(read_string(&r), pl_ssh_algorithm(curve)), SIGNATURE_SIGNER);
    PL_REQUIRE(!ecdsa || pl_span_is(read_string(&r), "nistp256"), SIGNATURE_FORM);
    struct pl_rd point = pl_rd(read_string(&r));
    PL_REQUIRE(!ecdsa || pl_rd_u8(&point) == 0x04, SIGNATURE_FORM);
    pl_rd_copy(&point, out, ecdsa ? PL_P256_PUB_BYTES : PL_ED25519_PUB_BYTES);
    PL_REQUIRE(pl_rd_end(&point) == PL_OK && pl_rd_end(&r) == PL_OK, SIGNATURE_FORM);
    return PL_OK;
}

/* `out` is zeroed. */
static bool read_mpint(uint8_t *out, struct pl_rd *r)
{
    struct pl_span v = read_string(r);
    if (v.n == 0 || v.p[0] >= 0x80)
        return false;
    if (v.p[0] == 0)
        v = pl_span_sub(v, 1, v.n - 1);
    if (v.n > SCALAR)
        return false;
    memcpy(out + SCALAR - v.n, v.p, v.n);
    return true;
}

static pl_err read_signature(uint8_t *out, enum pl_curve curve, struct pl_span blob)
{
    struct pl_rd r = pl_rd(blob);
    PL_REQUIRE(pl_span_is(read_string(&r), pl_ssh_algorithm(curve)), SIGNATURE_FORM);
    struct pl_rd value = pl_rd(read_string(&r));
    if (curve == PL_CURVE_ED25519)
        pl_rd_copy(&value, out, PL_ED25519_SIG_BYTES);
    else
        PL_REQUIRE(read_mpint(out, &value) && read_mpint(out + SCALAR, &value), SIGNATURE_FORM);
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
                      enum pl_curve curve, struct pl_span text)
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
    PL_TRY(read_key(out->point, curve, key));
    return read_signature(out->signature, curve, signature);
}
