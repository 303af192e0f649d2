/* How far each copy's log was read: the file of `pleiad audit follow --state`. Its lines are
 * "VAULT_ID HANDLE INDEX SIZE ROOT", and those of keys that are not being read are kept. */
#ifndef PL_TOOLS_AUDIT_POSITIONS_H
#define PL_TOOLS_AUDIT_POSITIONS_H

#include "pleiad/audit.h"
#include "tools/tool.h"

struct audit_position {
    uint8_t vault_id[PL_ID_BYTES], handle[16];
    uint64_t next; /* the index at which reading continues */
    uint64_t size; /* of the last checkpoint seen; 0: none */
    uint8_t root[32];
};

struct audit_positions {
    struct audit_position *at;
    size_t n;
};

/* `path` may be NULL, and a missing file is empty. AUDIT_STATE, FILE_*. */
PL_CHECKED pl_err audit_positions_load(struct audit_positions *p, const char *path);
/* Flushes standard output first, so that a crash may repeat lines but never skips one. */
PL_CHECKED pl_err audit_positions_save(const struct audit_positions *p, const char *path);
/* Finds or adds the position of a copy. *out is valid until another is added. */
PL_CHECKED pl_err audit_position_of(struct audit_position **out, struct audit_positions *p,
                                    const struct pl_descriptor_place *copy);
void audit_positions_free(struct audit_positions *p);

#endif
