#include "vault/team/superseded.h"
#include "policy/customer.h"
#include "policy/team/annex.h"
#include "vault/records/kv_key.h"
#include "vault/holds/state.h"
#include "vault/team/policy_voucher.h"

#include <string.h>

enum { SCAN_STEP = 64 };

static bool is_next_generation(const struct record *later, const struct record *r)
{
    const bool is_by_application =
        later->birth.has_subject || pl_policy_customer(later->policy->policy);
    return is_by_application && later->birth.type == PL_KEY_RAW_SHARE &&
           later->state == PL_STATE_ACTIVE && later->birth.generation == r->birth.generation + 1 &&
           memcmp(later->policy->common, r->policy->common, sizeof(r->policy->common)) == 0;
}

/* A vault cannot tell which shares are of one secret. This shows only that an application has been
 * allowed to reshare under the share's policy, so that a mere reader freezes nothing. */
static bool has_next_generation(const struct pl_vault *v, const struct record *r)
{
    struct record *step[SCAN_STEP];
    for (size_t n = pl_order_from(&v->order, step, SCAN_STEP, r->born + 1); n;
         n = pl_order_from(&v->order, step, SCAN_STEP, step[n - 1]->born + 1))
        for (size_t i = 0; i < n; i++)
            if (is_next_generation(step[i], r))
                return true;
    return false;
}

static bool application_freezes(const struct pl_vault *v, const struct pl_turn *t)
{
    const struct record *r = t->record;
    struct pl_facts exporting = t->facts;
    exporting.op = PL_OP_EXPORT;
    if (r->birth.type != PL_KEY_RAW_SHARE || r->state != PL_STATE_ACTIVE || !t->facts.profile_is ||
        pl_turn_decide(t, &exporting, PL_OP_EXPORT, NULL).verdict != PL_ALLOW)
        return false;
    if (!pl_policy_names_team(r->policy->policy) || pl_policy_customer(r->policy->policy))
        return has_next_generation(v, r);
    return pl_policy_voucher_is_due(t) && !pl_policy_voucher_is_barred(v, t);
}

static bool repairer_deletes(const struct pl_turn *t)
{
    const struct record *r = t->record;
    if (!pl_roster_is_upgraded(t->roster) || !pl_copy_can_be_held(r) || !pl_turn_is_repairers(t))
        return false;
    if (r->state == PL_STATE_HANDED_OVER)
        return t->facts.restores;
    return r->state == PL_STATE_FROZEN && r->birth.superseded;
}

bool pl_ends_superseded_copy(const struct pl_vault *v, const struct pl_turn *t)
{
    if (t->asked == PL_OP_FREEZE)
        return application_freezes(v, t);
    return t->asked == PL_OP_DELETE && repairer_deletes(t);
}

/* A vault of a team that is not upgraded may go back to a build that cannot read the mark. */
bool pl_change_supersedes(const struct pl_vault *v, const struct record *r, const struct change *ch)
{
    const struct pl_roster *roster = pl_chain_head(&v->rosters);
    if (roster && !pl_roster_is_upgraded(roster))
        return false;
    if (ch->op == PL_OP_DELETE)
        return r->state == PL_STATE_HANDED_OVER;
    return ch->op == PL_OP_FREEZE && r->state == PL_STATE_ACTIVE && pl_copy_can_be_held(r) &&
           pl_span_is(ch->rule, PL_RULE_SUPERSEDED);
}

bool pl_record_has_moved(const struct record *r)
{
    return r->state == PL_STATE_HANDED_OVER ||
           (r->state == PL_STATE_DELETED && r->birth.superseded);
}
