#include "tools/cli/completion.h"
#include "tools/home.h"

#include <stdio.h>
#include <string.h>

/* Text for a single-quoted word of zsh, in which _arguments gives brackets and colons a meaning. */
static void zsh_text(const char *text)
{
    for (; *text; text++) {
        if (*text == '\'')
            fputs("'\\'", stdout);
        else if (strchr("[]:\\", *text))
            putchar('\\');
        putchar(*text);
    }
}

static void zsh_value(const struct tool_opt *o)
{
    putchar(':');
    zsh_text(o->meta ? o->meta : "value");
    putchar(':');
    if (completion_names_of_option(o)) {
        printf("{_pleiad_names %s}", completion_names_of_option(o));
    } else if (o->arg == TOOL_CHOICE) {
        putchar('(');
        for (const char *c = o->choices; *c; c++)
            putchar(*c == ',' ? ' ' : *c);
        putchar(')');
    } else {
        fputs(o->arg == TOOL_FILE ? "_files" : o->arg == TOOL_DIR ? "_files -/" : " ", stdout);
    }
}

static void zsh_options(const struct tool_opt *o)
{
    for (; o && o->name; o++) {
        printf(" \\\n        '%s--%s%s[", o->repeats ? "*" : "", o->name,
               o->arg == TOOL_FLAG ? "" : "=");
        zsh_text(o->help);
        putchar(']');
        if (o->arg != TOOL_FLAG)
            zsh_value(o);
        putchar('\'');
    }
}

static void zsh_item(const char *name, const char *summary)
{
    printf("\n        '%s:", name);
    zsh_text(summary);
    putchar('\'');
}

/* The case arms of a noun: one that lists its verbs, and one for the options of each. */
static void zsh_noun(const struct tool_noun *n)
{
    if (*n->cmds->verb) {
        printf("'3 %s '*) items=(", n->name);
        for (const struct tool_cmd *c = n->cmds; c->verb; c++)
            zsh_item(c->verb, c->summary);
        printf(")\n    _describe command items ;;\n");
    }
    for (const struct tool_cmd *c = n->cmds; c->verb; c++) {
        const int skip = *c->verb ? 2 : 1;
        printf("<->' %s %s'%s) shift %d words; ((CURRENT -= %d)); _arguments -S", n->name, c->verb,
               *c->verb ? "" : "*", skip, skip);
        zsh_options(c->opts);
        zsh_options(tool_common_opts);
        if (completion_names_of_arguments(n, c))
            printf(" \\\n        '*:name:{_pleiad_names %s}' ;;\n",
                   completion_names_of_arguments(n, c));
        else
            printf(" \\\n        '*:file:_files' ;;\n");
    }
}

static void print_zsh(void)
{
    printf("#compdef pleiad\n# Made by `pleiad completion zsh`.\nlocal -a items\n"
           "_pleiad_names() {\n"
           "    local dir=${(Q)opt_args[--dir]/#\\~/$HOME}\n"
           "    compadd -- ${(f)\"$(pleiad completion $1 ${dir:+--dir=$dir} 2> /dev/null)\"} "
           "||\n        { [[ $1 == (keys|principals) ]] && _files }\n}\n"
           "case \"$CURRENT $words[2] $words[3]\" in\n'2 '*) items=(");
    for (const struct tool_noun *n = tool_nouns; n->name; n++)
        zsh_item(n->name, n->summary);
    printf(")\n    _describe command items ;;\n");
    for (const struct tool_noun *n = tool_nouns; n->name; n++)
        zsh_noun(n);
    printf("esac\n");
}

static int complete(struct tool *t)
{
    if (strcmp(t->args[0], "bash") == 0)
        tool_completion_bash();
    else if (strcmp(t->args[0], "zsh") == 0)
        print_zsh();
    else
        return completion_print_names(t);
    return TOOL_DONE;
}

static const struct tool_opt opts[] = {TOOL_HOME_OPT, {0}};

const struct tool_cmd tool_completion[] = {
    {.verb = "",
     .summary = "print the completion script for bash or zsh, or the names that it offers",
     .args = "SHELL|KIND",
     .min_args = 1,
     .max_args = 1,
     .opts = opts,
     .example = "pleiad completion bash > ~/.local/share/bash-completion/completions/pleiad",
     .run = complete},
    {0},
};
