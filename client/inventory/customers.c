/* Customers' secrets in an inventory. The vaults keep their descriptors, so they are found in the
 * holdings, and are then tracked like any other secret whose descriptor is outside the folder. */
#include "client/inventory/customers.h"

#include "client/customers/customer.h"
#include "client/inventory/builds.h"
#include "client/inventory/owners.h"
#include "client/inventory/problem.h"
#include "client/records/sync/lineage.h"
#include "client/vault_list/documents.h"
#include "client/vault_list/team.h"
#include "policy/customer.h"
#include "policy/data_owner.h"
#include "policy/team/annex.h"
#include "private/places.h"

#include <search.h>
#include <stdlib.h>
#include <string.h>

#define ACCEPT "pleiad vault-list accept"

/* For so long after its creation, a split may still be activating its shares. */
enum { ACTIVATING_S = 60 };
/* To one vault. Further shares stay unaccounted until a repair has recorded the others. */
enum { REQUESTS_MAX = 2048 };

/* ---- The customers --------------------------------------------------------------------------- */

static void read_annex(struct pl_health *h)
{
    struct pl_wr annex PL_CLEANUP(pl_wr_free) = {0};
    if (h->customers.is_read)
        return;
    h->customers.is_read = true;
    struct pl_app *app = pl_hsm_lock(h->hsm);
    const struct pl_roster *roster = pl_anchor_hosts(h->hsm->anchor);
    const struct pl_document_sources from = {.app = app,
                                             .folder = h->hsm->folder,
                                             .vaults = &roster->m,
                                             .anchor = h->hsm->anchor,
                                             .deadline_ms = h->deadline_ms};
    h->customers.is_known = pl_hsm_unlock(h->hsm, pl_annex_obtain(&annex, from, roster)) == PL_OK;
    if (h->customers.is_known)
        h->customers.list =
            pl_health_keep(h, pl_json_member(pl_wr_span(&annex), PL_ANNEX_CUSTOMERS));
}

/* NULL without memory. */
static struct pl_customer_health *customer_of(struct pl_health *h, const uint8_t key[static 32])
{
    struct pl_customer_health *c = h->customers.first;
    struct pl_span name;
    while (c && memcmp(c->key, key, sizeof(c->key)) != 0)
        c = c->next;
    if (c || !(c = pl_health_alloc(h, sizeof(*c))))
        return c;
    read_annex(h);
    const bool is_listed =
        pl_roster_customer(&name, &(struct pl_roster){.customers = h->customers.list}, key);
    memcpy(c->key, key, sizeof(c->key));
    c->name = is_listed ? pl_health_text(h, "%.*s", (int)name.n, (const char *)name.p)
                        : pl_health_text(h, "customer-%.8s", pl_hex32(key).text);
    c->is_listed = is_listed;
    c->is_unlisted = !is_listed && h->customers.is_known;
    c->is_caller = h->hsm->anchor->customer;
    c->next = h->customers.first;
    h->customers.first = c;
    return c;
}

/* ---- Finding their secrets ------------------------------------------------------------------- */

/* One text that vaults have sent as a descriptor. */
struct found {
    struct found *next;
    struct pl_span text;
    const struct pl_health_vault *sender[PL_LIMIT_CUSTOMER_SPLIT];
    unsigned senders;
};

struct search {
    struct pl_health *h;
    struct found *first;
    void *tree;                      /* of the same, by their texts */
    size_t at[PL_HEALTH_VAULTS_MAX]; /* of each vault's next copy */
};

static void keep_node(void *node) { (void)node; }

static void search_free(struct search *s) { tdestroy(s->tree, keep_node); }

static int by_text(const void *a, const void *b)
{
    const struct pl_span x = ((const struct found *)a)->text, y = ((const struct found *)b)->text;
    return x.n == y.n ? memcmp(x.p, y.p, x.n) : (x.n > y.n) - (x.n < y.n);
}

static size_t index_of(const struct pl_health *h, const struct pl_health_vault *v)
{
    size_t i = 0;
    while (h->vault[i] != v)
        i++;
    return i;
}

static void ask_next(struct search *s, struct pl_health_vault *v)
{
    struct pl_held *held = (void *)v->held.p;
    size_t *at = &s->at[index_of(s->h, v)];
    for (; *at < v->held.n / sizeof(*held) && v->requests < REQUESTS_MAX; ++*at) {
        struct pl_held *c = &held[*at];
        if (!c->live || c->explained || !c->item || !c->item->has_customer)
            continue;
        char prefix[PL_KEY_PREFIX_SIZE];
        pl_key_prefix(prefix, c->item->handle, NULL);
        (void)snprintf(v->path, sizeof(v->path), "%.48s?descriptor", prefix);
        c->explained = true; /* whatever it answers, no customer's copy hinders the team */
        ++*at;
        return;
    }
}

static pl_err count_sender(struct search *s, const struct pl_health_vault *v, struct pl_span text)
{
    struct found **known = tfind(&(struct found){.text = text}, &s->tree, by_text);
    struct found *f = known ? *known : pl_health_alloc(s->h, sizeof(*f));
    PL_REQUIRE(f, NO_MEMORY);
    if (!known) {
        *f = (struct found){.next = s->first, .text = pl_health_keep(s->h, text)};
        PL_REQUIRE(tsearch(f, &s->tree, by_text), NO_MEMORY);
        s->first = f;
    }
    for (size_t i = 0; i < f->senders; i++)
        if (f->sender[i] == v)
            return PL_OK;
    if (f->senders < PL_LIMIT_CUSTOMER_SPLIT)
        f->sender[f->senders++] = v;
    return PL_OK;
}

/* A vault refuses for a share that has been deleted meanwhile. */
static pl_err take_descriptor(void *arg, struct pl_health_vault *v, const struct pl_hsm_result *r)
{
    PL_TRY(r->status >= 400 && r->status < 500 ? PL_OK : r->error);
    PL_TRY(r->error == PL_OK ? count_sender(arg, v, pl_result_span(r)) : PL_OK);
    ask_next(arg, v);
    return PL_OK;
}

/* How many of the vaults that have sent it are its holders. */
static unsigned count_holders(const struct found *f, const struct pl_health_entry *e)
{
    unsigned n = 0;
    PL_EACH_HOLDER(c, e)
        for (size_t i = 0; i < f->senders; i++)
            n += f->sender[i] == c->vault;
    return n;
}

static pl_err add_found(struct pl_sources *s, const struct found *f)
{
    struct pl_descriptor d PL_CLEANUP(pl_descriptor_free) = {0};
    struct pl_health *h = s->report;
    const struct pl_anchor *anchor = h->hsm->anchor;
    char name[PL_HSM_NAME_MAX + 1], id[9];
    struct pl_health_entry *e;
    struct pl_named *named;
    if (pl_descriptor_read(&d, NULL, f->text) != PL_OK || !d.of_customer ||
        (anchor->customer && memcmp(d.customer, anchor->owner_sha256, sizeof(d.customer)) != 0))
        return PL_OK;
    pl_tracked_name(name, &d);
    PL_TRY(pl_sources_find_or_add(&named, s, name));
    PL_TRY(pl_entry_of(&e, h, &d));
    e->senders = count_holders(f, e);
    e->customer = customer_of(h, d.customer);
    PL_REQUIRE(e->customer, NO_MEMORY);
    if (named->recorded ||
        (named->local && (!named->local->senders || named->local->senders >= e->senders)))
        return PL_OK;
    pl_hex(id, pl_span(d.m.split_id, 4));
    e->key.name = e->label =
        pl_health_text(h, "%s%s%s-%s", anchor->customer ? "" : e->customer->name,
                       anchor->customer ? "" : "/", d.m.name, id);
    e->key.descriptor = pl_bytes_of(f->text);
    e->key.outside = true;
    const int64_t age_s = pl_app_now().earliest_s - pl_creation_time(d.m.vaults.v);
    e->fresh = age_s < ACTIVATING_S && age_s > -ACTIVATING_S; /* the operator has the clocks */
    if (!e->senders)
        return PL_OK;
    named->local = e;
    named->removed = false; /* its owner has restored it */
    return PL_OK;
}

static pl_err adopt_known(struct pl_health *h, struct pl_health_entry *e)
{
    if (!e || pl_span_zero(PL_ARR(e->lineage.customer)))
        return PL_OK;
    e->customer = customer_of(h, e->lineage.customer);
    PL_REQUIRE(e->customer, NO_MEMORY);
    PL_EACH_HOLDER(c, e) {
        struct pl_held *held;
        PL_TRY(pl_held_find(&held, h, c->vault, c->holder.handle));
        if (held)
            held->explained = true;
    }
    return PL_OK;
}

pl_err pl_customers_find(struct pl_sources *s)
{
    struct pl_health *h = s->report;
    struct search search PL_CLEANUP(search_free) = {.h = h};
    if (!pl_anchor_follows_rosters(h->hsm->anchor))
        return PL_OK;
    for (const struct pl_named *named = s->names; named; named = named->next) {
        PL_TRY(adopt_known(h, named->recorded));
        PL_TRY(adopt_known(h, named->local));
    }
    bool asks = false;
    for (size_t i = 0; i < h->vaults; i++) {
        *h->vault[i]->path = '\0';
        ask_next(&search, h->vault[i]);
        asks |= *h->vault[i]->path != '\0';
    }
    PL_TRY(asks ? pl_health_ask(h, take_descriptor, &search) : PL_OK);
    for (const struct found *f = search.first; f; f = f->next)
        PL_TRY(add_found(s, f));
    if (h->hsm->anchor->customer)
        h->customers.caller = customer_of(h, h->hsm->anchor->owner_sha256);
    return PL_OK;
}

/* ---- Remembering them ------------------------------------------------------------------------ */

bool pl_entry_awaits_record(const struct pl_health_entry *e)
{
    return e->customer && e->senders >= e->need.to_survive &&
           (e->customer->is_listed || e->customer->is_caller);
}

pl_err pl_customer_item_record(struct pl_hsm *hsm, const struct pl_health_entry *e)
{
    struct pl_tracked t = {.label = pl_span_str(e->label),
                           .descriptor = pl_span_of(e->key.descriptor)};
    return pl_tracked_store(hsm, e->source, &t);
}

/* The vaults serve no descriptor of a deleted secret, which can still be restored for a week. */
static pl_err keep_deleted(const struct pl_health *h, const struct pl_health_entry *e)
{
    char path[PL_HSM_PATH_SIZE];
    PL_TRY(pl_hsm_join(path, h->hsm->folder, "/" PL_CUSTOMER_DELETED));
    const size_t folder = strlen(path);
    (void)snprintf(path + folder, sizeof(path) - folder, "%s.key", e->label);
    for (char *slash; (slash = strchr(path + folder, '/'));)
        *slash = '+';
    return pl_file_write(path, pl_span_of(e->key.descriptor), 0600, PL_FILE_REPLACE);
}

void pl_customers_update_folder(struct pl_health *h)
{
    if (!h->customers.caller)
        return;
    for (const struct pl_health_entry *e = h->obsolete; e; e = e->next)
        if (e->ended && e->label && keep_deleted(h, e) == PL_OK)
            (void)!pl_tracked_remove(h->hsm, e);
    for (size_t i = 0; i < h->entries; i++)
        if (pl_entry_awaits_record(h->entry[i]) &&
            pl_customer_item_record(h->hsm, h->entry[i]) == PL_OK)
            h->entry[i]->senders = 0;
}

/* ---- The builds that they accept ------------------------------------------------------------- */

static int by_policy(const void *a, const void *b) { return memcmp(a, b, 32); }

static pl_err read_builds(struct pl_accepted_builds *out, struct pl_health *h,
                          const struct pl_copy_health *c, struct pl_span announced)
{
    struct pl_policy *policy PL_CLEANUP(pl_policy_cleanup) = NULL;
    PL_TRY(pl_copy_read_policy(&policy, h, c));
    const struct pl_span builds = pl_json_member(pl_policy_text(policy), "vault_profiles");
    memcpy(out->policy, c->is->policy, sizeof(out->policy));
    out->is_outdated = !pl_builds_cover(builds, announced);
    for (size_t i = 0; i < h->vaults && i < PL_VAULTS_MAX; i++) {
        const struct pl_claims *claims = h->vault[i]->claims;
        const pl_err e =
            claims ? pl_data_owner_accepts_vault(h->crypto, policy, NULL, claims, pl_app_now())
                   : PL_OK;
        out->refuses[i] = pl_err_code(e) == PL_E_GRANT_VAULT ? h->vault[i] : NULL;
    }
    return pl_health_keep_profiles(&out->profiles, h, builds);
}

/* NULL if this holder does not show its policy. */
static const struct pl_accepted_builds *builds_of(void **known, struct pl_health *h,
                                                  const struct pl_copy_health *c,
                                                  struct pl_span announced)
{
    if (!pl_holder_is_current(c) || !pl_copy_has_policy(c->is))
        return NULL;
    struct pl_accepted_builds **found = tfind(c->is->policy, known, by_policy);
    if (found)
        return *found;
    struct pl_accepted_builds *fresh = pl_health_alloc(h, sizeof(*fresh));
    if (!fresh || read_builds(fresh, h, c, announced) != PL_OK)
        return NULL;
    (void)tsearch(fresh, known, by_policy);
    return fresh;
}

void pl_customers_read_builds(struct pl_health *h)
{
    struct pl_wr announced PL_CLEANUP(pl_wr_free) = pl_wr_heap(PL_POLICY_BYTES);
    const struct pl_anchor *anchor = h->hsm->anchor;
    void *known = NULL;
    if (!h->customers.first || pl_customer_builds(&announced, pl_anchor_hosts(anchor)) != PL_OK)
        return;
    h->customers.must_answer =
        anchor->customer &&
        !pl_builds_cover(pl_span_str(anchor->vault_profiles), pl_wr_span(&announced));
    for (size_t i = 0; i < h->entries; i++) {
        struct pl_health_entry *e = h->entry[i];
        PL_EACH_HOLDER(c, e)
            if (e->customer && !e->accepted)
                e->accepted = builds_of(&known, h, c, pl_wr_span(&announced));
    }
    tdestroy(known, keep_node);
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

struct pl_shares_left pl_inventory_shares_left(const struct pl_key_health *item,
                                               const struct pl_vaults_change *change)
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
            left.shares += pl_holder_shows_copy(c) || (has_place && !pl_holder_is_silent(c));
        else if (is_succeeded)
            left.shares++;
        else
            left.loses_share |= has_place;
    }
    return left.loses_share ? left : (struct pl_shares_left){0};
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
        APPEND(p, "the vault at %s lacks its share, so the operator must replace that vault, or the customer must reshare it", address);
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
        p->status = e->customer->is_caller ? p->status : PL_HEALTH_DEGRADED;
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
    if (h->customers.caller)
        say(&p, ACCEPT, "its policy lacks a vault build that you have accepted");
    else
        say(&p, "",
            "the customer has not accepted the announced vault build, and must run `" ACCEPT "`");
    for (size_t i = 0; i < h->entries; i++) {
        const struct pl_health_entry *e = h->entry[i];
        if (e->accepted && e->accepted->is_outdated && !e->key.former && !e->ended &&
            !e->customer->is_unlisted && e->key.verdict != PL_VERDICT_LOST && !pl_tally(e).deleted)
            pl_health_problem(h, e->key.name, p);
    }
}

void pl_health_customers(struct pl_health *h)
{
    advise_on_builds(h);
    struct pl_problem p = {.status = PL_HEALTH_DEGRADED};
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
