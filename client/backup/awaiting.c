/* The listed copies that await the quorum's confirmation: see listed.h. */
#include "client/approvals/approval.h"
#include "client/approvals/roster_display.h"
#include "client/backup/later.h"
#include "client/backup/listed.h"
#include "client/backup/unrecorded.h"
#include "client/custody/owners_repair.h"
#include "client/inventory/owners.h"
#include "client/vault_list/team.h"
#include "platform/name.h"
#include "private/cleanup.h"
#include "private/restore.h"

#include <string.h>

enum { RETURNING_BYTES = 1 << 24 };

static bool awaits(const struct pl_listed_vaults *all, const struct pl_copy_health *c)
{
    return pl_listed_awaits(all, c->vault->place.vault_id, c->holder.handle);
}

static bool has_awaiting(const struct pl_listed_vaults *all, const struct pl_copy_health *c)
{
    const struct pl_api_team_vault *v = pl_roster_vault(all->roster, c->vault->place.vault_id);
    return v && all->at[v - all->roster->m.vaults.v].m.has_awaiting;
}

size_t pl_listed_count_awaiting(const struct pl_listed_vaults *all,
                                const struct pl_health_entry *item)
{
    size_t n = 0;
    PL_EACH_PART(e, item)
        PL_EACH_HOLDER(c, e) {
            if (!e->cohort)
                n += awaits(all, c);
            else if (c->is->frozen_by == PL_FROZEN_BY_RESTORE && has_awaiting(all, c))
                n += e->cohort->keys;
        }
    return n;
}

pl_err pl_listed_hold_back(struct pl_hsm *hsm, const struct pl_place *place,
                           const uint8_t handle[static 16], const struct pl_api_operation *freeze)
{
    struct pl_replica copy = {.place = *place};
    pl_key_prefix(copy.prefix, handle, NULL);
    return pl_review_freeze(hsm, &copy, freeze);
}

/* ---- Later restrictions ---------------------------------------------------------------------- */

/* Why a restored copy stays frozen, or NULL. Its deletion is what the restore is to undo. */
static const char *judge(const struct pl_listed_vaults *all, const struct pl_later *later,
                         const struct pl_health_entry *e, struct pl_span handles,
                         const struct pl_copy *copy)
{
    PL_EACH_HOLDER(other, e) {
        struct pl_copy shown = *other->is;
        /* A deleted copy may be newer than the backup's, even if it has returned. */
        if (awaits(all, other) || shown.state == PL_COPY_DELETED)
            shown.state = PL_COPY_ACTIVE;
        const char *why = pl_copy_is_live(&shown) ? pl_review_by_survivor(&shown, copy) : NULL;
        if (why)
            return why;
    }
    const char *why = pl_review_by_record(e->plan.state, e->plan.policy, e->plan.min_version, copy);
    return why ? why : pl_review_by_numbers(later, handles, copy);
}

struct verdict {
    const char *why; /* it stays frozen; otherwise NULL */
    bool is_held;
};

/* A silent holder may know of a later restriction, and a silent restored copy cannot be judged. */
static pl_err require_holders(const struct pl_listed_vaults *all, const struct pl_health_entry *e,
                              bool force)
{
    PL_EACH_HOLDER(c, e)
        if (c->vault->member && c->is->state == PL_COPY_UNKNOWN && (!force || awaits(all, c)))
            return pl_hsm_explain(PL_FAIL(KEYS_SOME),
                                  "the vault at %s has not shown its copy of %s, which may have a "
                                  "later restriction; start that vault%s",
                                  c->vault->place.endpoint, PL_NAME_SHOWN(e->key.name),
                                  awaits(all, c) ? "" : ", or use `pleiad approval sign --force`");
    return PL_OK;
}

static pl_err review_part(struct verdict *verdict, const struct pl_listed_vaults *all,
                          const struct pl_later *later, const struct pl_health_entry *e)
{
    uint8_t room[PL_VAULTS_MAX * PL_HANDLE_BYTES];
    struct pl_wr handles = pl_wr_fixed(room, sizeof(room));
    const char *why = NULL;
    const uint32_t min_version = pl_later_minimum(&e->plan, e->plan.min_version);
    PL_EACH_HOLDER(c, e)
        pl_wr_bytes(&handles, PL_ARR(c->holder.handle));
    PL_EACH_HOLDER(c, e) {
        verdict->is_held |= c->is->held;
        if (!why && awaits(all, c))
            why = judge(all, later, e, pl_wr_span(&handles), c->is);
    }
    PL_EACH_HOLDER(c, e) {
        if (!why || !awaits(all, c))
            continue;
        const struct pl_api_operation freeze =
            pl_later_freeze(later, pl_wr_span(&handles), c->is, min_version);
        PL_TRY(pl_listed_hold_back(all->hsm, &c->vault->place, c->holder.handle, &freeze));
    }
    verdict->why = why ? why : verdict->why;
    return PL_OK;
}

/* The confirmation gives a data owner's key the state of its grant, so that must be the newest. */
static pl_err review_item(const struct pl_listed_review *review, const struct pl_listed_vaults *all,
                          const struct pl_later *later, const struct pl_health *h,
                          const struct pl_health_entry *item)
{
    struct pl_owners_repair order = {.only_grants = true, .survivors = all->answered};
    struct verdict verdict = {0};
    if (item->cohort)
        PL_TRY(pl_owners_repair(&order, h, item));
    else
        PL_EACH_PART(e, item) {
            PL_TRY(require_holders(all, e, review->force));
            PL_TRY(review_part(&verdict, all, later, e));
        }
    const char *news = verdict.is_held
                           ? "comes back from the backup, but a hold still stops it; afterwards, "
                             "the quorum ends that with `pleiad team resume --keys`"
                           : "comes back from the backup";
    review->tell(review->arg, item->key.name, verdict.why ? verdict.why : news, !verdict.why);
    return PL_OK;
}

static size_t count_all(const struct pl_listed_vaults *all)
{
    size_t n = 0;
    PL_EACH_IN_SET(i, all->answered)
        n += all->at[i].m.awaiting.n / PL_HANDLE_BYTES;
    return n;
}

static pl_err review_all(struct pl_listed_review *review, const struct pl_listed_vaults *all)
{
    struct pl_health *h PL_CLEANUP(pl_health_cleanup) = NULL;
    struct pl_later later PL_CLEANUP(pl_later_free) = {.undeletes = true};
    PL_TRY(pl_inventory_take(&h, all->hsm, NULL));
    PL_REQUIRE(!h->summary.records_unread, RECORD_FEW);
    PL_TRY(pl_later_gather(&later, all->hsm, h));
    review->unnamed = count_all(all);
    for (size_t i = 0; i < h->entries; i++) {
        const size_t n = pl_listed_count_awaiting(all, h->entry[i]);
        review->unnamed -= n < review->unnamed ? n : review->unnamed;
        if (n)
            PL_TRY(review_item(review, all, &later, h, h->entry[i]));
    }
    return PL_OK;
}

pl_err pl_restore_review_listed(struct pl_listed_review *review, struct pl_hsm *hsm)
{
    struct pl_listed_vaults *all PL_CLEANUP(pl_listed_vaults_free) = NULL;
    pl_hsm_enter();
    PL_TRY(pl_listed_ask(&all, hsm));
    return review_all(review, all);
}

bool pl_restore_is_confirmed(const struct pl_hsm *hsm, const struct pl_restored *vault)
{
    return pl_roster_listed_size(pl_anchor_roster(hsm->anchor), vault->vault_id) == vault->log_size;
}

static size_t list_awaiting(struct pl_restored *out, const struct pl_listed_vaults *all)
{
    size_t n = 0;
    PL_EACH_IN_SET(i, all->answered) {
        const struct pl_api_listed_status *m = &all->at[i].m;
        if (!m->has_awaiting || !m->has_log_size)
            continue;
        out[n] =
            (struct pl_restored){.log_size = m->log_size, .keys = m->awaiting.n / PL_HANDLE_BYTES};
        memcpy(out[n++].vault_id, all->replica[i].place.vault_id, PL_ID_BYTES);
    }
    return n;
}

pl_err pl_restore_awaiting(struct pl_hsm *hsm, struct pl_restored out[PL_VAULTS_MAX], size_t *out_n)
{
    struct pl_listed_vaults *all PL_CLEANUP(pl_listed_vaults_free) = NULL;
    *out_n = 0;
    pl_hsm_enter();
    PL_TRY(pl_listed_ask(&all, hsm));
    *out_n = list_awaiting(out, all);
    return PL_OK;
}

/* ---- Signers --------------------------------------------------------------------------------- */

static bool is_reported(const struct pl_api_team_restore *entry, const struct pl_restored *vault,
                        size_t n)
{
    for (size_t i = 0; i < n; i++)
        if (memcmp(vault[i].vault_id, entry->vault_id, PL_ID_BYTES) == 0)
            return !vault[i].confirmed && vault[i].date_s == entry->date &&
                   vault[i].log_size == entry->log_size;
    return false;
}

/* Any other size than the vault reports would confirm other copies than the signer is shown. */
static pl_err check_sizes(const struct pl_roster_request *r, bool listed,
                          const struct pl_restored *vault, size_t n)
{
    for (size_t i = 0; i < r->next->m.restored.n; i++) {
        const struct pl_api_team_restore *entry = &r->next->m.restored.v[i];
        if (pl_restore_is_listed(entry) == listed && !pl_roster_has_restore(r->current, entry) &&
            !is_reported(entry, vault, n))
            return pl_hsm_explain(
                PL_FAIL(CHANGE_OVERTAKEN),
                "nothing was signed, because a vault does not show the restored "
                "copies that this confirms; have the leader repeat their command");
    }
    return PL_OK;
}

static void add_line(void *lines, const char *name, const char *news, bool returns)
{
    (void)returns;
    pl_display_line(lines, "    %s %s.", name, news);
}

/* The sizes and the names come from the same answers, so no vault is confirmed unseen. */
static pl_err check_listed(struct pl_approval *request, struct pl_hsm *hsm, bool force)
{
    struct pl_listed_vaults *all PL_CLEANUP(pl_listed_vaults_free) = NULL;
    struct pl_roster_request *r = &request->content->roster;
    struct pl_listed_review review = {.force = force, .tell = add_line, .arg = &r->returning};
    struct pl_restored vault[PL_VAULTS_MAX];
    PL_TRY(pl_listed_ask(&all, hsm));
    PL_TRY(check_sizes(r, true, vault, list_awaiting(vault, all)));
    pl_wr_free(&r->returning);
    r->returning = pl_wr_heap(RETURNING_BYTES);
    PL_TRY(review_all(&review, all));
    if (review.unnamed)
        pl_display_line(&r->returning, "    WARNING: no record describes %zu of these copies.",
                        review.unnamed);
    PL_TRY(pl_wr_end(&r->returning));
    const pl_err e = pl_roster_request_show(r, request->crypto);
    request->content->info.display = e == PL_OK ? (const char *)r->display.p : "";
    request->has_checked_sizes = e == PL_OK;
    return e;
}

bool pl_restore_is_requested(const struct pl_approval *request)
{
    const struct pl_roster_request *r = &request->content->roster;
    return pl_roster_request_confirms(r, false) || pl_roster_request_confirms(r, true);
}

/* While a restore is awaited, some vaults may not answer. The review of the report judges that, and
 * a vault takes a whole backup's entry only with that backup's own date and size. */
pl_err pl_restore_check_request(struct pl_approval *request, const char *folder, bool force)
{
    struct pl_hsm *hsm PL_CLEANUP(pl_hsm_cleanup) = NULL;
    const struct pl_roster_request *r = &request->content->roster;
    const bool is_awaited = pl_roster_awaits_restore(r->current);
    struct pl_restored vault[PL_VAULTS_MAX];
    size_t n;
    if (is_awaited && !pl_approval_losses(request).n)
        return pl_hsm_explain(PL_FAIL(APPROVAL_FILE),
                              "it confirms a restore without a report of losses; do not sign it");
    if (is_awaited && !pl_roster_request_confirms(r, true))
        return PL_OK;
    PL_TRY(pl_hsm_open(&hsm, &PL_HSM_CONFIG(.folder = folder, .as_owner = true)));
    if (!is_awaited) {
        PL_TRY(pl_backup_restored(hsm, true, vault, &n));
        PL_TRY(check_sizes(r, false, vault, n));
    }
    return pl_roster_request_confirms(r, true) ? check_listed(request, hsm, force) : PL_OK;
}
