/* TPM enrolment authorities whose keys a former administrator may have kept. */
#include "attest/tpm/personal.h"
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
/* The latest former administrator in whose time the team accepted this authority, or NULL. */
static const char *former_keeper(const struct pl_health *h, const struct pl_authority *authority)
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

void pl_health_authorities(struct pl_health *h)
{
    const struct pl_roster *roster = pl_anchor_roster(h->hsm->anchor);
    struct pl_authorities listed = {0};
    if (roster && pl_tpm_rule_of_roster(roster->statement) == PL_TPMS_ANY)
        pl_authorities_of_roster(&listed, roster->statement);
    for (const struct pl_authority *one = listed.one; one < listed.one + listed.n; one++) {
        const char *keeper = former_keeper(h, one);
        if (!keeper)
            pl_health_note(h, NULL,
                           "whoever has the key of the TPM authority %s can forge a vault's "
                           "evidence, whatever the quorum is; unless the vaults are sealed, "
                           "end that with `pleiad constellation set --list-tpms`",
                           one->label);
        else
            pl_health_note(h, NULL,
                           "the TPM enrolment authority %s is older than the present "
                           "administrators, so %s's former folder may have its key, which can "
                           "forge a vault's evidence; replace it as pleiad-tpm(1) describes",
                           one->label, keeper);
    }
}
