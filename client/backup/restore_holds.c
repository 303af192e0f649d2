/* Holds in the review of a restore. Its inventory has given the folder's holds to the vaults. */
#include "client/backup/restore_report.h"
#include "client/backup/unrecorded.h"
#include "client/holds/numbered.h"
#include "client/inventory/holds.h"
#include "client/vault_list/team.h"
#include "private/aftermath.h"

#include <stdio.h>
#include <string.h>

enum { DIGESTS_BYTES = 1 << 28 };

static pl_err keep_holds_of(struct pl_document_sources from, const char *backups)
{
    struct pl_hold_set set PL_CLEANUP(pl_hold_set_free) = {0};
    struct pl_numbered_set numbered PL_CLEANUP(pl_numbered_set_free) = {0};
    char directory[PL_HSM_PATH_SIZE], path[PL_HSM_PATH_SIZE];
    PL_TRY(pl_hold_set_open(&set, from, pl_anchor_roster(from.anchor)));
    PL_TRY(pl_numbered_set_read(&numbered, from.folder));
    PL_TRY(pl_hsm_join(directory, backups, "/"));
    DIR *d PL_CLEANUP(pl_dir_cleanup) = opendir(directory);
    for (const struct dirent *one; d && (one = readdir(d));) { /* "." may be a backup itself */
        PL_TRY(pl_hsm_join(path, directory, one->d_name));
        if (strcmp(one->d_name, "..") == 0)
            continue;
        PL_TRY(pl_hold_set_read(&set, from.app->crypto, path));
        PL_TRY(pl_numbered_set_read(&numbered, path));
    }
    pl_hold_set_keep(&set, from.folder);
    return pl_numbered_set_keep(&numbered, from.folder);
}

pl_err pl_hsm_keep_holds_of(struct pl_hsm *hsm, const char *backups)
{
    pl_hsm_lock(hsm);
    return pl_hsm_unlock(hsm, keep_holds_of(pl_hsm_sources(hsm), backups));
}

pl_err pl_review_delivery(const struct pl_health *h, const struct pl_review_order *order)
{
    for (size_t i = 0; i < order->vaults; i++)
        PL_TRY(pl_hold_set_is_delivered(&h->holds, order->vault[i].vault_id));
    return PL_OK;
}

/* ---- Retirements that have lapsed ------------------------------------------------------------ */

/* Anybody who stores backups can add a hold to one. */
static bool is_by_administrator(const struct pl_hsm *hsm, const struct pl_hold *hold)
{
    const struct pl_chain *chain = &hsm->anchor->list->chain;
    for (size_t i = 0; i < chain->n; i++)
        if (pl_hold_signer(hold, chain->roster[i]))
            return true;
    return false;
}

/* A former administrator can still sign a hold and backdate it, so a person decides about theirs.
 */
static pl_err retire_again(struct pl_hsm *hsm, const struct pl_review_order *order,
                           struct pl_hold_set *set, const struct pl_hold *lapsed,
                           const struct pl_build_id *build)
{
    struct pl_warning unused; /* the exchange below shows which vaults lack the hold */
    char text[PL_DETAIL_SIZE];
    if (!pl_hold_signer(lapsed, set->roster)) {
        (void)snprintf(text, sizeof(text),
                       "a restored key admits the build %s of %s, which a former administrator "
                       "has retired; if that is right, freeze that application's keys until "
                       "you have retired it again, and in either case use --force",
                       build->name, build->application);
        order->report(order->arg, "(builds)", text, PL_FAIL(KEYS_SOME));
        return PL_OK;
    }
    PL_TRY(pl_hold_issue(&unused, hsm,
                         pl_hold_retiring(build->application, build->name, build->sha256)));
    (void)snprintf(text, sizeof(text),
                   "%s of %s is retired again, because a restored key admits it and its retirement "
                   "had ended",
                   build->name, build->application);
    order->report(order->arg, "(builds)", text, NULL);
    pl_hsm_lock(hsm);
    return pl_hsm_unlock(hsm, pl_hold_set_exchange(set, pl_hsm_sources(hsm)));
}

static pl_err review_policy(struct pl_hsm *hsm, const struct pl_review_order *order,
                            struct pl_hold_set *set, const struct pl_replica *copy)
{
    struct pl_survey s PL_CLEANUP(pl_survey_free) = {
        .hsm = hsm, .replica = copy, .as = PL_AS_OWNER};
    struct pl_build_id build;
    PL_TRY(pl_survey_describe(&s, 1, 0));
    PL_TRY(pl_survey_policies(&s));
    if (!s.at->policy)
        return pl_hsm_explain(
            PL_FAIL(KEYS_SOME),
            "vault %s does not show a restored policy, which may admit a retired build",
            pl_short_id(&copy->place).text);
    for (size_t i = 0; i < set->lapses; i++)
        if (pl_hold_retires(&build, set->lapsed[i]) &&
            pl_policy_profiles_with(s.at->policy, build.sha256) &&
            !pl_hold_set_retirement(set, &build) && is_by_administrator(hsm, set->lapsed[i]))
            PL_TRY(retire_again(hsm, order, set, set->lapsed[i], &build));
    return PL_OK;
}

pl_err pl_review_retirements(struct pl_hsm *hsm, struct pl_health *h,
                             const struct pl_review_order *order)
{
    struct pl_wr seen PL_CLEANUP(pl_wr_free) = pl_wr_heap(DIGESTS_BYTES);
    for (size_t i = 0; h->holds.lapses && i < h->vaults; i++) {
        struct pl_replica copy = {.place = h->vault[i]->place};
        if (!pl_review_is_restored(order, copy.place.vault_id))
            continue;
        PL_EACH_HELD(c, h->vault[i]) {
            if (!c->live || !c->item || !c->item->has_policy_common ||
                (seen.n && memmem(seen.p, seen.n, c->item->policy_common, PL_SHA256_BYTES)))
                continue;
            pl_wr_bytes(&seen, PL_ARR(c->item->policy_common));
            pl_key_prefix(copy.prefix, c->item->handle, NULL);
            PL_TRY(review_policy(hsm, order, &h->holds, &copy));
        }
    }
    return PL_OK;
}

/* ---- Holds that stay ------------------------------------------------------------------------- */

static void tell_suspension(void *order, const struct pl_problem *p)
{
    const struct pl_review_order *o = order;
    o->report(o->arg, "(holds)", p->text, NULL);
}

void pl_review_tell_holds(const struct pl_health *h, struct pl_review_order order)
{
    pl_health_suspensions(h, tell_suspension, &order);
    for (size_t i = 0; i < h->entries; i++) {
        bool held = false;
        PL_EACH_HOLDER(c, h->entry[i])
            held |= c->is->held;
        if (held)
            order.report(order.arg, h->entry[i]->key.name,
                         "is stopped by a hold; if its restriction was undone since, the quorum "
                         "ends that with `pleiad team resume --keys` after the restore",
                         NULL);
    }
}
