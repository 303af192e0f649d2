/* A changed announcement of a 2-of-3 threshold RSA key, or a changed answer of its third member:
 *
 *     u8 target, u8 bytes to cut off, be16 offset, bytes to XOR in from there
 *
 * No changed announcement is accepted, and no other signature than the right one comes out. */
#include "fuzz.h"

#include "deployment/threshold/rsa_key.h"

static struct rsa_key honest;
static uint8_t expected[RSA_BYTES];

/* Returns whether the copy differs. */
static bool copy_changed(struct pl_wr *out, struct pl_span original, struct pl_rd *in)
{
    pl_wr_bytes(out, pl_span_sub(original, 0, original.n - pl_rd_u8(in)));
    for (size_t at = pl_rd_be16(in); !in->bad && pl_rd_left(in); at++)
        out->p[at % out->n] ^= pl_rd_u8(in);
    return !pl_span_eq(pl_wr_span(out), original);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    struct pl_wr copy PL_CLEANUP(pl_wr_free) = pl_wr_heap(PL_RSA_POWERS_MAX);
    struct pl_rd in = pl_rd(pl_span(data, size));
    uint8_t signature[RSA_BYTES];
    pl_member_set faulty;
    if (!honest.c)
        FUZZ_CHECK(rsa_key_deal(&honest, 2, 3) == PL_OK &&
                   rsa_key_ask(&honest, pl_members_all(3), PL_SCHEME_PSS_SHA256) == PL_OK &&
                   rsa_key_combine(expected, &faulty, &honest) == PL_OK);
    struct rsa_key key = honest;
    if (pl_rd_u8(&in) & 1) {
        const bool changed = copy_changed(&copy, honest.answers[2], &in);
        key.answers[2] = pl_wr_span(&copy);
        FUZZ_CHECK(rsa_key_combine(signature, &faulty, &key) == PL_OK);
        FUZZ_CHECK(faulty == (changed ? pl_member(3) : 0));
    } else {
        const bool changed = copy_changed(&copy, pl_wr_span(&honest.announcement), &in);
        key.announcement = copy;
        FUZZ_CHECK((rsa_key_accept(&key, 1) != PL_OK) == changed);
        if (rsa_key_combine(signature, &faulty, &key) != PL_OK)
            return 0;
    }
    FUZZ_CHECK(pl_span_eq(PL_ARR(signature), PL_ARR(expected)));
    return 0;
}
