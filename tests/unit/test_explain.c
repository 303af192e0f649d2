/* What a vault tells of its decisions, and to whom. */
#include "vault_world.h"
#include "vault/internal.h"

#include <stdio.h>
#include <string.h>

static struct world w;

/* A manager, and rules that name him alone. */
static const char *under_a_boss(void)
{
    w.principals = ",\"managers\":{\"boss\":{\"kind\":\"key\",\"spki_sha256\":"
                   "\"3333333333333333333333333333333333333333333333333333333333333333\"}}";
    w.rules =
        ",{\"id\":\"secret-rule\",\"allow\":[\"export\",\"describe\"],\"to\":["
        "\"managers/boss\"]},{\"id\":\"late\",\"deny\":[\"mac\"],\"to\":[\"*\"]},"
        "{\"id\":\"two\",\"allow\":[\"audit\"],\"to\":[\"apps/app\"],\"when\":{\"approvals\":{"
        "\"of\":[\"managers/boss\"],\"at_least\":1,\"fresh_for\":\"10m\"}}}";
    return world_active(&w, 5, 40);
}

static pl_err explain(const struct pl_peer *who, const char *path, const char *op)
{
    static char body[128];
    snprintf(body, sizeof(body), "{\"op\":\"%s\"}", op);
    return world_call(&w, who, "POST", world_join(path, "/policy/explain"), body, NULL);
}

static struct pl_api_explained heard;

/* Does an explanation read, and does it hold this text? */
static bool says(struct pl_span text, const char *what)
{
    static uint8_t mem[1 << 18];
    struct pl_arena scratch = pl_arena(mem, sizeof(mem));
    struct pl_api_in in = {.body = text, .scratch = &scratch};
    return CHECK_OK(pl_api_read_explained(&heard, &in)) &&
           memmem(text.p, text.n, what, strlen(what)) != NULL;
}

static struct pl_span told(void) { return pl_wr_span(&w.body); }

TEST(the_owner_is_told_all_and_others_what_names_them)
{
    world_open(&w);
    const char *path = under_a_boss();
    struct pl_peer owner = world_peer(&w, &w.owner, NULL);
    struct pl_peer app = world_peer(&w, &w.app, &w.app_claims);
    CHECK_OK(explain(&owner, path, "export"));
    CHECK(says(told(), "secret-rule") && says(told(), "\"code\":\"denied\""));
    CHECK(says(told(), "apps/app may export"));
    CHECK_OK(explain(&app, path, "export"));
    CHECK(says(told(), "apps/app may export") && says(told(), "\"code\":\"ok\""));
    CHECK(!says(told(), "boss") && !says(told(), "secret-rule"));
    CHECK_OK(explain(&app, path, "delete")); /* who may delete is not for an app to know */
    CHECK(says(told(), "\"code\":\"denied\"") && heard.reasons.n == 0);
    CHECK_OK(explain(&app, path, "audit")); /* but who can help it is */
    CHECK(says(told(), "managers/boss") && says(told(), "\"next\":\"get their approval"));
    CHECK_OK(explain(&app, path, "mac")); /* and what holds for everybody */
    CHECK(says(told(), "late") && heard.reasons.n == 1);
    world_close(&w);
}

TEST(who_else_may_is_told_to_nobody_who_may_not_see_the_policy)
{
    static char principals[512];
    char it[65];
    world_open(&w);
    pl_hex(it, PL_ARR(w.other_spki));
    snprintf(principals, sizeof(principals),
             ",\"managers\":{\"boss\":{\"kind\":\"key\",\"spki_sha256\":"
             "\"3333333333333333333333333333333333333333333333333333333333333333\"},"
             "\"it\":{\"kind\":\"key\",\"spki_sha256\":\"%s\"}}",
             it);
    w.principals = principals;
    w.rules = "],\"mutability\":{\"operations\":{\"by\":[\"owner/*\"]},\"narrow\":{\"by\":[\"owner/"
              "*\",\"managers/*\"]}},\"quotas\":[";
    const char *path = world_active(&w, 5, 40);
    struct pl_peer owner = world_peer(&w, &w.owner, NULL), manager = world_peer(&w, &w.other, NULL);
    CHECK_OK(explain(&owner, path, "freeze"));
    CHECK(says(told(), "`narrow`: managers/boss, managers/it or owner/me"));
    CHECK_OK(explain(&manager, path, "freeze"));
    CHECK(says(told(), "`narrow`: managers/it") && !says(told(), "boss") && !says(told(), "owner"));
    w.principals = w.rules = NULL;
    world_close(&w);
}

TEST(an_explanation_does_nothing)
{
    world_open(&w);
    const char *path = under_a_boss();
    struct pl_peer owner = world_peer(&w, &w.owner, NULL);
    struct pl_peer app = world_peer(&w, &w.app, &w.app_claims);
    CHECK_OK(explain(&owner, path, "freeze"));
    CHECK(says(told(), "\"code\":\"ok\""));
    CHECK(w.entry[w.entries - 1].kind == PL_ENTRY_READ_POLICY); /* a look, and logged as one */
    CHECK_OK(world_call(&w, &app, "POST", world_join(path, "/export"), NULL, NULL));
    CHECK_OK(world_call(&w, &owner, "POST", world_join(path, "/freeze"), NULL, NULL));
    CHECK_OK(explain(&app, path, "export"));
    CHECK(says(told(), "\"code\":\"state\"")); /* the policy says yes, the key no */
    CHECK_OK(explain(&owner, path, "unfreeze"));
    CHECK_ERR(world_call(&w, &app, "POST", world_join(path, "/export"), NULL, NULL), STATE);
    world_close(&w);
}

TEST(a_statement_that_was_explained_is_not_spent)
{
    static char body[16 * 1024];
    world_open(&w);
    const char *path = world_active(&w, 5, 40);
    struct pl_peer other = world_peer(&w, &w.other, NULL);
    struct pl_act act = world_act(&w, path, PL_OP_FREEZE, 5);
    const char *carriers = world_statements(world_request(&w, &act, w.other_spki));
    snprintf(body, sizeof(body), "{\"op\":\"freeze\",\"statements\":%s}", carriers);
    for (int i = 0; i < 2; i++) {
        CHECK_OK(world_call(&w, &other, "POST", world_join(path, "/policy/explain"), body, NULL));
        CHECK(says(told(), "\"code\":\"ok\""));
    }
    snprintf(body, sizeof(body), "{\"statements\":%s}", carriers);
    CHECK_OK(world_call(&w, &other, "POST", world_join(path, "/freeze"), body, NULL));
    CHECK_ERR(world_call(&w, &other, "POST", world_join(path, "/freeze"), body, NULL),
              STATEMENT_SPENT);
    world_close(&w);
}

TEST(a_change_is_explained_as_it_would_be_made)
{
    static char body[16 * 1024], same[8 * 1024];
    world_open(&w);
    const char *path = under_a_boss();
    struct pl_peer owner = world_peer(&w, &w.owner, NULL);
    snprintf(same, sizeof(same), "%s", world_policy(&w, 5));
    w.rules = NULL;
    snprintf(body, sizeof(body), "{\"op\":\"update_policy\",\"policy\":%s}", world_policy(&w, 5));
    w.if_match = "1";
    CHECK_OK(world_call(&w, &owner, "POST", world_join(path, "/policy/explain"), body, NULL));
    CHECK(says(told(), "`operations`: owner/me") && says(told(), "\"code\":\"ok\""));
    snprintf(body, sizeof(body), "{\"op\":\"update_policy\",\"policy\":%s}", same);
    CHECK_ERR(world_call(&w, &owner, "POST", world_join(path, "/policy/explain"), body, NULL),
              POLICY_SAME); /* nothing of the first was done */
    w.if_match = NULL;
    world_close(&w);
}

/* The policy may be read with an approval; this one was given for an export. */
TEST(an_approval_of_one_act_shows_nothing_of_the_policy)
{
    static char body[16 * 1024], principals[256];
    char other[65];
    world_open(&w);
    pl_hex(other, PL_ARR(w.other_spki));
    snprintf(principals, sizeof(principals),
             ",\"managers\":{\"boss\":{\"kind\":\"key\",\"spki_sha256\":\"%s\"}}", other);
    w.principals = principals;
    w.rules = ",{\"id\":\"secret-rule\",\"allow\":[\"export\"],\"to\":[\"managers/boss\"]},"
              "{\"id\":\"peek\",\"allow\":[\"read_policy\"],\"to\":[\"apps/app\"],\"when\":{"
              "\"approvals\":{\"of\":[\"managers/boss\"],\"at_least\":1,\"fresh_for\":\"10m\"}}}";
    const char *path = world_active(&w, 5, 40);
    struct pl_peer app = world_peer(&w, &w.app, &w.app_claims);
    struct pl_act act = world_act(&w, path, PL_OP_EXPORT, 5);
    const char *carrier = world_signed(&w, PL_TYP_APPROVAL, &act, w.app_spki, &w.other);
    snprintf(body, sizeof(body), "{\"op\":\"export\",\"statements\":%s}",
             world_statements(carrier));
    CHECK_OK(world_call(&w, &app, "POST", world_join(path, "/policy/explain"), body, NULL));
    CHECK(says(told(), "apps/app may export") && !says(told(), "secret-rule"));
    w.principals = w.rules = NULL;
    world_close(&w);
}

TEST(only_operations_on_a_key_are_explained)
{
    static const char *const no[] = {"create", "import", "exprot", "update_policy"};
    world_open(&w);
    const char *path = world_active(&w, 5, 40);
    struct pl_peer owner = world_peer(&w, &w.owner, NULL);
    for (size_t i = 0; i < 4; i++) {
        CHECK_ERR(explain(&owner, path, no[i]), JSON_VALUE);
        CHECK(strcmp(w.told.pointer, "/op") == 0);
    }
    world_close(&w);
}

TEST(a_refusal_says_what_to_do)
{
    world_open(&w);
    const char *path = under_a_boss();
    struct pl_peer owner = world_peer(&w, &w.owner, NULL);
    struct pl_peer app = world_peer(&w, &w.app, &w.app_claims);
    CHECK_ERR(world_call(&w, &owner, "POST", world_join(path, "/export"), NULL, NULL), DENIED);
    CHECK(strcmp(w.told.detail, "apps/app may export; connect as one of these principals") == 0);
    CHECK(says(w.told.trace, "\"op\":\"export\"") && says(w.told.trace, "secret-rule"));
    CHECK_ERR(world_call(&w, &app, "GET", path, NULL, NULL), DENIED);
    CHECK(strcmp(w.told.detail,
                 "no rule of the policy lets you describe; ask an owner of the key") == 0);
    CHECK(says(w.told.trace, "\"code\":\"denied\"") && !says(w.told.trace, "boss"));
    world_close(&w);
}

/* Whatever a stranger wants to have explained, he is told the same, there or not. */
TEST(a_stranger_has_nothing_explained)
{
    world_open(&w);
    const char *path = under_a_boss();
    struct pl_peer strangers[] = {world_peer(&w, &w.other, NULL), world_peer(&w, NULL, NULL),
                                  world_peer(&w, &w.other, &w.changed_claims)};
    unsigned asked = 0;
    for (unsigned op = 1; op < PL_OP_COUNT; op++)
        for (size_t s = 0; s < 3; s++) {
            const char *word = pl_op_row((enum pl_op)op)->word;
            if (pl_op_row((enum pl_op)op)->event == PL_EVENT_CREATE || op == PL_OP_UPDATE_POLICY)
                continue;
            size_t before = w.entries;
            CHECK_ERR(explain(&strangers[s], path, word), DENIED);
            struct pl_told here = w.told;
            if (!CHECK(here.code == PL_E_DENIED && here.hidden && here.trace.n == 0))
                continue; /* what was told has other parts then */
            CHECK_ERR(explain(&strangers[s], "/v1/keys/AAAAAAAAAAAAAAAAAAAAAA", word), DENIED);
            CHECK(w.told.code == PL_E_DENIED && w.told.hidden && w.told.trace.n == 0);
            CHECK(!*w.told.detail && !*w.told.pointer && w.entries == before);
            CHECK(!*here.detail && !*here.pointer);
            asked++;
        }
    CHECK(asked > 60);
    world_close(&w);
}

/* He is a stranger, and an approval is missing: who may give it is for the owner to read. */
TEST(a_refused_request_shows_its_courier_nothing_of_the_policy)
{
    static char body[16 * 1024], handle[64];
    world_open(&w);
    w.principals = ",\"managers\":{\"boss\":{\"kind\":\"key\",\"spki_sha256\":"
                   "\"3333333333333333333333333333333333333333333333333333333333333333\"}}";
    w.rules = "],\"mutability\":{\"profiles\":{\"by\":[\"owner/*\"]},\"operations\":{\"by\":["
              "\"owner/*\"]},\"lifecycle_acts\":{\"by\":[\"owner/*\"],\"approvals\":{\"of\":["
              "\"managers/boss\"],\"at_least\":1,\"fresh_for\":\"10m\"}}},\"quotas\":[";
    snprintf(handle, sizeof(handle), "%s", world_active(&w, 5, 40));
    struct pl_peer owner = world_peer(&w, &w.owner, NULL), courier = world_peer(&w, &w.other, NULL);
    CHECK_ERR(world_call(&w, &owner, "DELETE", handle, NULL, NULL), DENIED);
    CHECK(memmem(w.told.trace.p, w.told.trace.n, "boss", 4) && strstr(w.told.detail, "boss"));
    struct pl_act act = world_act(&w, handle, PL_OP_DELETE, 5);
    snprintf(body, sizeof(body), "{\"statements\":%s}",
             world_statements(world_request(&w, &act, w.owner_spki)));
    CHECK_ERR(world_call(&w, &courier, "DELETE", handle, body, NULL), DENIED);
    CHECK(w.told.trace.n == 0 && *w.told.detail == 0);
    uint8_t id[PL_HANDLE_BYTES];
    CHECK_OK(pl_unb64u_exact(id, sizeof(id), pl_span_str(handle + strlen("/v1/keys/"))));
    w.was = w.next = pl_vault_find(w.vault, id)->policy->policy;
    act = world_act(&w, handle, PL_OP_RETIRE,
                    5); /* of a profile that the policy cannot do without, as its owner reads */
    CHECK_OK(pl_sha256_one(w.c, act.params.document_sha256, PL_LIT("v1")));
    snprintf(body, sizeof(body), "{\"profile\":\"v1\",\"statements\":%s}",
             world_statements(world_request(&w, &act, w.owner_spki)));
    w.was = w.next = NULL;
    pl_err e = world_call(&w, &courier, "POST", world_join(handle, "/retire"), body, NULL);
    CHECK(e != PL_OK && *w.told.pointer == 0 && *w.told.detail == 0);
    w.principals = w.rules = NULL;
    world_close(&w);
}

TEST_MAIN()
