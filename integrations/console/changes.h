/* Changes of a key. A change is a JSON object:
 *
 *   key, action                  promote, drop, retire, freeze, unfreeze or add_passkey
 *   label                        what people call the key; changes of release 0.3.0 lack it
 *   profile                      the staged build's id, or the name of the build to retire
 *   group, passkey, principal    where in the policy a principal is added, and its definition
 *   only, document               when a change is finished later: the vaults that lack it, by id,
 *                                and the proposal that was promoted */
#ifndef PL_INTEGRATIONS_CONSOLE_CHANGES_H
#define PL_INTEGRATIONS_CONSOLE_CHANGES_H

#include "integrations/console/vaults.h"
#include "private/policy.h"

/* ---- policies.c ------------------------------------------------------------------------------ */

json_t *policy_principal(const json_t *policy, const char *group, const char *name); /* or NULL */
PL_CHECKED pl_err policy_add(json_t *policy, const char *group, const char *name,
                             json_t *principal);
/* The owner whose key differs between vaults: the only one with a key, or else "me". */
const char *policy_owner(const json_t *policy);
/* Plans to give `policy` to the vaults that have the same policy as `base`. */
PL_CHECKED pl_err policy_plan(struct pl_admin *admin, const json_t *policy,
                              const struct pl_admin_vault *base);

/* ---- plans.c: a change at the vaults --------------------------------------------------------- */

bool change_is(const json_t *change, const char *action);
bool changes_state(const json_t *change); /* freezing and unfreezing */
pthread_mutex_t *change_lock(struct console *c, const json_t *change);
/* Reads the vaults and plans the change. Freezing and unfreezing need no plan. */
PL_CHECKED pl_err change_plan(struct key *key, const json_t *change);

struct outcome {
    pl_err error;
    size_t vaults, changed; /* of the key, and of those that were to get the change */
    json_t *lagging;        /* by id: `endpoint`, `error`, `detail` and `temporary` */
    bool refused;           /* a vault's error will not go away by itself */
    bool lacks_approvals;
};
void outcome_free(struct outcome *o);
/* Counts the vaults that answered the last call as having a change, and the others as lagging. */
struct outcome outcome_of_reading(const struct pl_admin *admin);
/* Applies the plan, unless `planned` is an error. `approval` is a signed file, or "". */
struct outcome change_apply(struct key *key, const json_t *change, pl_err planned,
                            const char *approval);
/* Plans the change, and asks for its approval. */
struct reply change_ask(struct key *key, json_t *change);
struct reply change_error(const struct key *key, const json_t *change, pl_err e);
const char *change_label(const json_t *change);
json_t *change_key_word(const json_t *change); /* that label as one word for a shell */
/* What the owner runs to make or finish the change, as a JSON string; NULL if there is nothing. */
json_t *change_command(const json_t *change, bool begun);

/* ---- unfinished.c: changes that some vault lacks --------------------------------------------- */

/* Continues those that are due. Returns whether any needs another look. */
bool unfinished_continue(struct console *c);
/* Says which vaults lack a change, and why, as a JSON string. */
json_t *lagging_note(const struct console *c, size_t vaults, json_t *lagging);
/* Records a change that was applied, and returns a JSON string that says what is left: empty if
 * nothing is. `request` is the inbox's record that approved it, or NULL. */
json_t *unfinished_record(struct key *key, json_t *change, const struct outcome *o,
                          const json_t *request);

/* ---- team.c: --export and --add-auditor ------------------------------------------------------ */

PL_CHECKED pl_err team_export(struct console *c);
PL_CHECKED pl_err team_add_auditor(struct console *c);

#endif
