#include "tools/audit/sources.h"
#include "pleiad/mounts.h"
#include "pleiad/inventory.h"
#include "private/cleanup.h"
#include "tools/audit_key.h"
#include "tools/cli/keys.h"
#include "tools/cli/tracked.h"

#include <fnmatch.h>
#include <stdlib.h>
#include <string.h>

static void source_free(struct audit_source *source)
{
    free(source->name);
    pl_wr_free(&source->descriptor);
    pl_audit_events_free(&source->held);
}

void audit_sources_free(struct audit_sources *s)
{
    for (size_t i = 0; i < s->n; i++)
        source_free(&s->source[i]);
    free(s->source);
    pl_health_free(s->inventory);
    tool_retired_free(&s->retired);
    tool_key_items_free(&s->items);
}

void audit_name_generation(char out[static AUDIT_WORDS], const char *name,
                           const struct pl_descriptor_info *key, bool retired)
{
    if (retired && key->k > 1)
        (void)snprintf(out, AUDIT_WORDS, "%s@%llu", name, (unsigned long long)key->generation);
    else
        (void)snprintf(out, AUDIT_WORDS, "%s", name);
}

enum origin { OUTSIDE, NAMED, RETIRED };

static pl_err add(struct audit_sources *s, const char *name, struct pl_span descriptor,
                  enum origin origin, pl_err error)
{
    for (size_t i = 0; i < s->n; i++)
        if (strcmp(s->source[i].name, name) == 0 &&
            pl_span_eq(pl_wr_span(&s->source[i].descriptor), descriptor)) {
            s->source[i].listed = true;
            s->source[i].retired = origin == RETIRED;
            s->source[i].error = error;
            return PL_OK;
        }
    struct audit_source *more = audit_grow(s->source, s->n, sizeof(*more));
    PL_REQUIRE(more, NO_MEMORY);
    s->source = more;
    struct audit_source *source = &more[s->n];
    *source = (struct audit_source){.name = strdup(name),
                                    .descriptor = pl_wr_heap(TOOL_FILE_MAX),
                                    .error = error,
                                    .named = origin != OUTSIDE,
                                    .retired = origin == RETIRED,
                                    .listed = true};
    PL_REQUIRE(source->name, NO_MEMORY);
    s->n++;
    pl_wr_bytes(&source->descriptor, descriptor);
    return pl_wr_end(&source->descriptor);
}

/* Vaults log by copy, so retired copies have the history before a reshare or a move. */
static pl_err add_retired(struct audit_sources *s, const char *name)
{
    for (size_t i = 0; i < s->retired.n; i++) {
        struct pl_wr text PL_CLEANUP(pl_wr_free) = {0};
        if (strcmp(TOOL_KEY_SHOWN(s->retired.file[i].key), name) != 0)
            continue;
        const pl_err e = tool_read(&text, s->retired.file[i].path, TOOL_FILE_MAX);
        PL_TRY(add(s, name, e == PL_OK ? pl_wr_span(&text) : PL_LIT(""), RETIRED, e));
    }
    return PL_OK;
}

static pl_err add_key(struct audit_sources *s, struct tool_finder *f, const char *key)
{
    struct pl_wr text PL_CLEANUP(pl_wr_free) = {0};
    struct tool_found found;
    pl_err e = tool_key_resolve(&found, f, key);
    if (e == PL_OK)
        e = tool_read(&text, found.path, TOOL_FILE_MAX);
    const bool named = found.form == TOOL_FORM_NAME;
    const char *name = named ? TOOL_KEY_SHOWN(key) : key;
    PL_TRY(named ? add_retired(s, name) : PL_OK);
    return add(s, name, e == PL_OK ? pl_wr_span(&text) : PL_LIT(""), named ? NAMED : OUTSIDE, e);
}

static pl_err add_tracked_matches(bool *matches, struct audit_sources *s, struct tool_finder *f,
                                  const char *pattern)
{
    const struct pl_key_health *item;
    if (!tool_selects_tracked(f->t, pattern))
        return PL_OK;
    if (tool_finder_read_tracked(f) != PL_OK) {
        tool_advise_once(f->t,
                         "the team's disks are left out, because its records could not be listed");
        return PL_OK;
    }
    for (size_t i = 0; (item = pl_health_key(f->tracked, i)); i++)
        if (item->descriptor.n && fnmatch(pattern, item->name, 0) == 0) {
            *matches = true;
            PL_TRY(add(s, item->name, tool_span(item->descriptor), OUTSIDE, PL_OK));
        }
    return PL_OK;
}

static pl_err add_matches(struct audit_sources *s, struct tool_finder *f, const char *pattern)
{
    struct pl_hsm_result *names PL_CLEANUP(pl_result_cleanup) = NULL;
    bool matches = false;
    PL_TRY(pl_hsm_folder_list(&names, tool_home_name(f->t)));
    for (size_t i = 0; i < pl_hsm_result_count(names); i++) {
        const char *name = pl_hsm_result_bytes(pl_hsm_result_item(names, i), NULL);
        if (fnmatch(pattern, TOOL_KEY_SHOWN(name), 0) != 0)
            continue;
        matches = true;
        PL_TRY(add_key(s, f, name));
    }
    PL_TRY(add_tracked_matches(&matches, s, f, pattern));
    return matches || !s->items.n ? PL_OK
                                  : add(s, pattern, PL_LIT(""), NAMED, PL_FAIL(NAME_UNKNOWN));
}

/* Disks and applications keep their own descriptors, of which the inventory has copies. */
static pl_err add_tracked(struct audit_sources *s, struct tool_finder *f)
{
    const struct pl_key_health *item;
    PL_TRY(pl_inventory_take(&s->inventory, f->hsm, NULL));
    s->secrets = 0;
    for (size_t i = 0; (item = pl_health_key(s->inventory, i)); i++) {
        s->secrets += item->is_path;
        if (!item->is_path && !item->outside && pl_kv_is_key_name(item->name))
            PL_TRY(add_key(s, f, item->name));
        if (item->descriptor.n)
            PL_TRY(add(s, item->name, tool_span(item->descriptor), OUTSIDE, PL_OK));
    }
    return PL_OK;
}

static pl_err add_selected(struct audit_sources *s, struct tool_finder *f)
{
    if (!s->items.n) {
        PL_TRY(add_matches(s, f, "*"));
        return add_tracked(s, f);
    }
    for (size_t i = 0; i < s->items.n; i++) {
        const char *item = s->items.item[i];
        PL_TRY(tool_key_is_pattern(item) ? add_matches(s, f, item) : add_key(s, f, item));
    }
    return PL_OK;
}

pl_err audit_sources_update(struct audit_sources *s, const struct tool *t, struct pl_hsm *hsm)
{
    struct tool_finder f PL_CLEANUP(tool_finder_end) = {.t = t, .hsm = hsm};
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
    const pl_err synced = pl_hsm_sync(hsm, NULL);
    PL_TRY(tool_retired_list(&s->retired, t));
    PL_TRY(add_selected(s, &f));
    return !s->items.n || s->items.has_pattern ? synced : PL_OK;
}
