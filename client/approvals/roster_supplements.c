/* The supplements in a request for a roster. A request has room for 1 MiB, and its signers need the
 * supplements of both rosters, which mostly have the same text. Each is therefore written as a vec,
 * and the whole is packed as a sequence of these steps:
 *
 *     u8    n, and n bytes to append
 *     u8    m, the number of bytes to append after them that repeat earlier ones
 *     be24  how far back those start; absent if m is 0 */
#include "client/approvals/roster_request.h"
#include "policy/team/annex.h"

#include <stdlib.h>
#include <string.h>

enum {
    PLAIN_BYTES = 2 * (PL_SUPPLEMENT_BYTES + PL_ANNEX_BYTES + 8),
    RUN_MAX = UINT8_MAX,
    REPEAT_MIN = sizeof(uint64_t),
    INDEX_BITS = 18,
};

/* ---- Packing --------------------------------------------------------------------------------- */

struct repeat {
    size_t n, distance;
};

static struct repeat measure(struct pl_span text, size_t at, size_t distance)
{
    size_t n = 0;
    while (distance && n < RUN_MAX && at + n < text.n &&
           text.p[at + n] == text.p[at + n - distance])
        n++;
    return (struct repeat){n < REPEAT_MIN ? 0 : n, distance};
}

/* Notes this position, and returns the distance to the last one whose bytes had the same hash. */
static size_t note(uint32_t *index, struct pl_span text, size_t at)
{
    if (text.n - at < REPEAT_MIN)
        return 0;
    struct pl_rd bytes = pl_rd(pl_span_sub(text, at, REPEAT_MIN));
    uint32_t *slot = &index[pl_rd_be64(&bytes) * UINT64_C(0x9e3779b97f4a7c15) >> (64 - INDEX_BITS)];
    const size_t distance = at - *slot;
    *slot = (uint32_t)at;
    return distance;
}

static void put_step(struct pl_wr *out, struct pl_span literal, struct repeat repeat)
{
    pl_wr_u8(out, (uint8_t)literal.n);
    pl_wr_bytes(out, literal);
    pl_wr_u8(out, (uint8_t)repeat.n);
    if (!repeat.n)
        return;
    pl_wr_u8(out, (uint8_t)(repeat.distance >> 16));
    pl_wr_be16(out, (uint16_t)repeat.distance);
}

static pl_err pack(struct pl_wr *out, struct pl_span text)
{
    uint32_t *index PL_CLEANUP(pl_heap_cleanup) = calloc((size_t)1 << INDEX_BITS, sizeof(*index));
    size_t from = 0, distance = 0;
    PL_REQUIRE(index, NO_MEMORY);
    for (size_t at = 0; at < text.n;) {
        const struct repeat same = measure(text, at, distance);
        const struct repeat other = measure(text, at, note(index, text, at));
        const struct repeat best = other.n > same.n ? other : same;
        if (!best.n && ++at - from < RUN_MAX && at < text.n)
            continue;
        put_step(out, pl_span_sub(text, from, at - from), best);
        for (size_t i = 1; i < best.n; i++)
            (void)note(index, text, at + i);
        distance = best.n ? best.distance : distance;
        from = at += best.n;
    }
    return pl_wr_end(out);
}

pl_err pl_supplements_pack(struct pl_wr *out, const struct pl_span next[static PL_ANNEX_PARTS],
                           const struct pl_roster *current)
{
    struct pl_wr plain PL_CLEANUP(pl_wr_free) = pl_wr_heap(PLAIN_BYTES);
    *out = pl_wr_heap((size_t)2 * PLAIN_BYTES);
    for (enum pl_annex_part part = PL_PART_POLICIES; part < PL_ANNEX_PARTS; part++) {
        const struct pl_span old = pl_annex_part_text(current, part);
        if (next[part].n)
            pl_wr_vec(&plain, next[part]);
        if (old.n && !pl_span_eq(old, next[part]))
            pl_wr_vec(&plain, old);
    }
    PL_TRY(pl_wr_end(&plain));
    return plain.n ? pack(out, pl_wr_span(&plain)) : PL_OK;
}

/* ---- Unpacking ------------------------------------------------------------------------------- */

pl_err pl_supplements_unpack(struct pl_wr *out, struct pl_span packed)
{
    *out = pl_wr_heap(PLAIN_BYTES);
    for (struct pl_rd in = pl_rd(packed); pl_rd_left(&in);) {
        pl_wr_bytes(out, pl_rd_bytes(&in, pl_rd_u8(&in)));
        const size_t n = pl_rd_u8(&in);
        size_t distance = n ? (size_t)pl_rd_u8(&in) << 16 : 0;
        distance |= n ? pl_rd_be16(&in) : 0;
        PL_REQUIRE(!in.bad && !out->bad && (!n || (distance && distance <= out->n)), APPROVAL_FILE);
        if (!n)
            continue;
        uint8_t *to = pl_wr_take(out, n);
        PL_REQUIRE(to, APPROVAL_FILE);
        for (const uint8_t *end = to + n; to < end; to++)
            *to = *(to - distance);
    }
    return PL_OK;
}
