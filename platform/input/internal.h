/* Shared by the files of this folder. */
#ifndef PL_PLATFORM_INPUT_INTERNAL_H
#define PL_PLATFORM_INPUT_INTERNAL_H

#include "platform/input/input.h"

/* Replaces the content of `file`, and puts an uncounted NUL behind it. If `with` overflowed, it
 * sets file->bad instead. */
void pl_input_replace(struct pl_wr *file, const struct pl_wr *with);

static inline bool pl_input_is_space(uint8_t c) { return c == ' ' || (c >= '\t' && c <= '\r'); }

static inline struct pl_span pl_input_after(struct pl_span s, size_t n)
{
    return pl_span_sub(s, n, s.n - n);
}

/* Moves *text behind `prefix` if it starts with that, in either case. */
bool pl_input_skip(struct pl_span *text, const char *prefix);

bool pl_input_is_json(struct pl_span text);
struct pl_input_place pl_input_place_of(struct pl_span text, const uint8_t *at);

#define PL_REMEDY_FENCE "remove the Markdown fence"
#define PL_REMEDY_QUOTATION                                                                        \
    "the text is quoted; remove the > before each line, or get it as an attachment"
#define PL_REMEDY_NO_BREAK_SPACE "replace this no-break space with an ordinary one"

#endif
