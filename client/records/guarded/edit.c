/* Editing a guarded record so that the edit takes effect at most once.
 *
 * An accept that fails may still have reached a vault, from which any later proposer can adopt it.
 * Each attempt therefore has an id, and each value lists the ids of the changes that led to it. An
 * attempt that is not among them is ruled out by committing any value under a higher ballot. */
#include "client/records/guarded/internal.h"
#include "client/records/kinds/kv_label.h"

#include <stdio.h>
#include <string.h>

struct editor {
    struct pl_edit *edit;
    unsigned applied;                           /* calls of edit->apply */
    uint8_t id[PL_EDIT_ATTEMPTS][PL_CHANGE_ID]; /* one for each of those */
    struct pl_ballot first, last; /* of the attempts that a vault may have; zero: there is none */
    uint64_t count;               /* the lowest count of changes among them */
    bool done;
    struct pl_failure result; /* once it is done; its error may be PL_OK */
};

/* A record that was dropped before this prepare has left a lower promise with the mark. */
static struct pl_changes changes_before(const struct pl_proposal *p)
{
    const uint64_t dropped = p->cell->dropped < p->round ? p->cell->dropped : p->round - 1;
    return *p->cell->value.policy ? pl_changes_of(&p->cell->value)
                                  : (struct pl_changes){.dropped = {p->reg->by.serial, dropped}};
}

static bool find_attempt(struct editor *ed, const struct pl_value *now)
{
    for (unsigned i = 0; i < ed->applied; i++)
        if (pl_value_follows(now, ed->id[i])) {
            ed->edit->effective = i;
            return true;
        }
    return false;
}

static bool may_be_forgotten(const struct editor *ed, const struct pl_changes *c)
{
    return ed->first.serial && (c->count >= ed->count + PL_CHANGES_KEPT ||
                                pl_ballot_compare(c->dropped, ed->first) >= 0);
}

static void describe_locks(struct pl_value *next, const struct pl_edit *edit,
                           const struct pl_register *reg)
{
    if (!next->removed) {
        next->passes = edit->passes;
        next->locks = edit->has_unlocked ? PL_LOCKS_MIXED : PL_LOCKS_ALL;
    }
    if (!next->passes.n && !pl_guarded_takes_locks(reg))
        next->locks = PL_LOCKS_NONE;
}

static pl_err store(struct editor *ed, struct pl_proposal *p, struct pl_span payload,
                    const uint8_t id[static PL_CHANGE_ID])
{
    struct pl_wr body PL_CLEANUP(pl_wr_free) = {0};
    struct pl_value next = {.removed = !payload.n, .payload = payload};
    struct pl_changes c = changes_before(p);
    uint8_t ids[PL_CHANGES_KEPT * PL_CHANGE_ID];
    const size_t kept = c.ids.n < sizeof(ids) ? c.ids.n : sizeof(ids) - PL_CHANGE_ID;
    memcpy(ids, id, PL_CHANGE_ID);
    if (kept)
        memcpy(ids + PL_CHANGE_ID, c.ids.p, kept);
    c.ids = pl_span(ids, PL_CHANGE_ID + kept);
    c.count++;
    memcpy(next.name, p->cell->name, sizeof(next.name));
    snprintf(next.policy, sizeof(next.policy), "%s", p->writer->name);
    describe_locks(&next, ed->edit, p->reg);
    PL_TRY(pl_guarded_seal(&body, p->reg, &next, &c));
    next.body = pl_wr_span(&body);
    /* If only some vaults refused it for want of room, the outcome would be unknown. */
    const size_t had = p->cell->value.body.n;
    PL_REQUIRE(body.n <= had || body.n - had + PL_SHOWN_BYTES <= p->room_bytes, SECRETS_FULL);
    PL_TRY(pl_proposal_accept(p, &next));
    ed->done = p->round != 0;
    return PL_OK;
}

static pl_err propose(struct editor *ed, struct pl_proposal *p, struct pl_span payload)
{
    const struct pl_ballot ballot = {p->reg->by.serial, p->round};
    const uint64_t count = changes_before(p).count + 1;
    const pl_err e = store(ed, p, payload, ed->id[ed->edit->effective]);
    if (!p->stored)
        return e;
    ed->count = ed->first.serial && ed->count < count ? ed->count : count;
    ed->first = ed->first.serial ? ed->first : ballot;
    ed->last = ballot;
    return e;
}

/* Commits a value that this writer cannot store by its own right. The next attempt goes on. */
static pl_err rewrite_foreign(const struct pl_proposal *p)
{
    return *p->cell->value.policy ? pl_guarded_copy_until(p->reg, p->cell, PL_COPY_REWRITE, NULL)
                                  : pl_register_swap(p->reg, p->cell, NULL);
}

/* Ends the edit without a further change, once the value is committed and no attempt can displace
 * it. An absence has no ballot, so a removal takes its place. */
static pl_err settle(struct editor *ed, struct pl_proposal *p)
{
    const struct pl_value *now = &p->cell->value;
    if (!*now->name) {
        ed->done = !ed->first.serial;
        uint8_t id[PL_CHANGE_ID];
        PL_TRY(pl_entropy(id, sizeof(id)));
        return ed->done ? PL_OK : store(ed, p, (struct pl_span){0}, id);
    }
    const bool is_foreign = strcmp(now->policy, p->writer->name) != 0;
    ed->done = p->cell->committed && pl_ballot_compare(now->ballot, ed->last) >= 0 &&
               (is_foreign || pl_is_write_quorum(p->cell->holders, p->reg->n));
    if (ed->done)
        return PL_OK;
    if (is_foreign)
        return rewrite_foreign(p);
    PL_TRY(pl_proposal_accept(p, now));
    ed->done = p->round != 0;
    return PL_OK;
}

static pl_err apply(struct pl_wr *out, struct editor *ed, const struct pl_value *now)
{
    struct pl_edit *edit = ed->edit;
    if (!now->removed && *now->policy && strcmp(now->policy, edit->writer.name) != 0)
        return pl_hsm_explain(PL_FAIL(RECORD_WRITER), "the secret has the policy %s, and not %s",
                              now->policy, edit->writer.name);
    edit->effective = ed->applied++;
    PL_TRY(edit->apply(edit->arg, out, now, edit->effective));
    PL_REQUIRE(pl_wr_end(out) == PL_OK, RECORD_SIZE);
    return PL_OK;
}

static pl_err make_label(struct pl_proposal *p, const char *path)
{
    return p->cell->upgraded && path && *path
               ? pl_kv_label_seal(&p->label, p->reg, p->cell->name, path)
               : PL_OK;
}

static pl_err attempt_edit(struct editor *ed, struct pl_proposal *p)
{
    struct pl_wr next PL_CLEANUP(pl_wr_free) = pl_wr_heap(PL_GUARDED_PAYLOAD_MAX);
    const struct pl_value *now = &p->cell->value;
    PL_TRY(pl_proposal_prepare(p));
    if (!p->round)
        return PL_OK;
    PL_TRY(make_label(p, ed->edit->path));
    if (p->contested && *now->policy && !p->cell->committed)
        return rewrite_foreign(p);
    const struct pl_changes changes = changes_before(p);
    ed->result.error = PL_OK;
    if (find_attempt(ed, now))
        return settle(ed, p);
    if (may_be_forgotten(ed, &changes))
        return pl_hsm_explain(PL_FAIL(RECORD_OUTCOME), "an attempt was interrupted, and the "
                                                       "record no longer shows what became of it");
    pl_failure_keep(&ed->result, apply(&next, ed, now));
    const bool converts = *now->name && !*now->policy;
    if (ed->result.error != PL_OK || (!converts && pl_span_eq(pl_wr_span(&next), now->payload)))
        return settle(ed, p);
    return propose(ed, p, pl_wr_span(&next));
}

static pl_err give_up(const struct editor *ed, pl_err why)
{
    if (!ed->first.serial || pl_err_code(why) == PL_E_RECORD_OUTCOME)
        return why;
    const enum pl_code code = pl_err_code(why);
    return pl_hsm_explain(PL_FAIL(RECORD_OUTCOME), "%s",
                          code == PL_E_RECORD_FEW || code == PL_E_STATE ? pl_hsm_detail()
                                                                        : pl_code_text(code));
}

/* Once a joint value is committed, the earlier vaults are no longer needed. If this fails, the next
 * write or repair does it. */
static void leave_joint(const struct pl_register *reg, const struct pl_cell *written)
{
    struct pl_cell cell PL_CLEANUP(pl_cell_free) = pl_cell_named(written->name);
    uint8_t digest[32];
    if (!*written->value.policy || pl_sets_are_current(reg, written->value.sets) ||
        pl_sha256_one(reg->crypto, digest, written->value.body) != PL_OK)
        return;
    memcpy(cell.promised, written->promised, sizeof(cell.promised));
    (void)!pl_guarded_copy_until(reg, &cell, PL_COPY_REWRITE, digest);
}

pl_err pl_guarded_edit(struct pl_register *reg, struct pl_cell *cell, struct pl_edit *edit)
{
    struct editor ed = {.edit = edit};
    struct pl_failures failures PL_CLEANUP(pl_failures_end) = {0};
    pl_attempts_begin(&failures.attempts, 0);
    PL_REQUIRE(*edit->writer.name && strlen(edit->writer.name) < PL_POLICY_NAME_SIZE,
               RECORD_WRITER);
    PL_TRY(pl_hsm_check_name(cell->name));
    PL_TRY(pl_entropy(ed.id, sizeof(ed.id)));
    cell->dropped = 0;
    for (unsigned attempt = 0;
         !ed.done && attempt < PL_EDIT_ATTEMPTS + failures.n && ed.applied < PL_EDIT_ATTEMPTS;
         attempt++) {
        struct pl_proposal p PL_CLEANUP(pl_proposal_free) = {
            .reg = reg, .cell = cell, .attempt = attempt, .writer = &edit->writer};
        if (attempt == 0)
            p.meanwhile = edit->meanwhile;
        pl_guarded_pause(reg, attempt);
        pl_err e = attempt_edit(&ed, &p);
        if (e != PL_OK && !pl_guarded_recovers(reg, cell, &e, &failures))
            return give_up(&ed, e);
    }
    if (!ed.done)
        return give_up(&ed,
                       pl_hsm_explain(PL_FAIL(RECORD_FEW), "other writers were always in the way"));
    leave_joint(reg, cell);
    return pl_hsm_explain(ed.result.error, "%s", ed.result.detail);
}
