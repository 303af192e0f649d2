/* Whether a key was restricted after a request was made that would undo that. If the request names
 * the restrictions of its copies, those decide, and the key's log only says what has happened.
 * Otherwise the log decides, and a policy that keeps it from the caller leaves the question to the
 * signers. */
#include "client/admin/overtaken.h"
#include "client/approvals/approval.h"
#include "client/vault_list/team.h"
#include "private/changes.h"
#include "policy/change.h"
#include "private/cleanup.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

enum { FIRST_WINDOW = 256 }; /* entries of a vault's log */

struct search {
    bool of_versions; /* the request sets a minimum version */
    int64_t after_s;  /* 0: every entry that is read is later than the request */
    uint64_t vaults;  /* that show a restriction */
    char text[128];
};

static const char *restriction_in(const struct search *s, const struct pl_audit_entry *entry)
{
    const enum pl_op op =
        entry->op && !entry->error ? pl_op_of(pl_span_str(entry->op)) : PL_OP_NONE;
    if (op == PL_OP_FREEZE || op == PL_OP_DELETE)
        return op == PL_OP_FREEZE ? "was frozen" : "was deleted";
    if (op == PL_OP_UPDATE_POLICY || op == PL_OP_RETIRE)
        return "was given another policy";
    /* A rotation that adds no version sets the minimum version. */
    const bool adds = pl_json_member(pl_span_of(entry->json), "version").n > 0;
    return s->of_versions && op == PL_OP_ROTATE && !adds ? "was given another minimum version"
                                                         : NULL;
}

/* The vault's own clock is the middle of the entry's interval. */
static int64_t date_of(const struct pl_audit_entry *entry)
{
    return entry->when_s ? entry->when_s : entry->earliest_s;
}

static bool note_restriction(void *arg, const struct pl_audit_entry *entry)
{
    struct search *s = arg;
    const char *restriction = restriction_in(s, entry);
    if (!restriction || (s->after_s && date_of(entry) <= s->after_s))
        return true;
    s->vaults |= UINT64_C(1) << entry->vault;
    (void)snprintf(s->text, sizeof(s->text), "%s%s%.32s", restriction, entry->member ? " by " : "",
                   entry->member ? entry->member : "");
    return false;
}

static bool note_date(void *out_s, const struct pl_audit_entry *entry)
{
    *(int64_t *)out_s = date_of(entry);
    return false;
}

/* A position in the log from which on it has all the key's entries that are later than `date_s`. */
static uint64_t find_start(struct pl_audit_reader *reader, size_t vault, uint64_t log_size,
                           int64_t date_s)
{
    for (uint64_t window = FIRST_WINDOW; window < log_size; window *= 4) {
        int64_t first_s = INT64_MAX;
        if (pl_audit_seek(reader, vault, log_size - window, 0, NULL) == PL_OK)
            (void)!pl_audit_read(reader, vault, note_date, &first_s);
        if (first_s <= date_s)
            return log_size - window;
    }
    return 0;
}

static bool find_mark(uint64_t *out, struct pl_span marks, const uint8_t *vault_id)
{
    struct pl_json j;
    return pl_json_u53(pl_json_at(&j, marks, pl_hex32(vault_id).text), PL_U53_MAX, out);
}

/* A minimum version undoes nothing at a vault whose own is no higher. */
static pl_err omit_unaffected(struct pl_log_question *q, struct pl_admin *key,
                              const struct pl_approval *request)
{
    const uint32_t wanted = pl_approval_ends_versions_below(request);
    const struct pl_ask ask = {.method = "GET", .rest = ""};
    PL_TRY(pl_admin_begin(key));
    PL_TRY(pl_admin_leave(key, pl_admin_ask(key, &ask, NULL)));
    for (size_t v = 0; v < key->info.vaults; v++) {
        struct pl_json j;
        uint64_t present;
        pl_json_at(&j, pl_span(key->answer[v].body, key->answer[v].n), "min_version");
        if (pl_json_u53(&j, PL_U53_MAX, &present) && (present == 1 || present <= wanted)) {
            q->vaults &= ~(UINT64_C(1) << v);
            q->unrestricted |= UINT64_C(1) << v;
        }
    }
    return PL_OK;
}

/* With `after_s`, the marks are the ends of the logs. */
static pl_err search_logs(struct pl_admin *key, const struct pl_approval *request,
                          struct pl_log_question q, int64_t after_s)
{
    struct pl_audit_reader *reader PL_CLEANUP(pl_audit_cleanup) = NULL;
    struct search s = {.of_versions = pl_approval_sets_min_version(request), .after_s = after_s};
    PL_TRY(s.of_versions ? omit_unaffected(&q, key, request) : PL_OK);
    uint64_t read = q.unrestricted, start;
    PL_TRY(pl_audit_open(&reader, key, NULL));
    for (size_t v = 0; v < key->info.vaults; v++) {
        if (!(q.vaults >> v & 1) || !find_mark(&start, q.marks, key->info.vault[v].place.vault_id))
            continue;
        if (s.after_s)
            start = find_start(reader, v, start, s.after_s);
        PL_TRY(pl_audit_seek(reader, v, start, 0, NULL));
        if (pl_audit_read(reader, v, note_restriction, &s) == PL_OK || s.vaults >> v & 1)
            read |= UINT64_C(1) << v;
    }
    pl_hsm_enter();
    /* One vault may lie, or may only now have been repaired, so it takes half of them. */
    if (s.vaults && 2 * __builtin_popcountll(s.vaults) >= __builtin_popcountll(read))
        return pl_hsm_explain(PL_FAIL(CHANGE_OVERTAKEN), "%s after the request was made", s.text);
    return PL_OK;
}

bool pl_approval_sets_min_version(const struct pl_approval *a)
{
    const struct pl_act *act = &a->content->file.at[0].act;
    return pl_approval_about(a)->targets && act->op == PL_OP_ROTATE && *act->params.summary;
}

pl_err pl_admin_check_since_marks(struct pl_admin *key, const struct pl_approval *request,
                                  struct pl_log_question q)
{
    return search_logs(key, request, q, 0);
}

bool pl_approval_names_restrictions(const struct pl_approval *a)
{
    const struct pl_approval_file *f = &a->content->file;
    for (size_t i = 0; i < f->vaults; i++)
        if (f->at[i].act.restrictions)
            return true;
    return false;
}

/* Sets q->vaults to those of `among` that have counted a further restriction. */
static void compare_restrictions(struct pl_log_question *q, struct pl_admin *key,
                                 const struct pl_approval *request, uint64_t among)
{
    const struct pl_approval_file *f = &request->content->file;
    q->vaults = q->unrestricted = 0;
    (void)!pl_admin_read_policy(key); /* a vault that shows none still refuses by itself */
    for (size_t v = 0; v < key->update.vaults; v++)
        for (size_t i = 0; i < f->vaults; i++) {
            const struct pl_update_seat *now = &key->update.at[v];
            const struct pl_act *named = &f->at[i].act;
            if (!now->restrictions || !named->restrictions ||
                memcmp(now->vault_id, named->vault_id, PL_ID_BYTES) != 0)
                continue;
            if (now->restrictions != named->restrictions && among >> v & 1)
                q->vaults |= UINT64_C(1) << v;
            else
                q->unrestricted |= UINT64_C(1) << v;
        }
    pl_hsm_enter();
}

/* One vault may lie, or may only now have been repaired, so it takes half of them. */
static pl_err check_named(struct pl_admin *key, const struct pl_approval *request,
                          struct pl_log_question q, int64_t after_s)
{
    compare_restrictions(&q, key, request, q.vaults);
    if (q.vaults && pl_approval_sets_min_version(request))
        PL_TRY(omit_unaffected(&q, key, request));
    if (!q.vaults || pl_count_bits(q.vaults) < pl_count_bits(q.unrestricted))
        return PL_OK;
    const pl_err e = search_logs(key, request, q, after_s);
    if (pl_err_code(e) == PL_E_CHANGE_OVERTAKEN)
        return e;
    return pl_hsm_explain(PL_FAIL(CHANGE_OVERTAKEN), "was restricted after the request was made");
}

pl_err pl_admin_check_restrictions(struct pl_admin *key, const struct pl_approval *request,
                                   struct pl_log_question q)
{
    return check_named(key, request, q, 0);
}

pl_err pl_log_marks_write(struct pl_wr *out, struct pl_hsm *hsm)
{
    struct pl_changes *changes PL_CLEANUP(pl_heap_cleanup) = calloc(1, sizeof(*changes));
    struct pl_jw j = pl_jw(out);
    PL_REQUIRE(changes, NO_MEMORY);
    PL_TRY(pl_hsm_changes(changes, hsm));
    pl_jw_open(&j, '{');
    for (size_t i = 0; i < changes->vaults; i++)
        if (changes->vault[i].starts)
            pl_jw_put_u64(&j, pl_hex32(changes->vault[i].vault_id).text, changes->vault[i].changed);
    pl_jw_close(&j, '}');
    return pl_wr_end(out);
}

pl_err pl_overtaken_name_key(pl_err e, const char *key)
{
    char shown[PL_HSM_NAME_MAX + 1];
    if (pl_err_code(e) != PL_E_CHANGE_OVERTAKEN)
        return e;
    return pl_hsm_explain(e, "the key %s %s, so its requester must repeat the command",
                          pl_team_key_name(shown, key), pl_hsm_detail());
}

bool pl_approval_narrows(const struct pl_approval *a)
{
    const struct pl_approval_file *f = &a->content->file;
    if (pl_op_row(f->statement.op)->narrows)
        return true;
    for (size_t i = 0; i < f->vaults; i++)
        if (!f->at[i].next || !pl_policy_change(f->at[i].policy, f->at[i].next, NULL, NULL).narrows)
            return false;
    return true;
}

/* The vaults themselves refuse such a request once the key is frozen or has another policy. */
static bool widens_policy(const struct pl_approval *a)
{
    const enum pl_op op = a->content->file.statement.op;
    return (op == PL_OP_UPDATE_POLICY || op == PL_OP_PROMOTE) && !pl_approval_narrows(a);
}

bool pl_approval_undoes_restriction(const struct pl_approval *a)
{
    const struct pl_approval_file *f = &a->content->file;
    for (size_t i = 0; i < f->vaults; i++)
        if (pl_seat_undoes_restriction(&f->at[i]))
            return true;
    return false;
}

/* The vaults at which the key is not active, or has another policy than the request expects. */
static uint64_t find_refusing(struct pl_admin *key, const struct pl_approval *request)
{
    const struct pl_approval_target *target;
    uint64_t vaults = 0;
    (void)!pl_admin_status(key); /* the report has each vault's result */
    for (size_t v = 0; v < key->report.vaults; v++)
        for (size_t i = 0; (target = pl_approval_target_at(request, i)); i++) {
            const struct pl_report_vault *row = &key->report.vault[v];
            if (!row->why && memcmp(row->vault_id, target->vault_id, PL_ID_BYTES) == 0 &&
                (strcmp(row->state, "active") != 0 ||
                 row->policy_version != target->policy_version))
                vaults |= UINT64_C(1) << v;
        }
    return vaults;
}

/* A file has no marks, so its date stands in for them. Only members learn the logs' sizes. */
static pl_err check_since_date(struct pl_admin *key, struct pl_hsm *hsm,
                               const struct pl_approval *request)
{
    struct pl_wr ends PL_CLEANUP(pl_wr_free) = pl_wr_heap(PL_LOG_MARKS_BYTES);
    const int64_t date_s = pl_approval_about(request)->issued_s;
    const bool is_member = pl_log_marks_write(&ends, hsm) == PL_OK;
    pl_hsm_enter();
    if (pl_approval_names_restrictions(request) && !widens_policy(request)) {
        const struct pl_log_question q = {.vaults = UINT64_MAX, .marks = pl_wr_span(&ends)};
        return pl_overtaken_name_key(check_named(key, request, q, date_s), key->info.name);
    }
    if (!is_member)
        return PL_OK;
    const uint64_t vaults = widens_policy(request) ? find_refusing(key, request) : UINT64_MAX;
    const uint64_t all = UINT64_MAX >> (64 - key->info.vaults);
    const struct pl_log_question q = {vaults, all & ~vaults, pl_wr_span(&ends)};
    return pl_overtaken_name_key(search_logs(key, request, q, date_s), key->info.name);
}

pl_err pl_admin_check_approvals(struct pl_admin *key, struct pl_hsm *hsm,
                                const struct pl_bytes *approval, size_t n)
{
    for (size_t i = 0; key->key.anchor->team && !key->examined && i < n; i++) {
        struct pl_approval *a PL_CLEANUP(pl_approval_cleanup) = NULL;
        /* The call that presents a damaged file says what is wrong with it. */
        if (pl_approval_open(&a, approval[i].p, approval[i].n) == PL_OK &&
            pl_approval_undoes_restriction(a) && !widens_policy(a))
            PL_TRY(check_since_date(key, hsm, a));
    }
    pl_hsm_enter();
    return PL_OK;
}

pl_err pl_approval_check_overtaken(const struct pl_approval *request, struct pl_hsm *hsm)
{
    struct pl_admin *key PL_CLEANUP(pl_admin_cleanup) = NULL;
    const char *name = pl_approval_about(request)->known_key;
    const bool can_ask = hsm->anchor->team && pl_approval_undoes_restriction(request) && *name &&
                         pl_admin_open(&key, hsm, name) == PL_OK;
    pl_hsm_enter();
    return can_ask ? check_since_date(key, hsm, request) : PL_OK;
}
