/* Pins, with real acceptors and proposers. Only the member READER may export the shares. */
#include "client/records/sync/bundle.h"
#include "client/records/register/pins.h"
#include "deployment/records/world.h"

#include <stdlib.h>
#include <string.h>

enum { N = 4, ALL = 0xf, HISTORIES = 4, STEPS = 30 };

static struct pl_register ben, cy;
static struct pl_cell cell = {.name = "db"};
static uint8_t splits, threshold;

static void begin(void)
{
    struct pl_filled filled;
    world_begin(ALL);
    ben = desk(ADMIN, READER);
    cy = desk(ADMIN, 'c');
    ben.by.pins = cy.by.pins = true;
    splits = 0;
    threshold = 2;
    CHECK_OK(fill(&filled, &ben, PL_FOUND_IF_ALL));
}

static void end(void)
{
    pl_cell_free(&cell);
    world_end();
}

static void set_down(uint64_t vaults)
{
    for (size_t i = 0; i < N; i++)
        world.vault[i].down = vaults >> i & 1;
}

/* Gives these vaults the shares of a new split, whose generation is the new value of `splits`. */
static pl_err split(struct pl_wr *out_file, uint64_t holders)
{
    const struct pl_span endpoint = PL_LIT("host:1");
    struct pl_wr text PL_CLEANUP(pl_wr_free) = pl_wr_heap(PL_LIMIT_RECORD_BYTES);
    struct pl_api_descriptor_vault vault[N];
    struct pl_api_descriptor m = {
        .generation = ++splits, .k = threshold, .name = "db", .vaults.v = vault};
    for (size_t i = 0; i < N; i++) {
        const uint8_t handle = (uint8_t)(splits * N + i);
        if (!(holders >> i & 1))
            continue;
        vault_add_share(i, handle);
        vault[m.n++] = (struct pl_api_descriptor_vault){.certificate = PL_LIT("{}"),
                                                        .endpoints = {&endpoint, 1},
                                                        .handle = {handle},
                                                        .statement = PL_LIT("{}"),
                                                        .vault_id = {(uint8_t)i}};
    }
    m.vaults.n = m.n;
    PL_TRY(pl_api_write_descriptor(&text, &m));
    return pl_api_write_descriptor_file(
        out_file, &(struct pl_api_descriptor_file){.descriptor = pl_wr_span(&text)});
}

/* Writes the record of a new split, or without holders its removal. */
static pl_err put(const struct pl_register *reg, uint64_t holders)
{
    struct pl_wr file PL_CLEANUP(pl_wr_free) = pl_wr_heap(PL_LIMIT_RECORD_BYTES);
    struct pl_wr payload PL_CLEANUP(pl_wr_free) = pl_wr_heap(PL_LIMIT_RECORD_BYTES);
    struct pl_bundle b PL_CLEANUP(pl_bundle_free) = {0};
    struct pl_value next = {.removed = !holders, .hold_s = PL_HOLD_FOREVER};
    if (holders) {
        PL_TRY(split(&file, holders));
        PL_TRY(pl_bundle_put(&b, world.crypto, "key", pl_wr_span(&file)));
    }
    PL_TRY(pl_bundle_write(&payload, &b));
    next.payload = pl_wr_span(&payload);
    PL_TRY(pl_register_read(reg, &cell));
    memcpy(next.id, &world.requests, sizeof(world.requests));
    cell.pinning = PL_PIN_AT_HOLDERS;
    return pl_register_swap(reg, &cell, &next);
}

/* The generation that a new folder gets; 0 if it gets none. */
static uint64_t resolve(void)
{
    struct pl_descriptor d PL_CLEANUP(pl_descriptor_free) = {0};
    const struct pl_value *v;
    if (pl_register_read(&ben, &cell) != PL_OK || pl_pins_choose(&v, &ben, &cell) != PL_OK ||
        pl_descriptor_read(&d, NULL, pl_payload_file(v->payload, PL_STORE_KEY)) != PL_OK)
        return 0;
    return d.m.generation;
}

static struct pl_register without_pins(struct pl_register reg)
{
    reg.by.pins = false;
    return reg;
}

static size_t remove_and_drop(void)
{
    const struct pl_register old = without_pins(cy);
    struct pl_filled filled;
    CHECK_OK(put(&old, 0));
    CHECK_OK(fill(&filled, &old, PL_FOUND_NEVER));
    return filled.dropped;
}

TEST(another_key_is_ignored_and_its_writer_named)
{
    begin();
    CHECK_OK(put(&ben, ALL));
    CHECK(resolve() == 1 && cell.pins.state == PL_PINS_AGREE);
    CHECK_OK(put(&cy, ALL));
    CHECK(resolve() == 1 && cell.pins.state == PL_PINS_CONTESTED && cell.pins.writer[0] == 'c');
    CHECK_OK(pl_register_swap(&ben, &cell, NULL)); /* a reader's repair copies it */
    CHECK(resolve() == 1);
    end();
}

TEST(a_pin_outlasts_a_drop)
{
    struct pl_listing l PL_CLEANUP(pl_listing_free) = {0};
    begin();
    CHECK_OK(put(&ben, 0x7));
    CHECK(remove_and_drop() == 1);
    CHECK(resolve() == 1);
    CHECK_OK(pl_register_list(&ben, &l));
    CHECK(l.names == 1 && pl_listed_is_doubted(l.name[0]));
    end();
}

TEST(a_minority_and_rival_pins_give_no_key)
{
    begin();
    CHECK_OK(put(&ben, 0x3));
    CHECK_OK(put(&cy, 0xc));
    CHECK(resolve() == 0 && cell.pins.state == PL_PINS_DISPUTED);
    set_down(0x3);
    CHECK(resolve() == 0 && cell.pins.too_few);
    end();
}

TEST(a_reader_reshares_while_a_holder_is_down)
{
    for (int released = 0; released < 2; released++) {
        begin();
        const struct pl_register writer = released ? without_pins(ben) : ben;
        CHECK_OK(put(&ben, ALL));
        set_down(0x8);
        CHECK_OK(put(&writer, 0x7));
        CHECK_OK(put(&writer, 0x7));
        set_down(0x1);
        CHECK(resolve() == 3 && cell.pins.state == PL_PINS_AGREE);
        CHECK_OK(put(&cy, ALL));
        CHECK(resolve() == 3);
        end();
    }
}

TEST(a_pin_counts_until_k_holders_report_its_lift)
{
    for (uint8_t k = 2; k <= 3; k++) {
        begin();
        threshold = k;
        CHECK_OK(put(&ben, k == 2 ? 0xe : ALL));
        set_down(0x8);
        CHECK_OK(put(&ben, 0x7));
        set_down(0x2);
        CHECK(resolve() == 0 && cell.pins.state == PL_PINS_DISPUTED);
        set_down(0);
        CHECK(resolve() == 2);
        end();
    }
}

static unsigned roll(unsigned *dice)
{
    *dice = *dice * 1664525u + 1013904223u;
    return *dice >> 16;
}

/* Returns the generation that the name must have afterwards. */
static uint64_t step(unsigned *dice, uint64_t right)
{
    const size_t vault = (size_t)roll(dice) % N;
    switch (roll(dice) % 6) {
    case 0:
        CHECK_OK(put(&ben, ALL));
        return splits;
    case 1:
        CHECK_OK(put(&cy, ALL));
        break;
    case 2:
        (void)remove_and_drop();
        break;
    case 3:
        vault_restart(vault);
        break;
    default:
        while (vault_snapshot_step(vault) && roll(dice) % 8)
            continue;
    }
    return right;
}

TEST(a_name_stays_with_the_readers_last_split_in_random_histories)
{
    for (unsigned seed = 1; seed <= HISTORIES; seed++) {
        uint64_t right = 1;
        begin();
        CHECK_OK(put(&ben, ALL));
        for (unsigned dice = seed, i = 0; i < STEPS; i++) {
            right = step(&dice, right);
            set_down(UINT64_C(1) << roll(&dice) % (2 * N));
            CHECK(resolve() == right);
        }
        end();
    }
}

static size_t values_sent;

static void count_values(size_t vault, struct pl_api_record_page *page)
{
    (void)vault;
    for (size_t i = 0; i < page->slots.n; i++)
        values_sent += page->slots.v[i].has_value ||
                       (page->slots.v[i].pin.n && page->slots.v[i].pin.v->has_value);
}

static bool is_unchanged(const struct pl_outline *known)
{
    bool same = false;
    struct pl_outline copy = *known;
    return pl_register_compare(&same, &ben, "db", &copy, (struct pl_meanwhile){0}) == PL_OK && same;
}

static void end_pins(size_t vault, struct pl_api_record_page *page)
{
    if (vault == 0)
        ((struct pl_api_record_pin *)(uintptr_t)page->slots.v->pin.v)->has_handle = false;
}

static void make_pending(size_t vault, struct pl_api_record_page *page)
{
    page->pending = vault == 0;
}

TEST(an_unchanged_record_is_confirmed_without_its_values)
{
    begin();
    CHECK_OK(put(&ben, ALL));
    const struct pl_outline written = cell.outline;
    CHECK_OK(put(&cy, ALL)); /* the pins keep Ben's value */
    CHECK(!is_unchanged(&written));
    CHECK_OK(pl_register_read(&ben, &cell));
    world.tamper = count_values;
    values_sent = 0;
    CHECK(is_unchanged(&cell.outline) && values_sent == 0);
    world.tamper = end_pins;
    CHECK(!is_unchanged(&cell.outline));
    end();
}

TEST(an_outline_covers_only_what_the_vaults_have_shown)
{
    begin();
    CHECK_OK(put(&ben, ALL));
    CHECK(is_unchanged(&cell.outline));
    set_down(1);
    CHECK(!is_unchanged(&cell.outline));
    CHECK_OK(pl_register_read(&ben, &cell));
    CHECK(is_unchanged(&cell.outline));
    set_down(0);
    CHECK(!is_unchanged(&cell.outline));
    world.tamper = make_pending;
    CHECK_OK(pl_register_read(&ben, &cell));
    CHECK(!is_unchanged(&cell.outline));
    end();
}

TEST_MAIN()
