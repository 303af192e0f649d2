/* Shared inside platform/store only. */
#ifndef PL_STORE_INTERNAL_H
#define PL_STORE_INTERNAL_H

#include "ledger/pack.h"
#include "platform/store/store.h"

#include <pthread.h>
#include <stdatomic.h>
#include <string.h>

enum {
    SEGMENT_BYTES = 16 << 20,
    SEGMENT_BYTES_MAX = 64 << 20,
    FILL_STEP_BYTES = 256 << 10, /* of zeros between two looks for work: below a millisecond */
    NAME_BYTES = PL_STORE_NAME,
};
#define PACK_NEW "pack.new"

/* ---- dir.c ---------------------------------------------------------------------------------- */

/* What a directory holds. */
struct names {
    uint64_t segments, last;            /* files of the log, and the largest epoch */
    uint64_t snapshots, newest, second; /* count, the two largest indexes */
    uint64_t oldest;
    unsigned tree; /* bit l: the file of tile level l is there */
    bool root, last_head;
    char other[NAME_BYTES]; /* one name that is not ours; "" none */
};

struct pl_store_dir {
    const struct pl_io *io;
    int fd;
    enum pl_store_found found;
};

/* A file of the log: a segment, or a pack of these epochs. */
struct log_file {
    uint64_t first, last;
    bool packed;
};
bool pl_log_file(struct log_file *out, const char *name); /* false: not the name of one */
void pl_log_name(char out[static NAME_BYTES], const struct log_file *file);
void pl_segment_name(char out[static NAME_BYTES], uint64_t epoch);
void pl_snapshot_name(char out[static NAME_BYTES], uint64_t index);
void pl_tree_name(char out[static NAME_BYTES], unsigned level);
/* STORE_FULL or STORE_IO for -errno `r`, and the place. out_place may be NULL. */
pl_err pl_io_failed(struct pl_store_place *out_place, const char *name, int64_t r);
PL_CHECKED pl_err pl_dir_names(struct pl_store_dir *d, struct names *out);
/* All n bytes from `at` on, however short the reads; STORE_IO at the end of the file too. */
PL_CHECKED pl_err pl_read_all(struct pl_store_dir *d, int fd, void *out, size_t n, uint64_t at);
PL_CHECKED pl_err pl_sync_names(struct pl_store_dir *d);
/* Syncs and closes fd, renames `from` to `to` and makes that durable. */
PL_CHECKED pl_err pl_finish_file(struct pl_store_dir *d, int fd, const char *from, const char *to);

#define SNAPSHOT_NEW "snapshot.new"
/* As pl_store_snapshot(). If `unnamed`, the file is made durable as SNAPSHOT_NEW. */
PL_CHECKED pl_err pl_snapshot_store(struct pl_store *s, const struct pl_store_mark *mark,
                                    pl_store_pull *pull, void *ctx, bool unnamed);
void pl_snapshots_prune(struct pl_store *s);
/* Gives the first snapshot of the root's generation its name, unless it or a later one has that
 * already. GENERATION_SNAPSHOT if there is none. */
PL_CHECKED pl_err pl_generation_settle(struct pl_store_dir *d, const struct pl_vault_root *root);
/* Zeroed memory of whole pages, left out of core dumps. unmap wipes the first `used` bytes. */
uint8_t *pl_map_pages(size_t n);
void pl_unmap_pages(uint8_t *p, size_t n, size_t used);

struct cursor_keys {
    struct pl_epoch epoch;
    uint8_t section[PL_AES_KEY_BYTES];
};

/* The frame at which a call of pl_store_read() has ended. */
struct bookmark {
    struct pl_epoch epoch; /* before that frame; its number is 0 if the bookmark is free */
    uint64_t at;           /* for pl_cursor_seek() */
};
enum { BOOKMARKS = 4 }; /* An auditor needs two, since the vault also reads ahead for policies. */

struct secrets {
    struct pl_epoch writer;
    struct cursor_keys reader; /* replay.c */
    struct pl_snapshot_codec snapshot;
    struct pl_blanks blanks;
    /* Under `reading`: */
    struct cursor_keys looking;
    struct bookmark bookmark[BOOKMARKS]; /* the most recently used one is first */
    uint8_t packing[PL_AES_KEY_BYTES];
};

/* ---- tree.c: the log's Merkle tree ----------------------------------------------------------- */

/* The frontier is in memory, made of what the log thread wrote or replay read. The files can be
 * made again while the whole log is there, so what a snapshot needs of them is synced before it:
 * tree.0 has each leaf's commitment, zeros (mostly holes) for a blank one; tree.1 and on the hashes
 * of that tile level. Hash i stands at 32 * i. */
struct pl_store;
struct tree {
    struct pl_store_dir *dir;
    const struct pl_blanks *blanks;
    struct pl_frontier f;
    struct pl_hash last[PL_TILE_WIDTH];  /* tree.0's last tile */
    struct pl_hash blank[PL_TILE_WIDTH]; /* what the blank leaves of one tile commit to */
    uint64_t blank_of;                   /* that tile's index + 1; 0: none */
    uint64_t written;                    /* leaves whose commitments are in the file */
    _Atomic int fd[PL_TILE_LEVELS];      /* -1: not open */
    struct pl_wr late;                   /* what could not be written yet; the log thread's */
    atomic_uint behind;                  /* odd: there is such; counted */
    atomic_bool lost;                    /* a sync failed: nobody knows what is on the disk */
};

void pl_tree_init(struct tree *t, struct pl_store_dir *dir, const struct pl_blanks *blanks);
void pl_tree_close(struct tree *t);
/* Goes on from a head that is believed, with the files' help; false: they do not lead there, and
 * nothing was changed. files: which are there. */
bool pl_tree_resume(struct tree *t, struct pl_crypto *c, const struct pl_head *from,
                    unsigned files);
/* The same from whatever the files have at this size. The caller must check the root that the tree
 * grows to. */
bool pl_tree_resume_at(struct tree *t, struct pl_crypto *c, uint64_t size, unsigned files);
void pl_tree_anew(struct tree *t); /* from the first entry on, which has to be there */
/* The entry's leaf, behind blank ones up to its index; nothing when the tree has it already. */
PL_CHECKED pl_err pl_tree_add(struct tree *t, struct pl_crypto *c, const struct pl_epoch *e,
                              const struct pl_entry *entry);
/* Blank leaves up to this size. */
PL_CHECKED pl_err pl_tree_fill(struct tree *t, struct pl_crypto *c, uint64_t size);
void pl_tree_flush(struct tree *t); /* to the files, with what is late */
/* Is all that was flushed durable? Any thread. */
bool pl_tree_sync(struct tree *t);
/* The next start makes the files anew, if the whole log is there. */
void pl_tree_spoil(struct pl_store *s);

/* ---- spans.c -------------------------------------------------------------------------------- */

/* A file, and its place in the chain of frames. */
struct span {
    struct log_file file;
    uint64_t epoch;  /* the first one that is read from it: an earlier file has any before */
    bool has_copies; /* other files hold some of its epochs, and nothing else */
    /* The rest is unknown until the file is linked to the log: */
    uint64_t first, end;               /* of its entries */
    uint8_t before[PL_GCM_TAG_BYTES];  /* the tag that it follows */
    uint8_t tag[PL_GCM_TAG_BYTES];     /* of its last durable frame */
    uint8_t salt[PL_EPOCH_SALT_BYTES]; /* of a segment's epoch */
};
/* The log's files in order, without a gap. The last one may be growing. */
struct spans {
    struct span *v;
    size_t n, cap;
    size_t unverified; /* so many of the first are not linked yet; changes under `reading` */
};
/* From the directory's names. Files before a gap, and those that a pack covers, are left out. */
PL_CHECKED pl_err pl_spans_list(struct spans *out, struct pl_store_dir *d);
/* A segment, before its first frame. */
PL_CHECKED pl_err pl_spans_add(struct spans *s, const struct pl_epoch *epoch, uint64_t first);
void pl_spans_remove(struct spans *s, size_t at, size_t n);
/* The first that has this epoch or a later one; s->n: none. */
size_t pl_spans_find(const struct spans *s, uint64_t epoch);
void pl_span_begin(struct span *span, const struct pl_epoch *epoch, uint64_t first);
void pl_span_extend(struct span *span, const struct pl_epoch *epoch); /* after a frame */
void pl_span_of_pack(struct span *span, const struct pl_pack *pack);

/* ---- cursor.c ------------------------------------------------------------------------------- */

/* What reading needs; all of it is borrowed. */
struct source {
    struct pl_store_dir *dir;
    const struct pl_vault_root *root;
    const uint8_t *vault_id;
    struct pl_crypto *c;
    struct cursor_keys *keys;     /* keys->epoch says where the cursor stands */
    struct pl_store_place *place; /* is kept up to date, for errors */
};

struct cursor {
    struct source source;
    struct log_file file;
    int fd;
    uint64_t size;
    struct pl_pack pack;              /* of a pack */
    const struct pl_section *section; /* that is read; NULL in a segment */
    uint64_t base, length, loaded;    /* the epoch's bytes in the file, and how many were read */
    uint64_t at;                      /* of the next frame, for pl_cursor_seek */
    uint8_t *window;
    size_t taken, filled, touched; /* of the window */
    size_t step;                   /* the bytes of the last read of a segment */
};

/* Opens the file, under another name unless that is NULL, and a pack's table. Close the cursor also
 * after an error. */
PL_CHECKED pl_err pl_cursor_open(struct cursor *k, const struct source *source,
                                 const struct log_file *file, const char *name);
void pl_cursor_close(struct cursor *k);
/* Goes before the first frame of an epoch. enter also checks that the file is the linked one;
 * after begin, that is for the caller to establish. */
PL_CHECKED pl_err pl_cursor_begin(struct cursor *k, uint64_t epoch);
PL_CHECKED pl_err pl_cursor_enter(struct cursor *k, const struct span *span, uint64_t epoch);
/* Returns to an earlier k->at of this epoch and file. The caller restores keys->epoch. */
PL_CHECKED pl_err pl_cursor_seek(struct cursor *k, uint64_t at);
/* Was the epoch's last frame read? That of a segment is the one with span->tag. */
bool pl_cursor_done(const struct cursor *k, const struct span *span);
/* The next frame, valid until the next call. */
PL_CHECKED pl_err pl_cursor_next(struct cursor *k, struct pl_frame_reader *out);
/* Behind the last frame: verifies that only zeros follow. */
PL_CHECKED pl_err pl_cursor_padding(struct cursor *k);

/* ---- read.c and verify.c: under `reading` ---------------------------------------------------- */

struct source pl_store_source(struct pl_store *s, struct pl_crypto *c,
                              struct pl_store_place *place);
struct span pl_store_span(struct pl_store *s, size_t at);
/* The first linked and closed file with this epoch or a later one; false: there is none. */
bool pl_store_closed_span(struct pl_store *s, uint64_t epoch, size_t *out_at, struct span *out);
/* Links the newest unverified file. out_bytes: how many that took to read. */
PL_CHECKED pl_err pl_link_older(struct pl_store *s, const struct source *source,
                                uint64_t *out_bytes);
/* Verifies every byte of a closed file. name: as for pl_cursor_open. out_bytes: its size. */
PL_CHECKED pl_err pl_verify_file(const struct source *source, const struct span *span,
                                 const char *name, uint64_t *out_bytes);

/* ---- replay.c -------------------------------------------------------------------------------
 */

/* What replay leaves for the log to go on from. */
struct replayed {
    struct pl_log_end end;
    uint64_t until; /* blank leaves may have been shown up to here */
    struct spans spans;
};

PL_CHECKED pl_err pl_replay(struct replayed *out, struct pl_store_report *report,
                            const struct pl_store_options *o, struct pl_crypto *c,
                            struct secrets *secrets, struct tree *tree);

/* ---- segment.c ------------------------------------------------------------------------------ */

/* The segment that is written, and the next one, which is filled with zeros ahead of its use. */
struct segments {
    struct pl_store_dir *dir;
    size_t bytes;
    int fd; /* -1: none */
    bool direct;
    char name[NAME_BYTES];
    uint64_t at;      /* where the next frame goes */
    int next_fd;      /* -1: not begun, or ready */
    uint64_t next_at; /* bytes of zeros in it */
    bool next_ready;
    bool ends_early; /* the current one is to end before it is full */
    uint8_t *zeros;  /* FILL_STEP_BYTES */
};

PL_CHECKED pl_err pl_segments_init(struct segments *g, struct pl_store_dir *dir, size_t bytes);
void pl_segments_free(struct segments *g);
/* Fills a step of the next segment; true when that made progress and more is to do. */
bool pl_segments_prepare(struct segments *g);
/* The next segment, finished, becomes the current one under this epoch's name. */
PL_CHECKED pl_err pl_segments_advance(struct segments *g, struct pl_store_place *out_place,
                                      uint64_t epoch);
/* Writes a frame at g->at: once more, the same bytes at the same place, when that fails. */
PL_CHECKED pl_err pl_segments_write(struct segments *g, struct pl_span frame, int *out_errno);

/* ---- log.c ---------------------------------------------------------------------------------- */

/* Of the log. As long as it is there, a start can make tree.* anew. */
enum beginning {
    BEGINNING_SPARE = 0, /* it may be put away, once they are durable */
    BEGINNING_KEPT,      /* the next start makes them anew */
    BEGINNING_GONE,
};

struct turn {
    struct pl_frame f;                    /* no entries: only a cut */
    struct pl_span sealed;                /* the frame's bytes, once it has been sealed */
    uint64_t cut;                         /* the tree's size after it; 0: none */
    uint64_t mark;                        /* a snapshot is marked there, in this frame; 0: none */
    struct pl_frontier end_tree, at_mark; /* behind the frame's last entry, and there */
};

struct pl_store {
    const struct pl_vault_root *root;
    pl_store_entropy *entropy;
    void (*wake)(void *ctx);
    void *ctx;
    struct pl_store_dir *dir;
    struct secrets *secrets;
    size_t frame_bytes, segment_bytes;
    uint8_t vault_id[PL_VAULT_ID_BYTES];

    /* The log thread's alone. */
    struct pl_crypto *crypto;
    struct segments segments;
    uint8_t *frame_mem[2];
    struct tree tree;  /* but for its files */
    uint64_t reserved; /* no later start gives an index below to an entry, says this segment */
    struct turn turn;  /* the last one, which is repeated while the store is stalled */

    /* Under `reading`, which whoever reads or replaces the log's files holds. It is taken before
     * the mutex. */
    pthread_mutex_t reading;
    uint64_t pack_from; /* no segment before this epoch is to be packed */
    uint64_t growing;   /* the last epoch of a pack that may be extended; 0: none */

    /* Under the mutex. */
    pthread_mutex_t mutex;
    pthread_cond_t work, done;
    struct pl_frame open;  /* being filled; the other of the two is being written */
    unsigned open_in;      /* which frame_mem it fills */
    uint64_t open_frame;   /* its number since the start, from 1 */
    uint64_t frames_done;  /* frames that are durable or given up */
    uint64_t appended;     /* behind the last entry */
    struct pl_log_end end; /* the last durable frame */
    struct pl_frontier end_tree;
    struct spans spans;
    uint64_t since;        /* to replay since the newest snapshot: PL_STORE_BLANKS an entry, and
                            * one a blank leaf */
    uint64_t marked_frame; /* snapshot mark: the frame whose end is wanted */
    struct pl_log_end marked;
    struct pl_frontier marked_tree;
    enum pl_cut cut_wanted;
    uint64_t cut_size;            /* of the last public cut */
    struct pl_frontier shown;     /* of the last cut */
    bool end_wanted;              /* pl_store_end_segment */
    _Atomic uint64_t least_epoch; /* of the next frame: a generation has begun since the last */
    bool marked_known, stopping, running;
    bool stalled;      /* it is locked only until its disk has room */
    uint64_t deferred; /* behind the last entry of pl_store_defer(); UINT64_MAX: it refused one */
    bool tree_unsynced; /* this start rebuilt it, and no snapshot has synced it since */
    enum beginning beginning;
    pthread_t thread;
    pl_err error;
    struct pl_store_place place;

    _Atomic uint64_t durable, resumed;
    _Atomic int state;
};

PL_CHECKED pl_err pl_store_draw(const struct pl_store *s, uint8_t *out, size_t n);

#endif
