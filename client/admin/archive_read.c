/* Verifying an audit archive, and finding what a history lacks. */
#include "base/message.h"
#include "client/admin/archive.h"
#include "client/vault_list/team.h"

#include <errno.h>
#include <stdarg.h>
#include <stdio.h>
#include <string.h>

/* The clocks of a vault and of the archive's machine may differ by this much. */
enum { SKEW_S = 24 * 3600 };

/* The reading of one vault. */
struct reading {
    struct pl_hsm *hsm;
    const struct pl_archive_order *order;
    struct pl_place place;
    bool is_listed;
    struct pl_audit_log log;             /* while a file is verified */
    struct pl_archive_segment_head last; /* of the last file that has verified; zeros: none has */
    struct pl_archive_segment_head removed; /* by the archive's retention; zeros: nothing was */
    int64_t shortened_s; /* when the vault's retention first removed a part of its log */
    pl_err fatal;
};

static struct pl_date date_of(int64_t s) { return s ? pl_date(s) : (struct pl_date){"its start"}; }

__attribute__((format(printf, 4, 5))) static pl_err
report(const struct reading *r, const char *problem, pl_err error, const char *format, ...)
{
    char text[PL_HSM_PATH_SIZE];
    va_list args;
    va_start(args, format);
    (void)vsnprintf(text, sizeof(text), format, args);
    va_end(args);
    return r->order->gap(r->order->arg,
                         &(struct pl_audit_gap){r->place.vault_id, problem, text, error});
}

static pl_err report_period(const struct reading *r, int64_t from_s, int64_t to_s)
{
    if (to_s < r->order->since_s)
        return PL_OK;
    return report(r, "GAP", NULL, "the archive lacks its events from %s to %s",
                  date_of(from_s).text, date_of(to_s).text);
}

/* Reports what is missing before this index and time, and names the retention where that is why. */
static pl_err report_missing(struct reading *r, uint64_t index, int64_t time_s)
{
    const struct pl_archive_segment_head *removed = &r->removed;
    if (r->last.next < removed->next && r->last.next < index) {
        const int64_t until_s = index < removed->next ? time_s : removed->until_s;
        if (until_s >= r->order->since_s)
            PL_TRY(report(r, "EXPIRED", NULL,
                          "the archive's retention has removed its events from %s to %s",
                          date_of(r->last.until_s).text, date_of(until_s).text));
        r->last = *removed;
    }
    if (r->last.next < index)
        return report_period(r, r->last.until_s, time_s);
    return PL_OK;
}

/* ---- One vault ------------------------------------------------------------------------------- */

static bool take(void *arg, const struct pl_audit_entry *m)
{
    struct reading *r = arg;
    if (!r->shortened_s && strcmp(m->kind, "ARCHIVE") == 0)
        r->shortened_s = m->when_s;
    r->fatal = r->order->each(r->order->arg, &r->log, m);
    return r->fatal == PL_OK;
}

/* *out_line is the one that does not verify. */
static pl_err verify(uint64_t *out_line, struct reading *r, const struct pl_archive_segment *s)
{
    struct pl_audit_reader *reader PL_CLEANUP(pl_audit_cleanup) = NULL;
    if (s->head.until_s + SKEW_S < r->order->since_s)
        return PL_OK;
    PL_TRY(pl_audit_open_vault(&reader, r->hsm, &r->place, NULL));
    PL_TRY(pl_audit_seek(reader, 0, s->head.from, 0, NULL));
    r->log = (struct pl_audit_log){r->place.vault_id, reader->vault->position.log_key,
                                   reader->vault->key_list};
    const pl_err e = pl_audit_replay(
        out_line, reader, pl_span(s->head.key_list, s->head.key_list_n), s->lines, take, r);
    ++*out_line; /* the head */
    return e == PL_OK || pl_err_code(e) == PL_E_NO_MEMORY ? e : PL_FAIL(AUDIT_TILE);
}

static pl_err read_segment(struct reading *r, const struct pl_archive_segments *all, size_t i)
{
    struct pl_archive_segment s PL_CLEANUP(pl_archive_segment_free) = {0};
    uint64_t line = 1;
    pl_err e = pl_archive_segment_read(&s, all, i, r->hsm);
    if (e == PL_OK)
        e = verify(&line, r, &s);
    PL_TRY(r->fatal);
    if (pl_err_code(e) == PL_E_AUDIT_TILE)
        return report(r, pl_error_name(e), e,
                      "%s does not verify from line %llu on; use another copy of this file", s.path,
                      (unsigned long long)line);
    if (pl_err_code(e) == PL_E_ROSTER_TEAM)
        return pl_hsm_explain(e, "%s belongs to another team's archive", s.path);
    if (e != PL_OK)
        return report(r, pl_error_name(e), e, "%s: %s", s.path, pl_error_text(e));
    PL_TRY(report_missing(r, s.head.from, s.head.since_s));
    if (s.head.lacks_before_s > s.head.since_s)
        PL_TRY(report_period(r, s.head.since_s, s.head.lacks_before_s));
    r->last = s.head;
    return PL_OK;
}

static pl_err check_growth(const struct reading *r)
{
    struct pl_audit_reader *reader PL_CLEANUP(pl_audit_cleanup) = NULL;
    PL_TRY(pl_audit_open_vault(&reader, r->hsm, &r->place, NULL));
    PL_TRY(pl_audit_seek(reader, 0, 0, r->last.checkpoint.size, r->last.checkpoint.root.v));
    const pl_err e = pl_audit_check_growth(reader, 0);
    const bool is_silent = pl_code_is_silence(pl_err_code(e));
    const bool has_nothing = r->last.checkpoint.size == 0;
    if (has_nothing && is_silent)
        return report(r, "GAP", NULL, "it does not answer, and the archive has none of its events");
    if (has_nothing || e == PL_OK)
        return PL_OK;
    if (is_silent)
        return report(r, "GAP", NULL,
                      "it does not answer, and the archive lacks its events from %s on",
                      date_of(r->last.until_s).text);
    return report(r, pl_error_name(e), e, "its log could not be shown to continue the archive: %s",
                  pl_error_text(e));
}

static pl_err read_files(struct reading *r)
{
    struct pl_archive_segments all PL_CLEANUP(pl_archive_segments_free) = {0};
    struct pl_archive_segment note PL_CLEANUP(pl_archive_segment_free) = {0};
    PL_TRY(pl_archive_segments_list(&all, r->order->folder, r->place.vault_id));
    const pl_err e = pl_archive_removed_read(&note, &all, r->hsm);
    if (e == PL_OK)
        r->removed = note.head;
    else
        PL_TRY(report(r, pl_error_name(e), e, "%s is unusable; use another copy of this file",
                      note.path));
    for (size_t i = 0; i < all.n; i++)
        PL_TRY(read_segment(r, &all, i));
    return report_missing(r, r->removed.next, r->removed.until_s);
}

static pl_err read_vault(struct reading *r, bool is_known)
{
    if (r->order->folder)
        PL_TRY(read_files(r));
    if (!is_known)
        PL_TRY(report(r, "UNLISTED", NULL, "only the archive says that this vault was the team's"));
    if (r->shortened_s)
        PL_TRY(
            report(r, "ARCHIVED", NULL,
                   "from %s on, the archive may lack keys whose policies were older than its log",
                   date_of(r->shortened_s).text));
    if (r->is_listed)
        return r->order->folder ? check_growth(r) : PL_OK;
    if (r->last.until_s)
        return report(r, "LEFT", NULL,
                      "it has left, and this history lacks any events that it logged from %s on",
                      date_of(r->last.until_s).text);
    const bool advises = !r->order->folder && pl_anchor_roster(r->hsm->anchor);
    return report(
        r, "LEFT", NULL, "it has left, and this history lacks its events%s",
        advises ? "; `pleiad audit read --archive` adds those that the maintainer has kept" : "");
}

/* ---- Which vaults there have been ------------------------------------------------------------ */

static void add_from_list(struct pl_departures *all, const struct pl_vault_list *list)
{
    for (size_t i = 0; i < list->m.successors.n; i++)
        (void)pl_departure_of(all, list->m.successors.v[i].from);
    for (size_t k = 0; k < list->chain.n; k++) {
        const struct pl_api_roster *m = &list->chain.roster[k]->m;
        for (size_t i = 0; i < m->vaults.n; i++)
            (void)pl_departure_of(all, m->vaults.v[i].vault_id);
        for (size_t i = 0; i < m->lost.n; i++)
            (void)pl_departure_of(all, m->lost.v[i].p);
    }
}

static pl_err add_from_archive(struct pl_departures *all, const char *archive)
{
    uint8_t id[PL_ID_BYTES];
    size_t found = 0;
    DIR *folder = opendir(archive);
    if (!folder)
        return pl_hsm_explain(pl_file_err(errno), "%s", archive);
    for (struct dirent *one; all->n < PL_DEPARTURES_MAX && (one = readdir(folder));)
        if (pl_unhex(id, sizeof(id), pl_span_str(one->d_name)) == PL_OK) {
            (void)pl_departure_of(all, id);
            found++;
        }
    closedir(folder);
    if (all->n == PL_DEPARTURES_MAX)
        return pl_hsm_explain(PL_FAIL(AUDIT_LONG), "%s has too many vaults", archive);
    return found ? PL_OK
                 : pl_hsm_explain(
                       PL_FAIL(FILE_MISSING),
                       "%s has no vault's entries; name the folder of `pleiad maintain --archive`",
                       archive);
}

pl_err pl_archive_read(struct pl_hsm *hsm, const struct pl_archive_order *order)
{
    struct pl_departures all;
    (void)!pl_departures_read(&all, hsm); /* the archive must be readable without any vault */
    pl_hsm_enter();
    const struct pl_vault_list *list = hsm->anchor ? hsm->anchor->list : NULL;
    if (list)
        add_from_list(&all, list);
    const size_t known = all.n;
    PL_TRY(order->folder ? add_from_archive(&all, order->folder) : PL_OK);
    for (size_t i = 0; i < all.n; i++) {
        const struct pl_api_listed_vault *listed = pl_vault_list_find(list, all.at[i].vault_id);
        struct reading r = {.hsm = hsm, .order = order, .is_listed = listed, .fatal = PL_OK};
        memcpy(r.place.vault_id, all.at[i].vault_id, PL_ID_BYTES);
        if (listed)
            pl_listed_place(&r.place, listed);
        PL_TRY(read_vault(&r, i < known));
    }
    return PL_OK;
}

pl_err pl_archive_read_as(struct pl_admin *admin, const struct pl_archive_order *order)
{
    struct pl_hsm *borrowed PL_CLEANUP(pl_hsm_cleanup) = NULL;
    if (admin->hsm)
        return pl_archive_read(admin->hsm, order);
    PL_TRY(pl_hsm_borrow(&borrowed, admin->app, admin->key.anchor, NULL, 0));
    return pl_archive_read(borrowed, order);
}
