#include "tools/cli/tracked.h"
#include "platform/platform.h"
#include "pleiad/team.h"
#include "private/cleanup.h"
#include "tools/home.h"

#include <errno.h>
#include <string.h>
#include <sys/stat.h>

enum { ID_DIGITS = 8 };

/* The descriptor's user would not get what these commands write to it. */
bool tool_takes_tracked(const struct tool *t)
{
    static const char *const rewriting[] = {"hand-over", "replicate", "reshare", "rotate"};
    for (size_t i = 0; i < sizeof(rewriting) / sizeof(*rewriting); i++)
        if (strcmp(t->cmd->verb, rewriting[i]) == 0)
            return false;
    return pl_team_is_folder(tool_home_name(t));
}

static bool abbreviates(const char *name, const char *label)
{
    const size_t n = strlen(name);
    return strncmp(label, name, n) == 0 && label[n] == '-' &&
           strspn(label + n + 1, "0123456789abcdef") == ID_DIGITS;
}

static bool fits(const struct pl_key_health *item, const char *name)
{
    return item->descriptor.n &&
           (strcmp(item->name, name) == 0 || (!item->former && abbreviates(name, item->name)));
}

const struct pl_key_health *tool_tracked_find(const struct tool *t, const struct pl_health *h,
                                              const char *name)
{
    const struct pl_key_health *item, *found = NULL;
    size_t fitting = 0;
    for (size_t i = 0; (item = pl_health_key(h, i)); i++) {
        if (!fits(item, name))
            continue;
        found = item;
        fitting++;
    }
    for (size_t i = 0; fitting > 1 && (item = pl_health_key(h, i)); i++)
        if (fits(item, name))
            tool_note(t, "%s is ambiguous; one full name is %s", name, item->name);
    return fitting == 1 ? found : NULL;
}

/* The path is the same each time, since an unfinished policy change is recorded beside it. */
pl_err tool_tracked_store(char out[static PATH_MAX], const struct tool *t,
                          const struct pl_key_health *item, bool former)
{
    struct tool_home home;
    char id[2 * sizeof(pl_health_holder(item, 0)->handle) + 1];
    PL_REQUIRE(item->holders, DESCRIPTOR_FORM);
    PL_TRY(tool_home(&home, t, false));
    tool_path(out, &home, "disks");
    if (mkdir(out, 0700) != 0 && errno != EEXIST)
        return pl_file_err(errno);
    pl_hex(id, PL_ARR(pl_health_holder(item, 0)->handle));
    tool_path(out, &home, "disks/%s.key%s%.*s", id, former ? ".retired-" : "",
              former ? ID_DIGITS : 0, id);
    return pl_file_write(out, pl_span(item->descriptor.p, item->descriptor.n), 0600,
                         PL_FILE_REPLACE);
}

pl_err tool_tracked_inventory(struct pl_health **out, const struct tool *t, unsigned deadline_ms)
{
    struct pl_hsm *hsm PL_CLEANUP(pl_hsm_cleanup) = NULL;
    PL_TRY(pl_hsm_open(
        &hsm, &PL_HSM_CONFIG(.folder = tool_home_name(t), .as_owner = true, .connections = 1)));
    return pl_inventory_of_keys(out, hsm, deadline_ms);
}

pl_err tool_tracked_fetch(char out[static PATH_MAX], const struct tool *t, const char *name)
{
    struct pl_health *h PL_CLEANUP(pl_health_cleanup) = NULL;
    PL_REQUIRE(tool_takes_tracked(t), NAME_UNKNOWN);
    PL_TRY(tool_tracked_inventory(&h, t, 0));
    const struct pl_key_health *item = tool_tracked_find(t, h, name);
    PL_REQUIRE(item, NAME_UNKNOWN);
    return tool_tracked_store(out, t, item, item->former);
}
