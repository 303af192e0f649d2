/* Telling a chat of each new waiting request. The file `announced` in the maintainer's folder has
 * the ids of those that the chat knows of, so that a restart repeats no message. */
#include "platform/platform.h"
#include "private/access.h"
#include "private/cleanup.h"
#include "private/explain.h"
#include "private/summary.h"
#include "private/uses.h"
#include "private/webhook.h"
#include "tools/approve/approve.h"
#include "tools/approve/attend.h"

#include <string.h>

enum { MESSAGE_BYTES = 16 * 1024, IDS_BYTES = 64 * 1024, SUBJECT_SIZE = 1024 };

/* The first sentence of the summary. It has names that users have chosen. */
static pl_err intention_of(char out[static SUBJECT_SIZE], const struct pl_waiting *w,
                           struct pl_hsm *hsm)
{
    struct pl_hsm_result *summary PL_CLEANUP(pl_result_cleanup) = NULL;
    struct pl_summary_spec spec = {0};
    spec.request = pl_waiting_items(w, &spec.requests);
    for (size_t i = 0; i < spec.requests; i++) {
        if (spec.request[i] == pl_waiting_roster(w))
            continue;
        /* After any other error, the summary says that the key's name is not verified. */
        const pl_err e = pl_approval_resolve_key(spec.request[i], hsm);
        if (pl_err_may_pass(e))
            return e;
    }
    PL_TRY(pl_approvals_summary(&summary, &spec));
    const char *text = pl_hsm_result_bytes(summary, NULL);
    (void)snprintf(out, SUBJECT_SIZE, "%.*s", (int)strcspn(text, "\n"), text);
    return PL_OK;
}

static void put_line(struct pl_wr *message, const char *label, const char *text)
{
    if (!*text)
        return;
    pl_wr_u8(message, '\n');
    pl_wr_str(message, label);
    pl_webhook_quote(message, text);
}

static pl_err write_message(struct pl_wr *out, const struct pl_waiting *w, struct pl_hsm *hsm)
{
    char subject[SUBJECT_SIZE], approvers[PL_APPROVERS_SIZE];
    size_t n;
    const struct pl_approval *first = pl_waiting_items(w, &n)[0];
    pl_wr_str(out, "Request ");
    pl_wr_str(out, pl_waiting_about(w)->code);
    pl_wr_str(out, " waits for `pleiad approve`.");
    PL_TRY(intention_of(subject, w, hsm));
    put_line(out, "", subject);
    put_line(out, "File, as claimed: ", pl_approval_about(first)->file_name);
    put_line(out, "Reason, as claimed: ", pl_approval_about(first)->reason);
    put_line(out, "Who can approve: ", pl_approval_approvers(approvers, first));
    return pl_wr_end(out);
}

/* A request that is forged, or is gone meanwhile, gets no message. */
static pl_err announce(bool *out_sent, struct tool_requests *r, struct tool *t,
                       struct pl_waiting *w)
{
    struct pl_wr url PL_CLEANUP(pl_wr_free) = {0};
    struct pl_wr message PL_CLEANUP(pl_wr_free) = pl_wr_heap(MESSAGE_BYTES);
    if (!r->t)
        PL_TRY(tool_requests_begin(r, t));
    const pl_err loaded = pl_waiting_load(w, r->keys.hsm, r->team);
    if (loaded != PL_OK)
        return pl_err_may_pass(loaded) ? loaded : PL_OK;
    PL_TRY(write_message(&message, w, r->keys.hsm));
    PL_TRY(pl_webhook_read(&url, tool_text(t, "webhook")));
    PL_TRY(pl_webhook_send((const char *)url.p, pl_wr_span(&message)));
    *out_sent = true;
    return PL_OK;
}

/* A joint request adds nothing to its parts, provided that they wait too. */
static bool needs_people(const struct pl_waiting_list *all, const struct pl_waiting_info *info)
{
    size_t parts = 0;
    for (size_t i = 0; info->parts && i < all->n; i++) {
        const struct pl_waiting_info *other = pl_waiting_about(all->at[i]);
        parts += !other->parts && pl_waiting_joins(info, other);
    }
    return info->error == PL_OK && !info->in_force && (!info->parts || parts < info->parts);
}

pl_err tool_announce_requests(struct tool *t, struct pl_hsm *hsm)
{
    struct tool_requests r PL_CLEANUP(tool_requests_end) = {.is_maintainer = true};
    struct pl_waiting_list all PL_CLEANUP(pl_waiting_list_free) = {0};
    struct pl_wr before PL_CLEANUP(pl_wr_free) = {0};
    struct pl_wr known PL_CLEANUP(pl_wr_free) = pl_wr_heap(IDS_BYTES);
    char path[PATH_MAX], id[2 * PL_SHA256_BYTES + 1];
    pl_err e = PL_OK;
    (void)snprintf(path, sizeof(path), "%s/announced", tool_home_name(t));
    PL_TRY(pl_waiting_list(&all, hsm));
    if (tool_exists(path))
        PL_TRY(tool_read(&before, path, IDS_BYTES));
    for (size_t i = 0; i < all.n; i++) {
        if (!needs_people(&all, pl_waiting_about(all.at[i])))
            continue;
        pl_hex(id, PL_ARR(pl_waiting_about(all.at[i])->id));
        bool is_sent = pl_span_contains(pl_wr_span(&before), id);
        if (!is_sent && e == PL_OK)
            e = announce(&is_sent, &r, t, all.at[i]);
        if (!is_sent)
            continue;
        pl_wr_str(&known, id);
        pl_wr_u8(&known, '\n');
    }
    PL_TRY(pl_wr_end(&known));
    if (!pl_span_eq(pl_wr_span(&known), pl_wr_span(&before)))
        PL_TRY(pl_hsm_explain(pl_file_write(path, pl_wr_span(&known), 0600, PL_FILE_REPLACE), "%s",
                              path));
    return e;
}
