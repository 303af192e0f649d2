/* Input that all protocols normalise in the same way. */
#include "daemons/agent/keys/keys.h"

#include <openssl/evp.h>
#include <string.h>

enum { DIGEST_MIN = 20 };

pl_err agent_ecdsa_digest(uint8_t *out, size_t out_n, struct pl_span digest)
{
    const size_t n = digest.n < out_n ? digest.n : out_n;
    PL_REQUIRE(digest.n >= DIGEST_MIN && digest.n <= AGENT_DIGEST_MAX, DIGEST_SIZE);
    memset(out, 0, out_n);
    memcpy(out + out_n - n, digest.p, n);
    return PL_OK;
}

pl_err agent_ecdsa_hash(uint8_t *out, size_t out_n, const char *algorithm, struct pl_span message)
{
    uint8_t digest[EVP_MAX_MD_SIZE];
    size_t n = 0;
    PL_REQUIRE(EVP_Q_digest(NULL, algorithm, NULL, message.p, message.n, digest, &n), NO_MEMORY);
    return agent_ecdsa_digest(out, out_n, pl_span(digest, n));
}

pl_err agent_name_read(char out[static PL_HSM_NAME_MAX + 1], struct pl_span name)
{
    static const char allowed[] =
        "._-abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789";
    out[0] = '\0';
    PL_REQUIRE(name.n > 0 && name.n <= PL_HSM_NAME_MAX && !memchr(allowed, name.p[0], 3),
               NAME_FORM);
    for (size_t i = 0; i < name.n; i++)
        PL_REQUIRE(memchr(allowed, name.p[i], sizeof(allowed) - 1), NAME_FORM);
    memcpy(out, name.p, name.n);
    out[name.n] = '\0';
    return PL_OK;
}
