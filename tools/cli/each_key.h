/* The list of keys on which a command acts, in one or more passes. Functions that return int
 * give -1 to go on, or the exit code. */
#ifndef PL_TOOLS_CLI_EACH_KEY_H
#define PL_TOOLS_CLI_EACH_KEY_H

#include "private/admin.h"
#include "private/drill.h"
#include "tools/cli/keys.h"
#include "tools/cli/name.h"
#include "tools/cli/retired.h"
#include "tools/cli/session.h"

enum tool_outcome {
    TOOL_KEY_OPEN = 0, /* not looked at yet */
    TOOL_KEY_PLANNED,
    TOOL_KEY_CHANGED,
    TOOL_KEY_ALREADY,
    TOOL_KEY_SKIPPED, /* the change does not apply to it */
    TOOL_KEY_FAILED,
    TOOL_KEY_REQUESTED, /* the change waits for approvals */
    TOOL_KEY_OUTCOMES,
};

struct tool_each_key {
    const struct pl_key_health *health;
    char *descriptor; /* for a disk or a tracked item, the path of a copy of its descriptor */
    enum tool_outcome outcome;
    const char *text;      /* the plan or the reason; keys with equal texts share the pointer */
    const char *warning;   /* a constant from its plan or change, which nobody has printed yet */
    char id[65], seen[65]; /* of a promotion */
    bool named;            /* by --key, and not through a pattern; `health` has only its name */
    bool by_file;          /* it was given as a descriptor or a disk */
    bool deleted;
    uint8_t vault_id[PL_ID_BYTES], handle[16]; /* of its first copy, once it is planned */
    bool retired;       /* it stands for the retired copies of another key of the list */
    bool has_it;        /* it seems to have the change, so it may lack a request */
    unsigned approvals; /* that its change needs, if the plan tells */
    /* Why the vaults have denied its change, if approvals alone would allow it; otherwise NULL. */
    const char *denial;
    const char *plan; /* with `denial`: the text of the plan that was denied */
    bool reserved;    /* with `denial`: only the quorum may, whatever the policy says */
    size_t item;      /* its number in a waiting request, from 1; 0: none */
};

struct tool_each {
    struct tool *t;
    bool alone;       /* the command line has the form for one key; see each_change.h */
    const char *name; /* that the only key must have; NULL: any */
    struct pl_hsm *hsm;
    pl_give_up_callback *give_up; /* with this struct, for the hsm */
    /* Whether a pattern that matches no key selects something else; may be NULL. */
    bool (*selects_more)(const struct tool_each *e, const char *pattern);
    struct tool_finder finder;
    struct pl_health *health;
    struct tool_key_items items; /* of --key; none with --all */
    struct pl_key_health *named; /* one for each item */
    struct tool_each_key *key;   /* in the order of the items, and otherwise by name */
    size_t keys;
    struct tool_retired retired;
    struct pl_key_health *of_retired; /* one for each of those */
    char **text;
    size_t texts;
    uint8_t down[PL_VAULTS_MAX][PL_ID_BYTES]; /* vaults that are not asked again */
    size_t downs;
    bool unreachable; /* a key failed because a vault did not answer */
    bool denied;      /* or because a vault denied the request */
    bool incomplete;  /* the tracked items and KV keys could not be listed */
};

/* Starts the list with the keys that --key names, or with none. End *e in any case. */
int tool_each_begin(struct tool_each *e, struct tool *t);
/* Connects, resolves those names, and adds the keys of patterns or --all. Deleted keys are skipped
 * unless they are named. */
int tool_each_open(struct tool_each *e, bool as_owner, const char *identity);
/* Instead of both, for a caller that opens e->hsm between these two and takes every key. */
void tool_each_init(struct tool_each *e, struct tool *t);
int tool_each_list(struct tool_each *e, unsigned deadline_ms); /* 0: the default */
/* Puts the retired copies of the keys that are planned or already done before all keys. */
PL_CHECKED pl_err tool_each_add_retired(struct tool_each *e);
void tool_each_end(struct tool_each *e);
struct tool_each_key *tool_each_find(const struct tool_each *e, const char *name); /* or NULL */
const char *tool_each_path(const struct tool_each_key *key); /* for the library */
/* Opens a key's handle, and checks e->name. Close *out in any case. */
PL_CHECKED pl_err tool_each_admin(struct pl_admin **out, const struct tool_each *e,
                                  const struct tool_each_key *key);
bool tool_each_names_one(const struct tool_each *e); /* and has no pattern */

/* Calls `step` for each key that has the outcome `from`. Unless it sets another outcome, the key
 * fails with the error that it returns. */
typedef pl_err tool_each_step(struct tool_each *e, struct tool_each_key *key,
                              struct pl_admin *admin, void *arg);
void tool_each_run(struct tool_each *e, const char *doing, enum tool_outcome from,
                   tool_each_step *step, void *arg);
/* Sets a key's outcome, with a copy of `text`, and returns PL_OK. */
pl_err tool_each_set(struct tool_each *e, struct tool_each_key *key, enum tool_outcome outcome,
                     const char *text);
/* A copy that lasts as long as the list; NULL without memory. */
const char *tool_each_keep_text(struct tool_each *e, const char *text);
/* Remembers the vaults that have not answered the handle's last call, so as not to wait again. */
void tool_each_note_silent(struct tool_each *e, const struct pl_admin *admin);
/* Fails a key with the error of the last call. `admin` may be NULL. */
void tool_each_fail(struct tool_each *e, struct tool_each_key *key, const struct pl_admin *admin,
                    pl_err why);
size_t tool_each_count(const struct tool_each *e, enum tool_outcome outcome);
size_t tool_each_to_request(const struct tool_each *e); /* planned keys with `approvals` */
/* Prints each distinct text of the keys with this outcome once, with their names. */
void tool_each_show(const struct tool_each *e, enum tool_outcome outcome);
/* Prints the summary, in which `done` names the planned or changed keys. Returns the exit code. */
int tool_each_finish(const struct tool_each *e, const char *done);

#define TOOL_ALL_KEYS_OPT                                                                          \
    {                                                                                              \
        .name = "all", .arg = TOOL_FLAG, .help = "instead of --key: every key in the folder"       \
    }

#endif
