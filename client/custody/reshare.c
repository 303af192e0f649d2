/* A reshare: recover the secret, split it to DESCRIPTOR.next, record the old descriptor as retired,
 * and replace it. The custody loop then deletes the old shares.
 *
 * Nothing touches the old shares before the new descriptor is stored. After an interruption, a
 * complete set of new shares is used, and an incomplete or outdated one is retired in its turn. */
#include "client/custody/apart.h"
#include "client/custody/reshare.h"
#include "client/custody/item.h"
#include "client/hsm/hsm.h"
#include "client/hsm/verdict.h"
#include "client/store/kv_names.h"
#include "private/places.h"
#include "private/vault_list.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

struct pl_recover_order pl_reshare_key(const struct pl_reshare *r, struct pl_span descriptor)
{
    return (struct pl_recover_order){.descriptor = descriptor.p,
                                     .descriptor_bytes = descriptor.n,
                                     .anchor = r->o.anchor,
                                     .bound = r->bound,
                                     .name = r->c->name,
                                     .place = r->o.place,
                                     .places = r->o.places,
                                     .deadline_ms = r->o.deadline_ms};
}

/* Where entry i is now, which may be the successor that the anchor's vault list names. */
static struct pl_place place_now(const struct pl_reshare *r, size_t i)
{
    struct pl_place place;
    pl_anchor_locate(&place, r->o.anchor, &r->c->stored.d, i);
    return place;
}

/* A share that the vaults rebuild leaves the descriptor unchanged, so it may have passed through
 * vaults that only the list of successors names. */
static bool precedes(const struct pl_reshare *r, const char *prefix, const struct pl_place *now)
{
    const struct pl_vault_list *list = r->o.anchor->list;
    for (size_t i = 0; list && i < list->m.successors.n; i++)
        if (pl_id_starts_with(list->m.successors.v[i].from, prefix) &&
            memcmp(list->m.successors.v[i].to, now->vault_id, PL_ID_BYTES) == 0)
            return true;
    return false;
}

/* Whether entry i names this vault, or has moved to or through it according to the vault list. */
static bool entry_is(const struct pl_reshare *r, size_t i, const char *prefix)
{
    const uint8_t *named = r->c->stored.d.m.vaults.v[i].vault_id;
    const struct pl_place now = place_now(r, i);
    return pl_id_starts_with(named, prefix) || pl_id_starts_with(now.vault_id, prefix) ||
           (memcmp(named, now.vault_id, PL_ID_BYTES) != 0 && precedes(r, prefix, &now));
}

static bool holds_share(const struct pl_reshare *r, const char *prefix)
{
    for (size_t i = 0; i < r->c->stored.d.m.vaults.n; i++)
        if (entry_is(r, i, prefix))
            return true;
    return false;
}

bool pl_reshare_replaces(const struct pl_reshare *r, const uint8_t vault_id[static PL_ID_BYTES])
{
    const struct pl_api_descriptor *m = &r->c->stored.d.m;
    bool replaced = false;
    for (size_t k = 0; k < r->o.replaced; k++) {
        replaced |= pl_id_starts_with(vault_id, r->o.replace[k]);
        for (size_t i = 0; i < m->vaults.n; i++)
            replaced |= memcmp(m->vaults.v[i].vault_id, vault_id, PL_ID_BYTES) == 0 &&
                        entry_is(r, i, r->o.replace[k]);
    }
    return replaced;
}

static struct pl_span present(const struct pl_reshare *r) { return pl_wr_span(&r->c->stored.text); }

static pl_err refuse(const struct pl_reshare *r, pl_err e, const char *what, const char *why)
{
    pl_app_say(r->app, what, why);
    return e;
}

/* Whether the stored descriptor has the threshold and the vaults that the order asks for. */
static bool satisfies_order(const struct pl_reshare *r)
{
    const struct pl_api_descriptor *m = &r->c->stored.d.m;
    bool good = (!r->o.k || r->o.k == m->k) && (!r->o.n || r->o.n == m->n);
    for (size_t i = 0; i < r->o.replaced; i++)
        good &= !holds_share(r, r->o.replace[i]);
    for (size_t i = 0; i < r->o.added; i++)
        good &= holds_share(r, r->o.add[i]);
    return good;
}

/* ---- Switching to the new shares ------------------------------------------------------------- */

/* Records durably that the shares of this descriptor are to be deleted. */
static pl_err retire_shares(const struct pl_reshare *r, struct pl_span descriptor)
{
    struct pl_descriptor d PL_CLEANUP(pl_descriptor_free) = {0};
    PL_TRY(pl_descriptor_read(&d, r->app, descriptor));
    return pl_custody_keep_descriptor(r->c, PL_STORE_RETIRED, d.m.split_id, descriptor);
}

/* The record of a named secret lists new shares as claimed, from before their activation until
 * they are in use or retired. A restriction then reaches them even if this command is killed. */
static bool claims_shares(const struct pl_reshare *r) { return r->c->record != NULL; }

static bool announces(const struct pl_reshare *r) { return r->tracking.hsm || claims_shares(r); }

static pl_err record_stage(const struct pl_reshare *r, struct pl_span descriptor,
                           enum pl_split_stage stage)
{
    struct pl_descriptor d PL_CLEANUP(pl_descriptor_free) = {0};
    char path[PL_HSM_PATH_SIZE];
    if (!claims_shares(r))
        return pl_tracking_record(&r->tracking, descriptor, stage);
    PL_TRY(pl_descriptor_read(&d, NULL, descriptor));
    PL_TRY(pl_store_former_path(path, r->c->path, PL_STORE_CLAIMED, d.m.split_id));
    if (stage != PL_SPLIT_UNFINISHED)
        return pl_file_there(path) ? pl_remove_file(path) : PL_OK;
    pl_sync_note(r->c->record, path);
    PL_TRY(pl_hsm_explain(pl_file_write(path, descriptor, 0600, PL_FILE_REPLACE), "%s", path));
    return pl_sync_keep(r->c->record);
}

/* Gives up new shares, some of which may be active. */
static pl_err abandon(const struct pl_reshare *r, const char *path)
{
    struct pl_wr text PL_CLEANUP(pl_wr_free) = pl_wr_heap(PL_DESCRIPTOR_MAX);
    PL_TRY(pl_file_read(&text, path, PL_DESCRIPTOR_MAX));
    PL_TRY(retire_shares(r, pl_wr_span(&text)));
    PL_TRY(claims_shares(r) ? pl_sync_keep(r->c->record) : PL_OK);
    /* If this fails they stay recorded as unfinished, and restrictions reach those too. */
    (void)!record_stage(r, pl_wr_span(&text), PL_SPLIT_ABANDONED);
    PL_TRY(pl_remove_file(path));
    return pl_split_forget(&r->next);
}

/* Only now may a repair freeze the old shares. */
static pl_err conclude(const struct pl_reshare *r)
{
    const pl_err e = record_stage(r, present(r), PL_SPLIT_IN_USE);
    if (e != PL_OK)
        return refuse(
            r, e, "",
            "the new shares are in use, but the team's record does not say so; repeat the reshare");
    return pl_remove_file(r->next.final);
}

static pl_err commit(struct pl_reshare *r, struct pl_span next)
{
    PL_TRY(pl_custody_hold(r->c, true)); /* the record first gets DESCRIPTOR.next */
    PL_TRY(retire_shares(r, present(r)));
    const pl_err e = pl_custody_replace(r->c, next);
    if (pl_err_code(e) == PL_E_LUKS_SPACE) /* it will never fit, and would block a smaller one */
        PL_TRY(abandon(r, r->next.final));
    PL_TRY(e);
    r->outcome.changed = true;
    return conclude(r);
}

/* ---- After an interruption ------------------------------------------------------------------- */

static bool has_k_active(const struct pl_reshare *r, struct pl_span descriptor, unsigned k,
                         struct pl_report *report)
{
    const struct pl_recover_order key = pl_reshare_key(r, descriptor);
    unsigned active = 0;
    (void)!pl_keys_status(r->app, &key, report);
    for (size_t i = 0; i < report->vaults; i++)
        active += strcmp(report->vault[i].state, "active") == 0 && !report->vault[i].pending;
    return active >= k;
}

/* Whether a present share that is not being replaced is frozen or deleted. */
static bool is_closed(struct pl_reshare *r)
{
    const struct pl_recover_order key = pl_reshare_key(r, present(r));
    (void)!pl_keys_status(r->app, &key, &r->ignored);
    for (size_t i = 0; i < r->ignored.vaults; i++) {
        const struct pl_report_vault *v = &r->ignored.vault[i];
        if (v->state[0] && strcmp(v->state, "active") != 0 && !pl_reshare_replaces(r, v->vault_id))
            return true;
    }
    return false;
}

/* Switching to shares that were made earlier must not undo a freeze, a deletion or, as far as the
 * caller can read it, a change of policy since then. */
static bool is_outdated(struct pl_reshare *r, struct pl_span next)
{
    struct pl_agreed_policy old PL_CLEANUP(pl_agreed_policy_free) = {0};
    struct pl_agreed_policy fresh PL_CLEANUP(pl_agreed_policy_free) = {0};
    if ((r->c->plan.state && r->c->plan.state != PL_HSM_UNFREEZE) || is_closed(r))
        return true;
    if (r->o.grant && !r->o.anchor->team)
        return pl_err_code(pl_reshare_check_grant(r, present(r))) == PL_E_POLICY_VERSION ||
               pl_err_code(pl_reshare_check_grant(r, next)) == PL_E_POLICY_VERSION;
    const pl_err e = pl_agreed_policy_read(&old, r, present(r), &r->ignored);
    if (e != PL_OK)
        return pl_err_code(e) == PL_E_CHANGE_ALONE;
    return pl_agreed_policy_read(&fresh, r, next, &r->ignored) != PL_OK ||
           memcmp(old.common_sha256, fresh.common_sha256, sizeof(old.common_sha256)) != 0;
}

static pl_err recover_secret(struct pl_secret *out, struct pl_reshare *r);

/* Any administrator can put DESCRIPTOR.next into a team's record, and this caller's write would
 * give those shares the name. The new ones are read first, so that a refusal spends no approval. */
static bool may_be_forged(struct pl_reshare *r, struct pl_span next)
{
    struct pl_secret old PL_CLEANUP(pl_secret_free) = {0};
    struct pl_secret fresh PL_CLEANUP(pl_secret_free) = {0};
    const struct pl_recover_order key = pl_reshare_key(r, next);
    if (!pl_sync_has_pins(r->c->record))
        return false;
    return pl_recover(r->o.exporter ? r->o.exporter : r->app, &key, &fresh, &r->ignored) != PL_OK ||
           recover_secret(&old, r) != PL_OK || old.n != fresh.n || !pl_ct_eq(old.p, fresh.p, old.n);
}

static pl_err resume_commit(struct pl_reshare *r)
{
    struct pl_wr text PL_CLEANUP(pl_wr_free) = pl_wr_heap(PL_DESCRIPTOR_MAX);
    struct pl_descriptor next PL_CLEANUP(pl_descriptor_free) = {0};
    const struct pl_api_descriptor *m = &r->c->stored.d.m;
    pl_err e = pl_file_read(&text, r->next.final, PL_DESCRIPTOR_MAX);
    if (e == PL_OK)
        e = pl_custody_verify(r->c, pl_wr_span(&text));
    if (e != PL_OK)
        return refuse(r, e, r->next.final, "not a descriptor of this key; move it away");
    PL_TRY(pl_descriptor_read(&next, r->app, pl_wr_span(&text)));
    const bool stored = memcmp(next.m.split_id, m->split_id, sizeof(m->split_id)) == 0;
    if (!stored && (next.m.generation != m->generation + 1 || is_outdated(r, pl_wr_span(&text)) ||
                    !has_k_active(r, pl_wr_span(&text), (unsigned)next.m.k, &r->ignored) ||
                    may_be_forged(r, pl_wr_span(&text))))
        return abandon(r, r->next.final);
    r->outcome.resumed = r->outcome.changed = true;
    if (!stored)
        return commit(r, pl_wr_span(&text));
    PL_TRY(pl_stored_confirm(&r->c->stored));
    return conclude(r);
}

static struct pl_split_order split_order(const struct pl_reshare *r)
{
    return (struct pl_split_order){.name = r->c->name,
                                   .k = r->o.k ? r->o.k : (unsigned)r->c->stored.d.m.k,
                                   .n = r->o.n ? r->o.n : (unsigned)r->c->stored.d.m.n,
                                   .bound = r->bound,
                                   .descriptor = r->next.final,
                                   .anchor = r->o.anchor,
                                   .grant = r->o.anchor->team ? NULL : r->o.grant,
                                   .grant_bytes = r->o.grant_bytes,
                                   .auto_migrate = true, /* only if the policy has it already */
                                   .place = r->o.place,
                                   .places = r->o.places,
                                   .vendors = r->o.vendors,
                                   .deadline_ms = r->o.deadline_ms};
}

/* Prepared shares do not show their policy, so they are dropped, in case the present ones have been
 * restricted since. The record keeps those that are active already. */
static pl_err drop_prepared(struct pl_reshare *r)
{
    struct pl_split_order order = split_order(r);
    enum pl_resumed how;
    order.anew = true;
    PL_TRY(pl_tracking_record_file(&r->tracking, r->next.fresh, PL_SPLIT_ABANDONED));
    return pl_split_resume(r->app, &order, &how, &r->ignored);
}

static pl_err resume(struct pl_reshare *r)
{
    if (!r->c->record && !pl_app_name_split(NULL, r->c->name))
        PL_TRY(pl_tracking_continue(&r->tracking, r->c->run->hsm, present(r)));
    if (announces(r) && pl_file_there(r->next.fresh) && !pl_file_there(r->next.final))
        return claims_shares(r) ? abandon(r, r->next.fresh) : drop_prepared(r);
    const struct pl_split_order order = split_order(r);
    enum pl_resumed how;
    const pl_err e = pl_split_resume(r->app, &order, &how, &r->report);
    if (pl_err_code(e) == PL_E_SPLIT_STUCK)
        return abandon(r, r->next.fresh);
    PL_TRY(e);
    return pl_file_there(r->next.final) ? resume_commit(r) : PL_OK;
}

/* ---- Making new shares ----------------------------------------------------------------------- */

struct candidates {
    struct pl_place place[2 * PL_VAULTS_MAX];
    enum pl_preference preference[2 * PL_VAULTS_MAX];
    size_t n;
    struct pl_place listed[PL_VAULTS_MAX]; /* by the anchor's vault list */
};

static void add_candidate(struct candidates *c, const struct pl_reshare *r, struct pl_place place,
                          enum pl_preference preference)
{
    if (c->n == sizeof(c->place) / sizeof(*c->place) || pl_reshare_replaces(r, place.vault_id) ||
        pl_place_find(c->place, c->n, place.vault_id))
        return;
    c->preference[c->n] = preference;
    c->place[c->n++] = place;
}

/* Adds the descriptor's vaults, or else the successors that have taken their places. */
static void add_holders(struct candidates *c, const struct pl_reshare *r, bool successors)
{
    const struct pl_api_descriptor *m = &r->c->stored.d.m;
    for (size_t i = 0; i < m->vaults.n; i++) {
        const struct pl_place place = pl_newest_place(place_now(r, i), r->o.place, r->o.places);
        if (successors == (memcmp(place.vault_id, m->vaults.v[i].vault_id, PL_ID_BYTES) != 0))
            add_candidate(c, r, place, successors ? PL_PREFER_SUCCESSOR : PL_PREFER_HOLDER);
    }
}

/* Describes the candidates for the split, which chooses among them. */
static pl_err list_candidates(struct candidates *c, const struct pl_reshare *r)
{
    const size_t listed = r->o.anchor->follows ? pl_anchor_places(r->o.anchor, c->listed) : 0;
    for (size_t i = 0; i < r->o.added; i++) {
        const struct pl_place *place = pl_find_place(r->o.place, r->o.places, r->o.add[i]);
        place = place ? place : pl_find_place(c->listed, listed, r->o.add[i]);
        if (!place)
            return refuse(r, PL_FAIL(CALL_ARGUMENT), r->o.add[i], "no such vault is listed");
        add_candidate(c, r, *place, PL_PREFER_NAMED);
    }
    add_holders(c, r, false);
    add_holders(c, r, true);
    for (size_t i = 0; i < r->o.places && !r->o.added; i++)
        add_candidate(c, r, r->o.place[i], PL_PREFER_NONE);
    for (size_t i = 0; i < listed && !r->o.added; i++)
        add_candidate(c, r, c->listed[i], PL_PREFER_NONE);
    return PL_OK;
}

static pl_err recover_secret(struct pl_secret *out, struct pl_reshare *r)
{
    struct pl_app *exporter = r->o.exporter ? r->o.exporter : r->app;
    struct pl_recover_order key = pl_reshare_key(r, present(r));
    key.approval = r->o.approval;
    key.approvals = r->o.approvals;
    const pl_err e = pl_recover(exporter, &key, out, &r->report);
    if (exporter != r->app)
        pl_app_say(r->app, pl_app_detail(exporter), "");
    return e;
}

/* What can be refused without an export is refused first, so that no approval or quota is used. */
static pl_err check_plan(const struct pl_reshare *r, const struct pl_split_order *order)
{
    if (order->k < 2 || order->k > order->n || order->n > PL_VAULTS_MAX)
        return refuse(r, PL_FAIL(SHARE_PARAMS), "", "k is at least 2 and at most n");
    if (order->k < r->o.anchor->k)
        return PL_FAIL(ANCHOR_FEW);
    if (order->places < order->n)
        return refuse(r, PL_FAIL(SPLIT_FEW), "",
                      "fewer than n are listed; add a vault, or lower n");
    if (!order->grant && !r->app->owner && !r->o.anchor->team)
        return refuse(r, PL_FAIL(SPLIT_GRANT), "", "only the owner can reshare without a grant");
    return PL_OK;
}

/* New shares must not undo a freeze, a deletion or a change of policy that some old ones lack. */
static pl_err check_present(struct pl_reshare *r)
{
    const struct pl_plan *p = &r->c->plan;
    unsigned open = 0, frozen = 0;
    PL_EACH_COPY(copy, p)
        frozen += copy->role == PL_ROLE_HOLDER && copy->state == PL_COPY_FROZEN;
    PL_EACH_COPY(copy, p)
        open += copy->role == PL_ROLE_HOLDER &&
                (copy->state == PL_COPY_ACTIVE || !pl_copy_is_known(copy));
    if (open < p->needed && frozen) {
        r->report.vaults = 0;
        return refuse(r, PL_FAIL(STATE), "", "the key is frozen; unfreeze it first");
    }
    PL_EACH_COPY(copy, p) {
        const bool closed = copy->state == PL_COPY_FROZEN || copy->state == PL_COPY_DELETED;
        if (copy->role == PL_ROLE_HOLDER && !pl_reshare_replaces(r, copy->vault_id) &&
            (closed || (copy->state == PL_COPY_ACTIVE && !pl_plan_is_current(p, copy))))
            return refuse(r, open < p->needed ? PL_FAIL(RECOVER_FEW) : PL_FAIL(STATE), "",
                          "a vault that is not replaced has the key frozen, deleted or outdated");
    }
    return PL_OK;
}

static pl_err check_entitled(struct pl_reshare *r)
{
    const bool unlinkable = pl_descriptor_is_unlinkable(&r->c->stored.d);
    if (!pl_is_application(r->app, r->o.anchor) || (*r->as.application && !unlinkable))
        return PL_OK;
    r->report.vaults = 0;
    if (unlinkable) /* it would show each vault the vouchers of the other holders */
        return refuse(r, PL_FAIL(DESCRIPTOR_KIND),
                      "an application cannot reshare an unlinkable secret",
                      "have an administrator who may read it reshare it");
    return refuse(
        r, PL_FAIL(TEAM_CONSENT), "the key's policy is not the one that the team approved",
        pl_roster_has_annex(pl_anchor_roster(r->o.anchor))
            ? "no vault vouches for it; use a build that is not retired from any of the "
              "application's keys, and check that `pleiad team show` lists the application"
            : "an administrator runs `pleiad team upgrade`, after which that is no obstacle");
}

/* A freeze does not wait for the lock, and no restriction of a tracked secret does. */
static pl_err check_unchanged(struct pl_reshare *r)
{
    struct pl_agreed_policy now PL_CLEANUP(pl_agreed_policy_free) = {0};
    if (is_closed(r))
        return refuse(r, PL_FAIL(STATE), "",
                      "the key was frozen meanwhile, so it keeps its shares");
    if (announces(r) && (pl_agreed_policy_read(&now, r, present(r), &r->ignored) != PL_OK ||
                         memcmp(now.common_sha256, r->policy, sizeof(r->policy)) != 0))
        return refuse(r, PL_FAIL(POLICY_VERSION), "",
                      "the vaults no longer show the same policy, so the key keeps its shares; "
                      "repeat the reshare");
    return PL_OK;
}

/* generations.h explains the order. */
static pl_err announce(void *arg, struct pl_span descriptor)
{
    struct pl_reshare *r = arg;
    PL_TRY(record_stage(r, descriptor, PL_SPLIT_UNFINISHED));
    const pl_err e = check_unchanged(r);
    if (e != PL_OK)
        (void)!record_stage(r, descriptor, PL_SPLIT_ABANDONED);
    return e;
}

static const uint8_t *find_predecessor(void *arg, const uint8_t vault_id[static PL_ID_BYTES])
{
    const struct pl_reshare *r = arg;
    const struct pl_api_descriptor *m = &r->c->stored.d.m;
    for (size_t i = 0; i < m->vaults.n; i++)
        if (memcmp(place_now(r, i).vault_id, vault_id, PL_ID_BYTES) == 0)
            return m->vaults.v[i].handle;
    return NULL;
}

/* Each generation of a disk, or of a secret outside the store, is restricted by its own descriptor.
 */
static bool inherits_holds(const struct pl_reshare *r)
{
    return r->o.anchor->team && pl_is_stored_item(r->c->path, &r->c->stored.d);
}

static pl_err make_shares(struct pl_reshare *r)
{
    struct candidates *c PL_CLEANUP(pl_heap_cleanup) = calloc(1, sizeof(*c));
    struct pl_agreed_policy policy PL_CLEANUP(pl_agreed_policy_free) = {0};
    struct pl_secret secret PL_CLEANUP(pl_secret_free) = {0};
    struct pl_split_order order = split_order(r);
    PL_REQUIRE(c, NO_MEMORY);
    PL_TRY(list_candidates(c, r));
    order.place = c->place;
    order.places = c->n < PL_VAULTS_MAX || order.grant ? c->n : PL_VAULTS_MAX;
    PL_TRY(check_plan(r, &order));
    PL_TRY(order.grant ? pl_reshare_check_grant(r, present(r))
                       : pl_agreed_policy_read(&policy, r, present(r), &r->report));
    PL_TRY(check_present(r));
    PL_TRY(check_entitled(r));
    PL_TRY(pl_custody_hold(r->c, true));
    PL_TRY(recover_secret(&secret, r));
    memcpy(r->policy, policy.common_sha256, sizeof(r->policy));
    order.secret = &secret;
    order.policy = policy.text.p;
    order.policy_bytes = policy.text.n;
    order.owner_name = policy.owner_name;
    const struct pl_resplit resplit = {.generation = r->c->stored.d.m.generation + 1,
                                       .previous = &r->c->stored.d.m,
                                       .unlinkable = pl_descriptor_is_unlinkable(&r->c->stored.d),
                                       .vouchers = r->as.vouchers,
                                       .preference = c->preference,
                                       .keeps_apart = r->keeps_apart,
                                       .tolerated = r->tolerated,
                                       .announce = announces(r) ? announce : NULL,
                                       .predecessor = inherits_holds(r) ? find_predecessor : NULL,
                                       .arg = r};
    return pl_split_again(r->app, &order, &resplit, &r->report);
}

static pl_err replace_shares(struct pl_reshare *r)
{
    struct pl_wr text PL_CLEANUP(pl_wr_free) = pl_wr_heap(PL_DESCRIPTOR_MAX);
    const pl_err e = make_shares(r);
    if (pl_err_code(e) == PL_E_SPLIT_STUCK)
        return refuse(r, PL_FAIL(KEYS_SOME), "", "the old shares still work; repeat the reshare");
    PL_TRY(e);
    PL_TRY(pl_file_read(&text, r->next.final, PL_DESCRIPTOR_MAX));
    const pl_err changed = check_unchanged(r);
    if (changed == PL_OK)
        return commit(r, pl_wr_span(&text));
    PL_TRY(abandon(r, r->next.final));
    return changed;
}

/* ---- The loop's action ----------------------------------------------------------------------- */

static pl_err begin(struct pl_reshare *r, struct pl_custody *c)
{
    char next[PL_HSM_PATH_SIZE];
    r->c = c;
    memcpy(r->bound, c->stored.d.m.bound, sizeof(r->bound));
    PL_TRY(pl_store_beside(next, c->path, PL_STORE_NEXT));
    return pl_split_paths(&r->next, next);
}

/* What the loop asks for: no share in a vault that is gone or unable to serve. */
struct replacement {
    struct pl_reshare r;
    struct pl_place place[PL_VAULTS_MAX];
    char id[PL_VAULTS_MAX][2 * PL_ID_BYTES + 1];
    const char *replace[PL_VAULTS_MAX];
};

static bool may_get_share(const struct pl_custody *c, const struct pl_place *place)
{
    PL_EACH_COPY(copy, &c->plan)
        if (memcmp(copy->vault_id, place->vault_id, PL_ID_BYTES) == 0 && pl_copy_takes_share(copy))
            return true;
    return false;
}

static pl_err replace_lost(struct replacement *m, struct pl_custody *c)
{
    struct pl_reshare *r = &m->r;
    bool lost = false;
    r->o = (struct pl_reshare_order){
        .anchor = c->run->anchor, .place = m->place, .replace = m->replace};
    /* No other command can reshare a KV value, so a refusal would leave it short of shares. */
    r->keeps_apart = pl_kv_name_kind(pl_span_str(c->name)) == PL_KV_OTHER;
    PL_EACH_COPY(copy, &c->plan) {
        if (copy->role != PL_ROLE_HOLDER || (pl_copy_stays(copy) && copy->eligible))
            continue;
        lost |= !pl_copy_stays(copy);
        pl_hex(m->id[r->o.replaced], PL_ARR(copy->vault_id));
        m->replace[r->o.replaced] = m->id[r->o.replaced];
        r->o.replaced++;
    }
    for (size_t i = 0; i < c->run->places; i++)
        if (may_get_share(c, &c->run->place[i]))
            m->place[r->o.places++] = c->run->place[i];
    PL_TRY(begin(r, c));
    PL_TRY(resume(r));
    if (!lost || satisfies_order(r))
        return PL_OK;
    PL_TRY(pl_custody_tolerated(&r->tolerated, c));
    return replace_shares(r);
}

/* Returns a refusal with the vault's own words, which say who may export the secret, or NULL. A
 * successor that has no share refuses without any. */
static const struct pl_report_vault *find_explained_refusal(const struct pl_report *report)
{
    for (const struct pl_report_vault *v = report->vault; v < report->vault + report->vaults; v++)
        if (v->why && pl_has_declined(pl_standing_of(v->why)) && *v->detail)
            return v;
    return NULL;
}

pl_err pl_custody_reshare(struct pl_custody *c)
{
    struct replacement *m = calloc(1, sizeof(*m));
    PL_REQUIRE(m, NO_MEMORY);
    m->r.app = pl_hsm_lock(c->run->hsm);
    pl_err e = pl_hsm_unlock(c->run->hsm, replace_lost(m, c));
    const struct pl_report *report = &m->r.report;
    const struct pl_round_verdict v = pl_report_verdict(report, report->vaults, c->plan.of_team);
    const struct pl_report_vault *refusal = find_explained_refusal(report);
    if (e != PL_OK && !pl_has_declined(pl_standing_of(e)) &&
        pl_has_declined(pl_standing_of(v.error)) && refusal)
        e = pl_hsm_explain(refusal->why, "%s", refusal->detail);
    free(m);
    return e;
}

pl_err pl_custody_drop_reshare(struct pl_custody *c)
{
    struct pl_wr text PL_CLEANUP(pl_wr_free) = pl_wr_heap(PL_DESCRIPTOR_MAX);
    if (!c->plan.resharing)
        return PL_OK;
    struct pl_reshare *r = calloc(1, sizeof(*r));
    PL_REQUIRE(r, NO_MEMORY);
    pl_err e = begin(r, c);
    const char *path = pl_file_there(r->next.final) ? r->next.final : r->next.fresh;
    /* The present shares may be the new ones already. */
    const bool unused = e == PL_OK && pl_file_read(&text, path, PL_DESCRIPTOR_MAX) == PL_OK &&
                        !pl_span_eq(pl_wr_span(&text), present(r));
    if (unused)
        e = pl_hsm_explain(abandon(r, path), "%s", path);
    free(r);
    return unused && e == PL_OK ? pl_custody_load(c) : e;
}

/* ---- The commands ---------------------------------------------------------------------------- */

/* The target of a hand-over may hold a share, so the owner settles that first or gives up its
 * source. The present shares then get the changes that they have missed. */
static pl_err catch_up(struct pl_reshare *r)
{
    struct pl_plan *p = &r->c->plan;
    PL_TRY(pl_custody_load(r->c));
    PL_EACH_COPY(copy, p)
        if (copy->leaving && p->moves && !pl_reshare_replaces(r, copy->vault_id))
            return refuse(r, PL_FAIL(DESCRIPTOR_BUSY), r->c->path,
                          "first repeat or abort its hand-over, or replace the source");
    if (p->moves)
        pl_plan_apply(p,
                      (struct pl_action){PL_DO_ABANDON, .at = pl_plan_find(p, PL_ROLE_INCOMING)});
    p->goals = p->owner ? PL_GOAL_POLICY : 0;
    PL_TRY(pl_custody_survey(r->c));
    return pl_custody_settle(r->c);
}

static void count_old_shares(struct pl_reshare *r)
{
    const struct pl_plan *p = &r->c->plan;
    PL_EACH_COPY(copy, p) {
        const struct pl_location *location = pl_location_of(r->c, copy);
        if (copy->role != PL_ROLE_FORMER || copy->spared || (copy->gone && !location->threshold) ||
            copy->deleted)
            continue;
        r->outcome.old_left++;
        r->outcome.old_frozen +=
            pl_copy_is_live(copy) && copy->state != PL_COPY_ACTIVE && !copy->pending;
        unsigned open = 0;
        PL_EACH_COPY(other, p)
            open += other->role == PL_ROLE_FORMER && !other->deleted &&
                    pl_location_of(r->c, other)->split == location->split &&
                    (other->pending || other->state == PL_COPY_ACTIVE || !pl_copy_is_known(other));
        r->outcome.old_recoverable |= location->threshold && open >= location->threshold;
    }
}

static pl_err delete_old_shares(struct pl_reshare *r, bool assured)
{
    struct pl_custody *c = r->c;
    if (!assured && !has_k_active(r, present(r), (unsigned)c->stored.d.m.k, &r->report))
        return refuse(r, PL_FAIL(RECOVER_FEW), "",
                      "old shares are deleted only while k of the present ones are active");
    PL_TRY(pl_custody_load(c));
    c->plan.assured = true;
    PL_EACH_COPY(copy, &c->plan)
        copy->spared = !pl_plan_is_superseded(&c->plan, copy);
    PL_TRY(pl_custody_survey(c));
    PL_TRY(pl_custody_settle(c));
    count_old_shares(r);
    return pl_custody_remove_files(c, false);
}

static pl_err retire(struct pl_reshare *r) { return delete_old_shares(r, false); }

static pl_err reshare(struct pl_reshare *r)
{
    PL_TRY(resume(r));
    if (satisfies_order(r) && (r->outcome.resumed || r->o.replaced))
        return retire(r);
    PL_TRY(catch_up(r));
    PL_TRY(replace_shares(r));
    return delete_old_shares(r, true);
}

struct command {
    struct pl_reshare r;
    struct pl_hsm *hsm;
    struct pl_run run;
    struct pl_custody c;
};

static pl_err open_command(struct command *m, const struct pl_reshare_order *given)
{
    static const uint8_t unbound[32];
    struct pl_reshare *r = &m->r;
    r->o = PL_OR_DEFAULTS(given);
    PL_REQUIRE(r->o.anchor, ANCHOR_FORM);
    PL_REQUIRE(r->o.descriptor, CALL_ARGUMENT);
    PL_TRY(pl_require_id_prefixes(r->o.replace, r->o.replaced));
    PL_TRY(pl_require_id_prefixes(r->o.add, r->o.added));
    PL_REQUIRE(r->o.slot || pl_file_there(r->o.descriptor), FILE_MISSING);
    PL_TRY(pl_hsm_borrow(&m->hsm, r->app, r->o.anchor, r->o.place,
                         r->o.places < PL_VAULTS_MAX ? r->o.places : PL_VAULTS_MAX));
    pl_run_begin(&m->run, m->hsm);
    PL_TRY(pl_reshare_act(r));
    const struct pl_custody_order order = {.key = r->o.descriptor,
                                           .slot = r->o.slot,
                                           .name = r->o.name,
                                           .bound = r->o.bound ? r->o.bound : unbound,
                                           .goals = PL_GOAL_FORMERS,
                                           .insists = true,
                                           .as = PL_AS_OWNER,
                                           .deadline_ms = r->o.deadline_ms};
    PL_TRY(pl_custody_open(&m->c, &m->run, &order));
    PL_REQUIRE(pl_plan_has_own_handles(&m->c.plan), DESCRIPTOR_KIND);
    return begin(r, &m->c);
}

static pl_err run(pl_err (*step)(struct pl_reshare *), struct pl_app *app,
                  const struct pl_reshare_order *order, struct pl_reshare_outcome *out,
                  struct pl_report *report)
{
    struct command *m = calloc(1, sizeof(*m));
    PL_REQUIRE(m, NO_MEMORY);
    struct pl_reshare *r = &m->r;
    r->app = app;
    pl_app_say(app, "", "");
    pl_hsm_enter();
    pl_err e = open_command(m, order);
    if (e == PL_OK)
        e = step(r);
    if (e != PL_OK && !app->detail[0])
        pl_app_say(app, pl_hsm_detail(), "");
    r->outcome.generation = m->c.stored.d.m.generation;
    r->outcome.k = (unsigned)m->c.stored.d.m.k;
    r->outcome.n = (unsigned)m->c.stored.d.m.n;
    *out = r->outcome;
    if (report)
        *report = r->report;
    pl_custody_close(&m->c);
    pl_acting_end(&r->as);
    pl_run_end(&m->run);
    pl_hsm_close(m->hsm);
    free(m);
    return e;
}

pl_err pl_reshare(struct pl_app *app, const struct pl_reshare_order *order,
                  struct pl_reshare_outcome *out, struct pl_report *report)
{
    return run(reshare, app, order, out, report);
}

pl_err pl_reshare_retire(struct pl_app *app, const struct pl_reshare_order *order,
                         struct pl_reshare_outcome *out, struct pl_report *report)
{
    return run(retire, app, order, out, report);
}
