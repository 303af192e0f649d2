#include "platform/name.h"

#include "base/base.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#define OPENING "\\u{"

/* The joiners U+200C and U+200D are allowed, because Persian and Indic names need them. */
static bool is_safe(unsigned long c)
{
    static const uint32_t unsafe[][2] = {{0, 0x1f},        {0x7f, 0x9f},     {0x61c, 0x61c},
                                         {0x200e, 0x200f}, {0x2028, 0x202e}, {0x2060, 0x206f},
                                         {0xd800, 0xdfff}, {0xfeff, 0xfeff}, {0xe0000, 0xe00ff}};
    for (size_t i = 0; i < sizeof(unsafe) / sizeof(*unsafe); i++)
        if (c >= unsafe[i][0] && c <= unsafe[i][1])
            return false;
    return c <= 0x10ffff;
}

static uint32_t next_character(const char **text)
{
    const uint8_t *p = (const uint8_t *)*text;
    const size_t n = pl_utf8_one(p, p + strnlen(*text, 4));
    uint32_t c = n == 1 ? *p : *p & (0xffU >> (n + 1));
    for (size_t i = 1; i < n; i++)
        c = c << 6 | (p[i] & 0x3fU);
    *text += n ? n : 1;
    return n && is_safe(c) ? c : '?';
}

static size_t encode(uint8_t out[static 4], uint32_t c)
{
    const size_t n = 1U + (c >= 0x80) + (c >= 0x800) + (c >= 0x10000);
    for (size_t i = n - 1; i > 0; i--, c >>= 6)
        out[i] = (uint8_t)(0x80 | (c & 0x3f));
    out[0] = (uint8_t)(n == 1 ? c : 0xff00U >> n | c);
    return n;
}

static bool is_canonical(uint32_t c)
{
    uint8_t json[6] = {'"'}, room[32];
    struct pl_wr scratch = pl_wr_fixed(room, sizeof(room));
    const size_t n = encode(json + 1, c);
    json[1 + n] = '"';
    return n == 1 || pl_jcs(&scratch, pl_span(json, n + 2)) == PL_OK;
}

const char *pl_name_escape(char out[static PL_PERSON_NAME_SIZE], const char *name)
{
    *out = '\0';
    for (bool in_run = false; *name;) {
        char piece[16] = "";
        const uint32_t c = next_character(&name);
        const bool escaped = !is_canonical(c);
        const size_t at = strlen(out) - (escaped && in_run); /* replaces the closing brace */
        if (escaped)
            snprintf(piece, sizeof(piece), "%s%x}", in_run ? " " : OPENING, c);
        else
            encode((uint8_t *)piece, c);
        if (at + strlen(piece) >= PL_PERSON_NAME_SIZE)
            break;
        memcpy(out + at, piece, strlen(piece) + 1);
        in_run = escaped;
    }
    return out;
}

static void put_character(struct pl_wr *w, unsigned long c)
{
    uint8_t bytes[4];
    pl_wr_bytes(w, pl_span(bytes, encode(bytes, is_safe(c) ? (uint32_t)c : '?')));
}

void pl_put_safe_text(struct pl_wr *w, const char *text)
{
    while (*text)
        put_character(w, next_character(&text));
}

/* Returns false, and consumes nothing, unless the text starts with a whole run. */
static bool unescape_run(struct pl_wr *w, const char **text)
{
    if (strncmp(*text, OPENING, strlen(OPENING)) != 0)
        return false;
    const char *p = *text + strlen(OPENING), *end = p + strspn(p, "0123456789abcdef ");
    if (*end != '}')
        return false;
    for (; p < end; p += strcspn(p, " }") + 1)
        put_character(w, strtoul(p, NULL, 16));
    *text = end + 1;
    return true;
}

const char *pl_name_unescape(char out[static PL_PERSON_NAME_SIZE], const char *stored)
{
    struct pl_wr w = pl_wr_fixed(out, PL_PERSON_NAME_SIZE - 1);
    while (*stored)
        if (!unescape_run(&w, &stored))
            put_character(&w, next_character(&stored));
    out[w.n] = '\0';
    return out;
}
