#include "tools/cli/screen.h"

#include <stdarg.h>
#include <stdlib.h>
#include <string.h>
#include <sys/ioctl.h>
#include <unistd.h>

enum { COLUMNS_MIN = 40, COLUMNS_UNKNOWN = 1 << 20 };

int tool_columns(void)
{
    struct winsize size = {0};
    if (!isatty(STDOUT_FILENO))
        return 0;
    if (ioctl(STDOUT_FILENO, TIOCGWINSZ, &size) != 0 || size.ws_col == 0)
        return COLUMNS_UNKNOWN;
    return size.ws_col < COLUMNS_MIN ? COLUMNS_MIN : size.ws_col;
}

bool tool_is_brief(const struct tool *t) { return tool_columns() && !t->verbose && !t->json; }

/* Returns the bytes of the first character. Those of East Asia and emoji take two columns. */
static size_t character(int *out_width, const char *text, const char *end)
{
    const size_t n = pl_utf8_one((const uint8_t *)text, (const uint8_t *)end);
    *out_width = n > 2 && (uint8_t)*text >= 0xe3 ? 2 : 1;
    return n ? n : 1;
}

static int width_of(const char *text, const char *end)
{
    int sum = 0;
    for (int width; text < end; sum += width)
        text += character(&width, text, end);
    return sum;
}

int tool_text_width(const char *text) { return width_of(text, text + strlen(text)); }

struct tool_line tool_line(int indent)
{
    return (struct tool_line){.columns = tool_columns(), .indent = indent};
}

static bool has_room(const struct tool_line *line, int width)
{
    return !line->columns || line->at + width <= line->columns;
}

static void next_line(struct tool_line *line)
{
    printf("\n%*s", line->indent, "");
    line->at = line->indent;
}

static void put_word(struct tool_line *line, const char *word, const char *end)
{
    const char *letters = word + strspn(word, " ");
    const bool fits_a_line = line->indent + width_of(letters, end) <= line->columns;
    if (!has_room(line, width_of(word, end)) && line->at > line->indent &&
        (fits_a_line || !has_room(line, (int)(letters - word) + 2))) {
        next_line(line);
        word = letters;
    }
    for (int width; word < end; line->at += width) {
        char one[5] = "";
        const size_t n = character(&width, word, end);
        if (!has_room(line, width))
            next_line(line);
        tool_put(stdout, memcpy(one, word, n));
        word += n;
    }
}

void tool_line_word(struct tool_line *line, const char *word)
{
    put_word(line, word, word + strlen(word));
}

void tool_line_text(struct tool_line *line, const char *text)
{
    while (*text) {
        const char *end = text + strspn(text, " ");
        end += strcspn(end, " ,");
        end += *end == ',';
        put_word(line, text, end);
        text = end;
    }
}

void tool_line_end(struct tool_line line, const char *format, ...)
{
    char text[1024];
    va_list ap;
    va_start(ap, format);
    (void)vsnprintf(text, sizeof(text), format, ap);
    va_end(ap);
    tool_line_text(&line, text);
    putchar('\n');
}
