/* Shared inside core/ledger only. */
#ifndef PL_LEDGER_INTERNAL_H
#define PL_LEDGER_INTERNAL_H

#include "ledger/ledger.h"
#include "ledger/note.h"

#include <string.h>

static inline void pl_put_be64(uint8_t out[static 8], uint64_t v)
{
    for (int i = 0; i < 8; i++)
        out[i] = (uint8_t)(v >> (56 - 8 * i));
}

/* FRAME_ENTRIES unless these are well formed to the last byte: entries of known kinds, then zeros
 * (frame.c). */
PL_CHECKED pl_err pl_frame_check(const struct pl_frame_reader *frame);

/* Texts of lines (note.c). until: what stands before the first `end`, which is passed over; false
 * when there is none. skip_word: passes over this word at the front, if it stands there. */
bool pl_until(struct pl_span *rest, struct pl_span *out, char end);
bool pl_skip_word(struct pl_span *rest, const char *word);
/* Checks base64 of any length, and keeps its first cap bytes. out_n: how many it is. */
bool pl_unb64_start(uint8_t *out, size_t cap, size_t *out_n, struct pl_span in);
/* Lines of base64, each a hash, up to an empty line, which is passed over. */
bool pl_proof_lines(struct pl_span *rest, struct pl_proof *out);
void pl_proof_write(struct pl_wr *w, const struct pl_proof *p);

/* The root over n hashes, a power of two, of one level: row[0] (tree.c). */
PL_CHECKED pl_err pl_fold(struct pl_crypto *c, struct pl_hash *row, size_t n);
/* The proof of pl_prove_growth(), for 0 < old->size < size. It reads only tiles behind `old`. */
PL_CHECKED pl_err pl_prove_growth_from(struct pl_crypto *c, struct pl_proof *out,
                                       const struct pl_tiles *t, const struct pl_frontier *old,
                                       uint64_t size);

#endif
