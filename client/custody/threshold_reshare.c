/* Ceremonies on an existing key: the custody loop's reshare, and the command's. */
#include "client/custody/apart.h"
#include "client/custody/threshold.h"
#include "base/message.h"
#include "client/use_document.h"
#include "client/vault_list/list.h"
#include "private/approval.h"
#include "policy/params.h"
#include "policy/transfer.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

enum { ATTEMPTS_MAX = 3 };

struct reshare {
    struct pl_custody *c;
    struct pl_threshold_order o;
    bool repairs; /* nobody has asked for it, so only what is lost is replaced */
    struct pl_threshold_outcome outcome;
    struct pl_members_view view;
    pl_member_set distrusted;             /* dealers that an earlier attempt has blamed */
    struct pl_copy *next[PL_MEMBERS_MAX]; /* the new members */
    unsigned n;
    struct pl_wr policy[PL_MEMBERS_MAX]; /* at those that lack the key */
    struct pl_span absent[PL_MEMBERS_MAX];
    uint8_t dates[PL_KEY_VERSIONS_MAX][sizeof(uint32_t)];
    struct pl_ceremony ceremony;
};

static void reshare_free(struct reshare **p)
{
    struct reshare *r = *p;
    if (!r)
        return;
    pl_ceremony_free(&r->ceremony);
    for (size_t i = 0; i < PL_MEMBERS_MAX; i++)
        pl_wr_free(&r->policy[i]);
    pl_members_view_free(&r->view);
    free(r);
}

static pl_err reshare_new(struct reshare **out, struct pl_custody *c)
{
    PL_REQUIRE((*out = calloc(1, sizeof(**out))), NO_MEMORY);
    (*out)->c = c;
    return PL_OK;
}

static bool is_named(const uint8_t *vault_id, const char *const *prefix, size_t n)
{
    for (size_t i = 0; i < n; i++)
        if (pl_id_starts_with(vault_id, prefix[i]))
            return true;
    return false;
}

static struct pl_copy *copy_at(const struct pl_custody *c, const uint8_t *vault_id)
{
    PL_EACH_COPY(copy, &c->plan)
        if (memcmp(copy->vault_id, vault_id, PL_ID_BYTES) == 0)
            return copy;
    return NULL;
}

/* The vault that the vault list or roster puts in this one's place, or NULL. */
static struct pl_copy *successor_of(const struct pl_custody *c, const uint8_t *vault_id)
{
    const struct pl_api_listed_vault *next =
        c->run->anchor->follows ? pl_vault_list_successor(c->run->anchor->list, vault_id) : NULL;
    return next ? copy_at(c, next->vault_id) : NULL;
}

/* ---- The new members ------------------------------------------------------------------------ */

static const struct pl_copy *first_member(const struct reshare *r)
{
    return pl_members_first(r->c, &r->view);
}

/* The index of this vault among the ceremony's parties, or their number. */
static size_t find_party(const struct pl_ceremony *c, const uint8_t *vault_id)
{
    size_t i = 0;
    while (i < c->parties && memcmp(c->party[i].place.vault_id, vault_id, PL_ID_BYTES) != 0)
        i++;
    return i;
}

static bool deals(const struct reshare *r, const struct pl_copy *copy)
{
    const size_t i = find_party(&r->ceremony, copy->vault_id);
    return i < r->ceremony.parties && r->ceremony.party[i].dealer;
}

/* Frozen dealers give no share to another active copy. A repair prefers a frozen member to none. */
static bool state_fits(const struct reshare *r, const struct pl_copy *copy)
{
    const bool frozen = r->ceremony.m.frozen;
    if (copy->state == PL_COPY_ACTIVE)
        return !frozen || deals(r, copy);
    return pl_plan_can_reshare(&r->c->plan, copy) && (frozen || r->repairs);
}

/* A member of a team's key that has missed the recorded change of policy deals under its own. */
static bool lags(const struct reshare *r, const struct pl_copy *copy)
{
    return r->c->plan.of_team && copy->policy_due && deals(r, copy) &&
           memcmp(copy->policy, first_member(r)->policy, sizeof(copy->policy)) != 0;
}

static bool can_be_member(const struct reshare *r, const struct pl_copy *copy)
{
    const struct pl_copy *first = first_member(r);
    const bool reusable =
        first && state_fits(r, copy) &&
        (memcmp(copy->policy, first->policy, sizeof(copy->policy)) == 0 || lags(r, copy));
    return copy->accepted && (copy->state == PL_COPY_ABSENT || reusable);
}

static pl_err explain_unable(const struct reshare *r, const uint8_t *vault_id,
                             const struct pl_copy *copy)
{
    const struct pl_short_id id = pl_short_id_of(vault_id);
    if (!copy || !pl_copy_is_known(copy))
        return pl_hsm_explain(
            PL_FAIL(NET_CONNECT),
            "every new member must take part, and vault %s does not answer; try again when it "
            "does, and run `pleiad status` for the cause if that lasts",
            id.text);
    if (copy->state == PL_COPY_ACTIVE && !state_fits(r, copy))
        return pl_hsm_explain(PL_FAIL(STATE),
                              "the key is frozen, but its copy in vault %s is not; have an "
                              "administrator run `pleiad key freeze`",
                              id.text);
    if (copy->state != PL_COPY_ABSENT && !state_fits(r, copy))
        return pl_hsm_explain(
            PL_FAIL(STATE),
            "the key is frozen or deleted in vault %s; unfreeze it, or destroy it "
            "there if that is a former copy",
            id.text);
    if (!copy->eligible)
        return pl_hsm_explain(PL_FAIL(SPLIT_FEW), "vault %s takes no new keys", id.text);
    return pl_hsm_explain(copy->accepted ? PL_FAIL(CEREMONY_POLICY) : PL_FAIL(TRANSFER_PROFILE),
                          "vault %s", id.text);
}

/* Who is to keep this member's place; NULL if it is vacant. */
static pl_err keeper_of(struct pl_copy **out, const struct reshare *r, unsigned number)
{
    const struct pl_custody *c = r->c;
    const uint8_t *id = pl_membership_id(&r->view.m, number);
    struct pl_copy *held = r->view.copy[number - 1], *successor = successor_of(c, id);
    struct pl_copy *copy = held ? held : copy_at(c, id);
    const bool listed = pl_run_find(c->run, id) < c->run->places;
    *out = NULL;
    if (is_named(id, r->o.replace, r->o.replaced) ||
        (copy && is_named(copy->vault_id, r->o.replace, r->o.replaced)) || (!listed && !held) ||
        (r->repairs && successor && successor != held))
        return PL_OK;
    if (!copy || !can_be_member(r, copy))
        return explain_unable(r, id, copy);
    *out = copy;
    return PL_OK;
}

static size_t place_of(const struct reshare *r, const struct pl_copy *copy)
{
    return pl_run_find(r->c->run, copy->vault_id);
}

static pl_err select_member(struct pl_choice *s, const struct reshare *r,
                            const struct pl_copy *copy)
{
    if (s->n == PL_MEMBERS_MAX || !pl_choice_add(s, place_of(r, copy)))
        return pl_hsm_explain(PL_FAIL(PLATFORM_TWICE), "vault %s",
                              pl_short_id_of(copy->vault_id).text);
    return PL_OK;
}

static pl_err select_added(struct pl_choice *s, const struct reshare *r)
{
    const struct pl_run *run = r->c->run;
    for (size_t i = 0; i < r->o.added; i++) {
        const struct pl_place *place = pl_find_place(run->place, run->places, r->o.add[i]);
        if (!place)
            return pl_hsm_explain(PL_FAIL(CALL_ARGUMENT),
                                  "exactly one listed vault must have an id that starts with %s",
                                  r->o.add[i]);
        const struct pl_copy *copy = copy_at(r->c, place->vault_id);
        if (s->set >> (place - run->place) & 1)
            continue;
        PL_TRY(copy && can_be_member(r, copy) ? select_member(s, r, copy)
                                              : explain_unable(r, place->vault_id, copy));
    }
    return PL_OK;
}

/* Says whether this copy's vault may take a vacant place, and ranks it. Successors come first, and
 * last a replaced vault that has lost the key; otherwise the plan's order decides. A machine that
 * has had a member's subkeys can take only that place again. */
static void describe_candidate(struct pl_choice *s, const struct reshare *r,
                               const struct pl_copy *copy)
{
    bool succeeds = false, crosses = r->view.m.encrypts;
    bool known = is_named(copy->vault_id, r->o.replace, r->o.replaced);
    uint8_t line[PL_LINE_BYTES];
    memcpy(line + 1, copy->machine, PL_LINE_BYTES - 1);
    for (unsigned i = 1; i <= r->view.m.n; i++) {
        const uint8_t *id = pl_membership_id(&r->view.m, i);
        line[0] = (uint8_t)i;
        succeeds |= !r->next[i - 1] && successor_of(r->c, id) == copy;
        known |= r->view.copy[i - 1] == copy || memcmp(id, copy->vault_id, PL_ID_BYTES) == 0;
        crosses &= r->next[i - 1] || pl_lines_cross(r->view.m.lines, line);
    }
    const bool is_free =
        known ? copy->state == PL_COPY_ABSENT : !successor_of(r->c, copy->vault_id);
    if (crosses || !(succeeds || is_free) || !can_be_member(r, copy))
        return;
    struct pl_candidate *v = &s->candidate[place_of(r, copy)];
    v->usable = true;
    v->rank = (succeeds ? 0 : 1U + known) * r->c->plan.n + (size_t)(copy - r->c->plan.copy);
}

static bool has_had_place(const struct reshare *r, const struct pl_copy *copy, unsigned number)
{
    uint8_t line[PL_LINE_BYTES] = {(uint8_t)number};
    memcpy(line + 1, copy->machine, PL_LINE_BYTES - 1);
    return number <= r->view.m.n &&
           (pl_lines_have(r->view.m.lines, line) ||
            successor_of(r->c, pl_membership_id(&r->view.m, number)) == copy);
}

/* Members that stay keep their numbers, as far as those remain. */
static void number_members(struct reshare *r, const struct pl_choice *s)
{
    for (unsigned i = r->n; i < PL_MEMBERS_MAX; i++)
        r->next[i] = NULL;
    for (unsigned pass = 0; pass < 2; pass++)
        for (size_t at = 0; at < s->n; at++) {
            struct pl_copy *copy = copy_at(r->c, r->c->run->place[s->chosen[at]].vault_id);
            bool numbered = false;
            for (unsigned i = 0; i < r->n; i++)
                numbered |= r->next[i] == copy;
            for (unsigned i = 0; !numbered && i < r->n; i++) {
                numbered = !r->next[i] && (pass == 1 || has_had_place(r, copy, i + 1));
                r->next[i] = numbered ? copy : r->next[i];
            }
        }
}

static pl_err explain_vacancy(pl_err e, const struct reshare *r)
{
    return pl_hsm_explain(e,
                          "no vault can take the vacant place; %sstart or add one, on a machine "
                          "that has never had another member's subkeys",
                          r->o.replaced ? "if the replaced member's vault still serves, `pleiad "
                                          "repair` gives it its share; otherwise "
                                        : "");
}

static bool is_bound(const struct reshare *r)
{
    return pl_selection_is_bound(r->c->run, &r->view.m, r->ceremony.m.has_absent);
}

/* A repair gives no provider k members anew. A person's reshare avoids that only where it can. */
static pl_err begin_choice(struct pl_choice *out, const struct reshare *r, size_t k)
{
    struct pl_choice_rule rule = {
        .n = r->n, .vendors = r->ceremony.m.vendors, .k = k, .keeps_apart = r->repairs};
    if (r->repairs)
        PL_TRY(pl_custody_tolerated(&rule.tolerated, r->c));
    else if (is_bound(r))
        rule.k = 0;
    pl_selection_begin(out, r->c->run, rule);
    return PL_OK;
}

static pl_err fill_places(struct pl_choice *s, const struct reshare *r)
{
    PL_EACH_COPY(copy, &r->c->plan)
        describe_candidate(s, r, copy);
    if (r->repairs && is_bound(r))
        PL_TRY(pl_selection_require_apart(s));
    const pl_err e = pl_selection_fill(s, r->n);
    if (e != PL_OK && s->n < r->n && r->view.m.encrypts && !s->kept_apart)
        return explain_vacancy(e, r);
    return e;
}

static pl_err choose_members(struct reshare *r)
{
    struct pl_choice s;
    const size_t k = r->o.threshold ? r->o.threshold : r->view.m.k;
    const size_t n = r->o.members ? r->o.members : r->view.m.n;
    PL_REQUIRE(!r->view.m.encrypts || (k == r->view.m.k && n == r->view.m.n), SUBKEY_RESHARE);
    PL_TRY(pl_hsm_explain(pl_threshold_check(r->c->stored.d.type, k, n), "%zu of %zu", k, n));
    if (r->ceremony.m.frozen && (k != r->view.m.k || n != r->view.m.n))
        return pl_hsm_explain(PL_FAIL(STATE), "a frozen key keeps its threshold and its number of "
                                              "members; unfreeze it first");
    r->n = (unsigned)n;
    PL_TRY(begin_choice(&s, r, k));
    memset((void *)r->next, 0, sizeof(r->next));
    for (unsigned i = 0; i < r->view.m.n; i++) {
        PL_TRY(keeper_of(&r->next[i], r, i + 1));
        if (r->next[i])
            PL_TRY(select_member(&s, r, r->next[i]));
    }
    PL_TRY(select_added(&s, r));
    if (s.n > n)
        return pl_hsm_explain(PL_FAIL(CALL_ARGUMENT),
                              "%zu vaults would be members, and the key is to have %zu; name each "
                              "one that leaves with --replace",
                              s.n, n);
    PL_TRY(fill_places(&s, r));
    number_members(r, &s);
    r->ceremony.m.threshold = k;
    return k == r->view.m.k ? PL_OK : pl_selection_check_threshold(&s, r->c->run, r->c->crypto, k);
}

/* ---- The terms ------------------------------------------------------------------------------ */

static struct pl_party *party_of(struct reshare *r, const struct pl_copy *copy)
{
    struct pl_ceremony *c = &r->ceremony;
    const size_t i = find_party(c, copy->vault_id);
    if (i == c->parties)
        c->party[c->parties++] =
            (struct pl_party){.place = pl_location_of(r->c, copy)->replica.place};
    return &c->party[i];
}

/* A new member takes the dates of derived versions from the terms. */
static void list_dates(struct reshare *r)
{
    struct pl_api_terms *m = &r->ceremony.m;
    const struct pl_api_key *key = &pl_location_of(r->c, first_member(r))->seen.key;
    for (size_t i = 0; i < key->versions.n; i++) {
        const struct pl_api_key_version *v = &key->versions.v[i];
        struct pl_wr w = pl_wr_fixed(r->dates[v->version - 1], sizeof(*r->dates));
        pl_wr_be32(&w, (uint32_t)v->created);
        m->has_dates |= m->has_latest && v->has_seed;
    }
    m->dates = pl_span(r->dates, m->latest * sizeof(*r->dates));
}

/* The rule stays unless the order names another. */
static void set_vendors(struct reshare *r)
{
    struct pl_api_terms *m = &r->ceremony.m;
    m->vendors = r->o.vendors ? r->o.vendors : r->view.m.vendors;
    m->has_vendors = r->view.m.vendors || m->vendors > 1;
    m->has_latest |= m->has_vendors;
}

/* A member that has voted derives nothing more, so a forced reshare goes back to a version that k
 * members have. No later one can have been used among them. */
static void lower_latest(struct reshare *r)
{
    struct pl_api_terms *m = &r->ceremony.m;
    const uint64_t before = m->latest;
    for (; m->latest > 1; m->latest--) {
        unsigned have = 0;
        for (unsigned i = 0; i < r->view.m.n; i++)
            have += pl_members_latest_at(r->c, r->view.copy[i]) >= m->latest;
        if (have >= r->view.m.k)
            break;
    }
    for (unsigned i = 0; i < r->view.m.n; i++) {
        const struct pl_copy *copy = r->view.copy[i];
        m->has_latest |= pl_members_latest_at(r->c, copy) > m->latest;
        if (copy && m->latest < before && pl_members_latest_at(r->c, copy) == m->latest)
            m->min_version = pl_location_of(r->c, copy)->seen.key.min_version;
    }
}

static bool can_deal(const struct reshare *r, unsigned number, bool forced)
{
    const struct pl_copy *copy = r->view.copy[number - 1];
    const uint64_t own = pl_members_latest_at(r->c, copy), latest = r->ceremony.m.latest;
    return copy && pl_plan_can_reshare(&r->c->plan, copy) && (forced || !copy->unusable) &&
           (forced && r->o.force ? own >= latest : own == latest) &&
           !(r->distrusted & pl_member(number)) && (copy->accepted || !copy->eligible) &&
           place_of(r, copy) < r->c->run->places;
}

/* A member that runs, but whose build the policy does not accept, is no reason to force. */
static pl_err check_accepted(const struct reshare *r)
{
    for (unsigned i = 0; i < r->view.m.n; i++) {
        const struct pl_copy *copy = r->view.copy[i];
        if (copy && copy->eligible && !copy->accepted)
            return explain_unable(r, copy->vault_id, copy);
    }
    return PL_OK;
}

/* A vault whose share is newer than any that k vaults have, as after a restore of the others. */
static const struct pl_copy *find_ahead(const struct reshare *r)
{
    PL_EACH_COPY(copy, &r->c->plan) {
        const struct pl_observed *seen = &pl_location_of(r->c, copy)->seen;
        if (seen->error == PL_OK && pl_copy_is_live(copy) && seen->key.has_member &&
            seen->key.generation > r->view.m.generation && place_of(r, copy) < r->c->run->places &&
            !is_named(copy->vault_id, r->o.replace, r->o.replaced))
            return copy;
    }
    return NULL;
}

/* Only the owners give up that share, since the vaults that it needs may yet come back. */
static pl_err check_none_ahead(const struct reshare *r)
{
    const struct pl_copy *ahead = find_ahead(r);
    if (!ahead || r->o.force)
        return PL_OK;
    return pl_hsm_explain(PL_FAIL(RESHARE_QUORUM),
                          "vault %s has a newer share that too few others match; start or restore "
                          "those, and only if they are lost for good, give up any newer versions "
                          "with `pleiad key reshare --force`",
                          pl_short_id_of(ahead->vault_id).text);
}

/* Whoever takes vaults off the list has given them up, so a repair does not wait for those. */
static bool absent_are_given_up(const struct reshare *r)
{
    for (unsigned i = 1; i <= pl_membership_present(&r->view.m); i++)
        if (!can_deal(r, i, false) &&
            pl_run_find(r->c->run, pl_membership_id(&r->view.m, i)) < r->c->run->places)
            return false;
    return true;
}

/* Whether a member has voted in a reshare that catch_up() could not finish, while one is frozen. */
static bool freeze_holds_up_vote(const struct reshare *r)
{
    bool voted = false, frozen = false;
    for (unsigned i = 0; i < r->view.m.n; i++) {
        const struct pl_copy *copy = r->view.copy[i];
        voted |= copy && pl_location_of(r->c, copy)->seen.key.voted;
        frozen |= copy && copy->state == PL_COPY_FROZEN;
    }
    return voted && frozen;
}

static pl_err explain_no_quorum(const struct reshare *r, unsigned regular)
{
    if (freeze_holds_up_vote(r))
        return pl_hsm_explain(
            PL_FAIL(STATE),
            "the key was frozen during a reshare that cannot be finished yet; start and update its "
            "members' vaults, and have an administrator run `pleiad key freeze`. If a new member "
            "is lost, unfreeze the key or have the owners run `pleiad key reshare --force`");
    pl_err e = PL_FAIL(RESHARE_QUORUM);
    /* The view has only the members that have answered. */
    for (unsigned i = 1; i <= pl_membership_present(&r->view.m); i++) {
        const struct pl_copy *copy = copy_at(r->c, pl_membership_id(&r->view.m, i));
        if (copy && !copy->gone && !pl_copy_is_known(copy))
            e = PL_FAIL_FOR_NOW(RESHARE_QUORUM);
    }
    return pl_hsm_explain(e,
                          "%u members can take part, and %u are needed to rule out that the "
                          "others go on using the key; start those, and only if they are lost for "
                          "good, have the owners run `pleiad key reshare --force`",
                          regular, (unsigned)r->ceremony.m.votes);
}

static pl_err add_dealers(struct reshare *r)
{
    struct pl_api_terms *m = &r->ceremony.m;
    unsigned regular = 0, dealers = 0;
    for (unsigned i = 1; i <= r->view.m.n; i++)
        regular += can_deal(r, i, false);
    m->has_absent = regular < m->votes || find_ahead(r);
    m->absent = (struct pl_spans){r->absent, 0};
    for (unsigned i = 1; i <= r->view.m.n; i++) {
        const struct pl_copy *copy = r->view.copy[i - 1];
        const bool able = copy && can_deal(r, i, m->has_absent);
        dealers += able;
        if (able)
            party_of(r, copy)->dealer = i;
        else if (m->has_absent)
            r->absent[m->absent.n++] = pl_span(pl_membership_id(&r->view.m, i), PL_ID_BYTES);
    }
    PL_TRY(dealers < r->view.m.k || (m->has_absent && !r->o.force) ? check_accepted(r) : PL_OK);
    if (dealers < r->view.m.k)
        return pl_hsm_explain(PL_FAIL(THRESHOLD_FEW), "%u members can deal, and the key needs %u",
                              dealers, r->view.m.k);
    if (m->has_absent && !r->o.force && !absent_are_given_up(r))
        return explain_no_quorum(r, regular);
    m->votes = m->has_absent ? r->view.m.k : m->votes;
    return PL_OK;
}

static pl_err follow_freeze(struct reshare *r)
{
    struct pl_api_terms *m = &r->ceremony.m;
    PL_EACH_COPY(copy, &r->c->plan)
        m->frozen |= copy->state == PL_COPY_FROZEN && deals(r, copy);
    m->has_frozen = m->frozen;
    if (m->frozen || !r->repairs || !pl_plan_is_stopped(&r->c->plan))
        return PL_OK;
    return pl_hsm_explain(PL_FAIL(STATE), "the key's freeze has reached no member that can deal; "
                                          "have an administrator run `pleiad key freeze` again");
}

static pl_err name_lagging_dealers(struct reshare *r)
{
    unsigned current = 0;
    bool any_lags = false;
    PL_EACH_COPY(copy, &r->c->plan) {
        const struct pl_policy *own = pl_location_of(r->c, copy)->seen.policy;
        const bool lagging = own && lags(r, copy);
        current += deals(r, copy) && !lagging;
        if (!lagging)
            continue;
        struct pl_party *p = party_of(r, copy);
        p->lags = any_lags = true;
        PL_TRY(pl_policy_shared_sha256(r->c->crypto, p->own_policy, own, NULL));
    }
    if (any_lags && r->o.threshold && r->o.threshold < r->view.m.k)
        return pl_hsm_explain(PL_FAIL(CEREMONY_POLICY),
                              "the threshold cannot be lowered while a member lacks the policy; "
                              "have an administrator run `pleiad policy set --key KEY --resume`");
    if (current >= r->view.m.k)
        return PL_OK;
    return pl_hsm_explain(PL_FAIL(CEREMONY_POLICY),
                          "a change of policy has reached only %u of the members that can deal; "
                          "have an administrator run `pleiad policy set --key KEY --resume`",
                          current);
}

static pl_err add_member(struct reshare *r, unsigned number, const struct pl_policy *policy)
{
    const struct pl_copy *copy = r->next[number - 1];
    struct pl_party *p = party_of(r, copy);
    struct pl_wr *text = &r->policy[number - 1];
    uint8_t salt[PL_SALT_BYTES];
    p->member = number;
    PL_TRY(r->c->plan.of_team ? PL_OK : pl_custody_owner_at(p->owner, r->c, copy->vault_id));
    if (copy->state != PL_COPY_ABSENT)
        return PL_OK;
    pl_wr_free(text);
    *text = pl_wr_heap(PL_POLICY_BYTES);
    PL_TRY(pl_entropy(salt, sizeof(salt)));
    PL_TRY(pl_policy_relocate(text, policy, salt, r->ceremony.m.owner_name, p->owner));
    p->policy = pl_wr_span(text);
    return PL_OK;
}

static pl_err make_terms(struct reshare *r)
{
    struct pl_api_terms *m = &r->ceremony.m;
    const char *owner;
    PL_TRY(pl_members_begin(&r->ceremony, r->c, &r->view, PL_API_CEREMONY_RESHARE));
    set_vendors(r);
    if (r->o.force)
        lower_latest(r);
    list_dates(r);
    PL_TRY(pl_custody_owner_name(&owner, r->c, first_member(r)));
    const struct pl_policy *policy = pl_location_of(r->c, first_member(r))->seen.policy;
    m->has_owner_name = !r->c->plan.of_team;
    m->owner_name = m->has_owner_name ? owner : NULL;
    m->has_policy = true;
    PL_TRY(pl_policy_shared_sha256(r->c->crypto, m->policy, policy, m->owner_name));
    PL_TRY(check_none_ahead(r));
    PL_TRY(add_dealers(r));
    PL_TRY(follow_freeze(r));
    PL_TRY(name_lagging_dealers(r));
    PL_TRY(choose_members(r));
    for (unsigned i = 1; i <= r->n; i++)
        PL_TRY(add_member(r, i, policy));
    return pl_members_make_room(&r->ceremony, &r->view);
}

/* ---- Resharing ------------------------------------------------------------------------------ */

/* A freeze, a deletion or the next repair must find the new members even if this goes no further.
 */
static pl_err record_new_members(struct reshare *r)
{
    for (unsigned i = 0; i < r->n; i++)
        if (r->next[i]->role == PL_ROLE_UNRECORDED)
            r->next[i]->role = PL_ROLE_FORMER;
    PL_TRY(pl_custody_hold(r->c, true));
    return pl_custody_record(r->c);
}

static void note_outcome(struct reshare *r)
{
    struct pl_threshold_outcome *o = &r->outcome;
    o->changed = true;
    o->forced = r->ceremony.m.has_absent;
    for (unsigned i = 1; i <= pl_membership_present(&r->view.m); i++) {
        const uint8_t *id =
            r->view.copy[i - 1] ? r->view.copy[i - 1]->vault_id : pl_membership_id(&r->view.m, i);
        if (find_party(&r->ceremony, id) == r->ceremony.parties)
            memcpy(o->absent_id[o->absent++], id, PL_ID_BYTES);
    }
}

/* Whether another attempt may succeed without the dealer that this one has blamed. */
static bool pass_over(struct reshare *r)
{
    const struct pl_ceremony *c = &r->ceremony;
    const struct pl_hsm *hsm = c->hsm;
    if (!c->accused || !c->party[c->culprit].dealer || c->committed)
        return false;
    if (hsm->faulty)
        hsm->faulty(hsm->faulty_arg, r->c->name, &c->party[c->culprit].place);
    r->distrusted |= pl_member(c->party[c->culprit].dealer);
    return c->approved.approvals == 0; /* those are spent */
}

/* Finishes what an interrupted command has left, in the vaults and in the descriptor. */
static pl_err catch_up(struct reshare *r, bool *out_resumed)
{
    bool adopted = false;
    PL_TRY(pl_custody_hold(r->c, true));
    PL_TRY(pl_members_finish(out_resumed, r->c));
    PL_TRY(pl_members_read(&r->view, r->c));
    PL_TRY(pl_members_adopt(&adopted, r->c, &r->view));
    *out_resumed |= adopted;
    return adopted ? pl_members_read(&r->view, r->c) : PL_OK;
}

static pl_err explain_failure(const struct pl_failure *f)
{
    const pl_err e = pl_failure_restore(f);
    if (!f->diagnosis.approvable)
        return e;
    const int n = (int)pl_detail_before_request_id(f->detail);
    return pl_hsm_explain(
        f->error, "%.*s; for a reshare, that is `pleiad key reshare --request FILE`", n, f->detail);
}

/* Whether the vaults have the outcome of a ceremony whose answers were lost. */
static bool has_taken_effect(const struct reshare *r)
{
    return pl_ceremony_has_outcome(&r->ceremony, r->view.digest) && pl_members_are_settled(r->c);
}

/* Each attempt is made from a new survey, since the last one may have created new members. */
static pl_err run_ceremony(struct reshare *r)
{
    struct pl_failure f = {0};
    struct pl_attempts attempts PL_CLEANUP(pl_attempts_end);
    bool finished = false, changed;
    pl_attempts_begin(&attempts, r->c->order.deadline_ms);
    PL_TRY(pl_members_level(&changed, r->c));
    PL_TRY(changed ? pl_members_read(&r->view, r->c) : PL_OK);
    for (unsigned attempt = 1;; attempt++) {
        PL_TRY(make_terms(r));
        PL_TRY(record_new_members(r));
        pl_failure_keep(&f, pl_ceremony_attempt(&r->ceremony));
        /* The record names the new members already, and the vaults show the rest to anybody. */
        pl_sync_defer(r->c->record, r->repairs && r->c->order.concludes && f.error == PL_OK);
        const bool again =
            f.error != PL_OK &&
            (pass_over(r) ? attempt < ATTEMPTS_MAX
                          : pl_ceremony_try_again(&r->ceremony, &attempts, &f.error));
        const struct pl_threshold_outcome before = r->outcome;
        note_outcome(r); /* from the membership that is replaced */
        PL_TRY(pl_members_survey(r->c));
        const pl_err e = catch_up(r, &finished);
        if (f.error == PL_OK || (e == PL_OK && has_taken_effect(r)))
            return e;
        r->outcome = before;
        if (!again || e != PL_OK)
            return explain_failure(&f);
    }
}

pl_err pl_members_repair(bool *out_surveyed, struct pl_custody *c)
{
    struct reshare *r PL_CLEANUP(reshare_free) = NULL;
    PL_TRY(reshare_new(&r, c));
    r->repairs = true;
    PL_TRY(catch_up(r, &r->outcome.resumed));
    bool lost = c->plan.resharing || pl_plan_lacks_member(&c->plan);
    PL_EACH_COPY(copy, &c->plan)
        lost |= copy->role == PL_ROLE_HOLDER &&
                (!pl_copy_stays(copy) ||
                 (copy->version && copy->version < pl_plan_usable_version(&c->plan)));
    PL_TRY(lost ? run_ceremony(r) : PL_OK);
    *out_surveyed = lost;
    for (size_t i = 0, n = 0; r->outcome.forced && i < r->outcome.absent; i++)
        n += (size_t)snprintf(c->absent + n, sizeof(c->absent) - n, "%s%s", n ? ", " : "",
                              pl_short_id_of(r->outcome.absent_id[i]).text);
    return PL_OK;
}

/* ---- The commands --------------------------------------------------------------------------- */

static bool satisfies_order(const struct reshare *r)
{
    const struct pl_membership *m = &r->view.m;
    size_t added = 0;
    bool good = (!r->o.threshold || r->o.threshold == m->k) &&
                (!r->o.members || r->o.members == m->n) && !r->c->plan.resharing;
    good &= !r->o.vendors || r->o.vendors == (m->vendors ? m->vendors : 1);
    for (unsigned i = 1; i <= m->n; i++) {
        good &= !is_named(pl_membership_id(m, i), r->o.replace, r->o.replaced) &&
                pl_run_find(r->c->run, pl_membership_id(m, i)) < r->c->run->places;
        added += is_named(pl_membership_id(m, i), r->o.add, r->o.added);
    }
    return good && added >= r->o.added;
}

static pl_err settle(struct pl_custody *c, unsigned goals)
{
    const unsigned before = c->plan.goals;
    c->plan.goals = goals;
    const pl_err e = pl_custody_settle(c);
    c->plan.goals = before;
    return e;
}

/* The members first get the changes that they have missed, and a policy that accepts the vaults. A
 * former copy could be in a new member's way. */
static pl_err update_members(struct pl_custody *c)
{
    PL_TRY(settle(c, PL_GOAL_POLICY | PL_GOAL_VERSIONS | PL_GOAL_FORMERS));
    PL_TRY(pl_custody_assess(c));
    const struct pl_action a = pl_plan_update_profiles(&c->plan);
    if (!a.kind || c->order.approvals) /* an approval names the policy as it is */
        return PL_OK;
    PL_TRY(pl_custody_change_policy(c, a.at, pl_wr_span(&c->profiles)));
    PL_TRY(settle(c, PL_GOAL_POLICY));
    return pl_custody_assess(c);
}

pl_err pl_members_reshare(struct pl_threshold_outcome *out, struct pl_custody *c,
                          const struct pl_threshold_order *order)
{
    struct reshare *r PL_CLEANUP(reshare_free) = NULL;
    PL_TRY(reshare_new(&r, c));
    r->o = *order;
    PL_TRY(pl_custody_survey(c));
    PL_TRY(catch_up(r, &r->outcome.resumed));
    const bool refreshes =
        !r->outcome.resumed && !order->replaced && !order->added && !r->view.m.encrypts;
    if (refreshes || !satisfies_order(r)) {
        PL_TRY(update_members(c));
        PL_TRY(run_ceremony(r));
    }
    r->outcome.threshold = r->view.m.k;
    r->outcome.members = r->view.m.n;
    r->outcome.generation = r->view.m.generation;
    *out = r->outcome;
    /* The owners have given up the versions that cannot be derived again. Those that a restore
     * has lost were in use, so the record keeps their numbers for the next rotation to skip. */
    const struct pl_roster *roster = pl_anchor_roster(c->run->anchor);
    const bool skips =
        roster && roster->m.has_restored && c->plan.version < PL_LIMIT_THRESHOLD_VERSIONS;
    const struct pl_version_range newest = pl_membership_range(&r->view.m, r->view.m.epochs);
    if (order->force && !skips && c->plan.version > newest.last) {
        const uint32_t derived = pl_derived_last(&c->plan.derived, newest.first);
        c->plan.version = derived > newest.last ? derived : newest.last;
        c->plan.derived = (struct pl_derived){0};
        pl_derived_note(&c->plan.derived, newest.first, derived);
    }
    PL_TRY(settle(c, PL_GOAL_FORMERS));
    return pl_custody_remove_files(c, false);
}

pl_err pl_members_request(struct pl_hsm_result **out, struct pl_custody *c,
                          const struct pl_threshold_order *order)
{
    struct pl_wr document PL_CLEANUP(pl_wr_free) = pl_wr_heap(PL_STATEMENT_BYTES);
    struct reshare *r PL_CLEANUP(reshare_free) = NULL;
    struct pl_api_participant participant[PL_PARTICIPANTS_MAX];
    const struct pl_copy *seat[PL_PARTICIPANTS_MAX];
    struct pl_params params = {0};
    size_t seats = 0;
    PL_TRY(reshare_new(&r, c));
    r->o = *order;
    PL_TRY(pl_custody_survey(c));
    PL_TRY(pl_members_read(&r->view, c));
    PL_TRY(make_terms(r));
    pl_ceremony_list(participant, &r->ceremony.m, &r->ceremony);
    PL_TRY(pl_params_of_reshare(c->crypto, &params, &r->ceremony.m));
    PL_TRY(pl_use_document_write(&document, c->crypto, PL_OP_HAND_OVER, &params, NULL, 0));
    for (size_t i = 0; i < r->ceremony.parties; i++)
        if (!r->ceremony.party[i].policy.n)
            seat[seats++] = copy_at(c, participant[i].vault_id);
    const struct pl_approval_order approval = {.op = pl_op_row(PL_OP_HAND_OVER)->word,
                                               .document = document.p,
                                               .document_bytes = document.n,
                                               .life_s = order->life_s};
    return pl_custody_request_at(out, c, approval, seat, seats);
}
