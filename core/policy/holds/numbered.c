#include "policy/holds/numbered.h"

void pl_numbered_write(struct pl_wr *out, const struct pl_numbered *h)
{
    pl_wr_bytes(out, PL_ARR(h->tag));
    pl_wr_u8(out, h->subject);
    pl_wr_be64(out, h->number);
    pl_wr_bytes(out, PL_ARR(h->result));
}

bool pl_numbered_read(struct pl_numbered *out, struct pl_rd *in)
{
    pl_rd_copy(in, out->tag, sizeof(out->tag));
    out->subject = pl_rd_u8(in);
    out->number = pl_rd_be64(in);
    pl_rd_copy(in, out->result, sizeof(out->result));
    return !in->bad && out->subject >= PL_NUMBERED_FROZEN && out->subject <= PL_NUMBERED_NEWEST;
}

uint32_t pl_numbered_level(const struct pl_numbered *h)
{
    if (!h)
        return 0;
    struct pl_rd in = pl_rd(PL_ARR(h->result));
    return pl_rd_be32(&in);
}

bool pl_numbered_has_expired(const struct pl_numbered *h, int64_t now_s)
{
    return now_s > PL_NUMBERED_KEPT_S && h->number < (uint64_t)(now_s - PL_NUMBERED_KEPT_S);
}
