#include "client/inventory/survey.h"
#include "policy/change.h"

#include <stdlib.h>
#include <string.h>

/* ---- Asking ---------------------------------------------------------------------------------- */

/* What a round tells besides its answers. */
struct heard {
    struct pl_report report;
    struct pl_vault_self self[];
};

static void observe(struct pl_observed *o, struct pl_round *r, size_t i)
{
    o->answer = r->answer[i];
    r->answer[i] = NULL;
    o->error = o->answer->error;
    o->detail = pl_hsm_result_detail(o->answer);
    o->answered = o->error == PL_OK || pl_err_code(o->error) == PL_E_DENIED;
    o->cause = o->answer->diagnosis.cause;
    o->signer = r->self[i].use[PL_USE_ATTESTATION];
    if (o->error == PL_OK)
        o->error = pl_parse(&o->parsed, PL_API_key, &o->key, pl_result_span(o->answer));
}

pl_err pl_survey_describe(struct pl_survey *s, size_t n, unsigned deadline_ms)
{
    struct heard *h PL_CLEANUP(pl_heap_cleanup) = calloc(1, sizeof(*h) + n * sizeof(*h->self));
    s->deadline_ms = pl_round_ms(s->hsm, deadline_ms);
    s->at = calloc(n + 1, sizeof(*s->at));
    PL_REQUIRE(h && s->at, NO_MEMORY);
    s->n = n;
    struct pl_round r PL_CLEANUP(pl_round_free) = {.replica = s->replica,
                                                   .vaults = pl_first_vaults(n),
                                                   .method = "GET",
                                                   .path = s->joint ? "?copies" : "",
                                                   .deadline_ms = s->deadline_ms,
                                                   .as = s->as,
                                                   .report = &h->report,
                                                   .self = h->self};
    PL_TRY(pl_round_run(&r, s->hsm));
    for (size_t i = 0; i < n; i++)
        observe(&s->at[i], &r, i);
    return PL_OK;
}

static pl_err take_policy(struct pl_observed *o, struct pl_crypto *c,
                          const struct pl_hsm_result *answer)
{
    struct pl_parsed parsed PL_CLEANUP(pl_parsed_free) = {0};
    struct pl_api_policy m;
    PL_TRY(pl_parse(&parsed, PL_API_policy, &m, pl_result_span(answer)));
    PL_TRY(pl_policy_common(c, o->common, m.policy));
    o->policy_version = m.version;
    o->restrictions = m.restrictions;
    return pl_policy_load(&o->policy, c, m.policy, NULL);
}

pl_err pl_survey_policies(struct pl_survey *s)
{
    uint64_t answered = 0;
    for (size_t i = 0; i < s->n; i++)
        answered |= (uint64_t)s->at[i].answered << i;
    return pl_survey_policies_of(s, answered);
}

pl_err pl_survey_policies_of(struct pl_survey *s, uint64_t vaults)
{
    struct pl_crypto *c PL_CLEANUP(pl_crypto_cleanup) = NULL;
    struct pl_round r PL_CLEANUP(pl_round_free) = {.replica = s->replica,
                                                   .vaults = vaults,
                                                   .method = "GET",
                                                   .path = "/policy",
                                                   .deadline_ms = s->deadline_ms,
                                                   .as = s->as};
    PL_TRY(pl_crypto_new(&c));
    PL_TRY(pl_round_run(&r, s->hsm));
    for (size_t i = 0; i < s->n; i++) {
        const struct pl_hsm_result *answer = r.answer[i];
        if (!answer || pl_err_code(answer->error) == PL_E_DENIED)
            continue;
        const pl_err e = answer->error == PL_OK ? take_policy(&s->at[i], c, answer) : answer->error;
        if (s->at[i].error == PL_OK)
            s->at[i].error = e;
    }
    return PL_OK;
}

void pl_observed_free(struct pl_observed *o)
{
    pl_hsm_result_free(o->answer);
    pl_parsed_free(&o->parsed);
    pl_policy_free(o->policy);
    *o = (struct pl_observed){0};
}

void pl_survey_free(struct pl_survey *s)
{
    for (size_t i = 0; i < s->n; i++)
        pl_observed_free(&s->at[i]);
    free(s->at);
    *s = (struct pl_survey){0};
}

/* ---- Comparing ------------------------------------------------------------------------------- */

bool pl_observed_allows(const struct pl_observed *o, const char *op)
{
    for (size_t i = 0; o->error == PL_OK && i < o->key.allowed.n; i++)
        if (pl_span_is(o->key.allowed.v[i], op))
            return true;
    return false;
}

uint32_t pl_observed_version(const struct pl_observed *o)
{
    return o->error == PL_OK && o->key.versions.n ? (uint32_t)o->key.versions.v[0].version : 0;
}

/* A symmetric key has no public key. Equal seeds give equal versions, and a version without a seed
 * keeps its time of creation when it is copied. */
bool pl_observed_differ(const struct pl_observed *a, const struct pl_observed *b)
{
    if (a->error != PL_OK || b->error != PL_OK)
        return false;
    for (size_t i = a->key.versions.n, j = b->key.versions.n; i > 0 && j > 0;) {
        const struct pl_api_key_version *x = &a->key.versions.v[--i], *y = &b->key.versions.v[--j];
        if (!pl_span_eq(x->public_key, y->public_key) || x->has_seed != y->has_seed ||
            (x->has_seed ? memcmp(x->seed, y->seed, sizeof(x->seed)) != 0
                         : x->created != y->created))
            return true;
    }
    return false;
}
