/* The holds that `pleiad profile retire` signs when it selects all keys of an application. They
 * stop the build also in the templates, in later keys, and in keys that the selection misses.
 * Functions that return int give -1 to go on, or the exit code. */
#ifndef PL_TOOLS_PROFILE_LITERAL_HOLDS_H
#define PL_TOOLS_PROFILE_LITERAL_HOLDS_H

#include "policy/team/builds.h"
#include "private/builds.h"
#include "private/templates.h"
#include "tools/cli/each_key.h"

/* Zero it. It stays empty unless the caller is an administrator of a team that takes holds. */
struct tool_holds {
    struct pl_templates templates;
    struct pl_builds *builds; /* NULL: they could not be read */
    struct pl_build_id *at;   /* the builds that have the command's name */
    size_t n;
    bool are_sought; /* in the keys that are being planned */
};
void tool_holds_free(struct tool_holds *holds);

/* Finds the builds in the templates and lists. What it cannot read is only reported. */
int tool_holds_begin(struct tool_holds *holds, const struct tool_each *e);
/* Finds them in a key whose retirement is planned. */
PL_CHECKED pl_err tool_holds_search(struct tool_holds *holds, const struct tool_each *e,
                                    const struct tool_each_key *key, struct pl_admin *admin);
/* Ends the search, and says what will be signed. */
void tool_holds_show(struct tool_holds *holds, const struct tool_each *e);
/* Whether any of the builds is not retired yet. */
bool tool_holds_are_due(const struct tool_holds *holds);
/* Signs the holds on those. It goes on after a failure. */
int tool_holds_sign(const struct tool_holds *holds, const struct tool_each *e);

#endif
