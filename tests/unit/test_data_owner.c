/* Loading a data owner's template or grant: its terms, and the policies that are too weak. */
#include "policy_world.h"
#include "policy/data_owner.h"
#include "policy/extraction.h"

#define PROGRAM(b) "'measurements':{'mrenclave':['" HEX(b) "']},'platforms':'any','tee':'sim-sgx'"
#define TEAM       "{'team':'" HEX("7e") "'}"
#define VAULT      "{'config_root':'same'," PROGRAM("01") "}"
#define SEALED     "'lifecycle':{},'vault_profiles':{'v':" VAULT "}"
#define UNLOCKABLE "'lifecycle':{'unlock':" TEAM "},'vault_profiles':{'v':" TEAM "}"
#define OWNER      "'user':" KEY("11")

/* clang-format off */
static const char draft[] =
    "{'pleiad_policy':1,'salt':'AAAAAAAAAAAAAAAAAAAAAA','data_owner':{'app':'notes',"
    "'team':'" HEX("7e") "','name':'note','type':'aes256_gcm','nonce':'AQAAAAAAAAAAAAAAAAAAAA',"
    "'serial':7,'state':'frozen','accepted':'1970-01-01T00:01:00Z',"
    "'create_until':'1970-01-01T00:02:00Z','proof':{}},"
    "'principals':{'owner':{" OWNER "},'auditors':{'ann':" KEY("22") "},"
    "'apps':{'one':{'kind':'tee','profiles':['p']}}},'profiles':{'p':{" PROGRAM("aa") "}},"
    "'operations':[{'id':'use','allow':['unwrap'],'to':['apps/one']},"
    "{'id':'inspect','allow':['describe'],'to':['*']}],"
    "'mutability':{'transfer':{'by':['auditors/ann']}}," SEALED "}";
/* clang-format on */

static struct pl_span edited(const char *was, const char *is)
{
    const char *at = strstr(draft, was);
    PL_ASSERT(at);
    return json("%.*s%s%s", (int)(at - draft), draft, is, at + strlen(was));
}

TEST(a_grant_has_its_terms)
{
    struct pl_policy *p PL_CLEANUP(free_policy) = load_text(edited("", ""));
    NEED(p);
    const struct pl_data_owner *terms = pl_policy_data_owner(p);
    NEED(terms);
    CHECK(strcmp(terms->app, "notes") == 0 && strcmp(terms->name, "note") == 0);
    CHECK(terms->type == PL_KEY_AES256_GCM && terms->state == PL_STATE_FROZEN && terms->sealed);
    CHECK(terms->serial == 7 && terms->accepted_s == 60 && terms->create_until_s == 120);
    CHECK(pl_policy_guard_is_open(p, PL_GUARD_MUTABILITY));
    CHECK(!pl_policy_guard_is_open(p, PL_GUARD_OWNER));
}

static bool keeps_the_key(const char *was, const char *is)
{
    struct pl_policy *a PL_CLEANUP(free_policy) = load_text(edited("", ""));
    struct pl_policy *b PL_CLEANUP(free_policy) = load_text(edited(was, is));
    return CHECK(a && b) &&
           memcmp(pl_policy_data_owner(a)->key_id, pl_policy_data_owner(b)->key_id, 32) == 0;
}

TEST(the_key_id_covers_what_no_grant_may_change)
{
    CHECK(keeps_the_key("7,'state':'frozen'", "8,'state':'deleted'"));
    CHECK(keeps_the_key("frozen", "active") && keeps_the_key(HEX("aa"), HEX("bb")));
    CHECK(!keeps_the_key(HEX("11"), HEX("33")) && !keeps_the_key(HEX("7e"), HEX("7f")));
    CHECK(!keeps_the_key("'notes'", "'mail'") && !keeps_the_key("'note'", "'draft'"));
    CHECK(!keeps_the_key("aes256_gcm", "rsa2048") && !keeps_the_key("'AQ", "'Ag"));
    CHECK(!keeps_the_key(SEALED, UNLOCKABLE));
}

TEST(malformed_terms_and_weak_policies_are_refused)
{
    static const struct {
        const char *was, *is;
        enum pl_code code;
        const char *pointer;
    } rows[] = {
        {"'note'", "'a note'", PL_E_POLICY_VALUE, "/data_owner/name"},
        {"frozen", "destroyed", PL_E_POLICY_VALUE, "/data_owner/state"},
        {"aes256_gcm", "raw_share", PL_E_POLICY_VALUE, "/data_owner/type"},
        {"'proof'", "'signature'", PL_E_JSON_UNKNOWN, "/data_owner/signature"},
        {",'proof':{}", "", PL_E_JSON_MISSING, "/data_owner"},
        {HEX("7e"), HEX("00"), PL_E_JSON_MISSING, "/data_owner"},
        {HEX("11"), HEX("00"), PL_E_POLICY_WEAK, "/principals/owner"},
        {OWNER, OWNER ",'other':" KEY("33"), PL_E_POLICY_WEAK, "/principals/owner"},
        {KEY("11"), "{'kind':'team','team':'" HEX("7e") "'}", PL_E_POLICY_WEAK,
         "/principals/owner"},
        {"'transfer'", "'narrow'", PL_E_POLICY_WEAK, "/mutability"},
        {SEALED, SEALED ",'staging':{'by':['auditors/ann']}", PL_E_POLICY_WEAK, "/staging"},
        {"'lifecycle':{}", "'lifecycle':{'sealed':true}", PL_E_POLICY_WEAK, "/lifecycle"},
        {"'lifecycle':{}", "'lifecycle':{'recoverable':true}", PL_E_POLICY_WEAK, "/lifecycle"},
        {VAULT, TEAM, PL_E_POLICY_WEAK, "/lifecycle"},
        {"'v':" VAULT, "", PL_E_POLICY_WEAK, ""},
        {"'describe'", "'wrap'", PL_E_POLICY_WEAK, "/operations"},
        {"'lifecycle':{}", "'lifecycle':{'unlock':" TEAM "}", PL_E_POLICY_VALUE, "/vault_profiles"},
        {"'p':{", "'p':{'config_root':'same',", PL_E_JSON_TYPE, "/profiles/p/config_root"},
    };
    for (size_t i = 0; i < sizeof(rows) / sizeof(*rows); i++)
        CHECK(
            policy_is_refused(edited(rows[i].was, rows[i].is), rows[i].code, rows[i].pointer, ""));
}

static void add_act(void *acts, const struct pl_extraction *way) { pl_wr_str(acts, way->act); }

#define LONG(b)    "['" HEX(b) b b b b b b b b b b b b b b b b "']"
#define ON(tee, m) "'tee':'" tee "','measurements':{" m "}"
#define PROGRAM_ON(tee) ON(tee, "'mrenclave':['" HEX("aa") "']")
#define SGX PROGRAM_ON("sgx")
#define SNP        ON("snp", "'measurement':" LONG("aa"))
#define MRTD       "'mrtd':" LONG("aa")
#define BOOT       ",'rtmr0':" LONG("aa") ",'rtmr1':" LONG("aa")

/* Whether these are the ways to the data, for such a profile of the application on real vaults. */
static bool exposes(const char *profile, const char *expected)
{
    const char *program = strstr(draft, PROGRAM("aa")), *vault = strstr(draft, PROGRAM("01"));
    const char *rest = program + strlen(PROGRAM("aa"));
    struct pl_policy *p PL_CLEANUP(free_policy) = load_text(
        json("%.*s'platforms':'any',%s%.*s'platforms':'any'," SGX "%s", (int)(program - draft),
             draft, profile, (int)(vault - rest), rest, vault + strlen(PROGRAM("01"))));
    char text[128];
    struct pl_wr acts = pl_wr_fixed(text, sizeof(text));
    return CHECK(p) && pl_data_owner_exposures(p, add_act, &acts) == PL_OK &&
           !pl_data_owner_is_simulated(p) && pl_span_is(pl_wr_span(&acts), expected);
}

TEST(only_the_known_forms_of_a_profile_expose_nothing)
{
    CHECK(exposes(SGX, "") && exposes(SNP, ""));
    CHECK(exposes(SNP ",'claims':{'migratable':false}", ""));
    CHECK(exposes(ON("tdx", MRTD BOOT ",'rtmr2':" LONG("aa")), ""));
    CHECK(exposes(ON("tdx", "'td_digest':['" HEX("aa") "']"), ""));
    CHECK(exposes(ON("nitro", "'pcr0':" LONG("aa")), ""));
    CHECK(exposes(ON("tdx", MRTD), "unmeasured_code"));
    CHECK(exposes(ON("tdx", MRTD BOOT), "unmeasured_code"));
    CHECK(exposes(ON("tpm", "'pcr_digest':['" HEX("aa") "']"), "unmeasured_code"));
    CHECK(exposes(ON("nitro", "'pcr8':" LONG("aa")), "sign_build"));
    CHECK(exposes(SNP ",'claims':{'migratable':true}", "weak_isolation"));
    CHECK(exposes(SNP ",'claims':{'vmpl':2}", "weak_isolation"));
    CHECK(exposes(SGX ",'tcb':['OutOfDate']", "weak_isolation"));
    CHECK(exposes(SGX ",'collateral_max_age':'30d'", "weak_isolation"));
    CHECK(exposes(PROGRAM_ON("sim-sgx"), "add_root"));
    CHECK(exposes(PROGRAM_ON("custom-ours"), "add_root"));
    CHECK(exposes(PROGRAM_ON("custom-ours") ",'roots':['" HEX("bb") "']", "forge_evidence"));
}

TEST_MAIN()
