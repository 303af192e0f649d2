#include "client/hsm/verdict.h"
#include "client/internal.h"

/* ---- One answer ------------------------------------------------------------------------------ */

/* A member has voted in a reshare, or has forgotten a nonce. */
static bool is_changing(enum pl_code code)
{
    return code == PL_E_RESHARE_UNFINISHED || code == PL_E_THRESHOLD_NONCE;
}

static enum pl_standing standing_of(pl_err e, bool is_successor)
{
    const enum pl_outlook outlook = pl_err_outlook(e);
    const enum pl_class kind = pl_err_class(e);
    if (e == PL_OK)
        return PL_STANDING_ACCEPTED;
    if (outlook == PL_OUTLOOK_UNKNOWN)
        return PL_STANDING_UNKNOWN;
    if (outlook == PL_OUTLOOK_TEMPORARY && pl_err_is_about(e, PL_TOPIC_NETWORK))
        return PL_STANDING_SILENT;
    if (outlook == PL_OUTLOOK_TEMPORARY || kind == PL_C_LOCKED)
        return PL_STANDING_NOT_READY;
    if (outlook == PL_OUTLOOK_DOUBTFUL || is_changing(pl_err_code(e)))
        return PL_STANDING_DOUBTFUL;
    if (is_successor && pl_err_code(e) == PL_E_DENIED)
        return PL_STANDING_ABSENT;
    const bool refuses =
        kind == PL_C_DENIED || kind == PL_C_INVALID || kind == PL_C_CONFLICT || kind == PL_C_LIMIT;
    return refuses ? PL_STANDING_REFUSED : PL_STANDING_FAULTY;
}

/* A row of a report has no cause, so this one is kept as the place of its error. */
static const struct pl_site lacks_copy = {PL_E_DENIED, 0, "vault", false};

bool pl_lacks_copy(pl_err e) { return e == &lacks_copy; }

pl_err pl_used_up(void)
{
    static const struct pl_site used_up = {PL_E_DENIED, 0, "vault", false};
    return &used_up;
}

struct pl_judged pl_judge(pl_err e, enum pl_api_cause cause, bool is_successor)
{
    /* A member that a creation has passed over is like one that is away: a hold stops it from the
     * moment of its activation, and it takes changes after its repair. */
    if (e != PL_OK && cause == PL_API_CAUSE_PREPARED)
        e = PL_FAIL_FOR_NOW(STATE);
    if (pl_err_code(e) == PL_E_DENIED && cause == PL_API_CAUSE_ABSENT)
        e = &lacks_copy;
    return (struct pl_judged){standing_of(e, is_successor), e};
}

/* ---- A round --------------------------------------------------------------------------------- */

static bool has_failed_up_to(const struct pl_judged *a, enum pl_standing last)
{
    return a->standing != PL_STANDING_ACCEPTED && a->standing <= last;
}

static size_t count_alike(const struct pl_standings *t, const struct pl_judged *a)
{
    size_t alike = 0;
    for (const struct pl_judged *b = t->answer; b < t->answer + t->n; b++)
        alike += b->standing == a->standing && pl_err_code(b->error) == pl_err_code(a->error);
    return alike;
}

/* The code breaks ties, so that the order of the answers never matters. */
static uint64_t rank_of(const struct pl_standings *t, const struct pl_judged *a, bool by_hope)
{
    const uint64_t alike = count_alike(t, a), standing = a->standing;
    const uint64_t explains = a->standing != PL_STANDING_ABSENT;
    /* A vault that is locked for good must not hide that the others are restarting. */
    const bool lasts = a->standing == PL_STANDING_NOT_READY && !pl_err_may_pass(a->error);
    const uint64_t hope = lasts ? 2 * PL_STANDING_DOUBTFUL - 1 : 2 * standing;
    const uint64_t first = by_hope ? hope << 8 | alike : explains << 16 | alike << 8 | standing;
    return first << 32 | pl_err_code(a->error);
}

/* Of the failures up to this standing, the most hopeful or else the most common one. */
static size_t choose(const struct pl_standings *t, enum pl_standing last, bool by_hope)
{
    size_t best = t->n;
    for (size_t i = 0; i < t->n; i++)
        if (has_failed_up_to(&t->answer[i], last) &&
            (best == t->n ||
             rank_of(t, &t->answer[i], by_hope) > rank_of(t, &t->answer[best], by_hope)))
            best = i;
    return best;
}

/* The answer that refuses the round if the standings up to `last` are final; otherwise t->n. */
static size_t find_refusal(const struct pl_standings *t, size_t needed, enum pl_standing last)
{
    size_t failed = 0, absent = 0;
    bool is_undecided = false;
    for (const struct pl_judged *a = t->answer; a < t->answer + t->n; a++) {
        failed += has_failed_up_to(a, last);
        absent += a->standing == PL_STANDING_ABSENT;
        is_undecided |= a->standing == PL_STANDING_ACCEPTED || a->standing == PL_STANDING_AWAITED;
    }
    const size_t at = choose(t, last, false);
    const bool is_hopeless = t->n - failed < needed;
    if (at == t->n || !t->of_team)
        return is_hopeless ? at : t->n;
    if (failed == absent) /* they say nothing about the request */
        return is_hopeless && (absent > 1 || absent == t->n) ? at : t->n;
    const bool is_confirmed = count_alike(t, &t->answer[at]) > 1 || t->n - absent == 1;
    return is_confirmed && (is_hopeless || !is_undecided) ? at : t->n;
}

struct pl_round_verdict pl_verdict_of(const struct pl_standings *t, size_t needed)
{
    size_t accepted = 0;
    for (const struct pl_judged *a = t->answer; a < t->answer + t->n; a++)
        accepted += a->standing == PL_STANDING_ACCEPTED;
    if (accepted >= needed)
        return (struct pl_round_verdict){PL_VERDICT_DONE, t->n, PL_OK};
    size_t at = find_refusal(t, needed, PL_STANDING_REFUSED);
    if (at < t->n)
        return (struct pl_round_verdict){PL_VERDICT_REFUSED, at, t->answer[at].error};
    const bool is_doubtful = find_refusal(t, needed, PL_STANDING_DOUBTFUL) < t->n;
    at = choose(t, is_doubtful ? PL_STANDING_DOUBTFUL : PL_STANDING_NOT_READY, true);
    const pl_err e = at < t->n ? t->answer[at].error : PL_OK;
    const bool passes = t->of_team && !is_doubtful && !pl_err_is_outage(e);
    return (struct pl_round_verdict){PL_VERDICT_OPEN, at, passes ? pl_for_now(e) : e};
}

pl_err pl_verdict_fail(struct pl_round_verdict v, const struct pl_hsm_result *answer)
{
    return pl_failure_set(v.error, pl_hsm_result_detail(answer), answer->diagnosis);
}

/* ---- Reports --------------------------------------------------------------------------------- */

struct pl_round_verdict pl_report_verdict(const struct pl_report *report, size_t needed,
                                          bool of_team)
{
    struct pl_standings t = {.of_team = of_team};
    for (const struct pl_report_vault *v = report->vault; v < report->vault + report->vaults; v++)
        pl_standings_add(&t, pl_judge(v->why ? v->why : PL_OK, 0, false));
    return pl_verdict_of(&t, needed);
}

pl_err pl_report_cause(pl_err e, const struct pl_report *report, size_t needed, bool of_team)
{
    if (!pl_err_is_about(e, PL_TOPIC_SUMMARY))
        return e;
    const pl_err cause = pl_report_verdict(report, needed, of_team).error;
    return cause == PL_OK ? PL_FAIL(DENIED) : cause;
}

/* ---- For programs ---------------------------------------------------------------------------- */

bool pl_failure_is_absence(pl_err why) { return pl_is_away(pl_standing_of(why)); }

/* The client itself detects some conflicts in what a vault answered; those have no request id. */
bool pl_row_is_refusal(const struct pl_report_vault *row)
{
    const enum pl_code code = pl_err_code(row->why ? row->why : PL_OK);
    const bool conflict = pl_code_class(code) == PL_C_CONFLICT && code != PL_E_NET_CANCELLED;
    return code != PL_E_OK && (row->request_id[0] || conflict) && !pl_code_retry(code) &&
           !pl_err_may_pass(row->why) && pl_code_http(code) < 500;
}

bool pl_report_is_refused(const struct pl_report *report, size_t needed,
                          const struct pl_anchor *anchor)
{
    struct pl_standings t = {.of_team = anchor && anchor->team};
    for (const struct pl_report_vault *v = report->vault; v < report->vault + report->vaults; v++) {
        const pl_err e = v->why ? v->why : PL_OK;
        pl_standings_add(&t, (struct pl_judged){pl_row_is_refusal(v) ? PL_STANDING_REFUSED
                                                : e != PL_OK         ? PL_STANDING_SILENT
                                                                     : PL_STANDING_ACCEPTED,
                                                e});
    }
    return pl_verdict_of(&t, needed).kind == PL_VERDICT_REFUSED;
}
