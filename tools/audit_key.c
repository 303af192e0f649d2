#include "tools/audit_key.h"
#include "private/archive.h"

#include <stdlib.h>

static int begin(struct audit_key *k, struct tool *t)
{
    if (tool_anchor_is_grant(t))
        return tool_seats_begin_owned(t, &k->s);
    k->s.j.identity = tool_text(t, "identity");
    k->s.j.identity_only = k->s.j.identity != NULL;
    const int code = tool_job_begin(t, &k->s.j, tool_job_who(t, TOOL_OWNER));
    return code < 0 ? tool_seats_attach(t, &k->s) : code;
}

pl_err audit_note_gap(void *tool, const struct pl_audit_gap *gap)
{
    char id[9];
    pl_hex(id, pl_span(gap->vault_id, 4));
    tool_note(tool, "vault %s: %s [%s]", id, gap->text, gap->problem);
    return PL_OK;
}

pl_err audit_key_note_departures(struct audit_key *k)
{
    if (pl_history_origins_are_whole(&k->origins, pl_admin_key(k->s.admin)))
        return PL_OK;
    return pl_archive_read_as(k->s.admin,
                              &(struct pl_archive_order){.gap = audit_note_gap, .arg = k->t});
}

int audit_key_open(struct audit_key *k, struct tool *t)
{
    k->t = t;
    k->s.name = tool_text(t, "name");
    const int code = begin(k, t);
    if (code >= 0)
        return code;
    k->options.patience_s = (unsigned)tool_number(t, "patience", k->options.patience_s);
    pl_err e = pl_audit_open(&k->reader, k->s.admin, &k->options);
    if (e == PL_OK && !k->reads_all)
        e = audit_key_note_departures(k);
    if (e != PL_OK)
        return tool_app_fail(t, k->s.j.app, tool_text(t, "descriptor"), e);
    k->info = pl_admin_key(k->s.admin);
    k->s.j.report.vaults = k->info->vaults;
    for (size_t i = 0; i < k->info->vaults; i++) {
        pl_hex(k->vault[i].id, PL_ARR(k->info->vault[i].place.vault_id));
        pl_b64u(k->vault[i].handle, PL_ARR(k->info->vault[i].handle));
    }
    return -1;
}

void audit_key_close(struct audit_key *k)
{
    pl_audit_close(k->reader);
    tool_seats_end(&k->s);
}

pl_err audit_key_record(struct audit_key *k, size_t i, pl_err e)
{
    char when[PL_TIME_LEN + 1] = "";
    const int64_t archived_s = pl_audit_tell(k->reader, i)->archived_s;
    k->s.j.report.vault[i] = pl_admin_report(k->s.admin)->vault[i];
    if (!archived_s || k->vault[i].archive_noted)
        return e;
    k->vault[i].archive_noted = true;
    pl_time_format(when, archived_s);
    tool_note(
        k->t,
        "vault %.8s: events before %s may be missing, because older parts of its log were archived",
        k->vault[i].id, when);
    return e;
}

struct taking {
    struct audit_key *k;
    audit_take *take;
    void *ctx;
    pl_err error;
};

static bool take_entry(void *arg, const struct pl_audit_entry *entry)
{
    struct taking *x = arg;
    pl_history_origins_note(&x->k->origins, entry, x->k->info);
    x->error = x->take(x->ctx, entry);
    return x->error == PL_OK;
}

pl_err audit_key_read(struct audit_key *k, size_t i, audit_take *take, void *ctx)
{
    struct taking x = {k, take, ctx, PL_OK};
    const pl_err e = audit_key_record(k, i, pl_audit_read(k->reader, i, take_entry, &x));
    if (x.error == PL_OK)
        return e;
    k->s.j.report.vault[i].why = x.error;
    return x.error;
}

pl_err audit_key_read_all(struct audit_key *k, audit_take *take, void *ctx)
{
    size_t answered = 0;
    for (size_t i = 0; i < k->info->vaults; i++)
        answered += audit_key_read(k, i, take, ctx) == PL_OK;
    if (k->reads_all)
        PL_TRY(audit_key_note_departures(k));
    PL_REQUIRE(answered == k->info->vaults, KEYS_SOME);
    return PL_OK;
}

void *audit_grow(void *array, size_t n, size_t each)
{
    return n & (n - 1) ? array : realloc(array, (n ? 2 * n : 1) * each);
}
