/* Nitro attestation documents: the fields are within their limits and lie inside the input. */
#include "attest/nitro/nitro.h"
#include "vendor_evidence.h"

static bool fits(struct pl_span field, struct pl_span in)
{
    return field.n == 0 ||
           (field.n <= PL_NITRO_FIELD_MAX && field.p >= in.p && field.p + field.n <= in.p + in.n);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    const struct pl_span in = pl_span(data, size);
    struct pl_nitro_fields f;
    vendor_check(in);
    if (pl_nitro_fields(&f, in) == PL_OK)
        FUZZ_CHECK(fits(f.nonce, in) && fits(f.user_data, in) && fits(f.public_key, in));
    return 0;
}
