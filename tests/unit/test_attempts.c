/* The rule for trying again, on a client that has no vaults. */
#include "client/hsm/attempts.h"
#include "test.h"

/* Each attempt here takes far less than a millisecond, as one does whose connections are refused.
 */
TEST(a_quick_failure_after_a_change_of_the_roster_is_repeated)
{
    static struct pl_app app;
    static struct pl_anchor anchor;
    static struct pl_hsm hsm = {.app = &app,
                                .anchor = &anchor,
                                .engine = (struct pl_engine *)&app, /* not this thread's */
                                .lock = PTHREAD_MUTEX_INITIALIZER,
                                .has_anchor_file = true,
                                .deadline_ms = 600000};
    struct pl_attempts attempts PL_CLEANUP(pl_attempts_end);
    pl_err e = PL_FAIL(SPLIT_FEW);
    pl_attempts_begin(&attempts, 0);
    hsm.changed_ms = pl_now_ms();
    CHECK(pl_try_again(&attempts, &hsm, &e));
    pl_app_note_setback(&app, PL_FAIL(NET_CONNECT));
    CHECK(pl_try_again(&attempts, &hsm, &e));
    /* Without a newer roster or a vault's failure, the team really has too few vaults. */
    app.setback_ms = 0;
    CHECK(!pl_try_again(&attempts, &hsm, &e));
}

TEST_MAIN()
