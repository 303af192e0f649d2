/* pleiad secret add and list */
#include "tools/secret/internal.h"

#include <string.h>
#include <unistd.h>

enum { TYPED_MAX = 4096 };

static pl_err read_value(struct pl_ls_variable *v)
{
    struct pl_wr raw PL_CLEANUP(pl_wr_free) = pl_wr_heap(PL_LIMIT_SECRET_VALUE_BYTES);
    uint8_t *room = pl_wr_take(&raw, PL_LIMIT_SECRET_VALUE_BYTES);
    size_t n = 0;
    PL_REQUIRE(room, NO_MEMORY);
    pl_err e = isatty(STDIN_FILENO) ? tool_prompt(room, TYPED_MAX, &n, v->name, true)
                                    : pl_fd_read(STDIN_FILENO, room, raw.n, &n);
    PL_LS_REQUIRE(pl_err_code(e) != PL_E_FILE_SIZE, VARIABLE_VALUE, "it has more than %d bytes",
                  PL_LIMIT_SECRET_VALUE_BYTES);
    PL_TRY(e);
    struct pl_span value = pl_span(room, n);
    (void)pl_ls_skip(&value, "\xef\xbb\xbf");
    pl_wr_bytes(&v->value, pl_ls_trim(value));
    PL_LS_REQUIRE(v->value.n, VARIABLE_VALUE, "it is empty");
    return pl_ls_value_check(&v->value);
}

static pl_err read_env_file(struct pl_ls_variables *list, const struct tool *t, const char *path)
{
    struct pl_wr text PL_CLEANUP(pl_wr_free) = {0};
    PL_TRY(
        pl_ls_read_text(&text, strcmp(path, "-") == 0 ? "/dev/stdin" : path, PL_LS_ENV_FILE_MAX));
    PL_TRY(pl_ls_env_parse(list, pl_wr_span(&text)));
    PL_LS_REQUIRE(list->n, ENV_FILE, "it defines no variable");
    for (size_t i = 0; i < list->n; i++) {
        const struct pl_ls_variable *v = &list->at[i];
        for (size_t j = 0; j < i; j++)
            PL_LS_REQUIRE(strcmp(v->name, list->at[j].name) != 0, ENV_FILE,
                          "lines %zu and %zu both define %s; remove one", list->at[j].line, v->line,
                          v->name);
        if (pl_ls_trim(pl_wr_span(&v->value)).n != v->value.n)
            tool_note(t, "%s: line %zu: the white space around %s will be trimmed", path, v->line,
                      v->name);
    }
    return PL_OK;
}

static pl_err require_absent(const struct pl_ls_variables *list, const char *dir)
{
    char path[PATH_MAX];
    for (size_t i = 0; i < list->n; i++) {
        PL_TRY(pl_ls_secret_path(path, dir, list->at[i].name));
        PL_LS_REQUIRE(secret_require_absent(path) == PL_OK, FILE_EXISTS,
                      "%s; use --force to replace it", path);
    }
    return PL_OK;
}

static pl_err write_secret(const struct tool *t, const struct pl_ls_bundle *bundle,
                           const struct pl_ls_variable *v, const char *dir)
{
    struct pl_wr message PL_CLEANUP(pl_wr_free) = pl_wr_heap(PL_LS_FRAME_MAX);
    struct pl_wr armor PL_CLEANUP(pl_wr_free) = pl_wr_heap(PL_LS_FRAME_MAX);
    char path[PATH_MAX];
    PL_TRY(pl_ls_secret_path(path, dir, v->name));
    /* The expiry of a quorum key is advisory, so no time is given. */
    const struct pl_pgp_encryption how = {.recipients = pl_wr_span(&bundle->public_key),
                                          .file_name = strrchr(path, '/') + 1};
    PL_TRY(pl_pgp_encrypt(&message, &how, pl_wr_span(&v->value)));
    PL_TRY(pl_pgp_armor(&armor, pl_wr_span(&message), "message", PL_LIT("")));
    PL_TRY(secret_write(path, pl_wr_span(&armor),
                        tool_flag(t, "force") ? PL_FILE_REPLACE : PL_FILE_NEW));
    if (!t->json) {
        fputs("wrote ", stdout);
        tool_put(stdout, path);
        putchar('\n');
    }
    return PL_OK;
}

static pl_err print_names(const struct tool *t, const struct pl_ls_variables *list)
{
    json_t *names = json_array();
    for (size_t i = 0; i < list->n; i++)
        json_array_append_new(names, json_string(list->at[i].name));
    return secret_print_json(t, json_pack("{so}", "secrets", names));
}

pl_err secret_add(struct tool *t)
{
    struct pl_ls_bundle *bundle PL_CLEANUP(pl_ls_bundle_free) = NULL;
    struct pl_ls_variables list PL_CLEANUP(pl_ls_variables_free) = {0};
    const char *dir = secret_option(t, "secrets", SECRETS_DIR), *file = tool_text(t, "env-file");
    bool proven = false;
    PL_TRY(secret_bundle_load(&bundle, &proven, t));
    if (file) {
        PL_TRY(PL_LS_EXPLAIN(read_env_file(&list, t, file), "%s", file));
    } else {
        /* What follows an = would be a secret, which must not reach the message. */
        const char *name = t->args[0];
        PL_TRY(PL_LS_EXPLAIN(pl_ls_variable_add(&list, pl_span_str(name)), "%.*s%s",
                             (int)strcspn(name, "="), name,
                             strchr(name, '=') ? "=...: give the value on standard input" : ""));
    }
    if (!tool_flag(t, "force"))
        PL_TRY(require_absent(&list, dir));
    if (!file)
        PL_TRY(PL_LS_EXPLAIN(read_value(&list.at[0]), "%s", list.at[0].name));
    for (size_t i = 0; i < list.n; i++)
        PL_TRY(write_secret(t, bundle, &list.at[i], dir));
    return t->json ? print_names(t, &list) : PL_OK;
}

pl_err secret_list(struct tool *t)
{
    struct pl_ls_variables list PL_CLEANUP(pl_ls_variables_free) = {0};
    const char *dir = secret_option(t, "secrets", SECRETS_DIR);
    /* A project with a V1 bundle has no such folder until its first secret. */
    bool none_yet = !tool_text(t, "secrets") && access(dir, F_OK) != 0 && !access(V1_BUNDLE, F_OK);
    if (!none_yet)
        PL_TRY(pl_ls_secrets_list(&list, dir));
    if (t->json)
        return print_names(t, &list);
    for (size_t i = 0; i < list.n; i++)
        puts(list.at[i].name);
    return PL_OK;
}
