#include "platform/marks.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

enum { FIRST = 0xa0, LAST = 0x10ffff, SURROGATES = 0xd800, PIECE_MAX = 12 };

/* The length of the character, escape or pair of escapes that starts the text. */
static size_t piece_length(struct pl_span s)
{
    size_t n = s.p[0] == '\\' ? 2 : pl_utf8_one(s.p, s.p + s.n);
    if (s.p[0] == '\\' && s.n >= 6 && s.p[1] == 'u')
        n = (s.p[2] | 0x20) == 'd' && s.p[3] >= '8' ? PIECE_MAX : 6;
    return n && n <= s.n ? n : 1;
}

/* The piece's code point if canonical JSON lacks it; otherwise 0. */
static uint32_t lacking(struct pl_span piece)
{
    char quoted[PIECE_MAX + 3], text[8];
    uint8_t room[64];
    struct pl_wr canonical = pl_wr_fixed(room, sizeof(room));
    struct pl_json j;
    size_t n = 0;
    snprintf(quoted, sizeof(quoted), "\"%.*s\"", (int)piece.n, (const char *)piece.p);
    pl_json_init(&j, pl_span_str(quoted));
    if (!pl_json_str(&j, text, sizeof(text), 2, &n) ||
        pl_jcs(&canonical, pl_span_str(quoted)) == PL_OK)
        return 0;
    uint32_t c = (uint8_t)text[0] & 0xffu >> (n + 1);
    for (size_t i = 1; i < n; i++)
        c = c << 6 | ((uint8_t)text[i] & 0x3fu);
    return c >= FIRST ? c : 0;
}

void pl_input_marks_escape(struct pl_wr *out, struct pl_span json)
{
    for (size_t i = 0, n; i < json.n; i += n) {
        char escape[16];
        n = piece_length(pl_span_sub(json, i, json.n - i));
        const uint32_t c = n > 1 ? lacking(pl_span(json.p + i, n)) : 0;
        if (c)
            snprintf(escape, sizeof(escape), "\\\\u{%x}", c);
        pl_wr_bytes(out, c ? pl_span_str(escape) : pl_span(json.p + i, n));
    }
}

/* The length of the escape that starts the text, or 0. */
static size_t read_escape(uint32_t *out, struct pl_span s)
{
    char digits[8] = "";
    if (s.n < 5 || memcmp(s.p, "\\\\u{", 4) != 0)
        return 0;
    memcpy(digits, s.p + 4, s.n - 4 < sizeof(digits) ? s.n - 4 : sizeof(digits) - 1);
    const size_t n = strspn(digits, "0123456789abcdef");
    if (digits[n] != '}')
        return 0;
    digits[n] = '\0';
    *out = (uint32_t)strtoul(digits, NULL, 16);
    return *out >= FIRST && *out <= LAST && (*out & ~0x7ffu) != SURROGATES ? n + 5 : 0;
}

static void put_utf8(struct pl_wr *out, uint32_t c)
{
    const unsigned more = c < 0x800 ? 1 : c < 0x10000 ? 2 : 3;
    pl_wr_u8(out, (uint8_t)(0xff80u >> more | c >> 6 * more));
    for (unsigned i = more; i-- > 0;)
        pl_wr_u8(out, (uint8_t)(0x80 | (c >> 6 * i & 0x3f)));
}

void pl_input_marks_unescape(struct pl_wr *out, struct pl_span json)
{
    for (size_t i = 0, n; i < json.n; i += n) {
        uint32_t c = 0;
        n = read_escape(&c, pl_span_sub(json, i, json.n - i));
        if (n) {
            put_utf8(out, c);
            continue;
        }
        n = json.p[i] == '\\' && i + 1 < json.n ? 2 : 1;
        pl_wr_bytes(out, pl_span(json.p + i, n));
    }
}
