/* The memo of a deleted key whose name was freed. It is called `deleted-` and the key's id.
 *
 * It is a bundle with the agent's files, and with the descriptor as that of a former copy. Such a
 * record describes no named key, so released programs neither report it nor act on it. Its version
 * is the time of the deletion. */
#ifndef PL_CLIENT_RECORDS_KINDS_DELETED_H
#define PL_CLIENT_RECORDS_KINDS_DELETED_H

#include "client/records/sync/bundle.h"
#include "client/records/register/register.h"

/* The descriptor in the record with this name and these files; empty unless it is such a memo. */
struct pl_span pl_deleted_descriptor(const char *name, const struct pl_bundle *b);
/* Writes the memo of a key that has its files in the folder. */
PL_CHECKED pl_err pl_deleted_keep(struct pl_hsm *hsm, struct pl_span descriptor);
/* The same with the files of a record, which `maker` has made. */
PL_CHECKED pl_err pl_deleted_store(struct pl_hsm *hsm, struct pl_span descriptor,
                                   const struct pl_bundle *files, const uint8_t *maker);
/* Reads this key's memo into a zeroed *out, which stays empty if there is none. */
PL_CHECKED pl_err pl_deleted_read(struct pl_bundle *out, uint8_t out_maker[static PL_RECORD_MAKER],
                                  struct pl_hsm *hsm, struct pl_span descriptor);
/* Adds those files of `from` that an agent keeps beside a descriptor. */
PL_CHECKED pl_err pl_deleted_copy_files(struct pl_bundle *out, struct pl_crypto *c,
                                        const struct pl_bundle *from);
/* Tracks a key that was restored as NAME.deleted-ID, unless it is tracked already; or ends that. */
PL_CHECKED pl_err pl_deleted_track(struct pl_hsm *hsm, struct pl_span descriptor, bool is_tracked);
/* Removes this key's memo, if it has one. */
PL_CHECKED pl_err pl_deleted_forget(struct pl_hsm *hsm, struct pl_span descriptor);
/* Removes the memo with this name, if it is one. */
PL_CHECKED pl_err pl_deleted_remove(struct pl_hsm *hsm, const char *name);

#endif
