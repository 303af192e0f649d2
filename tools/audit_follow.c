/* pleiad audit follow: what happens to a key, a line of JSON each, as soon as it is proved. */
#include "platform/platform.h"
#include "tools/audit.h"
#include "tools/audit/positions.h"
#include "tools/audit_key.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <time.h>

enum { LINE_BYTES = 8192, EVERY_S = 60, TURN_S = 60 };

struct following {
    struct audit_key k;
    pl_err told[PL_VAULTS_MAX]; /* why a vault was silent when last asked; a change is a line */
    struct pl_history_positions positions;
};

/* ---- where it was ---------------------------------------------------------------------------- */

static pl_err load(struct following *f, const char *path)
{
    struct pl_history_position *at;
    PL_TRY(audit_positions_load(&f->positions, path));
    for (size_t i = 0; i < f->k.info->vaults; i++) {
        PL_TRY(pl_history_position_of(&at, &f->positions, &f->k.info->vault[i]));
        PL_TRY(pl_audit_seek(f->k.reader, i, at->next, at->size, at->root));
    }
    return PL_OK;
}

static pl_err save(struct following *f, const char *path)
{
    struct pl_history_position *at;
    for (size_t i = 0; i < f->k.info->vaults; i++) {
        const struct pl_audit_position *now = pl_audit_tell(f->k.reader, i);
        PL_TRY(pl_history_position_of(&at, &f->positions, &f->k.info->vault[i]));
        at->next = now->next;
        at->size = now->size;
        memcpy(at->root, now->root, sizeof(at->root));
    }
    return audit_positions_save(&f->positions, path);
}

/* ---- lines ----------------------------------------------------------------------------------- */

static void put(struct pl_jw *j, const char *key, bool has, const char *text)
{
    if (!has)
        return;
    pl_jw_key(j, key);
    pl_jw_text(j, text);
}

static void put_time(struct pl_jw *j, const char *key, bool has, int64_t s)
{
    if (!has)
        return;
    pl_jw_key(j, key);
    pl_jw_time(j, s);
}

/* Who reads the log is in it too: telling that would never end. `audit read` has it. */
static pl_err take(void *ctx, const struct pl_audit_entry *m)
{
    uint8_t mem[LINE_BYTES];
    struct pl_wr w = pl_wr_fixed(mem, sizeof(mem));
    struct pl_jw j = pl_jw(&w);
    const struct following *f = ctx;
    if (strcmp(m->kind, "AUDIT") == 0)
        return PL_OK;
    pl_jw_open(&j, '{');
    put(&j, "approved_by", m->approved_by != NULL, m->approved_by);
    put(&j, "approvers", m->approvers != NULL, m->approvers);
    put(&j, "build", m->build != NULL, m->build);
    put(&j, "ceremony", m->ceremony != NULL, m->ceremony);
    put(&j, "counter_back", m->counter_back != NULL, m->counter_back);
    put_time(&j, "earliest", m->earliest_s != 0, m->earliest_s);
    put(&j, "error", m->error != NULL, m->error);
    pl_jw_key(&j, "index");
    audit_put_count(&j, m->index);
    put(&j, "kind", true, m->kind);
    put_time(&j, "latest", m->latest_s != 0, m->latest_s);
    put(&j, "member", m->member != NULL, m->member);
    put(&j, "op", true, m->op);
    put(&j, "operation", m->operation != NULL, m->operation);
    put(&j, "principals", m->principals != NULL, m->principals);
    put(&j, "reason", m->reason != NULL, m->reason);
    put(&j, "rule", m->rule != NULL, m->rule);
    put(&j, "source", m->source != NULL, m->source);
    put(&j, "step", m->step != NULL, m->step);
    if (m->times) {
        pl_jw_key(&j, "times");
        pl_jw_u64(&j, m->times);
    }
    put(&j, "vault_id", true, f->k.vault[m->vault].id);
    pl_jw_close(&j, '}');
    PL_TRY(pl_wr_end(&w));
    return tool_json(f->k.t, pl_wr_span(&w));
}

/* A vault that does not answer, or whose word does not hold, is news; so is its return. */
static pl_err tell(struct following *f, size_t i, pl_err now)
{
    uint8_t mem[LINE_BYTES];
    struct pl_wr w = pl_wr_fixed(mem, sizeof(mem));
    struct pl_jw j = pl_jw(&w);
    if (pl_err_code(now) == pl_err_code(f->told[i]))
        return PL_OK;
    f->told[i] = now;
    pl_jw_open(&j, '{');
    put(&j, "problem", now != PL_OK, pl_code_name(pl_err_code(now)));
    put(&j, "state", true, now == PL_OK ? "answers again" : "its log is not read to the end");
    put(&j, "vault_id", true, f->k.vault[i].id);
    pl_jw_close(&j, '}');
    PL_TRY(pl_wr_end(&w));
    return tool_json(f->k.t, pl_wr_span(&w));
}

static pl_err follow(struct following *f, struct tool *t)
{
    const struct timespec pause = {.tv_sec = (time_t)tool_number(t, "every", EVERY_S)};
    const char *state = tool_text(t, "state");
    for (size_t i = 0; i < PL_VAULTS_MAX; i++)
        f->told[i] = PL_OK;
    PL_TRY(load(f, state));
    for (;;) {
        bool all = true;
        for (size_t i = 0; i < f->k.info->vaults; i++) {
            pl_err e = audit_key_read(&f->k, i, take, f), grown = PL_OK;
            if (f->k.s.j.report.vault[i].step >= PL_STEP_REQUEST) /* it is there */
                grown = pl_audit_check_growth(f->k.reader, i);
            if (e == PL_OK)
                e = audit_key_record(&f->k, i, grown);
            all &= e == PL_OK;
            PL_TRY(tell(f, i, e));
        }
        PL_TRY(save(f, state));
        if (tool_flag(t, "once"))
            return all ? PL_OK : PL_FAIL(KEYS_SOME);
        nanosleep(&pause, NULL);
    }
}

int audit_follow(struct tool *t)
{
    static struct following f;
    if (audit_is_merged(t))
        return audit_merged(t, true);
    f.k.options = (struct pl_audit_options){.proved_only = true, .patience_s = TURN_S};
    int code = audit_key_open(&f.k, t);
    if (code < 0) {
        pl_err e = follow(&f, t);
        const char *what =
            pl_err_code(e) == PL_E_AUDIT_STATE ? tool_text(t, "state") : tool_text(t, "descriptor");
        code = tool_job_done(t, &f.k.s.j, what, e);
    }
    free(f.positions.at);
    audit_key_close(&f.k);
    return code;
}
