/* `pleiad audit read --save`: the files with which `pleiad audit receipt` verifies an entry. */
#ifndef PL_TOOLS_AUDIT_SAVED_H
#define PL_TOOLS_AUDIT_SAVED_H

#include "private/archive.h"
#include "tools/tool.h"

struct audit_saver {
    const char *folder; /* NULL: nothing is saved */
    char path[4096];    /* of the last file */
    pl_err error;       /* why that file was not written; otherwise NULL */
};

/* Creates the folder and its parents. */
PL_CHECKED pl_err audit_save_begin(const struct audit_saver *s);
/* Writes the entry's files and those of its log, unless it has no receipt yet. */
PL_CHECKED pl_err audit_save(struct audit_saver *s, const struct pl_audit_log *log,
                             const struct pl_audit_entry *m);

#endif
