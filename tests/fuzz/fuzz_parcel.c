/* The plaintext of a parcel, read as core/vault/ops/receive.c reads it. What is accepted can be
 * written, and the written form reads back to the same bytes. */
#include "fuzz.h"

#include "vault/ops/parcel.h"

/* Reads a parcel and its versions, and writes them to `out`. */
static bool copy_parcel(struct pl_wr *out, struct pl_span plain)
{
    struct coder reader = {.r = pl_rd(plain)};
    struct coder writer = {.w = out};
    struct parcel parcel = {.frozen = false};
    pl_code_parcel(&reader, &parcel);
    if (reader.r.bad || !pl_uses_are_valid(parcel.uses))
        return false;
    pl_code_parcel(&writer, &parcel);
    while (pl_rd_left(&reader.r)) {
        struct parcel_version version = {0};
        pl_code_parcel_version(&reader, &version);
        if (reader.r.bad)
            return false;
        pl_code_parcel_version(&writer, &version);
    }
    return true;
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    struct pl_wr first PL_CLEANUP(pl_wr_free) = pl_wr_heap(size + PARCEL_HEAD_BYTES);
    struct pl_wr second PL_CLEANUP(pl_wr_free) = pl_wr_heap(size + PARCEL_HEAD_BYTES);
    if (size > PARCEL_BYTES || !copy_parcel(&first, pl_span(data, size)))
        return 0;
    FUZZ_CHECK(!first.bad && copy_parcel(&second, pl_wr_span(&first)));
    FUZZ_CHECK(pl_span_eq(pl_wr_span(&first), pl_wr_span(&second)));
    return 0;
}
