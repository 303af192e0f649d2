/* The vaults at which an approved use of a typed key is to be made. */
#ifndef PL_CLIENT_HSM_SPENDERS_H
#define PL_CLIENT_HSM_SPENDERS_H

#include "client/approval.h"
#include "client/update.h"
#include "threshold/counting.h"

/* Drops the policies of the vaults of `u` that could not spend the approval: the replicas that have
 * used up their part of a quota, or the members that threshold/counting.h leaves out. For a
 * threshold key it also sets the start of spec->nonce. It does nothing unless spec->op is a use.
 * The error is pl_used_up() if no replica is left. */
PL_CHECKED pl_err pl_choose_spenders(struct pl_approval_spec *spec, struct pl_update *u,
                                     struct pl_app *app, const struct pl_recover_order *key);

#endif
