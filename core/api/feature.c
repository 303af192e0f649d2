#include "api/feature.h"

static const char *const names[PL_FEATURE_COUNT] = {
#define PL_FEATURE(name, word) word,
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
            features |= (uint32_t)pl_span_is(pl_span(header.p + start, end - start), names[i]) << i;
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
        pl_wr_str(&w, names[i]);
    }
    PL_ASSERT(!w.bad);
    return pl_wr_span(&w);
}
