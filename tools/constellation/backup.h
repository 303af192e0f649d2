/* The commands of private/backup.h. Each returns an exit code. */
#ifndef PL_TOOLS_CONSTELLATION_BACKUP_H
#define PL_TOOLS_CONSTELLATION_BACKUP_H

#include "private/backup.h"
#include "tools/custodian/custodian.h"

/* ---- backup.c -------------------------------------------------------------------------------- */

extern const struct tool_opt tool_backup_opts[];
int tool_backup(struct tool *t);

/* Prints events as they come: errors on standard error, and the others as lines or JSON. */
struct tool_backup_output {
    struct tool *t;
    const struct tool_pgp *pgp;             /* NULL unless a custodian restores */
    int declined;                           /* the exit code if they did not agree; otherwise -1 */
    char path[PATH_MAX];                    /* of the backup that was named last */
    uint8_t team[32];                       /* that the backups must be of; zeros: any */
    bool foreign;                           /* one was of another */
    bool unchecked;                         /* one has no index */
    bool has_summary;                       /* the caller then prints what the backup restores */
    uint64_t left_out;                      /* keys */
    size_t waiting;                         /* vaults that need further custodians */
    size_t saved, failed;                   /* vaults */
    struct pl_place missing[PL_VAULTS_MAX]; /* the ids of those that failed */
    struct pl_wr json;
};
struct pl_backup_order tool_backup_order(struct tool_backup_output *out, struct tool *t,
                                         const char *folder);
/* Ends the output, and reports the call's result. */
int tool_backup_end(struct tool_backup_output *out, const char *folder, pl_err e);

/* ---- restore.c ------------------------------------------------------------------------------- */

/* For pl_backup_order.show: tells a custodian which vault is to get which backup. */
void tool_show_successor(void *arg, const struct pl_backup_event *event);
/* Asks the custodian whether to send their parts. Returns -1 if they agree. */
int tool_confirm_parts(struct tool *t);
int tool_backup_restore(struct tool *t, const struct tool_custodian *c); /* recover --backup */
extern const struct tool_opt tool_confirm_opts[];
int tool_confirm_restore(struct tool *t);
/* The same for `pleiad restore`, whose courier takes the request. It returns -1 once the keys are
 * unfrozen. */
int tool_confirm_by(struct tool *t, struct tool_courier courier);
/* Waits until the vaults have unfrozen the keys of a restore that the roster confirms. */
int tool_await_confirmation(struct tool *t);

#endif
