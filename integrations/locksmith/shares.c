#include "integrations/locksmith/shares.h"
#include "integrations/locksmith/primitives.h"

#include <string.h>

void pl_ls_share_wipe(struct pl_ls_share *share) { pl_wipe(share, sizeof(*share)); }

static uint8_t multiply(uint8_t left, uint8_t right)
{
    unsigned a = left, b = right, product = 0;
    for (int bit = 0; bit < 8; bit++) {
        product ^= a & pl_ct_mask(b >> bit & 1u);
        a = a << 1 ^ (0x11du & pl_ct_mask(a >> 7));
    }
    return (uint8_t)product;
}

/* a^254 */
static uint8_t invert(uint8_t a)
{
    uint8_t result = 1;
    for (int i = 0; i < 7; i++) {
        a = multiply(a, a);
        result = multiply(result, a);
    }
    return result;
}

/* One step of Horner's rule in every share. */
static void add_coefficient(struct pl_ls_share *shares, size_t n, const uint8_t *coefficient)
{
    for (size_t i = 0; i < n; i++) {
        uint8_t x = shares[i].bytes[0], *y = shares[i].bytes + 1;
        for (size_t j = 0; j < PL_LS_ROOT_BYTES; j++)
            y[j] = multiply(y[j], x) ^ coefficient[j];
    }
}

pl_err pl_ls_split(struct pl_ls_share *out, size_t n, size_t threshold,
                   const uint8_t root[static PL_LS_ROOT_BYTES])
{
    uint8_t coefficient[PL_LS_ROOT_BYTES];
    PL_ASSERT(threshold >= 1 && threshold <= n && n <= PL_LS_HOLDERS_MAX);
    for (size_t i = 0; i < n; i++)
        out[i] = (struct pl_ls_share){{(uint8_t)(i + 1)}};
    for (size_t degree = 1; degree < threshold; degree++) {
        PL_TRY(pl_entropy(coefficient, sizeof(coefficient)));
        add_coefficient(out, n, coefficient);
    }
    pl_wipe(coefficient, sizeof(coefficient));
    add_coefficient(out, n, root);
    return PL_OK;
}

void pl_ls_interpolate(uint8_t out[static PL_LS_ROOT_BYTES], uint8_t x,
                       const struct pl_ls_share *const *shares, size_t n)
{
    memset(out, 0, PL_LS_ROOT_BYTES);
    for (size_t i = 0; i < n; i++) {
        uint8_t numerator = 1, denominator = 1;
        for (size_t j = 0; j < n; j++) {
            if (j == i)
                continue;
            numerator = multiply(numerator, x ^ shares[j]->bytes[0]);
            denominator = multiply(denominator, shares[i]->bytes[0] ^ shares[j]->bytes[0]);
        }
        uint8_t weight = multiply(numerator, invert(denominator));
        for (size_t j = 0; j < PL_LS_ROOT_BYTES; j++)
            out[j] ^= multiply(shares[i]->bytes[1 + j], weight);
    }
}

void pl_ls_share_hash(uint8_t out[static 32], const struct pl_ls_share *share)
{
    const struct pl_span parts[] = {PL_ARR("pleiad locksmith share 1"), PL_ARR(share->bytes)};
    pl_ls_sha256(out, parts, 2);
}
