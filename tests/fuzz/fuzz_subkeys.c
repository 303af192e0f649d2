/* The input as a blob of a 2-of-3 threshold key, as a request to a member, and as a member's
 * answer. Only the seed's plaintext ever comes out. */
#include "fuzz.h"

#include "threshold/subkeys.h"

static struct pl_crypto *c;
static struct pl_subkeys keys;

static void set_up(void)
{
    FUZZ_CHECK(pl_crypto_new(&c) == PL_OK && pl_subkey_layout(&keys.layout, 2, 3) == PL_OK);
    for (unsigned i = 0; i < keys.layout.count; i++)
        for (unsigned b = 0; b < PL_SUBKEY_BYTES; b++)
            keys.subkey[i][b] = (uint8_t)(i + b);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    const struct pl_span in = pl_span(data, size);
    uint8_t bytes[3][2 * PL_WRAPPED_PART_BYTES], plaintext[sizeof("four orders") - 1];
    struct pl_span answers[PL_MEMBERS_MAX] = {[2] = in};
    struct pl_wr w = pl_wr_fixed(bytes[0], sizeof(bytes[0]));
    pl_member_set faulty;
    if (!c)
        set_up();
    struct pl_blob_job job = {.layout = keys.layout,
                              .binding = {.key_id = {7}, .context = PL_LIT("tenant")}};
    keys.member = 1;
    FUZZ_CHECK((pl_subkeys_wrap(c, &w, &keys, &job.binding, in) == PL_OK) ==
               (size == 2 * (size_t)PL_KEY_PART_BYTES));
    if (pl_blob_unwrap_start(c, &job, in) != PL_OK)
        return 0;
    for (; keys.member <= 2; keys.member++) {
        struct pl_wr request = pl_wr_fixed(bytes[0], sizeof(bytes[0]));
        w = pl_wr_fixed(bytes[keys.member], sizeof(bytes[0]));
        pl_blob_unwrap_request(&request, &job, keys.member);
        if (pl_subkeys_unwrap(c, &w, &keys, &job.binding, pl_wr_span(&request)) != PL_OK)
            return 0;
        answers[keys.member - 1] = pl_wr_span(&w);
    }
    FUZZ_CHECK(size == pl_blob_overhead(&job.layout) + sizeof(plaintext));
    FUZZ_CHECK(pl_blob_unwrap_finish(c, plaintext, &faulty, &job, answers) == PL_OK);
    FUZZ_CHECK(faulty == pl_member(3) && pl_span_is(PL_ARR(plaintext), "four orders"));
    return 0;
}
