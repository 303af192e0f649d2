/* A serving vault leaves only once the maintainer has archived its log. */
#include "deployment/backup/rows.h"
#include "platform/retry.h"
#include "private/archive.h"
#include "private/changes.h"
#include "tools/team/leaving.h"

#define HEX(first)   "\"" first "00000000000000000000000000000000000000000000000000000000000000\""
#define VAULT(first) "{\"vault_id\":" HEX(first) "}"

/* Vaults 1 and 2 leave. The maintainer answers for the first at once. */
static struct removal {
    int64_t answered_s;
    const char *fields; /* of the next roster */
    bool stopped, no_archivist, unreadable, force, by_maintainer, loses_key;
    int64_t waited_ms;
} given;

static struct pl_departures record;

static struct pl_bytes request_text(void)
{
    static char text[512];
    (void)snprintf(text, sizeof(text), "{\"next\":{\"roster\":{%s\"serial\":6}}}",
                   given.fields ? given.fields : "");
    return (struct pl_bytes){text, strlen(text)};
}

static pl_err ask_to_archive(struct pl_hsm *hsm, const struct pl_departures *news)
{
    (void)hsm;
    for (size_t i = 0; i < news->n; i++)
        pl_departure_of(&record, news->at[i].vault_id)->asked = news->at[i].asked;
    return PL_OK;
}

static bool wait_a_second(const struct pl_retry *retry)
{
    given.waited_ms += 1000;
    record.at[0].done = record.at[0].asked;
    if (given.waited_ms >= 1000 * given.answered_s)
        record.at[1].done = record.at[1].asked;
    return given.waited_ms <= retry->until_ms;
}

static pl_err list_serving(struct pl_changes *out, struct pl_hsm *hsm)
{
    (void)hsm;
    *out = (struct pl_changes){
        .vaults = 2,
        .vault = {{.vault_id = {1}, .starts = 1}, {.vault_id = {2}, .starts = !given.stopped}}};
    return PL_OK;
}

#define tool_takes(...)              true
#define tool_flag(...)               given.force
#define tool_note(...)               ((void)0)
#define tool_fail_as(...)            ((void)0)
#define tool_use_fail(...)           TOOL_REFUSED
#define tool_check_losses(...)       (given.loses_key ? TOOL_REFUSED : -1)
#define tool_roster_field(...)       PL_LIT("[" VAULT("01") "," VAULT("02") "]")
#define pl_approval_bytes(request)   request_text()
#define pl_team_missing(...)         0
#define pl_team_about(team)          (&(struct pl_team_info){.serial = 5})
#define pl_hsm_open(...)             PL_OK
#define pl_hsm_changes               list_serving
#define pl_departures_read(out, hsm) (*(out) = record, FAILS_IF(given.unreadable, RECORD_FEW))
#define pl_departures_merge          ask_to_archive
#define pl_retry_within(ms, longest) ((struct pl_retry){.until_ms = (ms)})
#define pl_retry_pause               wait_a_second
#include "tools/team/leaving.c" // NOLINT(bugprone-suspicious-include)

/* The record has the answer to an earlier attempt to remove vault 2. */
static bool goes_on(struct removal facts)
{
    given = facts;
    record = (struct pl_departures){
        .archivist = {!facts.no_archivist}, .n = 2, .at = {{{1}, 0, 0}, {{2}, 1, 1}}};
    return tool_await_archive(NULL, &(struct tool_team){.is_maintainer = facts.by_maintainer},
                              NULL) < 0;
}
#define GOES_ON(...) goes_on((struct removal){__VA_ARGS__})
#define NEVER        .answered_s = DAY

TEST(a_removal_waits_five_minutes_for_the_archive)
{
    CHECK(GOES_ON(.answered_s = 300));
    CHECK(!GOES_ON(.answered_s = 301));
    CHECK(!GOES_ON(.loses_key = true));
    CHECK(!GOES_ON(.unreadable = true, .no_archivist = true));
    CHECK(!GOES_ON(.by_maintainer = true) && record.at[0].asked == 1 && record.at[1].asked == 1);
    CHECK(!GOES_ON(NEVER, .fields = "\"successors\":[{\"from\":" HEX("02") "}],"));
    CHECK(GOES_ON(NEVER, .fields = "\"vaults\":[" VAULT("02") "],"));
    CHECK(GOES_ON(NEVER, .fields = "\"lost\":[" HEX("02") "],"));
    CHECK(GOES_ON(NEVER, .stopped = true));
    CHECK(GOES_ON(NEVER, .no_archivist = true));
    CHECK(GOES_ON(NEVER, .force = true));
}
