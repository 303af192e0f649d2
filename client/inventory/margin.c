/* From what the vaults said of a key's copies to its margin and status. */
#include "client/inventory/health.h"
#include "client/records/wanted.h"
#include "client/split.h"
#include "client/vault_list/list.h"
#include "client/vault_list/team.h"

#include <stdio.h>
#include <string.h>

enum { EXPIRY_WARNING_S = 7 * 24 * 3600, COLLATERAL_WARNING_S = 5 * 24 * 3600 };

static void warn_of_expiry(struct pl_health *h, struct pl_health_entry *e, const char *what,
                           int64_t expires_s, int64_t warning_s)
{
    char when[PL_TIME_LEN + 1] = "", text[128];
    const int64_t now_s = pl_app_now().latest_s;
    if (!expires_s || expires_s - warning_s > now_s)
        return;
    pl_time_format(when, expires_s);
    (void)snprintf(text, sizeof(text), "%s %s at %s", what,
                   expires_s > now_s ? "expires" : "expired", when);
    pl_health_warn(h, e, text);
}

/* ---- The wanted state ------------------------------------------------------------------------ */

static void warn_of_gap(struct pl_health *h, struct pl_health_entry *e, const char *text)
{
    pl_health_warn(h, e, text);
    e->key.repairable = true;
}

static const char *state_after(const char *change)
{
    return strcmp(change, "destroy") == 0  ? "destroyed"
           : strcmp(change, "delete") == 0 ? "deleted"
           : strcmp(change, "freeze") == 0 ? "frozen"
                                           : NULL;
}

/* A change that every vault has refused is recorded, but has not begun. */
static bool is_changing(const struct pl_wanted *w)
{
    return w->m.has_change && (w->m.reviewed || !w->is_signed);
}

pl_err pl_health_read_wanted(struct pl_health *h, struct pl_health_entry *e,
                             const struct pl_descriptor *d, const char *path)
{
    struct pl_wanted w PL_CLEANUP(pl_wanted_free) = {0};
    if (!h->crypto)
        PL_TRY(pl_crypto_new(&h->crypto));
    if (pl_wanted_read(&w, h->crypto, h->hsm->app, h->hsm->anchor, path,
                       pl_span(pl_wanted_id(d), 16)) != PL_OK) {
        pl_health_warn(h, e, "the record of its wanted state is unreadable");
        return PL_OK;
    }
    e->wanted_version = (uint32_t)w.m.version;
    e->wanted_state = w.m.has_state ? state_after(w.m.state) : NULL;
    if (d->type != PL_KEY_RAW_SHARE && w.m.copies > e->key.holders)
        warn_of_gap(h, e,
                    pl_health_text(h, "it has %u of the %u copies that are wanted", e->key.holders,
                                   (unsigned)w.m.copies));
    if (is_changing(&w))
        warn_of_gap(h, e, "a change of its policy is unfinished");
    if (w.m.state_due.n)
        warn_of_gap(h, e, "a change of its state is unfinished");
    if (w.m.versions_due.n)
        warn_of_gap(h, e, "a change of its versions is unfinished");
    if (w.m.has_incoming || w.m.has_leaving || pl_store_has(path, PL_STORE_HAND_OVER) ||
        pl_store_has(path, PL_STORE_REPLICATE) || pl_store_has(path, PL_STORE_NEXT))
        warn_of_gap(h, e, "a move or copy to another vault is unfinished");
    return PL_OK;
}

static bool is_denied(const struct pl_holder_health *v)
{
    return !*v->state && !v->ready && pl_err_code(v->error) == PL_E_DENIED;
}

/* A vault denies a key that it has destroyed, and an older one does not say why a key is frozen. */
static void compare_with_wanted(struct pl_health *h, struct pl_health_entry *e,
                                struct pl_holder_health *v)
{
    if (v->version && v->version < e->wanted_version)
        warn_of_gap(h, e,
                    pl_health_text(h, "a replica lacks version %u", (unsigned)e->wanted_version));
    if (!e->wanted_state)
        return;
    if (strcmp(e->wanted_state, "frozen") != 0 && is_denied(v)) {
        v->state = e->wanted_state;
        v->detail = pl_health_text(h, "it is %s", v->state);
    } else if (strcmp(v->state, "frozen") == 0 && strcmp(v->frozen_by, "hand_over") != 0) {
        v->frozen_by = "request";
    }
}

/* ---- The copies ------------------------------------------------------------------------------ */

void pl_health_judge(struct pl_health *h, struct pl_health_entry *e, size_t i)
{
    struct pl_copy_health *c = &e->copy[i];
    struct pl_holder_health *v = &c->holder;
    pl_holder_fail(v, c->vault->error, c->vault->detail);
    if (v->ready && *v->state && strcmp(v->state, "active") != 0)
        pl_holder_fail(v, PL_FAIL(STATE), pl_health_text(h, "it is %s", v->state));
    if (v->ready && c->kek_state && strcmp(c->kek_state, "active") != 0)
        pl_holder_fail(v, PL_FAIL(STATE),
                       pl_health_text(h, "its key-encryption key is %s", c->kek_state));
    if (c->expires_s && c->expires_s <= pl_app_now().latest_s)
        pl_holder_fail(v, PL_FAIL(KEY_EXPIRED), "");
    else
        warn_of_expiry(h, e, "the key", c->expires_s, EXPIRY_WARNING_S);
}

static const char *disagreement(const struct pl_copy_health *a, const struct pl_copy_health *b)
{
    if (*a->holder.state && *b->holder.state && strcmp(a->holder.state, b->holder.state) != 0)
        return "the key's state differs between its vaults";
    if (a->has_policy && b->has_policy && memcmp(a->policy, b->policy, sizeof(a->policy)) != 0)
        return "the key's policy differs between its vaults";
    if (a->min_version && b->min_version && a->min_version != b->min_version)
        return "the key's minimum version differs between its vaults";
    return NULL;
}

static void compare(struct pl_health *h, struct pl_health_entry *e, struct pl_copy_health *c)
{
    for (const struct pl_copy_health *other = e->copy; other < e->copy + e->key.holders; other++) {
        const char *differs = disagreement(c, other);
        if (differs)
            pl_health_warn(h, e, differs);
        if (c->holder.version && c->holder.version < other->holder.version) {
            pl_holder_fail(&c->holder, PL_FAIL(REPLICA_LAGS), "it missed a rotation");
            e->key.repairable = true;
        }
    }
}

/* A successor denies a key that it has not received. */
static bool awaits_copy(const struct pl_copy_health *c)
{
    return c->at_successor && is_denied(&c->holder);
}

static void check_lost(const struct pl_health *h, struct pl_health_entry *e,
                       struct pl_copy_health *c)
{
    const struct pl_vault_list *list = h->hsm->anchor->list;
    if (awaits_copy(c))
        c->holder.detail = "its vault was replaced, and this successor has no copy yet";
    else if (!c->holder.ready && list && !pl_vault_list_find(list, c->holder.place->vault_id))
        c->holder.detail = "its vault is no longer in the vault list";
    else
        return;
    e->key.repairable = true;
}

static bool refuses_calls(const struct pl_copy_health *c)
{
    if (c->holder.ready || awaits_copy(c) || strcmp(c->holder.frozen_by, "hand_over") == 0)
        return false;
    const enum pl_code code = pl_err_code(c->holder.error);
    return code == PL_E_DENIED || code == PL_E_STATE || code == PL_E_KEY_EXPIRED;
}

/* Calls try the replicas in order, successors last. A refusal is final, so the replicas after it
 * are of no use. */
static void follow_refusals(struct pl_health_entry *e)
{
    pl_err refusal = PL_OK;
    for (int successors = 0; successors < 2; successors++)
        for (struct pl_copy_health *c = e->copy; c < e->copy + e->key.holders; c++) {
            if (c->at_successor != successors)
                continue;
            pl_holder_fail(&c->holder, refusal,
                           "calls do not reach it, because an earlier replica refuses them");
            if (refuses_calls(c))
                refusal = c->holder.error;
        }
}

/* A split is refused with such a threshold, but the team may have had more vaults then. */
static void check_threshold(struct pl_health *h, struct pl_health_entry *e)
{
    const unsigned k = e->key.threshold ? e->key.threshold : e->key.needed;
    const struct pl_app *app = k > 2 ? pl_hsm_lock(h->hsm) : NULL;
    unsigned enough = 0;
    for (size_t i = 0; app && !enough && i < e->key.holders; i++)
        if (e->copy[i].vault)
            enough = pl_opened_by_peers(h->hsm->anchor, app->crypto, e->copy[i].vault->operator_id);
    if (app)
        pl_hsm_unlock(h->hsm, PL_OK);
    if (enough && enough < k)
        pl_health_warn(
            h, e,
            pl_health_text(
                h, "its effective threshold is %u, because so many vaults can open the others",
                enough));
}

/* Members that are not ready may still have what a repair needs, as in an unfinished reshare. */
static void conclude_members(struct pl_health *h, struct pl_health_entry *e)
{
    struct pl_key_health *k = &e->key;
    unsigned described = 0;
    for (size_t i = 0; i < k->holders; i++)
        described += e->copy[i].share.described;
    k->repairable &= described >= k->threshold;
    if (k->margin < 0 && k->ready >= k->threshold)
        pl_health_warn(h, e, "it can still unwrap, but not wrap");
}

static void conclude(struct pl_health *h, struct pl_health_entry *e)
{
    struct pl_key_health *k = &e->key;
    if (k->threshold)
        pl_health_judge_members(h, e);
    for (size_t i = 0; i < k->holders; i++) {
        pl_health_judge(h, e, i);
        compare(h, e, &e->copy[i]);
        compare_with_wanted(h, e, &e->copy[i].holder);
        check_lost(h, e, &e->copy[i]);
        if (h->witness_margin < 0)
            pl_holder_fail(&e->copy[i].holder, PL_FAIL(WITNESSES_AWAY),
                           "too few of the vaults that witness it answer");
    }
    if (strcmp(k->custody, pl_api_custody_word(PL_API_CUSTODY_REPLICATED)) == 0)
        follow_refusals(e);
    check_threshold(h, e);
    warn_of_expiry(h, e, "the vault list", h->expiries.vault_list_s, EXPIRY_WARNING_S);
    warn_of_expiry(h, e, "this client's collateral", h->expiries.collateral_s,
                   COLLATERAL_WARNING_S);
    for (size_t i = 0; i < k->holders; i++)
        k->ready += e->copy[i].holder.ready;
    k->margin = (int)k->ready - (int)k->needed;
    if (k->margin > 0 && k->margin > h->witness_margin)
        k->margin = h->witness_margin;
    k->at_risk = k->margin == 0;
    if (k->threshold)
        conclude_members(h, e);
    else
        k->repairable &= k->margin >= 0;
    if (k->margin >= 0)
        k->status = k->ready < k->holders || *k->warning ? PL_HEALTH_DEGRADED : PL_HEALTH_OK;
}

pl_err pl_health_conclude(struct pl_health *h)
{
    const struct pl_vault_list *list = h->hsm->anchor->list;
    struct pl_app *app = pl_hsm_lock(h->hsm);
    pl_app_renew(app);
    const int64_t collateral_s = pl_trust_expiry(&app->trust);
    pl_hsm_unlock(h->hsm, PL_OK);
    h->expiries.collateral_s = collateral_s == INT64_MAX ? 0 : collateral_s;
    h->expiries.vault_list_s = list && list->m.has_not_after ? list->m.not_after : 0;
    for (size_t i = 0; i < h->entries; i++)
        conclude(h, &h->entry[i]);
    PL_REQUIRE(!h->no_memory, NO_MEMORY);
    return PL_OK;
}
