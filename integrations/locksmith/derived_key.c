/* OpenPGP keys made from derived seeds (RFC 4880 sections 5.2.3 and 5.5, RFC 9580 section 5.5.5).
 */
#include "integrations/locksmith/packets.h"
#include "integrations/locksmith/primitives.h"

#include "crypto/crypto.h"

#include <stdio.h>
#include <string.h>

enum {
    CREATED = 1,
    /* A fixed time keeps the key valid whatever the enclave's clock says. */
    SIGNED = 2,
    ECDH = 18,
    EDDSA = 22,
    SHA512 = 10,
    ENCRYPTION_CHILD = 2,
    BODY_MAX = 512,
};
enum { CERTIFY = 0x01, SIGN = 0x02, ENCRYPT = 0x0c, AUTHENTICATE = 0x20 };
enum { POSITIVE_CERTIFICATION = 0x13, SUBKEY_BINDING = 0x18, PRIMARY_BINDING = 0x19 };
enum {
    SUB_CREATED = 2,
    SUB_CIPHERS = 11,
    SUB_ISSUER = 16,
    SUB_HASHES = 21,
    SUB_KEY_FLAGS = 27,
    SUB_FEATURES = 30,
    SUB_EMBEDDED = 32,
    SUB_ISSUER_FINGERPRINT = 33,
};

struct key {
    uint8_t seed[32], fingerprint[PL_PGP_FINGERPRINT_BYTES];
    bool encrypts;
    uint8_t hashed[80]; /* 0x99, a two-byte length, and the public key packet's body */
    size_t hashed_n;
};

static void key_wipe(struct key *k) { pl_wipe(k, sizeof(*k)); }

static void put_mpi(struct pl_wr *w, struct pl_span value)
{
    while (value.n && !value.p[0])
        value = pl_span(value.p + 1, value.n - 1);
    size_t unused = value.n ? (size_t)__builtin_clz(value.p[0]) - 24 : 0;
    pl_wr_be16(w, (uint16_t)(8 * value.n - unused));
    pl_wr_bytes(w, value);
}

static pl_err key_derive(struct key *k, const struct pl_ls_node *account, uint32_t index)
{
    struct pl_ls_node node PL_CLEANUP(pl_ls_node_wipe) = *account;
    uint8_t point[33] = {0x40};
    pl_ls_child(&node, index);
    memcpy(k->seed, node.key, sizeof(k->seed));
    k->encrypts = index == ENCRYPTION_CHILD;
    PL_TRY(k->encrypts ? pl_ls_x25519_public(point + 1, k->seed)
                       : pl_ed25519_public(point + 1, k->seed));
    struct pl_wr w = pl_wr_fixed(k->hashed, sizeof(k->hashed));
    pl_wr_bytes(&w, PL_LIT("\x99\0\0\x04"));
    pl_wr_be32(&w, CREATED);
    pl_wr_u8(&w, k->encrypts ? ECDH : EDDSA);
    pl_wr_bytes(&w, k->encrypts ? PL_LIT("\x0a\x2b\x06\x01\x04\x01\x97\x55\x01\x05\x01")
                                : PL_LIT("\x09\x2b\x06\x01\x04\x01\xda\x47\x0f\x01"));
    put_mpi(&w, PL_ARR(point));
    if (k->encrypts)
        pl_wr_bytes(&w, PL_LIT("\x03\x01\x08\x07")); /* KDF: SHA-256, AES-128 key wrap */
    PL_TRY(pl_wr_end(&w));
    k->hashed_n = w.n;
    k->hashed[2] = (uint8_t)(w.n - 3);
    return pl_ls_sha1(k->fingerprint, pl_wr_span(&w));
}

/* An X25519 secret is stored clamped and in reverse byte order. */
static void put_secret(struct pl_wr *w, const struct key *k)
{
    uint8_t scalar[32];
    unsigned checksum = 0;
    for (size_t i = 0; i < sizeof(scalar); i++)
        scalar[i] = k->seed[k->encrypts ? sizeof(scalar) - 1 - i : i];
    if (k->encrypts) {
        scalar[0] = (scalar[0] & 0x7f) | 0x40;
        scalar[31] &= 0xf8;
    }
    pl_wr_u8(w, 0); /* not protected */
    size_t from = w->n;
    put_mpi(w, PL_ARR(scalar));
    for (size_t i = from; i < w->n; i++)
        checksum += w->p[i];
    pl_wr_be16(w, (uint16_t)checksum);
    pl_wipe(scalar, sizeof(scalar));
}

static void put_key(struct pl_wr *out, const struct key *k, enum pl_pgp_tag tag)
{
    uint8_t body[BODY_MAX];
    struct pl_wr w = pl_wr_fixed(body, sizeof(body));
    pl_wr_bytes(&w, pl_span(k->hashed + 3, k->hashed_n - 3));
    if (tag == PL_PGP_SECRET_KEY || tag == PL_PGP_SECRET_SUBKEY)
        put_secret(&w, k);
    pl_pgp_put_packet(out, tag, pl_wr_span(&w));
    pl_wipe(body, sizeof(body));
}

static void put_subpacket(struct pl_wr *w, uint8_t type, struct pl_span value)
{
    PL_ASSERT(value.n < 191);
    pl_wr_u8(w, (uint8_t)(value.n + 1));
    pl_wr_u8(w, type);
    pl_wr_bytes(w, value);
}

/* What a self-signature covers. */
struct binding {
    uint8_t type;
    const struct key *primary;
    struct pl_span subject;    /* the user id or subkey, as it is hashed */
    struct pl_span subpackets; /* besides creation time and issuer */
};

/* Writes the body of a signature packet into the empty writer `w`. */
static pl_err sign(struct pl_wr *w, const struct key *signer, const struct binding *b)
{
    uint8_t issuer[1 + PL_PGP_FINGERPRINT_BYTES] = {4}, digest[64], signature[64];
    const uint8_t head[] = {4, b->type, EDDSA, SHA512}, when[] = {0, 0, 0, SIGNED};
    memcpy(issuer + 1, signer->fingerprint, PL_PGP_FINGERPRINT_BYTES);
    pl_wr_bytes(w, PL_ARR(head));
    pl_wr_be16(w, (uint16_t)(2 + sizeof(when) + 2 + sizeof(issuer) + b->subpackets.n));
    put_subpacket(w, SUB_CREATED, PL_ARR(when));
    put_subpacket(w, SUB_ISSUER_FINGERPRINT, PL_ARR(issuer));
    pl_wr_bytes(w, b->subpackets);
    const uint8_t trailer[] = {4, 0xff, 0, 0, (uint8_t)(w->n >> 8), (uint8_t)w->n};
    const struct pl_span parts[] = {pl_span(b->primary->hashed, b->primary->hashed_n), b->subject,
                                    pl_wr_span(w), PL_ARR(trailer)};
    pl_ls_sha512(digest, parts, 4);
    PL_TRY(pl_ed25519_sign(signature, signer->seed, PL_ARR(digest)));
    pl_wr_be16(w, 2 + PL_PGP_KEY_ID_BYTES);
    put_subpacket(w, SUB_ISSUER,
                  pl_span(issuer + sizeof(issuer) - PL_PGP_KEY_ID_BYTES, PL_PGP_KEY_ID_BYTES));
    pl_wr_bytes(w, pl_span(digest, 2));
    put_mpi(w, pl_span(signature, 32));
    put_mpi(w, pl_span(signature + 32, 32));
    return pl_wr_end(w);
}

static pl_err put_binding(struct pl_wr *out, const struct binding *b)
{
    uint8_t body[BODY_MAX];
    struct pl_wr w = pl_wr_fixed(body, sizeof(body));
    PL_TRY(sign(&w, b->primary, b));
    pl_pgp_put_packet(out, PL_PGP_SIGNATURE, pl_wr_span(&w));
    return PL_OK;
}

static pl_err put_user_id(struct pl_wr *out, const struct key *primary, const char *name,
                          uint8_t flags)
{
    uint8_t subject_bytes[64], subpacket_bytes[32];
    struct pl_wr subject = pl_wr_fixed(subject_bytes, sizeof(subject_bytes));
    struct pl_wr subpackets = pl_wr_fixed(subpacket_bytes, sizeof(subpacket_bytes));
    pl_wr_u8(&subject, 0xb4);
    pl_wr_vec(&subject, pl_span_str(name));
    put_subpacket(&subpackets, SUB_KEY_FLAGS, pl_span(&flags, 1));
    put_subpacket(&subpackets, SUB_CIPHERS, PL_LIT("\x09\x07")); /* AES-256, AES-128 */
    put_subpacket(&subpackets, SUB_HASHES, PL_LIT("\x0a\x08"));  /* SHA-512, SHA-256 */
    put_subpacket(&subpackets, SUB_FEATURES, PL_LIT("\x01"));    /* SEIPD version 1 */
    pl_pgp_put_packet(out, PL_PGP_USER_ID, pl_span_str(name));
    return put_binding(out, &(struct binding){POSITIVE_CERTIFICATION, primary, pl_wr_span(&subject),
                                              pl_wr_span(&subpackets)});
}

static pl_err put_subkey(struct pl_wr *out, const struct key *primary, const struct key *subkey,
                         uint8_t flags, bool secret)
{
    uint8_t subpacket_bytes[BODY_MAX], back_bytes[BODY_MAX];
    struct pl_wr subpackets = pl_wr_fixed(subpacket_bytes, sizeof(subpacket_bytes));
    struct binding b = {PRIMARY_BINDING, primary, pl_span(subkey->hashed, subkey->hashed_n), {0}};
    put_subpacket(&subpackets, SUB_KEY_FLAGS, pl_span(&flags, 1));
    if (!subkey->encrypts) {
        struct pl_wr back = pl_wr_fixed(back_bytes, sizeof(back_bytes));
        PL_TRY(sign(&back, subkey, &b));
        put_subpacket(&subpackets, SUB_EMBEDDED, pl_wr_span(&back));
    }
    put_key(out, subkey, secret ? PL_PGP_SECRET_SUBKEY : PL_PGP_PUBLIC_SUBKEY);
    b.type = SUBKEY_BINDING;
    b.subpackets = pl_wr_span(&subpackets);
    return put_binding(out, &b);
}

pl_err pl_pgp_derived_key(struct pl_wr *out, const struct pl_ls_node *account,
                          enum pl_pgp_role role, bool secret)
{
    static const uint8_t flags[] = {CERTIFY, SIGN, ENCRYPT, AUTHENTICATE};
    struct key primary PL_CLEANUP(key_wipe) = {0}, subkey PL_CLEANUP(key_wipe) = {0};
    bool quorum = role == PL_PGP_QUORUM_KEY;
    PL_TRY(key_derive(&primary, account, 0));
    put_key(out, &primary, secret ? PL_PGP_SECRET_KEY : PL_PGP_PUBLIC_KEY);
    PL_TRY(put_user_id(out, &primary, quorum ? "Pleiad quorum key" : "keyfork-sss",
                       quorum ? CERTIFY : CERTIFY | SIGN));
    for (uint32_t i = 1; quorum && i < sizeof(flags); i++) {
        PL_TRY(key_derive(&subkey, account, i));
        PL_TRY(put_subkey(out, &primary, &subkey, flags[i], secret));
    }
    return pl_wr_end(out);
}

pl_err pl_pgp_derived_fingerprint(char out[static PL_PGP_FINGERPRINT_TEXT],
                                  const struct pl_ls_node *account, uint32_t index)
{
    struct key k PL_CLEANUP(key_wipe) = {0};
    PL_TRY(key_derive(&k, account, index));
    for (size_t i = 0; i < sizeof(k.fingerprint); i++)
        snprintf(out + 2 * i, 3, "%02X", k.fingerprint[i]);
    return PL_OK;
}
