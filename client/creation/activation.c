/* The activation of a new key's source or members, by its creator or after an interruption. */
#include "client/creation/activation.h"
#include "client/creation/first_replicas.h"
#include "client/hsm/verdict.h"
#include "client/creation/create.h"
#include "client/vault_list/team.h"
#include "threshold/terms.h"

#include <string.h>

static pl_err read_receipt(const struct pl_hsm_result *answer)
{
    struct pl_parsed parsed PL_CLEANUP(pl_parsed_free) = {0};
    struct pl_api_receipt m;
    PL_TRY(pl_hsm_explain(answer->error, "%s", pl_hsm_result_detail(answer)));
    PL_TRY(pl_parse(&parsed, PL_API_receipt, &m, pl_span(answer->bytes, answer->n)));
    PL_REQUIRE(strcmp(m.state, "active") == 0, VAULT_ANSWER);
    PL_REQUIRE(!m.pending, KEYS_PENDING);
    return PL_OK;
}

pl_err pl_activate_source(const struct pl_hsm_key *key, unsigned deadline_ms,
                          struct pl_meanwhile meanwhile)
{
    struct pl_hsm_result *r PL_CLEANUP(pl_result_cleanup) = NULL;
    struct pl_exchange x = {.replica = key->replica,
                            .replicas = 1,
                            .method = "POST",
                            .path = "/activate",
                            .repeatable = true,
                            .idempotent = true,
                            .timeout_ms = deadline_ms,
                            .body = PL_LIT("{}")};
    pl_hsm_set_deadline(&x, key->hsm, deadline_ms);
    PL_TRY(pl_hsm_exchange_with(key->hsm, &x, meanwhile, &r));
    return read_receipt(r);
}

/* As with vacancies, these suffice to use the key and to give the missing members a share. */
static size_t members_needed(const struct pl_hsm_key *key)
{
    const size_t members = key->replicas + key->vacancies;
    return members - pl_threshold_vacancies_max((unsigned)key->threshold, (unsigned)members);
}

static struct pl_round activation_round(const struct pl_hsm_key *key, size_t needed)
{
    return (struct pl_round){.replica = key->replica,
                             .vaults = pl_first_vaults(key->replicas),
                             .method = "POST",
                             .path = "/activate",
                             .body = PL_LIT("{}"),
                             .repeatable = true,
                             .idempotent = true,
                             .need = needed};
}

/* The last failure of each kind. Only refusals show that a key has lapsed. */
struct failures {
    struct pl_failure refusal, other;
};

/* A prepared member's refusal counts here, so the cause is left out. */
static bool has_refused(pl_err e) { return pl_standing_of(e) == PL_STANDING_REFUSED; }

static void count_member(struct pl_activation *a, struct failures *f, pl_err e)
{
    a->active += e == PL_OK;
    a->silent += e != PL_OK && !has_refused(e);
    if (e != PL_OK)
        pl_failure_keep(has_refused(e) ? &f->refusal : &f->other, e);
    pl_hsm_enter();
}

pl_err pl_threshold_activate(struct pl_hsm_key *key, bool all)
{
    const size_t needed = all ? key->replicas : members_needed(key);
    struct pl_round round PL_CLEANUP(pl_round_free) = activation_round(key, needed);
    struct pl_standings answers = {.of_team = key->anchor->team};
    PL_TRY(pl_round_run(&round, key->hsm));
    for (size_t i = 0; i < key->replicas; i++)
        pl_standings_add(&answers, pl_judge(read_receipt(round.answer[i]), 0, false));
    const struct pl_round_verdict v = pl_verdict_of(&answers, needed);
    pl_hsm_enter();
    if (v.kind == PL_VERDICT_DONE)
        return PL_OK;
    PL_REQUIRE(v.at < answers.n, THRESHOLD_FEW);
    return pl_verdict_fail(v, round.answer[v.at]);
}

/* ---- After an interruption ------------------------------------------------------------------- */

/* What the members of a team's key show. Those of a sole owner's are not asked. */
struct members {
    struct pl_survey survey;
    struct pl_copy copy[PL_MEMBERS_MAX];
    struct pl_plan plan; /* without a record or a goal, so it makes up for no missed change */
};

static void members_free(struct members *m) { pl_survey_free(&m->survey); }

static pl_err survey_members(struct members *m, const struct pl_hsm_key *key)
{
    const size_t n = key->anchor->team ? key->replicas : 0;
    PL_ASSERT(n <= PL_MEMBERS_MAX);
    m->survey = (struct pl_survey){.hsm = key->hsm, .replica = key->replica};
    if (n)
        PL_TRY(pl_survey_describe(&m->survey, n, 0));
    m->plan = (struct pl_plan){.copy = m->copy, .n = n};
    for (size_t i = 0; i < n; i++) {
        m->copy[i].role = PL_ROLE_HOLDER;
        pl_copy_observe(&m->copy[i], &m->plan, &m->survey.at[i]);
    }
    return PL_OK;
}

/* The members that are or may be prepared, and that the plan leaves to lapse. A member that only
 * hides the key is still asked, since that is how its creator learns that it is active. */
static pl_err find_withheld(uint64_t *out, const struct pl_hsm_key *key)
{
    struct members m PL_CLEANUP(members_free) = {0};
    PL_TRY(survey_members(&m, key));
    *out = 0;
    PL_EACH_COPY(c, &m.plan)
        if ((c->prepared || c->state == PL_COPY_UNKNOWN) && !pl_plan_may_activate(&m.plan, c))
            *out |= UINT64_C(1) << (c - m.copy);
    return PL_OK;
}

static bool may_activate_any(const struct pl_hsm_key *key)
{
    const struct pl_roster_member *member = pl_anchor_member(key->anchor, key->hsm->app);
    return !key->anchor->team || (member && (member->admin_bit || pl_member_maintains(member)));
}

static bool has_left(const struct pl_hsm_key *key, size_t i)
{
    const struct pl_roster *roster = pl_anchor_roster(key->anchor);
    return roster && !pl_roster_vault(roster, key->replica[i].place.vault_id);
}

/* A refusal says nothing about the copy. An active member refuses anybody but its creator. Its
 * description tells it from one that has lapsed. */
static void count_described(struct pl_activation *a, struct failures *f, const struct members *m,
                            size_t i)
{
    const struct pl_observed *seen = &m->survey.at[i];
    a->prepared += m->copy[i].prepared;
    if (pl_copy_is_live(&m->copy[i]))
        count_member(a, f, PL_OK);
    else if (seen->error != PL_OK)
        count_member(a, f, pl_hsm_explain(seen->error, "%s", seen->detail));
}

static pl_err count_members(struct pl_activation *a, struct failures *f,
                            const struct pl_hsm_key *key, const struct pl_round *sent)
{
    struct members m PL_CLEANUP(members_free) = {0};
    uint64_t refused = 0;
    for (size_t i = 0; i < key->replicas; i++) {
        const pl_err e = sent->answer[i] ? read_receipt(sent->answer[i]) : PL_FAIL(STATE);
        if (e != PL_OK && has_left(key, i))
            continue;
        refused |= (uint64_t)has_refused(e) << i;
        count_member(a, f, e);
    }
    PL_TRY(refused && a->active < a->needed ? survey_members(&m, key) : PL_OK);
    for (size_t i = 0; i < m.plan.n; i++)
        if (refused >> i & 1)
            count_described(a, f, &m, i);
    return PL_OK;
}

pl_err pl_threshold_resume(struct pl_hsm_key *key)
{
    struct pl_activation a = {
        .k = key->threshold, .needed = members_needed(key), .entitled = may_activate_any(key)};
    struct pl_round sent PL_CLEANUP(pl_round_free) = activation_round(key, a.needed);
    struct failures f = {0};
    uint64_t withheld;
    PL_TRY(find_withheld(&withheld, key));
    sent.vaults &= ~withheld;
    PL_TRY(sent.vaults ? pl_round_run(&sent, key->hsm) : PL_OK);
    PL_TRY(count_members(&a, &f, key, &sent));
    const enum pl_activation_outcome outcome = pl_activation_outcome(a);
    if (outcome == PL_ACTIVATION_COMPLETE)
        return PL_OK;
    if (outcome == PL_ACTIVATION_LAPSED)
        return f.refusal.error ? pl_failure_restore(&f.refusal) : PL_FAIL(STATE);
    if (outcome == PL_ACTIVATION_AWAITS_REPAIR)
        return pl_hsm_explain(PL_FAIL(TURN_AGAIN),
                              "an interrupted creation has activated only %zu members; the "
                              "maintainer or `pleiad repair --all` finishes it",
                              a.active);
    if (a.silent)
        return pl_failure_restore(&f.other);
    return pl_hsm_explain(PL_FAIL(TURN_AGAIN),
                          "an interrupted creation has left %zu members that cannot be activated; "
                          "they lapse within an hour, and `pleiad repair --all` then ends it",
                          a.prepared);
}
