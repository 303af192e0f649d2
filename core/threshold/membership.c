#include "threshold/membership.h"
#include "threshold/terms.h"

#include <string.h>

enum { FORMAT = 1 };

bool pl_lines_have(struct pl_span lines, const uint8_t line[static PL_LINE_BYTES])
{
    for (size_t at = 0; at < lines.n; at += PL_LINE_BYTES)
        if (memcmp(lines.p + at, line, PL_LINE_BYTES) == 0)
            return true;
    return false;
}

void pl_lines_add(struct pl_wr *lines, const uint8_t line[static PL_LINE_BYTES])
{
    if (!pl_lines_have(pl_wr_span(lines), line))
        pl_wr_bytes(lines, pl_span(line, PL_LINE_BYTES));
}

bool pl_lines_cross(struct pl_span lines, const uint8_t line[static PL_LINE_BYTES])
{
    for (size_t at = 0; at < lines.n; at += PL_LINE_BYTES)
        if (lines.p[at] != line[0] && memcmp(lines.p + at + 1, line + 1, PL_LINE_BYTES - 1) == 0)
            return true;
    return false;
}

void pl_membership_write_head(struct pl_wr *w, const struct pl_membership *m)
{
    pl_wr_u8(w, FORMAT);
    pl_wr_u8(w, m->encrypts);
    pl_wr_u8(w, m->imported);
    pl_wr_u8(w, (uint8_t)m->k);
    pl_wr_u8(w, (uint8_t)m->n);
    pl_wr_be64(w, m->generation);
    pl_wr_bytes(w, PL_ARR(m->origin));
    pl_wr_bytes(w, PL_ARR(m->transcript));
    pl_wr_bytes(w, m->ids);
    pl_wr_vec(w, m->lines);
}

size_t pl_membership_public_bytes(const struct pl_membership *m)
{
    return m->encrypts ? (size_t)pl_subkey_count(m->k, m->n) * PL_SHA256_BYTES
                       : (size_t)m->k * PL_POINT_BYTES;
}

static pl_err read_head(struct pl_membership *m, struct pl_rd *r)
{
    const uint8_t format = pl_rd_u8(r), encrypts = pl_rd_u8(r), imported = pl_rd_u8(r);
    m->encrypts = encrypts;
    m->imported = imported;
    m->k = pl_rd_u8(r);
    m->n = pl_rd_u8(r);
    m->generation = pl_rd_be64(r);
    pl_rd_copy(r, m->origin, sizeof(m->origin));
    pl_rd_copy(r, m->transcript, sizeof(m->transcript));
    m->ids = pl_rd_bytes(r, (size_t)32 * m->n);
    m->lines = pl_rd_vec(r, (size_t)PL_LINES_MAX * PL_LINE_BYTES);
    PL_REQUIRE(!r->bad && format == FORMAT && encrypts <= 1 && imported <= 1, CEREMONY_STATE);
    PL_REQUIRE(m->lines.n % PL_LINE_BYTES == 0 && m->generation < PL_U53_MAX, CEREMONY_STATE);
    PL_REQUIRE(pl_threshold_check(encrypts ? PL_KEY_AES256_GCM : PL_KEY_ED25519, m->k, m->n) ==
                   PL_OK,
               CEREMONY_STATE);
    return PL_OK;
}

pl_err pl_membership_read(struct pl_membership *out, struct pl_span in)
{
    struct pl_rd r = pl_rd(in);
    struct pl_membership m = {0};
    *out = m;
    PL_TRY(read_head(&m, &r));
    const size_t each = sizeof(uint64_t) + pl_membership_public_bytes(&m);
    m.head = pl_span(in.p, in.n - pl_rd_left(&r));
    m.body = pl_rd_bytes(&r, pl_rd_left(&r));
    m.versions = (uint32_t)(m.body.n / each);
    PL_REQUIRE(m.body.n % each == 0, CEREMONY_STATE);
    *out = m;
    return PL_OK;
}

struct pl_public_version pl_membership_version(const struct pl_membership *m, uint32_t number)
{
    const size_t n = pl_membership_public_bytes(m), each = sizeof(uint64_t) + n;
    struct pl_rd r = pl_rd(pl_span_sub(m->body, (number - 1) * each, each));
    const int64_t created_s = (int64_t)pl_rd_be64(&r);
    return (struct pl_public_version){created_s, pl_rd_bytes(&r, n)};
}
