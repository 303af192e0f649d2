#include "tools/audit/paths.h"
#include "private/secrets.h"

#include <search.h>
#include <stdlib.h>
#include <string.h>

static int by_record(const void *a, const void *b) { return strcmp(a, b); }

const struct audit_path *audit_paths_find(const struct audit_paths *all, const char *record)
{
    struct audit_path **node = (struct audit_path **)tfind(record, &all->tree, by_record);
    return node ? *node : NULL;
}

static pl_err add(struct audit_paths *all, const char *record, const char *path, bool part)
{
    if (audit_paths_find(all, record))
        return PL_OK;
    const size_t size = strlen(path) + 1;
    struct audit_path *known = malloc(sizeof(*known) + size);
    PL_REQUIRE(known, NO_MEMORY);
    (void)snprintf(known->record, sizeof(known->record), "%s", record);
    known->part = part;
    memcpy(known->path, path, size);
    if (tsearch(known, &all->tree, by_record))
        return PL_OK;
    free(known);
    return PL_FAIL(NO_MEMORY);
}

pl_err audit_paths_learn(struct audit_paths *all, const struct pl_audit_entry *entry, bool selected)
{
    if (entry->path)
        return add(all, entry->record, entry->path, entry->of_part);
    all->lacking |= selected && entry->record && !audit_paths_find(all, entry->record);
    return PL_OK;
}

static void add_listed(void *all, const char *record, const char *path)
{
    (void)!add(all, record, path, false);
}

void audit_paths_complete(struct audit_paths *all, struct pl_hsm *hsm)
{
    if (all->lacking)
        (void)!pl_secret_paths(hsm, add_listed, all);
    all->lacking = false;
}

void audit_paths_free(struct audit_paths *all) { tdestroy(all->tree, free); }
