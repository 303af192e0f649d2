/* The upgrade gate: a new build reaches a key only after its owner promoted it. */
#include "staged_world.h"

TEST(a_new_build_gets_the_key_when_the_owner_promoted_it_and_not_before)
{
    open_key(alone);
    const char *doc = document("v2", "app", "second");
    CHECK_OK(post(&old_build, "/export", NULL));
    CHECK_ERR(post(&new_build, "/export", NULL), DENIED);
    CHECK_OK(stage(&ci, doc));
    CHECK(says("\"id\":") && record()->policy_version == 1);
    CHECK_ERR(post(&new_build, "/export", NULL), DENIED);
    comes_back();
    CHECK_OK(post(&owner, at(doc, "/promote"), NULL));
    CHECK(w.entry[w.entries - 1].kind == PL_ENTRY_PROMOTE && record()->staged_n == 0);
    comes_back();
    CHECK_OK(post(&new_build, "/export", NULL));
    CHECK_OK(post(&old_build, "/export", NULL)); /* both, until the old one is retired */
    CHECK_OK(post(&manager, "/retire", "{\"profile\":\"v1\"}"));
    CHECK(w.entry[w.entries - 1].kind == PL_ENTRY_RETIRE);
    CHECK_ERR(post(&old_build, "/export", NULL), DENIED); /* the connection is the same */
    CHECK_OK(post(&new_build, "/export", NULL));
    comes_back();
    world_close(&w);
}

struct seen {
    char text[256];
};
static void note(void *arg, const struct pl_difference *d)
{
    struct seen *s = arg;
    size_t n = strlen(s->text);
    snprintf(s->text + n, sizeof(s->text) - n, "%s%s;", d->was.n ? "~" : "+", d->pointer);
}

TEST(a_promotion_adds_the_profile_and_nothing_else)
{
    open_key(alone);
    struct pl_policy *was = NULL;
    struct seen seen = {""};
    const char *doc = document("v2", "app", "");
    CHECK_OK(pl_policy_load(&was, w.c, pl_policy_text(record()->policy->policy), NULL));
    CHECK(stage(&ci, doc) != PL_OK); /* an empty note is none */
    doc = document("v2", "app", "x");
    CHECK_OK(stage(&ci, doc));
    CHECK_OK(post(&owner, at(doc, "/promote"), NULL));
    pl_policy_change(was, record()->policy->policy, note, &seen);
    CHECK(strcmp(seen.text, "~/principals/apps/app/profiles;+/profiles/v2;") == 0);
    CHECK(record()->policy_version == 2);
    CHECK_OK(post(&owner, "/retire", "{\"profile\":\"v2\"}"));
    CHECK_BYTES(pl_policy_text(record()->policy->policy), pl_policy_text(was)); /* and back */
    pl_policy_free(was);
    world_close(&w);
}

TEST(a_platform_stages_and_does_nothing_else)
{
    open_key(alone);
    const char *doc = document("v2", "app", "x");
    static const char *const posts[] = {"/export", "/freeze", "/unfreeze", "/activate"};
    CHECK_OK(stage(&ci, doc));
    for (size_t i = 0; i < sizeof(posts) / sizeof(posts[0]); i++)
        CHECK(post(&ci, posts[i], NULL) != PL_OK && w.body.n == 0);
    CHECK_ERR(post(&ci, at(doc, "/promote"), NULL), DENIED);
    CHECK_ERR(post(&ci, "/retire", "{\"profile\":\"v1\"}"), DENIED);
    CHECK_ERR(world_call(&w, &ci, "DELETE", world_join(path, at(doc, "")), NULL, NULL), DENIED);
    CHECK_ERR(world_call(&w, &ci, "DELETE", path, NULL, NULL), DENIED);
    CHECK_ERR(world_call(&w, &ci, "GET", path, NULL, NULL), DENIED);
    CHECK_ERR(world_call(&w, &ci, "GET", world_join(path, "/policy"), NULL, NULL), DENIED);
    CHECK_ERR(world_call(&w, &ci, "GET", world_join(path, "/profiles"), NULL, NULL), DENIED);
    char body[8192];
    snprintf(body, sizeof(body), "{\"policy\":%s}", world_policy(&w, 6));
    w.if_match = "1";
    CHECK(world_call(&w, &ci, "PUT", world_join(path, "/policy"), body, NULL) != PL_OK);
    w.if_match = NULL;
    CHECK(record()->policy_version == 1 && record()->state == PL_STATE_ACTIVE);
    CHECK_ERR(post(&new_build, "/export", NULL), DENIED);
    /* nor does anybody else stage */
    CHECK_ERR(stage(&manager, doc), DENIED);
    CHECK_ERR(stage(&old_build, document("v3", "app", "x")), DENIED);
    world_close(&w);
}

TEST(what_waits_is_shown_with_who_proposed_it)
{
    open_key(alone);
    const char *doc = document("v2", "app", "see ticket 7");
    CHECK_OK(stage(&ci, doc));
    CHECK_OK(world_call(&w, &owner, "GET", world_join(path, "/profiles"), NULL, NULL));
    CHECK(says("\"by\":\"platforms/ci\"") && says("see ticket 7") && says("commits=a1..b2"));
    CHECK(says("\"expires\":\"2027-02-14T08:05:00Z\""));
    w.now_s += 29 * 86400;
    CHECK_OK(world_call(&w, &owner, "GET", world_join(path, "/profiles"), NULL, NULL));
    CHECK(says("see ticket 7"));
    w.now_s += 86400 + 1; /* over, perhaps: shown still, promoted no more */
    CHECK_ERR(post(&owner, at(doc, "/promote"), NULL), STAGED_NONE);
    w.now_s += 1200;
    CHECK_OK(world_call(&w, &owner, "GET", world_join(path, "/profiles"), NULL, NULL));
    CHECK(!says("see ticket 7"));
    CHECK_ERR(post(&owner, at(doc, "/promote"), NULL), STAGED_NONE);
    CHECK_ERR(post(&new_build, "/export", NULL), DENIED);
    CHECK_OK(post(&owner, "/freeze", NULL)); /* the next change leaves it out */
    CHECK(record()->staged_n == 0);
    comes_back();
    world_close(&w);
}

TEST(without_a_certain_time_nothing_is_promoted)
{
    open_key(alone);
    const char *doc = document("v2", "app", "x");
    CHECK_OK(stage(&ci, doc));
    w.no_time = true;
    CHECK_ERR(post(&owner, at(doc, "/promote"), NULL), STAGED_NONE);
    w.no_time = false;
    CHECK_OK(post(&owner, at(doc, "/promote"), NULL));
    world_close(&w);
}

/* How many wait that begin so: "platforms/ci". */
static unsigned waiting(const char *by)
{
    struct staged s[STAGED_ALL];
    size_t n = pl_staged_of(s, record(), (struct pl_interval){w.now_s, w.now_s});
    unsigned found = 0;
    for (size_t i = 0; i < n; i++)
        found += pl_span_is(s[i].by, by);
    return found;
}

static const char *numbered(unsigned i)
{
    char name[16];
    snprintf(name, sizeof(name), "n%u", i);
    return document(name, "app", "x");
}

TEST(who_floods_crowds_out_nobody_but_himself)
{
    open_key(alone);
    CHECK_OK(stage(&owner, document("mine", "app", "x")));
    CHECK_OK(stage(&two, document("other", "app", "x")));
    for (unsigned i = 0; i < 3; i++)
        CHECK_OK(stage(&ci, numbered(i)));
    uint64_t version = record()->version;
    for (unsigned i = 3; i < 50; i++)
        CHECK_ERR(stage(&ci, numbered(i)), STAGED_OFTEN);
    CHECK(record()->version == version); /* who uses the key is not made to repeat himself */
    w.now_s += 60;
    for (unsigned i = 3; i < 6; i++)
        CHECK_OK(stage(&ci, numbered(i)));
    CHECK_ERR(stage(&ci, numbered(6)), STAGED_OFTEN);
    CHECK(waiting("platforms/ci") == 3 && waiting("platforms/two") == 1);
    CHECK(waiting("owner/me") == 1);
    CHECK_ERR(post(&owner, at(numbered(0), "/promote"), NULL), STAGED_NONE); /* pushed out */
    CHECK_OK(stage(&two, document("other2", "app", "x")));                   /* takes one of his */
    CHECK(waiting("platforms/ci") == 2 && waiting("platforms/two") == 2);
    for (unsigned i = 10; i < 22; i++) /* the last in the place of the first, which is old enough */
        CHECK_OK(stage(&owner, numbered(i)));
    CHECK_ERR(stage(&owner, numbered(22)), STAGED_OFTEN);
    CHECK(waiting("owner/me") == 12 && waiting("platforms/ci") == 2);
    comes_back();
    CHECK_OK(post(&owner, at(document("other", "app", "x"), "/promote"), NULL));
    world_close(&w);
}

/* Whatever it is called: also by one letter. */
TEST(a_platform_has_the_room_of_platforms)
{
    char hex[65], platform[160];
    struct staged s[STAGED_ALL];
    open_key(alone);
    pl_hex(hex, PL_ARR(ci.spki_sha256));
    snprintf(platform, sizeof(platform),
             ",\"platforms\":{\"p\":{\"kind\":\"key\",\"spki_sha256\":\"%s\"}}", hex);
    w.principals = platform;
    snprintf(path, sizeof(path), "%s", world_active(&w, 6, 40));
    for (unsigned i = 0; i < PL_STAGED_PLATFORMS + 2; i++) {
        w.now_s += 60;
        CHECK_OK(stage(&ci, numbered(i)));
    }
    struct pl_interval now = {w.now_s, w.now_s};
    CHECK(pl_staged_of(s, record(), now) == PL_STAGED_PLATFORMS);
    world_close(&w);
}

/* A platform that knows what is coming proposes it first, and later pushes out its own. */
TEST(no_platform_takes_the_place_of_somebody_elses_proposal)
{
    open_key(alone);
    const char *doc = document("v2", "app", "x");
    CHECK_OK(stage(&ci, doc));
    CHECK_OK(stage(&owner, doc));
    CHECK(waiting("owner/me") == 1 && waiting("platforms/ci") == 0);
    w.now_s += 60;
    for (unsigned i = 0; i < 4; i++)
        CHECK_OK(stage(&ci, numbered(i)));
    w.now_s += 60;
    CHECK_OK(stage(&ci, numbered(4)));
    comes_back();
    CHECK_OK(post(&owner, at(document("v2", "app", "x"), "/promote"), NULL));
    world_close(&w);
}

TEST(the_same_proposal_twice_is_one)
{
    open_key(alone);
    const char *doc = document("v2", "app", "x");
    CHECK_OK(stage(&owner, doc));
    uint64_t version = record()->version;
    size_t entries = w.entries;
    CHECK_OK(stage(&ci, doc));
    CHECK_OK(stage(&owner, doc));
    CHECK(record()->version == version && w.entries == entries);
    CHECK(waiting("owner/me") == 1 && waiting("platforms/ci") == 0);
    CHECK_ERR(stage(&manager, doc), DENIED);
    world_close(&w);
}

TEST(what_could_not_be_promoted_is_not_staged)
{
    open_key(alone);
    static const char broken[] = "{\"app\":\"app\",\"name\":\"v2\",\"profile\":{\"tee\":\"x\"},"
                                 "\"typ\":\"pleiad-staged-1\"}";
    CHECK_ERR(stage(&ci, document("v2", "nobody", "x")), POLICY_NAME);
    CHECK(strcmp(w.told.pointer, "/document/app") == 0 && strstr(w.detail, "nobody"));
    CHECK_ERR(stage(&ci, document("v1", "app", "x")), POLICY_TWICE); /* v1 stays what it is */
    CHECK(stage(&ci, document("a b", "app", "x")) != PL_OK);
    CHECK(stage(&ci, document("a\\\",\\\"b", "app", "x")) != PL_OK);
    CHECK(stage(&ci, broken) != PL_OK);
    CHECK(stage(&ci, "{}") != PL_OK);
    CHECK_ERR(stage(&manager, document("v2", "nobody", "x")), DENIED); /* and is told no more */
    CHECK(record()->staged_n == 0);
    const char *doc = document("v2", "app", "x");
    CHECK_OK(stage(&ci, doc));
    CHECK_OK(post(&owner, at(doc, "/promote"), NULL));
    CHECK_ERR(stage(&ci, doc), POLICY_SAME);
    CHECK_ERR(post(&owner, "/retire", "{\"profile\":\"v9\"}"), POLICY_NAME);
    world_close(&w);
}

/* This act on the key, about this document. */
static struct pl_act act_of(enum pl_op op, const char *doc)
{
    struct pl_act act = {.op = op, .policy_version = record()->policy_version};
    memcpy(act.vault_id, w.self.vault_id, 32);
    memcpy(act.handle, record()->handle, 16);
    memcpy(act.policy_sha256, pl_policy_sha256(record()->policy->policy), 32);
    CHECK_OK(pl_sha256_one(w.c, act.params.document_sha256, pl_span_str(doc)));
    return act;
}

/* A body with a statement of this act: what it makes of the policy is read by its signer. */
static const char *signed_body(enum pl_typ typ, enum pl_op op, const char *doc,
                               const struct pl_priv *signer)
{
    static char body[PL_STATEMENT_BYTES + 64];
    struct pl_policy *next = NULL;
    struct pl_act act = act_of(op, doc);
    w.was = record()->policy->policy;
    if (op == PL_OP_PROMOTE)
        CHECK_OK(pl_policy_promote(&next, w.c, w.was, pl_span_str(doc), NULL));
    if (op == PL_OP_RETIRE)
        CHECK_OK(pl_policy_retire(&next, w.c, w.was, doc, NULL));
    w.next = next;
    snprintf(body, sizeof(body), "{\"statements\":[%s]}",
             world_signed(&w, typ, &act, w.owner_spki, signer));
    w.was = w.next = NULL;
    pl_policy_free(next);
    return body;
}

TEST(a_promotion_is_of_the_document_that_was_agreed_to)
{
    open_key(with_it);
    char good[2048], bad[2048];
    snprintf(good, sizeof(good), "%s", document("v2", "app", "reviewed"));
    snprintf(bad, sizeof(bad), "%s", document("v2", "app", "exchanged"));
    CHECK_OK(stage(&ci, good));
    const char *body = signed_body(PL_TYP_APPROVAL, PL_OP_PROMOTE, good, &w.other);
    CHECK_ERR(post(&owner, at(good, "/promote"), NULL), DENIED); /* the owner alone is not enough */
    w.now_s += 60;
    CHECK_OK(stage(&ci, bad));
    CHECK_ERR(post(&owner, at(bad, "/promote"), body), STATEMENT_PARAMS);
    CHECK_OK(send(&owner, "DELETE", at(good, ""), NULL, NULL));
    CHECK_ERR(post(&owner, at(good, "/promote"), body), STAGED_NONE);
    CHECK_ERR(post(&new_build, "/export", NULL), DENIED);
    CHECK_OK(stage(&ci, good));
    CHECK_OK(post(&owner, at(good, "/promote"), body));
    CHECK_OK(post(&new_build, "/export", NULL));
    world_close(&w);
}

TEST(a_relay_adds_nothing_to_the_owners_request)
{
    open_key(alone);
    char good[2048], bad[2048], retire[PL_STATEMENT_BYTES + 128];
    struct pl_peer relay = ci;
    snprintf(good, sizeof(good), "%s", document("v2", "app", "x"));
    snprintf(bad, sizeof(bad), "%s", document("v3", "app", "x"));
    CHECK_OK(stage(&ci, good));
    CHECK_OK(stage(&ci, bad));
    const char *body = signed_body(PL_TYP_REQUEST, PL_OP_PROMOTE, good, &w.owner);
    CHECK_ERR(post(&relay, at(bad, "/promote"), body), STATEMENT_PARAMS);
    CHECK_ERR(world_call(&w, &relay, "DELETE", world_join(path, at(good, "")), body, NULL),
              STATEMENT_OP);
    CHECK_ERR(post(&relay, "/unfreeze", body), STATEMENT_OP);
    snprintf(retire, sizeof(retire), "{\"profile\":\"v1\",%s", body + 1);
    CHECK_ERR(post(&relay, "/retire", retire), STATEMENT_OP);
    CHECK_OK(post(&relay, at(good, "/promote"), body));
    CHECK_ERR(post(&relay, at(good, "/promote"), body), STATEMENT_TARGET); /* another version */
    body = signed_body(PL_TYP_REQUEST, PL_OP_RETIRE, "v1", &w.owner);
    snprintf(retire, sizeof(retire), "{\"profile\":\"v2\",%s", body + 1);
    CHECK_ERR(post(&relay, "/retire", retire), STATEMENT_PARAMS);
    CHECK(record()->policy_version == 2);
    snprintf(retire, sizeof(retire), "{\"profile\":\"v1\",%s", body + 1);
    CHECK_OK(post(&relay, "/retire", retire));
    CHECK_ERR(post(&old_build, "/export", NULL), DENIED);
    world_close(&w);
}

/* The same statement with another last letter of what its signer read. */
static const char *reworded(enum pl_op op, const char *doc, const char *members)
{
    static char body[PL_STATEMENT_BYTES + 4096];
    char *text = strchr(signed_body(PL_TYP_REQUEST, op, doc, NULL), '[') + 1;
    struct pl_wr out = pl_wr_fixed(body, sizeof(body));
    strstr(text, "\",\"exp\"")[-1] = '?';
    pl_wr_str(&out, members);
    pl_wr_str(&out, "\"statements\":[");
    CHECK_OK(pl_statement_sign(&out, w.c, pl_span(text, strlen(text) - strlen("]}")), &w.owner));
    pl_wr_bytes(&out, PL_LIT("]}\0"));
    return body;
}

TEST(who_signs_for_a_profile_has_read_what_happens)
{
    open_key(alone);
    char members[4096];
    const char *doc = document("v2", "app", "x");
    snprintf(members, sizeof(members), "{\"document\":%s,", doc);
    CHECK_ERR(post(&two, "/profiles", reworded(PL_OP_STAGE, doc, members)), STATEMENT_DISPLAY);
    CHECK_OK(stage(&ci, doc));
    CHECK_ERR(send(&two, "DELETE", at(doc, ""), reworded(PL_OP_REVOKE, doc, "{"), NULL),
              STATEMENT_DISPLAY);
    CHECK_ERR(post(&two, at(doc, "/promote"), reworded(PL_OP_PROMOTE, doc, "{")),
              STATEMENT_DISPLAY);
    CHECK_OK(post(&owner, at(doc, "/promote"), NULL));
    CHECK_ERR(post(&two, "/retire", reworded(PL_OP_RETIRE, "v1", "{\"profile\":\"v1\",")),
              STATEMENT_DISPLAY);
    world_close(&w);
}

/* Neither act makes another version of the policy, so the statements would fit again. */
TEST(a_signed_proposal_or_revocation_is_good_once)
{
    open_key(alone);
    static char proposal[PL_STATEMENT_BYTES + 4096];
    const char *doc = document("v2", "app", "x");
    snprintf(proposal, sizeof(proposal), "{\"document\":%s,%s", doc,
             signed_body(PL_TYP_REQUEST, PL_OP_STAGE, doc, &w.owner) + 1);
    const char *revocation = signed_body(PL_TYP_REQUEST, PL_OP_REVOKE, doc, &w.owner);
    CHECK_OK(stage(&owner, doc));
    CHECK_ERR(post(&two, "/profiles", proposal), STAGED_TWICE); /* not done, and not spent */
    CHECK_OK(send(&owner, "DELETE", at(doc, ""), NULL, NULL));
    CHECK_OK(post(&two, "/profiles", proposal));
    CHECK_OK(send(&two, "DELETE", at(doc, ""), revocation, NULL));
    CHECK_ERR(post(&two, "/profiles", proposal), STATEMENT_SPENT);
    CHECK_OK(stage(&ci, doc));
    CHECK_ERR(send(&two, "DELETE", at(doc, ""), revocation, NULL), STATEMENT_SPENT);
    world_close(&w);
}

/* Else it would be served once more between the two. */
TEST(a_frozen_key_loses_its_bad_build_before_it_serves_again)
{
    open_key(alone);
    const char *doc = document("v2", "app", "x");
    CHECK_OK(stage(&ci, doc));
    CHECK_OK(post(&owner, at(doc, "/promote"), NULL));
    doc = document("v3", "app", "x");
    CHECK_OK(stage(&ci, doc));
    CHECK_OK(post(&manager, "/freeze", NULL));
    CHECK_ERR(post(&owner, at(doc, "/promote"), NULL), STATE);
    const int64_t frozen_s = record()->changed_s;
    w.now_s += 60;
    CHECK_OK(send(&manager, "DELETE", at(doc, ""), NULL, NULL));
    CHECK(record()->changed_s == frozen_s); /* that voids no approval of his removal */
    CHECK_OK(post(&manager, "/retire", "{\"profile\":\"v1\"}"));
    CHECK(says("\"frozen\"") && record()->staged_n == 0);
    CHECK_ERR(post(&new_build, "/export", NULL), STATE);
    comes_back();
    CHECK_OK(post(&owner, "/unfreeze", NULL));
    CHECK_ERR(post(&old_build, "/export", NULL), DENIED);
    CHECK_OK(post(&new_build, "/export", NULL));
    world_close(&w);
}

TEST(a_locked_log_still_lets_a_profile_be_retired_or_dropped)
{
    open_key(alone);
    const char *doc = document("v2", "app", "x");
    CHECK_OK(stage(&ci, doc));
    w.room = PL_FAIL(LOG_LOCKED);
    CHECK_ERR(stage(&ci, document("v3", "app", "x")), LOG_LOCKED);
    doc = document("v2", "app", "x");
    CHECK_ERR(post(&owner, at(doc, "/promote"), NULL), LOG_LOCKED);
    CHECK_OK(send(&owner, "DELETE", at(doc, ""), NULL, NULL));
    CHECK(w.status == 202 && says("\"pending\":true") && record()->staged_n == 0);
    CHECK_OK(post(&manager, "/retire", "{\"profile\":\"v1\"}"));
    CHECK(w.status == 202);
    CHECK_ERR(post(&old_build, "/export", NULL), DENIED);
    w.room = PL_OK;
    world_close(&w);
}

TEST(an_idempotency_key_stands_for_one_profile)
{
    open_key(alone);
    char one[2048], other[2048];
    snprintf(one, sizeof(one), "%s", document("v2", "app", "x"));
    snprintf(other, sizeof(other), "%s", document("v3", "app", "x"));
    CHECK_OK(stage(&ci, one));
    CHECK_OK(stage(&ci, other));
    CHECK_OK(send(&owner, "POST", at(one, "/promote"), NULL, "once"));
    size_t entries = w.entries;
    CHECK_OK(send(&owner, "POST", at(one, "/promote"), NULL, "once"));
    CHECK(w.entries == entries && record()->policy_version == 2);
    CHECK_ERR(send(&owner, "POST", at(other, "/promote"), NULL, "once"), IDEMPOTENCY_OTHER);
    CHECK(waiting("platforms/ci") == 1);
    world_close(&w);
}

/* Somebody changes the policy between the review and what it led to. */
TEST(what_is_done_about_a_profile_is_meant_for_the_policy_that_was_seen)
{
    open_key(alone);
    const char *doc = document("v2", "app", "x");
    static const char *const bad[] = {NULL, "", "x", "2"};
    CHECK_OK(stage(&ci, doc));
    const struct {
        const char *method, *what, *body;
    } acts[] = {{"POST", at(doc, "/promote"), NULL},
                {"DELETE", at(doc, ""), NULL},
                {"POST", "/retire", "{\"profile\":\"v1\"}"}};
    for (size_t i = 0; i < 12; i++) {
        w.if_match = bad[i % 4];
        pl_err e = world_call(&w, &owner, acts[i / 4].method, world_join(path, acts[i / 4].what),
                              acts[i / 4].body, NULL);
        CHECK(pl_err_code(e) == (i % 4 == 3 ? PL_E_POLICY_VERSION : PL_E_IF_MATCH));
        CHECK(i % 4 < 3 || strstr(w.detail, "version is 1"));
        /* whoever may not do it learns no version */
        CHECK_ERR(world_call(&w, &ci, acts[i / 4].method, world_join(path, acts[i / 4].what),
                             acts[i / 4].body, NULL),
                  DENIED);
    }
    w.if_match = NULL;
    CHECK(record()->policy_version == 1 && waiting("platforms/ci") == 1);
    world_close(&w);
}

/* What "OPERATION" + more members, with the statements of a body, would get. */
static pl_err explain(const char *members, const char *body)
{
    static char text[PL_STATEMENT_BYTES + 256];
    snprintf(text, sizeof(text), "{%s%s%s", members, body ? "," : "}", body ? body + 1 : "");
    return post(&owner, "/policy/explain", text);
}

TEST(an_approval_of_a_profile_is_explained_as_it_would_be_used)
{
    open_key(with_it);
    char promote[160], doc[2048];
    snprintf(doc, sizeof(doc), "%s", document("v2", "app", "x"));
    CHECK_OK(stage(&ci, doc));
    snprintf(promote, sizeof(promote), "\"op\":\"promote\",\"id\":\"%.43s\"",
             at(doc, "") + strlen("/profiles/"));
    const char *body = signed_body(PL_TYP_APPROVAL, PL_OP_PROMOTE, doc, &w.other);
    CHECK_OK(explain("\"op\":\"promote\"", NULL)); /* who may at all */
    CHECK(says("\"code\":\"denied\"") && says("managers/it"));
    CHECK_ERR(explain("\"op\":\"promote\"", body), STATEMENT_PARAMS);
    CHECK_OK(explain(promote, NULL));
    CHECK(says("\"code\":\"denied\""));
    CHECK_OK(explain(promote, body));
    CHECK(says("\"code\":\"ok\"") && record()->policy_version == 1);
    CHECK_OK(post(&owner, at(doc, "/promote"), body)); /* it was not used up */
    CHECK_OK(explain(promote, NULL));
    CHECK(says("\"code\":\"denied\""));
    body = signed_body(PL_TYP_APPROVAL, PL_OP_RETIRE, "v1", &w.other);
    CHECK_OK(explain("\"op\":\"retire\",\"profile\":\"v1\"", body));
    CHECK(says("\"code\":\"ok\""));
    CHECK_OK(explain("\"op\":\"retire\",\"profile\":\"v9\"", NULL));
    CHECK(says("\"code\":\"policy-name\""));
    CHECK_ERR(explain("\"op\":\"freeze\",\"profile\":\"v1\"", NULL), JSON_VALUE);
    CHECK(record()->policy_version == 2);
    world_close(&w);
}

TEST(what_may_still_be_undone_is_shown_as_such)
{
    open_key(alone);
    CHECK_OK(post(&manager, "/retire", "{\"profile\":\"v1\"}"));
    CHECK_OK(send(&owner, "GET", "/policy", NULL, NULL));
    CHECK(says("\"pending\":false") && !says("mrenclave"));
    w.undoable = true;
    CHECK_OK(send(&owner, "GET", "/policy", NULL, NULL));
    CHECK(says("\"pending\":true"));
    w.undoable = false;
    w.room = PL_FAIL(LOG_LOCKED); /* in memory only, whatever comes behind it */
    CHECK_OK(post(&manager, "/freeze", NULL));
    w.room = PL_OK;
    CHECK_OK(send(&owner, "GET", "/policy", NULL, NULL));
    CHECK(says("\"pending\":true"));
    world_close(&w);
}

TEST(paths_of_profiles_are_exact)
{
    open_key(alone);
    const char *doc = document("v2", "app", "x");
    CHECK_OK(stage(&ci, doc));
    CHECK_ERR(world_call(&w, &owner, "DELETE", world_join(path, "//"), NULL, NULL), NO_ROUTE);
    CHECK_ERR(post(&owner, "//promote", NULL), NO_ROUTE);
    CHECK_ERR(post(&owner, "/profiles/x/promote", NULL), PATH_HANDLE);
    CHECK_ERR(post(&owner, "/profiles//promote", NULL), PATH_HANDLE);
    CHECK_ERR(post(&owner, at(doc, "/promote/"), NULL), NO_ROUTE);
    CHECK_ERR(post(&owner, at(doc, "/export"), NULL), NO_ROUTE);
    CHECK_ERR(post(&owner, at(doc, ""), NULL), METHOD);
    CHECK(record()->policy_version == 1 && record()->staged_n > 0);
    world_close(&w);
}

TEST(a_key_without_proposals_pays_nothing_for_them)
{
    open_key(alone);
    const char *doc = document("v2", "app", "x");
    CHECK(record()->staged_n == 0 && record()->sealed_n == 40 + PL_GCM_TAG_BYTES);
    CHECK_OK(stage(&ci, doc));
    CHECK(record()->staged_n > strlen(doc));
    CHECK_OK(send(&owner, "DELETE", at(doc, ""), NULL, NULL));
    CHECK(record()->staged_n == 0);
    CHECK_OK(post(&old_build, "/export", NULL));
    world_close(&w);
}

TEST_MAIN()
