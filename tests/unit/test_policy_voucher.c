/* What a voucher for the policy of an application's share is good for. */
#include "vault_world.h"
#include "vault/team/policy_voucher.h"

#include <stdio.h>
#include <string.h>

#define DIGEST "1111111111111111111111111111111111111111111111111111111111111111"

static struct world w;

static struct pl_span with_quotes(char *text)
{
    for (char *at = text; (at = strchr(at, '\''));)
        *at = '"';
    return pl_span_str(text);
}

static struct pl_roster *load_roster(void)
{
    char text[2048], key[PL_B64U_LEN(PL_SPKI_MAX) + 1], vault[65];
    uint8_t der[PL_SPKI_MAX];
    struct pl_roster *roster = NULL;
    struct pl_pub pub;
    CHECK_OK(pl_priv_public(w.c, &pub, &w.owner));
    pl_b64u(key, pl_span(der, pl_pub_to_spki(der, &pub)));
    pl_hex(vault, PL_ARR(w.self.vault_id));
    (void)snprintf(
        text, sizeof(text),
        "{'proofs':[],'roster':{'typ':'pleiad-roster-1','name':'t','serial':1,'new_basis':true,"
        "'date':'2026-01-01T00:00:00Z','previous':[],'quorum':1,'replicas':1,'successors':[],"
        "'policies':[{'name':'billing','sha256':'%s'},{'name':'pleiad.annex','sha256':'" DIGEST
        "'}],"
        "'vault_profiles':[{'tee':'sim-sgx','measurements':{'mrenclave':['" DIGEST "']},"
        "'platforms':'any','config_root':['" DIGEST "']}],"
        "'vaults':[{'endpoint':'a:1','vault_id':'%s'}],"
        "'members':[{'name':'ann','role':'admin','key':'%s'}],'groups':[],'passkeys':[]}}",
        vault, vault, key);
    CHECK_OK(pl_roster_load(&roster, w.c, with_quotes(text), NULL));
    return roster;
}

static struct pl_policy *load_policy(const struct pl_roster *roster, const char *reader)
{
    char text[2048], team[65];
    struct pl_policy *p = NULL;
    pl_hex(team, PL_ARR(roster->team));
    (void)snprintf(
        text, sizeof(text),
        "{'pleiad_policy':1,'salt':'AAAAAAAAAAAAAAAAAAAAAA','principals':{"
        "'owner':{'us':{'kind':'team','team':'%s'}},'apps':{'app':{'kind':'tee','profiles':['v']}}}"
        ","
        "'profiles':{'v':{'tee':'sim-sgx','measurements':{'mrenclave':['" DIGEST "']},"
        "'platforms':'any'}},'operations':[{'id':'use','allow':['export'],'to':['%s']}]}",
        team, reader);
    CHECK_OK(pl_policy_load(&p, w.c, with_quotes(text), NULL));
    return p;
}

struct attempt {
    const char *application, *reader;
    const char *altered; /* the character after this text is changed; may be NULL */
    int64_t later_s;
    bool by_owner, from_unlisted;
    bool strict;
    const char *annex; /* may be NULL */
    bool twice;        /* the voucher is shown a second time */
};

static struct pl_policy_claim claim; /* of the last attempt */

static pl_err present(struct attempt a)
{
    struct pl_wr voucher PL_CLEANUP(pl_wr_free) = pl_wr_heap(4096);
    world_open(&w);
    w.self.vault_id[0] ^= a.from_unlisted;
    struct pl_roster *roster PL_CLEANUP(pl_roster_cleanup) = load_roster();
    w.self.vault_id[0] ^= a.from_unlisted;
    PL_ASSERT(roster);
    struct pl_policy *held = load_policy(roster, "apps/*");
    struct pl_policy *shown = load_policy(roster, a.reader ? a.reader : "apps/*");
    struct pl_env env = {
        .crypto = w.c, .keys = &w.keys, .self = &w.self, .now = {w.now_s, w.now_s}};
    struct pl_vouched what = {a.application ? a.application : "billing", 4};
    const struct pl_facts facts = {
        .is = pl_policy_group(shown, a.by_owner ? PL_GROUP_OWNER : PL_GROUP_APPS)};
    CHECK_OK(pl_policy_voucher_write(&voucher, &env, held, what));
    char *at = a.altered ? memmem(voucher.p, voucher.n, a.altered, strlen(a.altered)) : NULL;
    if (at)
        at[strlen(a.altered)]++;
    env.now = (struct pl_interval){w.now_s + a.later_s, w.now_s + a.later_s};
    const struct pl_span text = pl_wr_span(&voucher);
    roster->strict = a.strict;
    if (a.annex)
        roster->annex = pl_span_str(a.annex);
    const pl_err e = pl_policy_voucher_check(&claim, &env, roster, shown, &facts,
                                             (struct pl_shown_vouchers){text, {&text, a.twice}});
    pl_policy_free(held);
    pl_policy_free(shown);
    world_close(&w);
    return e;
}

TEST(an_app_presents_it_within_the_hour) { CHECK_OK(present((struct attempt){.later_s = 3600})); }

TEST(one_voucher_needs_a_share_under_the_strict_rules_or_beside_a_list_of_builds)
{
    static const struct attempt needing[] = {
        {.strict = true}, {.strict = true, .twice = true}, {.annex = "{\"applications\":{}}"}};
    CHECK_OK(present((struct attempt){.annex = "{\"holds\":{}}"}));
    CHECK(!claim.needs_share);
    for (size_t i = 0; i < sizeof(needing) / sizeof(*needing); i++) {
        CHECK_OK(present(needing[i]));
        CHECK(claim.needs_share);
    }
}

TEST(anything_else_is_refused)
{
    static const struct attempt refused[] = {{.later_s = 3601},
                                             {.reader = "owner/*"},
                                             {.by_owner = true},
                                             {.from_unlisted = true},
                                             {.application = "withdrawn"},
                                             {.altered = "\"generation\":"},
                                             {.altered = "\"until\":\"20"}};
    for (size_t i = 0; i < sizeof(refused) / sizeof(*refused); i++)
        CHECK(pl_err_code(present(refused[i])) == PL_E_TEAM_CONSENT);
}

TEST_MAIN()
