/* The position of a disk's wanted state, in the format of commit 6fa2f905, still reads. A `pleiad
 * key freeze` of the reference team wrote it. Never write it again. */
#include "client/backup/position.h"
#include "tests/test.h"

#define STORED PL_SOURCE_ROOT "/tests/compat/0.4.0/disk.position"

TEST(it_has_the_time_and_each_log)
{
    struct pl_position p;
    NEED(CHECK(pl_position_parse(&p, test_file(STORED))));
    CHECK(p.wanted[0] == 0x73 && p.wanted[31] == 0x03);
    CHECK(p.noted_s == 0x6b35dd49 && p.n == 4);
    CHECK(p.log[0].vault_id[0] == 0xce && p.log[0].size == 0x20fc);
    CHECK(p.log[3].vault_id[31] == 0xfe && p.log[3].size == 0x20fb);
}

TEST(a_torn_file_is_refused)
{
    struct pl_position p;
    const struct pl_span text = test_file(STORED);
    CHECK(!pl_position_parse(&p, pl_span(text.p, text.n - 1)));
}

TEST_MAIN()
