/* A full key drops its oldest epoch: for its owner once that is retired, and for the manager only
 * seven days later. */
#include "policy/params.h"
#include "relay.h"
#include "threshold/membership.h"

#include <stdio.h>
#include <string.h>

#define ALL "01234567" /* with eight members, a key is full soon */
enum { DAY_S = 24 * 3600 };

static uint32_t newest, minimum;

static struct pl_membership membership(unsigned v)
{
    struct pl_membership m;
    CHECK_OK(pl_membership_read(&m, membership_at(v)));
    return m;
}

static uint64_t oldest_listed(unsigned v)
{
    struct pl_api_key key = {0};
    CHECK_OK(world_call(&vault[v], &owner, "GET", key_path(""), NULL, NULL));
    answer_of(v, PL_API_key, &key);
    return key.versions.n ? key.versions.v[key.versions.n - 1].version : 0;
}

static pl_err retire_below(const char *vaults, uint32_t version)
{
    const struct pl_api_rotate m = {.has_min_version = true, .min_version = version};
    struct pl_peer *const before = caller;
    pl_err e = PL_OK;
    caller = &owner;
    EACH_VAULT(v, vaults)
    e = post(v, "/rotate", text_of(PL_API_rotate, &m));
    caller = before;
    minimum = e == PL_OK ? version : minimum;
    return e;
}

static void set_versions(struct relay *r, uint32_t oldest)
{
    r->m.has_latest |= oldest || membership(1).format > 1;
    r->m.latest = newest;
    r->m.min_version = minimum;
    r->m.has_oldest = oldest != 0;
    r->m.oldest = oldest;
}

static struct relay *rotation(const char *members, uint32_t oldest)
{
    static struct relay r;
    plan_rotation(&r, membership(1).k, members);
    set_versions(&r, oldest);
    return &r;
}

static pl_err rotate(const char *members, uint32_t oldest)
{
    PL_TRY(run_all(rotation(members, oldest)));
    newest++;
    return PL_OK;
}

/* The policy that lets the manager rotate, with its quota on another operation. */
static void start_with_rotating_manager(void)
{
    static char policy[8192];
    start();
    choose_policy(COUNTED_ROTATION);
    CHECK(snprintf(policy, sizeof(policy), "%s", policy_at(0)) < (int)sizeof(policy));
    char *counted = strstr(policy, "[\"rotate\"]");
    NEED(CHECK(counted));
    struct pl_wr w = pl_wr_fixed(counted, strlen(counted));
    pl_wr_str(&w, "[\"unwrap\"]");
    other_policy = policy;
}

static void start_with_full_key(const char *type, unsigned k, const char *members)
{
    struct relay r;
    start_with_rotating_manager();
    plan_key(&r, type, k, members);
    NEED(CHECK_OK(run_all(&r)));
    const uint32_t most =
        pl_threshold_versions_max(membership(1).type, k, (unsigned)strlen(members));
    for (newest = minimum = 1; newest < most;)
        NEED(CHECK_OK(rotate(members, 0)));
    caller = &manager;
}

static void outlive_the_limit(const char *type, unsigned k, const char *members)
{
    struct relay r;
    start_with_full_key(type, k, members);
    const uint32_t most = newest;
    const struct pl_membership before = membership(1);
    CHECK_ERR(rotate(members, 0), THRESHOLD_VERSIONS);
    CHECK_ERR(rotate(members, 2), THRESHOLD_VERSIONS);
    CHECK_OK(retire_below(members, 3));
    pass_time(PL_EPOCH_AGED_S - DAY_S);
    CHECK_ERR(rotate(members, 2), THRESHOLD_VERSIONS);
    pass_time(2 * DAY_S);
    restart(1, vault[1].entries);
    CHECK_ERR(rotate(members, 0), THRESHOLD_VERSIONS);
    CHECK_ERR(rotate(members, 3), CEREMONY_TERMS); /* more than it needs */
    CHECK_OK(rotate(members, 2));
    CHECK_ERR(retire_below(members, 1), KEY_VERSION);
    plan_reshare(&r, k, members, members);
    set_versions(&r, 0);
    CHECK_OK(run_all(&r));
    CHECK_OK(rotate(members, 3));
    CHECK_ERR(rotate(members, 4), THRESHOLD_VERSIONS);
    const struct pl_membership after = membership(1);
    CHECK(after.format == 3 && after.epochs == most && pl_membership_oldest(&after) == 3);
    CHECK(memcmp(pl_membership_version(&after, 1).pub.p, pl_membership_version(&before, 3).pub.p,
                 32) == 0);
    EACH_VAULT(v, members)
    CHECK(pl_span_eq(membership_at(v), membership_at(1)) && oldest_listed(v) == 3 &&
          stored_secret_of(v, 3).n > 0);
    stop();
}

TEST(each_type_outlives_its_limit_on_epochs)
{
    static const struct {
        unsigned k;
        const char *members;
    } sizes[PL_KEY_TYPE_COUNT] = {[PL_KEY_ED25519] = {2, ALL},
                                  [PL_KEY_X25519] = {2, ALL},
                                  [PL_KEY_P256] = {2, ALL},
                                  [PL_KEY_AES256_GCM] = {3, "012345"},
                                  [PL_KEY_RSA2048] = {2, "012"}};
    for (enum pl_key_type type = PL_KEY_NONE + 1; type < PL_KEY_TYPE_COUNT; type++) {
        const bool is_longer_rsa = pl_type_is_rsa(type) && type != PL_KEY_RSA2048;
        if (pl_type_has_threshold(type) && !is_longer_rsa && CHECK(sizes[type].k) &&
            sizes[type].members)
            outlive_the_limit(pl_key_type_word(type), sizes[type].k, sizes[type].members);
    }
}

TEST(a_key_with_room_drops_nothing)
{
    start_with_key("p256");
    newest = minimum = 1;
    CHECK_OK(rotate("0123", 0));
    CHECK_OK(retire_below("0123", 2));
    pass_time(PL_EPOCH_AGED_S + DAY_S);
    CHECK_ERR(rotate("0123", 2), CEREMONY_TERMS);
    stop();
}

TEST(the_seven_days_begin_again_at_a_member_where_the_version_came_back)
{
    start_with_full_key("p256", 2, ALL);
    CHECK_OK(retire_below(ALL, 2));
    pass_time(PL_EPOCH_AGED_S + DAY_S);
    CHECK_OK(retire_below("7", 1));
    CHECK_OK(retire_below("7", 2));
    CHECK_OK(step(rotation(ALL, 2), OPEN, 1));
    CHECK_ERR(step(rotation(ALL, 2), OPEN, 7), THRESHOLD_VERSIONS);
    stop();
}

TEST(a_version_that_comes_back_during_a_ceremony_is_not_dropped)
{
    start_with_full_key("p256", 2, ALL);
    CHECK_OK(retire_below(ALL, 2));
    pass_time(PL_EPOCH_AGED_S + DAY_S);
    struct relay *r = rotation(ALL, 2);
    CHECK_OK(run(r, OPEN, DEAL));
    CHECK_OK(retire_below("1", 1));
    CHECK_ERR(step(r, CERTIFY, 1), THRESHOLD_VERSIONS);
    CHECK_OK(retire_below("1", 2));
    CHECK_ERR(step(r, CERTIFY, 1), THRESHOLD_VERSIONS);
    CHECK_OK(step(r, CERTIFY, 2));
    CHECK_ERR(retire_below("2", 1), KEY_VERSION);
    stop();
}

TEST(a_delayed_reshare_does_not_age_a_version_that_came_back_meanwhile)
{
    struct relay r;
    start_with_full_key("p256", 2, ALL);
    CHECK_OK(retire_below(ALL, 2));
    pass_time(PL_EPOCH_AGED_S + DAY_S);
    plan_reshare(&r, 2, ALL, ALL);
    set_versions(&r, 0);
    CHECK_OK(run(&r, OPEN, VOTE));
    CHECK_OK(retire_below(ALL, 1));
    CHECK_OK(retire_below(ALL, 2));
    CHECK_OK(run(&r, COMMIT, COMMIT));
    CHECK_ERR(rotate(ALL, 2), THRESHOLD_VERSIONS);
    stop();
}

static struct relay *reshare_from_2(const char *dealers, const char *members)
{
    static struct relay r;
    plan_reshare(&r, 2, dealers, members);
    set_versions(&r, 0);
    r.m.min_version = 2;
    return &r;
}

/* Members 1 and 2 can use the version again, and each then takes a share without dealing. */
TEST(reshares_do_not_age_a_version_at_a_member_that_took_it_back_and_has_not_dealt)
{
    start_with_full_key("p256", 2, "012");
    CHECK_OK(retire_below("012", 2));
    pass_time(PL_EPOCH_AGED_S + DAY_S);
    struct relay *r = reshare_from_2("01-", "012");
    CHECK_OK(run(r, OPEN, VOTE));
    CHECK_OK(retire_below("12", 1));
    CHECK_OK(run(r, COMMIT, COMMIT));
    CHECK_OK(run_all(reshare_from_2("0-2", "012")));
    CHECK_OK(retire_below("012", 2));
    CHECK_ERR(step(rotation("012", 2), OPEN, 2), THRESHOLD_VERSIONS);
    pass_time(PL_EPOCH_AGED_S + DAY_S);
    CHECK_OK(rotate("012", 2));
    stop();
}

TEST(new_members_count_the_seven_days_from_their_commit)
{
    start_with_full_key("p256", 2, "012");
    CHECK_OK(retire_below("012", 2));
    pass_time(PL_EPOCH_AGED_S + DAY_S);
    caller = &owner;
    struct relay *r = reshare_from_2("012", "345");
    CHECK_OK(run(r, OPEN, VOTE));
    CHECK_OK(retire_below("012", 1));
    CHECK_OK(run(r, COMMIT, COMMIT));
    caller = &manager;
    plan_rotation(r, 2, "345");
    r->m.has_oldest = true;
    r->m.min_version = r->m.oldest = 2;
    CHECK_ERR(step(r, OPEN, 3), THRESHOLD_VERSIONS);
    stop();
}

TEST(a_member_that_has_not_dealt_forgets_its_own_notes)
{
    struct relay r;
    start_with_full_key("p256", 2, ALL);
    CHECK_OK(retire_below(ALL, 2));
    pass_time(PL_EPOCH_AGED_S + DAY_S);
    CHECK_OK(retire_below("0123456", 1));
    CHECK_OK(retire_below("0123456", 2));
    caller = &owner;
    plan_reshare(&r, 2, "0123456-", ALL);
    set_versions(&r, 0);
    CHECK_OK(run_all(&r));
    caller = &manager;
    CHECK_ERR(step(rotation(ALL, 2), OPEN, 7), THRESHOLD_VERSIONS);
    stop();
}

TEST(a_member_with_an_old_disk_gets_the_membership_without_the_dropped_version)
{
    struct relay r;
    start_with_full_key("p256", 2, ALL);
    const size_t entries = vault[7].entries;
    caller = &owner;
    CHECK_OK(retire_below(ALL, 2));
    CHECK_OK(rotate(ALL, 2));
    restart(7, entries);
    plan_reshare(&r, 2, "0123456-", ALL);
    set_versions(&r, 0);
    r.m.min_version = 1;
    CHECK_ERR(step(&r, OPEN, 1), CEREMONY_TERMS);
    r.m.min_version = 2;
    CHECK_OK(run_all(&r));
    CHECK(pl_span_eq(membership_at(7), membership_at(1)) && oldest_listed(7) == 2);
    CHECK_ERR(retire_below("7", 1), KEY_VERSION);
    stop();
}

TEST(only_the_owner_skips_to_the_last_version_numbers)
{
    struct relay r;
    start_with_rotating_manager();
    plan_key(&r, "p256", 2, "0123");
    CHECK_OK(run_all(&r));
    plan_rotation(&r, 2, "0123");
    r.m.has_first = true;
    caller = &manager;
    r.m.first = 768;
    CHECK_OK(step(&r, OPEN, 1));
    r.m.first = 769;
    CHECK_ERR(step(&r, OPEN, 1), RESHARE_OWNERS);
    caller = &owner;
    CHECK_OK(step(&r, OPEN, 1));
    stop();
}

static const char *request_drop(uint32_t oldest)
{
    struct pl_act act = world_act(&vault[1], key_path(""), PL_OP_ROTATE, 1);
    struct pl_api_key key = {0};
    CHECK_OK(world_call(&vault[1], &owner, "GET", key_path(""), NULL, NULL));
    answer_of(1, PL_API_key, &key);
    memcpy(act.policy_sha256, key.policy_sha256, sizeof(key.policy_sha256));
    CHECK_OK(pl_params_of_epoch(vault->c, &act.params, 0, oldest));
    return (const char *)kept(pl_span_str(world_request(&vault[1], &act, vault->app_spki))).p;
}

TEST(the_owner_drops_a_retired_version_at_once_and_approves_only_that)
{
    start_with_full_key("p256", 2, ALL);
    caller = &owner;
    CHECK_ERR(rotate(ALL, 2), THRESHOLD_VERSIONS);
    CHECK_OK(retire_below(ALL, 2));
    struct relay *r = rotation(ALL, 2);
    caller = &app;
    r->statement = request_drop(0);
    CHECK_ERR(step(r, OPEN, 1), STATEMENT_PARAMS);
    r->statement = request_drop(2);
    CHECK_OK(step(r, OPEN, 1));
    caller = &owner;
    CHECK_OK(rotate(ALL, 2));
    stop();
}

TEST(a_reshare_to_more_members_drops_only_aged_epochs)
{
    struct relay r;
    start_with_full_key("p256", 2, "0123456");
    const uint32_t oldest = newest - 16 + 1;
    CHECK_OK(retire_below("0123456", oldest + 1));
    caller = &owner;
    plan_reshare(&r, 2, "0123456", ALL);
    set_versions(&r, oldest);
    CHECK_ERR(step(&r, OPEN, 1), THRESHOLD_VERSIONS);
    pass_time(PL_EPOCH_AGED_S + DAY_S);
    plan_reshare(&r, 2, "0123456", ALL);
    set_versions(&r, oldest);
    CHECK_OK(run_all(&r));
    caller = &manager;
    CHECK_ERR(rotate(ALL, oldest + 1), THRESHOLD_VERSIONS);
    pass_time(PL_EPOCH_AGED_S + DAY_S);
    CHECK_OK(rotate(ALL, oldest + 1));
    stop();
}

TEST(a_reshare_that_drops_epochs_keeps_a_dealer)
{
    struct relay r;
    start_with_full_key("p256", 2, "012");
    CHECK_OK(retire_below("012", newest));
    pass_time(PL_EPOCH_AGED_S + DAY_S);
    caller = &owner;
    const struct pl_membership old = membership(1);
    const uint32_t oldest = pl_threshold_oldest_with_room(&old, 2, 5, false);
    NEED(CHECK(oldest > 1));
    plan_reshare(&r, 2, "012", "34567");
    set_versions(&r, oldest);
    CHECK_ERR(step(&r, OPEN, 1), CEREMONY_TERMS);
    plan_reshare(&r, 2, "012", "24567");
    set_versions(&r, oldest);
    CHECK_OK(step(&r, OPEN, 1));
    stop();
}

TEST_MAIN()
