/* A pack holds closed epochs of the log without the padding and headers of their frames. Indexes,
 * entries and salts stay as they were, and so do the tree and every receipt. Pure, as ledger.h is.
 *
 * A pack is a table of 4096 bytes, then one section for each of its consecutive epochs. Integers
 * are big endian.
 *
 *     magic     8   "PLPACK01"
 *     vault_id 32
 *     epoch     8   of the first section
 *     sections  8   1 to 31
 *     salt     32   fresh for each table
 *     sealed        AES-256-GCM: a struct pl_section for each, in 128 bytes; zeros up to the tag
 *     tag      16
 *
 * Key = HKDF(the last epoch's secret, salt), nonce 0, AAD = the 88 bytes before `sealed`.
 *
 * A section is a stream in chunks of 65,536 sealed bytes, of which the last may be shorter. Key =
 * HKDF(its epoch's secret, key_salt), nonce = the chunk's number. Only the table refers to its
 * place, so a section is copied into a longer pack unchanged. The stream has, for each frame:
 *
 *     gap           indexes between the previous frame's last entry and its first \
 *     count         its entries                                                   | LEB128
 *     bytes         their length                                                  /
 *     tag       8   the start of the frame's tag, by which a snapshot names it
 *     entries       as in the frame
 *
 * Zeros follow, so that the section's size says little about its entries: see pl_section_bytes.
 */
#ifndef PL_LEDGER_PACK_H
#define PL_LEDGER_PACK_H

#include "ledger/ledger.h"

enum {
    PL_PACK_TABLE_BYTES = 4096,
    PL_PACK_SECTIONS = 31,
    PL_PACK_CHUNK_BYTES = 65536,
    PL_PACK_CHUNK_PLAIN = PL_PACK_CHUNK_BYTES - PL_GCM_TAG_BYTES,
    PL_PACKED_TAG_BYTES = 8,
    PL_PACKED_HEAD_MAX = 3 * 10 + PL_PACKED_TAG_BYTES,
    PL_SECTION_BYTES_MAX = 128 << 20,
};

struct pl_section {
    uint64_t first, end;                   /* the index of its first entry, and behind its last */
    uint64_t frames;                       /* at least 1 */
    uint64_t bytes;                        /* in the file, a multiple of 4096 */
    uint8_t salt[PL_EPOCH_SALT_BYTES];     /* of the epoch */
    uint8_t before[PL_GCM_TAG_BYTES];      /* the tag that its first frame follows */
    uint8_t tag[PL_GCM_TAG_BYTES];         /* of its last frame */
    uint8_t key_salt[PL_EPOCH_SALT_BYTES]; /* fresh each time that a section is written */
};

struct pl_pack {
    uint8_t vault_id[PL_VAULT_ID_BYTES];
    uint64_t epoch, sections;
    struct pl_section section[PL_PACK_SECTIONS];
};

/* salt: fresh random bytes. LOG_FORGOTTEN. */
PL_CHECKED pl_err pl_pack_seal(struct pl_crypto *c, uint8_t out[static PL_PACK_TABLE_BYTES],
                               const struct pl_pack *pack, const struct pl_vault_root *root,
                               const uint8_t salt[static PL_EPOCH_SALT_BYTES]);
/* Opens a table, whose sections then follow each other. FRAME_HEADER, FRAME_VAULT, LOG_FORGOTTEN,
 * FRAME_SEAL, FRAME_CHAIN. */
PL_CHECKED pl_err pl_pack_open(struct pl_crypto *c, struct pl_pack *out,
                               const uint8_t in[static PL_PACK_TABLE_BYTES],
                               const struct pl_vault_root *root,
                               const uint8_t vault_id[static PL_VAULT_ID_BYTES]);

/* The size in the file of a stream of so many bytes. It is rounded up to 4096 bytes, and from
 * 256 KiB on to a 32nd of the power of two below it. */
uint64_t pl_section_bytes(uint64_t stream_bytes);
/* The secret key of section i. LOG_FORGOTTEN. */
PL_CHECKED pl_err pl_section_key(struct pl_crypto *c, uint8_t out[static PL_AES_KEY_BYTES],
                                 const struct pl_pack *pack, size_t i,
                                 const struct pl_vault_root *root);
/* Both work in place. n is the chunk's sealed size, which includes its tag. FRAME_SEAL. */
PL_CHECKED pl_err pl_chunk_seal(struct pl_crypto *c, uint8_t *mem, size_t n,
                                const uint8_t key[static PL_AES_KEY_BYTES], uint64_t number);
PL_CHECKED pl_err pl_chunk_open(struct pl_crypto *c, uint8_t *mem, size_t n,
                                const uint8_t key[static PL_AES_KEY_BYTES], uint64_t number);

/* Appends what precedes a frame's entries in the stream, and returns those entries, borrowed from
 * `frame`. previous_end: behind the last entry before, or the first index of a section. */
struct pl_span pl_packed_write(struct pl_wr *head, const struct pl_frame_reader *frame,
                               uint64_t previous_end, const uint8_t tag[static PL_GCM_TAG_BYTES]);
/* The length of the frame at the front of `in`, which has PL_PACKED_HEAD_MAX bytes or all that is
 * left. At most PL_FRAME_BYTES_MAX. FRAME_ENTRIES. */
PL_CHECKED pl_err pl_packed_length(size_t *out, struct pl_span in);
/* As pl_frame_open, for the next frame of a section; e->index is section->first at the beginning.
 * Only the first PL_PACKED_TAG_BYTES of e->tag are known until the last frame. FRAME_ENTRIES. */
PL_CHECKED pl_err pl_packed_read(struct pl_frame_reader *out, struct pl_epoch *e,
                                 const struct pl_section *section, struct pl_span in);

#endif
