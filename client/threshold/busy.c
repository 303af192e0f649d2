/* Two savings for a client that makes many calls a second. Both apply only to a key whose last call
 * has succeeded without counting towards a quota.
 *
 * Calls ask only the vaults that were fastest within the last second, for this key or another. They
 * ask the others as soon as anything is amiss, and then end as if they had asked all from the
 * start.
 *
 * A key's single calls that reach the I/O thread together share one batch. No call waits for others
 * to arrive. A call that fails in the batch is repeated alone, so its error is always its own. */
#include "client/threshold/call.h"

#include <stdlib.h>
#include <string.h>

enum {
    CHOICE_MS = 1000, /* for which the first vaults to answer stay chosen */
    CHOICES_MAX = 64,
    DOUBT_MS = 250, /* for which a key asks all members after the chosen ones did not suffice */
    SLOWDOWN = 3,   /* they may take this many times as long as when they were chosen */
    PATIENCE_MIN_MS = 25,
    PATIENCE_MAX_MS = 250,
    DEADLINE_MIN_MS = 1000, /* a call with less time left asks all members, alone */
    SHARING_MS = 1000,      /* after a success */
    SHARED_CALLS_MAX = 64,
    /* One thread of a vault works through a batch, and curve arithmetic outweighs a request. */
    SHARED_CURVE_CALLS_MAX = 4,
    SHARED_INPUT_MAX = 1024, /* bytes of one call, so that any batch fits into a request */
};

/* For one operation of a key. Only the I/O thread uses it. */
struct pl_busy_use {
    bool is_uncounted; /* by a quota, when its last call succeeded */
    int64_t doubted_until_ms, shares_until_ms;
    struct joint *gathering; /* the first call of each batch that others may still join */
};

/* A vault that was among the first to answer a kind of call. Only the I/O thread uses it. */
struct pl_busy_choice {
    const struct joint_kind *kind; /* NULL: this entry and all later ones are unused */
    unsigned needed;
    uint8_t vault_id[PL_ID_BYTES];
    int64_t until_ms, patience_ms;
};

/* It outlives a call that ends in time, which is cheaper than cancelling it. */
struct alarm {
    struct pl_exchange timer; /* first */
    struct joint *call;       /* NULL once that has ended */
};

/* NULL if the call must ask all members in any case, and without memory. */
static struct pl_busy_use *use_of(const struct joint *j)
{
    struct pl_hsm_key *key = j->located;
    const enum pl_hsm_op op = j->request.op;
    if (op == PL_HSM_VERIFY || op == PL_HSM_DESCRIBE || j->request.options.approvals ||
        j->key->excluded || key->hsm->borrowed)
        return NULL;
    if (!key->busy_use)
        key->busy_use = calloc(PL_HSM_OPS, sizeof(*key->busy_use));
    return key->busy_use ? &key->busy_use[op] : NULL;
}

static bool has_time(const struct joint *j)
{
    return j->deadline_ms - j->begun_ms >= DEADLINE_MIN_MS;
}

/* ---- Asking fewer members ------------------------------------------------------------------- */

/* NULL unless this member's vault is chosen for such calls. */
static struct pl_busy_choice *choice_of(const struct joint *j, size_t member, int64_t now_ms)
{
    struct pl_busy_choice *all = j->key->hsm->busy_choice;
    const uint8_t *vault_id = j->located->replica[member].place.vault_id;
    for (size_t i = 0; all && i < CHOICES_MAX && all[i].kind; i++)
        if (all[i].kind == j->kind && all[i].needed == j->needed && now_ms < all[i].until_ms &&
            memcmp(all[i].vault_id, vault_id, PL_ID_BYTES) == 0)
            return &all[i];
    return NULL;
}

/* As many chosen members as the call needs, or none. */
static pl_member_set find_chosen(int64_t *out_patience_ms, const struct joint *j, int64_t now_ms)
{
    pl_member_set chosen = 0;
    *out_patience_ms = 0;
    for (size_t m = 0; m < pl_joint_members(j); m++) {
        const struct pl_busy_choice *choice = choice_of(j, m, now_ms);
        if (!choice || (j->located->lagging & pl_bit(m)))
            continue;
        chosen |= pl_bit(m);
        if (choice->patience_ms > *out_patience_ms)
            *out_patience_ms = choice->patience_ms;
        if (pl_members_count(chosen) == j->needed)
            return chosen;
    }
    return 0;
}

static void drop_choices(const struct joint *j, int64_t now_ms)
{
    for (size_t m = 0; m < pl_joint_members(j); m++) {
        struct pl_busy_choice *choice = choice_of(j, m, now_ms);
        if (choice)
            choice->until_ms = 0;
    }
}

/* The call becomes one that asks all, and so chooses again. If all members are merely busy, that
 * gives them more time instead of more requests. */
static void on_alarm(struct pl_exchange *x, pl_err e, struct pl_api_in *in, const char *detail)
{
    struct joint *j = ((struct alarm *)(void *)x)->call;
    (void)e, (void)in, (void)detail;
    free(x);
    if (!j)
        return;
    j->alarm = NULL;
    if (!j->unasked)
        return;
    drop_choices(j, pl_now_ms());
    j->narrowed = false;
    pl_joint_ask_others(j);
}

static bool set_alarm(struct joint *j, int64_t due_ms)
{
    struct alarm *alarm = malloc(sizeof(*alarm));
    if (!alarm)
        return false;
    *alarm = (struct alarm){{.due_ms = due_ms, .done = on_alarm}, j};
    if (pl_engine_submit(j->key->hsm->engine, &alarm->timer) == PL_OK)
        j->alarm = alarm;
    else
        free(alarm);
    return j->alarm != NULL;
}

static void run_with_chosen(struct joint *j)
{
    const struct pl_busy_use *use = use_of(j);
    int64_t patience_ms = 0;
    const bool may_narrow =
        use && use->is_uncounted && j->begun_ms >= use->doubted_until_ms && has_time(j);
    const pl_member_set chosen = may_narrow ? find_chosen(&patience_ms, j, j->begun_ms) : 0;
    j->narrowed = chosen && chosen != pl_joint_all(j) && set_alarm(j, pl_now_ms() + patience_ms);
    pl_joint_run(j, j->narrowed ? chosen : pl_joint_all(j));
}

/* NULL if all entries are in force, and without memory. */
static struct pl_busy_choice *free_choice(struct pl_hsm *hsm, int64_t now_ms)
{
    if (!hsm->busy_choice)
        hsm->busy_choice = calloc(CHOICES_MAX, sizeof(*hsm->busy_choice));
    for (size_t i = 0; hsm->busy_choice && i < CHOICES_MAX; i++)
        if (now_ms >= hsm->busy_choice[i].until_ms)
            return &hsm->busy_choice[i];
    return NULL;
}

static void choose(const struct joint *j, int64_t now_ms)
{
    int64_t patience_ms;
    if (pl_members_count(j->fastest) < j->needed || find_chosen(&patience_ms, j, now_ms))
        return;
    patience_ms = PATIENCE_MIN_MS + SLOWDOWN * (now_ms - j->begun_ms);
    for (size_t m = 0; m < pl_joint_members(j); m++) {
        const bool is_new = (j->fastest & pl_bit(m)) && !choice_of(j, m, now_ms);
        struct pl_busy_choice *choice = is_new ? free_choice(j->key->hsm, now_ms) : NULL;
        if (!choice)
            continue;
        *choice = (struct pl_busy_choice){
            j->kind, j->needed, .until_ms = now_ms + CHOICE_MS,
            .patience_ms = patience_ms < PATIENCE_MAX_MS ? patience_ms : PATIENCE_MAX_MS};
        memcpy(choice->vault_id, j->located->replica[m].place.vault_id, PL_ID_BYTES);
    }
}

static bool has_succeeded(const struct joint *j)
{
    for (const struct item *item = j->item; item < j->item + j->items; item++)
        if (item->result->error != PL_OK)
            return false;
    return true;
}

void pl_busy_end(struct joint *j)
{
    struct pl_busy_use *use = use_of(j);
    if (j->alarm)
        j->alarm->call = NULL;
    if (!use || j->unasked == pl_joint_all(j)) /* it has made no request of its own */
        return;
    if (!j->lingers && !has_succeeded(j)) /* bad input is not to slow other calls down */
        return;
    const int64_t now_ms = pl_now_ms();
    use->shares_until_ms = j->lingers ? 0 : now_ms + SHARING_MS;
    use->is_uncounted = !j->lingers;
    if (j->narrowed && !j->unasked) {
        drop_choices(j, now_ms);
        use->doubted_until_ms = now_ms + DOUBT_MS;
    } else if (!j->narrowed && !j->lingers) {
        choose(j, now_ms);
    }
}

/* ---- Sharing a batch ------------------------------------------------------------------------ */

/* Takes over `all`, which is NULL or has no items if the batch has failed as a whole. */
static void on_batch_done(void *first, struct pl_hsm_result *all)
{
    size_t i = 0;
    for (struct joint *j = first, *next; j; j = next, i++) {
        next = j->next_in_batch;
        if (all && i < all->items && all->item[i]->error == PL_OK) {
            j->item->result = all->item[i];
            all->item[i] = NULL;
        }
        pl_joint_run(j, j->item->result ? 0 : pl_joint_all(j));
    }
    pl_hsm_result_free(all);
}

/* A request names one party on whose behalf it is made, which the vaults log for each item. Returns
 * the link to that party's batch, or else the end of the list. */
static struct joint **gathering_for(struct pl_busy_use *use, const struct joint *j)
{
    struct joint **link = &use->gathering;
    while (*link && strcmp((*link)->on_behalf_of, j->on_behalf_of) != 0)
        link = &(*link)->next_gathering;
    return link;
}

static void on_gathered(struct pl_exchange *x, pl_err e, struct pl_api_in *in, const char *detail)
{
    struct joint *first = (struct joint *)(void *)x, **link = gathering_for(use_of(first), first);
    (void)e, (void)in, (void)detail; /* if the engine is stopping, the requests fail */
    if (*link == first)
        *link = first->next_gathering;
    struct joint *j = first->next_in_batch ? pl_joint_batch_of(first, on_batch_done) : first;
    if (j)
        run_with_chosen(j);
    else
        on_batch_done(first, NULL);
}

/* The timer of a batch's first call fires after the calls that the engine has already queued. */
static bool gather(struct pl_busy_use *use, struct joint *j)
{
    const bool cheap = j->request.op == PL_HSM_WRAP || j->request.op == PL_HSM_UNWRAP;
    struct joint **link = gathering_for(use, j);
    if (*link) {
        (*link)->last_in_batch->next_in_batch = j;
    } else {
        j->timer = (struct pl_exchange){.done = on_gathered};
        if (pl_engine_submit(j->key->hsm->engine, &j->timer) != PL_OK)
            return false;
        *link = j;
    }
    struct joint *first = *link;
    first->last_in_batch = j;
    if (++first->gathered == (cheap ? SHARED_CALLS_MAX : SHARED_CURVE_CALLS_MAX))
        *link = first->next_gathering;
    return true;
}

static bool may_share(const struct pl_busy_use *use, const struct joint *j)
{
    return use && j->begun_ms < use->shares_until_ms && !j->request.batch &&
           j->kind != &pl_joint_sign_rsa && j->input.n <= SHARED_INPUT_MAX && has_time(j);
}

void pl_busy_begin(struct joint *j)
{
    struct pl_busy_use *use = use_of(j);
    j->begun_ms = pl_now_ms();
    if (!may_share(use, j) || !gather(use, j))
        run_with_chosen(j);
}
