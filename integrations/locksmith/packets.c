#include "integrations/locksmith/packets.h"
#include "integrations/locksmith/primitives.h"

#include <stdio.h>
#include <string.h>

enum { PKESK_HEAD = 1 + PL_PGP_KEY_ID_BYTES + 1, RECIPIENTS_MAX = 4096 };

/* RFC 4880 section 4.2.2. */
static size_t new_length(struct pl_rd *r, bool *partial)
{
    unsigned first = pl_rd_u8(r);
    *partial = first >= 224 && first < 255;
    if (first < 192)
        return first;
    if (first < 224)
        return ((size_t)(first - 192) << 8) + pl_rd_u8(r) + 192;
    return *partial ? (size_t)1 << (first & 31) : pl_rd_be32(r);
}

/* RFC 4880 section 4.2.1. */
static size_t old_length(struct pl_rd *r, unsigned type)
{
    if (type == 0)
        return pl_rd_u8(r);
    if (type == 1)
        return pl_rd_be16(r);
    return type == 2 ? pl_rd_be32(r) : pl_rd_left(r);
}

pl_err pl_pgp_packet(struct pl_pgp_packet *out, struct pl_span *rest)
{
    struct pl_rd r = pl_rd(*rest);
    unsigned head = pl_rd_u8(&r);
    bool partial = false, is_new = head & 0x40;
    PL_LS_REQUIRE(head & 0x80, PGP_FORMAT, "a packet is missing or has no valid header");
    out->tag = is_new ? head & 0x3f : head >> 2 & 0x0f;
    size_t n = is_new ? new_length(&r, &partial) : old_length(&r, head & 3);
    out->body = pl_rd_bytes(&r, n);
    while (partial && !r.bad) {
        n = new_length(&r, &partial);
        (void)pl_rd_bytes(&r, n);
    }
    PL_LS_REQUIRE(!r.bad, PGP_FORMAT, "a packet is truncated; copy the whole file");
    out->whole = pl_span(rest->p, rest->n - pl_rd_left(&r));
    *rest = pl_span(rest->p + out->whole.n, rest->n - out->whole.n);
    return PL_OK;
}

static void put_header(struct pl_wr *out, enum pl_pgp_tag tag, size_t n)
{
    pl_wr_u8(out, (uint8_t)(0xc0 | tag));
    if (n < 192) {
        pl_wr_u8(out, (uint8_t)n);
    } else if (n < 8384) {
        pl_wr_be16(out, (uint16_t)(0xc000 + n - 192));
    } else {
        pl_wr_u8(out, 0xff);
        pl_wr_be32(out, (uint32_t)n);
    }
}

void pl_pgp_put_packet(struct pl_wr *out, enum pl_pgp_tag tag, struct pl_span body)
{
    put_header(out, tag, body.n);
    pl_wr_bytes(out, body);
}

pl_err pl_pgp_next_cert(struct pl_span *out, struct pl_span *rest)
{
    *out = pl_span(rest->p, 0);
    do {
        struct pl_pgp_packet p;
        struct pl_span after = *rest;
        PL_TRY(pl_pgp_packet(&p, &after));
        if (out->n && (p.tag == PL_PGP_PUBLIC_KEY || p.tag == PL_PGP_SECRET_KEY))
            break;
        PL_LS_REQUIRE(p.tag != PL_PGP_SECRET_KEY && p.tag != PL_PGP_SECRET_SUBKEY, HOLDER_CERT,
                      "it contains a secret key; export public keys with `gpg --export --armor`");
        PL_LS_REQUIRE(out->n || p.tag == PL_PGP_PUBLIC_KEY, PGP_FORMAT,
                      "it does not begin with a public key; use `gpg --export --armor`");
        out->n += p.whole.n;
        *rest = after;
    } while (rest->n);
    return PL_OK;
}

bool pl_pgp_fingerprint(uint8_t out[static PL_PGP_FINGERPRINT_BYTES], struct pl_span key)
{
    struct pl_wr framed PL_CLEANUP(pl_wr_free) = pl_wr_heap(UINT16_MAX);
    pl_wr_u8(&framed, 0x99);
    pl_wr_be16(&framed, (uint16_t)key.n);
    pl_wr_bytes(&framed, key);
    return !framed.bad && pl_ls_sha1(out, pl_wr_span(&framed)) == PL_OK;
}

pl_err pl_pgp_find_cert(struct pl_span *out, struct pl_span keyring, const char *fingerprint)
{
    uint8_t bytes[PL_PGP_FINGERPRINT_BYTES];
    char hex[PL_PGP_FINGERPRINT_TEXT];
    while (keyring.n) {
        struct pl_pgp_packet primary;
        PL_TRY(pl_pgp_next_cert(out, &keyring));
        struct pl_span packets = *out;
        PL_TRY(pl_pgp_packet(&primary, &packets));
        if (!pl_pgp_fingerprint(bytes, primary.body))
            continue;
        pl_hex(hex, PL_ARR(bytes));
        if (strcasecmp(hex, fingerprint) == 0)
            return PL_OK;
    }
    *out = pl_span(NULL, 0);
    return PL_OK;
}

pl_err pl_pgp_next_message(struct pl_span *out, struct pl_span *rest)
{
    struct pl_pgp_packet p;
    *out = pl_span(rest->p, 0);
    do {
        PL_TRY(pl_pgp_packet(&p, rest));
        PL_LS_REQUIRE(p.tag == PL_PGP_PKESK || (p.tag == PL_PGP_SEIPD && out->n), PGP_FORMAT,
                      "expected a message encrypted to a public key, found a packet of type %u",
                      p.tag);
        out->n += p.whole.n;
    } while (p.tag == PL_PGP_PKESK);
    return PL_OK;
}

/* Decodes the block whose BEGIN line has just been removed from *rest. The checksum is ignored,
 * as RFC 9580 section 6.1 requires. */
static pl_err decode_block(struct pl_wr *out, struct pl_span *rest, size_t *line_number)
{
    struct pl_wr digits PL_CLEANUP(pl_wr_free) = pl_wr_heap(rest->n + 1);
    size_t begin = *line_number, n = 0;
    for (;;) {
        PL_LS_REQUIRE(rest->n, PGP_FORMAT, "the armor that begins in line %zu has no END line",
                      begin);
        struct pl_span line = pl_ls_trim(pl_ls_line(rest));
        ++*line_number;
        if (pl_ls_skip(&line, "-----END PGP "))
            break;
        bool header = !digits.n && line.n && memchr(line.p, ':', line.n);
        bool checksum = line.n == 5 && line.p[0] == '=';
        if (!header && !checksum)
            pl_wr_bytes(&digits, line);
    }
    uint8_t *room = digits.n ? pl_wr_take(out, digits.n) : NULL;
    PL_LS_REQUIRE(room && pl_unb64(room, digits.n, &n, pl_wr_span(&digits)) == PL_OK, PGP_FORMAT,
                  "the armor that begins in line %zu is damaged; export or copy it again", begin);
    out->n -= digits.n - n;
    return PL_OK;
}

/* An armor copied from a web page may have no-break spaces. */
static void put_with_plain_spaces(struct pl_wr *out, struct pl_span in)
{
    while (in.n) {
        if (pl_ls_skip(&in, "\xc2\xa0")) {
            pl_wr_u8(out, ' ');
        } else {
            pl_wr_u8(out, in.p[0]);
            in = pl_span(in.p + 1, in.n - 1);
        }
    }
}

pl_err pl_pgp_dearmor(struct pl_wr *out, struct pl_span in)
{
    struct pl_wr text PL_CLEANUP(pl_wr_free) = pl_wr_heap(in.n + 1);
    *out = pl_wr_heap(in.n + 1);
    if (in.n && (in.p[0] & 0x80) && !pl_utf8_ok(in)) {
        pl_wr_bytes(out, in);
        return pl_wr_end(out);
    }
    put_with_plain_spaces(&text, in);
    PL_TRY(pl_wr_end(&text));
    in = pl_wr_span(&text);
    for (size_t line_number = 0; in.n;) {
        struct pl_span line = pl_ls_trim(pl_ls_line(&in));
        line_number++;
        (void)pl_ls_skip(&line, "\xef\xbb\xbf"); /* left by concatenating files */
        PL_LS_REQUIRE(!line.n || !memchr(line.p, 0, line.n), PGP_FORMAT,
                      "line %zu holds binary data; export every key with --armor", line_number);
        if (pl_ls_skip(&line, "-----BEGIN PGP "))
            PL_TRY(decode_block(out, &in, &line_number));
        else
            PL_LS_REQUIRE(!line.n || !memmem(line.p, line.n, "-----END PGP ", 13), PGP_FORMAT,
                          "the armor that ends in line %zu has no BEGIN line", line_number);
    }
    PL_LS_REQUIRE(out->n, PGP_FORMAT, "there is no -----BEGIN PGP line");
    return PL_OK;
}

static bool is_v3_pkesk(const struct pl_pgp_packet *p)
{
    return p->tag == PL_PGP_PKESK && p->body.n > PKESK_HEAD && p->body.p[0] == 3;
}

static void put_pkesk(struct pl_wr *out, struct pl_span body, const uint8_t *key_id)
{
    put_header(out, PL_PGP_PKESK, body.n);
    pl_wr_u8(out, 3);
    pl_wr_bytes(out, pl_span(key_id, PL_PGP_KEY_ID_BYTES));
    pl_wr_bytes(out, pl_span_sub(body, PKESK_HEAD - 1, body.n - (PKESK_HEAD - 1)));
}

pl_err pl_pgp_hide_recipients(struct pl_wr *out, struct pl_span message)
{
    static const uint8_t anonymous[PL_PGP_KEY_ID_BYTES];
    while (message.n) {
        struct pl_pgp_packet p;
        PL_TRY(pl_pgp_packet(&p, &message));
        if (is_v3_pkesk(&p))
            put_pkesk(out, p.body, anonymous);
        else
            pl_wr_bytes(out, p.whole);
    }
    return pl_wr_end(out);
}

static pl_err name_packets(struct pl_wr *out, struct pl_span packets,
                           const struct pl_pgp_key_id *keys, size_t n)
{
    while (packets.n) {
        struct pl_pgp_packet p;
        PL_TRY(pl_pgp_packet(&p, &packets));
        if (!is_v3_pkesk(&p) || !pl_span_zero(pl_span_sub(p.body, 1, PL_PGP_KEY_ID_BYTES))) {
            pl_wr_bytes(out, p.whole);
            continue;
        }
        for (size_t i = 0; i < n; i++)
            if (keys[i].algorithm == p.body.p[PKESK_HEAD - 1])
                put_pkesk(out, p.body, keys[i].id);
    }
    return PL_OK;
}

pl_err pl_pgp_name_recipients(struct pl_wr *out, struct pl_span message,
                              const struct pl_pgp_key_id *keys, size_t n, size_t first)
{
    struct pl_span rest = message;
    size_t split = 0, end = 0;
    for (size_t count = 0; rest.n; count++) {
        struct pl_pgp_packet p;
        PL_TRY(pl_pgp_packet(&p, &rest));
        if (p.tag != PL_PGP_PKESK)
            break;
        PL_LS_REQUIRE(count < RECIPIENTS_MAX, PGP_FORMAT, "it has too many recipients");
        if (count == first)
            split = end;
        end += p.whole.n;
    }
    PL_TRY(name_packets(out, pl_span_sub(message, split, end - split), keys, n));
    PL_TRY(name_packets(out, pl_span_sub(message, 0, split), keys, n));
    pl_wr_bytes(out, pl_span_sub(message, end, message.n - end));
    return pl_wr_end(out);
}

/* RFC 4880 section 5.2.3. */
struct signature {
    struct pl_span signed_part, hashed, unhashed, values;
};
enum { CREATED_SUBPACKET = 2, ISSUER_SUBPACKET = 16, ISSUER_FINGERPRINT_SUBPACKET = 33 };

static pl_err parse_signature(struct signature *out, struct pl_span in)
{
    struct pl_pgp_packet p;
    PL_TRY(pl_pgp_packet(&p, &in));
    struct pl_rd r = pl_rd(p.body);
    unsigned version = pl_rd_u8(&r), type = pl_rd_u8(&r);
    (void)pl_rd_be16(&r); /* the algorithms */
    out->hashed = pl_rd_bytes(&r, pl_rd_be16(&r));
    out->signed_part = pl_span(p.body.p, p.body.n - pl_rd_left(&r));
    out->unhashed = pl_rd_bytes(&r, pl_rd_be16(&r));
    out->values = pl_rd_bytes(&r, pl_rd_left(&r));
    PL_LS_REQUIRE(p.tag == PL_PGP_SIGNATURE && !in.n && !r.bad && version == 4 && type <= 1,
                  PGP_FORMAT, "expected exactly one version 4 signature of a document");
    return PL_OK;
}

struct pl_span pl_pgp_subpacket(struct pl_span area, unsigned type)
{
    struct pl_span found = {0};
    for (struct pl_rd r = pl_rd(area); !r.bad && pl_rd_left(&r);) {
        size_t n = pl_rd_u8(&r);
        if (n >= 192)
            n = n == 255 ? pl_rd_be32(&r) : ((n - 192) << 8) + pl_rd_u8(&r) + 192;
        struct pl_span body = pl_rd_bytes(&r, n);
        if (!r.bad && n > 0 && (body.p[0] & 0x7fu) == type)
            found = pl_span(body.p + 1, n - 1);
    }
    return found;
}

pl_err pl_pgp_issuer(struct pl_pgp_issuer *out, struct pl_span signature)
{
    struct signature s;
    *out = (struct pl_pgp_issuer){0};
    PL_TRY(parse_signature(&s, signature));
    struct pl_rd created = pl_rd(pl_pgp_subpacket(s.hashed, CREATED_SUBPACKET));
    out->created_s = pl_rd_be32(&created);
    struct pl_span id = pl_pgp_subpacket(s.hashed, ISSUER_FINGERPRINT_SUBPACKET);
    if (!id.n)
        id = pl_pgp_subpacket(s.hashed, ISSUER_SUBPACKET);
    out->is_signed = id.n > 0;
    if (!id.n)
        id = pl_pgp_subpacket(s.unhashed, ISSUER_SUBPACKET);
    for (size_t i = 0; id.n >= PL_PGP_KEY_ID_BYTES && i < PL_PGP_KEY_ID_BYTES; i++)
        snprintf(out->key_id + 2 * i, 3, "%02X", id.p[id.n - PL_PGP_KEY_ID_BYTES + i]);
    return PL_OK;
}

pl_err pl_pgp_set_issuer(struct pl_wr *out, struct pl_span signature,
                         const struct pl_pgp_key_id *key)
{
    struct signature s;
    PL_TRY(parse_signature(&s, signature));
    put_header(out, PL_PGP_SIGNATURE, s.signed_part.n + 4 + PL_PGP_KEY_ID_BYTES + s.values.n);
    pl_wr_bytes(out, s.signed_part);
    pl_wr_be16(out, 2 + PL_PGP_KEY_ID_BYTES);
    pl_wr_u8(out, 1 + PL_PGP_KEY_ID_BYTES);
    pl_wr_u8(out, ISSUER_SUBPACKET);
    pl_wr_bytes(out, PL_ARR(key->id));
    pl_wr_bytes(out, s.values);
    return pl_wr_end(out);
}

enum { EDDSA = 22, HASH_SHA256 = 8, HASH_SHA512 = 10, ED25519_BYTES = 32 };

static bool has_key_id(struct pl_span key_packet, const struct pl_pgp_key_id *key)
{
    uint8_t fingerprint[PL_PGP_FINGERPRINT_BYTES];
    return pl_pgp_fingerprint(fingerprint, key_packet) &&
           memcmp(fingerprint + sizeof(fingerprint) - sizeof(key->id), key->id, sizeof(key->id)) ==
               0;
}

/* The point follows the version, the time, and the algorithm with its curve. Empty if absent. */
static struct pl_span ed25519_point(struct pl_span cert, const struct pl_pgp_key_id *key)
{
    const struct pl_span curve = PL_LIT("\x16\x09\x2b\x06\x01\x04\x01\xda\x47\x0f\x01\x01\x07\x40");
    const size_t curve_at = 5, point_at = curve_at + curve.n;
    for (struct pl_pgp_packet p; cert.n && pl_pgp_packet(&p, &cert) == PL_OK;)
        if ((p.tag == PL_PGP_PUBLIC_KEY || p.tag == PL_PGP_PUBLIC_SUBKEY) &&
            p.body.n == point_at + ED25519_BYTES &&
            pl_span_eq(pl_span_sub(p.body, curve_at, curve.n), curve) && has_key_id(p.body, key))
            return pl_span_sub(p.body, point_at, ED25519_BYTES);
    return pl_span(NULL, 0);
}

/* RFC 4880, section 5.2.4. R and S are integers, from which leading zeros are removed. */
bool pl_pgp_ed25519_verifies(struct pl_span cert, const struct pl_pgp_key_id *key,
                             struct pl_span data, struct pl_span signature)
{
    const struct pl_span point = ed25519_point(cert, key);
    uint8_t trailer[6], digest[64], raw[2 * ED25519_BYTES] = {0};
    struct pl_wr w = pl_wr_fixed(trailer, sizeof(trailer));
    struct signature s;
    if (!point.n || parse_signature(&s, signature) != PL_OK)
        return false;
    const uint8_t type = s.signed_part.p[1], hash = s.signed_part.p[3];
    if (type != 0 || s.signed_part.p[2] != EDDSA || (hash != HASH_SHA256 && hash != HASH_SHA512))
        return false;
    pl_wr_be16(&w, 0x04ff);
    pl_wr_be32(&w, (uint32_t)s.signed_part.n);
    const struct pl_span parts[] = {data, s.signed_part, pl_wr_span(&w)};
    (hash == HASH_SHA256 ? pl_ls_sha256 : pl_ls_sha512)(digest, parts, 3);
    struct pl_rd r = pl_rd(s.values);
    (void)pl_rd_be16(&r); /* the start of the digest */
    for (size_t end = ED25519_BYTES; end <= sizeof(raw); end += ED25519_BYTES) {
        const size_t n = (pl_rd_be16(&r) + 7U) / 8;
        if (n > ED25519_BYTES)
            return false;
        pl_rd_copy(&r, raw + end - n, n);
    }
    return pl_rd_end(&r) == PL_OK &&
           pl_ls_ed25519_verifies(point.p, pl_span(digest, hash == HASH_SHA256 ? 32 : 64), raw);
}
