#include "client/approvals/enrolment.h"
#include "attest/tpm/personal.h"
#include "client/approvals/roster_display.h"
#include "policy/team/builds.h"

#include <stdio.h>

/* ---- Refusing -------------------------------------------------------------------------------- */

static bool is_open(struct pl_span profile)
{
    return pl_profile_is_personal(profile) && !pl_profile_lists_platforms(profile);
}

static pl_err refuse(pl_err e, struct pl_span profile, const char *where)
{
    const struct pl_span tee = pl_json_member(profile, "tee");
    return pl_hsm_explain(e,
                          "%s accepts any TPM under the enrolment authority %.*s, so whoever has "
                          "its key could forge evidence alone; have the request made again with a "
                          "list of `platforms`",
                          where, (int)tee.n, (const char *)tee.p);
}

static pl_err check_policy(struct pl_span next, struct pl_span present)
{
    static const char *const sets[] = {"profiles", "vault_profiles"};
    for (size_t i = 0; i < sizeof(sets) / sizeof(*sets); i++)
        PL_EACH_FIELD(f, pl_json_member(next, sets[i]))
            if (is_open(f.value) &&
                !pl_span_eq(f.value, pl_json_member(pl_json_member(present, sets[i]), f.name)))
                return refuse(PL_FAIL(POLICY_VALUE), f.value, "the policy");
    return PL_OK;
}

/* The requester chooses an authority's label. Once a roster lists its TPMs, every authority
 * therefore needs the list. */
static pl_err check_roster(const struct pl_roster_request *r)
{
    const bool has_lists = pl_tpm_rule_of_roster(r->current->statement) == PL_TPMS_LISTED;
    for (size_t i = 0; i < r->next->m.vault_profiles.n; i++) {
        const struct pl_span profile = r->next->m.vault_profiles.v[i];
        if (is_open(profile) || (has_lists && pl_profile_may_be_enrolled(profile) &&
                                 !pl_profile_lists_platforms(profile)))
            return refuse(PL_FAIL(ROSTER_FORM), profile, "the roster");
    }
    for (size_t i = 0; i < r->next->listed.n; i++) {
        const struct pl_listed_build *b = &r->next->listed.at[i];
        if (is_open(b->profile))
            return refuse(PL_FAIL(POLICY_VALUE), b->profile, b->id.name);
    }
    for (size_t i = 0; i < r->m.policies.n; i++)
        PL_TRY(check_policy(r->m.policies.v[i], (struct pl_span){0}));
    return PL_OK;
}

pl_err pl_check_enrolment(const struct pl_approval_content *request)
{
    if (request->roster.next)
        return check_roster(&request->roster);
    for (size_t i = 0; i < request->file.vaults; i++) {
        const struct pl_approval_seat *at = &request->file.at[i];
        PL_TRY(at->next ? check_policy(pl_policy_text(at->next), pl_policy_text(at->policy))
                        : PL_OK);
    }
    return PL_OK;
}

/* ---- Showing --------------------------------------------------------------------------------- */

/* Whether one of the first n profiles of an enrolment authority has the value in this list. */
static bool is_listed(struct pl_spans profiles, size_t n, const char *list, struct pl_span value)
{
    for (size_t i = 0; i < n; i++)
        if (pl_profile_may_be_enrolled(profiles.v[i]) &&
            pl_json_array_has(pl_json_member(profiles.v[i], list), value))
            return true;
    return false;
}

static void tell_own(struct pl_wr *w, struct pl_spans own, struct pl_spans other, const char *list,
                     const char *title)
{
    for (size_t i = 0; i < own.n; i++) {
        if (!pl_profile_may_be_enrolled(own.v[i]))
            continue;
        PL_EACH_ELEMENT(e, pl_json_member(own.v[i], list)) /* hex digits in quotes */
            if (!is_listed(other, other.n, list, e.value) && !is_listed(own, i, list, e.value))
                pl_display_line(w, "%s %.*s", title, (int)e.value.n - 2,
                                (const char *)e.value.p + 1);
    }
}

void pl_display_enrolment(struct pl_wr *w, struct pl_spans was, struct pl_spans is)
{
    tell_own(w, is, was, "platforms", "Accept the TPM");
    tell_own(w, was, is, "platforms", "Drop the TPM");
    tell_own(w, is, was, "roots", "Accept the enrolment authority");
    tell_own(w, was, is, "roots", "Drop the enrolment authority");
}
