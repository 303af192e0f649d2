/* Text encodings, byte order marks and line ends. */
#include "platform/input/internal.h"

#include <string.h>
#include <strings.h>

enum { CTRL_Z = 0x1a, BYTE_ORDER_MARK = 0xfeff };

struct pl_span pl_trimmed(struct pl_span text)
{
    while (text.n && pl_input_is_space(text.p[0]))
        text = pl_input_after(text, 1);
    while (text.n && pl_input_is_space(text.p[text.n - 1]))
        text.n--;
    return text;
}

struct pl_span pl_text_from(struct pl_span text, const char *word)
{
    const uint8_t *at = text.n ? memmem(text.p, text.n, word, strlen(word)) : NULL;
    return pl_span(at, at ? text.n - (size_t)(at - text.p) : 0);
}

bool pl_text_item(struct pl_span *out, const char **list, const char *separators)
{
    if (!*list)
        return false;
    *out = pl_span(*list, strcspn(*list, separators));
    *list = (*list)[out->n] ? *list + out->n + 1 : NULL;
    return true;
}

bool pl_input_skip(struct pl_span *text, const char *prefix)
{
    const size_t n = strlen(prefix);
    if (text->n < n || text->n == 0 || strncasecmp((const char *)text->p, prefix, n) != 0)
        return false;
    *text = pl_input_after(*text, n);
    return true;
}

bool pl_input_is_text(struct pl_span bytes)
{
    for (size_t i = 0; i < bytes.n; i++)
        if (bytes.p[i] < ' ' && !pl_input_is_space(bytes.p[i]))
            return false;
    return true;
}

void pl_input_replace(struct pl_wr *file, const struct pl_wr *with)
{
    file->bad |= with->bad || (!file->heap && with->n >= file->cap);
    if (file->bad)
        return;
    if (file->n)
        pl_wipe(file->p, file->n);
    file->n = 0;
    if (file->heap && file->max <= with->n)
        file->max = with->n + 1;
    pl_wr_bytes(file, pl_wr_span(with));
    pl_wr_u8(file, 0);
    file->n -= !file->bad;
}

struct encoding {
    size_t width; /* of a code unit, in bytes */
    bool big_endian;
};

static uint32_t unit(struct pl_rd *r, struct encoding e)
{
    if (e.width == 4)
        return e.big_endian ? pl_rd_be32(r) : pl_rd_le32(r);
    return e.big_endian ? pl_rd_be16(r) : pl_rd_le16(r);
}

static void put_utf8(struct pl_wr *out, uint32_t c)
{
    const unsigned more = (unsigned)((c >= 0x80) + (c >= 0x800) + (c >= 0x10000));
    pl_wr_u8(out, (uint8_t)(more ? 0xff80u >> more | c >> 6 * more : c));
    for (unsigned i = more; i-- > 0;)
        pl_wr_u8(out, (uint8_t)(0x80 | (c >> 6 * i & 0x3f)));
}

/* Without a mark, only text that starts with four ASCII characters is taken to be wide. */
static bool is_encoded_so(struct pl_span file, struct encoding e)
{
    struct pl_rd r = pl_rd(file);
    for (unsigned i = 0; i < 4; i++) {
        const uint32_t c = unit(&r, e);
        if (i == 0 && c == BYTE_ORDER_MARK)
            break;
        if (c < '\t' || c >= 0x7f)
            return false;
    }
    return file.n % e.width == 0;
}

static bool transcode(struct pl_wr *out, struct pl_span file, struct encoding e)
{
    for (struct pl_rd r = pl_rd(file); pl_rd_left(&r) > 0;) {
        uint32_t c = unit(&r, e);
        if (e.width == 2 && c >> 10 == 0xd800 >> 10) {
            const uint32_t low = unit(&r, e);
            if (low >> 10 != 0xdc00 >> 10)
                return false;
            c = 0x10000 + ((c & 0x3ff) << 10 | (low & 0x3ff));
        }
        if (c > 0x10ffff)
            return false;
        put_utf8(out, c);
    }
    return pl_utf8_ok(pl_wr_span(out));
}

/* The file itself, or its conversion in `room`. */
static struct pl_span as_utf8(struct pl_wr *room, struct pl_span file)
{
    static const struct encoding wide[] = {{4, false}, {4, true}, {2, false}, {2, true}};
    for (size_t i = 0; i < sizeof(wide) / sizeof(*wide); i++)
        if (is_encoded_so(file, wide[i]))
            return transcode(room, file, wide[i]) ? pl_wr_span(room) : file;
    return file;
}

void pl_input_spaces(struct pl_wr *file)
{
    struct pl_wr out PL_CLEANUP(pl_wr_free) = pl_wr_heap(file->n + 1);
    struct pl_span text = pl_wr_span(file);
    if (!pl_input_is_text(text))
        return;
    for (struct pl_span at; (at = pl_text_from(text, "\xc2\xa0")).n;) {
        pl_wr_bytes(&out, pl_span(text.p, text.n - at.n));
        pl_wr_u8(&out, ' ');
        text = pl_input_after(at, 2);
    }
    pl_wr_bytes(&out, text);
    if (out.n != file->n)
        pl_input_replace(file, &out);
}

void pl_input_text(struct pl_wr *file)
{
    struct pl_wr room PL_CLEANUP(pl_wr_free) = pl_wr_heap(2 * file->n + 1);
    struct pl_wr out PL_CLEANUP(pl_wr_free) = pl_wr_heap(2 * file->n + 1);
    struct pl_span text = as_utf8(&room, pl_wr_span(file));
    while (pl_input_skip(&text, "\xef\xbb\xbf"))
        ;
    while (text.n && (text.p[text.n - 1] == 0 || text.p[text.n - 1] == CTRL_Z))
        text.n--;
    file->bad |= room.bad;
    if (!pl_input_is_text(text))
        return;
    for (struct pl_span cr; (cr = pl_text_from(text, "\r")).n;) {
        pl_wr_bytes(&out, pl_span(text.p, text.n - cr.n));
        text = pl_input_after(cr, 1);
        if (text.n == 0 || text.p[0] != '\n')
            pl_wr_u8(&out, '\n');
    }
    pl_wr_bytes(&out, text);
    pl_input_replace(file, &out);
}
