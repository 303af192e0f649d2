/* pleiad policy simulate --key: the requests that the logs of a key hold, put to another policy. */
#include "api/api.h"
#include "private/mounts.h"
#include "private/team_state.h"
#include "tools/audit_key.h"
#include "tools/policy_set.h"
#include "tools/policy_simulate.h"
#include "tools/policy_vaults.h"

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <time.h>

enum {
    NAMES = 15,
    APPROVERS = 16,
    COLUMNS = 7,
    GROUPS_MAX = 4096,
    SCRATCH = 64 << 10,
    DAY_S = 86400
};

/* Requests of one kind whose answer would be another. */
struct group {
    char op[32], by[513], approvers[513];
    bool allowed; /* under the new policy */
    uint64_t times;
    int64_t first, last;
};

struct asking {
    struct tool *t;
    const struct audit_key *k;
    struct pl_crypto *c;
    struct pl_policy *p;
    const struct pl_roster *roster;
    enum pl_key_type type;
    uint64_t skipped; /* the set of logged operations that cannot be decided again */
    int64_t since;
    void *mem;
    struct group *group;
    size_t groups, part[PL_VAULTS_MAX]; /* what a vault brought: it leaves room for the others */
    uint64_t asked, undecided;
    int code; /* of a question that could not be put; -1 */
};

/* ---- a request ------------------------------------------------------------------------------- */

/* Those principals of a list that the new policy has too. */
static size_t names_of(const struct asking *a, char *list, struct pl_span *out, size_t max,
                       bool with_teams)
{
    size_t n = 0;
    char *rest = NULL;
    for (char *name = strtok_r(list, ", ", &rest); name && n < max;
         name = strtok_r(NULL, ", ", &rest)) {
        const struct pl_principal *who = tool_policy_principal(a->p, name);
        if (who && (with_teams || !pl_is_of_team(who)))
            out[n++] = pl_span_str(name);
    }
    return n;
}

/* The policy decides only the first step of a ceremony, which is the step that names a rule. */
static enum pl_op decided_op(const struct pl_audit_entry *m)
{
    if (m->ceremony && m->rule && strcmp(m->ceremony, "rotate") == 0)
        return PL_OP_ROTATE;
    if (m->ceremony && strcmp(m->ceremony, "reshare") == 0)
        return PL_OP_HAND_OVER;
    return pl_op_of(pl_span_str(m->op));
}

/* Decided by rules or guards alone: what the log says is enough to ask it again. */
static bool can_be_asked(const struct asking *a, enum pl_op op)
{
    const enum pl_ruled ruled = pl_op_row(op)->ruled;
    if (pl_kv_is_key_name(a->k->info->name) && (pl_op_is_use(op) || op == PL_OP_ROTATE))
        return false; /* vaults decide these by rules of their own */
    if (op == PL_OP_KEEP)
        return false; /* the entry names the principals of the child's policy */
    return ruled == PL_RULED_OPERATIONS || ruled == PL_RULED_LIFECYCLE || op == PL_OP_FREEZE ||
           op == PL_OP_UNFREEZE;
}

/* Whether the entry is a decision in the period that a new policy could make too. */
static bool is_relevant(const struct asking *a, const struct pl_audit_entry *m, enum pl_op op)
{
    const enum pl_ruled ruled = pl_op_row(op)->ruled;
    if (!m->principals)
        return false; /* an unauthorised caller, or an act of the vault itself */
    return ruled != PL_RULED_NOBODY && ruled != PL_RULED_BIRTH && m->when_s >= a->since &&
           (!m->error || strcmp(m->error, "DENIED") == 0);
}

static pl_err count(struct asking *a, size_t vault, const struct pl_audit_entry *m, bool allowed)
{
    struct group g = {.allowed = allowed, .first = m->when_s};
    snprintf(g.op, sizeof(g.op), "%s", pl_op_row(decided_op(m))->word);
    snprintf(g.by, sizeof(g.by), "%s", m->principals ? m->principals : "");
    snprintf(g.approvers, sizeof(g.approvers), "%s", m->approvers ? m->approvers : "");
    size_t i = 0;
    while (i < a->groups &&
           (a->group[i].allowed != allowed || strcmp(a->group[i].op, g.op) != 0 ||
            strcmp(a->group[i].by, g.by) != 0 || strcmp(a->group[i].approvers, g.approvers) != 0))
        i++;
    if (i == a->groups) {
        PL_REQUIRE(a->part[vault]++ < GROUPS_MAX, AUDIT_LONG);
        struct group *more = audit_grow(a->group, a->groups, sizeof(*more));
        PL_REQUIRE(more, NO_MEMORY);
        a->group = more;
        a->group[a->groups++] = g;
    }
    struct group *at = &a->group[i];
    at->times++;
    at->first = g.first < at->first ? g.first : at->first;
    at->last = g.first > at->last ? g.first : at->last;
    return PL_OK;
}

/* Whether the new policy allows `op` to the entry's caller. A failure sets a->code. */
static enum pl_tri ask(struct asking *a, const struct pl_audit_entry *m, enum pl_op op)
{
    char by[513], approvers[513];
    struct pl_span as[NAMES], from[APPROVERS];
    struct pl_api_scenario_signer signer[APPROVERS] = {0};
    enum pl_tri is = PL_UNKNOWN;
    snprintf(by, sizeof(by), "%s", m->principals ? m->principals : "");
    snprintf(approvers, sizeof(approvers), "%s", m->approvers ? m->approvers : "");
    struct pl_api_scenario_case q = {
        .name = m->op, .op = pl_op_row(op)->word, .has_at = m->when_s != 0, .at = m->when_s};
    q.as.v = as;
    q.as.n = names_of(a, by, as, NAMES, true);
    q.approved.v = signer;
    /* With a roster, members approve by name, and must not count again as their principals. */
    q.approved.n = names_of(a, approvers, from, APPROVERS, !a->roster);
    for (size_t i = 0; i < q.approved.n; i++)
        signer[i].by = (const char *)from[i].p;
    const struct tool_question question = {.request = q,
                                           .roster = a->roster,
                                           .member = m->member,
                                           .approved_by = m->approved_by,
                                           .was_refused = m->error != NULL};
    a->code = tool_policy_ask(a->t, a->p, a->c, pl_arena(a->mem, SCRATCH), &question, &is);
    return is;
}

/* The second operation that a request may have needed, although its entry names only `op`. */
static enum pl_op further_op(const struct asking *a, enum pl_op op)
{
    if (op == PL_OP_UNWRAP && pl_op_fits(PL_OP_UNWRAP_PKCS1, a->type))
        return PL_OP_UNWRAP_PKCS1;
    return op == PL_OP_DERIVE ? PL_OP_KEEP : PL_OP_NONE;
}

static pl_err take(void *ctx, const struct pl_audit_entry *m)
{
    struct asking *a = ctx;
    const enum pl_op op = decided_op(m), further = further_op(a, op);
    const enum pl_tri was = m->error ? PL_FALSE : PL_TRUE;
    if (!is_relevant(a, m, op) || a->code >= 0)
        return PL_OK;
    if (further == PL_OP_UNWRAP_PKCS1)
        a->skipped |= PL_OP_BIT(further); /* the log does not name the padding */
    enum pl_tri is = can_be_asked(a, op) ? ask(a, m, op) : PL_UNKNOWN;
    const bool is_newly_allowed = was == PL_FALSE && is == PL_TRUE;
    if (is_newly_allowed && further != PL_OP_NONE && ask(a, m, further) != PL_TRUE)
        is = PL_UNKNOWN; /* the vault may have refused only that operation */
    if (is == PL_UNKNOWN) {
        a->skipped |= PL_OP_BIT(op);
        a->undecided++;
        return PL_OK;
    }
    a->asked++;
    return is == was ? PL_OK : count(a, m->vault, m, is == PL_TRUE);
}

/* ---- answers --------------------------------------------------------------------------------- */

static void show(struct tool_table *table, const struct group *g)
{
    char when[2][PL_TIME_LEN + 1];
    pl_time_format(when[0], g->first);
    pl_time_format(when[1], g->last);
    tool_cell(table, g->allowed ? "ALLOWED" : "REFUSED");
    tool_cell(table, g->op);
    tool_cell(table, g->by);
    tool_cell(table, g->approvers);
    tool_cellf(table, "%" PRIu64, g->times);
    tool_cell(table, when[0]);
    tool_cell(table, when[1]);
}

static void put(struct pl_jw *j, const struct group *g)
{
    pl_jw_open(j, '{');
    pl_jw_key(j, "approvers");
    pl_jw_text(j, g->approvers);
    pl_jw_key(j, "first");
    pl_jw_time(j, g->first);
    pl_jw_key(j, "last");
    pl_jw_time(j, g->last);
    pl_jw_key(j, "now");
    pl_jw_text(j, g->allowed ? "allow" : "deny");
    pl_jw_key(j, "op");
    pl_jw_text(j, g->op);
    pl_jw_key(j, "principals");
    pl_jw_text(j, g->by);
    pl_jw_key(j, "times");
    pl_jw_u64(j, g->times);
    pl_jw_close(j, '}');
}

static pl_err tell(const struct asking *a)
{
    static const char *const heads[COLUMNS] = {"NOW",   "OPERATION", "BY",  "APPROVED BY",
                                               "TIMES", "FIRST",     "LAST"};
    struct tool_table table = tool_table(COLUMNS, heads);
    struct pl_wr w PL_CLEANUP(pl_wr_free) = pl_wr_heap(16 << 20);
    struct pl_jw j = pl_jw(&w);
    pl_err e = PL_OK;
    pl_jw_open(&j, '[');
    for (size_t i = 0; e == PL_OK && i < a->groups; i++) {
        if (a->t->json)
            put(&j, &a->group[i]);
        else
            show(&table, &a->group[i]);
        e = a->t->json ? tool_json_flow(&w) : tool_table_flow(a->t, &table);
    }
    pl_jw_close(&j, ']');
    e = e == PL_OK ? pl_wr_end(&w) : e;
    if (e == PL_OK && a->t->json)
        e = tool_json(a->t, pl_wr_span(&w));
    else if (e == PL_OK && a->groups)
        e = tool_table_print(a->t, &table);
    else if (e == PL_OK && a->undecided)
        printf("all %" PRIu64 " requests would have the same result, but %" PRIu64
               " more could not be compared\n",
               a->asked, a->undecided);
    else if (e == PL_OK)
        printf("all %" PRIu64 " requests would have the same result\n", a->asked);
    pl_wr_free(&table.cells);
    return e;
}

static void note_skipped(const struct asking *a)
{
    for (unsigned op = 0; op < PL_OP_COUNT; op++)
        if (a->skipped & PL_OP_BIT(op))
            tool_note(a->t,
                      "some requests for `%s` were not compared, because the log lacks the details "
                      "that decide them",
                      pl_op_row((enum pl_op)op)->word);
}

/* NONE for a split secret. */
static enum pl_key_type type_of(struct pl_span descriptor)
{
    const struct pl_span quoted = pl_json_member(descriptor, "type");
    return quoted.n < 2 ? PL_KEY_NONE : pl_key_type_of(pl_span_sub(quoted, 1, quoted.n - 2));
}

static int ask_all(struct asking *a, struct audit_key *k)
{
    uint64_t days = tool_number(a->t, "days", 0);
    a->since = days ? (int64_t)time(NULL) - (int64_t)days * DAY_S : 0;
    if (k->s.j.anchor) /* a data owner has none */
        a->roster = pl_anchor_roster(k->s.j.anchor);
    a->type = type_of(pl_wr_span(&k->s.descriptor));
    a->mem = malloc(SCRATCH);
    pl_err e = a->mem ? pl_crypto_new(&a->c) : PL_FAIL(NO_MEMORY);
    if (e != PL_OK)
        return tool_fail(a->t, "memory", e);
    e = audit_key_read_all(k, take, a);
    if (a->code >= 0)
        return a->code;
    note_skipped(a);
    pl_err told = tell(a);
    int code =
        tool_job_done(a->t, &k->s.j, tool_text(a->t, "descriptor"), told == PL_OK ? e : told);
    return code == TOOL_DONE && a->groups ? TOOL_REFUSED : code;
}

const struct tool_opt tool_policy_simulate_opts[] = {
    AUDIT_KEY_OPTS(false),
    {.name = "days",
     .arg = TOOL_NUMBER,
     .meta = "N",
     .min = 1,
     .max = 36500,
     .help = "with --key: only the requests of the last N days"},
    TOOL_SET_OPT,
    {0},
};

int tool_policy_simulate_log(struct tool *t)
{
    static struct audit_key k;
    struct asking a = {.t = t, .k = &k, .code = -1};
    int code = tool_policy_file(t, t->args[0], &a.p);
    if (code < 0) {
        code = audit_key_open(&k, t);
        if (code < 0)
            code = ask_all(&a, &k);
        audit_key_close(&k);
    }
    pl_policy_free(a.p);
    pl_crypto_free(a.c);
    free(a.mem);
    free(a.group);
    return code;
}
