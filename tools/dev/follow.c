/* How a development folder follows the changes that `pleiad constellation` makes, from any folder.
 */
#include "tools/constellation/constellation.h"
#include "tools/dev/dev.h"
#include "tools/dev/reload.h"

#include <stdlib.h>
#include <string.h>

bool tool_dev_lists_vaults(const struct dev *d)
{
    struct tool_vault vault[TOOL_VAULTS_MAX];
    size_t n = 0;
    return tool_vaults_read(&d->h, vault, &n) == PL_OK && n > 0;
}

/* Another administrator may have changed the vaults. Asking is slow unless most of them run. */
static void fetch_roster(const struct dev *d)
{
    struct tool_team team PL_CLEANUP(tool_team_close) = {0};
    unsigned hosts = 0, running = 0;
    for (unsigned i = 1; i <= d->n; i++) {
        const bool runs = !d->dropped[i] && tool_dev_is_running(d, i); /* a spare may have joined */
        hosts += runs || tool_dev_is(d, i, TOOL_DEV_MEMBER);
        running += runs;
    }
    if (2 * running > hosts)
        (void)!tool_team_open(&team, &d->h);
}

static bool has_served(const struct dev *d, unsigned i)
{
    char path[PATH_MAX];
    tool_path(path, &d->h, "vault-%u/entry.json", i);
    return d->role[i] == TOOL_DEV_MEMBER || (d->role[i] == TOOL_DEV_SPARE && tool_exists(path));
}

/* Until an adoption is finished, the roster lists no vaults and the owner's list counts. */
static pl_err read_listed(struct tool_vault out[static TOOL_VAULTS_MAX], size_t *n,
                          const struct dev *d)
{
    *n = 0;
    PL_TRY(d->team ? tool_vaults_read(&d->h, out, n) : PL_OK);
    return *n ? PL_OK : derive_owners_vaults(out, n, &d->h);
}

/* Returns false if the list is unreadable. The command that needs it reports that. */
static bool follow_list(struct dev *d)
{
    struct pl_wr pending PL_CLEANUP(pl_wr_free) = {0};
    struct tool_vault vault[TOOL_VAULTS_MAX];
    bool listed[TOOL_VAULTS_MAX + 1] = {false};
    char path[PATH_MAX];
    size_t n = 0;
    tool_path(path, &d->h, PENDING_FILE);
    if (read_listed(vault, &n, d) != PL_OK ||
        (tool_exists(path) && tool_read(&pending, path, RECORD_BYTES) != PL_OK))
        return false;
    for (size_t k = 0; k < n; k++)
        listed[tool_dev_number(d, vault[k].id)] = true;
    for (unsigned i = 1; i <= d->n; i++) {
        if (!*d->v[i - 1].id || (d->dropped[i] && !d->left[i]))
            continue;
        listed[i] |= pending.n && pl_span_contains(pl_wr_span(&pending), d->v[i - 1].id);
        if (listed[i])
            d->role[i] = TOOL_DEV_MEMBER;
        d->dropped[i] = d->left[i] = n > 0 && !listed[i] && has_served(d, i);
    }
    return true;
}

/* A vault that an interrupted command did not add is forgotten, unless it replaces another. */
static void forget_joining(struct dev *d)
{
    unsigned last = 0;
    for (unsigned i = 1; i <= d->n; i++) {
        if (tool_dev_is(d, i, TOOL_DEV_JOINING))
            d->v[i - 1] = (struct tool_vault){0};
        else if (last < i)
            last = i;
        if (last < d->replaced_by[i])
            last = d->replaced_by[i];
    }
    d->n = last;
}

void tool_dev_follow(struct dev *d)
{
    bool expects_changes = tool_dev_is_reference(d);
    if (!follow_list(d))
        return;
    for (unsigned i = 1; i <= d->n; i++)
        expects_changes |= d->role[i] != TOOL_DEV_MEMBER && *d->v[i - 1].endpoint;
    if (d->team && expects_changes) {
        fetch_roster(d);
        (void)follow_list(d);
    }
    forget_joining(d);
}

pl_err tool_dev_reload(const struct tool_home *h, const char *vault_id)
{
    struct dev *d PL_CLEANUP(pl_heap_cleanup) = calloc(1, sizeof(*d));
    char service[PATH_MAX], vault[PATH_MAX];
    PL_REQUIRE(d, NO_MEMORY);
    d->h = *h;
    PL_TRY(tool_dev_members_read(d));
    tool_dev_pid(service, d, "service", tool_dev_number(d, vault_id));
    tool_dev_pid(vault, d, "vault", tool_dev_number(d, vault_id));
    const struct tool_proc parent = tool_proc_find(service);
    PL_REQUIRE(parent.pid, CONFIG_FROM_FILE);
    return tool_proc_restart(parent, tool_proc_find(vault));
}
