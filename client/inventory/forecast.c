/* What a repair would do about an entry. The plan decides that, as it does for the repair.
 *
 * An inventory knows less than a survey. It assumes that a copy whose details are hidden is as the
 * record says, and that the key's policy allows every copy and accepts every vault. */
#include "client/inventory/health.h"
#include "client/place.h"
#include "client/vault_list/team.h"

#include <limits.h>
#include <stdlib.h>
#include <string.h>

/* ---- The plan -------------------------------------------------------------------------------- */

/* The entry has one copy for a holder and its successor, and the plan has one for each. */
static void add_successor(struct pl_plan *p, const struct pl_health_entry *e,
                          const struct pl_copy_health *c)
{
    struct pl_copy *holder = &p->copy[c - e->copy];
    struct pl_copy *next = pl_plan_add(p, c->vault->place.vault_id, holder->handle);
    holder->successor = false;
    next->successor = true;
    next->state = holder->state;
    if (p->rebuilds && pl_entry_bars_successor(e, c))
        next->failed = 1U << PL_DO_REBUILD;
    next->policy_due = holder->policy_due;
    pl_copy_forget(holder, PL_COPY_UNKNOWN);
    pl_plan_follow_successor(p, holder, next);
}

/* Gives a copy that the entry has not read what its vault has listed. */
static void read_copy(struct pl_copy *c, struct pl_health *h, const struct pl_health_vault *v)
{
    struct pl_held *held = NULL;
    if (v && !pl_span_zero(PL_ARR(c->handle)))
        h->no_memory |= pl_held_find(&held, h, v, c->handle) != PL_OK;
    if (held)
        pl_held_describe(c, held);
    else if (!c->successor)
        c->state = PL_COPY_ABSENT;
}

static void assess_copy(struct pl_copy *c, const struct pl_plan *p, struct pl_health *h,
                        bool is_read)
{
    const struct pl_health_vault *v = pl_health_vault_of(h, c->vault_id);
    const bool is_listed = pl_place_find(h->hsm->place, h->hsm->places, c->vault_id) != NULL;
    if (!is_read)
        read_copy(c, h, v);
    if ((v && v->error != PL_OK) || (!is_listed && (c->role != PL_ROLE_HOLDER || !v))) {
        pl_copy_forget(c, PL_COPY_UNKNOWN);
        c->gone = h->hsm->places && !is_listed;
        return;
    }
    if (v && is_listed)
        memcpy(c->machine, v->machine, sizeof(c->machine));
    c->eligible = c->accepted =
        is_listed && (!pl_plan_has_own_handles(p) || c->role == PL_ROLE_HOLDER ||
                      pl_span_zero(PL_ARR(c->handle)));
}

/* Only a vault's refusal shows that a team's former copy needs the quorum, and only the whole
 * folder shows whether a blob needs one. So no repair is advised for either. */
static void assume(struct pl_copy *c, const struct pl_plan *p, const struct pl_health_entry *e)
{
    c->retained = p->of_team;
    c->serves_blob = c->role == PL_ROLE_FORMER && p->kind == PL_KIND_REPLICAS &&
                     pl_copy_is_live(c) &&
                     pl_key_type_of(pl_span_str(e->key.type)) == PL_KEY_AES256_GCM;
    if (c->state == PL_COPY_HIDDEN)
        c->state = PL_COPY_ACTIVE;
    if (!pl_copy_is_live(c))
        return;
    c->counted = true;
    c->derives = p->kind == PL_KIND_REPLICAS && e->key.holders > 1;
    if (!c->share.described) {
        c->version = p->version;
        c->min_version = p->min_version;
    }
    if (c->role == PL_ROLE_HOLDER && !pl_copy_has_policy(c))
        memcpy(c->policy, p->policy, sizeof(c->policy));
}

static void assume_policy(struct pl_plan *p)
{
    PL_EACH_COPY(c, p)
        if (c->role == PL_ROLE_HOLDER && pl_copy_has_policy(c))
            return;
    p->policy[0] |= pl_span_zero(PL_ARR(p->policy));
}

static void add_copies(struct pl_plan *p, const struct pl_health *h,
                       const struct pl_health_entry *e, size_t places)
{
    static const uint8_t none[sizeof(p->copy->handle)];
    memcpy(p->copy, e->plan.copy, e->plan.n * sizeof(*p->copy));
    PL_EACH_HOLDER(c, e)
        if (c->is->successor)
            add_successor(p, e, c);
    for (size_t i = 0; i < places; i++)
        if (!pl_plan_holder_at(p, h->hsm->place[i].vault_id))
            pl_plan_add(p, h->hsm->place[i].vault_id,
                        pl_plan_has_own_handles(p) ? none : p->copy->handle);
}

/* Returns a change of policy that a hold asks for, which the plan itself cannot want. */
static struct pl_action make_plan(struct pl_plan *p, struct pl_health *h,
                                  const struct pl_health_entry *e)
{
    const struct pl_roster *roster = pl_anchor_roster(h->hsm->anchor);
    p->limit = UINT_MAX;
    p->goals = e->forecast.rests ? PL_GOAL_POLICY | PL_GOAL_VERSIONS : PL_GOAL_ALL;
    p->owner = true;
    p->of_team = roster != NULL;
    p->lacks_quorum = pl_needs_cosigners(h->hsm->anchor);
    p->observes_placement = p->of_team && p->kind == PL_KIND_REPLICAS && !e->key.outside;
    p->is_value = e->value_version != 0;
    PL_EACH_COPY(c, p)
        assess_copy(c, p, h, c < p->copy + e->key.holders && !e->plan.copy[c - p->copy].successor);
    assume_policy(p);
    PL_EACH_COPY(c, p) {
        assume(c, p, e);
        /* A narrowing would have left a hold, and any other change of policy needs the quorum. */
        if (p->lacks_quorum && h->holds.roster && !e->unlinkable && !c->held)
            c->failed |= 1U << PL_DO_SET_POLICY;
    }
    pl_plan_doubt_departure(p);
    for (size_t i = 0; i < e->key.holders; i++)
        if (e->plan.copy[i].successor && pl_copy_stays(&p->copy[i]) && !p->moves)
            p->copy[i].leaving = true;
    if (pl_plan_has_members(p))
        pl_plan_observe_members(p, pl_plan_sharing(p).member);
    pl_plan_observe(p);
    if (!h->holds.roster)
        return (struct pl_action){0};
    return pl_plan_recall(p, pl_entry_is_mostly_frozen(e));
}

/* ---- Reading it ------------------------------------------------------------------------------ */

/* The status has advice of its own on a vault that is silent, and on a loss.
 * A former copy that must be kept is no problem of the key. */
static bool is_reported(enum pl_obstacle obstacle, enum pl_plan_part part,
                        const struct pl_health_entry *e)
{
    if (obstacle == PL_LEFT_SILENT)
        return part != PL_PART_FORMERS && (e->unfinished || e->lacks_copy);
    return obstacle && part != PL_PART_FORMERS && obstacle != PL_LEFT_LOST;
}

static void note_obstacle(struct pl_forecast *f, struct pl_health *h, const struct pl_plan *p,
                          struct pl_action a)
{
    struct pl_left left;
    pl_plan_explain(&left, p, a);
    f->obstacle = a.obstacle;
    f->explanation = pl_health_text(h, "%s", left.text);
}

/* Whether the action concerns only a copy that the key does not use. */
static bool is_tidying(struct pl_action a, enum pl_plan_part part)
{
    return a.at->role != PL_ROLE_HOLDER && (part == PL_PART_FORMERS || part == PL_PART_NARROWING);
}

static void note_action(struct pl_forecast *f, struct pl_health *h, struct pl_action a,
                        enum pl_plan_part part)
{
    char text[PL_DETAIL_SIZE];
    if (!f->action && !is_tidying(a, part))
        f->action = a.kind;
    if (f->first_step)
        return;
    pl_action_text(text, a);
    f->first_step = pl_health_text(h, "%s", text);
}

/* An action may remove the obstacles of the other parts, but it provides no vault. */
static void read_parts(struct pl_health *h, struct pl_health_entry *e, const struct pl_plan *p)
{
    struct pl_forecast *f = &e->forecast;
    struct pl_action first = {0};
    for (enum pl_plan_part part = 0; part < PL_PLAN_PARTS; part++) {
        const struct pl_action a = pl_plan_part(p, part);
        if (a.kind)
            note_action(f, h, a, part);
        if (is_reported(a.obstacle, part, e) && (!first.obstacle || pl_lacks_vault(a.obstacle)))
            first = a;
    }
    if (first.obstacle && (!f->action || pl_lacks_vault(first.obstacle)))
        note_obstacle(f, h, p, first);
}

/* Nobody should reshare a tracked secret for a share that the vaults will be able to rebuild. */
static void read_rebuilds(struct pl_health *h, struct pl_health_entry *e, struct pl_plan *p)
{
    PL_EACH_HOLDER(c, e) {
        struct pl_copy *successor = pl_plan_add(p, c->vault->place.vault_id, c->is->handle);
        const struct pl_action a = pl_plan_rebuild(p, successor);
        c->rebuildable = a.kind || a.obstacle;
        if (a.obstacle && e->key.outside && e->forecast.action == PL_DO_RESHARE) {
            e->forecast.action = PL_DO_NOTHING;
            note_obstacle(&e->forecast, h, p, a);
        }
    }
}

/* Whether the record calls a change unfinished that every holder has. A repair corrects that. */
static bool has_stale_record(const struct pl_health_entry *e, const struct pl_plan *p)
{
    PL_EACH_COPY(c, p)
        if ((c->state_due || c->versions_due) && !c->gone)
            return false;
    return e->unfinished && !e->forecast.obstacle && !p->changing;
}

static bool rests(const struct pl_health_entry *e)
{
    return e->key.verdict == PL_VERDICT_SUSPENDED &&
           (e->dormant || (!pl_is_narrowing(e->plan.state) && pl_plan_deletion(&e->plan)));
}

static bool is_certified_by_owner(const struct pl_health *h, const struct pl_health_entry *e)
{
    struct pl_wr text PL_CLEANUP(pl_wr_free) = pl_wr_heap(PL_DESCRIPTOR_MAX);
    char path[PL_HSM_PATH_SIZE];
    return pl_store_path(path, h->hsm->folder, e->key.name, PL_STORE_KEY) == PL_OK &&
           pl_file_read(&text, path, PL_DESCRIPTOR_MAX) == PL_OK &&
           !pl_span_contains(pl_wr_span(&text), h->hsm->anchor->certificate);
}

/* An adoption lets the administrators list each key that it gives to the team. */
static bool stays_with_former_owner(const struct pl_health *h, const struct pl_health_entry *e)
{
    const struct pl_roster *roster = pl_anchor_roster(h->hsm->anchor);
    const struct pl_roster_member *caller =
        roster ? pl_anchor_member(h->hsm->anchor, h->hsm->app) : NULL;
    return e->hidden && caller && roster->m.has_adopted &&
           (caller->admin_bit || caller->maintains) && is_certified_by_owner(h, e);
}

static void leave_to_former_owner(struct pl_forecast *f)
{
    *f = (struct pl_forecast){
        .obstacle = PL_LEFT_NOT_OWNER,
        .explanation = "it has stayed with owner.pem since the adoption; repair it with --dir "
                       "naming the folder former-owner, after adding a sealed vault if it needs a "
                       "new copy",
        .rests = f->rests};
}

void pl_entry_forecast(struct pl_health *h, struct pl_health_entry *e)
{
    struct pl_forecast *f = &e->forecast;
    struct pl_plan p = e->plan;
    if (!p.n)
        return;
    const size_t places = h->hsm->places; /* a refresh of the vault list may change it */
    struct pl_copy *copy PL_CLEANUP(pl_heap_cleanup) = calloc(2 * p.n + places, sizeof(*copy));
    h->no_memory |= !copy;
    if (!copy)
        return;
    p.copy = copy;
    f->rests = rests(e);
    p.rebuilds = pl_entry_cards_allow_rebuild(e);
    add_copies(&p, h, e, places);
    const struct pl_action recalled = make_plan(&p, h, e);
    read_parts(h, e, &p);
    if (p.rebuilds)
        read_rebuilds(h, e, &p);
    if (recalled.kind && f->action != PL_DO_FREEZE)
        *f = (struct pl_forecast){.action = recalled.kind, .rests = f->rests};
    if (f->action && !e->key.outside && stays_with_former_owner(h, e))
        leave_to_former_owner(f);
    const enum pl_item_verdict verdict = e->key.verdict;
    e->key.repairable = (f->action || has_stale_record(e, &p)) && verdict != PL_VERDICT_LOST &&
                        verdict != PL_VERDICT_SUSPENDED && verdict != PL_VERDICT_OK;
}
