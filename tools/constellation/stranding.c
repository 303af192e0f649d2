/* What a change of the vaults does to data owners and to customers, who accept builds themselves.
 */
#include "private/customers.h"
#include "private/places.h"
#include "tools/constellation/others.h"
#include "tools/constellation/survey.h"

#include <string.h>

size_t owners_name_stranded(const struct survey *s, struct pl_vaults_change change)
{
    const struct pl_key_health *item;
    size_t all = 0;
    change.leaves = s->without;
    change.leaving = s->n;
    for (size_t i = 0; (item = pl_health_key(s->health, i)); i++) {
        const size_t n = pl_inventory_stranded(s->health, item, &change);
        if (n)
            tool_note(
                s->c->t,
                "%s: %zu of these keys will lack replicas until the owner agrees to the new vaults",
                item->name, n);
        all += n;
    }
    return all;
}

int owners_refuse_stranding(const struct constellation *c)
{
    tool_fail_as(
        c->t, NULL, PL_FAIL(CONSTELLATION_MEMBER),
        "the change is refused, because it would strand data owners; keep these vaults until "
        "the owners have signed a new template with `pleiad grant amend`, or give --force");
    return TOOL_REFUSED;
}

bool owners_follow_roster(const char *profiles) { return strstr(profiles, "{\"team\":") != NULL; }

static unsigned count_accepted(const void *record, const char *profiles, bool sealed)
{
    const struct record *r = record;
    unsigned n = 0;
    for (const struct member *m = r->member; m < r->member + r->members; m++)
        n += m->joins && (!sealed || member_is_sealed(m)) &&
             (owners_follow_roster(profiles) || profiles_accept(pl_span_str(profiles), m));
    return n;
}

static void note_endangered(struct survey *s, const char *name)
{
    const size_t used = strlen(s->names);
    const int n = survey_printable_length(name);
    s->endangered++;
    if (used + (size_t)n + sizeof(", ") <= sizeof(s->names))
        (void)snprintf(s->names + used, sizeof(s->names) - used, "%s%.*s", s->named++ ? ", " : "",
                       n, name);
}

static void tell_shares_left(const struct tool *t, const char *name, struct pl_shares_left left)
{
    if (left.loses_share)
        tool_note(t,
                  "%s: this customer's secret will have %u share%s, of which %u are needed, "
                  "until a sealed successor runs a build that the customer has accepted",
                  name, left.shares, left.shares == 1 ? "" : "s", left.needed);
    if (left.stops)
        tool_note(t,
                  "%s: this customer's machines will not boot, because it has not accepted the "
                  "builds of most vaults",
                  name);
}

/* The record of a request that is signed later has only the vaults that join or leave. */
static size_t count_staying(const struct survey *s)
{
    const struct pl_inventory_summary *summary = pl_inventory_summary(s->health);
    size_t n = 0;
    for (size_t i = 0; i < summary->members; i++)
        n += !pl_place_find(s->without, s->n, summary->vault[i]->place->vault_id);
    return n;
}

static int check_customers(struct survey *s, struct pl_vaults_change change)
{
    const struct pl_key_health *item;
    size_t named = 0;
    const size_t vaults = (s->health ? count_staying(s) : 0) + change.joining;
    change.leaves = s->without;
    change.leaving = s->n;
    for (size_t i = 0; s->health && (item = pl_health_key(s->health, i)); i++) {
        const struct pl_shares_left left = pl_inventory_shares_left(item, &change, vaults);
        if (!left.loses_share && !left.stops)
            continue;
        if (left.stops || left.shares <= left.needed)
            note_endangered(s, item->name);
        if (named++ < NAMED_MAX || s->c->order.force)
            tell_shares_left(s->c->t, item->name, left);
    }
    if (!s->endangered || survey_accepts_losses(s->c))
        return -1;
    tool_fail_as(s->c->t, NULL, PL_FAIL(CONSTELLATION_MEMBER),
                 "the change is refused, because it would leave a customer's secret without a "
                 "spare share or stop its machines; wait until these customers have run `pleiad "
                 "vault-list accept`, "
                 "replace the vault with a sealed one of an accepted build, or give --force");
    return TOOL_REFUSED;
}

static struct pl_vaults_change change_of(const struct record *r)
{
    struct pl_vaults_change change = {.accepted = count_accepted, .arg = r};
    for (const struct member *m = r->member; m < r->member + r->members; m++)
        change.joining += m->joins;
    return change;
}

/* To keep a vault that is down helps no owner, so its replacement gets only the warning. */
int owners_check(struct survey *s)
{
    const struct record *r = &s->c->r;
    const struct pl_vaults_change change = change_of(r);
    bool retires = false;
    for (const struct member *m = r->member; m < r->member + r->members; m++)
        retires |= m->retires;
    s->stranded = s->health && !s->c->quorum_lost ? owners_name_stranded(s, change) : 0;
    return s->stranded && retires && !s->c->order.force ? owners_refuse_stranding(s->c)
                                                        : check_customers(s, change);
}

void owners_tell_signers(struct constellation *c, const struct survey *s)
{
    if (s->owners_lost)
        others_tell(c, "It LOSES %zu key%s of data owners.", s->owners_lost,
                    s->owners_lost == 1 ? "" : "s");
    others_tell_stranded(c, s->stranded);
    if (s->endangered)
        others_tell(
            c, "This change STOPS or LEAVES NO SPARE SHARE for %zu secret%s of customers: %s%s.",
            s->endangered, s->endangered == 1 ? "" : "s", s->names,
            s->named < s->endangered ? " and others" : "");
}

int losses_check_addition(struct constellation *c)
{
    struct survey s PL_CLEANUP(survey_free) = {.c = c};
    const struct pl_vaults_change change = change_of(&c->r);
    if (!change.joining || !c->team.team || !pl_team_has_customers(c->team.team))
        return -1;
    const pl_err e = survey_take(&s, false);
    if (e != PL_OK)
        return survey_stop_unchecked(c, e, survey_accepts_losses(c),
                                     "whether the customers' machines will boot");
    const int code = check_customers(&s, change);
    if (code < 0)
        owners_tell_signers(c, &s);
    return code;
}

/* ---- A request that was signed later --------------------------------------------------------- */

static bool has_other_owners(const struct pl_health *health)
{
    const struct pl_key_health *item;
    for (size_t i = 0; health && (item = pl_health_key(health, i)); i++)
        if (pl_inventory_owners(item).count || pl_inventory_is_customers(item))
            return true;
    return false;
}

/* A vault that shows no evidence counts only for owners who follow the roster. */
static void add_joining(struct constellation *c, struct pl_span vaults)
{
    struct pl_span item;
    struct pl_json j;
    pl_json_init(&j, vaults);
    for (pl_json_array(&j);
         c->r.members < MEMBERS_MAX && pl_json_item(&j) && pl_json_raw(&j, &item);) {
        struct member *m = &c->r.member[c->r.members];
        tool_json_text(m->id, sizeof(m->id), item, "vault_id");
        if (pl_span_contains(tool_roster_field(&c->team, "vaults"), m->id))
            continue;
        tool_json_text(m->endpoint, sizeof(m->endpoint), item, "endpoint");
        if (member_inspect(m, c->team.app, true) != PL_OK || !pl_span_contains(item, m->id))
            *m->evidence = '\0';
        m->joins = true;
        c->r.members++;
    }
}

/* Owners may have enrolled, or withdrawn their consent, since the request was made. */
int owners_recheck(struct constellation *c, struct survey *s, struct pl_span next)
{
    if (!c->r.members && next.n && c->team.team && pl_team_has_customers(c->team.team)) {
        add_joining(c, pl_json_member(next, "vaults"));
        return losses_check_addition(c);
    }
    if (!has_other_owners(s->health))
        return -1;
    for (struct member *m = c->r.member; m < c->r.member + c->r.members; m++) {
        const struct pl_inventory_vault *v = survey_find_vault(s, m);
        m->retires = v && v->listed;
    }
    add_joining(c, pl_json_member(next, "vaults"));
    return owners_check(s);
}
