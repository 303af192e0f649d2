/* A key's recent history at all of its vaults, as one JSON document. */
#include "client/admin/audit.h"

#include <stdlib.h>

enum { LIMIT_DEFAULT = 1000, LIMIT_MAX = 100000, ENTRY_MAX = 16384, JSON_MAX = 256 << 20 };

/* The newest entries of one vault, as JSON. */
struct ring {
    struct pl_wr *entry;
    size_t size, seen;
};

static void ring_free(struct ring *r)
{
    for (size_t i = 0; r->entry && i < r->size; i++)
        pl_wr_free(&r->entry[i]);
    free(r->entry);
}

static bool keep(void *arg, const struct pl_audit_entry *e)
{
    struct ring *r = arg;
    struct pl_wr w = pl_wr_heap(ENTRY_MAX);
    struct pl_jw j = pl_jw(&w);
    pl_jw_open(&j, '{');
    pl_put_text(&j, "approvers", e->approvers);
    pl_put_text(&j, "build", e->build);
    pl_put_text(&j, "error", e->error);
    pl_jw_put_u64(&j, "index", e->index);
    pl_put_text(&j, "kind", e->kind);
    pl_put_text(&j, "member", e->member);
    pl_put_text(&j, "op", e->op);
    pl_put_text(&j, "principals", e->principals);
    pl_jw_put_bool(&j, "proved", e->receipt != NULL);
    pl_put_text(&j, "reason", e->reason);
    pl_put_text(&j, "rule", e->rule);
    pl_put_text(&j, "text", e->text);
    if (e->when_s)
        pl_jw_put_time(&j, "when", e->when_s);
    pl_jw_close(&j, '}');
    if (pl_wr_end(&w) != PL_OK) {
        pl_wr_free(&w);
        return false;
    }
    struct pl_wr *slot = &r->entry[r->seen++ % r->size];
    pl_wr_free(slot);
    *slot = w;
    return true;
}

/* Writes one vault's object, and returns the error of reading it. */
static pl_err put_vault(struct pl_jw *j, struct pl_audit_reader *reader, size_t i, struct ring *r)
{
    r->seen = 0;
    const pl_err e = pl_audit_read(reader, i, keep, r);
    const size_t omitted = r->seen > r->size ? r->seen - r->size : 0;
    pl_jw_open(j, '{');
    pl_put_text(j, "endpoint", reader->vault[i].place.endpoint);
    pl_jw_put_open(j, "entries", '[');
    for (size_t k = omitted; k < r->seen; k++)
        pl_jw_raw(j, pl_wr_span(&r->entry[k % r->size]));
    pl_jw_close(j, ']');
    pl_put_text(j, "error", e == PL_OK ? "" : pl_error_name(e));
    pl_jw_put_u64(j, "omitted", omitted);
    pl_jw_put_hex(j, "vault_id", PL_ARR(reader->vault[i].place.vault_id));
    pl_jw_close(j, '}');
    return e;
}

pl_err pl_admin_history(struct pl_admin *admin, size_t limit, struct pl_hsm_result **out)
{
    struct pl_audit_reader *reader PL_CLEANUP(pl_audit_cleanup) = NULL;
    struct ring ring PL_CLEANUP(ring_free) = {.size = limit ? limit : LIMIT_DEFAULT};
    struct pl_wr w PL_CLEANUP(pl_wr_free) = pl_wr_heap(JSON_MAX);
    struct pl_jw j = pl_jw(&w);
    bool any = false;
    *out = NULL;
    if (limit > LIMIT_MAX)
        return pl_hsm_explain(PL_FAIL(CALL_ARGUMENT), "at most %d entries", LIMIT_MAX);
    ring.entry = calloc(ring.size, sizeof(*ring.entry));
    PL_REQUIRE(ring.entry, NO_MEMORY);
    PL_TRY(pl_audit_open(&reader, admin, NULL));
    PL_ASSERT(reader);
    pl_jw_open(&j, '[');
    for (size_t i = 0; i < admin->info.vaults; i++)
        any |= put_vault(&j, reader, i, &ring) == PL_OK || ring.seen > 0;
    pl_jw_close(&j, ']');
    if (any)
        return pl_result_of(out, &w, 0);
    PL_TRY(pl_admin_enter(admin));
    return pl_admin_leave(admin, PL_FAIL(RECOVER_FEW));
}
