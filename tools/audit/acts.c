#include "tools/audit/acts.h"
#include "tools/audit.h"
#include "tools/audit_key.h"

#include <stdlib.h>
#include <string.h>

enum {
    APART_S = 120, /* the vaults' clocks may differ by this much */
    NEAR_S = 5,    /* but an act that is this near is preferred */
    HOLD_S = 180,  /* a vault that gives no receipts delays the others' entries this long */
    LINE_BYTES = 64 << 10,
    COLUMNS = 8,
};

#define ORDER(a, b) (((a) > (b)) - ((a) < (b)))

/* ---- The list -------------------------------------------------------------------------------- */

void audit_put_text(struct pl_jw *j, const char *name, const char *text)
{
    if (!text)
        return;
    pl_jw_put_text(j, name, text);
}

static pl_err write_common(struct pl_wr *w, const struct pl_audit_entry *m, const char *key)
{
    struct pl_jw j = pl_jw(w);
    pl_jw_open(&j, '{');
    audit_put_text(&j, "approved_by", m->approved_by);
    audit_put_text(&j, "approvers", m->approvers);
    audit_put_text(&j, "build", m->build);
    audit_put_text(&j, "ceremony", m->ceremony);
    audit_put_text(&j, "counter_back", m->counter_back);
    audit_put_text(&j, "error", m->error);
    if (m->former)
        pl_jw_put_bool(&j, "former", true);
    audit_put_text(&j, "key", m->of_vault || m->record ? NULL : key);
    audit_put_text(&j, "kind", m->kind);
    audit_put_text(&j, "member", m->member);
    audit_put_text(&j, "op", m->op);
    audit_put_text(&j, "operation", m->operation);
    audit_put_text(&j, "principals", m->principals);
    audit_put_text(&j, "reason", m->reason);
    audit_put_text(&j, "record", m->record);
    audit_put_text(&j, "rule", m->rule);
    audit_put_text(&j, "source", m->source);
    audit_put_text(&j, "step", m->step);
    audit_put_text(&j, "text", m->record ? m->summary : m->text);
    if (m->times)
        pl_jw_put_u64(&j, "times", m->times);
    pl_jw_close(&j, '}');
    return pl_wr_end(w);
}

static pl_err append(struct audit_events *all, const struct audit_event *event)
{
    struct audit_event *more = audit_grow(all->event, all->n, sizeof(*more));
    PL_REQUIRE(more, NO_MEMORY);
    all->event = more;
    more[all->n] = *event;
    more[all->n].serial = all->n;
    all->n++;
    return PL_OK;
}

pl_err audit_events_add(struct audit_events *all, const struct pl_audit_entry *entry,
                        const char *key, const struct pl_descriptor_info *info)
{
    struct pl_wr w PL_CLEANUP(pl_wr_free) = pl_wr_heap(LINE_BYTES);
    const bool is_use = strcmp(entry->kind, "USE") == 0 || strcmp(entry->kind, "EXPORT") == 0;
    PL_TRY(write_common(&w, entry, key));
    PL_TRY(append(all, &(struct audit_event){.vault = entry->vault,
                                             .index = entry->index,
                                             .when_s = entry->when_s,
                                             .proved = entry->receipt != NULL,
                                             .of_vault = entry->of_vault,
                                             .alone = is_use && info->k == 1}));
    struct audit_event *event = &all->event[all->n - 1];
    memcpy(event->vault_id, info->vault[entry->vault].place.vault_id, PL_ID_BYTES);
    event->json = strndup((const char *)w.p, w.n);
    event->caller = entry->caller ? strdup(entry->caller) : NULL;
    PL_REQUIRE(event->json && !event->caller == !entry->caller, NO_MEMORY);
    return PL_OK;
}

pl_err audit_events_move(struct audit_events *to, struct audit_events *from)
{
    pl_err e = PL_OK;
    size_t kept = 0;
    for (size_t i = 0; i < from->n; i++)
        if (from->event[i].held || e != PL_OK || (e = append(to, &from->event[i])) != PL_OK)
            from->event[kept++] = from->event[i];
    from->n = kept;
    return e;
}

static int by_content(const void *a, const void *b)
{
    const struct audit_event *x = a, *y = b;
    int order = strcmp(x->json, y->json);
    order = order ? order : memcmp(x->vault_id, y->vault_id, PL_ID_BYTES);
    return order ? order : ORDER(x->index, y->index);
}

/* An entry about a whole vault is read once for each of its keys, and an archive repeats the
 * live log. */
static void drop_duplicates(struct audit_events *all)
{
    size_t kept = 1;
    for (size_t i = 1; i < all->n; i++) {
        struct audit_event *event = &all->event[i];
        if (by_content(event, &all->event[kept - 1]) != 0) {
            all->event[kept++] = *event;
            continue;
        }
        free(event->json);
        free(event->caller);
    }
    all->n = kept;
}

static int by_entry(const void *a, const void *b)
{
    const struct audit_event *x = a, *y = b;
    const int order = memcmp(x->vault_id, y->vault_id, PL_ID_BYTES);
    return order ? order : ORDER(x->index, y->index);
}

pl_err audit_events_move_new(struct audit_events *to, struct audit_events *from)
{
    if (from->n == 0)
        return PL_OK;
    qsort(from->event, from->n, sizeof(*from->event), by_entry);
    drop_duplicates(from);
    for (size_t i = 0; i < to->n; i++) {
        struct audit_event *same =
            bsearch(&to->event[i], from->event, from->n, sizeof(*same), by_entry);
        if (same)
            same->held = true;
    }
    return audit_events_move(to, from);
}

void audit_events_free(struct audit_events *all)
{
    for (size_t i = 0; i < all->n; i++) {
        free(all->event[i].json);
        free(all->event[i].caller);
    }
    free(all->event);
    *all = (struct audit_events){0};
}

/* ---- Merging --------------------------------------------------------------------------------- */

static int by_act(const void *a, const void *b)
{
    const struct audit_event *x = a, *y = b;
    if (x->act_s != y->act_s)
        return ORDER(x->act_s, y->act_s);
    return x->act != y->act ? ORDER(x->act, y->act) : ORDER(x->serial, y->serial);
}

/* Equal events of one vault that have no act yet, in the order of its log. */
struct queue {
    struct audit_event *next, *end;
};

/* A vault may have missed a request, and logged only its repetition. */
static bool joins(const struct audit_event *event, const struct queue *oldest)
{
    const struct audit_event *first = oldest->next;
    const int64_t gap_s = event->when_s - first->when_s;
    if (first->alone || gap_s > APART_S)
        return false;
    return gap_s <= NEAR_S || first + 1 == oldest->end ||
           llabs(event->when_s - first[1].when_s) >= gap_s;
}

/* Makes an act of the oldest event that has none. False if there is no such event. */
static bool form_act(struct queue *queue, size_t n)
{
    struct audit_event *part[PL_VAULTS_MAX];
    struct queue *oldest = NULL;
    size_t parts = 0, act = SIZE_MAX;
    for (struct queue *q = queue; q < queue + n; q++)
        if (q->next < q->end && (!oldest || q->next->when_s < oldest->next->when_s))
            oldest = q;
    if (!oldest)
        return false;
    for (struct queue *q = queue; q < queue + n; q++)
        if (q != oldest && q->next < q->end && joins(q->next, oldest))
            part[parts++] = q->next++;
    part[parts++] = oldest->next++;
    for (size_t i = 0; i < parts; i++)
        act = part[i]->serial < act ? part[i]->serial : act;
    for (size_t i = 0; i < parts; i++) {
        part[i]->act = act;
        part[i]->act_s = part[parts - 1]->when_s;
    }
    return true;
}

void audit_events_merge(struct audit_events *all)
{
    if (all->n == 0)
        return;
    qsort(all->event, all->n, sizeof(*all->event), by_content);
    drop_duplicates(all);
    for (struct audit_event *at = all->event, *end = at + all->n; at < end;) {
        struct queue queue[PL_VAULTS_MAX] = {{at, at}};
        size_t n = 1;
        for (; at < end && strcmp(at->json, queue->next->json) == 0; queue[n - 1].end = ++at) {
            if (memcmp(at->vault_id, queue[n - 1].next->vault_id, PL_ID_BYTES) == 0)
                continue;
            if (n == PL_VAULTS_MAX)
                break;
            queue[n++].next = at;
        }
        while (form_act(queue, n))
            continue;
    }
    qsort(all->event, all->n, sizeof(*all->event), by_act);
}

static size_t act_length(const struct audit_events *all, size_t first)
{
    size_t n = 1;
    while (first + n < all->n && all->event[first + n].act == all->event[first].act)
        n++;
    return n;
}

/* cut[v] is the first held index of vault v. Returns whether one was lowered. */
static bool hold_act(uint64_t *cut, struct audit_event *event, size_t n, int64_t now_s)
{
    bool waits = false, lowered = false;
    for (struct audit_event *e = event; e < event + n; e++) {
        e->held = !e->proved || e->index >= cut[e->vault];
        waits |= e->held;
    }
    for (struct audit_event *e = event; e < event + n; e++) {
        e->held |= waits && llabs(now_s - e->when_s) < HOLD_S;
        if (e->held && e->index < cut[e->vault]) {
            cut[e->vault] = e->index;
            lowered = true;
        }
    }
    return lowered;
}

void audit_events_hold(struct audit_events *all, int64_t now_s)
{
    uint64_t cut[PL_VAULTS_MAX];
    memset(cut, 0xff, sizeof(cut));
    for (bool lowered = true; lowered;) {
        lowered = false;
        for (size_t i = 0; i < all->n; i += act_length(all, i))
            lowered |= hold_act(cut, &all->event[i], act_length(all, i), now_s);
    }
}

/* ---- Printing -------------------------------------------------------------------------------- */

static const char *member_of(char out[static AUDIT_WORDS], const struct audit_event *event,
                             const char *name)
{
    struct pl_json j;
    pl_json_init(&j, pl_json_member(pl_span_str(event->json), name));
    return pl_json_str(&j, out, AUDIT_WORDS, 1, NULL) ? out : "";
}

/* `secret` is NULL unless the act has changed a KV secret whose path is known. */
static pl_err print_line(const struct tool *t, const struct audit_event *event, size_t n,
                         const struct audit_path *secret)
{
    struct pl_wr w PL_CLEANUP(pl_wr_free) = pl_wr_heap(LINE_BYTES);
    struct pl_jw j = pl_jw(&w);
    pl_jw_open(&j, '{');
    if (secret && secret->part)
        pl_jw_put_bool(&j, "part", true);
    audit_put_text(&j, "path", secret ? secret->path : NULL);
    if (event->act_s)
        pl_jw_put_time(&j, "time", event->act_s);
    pl_jw_put_open(&j, "vaults", '[');
    for (const struct audit_event *e = event; e < event + n; e++) {
        pl_jw_open(&j, '{');
        audit_put_text(&j, "caller", e->caller);
        pl_jw_key(&j, "index");
        audit_put_count(&j, e->index);
        pl_jw_put_bool(&j, "proved", e->proved);
        pl_jw_put_hex(&j, "vault_id", PL_ARR(e->vault_id));
        pl_jw_close(&j, '}');
    }
    pl_jw_close(&j, ']');
    pl_wr_str(&w, ",");
    pl_wr_str(&w, event->json + 1); /* its members, and the end of the object */
    PL_TRY(pl_wr_end(&w));
    return tool_json(t, pl_wr_span(&w));
}

static void put_subject(struct tool_table *table, const struct audit_event *event,
                        const struct audit_path *secret)
{
    char text[AUDIT_WORDS];
    if (secret)
        tool_cell(table, secret->path);
    else if (*member_of(text, event, "record"))
        tool_cellf(table, "(record %.16s)", text);
    else
        tool_cell(table, event->of_vault ? "(all)" : member_of(text, event, "key"));
}

static void put_caller(struct tool_table *table, const struct audit_event *event)
{
    char text[AUDIT_WORDS], list[AUDIT_WORDS];
    const char *principals = member_of(list, event, "principals");
    const char *workload = strstr(principals, ",for/"); /* on whose behalf an agent asked */
    const bool former = pl_json_member(pl_span_str(event->json), "former").n > 0;
    if (*member_of(text, event, "member")) {
        tool_cellf(table, "%s%s%s", text, former ? " (former)" : "", workload ? workload : "");
        return;
    }
    if (*member_of(text, event, "build"))
        tool_cellf(table, "%s%s(build %s)", principals, *principals ? " " : "", text);
    else if (event->caller)
        tool_cellf(table, "%s%s(key %.8s)", principals, *principals ? " " : "", event->caller);
    else
        tool_cell(table, principals);
}

static void put_row(struct tool_table *table, const struct audit_event *event, size_t n,
                    const struct audit_path *secret)
{
    char text[AUDIT_WORDS], when[PL_TIME_LEN + 1] = "", vaults[9 * PL_VAULTS_MAX] = "";
    bool proved = true;
    for (size_t i = 0; i < n; i++) {
        pl_hex(vaults + 9 * i, pl_span(event[i].vault_id, 4));
        vaults[9 * i + 8] = i + 1 < n ? ',' : '\0';
        proved &= event[i].proved;
    }
    if (event->act_s)
        pl_time_format(when, event->act_s);
    tool_cell(table, when);
    put_subject(table, event, secret);
    put_caller(table, event);
    tool_cell(table,
              member_of(text, event,
                        *member_of(text, event, "approved_by") ? "approved_by" : "approvers"));
    if (secret && secret->part)
        tool_cellf(table, "a part of %s", member_of(text, event, "text"));
    else
        tool_cell(table, member_of(text, event, "text"));
    tool_cell(table, vaults);
    tool_cell(table, proved ? "yes" : "not yet");
    tool_cell(table, member_of(text, event, "reason"));
}

pl_err audit_events_print(struct audit_events *all, const struct audit_paths *paths,
                          const struct tool *t, bool json)
{
    static const char *const heads[COLUMNS] = {"WHEN", "KEY",    "BY",     "APPROVED BY",
                                               "WHAT", "VAULTS", "PROVED", "REASON"};
    struct tool_table table = tool_table(COLUMNS, heads);
    pl_err e = PL_OK;
    audit_events_merge(all);
    for (size_t i = 0, n; e == PL_OK && i < all->n; i += n) {
        char record[AUDIT_WORDS];
        const struct audit_path *secret =
            audit_paths_find(paths, member_of(record, &all->event[i], "record"));
        n = act_length(all, i);
        if (!json)
            put_row(&table, &all->event[i], n, secret);
        e = json ? print_line(t, &all->event[i], n, secret) : tool_table_flow(t, &table);
    }
    if (e == PL_OK && !json)
        e = tool_table_print(t, &table);
    pl_wr_free(&table.cells);
    audit_events_free(all);
    return e;
}
