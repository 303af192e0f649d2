/* Who holds which subkey, and what a holder does with it. */
#include "threshold/subkeys.h"
#include "threshold/internal.h"

pl_err pl_subkey_layout(struct pl_subkey_layout *out, unsigned k, unsigned n)
{
    struct pl_subkey_layout layout = {0};
    *out = layout;
    PL_REQUIRE(k < n && pl_threshold_check_size(k, n) == PL_OK, SUBKEY_PARAMS);
    for (pl_members excluded = 0; excluded < pl_members_all(n); excluded++) {
        if (pl_members_count(excluded) != k - 1)
            continue;
        PL_REQUIRE(layout.count < PL_SUBKEYS_MAX, SUBKEY_PARAMS);
        layout.holders[layout.count++] = pl_members_all(n) & ~excluded;
    }
    *out = layout;
    return PL_OK;
}

pl_err pl_subkey_hash(struct pl_crypto *c, uint8_t out[static PL_SHA256_BYTES],
                      const uint8_t subkey[static PL_SUBKEY_BYTES])
{
    PL_CLEAR_STACK_ON_RETURN;
    return pl_sha256(c, out, PL_PARTS(PL_LIT("pleiad subkey 1"), pl_span(subkey, PL_SUBKEY_BYTES)));
}

/* The associated data of a part. Only its last field varies in length. */
static pl_err hash_binding(struct pl_crypto *c, uint8_t out[static PL_SHA256_BYTES],
                           const struct pl_subkey_binding *b, unsigned subkey)
{
    uint8_t numbers[sizeof(uint32_t) + 1];
    struct pl_wr w = pl_wr_fixed(numbers, sizeof(numbers));
    pl_wr_be32(&w, b->version);
    pl_wr_u8(&w, (uint8_t)subkey);
    return pl_sha256(c, out,
                     PL_PARTS(PL_LIT("pleiad wrapped part 1"), PL_ARR(b->key_id), pl_wr_span(&w),
                              PL_ARR(b->commitment), PL_ARR(b->digest), b->context));
}

static pl_err process_parts(struct pl_crypto *c, struct pl_wr *out, const struct pl_subkeys *keys,
                            const struct pl_subkey_binding *binding, struct pl_span request,
                            bool wrap)
{
    struct pl_rd r = pl_rd(request);
    uint8_t aad[PL_SHA256_BYTES];
    for (unsigned i = 0; i < keys->layout.count; i++) {
        if (!(keys->layout.holders[i] & pl_member(keys->member)))
            continue;
        const struct pl_span in = pl_rd_bytes(&r, wrap ? PL_PART_BYTES : PL_WRAPPED_PART_BYTES);
        PL_REQUIRE(!r.bad, TRUNCATED);
        uint8_t *result = pl_wr_take(out, wrap ? PL_WRAPPED_PART_BYTES : PL_PART_BYTES);
        PL_REQUIRE(result, NO_SPACE);
        PL_TRY(hash_binding(c, aad, binding, i));
        const pl_err e =
            (wrap ? pl_siv_seal : pl_siv_open)(result, keys->subkey[i], PL_ARR(aad), in);
        PL_REQUIRE(pl_err_code(e) != PL_E_DECRYPT, BLOB_CONTEXT);
        PL_TRY(e);
    }
    return pl_rd_end(&r);
}

static pl_err answer(struct pl_crypto *c, struct pl_wr *out, const struct pl_subkeys *keys,
                     const struct pl_subkey_binding *binding, struct pl_span request, bool wrap)
{
    PL_CLEAR_STACK_ON_RETURN;
    const size_t start = out->n;
    PL_ASSERT(keys->member >= 1 && keys->member <= PL_MEMBERS_MAX);
    const pl_err e = process_parts(c, out, keys, binding, request, wrap);
    if (e != PL_OK && out->n > start) {
        pl_wipe(out->p + start, out->n - start);
        out->n = start;
    }
    return e;
}

pl_err pl_subkeys_wrap(struct pl_crypto *c, struct pl_wr *out, const struct pl_subkeys *keys,
                       const struct pl_subkey_binding *binding, struct pl_span request)
{
    return answer(c, out, keys, binding, request, true);
}

pl_err pl_subkeys_unwrap(struct pl_crypto *c, struct pl_wr *out, const struct pl_subkeys *keys,
                         const struct pl_subkey_binding *binding, struct pl_span request)
{
    return answer(c, out, keys, binding, request, false);
}
