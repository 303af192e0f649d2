/* The folder of encrypted secrets, and the start of an application with them. */
#include "integrations/locksmith/env.h"
#include "integrations/locksmith/pgp.h"
#include "integrations/locksmith/socket.h"

#include <dirent.h>
#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

enum { SUFFIX = sizeof(".asc") - 1, MESSAGE_MAX = 1 << 20 };

static int has_suffix(const struct dirent *entry)
{
    size_t n = strlen(entry->d_name);
    return n >= SUFFIX && strcmp(entry->d_name + n - SUFFIX, ".asc") == 0;
}

static int by_bytes(const struct dirent **a, const struct dirent **b)
{
    return strcmp((*a)->d_name, (*b)->d_name);
}

pl_err pl_ls_secrets_list(struct pl_ls_variables *list, const char *dir)
{
    struct dirent **entries = NULL;
    int n = scandir(dir, &entries, has_suffix, by_bytes);
    pl_failure_clear();
    pl_err e = n < 0 ? PL_LS_EXPLAIN(pl_file_err(errno), "%s", dir) : PL_OK;
    for (int i = 0; i < n; i++) {
        const char *file = entries[i]->d_name;
        if (e == PL_OK)
            e = PL_LS_EXPLAIN(pl_ls_variable_add(list, pl_span(file, strlen(file) - SUFFIX)),
                              "%s/%s", dir, file);
        free(entries[i]);
    }
    free((void *)entries);
    return e;
}

pl_err pl_ls_secret_path(char out[static PATH_MAX], const char *dir, const char *name)
{
    int n = snprintf(out, PATH_MAX, "%s/%s.asc", dir, name);
    PL_LS_REQUIRE(n > 0 && n < PATH_MAX, FILE_KIND, "the path is too long");
    return PL_OK;
}

/* gpg stores the name of its input file, and `pleiad secret add` the name of the output file. */
static pl_err check_file_name(const char *stored, const char *name)
{
    struct pl_span rest = pl_span_str(stored);
    PL_LS_REQUIRE(!rest.n || (pl_ls_skip(&rest, name) && (!rest.n || pl_span_is(rest, ".asc"))),
                  VARIABLE_VALUE,
                  "it was encrypted under the name %s; restore that name, or encrypt it again with "
                  "`pleiad secret add %s`",
                  stored, name);
    return PL_OK;
}

static pl_err decrypt_file(struct pl_ls_variable *v, const struct pl_pgp_cert *key,
                           const char *path)
{
    struct pl_wr text PL_CLEANUP(pl_wr_free) = {0}, message PL_CLEANUP(pl_wr_free) = {0};
    struct pl_wr plain PL_CLEANUP(pl_wr_free) = pl_wr_heap(PL_LIMIT_SECRET_VALUE_BYTES);
    struct pl_pgp_file stored;
    PL_TRY(pl_ls_read_text(&text, path, MESSAGE_MAX));
    PL_TRY(pl_pgp_dearmor(&message, pl_wr_span(&text)));
    pl_err e = pl_pgp_decrypt(&plain, &stored, key, pl_wr_span(&message));
    if (e != PL_OK && !plain.bad)
        return e;
    PL_TRY(pl_ls_value_check(&plain));
    PL_TRY(check_file_name(stored.name, v->name));
    /* Caution's command quotes a value for a shell. Unlike gpg, it stores no name and no time. */
    const struct pl_span value = pl_ls_trim(pl_wr_span(&plain));
    if (*stored.name || stored.modified_s || !pl_ls_unquote(&v->value, value))
        pl_wr_bytes(&v->value, value);
    return pl_wr_end(&v->value);
}

static pl_err fetch_key(struct pl_pgp_cert *key, const struct pl_ls_start *start)
{
    static const struct pl_ls_key_request request = {.wait = true, .path = PL_LS_QUORUM_PATH};
    struct pl_ls_reply reply PL_CLEANUP(pl_ls_reply_free) = {0};
    struct pl_wr packets PL_CLEANUP(pl_wr_free) = pl_wr_heap(PL_PGP_DERIVED_MAX);
    PL_TRY(PL_LS_EXPLAIN(pl_ls_ask(&reply, start->socket, &request, start->timeout_ms), "%s",
                         start->socket));
    PL_TRY(pl_pgp_derived_key(&packets, &reply.node, PL_PGP_QUORUM_KEY, true));
    return pl_pgp_cert_load(key, pl_wr_span(&packets));
}

static pl_err load_environment(struct pl_ls_variables *list, const char *path)
{
    struct pl_wr text PL_CLEANUP(pl_wr_free) = {0};
    PL_TRY(pl_ls_read_text(&text, path, PL_LS_ENV_FILE_MAX));
    return pl_ls_env_parse(list, pl_wr_span(&text));
}

pl_err pl_ls_start_load(struct pl_ls_variables *list, const struct pl_ls_start *start)
{
    struct pl_pgp_cert key PL_CLEANUP(pl_pgp_cert_free) = {0};
    char path[PATH_MAX];
    if (start->environment)
        PL_TRY(PL_LS_EXPLAIN(load_environment(list, start->environment), "%s", start->environment));
    if (!start->secrets)
        return PL_OK;
    size_t first = list->n;
    PL_TRY(pl_ls_secrets_list(list, start->secrets));
    PL_TRY(fetch_key(&key, start));
    for (size_t i = first; i < list->n; i++) {
        PL_TRY(pl_ls_secret_path(path, start->secrets, list->at[i].name));
        PL_TRY(PL_LS_EXPLAIN(decrypt_file(&list->at[i], &key, path), "%s", path));
    }
    return PL_OK;
}

pl_err pl_ls_start_exec(const struct pl_ls_variables *list, char *const *argv)
{
    for (size_t i = 0; i < list->n; i++) {
        struct pl_wr value PL_CLEANUP(pl_wr_free) = pl_wr_heap(list->at[i].value.n + 1);
        pl_wr_bytes(&value, pl_wr_span(&list->at[i].value));
        pl_wr_u8(&value, 0);
        PL_REQUIRE(!value.bad && setenv(list->at[i].name, (const char *)value.p, 1) == 0,
                   NO_MEMORY);
    }
    execvp(argv[0], argv);
    return PL_LS_FAIL(LAUNCH_PROGRAM, "%s: %s", argv[0], pl_ls_errno(errno));
}
