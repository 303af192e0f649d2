/* The rights and bounds of the register, and what a desk does about a faulty vault. */
#include "deployment/records/world.h"

#include <stdio.h>
#include <string.h>

static struct pl_register ann;
static struct pl_filled filled;

static void begin(uint64_t vaults)
{
    world_begin(vaults);
    ann = desk(ADMIN, 'a');
    CHECK_OK(fill(&filled, &ann, PL_FOUND_IF_ALL));
}

static void set_down(uint64_t vaults)
{
    for (size_t i = 0; i < VAULTS; i++)
        world.vault[i].down = vaults >> i & 1;
}

/* An empty text removes the record. */
static pl_err put_for(struct pl_register reg, const char *name, struct pl_span text,
                      uint32_t hold_s)
{
    static unsigned writes;
    struct pl_cell cell PL_CLEANUP(pl_cell_free) = {0};
    struct pl_value next = {.removed = !text.n, .vouched = true, .hold_s = hold_s, .payload = text};
    snprintf(cell.name, sizeof(cell.name), "%s", name);
    PL_TRY(pl_register_read(&reg, &cell));
    writes++;
    memcpy(next.id, &writes, sizeof(writes));
    memcpy(next.maker, cell.value.removed ? reg.by.maker : cell.value.maker, sizeof(next.maker));
    return pl_register_swap(&reg, &cell, &next);
}

static pl_err put(struct pl_register reg, const char *name, const char *text)
{
    return put_for(reg, name, pl_span_str(text), *text ? PL_HOLD_FOREVER : 0);
}

static struct pl_cell got;

static pl_err get(struct pl_register reg, const char *name)
{
    snprintf(got.name, sizeof(got.name), "%s", name);
    return pl_register_read(&reg, &got);
}

static bool has(struct pl_register reg, const char *name, const char *text)
{
    return get(reg, name) == PL_OK && pl_span_is(got.value.payload, text);
}

static void end(void)
{
    pl_cell_free(&got);
    world_end();
}

static uint64_t entries(void)
{
    uint64_t n = 0;
    for (size_t i = 0; i < VAULTS; i++)
        n += world.vault[i].entries;
    return n;
}

static pl_err raw(struct pl_register reg, enum pl_register_op op, const char *name, uint64_t round)
{
    struct pl_wr body PL_CLEANUP(pl_wr_free) = pl_wr_heap(PL_LIMIT_BODY_BYTES);
    struct pl_api_record_request m = {.has_address = op != PL_REGISTER_LIST,
                                      .has_roster = true,
                                      .roster = {reg.by.roster[0]},
                                      .has_round = true,
                                      .round = round};
    PL_TRY(pl_register_address(m.address, &reg, 0, name));
    PL_TRY(pl_api_write_record_request(&body, &m));
    return pl_result_deliver(NULL, deliver(vault_of(&reg, 0), &reg.by, op, pl_wr_span(&body)));
}

TEST(each_role_has_its_rights)
{
    begin(7);
    CHECK_OK(put(desk(CREATOR, 'c'), "own", "one"));
    CHECK(has(desk(USER, 'u'), "own", "one") && !got.value.vouched);
    CHECK(has(desk(APP, 0), "own", "one"));
    CHECK_ERR(get(desk(STRANGER, 0), "own"), DENIED);
    CHECK_OK(raw(desk(USER, 'u'), PL_REGISTER_LIST, "", 0));
    CHECK_ERR(raw(desk(APP, 0), PL_REGISTER_LIST, "", 0), DENIED);
    CHECK_ERR(put(desk(APP, 0), "new", "x"), DENIED);
    CHECK_ERR(put(desk(USER, 'u'), "new", "x"), RECORD_DENIED);
    CHECK_ERR(put(desk(CREATOR, 'd'), "own", "x"), RECORD_DENIED);
    CHECK_ERR(raw(desk(CREATOR, 'c'), PL_REGISTER_DROP, "own", 99), RECORD_DENIED);
    CHECK_ERR(raw(desk(CREATOR, 'c'), PL_REGISTER_PREPARE, "", 1), RECORD_DENIED);
    CHECK_ERR(raw(ann, PL_REGISTER_ACCEPT, "own", 99), RECORD_FORM);
    CHECK_OK(put(ann, "own", "two"));
    CHECK(has(ann, "own", "two") && got.value.vouched);
    CHECK_OK(put(desk(CREATOR, 'c'), "own", "three"));
    CHECK(has(ann, "own", "three") && !got.value.vouched);

    world_publish(14, true);
    CHECK_ERR(put(ann, "own", "under the old roster"), RECORD_ROSTER);
    ann = desk(ADMIN, 'a');
    CHECK_OK(fill(&filled, &ann, PL_FOUND_NEVER));
    CHECK(has(ann, "own", "three") && !got.value.vouched); /* a copy vouches for nothing */
    CHECK_OK(put(desk(CREATOR, 'c'), "own", ""));
    CHECK_OK(put(desk(CREATOR, 'd'), "own", "the name is free again"));
    end();
}

static struct pl_register sharing_agent(char name)
{
    struct pl_register reg = desk(CREATOR, 'g');
    reg.by.person[0] = (uint8_t)name;
    return reg;
}

static pl_err judged_as_sharing_agent(const struct pl_register *reg, struct pl_asked *x)
{
    const struct pl_register known = sharing_agent((char)reg->by.maker[0]);
    return known.exchange(&known, x);
}

TEST(an_agent_that_shares_records_keeps_those_under_its_own_name)
{
    begin(7);
    struct pl_register released = desk(CREATOR, 'c');
    released.exchange = judged_as_sharing_agent;
    CHECK_OK(put(released, "own", "one"));
    CHECK(has(ann, "own", "one"));
    CHECK_ERR(put(sharing_agent('d'), "own", "x"), RECORD_DENIED);
    CHECK_OK(put(sharing_agent('c'), "own", "two"));
    CHECK_OK(put(sharing_agent('d'), "own", "three"));
    CHECK(has(ann, "own", "three"));
    end();
}

TEST(a_claim_expires)
{
    begin(7);
    CHECK_OK(put_for(desk(CREATOR, 'c'), "key", PL_LIT("pending"), 3600));
    world.now_s += 3599;
    CHECK_ERR(put(desk(CREATOR, 'd'), "key", "mine"), RECORD_DENIED);
    world.now_s += 1;
    CHECK_OK(put(desk(CREATOR, 'd'), "key", "mine"));
    world.now_s += 1000000;
    CHECK_ERR(put(desk(CREATOR, 'c'), "key", "late"), RECORD_DENIED);
    end();
}

TEST(a_creator_cannot_take_a_record_through_a_vault_that_lacks_it)
{
    struct pl_value value PL_CLEANUP(pl_value_free) = {0};
    struct pl_asked x PL_CLEANUP(pl_asked_free) = {.vaults = 4};
    begin(7);
    set_down(4);
    CHECK_OK(put(ann, "key", "ann's"));
    set_down(0);
    const struct pl_register cy = desk(CREATOR, 'c');
    CHECK_OK(get(cy, "key"));
    const struct pl_value forged = {.hold_s = PL_HOLD_FOREVER, .maker = {'c'}, .id = {9}};
    CHECK_OK(pl_value_make(&value, &forged, "key", got.value.sets, (struct pl_ballot){1, 500}));
    CHECK_OK(pl_value_send(&x, &cy, &value));
    CHECK(has(ann, "key", "ann's") && got.altered == 4);
    CHECK_OK(fill(&filled, &ann, PL_FOUND_NEVER));
    set_down(3);
    CHECK(has(ann, "key", "ann's"));
    end();
}

TEST(nobody_uses_up_the_rounds_for_ever)
{
    begin(7);
    CHECK_ERR(raw(desk(CREATOR, 'c'), PL_REGISTER_PREPARE, "key", PL_ROUND_CREATOR + 1ULL),
              RECORD_DENIED);
    CHECK_OK(raw(desk(CREATOR, 'c'), PL_REGISTER_PREPARE, "key", PL_ROUND_CREATOR));
    CHECK_OK(put(desk(CREATOR, 'd'), "key", "past one vault"));
    set_down(2);
    CHECK_OK(put(ann, "key", "an administrator outbids a creator"));
    CHECK_OK(raw(ann, PL_REGISTER_PREPARE, "key", UINT32_MAX));
    CHECK(put(desk(ADMIN, 'b'), "key", "x") != PL_OK);
    world_publish(7, true);
    CHECK_OK(put(desk(CREATOR, 'd'), "key", "the next roster starts again"));
    end();
}

static struct {
    enum { FLIP, SWAP, PROMOTE, SERIAL, MAKER, CLAIM, ADMIN_FLAG } how;
    uint64_t vaults;
    uint8_t bytes[PL_LIMIT_RECORD_BYTES];
    struct pl_api_record_slot other;
} fault;

static void tamper(size_t vault, struct pl_api_record_page *page)
{
    struct pl_api_record_slot *slot = (void *)(uintptr_t)page->slots.v;
    if (!(fault.vaults >> vault & 1) || !page->slots.n || !slot->has_value)
        return;
    if (fault.how == SWAP && fault.other.has_value) {
        *slot = fault.other;
        return;
    }
    memcpy(fault.bytes, slot->value.p, slot->value.n);
    slot->value.p = fault.bytes;
    fault.other = *slot;
    fault.bytes[40] ^= fault.how == FLIP;
    slot->round += fault.how == PROMOTE;
    slot->serial += fault.how == SERIAL;
    slot->maker[PL_RECORD_MAKER - 1] ^= fault.how == MAKER;
    slot->claim |= fault.how == CLAIM;
    slot->admin &= fault.how != ADMIN_FLAG;
}

TEST(an_altered_value_is_refused)
{
    begin(7);
    CHECK_OK(put(ann, "key", "right"));
    CHECK_OK(put(ann, "other", "wrong"));
    world.tamper = tamper;
    for (fault.how = FLIP; fault.how <= ADMIN_FLAG; fault.how++) {
        fault.vaults = 1;
        fault.other.has_value = false;
        set_down(0);
        CHECK_OK(get(ann, "other"));
        CHECK(has(ann, "key", "right") && got.altered == 1 && got.newest);
        set_down(6);
        CHECK_ERR(get(ann, "key"), RECORD_ALTERED);
        CHECK(strcmp(pl_hsm_detail(), "vault 00000000") == 0);
        set_down(4);
        CHECK_ERR(put(ann, "key", "x"), RECORD_ALTERED);
    }
    world.tamper = NULL;
    CHECK(has(ann, "key", "right"));
    end();
}

TEST(vaults_share_no_bytes_and_see_no_name)
{
    static const char name[] = "a-name-that-vaults-must-not-learn";
    uint8_t address[2][32];
    static uint8_t text[7000];
    begin(3);
    CHECK_OK(put(ann, name,
                 "a short descriptor, which is longer than a lease without files: it has "
                 "an endpoint, a statement and a certificate for each vault."));
    const size_t first = world.vault[0].log.n;
    CHECK_OK(put(ann, "b", "x"));
    const size_t small = world.vault[0].log.n;
    CHECK_OK(put_for(ann, "c", PL_ARR(text), PL_HOLD_FOREVER));
    const size_t large = world.vault[0].log.n;
    CHECK_OK(put_for(ann, "d", pl_span(text, 900), PL_HOLD_FOREVER));
    CHECK(world.vault[0].log.n - large == large - small && small - first < large - small);
    CHECK_OK(pl_register_address(address[0], &ann, 0, name));
    CHECK_OK(pl_register_address(address[1], &ann, 1, name));
    const struct pl_wr *a = &world.vault[0].log, *b = &world.vault[1].log;
    CHECK(memmem(a->p, a->n, address[0], 32) && !memmem(b->p, b->n, address[0], 8));
    CHECK(!memmem(a->p, a->n, name, 8) && !memmem(b->p, b->n, a->p + first - 100, 16));
    end();
}

TEST(a_value_has_a_largest_size)
{
    static uint8_t text[PL_LIMIT_RECORD_BYTES];
    begin(1);
    for (char name[] = "a"; *name < 'f'; ++*name)
        CHECK_OK(put_for(ann, name, pl_span(text, sizeof(text) - 200), PL_HOLD_FOREVER));
    CHECK_ERR(put_for(ann, "a", PL_ARR(text), PL_HOLD_FOREVER), RECORD_SIZE);
    while (vault_snapshot_step(0))
        continue;
    vault_restart(0);
    struct pl_listing l PL_CLEANUP(pl_listing_free) = {0};
    CHECK_OK(pl_register_list(&ann, &l));
    CHECK(l.names == 5);
    end();
}

static size_t changes_since(uint64_t cursor[static PL_VAULTS_MAX], bool *out_restarted)
{
    struct pl_listing l PL_CLEANUP(pl_listing_free) = {0};
    memcpy(l.cursor, cursor, sizeof(l.cursor));
    CHECK_OK(pl_register_list(&ann, &l));
    memcpy(cursor, l.cursor, sizeof(l.cursor));
    *out_restarted = l.restarted;
    return l.names;
}

TEST(a_thousand_unchanged_records_cost_one_request_and_no_write)
{
    uint64_t cursor[PL_VAULTS_MAX] = {0};
    char name[16];
    bool restarted;
    begin(1);
    for (unsigned i = 0; i < 1000; i++) {
        snprintf(name, sizeof(name), "key%u", i);
        CHECK_OK(put(ann, name, "x"));
    }
    CHECK(changes_since(cursor, &restarted) == 1000);
    const uint64_t written = entries(), asked = world.requests;
    CHECK(changes_since(cursor, &restarted) == 0 && world.requests == asked + 1);
    CHECK_OK(fill(&filled, &ann, PL_FOUND_NEVER));
    CHECK(entries() == written && world.requests < asked + 20);
    CHECK_OK(put(ann, "key7", ""));
    CHECK(changes_since(cursor, &restarted) == 1 && !restarted);
    CHECK_OK(fill(&filled, &ann, PL_FOUND_NEVER));
    CHECK(filled.dropped == 1);
    CHECK(changes_since(cursor, &restarted) == 999 && restarted);
    CHECK(changes_since(cursor, &restarted) == 0 && !restarted);
    end();
}

TEST(replacing_every_vault_needs_repairs_or_an_accepted_loss)
{
    begin(0x07);
    set_down(0x04);
    CHECK_OK(put(ann, "key", "only two vaults have it"));
    set_down(0);
    world_publish(0x0e, true);
    set_down(0x02);
    CHECK_ERR(put(desk(ADMIN, 'a'), "key", "a new vault and one that lacks it"), RECORD_FEW);
    set_down(0);
    CHECK_OK(put(desk(ADMIN, 'a'), "written", "a write fills the new vault"));
    world_publish(0x1c, true);
    ann = desk(ADMIN, 'a');
    CHECK_OK(put(ann, "written", "so it counts"));
    CHECK_ERR(put(ann, "key", "this would lose the record"), RECORD_LOST);
    CHECK_ERR(fill(&filled, &ann, PL_FOUND_NEVER), RECORD_LOST);
    ann.accept_loss = true;
    set_down(0x10);
    CHECK_ERR(fill(&filled, &ann, PL_FOUND_NEVER), RECORD_LOST);
    set_down(0);
    CHECK_OK(fill(&filled, &ann, PL_FOUND_NEVER));
    CHECK_OK(put(desk(ADMIN, 'a'), "key", "uploaded again"));

    world_publish(0xe0, true);
    ann = desk(ADMIN, 'a');
    CHECK_ERR(put(ann, "key", "x"), RECORD_UNFILLED);
    CHECK_ERR(fill(&filled, &ann, PL_FOUND_NEVER), RECORD_LOST);
    set_down(0x20);
    CHECK_ERR(fill(&filled, &ann, PL_FOUND_IF_ALL), RECORD_UNFILLED);
    end();
}

static bool confirms_second_write(struct pl_register by, const char *name, uint64_t unwitnessed)
{
    struct pl_register_call call = {
        .op = PL_REGISTER_ACCEPT, .by = by.by, .m.round = PL_ROUND_FIRST + 1};
    CHECK_OK(pl_register_address(call.m.address, &by, 0, name));
    return pl_register_is_confirmed(world.vault->state, &call, world.vault->entries - unwitnessed);
}

TEST(only_a_witnessed_claim_confirms_the_roster_for_its_next_write)
{
    begin(7);
    CHECK_OK(put(ann, "key", "descriptor"));
    CHECK(!confirms_second_write(ann, "key", 0));
    CHECK_OK(put_for(ann, "new", PL_LIT("pending"), 60));
    CHECK(confirms_second_write(ann, "new", 0));
    CHECK(!confirms_second_write(ann, "new", 1));
    CHECK(!confirms_second_write(desk(ADMIN, 'b'), "new", 0));
    end();
}

TEST(a_new_vault_gets_the_records_of_every_page)
{
    static uint8_t text[PL_LIMIT_RECORD_BYTES - 200];
    static const struct {
        size_t records, bytes;
    } pages[] = {{5, sizeof(text)}, {PL_RECORD_PAGE + 1, 1}};
    char name[32];
    for (size_t row = 0; row < sizeof(pages) / sizeof(*pages); row++) {
        begin(1);
        for (size_t i = 0; i < pages[row].records; i++) {
            snprintf(name, sizeof(name), "key%zu", i);
            CHECK_OK(put_for(ann, name, pl_span(text, pages[row].bytes), PL_HOLD_FOREVER));
        }
        world_publish(3, true);
        ann = desk(ADMIN, 'a');
        CHECK_OK(fill(&filled, &ann, PL_FOUND_NEVER));
        CHECK(filled.copied == pages[row].records);
        set_down(1);
        CHECK(get(ann, name) == PL_OK && got.value.payload.n == pages[row].bytes);
        end();
    }
}

static void publish_between_pages(size_t vault, struct pl_api_record_page *page)
{
    (void)vault;
    if (page->more)
        world_publish(1, true);
}

TEST(a_fenced_listing_ends_when_the_roster_changes_between_its_pages)
{
    struct pl_listing listing PL_CLEANUP(pl_listing_free) = {.fenced = true};
    char name[32];
    begin(1);
    for (size_t i = 0; i <= PL_RECORD_PAGE; i++) {
        snprintf(name, sizeof(name), "key%zu", i);
        CHECK_OK(put(ann, name, "one"));
    }
    world.tamper = publish_between_pages;
    CHECK(pl_err_code(pl_register_list(&ann, &listing)) == PL_E_RECORD_ROSTER);
    end();
}

/* As an administrator's requests pass the refusal of vaults that await a restore. */
static pl_err despite_restore(const struct pl_register *reg, struct pl_asked *x)
{
    const struct pl_register admin = desk(ADMIN, (char)reg->by.maker[0]);
    return admin.exchange(&admin, x);
}

TEST(a_removal_is_dropped_only_when_every_vault_has_it_and_no_restore_is_awaited)
{
    begin(7);
    CHECK_OK(put(ann, "key", "old"));
    set_down(4);
    CHECK_OK(put(ann, "key", ""));
    CHECK(fill(&filled, &ann, PL_FOUND_NEVER) == PL_OK && !filled.dropped);
    set_down(0);
    CHECK(fill(&filled, &ann, PL_FOUND_NEVER) == PL_OK && !filled.dropped && filled.copied == 1);
    ann.by.awaiting = true;
    ann.exchange = despite_restore;
    CHECK(fill(&filled, &ann, PL_FOUND_NEVER) == PL_OK && !filled.dropped);
    ann.by.awaiting = false;
    CHECK(fill(&filled, &ann, PL_FOUND_NEVER) == PL_OK && filled.dropped == 1);
    end();
}

TEST(an_unreadable_record_is_dropped_only_as_an_accepted_loss)
{
    begin(1);
    CHECK_OK(put(ann, "key", "value"));
    fault.how = FLIP;
    fault.vaults = 1;
    for (unsigned row = 0; row < 3; row++) {
        ann.accept_loss = row > 0;
        ann.keeps_unreadable = row == 1;
        world.tamper = tamper;
        CHECK_OK(fill(&filled, &ann, PL_FOUND_NEVER));
        world.tamper = NULL;
        CHECK(has(ann, "key", "value") == (row < 2));
    }
    end();
}

static void make_pending(size_t vault, struct pl_api_record_page *page)
{
    page->pending = vault < 2;
}

TEST(half_of_the_vaults_are_no_majority_and_pending_answers_do_not_count)
{
    begin(15);
    CHECK_OK(put(ann, "key", "value"));
    set_down(3);
    CHECK(has(ann, "key", "value") && !got.newest && !got.committed);
    CHECK_ERR(put(ann, "key", "other"), RECORD_FEW);
    CHECK_ERR(fill(&filled, &ann, PL_FOUND_NEVER), RECORD_FEW);
    set_down(0);
    world.tamper = make_pending;
    CHECK(has(ann, "key", "value") && !got.committed);
    CHECK_ERR(fill(&filled, &ann, PL_FOUND_NEVER), RECORD_FEW);
    end();
}

TEST(an_application_writes_only_its_own_names_and_tracked_keys)
{
    uint8_t shop[PL_RECORD_MAKER];
    begin(1);
    CHECK_OK(pl_application_maker(shop, world.crypto, PL_LIT("shop")));
    CHECK_OK(pl_register_check_maker(&ann, "app.shop..db", shop));
    CHECK_OK(pl_register_check_maker(&ann, "tracked-00", shop));
    CHECK_ERR(pl_register_check_maker(&ann, "app.shop2..db", shop), RECORD_ALTERED);
    CHECK_ERR(pl_register_check_maker(&ann, "tracked", shop), RECORD_ALTERED);
    struct pl_register application = desk(CREATOR, 0);
    memcpy(application.by.maker, shop, sizeof(shop));
    CHECK_OK(put(application, "db", "planted"));
    CHECK_ERR(get(ann, "db"), RECORD_ALTERED);
    end();
}

TEST_MAIN()
