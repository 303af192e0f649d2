/* Reshares in which some members have missed a change of policy. */
#include "relay.h"

#include <string.h>

/* Signing is forbidden at the vaults `narrowed`. Vault 4 is to replace vault 3, with that policy.
 */
static void plan_narrowed(struct relay *r, const char *narrowed, const char *lagging)
{
    struct relay later;
    start_with_key("ed25519");
    EACH_VAULT(v, narrowed)
    CHECK_OK(update_policy(v, NO_SIGNING));
    plan_reshare(r, 2, "012-", "0124");
    name_own_policy(r, lagging);
    choose_policy(NO_SIGNING);
    plan_reshare(&later, 2, "012-", "0124");
    memcpy(r->m.policy, later.m.policy, sizeof(r->m.policy));
}

TEST(a_dealer_that_missed_a_restriction_helps_to_make_a_restricted_member)
{
    struct relay r;
    plan_narrowed(&r, "023", "1");
    CHECK_OK(run_all(&r));
    CHECK(stored_secret(4).n > 0);
    CHECK_ERR(sign_with("14"), DENIED);
    stop();
}

TEST(a_dealer_has_the_policy_that_the_terms_name_for_it)
{
    struct relay r;
    plan_narrowed(&r, "023", "2");
    CHECK_ERR(step(&r, OPEN, 1), CEREMONY_POLICY);
    CHECK_ERR(step(&r, OPEN, 2), CEREMONY_POLICY);
    stop();
}

TEST(new_members_get_no_policy_that_fewer_than_k_dealers_have)
{
    struct relay r;
    plan_narrowed(&r, "0", "12");
    EACH_VAULT(v, "012")
    CHECK_ERR(step(&r, OPEN, v), CEREMONY_POLICY);
    stop();
}

TEST(k_does_not_fall_while_a_dealer_has_its_own_policy)
{
    struct relay lower, same, later;
    start();
    plan_key(&same, "ed25519", 3, "0123");
    CHECK_OK(run_all(&same));
    EACH_VAULT(v, "023")
    CHECK_OK(update_policy(v, NO_SIGNING));
    plan_reshare(&lower, 2, "0123", "0123");
    plan_reshare(&same, 3, "0123", "0123");
    name_own_policy(&lower, "1");
    name_own_policy(&same, "1");
    choose_policy(NO_SIGNING);
    plan_reshare(&later, 3, "0123", "0123");
    memcpy(lower.m.policy, later.m.policy, sizeof(later.m.policy));
    memcpy(same.m.policy, later.m.policy, sizeof(later.m.policy));
    CHECK_ERR(step(&lower, OPEN, 0), CEREMONY_POLICY);
    CHECK_OK(step(&same, OPEN, 0));
    stop();
}

TEST(only_a_dealer_of_a_reshare_has_a_policy_of_its_own)
{
    struct relay r;
    plan_narrowed(&r, "0123", "4");
    CHECK_ERR(step(&r, OPEN, 1), CEREMONY_TERMS);
    plan_rotation(&r, 2, "0123");
    name_own_policy(&r, "1");
    CHECK_ERR(step(&r, OPEN, 1), CEREMONY_TERMS);
    stop();
}
