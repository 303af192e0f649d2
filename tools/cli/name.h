/* What a person gives as --key. tool_key_resolve() is the only function that interprets it. */
#ifndef PL_TOOLS_CLI_NAME_H
#define PL_TOOLS_CLI_NAME_H

#include "private/inventory.h"
#include "tools/job.h"

/* In the order in which they are tried. */
enum tool_key_form {
    TOOL_FORM_UNKNOWN = 0,
    TOOL_FORM_NAME,    /* NAME or APPLICATION/NAME of a key or secret in the folder or the team */
    TOOL_FORM_FILE,    /* the path of a descriptor */
    TOOL_FORM_DISK,    /* a LUKS2 container */
    TOOL_FORM_TRACKED, /* the full or short name under which the team tracks a descriptor */
};

struct tool_found {
    const char *given;
    enum tool_key_form form;
    char path[PATH_MAX];              /* of its descriptor, or of a copy for the last two forms */
    const struct pl_key_health *item; /* of a tracked name; it belongs to the finder */
    char detail[PL_REPORT_LINE];      /* of an error */
};

/* Who asks the vaults for what the folder lacks: `hsm`, or else `job`. */
struct tool_finder {
    const struct tool *t;
    struct pl_hsm *hsm;
    const struct tool_job *job;
    bool refreshes;            /* also fetch the record of a key that the folder has */
    bool no_inventory;         /* the caller is not the folder's member */
    struct pl_health *tracked; /* NULL until it is needed */
};
void tool_finder_end(struct tool_finder *f);
PL_CHECKED pl_err tool_finder_read_tracked(struct tool_finder *f);

/* NAME_UNKNOWN also for an ambiguous name, and for a tracked one whose descriptor the command would
 * rewrite; a note then says why. *out has the form and the detail even after an error. */
PL_CHECKED pl_err tool_key_resolve(struct tool_found *out, struct tool_finder *f,
                                   const char *given);

/* The functions that return int give -1 to go on, or the exit code after reporting the error. */
int tool_key_fail(const struct tool *t, const struct tool_found *key, pl_err e);
/* Resolves a key for a call of the library. An unknown name is left to that call, which can find a
 * key without a folder, and can tell that one was lost. */
int tool_key_find(struct tool_found *out, const struct tool *t, struct pl_hsm *hsm,
                  const char *given);
/* The name or path by which the library finds the key. */
const char *tool_key_locator(const struct tool_found *key);

/* For a command that has --descriptor. Before it runs, the first function gives that option a value
 * if --key names one key. tool_job_begin() calls the second, which corrects the value in place. */
int tool_key_expect(struct tool *t);
int tool_key_settle(const struct tool *t, const struct tool_job *j, enum tool_who who);
bool tool_is_in_tee(void);

#endif
