/* pleiad-witnessd inside: it signs that logs only grow (C2SP tlog-witness).
 *
 *     main.c     options, upkeep
 *     self.c     who it is: name and key
 *     logs.c     whose heads it cosigns: a file of keys
 *     ecdsa.c    logs that sign with ECDSA
 *     heads.c    what it cosigned last
 *     serve.c    requests
 *
 * Of each log it keeps one file, which is the very head that it answers with: the log's text and
 * signature, and its own cosignature. A cosignature leaves only after that file is durable, so what
 * it cosigned last is what it has, whenever it is killed. The file proves itself, and a lost one
 * can be had again from the log, which publishes the same lines.
 */
#ifndef PL_DAEMONS_WITNESSD_WITNESSD_H
#define PL_DAEMONS_WITNESSD_WITNESSD_H

#include "daemons/common/service.h"
#include "ledger/witness.h"
#include "platform/platform.h"

#include <pthread.h>
#include <stdatomic.h>

enum {
    WITNESS_NAME_MAX = 255,
    WITNESS_HEAD_MAX = 16 * 1024, /* a head with its signatures */
    WITNESS_LOGS_MAX = 4 << 20,   /* the file of keys */
    WITNESS_LOG_LINE_MAX = 1024,  /* so that a log's signatures fit under its head */
    WITNESS_AGAIN_S = 10,         /* a head that was cosigned before gets a new time after that */
    WITNESS_CLOCK_BEHIND_S = PL_WITNESS_SKEW_S, /* more is worth a warning */
};

/* ---- self.c ---------------------------------------------------------------------------------- */

struct witness_self {
    struct pl_note_key key; /* what others verify with */
    char name[WITNESS_NAME_MAX + 1];
    struct pl_locked locked;
    uint8_t *seed;
};
/* Reads witness.key in `dir`, or draws a key for `name` and writes it when `first`. Without a file
 * that is not a first start: WITNESS_KEY_MISSING. WITNESS_KEY: not such a file, or another name
 * (NULL: any). WITNESS_NAME: a first start without one, or one that no key can have. */
PL_CHECKED pl_err self_open(struct witness_self *out, struct pl_crypto *c, const char *dir,
                            const char *name, bool first);
void self_close(struct witness_self *s);

/* ---- logs.c ---------------------------------------------------------------------------------- */

/* A log's head is judged and kept in one go, by one thread; nobody waits for another's disk. */
struct witness_turn {
    atomic_bool taken;
    uint64_t kept_ms; /* when the last head was on the disk; for whoever took it */
};

/* One line of the file of logs. The spans point into the file's text. */
struct witness_log_key {
    struct pl_span origin;
    struct pl_note_key key; /* of an ECDSA key only name and id are set */
    size_t spki_n;          /* 0: Ed25519 */
    uint8_t spki[160];      /* ECDSA (signed-note type 2) */
};

/* The logs that are cosigned: their keys, sorted by origin. */
struct witness_logs {
    struct pl_wr text;
    struct witness_log_key *key;
    struct witness_turn *turn; /* of the log whose first key stands in the same place */
    size_t n;
};
/* Each line is "name+id+key", optionally followed by blanks and the log's origin, which defaults to
 * the key's name. Blank lines and lines that begin with '#' are ignored. WITNESS_LOGS: *out_line is
 * the first invalid line, or 0 if a log has more than PL_LOG_KEYS_MAX keys. */
PL_CHECKED pl_err logs_read(struct witness_logs **out, struct pl_crypto *c, const char *path,
                            unsigned *out_line);
void logs_free(struct witness_logs *l); /* NULL allowed */
/* The keys of the log with this origin: how many, and the first. */
size_t logs_find(const struct witness_logs *l, struct pl_span origin,
                 const struct witness_log_key **out);

/* ---- ecdsa.c --------------------------------------------------------------------------------- */

/* Reads a verifier key of signed-note type 2, as Rekor has. Borrows text. NOTE_KEY. */
PL_CHECKED pl_err ecdsa_key_read(struct witness_log_key *out, struct pl_crypto *c,
                                 struct pl_span text);
/* Verifies the note's first line by this key and sets *out_line to it, with its newline. Without
 * such a line, *out_line is unchanged. NOTE_SIGNATURE. */
PL_CHECKED pl_err ecdsa_verify(struct pl_span *out_line, struct pl_crypto *c,
                               const struct witness_log_key *key, const struct pl_note *note);

/* ---- heads.c --------------------------------------------------------------------------------- */

struct witness_heads {
    const char *dir;             /* borrowed */
    int fd;                      /* holds it alone */
    bool empty;                  /* nothing in it at the start */
    atomic_uint doubts, settled; /* equal: no file's name is lost when power goes */
    char bad[80];                /* the file that an error is about */
};
/* Makes and locks the directory. STORE_BUSY, STORE_PERMISSIONS, STORE_IO. */
PL_CHECKED pl_err heads_open(struct witness_heads *h, const char *dir);
void heads_close(struct witness_heads *h);
/* Verifies all that is kept, and finds the latest time in it; removes what a crash left unfinished.
 * WITNESS_STATE. */
PL_CHECKED pl_err heads_check(struct witness_heads *h, struct pl_crypto *c,
                              const struct pl_note_key *self, uint64_t *out_newest_s);

/* The name of a log's file, and of its page: SHA-256 of the origin, in hex. */
enum { WITNESS_ID_LEN = 2 * PL_SHA256_BYTES };
PL_CHECKED pl_err heads_id(struct pl_crypto *c, char out[static WITNESS_ID_LEN + 1],
                           struct pl_span origin);
/* Appends the file, a page of ledger/witness.h, to `text`; FILE_MISSING when this log was never
 * cosigned. */
PL_CHECKED pl_err heads_read(const struct witness_heads *h, const char *id, struct pl_wr *text);
/* In place of what was there; durable when it returns. After an error it may be the new one: see
 * heads_settle. */
PL_CHECKED pl_err heads_write(struct witness_heads *h, const char *id, struct pl_span text);
/* What can be read is durable, if no write is under way. */
PL_CHECKED pl_err heads_settle(struct witness_heads *h);

/* ---- the daemon ------------------------------------------------------------------------------ */

struct witnessd {
    struct witness_self self;
    struct witness_heads heads;
    struct witness_logs *logs;
    pthread_rwlock_t logs_lock;
    atomic_uint_fast64_t newest_s; /* of all stamps: none is earlier */
    atomic_uint_fast64_t cosigned, refused;
};

extern const struct pl_handler witnessd_handler;

#endif
