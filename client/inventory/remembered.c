/* Data owners' keys that no vault shows. The team's record says which vaults had such keys. A row
 * of it counts only while none of its holders lists these keys, because a holder's list is newer.
 * The row's samples then tell whether its keys have reached other vaults since. */
#include "client/inventory/owners.h"
#include "client/records/kinds/owners.h"
#include "client/vault_list/team.h"
#include "private/owners.h"
#include "vault/map.h"

#include <stdlib.h>
#include <string.h>

enum { SAMPLES_MAX = 8192, SAMPLES_BYTES = 1 << 30 };

/* A key that a vault shows. It is compared as bytes, and has no padding. */
struct shown {
    char application[PL_POLICY_NAME + 1];
    uint64_t holders; /* 0 for a deleted key */
    uint8_t sample[PL_OWNERS_ID];
};

struct census {
    const struct pl_health *h;
    const char *given_up; /* the application whose lost keys are forgotten; may be NULL */
    struct pl_wr keys;    /* of struct shown, sorted */
    struct pl_wr samples; /* of the same keys, sorted */
};

static void census_free(struct census *c)
{
    pl_wr_free(&c->keys);
    pl_wr_free(&c->samples);
}

static int by_bytes(const void *a, const void *b) { return memcmp(a, b, sizeof(struct shown)); }

static int by_sample(const void *a, const void *b) { return memcmp(a, b, PL_OWNERS_ID); }

static pl_err take_census(struct census *c)
{
    const struct pl_map *table = c->h->owned.table;
    const uint8_t *digest;
    void *value;
    c->keys = pl_wr_heap(SAMPLES_BYTES);
    c->samples = pl_wr_heap(SAMPLES_BYTES);
    for (size_t part = 0; table && part < PL_MAP_PARTS; part++)
        for (size_t at = 0; pl_map_next(table, part, &at, &digest, &value);) {
            const struct pl_owned_state *is = &(*(struct pl_owned **)value)->is;
            struct shown key = {.holders =
                                    is->state == PL_STATE_DELETED ? 0 : pl_owned_holders(is)};
            memcpy(key.application, is->terms.app, sizeof(key.application));
            memcpy(key.sample, digest, sizeof(key.sample));
            pl_wr_bytes(&c->keys, pl_span(&key, key.holders ? sizeof(key) : 0));
            pl_wr_bytes(&c->samples, PL_ARR(key.sample));
        }
    PL_TRY(pl_wr_end(&c->keys));
    PL_TRY(pl_wr_end(&c->samples));
    if (c->keys.n)
        qsort(c->keys.p, c->keys.n / sizeof(struct shown), sizeof(struct shown), by_bytes);
    if (c->samples.n)
        qsort(c->samples.p, c->samples.n / PL_OWNERS_ID, PL_OWNERS_ID, by_sample);
    return PL_OK;
}

/* Only these callers see the keys. During a restore, its report says which keys were found. */
static bool can_compare(const struct pl_health *h, const struct pl_hsm *hsm)
{
    const struct pl_roster_member *caller = pl_anchor_member(hsm->anchor, hsm->app);
    return caller && (caller->admin_bit || pl_member_maintains(caller)) && !h->records.too_few &&
           !pl_roster_awaits_restore(pl_anchor_roster(hsm->anchor));
}

static bool lists_owned_keys(const struct pl_health_vault *v)
{
    return v->shown.listed && v->source == PL_FROM_HOLDINGS;
}

/* ---- Missing keys ---------------------------------------------------------------------------- */

/* The row's holders that the inventory has asked. */
static uint64_t find_holders(const struct pl_health *h, const struct pl_owners_row *row)
{
    uint64_t holders = 0;
    for (size_t i = 0; i < h->vaults && i < PL_VAULTS_MAX; i++)
        for (size_t at = 0; at < row->holders.n; at += PL_OWNERS_ID)
            if (memcmp(row->holders.p + at, h->vault[i]->place.vault_id, PL_OWNERS_ID) == 0)
                holders |= UINT64_C(1) << i;
    return holders;
}

/* Reduces the row to the keys that no vault shows. Their samples go to the empty `samples`. */
static pl_err keep_missing(struct pl_owners_row *row, struct pl_wr *samples, const struct census *c)
{
    const size_t shown = c->samples.n / PL_OWNERS_ID;
    const uint64_t holders = find_holders(c->h, row);
    bool is_superseded = false;
    PL_EACH_IN_SET(i, holders)
        is_superseded |= lists_owned_keys(c->h->vault[i]);
    for (size_t at = 0; !is_superseded && at < row->samples.n; at += PL_OWNERS_ID)
        if (!shown || !bsearch(row->samples.p + at, c->samples.p, shown, PL_OWNERS_ID, by_sample))
            pl_wr_bytes(samples, pl_span_sub(row->samples, at, PL_OWNERS_ID));
    row->keys = (uint32_t)((uint64_t)row->keys * samples->n / row->samples.n);
    row->samples = pl_wr_span(samples);
    return pl_wr_end(samples);
}

static pl_err add_missing(struct pl_cohort **list, struct pl_health *h,
                          const struct pl_owners_row *row)
{
    static const struct pl_agreement unread = {.accepted = UINT64_MAX};
    struct pl_owned key = {.is = {.terms.replicas = (uint32_t)(row->holders.n / PL_OWNERS_ID),
                                  .state = PL_STATE_ACTIVE,
                                  .current = find_holders(h, row)}};
    memcpy(key.is.terms.app, row->application.p, row->application.n);
    pl_health_make_text(key.is.terms.app);
    const struct pl_cohort cohort = {.first = pl_health_copy(h, &key, sizeof(key)),
                                     .keys = row->keys,
                                     .agreed = &unread,
                                     .unseen = key.is.current,
                                     .is_missing = true,
                                     .next = *list};
    *list = pl_health_copy(h, &cohort, sizeof(cohort));
    PL_REQUIRE(!h->no_memory, NO_MEMORY);
    return PL_OK;
}

void pl_owners_take_record(struct pl_health *h, const struct pl_value *v)
{
    if (strcmp(v->name, PL_OWNERS_RECORD) == 0)
        h->owned.record = pl_health_keep(h, pl_owners_contents(v));
}

pl_err pl_owners_find_missing(struct pl_cohort **out, struct pl_health *h)
{
    struct census c PL_CLEANUP(census_free) = {.h = h};
    struct pl_rd rows = pl_owners_rows(h->owned.record);
    *out = NULL;
    if (!h->owned.record.n || !can_compare(h, h->hsm))
        return PL_OK;
    PL_TRY(take_census(&c));
    for (struct pl_owners_row row; pl_owners_row_parse(&row, &rows);) {
        struct pl_wr samples PL_CLEANUP(pl_wr_free) = pl_wr_heap(SAMPLES_BYTES);
        PL_TRY(keep_missing(&row, &samples, &c));
        if (row.keys)
            PL_TRY(add_missing(out, h, &row));
    }
    return PL_OK;
}

/* ---- The next record ------------------------------------------------------------------------- */

/* Writes the row of `n` keys that have one application and the same holders. */
static pl_err write_shown(struct pl_wr *out, const struct census *c, const struct shown *key,
                          size_t n)
{
    struct pl_wr holders PL_CLEANUP(pl_wr_free) = pl_wr_heap(SAMPLES_BYTES);
    struct pl_wr samples PL_CLEANUP(pl_wr_free) = pl_wr_heap(SAMPLES_BYTES);
    const size_t share = n * SAMPLES_MAX / (c->keys.n / sizeof(*key));
    PL_EACH_IN_SET(i, key->holders)
        pl_wr_bytes(&holders, pl_span(c->h->vault[i]->place.vault_id, PL_OWNERS_ID));
    for (size_t i = 0; i < n && i <= share; i++)
        pl_wr_bytes(&samples, PL_ARR(key[i].sample));
    PL_TRY(pl_wr_end(&holders));
    PL_TRY(pl_wr_end(&samples));
    pl_owners_row_write(out, &(struct pl_owners_row){.application = pl_span_str(key->application),
                                                     .holders = pl_wr_span(&holders),
                                                     .samples = pl_wr_span(&samples),
                                                     .keys = (uint32_t)n});
    return PL_OK;
}

static bool is_given_up(const struct census *c, const struct pl_owners_row *row)
{
    return c->given_up && pl_span_is(row->application, c->given_up) && !find_holders(c->h, row);
}

static pl_err write_record(struct pl_wr *out, struct pl_span present, const void *census)
{
    const struct census *c = census;
    const struct shown *key = (const void *)c->keys.p;
    const size_t keys = c->keys.n / sizeof(*key);
    struct pl_rd rows = pl_owners_rows(present);
    for (size_t first = 0, end = 0; first < keys; first = end) {
        while (end < keys && memcmp(&key[first], &key[end], offsetof(struct shown, sample)) == 0)
            end++;
        PL_TRY(write_shown(out, c, &key[first], end - first));
    }
    for (struct pl_owners_row row; pl_owners_row_parse(&row, &rows);) {
        struct pl_wr samples PL_CLEANUP(pl_wr_free) = pl_wr_heap(SAMPLES_BYTES);
        PL_TRY(keep_missing(&row, &samples, c));
        if (row.keys && !is_given_up(c, &row))
            pl_owners_row_write(out, &row);
    }
    return pl_wr_end(out);
}

pl_err pl_inventory_remember_owners(const struct pl_health *h, struct pl_hsm *hsm)
{
    struct census c PL_CLEANUP(census_free) = {.h = h};
    struct pl_wr next PL_CLEANUP(pl_wr_free) = pl_wr_heap(PL_LIMIT_RECORD_BYTES);
    if (!(h->owned.keys || h->owned.record.n) || !can_compare(h, hsm))
        return PL_OK;
    PL_TRY(take_census(&c));
    PL_TRY(write_record(&next, h->owned.record, &c));
    if (pl_span_eq(h->owned.record, pl_wr_span(&next)))
        return PL_OK;
    return pl_owners_record_edit(hsm, write_record, &c);
}

pl_err pl_owners_give_up(const struct pl_health *h, struct pl_hsm *hsm,
                         const struct pl_health_entry *item)
{
    struct census c PL_CLEANUP(census_free) = {.h = h,
                                               .given_up = item->cohort->first->is.terms.app};
    if (item->key.verdict != PL_VERDICT_LOST)
        return pl_hsm_explain(PL_FAIL(STATE), "no key of %s is known to be lost", item->key.name);
    for (size_t i = 0; i < h->summary.members; i++)
        if (!lists_owned_keys(h->vault[i]))
            return pl_hsm_explain(PL_FAIL(STATE),
                                  "%s does not list its copies, and may have one of these keys",
                                  h->vault[i]->place.endpoint);
    PL_TRY(take_census(&c));
    return pl_owners_record_edit(hsm, write_record, &c);
}
