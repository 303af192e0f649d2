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
/* Tracks a key that was restored as NAME.deleted-ID, unless it is tracked already. */
PL_CHECKED pl_err pl_deleted_track(struct pl_hsm *hsm, struct pl_span descriptor);
/* Makes the memo of this key, if there is one, the record of its name again. If another key has
 * that name, it tracks this one and returns NAME_TAKEN. */
PL_CHECKED pl_err pl_deleted_give_back(bool *out_named, struct pl_hsm *hsm,
                                       struct pl_span descriptor);
/* Removes the memo with this name, if it is one. */
PL_CHECKED pl_err pl_deleted_remove(struct pl_hsm *hsm, const char *name);

#endif
