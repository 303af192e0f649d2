/* The standing of an answer, and the verdict of every round of up to five vaults. */
#include "client/hsm/verdict.h"
#include "client/internal.h"
#include "test.h"

enum { VAULTS = 5, KINDS = 11 };

/* One answer of each standing, and a second refusal and failure with other codes. */
static struct pl_judged kind(size_t i)
{
    static const enum pl_code code[KINDS - 2] = {
        PL_E_DENIED,       PL_E_DENIED,     PL_E_STATE,       PL_E_VAULT_ANSWER,     PL_E_DECRYPT,
        PL_E_NOT_A_MEMBER, PL_E_NET_CLOSED, PL_E_NET_CONNECT, PL_E_WITNESSES_AWAITED};
    if (i >= KINDS - 2)
        return (struct pl_judged){i == KINDS - 1 ? PL_STANDING_AWAITED : PL_STANDING_ACCEPTED,
                                  PL_OK};
    return pl_judge(pl_told_err(code[i]), 0, i == 0);
}

static size_t count(const struct pl_standings *t, enum pl_standing standing, pl_err error)
{
    size_t n = 0;
    for (size_t i = 0; i < t->n; i++)
        n += t->answer[i].standing == standing && (!error || t->answer[i].error == error);
    return n;
}

/* Exchanges of neighbours generate every order, and each round is enumerated. */
static bool order_does_not_matter(const struct pl_standings *t, size_t needed,
                                  struct pl_round_verdict v)
{
    struct pl_standings other = *t;
    bool same = true;
    for (size_t i = 1; i < t->n; i++) {
        other.answer[i - 1] = t->answer[i];
        other.answer[i] = t->answer[i - 1];
        const struct pl_round_verdict w = pl_verdict_of(&other, needed);
        same &= w.kind == v.kind && w.error == v.error;
        other.answer[i - 1] = t->answer[i - 1];
        other.answer[i] = t->answer[i];
    }
    return same;
}

static bool team_keeps_its_rule(const struct pl_standings *t, struct pl_round_verdict v)
{
    const size_t holders = t->n - count(t, PL_STANDING_ABSENT, NULL);
    if (v.kind == PL_VERDICT_DONE || v.at == t->n)
        return v.error == PL_OK;
    const struct pl_judged *a = &t->answer[v.at];
    size_t alike = 0;
    for (size_t i = 0; i < t->n; i++)
        if (t->answer[i].error != PL_OK && !pl_is_away(t->answer[i].standing) &&
            count(t, t->answer[i].standing, t->answer[i].error) > alike)
            alike = count(t, t->answer[i].standing, t->answer[i].error);
    if (v.kind == PL_VERDICT_REFUSED)
        return v.error == a->error && a->standing <= PL_STANDING_REFUSED &&
               (count(t, a->standing, a->error) > 1 || holders <= 1);
    return pl_err_is_outage(v.error) ||
           (a->standing == PL_STANDING_DOUBTFUL && (alike > 1 || holders == 1));
}

static bool sole_owner_keeps_its_rule(const struct pl_standings *t, size_t needed,
                                      struct pl_round_verdict v)
{
    const size_t final = count(t, PL_STANDING_ABSENT, NULL) + count(t, PL_STANDING_FAULTY, NULL) +
                         count(t, PL_STANDING_REFUSED, NULL);
    return (v.kind == PL_VERDICT_REFUSED) == (t->n - final < needed) &&
           (v.at == t->n || v.error == t->answer[v.at].error);
}

static bool is_right(struct pl_standings *t, size_t needed, bool of_team)
{
    t->of_team = of_team;
    const struct pl_round_verdict v = pl_verdict_of(t, needed);
    return (v.kind == PL_VERDICT_DONE) == (count(t, PL_STANDING_ACCEPTED, NULL) >= needed) &&
           (of_team ? team_keeps_its_rule(t, v) : sole_owner_keeps_its_rule(t, needed, v)) &&
           order_does_not_matter(t, needed, v);
}

TEST(every_round_of_up_to_five_vaults)
{
    struct pl_judged kinds[KINDS];
    unsigned standings = 0;
    for (size_t i = 0; i < KINDS; i++) {
        kinds[i] = kind(i);
        standings |= 1U << kinds[i].standing;
    }
    CHECK(standings == (1U << PL_STANDINGS) - 1);
    for (size_t n = 1, rounds = KINDS; n <= VAULTS; n++, rounds *= KINDS) {
        struct pl_standings t = {.n = n};
        size_t wrong = 0;
        for (size_t round = 0; round < rounds; round++) {
            for (size_t i = 0, digits = round; i < n; i++, digits /= KINDS)
                t.answer[i] = kinds[digits % KINDS];
            for (size_t needed = 1; needed <= n; needed++)
                wrong += !is_right(&t, needed, true) || !is_right(&t, needed, false);
        }
        CHECK(wrong == 0);
    }
}

TEST(examples)
{
    const pl_err denied = pl_told_err(PL_E_DENIED), silent = PL_FAIL(NET_CONNECT);
    const pl_err starting = PL_FAIL(WITNESSES_AWAITED);
    const struct {
        pl_err answer[4];
        size_t needed;
        int kind;
        enum pl_code code;
    } rows[] = {
        {{denied, denied, silent}, 1, PL_VERDICT_REFUSED, PL_E_DENIED},
        {{denied, silent, silent}, 3, PL_VERDICT_OPEN, PL_E_NET_CONNECT},
        {{denied, PL_OK, PL_OK}, 3, PL_VERDICT_OPEN, PL_E_DENIED},
        {{denied, denied, PL_OK, silent}, 2, PL_VERDICT_OPEN, PL_E_NET_CONNECT},
        {{PL_FAIL(LOG_LOCKED), silent, silent}, 1, PL_VERDICT_OPEN, PL_E_NET_CONNECT},
        {{denied}, 1, PL_VERDICT_REFUSED, PL_E_DENIED},
        {{denied, silent, starting}, 1, PL_VERDICT_OPEN, PL_E_WITNESSES_AWAITED},
    };
    for (size_t i = 0; i < sizeof(rows) / sizeof(*rows); i++) {
        struct pl_standings t = {.of_team = true};
        for (size_t v = 0; v < 4 && rows[i].answer[v]; v++)
            pl_standings_add(&t, pl_judge(rows[i].answer[v], 0, false));
        const struct pl_round_verdict v = pl_verdict_of(&t, rows[i].needed);
        CHECK((int)v.kind == rows[i].kind && pl_err_code(v.error) == rows[i].code);
    }
}

TEST(a_prepared_member_is_away)
{
    const struct pl_judged a = pl_judge(pl_told_err(PL_E_DENIED), PL_API_CAUSE_PREPARED, false);
    CHECK(a.standing == PL_STANDING_NOT_READY && pl_standing_of(a.error) == a.standing);
    CHECK(pl_standing_of(pl_for_now(PL_FAIL(STATE))) == PL_STANDING_NOT_READY);
    CHECK(pl_standing_of(PL_FAIL(STATE)) == PL_STANDING_REFUSED);
}

TEST(an_absent_copy_is_known_without_its_cause)
{
    CHECK(pl_lacks_copy(pl_judge(pl_told_err(PL_E_DENIED), PL_API_CAUSE_ABSENT, false).error));
    CHECK(!pl_lacks_copy(pl_judge(pl_told_err(PL_E_DENIED), PL_API_CAUSE_HIDDEN, false).error));
}

TEST_MAIN()
