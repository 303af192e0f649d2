#include "tools/openpgp/packets.h"

#include <string.h>

enum { VERSION = 4, PACKET_MAX = 2048, ARMOR_BYTES_IN_LINE = 48 };
enum { TAG_SIGNATURE = 2, TAG_KEY = 6, TAG_USER_ID = 13 };
enum { RSA = 1, ECDSA = 19, EDDSA = 22, SHA256 = 8, SHA384 = 9, SHA512 = 10 };
enum { CREATED = 2, ISSUER = 16, HASHES = 21, KEY_FLAGS = 27, ISSUER_FINGERPRINT = 33 };
enum { KEY_ID_BYTES = 8 };

static uint8_t algorithm_of(const struct pl_type_row *row)
{
    return row->family == PL_FAMILY_RSA ? RSA : row->family == PL_FAMILY_EC ? ECDSA : EDDSA;
}

static void put_mpi(struct pl_wr *w, struct pl_span number)
{
    while (number.n && number.p[0] == 0)
        number = pl_span_sub(number, 1, number.n - 1);
    pl_wr_be16(w,
               number.n ? (uint16_t)(8 * number.n + 24 - (size_t)__builtin_clz(number.p[0])) : 0);
    pl_wr_bytes(w, number);
}

/* Section 4.2.2, with two bytes of length. A key is hashed in this form too. */
static void put_packet(struct pl_wr *w, unsigned tag, struct pl_span body)
{
    pl_wr_u8(w, (uint8_t)(0x81 | tag << 2));
    pl_wr_be16(w, (uint16_t)body.n);
    pl_wr_bytes(w, body);
}

static void put_subpacket(struct pl_wr *w, uint8_t type, struct pl_span body)
{
    pl_wr_u8(w, (uint8_t)(1 + body.n));
    pl_wr_u8(w, type);
    pl_wr_bytes(w, body);
}

/* Section 5.5.5. An identifier is written as its length and its contents. */
static pl_err put_key(struct pl_wr *w, const struct pl_type_row *row, struct pl_span raw,
                      uint32_t created_s)
{
    uint8_t pub[PL_KEY_PUBLIC_MAX] = {0x40}; /* the prefix of a native point */
    pl_wr_u8(w, VERSION);
    pl_wr_be32(w, created_s);
    pl_wr_u8(w, algorithm_of(row));
    if (row->family == PL_FAMILY_RSA) {
        PL_REQUIRE(pl_public_from_raw(pub, row, raw), VAULT_ANSWER);
        put_mpi(w, pl_public_to_rsa(row, pub).n);
        put_mpi(w, pl_public_to_rsa(row, pub).e);
    } else if (row->family == PL_FAMILY_EC) {
        pl_wr_bytes(w, pl_span_sub(pl_type_oid(row), 1, pl_type_oid(row).n - 1));
        put_mpi(w, raw);
    } else {
        PL_REQUIRE(pl_public_from_raw(pub + 1, row, raw), VAULT_ANSWER);
        pl_wr_bytes(w, PL_LIT("\x09\x2b\x06\x01\x04\x01\xda\x47\x0f\x01"));
        put_mpi(w, pl_span(pub, 1 + raw.n));
    }
    return pl_wr_end(w);
}

pl_err openpgp_begin(struct openpgp *s, const struct pl_type_row *row, struct pl_span raw,
                     uint32_t created_s)
{
    struct pl_crypto *c PL_CLEANUP(pl_crypto_cleanup) = NULL;
    struct pl_wr packet PL_CLEANUP(pl_wr_free) = pl_wr_heap(PACKET_MAX);
    *s = (struct openpgp){.row = row,
                          .created_s = created_s,
                          .key = pl_wr_heap(PACKET_MAX),
                          .hashed = pl_wr_heap(PACKET_MAX),
                          .digest_n = row->digest_n ? row->digest_n : PL_SHA256_BYTES};
    PL_REQUIRE(pl_type_has(row, PL_OP_SIGN) && row->family != PL_FAMILY_ML_DSA &&
                   !pl_span_is(pl_span_str(row->curve), "secp256k1"),
               FORMAT_TYPE);
    PL_TRY(put_key(&s->key, row, raw, created_s));
    put_packet(&packet, TAG_KEY, pl_wr_span(&s->key));
    PL_TRY(pl_wr_end(&packet));
    PL_TRY(pl_crypto_new(&c));
    const struct pl_span whole = pl_wr_span(&packet);
    PL_TRY(pl_insecure_sha1(c, s->fingerprint, &whole, 1));
    return pl_sha2_new(&s->hash, s->digest_n);
}

/* Section 5.2.4. */
pl_err openpgp_hash_user_id(struct openpgp *s, struct pl_span user_id)
{
    struct pl_wr w PL_CLEANUP(pl_wr_free) = pl_wr_heap(PACKET_MAX + user_id.n);
    put_packet(&w, TAG_KEY, pl_wr_span(&s->key));
    pl_wr_u8(&w, 0xb4);
    pl_wr_vec(&w, user_id);
    PL_TRY(pl_wr_end(&w));
    return pl_hash_update(s->hash, pl_wr_span(&w));
}

static void put_subpackets(struct pl_wr *w, const struct openpgp *s, enum openpgp_kind kind,
                           uint32_t time_s)
{
    static const uint8_t certifies_and_signs[] = {0x03}, hashes[] = {SHA512, SHA384, SHA256};
    uint8_t when[4] = {0}, issuer[1 + PL_SHA1_BYTES] = {VERSION};
    struct pl_wr number = pl_wr_fixed(when, sizeof(when));
    pl_wr_be32(&number, time_s);
    memcpy(issuer + 1, s->fingerprint, PL_SHA1_BYTES);
    put_subpacket(w, CREATED, PL_ARR(when));
    put_subpacket(w, ISSUER_FINGERPRINT, PL_ARR(issuer));
    if (kind == OPENPGP_USER_ID) {
        put_subpacket(w, KEY_FLAGS, PL_ARR(certifies_and_signs));
        put_subpacket(w, HASHES, PL_ARR(hashes));
    }
}

pl_err openpgp_digest(struct openpgp *s, enum openpgp_kind kind, uint32_t time_s)
{
    uint8_t mem[64] = {0}, end[6] = {0};
    struct pl_wr subpackets = pl_wr_fixed(mem, sizeof(mem)),
                 trailer = pl_wr_fixed(end, sizeof(end));
    put_subpackets(&subpackets, s, kind, time_s);
    pl_wr_u8(&s->hashed, VERSION);
    pl_wr_u8(&s->hashed, (uint8_t)kind);
    pl_wr_u8(&s->hashed, algorithm_of(s->row));
    pl_wr_u8(&s->hashed, s->digest_n == PL_SHA256_BYTES ? SHA256 : SHA384);
    pl_wr_be16(&s->hashed, (uint16_t)subpackets.n);
    pl_wr_bytes(&s->hashed, pl_wr_span(&subpackets));
    pl_wr_u8(&trailer, VERSION);
    pl_wr_u8(&trailer, 0xff);
    pl_wr_be32(&trailer, (uint32_t)s->hashed.n);
    PL_TRY(pl_wr_end(&s->hashed));
    PL_TRY(pl_hash_update(s->hash, pl_wr_span(&s->hashed)));
    PL_TRY(pl_hash_update(s->hash, PL_ARR(end)));
    return pl_hash_final(s->hash, s->digest);
}

void openpgp_write_key(struct pl_wr *out, const struct openpgp *s, struct pl_span user_id)
{
    put_packet(out, TAG_KEY, pl_wr_span(&s->key));
    put_packet(out, TAG_USER_ID, user_id);
}

void openpgp_write_signature(struct pl_wr *out, const struct openpgp *s, struct pl_span raw)
{
    uint8_t mem[PACKET_MAX];
    struct pl_wr body = pl_wr_fixed(mem, sizeof(mem));
    const size_t first = s->row->family == PL_FAMILY_RSA ? raw.n : raw.n / 2;
    pl_wr_bytes(&body, pl_wr_span(&s->hashed));
    pl_wr_be16(&body, 2 + KEY_ID_BYTES);
    put_subpacket(&body, ISSUER,
                  pl_span(s->fingerprint + PL_SHA1_BYTES - KEY_ID_BYTES, KEY_ID_BYTES));
    pl_wr_bytes(&body, pl_span(s->digest, 2));
    put_mpi(&body, pl_span_sub(raw, 0, first));
    if (first < raw.n)
        put_mpi(&body, pl_span_sub(raw, first, raw.n - first));
    put_packet(out, TAG_SIGNATURE, pl_wr_span(&body));
}

/* Section 6.1. GnuPG misreads some armor that lacks this optional checksum. */
static uint32_t crc24(struct pl_span bytes)
{
    uint32_t crc = 0xb704ce;
    for (size_t i = 0; i < bytes.n; i++) {
        crc ^= (uint32_t)bytes.p[i] << 16;
        for (unsigned bit = 0; bit < 8; bit++)
            crc = crc << 1 ^ (crc & 0x800000 ? 0x1864cfb : 0);
    }
    return crc;
}

void openpgp_armor(struct pl_wr *out, const char *label, struct pl_span packets)
{
    const uint32_t crc = crc24(packets);
    const uint8_t checksum[] = {(uint8_t)(crc >> 16), (uint8_t)(crc >> 8), (uint8_t)crc};
    pl_wr_str(out, "-----BEGIN PGP ");
    pl_wr_str(out, label);
    pl_wr_str(out, "-----\n\n");
    for (size_t at = 0; at < packets.n; at += ARMOR_BYTES_IN_LINE) {
        const size_t left = packets.n - at;
        pl_wr_b64(
            out, pl_span_sub(packets, at, left < ARMOR_BYTES_IN_LINE ? left : ARMOR_BYTES_IN_LINE));
        pl_wr_u8(out, '\n');
    }
    pl_wr_u8(out, '=');
    pl_wr_b64(out, PL_ARR(checksum));
    pl_wr_str(out, "\n-----END PGP ");
    pl_wr_str(out, label);
    pl_wr_str(out, "-----\n");
}

void openpgp_free(struct openpgp *s)
{
    pl_wr_free(&s->key);
    pl_wr_free(&s->hashed);
    pl_hash_free(s->hash);
}
