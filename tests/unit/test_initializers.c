/* The product relies on an initializer to clear every byte, which GCC does only with the build's
 * -fzero-init-padding-bits. A byte that it leaves could be part of an earlier secret. */
#include "test.h"

#include <string.h>

union either {
    uint8_t flag;
    uint8_t key[32];
};

struct padded {
    uint8_t flag;
    uint64_t number;
};

[[gnu::noinline]] static void clear_union(union either *out) { *out = (union either){0}; }

[[gnu::noinline]] static void clear_struct(struct padded *out)
{
    *out = (struct padded){.flag = 0, .number = 0};
}

TEST(an_initializer_clears_the_whole_union)
{
    union either value;
    memset(&value, 0xff, sizeof(value));
    clear_union(&value);
    CHECK(pl_span_zero(PL_ARR(value.key)));
}

TEST(an_initializer_clears_the_padding_of_a_struct)
{
    struct padded value;
    uint8_t bytes[sizeof(value)];
    memset(&value, 0xff, sizeof(value));
    clear_struct(&value);
    memcpy(bytes, &value, sizeof(value));
    CHECK(pl_span_zero(PL_ARR(bytes)));
}

TEST_MAIN()
