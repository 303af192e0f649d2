/* What Transit keeps of a key from Vault, and what it later retires and deletes. */
#include "rows.h"

#include "daemons/agent/transit/transit.h"

#include <unistd.h>

static uint32_t retired_below;
static const char *deleted, *undeletable;

static pl_err note_deletion(const char *what)
{
    PL_REQUIRE(strcmp(what, undeletable) != 0, DENIED);
    deleted = rows_text("%s %s", deleted, what);
    return PL_OK;
}

#define agent_call(out, client, key, call, n) \
    (retired_below = (call)->options->min_version, agent_call(out, client, key, call, n))
#define agent_key_delete_copies(client, key) note_deletion("copies")
#define agent_key_delete(client, key) note_deletion((key)->name)
#define agent_key_free_name(client, key) note_deletion("name")
#include "daemons/agent/transit/keys.c" // NOLINT(bugprone-suspicious-include)

static struct agent_config config = {
    .rule = {{0, "*", true}}, .rules = 1, .hsm.folder = "/nonexistent"};
static const struct agent agent = {.config = &config};
static const char *key_name;
static enum transit_op use;
static uint32_t oldest_at_vaults;

static void start(const char *type_name, const char *settings)
{
    config.rule[0].user = geteuid();
    doubles_reset();
    rows_reset_date();
    const struct pl_type_row *type = NULL;
    FUZZ_CHECK(transit_type_find(&type, type_name) == PL_OK);
    key_name = type->word;
    if (settings)
        doubles_put_file(rows_text("%s.transit", key_name), pl_span_str(rows_json(settings)));
}

/* Whether the route succeeds, and its response has the expected members. */
static bool gives(pl_err (*route)(struct transit_exchange *x), const char *body,
                  const char *expected)
{
    struct agent_client c = {.agent = &agent, .user = geteuid()};
    json_auto_t *parsed = rows_parse(body), *members = rows_parse(expected);
    struct transit_exchange x = {.client = &c, .prefix = "", .request.body = parsed};
    x.request.op = route == transit_create ? TRANSIT_CREATE : use;
    x.request.operation = "use";
    bool same = transit_name_key(&x, key_name) == PL_OK && route(&x) == PL_OK;
    for (void *it = json_object_iter(members); it; it = json_object_iter_next(members, it))
        same &= json_equal(json_object_iter_value(it),
                           json_object_get(x.data, json_object_iter_key(it)));
    transit_end_exclusion(&x);
    transit_settings_free(&x.settings);
    transit_after_response();
    json_decref(x.data);
    return same;
}

#define VERSION(created) \
    "{'key':'AAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAA=','creation_time':" #created "}"
#define BACKUP \
    "{'policy':{'type':0,'latest_version':3,'keys':{'3':" VERSION(300) "}}," \
    "'archived_keys':{'keys':[{}," VERSION(100) "," VERSION(200) "]}}"
#define GENERATED "'4':1767225600"

static bool restores(const char *patch)
{
    json_auto_t *text = transit_encode(pl_span_str(rows_patched(BACKUP, patch)), 0, false);
    start("aes256-gcm96", NULL);
    return gives(transit_restore, rows_text("{'backup':'%s'}", json_string_value(text)), "{}");
}

TEST(a_key_from_vault_keeps_its_dates_and_each_of_its_settings)
{
    static const char plain[] =
        "{'keys':{'1':100,'2':200,'3':300," GENERATED "},'latest_version':4,'derived':false,"
        "'deletion_allowed':false,'min_decryption_version':1,'min_encryption_version':0,"
        "'auto_rotate_period':0}";
    static const struct {
        const char *name, *difference;
    } rows[] = {
        {"{}", "{}"},
        {"{'policy':{'keys':{'3':{'creation_time':0}}}}", "{'keys':{'3':2000000000}}"},
        {"{'policy':{'deletion_allowed':true}}", "{'deletion_allowed':true}"},
        {"{'policy':{'derived':true,'kdf':1}}", "{'derived':true}"},
        {"{'policy':{'min_encryption_version':1}}", "{'min_encryption_version':1}"},
        {"{'policy':{'min_decryption_version':2}}",
         "{'min_decryption_version':2,'keys':{'1':null}}"},
        {"{'policy':{'min_decryption_version':3}}",
         "{'min_decryption_version':3,'keys':{'1':null,'2':null}}"},
        {"{'policy':{'auto_rotate_period':3600000000000}}", "{'auto_rotate_period':3600}"},
        {"{'policy':{'min_available_version':1},"
         "'archived_keys':{'keys':[" VERSION(100) "," VERSION(200) "]}}",
         "{}"},
        {"{'policy':{'min_available_version':2},'archived_keys':{'keys':[" VERSION(200) "]}}",
         "{'keys':{'1':null}}"},
    };
    for (EACH_ROW(row, rows)) {
        CHECK_ROW(row, restores(row->name));
        CHECK_ROW(row, gives(transit_read, "{}", rows_patched(plain, row->difference)));
    }
    CHECK(!restores("{'policy':{'derived':true,'kdf':0}}"));
    CHECK(!restores("{'policy':{'convergent_encryption':true}}"));
    CHECK(!restores("{'policy':{'version_template':'v{{version}}:'}}"));
    CHECK(!restores("{'policy':{'latest_version':4}}"));
    CHECK(!restores("{'policy':{'min_available_version':4}}"));
}

TEST(a_retirement_counts_the_versions_from_vault_and_keeps_the_other_changes)
{
    static const struct {
        uint32_t asked, at_vaults, shown; /* the doubles always describe version 1 */
    } rows[] = {{0, 1, 1}, {1, 1, 1}, {2, 1, 2}, {3, 1, 3}, {4, 1, 4}, {5, 2, 4}};
    for (EACH_ROW(row, rows)) {
        CHECK(restores("{'policy':{'deletion_allowed':true,'min_decryption_version':2}}"));
        retired_below = 0;
#define CONFIGURATION "{'min_decryption_version':%u,'deletion_allowed':false}"
        CHECK(gives(transit_configure, rows_text(CONFIGURATION, row->asked), "{}"));
        CHECK(retired_below == row->at_vaults);
        CHECK(gives(transit_configure, "{'min_encryption_version':4}", "{}"));
        CHECK(!gives(transit_configure, "{'min_encryption_version':5}", "{}"));
        CHECK(gives(transit_read, "{}", rows_text(CONFIGURATION, row->shown)));
    }
}

TEST(a_new_key_keeps_any_single_setting_and_replaces_no_restored_versions)
{
    static const char *const settings[] = {"{'derived':true}", "{'deletion_allowed':true}",
                                           "{'min_encryption_version':1}",
                                           "{'auto_rotate_period':3600}"};
    for (EACH_ROW(setting, settings)) {
        start("aes256-gcm96", NULL);
        CHECK_NAMED(*setting, gives(transit_create, *setting, *setting));
    }
    start("aes256-gcm96", "{'deletion_allowed':true}");
    CHECK(gives(transit_create, "{}", "{'deletion_allowed':false}"));
    start("aes256-gcm96", "{'older':[null]}");
    CHECK(!gives(transit_create, "{}", "{}"));
    start("aes256-gcm96", "{'unfinished':'00'}");
    CHECK(!gives(transit_create, "{}", "{}") && !gives(transit_read, "{}", "{}"));
}

TEST(a_deletion_takes_every_part_and_frees_the_name_last)
{
    static const struct {
        const char *name, *deleted; /* the name is of the step that fails */
    } rows[] = {{"", " copies ed25519.1 ed25519.4 ed25519.h1 ed25519.h3 name"},
                {"copies", ""},
                {"ed25519.4", " copies ed25519.1"},
                {"ed25519.h3", " copies ed25519.1 ed25519.4 ed25519.h1"}};
    for (EACH_ROW(row, rows)) {
        start("ed25519", "{'deletion_allowed':true,'hmac':['ed25519.h1',null,'ed25519.h3'],"
                         "'older':[{'key':'ed25519.1'},null,{'key':'gone'},{'key':'ed25519.4'}]}");
        deleted = "";
        undeletable = row->name;
        CHECK_ROW(row, gives(transit_delete, "{}", "{}") == !*row->name);
        CHECK_ROW(row, strcmp(deleted, row->deleted) == 0);
    }
}

static pl_err use_open_key(struct transit_exchange *x)
{
    struct agent_key *key PL_CLEANUP(agent_key_put) = NULL;
    PL_TRY(transit_key_open(&key, x));
    key->oldest = oldest_at_vaults;
    return transit_use_key(x, key);
}

TEST(each_lower_bound_of_versions_applies_on_its_own)
{
    static const struct {
        const char *name;
        uint32_t oldest_at_vaults;
        const char *signs, *macs; /* the versions that are accepted; 0 is the default */
    } rows[] = {
        {"{}", 0, "012345", "0123"},
        {"{}", 1, "012345", "0123"},
        {"{}", 2, "01235", "0123"},
        {"{'min_encryption_version':2}", 0, "02345", "023"},
        {"{'min_encryption_version':5}", 0, "05", "03"},
        {"{'min_decryption_version':2}", 0, "02345", "023"},
        {"{'min_decryption_version':4}", 0, "045", "03"},
    };
    static const char restored[] =
        "{'older':[{'key':'ed25519'},{'key':'ed25519'},{'key':'ed25519'}],"
        "'hmac':['hmac_sha256','hmac_sha256','hmac_sha256']}";
    for (EACH_ROW(row, rows))
        for (int version = '0'; version <= '5'; version++) {
            start("ed25519", rows_patched(restored, row->name));
            const char *body = rows_text("{'input':'AA==','key_version':%c}", version);
            oldest_at_vaults = row->oldest_at_vaults;
            use = TRANSIT_SIGN;
            CHECK_ROW(row, gives(use_open_key, body, "{}") == !!strchr(row->signs, version));
            use = TRANSIT_HMAC;
            CHECK_ROW(row, gives(use_open_key, body, "{}") == !!strchr(row->macs, version));
        }
}

TEST(only_retirement_and_absence_keep_a_version_from_verifying)
{
    static const struct {
        const char *name;
        uint32_t oldest_at_vaults;
        const char *signatures, *macs; /* the versions that are accepted */
    } rows[] = {
        {"{}", 1, "12345", "123"},
        {"{}", 2, "1235", "123"},
        {"{'min_encryption_version':5}", 1, "12345", "123"},
        {"{'min_decryption_version':1}", 1, "12345", "123"},
        {"{'min_decryption_version':2}", 1, "2345", "23"},
        {"{'min_decryption_version':3}", 1, "345", "3"},
        {"{'min_decryption_version':4}", 1, "45", "3"},
        {"{'hmac':['hmac_sha256',null,'hmac_sha256']}", 1, "12345", "13"},
        {"{'older':[{'key':'ed25519'},null,{'key':'ed25519'}]}", 1, "1345", "123"},
    };
    static const char restored[] =
        "{'older':[{'key':'ed25519'},{'key':'ed25519'},{'key':'ed25519'}],"
        "'hmac':['hmac_sha256','hmac_sha256','hmac_sha256']}";
    use = TRANSIT_VERIFY;
    for (EACH_ROW(row, rows))
        for (int version = '1'; version <= '5'; version++) {
            start("ed25519", rows_patched(restored, row->name));
            oldest_at_vaults = row->oldest_at_vaults;
            const char *body =
                rows_text("{'input':'AA==','signature':'vault:v%c:%085dA=='}", version, 0);
            CHECK_ROW(row, gives(use_open_key, body, "{}") == !!strchr(row->signatures, version));
            body = rows_text("{'input':'AA==','hmac':'vault:v%c:%042dA='}", version, 0);
            CHECK_ROW(row, gives(use_open_key, body, "{}") == !!strchr(row->macs, version));
        }
}

static pl_err meet_retirement(struct transit_exchange *x)
{
    PL_REQUIRE(pl_err_code(use_open_key(x)) == PL_E_KEY_VERSION_RETIRED, STATE);
    return PL_OK;
}

TEST(a_retired_version_neither_decrypts_nor_rewraps)
{
    static const enum transit_op uses[] = {TRANSIT_DECRYPT, TRANSIT_REWRAP};
    for (EACH_ROW(op, uses))
        for (unsigned oldest = 1; oldest <= 5; oldest++)
            for (unsigned version = 1; version <= 5; version++) {
                CHECK(restores("{}"));
                CHECK(gives(transit_configure, rows_text("{'min_decryption_version':%u}", oldest),
                            "{}"));
                use = *op;
                oldest_at_vaults = retired_below;
                const char *body = rows_text("{'ciphertext':'vault:v%u:%0128d'}", version, 0);
                CHECK_NAMED(rows_text("version %u from %u", version, oldest),
                            gives(meet_retirement, body, "{}") == (version < oldest));
            }
}
