/* What requesters and approvers share: a member's access to the team's waiting requests, and to the
 * keys that those are about. See private/requests.h. */
#ifndef PL_TOOLS_CLI_REQUESTS_H
#define PL_TOOLS_CLI_REQUESTS_H

#include "private/requests.h"
#include "tools/cli/each_key.h"

/* A statement with less time left cannot be relied on, because a vault allows for clock error. */
enum { TOOL_REQUEST_MARGIN_S = 300 };

/* It must not move once it has begun. */
struct tool_requests {
    const struct pl_team_state *restore; /* the restore file that has the request, or NULL */
    struct tool *t;
    struct pl_app *app;
    struct pl_team *team;
    struct tool_each keys;      /* those of one request; its hsm acts as the folder's member */
    struct pl_signing_key *key; /* NULL until tool_requests_key() */
    bool is_maintainer;         /* its service signs and applies no change of a key */
    struct tool_doomed *doomed; /* by item: the descriptors of keys that are to be destroyed */
};

/* Opens the command's folder. End a zeroed *r in any case. */
PL_CHECKED pl_err tool_requests_begin(struct tool_requests *r, struct tool *t);
void tool_requests_end(struct tool_requests *r);
/* Asks the vaults for the newest roster again. */
PL_CHECKED pl_err tool_requests_reopen(struct tool_requests *r);
/* Opens the member's private key. */
PL_CHECKED pl_err tool_requests_key(struct tool_requests *r);
/* The member whose folder it is, or "". */
const char *tool_requests_member(const struct tool_requests *r);

/* Makes r->keys the keys of the request, and examines them. Each is then TOOL_KEY_ALREADY or
 * TOOL_KEY_PLANNED, and its `item` is the number of its item, from 1. CHANGE_OVERTAKEN also for a
 * key that the team no longer has. */
PL_CHECKED pl_err tool_requests_examine(struct tool_requests *r, const struct pl_waiting *w);
/* After that: whether every key has the change. */
bool tool_requests_are_done(const struct tool_requests *r);
/* pl_waiting_renew() in the member's name, which examines the old request. It is not sealed yet.
 * With `redrafts`, its roster follows the present one, and *out is NULL if that leaves nothing to
 * ask for. ROSTER_STALE if the change cannot be made on the present roster. */
PL_CHECKED pl_err tool_requests_renew(struct pl_waiting **out, struct tool_requests *r,
                                      const struct pl_waiting *old, bool redrafts);
/* Signs a roster that the member requests. Any member may ask, so one who is no administrator
 * succeeds without signing. */
PL_CHECKED pl_err tool_requests_sign_roster(const struct tool_requests *r,
                                            struct pl_approval *roster);
/* Seals and posts `next`, and then removes `old`. */
PL_CHECKED pl_err tool_requests_replace(struct tool_requests *r, struct pl_waiting *old,
                                        struct pl_waiting *next);

/* Reports why a request is refused, or any other failure about it, and returns the exit code. */
int tool_request_fail(const struct tool *t, const char *subject, pl_err e);
/* Whether the error says that nobody can ever approve the request. */
bool tool_request_is_void(pl_err e);
/* "a change of the team" or "unfreeze, for 20 keys". */
const char *tool_request_subject(char out[static 96], const struct pl_waiting_info *info);
enum { TOOL_AWAITED_SIZE = 1024 };
/* Who must still sign a loaded request: "ben or cy", "2 of ann, ben or cy", or "1 colleague". */
const char *tool_request_awaited(char out[static TOOL_AWAITED_SIZE], const struct pl_waiting *w);

#endif
