/* What an approver's own folder knows about the keys and people in a request. */
#ifndef PL_TOOLS_APPROVAL_NAMES_H
#define PL_TOOLS_APPROVAL_NAMES_H

#include "private/team.h"
#include "tools/tool.h"

/* Zero it first. The members are opened when a request needs them. */
struct tool_names {
    struct pl_app *app;
    struct pl_team *team; /* NULL unless the folder is a team's */
    struct pl_anchor *anchor;
    struct pl_hsm *hsm;
    struct pl_app *member; /* with the folder's key, once that was needed for the records */
    bool synced;           /* all records were fetched, or they cannot be */
    bool offline;          /* a record could not be fetched */
};
/* pl_team_check() and pl_approval_find_key(), with the team's records if the vaults answer. Without
 * a folder, the request's key stays unknown. */
PL_CHECKED pl_err tool_names_check(struct tool_names *names, const struct tool *t,
                                   struct pl_approval *request);
/* Only pl_team_check(), after which the request's signatures can be counted. */
PL_CHECKED pl_err tool_names_check_team(struct tool_names *names, const struct tool *t,
                                        struct pl_approval *request);
/* After the full check: whether it acts only on shares that a reshare of a team's secret has
 * replaced. */
bool tool_names_retired(struct tool_names *names, const struct tool *t,
                        const struct pl_approval *request);
void tool_names_close(struct tool_names *names);

/* folder.c: `pleiad approval sign FOLDER` and `show FOLDER`. They return the exit code. */
int tool_sign_folder(struct tool *t, const char *folder, const char *key_name);
/* Prints nothing unless the folder is one that could be signed as a whole. */
int tool_summarise_folder(struct tool *t, const char *folder);
/* The same checks and summary for n changes of keys that are in memory. Returns -1 to go on. */
int tool_present_keys(struct tool *t, struct pl_approval *const *request, size_t n,
                      const char *subject);

#endif
