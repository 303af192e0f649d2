/* Showing a loss report to a person. */
#include "client/approvals/approval.h"
#include "client/approvals/roster_page.h"
#include "client/records/kinds/followers.h"
#include "client/records/kinds/losses.h"

#include <string.h>

static const char *plural(uint64_t n) { return n == 1 ? "" : "s"; }

void pl_display_loss(struct pl_wr *w, const struct pl_api_loss_item *item)
{
    const struct pl_loss_versions versions = pl_loss_versions(item);
    if (strcmp(item->kind, PL_LOSS_BEHIND) == 0)
        pl_display_line(w, "BEHIND    %s: a repair derives %s again", item->name, versions.text);
    else if (strcmp(item->kind, PL_LOSS_REVERTED) == 0)
        pl_display_line(w, "REVERTED  %s: the backup's values replace its lost %s", item->name,
                        versions.text);
    else if (strcmp(item->kind, PL_LOSS_REMOVED) == 0)
        pl_display_line(w, "REMOVED   %s: the backup has %s, but the team's records no longer do",
                        item->name, item->first ? versions.text : "it");
    else if (strcmp(item->kind, PL_LOSS_DELETED) == 0)
        pl_display_line(w,
                        "DELETED   %s: it was deleted before the loss; `pleiad key restore --from "
                        "BACKUPS` brings it back",
                        item->name);
    else if (strcmp(item->kind, PL_LOSS_RENAMED) == 0)
        pl_display_line(w,
                        "RENAMED   %s: a newer key has this name, and the backup's key is tracked "
                        "as %s" PL_RENAMED_SUFFIX,
                        item->name, item->name);
    else if (strcmp(item->kind, PL_LOSS_OWNERS) == 0)
        pl_display_line(
            w,
            "OWNERS    %s: %u key%s found; have the application apply every owner's newest grant "
            "again, which repeats lost freezes and deletions, and fails for each lost key",
            item->name, (unsigned)item->last, plural(item->last));
    else
        pl_display_line(w, "LOST      %s%s%s", item->name, item->first ? ": " : "",
                        item->first ? versions.text : "");
}

pl_err pl_display_losses(struct pl_wr *w, struct pl_span report, size_t items)
{
    struct pl_losses l PL_CLEANUP(pl_losses_free) = {0};
    const struct pl_api_loss_report *m = &l.m;
    PL_TRY(pl_losses_parse(&l, report));
    pl_display_line(w, "%s  %llu key%s, %llu secret%s, %llu disk%s, %s %s",
                    m->has_backup ? "Restored" : "Survived", (unsigned long long)m->keys,
                    plural(m->keys), (unsigned long long)m->secrets, plural(m->secrets),
                    (unsigned long long)m->disks, plural(m->disks),
                    m->has_backup ? "as of" : "WITHOUT A BACKUP, at",
                    pl_date(m->has_backup ? m->backup : m->date).text);
    if (m->has_backup && m->disks)
        pl_display_line(w, "          A disk that was reshared since then opens only after `pleiad "
                           "luks set-descriptor`.");
    const size_t shown = items < m->items.n ? items : m->items.n;
    for (size_t i = 0; i < shown; i++)
        pl_display_loss(w, &m->items.v[i]);
    if (m->omitted || shown < m->items.n)
        pl_display_line(w, "          and %llu more",
                        (unsigned long long)m->omitted + m->items.n - shown);
    if (m->unread)
        pl_display_line(w, "UNCHECKED some records or vaults could not be read");
    pl_display_line(w, "Unknown   %s that only the lost vaults, agents or other members knew of",
                    m->has_backup ? "later changes" : "items");
    return pl_wr_end(w);
}

pl_err pl_losses_text(struct pl_hsm_result **out, const char *report, size_t items)
{
    struct pl_wr text PL_CLEANUP(pl_wr_free) = pl_wr_heap((size_t)16 * PL_LOSSES_BYTES);
    *out = NULL;
    PL_TRY(pl_display_losses(&text, pl_span_str(report), items));
    return pl_result_of(out, &text, 0);
}

struct pl_span pl_losses_among(struct pl_spans documents)
{
    for (size_t i = 0; i < documents.n; i++)
        if (pl_span_is(pl_json_member(documents.v[i], "typ"), "\"pleiad-loss-report-1\""))
            return documents.v[i];
    return (struct pl_span){0};
}

struct pl_bytes pl_approval_losses(const struct pl_approval *request)
{
    return pl_bytes_of(pl_losses_among(request->content->roster.m.policies));
}

pl_err pl_display_report(const struct page *p)
{
    const struct pl_span report = pl_losses_among(p->request->m.policies);
    const struct pl_api_team_group *group = pl_restore_group(p->is),
                                   *was = pl_restore_group(p->was);
    const bool is_covered = group && (!was || strcmp(group->name, was->name) != 0);
    if (is_covered && !pl_restore_group_covers(group, p->c, report))
        return pl_hsm_explain(PL_FAIL(APPROVAL_FILE),
                              "its report of losses is missing, or is not the one that the roster "
                              "names; do not sign it");
    if (!report.n) {
        if (pl_roster_awaits_restore(p->was) && !pl_roster_awaits_restore(p->is))
            pl_display_line(p->w, "The request has NO REPORT of what was lost.");
        return PL_OK;
    }
    if (is_covered && pl_is_plain(p))
        pl_display_line(p->w, "The signatures cover the following report.");
    else if (is_covered)
        pl_display_line(p->w,
                        "The group %s stands for the following report, and its members are to "
                        "follow the restore.",
                        group->name);
    else
        pl_display_line(p->w, "The signatures DO NOT COVER the following report.");
    pl_display_line(p->w, "The requester reports:");
    PL_REQUIRE(pl_display_losses(p->w, report, SIZE_MAX) == PL_OK, APPROVAL_FILE);
    return PL_OK;
}
