/* Environment variables: from files of NAME=value lines and from encrypted NAME.asc files, to a
 * shell or to a program. */
#ifndef PL_LOCKSMITH_ENV_H
#define PL_LOCKSMITH_ENV_H

#include "integrations/locksmith/util.h"

#include <limits.h>

enum { PL_LS_VARIABLE_NAME_MAX = 200, PL_LS_VARIABLES_MAX = 10000, PL_LS_ENV_FILE_MAX = 4 << 20 };

struct pl_ls_variable {
    char name[PL_LS_VARIABLE_NAME_MAX + 1];
    struct pl_wr value;
    size_t line; /* where a file defined it */
};
/* A zeroed value is an empty list. */
struct pl_ls_variables {
    size_t n, capacity;
    struct pl_ls_variable *at;
};
void pl_ls_variables_free(struct pl_ls_variables *list); /* wipes the values */
/* Appends a variable with an empty value. VARIABLE_NAME unless a POSIX shell accepts the name. */
PL_CHECKED pl_err pl_ls_variable_add(struct pl_ls_variables *list, struct pl_span name);
/* VARIABLE_VALUE if the value overflowed its limit or contains a NUL byte. */
PL_CHECKED pl_err pl_ls_value_check(const struct pl_wr *value);

/* Appends the assignments of a file, in order. Blank lines, # comments and a leading `export` are
 * skipped. A quoted value may span lines. Within double quotes \n, \r, \t, \", \$, \` and \\ are
 * escapes. Nothing is expanded. ENV_FILE names the line and never quotes it. */
PL_CHECKED pl_err pl_ls_env_parse(struct pl_ls_variables *list, struct pl_span text);
/* Appends one shell word without its quotes. Returns false and appends nothing if it is several
 * words or a shell would expand it. */
bool pl_ls_unquote(struct pl_wr *out, struct pl_span word);
/* Appends one `export NAME='value'` line for each variable. */
void pl_ls_env_export(struct pl_wr *out, const struct pl_ls_variables *list);

/* Secrets (secrets.c). Errors name the file. */

/* Lists the names of DIR/NAME.asc, sorted bytewise. Other files are ignored. */
PL_CHECKED pl_err pl_ls_secrets_list(struct pl_ls_variables *list, const char *dir);
PL_CHECKED pl_err pl_ls_secret_path(char out[static PATH_MAX], const char *dir, const char *name);

struct pl_ls_start {
    const char *environment; /* a file of public values, loaded first; NULL: none */
    const char *secrets;     /* the folder; NULL: none */
    const char *socket;
    int timeout_ms; /* for the unlock; negative: no limit */
};
/* Checks all names, waits for the unlock, and decrypts. Use *list only after success. */
PL_CHECKED pl_err pl_ls_start_load(struct pl_ls_variables *list, const struct pl_ls_start *start);
/* Adds the variables to the environment and executes argv. Returns only with an error. */
PL_CHECKED pl_err pl_ls_start_exec(const struct pl_ls_variables *list, char *const *argv);

#endif
