/* What the files of a history share. private/history.h describes it. */
#ifndef PL_CLIENT_HISTORY_HISTORY_H
#define PL_CLIENT_HISTORY_HISTORY_H

#include "client/base/common.h"
#include "platform/input/input.h"
#include "private/history.h"
#include "private/team.h"

#include <stdlib.h>

/* A stored name as people see it, until the end of the enclosing block. */
#define PL_HISTORY_SHOWN(stored) pl_team_key_name((char[PL_HSM_NAME_MAX + 1]){0}, stored)

/* ---- copies.c -------------------------------------------------------------------------------- */

/* Adds the descriptors that the folder has set aside, such as those of destroyed keys, and those of
 * deleted keys in the inventory. It then sorts the list. */
PL_CHECKED pl_err pl_history_copies_finish(struct pl_history_copies *all, struct pl_hsm *hsm,
                                           const struct pl_history_sources *sources);
/* A copy with this handle at any vault, or NULL. A successor keeps the handles that it takes over.
 */
const struct pl_history_copy *pl_history_copies_with_handle(const struct pl_history_copies *all,
                                                            const uint8_t *handle);
/* The copy that an entry of this vault is about, which is then `shown`. NULL unless the vault has
 * signed a descriptor's statement about it, since any member can invent a descriptor. */
const struct pl_history_copy *pl_history_copies_match(struct pl_history_copies *all,
                                                      const uint8_t vault_id[static PL_ID_BYTES],
                                                      const struct pl_audit_entry *entry);
bool pl_history_copies_shown(const struct pl_history_copies *all,
                             const struct pl_descriptor_place *copy);
void pl_history_copies_free(struct pl_history_copies *all);

/* ---- read.c ---------------------------------------------------------------------------------- */

/* Whether the history's order asks for this entry. */
bool pl_history_selects(const struct pl_history *h, const struct pl_audit_entry *m);

/* ---- team.c ---------------------------------------------------------------------------------- */

/* Takes the entry of a roster or a hold, unless that lacks the team's signatures. */
PL_CHECKED pl_err pl_history_team_add(struct pl_history *h, const struct pl_audit_log *log,
                                      const struct pl_audit_entry *entry);
/* Returns the entry with its caller's name, if only a logged roster has that. The name is valid
 * until the next roster is added. */
struct pl_audit_entry pl_history_team_name(const struct pl_history *h,
                                           const struct pl_audit_entry *entry);
/* Adds an act to `ready` for each hold, and for each change that a roster has made. The folder
 * supplies rosters that the logs lack. A change whose roster is still missing has no member. */
PL_CHECKED pl_err pl_history_team_tell(struct pl_history *h);
void pl_history_team_free(struct pl_history_team *team); /* NULL is allowed */

#endif
