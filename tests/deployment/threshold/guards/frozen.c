/* A team's frozen key is reshared, and no relay gets a usable share out of that. The owner is the
 * team's only administrator, and the manager is its maintainer. */
#include "relay.h"
#include "policy/team/roster.h"
#include "vault/internal.h"
#include "vault/team/team.h"

#include <stdarg.h>
#include <stdio.h>
#include <string.h>

/* Formats JSON that is written with apostrophes. The result lasts until stop(). */
__attribute__((format(printf, 1, 2))) static const char *json(const char *format, ...)
{
    char text[8192];
    va_list args;
    va_start(args, format);
    CHECK(vsnprintf(text, sizeof(text), format, args) < (int)sizeof(text));
    va_end(args);
    for (char *at = text; (at = strchr(at, '\''));)
        *at = '"';
    return (const char *)kept(pl_span_str(text)).p;
}

static const char *hex(const uint8_t *digest)
{
    char text[65];
    pl_hex(text, pl_span(digest, 32));
    return json("%s", text);
}

static const char *spki(const struct pl_priv *key)
{
    uint8_t der[PL_SPKI_MAX];
    char text[PL_B64U_LEN(PL_SPKI_MAX) + 1];
    struct pl_pub pub;
    CHECK_OK(pl_priv_public(vault->c, &pub, key));
    pl_b64u(text, pl_span(der, pl_pub_to_spki(der, &pub)));
    return json("%s", text);
}

static const char *build(void)
{
    return json("{'tee':'sim-sgx','platforms':'any','config_root':['%064d'],"
                "'measurements':{'mrenclave':['%s']}}",
                0, hex(pl_claims_measurement(evidence).p));
}

static struct pl_roster *sign_roster(const char *links, const char *vaults)
{
    struct pl_wr canonical PL_CLEANUP(pl_wr_free) = pl_wr_heap(PL_ROSTER_BYTES);
    struct pl_wr envelope PL_CLEANUP(pl_wr_free) = pl_wr_heap(PL_ROSTER_BYTES);
    struct pl_roster *r = NULL;
    const char *listed = "";
    EACH_VAULT(v, vaults)
    listed = json("%s%s{'endpoint':'vault:%u','vault_id':'%s'}", listed, *listed ? "," : "", v + 1,
                  hex(vault[v].self.vault_id));
    const char *text =
        json("{%s,'typ':'pleiad-roster-1','name':'t','date':'2026-01-01T00:00:00Z','quorum':1,"
             "'replicas':1,'policies':[],'successors':[],'passkeys':[],'custodians':[],"
             "'groups':[{'name':'" PL_GROUP_MAINTAINERS "','members':['max']}],"
             "'vault_profiles':[%s],'vaults':[%s],'members':["
             "{'name':'ann','role':'admin','key':'%s'},{'name':'max','role':'user','key':'%s'}]}",
             links, build(), listed, spki(&vault->owner), spki(&vault->other));
    CHECK_OK(pl_jcs(&canonical, pl_span_str(text)));
    CHECK_OK(
        pl_signed_make(vault->c, &envelope, &vault->owner, PL_ROSTER_TYP, pl_wr_span(&canonical)));
    const struct pl_span proof = pl_json_member(pl_wr_span(&envelope), "proof");
    text = json("{'proofs':[%.*s],'roster':%s}", (int)proof.n, (const char *)proof.p, text);
    PL_ASSERT(CHECK_OK(pl_roster_load(&r, vault->c, pl_span_str(text), NULL)));
    r->member[1].maintains = true; /* a real team needs an annex for that, and so generations */
    return r;
}

static void join_team(unsigned v)
{
    struct world *w = &vault[v];
    struct pl_config *config = NULL;
    struct pl_roster *first PL_CLEANUP(pl_roster_cleanup) =
        sign_roster("'serial':1,'new_basis':true,'previous':[]", "");
    const char *team = hex(first->team);
    const char *text = json("{'config':{'pleiad_config':1,'serial':1,'name':'t','time':'host',"
                            "'authority':{'team':'%s'},'create':{'allow':[{'kind':'anyone'}]},"
                            "'witnesses':{'f':0,'list':[]}},'signatures':[]}",
                            team);
    PL_ASSERT(CHECK_OK(pl_config_load(&config, w->c, pl_span_str(text), NULL)));
    struct pl_roster *second PL_CLEANUP(pl_roster_cleanup) = sign_roster(
        json(
            "'serial':2,'new_basis':false,'previous':['%s'],'team':'%s','basis':'%s','config':'%s'",
            hex(first->sha256), team, team, hex(config->root)),
        "0123456");
    cut_log(v, 0);
    pl_vault_free(w->vault);
    memcpy(w->self.operator_id, config->operator_id, sizeof(config->operator_id));
    CHECK_OK(pl_vault_new(&w->vault, &w->self, (const uint8_t[16]){1}));
    CHECK_OK(pl_vault_boot(w->vault, &w->log, &(struct pl_boot){.now = {1, 2}}));
    CHECK_OK(pl_vault_adopt_roster(w->vault, w->c, &w->log, first, PL_TIME_UNKNOWN));
    CHECK_OK(pl_vault_adopt_roster(w->vault, w->c, &w->log, second, PL_TIME_UNKNOWN));
    CHECK_OK(pl_vault_adopt(w->vault, w->c, &w->log, config, PL_TIME_UNKNOWN));
    pl_config_put(config);
    other_policy =
        json("{'pleiad_policy':1,'salt':'AAAAAAAAAAAAAAAAAAAAAA','principals':{"
             "'owner':{'team':{'kind':'team','team':'%s'}},"
             "'managers':{'admins':{'kind':'team','team':'%s','group':'admins'}}},'operations':["
             "{'id':'use','allow':['sign','verify','rotate'],'to':['owner/*']},"
             "{'id':'look','allow':['describe','read_policy'],'to':['owner/*','managers/*']}],"
             "'mutability':{'narrow':{'by':['owner/*']},'profiles':{'by':['owner/*']},"
             "'operations':{'by':['owner/*']},'vault_profiles':{'by':['owner/*']},"
             "'transfer':{'by':['owner/*','managers/*']}},"
             "'vault_profiles':{'v':%s}}",
             team, team, build());
}

static void start_team(void)
{
    start();
    for (unsigned v = 0; v < VAULTS; v++)
        join_team(v);
}

static void change_all(const char *vaults, const char *change)
{
    EACH_VAULT(v, vaults)
    CHECK_OK(post(v, change, NULL));
}

/* A key that any k of these members can use, which is frozen at some of them. */
static void start_frozen(unsigned k, const char *members, const char *frozen)
{
    struct relay r;
    start_team();
    plan_key(&r, "ed25519", k, members);
    CHECK_OK(run_all(&r));
    change_all(frozen, "/freeze");
}

static void plan_frozen(struct relay *r, unsigned k, const char *dealers, const char *members)
{
    plan_reshare(r, k, dealers, members);
    r->m.has_frozen = r->m.frozen = true;
}

static bool is_frozen(unsigned v)
{
    return pl_vault_find(vault[v].vault, handle)->state == PL_STATE_FROZEN;
}

TEST(a_frozen_key_gets_frozen_members_and_signs_once_it_is_unfrozen)
{
    struct relay r;
    start_frozen(2, "0123", "0123");
    plan_frozen(&r, 2, "012-", "0124");
    CHECK_OK(run_all(&r));
    plan_frozen(&r, 2, "01-4", "0154");
    CHECK_OK(run_all(&r));
    EACH_VAULT(v, "0145")
    {
        restart(v, vault[v].entries);
        CHECK(is_frozen(v));
    }
    CHECK_ERR(sign_with("54"), STATE);
    change_all("54", "/unfreeze");
    CHECK_OK(sign_with("54"));
    stop();
}

TEST(a_frozen_dealer_takes_part_only_in_a_frozen_reshare)
{
    struct relay r;
    start_frozen(2, "0123", "");
    plan_reshare(&r, 2, "012-", "0124");
    CHECK_OK(run(&r, OPEN, OPEN));
    change_all("0123", "/freeze");
    CHECK_ERR(step(&r, DEAL, 1), STATE);
    CHECK_ERR(step(&r, OPEN, 1), STATE);
    plan_rotation(&r, 2, "0123");
    CHECK_ERR(step(&r, OPEN, 1), STATE);
    r.m.has_frozen = r.m.frozen = true;
    CHECK_ERR(step(&r, OPEN, 1), CEREMONY_TERMS);
    CHECK_ERR(advance("1", 2), STATE);
    stop();
}

TEST(an_active_copy_gets_no_share_from_frozen_dealers)
{
    struct relay r;
    start_frozen(2, "0123", "123");
    plan_reshare(&r, 2, "012-", "0124");
    CHECK_OK(steps(&r, OPEN, "04"));
    plan_frozen(&r, 2, "012-", "0124");
    CHECK_OK(steps(&r, OPEN, "012"));
    CHECK_ERR(step(&r, OPEN, 4), STATE);
    change_all("4", "/freeze");
    CHECK_OK(run(&r, OPEN, DEAL));
    change_all("4", "/unfreeze");
    CHECK_ERR(step(&r, CERTIFY, 4), STATE);
    stop();
}

TEST(a_dealer_that_missed_the_freeze_stays_the_only_active_member)
{
    struct relay r;
    struct pl_api_contribution offer;
    start_frozen(2, "0123", "023");
    plan_frozen(&r, 2, "012-", "0124");
    CHECK_OK(steps(&r, OPEN, "12"));
    answer_of(1, PL_API_contribution, &offer);
    CHECK(!offer.has_voucher);
    answer_of(2, PL_API_contribution, &offer);
    CHECK(offer.has_voucher);
    CHECK_OK(run_all(&r));
    CHECK(!is_frozen(1) && is_frozen(2) && is_frozen(4));
    CHECK_ERR(sign_with("14"), STATE);
    stop();
}

TEST(a_dealer_that_names_its_own_policy_vouches_for_no_other)
{
    struct relay r;
    struct pl_api_contribution offer;
    start_frozen(2, "0123", "");
    plan_reshare(&r, 2, "012-", "0124");
    name_own_policy(&r, "1");
    r.m.policy[0] ^= 1;
    CHECK_OK(step(&r, OPEN, 1));
    answer_of(1, PL_API_contribution, &offer);
    CHECK(!offer.has_voucher);
    stop();
}

TEST(a_frozen_key_keeps_its_threshold_and_its_size)
{
    struct relay r;
    start_frozen(3, "01234", "012");
    plan_frozen(&r, 2, "01234", "01234");
    CHECK_ERR(step(&r, OPEN, 1), STATE);
    CHECK_ERR(step(&r, OPEN, 3), STATE);
    plan_frozen(&r, 3, "01234", "012345");
    CHECK_ERR(step(&r, OPEN, 1), STATE);
    stop();
}

/* Vault 0 has voted for replacing vaults 2 and 3 when the key is frozen at these vaults. */
static void interrupt_reshare(struct relay *r, const char *frozen)
{
    start_frozen(2, "0123", "");
    plan_reshare(r, 2, "012-", "0145");
    CHECK_OK(run(r, OPEN, CERTIFY));
    CHECK_OK(step(r, VOTE, 0));
    change_all(frozen, "/freeze");
}

TEST(a_frozen_dealer_votes_only_after_each_new_member_has_shown_that_it_is_frozen)
{
    struct relay r;
    interrupt_reshare(&r, "0124");
    CHECK_ERR(step(&r, VOTE, 1), STATE);
    CHECK_OK(step(&r, VOTE, 4));
    CHECK_ERR(step(&r, VOTE, 5), CEREMONY_CLOSED);
    r.shows_votes = true;
    CHECK_ERR(step(&r, VOTE, 1), STATE);
    r.data[VOTE][5] = r.data[VOTE][4];
    CHECK_ERR(step(&r, VOTE, 1), CEREMONY_SIGNATURE);
    r.data[VOTE][5] = r.data[CERTIFY][5];
    CHECK_ERR(step(&r, VOTE, 1), CEREMONY_SIGNATURE);
    change_all("5", "/freeze");
    CHECK_OK(steps(&r, VOTE, "51"));
    CHECK_ERR(step(&r, COMMIT, 4), RESHARE_QUORUM); /* only the votes of dealers count */
    CHECK_OK(step(&r, VOTE, 2));
    CHECK_OK(run(&r, COMMIT, COMMIT));
    CHECK_ERR(sign_with("45"), STATE);
    change_all("45", "/unfreeze");
    CHECK_OK(sign_with("45"));
    stop();
}

TEST(a_member_shows_its_freeze_only_for_the_share_that_it_has_certified)
{
    struct relay r;
    interrupt_reshare(&r, "01245");
    r.outcome[0] ^= 1;
    CHECK_ERR(step(&r, VOTE, 4), CEREMONY_CLOSED);
    r.outcome[0] ^= 1;
    r.m.nonce[0] ^= 1;
    CHECK_ERR(step(&r, VOTE, 4), CEREMONY_CLOSED);
    stop();
}

static struct pl_span proof_at(unsigned v)
{
    struct pl_api_ceremony_state state = {0};
    CHECK_OK(call(v, "GET", key_path("/ceremony"), NULL));
    answer_of(v, PL_API_ceremony_state, &state);
    return kept(state.proof);
}

/* The relay commits vaults 0 and 1 and disappears. Vault 0 is then lost, and the key unfrozen. */
TEST(members_follow_one_that_has_committed_during_a_freeze)
{
    struct relay r;
    interrupt_reshare(&r, "01245");
    CHECK_OK(steps(&r, VOTE, "45"));
    r.shows_votes = true;
    CHECK_OK(steps(&r, VOTE, "12"));
    CHECK(pl_span_eq(proof_at(1), proof_at(0)));
    CHECK_OK(steps(&r, COMMIT, "01"));
    change_all("1245", "/unfreeze");
    const char *proof = (const char *)proof_at(1).p;
    EACH_VAULT(v, "452")
    CHECK_OK(post(v, "/ceremony", proof));
    CHECK_OK(sign_with("14"));
    CHECK_OK(sign_with("45"));
    stop();
}

/* A member of release 0.3.0 never shows a freeze, and neither does one that is lost. */
TEST(without_the_word_of_a_new_member_the_dealers_keep_their_shares)
{
    struct relay r;
    interrupt_reshare(&r, "012");
    EACH_VAULT(v, "12")
    CHECK_ERR(step(&r, VOTE, v), STATE);
    EACH_VAULT(v, "01245")
    CHECK_ERR(step(&r, COMMIT, v), RESHARE_QUORUM);
    change_all("012", "/unfreeze");
    CHECK_OK(sign_with("12"));
    CHECK_OK(run(&r, VOTE, COMMIT));
    CHECK_OK(sign_with("45"));
    stop();
}

TEST(a_frozen_dealer_does_not_vote_for_a_lower_threshold)
{
    struct relay r;
    start_frozen(3, "01234", "");
    plan_reshare(&r, 2, "01234", "01234");
    CHECK_OK(run(&r, OPEN, CERTIFY));
    change_all("012", "/freeze");
    CHECK_ERR(step(&r, VOTE, 1), STATE);
    stop();
}

/* Whether vault 2, with this lower bound of the time, takes the word of vault 1. */
static bool takes_word(struct pl_span statement, int64_t now_s)
{
    struct world *w = &vault[2];
    struct pl_wr list PL_CLEANUP(pl_wr_free) = pl_wr_heap(PL_ROSTER_BYTES);
    struct pl_roster *roster PL_CLEANUP(pl_roster_cleanup) = pl_vault_roster(w->vault);
    struct pl_arena scratch = w->secrets;
    CHECK_OK(pl_key_list_make(w->c, &list, &vault[1].self, &vault[1].keys.identity));
    const struct pl_turn t = {.shown = statement,
                              .shown_by = pl_wr_span(&list),
                              .roster = roster,
                              .record = pl_vault_find(w->vault, handle)};
    const struct pl_env env = {
        .crypto = w->c, .keys = &w->keys, .secrets = &scratch, .now = {now_s, INT64_MAX}};
    return pl_is_shown_frozen(&t, &env, vault[1].self.vault_id);
}

/* Vault 1 answers the challenge that this vault makes now, with the bits `alter` of its time
 * flipped. */
static struct pl_span word_for(unsigned challenger, uint8_t alter)
{
    struct pl_api_key key;
    char text[PL_B64U_LEN(sizeof(key.challenge)) + 1];
    CHECK_OK(call(challenger, "GET", key_path("?frozen"), NULL));
    answer_of(challenger, PL_API_key, &key);
    key.challenge[sizeof(int64_t) - 1] ^= alter;
    pl_b64u(text, PL_ARR(key.challenge));
    CHECK_OK(call(1, "GET", key_path(json("?frozen=%s", text)), NULL));
    answer_of(1, PL_API_key, &key);
    return kept(key.statement);
}

TEST(a_statement_that_a_copy_is_frozen_must_answer_the_vaults_own_challenge)
{
    struct pl_api_key key;
    start_frozen(2, "0123", "1");
    const int64_t now_s = vault[2].now_s;
    CHECK(takes_word(word_for(2, 0), now_s));
    CHECK(!takes_word(word_for(3, 0), now_s) && !takes_word(word_for(2, 1), now_s));
    CHECK_OK(call(1, "GET", key_path("?frozen"), NULL));
    answer_of(1, PL_API_key, &key);
    CHECK(!takes_word(kept(key.statement), now_s));
    CHECK_ERR(call(1, "GET", key_path("?frozen=AAAA"), NULL), PATH_QUERY);
    stop();
}

TEST(a_statement_from_one_fast_clock_does_not_become_valid_later)
{
    enum { AHEAD_S = 7200 };
    for (unsigned fast = 1; fast <= 2; fast++) {
        start_frozen(2, "0123", "1");
        const int64_t now_s = vault[fast].now_s;
        vault[fast].now_s += AHEAD_S;
        const struct pl_span statement = word_for(2, 0);
        CHECK(!takes_word(statement, now_s) && !takes_word(statement, now_s + AHEAD_S));
        stop();
    }
}

TEST(a_statement_that_a_copy_is_frozen_counts_only_around_its_date)
{
    start_frozen(2, "0123", "1");
    const struct pl_span statement = word_for(2, 0);
    const int64_t now_s = vault[1].now_s;
    CHECK(takes_word(statement, now_s));
    CHECK(!takes_word(statement, now_s + 3600) && !takes_word(statement, now_s - 3600));
    CHECK(!takes_word(statement, INT64_MIN) && !takes_word(statement, INT64_MAX));
    stop();
}

TEST(a_sole_owners_frozen_key_is_not_reshared)
{
    struct relay r;
    start_with_key("ed25519");
    change_all("0123", "/freeze");
    plan_frozen(&r, 2, "012-", "0124");
    CHECK_ERR(step(&r, OPEN, 1), STATE);
    stop();
}

TEST(a_maintainer_reshares_only_for_a_member_that_lacks_its_share)
{
    struct relay r;
    start_frozen(2, "0123", "");
    caller = &manager;
    plan_reshare(&r, 2, "0123", "0123");
    CHECK_ERR(step(&r, OPEN, 1), DENIED);
    plan_reshare(&r, 2, "012-", "0123");
    CHECK_OK(step(&r, OPEN, 1));
    CHECK_ERR(step(&r, OPEN, 3), DENIED);
    caller = &owner;
    CHECK_OK(advance("012", 2));
    caller = &manager;
    set_latest(&r, 2);
    CHECK_OK(run_all(&r));
    stop();
}

TEST(only_the_creator_and_those_who_repair_activate_a_prepared_member)
{
    struct relay r;
    start_team();
    plan_key(&r, "ed25519", 2, "0123");
    CHECK_OK(run(&r, OPEN, CERTIFY));
    caller = &manager;
    CHECK_ERR(post(1, "/activate", NULL), NOT_A_MEMBER);
    caller = &owner;
    CHECK_OK(steps(&r, COMMIT, "0123"));
    caller = &app;
    CHECK_ERR(post(1, "/activate", NULL), DENIED);
    caller = &manager;
    CHECK_ERR(call(1, "DELETE", key_path(""), NULL), DENIED);
    change_all("12", "/activate");
    caller = &owner;
    CHECK_OK(sign_with("12"));
    pass_time(PL_PREPARED_S + 601);
    caller = &manager;
    CHECK_ERR(post(3, "/activate", NULL), DENIED);
    stop();
}
