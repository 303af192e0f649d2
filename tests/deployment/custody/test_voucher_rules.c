/* Which vaults are believed about a policy before a reshare, and asked before a new copy. */
#include "client/custody/owners_repair.c"   /* NOLINT(bugprone-suspicious-include) */
#include "client/custody/reshare_voucher.c" /* NOLINT(bugprone-suspicious-include) */
#include "tests/client/rows.h"

static struct offers offered;

static void offering(void)
{
    AT(A | B | C, (offered.at[i] = (struct offer){
                       .policy.n = 1, .voucher.n = 1, .application = "web", .stays = true}));
}

TEST(one_vault_chooses_neither_the_policy_nor_the_application_of_a_reshare)
{
    struct offer *const first = offered.at;
    ROW(offering(), choose(&offered) == first);
    ROW(offering(), first->application[2]++, choose(&offered) == first + 1);
    ROW(offering(), first->generation++, choose(&offered) == first + 1);
    ROW(offering(), first->voucher.n = 0, choose(&offered) == first + 1);
    ROW(offering(), first->digest[31]++, choose(&offered) == first + 1);
    ROW(AT(B | C, offered.at[i].stays = false), choose(&offered) == first);
}

TEST(a_data_owners_last_or_restored_copies_may_have_missed_a_deletion)
{
    struct pl_owners_repair order = {0};
    struct pl_cohort cohort = {.lacking = 1};
    struct pl_owned key = {.is.current = A | B, .cohort = &cohort};
    const struct batch b = {.order = &order, .vaults.ready = A | B | C};
    ROW(!may_have_destroyed(&b, &key) && is_due(&b, &key));
    ROW(key.is.current = A, may_have_destroyed(&b, &key) == (B | C));
    ROW(order.only_grants = true, !is_due(&b, &key));
    ROW(order.survivors = A | D, !is_due(&b, &key));
    ROW(key.is.unconfirmed = 1, may_have_destroyed(&b, &key) == D && is_due(&b, &key));
    ROW(key.is.state = PL_STATE_DELETED, !is_due(&b, &key));
    ROW(key.is.lagging = B, is_due(&b, &key));
}
