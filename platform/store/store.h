/* A vault's directory: the sealed root, the log and its snapshots in files, and the log thread.
 *
 *     root.sealed          core/ledger's blob, written beside, synced, renamed
 *     root.parts           the same root for peers and custodians: daemons/vaultd/parts.c
 *     log.<epoch>          a segment: zero-filled ahead, then frames; one epoch each; never reused
 *     log.<first>-<last>   a pack (ledger/pack.h) that has replaced these segments; never modified
 *     snapshot.<index>     the last two
 *     archived.<epochs>    a segment or pack that no start needs; may be taken away. With
 *                          .<YYYYMMDD> behind it, the vault removes it after that day
 *     tree.<level>         hashes of the log's tree: a cache, made anew when it is not there
 *     last-head            of a vault that was retired: the rest cannot be opened any more
 *     *.new                unfinished; removed at the next start
 *
 * Order of calls: pl_store_dir, then pl_store_root_make (directory empty) or pl_store_root_load,
 * then pl_store_open, which replays, then pl_store_start. One process holds a directory.
 *
 * What is never done: a first start in a directory that holds anything; writing to a log that was
 * found damaged; sealing other bytes under a nonce that was used; publishing an entry as durable
 * that a power cut could take away.
 *
 * A start reads the log from the epoch of the newest snapshot on, and of older files only the
 * names. They are linked to the log later, newest first: each must end with the tag that the next
 * one follows. Nothing is read from a file before that, and every byte is verified as it is read.
 *
 * Damage in what a start reads. A last frame of the last segment with an all-zero 512-byte sector
 * is an interrupted write of which nothing was acknowledged: it is cut, and the report says so (log
 * a TAIL_CUT). Anything else that is not as it was written stops the start: the error and the
 * report name file, offset and frame, nothing is changed. That includes a newest snapshot that does
 * not open although an older one and the log could give the same state: who wants that moves the
 * file away by hand, because a disk that loses snapshots is something a person must know. The log
 * cannot show that its end was taken away whole: witnesses do that.
 */
#ifndef PL_STORE_STORE_H
#define PL_STORE_STORE_H

#include "ledger/ledger.h"
#include "ledger/tree.h"
#include "platform/store/io.h"

/* Fills out with n random bytes. */
typedef pl_err pl_store_entropy(void *ctx, uint8_t *out, size_t n);

enum { PL_STORE_NAME = 64 };

/* Where something is: what an operator needs to find it. */
struct pl_store_place {
    char file[PL_STORE_NAME]; /* inside the directory; "" unknown */
    uint64_t offset;          /* bytes */
    uint64_t epoch, sequence;
    int os_error; /* errno of a failed call, or 0 */
};

/* ---- the directory and the sealed root ------------------------------------------------------ */

struct pl_store_dir;

#define PL_LAST_HEAD "last-head"

enum pl_store_found {
    PL_FOUND_UNKNOWN = 0,
    PL_FOUND_NOTHING, /* no directory, an empty one, or the remains of a birth cut short */
    PL_FOUND_VAULT,   /* a sealed root */
};

/* Opens (or makes, 0700) and locks the directory. io and path are kept. out_found says which of
 * the two root functions is to be called. STORE_BUSY: another process has it. STORE_PERMISSIONS:
 * others can enter it. STORE_ROOT_MISSING: a log or snapshot but no sealed root;
 * STORE_RETIRED: and a last head. STORE_NOT_EMPTY:
 * no vault, but other files. */
PL_CHECKED pl_err pl_store_dir(struct pl_store_dir **out, enum pl_store_found *out_found,
                               struct pl_store_place *out_place, const struct pl_io *io,
                               const char *path);
void pl_store_dir_close(struct pl_store_dir *d); /* NULL allowed; after pl_store_close */

/* Seals `root` for the first time; refused (STORE_NOT_EMPTY) unless PL_FOUND_NOTHING. Durable when
 * it returns. salt: 32 fresh random bytes. */
PL_CHECKED pl_err pl_store_root_make(struct pl_store_dir *d, const struct pl_vault_root *root,
                                     const uint8_t seal_key[static PL_AES_KEY_BYTES],
                                     const uint8_t salt[static PL_EPOCH_SALT_BYTES],
                                     const char *sealer);
/* ROOT_FORMAT, ROOT_SEAL: a person must resolve it; never a first start. out_sealer (17 bytes, may
 * be NULL) receives the sealer's name in any case. */
PL_CHECKED pl_err pl_store_root_load(struct pl_store_dir *d, struct pl_vault_root *out_root,
                                     char *out_sealer,
                                     const uint8_t seal_key[static PL_AES_KEY_BYTES]);
/* The sealer's name alone, for choosing the seal key; "" if the file is unreadable. */
void pl_store_root_sealer(struct pl_store_dir *d, char out[static PL_SEALER_BYTES + 1]);
/* Replaces the blob by one under another seal key (reseal): beside, synced, renamed. */
PL_CHECKED pl_err pl_store_root_reseal(struct pl_store_dir *d, const struct pl_vault_root *root,
                                       const uint8_t seal_key[static PL_AES_KEY_BYTES],
                                       const uint8_t salt[static PL_EPOCH_SALT_BYTES],
                                       const char *sealer);

struct pl_store_renewal {
    const uint8_t *seal_key, *salt, *fresh; /* salt and fresh: 32 new random bytes each */
    const char *sealer;
    int64_t now_s, every_s;
    uint64_t first_epoch, next_epoch; /* the report's: the host may have moved files since */
    bool at_once;                     /* the last secret is due however young it is */
    uint64_t roster_serial;           /* recorded with a new secret, unless it is 0 */
    const uint8_t *roster_basis;
};
/* In on_replayed: forgets the log's older secrets that no file needs, and generates another for the
 * epochs to come when the last is older than every_s, was used, and fewer than PL_LOG_SECRETS are
 * needed. Durable when it returns. After an error `root` may be ahead of the disk: do not go on
 * with it. */
PL_CHECKED pl_err pl_store_root_renew(struct pl_store_dir *d, struct pl_vault_root *root,
                                      const struct pl_store_renewal *how);

/* For good: overwritten, which a disk need not do in place, and removed. */
PL_CHECKED pl_err pl_store_root_erase(struct pl_store_dir *d);

/* ---- opening: replay ------------------------------------------------------------------------ */

struct pl_store;

struct pl_store_report {
    uint64_t entries;              /* in the log, those under the snapshot too */
    uint8_t root[PL_SHA256_BYTES]; /* of its tree, with so many leaves */
    uint64_t from_snapshot;        /* entries whose effect came with the snapshot; 0: none used */
    uint64_t frames, segments;     /* read and verified */
    uint64_t entries_read;         /* of these, given to on_entry */
    uint64_t first_epoch;          /* of the oldest segment; 0: none */
    uint64_t next_epoch;           /* that this start begins */
    bool tree_made; /* its files were not those of the snapshot: they are made anew */
    bool tail_cut;  /* `place` says what */
    uint64_t tail_bytes;
    bool direct;                 /* O_DIRECT works here */
    struct pl_store_place place; /* on error: of the damage */
};

struct pl_store_options {
    struct pl_store_dir *dir; /* kept */
    struct pl_arena *secrets; /* for keys, a few kilobytes, taken in open and never given back */
    const struct pl_vault_root *root; /* kept: lives as long as the store */
    const uint8_t *vault_id;          /* PL_VAULT_ID_BYTES, copied */
    pl_store_entropy *entropy; /* kept; NULL: the system's. Called in open, by the log thread and
                                * in snapshot */
    /* Replay, all in the thread that calls open. NULL: not wanted. An error ends the start. */
    pl_err (*on_snapshot)(void *ctx, struct pl_span chunk, bool last);
    pl_err (*on_entry)(void *ctx, const struct pl_entry *entry);
    /* The log was replayed and is good; no epoch was begun. Its place is the error's. */
    pl_err (*on_replayed)(void *ctx, struct pl_store_report *report);
    /* Called by the log thread after `durable` or the state changed; must not block. */
    void (*wake)(void *ctx);
    void *ctx;          /* of the five callbacks */
    size_t frame_bytes; /* 0: PL_FRAME_BYTES_MAX; a multiple of 4096 */
    bool archived;      /* the oldest segments may be missing as far as a snapshot covers them; the
                         * report's first_epoch is to be compared with what the log says of it */
    size_t segment_bytes; /* 0: 16 MiB; a multiple of 4096, at least frame_bytes, at most 64 MiB */
};

/* Gives the newest snapshot and then each entry from its index on to the callbacks, cuts a torn
 * last frame, writes the last good frame's bytes once more (a kernel that reported an error for
 * them may show them and yet not have them on disk), and prepares the segment of a new epoch. It
 * verifies every frame from the snapshot's epoch on, or the whole log if tree.* have to be rebuilt.
 * Errors: CORRUPT (FRAME_*, SNAPSHOT_*, STORE_SEGMENT, STORE_LOG_SHORT), STORAGE; *out is NULL
 * then, and with CORRUPT nothing on disk was changed but tree.*. out_report is filled in any case.
 */
PL_CHECKED pl_err pl_store_open(struct pl_store **out, struct pl_store_report *out_report,
                                const struct pl_store_options *options);

/* ---- running -------------------------------------------------------------------------------- */

/* Starts the log thread. Without it a test turns the log by hand. */
PL_CHECKED pl_err pl_store_start(struct pl_store *s);
/* One turn of the log thread: what is in the open frame is sealed, written and published. False
 * when there was nothing to do, or the disk is full. Never together with a running thread. */
bool pl_store_turn(struct pl_store *s);

enum pl_store_state {
    /* A write failed twice. If the disk was full, the log thread repeats it until there is room,
     * and the store then runs again. Otherwise nothing becomes durable until a restart. */
    PL_STORE_LOCKED = 0,
    PL_STORE_RUNNING,
};
enum pl_store_state pl_store_state(const struct pl_store *s);
/* A size that the tree has reached only since the store last resumed; 0 if it never has. */
uint64_t pl_store_resumed(const struct pl_store *s);
/* Why it is locked: PL_OK while it runs. */
pl_err pl_store_error(struct pl_store *s, struct pl_store_place *out_place);

/* Appending does no I/O. Entries get indexes in the order of calls, so both calls are made under
 * the vault's mutex, one after the other.
 * room: would so many entries of so many body bytes together fit into the open frame now? LOG_FULL
 * (AGAIN: the log thread is writing, try after the next wake), LOG_LOCKED (LOCKED), ENTRY_SIZE (a
 * body over PL_ENTRY_BODY_MAX, or more than any frame holds).
 * append: returns the entry's index. Cannot fail: room said yes under the same hold of the mutex
 * (asserted). If the store locks itself in between, the entry is durable later or never. */
PL_CHECKED pl_err pl_store_room(struct pl_store *s, size_t entries, size_t body_bytes);
uint64_t pl_store_append(struct pl_store *s, enum pl_entry_kind kind, struct pl_span body);
/* In place of room, after that has said LOG_LOCKED: whether one entry may be appended all the same,
 * to be written once the disk has room. If not, the store stays locked until a restart. */
bool pl_store_defer(struct pl_store *s, size_t body_bytes);
/* Whether a full disk has locked the store for good, and a restart would lose no deferred entry. */
bool pl_store_awaits_restart(struct pl_store *s);

/* The number of durable entries: entry i is durable when i < pl_store_durable(). Monotone; any
 * thread, no lock. */
uint64_t pl_store_durable(const struct pl_store *s);
uint64_t pl_store_appended(struct pl_store *s); /* entries below it were appended */
/* Blocks until entries below `count` are durable: LOG_LOCKED when the store locks. For start,
 * stop and tools; workers wait for `wake`. Needs the thread. */
PL_CHECKED pl_err pl_store_wait(struct pl_store *s, uint64_t count);

/* ---- the log's tree -------------------------------------------------------------------------- */

/* The log thread hashes each entry into the tree of ledger/tree.h as it writes it. Others see it as
 * it was at the last cut, when all of it was durable. */
enum {
    PL_STORE_AHEAD = 8192, /* blank leaves that one BLANK entry lets be shown: 21 idle minutes */
    PL_STORE_BLANKS = 64,  /* cost a start as much as an entry does */
};

/* Makes another head, with all that was appended. Under the vault's mutex, as an append; no I/O.
 *     PL_CUT_PUBLIC  for everybody: made at a fixed cadence, and completed by blank leaves
 *                    (pl_cut_blanks), it tells nothing
 *     PL_CUT_BARE    for witnesses alone, at any time: as it is */
enum pl_cut { PL_CUT_NONE = 0, PL_CUT_BARE, PL_CUT_PUBLIC };
void pl_store_cut(struct pl_store *s, enum pl_cut kind);

/* Blocks until a head with entries below `count` can be shown. As pl_store_wait. */
PL_CHECKED pl_err pl_store_wait_shown(struct pl_store *s, uint64_t count);

/* The tree at its last cut, for one thread. */
struct pl_store_view {
    struct pl_store *store;
    struct pl_crypto *crypto;
    struct pl_frontier f;
    struct pl_head head;
    unsigned behind; /* what the disk had not taken then */
};
/* LOG_HEAD before the first cut of this start. */
PL_CHECKED pl_err pl_store_view(struct pl_store *s, struct pl_store_view *out, struct pl_crypto *c);
/* The tree as the start found it, with the blank leaves that the log has reserved. It contains
 * every checkpoint of earlier starts. Only before the first append. */
PL_CHECKED pl_err pl_store_view_opened(struct pl_store *s, struct pl_store_view *out,
                                       struct pl_crypto *c);
/* The log as it was read at the start, and that it grew from the head of this size, where it did.
 */
PL_CHECKED pl_err pl_store_grown(struct pl_store *s, struct pl_crypto *c, struct pl_head *out,
                                 struct pl_proof *out_grown, uint64_t from);
/* From files that the host can write to: what is made of them is to be checked against v->head
 * before it leaves the vault. v stays the caller's. */
struct pl_tiles pl_store_tiles(struct pl_store_view *v);
/* What was made of them is not v->head's. The next start makes the files anew, unless a part of the
 * log was put away. Returns STORE_TREE; or STORE_BEHIND, and nothing is wrong but that the disk did
 * not take all of them: ask again after the next cut. */
PL_CHECKED pl_err pl_store_tiles_wrong(struct pl_store_view *v);
/* Appends a tile, or a bundle of entries (each is its commitment), checked. TREE_TILE: the tree has
 * none there, or not as wide. STORE_TREE: a file is not what the log says, as above; the other
 * tiles serve. */
PL_CHECKED pl_err pl_store_tile(struct pl_store_view *v, struct pl_wr *out,
                                const struct pl_tile *tile);

/* ---- reading back --------------------------------------------------------------------------- */

/* False: enough; this entry is the first of the next call. epoch is for pl_entry_salt. */
typedef bool pl_store_each(void *ctx, const struct pl_epoch *epoch, const struct pl_entry *entry);
/* Gives the durable entries from *from on to `each`, those of one file at most, and moves *from
 * behind them: where it stands still, there are no more. Reads the disk; one thread at a time, the
 * others wait. LOG_UNVERIFIED: many older files are still to be linked; ask again. */
PL_CHECKED pl_err pl_store_read(struct pl_store *s, struct pl_crypto *c, uint64_t *from,
                                pl_store_each *each, void *ctx);

/* ---- snapshots ------------------------------------------------------------------------------ */

/* The state that is current now, as a place in the log. Called under the vault's mutex together
 * with taking the copy of the state that will be written; no I/O. One at a time. */
struct pl_store_mark {
    uint64_t index; /* entries whose effect the state holds */
    uint64_t frame; /* private */
};
void pl_store_mark(struct pl_store *s, struct pl_store_mark *out);
/* Durable entries that a start would replay after the last mark. */
uint64_t pl_store_since(struct pl_store *s);

/* Fills out with the next bytes of the state; fewer than cap only at the end, and then not before
 * every entry is durable whose effect they hold. */
typedef pl_err pl_store_pull(void *ctx, uint8_t *out, size_t cap, size_t *out_n);

/* Writes the marked state: waits until its entries are durable, writes beside, syncs, renames,
 * removes all but the newest two. Blocks; called by the snapshot thread only. An error leaves the
 * older ones as they were and does not lock the store: STORE_BEHIND while tree.* are not whole. A
 * mark at index 0 has no frame to chain to and is refused (SNAPSHOT_EMPTY). With a hand-turned log
 * the entries must be durable already. */
PL_CHECKED pl_err pl_store_snapshot(struct pl_store *s, const struct pl_store_mark *mark,
                                    pl_store_pull *pull, void *ctx);

/* ---- closed files -----------------------------------------------------------------------------
 */

/* Lets the log thread begin another segment soon, although the current one is not full. */
void pl_store_end_segment(struct pl_store *s);

/* The next three handle one file each, and block as pl_store_read does. An error names its place,
 * loses nothing and does not lock the store. */

/* Links the newest of the files that the start did not read. Packing, scrubbing and archiving see
 * only linked files. *out_more: others are left. */
PL_CHECKED pl_err pl_store_link(struct pl_store *s, struct pl_crypto *c, bool *out_more,
                                struct pl_store_place *out_place);

/* Replaces the oldest closed segment by a pack. With `extend`, that also replaces the pack that the
 * previous call made, if it is smaller than a segment. *out_bytes is the pack's size, or 0 if there
 * was nothing to pack. A segment that cannot be read is skipped until a scrub finds it good. */
PL_CHECKED pl_err pl_store_pack(struct pl_store *s, struct pl_crypto *c, bool extend,
                                uint64_t *out_bytes, struct pl_store_place *out_place);

struct pl_store_scrub {
    uint64_t epoch; /* where the next call goes on; 0 before and after a pass */
    uint64_t bytes; /* of the file that was verified */
};
/* Verifies the next closed file, and moves on also after an error. Beside a good pack, it removes
 * the files that an interrupted pl_store_pack left. */
PL_CHECKED pl_err pl_store_scrub(struct pl_store *s, struct pl_crypto *c,
                                 struct pl_store_scrub *state, struct pl_store_place *out_place);

/* ---- archiving --------------------------------------------------------------------------------
 */

/* A file that ends before the older of two snapshots. */
struct pl_store_spare {
    uint64_t epoch, end; /* its last epoch; its entries are below `end` */
};
/* The oldest of them, in order; returns how many. */
size_t pl_store_spare(struct pl_store *s, struct pl_store_spare *out, size_t max);
/* Renames it and all older files to archived.*; renamed back before a start, they are part of the
 * log. keep_until is a date as YYYYMMDD, or 0 for ever. Blocks. `archived` of pl_store_options lets
 * the next start do without them. */
PL_CHECKED pl_err pl_store_put_away(struct pl_store *s, const struct pl_store_spare *spare,
                                    uint32_t keep_until, size_t *out_files);
/* Removes the archived files whose date is before `today`. */
PL_CHECKED pl_err pl_store_remove_archived(struct pl_store *s, uint32_t today, size_t *out_files);

/* Ends the thread, which first writes what was appended; wipes and frees. Without a thread, what
 * was not turned is lost. NULL allowed. */
void pl_store_close(struct pl_store *s);

#endif
