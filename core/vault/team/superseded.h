/* Copies that a reshare or a hand-over has replaced. Their policy may reserve a freeze or a
 * deletion for the owners, but ending such a copy belongs to the change that replaced it.
 *
 *  - An application freezes a share that it may export and reshare.
 *  - An administrator or maintainer deletes a share that only its application has frozen.
 *  - They also delete a copy that was handed over, if the target has had it active since then.
 *
 * A deleted copy can be restored for seven days. */
#ifndef PL_VAULT_TEAM_SUPERSEDED_H
#define PL_VAULT_TEAM_SUPERSEDED_H

#include "vault/internal.h"

/* The rule that the log names for these requests. */
#define PL_RULE_SUPERSEDED "copy.superseded"

/* Under the mutex. Whether the request is one of those above. */
bool pl_ends_superseded_copy(const struct pl_vault *v, const struct pl_turn *t);
/* Whether this entry marks the copy as superseded. After an application's freeze, the mark lets a
 * repair delete the share. After the deletion of a source, it sends callers to the other replicas.
 */
bool pl_change_supersedes(const struct pl_vault *v, const struct record *r,
                          const struct change *ch);

/* maintainer.c. Sets t->facts.restores if a deletion comes with the statement of the hand-over's
 * target that it has the copy active, and that statement answers this copy's challenge. */
void pl_check_shown_active(struct pl_turn *t, const struct pl_env *env);
/* Whether the copy was handed over, and has at most been deleted since. */
bool pl_record_has_moved(const struct record *r);

#endif
