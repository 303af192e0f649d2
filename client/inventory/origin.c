#include "client/inventory/origin.h"
#include "client/hsm/round.h"

#include <stdio.h>
#include <stdlib.h>

static struct pl_origin origin_in(const struct pl_hsm_result *answer)
{
    struct pl_parsed parsed PL_CLEANUP(pl_parsed_free) = {0};
    struct pl_api_key_statement m;
    struct pl_origin o = {.refused =
                              answer->error != PL_OK && pl_err_class(answer->error) == PL_C_DENIED};
    if (answer->error != PL_OK)
        return o;
    const struct pl_span envelope = pl_json_member(pl_result_span(answer), "statement");
    if (pl_parse(&parsed, PL_API_key_statement, &m, pl_json_member(envelope, "statement")) != PL_OK)
        return o;
    o.described = true;
    o.before_annex = m.provenance == PL_API_PROVENANCE_EARLIER;
    o.generation = m.generation;
    (void)snprintf(o.approved_policy, sizeof(o.approved_policy), "%s",
                   m.has_approved_policy ? m.approved_policy : "");
    return o;
}

pl_err pl_origins_read(struct pl_origin *out, struct pl_hsm *hsm, const struct pl_replica *copy,
                       size_t n)
{
    struct pl_round r PL_CLEANUP(pl_round_free) = {.replica = copy,
                                                   .vaults = pl_first_vaults(n),
                                                   .method = "GET",
                                                   .path = "?provenance",
                                                   .as = PL_AS_OWNER};
    PL_TRY(pl_round_run(&r, hsm));
    for (size_t i = 0; i < n; i++)
        out[i] = origin_in(r.answer[i]);
    return PL_OK;
}

pl_err pl_origin_of(struct pl_origin *out, struct pl_hsm *hsm, const struct pl_descriptor *d)
{
    const size_t n = d->m.vaults.n;
    struct pl_replica *copy PL_CLEANUP(pl_heap_cleanup) = calloc(n, sizeof(*copy));
    struct pl_origin each[PL_VAULTS_MAX] = {0};
    PL_REQUIRE(copy, NO_MEMORY);
    for (size_t i = 0; i < n; i++)
        (void)pl_hsm_locate(&copy[i], hsm, d, i);
    PL_TRY(pl_origins_read(each, hsm, copy, n));
    *out = each[0];
    for (size_t i = 1; i < n && !out->described; i++)
        *out = each[i];
    return PL_OK;
}
