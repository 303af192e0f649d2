/* What a member's folder takes from a record, and when the member may write or remove one. The
 * folder's files are kept in memory. */
#include "client/records/kinds/wanted.h"
#include "client/records/sync/internal.h"
#include "tests/client/rows.h"

#include <string.h>

static struct pl_sync record;
static struct pl_bundle files, theirs;
static struct draft key;
static struct pl_value written;
static pl_err verified;
static enum pl_pin_state pins_now;

static void put(struct pl_bundle *b, const char *suffix, struct pl_span bytes)
{
    CHECK_OK(pl_bundle_put(b, client.app.crypto, suffix, bytes));
}

static pl_err copy_bundle(struct pl_bundle *out, const struct pl_bundle *b)
{
    pl_bundle_free(out);
    out->version = b->version;
    for (size_t i = 0; i < b->n; i++)
        put(out, b->file[i].suffix, pl_wr_span(&b->file[i].bytes));
    return PL_OK;
}

MOCK(pl_err, pl_files_read, (struct pl_bundle * out, struct pl_sync *r))
{
    (void)r;
    return copy_bundle(out, &files);
}

MOCK(pl_err, pl_files_replace,
     (struct pl_sync * r, const struct pl_bundle *local, const struct pl_bundle *next,
      bool other_key))
{
    (void)r, (void)local, (void)other_key;
    return copy_bundle(&files, next);
}

MOCK(pl_err, pl_cached_write, (struct pl_sync * r, const struct pl_bundle *b))
{
    memcpy(r->cached.id, r->cell.value.id, PL_VALUE_ID);
    return copy_bundle(&r->cached.bundle, b);
}

MOCK(pl_err, pl_cached_write_pushed, (struct pl_sync * r, const struct pl_bundle *b))
{
    return copy_bundle(&r->cached.bundle, b);
}

MOCK(pl_err, pl_register_swap_until,
     (struct pl_register * reg, struct pl_cell *cell, const struct pl_value *next,
      unsigned deadline_ms))
{
    (void)reg, (void)cell, (void)deadline_ms;
    if (next)
        written = *next;
    return PL_OK;
}

MOCK(pl_err, pl_register_read_until,
     (struct pl_register * reg, struct pl_cell *cell, unsigned deadline_ms))
{
    (void)reg, (void)deadline_ms;
    cell->pins.state = pins_now;
    return PL_OK;
}

static pl_err verify(const struct pl_register *reg, const char *name, struct pl_span descriptor)
{
    (void)reg, (void)name, (void)descriptor;
    return verified;
}

/* An administrator's folder has version 5 of a secret's record. A colleague has written version 6.
 */
static void begin(void)
{
    client_reset();
    pl_bundle_free(&record.cached.bundle);
    pl_bundle_free(&files);
    record = (struct pl_sync){
        .hsm = &client.hsm,
        .reg = {.crypto = client.app.crypto,
                .anchor = &client.anchor,
                .verify = verify,
                .by = {.admin = true, .creator = true, .maker = {'a'}}},
        .cache = {.folder = "folder", .desk = {'a'}},
        .cell = {.name = "db",
                 .newest = true,
                 .committed = true,
                 .value = {.id = {6}, .vouched = true, .hold_s = PL_HOLD_FOREVER, .maker = {'b'}}},
        .cached = {.exists = true, .committed = true, .id = {5}}};
    draft_begin(&key, "db", PL_KEY_RAW_SHARE, 2, LISTED);
    key.m.generation = 1;
    put(&files, "key", draft_text(&key));
    files.version = 5;
    copy_bundle(&record.cached.bundle, &files);
    copy_bundle(&theirs, &files);
    theirs.version = 6;
    theirs.lease = (struct pl_lease){0};
    written = (struct pl_value){0};
    verified = PL_OK;
    pins_now = PL_PINS_NONE;
}

static struct pl_span payload_of(const struct pl_bundle *b)
{
    struct pl_wr *payload = client_buffer();
    CHECK_OK(pl_bundle_write(payload, b));
    return pl_wr_span(payload);
}

static pl_err follow(void)
{
    record.cell.value.payload = payload_of(&theirs);
    return pl_sync_follow(&record);
}

static bool takes(void) { return FAILS(follow(), OK) && pl_bundle_equal(&files, &theirs); }
static bool has(const char *suffix)
{
    return FAILS(follow(), OK) && pl_bundle_find(&files, suffix);
}
static bool lacks(const char *suffix)
{
    return FAILS(follow(), OK) && !pl_bundle_find(&files, suffix);
}
static void copies_are(unsigned vaults, const char *state)
{
    AT(vaults, draft_describe(&key, i, state));
}

static void deny(unsigned vaults, enum pl_api_cause cause)
{
    AT(vaults, client.answer[i].error = PL_FAIL(DENIED));
    AT(vaults, client.answer[i].cause = cause);
}

static void other_shares(uint64_t generation)
{
    begin();
    draft_make_other_key(&key);
    key.m.generation = generation;
    put(&theirs, "key", draft_text(&key));
}

static void removed(void)
{
    begin();
    pl_bundle_remove(&theirs, theirs.file);
}

static void pin(enum pl_pin_state state, const struct pl_bundle *b)
{
    record.cell.pins.state = pins_now = state;
    record.cell.pins.key[0].payload = payload_of(b);
}

TEST(a_record_never_overrules_a_key_that_may_exist)
{
    ROW(other_shares(2), takes());
    ROW(other_shares(2), verified = PL_FAIL(ANCHOR_KEY), FAILS(follow(), ANCHOR_KEY));
    ROW(other_shares(2), record.cell.pins.too_few = true, FAILS(follow(), RECORD_FEW));
    ROW(other_shares(2), pin(PL_PINS_CONTESTED, &files), !takes() && record.overruled);
    ROW(other_shares(2), pin(PL_PINS_DISPUTED, &files), FAILS(follow(), RECORD_OTHER_KEY));
    ROW(other_shares(0), FAILS(follow(), RECORD_OTHER_KEY));
    ROW(other_shares(1), FAILS(follow(), RECORD_OTHER_KEY));
    ROW(other_shares(1), pin(PL_PINS_CONTESTED, &theirs), FAILS(follow(), RECORD_OTHER_KEY));
    ROW(other_shares(1), copies_are(A | B | C, "deleted"), takes());
    ROW(other_shares(1), copies_are(A | B, "deleted"), FAILS(follow(), RECORD_OTHER_KEY));
    ROW(other_shares(1), copies_are(A | B | C, "deleted"), copies_are(D, "frozen"),
        FAILS(follow(), RECORD_OTHER_KEY));
    ROW(removed(), deny(A | B | C, PL_API_CAUSE_ABSENT), lacks("key"));
    ROW(removed(), deny(A | B | C, PL_API_CAUSE_ABSENT), record.cell.newest = false, has("key"));
    ROW(removed(), deny(A | B | C, PL_API_CAUSE_ABSENT), deny(D, PL_API_CAUSE_PREPARED),
        has("key"));
    ROW(removed(), deny(A | B | C | D, PL_API_CAUSE_HIDDEN), has("key") && record.lacking);
    ROW(removed(), FAILS(follow(), RECORD_FEW));
    ROW(begin(), theirs.version = 4, FAILS(follow(), RECORD_ROLLBACK));
    ROW(begin(), theirs.version = 5, record.cell.newest = false, FAILS(follow(), RECORD_ROLLBACK));
    ROW(begin(), theirs.version = 4, record.cached.committed = false, takes());
    ROW(begin(), record.cell.pins.too_few = true, takes());
    ROW(begin(), record.cached.id[0] = 6, put(&files, "key", PL_LIT("{}")), takes());
    ROW(other_shares(2), put(&theirs, "key.wanted", PL_LIT("{}")), pin(PL_PINS_CONTESTED, &theirs),
        lacks("key.wanted"));
}

/* ---- Creators' records ----------------------------------------------------------------------- */

static void by_creator(void)
{
    begin();
    record.cell.value.vouched = false;
}

TEST(a_creator_lists_no_copies_for_deletion_or_transfer)
{
    static const char *const suffixes[] = {"key.next",
                                           "key.hand-over",
                                           "key.replicate",
                                           "key.removed-00000000",
                                           "key.retired-00000000",
                                           "key.wanted"};
    for (size_t i = 0; i < sizeof(suffixes) / sizeof(*suffixes); i++) {
        ROW(begin(), put(&theirs, suffixes[i], PL_LIT("{}")), has(suffixes[i]));
        ROW(by_creator(), put(&theirs, suffixes[i], PL_LIT("{}")), lacks(suffixes[i]));
        ROW(by_creator(), put(&files, suffixes[i], PL_LIT("[]")),
            copy_bundle(&record.cached.bundle, &files), put(&theirs, suffixes[i], PL_LIT("{}")),
            lacks(suffixes[i]));
    }
}

static struct pl_api_wanted claimed, known;
static struct pl_api_former_copy former;

/* The creator's record repeats what the folder knows. */
static void passed_on(void)
{
    static const struct pl_api_former_copy known_former = {.endpoint = ""};
    by_creator();
    claimed = known = (struct pl_api_wanted){.has_state = true,
                                             .state = "delete",
                                             .has_change = true,
                                             .change = PL_LIT("{}"),
                                             .reviewed = true,
                                             .has_policy = true,
                                             .min_version = 2,
                                             .serial = 9,
                                             .formers = {&known_former, 1}};
    former = known_former;
    claimed.formers.v = &former;
}

static struct pl_api_wanted taken(void)
{
    static struct pl_bundled_wanted wanted;
    pl_bundled_wanted_free(&wanted);
    wanted = (struct pl_bundled_wanted){0};
    CHECK_OK(pl_bundle_put_wanted(&theirs, client.app.crypto, claimed));
    CHECK_OK(pl_bundle_put_wanted(&files, client.app.crypto, known));
    CHECK_OK(pl_bundle_distrust(&theirs, client.app.crypto, &files));
    CHECK(pl_bundle_wanted(&wanted, &theirs));
    return wanted.m;
}

TEST(a_creator_adds_only_replicas_versions_and_freezes)
{
    const struct pl_span id = PL_ARR(client.listed->vault_id), all[] = {id, id, id, id};
    ROW(passed_on(), taken().has_state && taken().reviewed && taken().formers.n == 1);
    ROW(passed_on(), claimed.copies = claimed.version = 3,
        taken().copies == 3 && taken().version == 3);
    ROW(passed_on(), claimed.state = "freeze", claimed.state_due = (struct pl_spans){all, 1},
        taken().has_state && taken().state_due.n == 1);
    ROW(passed_on(), known.state = "freeze", !taken().has_state);
    ROW(passed_on(), claimed.state = "destroy", !taken().has_state);
    ROW(passed_on(), claimed.state = known.state = "unfreeze", !taken().has_state);
    ROW(passed_on(), claimed.state = known.state = "restore", !taken().has_state);
    ROW(passed_on(), claimed.state_due = (struct pl_spans){all, 1}, !taken().state_due.n);
    ROW(passed_on(), known.id[15] = 1,
        !taken().has_state && !taken().reviewed && !taken().formers.n && !taken().min_version);
    ROW(passed_on(), known.reviewed = false, !taken().reviewed);
    ROW(passed_on(), claimed.change = PL_LIT("{\"a\":1}"), !taken().reviewed);
    ROW(passed_on(), claimed.policy[31] = 1, !taken().reviewed && !taken().has_policy);
    ROW(passed_on(), former.handle[15] = 1, !taken().formers.n);
    ROW(passed_on(), former.vault_id[31] = 1, !taken().formers.n);
    ROW(passed_on(), claimed.min_version = 3, taken().min_version == 2);
    ROW(passed_on(), claimed.min_version = 1, taken().min_version == 2);
    ROW(passed_on(), claimed.versions_due = (struct pl_spans){all, LISTED}, !taken().min_version);
    ROW(passed_on(), claimed.has_incoming = claimed.has_leaving = claimed.moves = true,
        !taken().has_incoming && !taken().has_leaving && !taken().moves);
    ROW(passed_on(), claimed.serial = 8, taken().serial == 9);
}

/* ---- Writing --------------------------------------------------------------------------------- */

static void leased_for(int64_t seconds)
{
    begin();
    theirs.lease = (struct pl_lease){{'b'}, NOW_S + seconds};
    CHECK_OK(follow());
}

static void pulled(void) { leased_for(0); }
static pl_err keep(void) { return pl_sync_keep(&record); }
static pl_err finish(void) { return pl_sync_finish(&record); }

static bool overrides(void (*urge)(struct pl_sync *r))
{
    urge(&record);
    record.overrides = record.restricts; /* as after its wait */
    return keep() == PL_OK;
}

TEST(a_lease_lasts_a_minute_and_gives_way_only_to_an_administrators_restriction)
{
    ROW(pulled(), keep() == PL_OK && record.lease.until_s == NOW_S + 60 && record.written == 7);
    ROW(pulled(), keep(), client.now_s += 9, keep() == PL_OK && record.lease.until_s == NOW_S + 60);
    ROW(pulled(), keep(), client.now_s += 10,
        keep() == PL_OK && record.lease.until_s == NOW_S + 70);
    ROW(leased_for(1), FAILS(keep(), DESCRIPTOR_BUSY));
    ROW(leased_for(360), FAILS(keep(), DESCRIPTOR_BUSY));
    ROW(leased_for(361), keep() == PL_OK);
    ROW(leased_for(60), record.cell.value.vouched = false, FAILS(keep(), DESCRIPTOR_BUSY));
    ROW(leased_for(60), record.cell.value.vouched = false, overrides(pl_sync_restrict));
    ROW(leased_for(60), !overrides(pl_sync_restrict));
    ROW(leased_for(60), overrides(pl_sync_displace));
    ROW(leased_for(60), record.reg.by.maintainer = true, !overrides(pl_sync_displace));
    ROW(leased_for(60), record.reg.by.admin = false, record.reg.by.maker[0] = 'b',
        !overrides(pl_sync_displace));
}

static void reshare(void)
{
    pin(PL_PINS_AGREE, &files);
    draft_make_other_key(&key);
    put(&files, "key", draft_text(&key));
}

TEST(a_write_keeps_the_records_maker_and_its_pinned_key)
{
    ROW(pulled(), keep() == PL_OK && written.hold_s == PL_HOLD_FOREVER && written.maker[0] == 'b' &&
                      record.cell.pinning == PL_PIN_AT_HOLDERS);
    ROW(pulled(), pl_bundle_free(&files), put(&files, "key.pending", draft_text(&key)),
        keep() == PL_OK && written.hold_s == 3600);
    ROW(pulled(), record.reg.by.admin = false, FAILS(keep(), RECORD_DENIED));
    ROW(pulled(), record.cached.id[0] = 9, FAILS(keep(), RECORD_FEW));
    ROW(pulled(), reshare(), keep() == PL_OK && record.cell.pinning == PL_PIN_AT_PINS);
    ROW(pulled(), reshare(), verified = PL_FAIL(ANCHOR_KEY), FAILS(keep(), ANCHOR_KEY));
    ROW(pulled(), reshare(), pins_now = PL_PINS_CONTESTED, FAILS(keep(), RECORD_OTHER_KEY));
    ROW(pulled(), reshare(), pins_now = PL_PINS_DISPUTED, FAILS(keep(), RECORD_OTHER_KEY));
    ROW(pulled(), pin(PL_PINS_AGREE, &files), put(&files, "transit", PL_LIT("{\"older\":[]}")),
        FAILS(keep(), RECORD_OTHER_KEY) && !written.hold_s);
}

/* The write that ends the lease gives the other key its pins. */
TEST(a_single_write_takes_a_lease_only_if_it_replaces_the_pinned_key)
{
    ROW(pulled(), pin(PL_PINS_AGREE, &files), finish() == PL_OK && !record.held);
    ROW(pulled(), reshare(), finish() == PL_OK && record.held);
}

TEST(a_name_is_freed_only_when_its_key_is_gone)
{
    ROW(pulled(), copies_are(A | B | C, "deleted"), pl_sync_remove(&record) == PL_OK && !files.n);
    ROW(pulled(), copies_are(A | B, "deleted"), FAILS(pl_sync_remove(&record), STATE) && files.n);
    ROW(pulled(), copies_are(A | B | C, "deleted"), pin(PL_PINS_AGREE, &files),
        FAILS(pl_sync_remove(&record), STATE));
}

static void leased_by(char desk, int64_t left_s)
{
    begin();
    record.cached.id[0] = 6;
    record.cell.value.payload = payload_of(&files);
    record.lease = (struct pl_lease){.desk = {(uint8_t)desk}, .until_s = NOW_S + left_s};
    record.pulled = true;
}

static bool takes_lease(void)
{
    bool has_written = false;
    CHECK_OK(pl_sync_spread(&has_written, &record, (struct pl_span){0}));
    return has_written && record.held;
}

/* Closing the record then ends the lease, for which colleagues would otherwise have to wait. */
TEST(a_repair_takes_over_the_lease_that_an_interrupted_command_of_its_folder_has_left)
{
    ROW(leased_by('a', 30), takes_lease());
    ROW(leased_by('a', 0), !takes_lease());
    ROW(leased_by('b', 30), !takes_lease());
    ROW(leased_by('a', 30), record.held = true, !takes_lease());
}
