/* Reads the logs of a history's sources. */
#include "client/history/history.h"
#include "base/message.h"
#include "client/admin/audit.h"
#include "client/place.h"
#include "platform/platform.h"
#include "private/archive.h"

#include <stdio.h>
#include <string.h>

enum {
    FORMER_S = 3600, /* a replaced descriptor of a busy key is read this long */
    BATCH = 50000,   /* entries that a follower takes from one copy before it prints */
};

/* One source in one pass. */
struct reading {
    struct pl_history *h;
    struct pl_history_source *source;
    char name[PL_HISTORY_NAME_SIZE]; /* as it is shown */
    struct pl_admin *admin;
    struct pl_audit_reader *reader;
    struct pl_audit_events events;
    struct pl_history_origins origins;
    pl_err fatal;
    size_t taken;
    struct {
        uint64_t next; /* behind the last entry with a receipt */
        pl_err error;
    } at[PL_VAULTS_MAX];
};

void pl_history_end(struct pl_history *h)
{
    pl_history_sources_free(&h->sources);
    free(h->positions.at);
    pl_history_copies_free(&h->copies);
    pl_history_paths_free(&h->paths);
    pl_history_team_free(h->team);
    pl_audit_events_free(&h->ready);
    pl_audit_events_free(&h->unnamed);
}

static void reading_end(struct reading *r)
{
    pl_audit_events_free(&r->events);
    pl_audit_close(r->reader);
    pl_admin_close(r->admin);
}

/* ---- Problems -------------------------------------------------------------------------------- */

static pl_err report(const struct pl_history *h, const char *key, const uint8_t *vault_id,
                     const char *name, const char *text)
{
    return h->order.problem(h->order.arg,
                            &(struct pl_history_problem){key, vault_id, name, text, NULL});
}

pl_err pl_history_report(const struct pl_history *h, const char *key, const uint8_t *vault_id,
                         pl_err why)
{
    char text[PL_DETAIL_SIZE];
    if (why == PL_OK)
        return PL_OK;
    (void)snprintf(text, sizeof(text), "%s: %s%s",
                   key || vault_id ? "its log is not read to the end" : "keys may be missing",
                   pl_error_text(why),
                   key && pl_err_code(why) == PL_E_DENIED
                       ? "; vaults also deny the log of a key that they have destroyed or never had"
                       : "");
    return h->order.problem(
        h->order.arg, &(struct pl_history_problem){key, vault_id, pl_error_name(why), text, why});
}

static void show_progress(const struct pl_history *h, const char *task, size_t done, size_t total)
{
    if (h->order.progress)
        h->order.progress(h->order.arg, task, done, total);
}

/* ---- Entries --------------------------------------------------------------------------------- */

/* Reading the log is logged too, so showing those entries would never end. */
bool pl_history_selects(const struct pl_history *h, const struct pl_audit_entry *m)
{
    if (strcmp(m->kind, "AUDIT") == 0 || (m->when_s && m->when_s < h->order.since_s))
        return false;
    return !h->order.selects || h->order.selects(h->order.arg, m);
}

static pl_err tell_added(const struct pl_history *h, const struct pl_audit_log *log,
                         const struct pl_audit_entry *m)
{
    return h->order.added ? h->order.added(h->order.arg, log, m) : PL_OK;
}

static struct pl_audit_log log_of(const struct pl_audit_vault *v)
{
    return (struct pl_audit_log){.vault_id = v->place.vault_id, .key = v->position.log_key};
}

static bool take(void *arg, const struct pl_audit_entry *entry)
{
    struct reading *r = arg;
    struct pl_history *h = r->h;
    const struct pl_audit_entry named = pl_history_team_name(h, entry), *m = &named;
    const bool selected = pl_history_selects(h, m);
    pl_history_origins_note(&r->origins, m, pl_admin_key(r->admin));
    r->fatal = pl_history_paths_learn(&h->paths, m, selected);
    if (selected && r->fatal == PL_OK) {
        if (h->order.follows && r->taken++ == BATCH) {
            h->has_more |= m->receipt != NULL;
            return false;
        }
        h->matched = true;
        r->fatal = h->order.follows || h->ready.n + r->events.n < h->order.events_max
                       ? pl_audit_events_add(&r->events, m, r->name, pl_admin_key(r->admin))
                       : PL_FAIL(AUDIT_LONG);
        const struct pl_audit_log log = log_of(&r->reader->vault[m->vault]);
        if (r->fatal == PL_OK)
            r->fatal = tell_added(h, &log, m);
    }
    if (m->receipt)
        r->at[m->vault].next = m->index + 1;
    return r->fatal == PL_OK;
}

/* ---- One copy -------------------------------------------------------------------------------- */

/* If the table is full, its last row serves all further vaults in turn. */
static struct pl_history_vault *vault_of(struct pl_history *h, const uint8_t id[static PL_ID_BYTES])
{
    for (size_t i = 0; i < h->vaults; i++)
        if (memcmp(h->vault[i].id, id, PL_ID_BYTES) == 0)
            return &h->vault[i];
    h->vaults += h->vaults < sizeof(h->vault) / sizeof(*h->vault);
    struct pl_history_vault *v = &h->vault[h->vaults - 1];
    *v = (struct pl_history_vault){0};
    memcpy(v->id, id, PL_ID_BYTES);
    return v;
}

pl_err pl_history_position_of(struct pl_history_position **out, struct pl_history_positions *p,
                              const struct pl_descriptor_place *copy)
{
    struct pl_history_position start = {0};
    size_t i = 0;
    memcpy(start.vault_id, copy->place.vault_id, sizeof(start.vault_id));
    memcpy(start.handle, copy->handle, sizeof(start.handle));
    while (i < p->n && (memcmp(p->at[i].handle, start.handle, sizeof(start.handle)) != 0 ||
                        memcmp(p->at[i].vault_id, start.vault_id, sizeof(start.vault_id)) != 0))
        i++;
    if (i == p->n) {
        struct pl_history_position *more = reallocarray(p->at, p->n + 1, sizeof(*more));
        PL_REQUIRE(more, NO_MEMORY);
        p->at = more;
        p->at[p->n++] = start;
    }
    *out = &p->at[i];
    return PL_OK;
}

/* Checks that the vault's log extends the largest checkpoint that any of its keys has seen. */
static pl_err check_growth(struct reading *r, size_t i, struct pl_history_position *own)
{
    const struct pl_history_positions *all = &r->h->positions;
    const struct pl_history_position *largest = own;
    for (const struct pl_history_position *at = all->at; at < all->at + all->n; at++)
        if (at->size > largest->size && memcmp(at->vault_id, own->vault_id, PL_ID_BYTES) == 0)
            largest = at;
    PL_TRY(pl_audit_seek(r->reader, i, own->next, largest->size, largest->root));
    PL_TRY(pl_audit_check_growth(r->reader, i));
    own->size = pl_audit_tell(r->reader, i)->size;
    memcpy(own->root, pl_audit_tell(r->reader, i)->root, sizeof(own->root));
    return PL_OK;
}

static pl_err report_archive(struct pl_history *h, const struct pl_history_vault *v,
                             int64_t archived_s)
{
    char text[128];
    if (archived_s <= h->order.since_s)
        return PL_OK;
    (void)snprintf(text, sizeof(text), "events before %s were archived, and may be missing",
                   pl_date(archived_s).text);
    return report(h, NULL, v->id, "ARCHIVED", text);
}

static bool is_former(const struct pl_history_source *s) { return s->retired || !s->listed; }

static bool is_listed(const struct pl_history *h, const uint8_t id[static PL_ID_BYTES])
{
    return pl_place_find(h->hsm->place, h->hsm->places, id) != NULL;
}

/* A vault denies the log of a copy that it has destroyed. Another may have left for good. */
static bool is_gone(const struct reading *r, size_t i)
{
    const uint8_t *id = pl_admin_key(r->admin)->vault[i].place.vault_id;
    if (pl_err_code(r->at[i].error) == PL_E_DENIED)
        return true;
    return !is_listed(r->h, id) && r->at[i].error != PL_OK && is_former(r->source);
}

/* A successor denies the log of a copy that it never received. Nothing is missing if it has given
 * its whole log, and another vault's whole log shows that the caller may audit this key. */
static bool lacks_nothing(const struct reading *r, size_t i, const struct pl_history_vault *v)
{
    const struct pl_descriptor_info *key = pl_admin_key(r->admin);
    bool is_shown = false;
    for (size_t k = 0; k < key->vaults; k++)
        is_shown |= pl_history_copies_shown(&r->h->copies, &key->vault[k]);
    return r->reader->vault[i].successor && v->whole && is_shown;
}

static pl_err read_copy(struct reading *r, size_t i)
{
    const struct pl_descriptor_place *copy = &pl_admin_key(r->admin)->vault[i];
    struct pl_history *h = r->h;
    struct pl_history_vault *v = vault_of(h, copy->place.vault_id);
    struct pl_history_position *position;
    r->at[i].error = PL_OK;
    if (v->whole && pl_history_copies_shown(&h->copies, copy))
        return PL_OK;
    PL_TRY(pl_history_position_of(&position, &h->positions, copy));
    PL_TRY(pl_audit_seek(r->reader, i, position->next, 0, NULL));
    r->at[i].next = position->next;
    r->taken = 0;
    const pl_err why = v->silent ? v->silent : pl_audit_read(r->reader, i, take, r);
    PL_TRY(r->fatal);
    if (pl_err_code(why) == PL_E_DENIED && lacks_nothing(r, i, v))
        return PL_OK;
    r->at[i].error = r->taken > BATCH ? PL_OK : why;
    if (pl_code_is_silence(pl_err_code(r->at[i].error))) {
        v->silent = why;
        return is_gone(r, i) ? PL_OK : pl_history_report(h, NULL, v->id, why);
    }
    if (h->order.follows && !v->checked)
        PL_TRY(pl_history_report(h, NULL, v->id, check_growth(r, i, position)));
    v->checked = true;
    return report_archive(h, v, pl_audit_tell(r->reader, i)->archived_s);
}

/* ---- One key --------------------------------------------------------------------------------- */

/* One line for a cause that all vaults of the key share. */
static pl_err report_refusals(const struct reading *r)
{
    const struct pl_descriptor_info *key = pl_admin_key(r->admin);
    bool same = true;
    for (size_t i = 0; i < key->vaults; i++)
        same &= pl_err_code(r->at[i].error) == pl_err_code(r->at[0].error);
    for (size_t i = 0; i < key->vaults; i++) {
        const uint8_t *vault = same ? NULL : key->vault[i].place.vault_id;
        if (is_former(r->source) && is_gone(r, i))
            PL_TRY(report(r->h, r->name, vault, "GONE",
                          "it was destroyed or moved, and its last entries can no longer be read"));
        else if (same || !pl_code_is_silence(pl_err_code(r->at[i].error)))
            PL_TRY(pl_history_report(r->h, r->name, vault, r->at[i].error));
    }
    return PL_OK;
}

/* Held entries are read again in the next pass. If their copy is gone by then, they are printed
 * from memory without a receipt. */
static pl_err hold_back(struct reading *r)
{
    const struct pl_descriptor_info *key = pl_admin_key(r->admin);
    struct pl_audit_events *before = &r->source->held;
    int64_t now_s;
    PL_TRY(pl_clock_wall(&now_s));
    for (size_t i = 0; i < before->n; i++)
        before->event[i].held = !is_gone(r, before->event[i].vault);
    PL_TRY(pl_audit_events_move(&r->h->ready, before));
    pl_audit_events_merge(&r->events);
    pl_audit_events_hold(&r->events, now_s);
    PL_TRY(pl_audit_events_move(&r->h->ready, &r->events));
    pl_audit_events_free(before);
    *before = r->events;
    r->events = (struct pl_audit_events){0};
    for (size_t i = 0; i < before->n; i++)
        if (before->event[i].index < r->at[before->event[i].vault].next)
            r->at[before->event[i].vault].next = before->event[i].index;
    r->source->listed_s = r->source->listed ? now_s : r->source->listed_s;
    r->source->finished &= before->n == 0 || now_s - r->source->listed_s > FORMER_S;
    for (size_t i = 0; i < key->vaults; i++) {
        struct pl_history_position *position;
        PL_TRY(pl_history_position_of(&position, &r->h->positions, &key->vault[i]));
        position->next = r->at[i].next;
        r->source->finished &= r->at[i].error == PL_OK || is_gone(r, i);
    }
    return PL_OK;
}

static pl_err open_source(struct reading *r)
{
    struct pl_history_source *s = r->source;
    const char *name = r->h->order.name;
    const unsigned patience_s = r->h->order.patience_s;
    PL_TRY(s->error);
    PL_TRY(pl_admin_load(&r->admin, r->h->hsm, s->descriptor, s->descriptor_bytes,
                         s->named && !name ? s->name : name));
    s->generation = pl_admin_key(r->admin)->generation;
    memcpy(s->key_id, pl_admin_key(r->admin)->key_id, sizeof(s->key_id));
    pl_history_name_generation(r->name, s->name, pl_admin_key(r->admin), s->retired);
    return pl_audit_open(&r->reader, r->admin,
                         &(struct pl_audit_options){.patience_s = patience_s});
}

static pl_err read_source(struct pl_history *h, struct pl_history_source *source)
{
    struct reading r PL_CLEANUP(reading_end) = {.h = h, .source = source, .fatal = PL_OK};
    const pl_err why = open_source(&r);
    source->finished = !source->listed;
    h->moved |= why != PL_OK;
    if (why != PL_OK)
        return source->listed ? pl_history_report(h, source->name, NULL, why) : PL_OK;
    pl_audit_events_find_departures(&h->ready, r.admin);
    for (size_t i = 0; i < pl_admin_key(r.admin)->vaults; i++)
        PL_TRY(read_copy(&r, i));
    PL_TRY(report_refusals(&r));
    h->moved |= !pl_history_origins_are_whole(&r.origins, pl_admin_key(r.admin));
    source->finished &= !h->has_more;
    return h->order.follows ? hold_back(&r) : pl_audit_events_move(&h->ready, &r.events);
}

static pl_err report_reshares(struct pl_history *h)
{
    const struct pl_history_source *all = h->sources.source;
    for (size_t i = 0; i < h->sources.n; i++) {
        bool complete = all[i].generation == 0;
        for (size_t k = 0; !complete && k < h->sources.n; k++)
            complete = all[k].generation + 1 == all[i].generation &&
                       memcmp(all[k].key_id, all[i].key_id, sizeof(all[i].key_id)) == 0;
        if (!complete)
            PL_TRY(report(h, all[i].name, NULL, "RESHARED",
                          "its history before a reshare cannot be read, because the folder has no "
                          "descriptor of those shares"));
    }
    return PL_OK;
}

/* ---- All keys of a vault at once ------------------------------------------------------------- */

struct whole_log {
    struct pl_history *h;
    struct pl_descriptor_info key; /* of the current entry, with only this vault */
    struct pl_audit_log log;
    struct pl_audit_events *named;
    pl_err fatal;
};

/* `copy` is NULL if no descriptor names the entry's. */
static pl_err add_any(struct whole_log *w, const struct pl_audit_entry *entry,
                      const struct pl_history_copy *copy)
{
    struct pl_history *h = w->h;
    char handle[PL_B64U_LEN(16) + 2] = "#";
    if (pl_audit_is_of_team(entry->kind))
        return pl_history_team_add(h, &w->log, entry);
    const struct pl_audit_entry named = pl_history_team_name(h, entry), *m = &named;
    const bool selected = pl_history_selects(h, m);
    PL_TRY(pl_history_paths_learn(&h->paths, m, selected));
    if (!selected)
        return PL_OK;
    pl_b64u(handle + 1, pl_span(m->handle, 16));
    h->matched = true;
    w->key.k = copy ? copy->k : !m->operation;
    w->key.vaults = copy ? copy->vaults : 0;
    PL_REQUIRE(w->named->n + h->unnamed.n < h->order.events_max, AUDIT_LONG);
    PL_TRY(tell_added(h, &w->log, m));
    return pl_audit_events_add(copy ? w->named : &h->unnamed, m, copy ? copy->name : handle,
                               &w->key);
}

static bool take_any(void *arg, const struct pl_audit_entry *m)
{
    struct whole_log *w = arg;
    w->fatal =
        add_any(w, m, pl_history_copies_match(&w->h->copies, w->key.vault->place.vault_id, m));
    return w->fatal == PL_OK;
}

/* Whatever a vault does not give here is asked for key by key, which also reports why. */
static pl_err read_whole_log(struct pl_history *h, const struct pl_place *place)
{
    struct whole_log w = {.h = h, .key.vault[0].place = *place, .named = &h->ready, .fatal = PL_OK};
    struct pl_history_vault *v = vault_of(h, place->vault_id);
    const unsigned patience_s = h->order.patience_s;
    struct pl_audit_reader *reader PL_CLEANUP(pl_audit_cleanup) = NULL;
    PL_TRY(pl_audit_open_vault(&reader, h->hsm, place,
                               &(struct pl_audit_options){.patience_s = patience_s}));
    w.log = log_of(reader->vault);
    const pl_err why = pl_audit_read(reader, 0, take_any, &w);
    PL_TRY(w.fatal);
    v->whole = why == PL_OK;
    h->whole &= v->whole;
    if (pl_code_is_silence(pl_err_code(why)))
        v->silent = why;
    return report_archive(h, v, pl_audit_tell(reader, 0)->archived_s);
}

static pl_err name_copies(struct pl_history *h, struct pl_history_source *source)
{
    struct reading r PL_CLEANUP(reading_end) = {.h = h, .source = source};
    if (open_source(&r) != PL_OK) /* read_source() reports that */
        return PL_OK;
    return pl_history_copies_add(&h->copies, r.name, pl_admin_key(r.admin));
}

pl_err pl_history_name_copies(struct pl_history *h)
{
    const bool has_names = h->copies.n > 0;
    for (size_t i = 0; !has_names && i < h->sources.n; i++)
        PL_TRY(name_copies(h, &h->sources.source[i]));
    return PL_OK;
}

static pl_err read_whole_logs(struct pl_history *h)
{
    const struct pl_place *place;
    PL_TRY(pl_history_name_copies(h));
    PL_TRY(pl_history_copies_finish(&h->copies, h->hsm, &h->sources));
    h->whole = true;
    for (size_t i = 0; (place = pl_hsm_vault_at(h->hsm, i)); i++) {
        show_progress(h, "reading the vaults' logs", i, 0);
        PL_TRY(read_whole_log(h, place));
    }
    return PL_OK;
}

pl_err pl_history_add_archived(struct pl_audit_events *named, struct pl_history *h,
                               const struct pl_audit_log *log, const struct pl_audit_entry *entry,
                               bool any)
{
    struct whole_log w = {.h = h, .log = *log, .named = named};
    const struct pl_history_copy *copy = pl_history_copies_match(&h->copies, log->vault_id, entry);
    if (!copy)
        copy = pl_history_copies_with_handle(&h->copies, entry->handle);
    memcpy(w.key.vault->place.vault_id, log->vault_id, PL_ID_BYTES);
    const bool concerns_key = copy || (entry->of_vault && !pl_audit_is_of_team(entry->kind));
    return concerns_key || any ? add_any(&w, entry, copy) : PL_OK;
}

/* ---- All sources ----------------------------------------------------------------------------- */

pl_err pl_history_read(struct pl_history *h)
{
    h->vaults = 0;
    h->has_more = false;
    if (h->order.whole_logs)
        PL_TRY(read_whole_logs(h));
    if (h->sources.has_old_secrets && !h->whole)
        PL_TRY(report(h, NULL, NULL, "KV",
                      "the logs of KV secrets in the old format are not included"));
    for (size_t i = 0; i < h->sources.n; i++) {
        show_progress(h, "reading logs", i, h->sources.n);
        PL_TRY(read_source(h, &h->sources.source[i]));
        if (h->order.follows && h->order.flush && h->ready.n >= BATCH)
            PL_TRY(h->order.flush(h->order.arg));
    }
    h->ready.silent_vaults = 0;
    for (const struct pl_history_vault *v = h->vault; v < h->vault + h->vaults; v++)
        h->ready.silent_vaults += v->silent && is_listed(h, v->id);
    return PL_OK;
}

pl_err pl_history_finish(struct pl_history *h)
{
    PL_TRY(pl_audit_events_move_new(&h->ready, &h->unnamed));
    PL_TRY(pl_history_team_tell(h));
    if (!h->whole)
        PL_TRY(report_reshares(h));
    pl_history_paths_complete(&h->paths, h->hsm);
    return PL_OK;
}
