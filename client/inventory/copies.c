/* From what the vaults said of a key's copies to whether each is present, current and ready. */
#include "client/inventory/vendors.h"
#include "client/records/kinds/wanted.h"
#include "client/split.h"
#include "client/vault_list/list.h"
#include "client/vault_list/team.h"
#include "platform/expiry.h"
#include "policy/backup/backup.h"

#include <stdio.h>
#include <string.h>

static void warn_of_expiry(struct pl_health *h, struct pl_health_entry *e, const char *what,
                           int64_t expires_s)
{
    const int64_t now_s = pl_app_now().latest_s;
    if (!expires_s || expires_s - PL_EXPIRY_WARNING_S > now_s)
        return;
    pl_health_warn(h, e, "%s %s at %s", what, expires_s > now_s ? "expires" : "expired",
                   pl_date(expires_s).text);
}

/* ---- The wanted state ------------------------------------------------------------------------ */

static void warn_of_gap(struct pl_health *h, struct pl_health_entry *e, const char *text)
{
    pl_health_warn(h, e, "%s", text);
    e->unfinished = true;
}

void pl_health_note_transfer(struct pl_health *h, struct pl_health_entry *e)
{
    warn_of_gap(h, e, "a move or copy to another vault is unfinished");
}

/* No repair can finish a change at a vault that has left. */
static bool has_listed(const struct pl_health *h, struct pl_spans vaults)
{
    const struct pl_anchor *anchor = h->hsm->anchor;
    for (size_t i = 0; i < vaults.n; i++)
        if (!anchor->follows || pl_vault_list_find(anchor->list, vaults.v[i].p))
            return true;
    return false;
}

/* A member that lacks only a version is reported when the versions are judged. */
static void note_versions_due(struct pl_health *h, struct pl_health_entry *e, bool retires)
{
    if (e->changing && !retires)
        e->in_progress = true;
    else if (!e->key.threshold || retires)
        warn_of_gap(h, e, "a change of its versions is unfinished");
}

/* Adds the former and incoming copies to the entry's plan, after its holders. */
static void add_other_copies(struct pl_health *h, struct pl_health_entry *e,
                             const struct pl_api_wanted *m)
{
    struct pl_plan *p = &e->plan;
    const struct pl_copy end = pl_plan_take_transfer(p, m);
    struct pl_copy *all = m->formers.n || end.role
                              ? pl_health_alloc(h, (p->n + m->formers.n + 1) * sizeof(*all))
                              : NULL;
    if (!all)
        return;
    p->copy = memcpy(all, p->copy, p->n * sizeof(*all));
    PL_EACH_HOLDER(c, e)
        c->is = &all[c - e->copy];
    for (size_t i = 0; i < m->formers.n; i++) {
        struct pl_copy *c = pl_plan_add(p, m->formers.v[i].vault_id, m->formers.v[i].handle);
        c->role = c->role ? c->role : PL_ROLE_FORMER;
        memcpy(c->machine, m->formers.v[i].machine, sizeof(c->machine));
    }
    if (end.role)
        pl_plan_add(p, end.vault_id, end.handle)->role = end.role;
}

void pl_health_take_wanted(struct pl_health *h, struct pl_health_entry *e,
                           const struct pl_api_wanted *m, bool is_signed)
{
    /* A change that every vault has refused is recorded, but has not begun. */
    e->plan.changing = m->has_change && (m->reviewed || !is_signed);
    add_other_copies(h, e, m);
    pl_plan_take_wanted(&e->plan, m);
    if (m->has_change && !e->plan.changing)
        memset(e->plan.policy, 0, sizeof(e->plan.policy));
    if (!pl_kind_is_restored(e->kind, PL_BY_RESHARING) && m->copies > e->key.holders)
        warn_of_gap(h, e,
                    pl_health_text(h, "it has %u of the %u copies that are wanted", e->key.holders,
                                   (unsigned)m->copies));
    if (e->plan.changing)
        warn_of_gap(h, e, "a change of its policy is unfinished");
    if (has_listed(h, m->state_due))
        warn_of_gap(h, e, "a change of its state is unfinished");
    if (has_listed(h, m->versions_due))
        note_versions_due(h, e, m->min_version != 0);
    if (m->has_incoming || m->has_leaving)
        pl_health_note_transfer(h, e);
    PL_EACH_HOLDER(c, e) {
        const bool lacks_versions =
            pl_spans_have(m->versions_due, PL_ARR(c->vault->place.vault_id));
        c->is->state_due |= pl_spans_have(m->state_due, PL_ARR(c->vault->place.vault_id));
        c->is->versions_due |= lacks_versions;
        c->version_due = lacks_versions && m->versions_due.n < e->key.holders;
    }
}

void pl_health_read_wanted(struct pl_wanted *out, struct pl_health *h, struct pl_health_entry *e,
                           const struct pl_descriptor *d, const char *path)
{
    if (pl_wanted_read(out, h->crypto, h->hsm->app, h->hsm->anchor, path,
                       pl_span(pl_wanted_id(d), 16)) != PL_OK) {
        pl_health_warn(h, e, "the record of its wanted state is unreadable");
        pl_wanted_free(out);
        return;
    }
    pl_health_take_wanted(h, e, &out->m, out->is_signed);
    if (pl_store_has(path, PL_STORE_HAND_OVER) || pl_store_has(path, PL_STORE_REPLICATE) ||
        pl_store_has(path, PL_STORE_NEXT))
        pl_health_note_transfer(h, e);
}

static bool is_denied(const struct pl_holder_health *v)
{
    return !*v->state && !v->ready && pl_err_code(v->error) == PL_E_DENIED;
}

/* A vault denies a key that it has destroyed, and an older one does not say why a key is frozen. */
static void compare_with_wanted(struct pl_health *h, struct pl_health_entry *e,
                                struct pl_copy_health *c)
{
    const struct pl_plan *p = &e->plan;
    if (!e->key.threshold && c->is->version && c->is->version < p->version)
        warn_of_gap(h, e, pl_health_text(h, "a replica lacks version %u", (unsigned)p->version));
    if (pl_is_removal(p->state) && is_denied(&c->holder)) {
        pl_holder_set_state(c, p->state == PL_HSM_DELETE ? "deleted" : "destroyed", NULL);
        c->holder.detail = pl_health_text(h, "it is %s", c->holder.state);
    } else if (pl_is_narrowing(p->state) && c->is->state == PL_COPY_FROZEN) {
        pl_holder_set_state(c, "frozen", "request");
    }
}

/* ---- The copies ------------------------------------------------------------------------------ */

void pl_health_judge(struct pl_health *h, struct pl_health_entry *e, size_t i)
{
    struct pl_copy_health *c = &e->copy[i];
    struct pl_holder_health *v = &c->holder;
    pl_holder_fail(v, c->vault->error, c->vault->detail);
    if (v->ready && *v->state && c->is->state != PL_COPY_ACTIVE)
        pl_holder_fail(v, PL_FAIL(STATE), pl_health_text(h, "it is %s", v->state));
    if (c->is->held)
        pl_holder_fail(v, PL_FAIL(REPLICA_LAGS), "it has missed a restriction, and does not serve");
    if (v->ready && c->kek_state && pl_copy_state_of(c->kek_state, NULL) != PL_COPY_ACTIVE)
        pl_holder_fail(v, PL_FAIL(STATE),
                       pl_health_text(h, "its key-encryption key is %s", c->kek_state));
    if (c->expires_s && c->expires_s <= pl_app_now().latest_s)
        pl_holder_fail(v, PL_FAIL(KEY_EXPIRED), "");
    else
        warn_of_expiry(h, e, "the key", c->expires_s);
    char certificate[200];
    (void)snprintf(certificate, sizeof(certificate), "the machine certificate of %.128s",
                   c->vault->place.endpoint);
    warn_of_expiry(h, e, certificate, c->vault->certified_s);
}

bool pl_entry_differs(const struct pl_health_entry *e, enum pl_respect respect)
{
    PL_EACH_COPY(a, &e->plan)
        for (const struct pl_copy *b = e->plan.copy; b < a; b++)
            if (pl_copy_exists(a) && pl_copy_exists(b) && pl_copies_differ(a, b, respect))
                return true;
    return false;
}

static void warn_of_differences(struct pl_health *h, struct pl_health_entry *e)
{
    static const char *const words[PL_RESPECTS] = {"state", "policy", "minimum version"};
    for (enum pl_respect r = PL_RESPECT_STATE; r < PL_RESPECTS; r++)
        if (pl_entry_differs(e, r))
            pl_health_warn(h, e, "the key's %s differs between its vaults", words[r]);
}

/* A restore brings back a copy from before a retirement, and a reshare may make one. */
static void check_retired(struct pl_health *h, struct pl_health_entry *e,
                          const struct pl_copy_health *c)
{
    if (!c->is->min_version || c->is->min_version >= e->plan.min_version || c->version_due)
        return;
    e->revived = true;
    pl_health_warn(h, e, "the versions below %u were retired, and are still usable",
                   (unsigned)e->plan.min_version);
}

static void check_undone(struct pl_health *h, struct pl_health_entry *e,
                         const struct pl_copy_health *c)
{
    if (!c->is->successor || !c->at_restored || !pl_state_is_kept(c->is->state))
        return;
    if (pl_is_removal(e->plan.state) && !e->unfinished)
        e->undone = "a restore has undone its deletion; delete it again";
    else if (!e->plan.changing && pl_copy_has_other_policy(c->is, e->plan.policy))
        e->undone = "a restore has undone changes of its policy; repeat all of them, or choose its "
                    "policy with `pleiad policy set`";
    if (e->undone)
        pl_health_warn(h, e, "%s", e->undone);
}

static void check_rotated(const struct pl_health_entry *e, struct pl_copy_health *c)
{
    PL_EACH_COPY(other, &e->plan)
        if (!e->key.threshold && c->is->version && c->is->version < other->version)
            pl_holder_fail(&c->holder, PL_FAIL(REPLICA_LAGS), "it missed a rotation");
}

/* A successor denies a key that it has not received. */
static bool awaits_copy(const struct pl_copy_health *c)
{
    return c->is->successor && is_denied(&c->holder);
}

static bool has_left(const struct pl_health *h, const struct pl_copy_health *c)
{
    const struct pl_vault_list *list = h->hsm->anchor->list;
    return list && !pl_vault_list_find(list, c->holder.place->vault_id);
}

static void check_lost(const struct pl_health *h, struct pl_health_entry *e,
                       struct pl_copy_health *c)
{
    if (awaits_copy(c))
        c->holder.detail = "its vault was replaced, and this successor has no copy yet";
    else if (!c->holder.ready && has_left(h, c))
        c->holder.detail = "its vault is no longer in the vault list";
    else
        return;
    e->lacks_copy = true;
}

static bool refuses_calls(const struct pl_copy_health *c)
{
    if (c->holder.ready || awaits_copy(c) || c->is->state == PL_COPY_HANDED_OVER ||
        (c->is->state == PL_COPY_DELETED && strcmp(c->holder.frozen_by, "hand_over") == 0))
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
            if (c->is->successor != successors)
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
    const unsigned k = e->need.to_survive;
    const unsigned enough = k > 2 ? pl_health_opened_by_peers(h, e) : 0;
    if (enough && enough < k)
        pl_health_warn(h, e,
                       "its effective threshold is %u, because so many vaults can open the others",
                       enough);
}

/* ---- Which copies count ---------------------------------------------------------------------- */

/* A customer can list all its shares, and no share reaches a build that it has not accepted. */
static bool lacks_customers_share(const struct pl_copy_health *c)
{
    return is_denied(&c->holder) ||
           (c->is->successor && pl_err_code(c->vault->error) == PL_E_PROFILE_MEASUREMENT);
}

/* The state of a copy that its vault has not stated. In a drill, the caller may only use it. */
static enum pl_copy_state infer_state(const struct pl_health *h, const struct pl_copy_health *c)
{
    if (c->holder.ready)
        return PL_COPY_ACTIVE;
    if (has_left(h, c) || pl_vault_hides_nothing(c->vault) || awaits_copy(c))
        return PL_COPY_ABSENT;
    if (h->hsm->anchor->customer && lacks_customers_share(c))
        return PL_COPY_ABSENT;
    return is_denied(&c->holder) ? PL_COPY_HIDDEN : PL_COPY_UNKNOWN;
}

/* Whether the replicas that answer show every version that a rotation has acknowledged, which
 * takes most of them. They can derive any version that an interrupted one has added elsewhere. */
static bool most_replicas_answer(const struct pl_health_entry *e)
{
    size_t current = 0;
    PL_EACH_HOLDER(c, e)
        current += pl_holder_is_current(c) && c->is->version && !c->version_due && !c->at_restored;
    return e->kind == PL_KIND_REPLICAS && 2 * current > e->key.holders;
}

/* A recorded version that no vault shows counts only while a silent vault may have it. */
static uint32_t newest_version(const struct pl_health_entry *e)
{
    const bool is_shown = most_replicas_answer(e);
    uint32_t newest = 0;
    PL_EACH_HOLDER(c, e) {
        if (pl_holder_is_silent(c) && !c->version_due && !is_shown && e->plan.version > newest)
            newest = e->plan.version;
        if (pl_holder_is_current(c) && c->is->version > newest)
            newest = c->is->version;
    }
    return newest;
}

/* A member that lacks only a version can derive it, and so is current. */
static void drop_outdated(struct pl_health_entry *e)
{
    const uint32_t newest = e->key.threshold ? 0 : newest_version(e);
    unsigned confirmed = 0;
    PL_EACH_HOLDER(c, e)
        confirmed += (pl_holder_shows_copy(c) || pl_holder_is_silent(c)) && !c->version_due;
    PL_EACH_HOLDER(c, e) {
        const bool lags = c->is->share.described
                              ? c->is->version && c->is->version < newest
                              : c->version_due && confirmed >= e->need.to_survive;
        c->outdated |= lags && pl_holder_is_current(c);
    }
}

/* A tracked descriptor has no wanted state. It has ended if vaults that had copies have none. An
 * operator can bring that about, so a customer's secret ends only by a deletion that is seen. */
static bool has_ended(const struct pl_health *h, const struct pl_health_entry *e)
{
    const bool ends_unseen = e->key.outside && pl_span_zero(PL_ARR(e->lineage.customer));
    bool deleted = false, unknown = false;
    PL_EACH_HOLDER(c, e) {
        if (pl_state_is_kept(c->is->state))
            return false;
        unknown |= pl_holder_shows_copy(c) || pl_holder_is_silent(c);
        deleted |= c->is->state == PL_COPY_DELETED ||
                   (ends_unseen && !c->is->successor && !has_left(h, c));
    }
    return pl_is_removal(e->plan.state) || (deleted && !unknown);
}

void pl_entry_check_backup(const struct pl_health *h, struct pl_health_entry *e)
{
    const struct pl_roster *roster = pl_anchor_roster(h->hsm->anchor);
    unsigned saved = 0, silent = 0;
    bool recoverable = false, shown = false;
    PL_EACH_HOLDER(c, e) {
        recoverable |= c->recoverable;
        shown |= pl_holder_shows_copy(c) && pl_vault_hides_nothing(c->vault);
        saved += pl_holder_shows_copy(c) && c->backed_up;
        silent += pl_holder_is_silent(c);
    }
    saved += saved ? silent : 0; /* only a backup of all vaults gets receipts */
    e->key.unrecoverable = shown && !recoverable && !e->fresh;
    e->key.not_backed_up = roster && roster->m.custodians.n && recoverable &&
                           saved < e->need.to_survive && e->key.verdict != PL_VERDICT_LOST;
}

/* ---- The entry ------------------------------------------------------------------------------- */

void pl_entry_conclude(const struct pl_health *h, struct pl_health_entry *e)
{
    struct pl_key_health *k = &e->key;
    const struct pl_judgement j = pl_inventory_judge(h, k, NULL, 0, false);
    k->verdict = j.verdict;
    k->ready = pl_tally(e).ready;
    k->margin = j.margin;
    k->at_risk = j.margin == 0;
    k->status = j.margin < 0                 ? PL_HEALTH_UNAVAILABLE
                : j.verdict == PL_VERDICT_OK ? PL_HEALTH_OK
                                             : PL_HEALTH_DEGRADED;
}

void pl_entry_assess(struct pl_health *h, struct pl_health_entry *e)
{
    struct pl_key_health *k = &e->key;
    if (e->changing)
        pl_entry_level(e);
    if (k->threshold)
        pl_health_judge_members(h, e);
    warn_of_differences(h, e);
    PL_EACH_HOLDER(c, e) {
        pl_health_judge(h, e, (size_t)(c - e->copy));
        check_rotated(e, c);
        check_retired(h, e, c);
        check_undone(h, e, c);
        compare_with_wanted(h, e, c);
        check_lost(h, e, c);
        if (!*c->holder.state)
            c->is->state = infer_state(h, c);
        c->holder.version = c->is->version;
        c->holder.absent = c->is->state == PL_COPY_ABSENT;
        if (h->witness_margin < 0)
            pl_holder_fail(&c->holder, PL_FAIL(WITNESSES_AWAY),
                           "too few of the vaults that witness it answer");
    }
    e->ended = !e->damaged && has_ended(h, e);
    drop_outdated(e);
    if (e->need.to_use == 1)
        follow_refusals(e);
    check_threshold(h, e);
    warn_of_expiry(h, e, "the vault list", h->expiries.vault_list_s);
    if (h->expiries.collateral_warning_s <= pl_app_now().latest_s)
        warn_of_expiry(h, e, "this client's collateral", h->expiries.collateral_s);
    pl_entry_conclude(h, e);
    pl_entry_check_backup(h, e);
    if (e->kind == PL_KIND_SPLIT || k->threshold)
        k->vendors = pl_health_vendors(h, e);
    if (k->margin < 0 && k->threshold && k->ready >= k->threshold)
        pl_health_warn(h, e,
                       e->kind == PL_KIND_THRESHOLD_ECDSA
                           ? "too few members are ready to sign, but their shares keep the key"
                           : "it can still unwrap, but not wrap");
    pl_entry_forecast(h, e);
}
