/* Suggestions for mistyped words. */
#include "platform/input/input.h"

#include <ctype.h>
#include <stdio.h>
#include <strings.h>

enum { WORD_MAX = 32, SHORTEST = 2, LONG_WORD = 6, ABBREVIATION = 3 };

static size_t smaller(size_t a, size_t b) { return a < b ? a : b; }

static bool is_same(uint8_t a, uint8_t b) { return tolower(a) == tolower(b); }

/* The optimal string alignment distance: insertions, deletions, replacements and swaps. */
static size_t distance(struct pl_span a, struct pl_span b)
{
    size_t d[WORD_MAX + 1][WORD_MAX + 1] = {0};
    for (size_t i = 0; i <= WORD_MAX; i++)
        d[i][0] = d[0][i] = i;
    for (size_t i = 1; i <= a.n; i++)
        for (size_t j = 1; j <= b.n; j++) {
            d[i][j] = smaller(smaller(d[i - 1][j], d[i][j - 1]) + 1,
                              d[i - 1][j - 1] + !is_same(a.p[i - 1], b.p[j - 1]));
            if (i > 1 && j > 1 && is_same(a.p[i - 1], b.p[j - 2]) &&
                is_same(a.p[i - 2], b.p[j - 1]))
                d[i][j] = smaller(d[i][j], d[i - 2][j - 2] + 1);
        }
    return d[a.n][b.n];
}

static bool is_abbreviation(struct pl_span typed, struct pl_span word)
{
    return typed.n >= ABBREVIATION && typed.n < word.n &&
           strncasecmp((const char *)typed.p, (const char *)word.p, typed.n) == 0;
}

void pl_nearest_offer(struct pl_nearest *n, struct pl_span word)
{
    if (n->typed.n < SHORTEST || n->typed.n > WORD_MAX || word.n > WORD_MAX)
        return;
    const size_t d = distance(n->typed, word), allowed = n->typed.n < LONG_WORD ? 1 : 2;
    if (d > allowed && !is_abbreviation(n->typed, word))
        return;
    if (!n->best.n || d < n->distance) {
        n->best = word;
        n->distance = d;
    }
}

const char *pl_nearest_hint(struct pl_nearest *n, const char *prefix)
{
    if (!n->best.n)
        return "";
    (void)snprintf(n->hint, sizeof(n->hint), " (did you mean %s%.*s?)", prefix, (int)n->best.n,
                   (const char *)n->best.p);
    return n->hint;
}
