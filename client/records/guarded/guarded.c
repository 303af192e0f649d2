/* Reading and copying a guarded record. */
#include "client/records/guarded/internal.h"

#include <string.h>

enum { REREADS = 2, LONGEST_PAUSE = 5, COPIES = 4 };

void pl_guarded_pause(const struct pl_register *reg, unsigned attempt)
{
    if (attempt > 1)
        reg->pause(reg, attempt - 1 < LONGEST_PAUSE ? attempt - 1 : LONGEST_PAUSE);
}

/* The first attempt skips vaults that were down, so it is repeated with them at once. */
bool pl_guarded_recovers(struct pl_register *reg, struct pl_cell *cell, pl_err *e,
                         struct pl_failures *failures)
{
    const uint64_t serial = reg->by.serial;
    if (failures->n++ == 0 && pl_err_code(*e) == PL_E_RECORD_FEW)
        return true;
    if (!reg->recover || !reg->recover(reg, cell, &failures->attempts, e))
        return false;
    if (reg->by.serial != serial)
        cell->dropped = 0;
    return true;
}

void pl_failures_end(struct pl_failures *failures) { pl_attempts_end(&failures->attempts); }

/* ---- Copying --------------------------------------------------------------------------------- */

/* `digest` names the body that is expected, and afterwards the one that was found. */
static pl_err copy_once(bool *out_done, struct pl_proposal *p, enum pl_copy_goal goal,
                        uint8_t digest[static 32])
{
    const struct pl_value *now = &p->cell->value;
    uint8_t expected[32];
    memcpy(expected, digest, sizeof(expected));
    PL_TRY(pl_proposal_prepare(p));
    *out_done = p->round && (!*now->policy || (goal == PL_COPY_COMMIT && p->cell->committed));
    if (!p->round || *out_done)
        return PL_OK;
    PL_TRY(pl_sha256_one(p->reg->crypto, digest, now->body));
    if (memcmp(expected, digest, sizeof(expected)) != 0)
        return PL_OK;
    PL_TRY(pl_proposal_accept(p, now));
    *out_done = p->round && pl_sets_are_current(p->reg, now->sets);
    return PL_OK;
}

pl_err pl_guarded_copy_until(const struct pl_register *reg, struct pl_cell *cell,
                             enum pl_copy_goal goal, const uint8_t *digest)
{
    uint8_t body[32];
    if (digest)
        memcpy(body, digest, sizeof(body));
    else
        PL_TRY(pl_sha256_one(reg->crypto, body, cell->value.body));
    for (unsigned attempt = 0; attempt < PL_EDIT_ATTEMPTS; attempt++) {
        struct pl_proposal p PL_CLEANUP(pl_proposal_free) = {.reg = reg,
                                                             .cell = cell,
                                                             .attempt = attempt,
                                                             .thorough = goal == PL_COPY_EVERYWHERE,
                                                             .copies = body};
        bool done;
        pl_guarded_pause(reg, attempt);
        PL_TRY(copy_once(&done, &p, goal, body));
        /* A vault with a higher promise would otherwise stay without the value. */
        if (done && (!p.thorough || !*cell->value.policy || !cell->lacking || attempt >= COPIES))
            return PL_OK;
    }
    return pl_hsm_explain(PL_FAIL(RECORD_FEW), "other writers were always in the way");
}

pl_err pl_guarded_copy(const struct pl_register *reg, struct pl_cell *cell)
{
    return pl_guarded_copy_until(reg, cell, PL_COPY_EVERYWHERE, NULL);
}

/* ---- Reading --------------------------------------------------------------------------------- */

/* The writer of an uncommitted value is usually about to finish, and a copy would get in its way.
 * An absence is final once a prepare has found no value. */
static pl_err read_committed(struct pl_proposal *p)
{
    struct pl_cell *cell = p->cell;
    for (unsigned i = 0; i <= REREADS; i++) {
        pl_guarded_pause(p->reg, i);
        PL_TRY(pl_proposal_read(p));
        if (cell->committed || (*cell->value.name && !*cell->value.policy))
            return PL_OK;
    }
    PL_TRY(pl_guarded_copy_until(p->reg, cell, PL_COPY_COMMIT, NULL));
    cell->committed |= !*cell->value.name;
    return PL_OK;
}

pl_err pl_guarded_read(struct pl_register *reg, struct pl_cell *cell,
                       const struct pl_meanwhile *meanwhile)
{
    struct pl_proposal p = {.reg = reg, .cell = cell};
    struct pl_failures failures PL_CLEANUP(pl_failures_end) = {0};
    pl_attempts_begin(&failures.attempts, 0);
    if (meanwhile)
        p.meanwhile = *meanwhile;
    for (;; p.attempt++) {
        pl_err e = read_committed(&p);
        if (e == PL_OK || !pl_guarded_recovers(reg, cell, &e, &failures))
            return e;
    }
}
