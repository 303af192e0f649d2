/* The holds that a request for a roster would end or bypass although it does not say so, usually
 * because they were signed after it. Only a change of credentials or roles can do that: a hold that
 * no roster keeps ends with its signer, and a suspension stops only the credentials that it lists.
 *
 * A request that bypasses a later suspension is refused. If the hold's signer leaves with the
 * request, a refusal would let a thief delay their own removal. The hold is then named instead, and
 * an administrator who stays can keep it by signing it again. */
#include "client/team/credentials.h"
#include "client/approvals/approval.h"
#include "client/holds/holds.h"
#include "client/team/documents.h"
#include "private/builds.h"
#include "private/holds.h"
#include "private/roster_warnings.h"

#include <string.h>

enum { HOLDS_MS = 3000, CREDENTIALS_MAX = 65 };

struct review {
    const struct pl_roster *now, *next;
    struct pl_hold_set set;
    struct pl_hold_list list[PL_VAULTS_MAX]; /* those of the request */
    size_t lists;
};

static void review_free(struct review *r)
{
    pl_hold_set_free(&r->set);
    for (size_t i = 0; i < r->lists; i++)
        pl_hold_list_free(&r->list[i]);
}

/* ---- What the next roster does to a hold ----------------------------------------------------- */

static bool can_be_suspended(const struct pl_roster_member *who)
{
    return who && !who->admin_bit && !who->maintains;
}

/* The SPKI hashes of one member's key and passkeys. */
struct credentials {
    struct pl_span v[CREDENTIALS_MAX];
    size_t n;
};

static struct credentials credentials_of(const struct pl_roster *r,
                                         const struct pl_roster_member *who)
{
    struct credentials c;
    c.n = pl_roster_credentials(c.v, CREDENTIALS_MAX, r, who);
    return c;
}

static bool changes_member(const struct pl_roster_member *was, const struct pl_roster *now,
                           const struct pl_roster *next)
{
    const struct credentials before = credentials_of(now, was);
    for (size_t i = 0; i < before.n; i++) {
        const struct pl_roster_member *is = pl_roster_by_credential(next, before.v[i].p);
        if (was->admin_bit && !(is && is->admin_bit))
            return true;
        if (can_be_suspended(was) && is && !can_be_suspended(is))
            return true;
    }
    const struct credentials after =
        credentials_of(next, pl_roster_named(next, pl_span_str(was->name)));
    for (size_t i = 0; can_be_suspended(was) && i < after.n; i++)
        if (pl_roster_by_credential(now, after.v[i].p) != was)
            return true;
    return false;
}

bool pl_roster_may_end_suspension(const struct pl_roster *now, const struct pl_roster *next)
{
    for (size_t i = 0; pl_roster_takes_holds(now) && i < now->m.members.n; i++)
        if (changes_member(&now->member[i], now, next))
            return true;
    return false;
}

/* Whether the member whom the hold suspends has a credential under `next` that it does not stop. */
static bool is_bypassed(const struct pl_hold *hold, const struct pl_roster *now,
                        const struct pl_roster *next)
{
    const struct pl_roster_member *member = pl_hold_member(hold, now);
    for (size_t i = 0; member && i < next->m.members.n; i++) {
        const bool has_name = strcmp(next->member[i].name, member->name) == 0;
        const struct credentials c = credentials_of(next, &next->member[i]);
        for (size_t k = 0; k < c.n; k++)
            if ((has_name || pl_hold_suspends(hold, now, c.v[k].p)) &&
                !pl_hold_suspends(hold, next, c.v[k].p))
                return true;
    }
    return false;
}

static bool stays_in_force(const struct review *r, const struct pl_hold *hold)
{
    return pl_hold_check(hold, r->next) == PL_OK;
}

static bool loses_effect(const struct review *r, const struct pl_hold *hold)
{
    if (is_bypassed(hold, r->now, r->next))
        return true;
    const bool has_subject =
        hold->m.subject != PL_API_HOLD_MEMBER || pl_hold_member(hold, r->next) != NULL;
    return has_subject && !stays_in_force(r, hold);
}

static bool has_same_subject(const struct review *r, const struct pl_hold *a,
                             const struct pl_hold *b)
{
    struct pl_build_id x, y;
    if (a->m.subject != b->m.subject)
        return false;
    if (pl_hold_retires(&x, a) && pl_hold_retires(&y, b))
        return pl_build_is_same(&x, &y);
    return pl_hold_member(a, r->now) == pl_hold_member(b, r->now) &&
           pl_span_eq(a->m.keys, b->m.keys) && a->m.min_version == b->m.min_version &&
           memcmp(a->m.policy, b->m.policy, sizeof(a->m.policy)) == 0;
}

static bool is_replaced(const struct review *r, const struct pl_hold *hold)
{
    for (size_t i = 0; i < r->set.n; i++)
        if (has_same_subject(r, hold, r->set.at[i]) && !loses_effect(r, r->set.at[i]))
            return true;
    return false;
}

/* ---- What the request shows ------------------------------------------------------------------ */

static bool is_in_request(const struct review *r, const struct pl_hold *hold)
{
    for (const struct pl_hold_list *list = r->list; list < r->list + r->lists; list++)
        for (size_t i = 0; i < pl_hold_list_items(list); i++)
            if (memcmp(pl_hold_list_item(list, r->now, i).id, hold->id, PL_HOLD_ID) == 0)
                return true;
    return pl_hold_is_kept(hold, r->now);
}

/* The display names each listed hold that ends, and each administrator whose flood ends unread. */
static bool is_displayed(const struct review *r, const struct pl_hold *hold)
{
    const struct pl_roster_member *signer = pl_hold_signer(hold, r->now);
    const bool is_of_flood = signer && signer->admin_bit & pl_hold_lists_omit(r->list, r->lists, 2);
    return !stays_in_force(r, hold) && (is_of_flood || is_in_request(r, hold));
}

static pl_err read_lists(struct review *r, const struct pl_approval *request)
{
    const struct pl_spans documents = request->content->roster.m.policies;
    for (size_t i = 0; i < documents.n && r->lists < PL_VAULTS_MAX; i++)
        if (pl_is_hold_list(documents.v[i]))
            PL_TRY(
                pl_hold_list_read(&r->list[r->lists++], request->crypto, r->now, documents.v[i]));
    return PL_OK;
}

static pl_err refuse_bypass(const struct pl_hold *hold, const struct pl_roster *now)
{
    char text[PL_HOLD_TEXT_SIZE];
    pl_hold_describe(text, hold, now);
    return pl_hsm_explain(PL_FAIL(CHANGE_OVERTAKEN),
                          "%s, after the request was made, and the request would end that; its "
                          "requester must make the change again",
                          text);
}

/* A readmission ends every retirement of its build, so the request must have listed them all. */
static pl_err readmit(struct pl_team *team, const struct review *r, const struct pl_build_id *build)
{
    struct pl_build_id other;
    for (size_t i = 0; i < team->holds->n; i++) {
        const struct pl_hold *hold = team->holds->at[i];
        if (pl_hold_retires(&other, hold) && pl_build_is_same(&other, build) &&
            !is_in_request(r, hold))
            return refuse_bypass(hold, pl_anchor_roster(team->anchor));
    }
    return pl_team_readmit(team, build->application, build->sha256);
}

pl_err pl_team_end_same_holds(struct pl_team *team, const struct pl_approval *request)
{
    struct review r PL_CLEANUP(review_free) = {.now = request->content->roster.current,
                                               .next = request->content->roster.next};
    struct pl_resumption *resumed = &team->resumed;
    struct pl_build_id build;
    if (!pl_roster_takes_holds(r.now))
        return PL_OK;
    PL_TRY(read_lists(&r, request));
    if (pl_hold_lists_omit(r.list, r.lists, 2))
        return pl_hsm_explain(PL_FAIL(TEAM_CHANGE), "it was made during a flood of holds");
    PL_TRY(pl_team_read_holds(team));
    for (size_t i = 0; i < team->holds->n; i++) {
        const struct pl_hold *hold = team->holds->at[i];
        if (!is_in_request(&r, hold) || stays_in_force(&r, hold))
            continue;
        if (pl_hold_retires(&build, hold))
            PL_TRY(readmit(team, &r, &build));
        PL_REQUIRE(resumed->ids < PL_MANIFEST_IDS, TEAM_CHANGE);
        memcpy(resumed->id[resumed->ids++], hold->id, PL_HOLD_ID);
        resumed->any = true;
    }
    return PL_OK;
}

static pl_err begin(struct review *r, const struct pl_team *team, const struct pl_approval *request)
{
    struct pl_document_sources from = pl_team_sources(team);
    from.deadline_ms = HOLDS_MS;
    PL_TRY(read_lists(r, request));
    PL_TRY(pl_hold_set_open(&r->set, from, r->now));
    return pl_hold_set_exchange(&r->set, from);
}

/* A hold has succeeded only if most vaults have it. Lost vaults can tell nobody of theirs. */
static pl_err check_answered(const struct review *r)
{
    const bool declares_loss = r->next->m.lost.n > r->now->m.lost.n;
    if (declares_loss || pl_roster_awaits_restore(r->now) ||
        2 * r->set.answered >= r->now->m.vaults.n)
        return PL_OK;
    return pl_hsm_explain(PL_FAIL(ROSTER_UNCONFIRMED),
                          "too few vaults have said whether this request would end a later "
                          "suspension, so nothing was changed; repeat the command");
}

static bool is_accepted(const struct pl_approval *request, const struct pl_hold *hold)
{
    return pl_ids_have(pl_wr_span(&request->accepted_holds), hold->id);
}

pl_err pl_team_find_later_holds(struct pl_wr *out, const struct pl_team *team,
                                const struct pl_approval *request)
{
    struct review r PL_CLEANUP(review_free) = {.now = request->content->roster.current,
                                               .next = request->content->roster.next};
    char text[PL_HOLD_TEXT_SIZE];
    if (!r.next || !pl_roster_may_end_suspension(r.now, r.next) ||
        memcmp(r.now->sha256, team->info.roster_sha256, sizeof(r.now->sha256)) != 0)
        return PL_OK;
    PL_TRY(begin(&r, team, request));
    PL_TRY(out ? PL_OK : check_answered(&r));
    for (size_t i = 0; i < r.set.n; i++) {
        const struct pl_hold *hold = r.set.at[i];
        if (!loses_effect(&r, hold) || is_displayed(&r, hold) || is_accepted(request, hold) ||
            is_replaced(&r, hold))
            continue;
        if (pl_hold_signer(hold, r.next) && !is_in_request(&r, hold))
            return refuse_bypass(hold, r.now);
        if (!out)
            continue;
        pl_hold_describe(text, hold, r.now);
        pl_wr_vec(out, pl_span(text, strlen(text) + 1));
        pl_wr_vec(out, hold->text);
    }
    return out ? pl_wr_end(out) : PL_OK;
}

/* ---- A change that is drafted again ---------------------------------------------------------- */

static bool changes_role_or_credentials(const struct review *r, const char *member)
{
    const struct pl_roster_member *was = pl_roster_named(r->now, pl_span_str(member));
    const struct pl_roster_member *is = pl_roster_named(r->next, pl_span_str(member));
    if (!was || !is)
        return was != is;
    const struct credentials after = credentials_of(r->next, is);
    for (size_t i = 0; i < after.n; i++)
        if (pl_roster_by_credential(r->now, after.v[i].p) != was)
            return true;
    return can_be_suspended(was) != can_be_suspended(is);
}

static pl_err check_known(const struct pl_hold *hold, const struct pl_roster *now,
                          const struct pl_approval *request)
{
    struct review r PL_CLEANUP(review_free) = {.now = request->content->roster.current,
                                               .next = request->content->roster.next};
    if (!changes_role_or_credentials(&r, pl_hold_member(hold, now)->name))
        return PL_OK;
    if (pl_roster_takes_holds(r.now))
        PL_TRY(read_lists(&r, request));
    return is_in_request(&r, hold) ? PL_OK : refuse_bypass(hold, now);
}

/* A redraft lists every present hold, so only the first requests show which holds are later. */
pl_err pl_team_check_redraft(const struct pl_team *team, const struct pl_approval *redraft,
                             struct pl_approval *const *request, size_t n)
{
    struct review r PL_CLEANUP(review_free) = {.now = redraft->content->roster.current,
                                               .next = redraft->content->roster.next};
    if (!pl_roster_may_end_suspension(r.now, r.next))
        return PL_OK;
    PL_TRY(begin(&r, team, redraft));
    PL_TRY(check_answered(&r));
    for (size_t i = 0; i < r.set.n; i++) {
        const struct pl_hold *hold = r.set.at[i];
        if (!is_bypassed(hold, r.now, r.next) || is_replaced(&r, hold))
            continue;
        for (size_t k = 0; k < n; k++)
            PL_TRY(check_known(hold, r.now, request[k]));
    }
    return PL_OK;
}

/* ---- The signer's choice --------------------------------------------------------------------- */

pl_err pl_later_hold_accept(struct pl_approval *request, const struct pl_later_hold *later)
{
    struct pl_hold *hold PL_CLEANUP(pl_hold_cleanup) = NULL;
    PL_TRY(pl_hold_load(&hold, request->crypto, pl_span_of(later->hold)));
    if (!request->accepted_holds.n)
        request->accepted_holds = pl_wr_heap(PL_LATER_HOLDS_BYTES);
    pl_wr_bytes(&request->accepted_holds, PL_ARR(hold->id));
    pl_ascending_make(&request->accepted_holds, PL_HOLD_ID);
    return pl_wr_end(&request->accepted_holds);
}

/* Lists the member's credentials under both rosters. */
static pl_err list_credentials(struct pl_api_hold *m, struct pl_span out[static CREDENTIALS_MAX],
                               const struct pl_roster_request *r,
                               const struct pl_roster_member *member)
{
    const struct pl_roster_member *next = pl_roster_named(r->next, pl_span_str(member->name));
    size_t n = pl_roster_credentials(out, CREDENTIALS_MAX, r->current, member);
    if (next && !can_be_suspended(next))
        return pl_hsm_explain(PL_FAIL(TEAM_CHANGE), "%s cannot be suspended in their new role",
                              member->name);
    const struct credentials later = credentials_of(r->next, next);
    for (size_t i = 0; i < later.n; i++) {
        if (pl_roster_by_credential(r->current, later.v[i].p) == member)
            continue;
        PL_REQUIRE(n < CREDENTIALS_MAX, LIST_LONG);
        out[n++] = later.v[i];
    }
    m->credentials = (struct pl_spans){out, n};
    return PL_OK;
}

pl_err pl_later_hold_keep(struct pl_hsm *hsm, const struct pl_approval *request,
                          const struct pl_later_hold *later)
{
    const struct pl_roster_request *r = &request->content->roster;
    const struct pl_roster_member *self = pl_roster_by_key(r->next, hsm->app->spki_sha256);
    struct pl_hold *hold PL_CLEANUP(pl_hold_cleanup) = NULL;
    struct pl_span credential[CREDENTIALS_MAX];
    struct pl_warning unused;
    pl_hsm_enter();
    if (!self || !self->admin_bit)
        return pl_hsm_explain(PL_FAIL(TEAM_ROLE),
                              "only an administrator whose key stays can keep a restriction");
    PL_TRY(pl_hold_load(&hold, request->crypto, pl_span_of(later->hold)));
    struct pl_api_hold m = hold->m;
    const struct pl_roster_member *member = pl_hold_member(hold, r->current);
    if (member)
        PL_TRY(list_credentials(&m, credential, r, member));
    return pl_hold_issue(&unused, hsm, m);
}
