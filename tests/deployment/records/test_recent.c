/* The cache of recently used byte strings. */
#include "client/base/recent.h"
#include "test.h"

enum { VALUE_BYTES = 1000, ROOM_FOR_THREE = 3600 };

static void put(struct pl_recent *r, uint8_t key, uint8_t value, size_t n)
{
    static uint8_t bytes[2 * ROOM_FOR_THREE];
    const struct pl_span parts[] = {pl_span(&value, 1), pl_span(bytes, n - 1)};
    pl_recent_put(r, (const uint8_t[PL_RECENT_KEY_BYTES]){key}, parts, 2);
}

/* The first byte of the key's string, or 0. */
static uint8_t get(struct pl_recent *r, uint8_t key)
{
    struct pl_wr out PL_CLEANUP(pl_wr_free) = pl_wr_heap(VALUE_BYTES);
    const bool found = pl_recent_get(&out, r, (const uint8_t[PL_RECENT_KEY_BYTES]){key});
    return found && out.n == VALUE_BYTES ? out.p[0] : 0;
}

TEST(the_least_recently_used_string_makes_room)
{
    struct pl_recent *r = pl_recent_new(ROOM_FOR_THREE);
    for (uint8_t key = 1; key <= 3; key++)
        put(r, key, key, VALUE_BYTES);
    CHECK(get(r, 1) == 1);
    put(r, 4, 4, VALUE_BYTES);
    CHECK(get(r, 2) == 0 && get(r, 1) == 1 && get(r, 3) == 3 && get(r, 4) == 4);
    put(r, 4, 5, VALUE_BYTES);
    CHECK(get(r, 1) == 1 && get(r, 3) == 3 && get(r, 4) == 5);
    pl_recent_remove(r, (const uint8_t[PL_RECENT_KEY_BYTES]){3});
    CHECK(get(r, 3) == 0);
    pl_recent_free(r);
}

TEST(a_string_that_cannot_fit_removes_only_its_earlier_one)
{
    struct pl_recent *r = pl_recent_new(ROOM_FOR_THREE);
    put(r, 1, 1, VALUE_BYTES);
    put(r, 2, 2, VALUE_BYTES);
    put(r, 2, 3, ROOM_FOR_THREE);
    CHECK(get(r, 1) == 1 && get(r, 2) == 0);
    pl_recent_free(r);
    put(NULL, 1, 1, VALUE_BYTES);
    CHECK(get(NULL, 1) == 0);
}

TEST_MAIN()
