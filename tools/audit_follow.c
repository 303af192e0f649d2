/* pleiad audit follow: what happens to a key, a line of JSON each, as soon as it is proved. */
#include "platform/platform.h"
#include "tools/audit.h"
#include "tools/audit_key.h"

#include <inttypes.h>
#include <stdio.h>
#include <string.h>
#include <time.h>

enum { STATE_MAX = 16 << 20, LINE_BYTES = 8192, EVERY_S = 60, TURN_S = 60 };

struct following {
    struct audit_key k;
    pl_err told[PL_VAULTS_MAX]; /* why a vault was silent when last asked; a change is a line */
    struct pl_wr others;        /* lines of the state that are not about this key */
};

/* ---- where it was ---------------------------------------------------------------------------- */

/* Lines of "vault_id handle index size root", the last two of its log's head; there may be some of
 * other keys, and of vaults that the key has no more. */
static bool word(struct pl_span *rest, struct pl_span *out)
{
    const uint8_t *end = memchr(rest->p, ' ', rest->n);
    const size_t n = end ? (size_t)(end - rest->p) : 0;
    *out = pl_span(rest->p, n);
    *rest = end ? pl_span_sub(*rest, n + 1, rest->n - n - 1) : *rest;
    return end;
}

static pl_err load_line(struct following *f, struct pl_span line)
{
    const struct pl_span whole = line;
    struct pl_span part[4];
    uint64_t next;
    struct pl_head kept;
    for (int i = 0; i < 4; i++)
        PL_REQUIRE(word(&line, &part[i]), AUDIT_STATE);
    PL_REQUIRE(pl_undecimal(&next, part[2]) == PL_OK &&
                   pl_undecimal(&kept.size, part[3]) == PL_OK &&
                   line.n == 2 * sizeof(kept.root.v) &&
                   pl_unhex(kept.root.v, sizeof(kept.root.v), line) == PL_OK,
               AUDIT_STATE);
    for (size_t i = 0; i < f->k.info->vaults; i++) {
        const struct audit_vault *v = &f->k.vault[i];
        if (!pl_span_is(part[0], v->id) || !pl_span_is(part[1], v->handle))
            continue;
        return pl_audit_seek(f->k.reader, i, next, kept.size, kept.root.v);
    }
    pl_wr_bytes(&f->others, whole);
    pl_wr_str(&f->others, "\n");
    return PL_OK;
}

static pl_err load(struct following *f, const char *path)
{
    struct pl_wr text PL_CLEANUP(pl_wr_free) = pl_wr_heap(STATE_MAX);
    pl_err e = path ? pl_file_read(&text, path, STATE_MAX) : PL_OK;
    if (pl_err_code(e) == PL_E_FILE_MISSING)
        return PL_OK;
    PL_TRY(e);
    struct pl_span rest = pl_wr_span(&text);
    while (rest.n) {
        const uint8_t *end = memchr(rest.p, '\n', rest.n);
        PL_REQUIRE(end, AUDIT_STATE);
        size_t n = (size_t)(end - rest.p);
        PL_TRY(load_line(f, pl_span(rest.p, n)));
        rest = pl_span_sub(rest, n + 1, rest.n - n - 1);
    }
    return PL_OK;
}

/* After the lines have left: what was not noted is told again, nothing is left out. */
static pl_err save(const struct following *f, const char *path)
{
    struct pl_wr w PL_CLEANUP(pl_wr_free) = pl_wr_heap(STATE_MAX);
    PL_TRY(tool_out_end());
    pl_wr_bytes(&w, pl_wr_span(&f->others));
    for (size_t i = 0; i < f->k.info->vaults; i++) {
        const struct audit_vault *v = &f->k.vault[i];
        char line[256], root[2 * PL_SHA256_BYTES + 1];
        const struct pl_audit_position *at = pl_audit_tell(f->k.reader, i);
        pl_hex(root, PL_ARR(at->root));
        snprintf(line, sizeof(line), "%s %s %" PRIu64 " %" PRIu64 " %s\n", v->id, v->handle,
                 at->next, at->size, root);
        pl_wr_str(&w, line);
    }
    PL_TRY(pl_wr_end(&w));
    return path ? pl_file_write(path, pl_wr_span(&w), 0600, PL_FILE_REPLACE) : PL_OK;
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
    put(&j, "approvers", m->approvers != NULL, m->approvers);
    put(&j, "ceremony", m->ceremony != NULL, m->ceremony);
    put(&j, "counter_back", m->counter_back != NULL, m->counter_back);
    put_time(&j, "earliest", m->earliest_s != 0, m->earliest_s);
    put(&j, "error", m->error != NULL, m->error);
    pl_jw_key(&j, "index");
    audit_put_count(&j, m->index);
    put(&j, "kind", true, m->kind);
    put_time(&j, "latest", m->latest_s != 0, m->latest_s);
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
    f.k.options = PL_AUDIT_OPTIONS(.proved_only = true, .patience_s = TURN_S);
    f.others = pl_wr_heap(STATE_MAX);
    int code = audit_key_open(&f.k, t);
    if (code < 0) {
        pl_err e = follow(&f, t);
        const char *what =
            pl_err_code(e) == PL_E_AUDIT_STATE ? tool_text(t, "state") : tool_text(t, "descriptor");
        code = tool_job_done(t, &f.k.s.j, what, e);
    }
    pl_wr_free(&f.others);
    audit_key_close(&f.k);
    return code;
}
