/* pleiad audit read: what the log of each vault says of a key. */
#include "ledger/ledger.h"
#include "platform/platform.h"
#include "private/deletions.h"
#include "private/team.h"
#include "tools/audit.h"
#include "tools/audit/acts.h"
#include "tools/audit/saved.h"
#include "tools/audit_key.h"
#include "tools/cli/keys.h"
#include "tools/cli/screen.h"
#include "tools/cli/tracked.h"

#include <inttypes.h>
#include <stdio.h>
#include <string.h>

enum { COLUMNS = 8, JSON_MAX = 256 << 20 };

struct reading {
    struct tool *t;
    struct audit_key *k;
    struct audit_saver saver;
    struct tool_table table;
    struct pl_wr json;
    bool any;                      /* an entry of this vault is in json */
    struct pl_audit_events events; /* for a terminal */
    struct pl_history_paths paths;
};

static pl_err keep(struct reading *r, const struct pl_audit_entry *m)
{
    char buffer[PL_HSM_NAME_MAX + 1];
    const char *name = pl_team_key_name(buffer, r->k->info->name);
    if (!name || !*name)
        name = tool_text(r->t, "descriptor");
    PL_REQUIRE(r->events.n < PL_HISTORY_EVENTS_MAX, AUDIT_LONG);
    PL_TRY(pl_history_paths_learn(&r->paths, m, true));
    return pl_audit_events_add(&r->events, m, name, r->k->info);
}

static pl_err show(struct reading *r, const struct pl_audit_entry *m)
{
    char when[PL_TIME_LEN + 1] = "";
    int64_t s = m->when_s;
    if (s)
        pl_time_format(when, s);
    tool_cellf(&r->table, "%.8s", r->k->vault[m->vault].id);
    tool_cellf(&r->table, "%" PRIu64, m->index);
    tool_cellf(&r->table, "%.*s", PL_TIME_LEN, when);
    char cell[2 * AUDIT_WORDS];
    snprintf(cell, sizeof(cell), "%s%s%s", m->text, m->approved_by ? "; approved by " : "",
             m->approved_by ? m->approved_by : "");
    tool_cell(&r->table, cell);
    const char *by = m->principals ? m->principals : "";
    if (m->member)
        snprintf(cell, sizeof(cell), "%s%steam/%s", by, *by ? "," : "", m->member);
    else if (m->build)
        snprintf(cell, sizeof(cell), "%s%s(build %s)", by, *by ? " " : "", m->build);
    tool_cell(&r->table, m->member || m->build ? cell : by);
    tool_cell(&r->table, m->rule ? m->rule : "");
    tool_cell(&r->table, m->receipt ? "yes" : "not yet");
    tool_cell(&r->table, m->reason ? m->reason : "");
    return tool_table_flow(r->t, &r->table);
}

/* ---- all vaults ------------------------------------------------------------------------------ */

static void put_member(struct pl_wr *w, const char *name, const char *text)
{
    if (!text)
        return;
    pl_wr_str(w, ",\"");
    pl_wr_str(w, name);
    pl_wr_str(w, "\":");
    struct pl_jw value = pl_jw(w);
    pl_jw_text(&value, text);
}

/* The vault's object for the entry, with what the reader found in its payload. */
static void put_entry(struct pl_wr *w, const struct pl_audit_entry *m)
{
    pl_wr_bytes(w, pl_span(m->json.p, m->json.n - 1));
    put_member(w, "approved_by", m->approved_by);
    put_member(w, "ceremony", m->ceremony);
    put_member(w, "member", m->member);
    put_member(w, "operation", m->operation);
    put_member(w, "path", m->path);
    put_member(w, "reason", m->reason);
    put_member(w, "record", m->record);
    put_member(w, "step", m->step);
    pl_wr_str(w, "}");
}

static pl_err take(void *ctx, const struct pl_audit_entry *m)
{
    struct reading *r = ctx;
    const struct pl_audit_log log = {.vault_id = r->k->info->vault[m->vault].place.vault_id,
                                     .key = pl_audit_tell(r->k->reader, m->vault)->log_key};
    PL_TRY(audit_save(&r->saver, &log, m));
    if (!r->t->json)
        return tool_columns() ? keep(r, m) : show(r, m);
    pl_wr_str(&r->json, r->any ? "," : "");
    r->any = true;
    put_entry(&r->json, m);
    return tool_json_flow(&r->json);
}

static bool has_left(const struct pl_audit_events *all, const uint8_t *vault_id)
{
    for (size_t i = 0; i < all->departures; i++)
        if (memcmp(all->departure[i].vault_id, vault_id, PL_ID_BYTES) == 0)
            return true;
    return false;
}

static pl_err read_all(struct reading *r, struct audit_key *k)
{
    pl_err all = PL_OK;
    pl_audit_events_find_departures(&r->events, k->s.admin);
    pl_wr_str(&r->json, "[");
    for (size_t i = 0; i < k->info->vaults; i++) {
        r->any = false;
        pl_wr_str(&r->json, i ? ",{\"entries\":[" : "{\"entries\":[");
        if (audit_key_read(k, i, take, r) != PL_OK) {
            all = PL_FAIL(KEYS_SOME);
            r->events.silent_vaults += !has_left(&r->events, k->info->vault[i].place.vault_id);
        }
        if (r->saver.error)
            return r->saver.error;
        pl_wr_str(&r->json, "]");
        const int64_t archived_s = pl_audit_tell(k->reader, i)->archived_s;
        if (archived_s) {
            pl_wr_str(&r->json, ",\"put_away_before\":");
            struct pl_jw time = pl_jw(&r->json);
            pl_jw_time(&time, archived_s);
        }
        pl_wr_str(&r->json, ",\"vault_id\":\"");
        pl_wr_str(&r->json, k->vault[i].id);
        pl_wr_str(&r->json, "\"}");
    }
    PL_TRY(audit_key_note_departures(k));
    pl_wr_str(&r->json, "]");
    PL_TRY(pl_wr_end(&r->json));
    if (r->t->json)
        PL_TRY(tool_json(r->t, pl_wr_span(&r->json)));
    else if (tool_columns())
        PL_TRY(audit_events_print(&r->events, &r->paths, r->t, false));
    else
        PL_TRY(tool_table_print(r->t, &r->table));
    return all;
}

/* An application's name, such as shop/api-token, passes to each new value of a given secret. */
static void name_predecessors(const struct tool *t)
{
    struct pl_health *inventory = NULL;
    char name[PL_DELETED_NAME_SIZE], start[PL_DELETED_NAME_SIZE];
    const void *cursor = NULL;
    const char *key = tool_text(t, "key");
    if (!key || !strchr(key, '/') || tool_exists(key) || tool_many_keys(t) ||
        !pl_team_is_folder(tool_home_name(t)) || tool_job_who(t, TOOL_OWNER) != TOOL_OWNER)
        return;
    (void)fflush(stdout);
    (void)snprintf(start, sizeof(start), "%s.deleted-", key);
    const pl_err e = tool_tracked_inventory(&inventory, t, 0);
    if (e != PL_OK)
        tool_note(t, "cannot tell whether this name had an earlier value: %s", pl_error_text(e));
    while (e == PL_OK && pl_inventory_next_deleted(name, inventory, &cursor).n)
        if (strncmp(name, start, strlen(start)) == 0)
            tool_note(t,
                      "this history lacks an earlier value of %s; read it with `pleiad audit read "
                      "--key %s`",
                      key, name);
    pl_health_free(inventory);
}

static int read_one(struct tool *t)
{
    static const char *const heads[COLUMNS] = {"VAULT", "INDEX", "WHEN",   "WHAT",
                                               "BY",    "RULE",  "PROVED", "REASON"};
    static struct audit_key k;
    const struct audit_saver saver = {.folder = tool_text(t, "save")};
    k.reads_all = true;
    int code = audit_key_open(&k, t);
    pl_err e = code < 0 ? audit_save_begin(&saver) : PL_OK;
    if (e != PL_OK)
        code = tool_fail(t, saver.folder, e);
    if (code < 0) {
        struct reading r = {.t = t,
                            .k = &k,
                            .saver = saver,
                            .table = tool_table(COLUMNS, heads),
                            .json = pl_wr_heap(JSON_MAX)};
        e = read_all(&r, &k);
        if (k.info->generation)
            tool_note(t, "this history begins at the last reshare; --since or --all also reads the "
                         "shares that it retired");
        code = r.saver.error ? tool_fail(t, r.saver.path, e)
                             : tool_job_done(t, &k.s.j, tool_text(t, "descriptor"), e);
        pl_wr_free(&r.table.cells);
        pl_wr_free(&r.json);
        pl_audit_events_free(&r.events);
        pl_history_paths_free(&r.paths);
    }
    audit_key_close(&k);
    return code;
}

int audit_read(struct tool *t)
{
    const int code = audit_is_merged(t) ? audit_merged(t, false) : read_one(t);
    if (code == TOOL_DONE)
        name_predecessors(t);
    return code;
}
