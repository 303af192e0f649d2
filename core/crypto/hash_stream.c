/* SHA-2 of data that arrives in pieces. */
#include "crypto/internal.h"

#include <stdlib.h>

struct pl_hash {
    EVP_MD_CTX *md;
};

pl_err pl_sha2_new(struct pl_hash **out, size_t bytes)
{
    const char *name = bytes == PL_SHA256_BYTES   ? "SHA256"
                       : bytes == PL_SHA384_BYTES ? "SHA384"
                                                  : "SHA512";
    struct pl_hash *h = malloc(sizeof(*h));
    *out = NULL;
    PL_REQUIRE(h, NO_MEMORY);
    EVP_MD *algorithm = EVP_MD_fetch(NULL, name, NULL);
    h->md = EVP_MD_CTX_new();
    const bool ready = algorithm && h->md && EVP_DigestInit_ex2(h->md, algorithm, NULL) == 1;
    EVP_MD_free(algorithm);
    if (!ready) {
        pl_hash_free(h);
        return PL_FAIL(CRYPTO_FAILED);
    }
    *out = h;
    return PL_OK;
}

pl_err pl_hash_update(struct pl_hash *h, struct pl_span data)
{
    PL_REQUIRE(EVP_DigestUpdate(h->md, data.p, data.n) == 1, CRYPTO_FAILED);
    return PL_OK;
}

pl_err pl_hash_final(struct pl_hash *h, uint8_t out[static PL_SHA512_BYTES])
{
    PL_REQUIRE(EVP_DigestFinal_ex(h->md, out, NULL) == 1, CRYPTO_FAILED);
    return PL_OK;
}

void pl_hash_free(struct pl_hash *h)
{
    if (h)
        EVP_MD_CTX_free(h->md);
    free(h);
}

static void free_hash(struct pl_hash **h) { pl_hash_free(*h); }

pl_err pl_sha2_once(uint8_t out[static PL_SHA512_BYTES], size_t bytes, struct pl_span in)
{
    struct pl_hash *h PL_CLEANUP(free_hash) = NULL;
    PL_TRY(pl_sha2_new(&h, bytes));
    PL_TRY(pl_hash_update(h, in));
    return pl_hash_final(h, out);
}
