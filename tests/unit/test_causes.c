/* Causes as data: what a vault tells to whom. */
#include "api/api.h"
#include "api/protocol.h"
#include "client/hsm/attempts.h"
#include "client/internal.h"
#include "private/approval.h"
#include "private/key.h"
#include "vault/internal.h"
#include "vault_world.h"

#include <stdio.h>
#include <string.h>

#define RULE(when) ",{\"id\":\"r\",\"allow\":[\"export\"],\"to\":[\"owner/*\"],\"when\":" when "}"
#define OTHER_RULE(when)                                                                           \
    ",{\"id\":\"s\",\"allow\":[\"export\"],\"to\":[\"owner/*\"],\"when\":" when "}"
#define DENY(when) ",{\"id\":\"d\",\"deny\":[\"export\"],\"to\":[\"*\"],\"when\":" when "}"
#define ANY(a, b)  "{\"any\":[" a "," b "]}"
#define ALL(a, b)  "{\"all\":[" a "," b "]}"
#define NOW        "{\"time\":{\"hours\":\"07:00-09:00\"}}" /* it is 08:00 */
#define LATER      "{\"time\":{\"hours\":\"12:00-13:00\"}}"
#define APPROVALS  "{\"approvals\":{\"of\":[\"managers/*\"],\"at_least\":1,\"fresh_for\":\"40m\"}}"

static struct world w;

static const char *open_with(const char *rules)
{
    static char principals[256];
    char hash[65];
    world_open(&w);
    pl_hex(hash, PL_ARR(w.other_spki));
    (void)snprintf(principals, sizeof(principals),
                   ",\"managers\":{\"ann\":{\"kind\":\"key\",\"spki_sha256\":\"%s\"}}", hash);
    w.principals = principals;
    w.rules = rules;
    return world_active(&w, 5, 40);
}

static pl_err post(const struct pl_priv *key, const char *path, const char *tail)
{
    const struct pl_peer peer = world_peer(&w, key, NULL);
    return world_call(&w, &peer, "POST", world_join(path, tail), NULL, NULL);
}

TEST(only_the_whole_protocol_or_a_later_one_is_current)
{
    const struct pl_span own = PL_LIT(PL_PROTOCOL_WORDS);
    CHECK(pl_protocol_is_current(own) && pl_protocol_is_current(PL_LIT(PL_PROTOCOL)));
    for (size_t n = 0; n < own.n; n++)
        CHECK(!pl_protocol_is_current(pl_span(own.p, n)));
    CHECK(!pl_protocol_is_current(PL_LIT("x" PL_PROTOCOL)));
}

TEST(approvable_does_not_depend_on_the_order_of_conditions)
{
    static const struct {
        const char *rules;
        bool approvable;
    } cases[] = {
        {RULE(APPROVALS), true},
        {RULE(ANY(APPROVALS, LATER)), true},
        {RULE(ANY(LATER, APPROVALS)), true},
        {RULE(LATER) OTHER_RULE(APPROVALS), true},
        {RULE(ALL(NOW, APPROVALS)), true},
        {RULE(ALL(APPROVALS, LATER)), false},
        {RULE(ALL(LATER, APPROVALS)), false},
        {RULE(APPROVALS) DENY(NOW), false},
        {RULE(LATER), false},
        {"", false},
    };
    for (size_t i = 0; i < sizeof(cases) / sizeof(*cases); i++) {
        CHECK_ERR(post(&w.owner, open_with(cases[i].rules), "/export"), DENIED);
        CHECK(w.told.approvable == cases[i].approvable && w.told.cause == 0);
        CHECK(!cases[i].approvable || strstr(w.told.detail, PL_DETAIL_NEEDS_APPROVAL));
        world_close(&w);
    }
}

TEST(approvals_do_not_help_a_principal_whom_no_rule_names)
{
    CHECK_ERR(post(&w.other, open_with(RULE(APPROVALS)), "/export"), DENIED);
    CHECK(!w.told.approvable && w.told.cause == 0);
    world_close(&w);
}

TEST(an_unauthorised_caller_hears_the_same_of_every_key)
{
    char active[64], prepared[64];
    (void)snprintf(active, sizeof(active), "%s", open_with(RULE(APPROVALS)));
    const struct pl_peer owner = world_peer(&w, &w.owner, NULL);
    CHECK_OK(world_call(&w, &owner, "POST", "/v1/keys", world_create_body(&w, 6, 40, NULL), NULL));
    (void)snprintf(prepared, sizeof(prepared), "%s", world_path(&w, ""));
    const char *const paths[] = {active, prepared, "/v1/keys/BBBBBBBBBBBBBBBBBBBBBA"};
    for (size_t i = 0; i < sizeof(paths) / sizeof(*paths); i++) {
        CHECK(post(&w.app, paths[i], "/export") != PL_OK);
        CHECK(w.told.code == PL_E_DENIED && w.told.cause == PL_API_CAUSE_ABSENT);
        CHECK(!w.told.approvable && !w.told.culprit);
    }
    world_close(&w);
}

TEST(a_principal_hears_that_a_copy_is_prepared_or_handed_over)
{
    char active[64], prepared[64];
    (void)snprintf(active, sizeof(active), "%s", open_with(RULE(NOW)));
    const struct pl_peer owner = world_peer(&w, &w.owner, NULL);
    CHECK_OK(world_call(&w, &owner, "POST", "/v1/keys", world_create_body(&w, 6, 40, NULL), NULL));
    (void)snprintf(prepared, sizeof(prepared), "%s", world_path(&w, ""));
    CHECK_ERR(post(&w.owner, prepared, "/export"), STATE);
    CHECK(w.told.cause == PL_API_CAUSE_PREPARED);
    CHECK_OK(post(&w.owner, active, "/freeze"));
    CHECK_ERR(post(&w.owner, active, "/export"), STATE);
    CHECK(w.told.cause == 0);
    w.vault->order.chunk[0]->at[0]->state = PL_STATE_HANDED_OVER;
    CHECK_ERR(post(&w.owner, active, "/export"), STATE);
    CHECK(w.told.cause == PL_API_CAUSE_HANDED_OVER);
    world_close(&w);
}

static pl_err read_with_clock(enum pl_code code)
{
    static uint8_t body[2048], scratch[4096];
    struct pl_api_problem p;
    struct pl_problem_text text;
    struct pl_report_vault seen = {0};
    struct pl_diagnosis d;
    struct pl_wr out = pl_wr_fixed(body, sizeof(body));
    struct pl_arena arena = pl_arena(scratch, sizeof(scratch));
    pl_api_problem(&p, &text, code);
    p.has_cause = true;
    p.cause = PL_API_CAUSE_CLOCK;
    CHECK_OK(pl_api_write_problem(&out, &p));
    struct pl_api_in in = {.body = pl_wr_span(&out), .scratch = &arena};
    return pl_problem_read(&seen, &d, &in);
}

TEST(a_wrong_clock_makes_only_the_refusal_of_a_date_temporary)
{
    CHECK_ERR(read_with_clock(PL_E_CEREMONY_TERMS), CEREMONY_TERMS);
    CHECK(pl_err_may_pass(read_with_clock(PL_E_CEREMONY_TERMS)));
    CHECK_ERR(read_with_clock(PL_E_DENIED), DENIED);
    CHECK(!pl_err_may_pass(read_with_clock(PL_E_DENIED)));
}

TEST(a_problem_is_known_by_its_code)
{
    CHECK(pl_api_is_problem(PL_LIT("{\"code\":\"vault-locked\"}"), PL_E_VAULT_LOCKED));
    CHECK(!pl_api_is_problem(PL_LIT("{\"detail\":\"vault-locked\"}"), PL_E_VAULT_LOCKED));
}

TEST(a_diagnosis_blames_only_the_culprit)
{
    static const uint8_t blamed[32] = {1, [31] = 9}, other[32] = {1}, zero[32];
    const struct pl_diagnosis d = {.has_culprit = true, .culprit = {1, [31] = 9}}, none = {};
    CHECK(pl_diagnosis_blames(&d, blamed) && !pl_diagnosis_blames(&d, other));
    CHECK(!pl_diagnosis_blames(&none, zero));
}

TEST(a_diagnosis_belongs_to_one_failure)
{
    const pl_err denied = PL_FAIL(DENIED), other = PL_FAIL(DENIED);
    struct pl_failure kept;
    CHECK(pl_failure_set(denied, "why", (struct pl_diagnosis){.approvable = true}) == denied);
    CHECK(pl_failure_diagnosis(denied).approvable && !pl_failure_diagnosis(other).approvable);
    pl_failure_keep(&kept, denied);
    pl_failure_clear();
    CHECK(!pl_failure_diagnosis(denied).approvable && !*pl_hsm_detail());
    CHECK(pl_failure_restore(&kept) == denied && pl_failure_diagnosis(denied).approvable);
    CHECK(strcmp(pl_hsm_detail(), "why") == 0);
}

TEST(a_code_that_vaults_call_retryable_is_not_final)
{
    for (int code = 0; code < PL_E_COUNT; code++)
        CHECK(!pl_code_retry((enum pl_code)code) ||
              pl_code_outlook((enum pl_code)code) != PL_OUTLOOK_FINAL);
    CHECK(pl_code_outlook(PL_E_OUTCOME_UNKNOWN) == PL_OUTLOOK_UNKNOWN);
    CHECK(pl_code_outlook(PL_E_DENIED) == PL_OUTLOOK_FINAL);
}

TEST_MAIN()
