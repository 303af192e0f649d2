/* A descriptor that is about to be replaced: a file, which is locked, or a caller's slot. */
#ifndef PL_CLIENT_STORE_STORED_H
#define PL_CLIENT_STORE_STORED_H

#include "client/internal.h"
#include "pleiad/custody.h"

struct pl_stored {
    const char *path;
    const struct pl_descriptor_slot *slot; /* NULL: the file at `path` */
    char *lock_file; /* PATH.lock, which stands in for the file when there is a slot */
    bool locked;
    int fd;
    struct pl_wr text;
    struct pl_descriptor d; /* parsed from `text`, and not verified */
};

/* Replaces the path of a symbolic link by that of its target, which is the file to rewrite. */
PL_CHECKED pl_err pl_follow_link(char path[static PL_HSM_PATH_SIZE]);
/* Locks and reads it. DESCRIPTOR_BUSY. Close a zeroed *s in any case. */
PL_CHECKED pl_err pl_stored_open(struct pl_stored *s, const char *path,
                                 const struct pl_descriptor_slot *slot);
/* Reads it without a lock, from the slot, or else from `path`, or else from `text`. */
PL_CHECKED pl_err pl_stored_read(struct pl_stored *s, const char *path,
                                 const struct pl_descriptor_slot *slot, struct pl_span text);
/* Replaces it durably, and then `text` and `d`. Pointers into those become invalid. */
PL_CHECKED pl_err pl_stored_replace(struct pl_stored *s, struct pl_span text);
/* Repeats the save to a slot, which may have been interrupted between two of its own copies. */
PL_CHECKED pl_err pl_stored_confirm(const struct pl_stored *s);
void pl_stored_close(struct pl_stored *s);

/* Whether the text is 8 to 64 hex digits. NULL is not. */
bool pl_is_id_prefix(const char *text);
bool pl_id_starts_with(const uint8_t id[static PL_ID_BYTES], const char *prefix);
/* The only place with this prefix; NULL if there is none, or more than one. */
const struct pl_place *pl_find_place(const struct pl_place *place, size_t n, const char *prefix);
/* The list's address of this vault, or else the one that is given. */
struct pl_place pl_newest_place(struct pl_place known, const struct pl_place *place, size_t n);
/* Where entry i is now, which may be the successor that the anchor's vault list names. */
struct pl_place pl_stored_place(const struct pl_stored *s, const struct pl_anchor *anchor,
                                size_t i);
/* Removes a file that may not exist. */
PL_CHECKED pl_err pl_remove_file(const char *path);

#endif
