#include "base/enc.h"
#include "base/secret.h"

#include <string.h>

/* Keys and shares go through these encodings, so a digit is computed, not looked up: no table is
 * indexed and no branch taken by a byte of the value. Masks are all ones for true, else 0; all
 * operands are below 2^31. */
static uint32_t at_least(uint32_t a, uint32_t b) { return ~pl_ct_mask((a - b) >> 31); }
static uint32_t between(uint32_t c, uint32_t low, uint32_t high)
{
    return at_least(c, low) & at_least(high, c);
}

static char hex_digit(uint32_t v) { return (char)('0' + v + (at_least(v, 10) & ('a' - '0' - 10))); }

void pl_hex(char *out, struct pl_span in)
{
    for (size_t i = 0; i < in.n; i++) {
        *out++ = hex_digit(in.p[i] >> 4);
        *out++ = hex_digit(in.p[i] & 15);
    }
    *out = 0;
}

/* Values with bit 31 set are no digit. */
static uint32_t unhex_digit(uint32_t c)
{
    uint32_t lower = c | 0x20;
    return ((between(c, '0', '9') & (c - '0' + 1)) |
            (between(lower, 'a', 'f') & (lower - 'a' + 11))) -
           1;
}

pl_err pl_unhex(uint8_t *out, size_t n, struct pl_span in)
{
    uint32_t bad = 0;
    PL_REQUIRE(in.n / 2 == n && in.n % 2 == 0, ENCODING);
    for (size_t i = 0; i < n; i++) {
        uint32_t hi = unhex_digit(in.p[2 * i]), lo = unhex_digit(in.p[2 * i + 1]);
        bad |= hi | lo;
        out[i] = (uint8_t)(hi << 4 | lo);
    }
    bad >>= 31;
    pl_ct_declassify(&bad, sizeof(bad)); /* whether it is hex is the answer */
    PL_REQUIRE(!bad, ENCODING);
    return PL_OK;
}

void pl_wr_decimal(struct pl_wr *w, uint64_t v)
{
    char text[20];
    size_t at = sizeof(text);
    do
        text[--at] = (char)('0' + v % 10);
    while (v /= 10);
    pl_wr_bytes(w, pl_span(text + at, sizeof(text) - at));
}

pl_err pl_undecimal(uint64_t *out, struct pl_span in)
{
    uint64_t v = 0;
    *out = 0;
    PL_REQUIRE(in.n > 0 && in.n < 20 && (in.p[0] != '0' || in.n == 1), ENCODING);
    for (size_t i = 0; i < in.n; i++) {
        PL_REQUIRE(in.p[i] >= '0' && in.p[i] <= '9', ENCODING);
        v = v * 10 + (uint64_t)(in.p[i] - '0');
    }
    *out = v;
    return PL_OK;
}

/* `ends` are the two characters in which the alphabets differ: 62 and 63. */
static char b64_digit(uint32_t v, const char ends[static 2])
{
    uint32_t c = 'A' + v;
    c += at_least(v, 26) & ('a' - 'A' - 26);
    c += at_least(v, 52) & (uint32_t)('0' - 'a' - 26);
    c += at_least(v, 62) & (uint32_t)(ends[0] - '0' - 10);
    c += at_least(v, 63) & (uint32_t)(ends[1] - ends[0] - 1);
    return (char)c;
}

static const char url_ends[] = "-_", plain_ends[] = "+/";

#define EACH_BYTE UINT64_C(0x0101010101010101)

/* 1 in each byte of v that is at least `least`. No byte is above 63. */
static uint64_t bytes_at_least(uint64_t v, uint64_t least)
{
    return (v + (128 - least) * EACH_BYTE) >> 7 & EACH_BYTE;
}

/* b64_digit for the eight digits of six bytes at once. No byte carries into the next. */
static void b64u_block(char *out, const uint8_t *in)
{
    uint64_t v = (uint64_t)in[0] << 48 | (uint64_t)in[1] << 40 | (uint64_t)in[2] << 32 |
                 (uint64_t)in[3] << 16 | (uint64_t)in[4] << 8 | in[5];
    v = (v & UINT64_C(0x00fff00000fff000)) << 4 | (v & UINT64_C(0x00000fff00000fff));
    v = (v & UINT64_C(0x0fc00fc00fc00fc0)) << 2 | (v & UINT64_C(0x003f003f003f003f));
    v = v + 'A' * EACH_BYTE + bytes_at_least(v, 26) * ('a' - 'A' - 26) +
        bytes_at_least(v, 63) * ('_' - '-' - 1) - bytes_at_least(v, 52) * ('a' + 26 - '0') -
        bytes_at_least(v, 62) * ('0' + 10 - '-');
#pragma GCC unroll 8
    for (unsigned i = 0; i < 8; i++)
        out[i] = (char)(v >> (56 - 8 * i));
}

void pl_b64u(char *out, struct pl_span in)
{
    uint32_t acc = 0;
    unsigned bits = 0;
    size_t i = 0;
    for (; in.n - i >= 6; i += 6, out += 8)
        b64u_block(out, in.p + i);
    for (; i < in.n; i++) {
        acc = acc << 8 | in.p[i];
        for (bits += 8; bits >= 6; bits -= 6)
            *out++ = b64_digit(acc >> (bits - 6) & 63, url_ends);
    }
    if (bits)
        *out++ = b64_digit(acc << (6 - bits) & 63, url_ends);
    *out = 0;
}

void pl_wr_b64u(struct pl_wr *w, struct pl_span in)
{
    char *at = (char *)pl_wr_take(w, PL_B64U_LEN(in.n) + 1);
    if (!at)
        return;
    pl_b64u(at, in);
    w->n--; /* the NUL */
}

/* Values with bit 31 set are no digit. */
static inline uint32_t unb64_digit(uint32_t c, const char ends[static 2])
{
    uint32_t e0 = (uint8_t)ends[0], e1 = (uint8_t)ends[1];
    return ((between(c, 'A', 'Z') & (c - 'A' + 1)) | (between(c, 'a', 'z') & (c - 'a' + 27)) |
            (between(c, '0', '9') & (c - '0' + 53)) | (between(c, e0, e0) & 63) |
            (between(c, e1, e1) & 64)) -
           1;
}

struct b64_state {
    uint32_t acc;
    unsigned bits;
};

/* Adds one digit; true when *out received a byte. */
static bool b64_push(struct b64_state *s, uint32_t digit, uint8_t *out)
{
    s->acc = s->acc << 6 | digit;
    s->bits += 6;
    if (s->bits < 8)
        return false;
    s->bits -= 8;
    *out = (uint8_t)(s->acc >> s->bits);
    return true;
}

/* The bits left over at the end must be zero and fewer than a digit. */
static bool b64_clean(const struct b64_state *s)
{
    uint32_t left = s->acc & ((1u << s->bits) - 1);
    pl_ct_declassify(&left, sizeof(left)); /* zeros in whatever is canonical */
    return s->bits < 6 && left == 0;
}

enum { BLOCK_DIGITS = 16, BLOCK_BYTES = 12 };

/* between() for operands below 128, so that one vector holds sixteen of them. */
static inline uint8_t byte_between(uint8_t c, uint8_t low, uint8_t high)
{
    const uint8_t inside = (uint8_t)(c + 128 - low) & (uint8_t)(high + 128 - c);
    return (uint8_t)(0 - (inside >> 7));
}

/* Six bytes from the values of eight digits. */
static inline void pack_digits(uint8_t *out, const uint8_t *d)
{
    uint64_t v = (uint64_t)d[0] << 56 | (uint64_t)d[1] << 48 | (uint64_t)d[2] << 40 |
                 (uint64_t)d[3] << 32 | (uint64_t)d[4] << 24 | (uint64_t)d[5] << 16 |
                 (uint64_t)d[6] << 8 | d[7];
    v = (v & UINT64_C(0x3f003f003f003f00)) >> 2 | (v & UINT64_C(0x003f003f003f003f));
    v = (v & UINT64_C(0x0fff00000fff0000)) >> 4 | (v & UINT64_C(0x00000fff00000fff));
    v = v >> 32 << 24 | (v & 0xffffff);
#pragma GCC unroll 6
    for (unsigned i = 0; i < 6; i++)
        out[i] = (uint8_t)(v >> (40 - 8 * i));
}

/* The fixed length lets the compiler use vector instructions. Bit 31 of the result marks an error.
 */
static uint32_t unb64_block(uint8_t *out, const uint8_t *in, const char ends[static 2])
{
    const uint8_t e0 = (uint8_t)ends[0], e1 = (uint8_t)ends[1];
    uint8_t d[BLOCK_DIGITS], bad = 0;
    for (size_t i = 0; i < BLOCK_DIGITS; i++) {
        const uint8_t c = in[i];
        d[i] = (uint8_t)(((byte_between(c, 'A', 'Z') & (c - 'A' + 1)) |
                          (byte_between(c, 'a', 'z') & (c - 'a' + 27)) |
                          (byte_between(c, '0', '9') & (c - '0' + 53)) |
                          (byte_between(c, e0, e0) & 63) | (byte_between(c, e1, e1) & 64)) -
                         1);
        bad |= d[i] | c;
    }
    pack_digits(out, d);
    pack_digits(out + BLOCK_BYTES / 2, d + BLOCK_DIGITS / 2);
    return (uint32_t)bad << 24;
}

static pl_err unb64(uint8_t *out, size_t cap, size_t *out_n, struct pl_span in,
                    const char ends[static 2])
{
    struct b64_state s = {0};
    uint32_t bad = 0;
    size_t n = 0, i = 0;
    *out_n = 0;
    for (; in.n - i >= BLOCK_DIGITS && cap - n >= BLOCK_BYTES; i += BLOCK_DIGITS, n += BLOCK_BYTES)
        bad |= unb64_block(out + n, in.p + i, ends);
    for (; i < in.n; i++) {
        uint32_t d = unb64_digit(in.p[i], ends);
        uint8_t byte;
        bad |= d;
        if (!b64_push(&s, d & 63, &byte))
            continue;
        PL_REQUIRE(n < cap, NO_SPACE);
        out[n++] = byte;
    }
    bad >>= 31;
    pl_ct_declassify(&bad, sizeof(bad)); /* whether it is base64 is the answer */
    PL_REQUIRE(!bad && b64_clean(&s), ENCODING);
    *out_n = n;
    return PL_OK;
}

pl_err pl_unb64u(uint8_t *out, size_t cap, size_t *out_n, struct pl_span in)
{
    return unb64(out, cap, out_n, in, url_ends);
}

pl_err pl_unb64(uint8_t *out, size_t cap, size_t *out_n, struct pl_span in)
{
    size_t pads = 0;
    *out_n = 0;
    PL_REQUIRE(in.n % 4 == 0, ENCODING);
    while (pads < 2 && pads < in.n && in.p[in.n - 1 - pads] == '=')
        pads++;
    return unb64(out, cap, out_n, pl_span(in.p, in.n - pads), plain_ends);
}

pl_err pl_unb64u_exact(uint8_t *out, size_t n, struct pl_span in)
{
    size_t got;
    PL_REQUIRE(in.n == PL_B64U_LEN(n), ENCODING);
    PL_TRY(pl_unb64u(out, n, &got, in));
    PL_REQUIRE(got == n, ENCODING);
    return PL_OK;
}

static bool is_space(uint8_t c)
{
    return c == ' ' || c == '\t' || c == '\r' || c == '\n' || c == 0;
}

static void skip_space(struct pl_span *in)
{
    while (in->n && is_space(*in->p))
        *in = pl_span(in->p + 1, in->n - 1);
}

/* Consumes `-----<what> <label>-----` from the front of *in. */
static bool pem_line(struct pl_span *in, const char *what, const char *label)
{
    const char *const parts[] = {"-----", what, " ", label, "-----"};
    for (size_t i = 0; i < sizeof(parts) / sizeof(*parts); i++) {
        size_t n = strlen(parts[i]);
        if (in->n < n || memcmp(in->p, parts[i], n) != 0)
            return false;
        *in = pl_span(in->p + n, in->n - n);
    }
    return true;
}

pl_err pl_unpem(uint8_t *out, size_t cap, size_t *out_n, struct pl_span *in, const char *label)
{
    struct b64_state s = {0};
    size_t n = 0, pads = 0, digits = 0;
    *out_n = 0;
    skip_space(in);
    PL_REQUIRE(pem_line(in, "BEGIN", label), ENCODING);
    for (; in->n; *in = pl_span(in->p + 1, in->n - 1)) {
        uint8_t byte, c = *in->p;
        uint32_t d = unb64_digit(c, plain_ends), other = d >> 31;
        pl_ct_declassify(&other, sizeof(other)); /* where digits stand is no secret */
        if (other && c == '-')
            break;
        if (other && (c == '\r' || c == '\n'))
            continue;
        digits++;
        if (other && c == '=') {
            pads++;
            continue;
        }
        PL_REQUIRE(!other && pads == 0, ENCODING);
        if (b64_push(&s, d, &byte)) {
            PL_REQUIRE(n < cap, NO_SPACE);
            out[n++] = byte;
        }
    }
    PL_REQUIRE(digits % 4 == 0 && pads <= 2 && b64_clean(&s), ENCODING);
    PL_REQUIRE(pem_line(in, "END", label), ENCODING);
    skip_space(in);
    *out_n = n;
    return PL_OK;
}

void pl_wr_b64(struct pl_wr *w, struct pl_span in)
{
    uint8_t *out = in.n ? pl_wr_take(w, (in.n + 2) / 3 * 4) : NULL;
    for (size_t i = 0; out && i < in.n; i += 3) {
        size_t k = in.n - i < 3 ? in.n - i : 3;
        uint32_t v = (uint32_t)in.p[i] << 16;
        v |= k > 1 ? (uint32_t)in.p[i + 1] << 8 : 0;
        v |= k > 2 ? in.p[i + 2] : 0u;
        for (size_t d = 0; d < 4; d++)
            *out++ = d <= k ? (uint8_t)b64_digit(v >> (18 - 6 * d) & 63, plain_ends) : '=';
    }
}

void pl_wr_pem(struct pl_wr *w, struct pl_span der, const char *label)
{
    pl_wr_str(w, "-----BEGIN ");
    pl_wr_str(w, label);
    pl_wr_str(w, "-----\n");
    for (size_t i = 0; i < der.n; i += 48) {
        pl_wr_b64(w, pl_span_sub(der, i, der.n - i < 48 ? der.n - i : 48));
        pl_wr_u8(w, '\n');
    }
    pl_wr_str(w, "-----END ");
    pl_wr_str(w, label);
    pl_wr_str(w, "-----\n");
}
