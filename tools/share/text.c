#include "tools/share_text.h"

#include "platform/input/input.h"

#include <ctype.h>
#include <string.h>

enum { SHORTEST_TEXT = 4 }; /* one byte and x, in hex or base64 */
enum { ESCAPE = 0x1b, DELETE = 0x7f };

/* Appends the characters of an ASCII text saved as UTF-8 or UTF-16. False if it is no such text. */
static bool read_ascii(struct pl_wr *out, struct pl_span file)
{
    const bool big = pl_span_has_prefix(file, PL_LIT("\xfe\xff")),
               wide = big || pl_span_has_prefix(file, PL_LIT("\xff\xfe"));
    const size_t step = wide ? 2 : 1,
                 mark = pl_span_has_prefix(file, PL_LIT("\xef\xbb\xbf")) ? 3 : 0;
    if (file.n % step)
        return false;
    for (size_t i = wide ? 2 : mark; i < file.n; i += step) {
        const uint8_t c = file.p[i + big];
        if ((wide && file.p[i + !big]) || c >= 0x7f || !(isprint(c) || isspace(c)))
            return false;
        pl_wr_u8(out, c);
    }
    return out->n >= SHORTEST_TEXT;
}

/* A file that is too long to be text by chance may also be wide without a mark, end in a NUL, or
 * hold colour codes and other characters than ASCII. */
static bool read_text(struct pl_wr *out, struct pl_span file)
{
    if (file.n < TOOL_SHARE_SURELY_TEXT)
        return read_ascii(out, file);
    pl_wr_bytes(out, file);
    pl_input_text(out);
    for (size_t i = 0; i < out->n; i++) {
        const uint8_t c = out->p[i];
        if (c == DELETE || (c < ' ' && c != ESCAPE && !isspace(c)))
            return false;
    }
    return out->n >= SHORTEST_TEXT && pl_utf8_ok(pl_wr_span(out));
}

/* Removes white space, and the label that `vault operator init` prints before a share. */
static void strip(struct pl_wr *text)
{
    const uint8_t *colon = memchr(text->p, ':', text->n);
    const bool label = colon && memmem(text->p, (size_t)(colon - text->p), "Key ", 4);
    size_t n = 0;
    for (size_t i = label ? (size_t)(colon - text->p) + 1 : 0; i < text->n; i++)
        if (!isspace(text->p[i]))
            text->p[n++] = text->p[i];
    pl_wipe(text->p + n, text->n - n);
    text->n = n;
}

static size_t hex_digits_at_end(struct pl_span s)
{
    size_t n = 0;
    while (n < s.n && isxdigit(s.p[s.n - 1 - n]))
        n++;
    return n;
}

/* [token-]index-hex */
static bool is_ssss(struct pl_span s)
{
    const size_t head = s.n - hex_digits_at_end(s);
    return head >= 2 && head < s.n && s.p[head - 1] == '-' && isdigit(s.p[head - 2]);
}

/* Appends what hex or base64 stands for. */
static bool decode(struct pl_wr *out, struct pl_span text)
{
    size_t n = text.n / 2;
    uint8_t *p = text.n ? pl_wr_take(out, text.n) : NULL;
    const bool good =
        p && (hex_digits_at_end(text) == text.n ? pl_unhex(p, n, text)
                                                : pl_unb64(p, text.n, &n, text)) == PL_OK;
    if (good)
        out->n = n;
    return good;
}

const char *tool_share_describe(struct pl_span file)
{
    struct pl_wr text PL_CLEANUP(pl_wr_free) = pl_wr_heap(TOOL_SHARE_TEXT_MAX);
    struct pl_wr bytes PL_CLEANUP(pl_wr_free) = pl_wr_heap(TOOL_SHARE_TEXT_MAX);
    if (pl_span_has_prefix(file, PL_LIT("PLSHARE1")))
        return "a Pleiad share file, which needs neither --plain nor --format";
    if (!read_text(&text, file))
        return NULL;
    strip(&text);
    if (is_ssss(pl_wr_span(&text)))
        return "a share of ssss, which only ssss-combine can read";
    if (!decode(&bytes, pl_wr_span(&text)))
        return "text that is not one share in hex or base64";
    if (pl_span_has_prefix(pl_wr_span(&bytes), PL_LIT("PLSHARE1")))
        return "a Pleiad share file in hex or base64, which needs neither --plain nor --format";
    return "hex or base64 text; use --format vault if it comes from HashiCorp Vault";
}

void tool_share_decode(struct pl_wr *file)
{
    struct pl_wr text PL_CLEANUP(pl_wr_free) = pl_wr_heap(TOOL_SHARE_TEXT_MAX);
    struct pl_wr bytes PL_CLEANUP(pl_wr_free) = pl_wr_heap(TOOL_SHARE_TEXT_MAX);
    if (pl_span_has_prefix(pl_wr_span(file), PL_LIT("PLSHARE1")) ||
        !read_text(&text, pl_wr_span(file)))
        return;
    strip(&text);
    if (!decode(&bytes, pl_wr_span(&text)) ||
        !pl_span_has_prefix(pl_wr_span(&bytes), PL_LIT("PLSHARE1")))
        return;
    memcpy(file->p, bytes.p, bytes.n);
    file->n = bytes.n;
}

pl_err tool_share_parse_vault(struct pl_share *out, struct pl_wr *file)
{
    struct pl_wr text PL_CLEANUP(pl_wr_free) = pl_wr_heap(TOOL_SHARE_TEXT_MAX);
    struct pl_wr bytes PL_CLEANUP(pl_wr_free) = pl_wr_heap(TOOL_SHARE_TEXT_MAX);
    struct pl_span share = pl_wr_span(file);
    if (read_text(&text, share)) {
        strip(&text);
        PL_REQUIRE(decode(&bytes, pl_wr_span(&text)), SHARE_FORMAT);
        share = pl_wr_span(&bytes);
    }
    PL_REQUIRE(!pl_span_has_prefix(share, PL_LIT("PLSHARE1")), SHARE_FORMAT);
    PL_REQUIRE(share.n >= 2, SHARE_LENGTH);
    PL_REQUIRE(share.p[share.n - 1] != 0, SHARE_POINT);
    memmove(file->p, share.p, share.n);
    *out = (struct pl_share){file->p[share.n - 1], pl_span(file->p, share.n - 1)};
    return PL_OK;
}
