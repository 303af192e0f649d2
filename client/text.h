/* Text files as editors save them. */
#ifndef PL_CLIENT_TEXT_H
#define PL_CLIENT_TEXT_H

#include "base/span.h"

#include <stdlib.h>
#include <string.h>

/* The text without a leading UTF-8 byte order mark. */
static inline struct pl_span pl_without_bom(struct pl_span text)
{
    const bool marked = text.n >= 3 && pl_span_eq(pl_span(text.p, 3), PL_LIT("\xef\xbb\xbf"));
    return marked ? pl_span_sub(text, 3, text.n - 3) : text;
}

/* A terminated copy, or NULL. Strict sanitizers refuse strndup() of bytes without a NUL. */
static inline char *pl_text_copy(struct pl_span text)
{
    char *copy = calloc(text.n + 1, 1);
    if (copy && text.n)
        memcpy(copy, text.p, text.n);
    return copy;
}

/* Appends each string of a list that ends with NULL. */
static inline void pl_wr_all(struct pl_wr *w, const char *const *part)
{
    for (; *part; part++)
        pl_wr_str(w, *part);
}

#endif
