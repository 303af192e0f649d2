/* Suspending a team's members or all its keys, and ending what the vaults hold. */
#ifndef PL_PRIVATE_HOLDS_H
#define PL_PRIVATE_HOLDS_H

#include "private/inventory.h"
#include "private/team.h"

/* Finds out whether the caller is an administrator of a team that takes holds. It fails if neither
 * the folder nor a vault shows the roster's annex, which has the answer. */
pl_err pl_hsm_may_hold(bool *out, struct pl_hsm *hsm);

/* Stops this member, or with NULL every use of the team's keys and secrets, until a roster ends
 * that. The caller must be an administrator. Success leaves a detail if a vault has not confirmed
 * it. TEAM_ROLE, TEAM_CHANGE, HOLD_FEW, HOLD_LIMIT. */
pl_err pl_hsm_suspend(struct pl_hsm *hsm, const char *member);
/* Its checks alone. */
pl_err pl_hsm_check_suspension(struct pl_hsm *hsm, const char *member);

enum { PL_HOLD_TEXT_SIZE = 256 };
/* Asks the vaults whether this member is suspended. If so, it returns `out`, which then says who
 * did that and when, and otherwise NULL. */
const char *pl_hsm_suspension(char out[static PL_HOLD_TEXT_SIZE], struct pl_hsm *hsm,
                              const char *member);
/* Calls `tell` with such a text for each suspension that the vaults show. */
void pl_hsm_each_suspension(struct pl_hsm *hsm, void (*tell)(void *arg, const char *text),
                            void *arg);
/* Reads the team's holds, once for each roster of the handle. ROSTER_UNCONFIRMED if too few vaults
 * have answered to show every suspension. */
pl_err pl_team_read_holds(const struct pl_team *team);

/* After that: pl_hsm_suspension() for a member, or with NULL for all keys. */
const char *pl_team_suspension(char out[static PL_HOLD_TEXT_SIZE], const struct pl_team *team,
                               const char *member);
/* Likewise whether build i of pl_team_listed_build() is retired. */
bool pl_team_has_retired(const struct pl_team *team, size_t i);

enum pl_resume_scope { PL_RESUME_MEMBER = 1, PL_RESUME_ALL, PL_RESUME_KEYS };
/* Has the next roster end the suspension of a member, that of everything, or the holds on keys.
 * pl_team_request() makes no request if there is no such hold. TEAM_CHANGE. */
pl_err pl_team_resume(struct pl_team *team, enum pl_resume_scope what, const char *member);
/* Whether a hold names the keys of these requests, or with none any key. If so, pl_team_request()
 * makes a request if it can end a hold on keys that every vault has obeyed. */
pl_err pl_team_end_holds_on(bool *out_any, struct pl_team *team, struct pl_approval *const *request,
                            size_t n);
/* The name of a key that would serve with an outdated copy if the holds on keys ended, or NULL. It
 * is "" if that copy is unaccounted, or if a vault has not shown its copies. */
const char *pl_inventory_held_back(const struct pl_health *inventory);
/* Whether a hold keeps this copy from serving. */
bool pl_inventory_is_held(const struct pl_health *inventory, const uint8_t handle[static 16]);
/* Whether the key is frozen, and a hold stops every copy that has missed the freeze. */
struct pl_key_health;
bool pl_inventory_is_frozen_by_hold(const struct pl_key_health *key);
/* Whether the inventory lacks the team's records because its caller is suspended. */
bool pl_inventory_caller_is_suspended(const struct pl_health *inventory);

#endif
