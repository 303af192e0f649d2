#include "tools/cli/keys.h"
#include "platform/failure.h"
#include "platform/input/input.h"

#include <dirent.h>
#include <limits.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>

/* A name has none of these characters, but the path of a descriptor may. A slash alone does not
 * make a path, since the name of an application's key has one. */
static bool has_syntax(const char *value, const char *characters)
{
    return strpbrk(value, characters) && *value != '/' && *value != '.' && !tool_exists(value);
}

bool tool_key_is_pattern(const char *item) { return has_syntax(item, "*?["); }

bool tool_is_folder(const char *path)
{
    struct stat st;
    return path && stat(path, &st) == 0 && S_ISDIR(st.st_mode);
}

int tool_is_request_file(const struct dirent *file)
{
    const char *dot = strrchr(file->d_name, '.');
    return file->d_name[0] != '.' && dot && strcmp(dot, ".json") == 0;
}

bool tool_many_keys(const struct tool *t)
{
    bool repeats = false;
    for (const struct tool_opt *o = t->cmd->opts; o && o->name; o++)
        repeats |= o->repeats && strcmp(o->name, "key") == 0;
    if (!repeats)
        return false;
    const char *first = tool_text(t, "key");
    if (first && (tool_nth(t, "key", 1) || has_syntax(first, "*?[,")))
        return true;
    return tool_takes(t, "approval") &&
           (tool_nth_if_taken(t, "out", 0) || tool_is_folder(tool_text(t, "approval")));
}

static pl_err add(struct tool_key_items *items, struct pl_span item)
{
    for (size_t i = 0; i < items->n; i++)
        if (pl_span_is(item, items->item[i]))
            return PL_OK;
    char **more = reallocarray(items->item, items->n + 1, sizeof(*more));
    PL_REQUIRE(more, NO_MEMORY);
    items->item = more;
    more[items->n] = strndup((const char *)item.p, item.n);
    PL_REQUIRE(more[items->n], NO_MEMORY);
    items->has_pattern |= tool_key_is_pattern(more[items->n++]);
    return PL_OK;
}

/* Without a slash, the folder's key of the same name would take the file's place. */
static pl_err add_file(struct tool_key_items *items, const char *path)
{
    char item[PATH_MAX];
    const int n = snprintf(item, sizeof(item), "%s%s", strchr(path, '/') ? "" : "./", path);
    PL_REQUIRE(n > 0 && n < PATH_MAX, FILE_KIND);
    return add(items, pl_span_str(item));
}

pl_err tool_key_items_read(struct tool_key_items *out, const struct tool *t)
{
    const char *value;
    for (unsigned i = 0; (value = tool_nth(t, "key", i)); i++) {
        const bool is_list = has_syntax(value, ",");
        for (struct pl_span item; pl_text_item(&item, &value, is_list ? "," : "");) {
            item = is_list ? pl_trimmed(item) : item;
            PL_TRY(item.n ? add(out, item) : PL_OK);
        }
    }
    value = tool_text(t, "key") ? NULL : tool_nth_if_taken(t, "descriptor", 0);
    PL_TRY(value ? add_file(out, value) : PL_OK);
    PL_REQUIRE(out->n > 0, NAME_UNKNOWN);
    return PL_OK;
}

void tool_key_items_free(struct tool_key_items *items)
{
    for (size_t i = 0; i < items->n; i++)
        free(items->item[i]);
    free(items->item);
}

pl_err tool_note_unsearched(const struct tool *t, pl_err e)
{
    static char held[PL_DETAIL_SIZE]; /* it is the same for most keys of a list */
    const enum pl_caveat caveat = e == PL_OK ? pl_failure_last()->diagnosis.caveat : PL_CAVEAT_NONE;
    if (caveat == PL_CAVEAT_UNSEARCHED ||
        (caveat == PL_CAVEAT_HELD && strcmp(held, pl_hsm_detail()) != 0))
        tool_note(t, "%s", pl_hsm_detail());
    if (caveat == PL_CAVEAT_HELD)
        (void)snprintf(held, sizeof(held), "%s", pl_hsm_detail());
    return e;
}

void tool_warn_of_repairer(const struct tool *t, const char *item, const char *why)
{
    tool_note(t,
              "WARNING: after this change, nobody could repair %s if a vault were lost, because %s",
              item, why);
}

void tool_advise_once(const struct tool *t, const char *text)
{
    static const char *given[8];
    size_t i = 0;
    for (; given[i]; i++)
        if (given[i] == text)
            return;
    PL_ASSERT(i + 1 < sizeof(given) / sizeof(*given));
    given[i] = text;
    struct tool general = *t;
    general.about = NULL;
    tool_note(&general, "%s", text);
}
