#include "client/replicas/survey.h"
#include "policy/change.h"

#include <stdlib.h>
#include <string.h>

static void free_crypto(struct pl_crypto **c) { pl_crypto_free(*c); }

struct pl_short_id pl_short_id(const struct pl_place *place)
{
    struct pl_short_id id;
    pl_hex(id.text, pl_span(place->vault_id, sizeof(id.text) / 2));
    return id;
}

/* ---- Asking ---------------------------------------------------------------------------------- */

static void observe(struct pl_observed *o, const struct pl_hsm_result *answer)
{
    o->error = answer->error;
    o->detail = pl_hsm_result_detail(answer);
    o->answered = o->error == PL_OK || pl_err_code(o->error) == PL_E_DENIED;
    if (o->error == PL_OK)
        o->error = pl_parse(&o->parsed, PL_API_key, &o->key, pl_span(answer->bytes, answer->n));
}

pl_err pl_survey_run(struct pl_survey *out, struct pl_hsm *hsm, const struct pl_replica *replica,
                     size_t n, unsigned deadline_ms)
{
    *out = (struct pl_survey){.hsm = hsm,
                              .replica = replica,
                              .described = {.replica = replica,
                                            .vaults = pl_first_vaults(n),
                                            .method = "GET",
                                            .path = "",
                                            .deadline_ms = pl_round_ms(hsm, deadline_ms)},
                              .at = calloc(n, sizeof(*out->at))};
    PL_REQUIRE(out->at, NO_MEMORY);
    out->n = n;
    PL_TRY(pl_round_run(&out->described, hsm));
    for (size_t i = 0; i < n; i++)
        observe(&out->at[i], out->described.answer[i]);
    return PL_OK;
}

uint64_t pl_survey_answered(const struct pl_survey *s)
{
    uint64_t vaults = 0;
    for (size_t i = 0; i < s->n; i++)
        vaults |= (uint64_t)s->at[i].answered << i;
    return vaults;
}

static pl_err take_policy(struct pl_observed *o, struct pl_crypto *c,
                          const struct pl_hsm_result *answer)
{
    struct pl_parsed parsed PL_CLEANUP(pl_parsed_free) = {0};
    struct pl_api_policy m;
    PL_TRY(pl_parse(&parsed, PL_API_policy, &m, pl_span(answer->bytes, answer->n)));
    PL_TRY(pl_policy_common(c, o->common, m.policy));
    o->policy_version = m.version;
    return pl_policy_load(&o->policy, c, m.policy, NULL);
}

pl_err pl_survey_policies(struct pl_survey *s)
{
    struct pl_crypto *c PL_CLEANUP(free_crypto) = NULL;
    struct pl_round r PL_CLEANUP(pl_round_free) = {.replica = s->replica,
                                                   .vaults = pl_survey_answered(s),
                                                   .method = "GET",
                                                   .path = "/policy",
                                                   .deadline_ms = s->described.deadline_ms};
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

void pl_survey_free(struct pl_survey *s)
{
    for (size_t i = 0; i < s->n; i++) {
        pl_parsed_free(&s->at[i].parsed);
        pl_policy_free(s->at[i].policy);
    }
    pl_round_free(&s->described);
    free(s->at);
    *s = (struct pl_survey){0};
}

/* ---- Comparing ------------------------------------------------------------------------------- */

uint32_t pl_observed_version(const struct pl_observed *o)
{
    return o->error == PL_OK && o->key.versions.n ? (uint32_t)o->key.versions.v[0].version : 0;
}

/* A symmetric key has no public key, but equal seeds give equal versions. */
bool pl_observed_differ(const struct pl_observed *a, const struct pl_observed *b)
{
    if (a->error != PL_OK || b->error != PL_OK)
        return false;
    for (size_t i = a->key.versions.n, j = b->key.versions.n; i > 0 && j > 0;) {
        const struct pl_api_key_version *x = &a->key.versions.v[--i], *y = &b->key.versions.v[--j];
        if (!pl_span_eq(x->public_key, y->public_key) || x->has_seed != y->has_seed ||
            (x->has_seed && memcmp(x->seed, y->seed, sizeof(x->seed)) != 0))
            return true;
    }
    return false;
}

const char *pl_observed_disagreement(const struct pl_observed *a, const struct pl_observed *b)
{
    if (a->error != PL_OK || b->error != PL_OK)
        return NULL;
    if (strcmp(a->key.state, b->key.state) != 0)
        return "state";
    if (a->policy && b->policy && memcmp(a->common, b->common, sizeof(a->common)) != 0)
        return "policy";
    return a->key.min_version != b->key.min_version ? "minimum version" : NULL;
}

pl_err pl_survey_compare(const struct pl_survey *s, uint64_t vaults)
{
    for (size_t i = 0; i < s->n; i++)
        for (size_t j = 0; j < i; j++)
            if ((vaults >> i & vaults >> j & 1) && pl_observed_differ(&s->at[i], &s->at[j]))
                return pl_hsm_explain(PL_FAIL(REPLICA_DIFFERS), "vaults %s and %s",
                                      pl_short_id(&s->replica[j].place).text,
                                      pl_short_id(&s->replica[i].place).text);
    return PL_OK;
}
