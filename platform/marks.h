/* Canonical JSON lacks combining marks and whole scripts, which people's names need. A document
 * that must have them spells each such character as the text \u{HEX} within its string. */
#ifndef PL_PLATFORM_MARKS_H
#define PL_PLATFORM_MARKS_H

#include "platform/input/input.h"

/* Each appends the valid JSON text `json`. ASCII and control characters are never changed. */
void pl_input_marks_escape(struct pl_wr *out, struct pl_span json);
void pl_input_marks_unescape(struct pl_wr *out, struct pl_span json);

#endif
