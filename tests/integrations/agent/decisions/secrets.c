/* The right that each route of KV needs, and which values a request keeps, hides or drops. */
#include "rows.h"

static bool is_mount_foreign;
#define pl_kv_beside_is_foreign(entry) (is_mount_foreign || pl_kv_beside_is_foreign(entry))
#include "daemons/agent/kv/data.c" // NOLINT(bugprone-suspicious-include)

static typeof(pl_kv_change_beside) change_after_rival;
#define pl_kv_change_beside change_after_rival
#include "daemons/agent/kv/secret.c" // NOLINT(bugprone-suspicious-include)
#undef pl_kv_change_beside
#include "daemons/agent/kv/kv.c" // NOLINT(bugprone-suspicious-include)

#include <unistd.h>

enum { READER = 61001, MANAGER };

static struct agent_config config = {.rule = {{0, "*/*", true},
                                              {READER, "kv/,kv/a*,old/a*", false},
                                              {MANAGER, "kv/,kv/a*,old/a*", true}},
                                     .rules = 3,
                                     .mount = {{"kv", 2, "", 2}, {"old", 3, "", 1}},
                                     .mounts = 2,
                                     .kv_policy = {"{}", 2}};
static const struct agent agent = {.config = &config};

static char last_response[4096];

static unsigned status_for(struct agent_client c, const char *method, const char *path,
                           const char *body)
{
    const struct transit_http http = {.method = method,
                                      .path = rows_text("/v1/%s", path),
                                      .token = "",
                                      .content_type = "application/merge-patch+json",
                                      .body = pl_span_str(rows_json(body))};
    c.agent = c.agent ? c.agent : &agent;
    struct transit_response r = transit_respond(&c, &http);
    (void)snprintf(last_response, sizeof(last_response), "%.*s", (int)r.text.n,
                   r.text.n ? (const char *)r.text.p : "");
    json_decref(r.body);
    pl_wr_free(&r.text);
    return r.status ? r.status : 200;
}

static unsigned status_of(const char *method, const char *path, const char *body)
{
    return status_for((struct agent_client){.user = geteuid()}, method, path, body);
}

static void start(void)
{
    config.rule[0].user = geteuid();
    doubles_reset();
    rows_reset_date();
}

/* ---- Rights ---------------------------------------------------------------------------------- */

enum { READ = 1, LIST = 2, WRITE = 4, DELETE = 8, DESTROY = 16, CONFIGURE = 32, ALL = 63 };

static unsigned needed_by(const struct route *route)
{
    static const struct {
        const char *route;
        unsigned rights;
    } rows[] = {
        {"GET", READ},
        {"PUT", WRITE},
        {"DELETE", DELETE},
        {"LIST", LIST},
        {"GET/data", READ},
        {"PUT/data", WRITE},
        {"PATCH/data", WRITE},
        {"DELETE/data", DELETE},
        {"GET/subkeys", READ},
        {"PUT/delete", DELETE},
        {"PUT/undelete", DELETE},
        {"PUT/destroy", DESTROY},
        {"LIST/metadata", LIST},
        {"GET/metadata", LIST},
        {"PUT/metadata", CONFIGURE},
        {"PATCH/metadata", CONFIGURE},
        {"DELETE/metadata", DESTROY},
        {"GET/restore", LIST},
        {"PUT/restore", WRITE | DELETE | DESTROY | CONFIGURE},
        {"GET/config", LIST},
        {"PUT/config", CONFIGURE},
    };
    const char *name = rows_text("%s%s", route->method, route->segment);
    for (EACH_ROW(row, rows))
        if (strcmp(row->route, name) == 0)
            return row->rights;
    CHECK_NAMED(name, false);
    return ALL;
}

static json_t *peer_with(unsigned rights, int version)
{
    static const char *const words[] = {"read", "list", "write", "delete", "destroy", "configure"};
    json_t *operations = json_array();
    for (EACH_ROW(word, words))
        if (rights & 1U << (word - words))
            json_array_append_new(operations, json_string(*word));
    return json_pack("{ss si s[{s[sss] so}]}", "name", "a", "version", version, "allow", "paths",
                     "kv/", "kv/a*", "old/a*", "operations", operations);
}

static void check_route(const struct route *route, struct agent_client c, unsigned rights)
{
    const char *base = rows_text("%s%s", route->version == 2 ? "kv" : "old", route->segment);
    const char *what = rows_text("%s %s with the rights %#x", route->method, base, rights);
    const char *path = is_config(route) ? base : rows_text("%s/a", base);
    const bool lacks = needed_by(route) & ~rights;
    CHECK_NAMED(what, (status_for(c, route->method, path, "{}") == 403) == lacks);
    if (is_config(route))
        return;
    CHECK_NAMED(what, status_for(c, route->method, rows_text("%s/b", base), "{}") == 403);
    CHECK_NAMED(what, status_for(c, route->method, rows_text("%s/a/../b", base), "{}") == 400);
}

TEST(each_route_of_kv_needs_its_own_rights)
{
    start();
    for (EACH_ROW(route, routes)) {
        check_route(route, (struct agent_client){.user = READER}, READ | LIST);
        check_route(route, (struct agent_client){.user = MANAGER}, ALL);
        for (unsigned right = 1; right < ALL; right *= 2)
            for (int version = 1; version <= 2; version++) {
                json_auto_t *only = peer_with(right, version),
                            *others = peer_with(ALL - right, version);
                check_route(route, (struct agent_client){.user = geteuid(), .peer = only}, right);
                check_route(route, (struct agent_client){.user = geteuid(), .peer = others},
                            ALL - right);
            }
    }
}

/* ---- Versions -------------------------------------------------------------------------------- */

static void write_versions(unsigned n)
{
    for (unsigned i = 0; i < n; i++) {
        rows_wait_ms(1);
        CHECK(status_of("PUT", "kv/data/a", "{'data':{'a':1}}") == 200);
    }
}

/* Each letter stands for a version of the path, from the first: `r` if it is readable, `h` if its
 * value is hidden but stored, and `-` if the value is gone. */
static bool has_versions(const char *path, const char *letters)
{
    struct agent_session *session PL_CLEANUP(agent_session_put) = agent_session_get();
    struct kv_secret s PL_CLEANUP(kv_secret_free) = {0};
    struct pl_kv_entry *entry PL_CLEANUP(pl_kv_entry_cleanup) = NULL;
    bool same =
        kv_secret_read(&s, &entry, &(struct kv_exchange){.store = session->kv}, path) == PL_OK;
    for (uint32_t i = 0; same && letters[i]; i++) {
        struct pl_hsm_result *value PL_CLEANUP(pl_result_cleanup) = NULL;
        same = (pl_kv_value(&value, entry, i + 1) == PL_OK) == (letters[i] != '-') &&
               kv_version_is_readable(kv_version_find(&s, i + 1)) == (letters[i] == 'r');
    }
    return same && s.current <= strlen(letters);
}

TEST(a_request_affects_only_the_versions_that_it_names)
{
    static const struct {
        const char *method, *path, *body;
        unsigned status;
        const char *versions;
    } steps[] = {
        {"DELETE", "kv/data/a", "{'versions':[1]}", 400, "rrrrr"},
        {"DELETE", "kv/metadata/a", "{'version':1}", 400, "rrrrr"},
        {"PUT", "kv/destroy/a", "{'versions':[]}", 400, "rrrrr"},
        {"PUT", "kv/destroy/a", "{'versions':[1.5]}", 400, "rrrrr"},
        {"PUT", "kv/destroy/a", "{'versions':'4294967297'}", 400, "rrrrr"},
        {"PUT", "kv/destroy/a", "{'versions':[0,6]}", 204, "rrrrr"},
        {"PUT", "kv/data/a", "{'data':{},'options':{'cas':0}}", 400, "rrrrr"},
        {"PUT", "kv/data/a", "{'data':{},'options':{'cas':4}}", 400, "rrrrr"},
        {"PUT", "kv/data/a", "{'data':{},'options':{'cas':6}}", 400, "rrrrr"},
        {"PATCH", "kv/data/a", "{'data':{},'options':{'cas':4}}", 400, "rrrrr"},
        {"DELETE", "kv/data/a", "{}", 204, "rrrrh"},
        {"GET", "kv/data/a", "{}", 404, "rrrrh"},
        {"GET", "kv/subkeys/a", "{}", 404, "rrrrh"},
        {"PATCH", "kv/data/a", "{'data':{}}", 404, "rrrrh"},
        {"PUT", "kv/delete/a", "{'versions':[1,2]}", 204, "hhrrh"},
        {"PUT", "kv/destroy/a", "{'versions':'2, 4'}", 204, "h-r-h"},
        {"PUT", "kv/undelete/a", "{'versions':[2,4,5]}", 204, "h-r-r"},
        {"PUT", "kv/metadata/a", "{'cas_required':true}", 204, "h-r-r"},
        {"PUT", "kv/data/a", "{'data':{}}", 400, "h-r-r"},
        {"PUT", "kv/data/a", "{'data':{},'options':{'cas':5}}", 200, "h-r-rr"},
        {"DELETE", "kv/metadata/a", "{}", 204, "------"},
        {"PUT", "kv/config", "{'cas_required':true}", 204, "-"},
        {"PUT", "kv/data/a", "{'data':{}}", 400, "-"},
    };
    start();
    write_versions(5);
    for (EACH_ROW(step, steps))
        CHECK_NAMED(rows_text("%s %s %s", step->method, step->path, step->body),
                    status_of(step->method, step->path, step->body) == step->status &&
                        has_versions("kv/a", step->versions));
}

static void start_with(const char *setting, unsigned of_mount, unsigned of_secret)
{
    start();
    CHECK(status_of("PUT", "kv/config", rows_text("{'%s':%u}", setting, of_mount)) == 204);
    CHECK(status_of("PUT", "kv/metadata/a", rows_text("{'%s':%u}", setting, of_secret)) == 204);
}

TEST(the_larger_limit_of_versions_applies)
{
    static const struct {
        unsigned mount, secret;
        const char *versions;
    } rows[] = {{0, 0, "--rrrrrrrrrr"}, {2, 0, "--rr"}, {0, 2, "--rr"},
                {2, 3, "-rrr"},         {3, 2, "-rrr"}, {0, 1000, "rrrrrrrrrrrr"}};
    for (EACH_ROW(row, rows)) {
        start_with("max_versions", row->mount, row->secret);
        write_versions((unsigned)strlen(row->versions));
        CHECK_NAMED(row->versions, has_versions("kv/a", row->versions));
    }
    CHECK(status_of("PUT", "kv/metadata/a", "{'max_versions':2}") == 204);
    write_versions(1);
    CHECK(has_versions("kv/a", "-----------rr"));
    for (int i = 0; i < 2; i++)
        CHECK(status_of("PUT", "old/a", "{'a':1}") == 204);
    CHECK(has_versions("old/a", "-r"));
}

TEST(the_shorter_lifetime_applies_to_new_and_undeleted_versions)
{
    static const struct {
        unsigned mount_s, secret_s;
    } rows[] = {{5000, 0}, {0, 5000}, {5000, 6000}, {6000, 5000}};
    for (EACH_ROW(row, rows)) {
        start_with("delete_version_after", row->mount_s, row->secret_s);
        write_versions(1);
        for (int round = 0; round < 2; round++) {
            rows_wait_s(4999);
            CHECK(status_of("GET", "kv/data/a", "{}") == 200);
            rows_wait_s(1);
            CHECK(status_of("GET", "kv/data/a", "{}") == 404);
            CHECK(status_of("PUT", "kv/undelete/a", "{'versions':[1]}") == 204);
        }
        CHECK(status_of("DELETE", "kv/data/a", "{}") == 204 && has_versions("kv/a", "h"));
    }
}

TEST(a_write_obeys_another_policys_settings_or_is_refused)
{
    static const struct {
        const char *mount, *secret;
        unsigned status;      /* of a write without check-and-set */
        const char *versions; /* after as many writes with it */
    } rows[] = {
        {"{'cas_required':false}", "{}", 200, "rrr"},
        {"{'max_versions':1}", "{}", 400, ""},
        {"{'max_versions':3}", "{'max_versions':2}", 400, ""},
        {"{'delete_version_after':1}", "{}", 400, ""},
        {"{'delete_version_after':60}", "{'delete_version_after':61}", 400, ""},
        {"{'max_versions':2,'delete_version_after':1}", "{'max_versions':2}", 400, ""},
        {"{'cas_required':true}", "{}", 400, "rr"},
        {"{'max_versions':2}", "{'max_versions':2}", 200, "rr"},
        {"{'delete_version_after':60}", "{'delete_version_after':60}", 200, "hh"},
    };
    static const char *const methods[] = {"PUT", "PATCH"};
    is_mount_foreign = true;
    for (EACH_ROW(row, rows))
        for (EACH_ROW(method, methods)) {
            char name[256];
            (void)snprintf(name, sizeof(name), "%s %s %s", *method, row->mount, row->secret);
            start();
            CHECK(status_of("PUT", "kv/config", row->mount) == 204);
            CHECK(status_of("PUT", "kv/metadata/a", row->secret) == 204);
            for (unsigned i = 0; row->versions[i]; i++) {
                const char *body = rows_text("{'data':{},'options':{'cas':%u}}", i);
                rows_wait_ms(1);
                CHECK_NAMED(name, status_of(i ? *method : "PUT", "kv/data/a", body) == 200);
            }
            rows_wait_s(60);
            CHECK_NAMED(name, has_versions("kv/a", row->versions));
            CHECK_NAMED(name, status_of("PUT", "kv/data/a", "{'data':{}}") == row->status);
            CHECK_NAMED(name, *row->versions || strstr(agent_detail(), "another policy"));
        }
    is_mount_foreign = false;
}

/* ---- Races ----------------------------------------------------------------------------------- */

static const struct racer {
    const char *method, *path, *body;
    unsigned writes; /* that follow it when it is the rival */
} racers[] = {
    {"PUT", "kv/data/a", "{'data':{'b':1}}", 0},
    {"PUT", "kv/data/a", "{'data':{'c':1},'options':{'cas':2}}", 0},
    {"PUT", "kv/data/a", "{'data':{'d':1},'options':{'cas':0}}", 0},
    {"PATCH", "kv/data/a", "{'data':{'e':1}}", 0},
    {"PATCH", "kv/data/a", "{'data':{'f':1},'options':{'cas':2}}", 0},
    {"DELETE", "kv/data/a", "{}", 0},
    {"PUT", "kv/delete/a", "{'versions':[1]}", 0},
    {"PUT", "kv/delete/a", "{'versions':[2]}", 0},
    {"PUT", "kv/undelete/a", "{'versions':[1,2]}", 0},
    {"PUT", "kv/destroy/a", "{'versions':[1]}", 0},
    {"PUT", "kv/destroy/a", "{'versions':[2]}", 0},
    {"DELETE", "kv/metadata/a", "{}", 0},
    {"DELETE", "kv/metadata/a", "{}", 2},
    {"PUT", "kv/metadata/a", "{'cas_required':true}", 0},
    {"PUT", "kv/metadata/a", "{'delete_version_after':60}", 0},
    {"PATCH", "kv/metadata/a", "{'max_versions':1}", 0},
    {"PUT", "kv/config", "{'cas_required':true}", 0},
    {"PUT", "kv/config", "{'max_versions':1}", 0},
};

static const struct racer *pending_rival;

static void run_rival(void)
{
    const struct racer *rival = pending_rival;
    pending_rival = NULL;
    if (!rival)
        return;
    CHECK(status_of(rival->method, rival->path, rival->body) <= 400);
    write_versions(rival->writes);
}

/* The doubles keep only one value, which a refused write must not replace. */
static pl_err change_after_rival(struct pl_kv *kv, const char *path, struct pl_bytes value,
                                 pl_kv_edit *edit, void *arg, const char *beside)
{
    static char committed[256];
    const bool is_race = pending_rival != NULL;
    run_rival();
    const pl_err e = pl_kv_change_beside(kv, path, value, edit, arg, beside);
    if (e == PL_OK && value.n)
        (void)snprintf(committed, sizeof(committed), "%.*s", (int)value.n, (const char *)value.p);
    if (is_race)
        doubles_put_values(pl_span_str(committed));
    return e;
}

static json_t *data_at(const char *path)
{
    if (status_of("GET", path, "{}") != 200)
        return json_null();
    json_auto_t *response = json_loads(last_response, 0, NULL);
    return json_incref(json_object_get(response, "data"));
}

/* The rival runs either before the request, or between the request's reads and its change. */
static json_t *outcome_of(const struct racer *request, const struct racer *rival, bool is_race)
{
    start();
    for (int i = 0; i < 2; i++)
        CHECK(status_of("PUT", "kv/data/a", "{'data':{'old':1}}") == 200);
    rows_wait_s(1);
    pending_rival = rival;
    if (!is_race)
        run_rival();
    const unsigned status = status_of(request->method, request->path, request->body);
    CHECK(!pending_rival);
    return json_pack("[i o o]", (int)status, data_at("kv/metadata/a"),
                     status == 200 ? data_at("kv/data/a") : json_null());
}

TEST(a_change_that_is_overtaken_acts_as_if_it_had_come_second)
{
    for (EACH_ROW(request, racers))
        for (EACH_ROW(rival, racers)) {
            json_auto_t *ordered = outcome_of(request, rival, false);
            json_auto_t *raced = outcome_of(request, rival, true);
            CHECK_NAMED(rows_text("%s %s %s after %s %s %s", request->method, request->path,
                                  request->body, rival->method, rival->path, rival->body),
                        json_equal(ordered, raced));
        }
}

/* ---- Copies from Vault ----------------------------------------------------------------------- */

#define CREATED "'created_time':'2020-01-01T00:00:00Z'"
#define LATER   "'created_time':'2020-01-01T00:00:00.000001Z'"
#define HISTORY                                                                                    \
    "{'metadata':{" CREATED ",'updated_time':'2020-01-01T00:00:00Z','current_version':3,"          \
    "'oldest_version':2,'versions':{'2':{" CREATED "},'3':{" CREATED "}}}}"

TEST(a_restore_only_continues_the_history_that_it_began)
{
    static const struct {
        const char *patch;
        unsigned status;
        const char *versions;
    } rows[] = {
        {"{'version':3,'data':{}}", 204, "-rr"},
        {"{'version':2,'data':{}}", 400, "-r-"},
        {"{'metadata':{" LATER "}}", 400, "-r-"},
        {"{'metadata':{'versions':{'2':{" LATER "}}}}", 400, "-r-"},
        {"{'metadata':{'versions':{'2':null}}}", 400, "-r-"},
        {"{'metadata':{'versions':{'1':{" CREATED "}}}}", 400, "-r-"},
        {"{'metadata':{'oldest_version':1}}", 400, "-r-"},
        {"{'metadata':{'current_version':2,'versions':{'3':null}}}", 400, "-r-"},
        {"{'metadata':{'max_versions':1001}}", 400, "-r-"},
        {"{'metadata':{'oldest_version':3,'versions':{'2':null}}}", 204, "---"},
        {"{'metadata':{'versions':{'2':{'destroyed':true}}}}", 204, "---"},
        {"{'metadata':{'versions':{'2':{'deletion_time':'2021-01-01T00:00:00Z'}}}}", 204, "-h-"},
    };
    for (EACH_ROW(row, rows)) {
        start();
        CHECK(status_of("PUT", "kv/restore/a", rows_patched(HISTORY, "{'version':2,'data':{}}")) ==
              204);
        CHECK_NAMED(row->patch, status_of("PUT", "kv/restore/a",
                                          rows_patched(HISTORY, row->patch)) == row->status &&
                                    has_versions("kv/a", row->versions));
    }
    CHECK(status_of("PUT", "kv/metadata/a", "{'max_versions':5}") == 204);
    CHECK(status_of("PUT", "kv/restore/a", HISTORY) == 400);
}

TEST(only_the_agents_own_user_marks_a_version_for_deletion_in_vault)
{
    json_auto_t *peer = peer_with(ALL, 1);
    const struct agent_client others[] = {{.user = MANAGER},
                                          {.user = geteuid(), .peer = peer},
                                          {.user = geteuid(), .socket = AGENT_TCP}};
    const char *marking = rows_patched(HISTORY, "{'undeleting':2}");
    start();
    for (EACH_ROW(c, others))
        CHECK(status_for(*c, "PUT", "kv/restore/a", HISTORY) == 204 &&
              status_for(*c, "PUT", "kv/restore/a", marking) == 403);
    CHECK(status_of("PUT", "kv/restore/a", marking) == 204);
}

static bool restores(const char *patch)
{
    return status_of("PUT", "kv/restore/a", rows_patched(HISTORY, patch)) == 204;
}

TEST(a_restore_never_undoes_a_change_that_overtakes_it)
{
    const struct racer rivals[] = {
        {"PUT", "kv/data/a", "{'data':{}}", 0},
        {"PUT", "kv/delete/a", "{'versions':[2]}", 0},
        {"PUT", "kv/destroy/a", "{'versions':[2]}", 0},
        {"PUT", "kv/metadata/a", "{'cas_required':true}", 0},
        {"DELETE", "kv/metadata/a", "{}", 1},
        {"PUT", "kv/restore/a", rows_patched(HISTORY, "{'version':3,'data':{}}"), 0},
    };
    static const char *const left[] = {"-r-r", "-h-", "---", "-r-", "r--", "-rr"};
    for (EACH_ROW(rival, rivals)) {
        start();
        CHECK(restores("{'version':2,'data':{}}"));
        pending_rival = rival;
        CHECK_NAMED(rival->path, !restores("{'version':3,'data':{}}") &&
                                     has_versions("kv/a", left[rival - rivals]));
    }
}

TEST(a_version_that_a_restore_has_destroyed_never_returns)
{
    start();
    CHECK(restores("{'metadata':{'versions':{'2':{'deletion_time':'2021-01-01T00:00:00Z'}}}}"));
    CHECK(restores("{'version':2,'data':{}}") && restores("{'version':3,'data':{}}"));
    for (int i = 0; i < 2; i++) {
        CHECK(
            restores("{'metadata':{'versions':{'2':{'destroyed':true},'3':{'destroyed':true}}}}"));
        CHECK(
            !restores("{'version':2,'data':{},'metadata':{'versions':{'3':{'destroyed':true}}}}"));
        CHECK(
            !restores("{'version':3,'data':{},'metadata':{'versions':{'2':{'destroyed':true}}}}"));
        CHECK(has_versions("kv/a", "---"));
    }
}

TEST(a_restored_secret_has_vaults_dates_and_settings)
{
    static const char history[] =
        "{'created_time':'2020-01-01T00:00:00.100000Z','updated_time':'2022-01-01T00:00:00.000009Z'"
        ","
        "'current_version':1,'oldest_version':0,'max_versions':1000,'cas_required':true,"
        "'delete_version_after':'1h1m1s','custom_metadata':{'a':'b'},'versions':{'1':{"
        "'created_time':'2021-01-01T00:00:00.123456Z','destroyed':false,"
        "'deletion_time':'2033-05-18T03:33:21.500000Z'}}}";
    const char *given = rows_patched(history, "{'versions':{'1':{"
                                              "'created_time':'2021-01-01T00:00:00.123456789Z',"
                                              "'deletion_time':'2033-05-18T05:33:21.5+02:00'}}}");
    start();
    CHECK(status_of("PUT", "kv/restore/a",
                    rows_text("{'version':1,'data':{},'metadata':%s}", given)) == 204);
    json_auto_t *expected = rows_parse(history), *found = data_at("kv/metadata/a");
    CHECK(json_equal(expected, found));
    rows_wait_ms(1499);
    CHECK(has_versions("kv/a", "r"));
    rows_wait_ms(1);
    CHECK(has_versions("kv/a", "h"));
}

/* ---- Version 1 of KV ------------------------------------------------------------------------- */

/* The agent that overtakes the request serves the same mount with versions. */
TEST(a_mount_without_versions_drops_no_history_that_has_just_begun)
{
    static const struct racer rivals[] = {{"PUT", "kv/data/a", "{'data':{}}", 0},
                                          {"PUT", "kv/metadata/a", "{'max_versions':5}", 0},
                                          {"PATCH", "kv/metadata/a", "{'max_versions':5}", 0}};
    static const char *const methods[] = {"PUT", "DELETE"};
    struct agent_config unversioned = config;
    unversioned.rule[0].user = geteuid();
    unversioned.mount[0].kv_version = 1;
    const struct agent other = {.config = &unversioned};
    const struct agent_client c = {.agent = &other, .user = geteuid()};
    for (EACH_ROW(method, methods))
        for (EACH_ROW(rival, rivals)) {
            start();
            CHECK(status_for(c, "PUT", "kv/a", "{'a':1}") == 204);
            CHECK(status_for(c, "PUT", "kv/a", "{}") == 400);
            pending_rival = rival;
            CHECK(status_for(c, *method, "kv/a", "{'a':2}") == 400 && !pending_rival);
            CHECK(has_versions("kv/a", rival == rivals ? "rr" : "r"));
        }
}
