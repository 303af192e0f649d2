/* The contents of the record pleiad.owners, in version 1, still read. Never write them again. */
#include "client/records/kinds/owners.h"
#include "tests/test.h"

#define STORED PL_SOURCE_ROOT "/tests/compat/0.6.0/owners.record"

TEST(it_has_each_applications_keys_and_holders)
{
    struct pl_rd rows = pl_owners_rows(test_file(STORED));
    struct pl_owners_row row;
    NEED(CHECK(pl_owners_row_parse(&row, &rows)));
    CHECK(pl_span_is(row.application, "notes") && row.keys == 1);
    CHECK(row.holders.n == PL_OWNERS_ID && row.samples.n == PL_OWNERS_ID);
    NEED(CHECK(pl_owners_row_parse(&row, &rows)));
    CHECK(row.keys == 1 && row.holders.n == (size_t)3 * PL_OWNERS_ID);
    CHECK(!pl_owners_row_parse(&row, &rows) && !rows.bad);
}

TEST(a_torn_row_and_a_later_version_are_refused)
{
    const struct pl_span text = test_file(STORED);
    struct pl_rd rows = pl_owners_rows(pl_span(text.p, text.n - 1));
    struct pl_owners_row row;
    CHECK(pl_owners_row_parse(&row, &rows) && !pl_owners_row_parse(&row, &rows) && rows.bad);
    CHECK(pl_owners_rows(PL_LIT("\2")).bad);
}

TEST_MAIN()
