/* From the vaults' holdings to an item's verdict, margin and backup, and to what a removal loses.
 */
#include "client/inventory/holds.h"
#include "client/inventory/owners.h"
#include "vault/map.h"
#include "threshold/membership.h"
#include "private/inventory.h"
#include "client/repair/surveyed.h"
#include "deployment/inventory/report.h"

#include <stdio.h>
#include <string.h>

#define IS(verdict, margin) is(PL_VERDICT_##verdict, margin)

static void replicas(void) { report_begin(PL_KEY_ED25519, 1, 3); }
static void members(void) { report_begin(PL_KEY_ED25519, 2, 4); }
static void shares(void) { report_begin(PL_KEY_RAW_SHARE, 2, 4); }

static const struct pl_health_entry *assessed(void)
{
    report_assess();
    return entry;
}

static bool is(enum pl_item_verdict verdict, int margin)
{
    const struct pl_key_health *key = &assessed()->key;
    if (key->verdict == verdict && key->margin == margin)
        return key->at_risk == (margin == 0) &&
               (key->status == PL_HEALTH_UNAVAILABLE) == (margin < 0) &&
               (key->status == PL_HEALTH_OK) == (verdict == PL_VERDICT_OK);
    printf("# verdict %d, margin %d: %s\n", (int)key->verdict, key->margin, key->warning);
    return false;
}

static bool warns(const char *words) { return strstr(assessed()->key.warning, words) != NULL; }

TEST(each_kind_needs_its_number_of_copies)
{
    static const struct pl_need of_two_in_six[PL_CUSTODY_KINDS] = {
        [PL_KIND_REPLICAS] = {2, 2},
        [PL_KIND_THRESHOLD_SIGNING] = {2, 2},
        [PL_KIND_THRESHOLD_ENCRYPTION] = {2, 3},
        [PL_KIND_THRESHOLD_ECDSA] = {2, 3},
        [PL_KIND_SPLIT] = {2, 2},
        [PL_KIND_RECORD] = {2, 4}};
    for (enum pl_custody_kind kind = 0; kind < PL_CUSTODY_KINDS; kind++) {
        const struct pl_need need = pl_kind_row(kind)->need(2, 6);
        CHECK(memcmp(&need, &of_two_in_six[kind], sizeof(need)) == 0);
    }
    ROW(replicas(), IS(OK, 2));
    ROW(replicas(), silence(C), IS(DEGRADED, 1));
    ROW(replicas(), silence(B | C), IS(DEGRADED, 0));
    ROW(replicas(), silence(A | B | C), IS(UNAVAILABLE, -1));
    ROW(replicas(), empty(A | B | C), IS(LOST, -1));
    ROW(shares(), IS(OK, 2));
    ROW(shares(), empty(C | D), IS(DEGRADED, 0));
    ROW(shares(), empty(B | C), silence(D), IS(UNAVAILABLE, -1));
    ROW(shares(), empty(B | C), silence(D), client.list.m.vaults.n = 3, IS(LOST, -1));
    ROW(shares(), empty(B | C | D), IS(LOST, -1));
    ROW(members(), IS(OK, 2));
    ROW(report_begin(PL_KEY_AES256_GCM, 2, 4), IS(OK, 1));
    ROW(report_begin(PL_KEY_AES256_GCM, 2, 4), empty(C | D), IS(UNAVAILABLE, -1));
    ROW(report_begin(PL_KEY_P256, 2, 4), empty(D), IS(DEGRADED, 0));
}

static void vacate(void)
{
    entry->total++;
    entry->plan.vacancies = 1;
}

TEST(only_a_current_copy_that_serves_is_ready)
{
    ROW(replicas(), held[2].held = true, IS(DEGRADED, 1));
    ROW(replicas(), item[2].version = 1, IS(DEGRADED, 1) && entry->key.repairable);
    ROW(replicas(), item[2].kek_state = "frozen", IS(DEGRADED, 1));
    ROW(replicas(), item[2].expires = NOW_S + PL_CLOCK_SKEW_S, IS(DEGRADED, 1));
    ROW(replicas(), item[2].expires = NOW_S + PL_CLOCK_SKEW_S + 1, IS(DEGRADED, 2));
    ROW(replicas(), freeze(C, "request"), IS(DEGRADED, 1));
    ROW(replicas(), freeze(A, "request"), IS(UNAVAILABLE, -1));
    ROW(replicas(), freeze(A, "hand_over"), IS(DEGRADED, 1));
    ROW(replicas(), freeze(A | B | C, "request"), IS(SUSPENDED, -1));
    ROW(replicas(), freeze(A | B | C, "restore"), IS(UNAVAILABLE, -1));
    ROW(replicas(), freeze(A | B, "request"), empty(C), IS(DEGRADED, -1));
    ROW(replicas(), freeze(A | B, "request"), held[2].held = true, IS(DEGRADED, -1));
    ROW(replicas(), freeze(A | B | C, "request"), entry->unfinished = true, IS(DEGRADED, -1));
    ROW(replicas(), report->witness_margin = 0, IS(OK, 0));
    ROW(replicas(), report->witness_margin = -1, IS(UNAVAILABLE, -1));
    ROW(replicas(), entry->damaged = true, IS(UNKNOWN, 2));
    ROW(replicas(), empty(C), entry->fresh = true, IS(OK, 2));
    ROW(replicas(), empty(C), entry->fresh = entry->copy[2].is->successor = true, IS(DEGRADED, 1));
    ROW(replicas(), item[0].version = 3, entry->changing = true, IS(OK, 2));
    ROW(replicas(), item[0].version = 4, entry->changing = true, IS(DEGRADED, 0));
    ROW(members(), item[3].member = 0, IS(DEGRADED, 1) && entry->key.repairable);
    ROW(members(), item[3].membership[31] = 1, item[3].generation = 9, IS(DEGRADED, 1));
    ROW(members(), item[3].voted = true, IS(DEGRADED, 1));
    ROW(members(), item[3].version = 1, IS(DEGRADED, 1));
    ROW(members(), item[3].version = 9, IS(OK, 2));
    ROW(members(), held[3].item = NULL, IS(UNKNOWN, 1));
    ROW(members(), vacate(), IS(DEGRADED, 2) && !entry->key.repairable);
    ROW(report_begin(PL_KEY_ED25519, 2, 3), vacate(), IS(DEGRADED, 1) && entry->key.repairable);
    ROW(members(), AT(B | C | D, item[i].membership[0] = (uint8_t)i), IS(LOST, -1));
}

static void want(struct pl_api_wanted m) { pl_health_take_wanted(report, entry, &m, true); }

static struct pl_spans only_c(void)
{
    static struct pl_span id;
    id = PL_ARR(client.listed[2].vault_id);
    return (struct pl_spans){&id, 1};
}

#define WANT(...) want((struct pl_api_wanted){__VA_ARGS__})

static void restored(void)
{
    replicas();
    entry->copy[2].is->successor = entry->copy[2].at_restored = true;
}

TEST(a_missed_change_and_a_near_expiry_are_reported)
{
    const int64_t near_s = NOW_S + PL_CLOCK_SKEW_S + 14 * ONE_DAY_S;
    ROW(replicas(), item[2].policy_common[31] = 1, warns("policy differs"));
    ROW(replicas(), item[2].min_version = 2, warns("minimum version differs"));
    ROW(replicas(), WANT(.copies = 3, .version = 2, .min_version = 1), IS(OK, 2));
    ROW(replicas(), WANT(.copies = 4), warns("3 of the 4"));
    ROW(replicas(), WANT(.version = 3), warns("lacks version 3"));
    ROW(members(), WANT(.version = 3), warns("have lost version 3"));
    ROW(replicas(), WANT(.min_version = 2), warns("are still usable"));
    ROW(replicas(), WANT(.has_change = true, .reviewed = true), warns("policy is unfinished"));
    ROW(replicas(), WANT(.state_due = only_c()), warns("state is unfinished"));
    ROW(members(), entry->changing = true, WANT(.versions_due = only_c(), .min_version = 1),
        warns("versions is unfinished"));
    ROW(replicas(), WANT(.has_incoming = true), warns("vault is unfinished"));
    ROW(replicas(), WANT(.has_leaving = true), warns("vault is unfinished"));
    ROW(restored(), IS(OK, 2));
    ROW(restored(), WANT(.has_state = true, .state = "delete"), warns("undone its deletion"));
    ROW(restored(), WANT(.has_state = true, .state = "destroy"), warns("undone its deletion"));
    ROW(restored(), WANT(.policy = {1}), warns("undone changes of its policy"));
    ROW(replicas(), item[2].expires = near_s + 1, IS(OK, 2));
    ROW(replicas(), item[2].expires = near_s, warns("the key expires"));
    ROW(replicas(), vault[2]->certified_s = near_s, warns("machine certificate"));
    ROW(replicas(), report->expiries.vault_list_s = near_s, warns("vault list expires"));
    ROW(replicas(), report->expiries.collateral_s = near_s, warns("collateral expires"));
    ROW(replicas(), report->expiries.collateral_s = near_s,
        report->expiries.collateral_warning_s = near_s - ONE_DAY_S, IS(OK, 2));
}

static bool lacks_restriction(void)
{
    held[2].held = true;
    report->holds.roster = &client.roster;
    return pl_entry_missed_restriction(assessed());
}

TEST(a_repair_learns_which_restrictions_are_unfinished)
{
    ROW(replicas(), !lacks_restriction());
    ROW(replicas(), freeze(A | B, "request"), lacks_restriction());
    ROW(replicas(), delete_at(A | B), lacks_restriction());
    ROW(replicas(), AT(A | B, item[i].min_version = 2), lacks_restriction());
    ROW(replicas(), item[2].policy_common[0] = 1, lacks_restriction());
    ROW(shares(), freeze(A | B | C, "request"), pl_entry_is_mostly_frozen(assessed()));
    ROW(shares(), freeze(A | B, "request"), !pl_entry_is_mostly_frozen(assessed()));
    ROW(shares(), entry->label = "db", freeze(A | B | C, "request"),
        pl_entry_missed_freeze(assessed()));
    ROW(shares(), entry->label = "db", freeze(A | B, "request"),
        !pl_entry_missed_freeze(assessed()));
    ROW(replicas(), delete_at(A | B | C), assessed()->ended);
    ROW(replicas(), delete_at(A | B), !assessed()->ended && !pl_inventory_is_deleted(&entry->key));
    ROW(replicas(), delete_at(A | B), silence(C),
        !assessed()->ended && pl_inventory_is_deleted(&entry->key));
    ROW(replicas(), delete_at(A), silence(B | C), !pl_inventory_is_deleted(&assessed()->key));
    ROW(replicas(), entry->plan.state = PL_HSM_DELETE, !assessed()->ended);
    ROW(replicas(), entry->plan.state = PL_HSM_FREEZE, empty(A | B | C), IS(LOST, -1));
    ROW(replicas(), entry->key.outside = true, empty(A | B | C), assessed()->ended);
    ROW(replicas(), entry->key.outside = true, empty(A | B | C),
        AT(A | B | C, entry->copy[i].is->successor = true), IS(LOST, -1));
    ROW(replicas(), entry->key.outside = true, silence(A | B | C), client.list.m.vaults.n = 0,
        IS(LOST, -1));
}

static struct pl_judgement without(const struct pl_health_entry *e, unsigned vaults,
                                   bool and_silent)
{
    struct pl_place place[LISTED];
    const size_t n = places_of(place, vaults);
    return pl_inventory_judge(report, &e->key, place, n, and_silent);
}

static bool needs(unsigned vaults) { return without(assessed(), vaults, true).loses; }

TEST(a_removal_relies_only_on_current_copies_that_answer)
{
    ROW(replicas(), !needs(A | B));
    ROW(replicas(), needs(A | B | C));
    ROW(replicas(), freeze(C, "request"), !needs(A | B));
    ROW(replicas(), freeze(A | B | C, "request"), needs(A | B | C));
    ROW(replicas(), freeze(C, "hand_over"), needs(A | B));
    ROW(replicas(), silence(C), needs(A | B) && !without(entry, A | B, false).loses);
    ROW(replicas(), empty(C), needs(A | B));
    ROW(replicas(), delete_at(C), needs(A | B));
    ROW(replicas(), item[2].version = 1, needs(A | B));
    ROW(replicas(), item[2].version = 1, entry->changing = true, needs(A | B));
    ROW(replicas(), held[2].item = NULL, WANT(.versions_due = only_c()), needs(A | B));
    ROW(replicas(), silence(A | B), WANT(.version = 2), !needs(A | B));
    ROW(replicas(), silence(A | B), WANT(.version = 3), needs(A | B));
    ROW(replicas(), silence(A), WANT(.version = 3), !needs(A));
    ROW(restored(), silence(A), WANT(.version = 3), needs(A));
    ROW(report_begin(PL_KEY_ED25519, 1, 2), silence(A), WANT(.version = 3), needs(A));
    ROW(replicas(), delete_at(A | B), !needs(C));
    ROW(report_begin(PL_KEY_ED25519, 1, 2), delete_at(A), needs(B));
    ROW(report_begin(PL_KEY_ED25519, 1, 4), delete_at(A | B), empty(C), needs(D));
    ROW(shares(), !needs(A | B));
    ROW(shares(), needs(A | B | C));
    ROW(shares(), delete_at(A | B), needs(C));
    ROW(members(), !needs(A | B));
    ROW(members(), item[3].member = 0, needs(A | B));
    ROW(members(), item[3].membership[31] = 1, needs(A | B));
    ROW(members(), AT(C | D, item[i].generation = item[i].membership[0] = 1), needs(D));
}

TEST(an_item_is_as_weak_as_any_of_its_parts)
{
    for (unsigned weak = 0; weak < 3; weak++) {
        struct pl_health_entry whole = {0};
        shares();
        for (unsigned part = 0; part < 3; part++) {
            draft_make_other_key(&described);
            report_next();
            empty(part == weak ? C | D : 0);
            report_assess();
            entry->next = whole.parts;
            whole.parts = entry;
        }
        const struct pl_judgement j = without(&whole, A, true);
        CHECK(j.loses && j.verdict == PL_VERDICT_LOST && j.margin == -1);
    }
}

static bool is_saved_without(unsigned vaults)
{
    AT(vaults, held[i].backed_up = false);
    return !assessed()->key.not_backed_up;
}

TEST(a_backup_counts_only_with_enough_current_copies)
{
    ROW(replicas(), is_saved_without(A | B) && !entry->key.unrecoverable);
    ROW(replicas(), !is_saved_without(A | B | C));
    ROW(replicas(), freeze(A | B | C, "request"), !is_saved_without(A | B | C));
    ROW(replicas(), item[2].version = 1, !is_saved_without(A | B));
    ROW(replicas(), delete_at(C), !is_saved_without(A | B));
    ROW(replicas(), silence(C), !is_saved_without(A | B));
    ROW(replicas(), AT(A | B | C, held[i].recoverable = false), assessed()->key.unrecoverable);
    ROW(replicas(), silence(A | B | C), !assessed()->key.unrecoverable);
    ROW(shares(), is_saved_without(A | B));
    ROW(shares(), !is_saved_without(A | B | C));
    ROW(shares(), silence(D), is_saved_without(A | B));
    ROW(members(), item[3].membership[0] = 1, !is_saved_without(A | B));
    ROW(report_begin(PL_KEY_AES256_GCM, 2, 4), is_saved_without(A | B));
}

MOCK(pl_err, pl_health_advise, (struct pl_health * h))
{
    (void)h;
    return PL_OK;
}

static unsigned may_fail(void)
{
    report_assess();
    client.list.chain.n = 0; /* A sole owner's summary needs no records. */
    CHECK_OK(pl_health_summarise(report));
    return report->summary.may_fail;
}

TEST(the_summary_promises_only_the_least_margin)
{
    ROW(replicas(), may_fail() == 2);
    ROW(replicas(), silence(C), may_fail() == 1);
    ROW(replicas(), empty(B | C), may_fail() == 0);
    ROW(replicas(), report->records.margin = 1, may_fail() == 1);
    ROW(replicas(), report->witness_margin = 1, may_fail() == 1);
    ROW(replicas(), report->witness_margin = 1, vault[3]->error = PL_FAIL(VAULT_LOCKED),
        may_fail() == 0);
    ROW(replicas(), report->summary.stale = 1, may_fail() == 0);
    ROW(replicas(), report->records.too_few = true, may_fail() == 0);
    ROW(replicas(), report->records.altered = vault[0], may_fail() == 0);
    ROW(replicas(), entry->damaged = true, may_fail() == 0);
    ROW(report_begin(PL_KEY_AES256_GCM, 2, 4), may_fail() == 1);
    ROW(report_begin(PL_KEY_AES256_GCM, 2, 4), empty(C | D), may_fail() == 0);
}

/* ---- Rebuilding ------------------------------------------------------------------------------ */

static void with_cards(enum pl_api_cards state)
{
    shares();
    entry->takes_cards = true;
    AT(A | B | C | D, held[i].cards.state = state);
    AT(A | B | C | D, held[i].cards.rebuildable = true);
}

static void lost_share(void)
{
    with_cards(PL_API_CARDS_OUTDATED);
    empty(D);
    entry->copy[3].is->successor = true;
    entry->copy[3].is->vault_id[0] = LISTED + 1;
}

static bool rebuilds(void) { return pl_entry_rebuilds_any(assessed()); }

TEST(a_share_is_rebuilt_only_for_a_successor_and_a_secret_in_use)
{
    static const uint8_t had_share_0[PL_LINE_BYTES];
    ROW(lost_share(), rebuilds());
    ROW(with_cards(PL_API_CARDS_OUTDATED), empty(D), !rebuilds());
    ROW(lost_share(), entry->takes_cards = false, !rebuilds());
    ROW(lost_share(), entry->superseded = true, !rebuilds());
    ROW(lost_share(), delete_at(C), !rebuilds());
    ROW(lost_share(), empty(C), !rebuilds());
    ROW(lost_share(), silence(D), !rebuilds());
    ROW(lost_share(), silence(C), rebuilds());
    ROW(lost_share(), silence(B | C), !rebuilds());
    ROW(lost_share(), freeze(C, "restore"), !rebuilds());
    ROW(lost_share(), item[2].expires = NOW_S, !rebuilds());
    ROW(lost_share(), held[2].cards.rebuildable = false, !rebuilds());
    ROW(lost_share(), held[2].cards.state = PL_API_CARDS_MISSING, !rebuilds());
    ROW(lost_share(), held[2].cards.machines = PL_ARR(had_share_0), !rebuilds());
    ROW(with_cards(PL_API_CARDS_CURRENT), !pl_entry_wants_cards(assessed()));
    ROW(with_cards(PL_API_CARDS_CURRENT), held[3].cards.state = PL_API_CARDS_OUTDATED,
        pl_entry_wants_cards(assessed()));
    ROW(with_cards(PL_API_CARDS_MISSING), entry->takes_cards = false,
        !pl_entry_wants_cards(assessed()));
}

/* ---- Data owners' keys ----------------------------------------------------------------------- */

static struct pl_api_owned_item grant[LISTED];
static struct pl_agreement agreed;
static struct pl_cohort cohort;

static void owned(void)
{
    replicas();
    agreed.accepted = A | B | C | D;
    for (size_t i = 0; i < LISTED; i++) {
        grant[i] = (struct pl_api_owned_item){.app = "shop", .serial = 1, .replicas = 3};
        item[i].data_owner.v = &grant[i];
        item[i].data_owner.n = 1;
    }
}

static const struct pl_cohort *grouped(void)
{
    static struct pl_owned_totals totals;
    const uint8_t *digest;
    void *key;
    for (size_t i = 0; i < LISTED; i++)
        if (item[i].state)
            CHECK_OK(pl_owners_add(report, vault[i], &held[i], true));
    cohort = (struct pl_cohort){.keys = 1, .agreed = &agreed};
    for (size_t part = 0; part < PL_MAP_PARTS; part++)
        for (size_t at = 0; pl_map_next(report->owned.table, part, &at, &digest, &key);)
            cohort.first = *(struct pl_owned **)key;
    CHECK_OK(pl_cohort_assess(&entry, report, &cohort, &totals));
    return &cohort;
}

TEST(only_the_owners_newest_grant_counts_and_spreads)
{
    ROW(owned(), !grouped()->lacking && entry->key.margin == 2 && !entry->key.not_backed_up);
    ROW(owned(), grant[1].serial = 2,
        grouped()->first->is.lagging == (A | C) && entry->key.repairable);
    ROW(owned(), grant[1].serial = 2, grouped(), without(entry, B, true).owners_lost == 1);
    ROW(owned(), grant[1].serial = 2, held[1].backed_up = false, grouped(),
        entry->key.not_backed_up);
    ROW(owned(), freeze(B, "request"), grouped()->first->is.current == B);
    ROW(owned(), freeze(B, "request"), delete_at(C), grouped()->first->is.current == C);
    ROW(owned(), grant[1].serial = 2, delete_at(C), grouped()->first->is.current == B);
    ROW(owned(), empty(C),
        grouped()->lacking == 1 && cohort.sources == (A | B) && cohort.targets == (C | D));
    ROW(owned(), silence(C), !grouped()->lacking);
    ROW(owned(), empty(C), vault[2]->unwitnessed = true, !grouped()->lacking);
    ROW(owned(), empty(C), delete_at(A), !grouped()->lacking);
    ROW(owned(), empty(C), agreed.accepted = A | B, !grouped()->lacking && cohort.unagreed);
    ROW(owned(), empty(C), freeze(A, "restore"), grouped()->sources == B);
    ROW(owned(), empty(C), freeze(A, "configuration"), grouped()->sources == B);
    ROW(owned(), agreed.accepted = B | C | D,
        grouped()->sources == (B | C) && entry->key.margin == 1);
}

/* ---- Keys that a repair passes over ---------------------------------------------------------- */

MOCK(bool, pl_sync_has_cache, (const struct pl_hsm *hsm)) { return hsm->folder != NULL; }

/* The folder has no file of the key, and nothing writes to it. */
static struct pl_fingerprint fingerprint(void)
{
    static char folder[] = PL_SOURCE_ROOT "/tests/deployment/inventory";
    struct pl_surveyed s PL_CLEANUP(pl_surveyed_free) = {0};
    const struct pl_run run = {.hsm = &client.hsm, .anchor = &client.anchor, .synced = true};
    client.hsm.folder = folder;
    report_assess();
    pl_surveyed_open(&s, &run, report);
    return pl_surveyed_fingerprint(&s, entry);
}

static bool matches(struct pl_fingerprint before)
{
    const struct pl_fingerprint now = fingerprint();
    return now.exists && memcmp(now.sha256, before.sha256, sizeof(now.sha256)) == 0;
}

TEST(a_repair_passes_over_a_healthy_key_for_at_most_a_day)
{
    replicas();
    const struct pl_fingerprint before = fingerprint();
    ROW(replicas(), client.now_s += 3600, matches(before));
    ROW(replicas(), client.now_s += ONE_DAY_S, !matches(before));
    ROW(replicas(), client.now_s -= ONE_DAY_S, !matches(before));
    ROW(replicas(), client.roster.sha256[31] = 1, !matches(before));
    ROW(replicas(), client.app.spki_sha256[31] = 1, !matches(before));
    ROW(replicas(), vault[3]->machine[0] = 1, !matches(before));
    ROW(replicas(), AT(A | B | C, item[i].version = 3), !matches(before));
    ROW(replicas(), silence(D), !fingerprint().exists);
    ROW(replicas(), vault[3]->source = PL_FROM_LIST, !fingerprint().exists);
    ROW(replicas(), item[3].state = "active", !fingerprint().exists);
    ROW(replicas(), item[2].pending = true, !fingerprint().exists);
    ROW(replicas(), held[2].held = true, !fingerprint().exists);
    ROW(replicas(), report->records.too_few = true, !fingerprint().exists);
    ROW(replicas(), report->records.unspread = true, !fingerprint().exists);
    ROW(replicas(), report->summary.awaiting_restore = true, !fingerprint().exists);
    ROW(replicas(), entry->changing = true, !fingerprint().exists);
    ROW(replicas(), entry->fresh = true, !fingerprint().exists);
    ROW(replicas(), entry->unfinished = true, !fingerprint().exists);
    ROW(replicas(), item[2].version = 1, !fingerprint().exists);
    ROW(replicas(), entry->key.unpinned = true, !fingerprint().exists);
    ROW(replicas(), entry->partly_pinned = true, !fingerprint().exists);
    ROW(shares(), !fingerprint().exists);
}
