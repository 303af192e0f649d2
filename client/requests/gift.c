/* The request that gives an application a secret; docs/review/protocols/given.md describes it.
 * Until it is approved, the new value is a tracked secret that only its requester can read. */
#include "client/admin/admin.h"
#include "client/inventory/origin.h"
#include "client/keys/shares.h"
#include "client/records/kinds/deleted.h"
#include "client/records/kinds/naming.h"
#include "client/records/register/pins.h"
#include "client/records/sync/internal.h"
#include "client/requests/request.h"
#include "client/shares/given.h"
#include "client/shares/tracking.h"
#include "client/split.h"
#include "client/vault_list/team.h"
#include "private/builds.h"
#include "private/cleanup.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

static const char *stored_name(const struct pl_waiting *w)
{
    return pl_approval_about(w->item[0])->key;
}

/* A single item without a descriptor is an ordinary change of policy, which names nothing. */
bool pl_waiting_is_gift(const struct pl_waiting *w)
{
    const struct pl_approval_file *f = w->items ? &w->item[0]->content->file : NULL;
    if (!f || !f->vaults || (w->items == 1 && !w->manifest.has_descriptor) ||
        pl_given_mark_added(w->crypto, f->at[0].policy, f->at[0].next, stored_name(w)) !=
            PL_GIVEN_THIS)
        return false;
    for (size_t i = 1; i < w->items; i++)
        if (w->item[i]->content->file.statement.op != PL_OP_DELETE)
            return false;
    return true;
}

/* ---- The new value's descriptor -------------------------------------------------------------- */

/* It covers the whole file in canonical form, including the entries that the MAC does not. */
static pl_err digest_of(uint8_t out[static PL_SHA256_BYTES], struct pl_crypto *c,
                        struct pl_span descriptor)
{
    struct pl_descriptor d PL_CLEANUP(pl_descriptor_free) = {0};
    PL_TRY(pl_descriptor_read(&d, NULL, descriptor));
    return pl_sha256_one(c, out, pl_wr_span(&d.copy));
}

/* Any administrator can write the tracked record, and only a reader can verify the MAC. */
static pl_err check_requested(const struct pl_waiting *w, struct pl_span descriptor)
{
    uint8_t digest[PL_SHA256_BYTES];
    PL_TRY(digest_of(digest, w->crypto, descriptor));
    if (w->manifest.has_descriptor &&
        memcmp(digest, w->manifest.descriptor_sha256, sizeof(digest)) == 0)
        return PL_OK;
    return pl_hsm_explain(PL_FAIL(CHANGE_OVERTAKEN),
                          "has a descriptor that differs from the requester's");
}

/* ---- The name -------------------------------------------------------------------------------- */

struct name {
    struct pl_sync *record;
    char path[PL_HSM_PATH_SIZE];
    struct pl_wr holder; /* the descriptor of the key that has the name; may be empty */
};

static void name_close(struct name *n)
{
    pl_sync_close(&n->record);
    pl_wr_free(&n->holder);
}

static pl_err name_read(struct name *n, struct pl_hsm *hsm, const char *stored)
{
    n->holder = pl_wr_heap(PL_DESCRIPTOR_MAX);
    PL_REQUIRE(hsm && pl_sync_has_cache(hsm), TEAM_FOLDER);
    PL_TRY(pl_store_create(hsm->folder, false));
    PL_TRY(pl_store_path(n->path, hsm->folder, stored, PL_STORE_KEY));
    PL_TRY(pl_sync_open(&n->record, hsm, n->path, hsm->deadline_ms));
    PL_REQUIRE(n->record, TEAM_FOLDER);
    PL_TRY(pl_sync_await(n->record, hsm->deadline_ms));
    return pl_file_there(n->path) ? pl_file_read(&n->holder, n->path, PL_DESCRIPTOR_MAX) : PL_OK;
}

static bool name_is_taken(const struct name *n)
{
    return pl_name_is_kept(n->record, pl_wr_span(&n->holder));
}

/* A vault that has missed the deletion of an earlier value would keep its pin, and so dispute the
 * name when it returns. One that has missed the new policy would need the quorum again. */
static pl_err check_holders_answer(struct pl_hsm *hsm, struct pl_span descriptor)
{
    struct pl_descriptor d PL_CLEANUP(pl_descriptor_free) = {0};
    struct pl_replica *copy PL_CLEANUP(pl_heap_cleanup) = calloc(PL_VAULTS_MAX, sizeof(*copy));
    struct pl_origin origin[PL_VAULTS_MAX];
    size_t n = 0;
    PL_REQUIRE(copy, NO_MEMORY);
    PL_TRY(pl_descriptor_read(&d, NULL, descriptor));
    for (size_t i = 0; i < d.m.vaults.n && n < PL_VAULTS_MAX; i++) {
        (void)pl_hsm_locate(&copy[n], hsm, &d, i);
        n += pl_roster_vault(pl_anchor_roster(hsm->anchor), copy[n].place.vault_id) != NULL;
    }
    PL_TRY(n ? pl_origins_read(origin, hsm, copy, n) : PL_OK);
    for (size_t i = 0; i < n; i++)
        if (!origin[i].described && !origin[i].refused)
            return pl_hsm_explain(
                PL_FAIL_FOR_NOW(NET_CONNECT),
                "the vault at %s has a share of this secret, and must take part in its change; "
                "start or replace that vault",
                copy[i].place.endpoint);
    return PL_OK;
}

/* The lease keeps the name from others between the two writes. STATE if another key has it. */
static pl_err take_name(struct pl_hsm *hsm, const char *stored, struct pl_span descriptor)
{
    struct name n PL_CLEANUP(name_close) = {0};
    PL_TRY(name_read(&n, hsm, stored));
    if (pl_is_same_key(pl_wr_span(&n.holder), descriptor))
        return pl_sync_keep(n.record);
    PL_REQUIRE(!name_is_taken(&n), STATE);
    if (n.holder.n) {
        PL_TRY(check_holders_answer(hsm, pl_wr_span(&n.holder)));
        PL_TRY(pl_deleted_keep(hsm, pl_wr_span(&n.holder)));
    }
    PL_TRY(n.holder.n ? pl_sync_remove(n.record) : pl_sync_keep(n.record));
    PL_TRY(pl_hsm_explain(pl_file_write(n.path, descriptor, 0600, PL_FILE_NEW), "%s", n.path));
    return pl_sync_finish(n.record);
}

/* ---- Requesting ------------------------------------------------------------------------------ */

static pl_err check_replaceable(struct pl_hsm *hsm, struct pl_span holder)
{
    struct pl_descriptor d PL_CLEANUP(pl_descriptor_free) = {0};
    struct pl_origin origin;
    PL_TRY(pl_descriptor_read(&d, NULL, holder));
    PL_TRY(pl_origin_of(&origin, hsm, &d));
    if (d.type == PL_KEY_RAW_SHARE && !*origin.approved_policy && !origin.before_annex)
        return PL_OK;
    return pl_hsm_explain(PL_FAIL(NAME_TAKEN),
                          "the application has a key of its own with this name; choose another "
                          "name, or delete that key with `pleiad key delete`");
}

static pl_err check_holder(struct pl_hsm *hsm, const char *stored)
{
    struct name n PL_CLEANUP(name_close) = {0};
    PL_TRY(name_read(&n, hsm, stored));
    PL_TRY(n.holder.n ? check_holders_answer(hsm, pl_wr_span(&n.holder)) : PL_OK);
    return name_is_taken(&n) ? check_replaceable(hsm, pl_wr_span(&n.holder)) : PL_OK;
}

static pl_err check_builds(struct pl_hsm *hsm, const char *application)
{
    struct pl_builds *builds PL_CLEANUP(pl_builds_cleanup) = NULL;
    const struct pl_build *b;
    PL_TRY(pl_builds_read(&builds, hsm, application, PL_BUILDS_IN_FORCE));
    for (size_t i = 0; (b = pl_builds_at(builds, i)); i++)
        if (b->state == PL_BUILD_LISTED)
            return PL_OK;
    return pl_hsm_explain(PL_FAIL(NAME_UNKNOWN),
                          "the team lists no build of this application, so nobody could read the "
                          "secret; add one with `pleiad profile promote --app`");
}

pl_err pl_waiting_check_gift(struct pl_hsm *hsm, const struct pl_gift_spec *spec)
{
    char stored[PL_HSM_NAME_MAX + 1];
    pl_hsm_enter();
    pl_hsm_refresh(hsm);
    if (!pl_anchor_roster(hsm->anchor))
        return pl_hsm_explain(PL_FAIL(TEAM_FOLDER), "only a team gives secrets to applications");
    if (!pl_anchor_is_administrator(hsm->anchor, hsm->app))
        return pl_hsm_explain(PL_FAIL(TEAM_ROLE),
                              "only an administrator gives an application a secret");
    PL_TRY(check_builds(hsm, spec->application));
    PL_TRY(pl_hsm_check_name(spec->name));
    if (!pl_app_name_join(stored, pl_span_str(spec->application), spec->name))
        return pl_hsm_explain(PL_FAIL(NAME_FORM), "the two names are too long together");
    return check_holder(hsm, stored);
}

struct giving {
    struct pl_hsm *hsm;
    char stored[PL_HSM_NAME_MAX + 1];
    struct pl_tracking tracking;
    struct pl_wr descriptor;
};

static void giving_free(struct giving *g) { pl_wr_free(&g->descriptor); }

static pl_err track(void *arg, struct pl_span descriptor)
{
    struct pl_descriptor d PL_CLEANUP(pl_descriptor_free) = {0};
    struct giving *g = arg;
    char shown[PL_HSM_NAME_MAX + 1], id[9];
    PL_TRY(pl_descriptor_read(&d, NULL, descriptor));
    pl_hex(id, pl_span(d.m.split_id, 4));
    (void)snprintf(g->tracking.label, sizeof(g->tracking.label), "%s.requested-%s",
                   pl_team_key_name(shown, g->stored), id);
    pl_wr_bytes(&g->descriptor, descriptor);
    PL_TRY(pl_wr_end(&g->descriptor));
    return pl_tracking_record(&g->tracking, descriptor, PL_SPLIT_UNFINISHED);
}

static pl_err split(struct giving *g, const struct pl_gift_spec *spec)
{
    struct pl_app *app = spec->app;
    struct pl_report *report PL_CLEANUP(pl_heap_cleanup) = calloc(1, sizeof(*report));
    PL_REQUIRE(report, NO_MEMORY);
    struct pl_split_order o = pl_shares_order(g->hsm, spec->k);
    o.n = spec->n ? spec->n : o.n;
    o.min_vaults = spec->min_vaults || spec->n ? spec->min_vaults : o.min_vaults;
    o.deadline_ms = spec->deadline_ms ? spec->deadline_ms : o.deadline_ms;
    o.vendors = spec->vendors;
    o.name = g->stored;
    o.secret = spec->secret;
    const pl_err e =
        pl_split_again(app, &o, &(struct pl_resplit){.record = track, .arg = g}, report);
    PL_TRY(e == PL_OK || *pl_hsm_detail() ? e : pl_shares_explain(e, app, report));
    return pl_tracking_record(&g->tracking, pl_wr_span(&g->descriptor), PL_SPLIT_IN_USE);
}

/* With `policy` empty, the item deletes the key. A new value would undo a later freeze of the
 * present one, so that freeze voids the deletion. */
static pl_err add_item(struct pl_waiting **w, const struct giving *g, struct pl_span descriptor,
                       struct pl_span policy)
{
    struct pl_admin *key PL_CLEANUP(pl_admin_cleanup) = NULL;
    struct pl_approval *item PL_CLEANUP(pl_approval_cleanup) = NULL;
    PL_TRY(pl_admin_load(&key, g->hsm, descriptor.p, descriptor.n, g->stored));
    key->is_part_of_widening = true;
    if (policy.n)
        PL_TRY(pl_admin_plan_policy(
            key, &(struct pl_policy_spec){.policy = pl_bytes_of(policy), .owner_name = "team"}));
    PL_TRY(pl_admin_request(key,
                            &(struct pl_request_spec){.op = policy.n ? NULL : "delete",
                                                      .life_s = PL_STATEMENT_LIFE_MAX_S},
                            &item));
    return pl_waiting_add(w, item, policy.n ? key : NULL, false);
}

static struct pl_span offered_value(const struct pl_key_health *item, const char *stored)
{
    struct pl_descriptor d PL_CLEANUP(pl_descriptor_free) = {0};
    const struct pl_span text = pl_span_of(item->descriptor);
    const bool is_offer = item->outside && pl_descriptor_read(&d, NULL, text) == PL_OK &&
                          d.type == PL_KEY_RAW_SHARE && strcmp(d.m.name, stored) == 0;
    return is_offer ? text : (struct pl_span){0};
}

/* The present value comes last, so that the name is without a value for the shortest time. */
static pl_err add_deletions(struct pl_waiting **w, const struct giving *g)
{
    struct pl_health *h PL_CLEANUP(pl_health_cleanup) = NULL;
    struct name n PL_CLEANUP(name_close) = {0};
    const struct pl_key_health *item;
    PL_TRY(pl_inventory_of_keys(&h, g->hsm, 0));
    PL_TRY(name_read(&n, g->hsm, g->stored));
    for (size_t i = 0; (item = pl_health_key(h, i)); i++) {
        const struct pl_span text = offered_value(item, g->stored);
        if (text.n && !pl_is_same_key(text, pl_wr_span(&g->descriptor)) &&
            !pl_is_same_key(text, pl_wr_span(&n.holder)) &&
            pl_key_is_gone(n.record, text) == PL_FALSE)
            (void)!add_item(w, g, text, (struct pl_span){0}); /* or the status keeps listing it */
    }
    pl_hsm_enter();
    if (!name_is_taken(&n))
        return PL_OK;
    PL_TRY(check_replaceable(g->hsm, pl_wr_span(&n.holder)));
    return add_item(w, g, pl_wr_span(&n.holder), (struct pl_span){0});
}

static pl_err withdraw_earlier(const struct giving *g, const struct pl_team *team)
{
    struct pl_waiting_list all PL_CLEANUP(pl_waiting_list_free) = {0};
    PL_TRY(pl_waiting_list(&all, g->hsm));
    for (size_t i = 0; i < all.n; i++)
        if (pl_waiting_about(all.at[i])->keys &&
            pl_waiting_load(all.at[i], g->hsm, team) == PL_OK && pl_waiting_is_gift(all.at[i]) &&
            strcmp(stored_name(all.at[i]), g->stored) == 0)
            PL_TRY(pl_waiting_remove(all.at[i], g->hsm));
    pl_hsm_enter();
    return PL_OK;
}

pl_err pl_waiting_give(struct pl_waiting **out, struct pl_hsm *hsm, const struct pl_team *team,
                       const struct pl_gift_spec *spec)
{
    struct pl_wr policy PL_CLEANUP(pl_wr_free) = pl_wr_heap(PL_POLICY_BYTES);
    struct giving g PL_CLEANUP(giving_free) = {
        .hsm = hsm, .tracking = {.hsm = hsm}, .descriptor = pl_wr_heap(PL_DESCRIPTOR_MAX)};
    *out = NULL;
    pl_hsm_enter();
    PL_REQUIRE(pl_app_name_join(g.stored, pl_span_str(spec->application), spec->name), NAME_FORM);
    PL_TRY(pl_given_policy(&policy, hsm->anchor, g.stored));
    PL_TRY(check_holder(hsm, g.stored)); /* the caller may have waited long for the secret */
    PL_TRY(split(&g, spec));
    PL_TRY(withdraw_earlier(&g, team));
    PL_TRY(add_item(out, &g, pl_wr_span(&g.descriptor), pl_wr_span(&policy)));
    (*out)->manifest.has_descriptor = true;
    PL_TRY(
        digest_of((*out)->manifest.descriptor_sha256, (*out)->crypto, pl_wr_span(&g.descriptor)));
    return add_deletions(out, &g);
}

/* ---- Completing ------------------------------------------------------------------------------ */

static struct pl_span descriptor_of(const struct pl_admin *key)
{
    return pl_span(key->key.descriptor, key->key.descriptor_bytes);
}

/* One vault may lie, or may have missed the deletion, so half of those that answer decide. */
static pl_err require_undeleted(struct pl_hsm *hsm, const struct name *n, const char *stored)
{
    struct pl_admin *key PL_CLEANUP(pl_admin_cleanup) = NULL;
    size_t deleted = 0, live = 0;
    PL_TRY(pl_admin_load(&key, hsm, n->holder.p, n->holder.n, stored));
    (void)!pl_admin_status(key);
    for (const struct pl_report_vault *v = key->report.vault;
         v < key->report.vault + key->report.vaults; v++) {
        deleted += !v->why && strcmp(v->state, "deleted") == 0;
        live += !v->why && strcmp(v->state, "deleted") != 0;
    }
    if (deleted ? deleted < live : pl_key_is_gone(n->record, pl_wr_span(&n->holder)) != PL_TRUE)
        return PL_OK;
    return pl_hsm_explain(PL_FAIL(CHANGE_OVERTAKEN), "was deleted after the request was made");
}

pl_err pl_gift_examine(bool *out_named, const struct pl_waiting *w, const struct pl_admin *key,
                       bool has_begun)
{
    struct name n PL_CLEANUP(name_close) = {0};
    PL_TRY(check_requested(w, descriptor_of(key)));
    PL_TRY(name_read(&n, key->hsm, stored_name(w)));
    const struct pl_span holder = pl_wr_span(&n.holder);
    *out_named = pl_is_same_key(holder, descriptor_of(key));
    if (*out_named || !holder.n)
        return PL_OK;
    if (pl_waiting_names_copy(w->item[w->items - 1], holder))
        return has_begun ? PL_OK : require_undeleted(key->hsm, &n, stored_name(w));
    if (pl_key_is_gone(n.record, holder) != PL_FALSE)
        return PL_OK;
    return pl_hsm_explain(PL_FAIL(CHANGE_OVERTAKEN),
                          "has got another value since the request was made");
}

static pl_err find_new_value(struct pl_wr *out, const struct pl_waiting *w, struct pl_hsm *hsm)
{
    struct pl_health *h PL_CLEANUP(pl_health_cleanup) = NULL;
    const struct pl_key_health *item;
    PL_TRY(pl_inventory_of_keys(&h, hsm, 0));
    for (size_t i = 0; (item = pl_health_key(h, i)); i++) {
        const struct pl_span text = offered_value(item, stored_name(w));
        if (pl_waiting_names_copy(w->item[0], text) && check_requested(w, text) == PL_OK) {
            pl_wr_bytes(out, text);
            return pl_wr_end(out);
        }
    }
    PL_TRY(pl_sync_fetch(out, hsm, stored_name(w)));
    PL_TRY(check_requested(w, pl_wr_span(out)));
    PL_REQUIRE(pl_waiting_names_copy(w->item[0], pl_wr_span(out)), CHANGE_OVERTAKEN);
    return PL_OK;
}

static pl_err prepare_deletion(struct pl_wr *out_new_value, const struct pl_waiting *w,
                               const struct pl_admin *key)
{
    PL_TRY(find_new_value(out_new_value, w, key->hsm));
    const pl_err e = pl_given_check(NULL, key->hsm, stored_name(w), pl_wr_span(out_new_value));
    if (pl_err_code(e) == PL_E_RECORD_OTHER_KEY)
        return pl_hsm_explain(PL_FAIL_FOR_NOW(STATE),
                              "the earlier value stays until the application can read the new one");
    return e == PL_OK ? pl_deleted_keep(key->hsm, descriptor_of(key)) : e;
}

/* A key keeps its name while any listed vault reports it, even one that lies. */
static pl_err blame_holder(pl_err taken, struct pl_hsm *hsm, const char *stored)
{
    struct pl_wr holder PL_CLEANUP(pl_wr_free) = pl_wr_heap(PL_DESCRIPTOR_MAX);
    struct pl_admin *key PL_CLEANUP(pl_admin_cleanup) = NULL;
    PL_TRY(pl_sync_fetch_unchecked(&holder, hsm, stored));
    PL_TRY(pl_admin_load(&key, hsm, holder.p, holder.n, stored));
    PL_TRY(pl_admin_status(key));
    for (const struct pl_report_vault *v = key->report.vault;
         v < key->report.vault + key->report.vaults; v++)
        if (!v->why && strcmp(v->state, "deleted") != 0)
            return pl_hsm_explain(taken,
                                  "the vault at %s still reports the earlier value; repeat `pleiad "
                                  "approve`, and if that fails, first replace that vault",
                                  v->endpoint);
    return pl_hsm_explain(taken, "a vault still keeps the name for the earlier value; run `pleiad "
                                 "status`, and then repeat `pleiad approve`");
}

/* A later item may still have to delete the key that has the name. */
static pl_err conclude(const struct pl_waiting *w, size_t i, struct pl_hsm *hsm,
                       struct pl_span value)
{
    const pl_err e = take_name(hsm, stored_name(w), value);
    if (pl_err_code(e) == PL_E_STATE)
        return i + 1 < w->items ? PL_OK : blame_holder(e, hsm, stored_name(w));
    return e == PL_OK ? pl_tracking_end(hsm, value) : e;
}

/* A change that some vault has missed fails, but enough others may have it. */
pl_err pl_gift_apply(const struct pl_waiting *w, size_t i, struct pl_admin *key,
                     pl_err (*change)(const struct pl_waiting *w, size_t i, struct pl_admin *key))
{
    struct pl_wr found PL_CLEANUP(pl_wr_free) = pl_wr_heap(PL_DESCRIPTOR_MAX);
    PL_REQUIRE(key->hsm, TEAM_FOLDER);
    PL_TRY(check_holders_answer(key->hsm, descriptor_of(key)));
    PL_TRY(i > 0 ? prepare_deletion(&found, w, key) : check_requested(w, descriptor_of(key)));
    const struct pl_span value = i > 0 ? pl_wr_span(&found) : descriptor_of(key);
    const pl_err e = change(w, i, key);
    const struct pl_failure changed = *pl_failure_last(); /* or the caveat of a success */
    pl_err named = i > 0 ? PL_OK : pl_given_check(NULL, key->hsm, stored_name(w), value);
    if (named == PL_OK)
        named = conclude(w, i, key->hsm, value);
    PL_TRY(e == PL_OK ? named : PL_OK);
    (void)pl_failure_restore(&changed);
    return e;
}
