/* pleiad key freeze, unfreeze, delete, restore and destroy, for several keys. */
#include "tools/cli/each_change.h"

#include <string.h>

enum { ACTIVE = 1, FROZEN = 2, DELETED = 4, UNKNOWN = 8 };

static const struct state_change {
    const char *op, *question, *done, *effect;
    unsigned reached;     /* the states of a copy that needs no change */
    unsigned unfit;       /* those in which a vault refuses it */
    const char *obstacle; /* for a key whose copies are all unfit */
} changes[] = {
    [PL_HSM_FREEZE] = {"freeze", "Freeze these keys?", "frozen",
                       "Freeze: nobody can use them until they are unfrozen.", FROZEN, DELETED,
                       "the key is deleted"},
    [PL_HSM_UNFREEZE] = {"unfreeze", "Unfreeze these keys?", "unfrozen",
                         "Unfreeze: they can be used again.", ACTIVE, DELETED,
                         "the key is deleted; run `pleiad key restore` first"},
    [PL_HSM_DELETE] = {"delete", "Delete these keys?", "deleted",
                       "Delete: they can be restored for seven days.", DELETED, 0, NULL},
    [PL_HSM_RESTORE] = {"restore", "Restore these keys?", "restored",
                        "Restore: they come back frozen.", ACTIVE | FROZEN, 0, NULL},
    [PL_HSM_DESTROY] = {"destroy", "Destroy these keys?", "destroyed",
                        "Destroy: they can never be recovered, and their audit history goes with "
                        "them, except in a team's `pleiad audit read --all`.",
                        0, ACTIVE | FROZEN,
                        "the key is not deleted; run `pleiad key delete` first"},
};

static unsigned state_of(const struct pl_report_vault *v)
{
    if (v->why || v->pending)
        return UNKNOWN;
    if (strcmp(v->state, "active") == 0)
        return ACTIVE;
    if (strcmp(v->state, "frozen") == 0)
        return FROZEN;
    return strcmp(v->state, "deleted") == 0 ? DELETED : UNKNOWN;
}

/* A caller may be allowed to change a state that they cannot read. */
static unsigned read_states(struct pl_admin *admin)
{
    unsigned states = pl_admin_status(admin) == PL_OK ? 0 : UNKNOWN;
    for (size_t i = 0; i < pl_admin_report(admin)->vaults; i++)
        states |= state_of(&pl_admin_report(admin)->vault[i]);
    return states;
}

static pl_err plan(struct tool_each *e, struct tool_each_key *key, struct pl_admin *admin,
                   void *arg)
{
    const enum pl_hsm_change *change = arg;
    const struct state_change *c = &changes[*change];
    const unsigned states = read_states(admin);
    if (!(states & ~c->unfit))
        return tool_each_set(e, key, TOOL_KEY_FAILED, c->obstacle);
    key->has_it = !(states & ~c->reached);
    /* A freeze or deletion is sent again, because it also reaches copies that the descriptor does
     * not name, and an interrupted command may have missed those. */
    const bool resends =
        *change == PL_HSM_FREEZE || (*change == PL_HSM_DELETE && tool_text(e->t, "approval"));
    if (key->has_it && !resends)
        return tool_each_set(e, key, TOOL_KEY_ALREADY, "");
    return tool_each_set(e, key, TOOL_KEY_PLANNED, c->effect);
}

static pl_err apply(const struct tool_changing *k)
{
    const enum pl_hsm_change *change = k->arg;
    const struct pl_admin_options options = tool_change_options(k);
    if (k->key->has_it && *change == PL_HSM_DELETE && !options.approvals)
        return tool_each_set(k->each, k->key, TOOL_KEY_ALREADY, "");
    PL_TRY(pl_admin_change(k->admin, *change, &options));
    if (*pl_hsm_detail())
        tool_note(k->each->t, "%s: %s", k->key->health->name, pl_hsm_detail());
    return k->key->has_it ? tool_each_set(k->each, k->key, TOOL_KEY_ALREADY, "") : PL_OK;
}

int tool_keys_change_state(struct tool *t, enum pl_hsm_change change)
{
    const struct state_change *c = &changes[change];
    return tool_change_keys(
        t, plan,
        &(struct tool_change){.question = c->question,
                              .done = c->done,
                              .always_asks = change == PL_HSM_DESTROY,
                              .with_deleted = !(c->unfit & DELETED),
                              .removes = change == PL_HSM_DELETE || change == PL_HSM_DESTROY,
                              .op = c->op,
                              .apply = apply,
                              .arg = &change});
}
