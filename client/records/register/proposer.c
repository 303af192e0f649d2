/* What the proposers of plain and guarded records share: choosing a round, and saying why too few
 * vaults have answered. */
#include "base/message.h"
#include "client/records/register/mark.h"
#include "client/vault_list/team.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

/* No honest writer reaches FAIR_ROUND under one roster. A higher promise is outbid only if a
 * majority cannot be had otherwise. */
enum { FAIR_ATTEMPTS = 3, FAIR_ROUND = 1 << 30 };

struct pl_cell pl_cell_named(const char *name)
{
    struct pl_cell cell = {0};
    (void)snprintf(cell.name, sizeof(cell.name), "%s", name);
    return cell;
}

struct pl_cell pl_cell_from_listing(const struct pl_register *reg, const struct pl_listed *listed)
{
    struct pl_cell cell = pl_cell_named(listed->name);
    for (size_t i = 0; listed->promised < PL_ROUND_DROPPED && i < reg->n; i++)
        cell.promised[i] = listed->promised;
    return cell;
}

/* ---- Rounds ---------------------------------------------------------------------------------- */

uint64_t pl_hint_recall(const struct pl_register *reg, size_t hint)
{
    const uint64_t seen = reg->hints ? reg->hints[hint] : 0;
    return seen >> 32 == reg->by.serial ? seen & UINT32_MAX : 0;
}

/* Records share hints, so a very high promise would keep others from being dropped. */
void pl_hint_remember(const struct pl_register *reg, size_t hint, uint64_t round)
{
    if (reg->hints && round > pl_hint_recall(reg, hint) && round < PL_ROUND_DROPPED / 2)
        reg->hints[hint] = reg->by.serial << 32 | round;
}

static int ascending(const void *a, const void *b)
{
    return (*(const uint64_t *)a > *(const uint64_t *)b) -
           (*(const uint64_t *)a < *(const uint64_t *)b);
}

uint64_t pl_register_next_round(const struct pl_register *reg, const struct pl_cell *cell,
                                unsigned attempt)
{
    uint64_t promised[PL_VAULTS_MAX], round = PL_ROUND_FIRST - 1;
    const size_t outbid = reg->n / 2 + 1 + (attempt > FAIR_ATTEMPTS ? attempt - FAIR_ATTEMPTS : 0);
    memcpy(promised, cell->promised, sizeof(promised));
    qsort(promised, reg->n, sizeof(*promised), ascending);
    for (size_t i = 0; i < reg->n && (i < outbid || promised[i] <= FAIR_ROUND); i++)
        round = promised[i] > round ? promised[i] : round;
    return round + 1;
}

/* ---- Too few answers ------------------------------------------------------------------------- */

/* The error has a single site, by which it is told from any other RECORD_ALTERED. */
static pl_err unreadable_mark(void) { return PL_FAIL(RECORD_ALTERED); }

pl_err pl_mark_result(pl_err opened)
{
    return pl_err_code(opened) == PL_E_RECORD_ALTERED ? unreadable_mark() : opened;
}

pl_err pl_marks_check_instance(const struct pl_register *reg,
                               const pl_err error[static PL_VAULTS_MAX], uint64_t answered)
{
    size_t unreadable = 0;
    for (size_t i = 0; i < reg->n; i++)
        unreadable += error[i] == unreadable_mark();
    if (answered || unreadable < (reg->n > 1 ? 2U : 1U))
        return PL_OK;
    return pl_hsm_explain(
        PL_FAIL(RECORD_ALTERED),
        "the instance id in this folder's team.json opens no vault's records, so that "
        "file is probably damaged; run `pleiad join` with a new invitation from another member");
}

pl_err pl_register_few(const struct pl_register *reg, const pl_err error[static PL_VAULTS_MAX],
                       const char *count)
{
    const struct pl_roster *roster = reg->anchor ? pl_anchor_roster(reg->anchor) : NULL;
    struct pl_outage outage = {0};
    char text[PL_MESSAGE_SIZE];
    for (size_t i = 0; i < reg->n; i++)
        if (pl_err_code(error[i]) == PL_E_RESTORE_AWAITED)
            return pl_hsm_explain(error[i], "%s", "");
    for (size_t i = 0; roster && i < reg->n; i++)
        pl_outage_add(&outage, roster->m.vaults.v[i].endpoint, pl_err_code(error[i]));
    if (pl_outage_detail(text, &outage))
        return pl_hsm_explain(PL_FAIL(RECORD_FEW), "%s", text);
    for (size_t i = 0; i < reg->n; i++) {
        const enum pl_code code = pl_err_code(error[i]);
        if (code != PL_E_OK && !pl_code_is_silence(code))
            return pl_hsm_explain(PL_FAIL(RECORD_FEW),
                                  "the team's record is unavailable: %s: vault %s: %s", count,
                                  pl_short_id_of(reg->vault_id[i]).text, pl_code_text(code));
    }
    return pl_hsm_explain(PL_FAIL(RECORD_FEW), "%s", count);
}

/* A refusal explains more than a vault that does not answer. */
pl_err pl_register_too_few(const struct pl_register *reg, const pl_err error[static PL_VAULTS_MAX],
                           uint64_t answered, const char *needed)
{
    char count[PL_DETAIL_SIZE];
    PL_TRY(pl_marks_check_instance(reg, error, answered));
    for (size_t i = 0; i < reg->n; i++) {
        const enum pl_class c = pl_err_class(error[i]);
        const struct pl_short_id id = pl_short_id_of(reg->vault_id[i]);
        if (pl_err_code(error[i]) == PL_E_RECORD_ALTERED)
            return pl_hsm_explain(PL_FAIL(RECORD_ALTERED), "vault %s", id.text);
        if (pl_err_code(error[i]) == PL_E_SUSPENDED)
            return pl_hsm_explain(PL_FAIL(DENIED), "%s", pl_error_text(error[i]));
        if (pl_err_code(error[i]) == PL_E_TEAM_CONSENT)
            return pl_hsm_explain(error[i], PL_NOT_OF_TEMPLATE);
        if (pl_err_code(error[i]) == PL_E_DENIED && !reg->by.member)
            return pl_hsm_explain(error[i], "this key is not a member of the team; ask an "
                                            "administrator to run `pleiad team add`");
        if (c == PL_C_DENIED || c == PL_C_LIMIT || pl_err_code(error[i]) == PL_E_RECORD_ROSTER)
            return pl_hsm_explain(error[i], "vault %s", id.text);
    }
    snprintf(count, sizeof(count), "%d of %zu answer, and it needs %s",
             __builtin_popcountll(answered), reg->n, needed);
    return pl_register_few(reg, error, count);
}

pl_err pl_register_no_majority(const struct pl_register *reg,
                               const pl_err error[static PL_VAULTS_MAX], uint64_t answered)
{
    return pl_register_too_few(
        reg, error, answered,
        pl_is_majority(answered, reg->n)
            ? "most of the vaults from before the last change, until `pleiad repair "
              "--all` has filled the new ones"
            : "a majority");
}
