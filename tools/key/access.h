/* pleiad key allow, disallow and access. Functions that return int give -1 to go on, or else the
 * exit code. */
#ifndef PL_TOOLS_KEY_ACCESS_H
#define PL_TOOLS_KEY_ACCESS_H

#include "private/access.h"
#include "tools/cli/each_key.h"

int tool_key_allow(struct tool *t);
int tool_key_disallow(struct tool *t);
int tool_key_access(struct tool *t);
extern const struct tool_opt tool_key_allow_opts[], tool_key_access_opts[];

/* Whom an option names. `spec` points into the struct. */
struct tool_grantee {
    struct pl_access_spec spec;
    uint8_t key_sha256[32];
    char name[32];
};
int tool_grantee_read(struct tool_grantee *out, const struct tool *t, const char *option);
/* Connects, and lists the keys of --key or --all. With `approved`, an owner gets the client key
 * that requests name. End *e in any case. */
int tool_access_begin(struct tool_each *e, struct tool *t, bool approved);
/* Gives a key the outcome that an error of private/access.h calls for, or returns the error. */
pl_err tool_access_failed(struct tool_each *e, struct tool_each_key *key, pl_err why);
/* Fails if every key was skipped, so that a misspelt name does not pass for success. */
int tool_access_check_skipped(const struct tool_each *e);

#define TOOL_ACCESS_KEYS_OPTS TOOL_KEYS_OPT(false), TOOL_ALL_KEYS_OPT

#endif
