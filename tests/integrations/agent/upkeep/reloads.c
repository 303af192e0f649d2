/* When the agent opens its vaults again, and what the new handle must keep. */
#include "daemons/agent/keys/keys.h"
#include "private/access.h"
#include "private/aftermath.h"
#include "private/agent_policies.h"
#include "private/records.h"
#include "private/restore.h"
#include "private/team.h"
#include "test.h"

#include <semaphore.h>

static struct handle {
    bool attested, measured;
} earlier, demanded;
static int64_t clock_ms;
static unsigned follows;
static pl_err following;

static pl_err refuse_opening(const struct pl_hsm_config *config)
{
    demanded = (struct handle){config->app->must_attest, config->measured_anchor};
    return PL_FAIL(NET_CONNECT);
}

#define pl_hsm_open(out, config) refuse_opening(config)
#define pl_hsm_attested(hsm) earlier.attested
#define pl_hsm_anchor_measured(hsm) earlier.measured
#define pl_hsm_follow_restore(...) (follows++, following)
#define pl_clock_mono_ms() clock_ms
#define sem_clockwait(...) (clock_ms += 1000)
#include "daemons/agent/keys/session.c" // NOLINT(bugprone-suspicious-include)

static struct agent_session serving = {.references = 1};

TEST(a_reload_demands_what_the_earlier_handle_had_and_keeps_it_on_failure)
{
    const struct agent_config config = {.hsm.app = &(struct pl_app_config){0}};
    current = &serving;
    for (unsigned i = 0; i < 4; i++) {
        earlier = (struct handle){i & 1, i & 2};
        CHECK_ERR(open_session(&config), NET_CONNECT);
        CHECK(demanded.attested == earlier.attested && demanded.measured == earlier.measured);
        CHECK(agent_session_is_current(&serving));
    }
}

static int64_t seconds_until_reload(pl_err outcome_of_following)
{
    current = &serving;
    running = true;
    following = outcome_of_following;
    clock_ms = follows = 0;
    await_reload();
    return clock_ms / 1000;
}

TEST(the_agent_reloads_every_hour_and_checks_for_a_restore_every_five_seconds)
{
    reload_wanted = true;
    CHECK(seconds_until_reload(PL_OK) == 0);
    CHECK(seconds_until_reload(PL_OK) == 3600 && follows == 3600 / 5 - 1);
    CHECK(seconds_until_reload(PL_FAIL(NET_CONNECT)) == 3600 && follows == 3600 / 30);
}

TEST_MAIN()
