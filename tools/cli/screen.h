/* Text that fits the terminal. Output that goes elsewhere is never wrapped. */
#ifndef PL_TOOLS_CLI_SCREEN_H
#define PL_TOOLS_CLI_SCREEN_H

#include "tools/tool.h"

/* The width of standard output: 0 if it is no terminal, and very large if it is unknown. */
int tool_columns(void);
/* Whether a command that succeeds says only its result: on a terminal, without --verbose or --json.
 * Scripts get the full text. */
bool tool_is_brief(const struct tool *t);
/* The columns that the text takes. */
int tool_text_width(const char *text);

/* A line of standard output, which continues on further ones when it is full. */
struct tool_line {
    int columns; /* 0: there is no limit */
    int indent;  /* of the further lines */
    int at;      /* the column of the cursor */
};

struct tool_line tool_line(int indent);
/* Prints text as tool_put() does, and breaks it at spaces or after commas. */
void tool_line_text(struct tool_line *line, const char *text);
/* The same for text that is broken only if no line has room for it. It may begin with spaces. */
void tool_line_word(struct tool_line *line, const char *word);
/* Formats up to 1 KiB, prints that with tool_line_text(), and ends the line. */
__attribute__((format(printf, 2, 3))) void tool_line_end(struct tool_line line, const char *format,
                                                         ...);

#endif
