#include "daemons/image/helpers/response.h"
#include "platform/input/input.h"

#include <stdlib.h>
#include <string.h>
#include <strings.h>

enum { STATUS_AT = sizeof("HTTP/1.1 ") - 1, STATUS_DIGITS = 3, HEXADECIMAL = 16 };

static struct pl_span after(struct pl_span text, size_t n)
{
    return pl_span_sub(text, n, text.n - n);
}

static bool next_line(struct pl_span *out, struct pl_span *rest)
{
    const struct pl_span end = pl_text_from(*rest, "\r\n");
    if (!end.n)
        return false;
    *out = pl_span(rest->p, rest->n - end.n);
    *rest = after(end, 2);
    return true;
}

static bool begins(struct pl_span line, const char *word)
{
    return line.n >= strlen(word) && strncasecmp((const char *)line.p, word, strlen(word)) == 0;
}

static bool read_chunks(struct pl_wr *body, struct pl_span rest)
{
    struct pl_span line;
    while (next_line(&line, &rest) && line.p[0] && strchr("0123456789abcdefABCDEF", line.p[0])) {
        char digits[HEXADECIMAL + 1] = "";
        memcpy(digits, line.p, line.n < HEXADECIMAL ? line.n : HEXADECIMAL);
        const unsigned long n = strtoul(digits, NULL, HEXADECIMAL);
        if (n == 0 || n > rest.n)
            return n == 0;
        pl_wr_bytes(body, pl_span(rest.p, n));
        rest = after(rest, n);
        if (!next_line(&line, &rest) || line.n)
            return false;
    }
    return false;
}

static bool read_message(struct pl_wr *body, struct pl_span rest, bool closed)
{
    static const char length_name[] = "content-length:";
    struct pl_span line;
    uint64_t length = 0;
    bool has_length = false;
    bool chunked = false;
    do {
        if (!next_line(&line, &rest))
            return false;
        chunked |= begins(line, "transfer-encoding:");
        if (!begins(line, length_name))
            continue;
        has_length = true;
        if (pl_undecimal(&length, pl_trimmed(after(line, strlen(length_name)))) != PL_OK)
            return false;
    } while (line.n);
    if (chunked)
        return read_chunks(body, rest);
    if (has_length ? length > rest.n : !closed)
        return false;
    pl_wr_bytes(body, has_length ? pl_span(rest.p, length) : rest);
    return true;
}

unsigned response_parse(struct pl_wr *body, struct pl_span in, bool closed)
{
    struct pl_span line;
    uint64_t status = 0;
    const bool whole =
        next_line(&line, &in) && begins(line, "HTTP/1.") && line.n >= STATUS_AT + STATUS_DIGITS &&
        pl_undecimal(&status, pl_span_sub(line, STATUS_AT, STATUS_DIGITS)) == PL_OK &&
        read_message(body, in, closed) && pl_wr_end(body) == PL_OK;
    return whole ? (unsigned)status : 0;
}

struct pl_span response_element(struct pl_span xml, const char *tag)
{
    const struct pl_span element = pl_text_from(xml, tag);
    if (!element.n)
        return element;
    const struct pl_span text = after(element, strlen(tag));
    const struct pl_span end = pl_text_from(text, "<");
    return end.n ? pl_trimmed(pl_span(text.p, text.n - end.n)) : end;
}
