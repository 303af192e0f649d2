/* `pleiad key restore --from` takes the last steps of `pleiad restore`, which
 * tools/restore/command.c has. */
#ifndef PL_TOOLS_CLI_FROM_BACKUP_H
#define PL_TOOLS_CLI_FROM_BACKUP_H

#include <stddef.h>

struct tool;

/* Runs `pleiad restore BACKUPS` for these items, with the options that both commands have. Returns
 * the exit code. */
int restore_items(const struct tool *t, const char *backups, const char *const *name, size_t names);

#endif
