/* What a person or a script sees: errors, tables, JSON, colour, progress. */
#include "tools/tool.h"
#include "base/message.h"
#include "platform/platform.h"
#include "tools/cli/input.h"
#include "tools/cli/pace.h"

#include <limits.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

enum { FLOW_BYTES = 1 << 20 };

/* Controls, and what changes the order of text or cannot be seen. */
static bool steers(const uint8_t *p, size_t n, uint32_t *out)
{
    uint32_t c = n == 1 ? *p : *p & (0xffu >> (n + 1));
    for (size_t i = 1; i < n; i++)
        c = c << 6 | (p[i] & 0x3fu);
    *out = c;
    return c < 0x20 || (c >= 0x7f && c < 0xa0) || c == 0x61c || (c >= 0x200b && c < 0x2010) ||
           (c >= 0x2028 && c < 0x202f) || (c >= 0x2060 && c < 0x2070) || c == 0xfeff;
}

/* In JSON it stays what it was, escaped; what stands there unescaped is space. */
static void put(FILE *f, struct pl_span text, bool json)
{
    const uint8_t *p = text.p, *const end = p + text.n, *plain = p;
    uint32_t c = 0;
    for (size_t n; p < end; p += n ? n : 1) {
        n = pl_utf8_one(p, end);
        if (n > 0 && !steers(p, n, &c))
            continue;
        fwrite(plain, 1, (size_t)(p - plain), f);
        if (json && c >= 0x7f)
            fprintf(f, "\\u%04x", (unsigned)c);
        else
            fputc(json ? ' ' : '?', f);
        plain = p + (n ? n : 1);
    }
    fwrite(plain, 1, (size_t)(end - plain), f);
}

void tool_put(FILE *f, const char *text) { put(f, pl_span_str(text), false); }

static void put_format(FILE *f, const char *format, va_list ap)
{
    char text[PATH_MAX + 1024]; /* a path, and what is said about it */
    vsnprintf(text, sizeof(text), format, ap);
    tool_put(f, text);
}

int tool_exit_of(enum pl_code c)
{
    const enum pl_outlook outlook = pl_code_outlook(c);
    if (c == PL_E_OK)
        return TOOL_DONE;
    if (pl_code_class(c) == PL_C_LOCKED)
        return TOOL_LOCKED;
    return outlook == PL_OUTLOOK_TEMPORARY || outlook == PL_OUTLOOK_UNKNOWN ||
                   c == PL_E_CONSTELLATION_PENDING
               ? TOOL_UNREACHABLE
               : TOOL_REFUSED;
}

int tool_exit_for(pl_err e)
{
    const int code = tool_exit_of(pl_err_code(e));
    return code == TOOL_REFUSED && pl_err_may_pass(e) ? TOOL_UNREACHABLE : code;
}

/* The line of progress belongs to the terminal, which a command's steps and threads share. */
static _Atomic bool is_progress_shown;

static void clear_progress(void)
{
    if (is_progress_shown)
        fputs("\r\033[K", stderr);
}

static void put_code(const struct tool *t, pl_err e)
{
    fprintf(stderr, " [%s]", pl_code_name(pl_err_code(e)));
    if (t->verbose && e)
        fprintf(stderr, " (%s:%d)", e->file, e->line);
    fputc('\n', stderr);
}

static void put_subject(const char *what)
{
    clear_progress();
    fputs("pleiad: ", stderr);
    if (what && *what) {
        tool_put(stderr, what);
        if (what[strlen(what) - 1] == '\r')
            fputs(" (which ends in a carriage return)", stderr);
        fputs(": ", stderr);
    }
}

void tool_fail_as(const struct tool *t, const char *what, pl_err e, const char *text, ...)
{
    struct pl_input_fault fault;
    va_list ap;
    snprintf(fault.where, sizeof(fault.where), "%s", what ? what : "");
    va_start(ap, text);
    vsnprintf(fault.cause, sizeof(fault.cause), text, ap);
    va_end(ap);
    (void)tool_blame_damage(&fault, t, e);
    put_subject(fault.where);
    tool_put(stderr, fault.cause);
    put_code(t, e);
}

static int fail(const struct tool *t, const char *what, pl_err e, const char *more, va_list *ap)
{
    enum pl_code c = pl_err_code(e);
    struct pl_input_fault fault;
    char detail[sizeof(fault.cause)] = "", message[PL_MESSAGE_SIZE];
    if (more)
        vsnprintf(detail, sizeof(detail), more, *ap);
    tool_blame(&fault, t, e, what, detail);
    const bool is_whole = tool_blame_attachment(&fault, t, e) || tool_blame_damage(&fault, t, e);
    put_subject(fault.where);
    pl_message(message, sizeof(message), c, fault.cause);
    tool_put(stderr, is_whole ? fault.cause : message);
    put_code(t, e);
    return tool_exit_for(e);
}

int tool_fail(const struct tool *t, const char *what, pl_err e)
{
    return fail(t, what, e, NULL, NULL);
}

int tool_fail_with(const struct tool *t, const char *what, pl_err e, const char *more, ...)
{
    va_list ap;
    va_start(ap, more);
    int code = fail(t, what, e, more, &ap);
    va_end(ap);
    return code;
}

int tool_usage(const struct tool *t, const char *what, ...)
{
    va_list ap;
    va_start(ap, what);
    fputs("pleiad: ", stderr);
    put_format(stderr, what, ap);
    va_end(ap);
    fprintf(stderr, "; see `pleiad%s%s%s%s --help`\n", t->noun ? " " : "",
            t->noun ? t->noun->name : "", t->cmd && *t->cmd->verb ? " " : "",
            t->cmd ? t->cmd->verb : "");
    return TOOL_USAGE;
}

void tool_note(const struct tool *t, const char *text, ...)
{
    va_list ap;
    clear_progress();
    va_start(ap, text);
    fputs("pleiad: ", stderr);
    if (t && t->about) {
        tool_put(stderr, t->about);
        fputs(": ", stderr);
    }
    put_format(stderr, text, ap);
    va_end(ap);
    fputc('\n', stderr);
}

static bool coloured(const struct tool *t)
{
    const char *no = getenv("NO_COLOR"), *term = getenv("TERM");
    return !t->json && !(no && *no) && term && strcmp(term, "dumb") != 0 && isatty(STDOUT_FILENO);
}

const char *tool_tint(const struct tool *t, enum tool_tint tint)
{
    static const char *const codes[] = {
        [TOOL_PLAIN] = "\033[0m", [TOOL_GOOD] = "\033[32m", [TOOL_BAD] = "\033[31m",
        [TOOL_WARN] = "\033[33m", [TOOL_FAINT] = "\033[2m", [TOOL_BOLD] = "\033[1m",
    };
    return coloured(t) ? codes[tint] : "";
}

/* Writes lines of text with a question mark for each other control character, and says so. */
static pl_err write_to_terminal(struct pl_span text)
{
    const uint8_t *p = text.p, *const end = p + text.n, *plain = p;
    uint32_t c = 0;
    for (size_t n; p < end; p += n ? n : 1) {
        n = pl_utf8_one(p, end);
        const bool is_layout = *p == '\n' || *p == '\t' || (*p == '\r' && p + 1 < end && p[1] == '\n');
        if (is_layout || (n > 0 && !steers(p, n, &c)))
            continue;
        PL_TRY(pl_fd_write(STDOUT_FILENO, pl_span(plain, (size_t)(p - plain))));
        PL_TRY(pl_fd_write(STDOUT_FILENO, PL_LIT("?")));
        plain = p + (n ? n : 1);
    }
    PL_TRY(pl_fd_write(STDOUT_FILENO, pl_span(plain, (size_t)(end - plain))));
    if (plain != text.p)
        fputs("pleiad: control characters are shown as ?; a file or pipe gets them\n", stderr);
    return PL_OK;
}

pl_err tool_out_bytes(struct pl_span bytes, bool secret)
{
    PL_REQUIRE(!secret || !isatty(STDOUT_FILENO), TERMINAL);
    PL_TRY(tool_out_end()); /* past stdio, which would keep a copy of a secret in its buffer */
    if (bytes.n && isatty(STDOUT_FILENO))
        return write_to_terminal(bytes);
    return pl_fd_write(STDOUT_FILENO, bytes);
}

/* Programs get the very bytes. */
static void put_json(struct pl_span document)
{
    if (isatty(STDOUT_FILENO))
        put(stdout, document, true);
    else
        fwrite(document.p, 1, document.n, stdout);
}

pl_err tool_json(const struct tool *t, struct pl_span document)
{
    (void)t;
    put_json(document);
    PL_REQUIRE(fputc('\n', stdout) == '\n', OUTPUT);
    return PL_OK;
}

pl_err tool_json_flow(struct pl_wr *w)
{
    PL_TRY(pl_wr_end(w));
    if (w->n < FLOW_BYTES)
        return PL_OK;
    put_json(pl_wr_span(w));
    pl_wr_free(w);
    return ferror(stdout) ? PL_FAIL(OUTPUT) : PL_OK;
}

pl_err tool_out_end(void)
{
    PL_REQUIRE(fflush(stdout) == 0 && !ferror(stdout), OUTPUT);
    return PL_OK;
}

static void print_time_left(const char *doing, uint64_t done, uint64_t total)
{
    static struct tool_pace first;
    const unsigned long long left_s =
        tool_seconds_left(&first, (struct tool_pace){doing, done, total, pl_clock_mono_ms()});
    if (left_s >= 120)
        fprintf(stderr, ", about %llu min left", (left_s + 30) / 60);
    else if (left_s)
        fprintf(stderr, ", about %llu s left", left_s);
}

void tool_progress(struct tool *t, const char *doing, uint64_t done, uint64_t total)
{
    if (t->started_ms == 0)
        t->started_ms = pl_clock_mono_ms();
    if (!isatty(STDERR_FILENO) || pl_clock_mono_ms() - t->started_ms < 1000)
        return;
    is_progress_shown = true;
    fprintf(stderr, "\r\033[K%s %llu", doing, (unsigned long long)done);
    if (total)
        fprintf(stderr, " of %llu", (unsigned long long)total);
    print_time_left(doing, done, total);
    fflush(stderr);
}

void tool_progress_end(struct tool *t)
{
    (void)t;
    clear_progress();
    is_progress_shown = false;
}
