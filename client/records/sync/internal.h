/* The state behind sync.h. */
#ifndef PL_CLIENT_RECORDS_SYNC_INTERNAL_H
#define PL_CLIENT_RECORDS_SYNC_INTERNAL_H

#include "client/records/kinds/application.h"
#include "client/records/sync/bundle.h"
#include "client/records/sync/lineage.h"
#include "client/records/register/pins.h"
#include "client/records/sync/sync.h"

/* ---- files.c --------------------------------------------------------------------------------- */

/* keys/.records/NAME: the record that the files were last equal to. */
struct pl_cached {
    bool exists, committed;
    uint8_t id[PL_VALUE_ID];
    struct pl_bundle bundle;
};

/* A member's folder, and the id under which it takes leases. */
struct pl_cache {
    char folder[PL_HSM_PATH_SIZE];
    char descriptor[PL_HSM_PATH_SIZE]; /* an application's, outside `folder`; otherwise empty */
    uint8_t desk[PL_DESK_BYTES];
    uint32_t absent_kinds; /* for a glance: no name had a file of kind i when bit i was set */
};
/* Creates what is missing. */
PL_CHECKED pl_err pl_cache_open(struct pl_cache *out, struct pl_crypto *c, const char *folder);

struct pl_sync {
    struct pl_hsm *hsm;
    struct pl_register reg;
    struct pl_cache cache;
    struct pl_cell cell; /* it has the name */
    struct pl_cached cached;
    struct pl_bundle noted; /* only the suffixes */
    struct pl_bundle staged;
    struct pl_lease lease; /* in the record, as far as it is known */

    int lock;
    unsigned depth;
    unsigned deadline_ms;  /* for repeating a read or a write; 0: that of the pl_hsm */
    struct pl_sync *outer; /* another one that this thread has open */

    bool pulled;    /* the cell has been read, and the files follow it */
    bool changed;   /* a pull has changed a file */
    bool displaced; /* and that file had a change of its own */
    bool lacking;   /* the files are to be uploaded although they have not changed */
    bool removing;  /* a missing descriptor is not restored */
    bool overruled; /* the files follow the pins, and the newest value does not */
    bool held, deferred;
    bool has_synced_note; /* keys/.records/NAME was there at first, or a pull has written it */
    bool pins_restored;   /* as in struct pl_sync_order */
    bool restricts;       /* pl_sync_restrict() by an administrator */
    bool displaces;       /* pl_sync_displace() */
    bool overrides;       /* and it has waited for a lease that it may disregard */
    bool interleaved;     /* another desk has written between two writes of this handle */
    uint64_t written;     /* the version of its last write; 0: none */
    int64_t renewed_s;
    pl_err failure; /* of pl_sync_keep(); NULL: none */
    char detail[PL_DETAIL_SIZE];
};

/* Where the record's file with this suffix is kept. */
PL_CHECKED pl_err pl_sync_path(char out[static PL_HSM_PATH_SIZE], const struct pl_sync *r,
                               const char *suffix);
/* Leaves r->cached empty if the file is missing or damaged. */
void pl_cached_read(struct pl_sync *r);
/* Makes r->cached this bundle and the cell's value. Without a descriptor, the file is removed. */
PL_CHECKED pl_err pl_cached_write(struct pl_sync *r, const struct pl_bundle *b);
/* The same after a push. A power cut may undo it, as if the program had died before this step. */
PL_CHECKED pl_err pl_cached_write_pushed(struct pl_sync *r, const struct pl_bundle *b);
PL_CHECKED pl_err pl_files_read(struct pl_bundle *out, struct pl_sync *r);
/* Whether the folder's file has changed since it was last in the record, and cannot be parsed. */
bool pl_file_is_damaged(const struct pl_sync *r, const struct pl_bundled *file);
/* Replaces the files `local` by `next`. Contents that no record has had, and a descriptor that is
 * removed or with `other_key` replaced, stay as NAME.SUFFIX.kept-DIGEST. */
PL_CHECKED pl_err pl_files_replace(struct pl_sync *r, const struct pl_bundle *local,
                                   const struct pl_bundle *next, bool other_key);

/* ---- restored.c ------------------------------------------------------------------------------ */

/* Whether the folder may know more than the records, because it has yet to follow a restore. */
bool pl_sync_predates_restore(const struct pl_sync *r);
/* Whether the caller is an administrator of a team that awaits a restore. */
bool pl_sync_is_restoring(const struct pl_sync *r);
/* If the folder predates a restore, gives `next` what its files know beyond that. */
PL_CHECKED pl_err pl_sync_keep_later(struct pl_bundle *next, const struct pl_sync *r,
                                     const struct pl_bundle *local);
/* Gives the folder's wanted state what `other` knows beyond it. */
PL_CHECKED pl_err pl_sync_take_later(struct pl_sync *r, const struct pl_bundle *other);
/* Whether a restore or a deletion has taken the name from this key, which is tracked instead. */
bool pl_sync_is_displaced(const struct pl_sync *r, struct pl_span descriptor);

/* ---- trust.c --------------------------------------------------------------------------------- */

/* Checks a descriptor against the anchor and the record's name. */
PL_CHECKED pl_err pl_sync_verify(const struct pl_sync *r, struct pl_span descriptor);
/* Asks the key's vaults. PL_TRUE if it is deleted or destroyed, or the caller has no right to it.
 */
enum pl_tri pl_key_is_gone(const struct pl_sync *r, struct pl_span descriptor);
/* pl_review_freeze() for each of the descriptor's holders. Of several errors, it returns one that
 * may pass. */
PL_CHECKED pl_err pl_sync_freeze(const struct pl_sync *r, const struct pl_descriptor *d,
                                 const struct pl_api_operation *freeze);
/* Whether the roster declares all its vaults lost. A backup may still bring such a key back. */
bool pl_key_is_lost(const struct pl_sync *r, struct pl_span descriptor);

/* ---- sync.c ---------------------------------------------------------------------------------- */

/* pl_sync_open() for a name in a cache that is open. */
PL_CHECKED pl_err pl_sync_open_in(struct pl_sync **out, struct pl_hsm *hsm,
                                  const struct pl_cache *cache, const char *name,
                                  unsigned patience_ms);
/* Whether this thread has a record open. */
bool pl_sync_any_is_open(void);
/* After a pull: whether a write would restore the pinned key's record, or add a pin at one of the
 * vaults in `holding`. */
bool pl_sync_needs_pins(const struct pl_sync *r, uint64_t holding);
/* The last change of state that the pulled record names, as a JSON string; empty if none. */
struct pl_span pl_sync_wanted_state(const struct pl_sync *r);
/* DESCRIPTOR_BUSY, explained. */
PL_CHECKED pl_err pl_sync_overtaken(const struct pl_sync *r);

/* ---- unchanged.c ----------------------------------------------------------------------------- */

struct pl_remembered {
    uint8_t roster[32], id[PL_VALUE_ID];
    struct pl_outline outline;
    /* The kinds of its files, and their stamp when they last matched; zeros: they have not yet. */
    uint32_t kinds;
    uint8_t stamp[32];
};
/* Before the record is closed: notes its outline for pl_hsm_check_record(), if the files follow its
 * newest value. */
void pl_sync_remember(const struct pl_sync *r);
/* False if nothing is noted under the current roster. */
bool pl_sync_recall(struct pl_remembered *out, const struct pl_register *reg, const char *name);
void pl_sync_store_outline(const struct pl_register *reg, const char *name,
                           const struct pl_remembered *m);
void pl_sync_forget_outline(const struct pl_register *reg, const char *name);

/* ---- stamp.c --------------------------------------------------------------------------------- */

/* Whether the folder's files are still those of the remembered value. It may renew *m. */
bool pl_sync_has_files_of(struct pl_remembered *m, const struct pl_register *reg,
                          const char *folder, const char *name);

/* ---- feed.c ---------------------------------------------------------------------------------- */

struct pl_record_feed;
/* The time until which the feed shows that the vaults have kept this outline, or 0. */
int64_t pl_record_feed_covers(struct pl_record_feed *feed, const char *name,
                              const struct pl_remembered *m);

/* ---- pull.c ---------------------------------------------------------------------------------- */

/* The second half of a pull, for the value in r->cell. */
PL_CHECKED pl_err pl_sync_follow(struct pl_sync *r);
/* Adds the unfinished splits in `from`, up to a limit, without the descriptor `except`. */
PL_CHECKED pl_err pl_bundle_add_splits(struct pl_bundle *out, const struct pl_sync *r,
                                       const struct pl_bundle *from, struct pl_span except);
/* The same from the pulled record, if it has no key. */
PL_CHECKED pl_err pl_sync_add_listed_splits(struct pl_bundle *out, const struct pl_sync *r,
                                            struct pl_span except);
/* Whether the files say something that the record does not. */
bool pl_sync_is_unsent(struct pl_sync *r);

/* ---- all.c ----------------------------------------------------------------------------------- */

/* What the folder has under a name, without taking its lock. `id` may be NULL. */
struct pl_glance {
    bool cached, unsent, has_id;
    /* When the files were last equal to the record: their kinds, and the descriptor's SHA-256. */
    uint32_t kinds;
    uint8_t descriptor[32];
};
struct pl_glance pl_cache_glance(const struct pl_cache *cache, const struct pl_register *reg,
                                 const char *name, const uint8_t *id);
/* pl_register_fill() after a listing of its own. */
PL_CHECKED pl_err pl_sync_found(const struct pl_register *reg, const struct pl_cache *cache);

#endif
