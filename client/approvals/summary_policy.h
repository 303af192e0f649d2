/* What a summary says about policies. Each function starts its lines with pl_display_line(), and
 * errors show in the writer. `roster` may be NULL. */
#ifndef PL_CLIENT_APPROVALS_SUMMARY_POLICY_H
#define PL_CLIENT_APPROVALS_SUMMARY_POLICY_H

#include "policy/team/roster.h"

/* Who could use a key with this policy again once it is unfrozen. */
void pl_summarise_thaw(struct pl_wr *w, const struct pl_policy *p, const struct pl_roster *roster,
                       bool for_people);
/* The rights that the rules newly give, then every other difference in the signed words. */
void pl_summarise_change(struct pl_wr *w, const struct pl_policy *was, const struct pl_policy *is,
                         const struct pl_roster *roster, bool for_people);
/* If the whole change is one new right, appends who gains it and returns its operations.
 * Otherwise it writes nothing, and returns 0. */
uint64_t pl_put_grantees(struct pl_wr *w, const struct pl_policy *was, const struct pl_policy *is,
                         const struct pl_roster *roster);
/* Warns of each change by which keys could be lost, and returns whether there is any. */
bool pl_warn_of_key_loss(struct pl_wr *w, const struct pl_policy *was, const struct pl_policy *is);
/* pl_summarise_change() in two lines if the change only gives one application a new build.
 * Otherwise it writes nothing, and returns false. */
bool pl_summarise_promotion(struct pl_wr *w, const struct pl_policy *was,
                            const struct pl_policy *is);
/* Appends the name of principal i, which for a member or group of the team is the roster's. */
void pl_put_principal(struct pl_wr *w, const struct pl_policy *p, size_t i,
                      const struct pl_roster *roster);
/* Every sentence of a policy. */
void pl_spell_out_policy(struct pl_wr *w, const struct pl_policy *p);
/* For scripts: a policy that this roster approves. */
void pl_summarise_policy(struct pl_wr *w, const struct pl_policy *p,
                         const struct pl_roster *roster);

/* What the groups `admins` and `auditors` may do under any of several policies. */
struct pl_overseers {
    struct pl_powers {
        uint64_t ops;
        unsigned acts;
    } of[2];
};
/* A line for each principal of such a policy, except that those two groups' rights are added to
 * *all. It writes nothing and returns false unless the policy stays in the team, and its rules have
 * no conditions. */
bool pl_condense_policy(struct pl_wr *w, struct pl_overseers *all, const char *name,
                        const struct pl_policy *p, const struct pl_roster *roster);
void pl_summarise_overseers(struct pl_wr *w, const struct pl_overseers *all);

#endif
