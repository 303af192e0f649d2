/* Each rule of guarded records, with a case that it refuses. test_model.c has random histories. */
#include "client/records/guarded/internal.h"
#include "client/records/kinds/kv_label.h"
#include "deployment/records/abuse.h"

#include <stdio.h>
#include <string.h>

enum { ALL = 0xf };

static struct pl_register agent, admin, user;
static struct pl_cell cell;

static void learn_roster(void)
{
    agent = desk(CREATOR, 'w');
    admin = desk(ADMIN, 'a');
    user = desk(USER, 'u');
}

static void begin(void)
{
    world_begin(ALL);
    learn_roster();
    cell = (struct pl_cell){.name = "x"};
    CHECK_OK(fill(&(struct pl_filled){0}, &admin, PL_FOUND_NOW));
}

static void end(void)
{
    pl_cell_free(&cell);
    world_end();
}

static void only_up(uint64_t vaults)
{
    for (size_t i = 0; i < VAULTS; i++)
        world.vault[i].down = !(vaults >> i & 1);
}

static pl_err set_text(void *arg, struct pl_wr *out, const struct pl_value *now, unsigned attempt)
{
    (void)now, (void)attempt;
    pl_wr_bytes(out, *(struct pl_span *)arg);
    return PL_OK;
}

static pl_err put_as(struct pl_register *reg, struct pl_writer as, const char *name,
                     const char *text)
{
    struct pl_cell own PL_CLEANUP(pl_cell_free) = {0};
    struct pl_span payload = pl_span_str(text);
    snprintf(own.name, sizeof(own.name), "%s", name);
    return pl_guarded_edit(reg, &own,
                           &(struct pl_edit){.writer = as, .apply = set_text, .arg = &payload});
}

static pl_err put(const char *text) { return put_as(&agent, writer_of('p'), "x", text); }

static bool reads(const char *text)
{
    return pl_guarded_read(&user, &cell, NULL) == PL_OK && cell.committed &&
           pl_span_eq(cell.value.payload, pl_span_str(text));
}

static struct pl_value take_value(void)
{
    const struct pl_value v = cell.value;
    cell.value = (struct pl_value){0};
    return v;
}

static pl_err sweep_as(char policy)
{
    const struct pl_writer as = writer_of(policy);
    return pl_guarded_sweep(&(struct pl_sweep){0}, &agent, &as);
}

static uint64_t records_at(size_t vault)
{
    return pl_guarded_used(world.vault[vault].state).records;
}

static pl_err put_plain(const struct pl_register *reg, const char *name)
{
    struct pl_cell own PL_CLEANUP(pl_cell_free) = {0};
    snprintf(own.name, sizeof(own.name), "%s", name);
    return pl_register_swap(
        reg, &own,
        &(struct pl_value){.id = {1}, .hold_s = PL_HOLD_FOREVER, .payload = PL_LIT("plain")});
}

/* Sends an accept under the policy q to these vaults, without asking what they have. */
static void plant_rival(uint64_t vaults)
{
    struct pl_wr body PL_CLEANUP(pl_wr_free) = {0};
    const struct pl_writer other = writer_of('q');
    struct pl_value v = {.name = "x", .policy = "q", .payload = PL_LIT("rival")};
    struct pl_proposal p PL_CLEANUP(pl_proposal_free) = {
        .reg = &admin, .cell = &cell, .writer = &other, .round = 1000};
    CHECK_OK(pl_guarded_seal(&body, &admin, &v, &(struct pl_changes){.ids = PL_LIT("12345678")}));
    CHECK_OK(pl_sets_join(&p.sets, &admin, (struct pl_span){0}, 0));
    v.body = pl_wr_span(&body);
    only_up(vaults);
    CHECK(pl_proposal_accept(&p, &v) != PL_OK);
    only_up(ALL);
}

TEST(a_read_takes_one_round_and_a_write_two)
{
    static _Atomic uint64_t hints[PL_ROUND_HINTS];
    begin();
    agent.hints = hints;
    world.requests = 0;
    CHECK(put("one") == PL_OK && put("two") == PL_OK && world.requests == 16);
    CHECK(reads("two") && world.requests == 20);
    only_up(0x3);
    CHECK_ERR(pl_guarded_read(&user, &cell, NULL), RECORD_FEW);
    CHECK_ERR(put("three"), RECORD_FEW);
    end();
}

static uint64_t first_vaults(size_t n) { return (UINT64_C(1) << n) - 1; }

TEST(a_write_shares_two_vaults_with_every_majority)
{
    static const unsigned needed[] = {[3] = 2, [4] = 3, [5] = 4, [6] = 4, [7] = 5};
    for (size_t n = 3; n <= 7; n++) {
        world_begin(first_vaults(n));
        learn_roster();
        cell = (struct pl_cell){.name = "x"};
        CHECK_OK(fill(&(struct pl_filled){}, &admin, PL_FOUND_NOW));
        only_up(first_vaults(needed[n]));
        CHECK_OK(put("one"));
        only_up(first_vaults(needed[n] - 1));
        CHECK_ERR(put("two"), RECORD_FEW);
        only_up(first_vaults(n / 2 + 1));
        CHECK(reads("one"));
        end();
    }
}

TEST(only_the_writers_of_its_policy_change_a_record)
{
    begin();
    CHECK_OK(put("one"));
    CHECK_ERR(put_as(&admin, writer_of('q'), "x", "two"), RECORD_WRITER);
    CHECK_ERR(put_as(&admin, (struct pl_writer){"p", writer_of('q').policy}, "x", ""),
              RECORD_WRITER);
    CHECK(put_plain(&admin, "x") != PL_OK);
    plant_rival(ALL);
    CHECK(reads("one"));
    CHECK_OK(put(""));
    CHECK(put_as(&admin, writer_of('q'), "x", "two") == PL_OK && reads("two"));
    end();
}

TEST(a_copy_needs_fresh_promises_for_the_newest_value)
{
    begin();
    CHECK(put("old") == PL_OK && reads("old"));
    struct pl_value old PL_CLEANUP(pl_value_free) = take_value();
    only_up(0x7);
    CHECK(put("new") == PL_OK && reads("new"));
    only_up(ALL);
    struct abuse tries[] = {{.value = &old, .shows = ALL},
                            {.value = &old, .shows = 0x8},
                            {.value = &old, .shows = ALL, .alters_promises = true},
                            {.value = &cell.value, .shows = 0x3},
                            {.value = &cell.value, .shows = ALL, .names_other_body = true},
                            {.value = &cell.value, .shows = ALL, .raises_round = true},
                            {.value = &cell.value, .shows = 0xe}};
    for (size_t i = 0, n = sizeof(tries) / sizeof(*tries); i < n; i++) {
        tries[i].round = 100 + 2 * i;
        tries[i].prepares = tries[i].sends = ALL;
        CHECK(abuse_copying(&admin, &tries[i]) == (i + 1 < n ? 0 : ALL));
    }
    world_publish(0x17, true);
    learn_roster();
    struct abuse early = {.value = &cell.value, .round = 2, .leaves_joint = true};
    early.prepares = early.shows = early.sends = ALL;
    CHECK(abuse_copying(&admin, &early) == 0 && reads("new"));
    end();
}

TEST(spoilt_macs_and_high_promises_stop_no_writer)
{
    for (uint64_t spoilt = 1; spoilt <= ALL; spoilt = 2 * spoilt + 1) {
        begin();
        CHECK(put("one") == PL_OK && reads("one"));
        struct abuse a = {.value = &cell.value,
                          .round = PL_ROUND_CREATOR,
                          .prepares = ALL,
                          .shows = ALL,
                          .sends = spoilt,
                          .spoils_mac = true};
        CHECK(abuse_copying(&admin, &a) == 0);
        a.round = 1 << 29;
        CHECK(abuse_copying(&admin, &a) == spoilt);
        CHECK(reads("one") && put("two") == PL_OK && reads("two"));
        end();
    }
}

static void raise_ballot(size_t vault, struct pl_api_record_page *page)
{
    static struct pl_api_record_slot slot;
    if (vault != 0 || !page->slots.n)
        return;
    slot = *page->slots.v;
    slot.round += 100;
    page->slots.v = &slot;
}

TEST(a_vault_cannot_make_an_old_value_look_new)
{
    begin();
    CHECK_OK(put("old"));
    only_up(0xe);
    CHECK_OK(put("new"));
    world.tamper = raise_ballot;
    only_up(0x7);
    CHECK_ERR(pl_guarded_read(&user, &cell, NULL), RECORD_ALTERED);
    only_up(ALL);
    CHECK(pl_guarded_copy(&user, &cell) == PL_OK && reads("new"));
    end();
}

static void plant_plain(const char *name, uint64_t round)
{
    struct pl_asked x PL_CLEANUP(pl_asked_free) = {.vaults = 1};
    struct pl_value v PL_CLEANUP(pl_value_free) = {0};
    CHECK_OK(pl_value_make(&v, &(struct pl_value){.removed = true}, name,
                           pl_span((uint8_t[1 + PL_VAULT_TAG]){1}, 1 + PL_VAULT_TAG),
                           (struct pl_ballot){world.serial, round}));
    CHECK(pl_value_send(&x, &admin, &v) == PL_OK && x.answer[0]->error == PL_OK);
}

TEST(nothing_that_an_empty_vault_is_given_displaces_a_record)
{
    enum { MARK, PLAIN, OTHER_POLICY };
    for (int given = MARK; given <= OTHER_POLICY; given++) {
        begin();
        only_up(0xe);
        CHECK_OK(put("one"));
        only_up(ALL);
        world_publish(ALL, true);
        learn_roster();
        if (given == OTHER_POLICY)
            plant_rival(1);
        else
            plant_plain(given == MARK ? "" : "x", given == MARK ? 0 : 1000);
        CHECK(reads("one"));
        only_up(0x7);
        CHECK(reads("one") || pl_guarded_read(&user, &cell, NULL) != PL_OK);
        only_up(ALL);
        CHECK_OK(fill(&(struct pl_filled){0}, &admin, PL_FOUND_NEVER));
        only_up(0x7);
        CHECK(reads("one") && put("two") == PL_OK);
        end();
    }
}

TEST(an_older_client_is_refused_and_never_sees_an_absence)
{
    begin();
    CHECK(put_plain(&agent, "x") == PL_OK && reads("plain") && !*cell.value.policy);
    CHECK(put("plain") == PL_OK && reads("plain") && *cell.value.policy);
    for (size_t i = 0; i < 4; i++) {
        while (i % 2 && vault_snapshot_step(i))
            continue;
        vault_restart(i);
    }
    CHECK_ERR(pl_register_read(&agent, &cell), RECORD_FEW);
    char listing[128];
    snprintf(listing, sizeof(listing), "{\"roster\":\"01%062d\"}", 0);
    struct pl_hsm_result *answer PL_CLEANUP(pl_result_cleanup) =
        deliver(0, &admin.by, PL_REGISTER_LIST, pl_span_str(listing));
    CHECK_ERR(answer->error, RECORD_GUARDED);
    CHECK_OK(put_plain(&admin, "key"));
    CHECK_ERR(put_as(&agent, writer_of('p'), "key", "taken"), RECORD_DENIED);
    end();
}

TEST(a_full_store_refuses_growth_and_a_sweep_frees_it)
{
    static char large[32768];
    memset(large, 'l', sizeof(large) - 1);
    begin();
    world.allowance = (struct pl_allowance){8, sizeof(large)};
    for (char name[] = "q"; *name <= 'x'; ++*name)
        CHECK_OK(put_as(&agent, writer_of('p'), name, *name == 'q' ? "" : "one"));
    CHECK_ERR(put_as(&agent, writer_of('p'), "y", "one"), SECRETS_FULL);
    CHECK_ERR(put(large), SECRETS_FULL);
    CHECK(reads("one") && put("two") == PL_OK && put_plain(&agent, "key") == PL_OK);
    only_up(0x7);
    CHECK_OK(put(""));
    CHECK(sweep_as('p') == PL_OK && records_at(0) == 7); /* only the promise for q */
    only_up(ALL);
    world_publish(ALL, true);
    learn_roster();
    CHECK(sweep_as('q') == PL_OK && records_at(0) == 7);
    CHECK(sweep_as('p') == PL_OK && records_at(0) == 6 && records_at(3) == 6 && reads(""));
    struct pl_guarded_room room;
    CHECK(pl_guarded_room(&room, &user) == PL_OK && room.records == 2 && room.answered == ALL);
    CHECK(put("three") == PL_OK && reads("three"));
    end();
}

TEST(a_sweep_returns_to_the_removals_that_the_vaults_have_kept)
{
    const struct pl_writer as = writer_of('p');
    for (int is_full = 0; is_full < 2; is_full++) {
        struct pl_sweep sweep = {0};
        begin();
        CHECK(put("one") == PL_OK && put("") == PL_OK);
        CHECK(pl_guarded_sweep(&sweep, &agent, &as) == PL_OK && records_at(0) == 1);
        world.now_s += PL_REMOVAL_KEPT_S;
        CHECK(pl_guarded_sweep(&sweep, &agent, &as) == PL_OK && records_at(0) == 1);
        if (is_full)
            world.allowance.records = 1;
        else
            sweep.revisit_ms = pl_clock_mono_ms();
        CHECK(pl_guarded_sweep(&sweep, &agent, &as) == PL_OK && records_at(0) == 0);
        CHECK(sweep.dropped == 1 && !sweep.revisit_ms);
        end();
    }
}

/* ---- An accept whose answers are lost, while another agent goes on --------------------------- */

static void (*interlude)(void);

static pl_err lose_answers(const struct pl_register *reg, struct pl_asked *x)
{
    if (x->op != PL_REGISTER_ACCEPT || !interlude)
        return agent.exchange(reg, x);
    x->heard = NULL;
    PL_TRY(agent.exchange(reg, x));
    interlude();
    interlude = NULL;
    return PL_OK;
}

static void write_once(void) { CHECK_OK(put("later")); }

static void write_often(void)
{
    for (int i = 0; i < PL_CHANGES_KEPT; i++)
        CHECK_OK(put(i % 2 ? "later" : "other"));
}

static void drop_and_write(void)
{
    world.now_s += PL_REMOVAL_KEPT_S;
    CHECK(sweep_as('p') == PL_OK && put("later") == PL_OK);
}

TEST(a_removal_never_removes_a_later_write)
{
    void (*const others[])(void) = {write_once, write_often, drop_and_write};
    for (size_t i = 0; i < 3; i++) {
        begin();
        struct pl_register unlucky = agent;
        unlucky.exchange = lose_answers;
        interlude = others[i];
        CHECK_OK(put("one"));
        const pl_err e = put_as(&unlucky, writer_of('p'), "x", "");
        CHECK(pl_err_code(e) == (i ? PL_E_RECORD_OUTCOME : PL_E_OK) && reads("later"));
        end();
    }
}

/* The vaults become these, and an administrator gives them the mark without any record. */
static void declare_complete(uint64_t vaults)
{
    struct pl_wr sets PL_CLEANUP(pl_wr_free) = {0};
    struct pl_value mark PL_CLEANUP(pl_value_free) = {0};
    struct pl_asked x PL_CLEANUP(pl_asked_free) = {.vaults = ALL};
    world_publish(vaults, true);
    learn_roster();
    CHECK_OK(pl_sets_join(&sets, &admin, (struct pl_span){0}, 0));
    CHECK_OK(pl_value_make(&mark, &(struct pl_value){.removed = true}, "", pl_wr_span(&sets),
                           (struct pl_ballot){world.serial, 1}));
    CHECK(pl_value_send(&x, &admin, &mark) == PL_OK && x.answer[0]->error == PL_OK);
}

TEST(vaults_that_are_only_declared_complete_hide_no_secret)
{
    world_begin(ALL << 3); /* the one that stays answers last */
    learn_roster();
    cell = (struct pl_cell){.name = "x"};
    CHECK_OK(fill(&(struct pl_filled){0}, &admin, PL_FOUND_NOW));
    CHECK_OK(put("kept"));
    declare_complete(ALL);
    CHECK(pl_err_code(pl_guarded_read(&user, &cell, NULL)) == PL_E_RECORD_LOST);
    CHECK(pl_err_code(put("first")) == PL_E_RECORD_LOST);
    CHECK_OK(put_as(&agent, writer_of('p'), "unused", "first"));
    admin.accept_loss = true;
    CHECK_OK(fill(&(struct pl_filled){0}, &admin, PL_FOUND_NEVER));
    CHECK(reads("kept"));
    end();

    world_begin(1 << 3);
    learn_roster();
    cell = (struct pl_cell){.name = "x"};
    CHECK_OK(fill(&(struct pl_filled){0}, &admin, PL_FOUND_NOW));
    CHECK_OK(put("kept"));
    declare_complete(ALL);
    CHECK(reads("kept"));
    end();
}

static pl_err open_label(struct pl_kv_label *out, const char *record, const char *name,
                         const char *path)
{
    struct pl_wr sealed PL_CLEANUP(pl_wr_free) = {0};
    uint8_t id[32];
    CHECK_OK(pl_kv_label_seal(&sealed, &agent, name, path));
    CHECK_OK(pl_guarded_id(id, &user, record));
    return pl_kv_label_open(out, &user, id, pl_wr_span(&sealed));
}

TEST(a_label_names_only_the_path_of_its_own_record)
{
    char db[PL_HSM_NAME_MAX + 1], other[sizeof(db)], part[sizeof(db)];
    char longest[PL_KV_PATH_MAX + 1] = "";
    struct pl_kv_label label;
    begin();
    memset(longest, 'x', PL_KV_PATH_MAX);
    CHECK_OK(pl_kv_entry_name(db, world.crypto, PL_LIT("secret/db")));
    CHECK_OK(pl_kv_entry_name(other, world.crypto, pl_span_str(longest)));
    pl_kv_part_name(part, other, (const uint8_t[PL_KV_ID_BYTES]){1}, 0);
    CHECK(open_label(&label, db, db, "secret/db") == PL_OK && strcmp(label.path, "secret/db") == 0);
    CHECK(open_label(&label, part, part, longest) == PL_OK && strcmp(label.path, longest) == 0);
    CHECK(pl_err_code(open_label(&label, db, db, "secret/harmless")) == PL_E_RECORD_ALTERED);
    CHECK(pl_err_code(open_label(&label, other, db, "secret/db")) == PL_E_RECORD_ALTERED);
    user.instance[0]++;
    CHECK(pl_err_code(open_label(&label, db, db, "secret/db")) == PL_E_RECORD_ALTERED);
    end();
}

TEST(a_prepare_confirms_the_roster_only_for_its_own_accept)
{
    begin();
    CHECK_OK(put(""));
    const struct vault *v = world.vault;
    struct pl_register_call call = {
        .op = PL_REGISTER_ACCEPT, .by = agent.by, .m = {.has_id = true, .round = PL_ROUND_FIRST}};
    CHECK_OK(pl_guarded_id(call.m.id, &agent, "x"));
    CHECK(pl_register_is_confirmed(v->state, &call, v->entries));
    CHECK(!pl_register_is_confirmed(v->state, &call, v->entries - 1));
    call.by = admin.by;
    CHECK(!pl_register_is_confirmed(v->state, &call, v->entries));
    call.by = agent.by;
    call.m.round++;
    CHECK(!pl_register_is_confirmed(v->state, &call, v->entries));
    end();
}

/* ---- The round that an accept reserves ------------------------------------------------------- */

/* Each entry that a vault logs before its answer costs a round trip to the witnesses. */
static unsigned trips;

static pl_err count_trips(const struct pl_register *reg, struct pl_asked *x)
{
    const uint64_t before = world.vault[1].entries;
    const pl_err e = user.exchange(reg, x);
    trips += world.vault[1].entries > before ? 2 : 1;
    return e;
}

static unsigned trips_to_put(struct pl_register *reg, const char *name, const char *text)
{
    trips = 0;
    reg->exchange = count_trips;
    return CHECK_OK(put_as(reg, writer_of('p'), name, text)) ? trips : 0;
}

TEST(the_prepare_of_the_last_writer_waits_for_no_witness)
{
    static _Atomic uint64_t hints[PL_ROUND_HINTS];
    begin();
    struct pl_register other = desk(CREATOR, 'o');
    agent.hints = other.hints = hints;
    agent.recent = pl_recent_new(1 << 20);
    CHECK(trips_to_put(&agent, "x", "one") == 4 && trips_to_put(&agent, "x", "two") == 3);
    pl_hint_remember(&agent, 0, 100); /* as after the drop of another record */
    CHECK(trips_to_put(&agent, "x", "three") == 3 && reads("three"));
    CHECK(trips_to_put(&other, "x", "four") == 4);
    CHECK(trips_to_put(&agent, "x", "five") == 5 && trips_to_put(&agent, "x", "six") == 3);
    CHECK(trips_to_put(&other, "x", "seven") == 4);
    CHECK_OK(pl_guarded_read(&agent, &cell, NULL));
    CHECK(trips_to_put(&agent, "x", "eight") == 4);
    for (size_t i = 0; i < 4; i++) {
        while (i % 2 && vault_snapshot_step(i))
            continue;
        vault_restart(i);
    }
    CHECK(trips_to_put(&agent, "x", "nine") == 5 && trips_to_put(&agent, "x", "ten") == 3);
    world_publish(ALL, true);
    struct pl_recent *recent = agent.recent;
    learn_roster();
    agent.recent = recent;
    CHECK(trips_to_put(&agent, "x", "eleven") == 4 && reads("eleven"));
    pl_recent_free(recent);
    end();
}

/* ---- Batches --------------------------------------------------------------------------------- */

enum { MANY = 100 };

static void put_many(const char *text)
{
    char name[16];
    for (int i = 0; i < MANY; i++) {
        snprintf(name, sizeof(name), "s%d", i);
        CHECK_OK(put_as(&agent, writer_of('p'), name, text));
    }
}

static void replace_vault(void)
{
    world_publish(0x17, true);
    learn_roster();
    world.requests = world.batches = world.verifications = 0;
}

/* Whether a further repair finds nothing to copy, and the new vault has so many records. */
static bool is_filled(uint64_t records)
{
    struct pl_filled again;
    return fill(&again, &admin, PL_FOUND_NEVER) == PL_OK && !again.copied &&
           records_at(4) == records;
}

TEST(a_repair_and_a_sweep_copy_many_records_with_few_requests_and_signatures)
{
    const struct pl_writer as = writer_of('p');
    for (int sweeps = 0; sweeps < 2; sweeps++) {
        struct pl_filled filled;
        struct pl_sweep sweep = {0};
        begin();
        put_many("one");
        replace_vault();
        if (sweeps)
            CHECK(pl_guarded_sweep(&sweep, &agent, &as) == PL_OK && sweep.copied == MANY);
        else
            CHECK(fill(&filled, &admin, PL_FOUND_NEVER) == PL_OK && filled.copied == MANY);
        /* Two batches are each prepared and accepted twice at four vaults. */
        CHECK(world.batches == 32 && world.verifications == 64 && world.requests < 64);
        CHECK(is_filled(MANY));
        end();
    }
}

TEST(batches_of_large_records_stay_within_the_size_of_a_request)
{
    static char text[PL_GUARDED_PAYLOAD_MAX];
    struct pl_filled filled;
    begin();
    memset(text, 'l', 6000);
    put_many(text);
    memset(text, 'l', sizeof(text) - 1);
    CHECK_OK(put(text));
    replace_vault();
    CHECK(fill(&filled, &admin, PL_FOUND_NEVER) == PL_OK && filled.copied == MANY + 1);
    CHECK(world.verifications == 2 * world.batches && world.batches <= 6 * 16);
    CHECK(is_filled(MANY + 1) && reads(text));
    end();
}

static bool before_accepts; /* otherwise the interlude comes before the prepares */

static pl_err overtake_batch(const struct pl_register *reg, struct pl_asked *x)
{
    if (x->batch && interlude && (x->op == PL_REGISTER_ACCEPT) == before_accepts) {
        interlude();
        interlude = NULL;
    }
    return user.exchange(reg, x);
}

static void lose_new_vault(void) { world.vault[4].down = true; }

TEST(single_requests_copy_what_a_batch_cannot)
{
    struct pl_filled filled;
    for (unsigned way = 0; way < 4; way++) {
        begin();
        CHECK(put("one") == PL_OK && put_as(&agent, writer_of('p'), "y", "one") == PL_OK);
        replace_vault();
        interlude = way < 2 ? write_once : lose_new_vault;
        before_accepts = way % 2;
        admin.exchange = overtake_batch;
        CHECK(fill(&filled, &admin, PL_FOUND_NEVER) == PL_OK && filled.copied == 2);
        CHECK(!interlude && world.batches > 0 && reads(way < 2 ? "later" : "one"));
        CHECK(is_filled(way == 2 ? 0 : 2));
        end();
    }
}

static size_t values_sent;

static void count_values(size_t vault, struct pl_api_record_page *page)
{
    (void)vault;
    values_sent += page->slots.n && page->slots.v->has_value;
}

static bool reads_with(const char *text, bool values)
{
    values_sent = 0;
    return reads(text) && (values_sent > 0) == values;
}

TEST(a_reader_gets_a_large_value_again_only_after_it_has_changed)
{
    char text[2048] = "";
    memset(text, 'a', sizeof(text) - 1);
    begin();
    user.recent = pl_recent_new(1 << 20);
    world.tamper = count_values;
    CHECK_OK(put(text));
    CHECK(reads_with(text, true) && reads_with(text, false));
    only_up(ALL & ~1U);
    text[0] = 'b';
    CHECK_OK(put(text));
    only_up(ALL & ~8U); /* the first vault still has the known value */
    CHECK(reads_with(text, true));
    only_up(ALL);
    CHECK_OK(pl_guarded_copy(&admin, &cell));
    CHECK(reads_with(text, true) && reads_with(text, false));
    CHECK_OK(put(""));
    CHECK(reads("") && cell.value.removed);
    pl_recent_free(user.recent);
    end();
}

TEST_MAIN()
