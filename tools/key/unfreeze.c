/* pleiad key unfreeze --all: accepting a change of the vaults' configuration for every key. */
#include "tools/key/custody.h"

#include <string.h>

/* A copy's `frozen_by`. The first row that any copy of a key has decides. */
static const struct cause {
    const char *word, *skipped, *planned;
} causes[] = {
    {"hand_over", "frozen by a hand-over, which `pleiad repair` finishes", NULL},
    {"restore",
     "restored from a backup; `pleiad constellation confirm` unfreezes the team's keys, and "
     "--include-deliberate the others",
     "RESTORED FROM A BACKUP, so it lacks any later change."},
    {"request", "frozen on request; --include-deliberate unfreezes such keys too",
     "FROZEN ON REQUEST, and not just by a change of the vaults' configuration."},
    {"", "a vault does not say why it is frozen; --include-deliberate unfreezes such keys too",
     "POSSIBLY FROZEN ON REQUEST: a vault does not say why."},
    {"configuration", NULL,
     "Frozen by a change of the vaults' configuration. Unfreezing accepts that change."},
};

/* NULL if no copy is frozen. */
static const struct cause *cause_of(const struct pl_key_health *key)
{
    for (size_t c = 0; c < sizeof(causes) / sizeof(*causes); c++)
        for (size_t i = 0; i < key->holders; i++) {
            const struct pl_holder_health *v = pl_health_holder(key, i);
            if (strcmp(v->state, "frozen") == 0 && strcmp(v->frozen_by, causes[c].word) == 0)
                return &causes[c];
        }
    return NULL;
}

/* A copy whose vault is down may be frozen too. */
static void check_unfrozen(struct tool_each *e, struct tool_each_key *key)
{
    bool listed = false;
    for (size_t i = 0; i < key->health->holders; i++) {
        const struct pl_holder_health *v = pl_health_holder(key->health, i);
        listed |= *v->state != '\0';
        if (*v->state || pl_err_code(v->error) == PL_E_DENIED)
            continue;
        e->unreachable = true;
        tool_each_set(e, key, TOOL_KEY_FAILED,
                      "a vault did not list its keys, and may have it frozen");
        return;
    }
    if (!listed)
        tool_each_set(e, key, TOOL_KEY_SKIPPED, "no vault lists it to this caller");
}

static void plan(struct tool_each *e, struct tool_each_key *key)
{
    const struct cause *cause = cause_of(key->health);
    if (!cause)
        check_unfrozen(e, key);
    else if (!cause->skipped || (cause->planned && tool_flag(e->t, "include-deliberate")))
        tool_each_set(e, key, TOOL_KEY_PLANNED, cause->planned);
    else
        tool_each_set(e, key, TOOL_KEY_SKIPPED, cause->skipped);
}

static void skip_refrozen(struct tool_each *e, const struct pl_health *now)
{
    for (size_t i = 0; i < pl_health_keys(now); i++) {
        const struct cause *cause = cause_of(pl_health_key(now, i));
        struct tool_each_key *key = tool_each_find(e, pl_health_key(now, i)->name);
        if (key && key->outcome == TOOL_KEY_PLANNED && cause && cause != cause_of(key->health))
            tool_each_set(e, key, TOOL_KEY_SKIPPED, "frozen for another reason in the meantime");
    }
}

/* Somebody may have frozen a key while the question was open. Only a team's inventory has its KV
 * keys. */
pl_err tool_unfreeze_recheck(struct tool_each *e)
{
    struct pl_health *now;
    PL_TRY(pl_hsm_inventory(&now, e->hsm, 0));
    skip_refrozen(e, now);
    pl_health_free(now);
    if (!e->finder.tracked)
        return PL_OK;
    PL_TRY(pl_inventory_of_keys(&now, e->hsm, 0));
    skip_refrozen(e, now);
    pl_health_free(now);
    return PL_OK;
}

int tool_unfreeze_survey(struct tool_each *e, const struct tool_change *change)
{
    (void)change;
    for (size_t i = 0; i < e->keys; i++)
        if (e->key[i].outcome == TOOL_KEY_OPEN)
            plan(e, &e->key[i]);
    return -1;
}
