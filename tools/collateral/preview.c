/* pleiad collateral fetch --preview. Intel publishes each new rating in its early stream before the
 * standard one, which clients follow, so the early stream shows which vaults they are going to
 * refuse. */
#include "platform/metrics.h"
#include "tools/collateral/collateral.h"

#include "platform/platform.h"
#include "tools/constellation/constellation.h"

#include <stdlib.h>
#include <string.h>

enum { ROWS_MAX = TOOL_VALUES_MAX + 2 * MEMBERS_MAX, TEXT_BYTES = 1024 * 1024 };
enum { STANDARD, EARLY, STREAMS };

static const char *const stream_name[STREAMS] = {"standard", "early"};

struct row {
    const char *origin;
    enum pl_tee tee;
    struct collateral_rating rating[STREAMS];
};

struct preview {
    struct collateral_job *j;
    struct constellation *c; /* NULL if the options name the vaults */
    unsigned accepted;       /* PL_TCB_BIT of each status */
    int failure;             /* the exit code for vaults that could not be rated */
    size_t n;
    struct row row[ROWS_MAX];
};

static void preview_free(struct preview **p)
{
    if (*p)
        constellation_close(&(*p)->c);
    free(*p);
}

static bool is_accepted(const struct preview *p, const struct row *row, unsigned stream)
{
    const enum pl_tcb status = row->rating[stream].status;
    return status == PL_TCB_NOT_RATED || (p->accepted & PL_TCB_BIT(status));
}

static const char *rating_text(const struct row *row, unsigned stream)
{
    const struct collateral_rating *rating = &row->rating[stream];
    return rating->error == PL_OK ? pl_tcb_text(rating->status) : pl_error_name(rating->error);
}

/* A vault that fails does not keep the others from being rated. */
static void rate(struct preview *p, const char *origin, bool is_vault)
{
    struct pl_wr file PL_CLEANUP(pl_wr_free) = {0};
    struct pl_span evidence = {0};
    int code = collateral_read_evidence(p->j, &evidence, &file, origin, is_vault);
    struct row row = {.origin = origin, .tee = code < 0 ? pl_evidence_tee(evidence) : PL_TEE_NONE};
    for (unsigned stream = 0; code <= TOOL_DONE && stream < STREAMS; stream++) {
        row.rating[stream] = (struct collateral_rating){PL_TCB_NOT_RATED, PL_OK};
        if (row.tee == PL_TEE_SGX || row.tee == PL_TEE_TDX)
            code = collateral_outcome(p->j, collateral_rate_intel(p->j, &row.rating[stream],
                                                                  evidence, stream_name[stream]));
    }
    if (code <= TOOL_DONE)
        p->row[p->n++] = row;
    p->failure = code > p->failure ? code : p->failure;
}

static int rate_all(struct preview *p)
{
    struct tool *t = p->j->t;
    const char *given = NULL;
    for (unsigned i = 0; (given = tool_nth(t, "tcb", i)); i++) {
        const enum pl_tcb status = pl_tcb_parse(pl_span_str(given));
        if (!pl_tcb_nameable(status))
            return tool_usage(t, "--tcb takes a status other than Revoked, such as OutOfDate");
        p->accepted |= PL_TCB_BIT(status);
    }
    for (unsigned i = 0; (given = tool_nth(t, "vault", i)); i++)
        rate(p, given, true);
    for (unsigned i = 0; (given = tool_nth(t, "evidence", i)); i++)
        rate(p, given, false);
    if (tool_nth(t, "vault", 0) || tool_nth(t, "evidence", 0))
        return -1;
    const int code = constellation_open(&p->c, t);
    if (code >= 0)
        return code;
    p->accepted |= tool_nth(t, "tcb", 0) ? 0 : p->c->r.tcb;
    for (size_t i = 0; i < p->c->r.members; i++)
        if (!p->c->r.member[i].leaves)
            rate(p, p->c->r.member[i].endpoint, true);
    return -1;
}

/* ---- Output ---- */

static pl_err print_json(const struct preview *p)
{
    struct pl_wr w PL_CLEANUP(pl_wr_free) = pl_wr_heap(TEXT_BYTES);
    struct pl_jw j = pl_jw(&w);
    pl_jw_open(&j, '[');
    for (const struct row *row = p->row; row < p->row + p->n; row++) {
        pl_jw_open(&j, '{');
        pl_jw_put_text(&j, "vault", row->origin);
        pl_jw_put_text(&j, "tee", pl_tee_text(row->tee));
        for (unsigned stream = 0; stream < STREAMS; stream++) {
            pl_jw_put_open(&j, stream_name[stream], '{');
            pl_jw_put_text(&j, "rating", rating_text(row, stream));
            pl_jw_put_bool(&j, "accepted", is_accepted(p, row, stream));
            pl_jw_close(&j, '}');
        }
        pl_jw_close(&j, '}');
    }
    pl_jw_close(&j, ']');
    PL_TRY(pl_wr_end(&w));
    return tool_json(p->j->t, pl_wr_span(&w));
}

static pl_err print_table(const struct preview *p)
{
    struct tool_table table = tool_table(4, (const char *const[]){"VAULT", "TEE", "NOW", "NEXT"});
    for (const struct row *row = p->row; row < p->row + p->n; row++) {
        tool_cell(&table, row->origin);
        tool_cell(&table, pl_tee_text(row->tee));
        for (unsigned stream = 0; stream < STREAMS; stream++)
            tool_cellf(&table, "%s%s", rating_text(row, stream),
                       is_accepted(p, row, stream) ? "" : " (refused)");
    }
    return tool_table_print(p->j->t, &table);
}

static pl_err write_metrics(const struct preview *p, const char *path)
{
    struct pl_wr w PL_CLEANUP(pl_wr_free) = pl_wr_heap(TEXT_BYTES);
    const char *const accepted = "pleiad_rating_accepted";
    pl_metric_head(&w, accepted, "gauge", "whether clients accept the rating of a vault");
    for (const struct row *row = p->row; row < p->row + p->n; row++)
        for (unsigned stream = 0; stream < STREAMS; stream++)
            pl_metric_sample(&w, accepted,
                             PL_LABELS({"vault", pl_span_str(row->origin)},
                                       {"stream", pl_span_str(stream_name[stream])}),
                             is_accepted(p, row, stream));
    pl_metric(&w, "pleiad_rating_timestamp_seconds", "gauge", "when the vaults were rated",
              (uint64_t)p->j->now_s);
    PL_TRY(pl_wr_end(&w));
    return pl_file_write(path, pl_wr_span(&w), 0644, PL_FILE_REPLACE);
}

/* Returns whether there was anything to warn of. */
static bool warn(const struct preview *p, const struct row *row)
{
    const unsigned stream = is_accepted(p, row, STANDARD) ? EARLY : STANDARD;
    const char *when = stream == EARLY ? "will refuse" : "with current collateral refuse";
    if (is_accepted(p, row, stream))
        return false;
    if (pl_tcb_nameable(row->rating[stream].status))
        tool_note(p->j->t,
                  "clients %s %s; update its microcode and firmware as pleiad-collateral(1) "
                  "describes, and until then run `pleiad constellation set --tcb %s`",
                  when, row->origin, rating_text(row, stream));
    else
        tool_note(p->j->t,
                  "clients %s %s, and no setting accepts %s; move its keys to another host", when,
                  row->origin, rating_text(row, stream));
    return true;
}

int collateral_preview(struct collateral_job *j)
{
    struct preview *p PL_CLEANUP(preview_free) = calloc(1, sizeof(*p));
    const char *metrics = tool_text(j->t, "metrics");
    bool refused = false;
    if (!p)
        return tool_fail(j->t, "collateral", PL_FAIL(NO_MEMORY));
    p->j = j;
    p->accepted = PL_TCB_FLOOR;
    const int code = rate_all(p);
    if (code >= 0)
        return code;
    pl_err e = j->t->json ? print_json(p) : print_table(p);
    if (e != PL_OK)
        return tool_fail(j->t, "standard output", e);
    for (size_t i = 0; i < p->n; i++)
        refused |= warn(p, &p->row[i]);
    /* An incomplete result replaces the last one only to raise an alert, never to end one. */
    e = metrics && (refused || !p->failure) ? write_metrics(p, metrics) : PL_OK;
    if (e != PL_OK)
        return tool_fail(j->t, metrics, e);
    return refused ? TOOL_REFUSED : p->failure;
}
