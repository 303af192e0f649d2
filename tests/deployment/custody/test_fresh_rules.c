/* No replica derives a version that another one has as a fresh version. */
#include "client/custody/rotate.c" /* NOLINT(bugprone-suspicious-include) */
#include "tests/client/rows.h"

static struct pl_custody key;
static struct pl_copy replica[3];

/* The wanted state says that version 2 is fresh, and all replicas are at version 1. */
static void replicas(void)
{
    key = (struct pl_custody){.plan = {.copy = replica, .n = 3, .version = 2}};
    for (size_t i = 0; i < 3; i++)
        replica[i] =
            (struct pl_copy){.role = PL_ROLE_HOLDER, .state = PL_COPY_ACTIVE, .version = 1};
    pl_fresh_set(&key.plan.fresh, 2, true);
}

static bool is_kept(void)
{
    return FAILS(pl_fresh_forget_lost(&key), REPLICA_LAGS) && pl_fresh_has(&key.plan.fresh, 2);
}

TEST(a_fresh_version_is_not_given_up_while_a_transfer_has_it)
{
    ROW(replicas(), pl_fresh_forget_lost(&key) == PL_OK && !pl_fresh_has(&key.plan.fresh, 2));
    ROW(replicas(), replica[0].version = 2, replica[0].leaving = true, is_kept());
    ROW(replicas(), replica[0].version = 2, replica[0].role = PL_ROLE_INCOMING, is_kept());
}

TEST(a_caller_who_sees_no_version_adds_none_while_a_replica_lags)
{
    struct pl_rotated rotated = {};
    struct call call = {.options = &(struct pl_hsm_options){}, .rotated = &rotated};
    ROW(replicas(), AT(A | B | C, replica[i].version = 0), key.wanted.m.versions_due.n = 1,
        FAILS(add_to_copies(&key, &call), REPLICA_LAGS) && strstr(pl_hsm_detail(), "fresh"));
}
