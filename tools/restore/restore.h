/* pleiad restore, and what other commands need in order to take part in one.
 *
 * The vaults know how far a restore is. What they cannot know travels in one restore file
 * (private/team_state.h), which each participant reads and rewrites.
 *
 * Functions that return int give -1 to go on, or else the exit code of an error that they have
 * reported. */
#ifndef PL_TOOLS_RESTORE_RESTORE_H
#define PL_TOOLS_RESTORE_RESTORE_H

#include "private/backup.h"
#include "private/team_state.h"
#include "tools/team/team.h"

/* ---- lead.c, open.c: these always return an exit code ---------------------------------------- */

/* With names, it brings only those items back. */
int restore_lead(struct tool *t, const char *const *name, size_t names);
int restore_open(struct tool *t);

/* ---- output.c -------------------------------------------------------------------------------- */

/* Both end a step that has succeeded, and return its exit code. --json prints only `step`. */
int restore_say_next(const struct tool *t, const char *step, const char *format, ...)
    __attribute__((format(printf, 3, 4)));
int restore_ask_custodians(const struct tool *t, const char *path, unsigned missing);
/* Reports the event's error, or raises *missing to the custodians whom its successor lacks. */
void restore_count_missing(unsigned *missing, const struct tool *t,
                           const struct pl_backup_event *event);

/* ---- file.c ---------------------------------------------------------------------------------- */

/* The id of the folder's team, or that of --team for a folder that has none yet. */
int restore_team_id(uint8_t out[static 32], struct tool *t);
/* For a participant: brings the command's folder up to date from the state that `path` names. */
int restore_follow(struct tool *t, const char *path, const struct pl_team_state *state);
/* Brings the state's request into force, if its quorum has signed and it is the team's next. */
int restore_enact(struct tool *t, struct tool_team *team, const struct pl_team_state *state);
/* Writes a restore file with all that the command's folder knows. `request` may be NULL. */
PL_CHECKED pl_err restore_write(const struct tool *t, const char *path,
                                const struct pl_approval *request, struct pl_span backup);

/* ---- fork.c ---------------------------------------------------------------------------------- */

/* If a request for a roster was refused with `why` because its requester has missed a change, and
 * the vaults cannot tell them, this writes the folder's rosters to a file and says so. */
void restore_export_if_newer(const struct tool *t, const struct pl_team *team,
                             const struct pl_approval *request, pl_err why);
/* For a folder whose history is not the state's. It gives up its own if --abandon names that.
 * Otherwise it shows the difference and both ways out, and refuses. */
int restore_settle_fork(struct tool *t, const char *path, const struct pl_team_state *other);

#endif
