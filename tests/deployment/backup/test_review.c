/* Which restored copies of a recorded key stay frozen, and when the review refuses to go on. */
#include "shelf.h"
#include "client/records/kinds/naming.h"
#include "client/backup/restore_report.h"
#include "client/backup/unrecorded.h"
#include "client/custody/custody.h"
#include "client/custody/owners_repair.h"
#include "client/records/sync/internal.h"
#include "client/shares/tracking.h"

#define COPY(vault, ...) {.vault_id = {vault}, .role = PL_ROLE_HOLDER, .policy = {1}, __VA_ARGS__}

/* Vaults 11 and 12 have restored a copy with the minimum version 2. Vault 3 has survived with the
 * same copy, and the row describes the copy in vault 4 and the team's record. */
struct later {
    enum pl_copy_state survivor;
    enum pl_hsm_change wanted;
    uint8_t survivors_policy, wanted_policy;
    uint32_t survivors_minimum, wanted_minimum;
    uint32_t lower_minimum; /* subtracted from the minimum version in vaults 3, 11 and 12 */
    bool silent, gone, former, hidden, freeze_fails;
    /* If the record has another descriptor than the backup, that names two further copies. */
    bool has_other_descriptor, is_name_free, is_reshared, is_pinned, is_older, in_restored_vault;
    enum pl_copy_state other[2];
};

static struct later given;
static unsigned frozen;
static uint64_t told_minimum; /* by the last freeze */
static bool has_name_again;

static void note_freeze(const struct pl_api_operation *freeze)
{
    told_minimum = freeze ? freeze->missed_min_version : 0;
    frozen++;
}

static void describe_other(struct pl_plan *plan)
{
    static struct pl_copy copy[2];
    for (size_t i = 0; i < 2; i++)
        copy[i] = (struct pl_copy)COPY(given.in_restored_vault ? 11 : 4, .state = given.other[i],
                                       .gone = !given.other[i]);
    plan->copy = copy;
    plan->n = plan->needed = 2;
}

static pl_err open_described(struct pl_custody *c, struct pl_run *run,
                             const struct pl_custody_order *order)
{
    static struct pl_copy copy[4];
    static struct pl_location location[4];
    const enum pl_copy_state restored = given.hidden ? PL_COPY_HIDDEN : PL_COPY_FROZEN;
    copy[0] = (struct pl_copy)COPY(11, .state = restored, .min_version = 2 - given.lower_minimum);
    copy[1] = (struct pl_copy)COPY(12, .state = restored, .min_version = 2 - given.lower_minimum);
    copy[2] =
        (struct pl_copy)COPY(3, .state = PL_COPY_ACTIVE, .min_version = 2 - given.lower_minimum);
    copy[3] = (struct pl_copy)COPY(4, .min_version = given.survivors_minimum, .gone = given.gone);
    copy[0].version = copy[1].version = 4;
    if (!given.silent)
        copy[3].state = given.survivor ? given.survivor : PL_COPY_ACTIVE;
    if (given.former)
        copy[3].role = PL_ROLE_FORMER;
    copy[3].policy[0] = given.survivors_policy;
    location[3].seen.error = PL_FAIL(NET_DEADLINE);
    *c = (struct pl_custody){
        .run = run,
        .location = location,
        .plan = {.state = given.wanted, .copy = copy, .n = 4},
        .wanted.m = {.policy = {given.wanted_policy}, .min_version = given.wanted_minimum}};
    c->plan.kind = PL_KIND_SPLIT;
    if (given.has_other_descriptor && !pl_span_is(order->text, "saved"))
        describe_other(&c->plan);
    return PL_OK;
}

static void leave_open(void *unowned) { (void)unowned; }

static struct pl_sync opened_record;

static struct pl_bundled *saved_file(void)
{
    static uint8_t text[] = "saved";
    static struct pl_bundled file = {.bytes = {.p = text, .n = sizeof(text) - 1}};
    return &file;
}

static struct pl_api_wanted distrusted;
static uint64_t owners_survivors;

static pl_err repair_grants(struct pl_owners_repair *order)
{
    CHECK(order->only_grants);
    owners_survivors = order->survivors;
    return PL_FAIL(NET_DEADLINE);
}

/* The claim of the record is in `given`, until it is distrusted. */
static bool read_claim(struct pl_bundled_wanted *out)
{
    out->m.min_version = given.wanted_minimum;
    out->m.has_policy = given.wanted_policy != 0;
    out->m.policy[31] = given.wanted_policy;
    return true;
}

/* The backup's only record. The team has rewritten it, unless it is current. */
static struct saved_record {
    bool by_creator, is_current, removed, doubted, listing_fails;
    struct pl_bundled *wanted;
    bool was_read, was_written;
} saved;

static pl_err list_saved(struct pl_listing *out)
{
    static struct pl_inherited record;
    record = (struct pl_inherited){.name = "key",
                                   .id[PL_VALUE_ID - 1] = !saved.is_current,
                                   .removed = saved.removed,
                                   .doubted = saved.doubted};
    out->inherited = &record;
    out->inheritances = 1;
    out->failure = saved.listing_fails ? PL_FAIL(NET_DEADLINE) : NULL;
    return PL_OK;
}

static enum review_step {
    NO_STEP,
    EACH_KEY,
    RETIREMENTS,
    DISKS,
    UNRECORDED,
    REVIEW_STEPS
} failing_step;

#define pl_register_open(...) PL_OK
#define pl_inherited_counts(...) true
#define pl_sync_all(...) PL_OK
#define pl_register_list_kept(reg, out) list_saved(out)
#define pl_register_read(...) PL_OK
#define pl_listing_find(...) (&(struct pl_listed){0})
#define pl_listing_free leave_open
#define pl_inherited_read(out, ...) (saved.was_read = true, (out)->vouched = !saved.by_creator, PL_OK)
#define pl_inherited_write(...) (saved.was_written = true, PL_OK)
#define pl_file_read(out, ...) (pl_wr_str(out, given.has_other_descriptor ? "other" : "saved"), PL_OK)
#define pl_each_key_run(each) FAILS_IF(failing_step == EACH_KEY, NET_DEADLINE)
#define pl_review_retirements(...) FAILS_IF(failing_step == RETIREMENTS, NET_DEADLINE)
#define pl_review_disks(...) FAILS_IF(failing_step == DISKS, NET_DEADLINE)
#define pl_review_unrecorded(...) FAILS_IF(failing_step == UNRECORDED, NET_DEADLINE)
#define pl_review_tell_holds(...) ((void)0)
#define pl_custody_open       open_described
#define pl_custody_close      leave_open
#define pl_custody_survey(c)  PL_OK
#define pl_review_freeze(hsm, at, freeze) (note_freeze(freeze), FAILS_IF(given.freeze_fails, DENIED))
#define pl_kinship_of(...) (given.is_reshared ? PL_KIN_LATER : PL_KIN_NONE)
#define pl_was_created_before(known, than) (pl_span_is(than, "saved") && given.is_older)
#define pl_bundle_file(bundle, kind) ((kind) == PL_STORE_WANTED ? saved.wanted : saved_file())
#define pl_file_write(...) PL_OK
#define pl_sync_open(out, ...) (*(out) = &opened_record, PL_OK)
#define pl_sync_close leave_open
#define pl_sync_take(...) PL_OK
#define pl_sync_keep(...) (has_name_again = true, PL_OK)
#define pl_files_read(...) PL_OK
#define pl_files_replace(...) PL_OK
#define pl_inventory_track(...) PL_OK
#define pl_review_track(...) PL_OK
#define pl_tracking_end(...) PL_OK
#define pl_bundle_parse(...) PL_OK
#define pl_bundle_wanted(out, bundle) read_claim(out)
#define pl_bundle_distrust(...) (given = (struct later){0}, PL_OK)
#define pl_bundle_put_wanted(b, c, m) (distrusted = (m), PL_OK)
#define pl_owners_repair(order, h, e) repair_grants(order)
#define pl_name_retire_holder(...) PL_OK
#include "client/backup/review.c" // NOLINT(bugprone-suspicious-include)

enum outcome { SERVES, STAYS_FROZEN = 2, UNCHECKED = 9 };

static enum outcome review_after(struct later facts)
{
    const struct pl_restored vault[] = {{.vault_id = {11}}, {.vault_id = {12}}};
    struct review r = {.lock = PTHREAD_MUTEX_INITIALIZER, .order = {.vault = vault, .vaults = 2}};
    given = facts;
    frozen = 0;
    CHECK_OK(review_key(&(struct pl_each_key){.arg = &r}, "key"));
    return r.failed ? UNCHECKED : (enum outcome)frozen;
}
#define KEY(outcome, ...) CHECK(review_after((struct later){__VA_ARGS__}) == (outcome))

TEST(a_restriction_in_a_surviving_vault_outlasts_the_restore)
{
    KEY(SERVES, .survivors_policy = 1, .survivors_minimum = 2);
    KEY(SERVES, .survivors_minimum = 1);
    KEY(STAYS_FROZEN, .survivors_minimum = 3);
    KEY(STAYS_FROZEN, .survivors_policy = 2);
    KEY(STAYS_FROZEN, .survivor = PL_COPY_FROZEN);
    KEY(STAYS_FROZEN, .survivor = PL_COPY_FROZEN, .hidden = true);
    KEY(STAYS_FROZEN, .survivor = PL_COPY_DELETED);
    KEY(STAYS_FROZEN, .survivor = PL_COPY_ABSENT);
    KEY(SERVES, .survivor = PL_COPY_HANDED_OVER);
    KEY(SERVES, .survivor = PL_COPY_DELETED, .former = true);
    KEY(UNCHECKED, .survivor = PL_COPY_FROZEN, .freeze_fails = true);
    CHECK(frozen == 2); /* the second vault is asked although the first has refused */
    KEY(UNCHECKED, .silent = true);
    KEY(SERVES, .silent = true, .gone = true);
    KEY(SERVES, .silent = true, .former = true);
}

TEST(a_restriction_in_the_record_outlasts_the_restore)
{
    KEY(SERVES, .wanted = PL_HSM_UNFREEZE, .wanted_policy = 1, .wanted_minimum = 2);
    KEY(STAYS_FROZEN, .wanted_minimum = 3);
    KEY(STAYS_FROZEN, .wanted_policy = 2);
    KEY(STAYS_FROZEN, .wanted = PL_HSM_FREEZE);
    KEY(STAYS_FROZEN, .wanted = PL_HSM_DELETE);
    KEY(STAYS_FROZEN, .wanted = PL_HSM_RESTORE);
    KEY(STAYS_FROZEN, .wanted = PL_HSM_DESTROY);
}

static enum outcome review_name(struct later facts)
{
    const struct pl_restored vault[] = {{.vault_id = {11}}, {.vault_id = {12}}};
    struct review r = {.run.hsm = &shelf.hsm,
                       .lock = PTHREAD_MUTEX_INITIALIZER,
                       .order = {.vault = vault, .vaults = 2}};
    struct difference d = {.name = "key",
                           .known = pl_span_str(facts.is_name_free ? "" : "other"),
                           .maker = ID(0),
                           .cell.pins.state = facts.is_pinned ? PL_PINS_AGREE : PL_PINS_NONE};
    given = facts;
    frozen = 0;
    has_name_again = false;
    shelf_await_restore(&shelf.roster);
    const pl_err e = review_earlier(&r, &d);
    pl_loss_list_free(&r.losses);
    return e == PL_OK ? (enum outcome)frozen : UNCHECKED;
}
#define NAME(outcome, regained, ...)                                                               \
    (CHECK(review_name((struct later){.has_other_descriptor = true, __VA_ARGS__}) == (outcome)),   \
     CHECK(has_name_again == (regained)))

TEST(a_key_that_may_have_given_up_its_name_stays_frozen)
{
    SHELF({0});
    NAME(STAYS_FROZEN, false, .is_name_free = true);
    NAME(STAYS_FROZEN, false, .other = {PL_COPY_ACTIVE}, .is_pinned = true);
    NAME(STAYS_FROZEN, true, .other = {PL_COPY_ACTIVE}, .is_older = true);
    NAME(STAYS_FROZEN, true, .other = {PL_COPY_HIDDEN}, .is_older = true);
    NAME(STAYS_FROZEN, true, .other = {PL_COPY_ABSENT}, .in_restored_vault = true);
    NAME(SERVES, true, .is_older = true);
    NAME(SERVES, true, .other = {PL_COPY_ACTIVE}, .in_restored_vault = true);
    NAME(SERVES, true, .other = {PL_COPY_DELETED}, .in_restored_vault = true);
    NAME(UNCHECKED, false, .other = {PL_COPY_ACTIVE}, .in_restored_vault = true, .is_pinned = true);
}

TEST(earlier_shares_return_only_if_the_later_ones_are_lost)
{
    SHELF({0});
    NAME(STAYS_FROZEN, false, .is_reshared = true, .other = {PL_COPY_ACTIVE, PL_COPY_ACTIVE});
    NAME(SERVES, true, .is_reshared = true, .other = {PL_COPY_ACTIVE});
    NAME(SERVES, false, .is_reshared = true, .other = {PL_COPY_ACTIVE, PL_COPY_HIDDEN});
    NAME(STAYS_FROZEN, true, .is_reshared = true, .other = {PL_COPY_FROZEN});
    NAME(STAYS_FROZEN, true, .is_reshared = true, .survivor = PL_COPY_FROZEN);
    NAME(SERVES, true, .is_reshared = true, .survivor = PL_COPY_FROZEN, .other = {PL_COPY_ACTIVE});
    NAME(STAYS_FROZEN, true, .is_reshared = true, .wanted = PL_HSM_FREEZE);
    NAME(STAYS_FROZEN, false, .is_reshared = true, .wanted = PL_HSM_DELETE);
}

TEST(a_retirement_by_the_creator_outlasts_the_restore)
{
    const struct pl_restored vault[] = {{.vault_id = {11}}, {.vault_id = {12}}};
    struct review r = {.lock = PTHREAD_MUTEX_INITIALIZER, .order = {.vault = vault, .vaults = 2}};
    for (uint32_t minimum = 2; minimum <= 3; minimum++) {
        given = (struct later){.wanted_minimum = minimum};
        frozen = 0;
        CHECK_OK(review_claim(&r, &(struct difference){.name = "key", .known = PL_LIT("saved")}));
        CHECK(frozen == (minimum == 3 ? STAYS_FROZEN : SERVES));
    }
}

static uint64_t minimum_told(struct later facts, bool is_claim, bool vaults_remember)
{
    const struct pl_restored vault[] = {{.vault_id = {11}}, {.vault_id = {12}}};
    struct review r = {.lock = PTHREAD_MUTEX_INITIALIZER,
                       .order = {.vault = vault, .vaults = 2},
                       .later.vaults_remember = vaults_remember};
    given = facts;
    told_minimum = UINT64_MAX;
    if (is_claim)
        CHECK_OK(review_claim(&r, &(struct difference){.name = "key", .known = PL_LIT("saved")}));
    else
        CHECK_OK(review_key(&(struct pl_each_key){.arg = &r}, "key"));
    return told_minimum;
}

TEST(the_freeze_tells_the_vault_of_a_retirement_from_every_source)
{
    CHECK(minimum_told((struct later){.wanted_minimum = 3}, false, true) == 3);
    CHECK(minimum_told((struct later){.wanted_minimum = 3}, true, true) == 3);
    CHECK(minimum_told((struct later){.survivors_minimum = 3}, false, true) == 3);
    const struct later both = {.survivors_minimum = 3, .wanted_minimum = 4};
    CHECK(minimum_told(both, false, true) == 4);
    CHECK(minimum_told((struct later){.wanted_minimum = 9}, false, true) == 4);
    CHECK(minimum_told((struct later){.wanted = PL_HSM_FREEZE}, false, true) == 0);
    CHECK(minimum_told((struct later){.wanted_minimum = 3}, false, false) == 0);
}

TEST(the_backup_overwrites_no_later_record_and_none_of_another_key)
{
    struct difference d = {.known = PL_LIT("other"),
                           .cell.value.payload = test_hex("0000000000000005"),
                           .backup.version = 5};
    given = (struct later){0};
    CHECK(!is_outdated(&d));
    given.is_reshared = true;
    CHECK(is_outdated(&d));
    d.backup.version--;
    CHECK(!is_outdated(&d));
}

static const struct pl_api_restore_status *last_status; /* NULL: that vault is silent */

static pl_err respond(struct pl_wr *out, struct pl_round *round, size_t i)
{
    (void)round;
    const struct pl_api_restore_status done = {.complete = true, .has_parts = true};
    const struct pl_api_restore_status *status = i == SHELF_VAULTS - 1 ? last_status : &done;
    PL_REQUIRE(status, NET_DEADLINE);
    return pl_api_write_restore_status(out, status);
}

TEST(a_confirmation_waits_for_every_vault)
{
    struct pl_restored vault[PL_VAULTS_MAX];
    static struct pl_api_restore_status status;
    size_t n;
    SHELF({0});
    shelf.answer = respond;
    CHECK_ERR(pl_backup_restored(&shelf.hsm, false, vault, &n), NET_DEADLINE);
    last_status = &status;
    CHECK(pl_backup_restored(&shelf.hsm, false, vault, &n) == PL_OK && n == 3);
    status.has_parts = true;
    CHECK_ERR(pl_backup_restored(&shelf.hsm, false, vault, &n), BACKUP_UNRESTORED);
    status.opened = true;
    CHECK_ERR(pl_backup_restored(&shelf.hsm, false, vault, &n), BACKUP_UNRESTORED);
    CHECK(pl_backup_restored(&shelf.hsm, true, vault, &n) == PL_OK && n == 3);
    status.complete = true;
    CHECK(pl_backup_restored(&shelf.hsm, false, vault, &n) == PL_OK && n == 4);
}

static bool is_signed_with(struct pl_restored second)
{
    const struct pl_restored vault[] = {{.vault_id = {11}, .date_s = NOW, .log_size = 1000},
                                        second};
    return is_signed(
        &(struct review){.run.hsm = &shelf.hsm, .order = {.vault = vault, .vaults = 2}});
}

TEST(only_the_confirmation_of_this_backup_spares_a_signer_the_review)
{
    SHELF({0});
    shelf_confirm('a', 2);
    CHECK(is_signed_with((struct pl_restored){.vault_id = {12}, .date_s = NOW, .log_size = 1000}));
    CHECK(!is_signed_with((struct pl_restored){.vault_id = {13}, .date_s = NOW, .log_size = 1000}));
    CHECK(!is_signed_with((struct pl_restored){.vault_id = {12}, .date_s = 1, .log_size = 1000}));
    CHECK(!is_signed_with((struct pl_restored){.vault_id = {12}, .date_s = NOW, .log_size = 1}));
    shelf_await_restore(&shelf.roster);
    CHECK(!is_signed_with((struct pl_restored){.vault_id = {12}, .date_s = NOW, .log_size = 1000}));
}

TEST(a_confirmation_needs_the_holds_in_every_restored_vault)
{
    static struct pl_health h;
    const struct pl_restored vault[] = {{.vault_id = {1}}, {.vault_id = {2}}};
    SHELF({0});
    for (size_t lacking = 0; lacking < 3; lacking++) {
        h.holds = (struct pl_hold_set){.roster = &shelf.roster, .n = 1};
        h.holds.undelivered[lacking] = PL_FAIL(DISK_FULL);
        CHECK((pl_review_delivery(&h, &(struct pl_review_order){.vault = vault, .vaults = 2}) ==
               PL_OK) == (lacking == 2));
    }
}

TEST(a_restriction_in_a_confirmed_vault_outlasts_a_repeated_confirmation)
{
    struct pl_copy other = COPY(11, .state = PL_COPY_FROZEN);
    const struct pl_copy restored = COPY(12, .state = PL_COPY_FROZEN);
    const struct pl_custody c = {.plan = {.copy = &other, .n = 1}};
    struct review r = {.run.hsm = &shelf.hsm};
    SHELF({0});
    shelf_confirm('a', 1);
    CHECK(pl_span_contains(pl_span_str(judge(&r, &c, &c, &restored)), "surviving"));
    r.is_signed = true;
    CHECK(pl_span_contains(pl_span_str(judge(&r, &c, &c, &restored)), "already confirmed"));
    other.vault_id[0] = 3;
    CHECK(pl_span_contains(pl_span_str(judge(&r, &c, &c, &restored)), "surviving"));
}

static enum outcome review_all(struct pl_health *inventory, struct saved_record record)
{
    const struct pl_restored vault[] = {{.vault_id = {11}}, {.vault_id = {12}}};
    struct review r = {.run.hsm = &shelf.hsm,
                       .lock = PTHREAD_MUTEX_INITIALIZER,
                       .inventory = inventory,
                       .order = {.vault = vault, .vaults = 2}};
    SHELF({0});
    inventory->holds.roster = &shelf.roster;
    saved = record;
    frozen = 0;
    distrusted = (struct pl_api_wanted){0};
    const pl_err e = review_copies(&r, &r.order);
    pl_loss_list_free(&r.losses);
    saved.wanted = NULL;
    return e != PL_OK || r.failed ? UNCHECKED : (enum outcome)frozen;
}

static struct pl_health no_keys;
#define RECORD(...) review_all(&no_keys, (struct saved_record){__VA_ARGS__})

TEST(each_rewritten_or_doubted_record_is_reviewed)
{
    given = (struct later){.wanted_minimum = 3};
    CHECK(RECORD(0) == STAYS_FROZEN && !saved.was_written);
    CHECK(RECORD(.is_current = true) == SERVES && !saved.was_read);
    CHECK(RECORD(.removed = true) == SERVES && !saved.was_read);
    CHECK(RECORD(.is_current = true, .doubted = true) == STAYS_FROZEN);
    CHECK(RECORD(.removed = true, .doubted = true) == STAYS_FROZEN);
    given = (struct later){.has_other_descriptor = true};
    CHECK(RECORD(0) == STAYS_FROZEN && !saved.was_written);
    given.is_reshared = true;
    CHECK(RECORD(0) == SERVES && saved.was_written);
}

TEST(the_review_fails_with_any_of_its_steps)
{
    given = (struct later){.wanted_minimum = 3, .freeze_fails = true};
    CHECK(RECORD(0) == UNCHECKED);
    given = (struct later){0};
    CHECK(RECORD(.listing_fails = true) == UNCHECKED);
    for (failing_step = NO_STEP; failing_step < REVIEW_STEPS; failing_step++)
        CHECK(RECORD(0) == (failing_step ? UNCHECKED : SERVES));

    struct pl_health_entry unreadable = {.key = {.name = "tracked", .descriptor = {"{}", 2}}};
    struct pl_health h = {.entry = (struct pl_health_entry *[]){&unreadable}, .entries = 1};
    CHECK(review_all(&h, (struct saved_record){0}) == UNCHECKED);
    h.entries = 0;
    h.obsolete = &unreadable;
    CHECK(review_all(&h, (struct saved_record){0}) == UNCHECKED);
}

/* The backup's record says that vault 4 has missed this change, and also vault 3 if `missing` is 2.
 * Returns the number of freezes. */
static unsigned delivered_to(size_t missing, const char *state, struct later facts)
{
    uint8_t text[1024];
    struct pl_bundled file = {.bytes = pl_wr_fixed(text, sizeof(text))};
    const struct pl_span due[] = {pl_span(ID(4), PL_ID_BYTES), pl_span(ID(3), PL_ID_BYTES)};
    given = facts;
    pl_wr_str(&file.bytes, "{\"wanted\":");
    CHECK_OK(pl_api_write_wanted(
        &file.bytes,
        &(struct pl_api_wanted){.has_state = true, .state = state, .state_due = {due, missing}}));
    pl_wr_str(&file.bytes, "}");
    return RECORD(.wanted = &file);
}

static unsigned delivered(const char *state, struct later facts)
{
    return delivered_to(1, state, facts);
}

TEST(a_survivor_gets_the_freeze_that_it_has_missed)
{
    CHECK(delivered("freeze", (struct later){0}) == 1);
    CHECK(delivered("delete", (struct later){0}) == 1);
    CHECK(delivered("unfreeze", (struct later){0}) == 0);
    CHECK(delivered("freeze", (struct later){.wanted = PL_HSM_UNFREEZE}) == 0);
    CHECK(delivered("freeze", (struct later){.survivor = PL_COPY_DELETED}) == 0);
    CHECK(delivered_to(2, "freeze", (struct later){0}) == 2);
    CHECK(delivered_to(2, "freeze", (struct later){.freeze_fails = true}) == UNCHECKED);
    CHECK(frozen == 2);
}

/* A copy with the minimum 0 has shown no versions. */
TEST(every_retirement_counts_from_the_first_whoever_shows_it)
{
    for (uint32_t own = 0; own <= 2; own++)
        for (uint32_t shown = 0; shown <= 3; shown++) {
            const enum outcome expected = own && shown > own ? STAYS_FROZEN : SERVES;
            struct review r = {
                .lock = PTHREAD_MUTEX_INITIALIZER,
                .inventory = &(struct pl_health){0},
                .order = {.vault = (struct pl_restored[]){{.vault_id = {11}}, {.vault_id = {12}}},
                          .vaults = 2}};
            KEY(expected, .lower_minimum = 2 - own, .survivors_minimum = shown);
            KEY(expected, .lower_minimum = 2 - own, .wanted_minimum = shown);
            frozen = 0;
            CHECK_OK(
                review_claim(&r, &(struct difference){.name = "key", .known = PL_LIT("saved")}));
            CHECK(frozen == expected);
        }
}

TEST(a_creators_saved_record_keeps_only_its_policy)
{
    given = (struct later){.wanted_policy = 2, .wanted_minimum = 9};
    CHECK(RECORD(0) == STAYS_FROZEN && !distrusted.has_policy);
    CHECK(RECORD(.by_creator = true) == SERVES);
    CHECK(distrusted.has_policy && distrusted.policy[31] == 2 && !distrusted.min_version);
}

TEST(the_grants_of_data_owners_are_compared_with_each_survivor)
{
    static struct pl_health_vault survivor = {.place.vault_id = {3}},
                                  successor = {.place.vault_id = {11}};
    struct pl_health_entry ordinary = {0}, owned = {.cohort = (void *)&ordinary};
    struct pl_health h = {.summary.members = 3,
                          .vault = {&survivor, &successor, &survivor},
                          .entry = (struct pl_health_entry *[]){&owned, &ordinary, &owned},
                          .entries = 3};
    struct review r = {.lock = PTHREAD_MUTEX_INITIALIZER,
                       .inventory = &h,
                       .order = {.vault = &(struct pl_restored){.vault_id = {11}}, .vaults = 1}};
    review_owners(&r);
    CHECK(owners_survivors == 0x5 && r.failed == 2);
    owners_survivors = 0;
    CHECK(review_all(&h, (struct saved_record){0}) == UNCHECKED && owners_survivors == 0x5);
}
