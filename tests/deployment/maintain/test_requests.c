/* Which waiting requests the maintainer finishes or removes. */
#include "deployment/backup/rows.h"
#include "private/roster_warnings.h"
#include "tools/approve/approve.h"

#include <time.h>

static struct request {
    int64_t age_s;
    bool forged, unsigned_roster, later_hold, in_force, loses_key;
    bool no_roster, has_keys, keys_unread, keys_unchanged;
    bool completed, removed;
} given;

static const struct pl_waiting_info *describe(void)
{
    static struct pl_waiting_info info;
    info = (struct pl_waiting_info){
        .keys = given.has_keys, .in_force = given.in_force, .last_written_s = NOW - given.age_s};
    return &info;
}

static void leave(void *unowned) { (void)unowned; }

#define time(out)                    NOW
#define tool_requests_begin(r, t)    (CHECK((r)->is_maintainer), PL_OK)
#define tool_requests_end            leave
#define tool_requests_examine(...)   FAILS_IF(given.keys_unread, NET_DEADLINE)
#define tool_requests_are_done(r)    (!given.keys_unchanged)
#define approve_complete_roster(...) (given.completed = true, given.loses_key ? TOOL_REFUSED : -1)
#define pl_waiting_list(out, hsm)    PL_OK
#define pl_waiting_about(w)          describe()
#define pl_waiting_load(...)         FAILS_IF(given.forged, APPROVAL_FILE)
#define pl_waiting_roster(w)         (given.no_roster ? NULL : (void *)&given)
#define pl_waiting_remove(...)       (given.removed = true, PL_OK)
#define pl_team_missing(...)         given.unsigned_roster
#define pl_later_holds(roster)       given.later_hold
#include "tools/approve/attend.c" // NOLINT(bugprone-suspicious-include)

#define ATTEND(...)   (given = (struct request){__VA_ARGS__}, attend(&(const char *){0}, NULL, NULL))
#define FINISHES(...) CHECK(ATTEND(__VA_ARGS__) == PL_OK && given.completed && given.removed)
#define LEAVES(...)   CHECK(ATTEND(__VA_ARGS__) == PL_OK && !given.completed && !given.removed)

TEST(the_maintainer_finishes_only_what_needs_no_person)
{
    CHECK_OK(tool_attend_requests(NULL, true, NULL, NULL));
    FINISHES(.age_s = 90);
    FINISHES(.age_s = -90);
    LEAVES(.age_s = 89);
    LEAVES(.age_s = HOUR, .forged = true);
    LEAVES(.age_s = HOUR, .unsigned_roster = true);
    LEAVES(.age_s = HOUR, .later_hold = true);
    FINISHES(.age_s = HOUR, .later_hold = true, .in_force = true);
    LEAVES(.age_s = HOUR, .has_keys = true, .keys_unread = true);
    LEAVES(.age_s = HOUR, .has_keys = true, .keys_unchanged = true);
    CHECK(ATTEND(.age_s = HOUR, .has_keys = true, .no_roster = true) == PL_OK && given.removed);
    CHECK(ATTEND(.age_s = HOUR, .loses_key = true) != PL_OK && !given.removed);
}
