/* The bytes of the log: frames of entries, snapshots, the sealed root. Pure: every function is a
 * codec over the caller's memory; platform/store moves the bytes to files and back.
 *
 * The log is the database: a vault's state is a function of its entries. Entries have ascending
 * indexes from 0; a frame holds consecutive ones, those of one turn of the log thread, sealed
 * together; an epoch is the frames under one key (platform/store: one segment file, begun at every
 * start). An index between two frames that neither has is a blank leaf of the log's tree.
 *
 * A frame, integers big endian:
 *
 *     magic     8   "PLFRAME1"
 *     vault_id 32
 *     epoch     8   from 1
 *     sequence  8   from 0 in each epoch; below 2^32
 *     length    4   bytes of the whole frame, a multiple of 4096, at most 1 MiB
 *     salt     32   of the epoch, in clear; the same in all its frames
 *     check     8   the first bytes of SHA-256 over all the above
 *     before   16   the tag of the frame before, also across epochs; zeros in the very first
 *     sealed        AES-256-GCM: first index 8, count 4, the entries, zeros up to the end
 *     tag      16
 *
 * AAD = the 116 bytes before `sealed`: the whole header and the previous frame's tag. Key and salt
 * key = HKDF(secret, salt, label || vault_id || epoch), nonce = sequence. A nonce is used up by
 * sealing, whether or not the frame is ever written.
 * `check` is no protection against an adversary, who cannot forge the tag anyway: it tells a
 * damaged length from a torn frame, so that only the second is cut.
 *
 * An entry: body length 4, kind 2, body. Its payload is kind || body.
 *
 *     salt       = HMAC-SHA-256(salt key of its epoch, index)
 *     commitment = SHA-256(salt || payload)
 *     leaf       = SHA-256(0x00 || commitment)          (RFC 6962 section 2.1)
 *
 * The salt is derived, not stored: whoever can open the frame can compute it, showing one shows no
 * other, and commit draws no entropy under the vault's lock. Two entries that had the same index
 * (the first one's frame was torn) stood in different epochs, so they share no salt.
 *
 * A blank leaf has no bytes in the log. Its commitment is a piece of a key stream, which looks like
 * any other to whoever lacks the vault's root, and can be made again.
 *
 * No function keeps a pointer to what it was given except where it says so. Structures with keys
 * are secrets: the caller gives them memory of that kind and wipes it.
 */
#ifndef PL_LEDGER_LEDGER_H
#define PL_LEDGER_LEDGER_H

#include "crypto/signer.h"
#include "ledger/tree.h"

enum {
    PL_ROOT_KEY_BYTES = 32,
    PL_VAULT_ID_BYTES = 32,
    PL_EPOCH_SALT_BYTES = 32,
    PL_LOG_BLOCK_BYTES = 4096,
    PL_LOG_SECTOR_BYTES = 512,
    PL_FRAME_HEADER_BYTES = 116,
    PL_FRAME_BYTES_MAX = 1 << 20,
    PL_ENTRY_BODY_MAX = 512 << 10,
    PL_ENTRY_OVERHEAD = 6,
    PL_FRAME_OVERHEAD = PL_FRAME_HEADER_BYTES + 12 + PL_GCM_TAG_BYTES,
};
#define PL_EPOCH_FRAMES_MAX (UINT64_C(1) << 32)

enum pl_entry_kind {
    PL_ENTRY_NONE = 0,
#define PL_ENTRY(name, number, text) PL_ENTRY_##name = (number),
#include "ledger/entry.def"
#undef PL_ENTRY
};

/* "CREATE", and what happened; NULL for a number that entry.def does not have. */
const char *pl_entry_name(unsigned kind);
const char *pl_entry_text(unsigned kind);

struct pl_entry {
    uint64_t index;
    enum pl_entry_kind kind;
    struct pl_span body; /* borrowed; at most PL_ENTRY_BODY_MAX bytes, may be empty */
};

/* ---- an epoch: its keys, and where its chain of frames stands ------------------------------- */

#define PL_INDEX_ANY UINT64_MAX

struct pl_epoch {
    uint8_t vault_id[PL_VAULT_ID_BYTES];
    uint8_t salt[PL_EPOCH_SALT_BYTES];
    uint64_t number;               /* from 1 */
    uint64_t sequence;             /* of the next frame to seal or open */
    uint64_t index;                /* the next entry's, or less; opening: PL_INDEX_ANY */
    uint8_t tag[PL_GCM_TAG_BYTES]; /* of the frame before it */
    uint8_t key[PL_AES_KEY_BYTES]; /* secret */
    struct pl_hmac_key salt_key;   /* secret */
};

/* Where a log stands: what the next epoch begins from. Zeroed: the log is empty. */
struct pl_log_end {
    uint64_t epoch;                /* of the last frame; 0: none */
    uint64_t sequence;             /* of the last frame */
    uint64_t index;                /* entries so far */
    uint8_t tag[PL_GCM_TAG_BYTES]; /* of the last frame */
};

/* What an epoch begins with; all borrowed during the call. */
struct pl_epoch_start {
    const uint8_t *secret;   /* PL_ROOT_KEY_BYTES: pl_root_secret */
    const uint8_t *vault_id; /* PL_VAULT_ID_BYTES */
    const uint8_t *salt;     /* PL_EPOCH_SALT_BYTES, fresh random ones when it is for sealing */
    const struct pl_log_end *end; /* its first frame will follow this */
    uint64_t number;
};

/* Derives an epoch's keys. LOG_FORGOTTEN without a secret. */
PL_CHECKED pl_err pl_epoch_begin(struct pl_crypto *c, struct pl_epoch *out,
                                 const struct pl_epoch_start *start);

/* The salt and commitment of an entry of this epoch. out holds 32 bytes. pl_leaf_hash makes a leaf
 * of a commitment; that of a blank entry looks like any other. */
PL_CHECKED pl_err pl_entry_salt(struct pl_crypto *c, uint8_t out[static PL_SHA256_BYTES],
                                const struct pl_epoch *e, uint64_t index);
PL_CHECKED pl_err pl_entry_commitment(struct pl_crypto *c, uint8_t out[static PL_SHA256_BYTES],
                                      const uint8_t salt[static PL_SHA256_BYTES],
                                      const struct pl_entry *entry);

/* What the indexes without an entry commit to. */
struct pl_blanks {
    uint8_t key[PL_AES_KEY_BYTES]; /* secret */
};
PL_CHECKED pl_err pl_blanks_begin(struct pl_crypto *c, struct pl_blanks *out,
                                  const uint8_t root[static PL_ROOT_KEY_BYTES]);
/* Those of the PL_TILE_WIDTH indexes from tile * PL_TILE_WIDTH on. */
PL_CHECKED pl_err pl_blanks_make(struct pl_crypto *c, struct pl_hash *out,
                                 const struct pl_blanks *b, uint64_t tile);

/* A head of the log's tree may be shown although its last leaves are blank ones, which no frame
 * says. So that no later start gives their indexes to entries, a BLANK entry says first up to which
 * index that may happen: `until`, 8 bytes. The first entry of a start stands there or behind. */
enum { PL_BLANK_BODY_BYTES = 8 };
void pl_blank_write(uint8_t out[static PL_BLANK_BODY_BYTES], uint64_t until);
/* FRAME_ENTRIES unless it is one, and `until` is behind it. */
PL_CHECKED pl_err pl_blank_read(uint64_t *out_until, const struct pl_entry *entry);

/* ---- writing a frame ------------------------------------------------------------------------ */

/* The entries of a frame, in order. */
struct pl_frame_reader {
    struct pl_rd rd;
    uint64_t index;
    uint32_t left;
};

/* A frame being filled, in the caller's memory. */
struct pl_frame {
    uint8_t *p;     /* kept until sealed */
    size_t cap;     /* a multiple of PL_LOG_BLOCK_BYTES, at most PL_FRAME_BYTES_MAX */
    size_t n;       /* bytes used */
    uint64_t index; /* of the first entry */
    uint32_t count; /* entries so far */
};

void pl_frame_begin(struct pl_frame *f, uint8_t *mem, size_t cap, uint64_t index);
/* Would so many further entries, of so many body bytes together, fit? */
bool pl_frame_fits(const struct pl_frame *f, size_t entries, size_t body_bytes);
/* Appends and returns the entry's index. The caller made sure that it fits (asserted). */
uint64_t pl_frame_add(struct pl_frame *f, enum pl_entry_kind kind, struct pl_span body);
/* The entries so far, for reading: until the next call that changes f. */
struct pl_frame_reader pl_frame_entries(const struct pl_frame *f);
/* Seals in place as the epoch's next frame, which begins at e->index or behind: the bytes to write
 * are out_frame (in f's memory). The sequence is used up whatever comes out. An intact frame has no
 * all-zero sector: one that the cipher made by chance (2^-4096 each) is refused, FRAME_ZERO_SECTOR,
 * and the epoch is over. On error f's memory is wiped. */
PL_CHECKED pl_err pl_frame_seal(struct pl_crypto *c, struct pl_epoch *e, struct pl_frame *f,
                                struct pl_span *out_frame);

/* ---- reading frames ------------------------------------------------------------------------- */

struct pl_frame_header {
    uint8_t vault_id[PL_VAULT_ID_BYTES];
    uint8_t salt[PL_EPOCH_SALT_BYTES];
    uint8_t before[PL_GCM_TAG_BYTES];
    uint64_t epoch, sequence;
    uint32_t length;
};

/* Reads the header at the front of `in`. FRAME_HEADER when it is none. Nothing in it is believed
 * before the frame was opened. */
PL_CHECKED pl_err pl_frame_header(struct pl_crypto *c, struct pl_frame_header *out,
                                  struct pl_span in);

/* What the bytes from where a frame should begin to the end of its segment are. */
enum pl_tail {
    PL_TAIL_DAMAGED = 0, /* neither of the others */
    PL_TAIL_FRAME,       /* a frame that has no all-zero sector: open it to know more */
    PL_TAIL_END,         /* zeros: nothing was written here */
    PL_TAIL_TORN,        /* one interrupted write: a frame of which a sector is missing (all zero),
                          * nothing after it, every other sector full of written bytes */
};
/* rest: from where the frame should begin to the end of the segment, a multiple of
 * PL_LOG_SECTOR_BYTES (asserted). */
PL_CHECKED pl_err pl_frame_tail(struct pl_crypto *c, enum pl_tail *out, struct pl_span rest,
                                const uint8_t vault_id[static PL_VAULT_ID_BYTES]);

/* Opens the epoch's next frame in place: `mem` holds the whole frame (n = its length) and then its
 * plaintext, which the reader borrows. Errors, in this order: FRAME_HEADER, FRAME_VAULT (another
 * vault's), FRAME_ORDER (not the next epoch, sequence, salt or index), FRAME_CHAIN (does not follow
 * the previous tag), FRAME_SEAL (does not open; mem's sealed part is wiped), FRAME_ENTRIES (opens,
 * but is not well formed, or holds an unknown kind). The epoch advances on success only. */
PL_CHECKED pl_err pl_frame_open(struct pl_crypto *c, struct pl_epoch *e,
                                struct pl_frame_reader *out, uint8_t *mem, size_t n);
/* The next entry; false after the last. Cannot fail: open has checked them all. */
bool pl_frame_next(struct pl_frame_reader *r, struct pl_entry *out);

/* ---- the sealed root ------------------------------------------------------------------------ */

/* What a vault has to keep: the key from which all is derived that stays as it is, and the secrets
 * under which log and snapshots are sealed, of the epochs from `from` on, the newest first. An
 * older one is forgotten once no file needs it: from then on nobody reads what was destroyed
 * before, even who gets the seal key later. */
enum {
    PL_LOG_SECRETS = 80,      /* of a root without a generation, as earlier releases read it */
    PL_LOG_SECRETS_MAX = 400, /* of a root with one */
    PL_GENERATIONS_KEPT = 16,
    PL_LIVES_REOPENED = 2, /* `lives` of a root that has ever been opened without its seal */
};
struct pl_log_secret {
    uint64_t from; /* 0: none */
    int64_t made_s;
    uint8_t secret[PL_ROOT_KEY_BYTES];
};
enum {
    PL_GENERATION_OWN = 1,      /* the program that sealed the root has generated secret[0] */
    PL_GENERATION_ACCEPTED = 2, /* and the roster accepted the vault's configurations then */
};
/* See policy/team/generation.h. The state is a snapshot of at least `index` entries, and the entries of
 * the epochs from `epoch` on. Earlier files serve only as history. */
struct pl_root_generation {
    uint64_t number; /* 0: none */
    uint64_t flags, index, epoch;
    uint8_t secret[PL_GENERATIONS_KEPT][PL_ROOT_KEY_BYTES]; /* the newest first */
};
struct pl_vault_root {
    uint8_t key[PL_ROOT_KEY_BYTES];
    uint8_t operator_id[32]; /* struct pl_vault_self */
    uint64_t lives;          /* 1: an entry became durable once, so there has to be a log */
    struct pl_log_secret log[PL_LOG_SECRETS_MAX];
    /* Of a vault that peers can open: its roster when log[0] was generated. Serial 0: none. */
    uint64_t roster_serial;
    uint8_t roster_basis[32];
    struct pl_root_generation generation; /* it began under that basis */
};
/* That of this epoch; NULL when it was forgotten: the zeros in its place are everybody's key. */
const uint8_t *pl_root_secret(const struct pl_vault_root *r, uint64_t epoch);

/* magic 8 "PLROOT01" || sealer 16 || salt 32 || sealed 168: the key, operator, u64 lives, and for
 * each secret u64 from, i64 made, 32 || tag 16. Key = HKDF(seal key, salt), nonce 0 (the salt is
 * fresh each time), AAD = the first 56 bytes. `sealer` names what the seal key comes from (a TEE
 * back end, "peers", ...), padded with zeros: it is shown when the blob does not open.
 * That has room for two secrets. With more, the magic is "PLROOT02" and each adds 48 bytes.
 * With a roster it is "PLROOT03", and u64 serial and 32 basis follow the secrets.
 * With a generation it is "PLROOT04", and u64 number, flags, index and epoch and its secrets follow
 * those. */
enum {
    PL_ROOT_BLOB_BYTES = 240,
    PL_ROOT_SECRET_BYTES = 48,
    PL_ROOT_ROSTER_BYTES = 40,
    PL_ROOT_GENERATION_BYTES = 32 + PL_GENERATIONS_KEPT * PL_ROOT_KEY_BYTES,
    PL_ROOT_BLOB_MAX = PL_ROOT_BLOB_BYTES + (PL_LOG_SECRETS_MAX - 2) * PL_ROOT_SECRET_BYTES +
                       PL_ROOT_ROSTER_BYTES + PL_ROOT_GENERATION_BYTES,
    PL_SEALER_BYTES = 16,
};

size_t pl_root_blob_bytes(const struct pl_vault_root *root);
/* out holds pl_root_blob_bytes(root). */
PL_CHECKED pl_err pl_root_seal(struct pl_crypto *c, uint8_t *out, const struct pl_vault_root *root,
                               const uint8_t seal_key[static PL_AES_KEY_BYTES],
                               const uint8_t salt[static PL_EPOCH_SALT_BYTES], const char *sealer);
/* ROOT_FORMAT when it is no such blob, ROOT_SEAL when it does not open; out is wiped then. */
PL_CHECKED pl_err pl_root_open(struct pl_crypto *c, struct pl_vault_root *out, struct pl_span blob,
                               const uint8_t seal_key[static PL_AES_KEY_BYTES]);
/* The sealer's name, NUL-terminated; "" unless printable. */
void pl_root_sealer(char out[static PL_SEALER_BYTES + 1], struct pl_span blob);

/* ---- snapshots ------------------------------------------------------------------------------ */

/* A snapshot: a header in clear, then the state in chunks, each sealed by itself:
 *
 *     magic     8   "PLSNAP01"
 *     vault_id 32
 *     salt     32   fresh for each snapshot
 *     index     8   the state is that after entries 0 .. index - 1
 *     epoch     8   \ the frame that holds entry index - 1
 *     sequence  8   /
 *     tag      16   of that frame
 *     tree     32   the log tree's root at `index`; zeros while there is no tree
 *
 * Key = HKDF(the epoch's secret, salt), AAD = the header, nonce = {1 in the last chunk, else 0} ||
 * chunk number: chunks cannot be reordered, and a missing end is seen. All but the last chunk hold
 * PL_SNAPSHOT_CHUNK bytes; the last may hold fewer, or none. A chunk on disk is its bytes and 16 of
 * tag. Entries from `index` on that stand in the same frame are replayed after the state.
 *
 *     reach    16   behind the last chunk, and the end of its AAD: the tag of a frame
 *
 * The state goes on changing while it is written, so it may hold effects of entries behind `index`,
 * up to that frame. With a log that does not come by there it is of another history. */
enum {
    PL_SNAPSHOT_HEADER_BYTES = 144,
    PL_SNAPSHOT_CHUNK = 65536 - PL_GCM_TAG_BYTES,
};

struct pl_snapshot {
    uint8_t vault_id[PL_VAULT_ID_BYTES];
    struct pl_log_end at;
    uint8_t tree[PL_SHA256_BYTES];
};

struct pl_snapshot_codec {
    uint8_t header[PL_SNAPSHOT_HEADER_BYTES];
    uint8_t reach[PL_GCM_TAG_BYTES]; /* the caller's to set, before the last chunk */
    uint8_t key[PL_AES_KEY_BYTES];   /* secret */
    uint64_t chunk;
    bool done;
};

/* Begins writing; the header to write is codec->header. */
PL_CHECKED pl_err pl_snapshot_begin(struct pl_crypto *c, struct pl_snapshot_codec *out,
                                    const struct pl_snapshot *info,
                                    const struct pl_vault_root *root,
                                    const uint8_t salt[static PL_EPOCH_SALT_BYTES]);
/* out: in.n + 16 bytes. in.n is PL_SNAPSHOT_CHUNK unless last (asserted). */
PL_CHECKED pl_err pl_snapshot_seal(struct pl_crypto *c, struct pl_snapshot_codec *k, uint8_t *out,
                                   struct pl_span in, bool last);
/* Begins reading: `in` begins with the header. SNAPSHOT_HEADER, LOG_FORGOTTEN; nothing in out_info
 * is believed before a chunk was opened. */
PL_CHECKED pl_err pl_snapshot_read(struct pl_crypto *c, struct pl_snapshot_codec *out,
                                   struct pl_snapshot *out_info, struct pl_span in,
                                   const struct pl_vault_root *root);
/* Opens the next chunk into out (in.n - 16 bytes). SNAPSHOT_SEAL when it is not the chunk that was
 * written at this place, or not the last one although it should be. */
PL_CHECKED pl_err pl_snapshot_open(struct pl_crypto *c, struct pl_snapshot_codec *k, uint8_t *out,
                                   struct pl_span in, bool last);

#endif
