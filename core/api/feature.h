/* What a client or a vault supports beyond release 0.3.0, as both say in the Pleiad-Features
 * header. A set of features is a uint32_t with one bit for each row of feature.def. */
#ifndef PL_API_FEATURE_H
#define PL_API_FEATURE_H

#include "base/base.h"

enum pl_feature {
#define PL_FEATURE(name, word) PL_FEATURE_##name,
#include "api/feature.def"
#undef PL_FEATURE
    PL_FEATURE_COUNT
};
static_assert(PL_FEATURE_COUNT < 32, "a set of features has 32 bits");

enum {
    PL_FEATURES_TEXT = sizeof(""
#define PL_FEATURE(name, word) word ", "
#include "api/feature.def"
#undef PL_FEATURE
                              )
};

/* Every feature of this release. */
#define PL_FEATURES_ALL ((UINT32_C(1) << PL_FEATURE_COUNT) - 1)

static inline bool pl_features_have(uint32_t features, enum pl_feature one)
{
    return (features >> one & 1) != 0;
}

/* Reads a header's value: names, separated by commas and optional white space. Unknown names are
 * ignored, so every value is valid. */
uint32_t pl_features_read(struct pl_span header);
/* Writes a header's value into `text`, and returns it. It is empty for the empty set. */
struct pl_span pl_features_write(char text[static PL_FEATURES_TEXT], uint32_t features);

#endif
