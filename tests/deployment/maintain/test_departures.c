/* Whose word counts in the record through which a removal waits for the archive. */
#include "client/records/kinds/request_head.h"
#include "client/vault_list/team.h"
#include "deployment/backup/rows.h"

static uint8_t stored_bytes[256];
static struct pl_wr stored;
static bool is_vouched;
static uint8_t removed_member;

static pl_err store_record(struct pl_span contents)
{
    stored = pl_wr_fixed(stored_bytes, sizeof(stored_bytes));
    pl_wr_bytes(&stored, contents);
    is_vouched = true;
    return PL_OK;
}

#define pl_register_exists(hsm)                  true
#define pl_anchor_member(...)                    true
#define pl_register_open(...)                    PL_OK
#define pl_register_read_until(reg, cell, ms)    ((cell)->value.vouched = is_vouched, PL_OK)
#define pl_request_contents(value)               pl_wr_span(&stored)
#define pl_request_record_write(reg, cell, text) store_record(text)
#define pl_roster_by_key(roster, key)            (*(key) != removed_member)
#include "client/records/kinds/departures.c" // NOLINT(bugprone-suspicious-include)

static struct pl_departures merged(uint8_t archivist, uint32_t asked, uint32_t done)
{
    struct pl_departures all = {.archivist = {archivist}, .n = 1, .at = {{{1}, asked, done}}};
    CHECK_OK(pl_departures_merge(NULL, &all));
    CHECK_OK(pl_departures_read(&all, NULL));
    return all;
}

TEST(only_administrators_and_maintainers_advance_a_departure)
{
    CHECK(merged(1, 3, 0).at->done == 0);
    CHECK(merged(0, 0, 2).at->asked == 3);
    CHECK(merged(0, 4, 0).at->done == 2);
    CHECK(merged(2, 0, 0).archivist[0] == 1);
    removed_member = 1;
    CHECK(merged(0, 0, 0).archivist[0] == 0);
    is_vouched = false;
    CHECK(merged(0, 1, 0).at->done == 0);
}
