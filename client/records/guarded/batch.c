/* Copying many guarded records with shared requests; see vault/records/guarded_batch.h.
 *
 * Each record has a proposal of its own, which writes its requests and judges its answers as for a
 * single copy. This file only carries them. A record leaves its batch at the first difficulty. */
#include "client/records/guarded/internal.h"
#include "client/records/register/parallel.h"

#include <stdlib.h>
#include <string.h>

enum {
    AT_ONCE = 4, /* batches; more could exceed what a vault buffers for one connection */
    PASSES = 2,  /* with the joint sets, and then with the roster's alone */
    /* For estimating the size of a batch of accepts. */
    USUAL_SETS = 3,
    RECORD_OVERHEAD = 288, /* the header without its sets, the MAC and the other fields */
    PROMISE_OVERHEAD = 160,
    LIST_OVERHEAD = 2560, /* a key list, a signature and a vault's id */
};

struct record {
    struct pl_listed *listed;
    struct pl_cell cell;
    struct pl_proposal p;
};

struct batch {
    const struct pl_register *reg;
    uint64_t vaults;
    struct record *active[PL_RECORD_BATCH];
    size_t n;
};

/* One exchange with all listed vaults. */
struct round {
    struct pl_asked x;
    struct pl_parsed memory[PL_VAULTS_MAX];
    struct pl_api_record_pages answer[PL_VAULTS_MAX];
};

static void round_free(struct round *r)
{
    pl_asked_free(&r->x);
    for (size_t i = 0; i < PL_VAULTS_MAX; i++)
        pl_parsed_free(&r->memory[i]);
}

/* ---- One batch ------------------------------------------------------------------------------- */

static pl_err write_batch(struct pl_wr *out, const struct batch *b, size_t vault,
                          const struct round *prepares)
{
    struct pl_span request[PL_RECORD_BATCH];
    struct pl_api_record_promises promises[PL_VAULTS_MAX];
    struct pl_api_record_batch m = {
        .has_promises = prepares != NULL, .promises.v = promises, .requests = {request, b->n}};
    for (size_t i = 0; i < b->n; i++)
        request[i] = pl_wr_span(&b->active[i]->p.asked->body[vault]);
    for (size_t i = 0; prepares && i < b->reg->n; i++)
        if (prepares->answer[i].promises.n)
            promises[m.promises.n++] = *prepares->answer[i].promises.v;
    *out = pl_wr_heap(PL_LIMIT_BODY_BYTES);
    return pl_api_write_record_batch(out, &m);
}

static pl_err read_answer(struct round *r, size_t vault, size_t requests)
{
    const struct pl_hsm_result *answer = r->x.answer[vault];
    PL_TRY(pl_parse_answer(&r->memory[vault], PL_API_record_pages, &r->answer[vault], answer));
    PL_REQUIRE(r->answer[vault].pages.n == requests, VAULT_ANSWER);
    return PL_OK;
}

/* Sends the proposals' prepares, or else the accepts that follow `prepares`. */
static pl_err exchange(struct round *r, const struct batch *b, const struct round *prepares)
{
    const uint64_t vaults = r->x.vaults = b->vaults;
    r->x.op = prepares ? PL_REGISTER_ACCEPT : PL_REGISTER_PREPARE;
    r->x.batch = true;
    if (!b->n)
        return PL_OK;
    for (size_t i = 0; i < b->reg->n; i++)
        if (vaults >> i & 1)
            PL_TRY(write_batch(&r->x.body[i], b, i, prepares));
    PL_TRY(b->reg->exchange(b->reg, &r->x));
    for (size_t i = 0; i < b->reg->n; i++)
        if (vaults >> i & 1)
            PL_TRY(read_answer(r, i, b->n));
    return PL_OK;
}

/* Gives a proposal its page of each answer. */
static void hand_over(struct pl_asked *x, const struct round *r, size_t page)
{
    for (size_t i = 0; i < PL_VAULTS_MAX; i++) {
        if (!(r->x.vaults >> i & 1))
            continue;
        x->answer[i] = pl_result_new(r->answer[i].pages.v[page], 0);
        (void)x->heard(x, i);
    }
}

/* Has each record take its answers and then a step. Only those whose step succeeds stay active. */
static void advance(struct batch *b, const struct round *r, bool (*step)(struct pl_proposal *p))
{
    size_t kept = 0;
    for (size_t i = 0; i < b->n; i++) {
        struct pl_proposal *p = &b->active[i]->p;
        hand_over(p->asked, r, i);
        if (step(p))
            b->active[kept++] = b->active[i];
        else
            pl_proposal_free(p);
    }
    b->n = kept;
}

/* The promises serve only for the body that was listed. */
static bool offers_value(struct pl_proposal *p)
{
    const struct pl_value *now = &p->cell->value;
    uint8_t digest[32];
    return pl_proposal_end_prepare(p) == PL_OK && p->round && *now->policy &&
           pl_sha256_one(p->reg->crypto, digest, now->body) == PL_OK &&
           memcmp(digest, p->copies, sizeof(digest)) == 0 &&
           pl_proposal_begin_accept(p, now) == PL_OK;
}

static bool is_committed(struct pl_proposal *p)
{
    return pl_proposal_end_accept(p) == PL_OK && p->round;
}

/* Copies each active record once. Those whose copy is committed stay active. */
static pl_err copy_once(struct batch *b)
{
    struct round prepares PL_CLEANUP(round_free) = {0}, accepts PL_CLEANUP(round_free) = {0};
    for (size_t i = 0; i < b->n; i++) {
        struct record *r = b->active[i];
        pl_proposal_free(&r->p);
        r->p = (struct pl_proposal){.reg = b->reg,
                                    .cell = &r->cell,
                                    .thorough = true,
                                    .copies = r->listed->descriptor,
                                    .batched = true};
        PL_TRY(pl_proposal_begin_prepare(&r->p));
    }
    PL_TRY(exchange(&prepares, b, NULL));
    advance(b, &prepares, offers_value);
    PL_TRY(exchange(&accepts, b, &prepares));
    advance(b, &accepts, is_committed);
    return PL_OK;
}

/* ---- All batches ----------------------------------------------------------------------------- */

struct plan {
    const struct pl_listing *l;
    size_t *item;  /* the records to copy, by their places in the listing */
    size_t *start; /* batch i has those from item[start[i]] up to the start of the next */
    struct pl_parallel work;
};

static void plan_free(struct plan *plan)
{
    free(plan->item);
    free(plan->start);
}

/* Counts the records that are finished, and keeps those active that still have joint sets. */
static void take_finished(struct plan *plan, struct batch *b)
{
    size_t kept = 0;
    for (size_t i = 0; i < b->n; i++) {
        struct record *r = b->active[i];
        if (!pl_sets_are_current(b->reg, r->cell.value.sets)) {
            b->active[kept++] = r;
        } else if (r->cell.holders == b->vaults) {
            r->listed->ballot = r->cell.value.ballot;
            r->listed->holders = r->cell.holders;
            r->listed->joint = false;
            plan->work.done++;
        }
    }
    b->n = kept;
}

static pl_err copy_batch(void *arg, struct pl_register *reg, size_t number)
{
    struct plan *plan = arg;
    const size_t first = plan->start[number], n = plan->start[number + 1] - first;
    struct record *record = calloc(n, sizeof(*record));
    struct batch b = {.reg = reg, .vaults = plan->l->vaults, .n = n};
    pl_err e = PL_OK;
    PL_REQUIRE(record, NO_MEMORY);
    for (size_t i = 0; i < n; i++) {
        record[i].listed = plan->l->name[plan->item[first + i]];
        record[i].cell = pl_cell_from_listing(reg, record[i].listed);
        b.active[i] = &record[i];
    }
    for (unsigned pass = 0; pass < PASSES && b.n && e == PL_OK; pass++) {
        e = copy_once(&b);
        if (e == PL_OK)
            take_finished(plan, &b);
    }
    for (size_t i = 0; i < n; i++) {
        pl_proposal_free(&record[i].p);
        pl_value_free(&record[i].cell.value);
    }
    free(record);
    return e;
}

/* What a record adds to a batch of accepts, which is larger than the other messages. */
static size_t size_in_batch(const struct pl_register *reg, const struct pl_listed *listed)
{
    const size_t sets = USUAL_SETS * (1 + reg->n * PL_VAULT_TAG);
    const size_t bytes =
        listed->body_bytes + RECORD_OVERHEAD + sets + reg->n * (PROMISE_OVERHEAD + sets);
    return bytes / 3 * 4; /* in base64 */
}

static void divide(struct plan *plan, const struct pl_register *reg, const struct pl_batched *order)
{
    const size_t room = PL_LIMIT_BODY_BYTES - reg->n * LIST_OVERHEAD;
    size_t n = 0, batches = 0, left = 0;
    for (size_t i = 0; i < plan->l->names; i++) {
        const size_t size = size_in_batch(reg, plan->l->name[i]);
        if (!order->is_due(order->arg, i) || plan->l->name[i]->doubted || size > room)
            continue;
        if (size > left || n - plan->start[batches - 1] == PL_RECORD_BATCH) {
            plan->start[batches++] = n;
            left = room;
        }
        left -= size;
        plan->item[n++] = i;
    }
    plan->start[batches] = n;
    plan->work.items = batches;
}

size_t pl_guarded_copy_batches(const struct pl_register *reg, const struct pl_batched *order)
{
    const struct pl_listing *l = order->l;
    struct plan plan PL_CLEANUP(plan_free) = {
        .l = l,
        .item = calloc(l->names + 1, sizeof(size_t)),
        .start = calloc(l->names + 1, sizeof(size_t)),
        .work = {.visit = copy_batch, .arg = &plan, .steps = l->steps, .doing = order->doing}};
    if (!plan.item || !plan.start)
        return 0;
    divide(&plan, reg, order);
    struct pl_register few = *reg;
    few.threads = reg->threads < AT_ONCE ? reg->threads : AT_ONCE - 1;
    (void)!pl_parallel_run(&plan.work, &few);
    pl_wipe(&few, sizeof(few));
    return plan.work.done;
}
