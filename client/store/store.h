/* The local store: the paths of the files in a folder's keys/, and beside a descriptor elsewhere.
 * files.def lists them, and stored.h locks and replaces a descriptor. Nothing here contacts a
 * vault. A function that builds a path fails with FILE_KIND if the path does not fit. */
#ifndef PL_CLIENT_STORE_STORE_H
#define PL_CLIENT_STORE_STORE_H

#include "client/base/common.h"

#include <limits.h>

/* Relative to the folder: the directory, and a pattern for its descriptors. */
#define PL_STORE_DIRECTORY   "/keys"
#define PL_STORE_DESCRIPTORS PL_STORE_DIRECTORY "/*.key"

enum { PL_SUFFIX_SIZE = 24, PL_STORE_ID_BYTES = 4 };

/* ---- table.c: the kinds of files ------------------------------------------------------------- */

enum pl_store_kind {
    PL_STORE_OTHER = 0, /* a temporary, archived or unknown file */
#define KEY_FILE(kind, suffix, recorded, mode) PL_STORE_##kind,
#include "client/store/files.def"
#undef KEY_FILE
    PL_STORE_KINDS
};

struct pl_store_row {
    const char *suffix; /* without the digits of a former descriptor */
    bool recorded;      /* a team's record carries the file */
    unsigned mode;
};
const struct pl_store_row *pl_store_row(enum pl_store_kind kind);
/* Whether it describes former copies. A key may have many such files, each with its own id. */
bool pl_store_is_former(enum pl_store_kind kind);
/* The suffix of one such file. */
void pl_store_former_suffix(char out[static PL_SUFFIX_SIZE], enum pl_store_kind kind,
                            const uint8_t id[static PL_STORE_ID_BYTES]);
/* The kind that has exactly this suffix, such as "key.wanted". */
enum pl_store_kind pl_store_kind_of(const char *suffix);
/* Splits a file name NAME.SUFFIX. The name is empty if the result is PL_STORE_OTHER. */
enum pl_store_kind pl_store_parse(char out_name[static PL_HSM_NAME_MAX + 1], const char *file);
/* The kind of former descriptor that a path's last extension names, with any id and in any
 * directory; otherwise PL_STORE_OTHER. */
enum pl_store_kind pl_store_former_kind(const char *path);
PL_CHECKED pl_err pl_hsm_check_name(const char *name); /* NAME_FORM */

/* ---- paths.c: files by a key's name ---------------------------------------------------------- */

/* FOLDER/keys/NAME.SUFFIX. NAME_FORM. pl_hsm_folder_file() takes the suffix as text. */
PL_CHECKED pl_err pl_store_path(char out[static PL_HSM_PATH_SIZE], const char *folder,
                                const char *name, enum pl_store_kind kind);
/* Splits FOLDER/keys/NAME.key, and resolves the folder. False for any other path. */
bool pl_store_locate(char out_folder[static PATH_MAX], char out_name[static PL_HSM_NAME_MAX + 1],
                     const char *descriptor);
/* Whether the descriptor's file is called NAME.key, in any directory. */
bool pl_store_is_named(const char *descriptor, const char *name);
/* Visits the descriptors of this name that pl_hsm_folder_archive() has renamed. It reads the whole
 * directory, and ends with the first error of `visit`. */
PL_CHECKED pl_err pl_store_each_archived(const char *folder, const char *name,
                                         pl_err (*visit)(void *arg, const char *path), void *arg);
/* Creates a private directory durably, unless it exists. */
PL_CHECKED pl_err pl_store_make_dir(const char *path);
/* Creates keys/ if it is missing, and with `cache` also keys/.records/. */
PL_CHECKED pl_err pl_store_create(const char *folder, bool cache);
/* Creates this file of client/keys/pinned.c unless it exists, and sets `out` to its path. */
#define PL_STORE_PINNED_SINCE PL_STORE_DIRECTORY "/.pinned-since"
PL_CHECKED pl_err pl_store_begin_pinning(char out[static PL_HSM_PATH_SIZE], const char *folder,
                                         int64_t since_s);
/* Writes FOLDER/keys/NAME.SUFFIX durably. With a digest, the file is set aside for a person as
 * NAME.SUFFIX.kept-DIGEST. */
PL_CHECKED pl_err pl_store_write(const char *folder, const char *name, const char *suffix,
                                 const uint8_t *kept_digest, struct pl_span contents);

/* What a member's folder remembers of its team's records, in keys/.records/. */
enum pl_cache_file {
    PL_CACHE_DIRECTORY = 0,
    PL_CACHE_RECORD, /* the record that the files of a name last matched */
    PL_CACHE_LOCK,   /* the lock of a name */
    PL_CACHE_CURSORS,
    PL_CACHE_FOLDER_ID,
    PL_CACHE_PLAIN,    /* the last listing of the plain records */
    PL_CACHE_GUARDED,  /* and of the guarded ones */
    PL_CACHE_SURVEYED, /* the keys that the last repair has found healthy */
};
/* `name` is empty except for a record and its lock. */
PL_CHECKED pl_err pl_store_cache_path(char out[static PL_HSM_PATH_SIZE], const char *folder,
                                      enum pl_cache_file file, const char *name);
bool pl_store_cache_has(const char *folder, enum pl_cache_file file, const char *name);

/* ---- beside.c: files by a descriptor's path -------------------------------------------------- */

/* These take only kinds whose suffix starts with "key", and name the file in an error's detail. */
PL_CHECKED pl_err pl_store_beside(char out[static PL_HSM_PATH_SIZE], const char *descriptor,
                                  enum pl_store_kind kind);
PL_CHECKED pl_err pl_store_former_path(char out[static PL_HSM_PATH_SIZE], const char *descriptor,
                                       enum pl_store_kind kind,
                                       const uint8_t id[static PL_STORE_ID_BYTES]);
bool pl_store_has(const char *descriptor, enum pl_store_kind kind);
PL_CHECKED pl_err pl_store_replace(const char *descriptor, enum pl_store_kind kind,
                                   struct pl_span contents);
PL_CHECKED pl_err pl_store_replace_as(const char *descriptor, enum pl_store_kind kind,
                                      struct pl_span contents, enum pl_file_how how);
/* Succeeds also if the file does not exist. */
PL_CHECKED pl_err pl_store_remove(const char *descriptor, enum pl_store_kind kind);

/* ---- each.c: listing ------------------------------------------------------------------------- */

/* Its strings are valid during the callback. */
struct pl_store_entry {
    const char *path;
    enum pl_store_kind kind;
    const char *name;   /* of the key; empty for PL_STORE_OTHER */
    const char *suffix; /* for PL_STORE_OTHER, the file's whole name */
};
typedef pl_err pl_store_entry_fn(void *arg, const struct pl_store_entry *entry);
/* Reports every entry of keys/, including KV values and unknown files, in no order and in constant
 * memory. A missing directory is empty; one that cannot be read is an error. An error of `found`
 * ends the listing. A file that is replaced meanwhile may be missed or reported twice. */
PL_CHECKED pl_err pl_store_each(const char *folder, pl_store_entry_fn *found, void *arg);

/* Strings in the order of strcmp(). Free a zeroed list in any case. */
struct pl_store_list {
    char **text;
    size_t n;
};
void pl_store_list_free(struct pl_store_list *list);
/* Adds the name of each PL_STORE_KEY and PL_STORE_PENDING, including those of KV values. */
PL_CHECKED pl_err pl_store_names(struct pl_store_list *out, const char *folder);
/* Adds the names that have a PL_CACHE_RECORD. */
PL_CHECKED pl_err pl_store_cached_names(struct pl_store_list *out, const char *folder);

/* The former descriptors and temporary files of one directory, which only a listing can find. A
 * command about many keys lists keys/ once. Free a zeroed index in any case. */
struct pl_store_index {
    char *directory; /* with a final slash; NULL: none has been listed */
    struct pl_store_list paths;
};
PL_CHECKED pl_err pl_store_index_read(struct pl_store_index *out, const char *folder);
void pl_store_index_free(struct pl_store_index *index);
/* Reports those of one descriptor. Lists its directory unless `index` covers that. */
typedef pl_err pl_store_leftover_fn(void *arg, const char *path, bool temporary);
PL_CHECKED pl_err pl_store_leftovers(const struct pl_store_index *index, const char *descriptor,
                                     pl_store_leftover_fn *found, void *arg);
/* Removes the index's temporary files that no command is still writing. */
void pl_store_remove_temporary(const struct pl_store_index *index);

#endif
