/* Bech32 (BIP-173) without its limit on the length, as age writes keys. */
#include "platform/input/input.h"

#include <string.h>

enum { CHECKSUM_DIGITS = 6 };
static const char alphabet[] = "qpzry9x8gf2tvdw0s3jn54khce6mua7l";

static uint8_t lower(uint8_t c) { return c >= 'A' && c <= 'Z' ? (uint8_t)(c - 'A' + 'a') : c; }

static uint32_t mix(uint32_t sum, unsigned digit)
{
    static const uint32_t generator[] = {0x3b6a57b2, 0x26508e6d, 0x1ea119fa, 0x3d4233dd,
                                         0x2a1462b3};
    uint32_t next = (sum & 0x1ffffff) << 5 ^ digit;
    for (unsigned i = 0; i < 5; i++)
        next ^= generator[i] & (0 - (sum >> (25 + i) & 1));
    return next;
}

static uint32_t sum_of_prefix(const char *prefix)
{
    uint32_t sum = 1;
    for (const char *p = prefix; *p; p++)
        sum = mix(sum, lower((uint8_t)*p) >> 5);
    sum = mix(sum, 0);
    for (const char *p = prefix; *p; p++)
        sum = mix(sum, lower((uint8_t)*p) & 31);
    return sum;
}

static void put_digit(struct pl_wr *out, unsigned digit, bool upper)
{
    const char c = alphabet[digit & 31];
    pl_wr_u8(out, (uint8_t)(upper && c >= 'a' ? c - 'a' + 'A' : c));
}

void pl_encode_bech32(struct pl_wr *out, const char *prefix, struct pl_span bytes)
{
    const bool upper = lower((uint8_t)*prefix) != (uint8_t)*prefix;
    uint32_t sum = sum_of_prefix(prefix);
    pl_wr_str(out, prefix);
    pl_wr_u8(out, '1');
    for (size_t bit = 0; bit < 8 * bytes.n; bit += 5) {
        const size_t at = bit / 8;
        const unsigned pair =
            (unsigned)bytes.p[at] << 8 | (at + 1 < bytes.n ? bytes.p[at + 1] : 0u);
        const unsigned digit = pair >> (11 - bit % 8) & 31;
        sum = mix(sum, digit);
        put_digit(out, digit, upper);
    }
    for (unsigned i = 0; i < CHECKSUM_DIGITS; i++)
        sum = mix(sum, 0);
    for (unsigned i = CHECKSUM_DIGITS; i-- > 0;)
        put_digit(out, (sum ^ 1) >> 5 * i, upper);
}

bool pl_decode_bech32_vartime(struct pl_wr *out, const char *prefix, struct pl_span text)
{
    const size_t start = strlen(prefix) + 1;
    uint32_t sum = sum_of_prefix(prefix);
    unsigned pending = 0, bits = 0;
    if (text.n < start + CHECKSUM_DIGITS || text.p[start - 1] != '1')
        return false;
    for (size_t i = 0; i + 1 < start; i++)
        if (lower(text.p[i]) != lower((uint8_t)prefix[i]))
            return false;
    for (size_t i = start; i < text.n; i++) {
        const char *digit = memchr(alphabet, lower(text.p[i]), sizeof(alphabet) - 1);
        if (!digit)
            return false;
        sum = mix(sum, (unsigned)(digit - alphabet));
        if (i >= text.n - CHECKSUM_DIGITS)
            continue;
        pending = (pending << 5 | (unsigned)(digit - alphabet)) & 0xfff;
        bits += 5;
        if (bits >= 8) {
            bits -= 8;
            pl_wr_u8(out, (uint8_t)(pending >> bits));
        }
    }
    return sum == 1 && bits < 5 && (pending & ((1u << bits) - 1)) == 0 && !out->bad;
}
