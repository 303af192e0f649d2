#include "client/custody/recall.h"
#include "client/plan/shared.h"

static void note_held(struct pl_custody *c, const struct pl_health_entry *item)
{
    PL_EACH_COPY(copy, &c->plan)
        PL_EACH_HOLDER(h, item)
            copy->held |= h->is->held && is_holder(copy) && pl_copy_is_live(copy) &&
                          memcmp(h->vault->place.vault_id, copy->vault_id, PL_ID_BYTES) == 0 &&
                          memcmp(h->holder.handle, copy->handle, sizeof(copy->handle)) == 0;
}

pl_err pl_custody_recall(struct pl_custody *c, const struct pl_health_entry *item)
{
    note_held(c, item);
    const struct pl_action a = pl_plan_recall(&c->plan, pl_entry_is_mostly_frozen(item));
    if (!a.kind)
        return PL_OK;
    return pl_custody_want_policy(c, a.at, pl_policy_text(pl_location_of(c, a.other)->seen.policy));
}
