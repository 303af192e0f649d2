/* RSA keys, from the numbers that every file format has. */
#include "client/base/material.h"

#include <stdio.h>

static size_t bits_of(struct pl_span number)
{
    while (number.n && number.p[0] == 0)
        number = pl_span_sub(number, 1, number.n - 1);
    return number.n ? 8 * (number.n - 1) + (size_t)(32 - __builtin_clz(number.p[0])) : 0;
}

static pl_err expect_size(struct pl_import_key *key, size_t bits)
{
    char found[80];
    snprintf(found, sizeof(found), "rsa%zu", bits);
    if (pl_key_type_of(pl_span_str(found)) != PL_KEY_NONE)
        return pl_material_expect(key, found);
    snprintf(found, sizeof(found), "RSA with %zu bits", bits);
    return pl_material_unsupported(key, found);
}

pl_err pl_material_store_rsa(struct pl_import_key *key, const struct pl_rsa_numbers *numbers,
                             const char *source)
{
    uint8_t pub[PL_KEY_PUBLIC_MAX] = {0};
    PL_TRY(expect_size(key, bits_of(numbers->n)));
    if (!pl_public_from_rsa(pub, key->row, (struct pl_rsa_public){numbers->n, numbers->e}))
        return pl_hsm_explain(
            PL_FAIL(KEY_VALUE),
            "its modulus must be odd, and its exponent an odd number from 65537 to 2^32 - 1");
    if (numbers->d.n == 0)
        return pl_material_store_public(key, PL_ARR(pub));
    struct pl_wr der = pl_wr_fixed(key->raw, key->row->raw_max);
    if (pl_rsa_numbers_write(&der, numbers) != PL_OK)
        return pl_hsm_explain(PL_FAIL(KEY_VALUE),
                              "the RSA key is damaged, lacks its primes, or has more than two");
    key->n = der.n;
    key->source = source;
    return PL_OK;
}
