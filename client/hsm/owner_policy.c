/* The policy of a key that is created without one. */
#include "client/owner_grant.h"
#include "client/text.h"
#include "policy/rights.h"

/* The owner may change every part of it later. */
pl_err pl_owner_policy_allowing(struct pl_wr *out, uint64_t ops)
{
    pl_wr_str(out, "{\"pleiad_policy\":1,\"salt\":\"AAAAAAAAAAAAAAAAAAAAAA\",\"owner_quorum\":1,"
                   "\"principals\":{\"owner\":{\"me\":{\"kind\":\"key\",\"spki_sha256\":"
                   "\"0000000000000000000000000000000000000000000000000000000000000000\"}}},"
                   "\"operations\":[{\"id\":\"use\",\"to\":[\"owner/*\"],\"allow\":[");
    const char *before = "\"";
    for (enum pl_op op = PL_OP_NONE + 1; op < PL_OP_COUNT; op++) {
        if (!(ops & PL_OP_BIT(op)))
            continue;
        pl_wr_all(out, (const char *[]){before, pl_op_row(op)->word, "\"", NULL});
        before = ",\"";
    }
    pl_wr_str(out, "]},{\"id\":\"inspect\",\"to\":[\"owner/*\"],"
                   "\"allow\":[\"describe\",\"list\",\"read_policy\",\"audit\"]}],"
                   "\"staging\":{\"by\":[\"owner/*\"]},\"mutability\":{");
    for (enum pl_guard g = PL_GUARD_OWNER; g <= PL_GUARD_NARROW; g++) {
        pl_wr_str(out, g > PL_GUARD_OWNER ? ",\"" : "\"");
        pl_wr_str(out, pl_guard_word(g));
        pl_wr_str(out, "\":{\"by\":[\"owner/*\"]}");
    }
    pl_wr_str(out, "}}");
    return pl_wr_end(out);
}

pl_err pl_owner_policy(struct pl_wr *out, enum pl_key_type type, bool exportable)
{
    PL_REQUIRE(pl_type_row(type)->uses, KEY_TYPE);
    return pl_owner_policy_allowing(out, pl_type_operations(type, exportable));
}
