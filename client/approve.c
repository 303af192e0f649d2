/* Asking for approvals: what each vault of a key has in force, made into one statement. */
#include "client/approval.h"
#include "client/internal.h"
#include "client/update.h"
#include "client/hsm/spenders.h"

#include <stdlib.h>
#include <string.h>

pl_err pl_approval_spec_fill(struct pl_approval_spec *spec, const struct pl_approval_order *order)
{
    int64_t now_s, life = order->life_s ? order->life_s : PL_STATEMENT_LIFE_S;
    PL_TRY(pl_clock_wall(&now_s));
    spec->op = pl_op_of(pl_span_str(order->op));
    spec->requester = order->requester;
    spec->iat_s = now_s;
    spec->exp_s = now_s + PL_CLOCK_SKEW_S + life;
    if (spec->exp_s - now_s > PL_STATEMENT_LIFE_MAX_S)
        spec->exp_s = now_s + PL_STATEMENT_LIFE_MAX_S;
    PL_TRY(pl_entropy(spec->nonce, sizeof(spec->nonce)));
    return pl_entropy(spec->seed, sizeof(spec->seed));
}

static pl_err deliver(char **out_json, struct pl_app *app, struct pl_approval_spec *spec)
{
    struct pl_wr w PL_CLEANUP(pl_wr_free) = pl_wr_heap(PL_APPROVAL_FILE);
    struct pl_refusal why = {.pointer = ""};
    spec->why = &why;
    pl_err e = pl_approval_make(&w, app->crypto, spec);
    if (e != PL_OK && why.text[0])
        pl_app_say(app, why.pointer, why.text);
    PL_TRY(e);
    pl_wr_u8(&w, 0);
    PL_TRY(pl_wr_end(&w));
    *out_json = strdup((const char *)w.p);
    PL_REQUIRE(*out_json, NO_MEMORY);
    return PL_OK;
}

static pl_err make(char **out_json, struct pl_app *app, struct pl_update *u,
                   const struct pl_approval_order *order, bool is_part_of_widening)
{
    struct pl_approval_vault v[PL_STATEMENT_TARGETS];
    struct pl_approval_spec spec = {.name = u->name,
                                    .vault = v,
                                    .is_part_of_widening = is_part_of_widening,
                                    .document = pl_span(order->document, order->document_bytes)};
    PL_TRY(pl_approval_spec_fill(&spec, order));
    PL_TRY(pl_choose_spenders(&spec, u, app, order->key));
    for (size_t i = 0; i < u->vaults && spec.vaults < PL_STATEMENT_TARGETS; i++) {
        struct pl_approval_vault *at = &v[spec.vaults];
        if (!u->at[i].was)
            continue;
        at->policy = pl_policy_text(u->at[i].was);
        at->version = u->at[i].version;
        at->restrictions = u->at[i].restrictions;
        memcpy(at->handle, u->at[i].handle, sizeof(at->handle));
        memcpy(at->vault_id, u->at[i].vault_id, sizeof(at->vault_id));
        spec.vaults++;
    }
    return deliver(out_json, app, &spec);
}

static pl_err request(char **out_json, struct pl_app *app, const struct pl_approval_order *order,
                      struct pl_report *report, bool is_part_of_widening)
{
    struct pl_update *u = calloc(1, sizeof(*u));
    *out_json = NULL;
    PL_REQUIRE(u, NO_MEMORY);
    pl_err e = pl_update_read(u, app, order->key, true, report);
    if (e == PL_OK)
        e = make(out_json, app, u, order, is_part_of_widening);
    pl_update_free(u);
    free(u);
    return e;
}

pl_err pl_approval_request(char **out_json, struct pl_app *app,
                           const struct pl_approval_order *order, struct pl_report *report)
{
    return request(out_json, app, order, report, false);
}

pl_err pl_approval_request_part(char **out_json, struct pl_app *app,
                                const struct pl_approval_order *order, struct pl_report *report)
{
    return request(out_json, app, order, report, true);
}

pl_err pl_approval_renew(char **out_json, struct pl_app *app, const void *like, size_t bytes,
                         const struct pl_approval_order *order)
{
    struct pl_approval_file f PL_CLEANUP(pl_approval_free) = {0};
    struct pl_approval_vault v[PL_STATEMENT_TARGETS];
    *out_json = NULL;
    PL_TRY(pl_approval_read(&f, app->crypto, pl_span(like, bytes)));
    struct pl_approval_spec spec = {.name = f.name,
                                    .vault = v,
                                    .vaults = f.vaults,
                                    .document = pl_span(order->document, order->document_bytes)};
    PL_TRY(pl_approval_spec_fill(&spec, order));
    if (pl_op_is_use(spec.op))
        memcpy(spec.nonce, f.statement.nonce, PL_COUNTING_START_BYTES);
    spec.is_part_of_widening = spec.op == f.statement.op && !pl_seat_undoes_restriction(&f.at[0]);
    for (size_t i = 0; i < f.vaults; i++) {
        v[i] = (struct pl_approval_vault){.version = f.at[i].act.policy_version,
                                          .restrictions = f.at[i].act.restrictions,
                                          .policy = pl_policy_text(f.at[i].policy)};
        memcpy(v[i].handle, f.at[i].act.handle, sizeof(v[i].handle));
        memcpy(v[i].vault_id, f.at[i].act.vault_id, sizeof(v[i].vault_id));
    }
    return deliver(out_json, app, &spec);
}

/* ---- using them ---- */
