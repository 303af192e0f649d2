/* The wait for a restore, and what the restore did not bring back. The conventions of
 * pleiad/sdk.h apply.
 *
 * When a team with custodians declares most of its vaults lost, a backup may have any name. Until
 * the quorum confirms a restore, opening an unknown key, changing a record, and the functions of
 * private/kv.h therefore fail with RESTORE_AWAITED. Keys that have survived keep working, and an
 * administrator can still create and back up keys. A repair makes no copies.
 *
 * pl_backup_review() makes a *loss report*, the JSON message loss_report of the API. It travels in
 * the request for the confirmation, and stays in the team's records until the next restore. */
#ifndef PL_PRIVATE_RESTORE_H
#define PL_PRIVATE_RESTORE_H

#include "private/approval.h"
#include "private/kv.h"

/* For a program that serves others, before it first uses `hsm`. It then waits even under an
 * administrator's identity, and blocking calls on keys that need the restore fail with
 * RESTORE_AWAITED too. */
void pl_hsm_wait_for_restore(struct pl_hsm *hsm);
/* If the last known roster awaits a restore, this first looks for a newer one. Blocks. */
bool pl_hsm_awaits_restore(struct pl_hsm *hsm);

/* A report as lines for a person, with at most so many items. JSON_*. */
[[nodiscard]] pl_err pl_losses_text(struct pl_hsm_result **out, const char *report, size_t items);
/* The report in a request for a roster; empty if there is none. */
struct pl_bytes pl_approval_losses(const struct pl_approval *request);
/* For a signer: a line for each loss that the vaults or this folder show, and that the report
 * omits. It adds those to the stored report. A restored key for which this folder has a later
 * freeze, deletion or policy is kept frozen, and gets a line too. Blocks. TEAM_FOLDER, RECORD_FEW,
 * JSON_*, and the errors of pl_inventory_take(). */
[[nodiscard]] pl_err pl_losses_beyond(struct pl_hsm_result **out, struct pl_hsm *hsm,
                                      struct pl_bytes report);

/* Whether the team has ever confirmed a whole restore, and so may have a report. It does no I/O. */
bool pl_anchor_has_losses(const struct pl_anchor *anchor);
/* For a team's key on which a call has failed. RESTORE_LOST if too few copies exist, even if every
 * silent vault returns. Only members are shown that. If too few of the key's first vaults remain,
 * other callers get RESTORE_AWAITED until the confirmation, RESTORE_LOST if they can read the key
 * in the report, and otherwise DENIED, which may be a loss or a refusal. In all other cases it
 * succeeds. pl_hsm_detail() calls the key `name`, or with NULL as its descriptor does. `folder` is
 * the caller's, and may be NULL. Blocks. */
[[nodiscard]] pl_err pl_descriptor_check_lost(struct pl_app *app, const struct pl_anchor *anchor,
                                              const char *folder, struct pl_bytes descriptor,
                                              const char *name);

/* A path whose newest value is older than this Unix time may have lost later values, so its writer
 * should skip their numbers. 0: no restore has lost any. It blocks once for each roster, and may be
 * called in a pl_kv_edit. RECORD_*. */
[[nodiscard]] pl_err pl_kv_renumber_time(int64_t *out_s, const struct pl_kv_entry *entry);
/* For a version that could not be read, or with 0 for an unused path: RESTORE_LOST if the report
 * lists it, or if the caller knows that its number was `skipped`. For an unused path, `skipped`
 * asks for that error whenever a restore may have lost it. Otherwise it succeeds. Blocks. */
[[nodiscard]] pl_err pl_kv_check_lost(const struct pl_kv_entry *entry, uint32_t version,
                                      bool skipped);

#endif
