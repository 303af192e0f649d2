/* The names of the copies in a vault's whole log, which has only their handles. */
#ifndef PL_TOOLS_AUDIT_COPIES_H
#define PL_TOOLS_AUDIT_COPIES_H

#include "pleiad/audit.h"
#include "pleiad/inventory.h"
#include "tools/tool.h"

struct audit_copy {
    uint8_t handle[16], vault_id[PL_ID_BYTES], signer_sha256[32];
    size_t serial; /* of two descriptors with one copy, the one that was added first counts */
    char *name;
    unsigned k, vaults;
    bool shown; /* its vault's whole log includes it */
};

struct audit_copies {
    struct audit_copy *copy;
    size_t n;
};

PL_CHECKED pl_err audit_copies_add(struct audit_copies *all, const char *name,
                                   const struct pl_descriptor_info *key);
/* Adds the descriptors that the folder has set aside, such as those of destroyed keys, and those of
 * deleted keys in the inventory, which may be NULL. It then prepares the list for searching. */
PL_CHECKED pl_err audit_copies_finish(struct audit_copies *all, const struct tool *t,
                                      struct pl_hsm *hsm, const struct pl_health *inventory);
/* Only prepares the list for searching. */
void audit_copies_sort(struct audit_copies *all);
/* A copy with this handle at any vault, or NULL. A successor keeps the handles that it takes over.
 */
const struct audit_copy *audit_copies_with_handle(const struct audit_copies *all,
                                                  const uint8_t *handle);
/* The copy that an entry of this vault is about, which is then `shown`. NULL unless the vault has
 * signed a descriptor's statement about it, since any member can invent a descriptor. */
const struct audit_copy *audit_copies_match(struct audit_copies *all,
                                            const uint8_t vault_id[static PL_ID_BYTES],
                                            const struct pl_audit_entry *entry);
bool audit_copies_shown(const struct audit_copies *all, const struct pl_descriptor_place *copy);
void audit_copies_free(struct audit_copies *all);

#endif
