/* Sealing one value, so that no vault can read it. Nothing outside seal.c knows how that is done.
 * `entry` is the name of the record that refers to the value. */
#ifndef PL_CLIENT_KV_COMPAT_SEAL_H
#define PL_CLIENT_KV_COMPAT_SEAL_H

#include "client/records/kinds/kv_entry.h"

/* Names a value of this length, without contacting a vault. */
PL_CHECKED pl_err pl_sealed_new(struct pl_sealed *out, size_t bytes);
/* Whatever this leaves at a vault, also if it is interrupted, either expires or has a record whose
 * name starts with the entry's. */
PL_CHECKED pl_err pl_seal(struct pl_hsm *hsm, const char *entry, const struct pl_sealed *s,
                          struct pl_span policy, struct pl_span value);
/* Appends the value. NAME_UNKNOWN if it has been discarded. */
PL_CHECKED pl_err pl_unseal(struct pl_wr *out, struct pl_hsm *hsm, const char *entry,
                            const struct pl_sealed *s);
/* Destroys as much as exists of it. */
PL_CHECKED pl_err pl_sealed_discard(struct pl_hsm *hsm, const char *entry,
                                    const struct pl_sealed *s);
/* The same for one record of a value. */
PL_CHECKED pl_err pl_sealed_discard_part(struct pl_hsm *hsm, const char *name);

#endif
