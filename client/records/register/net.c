/* The register of a pl_hsm: the vaults of its roster, reached by rounds. */
#include "client/hsm/attempts.h"
#include "client/hsm/round.h"
#include "client/hsm/silence.h"
#include "client/records/kinds/application.h"
#include "client/records/register/refuted.h"
#include "client/records/register/pins.h"
#include "client/store/stored.h"
#include "client/vault_list/team.h"
#include "policy/team/closing.h"

#include <poll.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

enum { PAUSE_MS = 10, THREADS = 63 };

/* A wrong hint only costs a round trip, so all teams of a process share them. */
static _Atomic uint64_t round_hints[PL_ROUND_HINTS];
static struct pl_quorum_hint read_hint;

static enum pl_patience hear(void *arg, size_t vault, struct pl_hsm_result *answer)
{
    struct pl_asked *x = arg;
    x->answer[vault] = answer;
    return x->heard(x, vault);
}

/* Waits for every vault, as accepting a loss requires. */
static pl_err ask_despite_loss(struct pl_asked *x, struct pl_round r, struct pl_hsm *hsm)
{
    char path[64];
    (void)snprintf(path, sizeof(path), "%s" PL_DESPITE_LOSS, r.path);
    r.path = path;
    const pl_err e = pl_round_run(&r, hsm);
    for (size_t i = 0; i < PL_VAULTS_MAX; i++) {
        x->answer[i] = r.answer[i];
        if (x->answer[i] && x->heard)
            (void)x->heard(x, i);
    }
    return e;
}

struct pl_place pl_register_place(const struct pl_register *reg, size_t vault)
{
    const struct pl_hsm *hsm = reg->arg;
    const struct pl_place listed =
        pl_roster_place(&pl_anchor_roster(reg->anchor)->m.vaults.v[vault]);
    return pl_newest_place(listed, hsm->given_place, hsm->given_places);
}

static const char *path_of(const struct pl_asked *x)
{
    static const char *const paths[] = {[PL_REGISTER_READ] = "/v1/team/records/read",
                                        [PL_REGISTER_LIST] = "/v1/team/records/list",
                                        [PL_REGISTER_PREPARE] = "/v1/team/records/prepare",
                                        [PL_REGISTER_ACCEPT] = "/v1/team/records/accept",
                                        [PL_REGISTER_DROP] = "/v1/team/records/drop"};
    if (!x->batch)
        return paths[x->op];
    return x->op == PL_REGISTER_PREPARE ? "/v1/team/records/prepare/batch"
                                        : "/v1/team/records/accept/batch";
}

static pl_err exchange(const struct pl_register *reg, struct pl_asked *x)
{
    struct pl_hsm *hsm = reg->arg;
    struct pl_replica *vault PL_CLEANUP(pl_heap_cleanup) = calloc(reg->n + 1, sizeof(*vault));
    struct pl_round_request each[PL_VAULTS_MAX];
    PL_REQUIRE(vault, NO_MEMORY);
    for (size_t i = 0; i < reg->n; i++) {
        vault[i].place = pl_register_place(reg, i);
        each[i] = (struct pl_round_request){.body = pl_wr_span(&x->body[i])};
    }
    const bool despite_loss =
        reg->by.awaiting && reg->by.admin && !reg->waits_for_restore && !hsm->waits_for_restore;
    struct pl_quorum_hint *hint = x->op == PL_REGISTER_READ && x->skips_down ? &read_hint : NULL;
    if (x->heard && !despite_loss)
        return pl_quorum_round_run(&(struct pl_quorum_round){.replica = vault,
                                                             .vaults = x->vaults,
                                                             .path = path_of(x),
                                                             .body = x->body,
                                                             .deadline_ms = reg->deadline_ms,
                                                             .skips_down = x->skips_down,
                                                             .fewest = reg->n / 2 + 1,
                                                             .hint = hint,
                                                             .meanwhile = x->meanwhile,
                                                             .heard = hear,
                                                             .arg = x},
                                   hsm);
    struct pl_round round = {.replica = vault,
                             .vaults = x->vaults,
                             .method = "POST",
                             .path = path_of(x),
                             .each = each,
                             .deadline_ms = reg->deadline_ms,
                             .repeatable = true,
                             .meanwhile = x->meanwhile};
    if (despite_loss)
        return ask_despite_loss(x, round, hsm);
    const pl_err e = pl_round_run(&round, hsm);
    memcpy((void *)x->answer, (void *)round.answer, sizeof(x->answer));
    return e;
}

/* Two writers that pause for different times stop outbidding each other. */
static void pause_randomly(const struct pl_register *reg, unsigned attempt)
{
    uint16_t chance = 0;
    (void)reg;
    (void)!pl_entropy(&chance, sizeof(chance));
    poll(NULL, 0, chance % (PAUSE_MS << attempt));
}

static pl_err verify(const struct pl_register *reg, const char *name, struct pl_span descriptor)
{
    const struct pl_recover_order order = {.descriptor = descriptor.p,
                                           .descriptor_bytes = descriptor.n,
                                           .anchor = reg->anchor,
                                           .name = name};
    return pl_hsm_unlock(reg->arg, pl_descriptor_check(pl_hsm_lock(reg->arg), &order));
}

struct pl_entry_verdicts pl_register_judge_entries(const struct pl_register *reg,
                                                   struct pl_span descriptor)
{
    const struct pl_recover_order order = {.descriptor = descriptor.p,
                                           .descriptor_bytes = descriptor.n,
                                           .anchor = reg->anchor,
                                           .deadline_ms = reg->deadline_ms};
    struct pl_entry_verdicts said;
    pl_hsm_unlock(reg->arg, pl_descriptor_judge_entries(&said, pl_hsm_lock(reg->arg), &order));
    return said;
}

bool pl_register_exists(const struct pl_hsm *hsm)
{
    const struct pl_anchor *anchor = hsm->anchor;
    return anchor && anchor->team && anchor->has_instance;
}

pl_err pl_register_open(struct pl_register *reg, struct pl_hsm *hsm, unsigned deadline_ms)
{
    const struct pl_anchor *anchor = hsm->anchor;
    const struct pl_roster *roster = pl_anchor_roster(anchor);
    *reg = (struct pl_register){.crypto = reg->crypto,
                                .accept_loss = reg->accept_loss,
                                .waits_for_restore = reg->waits_for_restore,
                                .exchange = exchange,
                                .pause = pause_randomly,
                                .verify = verify,
                                .recover = pl_register_try_again,
                                .hints = round_hints,
                                .recent = hsm->records,
                                .threads = hsm->borrowed ? 0 : THREADS,
                                .arg = hsm,
                                .anchor = anchor,
                                .deadline_ms = deadline_ms ? deadline_ms : pl_round_ms(hsm, 0)};
    PL_TRY(reg->crypto ? PL_OK : pl_crypto_new(&reg->crypto));
    if (!roster || !roster->m.vaults.n)
        return pl_hsm_explain(PL_FAIL(RECORD_FEW),
                              "the team has no vaults yet; add them with `pleiad team found`, "
                              "or try it out with `pleiad dev up`");
    memcpy(reg->team, roster->team, sizeof(reg->team));
    memcpy(reg->instance, anchor->id, sizeof(reg->instance));
    for (; reg->n < roster->m.vaults.n; reg->n++)
        memcpy(reg->vault_id[reg->n], roster->m.vaults.v[reg->n].vault_id, PL_ID_BYTES);
    PL_TRY(pl_register_caller(&reg->by, reg->crypto, roster, pl_anchor_member(anchor, hsm->app)));
    pl_chain_fence(&reg->by.serial, reg->by.roster, &anchor->list->chain);
    reg->as = pl_acting_now();
    return reg->as ? pl_register_act_as(&reg->by, reg->crypto, reg->as->application) : PL_OK;
}

bool pl_register_try_again(struct pl_register *reg, struct pl_cell *cell,
                           struct pl_attempts *attempts, pl_err *why)
{
    struct pl_hsm *hsm = reg->arg;
    const enum pl_code code = pl_err_code(*why);
    if (*why == PL_OK || code == PL_E_DESCRIPTOR_BUSY || code == PL_E_RECORD_OUTCOME ||
        (code == PL_E_RESTORE_AWAITED && reg->by.awaiting && reg->anchor == hsm->anchor))
        return false;
    if (reg->anchor == hsm->anchor && !pl_try_again(attempts, hsm, why))
        return false;
    if (reg->anchor == hsm->anchor)
        return true;
    *why = pl_register_open(reg, hsm, reg->deadline_ms);
    memset(cell->promised, 0, sizeof(cell->promised));
    cell->round = cell->sent = 0;
    return *why == PL_OK;
}

bool pl_register_reopen(struct pl_register *reg, struct pl_cell *cell, pl_err why)
{
    struct pl_attempts attempts PL_CLEANUP(pl_attempts_end);
    pl_attempts_begin(&attempts, 0);
    attempts.never_waits = true;
    return pl_register_try_again(reg, cell, &attempts, &why);
}

/* With a `subject`, an answer that may be outdated counts as a failure. */
static pl_err read_until(struct pl_register *reg, struct pl_cell *cell, unsigned deadline_ms,
                         const char *subject)
{
    struct pl_attempts attempts PL_CLEANUP(pl_attempts_end);
    pl_err e;
    pl_attempts_begin(&attempts, deadline_ms);
    do {
        e = pl_register_read(reg, cell);
        if (e == PL_OK && subject && !cell->newest)
            e = pl_hsm_explain(PL_FAIL(RECORD_FEW), "too few vaults answer for %s", subject);
    } while (reg->recover && reg->recover(reg, cell, &attempts, &e));
    return e;
}

pl_err pl_register_read_until(struct pl_register *reg, struct pl_cell *cell, unsigned deadline_ms)
{
    return read_until(reg, cell, deadline_ms, NULL);
}

pl_err pl_register_read_newest(struct pl_register *reg, struct pl_cell *cell, const char *subject)
{
    return read_until(reg, cell, 0, subject);
}

/* A swap succeeds also if it finds `next`, so it takes effect once however often it is made. */
pl_err pl_register_swap_until(struct pl_register *reg, struct pl_cell *cell,
                              const struct pl_value *next, unsigned deadline_ms)
{
    struct pl_attempts attempts PL_CLEANUP(pl_attempts_end);
    uint8_t expected[PL_VALUE_ID];
    pl_err e;
    memcpy(expected, cell->value.id, sizeof(expected));
    pl_attempts_begin(&attempts, deadline_ms);
    cell->sent = 0;
    do {
        memcpy(cell->value.id, expected, sizeof(expected));
        e = pl_register_swap_again(reg, cell, next);
    } while (reg->recover && reg->recover(reg, cell, &attempts, &e));
    return e;
}

void pl_register_close(struct pl_register *reg)
{
    pl_crypto_free(reg->crypto);
    pl_wipe(reg, sizeof(*reg));
}
