/* What every sub-command of `pleiad` shares: its row in the table, options, output, errors.
 *
 * A command is `pleiad NOUN VERB`; each noun is one file, tools/<noun>.c, that exports its verbs as
 * `const struct tool_cmd tool_<noun>[]` (ended by a row of zeros) and has one line in nouns.def.
 * Help, usage errors and bash completion come from these rows, so they cannot disagree with the
 * parser. Secrets come from files, descriptors or prompts: an option whose value is a secret does
 * not exist. A command runs in one thread and returns its exit code.
 */
#ifndef PL_TOOLS_TOOL_H
#define PL_TOOLS_TOOL_H

#include "base/base.h"

#include <stdio.h>

/* What the shell sees. */
enum tool_exit {
    TOOL_DONE = 0,
    TOOL_REFUSED = 1,     /* refused, or does not verify */
    TOOL_USAGE = 2,       /* the command line is wrong; nothing was done */
    TOOL_UNREACHABLE = 3, /* too few vaults, or none answers */
    TOOL_LOCKED = 4,      /* rolled back, no witness quorum, disk full */
};

/* What stands after an option. The kind checks the value before the command runs, and tells the
 * completion what to offer. */
enum tool_arg {
    TOOL_FLAG = 1, /* nothing */
    TOOL_TEXT,     /* any text */
    TOOL_NUMBER,   /* decimal, in [min, max] of the row */
    TOOL_FILE,     /* a path */
    TOOL_DIR,      /* a path of a folder */
    TOOL_CHOICE,   /* one of the words in `choices`, separated by commas there */
    TOOL_TIME,     /* a time with its zone, or a date */
};

struct tool_opt {
    const char *name; /* long name without the dashes; NULL ends the list */
    char letter;      /* short form, 0: none */
    enum tool_arg arg;
    const char *meta; /* how help calls the value: "FILE" */
    const char *help; /* one line, no full stop */
    bool required, repeats;
    const char *unless;  /* an option that can be given instead of this required one */
    uint64_t min, max;   /* TOOL_NUMBER only */
    const char *choices; /* TOOL_CHOICE only */
};

struct tool;

struct tool_cmd {
    const char *verb;    /* NULL ends the list; "" for a noun that is a command by itself */
    const char *summary; /* one line, no full stop */
    const char *args;    /* positional arguments as help shows them: "FILE..."; "" for none */
    unsigned min_args, max_args;
    const struct tool_opt *opts; /* NULL: none of its own */
    const char *example;         /* a command line that works */
    int (*run)(struct tool *t);  /* returns an exit code */
};

struct tool_noun {
    const char *name, *summary;
    const struct tool_cmd *cmds;
};
extern const struct tool_noun tool_nouns[]; /* ended by a row of zeros */

enum { TOOL_VALUES_MAX = 64 }; /* options given on one command line */
enum { TOOL_SPELLED_BYTES = 160 };

/* One run. Read what is public here; the values through the functions below. */
/* The `args` of a command that also takes its keys without --key. */
#define TOOL_KEY_ARGS "[KEY...]"

struct tool {
    const struct tool_noun *noun;
    const struct tool_cmd *cmd;
    bool json, verbose; /* --json, --verbose */
    char **args;        /* what is no option, in order, then NULL; all after "--" are arguments */
    unsigned n_args;
    struct {
        const struct tool_opt *opt;
        const char *value;
        char spelled[TOOL_SPELLED_BYTES]; /* a time, duration or hex value in its strict form */
    } given[TOOL_VALUES_MAX];
    unsigned n_given;
    char tidied[2048]; /* the values that tool_value_tidy() has changed */
    size_t tidied_n;
    int64_t started_ms; /* monotonic, for progress */
    bool request_waits; /* for colleagues to approve the change that the vaults have denied */
    unsigned key_traits; /* bits of enum tool_key_trait, which the command sets first */
    const char *about; /* one of several keys, with whose name tool_note() begins; or NULL */
};

/* Is this one of the command's own options? */
bool tool_takes(const struct tool *t, const char *name);
/* Values. The name must stand in the command's own options (asserted). Absent: NULL, false, or
 * `absent`. Text is borrowed from argv or from `t`. A value whose meta is HEX is plain lower-case
 * hex, and a number whose meta is MS, S, SECONDS or DAYS may be given as a duration. */
bool tool_flag(const struct tool *t, const char *name);
const char *tool_text(const struct tool *t, const char *name);
uint64_t tool_number(const struct tool *t, const char *name, uint64_t absent);
int64_t tool_time(const struct tool *t, const char *name, int64_t absent);
/* Gives an option this value unless it has one. Returns -1, or an exit code. */
int tool_default(struct tool *t, const char *name, const char *value);
/* The same for a further value of an option that repeats. */
int tool_add_value(struct tool *t, const char *name, const char *value);
/* The i-th value of an option that repeats; NULL when there is none. */
const char *tool_nth(const struct tool *t, const char *name, unsigned i);
/* The same for an option that not every command has. */
const char *tool_nth_if_taken(const struct tool *t, const char *name, unsigned i);

/* Errors go to stderr as one line, `pleiad: <what>: <sentence> [CODE]`, and with --verbose the
 * site. `what` names the thing that failed (a path, a vault); control characters in it are shown as
 * '?'. Each returns the exit code, so that a command ends with `return tool_fail(...)`. */
int tool_fail(const struct tool *t, const char *what, pl_err e);
/* The same with a detail, in one of the forms that base/message.h describes. */
int tool_fail_with(const struct tool *t, const char *what, pl_err e, const char *more, ...)
    __attribute__((format(printf, 4, 5)));
/* Prints `text` in place of the error's own. The caller chooses the exit code. */
void tool_fail_as(const struct tool *t, const char *what, pl_err e, const char *text, ...)
    __attribute__((format(printf, 4, 5)));
int tool_usage(const struct tool *t, const char *what, ...) __attribute__((format(printf, 2, 3)));
/* A remark that changes no exit code. */
void tool_note(const struct tool *t, const char *text, ...) __attribute__((format(printf, 2, 3)));
/* Warns if the command has this option and it was given. `why` follows "has no effect". */
void tool_note_unused(const struct tool *t, const char *option, const char *why);
int tool_exit_of(enum pl_code c); /* TOOL_DONE for OK */
int tool_exit_for(pl_err e);      /* the same, also for a cause that may pass only this time */

/* Output on stdout. Colour is given only on a terminal, without NO_COLOR and TERM=dumb, and never
 * with --json: otherwise the answer is "". */
enum tool_tint { TOOL_PLAIN = 0, TOOL_GOOD, TOOL_BAD, TOOL_WARN, TOOL_FAINT, TOOL_BOLD };
const char *tool_tint(const struct tool *t, enum tool_tint tint);
/* Writes one finished JSON document and a newline. STORAGE class when stdout does not take it. */
PL_CHECKED pl_err tool_json(const struct tool *t, struct pl_span document);
/* For a document of any length: writes what there is of it once that is much, and empties w. What
 * is left at the end is for tool_json. */
PL_CHECKED pl_err tool_json_flow(struct pl_wr *w);
/* Writes bytes as they are, all or an error; TERMINAL when stdout is a terminal and `secret`. */
PL_CHECKED pl_err tool_out_bytes(struct pl_span bytes, bool secret);
/* Flushes stdout; an error that was swallowed before shows here. main() calls it at the end. */
PL_CHECKED pl_err tool_out_end(void);

/* Asks on the terminal of this session (/dev/tty) without echo; `again` asks twice and compares. At
 * most cap bytes, without the newline, into the caller's secret memory, which holds 2 * cap when
 * `again`. PROMPT without a terminal, for an empty line, a longer one, or an interrupt;
 * PROMPT_DIFFERS. */
PL_CHECKED pl_err tool_prompt(uint8_t *out, size_t cap, size_t *out_n, const char *ask, bool again);
/* A secret to be split, from standard input to its end, or typed twice, at most 4096 bytes; into
 * secret memory of `cap` bytes, at least 8192. SECRET_EMPTY, SECRET_SIZE, and those of tool_prompt.
 */
PL_CHECKED pl_err tool_secret(uint8_t *out, size_t cap, size_t *out_n, bool typed);

/* A stranger's text. What would steer a terminal, change the order of words or hide in them, and
 * what is not UTF-8, is shown as '?'. */
void tool_put(FILE *f, const char *text);

/* A table for people: cells are gathered, then printed with aligned columns. Control characters in
 * cells are shown as '?'. Cells that do not fit in 64 MiB are an error at the end (NO_SPACE). The
 * rows are wrapped to fit a terminal. The table borrows the texts of its heads. */
struct tool_table {
    unsigned columns, at;
    int width[16];
    const char *head[16];
    unsigned ragged;    /* bits of the columns in which a long cell does not pad the other rows */
    unsigned minor;     /* bits of those that a narrow terminal shows only with --verbose */
    bool begun;         /* its heads are printed */
    struct pl_wr cells; /* NUL-terminated texts, row by row */
};
struct tool_table tool_table(unsigned columns, const char *const *heads);
void tool_cell(struct tool_table *tab, const char *text);
void tool_cellf(struct tool_table *tab, const char *format, ...)
    __attribute__((format(printf, 2, 3)));
/* Behind each row of a table of any length: prints the rows that there are once they are many. */
PL_CHECKED pl_err tool_table_flow(const struct tool *t, struct tool_table *tab);
PL_CHECKED pl_err tool_table_print(const struct tool *t, struct tool_table *tab); /* and frees */

/* One line on stderr that replaces itself, only on a terminal and only once the command has run for
 * a second. With a total, which is otherwise 0, it also estimates the time left. */
void tool_progress(struct tool *t, const char *doing, uint64_t done, uint64_t total);
void tool_progress_end(struct tool *t);

/* Parsing and help: main.c and the tests. parse returns -1 to go on, or an exit code to end with
 * (help was printed, or a usage error). */
int tool_parse(struct tool *t, int argc, char **argv);
void tool_help(const struct tool_noun *noun, const struct tool_cmd *cmd); /* cmd may be NULL */
void tool_help_nouns(bool all); /* with `all`, also the summaries of those in no group */
void tool_completion_bash(void);
extern const struct tool_opt tool_common_opts[]; /* every command has these; ended by zeros */

#endif
