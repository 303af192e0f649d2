/* pleiad audit compare: the logs of a key's vaults as one history. What the same principals did
 * within two minutes of each other is one act, told with where it happened. Two kinds of it are
 * odd:
 *   - a change that some vault has not, and does not have later either;
 *   - shares that were released by fewer vaults than a recovery needs: somebody asked who got no
 * key. */
#include "tools/audit.h"
#include "tools/audit_key.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

enum { COLUMNS = 5, APART_S = 120, NAMES_MAX = 4096, EVENTS_MAX = 1 << 24, JSON_MAX = 64 << 20 };

/* How an act is judged. */
enum weight { WEIGHT_LOOK, WEIGHT_CHANGE, WEIGHT_RELEASE };

struct name { /* of an act: what, and by whom */
    char what[AUDIT_WORDS], by[513];
    enum weight weight;
    bool stops;                        /* it is a freeze or a deletion */
    uint32_t rotations[PL_VAULTS_MAX]; /* its events at each vault, if it is a rotation */
    size_t last[PL_VAULTS_MAX]; /* where its last event of each vault stands, counted from 1 */
};

struct event {
    int64_t when;
    uint32_t name;
    uint32_t vault;
};

struct act {
    const struct event *first;
    size_t n;
    uint32_t at[PL_VAULTS_MAX]; /* how often at each vault */
};

struct history {
    struct tool *t;
    const struct audit_key *k;
    struct name *name;
    struct event *event;
    size_t names, events, odd;
    struct { /* what a vault brought: one that makes things up leaves room for the others */
        size_t names, events;
        int64_t received_s; /* when it got its copy from another vault; 0: it had it first */
    } part[PL_VAULTS_MAX];
    struct tool_table table;
    struct pl_wr json;
    struct pl_jw j;
};

/* ---- gathering ------------------------------------------------------------------------------- */

static enum weight weight_of(const struct pl_audit_entry *m)
{
    static const char *const looks[] = {"DESCRIBE", "LIST",  "READ_POLICY", "REFUSED",  "REFUSALS",
                                        "FAILED",   "LAPSE", "USE",         "TRANSFER", "RECEIVED"};
    if (strcmp(m->kind, "EXPORT") == 0)
        return WEIGHT_RELEASE;
    if (m->step) /* the steps before it differ with a vault's role, and may be abandoned */
        return strcmp(m->step, "commit") == 0 ? WEIGHT_CHANGE : WEIGHT_LOOK;
    for (size_t i = 0; i < sizeof(looks) / sizeof(looks[0]); i++)
        if (strcmp(m->kind, looks[i]) == 0)
            return WEIGHT_LOOK;
    return WEIGHT_CHANGE;
}

/* How often strangers were refused, and from where, would be a name each time. */
static pl_err name_of(struct history *h, const struct pl_audit_entry *m, struct event *e)
{
    struct name n = {.weight = weight_of(m),
                     .stops = strcmp(m->kind, "FREEZE") == 0 || strcmp(m->kind, "DELETE") == 0};
    snprintf(n.what, sizeof(n.what), "%s", m->summary);
    snprintf(n.by, sizeof(n.by), "%s", m->principals ? m->principals : "");
    for (e->name = 0; e->name < h->names; e->name++)
        if (strcmp(h->name[e->name].what, n.what) == 0 && strcmp(h->name[e->name].by, n.by) == 0)
            return PL_OK;
    PL_REQUIRE(h->part[e->vault].names++ < NAMES_MAX, AUDIT_LONG);
    struct name *more = audit_grow(h->name, h->names, sizeof(*more));
    PL_REQUIRE(more, NO_MEMORY);
    h->name = more;
    h->name[h->names++] = n;
    return PL_OK;
}

static pl_err take(void *ctx, const struct pl_audit_entry *m)
{
    struct history *h = ctx;
    struct event e = {.when = m->when_s, .vault = (uint32_t)m->vault};
    if (strcmp(m->kind, "RECEIVED") == 0 && h->part[e.vault].events == 0)
        h->part[e.vault].received_s = m->when_s;
    if (strcmp(m->kind, "AUDIT") == 0 || m->record ||
        strcmp(m->op, "none") == 0) /* vaults may differ in these */
        return PL_OK;
    PL_TRY(name_of(h, m, &e));
    h->name[e.name].rotations[e.vault] += strcmp(m->kind, "ROTATE") == 0 && !m->step;
    PL_REQUIRE(h->part[e.vault].events++ < EVENTS_MAX, AUDIT_LONG);
    struct event *more = audit_grow(h->event, h->events, sizeof(*more));
    PL_REQUIRE(more, NO_MEMORY);
    h->event = more;
    h->event[h->events++] = e;
    return PL_OK;
}

/* ---- judging --------------------------------------------------------------------------------- */

static int by_name(const void *a, const void *b)
{
    const struct event *x = a, *y = b;
    if (x->name != y->name)
        return x->name < y->name ? -1 : 1;
    return (x->when > y->when) - (x->when < y->when);
}

static int by_time(const void *a, const void *b)
{
    const struct event *const *x = a, *const *y = b;
    return ((*x)->when > (*y)->when) - ((*x)->when < (*y)->when);
}

/* Did this vault do it later? Events of one name stand in order. */
static bool later(const struct history *h, const struct act *a, size_t vault)
{
    return h->event + h->name[a->first->name].last[vault] > a->first + a->n;
}

/* Any administrator's repair can give a vault the freeze or deletion that it has missed. */
static bool has_stopped_since(const struct history *h, const struct act *a, size_t vault)
{
    const struct name *missed = &h->name[a->first->name];
    for (const struct name *n = h->name; missed->stops && n < h->name + h->names; n++)
        if (n->last[vault] && strcmp(n->what, missed->what) == 0 &&
            h->event[n->last[vault] - 1].when >= a->first->when)
            return true;
    return false;
}

/* A vault that has missed a rotation gets that version from whoever notices it first. */
static bool has_caught_up(const struct history *h, const struct act *a, size_t vault)
{
    uint64_t here = 0, there = 0;
    for (const struct name *n = h->name; n < h->name + h->names; n++)
        if (strcmp(n->what, h->name[a->first->name].what) == 0) {
            here += n->rotations[vault];
            there += n->rotations[a->first->vault];
        }
    return there && here >= there;
}

/* Whether the act only gave some vaults the freeze or deletion that another vault already had. */
static bool is_catching_up(const struct history *h, const struct act *a, size_t vault)
{
    const struct name *own = &h->name[a->first->name];
    const struct event *newest = NULL; /* the vault's last change before the act */
    for (const struct event *e = h->event; own->stops && e < h->event + h->events; e++)
        if (e->vault == vault && h->name[e->name].weight == WEIGHT_CHANGE &&
            e->when <= a->first->when &&
            (!newest || e->when > newest->when ||
             (e->when == newest->when && strcmp(h->name[e->name].what, own->what) == 0)))
            newest = e;
    return newest && strcmp(h->name[newest->name].what, own->what) == 0;
}

static bool answered(const struct history *h, size_t vault)
{
    pl_err why = h->k->s.j.report.vault[vault].why;
    return !why || why == PL_OK;
}

/* Would it tell of this act? */
static bool knows(const struct history *h, const struct act *a, size_t vault)
{
    return answered(h, vault) && a->first->when > h->part[vault].received_s &&
           a->first->when >= pl_audit_tell(h->k->reader, vault)->archived_s;
}

/* Can these releases be recoveries, each of k vaults? A vault that is silent now may have been part
 * of all of them. */
static bool releases_pair(const struct history *h, const struct act *a)
{
    uint64_t sum = 0, most = 0;
    for (size_t i = 0; i < h->k->info->vaults; i++)
        most = a->at[i] > most ? a->at[i] : most;
    for (size_t i = 0; i < h->k->info->vaults; i++)
        sum += knows(h, a, i) ? a->at[i] : most;
    return sum >= most * h->k->info->k;
}

/* Is this vault the odd one of an act? */
static bool is_odd(const struct history *h, const struct act *a, size_t vault)
{
    switch (h->name[a->first->name].weight) {
    case WEIGHT_CHANGE:
        return !a->at[vault] && knows(h, a, vault) && !later(h, a, vault) &&
               !has_caught_up(h, a, vault) && !has_stopped_since(h, a, vault) &&
               !is_catching_up(h, a, vault);
    case WEIGHT_RELEASE:
        return a->at[vault] && !releases_pair(h, a);
    case WEIGHT_LOOK:
        break;
    }
    return false;
}

/* ---- telling --------------------------------------------------------------------------------- */

static void where(const struct history *h, const struct act *a, struct pl_wr *w)
{
    size_t at = 0, n = h->k->info->vaults;
    for (size_t i = 0; i < n; i++)
        at += a->at[i] > 0;
    pl_wr_decimal(w, at);
    pl_wr_str(w, " of ");
    pl_wr_decimal(w, n);
    for (size_t i = 0; at < n && i < n; i++)
        if (a->at[i]) {
            pl_wr_str(w, " ");
            pl_wr_bytes(w, pl_span(h->k->vault[i].id, 8));
        }
}

static void odd(const struct history *h, const struct act *a, struct pl_wr *w)
{
    for (size_t i = 0; i < h->k->info->vaults; i++) {
        if (!is_odd(h, a, i))
            continue;
        if (a->at[i]) {
            pl_wr_str(w, "too few for a key");
            return;
        }
        pl_wr_str(w, w->n ? " " : "not at ");
        pl_wr_bytes(w, pl_span(h->k->vault[i].id, 8));
    }
}

static void show(struct history *h, const struct act *a, struct pl_span at, struct pl_span wrong)
{
    const struct name *n = &h->name[a->first->name];
    char when[PL_TIME_LEN + 1] = "";
    if (a->first->when)
        pl_time_format(when, a->first->when);
    tool_cell(&h->table, when);
    tool_cell(&h->table, n->what);
    tool_cell(&h->table, n->by);
    tool_cellf(&h->table, "%.*s", (int)at.n, (const char *)at.p);
    tool_cellf(&h->table, "%.*s", (int)wrong.n, (const char *)wrong.p);
}

static void put(struct history *h, const struct act *a, struct pl_span wrong)
{
    const struct name *n = &h->name[a->first->name];
    struct pl_jw *j = &h->j;
    pl_jw_open(j, '{');
    pl_jw_key(j, "at");
    pl_jw_open(j, '{');
    for (size_t i = 0; i < h->k->info->vaults; i++) {
        pl_jw_key(j, h->k->vault[i].id);
        pl_jw_u64(j, a->at[i]);
    }
    pl_jw_close(j, '}');
    pl_jw_key(j, "by");
    pl_jw_text(j, n->by);
    if (wrong.n) {
        pl_jw_key(j, "odd");
        pl_jw_str(j, wrong);
    }
    pl_jw_key(j, "what");
    pl_jw_text(j, n->what);
    pl_jw_key(j, "when");
    pl_jw_time(j, a->first->when);
    pl_jw_close(j, '}');
}

static pl_err tell(struct history *h, const struct act *a)
{
    uint8_t mem[2][1024];
    struct pl_wr at = pl_wr_fixed(mem[0], sizeof(mem[0])),
                 wrong = pl_wr_fixed(mem[1], sizeof(mem[1]));
    where(h, a, &at);
    odd(h, a, &wrong);
    h->odd += wrong.n > 0;
    if (h->t->json)
        put(h, a, pl_wr_span(&wrong));
    else
        show(h, a, pl_wr_span(&at), pl_wr_span(&wrong));
    return h->t->json ? tool_json_flow(&h->json) : tool_table_flow(h->t, &h->table);
}

/* One name, no longer pause than APART_S. */
static bool begins(const struct history *h, const struct event *e)
{
    return e == h->event || e->name != e[-1].name || e->when - e[-1].when > APART_S;
}

static struct act act_from(const struct history *h, const struct event *first)
{
    struct act a = {.first = first};
    const struct event *end = h->event + h->events, *e = first;
    do {
        a.n++;
        a.at[e->vault]++;
    } while (++e < end && !begins(h, e));
    return a;
}

/* The first event of each act, in the order of time; in the order of names before. */
static size_t order(struct history *h, const struct event **first)
{
    size_t n = 0;
    if (h->events)
        qsort(h->event, h->events, sizeof(*h->event), by_name);
    for (size_t i = 0; i < h->events; i++) {
        const struct event *e = &h->event[i];
        h->name[e->name].last[e->vault] = i + 1;
        if (begins(h, e))
            first[n++] = e;
    }
    qsort(first, n, sizeof(*first), by_time);
    return n;
}

static pl_err judge(struct history *h)
{
    const struct event **first = calloc(h->events + 1, sizeof(*first));
    PL_REQUIRE(first, NO_MEMORY);
    size_t n = order(h, first);
    pl_err e = PL_OK;
    h->j = pl_jw(&h->json);
    pl_jw_open(&h->j, '[');
    for (size_t i = 0; e == PL_OK && i < n; i++) {
        const struct act a = act_from(h, first[i]);
        e = tell(h, &a);
    }
    free(first);
    PL_TRY(e);
    pl_jw_close(&h->j, ']');
    PL_TRY(pl_wr_end(&h->json));
    return h->t->json ? tool_json(h->t, pl_wr_span(&h->json)) : tool_table_print(h->t, &h->table);
}

static pl_err compare(struct history *h, struct audit_key *k)
{
    pl_err all = audit_key_read_all(k, take, h);
    PL_TRY(judge(h));
    if (h->odd)
        tool_note(h->t,
                  "if a vault was down during a change, run `pleiad repair --all` and compare "
                  "again; otherwise that vault may be faulty");
    PL_REQUIRE(h->odd == 0, AUDIT_DIFFER);
    return all;
}

int audit_compare(struct tool *t)
{
    static const char *const heads[COLUMNS] = {"WHEN", "WHAT", "BY", "WHERE", "ODD"};
    static struct audit_key k;
    k.reads_all = true;
    int code = audit_key_open(&k, t);
    if (code < 0) {
        struct history h = {
            .t = t, .k = &k, .table = tool_table(COLUMNS, heads), .json = pl_wr_heap(JSON_MAX)};
        code = tool_job_done(t, &k.s.j, tool_text(t, "descriptor"), compare(&h, &k));
        pl_wr_free(&h.table.cells);
        pl_wr_free(&h.json);
        free(h.event);
        free(h.name);
    }
    audit_key_close(&k);
    return code;
}
