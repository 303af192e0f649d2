/* `pleiad kv`. It calls the agent's KV engine in this process, as the folder's member. */
#include "daemons/agent/kv/kv.h"
#include "base/message.h"
#include "private/cleanup.h"
#include "private/quorum_use.h"
#include "private/saved_secret.h"
#include "private/secrets.h"
#include "tools/agent/command.h"
#include "tools/cli/input.h"

#include <string.h>
#include <unistd.h>

enum { INPUT_MAX = 2 * PL_KV_VALUE_MAX, TYPED_MAX = 4096, STATES_SHOWN = 100 };

struct command {
    struct tool *t;
    struct pl_hsm *hsm;
    struct pl_wr policy, body;
    struct agent_mount mount;
    struct transit_http http;
    struct kv_exchange x;
    size_t migrated;
};

static void command_free(struct command *c)
{
    pl_kv_close(c->x.store);
    pl_hsm_close(c->hsm);
    json_decref(c->x.body);
    pl_wr_free(&c->x.data);
    pl_wr_free(&c->policy);
    pl_wr_free(&c->body);
}

/* The texts of these codes are about keys, so a detail takes their place. */
static int fail(const struct tool *t, const char *path, pl_err e, const char *detail)
{
    static const enum pl_code general[] = {
        PL_E_CALL_ARGUMENT, PL_E_KEYS_SOME,     PL_E_NAME_UNKNOWN, PL_E_POLICY_UNUSABLE,
        PL_E_RECORD_DENIED, PL_E_RECORD_WRITER, PL_E_STATE,        PL_E_TEAM_CONSENT,
        PL_E_RESTORE_LOST,  PL_E_TEAM_ROLE};
    for (size_t i = 0; i < sizeof(general) / sizeof(*general); i++) {
        if (general[i] != pl_err_code(e) || !*detail || pl_detail_names_vault(detail))
            continue;
        tool_fail_as(t, path, e, "%s", detail);
        return tool_exit_of(general[i]);
    }
    return tool_fail_with(t, path, e, "%s", detail);
}

static pl_err print_json(const struct command *c, json_t *value)
{
    struct pl_wr text PL_CLEANUP(pl_wr_free) = pl_wr_heap(INPUT_MAX);
    json_auto_t *own = value;
    PL_REQUIRE(own && transit_json_write(&text, own), NO_MEMORY);
    return tool_json(c->t, pl_wr_span(&text));
}

/* ---- Opening the store ----------------------------------------------------------------------- */

static pl_err open_store(struct command *c)
{
    pl_kv_close(c->x.store);
    return agent_sdk(
        pl_kv_open(&c->x.store, c->hsm,
                   &(struct pl_kv_config){.policy = agent_bytes(pl_wr_span(&c->policy))}));
}

static pl_err require_policy(struct command *c)
{
    struct pl_hsm_result *found PL_CLEANUP(pl_result_cleanup) = NULL;
    if (c->policy.n)
        return PL_OK;
    const pl_err e = agent_sdk(pl_kv_find_policy(&found, c->x.store, c->x.path));
    if (pl_err_code(e) == PL_E_TEAM_CONSENT)
        return agent_explain(e, "%s with --policy", agent_detail());
    PL_TRY(e);
    c->policy = pl_wr_heap(INPUT_MAX);
    pl_wr_bytes(&c->policy, agent_result_span(found));
    PL_TRY(pl_wr_end(&c->policy));
    return open_store(c);
}

static pl_err begin(struct command *c, bool is_folder)
{
    const struct tool *t = c->t;
    const char *path = t->args[0] + strspn(t->args[0], "/");
    const char *mount = tool_nth_if_taken(t, "mount", 0);
    size_t n = mount ? strlen(mount) : strcspn(path, "/");
    n -= mount && n && mount[n - 1] == '/';
    if (!n || (mount && strncmp(path, mount, n) != 0) || (!is_folder && path[n] != '/'))
        return TRANSIT_INVALID("the path must begin with its mount; write it as in secret/db");
    c->mount = (struct agent_mount){.path = path, .path_n = n, .kv_version = 2};
    PL_TRY(kv_set_path(&c->x, path + n, is_folder));
    tool_keys_begin();
    const pl_err e = agent_sdk(pl_hsm_open(
        &c->hsm, &PL_HSM_CONFIG(.folder = tool_agent_folder(t), .as_owner = true,
                                .deadline_ms = (unsigned)tool_number(t, "deadline", 0))));
    tool_keys_end();
    return e == PL_OK ? open_store(c) : e;
}

/* A secret of a mount of version 1 stays one. */
static pl_err follow_secret(bool *out_exists, struct command *c)
{
    struct kv_secret s PL_CLEANUP(kv_secret_free) = {0};
    struct pl_kv_entry *entry PL_CLEANUP(pl_kv_entry_cleanup) = NULL;
    PL_TRY(kv_secret_read(&s, &entry, &c->x, c->x.path));
    c->mount.kv_version = s.unversioned ? 1 : 2;
    *out_exists = s.exists;
    return PL_OK;
}

static pl_err no_secret(void)
{
    return agent_explain(
        PL_FAIL(NAME_UNKNOWN),
        "there is no such secret or version; `pleiad kv get MOUNT/` shows the paths");
}

/* ---- get and list ---------------------------------------------------------------------------- */

static pl_err get(struct command *c)
{
    struct pl_wr data PL_CLEANUP(pl_wr_free) = pl_wr_heap(INPUT_MAX);
    const char *field = tool_text(c->t, "field");
    c->http.version = tool_text(c->t, "version");
    PL_TRY(kv_read(&c->x));
    if (c->x.status && c->x.data.n)
        return agent_explain(PL_FAIL(NAME_UNKNOWN),
                             "that version is deleted or destroyed; --version reads another");
    PL_TRY(c->x.status ? no_secret() : pl_wr_end(&c->x.data));
    if (c->t->json && !field)
        return tool_json(c->t, pl_wr_span(&c->x.data));
    PL_TRY(field ? kv_value_field(&data, pl_wr_span(&c->x.data), field, !c->t->json)
                 : kv_value_of(&data, pl_wr_span(&c->x.data), true));
    if (!field || c->t->json || isatty(STDOUT_FILENO))
        pl_wr_u8(&data, '\n');
    PL_TRY(pl_wr_end(&data));
    return tool_out_bytes(pl_wr_span(&data), false);
}

/* A mount that agents serve has no record until it is first used, so this is no error. */
static void warn_of_missing_mount(const struct command *c)
{
    bool exists;
    if (pl_kv_mount_exists(&exists, c->x.store, c->x.path) == PL_OK && !exists)
        tool_note(c->t,
                  "warning: there is no mount %.*s, or nothing is stored in it; check its spelling",
                  (int)c->mount.path_n, c->mount.path);
}

/* What follows a listed name: nothing for a folder, or if the current version can be read. */
static const char *state_of(const struct command *c, const char *name)
{
    struct kv_secret s PL_CLEANUP(kv_secret_free) = {0};
    struct pl_kv_entry *entry PL_CLEANUP(pl_kv_entry_cleanup) = NULL;
    char path[2 * sizeof(c->x.path)];
    const int n = snprintf(path, sizeof(path), "%s%s", c->x.path, name);
    if (path[n - 1] == '/')
        return "";
    if (kv_secret_read(&s, &entry, &c->x, path) != PL_OK)
        return "  (state unknown)";
    const struct kv_version *current = kv_version_find(&s, s.current);
    if (!current)
        return "  (no version)";
    if (current->destroyed)
        return "  (destroyed)";
    return kv_version_is_readable(current) ? "" : "  (deleted)";
}

static pl_err list(struct command *c)
{
    struct pl_hsm_result *names PL_CLEANUP(pl_result_cleanup) = NULL;
    if (c->t->json) {
        PL_TRY(kv_list(&c->x));
        if (!c->x.data.n)
            warn_of_missing_mount(c);
        return tool_json(c->t, c->x.data.n ? pl_wr_span(&c->x.data) : PL_LIT("{\"keys\":[]}"));
    }
    PL_TRY(agent_sdk(pl_kv_list(&names, c->x.store, c->x.path)));
    if (!pl_hsm_result_count(names))
        warn_of_missing_mount(c);
    /* Each state takes a request. Scripts expect bare names. */
    const size_t with_state = isatty(STDOUT_FILENO) ? STATES_SHOWN : 0;
    for (size_t i = 0; i < pl_hsm_result_count(names); i++) {
        const char *name = pl_hsm_result_bytes(pl_hsm_result_item(names, i), NULL);
        tool_put(stdout, name);
        puts(i < with_state ? state_of(c, name) : "");
    }
    if (with_state && pl_hsm_result_count(names) > with_state)
        tool_note(c->t, "only the first %zu names are marked if they are deleted", with_state);
    return PL_OK;
}

/* Returns whether the path is a mount's name, or ends in a slash. */
static bool names_folder(const char *path)
{
    const char *slash = strrchr(path + strspn(path, "/"), '/');
    return !slash || !slash[1];
}

/* ---- put and delete -------------------------------------------------------------------------- */

static void warn_of_editor(const struct tool *t, struct pl_span value)
{
    if (pl_span_starts(value, "\xef\xbb\xbf"))
        tool_note(t, "warning: the value begins with a byte order mark, which is stored with it; "
                     "if that is not meant, save the file without one and store it again");
    if (pl_text_from(value, "\r\n").n)
        tool_note(t, "warning: the value has Windows line ends (CRLF), which are stored with it; "
                     "if that is not meant, remove them and store it again");
}

static pl_err read_field(struct pl_wr *out, const struct tool *t, const char *file,
                         const char *field)
{
    struct pl_wr text PL_CLEANUP(pl_wr_free) = pl_wr_heap(INPUT_MAX);
    size_t n = 0;
    if (!file && isatty(STDIN_FILENO)) {
        PL_REQUIRE(pl_wr_take(&text, (size_t)2 * TYPED_MAX), NO_MEMORY);
        PL_TRY(tool_prompt(text.p, TYPED_MAX, &n, "Value", true));
    } else {
        file = file ? file : "/dev/stdin";
        PL_TRY(agent_explain(pl_file_read(&text, file, INPUT_MAX), "%s", file));
        n = text.n;
    }
    if (!n)
        return TRANSIT_INVALID("the input is empty; store an empty field as JSON instead");
    json_auto_t *object = json_pack("{ss%}", field, (const char *)text.p, n);
    if (!object)
        return TRANSIT_INVALID("the input is not UTF-8; encode it first, for example with base64");
    warn_of_editor(t, pl_span(text.p, n));
    *out = pl_wr_heap(INPUT_MAX);
    return transit_json_write(out, object) ? PL_OK
                                           : TRANSIT_INVALID("a secret may have at most 1 MiB");
}

static pl_err read_object(struct pl_wr *out, const char *file)
{
    json_auto_t *object = NULL;
    PL_TRY(agent_explain(pl_input_read(out, file, INPUT_MAX), "%s", file));
    const pl_err e =
        transit_json_read(&object, pl_wr_span(out), JSON_DECODE_INT_AS_REAL | JSON_ALLOW_NUL);
    if (e == PL_OK && object)
        return PL_OK;
    return TRANSIT_INVALID("%s: %s; give a JSON object, or text with --field NAME", file,
                           e == PL_OK ? "it is empty" : agent_detail());
}

/* `cas` is the version that must be the current one, or NULL. */
static pl_err write_value(struct command *c, struct pl_span value, const uint64_t *cas)
{
    const bool versioned = c->mount.kv_version == 2;
    if (cas && !versioned)
        return TRANSIT_INVALID("this secret has no versions; leave out --cas");
    c->body = pl_wr_heap((size_t)2 * INPUT_MAX);
    pl_wr_str(&c->body, versioned ? "{\"options\":{" : "");
    if (cas) {
        pl_wr_str(&c->body, "\"cas\":");
        pl_wr_decimal(&c->body, *cas);
    }
    pl_wr_str(&c->body, versioned ? "},\"data\":" : "");
    pl_wr_bytes(&c->body, value);
    pl_wr_str(&c->body, versioned ? "}" : "");
    PL_TRY(pl_wr_end(&c->body));
    c->http.body = pl_wr_span(&c->body);
    PL_TRY(transit_json_read(&c->x.body, c->http.body, JSON_DECODE_INT_AS_REAL | JSON_ALLOW_NUL));
    return versioned ? kv_write(&c->x) : kv_write_v1(&c->x);
}

static pl_err print_written(const struct command *c)
{
    const struct pl_span written = c->x.data.n ? pl_wr_span(&c->x.data) : PL_LIT("{}");
    json_auto_t *about = json_loadb((const char *)written.p, written.n, 0, NULL);
    const char *end = json_string_value(json_object_get(about, "deletion_time"));
    if (end && *end)
        tool_note(c->t,
                  "warning: this version will be deleted at %s, because the secret or its "
                  "mount has delete_version_after",
                  end);
    if (c->t->json)
        return tool_json(c->t, written);
    const long long version = json_integer_value(json_object_get(about, "version"));
    tool_put(stdout, c->x.path);
    if (version)
        printf(" is at version %lld\n", version);
    else
        puts(" is stored");
    return PL_OK;
}

static pl_err put(struct command *c)
{
    struct pl_wr value PL_CLEANUP(pl_wr_free) = {0};
    const char *file = tool_text(c->t, "in"), *field = tool_text(c->t, "field");
    const uint64_t cas = tool_number(c->t, "cas", 0);
    bool exists;
    PL_TRY(require_policy(c));
    PL_TRY(field ? read_field(&value, c->t, file, field)
                 : read_object(&value, file ? file : "/dev/stdin"));
    PL_TRY(follow_secret(&exists, c));
    if (tool_flag(c->t, "unversioned"))
        c->mount.kv_version = 1;
    PL_TRY(write_value(c, pl_wr_span(&value), tool_text(c->t, "cas") ? &cas : NULL));
    return print_written(c);
}

static pl_err delete_secret(struct command *c)
{
    bool exists;
    PL_TRY(follow_secret(&exists, c));
    PL_TRY(exists ? PL_OK : no_secret());
    const bool removes = tool_flag(c->t, "all") || c->mount.kv_version == 1;
    PL_TRY(removes ? kv_remove(&c->x) : kv_delete_latest(&c->x));
    if (c->t->json)
        return print_json(c, json_pack("{sb}", "removed", removes));
    tool_put(stdout, c->x.path);
    puts(removes ? " is removed" : " is deleted; its versions stay until you add --all");
    return PL_OK;
}

/* ---- restore --------------------------------------------------------------------------------- */

static pl_err restore_metadata(void *arg, struct kv_secret *s, struct pl_kv_entry *entry)
{
    const struct kv_secret *saved = arg;
    (void)entry;
    if (s->exists)
        return PL_OK;
    kv_secret_create(s);
    s->settings = saved->settings;
    s->custom = json_incref(saved->custom);
    return PL_OK;
}

static pl_err check_replaceable(const struct tool *t, const struct kv_secret *live)
{
    if (tool_flag(t, "force") || !kv_version_is_readable(kv_version_find(live, live->current)))
        return PL_OK;
    if (live->unversioned)
        return TRANSIT_INVALID(
            "the secret exists, and keeps no earlier values; --force overwrites it");
    if (!tool_text(t, "version") && !tool_text(t, "earlier"))
        return TRANSIT_INVALID(
            "the secret exists; name the --version that is to become the current one");
    return PL_OK;
}

/* Tells a user who may have wanted another value how to get it. */
static void advise_restorer(const struct tool *t, const struct pl_saved_secret *found,
                            const struct kv_secret *saved, const struct kv_secret *live)
{
    const uint32_t version = pl_hsm_result_version(found->value);
    const bool is_same_secret = live->exists && saved->created_us == live->created_us;
    const bool is_current = is_same_secret && version == live->current;
    const bool wants_last = !tool_text(t, "version") && !tool_text(t, "earlier");
    if (is_current && kv_version_is_readable(kv_version_find(live, version)))
        tool_note(t, "warning: the secret had that value already; --earlier 1 gives the one before "
                     "it, even if the secret was removed and written again");
    else if (wants_last && is_same_secret && !is_current && !live->unversioned)
        tool_note(t,
                  "warning: no backup has version %u yet; to get it, have an administrator run "
                  "`pleiad constellation backup %s`, and restore with --version %u",
                  live->current, tool_text(t, "from"), live->current);
    else if (wants_last && !is_current && found->is_in_newest)
        tool_note(t,
                  "if the secret was written after that backup, have an administrator run `pleiad "
                  "constellation backup %s`, and restore again with --earlier",
                  tool_text(t, "from"));
}

/* The metadata goes first, so that its settings apply to the value, and an interrupted command can
 * be repeated. */
static pl_err restore(struct command *c)
{
    struct pl_saved_secret found PL_CLEANUP(pl_saved_secret_free) = {0};
    struct kv_secret live PL_CLEANUP(kv_secret_free) = {0}, saved PL_CLEANUP(kv_secret_free) = {0};
    struct pl_kv_entry *entry PL_CLEANUP(pl_kv_entry_cleanup) = NULL;
    PL_TRY(require_policy(c));
    PL_TRY(kv_secret_read(&live, &entry, &c->x, c->x.path));
    PL_TRY(check_replaceable(c->t, &live));
    const struct pl_saved_query query = {.folder = tool_text(c->t, "from"),
                                         .path = c->x.path,
                                         .version = (uint32_t)tool_number(c->t, "version", 0),
                                         .earlier = (uint32_t)tool_number(c->t, "earlier", 0),
                                         .with_quorum = pl_use_with_quorum};
    PL_TRY(agent_sdk(pl_saved_secret_read(&found, c->x.store, &query)));
    PL_TRY(kv_secret_parse(&saved, found.entry));
    c->x.restores = true;
    PL_REQUIRE(kv_value_is_valid(agent_result_span(found.value)), RECORD_ALTERED);
    const bool versioned = !(live.exists ? live.unversioned : saved.unversioned);
    const uint64_t current = live.current;
    c->mount.kv_version = versioned ? 2 : 1;
    if (versioned && !live.exists)
        PL_TRY(kv_secret_change(&c->x, PL_LIT(""), restore_metadata, &saved));
    PL_TRY(write_value(c, agent_result_span(found.value), versioned ? &current : NULL));
    tool_note(c->t, "the value is that of version %u in %s",
              (unsigned)pl_hsm_result_version(found.value), found.backup);
    advise_restorer(c->t, &found, &saved, &live);
    return print_written(c);
}

/* ---- migrate --------------------------------------------------------------------------------- */

static void on_path(void *arg, const char *path, pl_err e)
{
    struct command *c = arg;
    c->migrated += e == PL_OK;
    if (e == PL_OK)
        return;
    tool_progress_end(c->t);
    fail(c->t, path, e, pl_hsm_detail());
}

static void on_progress(void *arg, uint64_t done, uint64_t total)
{
    tool_progress(((struct command *)arg)->t, "migrating secrets", done, total);
}

static pl_err migrate(struct command *c)
{
    struct pl_hsm_result *key PL_CLEANUP(pl_result_cleanup) = NULL;
    PL_TRY(require_policy(c));
    const pl_err e = agent_sdk(pl_kv_migrate(
        &key, c->x.store,
        &(struct pl_kv_migration){
            .mount = c->x.path, .report = on_path, .progress = on_progress, .arg = c}));
    tool_progress_end(c->t);
    PL_TRY(e);
    const char *name = pl_hsm_result_bytes(key, NULL);
    const int version = (int)pl_hsm_result_version(key);
    if (c->t->json)
        return print_json(c, json_pack("{ss si sI}", "key", name, "key_version", version, "changed",
                                       (json_int_t)c->migrated));
    tool_put(stdout, c->x.path);
    printf(" has the new format, under version %d of the key %s; %zu %s changed\n", version, name,
           c->migrated, c->migrated == 1 ? "secret was" : "secrets were");
    return PL_OK;
}

/* The usual policies name only agents, which an administrator need not know. */
static void advise_administrator(const struct command *c, pl_err e)
{
    const enum pl_code code = pl_err_code(e);
    const bool lacks_policy = code == PL_E_TEAM_CONSENT && !c->policy.n;
    if ((lacks_policy || code == PL_E_RECORD_WRITER || code == PL_E_DENIED) && c->x.store &&
        pl_kv_caller_is_administrator(c->x.store))
        tool_note(
            c->t,
            "by default, only an agent and its group use its KV secrets; on that agent's host, "
            "run this command as the agent's user, with --dir /var/lib/pleiad-agent (on the "
            "simulator, --dir .pleiad/agent1)");
}

int tool_kv_run(struct tool *t)
{
    static const struct verb {
        const char *word;
        bool takes_folder;
        pl_err (*run)(struct command *c);
    } verbs[] = {{"get", false, get},
                 {"put", false, put},
                 {"delete", false, delete_secret},
                 {"restore", false, restore},
                 {"migrate", true, migrate}};
    struct command c PL_CLEANUP(command_free) = {
        .t = t,
        .x = {.http = &c.http, .mount = &c.mount, .data = pl_wr_heap(TRANSIT_RESPONSE_MAX)}};
    const struct verb *verb = verbs;
    struct pl_bytes policy;
    while (strcmp(verb->word, t->cmd->verb) != 0)
        verb++;
    if (verb->run == get && names_folder(t->args[0])) {
        static const struct verb listing = {"get", true, list};
        if (tool_text(t, "field") || tool_text(t, "version"))
            return tool_usage(t,
                              "%s is a folder; --field and --version need a secret's path, such "
                              "as secret/db",
                              t->args[0]);
        verb = &listing;
    }
    const int code = tool_agent_policy(t, &policy, &c.policy, tool_nth_if_taken(t, "policy", 0));
    if (code >= 0)
        return code;
    agent_wipe_json();
    pl_err e = begin(&c, verb->takes_folder);
    if (e == PL_OK)
        e = verb->run(&c);
    if (e == PL_OK)
        return TOOL_DONE;
    const int status = fail(t, t->args[0], e, agent_detail());
    advise_administrator(&c, e);
    return status;
}
