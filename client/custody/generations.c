#include "client/custody/generations.h"
#include "client/custody/missed.h"
#include "client/plan/shared.h"
#include "client/shares/tracking.h"
#include "client/store/app_names.h"
#include "client/store/kv_names.h"
#include "private/changes.h"
#include "private/inventory.h"

#include <string.h>

static bool has_generations(const struct pl_custody *c)
{
    return pl_plan_has_own_handles(&c->plan) && pl_custody_binds_all(c) &&
           pl_kv_name_kind(pl_span_str(c->name)) == PL_KV_OTHER;
}

static bool is_outside(const struct pl_custody *c)
{
    struct pl_sync *record PL_CLEANUP(pl_sync_close) = NULL;
    if (!has_generations(c) || c->record)
        return false;
    return !*c->path || (pl_sync_open(&record, c->run->hsm, c->path, 0) == PL_OK && !record);
}

static bool may_list(const struct pl_run *run)
{
    return pl_register_exists(run->hsm) && pl_anchor_member(run->anchor, run->hsm->app);
}

/* A caller that has only a descriptor may have named no vaults. */
static pl_err take_inventory(struct pl_health **out, const struct pl_run *run)
{
    struct pl_hsm *listed PL_CLEANUP(pl_hsm_cleanup) = NULL;
    struct pl_place place[PL_VAULTS_MAX];
    if (!run->places)
        PL_TRY(pl_hsm_borrow(&listed, run->hsm->app, run->anchor, place,
                             pl_anchor_places(run->anchor, place)));
    return pl_inventory_of_keys(out, listed ? listed : run->hsm, 0);
}

/* ---- One inventory for many keys ------------------------------------------------------------- */

static thread_local struct {
    const struct pl_hsm *hsm;
    struct pl_health *inventory; /* NULL until a key needs it */
} batch;

void pl_restrictions_begin(const struct pl_hsm *hsm)
{
    batch.hsm = hsm;
    pl_missed_collect(hsm);
}

/* *out is the batch's inventory, or else a new one that the caller frees through *own. */
static pl_err get_inventory(const struct pl_health **out, struct pl_health **own,
                            const struct pl_run *run)
{
    struct pl_health **h = batch.hsm == run->hsm && run->places ? &batch.inventory : own;
    PL_TRY(*h ? PL_OK : take_inventory(h, run));
    *out = *h;
    return PL_OK;
}

static bool is_new_generation(const struct pl_health *before, const struct pl_health_entry *e)
{
    return e->label && e->lineage.generation && !pl_health_tracked(before, e->source);
}

static pl_err has_new_shares(bool *out, const struct pl_health *before, const struct pl_health *now)
{
    *out = now->summary.members != before->summary.members;
    for (size_t i = 0; i < now->entries; i++)
        *out |= is_new_generation(before, now->entry[i]);
    for (const struct pl_health_entry *e = now->obsolete; e; e = e->next)
        *out |= is_new_generation(before, e);
    for (size_t i = 0; !*out && i < now->summary.members; i++)
        PL_EACH_HELD(held, now->vault[i]) {
            struct pl_held *known;
            if (held->explained || !held->live || !held->item)
                continue;
            PL_TRY(pl_held_find(&known, before, before->vault[i], held->item->handle));
            *out |= !known || !known->live;
        }
    return PL_OK;
}

pl_err pl_restrictions_end(struct pl_hsm *hsm)
{
    struct pl_health *before PL_CLEANUP(pl_health_cleanup) = batch.inventory;
    struct pl_health *now PL_CLEANUP(pl_health_cleanup) = NULL;
    bool changed;
    memset(&batch, 0, sizeof(batch));
    PL_TRY(pl_missed_flush(hsm));
    if (!before)
        return PL_OK;
    PL_TRY(pl_inventory_of_keys(&now, hsm, 0));
    PL_TRY(has_new_shares(&changed, before, now));
    return pl_hsm_explain(changed ? PL_FAIL(KEYS_SOME) : PL_OK,
                          "new shares have appeared meanwhile; repeat the command");
}

/* ---- One generation -------------------------------------------------------------------------- */

/* Opening verifies the descriptor, so a forged record cannot lead to another key's shares. */
static pl_err survey(struct pl_custody *out, struct pl_run *run, const struct pl_health_entry *e)
{
    const struct pl_custody_order order = {
        .text = pl_span_of(e->key.descriptor), .mode = PL_CUSTODY_READING, .as = PL_AS_OWNER};
    const pl_err opened = pl_custody_open(out, run, &order);
    if (opened != PL_OK)
        return pl_hsm_explain(PL_FAIL(KEYS_SOME), "the descriptor that is tracked as %s: %s",
                              e->key.name, pl_error_text(opened));
    return pl_custody_survey(out);
}

static pl_err perform_where(struct pl_custody *g, enum pl_action_kind kind,
                            bool (*is_due)(const struct pl_copy *))
{
    PL_EACH_COPY(copy, &g->plan)
        if (is_due(copy))
            PL_TRY(pl_custody_perform(g, (struct pl_action){kind, .at = copy}));
    return PL_OK;
}

static bool is_open(const struct pl_copy *copy)
{
    return copy->state >= PL_COPY_HANDED_OVER || copy->state == PL_COPY_HIDDEN;
}

static bool is_deleted(const struct pl_copy *copy) { return copy->state == PL_COPY_DELETED; }

/* A vault denies that it has a prepared share. */
static bool may_be_prepared(const struct pl_health_entry *e, const struct pl_copy *copy)
{
    return pl_entry_may_be_prepared(e) && copy->role == PL_ROLE_HOLDER &&
           copy->state == PL_COPY_ABSENT;
}

static pl_err missed(const struct pl_health_entry *e, const struct pl_copy *copy, const char *why)
{
    if (copy->prepared || may_be_prepared(e, copy))
        why = "a reshare is under way; repeat the command when that has finished, or after 70 "
              "minutes";
    else if (copy->state == PL_COPY_UNKNOWN || copy->pending)
        why = "it has not confirmed the change; repeat the command when it serves";
    return pl_hsm_explain(PL_FAIL(KEYS_SOME),
                          "generation %llu, which is %s, was not reached in vault %s: %s",
                          (unsigned long long)e->lineage.generation, e->key.name,
                          pl_short_id_of(copy->vault_id).text, why);
}

static pl_err freeze(struct pl_custody *g, const struct pl_health_entry *e)
{
    PL_TRY(perform_where(g, PL_DO_FREEZE, is_open));
    PL_EACH_COPY(copy, &g->plan) {
        if (copy->gone || pl_custody_excuse(g, copy, true))
            continue;
        if (is_open(copy) || copy->pending || copy->state == PL_COPY_UNKNOWN ||
            may_be_prepared(e, copy))
            return missed(e, copy, "it refused the freeze; have an administrator repeat this");
    }
    return PL_OK;
}

pl_err pl_generation_freeze(struct pl_run *run, const struct pl_health_entry *e)
{
    struct pl_custody g PL_CLEANUP(pl_custody_close) = {0};
    PL_TRY(survey(&g, run, e));
    return freeze(&g, e);
}

pl_err pl_generation_delete(struct pl_run *run, const struct pl_health_entry *e)
{
    struct pl_custody g PL_CLEANUP(pl_custody_close) = {};
    PL_TRY(survey(&g, run, e));
    PL_TRY(perform_where(&g, PL_DO_DELETE, pl_copy_is_live));
    PL_EACH_COPY(copy, &g.plan)
        if (pl_copy_is_live(copy))
            return missed(e, copy, "only the quorum deletes it, with `pleiad key delete`");
    return PL_OK;
}

/* The quorum's approvals name one generation. Whoever deletes old shares may not mean to lose the
 * secret, so later ones are only frozen. Vaults destroy deleted shares by themselves. */
static pl_err remove_shares(struct pl_custody *g, const struct pl_health_entry *e,
                            enum pl_action_kind change, bool earlier)
{
    PL_TRY(earlier ? perform_where(g, PL_DO_DELETE, pl_copy_is_live) : PL_OK);
    PL_TRY(earlier && change == PL_DO_DESTROY ? perform_where(g, change, is_deleted) : PL_OK);
    PL_TRY(freeze(g, e));
    PL_EACH_COPY(copy, &g->plan)
        if (pl_copy_is_live(copy))
            return missed(e, copy,
                          earlier ? "it is only frozen; the quorum's `pleiad key delete` also "
                                    "requests earlier generations"
                                  : "it is only frozen, because it may be in use; delete or "
                                    "unfreeze it by that name");
    return PL_OK;
}

static bool has_policy_of(const struct pl_plan *p, const struct pl_copy *copy)
{
    PL_EACH_COPY(holder, p)
        if (is_holder(holder) && equal(holder->policy, copy->policy))
            return true;
    return false;
}

/* Freezing shares that are in use would stop their application, which nobody has asked for. */
static pl_err require_policy(struct pl_custody *c, const struct pl_custody *g,
                             const struct pl_health_entry *e)
{
    PL_TRY(c->surveyed ? PL_OK : pl_custody_survey(c));
    PL_EACH_COPY(copy, &g->plan)
        if (!copy->gone &&
            (pl_copy_is_live(copy) || !pl_copy_is_known(copy) || may_be_prepared(e, copy)) &&
            !has_policy_of(&c->plan, copy) && !pl_custody_excuse(g, copy, false))
            return missed(e, copy, "it has another policy; repeat the command with that name");
    return PL_OK;
}

/* ---- All of them ----------------------------------------------------------------------------- */

struct reach {
    struct pl_custody *c;
    enum pl_action_kind change;
    struct pl_health_entry own;
    bool named; /* it has a record of its own */
    bool knows_first;
    size_t generations;      /* the others that the last pass has found */
    struct pl_failure first; /* its error is PL_OK while nothing has failed */
};

static bool removes(const struct reach *r) { return pl_is_removal((enum pl_hsm_change)r->change); }

static void note(struct reach *r, pl_err e)
{
    if (e == PL_OK || r->first.error != PL_OK)
        return;
    const char *lead = pl_err_code(e) == PL_E_KEYS_SOME
                           ? ""
                           : "shares from before or after a reshare may not have been reached: ";
    const char *cause = *pl_hsm_detail() ? pl_hsm_detail() : pl_error_text(e);
    pl_failure_keep(&r->first, pl_hsm_explain(PL_FAIL(KEYS_SOME), "%s%s", lead, cause));
}

/* A copy of a named secret's descriptor leads to neither its later nor its former shares. */
static pl_err require_unnamed(const struct reach *r, const struct pl_health_entry *e)
{
    const enum pl_kinship kin = pl_kinship(&r->own.lineage, &e->lineage);
    if (r->own.label || !(kin == PL_KIN_LATER ? !e->ended : kin == PL_KIN_SAME && e->has_former))
        return PL_OK;
    return pl_hsm_explain(PL_FAIL(KEYS_SOME),
                          "the team's secret of this name has other shares, which were not "
                          "reached; repeat the command with --key %s",
                          e->key.name);
}

static pl_err reach_entry(struct reach *r, const struct pl_health_entry *e)
{
    struct pl_custody g PL_CLEANUP(pl_custody_close) = {0};
    if (!e->key.outside)
        return r->named ? PL_OK : require_unnamed(r, e);
    const enum pl_kinship kin = pl_kinship(&e->lineage, &r->own.lineage);
    if (kin == PL_KIN_SAME ||
        !(r->named ? kin != PL_KIN_NONE : pl_entries_share_secret(e, &r->own)))
        return PL_OK;
    const bool earlier = pl_entry_precedes(e, &r->own);
    r->generations++;
    r->knows_first |= e->lineage.generation == 0;
    PL_TRY(survey(&g, r->c->run, e));
    if (removes(r))
        return remove_shares(&g, e, r->change, earlier);
    return r->change == PL_DO_FREEZE || earlier || e->replaced ? freeze(&g, e)
                                                               : require_policy(r->c, &g, e);
}

static pl_err reach_all(struct reach *r)
{
    struct pl_health *taken PL_CLEANUP(pl_health_cleanup) = NULL;
    const struct pl_health *h;
    PL_TRY(get_inventory(&h, &taken, r->c->run));
    r->own = pl_health_entry_for(h, &r->c->stored.d);
    r->knows_first = r->named || pl_entry_origin(&r->own) != NULL;
    r->generations = 0;
    for (size_t i = 0; i < h->entries; i++)
        note(r, reach_entry(r, h->entry[i]));
    for (const struct pl_health_entry *e = h->obsolete; e; e = e->next)
        note(r, reach_entry(r, e));
    return pl_generations_require_recorded(r->c, h, r->knows_first);
}

/* Leaves *d empty unless the file describes other shares under the key's name. */
static pl_err read_former(struct pl_health_entry *out, struct pl_descriptor *d,
                          const struct pl_custody *c, const char *path)
{
    struct pl_wr text PL_CLEANUP(pl_wr_free) = pl_wr_heap(PL_DESCRIPTOR_MAX);
    const struct pl_descent own = pl_descent_of(&c->stored.d);
    PL_TRY(pl_hsm_explain(pl_file_read(&text, path, PL_DESCRIPTOR_MAX), "%s", path));
    if (pl_custody_verify(c, pl_wr_span(&text)) != PL_OK)
        return PL_OK;
    PL_TRY(pl_descriptor_read(d, NULL, pl_wr_span(&text)));
    *out = (struct pl_health_entry){.key = {.name = path, .descriptor = {d->copy.p, d->copy.n}},
                                    .lineage = pl_descent_of(d)};
    if (!out->lineage.split || memcmp(out->lineage.bound, own.bound, sizeof(own.bound)) != 0 ||
        pl_kinship(&own, &out->lineage) == PL_KIN_SAME)
        pl_descriptor_free(d);
    return PL_OK;
}

/* The record of a named secret lists its former shares. The custody loop gives them a change of
 * state, but none of policy. It leaves out those that a creator claims, whose word is enough only
 * for a freeze. */
static pl_err reach_former(void *arg, const char *path, bool temporary)
{
    struct pl_descriptor d PL_CLEANUP(pl_descriptor_free) = {0};
    struct pl_custody g PL_CLEANUP(pl_custody_close) = {0};
    struct reach *r = arg;
    struct pl_health_entry e = {0};
    const enum pl_store_kind kind = pl_store_former_kind(path);
    const bool is_due =
        kind == PL_STORE_CLAIMED || (kind == PL_STORE_RETIRED && r->change == PL_DO_SET_POLICY);
    PL_TRY(temporary || !is_due ? PL_OK : read_former(&e, &d, r->c, path));
    if (!d.m.vaults.n)
        return PL_OK;
    PL_TRY(survey(&g, r->c->run, &e));
    note(r, removes(r) ? remove_shares(&g, &e, r->change, false) : freeze(&g, &e));
    return PL_OK;
}

bool pl_generation_is_absent(const struct pl_custody *c, const char *path)
{
    struct pl_descriptor d PL_CLEANUP(pl_descriptor_free) = {0};
    struct pl_custody g PL_CLEANUP(pl_custody_close) = {0};
    struct pl_health_entry e = {0};
    if (read_former(&e, &d, c, path) != PL_OK || !d.m.vaults.n || survey(&g, c->run, &e) != PL_OK)
        return false;
    PL_EACH_COPY(copy, &g.plan)
        if (copy->role == PL_ROLE_HOLDER && copy->state != PL_COPY_ABSENT)
            return false;
    return true;
}

pl_err pl_generations_reach(struct pl_warning *out, struct pl_custody *c,
                            enum pl_action_kind change, pl_err so_far)
{
    struct reach r = {.c = c, .change = change};
    pl_failure_keep(&r.first, so_far);
    pl_failure_clear(); /* or note() could take a handled failure for the cause of a later one */
    const bool outside = is_outside(c);
    r.named = !outside && has_generations(c);
    if (r.named)
        note(&r, pl_store_leftovers(&c->run->files, c->path, reach_former, &r));
    /* An application of release 0.2.0 reshares even a named secret without writing its record. */
    if ((outside || (r.named && pl_app_name_split(NULL, c->name))) && may_list(c->run)) {
        /* Until another generation was frozen, it could be reshared in its turn. */
        size_t known;
        do {
            known = r.generations;
            note(&r, reach_all(&r));
        } while (r.generations != known && r.first.error == PL_OK);
    } else if (outside) {
        pl_warning_add(out, PL_CAVEAT_UNSEARCHED,
                       "the team's records could not be asked for a further copy; if the key was "
                       "ever reshared, have an administrator repeat the command");
    }
    return pl_failure_restore(&r.first);
}

pl_err pl_generations_require_current(struct pl_custody *c)
{
    struct pl_health *taken PL_CLEANUP(pl_health_cleanup) = NULL;
    const struct pl_health *h;
    if (!is_outside(c) || !may_list(c->run) || get_inventory(&h, &taken, c->run) != PL_OK)
        return PL_OK;
    const struct pl_health_entry own = pl_health_entry_for(h, &c->stored.d);
    if (!own.reshared)
        return PL_OK;
    return pl_hsm_explain(PL_FAIL(STATE),
                          "a reshare has replaced these shares, and their policy may be outdated; "
                          "give the present disk or descriptor, or --key %s for these shares",
                          own.key.name);
}

pl_err pl_generations_require_removable(struct pl_custody *c)
{
    struct pl_health *taken PL_CLEANUP(pl_health_cleanup) = NULL;
    const struct pl_health *h;
    if (!pl_descent_of(&c->stored.d).generation || !is_outside(c) || !may_list(c->run))
        return PL_OK;
    const pl_err e = get_inventory(&h, &taken, c->run);
    if (e != PL_OK) /* other local failures would not keep the deletion from the vaults */
        return pl_for_now(e);
    const struct pl_wr *text = &c->stored.d.copy;
    const char *earlier = pl_inventory_last_resort(h, (struct pl_bytes){text->p, text->n});
    if (!earlier)
        return PL_OK;
    return pl_hsm_explain(PL_FAIL(STATE),
                          "too few of these shares can be found, and deleting them would also stop "
                          "%s, which may have the only ones left; follow `pleiad status`, or "
                          "delete that item first if the secret is to go",
                          earlier);
}

/* ---- Tracking -------------------------------------------------------------------------------- */

static bool is_all_deleted(struct pl_custody *c)
{
    bool all = pl_custody_survey(c) == PL_OK;
    PL_EACH_COPY(copy, &c->plan)
        all &=
            copy->gone || (!copy->pending && (is_deleted(copy) || copy->state == PL_COPY_ABSENT));
    return all;
}

void pl_generation_update_tracking(struct pl_warning *out, struct pl_custody *c,
                                   enum pl_hsm_change change)
{
    const struct pl_span descriptor = pl_wr_span(&c->stored.d.copy);
    if (c->record || !may_list(c->run))
        return;
    if (change == PL_HSM_RESTORE && pl_tracking_is_absent(c->run->hsm, descriptor))
        pl_warning_add(out, PL_CAVEAT_NONE,
                       "it is not tracked, so no backup checks it; give it to `pleiad key track`");
    if (change == PL_HSM_DELETE && is_all_deleted(c) &&
        pl_tracking_end(c->run->hsm, descriptor) != PL_OK)
        pl_warning_add(
            out, PL_CAVEAT_NONE,
            "it may still be tracked, until an administrator runs `pleiad repair --all`");
}
