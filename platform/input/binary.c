/* Binary data that was saved as text. */
#include "platform/input/internal.h"

#include <string.h>

enum { LAYERS_MAX = 4 };

bool pl_decode_hex(struct pl_wr *out, struct pl_span text)
{
    struct pl_wr digits PL_CLEANUP(pl_wr_free) = pl_wr_heap(text.n + 1);
    text = pl_trimmed(text);
    (void)pl_input_skip(&text, "0x");
    for (size_t i = 0; i < text.n; i++) {
        const uint8_t c = text.p[i];
        if (!pl_input_is_space(c) && c != ':')
            pl_wr_u8(&digits, c >= 'A' && c <= 'F' ? (uint8_t)(c | 0x20) : c);
    }
    if (pl_wr_end(&digits) != PL_OK || digits.n == 0 || digits.n % 2)
        return false;
    uint8_t *raw = pl_wr_take(out, digits.n / 2);
    return raw && pl_unhex(raw, digits.n / 2, pl_wr_span(&digits)) == PL_OK;
}

bool pl_decode_base64(struct pl_wr *out, struct pl_span text)
{
    struct pl_wr url PL_CLEANUP(pl_wr_free) = pl_wr_heap(text.n + 1);
    size_t n = 0;
    text = pl_trimmed(text);
    while (text.n && (text.p[text.n - 1] == '=' || pl_input_is_space(text.p[text.n - 1])))
        text.n--;
    for (size_t i = 0; i < text.n; i++) {
        const uint8_t c = text.p[i];
        if (c == '+' || c == '/')
            pl_wr_u8(&url, c == '+' ? '-' : '_');
        else if (!pl_input_is_space(c))
            pl_wr_u8(&url, c);
    }
    const size_t size = url.n * 3 / 4;
    uint8_t *raw = size && pl_wr_end(&url) == PL_OK ? pl_wr_take(out, size) : NULL;
    return raw && pl_unb64u(raw, size, &n, pl_wr_span(&url)) == PL_OK && n == size;
}

/* HTML forms write a space as a plus sign, which shows in the first line of PEM. */
static bool decode_percent(struct pl_wr *out, struct pl_span text)
{
    const bool form = pl_text_from(text, "-----BEGIN+").n > 0;
    if (!pl_text_from(text, "%").n || pl_text_from(text, "-----BEGIN ").n)
        return false;
    for (size_t i = 0; i < text.n; i++) {
        if (text.p[i] != '%')
            pl_wr_u8(out, form && text.p[i] == '+' ? ' ' : text.p[i]);
        else if (i + 2 < text.n && pl_decode_hex(out, pl_span_sub(text, i + 1, 2)))
            i += 2;
        else
            return false;
    }
    return true;
}

/* Members that carry the payload: of dstack, Azure, Intel Trust Authority, Nitro tools, Node.js. */
static struct pl_span payload_of(struct pl_span object)
{
    static const char *const names[] = {
        "quote",       "Quote",    "td_quote", "tdx_quote",   "raw_quote", "rawQuote",
        "intel_quote", "evidence", "Evidence", "attestation", "document",  "attestation_document",
        "report",      "Report",   "data",
    };
    struct pl_span value = {0};
    for (size_t i = 0; !value.n && i < sizeof(names) / sizeof(*names); i++)
        value = pl_json_member(object, names[i]);
    return value;
}

static bool decode_json(struct pl_wr *out, struct pl_span text)
{
    struct pl_json j;
    uint64_t byte = 0;
    pl_json_init(&j, text);
    const enum pl_json_type type = pl_json_peek(&j);
    if (type == PL_JSON_OBJECT) {
        pl_wr_bytes(out, payload_of(text));
        return out->n > 0;
    }
    if (type == PL_JSON_STRING) {
        char *room = (char *)pl_wr_take(out, text.n);
        if (!room || !pl_json_str(&j, room, text.n, 1, &out->n))
            return false;
    } else {
        for (pl_json_array(&j); pl_json_item(&j) && pl_json_u53(&j, UINT8_MAX, &byte);)
            pl_wr_u8(out, (uint8_t)byte);
    }
    return pl_json_end(&j) == PL_OK;
}

struct block {
    struct pl_span label, body;
};

/* Finds the next PEM block and moves *text behind it. A block without an end has no body. */
static bool next_block(struct block *out, struct pl_span *text)
{
    struct pl_span rest = pl_text_from(*text, "-----BEGIN ");
    if (!pl_input_skip(&rest, "-----BEGIN "))
        return false;
    struct pl_span body = pl_text_from(rest, "-----");
    out->label = pl_span(rest.p, rest.n - body.n);
    (void)pl_input_skip(&body, "-----");
    *text = pl_text_from(body, "-----END ");
    out->body = pl_span(body.p, text->n ? body.n - text->n : 0);
    return true;
}

/* Environment files and logs write each line end as a backslash and a letter. */
static bool decode_body(struct pl_wr *out, struct pl_span body)
{
    struct pl_wr digits PL_CLEANUP(pl_wr_free) = pl_wr_heap(body.n + 1);
    while (body.n) {
        if (body.p[0] == '\\' && (pl_input_skip(&body, "\\n") || pl_input_skip(&body, "\\r")))
            continue;
        pl_wr_u8(&digits, body.p[0]);
        body = pl_input_after(body, 1);
    }
    return !digits.bad && pl_decode_base64(out, pl_wr_span(&digits));
}

static bool decode_pem(struct pl_wr *out, struct pl_span text)
{
    for (struct block b; next_block(&b, &text);)
        if (!decode_body(out, b.body))
            return false;
    return out->n > 0;
}

/* PEM without padding consists of base64url digits and spaces, its dashes included. */
static bool decode_bare_base64(struct pl_wr *out, struct pl_span text)
{
    return !pl_text_from(text, "-----BEGIN ").n && pl_decode_base64(out, text);
}

/* Removes one layer of encoding from text, but PEM only when asked to. */
static bool peel(struct pl_wr *file, bool pem)
{
    static bool (*const decoders[])(struct pl_wr *, struct pl_span) = {
        decode_pem, decode_json, decode_percent, pl_decode_hex, decode_bare_base64};
    struct pl_wr copy PL_CLEANUP(pl_wr_free) = pl_wr_heap(file->n + 1);
    pl_wr_bytes(&copy, pl_wr_span(file));
    pl_input_text(&copy);
    pl_input_spaces(&copy);
    const struct pl_span text = pl_trimmed(pl_wr_span(&copy));
    if (copy.bad || text.n == 0 || !pl_input_is_text(text))
        return false;
    for (size_t i = pem ? 0 : 1; i < sizeof(decoders) / sizeof(*decoders); i++) {
        struct pl_wr out PL_CLEANUP(pl_wr_free) = pl_wr_heap(text.n + 1);
        if (decoders[i](&out, text)) {
            pl_input_replace(file, &out);
            return true;
        }
    }
    return false;
}

static bool rewrap_pem(struct pl_wr *out, struct pl_span text, const char *label)
{
    for (struct block b; next_block(&b, &text);) {
        struct pl_wr der PL_CLEANUP(pl_wr_free) = pl_wr_heap(b.body.n + 1);
        if (!pl_span_is(b.label, label))
            continue;
        if (!decode_body(&der, b.body))
            return false;
        pl_wr_pem(out, pl_wr_span(&der), label);
    }
    return out->n > 0;
}

/* The length of the DER sequence at the front, with its header; 0 when there is no whole one. */
static size_t sequence_bytes(struct pl_span der)
{
    struct pl_rd r = pl_rd(der);
    const uint8_t tag = pl_rd_u8(&r), first = pl_rd_u8(&r);
    size_t n = first;
    if (first == 0x80 || first > 0x83)
        return 0;
    for (unsigned i = 0x80; i < first; i++)
        n = (i == 0x80 ? 0 : n << 8) | pl_rd_u8(&r);
    (void)pl_rd_bytes(&r, n);
    return tag == PL_DER_SEQ && !r.bad ? der.n - pl_rd_left(&r) : 0;
}

bool pl_input_is_der(struct pl_span bytes)
{
    const size_t n = sequence_bytes(bytes);
    return n > 0 && pl_span_zero(pl_trimmed(pl_input_after(bytes, n)));
}

/* Open Enclave puts version 1, type 2 (remote) and a 64-bit length in front of an SGX quote. */
static void remove_open_enclave_header(struct pl_wr *file)
{
    struct pl_rd r = pl_rd(pl_wr_span(file));
    const bool marked = pl_span_eq(pl_rd_bytes(&r, 8), PL_LIT("\1\0\0\0\2\0\0\0"));
    const uint32_t length = pl_rd_le32(&r), upper = pl_rd_le32(&r);
    if (!marked || r.bad || upper || length != pl_rd_left(&r))
        return;
    memmove(file->p, file->p + file->n - length, length);
    file->n = length;
}

void pl_input_decoded(struct pl_wr *file)
{
    for (unsigned i = 0; i < LAYERS_MAX && peel(file, true); i++)
        ;
}

void pl_input_binary(struct pl_wr *file)
{
    pl_input_decoded(file);
    remove_open_enclave_header(file);
    if (file->n > 0 && pl_input_is_der(pl_wr_span(file)))
        file->n = sequence_bytes(pl_wr_span(file));
}

static bool wrap_der(struct pl_wr *out, struct pl_span der, const char *label)
{
    for (size_t n; (n = sequence_bytes(der)) > 0; der = pl_input_after(der, n))
        pl_wr_pem(out, pl_span(der.p, n), label);
    return out->n > 0 && pl_span_zero(pl_trimmed(der));
}

void pl_input_pem(struct pl_wr *file, const char *label)
{
    struct pl_wr plain PL_CLEANUP(pl_wr_free) = pl_wr_heap(file->n + 1);
    struct pl_wr out PL_CLEANUP(pl_wr_free) = pl_wr_heap(2 * file->n + 256);
    pl_wr_bytes(&plain, pl_wr_span(file));
    for (unsigned i = 0; i < LAYERS_MAX && peel(&plain, false); i++)
        ;
    if (wrap_der(&out, pl_wr_span(&plain), label)) {
        pl_input_replace(file, &out);
        return;
    }
    out.n = 0;
    pl_input_text(&plain);
    pl_input_spaces(&plain);
    if (rewrap_pem(&out, pl_wr_span(&plain), label))
        pl_input_replace(file, &out);
}
