/* The paths of the KV secrets in a history. */
#include "client/history/history.h"
#include "private/secrets.h"

#include <search.h>
#include <stdio.h>
#include <string.h>

static int by_record(const void *a, const void *b) { return strcmp(a, b); }

const struct pl_history_path *pl_history_paths_find(const struct pl_history_paths *all,
                                                    const char *record)
{
    struct pl_history_path **node = (struct pl_history_path **)tfind(record, &all->tree, by_record);
    return node ? *node : NULL;
}

const char *pl_history_path_of(const void *paths, const char *record, bool *out_part)
{
    const struct pl_history_path *secret = pl_history_paths_find(paths, record);
    *out_part = secret && secret->part;
    return secret ? secret->path : NULL;
}

static pl_err add(struct pl_history_paths *all, const char *record, const char *path, bool part)
{
    if (pl_history_paths_find(all, record))
        return PL_OK;
    const size_t size = strlen(path) + 1;
    struct pl_history_path *known = malloc(sizeof(*known) + size);
    PL_REQUIRE(known, NO_MEMORY);
    (void)snprintf(known->record, sizeof(known->record), "%s", record);
    known->part = part;
    memcpy(known->path, path, size);
    if (tsearch(known, &all->tree, by_record))
        return PL_OK;
    free(known);
    return PL_FAIL(NO_MEMORY);
}

pl_err pl_history_paths_learn(struct pl_history_paths *all, const struct pl_audit_entry *entry,
                              bool selected)
{
    if (entry->path)
        return add(all, entry->record, entry->path, entry->of_part);
    all->lacking |= selected && entry->record && !pl_history_paths_find(all, entry->record);
    return PL_OK;
}

static void add_listed(void *all, const char *record, const char *path)
{
    (void)!add(all, record, path, false);
}

void pl_history_paths_complete(struct pl_history_paths *all, struct pl_hsm *hsm)
{
    if (all->lacking)
        (void)!pl_secret_paths(hsm, add_listed, all);
    all->lacking = false;
}

void pl_history_paths_free(struct pl_history_paths *all) { tdestroy(all->tree, free); }
