/* pleiad audit verify --key: the key's entries and the whole log, at each of its vaults. */
#include "tools/audit.h"
#include "tools/audit_key.h"

#include <inttypes.h>

enum { JSON_MAX = 1 << 20 };

static pl_err print_json(const struct audit_key *k)
{
    struct pl_wr w PL_CLEANUP(pl_wr_free) = pl_wr_heap(JSON_MAX);
    struct pl_jw j = pl_jw(&w);
    pl_jw_open(&j, '[');
    for (size_t i = 0; i < k->info->vaults; i++) {
        const struct pl_audit_position *p = pl_audit_tell(k->reader, i);
        const pl_err why = k->s.j.report.vault[i].why;
        pl_jw_open(&j, '{');
        pl_jw_key(&j, "entries");
        audit_put_count(&j, p->entries);
        pl_jw_put_text(&j, "error", why ? pl_error_name(why) : "");
        if (!why) {
            pl_jw_put_hex(&j, "root", PL_ARR(p->root));
            pl_jw_key(&j, "size");
            audit_put_count(&j, p->size);
        }
        pl_jw_key(&j, "unproved");
        audit_put_count(&j, p->unproved);
        pl_jw_put_text(&j, "vault_id", k->vault[i].id);
        pl_jw_close(&j, '}');
    }
    pl_jw_close(&j, ']');
    PL_TRY(pl_wr_end(&w));
    return tool_json(k->t, pl_wr_span(&w));
}

static pl_err print_table(const struct audit_key *k)
{
    static const char *const heads[] = {"VAULT", "LOG SIZE", "KEY'S ENTRIES", "NO RECEIPT YET",
                                        "RESULT"};
    struct tool_table table = tool_table(5, heads);
    for (size_t i = 0; i < k->info->vaults; i++) {
        const struct pl_audit_position *p = pl_audit_tell(k->reader, i);
        const pl_err why = k->s.j.report.vault[i].why;
        tool_cellf(&table, "%.8s", k->vault[i].id);
        if (why)
            tool_cell(&table, "");
        else
            tool_cellf(&table, "%" PRIu64, p->size);
        tool_cellf(&table, "%" PRIu64, p->entries);
        tool_cellf(&table, "%" PRIu64, p->unproved);
        tool_cell(&table, why ? pl_error_name(why) : "verified");
    }
    return tool_table_print(k->t, &table);
}

/* A log that does not verify decides the exit code, ahead of a vault that is unreachable. */
static pl_err verify_all(struct audit_key *k)
{
    pl_err all = PL_OK;
    for (size_t i = 0; i < k->info->vaults; i++) {
        const pl_err e = audit_key_record(k, i, pl_audit_verify(k->reader, i));
        if (e != PL_OK && (all == PL_OK || tool_exit_of(pl_err_code(all)) == TOOL_UNREACHABLE))
            all = e;
    }
    PL_TRY(k->t->json ? print_json(k) : print_table(k));
    return all;
}

int audit_verify_key(struct tool *t)
{
    static struct audit_key k;
    struct audit a PL_CLEANUP(audit_close) = {.t = t, .what = ""};
    pl_err e = audit_open(&a, t);
    if (e == PL_OK && tool_text(t, "policy"))
        e = audit_policy(&a);
    if (e != PL_OK)
        return tool_fail(t, a.what, e);
    k.options.log_policy = (struct pl_bytes){a.policy.p, a.policy.n};
    int code = audit_key_open(&k, t);
    if (code < 0)
        code = tool_job_done(t, &k.s.j, tool_key_given(t), verify_all(&k));
    audit_key_close(&k);
    return code;
}
