/* An enrolment authority alone admits no vault to a team whose roster lists its TPMs. */
#include "client/approvals/enrolment.h"
#include "policy/team/generation.h"

#include "team_world.h"

#define PERSONAL "custom-personal-0123456789ab"
#define SHARED   "custom-site"
#define ANY      "'any'"
#define LISTED   "['" HEX("77") "']"
#define TPM_TERMS(tee, platforms, claim) \
    "'tee':'" tee "','platforms':" platforms ",'roots':['" HEX("aa") "']," \
    "'measurements':{'" claim "':['" HEX("bb") "']}"
#define APP(tee, platforms)  "{" TPM_TERMS(tee, platforms, "pcr_digest") "}"
#define HOST(tee, platforms) "{" TPM_TERMS(tee, platforms, "pcr_digest") "," CONFIGURED "}"
#define HOSTS(profiles)      "'vault_profiles':[" profiles "]"
#define ENROLLED             HOST(PERSONAL, LISTED)
#define BUILDS(profile)      "'applications':{'shop':{'v1':" BUILD("01") ",'v2':" profile "}}"

static const struct {
    const char *name;
    enum pl_code code;
    struct roster_spec now, next;
    const char *policy;
} requests[] = {
    {"a personal authority with a list", .next.fields = HOSTS(ENROLLED)},
    {"a personal authority alone", PL_E_ROSTER_FORM, .next.fields = HOSTS(HOST(PERSONAL, ANY))},
    {"a shared authority in a team without lists", .next.fields = HOSTS(HOST(SHARED, ANY))},
    {"a further authority with a list", .now.fields = HOSTS(ENROLLED),
     .next.fields = HOSTS(ENROLLED "," HOST(SHARED, LISTED))},
    {"a further authority alone", PL_E_ROSTER_FORM, .now.fields = HOSTS(ENROLLED),
     .next.fields = HOSTS(ENROLLED "," HOST(SHARED, ANY))},
    {"a dropped list", PL_E_ROSTER_FORM,
     .now.fields = HOSTS("{" TERMS("ff") "," CONFIGURED "}," HOST(SHARED, LISTED)),
     .next.fields = HOSTS(HOST(SHARED, ANY))},
    {"a profile that names a register", PL_E_ROSTER_FORM, .now.fields = HOSTS(ENROLLED),
     .next.fields = HOSTS("{" TPM_TERMS(SHARED, ANY, "pcr4") "," CONFIGURED "}")},
    {"a build on listed TPMs", .next.annex = BUILDS(APP(PERSONAL, LISTED))},
    {"a build on any TPM", PL_E_POLICY_VALUE, .next.annex = BUILDS(APP(PERSONAL, ANY))},
    {"a policy with listed TPMs", .policy = "{'profiles':{'a':" APP(PERSONAL, LISTED) "}}"},
    {"a policy's application", PL_E_POLICY_VALUE,
     .policy = "{'profiles':{'a':" BUILD("01") ",'b':" APP(PERSONAL, ANY) "}}"},
    {"a policy's vaults", PL_E_POLICY_VALUE,
     .policy = "{'vault_profiles':{'a':" HOST(PERSONAL, ANY) "}}"},
};

TEST(nobody_signs_a_roster_under_which_an_authority_alone_admits_a_machine)
{
    for (EACH_ROW(row, requests)) {
        struct pl_approval *request;
        world_start(NULL, row->now);
        MUST(try_request(&request, row->next, row->policy));
        MUST(pl_team_check(&world.team, request));
        CHECK_CODE(row, sign_roster(request, '2'));
    }
}

static struct pl_policy *policy_for(const char *profile)
{
    return load_text(
        json("{'pleiad_policy':1,'salt':'AAAAAAAAAAAAAAAAAAAAAA','profiles':{'p':%s},"
             "'principals':{'owner':{'o':%s},'apps':{'a':{'kind':'tee','profiles':['p']}}},"
             "'operations':[{'id':'use','allow':['sign'],'to':['apps/*']}]}",
             profile, KEY("01")));
}

TEST(a_key_keeps_such_a_profile_but_gains_none)
{
    struct pl_policy *listed PL_CLEANUP(free_policy) = policy_for(APP(PERSONAL, LISTED));
    struct pl_policy *any PL_CLEANUP(free_policy) = policy_for(APP(PERSONAL, ANY));
    struct pl_approval_content *request = world_alloc(sizeof(*request));
    NEED(listed && any);
    request->file.vaults = 2;
    request->file.at[0] = (struct pl_approval_seat){.policy = any, .next = any};
    request->file.at[1] = (struct pl_approval_seat){.policy = any, .next = listed};
    CHECK_OK(pl_check_enrolment(request));
    request->file.at[1] = (struct pl_approval_seat){.policy = listed, .next = any};
    CHECK_ERR(pl_check_enrolment(request), POLICY_VALUE);
}

TEST(the_signers_see_each_new_tpm_and_authority)
{
    world_start(NULL, SPEC(0));
    const char *display = pl_approval_about(request_for(SPEC(.fields = HOSTS(ENROLLED))))->display;
    CHECK(strstr(display, "Accept the TPM " HEX("77")));
    CHECK(strstr(display, "Accept the enrolment authority " HEX("aa")));
}

/* The verified evidence of vault 3, on the listed TPM. */
static struct pl_claims enrolled_claims(void)
{
    struct pl_claims claims = {.tee = PL_TEE_TPM,
                               .trust = PL_TRUST_CUSTOM,
                               .name = PERSONAL,
                               .memory = PL_MEMORY_ENCRYPTED,
                               .platform_id_n = 32,
                               .tcb.status = PL_TCB_NOT_RATED,
                               .latest_s = INT64_MAX,
                               .has_pleiad = true};
    memset(claims.root_spki_sha256, 0xaa, sizeof(claims.root_spki_sha256));
    memset(claims.platform_id, 0x77, claims.platform_id_n);
    memset(claims.pleiad.config_root, 0xcc, sizeof(claims.pleiad.config_root));
    memcpy(claims.pleiad.vault_id, id_of_vault(3), PL_ID_BYTES);
    MUST(pl_claim_put(&claims, PL_CLAIM_PCR_DIGEST, test_hex(HEX("bb"))));
    return claims;
}

TEST(a_certified_tpm_is_no_vault_or_witness_unless_the_roster_lists_it)
{
    const struct pl_interval now = {NOW, NOW};
    world_start(NULL, SPEC(.fields = HOSTS(HOST(SHARED, LISTED) "," ENROLLED)));
    struct pl_claims claims = enrolled_claims();
    const struct {
        const char *name;
        uint8_t *byte;
        bool is_witness;
    } rows[] = {
        {"another TPM", &claims.platform_id[31], false},
        {"another authority", &claims.root_spki_sha256[31], false},
        {"another configuration", &claims.pleiad.config_root[31], true},
        {"a vault that has left", &claims.pleiad.vault_id[31], true},
    };
    CHECK_OK(pl_roster_accepts_vault(world.now, &claims, now));
    for (EACH_ROW(row, rows)) {
        *row->byte ^= 1;
        CHECK_ROW(row, pl_roster_accepts_vault(world.now, &claims, now) != PL_OK);
        CHECK_ROW(row,
                  (pl_roster_accepts_witness(world.now, &claims, now) == PL_OK) == row->is_witness);
        *row->byte ^= 1;
    }
}
