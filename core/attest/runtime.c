#include "attest/runtime.h"

#include <string.h>

static const enum pl_claim runtime_register[PL_TEE_COUNT] = {
    [PL_TEE_TDX] = PL_CLAIM_RTMR3,       [PL_TEE_SNP] = PL_CLAIM_HOST_DATA,
    [PL_TEE_NITRO] = PL_CLAIM_PCR16,     [PL_TEE_TPM] = PL_CLAIM_PCR15,
    [PL_TEE_AZURE_SNP] = PL_CLAIM_PCR15, [PL_TEE_AZURE_TDX] = PL_CLAIM_PCR15,
    [PL_TEE_NITRO_TPM] = PL_CLAIM_PCR15,
};

enum pl_claim pl_runtime_register(enum pl_tee tee) { return runtime_register[tee]; }

void pl_runtime_image_log(uint8_t out[static PL_RUNTIME_IMAGE_LOG_BYTES],
                          const uint8_t image[static PL_SHA256_BYTES])
{
    char hex[2 * PL_SHA256_BYTES + 1];
    struct pl_wr w = pl_wr_fixed(out, PL_RUNTIME_IMAGE_LOG_BYTES);
    pl_hex(hex, pl_span(image, PL_SHA256_BYTES));
    pl_wr_str(&w, "image sha256:");
    pl_wr_str(&w, hex);
    pl_wr_u8(&w, '\n');
}

void pl_runtime_attach(struct pl_wr *w, struct pl_span log)
{
    PL_ASSERT(log.n > 0 && log.n <= PL_RUNTIME_LOG_MAX);
    pl_wr_str(w, "PLRL");
    pl_wr_be16(w, (uint16_t)log.n);
    pl_wr_bytes(w, log);
}

struct pl_span pl_runtime_split(struct pl_span evidence, struct pl_span *out_log)
{
    struct pl_rd r = pl_rd(evidence);
    const bool magic = pl_span_is(pl_rd_bytes(&r, 4), "PLRL");
    const struct pl_span log = pl_rd_bytes(&r, pl_rd_be16(&r));
    const bool attached = magic && !r.bad && log.n > 0;
    if (out_log)
        *out_log = attached ? log : pl_span(NULL, 0);
    return attached ? pl_rd_bytes(&r, pl_rd_left(&r)) : evidence;
}

/* The hash whose digest has n bytes. */
static pl_err hash(struct pl_crypto *c, uint8_t *out, size_t n, const struct pl_span *part,
                   size_t parts)
{
    if (n == PL_SHA256_BYTES)
        return pl_sha256(c, out, part, parts);
    if (n == PL_SHA384_BYTES)
        return pl_sha384(c, out, part, parts);
    PL_REQUIRE(n == PL_SHA512_BYTES, RUNTIME_LOG_REPLAY);
    return pl_sha512(c, out, part, parts);
}

static pl_err extend(struct pl_crypto *c, uint8_t *value, size_t n, struct pl_span line)
{
    uint8_t digest[PL_SHA512_BYTES];
    const struct pl_span both[] = {{value, n}, {digest, n}};
    PL_TRY(hash(c, digest, n, &line, 1));
    return hash(c, value, n, both, 2);
}

static pl_err next_line(struct pl_rd *r, struct pl_span *out)
{
    const uint8_t *end = memchr(r->p, '\n', pl_rd_left(r));
    PL_REQUIRE(end && end > r->p, RUNTIME_LOG_FORMAT);
    *out = pl_rd_bytes(r, (size_t)(end - r->p));
    pl_rd_u8(r);
    for (size_t i = 0; i < out->n; i++)
        PL_REQUIRE(out->p[i] >= ' ' && out->p[i] <= '~', RUNTIME_LOG_FORMAT);
    return PL_OK;
}

static pl_err put_image(struct pl_claims *claims, struct pl_span line)
{
    uint8_t digest[PL_SHA256_BYTES];
    struct pl_rd r = pl_rd(line);
    PL_REQUIRE(pl_span_is(pl_rd_bytes(&r, strlen("image sha256:")), "image sha256:") &&
                   pl_unhex(digest, sizeof(digest), pl_rd_bytes(&r, pl_rd_left(&r))) == PL_OK,
               RUNTIME_LOG_FORMAT);
    return pl_claim_put(claims, PL_CLAIM_IMAGE, PL_ARR(digest));
}

pl_err pl_runtime_value(struct pl_crypto *c, uint8_t *out, size_t n, enum pl_tee tee,
                        struct pl_span log)
{
    struct pl_span line;
    PL_REQUIRE(log.n > 0 && log.n <= PL_RUNTIME_LOG_MAX, RUNTIME_LOG_FORMAT);
    memset(out, 0, n);
    for (struct pl_rd r = pl_rd(log); pl_rd_left(&r) > 0;) {
        PL_TRY(next_line(&r, &line));
        PL_TRY(extend(c, out, n, line));
    }
    return tee == PL_TEE_SNP ? hash(c, out, n, &log, 1) : PL_OK;
}

pl_err pl_runtime_replay(struct pl_crypto *c, struct pl_claims *claims, struct pl_span log)
{
    const struct pl_span want = pl_claim_get(claims, runtime_register[claims->tee]);
    uint8_t value[PL_SHA512_BYTES] = {0};
    struct pl_span line, image = {0};
    unsigned images = 0;
    PL_TRY(pl_runtime_value(c, value, want.n, claims->tee, log));
    for (struct pl_rd r = pl_rd(log); pl_rd_left(&r) > 0;) {
        PL_TRY(next_line(&r, &line));
        if (line.n >= 6 && memcmp(line.p, "image ", 6) == 0) {
            image = line;
            images++;
        }
    }
    PL_REQUIRE(pl_span_eq(want, pl_span(value, want.n)), RUNTIME_LOG_REPLAY);
    return images == 1 ? put_image(claims, image) : PL_OK;
}
