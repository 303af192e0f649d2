/* Log entries of several vaults, merged into acts. */
#include "private/audit_events.h"
#include "base/base.h"
#include "client/admin/audit.h"
#include "client/vault_list/team.h"

#include <stdlib.h>
#include <string.h>

enum {
    HOLD_S = 180, /* a vault that gives no receipts delays the others' entries this long */
    LINE_BYTES = 64 << 10,
};

#define ORDER(a, b) (((a) > (b)) - ((a) < (b)))

/* ---- The list -------------------------------------------------------------------------------- */

static void put_text(struct pl_jw *j, const char *name, const char *text)
{
    if (text)
        pl_jw_put_text(j, name, text);
}

static pl_err write_common(struct pl_wr *w, const struct pl_audit_entry *m, const char *key)
{
    struct pl_jw j = pl_jw(w);
    pl_jw_open(&j, '{');
    put_text(&j, "approved_by", m->approved_by);
    put_text(&j, "approvers", m->approvers);
    put_text(&j, "build", m->build);
    put_text(&j, "ceremony", m->ceremony);
    put_text(&j, "counter_back", m->counter_back);
    put_text(&j, "error", m->error);
    if (m->former)
        pl_jw_put_bool(&j, "former", true);
    put_text(&j, "key", m->of_vault || m->record ? NULL : key);
    put_text(&j, "kind", m->kind);
    put_text(&j, "member", m->member);
    put_text(&j, "op", m->op);
    put_text(&j, "operation", m->operation);
    put_text(&j, "principals", m->principals);
    put_text(&j, "reason", m->reason);
    put_text(&j, "record", m->record);
    put_text(&j, "rule", m->rule);
    put_text(&j, "source", m->source);
    put_text(&j, "step", m->step);
    put_text(&j, "text", m->record ? m->summary : m->text);
    if (m->times)
        pl_jw_put_u64(&j, "times", m->times);
    pl_jw_close(&j, '}');
    return pl_wr_end(w);
}

static pl_err append(struct pl_audit_events *all, const struct pl_audit_event *event)
{
    struct pl_audit_event *more = pl_array_grow(all->event, all->n, sizeof(*more));
    PL_REQUIRE(more, NO_MEMORY);
    all->event = more;
    more[all->n] = *event;
    more[all->n].serial = all->n;
    all->n++;
    return PL_OK;
}

static void event_free(struct pl_audit_event *event)
{
    free(event->json);
    free(event->caller);
    free(event->transfer);
}

static pl_err keep_transfer(struct pl_audit_event *event, const struct pl_audit_entry *entry)
{
    event->transfer = malloc(PL_ID_BYTES + entry->gone.n);
    PL_REQUIRE(event->transfer, NO_MEMORY);
    event->transfer_ids = 1 + entry->gone.n / PL_ID_BYTES;
    memcpy(event->transfer, entry->target, PL_ID_BYTES);
    if (entry->gone.n)
        memcpy(event->transfer + PL_ID_BYTES, entry->gone.p, entry->gone.n);
    return PL_OK;
}

pl_err pl_audit_events_add(struct pl_audit_events *all, const struct pl_audit_entry *entry,
                           const char *key, const struct pl_descriptor_info *info)
{
    struct pl_wr w PL_CLEANUP(pl_wr_free) = pl_wr_heap(LINE_BYTES);
    const bool is_use = strcmp(entry->kind, "USE") == 0 || strcmp(entry->kind, "EXPORT") == 0;
    PL_TRY(write_common(&w, entry, key));
    PL_TRY(append(all, &(struct pl_audit_event){.vault = entry->vault,
                                                .index = entry->index,
                                                .when_s = entry->when_s,
                                                .proved = entry->receipt != NULL,
                                                .of_vault = entry->of_vault,
                                                .needed = info->k,
                                                .holders = (unsigned)info->vaults,
                                                .alone = is_use && info->k == 1}));
    struct pl_audit_event *event = &all->event[all->n - 1];
    memcpy(event->vault_id, info->vault[entry->vault].place.vault_id, PL_ID_BYTES);
    event->json = strndup((const char *)w.p, w.n);
    event->caller = entry->caller ? strdup(entry->caller) : NULL;
    PL_REQUIRE(event->json && !event->caller == !entry->caller, NO_MEMORY);
    return entry->target ? keep_transfer(event, entry) : PL_OK;
}

pl_err pl_audit_events_move(struct pl_audit_events *to, struct pl_audit_events *from)
{
    pl_err e = PL_OK;
    size_t kept = 0;
    for (size_t i = 0; i < from->n; i++)
        if (from->event[i].held || e != PL_OK || (e = append(to, &from->event[i])) != PL_OK)
            from->event[kept++] = from->event[i];
    from->n = kept;
    return e;
}

static int by_entry(const void *a, const void *b)
{
    const struct pl_audit_event *x = a, *y = b;
    const int order = memcmp(x->vault_id, y->vault_id, PL_ID_BYTES);
    return order ? order : ORDER(x->index, y->index);
}

static int by_content(const void *a, const void *b)
{
    const struct pl_audit_event *x = a, *y = b;
    const int order = strcmp(x->json, y->json);
    return order ? order : by_entry(a, b);
}

/* An entry about a whole vault is read once for each of its keys, and an archive repeats the
 * live log. */
static void drop_duplicates(struct pl_audit_events *all)
{
    size_t kept = 1;
    for (size_t i = 1; i < all->n; i++) {
        struct pl_audit_event *event = &all->event[i];
        if (by_content(event, &all->event[kept - 1]) != 0) {
            all->event[kept++] = *event;
            continue;
        }
        event_free(event);
    }
    all->n = kept;
}

pl_err pl_audit_events_move_new(struct pl_audit_events *to, struct pl_audit_events *from)
{
    if (from->n == 0)
        return PL_OK;
    qsort(from->event, from->n, sizeof(*from->event), by_entry);
    drop_duplicates(from);
    for (size_t i = 0; i < to->n; i++) {
        struct pl_audit_event *same =
            bsearch(&to->event[i], from->event, from->n, sizeof(*same), by_entry);
        if (same)
            same->held = true;
    }
    return pl_audit_events_move(to, from);
}

void pl_audit_events_free(struct pl_audit_events *all)
{
    for (size_t i = 0; i < all->n; i++)
        event_free(&all->event[i]);
    free(all->event);
    *all = (struct pl_audit_events){0};
}

void pl_audit_events_find_departures(struct pl_audit_events *all, const struct pl_admin *admin)
{
    const struct pl_anchor *anchor = admin->key.anchor;
    all->departures = 0;
    for (size_t k = pl_anchor_roster(anchor) ? anchor->list->chain.n : 0; k-- > 1;) {
        const struct pl_api_roster *was = &anchor->list->chain.roster[k - 1]->m;
        const struct pl_roster *is = anchor->list->chain.roster[k];
        for (size_t i = 0; i < was->vaults.n && all->departures < PL_VAULTS_MAX; i++) {
            if (pl_roster_vault(is, was->vaults.v[i].vault_id))
                continue;
            struct pl_audit_departure *d = &all->departure[all->departures++];
            memcpy(d->vault_id, was->vaults.v[i].vault_id, PL_ID_BYTES);
            d->left_s = is->m.date;
        }
    }
}

/* ---- Merging --------------------------------------------------------------------------------- */

static int by_act(const void *a, const void *b)
{
    const struct pl_audit_event *x = a, *y = b;
    if (x->act_s != y->act_s)
        return ORDER(x->act_s, y->act_s);
    return x->act != y->act ? ORDER(x->act, y->act) : ORDER(x->serial, y->serial);
}

/* Equal events of one vault that have no act yet, in the order of its log. */
struct queue {
    struct pl_audit_event *next, *end;
};

/* A vault may have missed a request, and logged only its repetition. */
static bool joins(const struct pl_audit_event *event, const struct queue *oldest)
{
    const struct pl_audit_event *first = oldest->next;
    const int64_t gap_s = event->when_s - first->when_s;
    if (first->alone || gap_s > PL_AUDIT_APART_S)
        return false;
    return gap_s <= PL_AUDIT_NEAR_S || first + 1 == oldest->end ||
           llabs(event->when_s - first[1].when_s) >= gap_s;
}

/* Makes an act of the oldest event that has none. False if there is no such event. */
static bool form_act(struct queue *queue, size_t n)
{
    struct pl_audit_event *part[PL_VAULTS_MAX];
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

void pl_audit_events_merge(struct pl_audit_events *all)
{
    if (all->n == 0)
        return;
    qsort(all->event, all->n, sizeof(*all->event), by_content);
    drop_duplicates(all);
    for (struct pl_audit_event *at = all->event, *end = at + all->n; at < end;) {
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

size_t pl_audit_act_length(const struct pl_audit_events *all, size_t first)
{
    size_t n = 1;
    while (first + n < all->n && all->event[first + n].act == all->event[first].act)
        n++;
    return n;
}

/* cut[v] is the first held index of vault v. Returns whether one was lowered. */
static bool hold_act(uint64_t *cut, struct pl_audit_event *event, size_t n, int64_t now_s)
{
    bool waits = false, lowered = false;
    for (struct pl_audit_event *e = event; e < event + n; e++) {
        e->held = !e->proved || e->index >= cut[e->vault];
        waits |= e->held;
    }
    for (struct pl_audit_event *e = event; e < event + n; e++) {
        e->held |= waits && llabs(now_s - e->when_s) < HOLD_S;
        if (e->held && e->index < cut[e->vault]) {
            cut[e->vault] = e->index;
            lowered = true;
        }
    }
    return lowered;
}

void pl_audit_events_hold(struct pl_audit_events *all, int64_t now_s)
{
    uint64_t cut[PL_VAULTS_MAX];
    memset(cut, 0xff, sizeof(cut));
    for (bool lowered = true; lowered;) {
        lowered = false;
        for (size_t i = 0; i < all->n; i += pl_audit_act_length(all, i))
            lowered |= hold_act(cut, &all->event[i], pl_audit_act_length(all, i), now_s);
    }
}

const char *pl_audit_field(char out[static PL_AUDIT_FIELD_SIZE], const struct pl_audit_event *event,
                           const char *name)
{
    struct pl_json j;
    pl_json_at(&j, pl_span_str(event->json), name);
    return pl_json_str(&j, out, PL_AUDIT_FIELD_SIZE, 1, NULL) ? out : "";
}

bool pl_audit_is_of_team(const char *kind)
{
    return strcmp(kind, "ROSTER") == 0 || strcmp(kind, "HOLD") == 0;
}
