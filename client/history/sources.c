/* The keys whose logs make up a history. */
#include "client/history/history.h"
#include "client/store/store.h"
#include "private/cleanup.h"
#include "private/customers.h"
#include "private/mounts.h"
#include "private/secrets.h"

#include <fnmatch.h>
#include <stdio.h>
#include <string.h>

static void files_free(struct pl_history_files *list)
{
    for (size_t i = 0; i < list->n; i++) {
        free(list->file[i].key);
        free(list->file[i].path);
    }
    free(list->file);
    *list = (struct pl_history_files){0};
}

static void source_free(struct pl_history_source *source)
{
    free(source->name);
    free(source->descriptor);
    pl_audit_events_free(&source->held);
}

void pl_history_sources_free(struct pl_history_sources *s)
{
    for (size_t i = 0; i < s->n; i++)
        source_free(&s->source[i]);
    free(s->source);
    pl_health_free(s->inventory);
    files_free(&s->retired);
    files_free(&s->set_aside);
}

void pl_history_name_generation(char out[static PL_HISTORY_NAME_SIZE], const char *name,
                                const struct pl_descriptor_info *key, bool retired)
{
    if (retired && key->k > 1)
        (void)snprintf(out, PL_HISTORY_NAME_SIZE, "%s@%llu", name,
                       (unsigned long long)key->generation);
    else
        (void)snprintf(out, PL_HISTORY_NAME_SIZE, "%s", name);
}

enum origin { OUTSIDE, NAMED, RETIRED };

static pl_err add(struct pl_history_sources *s, const char *name, struct pl_span descriptor,
                  enum origin origin, pl_err error)
{
    for (size_t i = 0; i < s->n; i++)
        if (strcmp(s->source[i].name, name) == 0 &&
            pl_span_eq(pl_span(s->source[i].descriptor, s->source[i].descriptor_bytes),
                       descriptor)) {
            s->source[i].listed = true;
            s->source[i].retired = origin == RETIRED;
            s->source[i].error = error;
            return PL_OK;
        }
    struct pl_history_source *more = pl_array_grow(s->source, s->n, sizeof(*more));
    PL_REQUIRE(more, NO_MEMORY);
    s->source = more;
    struct pl_history_source *source = &more[s->n];
    *source = (struct pl_history_source){.name = strdup(name),
                                         .descriptor = malloc(descriptor.n + 1),
                                         .descriptor_bytes = descriptor.n,
                                         .error = error,
                                         .named = origin != OUTSIDE,
                                         .retired = origin == RETIRED,
                                         .listed = true};
    if (!source->name || !source->descriptor) {
        source_free(source);
        return PL_FAIL(NO_MEMORY);
    }
    if (descriptor.n)
        memcpy(source->descriptor, descriptor.p, descriptor.n);
    s->n++;
    return PL_OK;
}

/* Vaults log by copy, so retired copies have the history before a reshare or a move. */
static pl_err add_retired(struct pl_history_sources *s, const char *name)
{
    for (size_t i = 0; i < s->retired.n; i++) {
        struct pl_wr text PL_CLEANUP(pl_wr_free) = {0};
        if (strcmp(PL_HISTORY_SHOWN(s->retired.file[i].key), name) != 0)
            continue;
        const pl_err e = pl_input_read(&text, s->retired.file[i].path, PL_HISTORY_DESCRIPTOR_MAX);
        PL_TRY(add(s, name, e == PL_OK ? pl_wr_span(&text) : PL_LIT(""), RETIRED, e));
    }
    return PL_OK;
}

pl_err pl_history_sources_add(struct pl_history_sources *s, const char *name, bool named,
                              struct pl_span descriptor, pl_err error)
{
    if (!named)
        return add(s, name, descriptor, OUTSIDE, error);
    PL_TRY(add_retired(s, name));
    return add(s, name, descriptor, NAMED, error);
}

/* ---- Listing --------------------------------------------------------------------------------- */

static pl_err add_file(struct pl_history_files *list, const char *key, size_t key_length,
                       const char *path)
{
    struct pl_history_file *more = pl_array_grow(list->file, list->n, sizeof(*more));
    PL_REQUIRE(more, NO_MEMORY);
    list->file = more;
    struct pl_history_file *added = &more[list->n++];
    *added = (struct pl_history_file){strndup(key, key_length), strdup(path)};
    PL_REQUIRE(added->key && added->path, NO_MEMORY);
    return PL_OK;
}

static pl_err note_file(void *sources, const struct pl_store_entry *entry)
{
    static const char set_aside[] = ".key.kept-01234567";
    struct pl_history_sources *s = sources;
    if (pl_store_is_former(entry->kind))
        return add_file(&s->retired, entry->name, strlen(entry->name), entry->path);
    if (entry->kind == PL_STORE_OTHER && fnmatch("?*.key.kept-????????", entry->suffix, 0) == 0)
        return add_file(&s->set_aside, entry->suffix, strlen(entry->suffix) - strlen(set_aside),
                        entry->path);
    return PL_OK;
}

pl_err pl_history_sources_begin(struct pl_history_sources *s, const char *folder)
{
    size_t kept = 0;
    for (size_t i = 0; i < s->n; i++) {
        s->source[i].listed = false;
        if (s->source[i].finished)
            source_free(&s->source[i]);
        else
            s->source[kept++] = s->source[i];
    }
    s->n = kept;
    pl_health_free(s->inventory);
    s->inventory = NULL;
    files_free(&s->retired);
    files_free(&s->set_aside);
    return pl_store_each(folder, note_file, s);
}

static pl_err add_named(struct pl_history_sources *s, struct pl_hsm *hsm, const char *key)
{
    struct pl_wr text PL_CLEANUP(pl_wr_free) = {0};
    char path[PL_HSM_PATH_SIZE];
    bool named = false;
    pl_err e = pl_hsm_key_find(path, &named, hsm, key);
    if (e == PL_OK)
        e = pl_input_read(&text, path, PL_HISTORY_DESCRIPTOR_MAX);
    return pl_history_sources_add(s, PL_HISTORY_SHOWN(key), named,
                                  e == PL_OK ? pl_wr_span(&text) : PL_LIT(""), e);
}

/* Disks and applications keep their own descriptors, of which the inventory has copies. */
static pl_err add_tracked(struct pl_history_sources *s, struct pl_hsm *hsm)
{
    const struct pl_key_health *item;
    PL_TRY(pl_inventory_take(&s->inventory, hsm, NULL));
    s->has_old_secrets = pl_inventory_old_mount(s->inventory, &(size_t){0}).n > 0;
    for (size_t i = 0; (item = pl_health_key(s->inventory, i)); i++) {
        if (!item->is_path && !item->outside && pl_kv_is_key_name(item->name))
            PL_TRY(add_named(s, hsm, item->name));
        if (item->descriptor.n && !pl_inventory_is_customers(item))
            PL_TRY(add(s, item->name, pl_span_of(item->descriptor), OUTSIDE, PL_OK));
    }
    return PL_OK;
}

pl_err pl_history_sources_list_all(struct pl_history_sources *s, struct pl_hsm *hsm,
                                   const char *folder)
{
    struct pl_hsm_result *names PL_CLEANUP(pl_result_cleanup) = NULL;
    const pl_err synced = pl_hsm_sync(hsm, NULL);
    PL_TRY(pl_history_sources_begin(s, folder));
    PL_TRY(pl_hsm_folder_list(&names, folder));
    for (size_t i = 0; i < pl_hsm_result_count(names); i++)
        PL_TRY(add_named(s, hsm, pl_hsm_result_bytes(pl_hsm_result_item(names, i), NULL)));
    PL_TRY(add_tracked(s, hsm));
    return synced;
}
