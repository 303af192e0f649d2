#include "api/feature.h"

#include <string.h>

static const struct pl_span names[PL_FEATURE_COUNT] = {
#define PL_FEATURE(name, word) {(const uint8_t *)(word), sizeof(word) - 1},
#include "api/feature.def"
#undef PL_FEATURE
};

static bool separates(uint8_t c) { return c == ',' || c == ' ' || c == '\t'; }

static bool starts_with_word(struct pl_span text, struct pl_span word)
{
    return text.n >= word.n && memcmp(text.p, word.p, word.n) == 0 &&
           (text.n == word.n || separates(text.p[word.n]));
}

/* Every message has this header, and peers list their features in the order of the table. The
 * search for each word therefore begins after the last match. */
uint32_t pl_features_read(struct pl_span header)
{
    uint32_t features = 0;
    unsigned next = 0;
    for (size_t at = 0; at < header.n; at++) {
        const struct pl_span rest = {header.p + at, header.n - at};
        for (unsigned tried = 0; !separates(*rest.p) && tried < PL_FEATURE_COUNT; tried++) {
            const unsigned i = next++ % PL_FEATURE_COUNT;
            if (starts_with_word(rest, names[i])) {
                features |= UINT32_C(1) << i;
                at += names[i].n;
                break;
            }
        }
        while (at < header.n && !separates(header.p[at]))
            at++;
    }
    return features;
}

struct pl_span pl_features_write(char text[static PL_FEATURES_TEXT], uint32_t features)
{
    struct pl_wr w = pl_wr_fixed(text, PL_FEATURES_TEXT);
    for (unsigned i = 0; i < PL_FEATURE_COUNT; i++) {
        if (!pl_features_have(features, (enum pl_feature)i))
            continue;
        pl_wr_str(&w, w.n ? ", " : "");
        pl_wr_bytes(&w, names[i]);
    }
    PL_ASSERT(!w.bad);
    return pl_wr_span(&w);
}
