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
    char when[PL_TIME_LEN + 1] = "", text[256];
    const int64_t now_s = pl_app_now().latest_s;
    if (!expires_s || expires_s - PL_EXPIRY_WARNING_S > now_s)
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
    e->key.repairable = e->unfinished = true;
}

static const char *state_after(const char *change)
{
    return strcmp(change, "destroy") == 0  ? "destroyed"
           : strcmp(change, "delete") == 0 ? "deleted"
           : strcmp(change, "freeze") == 0 ? "frozen"
                                           : NULL;
}

void pl_health_note_transfer(struct pl_health *h, struct pl_health_entry *e)
{
    warn_of_gap(h, e, "a move or copy to another vault is unfinished");
}

static bool is_due(struct pl_spans vaults, const struct pl_copy_health *c)
{
    for (size_t i = 0; i < vaults.n; i++)
        if (pl_span_eq(vaults.v[i], PL_ARR(c->vault->place.vault_id)))
            return true;
    return false;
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

void pl_health_take_wanted(struct pl_health *h, struct pl_health_entry *e,
                           const struct pl_api_wanted *m, bool is_signed)
{
    e->wanted_version = (uint32_t)m->version;
    e->wanted_min_version = (uint32_t)m->min_version;
    if (!m->has_change)
        memcpy(e->wanted_policy, m->policy, sizeof(e->wanted_policy));
    e->derived = pl_wanted_derived(m);
    e->wanted_state = m->has_state ? state_after(m->state) : NULL;
    if (!pl_kind_is_restored(e->kind, PL_BY_RESHARING) && m->copies > e->key.holders)
        warn_of_gap(h, e,
                    pl_health_text(h, "it has %u of the %u copies that are wanted", e->key.holders,
                                   (unsigned)m->copies));
    /* A change that every vault has refused is recorded, but has not begun. */
    if (m->has_change && (m->reviewed || !is_signed))
        warn_of_gap(h, e, "a change of its policy is unfinished");
    if (has_listed(h, m->state_due))
        warn_of_gap(h, e, "a change of its state is unfinished");
    if (has_listed(h, m->versions_due))
        note_versions_due(h, e, m->min_version != 0);
    if (m->has_incoming || m->has_leaving)
        pl_health_note_transfer(h, e);
    PL_EACH_HOLDER(c, e)
        c->version_due = m->versions_due.n < e->key.holders && is_due(m->versions_due, c);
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
                                struct pl_holder_health *v)
{
    if (!e->key.threshold && v->version && v->version < e->wanted_version)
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
    if (c->held)
        pl_holder_fail(v, PL_FAIL(REPLICA_LAGS), "it has missed a restriction, and does not serve");
    if (v->ready && c->kek_state && strcmp(c->kek_state, "active") != 0)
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

bool pl_entry_is_mostly_frozen(const struct pl_health_entry *e)
{
    const struct pl_tally t = pl_tally(e);
    return t.active && 2 * t.suspended > e->key.holders;
}

/* A repair does not delete the copy, since that may need the quorum. */
static bool lacks_restriction(const struct pl_copy_health *c, const struct pl_copy_health *other)
{
    if (!*other->holder.state || !pl_state_is_live(c->holder.state, c->holder.frozen_by))
        return false;
    if (strcmp(c->holder.state, other->holder.state) != 0)
        return strcmp(c->holder.state, "active") == 0;
    return (c->min_version && c->min_version < other->min_version) ||
           (c->has_policy && other->has_policy &&
            memcmp(c->policy, other->policy, sizeof(c->policy)) != 0);
}

bool pl_entry_missed_restriction(const struct pl_health_entry *e)
{
    PL_EACH_HOLDER(c, e)
        PL_EACH_HOLDER(other, e)
            if (c->held && !other->held && lacks_restriction(c, other))
                return true;
    return false;
}

/* A restore brings back a copy from before a retirement, and a reshare may make one. */
static void check_retired(struct pl_health *h, struct pl_health_entry *e,
                          const struct pl_copy_health *c)
{
    if (!c->min_version || c->min_version >= e->wanted_min_version || c->version_due)
        return;
    e->revived = true;
    pl_health_warn(h, e,
                   pl_health_text(h, "the versions below %u were retired, and are still usable",
                                  (unsigned)e->wanted_min_version));
}

static void check_undone(struct pl_health *h, struct pl_health_entry *e,
                         const struct pl_copy_health *c)
{
    if (!c->at_successor || !c->at_restored ||
        !pl_state_is_live(c->holder.state, c->holder.frozen_by))
        return;
    if (e->wanted_state && strcmp(e->wanted_state, "frozen") != 0 && !e->unfinished)
        e->undone = "a restore has undone its deletion; delete it again";
    else if (c->has_policy && !pl_span_zero(PL_ARR(e->wanted_policy)) &&
             memcmp(c->policy, e->wanted_policy, sizeof(c->policy)) != 0)
        e->undone = "a restore has undone changes of its policy; repeat all of them, or choose its "
                    "policy with `pleiad policy set`";
    if (e->undone)
        pl_health_warn(h, e, e->undone);
}

static void compare(struct pl_health *h, struct pl_health_entry *e, struct pl_copy_health *c)
{
    for (const struct pl_copy_health *other = e->copy; other < e->copy + e->key.holders; other++) {
        const char *differs = disagreement(c, other);
        if (differs)
            pl_health_warn(h, e, differs);
        if (!e->key.threshold && c->holder.version && c->holder.version < other->holder.version) {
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
    e->key.repairable = e->lacks_copy = true;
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
    const unsigned k = e->need.to_survive;
    const unsigned enough = k > 2 ? pl_health_opened_by_peers(h, e) : 0;
    if (enough && enough < k)
        pl_health_warn(
            h, e,
            pl_health_text(
                h, "its effective threshold is %u, because so many vaults can open the others",
                enough));
}

/* ---- Presence -------------------------------------------------------------------------------- */

bool pl_state_is_live(const char *state, const char *frozen_by)
{
    return strcmp(state, "active") == 0 ||
           (strcmp(state, "frozen") == 0 && strcmp(frozen_by, "hand_over") != 0);
}

static enum pl_presence presence_of(const struct pl_health *h, const struct pl_copy_health *c)
{
    const struct pl_holder_health *v = &c->holder;
    if (v->ready || pl_state_is_live(v->state, v->frozen_by))
        return c->undescribed ? PL_HIDDEN : PL_HELD;
    if (strcmp(v->frozen_by, "hand_over") == 0)
        return PL_SILENT;
    if (strcmp(v->state, "deleted") == 0)
        return PL_DELETED;
    if (*v->state || has_left(h, c) || pl_vault_hides_nothing(c->vault))
        return PL_ABSENT;
    return !is_denied(v) ? PL_SILENT : c->at_successor ? PL_ABSENT : PL_HIDDEN;
}

/* The write of a KV value succeeds even if one vault never activates its share. */
static bool is_gap(const struct pl_health_entry *e, const struct pl_copy_health *c)
{
    return e->value_version && e->kind == PL_KIND_SPLIT && c->presence == PL_ABSENT;
}

/* Whether the replicas that answer show every version that a rotation has acknowledged, which
 * takes most of them. They can derive any version that an interrupted one has added elsewhere. */
static bool most_replicas_answer(const struct pl_health_entry *e)
{
    size_t current = 0;
    PL_EACH_HOLDER(c, e)
        current +=
            c->presence == PL_HELD && c->holder.version && !c->version_due && !c->at_restored;
    return e->kind == PL_KIND_REPLICAS && 2 * current > e->key.holders;
}

/* A recorded version that no vault shows counts only while a silent vault may have it. */
static struct pl_material newest_material(const struct pl_health_entry *e)
{
    struct pl_material newest = {.membership = pl_health_membership(e)};
    const bool is_shown = most_replicas_answer(e);
    PL_EACH_HOLDER(c, e) {
        const bool may_have_it = c->presence == PL_SILENT && !c->version_due && !is_shown;
        const uint32_t version = may_have_it              ? e->wanted_version
                                 : c->presence == PL_HELD ? c->holder.version
                                                          : 0;
        newest.version = version > newest.version ? version : newest.version;
    }
    return newest;
}

static void drop_outdated(struct pl_health_entry *e)
{
    const struct pl_material newest = newest_material(e);
    unsigned confirmed = 0;
    PL_EACH_HOLDER(c, e)
        confirmed += c->presence > PL_DELETED && !c->version_due;
    PL_EACH_HOLDER(c, e) {
        const struct pl_material own = {c->holder.version,
                                        c->share.member ? c->share.membership : NULL};
        const bool current = c->share.described ? pl_kind_row(e->kind)->is_current(own, newest)
                                                : !c->version_due || confirmed < e->need.to_survive;
        if (c->presence == PL_HELD && !current)
            c->presence = PL_ABSENT;
    }
}

/* A tracked descriptor has no wanted state. It has ended if vaults that had copies have none. */
static bool has_ended(const struct pl_health *h, const struct pl_health_entry *e)
{
    bool deleted = false, unknown = false;
    PL_EACH_HOLDER(c, e) {
        if (c->presence == PL_HELD || c->undescribed)
            return false;
        unknown |= c->presence > PL_DELETED;
        deleted |=
            c->presence == PL_DELETED || (e->key.outside && !c->at_successor && !has_left(h, c));
    }
    return (e->wanted_state && strcmp(e->wanted_state, "frozen") != 0) || (deleted && !unknown);
}

void pl_entry_check_backup(const struct pl_health *h, struct pl_health_entry *e)
{
    const struct pl_roster *roster = pl_anchor_roster(h->hsm->anchor);
    unsigned saved = 0, silent = 0;
    bool recoverable = false, shown = false;
    PL_EACH_HOLDER(c, e) {
        recoverable |= c->recoverable;
        shown |= c->presence >= PL_HIDDEN && pl_vault_hides_nothing(c->vault);
        saved += c->presence >= PL_HIDDEN && c->backed_up;
        silent += c->presence == PL_SILENT;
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

/* Members that are not ready may still have what a repair needs, as in an unfinished reshare. */
static void conclude_members(struct pl_health *h, struct pl_health_entry *e)
{
    struct pl_key_health *k = &e->key;
    unsigned described = 0;
    for (size_t i = 0; i < k->holders; i++)
        described += e->copy[i].share.described;
    k->vendors = pl_health_vendors(h, e);
    k->repairable &= described >= k->threshold;
    if (k->margin < 0 && k->ready >= k->threshold)
        pl_health_warn(h, e,
                       e->kind == PL_KIND_THRESHOLD_ECDSA
                           ? "too few members are ready to sign, but their shares keep the key"
                           : "it can still unwrap, but not wrap");
}

void pl_entry_assess(struct pl_health *h, struct pl_health_entry *e)
{
    struct pl_key_health *k = &e->key;
    if (e->changing)
        pl_entry_level(e);
    if (k->threshold)
        pl_health_judge_members(h, e);
    for (size_t i = 0; i < k->holders; i++) {
        pl_health_judge(h, e, i);
        compare(h, e, &e->copy[i]);
        check_retired(h, e, &e->copy[i]);
        check_undone(h, e, &e->copy[i]);
        compare_with_wanted(h, e, &e->copy[i].holder);
        check_lost(h, e, &e->copy[i]);
        e->copy[i].presence = presence_of(h, &e->copy[i]);
        e->copy[i].holder.absent = e->copy[i].presence == PL_ABSENT;
        k->repairable |= is_gap(e, &e->copy[i]);
        if (h->witness_margin < 0)
            pl_holder_fail(&e->copy[i].holder, PL_FAIL(WITNESSES_AWAY),
                           "too few of the vaults that witness it answer");
    }
    e->ended = !e->damaged && has_ended(h, e);
    drop_outdated(e);
    if (e->need.to_use == 1)
        follow_refusals(e);
    check_threshold(h, e);
    warn_of_expiry(h, e, "the vault list", h->expiries.vault_list_s);
    warn_of_expiry(h, e, "this client's collateral", h->expiries.collateral_s);
    pl_entry_conclude(h, e);
    pl_entry_check_backup(h, e);
    if (e->kind == PL_KIND_SPLIT)
        k->vendors = pl_health_vendors(h, e);
    if (k->threshold)
        conclude_members(h, e);
    else
        k->repairable &= k->margin >= 0;
}
