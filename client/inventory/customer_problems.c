/* What is wrong with a customer's secret, and whether the operator or the customer must act. */
#include "client/inventory/customers.h"
#include "client/inventory/problem.h"
#include "private/customers.h"
#include "private/places.h"

#define ACCEPT "pleiad vault-list accept"

/* ---- States ---------------------------------------------------------------------------------- */

bool pl_entry_awaits_record(const struct pl_health_entry *e)
{
    return e->customer && e->senders >= e->need.to_survive &&
           (e->customer->is_listed || e->customer->is_caller);
}

bool pl_inventory_has_recovery_copy(const struct pl_key_health *item)
{
    return ((const struct pl_health_entry *)(const void *)item)->has_recovery_copy;
}

bool pl_inventory_is_dormant(const struct pl_key_health *item)
{
    return item->verdict == PL_VERDICT_LOST && !item->former &&
           pl_inventory_has_recovery_copy(item);
}

bool pl_inventory_is_customers(const struct pl_key_health *item)
{
    const struct pl_health_entry *e = (const void *)item;
    return e->customer && !e->customer->is_caller;
}

static bool refuses(const struct pl_health_entry *e, const struct pl_health_vault *v)
{
    for (size_t i = 0; e->accepted && i < PL_VAULTS_MAX; i++)
        if (e->accepted->refuses[i] == v)
            return true;
    return false;
}

/* A machine without a saved roster needs half of the vaults to confirm it. */
static bool loses_majority(const struct pl_accepted_builds *builds,
                           const struct pl_vaults_change *change, size_t vaults)
{
    size_t before = 0,
           after = change->joining - change->accepted(change->arg, builds->profiles, true);
    for (size_t i = 0; i < PL_VAULTS_MAX; i++) {
        const struct pl_health_vault *v = builds->refuses[i];
        before += v && v->member;
        after +=
            v && v->member && !pl_place_find(change->leaves, change->leaving, v->place.vault_id);
    }
    return 2 * after > vaults && 2 * before <= vaults + change->leaving - change->joining;
}

struct pl_shares_left pl_inventory_shares_left(const struct pl_key_health *item,
                                               const struct pl_vaults_change *change, size_t vaults)
{
    const struct pl_health_entry *e = (const void *)item;
    struct pl_shares_left left = {.needed = e->need.to_survive};
    if (!e->customer || e->customer->is_unlisted || item->verdict == PL_VERDICT_LOST ||
        item->former)
        return (struct pl_shares_left){0};
    const char *builds = e->accepted ? e->accepted->profiles : NULL;
    const bool is_succeeded =
        builds && change->joining && change->accepted(change->arg, builds, true) == change->joining;
    PL_EACH_HOLDER(c, e) {
        const bool has_place = c->vault->member && !refuses(e, c->vault);
        if (!pl_place_find(change->leaves, change->leaving, c->vault->place.vault_id))
            left.shares += pl_holder_shows_copy(c);
        else if (is_succeeded)
            left.shares++;
        else
            left.loses_share |= has_place;
    }
    left.stops = builds && loses_majority(e->accepted, change, vaults);
    return left;
}

/* ---- Problems -------------------------------------------------------------------------------- */

/* Returns whether this missing share needs more than a rebuild, and then says what. */
static bool add_obstacle(struct pl_problem *p, const struct pl_health_entry *e,
                         const struct pl_copy_health *c)
{
    const char *address = c->vault->place.endpoint;
    if (!c->vault->member)
        APPEND(p,
               "the vault at %s has left without a successor, so the operator must add one, or "
               "the customer must reshare it",
               address);
    else if (c->is->successor && e->accepted && e->accepted->is_outdated &&
             (refuses(e, c->vault) || pl_err_code(c->vault->error) == PL_E_PROFILE_MEASUREMENT))
        APPEND(p, "the vault at %s has a new build, so the customer must run `" ACCEPT "`",
               address);
    else if (pl_holder_is_silent(c))
        APPEND(p, "the operator must restart or replace the vault at %s", address);
    else if (!c->is->successor)
        APPEND(p,
               "the vault at %s lacks its share, so the operator must replace that vault, or the "
               "customer must reshare it",
               address);
    else if (refuses(e, c->vault))
        APPEND(p,
               "the customer does not accept the vault at %s, so the operator must replace that "
               "with a sealed vault of an accepted build",
               address);
    else if (pl_entry_bars_successor(e, c))
        APPEND(p,
               "the machine or provider of %s must not get a further share, so the operator must "
               "replace that vault",
               address);
    else
        return false;
    return true;
}

static void add_remedy(struct pl_problem *p, const struct pl_health_entry *e, unsigned missing)
{
    if (e->customer->is_unlisted) {
        APPEND(p, "the team no longer lists the customer, so no share is rebuilt");
        return;
    }
    PL_EACH_HOLDER(c, e)
        if (!pl_holder_shows_copy(c) && add_obstacle(p, e, c))
            return;
    if (pl_entry_differs(e, PL_RESPECT_POLICY)) {
        APPEND(p,
               "its vaults have different policies, so the customer must first repeat its change");
        return;
    }
    APPEND(p, "the %smaintainer rebuilds %s", e->customer->is_caller ? "operator's " : "",
           missing == 1 ? "one" : "the others");
    if (!e->customer->is_caller)
        APPEND_COMMAND(p, REPAIR);
}

static void say_lost(struct pl_problem *p, const struct pl_health_entry *e, unsigned shares)
{
    if (pl_inventory_is_dormant(&e->key) && !pl_tally(e).deleted) {
        say(p, "",
            "dormant, with %u of %u shares and %u needed; the customer must accept the present "
            "vault builds, and run `pleiad key reshare --recovery`",
            shares, e->total, e->need.to_survive);
        if (e->customer->is_caller)
            return;
        APPEND(p, "; if it has deleted the secret, run `pleiad key track --remove NAME`");
        p->status = PL_HEALTH_DEGRADED;
        return;
    }
    say(p, "", "LOST, with %u of %u shares and %u needed", shares, e->total, e->need.to_survive);
    if (e->key.outside && !e->senders)
        APPEND(p, "; if the customer has deleted it, run `pleiad key track --remove NAME`");
    else if (e->senders)
        APPEND(p, "; if its split was interrupted, the customer must repeat that or delete it");
}

static bool say_problem(struct pl_problem *p, const struct pl_health_entry *e)
{
    unsigned shares = 0;
    PL_EACH_HOLDER(c, e)
        shares += pl_holder_shows_copy(c);
    if (e->key.verdict == PL_VERDICT_LOST) {
        say_lost(p, e, shares);
    } else if (shares + pl_tally(e).deleted < e->total) {
        say(p, "", "%u of %u shares, %u needed; ", shares, e->total, e->need.to_survive);
        add_remedy(p, e, e->total - shares);
    } else if (pl_entry_differs(e, PL_RESPECT_POLICY)) {
        say(p, "", "its vaults have different policies; the customer must repeat its change");
    } else if (p->status != PL_HEALTH_OK && pl_tally(e).active < shares + pl_tally(e).deleted) {
        say(p, "", "a freeze or deletion has missed a vault; the customer must repeat it");
    }
    return *p->text != '\0';
}

bool pl_customer_problem(struct pl_problem *p, const struct pl_health_entry *e)
{
    if (!e->customer || e->ended || e->superseded || e->key.former || !say_problem(p, e))
        return false;
    if (e->customer->is_unlisted && !e->customer->is_caller)
        p->status = PL_HEALTH_OK;
    else if (p->status == PL_HEALTH_OK)
        p->status = PL_HEALTH_DEGRADED;
    return true;
}

void pl_customer_must_act(struct pl_problem *p)
{
    APPEND(p, "; only the customer can act on this");
    *p->command = '\0';
}

static void advise_on_builds(struct pl_health *h)
{
    struct pl_problem p = {.status = h->customers.caller ? PL_HEALTH_DEGRADED : PL_HEALTH_OK};
    if (h->customers.must_answer) {
        say(&p, ACCEPT,
            "the operator has announced a vault build that you have not accepted; your secrets "
            "stop working when it replaces its hosts");
        pl_health_problem(h, NULL, p);
        return;
    }
    for (size_t i = 0; i < h->entries; i++) {
        const struct pl_health_entry *e = h->entry[i];
        if (!e->accepted || !e->accepted->is_outdated || e->key.former || e->ended ||
            e->customer->is_unlisted || e->key.verdict == PL_VERDICT_LOST || pl_tally(e).deleted)
            continue;
        if (h->customers.caller)
            say(&p, ACCEPT, "its policy lacks a vault build that you have accepted");
        else /* with its name, so that each customer has a note of its own */
            say(&p, "",
                "the customer %s has not accepted the announced vault build, and must run `" ACCEPT
                "`",
                e->customer->name);
        pl_health_problem(h, e->key.name, p);
    }
}

void pl_health_customers(struct pl_health *h)
{
    advise_on_builds(h);
    struct pl_problem p = {.status = PL_HEALTH_UNAVAILABLE};
    if (h->customers.caller && !h->summary.serving) {
        say(&p, "",
            "no vault that this folder knows serves you; if the operator has moved to other "
            "addresses, ask it for a new invitation, and run `pleiad join` with that in this "
            "folder");
        pl_health_problem(h, NULL, p);
    }
    p.status = PL_HEALTH_DEGRADED;
    if (h->customers.lacks_source && h->summary.serving) {
        say(&p, "",
            "no vault has any of the addresses in your anchor, so your machines cannot boot; have "
            "the operator restore one, or run `pleiad join` with a new invitation and give your "
            "machines the new anchor");
        pl_health_problem(h, NULL, p);
    }
    if (h->customers.caller && h->customers.caller->is_unlisted) {
        say(&p, "",
            "the operator does not list you as a customer, so you can create no secret, and no "
            "lost share is rebuilt; ask the operator for `pleiad team add` with your reply");
        pl_health_problem(h, NULL, p);
    }
    p.status = PL_HEALTH_OK;
    say(&p, REPAIR, "not yet in the team's records, which remember it even if its vaults are lost");
    for (size_t i = 0; !h->customers.caller && i < h->entries; i++)
        if (pl_entry_awaits_record(h->entry[i]))
            pl_health_problem(h, h->entry[i]->key.name, p);
}
