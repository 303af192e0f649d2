#include "api/feature.h"

#include <string.h>

static const struct pl_span names[PL_FEATURE_COUNT] = {
#define PL_FEATURE(name, word) {(const uint8_t *)(word), sizeof(word) - 1},
#include "api/feature.def"
#undef PL_FEATURE
};

static bool separates(uint8_t c) { return c == ',' || c == ' ' || c == '\t'; }

uint32_t pl_features_read(struct pl_span header)
{
    uint32_t features = 0;
    size_t start = 0;
    for (size_t end = 0; header.n && end <= header.n; end++) {
        if (end < header.n && !separates(header.p[end]))
            continue;
        for (unsigned i = 0; i < PL_FEATURE_COUNT; i++)
            if (names[i].n == end - start && memcmp(header.p + start, names[i].p, names[i].n) == 0)
                features |= UINT32_C(1) << i;
        start = end + 1;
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
