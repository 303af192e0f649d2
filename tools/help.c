/* Help, from the same rows as the parser. */
#include "tools/tool.h"
#include "tools/cli/screen.h"

#include <stdarg.h>
#include <stdio.h>
#include <string.h>

enum { TEXT_SIZE = 2048, DESCRIPTION_MIN = 30, NARROW_INDENT = 10 };

/* Continues the line with text that may be wrapped. */
__attribute__((format(printf, 2, 3))) static void say(struct tool_line *line, const char *format,
                                                      ...)
{
    char text[TEXT_SIZE];
    va_list ap;
    va_start(ap, format);
    vsnprintf(text, sizeof(text), format, ap);
    va_end(ap);
    tool_line_text(line, text);
}

/* Prints a name, padded to `width`, and returns the line on which its description follows. */
static struct tool_line begin_item(const char *name, int width)
{
    struct tool_line line = tool_line(width + 3);
    if (line.columns && line.columns - line.indent < DESCRIPTION_MIN)
        line.indent = NARROW_INDENT;
    line.at = printf("  %-*s", width, name);
    return line;
}

static void print_item(const char *name, int width, const char *description)
{
    struct tool_line line = begin_item(name, width);
    say(&line, " %s", description);
    putchar('\n');
}

static void print_paragraph(const char *text)
{
    struct tool_line line = tool_line(0);
    tool_line_text(&line, text);
    putchar('\n');
}

/* Whether another option of the list can replace a required one. */
static bool has_alternative(const struct tool_opt *o, const struct tool_opt *list)
{
    for (; o->required && o->unless && list->name; list++)
        if (strcmp(list->name, o->unless) == 0)
            return true;
    return false;
}

static void print_option(const struct tool_opt *o, const struct tool_opt *list)
{
    char left[64];
    char letter[5] = "    ";
    if (o->letter)
        snprintf(letter, sizeof(letter), "-%c, ", o->letter);
    snprintf(left, sizeof(left), "%s--%s%s%s", letter, o->name, o->meta ? " " : "",
             o->meta ? o->meta : "");
    struct tool_line line = begin_item(left, 28);
    say(&line, " %s", o->help);
    if (o->arg == TOOL_CHOICE)
        say(&line, " (%s)", o->choices);
    if (o->arg == TOOL_NUMBER)
        say(&line, " (%llu to %llu)", (unsigned long long)o->min, (unsigned long long)o->max);
    say(&line, "%s%s", o->repeats ? "; may be repeated" : "", o->required ? "; required" : "");
    if (has_alternative(o, list))
        say(&line, " without --%s", o->unless);
    putchar('\n');
}

static void print_options(const struct tool_opt *list)
{
    for (const struct tool_opt *o = list; o && o->name; o++)
        print_option(o, list);
}

static void synopsis(const struct tool_noun *noun, const struct tool_cmd *cmd)
{
    struct tool_line line = tool_line(sizeof("usage: ") + 1);
    char word[128];
    say(&line, "usage: pleiad %s%s%s", noun->name, *cmd->verb ? " " : "", cmd->verb);
    for (const struct tool_opt *o = cmd->opts; o && o->name; o++) {
        const bool required = o->required && !has_alternative(o, cmd->opts);
        const char *open = required ? "" : "[", *close = required ? "" : "]";
        if (o->letter)
            snprintf(word, sizeof(word), " %s-%c%s%s%s", open, o->letter, o->meta ? " " : "",
                     o->meta ? o->meta : "", close);
        else
            snprintf(word, sizeof(word), " %s--%s%s%s%s", open, o->name, o->meta ? " " : "",
                     o->meta ? o->meta : "", close);
        tool_line_word(&line, word);
    }
    say(&line, "%s%s", *cmd->args ? " " : "", cmd->args);
    putchar('\n');
}

/* The length of a shell's word, with the spaces before it. */
static int shell_word(const char *text)
{
    char quote = 0;
    int n = (int)strspn(text, " ");
    for (; text[n] && (quote || text[n] != ' '); n++)
        if (text[n] == quote)
            quote = 0;
        else if (!quote && (text[n] == '"' || text[n] == '\''))
            quote = text[n];
    return n;
}

/* Lines are continued with backslashes, so that the example can still be pasted. */
static void print_example(const char *text)
{
    const int columns = tool_columns();
    int at = printf("  ");
    for (int n; (n = shell_word(text)) > 0; text += n) {
        if (columns && *text == ' ' && at + n + (text[n] ? 2 : 0) > columns)
            at = printf(" \\\n     ") - 3;
        at += printf("%.*s", n, text);
    }
}

static void help_command(const struct tool_noun *noun, const struct tool_cmd *cmd)
{
    struct tool_line line = tool_line(0);
    synopsis(noun, cmd);
    putchar('\n');
    say(&line, "%s.", cmd->summary);
    printf("\n\noptions:\n");
    print_options(cmd->opts);
    print_options(tool_common_opts);
    printf("\nexample:\n");
    print_example(cmd->example);
    printf("\n\nmore: man pleiad-%s\n", noun->name);
}

static void help_noun(const struct tool_noun *noun)
{
    char text[TEXT_SIZE];
    snprintf(text, sizeof(text), "pleiad %s: %s", noun->name, noun->summary);
    print_paragraph(text);
    putchar('\n');
    for (const struct tool_cmd *c = noun->cmds; c->verb; c++) {
        snprintf(text, sizeof(text), "pleiad %s %s", noun->name, c->verb);
        print_item(text, (int)(strlen("pleiad  ") + strlen(noun->name)) + 12, c->summary);
    }
    putchar('\n');
    snprintf(text, sizeof(text),
             "`pleiad %s COMMAND --help` has options and an example; more: man pleiad-%s",
             noun->name, noun->name);
    print_paragraph(text);
}

enum { GROUP_WORDS_MAX = 8, COLUMNS = 80 };

static const struct group {
    const char *heading;
    const char *word[GROUP_WORDS_MAX];
} groups[] = {
#define GROUP(heading, ...) {heading, {__VA_ARGS__}},
#define NOUN(...)
#define NOUN_AS(...)
#include "tools/nouns.def"
    {0},
};

static bool is_grouped(const struct tool_noun *noun)
{
    for (const struct group *g = groups; g->heading; g++)
        for (size_t i = 0; i < GROUP_WORDS_MAX && g->word[i]; i++)
            if (strcmp(g->word[i], noun->name) == 0)
                return true;
    return false;
}

/* Prints the heading before its first noun, because pleiad-agent and pleiad-console have only one.
 */
static void print_summary(const char **heading, const struct tool_noun *noun)
{
    if (*heading)
        printf("\n%s:\n", *heading);
    *heading = NULL;
    char name[64];
    snprintf(name, sizeof(name), "pleiad %s", noun->name);
    print_item(name, (int)strlen("pleiad ") + 14, noun->summary);
}

static void print_group(const struct group *g)
{
    const char *heading = g->heading;
    for (size_t i = 0; i < GROUP_WORDS_MAX && g->word[i]; i++)
        for (const struct tool_noun *n = tool_nouns; n->name; n++)
            if (strcmp(g->word[i], n->name) == 0)
                print_summary(&heading, n);
}

static void print_other_summaries(void)
{
    const char *heading = "Other commands";
    for (const struct tool_noun *n = tool_nouns; n->name; n++)
        if (!is_grouped(n))
            print_summary(&heading, n);
}

static void print_other_names(void)
{
    size_t column = 0;
    for (const struct tool_noun *n = tool_nouns; n->name; n++) {
        if (is_grouped(n))
            continue;
        const size_t width = strlen(n->name) + 2;
        const bool wraps = !column || column + width >= COLUMNS;
        printf("%s%s%s", column ? "," : "\nOther commands, which `pleiad --help --all` explains:",
               wraps ? "\n  " : " ", n->name);
        column = wraps ? width : column + width;
    }
    if (column)
        putchar('\n');
}

void tool_help_nouns(bool all)
{
    printf("pleiad: a virtual HSM of several servers that do not trust each other\n"
           "Try it: pleiad dev up\n");
    for (const struct group *g = groups; g->heading; g++)
        print_group(g);
    if (all)
        print_other_summaries();
    else
        print_other_names();
    struct tool_line line = tool_line(0);
    putchar('\n');
    say(&line, "exit codes: 0 done, 1 denied, failed or not verified, 2 usage error, 3 too few "
               "vaults");
    if (!line.columns)
        putchar('\n');
    say(&line, "%sreachable, 4 locked. `pleiad NOUN --help` lists its commands; more: man pleiad",
        line.columns ? " " : "");
    putchar('\n');
}

void tool_help(const struct tool_noun *noun, const struct tool_cmd *cmd)
{
    if (!cmd && *noun->cmds->verb)
        help_noun(noun);
    else
        help_command(noun, cmd ? cmd : noun->cmds);
}
