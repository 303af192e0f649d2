/* Every change of keys: of one key, or of many, for which others may have to sign. In a team, a
 * change that lacks only approvals becomes a waiting request; see asking.h. With files it takes:
 *
 *     pleiad COMMAND --key ... --out FOLDER         writes a request for each key
 *     pleiad approval sign FOLDER                   by each approver
 *     pleiad COMMAND --key ... --approval FOLDER    applies them, and can be repeated
 *
 * The change always comes from the command line. The folder only supplies signatures, because
 * whoever signed it could also have added requests.
 *
 * A command supplies one plan and one call, and whatever they check or warn of holds for any number
 * of keys. It also supplies two printers. A list is shown as groups of keys and a summary. A
 * command line that names one key and no folder of requests shows what each vault answered, and has
 * its own prompts and exit status. Functions that return int give -1 to go on, or the exit code. */
#ifndef PL_TOOLS_CLI_EACH_CHANGE_H
#define PL_TOOLS_CLI_EACH_CHANGE_H

#include "private/approval.h"
#include "tools/cli/each_key.h"
#include "tools/seats.h"

enum { TOOL_REQUEST_MINUTES = 5 }; /* of --request; those of --out get 55 */

/* One key whose change is being planned, requested or applied. */
struct tool_changing {
    struct tool_each *each;
    struct tool_each_key *key;
    struct pl_admin *admin;   /* NULL for one key without `seats` */
    struct tool_seats *seats; /* of one key, if its change has them */
    const char *path;         /* its name, or the path of its descriptor */
    const char *subject;      /* what errors call it */
    int64_t life_s;           /* of a request */
    const struct tool_approvals *approvals;
    struct pl_hsm_result **text; /* where a `request` puts its text; otherwise NULL */
    pl_err error;                /* for the printers: the result of the plan or the call */
    void *arg;
};

struct pl_waiting;
struct tool_change {
    /* Reads the vaults and prepares the change; may be NULL. A list runs it again before the call.
     */
    pl_err (*plan)(const struct tool_changing *k);
    /* Makes the text of a request, or sets an outcome. If it does neither or is NULL, the request
     * is for `op`, or else for the plan of the handle. */
    pl_err (*request)(const struct tool_changing *k);
    const char *op;
    /* Success means TOOL_KEY_CHANGED, unless it sets an outcome. NULL: pl_admin_apply(). */
    pl_err (*apply)(const struct tool_changing *k);
    void *arg;
    /* Who changes one key if --as is not given. For 0, and for any list, that is the owner unless
     * --identity is given. Scripts rely on both defaults. */
    enum tool_who caller;

    /* The printer of one key. That key is opened in `seats`, which needs neither a folder nor an
     * intact descriptor, or else through the list's hsm, unless the command `has_caller` itself.
     * Without this printer, one key is a list too. */
    struct {
        int (*show)(const struct tool_changing *k);  /* the plan or its error, and asks; or NULL */
        int (*print)(const struct tool_changing *k); /* the result of the call */
        struct tool_seats *seats;
    } one;
    bool has_caller;

    /* The printer of a list. */
    struct {
        pl_err (*sort)(
            const struct tool_changing *k); /* gives a planned key its outcome and text */
        const char *question, *done;        /* "Delete these keys?", "deleted" */
    } list;
    /* Takes the place of tool_change_plan(); may be NULL. */
    int (*survey)(struct tool_each *e, const struct tool_change *change);
    const char *usage; /* why this command line cannot be for a list; NULL: it can */
    bool always_asks;  /* also for keys that are named, or whose change is approved */
    bool never_asks;
    bool with_deleted; /* patterns also select deleted keys */
    /* The change must also reach further copies. Retired copies get requests of their own, and the
     * folder of approvals records the keys that are finished. */
    bool removes;
    /* A key does not show whether it has had this change, so the folder of approvals records it. */
    bool leaves_no_state;
    /* Its request names only one of its steps, which no colleague must take for the whole. */
    bool needs_files;
    /* Plans say who must approve. Other keys are changed at once, and --out has a default. */
    bool counts_approvals;
    pl_err (*answered)(struct tool_each *e); /* runs after a person has agreed; may be NULL */
    /* Runs after any question about a list, and before its first key is changed; may be NULL. */
    int (*begin)(struct tool_each *e, void *arg);
    bool (*selects_more)(const struct tool_each *e, const char *pattern); /* see tool_each */
    /* Makes the request for a roster that goes with a waiting request, if one does; may be NULL. */
    pl_err (*request_roster)(struct pl_approval **out, struct tool *t,
                             const struct pl_waiting *keys, void *arg);
};

/* Runs the command for the keys of its command line. */
int tool_change_keys(struct tool *t, const struct tool_change *change);
/* The same for a caller that reads the list afterwards. End *e in any case. */
int tool_change_run(struct tool_each *e, struct tool *t, const struct tool_change *change);
/* Plans and sorts the keys of a list that have no outcome yet. */
void tool_change_plan(struct tool_each *e, const struct tool_change *change);
/* Shows the planned keys, asks if necessary, requests or applies their change, and sums up. */
int tool_change_planned(struct tool_each *e, const struct tool_change *change);
struct pl_admin_options tool_change_options(const struct tool_changing *k);
/* pl_admin_request() with the command's requester, validity and claims. */
PL_CHECKED pl_err tool_change_request(struct pl_approval **out, const struct tool_changing *k,
                                      const char *op);
bool tool_plan_is_due(const struct pl_admin *admin); /* at any vault */
/* Applies a plan that is due at no vault, which confirms that each has its result. It repeats a
 * restriction, unless the command only writes or presents requests. */
PL_CHECKED pl_err tool_change_confirm(const struct tool_changing *k);
/* tool_each_set() for the key. */
pl_err tool_change_set(const struct tool_changing *k, enum tool_outcome outcome, const char *text);
PL_CHECKED pl_err tool_change_file(char out[static PL_HSM_PATH_SIZE],
                                   const struct tool_changing *k); /* its descriptor */
/* Writes the file of --request, or reports `e`, the result of the call that made `text`. */
int tool_request_save(struct tool *t, const char *subject, pl_err e,
                      const struct pl_hsm_result *text);

/* clang-format off */
#define TOOL_REQUESTS_OUT_OPT \
    {.name = "out", .arg = TOOL_DIR, .meta = "FOLDER", \
     .help = "change nothing, and write a request for each key, for `pleiad approval sign`"}
#define TOOL_MINUTES_OPT(text) \
    {.name = "minutes", .arg = TOOL_NUMBER, .meta = "N", .min = 1, .max = 55, .help = (text)}
#define TOOL_CHANGE_OPTS \
    TOOL_REQUESTS_OUT_OPT, \
    TOOL_MINUTES_OPT("how long those requests are valid (default 55)"), \
    TOOL_CLAIM_OPTS, \
    {.name = "approval", .arg = TOOL_FILE, .meta = "PATH", .repeats = true, \
     .help = "a signed request, or a folder of them; the caller must be their requester"}
#define TOOL_YES_OPT {.name = "yes", .arg = TOOL_FLAG, .help = "do not ask for confirmation or wait for approvals"}
#define TOOL_MANY_SEATS_OPTS \
    TOOL_KEYS_OPT(true), TOOL_DESCRIPTOR_OPT, TOOL_OWN_ANCHOR_OPT, TOOL_DEADLINE_OPT, \
    TOOL_AS_OPT("owner"), TOOL_IDENTITY_OPT, TOOL_TOKEN_OPT, TOOL_REPORT_OPT, TOOL_HOME_OPT
/* clang-format on */

#endif
