/* Asking the vaults how they would decide a request. */
#include "client/admin/admin.h"

struct question {
    struct pl_ask ask;
    uint8_t value[PL_MEMBERS][64];
};

static pl_err set_member(struct question *q, size_t i, const char *name, const char *text)
{
    struct pl_wr w = pl_wr_fixed(q->value[i], sizeof(q->value[i]));
    struct pl_jw j = pl_jw(&w);
    pl_jw_text(&j, text);
    q->ask.member[i] = (struct pl_member){name, pl_wr_span(&w)};
    return pl_wr_end(&w);
}

/* Adds the operation's parameter, which is meant for the policy that each vault has now. */
static pl_err set_parameter(struct question *q, struct pl_admin *a, enum pl_op op)
{
    const struct pl_span document = pl_wr_span(&a->document);
    char id[PL_B64U_LEN(32) + 1];
    PL_TRY(pl_admin_read(a));
    PL_TRY(pl_admin_compute(a, op));
    q->ask.meant = &a->update;
    if (op == PL_OP_UPDATE_POLICY) {
        q->ask.member[1].name = "policy";
        return PL_OK;
    }
    if (op == PL_OP_RETIRE) {
        q->ask.member[1] = (struct pl_member){"profile", pl_json_member(document, "profile")};
        return PL_OK;
    }
    PL_TRY(pl_sha256_one(a->app->crypto, a->id, document));
    pl_b64u(id, PL_ARR(a->id));
    return set_member(q, 1, "id", id);
}

/* Only the vault that issued a refusal knows its number. */
static void excuse_others(struct pl_report *r)
{
    bool known = false;
    for (size_t i = 0; i < r->vaults; i++)
        known |= !r->vault[i].why;
    for (size_t i = 0; known && i < r->vaults; i++)
        if (r->vault[i].why && pl_err_code(r->vault[i].why) == PL_E_NUMBER_UNKNOWN)
            r->vault[i].why = NULL;
}

static void take_answer(struct pl_admin *a, size_t i)
{
    struct pl_span value;
    struct pl_json j;
    if (a->report.vault[i].why)
        return;
    pl_json_init(&j, pl_span(a->answer[i].body, a->answer[i].n));
    pl_json_raw(&j, &value);
    const pl_err e = pl_json_end(&j);
    if (e == PL_OK)
        a->view[i].answer = pl_bytes_of(value);
    else
        a->report.vault[i].why = e;
}

static pl_err explain(struct pl_admin *a, const struct pl_admin_question *given,
                      const struct pl_admin_options *o)
{
    struct question q = {.ask = {.method = "POST", .rest = "/policy/explain"}};
    PL_REQUIRE(!given->op != !given->refused, CALL_ARGUMENT);
    PL_TRY(given->op ? set_member(&q, 0, "op", given->op)
                     : set_member(&q, 0, "refused", given->refused));
    if (given->op && a->document.n)
        PL_TRY(set_parameter(&q, a, pl_op_of(pl_span_str(given->op))));
    PL_TRY(a->owned && given->refused ? pl_admin_owned_explain(a, given->refused)
                                      : pl_admin_ask(a, &q.ask, o));
    a->report = a->step;
    for (size_t i = 0; i < a->report.vaults; i++)
        take_answer(a, i);
    if (given->refused)
        excuse_others(&a->report);
    return pl_admin_all_done(a);
}

pl_err pl_admin_explain(struct pl_admin *admin, const struct pl_admin_question *question,
                        const struct pl_admin_options *options)
{
    struct pl_wr document PL_CLEANUP(pl_wr_free) = pl_wr_heap(PL_DOCUMENT_BYTES);
    struct pl_admin_question q = PL_OR_DEFAULTS(question);
    struct pl_admin_options o = PL_OR_DEFAULTS(options);
    pl_wr_bytes(&document, pl_span_of(q.document)); /* it may belong to the plan, which ends now */
    PL_TRY(pl_wr_end(&document));
    PL_TRY(pl_admin_begin(admin));
    admin->document = document;
    document = (struct pl_wr){0};
    return pl_admin_leave(admin, explain(admin, &q, &o));
}
