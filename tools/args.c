#include "tools/tool.h"
#include "tools/cli/input.h"
#include "tools/cli/mistyped.h"

#include <stdio.h>
#include <string.h>

const struct tool_opt tool_common_opts[] = {
    {.name = "json", .arg = TOOL_FLAG, .help = "print JSON instead of text"},
    {.name = "verbose",
     .letter = 'v',
     .arg = TOOL_FLAG,
     .help = "show more detail, and the source location of an error"},
    {.name = "help", .letter = 'h', .arg = TOOL_FLAG, .help = "print this help"},
    {0},
};

static const struct tool_opt *find(const struct tool_opt *list, const char *name, size_t n)
{
    for (; list && list->name; list++)
        if (strlen(list->name) == n && memcmp(list->name, name, n) == 0)
            return list;
    return NULL;
}

static const struct tool_opt *find_letter(const struct tool_opt *list, char letter)
{
    for (; list && list->name; list++)
        if (list->letter && list->letter == letter)
            return list;
    return NULL;
}

/* Decimal digits only: no sign, no space, no overflow. */
static bool number(const char *s, uint64_t *out)
{
    uint64_t v = 0;
    if (!*s)
        return false;
    for (; *s; s++) {
        if (*s < '0' || *s > '9' || v > (UINT64_MAX - 9) / 10)
            return false;
        v = v * 10 + (uint64_t)(*s - '0');
    }
    *out = v;
    return true;
}

static bool among(const char *choices, const char *value)
{
    size_t n = strlen(value);
    while (n && choices && *choices) {
        size_t word = strcspn(choices, ",");
        if (word == n && memcmp(choices, value, n) == 0)
            return true;
        choices += word + (choices[word] == ',');
    }
    return false;
}

/* -1 when the value is good. */
static int check_value(const struct tool *t, const struct tool_opt *o, const char *value)
{
    uint64_t v;
    switch (o->arg) {
    case TOOL_NUMBER:
        if (!number(value, &v) || v < o->min || v > o->max)
            return tool_usage(t, "--%s takes a number from %llu to %llu", o->name,
                              (unsigned long long)o->min, (unsigned long long)o->max);
        return -1;
    case TOOL_CHOICE:
        return among(o->choices, value) ? -1 : tool_unknown_choice(t, o, value);
    case TOOL_FILE:
    case TOOL_DIR:
        return *value ? -1 : tool_usage(t, "--%s takes a path", o->name);
    case TOOL_TIME: /* tool_value_spell() checked it */
    case TOOL_FLAG:
    case TOOL_TEXT:
        return -1;
    }
    return tool_usage(t, "internal error: --%s has no type", o->name);
}

static const char *given(const struct tool *t, const struct tool_opt *o, unsigned i)
{
    for (unsigned at = 0; at < t->n_given; at++)
        if (t->given[at].opt == o && i-- == 0)
            return t->given[at].value;
    return NULL;
}

static int take(struct tool *t, const struct tool_opt *o, const char *value)
{
    if (t->n_given == TOOL_VALUES_MAX)
        return tool_usage(t, "more than %d options", TOOL_VALUES_MAX);
    char *spelled = t->given[t->n_given].spelled;
    const char *cause = tool_value_spell(spelled, o, value);
    if (cause)
        return tool_usage(t, "--%s: %s", o->name, cause);
    value = *spelled ? spelled : value;
    int code = check_value(t, o, value);
    if (code >= 0)
        return code;
    if (given(t, o, 0) && !o->repeats && o->arg != TOOL_FLAG)
        return tool_usage(t, "--%s was given twice", o->name);
    t->given[t->n_given].opt = o;
    t->given[t->n_given++].value = value;
    if (o == &tool_common_opts[0])
        t->json = true;
    if (o == &tool_common_opts[1])
        t->verbose = true;
    return -1;
}

/* One option at argv[*i]; moves *i over a value that stands by itself. */
static int option(struct tool *t, int argc, char **argv, int *i)
{
    char *word = argv[*i], *value = NULL;
    const struct tool_opt *o;
    if (word[1] == '-') {
        size_t n = strcspn(word + 2, "=");
        o = find(t->cmd->opts, word + 2, n);
        o = o ? o : find(tool_common_opts, word + 2, n);
        value = word[2 + n] ? word + 3 + n : NULL;
    } else {
        o = find_letter(t->cmd->opts, word[1]);
        o = o ? o : find_letter(tool_common_opts, word[1]);
        value = word[2] ? word + 2 : NULL;
    }
    if (!o)
        return tool_unknown_option(t, word);
    if (o->arg == TOOL_FLAG)
        return value ? tool_usage(t, "--%s takes no value", o->name) : take(t, o, "");
    if (!value && *i + 1 < argc)
        value = argv[++*i];
    return value ? take(t, o, tool_value_tidy(t, o, value))
                 : tool_usage(t, "--%s needs a value", o->name);
}

/* Mail and chat programs turn the two hyphens of an option into a dash. */
static bool is_option_with_dash(const struct tool *t, const char *word)
{
    struct pl_span name = pl_span_str(word);
    const char *plain = pl_input_plain(&name);
    return plain && *plain == '-' &&
           find(t->cmd->opts, (const char *)name.p, strcspn((const char *)name.p, "="));
}

static bool replaced(const struct tool *t, const struct tool_opt *o)
{
    if (strcmp(o->name, "key") == 0 && tool_takes(t, "all") && tool_flag(t, "all"))
        return true;
    if (strcmp(o->name, "key") == 0 &&
        (tool_nth_if_taken(t, "app", 0) || tool_nth_if_taken(t, "application", 0)))
        return true;
    return o->unless && tool_takes(t, o->unless) && tool_text(t, o->unless);
}

static int check_whole(const struct tool *t)
{
    for (const struct tool_opt *o = t->cmd->opts; o && o->name; o++)
        if (o->required && !given(t, o, 0) && !replaced(t, o))
            return o->unless && tool_takes(t, o->unless)
                       ? tool_usage(t, "--%s is missing; give it or --%s", o->name, o->unless)
                       : tool_usage(t, "--%s is missing", o->name);
    if (t->n_args < t->cmd->min_args)
        return tool_usage(t, "too few arguments");
    if (t->n_args > t->cmd->max_args)
        return tool_usage(t, "too many arguments");
    return -1;
}

static bool is_help(const char *word)
{
    return strcmp(word, "--help") == 0 || strcmp(word, "-h") == 0 || strcmp(word, "help") == 0;
}

/* Finds noun and verb; *i is then the first word behind them. */
static int find_command(struct tool *t, int argc, char **argv, int *i)
{
    if (argc < 2)
        return tool_missing_command(t);
    if (strcmp(argv[1], "--version") == 0) {
        puts("pleiad " PL_VERSION);
        return TOOL_DONE;
    }
    if (is_help(argv[1])) {
        tool_help_nouns(argc > 2 && strcmp(argv[2], "--all") == 0);
        return TOOL_DONE;
    }
    const struct tool_noun *noun = tool_nouns;
    while (noun->name && strcmp(noun->name, argv[1]) != 0)
        noun++;
    if (!noun->name)
        return tool_unknown_noun(t, argv[1]);
    t->noun = noun;
    *i = 2;
    if (noun->cmds->verb && !*noun->cmds->verb) {
        t->cmd = noun->cmds;
        return tool_refuse_removed(t, argv[2]);
    }
    if (argc < 3)
        return tool_missing_command(t);
    if (is_help(argv[2])) {
        tool_help(noun, NULL);
        return TOOL_DONE;
    }
    for (const struct tool_cmd *c = noun->cmds; c->verb; c++)
        if (strcmp(c->verb, argv[2]) == 0)
            t->cmd = c;
    *i = 3;
    return t->cmd ? -1 : tool_unknown_verb(t, argv[2]);
}

static int take_key_args(struct tool *t)
{
    int code = -1;
    if (!t->cmd->args || strcmp(t->cmd->args, TOOL_KEY_ARGS) != 0)
        return code;
    for (unsigned i = 0; code < 0 && i < t->n_args; i++)
        code = tool_add_value(t, "key", t->args[i]);
    t->n_args = 0;
    t->args[0] = NULL;
    return code;
}

int tool_parse(struct tool *t, int argc, char **argv)
{
    int i = 1, code = find_command(t, argc, argv, &i);
    bool only_args = false;
    if (code >= 0)
        return code;
    t->args = argv; /* arguments are moved to the front as they are met */
    for (; i < argc; i++) {
        if (!only_args && strcmp(argv[i], "--") == 0) {
            only_args = true;
        } else if (!only_args && is_option_with_dash(t, argv[i])) {
            return tool_usage(t, "%s begins with a typographic dash; type two hyphens", argv[i]);
        } else if (only_args || argv[i][0] != '-' || !argv[i][1]) {
            t->args[t->n_args++] = tool_value_tidy(t, NULL, argv[i]);
        } else if ((code = option(t, argc, argv, &i)) >= 0) {
            return code;
        }
    }
    t->args[t->n_args] = NULL; /* the noun alone takes one place more than there are arguments */
    if (given(t, find(tool_common_opts, "help", 4), 0)) {
        tool_help(t->noun, t->cmd);
        return TOOL_DONE;
    }
    code = take_key_args(t);
    return code < 0 ? check_whole(t) : code;
}

bool tool_takes(const struct tool *t, const char *name)
{
    return find(t->cmd->opts, name, strlen(name)) != NULL;
}

static const struct tool_opt *own(const struct tool *t, const char *name)
{
    const struct tool_opt *o = find(t->cmd->opts, name, strlen(name));
    PL_ASSERT(o);
    return o;
}

int tool_add_value(struct tool *t, const char *name, const char *value)
{
    return take(t, own(t, name), value);
}

int tool_default(struct tool *t, const char *name, const char *value)
{
    return given(t, own(t, name), 0) ? -1 : tool_add_value(t, name, value);
}

bool tool_flag(const struct tool *t, const char *name) { return given(t, own(t, name), 0) != NULL; }

const char *tool_text(const struct tool *t, const char *name) { return given(t, own(t, name), 0); }

const char *tool_nth(const struct tool *t, const char *name, unsigned i)
{
    return given(t, own(t, name), i);
}

const char *tool_nth_if_taken(const struct tool *t, const char *name, unsigned i)
{
    return tool_takes(t, name) ? tool_nth(t, name, i) : NULL;
}

void tool_note_unused(const struct tool *t, const char *option, const char *why)
{
    if (tool_nth_if_taken(t, option, 0))
        tool_note(t, "warning: %s%s has no effect %s", option[1] ? "--" : "-", option, why);
}

uint64_t tool_number(const struct tool *t, const char *name, uint64_t absent)
{
    const char *value = given(t, own(t, name), 0);
    uint64_t v = absent;
    PL_ASSERT(!value || number(value, &v)); /* checked when it was parsed */
    return v;
}

int64_t tool_time(const struct tool *t, const char *name, int64_t absent)
{
    const char *value = given(t, own(t, name), 0);
    int64_t s = absent;
    PL_ASSERT(!value || pl_time_parse(&s, pl_span_str(value)) == PL_OK);
    return s;
}
