/* The state of a constellation, for people and for monitoring. */
#include "base/message.h"
#include "platform/input/input.h"
#include "tools/constellation/constellation.h"
#include "tools/custodian/custodian.h"
#include "tools/image/image.h"
#include "private/creation.h"

#include <string.h>

enum { REPORT_BYTES = 64 * 1024, TEE_SIZE = 64, MEASUREMENT_SIZE = 129, NUMBER_BYTES = 4096 };

struct row {
    const struct member *m;
    char tee[TEE_SIZE], measurement[MEASUREMENT_SIZE];
    const char *state, *error; /* error: a code's name, or "" */
    const char *opens, *parts; /* in a team: who opens it after an update, and if all can */
    struct pl_unlock_info unlock;
};

struct summary {
    struct row row[2 * MEMBERS_MAX];
    size_t vaults, serving;
    size_t spare;       /* further vaults that may fail before the rest lack witnesses */
    unsigned threshold; /* of new keys; 1: they are whole */
};

static const char *state_of(const struct constellation *c, const struct health *h)
{
    const struct record *r = &c->r;
    char missed[MISSED_SIZE];
    if (pl_err_code(h->error) == PL_E_VAULT_LOCKED)
        return "locked";
    if (pl_err_code(h->error) == PL_E_WITNESSES_AWAITED)
        return "waiting";
    if (h->error != PL_OK)
        return "unreachable";
    if (strcmp(h->root, r->root) != 0)
        return "outdated";
    if (!tcb_accepted(r, h->tcb) || min_tcb_missed(missed, r, h->evidence))
        return "unaccepted";
    return health_serves(h) ? "serving" : c->team.team ? "waiting" : "locked";
}

/* A locked vault shows no health, so only its parts tell whether it is the right one. */
static void ask_parts(struct row *row, const struct constellation *c, struct health *h)
{
    const bool is_locked = pl_err_code(h->error) == PL_E_VAULT_LOCKED;
    row->opens = row->parts = "";
    if (!c->team.team || (h->error != PL_OK && !is_locked))
        return;
    const pl_err e = parts_ask(&row->unlock, c->team.team, row->m->id);
    if (is_locked && pl_err_code(e) == PL_E_VAULT_OTHER) {
        h->error = e;
        row->state = state_of(c, h);
        row->error = pl_error_name(e);
    }
    if (e != PL_OK)
        return;
    row->opens = parts_ways(&row->unlock);
    if (row->unlock.unlockable)
        row->parts = parts_are_current(&row->unlock) ? "current" : "outdated";
    if (is_locked)
        row->error = "";
}

static unsigned default_threshold(const struct constellation *c)
{
    struct pl_wr text PL_CLEANUP(pl_wr_free) = {0};
    char path[PATH_MAX];
    uint64_t k;
    tool_path(path, &c->h, "threshold");
    const struct pl_span digits = c->team.team ? tool_roster_field(&c->team, "threshold")
                                  : tool_read(&text, path, NUMBER_BYTES) == PL_OK
                                      ? pl_trimmed(pl_wr_span(&text))
                                      : PL_LIT("");
    if (pl_undecimal(&k, digits) == PL_OK)
        return (unsigned)k;
    return c->team.team ? 1 : PL_DEFAULT_THRESHOLD;
}

static void explain(const struct constellation *c, const struct row *row, const struct health *h)
{
    const char *endpoint = row->m->endpoint;
    char missed[MISSED_SIZE];
    if (min_tcb_missed(missed, &c->r, h->evidence))
        tool_note(c->t, "%s has %s, so clients refuse it; update its host's firmware", endpoint,
                  missed);
    else if (strcmp(row->state, "unaccepted") == 0)
        tool_note(c->t,
                  "%s is rated %s, so clients refuse it; see --tcb in pleiad-constellation(1)",
                  endpoint, h->tcb);
    else if (pl_err_code(h->error) == PL_E_VAULT_OTHER)
        tool_note(c->t,
                  "%s: another vault answers there; check the address and the disk, or replace "
                  "vault %.8s",
                  endpoint, row->m->id);
    else if (image_awaits_enrolment(endpoint, h->error))
        tool_note(c->t, "%s: " IMAGE_NOT_ENROLLED, endpoint);
}

/* The others may still call themselves serving, until they next need their witnesses. */
static void explain_outage(const struct constellation *c, const struct pl_outage *outage)
{
    char text[PL_OUTAGE_SIZE];
    if (pl_witness_margin(outage->vaults - outage->silent, c->r.witnesses_needed) < 0 &&
        pl_outage_detail(text, outage))
        tool_note(c->t, "%s", text);
}

static void gather(struct summary *s, const struct constellation *c)
{
    struct pl_outage outage = {0};
    for (const struct member *m = c->r.member; m < c->r.member + c->r.members; m++) {
        if (m->leaves)
            continue;
        const bool was_silent = c->only_reports && pl_code_is_silence(pl_err_code(m->unseen));
        struct health h = was_silent ? (struct health){.error = m->unseen} : member_health(c, m);
        const enum pl_code code = pl_err_code(h.error);
        pl_outage_add(&outage, m->endpoint, pl_code_is_silence(code) ? code : PL_E_WITNESSES_AWAY);
        struct row *row = &s->row[s->vaults++];
        *row = (struct row){.m = m,
                            .state = state_of(c, &h),
                            .error = h.error == PL_OK ? "" : pl_error_name(h.error)};
        ask_parts(row, c, &h);
        const struct pl_span evidence = pl_span_str(row->unlock.locked ? row->unlock.evidence
                                                    : h.error == PL_OK ? h.evidence
                                                                       : m->evidence);
        tool_json_text(row->tee, sizeof(row->tee), evidence, "tee");
        tool_json_text(row->measurement, sizeof(row->measurement), evidence, "main_measurement");
        explain(c, row, &h);
        s->serving += strcmp(row->state, "serving") == 0;
    }
    for (const struct row *row = s->row; row < s->row + s->vaults; row++)
        parts_explain(c, row->m, &row->unlock, s->serving);
    explain_outage(c, &outage);
    const int margin = pl_witness_margin(s->serving, c->r.witnesses_needed);
    s->spare = margin > 0 ? (size_t)margin : 0;
    s->threshold = default_threshold(c);
}

static void put_row(struct pl_jw *j, const struct row *row)
{
    const char *const text[][2] = {{"vault_id", row->m->id},  {"endpoint", row->m->endpoint},
                                   {"tee", row->tee},         {"measurement", row->measurement},
                                   {"state", row->state},     {"error", row->error},
                                   {"opened_by", row->opens}, {"parts", row->parts}};
    pl_jw_open(j, '{');
    for (size_t i = 0; i < sizeof(text) / sizeof(*text); i++)
        if (*text[i][1])
            pl_jw_put_text(j, text[i][0], text[i][1]);
    pl_jw_close(j, '}');
}

static pl_err print_json(const struct summary *s, const struct constellation *c)
{
    struct pl_wr w PL_CLEANUP(pl_wr_free) = pl_wr_heap(REPORT_BYTES);
    struct pl_jw j = pl_jw(&w);
    pl_jw_open(&j, '{');
    pl_jw_put_text(&j, "name", c->r.name);
    pl_jw_put_text(&j, "config_root", c->r.root);
    pl_jw_put_bool(&j, "pending", c->pending);
    pl_jw_put_u64(&j, "serving", s->serving);
    pl_jw_put_u64(&j, "may_fail", s->spare);
    pl_jw_put_u64(&j, "default_threshold", s->threshold);
    pl_jw_put_open(&j, "vaults", '[');
    for (size_t i = 0; i < s->vaults; i++)
        put_row(&j, &s->row[i]);
    pl_jw_close(&j, ']');
    tool_drills_put(&j, c->team.team);
    pl_jw_close(&j, '}');
    PL_TRY(pl_wr_end(&w));
    return tool_json(c->t, pl_wr_span(&w));
}

static pl_err print_table(const struct summary *s, const struct constellation *c)
{
    static const char *const heads[] = {"VAULT",       "ENDPOINT", "TEE",
                                        "MEASUREMENT", "STATE",    "OPENED BY"};
    struct tool_table table = tool_table(c->team.team ? 6 : 5, heads);
    for (const struct row *row = s->row; row < s->row + s->vaults; row++) {
        tool_cellf(&table, "%.16s", row->m->id);
        tool_cell(&table, row->m->endpoint);
        tool_cell(&table, row->tee);
        tool_cellf(&table, "%.16s", row->measurement);
        tool_cellf(&table, *row->error ? "%s [%s]" : "%s%s", row->state, row->error);
        if (c->team.team)
            tool_cell(&table, row->opens);
    }
    PL_TRY(tool_table_print(c->t, &table));
    printf("%zu of %zu vaults are serving, and %zu more may fail.\n", s->serving, s->vaults,
           s->spare);
    if (c->team.team && s->serving && tool_roster_field(&c->team, "lost").n &&
        roster_awaits_restore(c))
        puts("The keys of the lost vaults AWAIT A RESTORE; `pleiad status` has the next step.");
    tool_default_threshold_print(s->threshold, s->vaults);
    if (c->pending)
        printf("A change is unfinished; run: pleiad constellation resume\n");
    return tool_drills_print(c->t, c->team.team);
}

int status_print(struct constellation *c)
{
    static struct summary s;
    memset(&s, 0, sizeof(s));
    gather(&s, c);
    const pl_err e = c->t->json ? print_json(&s, c) : print_table(&s, c);
    if (e != PL_OK)
        return tool_fail(c->t, "standard output", e);
    return s.vaults > 0 && s.serving == s.vaults && !c->pending ? TOOL_DONE : TOOL_UNREACHABLE;
}
