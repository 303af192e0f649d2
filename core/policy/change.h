/* What one policy changes about another: for the decision (which fields, and whether it only takes
 * away) and for people (each difference, marked). Pure; reads the canonical documents, so that it
 * sees all that a digest covers.
 *
 * A change only takes away when that is certain of each difference:
 *     a principal, a profile or a vault profile gone; an app's list of profiles shorter
 *     an allow rule gone, or with fewer operations or principals listed
 *     a new quota, or one with a lower max
 *     staging gone, or with fewer principals listed
 *     recoverable no longer; releases without an owner no longer
 * All else widens, or may: also to expire earlier, since an expired policy never changes again. So
 * do these: an owner (the quorum may be counted over those that are left); whoever may change or
 * unfreeze, or is asked for approvals of it (who is left would be needed for it); and a rule that
 * demands approvals (where `profiles` or `lifecycle_acts` is not listed, the highest demand in the
 * document guards what they stand for). The salt is no difference. */
#ifndef PL_POLICY_CHANGE_H
#define PL_POLICY_CHANGE_H

#include "policy/policy.h"

struct pl_difference {
    enum pl_guard guard;
    bool narrows;           /* it only takes away */
    const char *pointer;    /* "/operations/release/to": rules and quotas by their id */
    struct pl_span was, is; /* canonical values; empty: not there */
};
/* Called in the order of the documents; what it is given is valid for the call. */
typedef void pl_difference_fn(void *arg, const struct pl_difference *d);

struct pl_policy_change {
    uint32_t changes; /* guards of the fields that change; 0: none does */
    bool narrows;     /* they change, and all of it only takes away */
};
/* tell may be NULL. */
struct pl_policy_change pl_policy_change(const struct pl_policy *was, const struct pl_policy *is,
                                         pl_difference_fn *tell, void *arg);

/* The change in words, for whoever agrees to it: each difference with its place, "WIDENS" unless it
 * certainly only takes away, and once what the policy now says of that principal, profile, rule or
 * field. One line, each sentence with a space before it; the same for the same two documents. */
PL_CHECKED pl_err pl_policy_say_change(struct pl_wr *out, const struct pl_policy *was,
                                       const struct pl_policy *is);

/* True only if it is certain that `is` allows every `audit` that `was` allows. Rules may be
 * renamed, split or merged, but a condition must keep its text and whatever that refers to.
 *
 * The key's users do not count if a manager or an auditor has the right too. The default policy
 * lets its user audit, and one administrator must be able to remove a user or a build. */
bool pl_policy_keeps_audit(const struct pl_policy *was, const struct pl_policy *is);

/* What one policy has in common at all vaults of a key: SHA-256 of the canonical document with ""
 * as `salt` and as the `spki_sha256` of each owner. Other documents have some digest too: nothing
 * but the canonical form is asked for. POLICY_LIMIT. */
PL_CHECKED pl_err pl_policy_common(struct pl_crypto *c, uint8_t out[static 32],
                                   struct pl_span canonical);

#endif
