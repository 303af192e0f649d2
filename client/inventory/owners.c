/* From copies to data owners' keys, and from those to cohorts and applications. */
#include "client/inventory/owners.h"
#include "client/hsm/round.h"
#include "vault/map.h"

#include <stdlib.h>
#include <string.h>

enum { PROFILES_BYTES = 1 << 20 };

static_assert(sizeof(struct pl_owned_state) == 136, "it must have no padding");

/* ---- Keys ------------------------------------------------------------------------------------ */

static pl_err make_table(struct pl_health *h)
{
    uint64_t seed[2];
    PL_TRY(pl_entropy(seed, sizeof(seed)));
    h->owned.table = pl_health_alloc(h, sizeof(*h->owned.table));
    PL_REQUIRE(h->owned.table, NO_MEMORY);
    pl_map_init(h->owned.table, sizeof(struct pl_owned *), seed);
    return PL_OK;
}

static pl_err find_key(struct pl_owned **out, struct pl_health *h,
                       const struct pl_api_key_item *item, bool may_be_new)
{
    struct pl_owned fresh = {0};
    uint8_t digest[PL_MAP_KEY_BYTES];
    memcpy(fresh.key.handle, item->handle, sizeof(fresh.key.handle));
    memcpy(fresh.key.id, item->data_owner.v->key_id, sizeof(fresh.key.id));
    PL_TRY(pl_sha256_one(h->crypto, digest, pl_span(&fresh.key, sizeof(fresh.key))));
    PL_TRY(h->owned.table ? PL_OK : make_table(h));
    struct pl_owned **known = (struct pl_owned **)pl_map_get(h->owned.table, digest);
    *out = known ? *known : NULL;
    if (known || !may_be_new)
        return PL_OK;
    PL_TRY(pl_map_reserve(h->owned.table, digest, 0));
    *out = pl_health_copy(h, &fresh, sizeof(fresh));
    PL_REQUIRE(*out, NO_MEMORY);
    *(struct pl_owned **)pl_map_put(h->owned.table, digest) = *out;
    return PL_OK;
}

/* If an owner has signed two grants with one serial, the stricter counts as newer, so that no
 * repair spreads the other. */
static void take_grant(struct pl_owned *k, uint64_t vault, const struct pl_api_owned_item *grant,
                       enum pl_state state)
{
    const uint64_t rank =
        3 * grant->serial + (state != PL_STATE_ACTIVE) + (state == PL_STATE_DELETED);
    if (rank > k->rank) {
        k->rank = rank;
        k->serial = grant->serial;
        k->is.state = state;
        k->is.lagging |= k->is.current;
        k->is.current = 0;
        k->is.terms =
            (struct pl_owned_terms){.replicas = (uint32_t)grant->replicas, .sealed = grant->sealed};
        memcpy(k->is.terms.app, grant->app, strnlen(grant->app, PL_POLICY_NAME));
        memcpy(k->is.terms.builds, grant->builds, sizeof(grant->builds));
    }
    k->is.current |= rank == k->rank ? vault : 0;
    k->is.lagging = (k->is.lagging | vault) & ~k->is.current;
}

static uint64_t set_of(const struct pl_health *h, const struct pl_health_vault *v)
{
    for (size_t i = 0; i < h->vaults && i < PL_VAULTS_MAX; i++)
        if (h->vault[i] == v)
            return UINT64_C(1) << i;
    return 0;
}

pl_err pl_owners_add(struct pl_health *h, const struct pl_health_vault *v,
                     const struct pl_held *held, bool may_be_new)
{
    const struct pl_api_key_item *item = held->item;
    const enum pl_freeze_cause frozen_by =
        pl_freeze_cause_of(item->has_frozen_by ? item->frozen_by : NULL);
    const enum pl_state live =
        frozen_by == PL_FROZEN_ON_REQUEST ? PL_STATE_FROZEN : PL_STATE_ACTIVE;
    const uint64_t vault = set_of(h, v);
    struct pl_owned *k = NULL;
    PL_REQUIRE(vault, LIST_LONG);
    if (held->live || pl_copy_state_of(item->state, NULL) == PL_COPY_DELETED)
        PL_TRY(find_key(&k, h, item, may_be_new));
    if (!k)
        return PL_OK;
    take_grant(k, vault, item->data_owner.v, held->live ? live : PL_STATE_DELETED);
    h->owned.amendments += may_be_new ? item->policy_version - 1 : 0;
    k->is.recoverable |= held->recoverable ? vault : 0;
    k->is.backed_up |= held->backed_up ? vault : 0;
    k->is.unconfirmed |= frozen_by == PL_FROZEN_BY_RESTORE ? vault : 0;
    k->is.distrusted |= frozen_by == PL_FROZEN_BY_CONFIGURATION ? vault : 0;
    return PL_OK;
}

/* A vault without witnesses shows only digests. */
static pl_err explain_digests(const struct pl_health *h, const struct pl_owned *k)
{
    for (size_t i = 0; i < h->vaults; i++) {
        struct pl_held *held = NULL;
        if (h->vault[i]->source == PL_FROM_DIGESTS)
            PL_TRY(pl_held_find(&held, h, h->vault[i], k->key.handle));
        if (held && !held->item)
            held->explained = true;
    }
    return PL_OK;
}

static int by_state(const void *a, const void *b)
{
    return memcmp(&(*(struct pl_owned *const *)a)->is, &(*(struct pl_owned *const *)b)->is,
                  sizeof(struct pl_owned_state));
}

static int by_id(const void *a, const void *b)
{
    const struct pl_owned *x = *(struct pl_owned *const *)a, *y = *(struct pl_owned *const *)b;
    return memcmp(x->key.id, y->key.id, sizeof(x->key.id));
}

/* A grant is for every key with its id, so a rival with an older one counts as a lagging copy. */
static void note_rival(struct pl_owned *k, const struct pl_owned *rival)
{
    const uint64_t vaults = rival->rank < k->rank ? pl_owned_holders(&rival->is) : 0;
    k->is.rivals |= vaults & ~pl_owned_holders(&k->is);
    k->is.lagging |= vaults;
}

static void find_rivals(struct pl_owned **key, size_t n)
{
    qsort((void *)key, n, sizeof(struct pl_owned *), by_id);
    for (size_t i = 0; i < n; i++)
        for (size_t k = i + 1; k < n && by_id((void *)&key[i], (void *)&key[k]) == 0; k++) {
            note_rival(key[i], key[k]);
            note_rival(key[k], key[i]);
        }
}

static pl_err sort_keys(struct pl_health *h)
{
    const uint8_t *digest;
    void *value;
    size_t n = 0;
    h->owned.key =
        (struct pl_owned **)pl_health_alloc(h, h->owned.table->n * sizeof(struct pl_owned *));
    PL_REQUIRE(h->owned.key, NO_MEMORY);
    for (size_t part = 0; part < PL_MAP_PARTS; part++)
        for (size_t at = 0; pl_map_next(h->owned.table, part, &at, &digest, &value);)
            h->owned.key[n++] = *(struct pl_owned **)value;
    find_rivals(h->owned.key, n);
    for (size_t i = 0; i < n; i++) {
        struct pl_owned *k = h->owned.key[i];
        PL_TRY(explain_digests(h, k));
        if (k->is.state != PL_STATE_DELETED || k->is.lagging)
            h->owned.key[h->owned.keys++] = k;
    }
    qsort((void *)h->owned.key, h->owned.keys, sizeof(struct pl_owned *), by_state);
    return PL_OK;
}

/* ---- Agreements ------------------------------------------------------------------------------ */

pl_err pl_owned_read_grant(struct pl_hsm_result **out, struct pl_hsm *hsm,
                           const struct pl_owned_key *key, const struct pl_place *place)
{
    struct pl_hsm_result *answer PL_CLEANUP(pl_result_cleanup) = NULL;
    const struct pl_replica copy = pl_owned_replica(key, place);
    struct pl_exchange x = {.replica = &copy, .replicas = 1, .method = "GET", .path = "/policy"};
    *out = NULL;
    PL_TRY(pl_hsm_exchange(hsm, &x, &answer));
    const struct pl_span grant = pl_json_member(pl_result_span(answer), "policy");
    PL_REQUIRE(grant.n, VAULT_ANSWER);
    return pl_result_deliver(out, pl_result_new(grant, 0));
}

pl_err pl_health_keep_profiles(const char **out, struct pl_health *h, struct pl_span named)
{
    struct pl_wr w PL_CLEANUP(pl_wr_free) = pl_wr_heap(PROFILES_BYTES);
    struct pl_jw array = pl_jw(&w);
    pl_jw_open(&array, '[');
    PL_EACH_FIELD(profile, named)
        pl_jw_raw(&array, profile.value);
    pl_jw_close(&array, ']');
    pl_wr_u8(&w, 0);
    PL_TRY(pl_wr_end(&w));
    *out = pl_health_copy(h, w.p, w.n);
    return PL_OK;
}

/* The round sends nothing: it checks each connection's evidence against the grant. */
static pl_err find_accepted(struct pl_agreement *a, const struct pl_health *h,
                            const struct pl_policy *grant)
{
    struct pl_replica *vault PL_CLEANUP(pl_heap_cleanup) = calloc(PL_VAULTS_MAX, sizeof(*vault));
    struct pl_round r PL_CLEANUP(pl_round_free) = {.replica = vault, .deadline_ms = h->deadline_ms};
    PL_REQUIRE(vault, NO_MEMORY);
    for (size_t i = 0; i < h->summary.members; i++) {
        vault[i] = (struct pl_replica){.place = h->vault[i]->place, .grant = grant};
        r.vaults |= (uint64_t)(h->vault[i]->error == PL_OK) << i;
    }
    PL_TRY(pl_round_run(&r, h->hsm));
    PL_EACH_IN_SET(i, r.vaults)
        a->accepted &= ~((uint64_t)(pl_err_code(r.answer[i]->error) == PL_E_GRANT_VAULT) << i);
    return PL_OK;
}

static pl_err read_agreement(struct pl_agreement *a, struct pl_health *h, const struct pl_owned *k,
                             const struct pl_health_vault *holder)
{
    struct pl_hsm_result *text PL_CLEANUP(pl_result_cleanup) = NULL;
    struct pl_data_grant g PL_CLEANUP(pl_data_grant_free) = {0};
    uint8_t builds[PL_SHA256_BYTES];
    PL_TRY(holder->error);
    PL_TRY(pl_owned_read_grant(&text, h->hsm, &k->key, &holder->place));
    PL_TRY(pl_data_grant_read(&g, pl_result_span(text)));
    const struct pl_span profiles = pl_json_member(pl_policy_text(g.policy), "vault_profiles");
    PL_TRY(pl_sha256_one(h->crypto, builds, profiles));
    PL_REQUIRE(memcmp(builds, k->is.terms.builds, sizeof(builds)) == 0, GRANT_OUTDATED);
    PL_TRY(find_accepted(a, h, g.policy));
    return pl_health_keep_profiles(&a->profiles, h, profiles);
}

/* ---- Items ----------------------------------------------------------------------------------- */

/* The end of the run of keys whose states begin with the same `bytes` as that of key i. */
static size_t end_of_run(const struct pl_health *h, size_t i, size_t bytes)
{
    const struct pl_owned *first = h->owned.key[i];
    while (i < h->owned.keys && memcmp(&h->owned.key[i]->is, &first->is, bytes) == 0)
        i++;
    return i;
}

/* Adds the cohorts that have the terms of key *at, for all of which one grant is read. */
static pl_err add_cohorts(struct pl_health_entry **parts, size_t *at, struct pl_health *h,
                          struct pl_owned_totals *totals)
{
    struct pl_agreement *agreed = pl_health_alloc(h, sizeof(*agreed));
    const size_t end = end_of_run(h, *at, sizeof(struct pl_owned_terms));
    PL_REQUIRE(agreed, NO_MEMORY);
    agreed->accepted = UINT64_MAX;
    while (*at < end) {
        struct pl_cohort *c = pl_health_alloc(h, sizeof(*c));
        struct pl_health_entry *e;
        PL_REQUIRE(c, NO_MEMORY);
        *c = (struct pl_cohort){.first = h->owned.key[*at],
                                .keys = end_of_run(h, *at, sizeof(struct pl_owned_state)) - *at,
                                .agreed = agreed};
        for (size_t n = c->keys; n > 0; n--)
            h->owned.key[(*at)++]->cohort = c;
        PL_EACH_IN_SET(i, agreed->profiles ? 0 : c->first->is.current)
            (void)!read_agreement(agreed, h, c->first, h->vault[i]);
        PL_TRY(pl_cohort_assess(&e, h, c, totals));
        e->next = *parts;
        *parts = e;
    }
    return PL_OK;
}

/* Moves the application's cohorts from the list to its parts. */
static pl_err add_missing(struct pl_health_entry **parts, struct pl_cohort **missing,
                          struct pl_health *h, const char *app, struct pl_owned_totals *totals)
{
    while (*missing) {
        struct pl_cohort *c = *missing;
        struct pl_health_entry *e;
        if (strcmp(c->first->is.terms.app, app) != 0) {
            missing = &c->next;
            continue;
        }
        *missing = c->next;
        PL_TRY(pl_cohort_assess(&e, h, c, totals));
        e->next = *parts;
        *parts = e;
    }
    return PL_OK;
}

/* Adds the application of key *at, or after the last key that of the first missing cohort. */
static pl_err add_application(size_t *at, struct pl_cohort **missing, struct pl_health *h)
{
    struct pl_owned_totals *totals = pl_health_alloc(h, sizeof(*totals));
    struct pl_health_entry *parts = NULL;
    PL_REQUIRE(totals, NO_MEMORY);
    const bool is_shown = *at < h->owned.keys;
    PL_ASSERT(is_shown || *missing);
    const struct pl_owned_terms *terms =
        &(is_shown ? h->owned.key[*at] : (*missing)->first)->is.terms;
    const size_t end = is_shown ? end_of_run(h, *at, sizeof(terms->app)) : *at;
    while (*at < end)
        PL_TRY(add_cohorts(&parts, at, h, totals));
    PL_TRY(add_missing(&parts, missing, h, terms->app, totals));
    struct pl_health_entry *item = pl_health_alloc(h, sizeof(*item));
    PL_REQUIRE(item, NO_MEMORY);
    pl_entry_unite(item, parts);
    item->source = item->key.name;
    PL_EACH_PART(e, item)
        item->key.unrecoverable |= e->key.unrecoverable;
    pl_entry_conclude(h, item);
    return pl_health_add(h, item);
}

pl_err pl_owners_add_items(struct pl_health *h)
{
    struct pl_cohort *missing;
    if (h->owned.table) {
        PL_TRY(pl_holdings_read_newest(h));
        PL_TRY(sort_keys(h));
    }
    PL_TRY(pl_owners_find_missing(&missing, h));
    for (size_t at = 0; at < h->owned.keys || missing;)
        PL_TRY(add_application(&at, &missing, h));
    return PL_OK;
}
