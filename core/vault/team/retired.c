#include "vault/team/retired.h"
#include "vault/internal.h"
#include "vault/records/register_state.h"

#include <string.h>

void pl_retirements_for(struct pl_retirements *out, const char *application,
                        const struct pl_policy *p, uint32_t profiles)
{
    out->n = 0;
    out->of_any_application = !*application || strcmp(application, PL_UNNAMED_APPLICATION) == 0;
    for (; profiles; profiles &= profiles - 1)
        pl_retirement_maker(out->maker[out->n++], application,
                            pl_policy_profile_sha256(p, (size_t)__builtin_ctz(profiles)));
}

bool pl_vault_has_retirement(const struct pl_vault *v, const struct pl_retirements *wanted)
{
    const size_t bytes = wanted->of_any_application ? PL_RETIRED_BUILD : PL_RECORD_MAKER;
    for (size_t k = 0; v->registers && k < wanted->n; k++)
        for (size_t i = 0; i < v->registers->plain.n; i++) {
            const struct cell *c = v->registers->plain.order[i].cell;
            if (pl_cell_has_value(c) && memcmp(c->maker, wanted->maker[k], bytes) == 0)
                return true;
        }
    return false;
}
