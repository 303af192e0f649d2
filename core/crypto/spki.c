/* SubjectPublicKeyInfo of typed keys. Each encoding is a fixed prefix and the public bytes. */
#include "crypto/crypto.h"

#include <string.h>

#define EC_PUBLIC_KEY "\x06\x07\x2a\x86\x48\xce\x3d\x02\x01"
#define UNCOMPRESSED  "\x03\x42\x00\x04"
#define PREFIX(bytes) bytes, sizeof(bytes) - 1

static const struct {
    const char *prefix;
    size_t prefix_n, pub_n;
} encodings[] = {
    /* RFC 8410 section 4 */
    [PL_CURVE_ED25519] = {PREFIX("\x30\x2a\x30\x05\x06\x03\x2b\x65\x70\x03\x21\x00"), 32},
    /* RFC 5480 section 2, with the curve identifiers of SEC 2 */
    [PL_CURVE_P256] = {PREFIX("\x30\x59\x30\x13" EC_PUBLIC_KEY
                              "\x06\x08\x2a\x86\x48\xce\x3d\x03\x01\x07" UNCOMPRESSED),
                       64},
    [PL_CURVE_SECP256K1] = {PREFIX("\x30\x56\x30\x10" EC_PUBLIC_KEY
                                   "\x06\x05\x2b\x81\x04\x00\x0a" UNCOMPRESSED),
                            64},
};
enum { CURVES = sizeof(encodings) / sizeof(*encodings) };

pl_err pl_curve_spki(struct pl_wr *out, enum pl_curve curve, struct pl_span pub)
{
    PL_REQUIRE(curve != PL_CURVE_NONE && (unsigned)curve < CURVES, KEY_SIZE);
    PL_REQUIRE(pub.n >= encodings[curve].pub_n, KEY_SIZE);
    pl_wr_bytes(out, pl_span(encodings[curve].prefix, encodings[curve].prefix_n));
    pl_wr_bytes(out, pl_span(pub.p, encodings[curve].pub_n));
    return pl_wr_end(out);
}

enum pl_curve pl_curve_from_spki(struct pl_span *out_pub, struct pl_span spki)
{
    *out_pub = pl_span(NULL, 0);
    for (unsigned curve = PL_CURVE_NONE + 1; curve < CURVES; curve++) {
        const size_t prefix_n = encodings[curve].prefix_n, pub_n = encodings[curve].pub_n;
        if (spki.n == prefix_n + pub_n && memcmp(spki.p, encodings[curve].prefix, prefix_n) == 0) {
            *out_pub = pl_span_sub(spki, prefix_n, pub_n);
            return (enum pl_curve)curve;
        }
    }
    return PL_CURVE_NONE;
}
