/* Completion for bash, from the same rows as the parser. */
#include "tools/cli/completion.h"

#include <stdio.h>

static void option_words(const struct tool_opt *list)
{
    for (; list && list->name; list++)
        printf(" --%s", list->name);
}

/* case arms "noun verb --option)" for the values of one command. */
static void value_arms(const struct tool_noun *noun, const struct tool_cmd *cmd)
{
    for (const struct tool_opt *o = cmd->opts; o && o->name; o++) {
        if (o->arg == TOOL_FLAG)
            continue;
        printf("    '%s %s --%s'", noun->name, cmd->verb, o->name);
        if (o->letter)
            printf("|'%s %s -%c'", noun->name, cmd->verb, o->letter);
        if (completion_names_of_option(o)) {
            printf(") _pleiad_names %s; return ;;\n", completion_names_of_option(o));
        } else if (o->arg == TOOL_FILE || o->arg == TOOL_DIR) {
            printf(") COMPREPLY=($(compgen -%c -- \"$cur\")); return ;;\n",
                   o->arg == TOOL_FILE ? 'f' : 'd');
        } else if (o->arg == TOOL_CHOICE) {
            printf(") COMPREPLY=($(compgen -W '");
            for (const char *c = o->choices; *c; c++)
                putchar(*c == ',' ? ' ' : *c);
            printf("' -- \"$cur\")); return ;;\n");
        } else {
            printf(") return ;;\n");
        }
    }
}

static void words_arm(const struct tool_noun *noun, const struct tool_cmd *cmd)
{
    printf("    '%s %s') words='", noun->name, cmd->verb);
    option_words(cmd->opts);
    option_words(tool_common_opts);
    const char *names = completion_names_of_arguments(noun, cmd);
    printf("'%s%s ;;\n", names ? " names=" : "", names ? names : "");
}

static void each_command(void (*print)(const struct tool_noun *, const struct tool_cmd *))
{
    for (const struct tool_noun *n = tool_nouns; n->name; n++)
        for (const struct tool_cmd *c = n->cmds; c->verb; c++)
            print(n, c);
}

void tool_completion_bash(void)
{
    printf("# bash completion for pleiad; made by `pleiad completion bash`\n"
           "_pleiad_names()\n{\n"
           "    local name i dir=()\n"
           "    for ((i = 2; i < COMP_CWORD; i++)); do\n"
           "        [ \"${COMP_WORDS[i]}\" = --dir ] || continue\n"
           "        [ \"${COMP_WORDS[i+1]}\" != = ] || ((i++))\n"
           "        dir=(--dir \"${COMP_WORDS[i+1]/#\\~/$HOME}\")\n"
           "    done\n"
           "    while IFS= read -r name; do\n"
           "        [[ $name != \"$cur\"* ]] || COMPREPLY+=(\"$name\")\n"
           "    done < <(pleiad completion \"$1\" \"${dir[@]}\" 2> /dev/null)\n"
           "    [[ ${#COMPREPLY[@]} != 0 || ($1 != keys && $1 != principals) ]] ||\n"
           "        COMPREPLY=($(compgen -f -- \"$cur\"))\n}\n"
           "_pleiad()\n{\n"
           "    local cur=${COMP_WORDS[COMP_CWORD]} prev=${COMP_WORDS[COMP_CWORD-1]}\n"
           "    local noun=${COMP_WORDS[1]} verb=${COMP_WORDS[2]} words='' alone='' names=''\n"
           "    COMPREPLY=()\n"
           "    if [ \"$COMP_CWORD\" -eq 1 ]; then\n        words='");
    for (const struct tool_noun *n = tool_nouns; n->name; n++)
        printf("%s ", n->name);
    printf("--help --version'\n"
           "        COMPREPLY=($(compgen -W \"$words\" -- \"$cur\")); return\n    fi\n"
           "    case $noun in\n");
    for (const struct tool_noun *n = tool_nouns; n->name; n++)
        if (!*n->cmds->verb)
            printf("    %s) verb='' alone=1 ;;\n", n->name);
    printf("    esac\n"
           "    if [ \"$COMP_CWORD\" -eq 2 ] && [ -z \"$alone\" ]; then\n        case $noun in\n");
    for (const struct tool_noun *n = tool_nouns; n->name; n++) {
        printf("        %s) words='", n->name);
        for (const struct tool_cmd *c = n->cmds; c->verb; c++)
            printf("%s ", c->verb);
        printf("--help' ;;\n");
    }
    printf("        esac\n"
           "        COMPREPLY=($(compgen -W \"$words\" -- \"$cur\")); return\n    fi\n"
           "    case \"$noun $verb $prev\" in\n");
    each_command(value_arms);
    printf("    esac\n    case \"$noun $verb\" in\n");
    each_command(words_arm);
    printf("    esac\n"
           "    if [[ $names && $cur != -* ]]; then _pleiad_names \"$names\"; return; fi\n"
           "    case $cur in\n"
           "    -*) COMPREPLY=($(compgen -W \"$words\" -- \"$cur\")) ;;\n"
           "    *) COMPREPLY=($(compgen -f -- \"$cur\")) ;;\n"
           "    esac\n}\n"
           "complete -o filenames -F _pleiad pleiad\n");
}
