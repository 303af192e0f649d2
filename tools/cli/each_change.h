/* One change of many keys, for which others may have to sign:
 *
 *     pleiad COMMAND --key ... --out FOLDER         writes a request for each key
 *     pleiad approval sign FOLDER                   by each approver
 *     pleiad COMMAND --key ... --approval FOLDER    applies them, and can be repeated
 *
 * The change always comes from the command line. The folder only supplies signatures, because
 * whoever signed it could also have added requests. Functions that return int give the exit code.
 */
#ifndef PL_TOOLS_CLI_EACH_CHANGE_H
#define PL_TOOLS_CLI_EACH_CHANGE_H

#include "pleiad/approval.h"
#include "tools/cli/each_key.h"

/* One key whose change is being requested or applied. */
struct tool_changing {
    struct tool_each *each;
    struct tool_each_key *key;
    struct pl_admin *admin;
    const char *path; /* its name, or the path of its descriptor */
    int64_t life_s;   /* of a request */
    struct tool_approvals approvals;
    void *arg;
};

struct tool_change {
    const char *question, *done; /* "Delete these keys?", "deleted" */
    bool always_asks;            /* also for keys that are named, or whose change is approved */
    bool never_asks;
    bool with_deleted; /* patterns also select deleted keys */
    /* The change must also reach further copies. Retired copies get requests of their own, and the
     * folder of approvals records the keys that are finished. */
    bool removes;
    /* A key does not show whether it has had this change, so the folder of approvals records it. */
    bool leaves_no_state;
    /* Plans say who must approve. Other keys are changed at once, and --out has a default. */
    bool counts_approvals;
    pl_err (*answered)(struct tool_each *e); /* runs after a person has agreed; may be NULL */
    /* Runs just before the request or the change, and must leave the key planned. May be NULL. */
    tool_each_step *prepare;
    /* Makes the text of a request, or sets an outcome. If it does neither or is NULL, the request
     * is for `op`, or else for the plan of the handle. */
    pl_err (*request)(struct pl_hsm_result **out, const struct tool_changing *k);
    const char *op;
    /* Success means TOOL_KEY_CHANGED, unless it sets an outcome. NULL: pl_admin_apply(). */
    pl_err (*apply)(const struct tool_changing *k);
    void *arg;
};

/* Selects the keys of the command line, runs `plan` for each, and calls tool_change_planned(). */
int tool_change_keys(struct tool *t, tool_each_step *plan, const struct tool_change *change);
/* Shows the planned keys, asks if necessary, requests or applies their change, and sums up. */
int tool_change_planned(struct tool_each *e, const struct tool_change *change);
struct pl_admin_options tool_change_options(const struct tool_changing *k);
/* pl_admin_request() with the command's requester, validity and claims. */
PL_CHECKED pl_err tool_change_request(struct pl_approval **out, const struct tool_changing *k,
                                      const char *op);
bool tool_plan_is_due(const struct pl_admin *admin); /* at any vault */

/* tools/key/state.c */
int tool_keys_change_state(struct tool *t, enum pl_hsm_change change);
/* tools/key/copies.c */
int tool_keys_rotate(struct tool *t);
int tool_keys_hand_over(struct tool *t);
int tool_keys_replicate(struct tool *t);
int tool_keys_reshare(struct tool *t);

/* clang-format off */
#define TOOL_REQUESTS_OUT_OPT \
    {.name = "out", .arg = TOOL_DIR, .meta = "FOLDER", \
     .help = "change nothing, and write a request for each key, for `pleiad approval sign`"}
#define TOOL_CHANGE_OPTS \
    TOOL_REQUESTS_OUT_OPT, \
    {.name = "minutes", .arg = TOOL_NUMBER, .meta = "N", .min = 1, .max = 55, \
     .help = "how long those requests are valid (default 55)"}, \
    TOOL_CLAIM_OPTS, \
    {.name = "approval", .arg = TOOL_FILE, .meta = "PATH", .repeats = true, \
     .help = "a signed request, or a folder of them; the caller must be their requester"}
#define TOOL_YES_OPT {.name = "yes", .arg = TOOL_FLAG, .help = "do not ask for confirmation"}
#define TOOL_MANY_SEATS_OPTS \
    TOOL_KEYS_OPT(true), TOOL_DESCRIPTOR_OPT, TOOL_OWN_ANCHOR_OPT, TOOL_DEADLINE_OPT, \
    TOOL_AS_OPT("owner"), TOOL_IDENTITY_OPT, TOOL_TOKEN_OPT, TOOL_REPORT_OPT, TOOL_HOME_OPT
/* clang-format on */

#endif
