/* What mail and chat programs do to a document, an id or a line of text. */
#include "platform/input/internal.h"

#include <string.h>

/* ---- Documents ------------------------------------------------------------------------------- */

bool pl_input_is_json(struct pl_span text)
{
    struct pl_json j;
    pl_json_init(&j, text);
    pl_json_skip(&j);
    return pl_json_end(&j) == PL_OK;
}

static bool has_only(struct pl_span text, const char *allowed)
{
    for (size_t i = 0; i < text.n; i++)
        if (!text.p[i] || !strchr(allowed, text.p[i]))
            return false;
    return true;
}

static struct pl_span first_line(struct pl_span text)
{
    return pl_span(text.p, text.n - pl_text_from(text, "\n").n);
}

/* Finds the lines from the first opening brace to the last closing one, and the marks before the
 * first brace. What is left out has no brace, so it cannot be a part of the document. */
static bool find_body(struct pl_span *out, struct pl_span *out_prefix, struct pl_span text)
{
    const size_t open = text.n - pl_text_from(text, "{").n;
    size_t start = open, end = text.n;
    while (start && text.p[start - 1] != '\n')
        start--;
    while (end > open && text.p[end - 1] != '}')
        end--;
    const struct pl_span below = pl_input_after(text, end);
    *out = pl_span_sub(text, start, end - start);
    *out_prefix = pl_span_sub(text, start, open - start);
    return end > open && has_only(*out_prefix, "> \t`") && has_only(first_line(below), " \t`") &&
           !pl_text_from(pl_span(text.p, start), "}").n && !pl_text_from(below, "{").n;
}

/* Appends the lines without their prefix, each followed by `end`. */
static void put_lines(struct pl_wr *out, struct pl_span body, struct pl_span prefix,
                      const char *end)
{
    while (body.n) {
        const struct pl_span line = first_line(body);
        if (pl_span_has_prefix(line, prefix))
            pl_wr_bytes(out, pl_input_after(line, prefix.n));
        else if (!pl_span_eq(pl_trimmed(line), pl_trimmed(prefix)))
            pl_wr_bytes(out, line);
        pl_wr_str(out, end);
        body = pl_input_after(body, line.n + (line.n < body.n));
    }
}

/* Whether one line was cut at a fixed width, which takes two cuts to show. Other ways to wrap it
 * drop or add a space, and quoted-printable adds an equals sign. */
static bool is_cut_evenly(struct pl_span body, struct pl_span prefix)
{
    const size_t width = first_line(body).n;
    size_t indented = 0, breaks = 0;
    for (; first_line(body).n < body.n; breaks++) {
        if (first_line(body).n != width || body.p[width - 1] == '=')
            return false;
        body = pl_input_after(body, width + 1);
        indented += body.n > prefix.n && body.p[prefix.n] == ' ';
    }
    return body.n <= width && breaks > 1 && indented < breaks;
}

void pl_input_mail(struct pl_wr *file)
{
    const struct pl_span text = pl_wr_span(file);
    struct pl_span body, prefix;
    if (!text.n || !find_body(&body, &prefix, text) || pl_input_is_json(text))
        return;
    struct pl_wr out PL_CLEANUP(pl_wr_free) = pl_wr_heap(text.n + 2);
    for (const uint8_t *p = text.p; p < body.p; p++) /* errors keep their line numbers */
        pl_wr_str(&out, *p == '\n' ? "\n" : "");
    put_lines(&out, body, prefix, "\n");
    if (!pl_input_is_json(pl_wr_span(&out)) && is_cut_evenly(body, prefix)) {
        out.n = 0;
        put_lines(&out, body, prefix, "");
        /* Only a signature would reveal a space that was lost at the end of a full line. */
        if (!pl_input_is_signed(pl_wr_span(&out)) &&
            pl_input_kind_of(pl_wr_span(&out)) != PL_INPUT_REPLY)
            return;
    }
    if (pl_input_is_json(pl_wr_span(&out)) && pl_input_kind_of(pl_wr_span(&out)))
        pl_input_replace(file, &out);
}

/* ---- Ids and lines --------------------------------------------------------------------------- */

const char *pl_input_plain(struct pl_span *text)
{
    static const char *const rows[][2] = {
        {"\u2010", "-"}, {"\u2011", "-"}, {"\u2012", "-"}, {"\u2013", "-"}, {"\u2014", "-"},
        {"\u2212", "-"}, {"\u00a0", " "}, {"\u202f", " "}, {"\u2018", "'"}, {"\u2019", "'"},
        {"\u201c", "'"}, {"\u201d", "'"}, {"\u00ad", ""},  {"\u200b", ""},  {"\u200e", ""},
        {"\u2060", ""},  {"\ufeff", ""}};
    for (size_t i = 0; i < sizeof(rows) / sizeof(*rows); i++)
        if (pl_input_skip(text, rows[i][0]))
            return rows[i][1];
    return NULL;
}

void pl_input_id(struct pl_wr *out, struct pl_span text)
{
    static const char around[] = " \t'\"`";
    const size_t start = out->n;
    while (text.n) {
        const char *plain = pl_input_plain(&text);
        const uint8_t c = plain ? (uint8_t)*plain : text.p[0];
        text = pl_input_after(text, plain ? 0 : 1);
        const bool leads = out->n == start && (strchr(around, c) || c == '>');
        if (c && c != '\r' && c != '\n' && !leads)
            pl_wr_u8(out, c);
    }
    while (out->n > start && strchr(around, out->p[out->n - 1]))
        out->n--;
}

void pl_input_one_line(struct pl_wr *out, struct pl_span text)
{
    text = pl_trimmed(text);
    while (text.n) {
        const bool breaks = text.p[0] != ' ' && pl_input_is_space(text.p[0]);
        pl_wr_u8(out, breaks ? ' ' : text.p[0]);
        text = breaks ? pl_trimmed(text) : pl_input_after(text, 1);
    }
}
