/* What keeps restrictions in force through a restore; see docs/review/protocols/backups.md. */
#ifndef PL_PRIVATE_AFTERMATH_H
#define PL_PRIVATE_AFTERMATH_H

#include "private/changes.h"
#include "private/inventory.h"

/* A number that changes whenever a hold, or the state, policy or minimum version of a copy does.
 * New keys and versions leave it as it is. */
uint64_t pl_inventory_restrictions(const struct pl_health *inventory);
/* Adds the holds of a backup, or of each backup in a folder, to the caller's folder. */
pl_err pl_hsm_keep_holds_of(struct pl_hsm *hsm, const char *backups);
/* If the folder has yet to follow a confirmed restore, gives the vaults its holds and wanted
 * states, and records that. It does nothing under the roster *serial, which success updates.
 * Blocks. */
pl_err pl_hsm_follow_restore(struct pl_hsm *hsm, uint64_t *serial);
/* Freezes each restored disk that lacks a restriction from an administrator's disks/. */
pl_err pl_hsm_follow_disks(struct pl_hsm *hsm);
/* The command, which alone keeps files there, makes that a step of pl_hsm_follow_restore(). Call it
 * before any thread starts. */
void pl_follow_restores_with(pl_err (*step)(struct pl_hsm *hsm));
/* Notes beside each changed wanted state in the folder's disks/ how long the vaults' logs are, so
 * that a restore can tell whether its backup is later. It calls `ask` at most once. */
typedef void pl_changes_source(struct pl_changes *out, const char *folder);
pl_err pl_disks_note_positions(const char *folder, pl_changes_source *ask);

#endif
