/* `pleiad move`: finds Vault's mounts, and gives each to keys.c or secrets.c. */
#include "platform/platform.h"
#include "tools/move/command.h"
#include "tools/move/move.h"

#include <string.h>

struct mounts {
    struct move_answer vault, agent;
};

static void mounts_free(struct mounts *all)
{
    move_answer_free(&all->vault);
    move_answer_free(&all->agent);
}

static void move_free(struct move *m)
{
    move_disconnect(m);
    json_decref(m->prefixes);
    json_decref(m->items);
}

/* Whether an argument names this mount, which ends in a slash. */
static bool names(const char *argument, const char *mount)
{
    const char *path = argument + strspn(argument, "/");
    const size_t n = strlen(path);
    return n && strncmp(path, mount, n) == 0 &&
           strcmp(mount + n, path[n - 1] == '/' ? "" : "/") == 0;
}

static bool is_chosen(const struct tool *t, const char *mount)
{
    bool chosen = t->n_args == 0;
    for (unsigned i = 0; i < t->n_args; i++)
        chosen |= names(t->args[i], mount);
    return chosen;
}

static pl_err read_mounts(struct mounts *out, struct move *m)
{
    const struct move_address mounts = {.mount = "sys/mounts"};
    const pl_err e =
        move_get(&out->vault, &m->vault, (struct move_address){.mount = "sys/seal-status"});
    PL_TRY(agent_explain(e, "%s%s", agent_detail(),
                         out->vault.status && !out->vault.document
                             ? "; --from takes Vault's address without a path such as /ui"
                             : ""));
    if (pl_span_is(pl_span_str(json_string_value(json_object_get(out->vault.document, "type"))),
                   "pleiad"))
        return TRANSIT_INVALID("--from names a Pleiad agent; give Vault's address");
    PL_TRY(
        agent_explain(move_get(&out->vault, &m->vault, mounts), "sys/mounts: %s", agent_detail()));
    PL_TRY(move_get(&out->agent, &m->agent, mounts));
    if (!out->vault.data || !out->agent.data)
        return TRANSIT_INVALID("sys/mounts is not a list of mounts; check --from");
    for (unsigned i = 0; i < m->t->n_args; i++) {
        void *it = json_object_iter(out->vault.data);
        while (it && !names(m->t->args[i], json_object_iter_key(it)))
            it = json_object_iter_next(out->vault.data, it);
        if (!it)
            return TRANSIT_INVALID("Vault has no mount %s; `vault secrets list` shows them",
                                   m->t->args[i]);
    }
    return PL_OK;
}

/* A mount that this Vault lacks counts too, because it may have keys from an earlier move. */
static pl_err read_prefixes(struct move *m, const struct mounts *all)
{
    json_t *mounts = all->agent.data;
    m->prefixes = json_object();
    for (void *it = json_object_iter(mounts); it; it = json_object_iter_next(mounts, it)) {
        const char *path = json_object_iter_key(it);
        const json_t *served = json_object_iter_value(it);
        const char *prefix = json_string_value(json_object_get(served, "key_prefix")) ?: "";
        if (move_engine_of(served) == MOVE_TRANSIT)
            PL_REQUIRE(json_object_set_new(m->prefixes, path, json_string(prefix)) == 0, NO_MEMORY);
    }
    return PL_OK;
}

/* The agent has one set of keys, in which only prefixes keep Vault's mounts apart. */
static pl_err check_separate(const struct move *m, const char *path)
{
    const json_t *own = json_object_get(m->prefixes, path);
    for (void *it = json_object_iter(m->prefixes); it; it = json_object_iter_next(m->prefixes, it))
        if (strcmp(json_object_iter_key(it), path) != 0 &&
            json_equal(own, json_object_iter_value(it)))
            return TRANSIT_INVALID("the agent serves the same keys here and at %s; give each a "
                                   "prefix of its own with --mount "
                                   "PATH=PREFIX, but keep that of a mount whose keys have moved",
                                   json_object_iter_key(it));
    return PL_OK;
}

static pl_err check_mount(const struct move *m, const struct mounts *all, const char *path)
{
    static const char *const options[] = {
        [MOVE_KV_1] = "--kv-v1", [MOVE_KV_2] = "--kv", [MOVE_TRANSIT] = "--mount"};
    const char *name_space = tool_text(m->t, "namespace") ?: "";
    const json_t *mount = json_object_get(all->vault.data, path);
    const enum move_engine engine = move_engine_of(mount);
    if (engine == MOVE_OTHER || engine == MOVE_BUILT_IN)
        return TRANSIT_INVALID("Pleiad has no engine of type %.32s",
                               json_string_value(json_object_get(mount, "type")) ?: "");
    if (move_engine_of(json_object_get(all->agent.data, path)) != engine)
        return TRANSIT_INVALID(
            "the agent does not serve this mount; start it with %s %s%s%s%s", options[engine],
            name_space, *name_space && name_space[strlen(name_space) - 1] != '/' ? "/" : "", path,
            engine == MOVE_TRANSIT ? "=PREFIX, where PREFIX sets its keys' names apart from others"
                                   : "");
    return check_separate(m, path);
}

/* Keys come first, so that the question about them does not wait for the secrets. */
static void move_mounts(struct move *m, const struct mounts *all, bool of_keys)
{
    json_auto_t *missing = json_array();
    json_t *mounts = all->vault.data;
    for (void *it = json_object_iter(mounts); it && !m->stopped;
         it = json_object_iter_next(mounts, it)) {
        const char *path = json_object_iter_key(it);
        const enum move_engine engine = move_engine_of(json_object_iter_value(it));
        if (!is_chosen(m->t, path) || (engine == MOVE_TRANSIT) != of_keys ||
            (engine == MOVE_BUILT_IN && !m->t->n_args))
            continue;
        const pl_err e = check_mount(m, all, path);
        move_report_error(m, (struct move_address){.mount = path}, e);
        if (e == PL_OK && of_keys)
            move_find_keys(missing, m, path);
        else if (e == PL_OK)
            move_secrets(m, path, engine == MOVE_KV_2);
    }
    move_keys(m, missing);
}

/* What Vault has apart from its secrets engines. */
static const struct other {
    struct move_address list;
    const char *built_in;
    enum move_outcome outcome;
    const char *reason;
} others[] = {
    {{"sys/auth", "/", .suffix = ""},
     "token/",
     MOVE_NOTE,
     "login methods are not moved; see pleiad-logins(5)"},
    {{"sys/policies/acl", "/", .suffix = "?list=true"},
     "root,default,default-ceiling",
     MOVE_NOTE,
     "policies are not moved; give clients their rights with the agent's --clients or --logins"},
    {{"sys/namespaces", "/", .suffix = "?list=true"},
     "",
     MOVE_LEFT,
     "move this namespace with --namespace"},
};

static void list_other(struct move *m, const struct other *o)
{
    struct move_answer a PL_CLEANUP(move_answer_free) = {0};
    struct move_address item = o->list;
    const pl_err e =
        move_get(&a, &m->vault, (struct move_address){.mount = item.mount, .suffix = item.suffix});
    const json_t *keys = json_object_get(a.data, "keys");
    if (e != PL_OK && a.status != KV_NOT_FOUND) /* only some editions have namespaces */
        move_report(m, MOVE_NOTE, item, "the token may not list these, and none of them is moved");
    void *it = keys ? NULL : json_object_iter(a.data);
    for (size_t i = 0; it || i < json_array_size(keys); i++) {
        item.name = it ? json_object_iter_key(it) : json_string_value(json_array_get(keys, i));
        if (item.name && !agent_name_matches(o->built_in, item.name))
            move_report(m, o->outcome, item, o->reason);
        it = it ? json_object_iter_next(a.data, it) : NULL;
    }
}

static int fail(const struct move *m, pl_err e)
{
    if (!*agent_detail())
        return tool_fail(m->t, "move", e);
    tool_fail_as(m->t, "move", m->stopped ? PL_FAIL(NET_CONNECT) : PL_FAIL(CALL_ARGUMENT), "%s",
                 agent_detail());
    return m->stopped || pl_err_code(e) == PL_E_FETCH_UNREACHABLE ? TOOL_UNREACHABLE : TOOL_USAGE;
}

int tool_move_run(struct tool *t)
{
    agent_wipe_json();
    struct move m PL_CLEANUP(move_free) = {
        .t = t, .dry_run = tool_flag(t, "dry-run"), .socket_dir = -1, .items = json_array()};
    struct mounts all PL_CLEANUP(mounts_free) = {0};
    pl_err e = pl_process_harden();
    if (e == PL_OK)
        e = move_connect(&m);
    if (e == PL_OK)
        e = read_mounts(&all, &m);
    if (e == PL_OK)
        e = read_prefixes(&m, &all);
    if (e != PL_OK)
        return fail(&m, e);
    move_mounts(&m, &all, true);
    move_mounts(&m, &all, false);
    for (size_t i = 0; !t->n_args && i < sizeof(others) / sizeof(*others); i++)
        list_other(&m, &others[i]);
    return move_report_end(&m);
}
