/* Which drafts of a grant a data owner refuses to sign. */
#include "client/hsm/data_owner.h"
#include "client/admin/admin.h"
#include "deployment/backup/rows.h"

static struct pl_data_owner drafted, granted, composed;

#define pl_data_grant_parse(out, ...) ((out)->terms = &drafted, PL_OK)
#define pl_data_owner_statement(out, ...) (memset(out, 0, sizeof(*(out))), PL_OK)
#define pl_data_grant_read(out, text) ((out)->terms = &granted, PL_OK)
#define pl_data_owner_principal(policy) PL_LIT("{}")
#define pl_data_owner_compose(out, policy, terms, ...) (composed = *(terms), PL_OK)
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

#define NEXT(...) draft_next(&(struct pl_data_grant){0}, &(struct pl_data_grant_spec){__VA_ARGS__})

TEST(a_later_grant_changes_only_what_it_names)
{
    const struct pl_bytes template = pl_bytes_of(PL_LIT("{}"));
    granted = (struct pl_data_owner){
        .serial = 1, .state = PL_STATE_FROZEN, .accepted_s = 1, .key_id = {1}};
    drafted = (struct pl_data_owner){0};
    CHECK_OK(NEXT(.policy = template));
    CHECK(composed.serial == 2 && composed.state == PL_STATE_FROZEN && composed.accepted_s == 1);
    CHECK(NEXT(.state = "deleted") == PL_OK && composed.state == PL_STATE_DELETED &&
          composed.accepted_s == 1);
    CHECK(NEXT(.state = "frozen") == PL_OK && composed.accepted_s == 1);
    CHECK(NEXT(.state = "active") == PL_OK && composed.state == PL_STATE_ACTIVE &&
          composed.accepted_s > 1);
    granted.sealed = true;
    CHECK_ERR(NEXT(.policy = template), GRANT_OTHER);
    CHECK_ERR(describe_changes(&(struct pl_jw){0}, &(struct pl_data_grant){.terms = &drafted},
                               PL_LIT("{}")),
              GRANT_OTHER);
}
