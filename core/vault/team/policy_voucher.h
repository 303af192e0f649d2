/* A holder's word that an application's active share has a certain policy. For an hour, that policy
 * can replace the template for its apps, so that they can reshare after a promotion: they may
 * create shares of the next generation, and write the application's records.
 *
 * One vault may be faulty, so a voucher needs a second source. That is either the voucher of
 * another listed vault, or such a share at the vault that gets the request.
 *
 * An application has another client key at each vault, so a voucher names no caller. */
#ifndef PL_VAULT_TEAM_POLICY_VOUCHER_H
#define PL_VAULT_TEAM_POLICY_VOUCHER_H

#include "policy/team/roster.h"

struct pl_env;
struct pl_facts;
struct pl_policy;
struct pl_turn;
struct pl_vault;

struct pl_vouched {
    const char *application; /* borrows from the roster */
    uint64_t generation;     /* of the share */
};

/* What the vouchers of a request have established. Zeroed: the request has none. */
struct pl_policy_claim {
    struct pl_vouched what;
    uint8_t policy[32];  /* pl_policy_common() */
    bool is_template;    /* the roster lists the policy under that name, so nothing was verified */
    bool needs_share;    /* only one vault has vouched */
    bool awaits_signer;  /* another voucher cannot be verified yet */
    bool any_generation; /* the caller sets it for a record, which belongs to no generation */
};

/* Whether one voucher still suffices, as the libraries of release 0.3.0 need at a vault without a
 * share. The strict rules end that. So does the annex's member for lists of builds, even an empty
 * one: a vault knows templates only by their digests, and cannot tell which refer to a list. */
static inline bool pl_roster_trusts_one_voucher(const struct pl_roster *roster)
{
    return !pl_roster_is_strict(roster) && !pl_json_member(roster->annex, "applications").n;
}

/* Under the mutex. Whether the caller is a retired build (retired.h), or no build of the key. */
bool pl_policy_voucher_is_barred(const struct pl_vault *v, const struct pl_turn *t);
/* Whether the turn's key is a share of the caller's own application. */
bool pl_policy_voucher_is_due(const struct pl_turn *t);
/* Appends a voucher for the turn's key, or nothing if the caller gets none. */
PL_CHECKED pl_err pl_policy_voucher_offer(struct pl_wr *out, const struct pl_turn *t,
                                          const struct pl_env *env);
/* Its last step. */
PL_CHECKED pl_err pl_policy_voucher_write(struct pl_wr *out, const struct pl_env *env,
                                          const struct pl_policy *policy, struct pl_vouched what);

/* The first voucher says what is claimed. One that says anything else, or is invalid, is ignored.
 */
struct pl_shown_vouchers {
    struct pl_span first;
    struct pl_spans others;
};
/* TEAM_CONSENT unless the roster still has the application, the facts are those of one of the
 * policy's apps, and the policy is that application's template or a listed vault has vouched for it
 * within the hour. GENERATION_AWAITED. The request must also pass pl_policy_claim_confirm(). */
PL_CHECKED pl_err pl_policy_voucher_check(struct pl_policy_claim *out, const struct pl_env *env,
                                          const struct pl_roster *roster,
                                          const struct pl_policy *policy,
                                          const struct pl_facts *facts,
                                          struct pl_shown_vouchers shown);
/* Under the mutex. TEAM_CONSENT or GENERATION_AWAITED if the claim needs a share that this vault
 * lacks. */
PL_CHECKED pl_err pl_policy_claim_confirm(const struct pl_vault *v,
                                          const struct pl_policy_claim *claim);

#endif
