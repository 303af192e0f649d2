/* Which drafts of a grant a data owner refuses to sign. */
#include "client/hsm/data_owner.h"
#include "client/admin/admin.h"
#include "deployment/backup/rows.h"

static struct pl_data_owner drafted;

#define pl_data_grant_parse(out, ...) ((out)->terms = &drafted, PL_OK)
#define pl_data_owner_statement(out, ...) (memset(out, 0, sizeof(*(out))), PL_OK)
#define pl_app_now() ((struct pl_interval){.latest_s = NOW})
#include "client/approvals/data_grant.c" // NOLINT(bugprone-suspicious-include)

#define FOLLOWS(...) check_same_key(&first, &(struct pl_data_owner){__VA_ARGS__})

TEST(a_later_grant_is_for_the_same_key)
{
    struct pl_data_owner first = {.app = "shop", .serial = 1};
    CHECK_OK(FOLLOWS(.app = "shop", .serial = 2));
    CHECK_ERR(FOLLOWS(.app = "shop", .serial = 2, .key_id[31] = 1), GRANT_OTHER);
    CHECK_ERR(FOLLOWS(.app = "shop", .team[31] = 1), GRANT_OTHER);
    CHECK_ERR(FOLLOWS(.app = "shops"), GRANT_OTHER);
    CHECK_ERR(FOLLOWS(.app = "shop", .sealed = true), GRANT_OTHER);
    first.sealed = true;
    CHECK_ERR(FOLLOWS(.app = "shop"), GRANT_OTHER);
}

TEST(a_draft_accepts_no_future_change_of_trust)
{
    struct pl_data_grant g = {0};
    struct pl_data_statement statement;
    drafted.accepted_s = NOW;
    CHECK_OK(read_draft(&g, &statement, (struct pl_bytes){0}));
    drafted.accepted_s++;
    CHECK_ERR(read_draft(&g, &statement, (struct pl_bytes){0}), STATEMENT_EARLY);
}
