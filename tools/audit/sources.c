#include "tools/audit/sources.h"
#include "private/cleanup.h"
#include "private/customers.h"
#include "tools/audit_key.h"
#include "tools/cli/tracked.h"

#include <fnmatch.h>

static pl_err add_key(struct pl_history_sources *s, struct tool_finder *f, const char *key)
{
    struct pl_wr text PL_CLEANUP(pl_wr_free) = {0};
    struct tool_found found;
    pl_err e = tool_key_resolve(&found, f, key);
    if (e == PL_OK)
        e = tool_read(&text, found.path, TOOL_FILE_MAX);
    const bool named = found.form == TOOL_FORM_NAME;
    const char *name = named ? TOOL_KEY_SHOWN(key) : key;
    return pl_history_sources_add(s, name, named, e == PL_OK ? pl_wr_span(&text) : PL_LIT(""), e);
}

static pl_err add_tracked_matches(bool *matches, struct pl_history_sources *s,
                                  struct tool_finder *f, const char *pattern)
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
        if (item->descriptor.n && !pl_inventory_is_customers(item) &&
            fnmatch(pattern, item->name, 0) == 0) {
            *matches = true;
            PL_TRY(
                pl_history_sources_add(s, item->name, false, tool_span(item->descriptor), PL_OK));
        }
    return PL_OK;
}

static pl_err add_matches(struct pl_history_sources *s, struct tool_finder *f, const char *pattern)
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
    return matches ? PL_OK
                   : pl_history_sources_add(s, pattern, true, PL_LIT(""), PL_FAIL(NAME_UNKNOWN));
}

pl_err audit_list_sources(struct pl_history_sources *s, const struct tool_key_items *items,
                          const struct tool *t, struct pl_hsm *hsm)
{
    struct tool_finder f PL_CLEANUP(tool_finder_end) = {.t = t, .hsm = hsm};
    if (!items->n)
        return pl_history_sources_list_all(s, hsm, tool_home_name(t));
    const pl_err synced = pl_hsm_sync(hsm, NULL);
    PL_TRY(pl_history_sources_begin(s, tool_home_name(t)));
    for (size_t i = 0; i < items->n; i++) {
        const char *item = items->item[i];
        PL_TRY(tool_key_is_pattern(item) ? add_matches(s, &f, item) : add_key(s, &f, item));
    }
    return items->has_pattern ? synced : PL_OK;
}
