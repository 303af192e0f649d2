/* Which keys and paths the options, the file of clients and the rules of a role give. */
#include "rows.h"

enum { READER = 1, MANAGER, STRANGER };

static const struct agent_config config = {
    .hsm.folder = "/nonexistent",
    .rule = {{READER, "web, web-*,kv/web/*", false},
             {MANAGER, "*", false},
             {MANAGER, "app-?,kv/app/*", true}},
    .rules = 3,
    .mount = {{"kv", 2, "", 2}, {"old", 3, "", 1}, {"a/b", 3, "b-", 0}, {"a", 1, "a-", 0}},
    .mounts = 4};
static const struct agent agent = {.config = &config};

TEST(a_local_user_has_the_keys_of_their_own_options)
{
    static const struct {
        const char *name;
        uid_t user;
        bool uses, manages;
    } rows[] = {
        {"web", READER, true, false},    {"web-1", READER, true, false},
        {"web1", READER, false, false},  {"we", READER, false, false},
        {"WEB", READER, false, false},   {"app-1", READER, false, false},
        {"app-1", MANAGER, true, true},  {"app-12", MANAGER, true, false},
        {"web", STRANGER, false, false}, {"web", 0, false, false},
    };
    for (EACH_ROW(row, rows)) {
        const struct agent_client c = {.agent = &agent, .user = row->user};
        CHECK_NAMED(row->name, agent_permits(&c, row->name, false) == row->uses);
        CHECK_NAMED(row->name, agent_permits(&c, row->name, true) == row->manages);
        CHECK(agent_permits(&c, NULL, false) == (c.user == READER || c.user == MANAGER));
    }
}

TEST(a_local_users_pattern_for_keys_gives_no_secret)
{
    const struct agent_client c = {.agent = &agent, .user = MANAGER};
    CHECK(agent_permits_path(&c, "kv/app/db", "read"));
    CHECK(!agent_permits_path(&c, "kv/web/db", "read"));
}

#define PATHS(pattern, operations) "{'paths':['" pattern "'],'operations':[" operations "]},"
#define KEYS(pattern, operations)  "{'keys':['" pattern "'],'operations':[" operations "]},"

/* The client's user has every key, which must not matter. */
static bool permits(unsigned version, const char *rules, const char *operation, const char *name)
{
    json_auto_t *peer = rows_parse(
        rows_text("{'version':%u,'subject':'prod/shop','allow':[%s{}]}", version, rules));
    const struct agent_client c = {
        .agent = &agent, .user = MANAGER, .peer = peer, .operation = operation};
    if (strchr(name, '/'))
        return agent_permits_path(&c, name, operation);
    return agent_permits(&c, name, false);
}

struct rule_row {
    const char *rules, *operation, *allowed, *refused;
};

static void check_rules(unsigned version, const struct rule_row *row)
{
    if (row->allowed)
        CHECK_NAMED(row->rules, permits(version, row->rules, row->operation, row->allowed));
    if (row->refused)
        CHECK_NAMED(row->rules, !permits(version, row->rules, row->operation, row->refused));
}

TEST(one_rule_must_have_both_the_name_and_the_operation)
{
    static const struct rule_row rows[] = {
        {KEYS("a", "'sign'") KEYS("b", "'verify'"), "sign", "a", "b"},
        {KEYS("a", "'sign'") KEYS("b", "'verify'"), "verify", "b", "a"},
        {KEYS("a','b", "'sign','verify'"), "verify", "b", "bb"},
        {KEYS("ab*", "'sign'"), "sign", "ab", "a"},
        {KEYS("*", "'read'"), "read", "a", "kv/app/a"},
        {PATHS("*", "'read'"), "read", "kv/a", "a"},
        {PATHS("kv/a", "'read'") PATHS("kv/b", "'write'"), "read", "kv/a", "kv/b"},
        {PATHS("kv/a", "'read'") PATHS("kv/b", "'write'"), "write", "kv/b", "kv/a"},
        {PATHS("kv/a','kv/b", "'list','read'"), "read", "kv/b", "kv/b/c"},
        {PATHS("kv/a", "'read'"), "read", "kv/a", "kv/A"},
        {PATHS("kv/a/*", "'read'"), "read", "kv/a/b/c", "kv/ab"},
        {PATHS("kv/a, kv/b", "'read'"), "read", "kv/a, kv/b", "kv/b"},
    };
    for (EACH_ROW(row, rows))
        for (unsigned version = 0; version <= 2; version++)
            check_rules(version, row);
}

TEST(version_2_follows_denials_templates_and_routes)
{
    static const struct rule_row rows[] = {
        {PATHS("kv/+/db", "'read'"), "read", "kv/a/db", "kv/a/b/db"},
        {PATHS("kv/+/db", "'read'"), "read", NULL, "kv//db"},
        {PATHS("kv/{{service_account_namespace}}/*", "'read'"), "read", "kv/prod/a", "kv/shop/a"},
        {PATHS("kv/{{service_account_name}}/*", "'read'"), "read", "kv/shop/a", "kv/prod/a"},
        /* No rule overrides a denial, wherever that is. */
        {PATHS("kv/a*", "'deny'") PATHS("kv/a','kv/b", "'read'"), "read", "kv/b", "kv/a"},
        {PATHS("kv/a','kv/b", "'read'") PATHS("kv/c','kv/a*", "'deny'"), "read", "kv/b", "kv/a"},
        {KEYS("a*", "'deny'") KEYS("a','b", "'sign'"), "sign", "b", "a"},
        {KEYS("a','b", "'sign'") KEYS("a*", "'deny'"), "sign", "b", "a"},
        {KEYS("*", "'sign'"), "sign", "a", "a.vault-v1-00"},
        /* Rules with one pattern add up. */
        {PATHS("kv/*", "'read'") PATHS("kv/*", "'write'"), "read", "kv/a", NULL},
        /* A folder is looked up with and without its slash. */
        {PATHS("kv/a/+", "'list'"), "list", "kv/a/", "kv/b/"},
        {PATHS("kv/*", "'list'") PATHS("kv/a", "'deny'"), "list", "kv/b/", "kv/a/"},
        {PATHS("kv/*", "'list'") PATHS("kv/a/", "'deny'"), "list", "kv/b/", "kv/a/"},
        {PATHS("kv/*", "'list'") PATHS("kv/a", "'destroy'"), "list", "kv/b/", "kv/a/"},
        {PATHS("kv/*", "'list'") PATHS("kv/a/", "'destroy'"), "list", "kv/b/", "kv/a/"},
        /* Only an exact rule reaches a mount's settings. */
        {PATHS("kv/", "'configure'"), "configure", "kv/", "kv/a"},
        {PATHS("kv/*", "'configure'"), "configure", "kv/a", "kv/"},
        {PATHS("kv/", "'list'"), "configure", NULL, "kv/"},
        {PATHS("kv/", "'configure'") PATHS("kv/*", "'deny'"), "configure", NULL, "kv/"},
    };
    for (EACH_ROW(row, rows))
        check_rules(2, row);
}

/* Checks both orders of the rules. The operations are those of the two patterns. */
static void check_pair(const char *field, const char *const patterns[2], const char *narrow,
                       const char *wide, const char *name, bool is_overridden)
{
    const char *first = rows_text("{'%s':['%s'],'operations':['%s']},", field, patterns[0], narrow);
    const char *second = rows_text("{'%s':['%s'],'operations':['%s']},", field, patterns[1], wide);
    const char *const orders[] = {rows_text("%s%s", first, second),
                                  rows_text("%s%s", second, first)};
    for (EACH_ROW(rules, orders))
        CHECK_NAMED(*rules, permits(2, *rules, narrow, name) &&
                                permits(2, *rules, wide, name) == !is_overridden);
}

TEST(the_most_specific_pattern_decides)
{
    static const char *const rows[][2] = {
        {"kv/a/b/c", "kv/a/b/c*"}, {"kv/a/*", "kv/+/b/c"},    {"kv/+/+/c", "kv/+/b/c*"},
        {"kv/+/*", "kv/+/+/c*"},   {"kv/+/b/c*", "kv/+/b/*"}, {"kv/+/b/+", "kv/+/+/c"},
    };
    for (size_t i = 0; i < sizeof(rows) / sizeof(*rows); i++)
        check_pair("paths", rows[i], "read", "write", "kv/a/b/c", true);
}

TEST(only_rules_for_the_same_route_compete)
{
    static const struct {
        const char *name;
        unsigned route;
    } of_paths[] = {{"read", 1}, {"write", 1},     {"delete", 1},
                    {"list", 2}, {"configure", 2}, {"destroy", 2}},
      of_keys[] = {{"read", 1}, {"create", 1}, {"delete", 1}, {"sign", 2}, {"rotate", 3}};
    static const char *const paths[] = {"+/a", "*"}, *const keys[] = {"a", "*"};
    for (EACH_ROW(a, of_paths))
        for (EACH_ROW(b, of_paths)) {
            check_pair("paths", paths, a->name, b->name, "kv/a", a != b && a->route == b->route);
            check_pair("paths", paths, a->name, b->name, "old/a", a != b);
        }
    for (EACH_ROW(a, of_keys))
        for (EACH_ROW(b, of_keys))
            check_pair("keys", keys, a->name, b->name, "a", a != b && a->route == b->route);
}

TEST(only_a_kubernetes_name_fills_a_template)
{
    static const char *const subjects[] = {"a-1/b.c", "a",   "/b",   "a/",  "a/b/c", "*/b",
                                           "a/b*",    "+/b", "../b", "a/.", "A/b"};
    json_auto_t *mount = rows_parse("{'type':'kubernetes'}");
    for (EACH_ROW(subject, subjects)) {
        json_auto_t *token = json_pack("{ss}", "subject", *subject);
        CHECK_NAMED_CODE(*subject, agent_rules_check_subject(token, mount),
                         subject == subjects ? PL_E_OK : PL_E_DENIED);
    }
}

TEST(a_path_belongs_to_the_innermost_mount_of_its_namespace)
{
    const struct agent_client c = {.agent = &agent};
    CHECK(agent_mount_of(&c, "", "a/b/keys") == &config.mount[2]);
    CHECK(agent_mount_of(&c, "", "a/bc/keys") == &config.mount[3]);
    CHECK(agent_mount_of(&c, "a/", "b/keys") == &config.mount[2]);
    CHECK(!agent_mount_of(&c, "c/", "b/keys") && !agent_mount_of(&c, "a/", "kv/data/a"));
    CHECK(!agent_mount_of(&c, "", "kv2/data/a"));
    CHECK(agent_mounts_overlap(&config.mount[2], &config.mount[3]));
    CHECK(agent_mounts_overlap(&config.mount[3], &config.mount[2]));
}

TEST(a_mount_hides_no_built_in_path)
{
    static const char *const texts[] = {"/a/b/=c-", "/",    "sys",  "/auth/a",
                                        "a b",      "a=b/", "a=b*", "a=.b"};
    for (EACH_ROW(text, texts))
        CHECK_NAMED(*text, agent_mount_parse(&(struct agent_mount){0}, *text) == (text == texts));
    CHECK(!agent_mount_parse(&(struct agent_mount){.kv_version = 2}, "a=b"));
}

TEST(a_file_of_clients_with_a_mistake_is_refused)
{
    static const char *const patches[] = {
        "{}",
        "{'certificate':'a'}",
        "{'token_sha256':null}",
        "{'token_sha256':'00'}",
        "{'token_sha256':null,'certificate':'b'}",
        "{'deny':[]}",
        "{'allow':null}",
        "{'allow':[" KEYS("a", "'sign'") "{'keys':['a']}]}",
        "{'allow':[{'keys':[],'operations':['sign']}]}",
        "{'allow':[{'keys':['a',1],'operations':['sign']}]}",
        "{'allow':[{'keys':['a'],'operations':['sign','deny']}]}",
        "{'allow':[{'keys':['a'],'operations':['*']}]}",
        "{'allow':[{'keys':['a'],'operations':['write']}]}",
        "{'allow':[{'keys':['a'],'operations':['sign'],'except':['b']}]}",
        "{'allow':[{'keys':['a'],'paths':['a'],'operations':['read']}]}",
    };
    for (EACH_ROW(patch, patches)) {
        const char *client =
            rows_patched(rows_text("{'token_sha256':'%064d','allow':[]}", 0), *patch);
        const char *file =
            rows_text("{'clients':{'a':%s,'b':{'certificate':'b','allow':[]}}}", client);
        doubles_put_file("clients", pl_span_str(rows_json(file)));
        CHECK_NAMED_CODE(*patch, agent_peers_load("/clients"),
                         patch == patches ? PL_E_OK : PL_E_JSON_VALUE);
    }
    agent_peers_forget();
}

static pl_err check_use(struct agent_key *key, enum agent_socket socket, enum pl_hsm_op op)
{
    return agent_key_check_use(&(struct agent_client){.agent = &agent, .socket = socket}, key, op);
}

static void restrict_key(const char *attributes)
{
    doubles_put_file("a.labels", pl_span_str(rows_patched("{'labels2':['a']}", attributes)));
    rows_wait_s(1);
}

TEST(the_attributes_of_pkcs11_apply_at_every_socket_within_a_second)
{
    static const struct {
        const char *word;
        enum pl_hsm_op op;
    } uses[] = {{"sign", PL_HSM_SIGN},         {"sign", PL_HSM_MAC},     {"verify", PL_HSM_VERIFY},
                {"verify", PL_HSM_MAC_VERIFY}, {"encrypt", PL_HSM_WRAP}, {"decrypt", PL_HSM_UNWRAP},
                {"derive", PL_HSM_AGREE}};
    struct agent_key key = {.name = "a"};
    for (enum agent_socket socket = 0; socket < AGENT_SOCKETS; socket++)
        for (EACH_ROW(use, uses)) {
            for (EACH_ROW(forbidden, uses)) {
                restrict_key(rows_text("{'forbidden':['copy','%s','modify']}", forbidden->word));
                CHECK_NAMED_CODE(use->word, check_use(&key, socket, use->op),
                                 strcmp(use->word, forbidden->word) == 0 ? PL_E_DENIED : PL_E_OK);
            }
            restrict_key("{'mechanisms':[1]}");
            CHECK_NAMED_CODE(use->word, check_use(&key, socket, use->op),
                             socket == AGENT_NATIVE ? PL_E_OK : PL_E_DENIED);
        }
    restrict_key("{'forbidden':['unknown']}");
    for (int attempt = 0; attempt < 2; attempt++)
        CHECK_ERR(check_use(&key, AGENT_NATIVE, PL_HSM_SIGN), FILE_IO);
}
