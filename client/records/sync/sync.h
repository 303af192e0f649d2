/* In a team's folder, keys/ is a cache of the records that the vaults keep (register.h). A record
 * holds the files of one name, and a lease.
 *
 *     pl_sync_open()    lock the name in this folder
 *     pl_sync_pull()    make its files those of the record
 *     pl_sync_keep()    before acting at a vault, and before and after writing a file: take or
 *                         renew the lease, and give the record whatever the files now say
 *     pl_sync_close()   the same once more if there is need, and give the lease up
 *
 * For any other descriptor the handle is NULL, and each of these succeeds at once. */
#ifndef PL_CLIENT_RECORDS_SYNC_SYNC_H
#define PL_CLIENT_RECORDS_SYNC_SYNC_H

#include "client/records/register/register.h"

enum { PL_SYNC_URGENT_MS = 1000 }; /* for pl_sync_hurry(), when a right is being removed */

struct pl_sync;

/* Whether the pl_hsm's folder caches a team's records. */
bool pl_sync_has_cache(const struct pl_hsm *hsm);

/* `descriptor` is keys/NAME.key, and need not exist. A thread that has it open already gets the
 * same handle. It contacts no vault. DESCRIPTOR_BUSY after patience_ms. */
PL_CHECKED pl_err pl_sync_open(struct pl_sync **out, struct pl_hsm *hsm, const char *descriptor,
                               unsigned patience_ms);
void pl_sync_close(struct pl_sync **r);
/* Shortens the wait for a silent vault. */
void pl_sync_hurry(struct pl_sync *r, unsigned deadline_ms);
/* For a change that takes access away. An administrator then waits only PL_SYNC_URGENT_MS for a
 * creator's lease, and disregards it afterwards. That creator's next write fails, but vaults check
 * no leases, so the caller must survey the copies after its own write. */
void pl_sync_restrict(struct pl_sync *r);
/* The same for anybody's lease. An administrator or maintainer can move copies, so the caller must
 * first have signed a hold on the key. */
void pl_sync_displace(struct pl_sync *r);
/* A DESCRIPTOR.removed-ID or DESCRIPTOR.retired-ID that may be new. The others are found by name.
 */
void pl_sync_note(struct pl_sync *r, const char *path);
/* The same as a pl_store_leftover_fn, which skips temporary files. */
pl_err pl_sync_note_leftover(void *record, const char *path, bool temporary);

/* One vault is enough. After an error the files are as before. RECORD_*. */
PL_CHECKED pl_err pl_sync_pull(struct pl_sync *r);
/* The same for a caller that cannot do without the record. It waits for vaults that are away. */
PL_CHECKED pl_err pl_sync_pull_patiently(struct pl_sync *r);
/* The same for a caller that is about to write, whose first write then needs no prepare.
 * Unless it fails, `meanwhile` has run, before any file changed. Returns whether one has. */
PL_CHECKED pl_err pl_sync_pull_to_write(bool *out_changed, struct pl_sync *r,
                                        struct pl_meanwhile meanwhile);
/* Pulls until no other desk has the lease. DESCRIPTOR_BUSY after patience_ms. */
PL_CHECKED pl_err pl_sync_await(struct pl_sync *r, unsigned patience_ms);
/* Whether it has been pulled, and no other desk had the lease then. */
bool pl_sync_is_current(const struct pl_sync *r);
/* Whether this handle has the lease, and nobody else is known to have written since its first
 * write. Its next write fails if somebody has. */
bool pl_sync_is_only_writer(const struct pl_sync *r);
/* Whether another desk had the lease at the last pull. */
bool pl_sync_is_leased(const struct pl_sync *r);
/* Whether this desk had the lease then, perhaps from a command that was interrupted. */
bool pl_sync_has_own_lease(const struct pl_sync *r);
/* Whether such a lease still runs although this handle has not taken it, and keeps others waiting.
 */
bool pl_sync_has_abandoned_lease(const struct pl_sync *r);
/* Whether its name can be pinned; see pins.h. */
bool pl_sync_has_pins(const struct pl_sync *r);
/* Whether the caller's role allows pl_sync_keep(). */
bool pl_sync_is_writable(const struct pl_sync *r);
/* Needs a majority. DESCRIPTOR_BUSY if another desk has the lease, or has changed the record; the
 * files are then that desk's. Once it has failed, it fails again. RECORD_*. */
PL_CHECKED pl_err pl_sync_keep(struct pl_sync *r);
/* Adds a file that the caller is about to write to the next pl_sync_keep(), so that one write of
 * the record both takes the lease and announces the change. */
PL_CHECKED pl_err pl_sync_stage(struct pl_sync *r, enum pl_store_kind kind, struct pl_span text);
/* Drops the staged files and a failure of pl_sync_keep(), for a caller that starts again. */
void pl_sync_restart(struct pl_sync *r);
/* While this is set, pl_sync_keep() only holds the lease, and changed files wait for its end. Use
 * it only for changes that another desk could find out from the vaults. */
void pl_sync_defer(struct pl_sync *r, bool deferred);
/* After a pull, for a caller that is waiting anyway: saves the next write its prepare. */
void pl_sync_prepare_write(struct pl_sync *r);
/* The last pl_sync_keep(), which gives the lease up in the same write. */
PL_CHECKED pl_err pl_sync_finish(struct pl_sync *r);
/* In these two, `meanwhile` runs during the write if there is one. */
PL_CHECKED pl_err pl_sync_keep_with(struct pl_sync *r, struct pl_meanwhile meanwhile);
PL_CHECKED pl_err pl_sync_finish_with(struct pl_sync *r, struct pl_meanwhile meanwhile);
/* pl_sync_await() and pl_sync_keep(), again while other desks are first. */
PL_CHECKED pl_err pl_sync_take(struct pl_sync *r, unsigned patience_ms);
/* After a pull: writes the record to all vaults if one that answers lacks it or its pin, or if
 * an interrupted command of this desk has not sent its files or ended its lease. `holding` has the
 * ids of the vaults that have a copy, since no other takes a pin. */
PL_CHECKED pl_err pl_sync_spread(bool *out_written, struct pl_sync *r, struct pl_span holding);
/* Frees the name, and sets its files aside. STATE if a vault still has the key. */
PL_CHECKED pl_err pl_sync_remove(struct pl_sync *r);

/* ---- unfinished.c ---------------------------------------------------------------------------- */

/* Lists a first split's shares in the record of a claimed name, before any of them is activated. */
PL_CHECKED pl_err pl_sync_begin_split(struct pl_sync *r, struct pl_span descriptor);
/* Makes the split the name's key, and gives the lease up. Earlier unfinished splits become its
 * former shares. The caller then stores the descriptor; if it does not, the next pull does. */
PL_CHECKED pl_err pl_sync_finish_split(struct pl_sync *r, struct pl_span descriptor);

/* ---- all.c ----------------------------------------------------------------------------------- */

struct pl_unchanged {
    char name[PL_HSM_NAME_MAX + 1];
    uint8_t descriptor[32]; /* the SHA-256 of the folder's NAME.key */
};

struct pl_sync_order {
    bool fills; /* as an administrator: pl_register_fill() */
    bool accept_loss;
    bool confirms_restore;
    /* A pin is final, so none is added while a restore is awaited, until its review sets this. */
    bool pins_restored;
    bool dry_run;           /* write to no vault */
    bool only_listed;       /* do not look for files that have changed */
    bool values;            /* also the split keys that hold the values of private/kv.h */
    struct pl_steps *steps; /* may be NULL */
    /* Receives a struct pl_unchanged for names that neither side has changed, in the order of the
     * names. May be NULL. */
    struct pl_wr *unchanged;
    struct pl_filled filled;
    /* With `fills`, this counts the names that got pins, or their pinned key again, in `pinned`. It
     * costs a read for each. */
    bool counts_pins;
    size_t pinned;
    /* Set by the caller: no record is written only to pin it at a successor that awaits its copy.
     */
    bool before_repair;
    _Atomic bool unfinished; /* a name was busy, or has failed for a reason that may pass */
};
/* Pulls the records that have changed, and uploads the files that have. It goes on after a key has
 * failed, and returns the first error. */
PL_CHECKED pl_err pl_sync_all(struct pl_hsm *hsm, struct pl_sync_order *order);
/* Appends the descriptor in the record of this name, without using a folder. NAME_UNKNOWN. */
PL_CHECKED pl_err pl_sync_fetch(struct pl_wr *out, struct pl_hsm *hsm, const char *name);
/* The same for a stored name, and for a caller that checks itself where the key comes from. */
PL_CHECKED pl_err pl_sync_fetch_unchecked(struct pl_wr *out, struct pl_hsm *hsm, const char *name);
/* Gives an unused name a record with this descriptor, without using a folder. DESCRIPTOR_BUSY. */
PL_CHECKED pl_err pl_sync_create(struct pl_hsm *hsm, const char *name, struct pl_span descriptor);

/* ---- keys.c ---------------------------------------------------------------------------------- */

/* pl_hsm_sync() of all names. `steps` and `unchanged` are as in struct pl_sync_order. */
PL_CHECKED pl_err pl_sync_folder(struct pl_hsm *hsm, struct pl_steps *steps,
                                 struct pl_wr *unchanged);
/* Whether this error of pl_hsm_key_find() calls for pl_sync_fetch(): there is no cache, or it is
 * read-only. */
bool pl_sync_is_uncached(const struct pl_hsm *hsm, pl_err e);

struct pl_app_sync {
    struct pl_hsm *borrowed;
    struct pl_sync *record;
};
/* pl_sync_open() for a function that has only an app. Close *out in any case. */
PL_CHECKED pl_err pl_app_sync_open(struct pl_app_sync *out, struct pl_app *app,
                                   const struct pl_anchor *anchor, const char *descriptor);
void pl_app_sync_close(struct pl_app_sync *a);
/* Opens the record of a key that is about to be split, and reserves its name. NAME_TAKEN. */
PL_CHECKED pl_err pl_app_sync_claim(struct pl_app_sync *out, struct pl_app *app,
                                    const struct pl_anchor *anchor, const char *descriptor);
/* Whether the key may have a record, and that has not been read within the last second. */
bool pl_hsm_key_may_refetch(const struct pl_hsm_key *key);
/* Makes the key follow its record, if that can be read. `through` is its pl_hsm or a borrowed one.
 */
void pl_hsm_key_refetch(struct pl_hsm_key *key, struct pl_hsm *through, unsigned patience_ms);
/* For the I/O thread, when no replica serves a call: reads the key's record in the background. */
void pl_hsm_key_doubt(struct pl_hsm_key *key);
/* For a descriptor that is in no cache: CALL_ARGUMENT if a record has the same key. */
PL_CHECKED pl_err pl_sync_check_absent(struct pl_hsm *hsm, const struct pl_descriptor *d,
                                       struct pl_span descriptor);

#endif
