#include "tools/cli/mistyped.h"
#include "platform/input/input.h"

#include <stdio.h>
#include <string.h>
#include <unistd.h>

enum { COMMANDS_SHOWN = 4, HINT_SIZE = 256 };

/* What other programs call a noun or a verb. */
static const struct synonym {
    const char *theirs, *ours;
} synonyms[] = {
    {"encrypt", "wrap"},    {"decrypt", "unwrap"}, {"hmac", "mac"},      {"version", "--version"},
    {"health", "status"},   {"log", "audit"},      {"ui", "console"},    {"ls", "list"},
    {"rm", "delete"},       {"rm", "remove"},      {"remove", "delete"}, {"delete", "remove"},
    {"new", "create"},      {"create", "new"},     {"create", "add"},    {"generate", "create"},
    {"show", "describe"},   {"describe", "show"},  {"list", "show"},     {"read", "get"},
    {"write", "put"},       {"set", "put"},        {"start", "up"},      {"stop", "down"},
    {"undelete", "restore"}};

static const struct removed {
    const char *noun, *words, *successor;
} removed[] = {
#define REMOVED(noun, words, successor) {noun, words, successor},
#include "tools/cli/removed.def"
#undef REMOVED
};

int tool_refuse_removed(const struct tool *t, const char *word)
{
    const char *verb = t->cmd ? t->cmd->verb : "";
    char words[HINT_SIZE];
    if (!word)
        return -1;
    (void)snprintf(words, sizeof(words), "%s%s%.*s", verb, *verb ? " " : "",
                   (int)strcspn(word, "="), word);
    for (const struct removed *r = removed; r < removed + sizeof(removed) / sizeof(*removed); r++)
        if (strcmp(r->noun, t->noun->name) == 0 && strcmp(r->words, words) == 0)
            return tool_usage(t, "`pleiad %s %s` has been removed; use `pleiad %s`", r->noun,
                              r->words, r->successor);
    return -1;
}

static void offer_command(struct pl_nearest *n, const char *name)
{
    pl_nearest_offer(n, pl_span_str(name));
    for (size_t i = 0; i < sizeof(synonyms) / sizeof(*synonyms); i++)
        if (pl_span_is(n->typed, synonyms[i].theirs) && strcmp(name, synonyms[i].ours) == 0)
            *n = (struct pl_nearest){.typed = n->typed, .best = pl_span_str(name)};
}

/* Names the commands whose verb is the word, and a noun that is a command by itself. */
static const char *hint_of_word(char out[static HINT_SIZE], const char *word)
{
    struct pl_wr w = pl_wr_fixed(out, HINT_SIZE - 1);
    unsigned shown = 0;
    for (const struct tool_noun *n = tool_nouns; n->name; n++)
        for (const struct tool_cmd *c = n->cmds; c->verb && shown < COMMANDS_SHOWN; c++) {
            if (strcmp(*c->verb ? c->verb : n->name, word) != 0)
                continue;
            pl_wr_str(&w, shown++ ? " or `pleiad " : " (did you mean `pleiad ");
            pl_wr_str(&w, n->name);
            pl_wr_str(&w, *c->verb ? " " : "");
            pl_wr_str(&w, c->verb);
            pl_wr_str(&w, "`");
        }
    pl_wr_str(&w, shown ? "?)" : "");
    out[w.n] = '\0';
    return out;
}

int tool_missing_command(const struct tool *t)
{
    if (dup2(STDERR_FILENO, STDOUT_FILENO) < 0)
        return tool_usage(t, "give a command");
    if (t->noun)
        tool_help(t->noun, NULL);
    else
        tool_help_nouns(false);
    return TOOL_USAGE;
}

/* A synonym counts for more than another noun's verb, and that for more than a slip. */
static const char *best_hint(char room[static HINT_SIZE], struct pl_nearest *n, const char *word)
{
    const bool is_certain = n->best.n && n->distance == 0;
    return !is_certain && *hint_of_word(room, word) ? room : pl_nearest_hint(n, "");
}

int tool_unknown_noun(const struct tool *t, const char *word)
{
    struct pl_nearest n = {.typed = pl_span_str(word)};
    char room[HINT_SIZE];
    for (const struct tool_noun *noun = tool_nouns; *word != '-' && noun->name; noun++)
        offer_command(&n, noun->name);
    offer_command(&n, "--version");
    offer_command(&n, "--help");
    offer_command(&n, "help");
    return tool_usage(t, "unknown command %s%s", word, best_hint(room, &n, word));
}

int tool_unknown_verb(const struct tool *t, const char *word)
{
    struct pl_nearest n = {.typed = pl_span_str(word)};
    char room[HINT_SIZE];
    const int code = tool_refuse_removed(t, word);
    if (code >= 0)
        return code;
    for (const struct tool_cmd *c = t->noun->cmds; c->verb; c++)
        offer_command(&n, c->verb);
    return tool_usage(t, "%s has no command %s%s", t->noun->name, word, best_hint(room, &n, word));
}

static void offer_options(struct pl_nearest *n, const struct tool_opt *list)
{
    for (; list && list->name; list++)
        pl_nearest_offer(n, pl_span_str(list->name));
}

int tool_unknown_option(const struct tool *t, const char *word)
{
    const char *name = word + strspn(word, "-");
    struct pl_nearest n = {.typed = pl_span(name, strcspn(name, "="))};
    const int code = tool_refuse_removed(t, word);
    if (code >= 0)
        return code;
    offer_options(&n, t->cmd->opts);
    offer_options(&n, tool_common_opts);
    const bool may_be_name = word[1] != '-' && t->cmd->max_args;
    return tool_usage(t, "unknown option %s%s%s", word, pl_nearest_hint(&n, "--"),
                      may_be_name ? "; if it is a name, give it last, after --" : "");
}

int tool_unknown_choice(const struct tool *t, const struct tool_opt *o, const char *value)
{
    struct pl_nearest n = {.typed = pl_span_str(value)};
    struct pl_span choice;
    for (const char *rest = o->choices; pl_text_item(&choice, &rest, ",");)
        pl_nearest_offer(&n, choice);
    /* A choice that is only abbreviated, such as rsa, usually stands for several. */
    const bool is_slip = n.distance <= 2;
    return tool_usage(t, "--%s takes one of %s%s", o->name, o->choices,
                      is_slip ? pl_nearest_hint(&n, "") : "");
}
