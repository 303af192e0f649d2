/* Threshold X25519, compared with libsodium's X25519 and with Wycheproof. */
#include "ceremony.h"
#include "threshold/agree.h"
#include "vectors.h"

#include <stdio.h>
#include <string.h>

static struct group g;
static struct pl_point peer;
static struct pl_agree_parts parts;
static uint8_t part[PL_MEMBERS_MAX][PL_AGREE_PART_BYTES];
static uint8_t secret[PL_X25519_BYTES], expected[PL_X25519_BYTES];
static pl_member_set faulty;

/* Makes a peer, which computes the expected secret from the group's public key. */
static void meet_peer(void)
{
    uint8_t ours[PL_X25519_BYTES], theirs[PL_X25519_BYTES];
    const uint8_t *private_key = fresh_entropy();
    pl_point_to_x25519(ours, &g.key.commitment[0]);
    CHECK_OK(pl_x25519_public(theirs, private_key));
    CHECK_OK(pl_x25519(expected, private_key, ours));
    CHECK_OK(pl_point_of_peer(&peer, PL_ARR(theirs)));
}

static void ask(pl_member_set members)
{
    parts.members = members;
    PL_EACH_MEMBER(i, members) {
        pl_agree_part(part[i - 1], &g.key, &g.share[i - 1], &peer, fresh_entropy());
        parts.part[i - 1] = PL_ARR(part[i - 1]);
    }
}

static pl_err combine(void)
{
    const pl_err e = pl_agree_combine(secret, &faulty, &g.key, &peer, &parts);
    if (e == PL_OK)
        CHECK_BYTES(PL_ARR(secret), PL_ARR(expected));
    else
        CHECK(pl_span_zero(PL_ARR(secret)));
    return e;
}

static bool blames(pl_member_set members)
{
    return CHECK_ERR(combine(), THRESHOLD_PART) && faulty == members;
}

TEST(any_k_members_compute_the_secret_of_the_peer)
{
    group_deal(&g, 3, 4);
    meet_peer();
    ask(pl_members_all(4));
    for (parts.members = 0; parts.members <= pl_members_all(5); parts.members++)
        if (pl_members_count(parts.members) >= 3 && !(parts.members & pl_member(5)))
            CHECK_OK(combine());
        else
            CHECK_ERR(combine(), THRESHOLD_FEW);
}

TEST(a_reshare_keeps_the_secret_and_ends_the_old_shares)
{
    static struct ceremony c;
    static struct group old;
    ceremony_plan(&c, 2, 3, NULL, 0);
    NEED(CHECK_OK(ceremony_deal(&c)) && CHECK_OK(ceremony_complete(&c, &g)));
    meet_peer();
    old = g;
    ceremony_plan(&c, 3, 4, &old, 0x3);
    NEED(CHECK_OK(ceremony_deal(&c)) && CHECK_OK(ceremony_complete(&c, &g)));
    ask(0xd);
    CHECK_OK(combine());
    g.share[2] = old.share[2];
    ask(0xd);
    CHECK(blames(pl_member(3)));
}

TEST(a_part_with_any_altered_byte_is_named)
{
    group_deal(&g, 2, 3);
    meet_peer();
    ask(0x5);
    for (size_t i = 0; i < PL_AGREE_PART_BYTES; i++) {
        part[2][i] ^= 0x80;
        CHECK(blames(pl_member(3)));
        part[2][i] ^= 0x80;
    }
    parts.part[0].n--;
    memset(part[2] + PL_POINT_BYTES, 0, PL_AGREE_PART_BYTES - PL_POINT_BYTES);
    CHECK(blames(0x5));
}

TEST(a_part_of_another_member_or_for_another_peer_is_named)
{
    group_deal(&g, 2, 3);
    meet_peer();
    ask(0x7);
    parts.part[1] = parts.part[0];
    CHECK(blames(pl_member(2)));
    meet_peer();
    ask(0x3);
    parts.members = 0x7;
    CHECK(blames(pl_member(3)));
}

/* Member 1 proves whichever point its part begins with, by the formula in agree.h. It looks for an
 * even challenge, which would cancel a component of order 2. */
static void prove_first_part(void)
{
    struct pl_scalar r, c, s;
    struct pl_point on_base, on_peer;
    do {
        pl_scalar_hash(&r, PL_PARTS(pl_span(fresh_entropy(), PL_THRESHOLD_ENTROPY_BYTES)));
        pl_point_base(&on_base, &r);
        pl_point_mul(&on_peer, &r, &peer);
        pl_scalar_hash(&c, PL_PARTS(PL_LIT("pleiad agree 1\2\3"),
                                    pl_span(g.key.commitment, 2 * sizeof(peer)), PL_LIT("\1"),
                                    PL_ARR(peer.bytes), pl_span(part[0], PL_POINT_BYTES),
                                    PL_ARR(on_base.bytes), PL_ARR(on_peer.bytes)));
    } while (c.bytes[0] & 1);
    pl_scalar_mul(&s, &c, &g.share[0].secret);
    pl_scalar_sub(&s, &r, &s);
    memcpy(part[0] + PL_POINT_BYTES, &c, sizeof(c));
    memcpy(part[0] + PL_POINT_BYTES + sizeof(c), &s, sizeof(s));
}

TEST(the_holder_of_a_share_cannot_prove_a_wrong_point)
{
    group_deal(&g, 2, 3);
    meet_peer();
    ask(0x3);
    prove_first_part();
    CHECK_OK(combine());
    add_order_2(part[0]);
    prove_first_part();
    CHECK(blames(pl_member(1)));
    memcpy(part[0], &peer, sizeof(peer));
    prove_first_part();
    CHECK(blames(pl_member(1)));
}

TEST(repeated_entropy_does_not_repeat_a_nonce)
{
    const uint8_t entropy[PL_THRESHOLD_ENTROPY_BYTES] = {0};
    struct pl_scalar nonce[2], c, s;
    group_deal(&g, 2, 3);
    for (size_t i = 0; i < 2; i++) {
        meet_peer();
        pl_agree_part(part[0], &g.key, &g.share[0], &peer, entropy);
        CHECK_OK(pl_scalar_read(&c, part[0] + PL_POINT_BYTES));
        CHECK_OK(pl_scalar_read(&s, part[0] + PL_POINT_BYTES + sizeof(c)));
        pl_scalar_mul(&nonce[i], &c, &g.share[0].secret);
        pl_scalar_add(&nonce[i], &nonce[i], &s);
    }
    CHECK(memcmp(&nonce[0], &nonce[1], sizeof(*nonce)) != 0);
}

TEST(a_peer_on_the_twist_or_of_small_order_is_refused)
{
    static const char *const refused[] = {
        "0000000000000000000000000000000000000000000000000000000000000000", /* order 2 */
        "0100000000000000000000000000000000000000000000000000000000000080", /* order 4 */
        "e0eb7a7c3b41b8ae1656e3faf19fc46ada098deb9c32b1fd866205165f49b800", /* order 8 */
        "ecffffffffffffffffffffffffffffffffffffffffffffffffffffffffffff7f", /* u = -1 */
        "0200000000000000000000000000000000000000000000000000000000000000", /* on the twist */
        "09000000000000000000000000000000000000000000000000000000000000",   /* too short */
    };
    for (size_t i = 0; i < sizeof(refused) / sizeof(*refused); i++)
        CHECK_ERR(pl_point_of_peer(&peer, test_hex(refused[i])), AGREE_PEER);
}

static bool has_flag(const json_t *test, const char *flag)
{
    for (size_t i = 0; item(test, "flags", i); i++)
        if (strcmp(json_string_value(item(test, "flags", i)), flag) == 0)
            return true;
    return false;
}

/* Returns whether the peer's key was accepted. */
static bool check_vector(const json_t *test)
{
    uint8_t whole[PL_X25519_BYTES], shared[PL_X25519_BYTES];
    const uint8_t *private_key = hex(test, "private").p;
    memcpy(expected, hex(test, "shared").p, sizeof(expected));
    if (pl_point_of_peer(&peer, hex(test, "public")) != PL_OK) {
        CHECK(strcmp(json_string_value(json_object_get(test, "result")), "valid") != 0);
        CHECK(has_flag(test, "Twist") || pl_span_zero(PL_ARR(expected)));
        return false;
    }
    CHECK_OK(pl_threshold_deal_x25519(&g.key, g.share, 2, 4, private_key, fresh_entropy()));
    CHECK_OK(pl_x25519_public(whole, private_key));
    pl_point_to_x25519(shared, &g.key.commitment[0]);
    CHECK_BYTES(PL_ARR(shared), PL_ARR(whole));
    ask(0xa);
    CHECK_OK(combine());
    return true;
}

TEST(imported_keys_give_the_results_of_wycheproof)
{
    json_t *root = load_vectors("vectors/wycheproof/x25519_test.json");
    NEED(root);
    const json_t *group = item(root, "testGroups", 0);
    size_t cases = 0, accepted = 0;
    for (; item(group, "tests", cases); cases++)
        accepted += check_vector(item(group, "tests", cases));
    CHECK(cases == (size_t)json_integer_value(json_object_get(root, "numberOfTests")));
    printf("# %zu of %zu peers were accepted\n", accepted, cases);
    json_decref(root);
}

TEST_MAIN()
