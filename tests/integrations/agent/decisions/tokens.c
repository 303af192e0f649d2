/* When a token ends at an agent that follows a team. The team is a double. */
#include "rows.h"

#include "client/holds/holds.h"
#include "client/identity/signing_key.h"
#include "client/logins/logins.h"
#include "client/team/documents.h"
#include "daemons/agent/auth/logins.c" // NOLINT(bugprone-suspicious-include)

#define DIGEST "'000000000000000000000000000000000000000000000000000000000000000"
#define ISSUER "'issuer':'https://i','jwks_url':'https://i'"
#define JWK(kid) "[{'kty':'OKP','crv':'Ed25519','kid':'" kid "','x':'11qYAYKxCrfVS_7TyWQHOg7hcvPapiMlrwIaaPcHURo'}]"
#define DOCUMENT                                                                                   \
    "{'pleiad_logins':2,'agents':'agents','policies':{"                                            \
    "'p':[{'keys':['*'],'operations':['sign']}],'q':[{'keys':['b'],'operations':['deny']}]},"      \
    "'mounts':{'jwt':{'type':'jwt'," ISSUER ",'roles':{"                                           \
    "'r':{'audience':'us','claims':{'a':['x']},'policies':['p','q']}}},"                           \
    "'pod':{'type':'kubernetes','issuer':'https://i','keys':" JWK("a") ",'roles':{"                \
    "'r':{'audience':'us','service_accounts':['a/b'],'policies':['p']}}},"                         \
    "'app':{'type':'approle','roles':{'r':{'role_id':'id','policies':['p'],"                       \
    "'secret_ids':[{'name':'a/b','sha256':" DIGEST "0'}]}}}}}"
#define ROLE(patch) "{'roles':{'r':" patch "}}"

enum { SELF, SECOND, THIRD, SPARE, MEMBERS, TOKEN_SIZE = 1024 };

static struct {
    struct pl_team team;
    struct pl_hold_set holds;
    struct pl_roster roster;
    struct pl_roster_member member[MEMBERS];
    struct pl_api_team_member listed[MEMBERS];
    struct pl_priv priv[MEMBERS];
    struct pl_signing_key key[MEMBERS];
    bool is_outside[MEMBERS], is_suspended[MEMBERS], lacks_holds;
    char documents[4096];
    int64_t opening_ms;
} w;

static const struct agent_config main_config = {.logins = "main"};
static struct agent agent = {.config = &main_config, .token = "the-token-of-the-listener"};

#pragma GCC diagnostic push
#pragma GCC diagnostic ignored "-Wunused-parameter"
// NOLINTBEGIN(misc-unused-parameters): a double has the parameters of what it replaces
FUZZ_DOUBLE(pl_err, pl_team_open, (struct pl_team * *out, struct pl_app *app, const char *folder))
{
    rows_wait_ms(w.opening_ms);
    *out = &w.team;
    return PL_OK;
}

FUZZ_DOUBLE(void, pl_team_close, (struct pl_team * team)) {}

FUZZ_DOUBLE(pl_err, pl_team_read_holds, (const struct pl_team *team))
{
    return w.lacks_holds ? PL_FAIL(ROSTER_UNCONFIRMED) : PL_OK;
}

FUZZ_DOUBLE(const struct pl_roster *, pl_anchor_roster, (const struct pl_anchor *a))
{
    return &w.roster;
}

FUZZ_DOUBLE(struct pl_span, pl_roster_logins, (const struct pl_roster *r))
{
    return pl_span_str(w.documents);
}

FUZZ_DOUBLE(const struct pl_roster_member *, pl_roster_by_key,
            (const struct pl_roster *r, const uint8_t *digest))
{
    return &w.member[*digest];
}

FUZZ_DOUBLE(bool, pl_roster_in_group,
            (const struct pl_roster *r, const struct pl_roster_member *who, struct pl_span group))
{
    return !pl_span_is(group, "agents") || !w.is_outside[who - w.member];
}

FUZZ_DOUBLE(const struct pl_hold *, pl_hold_set_suspension,
            (const struct pl_hold_set *set, const char *member))
{
    static const struct pl_hold hold;
    return w.is_suspended[*member - '0'] ? &hold : NULL;
}

FUZZ_DOUBLE(const char *, pl_hold_describe,
            (const char *out, const struct pl_hold *hold, const struct pl_roster *r))
{
    return "it is suspended";
}
// NOLINTEND(misc-unused-parameters)
#pragma GCC diagnostic pop

static void approve(const char *patch)
{
    snprintf(w.documents, sizeof(w.documents), "{\"main\":%s}", rows_patched(DOCUMENT, patch));
}

static void start(void)
{
    static const char *const names[MEMBERS] = {"0", "1", "2", "3"};
    struct pl_crypto *c PL_CLEANUP(pl_crypto_cleanup) = NULL;
    CHECK_OK(pl_crypto_new(&c));
    replace(NULL);
    memset(&w, 0, sizeof(w));
    for (size_t i = 0; i < MEMBERS; i++) {
        struct pl_pub pub;
        w.priv[i] = (struct pl_priv){PL_PUB_ED25519, {(uint8_t)i}};
        CHECK_OK(pl_priv_public(c, &pub, &w.priv[i]));
        w.key[i].locked.base = (void *)&w.priv[i];
        w.key[i].sha256[0] = (uint8_t)i;
        w.member[i].name = names[i];
        w.listed[i].has_key = true;
        w.listed[i].key = pl_span(w.key[i].spki, pl_pub_to_spki(w.key[i].spki, &pub));
    }
    w.is_outside[SPARE] = true;
    w.roster = (struct pl_roster){.m.members = {.v = w.listed, .n = MEMBERS}, .member = w.member};
    w.team = (struct pl_team){.info = {.confirmed = true, .serial = 5}, .holds = &w.holds};
    follower.config = &main_config;
    follower.key = &w.key[SELF];
    follower.serial = 0;
    approve("{}");
    rows_reset_date();
    CHECK_OK(check_roster());
}

static void wait_following(int64_t s)
{
    rows_wait_s(s);
    CHECK_OK(check_roster());
}

/* Has this member sign a token of the mount's role, or without a mount a child of `token`. */
static void issue(char token[static TOKEN_SIZE], size_t member, const char *mount, uint32_t ttl_s)
{
    struct pl_hsm_result *result PL_CLEANUP(pl_result_cleanup) = NULL;
    struct login_token t = {.role = "r", .subject = "a/b", .expires_s = INT64_MAX};
    struct pl_logins *l = NULL;
    snprintf(t.mount, sizeof(t.mount), "%s", mount ? mount : "");
    NEED(CHECK_OK(pl_logins_open(&l, &w.team, "main", &w.key[member])));
    if (CHECK_OK(mount ? pl_login_issue(&result, l, &t, ttl_s)
                       : pl_logins_child(l, token, ttl_s, &result)))
        snprintf(token, TOKEN_SIZE, "%s", (const char *)pl_hsm_result_bytes(result, NULL));
    pl_logins_close(l);
}

static pl_err present_as(struct agent_client c, const char *token)
{
    c.agent = &agent;
    const pl_err e = agent_authenticate(&c, token);
    json_decref(c.peer);
    json_decref(c.token);
    return e;
}

static pl_err present(const char *token)
{
    return present_as((struct agent_client){.socket = AGENT_TCP}, token);
}

static bool ends_after(const char *token, int64_t s)
{
    wait_following(s - 1);
    const pl_err before = present(token);
    wait_following(1);
    return before == PL_OK && pl_err_code(present(token)) == PL_E_DENIED;
}

TEST(a_verified_token_ends_at_its_expiry)
{
    char token[TOKEN_SIZE] = "";
    start();
    issue(token, SECOND, "jwt", 100);
    CHECK(ends_after(token, 100));
    issue(token, SECOND, "jwt", 100);
    issue(token, SELF, NULL, 101);
    CHECK(ends_after(token, 100));
    issue(token, SECOND, "jwt", 86400 + 300);
    CHECK_OK(present(token));
    issue(token, SECOND, "jwt", 86400 + 301);
    CHECK_ERR(present(token), DENIED);
}

TEST(the_cache_knows_only_the_whole_token)
{
    char token[TOKEN_SIZE] = "";
    start();
    issue(token, SECOND, "jwt", 100);
    CHECK_OK(present(token));
    char *in_signature = token + strlen(token) - 9;
    *in_signature = *in_signature == 'A' ? 'B' : 'A';
    CHECK_ERR(present(token), DENIED);
}

TEST(a_token_ends_with_any_agent_in_its_line)
{
    enum { REMOVED, REPLACED, SUSPENDED, PROMOTED, CHANGES };
    static const size_t lines[][3] = {{SECOND, SECOND, SECOND},
                                      {SECOND, SELF, SELF},
                                      {SECOND, THIRD, SELF},
                                      {THIRD, SECOND, SELF},
                                      {SELF, THIRD, SECOND}};
    for (int change = 0; change < CHANGES; change++)
        for (size_t i = 0; i < sizeof(lines) / sizeof(*lines); i++) {
            char token[TOKEN_SIZE] = "", kept[TOKEN_SIZE] = "";
            start();
            issue(kept, THIRD, "jwt", 100);
            for (size_t k = 0; k < 3; k++)
                issue(token, lines[i][k], k ? NULL : "jwt", 100);
            CHECK_OK(present(token));
            w.is_outside[SECOND] = change == REMOVED || change == REPLACED;
            w.is_outside[SPARE] = change != REPLACED;
            w.is_suspended[SECOND] = change == SUSPENDED;
            w.member[SECOND].admin_bit = change == PROMOTED;
            CHECK_OK(check_roster());
            CHECK_NAMED_CODE(rows_text("change %d, line %zu", change, i), present(token),
                             PL_E_DENIED);
            CHECK_OK(present(kept));
        }
}

TEST(a_token_ends_when_a_condition_of_its_login_changes)
{
    static const struct {
        const char *mount, *patch;
        bool lasts;
    } rows[] = {
        {"jwt", ROLE("{'ttl':5,'policies':['q']}"), true},
        {"jwt", "null", false},
        {"jwt", ROLE("null"), false},
        {"jwt", "{'issuer':'https://j'}", false},
        {"jwt", "{'jwks_url':'https://j'}", false},
        {"jwt", "{'ca':'-----BEGIN CERTIFICATE-----'}", false},
        {"jwt", ROLE("{'audience':'we'}"), false},
        {"jwt", ROLE("{'claims':{'a':['y']}}"), false},
        {"pod", "{'keys':" JWK("b") "}", false},
        {"pod", ROLE("{'service_accounts':['a/c']}"), false},
        {"app", ROLE("{'role_id':'id2'}"), false},
        {"app", ROLE("{'secret_ids':[]}"), false},
        {"app", ROLE("{'secret_ids':[{'name':'a/b','sha256':" DIGEST "1'}]}"), false},
        {"app",
         ROLE("{'secret_ids':[{'name':'a','sha256':" DIGEST "1'},{'name':'a/b','sha256':" DIGEST
              "0'}]}"),
         true},
    };
    for (EACH_ROW(row, rows)) {
        char token[TOKEN_SIZE] = "";
        start();
        issue(token, SECOND, row->mount, 100);
        CHECK_OK(present(token));
        approve(rows_text("{'mounts':{'%s':%s}}", row->mount, row->patch));
        CHECK_OK(check_roster());
        CHECK_NAMED_CODE(row->patch, present(token), row->lasts ? PL_E_OK : PL_E_DENIED);
    }
}

static bool may_sign(const char *token, const char *key)
{
    json_auto_t *about = NULL;
    return CHECK_OK(agent_token_check(&about, token)) &&
           agent_permits(
               &(struct agent_client){.agent = &agent, .peer = about, .operation = "sign"}, key,
               false);
}

TEST(a_token_has_all_present_policies_of_its_role)
{
    char token[TOKEN_SIZE] = "";
    start();
    issue(token, SECOND, "jwt", 100);
    CHECK(may_sign(token, "a") && !may_sign(token, "b"));
    approve("{'policies':{'q':[{'keys':['a'],'operations':['deny']}]}}");
    CHECK_OK(check_roster());
    CHECK(!may_sign(token, "a") && may_sign(token, "b"));
    w.team.info.id[31] = w.roster.team[31] = 1;
    CHECK_OK(check_roster());
    CHECK_ERR(present(token), DENIED);
}

TEST(tokens_last_a_minute_without_a_confirmed_roster)
{
    enum { UNCONFIRMED, OLDER, WITHOUT_HOLDS, TROUBLES };
    for (int trouble = 0; trouble < TROUBLES; trouble++) {
        char token[TOKEN_SIZE] = "";
        start();
        issue(token, SECOND, "jwt", 100);
        w.team.info.confirmed = trouble != UNCONFIRMED;
        w.team.info.serial -= trouble == OLDER;
        w.lacks_holds = trouble == WITHOUT_HOLDS;
        rows_wait_ms(59999);
        CHECK_ERR(check_roster(), ROSTER_UNCONFIRMED);
        CHECK_OK(present(token));
        rows_wait_ms(1);
        CHECK_ERR(present(token), ROSTER_UNCONFIRMED);
    }
}

TEST(that_minute_begins_when_the_vaults_are_asked)
{
    start();
    rows_wait_s(5);
    w.opening_ms = 59999;
    CHECK(check_roster() == PL_OK && agent_logins_are_confirmed());
    rows_wait_ms(1);
    CHECK(!agent_logins_are_confirmed());
}

TEST(tokens_end_at_once_without_the_document_or_the_agents_membership)
{
    for (int is_removed = 0; is_removed < 2; is_removed++) {
        char token[TOKEN_SIZE] = "";
        start();
        issue(token, SECOND, "jwt", 100);
        if (is_removed)
            w.is_outside[SELF] = true;
        else
            snprintf(w.documents, sizeof(w.documents), "{}");
        CHECK(check_roster() != PL_OK);
        CHECK_ERR(present(token), ROSTER_UNCONFIRMED);
    }
}

/* A child of the client's static credential. */
static const char *child_of(struct agent_client c, const char *request)
{
    json_auto_t *body = rows_parse(request), *lease = NULL;
    c.agent = &agent;
    if (!CHECK_OK(auth_create(&lease, &c, "", body)))
        return "";
    return rows_text("%s", json_string_value(json_object_get(lease, "client_token")));
}

TEST(a_child_has_the_shortest_lifetime_that_was_asked_for)
{
    static const struct {
        const char *request;
        int64_t lifetime_s;
    } rows[] = {{"{}", 3600},
                {"{'ttl':'2d'}", 86400},
                {"{'ttl':'2m','lease':'1h'}", 120},
                {"{'ttl':'1h','explicit_max_ttl':9}", 9},
                {"{'ttl':'3h','lease':'2h'}", 7200}};
    start();
    for (EACH_ROW(row, rows))
        CHECK_NAMED(row->request,
                    ends_after(child_of((struct agent_client){.socket = AGENT_TCP}, row->request),
                               row->lifetime_s));
}

TEST(a_child_needs_what_its_parent_needs)
{
    json_auto_t *certified = rows_parse("{'name':'a','certificate':'a'}");
    json_auto_t *removed = rows_parse("{'name':'a','token_sha256':" DIGEST "0'}");
    const struct agent_client local = {.socket = AGENT_TRANSIT, .user = 10};
    start();
    const char *child = child_of(local, "{}");
    CHECK_OK(present_as(local, child));
    CHECK_ERR(present_as((struct agent_client){.socket = AGENT_TRANSIT, .user = 1}, child), DENIED);
    CHECK_ERR(present_as((struct agent_client){.socket = AGENT_TRANSIT, .user = 100}, child),
              DENIED);
    CHECK_ERR(present_as((struct agent_client){.socket = AGENT_TCP, .user = 10}, child), DENIED);
    CHECK_ERR(
        present(child_of((struct agent_client){.socket = AGENT_TCP, .peer = certified}, "{}")),
        DENIED);
    CHECK_ERR(present(child_of((struct agent_client){.socket = AGENT_TCP, .peer = removed}, "{}")),
              DENIED);
    child = child_of((struct agent_client){.socket = AGENT_TCP}, "{}");
    CHECK_OK(present(child));
    agent.token[0] = 'T';
    CHECK_ERR(present(child), DENIED);
    agent.token[0] = 't';
}

TEST(a_static_token_must_be_exact_and_long_enough)
{
    static const char *const wrong[] = {"", "the-token-of-the-listene", "the-token-of-the-listeneR",
                                        "the-token-of-the-listener2"};
    char digest[AGENT_TOKEN_DIGITS + 1];
    CHECK_OK(present(agent.token));
    for (EACH_ROW(token, wrong))
        CHECK_NAMED_CODE(*token, present(*token), PL_E_DENIED);
    agent.token[0] = '\0';
    CHECK_ERR(present(""), DENIED);
    agent.token[0] = 't';
    CHECK(agent_token_digest(digest, "0123456789abcdef") &&
          !agent_token_digest(digest, "0123456789abcde"));
}
