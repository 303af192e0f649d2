/* pleiad audit read and follow, for several keys or with a filter: one history of acts. */
#include "base/message.h"
#include "platform/input/input.h"
#include "platform/platform.h"
#include "pleiad/team.h"
#include "private/archive.h"
#include "tools/audit.h"
#include "tools/audit/archived.h"
#include "tools/audit/copies.h"
#include "tools/audit/filter.h"
#include "tools/audit/positions.h"
#include "tools/audit/sources.h"
#include "tools/audit_key.h"

#include <stdlib.h>
#include <string.h>
#include <time.h>

enum {
    EVERY_S = 60,
    FORMER_S = 3600, /* a replaced descriptor of a busy key is read this long */
    BATCH = 50000,   /* entries that a follower takes from one copy before it prints */
    PROBLEMS_MAX = 64 << 20,
    LINE_BYTES = 8192,
};

/* What one pass over the logs has learnt of a vault. */
struct vault {
    uint8_t id[PL_ID_BYTES];
    pl_err silent; /* NULL: it is still asked */
    bool checked;  /* its log was compared with the last checkpoint */
    bool whole;    /* it has given the entries of all keys at once */
};

struct history {
    struct tool *t;
    bool follows;
    struct audit_filter filter;
    struct pl_hsm *hsm;
    struct audit_sources sources;
    struct audit_positions positions;
    struct audit_copies copies;
    struct audit_paths paths;
    struct pl_audit_events ready;
    struct pl_audit_events unnamed; /* of copies that no descriptor is known to name */
    struct pl_wr problems, earlier; /* JSON lines, of this pass and of the last */
    struct vault vault[2 * PL_VAULTS_MAX];
    size_t vaults;
    bool unreachable, incomplete, has_more, matched;
    bool whole; /* as in struct vault, for every listed vault */
};

/* One source in one pass. */
struct reading {
    struct history *h;
    struct audit_source *source;
    char name[AUDIT_WORDS]; /* as it is shown */
    struct pl_admin *admin;
    struct pl_audit_reader *reader;
    struct pl_audit_events events;
    pl_err fatal;
    size_t taken;
    struct {
        uint64_t next; /* behind the last entry with a receipt */
        pl_err error;
    } at[PL_VAULTS_MAX];
};

static void history_end(struct history *h)
{
    audit_sources_free(&h->sources);
    audit_positions_free(&h->positions);
    audit_copies_free(&h->copies);
    audit_paths_free(&h->paths);
    pl_audit_events_free(&h->ready);
    pl_audit_events_free(&h->unnamed);
    pl_wr_free(&h->problems);
    pl_wr_free(&h->earlier);
    pl_hsm_close(h->hsm);
}

static void reading_end(struct reading *r)
{
    pl_audit_events_free(&r->events);
    pl_audit_close(r->reader);
    pl_admin_close(r->admin);
}

/* ---- Problems -------------------------------------------------------------------------------- */

static bool has_line(const struct pl_wr *lines, struct pl_span line)
{
    return lines->n && memmem(lines->p, lines->n, line.p, line.n);
}

/* Prints a problem of a key, a vault or both, once for as long as it lasts. */
static pl_err report(struct history *h, const char *key, const uint8_t *vault, const char *problem,
                     const char *text)
{
    struct pl_wr w PL_CLEANUP(pl_wr_free) = pl_wr_heap(LINE_BYTES);
    struct pl_jw j = pl_jw(&w);
    char id[2 * PL_ID_BYTES + 1] = "";
    if (vault)
        pl_hex(id, pl_span(vault, PL_ID_BYTES));
    pl_jw_open(&j, '{');
    audit_put_text(&j, "key", key);
    audit_put_text(&j, "problem", problem);
    audit_put_text(&j, "state", text);
    audit_put_text(&j, "vault_id", vault ? id : NULL);
    pl_jw_close(&j, '}');
    PL_TRY(pl_wr_end(&w));
    if (has_line(&h->problems, pl_wr_span(&w)))
        return PL_OK;
    pl_wr_bytes(&h->problems, pl_wr_span(&w));
    pl_wr_str(&h->problems, "\n");
    if (h->follows || h->t->json)
        return has_line(&h->earlier, pl_wr_span(&w)) ? PL_OK : tool_json(h->t, pl_wr_span(&w));
    tool_note(h->t, "%s%s%s%.8s%s%s [%s]", key ? key : "", key ? ": " : "", vault ? "vault " : "",
              id, vault ? ": " : "", text, problem);
    return PL_OK;
}

static pl_err report_error(struct history *h, const char *key, const uint8_t *vault, pl_err why)
{
    char text[AUDIT_WORDS];
    if (why == PL_OK)
        return PL_OK;
    h->incomplete = true;
    h->unreachable |= tool_exit_of(pl_err_code(why)) != TOOL_REFUSED;
    (void)snprintf(
        text, sizeof(text), "%s: %s%s",
        key || vault ? "its log is not read to the end" : "keys may be missing", pl_error_text(why),
        key && pl_err_code(why) == PL_E_DENIED ? "; vaults also deny the log of a destroyed key"
                                               : "");
    return report(h, key, vault, pl_error_name(why), text);
}

/* Prints the problems of the last pass that this one did not meet. */
static pl_err report_resolved(struct history *h)
{
    for (size_t at = 0; at < h->earlier.n;) {
        const uint8_t *start = h->earlier.p + at, *end = memchr(start, '\n', h->earlier.n - at);
        const struct pl_span line = pl_span(start, (size_t)(end - start));
        if (!has_line(&h->problems, line))
            printf("{\"resolved\":%.*s}\n", (int)line.n, (const char *)line.p);
        at += line.n + 1;
    }
    pl_wr_free(&h->earlier);
    h->earlier = h->problems;
    h->problems = pl_wr_heap(PROBLEMS_MAX);
    return pl_wr_end(&h->earlier);
}

/* ---- Entries --------------------------------------------------------------------------------- */

static bool take(void *arg, const struct pl_audit_entry *m)
{
    struct reading *r = arg;
    struct history *h = r->h;
    const bool selected = audit_filter_selects(&h->filter, m);
    r->fatal = audit_paths_learn(&h->paths, m, selected);
    if (selected && r->fatal == PL_OK) {
        if (h->follows && r->taken++ == BATCH) {
            h->has_more |= m->receipt != NULL;
            return false;
        }
        h->matched = true;
        r->fatal = h->follows || h->ready.n + r->events.n < AUDIT_EVENTS_MAX
                       ? pl_audit_events_add(&r->events, m, r->name, pl_admin_key(r->admin))
                       : PL_FAIL(AUDIT_LONG);
    }
    if (m->receipt)
        r->at[m->vault].next = m->index + 1;
    return r->fatal == PL_OK;
}

/* ---- One copy -------------------------------------------------------------------------------- */

/* If the table is full, its last row serves all further vaults in turn. */
static struct vault *vault_of(struct history *h, const uint8_t id[static PL_ID_BYTES])
{
    for (size_t i = 0; i < h->vaults; i++)
        if (memcmp(h->vault[i].id, id, PL_ID_BYTES) == 0)
            return &h->vault[i];
    h->vaults += h->vaults < sizeof(h->vault) / sizeof(*h->vault);
    struct vault *v = &h->vault[h->vaults - 1];
    *v = (struct vault){0};
    memcpy(v->id, id, PL_ID_BYTES);
    return v;
}

/* Checks that the vault's log extends the largest checkpoint that any of its keys has seen. */
static pl_err check_growth(struct reading *r, size_t i, struct audit_position *own)
{
    const struct audit_positions *all = &r->h->positions;
    const struct audit_position *largest = own;
    for (const struct audit_position *at = all->at; at < all->at + all->n; at++)
        if (at->size > largest->size && memcmp(at->vault_id, own->vault_id, PL_ID_BYTES) == 0)
            largest = at;
    PL_TRY(pl_audit_seek(r->reader, i, own->next, largest->size, largest->root));
    PL_TRY(pl_audit_check_growth(r->reader, i));
    own->size = pl_audit_tell(r->reader, i)->size;
    memcpy(own->root, pl_audit_tell(r->reader, i)->root, sizeof(own->root));
    return PL_OK;
}

static pl_err report_archive(struct history *h, const struct vault *v, int64_t archived_s)
{
    char text[128], when[PL_TIME_LEN + 1];
    if (archived_s <= tool_time(h->t, "since", 0))
        return PL_OK;
    pl_time_format(when, archived_s);
    (void)snprintf(text, sizeof(text), "events before %s were archived, and may be missing", when);
    return report(h, NULL, v->id, "ARCHIVED", text);
}

static bool is_former(const struct audit_source *s) { return s->retired || !s->listed; }

/* A vault denies the log of a copy that it has destroyed. Another may have left for good. */
static bool is_gone(const struct reading *r, size_t i)
{
    const uint8_t *id = pl_admin_key(r->admin)->vault[i].place.vault_id;
    const struct pl_place *listed;
    if (pl_err_code(r->at[i].error) == PL_E_DENIED)
        return true;
    for (size_t k = 0; (listed = pl_hsm_vault_at(r->h->hsm, k)); k++)
        if (memcmp(listed->vault_id, id, PL_ID_BYTES) == 0)
            return false;
    return r->at[i].error != PL_OK && is_former(r->source);
}

static pl_err read_copy(struct reading *r, size_t i)
{
    const struct pl_descriptor_place *copy = &pl_admin_key(r->admin)->vault[i];
    struct history *h = r->h;
    struct vault *v = vault_of(h, copy->place.vault_id);
    struct audit_position *position;
    r->at[i].error = PL_OK;
    if (v->whole && audit_copies_shown(&h->copies, copy))
        return PL_OK;
    PL_TRY(audit_position_of(&position, &h->positions, copy));
    PL_TRY(pl_audit_seek(r->reader, i, position->next, 0, NULL));
    r->at[i].next = position->next;
    r->taken = 0;
    const pl_err why = v->silent ? v->silent : pl_audit_read(r->reader, i, take, r);
    PL_TRY(r->fatal);
    r->at[i].error = r->taken > BATCH ? PL_OK : why;
    if (pl_code_is_silence(pl_err_code(r->at[i].error))) {
        v->silent = why;
        return is_gone(r, i) ? PL_OK : report_error(h, NULL, v->id, why);
    }
    if (h->follows && !v->checked)
        PL_TRY(report_error(h, NULL, v->id, check_growth(r, i, position)));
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
            PL_TRY(report_error(r->h, r->name, vault, r->at[i].error));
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
        struct audit_position *position;
        PL_TRY(audit_position_of(&position, &r->h->positions, &key->vault[i]));
        position->next = r->at[i].next;
        r->source->finished &= r->at[i].error == PL_OK || is_gone(r, i);
    }
    return PL_OK;
}

static pl_err open_source(struct reading *r)
{
    struct audit_source *s = r->source;
    const char *name = tool_text(r->h->t, "name");
    const unsigned patience_s = (unsigned)tool_number(r->h->t, "patience", 0);
    PL_TRY(s->error);
    PL_TRY(pl_admin_load(&r->admin, r->h->hsm, s->descriptor.p, s->descriptor.n,
                         s->named && !name ? s->name : name));
    s->generation = pl_admin_key(r->admin)->generation;
    memcpy(s->key_id, pl_admin_key(r->admin)->key_id, sizeof(s->key_id));
    audit_name_generation(r->name, s->name, pl_admin_key(r->admin), s->retired);
    return pl_audit_open(&r->reader, r->admin, &PL_AUDIT_OPTIONS(.patience_s = patience_s));
}

static pl_err read_source(struct history *h, struct audit_source *source)
{
    struct reading r PL_CLEANUP(reading_end) = {.h = h, .source = source, .fatal = PL_OK};
    const pl_err why = open_source(&r);
    source->finished = !source->listed;
    if (why != PL_OK)
        return source->listed ? report_error(h, source->name, NULL, why) : PL_OK;
    for (size_t i = 0; i < pl_admin_key(r.admin)->vaults; i++)
        PL_TRY(read_copy(&r, i));
    PL_TRY(report_refusals(&r));
    source->finished &= !h->has_more;
    return h->follows ? hold_back(&r) : pl_audit_events_move(&h->ready, &r.events);
}

static pl_err report_reshares(struct history *h)
{
    const struct audit_source *all = h->sources.source;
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
    struct history *h;
    struct pl_descriptor_info key; /* of the current entry, with only this vault */
    struct pl_audit_events *named;
    pl_err fatal;
};

/* `copy` is NULL if no descriptor names the entry's. */
static pl_err add_any(struct whole_log *w, const struct pl_audit_entry *m,
                      const struct audit_copy *copy)
{
    struct history *h = w->h;
    char handle[PL_B64U_LEN(16) + 2] = "#";
    const bool selected = audit_filter_selects(&h->filter, m);
    PL_TRY(audit_paths_learn(&h->paths, m, selected));
    if (!selected)
        return PL_OK;
    pl_b64u(handle + 1, pl_span(m->handle, 16));
    h->matched = true;
    w->key.k = copy ? copy->k : !m->operation;
    w->key.vaults = copy ? copy->vaults : 0;
    PL_REQUIRE(w->named->n + h->unnamed.n < AUDIT_EVENTS_MAX, AUDIT_LONG);
    return pl_audit_events_add(copy ? w->named : &h->unnamed, m, copy ? copy->name : handle,
                               &w->key);
}

static bool take_any(void *arg, const struct pl_audit_entry *m)
{
    struct whole_log *w = arg;
    w->fatal = add_any(w, m, audit_copies_match(&w->h->copies, w->key.vault->place.vault_id, m));
    return w->fatal == PL_OK;
}

/* Whatever a vault does not give here is asked for key by key, which also reports why. */
static pl_err read_whole_log(struct history *h, const struct pl_place *place)
{
    struct whole_log w = {.h = h, .key.vault[0].place = *place, .named = &h->ready, .fatal = PL_OK};
    struct vault *v = vault_of(h, place->vault_id);
    const unsigned patience_s = (unsigned)tool_number(h->t, "patience", 0);
    int64_t archived_s;
    const pl_err why = pl_audit_read_vault(
        &archived_s, h->hsm, place, &PL_AUDIT_OPTIONS(.patience_s = patience_s), take_any, &w);
    PL_TRY(w.fatal);
    v->whole = why == PL_OK;
    h->whole &= v->whole;
    if (pl_code_is_silence(pl_err_code(why)))
        v->silent = why;
    return report_archive(h, v, archived_s);
}

static pl_err name_copies(struct history *h, struct audit_source *source)
{
    struct reading r PL_CLEANUP(reading_end) = {.h = h, .source = source};
    if (open_source(&r) != PL_OK) /* read_source() reports that */
        return PL_OK;
    return audit_copies_add(&h->copies, r.name, pl_admin_key(r.admin));
}

static pl_err read_whole_logs(struct history *h)
{
    const struct pl_place *place;
    if (h->follows || !tool_flag(h->t, "all") || !h->filter.of_team)
        return PL_OK;
    for (size_t i = 0; i < h->sources.n; i++)
        PL_TRY(name_copies(h, &h->sources.source[i]));
    PL_TRY(audit_copies_finish(&h->copies, h->t, h->hsm, h->sources.inventory));
    h->whole = true;
    for (size_t i = 0; (place = pl_hsm_vault_at(h->hsm, i)); i++) {
        tool_progress(h->t, "reading the vaults' logs", i, 0);
        PL_TRY(read_whole_log(h, place));
    }
    return PL_OK;
}

/* ---- The archive, and vaults that have left -------------------------------------------------- */

static pl_err take_archived(void *arg, const uint8_t *vault_id, const struct pl_audit_entry *m)
{
    struct whole_log *w = arg;
    const struct audit_copy *copy = audit_copies_match(&w->h->copies, vault_id, m);
    copy = copy ? copy : audit_copies_with_handle(&w->h->copies, m->handle);
    memcpy(w->key.vault->place.vault_id, vault_id, PL_ID_BYTES);
    return copy || m->of_vault || tool_flag(w->h->t, "all") ? add_any(w, m, copy) : PL_OK;
}

static pl_err report_gap(void *arg, const struct pl_audit_gap *gap)
{
    struct history *h = ((struct whole_log *)arg)->h;
    h->incomplete |= gap->error != NULL;
    return report(h, NULL, gap->vault_id, gap->problem, gap->text);
}

static pl_err report_unnamed(void *arg, const char *path)
{
    struct history *h = arg;
    char text[AUDIT_WORDS];
    h->incomplete = true;
    (void)snprintf(text, sizeof(text),
                   "%s is missing or damaged, so a key may lack events; use another copy of it",
                   path);
    return report(h, NULL, NULL, pl_code_name(PL_E_AUDIT_TILE), text);
}

static pl_err name_archived(struct history *h, const char *archive)
{
    const bool has_sources = h->copies.n > 0;
    for (size_t i = 0; !has_sources && i < h->sources.n; i++)
        PL_TRY(name_copies(h, &h->sources.source[i]));
    PL_TRY(audit_archive_add_names(
        &h->copies, &(struct audit_naming){archive, h->hsm, &h->sources, report_unnamed, h}));
    audit_copies_sort(&h->copies);
    return PL_OK;
}

/* Adds what the live logs have not given, and reports what the history still lacks. */
static pl_err read_archive(struct history *h)
{
    struct pl_audit_events archived PL_CLEANUP(pl_audit_events_free) = {0};
    struct whole_log w = {.h = h, .named = &archived};
    const struct pl_archive_order order = {.folder = tool_text(h->t, "archive"),
                                           .since_s = tool_time(h->t, "since", 0),
                                           .each = take_archived,
                                           .gap = report_gap,
                                           .arg = &w};
    PL_TRY(order.folder ? name_archived(h, order.folder) : PL_OK);
    const pl_err e = pl_archive_read(h->hsm, &order);
    h->incomplete |= e != PL_OK;
    if (e != PL_OK)
        PL_TRY(report(h, NULL, NULL, pl_error_name(e), pl_error_message(e, pl_hsm_detail())));
    return pl_audit_events_move_new(&h->ready, &archived);
}

/* ---- The commands ---------------------------------------------------------------------------- */

/* A new handle has the newest roster. After an error, the old one stays in use. */
static pl_err connect_again(struct history *h)
{
    const struct tool *t = h->t;
    const char *folder = tool_home_name(t), *anchor = tool_text(t, "anchor");
    const bool is_app = tool_job_who(t, TOOL_OWNER) == TOOL_APP;
    const struct pl_app_config app = {.client_key = tool_text(t, "identity"), .no_tee = !is_app};
    struct pl_hsm *hsm;
    if (h->hsm && is_app) /* a process is measured only once */
        return PL_OK;
    PL_TRY(pl_hsm_open(&hsm,
                       &PL_HSM_CONFIG(.folder = anchor && !tool_exists(folder) ? NULL : folder,
                                      .anchor = anchor, .as_owner = !is_app && !app.client_key,
                                      .app = &app, .connections = 1,
                                      .deadline_ms = (unsigned)tool_number(t, "deadline", 5000))));
    pl_hsm_close(h->hsm);
    h->hsm = hsm;
    return PL_OK;
}

static pl_err print_ready(struct history *h)
{
    audit_paths_complete(&h->paths, h->hsm);
    return audit_events_print(&h->ready, &h->paths, h->t, h->follows || h->t->json);
}

static pl_err read_pass(struct history *h)
{
    h->vaults = 0;
    h->has_more = false;
    PL_TRY(report_error(h, NULL, NULL, audit_sources_update(&h->sources, h->t, h->hsm)));
    PL_TRY(read_whole_logs(h));
    if (h->sources.secrets && !h->whole)
        PL_TRY(report(h, NULL, NULL, "KV",
                      "the logs of KV secrets in the old format are not included"));
    for (size_t i = 0; i < h->sources.n; i++) {
        tool_progress(h->t, "reading logs", i, h->sources.n);
        PL_TRY(read_source(h, &h->sources.source[i]));
        if (h->follows && h->ready.n >= BATCH)
            PL_TRY(print_ready(h));
    }
    tool_progress_end(h->t);
    PL_TRY(h->follows ? PL_OK : read_archive(h));
    PL_TRY(pl_audit_events_move_new(&h->ready, &h->unnamed));
    PL_TRY(h->whole ? PL_OK : report_reshares(h));
    return print_ready(h);
}

static uint64_t distance_read(const struct history *h)
{
    uint64_t sum = 0;
    for (size_t i = 0; i < h->positions.n; i++)
        sum += h->positions.at[i].next;
    return sum;
}

static pl_err follow(struct history *h)
{
    const struct timespec pause = {.tv_sec = (time_t)tool_number(h->t, "every", EVERY_S)};
    const char *state = tool_text(h->t, "state");
    PL_TRY(audit_positions_load(&h->positions, state));
    PL_TRY(pl_archive_read(h->hsm, &(struct pl_archive_order){.gap = audit_note_gap, .arg = h->t}));
    for (;;) {
        const uint64_t before = distance_read(h);
        PL_TRY(read_pass(h));
        PL_TRY(report_resolved(h));
        PL_TRY(audit_positions_save(&h->positions, state));
        if (h->has_more && distance_read(h) != before)
            continue;
        if (tool_flag(h->t, "once"))
            return PL_OK;
        nanosleep(&pause, NULL);
        PL_TRY(report_error(h, NULL, NULL, connect_again(h)));
    }
}

bool audit_is_merged(const struct tool *t)
{
    return tool_flag(t, "all") || tool_text(t, "since") || tool_text(t, "by") ||
           tool_many_keys(t) || tool_nth_if_taken(t, "archive", 0);
}

static int begin(struct history *h)
{
    const struct tool *t = h->t;
    if (tool_flag(t, "all") && tool_key_given(t))
        return tool_usage(t, "give either --key or --all");
    if (tool_nth_if_taken(t, "save", 0))
        return tool_usage(t, "--save takes one key, without --since, --by and --archive");
    pl_err e = tool_flag(t, "all") ? PL_OK : tool_key_items_read(&h->sources.items, t);
    if (e != PL_OK)
        return tool_fail(t, "--key", e);
    e = connect_again(h);
    return e == PL_OK ? -1 : tool_use_fail(t, NULL, e);
}

int audit_merged(struct tool *t, bool follows)
{
    struct history h PL_CLEANUP(history_end) = {
        .t = t,
        .follows = follows,
        .filter = {.t = t, .of_team = pl_team_is_folder(tool_home_name(t))},
        .problems = pl_wr_heap(PROBLEMS_MAX)};
    const int code = begin(&h);
    if (code >= 0)
        return code;
    const pl_err e = follows ? follow(&h) : read_pass(&h);
    if (e != PL_OK)
        return tool_fail(t, ferror(stdout) ? "standard output" : tool_nth_if_taken(t, "state", 0),
                         e);
    if (!follows && !h.matched && tool_text(t, "by"))
        tool_note(t, "no entry that was read names %s as its caller or approver",
                  tool_text(t, "by"));
    (void)fflush(stdout);
    if (tool_nth_if_taken(t, "archive", 0))
        tool_note(t, "the archive has only the keys that the group auditors may audit");
    else if (h.whole)
        tool_note(t, "this history lacks vaults that have left, and destroyed keys that you could "
                     "not audit");
    else
        tool_note(
            t, "this history lacks destroyed keys and vaults that have left, and may lack copies "
               "that have moved; a maintainer's archive or a running `pleiad audit follow` keeps "
               "those");
    if (!h.incomplete)
        return TOOL_DONE;
    tool_note(t, "this history is incomplete, because some logs could not be read");
    return h.unreachable ? TOOL_UNREACHABLE : TOOL_REFUSED;
}
