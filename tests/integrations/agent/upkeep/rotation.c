/* When Transit rotates a key that has a period, and when it asks the vaults for the key's age. */
#include "daemons/agent/transit/transit.h"
#include "private/cleanup.h"
#include "table.h"

#include <time.h>

enum { CREATED_S = 2000000000, HOUR = 3600 };
enum outcome { NOTHING, ASKS, ROTATES };

/* Times count from the creation of the version that is the newest when a row begins. */
struct use {
    int64_t at_s;
    uint32_t period_s;
    enum outcome expected;
    enum { NO_TROUBLE, SILENT, REFUSED, ROTATED_A_MINUTE_AGO } trouble;
};

static const struct use *present;
static int64_t newest_s;
static enum outcome observed;

static pl_err describe_versions(json_t **out)
{
    char created[PL_TIME_LEN + 1];
    observed = ASKS;
    PL_REQUIRE(present->trouble != SILENT, NET_DEADLINE);
    if (present->trouble == ROTATED_A_MINUTE_AGO)
        newest_s = present->at_s - 60;
    pl_time_format(created, CREATED_S + newest_s);
    *out = json_pack("{s[{ss}{ss}]}", "versions", "created", created, "created",
                     "2020-01-01T00:00:00Z");
    return PL_OK;
}

static pl_err add_key_version(void)
{
    PL_REQUIRE(present->trouble != REFUSED, DENIED);
    observed = ROTATES;
    newest_s = present->at_s;
    return PL_OK;
}

#define time(out) (CREATED_S + present->at_s)
#define agent_key_describe(out, key) describe_versions(out)
#define agent_log_failure(client, operation, key, e) (void)(e)
#define pl_event(...) (void)0
#define pl_hsm_rotate(...) add_key_version()
#include "daemons/agent/transit/settings.c" // NOLINT(bugprone-suspicious-include)

#define AT(seconds, hours, ...) {seconds, (hours) * HOUR, .expected = __VA_ARGS__}

static const struct {
    const char *name;
    struct use uses[5];
} schedules[] = {
    {"a late first use", {AT(3000, 1, ASKS), AT(3599, 1, NOTHING), AT(3600, 1, ROTATES)}},
    {"the last second", {AT(3599, 1, ASKS), AT(3600, 1, ROTATES), AT(3600, 1, NOTHING)}},
    {"an idle key", {AT(9000, 1, ROTATES), AT(12599, 1, NOTHING), AT(12600, 1, ROTATES)}},
    {"a slow clock", {AT(-100, 1, ASKS), AT(3599, 1, NOTHING), AT(3600, 1, ROTATES)}},
    {"a shorter period", {AT(10, 2, ASKS), AT(20, 1, ASKS), AT(3600, 1, ROTATES)}},
    {"a longer period", {AT(10, 1, ASKS), AT(3600, 2, ASKS), AT(7200, 2, ROTATES)}},
    {"no period for a while", {AT(10, 1, ASKS), AT(9000, 0, NOTHING), AT(9001, 1, ROTATES)}},
    {"another agent's rotation",
     {AT(10, 1, ASKS), AT(3600, 1, ASKS, ROTATED_A_MINUTE_AGO), AT(7139, 1, NOTHING),
      AT(7140, 1, ROTATES)}},
    {"silent vaults", {AT(4000, 1, ASKS, SILENT), AT(4599, 1, NOTHING), AT(4600, 1, ROTATES)}},
    {"a refusal", {AT(4000, 1, ASKS, REFUSED), AT(4599, 1, NOTHING), AT(4600, 1, ROTATES)}},
};

TEST(a_period_counts_from_the_creation_of_the_newest_version)
{
    for (EACH_ROW(row, schedules)) {
        struct agent_key key = {0};
        newest_s = 0;
        for (present = row->uses; present->at_s; present++) {
            const struct transit_exchange x = {.settings.rotation_period_s = present->period_s};
            observed = NOTHING;
            key.describe_after_ms = 1;
            transit_rotate_when_due(&x, &key);
            CHECK_ROW(row, observed == present->expected);
            CHECK_ROW(row, (key.describe_after_ms == 0) == (observed == ROTATES));
        }
    }
}

TEST(a_period_is_zero_or_at_least_an_hour)
{
    static const struct {
        const char *name;
        int64_t period_s; /* -1 if it is refused */
    } rows[] = {{"0", 0},       {"1s", -1},      {"3599s", -1},
                {"3600", HOUR}, {"1h30m", 5400}, {"2d", 172800}};
    for (EACH_ROW(row, rows)) {
        json_auto_t *body = json_pack("{ss}", "auto_rotate_period", row->name);
        struct transit_settings s = {.rotation_period_s = 2 * HOUR};
        const pl_err e = transit_settings_change(&s, body);
        CHECK_ROW(row, (e == PL_OK ? (int64_t)s.rotation_period_s : -1) == row->period_s);
    }
}
