/* Transit's routes that use no key: random and hash. */
#include "daemons/agent/transit/transit.h"

#include <openssl/evp.h>
#include <string.h>

enum { RANDOM_BYTES = 32, RANDOM_BYTES_MAX = 128 * 1024 };

static pl_err respond(struct transit_exchange *x, const char *field, struct pl_span bytes,
                      const char *format)
{
    struct pl_wr hex PL_CLEANUP(pl_wr_free) = pl_wr_heap(2 * bytes.n + 1);
    PL_TRY(transit_text(&format, x->request.body, "format"));
    if (strcmp(format, "base64") == 0) {
        x->data = json_pack("{so}", field, transit_encode(bytes, 0, false));
        return PL_OK;
    }
    if (strcmp(format, "hex") != 0)
        return TRANSIT_INVALID("format must be hex or base64");
    char *text = (char *)pl_wr_take(&hex, 2 * bytes.n + 1);
    PL_REQUIRE(text, NO_MEMORY);
    pl_hex(text, bytes);
    x->data = json_pack("{ss}", field, text);
    return PL_OK;
}

/* The bytes are the kernel's, which Vault calls the source "platform". */
pl_err transit_random(struct transit_exchange *x)
{
    struct pl_wr random PL_CLEANUP(pl_wr_free) = pl_wr_heap(RANDOM_BYTES_MAX);
    const char *argument = x->request.argument, *source = "platform";
    uint32_t given = RANDOM_BYTES;
    if (!*argument || *argument >= 'a') /* a number in the path takes precedence */
        PL_TRY(transit_number(&given, x->request.body, "bytes"));
    PL_TRY(transit_text(&source, x->request.body, "source"));
    uint64_t n = given;
    if (*argument >= 'a')
        source = argument;
    else if (*argument && pl_undecimal(&n, pl_span_str(argument)) != PL_OK)
        n = 0;
    if (strcmp(source, "platform") != 0)
        return TRANSIT_INVALID("the only source is platform");
    if (n < 1 || n > RANDOM_BYTES_MAX)
        return TRANSIT_INVALID("bytes must be 1 to %d", RANDOM_BYTES_MAX);
    PL_REQUIRE(pl_wr_take(&random, n), NO_MEMORY);
    PL_TRY(pl_random(random.p, random.n));
    return respond(x, "random_bytes", pl_wr_span(&random), "base64");
}

pl_err transit_hash(struct transit_exchange *x)
{
    struct pl_wr input PL_CLEANUP(pl_wr_free) = {0};
    const char *name = "sha2-256";
    uint8_t digest[EVP_MAX_MD_SIZE];
    size_t n = 0;
    PL_TRY(transit_text(&name, x->request.body, "algorithm"));
    name = *x->request.argument ? x->request.argument : name;
    const char *algorithm = transit_hash_find(name);
    if (!algorithm)
        return TRANSIT_INVALID("unsupported algorithm %.32s", name);
    PL_TRY(transit_bytes(&input, x->request.body, "input", true));
    PL_REQUIRE(EVP_Q_digest(NULL, algorithm, NULL, input.p, input.n, digest, &n), NO_MEMORY);
    return respond(x, "sum", pl_span(digest, n), "hex");
}
