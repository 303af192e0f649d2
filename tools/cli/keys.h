/* --key for commands that take several keys. Each value is the path of a file, or a list of names
 * and shell patterns with commas between them. */
#ifndef PL_TOOLS_CLI_KEYS_H
#define PL_TOOLS_CLI_KEYS_H

#include "private/team.h"
#include "tools/job.h"

/* Whether the command line has the form for several keys: it gives several, a pattern, or a folder
 * of requests. Always false for a command whose --key cannot be repeated. */
bool tool_many_keys(const struct tool *t);

/* The distinct items of --key and --descriptor, in the order given. */
struct tool_key_items {
    char **item;
    size_t n;
    bool has_pattern;
};
PL_CHECKED pl_err tool_key_items_read(struct tool_key_items *out, const struct tool *t);
void tool_key_items_free(struct tool_key_items *items);
bool tool_key_is_pattern(const char *item);

/* Returns `e`, the result of a change of a key. After a success, warns of a vault that was silent.
 */
pl_err tool_note_unsearched(const struct tool *t, pl_err e);

/* Warns that a change takes the item's last repairer away. `why` is from private/repairers.h. */
void tool_warn_of_repairer(const struct tool *t, const char *item, const char *why);

/* Prints advice that is the same for all keys, the first time. `text` is a constant. */
void tool_advise_once(const struct tool *t, const char *text);

bool tool_is_folder(const char *path); /* false for NULL */
/* A filter for scandir() that selects the requests of a folder. */
struct dirent;
int tool_is_request_file(const struct dirent *file);

/* What a command says, in t->key_traits, about the keys that it selects. */
enum tool_key_trait {
    /* It writes the descriptor, and the user of a tracked one would not get that. */
    TOOL_REWRITES = 1,
    /* Any pattern and --all include tracked items, and not only a pattern with a slash or an @. */
    TOOL_SELECTS_TRACKED = 2,
    TOOL_PATTERN_SELECTS_TRACKED = 4, /* likewise, but --all does not */
    TOOL_SELECTS_KV_KEYS = 8,         /* patterns and --all include them */
    /* It restricts shares, so it finds those that have outlasted their successors by the old name.
     */
    TOOL_FINDS_OUTLASTING = 16,
    TOOL_SKIPS_OUTLASTING = 32, /* a pattern must not put such shares back into use */
    TOOL_FREES_NAME = 64,       /* a repetition may no longer find the key */
    TOOL_NEEDS_DELETED = 128,   /* it is for keys that are deleted */
};

static inline bool tool_has_trait(const struct tool *t, enum tool_key_trait trait)
{
    return (t->key_traits & trait) != 0;
}

#define TOOL_KEYS_OPT(needed)                                                                      \
    {                                                                                              \
        .name = "key", .arg = TOOL_TEXT, .meta = "KEY", .required = (needed), .repeats = true,     \
        .unless = "descriptor",                                                                    \
        .help = "a key's name, descriptor file or LUKS2 container, or a pattern such as 'web-*'"   \
    }

/* In a folder of requests: the one for a roster that goes with them. */
#define TOOL_ROSTER_REQUEST "templates.json"

/* A stored name as people see it, until the end of the enclosing block. */
#define TOOL_KEY_SHOWN(stored) pl_team_key_name((char[PL_HSM_NAME_MAX + 1]){0}, stored)

#endif
