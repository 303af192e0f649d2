/* The real inventory, on what the vaults and the record of the model say. */
#include "client/inventory/health.h"
#include "client/vault_list/list.h"
#include "tests/deployment/custody/world.h"
#include "vault/team/holdings.h"

#include <limits.h>
#include <stdlib.h>

static void require(pl_err e) { PL_ASSERT(e == PL_OK); }

static void list_vaults(struct pl_health *h, const struct world *w)
{
    static struct pl_api_listed_vault listed[VAULTS];
    static struct pl_place places[VAULTS];
    static struct pl_vault_list list = {.m.vaults.v = listed};
    static struct pl_anchor anchor = {.list = &list, .follows = true};
    static struct pl_hsm hsm = {.anchor = &anchor, .place = places};
    h->hsm = &hsm;
    hsm.places = 0;
    for (uint8_t i = 0; i < w->vaults; i++) {
        const struct pl_place place = {.vault_id = {(uint8_t)(i + 1)}};
        struct pl_health_vault *v = h->vault[h->vaults++] = pl_health_alloc(h, sizeof(*v));
        PL_ASSERT(v);
        v->place = place;
        v->member = w->vault[i].listed;
        v->answered = v->shown.listed = w->vault[i].up;
        v->error = v->answered ? PL_OK : PL_FAIL(NET_CONNECT);
        v->machine[0] = v->answered ? w->vault[i].machine : 0;
        v->held = pl_wr_heap(SLOTS * sizeof(struct pl_held));
        if (!v->member)
            continue;
        listed[hsm.places].vault_id[0] = place.vault_id[0];
        places[hsm.places++] = place;
    }
    list.m.vaults.n = hsm.places;
}

/* A vault lists what it has told the survey, which may be a lie. */
static void list_copy(struct pl_health *h, const struct pl_copy *c)
{
    struct pl_health_vault *v = h->vault[c->vault_id[0] - 1];
    struct pl_api_key_item item = {.state = c->state == PL_COPY_DELETED  ? "deleted"
                                            : c->state == PL_COPY_ACTIVE ? "active"
                                                                         : "frozen",
                                   .has_version = c->version != 0,
                                   .version = c->version,
                                   .min_version = c->min_version,
                                   .policy_common = {c->policy[0]}};
    struct pl_held held = {.item = pl_health_copy(h, &item, sizeof(item)),
                           .live = pl_state_is_kept(c->state)};
    if (c->state == PL_COPY_FROZEN || c->state == PL_COPY_HANDED_OVER)
        held.frozen_by = c->state == PL_COPY_FROZEN ? "request" : "hand_over";
    require(pl_holding_digest(h->crypto, held.digest, c->vault_id, c->handle));
    pl_wr_bytes(&v->held, pl_span(&held, sizeof(held)));
    pl_holdings_sort(v);
}

static void take_record(struct pl_health *h, struct pl_health_entry *e, const struct world *w)
{
    static struct pl_api_former_copy former[SLOTS];
    static struct pl_span state_due[SLOTS], versions_due[SLOTS];
    const struct pl_plan *r = &w->record;
    struct pl_api_wanted m = {.has_change = r->changing,
                              .reviewed = r->changing,
                              .copies = pl_plan_has_own_handles(r) ? 0 : r->copies,
                              .formers.v = former,
                              .min_version = r->min_version,
                              .moves = r->moves,
                              .policy = {r->policy[0]},
                              .state = pl_action_word((enum pl_action_kind)r->state),
                              .state_due.v = state_due,
                              .version = r->version,
                              .versions_due.v = versions_due};
    for (const struct pl_copy *c = w->recorded; c < w->recorded + r->n; c++) {
        if (c->state_due)
            state_due[m.state_due.n++] = PL_ARR(c->vault_id);
        if (c->versions_due)
            versions_due[m.versions_due.n++] = PL_ARR(c->vault_id);
        if (c->role == PL_ROLE_FORMER)
            former[m.formers.n++] = (struct pl_api_former_copy){
                .vault_id = {c->vault_id[0]}, .handle = {c->handle[0]}, .machine = {c->machine[0]}};
        if (c->role == PL_ROLE_INCOMING)
            m.incoming[0] = c->vault_id[0];
        if (c->leaving)
            m.leaving[0] = c->vault_id[0];
    }
    m.has_incoming = m.incoming[0] != 0;
    m.has_leaving = m.leaving[0] != 0;
    pl_health_take_wanted(h, e, &m, true);
}

static struct pl_health_entry *read_key(struct pl_health *h, const struct world *w)
{
    struct pl_health_entry *e;
    unsigned holders = 0;
    for (size_t i = 0; i < w->record.n; i++)
        holders += w->recorded[i].role == PL_ROLE_HOLDER;
    require(pl_entry_new(&e, h, "key"));
    require(pl_entry_reserve(h, e, holders));
    pl_entry_set_kind(e, w->plan.kind, w->plan.needed, holders);
    for (const struct pl_copy *c = w->recorded; c < w->recorded + w->record.n; c++) {
        if (c->role != PL_ROLE_HOLDER)
            continue;
        struct pl_copy_health *holder = pl_entry_add_copy(e, h->vault[c->vault_id[0] - 1]);
        holder->is->vault_id[0] = c->vault_id[0];
        holder->is->handle[0] = holder->holder.handle[0] = c->handle[0];
    }
    take_record(h, e, w);
    return e;
}

struct advice take_status(const struct world *w)
{
    static struct pl_crypto *crypto;
    static struct pl_problem problem;
    struct pl_health *h = calloc(1, sizeof(*h));
    PL_ASSERT(h);
    if (!crypto)
        require(pl_crypto_new(&crypto));
    h->crypto = crypto;
    h->witness_margin = INT_MAX;
    list_vaults(h, w);
    PL_EACH_COPY(c, &w->plan)
        if (pl_copy_exists(c))
            list_copy(h, c);
    struct pl_health_entry *e = read_key(h, w);
    require(pl_holdings_match(h, e));
    pl_entry_assess(h, e);
    if (!pl_chore_of(&problem, e))
        (void)pl_problem_of(&problem, e);
    const struct advice advice = {.repairs = strcmp(problem.command, "pleiad repair --all") == 0,
                                  .is_lost = e->key.verdict == PL_VERDICT_LOST,
                                  .text = problem.text};
    h->crypto = NULL;
    pl_health_free(h);
    return advice;
}
