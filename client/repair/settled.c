#include "client/repair/settled.h"

#include <string.h>

/* A vault that does not answer, or a copy that nothing explains, may concern any key. */
static bool shows_everything(const struct pl_health *h)
{
    for (size_t i = 0; i < h->summary.members; i++)
        if (h->vault[i]->error != PL_OK || !pl_vault_hides_nothing(h->vault[i]))
            return false;
    return !h->summary.unaccounted && !h->records.unspread && !h->summary.awaiting_restore;
}

static bool is_as_recorded(const struct pl_health_entry *e, const struct pl_copy_health *c)
{
    return c->presence == PL_HELD && c->holder.ready && strcmp(c->holder.state, "active") == 0 &&
           c->vault->member && !c->at_successor && !c->held && !c->share.voted && c->has_policy &&
           memcmp(c->policy, e->wanted_policy, sizeof(c->policy)) == 0 &&
           c->holder.version == e->wanted_version && c->min_version == e->copy->min_version &&
           c->min_version >= e->wanted_min_version;
}

/* Only a survey compares the material of the versions that rotations have added. */
static bool is_at_rest(const struct pl_health_entry *e)
{
    const bool is_typed = e->kind == PL_KIND_REPLICAS || e->key.threshold;
    return is_typed && e->wanted_version <= 1 && e->key.maker && !e->key.outside && !e->parts &&
           e->is_tidy && !e->wanted_state && !e->changing && !e->fresh && !e->has_former;
}

static bool has_problem(const struct pl_health_entry *e)
{
    struct pl_problem problem;
    return e->key.repairable || e->key.unpinned || e->unfinished || e->key.holders != e->total ||
           e->pins >= PL_PINS_CONTESTED || pl_problem_of(&problem, e);
}

static pl_err note_leftover(void *found, const char *path, bool temporary)
{
    (void)path, (void)temporary;
    *(bool *)found = true;
    return PL_OK;
}

static bool has_further_files(const struct pl_run *run, const char *name)
{
    static const enum pl_store_kind kinds[] = {PL_STORE_CHANGE,  PL_STORE_HAND_OVER,
                                               PL_STORE_NEXT,    PL_STORE_NEXT_JOURNAL,
                                               PL_STORE_PENDING, PL_STORE_REPLICATE};
    char path[PL_HSM_PATH_SIZE];
    bool found = false;
    if (pl_store_path(path, run->hsm->folder, name, PL_STORE_KEY) != PL_OK ||
        pl_store_leftovers(&run->files, path, note_leftover, &found) != PL_OK)
        return true;
    for (size_t i = 0; i < sizeof(kinds) / sizeof(*kinds); i++)
        found |= pl_store_has(path, kinds[i]);
    return found;
}

bool pl_item_is_settled(const struct pl_run *run, const struct pl_health *inventory,
                        const struct pl_health_entry *item)
{
    if (!item || !run->synced || !is_at_rest(item) || has_problem(item) ||
        !shows_everything(inventory))
        return false;
    PL_EACH_HOLDER(c, item)
        if (!is_as_recorded(item, c))
            return false;
    return !has_further_files(run, item->source);
}
