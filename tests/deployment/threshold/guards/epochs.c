/* Derived versions beside ceremonies, vacancies, and the rule on vendors. */
#include "policy/params.h"
#include "relay.h"
#include "threshold/membership.h"

#include <string.h>

pl_err advance(const char *vaults, uint32_t version)
{
    const struct pl_api_rotate m = {.has_version = true, .version = version};
    EACH_VAULT(v, vaults)
    PL_TRY(post(v, "/rotate", text_of(PL_API_rotate, &m)));
    return PL_OK;
}

void set_latest(struct relay *r, uint32_t version)
{
    r->m.has_latest = true;
    r->m.latest = version;
}

static struct pl_api_key described(unsigned v)
{
    struct pl_api_key key = {0};
    CHECK_OK(call(v, "GET", key_path("?copies"), NULL));
    answer_of(v, PL_API_key, &key);
    return key;
}

static struct pl_span newest_key(unsigned v)
{
    const struct pl_api_key key = described(v);
    return key.versions.n ? key.versions.v->public_key : PL_LIT("");
}

/* ---- Derived versions ----------------------------------------------------------------------- */

TEST(a_member_derives_only_the_next_version_and_takes_no_tweak)
{
    const struct pl_api_rotate seeded = {
        .has_seed = true, .seed = {1}, .has_version = true, .version = 2};
    start_with_key("ed25519");
    const struct pl_span first = newest_key(1);
    CHECK_ERR(advance("1", 3), ROTATE_VERSION);
    CHECK_ERR(post(1, "/rotate", text_of(PL_API_rotate, &seeded)), USE_MEMBER);
    caller = &app;
    CHECK_ERR(advance("1", 2), DENIED);
    caller = &owner;
    CHECK_OK(advance("12", 2));
    CHECK(pl_span_eq(newest_key(1), newest_key(2)) && !pl_span_eq(newest_key(1), first));
    CHECK_OK(sign_with("12"));
    stop();
}

TEST(a_ceremony_must_name_each_dealers_newest_version)
{
    struct relay r;
    start_with_key("ed25519");
    CHECK_OK(advance("012", 2));
    const struct pl_span second = newest_key(1);
    plan_reshare(&r, 2, "012-", "0143");
    CHECK_ERR(step(&r, OPEN, 1), CEREMONY_STATE);
    set_latest(&r, 3);
    CHECK_ERR(step(&r, OPEN, 1), CEREMONY_STATE);
    set_latest(&r, 2);
    CHECK_OK(run_all(&r));
    CHECK(pl_span_eq(newest_key(3), second) && pl_span_eq(newest_key(4), second));
    CHECK_OK(sign_with("43"));
    plan_rotation(&r, 2, "0143");
    set_latest(&r, 2);
    r.m.has_first = true;
    r.m.first = 2;
    CHECK_ERR(step(&r, OPEN, 1), CEREMONY_TERMS);
    r.m.first = 5;
    CHECK_OK(run_all(&r));
    CHECK(described(1).versions.n == 3);
    CHECK_OK(advance("14", 6));
    CHECK_OK(sign_with("14"));
    stop();
}

TEST(a_member_either_derives_a_number_or_votes_to_generate_it)
{
    struct relay r;
    start_with_key("ed25519");
    plan_rotation(&r, 2, "0123");
    CHECK_OK(run(&r, OPEN, CERTIFY));
    CHECK_OK(advance("3", 2));
    CHECK_OK(advance("3", 3));
    CHECK_OK(post(3, "/rotate", "{\"min_version\":3}"));
    CHECK_ERR(step(&r, VOTE, 3), CEREMONY_STATE);
    CHECK_OK(steps(&r, VOTE, "012"));
    CHECK_ERR(advance("1", 2), RESHARE_UNFINISHED);
    CHECK_OK(steps(&r, COMMIT, "0123"));
    CHECK(pl_span_eq(newest_key(1), newest_key(3)) && described(3).min_version == 2);
    CHECK_OK(sign_with("13"));
    stop();
}

TEST(a_derivation_between_two_votes_loses_no_key)
{
    struct relay r;
    start();
    plan_key(&r, "ed25519", 2, "12");
    CHECK_OK(run_all(&r));
    plan_reshare(&r, 2, "12", "12");
    CHECK_OK(run(&r, OPEN, CERTIFY));
    CHECK_OK(step(&r, VOTE, 1));
    CHECK_OK(advance("2", 2));
    CHECK_OK(run(&r, VOTE, COMMIT));
    CHECK_OK(advance("1", 2));
    CHECK_OK(sign_with("12"));
    plan_rotation(&r, 2, "12");
    set_latest(&r, 2);
    CHECK_OK(run(&r, OPEN, CERTIFY));
    CHECK_OK(step(&r, VOTE, 1));
    CHECK_OK(advance("2", 3));
    CHECK_OK(post(2, "/rotate", "{\"min_version\":3}"));
    plan_forced(&r, 2, "12", "12");
    set_latest(&r, 2);
    CHECK_OK(run_all(&r));
    CHECK(described(2).versions.n == 2);
    CHECK_OK(sign_with("12"));
    stop();
}

TEST(a_late_reshare_keeps_derived_versions_and_their_retirement)
{
    struct relay r, rotation;
    start_with_key("ed25519");
    plan_reshare(&r, 2, "0123", "0124");
    CHECK_OK(run(&r, OPEN, CERTIFY));
    CHECK_OK(advance("0123", 2));
    CHECK_OK(advance("0123", 3));
    EACH_VAULT(v, "0123")
    CHECK_OK(post(v, "/rotate", "{\"min_version\":3}"));
    const struct pl_span third = newest_key(1);
    CHECK_OK(run(&r, VOTE, COMMIT));
    CHECK(described(1).versions.n == 3 && described(1).min_version == 3);
    CHECK_OK(sign_with("12"));
    plan_rotation(&rotation, 2, "0124"); /* it would use number 2 again */
    CHECK_ERR(step(&rotation, OPEN, 1), CEREMONY_STATE);
    CHECK_OK(advance("4", 2));
    CHECK_OK(advance("4", 3));
    CHECK(pl_span_eq(newest_key(1), third) && pl_span_eq(newest_key(4), third));
    CHECK_OK(sign_with("14"));
    stop();
}

/* ---- Skipping versions ---------------------------------------------------------------------- */

static void plan_skip(struct relay *r, uint32_t first)
{
    plan_rotation(r, 2, "0123");
    set_latest(r, 1);
    r->m.has_first = true;
    r->m.first = first;
}

/* The owner lets the application rotate the key once, at vault 1. */
static const char *request_rotation(uint32_t first)
{
    struct pl_act act = world_act(&vault[1], key_path(""), PL_OP_ROTATE, 1);
    CHECK_OK(pl_params_of_epoch(vault->c, &act.params, first, 0));
    return (const char *)kept(pl_span_str(world_request(&vault[1], &act, vault->app_spki))).p;
}

TEST(a_rotation_skips_only_to_the_approved_version)
{
    struct relay r;
    start_with_key("ed25519");
    caller = &app;
    plan_skip(&r, 1024);
    r.statement = request_rotation(0);
    CHECK_ERR(step(&r, OPEN, 1), STATEMENT_PARAMS);
    r.statement = request_rotation(5);
    CHECK_ERR(step(&r, OPEN, 1), STATEMENT_PARAMS);
    r.m.first = 5;
    CHECK_OK(step(&r, OPEN, 1));
    stop();
}

TEST(under_a_quota_only_the_owners_skip_versions)
{
    struct relay r;
    start();
    choose_policy(COUNTED_ROTATION);
    plan_key(&r, "ed25519", 2, "0123");
    CHECK_OK(run_all(&r));
    caller = &manager;
    plan_skip(&r, 1024);
    CHECK_ERR(step(&r, OPEN, 1), RESHARE_OWNERS);
    r.m.has_first = false;
    CHECK_OK(step(&r, OPEN, 1));
    caller = &owner;
    plan_skip(&r, 5);
    CHECK_OK(run_all(&r));
    stop();
}

/* ---- Vacancies ------------------------------------------------------------------------------ */

void plan_vacant_key(struct relay *r, const char *type)
{
    plan_key(r, type, 2, "012");
    leave_vacant(r, "3");
}

TEST(enough_members_must_take_part_in_a_creation)
{
    struct relay r;
    start();
    plan_key(&r, "ed25519", 2, "01");
    leave_vacant(&r, "2");
    CHECK_ERR(step(&r, OPEN, 1), THRESHOLD_FEW);
    plan_key(&r, "ed25519", 2, "012");
    leave_vacant(&r, "34");
    CHECK_ERR(step(&r, OPEN, 1), THRESHOLD_FEW);
    leave_vacant(&r, "0");
    CHECK_ERR(step(&r, OPEN, 1), CEREMONY_TERMS);
    stop();
}

TEST(a_vacancy_deals_nothing_and_only_a_creation_leaves_one)
{
    struct relay r;
    start();
    plan_vacant_key(&r, "ed25519");
    CHECK_OK(run_all(&r));
    CHECK_OK(sign_with("12"));
    plan_reshare(&r, 2, "01-3", "0123");
    set_latest(&r, 1);
    CHECK_ERR(step(&r, OPEN, 1), CEREMONY_TERMS);
    plan_reshare(&r, 2, "012-", "012");
    set_latest(&r, 1);
    leave_vacant(&r, "3");
    CHECK_ERR(step(&r, OPEN, 1), CEREMONY_TERMS);
    plan_reshare(&r, 2, "012-", "0123");
    set_latest(&r, 1);
    CHECK_OK(run_all(&r));
    CHECK_OK(sign_with("13"));
    stop();
}

static bool counts_as_reshared(const char *members)
{
    struct relay r;
    struct pl_membership m;
    start();
    plan_vacant_key(&r, "ed25519");
    CHECK_OK(run_all(&r));
    plan_reshare(&r, 2, "012-", members);
    set_latest(&r, 1);
    CHECK_OK(run_all(&r));
    CHECK_OK(pl_membership_read(&m, membership_at(1)));
    stop();
    return m.reshared;
}

TEST(filling_a_vacancy_calls_for_a_fresh_version_only_if_a_vault_is_replaced)
{
    CHECK(!counts_as_reshared("0123"));
    CHECK(counts_as_reshared("0124") && counts_as_reshared("0143"));
}

/* ---- Vendors -------------------------------------------------------------------------------- */

static void require_vendors(struct relay *r, unsigned vendors)
{
    r->m.has_vendors = true;
    r->m.vendors = vendors;
}

TEST(members_check_the_vendors_of_those_that_take_part)
{
    struct relay r;
    start();
    plan_key(&r, "ed25519", 2, "0123");
    require_vendors(&r, 2);
    CHECK_ERR(step(&r, OPEN, 1), CEREMONY_TERMS);
    require_vendors(&r, 1);
    CHECK_OK(run_all(&r));
    plan_reshare(&r, 2, "0123", "0123");
    CHECK_ERR(step(&r, OPEN, 1), CEREMONY_TERMS); /* format 1 would forget the rule */
    set_latest(&r, 1);
    CHECK_ERR(step(&r, OPEN, 1), CEREMONY_TERMS);
    require_vendors(&r, 2);
    CHECK_ERR(step(&r, OPEN, 1), CEREMONY_TERMS);
    require_vendors(&r, 1);
    CHECK_OK(run_all(&r));
    stop();
}
