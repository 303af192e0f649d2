/* Each item of a waiting request is its requester's own, and carries no approvals. */
#include "client/requests/request.h"
#include "client/team/team.h"
#include "deployment/backup/rows.h"

#define pl_sha256_one(c, out, text) (memset(out, 0, 32), PL_OK)
#define pl_waiting_describe(out, w) (*(out) = (w)->info, PL_OK)
#include "client/requests/encoding.c" // NOLINT(bugprone-suspicious-include)

TEST(the_signer_of_the_list_has_requested_each_item)
{
    static struct pl_approval_content content[2];
    struct pl_approval item[] = {{.content = content}, {.content = content + 1}};
    struct pl_waiting w = {.item = (struct pl_approval *[]){item, item + 1},
                           .items = 2,
                           .info = {.keys = 2, .op = ""}};
    for (size_t i = 0; i < w.items; i++) {
        struct pl_approval_file *f = &content[i].file;
        f->statement.op = PL_OP_ROTATE;
        CHECK_OK(read_items(&w));
        f->statement.op = PL_OP_DELETE;
        CHECK_ERR(read_items(&w), APPROVAL_FILE);
        f->request = PL_LIT("signed");
        f->approvals = 1;
        CHECK_ERR(read_items(&w), APPROVAL_FILE);
        f->approvals = 0;
        f->statement.requester[31] = 1;
        CHECK_ERR(read_items(&w), APPROVAL_FILE);
        f->statement.requester[31] = 0;
        CHECK_OK(read_items(&w));
    }
}
