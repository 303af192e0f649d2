/* The parts of pl_backup_review() that find what a restore has lost. */
#ifndef PL_CLIENT_BACKUP_RESTORE_REPORT_H
#define PL_CLIENT_BACKUP_RESTORE_REPORT_H

#include "client/inventory/health.h"
#include "client/records/kinds/losses.h"
#include "private/backup.h"

/* ---- restore_report.c ------------------------------------------------------------------------ */

/* Zeroed: empty. It owns the names, and borrows the kinds. */
struct pl_loss_list {
    struct pl_api_loss_item *item;
    size_t n;
    int64_t renumber_s; /* of the previous report; 0: none */
    pthread_mutex_t lock;
};
void pl_loss_list_free(struct pl_loss_list *list);
/* Several threads may call it at once. */
PL_CHECKED pl_err pl_loss_list_add(struct pl_loss_list *list, struct pl_api_loss_item item);
/* Takes what must outlast the stored report, such as the secrets that an earlier attempt at this
 * confirmation has reverted. */
PL_CHECKED pl_err pl_loss_list_resume(struct pl_loss_list *list, struct pl_hsm *hsm);
/* Adds what an inventory and the index show, and writes the report. order->report must be set, and
 * hears of each loss for which the report has no room. */
PL_CHECKED pl_err pl_loss_list_finish(struct pl_wr *out, struct pl_loss_list *list,
                                      struct pl_hsm *hsm, const struct pl_review_order *order);
/* Stores the report that the quorum is to sign. A folder whose review was complete has given the
 * vaults all that it knows, so its member then counts as having followed the restore. */
PL_CHECKED pl_err pl_review_conclude(struct pl_hsm *hsm, struct pl_span report, bool complete);
/* The item of an inventory with this name, or NULL. */
const struct pl_health_entry *pl_inventory_find(const struct pl_health *h, const char *name,
                                                bool is_path);
/* Whether a KV secret has lost all its values. */
bool pl_secret_is_all_lost(const struct pl_health_entry *secret);

/* ---- restore_entries.c ----------------------------------------------------------------------- */

/* Gives a KV secret of the old format the backup's entry again, if the survivors' entry is older or
 * names only lost values. The latter are added to the list, and so are the secrets that stay
 * removed. order->report must be set. */
PL_CHECKED pl_err pl_review_entries(struct pl_loss_list *list, struct pl_hsm *hsm,
                                    const struct pl_health *h, const struct pl_review_order *order);

/* ---- restore_folder.c ------------------------------------------------------------------------ */

struct pl_run;

/* Keeps the restored copies of disks frozen for which the folder has a restriction, and tracks the
 * later shares that it knows unless `h` is NULL. order->report must be set, here and below, and
 * hears of each such key and of each failure that concerns one. */
PL_CHECKED pl_err pl_review_disks(struct pl_run *run, const struct pl_health *h,
                                  const struct pl_review_order *order);
/* Warns once if a tracked item that is not lost has no copy in a surviving vault. */
void pl_review_warn_of_tracked(const struct pl_health *h, const struct pl_review_order *order);

/* ---- restore_holds.c ------------------------------------------------------------------------- */

/* Fails unless each restored vault has shown that it has the folder's holds. */
PL_CHECKED pl_err pl_review_delivery(const struct pl_health *h,
                                     const struct pl_review_order *order);
/* Retires each build again whose retirement has lapsed, if a restored copy admits it. */
PL_CHECKED pl_err pl_review_retirements(struct pl_hsm *hsm, struct pl_health *h,
                                        const struct pl_review_order *order);
/* Names the suspensions, and the keys that a hold stops. */
void pl_review_tell_holds(const struct pl_health *h, struct pl_review_order order);

/* ---- review.c -------------------------------------------------------------------------------- */

/* A signer's part of the review, in all vaults that await a confirmation. */
PL_CHECKED pl_err pl_review_as_signer(struct pl_hsm *hsm, struct pl_review_order order,
                                      const struct pl_api_loss_report *claimed);
/* Tracks a descriptor that has no record yet. */
PL_CHECKED pl_err pl_review_track(struct pl_hsm *hsm, struct pl_span descriptor, const char *label);

#endif
