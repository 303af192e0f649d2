#include "client/inventory/repairers.h"
#include "client/inventory/policies.h"
#include "client/inventory/problem.h"
#include "client/vault_list/team.h"
#include "private/mounts.h"

struct pl_repair_terms pl_entry_repair_terms(const struct pl_health *h,
                                             const struct pl_health_entry *e,
                                             const struct pl_policy *policy,
                                             const struct pl_roster *roster)
{
    const bool is_limited = e->kind == PL_KIND_REPLICAS && !pl_kv_is_key_name(e->key.name);
    struct pl_repair_terms t = {.policy = policy,
                                .roster = roster,
                                .holds = &h->holds,
                                .kind = e->kind,
                                .replicas = is_limited ? e->total : 0,
                                .unlinkable = e->unlinkable,
                                .is_value = e->value_version != 0,
                                .is_users = e->key.outside ||
                                            (pl_maker_is_application(e->maker) && !e->unlinkable)};
    pl_repair_terms_set_maker(&t, roster, e->key.maker ? e->key.maker : "");
    return t;
}

/* A customer's secrets have advice of their own, and so have a secret's KV key and an item without
 * a copy to spare. Any administrator can repair a secret whose shares the vaults rebuild. */
static bool depends_on_team(const struct pl_health_entry *e)
{
    if (e->customer || e->kv_key || e->damaged || e->superseded || e->is_abandoned_key ||
        e->key.verdict == PL_VERDICT_LOST || pl_plan_deletion(&e->plan))
        return false;
    PL_EACH_HOLDER(c, e)
        if (e->takes_cards && pl_holder_is_current(c) && c->cards.rebuildable)
            return false;
    return e->total > e->need.to_survive;
}

void pl_repairers_read(struct pl_health *h)
{
    if (!pl_anchor_roster(h->hsm->anchor))
        return;
    for (size_t i = 0; i < h->entries; i++) {
        struct pl_health_entry *item = h->entry[i];
        for (struct pl_health_entry *e = item->parts ? item->parts : item; e; e = e->next) {
            const struct pl_copy_health *c = pl_entry_described_copy(e);
            if (c && (e->unlinkable || depends_on_team(e)))
                e->policy = pl_copy_policy(h, c);
        }
    }
}

/* ---- The status ------------------------------------------------------------------------------ */

bool pl_repairer_problem(struct pl_problem *out, const struct pl_health *h,
                         const struct pl_health_entry *e)
{
    *out = (struct pl_problem){.status = PL_HEALTH_OK, .names_many = true};
    if (!e->policy || !depends_on_team(e))
        return false;
    struct pl_repair_terms terms =
        pl_entry_repair_terms(h, e, e->policy, pl_anchor_roster(h->hsm->anchor));
    terms.is_frozen = e->key.verdict == PL_VERDICT_SUSPENDED;
    const char *why = pl_why_unrepairable(&terms);
    if (why)
        say(out, "", "nobody could repair it after the loss of a vault, because %s", why);
    return why != NULL;
}

void pl_problem_name_resharer(struct pl_problem *p, struct pl_health *h,
                              const struct pl_health_entry *e)
{
    const char *resharer = NULL;
    if (!p->as || !*p->as || !(e->unlinkable || e->policy))
        return;
    if (e->policy) {
        const struct pl_repair_terms terms =
            pl_entry_repair_terms(h, e, e->policy, pl_anchor_roster(h->hsm->anchor));
        resharer = pl_find_resharer(&terms);
    }
    p->as = resharer ? pl_health_text(h, "%s", resharer) : "";
    if (resharer || !e->unlinkable)
        return;
    *p->command = '\0';
    APPEND(p, "; %s",
           e->policy ? "none of them may read it, so " PL_NO_RESHARER_REMEDY
                     : "an administrator's `pleiad status` says who can");
}

/* ---- Changes of the team --------------------------------------------------------------------- */

static const char *what_is_lost(const struct pl_repair_terms *before,
                                const struct pl_repair_terms *after)
{
    return pl_why_unrepairable(before) ? NULL : pl_why_unrepairable(after);
}

const char *pl_entry_loses_repairer(const struct pl_health *h, const struct pl_health_entry *e,
                                    const struct pl_roster *now, const struct pl_roster *next)
{
    if (!now || !e->policy || !depends_on_team(e))
        return NULL;
    struct pl_repair_terms before = pl_entry_repair_terms(h, e, e->policy, now), after = before;
    if (!next) {
        before.holds = NULL;
        return what_is_lost(&before, &after);
    }
    after.roster = next;
    const char *why = what_is_lost(&before, &after);
    /* A member who is only suspended could have been resumed. */
    before.holds = after.holds = NULL;
    return why ? why : what_is_lost(&before, &after);
}
