/* The outcome of `pleiad attest verify`, as JSON or as a table. */
#include "tools/attest.h"

#include <stdio.h>
#include <string.h>

enum { JSON_MAX = 256 * 1024 };

/* Evidence under a pinned key has no validity period; RFC 3339 ends with the year 9999. */
static int64_t printable(int64_t s)
{
    const int64_t last_s = 253402300799;
    return s < 0 ? 0 : s < last_s ? s : last_s;
}

static bool is_rated(const struct pl_claims *c) { return c->tcb.status != PL_TCB_NOT_RATED; }

static void moment(struct pl_jw *w, const char *key, int64_t value)
{
    pl_jw_put_time(w, key, printable(value));
}

static void collateral(struct pl_jw *w, const struct pl_claims *c)
{
    const struct pl_collateral_numbers *n = &c->collateral.numbers;
    pl_jw_put_open(w, "collateral", '{');
    moment(w, "issued", c->collateral.issued_s);
    moment(w, "next_update", c->collateral.next_update_s);
    pl_jw_put_u64(w, "tcb_evaluation_data_number", n->tcb_eval);
    pl_jw_put_u64(w, "qe_evaluation_data_number", n->qe_eval);
    /* CRL numbers may be larger than JSON integers: as text. */
    char crl[24];
    snprintf(crl, sizeof(crl), "%llu", (unsigned long long)n->root_crl);
    pl_jw_put_text(w, "root_crl_number", crl);
    snprintf(crl, sizeof(crl), "%llu", (unsigned long long)n->pck_crl);
    pl_jw_put_text(w, "pck_crl_number", crl);
    pl_jw_close(w, '}');
}

static void pleiad_entry(struct pl_jw *w, const struct pl_pleiad_claims *p)
{
    char epoch[24];
    snprintf(epoch, sizeof(epoch), "%llu", (unsigned long long)p->epoch);
    pl_jw_put_open(w, "pleiad", '{');
    pl_jw_put_hex(w, "config_root", PL_ARR(p->config_root));
    pl_jw_put_hex(w, "vault_id", PL_ARR(p->vault_id));
    pl_jw_put_text(w, "epoch", epoch);
    moment(w, "not_before", p->not_before_s);
    moment(w, "not_after", p->not_after_s);
    pl_jw_close(w, '}');
}

static void claims(struct pl_jw *w, const struct pl_claims *c)
{
    pl_jw_put_open(w, "claims", '{');
    pl_jw_put_text(w, "tee", c->name);
    pl_jw_put_text(w, "vendor", pl_claims_vendor(c));
    pl_jw_put_text(w, "root", c->root_label);
    pl_jw_put_hex(w, "root_spki_sha256", PL_ARR(c->root_spki_sha256));
    pl_jw_put_bool(w, "debug", c->debug);
    pl_jw_put_u64(w, "svn", c->svn);
    pl_jw_put_text(w, "memory", c->memory == PL_MEMORY_ENCRYPTED ? "encrypted" : "host_readable");
    pl_jw_put_hex(w, "report_data", PL_ARR(c->report_data));
    pl_jw_put_hex(w, "platform_id", pl_span(c->platform_id, c->platform_id_n));
    pl_claims_write(w, c);
    pl_jw_put_hex(w, "main_measurement", pl_claims_measurement(c));
    if (is_rated(c))
        collateral(w, c);
    if (c->has_pleiad)
        pleiad_entry(w, &c->pleiad);
    pl_jw_close(w, '}');
}

static void authentic(struct pl_jw *w, const struct attest_result *j)
{
    const struct pl_claims *c = &j->claims;
    pl_jw_put_bool(w, "accepted", j->accepted == PL_OK);
    if (j->accepted != PL_OK) {
        pl_jw_put_text(w, "reason", pl_code_name(pl_err_code(j->accepted)));
        pl_jw_put_text(w, "reason_text", pl_code_text(pl_err_code(j->accepted)));
    }
    pl_jw_put_text(w, "tcb_status", pl_tcb_text(c->tcb.status));
    if (is_rated(c)) {
        pl_jw_put_text(w, "platform_tcb_status", pl_tcb_text(c->tcb.platform));
        pl_jw_put_text(w, "qe_tcb_status", pl_tcb_text(c->tcb.qe));
    }
    pl_jw_put_open(w, "advisory_ids", '[');
    for (unsigned i = 0; i < c->tcb.advisories; i++)
        pl_jw_text(w, c->tcb.advisory[i]);
    pl_jw_close(w, ']');
    if (is_rated(c))
        moment(w, "tcb_date", c->tcb.date_s);
    moment(w, "valid_from", c->earliest_s);
    moment(w, "valid_to", c->latest_s);
    claims(w, c);
}

static void event_log(struct pl_jw *w, const struct pl_ccel *ccel)
{
    pl_jw_put_open(w, "ccel", '{');
    pl_jw_put_u64(w, "events", ccel->events);
    pl_jw_put_open(w, "replayed", '[');
    for (unsigned i = 0; i < ccel->registers; i++)
        pl_jw_hex(w, PL_ARR(ccel->rtmr[i]));
    pl_jw_close(w, ']');
    pl_jw_close(w, '}');
}

static pl_err print_json(const struct attest_result *j)
{
    static const char *const answers[] = {"error", "binding", "ok"};
    struct pl_wr out PL_CLEANUP(pl_wr_free) = pl_wr_heap(JSON_MAX);
    struct pl_jw w = pl_jw(&out);
    pl_jw_open(&w, '{');
    pl_jw_put_text(&w, "result", answers[j->answer]);
    moment(&w, "at", j->at_s);
    if (j->answer == ANSWER_ERROR) {
        pl_jw_put_text(&w, "code", pl_code_name(pl_err_code(j->error)));
        pl_jw_put_text(&w, "error", pl_code_text(pl_err_code(j->error)));
        pl_jw_put_bool(&w, "accepted", false);
        if (j->file[0] && pl_utf8_ok(pl_span_str(j->file)))
            pl_jw_put_text(&w, "file", j->file);
    }
    if (j->is_cert && j->cert.evidences > 0) {
        pl_jw_put_text(&w, "form", pl_ratls_form_text(j->cert.evidence[0].form));
        pl_jw_put_bool(&w, "pubkey_bound", j->bound);
    }
    if (j->answer == ANSWER_BINDING)
        pl_jw_put_bool(&w, "accepted",
                       false); /* no collateral: nothing is said of the evidence itself */
    if (j->has_ccel)
        event_log(&w, &j->ccel);
    if (j->answer == ANSWER_OK)
        authentic(&w, j);
    pl_jw_close(&w, '}');
    PL_TRY(pl_wr_end(&out));
    return tool_json(j->t, pl_wr_span(&out));
}

static void row(struct tool_table *tab, const char *name, struct pl_span value)
{
    char digits[2 * PL_CLAIM_LIST_BYTES + 1];
    pl_hex(digits, value);
    tool_cell(tab, name);
    tool_cell(tab, digits);
}

static void sgx_rows(struct tool_table *tab, const struct pl_claims *c)
{
    row(tab, "MRENCLAVE", pl_claim_get(c, PL_CLAIM_MRENCLAVE));
    row(tab, "MRSIGNER", pl_claim_get(c, PL_CLAIM_MRSIGNER));
    tool_cell(tab, "product, version");
    tool_cellf(tab, "%u, %u", (unsigned)pl_claim_number(c, PL_CLAIM_ISV_PROD_ID), (unsigned)c->svn);
}

/* What a profile would name. Registers that were never extended are left to --json. */
static void named_rows(struct tool_table *tab, const struct pl_claims *c)
{
    for (unsigned i = PL_CLAIM_NONE + 1; i < PL_CLAIM_COUNT; i++) {
        const enum pl_claim claim = (enum pl_claim)i;
        const struct pl_claim_info *info = pl_claim_info(claim);
        const struct pl_span value = pl_claim_get(c, claim);
        if ((info->use == PL_CLAIM_USE_NONE && claim != PL_CLAIM_LINE) || pl_span_zero(value))
            continue;
        if (info->type == PL_CLAIM_BYTES) {
            row(tab, info->text, value);
            continue;
        }
        tool_cell(tab, info->text);
        if (info->type == PL_CLAIM_TEXT)
            tool_cellf(tab, "%.*s", (int)value.n, (const char *)value.p);
        else
            tool_cellf(tab, "%llu", (unsigned long long)pl_claim_number(c, claim));
    }
    if (c->memory != PL_MEMORY_ENCRYPTED) {
        tool_cell(tab, "memory");
        tool_cell(tab, "readable by its host");
    }
}

static pl_err print_claims(const struct attest_result *j)
{
    const struct pl_claims *c = &j->claims;
    struct tool_table tab = tool_table(2, (const char *const[]){"claim", "value"});
    char date[PL_TIME_LEN + 1];
    tool_cell(&tab, "tee");
    tool_cell(&tab, c->name);
    tool_cell(&tab, "TCB status");
    tool_cell(&tab, pl_tcb_text(c->tcb.status));
    if (is_rated(c)) {
        pl_time_format(date, c->tcb.date_s);
        tool_cell(&tab, "TCB date");
        tool_cell(&tab, date);
    }
    for (unsigned i = 0; i < c->tcb.advisories; i++) {
        tool_cell(&tab, i ? "" : "advisories");
        tool_cell(&tab, c->tcb.advisory[i]);
    }
    tool_cell(&tab, "debug");
    tool_cell(&tab, c->debug ? "yes" : "no");
    if (c->tee == PL_TEE_SGX)
        sgx_rows(&tab, c);
    else
        named_rows(&tab, c);
    if (j->has_ccel) {
        tool_cell(&tab, "event log");
        tool_cellf(&tab, "%u events replay to rtmr0 to rtmr%u", j->ccel.events,
                   j->ccel.registers - 1);
    }
    row(&tab, "report data", PL_ARR(c->report_data));
    row(&tab, "platform", pl_span(c->platform_id, c->platform_id_n));
    return tool_table_print(j->t, &tab);
}

static pl_err print_text(const struct attest_result *j)
{
    const char *name = tool_text(j->t, "evidence");
    if (j->answer == ANSWER_BINDING) {
        printf("%s: names its key; without --collateral nothing more can be said\n", name);
        return PL_OK;
    }
    PL_TRY(print_claims(j));
    if (j->accepted == PL_OK)
        printf("%s%s: authentic and accepted%s\n", tool_tint(j->t, TOOL_GOOD), name,
               tool_tint(j->t, TOOL_PLAIN));
    else
        printf("%s%s: authentic, not accepted: %s [%s]%s\n", tool_tint(j->t, TOOL_BAD), name,
               pl_code_text(pl_err_code(j->accepted)), pl_code_name(pl_err_code(j->accepted)),
               tool_tint(j->t, TOOL_PLAIN));
    return PL_OK;
}

int attest_report(const struct attest_result *j)
{
    const char *what = j->file[0] ? j->file : tool_text(j->t, "evidence");
    pl_err e = PL_OK;
    if (j->t->json)
        e = print_json(j);
    else if (j->answer == ANSWER_ERROR)
        return tool_fail(j->t, what, j->error) == TOOL_USAGE ? TOOL_USAGE : TOOL_REFUSED;
    else
        e = print_text(j);
    if (e != PL_OK)
        return tool_fail(j->t, "standard output", e);
    return j->answer == ANSWER_OK && j->accepted == PL_OK ? TOOL_DONE : TOOL_REFUSED;
}
