#include "threshold/membership.h"
#include "threshold/terms.h"

#include <string.h>

enum { TYPE_NAME_MAX = 31 };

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
    pl_wr_u8(w, (uint8_t)m->format);
    if (m->format == 1)
        pl_wr_u8(w, m->type == PL_KEY_AES256_GCM);
    else
        pl_wr_vec(w, pl_span_str(pl_key_type_word(m->type)));
    pl_wr_u8(w, m->imported);
    pl_wr_u8(w, (uint8_t)m->k);
    pl_wr_u8(w, (uint8_t)m->n);
    pl_wr_be64(w, m->generation);
    pl_wr_bytes(w, PL_ARR(m->origin));
    pl_wr_bytes(w, PL_ARR(m->transcript));
    pl_wr_bytes(w, m->ids);
    pl_wr_vec(w, m->lines);
    if (m->format == 1)
        return;
    pl_wr_u8(w, (uint8_t)m->vacancies);
    pl_wr_u8(w, (uint8_t)m->vendors);
    pl_wr_u8(w, m->reshared);
    pl_wr_vec(w, m->ranges);
}

size_t pl_membership_public_bytes(const struct pl_membership *m)
{
    if (pl_type_is_rsa(m->type))
        return pl_rsa_public_bytes(pl_type_row(m->type), pl_subkey_count(m->k, m->n));
    return m->encrypts ? (size_t)pl_subkey_count(m->k, m->n) * PL_SHA256_BYTES
                       : (size_t)m->k * pl_type_row(m->type)->public_n;
}

static enum pl_key_type read_type(struct pl_rd *r, unsigned format)
{
    if (format != 1)
        return format == 2 || format == 3 ? pl_key_type_of(pl_rd_vec(r, TYPE_NAME_MAX))
                                          : PL_KEY_NONE;
    const uint8_t flag = pl_rd_u8(r);
    return flag == 0 ? PL_KEY_ED25519 : flag == 1 ? PL_KEY_AES256_GCM : PL_KEY_NONE;
}

static pl_err check_ranges(const struct pl_membership *m)
{
    uint32_t before = 0;
    PL_REQUIRE(m->epochs > 0 && (pl_membership_oldest(m) > 1) == (m->format == 3), CEREMONY_STATE);
    for (uint32_t epoch = 1; epoch <= m->epochs; epoch++) {
        const struct pl_version_range range = pl_membership_range(m, epoch);
        PL_REQUIRE(before < range.first && range.first <= range.last, CEREMONY_STATE);
        PL_REQUIRE(range.first == range.last || pl_membership_derives(m, epoch), CEREMONY_STATE);
        before = range.last;
    }
    PL_REQUIRE(before <= PL_LIMIT_THRESHOLD_VERSIONS, CEREMONY_STATE);
    return PL_OK;
}

static pl_err read_format_2(struct pl_membership *m, struct pl_rd *r)
{
    m->vacancies = pl_rd_u8(r);
    m->vendors = pl_rd_u8(r);
    const uint8_t reshared = pl_rd_u8(r);
    m->reshared = reshared;
    m->ranges = pl_rd_vec(r, UINT16_MAX);
    m->epochs = (uint32_t)(m->ranges.n / PL_RANGE_BYTES);
    PL_REQUIRE(!r->bad && reshared <= 1 && m->ranges.n % PL_RANGE_BYTES == 0, CEREMONY_STATE);
    PL_REQUIRE(m->vacancies <= pl_threshold_vacancies_max(m->k, m->n) && m->vendors <= m->n,
               CEREMONY_STATE);
    return check_ranges(m);
}

static pl_err read_head(struct pl_membership *m, struct pl_rd *r)
{
    m->format = pl_rd_u8(r);
    m->type = read_type(r, m->format);
    m->encrypts = !pl_type_has_shares(m->type);
    const uint8_t imported = pl_rd_u8(r);
    m->imported = imported;
    m->k = pl_rd_u8(r);
    m->n = pl_rd_u8(r);
    m->generation = pl_rd_be64(r);
    pl_rd_copy(r, m->origin, sizeof(m->origin));
    pl_rd_copy(r, m->transcript, sizeof(m->transcript));
    m->ids = pl_rd_bytes(r, (size_t)32 * m->n);
    m->lines = pl_rd_vec(r, (size_t)PL_LINES_MAX * PL_LINE_BYTES);
    PL_REQUIRE(!r->bad && m->type != PL_KEY_NONE && imported <= 1, CEREMONY_STATE);
    PL_REQUIRE(m->lines.n % PL_LINE_BYTES == 0 && m->generation < PL_U53_MAX, CEREMONY_STATE);
    PL_REQUIRE(pl_threshold_check(m->type, m->k, m->n) == PL_OK, CEREMONY_STATE);
    return m->format >= 2 ? read_format_2(m, r) : PL_OK;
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
    if (m.format == 1) {
        m.epochs = (uint32_t)(m.body.n / each);
        m.reshared = m.generation > m.epochs;
    }
    PL_REQUIRE(m.body.n == 0 || m.body.n == m.epochs * each, CEREMONY_STATE);
    *out = m;
    return PL_OK;
}

struct pl_public_version pl_membership_version(const struct pl_membership *m, uint32_t epoch)
{
    const size_t n = pl_membership_public_bytes(m), each = sizeof(uint64_t) + n;
    struct pl_rd r = pl_rd(pl_span_sub(m->body, (epoch - 1) * each, each));
    const int64_t created_s = (int64_t)pl_rd_be64(&r);
    return (struct pl_public_version){created_s, pl_rd_bytes(&r, n)};
}

struct pl_version_range pl_membership_range(const struct pl_membership *m, uint32_t epoch)
{
    if (m->format == 1)
        return (struct pl_version_range){m->skipped + epoch, m->skipped + epoch};
    struct pl_rd r =
        pl_rd(pl_span_sub(m->ranges, (size_t)(epoch - 1) * PL_RANGE_BYTES, PL_RANGE_BYTES));
    const uint32_t first = pl_rd_be16(&r);
    return (struct pl_version_range){first, pl_rd_be16(&r)};
}

uint32_t pl_membership_epoch_of(const struct pl_membership *m, uint32_t version)
{
    uint32_t epoch = m->epochs;
    while (epoch > 1 && pl_membership_range(m, epoch).first > version)
        epoch--;
    return epoch;
}

bool pl_membership_derives(const struct pl_membership *m, uint32_t epoch)
{
    const bool has_version_1 = epoch == 1 && m->format != 3 && !m->skipped;
    return pl_type_derives(m->type) && !(m->imported && has_version_1);
}

static struct pl_span without_first(struct pl_span list, size_t bytes)
{
    return list.n ? pl_span_sub(list, bytes, list.n - bytes) : list;
}

void pl_membership_drop(struct pl_membership *m, uint32_t oldest)
{
    if (m->epochs == 0)
        return;
    const uint32_t n = pl_membership_epoch_of(m, oldest) - 1;
    m->ranges = without_first(m->ranges, (size_t)n * PL_RANGE_BYTES);
    m->body = without_first(m->body, n * (sizeof(uint64_t) + pl_membership_public_bytes(m)));
    m->epochs -= n;
    m->skipped += n;
}
