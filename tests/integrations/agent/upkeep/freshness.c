/* How long the agent relies on what it knows of a key. */
#include "daemons/agent/keys/keys.h"
#include "private/access.h"
#include "private/deletions.h"
#include "private/records.h"
#include "table.h"

enum { NOW_MS = 100000, USE_MS = 700, NEVER = NOW_MS };

static const struct freshness {
    const char *name;
    int64_t age_ms, age_after_ms;
    int64_t feed_age_ms; /* 0: the feed cannot tell */
    enum pl_record_check check;
    bool silent, displaced;
    bool reads, catches_up; /* as expected */
} ages[] =
    {
        {"a fresh record", 3999, .age_after_ms = 3999},
        {"a record that is due", 4000, 0, .reads = true, .catches_up = true},
        {"the last moment of a busy key", 4999, 0, .reads = true, .catches_up = true},
        {"a busy key in the feed", 4000, 3000, 3000, .catches_up = true},
        {"an idle key in the feed", 5000, 3000, 3000, .catches_up = true},
        {"an unchanged record", 5000, USE_MS, 0, PL_RECORD_UNCHANGED, .catches_up = true},
        {"a changed record", 5000, USE_MS, 0, PL_RECORD_CHANGED, .reads = true, .catches_up = true},
        {"a failed check", 5000, 0, 0, PL_RECORD_UNCHECKED, .reads = true, .catches_up = true},
        {"the first use", NEVER, USE_MS, 3000, PL_RECORD_CHANGED, .reads = true,
         .catches_up = true},
        {"silent vaults", 4000, 0, .silent = true, .reads = true},
        {"a replaced busy key", 4000, 0, .displaced = true, .reads = true},
        {"a key that another request found replaced", 5000, 3000, 3000, .displaced = true},
},
  *present;

static int64_t clock_ms;
static bool has_read;

static pl_err read_record(void)
{
    has_read = true;
    PL_REQUIRE(!present->silent, RECORD_FEW);
    return PL_OK;
}

static int64_t age_in_feed(int64_t max_ms)
{
    CHECK(max_ms == 4000);
    return present->feed_age_ms ? present->feed_age_ms : PL_RECORD_AGE_UNKNOWN;
}

#define pl_clock_mono_ms() clock_ms
#define agent_session_get() NULL
#define agent_session_note_check() (void)0
#define agent_log_failure(client, operation, key, e) (void)!(e)
#define agent_key_is_displaced(...) present->displaced
#define pl_hsm_sync(...) read_record()
#define pl_hsm_check_record(...) (clock_ms += USE_MS, present->check)
#define pl_hsm_record_age_ms(hsm, feed, name, max_ms) age_in_feed(max_ms)
#define pl_hsm_key_catch_up(handle, out) (*(out) = 3, PL_OK)
#include "daemons/agent/keys/files.c" // NOLINT(bugprone-suspicious-include)

TEST(the_age_of_a_record_counts_from_its_confirmation)
{
    for (EACH_ROW(row, ages)) {
        struct agent_key key = {
            .name = "a", .synced_ms = NOW_MS - row->age_ms, .oldest = 2, .restrictions_due_ms = 1};
        present = row;
        clock_ms = NOW_MS;
        has_read = false;
        agent_key_sync_beside(NULL, &key, NULL, NULL);
        CHECK_ROW(row, clock_ms - key.synced_ms == row->age_after_ms && !key.syncing);
        CHECK_ROW(row, has_read == row->reads && key.displaced == row->displaced);
        CHECK_ROW(row, key.oldest == (row->catches_up ? 3 : 2));
        CHECK_ROW(row, key.restrictions_due_ms == (row->age_ms < 4000));
    }
}
