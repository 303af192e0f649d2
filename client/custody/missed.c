#include "client/custody/missed.h"
#include "client/holds/holds.h"
#include "client/hsm/attempts.h"
#include "client/hsm/verdict.h"
#include "client/split.h"
#include "private/admin.h"

#include <stdlib.h>
#include <string.h>

enum { TAGS_BYTES = 64 << 20 };

void pl_missed_free(struct pl_missed *m)
{
    pl_wr_free(&m->tags);
    pl_wr_free(&m->frozen_tags);
}

/* ---- Excusing a vault ------------------------------------------------------------------------ */

static bool knows_a_holder(const struct pl_custody *c)
{
    PL_EACH_COPY(copy, &c->plan)
        if (copy->role == PL_ROLE_HOLDER && copy->state != PL_COPY_UNKNOWN)
            return true;
    return false;
}

/* Vaults apply holds only to keys that the team alone owns, so every policy that can be read must
 * say that. If none can, this returns a vault's error. */
static pl_err read_owners(bool *out_teams_alone, const struct pl_custody *c)
{
    struct pl_replica *replica PL_CLEANUP(pl_heap_cleanup) =
        calloc(PL_VAULTS_MAX, sizeof(*replica));
    struct pl_survey s PL_CLEANUP(pl_survey_free) = {
        .hsm = c->run->hsm, .replica = replica, .as = PL_AS_OWNER};
    const bool skips_silent = c->surveyed && knows_a_holder(c);
    size_t n = 0, read = 0, alone = 0;
    struct pl_standings answers = {.of_team = true};
    PL_REQUIRE(replica, NO_MEMORY);
    PL_EACH_COPY(copy, &c->plan)
        if (n < PL_VAULTS_MAX && copy->role == PL_ROLE_HOLDER &&
            (copy->state != PL_COPY_UNKNOWN || !skips_silent))
            replica[n++] = pl_location_of(c, copy)->replica;
    PL_TRY(n ? pl_survey_describe(&s, n, c->order.deadline_ms) : PL_OK);
    PL_TRY(n ? pl_survey_policies(&s) : PL_OK);
    for (size_t i = 0; i < n; i++) {
        const struct pl_policy *p = s.at[i].policy;
        read += p != NULL;
        alone += p && pl_policy_can_be_held(p, pl_anchor_roster(c->run->anchor));
        pl_standings_add(&answers, pl_judge(s.at[i].error, 0, replica[i].successor));
    }
    *out_teams_alone = read > 0 && alone == read;
    return read ? PL_OK : pl_verdict_of(&answers, n).error;
}

/* After a change of the vaults, none of them answers a client that has the earlier roster. */
static bool is_teams_alone(const struct pl_custody *c)
{
    struct pl_attempts attempts PL_CLEANUP(pl_attempts_end);
    bool is_alone = false;
    pl_err e;
    pl_attempts_begin(&attempts, 0);
    do
        e = read_owners(&is_alone, c);
    while (pl_try_again(&attempts, c->run->hsm, &e));
    return is_alone;
}

/* Whether a hold would bind this key. The thread's failure stays, since the caller may return it.
 */
static bool can_hold(const struct pl_custody *c)
{
    struct pl_missed *m = c->run->missed;
    bool may;
    if (m && m->team == MISSED_UNASKED) {
        const struct pl_failure before = *pl_failure_last();
        m->team = pl_hsm_may_hold(&may, c->run->hsm) == PL_OK && may && is_teams_alone(c)
                      ? MISSED_HOLDABLE
                      : MISSED_UNHOLDABLE;
        (void)pl_failure_restore(&before);
    }
    return m && m->team == MISSED_HOLDABLE;
}

/* A hold is public, so that of such a secret names only the shares of one vault. */
static bool is_unlinkable(const struct pl_custody *c)
{
    return pl_descriptor_is_unlinkable(&c->stored.d);
}

static bool would_link(const struct pl_custody *c, const uint8_t *vault_id)
{
    const struct pl_missed *m = c->run->missed;
    return is_unlinkable(c) && m && *m->vault && !pl_id_starts_with(vault_id, m->vault);
}

static void note_handles(const struct pl_custody *c, const uint8_t *vault_id, bool frozen)
{
    struct pl_missed *m = c->run->missed;
    if (!*m->vault) {
        m->tags = pl_wr_heap(TAGS_BYTES);
        m->frozen_tags = pl_wr_heap(TAGS_BYTES);
        pl_hex(m->vault, pl_span(vault_id, 4));
    }
    /* Shares from before a reshare never get a new policy, so they are frozen instead. */
    PL_EACH_COPY(copy, &c->plan) {
        if (is_unlinkable(c) && memcmp(copy->vault_id, vault_id, PL_ID_BYTES) != 0)
            continue;
        const bool is_old =
            pl_plan_is_superseded(&c->plan, copy) && m->result.subject == PL_API_HOLD_POLICY;
        pl_wr_bytes(frozen || is_old ? &m->frozen_tags : &m->tags,
                    pl_span(copy->handle, PL_HOLD_TAG));
    }
}

bool pl_custody_is_away(const struct pl_custody *c, const struct pl_copy *copy)
{
    const struct pl_observed *seen = &pl_location_of(c, copy)->seen;
    return copy->state == PL_COPY_UNKNOWN ||
           (copy->state == PL_COPY_HIDDEN &&
            pl_is_away(pl_judge(seen->error, seen->cause, false).standing));
}

bool pl_custody_excuse(const struct pl_custody *c, const struct pl_copy *copy, bool frozen)
{
    if ((!pl_custody_is_away(c, copy) && !copy->pending) || would_link(c, copy->vault_id) ||
        !can_hold(c))
        return false;
    note_handles(c, copy->vault_id, frozen);
    return true;
}

/* An approval leaves out a vault that was down when it was requested. */
static bool is_unconfirmed(pl_err why)
{
    return !pl_has_declined(pl_standing_of(why)) || pl_err_code(why) == PL_E_STATEMENT_TARGET;
}

/* One faulty vault must neither prevent the hold by refusing, nor cause one by claiming a change
 * that the policy does not allow. */
bool pl_custody_excuse_rows(const struct pl_custody *c, struct pl_report *report)
{
    size_t made = 0, refused = 0;
    bool links = false;
    for (const struct pl_report_vault *v = report->vault; v < report->vault + report->vaults; v++) {
        made += !v->why;
        refused += v->why && !is_unconfirmed(v->why);
        links |= v->why && would_link(c, v->vault_id);
    }
    links |= is_unlinkable(c) && made + 1 < report->vaults;
    if (made == report->vaults || made <= refused || links || !can_hold(c))
        return false;
    for (struct pl_report_vault *v = report->vault; v < report->vault + report->vaults; v++) {
        if (!v->why)
            continue;
        note_handles(c, v->vault_id, false);
        if (!is_unconfirmed(v->why))
            continue;
        v->why = NULL;
        v->pending = false;
        *v->detail = '\0';
        memcpy(v->state, PL_ADMIN_HELD, sizeof(PL_ADMIN_HELD));
    }
    return refused == 0;
}

bool pl_missed_is_reported(const struct pl_missed *m, const struct pl_copy *copy)
{
    for (size_t i = 0; m && m->report && copy->role == PL_ROLE_HOLDER && i < m->report->vaults; i++)
        if (memcmp(m->report->vault[i].vault_id, copy->vault_id, PL_ID_BYTES) == 0)
            return m->report->vault[i].why != NULL;
    return false;
}

/* ---- Signing --------------------------------------------------------------------------------- */

/* The handles that are to have one result. */
struct group {
    struct pl_api_hold result;
    struct pl_wr tags;
    struct group *next;
};

static thread_local struct {
    const struct pl_hsm *hsm;
    struct group *groups;
} batch;

static bool has_result(const struct group *g, const struct pl_api_hold *m)
{
    return g->result.subject == m->subject && g->result.min_version == m->min_version &&
           memcmp(g->result.policy, m->policy, sizeof(m->policy)) == 0;
}

static pl_err add_to(struct group **groups, const struct pl_api_hold *result,
                     const struct pl_wr *tags)
{
    struct group *g = *groups;
    PL_TRY(pl_wr_end(tags));
    if (!tags->n)
        return PL_OK;
    while (g && !has_result(g, result))
        g = g->next;
    if (!g) {
        g = malloc(sizeof(*g));
        PL_REQUIRE(g, NO_MEMORY);
        *g = (struct group){*result, pl_wr_heap(TAGS_BYTES), *groups};
        *groups = g;
    }
    pl_wr_bytes(&g->tags, pl_wr_span(tags));
    return pl_wr_end(&g->tags);
}

static pl_err issue(struct group *g, struct pl_hsm *hsm)
{
    const size_t most = (size_t)PL_HOLD_KEYS * PL_HOLD_TAG;
    struct pl_api_hold m = g->result;
    struct pl_warning unused; /* pl_missed_conclude() names the vault that missed the change */
    pl_ascending_make(&g->tags, PL_HOLD_TAG);
    m.has_keys = true;
    m.has_policy = m.subject == PL_API_HOLD_POLICY;
    m.has_min_version = m.subject == PL_API_HOLD_MIN_VERSION;
    for (size_t at = 0; at < g->tags.n; at += most) {
        m.keys = pl_span(g->tags.p + at, g->tags.n - at < most ? g->tags.n - at : most);
        PL_TRY(pl_hold_issue(&unused, hsm, m));
    }
    return PL_OK;
}

/* Frees the groups. */
static pl_err issue_all(struct group **groups, struct pl_hsm *hsm, pl_err e)
{
    for (struct group *g; (g = *groups); free(g)) {
        e = e == PL_OK ? issue(g, hsm) : e;
        pl_wr_free(&g->tags);
        *groups = g->next;
    }
    return e;
}

pl_err pl_missed_conclude(struct pl_warning *out, struct pl_missed *m, struct pl_hsm *hsm, pl_err e)
{
    struct group *own = NULL, **groups = batch.hsm == hsm ? &batch.groups : &own;
    struct pl_failure kept;
    if (!*m->vault)
        return e;
    pl_failure_keep(&kept, e);
    pl_err held = add_to(groups, &m->result, &m->tags);
    if (held == PL_OK)
        held =
            add_to(groups, &(struct pl_api_hold){.subject = PL_API_HOLD_FROZEN}, &m->frozen_tags);
    held = issue_all(&own, hsm, held);
    PL_TRY(pl_failure_restore(&kept));
    PL_TRY(held);
    pl_hold_warn_of_vault(out, m->vault);
    return PL_OK;
}

bool pl_custody_hold_frozen(const struct pl_custody *c)
{
    struct pl_missed m PL_CLEANUP(pl_missed_free) = {.result.subject = PL_API_HOLD_FROZEN};
    struct pl_missed *const outer = c->run->missed;
    struct group *own = NULL;
    c->run->missed = &m;
    const bool holds = c->plan.n && can_hold(c);
    if (holds)
        note_handles(c, c->plan.copy->vault_id, false);
    c->run->missed = outer;
    return holds && issue_all(&own, c->run->hsm, add_to(&own, &m.result, &m.tags)) == PL_OK;
}

void pl_missed_collect(const struct pl_hsm *hsm) { batch.hsm = hsm; }

pl_err pl_missed_flush(struct pl_hsm *hsm)
{
    batch.hsm = NULL;
    return issue_all(&batch.groups, hsm, PL_OK);
}
