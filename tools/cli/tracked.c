#include "tools/cli/tracked.h"
#include "platform/platform.h"
#include "private/cleanup.h"
#include "private/customers.h"
#include "private/inventory.h"
#include "private/team.h"
#include "tools/cli/keys.h"
#include "tools/home.h"

#include <errno.h>
#include <string.h>
#include <sys/stat.h>

enum { ID_DIGITS = 8 };

bool tool_follows_rosters(const struct tool *t)
{
    return pl_team_is_folder(tool_home_name(t)) || pl_customer_is_folder(tool_home_name(t));
}

bool tool_takes_tracked(const struct tool *t)
{
    return !tool_has_trait(t, TOOL_REWRITES) && tool_follows_rosters(t);
}

bool tool_selects_tracked(const struct tool *t, const char *pattern)
{
    if (!tool_takes_tracked(t))
        return false;
    return tool_has_trait(t, TOOL_SELECTS_TRACKED) || strcmp(t->noun->name, "profile") == 0 ||
           (pattern && (strpbrk(pattern, "/@") || tool_has_trait(t, TOOL_PATTERN_SELECTS_TRACKED)));
}

static bool abbreviates(const char *name, const char *label)
{
    const size_t n = strlen(name);
    return strncmp(label, name, n) == 0 && label[n] == '-' &&
           strspn(label + n + 1, "0123456789abcdef") == ID_DIGITS;
}

/* Shares that have outlasted their successors may have a policy that was withdrawn. Only a command
 * that restricts them finds them by their old name, since repeating it must reach what it has left.
 */
bool tool_tracked_needs_own_name(const struct tool *t, const struct pl_key_health *item)
{
    return pl_inventory_outlasted_name(item) && !tool_has_trait(t, TOOL_FINDS_OUTLASTING);
}

static bool fits(const struct pl_key_health *item, const char *name)
{
    const char *outlasted = pl_inventory_outlasted_name(item);
    return item->descriptor.n &&
           (strcmp(item->name, name) == 0 || (outlasted && strcmp(outlasted, name) == 0) ||
            (!item->former && abbreviates(name, item->name)));
}

const struct pl_key_health *tool_tracked_find(const struct tool *t, const struct pl_health *h,
                                              const char *name)
{
    const struct pl_key_health *item, *found = NULL;
    size_t fitting = 0;
    for (size_t i = 0; (item = pl_health_key(h, i)); i++) {
        if (!fits(item, name))
            continue;
        if (item->verdict == PL_VERDICT_LOST && strcmp(item->name, name) == 0)
            return item; /* the shares that outlast it answer to its name too */
        found = item;
        fitting++;
    }
    for (size_t i = 0; fitting > 1 && (item = pl_health_key(h, i)); i++)
        if (fits(item, name))
            tool_note(t, "%s is ambiguous; one full name is %s", name, item->name);
    if (fitting != 1)
        return NULL;
    if (strcmp(found->name, name) == 0 || !tool_tracked_needs_own_name(t, found))
        return found;
    tool_note(t, "the present shares of %s are deleted or lost; earlier ones are called %s", name,
              found->name);
    return NULL;
}

pl_err tool_copy_store(char out[static PATH_MAX], const struct tool *t, const char *file,
                       struct pl_span text)
{
    struct pl_wr old PL_CLEANUP(pl_wr_free) = pl_wr_heap(text.n);
    struct tool_home home;
    PL_TRY(tool_home(&home, t, false));
    tool_path(out, &home, "disks");
    if (mkdir(out, 0700) != 0 && errno != EEXIST)
        return pl_file_err(errno);
    const size_t folder = strlen(out);
    tool_path(out, &home, "disks/%s", file);
    for (char *slash; (slash = strchr(out + folder + 1, '/'));) /* as in APPLICATION/KEY */
        *slash = '+';
    if (pl_file_read(&old, out, text.n) == PL_OK && pl_span_eq(pl_wr_span(&old), text))
        return PL_OK;
    return pl_file_write(out, text, 0600, PL_FILE_REPLACE);
}

pl_err tool_tracked_store(char out[static PATH_MAX], const struct tool *t,
                          const struct pl_key_health *item, bool former)
{
    char id[2 * sizeof(pl_health_holder(item, 0)->handle) + 1], file[NAME_MAX];
    PL_REQUIRE(item->holders, DESCRIPTOR_FORM);
    pl_hex(id, PL_ARR(pl_health_holder(item, 0)->handle));
    (void)snprintf(file, sizeof(file), "%s.key%s%.*s", id, former ? ".retired-" : "",
                   former ? ID_DIGITS : 0, id);
    return tool_copy_store(out, t, file, pl_span(item->descriptor.p, item->descriptor.n));
}

pl_err tool_tracked_inventory(struct pl_health **out, const struct tool *t, unsigned deadline_ms)
{
    struct pl_hsm *hsm PL_CLEANUP(pl_hsm_cleanup) = NULL;
    PL_TRY(pl_hsm_open(
        &hsm, &PL_HSM_CONFIG(.folder = tool_home_name(t), .as_owner = true, .connections = 1)));
    return pl_inventory_of_keys(out, hsm, deadline_ms);
}
