/* What a recovery or a drill found at each vault. */
#include "tools/custodian/custodian.h"

enum { REPORT_BYTES = 64 * 1024 };

static const char *const states[] = {[PL_CUSTODIAN_UNKNOWN] = "unknown",
                                     [PL_CUSTODIAN_OPEN] = "open",
                                     [PL_CUSTODIAN_LOCKED] = "locked",
                                     [PL_CUSTODIAN_SEALED] = "sealed"};

static void put_vault(struct pl_jw *j, const struct pl_custodian_vault *v, bool drill)
{
    pl_jw_open(j, '{');
    pl_jw_put_hex(j, "vault_id", PL_ARR(v->vault_id));
    pl_jw_put_text(j, "endpoint", v->endpoint);
    pl_jw_put_text(j, "state", states[v->state]);
    if (v->error != PL_OK)
        pl_jw_put_text(j, "error", pl_error_name(v->error));
    if (v->state == PL_CUSTODIAN_LOCKED && !drill) {
        pl_jw_put_u64(j, "received", v->received);
        pl_jw_put_u64(j, "quorum", v->quorum);
    }
    pl_jw_close(j, '}');
}

static pl_err print_json(const struct tool *t, const struct pl_custodian_vault *vault, size_t n,
                         bool drill)
{
    struct pl_wr w PL_CLEANUP(pl_wr_free) = pl_wr_heap(REPORT_BYTES);
    struct pl_jw j = pl_jw(&w);
    pl_jw_open(&j, '[');
    for (size_t i = 0; i < n; i++)
        put_vault(&j, &vault[i], drill);
    pl_jw_close(&j, ']');
    PL_TRY(pl_wr_end(&w));
    return tool_json(t, pl_wr_span(&w));
}

static pl_err print_table(const struct tool *t, const struct pl_custodian_vault *vault, size_t n,
                          bool drill)
{
    static const char *const heads[] = {"VAULT", "ENDPOINT", "STATE", "YOUR PART"};
    struct tool_table table = tool_table(4, heads);
    char id[17];
    for (const struct pl_custodian_vault *v = vault; v < vault + n; v++) {
        pl_hex(id, pl_span(v->vault_id, 8));
        tool_cell(&table, id);
        tool_cell(&table, v->endpoint);
        tool_cell(&table, states[v->state]);
        if (v->error != PL_OK)
            tool_cellf(&table, "failed [%s]", pl_error_name(v->error));
        else if (v->state == PL_CUSTODIAN_SEALED)
            tool_cell(&table, "none: only its seal opens it");
        else if (drill)
            tool_cell(&table, "intact and current");
        else if (v->state == PL_CUSTODIAN_LOCKED)
            tool_cellf(&table, "received, %u of %u", v->received, v->quorum);
        else
            tool_cell(&table, v->evidence ? "sent" : "not needed");
    }
    return tool_table_print(t, &table);
}

int tool_custodian_report(const struct tool *t, const struct pl_custodian_vault *vault, size_t n,
                          bool drill)
{
    const pl_err e = (t->json ? print_json : print_table)(t, vault, n, drill);
    int code = e == PL_OK ? TOOL_DONE : tool_fail(t, "standard output", e);
    (void)fflush(stdout);
    for (size_t i = 0; i < n; i++) {
        const int own =
            vault[i].error == PL_OK ? TOOL_DONE : tool_fail(t, vault[i].endpoint, vault[i].error);
        code = code == TOOL_DONE || own == TOOL_REFUSED ? own : code;
    }
    return code;
}
