/* Customers' secrets in an inventory. The vaults keep their descriptors, so they are found in the
 * holdings, and are then tracked like any other secret whose descriptor is outside the folder. */
#include "client/inventory/customers.h"

#include "client/customers/customer.h"
#include "client/inventory/owners.h"
#include "client/inventory/policies.h"
#include "client/records/sync/lineage.h"
#include "client/vault_list/documents.h"
#include "client/vault_list/team.h"
#include "policy/customer.h"
#include "policy/data_owner.h"
#include "policy/team/annex.h"

#include <search.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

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
    const int64_t age_s = pl_app_now().earliest_s - pl_creation_of(d.m.vaults.v).likely_s;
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
    for (size_t i = 0; i < h->entries; i++)
        if (pl_customer_save_last_known(h, h->entry[i]) != PL_OK)
            pl_health_warn(h, h->entry[i], "its policy and state cannot be saved in this folder");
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
    h->customers.lacks_source = anchor->lacks_source;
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
