/* One round about a guarded record: asking the vaults, and judging their answers as they arrive. */
#include "client/records/register/mark.h"
#include "client/hsm/round.h"
#include "client/records/guarded/internal.h"

#include <stdlib.h>
#include <string.h>

/* From this attempt on, a round without a result waits for every vault. */
enum { PATIENT_ATTEMPT = PL_EDIT_ATTEMPTS / 2 };
enum { SMALL_BYTES = 1024 }; /* sending such a value again costs less than keeping it */

/* Each uint64_t is a set of vaults. */
struct pl_poll {
    struct pl_asked x; /* first */
    struct pl_proposal *p;
    size_t n;
    uint8_t id[32];
    uint64_t round;    /* of a prepare or an accept */
    struct pl_wr sent; /* the value of an accept */
    uint64_t answered, granted, pending;
    uint64_t unproven; /* their MAC is wrong */
    pl_err error[PL_VAULTS_MAX];
    struct pl_vote vote[PL_VAULTS_MAX];
    struct pl_wr recalled; /* behind known.value */
    struct {
        struct pl_ballot ballot; /* zero: there is none */
        struct pl_span value;    /* as a vault stores it */
    } known;
    struct reply {
        struct pl_parsed memory;
        struct pl_api_record_page page;
        struct pl_value value; /* the name's, or else the mark */
        struct reply *same;    /* an equal answer, from which it borrows; NULL: none */
    } reply[];
};

static void poll_free(struct pl_poll **poll)
{
    struct pl_poll *v = *poll;
    if (!v)
        return;
    for (size_t i = 0; i < v->n; i++) {
        pl_parsed_free(&v->reply[i].memory);
        pl_value_free(&v->reply[i].value);
    }
    pl_asked_free(&v->x);
    pl_wr_free(&v->recalled);
    pl_wr_free(&v->sent);
    free(v);
    *poll = NULL;
}

void pl_proposal_free(struct pl_proposal *p)
{
    poll_free(&p->poll);
    pl_wr_free(&p->sets);
    pl_wr_free(&p->label);
}

/* ---- Hints: the last promises that this process saw ------------------------------------------ */

/* Each holds a roster's serial above a round. The first is the mark's. */
static size_t hint_of(const uint8_t id[static 32])
{
    return 1 + ((size_t)id[0] << 8 | id[1]) % (PL_ROUND_HINTS - 1);
}

static uint64_t larger(uint64_t a, uint64_t b) { return a > b ? a : b; }

/* ---- The round of this process's last write -------------------------------------------------- */

/* The vaults reserve exactly the next round for the writer, and a hint may be another record's. */
static void key_of_last_write(uint8_t out[static PL_RECENT_KEY_BYTES], const struct pl_poll *v)
{
    for (size_t i = 0; i < PL_RECENT_KEY_BYTES; i++)
        out[i] = (uint8_t)~v->id[i];
}

static void remember_write(const struct pl_poll *v)
{
    const struct pl_ballot ballot = {v->p->reg->by.serial, v->round};
    uint8_t key[PL_RECENT_KEY_BYTES];
    key_of_last_write(key, v);
    pl_recent_put(v->p->reg->recent, key, (struct pl_span[]){pl_span(&ballot, sizeof(ballot))}, 1);
}

/* Returns that round, or 0. It is forgotten unless `newest`, which may be NULL, is its ballot. */
static uint64_t recall_write(const struct pl_poll *v, const struct pl_ballot *newest)
{
    struct pl_ballot ballot;
    struct pl_wr w = pl_wr_fixed((uint8_t *)&ballot, sizeof(ballot));
    uint8_t key[PL_RECENT_KEY_BYTES];
    key_of_last_write(key, v);
    if (!pl_recent_get(&w, v->p->reg->recent, key))
        return 0;
    if (!newest || pl_ballot_compare(ballot, *newest) != 0)
        pl_recent_remove(v->p->reg->recent, key);
    return ballot.serial == v->p->reg->by.serial ? ballot.round : 0;
}

/* ---- The last committed value that this process has read ------------------------------------- */

/* A majority had that value under its ballot. If a majority still shows the ballot, no newer value
 * has been committed, so it does not matter that a vault's claim to have the value is unproven. */
static void recall_value(struct pl_poll *v)
{
    v->recalled = pl_wr_heap(sizeof(v->known.ballot) + PL_LIMIT_RECORD_BYTES);
    if (!pl_recent_get(&v->recalled, v->p->reg->recent, v->id))
        return;
    struct pl_rd r = pl_rd(pl_wr_span(&v->recalled));
    pl_rd_copy(&r, (uint8_t *)&v->known.ballot, sizeof(v->known.ballot));
    v->known.value = pl_rd_bytes(&r, pl_rd_left(&r));
}

static void remember_value(const struct pl_poll *v, size_t vault, bool committed)
{
    const struct pl_value *value = &v->reply[vault].value;
    const struct pl_span stored = pl_guarded_stored(value);
    const struct pl_span parts[] = {pl_span(&value->ballot, sizeof(value->ballot)), stored};
    if (!committed || (v->unproven >> vault & 1) || stored.n <= SMALL_BYTES)
        pl_recent_remove(v->p->reg->recent, v->id);
    else if (pl_ballot_compare(value->ballot, v->known.ballot) != 0)
        pl_recent_put(v->p->reg->recent, v->id, parts, 2);
}

/* Puts back the value that a vault has left out. */
static struct pl_api_record_slot complete(const struct pl_poll *v, struct pl_api_record_slot slot)
{
    const struct pl_ballot ballot = {slot.serial, slot.round};
    if (!slot.has_value && pl_ballot_compare(ballot, v->known.ballot) == 0)
        slot.value = v->known.value;
    return slot;
}

/* ---- Answers --------------------------------------------------------------------------------- */

static void take_promises(struct pl_poll *v, size_t i)
{
    const struct pl_api_record_page *m = &v->reply[i].page;
    const struct pl_register *reg = v->p->reg;
    struct pl_cell *cell = v->p->cell;
    const uint64_t unused = m->mark.n ? m->mark.v->promised : 0;
    if (m->serial != reg->by.serial)
        return;
    cell->promised[i] = m->slots.n ? m->slots.v->promised : unused;
    cell->dropped = larger(cell->dropped, unused);
    pl_hint_remember(reg, hint_of(v->id), cell->promised[i]);
    pl_hint_remember(reg, 0, unused);
}

/* A guarded value has the same key at every vault, so equal answers are opened once. */
static void borrow_value(struct pl_poll *v, size_t i)
{
    struct reply *r = &v->reply[i];
    const size_t other = (size_t)(r->same - v->reply);
    r->value = r->same->value;
    r->value.plain.heap = false;
    v->vote[i] = v->vote[other];
    v->unproven |= (v->unproven >> other & 1) << i;
}

static pl_err take_value(struct pl_poll *v, size_t i)
{
    const struct pl_api_record_page *m = &v->reply[i].page;
    struct pl_value *value = &v->reply[i].value;
    bool authentic = true;
    if (!m->slots.n || !m->slots.v->serial) {
        if (m->mark.n)
            PL_TRY(pl_mark_result(pl_value_open(value, v->p->reg, i, m->mark.v)));
        PL_REQUIRE(!*value->name, RECORD_ALTERED);
        value->removed = true;
        value->payload = (struct pl_span){0};
        return PL_OK;
    }
    if (v->reply[i].same && m->slots.v->guarded) {
        borrow_value(v, i);
        return PL_OK;
    }
    const struct pl_api_record_slot slot = complete(v, *m->slots.v);
    PL_TRY(slot.guarded ? pl_guarded_open(value, &v->vote[i], &authentic, v->p->reg, &slot)
                        : pl_value_open(value, v->p->reg, i, &slot));
    PL_REQUIRE(strcmp(value->name, v->p->cell->name) == 0, RECORD_ALTERED);
    v->vote[i].ballot = value->ballot;
    v->unproven |= (uint64_t)!authentic << i;
    return PL_OK;
}

/* Vaults that agree on a guarded value usually send the same bytes, which are parsed once. */
static pl_err read_page(struct pl_poll *v, size_t i)
{
    const struct pl_hsm_result *answer = v->x.answer[i];
    const size_t other = v->answered ? (size_t)__builtin_ctzll(v->answered) : i;
    const struct pl_hsm_result *known = v->x.answer[other];
    if (other == i || answer->error != PL_OK ||
        !pl_span_eq(pl_result_span(answer), pl_result_span(known)))
        return pl_page_read(&v->reply[i].page, &v->reply[i].memory, answer);
    v->reply[i].page = v->reply[other].page;
    v->reply[i].same = &v->reply[other];
    return PL_OK;
}

/* Whether the vaults sign a promise for this record alone. */
static bool has_own_promises(const struct pl_proposal *p) { return p->copies && !p->batched; }

static pl_err take_answer(struct pl_poll *v, size_t i)
{
    struct reply *r = &v->reply[i];
    PL_TRY(read_page(v, i));
    take_promises(v, i);
    v->p->cell->upgraded |= r->page.upgraded;
    PL_TRY(v->x.op == PL_REGISTER_ACCEPT ? PL_OK : take_value(v, i));
    const bool promises =
        v->x.op == PL_REGISTER_PREPARE && has_own_promises(v->p) && r->page.granted;
    PL_REQUIRE(!promises || r->page.promise.n == 1, VAULT_ANSWER);
    v->answered |= UINT64_C(1) << i;
    v->granted |= (uint64_t)(r->page.granted && !r->page.pending) << i;
    v->pending |= (uint64_t)r->page.pending << i;
    return PL_OK;
}

/* Whether this vault's value yields to the newest one that has a right MAC, or includes it. */
static bool loses_nothing(const struct pl_poll *v, size_t vault)
{
    const uint64_t proven = v->answered & ~v->unproven;
    if (!proven)
        return false;
    const size_t top = pl_votes_tally(pl_register_voters(v->p->reg), v->vote, proven).top;
    const struct pl_span newest = pl_changes_of(&v->reply[top].value).ids;
    return !v->vote[top].ballot.serial ||
           pl_ballot_compare(v->vote[vault].ballot, v->vote[top].ballot) < 0 ||
           (newest.n && pl_value_follows(&v->reply[vault].value, newest.p));
}

/* A wrong MAC comes from a vault that makes an old value look new, or from a member who has spoilt
 * a copy. It is the member if a majority has that body, or half of the vaults have such a MAC. */
static uint64_t credible(const struct pl_poll *v, uint64_t among)
{
    if (v->p->reg->accept_loss || 2 * pl_count_bits(v->unproven) >= v->n)
        return among;
    for (size_t i = 0; i < v->n; i++) {
        uint64_t same = 0;
        if (!(v->unproven >> i & 1) || loses_nothing(v, i))
            continue;
        for (size_t j = 0; j < v->n; j++)
            same |= (uint64_t)(memcmp(v->vote[i].digest, v->vote[j].digest, 32) == 0) << j;
        if (!pl_is_majority(same & v->answered, v->n))
            among &= ~(UINT64_C(1) << i);
    }
    return among;
}

/* ---- Verdicts -------------------------------------------------------------------------------- */

struct verdict {
    struct pl_vote_tally tally;
    uint64_t among; /* the vaults whose answers were judged */
    bool newest, committed;
};

/* Marks take no part in a tally. Without a guarded value, their ballots count as for plain ones. */
static size_t with_marks(const struct pl_poll *v, uint64_t among, size_t top)
{
    for (size_t i = 0; !*v->vote[top].header.policy && i < v->n; i++)
        if ((among >> i & 1) && !v->vote[i].ballot.serial &&
            pl_ballot_compare(v->reply[i].value.ballot, v->reply[top].value.ballot) > 0)
            top = i;
    return top;
}

static bool is_absence(const struct pl_poll *v, const struct verdict *d)
{
    return !v->vote[d->tally.top].ballot.serial;
}

/* One administrator can give the mark to vaults that lack records. An absence therefore outweighs a
 * secret that another vault shows only if it also has a majority of that secret's sets. */
static bool hides_secret(const struct pl_poll *v, const struct verdict *d)
{
    const uint64_t lacking = pl_votes_like(v->vote, v->answered, d->tally.top);
    for (size_t i = 0; is_absence(v, d) && i < v->n; i++) {
        const struct pl_record_header *h = &v->vote[i].header;
        if (((v->answered & ~v->unproven) >> i & 1) && *h->policy && !h->removed &&
            !pl_sets_covered(v->p->reg, h->sets, lacking))
            return true;
    }
    return false;
}

/* Anybody's mark or plain value can name any sets, so a majority of the roster is needed too. */
static void consider(struct verdict *d, const struct pl_poll *v, uint64_t among, size_t vault)
{
    const size_t top = d->tally.top = with_marks(v, among, vault);
    const struct pl_span sets = v->reply[top].value.sets;
    const uint64_t holders = pl_votes_like(v->vote, d->tally.counted, top) & ~v->pending;
    d->tally.holders = holders;
    d->committed = pl_is_majority(holders, v->n) && pl_sets_covered(v->p->reg, sets, holders);
    d->newest =
        pl_is_majority(d->among, v->n) && pl_sets_covered(v->p->reg, sets, d->tally.counted);
    if (hides_secret(v, d))
        d->committed = d->newest = false;
}

/* A reader takes a committed value even if a few vaults have a newer one. A writer must not. */
static struct verdict judge_among(const struct pl_poll *v, uint64_t among)
{
    struct verdict d = {.among = among};
    if (!pl_is_majority(among, v->n))
        return d;
    d.tally = pl_votes_tally(pl_register_voters(v->p->reg), v->vote, among);
    consider(&d, v, among, d.tally.top);
    const bool settles = v->x.op == PL_REGISTER_READ && !v->p->thorough;
    for (size_t i = 0; settles && !d.committed && i < v->n; i++) {
        struct verdict older = d;
        if (d.tally.counted >> i & 1)
            consider(&older, v, pl_votes_like(v->vote, among, i), i);
        d = older.committed ? older : d;
    }
    return d;
}

/* Answers with a wrong MAC are used only if the others are too few. */
static struct verdict judge(const struct pl_poll *v)
{
    const uint64_t among = v->x.op == PL_REGISTER_READ ? v->answered : v->granted;
    const struct verdict d = judge_among(v, among & ~v->unproven);
    return d.newest || !v->unproven ? d : judge_among(v, credible(v, among));
}

/* A majority is enough for a read or a copy. */
static bool suffice_for_write(const struct pl_poll *v, uint64_t vaults)
{
    return !v->p->writer || pl_is_write_quorum(vaults, v->n);
}

static bool is_accepted(const struct pl_poll *v)
{
    return pl_sets_covered(v->p->reg, pl_wr_span(&v->p->sets), v->granted) &&
           suffice_for_write(v, v->granted);
}

static enum pl_patience hear(struct pl_asked *x, size_t i)
{
    struct pl_poll *v = (struct pl_poll *)(void *)x;
    const struct pl_proposal *p = v->p;
    v->error[i] = take_answer(v, i);
    bool done, retries = v->answered != v->granted;
    if (p->thorough || !pl_is_majority(v->answered, v->n) || !suffice_for_write(v, v->answered))
        return PL_WAIT_FULLY;
    if (x->op == PL_REGISTER_ACCEPT) {
        done = is_accepted(v);
    } else {
        const struct verdict d = judge(v);
        done = x->op == PL_REGISTER_READ ? d.committed : d.newest;
        retries = x->op == PL_REGISTER_READ ? d.newest && !v->pending : retries;
        if (done && is_absence(v, &d)) /* a further answer may show a hidden secret */
            return PL_WAIT_BRIEFLY;
    }
    if (done)
        return PL_WAIT_NO_LONGER;
    return retries && p->attempt < PATIENT_ATTEMPT ? PL_WAIT_BRIEFLY : PL_WAIT_FULLY;
}

static void adopt(struct pl_cell *cell, struct pl_poll *v, const struct verdict *d)
{
    struct reply *owner = &v->reply[d->tally.top];
    while (owner->same && !owner->value.plain.heap)
        owner = owner->same;
    pl_value_free(&cell->value);
    cell->value = owner->value;
    owner->value = (struct pl_value){0};
    cell->newest = d->newest;
    cell->committed = d->committed;
    cell->holders = d->tally.holders;
    cell->lacking = v->answered & ~cell->holders;
    cell->altered = v->unproven | (d->among & ~d->tally.counted);
    cell->round = 0;
}

/* A freeze is final only if the vaults that obey it leave no majority. */
static pl_err check_restrictions(const struct pl_poll *v)
{
    size_t frozen = 0;
    for (size_t i = 0; i < v->n; i++) {
        const struct pl_hsm_result *answer = v->x.answer[i];
        if (answer && answer->error != PL_OK && answer->diagnosis.cause == PL_API_CAUSE_SUSPENDED)
            return pl_result_check(answer);
        frozen += pl_err_code(v->error[i]) == PL_E_STATE;
    }
    if (!v->p->writer || 2 * frozen < v->n)
        return PL_OK;
    return pl_hsm_explain(
        PL_FAIL(STATE),
        "no secret of the policy %s can be changed while its KV key, or that of a "
        "replaced policy, is frozen or deleted; `pleiad status` names the key",
        v->p->writer->name);
}

static pl_err too_few(struct pl_poll *v)
{
    PL_TRY(check_restrictions(v));
    for (size_t i = 0; i < v->n; i++)
        if (v->unproven >> i & 1)
            v->error[i] = PL_FAIL(RECORD_ALTERED);
    if (pl_is_majority(v->answered, v->n) && !suffice_for_write(v, v->answered))
        return pl_register_too_few(v->p->reg, v->error, v->answered, "one more for a write");
    return pl_register_no_majority(v->p->reg, v->error, v->answered);
}

/* Explains why a newer value cannot be ruled out. */
static pl_err undecided(struct pl_poll *v, const struct verdict *d)
{
    struct pl_wr sets PL_CLEANUP(pl_wr_free) = {0};
    const struct pl_value *top = &v->reply[d->tally.top].value;
    if (!pl_is_majority(d->among, v->n))
        return too_few(v);
    PL_REQUIRE(top->ballot.serial, RECORD_UNFILLED);
    PL_TRY(pl_sets_join(&sets, v->p->reg, top->sets, 0));
    if (v->answered == pl_first_vaults(v->n))
        return pl_hsm_explain(PL_FAIL(RECORD_LOST), "another has a rival or altered record");
    return too_few(v);
}

/* ---- Rounds ---------------------------------------------------------------------------------- */

static pl_err poll_new(struct pl_poll **out, struct pl_proposal *p, enum pl_register_op op)
{
    struct pl_poll *v = *out = calloc(1, sizeof(*v) + p->reg->n * sizeof(*v->reply));
    PL_REQUIRE(v, NO_MEMORY);
    v->p = p;
    v->n = p->reg->n;
    v->x.op = op;
    v->x.vaults = pl_first_vaults(v->n);
    v->x.heard = hear;
    v->x.skips_down = !p->thorough && p->attempt == 0;
    v->x.meanwhile = p->meanwhile;
    p->meanwhile.run = NULL;
    for (size_t i = 0; i < v->n; i++)
        v->error[i] = PL_FAIL(NET_DEADLINE);
    return pl_guarded_id(v->id, p->reg, p->cell->name);
}

static pl_err write_requests(struct pl_poll *v, struct pl_api_record_request *m)
{
    const struct pl_proposal *p = v->p;
    v->round = m->round;
    m->has_id = true;
    m->has_roster = m->has_round = m->round > 0;
    m->has_policy = p->writer != NULL;
    if (p->writer)
        m->policy = p->writer->policy;
    memcpy(m->id, v->id, sizeof(m->id));
    memcpy(m->roster, p->reg->by.roster, sizeof(m->roster));
    const pl_err e = pl_asked_about(&v->x, p->reg, p->cell->name, *m, v->known.ballot);
    return pl_err_code(e) == PL_E_NO_SPACE ? PL_FAIL(RECORD_SIZE) : e;
}

pl_err pl_proposal_read(struct pl_proposal *p)
{
    struct pl_poll *v PL_CLEANUP(poll_free) = NULL;
    PL_TRY(poll_new(&v, p, PL_REGISTER_READ));
    recall_value(v);
    PL_TRY(write_requests(v, &(struct pl_api_record_request){0}));
    PL_TRY(p->reg->exchange(p->reg, &v->x));
    const struct verdict d = judge(v);
    if (!d.newest)
        return undecided(v, &d);
    remember_value(v, d.tally.top, d.committed);
    adopt(p->cell, v, &d);
    (void)recall_write(v, &p->cell->value.ballot);
    return PL_OK;
}

/* Notes what the answers to a prepare mean for the accept. */
static pl_err plan_accept(struct pl_proposal *p, struct pl_poll *v, const struct verdict *d)
{
    const struct pl_value *now = &p->cell->value;
    v->granted = d->among;
    for (size_t i = 0; i < v->n; i++) {
        const char *policy = v->vote[i].header.policy;
        const uint64_t room = v->reply[i].page.room_bytes;
        uint64_t as_much = 0;
        for (size_t j = 0; j < v->n; j++)
            as_much |= (uint64_t)(v->reply[j].page.room_bytes >= room) << j;
        if (pl_is_majority(as_much, v->n))
            p->room_bytes = larger(p->room_bytes, room);
        p->contested |= *policy && strcmp(policy, now->policy) != 0;
    }
    p->sets = pl_wr_heap(PL_SETS_BYTES);
    pl_voters_next_sets(&p->sets, pl_register_voters(p->reg), now->sets,
                        *now->policy ? d->tally.holders : 0);
    PL_REQUIRE(pl_wr_end(&p->sets) == PL_OK, RECORD_LOST);
    return PL_OK;
}

pl_err pl_proposal_begin_prepare(struct pl_proposal *p)
{
    const struct pl_register *reg = p->reg;
    PL_TRY(poll_new(&p->poll, p, PL_REGISTER_PREPARE));
    struct pl_poll *v = p->poll;
    p->asked = &v->x;
    /* A later attempt skips rounds, or it would always trail a writer who does not pause. */
    const uint64_t lead = p->attempt > 1 ? UINT64_C(8) * p->attempt : 0;
    const uint64_t hinted = larger(pl_hint_recall(reg, 0), pl_hint_recall(reg, hint_of(v->id)));
    const uint64_t written = recall_write(v, NULL), seen = written ? written : hinted;
    struct pl_api_record_request m = {
        .round = larger(seen + 1, pl_register_next_round(reg, p->cell, p->attempt)) + lead,
        .has_copies = p->copies != NULL};
    if (m.round > PL_ROUND_CREATOR)
        return pl_hsm_explain(PL_FAIL(RECORD_FEW), "a member has used up the record's ballots, "
                                                   "which any change of the roster renews");
    if (p->copies)
        memcpy(m.copies, p->copies, sizeof(m.copies));
    return write_requests(v, &m);
}

pl_err pl_proposal_end_prepare(struct pl_proposal *p)
{
    struct pl_poll *v = p->poll;
    const struct verdict d = judge(v);
    if (!d.newest && !(p->reg->accept_loss && d.among == pl_first_vaults(v->n)))
        return v->answered != v->granted && pl_is_majority(v->answered, v->n) ? PL_OK
                                                                              : undecided(v, &d);
    if (!suffice_for_write(v, v->answered))
        return too_few(v);
    adopt(p->cell, v, &d);
    PL_TRY(plan_accept(p, v, &d));
    p->round = v->round;
    return PL_OK;
}

pl_err pl_proposal_prepare(struct pl_proposal *p)
{
    PL_TRY(pl_proposal_begin_prepare(p));
    PL_TRY(p->reg->exchange(p->reg, p->asked));
    return pl_proposal_end_prepare(p);
}

/* A vault that answers with a higher promise may have accepted an earlier transmission. */
static bool all_refuse(const struct pl_poll *v)
{
    for (size_t i = 0; i < v->n; i++) {
        const enum pl_code code = pl_err_code(v->error[i]);
        if (code != PL_E_RECORD_WRITER && code != PL_E_RECORD_DENIED && code != PL_E_SECRETS_FULL &&
            code != PL_E_STATE)
            return false;
    }
    return true;
}

static pl_err write_accepts(struct pl_poll *v, const struct pl_poll *prepared, uint64_t round)
{
    const struct pl_proposal *p = v->p;
    struct pl_api_record_promise promise[PL_VAULTS_MAX];
    struct pl_api_record_request m = {.has_label = p->label.n > 0,
                                      .label = pl_wr_span(&p->label),
                                      .has_promises = has_own_promises(p),
                                      .promises.v = promise,
                                      .round = round,
                                      .has_value = true,
                                      .value = pl_wr_span(&v->sent)};
    for (size_t i = 0; m.has_promises && i < v->n; i++)
        if (prepared->granted >> i & 1)
            promise[m.promises.n++] = *prepared->reply[i].page.promise.v;
    return write_requests(v, &m);
}

pl_err pl_proposal_begin_accept(struct pl_proposal *p, const struct pl_value *v)
{
    struct pl_poll *prepared PL_CLEANUP(poll_free) = p->poll;
    struct pl_value next = *v;
    next.sets = pl_wr_span(&p->sets);
    next.ballot = (struct pl_ballot){p->reg->by.serial, p->round};
    p->round = 0;
    PL_TRY(poll_new(&p->poll, p, PL_REGISTER_ACCEPT));
    p->asked = &p->poll->x;
    p->poll->sent = pl_wr_heap(PL_LIMIT_RECORD_BYTES);
    PL_TRY(pl_guarded_encode(&p->poll->sent, p->reg, &next));
    return write_accepts(p->poll, prepared, next.ballot.round);
}

pl_err pl_proposal_end_accept(struct pl_proposal *p)
{
    struct pl_poll *v = p->poll;
    if (!is_accepted(v))
        return v->answered != v->granted ? PL_OK : too_few(v);
    const struct pl_api_record_slot sent = {
        .serial = p->reg->by.serial, .round = v->round, .value = pl_wr_span(&v->sent)};
    PL_TRY(pl_guarded_open(&v->reply->value, v->vote, &(bool){0}, p->reg, &sent));
    adopt(p->cell, v,
          &(struct verdict){.tally.holders = v->granted, .newest = true, .committed = true});
    if (p->writer && !p->cell->value.removed)
        remember_write(v);
    p->round = v->round;
    return PL_OK;
}

pl_err pl_proposal_accept(struct pl_proposal *p, const struct pl_value *v)
{
    PL_TRY(pl_proposal_begin_accept(p, v));
    const pl_err e = p->reg->exchange(p->reg, p->asked);
    p->stored = !all_refuse(p->poll);
    PL_TRY(e);
    return pl_proposal_end_accept(p);
}
