/* Following one vault's log into an audit archive. The last file has the reader's position, so one
 * atomic write stores both that and the new entries. */
#include "client/admin/archive.h"
#include "client/hsm/round.h"
#include "client/vault_list/team.h"

#include <string.h>

enum {
    PATIENCE_S = 10,
    DAY_S = 24 * 3600,
    CLOSED_BYTES = 128 << 10, /* a file of this size is not written again */
    FULL_BYTES = PL_SEGMENT_BYTES / 2,
};

struct extension {
    struct pl_archive_progress *progress;
    struct pl_archive_segment_head head; /* of the new entries alone */
    struct pl_wr lines;
    bool is_waiting;  /* an entry has no receipt yet */
    int64_t latest_s; /* of the entries that were seen */
};

static void extension_free(struct extension *x) { pl_wr_free(&x->lines); }

pl_err pl_archive_check_caller(const struct pl_hsm *hsm)
{
    const struct pl_roster *roster = pl_anchor_roster(hsm->anchor);
    const struct pl_roster_member *self = roster ? pl_anchor_member(hsm->anchor, hsm->app) : NULL;
    PL_REQUIRE(self && !self->maintains, TEAM_ROLE);
    PL_REQUIRE(self->admin_bit || pl_roster_in_group(roster, self, PL_LIT(PL_AUDITORS)), TEAM_ROLE);
    return PL_OK;
}

/* Completes a line of entries below `next`, and returns whether the file has room for another. */
static bool end_line(struct extension *x, uint64_t next)
{
    pl_wr_u8(&x->lines, '\n');
    x->head.entries++;
    x->head.next = x->progress->next = next;
    return x->lines.n < FULL_BYTES;
}

/* Proved entries arrive in chains, so this one has no receipt yet. */
static bool take_entry(void *arg, const struct pl_audit_entry *m)
{
    struct extension *x = arg;
    x->latest_s = m->when_s > x->latest_s ? m->when_s : x->latest_s;
    x->is_waiting = true;
    x->progress->next = m->index;
    return false;
}

static bool take_chain(void *arg, const struct pl_audit_chain *chain)
{
    struct extension *x = arg;
    const struct pl_api_key_log line = {.has_chained = true,
                                        .chained = chain->entries,
                                        .has_checkpoint = true,
                                        .checkpoint = chain->checkpoint};
    if (x->is_waiting) /* the checkpoint is newer than an entry that was left out */
        return true;
    if (chain->latest_s > x->latest_s)
        x->latest_s = chain->latest_s;
    x->head.is_chained = true;
    x->head.has_team |= chain->has_team;
    x->lines.bad |= pl_api_write_key_log(&x->lines, &line) != PL_OK;
    return end_line(x, chain->next);
}

static pl_err read_entries(struct extension *x, struct pl_audit_reader *r)
{
    struct pl_archive_progress *p = x->progress;
    r->take_chain = take_chain;
    const pl_err e = pl_audit_read(r, 0, take_entry, x);
    const bool has_stopped =
        pl_err_code(e) == PL_E_AUDIT_TIME || pl_err_code(e) == PL_E_NET_CANCELLED;
    if (!has_stopped)
        PL_TRY(e);
    p->has_more = has_stopped && !x->is_waiting;
    p->is_complete = !has_stopped && !x->is_waiting;
    p->end = r->vault->logged;
    return pl_wr_end(&x->lines);
}

/* Checks that the vault's public log extends the archive, and sets the rest of the head. */
static pl_err finish_head(struct extension *x, struct pl_audit_reader *r, int64_t began_s)
{
    struct pl_archive_segment_head *h = &x->head;
    const struct pl_audit_vault *v = r->vault;
    PL_TRY(pl_audit_check_growth(r, 0));
    /* A vault may skip what concerns no key, but not beyond its public log. */
    if (!x->is_waiting && v->page > h->next && v->page <= v->kept.size)
        h->next = v->page;
    /* The entries' times count too, so a slow clock here does not make them expire early. */
    if (x->progress->is_complete && began_s > x->latest_s)
        h->until_s = began_s;
    else if (x->latest_s)
        h->until_s = x->latest_s;
    h->checkpoint = v->kept;
    h->lacks_before_s = v->position.archived_s;
    h->key_list_n = strlen(v->key_list);
    memcpy(h->key_list, v->key_list, h->key_list_n);
    return PL_OK;
}

/* A file with entries also ends with its day, since the retention removes only whole files. */
static bool continues(const struct pl_archive_segment *last,
                      const struct pl_archive_segment_head *h)
{
    if (last->lines.n && last->head.until_s / DAY_S != h->until_s / DAY_S)
        return false;
    return last->lines.n < CLOSED_BYTES && !h->lacks_before_s &&
           pl_span_eq(pl_span(h->key_list, h->key_list_n),
                      pl_span(last->head.key_list, last->head.key_list_n));
}

static pl_err store(struct extension *x, const struct pl_archive_segments *all,
                    const struct pl_archive_segment *last)
{
    struct pl_wr lines PL_CLEANUP(pl_wr_free) = pl_wr_heap(PL_SEGMENT_BYTES);
    if (all->n && continues(last, &x->head)) {
        x->head.is_chained |= last->head.is_chained;
        x->head.has_team |= last->head.has_team;
        x->head.from = last->head.from;
        x->head.since_s = last->head.since_s;
        x->head.lacks_before_s = last->head.lacks_before_s;
        x->head.entries += last->head.entries;
        pl_wr_bytes(&lines, last->lines);
        pl_wr_str(&lines, last->lines.n ? "\n" : "");
    }
    pl_wr_bytes(&lines, pl_wr_span(&x->lines));
    PL_TRY(pl_wr_end(&lines));
    return pl_archive_segment_write(all, &x->head, pl_wr_span(&lines));
}

pl_err pl_archive_extend(struct pl_archive_progress *out, struct pl_hsm *hsm,
                         const struct pl_place *vault, const char *folder)
{
    struct pl_archive_segments all PL_CLEANUP(pl_archive_segments_free) = {0};
    struct pl_archive_segment last PL_CLEANUP(pl_archive_segment_free) = {0};
    struct extension x PL_CLEANUP(extension_free) = {.progress = out,
                                                     .lines = pl_wr_heap(PL_SEGMENT_BYTES)};
    struct pl_audit_reader *r PL_CLEANUP(pl_audit_cleanup) = NULL;
    int64_t began_s;
    *out = (struct pl_archive_progress){0};
    pl_hsm_enter();
    PL_TRY(pl_archive_check_caller(hsm));
    PL_TRY(pl_archive_segments_list(&all, folder, vault->vault_id));
    const pl_err e = all.n ? pl_archive_segment_read(&last, &all, all.n - 1, hsm)
                           : pl_archive_removed_read(&last, &all, hsm);
    if (e != PL_OK)
        return pl_hsm_explain(e, "%s is unusable; move it away, and its entries are fetched again",
                              last.path);
    x.head.from = x.head.next = out->next = last.head.next;
    x.head.since_s = x.head.until_s = last.head.until_s;
    x.head.checkpoint = last.head.checkpoint;
    memcpy(x.head.team, pl_anchor_roster(hsm->anchor)->team, sizeof(x.head.team));
    PL_TRY(pl_clock_wall(&began_s));
    PL_TRY(
        pl_audit_open_vault(&r, hsm, vault, &(struct pl_audit_options){.patience_s = PATIENCE_S}));
    PL_TRY(pl_audit_seek(r, 0, x.head.from, x.head.checkpoint.size, x.head.checkpoint.root.v));
    PL_TRY(read_entries(&x, r));
    if (all.n && x.is_waiting && !x.head.entries)
        return PL_OK;
    PL_TRY(finish_head(&x, r, began_s));
    return store(&x, &all, &last);
}

bool pl_archive_must_wait(struct pl_hsm *hsm, const struct pl_place *vault, uint64_t index)
{
    struct pl_round r PL_CLEANUP(pl_round_free) = {
        .path = "/log/checkpoint", .vaults = 1, .as = PL_AS_OWNER};
    struct pl_note note;
    struct pl_checkpoint checkpoint;
    return pl_round_get(&r, hsm, vault, 1) == PL_OK && r.answer[0]->error == PL_OK &&
           pl_note_read(&note, pl_result_span(r.answer[0])) == PL_OK &&
           pl_checkpoint_read(&checkpoint, note.text) == PL_OK && checkpoint.head.size <= index;
}
