/* TPM enrolment authorities whose keys a former administrator may have kept. */
#include "client/inventory/health.h"
#include "client/vault_list/team.h"

#include <string.h>

bool pl_is_still_admin(const struct pl_api_team_member *was, const struct pl_roster *now)
{
    for (size_t i = 0; i < now->m.members.n; i++) {
        const struct pl_api_team_member *m = &now->m.members.v[i];
        if (m->role == PL_API_ROLE_ADMIN &&
            (was->has_key ? pl_span_eq(m->key, was->key) : strcmp(m->name, was->name) == 0))
            return true;
    }
    return false;
}

static bool lists(const struct pl_roster *r, const struct pl_authority *authority)
{
    struct pl_authorities listed = {0};
    pl_authorities_of_roster(&listed, r->statement);
    return pl_authorities_find(&listed, authority->spki_sha256) != NULL;
}

/* The chain has every change of administrators, so those of one roster were in office until the
 * next. A replaced key counts as a former administrator, because it may mean a lost computer. */
const char *pl_health_former_keeper(const struct pl_health *h, const struct pl_authority *authority)
{
    const struct pl_chain *chain = &h->hsm->anchor->list->chain;
    for (size_t next = chain->n - 1; next > 0; next--) {
        const struct pl_api_roster *before = &chain->roster[next - 1]->m;
        if (!lists(chain->roster[next], authority))
            continue;
        for (size_t i = 0; i < before->members.n; i++)
            if (before->members.v[i].role == PL_API_ROLE_ADMIN &&
                !pl_is_still_admin(&before->members.v[i], pl_chain_head(chain)))
                return before->members.v[i].name;
    }
    return NULL;
}
