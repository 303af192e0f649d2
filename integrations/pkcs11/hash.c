/* Hashing. OpenSSL's plain hash functions neither initialise that library nor read its
 * configuration, which may be what is loading this module, and their state can be copied. */
#define OPENSSL_SUPPRESS_DEPRECATED

#include "integrations/pkcs11/internal.h"

size_t p11_hash_bytes(enum p11_hash kind)
{
    static const size_t bytes[] = {[P11_SHA1] = SHA_DIGEST_LENGTH,
                                   [P11_SHA224] = SHA224_DIGEST_LENGTH,
                                   [P11_SHA256] = SHA256_DIGEST_LENGTH,
                                   [P11_SHA384] = SHA384_DIGEST_LENGTH,
                                   [P11_SHA512] = SHA512_DIGEST_LENGTH};
    return bytes[kind];
}

void p11_hash_start(union p11_hash_state *h, enum p11_hash kind)
{
    if (kind == P11_SHA1)
        SHA1_Init(&h->sha1);
    else if (kind == P11_SHA224)
        SHA224_Init(&h->sha256);
    else if (kind == P11_SHA256)
        SHA256_Init(&h->sha256);
    else if (kind == P11_SHA384)
        SHA384_Init(&h->sha512);
    else if (kind == P11_SHA512)
        SHA512_Init(&h->sha512);
}

/* SHA-224 and SHA-384 differ from their longer twins only in how they start. */
void p11_hash_update(union p11_hash_state *h, enum p11_hash kind, struct pl_span part)
{
    if (kind == P11_SHA1)
        SHA1_Update(&h->sha1, part.p, part.n);
    else if (kind == P11_SHA224 || kind == P11_SHA256)
        SHA256_Update(&h->sha256, part.p, part.n);
    else
        SHA512_Update(&h->sha512, part.p, part.n);
}

struct pl_span p11_hash_finish(uint8_t *out, union p11_hash_state *h, enum p11_hash kind)
{
    if (kind == P11_SHA1)
        SHA1_Final(out, &h->sha1);
    else if (kind == P11_SHA224 || kind == P11_SHA256)
        SHA256_Final(out, &h->sha256);
    else
        SHA512_Final(out, &h->sha512);
    return pl_span(out, p11_hash_bytes(kind));
}
