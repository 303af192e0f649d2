#include "key/bip32_text.h"

#include <string.h>

static pl_err parse_component(uint32_t *out, struct pl_span text)
{
    uint64_t index;
    PL_REQUIRE(text.n > 0, KEY_PATH);
    const uint8_t last = text.p[text.n - 1];
    const bool hardened = last == '\'' || last == 'h' || last == 'H';
    const struct pl_span digits = pl_span(text.p, hardened ? text.n - 1 : text.n);
    PL_REQUIRE(pl_undecimal(&index, digits) == PL_OK && index < PL_BIP32_HARDENED, KEY_PATH);
    *out = (uint32_t)index | (hardened ? PL_BIP32_HARDENED : 0);
    return PL_OK;
}

pl_err pl_bip32_parse_path(struct pl_bip32_path *out, struct pl_span text)
{
    out->n = 0;
    PL_REQUIRE(text.n == 0 || (text.n <= PL_PATH_TEXT_MAX && text.p[0] == 'm'), KEY_PATH);
    for (size_t at = 1; at < text.n;) {
        PL_REQUIRE(text.p[at] == '/' && out->n < PL_PATH_DEPTH_MAX, KEY_PATH);
        const size_t start = ++at;
        while (at < text.n && text.p[at] != '/')
            at++;
        PL_TRY(parse_component(&out->index[out->n++], pl_span_sub(text, start, at - start)));
    }
    return PL_OK;
}

/* The version bytes of an xpub fix the length at 111 digits, of which the first is not zero. */
pl_err pl_bip32_base58_vartime(struct pl_crypto *c, char out[static PL_XPUB_SIZE],
                               const uint8_t xpub[static PL_BIP32_SERIALIZED_BYTES])
{
    static const char alphabet[] = "123456789ABCDEFGHJKLMNPQRSTUVWXYZabcdefghijkmnopqrstuvwxyz";
    enum { BASE = 58, CHECKSUM_BYTES = 4 };
    uint8_t number[PL_BIP32_SERIALIZED_BYTES + CHECKSUM_BYTES];
    uint8_t once[PL_SHA256_BYTES], twice[PL_SHA256_BYTES];
    PL_TRY(pl_sha256_one(c, once, pl_span(xpub, PL_BIP32_SERIALIZED_BYTES)));
    PL_TRY(pl_sha256_one(c, twice, PL_ARR(once)));
    memcpy(number, xpub, PL_BIP32_SERIALIZED_BYTES);
    memcpy(number + PL_BIP32_SERIALIZED_BYTES, twice, CHECKSUM_BYTES);
    for (size_t digit = PL_XPUB_SIZE - 1; digit-- > 0;) {
        unsigned remainder = 0;
        for (size_t i = 0; i < sizeof(number); i++) {
            const unsigned value = remainder << 8 | number[i];
            number[i] = (uint8_t)(value / BASE);
            remainder = value % BASE;
        }
        out[digit] = alphabet[remainder];
    }
    out[PL_XPUB_SIZE - 1] = '\0';
    return PL_OK;
}
