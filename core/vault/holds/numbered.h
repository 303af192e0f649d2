/* The vault's numbered holds (policy/holds/numbered.h). Every function needs the mutex. */
#ifndef PL_VAULT_HOLDS_NUMBERED_H
#define PL_VAULT_HOLDS_NUMBERED_H

#include "policy/holds/numbered.h"
#include "vault/internal.h"

/* ---- numbered_table.c ------------------------------------------------------------------------ */

/* The hold, or NULL. It is valid until the table changes. */
const struct pl_numbered *pl_numbered_find(const struct pl_vault *v,
                                           const uint8_t tag[static PL_HANDLE_BYTES],
                                           enum pl_numbered_subject subject);
void pl_numbered_tag(uint8_t out[static PL_HANDLE_BYTES], const struct pl_vault *v,
                     const uint8_t handle[static PL_HANDLE_BYTES]);

/* The holds of a NUMBERED entry, which every other change lacks. The number 0 removes a hold.
 * ENTRY_BODY, NO_MEMORY. */
PL_CHECKED pl_err pl_numbered_reserve(struct pl_vault *v, struct pl_span holds);
void pl_numbered_apply(struct pl_vault *v, struct pl_span holds);
/* A value of the table, for snapshots. */
void pl_code_numbered(struct coder *k, void *value);
/* Forgets the expired holds in one part of the table. */
void pl_numbered_sweep(struct pl_vault *v, size_t part, struct pl_interval now);

/* ---- numbered_rules.c ------------------------------------------------------------------------ */

/* For a request that the key's policy allows. STATE, POLICY_VERSION, POLICY_MISSED. */
PL_CHECKED pl_err pl_numbered_check(const struct pl_vault *v, struct pl_turn *t);
/* Before the entry of a request that will be carried out: logs its holds, and the changes that
 * those make to other copies. A full table is no error. */
PL_CHECKED pl_err pl_numbered_note(struct pl_vault *v, const struct pl_turn *t,
                                   const struct pl_log *log);
/* Whether a restored copy lacks a later restriction, other than the deletion that its restore is to
 * undo. */
bool pl_restored_copy_is_behind(const struct pl_vault *v, const struct record *r);
/* Counts a request or approval that covers the act in t->naming_restrictions, if it belongs there.
 */
void pl_numbered_count_statement(struct pl_turn *t, struct pl_crypto *c,
                                 const struct pl_statement *s);
/* Whether this freeze is also allowed to whoever may delete the copy. An agent can then stop a key
 * whose deletion a restore has undone, without destroying anything. */
bool pl_freeze_may_replace_deletion(const struct pl_vault *v, const struct pl_turn *t);
/* Logs that the quorum has undone the deletion of a listed copy. */
PL_CHECKED pl_err pl_numbered_note_revival(struct pl_vault *v, const struct pl_log *log,
                                           struct pl_interval now, const struct record *r);

#endif
