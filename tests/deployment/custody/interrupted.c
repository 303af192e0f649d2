/* The `pleiad` command, with a fault at the rounds of requests whose path or body contains $AT.
 * $FAULT says which:
 *
 *   stop     The process stops before the first such round, until it gets SIGCONT. The file
 *            `next-vault` then has the id of the round's first vault.
 *   die      It ends there at once, and keeps its lease.
 *   cut N    The first such round reaches only N vaults. It then fails, as do all later ones.
 *   lose T   In every such round, the answers that contain the text T are lost.
 *   slow     In the first three such rounds, all vaults act, but none confirms that in time.
 *   slow 1   The same, but the answer of the first vault is lost.
 *   CODE     In the first such round, one vault acts, but its answer is this error. */
#include "client/hsm/round.h"
#include "platform/platform.h"

#include <signal.h>
#include <stdatomic.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

// NOLINTBEGIN(bugprone-reserved-identifier,cert-dcl37-c,cert-dcl51-cpp): the linker's names
pl_err __real_pl_round_run(struct pl_round *r, struct pl_hsm *hsm);
pl_err __wrap_pl_round_run(struct pl_round *r, struct pl_hsm *hsm);
// NOLINTEND(bugprone-reserved-identifier,cert-dcl37-c,cert-dcl51-cpp)

static bool contains(struct pl_span text, const char *part)
{
    return text.n && memmem(text.p, text.n, part, strlen(part));
}

static bool matches(const struct pl_round *r, const char *at)
{
    return at && r->vaults &&
           ((r->path && strstr(r->path, at)) ||
            contains(r->each ? r->each[__builtin_ctzll(r->vaults)].body : r->body, at));
}

static pl_err cut(struct pl_round *r, struct pl_hsm *hsm, long reached)
{
    while (__builtin_popcountll(r->vaults) > reached)
        r->vaults &= r->vaults - 1;
    r->need = 0;
    PL_TRY(r->vaults ? __real_pl_round_run(r, hsm) : PL_OK);
    return PL_FAIL(NO_MEMORY);
}

static pl_err replace_answer(struct pl_round *r, struct pl_hsm *hsm, const char *code)
{
    struct pl_hsm_result **answer = &r->answer[__builtin_ctzll(r->vaults)];
    PL_TRY(__real_pl_round_run(r, hsm));
    pl_hsm_result_free(*answer);
    *answer = pl_result_failed(strcmp(code, "WITNESSES_AWAY") == 0 ? PL_FAIL(WITNESSES_AWAY)
                                                                   : PL_FAIL(OUTCOME_UNKNOWN),
                               "");
    return PL_OK;
}

static pl_err lose_answers(struct pl_round *r, struct pl_hsm *hsm, const char *text)
{
    PL_TRY(__real_pl_round_run(r, hsm));
    for (uint64_t left = r->vaults; left; left &= left - 1) {
        struct pl_hsm_result **answer = &r->answer[__builtin_ctzll(left)];
        if (!*answer || !contains(pl_span((*answer)->bytes, (*answer)->n), text))
            continue;
        pl_hsm_result_free(*answer);
        *answer = pl_result_failed(PL_FAIL(NET_CONNECT), "");
    }
    return PL_OK;
}

static pl_err withhold_answers(struct pl_round *r, struct pl_hsm *hsm, bool loses_first)
{
    static atomic_uint rounds;
    PL_TRY(__real_pl_round_run(r, hsm));
    for (uint64_t left = rounds++ < 3 ? r->vaults : 0; left; left &= left - 1) {
        struct pl_hsm_result **answer = &r->answer[__builtin_ctzll(left)];
        pl_hsm_result_free(*answer);
        *answer = pl_result_failed(
            loses_first && left == r->vaults ? PL_FAIL(NET_CONNECT) : PL_FAIL(OUTCOME_UNKNOWN), "");
    }
    return PL_OK;
}

static pl_err stop_before(const struct pl_round *r)
{
    const struct pl_span id = PL_ARR(r->replica[__builtin_ctzll(r->vaults)].place.vault_id);
    PL_TRY(pl_file_write("next-vault", id, 0600, PL_FILE_REPLACE));
    (void)raise(SIGSTOP);
    return PL_OK;
}

pl_err __wrap_pl_round_run(struct pl_round *r, struct pl_hsm *hsm)
{
    static atomic_bool happened;
    const char *fault = getenv("FAULT");
    if (!fault || !matches(r, getenv("AT")))
        return __real_pl_round_run(r, hsm);
    const bool first = !atomic_exchange(&happened, true);
    if (strncmp(fault, "cut ", 4) == 0)
        return cut(r, hsm, first ? strtol(fault + 4, NULL, 10) : 0);
    if (strncmp(fault, "lose ", 5) == 0)
        return lose_answers(r, hsm, fault + 5);
    if (strncmp(fault, "slow", 4) == 0)
        return withhold_answers(r, hsm, strcmp(fault, "slow 1") == 0);
    if (strcmp(fault, "die") == 0)
        _exit(9);
    if (first && strcmp(fault, "stop") != 0)
        return replace_answer(r, hsm, fault);
    if (first)
        PL_TRY(stop_before(r));
    return __real_pl_round_run(r, hsm);
}
