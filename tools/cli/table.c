/* Tables for people. On a terminal that is too narrow, the columns that have no room follow each
 * row on an indented line, with their headings. */
#include "tools/cli/screen.h"

#include <ctype.h>
#include <stdarg.h>
#include <string.h>

enum {
    TABLE_BYTES_MAX = 64 << 20,
    FLOW_BYTES = 1 << 20,
    GAP = 2,
    INDENT = 4,
    RAGGED_WIDTH = 48, /* a longer cell does not widen a ragged column */
    WRAP_WIDTH = 24,   /* with this much room, the last column is wrapped in its place */
};

struct tool_table tool_table(unsigned columns, const char *const *heads)
{
    struct tool_table tab = {.columns = columns, .cells = pl_wr_heap(TABLE_BYTES_MAX)};
    PL_ASSERT(columns > 0 && columns <= sizeof(tab.width) / sizeof(tab.width[0]));
    for (unsigned i = 0; i < columns; i++) {
        tab.head[i] = heads[i];
        tool_cell(&tab, heads[i]);
    }
    return tab;
}

void tool_cell(struct tool_table *tab, const char *text)
{
    pl_wr_bytes(&tab->cells, pl_span(text, strlen(text) + 1));
    tab->at = (tab->at + 1) % tab->columns;
}

void tool_cellf(struct tool_table *tab, const char *format, ...)
{
    char text[512];
    va_list ap;
    va_start(ap, format);
    (void)vsnprintf(text, sizeof(text), format, ap);
    va_end(ap);
    tool_cell(tab, text);
}

struct layout {
    int columns;      /* of the terminal; 0: there is none */
    unsigned omitted; /* bits of the columns that are left out */
    unsigned aligned; /* the columns before this one have room */
};

static int width_of(const struct layout *l, const char *cell)
{
    return l->columns ? tool_text_width(cell) : (int)strlen(cell);
}

/* A cell that is wider than `limit` does not widen its column, and neither may a ragged one. */
static void measure(struct tool_table *tab, const struct layout *l, int limit)
{
    const char *cell = (const char *)tab->cells.p, *end = cell + tab->cells.n;
    for (unsigned i = 0; cell < end; cell += strlen(cell) + 1, i = (i + 1) % tab->columns) {
        const int width = width_of(l, cell);
        const bool is_ragged = (tab->ragged >> i & 1) && width > RAGGED_WIDTH;
        if (width > tab->width[i] && !is_ragged && (width <= limit || i + 1 == tab->columns))
            tab->width[i] = width;
    }
}

static void align(struct layout *l, const struct tool_table *tab)
{
    int at = 0;
    for (l->aligned = 0; l->aligned < tab->columns; l->aligned++) {
        const int width = tab->width[l->aligned];
        const bool wraps = l->aligned + 1 == tab->columns && width > WRAP_WIDTH;
        if (l->omitted >> l->aligned & 1)
            continue;
        if (l->columns && at + (wraps ? WRAP_WIDTH : width) > l->columns)
            return;
        at += width + GAP;
    }
}

static struct layout lay_out(const struct tool *t, struct tool_table *tab)
{
    struct layout l = {.columns = tool_columns()};
    struct tool_table whole = *tab;
    measure(&whole, &l, TABLE_BYTES_MAX);
    align(&l, &whole);
    if (l.aligned == tab->columns) {
        memcpy(tab->width, whole.width, sizeof(tab->width));
        return l;
    }
    l.omitted = t->verbose ? 0 : tab->minor;
    measure(tab, &l, l.columns / 2);
    align(&l, tab);
    return l;
}

/* Prints a cell of the column that begins at `start`. On a terminal, that is on the next line if
 * the cell before it was too long. */
static void print_aligned(struct tool_line *line, int start, const char *cell)
{
    const bool overlaps = start > 0 && line->at + GAP > start;
    if (overlaps && line->columns && !*cell)
        return;
    if (overlaps && line->columns)
        printf("\n%*s", start, "");
    else
        printf("%*s", overlaps ? GAP : start - line->at, "");
    line->at = line->indent = start;
    if (line->columns) {
        tool_line_text(line, cell);
        return;
    }
    tool_put(stdout, cell);
    line->at += (int)strlen(cell);
}

static void print_labelled(struct tool_line *line, bool first, const char *head, const char *cell)
{
    char label[96];
    const bool is_short = strlen(cell) <= WRAP_WIDTH;
    (void)snprintf(label, sizeof(label), "%s%.40s: %s", first ? "" : "  ", head,
                   is_short ? cell : "");
    for (char *c = label; *c != ':'; c++)
        *c = (char)tolower((unsigned char)*c);
    if (first) {
        printf("\n%*s", INDENT, "");
        line->at = line->indent = INDENT;
    }
    if (!is_short)
        label[strlen(label) - 1] = '\0';
    tool_line_word(line, label);
    if (is_short)
        return;
    tool_line_word(line, " ");
    tool_line_text(line, cell);
}

/* Returns the first cell of the next row. */
static const char *print_row(const struct tool_table *tab, const struct layout *l, const char *cell)
{
    struct tool_line line = {.columns = l->columns};
    unsigned labelled = 0;
    int start = 0;
    for (unsigned i = 0; i < tab->columns; i++, cell += strlen(cell) + 1) {
        if (l->omitted >> i & 1)
            continue;
        if (i < l->aligned)
            print_aligned(&line, start, cell);
        else if (tab->begun && *cell)
            print_labelled(&line, labelled++ == 0, tab->head[i], cell);
        start += tab->width[i] + GAP;
    }
    return cell;
}

pl_err tool_table_print(const struct tool *t, struct tool_table *tab)
{
    const pl_err e = pl_wr_end(&tab->cells);
    PL_ASSERT(tab->at == 0);
    if (e == PL_OK && tab->cells.n) {
        const struct layout l = lay_out(t, tab);
        const char *cell = (const char *)tab->cells.p, *end = cell + tab->cells.n;
        for (; cell < end; tab->begun = true) {
            printf("%s", tab->begun ? "" : tool_tint(t, TOOL_BOLD));
            cell = print_row(tab, &l, cell);
            printf("%s\n", tab->begun ? "" : tool_tint(t, TOOL_PLAIN));
        }
    }
    pl_wr_free(&tab->cells);
    return e;
}

pl_err tool_table_flow(const struct tool *t, struct tool_table *tab)
{
    return tab->cells.n < FLOW_BYTES ? PL_OK : tool_table_print(t, tab);
}
