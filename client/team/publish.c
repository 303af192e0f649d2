/* Bringing a roster into force. A vault needs no caller for that and may run any build, so these
 * connections verify only that it has the listed id. */
#include "client/hsm/round.h"
#include "client/approvals/approval.h"
#include "client/approvals/roster_request.h"
#include "client/holds/holds.h"
#include "client/team/newcomers.h"
#include "client/team/documents.h"
#include "policy/team/closing.h"
#include "private/roster_warnings.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

enum { SURVEY_MS = 2000 };

struct delivery {
    const struct pl_team *team;
    struct pl_replica vault[PL_VAULTS_MAX];
    size_t vaults;
    uint64_t deciding; /* the vaults whose majority puts the roster in force */
    uint64_t logged;
    struct pl_report report, last;
};

/* Returns the set of the roster's vaults. A later roster's addresses replace an earlier one's. */
static uint64_t add_vaults(struct delivery *d, const struct pl_roster *r)
{
    uint64_t set = 0;
    for (size_t n = 0; n < r->m.vaults.n; n++) {
        const struct pl_api_team_vault *v = &r->m.vaults.v[n];
        size_t i = 0;
        while (i < d->vaults && memcmp(d->vault[i].place.vault_id, v->vault_id, PL_ID_BYTES) != 0)
            i++;
        if (i == PL_VAULTS_MAX)
            continue;
        d->vault[i].place = pl_roster_place(v);
        d->report.vault[i] = pl_report_row(&d->vault[i].place);
        d->vaults += i == d->vaults;
        set |= UINT64_C(1) << i;
    }
    d->report.vaults = d->vaults;
    return set;
}

static struct pl_round round_of(struct delivery *d, uint64_t vaults)
{
    return (struct pl_round){.replica = d->vault,
                             .vaults = vaults,
                             .deadline_ms = PL_RECOVER_MS,
                             .as = PL_AS_INSPECTOR,
                             .repeatable = true,
                             .report = &d->last};
}

/* ---- Rivals ---------------------------------------------------------------------------------- */

/* A faulty vault gains nothing by an invented rival: only a vault that has it could leave it. A
 * closing roster may follow the rival. */
static void add_rival(struct pl_rivals *rivals, const struct pl_team *team, struct pl_span answer)
{
    const struct pl_roster *now = pl_anchor_roster(team->anchor);
    struct pl_roster *r PL_CLEANUP(pl_roster_cleanup) = NULL;
    struct pl_parsed parsed PL_CLEANUP(pl_parsed_free) = {0};
    struct pl_api_roster_chain m;
    if (pl_parse(&parsed, PL_API_roster_chain, &m, answer) != PL_OK || m.rosters.n == 0 ||
        pl_roster_load(&r, team->app->crypto, m.rosters.v[0], NULL) != PL_OK)
        return;
    bool is_new = r->m.serial == now->m.serial &&
                  memcmp(r->team, now->team, sizeof(r->team)) == 0 &&
                  memcmp(r->sha256, now->sha256, sizeof(r->sha256)) != 0;
    for (size_t k = 0; k < rivals->n; k++)
        is_new = is_new && memcmp(rivals->sha256[k], r->sha256, sizeof(r->sha256)) != 0;
    if (!is_new)
        return;
    memcpy(rivals->sha256[rivals->n++], r->sha256, sizeof(r->sha256));
    rivals->has_annex |= pl_roster_has_annex(r);
}

pl_err pl_team_rivals(struct pl_rivals *out, const struct pl_team *team)
{
    struct delivery *d PL_CLEANUP(pl_heap_cleanup) = calloc(1, sizeof(*d));
    char path[64], known[PL_ROSTER_TAG_SIZE];
    PL_REQUIRE(d, NO_MEMORY);
    struct pl_round r PL_CLEANUP(pl_round_free) =
        round_of(d, add_vaults(d, pl_anchor_roster(team->anchor)));
    snprintf(path, sizeof(path), "/v1/team/rosters/%llu", (unsigned long long)team->info.serial);
    r.method = "GET";
    r.path = path;
    pl_roster_tag(known, pl_anchor_roster(team->anchor));
    r.if_none_match = known;
    r.deadline_ms = SURVEY_MS;
    *out = (struct pl_rivals){0};
    if (!r.vaults)
        return PL_OK;
    PL_TRY(pl_round_run_as(&r, team->app, NULL));
    size_t older = 0;
    for (size_t i = 0; i < d->vaults; i++)
        older += pl_err_code(r.answer[i]->error) == PL_E_VAULT_RELEASE;
    PL_REQUIRE(2 * older < d->vaults, VAULT_RELEASE); /* no majority could log a roster */
    for (size_t i = 0; i < d->vaults && out->n < PL_RIVALS_MAX; i++)
        if (r.answer[i]->error == PL_OK)
            add_rival(out, team, pl_result_span(r.answer[i]));
    return PL_OK;
}

/* ---- Delivery -------------------------------------------------------------------------------- */

static pl_err put(struct delivery *d, const struct pl_roster *roster, uint64_t vaults)
{
    struct pl_wr body PL_CLEANUP(pl_wr_free) = pl_wr_heap(PL_SUPPLEMENTED_BYTES);
    struct pl_round r PL_CLEANUP(pl_round_free) = round_of(d, vaults);
    PL_TRY(vaults ? pl_roster_send(&body, roster) : PL_OK);
    r.method = "PUT";
    r.path = "/v1/team/roster";
    r.body = pl_wr_span(&body);
    PL_TRY(vaults ? pl_round_run_as(&r, d->team->app, NULL) : PL_OK);
    for (size_t i = 0; i < d->vaults; i++)
        if (vaults >> i & 1)
            d->report.vault[i] = d->last.vault[i];
    return PL_OK;
}

static uint64_t answering(const struct delivery *d, uint64_t vaults, enum pl_code code)
{
    uint64_t set = 0;
    for (size_t i = 0; i < d->vaults; i++) {
        const pl_err why = d->report.vault[i].why;
        set |= (uint64_t)((why ? pl_err_code(why) : PL_E_OK) == code) << i;
    }
    return set & vaults;
}

/* A vault that is new, or was away for long, gets the whole chain. So does one that lacks the
 * predecessor of a closing roster, and therefore misses a quorum's signatures. */
static pl_err deliver(struct delivery *d, const struct pl_chain *chain, uint64_t vaults)
{
    PL_TRY(put(d, pl_chain_head(chain), vaults));
    const uint64_t behind =
        answering(d, vaults, PL_E_ROSTER_GAP) | answering(d, vaults, PL_E_ROSTER_QUORUM);
    for (size_t i = 0; behind && i < chain->n; i++)
        PL_TRY(put(d, chain->roster[i], behind));
    d->logged |= answering(d, vaults, PL_E_OK);
    return PL_OK;
}

static uint64_t refusing(const struct delivery *d, uint64_t vaults)
{
    return answering(d, vaults, PL_E_ROSTER_FORK) | answering(d, vaults, PL_E_ROSTER_STALE);
}

/* Two administrators who publish at once meet at the first vault that answers, and the later one
 * stops there. A refusal counts only if that vault can show a better roster; see is_outdated(). */
static pl_err deliver_first(struct delivery *d, const struct pl_chain *chain, uint64_t *left)
{
    for (uint64_t one; (one = *left & d->deciding & -(*left & d->deciding));) {
        *left &= ~one;
        PL_TRY(deliver(d, chain, one));
        if (d->logged || refusing(d, one))
            break;
    }
    return PL_OK;
}

static bool is_outdated(const struct pl_team *team, const struct pl_roster *next)
{
    struct pl_anchor *now PL_CLEANUP(pl_anchor_cleanup) = NULL;
    if (pl_hsm_folder_anchor(&now, team->app, team->folder) != PL_OK)
        return false;
    const struct pl_roster *r = pl_anchor_roster(now);
    return r->m.serial >= next->m.serial && memcmp(r->sha256, next->sha256, 32) != 0;
}

/* The old vaults decide, except those that the next roster declares lost. */
static uint64_t add_deciding(struct delivery *d, const struct pl_roster *now,
                             const struct pl_roster *next)
{
    const uint64_t old = add_vaults(d, now);
    uint64_t surviving = old;
    for (size_t i = 0; i < d->vaults; i++)
        if (pl_roster_has_lost(next, d->vault[i].place.vault_id))
            surviving &= ~(UINT64_C(1) << i);
    return old && !surviving ? add_vaults(d, next) : surviving;
}

static pl_err publish(struct delivery *d, const struct pl_vault_list *list)
{
    const struct pl_roster *now = pl_anchor_roster(d->team->anchor);
    const struct pl_roster *next = pl_chain_head(&list->chain);
    d->deciding = add_deciding(d, now, next);
    uint64_t left = d->deciding | add_vaults(d, next);
    if (next != now)
        PL_TRY(deliver_first(d, &list->chain, &left));
    PL_REQUIRE(d->logged || !refusing(d, d->deciding & ~left) || !is_outdated(d->team, next),
               ROSTER_STALE);
    PL_TRY(deliver(d, &list->chain, left));
    const size_t logged = pl_count_bits(d->logged & d->deciding);
    if (!d->deciding || 2 * logged > pl_count_bits(d->deciding))
        return PL_OK;
    const bool has_rival = refusing(d, d->deciding);
    return pl_hsm_explain(has_rival ? PL_FAIL(ROSTER_FORK) : PL_FAIL(ROSTER_UNCONFIRMED),
                          "%zu of %zu vaults have logged roster %llu, and it needs a majority%s",
                          logged, pl_count_bits(d->deciding), (unsigned long long)next->m.serial,
                          has_rival ? "; compare `pleiad team show` with another administrator, "
                                      "and make the change again if it is missing"
                                    : "");
}

/* Only here is the caller known to be making a change. */
static pl_err explain_fork(pl_err e)
{
    if (pl_err_code(e) != PL_E_ROSTER_FORK)
        return e;
    return pl_hsm_explain(e, "another change of the team came before this request; make the change "
                             "again");
}

/* New vaults may not serve yet, and get the holds from their peers or from the restore. */
static pl_err spread_holds(const struct pl_team *team)
{
    struct pl_hold_set set PL_CLEANUP(pl_hold_set_free) = {0};
    return pl_team_give_holds(&set, team, NULL);
}

/* `request`, which may be NULL, is the one for `next`. */
static pl_err apply(struct pl_team *team, struct pl_roster *next, const struct pl_approval *request,
                    struct pl_report *report)
{
    struct delivery *d PL_CLEANUP(pl_heap_cleanup) = calloc(1, sizeof(*d));
    struct pl_vault_list *list PL_CLEANUP(pl_vault_list_free) = NULL;
    PL_REQUIRE(d, NO_MEMORY);
    d->team = team;
    PL_TRY(explain_fork(pl_team_list_extend(&list, team->anchor->list, next)));
    if (request)
        PL_TRY(pl_team_find_later_holds(NULL, team, request));
    /* After a total loss, only this roster names the authority of the vaults that must log it. */
    pl_app_learn_authorities(team->app, next);
    PL_TRY(pl_team_check_peers(team, next));
    const pl_err e = publish(d, list);
    if (report)
        *report = d->report;
    PL_TRY(e);
    PL_TRY(pl_hsm_explain(pl_team_list_save(list, team->app->crypto, team->folder), "%s",
                          team->folder));
    pl_roster_draft_free(&team->draft);
    team->resumed = (struct pl_resumption){0};
    struct pl_vault_list *taken = list;
    list = NULL;
    PL_TRY(pl_anchor_follow(team->anchor, team->app, taken));
    team->anchor->unconfirmed = false;
    PL_TRY(pl_team_keep_annexes(team));
    PL_TRY(spread_holds(team));
    return pl_team_inform(team);
}

pl_err pl_team_publish(struct pl_team *team, struct pl_roster *next)
{
    return apply(team, next, NULL, NULL);
}

pl_err pl_team_apply(struct pl_team *team, const struct pl_approval *request,
                     struct pl_report *report)
{
    struct pl_roster *next =
        request ? request->content->roster.next : pl_chain_head(&team->anchor->list->chain);
    pl_hsm_enter();
    if (report)
        memset(report, 0, sizeof(*report));
    if (!next)
        return pl_hsm_explain(PL_FAIL(APPROVAL_FILE), "it is about a key, and not about the team");
    /* A vault that lacks the newest roster may need the annexes of those before it. */
    if (pl_chain_decided(&team->anchor->list->chain) < team->anchor->list->chain.n)
        PL_TRY(pl_team_keep_annexes(team));
    return apply(team, next, request, report);
}

/* A request carries an unchanged configuration only from its first signature on, and not at all if
 * a released program made that. */
static pl_err show_config(const struct pl_team *team, struct pl_approval *request)
{
    struct pl_roster_request *r = &request->content->roster;
    if (!r->next || !r->next->m.has_config || !pl_roster_is_shown_whole(r->current, r->next) ||
        pl_roster_request_config(r, request->crypto, r->next).n)
        return PL_OK;
    pl_wr_free(&r->config);
    PL_TRY(pl_config_obtain(&r->config, pl_team_sources(team), r->next));
    const pl_err e = pl_roster_request_show(r, request->crypto);
    request->content->info.display = e == PL_OK ? (const char *)r->display.p : "";
    return e;
}

/* The request has the annex that a signer's folder may lack. */
static pl_err give_signers_holds(const struct pl_team *team, const struct pl_roster_request *r)
{
    struct pl_roster *now = pl_chain_head(&team->anchor->list->chain);
    PL_TRY(pl_annex_inherit(now, team->app->crypto, r->current, PL_PART_LOGINS));
    PL_TRY(pl_team_require_annex(team));
    return spread_holds(team);
}

pl_err pl_team_check(const struct pl_team *team, struct pl_approval *request)
{
    pl_hsm_enter();
    PL_TRY(pl_approval_use_roster(request, pl_anchor_roster(team->anchor)));
    const struct pl_roster_request *r = &request->content->roster;
    if (r->next) {
        PL_TRY(pl_team_check_newcomers(team, r->current, r->next));
        pl_team_remember_withdrawn(team, r->current, r->next);
    }
    /* After a loss of vaults, a signer's folder may be the only one that has a hold. */
    if (r->next && pl_anchor_roster(team->anchor)->m.lost.n)
        PL_TRY(give_signers_holds(team, r));
    pl_wr_free(&request->later_holds);
    request->later_holds = pl_wr_heap(PL_LATER_HOLDS_BYTES);
    PL_TRY(pl_team_find_later_holds(&request->later_holds, team, request));
    return show_config(team, request);
}
