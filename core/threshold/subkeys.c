/* Who holds which subkey, and what a holder does with it. */
#include "threshold/subkeys.h"
#include "threshold/internal.h"

unsigned pl_subkey_count(unsigned k, unsigned n)
{
    unsigned count = 1;
    for (unsigned i = 1; i < k; i++)
        count = count * (n - i + 1) / i;
    return count;
}

/* The next greater set with as many members. */
static pl_member_set next_set(pl_member_set set)
{
    PL_ASSERT(set != 0);
    const pl_member_set lowest = set & -set, carried = set + lowest;
    return carried | ((set ^ carried) / lowest) >> 2;
}

pl_err pl_subkey_layout(struct pl_subkey_layout *out, unsigned k, unsigned n)
{
    *out = (struct pl_subkey_layout){0};
    PL_REQUIRE(k < n && pl_threshold_check_size(k, n) == PL_OK, SUBKEY_PARAMS);
    PL_REQUIRE(pl_subkey_count(k, n) <= PL_SUBKEYS_MAX, SUBKEY_PARAMS);
    for (pl_member_set excluded = pl_members_all(k - 1); excluded < pl_members_all(n);
         excluded = next_set(excluded))
        out->holders[out->count++] = pl_members_all(n) & ~excluded;
    return PL_OK;
}

pl_err pl_subkey_hash(struct pl_crypto *c, uint8_t out[static PL_SHA256_BYTES],
                      const uint8_t subkey[static PL_SUBKEY_BYTES])
{
    PL_CLEAR_STACK_ON_RETURN;
    return pl_sha256(c, out, PL_PARTS(PL_LIT("pleiad subkey 1"), pl_span(subkey, PL_SUBKEY_BYTES)));
}

void pl_subkey_expand(uint8_t out[static PL_SUBKEY_BYTES], const uint8_t *seed)
{
    pl_edwards_hash(out,
                    PL_PARTS(PL_LIT("pleiad subkey seed 1"), pl_span(seed, PL_SUBKEY_SEED_BYTES)));
}

pl_err pl_subkey_seed_hash(struct pl_crypto *c, uint8_t out[static PL_SHA256_BYTES],
                           const uint8_t *seed)
{
    uint8_t subkey[PL_SUBKEY_BYTES];
    pl_subkey_expand(subkey, seed);
    const pl_err e = pl_subkey_hash(c, out, subkey);
    pl_wipe(subkey, sizeof(subkey));
    pl_ct_declassify(out, PL_SHA256_BYTES);
    return e;
}

void pl_subkeys_prepare(struct pl_crypto *c, struct pl_subkeys *keys)
{
    PL_CLEAR_STACK_ON_RETURN;
    for (unsigned i = 0; i < keys->layout.count; i++)
        if (keys->layout.holders[i] & pl_member(keys->member))
            keys->schedule[i] = pl_siv_schedule_new(c, keys->subkey[i]);
}

void pl_subkeys_release(struct pl_subkeys *keys)
{
    for (unsigned i = 0; i < keys->layout.count; i++) {
        pl_siv_schedule_free(keys->schedule[i]);
        keys->schedule[i] = NULL;
    }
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
        const struct pl_span in = pl_rd_bytes(&r, wrap ? PL_KEY_PART_BYTES : PL_WRAPPED_PART_BYTES);
        PL_REQUIRE(!r.bad, TRUNCATED);
        uint8_t *result = pl_wr_take(out, wrap ? PL_WRAPPED_PART_BYTES : PL_KEY_PART_BYTES);
        PL_REQUIRE(result, NO_SPACE);
        PL_TRY(hash_binding(c, aad, binding, i));
        const struct pl_siv_key key = {keys->subkey[i], keys->schedule[i]};
        const pl_err e = (wrap ? pl_siv_seal : pl_siv_open)(c, result, key, PL_ARR(aad), in);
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
