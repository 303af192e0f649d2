/* What a custodian checks before they open a backup, and when a folder gives up its history. */
#include "platform/platform.h"
#include "private/restoring.h"
#include "rows.h"
#include "tools/constellation/backup.h"
#include "tools/restore/restore.h"
#include "tools/seats.h"
#include "tools/team/leaving.h"

#include <sys/stat.h>

#define ZEROS "00000000000000"

/* The digests of the folder's roster, the file's and the requested one begin with 1, 2 and 3. */
static struct participant {
    const char *team, *abandon; /* options */
    bool no_folder, other_team, no_backup, forked, unapproved, declines;
    bool is_ahead, is_confirmed; /* of the folder's roster */
    bool declares_no_loss;
    /* What has happened. */
    bool abandoned, sent, shared_instance;
} person;

static struct pl_team_state_info own_state, file_state;

static pl_err read_state(struct pl_team_state **out, const char *path, const uint8_t *team)
{
    struct pl_team_state_info *state = strcmp(path, "home") == 0 ? &own_state : &file_state;
    *out = (void *)state;
    return FAILS_IF(team && memcmp(team, state->team, sizeof(state->team)) != 0, ROSTER_TEAM);
}

static pl_err send_parts(const struct pl_backup_order *order)
{
    person.sent = order->agrees(order->arg);
    return PL_OK;
}

static int refused(void) { return TOOL_REFUSED; }
static void leave_state(struct pl_team_state **unowned) { (void)unowned; }

#define tool_nth_if_taken(t, name, i) (strcmp(name, "team") == 0 ? person.team : person.abandon)
#define tool_text(t, name) "restore.json"
#define tool_flag(t, name) false
#define tool_home_name(t) "home"
#define tool_home(...) PL_OK
#define tool_note(...) ((void)0)
#define tool_usage(...) refused()
#define tool_use_fail(...) refused()
#define tool_fail_as(...) refused()
#define tool_fail_with(...) refused()
#define tool_keep_configs(...) PL_OK
#define tool_custodian_begin(...) (-1)
#define tool_custodian_show_roster(...) (-1)
#define tool_custodian_close(c) ((void)0)
#define tool_confirm_parts(t) (person.declines ? TOOL_REFUSED : -1)
#define restore_say_next(...) TOOL_DONE
#define pl_approval_about(request) (&(struct pl_approval_info){.challenge = {3}})
#define pl_restore_open(custodian, backup, ...) send_parts(__VA_ARGS__)
#define pl_team_about(team) (&(struct pl_team_info){.confirmed = person.is_confirmed})
#define tool_next_roster(request) pl_span_str(person.declares_no_loss ? "{}" : "{\"lost\":[0]}")
#define pl_team_check(...) FAILS_IF(person.is_ahead, ROSTER_STALE)
#define pl_team_is_folder(folder) (!person.no_folder)
#define pl_team_keep_rosters(team) PL_OK
#define pl_team_missing(...) person.unapproved
#define pl_team_state_read read_state
#define pl_team_state_free leave_state
#define pl_team_state_about(state) ((const struct pl_team_state_info *)(const void *)(state))
#define pl_team_state_compare(out, ...) (pl_wr_str(out, "The rosters differ."), PL_OK)
#define pl_team_state_learn(...) FAILS_IF(person.forked && !person.abandoned, ROSTER_FORK)
#define pl_team_state_abandon(...) (person.abandoned = true, PL_OK)
#define pl_team_state_write(out, state, request, backup, for_members) (person.shared_instance |= (for_members), PL_OK)
#include "tools/restore/file.c" // NOLINT(bugprone-suspicious-include)
#include "tools/restore/fork.c" // NOLINT(bugprone-suspicious-include)
#include "tools/restore/open.c" // NOLINT(bugprone-suspicious-include)

static bool opens(struct participant facts)
{
    person = facts;
    own_state = (struct pl_team_state_info){.roster_sha256 = {1}};
    file_state = (struct pl_team_state_info){.team[31] = facts.other_team,
                                             .roster_sha256 = {2},
                                             .request = (void *)&own_state,
                                             .backup.n = !facts.no_backup};
    const bool succeeds = restore_open(&(struct tool){0}) == TOOL_DONE;
    CHECK(person.sent == succeeds && person.shared_instance == succeeds);
    return succeeds;
}
#define OPENS(...) opens((struct participant){__VA_ARGS__})
#define TEAM(last) ZEROS ZEROS ZEROS ZEROS "0000000" last

TEST(a_custodian_opens_only_an_approved_restore_of_their_own_team)
{
    struct stat st;
    CHECK(OPENS(.team = NULL));
    CHECK(stat("restore.json", &st) == 0 && (st.st_mode & 0077) == 0);
    CHECK(OPENS(.no_folder = true, .team = TEAM("0")));
    CHECK(!OPENS(.no_folder = true));
    CHECK(!OPENS(.no_folder = true, .team = TEAM("1")));
    CHECK(!OPENS(.team = TEAM("1")));
    CHECK(!OPENS(.other_team = true));
    CHECK(!OPENS(.no_backup = true));
    CHECK(!OPENS(.unapproved = true));
    CHECK(!OPENS(.declines = true));
}

TEST(a_folder_gives_up_its_history_only_for_the_one_that_was_shown)
{
    static const char *const wrong[] = {NULL, "", "01" ZEROS, "01" ZEROS "02" ZEROS,
                                        "02" ZEROS "03" ZEROS};
    for (size_t i = 0; i < sizeof(wrong) / sizeof(*wrong); i++)
        CHECK(!OPENS(.forked = true, .abandon = wrong[i]) && !person.abandoned);
    CHECK(OPENS(.forked = true, .abandon = "01" ZEROS "03" ZEROS));
    CHECK(!OPENS(.forked = true, .unapproved = true, .abandon = "01" ZEROS "03" ZEROS) &&
          !person.abandoned);
}

static bool has_exported(void) { return unlink("team-0.json") == 0; }

TEST(a_folder_exports_the_roster_that_a_restore_would_undo)
{
    (void)has_exported();
    CHECK(OPENS(.is_ahead = false) && !has_exported());
    CHECK(!OPENS(.unapproved = true) && !has_exported());
    CHECK(!OPENS(.unapproved = true, .is_ahead = true) && has_exported());
    person.is_confirmed = true;
    restore_export_if_newer(&(struct tool){0}, NULL, file_state.request, PL_FAIL(ROSTER_STALE));
    CHECK(!has_exported());
    CHECK(!OPENS(.unapproved = true, .is_ahead = true, .declares_no_loss = true) &&
          !has_exported());
}
