/* The names of the copies in an audit archive. Entries have only handles, and a key's present
 * descriptor no longer lists a vault that has left. So the archive keeps each descriptor that it
 * has seen, as keys/DIGEST.json with {"descriptor":B64U, "name":NAME}. */
#ifndef PL_TOOLS_AUDIT_ARCHIVED_H
#define PL_TOOLS_AUDIT_ARCHIVED_H

#include "tools/audit/sources.h"

/* Adds the present descriptors of all named and tracked keys to the archive. */
PL_CHECKED pl_err audit_archive_keep_names(const struct tool *t, struct pl_hsm *hsm,
                                           const char *archive);

/* Hears of a file that is unusable. */
typedef pl_err audit_damage(void *arg, const char *path);
struct audit_naming {
    const char *archive;
    struct pl_hsm *hsm;
    const struct pl_history_sources *sources; /* they must have been opened */
    const struct tool_key_items *items;       /* that have selected them */
    audit_damage *damaged;
    void *arg;
};
/* Adds the archived copies of the selected keys. Those of a key that is gone are NAME@former. */
PL_CHECKED pl_err audit_archive_add_names(struct pl_history_copies *out,
                                          const struct audit_naming *n);

#endif
