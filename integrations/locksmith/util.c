#include "integrations/locksmith/util.h"
#include "base/message.h"

#include <iconv.h>
#include <malloc.h>
#include <stdarg.h>
#include <stdio.h>
#include <string.h>
#include <sys/prctl.h>
#include <unistd.h>

void pl_ls_describe(pl_err e, const char *format, ...)
{
    char head[PL_LS_DETAIL_MAX], joined[2 * PL_LS_DETAIL_MAX + 2];
    va_list ap;
    if (e == PL_OK)
        return;
    va_start(ap, format);
    vsnprintf(head, sizeof(head), format, ap);
    va_end(ap);
    const char *tail = pl_failure_detail(e);
    snprintf(joined, sizeof(joined), "%s%s%s", head, *tail ? ": " : "", tail);
    pl_ls_printable(head, sizeof(head), pl_span_str(joined));
    (void)pl_failure_set(e, head, pl_failure_diagnosis(e));
}

const char *pl_ls_message(pl_err e)
{
    static thread_local char text[PL_LS_DETAIL_MAX + 400];
    char message[PL_LS_DETAIL_MAX + 320];
    pl_message(message, sizeof(message), pl_err_code(e), pl_failure_detail(e));
    snprintf(text, sizeof(text), "%s [%s]", message, pl_code_name(pl_err_code(e)));
    return text;
}

const char *pl_ls_errno(int error)
{
    static thread_local char text[128];
    return strerror_r(error, text, sizeof(text));
}

void pl_ls_printable(char *out, size_t cap, struct pl_span text)
{
    size_t n = 0;
    for (size_t at = 0; at < text.n;) {
        const uint8_t *p = text.p + at;
        size_t length = pl_utf8_one(p, text.p + text.n);
        bool control = *p < 0x20 || *p == 0x7f || (length == 2 && *p == 0xc2 && p[1] < 0xa0);
        bool keep = length > 0 && !control;
        size_t written = keep ? length : 1;
        if (n + written >= cap)
            break;
        memcpy(out + n, keep ? (const char *)p : "?", written);
        n += written;
        at += length ? length : 1;
    }
    out[n] = '\0';
}

static bool is_space(uint8_t c) { return c == ' ' || (c >= '\t' && c <= '\r'); }

struct pl_span pl_ls_trim(struct pl_span text)
{
    while (text.n && is_space(text.p[0]))
        text = pl_span(text.p + 1, text.n - 1);
    while (text.n && is_space(text.p[text.n - 1]))
        text.n--;
    return text;
}

struct pl_span pl_ls_line(struct pl_span *rest)
{
    const uint8_t *end = rest->n ? memchr(rest->p, '\n', rest->n) : NULL;
    struct pl_span line = pl_span(rest->p, end ? (size_t)(end - rest->p) : rest->n);
    *rest = end ? pl_span(end + 1, rest->n - line.n - 1) : pl_span("", 0);
    return line;
}

bool pl_ls_skip(struct pl_span *text, const char *prefix)
{
    size_t n = strlen(prefix);
    if (text->n < n || memcmp(text->p, prefix, n) != 0)
        return false;
    *text = pl_span(text->p + n, text->n - n);
    return true;
}

static pl_err from_utf16(struct pl_wr *out, struct pl_span in, const char *encoding)
{
    struct pl_wr copy PL_CLEANUP(pl_wr_free) = pl_wr_heap(in.n + 1);
    size_t left = in.n, room = 2 * in.n + 1;
    *out = pl_wr_heap(room);
    pl_wr_bytes(&copy, in);
    char *from = (char *)copy.p, *to = (char *)pl_wr_take(out, room);
    PL_REQUIRE(to && !copy.bad, NO_MEMORY);
    iconv_t converter = iconv_open("UTF-8", encoding);
    bool ok = (intptr_t)converter != -1;
    if (ok) {
        ok = !left || iconv(converter, &from, &left, &to, &room) != (size_t)-1;
        iconv_close(converter);
    }
    PL_LS_REQUIRE(ok, ENCODING, "the file is not valid UTF-16; save it as UTF-8");
    out->n -= room;
    return PL_OK;
}

/* A CR by itself ends a line only in a text that has no LF. */
static void put_with_line_feeds(struct pl_wr *out, struct pl_span in)
{
    bool has_lf = in.n && memchr(in.p, '\n', in.n);
    for (size_t i = 0; i < in.n; i++) {
        if (in.p[i] == '\r' && !has_lf)
            pl_wr_u8(out, '\n');
        else if (in.p[i] != '\r' || i + 1 == in.n || in.p[i + 1] != '\n')
            pl_wr_u8(out, in.p[i]);
    }
}

pl_err pl_ls_normalize(struct pl_wr *out, struct pl_span in)
{
    struct pl_wr converted PL_CLEANUP(pl_wr_free) = {0};
    bool little = pl_ls_skip(&in, "\xff\xfe"), big = !little && pl_ls_skip(&in, "\xfe\xff");
    bool marked = little || big || pl_ls_skip(&in, "\xef\xbb\xbf");
    bool binary = !marked && in.n && (in.p[0] & 0x80) && !pl_utf8_ok(in);
    if (little || big) {
        PL_TRY(from_utf16(&converted, in, little ? "UTF-16LE" : "UTF-16BE"));
        in = pl_wr_span(&converted);
    }
    *out = pl_wr_heap(in.n + 1);
    if (binary)
        pl_wr_bytes(out, in);
    else
        put_with_line_feeds(out, in);
    return pl_wr_end(out);
}

pl_err pl_ls_read_text(struct pl_wr *out, const char *path, size_t max_bytes)
{
    struct pl_wr raw PL_CLEANUP(pl_wr_free) = pl_wr_heap(max_bytes);
    pl_err e = pl_file_read(&raw, path, max_bytes);
    pl_failure_clear();
    if (pl_err_code(e) == PL_E_FILE_SIZE)
        return PL_LS_EXPLAIN(e, "the limit is %zu bytes", max_bytes);
    PL_TRY(e);
    return pl_ls_normalize(out, pl_wr_span(&raw));
}

pl_err pl_ls_protect_memory(void)
{
    (void)mallopt(M_PERTURB, 0xa5);
    PL_REQUIRE(prctl(PR_SET_DUMPABLE, 0UL, 0UL, 0UL, 0UL) == 0, HARDEN);
    return PL_OK;
}

void pl_ls_close(int *fd)
{
    if (*fd >= 0)
        close(*fd);
    *fd = -1;
}
