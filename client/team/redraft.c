/* Drafting the changes of earlier requests again, on the present roster. Each entry that a request
 * changes must still be as that request found it, or already as it wants it. */
#include "policy/customer.h"
#include "client/earlier/upgrade.h"
#include "private/builds.h"
#include "client/approvals/approval.h"
#include "client/approvals/roster_display.h"
#include "client/team/draft.h"
#include "private/customers.h"
#include "policy/change.h"
#include "private/holds.h"
#include "private/logins.h"
#include "private/requests.h"

#include <stdio.h>
#include <string.h>

enum { REASON_BYTES = 1024 }; /* as in api.def */

struct merge {
    struct pl_team *team;
    const struct pl_roster_request *request;
    const struct pl_roster *was, *is; /* the request's */
    struct pl_roster *ours;           /* the draft before this request */
};

static void merge_free(struct merge *m) { pl_roster_put(m->ours); }

static pl_err conflict(const char *what, const char *name)
{
    return pl_hsm_explain(PL_FAIL(TEAM_CHANGE), "both concern %s%s", what, name);
}

/* The fields that this file merges, or that each draft sets. A change of any other field is
 * refused. Those of the vaults and custodians were checked against their keys when the request was
 * made. */
static const char *const roster_fields[] = {
    "basis",    "date",   "groups",   "members", "new_basis", "nonce",     "passkeys", "policies",
    "previous", "quorum", "replicas", "serial",  "team",      "threshold", NULL};
static const char *const annex_fields[] = {"applications",
                                           "customers",
                                           "holds",
                                           "logins",
                                           "logins_bytes",
                                           "logins_sha256",
                                           "numbered_holds",
                                           "policies_sha256",
                                           "safe_defaults",
                                           "strict",
                                           "typ",
                                           "withdrawn",
                                           NULL};

/* Refuses if `other` lacks a field of `object`, or has another value, and the field is not merged.
 */
static pl_err check_fields(struct pl_span object, struct pl_span other, const char *const *merged)
{
    char name[PL_JSON_KEY_BYTES + 1];
    struct pl_json j;
    pl_json_init(&j, object.n ? object : PL_LIT("{}"));
    for (pl_json_object(&j); pl_json_key_copy(&j, name, sizeof(name)); pl_json_skip(&j)) {
        const char *const *field = merged;
        while (*field && strcmp(*field, name) != 0)
            field++;
        if (!*field && !pl_span_eq(pl_json_member(object, name), pl_json_member(other, name)))
            return pl_hsm_explain(PL_FAIL(TEAM_CHANGE), "it changes the roster's `%s`", name);
    }
    return pl_json_end(&j);
}

static pl_err check_kind(const struct merge *m)
{
    PL_TRY(check_fields(m->was->statement, m->is->statement, roster_fields));
    PL_TRY(check_fields(m->is->statement, m->was->statement, roster_fields));
    PL_TRY(check_fields(m->was->annex, m->is->annex, annex_fields));
    PL_TRY(check_fields(m->is->annex, m->was->annex, annex_fields));
    const bool repeatable = !pl_roster_awaits_restore(m->was) &&
                            !pl_roster_awaits_restore(m->ours) &&
                            !pl_losses_among(m->request->m.policies).n;
    return pl_hsm_explain(repeatable ? PL_OK : PL_FAIL(TEAM_CHANGE),
                          "it concerns the vaults or their custodians");
}

/* ---- People ---------------------------------------------------------------------------------- */

static bool same_member(const struct pl_api_team_member *a, const struct pl_api_team_member *b)
{
    return a && b ? a->role == b->role && pl_span_eq(a->key, b->key) : a == b;
}

static pl_err merge_member(const struct merge *m, const char *name)
{
    struct pl_roster_draft *d = m->team->draft;
    const struct pl_api_team_member *was = pl_roster_entry(m->was, name),
                                    *is = pl_roster_entry(m->is, name),
                                    *ours = pl_roster_entry(m->ours, name);
    size_t at = 0;
    if (same_member(was, is) || same_member(ours, is))
        return PL_OK;
    if (!same_member(ours, was))
        return conflict("the member ", name);
    if (!is)
        return pl_team_change(m->team, &(struct pl_team_change){.remove = true, .member = name});
    while (at < d->m.members.n && strcmp(d->member[at].name, name) != 0)
        at++;
    PL_REQUIRE(at < PL_ROSTER_MEMBERS, TEAM_CHANGE);
    d->member[at] = *is;
    d->m.members.n += at == d->m.members.n;
    return PL_OK;
}

static pl_err merge_passkeys(const struct merge *m)
{
    struct pl_roster_draft *d = m->team->draft;
    size_t n = 0;
    for (const struct pl_api_team_passkey *k = d->passkey; k < d->passkey + d->m.passkeys.n; k++)
        if (!pl_roster_has_passkey(m->was, k) || pl_roster_has_passkey(m->is, k))
            d->passkey[n++] = *k;
    for (size_t i = 0; i < m->is->m.passkeys.n; i++) {
        const struct pl_api_team_passkey *k = &m->is->m.passkeys.v[i];
        if (pl_roster_has_passkey(m->was, k) || pl_roster_has_passkey(m->ours, k))
            continue;
        /* A member gets a new key after a theft, and the thief may have enrolled this passkey. */
        const struct pl_api_team_member *owner = pl_roster_entry(m->ours, k->member);
        if (!same_member(owner, pl_roster_entry(m->was, k->member)) &&
            !same_member(owner, pl_roster_entry(m->is, k->member)))
            return conflict("the member ", k->member);
        PL_REQUIRE(n < PL_ROSTER_LIST, TEAM_CHANGE);
        d->passkey[n++] = *k;
    }
    d->m.passkeys.n = n;
    return PL_OK;
}

static bool is_in(const struct pl_roster *r, struct pl_span member, const char *group)
{
    return pl_roster_in_group(r, pl_roster_named(r, member), pl_span_str(group));
}

/* Adds or removes what the group has in one of the request's rosters, and lacks in the other. */
static pl_err merge_group(const struct merge *m, const struct pl_api_team_group *g, bool removes)
{
    const struct pl_roster *other = removes ? m->is : m->was;
    char name[PL_POLICY_NAME + 1];
    for (const struct pl_span *who = g->members.v; who && who < g->members.v + g->members.n;
         who++) {
        if (is_in(other, *who, g->name) || is_in(m->ours, *who, g->name) != removes)
            continue;
        (void)snprintf(name, sizeof(name), "%.*s", (int)who->n, (const char *)who->p);
        PL_TRY(pl_team_change(m->team, &(struct pl_team_change){
                                           .remove = removes, .group = g->name, .member = name}));
    }
    const struct pl_span group = pl_span_str(g->name);
    if (pl_roster_has_group(other, group) || pl_roster_has_group(m->ours, group) != removes)
        return PL_OK;
    return pl_team_change(m->team, &(struct pl_team_change){.remove = removes, .group = g->name});
}

static pl_err merge_people(const struct merge *m)
{
    for (size_t g = 0; g < m->was->m.groups.n; g++)
        PL_TRY(merge_group(m, &m->was->m.groups.v[g], true));
    for (size_t i = 0; i < m->was->m.members.n; i++)
        if (!pl_roster_entry(m->is, m->was->member[i].name))
            PL_TRY(merge_member(m, m->was->member[i].name));
    for (size_t i = 0; i < m->is->m.members.n; i++)
        PL_TRY(merge_member(m, m->is->member[i].name));
    for (size_t g = 0; g < m->is->m.groups.n; g++)
        PL_TRY(merge_group(m, &m->is->m.groups.v[g], false));
    return merge_passkeys(m);
}

/* ---- Policies -------------------------------------------------------------------------------- */

/* The draft may have no version of this name that the request does not know. */
static pl_err check_versions(const struct merge *m, const char *name)
{
    for (size_t i = 0; i < m->ours->approved.n; i++) {
        const struct pl_api_team_policy *one = &m->ours->approved.v[i];
        if (strcmp(one->name, name) == 0 && pl_is_unapproved_in(m->was, one) &&
            pl_is_unapproved_in(m->is, one))
            return conflict("the policy ", name);
    }
    return PL_OK;
}

/* It follows the other versions of its name, because the last is the newest. */
static pl_err add_policy(const struct merge *m, const struct pl_api_team_policy *one)
{
    const struct pl_approved_policies all = pl_team_draft_policies(m->team);
    const struct pl_spans texts = m->request->m.policies;
    uint8_t digest[PL_SHA256_BYTES];
    size_t at = all.n;
    for (size_t i = 0; i < m->was->approved.n; i++) {
        const struct pl_api_team_policy *former = &m->was->approved.v[i];
        if (strcmp(former->name, one->name) == 0 && pl_is_unapproved_in(m->ours, former))
            return conflict("the policy ", one->name);
    }
    for (size_t i = 0; i < all.n; i++)
        if (strcmp(all.v[i].name, one->name) == 0)
            at = i + 1;
    for (size_t i = 0; i < texts.n; i++)
        if (pl_policy_common(m->team->app->crypto, digest, texts.v[i]) == PL_OK &&
            memcmp(digest, one->sha256, sizeof(digest)) == 0)
            return pl_team_draft_policy(m->team, at, one, texts.v[i]);
    return PL_FAIL(APPROVAL_FILE);
}

static pl_err merge_policies(const struct merge *m)
{
    for (size_t i = 0; i < m->is->approved.n; i++) {
        const struct pl_api_team_policy *one = &m->is->approved.v[i];
        if (!pl_is_unapproved_in(m->was, one) || !pl_is_unapproved_in(m->ours, one))
            continue;
        PL_TRY(check_versions(m, one->name));
        PL_TRY(add_policy(m, one));
    }
    for (size_t i = 0; i < m->was->approved.n; i++) {
        const struct pl_api_team_policy *one = &m->was->approved.v[i];
        const struct pl_approved_policies all = pl_team_draft_policies(m->team);
        if (!pl_is_unapproved_in(m->is, one))
            continue;
        PL_TRY(check_versions(m, one->name));
        if (pl_approved_find(all, one) < all.n)
            PL_TRY(pl_team_draft_withdrawal(m->team, pl_approved_find(all, one)));
    }
    return PL_OK;
}

/* ---- The annex and the numbers --------------------------------------------------------------- */

static pl_err merge_logins(const struct merge *m, const struct pl_roster *of)
{
    char name[PL_JSON_KEY_BYTES + 1];
    struct pl_json j;
    pl_json_init_wide(&j, pl_roster_logins(of));
    for (pl_json_object(&j); pl_json_key_copy(&j, name, sizeof(name)); pl_json_skip(&j)) {
        const struct pl_span was = pl_json_member_wide(pl_roster_logins(m->was), name);
        const struct pl_span is = pl_json_member_wide(pl_roster_logins(m->is), name);
        const struct pl_span ours = pl_json_member_wide(pl_team_draft_logins(m->team), name);
        if (pl_span_eq(was, is) || pl_span_eq(ours, is))
            continue;
        if (!pl_span_eq(ours, was))
            return conflict("the logins ", name);
        PL_TRY(pl_team_set_logins(m->team, name, pl_bytes_of(is)));
    }
    return PL_OK;
}

/* A build leaves a list only through its retirement, which every draft follows. */
static pl_err merge_builds(const struct merge *m)
{
    for (size_t i = 0; i < m->is->listed.n; i++) {
        const struct pl_listed_build *b = &m->is->listed.at[i];
        if (!pl_roster_lists(m->was, b->id.application, b->id.sha256))
            PL_TRY(pl_team_admit(m->team, b->id.application, b->id.name, pl_bytes_of(b->profile),
                                 NULL));
    }
    return PL_OK;
}

static pl_err merge_customers(const struct merge *m)
{
    struct pl_customers each;
    char name[PL_POLICY_NAME + 1];
    for (pl_customers_begin(&each, m->was->customers); pl_customers_next(&each);) {
        struct pl_span listed;
        if (pl_roster_customer(NULL, m->is, each.key) ||
            !pl_roster_customer(&listed, m->ours, each.key))
            continue;
        (void)snprintf(name, sizeof(name), "%.*s", (int)listed.n, (const char *)listed.p);
        PL_TRY(pl_team_remove_customer(m->team, name));
    }
    for (pl_customers_begin(&each, m->is->customers); pl_customers_next(&each);) {
        (void)snprintf(name, sizeof(name), "%.*s", (int)each.name.n, (const char *)each.name.p);
        if (!pl_roster_customer(NULL, m->was, each.key))
            PL_TRY(pl_team_admit_customer(m->team, name, each.key));
    }
    return PL_OK;
}

static pl_err merge_number(uint64_t *ours, uint64_t was, uint64_t is, const char *what)
{
    if (was == is || *ours == is)
        return PL_OK;
    if (*ours != was)
        return conflict(what, "");
    *ours = is;
    return PL_OK;
}

static pl_err merge_numbers(const struct merge *m)
{
    struct pl_roster_draft *d = m->team->draft;
    const struct pl_api_roster *was = &m->was->m, *is = &m->is->m;
    uint64_t threshold = d->m.has_threshold ? d->m.threshold : 0;
    PL_TRY(merge_number(&d->m.quorum, was->quorum, is->quorum, "the quorum"));
    PL_TRY(merge_number(&d->m.replicas, was->replicas, is->replicas, "the replicas"));
    PL_TRY(merge_number(&threshold, was->threshold, is->threshold, "the threshold"));
    d->m.threshold = threshold;
    d->m.has_threshold = threshold > 0;
    d->new_basis |= is->new_basis && pl_roster_same_admins(m->was, m->is);
    return PL_OK;
}

/* ---- The request ----------------------------------------------------------------------------- */

/* The draft then borrows from the request. */
static pl_err merge(struct pl_team *team, const struct pl_approval *request)
{
    const struct pl_roster_request *r = &request->content->roster;
    struct merge m PL_CLEANUP(merge_free) = {team, r, r->current, r->next, NULL};
    PL_TRY(pl_draft_repeat_upgrade(team, m.was, m.is));
    PL_TRY(pl_draft_begin(team));
    PL_TRY(pl_roster_draft_load(&m.ours, team));
    PL_TRY(check_kind(&m));
    PL_TRY(merge_people(&m));
    PL_TRY(merge_policies(&m));
    PL_TRY(merge_logins(&m, m.was));
    PL_TRY(merge_logins(&m, m.is));
    PL_TRY(merge_builds(&m));
    PL_TRY(merge_customers(&m));
    PL_TRY(merge_numbers(&m));
    return pl_team_end_same_holds(team, request);
}

/* A manifest keeps every hold that stays in force. `team resume --all` also ends the kept holds
 * that no vault lists, which a merge cannot find. */
static pl_err check_holds_end(const struct pl_roster *next, const struct pl_roster_request *request)
{
    const struct pl_manifest *was = &request->current->manifest, *is = &request->next->manifest;
    for (size_t at = 0; at < next->manifest.kept.n; at += PL_HOLD_ID) {
        const uint8_t *id = next->manifest.kept.p + at;
        const bool is_dropped = pl_ids_have(was->kept, id) && !pl_ids_have(is->kept, id);
        if (is_dropped || pl_ids_have(is->lifted, id))
            return pl_hsm_explain(PL_FAIL(TEAM_CHANGE), "it ends a hold that it does not list");
    }
    return PL_OK;
}

static pl_err draft_all(struct pl_approval **out, struct pl_team *team,
                        struct pl_approval *const *request, size_t n)
{
    char text[REASON_BYTES + 1] = "";
    struct pl_wr reasons = pl_wr_fixed(text, REASON_BYTES);
    for (size_t i = 0; i < n; i++) {
        const char *reason = pl_approval_about(request[i])->reason;
        PL_TRY(merge(team, request[i]));
        pl_wr_str(&reasons, reasons.n && *reason ? "; " : "");
        pl_wr_str(&reasons, reason);
    }
    PL_REQUIRE(pl_wr_end(&reasons) == PL_OK, TEAM_CHANGE);
    PL_TRY(pl_team_request(team, text, out));
    const struct pl_roster *next =
        *out ? (*out)->content->roster.next : pl_anchor_roster(team->anchor);
    for (size_t i = 0; i < n; i++)
        PL_TRY(check_holds_end(next, &request[i]->content->roster));
    return *out ? pl_team_check_redraft(team, *out, request, n) : PL_OK;
}

pl_err pl_team_redraft(struct pl_approval **out, struct pl_team *team,
                       struct pl_approval *const *request, size_t n)
{
    *out = NULL;
    PL_ASSERT(!team->draft);
    const pl_err e = draft_all(out, team, request, n);
    pl_roster_draft_free(&team->draft);
    team->resumed = (struct pl_resumption){0};
    return e;
}
