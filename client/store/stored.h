/* A descriptor that is about to be replaced: a file, which is locked, or a caller's slot. */
#ifndef PL_CLIENT_STORE_STORED_H
#define PL_CLIENT_STORE_STORED_H

#include "client/internal.h"
#include "client/store/store.h"
#include "platform/platform.h"
#include "private/custody.h"

struct pl_stored {
    const char *path;
    const struct pl_descriptor_slot *slot; /* NULL: the file at `path` */
    char *lock_file; /* PATH.lock, which stands in for the file when there is a slot */
    bool locked;
    int fd;
    struct pl_wr text;
    struct pl_descriptor d; /* parsed from `text`, and not verified */
};

/* Locks and reads it. DESCRIPTOR_BUSY. Close a zeroed *s in any case. */
PL_CHECKED pl_err pl_stored_open(struct pl_stored *s, const char *path,
                                 const struct pl_descriptor_slot *slot);
/* Reads it without a lock, from the slot, or else from `path`, or else from `text`. */
PL_CHECKED pl_err pl_stored_read(struct pl_stored *s, const char *path,
                                 const struct pl_descriptor_slot *slot, struct pl_span text);
/* Replaces `text` and `d`, but not yet what is stored. Pointers into them become invalid. */
PL_CHECKED pl_err pl_stored_set(struct pl_stored *s, struct pl_span text);
/* Replaces what is stored, and then does the same. A slot ignores `how`. */
PL_CHECKED pl_err pl_stored_replace(struct pl_stored *s, struct pl_span text, enum pl_file_how how);
/* Repeats the save to a slot, which may have been interrupted between two of its own copies. */
PL_CHECKED pl_err pl_stored_confirm(const struct pl_stored *s);
void pl_stored_close(struct pl_stored *s);

/* Whether pl_store_write() has set a file with this digest aside. */
bool pl_store_has_kept(const char *folder, const char *name, const char *suffix,
                       const uint8_t *digest);

#endif
