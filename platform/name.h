/* People's names in canonical JSON, which has no form for scripts with combining marks. A run of
 * such characters is stored as their code points in hex, for example \u{e1c e39 e49}. Both
 * functions replace control and bidirectional characters with a question mark, and shorten a name
 * that does not fit. Both return `out`. */
#ifndef PL_PLATFORM_NAME_H
#define PL_PLATFORM_NAME_H

enum { PL_PERSON_NAME_SIZE = 128 };

/* `name` is UTF-8. A name that is canonical or already escaped stays as it is. */
const char *pl_name_escape(char out[static PL_PERSON_NAME_SIZE], const char *name);
const char *pl_name_unescape(char out[static PL_PERSON_NAME_SIZE], const char *stored);

/* The unescaped name, valid until the end of the enclosing block. */
#define PL_NAME_SHOWN(stored) pl_name_unescape((char[PL_PERSON_NAME_SIZE]){0}, stored)

/* Appends untrusted text with a question mark for invalid UTF-8, and for each character that could
 * steer a terminal or reorder a line. */
struct pl_wr;
void pl_put_safe_text(struct pl_wr *w, const char *text);

#endif
