/* The paths of the KV secrets in a history. An entry that lacks its path gets that of another entry
 * about the same record, or of the secret that is there now. */
#ifndef PL_TOOLS_AUDIT_PATHS_H
#define PL_TOOLS_AUDIT_PATHS_H

#include "pleiad/audit.h"
#include "tools/tool.h"

enum { AUDIT_RECORD_SIZE = 65 };

struct audit_path {
    char record[AUDIT_RECORD_SIZE]; /* first, as the key of the tree */
    bool part;                      /* the record has a part of a large value */
    char path[];
};

struct audit_paths {
    void *tree;
    bool lacking; /* a selected entry has had no known path since the last listing */
};

/* Learns from any entry, which the history shows if it is `selected`. NO_MEMORY. */
PL_CHECKED pl_err audit_paths_learn(struct audit_paths *all, const struct pl_audit_entry *entry,
                                    bool selected);
/* Lists the team's secrets if a path is lacking. After a failure, it stays unknown. */
void audit_paths_complete(struct audit_paths *all, struct pl_hsm *hsm);
const struct audit_path *audit_paths_find(const struct audit_paths *all, const char *record);
void audit_paths_free(struct audit_paths *all);

#endif
