/* Quotas of a key: nothing but time gives back what was used. */
#include "vault_world.h"
#include "api/api.h"
#include "table.h"
#include "vault/internal.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

static struct world w;
static struct pl_peer owner, app;
static char path[64];

/* Behind the rules of world_policy. */
#define QUOTAS(list) "],\"quotas\":[" list
#define QUOTA(id, ops, max, per, by)                                                               \
    "{\"id\":\"" id "\",\"ops\":[" ops "],\"max\":" max ",\"per\":\"" per "\",\"by\":\"" by "\"}"
/* Everybody who is the app is this, too. */
#define ALSO             "{\"kind\":\"tee\",\"profiles\":[\"v1\"]}"
#define EXPORTS(id, max) QUOTA(id, "\"export\"", max, "1h", "key")

static const char *others; /* principals */

static void open_with(const char *rules)
{
    world_open(&w);
    w.rules = rules;
    w.principals = others;
    owner = world_peer(&w, &w.owner, NULL);
    app = world_peer(&w, &w.app, &w.app_claims);
    snprintf(path, sizeof(path), "%s", world_active(&w, 5, 40));
}

static pl_err export(struct pl_vault *v)
{
    return world_on(&w, v, &app, "POST", world_join(path, "/export"), NULL, NULL);
}

/* Another policy for the key: what differs are the rules and what stands behind them. */
static void change_to(const char *rules, const char *version)
{
    char body[8192];
    w.rules = rules;
    w.if_match = version;
    snprintf(body, sizeof(body), "{\"policy\":%s}", world_policy(&w, 5));
    CHECK_OK(world_call(&w, &owner, "PUT", world_join(path, "/policy"), body, NULL));
    w.if_match = NULL;
}

TEST(a_key_does_what_its_quota_allows_and_no_more_until_it_opens)
{
    char opens[PL_TIME_LEN + 1], says[96];
    open_with(QUOTAS(EXPORTS("nightly", "2")));
    int64_t begun = w.now_s;
    CHECK_OK(export(w.vault));
    w.now_s += 1000;
    CHECK_OK(export(w.vault));
    CHECK_ERR(export(w.vault), DENIED);
    /* 1 hour from the latest that the first use may have been; the clock may be 5 minutes off */
    pl_time_format(opens, begun + 300 + 3600 + 600);
    snprintf(says, sizeof(says), "the quota \"nightly\" is used up until %s", opens);
    CHECK(strcmp(w.detail, says) == 0);
    w.now_s = begun + 4199;
    CHECK_ERR(export(w.vault), DENIED);
    w.now_s = begun + 4200;
    CHECK_OK(export(w.vault)); /* refusals used nothing up */
    CHECK_OK(export(w.vault));
    CHECK_ERR(export(w.vault), DENIED);
    w.now_s = begun; /* a clock that goes back brings no old window again */
    CHECK_ERR(export(w.vault), DENIED);
    CHECK_OK(world_call(&w, &owner, "GET", path, NULL, NULL)); /* not counted */
    world_close(&w);
}

/* Each use would hold up all others, and be a long entry of the log. */
TEST(who_is_counted_in_too_many_ways_is_told_so)
{
    char rules[2048] = "],\"quotas\":[";
    CHECK((int)PL_LIMIT_COUNTED == (int)COUNTED_MAX);
    others = ",\"managers\":{\"a\":" ALSO ",\"b\":" ALSO ",\"c\":" ALSO ",\"d\":" ALSO "}";
    for (int i = 0; i < 14; i++) {
        open_with(rules);
        if (i == 13)
            CHECK_ERR(export(w.vault), QUOTA_NAMES);
        else
            CHECK_OK(export(w.vault));
        world_close(&w);
        snprintf(rules + strlen(rules), 128,
                 "%s" QUOTA("q%d", "\"export\"", "9", "%dh", "principal"), i ? "," : "", i, i + 1);
    }
    others = NULL;
}

TEST(a_clock_that_goes_back_gives_nothing_twice)
{
    open_with(QUOTAS(EXPORTS("q", "1") "," QUOTA("look", "\"describe\"", "9", "1h", "key")));
    int64_t begun = w.now_s;
    CHECK_OK(export(w.vault));
    w.now_s = begun + 5000;
    CHECK_OK(world_call(&w, &owner, "GET", path, NULL, NULL)); /* the first window is forgotten */
    w.now_s = begun;
    CHECK_OK(export(w.vault)); /* counts as of the time that had come for certain */
    w.now_s = begun + 5000;
    CHECK_ERR(export(w.vault), DENIED);
    world_close(&w);
}

TEST(a_clock_that_was_ahead_once_does_not_shut_a_quota_for_a_year)
{
    open_with(QUOTAS(EXPORTS("boots", "3")));
    w.now_s += 31536000;
    CHECK_OK(export(w.vault));
    w.now_s -= 31536000;
    for (int i = 0; i < 2; i++)
        CHECK_OK(export(w.vault));
    for (int day = 0; day < 300; day += 60) {
        w.now_s += 60 * 86400;
        CHECK_OK(export(w.vault));
    }
    world_close(&w);
}

TEST(neither_a_restart_nor_an_old_snapshot_refills_a_quota)
{
    open_with(QUOTAS(EXPORTS("q", "3")));
    struct pl_vault *loaded = NULL;
    CHECK_OK(export(w.vault));
    struct pl_span old = world_state(w.vault);
    size_t from = w.entries;
    CHECK_OK(export(w.vault));
    CHECK_OK(pl_vault_new(&loaded, &w.self, (const uint8_t[16]){1}));
    CHECK_OK(pl_vault_load(loaded, w.c, old, true));
    for (size_t i = from; i < w.entries; i++) {
        struct pl_entry e = {.index = i, .kind = w.entry[i].kind, .body = w.entry[i].body};
        CHECK_OK(pl_vault_replay(loaded, w.c, &e));
        CHECK_OK(pl_vault_replay(loaded, w.c, &e)); /* as after a snapshot that was taken later */
    }
    struct pl_vault *all[3] = {world_replay(&w), loaded, w.vault};
    for (size_t i = 0; i < 3; i++) {
        CHECK_OK(export(all[i]));
        CHECK_ERR(export(all[i]), DENIED);
        if (all[i] != w.vault)
            pl_vault_free(all[i]);
    }
    free((void *)(uintptr_t)old.p);
    world_close(&w);
}

static struct pl_env env_of(void)
{
    struct pl_env env = {.crypto = w.c,
                         .keys = &w.keys,
                         .self = &w.self,
                         .secrets = &w.secrets,
                         .now = {w.now_s - 300, w.now_s + 300}};
    return env;
}

/* An export as far as its decision. */
static struct pl_turn *prepared(void)
{
    struct pl_env env = env_of();
    struct pl_call call = {0};
    struct pl_turn *t = NULL;
    CHECK_OK(pl_turn_new(&t));
    CHECK_OK(pl_call_route(&call, PL_LIT("POST"), pl_span_str(world_join(path, "/export"))));
    pl_turn_begin(w.vault, t, &call, &app);
    CHECK_OK(pl_turn_prepare(t, &env));
    return t;
}

TEST(of_two_at_once_one_gets_the_last_unit)
{
    uint64_t wait;
    open_with(QUOTAS(EXPORTS("q", "1")));
    struct pl_turn *one = prepared(), *two = prepared();
    CHECK_OK(pl_turn_commit(w.vault, one, &w.log, &wait));
    CHECK_ERR(pl_turn_commit(w.vault, two, &w.log, &wait), DENIED);
    two->answered = true; /* what was done already is told again */
    pl_ask_quotas(w.vault, two);
    CHECK(two->facts.room_is[0] == UINT64_MAX);
    pl_turn_end(w.vault, one), pl_turn_end(w.vault, two);
    pl_turn_free(one), pl_turn_free(two);
    world_close(&w);
}

TEST(a_use_that_failed_stays_charged)
{
    uint64_t wait;
    int status;
    open_with(QUOTAS(EXPORTS("q", "1")));
    struct pl_turn *t = prepared();
    struct pl_env env = env_of();
    struct pl_arena none = pl_arena(w.secrets.base, 0);
    env.secrets = &none;
    CHECK_OK(pl_turn_commit(w.vault, t, &w.log, &wait));
    pl_err e = pl_turn_finish(t, &env, &w.body, &status);
    CHECK(e != PL_OK);
    CHECK_OK(pl_turn_failed(t, &w.log, e, &wait));
    CHECK(w.entry[w.entries - 1].kind == PL_ENTRY_FAILED && wait == w.entries);
    pl_turn_end(w.vault, t);
    pl_turn_free(t);
    struct pl_vault *again = world_replay(&w);
    CHECK_ERR(export(w.vault), DENIED);
    CHECK_ERR(export(again), DENIED);
    pl_vault_free(again);
    world_close(&w);
}

TEST(another_policy_does_not_refill_what_counts_the_same)
{
    open_with(QUOTAS(EXPORTS("q", "3")));
    CHECK_OK(export(w.vault));
    CHECK_OK(export(w.vault));
    change_to(QUOTAS(EXPORTS("q", "2")), "1"); /* lower */
    CHECK_ERR(export(w.vault), DENIED);
    change_to(QUOTAS(EXPORTS("p", "2")), "2"); /* another name */
    CHECK_ERR(export(w.vault), DENIED);
    change_to(NULL, "3"); /* none: nothing is counted, nothing forgotten */
    CHECK_OK(export(w.vault));
    change_to(QUOTAS(EXPORTS("q", "3")), "4"); /* two are used */
    CHECK_OK(export(w.vault));
    CHECK_ERR(export(w.vault), DENIED);
    /* two that count the same are one window, charged once */
    change_to(QUOTAS(EXPORTS("a", "5") "," EXPORTS("b", "6")), "5");
    CHECK_OK(export(w.vault));
    CHECK_OK(export(w.vault));
    CHECK_ERR(export(w.vault), DENIED);
    change_to(QUOTAS(QUOTA("q", "\"export\"", "1", "2h", "key")), "6"); /* this is another */
    CHECK_OK(export(w.vault));
    CHECK_ERR(export(w.vault), DENIED);
    world_close(&w);
}

/* Each of these differs from the first in one thing that identifies a window. */
static const struct counting {
    const char *ops, *per, *by;
} countings[] = {{"\"export\"", "1h", "key"},
                 {"\"describe\",\"export\"", "1h", "key"},
                 {"\"export\"", "2h", "key"},
                 {"\"export\"", "1h", "principal"}};

static const char *two_quotas(const struct counting *a, int a_max, const struct counting *b,
                              int b_max)
{
    static char rules[512];
    snprintf(rules, sizeof(rules),
             QUOTAS(QUOTA("a", "%s", "%d", "%s", "%s") "," QUOTA("b", "%s", "%d", "%s", "%s")),
             a->ops, a_max, a->per, a->by, b->ops, b_max, b->per, b->by);
    return rules;
}

static void use_up(int exports)
{
    for (int i = 0; i < exports; i++)
        CHECK_NAMED_CODE(w.rules, export(w.vault), PL_E_OK);
    CHECK_NAMED_CODE(w.rules, export(w.vault), PL_E_DENIED);
}

TEST(each_of_two_quotas_is_charged_once)
{
    for (EACH_ROW(a, countings))
        for (EACH_ROW(b, countings)) {
            open_with(two_quotas(a, 9, b, 2));
            use_up(2);
            change_to(two_quotas(a, 4, b, 9), "1");
            use_up(2);
            world_close(&w);
        }
}

TEST(a_count_carries_over_only_to_a_quota_that_counts_the_same)
{
    for (EACH_ROW(a, countings))
        for (EACH_ROW(b, countings)) {
            open_with(two_quotas(a, 1, a, 9));
            use_up(1);
            change_to(two_quotas(b, 2, b, 9), "1");
            use_up(a == b ? 1 : 2);
            change_to(two_quotas(a, 3, a, 9), "2");
            use_up(a == b ? 1 : 2);
            world_close(&w);
        }
}

static struct pl_span encode_uses(struct pl_wr *out, int64_t seen_s, const struct window *at,
                                  uint32_t n)
{
    struct uses *u = calloc(1, sizeof(*u) + n * sizeof(*at));
    PL_ASSERT(u);
    u->seen_s = seen_s;
    u->n = n;
    memcpy(u->at, at, n * sizeof(*at));
    const size_t start = out->n;
    pl_code_uses(&(struct coder){.w = out}, (void *)&u);
    free(u);
    return pl_span(out->p + start, out->n - start);
}

static bool merges_to(struct pl_span a, struct pl_span b, struct pl_span expected)
{
    struct pl_wr out PL_CLEANUP(pl_wr_free) = pl_wr_heap(1024);
    return pl_uses_merge(&out, a, b) == PL_OK && pl_span_eq(pl_wr_span(&out), expected);
}

TEST(merged_counts_keep_every_window_with_the_higher_count_and_the_later_end)
{
    static const struct window
        first[] = {{{1}, 50, 1, false}, {{2}, 60, 7, true}, {{3}, 90, 4, true}},
        second[] = {{{2}, 70, 3, false}, {{3}, 90, 5, true}, {{3, 1}, 80, 2, false}},
        both[] = {
            {{1}, 50, 1, false}, {{2}, 70, 7, false}, {{3}, 90, 5, true}, {{3, 1}, 80, 2, false}};
    uint8_t room[1024];
    struct pl_wr out = pl_wr_fixed(room, sizeof(room));
    const struct pl_span a = encode_uses(&out, 10, first, 3), b = encode_uses(&out, 20, second, 3);
    const struct pl_span merged = encode_uses(&out, 10, both, 4), none = {0};
    CHECK(merges_to(a, b, merged) && merges_to(b, a, merged));
    CHECK(merges_to(a, none, a) && merges_to(none, b, b));
}

TEST(each_principal_has_a_count_of_his_own)
{
    char other[65], principals[256];
    open_with(NULL);
    pl_hex(other, PL_ARR(w.other_spki));
    snprintf(principals, sizeof(principals),
             ",\"clients\":{\"ci\":{\"kind\":\"key\",\"spki_sha256\":\"%s\"}}", other);
    w.principals = principals;
    w.rules = ",{\"id\":\"ci\",\"allow\":[\"describe\"],\"to\":[\"clients/ci\"]}" QUOTAS(
        QUOTA("looks", "\"describe\"", "1", "1h", "principal"));
    snprintf(path, sizeof(path), "%s", world_active(&w, 6, 40));
    struct pl_peer ci = world_peer(&w, &w.other, NULL);
    CHECK_OK(world_call(&w, &ci, "GET", path, NULL, NULL));
    CHECK_ERR(world_call(&w, &ci, "GET", path, NULL, NULL), DENIED);
    CHECK(strstr(w.detail, "the quota \"looks\" is used up until 20") != NULL);
    w.no_time = true; /* a window cannot begin at no time */
    CHECK_ERR(world_call(&w, &owner, "GET", path, NULL, NULL), DENIED);
    CHECK(strcmp(w.detail, "the quota \"looks\" cannot be checked while the time is uncertain") ==
          0);
    w.no_time = false;
    CHECK_OK(world_call(&w, &owner, "GET", path, NULL, NULL));
    CHECK_ERR(world_call(&w, &owner, "GET", path, NULL, NULL), DENIED);
    world_close(&w);
}

TEST(only_keys_with_quotas_have_windows_and_only_while_they_live)
{
    bool more = true;
    open_with(NULL);
    CHECK_OK(export(w.vault));
    CHECK(w.vault->uses.n == 0);
    w.rules = QUOTAS(EXPORTS("q", "2"));
    snprintf(path, sizeof(path), "%s", world_active(&w, 6, 40));
    CHECK(w.vault->uses.n == 0);
    CHECK_OK(export(w.vault));
    CHECK(w.vault->uses.n == 1);
    CHECK_OK(world_call(&w, &owner, "DELETE", path, NULL, NULL));
    int64_t later = w.now_s + PL_TOMBSTONE_S + 1000;
    while (more)
        NEED(CHECK_OK(pl_vault_lapse(w.vault, &w.log, (struct pl_interval){later, later}, &more)));
    CHECK(w.vault->uses.n == 0);
    struct pl_vault *again = world_replay(&w);
    CHECK(again->uses.n == 0);
    pl_vault_free(again);
    world_close(&w);
}

/* What the log's last entry says: the refusal that it is, which uses nothing up. */
static bool refused_for(enum pl_code why)
{
    struct change ch;
    const struct pl_entry e = {.kind = w.entry[w.entries - 1].kind,
                               .body = w.entry[w.entries - 1].body};
    return CHECK_OK(pl_change_read(&ch, &e)) && e.kind == PL_ENTRY_REFUSED && ch.error == why &&
           ch.charges.n == 0;
}

TEST(a_key_full_of_windows_waits_for_them_and_stops_no_start)
{
    struct pl_vault *loaded = NULL;
    open_with(QUOTAS(EXPORTS("q", "9")));
    world_fill_windows(&w, path, WINDOWS_MAX - 1, w.now_s + 5000);
    CHECK_OK(export(w.vault)); /* the last that has room */
    CHECK_ERR(export(w.vault), QUOTA_WINDOWS);
    CHECK(refused_for(PL_E_QUOTA_WINDOWS));
    struct pl_span state = world_state(w.vault);
    CHECK_OK(pl_vault_new(&loaded, &w.self, (const uint8_t[16]){1}));
    CHECK_OK(pl_vault_load(loaded, w.c, state, true));
    struct pl_entry e = {.index = w.entries - 1};
    while (w.entry[e.index].kind != PL_ENTRY_EXPORT)
        e.index--;
    e.kind = w.entry[e.index].kind, e.body = w.entry[e.index].body;
    CHECK_OK(pl_vault_replay(loaded, w.c, &e)); /* the snapshot was read after it */
    w.now_s += 5300;
    CHECK_OK(export(loaded));
    CHECK_OK(export(w.vault));
    pl_vault_free(loaded);
    free((void *)(uintptr_t)state.p);
    world_close(&w);
}

TEST_MAIN()

#define LATER                                                                                      \
    ",{\"id\":\"later\",\"deny\":[\"export\"],\"to\":[\"*\"],\"when\":{\"time\":{\"from\":"        \
    "\"2040-01-01T00:00:00Z\"}}}"

/* Whoever knows no upper bound of the time decides by this whether to ask for one. */
TEST(what_may_hang_on_the_time_says_so)
{
    static const char *const rules[] = {NULL, LATER, QUOTAS(EXPORTS("few", "9"))};
    for (size_t i = 0; i < sizeof(rules) / sizeof(*rules); i++) {
        const bool by_time = i > 0;
        open_with(rules[i]);
        struct pl_peer other = world_peer(&w, &w.other, NULL);
        CHECK_OK(world_call(&w, &owner, "GET", path, NULL, NULL));
        CHECK(w.timed == by_time);
        CHECK_OK(world_call(&w, &owner, "GET", "/v1/keys", NULL, NULL));
        CHECK(w.timed == by_time);
        CHECK_OK(export(w.vault));
        CHECK(w.timed); /* evidence ends */
        CHECK_ERR(world_call(&w, &other, "GET", path, NULL, NULL), DENIED);
        CHECK(!w.timed); /* strangers learn nothing by it */
        CHECK_OK(world_call(&w, &other, "GET", "/v1/keys", NULL, NULL));
        CHECK(!w.timed);
        world_close(&w);
    }
}
