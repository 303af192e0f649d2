/* Selects audit entries by the option --by. */
#ifndef PL_TOOLS_AUDIT_FILTER_H
#define PL_TOOLS_AUDIT_FILTER_H

#include "private/audit.h"
#include "tools/tool.h"

enum {
    AUDIT_KEY_DIGITS = 8, /* that --by needs of a caller's digest */
    AUDIT_NAMELESS_MAX = 16,
};

struct audit_filter {
    const struct tool *t;
    bool of_team;
    char nameless[AUDIT_NAMELESS_MAX][AUDIT_KEY_DIGITS + 1]; /* callers that have had a warning */
    size_t nameless_keys;
};

/* The member who requested a change that another has presented, if --by names them; else empty. */
struct pl_span audit_wanted_requester(const struct tool *t, const char *principals);
/* Warns of an entry that it leaves out although its caller may be the wanted member. */
bool audit_filter_selects(struct audit_filter *f, const struct pl_audit_entry *m);

#endif
