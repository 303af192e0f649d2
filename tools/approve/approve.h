/* pleiad approve. Functions that return int give -1 to go on, or the exit code of an error that
 * they have reported. */
#ifndef PL_TOOLS_APPROVE_APPROVE_H
#define PL_TOOLS_APPROVE_APPROVE_H

#include "tools/cli/requests.h"

/* One request, and where it came from. */
struct review {
    struct tool_requests *r;
    struct pl_waiting *w;
    const char *path; /* of its file; NULL if it is in the records */
    char subject[PATH_MAX];
};

/* ---- present.c ------------------------------------------------------------------------------- */

/* Shows `w`, which is the request under review or its renewal, on standard error. */
int approve_present(const struct review *v, const struct pl_waiting *w);

/* ---- complete.c ------------------------------------------------------------------------------ */

/* Makes the change of each key of a portable request. r->keys then has their outcomes. */
int approve_complete_keys(struct tool_requests *r, const struct pl_waiting *w);
/* Brings the request's roster into force, unless it is, and does what must follow: it gives the
 * vaults their configuration, and repairs the keys. Any part can be repeated. */
int approve_complete_roster(struct tool_requests *r, const struct pl_waiting *w);
/* That repair by itself. */
int approve_repair(struct tool *t);

#endif
