/* The status and the message that a client gets for each kind of error. */
#include "daemons/agent/http/http.h"
#include "test.h"

#include <string.h>

static unsigned status_of(pl_err e)
{
    const struct transit_response r = transit_failure(e);
    json_decref(r.body);
    return r.status;
}

static bool says(pl_err e, const char *words)
{
    char text[AGENT_DETAIL_SIZE];
    agent_message(text, e);
    return strstr(text, words) != NULL;
}

TEST(a_state_that_passes_is_no_denial)
{
    CHECK(status_of(PL_FAIL(STATE)) == 403 && says(PL_FAIL(STATE), "permission denied"));
    CHECK(status_of(PL_FAIL_FOR_NOW(STATE)) == 503);
    CHECK(agent_status(PL_FAIL_FOR_NOW(STATE)) == PL_AGENT_UNAVAILABLE);
    CHECK(says(PL_FAIL_FOR_NOW(STATE), "try again") && !says(PL_FAIL_FOR_NOW(STATE), "denied"));
}

/* Vault's clients take the words "permission denied" for a verdict on their token. */
TEST(the_agents_trouble_is_not_the_clients)
{
    const pl_err own[] = {
        PL_FAIL(FILE_ACCESS),      PL_FAIL(FILE_KIND),       PL_FAIL(FILE_SIZE),
        PL_FAIL(FILE_IO),          PL_FAIL(DISK_FULL),       PL_FAIL(NET_SYSTEM),
        PL_FAIL(SUSPENDED),        PL_FAIL(TEAM_MEMBER),     PL_FAIL(NO_MEMORY),
        PL_FAIL(MEMLOCK),          PL_FAIL(TEE_ACCESS),      PL_FAIL(TEE_SETUP),
        PL_FAIL(TCB_INFO_EXPIRED), PL_FAIL(PCK_CRL_EXPIRED), PL_FAIL(COLLATERAL_MISSING),
        PL_FAIL(TCB_INFO_FORMAT),  PL_FAIL(CRL_FORMAT),      PL_FAIL(PROFILE_COLLATERAL)};
    for (size_t i = 0; i < sizeof(own) / sizeof(*own); i++)
        CHECK(status_of(own[i]) >= 500 && !says(own[i], "permission denied"));
    CHECK(status_of(PL_FAIL(DENIED)) == 403 && status_of(PL_FAIL(ENCODING)) == 400);
}

TEST(no_message_has_a_directory)
{
    agent_hide_folder("my agent");
    agent_detail_set("my agent/keys/a.key, and (/etc/pleiad/collateral/b.json)");
    const pl_err errors[] = {PL_FAIL(FILE_ACCESS), PL_FAIL(NAME_TAKEN), PL_FAIL(TCB_INFO_EXPIRED)};
    for (size_t i = 0; i < sizeof(errors) / sizeof(*errors); i++)
        CHECK(says(errors[i], "a.key, and (b.json)") && !says(errors[i], "/"));
    agent_detail_set("there is no /v1/a/b");
    CHECK(says(PL_FAIL(CALL_ARGUMENT), "there is no /v1/a/b"));
    agent_detail_clear();
}

TEST_MAIN()
