#include "client/hsm/spenders.h"
#include "client/ask.h"
#include "client/hsm/verdict.h"
#include "policy/rights.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

static void leave_out(struct pl_update_seat *s)
{
    pl_policy_free(s->was);
    s->was = NULL;
}

static bool is_counted(const struct pl_update *u, enum pl_op op)
{
    for (const struct pl_update_seat *s = u->at; s < u->at + u->vaults; s++)
        if (s->was && (pl_policy_counted_ops(s->was) & PL_OP_BIT(op)))
            return true;
    return false;
}

/* ---- Replicas -------------------------------------------------------------------------------- */

static bool is_used_up(const struct pl_policy *p, const struct pl_api_reason *r)
{
    if (!r->has_rule || r->effect != PL_API_EFFECT_REFUSES || r->so != PL_API_SO_YES)
        return false;
    for (size_t i = 0; i < pl_policy_quotas(p); i++)
        if (strcmp(pl_policy_quota(p, i)->id, r->rule) == 0)
            return true;
    return false;
}

static pl_err take_explanation(struct pl_reply *reply)
{
    struct pl_update_seat *s = &((struct pl_update *)reply->ask->user)->at[reply->i];
    struct pl_parsed parsed PL_CLEANUP(pl_parsed_free) = {};
    struct pl_api_explained m;
    PL_TRY(pl_parse(&parsed, PL_API_explained, &m, reply->in.body));
    for (size_t i = 0; s->was && i < m.reasons.n; i++)
        if (is_used_up(s->was, &m.reasons.v[i]))
            leave_out(s);
    return PL_OK;
}

static pl_err choose_replicas(struct pl_update *u, struct pl_app *app,
                              const struct pl_recover_order *key, enum pl_op op)
{
    struct pl_report *report PL_CLEANUP(pl_heap_cleanup) = malloc(sizeof(*report));
    char word[40];
    PL_REQUIRE(report, NO_MEMORY);
    (void)snprintf(word, sizeof(word), "\"%s\"", pl_op_row(op)->word);
    const struct pl_ask ask = {.method = "POST",
                               .rest = "/policy/explain",
                               .member = {{"op", pl_span_str(word)}},
                               .take = take_explanation,
                               .user = u};
    PL_TRY(pl_one_answered(pl_ask_each(app, key, &ask, NULL, report), report));
    if (is_counted(u, op))
        return PL_OK;
    pl_app_say(app, "a quota of the key is used up", "ask for the approval later");
    return pl_used_up();
}

/* ---- Members --------------------------------------------------------------------------------- */

/* Of the members that have answered, those that serve from this start. */
static uint64_t serving_from(const uint8_t *start, const struct pl_update *u,
                             const struct pl_descriptor *d, struct pl_span ids)
{
    uint64_t set = 0;
    for (size_t i = 0; i < u->vaults; i++) {
        const size_t rank = pl_counting_rank(ids, ids.p + i * PL_ID_BYTES, start);
        set |= (uint64_t)(u->at[i].was && rank < pl_counting_members(d->type, d->m.k)) << i;
    }
    return set;
}

static void choose_members(struct pl_approval_spec *spec, struct pl_update *u,
                           const struct pl_descriptor *d)
{
    static const uint8_t first[PL_COUNTING_START_BYTES];
    uint8_t id[PL_VAULTS_MAX][PL_ID_BYTES];
    const struct pl_span ids = pl_span(id, u->vaults * PL_ID_BYTES);
    if (u->vaults <= pl_counting_members(d->type, d->m.k))
        return;
    for (size_t i = 0; i < u->vaults; i++)
        memcpy(id[i], d->m.vaults.v[i].vault_id, PL_ID_BYTES);
    const uint8_t *start = first;
    uint64_t chosen = serving_from(first, u, d, ids);
    for (size_t i = 0; i < u->vaults && !is_counted(u, spec->op); i++) {
        const uint64_t set = serving_from(id[i], u, d, ids);
        if (pl_count_bits(set) <= pl_count_bits(chosen))
            continue;
        chosen = set;
        start = id[i];
    }
    memcpy(spec->nonce, start, PL_COUNTING_START_BYTES);
    for (size_t i = 0; i < u->vaults; i++)
        if (!(chosen >> i & 1))
            leave_out(&u->at[i]);
}

pl_err pl_choose_spenders(struct pl_approval_spec *spec, struct pl_update *u, struct pl_app *app,
                          const struct pl_recover_order *key)
{
    struct pl_descriptor d PL_CLEANUP(pl_descriptor_free) = {};
    if (!pl_op_is_use(spec->op))
        return PL_OK;
    PL_TRY(pl_descriptor_read(&d, NULL, pl_span(key->descriptor, key->descriptor_bytes)));
    if (!pl_descriptor_is_joint(&d))
        return is_counted(u, spec->op) ? choose_replicas(u, app, key, spec->op) : PL_OK;
    choose_members(spec, u, &d);
    return PL_OK;
}
