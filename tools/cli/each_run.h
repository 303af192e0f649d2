/* What each_change.c and each_request.c share. */
#ifndef PL_TOOLS_CLI_EACH_RUN_H
#define PL_TOOLS_CLI_EACH_RUN_H

#include "tools/cli/asking.h"
#include "tools/cli/each_change.h"

enum { TOOL_LIST_MINUTES = 55 }; /* of a request, unless it is that of --request */

/* One run of a change. */
struct tool_run {
    const struct tool_change *change;
    bool writes_files;       /* for its requests */
    bool one_file;           /* the only request is written as a file */
    unsigned approvals;      /* the most that any key needs; 0: not known */
    size_t partial;          /* requests that omit a vault because it did not answer */
    char requests[PATH_MAX]; /* the file or folder that they were written to */
    struct tool_asking asking;
    const struct pl_wr *confirmed; /* the document of the one key's plan; NULL for a list */
};
static inline void tool_run_end(struct tool_run *r) { tool_asking_end(&r->asking); }

/* ---- each_change.c --------------------------------------------------------------------------- */

/* The step that plans a key again, and then requests or applies its change. `run` is a tool_run. */
pl_err tool_run_carry_out(struct tool_each *e, struct tool_each_key *key, struct pl_admin *admin,
                          void *run);

/* ---- each_request.c -------------------------------------------------------------------------- */

/* The exit status of a run that would end with `code`. */
int tool_run_exit(const struct tool_run *r, int code);
/* A key's file in a folder of requests. */
PL_CHECKED pl_err tool_request_path(char out[static PATH_MAX], const char *folder,
                                    const struct tool_changing *k);
/* Whether the request omits a vault that has failed in the handle's last call, either by an outage
 * or by a refusal. */
bool tool_request_omits_vault(const struct pl_approval *request, const struct pl_admin *admin,
                              bool is_away);
pl_err tool_change_fail_at_file(const struct tool_changing *k, const char *path, pl_err why);

/* Makes the key's request, and writes it to a file, adds it to r->asking, or both. */
PL_CHECKED pl_err tool_run_request(struct tool_run *r, struct tool_changing *k);
/* Says who must do what with the requests. */
void tool_run_say_next(const struct tool_run *r, const struct tool *t);
/* Asks colleagues for the keys that have a `denial` or a request, and applies their changes if it
 * gets the approvals. It returns an exit code only if a wait for them has failed. */
int tool_run_ask_for_list(struct tool_run *r, struct tool_each *e);
/* Asks for the one key whose change the vaults have denied, and applies nothing. `k` stays valid,
 * and so does the denial that its printer reports. */
int tool_run_ask_for_one(struct tool_run *r, struct tool_changing *k);
/* Adds the approvals that colleagues have left in the key's waiting request, if it is approved. */
void tool_run_take_approvals(struct tool_approvals *out, const struct tool_run *r,
                             const struct tool_each_key *key);

#endif
