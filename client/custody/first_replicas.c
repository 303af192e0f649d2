/* The first replicas of a team's new key, which are all made at once. The record says only that the
 * key is being created, so whoever finishes that adopts the copies that have arrived. The loop
 * makes any replica that fails here, or explains why it cannot. */
#include "client/custody/custody.h"

struct delivery {
    struct pl_custody *c;
    struct pl_copy *source, *target;
    pthread_t thread;
};

/* A transfer without approvals only reads the custody. The next survey shows its outcome. */
static void *deliver(void *arg)
{
    struct delivery *d = arg;
    struct pl_copy *blamed;
    (void)!pl_transfer(&blamed, d->c, d->source, d->target);
    return NULL;
}

static pl_err adopt_arrivals(struct pl_custody *c)
{
    struct pl_plan *p = &c->plan;
    PL_EACH_COPY(copy, p) {
        if (copy->role != PL_ROLE_UNRECORDED || copy->state != PL_COPY_ACTIVE || copy->unproven ||
            pl_plan_find(p, PL_ROLE_INCOMING))
            continue;
        pl_plan_apply(p, (struct pl_action){PL_DO_CHOOSE, .at = copy});
        const struct pl_action a = pl_plan_part(p, PL_PART_TRANSFER);
        PL_TRY(a.kind ? pl_custody_perform(c, a) : PL_OK);
    }
    return PL_OK;
}

static pl_err deliver_all(struct pl_custody *c)
{
    struct delivery each[PL_HSM_REPLICAS_MAX];
    struct pl_plan *p = &c->plan;
    size_t n = 0;
    PL_TRY(pl_custody_hold(c, true));
    PL_EACH_COPY(copy, p) {
        if (copy->role != PL_ROLE_UNRECORDED || copy->state != PL_COPY_ABSENT || !copy->accepted ||
            pl_plan_staying(p) + n >= p->copies || n == PL_HSM_REPLICAS_MAX)
            continue;
        each[n] = (struct delivery){.c = c, .source = pl_plan_source(p), .target = copy};
        n += pthread_create(&each[n].thread, NULL, deliver, &each[n]) == 0;
    }
    for (size_t i = 0; i < n; i++)
        pthread_join(each[i].thread, NULL);
    PL_TRY(pl_custody_survey(c));
    for (size_t i = 0; i < n; i++) /* the record must name a copy that may exist */
        if (!pl_copy_is_known(each[i].target))
            pl_plan_apply(p, (struct pl_action){PL_DO_ABANDON, .at = each[i].target});
    return PL_OK;
}

pl_err pl_custody_first_replicas(struct pl_custody *c)
{
    if (!c->record || c->run->hsm->borrowed)
        return PL_OK;
    PL_TRY(adopt_arrivals(c));
    if (!c->order.pending || pl_plan_next(&c->plan).kind != PL_DO_CHOOSE)
        return PL_OK;
    PL_TRY(deliver_all(c));
    pl_sync_defer(c->record, true);
    const pl_err e = adopt_arrivals(c);
    pl_sync_defer(c->record, e == PL_OK && !pl_plan_next(&c->plan).kind);
    return e;
}
