/* Following one vault's log into an audit archive. The last file has the reader's position, so one
 * atomic write stores both that and the new entries. */
#include "client/admin/archive.h"
#include "client/vault_list/team.h"

#include <string.h>

enum {
    PATIENCE_S = 10,
    CLOSED_BYTES = 128 << 10, /* a file of this size is not written again */
    FULL_BYTES = PL_SEGMENT_BYTES / 2,
};

struct extension {
    struct pl_archive_progress *progress;
    struct pl_archive_segment_head head; /* of the new entries alone */
    struct pl_wr lines;
    bool is_cut; /* an entry was left for a later call */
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

static bool take(void *arg, const struct pl_audit_entry *m)
{
    struct extension *x = arg;
    x->progress->end = m->index + 1;
    if (x->is_cut)
        return true;
    x->head.until_s = m->when_s > x->head.until_s ? m->when_s : x->head.until_s;
    x->is_cut = !m->receipt || x->lines.n >= FULL_BYTES;
    if (x->is_cut)
        return !m->receipt;
    pl_wr_bytes(&x->lines, pl_span_of(m->json));
    pl_wr_u8(&x->lines, '\n');
    x->head.entries++;
    x->head.next = m->index + 1;
    return true;
}

static pl_err fetch(struct extension *x, struct pl_hsm *hsm, const struct pl_place *vault)
{
    struct pl_audit_reader *r PL_CLEANUP(pl_audit_cleanup) = NULL;
    struct pl_archive_segment_head *h = &x->head;
    int64_t began_s;
    PL_TRY(pl_clock_wall(&began_s));
    PL_TRY(pl_audit_open_vault(&r, hsm, vault, &PL_AUDIT_OPTIONS(.patience_s = PATIENCE_S)));
    PL_TRY(pl_audit_seek(r, 0, h->from, h->checkpoint.size, h->checkpoint.root.v));
    const pl_err e = pl_audit_read(r, 0, take, x);
    x->progress->has_more =
        pl_err_code(e) == PL_E_AUDIT_TIME || pl_err_code(e) == PL_E_NET_CANCELLED;
    PL_TRY(x->progress->has_more ? PL_OK : e);
    PL_TRY(pl_audit_check_growth(r, 0));
    const struct pl_audit_vault *v = r->vault;
    /* A vault may skip what concerns no key, but not beyond its public log. */
    if (!x->is_cut && v->page <= v->kept.size)
        h->next = v->page;
    if (!x->is_cut && !x->progress->has_more)
        h->until_s = began_s;
    h->checkpoint = v->kept;
    h->lacks_before_s = v->position.archived_s;
    h->key_list_n = strlen(v->key_list);
    memcpy(h->key_list, v->key_list, h->key_list_n);
    return pl_wr_end(&x->lines);
}

static bool continues(const struct pl_archive_segment *last,
                      const struct pl_archive_segment_head *h)
{
    return last->lines.n < CLOSED_BYTES && !h->lacks_before_s &&
           pl_span_eq(pl_span(h->key_list, h->key_list_n),
                      pl_span(last->head.key_list, last->head.key_list_n));
}

static pl_err store(struct extension *x, const struct pl_archive_segments *all,
                    const struct pl_archive_segment *last)
{
    struct pl_wr lines PL_CLEANUP(pl_wr_free) = pl_wr_heap(PL_SEGMENT_BYTES);
    if (continues(last, &x->head)) {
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
    *out = (struct pl_archive_progress){0};
    pl_hsm_enter();
    PL_TRY(pl_archive_check_caller(hsm));
    PL_TRY(pl_archive_segments_list(&all, folder, vault->vault_id));
    const pl_err e = all.n ? pl_archive_segment_read(&last, &all, all.n - 1, hsm) : PL_OK;
    if (e != PL_OK)
        return pl_hsm_explain(e, "%s is unusable; move it away, and its entries are fetched again",
                              last.path);
    x.head.from = x.head.next = last.head.next;
    x.head.since_s = x.head.until_s = last.head.until_s;
    x.head.checkpoint = last.head.checkpoint;
    memcpy(x.head.team, pl_anchor_roster(hsm->anchor)->team, sizeof(x.head.team));
    PL_TRY(fetch(&x, hsm, vault));
    out->next = x.head.next;
    return store(&x, &all, &last);
}
