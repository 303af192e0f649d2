/* A signer keeps each later hold that a request would end, unless they choose otherwise. */
#include "deployment/backup/rows.h"
#include "private/holds.h"
#include "private/overtaken.h"
#include "private/roster_warnings.h"
#include "tools/cli/later.h"
#include "tools/cli/requests.h"
#include "tools/seats.h"
#include "tools/team/team.h"

static struct choice {
    size_t holds;
    const char *option, *typed; /* without `typed` there is no terminal */
    bool cannot_keep;
    size_t kept, ended;
} given;

#define tool_takes(t, name) true
#define tool_flag(t, name) (given.option && strcmp(given.option, name) == 0)
#define tool_note(...) ((void)0)
#define tool_fail_as(...) ((void)0)
#define tool_member_hsm(...) PL_OK
#define tool_team_check(...) PL_OK
#define isatty(fd) (given.typed != NULL)
#define fgets(out, size, file) snprintf(out, size, "%s\n", given.typed)
#define pl_approval_about(request) (&(struct pl_approval_info){0})
#define pl_later_holds(request) given.holds
#define pl_later_hold_next(later, request) ((later)->text = "", (later)->end++ < given.holds)
#define pl_later_hold_keep(...) (given.kept++, FAILS_IF(given.cannot_keep, HOLD_FEW))
#define pl_later_hold_accept(...) (given.ended++, PL_OK)
#include "tools/team/later.c" // NOLINT(bugprone-suspicious-include)

#define SIGNS(...) (given = (struct choice){__VA_ARGS__}, tool_settle_later_holds(&t, NULL) < 0)

TEST(only_force_or_a_typed_yes_ends_a_later_hold)
{
    struct tool t = {0};
    CHECK(SIGNS(.holds = 32) && given.kept == 32 && !given.ended);
    CHECK(SIGNS(2, .option = "yes", .typed = "yes") && given.kept == 2);
    CHECK(SIGNS(2, .typed = "") && given.kept == 2);
    CHECK(SIGNS(2, .typed = "yes") && given.ended == 2);
    CHECK(SIGNS(2, .option = "force") && given.ended == 2);
    CHECK(!SIGNS(2, .cannot_keep = true) && !given.ended);
    CHECK(!SIGNS(33, .option = "yes") && !given.ended);
    CHECK(SIGNS(33, .option = "force") && given.ended == 33);
}
