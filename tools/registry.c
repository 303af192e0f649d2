#include "tools/registry.h"
#include "tools/cli/tracked.h"
#include "private/team.h"
#include "platform/platform.h"
#include "private/vault_list.h"

#include <string.h>

enum { SEEN_MAX = 8 << 20 };

void tool_ids_add(struct tool_ids *ids, const uint8_t id[static PL_ID_BYTES])
{
    for (size_t i = 0; i < ids->n; i++)
        if (memcmp(ids->id[i], id, PL_ID_BYTES) == 0)
            return;
    if (ids->n < TOOL_IDS_MAX)
        memcpy(ids->id[ids->n++], id, PL_ID_BYTES);
}

/* The vaults of the home's list; none without one. */
static pl_err add_mine(struct tool_ids *ids, const struct tool_home *h)
{
    struct pl_place place[PL_VAULTS_MAX];
    size_t n;
    const pl_err e = pl_hsm_folder_vaults(place, &n, h->dir);
    if (pl_err_code(e) != PL_E_FILE_MISSING)
        PL_TRY(e);
    for (size_t i = 0; i < n; i++)
        tool_ids_add(ids, place[i].vault_id);
    return PL_OK;
}

pl_err tool_ids_descriptor(struct tool_ids *out, struct pl_app *app, struct pl_span text)
{
    static struct pl_descriptor_info info;
    PL_TRY(pl_descriptor_info(&info, app, text.p, text.n));
    for (size_t i = 0; i < info.vaults; i++)
        tool_ids_add(out, info.vault[i].place.vault_id);
    return PL_OK;
}

pl_err tool_ids_grant(struct tool_ids *out, struct pl_app *app, struct pl_span text)
{
    uint8_t id[PL_VAULTS_MAX][PL_ID_BYTES];
    size_t n;
    if (pl_json_member(text, "pleiad_policy").n) /* a team's approved policy names no vaults */
        return PL_OK;
    PL_TRY(pl_grant_vaults(app, text.p, text.n, id, &n));
    for (size_t i = 0; i < n; i++)
        tool_ids_add(out, id[i]);
    return PL_OK;
}

static const struct pl_registry_entry *entry_of(const struct pl_registry_list *l,
                                                const uint8_t id[static PL_ID_BYTES])
{
    for (size_t i = 0; i < l->n; i++)
        if (memcmp(l->entry[i].place.vault_id, id, PL_ID_BYTES) == 0)
            return &l->entry[i];
    return NULL;
}

/* Entries of listed vaults alone: a registry cannot make this grow. */
static pl_err remember(const char *path, const struct tool_ids *ids,
                       const struct pl_registry_list *l)
{
    struct pl_registry_entry keep[TOOL_IDS_MAX];
    struct pl_registry_list few = {.entry = keep};
    char *text PL_CLEANUP(tool_text_free) = NULL;
    for (size_t i = 0; i < ids->n; i++) {
        const struct pl_registry_entry *e = entry_of(l, ids->id[i]);
        if (e)
            keep[few.n++] = *e;
    }
    PL_TRY(pl_registry_page(&text, &few));
    return pl_file_write(path, pl_span_str(text), 0600, PL_FILE_REPLACE);
}

static void tell_vaults(struct tool *t, const struct tool_ids *ids,
                        const struct pl_registry_list *l)
{
    char hex[17];
    for (size_t i = 0; i < ids->n; i++) {
        const struct pl_registry_entry *e = entry_of(l, ids->id[i]);
        pl_hex(hex, pl_span(ids->id[i], 8));
        if (!e || !e->listed)
            tool_note(t,
                      "vault %s of your list is not in the registry: it withdrew, or the registry "
                      "omits it%s",
                      hex, e ? "; its last entry is still valid" : "");
    }
}

static void tell(struct tool *t, const struct pl_registry_list *l)
{
    if (l->bad)
        tool_note(t, "%zu %s not verify (skipped); the first error: %s [%s]", l->bad,
                  l->bad == 1 ? "entry does" : "entries do", pl_error_text(l->bad_why),
                  pl_error_name(l->bad_why));
    if (l->expired)
        tool_note(t, "%zu entries are not valid at this time and were skipped", l->expired);
    if (l->older)
        tool_note(t, "%zu entries are older than those seen before and were skipped", l->older);
}

static bool has(const struct tool *t, const char *name)
{
    for (const struct tool_opt *o = t->cmd->opts; o->name; o++)
        if (strcmp(o->name, name) == 0)
            return true;
    return false;
}

static const char *optional(const struct tool *t, const char *name)
{
    return has(t, name) ? tool_text(t, name) : NULL;
}

pl_err tool_registry(struct tool *t, struct pl_app *app, const struct tool_home *h,
                     struct tool_ids *listed, struct pl_registry_list *out)
{
    char seen[PATH_MAX];
    struct tool_ids mine = {.n = 0}, *ids = listed ? listed : &mine;
    const char *url = tool_text(t, "registry"), *file = url ? NULL : optional(t, "file");
    struct pl_wr known PL_CLEANUP(pl_wr_free) = {0};
    *out = (struct pl_registry_list){0};
    PL_TRY(add_mine(ids, h));
    PL_REQUIRE(!listed || ids->n, FILE_MISSING); /* nobody's list is not everybody's */
    tool_path(seen, h, "registry.seen");
    if (file || tool_exists(seen))
        PL_TRY(tool_read(&known, file ? file : seen, SEEN_MAX));
    const struct pl_registry_order o = {
        .url = url,
        .known = known.p,
        .known_bytes = known.n,
        .tee = optional(t, "tee"),
        .measurement = optional(t, "measurement"),
        .label = optional(t, "label"),
        .vault_id = ids->id,
        .vaults = listed ? ids->n : 0,
        .deadline_ms = has(t, "file") ? (unsigned)tool_number(t, "deadline", 0) : 0,
    };
    bool narrow = o.tee || o.measurement || o.label;
    PL_TRY(pl_registry_read(app, &o, out));
    tell(t, out);
    if (!narrow)
        tell_vaults(t, ids, out);
    return url && ids->n && !narrow ? remember(seen, ids, out) : PL_OK;
}

/* What a registry shows takes the place of what is in `out`, or is added. */
static pl_err add_shown(struct tool *t, struct pl_app *app, const struct tool_home *h,
                        struct tool_ids *listed, struct pl_place *out, size_t *out_n)
{
    struct pl_registry_list l;
    pl_err e = tool_registry(t, app, h, listed, &l);
    for (size_t i = 0; e == PL_OK && i < l.n; i++) {
        size_t at = 0;
        while (at < *out_n && memcmp(out[at].vault_id, l.entry[i].place.vault_id, PL_ID_BYTES) != 0)
            at++;
        if (at == TOOL_IDS_MAX)
            break;
        out[at] = l.entry[i].place;
        *out_n += at == *out_n;
    }
    pl_registry_free(&l);
    return e;
}

bool tool_places_listed(const struct tool *t, const struct pl_anchor *anchor, struct pl_place *out,
                        size_t *out_n)
{
    const bool follows =
        (tool_text(t, "anchor") || tool_follows_rosters(t)) && pl_anchor_vault_list(anchor);
    if (!follows || (tool_takes(t, "registry") && tool_text(t, "registry")))
        return false;
    *out_n = pl_anchor_places(anchor, out);
    return true;
}

pl_err tool_places_now(struct tool *t, struct pl_app *app, const struct tool_home *h,
                       struct tool_ids *listed, struct pl_place *out, size_t *out_n)
{
    pl_err e = pl_hsm_folder_vaults(out, out_n, h->dir);
    if (!tool_text(t, "registry"))
        return e;
    *out_n = e == PL_OK ? *out_n : 0;
    return add_shown(t, app, h, listed, out, out_n);
}

pl_err tool_places_all(struct tool *t, struct pl_app *app, const struct tool_home *h,
                       struct pl_place *out, size_t *out_n)
{
    struct tool_ids listed = {.n = 0};
    PL_TRY(tool_places_now(t, app, h, &listed, out, out_n));
    PL_REQUIRE(*out_n, DEV_LIST); /* all of none would be well */
    return PL_OK;
}

void tool_places_newer(struct tool *t, struct pl_app *app, const struct tool_home *h,
                       struct tool_ids *listed, struct pl_place *out, size_t *out_n)
{
    char path[PATH_MAX]; /* not the folder's signed list: the anchor may have found a newer one */
    *out_n = 0;
    tool_path(path, h, "vaults");
    pl_err e = tool_text(t, "registry") ? add_shown(t, app, h, listed, out, out_n)
                                        : pl_places_file(out, PL_VAULTS_MAX, out_n, path);
    if (e == PL_OK)
        return;
    *out_n = 0;
    tool_note(t, "%s: %s; continuing with the descriptor's endpoints",
              tool_text(t, "registry") ? tool_text(t, "registry") : h->dir, pl_error_text(e));
}
