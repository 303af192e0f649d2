/* Taking an inventory while others keep writing:
 *
 *  1. Read the records and the folder.
 *  2. Ask every vault for its copies.
 *  3. Read the records that have changed. A descriptor that appears only now is fresh: the vaults
 *     have just confirmed its copies to its writer, so they need not be in the answers of step 2.
 *  4. Match copies to descriptors. If some are left, ask the vaults again. A copy that was live
 * both times had to have its record in between, so it is unaccounted. */
#include "client/inventory/customers.h"
#include "client/inventory/deletions.h"
#include "client/inventory/owners.h"
#include "client/hsm/attempts.h"
#include "client/hsm/round.h"
#include "client/inventory/providers.h"
#include "client/inventory/sources.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

/* ---- Items ----------------------------------------------------------------------------------- */

static pl_err add_item(struct pl_health *h, const struct pl_named *named, struct pl_health_entry *e)
{
    if (!e)
        return PL_OK;
    e->source = named->name;
    PL_TRY(pl_holdings_match(h, e));
    pl_entry_assess(h, e);
    return pl_health_add(h, e);
}

/* Whether both are of one key, or `later` has later shares under the same name and binding. */
static bool continues(const struct pl_health_entry *later, const struct pl_health_entry *e)
{
    return !later->damaged && !e->damaged &&
           pl_kin_continues(pl_kinship(&e->lineage, &later->lineage));
}

/* A value that its path does not name is garbage, provided that the path's record was read. */
static bool has_unreadable_path(const struct pl_sources *s, const struct pl_named *value)
{
    char name[PL_KV_ENTRY_NAME + 1];
    (void)snprintf(name, sizeof(name), "%.*s", PL_KV_ENTRY_NAME, value->name);
    const struct pl_named *path = pl_sources_find(s, name);
    return path ? path->recorded != NULL : !s->listed_all;
}

/* A restored record lacks the rotations that this folder has seen since the backup. */
static void prefer_record(const struct pl_sources *s, struct pl_named *named)
{
    if (s->reader->reg.by.awaiting && named->local->plan.version > named->recorded->plan.version) {
        named->recorded->plan.version = named->local->plan.version;
        named->recorded->plan.derived = named->local->plan.derived;
    }
    named->local = NULL;
}

static pl_err add_name(struct pl_sources *s, struct pl_named *named)
{
    struct pl_health_entry *local = named->local;
    if (pl_kv_name_kind(pl_span_str(named->name)) == PL_KV_PART && !has_unreadable_path(s, named))
        return PL_OK;
    if (local && named->recorded && continues(named->recorded, local))
        prefer_record(s, named);
    else if (local && named->removed)
        local->plan.state = PL_HSM_DESTROY;
    PL_TRY(add_item(s->report, named, named->recorded));
    pl_sources_note_unpinned(s, named);
    return add_item(s->report, named, named->local);
}

pl_err pl_sources_add_items(struct pl_sources *s)
{
    for (struct pl_named *named = s->names; named; named = named->next)
        PL_TRY(named->path ? PL_OK : add_name(s, named));
    for (struct pl_named *named = s->names; named; named = named->next)
        PL_TRY(named->path ? pl_secret_add(s, named) : PL_OK);
    pl_health_arrange(s->report);
    pl_deletions_omit_tracked(s->report);
    return PL_OK;
}

/* ---- Unaccounted copies ---------------------------------------------------------------------- */

static size_t count_unaccounted(struct pl_health *h)
{
    h->summary.unaccounted = h->summary.stale = 0;
    for (size_t i = 0; i < h->vaults; i++) {
        struct pl_health_vault *v = h->vault[i];
        v->shown.unaccounted = 0;
        PL_EACH_HELD(c, v) {
            v->shown.unaccounted += c->live && !c->explained;
            h->summary.stale += c->stale && !c->explained && v->member;
        }
        h->summary.unaccounted += v->member ? v->shown.unaccounted : 0;
    }
    return h->summary.unaccounted;
}

static bool is_lost(const struct pl_health_entry *e)
{
    return e && (e->damaged || e->key.verdict == PL_VERDICT_LOST);
}

static pl_err note_unfinished_split(struct pl_health *h, const char *name)
{
    struct pl_health_entry *e;
    for (e = h->splitting; e; e = e->next)
        if (e->source == name)
            return PL_OK;
    PL_TRY(pl_entry_new(&e, h, name));
    e->source = name;
    e->next = h->splitting;
    h->splitting = e;
    return PL_OK;
}

/* An abandoned attempt to split a secret is frozen and deleted with the one that got its name. */
static bool is_mentioned_key(const struct pl_health_entry *e, const struct pl_mention *m)
{
    return e && (pl_kinship(&e->lineage, &m->of) != PL_KIN_NONE ||
                 (m->is_attempt && e->kind == PL_KIND_SPLIT));
}

/* A former or unfinished copy belongs to the item of its own key, unless that key may depend on it.
 * The copies of a creation that is still running are about to have an item. */
static bool belongs_to_item(const struct pl_mention *m)
{
    const struct pl_named *by = m->by;
    if (by->needs_spares || is_lost(by->recorded) || is_lost(by->local))
        return false;
    return is_mentioned_key(by->recorded, m) || is_mentioned_key(by->local, m) ||
           (by->is_leased && !by->recorded);
}

static pl_err explain_spare_copy(struct pl_health *h, struct pl_held *held,
                                 const struct pl_mention *m)
{
    struct pl_health_entry *e = m->by->recorded;
    const bool is_spare = held->live && !held->explained;
    if (belongs_to_item(m)) {
        held->explained = true;
        if (is_spare && e) {
            e->has_former = true;
            e->has_open_former |= !held->frozen_by && m->of.generation < e->lineage.generation;
        }
    }
    if (is_spare && m->by->is_splitting)
        return note_unfinished_split(h, m->by->name);
    return PL_OK;
}

static pl_err explain_spare_copies(const struct pl_sources *s)
{
    struct pl_health *h = s->report;
    const struct pl_mention *m = (const void *)s->mentions.p;
    for (size_t n = s->mentions.n / sizeof(*m); n > 0; n--, m++)
        for (size_t i = 0; i < h->vaults; i++) {
            struct pl_held *held = NULL;
            if (h->vault[i]->shown.unaccounted)
                PL_TRY(pl_held_find(&held, h, h->vault[i], m->handle));
            if (held)
                PL_TRY(explain_spare_copy(h, held, m));
        }
    return PL_OK;
}

static pl_err find_unaccounted(const struct pl_sources *s, struct pl_hsm *asking)
{
    struct pl_health *again PL_CLEANUP(pl_health_cleanup) = NULL;
    struct pl_health *h = s->report;
    (void)count_unaccounted(h);
    PL_TRY(explain_spare_copies(s));
    if (!count_unaccounted(h))
        return PL_OK;
    PL_TRY(pl_holdings_again(&again, h, asking));
    for (size_t i = 0; i < h->vaults; i++) {
        const struct pl_health_vault *now = again->vault[i], *v = h->vault[i];
        if (!now->shown.listed || now->shown.complete != v->shown.complete ||
            (asking != h->hsm && !now->shown.complete))
            continue;
        PL_EACH_HELD(c, v) {
            const struct pl_held *still = pl_held_by_digest(now, c->digest);
            c->explained |= !still || !still->live;
        }
    }
    (void)count_unaccounted(h);
    return PL_OK;
}

/* ---- The vaults ------------------------------------------------------------------------------ */

static pl_err add_vaults(struct pl_health *h, const struct pl_inventory_order *order)
{
    struct pl_health_vault *v;
    for (size_t i = 0; i < h->hsm->places; i++)
        PL_TRY(pl_health_vault(&v, h, &h->hsm->place[i]));
    h->summary.members = (unsigned)h->vaults;
    for (size_t i = 0; i < order->places; i++) {
        PL_TRY(pl_health_vault(&v, h, &order->place[i]));
        v->leaving = true;
    }
    h->summary.vaults = h->vaults;
    return PL_OK;
}

/* A sole owner's key lists only that owner's keys. The operator's key shows all copies. */
static pl_err ask_as_operator(struct pl_hsm **out, struct pl_health *h, const char *key)
{
    struct pl_health *all PL_CLEANUP(pl_health_cleanup) = NULL;
    const struct pl_app_config app = {.client_key = key, .no_tee = true};
    PL_TRY(
        pl_hsm_open(out, &PL_HSM_CONFIG(.folder = h->hsm->folder, .app = &app, .connections = 1)));
    PL_TRY(pl_holdings_again(&all, h, *out));
    for (size_t i = 0; i < h->vaults; i++)
        if (all->vault[i]->shown.complete)
            PL_TRY(pl_holdings_merge(h, h->vault[i], all->vault[i]));
    return PL_OK;
}

/* An outage of all vaults is reported at once. */
static pl_err read_holds(struct pl_health *h)
{
    bool any_serves = false;
    for (size_t i = 0; i < h->summary.members; i++)
        any_serves |= h->vault[i]->error == PL_OK;
    return pl_hsm_holds_within(&h->holds, h->hsm, h->deadline_ms, any_serves);
}

static pl_err take(struct pl_health *h, const struct pl_inventory_order *order, bool only_keys)
{
    struct pl_sources s PL_CLEANUP(pl_sources_free) = {.report = h,
                                                       .only_keys = only_keys,
                                                       .is_live = !only_keys && !order->places,
                                                       .uses_kept = !order->places};
    struct pl_hsm *as_operator PL_CLEANUP(pl_hsm_cleanup) = NULL;
    PL_TRY(add_vaults(h, order));
    PL_TRY(pl_sources_read(&s));
    PL_TRY(pl_health_check_vaults(h));
    PL_TRY(only_keys ? PL_OK : pl_health_check_hosts(h));
    PL_TRY(only_keys ? PL_OK : pl_health_check_generations(h));
    for (size_t i = 0; i < h->summary.members; i++)
        h->vault[i]->member = true;
    h->holds_unknown = !only_keys && read_holds(h) != PL_OK;
    PL_TRY(pl_holdings_read(h, h->vaults, PL_FROM_HOLDINGS));
    PL_TRY(order->operator_key ? ask_as_operator(&as_operator, h, order->operator_key) : PL_OK);
    PL_TRY(pl_sources_reread(&s));
    if (!only_keys)
        pl_health_recall_hosts(h);
    PL_TRY(pl_owners_add_items(h));
    PL_TRY(pl_customers_find(&s));
    PL_TRY(pl_sources_add_items(&s));
    pl_customers_update_folder(h);
    if (!only_keys)
        pl_customers_read_builds(h);
    PL_TRY(pl_secrets_note_needs(&s));
    PL_TRY(find_unaccounted(&s, as_operator ? as_operator : h->hsm));
    return only_keys ? PL_OK : pl_health_summarise(h);
}

static pl_err take_anew(struct pl_health **h, struct pl_hsm *hsm,
                        const struct pl_inventory_order *order)
{
    pl_health_free(*h);
    *h = NULL;
    PL_TRY(pl_health_new_of_folder(h, hsm, order));
    return take(*h, order, false);
}

/* All vaults restart at once for a new configuration, which says nothing about their health. While
 * none of them listens, only the roster shows that, by accepting two configurations. */
static bool met_restart(const struct pl_health *h)
{
    const struct pl_anchor *anchor = h->hsm->anchor;
    bool restarting = anchor && anchor->team && anchor->profile[0].config_roots > 1;
    for (size_t i = 0; i < h->summary.members; i++)
        restarting |= h->vault[i]->host.restarting ||
                      pl_err_code(h->vault[i]->error) == PL_E_WITNESSES_AWAITED;
    return restarting && h->summary.status == PL_HEALTH_UNAVAILABLE;
}

/* The first inventory is taken outside this loop, whose short deadline would apply to its reads. */
static pl_err outlast_restart(struct pl_health **h, struct pl_hsm *hsm,
                              const struct pl_inventory_order *order)
{
    struct pl_attempts attempts PL_CLEANUP(pl_attempts_end);
    pl_attempts_begin(&attempts, PL_RESTART_MS);
    pl_err e = PL_FAIL(WITNESSES_AWAITED);
    while (met_restart(*h) && pl_try_again(&attempts, hsm, &e))
        PL_TRY(take_anew(h, hsm, order));
    return PL_OK;
}

pl_err pl_inventory_take(struct pl_health **out, struct pl_hsm *hsm,
                         const struct pl_inventory_order *given)
{
    struct pl_health *h PL_CLEANUP(pl_health_cleanup) = NULL;
    struct pl_inventory_order order = PL_OR_DEFAULTS(given);
    *out = NULL;
    pl_hsm_enter();
    PL_REQUIRE(!pl_engine_is_current(hsm->engine), CALL_BLOCKING);
    PL_TRY(take_anew(&h, hsm, &order));
    PL_TRY(outlast_restart(&h, hsm, &order));
    pl_hsm_enter();
    *out = h;
    h = NULL;
    return PL_OK;
}

pl_err pl_inventory_of_keys(struct pl_health **out, struct pl_hsm *hsm, unsigned deadline_ms)
{
    struct pl_health *h PL_CLEANUP(pl_health_cleanup) = NULL;
    *out = NULL;
    pl_hsm_enter();
    PL_REQUIRE(!pl_engine_is_current(hsm->engine), CALL_BLOCKING);
    PL_TRY(pl_health_new(&h, hsm, deadline_ms ? deadline_ms : pl_round_ms(hsm, 0)));
    PL_TRY(take(h, &(struct pl_inventory_order){0}, true));
    PL_REQUIRE(!h->no_memory, NO_MEMORY);
    pl_hsm_enter();
    PL_REQUIRE(!h->records.too_few, RECORD_FEW);
    *out = h;
    h = NULL;
    return PL_OK;
}
