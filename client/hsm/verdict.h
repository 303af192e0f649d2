/* What the vaults' answers to one request amount to. Both judgements are pure, and nothing else
 * reads an answer's code or cause to tell "no" from "not yet".
 *
 * A verdict only classifies a failure. Whether a vault has consented to anything is for the caller
 * to verify in that vault's own answer. */
#ifndef PL_CLIENT_HSM_VERDICT_H
#define PL_CLIENT_HSM_VERDICT_H

#include "client/base/common.h"
#include "private/verdict.h"

/* Of the standings of a failure, a later one gives another attempt the better chance. */
enum pl_standing {
    PL_STANDING_ACCEPTED,
    PL_STANDING_ABSENT,    /* it has succeeded a holder, and has no copy yet */
    PL_STANDING_FAULTY,    /* it has failed for good, perhaps after performing the request */
    PL_STANDING_REFUSED,   /* it has not performed the request, and would refuse it again */
    PL_STANDING_DOUBTFUL,  /* likewise, unless the roster or the key's members have just changed */
    PL_STANDING_UNKNOWN,   /* the request may have taken effect */
    PL_STANDING_SILENT,    /* it could not be reached */
    PL_STANDING_NOT_READY, /* it is prepared, locked or busy, or its clock is wrong */
    PL_STANDING_AWAITED,   /* it has not answered yet, or is about to be asked again */
    PL_STANDINGS
};

struct pl_judged {
    enum pl_standing standing;
    pl_err error; /* that may pass if the vault is not ready; PL_OK unless it has failed */
};

/* `cause` is 0 if the vault has named none. `is_successor`: it has taken a holder's place. */
struct pl_judged pl_judge(pl_err e, enum pl_api_cause cause, bool is_successor);

/* For an error that no longer has its cause. NULL, as in a report, is success. */
static inline enum pl_standing pl_standing_of(pl_err e)
{
    return pl_judge(e ? e : PL_OK, 0, false).standing;
}

static inline struct pl_judged pl_judge_result(const struct pl_hsm_result *r, bool is_successor)
{
    return pl_judge(r->error, r->diagnosis.cause, is_successor);
}

/* Whether pl_judge() has made this error of an answer that the vault has no such key, or none that
 * the caller may know of. */
bool pl_lacks_copy(pl_err e);
/* The DENIED of a vault that has no room in a quota. Another replica may still have some. */
pl_err pl_used_up(void);

/* Whether the vault has given no verdict on the request, but may do so later. */
static inline bool pl_is_away(enum pl_standing s) { return s >= PL_STANDING_UNKNOWN; }

/* Whether the vault has answered, and has certainly not performed the request. */
static inline bool pl_has_declined(enum pl_standing s)
{
    return s == PL_STANDING_ABSENT || s == PL_STANDING_REFUSED || s == PL_STANDING_DOUBTFUL;
}

/* The answers of one round. Zero it, and set `of_team`. */
struct pl_standings {
    bool of_team;
    size_t n;
    struct pl_judged answer[PL_VAULTS_MAX];
};

static inline void pl_standings_add(struct pl_standings *t, struct pl_judged answer)
{
    PL_ASSERT(t->n < PL_VAULTS_MAX);
    t->answer[t->n++] = answer;
}

struct pl_round_verdict {
    enum { PL_VERDICT_DONE, PL_VERDICT_REFUSED, PL_VERDICT_OPEN } kind;
    size_t at;    /* the answer to report; the number of answers if none has failed */
    pl_err error; /* its error, whose outlook says whether to try again; PL_OK if none has failed */
};

/* A round is done once `needed` vaults have accepted.
 *
 * A sole owner's round is refused once too few vaults remain. A team's is refused only if two
 * vaults have failed alike, or if its only vault has, since one of two is honest. That suffices
 * unless other answers are awaited, or some vault has accepted and enough others still may.
 *
 * Any other round is open, and its error may pass. A doubtful error stays doubtful where it would
 * refuse the round, so that pl_try_again() makes it final after reading the roster again. */
struct pl_round_verdict pl_verdict_of(const struct pl_standings *t, size_t needed);

/* Returns the verdict's error, which becomes the thread's failure with the words of its answer. */
pl_err pl_verdict_fail(struct pl_round_verdict v, const struct pl_hsm_result *answer);

/* A row of a report has no cause, so whoever writes it stores pl_judged.error there. */
struct pl_round_verdict pl_report_verdict(const struct pl_report *report, size_t needed,
                                          bool of_team);
/* The error by which to judge a call that has failed with `e`. If that is a summary, this is the
 * error of the report's verdict. */
pl_err pl_report_cause(pl_err e, const struct pl_report *report, size_t needed, bool of_team);

#endif
