/* What a policy says about the vaults that may hold its key: vault profiles, their promotion and
 * retirement, and who may move the key or receive it. */
#include "policy_world.h"
#include "policy/change.h"
#include "policy/team/roster.h"
#include "policy/staged.h"
#include "policy/transfer.h"

#define PROGRAM(b)       "'measurements':{'mrenclave':['" HEX(b) "']},'platforms':'any','tee':'sim-sgx'"
#define APP              "{" PROGRAM("aa") "}"
#define VAULT(b)         "{'config_root':['" HEX("cc") "']," PROGRAM(b) "}"
#define TEAM             "{'team':'" HEX("7e") "'}"
#define BY(who)          "{'by':['" who "']}"
#define VAULTS(members)  ",'vault_profiles':{" members "}"
#define MUTABLE(entries) ",'mutability':{" entries "}"
#define UNLOCK(value)    ",'lifecycle':{'unlock':" value "}"

static struct pl_span text_of(const char *owners, const char *rest)
{
    return json("{'pleiad_policy':1,'salt':'AAAAAAAAAAAAAAAAAAAAAA','principals':{'owner':{%s},"
                "'apps':{'one':{'kind':'tee','profiles':['p']}},'managers':{'mover':%s}},"
                "'profiles':{'p':" APP "},"
                "'operations':[{'id':'use','allow':['sign'],'to':['apps/one']}]%s}",
                owners, KEY("d4"), rest);
}

static struct pl_span text_with(const char *rest) { return text_of("'me':" KEY("11"), rest); }
static struct pl_policy *load(const char *rest) { return load_text(text_with(rest)); }

static bool is_policy(const struct pl_policy *p, const char *rest)
{
    struct pl_policy *want PL_CLEANUP(free_policy) = load(rest);
    return p && want && pl_span_eq(pl_policy_text(p), pl_policy_text(want));
}

/* ---- Loading --------------------------------------------------------------------------------- */

TEST(a_vault_profile_names_a_team_or_a_build_with_its_configuration)
{
    struct pl_policy *build PL_CLEANUP(free_policy) = load(VAULTS("'v':" VAULT("01")));
    struct pl_policy *team PL_CLEANUP(free_policy) = load(VAULTS("'t':" TEAM));
    NEED(build && team);
    CHECK(!pl_policy_names_team(build) && pl_policy_names_team(team));
    CHECK(policy_is_refused(text_with(VAULTS("'v':" APP)), PL_E_POLICY_VALUE, "/vault_profiles/v",
                            "config_root"));
    CHECK(policy_is_refused(text_with(VAULTS("'t':{'team':'" HEX("7e") "','tee':'sgx'}")),
                            PL_E_JSON_UNKNOWN, "/vault_profiles/t/tee", "nothing else"));
    CHECK(policy_is_refused(text_with(VAULTS("'t':{'team':'7e'}")), PL_E_JSON_LENGTH,
                            "/vault_profiles/t/team", ""));
    CHECK(policy_is_refused(text_with(VAULTS("'t t':" TEAM)), PL_E_POLICY_VALUE,
                            "/vault_profiles/t t", "name"));
}

TEST(an_applications_profile_cannot_name_a_team)
{
    CHECK(
        policy_is_refused(json("{'pleiad_policy':1,'salt':'AAAAAAAAAAAAAAAAAAAAAA','operations':[],"
                               "'principals':{'owner':{'me':%s}},'profiles':{'p':%s}}",
                               KEY("11"), TEAM),
                          PL_E_JSON_UNKNOWN, "/profiles/p/team", "no member"));
}

TEST(vault_profiles_of_teams_count_towards_the_limit)
{
    char rest[4096] = VAULTS("'v':" VAULT("01"));
    for (unsigned i = 1; i <= PL_POLICY_VAULT_PROFILES; i++) {
        if (i == PL_POLICY_VAULT_PROFILES)
            pl_policy_free(load(rest));
        const size_t end = strlen(rest) - 1;
        snprintf(rest + end, sizeof(rest) - end, ",'t%02u':" TEAM "}", i);
    }
    CHECK(
        policy_is_refused(text_with(rest), PL_E_POLICY_LIMIT, "/vault_profiles/v", "32 profiles"));
}

TEST(each_vault_profile_accepts_its_own_build)
{
    struct pl_policy *p PL_CLEANUP(free_policy) =
        load(VAULTS("'a':" VAULT("01") ",'b':" TEAM ",'c':" VAULT("02")));
    static struct pl_claims vault = {.tee = PL_TEE_SGX,
                                     .name = "sim-sgx",
                                     .trust = PL_TRUST_DEV,
                                     .memory = PL_MEMORY_ENCRYPTED,
                                     .latest_s = INT64_MAX,
                                     .tcb.status = PL_TCB_UP_TO_DATE,
                                     .has_pleiad = true};
    NEED(p);
    memset(vault.pleiad.config_root, 0xcc, 32);
    for (uint8_t build = 1; build <= 3; build++) {
        uint8_t mrenclave[32];
        memset(mrenclave, build, 32);
        CHECK_OK(pl_claim_put(&vault, PL_CLAIM_MRENCLAVE, PL_ARR(mrenclave)));
        const pl_err e = pl_policy_accepts_vault(p, NULL, &vault, (struct pl_interval){NOW, NOW});
        CHECK(pl_err_code(e) == (build < 3 ? PL_E_OK : PL_E_TRANSFER_PROFILE));
    }
}

TEST(a_key_stays_in_one_vault_by_default)
{
    struct pl_policy *p PL_CLEANUP(free_policy) = load("");
    CHECK(p && pl_policy_lifecycle(p)->replicas == 1 && !pl_policy_lifecycle(p)->has_unlock);
}

TEST(unlock_names_one_team)
{
    struct pl_policy *p PL_CLEANUP(free_policy) = load(UNLOCK(TEAM));
    NEED(p && CHECK(pl_policy_lifecycle(p)->has_unlock));
    CHECK_BYTES(PL_ARR(pl_policy_lifecycle(p)->unlock), test_hex(HEX("7e")));
    CHECK(policy_is_refused(text_with(UNLOCK("{}")), PL_E_JSON_MISSING, "/lifecycle/unlock",
                            "`team`"));
    CHECK(policy_is_refused(text_with(UNLOCK("{'team':'" HEX("7e") "','x':1}")), PL_E_JSON_UNKNOWN,
                            "/lifecycle/unlock/x", "takes team"));
    CHECK(policy_is_refused(text_with(UNLOCK("true")), PL_E_JSON_TYPE, "/lifecycle/unlock",
                            "an object in braces"));
}

TEST(consent_to_unlocking_also_counts_as_a_change_of_vault_profiles)
{
    struct pl_policy *without PL_CLEANUP(free_policy) = load(",'lifecycle':{}");
    struct pl_policy *with PL_CLEANUP(free_policy) = load(UNLOCK(TEAM));
    NEED(without && with);
    CHECK(pl_policy_change(without, with, NULL, NULL).changes ==
          (1U << PL_GUARD_LIFECYCLE | 1U << PL_GUARD_VAULT_PROFILES));
    CHECK(pl_policy_change(with, without, NULL, NULL).changes == 1U << PL_GUARD_LIFECYCLE);
}

/* ---- Promoting and retiring ------------------------------------------------------------------ */

static struct pl_refusal why;

static pl_err promote(struct pl_policy **out, const char *rest, const char *name,
                      const char *profile)
{
    struct pl_policy *was PL_CLEANUP(free_policy) = load(rest);
    PL_REQUIRE(was, POLICY_VALUE);
    return pl_policy_promote(out, c, was,
                             json("{'app':'" PL_STAGED_VAULT
                                  "','name':'%s','profile':%s,'typ':'pleiad-staged-1'}",
                                  name, profile),
                             &why);
}

TEST(promoting_a_vault_profile_adds_it_and_nothing_else)
{
    static const struct {
        const char *was, *name, *is;
    } rows[] = {
        {"", "v", VAULTS("'v':" VAULT("02"))},
        {VAULTS(""), "v", VAULTS("'v':" VAULT("02"))},
        {VAULTS("'a':" VAULT("01")), "v", VAULTS("'a':" VAULT("01") ",'v':" VAULT("02"))},
        {"", "p", VAULTS("'p':" VAULT("02"))}, /* an application's profile has that name too */
    };
    for (size_t i = 0; i < sizeof(rows) / sizeof(*rows); i++) {
        struct pl_policy *p PL_CLEANUP(free_policy) = NULL;
        CHECK_OK(promote(&p, rows[i].was, rows[i].name, VAULT("02")));
        CHECK(is_policy(p, rows[i].is));
    }
}

TEST(promoting_never_replaces_a_vault_profile_or_adds_an_invalid_one)
{
    struct pl_policy *p PL_CLEANUP(free_policy) = NULL;
    CHECK_ERR(promote(&p, VAULTS("'v':" VAULT("01")), "v", VAULT("01")), POLICY_SAME);
    CHECK(refusal_is(promote(&p, VAULTS("'v':" VAULT("01")), "v", VAULT("02")), &why,
                     PL_E_POLICY_TWICE, "/document/name", "different vault profile `v`"));
    CHECK(refusal_is(promote(&p, "", "v", APP), &why, PL_E_POLICY_VALUE, "/vault_profiles/v",
                     "config_root"));
    CHECK(p == NULL);
}

TEST(retiring_takes_an_applications_profile_before_a_vaults_of_the_same_name)
{
    struct pl_policy *was PL_CLEANUP(free_policy) =
        load(VAULTS("'p':" VAULT("01") ",'v':" VAULT("02")));
    struct pl_policy *first PL_CLEANUP(free_policy) = NULL, *second PL_CLEANUP(free_policy) = NULL;
    struct pl_policy *third PL_CLEANUP(free_policy) = NULL;
    NEED(was && CHECK(pl_policy_has_profile(was, "v") && !pl_policy_has_profile(was, "x")));
    CHECK(pl_policy_retires_vault_profile(was, "v") && !pl_policy_retires_vault_profile(was, "p"));
    CHECK(!pl_policy_retires_vault_profile(was, "x"));
    CHECK_ERR(pl_policy_retire(&first, c, was, "x", NULL), POLICY_NAME);
    NEED(CHECK_OK(pl_policy_retire(&first, c, was, "v", NULL)));
    CHECK(is_policy(first, VAULTS("'p':" VAULT("01"))));
    NEED(CHECK_OK(pl_policy_retire(&second, c, first, "p", NULL)));
    CHECK(pl_policy_profiles(second) == 0 && pl_policy_retires_vault_profile(second, "p"));
    NEED(CHECK_OK(pl_policy_retire(&third, c, second, "p", NULL)));
    CHECK(!pl_policy_has_profile(third, "p"));
}

/* ---- Who may --------------------------------------------------------------------------------- */

static bool allows(const struct pl_policy *p, const char *who, struct pl_facts f)
{
    f.is = bit_of(p, who);
    return pl_policy_evaluate(p, &f, NULL).verdict == PL_ALLOW;
}

TEST(each_kind_of_profile_is_promoted_and_retired_under_its_own_entry)
{
    for (int vaults = 0; vaults < 2; vaults++) {
        struct pl_policy *p PL_CLEANUP(free_policy) =
            load(vaults ? MUTABLE("'vault_profiles':" BY("owner/*"))
                        : MUTABLE("'profiles':" BY("owner/*")));
        NEED(p);
        CHECK(pl_policy_guard_is_open(p, PL_GUARD_VAULT_PROFILES) == vaults);
        for (int i = 0; i < 4; i++) {
            const struct pl_facts f = {.op = i / 2 ? PL_OP_RETIRE : PL_OP_PROMOTE,
                                       .vault_profile = i % 2};
            CHECK(allows(p, "me", f) == (f.vault_profile == vaults));
            CHECK(!allows(p, "mover", f));
        }
    }
}

TEST(a_release_key_promotes_no_vault_profile)
{
    struct pl_policy *p PL_CLEANUP(free_policy) =
        load(",'staging':" BY("managers/mover") ",'lifecycle':{"
                                                "'auto_migrate_to_next_attestation_profile':{'by':["
                                                "'managers/mover'],'after':'3d'}}");
    NEED(p);
    struct pl_facts f = {.op = PL_OP_PROMOTE, .released = PL_TRUE};
    CHECK(allows(p, "mover", f));
    f.vault_profile = true;
    CHECK(!allows(p, "mover", f) && allows(p, "me", f));
}

TEST(transfer_decides_who_moves_a_key_unless_the_move_goes_beyond_it)
{
    struct pl_policy *listed PL_CLEANUP(free_policy) =
        load(MUTABLE("'vault_profiles':" BY("owner/*") ",'transfer':" BY("managers/mover")));
    struct pl_policy *absent PL_CLEANUP(free_policy) =
        load(MUTABLE("'vault_profiles':" BY("managers/mover")));
    struct pl_policy *neither PL_CLEANUP(free_policy) = load(MUTABLE("'profiles':" BY("owner/*")));
    NEED(listed && absent && neither);
    for (int i = 0; i < 4; i++) {
        const struct pl_facts f = {.op = i / 2 ? PL_OP_REPLICATE : PL_OP_HAND_OVER,
                                   .beyond_transfer = i % 2};
        CHECK(allows(listed, "mover", f) == !f.beyond_transfer);
        CHECK(allows(listed, "me", f) == f.beyond_transfer);
        CHECK(allows(absent, "mover", f) && !allows(absent, "me", f));
        CHECK(!allows(neither, "me", f));
    }
    CHECK(pl_policy_guard_is_open(absent, PL_GUARD_TRANSFER));
    CHECK(!pl_policy_guard_is_open(neither, PL_GUARD_TRANSFER));
}

TEST(one_of_several_owners_receives_a_key_but_does_not_create_one)
{
    struct pl_policy *p PL_CLEANUP(free_policy) =
        load_text(text_of("'me':" KEY("11") ",'you':" KEY("22"), ""));
    NEED(p);
    CHECK(allows(p, "me", (struct pl_facts){.op = PL_OP_RECEIVE, .received = true}));
    CHECK(!allows(p, "mover", (struct pl_facts){.op = PL_OP_RECEIVE, .received = true}));
    CHECK(!allows(p, "me", (struct pl_facts){.op = PL_OP_CREATE}));
}

TEST_MAIN()
