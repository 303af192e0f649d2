/* A transparency log as its readers see it (C2SP tlog-tiles): a folder or a URL with `checkpoint`
 * and `tile/...`. Nobody has to believe where it comes from: what counts is signed, or hashed into
 * what is signed. */
#ifndef PL_PLATFORM_TLOG_TLOG_H
#define PL_PLATFORM_TLOG_TLOG_H

#include "ledger/tree.h"

enum {
    PL_LOG_PATH_MAX = PL_TILE_PATH_MAX + 8, /* with "tile/" */
    PL_LOG_CHECKPOINT_MAX = 256 << 10,
    PL_LOG_TILE_BYTES = PL_TILE_WIDTH * PL_SHA256_BYTES,
    PL_LOG_BUNDLE_MAX = PL_TILE_WIDTH * (2 + 65535),
};

struct pl_log_files; /* one thread */

/* Opens "https://host:port/prefix", or the path of a folder. From until_ms (monotonic) on, requests
 * to a server fail with NET_DEADLINE. step_ms limits each connection attempt with its retries and
 * each response; 0 gives 5 and 20 seconds. REGISTRY_URL, NET_*. */
PL_CHECKED pl_err pl_log_files_open(struct pl_log_files **out, struct pl_crypto *c,
                                    const char *place, int64_t until_ms, unsigned step_ms);
/* Asks the server at `address` over a connection of the caller's. Returns the response's status,
 * and appends the body if that is 200. Returns 0 if there is no such connection or no response. */
struct pl_log_shortcut {
    int (*get)(void *arg, struct pl_wr *out, const char *address, const char *path, unsigned ms);
    void *arg;
};
/* pl_log_files_open() for a server, to which it connects only when the shortcut returns 0. */
PL_CHECKED pl_err pl_log_files_open_with(struct pl_log_files **out, struct pl_crypto *c,
                                         const char *place, int64_t until_ms, unsigned step_ms,
                                         struct pl_log_shortcut shortcut);
void pl_log_files_close(struct pl_log_files *l); /* NULL allowed */

/* What `path` holds, in place of what was in *out. FILE_MISSING when there is no such thing;
 * AUDIT_ANSWER when a server says something else. */
PL_CHECKED pl_err pl_log_files_read(struct pl_log_files *l, struct pl_wr *out, const char *path,
                                    size_t max);
struct pl_log_tile {
    struct pl_wr bytes;
    size_t width;               /* how many hashes or entries of it belong to the log */
    char path[PL_LOG_PATH_MAX]; /* for errors */
};
/* Tile `index` of a level (PL_TILE_ENTRIES: a bundle of entries) of the log when it had `size`
 * leaves. A partial one may be gone when the full one is there: that one is read then.
 * AUDIT_MISSING when there is none, AUDIT_TILE when it is too short or too long. */
PL_CHECKED pl_err pl_log_files_tile(struct pl_log_files *l, struct pl_log_tile *out, unsigned level,
                                    uint64_t index, uint64_t size);
void pl_log_tile_free(struct pl_log_tile *t);

/* Hashes of tiles for proofs about the log of `size` leaves. What it gives is not checked: the
 * proof is to be. */
struct pl_log_hashes {
    struct pl_log_files *files;
    uint64_t size;
    struct pl_log_tile kept[PL_TILE_LEVELS]; /* the last one of each level */
    uint64_t held[PL_TILE_LEVELS];           /* its index, plus 1; 0: none */
};
struct pl_tiles pl_log_hashes(struct pl_log_hashes *h, struct pl_log_files *files, uint64_t size);
void pl_log_hashes_free(struct pl_log_hashes *h);

/* Recomputes a log from its first entry to its last, with one tile of each level in memory. */
struct pl_log_walk {
    struct pl_crypto *c;
    struct pl_log_files *files;
    struct pl_head head;
    const struct pl_head *earlier; /* must be of the same history; none larger than `head` */
    size_t earlier_n;
    void (*progress)(void *arg, uint64_t done, uint64_t total); /* may be NULL */
    void *arg;

    bool entries_shown;         /* result: the log publishes entries, not only their hashes */
    size_t forked;              /* with AUDIT_FORKED: which of `earlier` */
    char tile[PL_LOG_PATH_MAX]; /* with an error about a tile: its path */
};
/* AUDIT_TILE, AUDIT_MISSING, AUDIT_FORKED, AUDIT_ROOT, and the errors of reading. */
PL_CHECKED pl_err pl_log_verify(struct pl_log_walk *walk);

#endif
