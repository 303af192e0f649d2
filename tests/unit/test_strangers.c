/* Whoever is nothing to a key learns nothing of it, not even whether it is there. */
#include "vault/internal.h"
#include "vault_world.h"

#include <stdio.h>
#include <string.h>

static struct world w;

/* The routes that name a key: method, path, request. */
static const char *const key_routes[][3] = {
#define PL_ROUTE(method, path, request, answer, who, text) {method, path, #request},
#include "api/route.def"
#undef PL_ROUTE
};

/* A body of the right form: what has none is told to everybody. */
static const char *body_of(const char *route, const char *request)
{
    if (strcmp(request, "use") == 0)
        return strstr(route, "verify")   ? "{\"data\":\"\",\"signature\":\"\"}"
               : strstr(route, "derive") ? "{\"path\":\"m\"}"
                                         : "{\"data\":\"\"}";
    static const char *const bodies[][2] = {
        {"update", "{\"policy\":{}}"},
        {"batch", "{\"items\":[{\"data\":\"\"}]}"},
        {"transfer", "{\"offer\":{},\"vault_id\":"
                     "\"0000000000000000000000000000000000000000000000000000000000000000\"}"},
        {"rebuild", "{\"evidence\":[],\"offers\":[],\"split\":\"AA\",\"step\":\"open\"}"},
        {"stage", "{\"document\":{}}"},
        {"retire", "{\"profile\":\"v1\"}"},
        {"explain", "{\"op\":\"export\"}"}};
    for (size_t i = 0; i < sizeof(bodies) / sizeof(*bodies); i++)
        if (strcmp(bodies[i][0], request) == 0)
            return bodies[i][1];
    return NULL;
}

/* A request on what stands behind "{handle}" in the route; false: the route names no key. */
static bool key_call(size_t i, const struct pl_peer *peer, const char *path, pl_err *out)
{
    /* Terms that are well formed need other vaults; tests/deployment/threshold/guards has that
     * case. */
    const bool has_terms = strcmp(key_routes[i][2], "ceremony") == 0;
    const char *full = has_terms ? NULL : world_route(path, key_routes[i][1]);
    if (full)
        *out = world_call(&w, peer, key_routes[i][0], full, body_of(full, key_routes[i][2]), NULL);
    return full != NULL;
}

static void strangers_are_told_the_same(const char *path)
{
    const char *missing = "/v1/keys/AAAAAAAAAAAAAAAAAAAAAA";
    struct pl_peer peers[] = {world_peer(&w, &w.other, NULL), world_peer(&w, NULL, NULL),
                              world_peer(&w, &w.other, &w.changed_claims)};
    unsigned asked = 0;
    pl_err e = PL_OK;
    for (size_t p = 0; p < 3; p++)
        for (size_t i = 0; i < sizeof(key_routes) / sizeof(*key_routes); i++) {
            size_t before = w.entries;
            if (!key_call(i, &peers[p], path, &e))
                continue;
            struct pl_told here = w.told;
            CHECK(e != PL_OK && here.hidden && here.code == PL_E_DENIED);
            CHECK(*here.detail == 0 && *here.pointer == 0 && here.trace.n == 0);
            CHECK(key_call(i, &peers[p], missing, &e) && e != PL_OK && w.told.hidden);
            CHECK(w.told.code == PL_E_DENIED && *w.told.detail == 0 && *w.told.pointer == 0);
            CHECK(w.entries == before);
            asked++;
        }
    CHECK(asked >= 15);
}

TEST(a_stranger_cannot_tell_a_key_from_none)
{
    world_open(&w);
    strangers_are_told_the_same("/v1/keys/AQAAAAAAAAAAAAAAAAAAAA"); /* where there is no key */
    const char *path = world_active(&w, 5, 40);
    strangers_are_told_the_same(path);
    struct pl_peer owner = world_peer(&w, &w.owner, NULL);
    CHECK_ERR(world_call(&w, &owner, "POST", world_join(path, "/export"), NULL, NULL), DENIED);
    CHECK(!w.told.hidden); /* who may know of the key does not wait for the tick */
    CHECK_OK(world_call(&w, &owner, "DELETE", path, NULL, NULL));
    strangers_are_told_the_same(path);
    world_close(&w);
}

/* What the vault says of the last refusal's number. */
static pl_err look_up(const struct pl_peer *who, const char *path, const uint8_t *number)
{
    char body[64], text[PL_B64U_LEN(PL_NUMBER_BYTES) + 1];
    pl_b64u(text, pl_span(number, PL_NUMBER_BYTES));
    snprintf(body, sizeof(body), "{\"refused\":\"%s\"}", text);
    return world_call(&w, who, "POST", world_join(path, "/policy/explain"), body, NULL);
}

static bool says(const char *what)
{
    return memmem(w.body.p, w.body.n, what, strlen(what)) != NULL;
}

TEST(the_owner_is_told_what_the_number_of_a_refusal_means)
{
    char path[64], code[7];
    uint8_t number[PL_NUMBER_BYTES], other[PL_NUMBER_BYTES];
    world_open(&w);
    snprintf(path, sizeof(path), "%s", world_active(&w, 5, 40));
    struct pl_peer owner = world_peer(&w, &w.owner, NULL), nobody = world_peer(&w, NULL, NULL);
    struct pl_peer changed = world_peer(&w, &w.other, &w.changed_claims);
    struct pl_peer app = world_peer(&w, &w.app, &w.app_claims);
    CHECK_ERR(world_call(&w, &nobody, "GET", path, NULL, NULL), DENIED);
    memcpy(other, w.told.number, sizeof(other));
    CHECK_ERR(world_call(&w, &changed, "POST", world_join(path, "/export"), NULL, NULL), DENIED);
    memcpy(number, w.told.number, sizeof(number));
    CHECK_ERR(world_call(&w, &changed, "POST", world_join(path, "/export"), NULL, NULL), DENIED);
    CHECK(memcmp(number, w.told.number, sizeof(number)) != 0); /* the same once more */
    CHECK_OK(look_up(&owner, path, number));
    pl_hex(code, pl_span(pl_claims_measurement(&w.changed_claims).p, 3));
    CHECK(says("\"code\":\"denied\"") && says("\"op\":\"export\"") && says(code));
    CHECK(says("2027-01-15T08:00:00Z"));
    CHECK_OK(look_up(&owner, path, other));
    CHECK(says("\"op\":\"describe\"") && says("without a certificate"));
    CHECK_ERR(look_up(&changed, path, number), DENIED); /* nobody learns of his own */
    CHECK(w.told.hidden && w.body.n == 0);
    CHECK_ERR(look_up(&app, path, number), DENIED); /* who uses the key need not read its policy */
    for (size_t i = 0; i < 8 * sizeof(number); i++) {
        number[i / 8] ^= (uint8_t)(1u << i % 8);
        CHECK_ERR(look_up(&owner, path, number), NUMBER_UNKNOWN);
        number[i / 8] ^= (uint8_t)(1u << i % 8);
    }
    CHECK_ERR(look_up(&owner, world_active(&w, 6, 40), number), NUMBER_UNKNOWN);
    world_close(&w);
}

/* What a stranger asks for in vain costs what a key of this vault costs, each time the same. */
TEST(a_missing_key_is_decided_as_one_that_is_there)
{
    uint8_t handle[PL_HANDLE_BYTES];
    const struct policy_ref *seen[8] = {NULL};
    size_t kinds = 0;
    world_open(&w);
    CHECK(pl_vault_decoy(w.vault, (const uint8_t[PL_HANDLE_BYTES]){1}) == NULL);
    for (uint8_t k = 1; k <= 4; k++)
        world_active(&w, k, 40);
    for (uint64_t i = 0; i < 200; i++) {
        test_fill(handle, sizeof(handle), i);
        const struct policy_ref *p = pl_vault_decoy(w.vault, handle);
        size_t at = 0;
        CHECK(p != NULL && p == pl_vault_decoy(w.vault, handle));
        while (at < kinds && seen[at] != p)
            at++;
        if (at == kinds && kinds < 8)
            seen[kinds++] = p;
    }
    CHECK(kinds == 4);
    world_close(&w);
}

/* Whatever is refused to strangers, and however often: nothing of it stays. */
TEST(a_stranger_fills_neither_log_nor_memory)
{
    char idem[32];
    pl_err e = PL_OK;
    world_open(&w);
    const char *path = world_active(&w, 5, 40);
    struct pl_peer peers[] = {world_peer(&w, &w.other, NULL),
                              world_peer(&w, &w.other, &w.changed_claims)};
    const struct pl_vault *v = w.vault;
    const size_t before[] = {w.entries, v->records.n, v->spent.n,   v->grants.n,
                             v->idem.n, v->callers.n, v->order.cap, v->policies.n};
    uint64_t refused = v->strangers;
    for (unsigned i = 0; i < 300; i++) {
        const struct pl_peer *who = &peers[i % 2];
        snprintf(idem, sizeof(idem), "request-%u", i);
        CHECK(world_call(&w, who, "POST", "/v1/keys", world_create_body(&w, 6, 40, NULL), idem) !=
              PL_OK);
        CHECK(world_call(&w, who, "POST", world_join(path, "/export"), "{}", idem) != PL_OK);
        CHECK(world_call(&w, who, "DELETE", path, NULL, idem) != PL_OK);
        (void)key_call(i % (sizeof(key_routes) / sizeof(*key_routes)), who,
                       "/v1/keys/AAAAAAAAAAAAAAAAAAAAAA", &e);
        CHECK_OK(world_call(&w, who, "GET", "/v1/keys", NULL, NULL)); /* an empty list */
    }
    const size_t after[] = {w.entries, v->records.n, v->spent.n,   v->grants.n,
                            v->idem.n, v->callers.n, v->order.cap, v->policies.n};
    CHECK(memcmp(before, after, sizeof(before)) == 0);
    CHECK(v->strangers >= refused + 4 * 300); /* they are counted */
    world_close(&w);
}

/* What the newest entries, from `from` on, say together of refusals at this key. */
static uint64_t told_of(size_t from, const char *path, char source[static PL_SOURCE_TEXT])
{
    uint8_t handle[PL_HANDLE_BYTES];
    size_t n;
    uint64_t times = 0;
    CHECK_OK(pl_unb64u(handle, sizeof(handle), &n, pl_span(path + strlen("/v1/keys/"), 22)));
    for (size_t i = from; i < w.entries; i++) {
        const struct pl_entry e = {.index = i, .kind = w.entry[i].kind, .body = w.entry[i].body};
        struct pl_entry_said said;
        if (!pl_entry_about(&said, &e, handle))
            continue;
        CHECK(strcmp(said.error, "DENIED") == 0);
        times += said.times;
        memcpy(source, said.source, PL_SOURCE_TEXT);
    }
    return times;
}

static size_t tell(void)
{
    size_t before = w.entries;
    pl_vault_refusals(w.vault, &w.log, (struct pl_interval){w.now_s, w.now_s});
    return w.entries - before;
}

TEST(refusals_are_told_by_key_and_source)
{
    static const uint8_t v4[PL_SOURCE_BYTES] = {[10] = 0xff, [11] = 0xff, 192, 0, 2, 7},
                         v6[PL_SOURCE_BYTES] = {0x20, 1, 0xd, 0xb8, 0, 1};
    char source[PL_SOURCE_TEXT] = "", missing[64];
    world_open(&w);
    const char *path = world_active(&w, 5, 40);
    struct pl_peer other = world_peer(&w, &w.other, NULL), owner = world_peer(&w, &w.owner, NULL);
    memcpy(other.source, v4, sizeof(v4));
    for (int i = 0; i < 5; i++)
        CHECK(world_call(&w, &other, "POST", world_join(path, "/export"), "{}", NULL) != PL_OK);
    CHECK(tell() == 1 && told_of(w.entries - 1, path, source) == 5);
    CHECK(strcmp(source, "192.0.2.7") == 0);
    CHECK(tell() == 0);

    /* A principal's are entries of their own, up to a number. */
    memcpy(owner.source, v6, sizeof(v6));
    size_t from = w.entries;
    for (int i = 0; i < 70; i++)
        CHECK(world_call(&w, &owner, "POST", world_join(path, "/export"), "{}", NULL) != PL_OK);
    CHECK(w.entries == from + 60 && tell() == 1 && told_of(w.entries - 1, path, source) == 10);
    CHECK(strcmp(source, "2001:0db8:0001:0000::/64") == 0);

    /* Whoever asks for a thousand keys that are not there takes no place from another source, and
     * how much is told does not say whether there is a key. */
    for (int i = 0; i < 1000; i++) {
        snprintf(missing, sizeof(missing), "/v1/keys/%03dAAAAAAAAAAAAAAAAAAA/export", i);
        CHECK(world_call(&w, &other, "POST", missing, "{}", NULL) != PL_OK);
    }
    other.source[15]++;
    CHECK(world_call(&w, &other, "POST", world_join(path, "/export"), "{}", NULL) != PL_OK);
    from = w.entries;
    CHECK(tell() == 16 + 2 && told_of(from, path, source) == 1);
    CHECK(world_call(&w, &other, "POST", missing, "{}", NULL) != PL_OK);
    CHECK(tell() == 1);
    world_close(&w);
}

static void refuse(const struct pl_priv *who, uint8_t source, const char *path, unsigned times)
{
    struct pl_peer peer = world_peer(&w, who, NULL);
    peer.source[0] = source;
    while (times--)
        CHECK_ERR(world_call(&w, &peer, "POST", world_join(path, "/export"), NULL, NULL), DENIED);
}

static void take_places(const char *path, uint8_t n)
{
    for (; n > 0; n--)
        refuse(&w.other, n, path, 1);
}

TEST(refusals_at_one_key_hide_none_at_another)
{
    char source[PL_SOURCE_TEXT];
    world_open(&w);
    w.rules = ",{\"id\":\"log\",\"allow\":[\"audit\"],\"to\":[\"owner/*\"]}";
    const char *his = world_active(&w, 5, 40), *path = world_active(&w, 6, 40);
    const struct pl_peer owner = world_peer(&w, &w.owner, NULL);
    for (int minute = 0; minute < 2; minute++) {
        take_places(his, REFUSALS);
        refuse(&w.owner, 100, his, 70);
        const size_t from = w.entries;
        refuse(&w.owner, 100, path, 62);
        refuse(&w.other, 101, path, 3);
        CHECK(w.entries == from + 60 && tell() == REFUSALS + 1);
        CHECK_OK(world_call(&w, &owner, "POST", world_join(path, "/freeze"), NULL, NULL));
        const size_t before = w.entries;
        CHECK_OK(world_call(&w, &owner, "GET", world_join(path, "/audit"), NULL, NULL));
        w.entries--; /* without the look itself */
        CHECK(told_of(before, path, source) == 2 + 3);
        w.entries++;
    }
    pl_vault_free(world_replay(&w));
    world_close(&w);
}

TEST(the_last_place_for_refusals_tells_nobody_whether_there_is_a_key)
{
    char source[PL_SOURCE_TEXT];
    world_open(&w);
    const char *his = world_active(&w, 5, 40);
    const char *asked[] = {world_active(&w, 6, 40), "/v1/keys/AQAAAAAAAAAAAAAAAAAAAA"};
    for (size_t i = 0; i < 2; i++) {
        const size_t from = w.entries;
        take_places(his, REFUSALS - 1);
        refuse(&w.other, 100, asked[i], 1);
        refuse(&w.other, 100, his, 1);
        CHECK(tell() == REFUSALS + 1 && told_of(from, his, source) == REFUSALS - 1);
        take_places(his, REFUSALS);
        refuse(&w.other, 100, asked[i], 1);
        CHECK(tell() == REFUSALS + 1);
    }
    world_close(&w);
}

/* Under a policy that does not load: POLICY_NAME says that it was read. */
static pl_err create_with(const struct pl_peer *who, const char *statements)
{
    w.principals = ",\"nobody\":{}";
    const char *body = world_create_body(&w, 3, 40, statements);
    w.principals = NULL;
    return world_call(&w, who, "POST", "/v1/keys", body, NULL);
}

TEST(no_policy_is_read_for_a_statement_that_was_picked_up)
{
    world_open(&w);
    const struct pl_peer app = world_peer(&w, &w.app, NULL), other = world_peer(&w, &w.other, NULL);
    const struct pl_act create = world_create_act(&w, 3), freeze = {.op = PL_OP_FREEZE};
    const char *s = world_statements(world_request(&w, &create, w.app_spki));
    CHECK_ERR(create_with(&app, s), POLICY_NAME);
    CHECK_ERR(create_with(&other, s), STATEMENT_REQUESTER);
    w.now_s += 4000;
    CHECK_ERR(create_with(&app, s), STATEMENT_EXPIRED);
    s = world_statements(world_request(&w, &freeze, w.app_spki));
    CHECK_ERR(create_with(&app, s), STATEMENT_OP);
    s = world_statements(world_signed(&w, PL_TYP_APPROVAL, &create, w.app_spki, &w.owner));
    CHECK_ERR(create_with(&app, s), CREATE_DENIED);
    CHECK_ERR(create_with(&app, world_grant(&w, 3, 1)), GRANT_PROFILE);
    world_close(&w);
}

/* It names no key whose existence the price could tell. */
TEST(a_refused_create_is_paid_by_its_time)
{
    world_open(&w);
    const struct pl_peer other = world_peer(&w, &w.other, NULL);
    CHECK_ERR(create_with(&other, NULL), CREATE_DENIED);
    CHECK(pl_turn_known(w.turn));
    CHECK_ERR(world_call(&w, &other, "GET", world_active(&w, 5, 40), NULL, NULL), DENIED);
    CHECK(!pl_turn_known(w.turn));
    world_close(&w);
}

TEST_MAIN()
