/* How many calls may wait for approvals, and when a console ends the wait. */
#include "daemons/agent/keys/keys.h"
#include "private/approval.h"
#include "test.h"

static pl_err consoles_answer;

#define pl_inbox_wait(...) consoles_answer
#include "daemons/agent/keys/approvals.c"  // NOLINT(bugprone-suspicious-include)
#include "daemons/agent/clients/clients.c" // NOLINT(bugprone-suspicious-include)

static const struct agent_config with_console = {.console.url = "https://console.invalid"};
static struct agent posting_agent = {.config = &with_console};

TEST(at_most_128_requests_of_one_user_wait)
{
    static struct agent_client client[130];
    for (size_t i = 0; i < 130; i++) {
        client[i] = (struct agent_client){.agent = &posting_agent, .user = i < 129 ? 1000 : 1001};
        LIST_INSERT_HEAD(&clients, &client[i], link);
        CHECK(agent_client_begin_wait(&client[i]) == (i != 128));
    }
    agent_client_end_wait(&client[0]);
    CHECK(agent_client_begin_wait(&client[128]) && !agent_client_begin_wait(&client[0]));
    LIST_INIT(&clients);
}

static bool is_denied_after(pl_err answer)
{
    struct agent_client client = {.agent = &posting_agent};
    struct wait w = {.client = &client, .inbox = (void *)&client};
    consoles_answer = answer;
    consult_console(&w);
    return w.done && CHECK_ERR(w.outcome, DENIED);
}

TEST(a_console_ends_a_request_by_declining_it_but_not_by_failing)
{
    CHECK(is_denied_after(PL_FAIL(APPROVAL_REFUSED)));
    CHECK(!is_denied_after(PL_FAIL(NET_CONNECT)));
    CHECK(!is_denied_after(PL_OK));
}
