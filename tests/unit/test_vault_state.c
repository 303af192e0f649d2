/* What a vault remembers: spent statements, answers, policies, the order of its keys. */
#include "vault_world.h"
#include "daemons/vaultd/floor.h"
#include "vault/internal.h"
#include "vault/wait.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

static struct world w;

/* The clock goes far ahead, what ended is forgotten, the clock comes back. */
static void swing_clock(struct pl_vault *v)
{
    bool more = true;
    int64_t later = w.now_s + 100000;
    for (int i = 0; i < 2; i++, more = true) /* what raises the floor, then what it lets go */
        while (more)
            NEED(CHECK_OK(pl_vault_lapse(v, &w.log, (struct pl_interval){later, later}, &more)));
}

/* Spends a request that the owner signs now. */
static pl_err create_by_request(uint8_t fill)
{
    const struct pl_act act = world_create_act(&w, fill);
    const struct pl_peer other = world_peer(&w, &w.other, NULL);
    const char *request = world_statements(world_request(&w, &act, w.other_spki));
    return world_call(&w, &other, "POST", "/v1/keys", world_create_body(&w, fill, 40, request),
                      NULL);
}

TEST(a_spent_statement_stays_spent_when_the_clock_goes_back)
{
    world_open(&w);
    struct pl_act act = world_create_act(&w, 3);
    struct pl_peer other = world_peer(&w, &w.other, NULL);
    char request[PL_STATEMENT_BYTES + 16];
    snprintf(request, sizeof(request), "%s",
             world_statements(world_request(&w, &act, w.other_spki)));
    const char *body = world_create_body(&w, 3, 40, request);
    CHECK_OK(world_call(&w, &other, "POST", "/v1/keys", body, NULL));
    CHECK(w.vault->spent.n == 1);
    swing_clock(w.vault);
    CHECK(w.vault->spent.n == 0);
    CHECK(w.entry[w.entries - 1].kind == PL_ENTRY_LAPSE);
    CHECK_ERR(world_call(&w, &other, "POST", "/v1/keys", body, NULL), STATEMENT_EXPIRED);
    struct pl_vault *again = world_replay(&w), *loaded = NULL;
    CHECK_ERR(world_on(&w, again, &other, "POST", "/v1/keys", body, NULL), STATEMENT_EXPIRED);
    struct pl_span state = world_state(w.vault);
    CHECK_OK(pl_vault_new(&loaded, &w.self, (const uint8_t[16]){1}));
    CHECK_OK(pl_vault_load(loaded, w.c, state, true));
    CHECK(loaded->spent.n == 0);
    CHECK_ERR(world_on(&w, loaded, &other, "POST", "/v1/keys", body, NULL), STATEMENT_EXPIRED);
    size_t entries = w.entries;
    swing_clock(w.vault); /* nothing to forget: nothing is written */
    CHECK(w.entries == entries);
    pl_vault_free(again);
    pl_vault_free(loaded);
    free((void *)(uintptr_t)state.p);
    world_close(&w);
}

TEST(a_creation_takes_only_one_grant)
{
    static char both[2 * PL_STATEMENT_BYTES + 32];
    world_open(&w);
    struct pl_peer app = world_peer(&w, &w.app, &w.app_claims);
    const size_t end = (size_t)snprintf(both, sizeof(both), "%s", world_grant(&w, 3, 1)) - 1;
    snprintf(both + end, sizeof(both) - end, ",%s", world_grant(&w, 3, 2) + 1);
    const char *body = world_create_body(&w, 3, 40, both);
    CHECK_ERR(world_call(&w, &app, "POST", "/v1/keys", body, NULL), GRANT_TWO);
    world_close(&w);
}

TEST(a_used_grant_stays_used_when_the_clock_goes_back)
{
    world_open(&w);
    struct pl_peer app = world_peer(&w, &w.app, &w.app_claims);
    static char granted[64 * 1024];
    const char *body = world_create_body(&w, 3, 40, world_grant(&w, 3, 1));
    snprintf(granted, sizeof(granted), "%s", body);
    CHECK_OK(world_call(&w, &app, "POST", "/v1/keys", body, NULL));
    CHECK_ERR(world_call(&w, &app, "POST", "/v1/keys", body, NULL), GRANT_USED);
    swing_clock(w.vault);
    CHECK(w.vault->grants.n == 1); /* it raises no floor, so it has to be remembered */
    CHECK_ERR(world_call(&w, &app, "POST", "/v1/keys", body, NULL), GRANT_USED);
    const int64_t then_s = w.now_s;
    w.now_s += 50000;
    CHECK_OK(create_by_request(4));
    swing_clock(w.vault);
    w.now_s = then_s;
    CHECK(w.vault->grants.n == 0);
    CHECK_ERR(world_call(&w, &app, "POST", "/v1/keys", granted, NULL), STATEMENT_EXPIRED);
    world_close(&w);
}

TEST(a_corrected_clock_blocks_no_fresh_statement)
{
    world_open(&w);
    CHECK_OK(create_by_request(3));
    swing_clock(w.vault);
    CHECK(w.vault->spent.n == 0 && w.vault->keys == 0); /* the prepared key has lapsed too */
    CHECK_ERR(create_by_request(4), STATEMENT_EXPIRED); /* it expires with the forgotten one */
    CHECK(strstr(w.told.detail, "clock was ahead") != NULL);
    w.now_s += 2;
    CHECK_OK(create_by_request(4));
    struct pl_vault *again = world_replay(&w);
    CHECK(again->floor_s == w.vault->floor_s);
    pl_vault_free(again);
    world_close(&w);
}

TEST(a_vault_whose_clock_is_ahead_says_what_it_shows)
{
    world_open(&w);
    const struct pl_act act = world_create_act(&w, 3);
    const struct pl_peer other = world_peer(&w, &w.other, NULL);
    const char *request = world_statements(world_request(&w, &act, w.other_spki));
    const char *body = world_create_body(&w, 3, 40, request);
    char time[PL_TIME_LEN + 1];
    w.now_s += 7200;
    pl_time_format(time, w.now_s);
    CHECK_ERR(world_call(&w, &other, "POST", "/v1/keys", body, NULL), STATEMENT_EXPIRED);
    CHECK(strstr(w.told.detail, time) != NULL);
    world_close(&w);
}

TEST(keys_that_lapse_neither_raise_nor_lower_the_floor)
{
    world_open(&w);
    const struct pl_peer owner = world_peer(&w, &w.owner, NULL);
    for (uint8_t spent = 0; spent < 2; spent++) {
        if (spent)
            CHECK_OK(create_by_request(3));
        swing_clock(w.vault);
        const int64_t floor_s = w.vault->floor_s;
        CHECK_OK(
            world_call(&w, &owner, "POST", "/v1/keys", world_create_body(&w, 5, 40, NULL), NULL));
        swing_clock(w.vault);
        CHECK(w.vault->keys == 0 && w.vault->floor_s == (spent ? floor_s : 0));
    }
    world_close(&w);
}

TEST(a_request_is_remembered_for_a_day_also_after_a_clock_ran_ahead)
{
    for (int ahead = 0; ahead < 2; ahead++) {
        bool more = true;
        world_open(&w);
        struct pl_peer owner = world_peer(&w, &w.owner, NULL);
        char path[64];
        snprintf(path, sizeof(path), "%s", world_active(&w, 5, 40));
        CHECK_OK(world_call(&w, &owner, "POST", world_join(path, "/freeze"), NULL, "f0"));
        if (ahead)
            swing_clock(w.vault);
        CHECK_OK(world_call(&w, &owner, "POST", world_join(path, "/unfreeze"), NULL, "u1"));
        for (int i = 0; i < 2; i++, more = true) /* upkeep, every ten seconds, at the right time */
            while (more)
                NEED(CHECK_OK(pl_vault_lapse(w.vault, &w.log,
                                             (struct pl_interval){w.now_s, w.now_s}, &more)));
        CHECK_OK(world_call(&w, &owner, "POST", world_join(path, "/freeze"), NULL, "f1"));
        (void)!world_call(&w, &owner, "POST", world_join(path, "/unfreeze"), NULL, "u1");
        CHECK(w.vault->order.chunk[0]->at[0]->state == PL_STATE_FROZEN);
        world_close(&w);
    }
}

TEST(whoever_may_create_as_anyone_cannot_fill_the_vault)
{
    world_open(&w);
    struct pl_peer owner = world_peer(&w, &w.owner, NULL);
    w.vault->config->anyone = true;
    w.vault->config->anyone_keys = 2;
    w.vault->config->allowed = 0;
    for (uint8_t i = 0; i < 3; i++) {
        pl_err e = world_call(&w, &owner, "POST", "/v1/keys", world_create_body(&w, i, 40, NULL),
                              i ? NULL : "one");
        CHECK(pl_err_code(e) == (i < 2 ? PL_E_OK : PL_E_VAULT_FULL));
    }
    const char *first = world_create_body(&w, 0, 40, NULL);
    CHECK_OK(world_call(&w, &owner, "POST", "/v1/keys", first, "one")); /* told, not made */
    struct pl_vault *again = world_replay(&w);
    CHECK(again->by_anyone == 2);
    w.vault->config->allowed = 1; /* the owner is on the list again */
    CHECK_OK(world_call(&w, &owner, "POST", "/v1/keys", world_create_body(&w, 9, 40, NULL), NULL));
    CHECK(w.vault->by_anyone == 2);
    first = world_create_body(&w, 0, 40, NULL);
    CHECK_OK(world_call(&w, &owner, "POST", "/v1/keys", first, "one"));
    CHECK_OK(world_call(&w, &owner, "DELETE", world_path(&w, ""), NULL, NULL));
    CHECK(w.vault->by_anyone == 1);
    pl_vault_free(again);
    world_close(&w);
}

/* A policy of two owners, either of whom may agree: `owner` and `other`. */
static const char *with_a_second_owner(const char *body)
{
    static char text[160 * 1024];
    char he[65];
    const char *at = strstr(body, "\"principals\":{\"owner\":{");
    if (!CHECK(at != NULL))
        return body;
    pl_hex(he, PL_ARR(w.other_spki));
    snprintf(text, sizeof(text),
             "%.*s\"owner_quorum\":1,\"principals\":{\"owner\":{\"he\":{\"kind\":\"key\",\"spki_"
             "sha256\":\"%s\"},%s",
             (int)(at - body), body, he, at + strlen("\"principals\":{\"owner\":{"));
    return text;
}

TEST(an_owner_pays_for_the_keys_that_he_agreed_to)
{
    world_open(&w);
    struct pl_peer owner = world_peer(&w, &w.owner, NULL), other = world_peer(&w, &w.other, NULL);
    const char *both = with_a_second_owner(world_create_body(&w, 1, 40, NULL));
    w.vault->config->anyone = true;
    w.vault->config->keys_per_owner = 1;
    CHECK_OK(world_call(&w, &other, "POST", "/v1/keys", both, NULL));
    char path[64];
    snprintf(path, sizeof(path), "%s", world_path(&w, ""));
    CHECK_ERR(world_call(&w, &other, "POST", "/v1/keys", both, NULL), OWNER_KEYS);
    const char *own = world_create_body(&w, 2, 40, NULL);
    CHECK_OK(world_call(&w, &owner, "POST", "/v1/keys", own, NULL)); /* he has none so far */
    CHECK_ERR(world_call(&w, &owner, "POST", "/v1/keys", own, NULL), OWNER_KEYS);
    struct pl_vault *again = world_replay(&w);
    CHECK(again->owners.n == 2 && w.vault->owners.n == 2);
    CHECK_OK(world_call(&w, &other, "DELETE", path, NULL, NULL));
    CHECK(w.vault->owners.n == 1);
    both = with_a_second_owner(world_create_body(&w, 1, 40, NULL));
    CHECK_OK(world_call(&w, &other, "POST", "/v1/keys", both, NULL));
    pl_vault_free(again);
    world_close(&w);
}

TEST(keys_with_one_policy_hold_it_once)
{
    world_open(&w);
    const char *path = world_active(&w, 5, 40);
    world_active(&w, 5, 41);
    world_active(&w, 6, 40);
    CHECK(w.vault->policies.n == 2 && w.vault->records.n == 3);
    struct pl_vault *again = world_replay(&w), *loaded = NULL;
    struct pl_span state = world_state(w.vault);
    CHECK_OK(pl_vault_new(&loaded, &w.self, (const uint8_t[16]){1}));
    CHECK_OK(pl_vault_load(loaded, w.c, state, true));
    CHECK(again->policies.n == 2 && loaded->policies.n == 2);
    struct pl_peer owner = world_peer(&w, &w.owner, NULL);
    CHECK_OK(world_call(&w, &owner, "GET", world_join(path, "/policy"), NULL, NULL));
    pl_vault_free(again);
    pl_vault_free(loaded);
    free((void *)(uintptr_t)state.p);
    world_close(&w);
}

/* The same body, but nobody may do `op` from a time 5,000 seconds ahead on. */
static const char *with_a_deadline(const char *body, const char *op)
{
    static char text[160 * 1024];
    char until[PL_TIME_LEN + 1];
    const char *at = strstr(body, "\"operations\":[");
    if (!CHECK(at != NULL))
        return body;
    at += strlen("\"operations\":[");
    pl_time_format(until, w.now_s + 5000);
    snprintf(text, sizeof(text),
             "%.*s{\"id\":\"late\",\"deny\":[\"%s\"],\"to\":[\"*\"],\"when\":{\"time\":{"
             "\"from\":\"%s\"}}},%s",
             (int)(at - body), body, op, until, at);
    return text;
}

/* A creation is. Who was told of another change is told again, while that is the last one. */
TEST(a_repeated_request_is_decided_again)
{
    world_open(&w);
    struct pl_peer owner = world_peer(&w, &w.owner, NULL);
    static const char *const ops[][3] = {
        {"create", "POST", NULL}, {"activate", "POST", "/activate"}, {"delete", "DELETE", ""}};
    for (size_t i = 0; i < 3; i++) {
        const char *body = with_a_deadline(world_create_body(&w, (uint8_t)i, 40, NULL), ops[i][0]);
        CHECK_OK(world_call(&w, &owner, "POST", "/v1/keys", body, i ? NULL : "made"));
        const char *path = ops[i][2] ? world_path(&w, "") : "/v1/keys";
        if (i == 2)
            CHECK_OK(world_call(&w, &owner, "POST", world_join(path, "/activate"), NULL, NULL));
        const char *again = ops[i][2] ? NULL : body,
                   *at = world_join(path, ops[i][2] ? ops[i][2] : "");
        for (int n = 0; n < 2; n++)
            CHECK_OK(world_call(&w, &owner, ops[i][1], at, again, "made"));
        size_t entries = w.entries;
        w.now_s += 10000;
        pl_err e = world_call(&w, &owner, ops[i][1], at, again, "made");
        CHECK(i ? e == PL_OK : e != PL_OK && w.body.n == 0);
        CHECK(w.entries <= entries + 1); /* at most the refusal */
        w.now_s -= 10000;
        CHECK_OK(world_call(&w, &owner, ops[i][1], at, again, "made"));
    }
    world_close(&w);
}

TEST(lists_show_what_the_caller_may_list_page_by_page)
{
    world_open(&w);
    struct pl_peer owner = world_peer(&w, &w.owner, NULL), other = world_peer(&w, &w.other, NULL);
    for (int i = 0; i < 300; i++)
        world_active(&w, (uint8_t)i, 33);
    CHECK_OK(world_call(&w, &owner, "GET", "/v1/keys", NULL, NULL));
    const char *next = memmem(w.body.p, w.body.n, "\"next\":", 7);
    NEED(CHECK(next != NULL));
    char path[64];
    snprintf(path, sizeof(path), "/v1/keys?page=%llu", strtoull(next + 7, NULL, 10));
    CHECK_OK(world_call(&w, &owner, "GET", path, NULL, NULL));
    CHECK(memmem(w.body.p, w.body.n, "\"next\":", 7) == NULL);
    CHECK_OK(world_call(&w, &other, "GET", "/v1/keys", NULL, NULL));
    CHECK(memmem(w.body.p, w.body.n, "handle", 6) == NULL);
    world_close(&w);
}

/* Everything that a table of `a` holds, `b` holds too, and no more. */
static void same_table(const struct pl_map *a, const struct pl_map *b)
{
    const uint8_t *key;
    void *value;
    CHECK(a->n == b->n && a->slot_bytes == b->slot_bytes);
    for (size_t part = 0; part < PL_MAP_PARTS; part++)
        for (size_t at = 0; pl_map_next(a, part, &at, &key, &value);) {
            const void *other = pl_map_get(b, key);
            size_t n = a->slot_bytes - 8 - PL_MAP_KEY_BYTES;
            CHECK(other && memcmp(value, other, n) == 0);
        }
}

static void same_state(const struct pl_vault *a, const struct pl_vault *b)
{
    static struct record *x[1024], *y[1024];
    size_t n = pl_order_from(&a->order, x, 1024, 0);
    CHECK(n == pl_order_from(&b->order, y, 1024, 0) && n == a->records.n && n == b->records.n);
    CHECK(a->keys == b->keys && a->prepared == b->prepared && a->deleted == b->deleted);
    CHECK(a->boots == b->boots && a->floor_s == b->floor_s);
    for (size_t i = 0; i < n; i++) {
        CHECK(x[i]->born == y[i]->born && x[i]->last == y[i]->last && x[i]->state == y[i]->state);
        CHECK(x[i]->version == y[i]->version && x[i]->ends_s == y[i]->ends_s);
        CHECK(memcmp(x[i]->handle, y[i]->handle, sizeof(x[i]->handle)) == 0);
        CHECK_BYTES(pl_span(x[i]->sealed, x[i]->sealed_n), pl_span(y[i]->sealed, y[i]->sealed_n));
    }
    same_table(&a->spent, &b->spent);
    same_table(&a->grants, &b->grants);
    same_table(&a->idem, &b->idem);
    same_table(&a->callers, &b->callers);
    same_table(&a->owners, &b->owners);
    same_table(&a->pages, &b->pages);
}

/* What stands in a page is no matter here: `size` in words. */
static pl_err cosign(uint8_t log, uint64_t size, struct pl_span before, uint64_t *out_wait)
{
    const uint8_t id[32] = {log};
    char text[64];
    snprintf(text, sizeof(text), "%llu leaves, by and by\n", (unsigned long long)size);
    return pl_vault_cosign(w.vault, &w.log, id, before, pl_span_str(text), out_wait);
}

static struct pl_span page_of(const struct pl_vault *v, uint8_t log, uint64_t *out_wait)
{
    static uint8_t mem[PL_WITNESS_PAGE_MAX];
    const uint8_t id[32] = {log};
    struct pl_wr out = pl_wr_fixed(mem, sizeof(mem));
    pl_vault_page(v, id, &out, out_wait);
    return pl_wr_span(&out);
}

TEST(what_a_vault_cosigned_is_part_of_its_log)
{
    const struct pl_span none = {0};
    uint64_t wait = 0, told = 0;
    world_open(&w);
    CHECK(page_of(w.vault, 1, &told).n == 0 && told == 0);
    CHECK_OK(cosign(1, 7, none, &wait));
    CHECK(wait == w.entries && w.entry[w.entries - 1].kind == PL_ENTRY_COSIGNED);
    CHECK_ERR(cosign(1, 8, none, &wait), WITNESS_SIZE); /* judged from what is over */
    CHECK(w.entries == wait);
    CHECK_OK(cosign(1, 813, page_of(w.vault, 1, &told), &wait));
    CHECK_OK(cosign(2, 5, none, &wait));
    struct pl_vault *again = world_replay(&w), *loaded = NULL;
    struct pl_span state = world_state(again);
    CHECK_OK(pl_vault_new(&loaded, &w.self, (const uint8_t[16]){1}));
    CHECK_OK(pl_vault_load(loaded, w.c, state, true));
    const struct pl_vault *const all[] = {w.vault, again, loaded};
    for (size_t i = 0; i < sizeof(all) / sizeof(*all); i++)
        CHECK(pl_span_is(page_of(all[i], 1, &told), "813 leaves, by and by\n") &&
              told == w.entries - 1);
    w.room = PL_FAIL(LOG_LOCKED);
    CHECK_ERR(cosign(2, 6, page_of(w.vault, 2, &told), &wait), LOG_LOCKED);
    CHECK(pl_span_is(page_of(w.vault, 2, &told), "5 leaves, by and by\n"));
    pl_vault_free(again);
    pl_vault_free(loaded);
    free((void *)(uintptr_t)state.p);
    world_close(&w);
}

enum { MADE = 48 };

/* Something happens: keys come, become active, are deleted, dropped, lapse. */
static void something(char made[static MADE][64], uint64_t step)
{
    struct pl_peer owner = world_peer(&w, &w.owner, NULL);
    struct pl_peer app = world_peer(&w, &w.app, &w.app_claims);
    uint8_t r[4];
    char idem[24];
    bool more;
    uint64_t wait;
    test_fill(r, sizeof(r), step * 77);
    if (r[2] % 8 == 0)
        CHECK_OK(cosign(r[0] % 8, step, page_of(w.vault, r[0] % 8, &wait), &wait));
    snprintf(idem, sizeof(idem), "%u", r[3]);
    char *at = made[r[0] % MADE];
    bool granted = r[1] % 4 == 0;
    const char *body = world_create_body(&w, 3, 40, granted ? world_grant(&w, 3, 900) : NULL);
    if (*at == 0 &&
        world_call(&w, granted ? &app : &owner, "POST", "/v1/keys", body, idem) == PL_OK)
        snprintf(at, 64, "%s", world_path(&w, ""));
    else if (*at && r[2] % 3)
        (void)!world_call(&w, &owner, "POST", world_join(at, "/activate"), NULL, idem);
    else if (*at && world_call(&w, &owner, "DELETE", at, NULL, NULL) == PL_OK)
        *at = 0;
    w.now_s += r[2];
    if (r[3] % 16 == 0)
        CHECK_OK(pl_vault_lapse(w.vault, &w.log, (struct pl_interval){w.now_s, w.now_s}, &more));
}

/* What ended is forgotten part by part, and no entry says how far that got. */
static void forget_what_ended(struct pl_vault *v)
{
    bool more;
    for (size_t i = 0; i < 2 * PL_MAP_PARTS / SWEEP_PARTS; i++)
        CHECK_OK(pl_vault_lapse(v, &w.log, (struct pl_interval){w.now_s, w.now_s}, &more));
}

TEST(a_snapshot_read_while_the_state_changes_is_the_state_after_replay)
{
    static char made[MADE][64];
    static uint8_t bytes[1 << 20];
    for (uint64_t round = 0; round < 3; round++) {
        struct pl_frozen *f = NULL;
        struct pl_vault *loaded = NULL;
        size_t n = 0, got = 0;
        world_open(&w);
        memset(made, 0, sizeof(made));
        for (uint64_t i = 0; i < 150; i++)
            something(made, round * 10000 + i);
        size_t from = w.entries;
        CHECK_OK(pl_vault_freeze(w.vault, &f));
        for (uint64_t i = 0; pl_frozen_step(f, w.vault); i++) {
            if (i < 3 || i % 64 == 0) /* all records are in three steps, tables in many */
                for (uint64_t k = 0; k < 20; k++)
                    something(made, round * 10000 + 1000 + i * 20 + k);
            do {
                CHECK_OK(pl_frozen_read(f, bytes + n, 977, &got));
                n += got;
            } while (got == 977 && n + 977 < sizeof(bytes));
        }
        CHECK(pl_frozen_until(f) > from && pl_frozen_until(f) <= w.entries);
        pl_frozen_free(f);
        CHECK_OK(pl_vault_new(&loaded, &w.self, (const uint8_t[16]){1}));
        CHECK_OK(pl_vault_load(loaded, w.c, pl_span(bytes, n), true));
        CHECK_ERR(pl_vault_boot(loaded, &w.log, &(struct pl_boot){.now = {1, 2}}), STORE_LOG_SHORT);
        struct pl_config *next =
            world_config(&w, w.vault->config, &(struct world_config){&w.owner, "pleiad", ""});
        CHECK_ERR(pl_vault_adopt(loaded, w.c, &w.log, next, PL_TIME_UNKNOWN), STORE_LOG_SHORT);
        pl_config_put(next);
        forget_what_ended(w.vault);
        for (size_t i = from; i < w.entries; i++) {
            struct pl_entry e = {.index = i, .kind = w.entry[i].kind, .body = w.entry[i].body};
            if (!CHECK_OK(pl_vault_replay(loaded, w.c, &e)))
                break;
        }
        forget_what_ended(loaded);
        same_state(w.vault, loaded);
        pl_vault_free(loaded);
        world_close(&w);
    }
}

TEST(a_blank_entry_changes_nothing)
{
    world_open(&w);
    uint8_t until[PL_BLANK_BODY_BYTES];
    pl_blank_write(until, w.entries + 9);
    struct pl_entry blank = {w.entries, PL_ENTRY_BLANK, PL_ARR(until)};
    struct pl_span before = world_state(w.vault);
    CHECK_OK(pl_vault_replay(w.vault, w.c, &blank));
    blank.body = w.entry[0].body; /* a boot entry's: it may not pass as nothing */
    CHECK_ERR(pl_vault_replay(w.vault, w.c, &blank), ENTRY_BODY);
    struct pl_span after = world_state(w.vault);
    CHECK_BYTES(after, before);
    free((void *)(uintptr_t)before.p);
    free((void *)(uintptr_t)after.p);
    world_close(&w);
}

TEST(pages_of_a_list_neither_skip_nor_repeat_while_keys_come_and_go)
{
    world_open(&w);
    struct pl_peer owner = world_peer(&w, &w.owner, NULL);
    struct record *stays[2 * PL_LIST_PAGE];
    static char gone[400][64];
    unsigned long long next = 0;
    size_t kept = 0, found = 0;
    for (size_t i = 0; i < 800; i++) {
        const char *path = world_active(&w, 1, 33);
        if (i % 2)
            snprintf(gone[i / 2], sizeof(gone[0]), "%s", path);
    }
    for (size_t i = 0; i < 400; i += 3) /* holes before the first page too */
        CHECK_OK(world_call(&w, &owner, "DELETE", gone[i], NULL, NULL));
    struct record *all[1024];
    size_t n = pl_order_from(&w.vault->order, all, 1024, 0);
    for (size_t i = 0; i < n; i++)
        if (all[i]->state == PL_STATE_ACTIVE && i % 2 == 0 && kept < 2 * PL_LIST_PAGE)
            stays[kept++] = all[i];
    size_t pages = 0;
    do {
        char path[64];
        snprintf(path, sizeof(path), "/v1/keys?page=%llu", next);
        CHECK_OK(world_call(&w, &owner, "GET", path, NULL, NULL));
        for (size_t i = 0; i < kept; i++) {
            char handle[32];
            pl_b64u(handle, PL_ARR(stays[i]->handle));
            bool here = memmem(w.body.p, w.body.n, handle, strlen(handle)) != NULL;
            CHECK(!here || i == found); /* in order, once */
            found += here;
        }
        const char *at = memmem(w.body.p, w.body.n, "\"next\":", 7);
        next = at ? strtoull(at + 7, NULL, 10) : 0;
        bool more = true;
        for (size_t i = pages; i < 400; i += 5) /* some are deleted, and a week later gone */
            (void)!world_call(&w, &owner, "DELETE", gone[i], NULL, NULL);
        int64_t later = w.now_s + PL_TOMBSTONE_S + 1000;
        while (more)
            NEED(CHECK_OK(
                pl_vault_lapse(w.vault, &w.log, (struct pl_interval){later, later}, &more)));
        world_active(&w, 1, 33);
        pages++;
    } while (next && pages < 20);
    CHECK(pages > 2 && kept > 300 && found == kept);
    world_close(&w);
}

/* By a timer that the host cannot slow, where the hardware has one. */
TEST(nothing_is_shown_ahead_of_witnesses_for_longer_than_a_minute)
{
    static struct pl_looks looks;
    struct pl_turn *t = NULL;
    struct pl_known k = {.durable = 10, .cosigned = 5, .alone_ms = PL_UNWITNESSED_MS};
    struct pl_wait on;
    CHECK_OK(pl_turn_new(&t));
    for (int late = 0; late < 2; late++, k.alone_ms++) {
        CHECK_OK(pl_wait_begin(&on, PL_OP_DESCRIBE, false));
        on.size = 8;
        CHECK_OK(pl_wait_show(&on, &looks, t, &k));
        CHECK(on.witnessed == late);
    }
    k.away = true;
    CHECK_OK(pl_wait_begin(&on, PL_OP_DESCRIBE, true));
    on.size = 9;
    CHECK_ERR(pl_wait_show(&on, &looks, t, &k), WITNESSES_AWAY);
    pl_turn_free(t);
}

/* So whoever asks for it pays. */
TEST(what_is_told_again_made_nothing)
{
    world_open(&w);
    struct pl_peer owner = world_peer(&w, &w.owner, NULL);
    for (int again = 0; again < 2; again++) {
        CHECK_OK(world_call(&w, &owner, "POST", "/v1/keys", world_create_body(&w, 5, 40, NULL),
                            "the same"));
        CHECK(pl_turn_made(w.turn) == !again);
    }
    CHECK_OK(world_call(&w, &owner, "GET", "/v1/keys", NULL, NULL));
    CHECK(!pl_turn_made(w.turn));
    world_close(&w);
}

/* Else a host that puts an older disk back makes it good once more. */
TEST(a_look_by_a_statement_that_is_good_once_waits_for_witnesses)
{
    static struct pl_looks looks;
    static const enum pl_op op[] = {PL_OP_DESCRIBE, PL_OP_AUDIT};
    const struct pl_known k = {.durable = 10, .cosigned = 5};
    struct pl_turn *t = NULL;
    struct pl_wait on;
    CHECK_OK(pl_turn_new(&t));
    for (size_t i = 0; i < 4; i++) {
        CHECK_OK(pl_wait_begin(&on, op[i / 2], false));
        on.size = 8;
        t->call.op = op[i / 2];
        t->change.spends = i % 2;
        CHECK_OK(pl_wait_show(&on, &looks, t, &k));
        CHECK(on.witnessed == (i % 2));
        t->principal = true;
        CHECK(pl_wait_in_vain(t, true) == (i % 2) && !pl_wait_in_vain(t, false));
        t->principal = false; /* strangers learn nothing by it */
        CHECK(!pl_wait_in_vain(t, true));
    }
    pl_turn_free(t);
}

TEST(an_activation_told_again_waits_for_what_made_the_key_active)
{
    world_open(&w);
    struct pl_peer owner = world_peer(&w, &w.owner, NULL);
    CHECK_OK(world_call(&w, &owner, "POST", "/v1/keys", world_create_body(&w, 5, 40, NULL), NULL));
    const char *path = world_path(&w, "");
    CHECK_OK(world_call(&w, &owner, "POST", world_join(path, "/activate"), NULL, NULL));
    CHECK_OK(world_call(&w, &owner, "POST", world_join(path, "/freeze"), NULL, NULL));
    CHECK_OK(world_call(&w, &owner, "POST", world_join(path, "/unfreeze"), NULL, NULL));
    const uint64_t thawed = w.waited;
    CHECK_OK(world_call(&w, &owner, "POST", world_join(path, "/activate"), NULL, NULL));
    CHECK(thawed > 0 && w.waited == thawed);
    world_close(&w);
}

TEST(a_floor_is_reported_only_while_it_is_ahead_of_the_clock)
{
    CHECK(reported_floor_s(1001, 1000) == 1001);
    CHECK(reported_floor_s(1000, 1000) == 0 && reported_floor_s(999, 1000) == 0);
    CHECK(reported_floor_s(INT64_MIN, 1000) == 0 && reported_floor_s(1000, 0) == 0);
}

TEST_MAIN()
