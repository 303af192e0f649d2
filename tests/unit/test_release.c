/* Releases: where a policy says so, the next build comes in unless an owner objects. */
#include "staged_world.h"

enum { DAYS_3 = 3 * 86400, DOUBT = 600 /* of two times */ };

/* Platform ci may release; profiles, apps and platforms are the owner's. */
static const char *releases = "\"platforms/ci\"";
static const char guards[] = "\"profiles\":{\"by\":[\"owner/*\"]},"
                             "\"principals.apps\":{\"by\":[\"owner/*\"]},"
                             "\"principals.platforms\":{\"by\":[\"owner/*\"]},"
                             "\"lifecycle\":{\"by\":[\"owner/*\"]}";
static void open_released(void)
{
    static char text[256];
    snprintf(text, sizeof(text),
             "\"lifecycle\":{\"auto_migrate_to_next_attestation_profile\":{\"after\":\"3d\",\"by\":"
             "[%s]}},",
             releases);
    releases = "\"platforms/ci\"";
    life = text;
    open_key(guards);
    life = "";
}

/* What decided about the last entry: its length and the word, as in the log. */
static bool ruled(const char *word)
{
    char text[32] = {0, 0, 0, (char)strlen(word)};
    struct pl_span last = w.entry[w.entries - 1].body;
    snprintf(text + 4, sizeof(text) - 4, "%s", word);
    return memmem(last.p, last.n, text, 4 + strlen(word)) != NULL;
}

/* Else a host who holds witnesses back could bring back what has lapsed, or use up the owner's time
 * to object before it began. */
TEST(what_ends_or_begins_a_period_waits_for_the_true_time)
{
    static char body[8192];
    open_released();
    const struct pl_span released = pl_policy_text(record()->policy->policy);
    snprintf(body, sizeof(body), "{\"policy\":%.*s}", (int)released.n, released.p);
    world_close(&w);
    open_key(guards);
    const char *doc = document("v2", "app", "x");
    CHECK(stage(&ci, doc) == PL_OK && !w.timed);
    CHECK(post(&owner, at(doc, "/promote"), NULL) == PL_OK && w.timed);
    CHECK(send(&owner, "DELETE", "", NULL, NULL) == PL_OK && !w.timed);
    CHECK(post(&owner, "/restore", NULL) == PL_OK && w.timed);
    CHECK(send(&owner, "PUT", "/policy", body, NULL) == PL_OK && w.timed);
    world_close(&w);
}

TEST(a_release_comes_in_by_itself_once_the_owner_had_his_time)
{
    open_released();
    CHECK(pl_policy_lifecycle(record()->policy->policy)->timed); /* so witnesses are asked */
    const char *doc = document("v2", "app", "x");
    CHECK_OK(stage(&ci, doc));
    CHECK_ERR(post(&ci, at(doc, "/promote"), NULL), DENIED);
    CHECK(strstr(w.told.detail, "wait until then"));
    w.now_s += DAYS_3 + DOUBT - 1;
    CHECK_ERR(post(&ci, at(doc, "/promote"), NULL), DENIED);
    w.now_s++;
    CHECK_ERR(post(&two, at(doc, "/promote"), NULL), DENIED);
    CHECK_ERR(post(&new_build, "/export", NULL), DENIED);
    w.no_time = true;
    CHECK(post(&ci, at(doc, "/promote"), NULL) != PL_OK);
    w.no_time = false;
    CHECK_OK(post(&ci, at(doc, "/promote"), NULL));
    CHECK(w.entry[w.entries - 1].kind == PL_ENTRY_PROMOTE && ruled("auto_migrate"));
    CHECK_OK(post(&new_build, "/export", NULL));
    comes_back();
    world_close(&w);
}

/* The answer may have been lost; by then the policy is another, and what was proposed is gone. */
TEST(a_release_that_came_in_is_told_again_to_who_made_it)
{
    open_released();
    const char *doc = document("v2", "app", "x");
    CHECK_OK(stage(&ci, doc));
    w.now_s += DAYS_3 + DOUBT;
    CHECK_OK(send(&ci, "POST", at(doc, "/promote"), NULL, "once"));
    const size_t entries = w.entries;
    CHECK_OK(send(&ci, "POST", at(doc, "/promote"), NULL, "once"));
    CHECK(w.entries == entries && record()->policy_version == 2);
    CHECK_ERR(send(&ci, "POST", at(doc, "/promote"), NULL, "twice"), DENIED);
    CHECK_OK(post(&owner, "/freeze", NULL)); /* it was not refused: something came since */
    CHECK_ERR(send(&ci, "POST", at(doc, "/promote"), NULL, "once"), IDEMPOTENCY_GONE);
    world_close(&w);
}

TEST(the_log_says_whether_an_owner_or_his_time_let_a_build_in)
{
    releases = "\"owner/me\"";
    open_released();
    const char *doc = document("v2", "app", "x");
    CHECK_OK(stage(&owner, doc));
    w.now_s += DAYS_3 + DOUBT;
    CHECK_OK(post(&owner, at(doc, "/promote"), NULL)); /* either would */
    CHECK(w.entry[w.entries - 1].kind == PL_ENTRY_PROMOTE && ruled("mutability"));
    world_close(&w);
}

TEST(the_owner_stops_a_release)
{
    open_released();
    const char *doc = document("v2", "app", "x");
    CHECK_OK(stage(&ci, doc));
    CHECK_OK(send(&owner, "DELETE", at(doc, ""), NULL, NULL));
    w.now_s += DAYS_3 + DOUBT;
    CHECK(post(&ci, at(doc, "/promote"), NULL) != PL_OK);
    CHECK_OK(stage(&ci, doc)); /* and its time begins anew */
    CHECK_ERR(post(&ci, at(doc, "/promote"), NULL), DENIED);
    CHECK_OK(post(&owner, "/freeze", NULL));
    w.now_s += DAYS_3 + DOUBT;
    CHECK_ERR(post(&ci, at(doc, "/promote"), NULL), STATE);
    world_close(&w);
}

/* Under another name it would be the same build. */
TEST(an_objection_to_one_build_is_one_to_all_that_wait)
{
    char one[2048], other[2048];
    open_released();
    snprintf(one, sizeof(one), "%s", document("v2", "app", "x"));
    snprintf(other, sizeof(other), "%s", document("v3", "app", "x"));
    for (unsigned how = 0; how < 3; how++) {
        CHECK_OK(stage(&ci, one));
        CHECK_OK(stage(&ci, other));
        w.now_s += DAYS_3 + DOUBT;
        if (how == 0) /* revoked; promoted, and taken back; frozen for a moment */
            CHECK_OK(send(&owner, "DELETE", at(one, ""), NULL, NULL));
        if (how == 1) {
            CHECK_OK(post(&ci, at(one, "/promote"), NULL));
            CHECK_OK(post(&owner, "/retire", "{\"profile\":\"v2\"}"));
        }
        if (how == 2) {
            CHECK_OK(post(&owner, "/freeze", NULL));
            CHECK_OK(post(&owner, "/unfreeze", NULL));
        }
        CHECK_ERR(post(&ci, at(other, "/promote"), NULL), DENIED);
        w.now_s += DAYS_3 + DOUBT - 1;
        CHECK_ERR(post(&ci, at(other, "/promote"), NULL), DENIED);
        CHECK_ERR(post(&new_build, "/export", NULL), DENIED);
    }
    w.now_s++;
    CHECK_OK(post(&ci, at(other, "/promote"), NULL));
    comes_back();
    world_close(&w);
}

/* The policy with this in place of that, by its owner. */
static pl_err change_policy(const char *was, const char *is)
{
    char policy[4096], body[8192];
    struct pl_span text = pl_policy_text(record()->policy->policy);
    snprintf(policy, sizeof(policy), "%.*s", (int)text.n, (const char *)text.p);
    const char *from = strstr(policy, was);
    CHECK(from != NULL);
    snprintf(body, sizeof(body), "{\"policy\":%.*s%s%s}", (int)(from - policy), policy, is,
             from + strlen(was));
    return send(&owner, "PUT", "/policy", body, NULL);
}

TEST(no_time_counts_that_passed_before_releases_were_allowed)
{
    open_released();
    const char *doc = document("v2", "app", "x");
    CHECK_OK(stage(&ci, doc));
    w.now_s += 7200;
    CHECK_OK(change_policy("\"after\":\"3d\"", "\"after\":\"1h\""));
    CHECK_ERR(post(&ci, at(doc, "/promote"), NULL), DENIED);
    w.now_s += 3600 + DOUBT;
    CHECK_OK(post(&ci, at(doc, "/promote"), NULL));
    world_close(&w);
}

TEST(another_platforms_proposal_keeps_no_release_waiting)
{
    open_released();
    const char *doc = document("v2", "app", "x");
    CHECK_OK(stage(&two, doc));
    CHECK_OK(stage(&ci, doc));
    CHECK_OK(stage(&two, doc)); /* and is not put in its place again */
    w.now_s += DAYS_3 + DOUBT;
    CHECK_OK(post(&ci, at(doc, "/promote"), NULL));
    world_close(&w);
}

/* The same with one thing altered. */
static const char *altered(const char *doc, const char *was, const char *is)
{
    static char text[2048];
    const char *from = strstr(doc, was);
    if (CHECK(from != NULL))
        snprintf(text, sizeof(text), "%.*s%s%s", (int)(from - doc), doc, is, from + strlen(was));
    return text;
}

TEST(only_another_build_is_released_and_only_by_who_proposed_it)
{
    static const char *const more[][2] = {
        {"\"platforms\":\"any\"", "\"min_svn\":1,\"platforms\":\"any\""},
        {"\"platforms\"", "\"debug\":true,\"platforms\""},
        {"\"mrenclave\":", "\"isv_prod_id\":1,\"mrenclave\":"}};
    open_released();
    for (size_t i = 0; i < sizeof(more) / sizeof(*more); i++) {
        char name[8];
        snprintf(name, sizeof(name), "w%zu", i);
        char doc[2048];
        snprintf(doc, sizeof(doc), "%s",
                 altered(document(name, "app", "x"), more[i][0], more[i][1]));
        pl_err e = stage(&ci, doc);
        w.now_s += DAYS_3 + DOUBT;
        CHECK(e != PL_OK || pl_err_code(post(&ci, at(doc, "/promote"), NULL)) == PL_E_DENIED);
    }
    char by_signer[2048], hex[65]; /* no build at all is named: a signer's every program */
    pl_hex(hex, pl_claim_get(&w.changed_claims, PL_CLAIM_MRENCLAVE));
    snprintf(by_signer, sizeof(by_signer),
             "{\"app\":\"app\",\"name\":\"w9\",\"profile\":{\"measurements\":{\"signer\":[{"
             "\"isv_prod_id\":0,\"mrsigner\":\"%s\"}]},\"platforms\":\"any\",\"tee\":\"sim-sgx\"},"
             "\"typ\":\"pleiad-staged-1\"}",
             hex);
    CHECK_OK(stage(&ci, by_signer));
    w.now_s += DAYS_3 + DOUBT;
    CHECK_ERR(post(&ci, at(by_signer, "/promote"), NULL), DENIED);
    const char *doc = document("v2", "app", "x");
    CHECK_OK(stage(&two, doc));
    w.now_s += DAYS_3 + DOUBT;
    CHECK_ERR(post(&ci, at(doc, "/promote"), NULL), DENIED);
    world_close(&w);
}

/* The lowest version that the owner accepts is his to lower, also where it takes no more room. */
TEST(a_release_asks_for_no_less_than_the_build_before_it)
{
    char doc[2048];
    open_released();
    for (int svn = 1; svn >= 0; svn--) {
        char name[] = {'w', (char)('0' + svn), 0};
        const char *more =
            svn ? "\"min_svn\":1,\"platforms\":\"any\"" : "\"min_svn\":0,\"platforms\":\"any\"";
        snprintf(doc, sizeof(doc), "%s",
                 altered(document(name, "app", "x"), "\"platforms\":\"any\"", more));
        CHECK_OK(stage(&ci, doc));
        w.now_s += DAYS_3 + DOUBT;
        CHECK_ERR(post(&ci, at(doc, "/promote"), NULL), DENIED);
        if (svn)
            CHECK_OK(post(&owner, at(doc, "/promote"), NULL));
    }
    snprintf(doc, sizeof(doc), "%s",
             altered(document("w2", "app", "x"), "\"platforms\":\"any\"",
                     "\"min_svn\":1,\"platforms\":\"any\""));
    CHECK_OK(stage(&ci, doc));
    w.now_s += DAYS_3 + DOUBT;
    CHECK_OK(post(&ci, at(doc, "/promote"), NULL)); /* as the one that was promoted */
    world_close(&w);
}

/* What the owner accepts for one app says nothing about another, wherever its profile stands. */
TEST(a_release_follows_a_build_of_its_own_app)
{
    static const char *const svn[] = {"\"min_svn\":1,\"platforms\":\"any\"",
                                      "\"min_svn\":2,\"platforms\":\"any\""};
    static const char *const name[][3] = {{"w1", "w2", "w3"}, {"a1", "a2", "a3"}};
    static const char *const app[] = {"lax", "app", "lax"};
    open_released();
    CHECK_OK(change_policy("\"apps\":{", "\"apps\":{\"lax\":{\"kind\":\"tee\",\"profiles\":["
                                         "\"v1\"]},"));
    for (size_t i = 0; i < 2; i++)
        for (size_t k = 0; k < 3; k++) {
            char doc[2048];
            snprintf(doc, sizeof(doc), "%s",
                     altered(document(name[i][k], app[k], "x"), "\"platforms\":\"any\"", svn[i]));
            CHECK_OK(stage(k ? &ci : &owner, doc));
            w.now_s += DAYS_3 + DOUBT;
            pl_err e = post(k ? &ci : &owner, at(doc, "/promote"), NULL);
            CHECK(k == 1 ? pl_err_code(e) == PL_E_DENIED : e == PL_OK);
        }
    world_close(&w);
}

TEST(a_release_key_goes_on_with_its_own_proposals_alone)
{
    life = "\"lifecycle\":{\"auto_migrate_to_next_attestation_profile\":{\"after\":\"3d\",\"by\":"
           "[\"platforms/ci\",\"platforms/two\"]}},";
    open_key("\"profiles\":{\"by\":[\"owner/*\"]},\"lifecycle\":{\"by\":[\"owner/*\"]}");
    life = "";
    const char *doc = document("v2", "app", "x");
    CHECK_OK(stage(&ci, doc));
    w.now_s += 3 * 86400 + 600;
    CHECK_ERR(post(&two, at(doc, "/promote"), NULL), DENIED);
    CHECK_OK(post(&ci, at(doc, "/promote"), NULL));
    world_close(&w);
}

/* Whoever may propose, and not revoke, could else stop each release by proposing the same. */
TEST(a_release_key_keeps_its_time_whoever_proposes_the_same)
{
    char one[2048], other[2048];
    open_released();
    snprintf(one, sizeof(one), "%s", document("v2", "app", "x"));
    snprintf(other, sizeof(other), "%s", document("v3", "app", "y"));
    CHECK_OK(stage(&ci, one));
    CHECK_OK(stage(&owner, other));
    w.now_s += DAYS_3;
    CHECK_OK(stage(&owner, one));
    CHECK_OK(stage(&ci, other));
    w.now_s += DOUBT;
    CHECK_ERR(post(&ci, at(other, "/promote"), NULL), DENIED); /* its own time is not over */
    CHECK_OK(post(&ci, at(one, "/promote"), NULL));
    w.now_s += DAYS_3;
    CHECK_OK(post(&ci, at(other, "/promote"), NULL));
    comes_back();
    world_close(&w);
}

/* Its key was stolen, and the owner gave the platform another: what the thief proposed stays out.
 */
TEST(what_a_replaced_key_proposed_is_never_released)
{
    char was[65], is[65];
    open_released();
    struct pl_peer renewed = ci;
    memset(renewed.spki_sha256, 0xc3, 32);
    pl_hex(was, PL_ARR(ci.spki_sha256));
    pl_hex(is, PL_ARR(renewed.spki_sha256));
    const char *doc = document("v2", "app", "x");
    CHECK_OK(stage(&ci, doc));
    CHECK_OK(change_policy(was, is));
    w.now_s += DAYS_3 + DOUBT;
    CHECK(post(&ci, at(doc, "/promote"), NULL) != PL_OK);
    CHECK_ERR(post(&renewed, at(doc, "/promote"), NULL), DENIED);
    CHECK_ERR(post(&new_build, "/export", NULL), DENIED);
    world_close(&w);
}

TEST_MAIN()
