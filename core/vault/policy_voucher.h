/* A holder's word that an application's active share has a certain policy. For an hour, that policy
 * replaces the template for its apps, so that they can reshare after a promotion: they may create
 * shares of the next generation, and write the application's records.
 *
 * An application has another client key at each vault, so the voucher names no caller. */
#ifndef PL_VAULT_POLICY_VOUCHER_H
#define PL_VAULT_POLICY_VOUCHER_H

#include "policy/roster.h"
#include "vault/vault.h"

struct pl_turn;

struct pl_vouched {
    const char *application; /* borrows from the roster */
    uint64_t generation;     /* of the share */
};

/* Under the mutex. Whether the caller is a retired build (retired.h), or no build of the key. */
bool pl_policy_voucher_is_barred(const struct pl_vault *v, const struct pl_turn *t);
/* Appends a voucher for the turn's key, or nothing if the caller gets none. */
PL_CHECKED pl_err pl_policy_voucher_offer(struct pl_wr *out, const struct pl_turn *t,
                                          const struct pl_env *env);
/* Its last step. */
PL_CHECKED pl_err pl_policy_voucher_write(struct pl_wr *out, const struct pl_env *env,
                                          const struct pl_policy *policy, struct pl_vouched what);
/* TEAM_CONSENT unless a listed vault has vouched for this policy within the hour, the roster still
 * has its application, and the facts are those of one of its apps. GENERATION_AWAITED. */
PL_CHECKED pl_err pl_policy_voucher_check(struct pl_vouched *out, const struct pl_env *env,
                                          const struct pl_roster *roster,
                                          const struct pl_policy *policy,
                                          const struct pl_facts *facts, struct pl_span voucher);

#endif
