/* The requester's side of a waiting request. A command that needs the quorum leaves its request in
 * the team's records. For a person it then waits, where that is of any use. A script gets the files
 * and the exit status that it would get without the records. */
#ifndef PL_TOOLS_CLI_ASKING_H
#define PL_TOOLS_CLI_ASKING_H

#include "tools/cli/requests.h"

enum tool_asked {
    TOOL_UNASKED = 0, /* nothing waits in the records */
    TOOL_ASKED,
    TOOL_APPROVED,  /* the items have all their approvals, which only the requester can use */
    TOOL_COMPLETED, /* by a colleague */
};

/* Zero it, and add the items to `request` with pl_waiting_add(). */
struct tool_asking {
    struct tool_requests session;
    struct pl_waiting *request;
    enum tool_asked state;
    bool may_pass;  /* the cause for which it could not be posted */
    int64_t wait_s; /* the limit of tool_asking_wait(); 0: twelve hours */
};
void tool_asking_end(struct tool_asking *a);

/* Whether a person has typed this command at a terminal. A script that runs there has not. */
bool tool_is_typed(const struct tool *t);
/* Whether the command acts as the member of a team's folder, and names no other way to approve. */
bool tool_may_ask(const struct tool *t);

/* Posts the request, or takes up the same one from an earlier run. It says why if it cannot. */
void tool_ask(struct tool_asking *a, struct tool *t);
/* The exit status of a command that would end with `code`, and may have failed to post. */
static inline int tool_asking_exit(const struct tool_asking *a, int code)
{
    return code == TOOL_REFUSED && a->may_pass ? TOOL_UNREACHABLE : code;
}
/* Says what colleagues must do with a request that waits. */
void tool_asking_tell(const struct tool_asking *a);
/* Instead, writes an unasked request about keys to a file for `pleiad approve`, and says so. */
void tool_asking_save(const struct tool_asking *a);
/* Waits while the state is TOOL_ASKED, and renews statements before they expire. Returns -1 once
 * the request is approved or completed, or else the exit code. */
int tool_asking_wait(struct tool_asking *a);
/* Removes the request after its requester has used the approvals. */
void tool_asking_close(struct tool_asking *a);

/* One use of a key, which may need approvals. */
struct tool_attempt {
    /* Calls the vaults. `approval` is NULL for the first call, and is valid only during the call.
     */
    pl_err (*run)(void *arg, const struct pl_bytes *approval);
    pl_err (*request)(struct pl_approval **out, void *arg);
    void *arg;
    const char *obstacle; /* why its request must not wait in the records; NULL: it may */
};
/* Runs the use. If it lacks only approvals, this asks for them, waits for tool_use_wait_s(), and
 * runs it again. Returns the exit code if the request still waits or has failed. Otherwise returns
 * -1, and the caller reports *out_error, which is the result of the last run. */
int tool_attempt_use(pl_err *out_error, struct tool *t, const struct tool_attempt *use);
/* For how long the command waits for the approval of its use; 0: it does not. */
int64_t tool_use_wait_s(const struct tool *t);

#endif
