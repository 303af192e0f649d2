/* Whether a backup can restore a recorded key, and which copies a record accounts for. */
#include "vault/team/holdings.h"
#include "client/inventory/saved.h"
#include "client/inventory/sources.h"
#include "client/records/sync/bundle.h"
#include "deployment/inventory/report.h"
#include "private/inventory.h"

#include <string.h>

static struct pl_bundle files; /* of the only record */

static void put(const char *suffix, struct pl_span bytes)
{
    CHECK_OK(pl_bundle_put(&files, client.app.crypto, suffix, bytes));
}

static struct pl_value record(void)
{
    struct pl_wr *payload = client_buffer();
    CHECK_OK(pl_bundle_write(payload, &files));
    return (struct pl_value){.name = "db", .vouched = true, .payload = pl_wr_span(payload)};
}

static void begin(enum pl_key_type type, unsigned k)
{
    static struct pl_place place[LISTED];
    static max_align_t engine;
    report_begin(type, k, 3);
    client.hsm.engine = (void *)&engine;
    client.hsm.places = places_of(place, A | B | C | D);
    client.hsm.place = place;
    pl_bundle_free(&files);
    files = (struct pl_bundle){.version = 1};
    put("key", draft_text(&described));
}

static void replicas(void) { begin(PL_KEY_ED25519, 1); }
static void members(void) { begin(PL_KEY_ED25519, 2); }
static void shares(void) { begin(PL_KEY_RAW_SHARE, 2); }

MOCK(struct pl_collateral_dates, pl_trust_dates,
     (struct pl_trust_set * _Atomic * set, const char *dir))
{
    (void)set;
    (void)dir;
    return (struct pl_collateral_dates){0};
}

/* ---- Backups --------------------------------------------------------------------------------- */

MOCK(pl_err, pl_listing_add,
     (struct pl_listing * l, const struct pl_register *reg, size_t from,
      const struct pl_api_record_slot *slot))
{
    const struct pl_value value = record();
    (void)reg, (void)from, (void)slot;
    l->newer(l->arg, &value);
    return PL_OK;
}

static void add_batch(struct pl_saved *saved, size_t i)
{
    static const struct pl_api_record_slot slot;
    const struct pl_api_key_item *is = &item[i];
    struct pl_api_backup_copy copy = {.has_frozen = true,
                                      .frozen = is->has_frozen_by,
                                      .has_member = is->member != 0,
                                      .member = is->member,
                                      .has_membership = true,
                                      .membership = {is->membership[0]},
                                      .has_version = is->has_version,
                                      .version = is->version,
                                      .has_voted = true,
                                      .voted = is->voted};
    struct pl_wr *contents = client_buffer();
    memcpy(copy.digest, held[i].digest, sizeof(copy.digest));
    CHECK_OK(pl_api_write_backup_contents(
        contents, &(struct pl_api_backup_contents){
                      .copies = {&copy, is->state && held[i].recoverable}, .records = {&slot, 1}}));
    CHECK_OK(pl_saved_add(saved, i, pl_wr_span(contents),
                          pl_span(copy.digest, held[i].recoverable ? 0 : sizeof(copy.digest))));
}

static struct pl_backup_item judged;
static bool is_restorable;

static void on_item(void *arg, const struct pl_backup_item *found)
{
    (void)arg;
    judged = *found;
}

static void on_material(void *arg, const struct pl_saved_material *material)
{
    (void)arg;
    is_restorable |= strcmp(material->name, "db") == 0;
}

/* Judges a backup of the vaults that answer, and then the same one again. */
static bool lacks(enum pl_backup_lack first, enum pl_backup_lack then)
{
    struct pl_saved_order order = {.each = on_item, .material = on_material};
    struct pl_saved *saved;
    bool as_expected = CHECK_OK(pl_saved_new(&saved, &client.hsm, &client.roster));
    report_list();
    AT(A | B | C | D, order.vaults |= (uint64_t)vault[i]->answered << i);
    AT(order.vaults, add_batch(saved, i));
    for (unsigned pass = 0; pass < 2; pass++) {
        judged = (struct pl_backup_item){0};
        is_restorable = false;
        CHECK_OK(pl_saved_judge(saved, &order));
        as_expected &= judged.lack == (pass ? then : first) && is_restorable == !judged.lack;
    }
    pl_saved_free(saved);
    return as_expected;
}

#define LACKS(first, then) lacks(PL_LACK_##first, PL_LACK_##then)

TEST(a_backup_restores_a_key_only_with_enough_current_copies)
{
    ROW(shares(), silence(A), LACKS(NONE, NONE));
    ROW(shares(), silence(A | B), LACKS(CHANGING, VAULTS));
    ROW(shares(), empty(A | B), LACKS(CHANGING, LOST));
    ROW(shares(), held->recoverable = false, LACKS(NONE, NONE));
    ROW(shares(), AT(A | B, held[i].recoverable = false), LACKS(UNRECOVERABLE, UNRECOVERABLE));
    ROW(shares(), freeze(A | B, "request"), LACKS(CHANGING, NONE));
    ROW(shares(), put("key", PL_LIT("{}")), LACKS(CHANGING, LOST));
    ROW(members(), item->voted = true, LACKS(NONE, NONE));
    ROW(members(), AT(A | B, item[i].voted = true), LACKS(CHANGING, RESHARING));
    ROW(members(), item->membership[0] = 1, silence(B), LACKS(CHANGING, VAULTS));
    ROW(members(), item->version = 3, LACKS(NONE, NONE) && judged.version == 2);
    ROW(replicas(), item->version = 3, LACKS(NONE, NONE) && judged.version == 3);
}

/* ---- Unaccounted copies ---------------------------------------------------------------------- */

static struct canned answer_later; /* of D, when it is asked again */

MOCK(pl_err, pl_sources_read, (struct pl_sources * s))
{
    const struct pl_value value = record();
    s->mentions = pl_wr_heap(1 << 16);
    PL_TRY(pl_kv_entry_new(&s->reader, &client.hsm, NULL, ""));
    return pl_sources_take(s, &value);
}

MOCK(pl_err, pl_health_check_vaults, (struct pl_health * h))
{
    (void)h;
    return PL_OK;
}

MOCK(pl_err, pl_sources_reread, (struct pl_sources * s))
{
    (void)s;
    client.answer[3] = answer_later;
    return PL_OK;
}

static struct canned holdings(size_t i, size_t copies, bool all)
{
    struct pl_api_holding copy = {0};
    struct pl_wr *body = client_buffer();
    CHECK_OK(pl_holding_digest(report->crypto, copy.digest, vault[i]->place.vault_id,
                               described.vault->handle));
    CHECK_OK(pl_api_write_holdings_page(
        body, &(struct pl_api_holdings_page){.all = all, .copies = {&copy, copies}}));
    return (struct canned){PL_OK, .body = pl_wr_span(body)};
}

/* The record names the replicas in A, B and C. D has a further one, or another key. */
static void with_copy(bool of_other_key)
{
    replicas();
    AT(A | B | C, client.answer[i] = holdings(i, 1, true));
    if (of_other_key)
        draft_make_other_key(&described);
    answer_later = client.answer[3] = holdings(3, 1, true);
}

static void being_created(int64_t lease_s)
{
    with_copy(false);
    pl_bundle_remove(&files, files.file);
    put("key.pending", draft_text(&described));
    files.lease = (struct pl_lease){{1}, NOW_S + lease_s};
}

static size_t unaccounted(void)
{
    struct pl_health *h PL_CLEANUP(pl_health_cleanup) = NULL;
    return CHECK_OK(pl_inventory_of_keys(&h, &client.hsm, 0)) ? h->summary.unaccounted : 0;
}

TEST(a_copy_is_unaccounted_unless_its_own_keys_record_can_do_without_it)
{
    ROW(with_copy(false), unaccounted() == 0);
    ROW(with_copy(false), AT(A | B | C, client.answer[i] = holdings(i, 0, true)),
        unaccounted() == 1);
    ROW(with_copy(false),
        CHECK_OK(
            pl_bundle_put_wanted(&files, report->crypto, (struct pl_api_wanted){.moves = true})),
        unaccounted() == 1);
    ROW(with_copy(false), put("key", PL_LIT("{}")), unaccounted() == 4);
    ROW(with_copy(true), unaccounted() == 1);
    ROW(with_copy(true), put("key.removed-00000000", draft_text(&described)),
        files.lease.until_s = NOW_S + 1, unaccounted() == 1);
    ROW(with_copy(true), answer_later = holdings(3, 0, true), unaccounted() == 0);
    ROW(with_copy(true), answer_later = holdings(3, 0, false), unaccounted() == 1);
    ROW(with_copy(true), client.answer[3] = holdings(3, 1, false),
        answer_later.error = PL_FAIL(NET_CONNECT), unaccounted() == 1);
    ROW(being_created(1), unaccounted() == 0);
    ROW(being_created(0), unaccounted() == 4);
}
