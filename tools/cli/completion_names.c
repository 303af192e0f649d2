#include "private/cleanup.h"
#include "private/team.h"
#include "private/team_names.h"
#include "tools/cli/completion.h"
#include "tools/home.h"

#include <stdio.h>
#include <string.h>

const char *completion_names_of_option(const struct tool_opt *o)
{
    static const char *const rows[][3] = {
        {"key", "KEY", "keys"},
        {"kek", "KEY", "keys"},
        {"kms-key", "KEY", "keys"},
        {"to", "WHO", "principals"},
        {"who", "WHO", "principals"},
        {"by", "NAME", "members"},
        {"client", "[NAME=]KEY", "principals"},
        {"approver", "[NAME=]KEY", "principals"},
        {"auditor", "[NAME=]KEY", "principals"},
        {"group", "GROUP", "groups"},
        {"app", "NAME", "applications"},
        {"application", "NAME", "applications"},
        {"application", "APP", "applications"},
    };
    for (size_t i = 0; o->meta && i < sizeof(rows) / sizeof(*rows); i++)
        if (strcmp(o->name, rows[i][0]) == 0 && strcmp(o->meta, rows[i][1]) == 0)
            return rows[i][2];
    return NULL;
}

const char *completion_names_of_arguments(const struct tool_noun *noun, const struct tool_cmd *cmd)
{
    if (strcmp(cmd->args, TOOL_KEY_ARGS) == 0)
        return "keys";
    const bool takes_names = !strcmp(cmd->args, "NAME...") || !strcmp(cmd->args, "[NAME...]");
    return takes_names && strcmp(noun->name, "team") == 0 ? "members" : NULL;
}

static void print_name(const char *name)
{
    tool_put(stdout, name);
    (void)putchar('\n');
}

static pl_err print_keys(const char *folder)
{
    struct pl_hsm_result *list PL_CLEANUP(pl_result_cleanup) = NULL;
    char buffer[PL_HSM_NAME_MAX + 1];
    PL_TRY(pl_hsm_folder_list(&list, folder));
    for (size_t i = 0; i < pl_hsm_result_count(list); i++)
        print_name(
            pl_team_key_name(buffer, pl_hsm_result_bytes(pl_hsm_result_item(list, i), NULL)));
    return PL_OK;
}

int completion_print_names(struct tool *t)
{
    static const struct {
        const char *word;
        unsigned of_team;
    } kinds[] = {{"keys", 0},
                 {"members", PL_NAMES_MEMBERS},
                 {"groups", PL_NAMES_GROUPS},
                 {"principals", PL_NAMES_MEMBERS | PL_NAMES_GROUPS},
                 {"applications", PL_NAMES_APPLICATIONS}};
    const char *folder = tool_home_name(t);
    for (size_t i = 0; i < sizeof(kinds) / sizeof(*kinds); i++) {
        if (strcmp(t->args[0], kinds[i].word) != 0)
            continue;
        const pl_err e = kinds[i].of_team ? pl_team_each_name(folder, kinds[i].of_team, print_name)
                                          : print_keys(folder);
        return e == PL_OK ? TOOL_DONE : tool_fail(t, folder, e);
    }
    return tool_usage(
        t, "give bash or zsh, or else keys, members, groups, principals or applications");
}
