/* Policies that name a team: its quorum, its members and its groups. */
#include "policy_world.h"
#include "policy/team/roster.h"
#include "policy/webauthn.h"

#define QUORUM       "{'kind':'team','team':'$'}"
#define MEMBER(name) "{'kind':'team','team':'$','member':'" name "'}"
#define GROUP(name)  "{'kind':'team','team':'$','group':'" name "'}"
#define APPROVALS(of, n)                                                                           \
    "{'approvals':{'of':['managers/" of "'],'at_least':" #n ",'fresh_for':'5m'}}"
#define ALWAYS "{'time':{'days':'mon-sun'}}"

/* Ann and Ben are the administrators, and both are needed. Ann and Cem are the group `ops`. Only
 * Ann has a passkey. `outsider` is not a member. */
static struct pl_roster *roster;
static struct pl_signer ann, ann_passkey, ben, cem, outsider;

static struct pl_signer new_key(char out_spki[static PL_B64U_LEN(PL_SPKI_MAX) + 1], uint8_t seed)
{
    const struct pl_priv key = {.type = PL_PUB_ED25519, .raw = {seed}};
    struct pl_signer s = jws(seed, NOW);
    struct pl_pub pub;
    uint8_t der[PL_SPKI_MAX];
    CHECK_OK(pl_priv_public(c, &pub, &key));
    const struct pl_span spki = pl_span(der, pl_pub_to_spki(der, &pub));
    pl_b64u(out_spki, spki);
    CHECK_OK(pl_sha256_one(c, s.authenticator, spki));
    return s;
}

static void load_roster(void)
{
    char spki[3][PL_B64U_LEN(PL_SPKI_MAX) + 1];
    ann = new_key(spki[0], 1);
    ben = new_key(spki[1], 2);
    cem = new_key(spki[2], 3);
    outsider = jws(0xee, NOW);
    const struct pl_span text = json(
        "{'proofs':[],'roster':{'typ':'pleiad-roster-1','name':'t','serial':1,'new_basis':true,"
        "'date':'2026-01-01T00:00:00Z','previous':[],'quorum':2,'replicas':1,'policies':[],"
        "'successors':[],'vault_profiles':[],'vaults':[],"
        "'members':[{'name':'ann','role':'admin','key':'%s'},"
        "{'name':'ben','role':'admin','key':'%s'},{'name':'cem','role':'user','key':'%s'}],"
        "'groups':[{'name':'ops','members':['ann','cem']}],"
        "'passkeys':[{'member':'ann','credential_id':'Y3JlZA','rp_id':'vault.example',"
        "'origins':['https://vault.example'],'public_key':'" COSE "'}]}}",
        spki[0], spki[1], spki[2]);
    NEED(CHECK_OK(pl_roster_load(&roster, c, text, NULL)));
    ann_passkey = (struct pl_signer){.form = PL_PROOF_PASSKEY,
                                     .credential_id = PL_LIT("cred"),
                                     .origin = PL_LIT("https://vault.example"),
                                     .iat_s = NOW};
    CHECK_OK(pl_sha256_one(c, ann_passkey.rp_id_sha256, PL_LIT("vault.example")));
    CHECK_OK(pl_cose_spki(c, ann_passkey.authenticator, roster->m.passkeys.v[0].public_key));
}

__attribute__((destructor)) static void free_roster(void) { pl_roster_put(roster); }

/* `$` stands for the team's id. */
static struct pl_span text_of(const char *owners, const char *when, const char *rest)
{
    static char out[8192];
    char team[65] = "";
    if (!roster)
        load_roster();
    if (roster)
        pl_hex(team, PL_ARR(roster->team));
    const struct pl_span text =
        json("{'pleiad_policy':1,'salt':'AAAAAAAAAAAAAAAAAAAAAA','principals':{'owner':{%s},"
             "'managers':{'ann':%s,'ben':%s,'ops':%s,'outsider':%s},'platforms':{'plain':%s}},"
             "'operations':[{'id':'use','allow':['sign'],'to':['managers/*'],'when':%s}]%s}",
             owners, MEMBER("ann"), MEMBER("ben"), GROUP("ops"), KEY("ee"), KEY("d7"), when, rest);
    struct pl_wr w = pl_wr_fixed(out, sizeof(out));
    for (size_t i = 0; i < text.n; i++)
        pl_wr_bytes(&w, text.p[i] == '$' ? pl_span_str(team) : pl_span_sub(text, i, 1));
    return pl_wr_span(&w);
}

static struct pl_policy *load_when(const char *when)
{
    return load_text(text_of("'us':" QUORUM, when, ""));
}

/* A caller who connects with this key, or with none. */
static struct pl_caller caller(const struct pl_signer *key, const struct pl_signer *approval,
                               size_t approvals)
{
    return (struct pl_caller){.client_spki_sha256 = key ? key->authenticator : NULL,
                              .approval = approval,
                              .approvals = approvals,
                              .roster = roster,
                              .now = {NOW, NOW}};
}

TEST(a_member_is_their_name_and_their_groups_only_with_the_roster)
{
    struct pl_policy *p PL_CLEANUP(free_policy) = load_when(ALWAYS);
    NEED(p && CHECK(pl_policy_names_team(p)));
    struct pl_caller who = caller(&ann, &ben, 1);
    who.approvals = 0;
    CHECK(facts_of(p, &who, PL_OP_SIGN).is == (bit_of(p, "ann") | bit_of(p, "ops")));
    who.roster = NULL;
    who.approvals = 1;
    CHECK(facts_of(p, &who, PL_OP_SIGN).is == 0);
    CHECK(facts_of(p, &who, PL_OP_SIGN).approval[0].who == 0);
    who = caller(&cem, NULL, 0);
    CHECK(facts_of(p, &who, PL_OP_SIGN).is == bit_of(p, "ops"));
    who = caller(&outsider, NULL, 0);
    CHECK(facts_of(p, &who, PL_OP_SIGN).is == bit_of(p, "outsider"));
}

TEST(a_roster_means_nothing_to_a_policy_without_a_team)
{
    pl_policy_free(load_when(ALWAYS)); /* makes the roster */
    struct pl_policy *p PL_CLEANUP(free_policy) =
        load_text(json("{'pleiad_policy':1,'salt':'AAAAAAAAAAAAAAAAAAAAAA','operations':[],"
                       "'principals':{'owner':{'me':%s}}}",
                       KEY("11")));
    NEED(p);
    const struct pl_caller who = caller(&ann, &ben, 1);
    const struct pl_facts f = facts_of(p, &who, PL_OP_DELETE);
    CHECK(f.is == 0 && f.admins == 0 && f.admins_needed == 0);
}

TEST(the_quorum_needs_an_administrator_who_asks_and_enough_who_agree)
{
    struct pl_policy *p PL_CLEANUP(free_policy) = load_when(ALWAYS);
    NEED(p);
    const struct pl_signer approvals[] = {ann_passkey, cem, ben};
    struct pl_caller who = caller(&ann, approvals, 2);
    struct pl_facts f = facts_of(p, &who, PL_OP_DELETE);
    CHECK(decide(p, &who, PL_OP_DELETE) == PL_FALSE && pl_policy_accepts(p, &f) == PL_FALSE);
    who.approvals = 3;
    f = facts_of(p, &who, PL_OP_DELETE);
    CHECK(decide(p, &who, PL_OP_DELETE) == PL_TRUE && pl_policy_accepts(p, &f) == PL_TRUE);
    who = caller(&cem, approvals, 3);
    CHECK(decide(p, &who, PL_OP_DELETE) == PL_FALSE);
}

TEST(a_members_key_and_passkey_approve_as_one_person)
{
    struct pl_policy *p PL_CLEANUP(free_policy) = load_when(APPROVALS("ops", 2));
    NEED(p);
    const struct pl_signer approvals[] = {outsider, ann, ben, ann_passkey, cem};
    struct pl_caller who = caller(&ben, approvals, 4);
    const struct pl_facts f = facts_of(p, &who, PL_OP_SIGN);
    CHECK(f.approval[0].who == bit_of(p, "outsider") && f.approval[2].who == bit_of(p, "ben"));
    CHECK(f.approval[1].who == (bit_of(p, "ann") | bit_of(p, "ops")));
    CHECK(f.approval[3].who == f.approval[1].who);
    CHECK(decide(p, &who, PL_OP_SIGN) == PL_FALSE);
    who.approvals = 5;
    CHECK(decide(p, &who, PL_OP_SIGN) == PL_TRUE);
    who = caller(&ben, (struct pl_signer[]){ann, ann_passkey}, 2);
    CHECK(decide(p, &who, PL_OP_SIGN) == PL_FALSE);
}

TEST(signers_outside_the_team_are_not_one_person)
{
    struct pl_policy *p PL_CLEANUP(free_policy) = load_when(ALWAYS);
    NEED(p);
    const struct pl_signer approvals[] = {outsider, jws(0xd7, NOW)}, other = jws(0x99, NOW);
    const struct pl_caller who = caller(&other, approvals, 2);
    const struct pl_facts f = facts_of(p, &who, PL_OP_SIGN);
    CHECK(f.approval[0].authenticator != f.approval[1].authenticator);
    CHECK(!f.approval[0].own && !f.approval[1].own);
}

TEST(a_member_whose_key_the_policy_also_names_approves_as_both)
{
    char owner[128], key[65];
    pl_policy_free(load_when(ALWAYS)); /* makes the keys */
    pl_hex(key, PL_ARR(ben.authenticator));
    snprintf(owner, sizeof(owner), "'me':{'kind':'key','spki_sha256':'%s'}", key);
    struct pl_policy *p PL_CLEANUP(free_policy) = load_text(text_of(owner, ALWAYS, ""));
    NEED(p);
    const struct pl_caller who = caller(&cem, &ben, 1);
    CHECK(facts_of(p, &who, PL_OP_SIGN).approval[0].who == (bit_of(p, "me") | bit_of(p, "ben")));
}

TEST(a_member_cannot_approve_their_own_request_with_another_credential)
{
    struct pl_policy *p PL_CLEANUP(free_policy) = load_when(APPROVALS("ops", 1));
    NEED(p);
    struct pl_caller who = caller(&ben, &ann_passkey, 1);
    CHECK(decide(p, &who, PL_OP_SIGN) == PL_TRUE);
    who = caller(&ann, &ann_passkey, 1);
    CHECK(decide(p, &who, PL_OP_SIGN) == PL_FALSE);
    who.request = &ben; /* another member's signature beside it changes nothing */
    who.requests = 1;
    CHECK(decide(p, &who, PL_OP_SIGN) == PL_FALSE);

    const struct pl_signer requests[] = {ben, ann_passkey, ben};
    who = caller(NULL, &ann, 1);
    who.request = requests;
    for (who.requests = 1; who.requests <= 3; who.requests++)
        CHECK(decide(p, &who, PL_OP_SIGN) == (who.requests == 1 ? PL_TRUE : PL_FALSE));
    who.request = requests + 1;
    who.requests = 1;
    CHECK(decide(p, &who, PL_OP_SIGN) == PL_FALSE);
}

/* A passkey's key pair does not make a connection a member, but it is still the same signer. */
TEST(an_approval_by_the_connections_own_key_pair_stays_its_own)
{
    struct pl_policy *p PL_CLEANUP(free_policy) = load_when(ALWAYS);
    NEED(p);
    const struct pl_caller who = caller(&ann_passkey, &ann_passkey, 1);
    const struct pl_facts f = facts_of(p, &who, PL_OP_SIGN);
    CHECK(f.is == 0 && f.approval[0].own);
}

TEST(a_members_passkey_is_a_step_and_their_key_is_not)
{
    struct pl_policy *p PL_CLEANUP(free_policy) = load_when("{'step_up':{'fresh_for':'5m'}}");
    NEED(p);
    struct pl_caller who = caller(&ann, NULL, 0);
    who.request = &ann;
    who.requests = 1;
    CHECK(decide(p, &who, PL_OP_SIGN) == PL_FALSE);
    who.request = &ann_passkey;
    CHECK(decide(p, &who, PL_OP_SIGN) == PL_TRUE);
    who.request = &outsider;
    const struct pl_facts f = facts_of(p, &who, PL_OP_SIGN);
    CHECK(f.steps == 1 && f.step[0].who == bit_of(p, "outsider"));
}

TEST(a_group_may_supply_any_number_of_approvals_and_a_member_one)
{
    struct pl_policy *p PL_CLEANUP(free_policy) = load_when(APPROVALS("ops", 16));
    CHECK(policy_is_refused(text_of("'us':" QUORUM, APPROVALS("ben", 2), ""), PL_E_POLICY_UNUSABLE,
                            "/operations/0/when/approvals", "at most 1"));
    struct pl_policy *guarded PL_CLEANUP(free_policy) = load_text(
        text_of("'all':" GROUP("admins"), ALWAYS,
                ",'mutability':{'operations':{'by':['owner/*'],'approvals':{'of':['owner/*'],"
                "'at_least':16,'fresh_for':'5m'}}}"));
    CHECK(p && guarded);
}

TEST(a_group_may_be_the_only_principal)
{
    pl_policy_free(load_text(
        json("{'pleiad_policy':1,'salt':'AAAAAAAAAAAAAAAAAAAAAA','principals':{'owner':{'all':"
             "{'kind':'team','team':'%s','group':'admins'}}},'operations':[{'id':'use',"
             "'allow':['sign'],'to':['owner/all'],'when':{'approvals':{'of':['owner/all'],"
             "'at_least':2,'fresh_for':'5m'}}}]}",
             HEX("7e"))));
}

TEST(approvals_beyond_the_limit_do_not_count)
{
    static struct pl_signer approvals[PL_POLICY_APPROVALS + 1];
    struct pl_policy *p PL_CLEANUP(free_policy) = load_when(APPROVALS("ops", 1));
    NEED(p);
    for (size_t i = 0; i < PL_POLICY_APPROVALS; i++)
        approvals[i] = outsider;
    approvals[PL_POLICY_APPROVALS] = ann;
    struct pl_caller who = caller(&ben, approvals, PL_POLICY_APPROVALS + 1);
    CHECK(facts_of(p, &who, PL_OP_SIGN).approvals == PL_POLICY_APPROVALS);
    CHECK(decide(p, &who, PL_OP_SIGN) == PL_FALSE);
    who.approval++;
    who.approvals--;
    CHECK(decide(p, &who, PL_OP_SIGN) == PL_TRUE);
}

TEST(a_quorum_signs_no_approval)
{
    CHECK(policy_is_refused(
        text_of("'us':" QUORUM, "{'approvals':{'of':['owner/us'],'at_least':1,'fresh_for':'5m'}}",
                ""),
        PL_E_POLICY_VALUE, "/operations/0/when/approvals/of", "`owner/us` is a quorum"));
}

TEST(no_principal_of_a_team_is_one_of_several_required_owners)
{
    static const char *const owners[] = {"'me':" KEY("11") ",'us':" QUORUM,
                                         "'me':" KEY("11") ",'us':" MEMBER("cem"),
                                         "'me':" KEY("11") ",'us':" GROUP("admins")};
    for (size_t i = 0; i < sizeof(owners) / sizeof(*owners); i++) {
        CHECK(policy_is_refused(text_of(owners[i], ALWAYS, ""), PL_E_POLICY_WEAK,
                                "/principals/owner", "owner/us"));
        pl_policy_free(load_text(text_of(owners[i], ALWAYS, ",'owner_quorum':1")));
    }
}

TEST(a_name_in_a_team_is_a_policy_name)
{
    pl_policy_free(
        load_text(text_of("'me':" MEMBER("a234567890123456789012345678901"), ALWAYS, "")));
    CHECK(policy_is_refused(text_of("'me':" MEMBER("a2345678901234567890123456789012"), ALWAYS, ""),
                            PL_E_POLICY_VALUE, "/principals/owner/me/member", "31"));
    CHECK(policy_is_refused(text_of("'me':" GROUP("o ps"), ALWAYS, ""), PL_E_POLICY_VALUE,
                            "/principals/owner/me/group", "name"));
}

static bool maintainer_may(enum pl_op op, struct pl_facts f)
{
    f.op = op;
    CHECK(!pl_facts_exceed_role(&f)); /* no other role has this limit */
    f.maintainer = true;
    return !pl_facts_exceed_role(&f);
}

TEST(a_maintainer_only_keeps_copies)
{
    const struct pl_facts plain = {0}, received = {.received = true}, restores = {.restores = true};
    CHECK(maintainer_may(PL_OP_DESCRIBE, plain) && maintainer_may(PL_OP_LIST, plain));
    CHECK(maintainer_may(PL_OP_READ_POLICY, plain) && maintainer_may(PL_OP_ACTIVATE, plain));
    CHECK(maintainer_may(PL_OP_REPLICATE, plain));
    CHECK(!maintainer_may(PL_OP_REPLICATE, (struct pl_facts){.beyond_transfer = true}));
    CHECK(maintainer_may(PL_OP_CREATE, received) && !maintainer_may(PL_OP_CREATE, restores));
    CHECK(maintainer_may(PL_OP_RECEIVE, received) && !maintainer_may(PL_OP_RECEIVE, restores));
    CHECK(maintainer_may(PL_OP_ROTATE, restores) && !maintainer_may(PL_OP_ROTATE, received));
    CHECK(maintainer_may(PL_OP_HAND_OVER, restores) && !maintainer_may(PL_OP_HAND_OVER, received));
    CHECK(!maintainer_may(PL_OP_EXPORT, received) && !maintainer_may(PL_OP_EXPORT, restores));
    CHECK(!maintainer_may(PL_OP_SIGN, plain) && !maintainer_may(PL_OP_DELETE, plain));
}

TEST_MAIN()
