/* Each refusal of pl_customer_check(); see docs/review/protocols/customers.md. */
#include <stdio.h>

#include "customer_world.h"

#define LONG(b)   "['" DIGEST(b) b b b b b b b b b b b b b b b b "']"
#define OPERATOR  "['auditors/operator']"
#define APPROVALS "'approvals':{'of':" OPERATOR ",'at_least':1,'fresh_for':'5m'}"
#define USE_TO    "'to':['owner/*','apps/*']"
#define LIFE      "'lifecycle':{},"
#define AUTOMATIC "'auto_migrate_to_next_attestation_profile':{'after':'3d','by':['owner/me']}"
#define SGX_UNDER(root) "'tee':'" root "','platforms':'any','measurements':{'mrenclave':['" DIGEST("ab") "']}"
#define SGX SGX_UNDER("sgx")
#define SNP(more) "'tee':'snp','platforms':'any','measurements':{'measurement':" LONG("aa") more "}"
#define HOST_DATA ",'host_data':['" DIGEST("dd") "']"
#define MIN_TCB   ",'min_tcb':{'tcb_microcode':1,'tcb_snp':8}"
#define TDX(more)                                                                                  \
    "'tee':'tdx','platforms':'any','measurements':{'mrtd':" LONG("aa") ",'rtmr0':" LONG("aa")     \
    ",'rtmr1':" LONG("aa") ",'rtmr2':" LONG("aa") more "}"

/* With `words` NULL, whether the policy passes. */
static bool is_refused_with(const char *policy, const char *words)
{
    struct pl_refusal why = {.pointer = ""};
    const pl_err e = pl_customer_check(w.c, policy_from(policy)->policy, &why);
    if (words ? pl_err_code(e) == PL_E_POLICY_WEAK && strstr(why.text, words) : e == PL_OK)
        return true;
    (void)printf("# expected '%s', got '%s'\n", words ? words : "", why.text);
    return false;
}

TEST(a_customers_policy_leaves_the_operator_only_the_upkeep)
{
    static const struct {
        const char *was, *is, *words;
    } rows[] = {
        {"", "", NULL},
        {LIFE, "'lifecycle':{'recoverable':true},", "`recoverable`"},
        {LIFE, "'lifecycle':{'unlock':{" OF_TEAM "}},", "`unlock`"},
        {LIFE, "'lifecycle':{'time':'witnessed'},", "witnessed time"},
        {"'auditors':{", "'auditors':{'a':{'kind':'oidc','issuer':'https://id','sub':'a'},",
         "token issuers"},
        {USE_TO, USE_TO ",'when':{'vault':{'label':'site=a'}}", "conditions on the vault"},
        {"'read_policy']", "'read_policy','export']", "may only list"},
        {"'read_policy']", "'read_policy','audit']", "may only list"},
        {USE_TO, "'to':['*']", "may only list"},
        {OWNERS_FIELDS, "'profiles':{'by':" OPERATOR "}", "only in `transfer`"},
        {"'transfer':", "'narrow':{'by':" OPERATOR "},'transfer':", "only in `transfer`"},
        {OWNERS_FIELDS, "'profiles':{'by':['owner/*']," APPROVALS "}", "only in `transfer`"},
        {USE_TO, USE_TO ",'when':{" APPROVALS "}", "no condition may depend"},
        {USE_TO, USE_TO ",'when':{'role':{'of':['auditors']}}", "no condition may depend"},
        {"['describe','list',", "['describe',", "must be able to list"},
        {"['describe','list',", "['list',", "must be able to list"},
        {"'transfer':{'by':" OPERATOR, "'transfer':{'by':['owner/*']", "must be able to list"},
        {"'group':'admins'", "'member':'admin'", "must be able to list"},
        {"'v':{" PROGRAM("ab") "}", "", "vault_profiles must say"},
        {PROGRAM("ab"), OF_TEAM, "a team's roster"},
        {PROGRAM("ab"), PROGRAM("ab") ",'debug':true", "debug mode"},
        {PROGRAM("aa"), PROGRAM("aa") ",'debug':true", "debug mode"},
        {PROGRAM("aa"), PROGRAM("aa") ",'tcb':['OutOfDate']", "weaker isolation"},
    };
    rows_of(NULL, NULL);
    for (size_t i = 0; i < sizeof(rows) / sizeof(*rows); i++)
        GIVEN(CHECK(is_refused_with(banks_policy(rows[i].was, rows[i].is), rows[i].words)));
    begin_row();
    const char *text = edited(customer_policy, "'staging':{'by':[", "'staging':{'by':['owner/me',");
    text = edited(text, LIFE, "'lifecycle':{" AUTOMATIC "},");
    CHECK(is_refused_with(policy_signed_by(BANK, BANK, text), "automatic promotion"));
}

TEST(a_customers_profiles_leave_the_host_no_choice)
{
    static const struct {
        const char *vault, *app, *words;
    } rows[] = {
        {SGX, SGX, NULL},
        {SGX, PROGRAM("aa"), "could read"},
        {SGX_UNDER("custom-ours"), SGX, "root"},
        {SGX, SGX_UNDER("custom-ours"), "root"},
        {SNP("") MIN_TCB, SNP(HOST_DATA) MIN_TCB, NULL},
        {SNP(""), SGX, "`min_tcb`"},
        {SNP("") ",'min_tcb':{'tcb_snp':8}", SGX, "`min_tcb`"},
        {SNP("") ",'min_tcb':{'tcb_microcode':1,'tcb_snp':0}", SGX, "`min_tcb`"},
        {SNP("") ",'min_tcb':{'Milan.tcb_microcode':1,'Turin.tcb_microcode':1,'tcb_snp':8}", SGX,
         NULL},
        {SNP("") ",'min_tcb':{'Milan.tcb_microcode':1,'Turin.tcb_tee':1,'tcb_snp':8}", SGX,
         "`min_tcb`"},
        {SGX, SNP(HOST_DATA), "`min_tcb`"},
        {SGX, SNP("") MIN_TCB, "`host_data`"},
        {TDX(""), TDX(",'mr_config_id':" LONG("dd")), NULL},
        {SGX, TDX(""), "`mr_config_id`"},
    };
    rows_of(NULL, NULL);
    for (size_t i = 0; i < sizeof(rows) / sizeof(*rows); i++) {
        begin_row();
        const char *text = edited(customer_policy, PROGRAM("aa"), rows[i].app);
        text = edited(text, PROGRAM("ab"), rows[i].vault);
        CHECK(is_refused_with(policy_signed_by(BANK, BANK, text), rows[i].words));
    }
}

TEST(an_administrator_may_only_look_after_a_customers_share)
{
    rows_of(NULL, NULL);
    begin_row();
    set_policy(policy_from(banks_policy("", "")));
    as(ADMIN);
    for (enum pl_op op = PL_OP_NONE + 1; op < PL_OP_COUNT; op++) {
        asks(op);
        const bool allowed =
            pl_policy_evaluate(t.policy->policy, &t.facts, NULL).verdict == PL_ALLOW;
        if (!CHECK(allowed == is_among(op, "list describe read_policy stage hand_over replicate")))
            (void)printf("# the operation is %s\n", pl_op_row(op)->word);
    }
}

TEST(no_change_of_the_configuration_freezes_a_customers_share)
{
    rows_of(NULL, NULL);
    begin_row();
    const struct pl_policy *customers = policy_from(banks_policy("", ""))->policy;
    for (enum pl_belief belief = PL_BELIEF_MACHINES; belief < PL_BELIEFS; belief++)
        CHECK(!pl_policy_hangs_on(customers, belief));
    CHECK(pl_policy_hangs_on(t.policy->policy, PL_BELIEF_MACHINES));
}

TEST(the_owner_has_accepted_these_vault_builds_for_this_team)
{
    const char *const words = "that the owner has accepted";
    rows_of(NULL, NULL);
    begin_row();
    const char *good = banks_policy("", "");
    const char *other_team = "'team':'" DIGEST("7f") "'";
    CHECK(is_refused_with(good, NULL));
    CHECK(is_refused_with(edited(edited(customer_policy, "%", "{}"), "$", hex_of(BANK)), words));
    CHECK(is_refused_with(policy_signed_by(CLINIC, BANK, customer_policy), words));
    CHECK(is_refused_with(edited(good, DIGEST("ab"), DIGEST("ac")), words));
    CHECK(is_refused_with(edited(edited(good, OF_TEAM, other_team), OF_TEAM, other_team), words));
}
