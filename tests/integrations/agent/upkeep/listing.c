/* While a restore is awaited, Transit gives no listing from which keys may be missing. */
#include "daemons/agent/transit/transit.h"
#include "private/access.h"
#include "private/cleanup.h"
#include "private/restore.h"
#include "test.h"

static struct agent_session serving = {.references = 1};
static bool awaits_restore;

#define agent_catalog_find(...) PL_OK
#define agent_session_get() (serving.references++, &serving)
#define pl_hsm_awaits_restore(hsm) awaits_restore
#include "daemons/agent/transit/keys.c" // NOLINT(bugprone-suspicious-include)

TEST(a_listing_is_refused_during_a_restore)
{
    struct transit_exchange x = {.prefix = ""};
    typeof(*x.http) request = {0};
    x.http = &request;
    CHECK(transit_list(&x) == PL_OK && x.status == NOT_FOUND);
    awaits_restore = true;
    CHECK_ERR(transit_list(&x), RESTORE_AWAITED);
}
