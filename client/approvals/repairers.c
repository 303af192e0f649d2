/* Whether a requested roster leaves somebody who could repair each item. */
#include "private/repairers.h"
#include "client/approvals/approval.h"
#include "client/inventory/repairers.h"

static bool keeps_rights(const struct pl_roster *now, const struct pl_roster *next, size_t i)
{
    const struct pl_roster_member *was = &now->member[i];
    const struct pl_roster_member *is = pl_roster_named(next, pl_span_str(was->name));
    if (!is || is->role != was->role || is->maintains != was->maintains ||
        !pl_span_eq(now->m.members.v[i].key, next->m.members.v[is - next->member].key))
        return false;
    for (size_t k = 0; k < now->m.groups.n; k++) {
        const struct pl_span group = pl_span_str(now->m.groups.v[k].name);
        if (pl_roster_in_group(now, was, group) && !pl_roster_in_group(next, is, group))
            return false;
    }
    return true;
}

bool pl_approval_restricts_members(const struct pl_approval *request)
{
    const struct pl_roster_request *r = &request->content->roster;
    for (size_t i = 0; r->next && r->current && i < r->current->m.members.n; i++)
        if (!keeps_rights(r->current, r->next, i))
            return true;
    return false;
}

const char *pl_inventory_loses_repairer(const struct pl_health *h, const struct pl_key_health *item,
                                        const struct pl_approval *request)
{
    const struct pl_roster *now = request ? request->content->roster.current : h->holds.roster;
    const struct pl_roster *next = request ? request->content->roster.next : NULL;
    PL_EACH_PART(e, (const struct pl_health_entry *)item) {
        const char *why = pl_entry_loses_repairer(h, e, now, next);
        if (why)
            return why;
    }
    return NULL;
}
